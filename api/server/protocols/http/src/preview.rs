//! Which files a browser may show, and the headers that keep them from running in our origin.
//!
//! The uploader chooses a file's media type, so only listed types are sent inline. Every response
//! also has `X-Content-Type-Options: nosniff`, which makes the browser keep to the type.

use api_types::v1::error::ErrorCode;
use http::HeaderMap;

use crate::error::ApiError;

/// The `Content-Security-Policy` of a download, in case a browser shows it after all.
pub const ATTACHMENT_POLICY: &str = "sandbox; default-src 'none'";

const IMAGES: [&str; 8] =
    ["png", "apng", "jpeg", "gif", "webp", "avif", "bmp", "vnd.microsoft.icon"];
const AUDIO: [&str; 12] =
    ["mpeg", "mp3", "mp4", "m4a", "x-m4a", "aac", "ogg", "wav", "x-wav", "flac", "x-flac", "webm"];
const VIDEO: [&str; 6] = ["mp4", "webm", "ogg", "quicktime", "x-m4v", "x-matroska"];
/// Subtypes of `application` that are source text.
const SOURCE_TEXT: [&str; 9] =
    ["json", "xml", "javascript", "x-javascript", "yaml", "x-yaml", "toml", "sql", "x-sh"];

/// How a browser shows a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Preview {
    Image,
    /// SVG can contain scripts. It stays an attachment, which `<img>` shows without running them.
    Svg,
    Pdf,
    Audio,
    Video,
    /// Includes HTML and XML, which are shown as their source.
    Text,
}

impl Preview {
    /// Returns the kind of preview for a media type, if it has one.
    pub fn of(media_type: &str) -> Option<Self> {
        let essence = essence(media_type);
        let is_source = |subtype: &str| {
            SOURCE_TEXT.contains(&subtype)
                || subtype.ends_with("+json")
                || subtype.ends_with("+xml")
        };
        match essence.split_once('/')? {
            ("image", "svg+xml") => Some(Self::Svg),
            ("image", subtype) if IMAGES.contains(&subtype) => Some(Self::Image),
            ("audio", subtype) if AUDIO.contains(&subtype) => Some(Self::Audio),
            ("video", subtype) if VIDEO.contains(&subtype) => Some(Self::Video),
            ("application", "pdf") => Some(Self::Pdf),
            ("application", subtype) if is_source(subtype) => Some(Self::Text),
            ("text", _) => Some(Self::Text),
            _ => None,
        }
    }
}

/// The headers of a file that is sent inline.
pub struct InlineHeaders {
    pub content_type: String,
    pub policy: &'static str,
}

impl InlineHeaders {
    /// Returns `None` if the type must be sent as an attachment.
    pub fn of(media_type: &str) -> Option<Self> {
        let preview = Preview::of(media_type)?;
        let policy = match preview {
            Preview::Svg => return None,
            // Browsers disable their PDF viewers in a sandbox. The viewers have their own origin.
            Preview::Pdf => "default-src 'none'; frame-ancestors 'self'",
            // The document that a browser builds around the file fetches it again, with cookies.
            Preview::Image | Preview::Audio | Preview::Video => {
                "sandbox allow-same-origin; default-src 'none'; img-src 'self'; media-src 'self'; \
                 style-src 'unsafe-inline'; frame-ancestors 'self'"
            }
            Preview::Text => {
                "sandbox; default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'self'"
            }
        };
        // Parameters are dropped: a browser reads `image/png;a=b,text/html` as HTML.
        let content_type = match preview {
            Preview::Text => "text/plain; charset=utf-8".to_owned(),
            _ => essence(media_type),
        };
        Some(Self { content_type, policy })
    }
}

fn essence(media_type: &str) -> String {
    media_type.split(';').next().unwrap_or_default().trim().to_ascii_lowercase()
}

/// Rejects a browser's request to load a file as a script or style sheet. A page's
/// `script-src 'self'` would otherwise cover every uploaded file.
pub fn reject_code_request(headers: &HeaderMap) -> Result<(), ApiError> {
    let destination = headers.get("sec-fetch-dest").and_then(|value| value.to_str().ok());
    let is_code = destination.is_some_and(|destination| {
        matches!(destination, "script" | "style" | "xslt")
            || destination.ends_with("worker")
            || destination.ends_with("worklet")
    });
    if is_code {
        let message =
            "Stored files cannot be loaded as scripts or style sheets. Download the file.";
        return Err(ApiError::new(ErrorCode::PermissionDenied, message));
    }
    Ok(())
}
