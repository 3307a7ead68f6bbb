//! Handlers for health, readiness and service configuration.

use api_http::routing::{Routes, route, routes};
use api_identity::issuer;
use api_search::IndexStatus;
use api_types::v1::service::{
    CheckStatus, Features, Health, HealthStatus, Ready, ReadyChecks, ReadyStatus, ServiceConfig,
    ServiceLimits,
};
use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use http::StatusCode;
use node_base::{Duration, limits};

use crate::state::ApiState;

/// The timeout of each readiness check.
const CHECK_LIMIT: Duration = Duration::from_secs(2);

/// The health check is also served outside `/api/v1`.
pub fn root_routes() -> Routes<ApiState> {
    Routes::default().routes(routes!(get_root_health))
}

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(routes!(get_health))
        .routes(routes!(get_ready))
        .routes(routes!(get_config))
}

fn health(state: &ApiState) -> Json<Health> {
    Json(Health { status: HealthStatus::Healthy, version: state.release.version.clone() })
}

/// Check that the process is alive
#[route(get, path = "/health", tag = "service", security(()),
    responses((status = 200, description = "The process is running.", body = Health)))]
async fn get_root_health(State(state): State<ApiState>) -> Json<Health> {
    health(&state)
}

/// Check that the process is alive
#[route(get, path = "/health", tag = "service", security(()),
    responses((status = 200, description = "The process is running.", body = Health)))]
async fn get_health(State(state): State<ApiState>) -> Json<Health> {
    health(&state)
}

/// Check that the node is ready
///
/// Tests the metadata store, the drives, the identity provider and the encryption key. The state
/// of the search index is reported, but does not make the node unready.
#[route(get, path = "/ready", tag = "service", security(()),
    responses(
        (status = 200, description = "The node is ready.", body = Ready),
        (status = 503, description = "A check failed, or the node is shutting down.",
            body = Ready)))]
async fn get_ready(State(state): State<ApiState>) -> Response {
    let agrees = state.world.within(CHECK_LIMIT, state.ops.read_linearizable(|_| Ok(()))).await;
    let signs_in = state.world.within(CHECK_LIMIT, identity(&state)).await;
    let stats = state.ops.storage_stats();
    let mut drives = stats.drives.iter();
    let stores = drives.any(|drive| drive.free_bytes.is_some() && !drive.is_avoided);
    let encryption = Box::pin(encryption(&state)).await;
    // When no node has the key, users must still reach one to sign in and to see the cause.
    let lacks_key = encryption == Some(CheckStatus::Failed)
        && !state.ops.keys().is_unavailable_on_peers().await.unwrap_or(false);
    let checks = ReadyChecks {
        encryption,
        raft: status(matches!(agrees, Ok(Ok(())))),
        storage: status(stores),
        identity: status(signs_in == Ok(true)),
        search: match state.search.stats().status {
            IndexStatus::Off => CheckStatus::Off,
            IndexStatus::Running => CheckStatus::Ok,
            IndexStatus::Failed => CheckStatus::Failed,
        },
    };
    // A full drive fails the index on every node, and users must still be able to delete files.
    let all = [checks.raft, checks.storage, checks.identity];
    let works = all.into_iter().all(|check| check != CheckStatus::Failed);
    if works && !lacks_key && !state.ops.is_leaving() {
        Json(Ready { status: ReadyStatus::Ready, checks }).into_response()
    } else {
        let unready = Json(Ready { status: ReadyStatus::Unready, checks });
        (StatusCode::SERVICE_UNAVAILABLE, unready).into_response()
    }
}

const fn status(works: bool) -> CheckStatus {
    if works { CheckStatus::Ok } else { CheckStatus::Failed }
}

/// A cached key counts: the node serves content with it while the provider is down.
async fn encryption(state: &ApiState) -> Option<CheckStatus> {
    if !state.ops.keys().is_encrypting().await.ok()? {
        return None;
    }
    let available = state.world.within(CHECK_LIMIT, state.ops.keys().check_available()).await;
    Some(status(matches!(available, Ok(Ok(())))))
}

/// Whether users can sign in: a provider has responded, or the built-in issuer can read its keys.
async fn identity(state: &ApiState) -> bool {
    match (state.identity.own(), state.identity.default_provider()) {
        (Some(_), provider) => {
            issuer::published(&state.ops).await.is_ok()
                || matches!(provider, Some(provider) if provider.is_usable().await)
        }
        (None, Some(provider)) => provider.is_usable().await,
        (None, None) => false,
    }
}

/// Get features and limits
#[route(get, path = "/config", tag = "service", security(()),
    responses((status = 200, description = "The features and limits.", body = ServiceConfig)))]
async fn get_config(State(state): State<ApiState>) -> Json<ServiceConfig> {
    let features = Features {
        semantic_search: state.search.stats().status != IndexStatus::Off,
        external_sharing: true,
        smb_connector: state.connectors.is_enabled(),
        sharepoint_connector: state.connectors.is_enabled(),
    };
    let limits = ServiceLimits {
        max_file_size_bytes: limits::FILE_MAX_DEFAULT,
        max_upload_chunk_size_bytes: limits::CHUNK_MAX as u64,
    };
    Json(ServiceConfig { version: state.release.version.clone(), features, limits })
}
