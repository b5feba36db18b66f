//! `/v1/definitions`: users, rights, vhosts, policies, exchanges, queues and bindings in the form that RabbitMQ exports and imports. What it
//! can say and this broker does not do is named, never dropped in silence.

use std::collections::BTreeMap;

use braid_catalog::{
    Catalog, Command, GroupKind, GroupRow, Parameter, PolicyKind, QueueType, QuotaOf, Rights, Target, TopicRights,
    UserRow,
};
use braid_service::show;
use braid_types::{BindTarget, ConnectionId};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::grant_documents::{RightsWish, TopicsDocument};
use super::json::{from_json, to_json};
use super::parameters::{GlobalDocument, Limits, ParameterDocument, PolicyDocument, limits_of, set_limits};
use super::vhost_document::{Tags, VhostDocument};

/// What RabbitMQ calls the hashes that it makes, and what stands before them in the catalog.
const HASHES: [(&str, &str); 2] =
    [("rabbit_password_hashing_sha256", "rabbit-sha256:"), ("rabbit_password_hashing_sha512", "rabbit-sha512:")];

/// The name of this broker's own.
const OWN_HASH: &str = "argon2id";

/// Everything that was declared.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub struct Definitions {
    users: Vec<User>,
    vhosts: Vec<VhostDocument>,
    permissions: Vec<Permission>,
    topic_permissions: Vec<TopicPermission>,
    exchanges: Vec<Exchange>,
    queues: Vec<Queue>,
    bindings: Vec<Binding>,
    policies: Vec<PolicyDocument>,
    parameters: Vec<ParameterDocument>,
    global_parameters: Vec<GlobalDocument>,
    /// Whatever else a file says.
    #[serde(flatten)]
    others: BTreeMap<String, Value>,
}

#[derive(Debug, Deserialize, Serialize)]
struct User {
    name: String,
    password_hash: String,
    #[serde(default)]
    hashing_algorithm: String,
    #[serde(default)]
    tags: Tags,
    /// RabbitMQ knows `max-connections` and `max-channels`.
    #[serde(default)]
    limits: Limits,
}

#[derive(Debug, Deserialize, Serialize)]
struct Permission {
    user: String,
    vhost: String,
    configure: String,
    write: String,
    read: String,
}

#[derive(Debug, Deserialize, Serialize)]
struct TopicPermission {
    user: String,
    vhost: String,
    exchange: String,
    write: String,
    read: String,
}

#[derive(Debug, Deserialize, Serialize)]
struct Exchange {
    name: String,
    vhost: String,
    #[serde(rename = "type")]
    kind: String,
    durable: bool,
    #[serde(default)]
    auto_delete: bool,
    #[serde(default)]
    internal: bool,
    #[serde(default)]
    arguments: Map<String, Value>,
}

#[derive(Debug, Deserialize, Serialize)]
struct Queue {
    name: String,
    vhost: String,
    durable: bool,
    #[serde(default)]
    auto_delete: bool,
    #[serde(default)]
    arguments: Map<String, Value>,
}

#[derive(Debug, Deserialize, Serialize)]
struct Binding {
    source: String,
    vhost: String,
    destination: String,
    destination_type: String,
    routing_key: String,
    #[serde(default)]
    arguments: Map<String, Value>,
}

/// What a file comes to.
#[derive(Debug, Default)]
pub(super) struct Wanted {
    /// In this order.
    pub(super) commands: Vec<Command>,
    /// Rights of users in vhosts, after them. What a file says nothing of stays.
    pub(super) rights: Vec<(String, String, RightsWish)>,
    /// What this broker does not do.
    pub(super) left_out: Vec<String>,
}

impl Wanted {
    fn add(&mut self, all: impl IntoIterator<Item = Result<Command, String>>) {
        for one in all {
            match one {
                Ok(command) => self.commands.push(command),
                Err(why) => self.left_out.push(why),
            }
        }
    }
}

impl Definitions {
    /// What the catalog has, without what goes with its connection and what subscriptions made.
    pub(super) fn of(catalog: &Catalog) -> Self {
        let text = |name: &[u8]| show(name).into_owned();
        let mut all = Self { global_parameters: GlobalDocument::all(catalog), ..Self::of_users(catalog) };
        for vhost in catalog.vhosts() {
            all.vhosts.push(VhostDocument::of(catalog, vhost));
            all.policies.extend(PolicyDocument::all(catalog, vhost, PolicyKind::Ordinary));
            all.parameters.extend(ParameterDocument::all(catalog, vhost));
            let exchanges = catalog.exchanges(vhost).filter(|row| !row.is_predeclared());
            all.exchanges.extend(exchanges.map(|row| Exchange {
                name: text(&row.name),
                vhost: text(vhost),
                kind: row.type_name().to_owned(),
                durable: row.durable,
                auto_delete: row.auto_delete,
                internal: row.internal,
                arguments: to_json(&row.arguments),
            }));
            let is_lasting = |name: &[u8]| {
                catalog.group(vhost, name).is_some_and(|row| row.kind == GroupKind::Declared && row.exclusive.is_none())
            };
            let groups = catalog.all_groups().filter(|row| row.vhost == *vhost && is_lasting(&row.name));
            all.queues.extend(groups.map(|row| Queue {
                name: text(&row.name),
                vhost: text(vhost),
                durable: row.durable,
                auto_delete: row.auto_delete,
                arguments: arguments_of(row),
            }));
            let bindings = catalog.bindings(vhost);
            let bindings =
                bindings.filter(|row| matches!(row.target, Target::Exchange(_)) || is_lasting(&row.target_name));
            all.bindings.extend(bindings.map(|row| Binding {
                source: text(&row.exchange),
                vhost: text(vhost),
                destination: text(&row.target_name),
                destination_type:
                    if matches!(row.target, Target::Exchange(_)) { "exchange" } else { "queue" }.to_owned(),
                routing_key: text(&row.key),
                arguments: to_json(&row.arguments),
            }));
        }
        all
    }

    /// The users and their rights alone.
    pub(super) fn of_users(catalog: &Catalog) -> Self {
        let mut all = Self::default();
        catalog.users().for_each(|user| all.add_user(user));
        all
    }

    fn add_user(&mut self, user: &UserRow) {
        let name = show(&user.name).into_owned();
        let known = HASHES.iter().find_map(|(name, prefix)| Some((*name, user.password_hash.strip_prefix(prefix)?)));
        let (algorithm, hash) = known.unwrap_or((OWN_HASH, &user.password_hash));
        for (vhost, rights) in &user.rights {
            let Rights { configure, write, read, topics } = rights.clone();
            let (user, vhost) = (name.clone(), show(vhost).into_owned());
            self.topic_permissions.extend(topics.into_iter().map(|(exchange, TopicRights { write, read })| {
                let exchange = show(&exchange).into_owned();
                TopicPermission { user: user.clone(), vhost: vhost.clone(), exchange, write, read }
            }));
            self.permissions.push(Permission { user, vhost, configure, write, read });
        }
        self.users.push(User {
            name,
            password_hash: hash.to_owned(),
            hashing_algorithm: algorithm.to_owned(),
            tags: Tags::List(user.tags.clone()),
            limits: limits_of(user.quota),
        });
    }

    /// The commands that make all of it, where it is not there yet.
    pub(super) fn wanted(self, catalog: &Catalog, node: u64) -> Wanted {
        let mut wanted = Wanted::default();
        let Self { users, vhosts, permissions, topic_permissions, exchanges, queues, bindings, others, .. } = self;
        for vhost in vhosts {
            wanted.commands.push(Command::CreateVhost { name: vhost.name.clone().into() });
            wanted.add(vhost.command(catalog).transpose());
        }
        for user in users {
            let limits = (!user.limits.is_empty())
                .then(|| set_limits(catalog, QuotaOf::User(user.name.clone().into()), &user.limits));
            wanted.add([user.into_command()].into_iter().chain(limits));
        }
        wanted.add(self.parameters.into_iter().map(|parameter| parameter.command(catalog)));
        let commands = &mut wanted.commands;
        commands.extend(self.policies.into_iter().map(|policy| policy.command(PolicyKind::Ordinary)));
        // That one says which cluster of RabbitMQ it was.
        let globals = self.global_parameters.into_iter().filter(|global| global.name != "internal_cluster_id");
        commands.extend(globals.map(GlobalDocument::command));
        wanted.rights = rights(permissions, topic_permissions);
        commands.extend(exchanges.into_iter().map(|exchange| Command::DeclareExchange {
            vhost: exchange.vhost.into(),
            name: exchange.name.into(),
            kind: exchange.kind.into(),
            durable: exchange.durable,
            auto_delete: exchange.auto_delete,
            internal: exchange.internal,
            arguments: from_json(exchange.arguments),
        }));
        commands.extend(queues.into_iter().map(|queue| Command::DeclareGroup {
            vhost: queue.vhost.into(),
            name: queue.name.into(),
            durable: queue.durable,
            exclusive: None,
            auto_delete: queue.auto_delete,
            arguments: from_json(queue.arguments),
            suffix: 0,
            node,
        }));
        commands.extend(bindings.into_iter().map(Binding::into_command));
        let is_said = |value: &Value| match value {
            Value::Array(list) => !list.is_empty(),
            Value::Object(fields) => !fields.is_empty(),
            _ => false,
        };
        let others = others.into_iter().filter(|(_, value)| is_said(value));
        wanted.left_out.extend(others.map(|(name, _)| format!("{name}: not known here")));
        wanted
    }
}

impl User {
    fn into_command(self) -> Result<Command, String> {
        let Self { name, password_hash, hashing_algorithm, tags, .. } = self;
        let prefix = HASHES.iter().find(|(known, _)| *known == hashing_algorithm).map(|(_, prefix)| *prefix);
        let prefix = match prefix {
            Some(prefix) => prefix,
            None if hashing_algorithm == OWN_HASH => "",
            None => {
                return Err(format!(
                    "user {name}: its password has the hash {hashing_algorithm:?}, which is not known here"
                ));
            }
        };
        let tags = tags.into_list();
        Ok(Command::PutUser {
            name: name.into(),
            password_hash: format!("{prefix}{password_hash}"),
            tags,
            may_all: false,
        })
    }
}

impl Binding {
    fn into_command(self) -> Command {
        let target = if self.destination_type == "exchange" {
            BindTarget::Exchange(self.destination.into())
        } else {
            BindTarget::Group(self.destination.into())
        };
        Command::Bind {
            vhost: self.vhost.into(),
            target,
            exchange: self.source.into(),
            key: self.routing_key.into(),
            arguments: from_json(self.arguments),
            connection: ConnectionId(0),
        }
    }
}

fn rights(permissions: Vec<Permission>, topics: Vec<TopicPermission>) -> Vec<(String, String, RightsWish)> {
    let mut all: BTreeMap<(String, String), RightsWish> = BTreeMap::new();
    for Permission { user, vhost, configure, write, read } in permissions {
        let (configure, write, read) = (Some(configure), Some(write), Some(read));
        all.insert((user, vhost), RightsWish { configure, write, read, ..RightsWish::default() });
    }
    for TopicPermission { user, vhost, exchange, write, read } in topics {
        all.entry((user, vhost)).or_default().topics.insert(exchange, Some(TopicsDocument { write, read }));
    }
    all.into_iter().map(|((user, vhost), rights)| (user, vhost, rights)).collect()
}

/// What a command declares, for people.
pub(super) fn named(command: &Command) -> String {
    match command {
        Command::CreateVhost { name } => format!("vhost {}", show(name)),
        Command::PutUser { name, .. } => format!("user {}", show(name)),
        Command::SetQuota { of: QuotaOf::User(name) | QuotaOf::Vhost(name), .. } => format!("limits of {}", show(name)),
        Command::DeclareExchange { vhost, name, .. } => format!("exchange {} in {}", show(name), show(vhost)),
        Command::DeclareGroup { vhost, name, .. } => format!("queue {} in {}", show(name), show(vhost)),
        Command::Bind { vhost, exchange, key, .. } => {
            format!("binding {} of {} in {}", show(key), show(exchange), show(vhost))
        }
        Command::SetParameter(parameter) => match &**parameter {
            Parameter::Policy { vhost, name, .. } => format!("policy {} in {}", show(name), show(vhost)),
            Parameter::Profile { vhost, .. } => format!("vhost {}", show(vhost)),
            Parameter::Global { name, .. } => format!("global parameter {}", show(name)),
        },
        _ => String::from("something"),
    }
}

/// The arguments of a queue with the type that it got, as RabbitMQ shows them.
pub(super) fn arguments_of(row: &GroupRow) -> Map<String, Value> {
    let mut arguments = to_json(&row.arguments);
    arguments.insert(String::from("x-queue-type"), QueueType::of(row.class).name().into());
    arguments
}

#[cfg(test)]
mod tests {
    use braid_types::{Machine, Stamp};

    use super::*;

    /// As RabbitMQ 4 writes it.
    const FILE: &str = r#"{
        "rabbit_version": "4.3.6", "product_name": "RabbitMQ",
        "users": [
            {"name": "ada", "password_hash": "c2FsdA==", "hashing_algorithm": "rabbit_password_hashing_sha256", "tags": ["monitoring"],
             "limits": {"max-connections": 7, "max-channels": 3}},
            {"name": "old", "password_hash": "eA==", "hashing_algorithm": "rabbit_password_hashing_md5", "tags": ""}],
        "vhosts": [{"name": "/", "description": "Default", "tags": [], "metadata": {}}, {"name": "lab"}],
        "permissions": [{"user": "ada", "vhost": "lab", "configure": "^a", "write": ".*", "read": ""}],
        "topic_permissions": [{"user": "ada", "vhost": "lab", "exchange": "amq.topic", "write": "^a", "read": "^b"}],
        "parameters": [], "policies": [{"name": "p", "vhost": "lab", "pattern": ".*", "definition": {"message-ttl": 9}}],
        "exchanges": [{"name": "x", "vhost": "lab", "type": "topic", "durable": true, "auto_delete": false, "internal": false, "arguments": {}}],
        "queues": [{"name": "q", "vhost": "lab", "durable": true, "auto_delete": false,
            "arguments": {"x-queue-type": "classic", "x-max-length": 7, "x-dead-letter-exchange": "x"}}],
        "bindings": [{"source": "x", "vhost": "lab", "destination": "q", "destination_type": "queue", "routing_key": "a.#", "arguments": {}}]
    }"#;

    fn carry_out(file: &str) -> (Catalog, Vec<String>) {
        let definitions: Definitions = serde_json::from_str(file).unwrap();
        let (mut catalog, mut effects) = (Catalog::default(), Vec::new());
        catalog.apply(Stamp::default(), Command::NodeStarted { node: 1, partitions: 1 }, &mut effects);
        catalog.apply(Stamp::default(), Command::RaiseLevel { level: braid_catalog::LEVEL }, &mut effects);
        let Wanted { mut commands, rights, left_out } = definitions.wanted(&Catalog::default(), 1);
        commands.extend(rights.into_iter().map(|(user, vhost, rights)| {
            let rights = Some(Box::new(rights.applied_to(Rights::default())));
            Command::SetRights { user: user.into(), vhost: vhost.into(), rights }
        }));
        for command in commands {
            let reply = catalog.apply(Stamp::default(), command.clone(), &mut effects);
            assert!(!matches!(reply, braid_catalog::Reply::Refused(_)), "{command:?}: {reply:?}");
        }
        (catalog, left_out)
    }

    #[test]
    fn what_rabbitmq_exports_is_there_afterwards_and_comes_out_the_same() {
        let (catalog, left_out) = carry_out(FILE);
        assert_eq!(left_out.len(), 2, "{left_out:?}");
        let row = catalog.group(b"lab", b"q").unwrap();
        assert_eq!(row.options.settings.messages_max, Some(7));
        assert_eq!(row.options.settings.message_ttl_ms, Some(9));
        let exported = serde_json::to_string(&Definitions::of(&catalog)).unwrap();
        let (again, left_out) = carry_out(&exported);
        assert_eq!(left_out, Vec::<String>::new());
        assert_eq!(serde_json::to_string(&Definitions::of(&again)).unwrap(), exported);
        assert_eq!(again.user(b"ada"), catalog.user(b"ada"));
        assert_eq!(again.bindings(b"lab").count(), 1);
    }
}
