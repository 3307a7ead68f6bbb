//! A request in a form that can be sent repeatedly, with the flags that govern its retries.

use api_types::v1::download::ZSTD;
use bytes::Bytes;
use reqwest::Method;
use serde::Serialize;

use crate::error::CallError;

/// A request body.
#[derive(Debug, Clone, Default)]
pub enum Payload {
    #[default]
    Empty,
    /// One buffer and its media type.
    Whole(Bytes, String),
    /// Consecutive buffers and their media type.
    Parts(Vec<Bytes>, String),
}

impl Payload {
    /// Returns the parts and the media type, unless there is no body.
    pub(crate) fn parts(&self) -> Option<(&[Bytes], &str)> {
        match self {
            Self::Empty => None,
            Self::Whole(bytes, kind) => Some((std::slice::from_ref(bytes), kind)),
            Self::Parts(parts, kind) => Some((parts, kind)),
        }
    }

    pub(crate) fn len(&self) -> usize {
        match self {
            Self::Empty => 0,
            Self::Whole(bytes, _) => bytes.len(),
            Self::Parts(parts, _) => parts.iter().map(Bytes::len).sum(),
        }
    }
}

/// An API request. Its path segments are escaped as needed.
#[derive(Debug, Clone)]
pub struct Call {
    pub(crate) method: Method,
    pub(crate) segments: Vec<String>,
    pub(crate) query: String,
    pub(crate) headers: Vec<(&'static str, String)>,
    pub(crate) payload: Payload,
    pub(crate) is_idempotent: bool,
    pub(crate) needs_key: bool,
    pub(crate) is_anonymous: bool,
    /// The URL is used as it is, without appending an API path.
    pub(crate) is_external: bool,
    /// See [`Call::briefly`].
    pub(crate) brief: bool,
}

impl Call {
    fn new(method: Method, segments: &[&str]) -> Self {
        Self {
            method,
            segments: segments.iter().map(|&segment| segment.to_owned()).collect(),
            query: String::new(),
            headers: Vec::new(),
            payload: Payload::Empty,
            is_idempotent: true,
            needs_key: false,
            is_anonymous: false,
            is_external: false,
            brief: false,
        }
    }

    pub fn get(segments: &[&str]) -> Self {
        Self::new(Method::GET, segments)
    }

    /// A POST with an idempotency key, which makes it safe to retry.
    pub fn post(segments: &[&str]) -> Self {
        Self { needs_key: true, ..Self::new(Method::POST, segments) }
    }

    pub fn put(segments: &[&str]) -> Self {
        Self::new(Method::PUT, segments)
    }

    pub fn patch(segments: &[&str]) -> Self {
        Self::new(Method::PATCH, segments)
    }

    pub fn delete(segments: &[&str]) -> Self {
        Self::new(Method::DELETE, segments)
    }

    /// For an endpoint that takes no idempotency key and is not safe to retry.
    #[must_use]
    pub fn once(mut self) -> Self {
        (self.needs_key, self.is_idempotent) = (false, false);
        self
    }

    /// For a POST that is idempotent without a key, such as sending a chunk.
    #[must_use]
    pub fn unkeyed(mut self) -> Self {
        self.needs_key = false;
        self
    }

    /// Retries only a few times, for an item that may be unavailable on a healthy server.
    #[must_use]
    pub fn briefly(mut self) -> Self {
        self.brief = true;
        self
    }

    /// Omits the access token.
    #[must_use]
    pub fn open(mut self) -> Self {
        self.is_anonymous = true;
        self
    }

    #[must_use]
    pub fn query(mut self, query: &impl Serialize) -> Self {
        // Query structs are flat, so encoding cannot fail.
        self.query = serde_urlencoded::to_string(query).unwrap_or_default();
        self
    }

    #[must_use]
    pub fn header(mut self, name: &'static str, value: String) -> Self {
        self.headers.push((name, value));
        self
    }

    /// # Errors
    /// The body cannot be encoded as JSON.
    pub fn json(mut self, body: &impl Serialize) -> Result<Self, CallError> {
        let bytes = serde_json::to_vec(body)
            .map_err(|source| CallError::Unwritable { call: self.name(), source })?;
        self.payload = Payload::Whole(bytes.into(), "application/json".to_owned());
        Ok(self)
    }

    #[must_use]
    pub fn form(mut self, body: &impl Serialize) -> Self {
        // Forms are flat, so encoding cannot fail.
        let text = serde_urlencoded::to_string(body).unwrap_or_default();
        let kind = "application/x-www-form-urlencoded".to_owned();
        self.payload = Payload::Whole(text.into(), kind);
        self
    }

    #[must_use]
    pub fn payload(mut self, payload: Payload) -> Self {
        self.payload = payload;
        self
    }

    /// Lets the server compress the response.
    pub(crate) fn accepting_zstd(self) -> Self {
        self.header("accept-encoding", ZSTD.to_owned())
    }

    /// Lets the server shorten the response (RFC 7240).
    pub(crate) fn minimal(self) -> Self {
        self.header("prefer", "return=minimal".to_owned())
    }

    /// Returns the method and path, for messages.
    pub(crate) fn name(&self) -> String {
        format!("{} /{}", self.method, self.segments.join("/"))
    }
}
