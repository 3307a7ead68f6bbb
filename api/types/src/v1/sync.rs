//! Sync: devices, cursors and the change feed.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::attribute::Attributes;
use super::conflicts::{Conflict, Strategy};
use super::error::ItemError;
use super::files::File;
use super::folders::Folder;
use super::restrictions::{FeedRestrictions, RestrictionScope};
use super::{Item, ItemType, ResourceType};
use crate::{Hash, Patch, Time};

/// A request to register a device, or to update an existing registration.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RegisterDevice {
    /// An id chosen by the client, with or without the prefix `dev_`.
    pub device_id: String,
    pub device_name: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub platform: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_version: Option<String>,
}

/// The position of a device in one share's change feed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DeviceCursor {
    pub share_id: String,
    pub cursor: String,
    /// Number of changes that the device has not acknowledged.
    pub lag: u64,
    pub acknowledged_at: Option<Time>,
}

/// A registered sync device.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Device {
    pub device_id: String,
    pub device_name: String,
    pub platform: Option<String>,
    pub client_version: Option<String>,
    pub last_seen_at: Time,
    pub created_at: Time,
    pub cursors: Vec<DeviceCursor>,
}

/// One page of the caller's devices.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DeviceList {
    pub devices: Vec<Device>,
    pub total: u64,
}

/// Changes to a device. Omitted fields are unchanged.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct PatchDevice {
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = String, required = false)]
    pub device_name: Patch<String>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Option<String>)]
    pub platform: Patch<String>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Option<String>)]
    pub client_version: Patch<String>,
}

/// Whether a device syncs a whole share or selected folders.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum PreferenceMode {
    All,
    Selected,
}

/// The selective sync settings of one share on one device.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Preferences {
    pub share_id: String,
    pub mode: PreferenceMode,
    /// The ids of the folders to sync when `mode` is `selected`.
    #[serde(default)]
    pub folders: Vec<String>,
}

/// Selects the share whose sync settings are returned.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct PreferencesQuery {
    pub share_id: String,
}

/// Selects the share and device whose sync status is returned.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct StatusQuery {
    pub share_id: String,
    pub device_id: String,
}

/// The sync status of a device in a share.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Status {
    pub cursor: String,
    pub cursor_position: u64,
    pub last_sync_at: Option<Time>,
    pub pending_changes: u64,
    pub has_conflicts: bool,
}

/// Parameters for reading the change feed.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct ChangesQuery {
    /// The cursor from the previous response. Omit it to start at the beginning, or use `latest` to
    /// start now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cursor: Option<String>,
    /// The share to follow. Default: all of the caller's shares in one feed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub share_id: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1, maximum = 5000, default = 1000)]
    pub limit: Option<u32>,
    /// Seconds to wait for a change if there is none yet (long polling).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 0, maximum = 60, default = 0)]
    pub wait: Option<u32>,
    /// Adds restricted items to the last page of a share's feed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(inline)]
    pub restrictions: Option<RestrictionScope>,
    /// The SHA-256 of the ids of the items that the caller has created in the share, sorted and
    /// concatenated. If their creations are the only changes after `cursor`, and there are at most
    /// 50,000, the page starts after them. Otherwise this has no effect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(value_type = Option<String>)]
    pub skip_created: Option<Hash>,
}

/// The most items that [`ChangesQuery::skip_created`] can skip.
pub const SKIP_CREATED_MAX: usize = 50_000;

/// Returns the value of [`ChangesQuery::skip_created`] for the ids of some items.
pub fn created_digest(mut ids: Vec<String>) -> Hash {
    ids.sort_unstable();
    Hash(node_base::sha256(ids.concat().as_bytes()))
}

/// The type of a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ChangeType {
    Created,
    Updated,
    Deleted,
    Moved,
    Renamed,
    Restored,
    Permissions,
}

/// A file's content metadata at the time of a change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ChangeMetadata {
    pub size: Option<u64>,
    pub mime_type: Option<String>,
    pub checksum_sha256: Option<Hash>,
    /// Modification time of the file on the client that uploaded it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_modified_at: Option<Time>,
    /// The Unix executable bit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub executable: Option<bool>,
}

/// An entry of the change feed. An operation on a folder is one entry, however much the folder
/// contains.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct Change {
    pub id: String,
    pub seq: u64,
    pub tenant_id: String,
    pub share_id: String,
    pub resource_type: ResourceType,
    pub resource_id: String,
    pub change_type: ChangeType,
    pub changed_by: String,
    pub device_id: Option<String>,
    pub changed_at: Time,
    pub old_path: Option<String>,
    pub new_path: Option<String>,
    /// The parent folder. Null for an item in the root of the share.
    pub parent_id: Option<String>,
    pub name: Option<String>,
    pub version_id: Option<String>,
    /// Content metadata. Only for files.
    pub metadata: Option<ChangeMetadata>,
    /// If true, the contents of the folder or share changed too: fetch its snapshot.
    pub subtree: bool,
    /// The item's current attributes. Omitted if it has none, or if the entry is a deletion.
    #[serde(default, skip_serializing_if = "Attributes::is_empty")]
    pub attributes: Attributes,
    /// If true, this `updated` entry changed nothing but attributes or the state of a virus scan.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub attributes_only: bool,
}

/// One page of the change feed, and the cursor for the next request.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct Changes {
    pub changes: Vec<Change>,
    pub cursor: String,
    pub has_more: bool,
    /// Null for the feed of all the caller's shares.
    pub share_id: Option<String>,
    /// The restricted items, if they were requested. If it is absent, use GET `/sync/restrictions`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restrictions: Option<FeedRestrictions>,
}

/// Selects the share, or the folder in it, for a snapshot.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct SnapshotQuery {
    pub share_id: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub folder_id: Option<String>,
}

/// The last line of a snapshot.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SnapshotEnd {
    /// The change feed cursor from which to continue after the snapshot.
    pub cursor: String,
}

/// A line of a snapshot. Items come first, parents before their children; the cursor comes last.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(untagged)]
#[allow(clippy::large_enum_variant, reason = "all lines but one are items")]
pub enum SnapshotLine {
    Item(Item),
    End(SnapshotEnd),
}

/// A line of a snapshot with `Prefer: return=minimal`. A full line can be read as one too.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
#[allow(clippy::large_enum_variant, reason = "all lines but one are items")]
pub enum MinimalSnapshotLine {
    Item(SnapshotItem),
    End(SnapshotEnd),
}

/// The fields of an [`Item`] that a sync client needs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
#[allow(clippy::large_enum_variant, reason = "most items are files")]
pub enum SnapshotItem {
    File(SnapshotFile),
    Folder(SnapshotFolder),
}

impl SnapshotItem {
    pub fn id(&self) -> &str {
        match self {
            Self::File(file) => &file.id,
            Self::Folder(folder) => &folder.id,
        }
    }
}

impl From<Item> for SnapshotItem {
    fn from(item: Item) -> Self {
        match item {
            Item::File(file) => Self::File(file.into()),
            Item::Folder(Folder { id, parent_id, name, .. }) => {
                Self::Folder(SnapshotFolder { id, parent_id, name })
            }
        }
    }
}

/// The fields of a [`File`] that a sync client needs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotFile {
    pub id: String,
    pub folder_id: Option<String>,
    pub name: String,
    pub size: u64,
    pub checksum_sha256: Option<Hash>,
    pub version: u32,
    pub version_id: String,
    pub created_by: String,
    pub modified_by: String,
    pub client_modified_at: Option<Time>,
    pub executable: bool,
}

impl From<File> for SnapshotFile {
    fn from(file: File) -> Self {
        Self {
            id: file.id,
            folder_id: file.folder_id,
            name: file.name,
            size: file.size,
            checksum_sha256: file.checksum_sha256,
            version: file.version,
            version_id: file.version_id,
            created_by: file.created_by,
            modified_by: file.modified_by,
            client_modified_at: file.client_modified_at,
            executable: file.executable,
        }
    }
}

/// The fields of a [`Folder`] that a sync client needs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotFolder {
    pub id: String,
    pub parent_id: Option<String>,
    pub name: String,
}

/// A request to record how far a device has synced.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AcknowledgeCursor {
    pub share_id: String,
    pub device_id: String,
    pub cursor: String,
}

/// The type of a change sent to POST `/sync/apply`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ApplyType {
    Created,
    Updated,
    Deleted,
    Moved,
    Renamed,
    Restored,
}

/// One change sent to POST `/sync/apply`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ApplyChange {
    /// A label chosen by the client. It is repeated in the result.
    pub client_ref: String,
    pub resource_type: ItemType,
    /// The item to change. Required except for `created`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resource_id: Option<String>,
    pub change_type: ApplyType,
    /// The destination folder, or `root` for the root of the share.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub parent_id: Option<String>,
    /// Alternative to `parent_id`: the `client_ref` of an earlier change in this batch.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub parent_ref: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub base_version_id: Option<String>,
    /// The upload session that holds the content. This request completes it. Without a session,
    /// `updated` changes only `client_modified_at` and `executable`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub upload_session_id: Option<String>,
    /// Modification time of the file on the client. It is stored for `created` and `updated`, and
    /// compared by `LAST_WRITER_WINS`. Default: the value in the upload session.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_modified_at: Option<Time>,
    /// The Unix executable bit, stored for `created` and `updated`. Default: the value in the
    /// upload session.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub executable: Option<bool>,
}

/// A batch of changes made on a device.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Apply {
    pub device_id: String,
    pub share_id: String,
    /// Default: the share's setting.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub conflict_resolution: Option<Strategy>,
    #[schema(max_items = 1000)]
    pub changes: Vec<ApplyChange>,
}

/// The outcome of one change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ApplyStatus {
    Applied,
    Conflict,
    Rejected,
}

/// The result of one change in a batch.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ApplyResult {
    pub client_ref: String,
    pub status: ApplyStatus,
    /// The current state of the item, if the caller can read it.
    pub resource: Option<Item>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub conflict: Option<Conflict>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<ItemError>,
}

/// The results of a batch of changes, in request order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Applied {
    pub results: Vec<ApplyResult>,
    pub cursor: String,
}

/// The version and byte range to download. Both ends of the range are inclusive.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct DownloadQuery {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1)]
    pub version: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub range_start: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub range_end: Option<u64>,
}
