//! Exports and imports of tenants.

use api_backup::transfer::{ImportRequest, Transfers};
use api_http::error::ApiError;
use api_ops::Authority;
use api_ops::meta::query::transfer::TransferView;
use api_ops::meta::table::job::JobFailure;
use api_types::v1::transfers::{
    StartTenantExport, StartTenantImport, TenantTransfer, TransferDirection,
};
use axum::Json;
use node_base::crypto::SecretKey;
use node_base::{PartnerId, TenantId};

use crate::state::ApiState;

pub(crate) type TransferResponse = Result<Json<TenantTransfer>, ApiError>;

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
    authority: Authority<'_>,
    tenant: TenantId,
    body: StartTenantExport,
) -> TransferResponse {
    let key = parse_key(&body.key)?;
    let started =
        Transfers(&state.backups).export(authority, tenant, &body.target, &key, body.accept_loss);
    Ok(Json(present(Box::pin(started).await?)))
}

pub(crate) async fn import_as(
    state: &ApiState,
    authority: Authority<'_>,
    partner: PartnerId,
    body: StartTenantImport,
) -> TransferResponse {
    let StartTenantImport { target, tenant, snapshot, name, .. } = body;
    let key = (!body.key.trim().is_empty()).then(|| parse_key(&body.key)).transpose()?;
    let (follows, activates, accepts_loss) = (body.follow, body.activate, body.accept_loss);
    let request = ImportRequest {
        target,
        key,
        tenant,
        snapshot,
        follows,
        partner,
        name,
        activates,
        accepts_loss,
    };
    let (view, notes) = Box::pin(Transfers(&state.backups).import(authority, request)).await?;
    Ok(Json(TenantTransfer { notes, ..present(view) }))
}
