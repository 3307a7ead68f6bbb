//! Handlers for welcome links, guests' sign-in links and the import of users.
//!
//! Their responses hold secrets, so none is stored under an idempotency key.

use api_http::body_limit::BodyLimit;
use api_http::error::ApiError;
use api_http::extract::{JsonBody, Query, path_id, read_body};
use api_http::limits::Cost;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::Authenticated;
use api_ops::Call;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::account_code::{GuestAccess, guest_access};
use api_ops::meta::query::waiting_users::{self, WelcomeState};
use api_types::v1::accounts::{
    CreateGuestSignInLink, GuestSignInLink, GuestSignInStatus, ImportEncodingQuery, SendWelcome,
    UserImportQuery, UserImportReport, WaitingUser, WaitingUserList, Welcome, WelcomeStatus,
};
use axum::Json;
use axum::body::Body;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use http::{HeaderMap, header};

use super::requester::Requester;
use crate::admin::accounts;
use crate::state::ApiState;

const NEXT_BYTES_MAX: usize = 512;
/// As many as one import can create.
const WAITING_USERS_MAX: usize = 20_000;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(routes!(send_welcome))
        .routes(Cost::LIST.of_api(routes!(list_waiting_users)))
        .routes(routes!(create_guest_sign_in_link))
        .routes(routes!(import_users))
}

fn uncached(body: impl serde::Serialize) -> Response {
    ([(header::CACHE_CONTROL, "no-store")], Json(body)).into_response()
}

/// Send a welcome link
///
/// Gives a user or guest a link with which they choose a password, and ends their earlier links.
/// It works once, for 7 days, and asks for the user's second factor. Also requires `files:write`.
/// `Idempotency-Key` is ignored.
#[route(post, path = "/admin/users/{id}/welcome", tag = "people",
    params(("id" = String, Path)), request_body = SendWelcome,
    responses((status = 200, description = "The link was created.", body = Welcome)))]
async fn send_welcome(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    requester: Requester,
    JsonBody(request): JsonBody<SendWelcome>,
) -> Result<Response, ApiError> {
    let requester = requester.plain();
    requester.require_admin(&state).await?;
    let account = (requester.tenant()?, path_id(&id, ResourceKind::User)?);
    let delivery = accounts::delivery(&state, request.delivery).await?;
    Ok(uncached(accounts::welcome(&state, requester.authority(), account, delivery).await?))
}

/// List the users who cannot sign in yet
///
/// Lists the users who have no password and have never signed in, and everyone whose welcome mail
/// was not delivered. The list is empty on a server that stores no passwords.
#[route(get, path = "/admin/waiting-users", tag = "people",
    responses((status = 200, description = "The waiting users.", body = WaitingUserList)))]
async fn list_waiting_users(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Json<WaitingUserList>, ApiError> {
    let now = state.world.wall();
    let read =
        state.ops.query(&call, move |tables, viewer| waiting_users::list(tables, viewer, now));
    let (waiting, mut list) = (read.await?, WaitingUserList::default());
    if state.identity.own().is_none() {
        return Ok(Json(list));
    }
    list.total = waiting.len() as u64;
    for found in waiting.into_iter().take(WAITING_USERS_MAX) {
        let mut user = WaitingUser::default();
        user.user_id = found.id.to_string();
        user.email = found.email;
        user.status = match found.state {
            WelcomeState::NoLink => WelcomeStatus::NoLink,
            WelcomeState::Mailed => WelcomeStatus::Mailed,
            WelcomeState::PassedOn => WelcomeStatus::PassedOn,
            WelcomeState::Undelivered => WelcomeStatus::Undelivered,
        };
        list.users.push(user);
    }
    Ok(Json(list))
}

/// Get a guest's sign-in link
///
/// For a user who has shared something with the guest. On a server without mail, it creates a link
/// with which the guest chooses a password, but only while the account is unused and holds nothing
/// that others shared. `Idempotency-Key` is ignored.
#[route(post, path = "/users/{id}/sign-in-link", tag = "sign-in",
    params(("id" = String, Path)), request_body = CreateGuestSignInLink,
    responses((status = 200, description = "How the guest signs in.", body = GuestSignInLink)))]
async fn create_guest_sign_in_link(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
    JsonBody(request): JsonBody<CreateGuestSignInLink>,
) -> Result<Response, ApiError> {
    let (call, guest) = (Call::new(call.actor), path_id(&id, ResourceKind::User)?);
    let next = request.next.as_deref();
    if next.is_some_and(|next| !next.starts_with('/') || next.len() > NEXT_BYTES_MAX) {
        let rule =
            format!("must be a path that starts with / and has at most {NEXT_BYTES_MAX} bytes");
        return Err(ApiError::invalid("body", &["next"], rule));
    }
    if state.identity.own().is_none() {
        state.ops.query(&call, move |tables, viewer| guest_access(tables, viewer, guest)).await?;
        let status = GuestSignInStatus::SignInOff;
        return Ok(uncached(GuestSignInLink { status, url: None, expires_at: None }));
    }
    let (access, path) = state.ops.accounts().guest_link(&call, guest, next).await?;
    let base = state.link_base().await?;
    Ok(uncached(GuestSignInLink {
        status: match access {
            GuestAccess::ByMail => GuestSignInStatus::ByMail,
            GuestAccess::HasPassword => GuestSignInStatus::HasPassword,
            GuestAccess::Link => GuestSignInStatus::Link,
            GuestAccess::AskAdministrator => GuestSignInStatus::AskAdministrator,
        },
        url: (access != GuestAccess::AskAdministrator).then(|| format!("{base}{path}")),
        expires_at: (access == GuestAccess::Link).then(|| accounts::link_expiry(&state)),
    }))
}

/// Import users and groups from a table
///
/// The file has a header line with `email`, and optionally `name`, `groups` and `admin_role`; up to
/// 20,000 rows and 16 MiB. Exports of Google Workspace and Microsoft 365 work unchanged. Rows that
/// fail are reported with their line, and do not stop the others. Nothing is removed, so the
/// request is safe to repeat. Welcome links and administrators also require `files:write`.
#[route(post, path = "/admin/user-imports", tag = "people",
    params(UserImportQuery, ImportEncodingQuery),
    request_body(content_type = "application/octet-stream",
        description = "A CSV file or an `.xlsx` workbook."),
    responses((status = 200, description = "The result of each row.", body = UserImportReport)))]
async fn import_users(
    State(state): State<ApiState>,
    requester: Requester,
    Query(query): Query<UserImportQuery>,
    Query(file): Query<ImportEncodingQuery>,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, ApiError> {
    let requester = requester.plain();
    requester.require_admin(&state).await?;
    let content = read_body(&headers, body, BodyLimit::UserImport).await?;
    let importer = (requester.authority(), requester.tenant()?);
    Ok(uncached(accounts::import(&state, importer, (content, file.encoding), query).await?))
}
