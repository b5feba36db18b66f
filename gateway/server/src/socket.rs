//! What a connection's task reads from and writes to: TCP, TLS on it, and WebSocket frames on either. It never waits, but in
//! [`Socket::ready`] and at the end.

mod frames;
mod stream;

use std::io::{self, ErrorKind, IoSlice};
use std::time::Duration;

use braid_broker::ConnectionReport;
use braid_types::Transmit;
use bytes::BytesMut;
use tokio::io::{Interest, Ready};

use crate::limits::{LAST_WRITE_TIMEOUT_MS, WRITE_PIECES_MAX};

use self::frames::Frames;
pub(crate) use self::stream::Stream;

/// A client's socket.
#[derive(Debug)]
pub(crate) struct Socket {
    stream: Stream,
    frames: Option<Box<Frames>>,
    read_bytes: u64,
    written_bytes: u64,
}

impl Socket {
    /// The client speaks its protocol in it as it is.
    pub(crate) fn bare(stream: Stream) -> Self {
        Self { stream, frames: None, read_bytes: 0, written_bytes: 0 }
    }

    /// The client speaks its protocol in WebSocket frames.
    pub(crate) fn web(stream: Stream) -> Self {
        Self { frames: Some(Box::default()), ..Self::bare(stream) }
    }

    /// Waits until there may be something to do. Cancel safe.
    pub(crate) async fn ready(&self, interest: Interest) -> io::Result<Ready> {
        if self.is_closed() && interest.is_readable() {
            return Ok(Ready::READABLE);
        }
        self.stream.ready(interest).await
    }

    /// The client has said goodbye in WebSocket's words.
    fn is_closed(&self) -> bool {
        self.frames.as_ref().is_some_and(|frames| frames.is_closed())
    }

    /// Takes what was read before the socket was made.
    pub(crate) fn unwrap_first(&mut self, first: BytesMut) -> io::Result<BytesMut> {
        let mut first = first;
        self.unwrap(&mut first, 0)?;
        Ok(first)
    }

    /// Adds what has come to `buffer`. 0: the client has closed its side.
    pub(crate) fn read(&mut self, buffer: &mut BytesMut) -> io::Result<usize> {
        while !self.is_closed() {
            let before = buffer.len();
            let read = self.stream.receive(buffer)?;
            self.read_bytes += read as u64;
            if read == 0 || self.frames.is_none() {
                return Ok(read);
            }
            let kept = self.unwrap(buffer, before)?;
            if kept > 0 {
                return Ok(kept);
            }
        }
        Ok(0)
    }

    /// Takes the frames off what stands in `buffer` from `before` on. Returns how much they carried.
    fn unwrap(&mut self, buffer: &mut BytesMut, before: usize) -> io::Result<usize> {
        let Some(frames) = &mut self.frames else { return Ok(buffer.len() - before) };
        match frames.receive(buffer.get_mut(before..).unwrap_or_default()) {
            Ok(kept) => {
                buffer.truncate(before + kept);
                Ok(kept)
            }
            Err(fault) => {
                frames.end(Some(fault));
                Err(io::Error::new(ErrorKind::InvalidData, fault))
            }
        }
    }

    /// Writes what is taken now. Whether anything was.
    pub(crate) fn write(&mut self, transmit: &mut Transmit) -> io::Result<bool> {
        let mut has_written = false;
        while !transmit.is_empty() || self.frames.as_ref().is_some_and(|frames| frames.has_rest()) {
            let mut pieces = [IoSlice::new(&[]); WRITE_PIECES_MAX];
            let mut count = 0;
            // Without frames all that waits may go.
            let (head, mut room) = match &mut self.frames {
                Some(frames) => frames.prepare(transmit.size_bytes()),
                None => (&[][..], transmit.size_bytes()),
            };
            if head.is_empty() && room == 0 {
                // Nothing more may be said.
                transmit.advance(transmit.size_bytes());
                break;
            }
            if let Some(slot) = pieces.first_mut().filter(|_| !head.is_empty()) {
                *slot = IoSlice::new(head);
                count = 1;
            }
            for (slot, piece) in pieces.iter_mut().skip(count).zip(transmit.pieces()) {
                let piece = piece.get(..room.min(piece.len())).unwrap_or_default();
                room -= piece.len();
                *slot = IoSlice::new(piece);
                count += 1;
                if room == 0 {
                    break;
                }
            }
            if count == 0 {
                break;
            }
            match self.stream.send(pieces.get(..count).unwrap_or_default()) {
                Ok(written) => {
                    transmit.advance(self.frames.as_mut().map_or(written, |frames| frames.sent(written)));
                    self.written_bytes += written as u64;
                    has_written = true;
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(has_written),
                Err(error) => return Err(error),
            }
        }
        match self.stream.send_rest() {
            Err(error) if error.kind() != ErrorKind::WouldBlock => Err(error),
            _ => Ok(has_written),
        }
    }

    /// Something was taken from the transmit and has not left yet, or is to be said besides it.
    pub(crate) fn has_rest(&self) -> bool {
        self.stream.has_rest() || self.frames.as_ref().is_some_and(|frames| frames.has_rest())
    }

    /// What listings show of it.
    pub(crate) fn report(&self) -> ConnectionReport {
        ConnectionReport {
            local: self.stream.tcp().local_addr().ok(),
            is_secured: self.stream.tls().is_some(),
            read_bytes: self.read_bytes,
            written_bytes: self.written_bytes,
            ..ConnectionReport::default()
        }
    }

    /// The system's word on what broke it.
    pub(crate) fn take_error(&self) -> io::Result<Option<io::Error>> {
        self.stream.tcp().take_error()
    }

    /// Whether the client has sent what was not read yet: 0 is the end of all, `None` nothing for now.
    pub(crate) fn unread_bytes(&self) -> Option<usize> {
        self.stream.unread_bytes()
    }

    /// Says that nothing more comes, and waits until the client closes too, for a bounded time.
    pub(crate) async fn close(&mut self) {
        if let Some(frames) = &mut self.frames {
            frames.end(None);
            // A client that does not read any more does not hear it.
            drop(self.write(&mut Transmit::new()));
        }
        let limit = Duration::from_millis(LAST_WRITE_TIMEOUT_MS);
        if matches!(tokio::time::timeout(limit, self.stream.close()).await, Ok(Ok(()))) {
            self.hear_end().await;
        }
    }

    /// Drops what the client still says until it closes the socket, for a bounded time.
    pub(crate) async fn hear_end(&self) {
        let tcp = self.stream.tcp();
        let discard = async {
            loop {
                tcp.readable().await?;
                // Not kept while it waits: each connection would have it all its life.
                match tcp.try_read(&mut [0_u8; 4096]) {
                    Ok(0) => return Ok::<(), io::Error>(()),
                    Ok(_) => {}
                    Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                    Err(error) => return Err(error),
                }
            }
        };
        if tokio::time::timeout(Duration::from_millis(LAST_WRITE_TIMEOUT_MS), discard).await.is_err() {
            tracing::trace!("the client did not close after the last bytes");
        }
    }
}
