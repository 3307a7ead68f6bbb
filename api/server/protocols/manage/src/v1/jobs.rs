//! Listing, reading and cancelling jobs.

use api_http::error::ApiError;
use api_http::extract::{Query, bounds, path_id};
use api_http::limits::Cost;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::Authenticated;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::job::{JobFilter, JobScope as Scope};
use api_ops::meta::table::job::JobState;
use api_types::v1::jobs::{Job, JobList, JobScope, JobStatus, JobsQuery};
use axum::Json;
use axum::extract::{Path, State};
use node_base::limits;

pub(super) use crate::present::job::present;
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(list)))
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(get)))
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(cancel)))
}

const fn state(status: JobStatus) -> JobState {
    match status {
        JobStatus::Queued => JobState::Queued,
        JobStatus::Running => JobState::Running,
        JobStatus::Succeeded => JobState::Succeeded,
        JobStatus::Failed => JobState::Failed,
        JobStatus::Cancelled => JobState::Cancelled,
    }
}

/// List jobs
///
/// A finished job is listed for seven days.
#[route(
    get, path = "/jobs", operation_id = "list_jobs", tag = "jobs", params(JobsQuery),
    responses((status = 200, description = "A page of jobs, newest first.", body = JobList)),
)]
async fn list(
    State(api): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<JobsQuery>,
) -> Result<Json<JobList>, ApiError> {
    let (offset, limit) = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    let scope = match query.scope {
        JobScope::Own => Scope::Own,
        JobScope::Tenant => Scope::Tenant,
        JobScope::Cluster => Scope::Cluster,
    };
    let filter = JobFilter { scope, state: query.status.map(state), offset, limit };
    let page = api.ops.jobs().list_jobs(&call, filter).await?;
    let jobs = page.items.into_iter().map(|(id, row)| present(id, row)).collect();
    Ok(Json(JobList { jobs, total: page.total }))
}

/// Get a job
#[route(
    get, path = "/jobs/{id}", operation_id = "get_job", tag = "jobs",
    params(("id" = String, Path)),
    responses((status = 200, description = "The job.", body = Job)),
)]
async fn get(
    State(api): State<ApiState>,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
) -> Result<Json<Job>, ApiError> {
    let id = path_id(&text, ResourceKind::Job)?;
    Ok(Json(present(id, api.ops.jobs().job(&call, id).await?)))
}

/// Cancel a job
///
/// A cancelled copy, move or deletion has changed nothing. A job that has already finished is
/// returned unchanged, so check its `status`.
#[route(
    post, path = "/jobs/{id}/cancel", operation_id = "cancel_job", tag = "jobs",
    params(("id" = String, Path)),
    responses((status = 200, description = "The job in its final state.", body = Job)),
)]
async fn cancel(
    State(api): State<ApiState>,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
) -> Result<Json<Job>, ApiError> {
    let id = path_id(&text, ResourceKind::Job)?;
    Ok(Json(present(id, api.ops.jobs().cancel_job(&call, id).await?)))
}
