//! The families of file formats, and how a file's name and media type select one.

use serde::{Deserialize, Serialize};

use crate::document::TEXT_BYTES_MAX;
use crate::error::ExtractError;

/// The prefix of an HTML file that is read.
const HTML_BYTES_MAX: u64 = 32 << 20;
/// The largest PDF, office document or archive, and the largest file in one.
pub(crate) const DOCUMENT_BYTES_MAX: u64 = 256 << 20;
/// The largest image, message or mailbox.
const MEDIA_BYTES_MAX: u64 = 128 << 20;

const TEXT_EXTENSIONS: &str = "txt text log csv tsv tab json jsonl ndjson ipynb xml xsd xsl yaml \
    yml toml ini cfg conf properties rst adoc asciidoc org tex bib srt vtt ics vcf sql c h cc cpp \
    cxx hpp hh cs java kt kts scala groovy gradle go rs py pyi rb php pl pm lua r jl swift m mm js \
    mjs cjs jsx ts tsx vue svelte css scss less sh bash zsh fish ps1 bat cmd vb vbs dart ex exs \
    erl hs ml fs clj el lisp zig nim f90 pas asm proto graphql tf nix cmake mk diff patch";
const OFFICE_EXTENSIONS: &str = "docx docm dotx dotm doc dot xlsx xlsm xltx xltm xlsb xls xlt \
    pptx pptm potx potm ppsx ppsm ppt pps odt ott ods ots odp otp odg fodt fods fodp rtf epub \
    otg fodg vsdx vsdm vstx xps oxps pages numbers one";
const EXTENSIONS: [(&str, Format); 8] = [
    (TEXT_EXTENSIONS, Format::Text),
    ("md markdown mdx mdown rmd", Format::Markdown),
    ("html htm xhtml", Format::Html),
    ("eml msg mbox mht mhtml", Format::Email),
    ("pdf", Format::Pdf),
    (OFFICE_EXTENSIONS, Format::Office),
    ("jpg jpeg jpe jfif png gif webp bmp tif tiff", Format::Image),
    ("zip tar gz tgz", Format::Archive),
];
const OFFICE_TYPE_PREFIXES: [&str; 8] = [
    "application/vnd.openxmlformats-officedocument.",
    "application/vnd.oasis.opendocument.",
    "application/vnd.ms-excel",
    "application/vnd.ms-powerpoint",
    "application/msword",
    "application/epub+zip",
    "application/rtf",
    "text/rtf",
];

/// A family of formats. Within a family, the content decides. It is stored, so only append.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Format {
    /// Plain text, CSV and source code.
    Text,
    Markdown,
    Html,
    Email,
    Pdf,
    /// Microsoft Office, OpenDocument, RTF, EPUB, XPS, Pages and Numbers.
    Office,
    Image,
    /// ZIP, tar and gzip.
    Archive,
}

impl Format {
    /// Every format.
    pub const ALL: [Self; 8] = [
        Self::Text,
        Self::Markdown,
        Self::Html,
        Self::Email,
        Self::Pdf,
        Self::Office,
        Self::Image,
        Self::Archive,
    ];

    /// Returns the format of a file, or `None` if only its name can be indexed.
    ///
    /// The extension takes precedence, because clients often send a wrong media type. A file with
    /// neither, such as `README`, `Apache-2.0` or `Call with Dr. Lee`, is tried as text.
    pub fn of(name: &str, mime: Option<&str>) -> Option<Self> {
        let extension = name.trim_start_matches('.').rsplit_once('.').map(|(_, after)| after);
        let extension = extension.filter(|it| {
            it.bytes().all(|byte| byte.is_ascii_alphanumeric())
                && it.bytes().any(|byte| byte.is_ascii_alphabetic())
        });
        let mime = mime.and_then(|mime| mime.split(';').next()).unwrap_or_default();
        let mime = mime.trim().to_ascii_lowercase();
        let is_untyped = extension.is_none() && matches!(&*mime, "" | "application/octet-stream");
        extension
            .and_then(Self::of_extension)
            .or_else(|| Self::of_media_type(&mime))
            .or(is_untyped.then_some(Self::Text))
    }

    fn of_extension(extension: &str) -> Option<Self> {
        let matches = |known: &str| known.eq_ignore_ascii_case(extension);
        let found = EXTENSIONS.iter().find(|(known, _)| known.split(' ').any(matches));
        found.map(|(_, format)| *format)
    }

    fn of_media_type(mime: &str) -> Option<Self> {
        Some(match mime {
            "text/markdown" | "text/x-markdown" => Self::Markdown,
            "text/html" | "application/xhtml+xml" => Self::Html,
            "message/rfc822" | "application/mbox" | "application/vnd.ms-outlook" => Self::Email,
            "application/pdf" => Self::Pdf,
            "image/jpeg" | "image/png" | "image/gif" | "image/webp" | "image/bmp"
            | "image/tiff" => Self::Image,
            "application/zip"
            | "application/x-zip-compressed"
            | "application/x-tar"
            | "application/gzip" => Self::Archive,
            "application/json" | "application/xml" | "application/yaml" => Self::Text,
            _ if OFFICE_TYPE_PREFIXES.iter().any(|prefix| mime.starts_with(prefix)) => Self::Office,
            _ if mime.starts_with("text/") => Self::Text,
            _ => return None,
        })
    }

    pub fn has_text(self) -> bool {
        self != Self::Image
    }

    pub fn has_thumbnail(self) -> bool {
        matches!(self, Self::Image | Self::Pdf)
    }

    /// Returns a stable name for metrics and keys.
    pub fn name(self) -> &'static str {
        match self {
            Self::Text => "text",
            Self::Markdown => "markdown",
            Self::Html => "html",
            Self::Email => "email",
            Self::Pdf => "pdf",
            Self::Office => "office",
            Self::Image => "image",
            Self::Archive => "archive",
        }
    }

    /// Returns how many leading bytes of a file of `size` bytes are needed.
    ///
    /// # Errors
    /// If the file is too large and its format cannot be read from a prefix.
    pub fn bytes_to_read(self, size: u64) -> Result<u64, ExtractError> {
        let limit = match self {
            // Twice the output limit, because UTF-16 needs two bytes for ASCII.
            Self::Text | Self::Markdown => return Ok(size.min(2 * TEXT_BYTES_MAX as u64 + 4)),
            Self::Html => return Ok(size.min(HTML_BYTES_MAX)),
            Self::Pdf | Self::Office | Self::Archive => DOCUMENT_BYTES_MAX,
            Self::Email | Self::Image => MEDIA_BYTES_MAX,
        };
        if size > limit { Err(ExtractError::TooLarge { limit }) } else { Ok(size) }
    }
}
