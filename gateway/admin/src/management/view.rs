//! What the pages are made from.

use std::sync::Arc;

use braid_service::Node;

use crate::{Grantor, Inspection};

/// A node as the pages see it. Each page adds what it needs in its own file.
#[derive(Clone, Debug)]
pub(super) struct Management {
    pub(super) node: Arc<Node>,
    pub(super) inspection: Arc<Inspection>,
    pub(super) grantor: Arc<Grantor>,
    /// Held between looking at something and writing all of it anew.
    pub(super) changing: Arc<tokio::sync::Mutex<()>>,
}

impl Management {
    pub(super) fn new(node: &Arc<Node>, inspection: &Arc<Inspection>) -> Self {
        let grantor = Arc::new(Grantor::new(Arc::clone(node)));
        Self { node: Arc::clone(node), inspection: Arc::clone(inspection), grantor, changing: Arc::default() }
    }
}
