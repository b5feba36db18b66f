//! Consuming one queue: declare, bind, window, deliveries, acknowledgements, a clean end.

use braid_amqp::{
    ReplyCode,
    method::{Method, basic, queue},
};
use braid_types::HeaderValue;
use bytes::Bytes;
use tokio::io::{AsyncRead, AsyncWrite};

use super::{
    AmqpClient,
    frame::{Frame, short},
};
use crate::{ClientError, Receipt, Received, Subscription};

/// Name of the only consumer. Unique within the channel is enough.
const CONSUMER_TAG: Bytes = Bytes::from_static(b"braidmq");

/// What to consume.
#[derive(Clone, Copy, Debug)]
pub struct Consume<'a> {
    /// The queue; a durable one is declared if there is none.
    pub queue: &'a str,
    /// What `x-queue-type` says then; `None`: as the server likes.
    pub queue_type: Option<&'a str>,
    /// Exchange and key to bind it with.
    pub binding: Option<(&'a str, &'a str)>,
    /// Messages to be sent ahead of their acknowledgements.
    pub prefetch: u16,
}

impl<S: AsyncRead + AsyncWrite + Unpin> AmqpClient<S> {
    /// Begins to consume.
    ///
    /// # Errors
    /// The server does not let it, or the connection broke.
    pub async fn consume(&mut self, consume: Consume<'_>) -> Result<(), ClientError> {
        let queue = short(consume.queue)?;
        self.declare(&queue, consume.queue_type).await?;
        if let Some((exchange, key)) = consume.binding {
            let (exchange, routing_key) = (short(exchange)?, short(key)?);
            let bind = queue::Bind { queue: queue.clone(), exchange, routing_key, ..queue::Bind::default() };
            self.call::<queue::BindOk>(&bind).await?;
        }
        let qos = basic::Qos { prefetch_count: consume.prefetch, ..basic::Qos::default() };
        self.call::<basic::QosOk>(&qos).await?;
        let consume = basic::Consume { queue, consumer_tag: CONSUMER_TAG, ..basic::Consume::default() };
        self.call::<basic::ConsumeOk>(&consume).await?;
        Ok(())
    }

    /// Asks for no more deliveries. Those that are on their way still come.
    ///
    /// # Errors
    /// The connection broke.
    pub async fn cancel(&mut self) -> Result<(), ClientError> {
        self.send(&basic::Cancel { consumer_tag: CONSUMER_TAG, no_wait: false }).await
    }

    /// The next delivery; `None`: the last one before a cancel has come. May be dropped and called again.
    ///
    /// # Errors
    /// The queue is gone, or the connection broke.
    pub async fn next_until_cancelled(&mut self) -> Result<Option<Received>, ClientError> {
        loop {
            let frame = self.next_frame().await?;
            if matches!(frame, Frame::Method(basic::CancelOk::ID, _)) {
                return Ok(None);
            }
            let is_complete = self.partial.as_mut().map(|partial| partial.add(frame)).transpose()?.unwrap_or(false);
            if let Some(partial) = self.partial.take_if(|_| is_complete) {
                return Ok(Some(partial.into_received()));
            }
        }
    }

    /// Acknowledges a delivery, and all before it.
    ///
    /// # Errors
    /// The connection broke.
    pub async fn settle_up_to(&mut self, last: &Received) -> Result<(), ClientError> {
        let Receipt::Tag(delivery_tag) = last.receipt else { return Ok(()) };
        self.send(&basic::Ack { delivery_tag, multiple: true }).await
    }

    /// Makes sure that `queue` exists. What exists may have any properties, so it is asked for first.
    ///
    /// # Errors
    /// The server refuses, or the connection broke.
    pub async fn declare(&mut self, queue: &Bytes, queue_type: Option<&str>) -> Result<(), ClientError> {
        let not_found = Some(ReplyCode::NotFound.number());
        let declare = queue::Declare { queue: queue.clone(), ..queue::Declare::default() };
        let passive = queue::Declare { passive: true, ..declare.clone() };
        match self.call::<queue::DeclareOk>(&passive).await {
            Err(ClientError::Refused { code, .. }) if code == not_found => {
                // That closed the channel.
                self.open_channel().await?;
                let argument =
                    |name: &str| (Bytes::from("x-queue-type"), HeaderValue::Text(Bytes::from(name.to_owned())));
                let arguments = queue_type.map(argument).into_iter().collect();
                self.call::<queue::DeclareOk>(&queue::Declare { durable: true, arguments, ..declare }).await.map(drop)
            }
            other => other.map(drop),
        }
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> Subscription for AmqpClient<S> {
    async fn next(&mut self) -> Result<Received, ClientError> {
        self.next_until_cancelled()
            .await?
            .ok_or(ClientError::Protocol("the server answered a cancel that was not sent"))
    }

    async fn settle(&mut self, received: &Received) -> Result<(), ClientError> {
        let Receipt::Tag(delivery_tag) = received.receipt else { return Ok(()) };
        self.send(&basic::Ack { delivery_tag, multiple: false }).await
    }

    async fn finish(mut self) -> Result<Vec<Received>, ClientError> {
        let cancel = basic::Cancel { consumer_tag: CONSUMER_TAG, no_wait: false };
        self.call::<basic::CancelOk>(&cancel).await?;
        // What was sent ahead goes back at once, and not as a failure. Tag 0 with `multiple`: all that is open.
        if self.last_tag > 0 {
            self.send(&basic::Nack { delivery_tag: 0, multiple: true, requeue: true }).await?;
        }
        self.close().await?;
        Ok(Vec::new())
    }
}
