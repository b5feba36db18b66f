//! Publishing messages as another server sent them.

use std::collections::BTreeSet;

use braid_amqp::{
    codec,
    method::{Method, basic, confirm},
};
use braid_types::{Message, Transmit};
use tokio::io::{AsyncRead, AsyncWrite};

use super::{AmqpClient, CHANNEL, frame::read, refusal};
use crate::ClientError;

impl<S: AsyncRead + AsyncWrite + Unpin> AmqpClient<S> {
    /// Publishes messages, and waits for their confirms for as long as the server shows signs of life. Returns how many
    /// of the first ones it took: one that it refused ends them, whatever became of those behind it.
    ///
    /// # Errors
    /// A message matched no queue, or the connection broke.
    pub async fn relay(&mut self, messages: &[Message]) -> Result<usize, ClientError> {
        if self.relayed == 0 {
            self.call::<confirm::SelectOk>(&confirm::Select::default()).await?;
        }
        let (mut out, first) = (Transmit::new(), self.relayed + 1);
        for Message { exchange, key, header, body, .. } in messages {
            let publish = basic::Publish {
                exchange: exchange.clone(),
                routing_key: key.clone(),
                mandatory: true,
                ..basic::Publish::default()
            };
            codec::write_method(out.buffer(), CHANNEL, &publish);
            codec::write_content(&mut out, CHANNEL, self.frame_bytes_max, header, body);
            self.relayed += 1;
        }
        self.wire.write(&out.take()).await?;
        let (mut open, mut first_refused): (BTreeSet<u64>, _) = ((first..=self.relayed).collect(), self.relayed + 1);
        while let Some(oldest) = open.first().copied() {
            let (id, arguments) = self.next_method().await?;
            if id == basic::Return::ID {
                let returned: basic::Return = read(&arguments)?;
                return Err(refusal(returned.reply_code, &returned.reply_text));
            }
            let (tag, multiple) = match id {
                basic::Ack::ID => read(&arguments).map(|ack: basic::Ack| (ack.delivery_tag, ack.multiple))?,
                basic::Nack::ID => read(&arguments).map(|nack: basic::Nack| (nack.delivery_tag, nack.multiple))?,
                _ => continue,
            };
            let answered = if multiple { oldest } else { tag }..=tag;
            open.retain(|tag| !answered.contains(tag));
            if id == basic::Nack::ID {
                first_refused = first_refused.min(*answered.start());
            }
        }
        Ok(usize::try_from(first_refused.saturating_sub(first)).unwrap_or(0))
    }
}
