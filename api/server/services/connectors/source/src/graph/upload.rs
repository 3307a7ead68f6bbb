//! Uploads a file in one request or through an upload session.
//!
//! In a tenant without pre-authenticated URLs, a session needs a token for SharePoint. SharePoint
//! can refuse one that was issued for a client secret, and the file then goes through Graph.

use std::time::Duration;

use api_egress::{Method, Request, Response, Url};
use serde::Deserialize;
use serde_json::json;
use tokio::sync::Semaphore;

use super::client::{Client, backoff, detail, failure, json_request, parse, request, with_header};
use super::library::Library;
use super::types::{DriveItem, Item, ItemVersion, Page, format_time};
use crate::error::{ErrorKind, SourceError};
use crate::parts::Parts;
use crate::runtime;
use crate::source::{Entry, Upload};

pub(super) const CONFLICT_BEHAVIOR: &str = "@microsoft.graph.conflictBehavior";
/// Every fragment but the last must be a multiple of 320 KiB.
const FRAGMENT_BYTES: usize = 16 * 327_680;
const SMALL_FILE_BYTES_MAX: u64 = 4_000_000;
/// Graph's limit.
const SINGLE_REQUEST_BYTES_MAX: u64 = 250_000_000;
/// The slowest upload for which a single request does not time out.
const BYTES_PER_SECOND_MIN: u64 = 100_000;
const FILE_BYTES_MAX: u64 = 250 << 30;
const FRAGMENT_ATTEMPTS_MAX: u32 = 4;
/// How long upload sessions are avoided after a refusal.
const REFUSAL_LIFETIME: Duration = Duration::from_secs(3600);

/// A single request is held in memory. Those of large files share this many bytes in a process.
static BUFFERED_BYTES: Semaphore = Semaphore::const_new(SINGLE_REQUEST_BYTES_MAX as usize);

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct SessionStatus {
    upload_url: Option<String>,
    #[serde(default)]
    next_expected_ranges: Vec<String>,
}

struct Session<'a> {
    client: &'a Client,
    url: Url,
    needs_token: bool,
}

impl Session<'_> {
    fn request(&self, method: Method) -> Request {
        request(method, self.url.clone())
    }

    async fn send(&self, request: &Request) -> Result<Response, SourceError> {
        if self.needs_token {
            Box::pin(self.client.send(request.clone())).await
        } else {
            Box::pin(self.client.send_without_token(request)).await
        }
    }

    /// Finds out whether the URL needs a token. Returns the reason if the app cannot use it.
    async fn authorize(&mut self, library: &Library) -> Result<Option<String>, SourceError> {
        let is_denied = |response: &Response| matches!(response.status.as_u16(), 401 | 403);
        let status = self.request(Method::GET);
        let has_credentials = self.url.query_pairs().any(|(name, _)| name == "tempauth");
        if has_credentials || !is_denied(&self.send(&status).await?) {
            return Ok(None);
        }
        if library.origin != Some(self.url.origin()) {
            return Ok(Some("its URL is not on the library's host".to_owned()));
        }
        self.needs_token = true;
        match self.send(&status).await {
            Ok(response) => Ok(is_denied(&response).then(|| detail(&response))),
            Err(error) if error.kind == ErrorKind::Authentication => Ok(Some(error.message)),
            Err(error) => Err(error),
        }
    }
}

struct Destination<'a> {
    library: &'a Library,
    path: &'a str,
    /// The file to replace.
    current: Option<Item>,
}

impl<'a> Destination<'a> {
    fn url(&self, action: &str) -> Result<Url, SourceError> {
        match &self.current {
            Some(file) => Ok(self.library.item_url(&file.id, &[action])),
            None => self.library.path_url(self.path, &[action]),
        }
    }

    fn conflict_behavior(&self) -> &'static str {
        if self.current.is_some() { "replace" } else { "fail" }
    }

    async fn send_if_unchanged(&self, mut request: Request) -> Result<Response, SourceError> {
        if let Some(file) = &self.current {
            request = with_header(request, "if-match", &file.etag)?;
        }
        self.library.client.send(request).await
    }

    async fn put(&self, mut parts: Parts, size: u64) -> Result<Response, SourceError> {
        let _reserved = match size > SMALL_FILE_BYTES_MAX {
            true => BUFFERED_BYTES.acquire_many(size as u32).await.ok(),
            false => None,
        };
        let mut url = self.url("content")?;
        url.set_query(Some(&format!("{CONFLICT_BEHAVIOR}={}", self.conflict_behavior())));
        let mut put = request(Method::PUT, url);
        put.timeout = put.timeout.max(Duration::from_secs(size / BYTES_PER_SECOND_MIN));
        put.body = parts.next(size as usize).await?;
        let put = with_header(put, "content-type", "application/octet-stream")?;
        self.send_if_unchanged(with_header(put, "content-length", &size.to_string())?).await
    }

    /// Returns `None` if the file is to be sent in a single request.
    async fn session(
        &self,
        size: u64,
        modified_ms: i64,
    ) -> Result<Option<Session<'a>>, SourceError> {
        let client: &'a Client = &self.library.client;
        let fits = size <= SINGLE_REQUEST_BYTES_MAX;
        // A single request checks `If-Match` atomically, but cannot set the modification time.
        let is_small = size == 0 || (self.current.is_some() && size <= SMALL_FILE_BYTES_MAX);
        let refused_until = *client.sessions_refused_until.lock().await;
        if is_small || (fits && refused_until.is_some_and(|until| runtime::now() < until)) {
            return Ok(None);
        }
        let mut item = json!({ CONFLICT_BEHAVIOR: self.conflict_behavior() });
        if let Some(time) = format_time(modified_ms) {
            item["fileSystemInfo"] = json!({ "lastModifiedDateTime": time });
        }
        let body = json!({ "item": item, "deferCommit": self.current.is_some() });
        let create = json_request(Method::POST, self.url("createUploadSession")?, &body);
        let created = parse::<SessionStatus>(&self.send_if_unchanged(create).await?)?;
        let url = client.transfer_url(&created.upload_url.unwrap_or_default())?;
        let mut session = Session { client, url, needs_token: false };
        let refusal = session.authorize(self.library).await?;
        let until = refusal.is_some().then(|| runtime::now() + REFUSAL_LIFETIME);
        *client.sessions_refused_until.lock().await = until;
        match refusal {
            None => Ok(Some(session)),
            Some(_) if fits => Ok(None),
            Some(reason) => {
                let message = format!(
                    "a file above 250 MB needs an upload session, which the app cannot use \
                     ({reason}); allow it pre-authenticated URLs with Set-SPOTenantPreAuthSettings"
                );
                Err(SourceError::new(ErrorKind::AccessDenied, message))
            }
        }
    }
}

/// Returns the item from SharePoint's response, which is not what was sent if it rewrote the file.
pub(super) async fn write(library: &Library, upload: Upload<'_>) -> Result<Item, SourceError> {
    let Upload { path, replaces, size, modified_ms, content, .. } = upload;
    if size > FILE_BYTES_MAX {
        return Err(SourceError::new(ErrorKind::Full, "SharePoint stores files of up to 250 GB"));
    }
    let current = match replaces {
        Some(file) => Some(library.unchanged(file).await.map_err(SourceError::missing_as_changed)?),
        None => None,
    };
    let (destination, parts) = (Destination { library, path, current }, Parts::new(content, size));
    let session = Box::pin(destination.session(size, modified_ms)).await?;
    let response = match session {
        None => Box::pin(destination.put(parts, size)).await?,
        Some(session) => {
            let result = match (Box::pin(send_fragments(&session, parts, size)).await, replaces) {
                (Ok(_), Some(file)) => Box::pin(commit(library, &session, file)).await,
                (result, _) => result,
            };
            if result.is_err() {
                // A session that cannot be cancelled expires by itself.
                let _ = session.send(&session.request(Method::DELETE)).await;
            }
            result?
        }
    };
    Item::try_from(parse::<DriveItem>(&response)?)
}

/// Replaces a file with the content of a complete session.
///
/// `If-Match` was checked only when the session began, and a commit takes no condition. An edit
/// that slips in after the last check is found among the versions, and becomes current again.
async fn commit(
    library: &Library,
    session: &Session<'_>,
    file: &Entry,
) -> Result<Response, SourceError> {
    let newest_versions =
        || library.client.get::<Page<ItemVersion>>(library.item_url(&file.id, &["versions"]));
    let known = newest_versions().await?.value.into_iter().next().map(|version| version.id);
    library.unchanged(file).await.map_err(SourceError::missing_as_changed)?;
    let post = |request: Request| with_header(request, "content-length", "0");
    let response = session.send(&post(session.request(Method::POST))?).await?;
    if !response.status.is_success() {
        return Err(failure(&response));
    }
    let versions = newest_versions().await?.value;
    let new = versions.iter().position(|version| Some(&version.id) == known.as_ref()).unwrap_or(0);
    let Some((ours, between)) = versions[..new].split_first() else { return Ok(response) };
    // An upload can make more than one version, such as an empty placeholder.
    let is_foreign = |version: &&ItemVersion| {
        version.last_modified_by != ours.last_modified_by || ![0, ours.size].contains(&version.size)
    };
    let Some(theirs) = between.iter().find(is_foreign) else { return Ok(response) };
    let url = library.item_url(&file.id, &["versions", &theirs.id, "restoreVersion"]);
    let restored = library.client.send(post(request(Method::POST, url))?).await?;
    if restored.status.is_success() {
        return Err(SourceError::changed());
    }
    let message = format!(
        "the upload has replaced an edit that was saved at the same moment; restore version {} in \
         SharePoint to see it ({})",
        theirs.id,
        detail(&restored)
    );
    Err(SourceError::new(ErrorKind::Other, message))
}

/// Returns the response to the last fragment.
async fn send_fragments(
    session: &Session<'_>,
    mut parts: Parts,
    size: u64,
) -> Result<Response, SourceError> {
    let mut start = 0;
    loop {
        let fragment = parts.next(FRAGMENT_BYTES).await?;
        let end = start + fragment.len() as u64;
        let response = send_fragment(session, fragment, start, size).await?;
        if parts.is_done() {
            return Ok(response);
        }
        start = end;
    }
}

async fn send_fragment(
    session: &Session<'_>,
    fragment: Vec<u8>,
    start: u64,
    size: u64,
) -> Result<Response, SourceError> {
    let end = start + fragment.len() as u64;
    let range = format!("bytes {start}-{}/{size}", end - 1);
    let mut put = with_header(session.request(Method::PUT), "content-range", &range)?;
    put.body = fragment;
    for attempt in 0..FRAGMENT_ATTEMPTS_MAX {
        match session.send(&put).await {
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
        let status = session.send(&session.request(Method::GET)).await?;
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
    let session = parse::<SessionStatus>(status).ok()?;
    session.next_expected_ranges.first()?.split('-').next()?.parse().ok()
}
