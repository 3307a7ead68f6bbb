//! What extraction returns: text with its pages and sections, and thumbnails.

use serde::{Deserialize, Serialize};

/// The most text that is kept of one file, in bytes of UTF-8.
pub const TEXT_BYTES_MAX: usize = 8 << 20;

/// The text of a file, in NFC and without control characters other than line feed and tab.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Document {
    pub text: String,
    /// Ordered by `start`. Empty for a file without pages or sections.
    pub segments: Vec<Segment>,
    /// The file has more text than [`TEXT_BYTES_MAX`].
    pub is_truncated: bool,
    /// Why a part of the file, such as an attachment or a page, was not read.
    pub skipped: Option<String>,
    pub scans: Scans,
}

/// Whether a file has pages whose text exists only as a picture.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Scans {
    #[default]
    None,
    /// Their text is missing.
    Unread,
    /// Their text is from OCR, and may have errors.
    Recognised,
}

/// A stretch of text that ends where the next segment starts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Segment {
    /// A byte offset in the text.
    pub start: usize,
    /// The page or slide, counted from 1.
    pub page: Option<u32>,
    /// The heading, sheet name, slide title or attachment name.
    pub section: Option<String>,
}

impl Document {
    /// Returns the segment that contains a byte offset.
    pub fn locate(&self, offset: usize) -> Option<&Segment> {
        self.segments[..self.segments.partition_point(|segment| segment.start <= offset)].last()
    }

    /// Returns whether the limits hold and the segments can be used to slice the text.
    pub fn is_valid(&self) -> bool {
        self.text.len() <= TEXT_BYTES_MAX
            && self.segments.is_sorted_by(|first, second| first.start < second.start)
            && self.segments.iter().all(|segment| self.text.is_char_boundary(segment.start))
    }
}

/// An encoded image. It has none of the original's EXIF data.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Thumbnail {
    pub bytes: Vec<u8>,
    /// `image/jpeg`, or `image/png` if it has transparent pixels.
    pub media_type: String,
    pub width: u32,
    pub height: u32,
    /// The number of pages in the file; 1 for an image.
    pub pages: u32,
}
