//! `/healthz`: how the node is, and why.
//!
//! ```text
//! ok           200  everything works
//! degraded     200  clients are served, but not everything works
//! not ready    503  the node starts or stops
//! failed       503  only a restart mends it
//! ```
//!
//! `/healthz/live` is for who restarts the node: it answers 503 only when that helps.

use std::fmt::Write as _;

use axum::http::StatusCode;

/// What is said of a replicated partition in which nothing is committed in time.
pub(crate) const NO_LEADER: &str =
    "has no leader: publishes to its queues wait until most of its replicas are there and whole";

/// What is said of a partition whose owner does not answer in time.
pub(crate) const NO_ANSWER: &str = "does not answer";

/// How a node is.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Health {
    /// It takes clients.
    pub is_ready: bool,
    /// What only a restart mends.
    pub failures: Vec<String>,
    /// What does not work, while the rest does.
    pub troubles: Vec<String>,
}

impl Health {
    pub(super) fn answer(&self) -> (StatusCode, String) {
        (self.status(), self.page())
    }

    fn status(&self) -> StatusCode {
        if self.is_ready && self.failures.is_empty() { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE }
    }

    fn page(&self) -> String {
        let word = match self {
            Self { failures, .. } if !failures.is_empty() => "failed",
            Self { is_ready: false, .. } => "not ready",
            Self { troubles, .. } if !troubles.is_empty() => "degraded",
            Self { .. } => "ok",
        };
        let mut page = format!("{word}\n");
        for reason in self.failures.iter().chain(&self.troubles) {
            // Writing to a string cannot fail.
            _ = writeln!(page, "{reason}");
        }
        page
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_state_has_a_word_a_status_and_its_reasons() {
        let named = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
        let health =
            |is_ready, failures, troubles| Health { is_ready, failures: named(failures), troubles: named(troubles) };
        let table = [
            (health(true, &[], &[]), 200, "ok\n"),
            (health(false, &[], &[]), 503, "not ready\n"),
            (health(true, &[], &["a"]), 200, "degraded\na\n"),
            (health(true, &["b"], &["a"]), 503, "failed\nb\na\n"),
            (health(false, &["b"], &[]), 503, "failed\nb\n"),
        ];
        for (health, status, page) in table {
            let answer = health.answer();
            assert_eq!((answer.0.as_u16(), answer.1.as_str()), (status, page));
        }
    }
}
