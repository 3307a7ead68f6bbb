//! Errors in the form that WebDAV clients show to their users.

use api_http::error::ApiError;
use api_identity::state::IdentityState;
use api_ops::meta::Refusal;
use api_ops::{OpError, Withheld};
use api_search::SearchError;
use api_types::v1::error::ErrorCode;
use axum::response::{IntoResponse, Response};
use http::{HeaderValue, StatusCode, header};

use super::xml;

const CHALLENGE: &str = "Basic realm=\"ScaiDrive\", charset=\"UTF-8\"";

#[derive(Debug)]
pub(super) struct DavError {
    pub(super) status: StatusCode,
    pub(super) message: String,
    /// The XML of the precondition that failed (RFC 4918, section 16), or empty.
    condition: &'static str,
    source: Option<Box<ApiError>>,
}

impl DavError {
    pub(super) fn new(status: StatusCode, message: impl Into<String>) -> Self {
        Self { status, message: message.into(), condition: "", source: None }
    }

    pub(super) fn bad_request(message: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, message)
    }

    pub(super) fn forbidden(message: impl Into<String>) -> Self {
        Self::new(StatusCode::FORBIDDEN, message)
    }

    pub(super) fn not_found() -> Self {
        let message = "The file or folder does not exist, or you do not have access to it.";
        Self::new(StatusCode::NOT_FOUND, message)
    }

    pub(super) fn not_allowed(message: impl Into<String>) -> Self {
        Self::new(StatusCode::METHOD_NOT_ALLOWED, message)
    }

    pub(super) fn changed() -> Self {
        let message = "The file or folder has changed on the server. Reload it and try again.";
        Self::new(StatusCode::PRECONDITION_FAILED, message)
    }

    pub(super) fn with_condition(self, condition: &'static str) -> Self {
        Self { condition, ..self }
    }

    /// Counts the rejections that the outer layers count for JSON errors.
    pub(super) fn count(&self, state: &IdentityState) {
        let Some(source) = &self.source else { return };
        state.metrics.quota_rejections.inc_by(u64::from(source.code == ErrorCode::QuotaExceeded));
        if let Some(rate) = &source.rate {
            state.metrics.rate_limited(rate.dimension);
        }
    }
}

impl From<ApiError> for DavError {
    fn from(error: ApiError) -> Self {
        let status = match error.code {
            ErrorCode::Validation | ErrorCode::ChecksumMismatch => StatusCode::BAD_REQUEST,
            ErrorCode::Trashed | ErrorCode::Expired => StatusCode::NOT_FOUND,
            ErrorCode::AlreadyRunning => StatusCode::LOCKED,
            _ => error.status(),
        };
        let message = error.clone().body("", None).sentence();
        Self { status, message, condition: "", source: Some(Box::new(error)) }
    }
}

impl From<OpError> for DavError {
    fn from(error: OpError) -> Self {
        match error {
            OpError::Refused(Refusal::ChecksumMismatch) => super::checksum::mismatch(),
            OpError::Refused(Refusal::NameConflict { .. }) => Self::new(
                StatusCode::CONFLICT,
                "This name already exists here, possibly in different case. Choose another name.",
            ),
            OpError::Unknown => Self::new(
                StatusCode::SERVICE_UNAVAILABLE,
                "The cluster did not confirm the change, which may or may not have been applied. \
                 Reload the folder and try again.",
            ),
            // After 403, Nextcloud's client leaves a file out for a while, and rclone gives up.
            pending @ OpError::Withheld(Withheld::Pending) => {
                Self { status: StatusCode::LOCKED, ..ApiError::from(pending).into() }
            }
            other => ApiError::from(other).into(),
        }
    }
}

impl From<SearchError> for DavError {
    fn from(error: SearchError) -> Self {
        match error {
            SearchError::Op(error) => error.into(),
            reason @ (SearchError::NoThumbnail(_) | SearchError::MissingTool(_)) => {
                Self::new(StatusCode::NOT_FOUND, format!("The file has no preview: {reason}."))
            }
            error => {
                tracing::debug!(%error, "search is unavailable");
                let message = "Search and previews are temporarily unavailable. Retry shortly.";
                ApiError::new(ErrorCode::Unavailable, message).into()
            }
        }
    }
}

impl IntoResponse for DavError {
    fn into_response(self) -> Response {
        // Nextcloud clients show the text of `s:message`.
        let body = format!(
            "{}<d:error xmlns:d=\"DAV:\" xmlns:s=\"http://sabredav.org/ns\">{}\
             <s:message>{}</s:message></d:error>",
            xml::DECLARATION,
            self.condition,
            xml::escaped(&self.message),
        );
        let mut response = xml::response(self.status, body);
        if let Some(source) = &self.source {
            response.extensions_mut().insert(source.code);
        }
        let headers = response.headers_mut();
        if let Some(source) = self.source {
            headers.extend((*source).into_response().into_parts().0.headers);
        }
        if self.status == StatusCode::UNAUTHORIZED {
            headers.insert(header::WWW_AUTHENTICATE, HeaderValue::from_static(CHALLENGE));
        }
        if self.status == StatusCode::METHOD_NOT_ALLOWED {
            headers.insert(header::ALLOW, HeaderValue::from_static(super::METHODS));
        }
        response
    }
}
