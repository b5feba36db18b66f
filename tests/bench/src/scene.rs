//! The scenes: what is sent, by how many, to how many.

/// A protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Protocol {
    /// AMQP 0-9-1.
    Amqp,
    /// MQTT 5.
    Mqtt,
    /// NATS.
    Nats,
}

impl Protocol {
    /// Its name in environment variables.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Amqp => "AMQP",
            Self::Mqtt => "MQTT",
            Self::Nats => "NATS",
        }
    }
}

/// One publisher, some consumers.
#[derive(Clone, Copy, Debug)]
pub struct Scene {
    /// Its short name.
    pub name: &'static str,
    /// What it shows.
    pub title: &'static str,
    /// The protocol of all its clients.
    pub protocol: Protocol,
    /// `x-queue-type` of the queue, for AMQP.
    pub queue_type: &'static str,
    /// Size of a body, in bytes; at least 16 (number and time of sending).
    pub size_bytes: usize,
    /// The publisher waits for confirms (AMQP confirms, MQTT `QoS` 1), and consumers acknowledge.
    pub acknowledged: bool,
    /// Consumers.
    pub consumers: usize,
    /// They share the messages (`$share`, queue group); AMQP consumers always do.
    pub shared: bool,
    /// Messages that may be on their way: unconfirmed ones where they are confirmed, else published and not received.
    pub window: u64,
    /// Messages that a consumer may hold unacknowledged.
    pub prefetch: u16,
    /// How much is published.
    pub load: Load,
}

/// How much a publisher publishes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Load {
    /// As much as its window allows.
    Full,
    /// No more than its consumers keep up with, so that their pace is what is measured.
    AsConsumed,
    /// So many messages a second, one by one: it is waiting that is measured.
    PerSecond(u32),
}

const A1: Scene = Scene {
    name: "A1",
    title: "AMQP durable queue, confirms, acks, 256 B",
    protocol: Protocol::Amqp,
    queue_type: "classic",
    size_bytes: 256,
    acknowledged: true,
    consumers: 1,
    shared: true,
    window: 1_000,
    prefetch: 500,
    load: Load::Full,
};

const M2: Scene = Scene {
    name: "M2",
    title: "MQTT QoS 1, $share with four members, 128 B",
    protocol: Protocol::Mqtt,
    queue_type: "",
    size_bytes: 128,
    acknowledged: true,
    consumers: 4,
    shared: true,
    window: 1_000,
    prefetch: 250,
    load: Load::Full,
};

/// A1 with a queue that is on three nodes.
pub(crate) const A3: Scene =
    Scene { name: "A3", title: "AMQP quorum queue, confirms, acks, 256 B", queue_type: "quorum", ..A1 };

/// All scenes that need one node.
pub const SCENES: &[Scene] = &[
    A1,
    Scene { name: "A1-2000", title: "A1 with 2,000 messages a second", load: Load::PerSecond(2_000), ..A1 },
    Scene { name: "A1-one", title: "A1 with a prefetch of 1", prefetch: 1, load: Load::AsConsumed, ..A1 },
    Scene {
        name: "A2",
        title: "AMQP without confirms and acks, transient, 16 B",
        size_bytes: 16,
        acknowledged: false,
        window: 20_000,
        ..A1
    },
    Scene {
        name: "M1",
        title: "MQTT QoS 0, one to one, 128 B",
        protocol: Protocol::Mqtt,
        queue_type: "",
        size_bytes: 128,
        acknowledged: false,
        consumers: 1,
        shared: false,
        window: 20_000,
        prefetch: 1_000,
        load: Load::Full,
    },
    M2,
    Scene { name: "M2-5000", title: "M2 with 5,000 messages a second", load: Load::PerSecond(5_000), ..M2 },
    Scene {
        name: "N1",
        title: "NATS, one to one, 128 B",
        protocol: Protocol::Nats,
        queue_type: "",
        size_bytes: 128,
        acknowledged: false,
        consumers: 1,
        shared: false,
        window: 50_000,
        prefetch: 0,
        load: Load::Full,
    },
    Scene {
        name: "N2",
        title: "NATS queue group with four members, 128 B",
        protocol: Protocol::Nats,
        queue_type: "",
        size_bytes: 128,
        acknowledged: false,
        consumers: 4,
        shared: true,
        window: 50_000,
        prefetch: 0,
        load: Load::Full,
    },
];
