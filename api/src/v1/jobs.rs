//! Listing, reading and cancelling jobs, and the `202 Accepted` response that starts one.

use std::convert::Infallible;

use api_http::error::ApiError;
use api_http::extract::{Query, bounds, path_id};
use api_http::limits::Cost;
use api_identity::caller::Authenticated;
use api_ops::jobs::{Completion, Execution};
use api_ops::meta::outcome::Noun;
use api_ops::meta::query::job::{JobFilter, JobScope as Scope};
use api_ops::meta::table::job::JobState;
use api_types::v1::jobs::{Job, JobList, JobScope, JobStatus, JobsQuery};
use axum::Json;
use axum::extract::{FromRequestParts, Path, State};
use axum::response::{IntoResponse, Response};
use http::request::Parts;
use http::{HeaderMap, StatusCode};
use node_base::limits;
use utoipa::openapi::path::{Parameter, ParameterBuilder, ParameterIn};
use utoipa::{IntoParams, PartialSchema};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) use crate::present::job::present;
use crate::state::ApiState;

pub(crate) fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(list)))
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(get)))
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(cancel)))
}

/// Whether the request has `Prefer: respond-async` (RFC 7240). Other preferences are ignored.
pub(super) struct Prefer(pub(super) Completion);

impl Prefer {
    fn of(headers: &HeaderMap) -> Self {
        let values = headers.get_all("prefer").iter().filter_map(|value| value.to_str().ok());
        let is_async = values
            .flat_map(|value| value.split(','))
            .filter_map(|preference| preference.split([';', '=']).next())
            .any(|name| name.trim().eq_ignore_ascii_case("respond-async"));
        Self(if is_async { Completion::Background } else { Completion::Wait })
    }
}

impl IntoParams for Prefer {
    fn into_params(_: impl Fn() -> Option<ParameterIn>) -> Vec<Parameter> {
        let description = "With `respond-async`, an operation that is large enough to need a job \
                           returns 202 and the job instead of waiting for it.";
        let parameter = ParameterBuilder::new()
            .name("Prefer")
            .parameter_in(ParameterIn::Header)
            .description(Some(description))
            .schema(Some(String::schema()));
        vec![parameter.build()]
    }
}

impl<S: Sync> FromRequestParts<S> for Prefer {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Infallible> {
        Ok(Self::of(&parts.headers))
    }
}

/// Returns the operation's own response, or `202 Accepted` with its job.
pub(super) fn respond(execution: Execution<impl IntoResponse>) -> Response {
    match execution {
        Execution::Done(response) => response.into_response(),
        Execution::Started(id, row) => {
            let headers = [
                ("location", format!("/api/v1/jobs/{id}")),
                ("preference-applied", "respond-async".to_owned()),
            ];
            (StatusCode::ACCEPTED, headers, Json(present(id, *row))).into_response()
        }
    }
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
#[utoipa::path(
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
#[utoipa::path(
    get, path = "/jobs/{id}", operation_id = "get_job", tag = "jobs",
    params(("id" = String, Path)),
    responses((status = 200, description = "The job.", body = Job)),
)]
async fn get(
    State(api): State<ApiState>,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
) -> Result<Json<Job>, ApiError> {
    let id = path_id(&text, Noun::Job)?;
    Ok(Json(present(id, api.ops.jobs().job(&call, id).await?)))
}

/// Cancel a job
///
/// A cancelled copy, move or deletion has changed nothing. A job that has already finished is
/// returned unchanged, so check its `status`.
#[utoipa::path(
    post, path = "/jobs/{id}/cancel", operation_id = "cancel_job", tag = "jobs",
    params(("id" = String, Path)),
    responses((status = 200, description = "The job in its final state.", body = Job)),
)]
async fn cancel(
    State(api): State<ApiState>,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
) -> Result<Json<Job>, ApiError> {
    let id = path_id(&text, Noun::Job)?;
    Ok(Json(present(id, api.ops.jobs().cancel_job(&call, id).await?)))
}

#[cfg(test)]
mod tests {
    use api_ops::jobs::Completion;
    use http::{HeaderMap, HeaderValue};

    use super::Prefer;

    #[test]
    fn respond_async_is_found_among_other_preferences() {
        for (value, expected) in [
            ("respond-async", Completion::Background),
            ("wait=10, Respond-Async; x=y", Completion::Background),
            ("return=respond-async", Completion::Wait),
            ("", Completion::Wait),
        ] {
            let name = http::HeaderName::from_static("prefer");
            let headers = HeaderMap::from_iter([(name, HeaderValue::from_static(value))]);
            assert_eq!(Prefer::of(&headers).0, expected, "{value}");
        }
    }
}
