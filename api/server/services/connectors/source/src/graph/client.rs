//! Requests to Microsoft Graph: app-only sign-in, throttling and retries.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use api_egress::header::{AUTHORIZATION, CONTENT_TYPE, HeaderMap, HeaderValue, USER_AGENT};
use api_egress::{
    EgressClient, EgressError, EgressPolicy, Method, RemainingBody, Request, Response, Url,
};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::sync::Semaphore;

use super::types::Page;
use crate::config::SharePointConfig;
use crate::error::{ErrorKind, SourceError};
use crate::runtime;
use crate::sign_in::SignInGate;

/// SharePoint gives priority to requests that name their program in this form.
const PROGRAM: &str = concat!("ISV|ScaiDrive|ScaiDrive/", env!("CARGO_PKG_VERSION"));
const REQUESTS_AT_ONCE: usize = 8;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(300);
const RESPONSE_BYTES_MAX: usize = 16 << 20;
const ATTEMPTS_MAX: u32 = 5;
/// A longer pause ends the run instead of being waited out.
const WAIT_MAX: Duration = Duration::from_secs(60);
const PAUSE_SECONDS_MAX: u64 = 86_400;
/// With fewer resource units left, requests pause until the budget is renewed.
const UNITS_RESERVED: u64 = 50;
const TOKEN_MARGIN: Duration = Duration::from_secs(300);
const PAGES_MAX: usize = 100;
const MESSAGE_CHARS_MAX: usize = 300;

/// When each app may send again. Graph throttles per app and tenant, so all connectors of this
/// process that use one app pause together.
static PAUSES: Mutex<BTreeMap<[u8; 32], Instant>> = Mutex::new(BTreeMap::new());

fn pauses() -> MutexGuard<'static, BTreeMap<[u8; 32], Instant>> {
    PAUSES.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(super) struct Client {
    pub(super) config: SharePointConfig,
    http: EgressClient,
    /// Covers the secret, so that only its holder can cause a pause.
    app: [u8; 32],
    pub(super) gate: SignInGate,
    slots: Semaphore,
    /// By scope: Graph's, and that of the library's SharePoint host.
    tokens: tokio::sync::Mutex<BTreeMap<String, (HeaderValue, Instant)>>,
    /// Until when upload sessions are avoided, because SharePoint kept the app out of one.
    pub(super) sessions_refused_until: tokio::sync::Mutex<Option<Instant>>,
}

pub(super) fn request(method: Method, url: Url) -> Request {
    let mut headers = HeaderMap::new();
    headers.insert(USER_AGENT, HeaderValue::from_static(PROGRAM));
    let (timeout, response_bytes_max) = (REQUEST_TIMEOUT, RESPONSE_BYTES_MAX);
    Request { method, url, headers, body: Vec::new(), timeout, response_bytes_max }
}

pub(super) fn json_request(method: Method, url: Url, body: &Value) -> Request {
    let mut request = request(method, url);
    request.headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    request.body = body.to_string().into_bytes();
    request
}

pub(super) fn with_header(
    mut request: Request,
    name: &'static str,
    value: &str,
) -> Result<Request, SourceError> {
    let value = HeaderValue::from_str(value).map_err(|_| SourceError::malformed(name))?;
    request.headers.insert(name, value);
    Ok(request)
}

pub(super) fn header<'a>(response: &'a Response, name: &str) -> Option<&'a str> {
    response.headers.get(name)?.to_str().ok()
}

/// Appends path segments, which are escaped.
fn extend(base: &Url, segments: &[&str]) -> Url {
    let mut url = base.clone();
    if let Ok(mut path) = url.path_segments_mut() {
        path.pop_if_empty().extend(segments);
    }
    url
}

impl Client {
    pub(super) fn new(config: SharePointConfig, policy: EgressPolicy) -> Self {
        let SharePointConfig { graph_url, tenant_id, client_id, client_secret, .. } = &config;
        let app = format!("{graph_url}\n{tenant_id}\n{client_id}\n{}", client_secret.0);
        Self {
            app: blake3::hash(app.as_bytes()).into(),
            gate: SignInGate::of(&[config.login_url.as_str(), &app]),
            config,
            http: EgressClient::new(policy),
            slots: Semaphore::new(REQUESTS_AT_ONCE),
            tokens: tokio::sync::Mutex::default(),
            sessions_refused_until: tokio::sync::Mutex::default(),
        }
    }

    pub(super) fn url(&self, segments: &[&str]) -> Url {
        extend(&extend(&self.config.graph_url, &["v1.0"]), segments)
    }

    /// Parses a link to more results. The access token is never sent to another host.
    pub(super) fn link(&self, text: &str) -> Result<Url, SourceError> {
        let url = Url::parse(text).ok().filter(|u| u.origin() == self.config.graph_url.origin());
        url.ok_or_else(|| SourceError::malformed("link to the next page"))
    }

    /// Parses a download or upload URL, which can be on any host.
    pub(super) fn transfer_url(&self, text: &str) -> Result<Url, SourceError> {
        let is_safe = |url: &Url| ["https", self.config.graph_url.scheme()].contains(&url.scheme());
        Url::parse(text).ok().filter(is_safe).ok_or_else(|| SourceError::malformed("transfer URL"))
    }

    pub(super) async fn get<T: DeserializeOwned>(&self, url: Url) -> Result<T, SourceError> {
        parse(&self.send(request(Method::GET, url)).await?)
    }

    /// Returns all pages of a collection.
    pub(super) async fn list<T: DeserializeOwned>(&self, url: Url) -> Result<Vec<T>, SourceError> {
        let (mut all, mut url) = (Vec::new(), url);
        for _ in 0..PAGES_MAX {
            let page: Page<T> = self.get(url).await?;
            all.extend(page.value);
            let Some(next) = page.next_link else { return Ok(all) };
            url = self.link(&next)?;
        }
        Err(SourceError::new(ErrorKind::Other, format!("a list has more than {PAGES_MAX} pages")))
    }

    pub(super) async fn send(&self, mut request: Request) -> Result<Response, SourceError> {
        let received = Box::pin(self.stream_with_token(&mut request)).await?;
        complete(&request, received)
    }

    /// Sends a request with an access token for its own host, so no host sees another's token. A
    /// rejected token is renewed once.
    pub(super) async fn stream_with_token(
        &self,
        request: &mut Request,
    ) -> Result<(Response, Option<RemainingBody>), SourceError> {
        let token = Box::pin(self.token(&request.url, None)).await?;
        request.headers.insert(AUTHORIZATION, token.clone());
        let received = self.send_streaming(request).await?;
        if received.0.status != 401 {
            return Ok(received);
        }
        let token = Box::pin(self.token(&request.url, Some(&token))).await?;
        request.headers.insert(AUTHORIZATION, token);
        self.send_streaming(request).await
    }

    pub(super) async fn send_without_token(
        &self,
        request: &Request,
    ) -> Result<Response, SourceError> {
        complete(request, self.send_streaming(request).await?)
    }

    /// Sends a request without the token once any pause is over, and repeats it where that is safe.
    pub(super) async fn send_streaming(
        &self,
        request: &Request,
    ) -> Result<(Response, Option<RemainingBody>), SourceError> {
        let mut attempt = 0;
        loop {
            let slot = self.slots.acquire().await;
            self.wait_out_pause().await?;
            let result = Box::pin(self.http.send_streaming(request)).await;
            let result = result.map_err(SourceError::from);
            let backoff = backoff(attempt);
            attempt += 1;
            if let Some(pause) = result.as_ref().ok().and_then(|r| requested_pause(&r.0, backoff)) {
                self.pause(pause);
            }
            drop(slot);
            // A write that failed in another way may have taken effect.
            let may_repeat = request.method == Method::GET && attempt < 3;
            match result {
                Ok((response, _)) if is_throttled(&response) => {
                    if attempt >= ATTEMPTS_MAX {
                        return Err(throttled(self.remaining_pause()));
                    }
                }
                Ok((response, _))
                    if may_repeat && matches!(response.status.as_u16(), 500..=504) =>
                {
                    runtime::sleep(backoff).await;
                }
                Err(error) if may_repeat && error.kind == ErrorKind::Unreachable => {
                    runtime::sleep(backoff).await;
                }
                other => return other,
            }
        }
    }

    fn pause(&self, duration: Duration) {
        let now = runtime::now();
        let mut pauses = pauses();
        pauses.retain(|_, until| *until > now);
        let until = pauses.entry(self.app).or_insert(now);
        *until = (*until).max(now + duration);
    }

    fn remaining_pause(&self) -> Duration {
        let until = pauses().get(&self.app).copied();
        until.map_or(Duration::ZERO, |until| until.saturating_duration_since(runtime::now()))
    }

    async fn wait_out_pause(&self) -> Result<(), SourceError> {
        loop {
            match self.remaining_pause() {
                remaining if remaining.is_zero() => return Ok(()),
                remaining if remaining > WAIT_MAX => return Err(throttled(remaining)),
                remaining => runtime::sleep(remaining).await,
            }
        }
    }

    /// Returns the `Authorization` header for a URL, other than the `rejected` one.
    async fn token(
        &self,
        url: &Url,
        rejected: Option<&HeaderValue>,
    ) -> Result<HeaderValue, SourceError> {
        let is_graph = url.origin() == self.config.graph_url.origin();
        let scope = if is_graph {
            extend(&self.config.graph_url, &[".default"]).to_string()
        } else {
            format!("{}/.default", url.origin().ascii_serialization())
        };
        let mut tokens = self.tokens.lock().await;
        if let Some((value, expires)) = tokens.get(&scope)
            && runtime::now() < *expires
            && Some(value) != rejected
        {
            return Ok(value.clone());
        }
        // A refusal for SharePoint alone must not pause the sign-ins for Graph.
        let (value, expires) = if is_graph {
            self.gate.attempt(Box::pin(self.sign_in(&scope))).await?
        } else {
            self.gate.check().await?;
            Box::pin(self.sign_in(&scope)).await?
        };
        tokens.retain(|_, (_, until)| runtime::now() < *until);
        tokens.insert(scope, (value.clone(), expires));
        Ok(value)
    }

    async fn sign_in(&self, scope: &str) -> Result<(HeaderValue, Instant), SourceError> {
        #[derive(Deserialize)]
        struct Token {
            access_token: String,
            expires_in: u32,
        }
        let config = &self.config;
        let url = extend(&config.login_url, &[config.tenant_id.trim(), "oauth2", "v2.0", "token"]);
        let form = "application/x-www-form-urlencoded";
        let mut request = with_header(request(Method::POST, url), "content-type", form)?;
        request.body = url::form_urlencoded::Serializer::new(String::new())
            .append_pair("grant_type", "client_credentials")
            .append_pair("client_id", config.client_id.trim())
            .append_pair("client_secret", &config.client_secret.0)
            .append_pair("scope", scope)
            .finish()
            .into_bytes();
        let response = self.send_without_token(&request).await?;
        if response.status.is_client_error() {
            let message = format!(
                "the sign-in was rejected; check the tenant id, the client id and the secret ({})",
                detail(&response)
            );
            return Err(SourceError::new(ErrorKind::Authentication, message));
        }
        let token: Token = parse(&response)?;
        let value = HeaderValue::from_str(&format!("Bearer {}", token.access_token));
        let mut value = value.map_err(|_| SourceError::malformed("access token"))?;
        value.set_sensitive(true);
        let lifetime = Duration::from_secs(token.expires_in.into());
        Ok((value, runtime::now() + lifetime - TOKEN_MARGIN.min(lifetime / 2)))
    }
}

fn complete(
    request: &Request,
    received: (Response, Option<RemainingBody>),
) -> Result<Response, SourceError> {
    match received {
        (response, None) => Ok(response),
        _ => Err(EgressError::TooLarge(request.response_bytes_max).into()),
    }
}

/// Doubles from one second, with up to a quarter of a second of jitter.
pub(super) fn backoff(attempt: u32) -> Duration {
    let clock = runtime::wall_clock().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
    node_base::backoff::delay(Duration::from_secs(1), attempt, Duration::MAX)
        + Duration::from_micros((clock.subsec_micros() / 4).into())
}

fn is_throttled(response: &Response) -> bool {
    matches!(response.status.as_u16(), 429 | 503)
}

fn requested_pause(response: &Response, backoff: Duration) -> Option<Duration> {
    let number = |name: &str| header(response, name)?.trim().parse::<u64>().ok();
    let seconds = |name: &str| {
        let pause = node_base::backoff::retry_after(header(response, name)?)?;
        Some(pause.min(Duration::from_secs(PAUSE_SECONDS_MAX)))
    };
    if is_throttled(response) {
        return Some(seconds("retry-after").unwrap_or(backoff));
    }
    seconds("ratelimit-reset")
        .filter(|_| number("ratelimit-remaining").is_some_and(|units| units < UNITS_RESERVED))
}

fn throttled(remaining: Duration) -> SourceError {
    let seconds = remaining.as_secs() + 1;
    let message = format!("SharePoint limits this app's requests for another {seconds} s");
    SourceError::new(ErrorKind::Throttled(remaining), message)
}

/// Returns the body of a successful response.
pub(super) fn parse<T: DeserializeOwned>(response: &Response) -> Result<T, SourceError> {
    if !response.status.is_success() {
        return Err(failure(response));
    }
    serde_json::from_slice(&response.body).map_err(|_| SourceError::malformed("JSON response"))
}

pub(super) fn failure(response: &Response) -> SourceError {
    let (kind, cause) = match response.status.as_u16() {
        401 => (
            ErrorKind::Authentication,
            "Graph rejects the app's token; check its application permissions and admin consent",
        ),
        403 => (ErrorKind::AccessDenied, "access is denied; check the app's permissions"),
        404 => (ErrorKind::NotFound, "SharePoint cannot find it"),
        409 => (ErrorKind::AlreadyExists, "SharePoint already has an item with this name"),
        412 => return SourceError::changed(),
        413 | 507 => (ErrorKind::Full, "the site's storage is full, or the file is too large"),
        423 => (ErrorKind::Locked, "the file is locked or checked out; the next run tries again"),
        502 | 504 => (ErrorKind::Unreachable, "SharePoint is unavailable"),
        _ => (ErrorKind::Other, "SharePoint reports an error"),
    };
    SourceError::new(kind, format!("{cause} ({})", detail(response)))
}

/// Returns the status, and the first line of the server's explanation.
pub(super) fn detail(response: &Response) -> String {
    let body: Value = serde_json::from_slice(&response.body).unwrap_or_default();
    let text = body["error"]["message"].as_str().or(body["error_description"].as_str());
    let status = response.status.as_u16();
    match text.and_then(|text| text.lines().next()) {
        Some(line) => {
            format!("HTTP {status}: {}", line.chars().take(MESSAGE_CHARS_MAX).collect::<String>())
        }
        None => format!("HTTP {status}"),
    }
}
