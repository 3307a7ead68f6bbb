//! Handlers for groups and their members.

use api_http::error::ApiError;
use api_http::extract::{Query, bounds, id as body_id, not_null, path_id};
use api_http::limits::Cost;
use api_http::response::{CreatedAs, Done, Tagged};
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::people;
use api_ops::meta::table::people::{AdminRole, Groups};
use api_ops::meta::{Reader, Refusal, Scope, TableError, command, table};
use api_ops::{Call, OpError};
use api_types::v1::PageQuery;
use api_types::v1::admin::{
    AddGroupMember, CreateGroup, Group, GroupList, GroupMember, GroupMemberList, PatchGroup,
};
use axum::Json;
use axum::extract::{Path, State};
use node_base::{GroupId, TenantId, UserId, limits};

use crate::present;
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.of_api(routes!(list_groups)))
        .routes(routes!(create_group))
        .routes(routes!(get_group, update_group, delete_group))
        .routes(Cost::LIST.of_api(routes!(list_group_members)))
        .routes(routes!(add_group_member))
        .routes(routes!(remove_group_member))
}

fn count(tables: &dyn Reader, tenant: TenantId, group: GroupId) -> Result<u64, TableError> {
    Ok(people::group_members(tables, tenant, group, 0, 0)?.total)
}

/// List groups
#[route(get, path = "/admin/groups", tag = "people", params(PageQuery),
    responses((status = 200, description = "A page of groups.", body = GroupList)))]
async fn list_groups(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<PageQuery>,
) -> Result<Json<GroupList>, ApiError> {
    let (offset, limit) = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    let tenant = call.tenant();
    let (groups, total) = state
        .ops
        .query(&call, move |tables, viewer| {
            viewer.require_role(Scope::TenantAdmin, AdminRole::TenantAdmin)?;
            let page = people::groups(tables, tenant, None, offset, limit)?;
            let mut groups = Vec::with_capacity(page.items.len());
            for (id, row) in page.items {
                let members = count(tables, tenant, id)?;
                groups.push(present::people::group(tenant, id, &row, members));
            }
            Ok((groups, page.total))
        })
        .await?;
    Ok(Json(GroupList { groups, total }))
}

async fn shown(state: &ApiState, call: &Call, id: GroupId) -> Result<Tagged<Json<Group>>, OpError> {
    let tenant = call.tenant();
    state
        .ops
        .query(call, move |tables, viewer| {
            viewer.require_role(Scope::TenantAdmin, AdminRole::TenantAdmin)?;
            let row =
                people::group(tables, tenant, id)?.ok_or(Refusal::NotFound(ResourceKind::Group))?;
            let members = count(tables, tenant, id)?;
            let group = present::people::group(tenant, id, &row, members);
            Ok(Tagged(table::etag::<Groups>(&row)?, Json(group)))
        })
        .await
}

/// Create a group
#[route(post, path = "/admin/groups", tag = "people", request_body = CreateGroup,
    responses((status = 201, description = "The new group.", body = Group)))]
async fn create_group(
    State(state): State<ApiState>,
    AuthenticatedJson(call, new): AuthenticatedJson<CreateGroup>,
) -> Result<CreatedAs<Tagged<Json<Group>>>, ApiError> {
    let description = new.description.unwrap_or_default();
    let command = command::people::CreateGroup { name: new.name, description };
    let id = state.ops.propose(&call, command).await?;
    Ok(CreatedAs(shown(&state, &call, id).await?))
}

/// Get a group
#[route(get, path = "/admin/groups/{id}", tag = "people",
    responses((status = 200, description = "The group.", body = Group)))]
async fn get_group(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Tagged<Json<Group>>, ApiError> {
    Ok(shown(&state, &call, path_id(&id, ResourceKind::Group)?).await?)
}

/// Update a group
#[route(patch, path = "/admin/groups/{id}", tag = "people", request_body = PatchGroup,
    responses((status = 200, description = "The updated group.", body = Group)))]
async fn update_group(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, patch): AuthenticatedJson<PatchGroup>,
) -> Result<Tagged<Json<Group>>, ApiError> {
    let command = command::people::UpdateGroup {
        group: path_id(&id, ResourceKind::Group)?,
        name: not_null("name", patch.name)?,
        description: patch.description.into_option().map(Option::unwrap_or_default),
    };
    let id = state.ops.propose(&call, command).await?;
    Ok(shown(&state, &call, id).await?)
}

/// Delete a group
///
/// Also removes the group from all shares.
#[route(delete, path = "/admin/groups/{id}", tag = "people",
    responses((status = 204, description = "The group was deleted.")))]
async fn delete_group(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    let command = command::people::DeleteGroup { group: path_id(&id, ResourceKind::Group)? };
    // The command also accepts the scope of SCIM.
    super::app_passwords::require_admin(&state, &call).await?;
    state.ops.propose(&call, command).await?;
    Ok(Done)
}

/// List a group's members
#[route(get, path = "/admin/groups/{id}/members", tag = "people", params(PageQuery),
    responses((status = 200, description = "A page of users.", body = GroupMemberList)))]
async fn list_group_members(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
    Query(query): Query<PageQuery>,
) -> Result<Json<GroupMemberList>, ApiError> {
    let group: GroupId = path_id(&id, ResourceKind::Group)?;
    let (offset, limit) = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    let tenant = call.tenant();
    let page = state
        .ops
        .query(&call, move |tables, viewer| {
            viewer.require_role(Scope::TenantAdmin, AdminRole::TenantAdmin)?;
            people::group(tables, tenant, group)?.ok_or(Refusal::NotFound(ResourceKind::Group))?;
            Ok(people::group_members(tables, tenant, group, offset, limit)?)
        })
        .await?;
    let members = page.items.iter().map(|(id, row)| present::people::group_member(*id, row));
    Ok(Json(GroupMemberList { members: members.collect(), total: page.total }))
}

/// Add a user to a group
#[route(post, path = "/admin/groups/{id}/members", tag = "people",
    request_body = AddGroupMember,
    responses((status = 201, description = "The new member.", body = GroupMember)))]
async fn add_group_member(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, new): AuthenticatedJson<AddGroupMember>,
) -> Result<CreatedAs<Json<GroupMember>>, ApiError> {
    let group = path_id(&id, ResourceKind::Group)?;
    let user: UserId = body_id("body", "user_id", &new.user_id)?;
    let command = command::people::AddToGroup { group, user };
    let exists = ApiError::if_exists("The user is already a member of the group.");
    state.ops.propose(&call, command).await.map_err(exists)?;
    let tenant = call.tenant();
    let row = state
        .ops
        .query(&call, move |tables, _| {
            Ok(people::user(tables, tenant, user)?.ok_or(Refusal::NotFound(ResourceKind::User))?)
        })
        .await?;
    Ok(CreatedAs(Json(present::people::group_member(user, &row))))
}

/// Remove a user from a group
#[route(delete, path = "/admin/groups/{id}/members/{user_id}", tag = "people",
    responses((status = 204, description = "The user was removed.")))]
async fn remove_group_member(
    State(state): State<ApiState>,
    Path((id, user_id)): Path<(String, String)>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    let group = path_id(&id, ResourceKind::Group)?;
    let user = path_id(&user_id, ResourceKind::Member)?;
    let command = command::people::RemoveFromGroup { group, user };
    state.ops.propose(&call, command).await?;
    Ok(Done)
}
