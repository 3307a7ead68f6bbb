//! Handlers that preview, start and report the off-boarding of a user.

use api_http::error::ApiError;
use api_http::extract::{self, Query, path_id};
use api_http::limits::Cost;
use api_http::response::Done;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::command::job::{Merge, Offboard};
use api_ops::meta::command::people::TransferBelongings as Transfer;
use api_ops::meta::outcome::{Refusal, ResourceKind};
use api_ops::meta::query::belonging;
use api_ops::meta::query::offboarding as query;
use api_ops::meta::table::belonging::{BelongingSummary, Disposition};
use api_ops::meta::table::offboarding::{HandoverCounts, Phase};
use api_ops::{Call, OpError};
use api_types::v1::belongings::{Belonging, BelongingAction, TransferBelongings};
use api_types::v1::error::ErrorCode;
use api_types::v1::offboarding::{
    AccountMerge, Offboarding, OffboardingCounts, OffboardingPreview, OffboardingPreviewQuery,
    OffboardingShare, OffboardingSkip, StartOffboarding,
};
use axum::Json;
use axum::extract::{Path, State};
use http::StatusCode;
use node_base::{ShareId, UserId};

use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(routes!(get_offboarding, start_offboarding))
        .routes(Cost::LIST.of_api(routes!(preview_offboarding)))
        .routes(routes!(transfer_belongings))
        .routes(routes!(get_merge, start_merge))
}

const fn counts(row: &HandoverCounts) -> OffboardingCounts {
    OffboardingCounts {
        locks: row.locks,
        shares: row.shares,
        folders: row.folders,
        files: row.files,
        conflicts: row.conflicts,
        links: row.links,
        disabled_links: row.disabled_links,
        revoked_links: row.revoked_links,
        skipped: row.skipped,
    }
}

fn shares(rows: Vec<(ShareId, String)>) -> Vec<OffboardingShare> {
    rows.into_iter().map(|(id, name)| OffboardingShare { id: id.to_string(), name }).collect()
}

fn present_belonging(summary: BelongingSummary, is_transferable: bool) -> Belonging {
    let BelongingSummary { kind, id, name, disposition } = summary;
    let action = match disposition {
        Disposition::End => BelongingAction::End,
        Disposition::Pause => BelongingAction::Pause,
        Disposition::HandOver => BelongingAction::HandOver,
        Disposition::Review => BelongingAction::Review,
    };
    Belonging { kind, id, name, action, is_transferable }
}

/// Names the role that an off-boarding needs, and leaves other errors to `convert`.
fn explain_role(error: OpError, convert: fn(OpError) -> ApiError) -> ApiError {
    if !matches!(error, OpError::Refused(Refusal::RoleMissing)) {
        return convert(error);
    }
    ApiError::from(error).reword(
        ErrorCode::PermissionDenied,
        "Off-boarding hands over files, so it requires the role tenant_admin or super_admin. Only \
         a super_admin can off-board a partner_admin or a super_admin.",
    )
}

async fn show(state: &ApiState, call: &Call, user: UserId) -> Result<Json<Offboarding>, ApiError> {
    let found = state.ops.query(call, move |tables, viewer| {
        let mut settled = belonging::settled(tables, viewer, user)?;
        for summary in &mut settled {
            belonging::name_link(tables, viewer, summary)?;
        }
        Ok((query::get(tables, viewer, user)?, settled))
    });
    let (Some((row, job)), settled) = found.await? else {
        return Err(ApiError::new(ErrorCode::NotFound, "This user has not been off-boarded."));
    };
    let skipped = row.skipped.into_iter().map(|(resource_id, reason)| OffboardingSkip {
        resource_id,
        reason: reason.name().to_owned(),
    });
    Ok(Json(Offboarding {
        user_id: user.to_string(),
        successor_id: row.successor.to_string(),
        revoke_links: row.revokes_links,
        started_at: row.started_at.into(),
        is_complete: row.phase == Phase::Done,
        counts: counts(&row.counts),
        skipped: skipped.collect(),
        job: job.map(|job| super::jobs::present(row.job, job)),
        belongings: settled.into_iter().map(|it| present_belonging(it, false)).collect(),
    }))
}

/// Preview an off-boarding
///
/// Counts what the user has, names what acts with their authority, and changes nothing.
#[route(get, path = "/admin/users/{id}/offboarding/preview", tag = "people",
    params(("id" = String, Path), OffboardingPreviewQuery),
    responses((status = 200, description = "What it would do.", body = OffboardingPreview)))]
async fn preview_offboarding(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
    Query(wanted): Query<OffboardingPreviewQuery>,
) -> Result<Json<OffboardingPreview>, ApiError> {
    let leaver = path_id(&id, ResourceKind::User)?;
    let users = (leaver, extract::id("query", "successor_id", &wanted.successor_id)?);
    let found = state.ops.query(&call, move |tables, viewer| {
        let mut preview = query::preview(tables, viewer, users)?;
        for view in &mut preview.belongings {
            belonging::name_link(tables, viewer, &mut view.summary)?;
        }
        Ok(preview)
    });
    let found = found.await.map_err(|it| explain_role(it, api_files::v1::listing::query_error))?;
    let belongings = found.belongings.into_iter();
    Ok(Json(OffboardingPreview {
        belongings: belongings
            .map(|it| present_belonging(it.summary, it.is_transferable))
            .collect(),
        sessions: found.sessions,
        devices: found.devices,
        app_passwords: found.app_passwords,
        locks: found.locks,
        links: found.links,
        files: found.usage.file_count,
        folders: found.usage.folder_count,
        used_bytes: found.usage.used_bytes,
        excess_bytes: found.excess_bytes,
        shares: shares(found.shares),
        other_shares: shares(found.other_shares),
        is_complete: found.is_complete,
    }))
}

/// Off-board a user
///
/// Suspends the user, ends all their credentials, and ends, pauses or hands over their belongings
/// before it responds. A job then releases their locks and hands their shares, files, folders and
/// links to the successor. The user may already be suspended or deleted. Repeat the request to
/// resume a job that was cancelled or has failed. Requires the scope `files:write` too.
#[route(post, path = "/admin/users/{id}/offboarding", tag = "people",
    params(("id" = String, Path)), request_body = StartOffboarding,
    responses((status = 202, description = "The off-boarding and its job.", body = Offboarding)))]
async fn start_offboarding(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, body): AuthenticatedJson<StartOffboarding>,
) -> Result<(StatusCode, Json<Offboarding>), ApiError> {
    let user = path_id(&id, ResourceKind::User)?;
    let successor = extract::id("body", "successor_id", &body.successor_id)?;
    let command = Offboard { user, successor, revokes_links: body.revoke_links };
    state.ops.propose(&call, command).await.map_err(|it| explain_role(it, ApiError::from))?;
    Ok((StatusCode::ACCEPTED, show(&state, &call, user).await?))
}

/// Get a user's latest off-boarding
///
/// It is kept until an administrator activates the user.
#[route(get, path = "/admin/users/{id}/offboarding", tag = "people",
    params(("id" = String, Path)),
    responses((status = 200, description = "The off-boarding and its job.", body = Offboarding)))]
async fn get_offboarding(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Json<Offboarding>, ApiError> {
    show(&state, &call, path_id(&id, ResourceKind::User)?).await
}

/// Transfer a user's belongings
///
/// Makes the successor responsible for chosen belongings from the preview, so that an off-boarding
/// leaves them working. The user may still know their secrets. Requires the scope `files:write`
/// too.
#[route(post, path = "/admin/users/{id}/belongings/transfer", tag = "people",
    params(("id" = String, Path)), request_body = TransferBelongings,
    responses((status = 204, description = "The belongings were transferred.")))]
async fn transfer_belongings(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, body): AuthenticatedJson<TransferBelongings>,
) -> Result<Done, ApiError> {
    let user = path_id(&id, ResourceKind::User)?;
    let successor = extract::id("body", "successor_id", &body.successor_id)?;
    let belongings = body.belongings.into_iter().map(|it| (it.kind, it.id)).collect();
    let command = Transfer { user, successor, belongings };
    state.ops.propose(&call, command).await.map_err(|it| explain_role(it, ApiError::from))?;
    Ok(Done)
}

/// Merge two accounts of one person
///
/// Off-boards this account. The successor first gets its deny entries, groups, memberships, allow
/// entries, favorites and user name. Repeat the request to resume a job that was cancelled or has
/// failed. Requires the scope `files:write` too.
#[route(post, path = "/admin/users/{id}/merge", tag = "people",
    params(("id" = String, Path)), request_body = AccountMerge,
    responses((status = 202, description = "The off-boarding and its job.", body = Offboarding)))]
async fn start_merge(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, body): AuthenticatedJson<AccountMerge>,
) -> Result<(StatusCode, Json<Offboarding>), ApiError> {
    let user = path_id(&id, ResourceKind::User)?;
    let command = Merge { user, into: extract::id("body", "successor_id", &body.successor_id)? };
    state.ops.propose(&call, command).await.map_err(|it| explain_role(it, ApiError::from))?;
    Ok((StatusCode::ACCEPTED, show(&state, &call, user).await?))
}

/// Get the account that a user was merged into
#[route(get, path = "/admin/users/{id}/merge", tag = "people", params(("id" = String, Path)),
    responses((status = 200, description = "The merge.", body = AccountMerge)))]
async fn get_merge(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Json<AccountMerge>, ApiError> {
    let user = path_id(&id, ResourceKind::User)?;
    let found = state.ops.query(&call, move |tables, by| query::merged_into(tables, by, user));
    let missing = || ApiError::new(ErrorCode::NotFound, "This account has not been merged.");
    let mut merge = AccountMerge::default();
    merge.successor_id = found.await?.ok_or_else(missing)?.to_string();
    Ok(Json(merge))
}
