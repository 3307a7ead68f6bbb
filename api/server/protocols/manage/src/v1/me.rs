//! Handlers for the signed-in user's profile, shares, usage, favorites and invitations.

use api_http::error::ApiError;
use api_http::extract::{Query, bounds, id, part, path_id};
use api_http::limits::Cost;
use api_http::response::{Done, Tagged};
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::access::Viewer;
use api_ops::meta::outcome::{ItemView, ResourceKind};
use api_ops::meta::query::{
    Denied, item, names, people, quota, recent, share, unreadable_usage, visible_usage,
};
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::item::ItemId;
use api_ops::meta::table::quota::QuotaTarget;
use api_ops::meta::{Reader, Refusal, Scope, command};
use api_types::Time;
use api_types::v1::shares::RoleName;
use api_types::v1::users::{
    Favorite, FavoriteList, FavoriteRequest, Me, MyGroup, MyInvitation, MyInvitations, MyQuota,
    MyShare, MyShares, MyStats, RecentQuery, ShareStats, TokenLimit, UnreadableUsage,
};
use api_types::v1::{Item, ItemList, PageQuery};
use axum::Json;
use axum::extract::{Path, State};
use node_base::{InvitationId, TenantId, limits};

use crate::present;
use crate::state::ApiState;
use crate::v1::permissions::target_of;

/// How many recent files are shown.
const RECENT: usize = 100;
const INCLUDED_MAX: usize = 50;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(get_me)))
        .routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(list_my_shares)))
        .merge(super::shared_items::routes())
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(get_my_quota)))
        .routes(Cost::SEARCH.of_api(routes!(get_my_unreadable_usage)))
        .routes(Cost::LIST.of_api(routes!(get_my_stats)))
        .routes(Cost::LIST.for_tokens_without_root().of_api(routes!(list_my_recent)))
        .routes(Cost::LIST.of_api(routes!(list_my_favorites)))
        .routes(routes!(add_my_favorite, remove_my_favorite))
        .routes(Cost::LIST.of_api(routes!(list_my_invitations)))
        .routes(routes!(accept_my_invitation))
        .routes(routes!(decline_my_invitation))
}

/// Get the caller's profile
#[route(get, path = "/users/me", tag = "users",
    responses((status = 200, description = "The signed-in user.", body = Me)))]
async fn get_me(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Tagged<Json<Me>>, ApiError> {
    let (tenant, id, scopes) = (call.tenant(), call.user(), call.actor.scopes());
    let (user, home, groups, limit) = state
        .ops
        .query(&call, move |tables, viewer| {
            let user =
                people::user(tables, tenant, id)?.ok_or(Refusal::NotFound(ResourceKind::User))?;
            let home =
                people::tenant(tables, tenant)?.ok_or(Refusal::NotFound(ResourceKind::Tenant))?;
            Ok((user, home, people::groups_of(tables, tenant, id)?, token_limit(tables, viewer)?))
        })
        .await?;
    let groups = groups.into_iter();
    let groups = groups.map(|(id, row)| MyGroup { id: id.to_string(), name: row.name });
    Ok(Tagged(
        user.revision,
        Json(Me {
            id: id.to_string(),
            email: present::filled(&user.email),
            name: present::filled(&user.name),
            display_name: present::filled(&user.display_name),
            tenant_id: tenant.to_string(),
            partner_id: home.partner.to_string(),
            groups: groups.collect(),
            scopes: scopes.iter().map(Scope::name).map(str::to_owned).collect(),
            is_admin: user.admin_role.is_some(),
            is_guest: user.is_guest(),
            admin_role: user.admin_role.map(present::people::admin_role),
            limit,
        }),
    ))
}

fn token_limit(tables: &dyn Reader, viewer: &Viewer) -> Result<Option<TokenLimit>, Denied> {
    let Some(limit) = viewer.limit() else { return Ok(None) };
    let (resource_type, resource_id) = limit.root.map(present::permission::target).unzip();
    let found = limit.root.map(|root| names::of_token_root(tables, viewer, root)).transpose()?;
    let (share, name) = found.unwrap_or_default();
    Ok(Some(TokenLimit {
        resource_type,
        resource_id,
        share_id: share.map(|share| share.to_string()),
        name,
        permissions: present::permission::permissions(limit.mask),
    }))
}

/// List the caller's shares
///
/// Returns the shares of which the caller is a member, directly or through a group, and those whose
/// root an ACL entry lets the caller read.
#[route(get, path = "/users/me/shares", tag = "users", params(PageQuery),
    responses((status = 200, description = "A page of shares.", body = MyShares)))]
async fn list_my_shares(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<PageQuery>,
) -> Result<Json<MyShares>, ApiError> {
    let bounds = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    let views =
        state.ops.query(&call, |tables, viewer| Ok(share::memberships(tables, viewer)?)).await?;
    let (views, total) = part(views, bounds);
    Ok(Json(MyShares { shares: views.into_iter().map(my_share).collect(), total }))
}

fn my_share(view: share::ShareView) -> MyShare {
    let contributes = (node_base::Role::Contributor.permissions() & !view.mask).is_empty();
    let unnamed = if contributes { RoleName::Contributor } else { RoleName::Reader };
    MyShare {
        id: view.id.to_string(),
        share_type: present::share::share_type(view.share.kind),
        role: view.role.map_or(unnamed, present::share::role),
        owner_id: present::people::principal_id(view.share.owner),
        quota_bytes: view.quota_bytes,
        used_bytes: view.used_bytes,
        created_at: Time(view.share.created_at),
        no_access: view.mask.is_empty(),
        name: view.share.name,
        limited_role: view.limited_role.map(present::sharing::limited_role),
    }
}

fn item_list(tenant: TenantId, views: &[ItemView], total: u64) -> ItemList {
    let items = views.iter().filter_map(|view| present::item(tenant, view)).collect();
    ItemList { items, total }
}

/// Get the caller's storage usage and quota
#[route(get, path = "/users/me/quota", tag = "users",
    responses((status = 200, description = "The usage and quota in bytes.", body = MyQuota)))]
async fn get_my_quota(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Json<MyQuota>, ApiError> {
    let target = QuotaTarget::User(call.tenant(), call.user());
    let (used, limit) = state
        .ops
        .query(&call, move |tables, _| {
            Ok((quota::counted(tables, target)?.used_bytes, quota::effective(tables, target)?))
        })
        .await?;
    let quota_bytes = limit.filter(|limit| !limit.exempt).map(|limit| limit.limit_bytes);
    let percent = |limit: u64| 100.0 * used as f64 / limit as f64;
    Ok(Json(MyQuota {
        user_id: call.user().to_string(),
        used_bytes: used,
        quota_bytes,
        percent_used: quota_bytes.filter(|limit| *limit > 0).map(percent),
    }))
}

/// Get the caller's usage in files that the caller cannot read
///
/// A file counts against its owner's quota also after the owner has lost access to it. The time
/// that this takes grows with the number of files in the tenant.
#[route(get, path = "/users/me/quota/unreadable", tag = "users",
    responses((status = 200, description = "The totals.", body = UnreadableUsage)))]
async fn get_my_unreadable_usage(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Json<UnreadableUsage>, ApiError> {
    const ITEMS_PER_QUERY: usize = 20_000;
    let mut usage = unreadable_usage::UnreadableUsage::default();
    loop {
        let counted = state.ops.query(&call, move |tables, viewer| {
            let viewer = viewer.without_override();
            Ok(unreadable_usage::count(tables, &viewer, usage, ITEMS_PER_QUERY)?)
        });
        usage = counted.await?;
        if usage.next.is_none() {
            return Ok(Json(UnreadableUsage::new(usage.file_count, usage.used_bytes)));
        }
    }
}

/// Get storage statistics of the caller's shares
#[route(get, path = "/users/me/stats", tag = "users",
    responses((status = 200, description = "Statistics per share, and their totals.",
        body = MyStats)))]
async fn get_my_stats(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Json<MyStats>, ApiError> {
    let shares = state
        .ops
        .query(&call, |tables, viewer| {
            let mut shares = Vec::new();
            for view in share::memberships(tables, &viewer.without_override())? {
                if view.mask.contains(node_base::Permission::Read) {
                    let stats = visible_usage::of_share(tables, viewer, view.id)?;
                    shares.push((view, stats));
                }
            }
            Ok(shares)
        })
        .await?;
    let shares: Vec<ShareStats> = shares
        .into_iter()
        .map(|(view, stats)| ShareStats {
            share_id: view.id.to_string(),
            share_name: view.share.name,
            file_count: stats.usage.file_count,
            folder_count: stats.usage.folder_count,
            used_bytes: stats.usage.used_bytes,
            trash_bytes: stats.trash_bytes,
            version_bytes: stats.usage.version_bytes,
        })
        .collect();
    let sum = |of: fn(&ShareStats) -> u64| shares.iter().map(of).sum();
    Ok(Json(MyStats {
        total_file_count: sum(|share| share.file_count),
        total_folder_count: sum(|share| share.folder_count),
        total_used_bytes: sum(|share| share.used_bytes),
        total_trash_bytes: sum(|share| share.trash_bytes),
        total_version_bytes: sum(|share| share.version_bytes),
        shares,
    }))
}

/// List the caller's recent files
///
/// Returns up to 100 files that the caller or others created or changed, newest first.
#[route(get, path = "/users/me/recent", tag = "users", params(RecentQuery),
    responses((status = 200, description = "A page of files.", body = ItemList)))]
async fn list_my_recent(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<RecentQuery>,
) -> Result<Json<ItemList>, ApiError> {
    let bounds = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    let ids = query.include.iter().flat_map(|ids| ids.split(',')).filter(|text| !text.is_empty());
    let included = ids.map(|text| id("query", "include", text)).collect::<Result<Vec<_>, _>>()?;
    if included.len() > INCLUDED_MAX {
        let message = format!("must have at most {INCLUDED_MAX} ids");
        return Err(ApiError::invalid("query", &["include"], message));
    }
    let author = if query.by_others { recent::Author::Others } else { recent::Author::Viewer };
    let views = state.ops.query(&call, move |tables, viewer| {
        Ok(recent::list(tables, viewer, author, &included, RECENT)?)
    });
    let views = views.await?;
    let (views, total) = part(views, bounds);
    let mut list = item_list(call.tenant(), &views, total);
    crate::present::sender::add_senders(&state.ops, call.tenant(), &mut list.items).await?;
    Ok(Json(list))
}

/// List the caller's favorites
///
/// An item that only an administrator's override can read has its name, but no `item`.
#[route(get, path = "/users/me/favorites", tag = "users", params(PageQuery),
    responses((status = 200, description = "A page of favorites, newest first.",
        body = FavoriteList)))]
async fn list_my_favorites(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<PageQuery>,
) -> Result<Json<FavoriteList>, ApiError> {
    let bounds = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    let (favorites, total) = state
        .ops
        .query(&call, move |tables, viewer| {
            let (found, total) = part(people::favorites(tables, viewer)?, bounds);
            let mut favorites = Vec::with_capacity(found.len());
            for (target, at) in found {
                let (resource_type, resource_id) = present::permission::target(target);
                let (name, share_id, item) = match target {
                    Target::Share(id) => {
                        let view = share::share(tables, viewer, id)?;
                        let name = view.map(|view| view.share.name).unwrap_or_default();
                        (name, id.to_string(), None)
                    }
                    Target::Item(id) => {
                        let Some(found) = favorite_item(tables, viewer, id)? else { continue };
                        found
                    }
                };
                let created_at = Time(at);
                let favorite =
                    Favorite { resource_type, resource_id, name, share_id, item, created_at };
                favorites.push(favorite);
            }
            Ok((favorites, total))
        })
        .await?;
    Ok(Json(FavoriteList { favorites, total }))
}

/// Returns a favorite's name, the id of its share, and the item. Every folder's page loads the
/// favorites, so they must not count as an administrator's override.
fn favorite_item(
    tables: &dyn Reader,
    viewer: &Viewer,
    id: ItemId,
) -> Result<Option<(String, String, Option<Item>)>, Denied> {
    match item::get(tables, &viewer.without_override(), id) {
        Ok(view) => Ok(present::item(viewer.tenant(), &view)
            .map(|item| (item.name().to_owned(), share_of(&item).to_owned(), Some(item)))),
        Err(Denied::Refused(_)) => Ok(names::with_share(tables, viewer, id)?
            .map(|(name, share)| (name, share.to_string(), None))),
        Err(error) => Err(error),
    }
}

fn share_of(item: &Item) -> &str {
    match item {
        Item::File(file) => &file.share_id,
        Item::Folder(folder) => &folder.share_id,
    }
}

async fn set_favorite(
    state: &ApiState,
    call: &api_ops::Call,
    request: &FavoriteRequest,
    favorite: bool,
) -> Result<Done, ApiError> {
    let target = target_of("body", request.resource_type, &request.resource_id)?;
    let command = command::people::SetFavorite { target, favorite };
    state.ops.propose(call, command).await?;
    Ok(Done)
}

/// Add a favorite
#[route(post, path = "/users/me/favorites", tag = "users", request_body = FavoriteRequest,
    responses((status = 204, description = "The favorite was added.")))]
async fn add_my_favorite(
    State(state): State<ApiState>,
    AuthenticatedJson(call, request): AuthenticatedJson<FavoriteRequest>,
) -> Result<Done, ApiError> {
    set_favorite(&state, &call, &request, true).await
}

/// Remove a favorite
#[route(delete, path = "/users/me/favorites", tag = "users",
    request_body = FavoriteRequest,
    responses((status = 204, description = "The favorite was removed.")))]
async fn remove_my_favorite(
    State(state): State<ApiState>,
    AuthenticatedJson(call, request): AuthenticatedJson<FavoriteRequest>,
) -> Result<Done, ApiError> {
    set_favorite(&state, &call, &request, false).await
}

/// List the caller's pending invitations
#[route(get, path = "/users/me/invitations", tag = "users", params(PageQuery),
    responses((status = 200, description = "A page of invitations.", body = MyInvitations)))]
async fn list_my_invitations(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<PageQuery>,
) -> Result<Json<MyInvitations>, ApiError> {
    let bounds = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    let (rows, now) = state
        .ops
        .query(&call, |tables, viewer| Ok((share::my_invitations(tables, viewer)?, viewer.now())))
        .await?;
    let (rows, total) = part(rows, bounds);
    let invitations = rows
        .into_iter()
        .map(|row| MyInvitation {
            id: row.id.to_string(),
            share_id: row.share.to_string(),
            share_name: row.share_name,
            role: present::share::role(row.invitation.role),
            status: present::share::invitation_status(&row.invitation, now),
            message: row.invitation.message,
            invited_by: row.invitation.invited_by.to_string(),
            created_at: Time(row.invitation.created_at),
            expires_at: Some(Time(row.invitation.expires_at)),
        })
        .collect();
    Ok(Json(MyInvitations { invitations, total }))
}

async fn answer_invitation(
    state: &ApiState,
    call: &api_ops::Call,
    id: &str,
    accept: bool,
) -> Result<Done, ApiError> {
    let invitation: InvitationId = path_id(id, ResourceKind::Invitation)?;
    let command = command::share::AnswerInvitation { invitation, accept };
    let answered = ApiError::if_exists(super::invitations::ALREADY_ANSWERED);
    state.ops.propose(call, command).await.map_err(answered)?;
    Ok(Done)
}

/// Accept an invitation
#[route(post, path = "/users/me/invitations/{id}/accept", tag = "users",
    responses((status = 204, description = "The caller is now a member of the share.")))]
async fn accept_my_invitation(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    answer_invitation(&state, &call, &id, true).await
}

/// Decline an invitation
#[route(post, path = "/users/me/invitations/{id}/decline", tag = "users",
    responses((status = 204, description = "The invitation was declined.")))]
async fn decline_my_invitation(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    answer_invitation(&state, &call, &id, false).await
}
