//! The body of a batch download.
//!
//! Small files shrink much more together than one by one, as they are stored, so they are
//! compressed as one stream. Large and incompressible files are sent in their stored form.

use std::io;

use api_ops::{OpError, VerifiedChunk};
use api_types::v1::download::BATCH_MEDIA_TYPE;
use axum::body::Body;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use futures_util::stream::{self, BoxStream};
use futures_util::{StreamExt, TryStreamExt};
use http::{HeaderMap, header};
use node_world::World;

use super::{Encoder, append_raw_frame, encode, mark_compressed, may_compress};

/// Its window of 2 MiB finds what neighbouring files have in common.
const LEVEL: i32 = 3;
/// A file of this size gains little from its neighbours.
const LARGE_MIN: usize = 256 << 10;
/// A file of this size that is stored uncompressed is incompressible. A shorter one may still
/// shrink beside others.
const INCOMPRESSIBLE_MIN: usize = 1 << 10;
/// A shorter group is not worth the end of a frame, after which the compressor starts over.
const STORED_GROUP_MIN: usize = 64 << 10;

/// A file of a batch download.
pub struct BatchFile {
    /// Its entry, with the line feed.
    pub line: Vec<u8>,
    pub chunks: Vec<VerifiedChunk>,
}

impl BatchFile {
    fn pieces(&self) -> impl Iterator<Item = &[u8]> {
        std::iter::once(&self.line[..]).chain(self.chunks.iter().map(|chunk| &chunk.plain[..]))
    }

    /// Returns how many of its bytes compression would not make shorter than they are stored.
    fn final_len(&self) -> usize {
        let size = self.chunks.iter().map(|chunk| chunk.plain.len()).sum();
        let is_plain = self.chunks.iter().all(|chunk| chunk.zstd.is_none());
        let size_min = if is_plain { INCOMPRESSIBLE_MIN } else { LARGE_MIN };
        if size >= size_min { size } else { 0 }
    }
}

/// The files of a batch, in groups that are each sent at once.
pub type Groups = BoxStream<'static, Result<Vec<BatchFile>, OpError>>;

/// Returns the response to a request with these headers.
pub fn respond(world: &World, request: &HeaderMap, groups: Groups) -> Response {
    let media_type = [(header::CONTENT_TYPE, BATCH_MEDIA_TYPE)];
    if !may_compress(request) {
        let parts = groups.map_ok(|group| Bytes::from(concat(&group)));
        return (media_type, Body::from_stream(parts)).into_response();
    }
    let state = Compression { world: world.clone(), groups, frames: Frames::default() };
    let parts = stream::try_unfold(Some(state), next_part);
    let mut response = (media_type, Body::from_stream(parts)).into_response();
    mark_compressed(response.headers_mut());
    response
}

fn concat(group: &[BatchFile]) -> Vec<u8> {
    Vec::from_iter(group.iter().flat_map(BatchFile::pieces)).concat()
}

struct Compression {
    world: World,
    groups: Groups,
    frames: Frames,
}

async fn next_part(state: Option<Compression>) -> io::Result<Option<(Bytes, Option<Compression>)>> {
    let Some(Compression { world, mut groups, mut frames }) = state else { return Ok(None) };
    let Some(group) = groups.next().await.transpose().map_err(io::Error::other)? else {
        let end = frames.end_frame()?;
        return Ok((!end.is_empty()).then(|| (Bytes::from(end), None)));
    };
    let (encoded, frames) = world.blocking(move || (frames.encode(&group), frames)).await;
    Ok(Some((encoded?, Some(Compression { world, groups, frames }))))
}

#[derive(Default)]
struct Frames {
    /// The compressor of the frame that is open.
    encoder: Option<Box<Encoder>>,
}

impl Frames {
    fn encode(&mut self, group: &[BatchFile]) -> io::Result<Bytes> {
        let pieces = || group.iter().flat_map(BatchFile::pieces);
        let total: usize = pieces().map(<[u8]>::len).sum();
        let final_len: usize = group.iter().map(BatchFile::final_len).sum();
        if total >= STORED_GROUP_MIN && final_len * 10 >= total * 9 {
            let mut encoded = self.end_frame()?;
            append_stored(&mut encoded, group);
            return Ok(Bytes::from(encoded));
        }
        let encoder = match self.encoder.take() {
            Some(encoder) => encoder,
            None => Box::new(Encoder::new(Vec::new(), LEVEL)?),
        };
        encode(self.encoder.insert(encoder), pieces())
    }

    fn end_frame(&mut self) -> io::Result<Vec<u8>> {
        self.encoder.take().map_or(Ok(Vec::new()), |encoder| encoder.finish())
    }
}

/// Appends the stored frame of each compressed chunk, and raw frames with everything between them.
fn append_stored(encoded: &mut Vec<u8>, group: &[BatchFile]) {
    let mut raw: Vec<&[u8]> = Vec::new();
    for file in group {
        raw.push(&file.line);
        for chunk in &file.chunks {
            if let Some(frame) = &chunk.zstd {
                append_raw_frame(encoded, &std::mem::take(&mut raw));
                encoded.extend_from_slice(frame);
            } else {
                raw.push(&chunk.plain);
            }
        }
    }
    append_raw_frame(encoded, &raw);
}

#[cfg(test)]
mod tests {
    use super::{BatchFile, Bytes, Frames, VerifiedChunk, concat};

    /// Returns files of text. Those that are stored uncompressed stand for incompressible ones, so
    /// their length shows whether they went through the compressor.
    fn files(count: usize, size: usize, is_compressed: bool) -> Vec<BatchFile> {
        let plain = Bytes::from(b"text".repeat(size / 4));
        let frame = Bytes::from(zstd::bulk::compress(&plain, 1).expect("memory"));
        let chunk = VerifiedChunk { zstd: is_compressed.then_some(frame), ..plain.into() };
        let file = |_| BatchFile { line: b"{\"id\":1}\n".repeat(10), chunks: vec![chunk.clone()] };
        (0..count).map(file).collect()
    }

    #[test]
    fn only_groups_that_gain_from_it_are_compressed_again() {
        let mixed = files(20, 4_096, false).into_iter().chain(files(20, 4_096, true)).collect();
        let cases = [
            ("equal incompressible files", files(128, 4_096, false), true),
            ("small text files", files(128, 4_096, true), false),
            ("tiny files", files(1_000, 200, false), false),
            ("large text files", files(4, 256 << 10, true), true),
            ("a short group", files(3, 4_096, false), false),
            ("both kinds", mixed, false),
            ("a photo", files(1, 1 << 20, false), true),
        ];
        let (mut frames, mut body, mut plain) = (Frames::default(), Vec::new(), Vec::new());
        for (name, group, is_stored) in cases {
            let encoded = frames.encode(&group).expect("memory");
            let VerifiedChunk { plain: first, zstd, .. } = &group[0].chunks[0];
            let stored = zstd.as_ref().unwrap_or(first);
            assert_eq!(frames.encoder.is_none(), is_stored, "{name}");
            assert!(!is_stored || encoded.len() > group.len() * stored.len(), "{name}");
            body.extend(encoded);
            plain.extend(concat(&group));
        }
        body.extend(frames.end_frame().expect("memory"));
        assert!(zstd::decode_all(&body[..]).expect("valid frames") == plain);
    }
}
