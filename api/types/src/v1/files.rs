//! Files.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::attribute::Attributes;
use super::links::LinkSender;
use crate::{Hash, Patch, Time};

/// Whether the server has verified a file's checksum.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ChecksumStatus {
    /// Declared by the client or not computed yet. Verification runs in the background.
    Pending,
    /// Computed by the server from the content.
    Verified,
    /// The content does not match the checksum that the client declared.
    Mismatch,
}

/// A file.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct File {
    pub id: String,
    pub tenant_id: String,
    pub share_id: String,
    /// The parent folder. Null for a file in the root of the share.
    pub folder_id: Option<String>,
    pub name: String,
    /// Path from the root of the share, with a leading slash.
    pub path: String,
    /// The media type declared at upload. If that was omitted or `application/octet-stream`, the
    /// type is derived from the file name.
    pub mime_type: String,
    pub size: u64,
    /// SHA-256 of the content. Null until it is known.
    pub checksum_sha256: Option<Hash>,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub checksum_status: ChecksumStatus,
    /// Version number. Starts at 1 and increases with each change of content.
    pub version: u32,
    pub version_id: String,
    pub owner_id: String,
    pub created_by: String,
    pub created_at: Time,
    pub modified_by: String,
    pub modified_at: Time,
    /// Modification time of the file on the client that uploaded it.
    pub client_modified_at: Option<Time>,
    /// The Unix executable bit.
    pub executable: bool,
    /// Whether the file, or a folder above it, is in the trash.
    pub is_deleted: bool,
    /// When the current content was embedded for semantic search. Set when a file is fetched by id
    /// or path, or listed in its folder; null in other responses.
    pub vectorized_at: Option<Time>,
    /// The visitor who sent the file through a link of the user in `created_by`. Set when a file is
    /// fetched by id or path, or listed in its folder or among recent files.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sender: Option<LinkSender>,
    /// Omitted if the file has none.
    #[serde(default, skip_serializing_if = "Attributes::is_empty")]
    pub attributes: Attributes,
}

/// Selects a version of a file. Default: the current version.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct VersionQuery {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1)]
    pub version: Option<u32>,
}

/// The multipart form of POST `/files`. The parts may come in any order.
#[derive(Debug, Clone, PartialEq, Eq, Default, ToSchema)]
pub struct CreateFile {
    pub share_id: String,
    /// The parent folder. Omit it or use `root` for the root of the share.
    pub folder_id: Option<String>,
    /// The file name. Default: the file name of the `file` part.
    pub name: Option<String>,
    pub client_modified_at: Option<Time>,
    pub executable: Option<bool>,
    /// A JSON object of attributes, in place of the query parameter.
    pub attributes: Option<String>,
    /// The content.
    #[schema(value_type = String, format = Binary)]
    pub file: Vec<u8>,
}

/// Options for replacing a file's content.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[non_exhaustive]
pub struct PutContentQuery {
    /// The version that the new content is based on. If it is no longer current, the upload is kept
    /// in a conflict.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub base_version_id: Option<String>,
    /// The modification time of the file on the client, in RFC 3339 format.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(value_type = Option<String>, format = DateTime)]
    pub client_modified_at: Option<Time>,
    /// The Unix executable bit. Default: unchanged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub executable: Option<bool>,
}

/// Changes to a file's metadata. Omitted fields are unchanged.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct PatchFile {
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = String, required = false)]
    pub name: Patch<String>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Option<Time>)]
    pub client_modified_at: Patch<Time>,
    /// The Unix executable bit.
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = bool, required = false)]
    pub executable: Patch<bool>,
    /// Set to `false` to restore the file from the trash.
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = bool, required = false)]
    pub is_deleted: Patch<bool>,
}

/// One chunk of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ManifestChunk {
    pub sha256: Hash,
    pub offset: u64,
    pub size: u32,
}

/// The list of chunks that make up a file.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct Manifest {
    pub size: u64,
    pub checksum_sha256: Option<Hash>,
    /// The chunks in file order, without gaps.
    pub chunks: Vec<ManifestChunk>,
    /// The version that this manifest describes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version_id: Option<String>,
    /// Whether the server has lost a chunk of this version. Uploading the same content repairs it.
    /// Absent while the tenant has no lost content, so that other files need no check.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub is_lost: Option<bool>,
}
