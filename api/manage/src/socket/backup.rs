//! What `scaidrived backup` asks: keys, a hold, the tables, chunks, and restores from any target.

use api_backup::partial::Restores;
use api_backup::{BackupTarget, Targets};
use api_http::error::ApiError;
use api_http::extract::JsonBody;
use api_ops::{Copied, Moment, OpError};
use api_types::v1::backup_restores::{
    BackupEntriesQuery, BackupEntryList, BackupRestore, StartBackupRestore,
};
use api_types::v1::backups::RecoveryKeyText;
use axum::Json;
use axum::body::Body;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use bytes::{BufMut, BytesMut};
use futures_util::{StreamExt, stream};
use http::header;
use node_base::crypto::{KeyFingerprint, SecretKey};
use node_base::{Sha256, TenantId, limits};
use serde::{Deserialize, Serialize};

use crate::admin::backup_restores;
use crate::state::ApiState;

/// Chunks of one question, and bytes of one answer: what is left out can be asked for again.
const CHUNKS_MAX: usize = 1_000;
const ANSWER_MAX: usize = 2 * limits::CHUNK_MAX;
/// Chunks that are read at the same time.
const AT_ONCE: usize = 4;

/// Instead of a chunk's length: it is gone from the tables, or too little of it is left.
pub const GONE: u32 = u32::MAX;
pub const LOST: u32 = u32::MAX - 1;

/// A new hold, one to go on with, or, with no seconds, one to end.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct HoldOrder {
    pub hold: Option<u64>,
    pub seconds: u32,
}

/// A hold on what may be collected.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Held {
    pub hold: u64,
}

/// Chunks of a tenant.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ChunksWanted {
    pub tenant: String,
    pub hashes: Vec<String>,
}

/// The root keys that a backup directory has been written with.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KeysWanted {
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
    JsonBody(wanted): JsonBody<KeysWanted>,
) -> Result<Json<Option<BackupKeys>>, ApiError> {
    // This read is linearizable, so the next one sees encryption that was just enabled.
    let owner = state.backups.targets.owner(None).await.map_err(OpError::from)?;
    if !state.ops.keys().is_encrypting().await? {
        return Ok(Json(None));
    }
    let keys = Targets::keys(&state.ops, wanted.fingerprints).await.map_err(OpError::from)?;
    let keys = keys.iter().map(|key| (key.fingerprint, *key.secret.expose())).collect();
    let schedule = state.ops.read_local(api_ops::meta::query::backup::schedule).await?;
    let scheduled_location = schedule.map(|schedule| schedule.target.location);
    Ok(Json(Some(BackupKeys { cluster: owner.cluster, keys, scheduled_location })))
}

pub(super) async fn hold(
    State(state): State<ApiState>,
    JsonBody(order): JsonBody<HoldOrder>,
) -> Result<Json<Held>, ApiError> {
    Ok(Json(Held { hold: state.ops.backup().hold(order.hold, order.seconds).await? }))
}

fn bytes(body: Body) -> Response {
    ([(header::CONTENT_TYPE, "application/octet-stream")], body).into_response()
}

/// The tables of one moment, as they are stored in a backup.
pub(super) async fn tables(State(state): State<ApiState>, (): ()) -> Result<Response, ApiError> {
    let moment = state.ops.backup().copy_tables().await?;
    let parts = stream::try_unfold(moment, |mut moment: Moment| async move {
        Ok::<_, api_ops::meta::TableError>(moment.next().await?.map(|part| (part, moment)))
    });
    Ok(bytes(Body::from_stream(parts)))
}

/// For each chunk in the order asked for, as many as one answer takes: its length in four bytes,
/// little-endian, and the chunk; or [`GONE`] or [`LOST`].
pub(super) async fn chunks(
    State(state): State<ApiState>,
    JsonBody(wanted): JsonBody<ChunksWanted>,
) -> Result<Response, ApiError> {
    let invalid = |field, message: &str| ApiError::invalid("body", &[field], message);
    let tenant: TenantId =
        wanted.tenant.parse().map_err(|_| invalid("tenant", "is not a tenant id"))?;
    if wanted.hashes.len() > CHUNKS_MAX {
        return Err(invalid("hashes", "has too many entries"));
    }
    let parsed = wanted.hashes.iter().map(|hash| hash.parse::<Sha256>());
    let hashes = parsed.collect::<Result<Vec<_>, _>>();
    let hashes = hashes.map_err(|_| invalid("hashes", "must be SHA-256 hashes in hexadecimal"))?;
    let reads = stream::iter(hashes).map(|hash| {
        let ops = state.ops.clone();
        async move { ops.backup().copy_chunk(tenant, hash).await }
    });
    let mut reads = std::pin::pin!(reads.buffered(AT_ONCE));
    let mut answer = BytesMut::new();
    while let Some(read) = reads.next().await {
        match read? {
            Copied::Whole(chunk) => {
                // At most CHUNK_MAX.
                answer.put_u32_le(chunk.len() as u32);
                answer.extend_from_slice(&chunk);
            }
            Copied::Gone => answer.put_u32_le(GONE),
            Copied::Lost => answer.put_u32_le(LOST),
        }
        if answer.len() >= ANSWER_MAX {
            break;
        }
    }
    Ok(bytes(Body::from(answer.freeze())))
}
