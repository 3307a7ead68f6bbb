//! The errors of building a client and of its requests.

use api_types::v1::auth::TokenRefusal;
use api_types::v1::error::{ErrorBody, ErrorCode};
use api_types::v1::reason::{Reason, UNKNOWN_ROUTE};
use node_base::Duration;

use crate::tls::TlsProblem;

/// Invalid settings, or a failure to set up TLS.
#[derive(Debug, thiserror::Error)]
pub enum BuildError {
    #[error("no server URL was given")]
    NoAddress,
    #[error("'{text}' is not a server URL such as https://drive.example.com")]
    Address {
        text: String,
        #[source]
        source: Option<url::ParseError>,
    },
    #[error("cannot parse a trusted certificate")]
    Certificate(#[source] reqwest::Error),
    #[error("cannot set up TLS")]
    Protocol(#[source] rustls::Error),
    #[error("cannot load this machine's trusted certificates")]
    Tls(#[source] reqwest::Error),
}

/// An HTTP error response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Refusal {
    pub status: u16,
    /// Absent if the response came from a proxy.
    pub body: Option<ErrorBody>,
    /// The OAuth error that a token request gets instead of `body`.
    pub oauth: Option<TokenRefusal>,
    /// The `Retry-After` header.
    pub retry_after: Option<Duration>,
}

impl Refusal {
    /// Returns the error code, unless the response came from a proxy.
    pub fn code(&self) -> Option<ErrorCode> {
        self.body.as_ref().map(|body| body.error.code)
    }

    /// Returns the cause that the server gave.
    pub fn reason(&self) -> Reason {
        match self.body.as_ref().map(|body| &body.error) {
            Some(error) if !error.reason.is_empty() => {
                Reason { name: error.reason.clone(), params: error.params.clone() }
            }
            _ => Reason::default(),
        }
    }
}

impl std::fmt::Display for Refusal {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match &self.body {
            Some(body) => f.write_str(&body.sentence()),
            None => write!(f, "the server responded with HTTP status {}", self.status),
        }
    }
}

/// Why a request failed.
#[derive(Debug, thiserror::Error)]
pub enum CallError {
    #[error("{0}")]
    Refused(Box<Refusal>),
    #[error("cannot connect to {address}")]
    Unreachable { address: String, source: reqwest::Error },
    #[error("timed out waiting for the server to respond")]
    Silent,
    #[error("could not renew the access token")]
    NotRenewed,
    #[error("the connection to the server was lost during a response")]
    Interrupted(#[source] reqwest::Error),
    #[error("'{url}' is not an HTTP or HTTPS URL")]
    Elsewhere { url: String },
    #[error("cannot parse the server's response to {call}")]
    Unreadable { call: String, source: serde_json::Error },
    #[error("the server's response to {call} is truncated")]
    Truncated { call: String },
    #[error("the server's response is invalid: {0}")]
    Malformed(&'static str),
    #[error("cannot encode the request {call}")]
    Unwritable { call: String, source: serde_json::Error },
    /// The call succeeded, as in a drop folder, and the server returned only the item's id.
    #[error("the change was made, but you have no permission to read {id}")]
    Hidden { id: String },
}

impl CallError {
    /// Returns the server's error code, if it sent one.
    pub fn code(&self) -> Option<ErrorCode> {
        if let Self::Refused(refusal) = self { refusal.code() } else { None }
    }

    /// Returns the cause of a rejection; for other errors it is unspecified.
    pub fn reason(&self) -> Reason {
        if let Self::Refused(refusal) = self { refusal.reason() } else { Reason::default() }
    }

    /// Returns the HTTP status of an error response.
    pub fn status(&self) -> Option<u16> {
        if let Self::Refused(refusal) = self { Some(refusal.status) } else { None }
    }

    /// Why the TLS handshake failed, if that is the cause.
    pub fn tls_problem(&self) -> Option<TlsProblem> {
        let Self::Unreachable { source, .. } = self else { return None };
        TlsProblem::of(source)
    }

    /// Whether the server is too old to have the route, or a proxy does not forward it.
    pub fn is_unknown_route(&self) -> bool {
        let Self::Refused(refusal) = self else { return false };
        refusal.status == 404 && (refusal.body.is_none() || refusal.reason().name == UNKNOWN_ROUTE)
    }

    /// Whether the user or the tenant is suspended, as during a move to another cluster. Unlike
    /// other responses with status 403, this says nothing about the requested item.
    pub fn is_suspended(&self) -> bool {
        self.code() == Some(ErrorCode::AuthzUserSuspended)
    }

    /// Whether a later retry may succeed: the server was unreachable, unavailable or busy.
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Refused(refusal) => matches!(refusal.status, 429 | 502..=504),
            Self::Unreachable { .. }
            | Self::Silent
            | Self::NotRenewed
            | Self::Interrupted(_)
            | Self::Truncated { .. } => true,
            Self::Elsewhere { .. }
            | Self::Unreadable { .. }
            | Self::Hidden { .. }
            | Self::Malformed(_)
            | Self::Unwritable { .. } => false,
        }
    }
}
