//! Uploads: sessions, delta uploads, and batches of small files.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::attribute::AttributePatch;
use super::conflicts::Conflict;
use super::error::ItemError;
use super::files::File;
use crate::{Hash, Time};

/// An unfinished upload session, which reserves its size in the quota.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct OpenUpload {
    pub session_id: String,
    pub share_id: String,
    /// Null for a new version of a file that the caller cannot read.
    pub file_name: Option<String>,
    pub file_size: u64,
    pub last_active_at: Time,
    pub expires_at: Time,
}

/// One page of open upload sessions.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct OpenUploadList {
    pub uploads: Vec<OpenUpload>,
    pub total: u64,
}

/// A chunk that the client declares before uploading it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DeclaredChunk {
    pub sha256: Hash,
    #[schema(minimum = 1, maximum = 8388608)]
    pub size: u32,
}

/// A request to start an upload session. Use `chunk_size` for fixed-size chunks, or `chunks` to
/// declare content-defined chunks.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CreateUpload {
    pub share_id: String,
    /// The name of the new file. Ignored with `replace_file_id`.
    pub file_name: String,
    pub file_size: u64,
    /// The parent folder. Omit it or use `root` for the root of the share.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub folder_id: Option<String>,
    /// The size of each chunk except the last. Must be a power of two.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 65536, maximum = 8388608, default = 4194304)]
    pub chunk_size: Option<u32>,
    /// The first chunks, in file order. Declare more than 10,000 with POST `/uploads/{id}/chunks`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(max_items = 10000)]
    pub chunks: Option<Vec<DeclaredChunk>>,
    /// The media type. Default: that of the replaced file, or derived from the file name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mime_type: Option<String>,
    /// SHA-256 of the entire file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checksum_sha256: Option<Hash>,
    /// Upload a new version of this file, which must be in the share `share_id`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replace_file_id: Option<String>,
    /// The version that the client edited. If it is no longer current, completion reports a
    /// conflict.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub base_version_id: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_modified_at: Option<Time>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub executable: Option<bool>,
}

/// The status of an upload session.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum UploadStatus {
    /// The session accepts chunks.
    Open,
    /// The content was committed as a file version.
    Completed,
}

/// A new upload session.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Upload {
    pub session_id: String,
    /// Null if the chunks were declared.
    pub chunk_size: Option<u32>,
    pub total_chunks: u64,
    /// Indexes of the chunks to upload.
    pub missing: Vec<u64>,
    pub expires_at: Time,
    pub status: UploadStatus,
}

/// More chunks for an upload session, following those already declared.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DeclareChunks {
    #[schema(max_items = 10000)]
    pub chunks: Vec<DeclaredChunk>,
}

/// The state of an upload session after more chunks were declared.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DeclaredChunks {
    pub total_chunks: u64,
    /// Indexes of the newly declared chunks that must be uploaded.
    pub missing: Vec<u64>,
}

/// A chunk that the server received.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ReceivedChunk {
    pub index: u64,
    pub sha256: Hash,
    pub size: u32,
    /// Whether the server already had this chunk within the tenant's deduplication scope.
    pub deduplicated: bool,
}

/// The outcome for one chunk of a batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ChunkStatus {
    Stored,
    Known,
    Rejected,
}

/// The result for one chunk of a batch.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ChunkResult {
    pub index: u64,
    pub status: ChunkStatus,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<ItemError>,
}

/// The results of a batch of chunks, in request order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ChunkResults {
    pub results: Vec<ChunkResult>,
}

/// The response header of the `/uploads` routes that has the value `zstd` if the server accepts
/// chunks marked with [`BatchFrame::ZSTD`]. Other servers reject such a batch with status 422.
pub const CHUNK_COMPRESSION: &str = "x-chunk-compression";

/// The header of each chunk in the body of POST `/uploads/{id}/chunks/batch`:
///
/// ```text
/// 0        4         8
/// | index  | length  | length bytes |  repeated
/// ```
///
/// Both numbers are unsigned and little-endian. If `length` has the bit [`Self::ZSTD`], its other
/// bits count the bytes, which are the chunk as one zstd frame that declares its content size.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BatchFrame {
    pub index: u32,
    pub length: u32,
}

impl BatchFrame {
    /// The length of a header in bytes.
    pub const LEN: usize = 8;
    /// The bit of `length` that marks a compressed chunk. See [`CHUNK_COMPRESSION`].
    pub const ZSTD: u32 = 1 << 31;

    pub fn to_bytes(self) -> [u8; Self::LEN] {
        let mut bytes = [0; Self::LEN];
        bytes[..4].copy_from_slice(&self.index.to_le_bytes());
        bytes[4..].copy_from_slice(&self.length.to_le_bytes());
        bytes
    }

    pub fn from_bytes(bytes: [u8; Self::LEN]) -> Self {
        let [a, b, c, d, e, f, g, h] = bytes;
        Self { index: u32::from_le_bytes([a, b, c, d]), length: u32::from_le_bytes([e, f, g, h]) }
    }
}

/// The progress of an upload session.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct UploadState {
    pub status: UploadStatus,
    /// Number of chunks declared so far.
    pub total_chunks: u64,
    /// Number of chunks that the server has.
    pub received: u64,
    /// Indexes of the chunks to upload. A chunk that occurs several times is listed once, by its
    /// first index.
    pub missing: Vec<u64>,
    pub expires_at: Time,
}

/// The optional body of POST `/uploads/{id}/complete`.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct CompleteUpload {
    /// SHA-256 of the entire file, if it was not known when the session started.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checksum_sha256: Option<Hash>,
    /// Merged into the file's attributes in the same commit. A conflict keeps them with its
    /// content.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attributes: Option<AttributePatch>,
}

/// The file that an upload created or updated.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CompletedUpload {
    pub file_id: String,
    #[serde(flatten)]
    pub file: File,
}

/// Selects the share that receives a batch of files.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct FileBatchQuery {
    pub share_id: String,
}

/// One file of a batch. The contents follow as parts of the form, in the order of the items.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct BatchItem {
    /// A label chosen by the client. It is repeated in the result.
    pub client_ref: String,
    /// Path relative to `folder_id` or the root of the share. Missing folders are created.
    pub path: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub folder_id: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replace_file_id: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub base_version_id: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_modified_at: Option<Time>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub executable: Option<bool>,
    /// Merged into the file's attributes in the same commit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attributes: Option<AttributePatch>,
}

/// The outcome for one file of a batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum BatchStatus {
    Created,
    Replaced,
    Conflict,
    Rejected,
}

/// The result for one file of a batch.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct BatchResult {
    pub client_ref: String,
    pub status: BatchStatus,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file: Option<File>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub conflict: Option<Conflict>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<ItemError>,
}

/// The results of a batch of files, in request order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct BatchResults {
    pub results: Vec<BatchResult>,
}

/// The most bytes of a request body with `Content-Encoding: zstd`, before and after decoding.
pub const COMPRESSED_BODY_MAX: usize = 16 << 20;

/// The fields of a [`File`] that the uploader cannot know beforehand.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MinimalFile {
    pub id: String,
    pub folder_id: Option<String>,
    pub name: String,
    pub version_id: String,
}

impl From<File> for MinimalFile {
    fn from(file: File) -> Self {
        let File { id, folder_id, name, version_id, .. } = file;
        Self { id, folder_id, name, version_id }
    }
}

/// A [`BatchResult`] with a [`MinimalFile`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MinimalBatchResult {
    pub client_ref: String,
    pub status: BatchStatus,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file: Option<MinimalFile>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub conflict: Option<Conflict>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<ItemError>,
}

impl From<BatchResult> for MinimalBatchResult {
    fn from(result: BatchResult) -> Self {
        let BatchResult { client_ref, status, file, conflict, error } = result;
        Self { client_ref, status, file: file.map(MinimalFile::from), conflict, error }
    }
}

/// The results of a batch of files with `Prefer: return=minimal`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MinimalBatchResults {
    pub results: Vec<MinimalBatchResult>,
}
