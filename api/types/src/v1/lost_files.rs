//! Files that cannot be read, because too few shards of their content remain.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// Selects a page of lost files.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct LostFilesQuery {
    /// The name or id of a tenant. The default is all tenants.
    pub tenant: Option<String>,
    /// The `next_cursor` of the previous page.
    pub cursor: Option<String>,
    /// The most files to return, from 1 to 1000. The default is 100.
    pub limit: Option<u32>,
}

/// A version of a file, or the content of an unresolved conflict, that cannot be read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LostFile {
    /// The tenant's id.
    pub tenant_id: String,
    /// The tenant's name.
    pub tenant_name: String,
    /// The share's id.
    pub share_id: String,
    /// The share's name.
    pub share_name: String,
    /// Null for a conflict with a folder.
    pub file_id: Option<String>,
    /// The path from the share's root, with a leading slash.
    pub path: String,
    /// The version's number. Null for the content of a conflict.
    pub version: Option<u32>,
    /// The version's id.
    pub version_id: String,
    /// Set if the content belongs to an unresolved conflict.
    pub conflict_id: Option<String>,
    /// Whether this is the file's current version.
    pub is_current: bool,
    /// Whether the file, a folder above it or its share is in the trash.
    pub is_trashed: bool,
    /// The version's size in bytes.
    pub size: u64,
    /// The bytes that are known to be lost.
    pub lost_bytes: u64,
}

/// A page of lost files, ordered by tenant id, file id and version.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LostFileList {
    /// A page can be short or empty although more follow.
    pub files: Vec<LostFile>,
    /// Null on the last page.
    pub next_cursor: Option<String>,
    /// Lost chunks in the entire cluster, counted up to 100000.
    pub lost_chunks: u64,
    /// Whether the list may be incomplete: a check is still running, or waits for a node or drive.
    pub is_check_pending: bool,
}
