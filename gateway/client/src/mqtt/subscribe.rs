//! Holding one subscription: messages of every `QoS`, acknowledgements, a clean end.

use braid_mqtt::packet::{Answer, kind, publish::Publish, subscribe};
use braid_types::{Message, Protocol};
use bytes::BytesMut;
use tokio::io::{AsyncRead, AsyncWrite};

use super::{
    MqttClient, check,
    packet::{PINGREQ, Packet, short},
};
use crate::{ClientError, Receipt, Received, Subscription, headers, in_time, limits};

impl<S: AsyncRead + AsyncWrite + Unpin> MqttClient<S> {
    /// Subscribes to `filter` with at most `qos`, whose higher bits are the other options of a subscription.
    ///
    /// # Errors
    /// The server does not let it, or the connection broke.
    pub async fn subscribe(&mut self, filter: &str, qos: u8) -> Result<(), ClientError> {
        const ID: u16 = 1;
        let mut out = BytesMut::new();
        subscribe::put(&mut out, ID, short(filter)?, qos);
        self.wire.write(&out).await?;
        in_time("MQTT SUBACK", limits::ANSWER_TIMEOUT_MS, async {
            loop {
                match self.next_packet().await? {
                    // The server may send messages first (MQTT 5.0, section 3.8.4).
                    Packet::Publish(publish) => {
                        let received = self.received(publish);
                        self.pending.extend(received);
                    }
                    Packet::Answer(answer) if answer.kind == kind::SUBACK && answer.packet_id == ID => {
                        return check(&answer);
                    }
                    Packet::Answer(_) => {}
                }
            }
        })
        .await
    }

    /// The messages that the server sends before its answer to a ping.
    ///
    /// # Errors
    /// The connection broke.
    pub async fn catch_up(&mut self) -> Result<Vec<Received>, ClientError> {
        self.wire.write(&PINGREQ).await?;
        let mut messages = Vec::from(std::mem::take(&mut self.pending));
        in_time("MQTT PINGRESP", limits::ANSWER_TIMEOUT_MS, async {
            loop {
                match self.next_packet().await? {
                    Packet::Publish(publish) => messages.extend(self.received(publish)),
                    Packet::Answer(answer) if answer.kind == kind::PINGRESP => return Ok(messages),
                    Packet::Answer(answer) => self.released(&answer).await?,
                }
            }
        })
        .await
    }

    /// Takes a PUBLISH; `None`: this `QoS` 2 message came before.
    fn received(&mut self, publish: Publish) -> Option<Received> {
        let receipt = match publish.qos {
            0 => Receipt::None,
            1 => Receipt::Packet(publish.packet_id),
            _ if self.unreleased.insert(publish.packet_id) => Receipt::PacketOnce(publish.packet_id),
            _ => return None,
        };
        let (key, body, qos, retain) = (publish.topic.clone(), publish.body.clone(), publish.qos, publish.retain);
        let message = Message { header: publish.properties, key, body, qos, retain, ..Message::empty(Protocol::Mqtt) };
        Some(Received {
            address: headers::text(&publish.topic),
            headers: headers::shown(braid_mqtt::neutral(&message).headers),
            body: publish.body,
            redelivered: publish.dup,
            verbatim: message,
            receipt,
        })
    }

    /// Takes what is no message: a PUBREL ends a `QoS` 2 message.
    async fn released(&mut self, answer: &Answer) -> Result<(), ClientError> {
        if answer.kind != kind::PUBREL {
            return Ok(());
        }
        self.unreleased.remove(&answer.packet_id);
        self.acknowledge(kind::PUBCOMP, answer.packet_id).await
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> Subscription for MqttClient<S> {
    async fn next(&mut self) -> Result<Received, ClientError> {
        if let Some(received) = self.pending.pop_front() {
            return Ok(received);
        }
        loop {
            match self.next_packet().await? {
                Packet::Publish(publish) => {
                    if let Some(received) = self.received(publish) {
                        return Ok(received);
                    }
                }
                Packet::Answer(answer) => self.released(&answer).await?,
            }
        }
    }

    async fn settle(&mut self, received: &Received) -> Result<(), ClientError> {
        match received.receipt {
            Receipt::Packet(id) => self.acknowledge(kind::PUBACK, id).await,
            Receipt::PacketOnce(id) => self.acknowledge(kind::PUBREC, id).await,
            Receipt::None | Receipt::Tag(_) => Ok(()),
        }
    }

    async fn finish(mut self) -> Result<Vec<Received>, ClientError> {
        // A QoS 2 message that was printed is settled only by its PUBCOMP.
        in_time("MQTT PUBREL", limits::ANSWER_TIMEOUT_MS, async {
            while !self.unreleased.is_empty() {
                if let Packet::Answer(answer) = self.next_packet().await? {
                    self.released(&answer).await?;
                }
            }
            Ok(())
        })
        .await?;
        self.close().await?;
        Ok(Vec::new())
    }
}
