//! Every key of the configuration: its meaning, type, default and bounds. `deploy/braidmq.toml` says the same to users.
//!
//! All listeners are on loopback until told otherwise, because a fresh node lets anonymous clients and the default user
//! in: nobody should find out from the network that they forgot to set a password.

use std::path::PathBuf;

use braid_service::{KeySource, TokenSettings};

use super::{
    addresses::Addresses,
    host_ports::HostPorts,
    log_level::{LogFormat, LogLevel},
    memory_limit::MemoryLimit,
    networks::Networks,
    optional_text::OptionalText,
    section::section,
    segment_size::SegmentSize,
    texts::Texts,
};

section! {
    /// The keys above the first section.
    Node {
        /// Where the node keeps its files.
        data_dir: PathBuf = PathBuf::from("./braidmq-data");
        /// Added to all ports, and to the name of the default folder: for several nodes on one machine.
        port_offset: u16 = 0, 0..=50_000;
    }
}

section! {
    /// `[listen]`: addresses, or off.
    Listen {
        /// The one port that takes every protocol.
        any: Addresses = Addresses::loopback(6720);
        /// AMQP 0-9-1 only.
        amqp: Addresses = Addresses::loopback(5672);
        /// MQTT only.
        mqtt: Addresses = Addresses::loopback(1883);
        /// NATS only.
        nats: Addresses = Addresses::loopback(4222);
        /// HTTP only: health, metrics, groups.
        http: Addresses = Addresses::loopback(15672);
        /// AMQP 0-9-1 in TLS. Like the next ones only when there is a certificate.
        amqps: Addresses = Addresses::loopback(5671);
        /// MQTT in TLS.
        mqtts: Addresses = Addresses::loopback(8883);
        /// WebSocket only, for MQTT and NATS.
        ws: Addresses = Addresses::default();
        /// WebSocket in TLS.
        wss: Addresses = Addresses::loopback(8084);
    }
}

impl Listen {
    /// Whether that listener is there only with TLS.
    #[must_use]
    pub(crate) fn needs_tls(key: &str) -> bool {
        ["listen.amqps", "listen.mqtts", "listen.wss"].contains(&key)
    }

    /// Each key of the section with its addresses.
    #[must_use]
    pub(crate) fn by_key(&self) -> [(&'static str, &Addresses); 9] {
        [
            ("listen.any", &self.any),
            ("listen.amqp", &self.amqp),
            ("listen.mqtt", &self.mqtt),
            ("listen.nats", &self.nats),
            ("listen.http", &self.http),
            ("listen.amqps", &self.amqps),
            ("listen.mqtts", &self.mqtts),
            ("listen.ws", &self.ws),
            ("listen.wss", &self.wss),
        ]
    }
}

section! {
    /// `[tls]`: on its own ports, on the one port, and on NATS's after the greeting.
    Tls {
        /// The certificate of this node, with those between it and its authority, in PEM.
        certificate_file: OptionalText = OptionalText::default();
        /// Its key.
        key_file: OptionalText = OptionalText::default();
        /// Authorities whose certificates say who a client is.
        client_ca_file: OptionalText = OptionalText::default();
        /// The name in such a certificate is that of its user. false: it only lets its client speak.
        client_certificate_is_user: bool = true;
        /// Clients of other machines without such a certificate are refused.
        client_certificate_required: bool = false;
        /// With a certificate, clients of other machines have to use TLS.
        required: bool = true;
        /// Clients of this machine, too.
        required_here: bool = false;
    }
}

impl Tls {
    /// There is a certificate to show.
    #[must_use]
    pub(crate) fn is_on(&self) -> bool {
        self.certificate_file.text().is_some()
    }

    /// Clients have to use it: those of this machine, or others.
    #[must_use]
    pub(crate) fn is_needed(&self, is_here: bool) -> bool {
        let is_needed = if is_here { self.required_here } else { self.required || self.client_certificate_required };
        self.is_on() && is_needed
    }
}

section! {
    /// `[access]`
    Access {
        /// MQTT and NATS clients of this machine may come in without a user.
        anonymous: bool = true;
        /// From wherever they are, clients that say nothing of themselves are this user.
        anonymous_user: OptionalText = OptionalText::default();
        /// The default user is there; false: it goes at the next start.
        guest: bool = true;
    }
}

impl Access {
    /// Clients that say nothing of themselves may come in: those of this machine, or others.
    #[must_use]
    pub(crate) fn lets_anonymous(&self, is_here: bool) -> bool {
        self.anonymous_user.text().is_some() || (is_here && self.anonymous)
    }
}

section! {
    /// `[oauth]`: tokens in the place of passwords.
    OAuth {
        /// The keys that sign them, a JWK set.
        keys_file: OptionalText = OptionalText::default();
        /// Where their server has them (`jwks_uri`).
        keys_url: OptionalText = OptionalText::default();
        /// The authority of that server, if this machine does not know it.
        ca_file: OptionalText = OptionalText::default();
        /// Who issues them (`iss`).
        issuer: OptionalText = OptionalText::default();
        /// For whom they are (`aud`).
        audience: OptionalText = OptionalText::default();
        /// The claim that names the user.
        user_claim: OptionalText = OptionalText::of("sub");
    }
}

impl OAuth {
    /// Whose tokens are good; `None`: nobody's.
    #[must_use]
    pub(crate) fn settings(&self) -> Option<TokenSettings> {
        let Self { issuer, audience, user_claim, .. } = self;
        Some(TokenSettings {
            keys: self.keys()?,
            issuer: issuer.text()?.to_owned(),
            audience: audience.text()?.to_owned(),
            user_claim: user_claim.text()?.to_owned(),
        })
    }

    /// There are keys, and nobody could tell which tokens are meant for this broker.
    #[must_use]
    pub(crate) fn lacks_something(&self) -> bool {
        self.keys().is_some() && self.settings().is_none()
    }

    /// Anybody on the way could put keys of their own in the place of those.
    #[must_use]
    pub(crate) fn trusts_the_way(&self) -> bool {
        let here = ["https://", "http://127.0.0.1", "http://[::1]", "http://localhost"];
        self.keys_url.text().is_some_and(|url| !here.iter().any(|begin| url.starts_with(begin)))
    }

    fn keys(&self) -> Option<KeySource> {
        let of_server = |url: &str| {
            let ca_file = self.ca_file.text().map(PathBuf::from);
            KeySource::Server { url: url.to_owned(), ca_file }
        };
        let file = self.keys_file.text().map(|file| KeySource::File(file.into()));
        file.or_else(|| self.keys_url.text().map(of_server))
    }
}

section! {
    /// `[proxy]`: machines between clients and this node.
    Proxy {
        /// Connections from there begin with the client's address (PROXY protocol, version 1 or 2).
        trusted: Networks = Networks::default();
    }
}

section! {
    /// `[websocket]`
    WebSocket {
        /// Web pages from elsewhere whose scripts may connect: `https://example.org`, or `*` for all.
        origins: Texts = Texts::default();
    }
}

section! {
    /// `[cluster]`: the other nodes.
    Cluster {
        /// Where other nodes reach this one, or off.
        listen: Addresses = Addresses::loopback(6730);
        /// What other nodes are told of it, where that is something else.
        advertise: HostPorts = HostPorts::default();
        /// Nodes that may let a new one in.
        join: HostPorts = HostPorts::default();
        /// `dns:NAME` or `dns:NAME:PORT`: the name stands for the addresses of all nodes.
        discovery: OptionalText = OptionalText::default();
        /// The file of the secret that all nodes have.
        secret_file: OptionalText = OptionalText::default();
        /// The name of the host, or the address, of the new node that may begin a cluster when it finds none.
        bootstrap: OptionalText = OptionalText::default();
    }
}

section! {
    /// `[detect]`: the one port.
    Detect {
        /// Silence after which a client is taken for NATS, in milliseconds; 0: never.
        silence_ms: u64 = 1_200, 0..=60_000;
        /// The same, for an address that spoke NATS last.
        silence_known_ms: u64 = 250, 1..=60_000;
    }
}

section! {
    /// `[limits]`
    Limits {
        /// Client connections at once. Above it new ones are closed.
        connections_max: usize = 100_000, 1..=10_000_000;
        /// Time from connecting to being let in, in milliseconds.
        handshake_timeout_ms: u64 = braid_types::limits::HANDSHAKE_TIMEOUT_MS, 100..=600_000;
        /// Bytes of one message's body.
        message_bytes_max: usize =
            braid_types::limits::BODY_BYTES_MAX, 1..=braid_types::limits::BODY_BYTES_MAX as u64;
        /// Bodies that groups hold together. Above it publishers are held back.
        memory_bytes_max: MemoryLimit = MemoryLimit::Percent(40);
        /// Bytes that publishers may have under way to their groups together; each may have 64 KiB. Above it the node stops
        /// reading from them.
        publish_in_flight_bytes_max: usize = 256 * 1024, 65_536..=4_294_967_295;
        /// Bytes that wait to be written to one connection. Above it the connection takes nothing from its mailbox.
        output_bytes_max: usize = 16 * 1024 * 1024, 65_536..=4_294_967_295;
        /// What a consumer that settles quickly is handed beyond its prefetch, in messages, up to as many again. It waits
        /// in the broker. 0: nothing.
        second_window_messages_max: u32 = 4_096, 0..=65_535;
        /// Consumers with a smaller prefetch are not handed anything beyond it, in messages.
        second_window_prefetch_min: u32 = 256, 1..=65_535;
        /// A consumer is quick when it settles four times its prefetch in so many milliseconds, and stays quick while it
        /// settles what it was handed ahead in as many.
        second_window_quick_ms: u64 = 20, 1..=3_600_000;
    }
}

section! {
    /// `[amqp]`: what the server offers; the client may ask for less.
    Amqp {
        /// Heartbeat, in seconds; 0: none.
        heartbeat_s: u16 = 60, 0..=65_535;
        /// Bytes of one frame. 4,096 is the least that the protocol allows.
        frame_bytes_max: u32 = 131_072, 4_096..=16_777_216;
        /// Channels of one connection.
        channels_max: u16 = 2_047, 1..=65_535;
    }
}

section! {
    /// `[mqtt]`
    Mqtt {
        /// `QoS` 1 and 2 messages that one client may have sent without an answer yet (Receive Maximum).
        receive_maximum: u16 = 1_024, 1..=65_535;
        /// Topic aliases that one client may set; 0: none. Each costs memory while the client is connected.
        topic_alias_maximum: u16 = 10, 0..=65_535;
        /// Bytes of one packet. 268,435,460 is the most that the protocol can say.
        packet_bytes_max: u32 = 134_283_264, 1_024..=268_435_460;
        /// How long a session may wait for its client, in seconds; 4,294,967,295: for ever.
        session_expiry_s_max: u32 = 2_592_000, 0..=4_294_967_295;
        /// Messages that may wait for the client of a session; then the oldest go, and are counted.
        session_messages_max: u64 = 100_000, 1..=1_000_000_000;
        /// Bytes of them. An eighth of `limits.memory_bytes_max` at most.
        session_bytes_max: u64 = 64 * 1024 * 1024, 1_024..=1_099_511_627_776;
        /// Whoever publishes to a client that acknowledges too slowly is held back before the client loses messages.
        hold_back_publishers: bool = false;
    }
}

section! {
    /// `[nats]`
    Nats {
        /// What clients are told that this node is called.
        server_name: OptionalText = OptionalText::default();
        /// Bytes of one message's headers and body; clients are told.
        payload_bytes_max: u32 = 1_048_576, 1_024..=67_108_864;
        /// Time between two PINGs to a client, in milliseconds; 0: none.
        ping_interval_ms: u64 = 120_000, 0..=86_400_000;
        /// PINGs without an answer after which a client is gone.
        pings_unanswered_max: u32 = 2, 0..=1_000;
        /// How long a client may take to begin with TLS before it is greeted, in milliseconds; 0: it is greeted first.
        tls_first_ms: u64 = 0, 0..=60_000;
        /// A file with `operator` and `resolver_preload`, as `nsc generate config --mem-resolver` writes it: users of these accounts may
        /// come in.
        accounts_file: OptionalText = OptionalText::default();
    }
}

section! {
    /// `[groups]`
    Groups {
        /// Partitions of the node; each has a task of its own. 0: it leads no queues, and serves clients of others.
        partitions: u32 = 4, 0..=64;
        /// MQTT `$share` subscriptions join a declared group that has their name and filter.
        mqtt_join_declared: bool = true;
        /// NATS queue subscriptions join a declared group that has their name and filter.
        nats_join_declared: bool = true;
    }
}

section! {
    /// `[storage]`: the write-ahead log of the groups that last.
    Storage {
        /// Bytes of one file of the log. Five are made ahead; a message has to fit in an eighth of one, or is cut up.
        segment_bytes: SegmentSize = SegmentSize::Auto, 4_194_304..=1_073_741_824;
        /// Bytes of recent entries that are kept in memory, so that consumers that are a little behind read no disk.
        cache_bytes: usize = 64 * 1024 * 1024, 0..=4_294_967_295;
    }
}

section! {
    /// `[log]`: to standard error. `RUST_LOG` beats `level`.
    Log {
        /// Level, or levels per part.
        level: LogLevel = LogLevel::default();
        /// Form of the lines.
        format: LogFormat = LogFormat::Text;
    }
}

section! {
    /// `[traces]`: OpenTelemetry.
    Traces {
        /// Where spans of messages are sent: OTLP over HTTP.
        endpoint: OptionalText = OptionalText::default();
    }
}
