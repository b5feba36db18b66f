//! What the operator decides about services. The server's configuration has the keys, defaults and bounds.

use braid_types::{PartitionId, PartitionKind, Protocol};
use bytes::Bytes;

use crate::limits::REPLICATED_PACE;
use crate::nats_accounts::NatsAccounts;
use crate::tokens::TokenSettings;

/// What the operator decides about services.
#[derive(Clone, Copy, Debug)]
pub struct Settings {
    /// Who is handed a second window.
    pub second_window: SecondWindowSettings,
    /// MQTT `$share` subscriptions join a declared group that has their name and filter.
    pub mqtt_join_declared: bool,
    /// NATS queue subscriptions join a declared group that has their name and filter.
    pub nats_join_declared: bool,
    /// How much may wait for the client of an MQTT session.
    pub session_queue: SessionQueueSettings,
    /// Messages with a sampled `traceparent` get spans.
    pub is_traced: bool,
}

/// Who is let in.
#[derive(Clone, Debug, Default)]
pub struct AccessSettings {
    /// Whose tokens are good in the place of passwords, if anybody's.
    pub tokens: Option<TokenSettings>,
    /// NATS accounts whose users may come in.
    pub nats_accounts: NatsAccounts,
    /// Who comes in without showing anything, and what everybody needs.
    pub doors: Doors,
}

/// Who comes in without showing anything, and what everybody needs.
#[derive(Clone, Debug, Default)]
#[allow(clippy::struct_excessive_bools, reason = "each is a setting of its own, and they do not exclude each other")]
pub struct Doors {
    /// The user `guest` is the default one, whose password everybody knows: it comes from this machine only.
    pub has_guest: bool,
    /// Clients of this machine may come in without a user.
    pub lets_anonymous: bool,
    /// Who says nothing of itself, from wherever, is this user.
    pub anonymous_user: Option<Bytes>,
    /// Clients of other machines have to use TLS.
    pub needs_tls: bool,
    /// Clients of this machine, too.
    pub needs_tls_here: bool,
}

/// How much may wait for the client of an MQTT session; what is older gives way.
#[derive(Clone, Copy, Debug)]
pub struct SessionQueueSettings {
    /// Messages.
    pub messages_max: u64,
    /// Bytes of them.
    pub size_bytes_max: u64,
}

/// Who is handed a second window, and how large it is.
#[derive(Clone, Copy, Debug)]
pub struct SecondWindowSettings {
    /// Messages beyond the prefetch, up to as many again; 0: nobody gets one.
    pub messages_max: u32,
    /// Consumers with a smaller prefetch get none.
    pub prefetch_min: u32,
    /// A consumer is quick when it settles four windows in so many milliseconds, and stays quick while it settles what it
    /// was handed ahead in as many: for so long messages may wait for a client that stopped.
    pub quick_ms: u64,
}

impl SecondWindowSettings {
    /// Those for consumers of a partition. Where other nodes write each settle too, a window takes longer, however quick the
    /// client is; elsewhere credit comes back at once, and nobody needs a second one.
    pub(crate) fn at(self, partition: PartitionId) -> Self {
        let is_replicated = partition.kind() == Some(PartitionKind::Quorum);
        let messages_max = if is_replicated { self.messages_max } else { 0 };
        Self { messages_max, quick_ms: self.quick_ms.saturating_mul(REPLICATED_PACE), ..self }
    }
}

impl Settings {
    /// Whether filtered subscriptions of `protocol` join declared groups.
    pub(crate) fn joins_declared(&self, protocol: Protocol) -> bool {
        match protocol {
            Protocol::Nats => self.nats_join_declared,
            Protocol::Mqtt | Protocol::Amqp => self.mqtt_join_declared,
        }
    }
}
