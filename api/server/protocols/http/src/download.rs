//! Downloads, with range and conditional requests.

mod local_file;

use std::ops::Range;

use api_ops::audit::ReadKind;
use api_ops::{FileVersion, OpError, OpenContent, VerifiedChunk};
use api_types::v1::download::{COMPRESSION, Disposition, UNCOMPRESSED_LENGTH, ZSTD};
use api_types::v1::error::ErrorCode;
use api_types::v1::renditions::TEXT_ENCODING;
use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};
use http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};
use httpdate::HttpDate;
use node_base::Timestamp;
use node_base::limits::RANGES_MAX;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

pub use self::local_file::send_local_file;
use crate::compression::stored_frames;
use crate::error::ApiError;
use crate::etag::EntityTags;
use crate::present::item::media_type;
use crate::preview::{ATTACHMENT_POLICY, InlineHeaders, Preview, reject_code_request};
use crate::state::HttpState;

/// The start of an inline text that decides on its encoding.
const ENCODING_SAMPLE_BYTES: usize = 512 << 10;

/// How a route sends content.
pub struct Delivery {
    pub disposition: Disposition,
    /// A range that the URL names.
    pub only: Option<Range<u64>>,
    pub may_compress: bool,
}

/// Responds to a request for a file's content, as a download or a preview.
pub async fn serve(
    state: &HttpState,
    open: &OpenContent,
    method: &Method,
    headers: &HeaderMap,
    disposition: Disposition,
) -> Result<Response, ApiError> {
    let delivery = Delivery { disposition, only: None, may_compress: false };
    send(state, open, method, headers, delivery).await
}

/// Responds with a download. `only` is a range that the URL names.
pub async fn respond(
    state: &HttpState,
    open: &OpenContent,
    method: &Method,
    headers: &HeaderMap,
    only: Option<Range<u64>>,
) -> Result<Response, ApiError> {
    let delivery = Delivery { disposition: Disposition::Attachment, only, may_compress: false };
    send(state, open, method, headers, delivery).await
}

/// Returns the bytes of content that [`serve`] sends for a request: 0 for HEAD, a failed
/// precondition or a range outside the file.
pub fn requested_bytes(open: &OpenContent, method: &Method, headers: &HeaderMap) -> u64 {
    let tag = version_tag(open);
    if method == Method::HEAD
        || fails_precondition(open, headers, &tag)
        || is_not_modified(open, headers, &tag)
    {
        return 0;
    }
    match requested_ranges(headers, &tag, open.size()) {
        Ok(None) => open.size(),
        Ok(Some(ranges)) => ranges.iter().map(|range| range.end - range.start).sum(),
        Err(_) => 0,
    }
}

fn version_tag(file: &FileVersion) -> String {
    format!("\"{}\"", file.numbered.version.id)
}

/// Returns the last millisecond that `If-Unmodified-Since` allows. An invalid date is ignored, as
/// is one beside `If-Match` (RFC 9110, section 13.1.4).
pub fn unmodified_since(headers: &HeaderMap) -> Option<Timestamp> {
    if headers.contains_key(header::IF_MATCH) {
        return None;
    }
    let time = std::time::SystemTime::from(date(headers, &header::IF_UNMODIFIED_SINCE)?);
    let millis = time.duration_since(std::time::UNIX_EPOCH).ok()?.as_millis();
    i64::try_from(millis + 999).ok().map(Timestamp::from_millis)
}

fn fails_precondition(file: &FileVersion, headers: &HeaderMap, tag: &str) -> bool {
    if let Some(wanted) = EntityTags::if_match(headers) {
        return !wanted.matches_strongly(tag);
    }
    unmodified_since(headers).is_some_and(|since| file.numbered.version.created_at > since)
}

fn is_not_modified(file: &FileVersion, headers: &HeaderMap, tag: &str) -> bool {
    if let Some(known) = EntityTags::if_none_match(headers) {
        return known.matches_weakly(tag);
    }
    date(headers, &header::IF_MODIFIED_SINCE).is_some_and(|date| last_modified(file) <= date)
}

fn date(headers: &HeaderMap, name: &HeaderName) -> Option<HttpDate> {
    headers.get(name)?.to_str().ok()?.parse().ok()
}

fn requested_ranges(
    headers: &HeaderMap,
    tag: &str,
    size: u64,
) -> Result<Option<Vec<Range<u64>>>, RangeError> {
    let fresh =
        headers.get(header::IF_RANGE).is_none_or(|value| value.as_bytes() == tag.as_bytes());
    let range = headers.get(header::RANGE).filter(|_| fresh);
    range.map_or(Ok(None), |value| parse_ranges(value, size))
}

fn first_requested_byte(headers: &HeaderMap, tag: &str, size: u64) -> u64 {
    let ranges = requested_ranges(headers, tag, size).ok().flatten().unwrap_or_default();
    ranges.iter().map(|range| range.start).min().unwrap_or(0)
}

/// Responds to HEAD with the headers of a download, for content that need not be deliverable.
pub fn describe(version: &FileVersion, headers: &HeaderMap) -> Result<Response, ApiError> {
    let (mut response, mime) = start_response(version, headers, Disposition::Attachment)?;
    if response.status() == StatusCode::OK {
        set(&mut response, header::CONTENT_TYPE, &mime);
        set(&mut response, header::CONTENT_LENGTH, &version.size().to_string());
    }
    Ok(response)
}

/// Checks a request's conditions. Returns an empty 200 or 304, and the media type of the content.
fn start_response(
    version: &FileVersion,
    headers: &HeaderMap,
    disposition: Disposition,
) -> Result<(Response, String), ApiError> {
    reject_code_request(headers)?;
    let tag = version_tag(version);
    let mut response = Response::new(Body::empty());
    if fails_precondition(version, headers, &tag) {
        let message = "The file's version does not match If-Match or If-Unmodified-Since.";
        return Err(ApiError::new(ErrorCode::PreconditionFailed, message));
    }
    set(&mut response, header::ETAG, &tag);
    set(&mut response, header::ACCEPT_RANGES, "bytes");
    set(&mut response, header::LAST_MODIFIED, &last_modified(version).to_string());
    let name = version.numbered.file_name.as_str();
    let mime = media_type(&version.numbered.version.mime_type, name);
    let inline = InlineHeaders::of(mime).filter(|_| disposition == Disposition::Inline);
    let (kind, mime, policy) = match &inline {
        Some(inline) => ("inline", inline.content_type.as_str(), inline.policy),
        None => ("attachment", mime, ATTACHMENT_POLICY),
    };
    set(&mut response, header::CONTENT_DISPOSITION, &content_disposition(kind, name));
    // Uploaded content must not run as code in this origin.
    set(&mut response, header::X_CONTENT_TYPE_OPTIONS, "nosniff");
    set(&mut response, header::CONTENT_SECURITY_POLICY, policy);
    set(&mut response, header::REFERRER_POLICY, "no-referrer");
    if is_not_modified(version, headers, &tag) {
        *response.status_mut() = StatusCode::NOT_MODIFIED;
    }
    Ok((response, mime.to_owned()))
}

/// Responds with content, after checking the conditions and ranges of the request.
pub async fn send(
    state: &HttpState,
    open: &OpenContent,
    method: &Method,
    headers: &HeaderMap,
    Delivery { disposition, only, may_compress }: Delivery,
) -> Result<Response, ApiError> {
    let (mut response, mime) = start_response(open, headers, disposition)?;
    let (tag, size) = (version_tag(open), open.size());
    if response.status() == StatusCode::NOT_MODIFIED {
        if disposition == Disposition::Inline && method != Method::HEAD {
            Box::pin(open.record_cached_preview(first_requested_byte(headers, &tag, size))).await;
        }
        return Ok(response);
    }
    let ranges = match only {
        Some(range) => Some(vec![range]),
        None if method == Method::HEAD => None,
        None => requested_ranges(headers, &tag, size).map_err(|error| error.to_api_error(size))?,
    };
    let (status, mime, length, pieces) = match ranges {
        None => (StatusCode::OK, mime, size, vec![Piece::Range(0..size)]),
        Some(ranges) if ranges.len() == 1 => {
            let range = ranges[0].clone();
            let value = content_range(&range, size);
            set(&mut response, header::CONTENT_RANGE, &value);
            let length = range.end - range.start;
            (StatusCode::PARTIAL_CONTENT, mime, length, vec![Piece::Range(range)])
        }
        Some(ranges) => {
            let boundary = format!("{:032x}", state.world.random());
            let pieces = multipart(&boundary, &mime, &ranges, size);
            let length = pieces.iter().map(Piece::len).sum();
            let mime = format!("multipart/byteranges; boundary={boundary}");
            (StatusCode::PARTIAL_CONTENT, mime, length, pieces)
        }
    };
    *response.status_mut() = status;
    set(&mut response, header::CONTENT_TYPE, &mime);
    set(&mut response, header::CONTENT_LENGTH, &length.to_string());
    if method != Method::HEAD {
        // A viewer also shows types that a browser would only save, such as source code.
        let is_preview = disposition == Disposition::Inline;
        let read = if is_preview { ReadKind::Preview } else { ReadKind::Download };
        let parts: Vec<_> = pieces.into_iter().map(|piece| piece.stream(open, read)).collect();
        let compressible = may_compress.then_some(length);
        let mut chunks = stream::iter(parts).flatten().boxed();
        if disposition == Disposition::Inline && status == StatusCode::OK {
            chunks = name_encoding(state, &mut response, &mime, chunks).await?;
        }
        set_body(&mut response, chunks, compressible).await?;
    }
    Ok(response)
}

type Chunks = stream::BoxStream<'static, Result<VerifiedChunk, OpError>>;

/// Reads ahead in content that may be text, and names its encoding in the headers.
async fn name_encoding(
    state: &HttpState,
    response: &mut Response,
    mime: &str,
    chunks: Chunks,
) -> Result<Chunks, OpError> {
    let preview = Preview::of(mime);
    if preview.is_some_and(|preview| preview != Preview::Text) {
        return Ok(chunks);
    }
    let (mut chunks, mut read, mut start) = (chunks.fuse(), Vec::new(), Vec::new());
    while start.len() < ENCODING_SAMPLE_BYTES
        && let Some(chunk) = chunks.try_next().await?
    {
        let wanted = chunk.plain.len().min(ENCODING_SAMPLE_BYTES - start.len());
        start.extend_from_slice(&chunk.plain[..wanted]);
        read.push(Ok(chunk));
    }
    let detect = move || api_charset::encoding_of(&start, api_charset::declared_if_markup(&start));
    if let Some(encoding) = state.world.blocking(detect).await {
        let name = encoding.name().to_ascii_lowercase();
        set(response, HeaderName::from_static(TEXT_ENCODING), &name);
        if preview.is_some() {
            set(response, header::CONTENT_TYPE, &format!("text/plain; charset={name}"));
        }
    }
    Ok(stream::iter(read).chain(chunks).boxed())
}

/// `compressible` is the body's length if the client accepts compression. The first chunk decides,
/// so that content which is stored uncompressed passes through without a copy.
async fn set_body(
    response: &mut Response,
    mut chunks: Chunks,
    compressible: Option<u64>,
) -> Result<(), OpError> {
    // An error before the first byte gets a status. A later one can only abort the response.
    let first = chunks.next().await.transpose()?;
    let is_compressed = first.as_ref().is_some_and(|chunk| chunk.zstd.is_some());
    let chunks = stream::iter(first.map(Ok::<_, OpError>)).chain(chunks);
    let body = match compressible.filter(|_| is_compressed) {
        Some(length) => {
            let headers = response.headers_mut();
            headers.remove(header::CONTENT_LENGTH);
            headers.insert(COMPRESSION, HeaderValue::from_static(ZSTD));
            headers.insert(UNCOMPRESSED_LENGTH, HeaderValue::from(length));
            // A cache would take the body for the file's bytes.
            headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("private, no-store"));
            stored_frames(chunks.boxed())
        }
        None => Body::from_stream(chunks.map_ok(|chunk| chunk.plain)),
    };
    *response.body_mut() = body;
    Ok(())
}

fn set(response: &mut Response, name: HeaderName, value: &str) {
    // File names are percent-encoded and media types are validated, so this succeeds.
    if let Ok(value) = HeaderValue::from_str(value) {
        response.headers_mut().insert(name, value);
    }
}

fn last_modified(file: &FileVersion) -> HttpDate {
    let millis = file.numbered.version.created_at.millis().max(0).unsigned_abs();
    let since = std::time::Duration::from_millis(millis);
    HttpDate::from(std::time::UNIX_EPOCH + since)
}

/// The bytes to escape in an extended value (RFC 5987).
const ATTR: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'!')
    .remove(b'#')
    .remove(b'$')
    .remove(b'&')
    .remove(b'+')
    .remove(b'-')
    .remove(b'.')
    .remove(b'^')
    .remove(b'_')
    .remove(b'`')
    .remove(b'|')
    .remove(b'~');

/// Has an ASCII name for old clients, and the real name in `filename*` (RFC 6266).
pub(crate) fn content_disposition(kind: &str, name: &str) -> String {
    let plain: String = name
        .chars()
        .map(|c| if c.is_ascii_graphic() && !"\"\\%".contains(c) || c == ' ' { c } else { '_' })
        .collect();
    format!("{kind}; filename=\"{plain}\"; filename*=UTF-8''{}", utf8_percent_encode(name, ATTR))
}

fn content_range(range: &Range<u64>, size: u64) -> String {
    format!("bytes {}-{}/{size}", range.start, range.end - 1)
}

/// A segment of a response body: a multipart delimiter, or a range of the file.
enum Piece {
    Text(String),
    Range(Range<u64>),
}

impl Piece {
    fn len(&self) -> u64 {
        match self {
            Self::Text(text) => text.len() as u64,
            Self::Range(range) => range.end - range.start,
        }
    }

    fn stream(self, open: &OpenContent, kind: ReadKind) -> Chunks {
        match self {
            Self::Text(text) => stream::iter([Ok(Bytes::from(text).into())]).boxed(),
            Self::Range(range) => open.read_stored(range, kind).boxed(),
        }
    }
}

fn multipart(boundary: &str, mime: &str, ranges: &[Range<u64>], size: u64) -> Vec<Piece> {
    let mut pieces = Vec::new();
    for range in ranges {
        let value = content_range(range, size);
        pieces.push(Piece::Text(format!(
            "\r\n--{boundary}\r\ncontent-type: {mime}\r\ncontent-range: {value}\r\n\r\n"
        )));
        pieces.push(Piece::Range(range.clone()));
    }
    pieces.push(Piece::Text(format!("\r\n--{boundary}--\r\n")));
    pieces
}

#[derive(Debug, PartialEq, Eq)]
enum RangeError {
    NotSatisfiable,
    TooMany,
}

impl RangeError {
    fn to_api_error(&self, size: u64) -> ApiError {
        let message = match self {
            Self::NotSatisfiable => {
                format!("The range is outside the file, which has {size} bytes.")
            }
            Self::TooMany => format!("A request may have at most {RANGES_MAX} ranges."),
        };
        ApiError::range_not_satisfiable(size, message)
    }
}

/// Returns `None` for a malformed header, which must be ignored (RFC 9110, section 14).
fn parse_ranges(value: &HeaderValue, size: u64) -> Result<Option<Vec<Range<u64>>>, RangeError> {
    let Some(set) = value.to_str().ok().and_then(|text| text.trim().strip_prefix("bytes=")) else {
        return Ok(None);
    };
    let specs: Vec<&str> = set.split(',').map(str::trim).filter(|spec| !spec.is_empty()).collect();
    if specs.len() > RANGES_MAX {
        return Err(RangeError::TooMany);
    }
    let mut ranges = Vec::new();
    for spec in specs {
        let Some((first, last)) = spec.split_once('-') else { return Ok(None) };
        let number = |text: &str| text.parse::<u64>().ok();
        let range = match (first.is_empty(), last.is_empty()) {
            (true, true) => return Ok(None),
            (true, false) => {
                let Some(suffix) = number(last) else { return Ok(None) };
                size.saturating_sub(suffix)..size
            }
            (false, open_end) => {
                let Some(first) = number(first) else { return Ok(None) };
                let last = if open_end { Some(u64::MAX) } else { number(last) };
                let Some(last) = last else { return Ok(None) };
                if last < first {
                    return Ok(None);
                }
                first..last.saturating_add(1).min(size)
            }
        };
        if range.start < range.end {
            ranges.push(range);
        }
    }
    if ranges.is_empty() { Err(RangeError::NotSatisfiable) } else { Ok(Some(ranges)) }
}

#[cfg(test)]
mod tests {
    use http::HeaderValue;

    use super::{RangeError, parse_ranges};

    fn check(text: &str, expected: Result<Option<Vec<(u64, u64)>>, RangeError>) {
        let value = HeaderValue::from_str(text).expect("a header");
        let parsed = parse_ranges(&value, 100);
        let parsed =
            parsed.map(|all| all.map(|all| all.iter().map(|r| (r.start, r.end)).collect()));
        assert_eq!(parsed, expected, "{text}");
    }

    #[test]
    fn ranges_of_a_hundred_bytes() {
        check("bytes=0-0", Ok(Some(vec![(0, 1)])));
        check("bytes=10-", Ok(Some(vec![(10, 100)])));
        check("bytes=-5", Ok(Some(vec![(95, 100)])));
        check("bytes=-500", Ok(Some(vec![(0, 100)])));
        check("bytes=90-1000, 0-1", Ok(Some(vec![(90, 100), (0, 2)])));
        check("bytes=100-", Err(RangeError::NotSatisfiable));
        check("bytes=-0", Err(RangeError::NotSatisfiable));
        check("bytes=18446744073709551615-", Err(RangeError::NotSatisfiable));
        let hundred = vec!["0-0"; 100].join(",");
        check(&format!("bytes={hundred}"), Err(RangeError::TooMany));
        for ignored in ["items=0-1", "bytes=5-2", "bytes=a-b", "bytes=-", "bytes=1"] {
            check(ignored, Ok(None));
        }
    }
}
