//! The page that Prometheus reads: the counters, and gauges that are computed on request.

mod antivirus;
mod certificate;
mod connectors;
mod gauges;
mod page;
mod problems;
mod search;

use axum::Router;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use http::{StatusCode, header};

use crate::admin::health::{assess_in_detail, count_zones};
use crate::admin::status::status;
use crate::state::ApiState;

/// The metrics listener serves only `GET /metrics`.
pub fn router(state: ApiState) -> Router {
    Router::new().route("/metrics", get(metrics)).with_state(state)
}

const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

async fn metrics(State(state): State<ApiState>) -> Response {
    state.metrics.copy_totals(&state.ops).await;
    if let Ok(Some(seconds)) = state.ops.backup().last_backup_seconds().await {
        state.metrics.last_backup_at.set(seconds);
    }
    let mut text = match state.metrics.text() {
        Ok(text) => text,
        Err(error) => {
            tracing::error!(%error, "cannot encode the metrics");
            return StatusCode::INTERNAL_SERVER_ERROR.into_response();
        }
    };
    text.truncate(text.trim_end().strip_suffix("# EOF").map_or(text.len(), str::len));
    let mut page = page::Page::after(text);
    search::write(&mut page, state.search.stats());
    Box::pin(connectors::write(&mut page, &state.connectors)).await;
    Box::pin(certificate::write(&mut page, &state.ops)).await;
    Box::pin(antivirus::write(&mut page, &state.ops)).await;
    // Both may wait for a node that does not respond.
    let (status, ()) =
        tokio::join!(Box::pin(status(&state)), Box::pin(gauges::write(&mut page, &state)));
    if let Ok(status) = status {
        let health = assess_in_detail(&status, "");
        problems::write(&mut page, &health.report);
        problems::write_tolerance(&mut page, &health, count_zones(&status.cluster));
        problems::write_time_left(&mut page, status.time_left);
    }
    ([(header::CONTENT_TYPE, OPEN_METRICS)], page.text + "# EOF\n").into_response()
}
