//! Handlers for the users of a tenant.

use api_http::error::ApiError;
use api_http::extract::{Query, bounds, not_null, path_id};
use api_http::limits::Cost;
use api_http::response::{CreatedAs, Done, Tagged};
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::command::{self, NewUser};
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::people::{self, UserFilter};
use api_ops::meta::query::{quota, source};
use api_ops::meta::table::people::{AdminRole, ProvisioningSource, User as Row, UserStatus};
use api_ops::meta::table::quota::{Quota, QuotaTarget};
use api_ops::meta::{Refusal, Scope, field};
use api_ops::{Call, OpError};
use api_types::v1::admin::{CreateUser, PatchUser, User, UserList, UsersQuery};
use axum::Json;
use axum::extract::{Path, State};
use node_base::{TenantId, UserId};

use super::requester::{Requester, tenant_admin};
use crate::present;
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.of_api(routes!(list_users)))
        .routes(routes!(create_user))
        .routes(routes!(get_user, update_user, delete_user))
        .routes(routes!(suspend_user))
        .routes(routes!(activate_user))
}

/// List users
#[route(get, path = "/admin/users", tag = "people", params(UsersQuery),
    responses((status = 200, description = "A page of users.", body = UserList)))]
async fn list_users(
    State(state): State<ApiState>,
    requester: Requester,
    Query(query): Query<UsersQuery>,
) -> Result<Json<UserList>, ApiError> {
    let (offset, limit) = bounds(query.limit, query.offset, requester.page_max())?;
    let tenant = requester.tenant()?;
    let filter = UserFilter {
        search: query.search,
        status: query.status.map(present::people::user_status_row),
        is_admin: query.is_admin,
    };
    let (users, total) = requester
        .query(&state, tenant_admin, move |tables| {
            let page = people::users(tables, tenant, &filter, offset, limit)?;
            let mut users = Vec::with_capacity(page.items.len());
            for (id, row) in page.items {
                let limit = quota::quota(tables, QuotaTarget::User(tenant, id))?;
                let limit = limit.map(|limit| limit.limit_bytes);
                users.push(present::people::user(tenant, id, &row, limit));
            }
            Ok((users, page.total))
        })
        .await?;
    Ok(Json(UserList { users, total }))
}

async fn row(state: &ApiState, call: &Call, id: UserId) -> Result<(Row, Option<Quota>), OpError> {
    let tenant = call.tenant();
    state
        .ops
        .query(call, move |tables, viewer| {
            viewer.require_role(Scope::TenantAdmin, AdminRole::TenantAdmin)?;
            let row = people::user(tables, tenant, id)?;
            let row = row.filter(|row| row.status != UserStatus::Deleted);
            let limit = quota::quota(tables, QuotaTarget::User(tenant, id))?;
            Ok((row.ok_or(Refusal::NotFound(ResourceKind::User))?, limit))
        })
        .await
}

pub(super) async fn shown(
    state: &ApiState,
    call: &Call,
    id: UserId,
) -> Result<Tagged<Json<User>>, OpError> {
    let (row, limit) = row(state, call, id).await?;
    let limit = limit.map(|limit| limit.limit_bytes);
    let user = present::people::user(call.tenant(), id, &row, limit);
    Ok(Tagged(row.revision, Json(user)))
}

/// Returns a user whom the caller has just changed. The caller is not checked again, because the
/// change may have paused its credential or removed its role.
pub(super) async fn changed(
    state: &ApiState,
    tenant: TenantId,
    id: UserId,
) -> Result<Tagged<Json<User>>, ApiError> {
    let read = state.ops.read_linearizable(move |tables| {
        let limit = quota::quota(tables, QuotaTarget::User(tenant, id))?;
        Ok((people::user(tables, tenant, id)?, limit.map(|limit| limit.limit_bytes)))
    });
    let (row, limit) = read.await?;
    let row = row.filter(|row| row.status != UserStatus::Deleted);
    let row = row.ok_or_else(|| ApiError::not_found(ResourceKind::User))?;
    Ok(Tagged(row.revision, Json(present::people::user(tenant, id, &row, limit))))
}

/// Refuses a demotion after which the caller could not set the quota of the same request.
async fn require_independent(state: &ApiState, call: &Call, id: UserId) -> Result<(), OpError> {
    let check = state.ops.query(call, move |tables, viewer| {
        if let Some(caller) = viewer.actor().as_user()
            && (caller.user == id || source::depends_on(tables, caller, id)?)
        {
            let rule = "must be set in an earlier request, because your access ends with this role";
            return Err(field::rule("quota_bytes", rule).into());
        }
        Ok(())
    });
    check.await
}

/// Create a user
///
/// Also creates the user's personal share. If a guest has the address, it becomes this user.
#[route(post, path = "/admin/users", tag = "people", request_body = CreateUser,
    responses((status = 201, description = "The new user.", body = User)))]
async fn create_user(
    State(state): State<ApiState>,
    AuthenticatedJson(call, new): AuthenticatedJson<CreateUser>,
) -> Result<CreatedAs<Tagged<Json<User>>>, ApiError> {
    let email = new.email.trim().to_owned();
    let exists = ApiError::if_exists(format!("The user {email} already exists."));
    let name = new.name.or_else(|| new.display_name.clone()).unwrap_or_else(|| email.clone());
    let command = command::people::CreateUser {
        user: NewUser {
            tenant: call.tenant(),
            email,
            display_name: new.display_name.unwrap_or_else(|| name.clone()),
            name,
            admin_role: new.admin_role.map(present::people::admin_role_row),
            source: ProvisioningSource::Admin,
            is_service_account: false,
            subject: None,
            password: None,
        },
    };
    let user = state.ops.propose(&call, command).await.map_err(exists)?;
    state.ops.then_set_user_limit(&call, user, None, new.quota_bytes).await?;
    Ok(CreatedAs(shown(&state, &call, user).await?))
}

/// Get a user
#[route(get, path = "/admin/users/{id}", tag = "people",
    responses((status = 200, description = "The user.", body = User)))]
async fn get_user(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Tagged<Json<User>>, ApiError> {
    Ok(shown(&state, &call, path_id(&id, ResourceKind::User)?).await?)
}

/// Update a user
#[route(patch, path = "/admin/users/{id}", tag = "people", request_body = PatchUser,
    responses((status = 200, description = "The updated user.", body = User)))]
async fn update_user(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, patch): AuthenticatedJson<PatchUser>,
) -> Result<Tagged<Json<User>>, ApiError> {
    let user: UserId = path_id(&id, ResourceKind::User)?;
    let (before, limit) = row(&state, &call, user).await?;
    let display_name = patch.display_name.into_option();
    let command = command::people::UpdateUser {
        user,
        // A cleared display name falls back to the account's name.
        display_name: display_name.map(|name| name.unwrap_or(before.name)),
        email: not_null("email", patch.email)?.map(|email| email.trim().to_owned()),
        admin_role: patch
            .admin_role
            .into_option()
            .map(|role| role.map(present::people::admin_role_row)),
    };
    let wanted = patch.quota_bytes.into_option();
    if wanted.is_some() && before.admin_role.is_some() && command.admin_role == Some(None) {
        require_independent(&state, &call, user).await?;
    }
    let exists = ApiError::if_exists("Another user already has this e-mail address.");
    state.ops.propose(&call, command).await.map_err(exists)?;
    if let Some(wanted) = wanted {
        state.ops.then_set_user_limit(&call, user, limit, wanted).await?;
    }
    changed(&state, call.tenant(), user).await
}

/// Delete a user
///
/// Files and folders that the user created are kept.
#[route(delete, path = "/admin/users/{id}", tag = "people",
    responses((status = 204, description = "The user was deleted.")))]
async fn delete_user(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    let command = command::people::DeleteUser { user: path_id(&id, ResourceKind::User)? };
    // The command also accepts the scope of SCIM.
    super::app_passwords::require_admin(&state, &call).await?;
    state.ops.propose(&call, command).await?;
    Ok(Done)
}

async fn set_suspended(
    state: &ApiState,
    call: &Call,
    id: &str,
    suspended: bool,
) -> Result<Tagged<Json<User>>, ApiError> {
    let user = path_id(id, ResourceKind::User)?;
    let command = command::people::SetSuspended { user, suspended };
    // The command also accepts the scope of SCIM.
    super::app_passwords::require_admin(state, call).await?;
    state.ops.propose(call, command).await?;
    changed(state, call.tenant(), user).await
}

/// Suspend a user
///
/// The user's sessions and sync stop immediately, on every node.
#[route(post, path = "/admin/users/{id}/suspend", tag = "people",
    responses((status = 200, description = "The suspended user.", body = User)))]
async fn suspend_user(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Tagged<Json<User>>, ApiError> {
    set_suspended(&state, &call, &id, true).await
}

/// Reactivate a suspended user
#[route(post, path = "/admin/users/{id}/activate", tag = "people",
    responses((status = 200, description = "The reactivated user.", body = User)))]
async fn activate_user(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Tagged<Json<User>>, ApiError> {
    set_suspended(&state, &call, &id, false).await
}
