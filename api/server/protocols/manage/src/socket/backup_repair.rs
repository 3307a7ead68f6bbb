//! The requests of `scaidrived backup repair`. With `--from`, it reads the backups itself.

use api_backup::partial::Restores;
use api_http::error::ApiError;
use api_http::extract::{JsonBody, path_id};
use api_ops::Authority;
use api_ops::meta::command::partial_restore::REPAIR_CHUNKS_MAX;
use api_ops::meta::outcome::ResourceKind;
use api_ops::restore::REPAIR_BYTES_MAX;
use api_types::v1::jobs::Job;
use axum::Json;
use axum::body::{Body, to_bytes};
use axum::extract::{Path, State};
use bytes::{Buf, Bytes};
use node_base::{Sha256, TenantId};
use serde::{Deserialize, Serialize};

use super::endpoints::{EncodeError, Input};
use crate::present::job;
use crate::state::ApiState;

const TENANT_BYTES: usize = 16;
const BODY_MAX: usize = TENANT_BYTES + REPAIR_BYTES_MAX + REPAIR_CHUNKS_MAX * size_of::<u32>();

/// Lost chunks of one tenant. The node responds to one batch with the next, and ends with an empty
/// one. The first request is empty too.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct LostBatch {
    chunks: Vec<([u8; TENANT_BYTES], [u8; 32])>,
}

impl LostBatch {
    pub fn keys(&self) -> Vec<(TenantId, Sha256)> {
        self.chunks.iter().map(|it| (TenantId::from_bytes(it.0), Sha256(it.1))).collect()
    }
}

/// The tenant's id, then each chunk after its length in four bytes, little-endian.
impl Input for Body {
    type Value = (TenantId, Vec<Bytes>);

    fn encode(path: &str, (tenant, chunks): &Self::Value) -> Result<(String, Bytes), EncodeError> {
        let mut body = tenant.to_bytes().to_vec();
        for chunk in chunks {
            body.extend(u32::try_from(chunk.len())?.to_le_bytes());
            body.extend_from_slice(chunk);
        }
        Ok((path.to_owned(), body.into()))
    }
}

fn decode(mut body: Bytes) -> Option<(TenantId, Vec<Bytes>)> {
    let (tenant, mut chunks) = (TenantId::from_bytes(*body.first_chunk()?), Vec::new());
    body.advance(TENANT_BYTES);
    while !body.is_empty() && chunks.len() < REPAIR_CHUNKS_MAX {
        let len = body.try_get_u32_le().ok()? as usize;
        chunks.push((len <= body.len()).then(|| body.split_to(len))?);
    }
    body.is_empty().then_some((tenant, chunks))
}

pub(super) async fn next_lost(
    State(state): State<ApiState>,
    JsonBody(previous): JsonBody<LostBatch>,
) -> Result<Json<LostBatch>, ApiError> {
    let lost = state.ops.chunk_repair().next_lost(previous.keys().pop()).await?;
    Ok(Json(LostBatch { chunks: lost.iter().map(|it| (it.0.to_bytes(), it.1.0)).collect() }))
}

pub(super) async fn replace(
    State(state): State<ApiState>,
    body: Body,
) -> Result<Json<u64>, ApiError> {
    let (tenant, chunks) =
        to_bytes(body, BODY_MAX).await.ok().and_then(decode).ok_or_else(|| {
            ApiError::invalid("body", &[], "the batch of chunks is incomplete or too large")
        })?;
    Ok(Json(Box::pin(state.ops.chunk_repair().replace(tenant, chunks)).await?))
}

/// Returns the job of a repair from the scheduled backups.
pub(super) async fn show(
    State(state): State<ApiState>,
    Path(id): Path<String>,
) -> Result<Json<Job>, ApiError> {
    let restores = Restores::authorize(&state.backups, Authority::Operator).await?;
    let id = path_id(&id, ResourceKind::Job)?;
    Ok(Json(job::present(id, restores.job(id).await?)))
}
