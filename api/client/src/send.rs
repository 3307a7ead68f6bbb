//! Sending a call until it is answered or hopeless.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use api_types::v1::error::{ErrorBody, ErrorCode, INDEX_BEHIND, KEY_UNAVAILABLE, LOCKED};
use api_types::v1::reason::WithReason;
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
use crate::silence::{patience, within};
use crate::throttle::Slot;
use crate::{Client, Counters, Route, transport};

/// A refusal is read up to here; more is not one of ours.
const REFUSAL_MAX: usize = 1 << 20;
/// A compressed response that is read into memory may expand to this many bytes.
const EXPANDED_MAX: u64 = 256 << 20;
/// Attempts of a brief call at each address.
const BRIEF_MAX: u32 = 3;
/// No server makes us wait longer than this before we say so.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(120);

/// A call that is on its way until it is answered.
struct Sending {
    call: Call,
    attempts: u32,
    /// How often it may still be repeated with another token.
    renewals_left: u8,
    /// The address that was asked last.
    asked: usize,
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
    /// Sends a call and reads its answer.
    ///
    /// # Errors
    /// What was refused, or stayed without an answer after all attempts.
    pub async fn ask<T: DeserializeOwned>(&self, call: Call) -> Result<T, CallError> {
        let name = call.name();
        let body = self.whole(&mut self.begin(call.accepting_zstd())).await?;
        serde_json::from_slice(&body).map_err(|source| match serde_json::from_slice(&body) {
            Ok(IdOnly { id }) => CallError::Hidden { id },
            Err(_) => CallError::Unreadable { call: name, source },
        })
    }

    /// Sends a call whose answer has no body.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn tell(&self, call: Call) -> Result<(), CallError> {
        self.whole(&mut self.begin(call)).await.map(drop)
    }

    /// Sends a call and returns the response body as it is.
    pub(crate) async fn bytes(&self, call: Call) -> Result<Vec<u8>, CallError> {
        self.whole(&mut self.begin(call)).await
    }

    /// Deletes: what a repeated attempt finds gone, an earlier one deleted.
    pub(crate) async fn remove(&self, call: Call) -> Result<(), CallError> {
        self.remove_with_body(call).await.map(drop)
    }

    /// The same, returning the response body. It is empty if an earlier attempt deleted the item.
    pub(crate) async fn remove_with_body(&self, call: Call) -> Result<Vec<u8>, CallError> {
        let mut sending = self.begin(call);
        match self.whole(&mut sending).await {
            Err(error) if sending.attempts > 1 && matches!(error.status(), Some(404 | 410)) => {
                Ok(Vec::new())
            }
            other => other,
        }
    }

    /// Sends a call; the answer is a good one, its body not yet read.
    pub(crate) async fn send(&self, call: Call) -> Result<Response, CallError> {
        self.answered(&mut self.begin(call)).await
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

    /// All attempts have one idempotency key, so that the call is done once.
    fn begin(&self, mut call: Call) -> Sending {
        if call.keyed {
            call.headers.push(("idempotency-key", format!("{:032x}", self.0.machine.random())));
        }
        Sending { call, attempts: 0, renewals_left: 2, asked: 0, may_compress: true }
    }

    /// The body of a good answer. One that breaks off is as good as none: the call is sent again.
    async fn whole(&self, sending: &mut Sending) -> Result<Vec<u8>, CallError> {
        loop {
            let answer = self.answered(sending).await?;
            match self.body(answer).await {
                Ok(body) => return Ok(body),
                Err(error) => self.await_next(sending, error).await?,
            }
        }
    }

    /// Sends a call until it gets a good answer, its body not yet read.
    async fn answered(&self, sending: &mut Sending) -> Result<Response, CallError> {
        let mut slot = Slot::default();
        loop {
            // The token is read afterwards, because it could expire in the queue.
            if let Some(network) = &self.0.network {
                slot = Box::pin(network.upload().admit_body(&sending.call.payload, slot)).await;
            }
            sending.attempts += 1;
            sending.asked = self.0.current.load(Ordering::Relaxed);
            let address = &self.0.addresses[sending.asked % self.0.addresses.len()];
            let token = self.credentials().access_token.filter(|_| !sending.call.open);
            let compressed = match sending.may_compress {
                true => Box::pin(self.compress_request(sending.asked, &sending.call)).await,
                false => None,
            };
            let call = compressed.as_ref().unwrap_or(&sending.call);
            let attempt = Box::pin(self.attempt(address, call, token.as_deref(), &slot));
            let result = match self.is_untried(sending.asked) {
                true => Box::pin(self.first_attempt(sending.asked, call, attempt)).await,
                false => Some(attempt.await),
            };
            let Some(result) = result else {
                // No write was sent, so a later 404 is not the result of this attempt.
                sending.attempts -= 1;
                continue;
            };
            let error = match result {
                Ok(answer) => {
                    self.note_accepted_encodings(sending.asked, &sending.call, &answer);
                    return Ok(answer);
                }
                Err(error) => error,
            };
            // An older node behind the same address takes a compressed body for a malformed one,
            // and may close the connection before it has read all of it.
            if compressed.is_some() && !matches!(error.status(), Some(401 | 429 | 503)) {
                sending.may_compress = false;
                if matches!(error.status(), Some(400 | 413 | 415 | 422)) {
                    continue;
                }
            }
            if error.status() == Some(401) && sending.renewals_left > 0 && !sending.call.open {
                sending.renewals_left = match self.renew(token.as_deref()).await? {
                    // A token from another call or process may have expired too.
                    Renewal::Adopted => sending.renewals_left - 1,
                    Renewal::Issued => 0,
                    Renewal::Ended => return Err(error),
                };
                continue;
            }
            self.await_next(sending, error).await?;
        }
    }

    /// Waits until the call is to be sent again. Where it is not, the failure is given back.
    async fn await_next(&self, sending: &Sending, error: CallError) -> Result<(), CallError> {
        let Sending { call, attempts, asked, .. } = sending;
        let failure = match &error {
            CallError::Refused(refusal) => Failure::Refused(refusal),
            _ => Failure::Connection,
        };
        let jitter = self.0.machine.random() as u64;
        let addresses = self.0.addresses.len();
        let mut patience = self.0.patience;
        // What a proxy answers says nothing about the thing itself.
        if call.brief && matches!(failure, Failure::Refused(by) if by.code().is_some()) {
            patience.attempts = patience.attempts.min(BRIEF_MAX);
        }
        // A wrong certificate or protocol does not go away, so each address is tried only once.
        if error.tls_problem().is_some() {
            patience.attempts = 1;
        }
        let next = patience.after(*attempts, &failure, call.harmless, addresses, jitter);
        let Next::Again { pause, elsewhere } = next else { return Err(error) };
        debug!(call = call.name(), %error, ?pause, "retrying");
        if elsewhere {
            // Whoever saw the failure first moves everyone on; the others find it done.
            let _ = self.0.current.compare_exchange(
                *asked,
                (asked + 1) % addresses,
                Ordering::Relaxed,
                Ordering::Relaxed,
            );
        }
        if !pause.is_zero() {
            self.0.machine.pause(pause).await;
        }
        Ok(())
    }

    /// Sends a call once, to this address.
    pub(crate) async fn attempt(
        &self,
        address: &Url,
        call: &Call,
        token: Option<&str>,
        slot: &Slot,
    ) -> Result<Response, CallError> {
        let url = if call.elsewhere { address.clone() } else { target(address, call) };
        let mut headers = Vec::new();
        headers.extend(token.map(|token| ("authorization", format!("Bearer {token}"))));
        headers.extend_from_slice(&call.headers);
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
        let mut response = self.dispatch(call.method.clone(), url, headers, body);
        let answer = loop {
            match within(&*self.0.machine, patience(call.payload.len()), &mut response).await {
                Some(answer) => break answer,
                None if has_progressed.swap(false, Ordering::Relaxed) => {}
                None => return Err(CallError::Silent),
            }
        };
        let answer = answer.map_err(|source| CallError::Unreachable {
            address: address.as_str().trim_end_matches('/').to_owned(),
            source: source.without_url(),
        })?;
        if answer.status().is_success() {
            return Ok(answer);
        }
        let error = CallError::Refused(Box::new(self.refusal(answer).await));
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

    async fn refusal(&self, answer: Response) -> Refusal {
        let status = answer.status().as_u16();
        let seconds = answer.headers().get(RETRY_AFTER).and_then(|value| value.to_str().ok());
        let retry_after = seconds
            .and_then(|text| text.trim().parse().ok())
            .map(|seconds| Duration::from_secs(seconds).min(RETRY_AFTER_MAX));
        let body = match answer.content_length() {
            Some(len) if len > REFUSAL_MAX as u64 => None,
            _ => self.body_up_to(answer, REFUSAL_MAX).await,
        };
        let bytes = body.unwrap_or_default();
        let body = serde_json::from_slice(&bytes).ok().or_else(|| extended_body(&bytes));
        let oauth = serde_json::from_slice(&bytes).ok();
        let (body, reason) = body.map_or((None, None), |it| (Some(it.value), it.reason));
        let reason = reason.filter(|_| self.0.keeps_reasons.load(Ordering::Relaxed));
        Refusal { status, body, oauth, retry_after }.with_reason(reason.as_ref())
    }

    async fn body_up_to(&self, answer: Response, max: usize) -> Option<Vec<u8>> {
        let (mut reader, mut body) = (BodyReader::new(self, answer, max as u64), Vec::new());
        while let Some(part) = reader.next().await.ok()? {
            body.extend_from_slice(&part);
            if body.len() > max {
                return None;
            }
        }
        Some(body)
    }

    pub(crate) async fn body(&self, answer: Response) -> Result<Vec<u8>, CallError> {
        let (mut reader, mut body) = (BodyReader::new(self, answer, EXPANDED_MAX), Vec::new());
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

/// Reads an error whose code is not an [`ErrorCode`], with the code that it has in a batch.
fn extended_body(bytes: &[u8]) -> Option<WithReason<ErrorBody>> {
    let mut body: serde_json::Value = serde_json::from_slice(bytes).ok()?;
    let code = body.pointer_mut("/error/code")?;
    let known = match code.as_str()? {
        LOCKED => ErrorCode::AlreadyRunning,
        KEY_UNAVAILABLE | INDEX_BEHIND => ErrorCode::Unavailable,
        _ => return None,
    };
    *code = serde_json::to_value(known).ok()?;
    serde_json::from_value(body).ok()
}
