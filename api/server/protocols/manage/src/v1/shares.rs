//! Handlers for shares and their members.

use api_http::error::ApiError;
use api_http::extract::{Query, bounds, id as body_id, not_null, path_id};
use api_http::limits::Cost;
use api_http::response::{CreatedAs, Done, Tagged};
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::command::{self, ShareSettingsChange};
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::people::{self, PrincipalMatch};
use api_ops::meta::query::share::{self, ShareView};
use api_ops::meta::query::share_search::{self, ShareSearch, ShareSortKey};
use api_ops::meta::table::people::Principal;
use api_ops::meta::table::share::Members;
use api_ops::meta::{Refusal, Scope, table};
use api_ops::{Call, OpError};
use api_types::v1::console::{ShareSearchQuery, ShareSort};
use api_types::v1::error::ErrorCode;
use api_types::v1::folders::Order;
use api_types::v1::shares::{
    AddMember, CreateShare, FoundGroup, FoundUser, Member, MemberList, MemberType, PatchMember,
    PatchShare, PatchShareSettings, Principals, PrincipalsQuery, Share, ShareList, ShareType,
    SharesQuery,
};
use api_types::v1::{DeleteQuery, PageQuery};
use axum::Json;
use axum::extract::{Path, State};
use node_base::{Permission, ShareId, TenantId, limits};

use crate::present;
use crate::state::ApiState;

/// The maximum and default number of results of a search for principals.
const FOUND_MAX: u32 = 50;
const FOUND_DEFAULT: u32 = 20;
/// The longest text that the list of shares is searched for.
const SEARCH_CHARS_MAX: usize = 255;

const CENTRAL_NEEDS_ADMIN: &str = "Only administrators can create central shares. Create a project \
                                   share, or sign in as an administrator (scope tenant:admin).";

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(list_shares)))
        .routes(routes!(create_share))
        .routes(Cost::LIST.of_api(routes!(search_principals)))
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(get_share)))
        .routes(routes!(update_share, delete_share))
        .routes(routes!(restore_share))
        .routes(Cost::LIST.of_api(routes!(list_members)))
        .routes(routes!(add_member))
        .routes(routes!(update_member, remove_member))
}

fn present_share(tenant: TenantId, view: &ShareView) -> Share {
    present::share::share(tenant, view.id, &view.share, view.quota_bytes, view.used_bytes)
}

/// List shares
///
/// Returns the shares that the caller can see. An administrator sees all shares of the tenant.
#[route(get, path = "/shares", tag = "shares", params(SharesQuery, ShareSearchQuery),
    responses((status = 200, description = "A page of shares.", body = ShareList)))]
pub(super) async fn list_shares(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<SharesQuery>,
    Query(search): Query<ShareSearchQuery>,
) -> Result<Json<ShareList>, ApiError> {
    let (offset, limit) = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    let text = search.search.unwrap_or_default();
    if text.chars().count() > SEARCH_CHARS_MAX {
        let message = format!("must have at most {SEARCH_CHARS_MAX} characters");
        return Err(ApiError::invalid("query", &["search"], message));
    }
    let sort = match search.sort {
        Some(ShareSort::Name) => ShareSortKey::Name,
        Some(ShareSort::Owner) => ShareSortKey::Owner,
        Some(ShareSort::Used) => ShareSortKey::UsedBytes,
        _ => ShareSortKey::Created,
    };
    let is_descending = search.order == Some(Order::Desc);
    let search = ShareSearch { text, include_trashed: query.include_trashed, sort, is_descending };
    let page = state
        .ops
        .query(&call, move |tables, viewer| {
            Ok(share_search::list(tables, viewer, &search, (offset, limit))?)
        })
        .await?;
    let shares = page.items.iter().map(|view| present_share(call.tenant(), view));
    Ok(Json(ShareList { shares: shares.collect(), total: page.total }))
}

async fn view(state: &ApiState, call: &Call, id: ShareId) -> Result<ShareView, OpError> {
    state
        .ops
        .query(call, move |tables, viewer| {
            Ok(share::share(tables, viewer, id)?.ok_or(Refusal::NotFound(ResourceKind::Share))?)
        })
        .await
}

async fn shown(state: &ApiState, call: &Call, id: ShareId) -> Result<Tagged<Json<Share>>, OpError> {
    let view = view(state, call, id).await?;
    Ok(Tagged(view.share.revision, Json(present_share(call.tenant(), &view))))
}

fn principal(place: &str, field: &str, text: &str) -> Result<Principal, ApiError> {
    match text.parse() {
        Ok(group) => Ok(Principal::Group(group)),
        Err(_) => body_id(place, field, text).map(Principal::User),
    }
}

fn change(patch: PatchShareSettings) -> Result<ShareSettingsChange, ApiError> {
    let policy = not_null("settings.name_policy", patch.name_policy)?;
    let strategy = not_null("settings.conflict_resolution", patch.conflict_resolution)?;
    Ok(ShareSettingsChange {
        name_policy: policy.map(present::share::name_policy_row),
        conflict_resolution: strategy.map(present::conflict::strategy_row),
        trash_retention_days: patch.trash_retention_days.into_option(),
        version_retention_days: patch.version_retention_days.into_option(),
        max_versions: patch.max_versions.into_option(),
    })
}

/// Create a share
#[route(post, path = "/shares", tag = "shares", request_body = CreateShare,
    responses((status = 201, description = "The new share.", body = Share)))]
async fn create_share(
    State(state): State<ApiState>,
    AuthenticatedJson(call, new): AuthenticatedJson<CreateShare>,
) -> Result<CreatedAs<Tagged<Json<Share>>>, ApiError> {
    let share_type = new.share_type.unwrap_or(ShareType::Project);
    let owner = new.owner_id.map(|owner| principal("body", "owner_id", &owner)).transpose()?;
    let command = command::share::Create {
        name: new.name,
        description: new.description.unwrap_or_default(),
        kind: present::share::share_kind_row(share_type),
        owner: owner.unwrap_or(Principal::User(call.user())),
        is_public: new.is_public,
        quota_bytes: new.quota_bytes,
        settings: change(new.settings.unwrap_or_default())?,
    };
    let id =
        state.ops.propose(&call, command).await.map_err(|error| match (&error, share_type) {
            (
                OpError::Refused(Refusal::ScopeMissing(Scope::TenantAdmin) | Refusal::RoleMissing),
                ShareType::Central,
            ) => {
                let error = ApiError::from(error);
                let code = error.code;
                error.reword(code, CENTRAL_NEEDS_ADMIN)
            }
            _ => error.into(),
        })?;
    Ok(CreatedAs(shown(&state, &call, id).await?))
}

/// Get a share
#[route(get, path = "/shares/{id}", tag = "shares",
    responses((status = 200, description = "The share.", body = Share)))]
async fn get_share(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Tagged<Json<Share>>, ApiError> {
    let id = path_id(&id, ResourceKind::Share)?;
    let view = state
        .ops
        .query(&call, move |tables, viewer| {
            let view =
                share::share(tables, viewer, id)?.ok_or(Refusal::NotFound(ResourceKind::Share))?;
            let may = view.mask.contains(Permission::Read) || viewer.administers();
            may.then_some(view).ok_or_else(|| Refusal::PermissionDenied.into())
        })
        .await?;
    Ok(Tagged(view.share.revision, Json(present_share(call.tenant(), &view))))
}

/// Update a share
///
/// Only administrators can change `quota_bytes`.
#[route(patch, path = "/shares/{id}", tag = "shares", request_body = PatchShare,
    responses((status = 200, description = "The updated share.", body = Share)))]
async fn update_share(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, patch): AuthenticatedJson<PatchShare>,
) -> Result<Tagged<Json<Share>>, ApiError> {
    let id: ShareId = path_id(&id, ResourceKind::Share)?;
    let command = command::share::Update {
        share: id,
        name: not_null("name", patch.name)?,
        description: patch.description.into_option().map(Option::unwrap_or_default),
        is_public: not_null("is_public", patch.is_public)?,
        settings: not_null("settings", patch.settings)?.map(change).transpose()?,
        quota_bytes: patch.quota_bytes.into_option(),
    };
    state.ops.propose(&call, command).await?;
    Ok(shown(&state, &call, id).await?)
}

/// Delete a share
///
/// Moves the share to the trash. With `permanent=true`, permanently deletes a share that is already
/// in the trash.
#[route(delete, path = "/shares/{id}", tag = "shares", params(DeleteQuery),
    responses((status = 204, description = "The share was deleted.")))]
async fn delete_share(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
    Query(query): Query<DeleteQuery>,
) -> Result<Done, ApiError> {
    let share = path_id(&id, ResourceKind::Share)?;
    if query.permanent {
        state.ops.propose(&call, command::share::Purge { share }).await?;
    } else {
        state.ops.propose(&call, command::share::Delete { share }).await?;
    }
    Ok(Done)
}

/// Restore a share from the trash
#[route(post, path = "/trash/share/{id}/restore", tag = "trash",
    responses((status = 200, description = "The restored share.", body = Share)))]
async fn restore_share(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Tagged<Json<Share>>, ApiError> {
    let share: ShareId = path_id(&id, ResourceKind::Share)?;
    let restore = command::share::Restore { share };
    state.ops.propose(&call, restore).await?;
    Ok(shown(&state, &call, share).await?)
}

fn present_member(view: share::MemberView) -> Member {
    present::share::member(view.principal, present::filled(&view.name), &view.member)
}

/// List a share's members
#[route(get, path = "/shares/{id}/members", tag = "shares", params(PageQuery),
    responses((status = 200, description = "A page of members.", body = MemberList)))]
async fn list_members(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
    Query(query): Query<PageQuery>,
) -> Result<Json<MemberList>, ApiError> {
    let share = path_id(&id, ResourceKind::Share)?;
    let (offset, limit) = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    let page = state
        .ops
        .query(&call, move |tables, viewer| {
            Ok(share::members(tables, viewer, share, offset, limit)??)
        })
        .await?;
    let members = page.items.into_iter().map(present_member);
    Ok(Json(MemberList { members: members.collect(), total: page.total }))
}

async fn member(
    state: &ApiState,
    call: &Call,
    share: ShareId,
    who: Principal,
) -> Result<Tagged<Json<Member>>, OpError> {
    let (found, mark) = state
        .ops
        .query(call, move |tables, viewer| {
            let all = u32::try_from(limits::SHARE_MEMBERS_MAX).unwrap_or(u32::MAX);
            let page = share::members(tables, viewer, share, 0, all)??;
            let found = page.items.into_iter().find(|member| member.principal == who);
            let found = found.ok_or(Refusal::NotFound(ResourceKind::Member))?;
            let mark = table::etag::<Members>(&found.member)?;
            Ok((found, mark))
        })
        .await?;
    Ok(Tagged(mark, Json(present_member(found))))
}

/// Add a user or group to a share
#[route(post, path = "/shares/{id}/members", tag = "shares", request_body = AddMember,
    responses((status = 201, description = "The new member.", body = Member)))]
async fn add_member(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, new): AuthenticatedJson<AddMember>,
) -> Result<CreatedAs<Tagged<Json<Member>>>, ApiError> {
    let share = path_id(&id, ResourceKind::Share)?;
    let principal = match new.principal_type {
        MemberType::User => Principal::User(body_id("body", "principal_id", &new.principal_id)?),
        MemberType::Group => Principal::Group(body_id("body", "principal_id", &new.principal_id)?),
    };
    let role = present::share::role_row(new.role);
    let expires_at = new.expires_at.map(Into::into);
    let command = command::share::AddMember { share, principal, role, expires_at };
    let exists = "This user or group is already a member of the share. Change its role instead.";
    state.ops.propose(&call, command).await.map_err(ApiError::if_exists(exists))?;
    Ok(CreatedAs(member(&state, &call, share, principal).await?))
}

fn member_in_path(text: &str) -> Result<Principal, ApiError> {
    principal("path", "principal_id", text).map_err(|_| ApiError::not_found(ResourceKind::Member))
}

/// Update a member's role or expiry
#[route(patch, path = "/shares/{id}/members/{principal_id}", tag = "shares",
    request_body = PatchMember,
    responses((status = 200, description = "The updated member.", body = Member)))]
async fn update_member(
    State(state): State<ApiState>,
    Path((id, principal_id)): Path<(String, String)>,
    AuthenticatedJson(call, patch): AuthenticatedJson<PatchMember>,
) -> Result<Tagged<Json<Member>>, ApiError> {
    let share = path_id(&id, ResourceKind::Share)?;
    let principal = member_in_path(&principal_id)?;
    let command = command::share::UpdateMember {
        share,
        principal,
        role: not_null("role", patch.role)?.map(present::share::role_row),
        expires_at: patch.expires_at.into_option().map(|moment| moment.map(Into::into)),
    };
    state.ops.propose(&call, command).await?;
    Ok(member(&state, &call, share, principal).await?)
}

/// Remove a member from a share
///
/// The owner cannot be removed. Transfer the ownership first.
#[route(delete, path = "/shares/{id}/members/{principal_id}", tag = "shares",
    responses((status = 204, description = "The member was removed.")))]
async fn remove_member(
    State(state): State<ApiState>,
    Path((id, principal_id)): Path<(String, String)>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    let share = path_id(&id, ResourceKind::Share)?;
    let principal = member_in_path(&principal_id)?;
    let command = command::share::RemoveMember { share, principal };
    let Err(error) = state.ops.propose(&call, command).await else { return Ok(Done) };
    let error = ApiError::from(error);
    if error.code == ErrorCode::Validation
        && let Ok(view) = view(&state, &call, share).await
        && view.share.owner == principal
        && let Ok(Tagged(_, Json(owner))) = member(&state, &call, share, principal).await
    {
        let (owner, name) = (owner.principal_name.unwrap_or(owner.principal_id), view.share.name);
        let message =
            format!("{owner} owns {name} and cannot be removed; transfer the ownership first");
        return Err(error.reword(ErrorCode::Validation, message));
    }
    Err(error)
}

/// Search for users and groups
///
/// Matches part of a name or e-mail address, or a complete user id.
#[route(get, path = "/shares/search/principals", tag = "shares", params(PrincipalsQuery),
    responses((status = 200, description = "The matching users and groups.", body = Principals)))]
async fn search_principals(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<PrincipalsQuery>,
) -> Result<Json<Principals>, ApiError> {
    let (_, limit) = bounds(query.limit.or(Some(FOUND_DEFAULT)), None, FOUND_MAX)?;
    let users = query.principal_type != Some(MemberType::Group);
    let groups = query.principal_type != Some(MemberType::User);
    let found = state
        .ops
        .query(&call, move |tables, viewer| {
            let kinds = (users, groups);
            Ok(people::search_principals(tables, viewer, &query.q, kinds, limit)??)
        })
        .await?;
    let mut principals = Principals { users: Vec::new(), groups: Vec::new() };
    for found in found {
        match found {
            PrincipalMatch::User { id, email, display_name, is_guest } => {
                principals.users.push(FoundUser {
                    id: id.to_string(),
                    email: present::filled(&email),
                    display_name: present::filled(&display_name),
                    is_guest,
                })
            }
            PrincipalMatch::Group { id, name } => {
                principals.groups.push(FoundGroup { id: id.to_string(), name });
            }
        }
    }
    Ok(Json(principals))
}
