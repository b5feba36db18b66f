//! Who a task works for. It is said once, where a request comes in, and the chronicle reads it where a change is made.

/// Somebody who changes things.
#[derive(Clone, Debug)]
pub struct Actor {
    /// A user, or in brackets why the node acts by itself.
    pub user: String,
    /// Where the request came from.
    pub peer: String,
}

tokio::task_local! {
    static ACTOR: Actor;
}

impl Actor {
    /// The node itself, for that reason.
    pub(crate) fn node(why: &str) -> Self {
        Self { user: format!("({why})"), peer: String::new() }
    }

    /// A client or an operator has asked for what this task does.
    pub(crate) fn is_somebody() -> bool {
        ACTOR.try_with(|actor| !actor.peer.is_empty()).unwrap_or(false)
    }

    /// Whoever this task works for.
    pub(crate) fn present() -> Self {
        ACTOR.try_with(Self::clone).unwrap_or_else(|_| Self::node("the node"))
    }

    /// Runs `work` in this actor's name.
    pub fn does<W: Future>(self, work: W) -> impl Future<Output = W::Output> {
        ACTOR.scope(self, work)
    }
}
