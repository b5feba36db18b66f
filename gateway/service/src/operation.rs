//! Something that runs beside its connection, because it waits for the catalog or a partition. The connection goes on with
//! settles and deliveries meanwhile; what its client asks for later waits until the operation has ended.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;

use braid_broker::{Item, Mailbox, PartitionHandle};
use braid_types::{Completion, Event, Filter, Refusal, Request, Subscribe, SubscriptionId, Ticket};

use crate::actor::Actor;
use crate::groups::{Caller, Groups};
use crate::shares::Share;
use crate::submissions::sync;

/// What an operation waits for.
pub(crate) type Work = Pin<Box<dyn Future<Output = Result<Completion, Refusal>> + Send>>;

/// An operation, with what is to be done when it has ended.
pub(crate) struct Operation {
    /// For the answer.
    pub(crate) ticket: Ticket,
    pub(crate) then: Then,
    pub(crate) work: Work,
}

/// What is to be done when an operation has ended, besides answering.
#[derive(Debug)]
pub(crate) enum Then {
    /// Nothing.
    Answer,
    /// Join the share, whose group is there now.
    JoinShare(Box<(Subscribe, Share)>),
    /// The session's member is attached now: send what is retained, if the subscription is to have it.
    FeedSession(Box<(Subscribe, Filter, bool)>),
}

impl Operation {
    /// An operation after which nothing is to be done.
    pub(crate) fn new(
        ticket: Ticket,
        work: impl Future<Output = Result<Completion, Refusal>> + Send + 'static,
    ) -> Self {
        Self { ticket, then: Then::Answer, work: Box::pin(work) }
    }

    /// The same, in somebody's name.
    pub(crate) fn by(self, actor: Actor) -> Self {
        Self { work: Box::pin(actor.does(self.work)), ..self }
    }

    /// Runs it in a task of its own. The answer goes to `mailbox` when the `unsynced` partitions have what was sent to them.
    pub(crate) fn start(self, mailbox: &Arc<Mailbox>, unsynced: Vec<PartitionHandle>) -> Then {
        let (Self { ticket, then, work }, mailbox) = (self, Arc::clone(mailbox));
        tokio::spawn(async move {
            let result = work.await;
            let result = sync(unsynced).await.and(result);
            mailbox.push(Item::Done(Box::new(Event::Completed { ticket, result })));
        });
        then
    }

    /// What a request about groups, exchanges and bindings comes to; other requests are given back.
    pub(crate) fn of(groups: &Arc<Groups>, caller: Caller, request: Request) -> Result<Self, Request> {
        let groups = Arc::clone(groups);
        Ok(match request {
            Request::DeclareExchange(request) => {
                Self::new(request.ticket, async move { groups.declare_exchange(&caller, *request).await })
            }
            Request::DeleteExchange { ticket, name, if_unused } => {
                Self::new(ticket, async move { groups.delete_exchange(&caller, name, if_unused).await })
            }
            Request::DeclareGroup(request) => {
                Self::new(request.ticket, async move { groups.declare(&caller, *request).await })
            }
            Request::DeleteGroup { ticket, name, if_unused, if_empty } => {
                Self::new(ticket, async move { groups.delete(&caller, &name, if_unused, if_empty).await })
            }
            Request::PurgeGroup { ticket, name } => {
                Self::new(ticket, async move { groups.purge(&caller, &name).await })
            }
            Request::Bind(request) => {
                Self::new(request.ticket, async move { groups.bind(&caller, *request, true).await })
            }
            Request::Unbind(request) => {
                Self::new(request.ticket, async move { groups.bind(&caller, *request, false).await })
            }
            other => return Err(other),
        })
    }
}

impl Then {
    /// The subscription that it is about.
    pub(crate) fn subscription(&self) -> Option<SubscriptionId> {
        match self {
            Self::Answer => None,
            Self::JoinShare(join) => Some(join.0.subscription),
            Self::FeedSession(feed) => Some(feed.0.subscription),
        }
    }
}
