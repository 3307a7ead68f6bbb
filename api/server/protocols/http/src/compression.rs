//! Compression of responses with zstd.
//!
//! JSON and batch downloads use `Accept-Encoding`. A file's content uses headers of its own,
//! because `Content-Encoding` would make ranges and the ETag refer to the compressed bytes.

pub mod batch;

use std::io::{self, Write};

use api_ops::{OpError, VerifiedChunk};
use api_types::v1::download::{UNCOMPRESSED_LENGTH, ZSTD};
use axum::body::{Body, BodyDataStream};
use axum::extract::Request;
use axum::response::Response;
use bytes::Bytes;
use futures_util::{StreamExt, stream};
use http::{HeaderMap, HeaderValue, Method, header};
use hyper::body::Body as _;
use node_world::World;

use crate::state::HttpState;

/// The highest level with zstd's fastest strategy.
const LEVEL: i32 = 2;
/// Shorter bodies are sent as they are.
const LENGTH_MIN: u64 = 4 << 10;
const MEDIA_TYPES: [&str; 2] = ["application/json", "application/x-ndjson"];

/// The magic number and a frame header with a window of 128 KiB (RFC 8878, section 3.1.1).
const RAW_FRAME_HEADER: [u8; 6] = [0x28, 0xB5, 0x2F, 0xFD, 0x00, 0x38];
const RAW_BLOCK_MAX: usize = 128 << 10;

type Encoder = zstd::stream::write::Encoder<'static, Vec<u8>>;

/// Compresses large responses for clients that accept it.
pub(crate) async fn around<F: Future<Output = Response>>(
    state: &HttpState,
    request: Request,
    next: impl FnOnce(Request) -> F,
) -> Response {
    let is_accepted = request.method() != Method::HEAD && may_compress(request.headers());
    let response = next(request).await;
    if is_accepted && is_compressible(&response) {
        compress(state.world.clone(), response)
    } else {
        response
    }
}

/// Returns whether the response to a request with these headers may be compressed.
fn may_compress(headers: &HeaderMap) -> bool {
    // Another site can make a browser send cookies, and guess content from compressed lengths
    // (BREACH). It cannot make it send a bearer token.
    accepts_zstd(headers, header::ACCEPT_ENCODING.as_str())
        && crate::extract::bearer(headers).is_ok()
}

fn mark_compressed(headers: &mut HeaderMap) {
    headers.insert(header::CONTENT_ENCODING, HeaderValue::from_static(ZSTD));
    headers.append(header::VARY, HeaderValue::from_static("accept-encoding"));
}

/// Returns whether a header in the syntax of `Accept-Encoding` lists zstd with a weight above 0.
pub fn accepts_zstd(headers: &HeaderMap, name: &str) -> bool {
    let is_zero = |parameter: &str| {
        let weight = parameter.strip_prefix("q=").or_else(|| parameter.strip_prefix("Q="));
        weight.is_some_and(|weight| weight.bytes().all(|byte| matches!(byte, b'0' | b'.')))
    };
    let values = headers.get_all(name).iter().filter_map(|value| value.to_str().ok());
    values.flat_map(|value| value.split(',')).any(|coding| {
        let mut parts = coding.split(';').map(str::trim);
        parts.next().is_some_and(|name| name.eq_ignore_ascii_case(ZSTD)) && !parts.any(is_zero)
    })
}

fn is_compressible(response: &Response) -> bool {
    let headers = response.headers();
    let media_type = headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok());
    // A strong ETag identifies the exact bytes, and an attachment is saved as it arrives.
    let fixed = [header::ETAG, header::CONTENT_DISPOSITION, header::CONTENT_ENCODING];
    response.status().is_success()
        && media_type.is_some_and(|media_type| MEDIA_TYPES.contains(&media_type))
        && !fixed.iter().any(|name| headers.contains_key(name))
        && response.body().size_hint().exact().is_none_or(|length| length >= LENGTH_MIN)
}

fn compress(world: World, response: Response) -> Response {
    let length = response.body().size_hint().exact();
    let Ok(encoder) = new_encoder(length) else { return response };
    let (mut parts, body) = response.into_parts();
    parts.headers.remove(header::CONTENT_LENGTH);
    mark_compressed(&mut parts.headers);
    if let Some(length) = length {
        parts.headers.insert(UNCOMPRESSED_LENGTH, HeaderValue::from(length));
    }
    let compression = Compression { world, source: body.into_data_stream(), encoder };
    let compressed = stream::try_unfold(Some(compression), next_part);
    Response::from_parts(parts, Body::from_stream(compressed))
}

/// With a known length, zstd allocates no more memory than the body needs.
fn new_encoder(length: Option<u64>) -> io::Result<Box<Encoder>> {
    let mut encoder = Encoder::new(Vec::new(), LEVEL)?;
    encoder.set_pledged_src_size(length)?;
    Ok(Box::new(encoder))
}

struct Compression {
    world: World,
    source: BodyDataStream,
    encoder: Box<Encoder>,
}

/// Encodes and flushes one part of a body, so that the client can use it at once.
fn encode<'a>(
    encoder: &mut Encoder,
    pieces: impl IntoIterator<Item = &'a [u8]>,
) -> io::Result<Bytes> {
    pieces.into_iter().try_for_each(|piece| encoder.write_all(piece))?;
    encoder.flush()?;
    Ok(Bytes::from(std::mem::take(encoder.get_mut())))
}

async fn next_part(state: Option<Compression>) -> io::Result<Option<(Bytes, Option<Compression>)>> {
    let Some(Compression { world, mut source, mut encoder }) = state else { return Ok(None) };
    let Some(plain) = source.next().await.transpose().map_err(io::Error::other)? else {
        return Ok(Some((Bytes::from(encoder.finish()?), None)));
    };
    let work = move || (encode(&mut encoder, [&plain[..]]), encoder);
    let (encoded, encoder) = world.blocking(work).await;
    Ok(Some((encoded?, Some(Compression { world, source, encoder }))))
}

/// Returns a body of zstd frames, one for each chunk. Nothing is compressed here.
pub fn stored_frames(chunks: stream::BoxStream<'static, Result<VerifiedChunk, OpError>>) -> Body {
    let frame = |VerifiedChunk { plain, zstd, .. }| zstd.unwrap_or_else(|| raw_frame(&plain));
    Body::from_stream(chunks.map(move |chunk| chunk.map(frame)))
}

/// Wraps bytes in a zstd frame of uncompressed blocks. No bytes need no frame.
fn raw_frame(plain: &[u8]) -> Bytes {
    let mut frame = Vec::new();
    append_raw_frame(&mut frame, &[plain]);
    Bytes::from(frame)
}

fn append_raw_frame(frame: &mut Vec<u8>, pieces: &[&[u8]]) {
    let blocks = || pieces.iter().flat_map(|piece| piece.chunks(RAW_BLOCK_MAX));
    let Some(last) = blocks().count().checked_sub(1) else { return };
    frame.reserve(RAW_FRAME_HEADER.len() + blocks().map(|block| 3 + block.len()).sum::<usize>());
    frame.extend_from_slice(&RAW_FRAME_HEADER);
    for (index, block) in blocks().enumerate() {
        let block_header = (block.len() << 3) | usize::from(index == last);
        frame.extend_from_slice(&block_header.to_le_bytes()[..3]);
        frame.extend_from_slice(block);
    }
}

#[cfg(test)]
mod tests {
    use http::{HeaderMap, HeaderValue};

    use super::{RAW_BLOCK_MAX, accepts_zstd, raw_frame};

    #[test]
    fn zstd_is_accepted_only_by_name_and_with_a_weight() {
        for (value, expected) in [
            ("zstd", true),
            ("gzip, br, ZSTD ; q=0.5", true),
            ("zstd;q=0", false),
            ("zstd; q=0.000, gzip", false),
            ("*", false),
            (";,", false),
        ] {
            let mut headers = HeaderMap::new();
            headers.insert("accept-encoding", HeaderValue::from_static(value));
            assert_eq!(accepts_zstd(&headers, "accept-encoding"), expected, "{value}");
        }
    }

    #[test]
    fn raw_frames_decode_to_their_bytes() {
        for length in [1, RAW_BLOCK_MAX, RAW_BLOCK_MAX + 1, 3 * RAW_BLOCK_MAX] {
            let plain: Vec<u8> = (0..length).map(|at| (at % 251) as u8).collect();
            let decoded = zstd::decode_all(&raw_frame(&plain)[..]).expect("a valid frame");
            assert!(decoded == plain, "{length} bytes");
        }
    }
}
