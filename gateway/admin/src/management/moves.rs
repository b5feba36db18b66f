//! `/api/braidmq/groups/{vhost}/{name}/move`: moves the first messages of a group to another one, or dead letters back to where they
//! died. The caller needs the rights for a get there, and for a publish to the default exchange.
//!
//! Invariant: a message is acknowledged only when its new group has confirmed it. A crash in between leaves it in both.

use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::{
    Extension, Json,
    extract::{Path, State},
    response::IntoResponse,
};
use braid_catalog::refusals;
use braid_service::{Actor, Deed, Node, Transfer};
use braid_types::{Message, Outcome, Refusal, RefusalKind, Request};
use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::{
    agent::Agent,
    body::Body,
    caller::Caller,
    trouble::{Answer, Trouble},
    view::Management,
};
use crate::limits::{MESSAGES_AT_ONCE_MAX, MOVE_MS};

/// How many messages are to go where.
#[derive(Debug, Deserialize)]
pub(super) struct Wanted {
    to: Option<String>,
    #[serde(default)]
    back: bool,
    count: usize,
}

/// What came of it.
#[derive(Debug, Default, Serialize)]
struct Moved {
    moved: usize,
    remaining: u64,
    /// Why the next message stays where it is.
    stopped: Option<String>,
}

/// One request at work.
struct Move {
    node: Arc<Node>,
    vhost: String,
    from: String,
    wanted: Wanted,
}

pub(super) async fn run(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path((vhost, from)): Path<(String, String)>,
    Body(wanted): Body<Wanted>,
) -> Answer {
    management.check_vhost(&caller, &vhost)?;
    management.check_queue(&vhost, &from)?;
    if wanted.to.is_some() == wanted.back || wanted.count == 0 {
        return Err(Trouble::bad_request("say a count above 0, and either \"to\" or \"back\""));
    }
    let work = Move { node: Arc::clone(&management.node), vhost: vhost.clone(), from, wanted };
    let actor = Actor { user: caller.name.clone(), peer: caller.stranger.peer.to_string() };
    let moved =
        Agent::send(&management.node, &caller, vhost, move |agent| Box::pin(actor.does(work.run(agent)))).await?;
    Ok(Json(moved).into_response())
}

impl Move {
    async fn run(self, agent: &mut Agent) -> Result<Moved, Refusal> {
        agent.ask(|ticket| Request::CheckExchange { ticket, name: Bytes::new() }).await?;
        let (until, mut result) = (Instant::now() + Duration::from_millis(MOVE_MS), Moved::default());
        while result.moved < self.wanted.count.min(MESSAGES_AT_ONCE_MAX)
            && (result.moved == 0 || Instant::now() < until)
        {
            let (delivery, remaining) = match agent.get(&self.from).await {
                Ok(Some(got)) => got,
                Err(refusal) if result.moved == 0 => return Err(refusal),
                ended => {
                    result.stopped = ended.err().map(|refusal| refusal.text);
                    break;
                }
            };
            let put = self.put(delivery.message).await;
            agent.settle(delivery.key, if put.is_ok() { Outcome::Accepted } else { Outcome::Released });
            if let Err(refusal) = put {
                (result.remaining, result.stopped) = (remaining + 1, Some(refusal.text));
                break;
            }
            (result.moved, result.remaining) = (result.moved + 1, remaining);
        }
        if result.moved > 0 {
            let subject = format!(
                "{} to {}: {} messages",
                self.from,
                self.wanted.to.as_deref().unwrap_or("where they died"),
                result.moved
            );
            self.node.chronicle().note(Deed::new("group.moved", self.vhost.as_bytes(), subject.as_bytes())).await;
        }
        agent.sync().await.map(|()| result)
    }

    async fn put(&self, message: Arc<Message>) -> Result<(), Refusal> {
        let refusal = |why| Refusal::new(RefusalKind::PreconditionFailed, why);
        let (to, message) = match &self.wanted.to {
            Some(to) => (Bytes::from(to.clone()), message),
            None => {
                let way = Transfer::way_back(&message).map(|(to, message)| (to, Arc::new(message)));
                way.ok_or_else(|| refusal("the next message is no dead letter of this broker: say where it is to go"))?
            }
        };
        if to == self.from {
            return Err(refusal("the next message would go to the queue that it is in"));
        }
        let row = self.node.catalog().group(self.vhost.as_bytes(), &to).cloned();
        let row = row.ok_or_else(|| refusals::no_group(&to, self.vhost.as_bytes()))?;
        self.node.transfer().put(&row, &message).await
    }
}
