//! Enables encryption, and rotates and rewraps its keys.

use std::path::PathBuf;

use api_http::error::ApiError;
use api_http::extract::JsonBody;
use api_ops::OpError;
use api_types::v1::encryption::EncryptionStatus;
use api_types::v1::error::ErrorCode;
use axum::extract::State;
use axum::routing::{get, post};
use axum::{Json, Router};
use node_base::crypto::SecretKey;
use serde::{Deserialize, Serialize};

use crate::state::ApiState;

/// What the command line needs to know before it saves a recovery key.
#[derive(Debug, Serialize, Deserialize)]
pub struct KeyCheck {
    pub data_dirs: Vec<PathBuf>,
    pub are_credentials_protected: bool,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct KeyRequest {
    recovery_key: Option<String>,
    tenant: Option<String>,
    all_nodes: bool,
}

type Reply<T> = Result<Json<T>, ApiError>;

pub(super) fn routes() -> Router<ApiState> {
    Router::new()
        .route("/encryption", get(status))
        .route("/encryption/check", post(check))
        .route("/encryption/enable", post(enable))
        .route("/encryption/rotate", post(rotate))
        .route("/encryption/rotate-root", post(rotate_root))
        .route("/encryption/rewrap", post(rewrap))
}

/// Unlike a client of the public API, the operator learns why a provider fails.
fn with_reason(error: OpError) -> ApiError {
    match error {
        OpError::KeyUnavailable(reason) => ApiError::new(ErrorCode::Unavailable, reason),
        error => error.into(),
    }
}

fn parse(text: &str) -> Result<SecretKey, ApiError> {
    SecretKey::from_text(text.as_bytes())
        .map_err(|error| ApiError::invalid("body", &["recovery_key"], error.to_string()))
}

async fn status(State(state): State<ApiState>) -> Reply<EncryptionStatus> {
    Ok(Json(state.ops.read_linearizable(crate::present::encryption::status).await?))
}

async fn check(
    State(state): State<ApiState>,
    JsonBody(request): JsonBody<KeyRequest>,
) -> Reply<KeyCheck> {
    if request.all_nodes {
        state.ops.keys().check_nodes().await.map_err(with_reason)?;
    }
    let drives = state.ops.storage_stats().drives.into_iter();
    let data_dirs = drives.filter_map(|drive| std::path::absolute(drive.folder.parent()?).ok());
    let are_credentials_protected = state.ops.keys().are_credentials_protected();
    Ok(Json(KeyCheck { data_dirs: data_dirs.collect(), are_credentials_protected }))
}

async fn enable(
    State(state): State<ApiState>,
    JsonBody(request): JsonBody<KeyRequest>,
) -> Reply<()> {
    let root = parse(&request.recovery_key.unwrap_or_default())?;
    state.ops.keys().enable(&root).await.map(Json).map_err(with_reason)
}

async fn rotate(
    State(state): State<ApiState>,
    JsonBody(request): JsonBody<KeyRequest>,
) -> Reply<()> {
    let tenant = match request.tenant {
        None => None,
        named => Some(super::people::tenant(&state, named).await?),
    };
    Ok(Json(state.ops.keys().rotate(None, tenant).await?))
}

async fn rotate_root(
    State(state): State<ApiState>,
    JsonBody(request): JsonBody<KeyRequest>,
) -> Reply<()> {
    let root = parse(&request.recovery_key.unwrap_or_default())?;
    state.ops.keys().rotate_root(&root).await.map(Json).map_err(with_reason)
}

async fn rewrap(
    State(state): State<ApiState>,
    JsonBody(request): JsonBody<KeyRequest>,
) -> Reply<()> {
    let root = request.recovery_key.as_deref().map(parse).transpose()?;
    state.ops.keys().rewrap(root).await.map(Json).map_err(with_reason)
}
