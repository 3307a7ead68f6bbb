//! Handlers that set passwords of the built-in identity provider.

use api_http::error::ApiError;
use api_http::extract::{JsonBody, path_id};
use api_http::routing::{Routes, route, routes};
use api_identity::auth::SignInMethod;
use api_identity::caller::Authenticated;
use api_identity::issuer::password::{KnownPassword, generate};
use api_identity::issuer::second_factor::SecondFactors;
use api_identity::issuer::{self, OwnIssuer};
use api_identity::session::SessionCookies;
use api_identity::sign_in_audit::Client;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::table::people::AdminRole;
use api_ops::meta::{Scope, command, query};
use api_ops::{Call, OpError};
use api_types::v1::directory_sync::PasswordStatus;
use api_types::v1::error::ErrorCode;
use api_types::v1::second_factor::{ChangePassword, SecondFactorProof};
use api_types::v1::session::{GeneratedPassword, ResetPassword};
use axum::Json;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use http::{HeaderMap, StatusCode, header};

use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(routes!(get_password_status, change_password))
        .routes(routes!(reset_password))
}

pub(super) fn built_in_issuer(state: &ApiState) -> Result<&OwnIssuer, ApiError> {
    let message = "This server stores no passwords. Change the password at your identity provider.";
    state.identity.own().ok_or_else(|| ApiError::new(ErrorCode::NotConfigured, message))
}

pub(super) async fn hash(
    state: &ApiState,
    field: &str,
    password: &str,
) -> Result<String, ApiError> {
    let hashed = built_in_issuer(state)?.hash_chosen(&state.ops, password).await;
    hashed.map_err(|error| ApiError::invalid("body", &[field], error.to_string()))
}

async fn uses_directory(state: &ApiState, call: &Call) -> Result<bool, OpError> {
    let found = state.ops.query(call, |tables, viewer| {
        Ok(query::directory_sign_in::applies_to(tables, (viewer.tenant(), viewer.user()))?)
    });
    found.await
}

/// Get where the caller's password is managed
#[route(get, path = "/users/me/password", tag = "sign-in",
    responses((status = 200, description = "The password's status.", body = PasswordStatus)))]
async fn get_password_status(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Json<PasswordStatus>, ApiError> {
    let mut status = PasswordStatus::default();
    status.managed_by_directory = uses_directory(&state, &call).await?;
    Ok(Json(status))
}

/// Change the caller's password
///
/// Ends the user's access, refresh and editor tokens, so other browsers and devices must sign in
/// again. App passwords stay valid, and the browser session that makes the request stays signed in.
#[route(post, path = "/users/me/password", tag = "sign-in",
    request_body = ChangePassword,
    responses((status = 204, description = "The password was changed.")))]
async fn change_password(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Client(client): Client,
    headers: HeaderMap,
    JsonBody(change): JsonBody<ChangePassword>,
) -> Result<Response, ApiError> {
    let issuer = built_in_issuer(&state)?;
    if uses_directory(&state, &call).await? {
        let message = "Your organization's directory manages your password. Change it there.";
        return Err(ApiError::new(ErrorCode::Validation, message));
    }
    let phc = hash(&state, "new_password", &change.new_password).await?;
    let (tenant, user) = (call.tenant(), call.user());
    let proof = SecondFactorProof { password: change.current_password, code: change.code };
    let factors = SecondFactors { issuer, ops: &state.ops, client: &client };
    factors.confirm(&call, "current_password", &proof).await?;
    let known = KnownPassword { user: (tenant, user), phc: phc.clone() };
    state.ops.propose(&Call::new(call.actor), command::identity::ChangePassword { phc }).await?;
    let mut response = StatusCode::NO_CONTENT.into_response();
    let cookies = SessionCookies::new(&state);
    if !headers.contains_key(header::AUTHORIZATION) && cookies.refresh(&headers).is_some() {
        let scope = api_identity::config::OWN_SCOPE;
        // The password is changed either way. Without new tokens, the user signs in again.
        if let Ok(tokens) = issuer::issue_tokens(issuer, &state.ops, (tenant, user), scope).await
            && known.require_current(&state.ops).await.is_ok()
        {
            let tokens =
                Box::pin(state.identity.bind_tokens(&SignInMethod::Password, tokens, None, client))
                    .await?;
            cookies.store(&tokens, &headers, &mut response)?;
        }
    }
    Ok(response)
}

/// Set a user's password
///
/// Ends the user's sessions, tokens and app passwords at once. Also requires `files:write`.
/// Administrators cannot reset their own password, that of a user with a higher role, or that of a
/// service account. `Idempotency-Key` is ignored, because the password is never stored.
#[route(post, path = "/admin/users/{id}/password", tag = "people",
    params(("id" = String, Path)), request_body = ResetPassword,
    responses((status = 200, description = "The password was set.", body = GeneratedPassword)))]
async fn reset_password(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
    JsonBody(reset): JsonBody<ResetPassword>,
) -> Result<Response, ApiError> {
    let call = Call { idempotency_key: None, ..call };
    // Hashing is expensive, so the role is checked first. The command checks it again.
    let is_allowed = state.ops.query(&call, |_, viewer| {
        Ok(viewer.require_role(Scope::TenantAdmin, AdminRole::TenantAdmin)?)
    });
    is_allowed.await?;
    let user = path_id(&id, ResourceKind::User)?;
    let generated = reset.password.is_none().then(|| generate(&state.ops));
    let password = reset.password.as_deref().or(generated.as_deref()).unwrap_or_default();
    let phc = hash(&state, "password", password).await?;
    state.ops.propose(&call, command::people::ResetPassword { user, phc }).await?;
    let body = Json(GeneratedPassword { password: generated });
    Ok(([(header::CACHE_CONTROL, "no-store")], body).into_response())
}
