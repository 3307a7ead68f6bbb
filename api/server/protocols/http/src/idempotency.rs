//! Replays the first response when a request is retried with the same `Idempotency-Key`.
//!
//! The state machine already runs a command once per key. But a handler may also read metadata,
//! which can change between attempts. Its first successful response is therefore stored, and
//! replaces the success or client error of every retry.

use std::sync::{Arc, OnceLock};

use api_ops::meta::Refusal;
use api_ops::{Call, Consistency, OpError, StoredResponse};
use axum::body::Body;
use axum::response::{IntoResponse, Response};
use http::{HeaderValue, StatusCode, header};
use hyper::body::Body as _;
use node_base::limits;

use crate::error::ApiError;
use crate::state::HttpState;

/// A request extension through which the extractor passes a call with a key to the middleware.
#[derive(Debug, Clone, Default)]
pub struct ReplaySlot(Arc<OnceLock<KeyedCall>>);

#[derive(Debug)]
pub(crate) struct KeyedCall {
    call: Call,
    /// Whether the request's digest includes the body. It does not if the handler reads the body.
    covers_body: bool,
}

impl ReplaySlot {
    pub fn set(&self, call: &Call, covers_body: bool) {
        if call.idempotency_key.is_some() {
            // Only one extractor per request creates a call.
            let call = Call { consistency: Consistency::Linearizable, ..call.clone() };
            let _ = self.0.set(KeyedCall { call, covers_body });
        }
    }

    pub(crate) fn keyed_call(&self) -> Option<&KeyedCall> {
        self.0.get()
    }
}

/// Returns the response to send: the stored one for a retry, otherwise `response`.
pub(crate) async fn store_or_replay(
    state: &HttpState,
    keyed_call: &KeyedCall,
    response: Response,
) -> Response {
    let (status, call) = (response.status(), &keyed_call.call);
    if status.is_success() && call.needs_stored_response() {
        return store(state, call, response).await;
    }
    if !status.is_client_error() || !call.may_have_stored_response() {
        return response;
    }
    match state.ops.stored_response(call).await {
        Ok(Some(stored)) => replay(stored),
        Err(error @ OpError::Refused(Refusal::KeyReused)) if keyed_call.covers_body => {
            ApiError::from(error).into_response()
        }
        Ok(None) | Err(_) => response,
    }
}

async fn store(state: &HttpState, call: &Call, response: Response) -> Response {
    let length = response.body().size_hint().exact();
    if length.is_none_or(|length| length > limits::STORED_RESPONSE_MAX as u64) {
        return response;
    }
    let (parts, body) = response.into_parts();
    let Ok(body) = axum::body::to_bytes(body, limits::STORED_RESPONSE_MAX).await else {
        // Not expected: a body of known length is already in memory.
        return StatusCode::INTERNAL_SERVER_ERROR.into_response();
    };
    let etag = parts.headers.get(header::ETAG).and_then(|tag| tag.to_str().ok());
    let stored = StoredResponse {
        status: parts.status.as_u16(),
        etag: etag.map(str::to_owned),
        body: body.to_vec(),
    };
    match state.ops.store_response(call, stored).await {
        Ok(Some(first)) => replay(first),
        Ok(None) => Response::from_parts(parts, Body::from(body)),
        Err(error) => {
            // The command is committed regardless. A retry will see the state at that time.
            tracing::debug!(error = &error as &dyn std::error::Error, "cannot store a response");
            Response::from_parts(parts, Body::from(body))
        }
    }
}

fn replay(stored: StoredResponse) -> Response {
    let is_json = !stored.body.is_empty();
    let mut response = Response::new(Body::from(stored.body));
    *response.status_mut() = StatusCode::from_u16(stored.status).unwrap_or(StatusCode::OK);
    if is_json {
        let json = HeaderValue::from_static("application/json");
        response.headers_mut().insert(header::CONTENT_TYPE, json);
    }
    if let Some(tag) = stored.etag.and_then(|tag| HeaderValue::from_str(&tag).ok()) {
        response.headers_mut().insert(header::ETAG, tag);
    }
    response
}
