//! Encoded request bodies. Some routes decode zstd, and any other coding is refused.
//!
//! A zstd body is one frame that declares its decoded size. It is decoded when the handler first
//! reads it, so after authentication, and the handler sees none of it unless all of it is valid.

use std::io;
use std::sync::{Arc, OnceLock};

use api_types::v1::error::ErrorCode;
use api_types::v1::uploads::{CHUNK_COMPRESSION, COMPRESSED_BODY_MAX};
use axum::body::Body;
use axum::extract::{MatchedPath, Request};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use futures_util::stream;
use http::{HeaderMap, HeaderValue, Method, header};
use node_world::World;

use crate::body_limit::BodyLimit;
use crate::error::ApiError;
use crate::extract::read_body;
use crate::state::HttpState;

const UPLOADS: &str = "/api/v1/uploads";
/// The prefixes of the routes that accept compressed bodies.
const ROUTES: [&str; 3] = [UPLOADS, "/api/v1/files/batch", "/api/v1/sync/apply"];
/// The headers that can say that a body, or a part of a form, differs from its content.
const CODING_HEADERS: [&str; 3] =
    ["content-encoding", "transfer-encoding", "content-transfer-encoding"];
/// The values that leave nothing to decode. The HTTP library has already removed `chunked`.
const PLAIN_CODINGS: [&str; 7] = ["", "identity", "none", "chunked", "binary", "8bit", "7bit"];
/// The starts of the names of charsets, which some programs send as a coding.
const CHARSETS: [&str; 6] = ["utf", "ascii", "us-ascii", "iso-8859", "windows-125", "cp125"];
const UNEXPECTED_FORM: &str = "Send the content as the body, not in a form. \
                               PUT /api/v1/files/{id}/content accepts a form with ?multipart=true.";

/// Decodes a compressed body, and advertises zstd in every response of the API (RFC 7694).
pub(crate) async fn around<F: Future<Output = Response>>(
    state: &HttpState,
    request: Request,
    next: impl FnOnce(Request) -> F,
) -> Response {
    let route = request.extensions().get::<MatchedPath>().map_or("", MatchedPath::as_str);
    let is_api = route.starts_with("/api/v1/");
    let is_upload = route.starts_with(UPLOADS);
    let is_accepted = ROUTES.iter().any(|prefix| route.starts_with(prefix));
    let encoding = request.headers().get(header::CONTENT_ENCODING);
    let is_zstd = encoding.is_some_and(|value| value.as_bytes().eq_ignore_ascii_case(b"zstd"))
        && codings(request.headers()).count() == 1;
    let mut response = if is_accepted && is_zstd {
        let world = state.world.clone();
        Box::pin(run_decoded(request, |body| read_decoded(world, body), next)).await
    } else if let Err(refusal) = require_plain(request.headers()) {
        // The handler still runs, because a WebDAV client may react to a failed upload.
        Box::pin(run_decoded(request, |_| std::future::ready(Err(refusal)), next)).await
    } else if is_unexpected_form(&request, is_api) {
        ApiError::new(ErrorCode::UnsupportedMediaType, UNEXPECTED_FORM).into_response()
    } else {
        next(request).await
    };
    if is_upload {
        response.headers_mut().insert(CHUNK_COMPRESSION, HeaderValue::from_static("zstd"));
    }
    if is_api {
        response.headers_mut().insert(header::ACCEPT_ENCODING, HeaderValue::from_static("zstd"));
    }
    response
}

/// Returns a header of a PUT request in lower case.
fn put_header(request: &Request, name: header::HeaderName) -> Option<String> {
    let value = request.headers().get(name).filter(|_| request.method() == Method::PUT)?;
    Some(value.to_str().ok()?.to_ascii_lowercase())
}

/// Returns the codings that would have to be undone, in lower case.
fn codings(headers: &HeaderMap) -> impl Iterator<Item = String> {
    let values = CODING_HEADERS.into_iter().flat_map(|name| headers.get_all(name));
    let names = values.flat_map(|value| value.as_bytes().split(|byte| *byte == b','));
    names.map(|name| String::from_utf8_lossy(name).trim().to_ascii_lowercase()).filter(|name| {
        !PLAIN_CODINGS.contains(&name.as_str()) && !CHARSETS.iter().any(|it| name.starts_with(it))
    })
}

/// Refuses a body, or a part of a form, that is encoded. Decoding it would be a guess: programs
/// that derive headers from a name also send `gzip` for a `.tar.gz` file that must stay as it is.
pub(crate) fn require_plain(headers: &HeaderMap) -> Result<(), ApiError> {
    let Some(coding) = codings(headers).next() else { return Ok(()) };
    let message = format!(
        "The content is declared as encoded with \"{coding:.40}\", which this request does not \
         accept. Send the file's own bytes, without Content-Encoding or a transfer encoding."
    );
    Err(ApiError::new(ErrorCode::UnsupportedMediaType, message))
}

/// Whether a whole form, with its boundaries, would be stored as the file's content.
fn is_unexpected_form(request: &Request, is_api: bool) -> bool {
    let is_form = put_header(request, header::CONTENT_TYPE)
        .is_some_and(|it| it.starts_with("multipart/form-data") && it.contains("boundary="));
    let mut query = request.uri().query().unwrap_or_default().split('&');
    is_form && !(is_api && query.any(|pair| pair == "multipart=true"))
}

/// Runs the handler with the body that `decode` gives when it is first read.
async fn run_decoded<D, F>(
    request: Request,
    decode: impl FnOnce(Body) -> D,
    next: impl FnOnce(Request) -> F,
) -> Response
where
    D: Future<Output = Result<Bytes, ApiError>> + Send + 'static,
    F: Future<Output = Response>,
{
    let (mut parts, body) = request.into_parts();
    parts.headers.remove(header::CONTENT_ENCODING);
    parts.headers.remove(header::CONTENT_LENGTH);
    // A handler only learns that its body failed, so the reason is kept here.
    let failure: Arc<OnceLock<ApiError>> = Arc::default();
    let reported = Arc::clone(&failure);
    let decoding = decode(body);
    let decoded = stream::once(async move {
        decoding.await.map_err(|error| {
            reported.get_or_init(|| error);
            io::Error::from(io::ErrorKind::InvalidData)
        })
    });
    let response = next(Request::from_parts(parts, Body::from_stream(decoded))).await;
    match failure.get() {
        Some(error) => error.clone().into_response(),
        None => response,
    }
}

async fn read_decoded(world: World, body: Body) -> Result<Bytes, ApiError> {
    let frame = read_body(&HeaderMap::new(), body, BodyLimit::Compressed).await?;
    world.blocking(move || decode(&frame)).await
}

fn decode(frame: &[u8]) -> Result<Bytes, ApiError> {
    let Ok(Some(declared)) = zstd::zstd_safe::get_frame_content_size(frame) else {
        let message = "The request body must be one zstd frame that declares its content size.";
        return Err(ApiError::new(ErrorCode::BadRequest, message));
    };
    if declared > COMPRESSED_BODY_MAX as u64 {
        let message = format!(
            "A compressed body may expand to at most {COMPRESSED_BODY_MAX} bytes. Send less, or \
             send it uncompressed."
        );
        return Err(ApiError::new(ErrorCode::PayloadTooLarge, message));
    }
    match zstd::bulk::decompress(frame, declared as usize) {
        Ok(plain) if plain.len() as u64 == declared => Ok(Bytes::from(plain)),
        Ok(_) | Err(_) => {
            let message = format!(
                "The compressed body is corrupt, or does not expand to the {declared} bytes that \
                 it declares."
            );
            Err(ApiError::new(ErrorCode::BadRequest, message))
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::{any, prop_assert_eq, proptest};

    use super::decode;

    proptest! {
        #[test]
        fn a_corrupt_frame_is_refused_or_has_its_declared_size(
            edits in vec((4..16_usize, any::<u8>()), 0..3),
        ) {
            let mut frame = zstd::bulk::compress("a line\n".repeat(500).as_bytes(), 1).unwrap();
            for (at, byte) in edits {
                frame[at] = byte;
            }
            if let Ok(plain) = decode(&frame) {
                let declared = zstd::zstd_safe::get_frame_content_size(&frame).ok().flatten();
                prop_assert_eq!(Some(plain.len() as u64), declared);
            }
        }
    }
}
