//! The middleware around every request: request id, size limits, body timeout, idempotent replay,
//! ETag conditions, error bodies, metrics and the log line.
//!
//! Every request gets a response with a request id, even if its handler panics.

use std::convert::Infallible;
use std::pin::Pin;
use std::task::{Context, Poll};

use api_types::v1::error::ErrorCode;
use api_types::v1::reason::{Reason, UNKNOWN_ROUTE};
use axum::body::Body;
use axum::extract::{DefaultBodyLimit, MatchedPath, Request, State};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use futures_util::FutureExt;
use http::{HeaderValue, Method, StatusCode, header};
use hyper::body::{Frame, SizeHint};
use node_base::{Duration, TenantId};
use node_world::{BoxFuture, Instant, World};
use tower::{Layer, ServiceExt, service_fn};

use crate::cors::{self, CorsScope};
use crate::error::ApiError;
use crate::etag::EntityTags;
use crate::idempotency::{self, ReplaySlot};
use crate::page::brand;
use crate::proxy::ClientAddress;
use crate::request::RequestTenant;
use crate::serve::PeerAddress;
use crate::state::HttpState;
use crate::{compression, decompress, language, limits, response_log};

const UNKNOWN_PATH: &str =
    "No endpoint matches this URL. API paths start with /api/v1; see /api/docs for the list.";
const REPEATED_PREFIX: &str = "The URL contains /api/v1 twice. Remove /api/v1 from the server URL \
                               in your client, which adds it itself.";

/// Gives an error response its body.
pub type ErrorRenderer = fn(Response) -> Response;

/// How the protocol at a URL wants its responses finished.
#[derive(Default)]
pub struct ResponseStyle {
    /// Replaces the JSON errors of the API.
    pub render_error: Option<ErrorRenderer>,
    /// Changes an error's status for the given user agent. Metrics and logs keep the real status.
    pub adapt_status: Option<fn(&HeaderValue, &mut Response)>,
    /// The URL contains a link's token.
    pub is_url_secret: bool,
    /// The page shows the brand that anyone may see.
    pub is_sign_in_page: bool,
    pub cors: CorsScope,
}

/// The state of [`around`].
#[derive(Clone)]
pub struct LayerState {
    pub state: HttpState,
    /// Selects the style by the request's path and the pattern of its route.
    pub style: fn(&str, Option<&str>) -> ResponseStyle,
}

impl LayerState {
    /// For a router whose errors are all JSON.
    pub fn json(state: &HttpState) -> Self {
        Self { state: state.clone(), style: |_, _| ResponseStyle::default() }
    }
}

/// Wraps every request of the public listener. The steps share one layer, because each layer
/// clones all the layers within it for every request.
pub async fn around_public(
    State(layer): State<LayerState>,
    request: Request,
    next: Next,
) -> Response {
    if layer.state.settings.cors_origins.is_empty()
        && !request.headers().contains_key(header::ORIGIN)
    {
        return serve_public(layer, request, next).await;
    }
    Box::pin(serve_with_cors(layer, request, next)).await
}

/// Adds the CORS headers last, so that a page can read the errors of every other step.
async fn serve_with_cors(layer: LayerState, mut request: Request, next: Next) -> Response {
    let route = request.extensions().get::<MatchedPath>().map(MatchedPath::as_str);
    let scope = (layer.style)(request.uri().path(), route).cors;
    let state = &layer.state;
    let server = &state.settings.cors_origins;
    let cors = cors::prepare(&state.ops, server, &state.public_url, scope, &mut request).await;
    let Some(cors) = cors else {
        return serve_public(layer, request, next).await;
    };
    if request.method() == Method::OPTIONS {
        // The CORS layer responds by itself. The response still gets an id, and is counted.
        let respond = |request: Request| -> BoxFuture<Response> {
            Box::pin(cors.layer(next).oneshot(request).map(|result| {
                let Ok(response) = result;
                response
            }))
        };
        return Box::pin(run(&layer, request, respond)).await;
    }
    let serve = move |request: Request| -> BoxFuture<Result<Response, Infallible>> {
        Box::pin(serve_public(layer.clone(), request, next.clone()).map(Ok))
    };
    let served: BoxFuture<Result<Response, Infallible>> =
        Box::pin(cors.layer(service_fn(serve)).oneshot(request));
    let Ok(response) = served.await;
    response
}

async fn serve_public(layer: LayerState, request: Request, next: Next) -> Response {
    let state = &layer.state;
    let limited = |request| limits::around(state, request, |request| next.run(request));
    let decoded = |request| Box::pin(decompress::around(state, request, limited));
    let language = language::requested(request.headers());
    let handled = |request| {
        let response = language::CURRENT.scope(language, Box::pin(run(&layer, request, decoded)));
        brand::CURRENT.scope(std::cell::RefCell::default(), response)
    };
    compression::around(state, request, handled).await
}

/// Wraps every request of a listener without rate limits and compression.
pub async fn around(State(layer): State<LayerState>, request: Request, next: Next) -> Response {
    Box::pin(run(&layer, request, |request| next.run(request))).await
}

async fn run<F: Future<Output = Response>>(
    layer: &LayerState,
    mut request: Request,
    next: impl FnOnce(Request) -> F,
) -> Response {
    let state = &layer.state;
    let id = request_id(&request, &state.world);
    let (method, started) = (request.method().clone(), state.world.now());
    let route = request.extensions().get::<MatchedPath>().cloned();
    let path = route.as_ref().map(MatchedPath::as_str);
    let is_admin_call = request.extensions().get::<crate::request::AdminCall>().is_some();
    add_client_address(state, &mut request);
    // A route that reads its body without naming a limit fails at the first byte.
    DefaultBodyLimit::max(0).apply(&mut request);
    let request_tenant = RequestTenant::default();
    request.extensions_mut().insert(request_tenant.clone());
    let warning = crate::json::FieldWarning::default();
    request.extensions_mut().insert(warning.clone());
    let slot = ReplaySlot::default();
    request.extensions_mut().insert(slot.clone());
    let limit = Duration::from_secs(state.settings.body_idle_seconds);
    let request = request.map(|body| Body::new(TimeoutBody::new(body, state.world.clone(), limit)));
    let if_none_match = request.headers().get(header::IF_NONE_MATCH).cloned();
    let if_match = request.headers().get(header::IF_MATCH).cloned();
    let style = (layer.style)(request.uri().path(), path);
    let agent = style.adapt_status.and_then(|_| request.headers().get(header::USER_AGENT).cloned());
    if style.is_sign_in_page {
        Box::pin(brand::show(&state.ops, api_ops::meta::query::brand::public)).await;
    }
    // Sign-in routes read their query strings by the rules of OAuth.
    let is_rest = path.is_some_and(|it| it.starts_with("/api/v1/") && !it.contains("/auth/"));
    let query = request.uri().query().filter(|_| is_rest).map(str::to_owned);
    let is_web_app = request.headers().contains_key(header::COOKIE)
        && path.is_some_and(|it| it.starts_with("/api/v1/"));
    let repeats_prefix = request.uri().path().starts_with("/api/v1/api/v1");
    let response = match check_header_sizes(&request) {
        Ok(()) if repeats_prefix => {
            ApiError::new(ErrorCode::NotFound, REPEATED_PREFIX).into_response()
        }
        Ok(()) => {
            let handled = std::panic::AssertUnwindSafe(next(request)).catch_unwind().await;
            handled.unwrap_or_else(|_| report_panic(&id))
        }
        Err(error) => error.into_response(),
    };
    warning.check_query(&query.filter(|_| response.status().is_success()).unwrap_or_default());
    let response = match slot.keyed_call() {
        Some(call) => Box::pin(idempotency::store_or_replay(state, call, response)).await,
        None => response,
    };
    let response = check_if_match(response, &method, if_match.as_ref());
    let response = check_if_none_match(response, &method, if_none_match.as_ref());
    count_quota_rejection(state, &response);
    let mut response = match style.render_error {
        Some(render_error) => render_error(response),
        None => render(response, &method, &id, request_tenant.tenant()),
    };
    if style.is_url_secret {
        keep_url_secret(&mut response);
    }
    response.headers_mut().extend(warning.header().map(|value| (header::WARNING, value)));
    add_common_headers(&mut response, &id, is_web_app);
    let path = path.unwrap_or("unmatched");
    let took = state.world.now().since(started);
    if is_admin_call {
        state.metrics.admin_request(&method, path, response.status());
    } else {
        state.metrics.request(&method, path, response.status(), took);
        response = response_log::record(&method, path, response);
    }
    tracing::debug!(%method, path, status = response.status().as_u16(), request_id = %id, ?took);
    if let Some((adapt_status, agent)) = style.adapt_status.zip(agent) {
        adapt_status(&agent, &mut response);
    }
    response
}

fn add_client_address(state: &HttpState, request: &mut Request) {
    if let Some(peer) = request.extensions().get::<PeerAddress>() {
        let client = state.trusted_proxies.client(peer.ip(), request.headers());
        request.extensions_mut().insert(ClientAddress(Some(client)));
    }
}

fn count_quota_rejection(state: &HttpState, response: &Response) {
    let code = response.extensions().get::<ApiError>().map(|error| error.code);
    state.metrics.quota_rejections.inc_by(u64::from(code == Some(ErrorCode::QuotaExceeded)));
}

fn report_panic(id: &str) -> Response {
    tracing::error!(request_id = %id, "a handler panicked");
    let message = "Internal server error. Report it to your administrator with the request id.";
    ApiError::new(ErrorCode::Internal, message).into_response()
}

/// Headers above `HEADER_BYTES_MAX` close the connection before these limits are checked.
const URL_MAX: usize = 24 << 10;
const HEADERS_MAX: usize = 32 << 10;

fn check_header_sizes(request: &Request) -> Result<(), ApiError> {
    let url = request.uri().path_and_query().map_or(0, |url| url.as_str().len());
    if url > URL_MAX {
        return Err(ApiError::new(
            ErrorCode::UriTooLong,
            "The URL is too long. The limit is 24 KiB. Send long values in the body: a search with \
             POST, and an upload's attributes in a multipart form.",
        ));
    }
    let headers = request.headers().iter();
    let length: usize = headers.map(|(name, value)| name.as_str().len() + value.len() + 4).sum();
    if length > HEADERS_MAX {
        return Err(ApiError::new(
            ErrorCode::HeadersTooLarge,
            "The request headers are too large. The limit is 32 KiB.",
        ));
    }
    Ok(())
}

/// Applies `If-Match` to a read. For a write, the state machine checks it atomically.
fn check_if_match(response: Response, method: &Method, if_match: Option<&HeaderValue>) -> Response {
    let is_read = matches!(*method, Method::GET | Method::HEAD) && response.status().is_success();
    let Some(if_match) = if_match.filter(|_| is_read) else { return response };
    let Some(tag) = response.headers().get(header::ETAG) else { return response };
    if EntityTags::parse(if_match).matches_strongly(tag.to_str().unwrap_or_default()) {
        return response;
    }
    let message =
        "The resource's ETag does not match If-Match. Fetch it again for the current ETag.";
    ApiError::new(ErrorCode::PreconditionFailed, message).into_response()
}

/// Turns a response into 304 if the client already has it.
fn check_if_none_match(
    response: Response,
    method: &Method,
    if_none_match: Option<&HeaderValue>,
) -> Response {
    let is_read = matches!(*method, Method::GET | Method::HEAD);
    let Some(if_none_match) = if_none_match.filter(|_| is_read) else {
        return response;
    };
    let tag = response.headers().get(header::ETAG).and_then(|tag| tag.to_str().ok());
    let Some(tag) = tag.filter(|_| response.status().is_success()) else { return response };
    if !EntityTags::parse(if_none_match).matches_weakly(tag) {
        return response;
    }
    let (mut parts, _) = response.into_parts();
    parts.status = StatusCode::NOT_MODIFIED;
    parts.headers.remove(header::CONTENT_LENGTH);
    parts.headers.remove(header::CONTENT_TYPE);
    Response::from_parts(parts, Body::empty())
}

fn add_common_headers(response: &mut Response, id: &str, is_web_app: bool) {
    let headers = response.headers_mut();
    if let Ok(value) = HeaderValue::from_str(id) {
        headers.insert("x-request-id", value);
    }
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    // Only the client may cache a response, and it must revalidate.
    let revalidated = HeaderValue::from_static("private, no-cache");
    let caching = headers.entry(header::CACHE_CONTROL).or_insert(revalidated);
    // The web app cannot erase the browser's cache at a sign-out or a wipe.
    if is_web_app && *caching == "private, no-cache" {
        *caching = HeaderValue::from_static("private, no-store");
    }
}

/// Returns the client's `X-Request-Id` if that is valid, otherwise a random id.
fn request_id(request: &Request, world: &World) -> String {
    let given = request.headers().get("x-request-id").and_then(|value| value.to_str().ok());
    let is_valid = |id: &&str| {
        (1..=64).contains(&id.len())
            && id.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte))
    };
    given.filter(is_valid).map_or_else(|| format!("{:032x}", world.random()), str::to_owned)
}

/// Writes the JSON body of an error response.
fn render(mut response: Response, method: &Method, id: &str, tenant: Option<TenantId>) -> Response {
    let status = response.status();
    if !status.is_client_error() && !status.is_server_error() {
        return response;
    }
    let error = response.extensions_mut().remove::<ApiError>();
    let Some(error) = error.or_else(|| framework_error(&response)) else { return response };
    let body = error.to_json(id, tenant);
    let (mut parts, _) = response.into_parts();
    parts.status = error.status();
    parts.headers.remove(header::CONTENT_LENGTH);
    let json = HeaderValue::from_static("application/json");
    parts.headers.insert(header::CONTENT_TYPE, json);
    let body = if method == Method::HEAD { Body::empty() } else { Body::from(body) };
    Response::from_parts(parts, body)
}

/// Keeps a URL that contains a link's token out of referrers, search engines and caches.
fn keep_url_secret(response: &mut Response) {
    let headers = response.headers_mut();
    headers.insert(header::REFERRER_POLICY, HeaderValue::from_static("no-referrer"));
    headers.insert("x-robots-tag", HeaderValue::from_static("noindex, nofollow"));
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("private, no-store"));
}

/// Converts axum's plain-text errors. Returns `None` for HTML pages and OAuth errors.
pub fn framework_error(response: &Response) -> Option<ApiError> {
    let kind = response.headers().get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok());
    if kind.is_some_and(|kind| !kind.starts_with("text/plain")) {
        return None;
    }
    let (code, message) = match response.status() {
        StatusCode::NOT_FOUND => {
            let error = ApiError::new(ErrorCode::NotFound, UNKNOWN_PATH);
            return Some(error.because(Reason::new(UNKNOWN_ROUTE)));
        }
        StatusCode::METHOD_NOT_ALLOWED => (
            ErrorCode::MethodNotAllowed,
            "This endpoint does not support this HTTP method. See the Allow header.",
        ),
        StatusCode::PAYLOAD_TOO_LARGE => {
            (ErrorCode::PayloadTooLarge, "The request body is too large.")
        }
        StatusCode::URI_TOO_LONG => (ErrorCode::UriTooLong, "The URL is too long."),
        StatusCode::UNSUPPORTED_MEDIA_TYPE => (
            ErrorCode::UnsupportedMediaType,
            "This endpoint does not support the request's Content-Type.",
        ),
        StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE => {
            (ErrorCode::HeadersTooLarge, "The request headers are too large.")
        }
        StatusCode::BAD_REQUEST => (
            ErrorCode::BadRequest,
            "The request is malformed. Check the URL and its percent-encoding.",
        ),
        StatusCode::UPGRADE_REQUIRED => {
            (ErrorCode::BadRequest, "This endpoint requires a WebSocket connection.")
        }
        _ => return None,
    };
    Some(ApiError::new(code, message))
}

/// Without a minimum average rate, an occasional byte would hold a connection for days.
const BYTES_PER_SECOND_MIN: u64 = 1 << 10;

/// A request body that fails if it stalls or arrives too slowly. Waiting uses up a time budget, and
/// arriving bytes refill it up to `limit`. Time spent in the handler does not count.
struct TimeoutBody {
    body: Body,
    world: World,
    limit: Duration,
    budget: Duration,
    /// The start of the current wait, and its timeout.
    waiting: Option<(Instant, BoxFuture<()>)>,
}

impl TimeoutBody {
    fn new(body: Body, world: World, limit: Duration) -> Self {
        Self { body, world, limit, budget: limit, waiting: None }
    }

    fn record_arrival(&mut self, bytes: usize) {
        if let Some((since, _)) = self.waiting.take() {
            self.budget = self.budget.saturating_sub(self.world.now().since(since));
        }
        let earned = Duration::from_micros(bytes as u64 * 1_000_000 / BYTES_PER_SECOND_MIN);
        self.budget = (self.budget + earned).min(self.limit);
    }
}

#[derive(Debug, thiserror::Error)]
#[error("the rest of the body did not come")]
struct BodyTimeout;

impl hyper::body::Body for TimeoutBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        if let Poll::Ready(frame) = Pin::new(&mut self.body).poll_frame(context) {
            let data = frame.as_ref().and_then(|frame| frame.as_ref().ok()?.data_ref());
            let bytes = data.map_or(0, Bytes::len);
            self.record_arrival(bytes);
            return Poll::Ready(frame);
        }
        let (world, budget) = (self.world.clone(), self.budget);
        let (_, end) = self.waiting.get_or_insert_with(|| {
            (world.now(), Box::pin(async move { world.sleep(budget).await }))
        });
        match end.as_mut().poll(context) {
            Poll::Ready(()) => Poll::Ready(Some(Err(axum::Error::new(BodyTimeout)))),
            Poll::Pending => Poll::Pending,
        }
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
