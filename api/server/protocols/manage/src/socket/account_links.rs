//! Account links, managed from the node itself.

use api_http::error::ApiError;
use api_http::extract::JsonBody;
use api_identity::linking::Linking;
use api_types::v1::account_links::{AccountLink, LinkAccount, LinkAccounts, LinkedAccounts};
use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};

use super::people;
use crate::state::ApiState;

/// Links one account to an identity provider.
#[derive(Debug, Serialize, Deserialize)]
pub struct LinkRequest {
    pub tenant: Option<String>,
    pub user: String,
    /// `None` cancels the pending link.
    pub link: Option<LinkAccount>,
}

/// Links all accounts of a tenant.
#[derive(Debug, Serialize, Deserialize)]
pub struct LinkAllRequest {
    pub tenant: Option<String>,
    pub link: LinkAccounts,
}

pub(super) async fn link(
    State(state): State<ApiState>,
    JsonBody(request): JsonBody<LinkRequest>,
) -> Result<Json<AccountLink>, ApiError> {
    let user = people::find_named(&state, request.tenant, &request.user).await?;
    let linking = Linking::as_operator(&state, user.tenant);
    if let Some(link) = request.link {
        return Ok(Json(linking.link(user.id, link).await?));
    }
    linking.cancel(user.id).await?;
    Ok(Json(linking.get(user.id).await?))
}

pub(super) async fn link_all(
    State(state): State<ApiState>,
    JsonBody(request): JsonBody<LinkAllRequest>,
) -> Result<Json<LinkedAccounts>, ApiError> {
    let tenant = people::tenant(&state, request.tenant).await?;
    Ok(Json(Linking::as_operator(&state, tenant).link_all(request.link).await?))
}
