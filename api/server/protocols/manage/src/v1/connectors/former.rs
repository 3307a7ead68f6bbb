//! Handlers for the folders whose imported permissions are no longer refreshed.

use api_http::error::ApiError;
use api_http::extract::{Query, bounds, part};
use api_http::limits::Cost;
use api_http::response::Done;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::Authenticated;
use api_ops::meta::command::connector::KeepPermissions;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::connector::former::{self, FormerTargetView};
use api_types::v1::PageQuery;
use api_types::v1::connectors::{FormerTarget, FormerTargetList};
use axum::Json;
use axum::extract::{Path, State};
use node_base::limits;

use super::reach::container;
use crate::state::ApiState;

pub(super) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.of_api(routes!(list_former_targets)))
        .routes(routes!(keep_former_target))
}

fn present(view: FormerTargetView) -> FormerTarget {
    let mut target = FormerTarget::default();
    (target.id, target.connector_name) = (view.id, view.connector_name);
    (target.location, target.is_trashed) = (view.location, view.is_trashed);
    target
}

/// List the folders whose imported permissions are no longer refreshed
///
/// A folder is listed once its connector has another target or stops importing permissions.
#[route(get, path = "/admin/former-targets", tag = "connectors", params(PageQuery),
    responses((status = 200, description = "A page.", body = FormerTargetList)))]
async fn list_former_targets(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(paging): Query<PageQuery>,
) -> Result<Json<FormerTargetList>, ApiError> {
    let page = bounds(paging.limit, paging.offset, limits::PAGE_MAX)?;
    let (views, total) = part(state.ops.query(&call, former::list).await?, page);
    let mut list = FormerTargetList::default();
    (list.targets, list.total) = (views.into_iter().map(present).collect(), total);
    Ok(Json(list))
}

/// Keep the permissions of a connector's former target
///
/// Changes no permissions. The folder is no longer listed or reported as a problem.
#[route(post, path = "/admin/former-targets/{id}/keep", tag = "connectors",
    params(("id" = String, Path, description = "The id in the list of former targets.")),
    responses((status = 204, description = "The permissions stay as they are.")))]
async fn keep_former_target(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    let target = container(&id).ok_or_else(|| ApiError::not_found(ResourceKind::Folder))?;
    state.ops.propose(&call, KeepPermissions { target }).await?;
    Ok(Done)
}
