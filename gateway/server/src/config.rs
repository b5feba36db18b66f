//! The node's configuration: what every key means, its default, and where its value comes from.
//!
//! A flag beats the environment, the environment beats the file, the file beats the default. Every key can be given in
//! all three: `limits.connections_max` is `BRAIDMQ_LIMITS_CONNECTIONS_MAX` in the environment and
//! `--set limits.connections_max=N` as a flag. Nothing here binds, creates or connects; a key that does not exist is an
//! error, never ignored.
//!
//! Invariants: (1) a key stands in exactly one place, its line in `sections`: name, type, default, bounds; (2) an
//! error names the key, and the line, variable or flag that gave its value; (3) `deploy/braidmq.toml` shows every key
//! with its default (tested).

mod addresses;
mod assignment;
mod environment;
mod error;
mod file;
mod host_ports;
mod log_level;
mod memory_limit;
mod networks;
mod optional_text;
mod origin;
mod section;
mod sections;
mod segment_size;
mod setting;
mod suggestion;
mod texts;
mod users;

use std::{collections::BTreeMap, path::PathBuf};

pub(crate) use addresses::Addresses;
pub(crate) use error::ConfigError;
pub(crate) use log_level::LogFormat;
pub(crate) use origin::Origin;
pub(crate) use sections::{
    Access, Amqp, Cluster, Detect, Groups, Limits, Listen, Log, Mqtt, Nats, Node, OAuth, Proxy, Storage, Tls, Traces,
    WebSocket,
};
pub(crate) use setting::Mismatch;
pub(crate) use users::ConfiguredUser;

use assignment::Assignment;
use file::FromFile;
use section::Section;
use setting::Given;

/// Everything that can be set.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Config {
    /// The keys above the first section.
    pub(crate) node: Node,
    /// `[listen]`
    pub(crate) listen: Listen,
    /// `[cluster]`
    pub(crate) cluster: Cluster,
    /// `[tls]`
    pub(crate) tls: Tls,
    /// `[access]`
    pub(crate) access: Access,
    /// `[traces]`
    pub(crate) traces: Traces,
    /// `[oauth]`
    pub(crate) oauth: OAuth,
    /// `[proxy]`
    pub(crate) proxy: Proxy,
    /// `[websocket]`
    pub(crate) websocket: WebSocket,
    /// `[detect]`
    pub(crate) detect: Detect,
    /// `[limits]`
    pub(crate) limits: Limits,
    /// `[amqp]`
    pub(crate) amqp: Amqp,
    /// `[mqtt]`
    pub(crate) mqtt: Mqtt,
    /// `[nats]`
    pub(crate) nats: Nats,
    /// `[groups]`
    pub(crate) groups: Groups,
    /// `[storage]`
    pub(crate) storage: Storage,
    /// `[log]`
    pub(crate) log: Log,
    /// `[[users]]`
    pub(crate) users: Vec<ConfiguredUser>,
}

/// A value that a flag of the command line gives to a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Override {
    /// The key, with its section: `listen.amqp`.
    pub(crate) key: String,
    /// The flag as the user knows it: `--amqp-listen`.
    pub(crate) flag: String,
    /// The value as given.
    pub(crate) text: String,
}

/// Where the values come from, apart from the defaults.
#[derive(Clone, Debug, Default)]
pub(crate) struct Sources {
    /// The TOML file.
    pub(crate) file: Option<PathBuf>,
    /// Variables of the environment; those without the prefix `BRAIDMQ_` are passed over.
    pub(crate) environment: Vec<(String, String)>,
    /// Flags, in the order given: of two for one key the later one holds.
    pub(crate) flags: Vec<Override>,
}

/// A configuration that holds, and what its reader should be told.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Loaded {
    /// The configuration.
    pub(crate) config: Config,
    /// Somebody has said something about other nodes.
    pub(crate) is_cluster_wanted: bool,
    /// Things that look like mistakes but stop nothing; to be logged.
    pub(crate) warnings: Vec<String>,
}

impl Sources {
    /// The file and flags given, and the environment of this process.
    #[must_use]
    pub(crate) fn of_process(file: Option<PathBuf>, flags: Vec<Override>) -> Self {
        // A value that is no UTF-8 becomes one that its key refuses, or a path that does not exist: never a silent default.
        let environment = std::env::vars_os()
            .map(|(name, value)| (name.to_string_lossy().into_owned(), value.to_string_lossy().into_owned()))
            .collect();
        Self { file, environment, flags }
    }
}

impl Config {
    /// Reads all sources and checks every value.
    ///
    /// # Errors
    /// The file cannot be read or is no TOML; a key does not exist; a value is not one its key takes; two keys
    /// contradict each other.
    pub(crate) fn load(sources: &Sources) -> Result<Loaded, ConfigError> {
        let keys = Self::keys();
        let FromFile { mut entries, users } = match &sources.file {
            Some(path) => file::read(path, &keys)?,
            None => FromFile::default(),
        };
        let environment = environment::entries(&keys, &sources.environment);
        entries.extend(environment.entries);
        entries.extend(sources.flags.iter().map(|given| Assignment {
            key: given.key.clone(),
            origin: Origin::Flag { flag: given.flag.clone() },
            given: Given::Untyped(given.text.clone()),
        }));

        let mut config = Self { users, ..Self::default() };
        let mut origins = BTreeMap::new();
        for entry in entries {
            match config.set(&entry.key, &entry.given) {
                Some(Ok(())) => {
                    origins.insert(entry.key, entry.origin);
                }
                Some(Err(mismatch)) => {
                    return Err(ConfigError::Value { origin: entry.origin, key: entry.key, mismatch });
                }
                None => return Err(file::unknown_key(&keys, entry.origin, entry.key)),
            }
        }
        config.shift_ports(&origins)?;
        config.check(&origins)?;
        let is_cluster_wanted = origins.keys().any(|key| key.starts_with("cluster."));
        Ok(Loaded { config, is_cluster_wanted, warnings: environment.warnings })
    }

    /// Every key with its section, in the order of the sample file.
    #[must_use]
    pub(crate) fn keys() -> Vec<String> {
        let sections: [(&str, &[&str]); 17] = [
            ("", Node::KEYS),
            ("listen.", Listen::KEYS),
            ("tls.", Tls::KEYS),
            ("access.", Access::KEYS),
            ("oauth.", OAuth::KEYS),
            ("proxy.", Proxy::KEYS),
            ("websocket.", WebSocket::KEYS),
            ("cluster.", Cluster::KEYS),
            ("detect.", Detect::KEYS),
            ("limits.", Limits::KEYS),
            ("amqp.", Amqp::KEYS),
            ("mqtt.", Mqtt::KEYS),
            ("nats.", Nats::KEYS),
            ("groups.", Groups::KEYS),
            ("storage.", Storage::KEYS),
            ("log.", Log::KEYS),
            ("traces.", Traces::KEYS),
        ];
        sections.iter().flat_map(|(section, keys)| keys.iter().map(move |key| format!("{section}{key}"))).collect()
    }

    /// Gives `key` its value; `None`: there is no such key.
    fn set(&mut self, key: &str, given: &Given) -> Option<Result<(), Mismatch>> {
        let Some((section, key)) = key.split_once('.') else {
            return self.node.set(key, given);
        };
        match section {
            "listen" => self.listen.set(key, given),
            "cluster" => self.cluster.set(key, given),
            "tls" => self.tls.set(key, given),
            "access" => self.access.set(key, given),
            "traces" => self.traces.set(key, given),
            "oauth" => self.oauth.set(key, given),
            "proxy" => self.proxy.set(key, given),
            "websocket" => self.websocket.set(key, given),
            "detect" => self.detect.set(key, given),
            "limits" => self.limits.set(key, given),
            "amqp" => self.amqp.set(key, given),
            "mqtt" => self.mqtt.set(key, given),
            "nats" => self.nats.set(key, given),
            "groups" => self.groups.set(key, given),
            "storage" => self.storage.set(key, given),
            "log" => self.log.set(key, given),
            _ => None,
        }
    }

    /// Gives a node its own ports and folder, where several run on one machine.
    fn shift_ports(&mut self, origins: &BTreeMap<String, Origin>) -> Result<(), ConfigError> {
        let offset = self.node.port_offset;
        let Listen { any, amqp, mqtt, nats, http, amqps, mqtts, ws, wss } = &mut self.listen;
        for addresses in [any, amqp, mqtt, nats, http, amqps, mqtts, ws, wss, &mut self.cluster.listen] {
            addresses.shift(offset).map_err(|port| {
                let (key, reason) = ("port_offset".to_owned(), format!("{port} + {offset} is no port"));
                let origin = origins.get(&key).cloned().unwrap_or(Origin::Default);
                ConfigError::Conflict { origin, key, reason }
            })?;
        }
        if offset > 0 && !origins.contains_key("data_dir") {
            self.node.data_dir = PathBuf::from(format!("{}-{offset}", self.node.data_dir.display()));
        }
        Ok(())
    }

    /// TLS is on with a certificate and its key, or off; tokens are good when it is known whose.
    fn check_tls(&self, origin_of: &impl Fn(&str) -> Origin) -> Result<(), ConfigError> {
        let Tls { certificate_file, key_file, client_ca_file, client_certificate_required, .. } = &self.tls;
        let (key, reason) = match (certificate_file.text(), key_file.text(), client_ca_file.text()) {
            (Some(_), None, _) => ("tls.certificate_file", "needs tls.key_file"),
            (None, Some(_), _) => ("tls.key_file", "needs tls.certificate_file"),
            (None, None, Some(_)) => ("tls.client_ca_file", "needs tls.certificate_file and tls.key_file"),
            (_, _, None) if *client_certificate_required => {
                ("tls.client_certificate_required", "needs tls.client_ca_file")
            }
            _ if self.oauth.lacks_something() => {
                ("oauth.issuer", "is needed for tokens, and so are oauth.audience and oauth.user_claim")
            }
            _ if self
                .traces
                .endpoint
                .text()
                .is_some_and(|url| !url.starts_with("http://") && !url.starts_with("https://")) =>
            {
                ("traces.endpoint", "has to be a URL, such as http://localhost:4318/v1/traces")
            }
            _ if self.oauth.trusts_the_way() => {
                ("oauth.keys_url", "has to begin with https://: whoever is on the way could change the keys")
            }
            _ => return Ok(()),
        };
        let reason = reason.to_owned();
        Err(ConfigError::Conflict { origin: origin_of(key), key: key.to_owned(), reason })
    }

    /// What no single key can tell.
    fn check(&self, origins: &BTreeMap<String, Origin>) -> Result<(), ConfigError> {
        let origin_of = |key: &str| origins.get(key).cloned().unwrap_or(Origin::Default);
        self.check_tls(&origin_of)?;
        let mut listeners = self.listen.by_key().to_vec();
        listeners.retain(|(key, _)| self.tls.is_on() || !Listen::needs_tls(key));
        if listeners.iter().all(|(key, addresses)| *key == "listen.http" || addresses.is_off()) {
            let key = "listen.any".to_owned();
            let reason =
                "is off, and so are listen.amqp, listen.mqtt and listen.nats: no client could connect".to_owned();
            return Err(ConfigError::Conflict { origin: origin_of(&key), key, reason });
        }
        let strangers = self.cluster.listen.iter().find(|address| !address.ip().is_loopback());
        if let Some(address) = strangers.filter(|_| self.cluster.secret_file.text().is_none()) {
            let key = "cluster.listen".to_owned();
            let reason = format!("other machines reach {address}: all nodes need a cluster.secret_file then");
            return Err(ConfigError::Conflict { origin: origin_of(&key), key, reason });
        }
        let mut taken = BTreeMap::new();
        for (key, addresses) in listeners.into_iter().chain([("cluster.listen", &self.cluster.listen)]) {
            for address in addresses.iter().filter(|address| address.port() != 0) {
                if let Some(other) = taken.insert(*address, key) {
                    // The one that was set is at fault, not the default that it collides with.
                    let (key, other) = if origins.contains_key(key) { (key, other) } else { (other, key) };
                    let reason = format!("{address} is the address of {other} already");
                    return Err(ConfigError::Conflict { origin: origin_of(key), key: key.to_owned(), reason });
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
