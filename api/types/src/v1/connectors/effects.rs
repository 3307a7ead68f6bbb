//! What a run, or a user's deletion, does to the files on both sides.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::{ConnectorRun, ConnectorStatus};
use crate::Time;

/// The type of a connector's source.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum ConnectorType {
    Smb,
    Sharepoint,
    /// A value from a later server. No server sends or accepts this variant.
    #[serde(skip_deserializing)]
    Unknown,
}

/// The state of a connector of either type, read from its full description.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ConnectorSummary {
    pub id: String,
    pub name: String,
    pub target_share_id: String,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub status: ConnectorStatus,
    pub status_message: Option<String>,
    pub held_deletions: u64,
    pub last_sync_at: Option<Time>,
}

/// What a run does with the entries of a list. `held_` marks deletions that wait for a decision,
/// and `skip_` names the rule that leaves a path out. `unmapped` lists users and groups.
/// `narrowed` lists items that lose a reader who may not traverse a folder on the way. In a move,
/// `closed` lists copies that the source does not list, `detached` those that users have renamed,
/// and `by_user` items whose ACL names users in place of a Unix group.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum ConnectorListType {
    DeleteAtSource,
    DeleteInShare,
    HeldAtSource,
    HeldInShare,
    MoveAtSource,
    MoveInShare,
    Compare,
    Push,
    Pull,
    SkipHidden,
    SkipSystem,
    SkipFileType,
    SkipPattern,
    Unmapped,
    /// A value from a later server. No server sends or accepts this variant.
    #[serde(skip_deserializing)]
    Unknown,
    Narrowed,
    Closed,
    Detached,
    ByUser,
}

/// The paths that a run treats in one way.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ConnectorPathList {
    #[serde(rename = "type")]
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub kind: ConnectorListType,
    /// All entries, including those that are not listed.
    pub total: u64,
    /// Up to 1,000 paths, relative to the connector's folder.
    pub entries: Vec<String>,
}

/// A run with the paths that it held, skipped or planned.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ConnectorRunDetails {
    pub run: ConnectorRun,
    /// Items that the connector's rules leave out. A folder counts once, as it is not opened.
    pub skipped: u64,
    /// Deletions first. Only a dry run lists copies, moves and deletions that are not held.
    pub lists: Vec<ConnectorPathList>,
}

/// Names the deletions that a confirmation covers.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[non_exhaustive]
pub struct ReviewedRunQuery {
    /// The run or dry run whose held deletions were reviewed. Defaults to the first one that held
    /// `files` deletions since the last decision.
    pub run_id: Option<String>,
}

/// A deletion or move that is about to be made.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct AffectedSourceQuery {
    /// Up to 100 ids of files, folders or shares, separated by commas.
    pub resource_ids: String,
    /// The folder or share that they move to. Without it, they are deleted.
    pub destination_id: Option<String>,
    /// Checks deletions anywhere below these folders or shares instead.
    pub contents: Option<bool>,
}

/// A connector that would delete items at its source.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AffectedSource {
    /// The connector's name.
    pub name: String,
    #[serde(rename = "type")]
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub kind: ConnectorType,
    /// The requested items that it synchronizes.
    pub resource_ids: Vec<String>,
}

/// The sources that a deletion or move reaches.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AffectedSourceList {
    /// Empty if the change stays in ScaiDrive.
    pub sources: Vec<AffectedSource>,
}

/// A folder whose imported permissions are no longer refreshed.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct FormerTarget {
    /// The folder's id, or the share's if the target was its root.
    pub id: String,
    /// The connector that imported them. It may be deleted.
    pub connector_name: String,
    /// Where the folder is now, as `SHARE:/PATH`.
    pub location: String,
    /// Whether it is in the trash, from which users can restore it.
    pub is_trashed: bool,
}

/// A page of former targets.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct FormerTargetList {
    /// The folders that wait for a decision.
    pub targets: Vec<FormerTarget>,
    /// The number on all pages.
    pub total: u64,
}
