//! Signs and sends S3 requests, retries them, and turns every failure into a [`Fault`].

use std::error::Error;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use api_egress::header::{CONTENT_LENGTH, CONTENT_RANGE, HeaderValue, RANGE, RETRY_AFTER};
use api_egress::{EgressClient, EgressError, Method, Request, Response, StatusCode, Url};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use futures_util::future::BoxFuture;
use http_body_util::BodyExt;
use md5::{Digest, Md5};
use node_base::Duration;
use node_world::World;
use object_store::ClientOptions;
use object_store::aws::{AwsAuthorizer, AwsCredential};
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService,
};

use super::{Fault, READ_BYTES_MAX};

/// Enough to transfer a pack at 0.5 Mbit/s.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(600);
/// For listings, deletions and writes of up to [`SMALL_BYTES_MAX`].
const SMALL_TIMEOUT: Duration = Duration::from_secs(30);
const SMALL_BYTES_MAX: usize = 64 << 10;
const MESSAGE_CHARS_MAX: usize = 300;

/// How long a request is retried if the service has never responded. The endpoint may be mistyped.
const RETRY_SECONDS_AT_FIRST: u64 = 2;
/// The same after a response. A person may be waiting for a listing or for a test of the target.
const RETRY_SECONDS_IN_CONTACT: u64 = 15;
/// The same once packs are transferred, when giving up would lose progress.
const RETRY_SECONDS_IN_TRANSFER: u64 = 300;
const PAUSE_MIN: Duration = Duration::from_millis(200);
const PAUSE_MAX: Duration = Duration::from_secs(15);

/// The connection to one bucket. Cheap to clone.
#[derive(Clone)]
pub(super) struct Transport(Arc<State>);

struct State {
    world: World,
    client: EgressClient,
    credential: AwsCredential,
    region: String,
    retry_seconds: AtomicU64,
    keeps_versions: AtomicBool,
}

fn other(error: impl Error) -> Fault {
    Fault::Other(error.to_string())
}

pub(super) fn shorten(text: &str) -> String {
    text.chars().filter(|c| !c.is_control()).take(MESSAGE_CHARS_MAX).collect()
}

/// Interprets an error response. Servers have no common code for an exceeded quota or a lock.
fn classify(status: u16, body: &str) -> Fault {
    let element = |name: &str| body.split_once(&format!("<{name}>"))?.1.split('<').next();
    let code = element("Code").unwrap_or_default();
    let message = element("Message").unwrap_or_default().replace("&apos;", "'");
    let reason = shorten(format!("HTTP {status} {code}: {message}").trim_end_matches([' ', ':']));
    let lower = reason.to_lowercase();
    let mentions = |words: &[&str]| words.iter().any(|word| lower.contains(word));
    let advise = |advice: &str| Fault::Other(format!("{reason}; {advice}"));
    let locks = ["objectlocked", "object lock", "worm protected", "retentionpolicy", "activehold"];
    match (status, code) {
        (_, "NoSuchBucket") => Fault::NoBucket,
        (_, "NoSuchKey") => Fault::Missing,
        (416, _) => Fault::Truncated,
        (408 | 429, _) | (_, "RequestTimeout" | "SlowDown") => Fault::Unreachable(reason),
        _ if mentions(&["requesttimetooskewed", "date is too old"]) => {
            advise("correct the clock of this machine or of the S3 server")
        }
        (_, "InvalidObjectState") => advise(
            "the object is in an archive storage class; restore it at the provider, and remove the \
             lifecycle rule that archives backups",
        ),
        (_, "ExpiredToken" | "InvalidToken" | "InvalidTokenId" | "TokenRefreshRequired") => {
            Fault::Denied(format!("{reason}; the session token is invalid or has expired"))
        }
        _ if status == 507 || mentions(&["quota", "storagefull", "cap exceeded"]) => {
            Fault::Full(reason)
        }
        (400..500, _) if mentions(&locks) => Fault::Locked(reason),
        (401 | 403, _) => Fault::Denied(reason),
        (407, _) => advise("check the user name and password of the proxy"),
        (500 | 502.., _) => Fault::Unreachable(reason),
        _ => advise("check the endpoint and the region"),
    }
}

/// Returns the pause before the next try, or `None` if it would not end within `remaining`.
fn next_pause(failures: u32, requested: Option<Duration>, remaining: Duration) -> Option<Duration> {
    let backoff = PAUSE_MIN.saturating_mul(2_u32.saturating_pow(failures)).min(PAUSE_MAX);
    Some(backoff.max(requested.unwrap_or_default())).filter(|pause| *pause <= remaining)
}

fn retry_after(response: &Response) -> Option<Duration> {
    node_base::backoff::retry_after(response.headers.get(RETRY_AFTER)?.to_str().ok()?)
}

/// Cuts the requested range out of an entire object. A server may ignore `Range` (RFC 9110, 14.2),
/// but `object_store` rejects such a response.
fn apply_range(range: &HeaderValue, response: &mut Response) -> Option<()> {
    let (first, last) = range.to_str().ok()?.strip_prefix("bytes=")?.split_once('-')?;
    let (first, last): (usize, usize) = (first.parse().ok()?, last.parse().ok()?);
    let content_range = format!("bytes {first}-{last}/{}", response.body.len());
    response.body = response.body.get(first..=last)?.to_vec();
    response.status = StatusCode::PARTIAL_CONTENT;
    response.headers.insert(CONTENT_RANGE, content_range.parse().ok()?);
    response.headers.insert(CONTENT_LENGTH, response.body.len().into());
    Some(())
}

impl Transport {
    pub(super) fn new(
        world: &World,
        client: EgressClient,
        credential: AwsCredential,
        region: &str,
    ) -> Self {
        Self(Arc::new(State {
            world: world.clone(),
            client,
            credential,
            region: region.to_owned(),
            retry_seconds: RETRY_SECONDS_AT_FIRST.into(),
            keeps_versions: false.into(),
        }))
    }

    /// Whether a deletion has only hidden its object behind a delete marker.
    pub(super) fn keeps_versions(&self) -> bool {
        self.0.keeps_versions.load(Ordering::Relaxed)
    }

    /// Announces a read of an entire object, whose size the request does not show.
    pub(super) fn expect_download(&self, len: u64) {
        if len > SMALL_BYTES_MAX as u64 {
            self.0.retry_seconds.store(RETRY_SECONDS_IN_TRANSFER, Ordering::Relaxed);
        }
    }

    /// Hashes the body, so it may block. Each try is signed, because a signature expires.
    fn sign(&self, mut request: HttpRequest, body: &Bytes) -> Result<Request, Fault> {
        let url = Url::parse(&request.uri().to_string()).map_err(other)?;
        let method = request.method().clone();
        if method == Method::PUT {
            // Object Lock requires a checksum, and not every service knows `x-amz-checksum-*`.
            let checksum = HeaderValue::from_str(&STANDARD.encode(Md5::digest(body)));
            request.headers_mut().insert("content-md5", checksum.map_err(other)?);
        }
        *request.body_mut() = body.clone().into();
        let authorizer = AwsAuthorizer::new(&self.0.credential, "s3", &self.0.region);
        authorizer.try_authorize(&mut request, None).map_err(other)?;
        let is_transfer =
            body.len() > SMALL_BYTES_MAX || (method == Method::GET && url.query().is_none());
        let timeout = if is_transfer { TRANSFER_TIMEOUT } else { SMALL_TIMEOUT };
        let (headers, body) = (request.headers().clone(), body.to_vec());
        Ok(Request { method, url, headers, body, timeout, response_bytes_max: READ_BYTES_MAX })
    }

    async fn send_once(&self, request: HttpRequest, body: Bytes) -> Result<Response, Fault> {
        let transport = self.clone();
        let request = self.0.world.blocking(move || transport.sign(request, &body)).await?;
        let response = self.0.client.send_once(request).await.map_err(|error| match error {
            EgressError::Connection(_) | EgressError::Timeout => {
                Fault::Unreachable(error.to_string())
            }
            error => other(error),
        })?;
        self.0.retry_seconds.fetch_max(RETRY_SECONDS_IN_CONTACT, Ordering::Relaxed);
        Ok(response)
    }

    /// Every request can be repeated, because an object's name is never reused.
    async fn send_with_retries(&self, request: &HttpRequest) -> Result<Response, Fault> {
        let State { world, retry_seconds, .. } = &*self.0;
        let body = request.body().clone().collect().await.map_err(other)?.to_bytes();
        if body.len() > SMALL_BYTES_MAX || request.headers().contains_key(RANGE) {
            retry_seconds.store(RETRY_SECONDS_IN_TRANSFER, Ordering::Relaxed);
        }
        let (mut first_failure, mut failures) = (None, 0);
        loop {
            let (fault, requested) = match self.send_once(request.clone(), body.clone()).await {
                Ok(response) if response.status.is_success() => return Ok(response),
                Ok(response) => {
                    let text = String::from_utf8_lossy(&response.body);
                    (classify(response.status.as_u16(), &text), retry_after(&response))
                }
                Err(fault) => (fault, None),
            };
            let Fault::Unreachable(reason) = &fault else { return Err(fault) };
            let since = *first_failure.get_or_insert_with(|| world.now());
            let limit = Duration::from_secs(retry_seconds.load(Ordering::Relaxed));
            let remaining = limit.saturating_sub(world.now().since(since));
            let Some(pause) = next_pause(failures, requested, remaining) else { return Err(fault) };
            if pause >= PAUSE_MAX {
                tracing::warn!(error = reason, "the S3 service is unavailable; retrying");
            }
            failures += 1;
            world.sleep(pause).await;
        }
    }

    async fn send(&self, request: HttpRequest) -> Result<HttpResponse, Fault> {
        let mut received = Box::pin(self.send_with_retries(&request)).await?;
        if let Some(range) = request.headers().get(RANGE)
            && received.status == StatusCode::OK
        {
            apply_range(range, &mut received).ok_or(Fault::Truncated)?;
        }
        if received.headers.get("x-amz-delete-marker").is_some_and(|value| value == "true") {
            self.0.keeps_versions.store(true, Ordering::Relaxed);
        }
        let mut response = HttpResponse::new(received.body.into());
        *response.status_mut() = received.status;
        *response.headers_mut() = received.headers;
        Ok(response)
    }
}

impl HttpService for Transport {
    fn call<'a, 'b>(
        &'a self,
        request: HttpRequest,
    ) -> BoxFuture<'b, Result<HttpResponse, HttpError>>
    where
        'a: 'b,
        Self: 'b,
    {
        Box::pin(async move {
            self.send(request).await.map_err(|fault| HttpError::new(HttpErrorKind::Unknown, fault))
        })
    }
}

impl HttpConnector for Transport {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

impl fmt::Debug for Transport {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Transport")
    }
}

#[cfg(test)]
mod tests {
    use node_base::Duration;

    use super::{classify, next_pause};

    #[test]
    fn an_error_response_is_blamed_on_its_cause() {
        for (status, body, expected) in [
            (404, "<Code>NoSuchKey</Code>", "Missing"),
            (404, "<h1>A proxy's page</h1>", "Other("),
            (404, "<Code>NoSuchBucket</Code>", "NoBucket"),
            (403, "<Code>AccessDenied</Code>", "Denied("),
            (403, "<Code>QuotaExceeded</Code>", "Full("),
            (403, "<Code>RequestTimeTooSkewed</Code>", "the clock"),
            (403, "<Code>InvalidObjectState</Code>", "storage class"),
            (400, "<Code>ExpiredToken</Code>", "session token"),
            (403, "<Code>RetentionPolicyNotMet</Code>", "Locked("),
            (400, "<Message>Object is WORM protected</Message>", "Locked("),
            (507, "", "Full("),
            (501, "", "Other("),
            (503, "<Code>", "Unreachable("),
        ] {
            assert!(classify(status, body).to_string().contains(expected), "{status} {body}");
        }
    }

    #[test]
    fn pauses_grow_and_follow_the_server_within_the_limit() {
        for (failures, requested, remaining, expected_ms) in [
            (0, None, 300, Some(200)),
            (4, None, 300, Some(3_200)),
            (40, None, 300, Some(15_000)),
            (0, Some(60), 300, Some(60_000)),
            (0, Some(u64::MAX), 300, None),
            (4, None, 3, None),
        ] {
            let requested = requested.map(Duration::from_secs);
            let pause = next_pause(failures, requested, Duration::from_secs(remaining));
            assert_eq!(pause, expected_ms.map(Duration::from_millis), "{failures} {requested:?}");
        }
    }
}
