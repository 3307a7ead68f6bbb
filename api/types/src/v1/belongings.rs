//! What a user has set up that acts with their authority, such as keys and webhooks.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// What an off-boarding does with a belonging.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum BelongingAction {
    /// It is revoked or removed.
    End,
    /// It stops until an administrator enables it again.
    Pause,
    /// It keeps working, and the successor is responsible for it.
    HandOver,
    /// It is left alone, because there is no record of who set it up.
    Review,
}

/// One thing that acts with a user's authority.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Belonging {
    /// `device`, `invitation`, `password`, `account`, `service_account`, `external_identity`,
    /// `api_key`, `join_token`, `webhook`, `sink`, `connector`, `embedding_provider`,
    /// `identity_provider`, `directory_sync` or `backup_schedule`. More kinds may be added.
    pub kind: String,
    /// Unique within its kind.
    pub id: String,
    /// A description for people.
    pub name: String,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub action: BelongingAction,
    /// Whether it can be transferred to the successor, so that it keeps working.
    pub is_transferable: bool,
}

/// Names a belonging.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct BelongingRef {
    pub kind: String,
    pub id: String,
}

/// A request to make another user responsible for belongings.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TransferBelongings {
    /// The active user who takes over.
    pub successor_id: String,
    /// At most 1,000.
    pub belongings: Vec<BelongingRef>,
}
