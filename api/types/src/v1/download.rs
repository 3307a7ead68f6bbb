//! Downloads: previews, ZIP archives, batches and compression.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::error::ItemError;
use super::files::ManifestChunk;

/// The request header that lists the compressions which a client accepts for a file's content.
pub const ACCEPT_COMPRESSION: &str = "x-accept-compression";
/// The response header that names the compression of a file's content.
pub const COMPRESSION: &str = "x-compression";
/// The response header with the length of a compressed body after decompression, in bytes.
pub const UNCOMPRESSED_LENGTH: &str = "x-uncompressed-length";
/// The name of the only compression.
pub const ZSTD: &str = "zstd";
/// The media type of a batch download: for each file, a [`BatchDownloadEntry`] as one line of JSON
/// and then the content.
pub const BATCH_MEDIA_TYPE: &str = "application/x-scaidrive-batch";

/// The files to download in one request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct BatchDownload {
    /// The ids of 1 to 1,000 files.
    pub file_ids: Vec<String>,
}

/// The line that precedes a file's content in a batch download.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct BatchDownloadEntry {
    /// The file's id.
    pub id: String,
    /// The version that the content belongs to. Absent if there is an error.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version_id: Option<String>,
    /// The bytes of content that follow this line.
    pub size: u64,
    /// The chunks that make up the content. With `Prefer: return=minimal`, it is empty for a file
    /// of one chunk, whose hash is the file's checksum.
    pub chunks: Vec<ManifestChunk>,
    /// Why the file was not sent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<ItemError>,
}

/// Whether a browser saves a file or shows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Disposition {
    #[default]
    Attachment,
    Inline,
}

/// Requests a preview instead of a download.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct DispositionQuery {
    /// `inline` lets a browser show images, PDF, audio, video and text. HTML, XML and other source
    /// text is sent as `text/plain`. SVG and all other types remain attachments.
    #[serde(default)]
    #[param(inline)]
    pub disposition: Disposition,
}

/// Selects what the ZIP archive of a folder contains.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct ArchiveQuery {
    /// Required if the folder is `root`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub share_id: Option<String>,
    /// Comma-separated ids of up to 500 children of the folder. Default: all children.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ids: Option<String>,
}
