//! Extracts text and thumbnails from documents, in a child process with limits.
//!
//! Parsers of untrusted files can hang, overflow the stack or abort on allocation, which no thread
//! survives. An [`Extractor`] therefore sends each file to a pooled worker process, whose main
//! function is [`run_worker`]. Only small UTF-8 text is read in the caller's process.
//!
//! Never here: users, permissions or the index.

mod colour;
mod document;
mod error;
mod format;
mod jpeg;
mod libreoffice;
mod media;
mod number_format;
mod ocr;
mod parse;
mod pool;
mod preview;
mod protocol;
mod resize;
mod rlimits;
mod sandbox;
mod scratch;
mod thumbnail;
mod tiff_pages;
mod tiff_variants;
mod worker;

use api_charset as encoding;
pub use api_search_types::Scans;

pub use document::{Document, Segment, TEXT_BYTES_MAX};
pub use error::ExtractError;
pub use format::Format;
pub use libreoffice::LibreOffice;
pub use media::{MediaDecoder, MediaFile, MediaTool};
pub use ocr::{OcrOptions, Tesseract};
pub use parse::{
    DETECTION_BYTES, detect_format, extract_inline, extract_unconfined, is_heif, is_recording,
    thumbnail_shows_print,
};
pub use pool::{Extractor, Limits, WORKER_COMMAND};
pub use preview::PREVIEW_VERSION;
pub use scratch::{is_mounted_noexec, remove_abandoned_conversions};
pub use thumbnail::{THUMBNAIL_SIZES, Thumbnail};
pub use worker::run_worker;

/// Identifies the behaviour of extraction. Raise it when stored results should be replaced, and
/// name the files that it concerns in the engine's `text_version`.
pub const VERSION: u32 = 5;
