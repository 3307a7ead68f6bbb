//! Serves `scaidrived backup`: keys, a garbage collection pin, the metadata snapshot, chunks, and
//! restores from any target.

use api_backup::partial::Restores;
use api_backup::{BackupTarget, Targets};
use api_http::error::ApiError;
use api_http::extract::JsonBody;
use api_ops::{CopiedChunk, MetadataDump, OpError};
use api_types::v1::backup_restores::{
    BackupEntriesQuery, BackupEntryList, BackupRestore, StartBackupRestore,
};
use api_types::v1::backups::RecoveryKeyText;
use axum::Json;
use axum::body::Body;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use bytes::{BufMut, BytesMut};
use futures_util::stream;
use http::header;
use node_base::crypto::{KeyFingerprint, SecretKey};
use node_base::{Sha256, TenantId};
use serde::{Deserialize, Serialize};

use crate::admin::backup_restores;
use crate::state::ApiState;

/// The limit per request. The client requests the chunks that did not fit the response again.
const CHUNKS_MAX: usize = 1_000;

/// Sent instead of a length: the chunk has no record, or too few of its shards remain.
pub const GONE: u32 = u32::MAX;
pub const LOST: u32 = u32::MAX - 1;

/// Creates a garbage collection pin, or renews the one with the id `hold`. Zero seconds release it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct PinRequest {
    pub hold: Option<u64>,
    pub seconds: u32,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupPin {
    pub hold: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ChunksRequest {
    pub tenant: String,
    pub hashes: Vec<String>,
}

/// The root keys that a backup directory has been written with.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BackupKeysRequest {
    pub fingerprints: Vec<KeyFingerprint>,
}

/// The keys for backups, the newest first. The root keys themselves never leave the node.
#[derive(Serialize, Deserialize)]
pub struct BackupKeys {
    pub cluster: u128,
    pub keys: Vec<(KeyFingerprint, [u8; 32])>,
    /// Where scheduled backups are stored.
    pub scheduled_location: Option<String>,
}

/// Tells an unencrypted backup to leave out the keys that open the cluster.
#[derive(Serialize, Deserialize)]
pub struct OmittedKeys {
    /// The cluster's random key under `secrets.key_file`, if that is set.
    pub cluster_key: Option<api_ops::meta::secret::SealedSecret>,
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
        let key = self.recovery_key.map(|text| SecretKey::from_text(text.0.as_bytes())).transpose();
        let key =
            key.map_err(|error| ApiError::invalid("body", &["recovery_key"], error.to_string()))?;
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

pub(super) async fn keys(
    State(state): State<ApiState>,
    JsonBody(request): JsonBody<BackupKeysRequest>,
) -> Result<Json<Option<BackupKeys>>, ApiError> {
    // This read is linearizable, so the next one sees encryption that was just enabled.
    let owner = state.backups.targets.owner(None).await.map_err(OpError::from)?;
    if !state.ops.keys().is_encrypting().await? {
        return Ok(Json(None));
    }
    let keys = Targets::keys(&state.ops, request.fingerprints).await.map_err(OpError::from)?;
    let keys = keys.iter().map(|key| (key.fingerprint, *key.secret.expose())).collect();
    let schedule = state.ops.read_local(api_ops::meta::query::backup::schedule).await?;
    let scheduled_location = schedule.map(|schedule| schedule.target.location);
    Ok(Json(Some(BackupKeys { cluster: owner.cluster, keys, scheduled_location })))
}

/// Responds with `null` while an older release could restore the backup, which needs the keys.
pub(super) async fn omitted_keys(
    State(state): State<ApiState>,
    (): (),
) -> Result<Json<Option<OmittedKeys>>, ApiError> {
    let level = state.ops.read_linearizable(api_ops::meta::query::level::active).await?;
    let cluster_key = state.backups.targets.secrets.seal_cluster_key().await?;
    let can_omit = level >= node_base::feature::WRAPPED_CREDENTIALS;
    Ok(Json(can_omit.then_some(OmittedKeys { cluster_key })))
}

pub(super) async fn cluster_id(
    State(state): State<ApiState>,
    (): (),
) -> Result<Json<u128>, ApiError> {
    Ok(Json(state.backups.targets.owner(None).await.map_err(OpError::from)?.cluster))
}

pub(super) async fn hold(
    State(state): State<ApiState>,
    JsonBody(request): JsonBody<PinRequest>,
) -> Result<Json<BackupPin>, ApiError> {
    Ok(Json(BackupPin { hold: state.ops.backup().pin(request.hold, request.seconds).await? }))
}

fn bytes(body: Body) -> Response {
    ([(header::CONTENT_TYPE, "application/octet-stream")], body).into_response()
}

/// Streams a metadata snapshot in the backup format.
pub(super) async fn tables(State(state): State<ApiState>, (): ()) -> Result<Response, ApiError> {
    let view = state.ops.backup().copy_tables().await?;
    let parts = stream::try_unfold(view, |mut view: MetadataDump| async move {
        Ok::<_, api_ops::meta::TableError>(view.next().await?.map(|part| (part, view)))
    });
    Ok(bytes(Body::from_stream(parts)))
}

/// Responds with as many chunks as fit, in order. Each has a little-endian `u32` length and its
/// bytes, or only [`GONE`] or [`LOST`].
pub(super) async fn chunks(
    State(state): State<ApiState>,
    JsonBody(request): JsonBody<ChunksRequest>,
) -> Result<Response, ApiError> {
    let invalid = |field, message: &str| ApiError::invalid("body", &[field], message);
    let tenant: TenantId =
        request.tenant.parse().map_err(|_| invalid("tenant", "is not a tenant id"))?;
    if request.hashes.len() > CHUNKS_MAX {
        return Err(invalid("hashes", "has too many entries"));
    }
    let parsed = request.hashes.iter().map(|hash| hash.parse::<Sha256>());
    let hashes = parsed.collect::<Result<Vec<_>, _>>();
    let hashes = hashes.map_err(|_| invalid("hashes", "must be SHA-256 hashes in hexadecimal"))?;
    let wanted: Vec<_> = hashes.into_iter().map(|hash| (tenant, hash)).collect();
    let mut body = BytesMut::new();
    for chunk in Box::pin(state.ops.backup().copy_chunks(&wanted)).await? {
        match chunk {
            CopiedChunk::Intact(chunk) => {
                // At most CHUNK_MAX.
                body.put_u32_le(chunk.len() as u32);
                body.extend_from_slice(&chunk);
            }
            CopiedChunk::Gone => body.put_u32_le(GONE),
            CopiedChunk::Lost => body.put_u32_le(LOST),
        }
    }
    Ok(bytes(Body::from(body.freeze())))
}
