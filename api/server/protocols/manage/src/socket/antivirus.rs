//! Turns virus scanning on and off, and shows its state.

use api_http::error::ApiError;
use api_http::extract::JsonBody;
use api_ops::antivirus::is_outdated;
use axum::Json;
use axum::extract::State;
use node_base::Duration;
use serde::{Deserialize, Serialize};

use crate::state::ApiState;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EnableAntivirus {
    /// The absolute path of a Unix socket, or `HOST:PORT`.
    pub clamd: String,
    pub timeout_seconds: u64,
    pub rescan_after_seconds: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StartVirusScan {
    /// Whether versions that have a verdict are scanned too.
    pub again: bool,
}

/// The settings are absent while scanning is off. Times are in RFC 3339.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AntivirusStatus {
    pub enabled: bool,
    pub clamd: Option<String>,
    pub timeout_seconds: Option<u64>,
    pub rescan_after_seconds: Option<u64>,
    /// Versions that wait for a scan. The count stops at [`super::SCANS_QUEUED_MAX`].
    pub queued: u64,
    /// Whether a job is still adding existing files to the queue.
    pub is_scanning_existing: bool,
    pub nodes: Vec<NodeScanner>,
}

/// What one node last saw of its scanner.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeScanner {
    pub node: u64,
    pub is_up: bool,
    pub error: Option<String>,
    pub signatures_version: Option<u32>,
    pub signatures_built_at: Option<String>,
    pub signatures_outdated: bool,
}

type Reply = Result<Json<AntivirusStatus>, ApiError>;

pub(super) async fn show(State(state): State<ApiState>, (): ()) -> Reply {
    let status = state.ops.antivirus().status().await?;
    let nodes = status.reports.into_iter().map(|(node, report)| NodeScanner {
        node: node.0,
        is_up: report.error.is_none(),
        signatures_version: Some(report.signatures).filter(|version| *version > 0),
        signatures_built_at: report.built_at.map(|at| at.to_string()),
        signatures_outdated: is_outdated(&report, state.world.wall()),
        error: report.error,
    });
    let settings = status.settings.as_ref();
    Ok(Json(AntivirusStatus {
        enabled: settings.is_some(),
        clamd: settings.map(|settings| settings.address.clone()),
        timeout_seconds: settings.map(|settings| settings.timeout.as_secs()),
        rescan_after_seconds: settings.map(|settings| settings.rescan_after.as_secs()),
        queued: status.queued,
        is_scanning_existing: status.is_scanning_existing,
        nodes: nodes.collect(),
    }))
}

pub(super) async fn enable(
    State(state): State<ApiState>,
    JsonBody(request): JsonBody<EnableAntivirus>,
) -> Reply {
    let timeout = Duration::from_secs(request.timeout_seconds);
    let rescan_after = Duration::from_secs(request.rescan_after_seconds);
    state.ops.antivirus().enable(request.clamd, timeout, rescan_after).await?;
    show(State(state), ()).await
}

pub(super) async fn disable(State(state): State<ApiState>, (): ()) -> Reply {
    state.ops.antivirus().disable().await?;
    show(State(state), ()).await
}

pub(super) async fn scan(
    State(state): State<ApiState>,
    JsonBody(request): JsonBody<StartVirusScan>,
) -> Reply {
    state.ops.antivirus().scan_existing(request.again).await?;
    show(State(state), ()).await
}
