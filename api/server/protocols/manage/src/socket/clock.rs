//! Confirms a jump of the cluster's time, or takes it back.

use api_http::error::ApiError;
use api_http::extract::JsonBody;
use api_ops::meta::query::clock::ClockProblem;
use axum::Json;
use axum::extract::State;
use node_base::{Duration, Timestamp};
use serde::{Deserialize, Serialize};

use crate::state::ApiState;

/// How far from noon UTC a date is the current one in some time zone.
const DATE_TOLERANCE: Duration = Duration::from_secs(26 * 3_600);

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ResetClock {
    /// The operator's date, as `YYYY-MM-DD`: evidence that the node's clock is the right one.
    pub today: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClockChange {
    /// False if there was nothing to do.
    pub changed: bool,
    /// The node's clock, in RFC 3339.
    pub time: String,
}

pub(super) async fn confirm(
    State(state): State<ApiState>,
    (): (),
) -> Result<Json<ClockChange>, ApiError> {
    let problem = state.ops.clock().problem().await?;
    match problem {
        Some(ClockProblem::Jumped { .. }) => state.ops.clock().confirm().await?,
        Some(problem) => return Err(rejected(problem.to_string())),
        None => {}
    }
    Ok(Json(ClockChange { changed: problem.is_some(), time: state.world.wall().to_string() }))
}

pub(super) async fn reset(
    State(state): State<ApiState>,
    JsonBody(ResetClock { today }): JsonBody<ResetClock>,
) -> Result<Json<ClockChange>, ApiError> {
    let (problem, wall) = (state.ops.clock().problem().await?, state.world.wall());
    if let Some(today) = &today {
        check_date(today, wall)?;
    }
    match problem {
        Some(ClockProblem::Jumped { .. }) => {
            return Err(rejected(format!(
                "This node's clock still shows {wall}. Correct it first, or run `scaidrived \
                 clock confirm` if it is right."
            )));
        }
        Some(ClockProblem::LogAhead { log_time, needs_force: true, .. }) if today.is_none() => {
            return Err(rejected(format!(
                "The cluster's time is {log_time} and this node's clock shows {wall}. Either may \
                 be the wrong one, so give today's date with --today YYYY-MM-DD."
            )));
        }
        Some(_) => state.ops.clock().reset(wall, today.is_some()).await?,
        None => {}
    }
    Ok(Json(ClockChange { changed: problem.is_some(), time: wall.to_string() }))
}

fn check_date(today: &str, wall: Timestamp) -> Result<(), ApiError> {
    let noon = format!("{today}T12:00:00Z").parse::<Timestamp>();
    let noon = noon.map_err(|_| rejected("--today must be a date such as 2026-11-23.".into()))?;
    if noon.since(wall).max(wall.since(noon)) > DATE_TOLERANCE {
        return Err(rejected(format!(
            "This node's clock shows {wall}, which is not {today}. Correct the clock first."
        )));
    }
    Ok(())
}

fn rejected(message: String) -> ApiError {
    ApiError::invalid("body", &[], message)
}
