//! Exports and imports of tenants. Here `tenant_id` and `partner_id` may also be names.

use api_backup::transfer::{ImportRequest, Transfers};
use api_http::error::ApiError;
use api_http::extract::{JsonBody, path_id};
use api_ops::Call;
use api_ops::meta::command::people::UpdateTenant;
use api_ops::meta::outcome::Noun;
use api_ops::meta::query::transfer::TransferView;
use api_ops::meta::table::job::JobFailure;
use api_ops::meta::table::people::Standing;
use api_types::v1::transfers::{
    StartTenantExport, StartTenantImport, TenantTransfer, TenantTransferList, TransferDirection,
};
use axum::extract::{Path, State};
use axum::routing::{get, post};
use axum::{Json, Router};
use node_base::crypto::SecretKey;
use node_base::{PartnerId, TenantId};
use serde::Deserialize;

use super::people::{self, Made};
use crate::state::ApiState;

pub(crate) type TransferResponse = Result<Json<TenantTransfer>, ApiError>;

pub(super) fn routes() -> Router<ApiState> {
    Router::new()
        .route("/tenants/status", post(set_status))
        .route("/tenant-exports", post(export))
        .route("/tenant-imports", post(import))
        .route("/tenant-transfers", get(list))
        .route("/tenant-transfers/{id}", get(show).delete(cancel))
}

pub(crate) fn present(TransferView { id, job, transfer }: TransferView) -> TenantTransfer {
    let snapshot = transfer.summary.as_ref().map(|summary| summary.snapshot);
    let summary = transfer.summary.unwrap_or_default();
    TenantTransfer {
        job_id: id.to_string(),
        direction: transfer.import.map_or(TransferDirection::Export, |_| TransferDirection::Import),
        tenant_id: transfer.tenant.to_string(),
        tenant_name: transfer.name,
        location: transfer.location,
        state: crate::present::job::status(job.state),
        follow: transfer.import.is_some_and(|options| options.snapshot.is_none()),
        done: job.progress.done,
        total: job.progress.total,
        error: job.failure.map(|failure| match failure {
            JobFailure::Refused(refusal) => refusal.to_string(),
            JobFailure::Error(message) => message,
        }),
        snapshot,
        rows: summary.rows,
        chunks: summary.chunks,
        bytes: summary.bytes,
        copied_bytes: summary.copied_bytes,
        notes: summary.notes,
        created_at: job.created_at.into(),
    }
}

fn parse_key(text: &str) -> Result<SecretKey, ApiError> {
    let key = SecretKey::from_text(text.as_bytes());
    key.map_err(|error| ApiError::invalid("body", &["key"], error.to_string()))
}

pub(crate) async fn export_as(
    state: &ApiState,
    call: Option<&Call>,
    tenant: TenantId,
    body: StartTenantExport,
) -> TransferResponse {
    let key = parse_key(&body.key)?;
    let started = Transfers(&state.backups).export(call, tenant, &body.target, &key);
    Ok(Json(present(Box::pin(started).await?)))
}

pub(crate) async fn import_as(
    state: &ApiState,
    call: Option<&Call>,
    partner: Option<PartnerId>,
    body: StartTenantImport,
) -> TransferResponse {
    let partner = match partner {
        Some(partner) => partner,
        None => people::partner(state, body.partner_id).await?,
    };
    let StartTenantImport { target, tenant, snapshot, name, .. } = body;
    let (key, follows, activates) = (parse_key(&body.key)?, body.follow, body.activate);
    let request =
        ImportRequest { target, key, tenant, snapshot, follows, partner, name, activates };
    Ok(Json(present(Box::pin(Transfers(&state.backups).import(call, request)).await?)))
}

async fn export(
    State(state): State<ApiState>,
    JsonBody(body): JsonBody<StartTenantExport>,
) -> TransferResponse {
    let tenant = people::tenant(&state, Some(body.tenant_id.clone())).await?;
    export_as(&state, None, tenant, body).await
}

async fn import(
    State(state): State<ApiState>,
    JsonBody(body): JsonBody<StartTenantImport>,
) -> TransferResponse {
    import_as(&state, None, None, body).await
}

async fn list(State(state): State<ApiState>) -> Result<Json<TenantTransferList>, ApiError> {
    let views = Transfers(&state.backups).list(None).await?;
    Ok(Json(TenantTransferList { transfers: views.into_iter().map(present).collect() }))
}

async fn show(State(state): State<ApiState>, Path(id): Path<String>) -> TransferResponse {
    Ok(Json(present(Transfers(&state.backups).get(None, path_id(&id, Noun::Job)?).await?)))
}

async fn cancel(State(state): State<ApiState>, Path(id): Path<String>) -> TransferResponse {
    Ok(Json(present(Transfers(&state.backups).cancel(path_id(&id, Noun::Job)?).await?)))
}

#[derive(Deserialize)]
struct NewStatus {
    tenant: String,
    is_active: bool,
}

async fn set_status(
    State(state): State<ApiState>,
    JsonBody(body): JsonBody<NewStatus>,
) -> Result<Json<Made>, ApiError> {
    let tenant = people::tenant(&state, Some(body.tenant)).await?;
    let standing = Some(if body.is_active { Standing::Active } else { Standing::Suspended });
    let update = UpdateTenant { tenant, display_name: None, standing, settings: None };
    Ok(Json(Made { id: state.ops.propose_as_node(update).await?.to_string() }))
}
