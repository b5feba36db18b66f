//! A delivery whose content is still coming: its header, then its body in pieces.

use braid_amqp::method::basic;
use braid_types::{Message, Protocol};
use bytes::{Bytes, BytesMut};

use super::frame::Frame;
use crate::{ClientError, Receipt, Received, headers, limits};

/// A delivery whose body is not complete.
#[derive(Debug)]
pub(super) struct Partial {
    received: Received,
    missing_bytes: u64,
    body: BytesMut,
}

impl Partial {
    /// Nothing of the content of `deliver` came yet.
    pub(super) fn new(deliver: &basic::Deliver) -> Self {
        let received = Received {
            redelivered: deliver.redelivered,
            verbatim: Message {
                exchange: deliver.exchange.clone(),
                key: deliver.routing_key.clone(),
                ..Message::empty(Protocol::Amqp)
            },
            receipt: Receipt::Tag(deliver.delivery_tag),
            ..Received::settled(&headers::text(&deliver.routing_key), Vec::new(), Bytes::new())
        };
        Self { received, missing_bytes: 0, body: BytesMut::new() }
    }

    /// Adds a part of the content. True: that was the last one.
    pub(super) fn add(&mut self, frame: Frame) -> Result<bool, ClientError> {
        match frame {
            Frame::Header(body_bytes, headers, block) => {
                self.received.verbatim.header = block;
                self.received.headers = headers;
                self.missing_bytes = body_bytes;
            }
            Frame::Body(bytes) => {
                let Some(missing) = self.missing_bytes.checked_sub(bytes.len() as u64) else {
                    return Err(ClientError::Protocol("the server sent more of a body than it announced"));
                };
                if self.body.len() > limits::INPUT_BYTES_MAX {
                    return Err(ClientError::Protocol("the server sent a larger message than is taken here"));
                }
                self.missing_bytes = missing;
                self.body.extend_from_slice(&bytes);
            }
            Frame::Method(..) | Frame::Heartbeat => return Ok(false),
        }
        Ok(self.missing_bytes == 0)
    }

    /// The delivery, once it is complete.
    pub(super) fn into_received(self) -> Received {
        let body = self.body.freeze();
        Received { verbatim: Message { body: body.clone(), ..self.received.verbatim }, body, ..self.received }
    }
}
