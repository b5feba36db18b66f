//! A client's connection at a node: what the server's connection task does, without what is particular to real sockets.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use braid_broker::Broker;
use braid_service::Connected;
use braid_types::{Endpoint, Event, Timestamp};
use bytes::BytesMut;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use turmoil::net::TcpStream;

/// A connection without a deadline looks this often whether it has one.
const IDLE_MS: u64 = 1_000;

/// Serves one client until it or the node ends the connection.
pub(crate) struct Served<E> {
    pub(crate) broker: Arc<Broker>,
    pub(crate) connected: Connected,
    pub(crate) endpoint: E,
    pub(crate) stream: TcpStream,
}

impl<E: Endpoint> Served<E> {
    pub(crate) async fn run(mut self) {
        if let Err(error) = self.serve().await {
            tracing::debug!(%error, "a connection was lost");
        }
        let now = self.now();
        let Self { mut endpoint, connected: Connected { mut service, .. }, mut stream, .. } = self;
        service.stop_delivering();
        endpoint.handle(now, Event::ConnectionLost);
        while let Some(request) = endpoint.poll_request() {
            service.request(now, request);
        }
        service.end(std::iter::empty()).await;
        // The client may have gone first.
        drop(stream.shutdown().await);
    }

    fn now(&self) -> Timestamp {
        self.broker.clock.now()
    }

    async fn serve(&mut self) -> io::Result<()> {
        let mailbox = Arc::clone(&self.connected.mailbox);
        let mut input = BytesMut::new();
        loop {
            self.round().await?;
            self.connected.service.pause().await;
            if self.endpoint.is_closing() {
                self.connected.service.close().await;
                return self.write().await;
            }
            let deadline = self.endpoint.poll_timeout().into_iter().chain(self.connected.service.poll_timeout()).min();
            let wait_ms = deadline.map_or(IDLE_MS, |deadline| deadline.0.saturating_sub(self.now().0) + 1);
            let reads = self.connected.service.wants_input();
            tokio::select! {
                biased;
                () = mailbox.called() => {
                    let now = self.now();
                    mailbox.take_close().into_iter().for_each(|close| self.endpoint.handle(now, close));
                }
                () = mailbox.notified() => {}
                read = self.stream.read_buf(&mut input), if reads => {
                    if read? == 0 {
                        return Ok(());
                    }
                    self.endpoint.receive(self.now(), &mut input);
                }
                () = tokio::time::sleep(Duration::from_millis(wait_ms)) => {}
            }
            let now = self.now();
            self.connected.service.handle_timeout(now, || false);
            if self.endpoint.poll_timeout().is_some_and(|deadline| deadline <= now) {
                self.endpoint.handle_timeout(now);
            }
        }
    }

    /// Mailbox and requests in, submissions and bytes out, until nobody has anything more to say.
    async fn round(&mut self) -> io::Result<()> {
        loop {
            let now = self.now();
            if self.connected.service.waits_for_room() {
                self.connected.mailbox.wait_for_room();
                self.connected.service.resume();
            }
            for item in self.connected.mailbox.take() {
                self.connected.service.item(item);
                self.tell(now);
            }
            while let Some(request) = self.endpoint.poll_request() {
                self.connected.service.request(now, request);
                self.tell(now);
            }
            self.tell(now);
            self.connected.service.end_round();
            if self.endpoint.is_closing() {
                return Ok(());
            }
            self.write().await?;
            self.connected.service.grant();
            // Some endpoints settle what the socket has taken.
            let Some(request) = self.endpoint.poll_request() else { return Ok(()) };
            self.connected.service.request(now, request);
        }
    }

    fn tell(&mut self, now: Timestamp) {
        while let Some(event) = self.connected.service.next_event() {
            self.endpoint.handle(now, event);
        }
    }

    async fn write(&mut self) -> io::Result<()> {
        let bytes = self.endpoint.transmit().take();
        self.stream.write_all(&bytes).await
    }
}
