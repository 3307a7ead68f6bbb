//! The messages between a node and its worker processes, which are the same binary.
//!
//! ```text
//! worker, at its start   GREETING
//! node                   frame(Request) │ frame(content)
//! worker                 frame(Response)
//! frame                  length (4, little-endian) │ bytes; messages are postcard
//! ```

use api_search_types::preview::{Preview, PreviewKind};
use serde::{Deserialize, Serialize};

use crate::document::Document;
use crate::error::ExtractError;
use crate::format::Format;
use crate::ocr::OcrOptions;
use crate::parse::hidden::PrintRisk;
use crate::thumbnail::Thumbnail;

/// Distinguishes a worker that could not start from one that crashed on a file.
pub(crate) const GREETING: &[u8; 6] = b"ready\n";
/// The largest response: the text and segments of a document, or the largest PNG.
pub(crate) const RESPONSE_BYTES_MAX: u32 = 32 << 20;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Request {
    pub(crate) format: Format,
    pub(crate) task: Task,
    pub(crate) cpu_seconds: u64,
    pub(crate) memory_bytes: u64,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) enum Task {
    Text,
    Thumbnail {
        size: u32,
        page: u32,
    },
    /// The text, including that of scanned pages.
    Recognise(OcrOptions),
    Preview(PreviewKind),
    /// The text, including hidden text and tracked deletions.
    AllText,
    PrintRisk,
    /// The thumbnail of a picture that a decoder has rotated, whatever its EXIF data still says.
    UprightThumbnail {
        size: u32,
    },
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Output {
    Text(Document),
    Thumbnail(Thumbnail),
    Preview(Preview),
    PrintRisk(PrintRisk),
}

pub(crate) type Response = Result<Output, ExtractError>;

/// Returns the length prefix of a frame.
pub(crate) fn frame_header(bytes: &[u8]) -> std::io::Result<[u8; 4]> {
    Ok(u32::try_from(bytes.len()).map_err(std::io::Error::other)?.to_le_bytes())
}
