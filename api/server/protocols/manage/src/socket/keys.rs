//! Enables encryption, and rotates and rewraps its root key.

use std::path::PathBuf;

use api_http::error::ApiError;
use api_http::extract::JsonBody;
use api_ops::OpError;
use api_types::v1::error::ErrorCode;
use axum::Json;
use axum::extract::State;
use node_base::crypto::SecretKey;
use serde::{Deserialize, Serialize};

use crate::state::ApiState;

/// What the command line needs to know before it saves a recovery key.
#[derive(Debug, Serialize, Deserialize)]
pub struct KeyCheck {
    pub data_dirs: Vec<PathBuf>,
    pub are_credentials_protected: bool,
}

/// The arguments of the encryption endpoints. Each endpoint reads one field.
#[derive(Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct KeyRequest {
    pub recovery_key: Option<String>,
    pub all_nodes: bool,
}

type Reply<T> = Result<Json<T>, ApiError>;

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

pub(super) async fn check(
    State(state): State<ApiState>,
    JsonBody(request): JsonBody<KeyRequest>,
) -> Reply<KeyCheck> {
    if request.all_nodes {
        state.ops.keys().check_nodes().await.map_err(with_reason)?;
    }
    let drives = state.ops.storage_stats().drives.into_iter();
    let data_dirs = drives.filter_map(|drive| std::path::absolute(drive.folder.parent()?).ok());
    let are_credentials_protected = state.ops.keys().can_protect_credentials().await?;
    Ok(Json(KeyCheck { data_dirs: data_dirs.collect(), are_credentials_protected }))
}

pub(super) async fn enable(
    State(state): State<ApiState>,
    JsonBody(request): JsonBody<KeyRequest>,
) -> Reply<()> {
    let root = parse(&request.recovery_key.unwrap_or_default())?;
    state.ops.keys().enable(&root).await.map_err(with_reason)?;
    state.backups.store_keys().await;
    Ok(Json(()))
}

pub(super) async fn rotate_root(
    State(state): State<ApiState>,
    JsonBody(request): JsonBody<KeyRequest>,
) -> Reply<()> {
    let root = parse(&request.recovery_key.unwrap_or_default())?;
    state.ops.keys().rotate_root(&root).await.map_err(with_reason)?;
    state.backups.store_keys().await;
    Ok(Json(()))
}

pub(super) async fn rewrap(
    State(state): State<ApiState>,
    JsonBody(request): JsonBody<KeyRequest>,
) -> Reply<()> {
    let root = request.recovery_key.as_deref().map(parse).transpose()?;
    state.ops.keys().rewrap(root).await.map(Json).map_err(with_reason)
}
