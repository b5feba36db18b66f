//! The contract of the three protocol endpoints: bytes, events and time in; bytes, requests and deadlines out.
//!
//! An endpoint is one connection's protocol state. It never touches a socket or a clock; randomness, where it needs
//! some (an assigned client id), is a seed given to its constructor. The driver calls, after each `receive`, `handle`
//! or `handle_timeout`: `poll_request` until `None`, then writes [`Endpoint::transmit`], then arms `poll_timeout`.
//!
//! Invariants: (1) however the input is split, the same requests and bytes come out; (2) a peer's fault ends in a
//! protocol close of this connection, never in a panic; (3) once [`Endpoint::is_closing`] holds, input is ignored.

use bytes::BytesMut;

use crate::{Activity, EndpointReport, Event, Request, Tally, Timestamp, Transmit};

/// One connection's protocol engine, without IO.
pub trait Endpoint {
    /// Takes all complete frames out of `input`; an incomplete one stays in it. Bodies become slices of it.
    fn receive(&mut self, now: Timestamp, input: &mut BytesMut);

    /// Takes what the broker has to say to this client.
    fn handle(&mut self, now: Timestamp, event: Event);

    /// To be called when the time of [`Endpoint::poll_timeout`] has come.
    fn handle_timeout(&mut self, now: Timestamp);

    /// The next thing that the client wants from the broker, in the order in which it asked.
    fn poll_request(&mut self) -> Option<Request>;

    /// The bytes for the client.
    fn transmit(&mut self) -> &mut Transmit;

    /// When [`Endpoint::handle_timeout`] wants to be called next (handshake limit, heartbeat, keep-alive).
    fn poll_timeout(&self) -> Option<Timestamp>;

    /// What became of messages that no group keeps.
    fn tally(&self) -> Tally;

    /// What the client did since this was last asked; only AMQP counts that.
    fn take_activity(&mut self) -> Option<Activity> {
        None
    }

    /// What listings show of the connection.
    fn report(&self) -> EndpointReport {
        EndpointReport::default()
    }

    /// The socket is to be closed once [`Endpoint::transmit`] is written.
    fn is_closing(&self) -> bool;

    /// Bytes that the endpoint keeps of publishes that are not complete, beside those that stay in the input.
    fn unfinished_bytes(&self) -> usize {
        0
    }

    /// The client's input was not read for a while, so it has not been silent.
    fn excuse_silence(&mut self, now: Timestamp);

    /// The client has so much to acknowledge that whoever publishes to it should wait.
    fn is_behind(&self) -> bool {
        false
    }

    /// Nothing has happened for a while: buffers that are empty are given back until they are needed again.
    fn rest(&mut self);

    /// The client ended the connection and was answered: it closes the socket first, if it does so soon.
    fn is_left_to_peer(&self) -> bool {
        false
    }
}
