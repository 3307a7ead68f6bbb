//! Ends the pause that follows a restore.

use api_http::error::ApiError;
use api_ops::Authority;
use api_ops::meta::table::restore::Integration;
use api_types::v1::restore::{PausedIntegrations, ResumeIntegrations};
use axum::Json;

use crate::state::ApiState;

const NAMES_MAX: usize = 16;

pub(crate) fn names(integrations: &[Integration]) -> Vec<String> {
    integrations.iter().map(|kind| kind.name().to_owned()).collect()
}

fn parse(wanted: &[String]) -> Result<Vec<Integration>, ApiError> {
    let selects = |name: &String, kind: &Integration| name == "all" || name == kind.name();
    let is_known = |name: &String| Integration::ALL.iter().any(|kind| selects(name, kind));
    if !(1..=NAMES_MAX).contains(&wanted.len()) || !wanted.iter().all(is_known) {
        let known = names(&Integration::ALL).join(", ");
        let message = format!("must list 1 to {NAMES_MAX} of these names: all, {known}");
        return Err(ApiError::invalid("body", &["integrations"], message));
    }
    let is_wanted = |kind: &Integration| wanted.iter().any(|name| selects(name, kind));
    Ok(Integration::ALL.into_iter().filter(is_wanted).collect())
}

pub(crate) async fn resume_as(
    state: &ApiState,
    authority: Authority<'_>,
    request: &ResumeIntegrations,
) -> Result<Json<PausedIntegrations>, ApiError> {
    let wanted = parse(&request.integrations)?;
    let has_backups = wanted.contains(&Integration::Backups);
    let left = state.ops.backup().resume(authority, wanted).await?;
    let backup_warning = if has_backups { state.backups.check_schedule().await? } else { None };
    Ok(Json(PausedIntegrations { paused: names(&left), backup_warning }))
}
