//! The failures of a token exchange.

use api_http::error::ApiError;
use api_ops::OpError;
use api_ops::meta::query::credential::DelegationDenial;
use api_types::v1::auth::TokenRefusal;
use api_types::v1::error::Detail;
use axum::Json;
use axum::response::{IntoResponse, Response};
use http::{StatusCode, header};

#[derive(Debug)]
pub(super) enum TokenExchangeError {
    /// An error code of RFC 8693, 2.2.2, and its description.
    Rejected(&'static str, String),
    /// A rate limit, or a cluster that is unavailable.
    Failed(ApiError),
}

impl TokenExchangeError {
    pub(super) fn request(description: impl Into<String>) -> Self {
        Self::Rejected("invalid_request", description.into())
    }

    pub(super) fn scope(description: impl Into<String>) -> Self {
        Self::Rejected("invalid_scope", description.into())
    }

    pub(super) fn target(description: impl Into<String>) -> Self {
        Self::Rejected("invalid_target", description.into())
    }

    /// Converts the failure to authenticate the token in a parameter.
    pub(super) fn of_token(parameter: &str, error: ApiError) -> Self {
        match &error.detail {
            Detail::Sentence(cause) if matches!(error.code.status(), 401 | 403) => {
                Self::request(format!("{parameter} is not accepted: {cause}"))
            }
            _ => Self::Failed(error),
        }
    }
}

impl From<DelegationDenial> for TokenExchangeError {
    fn from(denial: DelegationDenial) -> Self {
        Self::request(match denial {
            DelegationDenial::KeyEnded => "actor_token is revoked or expired",
            DelegationDenial::ScopeMissing => {
                "actor_token must be a service account's API key with the scope users:act"
            }
            DelegationDenial::NoGroup => {
                "the service account acts for no group; set its acts_for_group_id"
            }
            DelegationDenial::OutsideGroup => {
                "subject_token is not the id or e-mail address of a user in the group that the \
                 service account acts for"
            }
            DelegationDenial::Administrator => "a service account cannot act for an administrator",
            DelegationDenial::ServiceAccount => {
                "a service account cannot act for a service account"
            }
        })
    }
}

impl From<ApiError> for TokenExchangeError {
    fn from(error: ApiError) -> Self {
        Self::Failed(error)
    }
}

impl From<OpError> for TokenExchangeError {
    fn from(error: OpError) -> Self {
        Self::Failed(error.into())
    }
}

impl IntoResponse for TokenExchangeError {
    fn into_response(self) -> Response {
        match self {
            Self::Rejected(error, description) => {
                let body =
                    TokenRefusal { error: error.to_owned(), error_description: Some(description) };
                let no_store = [(header::CACHE_CONTROL, "no-store")];
                (StatusCode::BAD_REQUEST, no_store, Json(body)).into_response()
            }
            Self::Failed(error) => error.into_response(),
        }
    }
}
