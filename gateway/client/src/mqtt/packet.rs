//! Packets as this client needs them: those of the server one by one, and its own messages. Their layout is
//! `braid-mqtt`'s.

use braid_mqtt::{
    Fault, Version,
    packet::{
        Answer, FixedHeader, connect, kind,
        publish::{self, OutgoingAlias, Publish},
    },
    properties,
};
use braid_types::{Message, Protocol, Transmit};
use bytes::{BufMut, Bytes, BytesMut};

use crate::{ClientError, Login, Outgoing, limits::MQTT_PACKET_BYTES_MAX};

pub(super) const PINGREQ: [u8; 2] = [kind::PINGREQ << 4, 0];
pub(super) const DISCONNECT: [u8; 2] = [kind::DISCONNECT << 4, 0];

/// A packet from the server.
#[derive(Debug)]
pub(super) enum Packet {
    Publish(Publish),
    Answer(Answer),
}

/// Takes a packet out of `input`; `None`: it is not complete.
pub(super) fn take(input: &mut BytesMut) -> Result<Option<Packet>, ClientError> {
    let Some(header) = FixedHeader::decode(input)?.filter(|header| header.packet_bytes <= input.len()) else {
        return Ok(None);
    };
    let packet = input.split_to(header.packet_bytes).freeze();
    Ok(Some(match header.first >> 4 {
        kind::PUBLISH => Packet::Publish(Publish::decode(packet, header.header_bytes, Version::V5)?),
        kind => Packet::Answer(Answer::decode(kind, &packet.slice(header.header_bytes..))?),
    }))
}

/// CONNECT, with the name of a session and the seconds by which it outlives the connection.
pub(super) fn connect(
    login: &Login,
    (name, expiry_s): (&str, u32),
    keepalive_s: u16,
    receive_maximum: u16,
) -> Result<BytesMut, ClientError> {
    let [user, password] = [&login.user, &login.password].map(|text| text.as_deref().map(short).transpose());
    let mut out = BytesMut::new();
    connect::put(&mut out, (short(name)?, expiry_s), keepalive_s, receive_maximum, user?, password?);
    Ok(out)
}

/// PUBLISH; `packet_id` counts with `QoS` 1 and 2 only.
pub(super) fn publish(message: &Outgoing, qos: u8, retain: bool, packet_id: u16) -> Result<Bytes, ClientError> {
    let mut block = BytesMut::new();
    for (name, value) in &message.headers {
        properties::put_user(&mut block, short(name)?, Some(short(value)?));
    }
    let (key, header, body) = (Bytes::copy_from_slice(short(&message.address)?), block.freeze(), message.body.clone());
    verbatim(&Message { key, header, body, qos, retain, ..Message::empty(Protocol::Mqtt) }, packet_id)
}

/// The same, of a message with a ready block of properties.
pub(super) fn verbatim(message: &Message, packet_id: u16) -> Result<Bytes, ClientError> {
    let Message { qos, retain, header: ref block, .. } = *message;
    let publish = publish::Outgoing {
        dup: false,
        qos,
        retain,
        topic_prefix: b"",
        topic: &message.key,
        alias: OutgoingAlias::None,
        packet_id,
        properties_bytes: block.len(),
        identifiers: &[],
        body: &message.body,
    };
    let mut out = Transmit::new();
    if !publish.put(&mut out, Version::V5, MQTT_PACKET_BYTES_MAX, |out| out.put_slice(block)) {
        return Err(ClientError::Input(format!("MQTT takes at most {MQTT_PACKET_BYTES_MAX} bytes, headers included")));
    }
    Ok(out.take())
}

/// A text of at most 65,535 bytes.
pub(super) fn short(text: &str) -> Result<&[u8], ClientError> {
    if text.len() > usize::from(u16::MAX) {
        return Err(ClientError::Input(format!("MQTT takes at most 65535 bytes here, not {}", text.len())));
    }
    Ok(text.as_bytes())
}

impl From<Fault> for ClientError {
    fn from(fault: Fault) -> Self {
        Self::Protocol(match fault {
            Fault::Unanswered(_) => "the server does not speak MQTT",
            Fault::ENDS_EARLY => "the server sent a packet that ends too early",
            Fault::Malformed(_) | Fault::Protocol(_) | Fault::Reason(_) => {
                "the server sent a packet that cannot be read"
            }
        })
    }
}
