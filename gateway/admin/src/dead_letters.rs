//! Which groups get the dead letters of which, as far as the catalog tells.

use std::collections::BTreeMap;

use braid_catalog::{Catalog, Publish, Target};
use braid_service::show;
use braid_types::{Address, Protocol};

use crate::{document::GroupDocument, limits::DEAD_LETTER_ORIGINS_MAX};

/// By vhost and name of a group: some of the groups whose dead letters may arrive there.
#[derive(Debug, Default)]
pub(crate) struct Origins(BTreeMap<String, BTreeMap<String, Vec<String>>>);

impl Origins {
    pub(crate) fn new(catalog: &Catalog) -> Self {
        let mut origins = Self::default();
        catalog.vhosts().for_each(|vhost| origins.add_vhost(catalog, vhost));
        origins
    }

    pub(crate) fn of(&self, group: &GroupDocument) -> &[String] {
        self.0.get(&group.vhost).and_then(|groups| groups.get(&group.name)).map_or(&[], Vec::as_slice)
    }

    fn add_vhost(&mut self, catalog: &Catalog, vhost: &[u8]) {
        let mut ways: BTreeMap<_, Vec<String>> = BTreeMap::new();
        for row in catalog.groups(vhost) {
            if let Some(target) = &row.options.dead_letters {
                ways.entry((&target.exchange, target.routing_key.as_ref()))
                    .or_default()
                    .push(show(&row.name).into_owned());
            }
        }
        let groups = self.0.entry(show(vhost).into_owned()).or_default();
        let mut add = |to: &[u8], from: &[String]| {
            let known = groups.entry(show(to).into_owned()).or_default();
            for name in from.iter().take(DEAD_LETTER_ORIGINS_MAX - known.len()) {
                if !known.contains(name) {
                    known.push(name.clone());
                }
            }
        };
        for ((exchange, key), from) in &ways {
            let Some(key) = key else { continue };
            let (address, mut rows) = (Address::from_notation(Protocol::Amqp, key).ok(), Vec::new());
            let publish = Publish { exchange, key, address: address.as_ref(), has_waited: false };
            if catalog.route_from(None, vhost, publish, &mut Vec::new, &mut rows).is_ok() {
                rows.iter().for_each(|row| add(&row.name, from));
            }
        }
        // A letter that keeps its own key may take any binding.
        for binding in catalog.bindings(vhost).filter(|binding| matches!(binding.target, Target::Group(_))) {
            ways.get(&(&binding.exchange, None)).into_iter().for_each(|from| add(&binding.target_name, from));
        }
    }
}
