//! Writes messages to a client: `basic.deliver`, `basic.get-ok` and `basic.return` with header and body frames.
//!
//! Invariants: what came from an AMQP publisher goes out byte for byte (a quorum queue adds its counts of tries);
//! bodies are split to the negotiated frame size and, when large, passed on without a copy.

use braid_types::{Address, Delivery, Message, Protocol, Timestamp, Transmit};
use bytes::{BufMut, Bytes, BytesMut};

use crate::{
    ConversionError,
    codec::{put_frame_head, size_u32, write_content},
    frame::{FRAME_END, FrameKind},
    limits::SHORT_STRING_BYTES_MAX,
    method::{Method, MethodId, basic},
    properties,
};

/// Bytes of a header frame beside the properties: type, channel, size, class, weight, size of the body, end.
const HEADER_FRAME_BYTES: usize = 20;

/// A message in AMQP's form: what is the same in deliver, get-ok and return.
pub(crate) struct Outgoing<'a> {
    exchange: &'a [u8],
    key: Bytes,
    header: &'a [u8],
    body: &'a Bytes,
    redelivered: bool,
}

/// What stands before exchange and key in the method's arguments.
pub(crate) enum Envelope<'a> {
    /// `basic.deliver`.
    Deliver {
        /// To this consumer.
        consumer_tag: &'a [u8],
        /// As this delivery.
        delivery_tag: u64,
    },
    /// `basic.get-ok`.
    GetOk {
        /// As this delivery.
        delivery_tag: u64,
        /// Messages still ready.
        message_count: u32,
    },
    /// `basic.return`.
    Return {
        /// Why.
        reply_code: u16,
        /// Why, for people.
        reply_text: &'a [u8],
    },
}

impl<'a> Outgoing<'a> {
    /// The message of `delivery`. A header block that has to be written is written to `scratch`.
    pub(crate) fn of_delivery(
        delivery: &'a Delivery,
        now: Timestamp,
        scratch: &'a mut BytesMut,
    ) -> Result<Self, ConversionError> {
        let message = delivery.message.as_ref();
        if message.origin == Protocol::Amqp && delivery.acquired_count == 0 {
            return Ok(Self { redelivered: delivery.redelivered, ..Self::of_message(message) });
        }
        scratch.clear();
        let (exchange, key): (&[u8], _) = if message.origin == Protocol::Amqp {
            scratch.extend_from_slice(&message.header);
            (&message.exchange, message.key.clone())
        } else {
            write_foreign_header(delivery, now, scratch)?;
            (&message.exchange, foreign_key(message)?)
        };
        for (name, count) in
            [(&b"x-acquired-count"[..], delivery.acquired_count), (b"x-delivery-count", delivery.delivery_count)]
        {
            if count > 0 {
                let without = scratch.split();
                properties::with_number(&without, name, count.into(), scratch).map_err(|_| ConversionError)?;
            }
        }
        if key.len() > SHORT_STRING_BYTES_MAX {
            return Err(ConversionError);
        }
        Ok(Self { exchange, key, header: scratch, body: &message.body, redelivered: delivery.redelivered })
    }

    /// A message that an AMQP client published, as it came.
    pub(crate) fn of_message(message: &'a Message) -> Self {
        Self {
            exchange: &message.exchange,
            key: message.key.clone(),
            header: if message.header.len() < 2 { &[0, 0] } else { &message.header },
            body: &message.body,
            redelivered: false,
        }
    }

    /// The header can be sent: it is one frame, however large.
    pub(crate) fn fits(&self, frame_bytes_max: u32) -> bool {
        self.header.len() + HEADER_FRAME_BYTES <= frame_bytes_max as usize
    }

    /// Writes all frames.
    pub(crate) fn write(&self, envelope: &Envelope<'_>, channel: u16, frame_bytes_max: u32, transmit: &mut Transmit) {
        let out = transmit.buffer();
        let strings_bytes = self.exchange.len() + self.key.len() + 2;
        match *envelope {
            Envelope::Deliver { consumer_tag, delivery_tag } => {
                let arguments_bytes = consumer_tag.len() + 1 + 9 + strings_bytes;
                out.reserve(arguments_bytes + self.header.len() + 64);
                put_method(out, channel, basic::Deliver::ID, arguments_bytes);
                put_short(out, consumer_tag);
                out.put_u64(delivery_tag);
                out.put_u8(self.redelivered.into());
            }
            Envelope::GetOk { delivery_tag, .. } => {
                put_method(out, channel, basic::GetOk::ID, 9 + strings_bytes + 4);
                out.put_u64(delivery_tag);
                out.put_u8(self.redelivered.into());
            }
            Envelope::Return { reply_code, reply_text } => {
                put_method(out, channel, basic::Return::ID, 2 + reply_text.len() + 1 + strings_bytes);
                out.put_u16(reply_code);
                put_short(out, reply_text);
            }
        }
        put_short(out, self.exchange);
        put_short(out, &self.key);
        if let Envelope::GetOk { message_count, .. } = *envelope {
            out.put_u32(message_count);
        }
        out.put_u8(FRAME_END);
        write_content(transmit, channel, frame_bytes_max, self.header, self.body);
    }
}

/// The routing key of a message of another protocol. With the default exchange it is a group's name, in every notation.
fn foreign_key(message: &Message) -> Result<Bytes, ConversionError> {
    if message.exchange.is_empty() {
        return Ok(message.key.clone());
    }
    let address = Address::from_notation(message.origin, &message.key).map_err(|_| ConversionError)?;
    address.to_notation(Protocol::Amqp).map_err(|_| ConversionError)
}

fn write_foreign_header(delivery: &Delivery, now: Timestamp, out: &mut BytesMut) -> Result<(), ConversionError> {
    match delivery.properties.as_deref() {
        Some(properties) => properties::encode(properties, now, out)?,
        None => out.put_u16(0),
    }
    Ok(())
}

fn put_method(out: &mut BytesMut, channel: u16, method: MethodId, arguments_bytes: usize) {
    put_frame_head(out, FrameKind::Method, channel, size_u32(4 + arguments_bytes));
    out.put_u16(method.class);
    out.put_u16(method.method);
}

/// A short string that is known to fit: the announced size of the frame depends on it.
fn put_short(out: &mut BytesMut, value: &[u8]) {
    out.put_u8(u8::try_from(value.len()).unwrap_or(u8::MAX));
    out.extend_from_slice(value);
}
