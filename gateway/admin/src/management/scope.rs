//! The part of a path that narrows a list: `/policies`, `/policies/{vhost}` and `/policies/{vhost}/{name}` are one page.

use axum::{Json, response::IntoResponse};
use bytes::Bytes;
use serde::Deserialize;
use serde_json::Value;

use super::{
    caller::Caller,
    trouble::{Answer, Trouble},
    view::Management,
};

/// What a path names.
#[derive(Debug, Deserialize)]
pub(super) struct Scope {
    pub(super) component: Option<String>,
    pub(super) vhost: Option<String>,
    pub(super) user: Option<String>,
    pub(super) name: Option<String>,
}

impl Scope {
    /// The vhost that is named, or all that the caller sees.
    pub(super) fn vhosts(&self, management: &Management, caller: &Caller) -> Result<Vec<Bytes>, Trouble> {
        if let Some(vhost) = &self.vhost {
            return management.check_vhost(caller, vhost).map(|()| vec![vhost.clone().into()]);
        }
        let all: Vec<Bytes> = management.node.catalog().vhosts().cloned().collect();
        Ok(all.into_iter().filter(|vhost| caller.sees(management, vhost)).collect())
    }

    /// Whether a document has all that the path names.
    pub(super) fn has(&self, one: &Value) -> bool {
        let named =
            [("component", &self.component), ("vhost", &self.vhost), ("user", &self.user), ("name", &self.name)];
        named.iter().all(|(field, wanted)| wanted.as_ref().is_none_or(|wanted| one[field] == *wanted))
    }

    /// Those of `all` that are meant: a list, or the one whose name is in the path.
    pub(super) fn show(&self, all: impl IntoIterator<Item = impl serde::Serialize>) -> Answer {
        let mut meant = all.into_iter().map(|one| serde_json::json!(one)).filter(|one| self.has(one));
        let document = if self.name.is_some() { meant.next().ok_or_else(Trouble::not_found)? } else { meant.collect() };
        Ok(Json(document).into_response())
    }
}
