//! Handlers for app passwords, and the conversions that they share with API keys.

use api_http::error::ApiError;
use api_http::extract::{Query, bounds, part, path_id};
use api_http::limits::Cost;
use api_http::response::Done;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::Call;
use api_ops::credentials::{CredentialRequest, IssuedCredential, parse_resource_id};
use api_ops::meta::access::TOKEN_PERMISSIONS;
use api_ops::meta::command::credential::RevokeCredential;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::credential as query;
use api_ops::meta::query::credential::CredentialView;
use api_ops::meta::{Scope, Scopes, TokenLimit};
use api_types::Time;
use api_types::v1::credentials::{
    AppPasswordList, CreateCredential, CreatedCredential, Credential,
};
use api_types::v1::{PageQuery, users};
use axum::Json;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use http::{StatusCode, header};
use node_base::{PermissionSet, TenantId, UserId, limits};

use crate::present::permission::{permission_row, permissions, target};
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.of_api(routes!(list_app_passwords)))
        .routes(routes!(create_app_password))
        .routes(routes!(revoke_app_password))
        .routes(Cost::LIST.of_api(routes!(list_user_app_passwords)))
        .routes(routes!(revoke_user_app_password))
}

pub(super) fn scope_names(scopes: Scopes) -> Vec<String> {
    scopes.iter().map(|scope| scope.name().to_owned()).collect()
}

pub(super) fn parse_scopes(names: &[String]) -> Result<Scopes, ApiError> {
    let known = Scope::ALL.map(Scope::name);
    let are_known = names.iter().all(|name| known.contains(&name.as_str()));
    Scopes::parse(&names.join(" ")).filter(|_| are_known).ok_or_else(|| {
        let message = format!("must be one or more of {}", known.join(", "));
        ApiError::invalid("body", &["scopes"], message)
    })
}

pub(super) fn parse_request(new: &CreateCredential) -> Result<CredentialRequest, ApiError> {
    Ok(CredentialRequest {
        name: new.name.trim().to_owned(),
        scopes: new.scopes.as_deref().map(parse_scopes).transpose()?,
        expires_at: new.expires_at.map(|time| time.0),
    })
}

/// Returns the limit of a new app password, and makes one that can only read a read-only one.
fn parse_limit(
    new: &CreateCredential,
    scopes: &mut Option<Scopes>,
) -> Result<Option<TokenLimit>, ApiError> {
    if new.resource_id.is_none() && new.permissions.is_none() {
        return Ok(None);
    }
    let invalid = |field: &str, message: &str| ApiError::invalid("body", &[field], message);
    let root = new.resource_id.as_deref().map(|id| {
        parse_resource_id(id)
            .ok_or_else(|| invalid("resource_id", "must be the id of a share, folder or file"))
    });
    let is_writer = scopes.is_none_or(|scopes| scopes.contains(Scope::FilesWrite));
    let most = if is_writer { TOKEN_PERMISSIONS } else { PermissionSet::READ };
    let mask: PermissionSet = match &new.permissions {
        Some(names) => names.iter().copied().map(permission_row).collect(),
        None => most,
    };
    if !(mask & !most).is_empty() {
        let message =
            "can only be READ, and with the scope files:write also WRITE, CREATE and DELETE";
        return Err(invalid("permissions", message));
    }
    if mask == PermissionSet::READ && scopes.is_none() {
        *scopes = Some(Scopes::READ_ONLY);
    }
    Ok(Some(TokenLimit { root: root.transpose()?, mask }))
}

pub(super) fn present(view: CredentialView) -> Credential {
    let (share, name) = view.root.unzip();
    let limit = view.row.limit.map(|limit| {
        let (resource_type, resource_id) = limit.root.map(target).unzip();
        let (share_id, permissions) = (share.map(|id| id.to_string()), permissions(limit.mask));
        users::TokenLimit { resource_type, resource_id, share_id, name, permissions }
    });
    Credential {
        id: view.id.to_string(),
        name: view.row.name,
        scopes: scope_names(view.scopes),
        created_at: Time(view.row.created_at),
        expires_at: view.row.expires_at.map(Time),
        last_used_at: view.last_used_at.map(Time),
        limit,
    }
}

/// Reads without the caller's idempotency key, under which the secret would be stored.
pub(super) async fn created(
    state: &ApiState,
    tenant: TenantId,
    owner: UserId,
    issued: IssuedCredential,
) -> Result<Response, ApiError> {
    let key = (tenant, owner, issued.id);
    let found = state.ops.read_linearizable(move |tables| query::with_email(tables, key)).await?;
    let (view, username) = found.ok_or_else(|| ApiError::not_found(ResourceKind::Credential))?;
    let Credential { id, name, scopes, created_at, expires_at, limit, .. } = present(view);
    let secret = issued.secret;
    let body =
        CreatedCredential { id, name, secret, username, scopes, created_at, expires_at, limit };
    Ok((StatusCode::CREATED, [(header::CACHE_CONTROL, "no-store")], Json(body)).into_response())
}

pub(super) async fn revoke(
    state: &ApiState,
    call: &Call,
    owner: UserId,
    id: &str,
) -> Result<Done, ApiError> {
    let id = path_id(id, ResourceKind::Credential)?;
    state.ops.propose(call, RevokeCredential { owner, id }).await?;
    Ok(Done)
}

async fn list(
    state: &ApiState,
    call: &Call,
    owner: UserId,
    paging: PageQuery,
) -> Result<Json<AppPasswordList>, ApiError> {
    let page = bounds(paging.limit, paging.offset, limits::PAGE_MAX)?;
    let views =
        state.ops.query(call, move |tables, viewer| query::app_passwords(tables, viewer, owner));
    let (views, total) = part(views.await?, page);
    Ok(Json(AppPasswordList { app_passwords: views.into_iter().map(present).collect(), total }))
}

/// List the caller's app passwords
///
/// Refused if the caller uses an app password or API key.
#[route(get, path = "/users/me/app-passwords", tag = "sign-in", params(PageQuery),
    responses((status = 200, description = "A page of app passwords.", body = AppPasswordList)))]
async fn list_app_passwords(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(paging): Query<PageQuery>,
) -> Result<Json<AppPasswordList>, ApiError> {
    list(&state, &call, call.user(), paging).await
}

/// Create an app password
///
/// An app password lets a program act as the caller, with at most the scopes of the caller's token.
/// Refused if the caller uses an app password or API key. `Idempotency-Key` is ignored, because the
/// secret is never stored.
///
/// With `resource_id` or `permissions`, it works only with files, and only within that limit.
#[route(post, path = "/users/me/app-passwords", tag = "sign-in",
    request_body = CreateCredential,
    responses((status = 201, description = "The app password.", body = CreatedCredential)))]
async fn create_app_password(
    State(state): State<ApiState>,
    AuthenticatedJson(call, new): AuthenticatedJson<CreateCredential>,
) -> Result<Response, ApiError> {
    let (credentials, mut request) = (state.ops.credentials(), parse_request(&new)?);
    let issued = match parse_limit(&new, &mut request.scopes)? {
        Some(limit) => credentials.create_limited_app_password(&call, request, limit).await?,
        None => credentials.create_app_password(&call, request).await?,
    };
    created(&state, call.tenant(), call.user(), issued).await
}

/// Revoke an app password
///
/// Takes effect on the next request on every node. An app password can revoke only itself.
#[route(delete, path = "/users/me/app-passwords/{id}", tag = "sign-in",
    responses((status = 204, description = "The app password was revoked.")))]
async fn revoke_app_password(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    revoke(&state, &call, call.user(), &id).await
}

/// List a user's app passwords
#[route(get, path = "/admin/users/{id}/app-passwords", tag = "people", params(PageQuery),
    responses((status = 200, description = "A page of app passwords.", body = AppPasswordList)))]
async fn list_user_app_passwords(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
    Query(paging): Query<PageQuery>,
) -> Result<Json<AppPasswordList>, ApiError> {
    require_admin(&state, &call).await?;
    list(&state, &call, path_id(&id, ResourceKind::User)?, paging).await
}

/// Revoke a user's app password
#[route(delete, path = "/admin/users/{id}/app-passwords/{password_id}", tag = "people",
    params(("id" = String, Path), ("password_id" = String, Path)),
    responses((status = 204, description = "The app password was revoked.")))]
async fn revoke_user_app_password(
    State(state): State<ApiState>,
    Path((id, password_id)): Path<(String, String)>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    require_admin(&state, &call).await?;
    revoke(&state, &call, path_id(&id, ResourceKind::User)?, &password_id).await
}

/// Rejects other users before their input is validated. Commands and queries check again.
pub(super) async fn require_admin(state: &ApiState, call: &Call) -> Result<(), ApiError> {
    let call = Call::new(call.actor.clone());
    Ok(state.ops.query(&call, |_, viewer| Ok(query::require_admin(viewer)?)).await?)
}
