//! Handlers for service accounts and their API keys.

use api_http::error::ApiError;
use api_http::extract::{Query, bounds, not_null, part, path_id};
use api_http::limits::Cost;
use api_http::response::{CreatedAs, Done, Tagged};
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::Call;
use api_ops::meta::Scopes;
use api_ops::meta::command::credential as command;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::credential as query;
use api_ops::meta::query::credential::ServiceAccountView;
use api_ops::meta::table::credential as table;
use api_ops::meta::table::people::UserStatus;
use api_types::Time;
use api_types::v1::PageQuery;
use api_types::v1::credentials::{
    ApiKeyList, CreateCredential, CreateServiceAccount, CreatedCredential, ExternalIdentity,
    PatchServiceAccount, ServiceAccount, ServiceAccountList,
};
use axum::Json;
use axum::extract::{Path, State};
use axum::response::Response;
use node_base::{GroupId, UserId, limits};

use super::app_passwords::{self, parse_request, parse_scopes, require_admin, scope_names};
use crate::state::ApiState;

pub(super) const NAME_IN_USE: &str =
    "A service account with this name already exists. Choose another name.";

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.of_api(routes!(list_service_accounts)))
        .routes(routes!(create_service_account))
        .routes(routes!(get_service_account, update_service_account, delete_service_account))
        .routes(Cost::LIST.of_api(routes!(list_api_keys)))
        .routes(routes!(create_api_key))
        .routes(routes!(revoke_api_key))
}

fn present(view: ServiceAccountView) -> ServiceAccount {
    ServiceAccount {
        id: view.id.to_string(),
        name: view.user.display_name,
        email: view.user.email,
        scopes: scope_names(view.scopes),
        is_active: view.user.status == UserStatus::Active,
        external_identity: view.external.map(|external| ExternalIdentity {
            issuer: external.issuer,
            subject: external.subject,
        }),
        acts_for_group_id: view.acts_for.map(|group| group.to_string()),
        key_count: view.key_count,
        created_at: Time(view.user.created_at),
        last_used_at: view.last_used_at.map(Time),
    }
}

fn parse_external(
    state: &ApiState,
    external: Option<ExternalIdentity>,
) -> Result<Option<table::ExternalIdentity>, ApiError> {
    let Some(ExternalIdentity { issuer, subject }) = external else { return Ok(None) };
    if !state.identity.trusts(&issuer) {
        let message = "must be one of the server's identity.issuers";
        return Err(ApiError::invalid("body", &["external_identity", "issuer"], message));
    }
    Ok(Some(table::ExternalIdentity { issuer, subject }))
}

fn parse_group(id: Option<&str>) -> Result<Option<GroupId>, ApiError> {
    let invalid =
        |_| ApiError::invalid("body", &["acts_for_group_id"], "must be the id of a group");
    id.map(|id| id.parse().map_err(invalid)).transpose()
}

pub(super) fn refuse_limit(new: &CreateCredential) -> Result<(), ApiError> {
    if new.resource_id.is_some() || new.permissions.is_some() {
        let field = if new.resource_id.is_some() { "resource_id" } else { "permissions" };
        let message = "is only for app passwords; narrow a key with a token exchange";
        return Err(ApiError::invalid("body", &[field], message));
    }
    Ok(())
}

async fn show(
    state: &ApiState,
    call: &Call,
    id: UserId,
) -> Result<Tagged<Json<ServiceAccount>>, ApiError> {
    let view =
        state.ops.query(call, move |tables, viewer| query::service_account(tables, viewer, id));
    let view = view.await?;
    Ok(Tagged(view.user.revision, Json(present(view))))
}

/// List service accounts
#[route(get, path = "/admin/service-accounts", tag = "people", params(PageQuery),
    responses((status = 200, description = "A page of accounts.", body = ServiceAccountList)))]
async fn list_service_accounts(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(paging): Query<PageQuery>,
) -> Result<Json<ServiceAccountList>, ApiError> {
    let page = bounds(paging.limit, paging.offset, limits::PAGE_MAX)?;
    let list = state.ops.query(&call, move |tables, viewer| {
        let (ids, total) = part(query::service_account_ids(tables, viewer)?, page);
        let mut service_accounts = Vec::new();
        for id in ids {
            service_accounts.push(present(query::service_account(tables, viewer, id)?));
        }
        Ok(ServiceAccountList { service_accounts, total })
    });
    Ok(Json(list.await?))
}

/// Create a service account
///
/// It has no personal share. Add it to shares or groups by its id, and create a key for it.
#[route(post, path = "/admin/service-accounts", tag = "people",
    request_body = CreateServiceAccount,
    responses((status = 201, description = "The new account.", body = ServiceAccount)))]
async fn create_service_account(
    State(state): State<ApiState>,
    AuthenticatedJson(call, new): AuthenticatedJson<CreateServiceAccount>,
) -> Result<CreatedAs<Tagged<Json<ServiceAccount>>>, ApiError> {
    require_admin(&state, &call).await?;
    let name = new.name.trim().to_owned();
    let scopes = new.scopes.as_deref().map_or(Ok(Scopes::DEFAULT), parse_scopes)?;
    let external = parse_external(&state, new.external_identity)?;
    let created = if let Some(group) = parse_group(new.acts_for_group_id.as_deref())? {
        let create = command::CreateServiceAccountWithGroup { name, scopes, external, group };
        state.ops.propose(&call, create).await
    } else {
        state.ops.propose(&call, command::CreateServiceAccount { name, scopes, external }).await
    };
    let id = created.map_err(ApiError::if_exists(NAME_IN_USE))?;
    Ok(CreatedAs(show(&state, &call, id).await?))
}

/// Get a service account
#[route(get, path = "/admin/service-accounts/{id}", tag = "people",
    responses((status = 200, description = "The account.", body = ServiceAccount)))]
async fn get_service_account(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Tagged<Json<ServiceAccount>>, ApiError> {
    show(&state, &call, path_id(&id, ResourceKind::ServiceAccount)?).await
}

/// Update a service account
///
/// To suspend it or set its quota, use its id with `/admin/users`.
#[route(patch, path = "/admin/service-accounts/{id}", tag = "people",
    request_body = PatchServiceAccount,
    responses((status = 200, description = "The updated account.", body = ServiceAccount)))]
async fn update_service_account(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, patch): AuthenticatedJson<PatchServiceAccount>,
) -> Result<Tagged<Json<ServiceAccount>>, ApiError> {
    require_admin(&state, &call).await?;
    let account = path_id(&id, ResourceKind::ServiceAccount)?;
    let name = not_null("name", patch.name)?.map(|name| name.trim().to_owned());
    let scopes = not_null("scopes", patch.scopes)?.as_deref().map(parse_scopes).transpose()?;
    let external = patch.external_identity.into_option();
    let external = external.map(|external| parse_external(&state, external)).transpose()?;
    let updated = if let Some(group) = patch.acts_for_group_id.into_option() {
        let group = parse_group(group.as_deref())?;
        let update =
            command::UpdateServiceAccountWithGroup { account, name, scopes, external, group };
        state.ops.propose(&call, update).await
    } else {
        let update = command::UpdateServiceAccount { account, name, scopes, external };
        state.ops.propose(&call, update).await
    };
    let id = updated.map_err(ApiError::if_exists(NAME_IN_USE))?;
    show(&state, &call, id).await
}

/// Delete a service account
///
/// Revokes its keys and removes its memberships. The files that it created remain.
#[route(delete, path = "/admin/service-accounts/{id}", tag = "people",
    responses((status = 204, description = "The account was deleted.")))]
async fn delete_service_account(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    let account = path_id(&id, ResourceKind::ServiceAccount)?;
    state.ops.propose(&call, command::DeleteServiceAccount { account }).await?;
    Ok(Done)
}

/// List a service account's API keys
#[route(get, path = "/admin/service-accounts/{id}/keys", tag = "people", params(PageQuery),
    responses((status = 200, description = "A page of keys.", body = ApiKeyList)))]
async fn list_api_keys(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
    Query(paging): Query<PageQuery>,
) -> Result<Json<ApiKeyList>, ApiError> {
    let id: UserId = path_id(&id, ResourceKind::ServiceAccount)?;
    let page = bounds(paging.limit, paging.offset, limits::PAGE_MAX)?;
    let views = state.ops.query(&call, move |tables, viewer| query::api_keys(tables, viewer, id));
    let (views, total) = part(views.await?, page);
    Ok(Json(ApiKeyList { keys: views.into_iter().map(app_passwords::present).collect(), total }))
}

/// Create an API key
///
/// `Idempotency-Key` is ignored, because the secret is never stored.
#[route(post, path = "/admin/service-accounts/{id}/keys", tag = "people",
    request_body = CreateCredential,
    responses((status = 201, description = "The key.", body = CreatedCredential)))]
async fn create_api_key(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, new): AuthenticatedJson<CreateCredential>,
) -> Result<Response, ApiError> {
    let account = path_id(&id, ResourceKind::ServiceAccount)?;
    refuse_limit(&new)?;
    let issued =
        state.ops.credentials().create_api_key(&call, account, parse_request(&new)?).await?;
    app_passwords::created(&state, call.tenant(), account, issued).await
}

/// Revoke an API key
///
/// Takes effect on the next request on every node, and ends the key's open streams.
#[route(delete, path = "/admin/service-accounts/{id}/keys/{key_id}", tag = "people",
    params(("id" = String, Path), ("key_id" = String, Path)),
    responses((status = 204, description = "The key was revoked.")))]
async fn revoke_api_key(
    State(state): State<ApiState>,
    Path((id, key_id)): Path<(String, String)>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    require_admin(&state, &call).await?;
    app_passwords::revoke(&state, &call, path_id(&id, ResourceKind::ServiceAccount)?, &key_id).await
}
