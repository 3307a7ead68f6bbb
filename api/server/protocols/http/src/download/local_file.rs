//! Downloads of files on the node's own disk, such as installers.

use std::io;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use futures_util::stream;
use http::{HeaderMap, StatusCode, header};
use node_world::{File, OpenMode, World};

use super::{content_disposition, content_range, requested_ranges, set};
use crate::error::ApiError;
use crate::preview::ATTACHMENT_POLICY;

/// The most bytes that one download reads at a time.
const PIECE_BYTES: u64 = 256 << 10;

/// Streams an archive as an attachment, or one range of it. A request for several ranges gets the
/// whole file. The outer error is the disk's, and the inner one the request's.
pub async fn send_local_file(
    world: &World,
    directory: &Path,
    name: &str,
    headers: &HeaderMap,
) -> io::Result<Result<Response, ApiError>> {
    let (opener, path) = (world.clone(), directory.join(name));
    let open = move || -> io::Result<_> {
        let file = opener.disk().open(&path, OpenMode::Read)?;
        let size = file.len()?;
        // An archive ends with a checksum or an index, so its end tells two builds apart.
        let end = read(&*file, size.saturating_sub(PIECE_BYTES)..size)?;
        Ok((file, size, format!("\"{size}-{}\"", node_base::sha256(&end))))
    };
    let (file, size, tag) = world.blocking(open).await?;
    let part = match requested_ranges(headers, &tag, size) {
        Ok(ranges) => ranges.filter(|all| all.len() == 1).and_then(|mut all| all.pop()),
        Err(error) => return Ok(Err(error.to_api_error(size))),
    };
    let range = part.clone().unwrap_or(0..size);
    let length = range.end - range.start;
    let mut response = Response::new(body(world.clone(), file, range));
    if let Some(part) = part {
        *response.status_mut() = StatusCode::PARTIAL_CONTENT;
        set(&mut response, header::CONTENT_RANGE, &content_range(&part, size));
    }
    set(&mut response, header::ETAG, &tag);
    set(&mut response, header::ACCEPT_RANGES, "bytes");
    set(&mut response, header::CONTENT_TYPE, "application/octet-stream");
    set(&mut response, header::CONTENT_LENGTH, &length.to_string());
    set(&mut response, header::CONTENT_DISPOSITION, &content_disposition("attachment", name));
    set(&mut response, header::CONTENT_SECURITY_POLICY, ATTACHMENT_POLICY);
    Ok(Ok(response))
}

fn read(file: &dyn File, range: Range<u64>) -> io::Result<Bytes> {
    let mut buffer = vec![0; (range.end - range.start) as usize];
    file.read_at(&mut buffer, range.start)?;
    Ok(buffer.into())
}

fn body(world: World, file: Arc<dyn File>, range: Range<u64>) -> Body {
    let end = range.end;
    Body::from_stream(stream::try_unfold(range.start, move |start| {
        let (world, file) = (world.clone(), Arc::clone(&file));
        async move {
            if start == end {
                return Ok(None);
            }
            let next = end.min(start + PIECE_BYTES);
            let piece = world.blocking(move || read(&*file, start..next)).await;
            piece.map(|piece| Some((piece, next)))
        }
    }))
}
