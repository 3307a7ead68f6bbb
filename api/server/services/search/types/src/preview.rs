//! What a preview shows of a file that a browser cannot show itself.
//!
//! These types are stored. A change needs a new `PREVIEW_VERSION` in `api-search-extract`.

use serde::{Deserialize, Serialize};

const EXTENSIONS: [(&str, PreviewKind); 6] = [
    (
        "docx docm dotx dotm doc dot rtf odt ott fodt pptx pptm potx potm ppsx ppsm ppt pps odp \
         otp fodp odg vsdx",
        PreviewKind::Document,
    ),
    ("xlsx xlsm xltx xltm xlsb xls xlt ods ots fods", PreviewKind::Workbook),
    ("csv tsv", PreviewKind::Delimited),
    ("eml msg", PreviewKind::Message),
    ("tif tiff heic heif hif", PreviewKind::Image),
    ("epub xps pages numbers one", PreviewKind::Text),
];

const THUMBNAIL_EXTENSIONS: [(&str, ThumbnailKind); 4] = [
    ("jpg jpeg jpe jfif png gif webp bmp tif tiff", ThumbnailKind::Image),
    ("pdf", ThumbnailKind::Pdf),
    ("heic heif hif avif", ThumbnailKind::Heif),
    ("mp4 m4v mov 3gp 3g2 webm mkv avi ogv wmv flv mpg mpeg m2ts", ThumbnailKind::Video),
];

/// How a preview is made.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum PreviewKind {
    /// Pages from LibreOffice, or else text.
    Document,
    Workbook,
    Delimited,
    Message,
    /// Pages that need no LibreOffice.
    Image,
    Text,
}

impl PreviewKind {
    /// Returns the kind and the extension in lower case, for a file that needs a preview.
    pub fn of(name: &str) -> Option<(Self, &'static str)> {
        let extension = name.rsplit_once('.')?.1;
        EXTENSIONS.iter().find_map(|(known, kind)| {
            Some((*kind, known.split(' ').find(|known| known.eq_ignore_ascii_case(extension))?))
        })
    }
}

/// How a thumbnail is made.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ThumbnailKind {
    Image,
    Pdf,
    /// HEIC, HEIF and AVIF, which need `heif-convert`.
    Heif,
    /// Needs `ffmpeg`.
    Video,
    /// Needs LibreOffice.
    Office,
}

impl ThumbnailKind {
    /// Returns `None` for a file that has no thumbnail, whichever programs are installed. The
    /// extension takes precedence, because clients often send a wrong media type.
    pub fn of(name: &str, media_type: &str) -> Option<Self> {
        let extension = name.rsplit_once('.').map_or("", |(_, extension)| extension);
        let matches = |known: &str| known.eq_ignore_ascii_case(extension);
        if let Some((_, kind)) = THUMBNAIL_EXTENSIONS.iter().find(|it| it.0.split(' ').any(matches))
        {
            return Some(*kind);
        }
        if let Some((kind, _)) = PreviewKind::of(name) {
            let is_office = matches!(kind, PreviewKind::Document | PreviewKind::Workbook);
            return is_office.then_some(Self::Office);
        }
        let media_type = media_type.split(';').next()?.trim().to_ascii_lowercase();
        Some(match media_type.split_once('/')? {
            ("image", "jpeg" | "png" | "gif" | "webp" | "bmp" | "tiff") => Self::Image,
            ("image", "heic" | "heif" | "avif") => Self::Heif,
            ("application", "pdf") => Self::Pdf,
            ("video", "mp4" | "quicktime" | "webm" | "x-matroska") => Self::Video,
            _ => return None,
        })
    }
}

/// Has pages, sheets or blocks.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Preview {
    pub pages: Option<Pages>,
    pub sheets: Vec<Sheet>,
    pub message: Option<MessageHeaders>,
    pub blocks: Vec<Block>,
    pub is_truncated: bool,
}

/// The number of pages, and the size of the first in pixels.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pages {
    pub count: u32,
    pub width: u32,
    pub height: u32,
    pub has_pdf: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sheet {
    pub name: String,
    pub rows: Vec<Vec<String>>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessageHeaders {
    pub subject: String,
    pub from: String,
    pub to: String,
    pub cc: String,
    /// Seconds since 1970.
    pub sent_at: Option<u32>,
    pub attachments: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Block {
    Heading(String),
    Paragraph(String),
    Table(Vec<Vec<String>>),
    PageBreak,
}

/// One page as an image, or all pages as a PDF.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PageContent {
    pub media_type: String,
    pub bytes: Vec<u8>,
}
