//! Handlers that link existing accounts to an identity provider.

use api_http::error::ApiError;
use api_http::extract::{JsonBody, path_id};
use api_http::limits::Cost;
use api_http::response::Done;
use api_http::routing::{Routes, route, routes};
use api_identity::linking::Linking;
use api_ops::meta::outcome::ResourceKind;
use api_types::v1::account_links::{
    AccountLink, AccountLinkSummary, LinkAccount, LinkAccounts, LinkedAccounts,
};
use axum::Json;
use axum::extract::{Path, State};

use super::requester::{Requester, RequesterJson};
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.of_api(routes!(count_account_links)))
        .routes(routes!(link_accounts))
        .routes(routes!(get_account_link, link_account))
        .routes(routes!(cancel_account_link))
}

async fn linking<'a>(
    state: &'a ApiState,
    requester: &'a Requester,
) -> Result<Linking<'a>, ApiError> {
    match requester {
        Requester::User(call) => Linking::as_administrator(state, call).await,
        Requester::Operator { .. } => Ok(Linking::as_operator(state, requester.tenant()?)),
    }
}

/// Count linked accounts
#[route(get, path = "/admin/account-links", tag = "people",
    responses((status = 200, description = "Providers and counts.", body = AccountLinkSummary)))]
async fn count_account_links(
    State(state): State<ApiState>,
    requester: Requester,
) -> Result<Json<AccountLinkSummary>, ApiError> {
    Ok(Json(linking(&state, &requester).await?.summary().await?))
}

/// Link all accounts to a provider
///
/// Each account is linked by the next sign-in with its verified address. Partner and super
/// administrators are skipped. Also requires `files:write`. `Idempotency-Key` is ignored.
#[route(post, path = "/admin/account-links", tag = "people", request_body = LinkAccounts,
    responses((status = 200, description = "The number of accounts.", body = LinkedAccounts)))]
async fn link_accounts(
    State(state): State<ApiState>,
    requester: Requester,
    JsonBody(request): JsonBody<LinkAccounts>,
) -> Result<Json<LinkedAccounts>, ApiError> {
    Ok(Json(linking(&state, &requester).await?.link_all(request).await?))
}

/// Get an account's link to a provider
#[route(get, path = "/admin/users/{id}/link", tag = "people",
    responses((status = 200, description = "The link.", body = AccountLink)))]
async fn get_account_link(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    requester: Requester,
) -> Result<Json<AccountLink>, ApiError> {
    let linking = linking(&state, &requester).await?;
    Ok(Json(linking.get(path_id(&id, ResourceKind::User)?).await?))
}

/// Link an account to a provider
///
/// Once linked, the account's earlier identity no longer signs in, nor does the password of a user
/// who is not an administrator. Also requires `files:write`. Administrators cannot link a user with
/// a higher role.
#[route(put, path = "/admin/users/{id}/link", tag = "people", request_body = LinkAccount,
    responses((status = 200, description = "The link.", body = AccountLink)))]
async fn link_account(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    RequesterJson(requester, request): RequesterJson<LinkAccount>,
) -> Result<Json<AccountLink>, ApiError> {
    let linking = linking(&state, &requester).await?;
    Ok(Json(linking.link(path_id(&id, ResourceKind::User)?, request).await?))
}

/// Cancel an account's pending link
#[route(delete, path = "/admin/users/{id}/link/pending", tag = "people",
    responses((status = 204, description = "No link is pending.")))]
async fn cancel_account_link(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    requester: Requester,
) -> Result<Done, ApiError> {
    let linking = linking(&state, &requester).await?;
    linking.cancel(path_id(&id, ResourceKind::User)?).await?;
    Ok(Done)
}
