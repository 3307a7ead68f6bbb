//! Sends a request with retries, failover and token renewal.
//!
//! All attempts share one idempotency key, so a write takes effect at most once.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use futures_util::stream;
use node_base::Duration;
use reqwest::header::{HOST, RETRY_AFTER, USER_AGENT};
use reqwest::{Method, Response, Url};
use serde::de::DeserializeOwned;
use tracing::debug;

use crate::auth::Renewal;
use crate::body::BodyReader;
use crate::call::{Call, Payload};
use crate::error::{CallError, Refusal};
use crate::retry::{Failure, Next};
use crate::throttle::Slot;
use crate::timeout::{response_timeout, within};
use crate::{Client, Counters, Route, transport};

/// A longer error body cannot be from ScaiDrive, and is ignored.
const ERROR_BODY_MAX: usize = 1 << 20;
/// A compressed response that is read into memory may expand to this many bytes.
const EXPANDED_MAX: u64 = 256 << 20;
/// Attempts per address after [`Call::briefly`].
const BRIEF_ATTEMPTS_MAX: u32 = 3;
const RETRY_AFTER_MAX: Duration = Duration::from_secs(120);

/// The state of a request across its attempts.
struct RetryState {
    call: Call,
    attempts: u32,
    /// How often it may still be repeated with another token.
    renewals_left: u8,
    /// The address of the latest attempt.
    address_index: usize,
    /// Its body may still be sent compressed.
    may_compress: bool,
}

/// What the server returns in place of an item that the caller may write and not read.
#[derive(serde::Deserialize)]
#[serde(deny_unknown_fields)]
struct IdOnly {
    id: String,
}

impl Client {
    /// Sends a request and parses its JSON response.
    ///
    /// # Errors
    /// The server rejected the request, or all attempts failed.
    pub async fn ask<T: DeserializeOwned>(&self, call: Call) -> Result<T, CallError> {
        let name = call.name();
        let body = self.fetch_body(&mut self.begin(call.accepting_zstd())).await?;
        serde_json::from_slice(&body).map_err(|source| match serde_json::from_slice(&body) {
            Ok(IdOnly { id }) => CallError::Hidden { id },
            Err(_) => CallError::Unreadable { call: name, source },
        })
    }

    /// Sends a request and discards the response body.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn tell(&self, call: Call) -> Result<(), CallError> {
        self.fetch_body(&mut self.begin(call)).await.map(drop)
    }

    /// Sends a call and returns the response body as it is.
    pub(crate) async fn bytes(&self, call: Call) -> Result<Vec<u8>, CallError> {
        self.fetch_body(&mut self.begin(call)).await
    }

    /// Sends a deletion. If a retry finds the item gone, an earlier attempt has deleted it.
    pub(crate) async fn remove(&self, call: Call) -> Result<(), CallError> {
        self.remove_with_body(call).await.map(drop)
    }

    /// The same, returning the response body. It is empty if an earlier attempt deleted the item.
    pub(crate) async fn remove_with_body(&self, call: Call) -> Result<Vec<u8>, CallError> {
        let mut state = self.begin(call);
        match self.fetch_body(&mut state).await {
            Err(error) if state.attempts > 1 && matches!(error.status(), Some(404 | 410)) => {
                Ok(Vec::new())
            }
            other => other,
        }
    }

    /// Sends a request, and returns the successful response with its body unread.
    pub(crate) async fn send(&self, call: Call) -> Result<Response, CallError> {
        self.send_with_retries(&mut self.begin(call)).await
    }

    /// The same for file content, which waits for its turn under a download limit. If the
    /// limit drops meanwhile, a request that `is_resizable` is not sent and counts as truncated.
    pub(crate) async fn request_content(
        &self,
        call: Call,
        is_resizable: bool,
    ) -> Result<Response, CallError> {
        let Some(network) = &self.0.network else { return self.send(call).await };
        let sized_for = network.download().request_max();
        let slot = network.download().admit_content().await;
        if is_resizable && network.download().request_max() < sized_for / 2 {
            return Err(CallError::Truncated { call: call.name() });
        }
        let mut response = self.send(call).await?;
        response.extensions_mut().insert(slot);
        Ok(response)
    }

    fn begin(&self, mut call: Call) -> RetryState {
        if call.needs_key {
            call.headers.push(("idempotency-key", format!("{:032x}", self.0.machine.random())));
        }
        RetryState { call, attempts: 0, renewals_left: 2, address_index: 0, may_compress: true }
    }

    /// Returns the body of a successful response. An interrupted body is retried like no response.
    async fn fetch_body(&self, state: &mut RetryState) -> Result<Vec<u8>, CallError> {
        loop {
            let response = self.send_with_retries(state).await?;
            match self.body(response).await {
                Ok(body) => return Ok(body),
                Err(error) => self.wait_for_retry(state, error).await?,
            }
        }
    }

    async fn send_with_retries(&self, state: &mut RetryState) -> Result<Response, CallError> {
        let mut slot = Slot::default();
        loop {
            // The token is read afterwards, because it could expire in the queue.
            if let Some(network) = &self.0.network {
                slot = Box::pin(network.upload().admit_body(&state.call.payload, slot)).await;
            }
            state.attempts += 1;
            state.address_index = self.0.current.load(Ordering::Relaxed);
            let address = &self.0.addresses[state.address_index % self.0.addresses.len()];
            let token = self.credentials().access_token.filter(|_| !state.call.is_anonymous);
            let compressed = match state.may_compress {
                true => Box::pin(self.compress_request(state.address_index, &state.call)).await,
                false => None,
            };
            let call = compressed.as_ref().unwrap_or(&state.call);
            let attempt = Box::pin(self.attempt(address, call, token.as_deref(), &slot));
            let result = match self.is_untried(state.address_index) {
                true => Box::pin(self.first_attempt(state.address_index, call, attempt)).await,
                false => Some(attempt.await),
            };
            let Some(result) = result else {
                // No write was sent, so a later 404 is not the result of this attempt.
                state.attempts -= 1;
                continue;
            };
            let error = match result {
                Ok(response) => {
                    self.note_accepted_encodings(state.address_index, &state.call, &response);
                    return Ok(response);
                }
                Err(error) => error,
            };
            // A proxy, or another node behind the same address, may reject a compressed body,
            // and may close the connection before it has read all of it.
            if compressed.is_some() && !matches!(error.status(), Some(401 | 429 | 503)) {
                state.may_compress = false;
                if matches!(error.status(), Some(400 | 413 | 415 | 422)) {
                    continue;
                }
            }
            if error.status() == Some(401) && state.renewals_left > 0 && !state.call.is_anonymous {
                state.renewals_left = match self.renew(token.as_deref()).await? {
                    // A token from another call or process may have expired too.
                    Renewal::Adopted => state.renewals_left - 1,
                    Renewal::Issued => 0,
                    Renewal::Ended => return Err(error),
                };
                continue;
            }
            self.wait_for_retry(state, error).await?;
        }
    }

    /// Waits until the next attempt is due, or returns `error` if there is none.
    async fn wait_for_retry(&self, state: &RetryState, error: CallError) -> Result<(), CallError> {
        let RetryState { call, attempts, address_index, .. } = state;
        let failure = match &error {
            CallError::Refused(refusal) => Failure::Refused(refusal),
            _ => Failure::Connection,
        };
        let jitter = self.0.machine.random() as u64;
        let addresses = self.0.addresses.len();
        let mut policy = self.0.retry_policy;
        // A proxy's error says nothing about the requested item.
        if call.brief && matches!(failure, Failure::Refused(by) if by.code().is_some()) {
            policy.attempts = policy.attempts.min(BRIEF_ATTEMPTS_MAX);
        }
        // A wrong certificate or protocol does not go away, so each address is tried only once.
        if error.tls_problem().is_some() {
            policy.attempts = 1;
        }
        let next = policy.after(*attempts, &failure, call.is_idempotent, addresses, jitter);
        let Next::Again { pause, fail_over } = next else { return Err(error) };
        debug!(call = call.name(), %error, ?pause, "retrying");
        if fail_over {
            // Of concurrent requests that fail at one address, only the first advances it.
            let _ = self.0.current.compare_exchange(
                *address_index,
                (address_index + 1) % addresses,
                Ordering::Relaxed,
                Ordering::Relaxed,
            );
        }
        if !pause.is_zero() {
            self.0.machine.pause(pause).await;
        }
        Ok(())
    }

    pub(crate) async fn attempt(
        &self,
        address: &Url,
        call: &Call,
        token: Option<&str>,
        slot: &Slot,
    ) -> Result<Response, CallError> {
        let url = if call.is_external { address.clone() } else { target(address, call) };
        let mut headers = Vec::new();
        headers.extend(token.map(|token| ("authorization", format!("Bearer {token}"))));
        headers.extend_from_slice(&call.headers);
        if self.0.is_importing.load(Ordering::Relaxed) {
            headers.push((api_types::v1::import::IMPORT_HEADER, "true".to_owned()));
        }
        if let Some((_, kind)) = call.payload.parts() {
            headers.push(("content-type", kind.to_owned()));
            headers.push(("content-length", call.payload.len().to_string()));
        }
        let counters = &self.0.counters;
        let has_progressed = Arc::new(AtomicBool::new(false));
        let body = match &call.payload {
            payload if let (Some(_), Some((parts, _))) = (&self.0.network, payload.parts()) => {
                Some(self.paced_body(parts, slot, Arc::clone(&has_progressed)))
            }
            Payload::Empty => None,
            Payload::Whole(bytes, _) => {
                counters.sent.fetch_add(bytes.len() as u64, Ordering::Relaxed);
                Some(bytes.clone().into())
            }
            Payload::Parts(parts, _) => Some(streamed(parts.clone(), Arc::clone(counters))),
        };
        let mut pending = self.dispatch(call.method.clone(), url, headers, body);
        let response = loop {
            match within(&*self.0.machine, response_timeout(call.payload.len()), &mut pending).await
            {
                Some(response) => break response,
                None if has_progressed.swap(false, Ordering::Relaxed) => {}
                None => return Err(CallError::Silent),
            }
        };
        let response = response.map_err(|source| CallError::Unreachable {
            address: address.as_str().trim_end_matches('/').to_owned(),
            source: source.without_url(),
        })?;
        if response.status().is_success() {
            return Ok(response);
        }
        let error = CallError::Refused(Box::new(self.refusal(response).await));
        // After a tenant's move, a connection that is kept alive would still lead to the source.
        if let Route::Sockets(connections) = &self.0.route
            && error.is_suspended()
        {
            connections.expire();
        }
        Err(error)
    }

    fn dispatch(
        &self,
        method: Method,
        url: Url,
        headers: Vec<(&'static str, String)>,
        body: Option<reqwest::Body>,
    ) -> BoxFuture<'_, reqwest::Result<Response>> {
        match &self.0.route {
            Route::Sockets(connections) => {
                let mut request = connections.current(self.0.network.as_ref()).request(method, url);
                for (name, value) in headers {
                    request = request.header(name, value);
                }
                if let Some(body) = body {
                    request = request.body(body);
                }
                Box::pin(request.send())
            }
            Route::Transport { transport, user_agent } => {
                let mut head = http::Request::builder().method(method).uri(url.as_str());
                head = head.header(HOST, url.authority()).header(USER_AGENT, user_agent);
                for (name, value) in headers {
                    head = head.header(name, value);
                }
                Box::pin(transport::send(&**transport, head, body))
            }
        }
    }

    async fn refusal(&self, response: Response) -> Refusal {
        let status = response.status().as_u16();
        let seconds = response.headers().get(RETRY_AFTER).and_then(|value| value.to_str().ok());
        let retry_after = seconds.and_then(node_base::backoff::retry_after);
        let retry_after = retry_after.map(|pause| pause.min(RETRY_AFTER_MAX));
        let body = match response.content_length() {
            Some(len) if len > ERROR_BODY_MAX as u64 => None,
            _ => self.body_up_to(response, ERROR_BODY_MAX).await,
        };
        let bytes = body.unwrap_or_default();
        let body = serde_json::from_slice(&bytes).ok();
        let oauth = serde_json::from_slice(&bytes).ok();
        Refusal { status, body, oauth, retry_after }
    }

    async fn body_up_to(&self, response: Response, max: usize) -> Option<Vec<u8>> {
        let (mut reader, mut body) = (BodyReader::new(self, response, max as u64), Vec::new());
        while let Some(part) = reader.next().await.ok()? {
            body.extend_from_slice(&part);
            if body.len() > max {
                return None;
            }
        }
        Some(body)
    }

    pub(crate) async fn body(&self, response: Response) -> Result<Vec<u8>, CallError> {
        let (mut reader, mut body) = (BodyReader::new(self, response, EXPANDED_MAX), Vec::new());
        while let Some(part) = reader.next().await? {
            body.extend_from_slice(&part);
        }
        Ok(body)
    }
}

fn target(address: &Url, call: &Call) -> Url {
    let mut url = address.clone();
    // Addresses with a host always have a path: see `addresses`.
    if let Ok(mut path) = url.path_segments_mut() {
        path.pop_if_empty().extend(["api", "v1"]).extend(&call.segments);
    }
    url.set_query(Some(call.query.as_str()).filter(|query| !query.is_empty()));
    url
}

fn streamed(parts: Vec<Bytes>, counters: Arc<Counters>) -> reqwest::Body {
    reqwest::Body::wrap_stream(stream::iter(parts.into_iter().map(move |part| {
        counters.sent.fetch_add(part.len() as u64, Ordering::Relaxed);
        Ok::<_, std::convert::Infallible>(part)
    })))
}
