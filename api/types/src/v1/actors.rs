//! Audit events together with the party that caused them.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::audit::Event;

/// The party that caused an audit event.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct Actor {
    /// `user`, `link` (a visitor of an external link), `system` (a service inside ScaiDrive) or
    /// `node` (maintenance, sign-in, or an operator's command). More types may be added.
    #[serde(rename = "type")]
    pub kind: String,
    /// The id of the user or link, or the name of the service. Null for a node.
    pub id: Option<String>,
}

impl Actor {
    pub fn new(kind: &str, id: Option<String>) -> Self {
        Self { kind: kind.to_owned(), id }
    }
}

/// An audit event with its actor. For a link visitor, `user_id` is the link's creator.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AttributedEvent {
    #[serde(flatten)]
    pub event: Event,
    pub actor: Actor,
}

/// A page of audit events, newest first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct EventList {
    pub events: Vec<AttributedEvent>,
    pub total: u64,
}
