//! Frames as this client needs them: those of the server one by one, and texts that fit into them. Their layout, and that
//! of methods and tables, is `braid-amqp`'s.

use braid_amqp::{
    DecodeError, FrameError, Reader,
    codec::Decoder,
    frame::FrameKind,
    limits::SHORT_STRING_BYTES_MAX,
    method::{Method, MethodId},
    properties::View,
};
use bytes::{Buf, Bytes, BytesMut};

use crate::{ClientError, headers};

/// A frame from the server.
#[derive(Debug)]
pub(super) enum Frame {
    /// A method and its arguments.
    Method(MethodId, Bytes),
    /// Size of the body, headers, and the whole block of properties of a content.
    Header(u64, Vec<(String, serde_json::Value)>, Bytes),
    /// A piece of a body.
    Body(Bytes),
    /// A sign of life.
    Heartbeat,
}

/// Takes the next frame out of `batch`, which is filled from `input`; `None`: it is not complete.
pub(super) fn take(decoder: Decoder, batch: &mut Bytes, input: &mut BytesMut) -> Result<Option<Frame>, ClientError> {
    if batch.is_empty() {
        let Some(complete) = Decoder::split_complete(input) else {
            decoder.check_incomplete(input)?;
            return Ok(None);
        };
        *batch = complete;
    }
    let mut frame_bytes = 0;
    let Some(frame) = decoder.next_frame(batch, &mut frame_bytes)? else { return Ok(None) };
    let taken = match frame.kind {
        FrameKind::Method => {
            let (method, arguments) = frame.method()?;
            Frame::Method(method, batch.slice_ref(arguments))
        }
        FrameKind::Header => {
            let header = frame.content_header()?;
            let table = View::parse(header.properties)?.headers.unwrap_or_default();
            let table = braid_amqp::field_table::decode(table, batch)?;
            Frame::Header(header.body_bytes, headers::shown(table), batch.slice_ref(header.properties))
        }
        FrameKind::Body => Frame::Body(batch.slice_ref(frame.payload)),
        FrameKind::Heartbeat => Frame::Heartbeat,
    };
    batch.advance(frame_bytes);
    Ok(Some(taken))
}

/// Reads the arguments of a method.
pub(super) fn read<M: Method>(arguments: &Bytes) -> Result<M, ClientError> {
    Ok(M::read(&mut Reader::new(arguments, arguments))?)
}

/// A text of at most 255 bytes.
pub(super) fn short(text: &str) -> Result<Bytes, ClientError> {
    if text.len() > SHORT_STRING_BYTES_MAX {
        let reason = format!("AMQP takes at most {SHORT_STRING_BYTES_MAX} bytes here, not {}", text.len());
        return Err(ClientError::Input(reason));
    }
    Ok(Bytes::copy_from_slice(text.as_bytes()))
}

impl From<FrameError> for ClientError {
    fn from(error: FrameError) -> Self {
        Self::Protocol(match error {
            FrameError::UnknownType(_) | FrameError::TooLarge { .. } => "the server does not speak AMQP",
            FrameError::BadEnd(_) => "the server sent a frame without its end",
        })
    }
}

impl From<DecodeError> for ClientError {
    fn from(error: DecodeError) -> Self {
        Self::Protocol(match error {
            DecodeError::Truncated => "the server sent a frame that ends too early",
            _ => "the server sent a frame that cannot be read",
        })
    }
}
