//! Changes what users may do, and says it.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;

use braid_catalog::{Command, Quota, QuotaOf, Rights, TopicRights, UserRow};
use braid_service::{Node, show};
use tokio::sync::Mutex;

use crate::definitions::{Definitions, Wanted, named};
use crate::grant_documents::{QuotaDocument, QuotaHolder, RightsDocument, RightsWish, TopicsDocument};
use crate::rights::Grants;
use crate::users::Change;

/// Has a node give rights and quotas.
#[derive(Debug)]
pub struct Grantor {
    node: Arc<Node>,
    /// What is not given stays as it was: nobody may change it between the look and the change.
    changing: Mutex<()>,
}

impl Grantor {
    /// For that node.
    #[must_use]
    pub fn new(node: Arc<Node>) -> Self {
        Self { node, changing: Mutex::default() }
    }
}

impl Grants for Grantor {
    fn rights(&self) -> Vec<RightsDocument> {
        let catalog = self.node.catalog();
        let of_user = |user: &Arc<UserRow>| {
            let user = Arc::clone(user);
            let rights = user.rights.clone().into_iter();
            rights.map(move |(vhost, rights)| document(&user.name, &vhost, rights))
        };
        catalog.users().flat_map(of_user).collect()
    }

    fn change(&self, user: String, vhost: String, wanted: RightsWish) -> Change<'_> {
        Box::pin(async {
            let _changing = self.changing.lock().await;
            let row = self.node.catalog().user(user.as_bytes()).cloned();
            let former = row.and_then(|row| row.rights.get(vhost.as_bytes()).cloned()).unwrap_or_default();
            self.node.users().set_rights(user, vhost, Some(wanted.applied_to(former))).await
        })
    }

    fn clear(&self, user: String, vhost: String) -> Change<'_> {
        Box::pin(self.node.users().set_rights(user, vhost, None))
    }

    fn quotas(&self) -> Vec<QuotaDocument> {
        let catalog = self.node.catalog();
        let users = catalog.users().map(|user| QuotaOf::User(user.name.clone()));
        let all = users.chain(catalog.vhosts().cloned().map(QuotaOf::Vhost)).map(|of| (catalog.quota(&of), of));
        all.filter(|(quota, _)| *quota != Quota::default()).map(|(quota, of)| quota_document(&of, quota)).collect()
    }

    fn set_quota(&self, wanted: QuotaDocument) -> Change<'_> {
        let QuotaDocument { of, name, connections, queues, messages_per_s, bytes_per_s } = wanted;
        let of = match of {
            QuotaHolder::User => QuotaOf::User(name.into()),
            QuotaHolder::Vhost => QuotaOf::Vhost(name.into()),
        };
        let quota = Quota { connections, groups: queues, messages_per_s, bytes_per_s };
        Box::pin(self.node.define(Command::SetQuota { of, quota }))
    }

    fn definitions(&self) -> Definitions {
        Definitions::of(&self.node.catalog())
    }

    fn define(&self, wanted: Definitions) -> Pin<Box<dyn Future<Output = Vec<String>> + Send + '_>> {
        Box::pin(async {
            let Wanted { commands, rights, mut left_out } =
                wanted.wanted(&self.node.catalog(), self.node.broker().node());
            for command in commands {
                let what = named(&command);
                if let Err(refusal) = self.node.define(command).await {
                    left_out.push(format!("{what}: {refusal}"));
                }
            }
            for (user, vhost, rights) in rights {
                let what = format!("rights of {user} in {vhost}");
                if let Err(refusal) = self.change(user, vhost, rights).await {
                    left_out.push(format!("{what}: {refusal}"));
                }
            }
            left_out
        })
    }

    fn vhosts(&self) -> Vec<String> {
        self.node.catalog().vhosts().map(|name| show(name).into_owned()).collect()
    }

    fn add_vhost(&self, name: String) -> Change<'_> {
        Box::pin(self.node.add_vhost(name))
    }

    fn remove_vhost(&self, name: String) -> Change<'_> {
        Box::pin(self.node.remove_vhost(name))
    }
}

fn quota_document(of: &QuotaOf, quota: Quota) -> QuotaDocument {
    let (of, name) = match of {
        QuotaOf::User(name) => (QuotaHolder::User, name),
        QuotaOf::Vhost(name) => (QuotaHolder::Vhost, name),
    };
    let Quota { connections, groups: queues, messages_per_s, bytes_per_s } = quota;
    QuotaDocument { of, name: show(name).into_owned(), connections, queues, messages_per_s, bytes_per_s }
}

fn document(user: &[u8], vhost: &[u8], rights: Rights) -> RightsDocument {
    let Rights { configure, write, read, topics } = rights;
    let topics = topics
        .into_iter()
        .map(|(exchange, TopicRights { write, read })| (show(&exchange).into_owned(), TopicsDocument { write, read }));
    let (user, vhost) = (show(user).into_owned(), show(vhost).into_owned());
    RightsDocument { user, vhost, configure, write, read, topics: topics.collect() }
}
