//! Welcome links and the import of users, from the node itself.

use api_http::body_limit::BodyLimit;
use api_http::error::ApiError;
use api_http::extract::{JsonBody, Query, read_body};
use api_ops::Authority::Operator;
use api_ops::meta::command::{NewUser, people::CreateUser};
use api_ops::meta::table::people::{AdminRole as StoredRole, ProvisioningSource};
use api_types::v1::accounts::{UserImportQuery, UserImportReport, Welcome, WelcomeDelivery};
use api_types::v1::users::AdminRole;
use axum::Json;
use axum::extract::{FromRequest, FromRequestParts, Request, State};
use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::endpoints::{EncodeError, Input};
use super::people;
use crate::admin::accounts;
use crate::present;
use crate::state::ApiState;

/// Gives a user a welcome link.
#[derive(Debug, Serialize, Deserialize)]
pub struct WelcomeRequest {
    pub tenant: Option<String>,
    pub user: String,
    pub delivery: Option<WelcomeDelivery>,
    /// Creates the user first, with this name and role.
    pub create: Option<(Option<String>, Option<AdminRole>)>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct ImportOptions {
    pub tenant: Option<String>,
    pub dry_run: bool,
    pub welcome: Option<WelcomeDelivery>,
    pub encoding: Option<String>,
}

/// An import's options, in the query, and its file, as the body.
pub struct ImportRequest(pub ImportOptions, pub Bytes);

impl Input for ImportRequest {
    type Value = Self;

    fn encode(path: &str, request: &Self) -> Result<(String, Bytes), EncodeError> {
        Ok((format!("{path}?{}", serde_urlencoded::to_string(&request.0)?), request.1.clone()))
    }
}

impl<S: Send + Sync> FromRequest<S> for ImportRequest {
    type Rejection = ApiError;

    async fn from_request(request: Request, state: &S) -> Result<Self, ApiError> {
        let (mut parts, body) = request.into_parts();
        let Query(options) = Query::<ImportOptions>::from_request_parts(&mut parts, state).await?;
        Ok(Self(options, read_body(&parts.headers, body, BodyLimit::UserImport).await?))
    }
}

pub(super) async fn welcome(
    State(state): State<ApiState>,
    JsonBody(request): JsonBody<WelcomeRequest>,
) -> Result<Json<Welcome>, ApiError> {
    let delivery = accounts::delivery(&state, request.delivery).await?;
    let account = if let Some((name, role)) = request.create {
        let (tenant, email) = (people::tenant(&state, request.tenant).await?, request.user.trim());
        let name = name.unwrap_or_else(|| email.to_owned());
        let admin_role = role.map(present::people::admin_role_row);
        let user = NewUser {
            tenant,
            email: email.to_owned(),
            name: name.clone(),
            display_name: name,
            admin_role,
            // A first sign-in at a provider must not claim an account with a higher role.
            source: match admin_role > Some(StoredRole::TenantAdmin) {
                true => ProvisioningSource::BuiltIn,
                false => ProvisioningSource::Admin,
            },
            is_service_account: false,
            subject: None,
            password: None,
        };
        let exists = ApiError::if_exists(format!("The user {email} already exists."));
        (tenant, state.ops.propose_as_node(CreateUser { user }).await.map_err(exists)?)
    } else {
        let found = people::find_named(&state, request.tenant, &request.user).await?;
        (found.tenant, found.id)
    };
    Ok(Json(accounts::welcome(&state, Operator, account, delivery).await?))
}

pub(super) async fn import(
    State(state): State<ApiState>,
    ImportRequest(options, content): ImportRequest,
) -> Result<Json<UserImportReport>, ApiError> {
    let tenant = people::tenant(&state, options.tenant).await?;
    let query = UserImportQuery { dry_run: options.dry_run, welcome: options.welcome };
    Ok(Json(
        accounts::import(&state, (Operator, tenant), (content, options.encoding), query).await?,
    ))
}
