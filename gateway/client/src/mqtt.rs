//! MQTT 5.0: publishes with `QoS` 0, 1 or 2, or holds one subscription.

mod packet;
mod subscribe;

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    time::Duration,
};

use braid_mqtt::{
    ReasonCode, Version,
    packet::{Answer, acknowledge, kind},
};
use braid_types::Message;
use bytes::{Bytes, BytesMut};
use tokio::io::{AsyncRead, AsyncWrite};

use super::{ClientError, Login, Outgoing, Published, Received, limits, wire::Wire};
use packet::Packet;

/// Seconds between two packets of ours that the server waits for; half of it is [`limits::KEEPALIVE_MS`].
const KEEPALIVE_S: u16 = 60;

/// A connected session.
#[derive(Debug)]
pub struct MqttClient<S> {
    wire: Wire<S>,
    ping_interval: Duration,
    /// `QoS` 1 and 2 messages that the server takes ahead of its acknowledgements.
    receive_maximum: u16,
    /// `QoS` 2 messages that came and whose sender does not know yet that they did.
    unreleased: BTreeSet<u16>,
    /// Messages that came before the answer to SUBSCRIBE.
    pending: VecDeque<Received>,
}

impl<S: AsyncRead + AsyncWrite + Unpin> MqttClient<S> {
    /// Connects with a new session that has a name from the server. At most `receive_maximum` `QoS` 1 and 2 messages are
    /// sent to it ahead of its acknowledgements.
    ///
    /// # Errors
    /// The server refuses the login, or speaks something else.
    pub async fn connect(stream: S, login: &Login, receive_maximum: u16) -> Result<Self, ClientError> {
        Self::resume(stream, login, ("", 0), receive_maximum).await
    }

    /// The same with a session that has a name, and outlives the connection by so many seconds.
    ///
    /// # Errors
    /// As [`MqttClient::connect`].
    pub async fn resume(
        stream: S,
        login: &Login,
        session: (&str, u32),
        receive_maximum: u16,
    ) -> Result<Self, ClientError> {
        let mut client = Self {
            wire: Wire::new(stream),
            ping_interval: Duration::from_millis(limits::KEEPALIVE_MS),
            receive_maximum: u16::MAX,
            unreleased: BTreeSet::new(),
            pending: VecDeque::new(),
        };
        super::in_time("MQTT handshake", limits::CONNECT_TIMEOUT_MS, async {
            client.wire.write(&packet::connect(login, session, KEEPALIVE_S, receive_maximum)?).await?;
            // What another protocol begins with may look like the head of a long packet: nothing to wait for.
            while client.wire.input.is_empty() {
                client.wire.fill().await?;
            }
            let begins_with = |kind: u8| client.wire.input.first() == Some(&(kind << 4));
            if !begins_with(kind::CONNACK) && !begins_with(kind::DISCONNECT) {
                return Err(ClientError::Protocol("the server does not speak MQTT 5"));
            }
            if let Packet::Answer(connack) = client.next_packet().await? {
                check(&connack)?;
                client.receive_maximum = connack.receive_maximum.unwrap_or(u16::MAX);
                if let Some(keepalive_s) = connack.server_keep_alive_s.filter(|seconds| *seconds > 0) {
                    client.ping_interval = Duration::from_millis(u64::from(keepalive_s) * 500);
                }
            }
            Ok(())
        })
        .await?;
        Ok(client)
    }

    /// Publishes `message` `count` times with `qos`. `QoS` 1 and 2 are acknowledged; after `QoS` 0 a ping shows that the
    /// server read them.
    ///
    /// # Errors
    /// A message was refused, or the connection broke.
    pub async fn publish(
        &mut self,
        message: &Outgoing,
        qos: u8,
        retain: bool,
        count: u64,
    ) -> Result<Published, ClientError> {
        if qos == 0 {
            let encoded = packet::publish(message, qos, retain, 0)?;
            let at_once = limits::unconfirmed_messages(message.body.len()) as u64;
            let mut sent = 0;
            while sent < count {
                let batch = at_once.min(count - sent);
                self.wire.write(&(0..batch).flat_map(|_| encoded.iter().copied()).collect::<Vec<u8>>()).await?;
                sent += batch;
            }
            self.ping().await?;
            return Ok(Published { taken: count, unmatched: 0 });
        }
        let ahead = limits::unconfirmed_messages(message.body.len()).min(usize::from(self.receive_maximum.max(1)));
        // Packet ids in use, with what is to be acknowledged next.
        let mut outstanding = BTreeMap::new();
        let mut published = Published::default();
        let mut sent = 0;
        let mut id = 0_u16;
        let mut out = BytesMut::new();
        while sent < count || !outstanding.is_empty() {
            while sent < count && outstanding.len() < ahead {
                // Fewer ids are in use than there are, so a free one comes.
                id = id.checked_add(1).unwrap_or(1);
                if outstanding.contains_key(&id) {
                    continue;
                }
                out.extend_from_slice(&packet::publish(message, qos, retain, id)?);
                outstanding.insert(id, if qos == 1 { kind::PUBACK } else { kind::PUBREC });
                sent += 1;
            }
            if !out.is_empty() {
                self.wire.write(&out.split()).await?;
            }
            let packet = super::in_time("MQTT acknowledgement", limits::ANSWER_TIMEOUT_MS, self.next_packet()).await?;
            let Packet::Answer(answer) = packet else { continue };
            check(&answer)?;
            if outstanding.get(&answer.packet_id) != Some(&answer.kind) {
                continue;
            }
            if answer.kind == kind::PUBREC {
                acknowledge::put(&mut out, kind::PUBREL, answer.packet_id, ReasonCode::SUCCESS, Version::V5);
                outstanding.insert(answer.packet_id, kind::PUBCOMP);
            } else {
                outstanding.remove(&answer.packet_id);
                published.taken += 1;
            }
            published.unmatched += u64::from(answer.reason == ReasonCode::NO_MATCHING_SUBSCRIBERS);
        }
        Ok(published)
    }

    /// Publishes messages as another server sent them, with `QoS` 1 at most. Returns the topics of those that were refused, and why.
    ///
    /// # Errors
    /// The connection broke.
    pub async fn relay(&mut self, messages: &[Message]) -> Result<Vec<(Bytes, ClientError)>, ClientError> {
        let mut refused = Vec::new();
        for some in messages.chunks(limits::UNCONFIRMED_MAX.min(self.receive_maximum.max(1).into())) {
            let (mut out, mut open) = (BytesMut::new(), BTreeMap::new());
            for (id, message) in (1..).zip(some) {
                out.extend_from_slice(&packet::verbatim(&Message { qos: message.qos.min(1), ..message.clone() }, id)?);
                open.extend((message.qos > 0).then_some((id, &message.key)));
            }
            self.wire.write(&out).await?;
            while !open.is_empty() {
                if let Packet::Answer(answer) = self.next_packet().await?
                    && answer.kind == kind::PUBACK
                    && let Some(topic) = open.remove(&answer.packet_id)
                {
                    refused.extend(check(&answer).err().map(|error| (topic.clone(), error)));
                }
            }
        }
        self.ping().await.map(|()| refused)
    }

    /// Disconnects.
    ///
    /// # Errors
    /// The connection broke first.
    pub async fn close(mut self) -> Result<(), ClientError> {
        self.wire.write(&packet::DISCONNECT).await?;
        self.wire.close().await;
        Ok(())
    }

    /// Waits until the server has answered to a ping, and so read all that was written before.
    async fn ping(&mut self) -> Result<(), ClientError> {
        self.wire.write(&packet::PINGREQ).await?;
        super::in_time("MQTT PINGRESP", limits::ANSWER_TIMEOUT_MS, async {
            while !matches!(self.next_packet().await?, Packet::Answer(answer) if answer.kind == kind::PINGRESP) {}
            Ok(())
        })
        .await
    }

    /// Answers for a packet: PUBACK, PUBREC or PUBCOMP.
    async fn acknowledge(&mut self, kind: u8, packet_id: u16) -> Result<(), ClientError> {
        let mut out = BytesMut::new();
        acknowledge::put(&mut out, kind, packet_id, ReasonCode::SUCCESS, Version::V5);
        self.wire.write(&out).await
    }

    /// The next packet. A DISCONNECT becomes an error.
    async fn next_packet(&mut self) -> Result<Packet, ClientError> {
        loop {
            match packet::take(&mut self.wire.input)? {
                Some(Packet::Answer(answer)) if answer.kind == kind::DISCONNECT => return Err(refusal(&answer)),
                Some(packet) => return Ok(packet),
                None => self.wire.fill_alive(&packet::PINGREQ, self.ping_interval).await?,
            }
        }
    }
}

/// A failure is an error. Version 3.1.1 has the codes 1 to 5 in CONNACK, which are none of version 5.
fn check(answer: &Answer) -> Result<(), ClientError> {
    if answer.reason.is_failure() { Err(refusal(answer)) } else { Ok(()) }
}

/// In the server's words, or in the standard's.
fn refusal(answer: &Answer) -> ClientError {
    let ReasonCode(code) = answer.reason;
    let words = match answer.reason {
        _ if !answer.reason_string.is_empty() => answer.reason_string.clone(),
        ReasonCode::SUCCESS => "disconnected".to_owned(),
        reason => reason.name().to_ascii_lowercase().replace('_', " "),
    };
    ClientError::Refused { code: Some(code.into()), reason: format!("0x{code:02X} {words}") }
}

#[cfg(test)]
mod tests;
