//! Serves `scaidrived backup`: a backup to a directory of this node, and restores from any target.

use api_backup::partial::Restores;
use api_backup::{BackupTarget, ManualBackup, ManualReport, RepositoryError};
use api_http::error::ApiError;
use api_http::extract::JsonBody;
use api_ops::OpError;
use api_ops::meta::table::backup::RunProgress;
use api_types::v1::backup_restores::{
    BackupEntriesQuery, BackupEntryList, BackupRestore, StartBackupRestore,
};
use api_types::v1::backups::RecoveryKeyText;
use axum::Json;
use axum::body::Body;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use futures_util::{StreamExt, stream};
use http::{StatusCode, header};
use node_base::crypto::SecretKey;
use serde::{Deserialize, Serialize};

use crate::admin::backup_restores;
use crate::state::ApiState;

/// Asks for one backup to a directory of this node.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BackupRequest {
    pub options: ManualBackup,
    /// Required if the cluster has none yet.
    pub recovery_key: Option<RecoveryKeyText>,
}

/// One line of the response to a [`BackupRequest`].
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum BackupEvent {
    Progress {
        done_bytes: u64,
        bytes: u64,
    },
    Stored(ManualReport),
    /// `status` is the HTTP status that classifies the failure.
    Failed {
        status: u16,
        message: String,
    },
}

impl From<RepositoryError> for BackupEvent {
    fn from(error: RepositoryError) -> Self {
        let message = error.to_string();
        let status = match error {
            RepositoryError::Cluster(error) => ApiError::from(error).status(),
            RepositoryError::Invalid { .. } => StatusCode::UNPROCESSABLE_ENTITY,
            RepositoryError::Denied { .. } => StatusCode::FORBIDDEN,
            RepositoryError::NotEmpty { .. }
            | RepositoryError::OtherOwner { .. }
            | RepositoryError::Unencrypted { .. } => StatusCode::CONFLICT,
            RepositoryError::InUse { .. } | RepositoryError::Superseded { .. } => {
                StatusCode::SERVICE_UNAVAILABLE
            }
            _ => StatusCode::INTERNAL_SERVER_ERROR,
        };
        Self::Failed { status: status.as_u16(), message }
    }
}

fn parse_key(text: Option<RecoveryKeyText>) -> Result<Option<SecretKey>, ApiError> {
    let key = text.map(|text| SecretKey::from_text(text.0.as_bytes())).transpose();
    key.map_err(|error| ApiError::invalid("body", &["recovery_key"], error.to_string()))
}

/// The backup runs as part of the response's body, so it stops when the client disconnects.
pub(super) async fn back_up(
    State(state): State<ApiState>,
    JsonBody(request): JsonBody<BackupRequest>,
) -> Result<Response, ApiError> {
    let (options, key) = (request.options, parse_key(request.recovery_key)?);
    let (sender, mut receiver) = tokio::sync::mpsc::channel::<RunProgress>(1);
    let run = async move {
        let result = Box::pin(state.backups.back_up_once(&options, key, &sender)).await;
        result.map_or_else(BackupEvent::from, BackupEvent::Stored)
    };
    let progress = stream::poll_fn(move |context| receiver.poll_recv(context))
        .map(|RunProgress { done_bytes, bytes, .. }| BackupEvent::Progress { done_bytes, bytes });
    let lines = stream::select(progress, stream::once(run))
        .map(|event| serde_json::to_string(&event).map(|line| line + "\n"));
    let content_type = [(header::CONTENT_TYPE, "application/octet-stream")];
    Ok((content_type, Body::from_stream(lines)).into_response())
}

/// A request about the backups in a target other than that of the schedule.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct InTarget<T> {
    pub target: BackupTarget,
    /// Without it, the cluster's own keys are used.
    pub recovery_key: Option<RecoveryKeyText>,
    pub request: T,
}

impl<T> InTarget<T> {
    async fn open(self, state: &ApiState) -> Result<(Restores<'_>, T), ApiError> {
        let key = parse_key(self.recovery_key)?;
        Ok((Restores::in_target(&state.backups, &self.target, key.as_ref()).await?, self.request))
    }
}

pub(super) async fn browse_target(
    State(state): State<ApiState>,
    JsonBody(body): JsonBody<InTarget<BackupEntriesQuery>>,
) -> Result<Json<BackupEntryList>, ApiError> {
    let (restores, query) = body.open(&state).await?;
    backup_restores::browse(restores, query).await
}

pub(super) async fn restore_from(
    State(state): State<ApiState>,
    JsonBody(body): JsonBody<InTarget<StartBackupRestore>>,
) -> Result<Json<BackupRestore>, ApiError> {
    let (restores, request) = body.open(&state).await?;
    backup_restores::start(restores, request).await
}

pub(super) async fn last_copies(
    State(state): State<ApiState>,
    (): (),
) -> Result<Json<Vec<String>>, ApiError> {
    let kept = Box::pin(state.backups.last_copies()).await.map_err(OpError::from)?;
    Ok(Json(kept.iter().map(ToString::to_string).collect()))
}
