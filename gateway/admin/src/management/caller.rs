//! Who asks: every page wants a user and a password, and a tag that lets the user in here.

use axum::{
    extract::{Request, State},
    middleware::Next,
    response::Response,
};

use braid_service::{Actor, Stranger};

use super::{trouble::Trouble, view::Management};
use crate::admission::{check_browser, shown};

/// The tags that let somebody in. The first two see everything; others what is in vhosts where they have rights.
const TAGS: [&str; 4] = ["administrator", "monitoring", "policymaker", "management"];

/// Somebody who may ask.
#[derive(Clone, Debug)]
pub(super) struct Caller {
    pub(super) name: String,
    pub(super) password: String,
    pub(super) tags: Vec<String>,
    pub(super) stranger: Stranger,
}

impl Caller {
    /// Users, rights and vhosts are an administrator's business.
    pub(super) fn check_administers(&self) -> Result<(), Trouble> {
        let is_one = self.tags.iter().any(|tag| tag == TAGS[0]);
        if is_one { Ok(()) } else { Err(Trouble::not_authorized("Not administrator user")) }
    }

    /// What concerns all is for who looks after all.
    pub(super) fn check_monitors(&self) -> Result<(), Trouble> {
        let is_one = self.tags.iter().any(|tag| TAGS[..2].contains(&tag.as_str()));
        if is_one { Ok(()) } else { Err(Trouble::not_authorized("Not monitor user")) }
    }

    /// Whether it is shown what is in a vhost.
    pub(super) fn sees(&self, management: &Management, vhost: &[u8]) -> bool {
        self.check_monitors().is_ok() || self.has_rights(management, vhost)
    }

    /// Whether it is a policymaker of a vhost.
    pub(super) fn makes_policies(&self, management: &Management, vhost: &[u8]) -> bool {
        self.tags.iter().any(|tag| tag == "policymaker") && self.has_rights(management, vhost)
    }

    fn has_rights(&self, management: &Management, vhost: &[u8]) -> bool {
        management.node.catalog().user(self.name.as_bytes()).is_some_and(|user| user.rights.contains_key(vhost))
    }
}

/// Lets in whoever may look here.
pub(super) async fn admit(
    State(management): State<Management>,
    mut request: Request,
    next: Next,
) -> Result<Response, Trouble> {
    let Some(stranger) = request.extensions().get::<Stranger>().cloned() else {
        return Err(Trouble::not_authorized("Login failed"));
    };
    let (name, password) = shown(&request).ok_or_else(|| Trouble::not_authorized("Login failed"))?;
    check_browser(&request, &name).map_err(Trouble::not_authorized)?;
    let tags = management.node.tags_of(name.clone(), password.clone(), stranger.clone()).await;
    let tags = tags.map_err(|_| Trouble::not_authorized("Login failed"))?;
    if !tags.iter().any(|tag| TAGS.contains(&tag.as_str())) {
        return Err(Trouble::not_authorized("Not management user"));
    }
    let actor = Actor { user: name.clone(), peer: stranger.peer.to_string() };
    request.extensions_mut().insert(Caller { name, password, tags, stranger });
    Ok(actor.does(next.run(request)).await)
}
