//! Handlers that list, revoke and wipe the devices on which a user is signed in.

use api_http::error::ApiError;
use api_http::extract::{JsonBody, path_id};
use api_http::limits::Cost;
use api_http::response::Done;
use api_http::routing::{Routes, route, routes};
use api_identity::auth::OpenWipe;
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::Call;
use api_ops::meta::command::identity::RevokeSession;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::session as query;
use api_ops::meta::table::session::{self as rows, Session, SessionKind, Wipe};
use api_types::Time;
use api_types::v1::devices::{
    DeviceKind, DeviceStatus, ReportWipe, RevokeDevice, SignedInDevice, SignedInDeviceList,
    StoredVersions, WipeCandidates, WipeCheck, WipeOrder, WipeReport, WipeSupport,
};
use axum::Json;
use axum::extract::{Path, State};
use http::request::Parts;
use node_base::{SessionId, UserId};

use super::app_passwords::require_admin;
use crate::present::filled;
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.of_api(routes!(list_own_devices)))
        .routes(routes!(revoke_own_device))
        .routes(Cost::LIST.of_api(routes!(list_user_devices)))
        .routes(routes!(revoke_user_device))
        .routes(routes!(check_wipe))
        .routes(routes!(find_stored_versions))
        .routes(routes!(report_wipe))
}

fn present(id: SessionId, row: Session, is_current: bool, can_wipe: bool) -> SignedInDevice {
    let name = row.name();
    let wipe_support = match (&row.device, can_wipe) {
        (Some(_), _) => WipeSupport::KeepsUnsent,
        (None, true) => WipeSupport::DeletesAll,
        (None, false) => WipeSupport::Unsupported,
    };
    let (status, wiped_at, report) = match (row.wipe, row.ended_at) {
        (Some(Wipe::Done { at, report }), _) => (DeviceStatus::Wiped, Some(Time(at)), report),
        (Some(Wipe::Pending { .. }), _) => (DeviceStatus::WipePending, None, None),
        (None, Some(_)) => (DeviceStatus::Revoked, None, None),
        (None, None) => (DeviceStatus::Active, None, None),
    };
    SignedInDevice {
        id: id.to_string(),
        kind: match row.kind {
            SessionKind::BuiltIn { .. } | SessionKind::Provider => DeviceKind::Session,
            SessionKind::Token => DeviceKind::Token,
            SessionKind::AppPassword { .. } => DeviceKind::AppPassword,
        },
        name,
        platform: row.device.as_ref().and_then(|device| filled(&device.platform)),
        client_version: row.device.as_ref().and_then(|device| filled(&device.client_version)),
        ip: row.client.ip,
        user_agent: row.client.user_agent,
        created_at: Time(row.started_at),
        last_seen_at: row.last_seen_at.map(Time),
        is_current,
        status,
        revoked_at: row.ended_at.map(Time),
        wipe_support,
        wiped_at,
        wipe_report: report.map(|report| WipeReport {
            removed_files: report.removed_files,
            kept_files: report.kept_files,
            kept_paths: report.kept_paths,
            is_complete: report.is_complete,
        }),
    }
}

async fn list(
    state: &ApiState,
    call: &Call,
    user: UserId,
) -> Result<Vec<SignedInDevice>, ApiError> {
    let devices = state.ops.query(call, move |tables, viewer| {
        let sessions = query::list(tables, viewer, user)?.into_iter();
        let caller = viewer.actor().as_user().map(|caller| query::current(tables, caller));
        let current = caller.transpose()?.flatten();
        let mut devices = Vec::new();
        for (id, row) in sessions {
            let can_wipe = query::can_wipe(tables, &row)?;
            let mut device = present(id, row, current == Some(id), can_wipe);
            if device.wipe_support == WipeSupport::DeletesAll
                && query::has_missed_wipe(tables, (viewer.tenant(), user, id))?
            {
                device.wipe_support = WipeSupport::Unsupported;
            }
            devices.push(device);
        }
        Ok(devices)
    });
    Ok(devices.await?)
}

async fn revoke(
    state: &ApiState,
    call: &Call,
    (user, id): (UserId, &str),
    request: RevokeDevice,
) -> Result<Json<SignedInDevice>, ApiError> {
    let session: SessionId = path_id(id, ResourceKind::Device)?;
    // Afterwards, a program's session is gone, and the caller may have revoked their own.
    let before = list(state, &Call::new(call.actor.clone()), user).await?;
    let (wipe, may_lose_data) = (request.wipe, request.accept_data_loss);
    state.ops.propose(call, RevokeSession { user, session, wipe, may_lose_data }).await?;
    let device = before.into_iter().find(|device| device.id == session.to_string());
    let mut device = device.ok_or_else(|| ApiError::not_found(ResourceKind::Device))?;
    device.revoked_at.get_or_insert(Time(state.ops.world.wall()));
    if wipe {
        (device.status, device.wiped_at, device.wipe_report) =
            (DeviceStatus::WipePending, None, None);
    } else if device.status == DeviceStatus::Active {
        device.status = DeviceStatus::Revoked;
    }
    Ok(Json(device))
}

/// List the caller's signed-in devices
///
/// Includes browsers, sync clients and app passwords. A revoked device that can be wiped stays
/// listed for 90 days. Refused if the caller uses an app password or API key.
#[route(get, path = "/users/me/devices", tag = "sign-in",
    responses((status = 200, description = "The devices.", body = SignedInDeviceList)))]
async fn list_own_devices(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Json<SignedInDeviceList>, ApiError> {
    Ok(Json(SignedInDeviceList { devices: list(&state, &call, call.user()).await? }))
}

/// Revoke one of the caller's devices
///
/// Takes effect on the next request on every node. A wipe can also be ordered later, but misses a
/// Nextcloud desktop client that connects in between. Its app password then has the `wipe_support`
/// `unsupported`, and an order reaches only other devices that use it.
#[route(post, path = "/users/me/devices/{id}/revoke", tag = "sign-in",
    params(("id" = String, Path)), request_body = RevokeDevice,
    responses((status = 200, description = "The revoked device.", body = SignedInDevice)))]
async fn revoke_own_device(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, request): AuthenticatedJson<RevokeDevice>,
) -> Result<Json<SignedInDevice>, ApiError> {
    revoke(&state, &call, (call.user(), &id), request).await
}

/// List a user's signed-in devices
#[route(get, path = "/admin/users/{id}/devices", tag = "people",
    params(("id" = String, Path)),
    responses((status = 200, description = "The devices.", body = SignedInDeviceList)))]
async fn list_user_devices(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Json<SignedInDeviceList>, ApiError> {
    require_admin(&state, &call).await?;
    Ok(Json(SignedInDeviceList {
        devices: list(&state, &call, path_id(&id, ResourceKind::User)?).await?,
    }))
}

/// Revoke a user's device
///
/// Takes effect on the next request on every node. A wipe also requires `files:write`, and can be
/// ordered for 90 days after a sign-in has ended, also for a deleted user. A later order misses a
/// Nextcloud desktop client that has connected in between.
#[route(post, path = "/admin/users/{id}/devices/{device_id}/revoke", tag = "people",
    params(("id" = String, Path), ("device_id" = String, Path)), request_body = RevokeDevice,
    responses((status = 200, description = "The revoked device.", body = SignedInDevice)))]
async fn revoke_user_device(
    State(state): State<ApiState>,
    Path((id, device_id)): Path<(String, String)>,
    AuthenticatedJson(call, request): AuthenticatedJson<RevokeDevice>,
) -> Result<Json<SignedInDevice>, ApiError> {
    require_admin(&state, &call).await?;
    revoke(&state, &call, (path_id(&id, ResourceKind::User)?, &device_id), request).await
}

/// Returns the unfinished wipe of a token, or of the session cookie if the token is empty.
async fn open_wipe(
    state: &ApiState,
    parts: &Parts,
    token: String,
) -> Result<Option<OpenWipe>, ApiError> {
    let token = if token.is_empty() {
        api_identity::session::access_token(parts, state.as_ref())?.unwrap_or_default()
    } else {
        token
    };
    state.identity.open_wipe(&token).await
}

/// Check for a wipe order
///
/// For a client whose sign-in is rejected. An unknown token has no order. A browser sends an empty
/// token, which stands for its session cookie.
#[route(post, path = "/auth/wipe/check", tag = "sign-in", security(()),
    request_body = WipeCheck,
    responses((status = 200, description = "Whether to wipe.", body = WipeOrder)))]
async fn check_wipe(
    State(state): State<ApiState>,
    parts: Parts,
    JsonBody(check): JsonBody<WipeCheck>,
) -> Result<Json<WipeOrder>, ApiError> {
    let wipe = open_wipe(&state, &parts, check.token).await?;
    Ok(Json(WipeOrder { wipe: wipe.is_some_and(|wipe| wipe.is_pending) }))
}

/// Check which versions a wipe may remove
///
/// A device keeps a file whose version the server lacks, as after a purge or a restore. Responds
/// with 404 unless the token has an unfinished wipe.
#[route(post, path = "/auth/wipe/versions", tag = "sign-in", security(()),
    request_body = WipeCandidates,
    responses((status = 200, description = "Which of them exist.", body = StoredVersions)))]
async fn find_stored_versions(
    State(state): State<ApiState>,
    JsonBody(WipeCandidates { token, versions }): JsonBody<WipeCandidates>,
) -> Result<Json<StoredVersions>, ApiError> {
    if versions.len() > WipeCandidates::VERSIONS_MAX {
        let message = format!("can have at most {} entries", WipeCandidates::VERSIONS_MAX);
        return Err(ApiError::invalid("body", &["versions"], message));
    }
    let wipe = state.identity.open_wipe(&token).await?;
    let tenant = wipe.ok_or_else(|| ApiError::not_found(ResourceKind::Device))?.tenant();
    let stored = state.ops.read_linearizable(move |tables| {
        let ids = versions.iter().map(|it| it.file_id.parse().ok().zip(it.version_id.parse().ok()));
        ids.map(|ids| ids.map_or(Ok(false), |ids| query::has_version(tables, tenant, ids)))
            .collect()
    });
    Ok(Json(StoredVersions { stored: stored.await? }))
}

/// Report a wipe
///
/// A later report replaces an incomplete one. It has no effect if no wipe was ordered.
#[route(post, path = "/auth/wipe/report", tag = "sign-in", security(()),
    request_body = ReportWipe,
    responses((status = 204, description = "No wipe is pending for the token.")))]
async fn report_wipe(
    State(state): State<ApiState>,
    parts: Parts,
    JsonBody(ReportWipe { token, report }): JsonBody<ReportWipe>,
) -> Result<Done, ApiError> {
    if let Some(wipe) = open_wipe(&state, &parts, token).await? {
        let WipeReport { removed_files, kept_files, kept_paths, is_complete } = report;
        let report = rows::WipeReport { removed_files, kept_files, kept_paths, is_complete };
        state.identity.finish_wipe(wipe, Some(report)).await?;
    }
    Ok(Done)
}
