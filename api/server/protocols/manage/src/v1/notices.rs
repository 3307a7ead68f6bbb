//! Handlers for the caller's inbox, followed items and notification preferences.

use api_files::v1::listing::folder_or_share;
use api_http::error::ApiError;
use api_http::extract::{Query, bounds};
use api_http::limits::Cost;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::Call;
use api_ops::meta::command::notice as command;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::mail;
use api_ops::meta::query::notice::{self, NoticeFilter};
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::item::ItemId;
use api_types::v1::notices::{
    FollowList, MarkNoticesRead, NoticeList, NoticePreferences, NoticesQuery,
    PatchNoticePreferences,
};
use axum::Json;
use axum::extract::{Path, State};
use http::StatusCode;

use crate::present::notice as present;
use crate::state::ApiState;

const PAGE_MAX: u32 = 100;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.of_api(routes!(list_notices)))
        .routes(routes!(mark_notices_read))
        .routes(routes!(get_notice_preferences, update_notice_preferences))
        .routes(Cost::LIST.of_api(routes!(list_follows)))
        .routes(routes!(follow_resource, unfollow_resource))
}

/// List the caller's notices
///
/// Returns shares, requests for access, mentions, replies and digests, newest first. A notice is
/// left out while the caller cannot read what it is about.
#[route(get, path = "/users/me/notices", tag = "users", params(NoticesQuery),
    responses((status = 200, description = "A page of the inbox.", body = NoticeList)))]
async fn list_notices(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<NoticesQuery>,
) -> Result<Json<NoticeList>, ApiError> {
    let (_, limit) = bounds(query.limit, None, PAGE_MAX)?;
    let NoticesQuery { after, before, unread: only_unread, .. } = query;
    let filter = NoticeFilter { after, before, only_unread, limit: limit as usize };
    let read = state.ops.query(&call, move |tables, viewer| {
        Ok((notice::page(tables, viewer, filter)?, notice::unread(tables, viewer)?))
    });
    let (page, unread) = read.await?;
    let mut list = NoticeList::default();
    list.next_before = page.notices.last().filter(|_| page.has_more).map(|last| last.number);
    list.notices = page.notices.into_iter().map(present::notice).collect();
    list.unread_count = unread.count;
    Ok(Json(list))
}

/// Mark notices as read
#[route(post, path = "/users/me/notices/read", tag = "users",
    request_body = MarkNoticesRead,
    responses((status = 204, description = "The notices are marked.")))]
async fn mark_notices_read(
    State(state): State<ApiState>,
    AuthenticatedJson(call, body): AuthenticatedJson<MarkNoticesRead>,
) -> Result<StatusCode, ApiError> {
    state.ops.propose(&call, command::MarkRead { numbers: body.ids, up_to: body.up_to }).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Get the caller's notification preferences
#[route(get, path = "/users/me/notice-preferences", tag = "users",
    responses((status = 200, description = "The preferences.", body = NoticePreferences)))]
async fn get_notice_preferences(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Json<NoticePreferences>, ApiError> {
    preferences(&state, &call).await
}

/// Change the caller's notification preferences
///
/// A new digest period starts now.
#[route(patch, path = "/users/me/notice-preferences", tag = "users",
    request_body = PatchNoticePreferences,
    responses((status = 200, description = "The new preferences.", body = NoticePreferences)))]
async fn update_notice_preferences(
    State(state): State<ApiState>,
    AuthenticatedJson(call, body): AuthenticatedJson<PatchNoticePreferences>,
) -> Result<Json<NoticePreferences>, ApiError> {
    let (muted, digest_minutes) = (body.mail.as_deref().map(present::muted), body.digest_minutes);
    state.ops.propose(&call, command::SetPreferences { muted, digest_minutes }).await?;
    preferences(&state, &call).await
}

async fn preferences(state: &ApiState, call: &Call) -> Result<Json<NoticePreferences>, ApiError> {
    let user = (call.tenant(), call.user());
    let read = state.ops.query(call, move |tables, _| {
        Ok(present::preferences(&notice::inbox(tables, user)?, mail::is_configured(tables)?))
    });
    Ok(Json(read.await?))
}

/// List what the caller follows
#[route(get, path = "/users/me/follows", tag = "users",
    responses((status = 200, description = "The followed resources.", body = FollowList)))]
async fn list_follows(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Json<FollowList>, ApiError> {
    let read = state.ops.query(&call, |tables, viewer| Ok(notice::follows(tables, viewer)?));
    Ok(Json(FollowList { follows: read.await?.into_iter().map(present::follow).collect() }))
}

/// Follow a file, folder or share
///
/// Changes by other users, from now on, arrive as one digest per period. Requires READ; an
/// administrator's role is not enough. A user can follow 100 resources.
#[route(put, path = "/users/me/follows/{resource_id}", tag = "users",
    params(("resource_id" = String, Path, description = "The id of a file, folder or share.")),
    responses((status = 204, description = "The caller follows the resource.")))]
async fn follow_resource(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Path(id): Path<String>,
) -> Result<StatusCode, ApiError> {
    state.ops.propose(&call, command::Follow { target: target(&id)? }).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Stop following a file, folder or share
#[route(delete, path = "/users/me/follows/{resource_id}", tag = "users",
    params(("resource_id" = String, Path, description = "The id of a file, folder or share.")),
    responses((status = 204, description = "The caller does not follow the resource.")))]
async fn unfollow_resource(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Path(id): Path<String>,
) -> Result<StatusCode, ApiError> {
    state.ops.propose(&call, command::Unfollow { target: target(&id)? }).await?;
    Ok(StatusCode::NO_CONTENT)
}

fn target(id: &str) -> Result<Target, ApiError> {
    let file = id.parse().ok().map(|file| Target::Item(ItemId::File(file)));
    file.or_else(|| folder_or_share(id)).ok_or_else(|| ApiError::not_found(ResourceKind::Path))
}
