//! A vhost as RabbitMQ's definitions and pages have it.

use braid_catalog::{Catalog, Command, Parameter, QueueType};
use braid_service::show;
use serde::{Deserialize, Serialize};

/// A vhost. RabbitMQ says some things beside the name, some in `metadata`, and most in both places.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct VhostDocument {
    pub(crate) name: String,
    #[serde(flatten)]
    beside: Metadata,
    metadata: Metadata,
}

/// What is not said stays as it is.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
struct Metadata {
    description: Option<String>,
    tags: Option<Tags>,
    #[serde(alias = "defaultqueuetype", skip_serializing_if = "Option::is_none")]
    default_queue_type: Option<String>,
    protected_from_deletion: Option<bool>,
}

/// A list, or one text with commas.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(untagged)]
pub(crate) enum Tags {
    List(Vec<String>),
    Text(String),
}

impl Default for Tags {
    fn default() -> Self {
        Self::List(Vec::new())
    }
}

impl Tags {
    pub(crate) fn into_list(self) -> Vec<String> {
        match self {
            Self::List(tags) => tags,
            Self::Text(text) => {
                text.split(',').map(str::trim).filter(|tag| !tag.is_empty()).map(str::to_owned).collect()
            }
        }
    }
}

impl VhostDocument {
    pub(crate) fn of(catalog: &Catalog, name: &[u8]) -> Self {
        let profile = catalog.profile(name).cloned().unwrap_or_default();
        let metadata = Metadata {
            description: Some(profile.description),
            tags: Some(Tags::List(profile.tags)),
            default_queue_type: profile.default_queue_type.map(|known| known.name().to_owned()),
            protected_from_deletion: Some(profile.is_protected),
        };
        Self { name: show(name).into_owned(), beside: metadata.clone(), metadata }
    }

    /// One that says only whether the vhost may be deleted.
    pub(crate) fn protecting(name: String, is_protected: bool) -> Self {
        Self {
            name,
            beside: Metadata { protected_from_deletion: Some(is_protected), ..Metadata::default() },
            ..Self::default()
        }
    }

    /// The command that gives the vhost this profile; `None`: it has it.
    pub(crate) fn command(self, catalog: &Catalog) -> Result<Option<Command>, String> {
        let former = catalog.profile(self.name.as_bytes()).cloned().unwrap_or_default();
        let mut profile = former.clone();
        for said in [self.metadata, self.beside] {
            profile.description = said.description.unwrap_or(profile.description);
            profile.tags = said.tags.map_or(profile.tags, Tags::into_list);
            profile.is_protected = said.protected_from_deletion.unwrap_or(profile.is_protected);
            profile.default_queue_type = match said.default_queue_type.as_deref() {
                None | Some("") => profile.default_queue_type,
                Some("undefined") => None,
                Some(name) => {
                    let unknown =
                        || format!("vhost {}: the default queue type is classic or quorum, not {name}", self.name);
                    Some(QueueType::from_name(name).ok_or_else(unknown)?)
                }
            };
        }
        Ok((profile != former)
            .then(|| Command::SetParameter(Box::new(Parameter::Profile { vhost: self.name.into(), profile }))))
    }
}
