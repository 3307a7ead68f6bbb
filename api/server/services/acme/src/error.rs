//! Why an order fails, in words for the operator.

use api_egress::EgressError;
use api_ops::OpError;
use node_base::Duration;
use serde::Deserialize;

const ERROR_PREFIX: &str = "urn:ietf:params:acme:error:";
/// The most of an authority's explanation that is repeated.
const DETAIL_CHARS_MAX: usize = 300;

#[derive(Debug, thiserror::Error)]
pub(crate) enum OrderError {
    #[error("the authority at {host} cannot be reached: {cause}{}", trust_hint(cause))]
    Unreachable { host: String, cause: EgressError },
    /// `status` is that of the HTTP response, and absent for an order that became invalid.
    #[error("the authority refused the request: {problem}")]
    Refused { problem: AcmeProblem, status: Option<u16>, retry_after: Option<Duration> },
    #[error(
        "the authority could not validate {name}, which must resolve to the nodes and reach \
         acme.http_port through port 80: {problem}"
    )]
    NotValidated { name: String, problem: AcmeProblem },
    #[error("the authority's response is unusable: {0}")]
    Unusable(String),
    #[error("the authority did not complete the order in time")]
    Timeout,
    #[error("cannot create or use a private key")]
    Key,
    /// The order has not failed, and continues when the cluster is available again.
    #[error(transparent)]
    Cluster(#[from] OpError),
}

impl OrderError {
    pub(crate) fn unusable(reason: &str) -> Self {
        Self::Unusable(reason.to_owned())
    }

    /// Whether the same request may succeed later.
    pub(crate) fn is_transient(&self) -> bool {
        matches!(
            self,
            Self::Unreachable { .. }
                | Self::Timeout
                | Self::Refused { status: Some(408 | 429 | 500..), .. }
        )
    }

    /// Returns how long the authority asks to wait.
    pub(crate) fn retry_after(&self) -> Duration {
        match self {
            Self::Refused { retry_after: Some(asked), .. } => *asked,
            _ => Duration::ZERO,
        }
    }
}

fn trust_hint(cause: &EgressError) -> &'static str {
    let is_untrusted = cause.to_string().contains("invalid peer certificate");
    if is_untrusted { "; a private authority needs acme.ca_file" } else { "" }
}

/// A problem document (RFC 8555, section 6.7).
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
pub(crate) struct AcmeProblem {
    #[serde(rename = "type")]
    pub(crate) kind: String,
    pub(crate) detail: String,
}

impl AcmeProblem {
    pub(crate) fn is_bad_nonce(&self) -> bool {
        self.kind.strip_prefix(ERROR_PREFIX) == Some("badNonce")
    }
}

impl std::fmt::Display for AcmeProblem {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let kind = self.kind.strip_prefix(ERROR_PREFIX).unwrap_or(&self.kind);
        let text = match (self.detail.trim(), kind) {
            ("", "") => "no reason is given".to_owned(),
            (text, "") | ("", text) => text.to_owned(),
            (detail, kind) => format!("{kind}: {detail}"),
        };
        f.write_str(&printable(&text))
    }
}

/// An authority's text ends up in terminals and in the audit log.
pub(crate) fn printable(text: &str) -> String {
    text.chars().map(|it| if it.is_control() { ' ' } else { it }).take(DETAIL_CHARS_MAX).collect()
}
