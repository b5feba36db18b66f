//! AMQP 0-9-1: publishes with confirms, or consumes one queue with acknowledgements, on one channel.

mod consume;
mod frame;
mod handshake;
mod partial;
mod relay;

use std::{collections::BTreeSet, time::Duration};

use braid_amqp::{
    codec::{self, Decoder},
    field_table,
    frame::{CONTENT_HEAD_BYTES, HEARTBEAT},
    limits::{FRAME_BYTES_DEFAULT, FRAME_OVERHEAD_BYTES},
    method::{Method, MethodId, basic, channel, confirm, connection},
    properties::{DELIVERY_MODE, HEADERS},
};
use braid_types::{HeaderValue, Headers, Transmit};
use bytes::{BufMut, Bytes, BytesMut};
use tokio::io::{AsyncRead, AsyncWrite};

use super::{ClientError, Login, Outgoing, Published, headers, limits, wire::Wire};
pub use consume::Consume;

use frame::{Frame, read, short};
use partial::Partial;

/// The only channel.
const CHANNEL: u16 = 1;

/// A connection with one open channel.
#[derive(Debug)]
pub struct AmqpClient<S> {
    wire: Wire<S>,
    /// Whole frames that were not looked at yet.
    batch: Bytes,
    frame_bytes_max: u32,
    heartbeat: Duration,
    /// A delivery whose body is not complete.
    partial: Option<Box<Partial>>,
    /// Greatest delivery tag that was seen.
    last_tag: u64,
    /// Messages that were relayed on the channel.
    relayed: u64,
}

impl<S: AsyncRead + AsyncWrite + Unpin> AmqpClient<S> {
    /// Opens connection and channel.
    ///
    /// # Errors
    /// The server refuses the login or the vhost, or speaks something else.
    pub async fn connect(stream: S, login: &Login, vhost: &str) -> Result<Self, ClientError> {
        let mut client = Self {
            wire: Wire::new(stream),
            batch: Bytes::new(),
            frame_bytes_max: FRAME_BYTES_DEFAULT,
            heartbeat: Duration::from_millis(limits::KEEPALIVE_MS),
            partial: None,
            last_tag: 0,
            relayed: 0,
        };
        super::in_time("AMQP handshake", limits::CONNECT_TIMEOUT_MS, client.shake_hands(login, vhost)).await?;
        Ok(client)
    }

    /// Publishes `message` `count` times to `exchange` and waits for the confirms.
    ///
    /// # Errors
    /// There is no such exchange, a message was refused, or the connection broke.
    pub async fn publish(&mut self, exchange: &str, message: &Outgoing, count: u64) -> Result<Published, ClientError> {
        self.call::<confirm::SelectOk>(&confirm::Select::default()).await?;
        let encoded = self.encoded(exchange, message)?;
        let ahead = limits::unconfirmed_messages(message.body.len());
        let mut outstanding = BTreeSet::new();
        let mut published = Published::default();
        let mut refused = 0;
        let mut sent = 0;
        let mut out = BytesMut::new();
        while sent < count || !outstanding.is_empty() {
            while sent < count && outstanding.len() < ahead {
                out.extend_from_slice(&encoded);
                sent += 1;
                outstanding.insert(sent);
            }
            if !out.is_empty() {
                self.wire.write(&out.split()).await?;
            }
            let (id, arguments) =
                super::in_time("publisher confirm", limits::ANSWER_TIMEOUT_MS, self.next_method()).await?;
            let (tag, multiple, settled) = match id {
                basic::Ack::ID => {
                    let ack: basic::Ack = read(&arguments)?;
                    (ack.delivery_tag, ack.multiple, &mut published.taken)
                }
                basic::Nack::ID => {
                    let nack: basic::Nack = read(&arguments)?;
                    (nack.delivery_tag, nack.multiple, &mut refused)
                }
                basic::Return::ID => {
                    published.unmatched += 1;
                    continue;
                }
                _ => continue,
            };
            let before = outstanding.len();
            if multiple {
                outstanding = outstanding.split_off(&tag.saturating_add(1));
            } else {
                outstanding.remove(&tag);
            }
            *settled += (before - outstanding.len()) as u64;
        }
        if refused > 0 {
            return Err(ClientError::refused(format!("{refused} of {count} messages were not taken (basic.nack)")));
        }
        Ok(published)
    }

    /// Closes channel and connection.
    ///
    /// # Errors
    /// The connection broke first.
    pub async fn close(mut self) -> Result<(), ClientError> {
        let close = connection::Close { reply_code: 200, reply_text: short("done")?, ..connection::Close::default() };
        self.call::<connection::CloseOk>(&close).await?;
        self.wire.close().await;
        Ok(())
    }

    /// All frames of a persistent, mandatory message.
    fn encoded(&self, exchange: &str, message: &Outgoing) -> Result<Bytes, ClientError> {
        const PERSISTENT: u8 = 2;
        let publish = basic::Publish {
            exchange: short(exchange)?,
            routing_key: short(&message.address)?,
            mandatory: true,
            ..basic::Publish::default()
        };
        let typed = |(name, value): &(String, String)| Ok((short(name)?, HeaderValue::Text(value.clone().into())));
        let headers = message.headers.iter().map(typed).collect::<Result<Headers, ClientError>>()?;
        let mut properties = BytesMut::new();
        properties.put_u16(if headers.is_empty() { DELIVERY_MODE } else { DELIVERY_MODE | HEADERS });
        if !headers.is_empty() {
            field_table::encode(&headers, &mut properties);
        }
        properties.put_u8(PERSISTENT);
        let header_bytes = CONTENT_HEAD_BYTES + properties.len();
        if header_bytes > self.frame_bytes_max.saturating_sub(FRAME_OVERHEAD_BYTES) as usize {
            return Err(ClientError::Input("the headers do not fit into a frame".to_owned()));
        }
        let mut out = Transmit::new();
        codec::write_method(out.buffer(), CHANNEL, &publish);
        codec::write_content(&mut out, CHANNEL, self.frame_bytes_max, &properties, &message.body);
        Ok(out.take())
    }

    async fn open_channel(&mut self) -> Result<(), ClientError> {
        self.call::<channel::OpenOk>(&channel::Open::default()).await.map(drop)
    }

    /// Sends a method and waits for its answer. Deliveries that come before it are passed over; their tags are kept.
    ///
    /// # Errors
    /// The server refuses, or the connection broke.
    pub async fn call<A: Method>(&mut self, method: &impl Method) -> Result<A, ClientError> {
        self.send(method).await?;
        super::in_time("AMQP method", limits::ANSWER_TIMEOUT_MS, async {
            loop {
                let (id, arguments) = self.next_method().await?;
                if id == A::ID {
                    return read(&arguments);
                }
            }
        })
        .await
    }

    async fn send<M: Method>(&mut self, method: &M) -> Result<(), ClientError> {
        let channel = if M::ID.class == connection::Close::ID.class { 0 } else { CHANNEL };
        let mut out = BytesMut::new();
        codec::write_method(&mut out, channel, method);
        self.wire.write(&out).await
    }

    /// The next method; content is passed over.
    async fn next_method(&mut self) -> Result<(MethodId, Bytes), ClientError> {
        loop {
            if let Frame::Method(id, arguments) = self.next_frame().await? {
                return Ok((id, arguments));
            }
        }
    }

    /// The next frame that is not about the connection itself. A close becomes an error.
    async fn next_frame(&mut self) -> Result<Frame, ClientError> {
        loop {
            let decoder = Decoder::new(self.frame_bytes_max);
            let Some(frame) = frame::take(decoder, &mut self.batch, &mut self.wire.input)? else {
                self.wire.fill_alive(&HEARTBEAT, self.heartbeat).await?;
                continue;
            };
            let (id, arguments) = match &frame {
                Frame::Method(id, arguments) => (*id, arguments),
                Frame::Heartbeat => continue,
                Frame::Header(..) | Frame::Body(_) => return Ok(frame),
            };
            match id {
                connection::Close::ID => {
                    let close: connection::Close = read(arguments)?;
                    self.send(&connection::CloseOk {}).await?;
                    return Err(refusal(close.reply_code, &close.reply_text));
                }
                channel::Close::ID => {
                    let close: channel::Close = read(arguments)?;
                    self.send(&channel::CloseOk {}).await?;
                    return Err(refusal(close.reply_code, &close.reply_text));
                }
                basic::Cancel::ID => return Err(ClientError::refused("the queue is gone (basic.cancel)")),
                basic::Deliver::ID => {
                    let deliver: basic::Deliver = read(arguments)?;
                    self.last_tag = deliver.delivery_tag;
                    self.partial = Some(Box::new(Partial::new(&deliver)));
                }
                _ => {}
            }
            return Ok(frame);
        }
    }
}

/// What the server closed with.
fn refusal(code: u16, text: &[u8]) -> ClientError {
    ClientError::Refused { code: Some(code), reason: format!("{code} {}", headers::text(text)) }
}

#[cfg(test)]
mod tests;
