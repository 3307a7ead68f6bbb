//! Uploads a file in one request or through an upload session.

use api_egress::{Method, Response, Url};
use serde::Deserialize;
use serde_json::json;

use super::client::{backoff, failure, json_request, parse, request, with_header};
use super::library::Library;
use super::types::{DriveItem, Item, format_time};
use crate::error::{ErrorKind, SourceError};
use crate::parts::Parts;
use crate::runtime;
use crate::source::{Entry, Upload};

pub(super) const CONFLICT_BEHAVIOR: &str = "@microsoft.graph.conflictBehavior";
/// Every fragment but the last must be a multiple of 320 KiB.
const FRAGMENT_BYTES: usize = 16 * 327_680;
const SINGLE_REQUEST_BYTES_MAX: u64 = 4_000_000;
const FILE_BYTES_MAX: u64 = 250 << 30;
const FRAGMENT_ATTEMPTS_MAX: u32 = 4;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Session {
    upload_url: Option<String>,
    #[serde(default)]
    next_expected_ranges: Vec<String>,
}

/// Returns the item from SharePoint's response, which is not what was sent if it rewrote the file.
pub(super) async fn write(library: &Library, upload: Upload<'_>) -> Result<Item, SourceError> {
    let Upload { path, replaces, size, modified_ms, content, .. } = upload;
    if size > FILE_BYTES_MAX {
        return Err(SourceError::new(ErrorKind::Full, "SharePoint stores files of up to 250 GB"));
    }
    // A single request checks `If-Match` atomically, but cannot set the modification time.
    let is_single = size == 0 || (replaces.is_some() && size <= SINGLE_REQUEST_BYTES_MAX);
    let action = [if is_single { "content" } else { "createUploadSession" }];
    let (mut url, etag) = match replaces {
        Some(file) => {
            let current = library.unchanged(file).await.map_err(SourceError::missing_as_changed)?;
            (library.item_url(&file.id, &action), Some(current.etag))
        }
        None => (library.path_url(path, &action)?, None),
    };
    let behavior = if replaces.is_some() { "replace" } else { "fail" };
    let mut parts = Parts::new(content, size);
    let mut first = if is_single {
        url.set_query(Some(&format!("{CONFLICT_BEHAVIOR}={behavior}")));
        let mut put = request(Method::PUT, url);
        put.body = parts.next(size as usize).await?;
        let put = with_header(put, "content-type", "application/octet-stream")?;
        with_header(put, "content-length", &size.to_string())?
    } else {
        let mut item = json!({ CONFLICT_BEHAVIOR: behavior });
        if let Some(time) = format_time(modified_ms) {
            item["fileSystemInfo"] = json!({ "lastModifiedDateTime": time });
        }
        json_request(Method::POST, url, &json!({ "item": item }))
    };
    if let Some(etag) = &etag {
        first = with_header(first, "if-match", etag)?;
    }
    let mut response = library.client.send(first).await?;
    if !is_single {
        let url = parse::<Session>(&response)?.upload_url.unwrap_or_default();
        let url = library.client.transfer_url(&url)?;
        let result = Box::pin(send_fragments(library, &url, parts, size, replaces)).await;
        if result.is_err() {
            // A session that cannot be cancelled expires by itself.
            let _ = library.client.send_without_token(&request(Method::DELETE, url)).await;
        }
        response = result?;
    }
    Item::try_from(parse::<DriveItem>(&response)?)
}

/// Returns the response to the last fragment.
async fn send_fragments(
    library: &Library,
    url: &Url,
    mut parts: Parts,
    size: u64,
    replaces: Option<&Entry>,
) -> Result<Response, SourceError> {
    let mut start = 0;
    loop {
        let fragment = parts.next(FRAGMENT_BYTES).await?;
        let end = start + fragment.len() as u64;
        // `If-Match` was checked only when the session began.
        if parts.is_done()
            && let Some(file) = replaces
        {
            library.unchanged(file).await.map_err(SourceError::missing_as_changed)?;
        }
        let response = send_fragment(library, url, fragment, start, size).await?;
        if parts.is_done() {
            return Ok(response);
        }
        start = end;
    }
}

async fn send_fragment(
    library: &Library,
    url: &Url,
    fragment: Vec<u8>,
    start: u64,
    size: u64,
) -> Result<Response, SourceError> {
    let client = &library.client;
    let end = start + fragment.len() as u64;
    let range = format!("bytes {start}-{}/{size}", end - 1);
    let mut put = with_header(request(Method::PUT, url.clone()), "content-range", &range)?;
    put.body = fragment;
    for attempt in 0..FRAGMENT_ATTEMPTS_MAX {
        match client.send_without_token(&put).await {
            Ok(response) => match response.status.as_u16() {
                200..=202 => return Ok(response),
                401 | 404 | 410 => break,
                416 | 500..=504 => {}
                _ => return Err(failure(&response)),
            },
            Err(error) if error.kind == ErrorKind::Unreachable => {}
            Err(error) => return Err(error),
        }
        // The fragment may have arrived although its response did not.
        runtime::sleep(backoff(attempt)).await;
        let status = client.send_without_token(&request(Method::GET, url.clone())).await?;
        match next_expected(&status) {
            Some(next) if next == start => {}
            Some(next) if next == end && end < size => return Ok(status),
            _ => break,
        }
    }
    let message = "SharePoint lost the upload session; the next run uploads the file again";
    Err(SourceError::new(ErrorKind::Other, message))
}

fn next_expected(status: &Response) -> Option<u64> {
    let session = parse::<Session>(status).ok()?;
    session.next_expected_ranges.first()?.split('-').next()?.parse().ok()
}
