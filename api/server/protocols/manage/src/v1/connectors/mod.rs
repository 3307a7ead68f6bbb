//! Handlers for connectors. Each kind has its own routes, which share the code in this file.

mod fields;
mod former;
mod handlers;
mod kept_back;
mod mappings;
mod reach;
mod run_details;
mod sharepoint;
mod smb;

use api_http::error::ApiError;
use api_http::extract::{self, bounds, path_id};
use api_http::response::Done;
use api_http::routing::Routes;
use api_ops::Call;
use api_ops::meta::command::connector::{Delete, SetPaused};
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::table::connector::{Connector, ConnectorKind, RunMode};
use api_types::v1::PageQuery;
use api_types::v1::connectors::{
    ConnectorRun, ConnectorRunList, ConnectorTest, DecideDeletions, DeletionDecision,
};
use axum::Json;
use http::StatusCode;
use node_base::{ConnectorId, limits};

use super::providers::should_retry;
use crate::state::ApiState;

/// A connector is found only under the routes of its kind.
type Key = (ConnectorKind, ConnectorId);
type Started = (StatusCode, Json<ConnectorRun>);

pub(crate) fn routes() -> Routes<ApiState> {
    smb::routes().merge(sharepoint::routes()).merge(reach::routes()).merge(former::routes())
}

fn connector_id(text: &str) -> Result<ConnectorId, ApiError> {
    path_id(text, ResourceKind::Connector)
}

/// `edit` changes the settings and returns the new secret, if there is one.
async fn update(
    state: &ApiState,
    call: &Call,
    (kind, id): Key,
    edit: impl Fn(&mut Connector) -> Result<Option<String>, ApiError>,
) -> Result<(), ApiError> {
    let mut attempt = 0;
    loop {
        attempt += 1;
        let old = state.connectors.get(call, kind, id).await?;
        let mut row = Box::new(old.row.clone());
        let secret = edit(&mut row)?;
        let result = Box::pin(state.connectors.update(call, &old, row, secret)).await;
        if !should_retry(call, &result, attempt) {
            return Ok(result?);
        }
    }
}

async fn delete(state: &ApiState, call: &Call, (kind, id): Key) -> Result<Done, ApiError> {
    state.connectors.get(call, kind, id).await?;
    state.ops.propose(call, Delete { id }).await?;
    Ok(Done)
}

async fn set_paused(
    state: &ApiState,
    call: &Call,
    (kind, id): Key,
    is_paused: bool,
) -> Result<(), ApiError> {
    state.connectors.get(call, kind, id).await?;
    Ok(state.ops.propose(call, SetPaused { id, is_paused }).await?)
}

async fn test(
    state: &ApiState,
    call: &Call,
    (kind, id): Key,
) -> Result<Json<ConnectorTest>, ApiError> {
    let view = state.connectors.get(call, kind, id).await?;
    Ok(Json(match Box::pin(state.connectors.test(&view)).await {
        Ok(message) => ConnectorTest { success: true, message, error_detail: None },
        Err(error) => ConnectorTest {
            success: false,
            message: "The connection failed.".to_owned(),
            error_detail: Some(error.message),
        },
    }))
}

async fn start(
    state: &ApiState,
    call: &Call,
    (kind, id): Key,
    mode: RunMode,
) -> Result<Started, ApiError> {
    let view = state.connectors.get(call, kind, id).await?;
    let started = Box::pin(state.connectors.start(call, &view, mode)).await;
    let busy = "The connector is already running. Wait for the run to end, or pause the connector.";
    Ok((StatusCode::ACCEPTED, Json(fields::run(started.map_err(ApiError::if_exists(busy))?))))
}

async fn decide(
    state: &ApiState,
    call: &Call,
    (kind, id): Key,
    request: DecideDeletions,
    run_id: Option<String>,
) -> Result<Started, ApiError> {
    let held = state.connectors.get(call, kind, id).await?.state.held_deletions;
    let mode = match (request.decision, run_id) {
        (DeletionDecision::Confirm, Some(run)) => {
            let run = extract::id("query", "run_id", &run)?;
            let mode = state.connectors.confirmation(call, (kind, id), run, request.files);
            mode.await.map_err(api_files::v1::listing::query_error)?
        }
        (DeletionDecision::Confirm, None) => {
            RunMode::ConfirmDeletions(request.files.unwrap_or(held))
        }
        (DeletionDecision::Reject, _) => RunMode::RejectDeletions,
    };
    start(state, call, (kind, id), mode).await
}

async fn runs(
    state: &ApiState,
    call: &Call,
    (kind, id): Key,
    paging: PageQuery,
) -> Result<Json<ConnectorRunList>, ApiError> {
    let page = bounds(paging.limit, paging.offset, limits::PAGE_MAX)?;
    let page = state.connectors.runs(call, kind, id, page).await?;
    let runs = page.items.into_iter().map(fields::run).collect();
    Ok(Json(ConnectorRunList { runs, total: page.total }))
}
