//! Handlers for two-step verification.

use api_http::error::ApiError;
use api_http::extract::{JsonBody, path_id};
use api_http::response::Done;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_identity::issuer::second_factor::SecondFactors;
use api_identity::sign_in_audit::Client;
use api_ops::Call;
use api_ops::meta::command::audit::ClientInfo;
use api_ops::meta::command::second_factor::{Disable, Reset, SetPolicy};
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::{credential, second_factor as query};
use api_types::Time;
use api_types::v1::error::ErrorCode;
use api_types::v1::second_factor::{
    EnableSecondFactor, RecoveryCodes, SecondFactorPolicy, SecondFactorProof, SecondFactorSetup,
    SecondFactorStatus,
};
use axum::Json;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use http::header;
use node_base::UserId;

use super::app_passwords::require_admin;
use super::passwords::built_in_issuer;
use super::requester::Requester;
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(routes!(get_second_factor, enable_second_factor))
        .routes(routes!(set_up_second_factor))
        .routes(routes!(replace_recovery_codes))
        .routes(routes!(disable_second_factor))
        .routes(routes!(get_user_second_factor, reset_second_factor))
        .routes(routes!(get_second_factor_policy, set_second_factor_policy))
}

async fn status(
    state: &ApiState,
    call: &Call,
    user: UserId,
) -> Result<Json<SecondFactorStatus>, ApiError> {
    let view =
        state.ops.query(call, move |tables, viewer| query::view(tables, viewer, user)).await?;
    Ok(Json(SecondFactorStatus {
        available: view.has_password && state.identity.own().is_some(),
        required: view.is_required,
        enabled_at: view.factor.as_ref().map(|factor| Time(factor.enabled_at)),
        recovery_codes_left: view.factor.map_or(0, |factor| factor.recovery_codes.len() as u64),
    }))
}

/// Checks that the caller may change its second factor. The returned call has no idempotency key,
/// under which secrets would be stored.
async fn authorize<'a>(
    state: &'a ApiState,
    call: Call,
    client: &'a ClientInfo,
) -> Result<(SecondFactors<'a>, Call), ApiError> {
    let call = Call::new(call.actor);
    state.ops.query(&call, |_, viewer| Ok(query::require_holder(viewer)?)).await?;
    Ok((SecondFactors { issuer: built_in_issuer(state)?, ops: &state.ops, client }, call))
}

/// Get the caller's two-step verification
#[route(get, path = "/users/me/second-factor", tag = "sign-in",
    responses((status = 200, description = "The status.", body = SecondFactorStatus)))]
async fn get_second_factor(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Json<SecondFactorStatus>, ApiError> {
    status(&state, &call, call.user()).await
}

/// Start to set up an authenticator app
///
/// Returns a new key and recovery codes. They replace the current ones only when the setup is
/// confirmed. Refused if the caller uses an app password. `Idempotency-Key` is ignored.
#[route(post, path = "/users/me/second-factor/setup", tag = "sign-in",
    request_body = SecondFactorProof,
    responses((status = 200, description = "The setup.", body = SecondFactorSetup)))]
async fn set_up_second_factor(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Client(client): Client,
    JsonBody(proof): JsonBody<SecondFactorProof>,
) -> Result<Response, ApiError> {
    let (factors, call) = authorize(&state, call, &client).await?;
    let setup = factors.start_setup(&call, &proof).await?;
    Ok(([(header::CACHE_CONTROL, "no-store")], Json(setup)).into_response())
}

/// Confirm the setup of an authenticator app
///
/// From then on, the caller's password is accepted only with a code. `Idempotency-Key` is ignored.
#[route(post, path = "/users/me/second-factor", tag = "sign-in",
    request_body = EnableSecondFactor,
    responses((status = 204, description = "Two-step verification is on.")))]
async fn enable_second_factor(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Client(client): Client,
    JsonBody(request): JsonBody<EnableSecondFactor>,
) -> Result<Done, ApiError> {
    let (factors, call) = authorize(&state, call, &client).await?;
    factors.enable(&call, &request).await?;
    Ok(Done)
}

/// Replace the caller's recovery codes
///
/// The old codes stop working. `Idempotency-Key` is ignored.
#[route(post, path = "/users/me/second-factor/recovery-codes", tag = "sign-in",
    request_body = SecondFactorProof,
    responses((status = 200, description = "The new codes.", body = RecoveryCodes)))]
async fn replace_recovery_codes(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Client(client): Client,
    JsonBody(proof): JsonBody<SecondFactorProof>,
) -> Result<Response, ApiError> {
    let (factors, call) = authorize(&state, call, &client).await?;
    let recovery_codes = factors.replace_recovery_codes(&call, &proof).await?;
    let body = Json(RecoveryCodes { recovery_codes });
    Ok(([(header::CACHE_CONTROL, "no-store")], body).into_response())
}

/// Turn off the caller's two-step verification
///
/// Refused while the tenant requires it. `Idempotency-Key` is ignored.
#[route(post, path = "/users/me/second-factor/disable", tag = "sign-in",
    request_body = SecondFactorProof,
    responses((status = 204, description = "Two-step verification is off.")))]
async fn disable_second_factor(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Client(client): Client,
    JsonBody(proof): JsonBody<SecondFactorProof>,
) -> Result<Done, ApiError> {
    let (factors, call) = authorize(&state, call, &client).await?;
    // The command checks this too, but the code would be used up by then.
    if status(&state, &call, call.user()).await?.required {
        let message = "Your organization requires two-step verification.";
        return Err(ApiError::new(ErrorCode::PermissionDenied, message));
    }
    factors.confirm(&call, "password", &proof).await?;
    state.ops.propose(&call, Disable {}).await?;
    Ok(Done)
}

/// Get a user's two-step verification
#[route(get, path = "/admin/users/{id}/second-factor", tag = "people",
    params(("id" = String, Path)),
    responses((status = 200, description = "The status.", body = SecondFactorStatus)))]
async fn get_user_second_factor(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Json<SecondFactorStatus>, ApiError> {
    require_admin(&state, &call).await?;
    status(&state, &call, path_id(&id, ResourceKind::User)?).await
}

/// Reset a user's two-step verification
///
/// Removes the key and the recovery codes, and ends the user's refresh tokens. Also requires
/// `files:write`. Administrators cannot reset their own, or that of a user with a higher role.
#[route(delete, path = "/admin/users/{id}/second-factor", tag = "people",
    params(("id" = String, Path)),
    responses((status = 204, description = "The user has no second factor.")))]
async fn reset_second_factor(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    requester: Requester,
) -> Result<Done, ApiError> {
    requester.require_admin(&state).await?;
    state
        .ops
        .propose_as(requester.authority(), Reset { user: path_id(&id, ResourceKind::User)? })
        .await?;
    Ok(Done)
}

/// Get the tenant's rule for two-step verification
#[route(get, path = "/admin/tenant/second-factor", tag = "people",
    responses((status = 200, description = "The rule.", body = SecondFactorPolicy)))]
async fn get_second_factor_policy(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Json<SecondFactorPolicy>, ApiError> {
    let required = state.ops.query(&call, |tables, viewer| {
        credential::require_admin(viewer)?;
        Ok(query::is_required(tables, viewer.tenant())?)
    });
    Ok(Json(SecondFactorPolicy { required: required.await? }))
}

/// Set the tenant's rule for two-step verification
///
/// While it is required, users with a password and no second factor cannot renew their tokens, and
/// set one up at their next sign-in. External identity providers are not affected.
#[route(put, path = "/admin/tenant/second-factor", tag = "people",
    request_body = SecondFactorPolicy,
    responses((status = 200, description = "The rule.", body = SecondFactorPolicy)))]
async fn set_second_factor_policy(
    State(state): State<ApiState>,
    AuthenticatedJson(call, policy): AuthenticatedJson<SecondFactorPolicy>,
) -> Result<Json<SecondFactorPolicy>, ApiError> {
    state.ops.propose(&call, SetPolicy { is_required: policy.required }).await?;
    Ok(Json(policy))
}
