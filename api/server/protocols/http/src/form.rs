//! Streams `multipart/form-data` bodies of any size in bounded memory.
//!
//! A request fails if a text field is too long, or if too many bytes belong to no part.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll};

use api_types::v1::error::ErrorCode;
use axum::body::{Body, BodyDataStream};
use axum::extract::multipart::{Field, MultipartError};
use axum::extract::{DefaultBodyLimit, FromRequest, Multipart, Request};
use base64::prelude::{BASE64_STANDARD, Engine};
use bytes::Bytes;
use futures_util::Stream;
use percent_encoding::percent_decode_str;

use crate::body_limit::BodyLimit;
use crate::error::ApiError;
use crate::json::FieldWarning;

/// Limits the bytes that the parser may consume without yielding any to the handler: the preamble,
/// part headers and skipped parts.
const SKIPPED_MAX: usize = 4 << 20;

pub struct Form {
    parts: Multipart,
    warning: FieldWarning,
    skipped: Arc<AtomicUsize>,
}

impl<S: Send + Sync> FromRequest<S> for Form {
    type Rejection = ApiError;

    async fn from_request(mut request: Request, state: &S) -> Result<Self, ApiError> {
        // The handler limits each part. Set here, so that it covers requests that handlers build.
        DefaultBodyLimit::disable().apply(&mut request);
        let skipped = Arc::new(AtomicUsize::new(0));
        let yielding = |body: Body| {
            let skipped = Arc::clone(&skipped);
            Body::from_stream(YieldingBody {
                body: body.into_data_stream(),
                skipped,
                paused: false,
            })
        };
        let warning = request.extensions().get::<FieldWarning>().cloned().unwrap_or_default();
        let parts = Multipart::from_request(request.map(yielding), state).await;
        let parts = parts.map_err(|_| {
            ApiError::new(
                ErrorCode::UnsupportedMediaType,
                "The request body must be multipart/form-data with a boundary.",
            )
        })?;
        Ok(Self { parts, warning, skipped })
    }
}

impl Form {
    /// Names an unknown field in the `Warning` header of the response.
    pub fn report_unknown(&self, name: &str) {
        self.warning.ignore(name);
    }

    /// Skips the rest of the current part, and returns the next.
    pub async fn next(&mut self) -> Result<Option<Part<'_>>, ApiError> {
        let field = self.parts.next_field().await.map_err(|error| malformed_form(&error))?;
        self.skipped.store(0, Ordering::Relaxed);
        if let Some(field) = &field {
            crate::decompress::require_plain(field.headers())?;
        }
        Ok(field.map(|field| Part { file_name: file_name(&field), field, skipped: &self.skipped }))
    }
}

pub struct Part<'a> {
    field: Field<'a>,
    file_name: Option<String>,
    skipped: &'a AtomicUsize,
}

/// Prefers `filename*` (RFC 8187). For a name that is not ASCII, .NET sends that and a `filename`
/// in the encoding of RFC 2047.
fn file_name(field: &Field<'_>) -> Option<String> {
    let extended = || {
        let disposition = field.headers().get(http::header::CONTENT_DISPOSITION)?;
        let disposition = String::from_utf8_lossy(disposition.as_bytes());
        let (_, value) = disposition.rsplit_once("filename*=")?;
        let mut pieces = value.split(';').next()?.trim().trim_matches('"').splitn(3, '\'');
        let is_utf8 = pieces.next()?.eq_ignore_ascii_case("utf-8");
        let name = percent_decode_str(pieces.nth(1)?).decode_utf8().ok();
        name.filter(|_| is_utf8).map(std::borrow::Cow::into_owned)
    };
    let encoded = || {
        let word = field.file_name()?.strip_prefix("=?utf-8?B?")?.strip_suffix("?=")?;
        String::from_utf8(BASE64_STANDARD.decode(word).ok()?).ok()
    };
    // The HTML standard escapes these three characters, and not the percent sign.
    let unescape = |name: &str| name.replace("%22", "\"").replace("%0D", "\r").replace("%0A", "\n");
    extended().or_else(encoded).or_else(|| field.file_name().map(unescape))
}

impl Part<'_> {
    pub fn name(&self) -> &str {
        self.field.name().unwrap_or_default()
    }

    pub fn file_name(&self) -> Option<&str> {
        self.file_name.as_deref()
    }

    pub fn headers(&self) -> &http::HeaderMap {
        self.field.headers()
    }

    pub fn content_type(&self) -> Option<&str> {
        self.field.content_type()
    }

    /// Returns the next bytes of the content.
    pub async fn chunk(&mut self) -> Result<Option<Bytes>, ApiError> {
        let chunk = self.field.chunk().await.map_err(|error| malformed_form(&error))?;
        self.skipped.store(0, Ordering::Relaxed);
        Ok(chunk)
    }

    /// Discards a file, and adds its size to `total`. [`Form::next`] skips only a few megabytes.
    pub async fn discard(mut self, total: &mut u64) -> Result<(), ApiError> {
        let limit = node_base::limits::FILE_MAX_DEFAULT;
        while let Some(bytes) = self.chunk().await? {
            *total += bytes.len() as u64;
            if *total > limit {
                let message = format!("The skipped files exceed the limit of {limit} bytes.");
                return Err(ApiError::new(ErrorCode::PayloadTooLarge, message));
            }
        }
        Ok(())
    }

    /// Reads the entire content as UTF-8.
    pub async fn text(mut self) -> Result<String, ApiError> {
        let mut text = Vec::new();
        while let Some(bytes) = self.chunk().await? {
            if text.len() + bytes.len() > BodyLimit::FormField.bytes() {
                return Err(BodyLimit::FormField.exceeded());
            }
            text.extend_from_slice(&bytes);
        }
        String::from_utf8(text).map_err(|_| {
            let name = self.field.name().unwrap_or_default();
            ApiError::invalid("body", &[name], "is not valid UTF-8")
        })
    }
}

fn malformed_form(error: &MultipartError) -> ApiError {
    let code = match error.status().as_u16() {
        413 => ErrorCode::PayloadTooLarge,
        _ => ErrorCode::BadRequest,
    };
    ApiError::new(
        code,
        "The multipart form is malformed or incomplete. Check the boundary and send it again.",
    )
}

/// A body that returns `Pending` after each frame. The multipart parser buffers input until none is
/// ready, so a fast sender could otherwise fill the memory.
struct YieldingBody {
    body: BodyDataStream,
    skipped: Arc<AtomicUsize>,
    paused: bool,
}

#[derive(Debug, thiserror::Error)]
#[error("more than {SKIPPED_MAX} bytes belong to no part of the form")]
struct NoParts;

impl Stream for YieldingBody {
    type Item = Result<Bytes, axum::BoxError>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        if std::mem::take(&mut self.paused) {
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        let next = std::task::ready!(Pin::new(&mut self.body).poll_next(cx));
        self.paused = true;
        Poll::Ready(next.map(|bytes| {
            let bytes = bytes?;
            let before = self.skipped.fetch_add(bytes.len(), Ordering::Relaxed);
            // The current frame does not count, because the connection decides its size.
            if before > SKIPPED_MAX { Err(NoParts.into()) } else { Ok(bytes) }
        }))
    }
}
