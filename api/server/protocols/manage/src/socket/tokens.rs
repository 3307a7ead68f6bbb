//! Lets the operator issue access tokens without a password, and rotate the signing key.

use api_http::error::ApiError;
use api_http::extract::{JsonBody, Query};
use api_identity::issuer::{self, LIFETIME_MAX, OwnIssuer, scopes_of};
use api_ops::meta::table::people::UserStatus;
use api_ops::meta::{Scopes, UserCaller};
use api_types::v1::error::ErrorCode;
use axum::Json;
use axum::extract::State;
use node_base::Duration;
use serde::{Deserialize, Serialize};

use super::people::{self, ObjectId};
use crate::state::ApiState;

const LIFETIME_DEFAULT: Duration = Duration::from_secs(3_600);

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct TokenRequest {
    /// An e-mail address or an id.
    pub user: String,
    pub tenant: Option<String>,
    /// Separated by spaces. Defaults to all that the user's role allows.
    pub scope: Option<String>,
    pub ttl_seconds: Option<u64>,
    /// Creates the user if the address is unknown.
    pub create: bool,
}

/// A token of the built-in issuer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Token {
    pub access_token: String,
    pub expires_in: u64,
    pub scope: String,
    pub user_id: String,
    pub tenant_id: String,
    /// Whether this request created the user.
    pub created: bool,
}

/// Returns the built-in issuer, or an error if it is disabled.
pub(super) fn own(state: &ApiState) -> Result<&OwnIssuer, ApiError> {
    let message =
        "The built-in identity provider is disabled. Set identity.built_in = true to use it.";
    state.identity.own().ok_or_else(|| ApiError::new(ErrorCode::NotConfigured, message))
}

pub(super) async fn token(
    State(state): State<ApiState>,
    JsonBody(request): JsonBody<TokenRequest>,
) -> Result<Json<Token>, ApiError> {
    let issuer = own(&state)?;
    let lifetime = request.ttl_seconds.map_or(LIFETIME_DEFAULT, Duration::from_secs);
    if lifetime.is_zero() || lifetime > LIFETIME_MAX {
        let message = format!("must be between 1 and {}", LIFETIME_MAX.as_secs());
        return Err(ApiError::invalid("body", &["ttl_seconds"], message));
    }
    let requested = request.scope.as_deref().map(|scope| {
        Scopes::parse(scope)
            .ok_or_else(|| ApiError::invalid("body", &["scope"], "contains no known scope"))
    });
    let requested = requested.transpose()?;
    let (found, created) = people::find_or_create(&state, &request).await?;
    if !matches!(found.row.status, UserStatus::Active | UserStatus::Pending) {
        return Err(ApiError::new(ErrorCode::AuthzUserSuspended, "The user is suspended."));
    }
    let scopes = requested.unwrap_or_else(|| scopes_of(found.row.admin_role));
    let caller = UserCaller::new(found.tenant, found.id, scopes);
    Ok(Json(Token {
        access_token: issuer.mint(&state.ops, &caller, lifetime).await?,
        expires_in: lifetime.as_secs(),
        scope: issuer::scope_text(scopes),
        user_id: found.id.to_string(),
        tenant_id: found.tenant.to_string(),
        created,
    }))
}

/// Replaces the signing key. `withdraw` also revokes the tokens of the old keys.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Rotation {
    pub withdraw: bool,
}

pub(super) async fn rotate(
    State(state): State<ApiState>,
    Query(rotation): Query<Rotation>,
) -> Result<Json<ObjectId>, ApiError> {
    own(&state)?;
    Ok(Json(ObjectId { id: issuer::rotate(&state.ops, rotation.withdraw).await? }))
}
