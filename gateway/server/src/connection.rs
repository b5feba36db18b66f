//! The connection task: the only place that reads and writes a client's socket. One generic loop drives the endpoints
//! of all three protocols in rounds: read once, take the mailbox once, hand over one batch, write once.
//!
//! Invariants: what does not fit the output limit stays in the mailbox, where windows, grants and the mailbox's own
//! limit hold it; an idle connection owns no read buffer. What only an end needs is boxed: a task is as large as the largest
//! thing that it ever waits for.

use std::cell::RefCell;
use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;

use braid_broker::{Broker, ConnectionReport, Item, Mailbox};
use braid_service::{Connected, Service};
use braid_types::{CloseReason, Endpoint, Event, Timestamp};
use bytes::{Bytes, BytesMut};
use tokio::io::{Interest, Ready};
use tokio::sync::watch;
use tokio::time::Sleep;

use crate::account::Account;
use crate::greeted::Greeted;
use crate::idle::Idle;
use crate::limits::{
    ITEMS_PER_OUTPUT_CHECK, ITEMS_PER_ROUND_MAX, LAST_READS_MAX, LAST_WRITE_TIMEOUT_MS, READ_BYTES, REQUESTS_PER_LOOK,
    SLICE_MS, STOP_GRACE_MS,
};
use crate::socket::Socket;
use crate::stage::Stage;
use crate::timer::arm;

thread_local! {
    /// The read buffer of a worker: lent to a connection while it reads, so that idle connections own none.
    static READ_BUFFER: RefCell<BytesMut> = RefCell::new(BytesMut::new());
}

/// One client connection.
pub(crate) struct ConnectionTask<E> {
    endpoint: E,
    socket: Socket,
    service: Service,
    mailbox: Arc<Mailbox>,
    broker: Arc<Broker>,
    /// Bytes of an incomplete frame.
    input: BytesMut,
    items: std::vec::IntoIter<Item>,
    output_bytes_max: usize,
    account: Account,
    /// Publishers wait for the client, or were told that they need not any longer.
    is_behind: bool,
    /// The endpoint has requests that were not looked at yet.
    has_more: bool,
    /// What the socket did not take when it was written to last.
    untaken_bytes: usize,
    /// Taken for NATS because it was silent: other first bytes end it.
    greeted: Option<Greeted>,
    /// Why the client was told that its publishes wait.
    told_held_back: Option<&'static str>,
    idle: Idle,
}

/// What woke the task.
enum Woken {
    Mailbox,
    Socket(Ready),
    Timer,
    Memory,
    Called,
    Stop,
}

/// What a read brought.
#[derive(PartialEq, Eq)]
enum Read {
    Bytes,
    Nothing,
    End,
}

impl<E: Endpoint> ConnectionTask<E> {
    /// A task for a connection whose first bytes, `prefix`, were read already.
    pub(crate) fn new(
        broker: Arc<Broker>,
        connected: Connected,
        socket: Socket,
        endpoint: E,
        prefix: Bytes,
        output_bytes_max: usize,
    ) -> Self {
        let Connected { mailbox, service } = connected;
        let (input, items) = (BytesMut::from(prefix), Vec::new().into_iter());
        let (account, is_behind, has_more, greeted) = (Account::default(), false, false, None);
        Self {
            endpoint,
            socket,
            service,
            mailbox,
            broker,
            input,
            items,
            output_bytes_max,
            account,
            is_behind,
            has_more,
            untaken_bytes: 0,
            greeted,
            told_held_back: None,
            idle: Idle::default(),
        }
    }

    /// The client was silent on the one port: it is to speak NATS.
    pub(crate) fn await_nats(&mut self, greeted: Greeted) {
        self.greeted = Some(greeted);
    }

    /// Serves the client until it or the node ends the connection.
    pub(crate) async fn run(mut self: Box<Self>, stop: watch::Receiver<Stage>) {
        if let Err(error) = self.serve(stop).await {
            tracing::debug!(connection = self.mailbox.connection().0, %error, "the connection was lost");
        }
        Box::pin(self.end()).await;
    }

    async fn end(mut self: Box<Self>) {
        let now = self.broker.clock.now();
        self.mailbox.end_reports();
        self.service.stop_delivering();
        self.endpoint.handle(now, Event::ConnectionLost);
        while let Some(request) = self.endpoint.poll_request() {
            self.service.request(now, request);
        }
        self.account.count(&mut self.endpoint, &self.broker.counters, self.mailbox.info());
        let Self { endpoint, mut socket, service, items, .. } = *self;
        service.end(items).await;
        if endpoint.is_left_to_peer() {
            socket.hear_end().await;
        }
        // The client gets what was written last: without this, unread input would make the kernel reset the connection
        // and drop it.
        socket.close().await;
    }

    async fn serve(&mut self, mut stop: watch::Receiver<Stage>) -> std::io::Result<()> {
        let mut memory = self.broker.memory.watch();
        let mut timer = std::pin::pin!(tokio::time::sleep(Duration::from_secs(0)));
        let (mut armed, mut ends_at): (Option<Timestamp>, Option<Timestamp>) = (None, None);
        let mut now = self.broker.clock.now();
        let connected_at = now;
        if !self.input.is_empty() {
            self.endpoint.receive(now, &mut self.input);
        }
        loop {
            self.round(now)?;
            self.service.note_unfinished(now, self.endpoint.unfinished_bytes() + self.input.len());
            self.service.pause().await;
            if self.endpoint.is_closing() {
                // The client reads the last bytes as "it is all done": what was its own alone must be gone by then.
                Box::pin(self.service.close()).await;
                return Box::pin(self.write_last()).await;
            }
            if self.has_more {
                // Others on this worker get their turn.
                tokio::task::yield_now().await;
                now = self.broker.clock.now();
                continue;
            }
            arm(&self.broker, timer.as_mut(), &mut armed, self.endpoint.poll_timeout());
            arm(&self.broker, timer.as_mut(), &mut armed, self.service.poll_timeout());
            arm(&self.broker, timer.as_mut(), &mut armed, ends_at);
            arm(&self.broker, timer.as_mut(), &mut armed, self.idle.look_at());
            let woken = self.wait(&mut stop, &mut memory, timer.as_mut(), armed.is_some()).await?;
            now = self.broker.clock.now();
            if ends_at.is_some_and(|ends_at| ends_at <= now) {
                // It was told that the node stops, and does not answer.
                return Err(ErrorKind::TimedOut.into());
            }
            // Whatever woke it: a busy connection has no moment without something else to do.
            self.service.handle_timeout(now, || self.socket.unread_bytes().is_some_and(|bytes| bytes > 0));
            match woken {
                Woken::Mailbox | Woken::Memory => self.idle.work(now),
                Woken::Socket(ready) => {
                    if self.hear(now, ready)? == Read::End {
                        return Ok(());
                    }
                }
                Woken::Timer => {
                    armed = None;
                    if self.idle.begins(now) {
                        self.rest();
                    }
                    if !self.service.wants_input() {
                        self.endpoint.excuse_silence(now);
                    }
                    if self.endpoint.poll_timeout().is_some_and(|deadline| deadline <= now) {
                        self.endpoint.handle_timeout(now);
                    }
                }
                Woken::Called => {
                    if !self.answer_call(now, connected_at)? {
                        return Ok(());
                    }
                }
                Woken::Stop => ends_at = self.hear_of_end(now, *stop.borrow_and_update()),
            }
        }
    }

    /// Somebody wants a report, or the end of the connection. Returns false at the end of the stream.
    fn answer_call(&mut self, now: Timestamp, connected_at: Timestamp) -> std::io::Result<bool> {
        self.mailbox.report(|| {
            let (is_held_back, endpoint) = (self.told_held_back.is_some(), self.endpoint.report());
            ConnectionReport { connected_at, is_held_back, endpoint, ..self.socket.report() }
        });
        let Some(close) = self.mailbox.take_close() else { return Ok(true) };
        let goes_on = self.hear_last(now)?;
        if goes_on {
            self.endpoint.handle(now, close);
        }
        Ok(goes_on)
    }

    /// The node has come closer to its end. Returns when this connection has to be over.
    fn hear_of_end(&mut self, now: Timestamp, stage: Stage) -> Option<Timestamp> {
        if stage == Stage::Leaving {
            self.endpoint.handle(now, Event::Leaving);
            return None;
        }
        let text = String::from("the node is stopping");
        self.endpoint.handle(now, Event::Close { reason: CloseReason::ShuttingDown, text });
        Some(now.plus_ms(STOP_GRACE_MS))
    }

    /// The socket has something to say.
    fn hear(&mut self, now: Timestamp, ready: Ready) -> std::io::Result<Read> {
        self.idle.work(now);
        let read = if ready.is_readable() { self.read(now)? } else { Read::Nothing };
        if read != Read::End && ready.is_error() {
            // Nothing is read just now, so nothing else would tell.
            return Err(self.socket.take_error()?.unwrap_or_else(|| ErrorKind::ConnectionReset.into()));
        }
        Ok(read)
    }

    /// Gives back what only a busy connection needs.
    fn rest(&mut self) {
        self.endpoint.transmit().rest();
        self.endpoint.rest();
        self.service.rest();
        self.mailbox.rest();
        if self.items.len() == 0 {
            self.items = Vec::new().into_iter();
        }
    }

    /// Reads what the client said before it is disconnected: a DISCONNECT that has arrived decides what becomes of its
    /// session and will. Returns false at the end of the stream.
    fn hear_last(&mut self, now: Timestamp) -> std::io::Result<bool> {
        for _ in 0..LAST_READS_MAX {
            match self.read(now)? {
                Read::Nothing => break,
                Read::End => return Ok(false),
                Read::Bytes => self.round(now)?,
            }
        }
        Ok(true)
    }

    /// One round: mailbox and requests in, batches and bytes out.
    fn round(&mut self, now: Timestamp) -> std::io::Result<()> {
        loop {
            if self.service.waits_for_room() {
                self.service.resume();
            }
            self.tell_held_back(now);
            let took = self.take_items(now);
            self.has_more = !self.drive(now);
            self.service.end_round();
            self.account.count(&mut self.endpoint, &self.broker.counters, self.mailbox.info());
            if self.endpoint.is_behind() != self.is_behind {
                self.is_behind = !self.is_behind;
                self.mailbox.set_behind(self.is_behind);
            }
            if self.endpoint.is_closing() {
                return Ok(());
            }
            self.write()?;
            if self.endpoint.transmit().size_bytes() < self.output_bytes_max {
                self.service.grant();
            }
            if self.has_more {
                return Ok(());
            }
            // Some endpoints settle what the socket has taken.
            if let Some(request) = self.endpoint.poll_request() {
                self.service.request(now, request);
                continue;
            }
            if took < ITEMS_PER_ROUND_MAX || self.endpoint.transmit().size_bytes() >= self.output_bytes_max {
                return Ok(());
            }
        }
    }

    /// Tells the client when its publishes begin to wait for others, and when they do not any more.
    fn tell_held_back(&mut self, now: Timestamp) {
        let held_back_by = self.service.held_back_by();
        if held_back_by != self.told_held_back {
            self.told_held_back = held_back_by;
            let reason = String::from(held_back_by.unwrap_or_default());
            self.endpoint.handle(now, Event::Blocked { blocked: held_back_by.is_some(), reason });
        }
    }

    fn take_items(&mut self, now: Timestamp) -> usize {
        let _step = tracing::trace_span!("deliver").entered();
        let mut count = 0;
        while count < ITEMS_PER_ROUND_MAX {
            // Asked rarely: the endpoint gathers what belongs together (confirms) until it is asked.
            if count % ITEMS_PER_OUTPUT_CHECK == 0 && !self.takes_items() {
                break;
            }
            let Some(item) = self.items.next() else {
                let taken = self.mailbox.take();
                if taken.is_empty() {
                    break;
                }
                self.items = taken.into_iter();
                continue;
            };
            count += 1;
            self.service.item(item);
            while let Some(event) = self.service.next_event() {
                self.endpoint.handle(now, event);
            }
        }
        count
    }

    /// There is room for output; or deliveries must be looked for that go back.
    fn takes_items(&mut self) -> bool {
        self.endpoint.transmit().size_bytes() < self.output_bytes_max || self.service.must_take_items()
    }

    /// Lets endpoint and service talk until both have nothing more to say. False: they took [`SLICE_MS`] and have more.
    fn drive(&mut self, now: Timestamp) -> bool {
        let _step = tracing::trace_span!("serve").entered();
        let mut count = 0;
        loop {
            let mut is_idle = true;
            while let Some(request) = self.endpoint.poll_request() {
                self.service.request(now, request);
                is_idle = false;
                if self.service.take_refused() {
                    break;
                }
                count += 1;
                if count % REQUESTS_PER_LOOK == 0 && self.broker.clock.now() >= now.plus_ms(SLICE_MS) {
                    return false;
                }
            }
            while let Some(event) = self.service.next_event() {
                self.endpoint.handle(now, event);
                is_idle = false;
            }
            if is_idle {
                return true;
            }
        }
    }

    async fn wait(
        &mut self,
        stop: &mut watch::Receiver<Stage>,
        memory: &mut watch::Receiver<bool>,
        timer: std::pin::Pin<&mut Sleep>,
        is_armed: bool,
    ) -> std::io::Result<Woken> {
        let pending_bytes = self.endpoint.transmit().size_bytes();
        let has_room_out = pending_bytes < self.output_bytes_max;
        let waits_for_room = self.service.waits_for_room();
        if waits_for_room {
            self.mailbox.wait_for_room();
            self.service.resume();
            // What was carried out must be on its way, or nothing would ever make room.
            self.service.end_round();
            if !self.service.waits_for_room() || self.service.held_back_by() != self.told_held_back {
                return Ok(Woken::Mailbox);
            }
        }
        let takes_items = self.takes_items();
        if takes_items && self.items.len() > 0 {
            return Ok(Woken::Mailbox);
        }
        let reads = has_room_out && self.service.wants_input();
        let interest = match (reads, pending_bytes > 0 || self.socket.has_rest()) {
            (true, true) => Interest::READABLE | Interest::WRITABLE,
            (true, false) => Interest::READABLE,
            // Without reading, a lost peer still shows as an error or hang-up.
            (false, true) => Interest::WRITABLE,
            (false, false) => Interest::ERROR,
        };
        let watches_memory = waits_for_room || self.service.waits_for_intake();
        tokio::select! {
            biased;
            () = self.mailbox.called() => Ok(Woken::Called),
            () = self.mailbox.notified(), if takes_items => Ok(Woken::Mailbox),
            ready = self.socket.ready(interest) => ready.map(Woken::Socket),
            () = timer, if is_armed => Ok(Woken::Timer),
            _ = memory.changed(), if watches_memory => Ok(Woken::Memory),
            _ = stop.changed() => Ok(Woken::Stop),
        }
    }

    /// Reads once and feeds the endpoint.
    fn read(&mut self, now: Timestamp) -> std::io::Result<Read> {
        if !self.service.wants_input() {
            return Ok(Read::Nothing);
        }
        let owns_input = !self.input.is_empty();
        let mut buffer = if owns_input { std::mem::take(&mut self.input) } else { READ_BUFFER.with(RefCell::take) };
        buffer.reserve(READ_BYTES);
        let read = match self.socket.read(&mut buffer) {
            Ok(read) => read,
            Err(error) if error.kind() == ErrorKind::WouldBlock => {
                self.give_back(buffer, owns_input);
                return Ok(Read::Nothing);
            }
            Err(error) => return Err(error),
        };
        if read == 0 {
            return Ok(Read::End);
        }
        if self.greeted.take().is_some_and(|greeted| !greeted.hear(&buffer)) {
            self.broker.counters.silence_mismatch_total.add(1);
            return Ok(Read::End);
        }
        let _step = tracing::trace_span!("receive", bytes = buffer.len()).entered();
        self.endpoint.receive(now, &mut buffer);
        self.give_back(buffer, false);
        Ok(Read::Bytes)
    }

    /// Keeps an incomplete frame's bytes, and lends the buffer to the next connection.
    fn give_back(&mut self, mut buffer: BytesMut, owns_input: bool) {
        if owns_input || buffer.len() > READ_BYTES / 4 {
            self.input = buffer;
            return;
        }
        self.input = BytesMut::new();
        if !buffer.is_empty() {
            self.input.extend_from_slice(&buffer);
            buffer.clear();
        }
        READ_BUFFER.with(|lent| lent.replace(buffer));
    }

    fn write(&mut self) -> std::io::Result<()> {
        let _step = tracing::trace_span!("write").entered();
        if self.untaken_bytes > 0 && self.has_left() {
            // The socket would still take some, and what it took counts as sent.
            return Err(ErrorKind::BrokenPipe.into());
        }
        let transmit = self.endpoint.transmit();
        let has_written = self.socket.write(transmit)?;
        self.untaken_bytes = transmit.size_bytes();
        if has_written {
            self.mailbox.note_written();
        }
        Ok(())
    }

    /// The client has closed its side, and nothing that it said before is unread.
    fn has_left(&self) -> bool {
        self.socket.unread_bytes() == Some(0)
    }

    /// Writes what a closing endpoint still has to say, for a bounded time.
    async fn write_last(&mut self) -> std::io::Result<()> {
        let all = async {
            loop {
                self.write()?;
                if self.endpoint.transmit().is_empty() && !self.socket.has_rest() {
                    return Ok(());
                }
                self.socket.ready(Interest::WRITABLE).await?;
            }
        };
        match tokio::time::timeout(Duration::from_millis(LAST_WRITE_TIMEOUT_MS), all).await {
            Ok(written) => written,
            Err(_) => Err(std::io::Error::new(ErrorKind::TimedOut, "the client does not take its last bytes")),
        }
    }
}
