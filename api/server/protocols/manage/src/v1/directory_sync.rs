//! Handlers for the sync from Active Directory or LDAP.

use api_http::error::ApiError;
use api_http::extract::{Query, bounds};
use api_http::response::{Done, Tagged};
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::Call;
use api_ops::meta::command::directory_sync::{
    ConfirmList, ForgetDirectory, Remove, Request, SetDirectorySignIn,
};
use api_ops::meta::query::{directory_sign_in, directory_sync as query};
use api_ops::meta::table::directory_sync::{DirectoryKind, DirectorySettings, ListKind, SyncMode};
use api_types::v1::PageQuery;
use api_types::v1::directory_sync::{
    ConfirmDirectoryChanges, ConnectDirectoryQuery, DirectoryChangeList, DirectoryChangesQuery,
    DirectoryGroupList, DirectoryListType, DirectorySignIn, DirectorySync, DirectorySyncMode,
    DirectorySyncSettings, DirectoryType, DirectoryUser, DirectoryUserList,
    DisconnectDirectoryQuery, StartDirectorySync,
};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use node_base::{Sha256, limits};

use crate::present;
use crate::state::ApiState;

const INTERVAL_MINUTES_DEFAULT: u32 = 60;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(routes!(get_directory, set_directory, remove_directory))
        .routes(routes!(sync_directory))
        .routes(routes!(get_directory_sign_in, set_directory_sign_in))
        .routes(routes!(list_directory_groups))
        .routes(routes!(list_directory_users))
        .routes(routes!(list_directory_changes))
        .routes(routes!(confirm_directory_changes))
}

async fn show(state: &ApiState, call: &Call) -> Result<Tagged<Json<DirectorySync>>, ApiError> {
    let view = state.ops.query(call, query::get).await?;
    Ok(Tagged(view.mark, Json(present::directory_sync::directory(*view, state.world.wall()))))
}

/// Get the directory and the state of its sync
#[route(get, path = "/admin/directory", tag = "people",
    responses((status = 200, description = "The directory.", body = DirectorySync)))]
async fn get_directory(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Tagged<Json<DirectorySync>>, ApiError> {
    show(&state, &call).await
}

/// Connect a directory, or replace its settings
///
/// A sync starts at once, unless `sync_interval_minutes` is 0. The server must have a public
/// address, or one that the operator or a super administrator has allowed.
#[route(put, path = "/admin/directory", tag = "people", request_body = DirectorySyncSettings,
    params(ConnectDirectoryQuery),
    responses((status = 200, description = "The directory.", body = DirectorySync)))]
async fn set_directory(
    State(state): State<ApiState>,
    options: Result<Query<ConnectDirectoryQuery>, ApiError>,
    AuthenticatedJson(call, new): AuthenticatedJson<DirectorySyncSettings>,
) -> Result<Tagged<Json<DirectorySync>>, ApiError> {
    let Query(options) = options?;
    let settings = Box::new(DirectorySettings {
        kind: match new.kind {
            DirectoryType::ActiveDirectory => DirectoryKind::ActiveDirectory,
            DirectoryType::Ldap => DirectoryKind::Ldap,
        },
        url: new.url,
        ca_certificate: new.ca_certificate,
        bind_dn: new.bind_dn,
        base_dn: new.base_dn,
        user_base_dn: new.user_base_dn,
        user_filter: new.user_filter,
        group_base_dn: new.group_base_dn,
        group_filter: new.group_filter,
        email_attribute: new.email_attribute,
        link_existing_groups: new.link_existing_groups,
        interval_minutes: new.sync_interval_minutes.unwrap_or(INTERVAL_MINUTES_DEFAULT),
    });
    let password = new.password.map(|password| password.0);
    Box::pin(state.directory.configure(&call, settings, password, options.private_network)).await?;
    show(&state, &call).await
}

/// Get whether users sign in with the directory's password
#[route(get, path = "/admin/directory/sign-in", tag = "people",
    responses((status = 200, description = "The setting.", body = DirectorySignIn)))]
async fn get_directory_sign_in(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Json<DirectorySignIn>, ApiError> {
    let is_enabled = state.ops.query(&call, |tables, viewer| {
        query::get(tables, viewer)?;
        Ok(directory_sign_in::is_enabled(tables, viewer.tenant())?)
    });
    let mut setting = DirectorySignIn::default();
    setting.enabled = is_enabled.await?;
    Ok(Json(setting))
}

/// Set whether users sign in with the directory's password
///
/// It replaces the local passwords of synced users. Local administrators keep theirs.
#[route(put, path = "/admin/directory/sign-in", tag = "people", request_body = DirectorySignIn,
    responses((status = 200, description = "The setting.", body = DirectorySignIn)))]
async fn set_directory_sign_in(
    State(state): State<ApiState>,
    AuthenticatedJson(call, setting): AuthenticatedJson<DirectorySignIn>,
) -> Result<Json<DirectorySignIn>, ApiError> {
    state.ops.propose(&call, SetDirectorySignIn { is_enabled: setting.enabled }).await?;
    Ok(Json(setting))
}

/// Disconnect the directory
///
/// Users and groups stay as they are. Connectors no longer find them by SID. A directory that is
/// connected later manages them again, unless `forget` is set.
#[route(delete, path = "/admin/directory", tag = "people", params(DisconnectDirectoryQuery),
    responses((status = 204, description = "No directory is connected.")))]
async fn remove_directory(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(options): Query<DisconnectDirectoryQuery>,
) -> Result<Done, ApiError> {
    if options.forget {
        state.ops.propose(&call, ForgetDirectory {}).await?;
    } else {
        state.ops.propose(&call, Remove {}).await?;
    }
    Ok(Done)
}

/// Start a directory sync
///
/// The result is in the directory's `last_run` once its status is no longer `syncing`.
#[route(post, path = "/admin/directory/sync", tag = "people",
    request_body = StartDirectorySync,
    responses((status = 202, description = "The directory.", body = DirectorySync)))]
async fn sync_directory(
    State(state): State<ApiState>,
    AuthenticatedJson(call, start): AuthenticatedJson<StartDirectorySync>,
) -> Result<(StatusCode, Json<DirectorySync>), ApiError> {
    let mode = match start.mode {
        DirectorySyncMode::Normal => SyncMode::Normal,
        DirectorySyncMode::DryRun => SyncMode::DryRun,
        DirectorySyncMode::ConfirmRemovals => SyncMode::ConfirmRemovals,
    };
    state.ops.propose(&call, Request { mode }).await?;
    Ok((StatusCode::ACCEPTED, show(&state, &call).await?.1))
}

/// List the groups that follow the directory
#[route(get, path = "/admin/directory/groups", tag = "people", params(PageQuery),
    responses((status = 200, description = "A page of groups.", body = DirectoryGroupList)))]
async fn list_directory_groups(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(page): Query<PageQuery>,
) -> Result<Json<DirectoryGroupList>, ApiError> {
    let range = bounds(page.limit, page.offset, limits::PAGE_MAX)?;
    let page =
        state.ops.query(&call, move |tables, viewer| query::groups(tables, viewer, range)).await?;
    let mut list = DirectoryGroupList::default();
    list.groups = page.items.into_iter().map(present::directory_sync::group).collect();
    list.total = page.total;
    Ok(Json(list))
}

/// List the users who follow the directory
#[route(get, path = "/admin/directory/users", tag = "people", params(PageQuery),
    responses((status = 200, description = "A page of users.", body = DirectoryUserList)))]
async fn list_directory_users(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(page): Query<PageQuery>,
) -> Result<Json<DirectoryUserList>, ApiError> {
    let range = bounds(page.limit, page.offset, limits::PAGE_MAX)?;
    let page =
        state.ops.query(&call, move |tables, viewer| query::users(tables, viewer, range)).await?;
    let mut list = DirectoryUserList::default();
    for (id, email, guid) in page.items {
        let mut user = DirectoryUser::default();
        (user.id, user.email, user.directory_id) = (id.to_string(), email, guid);
        list.users.push(user);
    }
    list.total = page.total;
    Ok(Json(list))
}

/// List the changes of a dry run, or those that wait for confirmation
#[route(get, path = "/admin/directory/changes", tag = "people", params(DirectoryChangesQuery),
    responses((status = 200, description = "A page of changes.", body = DirectoryChangeList)))]
async fn list_directory_changes(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(wanted): Query<DirectoryChangesQuery>,
) -> Result<Json<DirectoryChangeList>, ApiError> {
    let range = bounds(wanted.limit, wanted.offset, limits::PAGE_MAX)?;
    let kind = match wanted.list {
        DirectoryListType::Removals => ListKind::Removals,
        DirectoryListType::Relinks => ListKind::Relinks,
        _ => ListKind::Planned,
    };
    let page = state
        .ops
        .query(&call, move |tables, viewer| query::list_page(tables, viewer, kind, range))
        .await?;
    Ok(Json(page.map(present::directory_sync::changes).unwrap_or_default()))
}

/// Confirm a list of removals or relinks
///
/// Starts a sync that makes those of the listed changes that still apply. Refused if a later sync
/// has found a different list.
#[route(post, path = "/admin/directory/confirm", tag = "people",
    request_body = ConfirmDirectoryChanges,
    responses((status = 202, description = "The directory.", body = DirectorySync)))]
async fn confirm_directory_changes(
    State(state): State<ApiState>,
    AuthenticatedJson(call, body): AuthenticatedJson<ConfirmDirectoryChanges>,
) -> Result<(StatusCode, Json<DirectorySync>), ApiError> {
    // A malformed id is refused like an unknown one, after the caller's role is checked.
    let id = body.list_id.parse().unwrap_or(Sha256([0; 32]));
    state.ops.propose(&call, ConfirmList { id, except: body.except }).await?;
    Ok((StatusCode::ACCEPTED, show(&state, &call).await?.1))
}
