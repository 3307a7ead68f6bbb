//! Converts the export or import of a tenant to its API type.

use api_ops::meta::query::transfer::TransferView;
use api_ops::meta::table::job::JobFailure;
use api_types::v1::transfers::{TenantTransfer, TransferDirection};

pub(crate) fn present(TransferView { id, job, transfer }: TransferView) -> TenantTransfer {
    let snapshot = transfer.summary.as_ref().map(|summary| summary.snapshot);
    let summary = transfer.summary.unwrap_or_default();
    TenantTransfer {
        job_id: id.to_string(),
        direction: transfer.import.map_or(TransferDirection::Export, |_| TransferDirection::Import),
        tenant_id: transfer.tenant.to_string(),
        tenant_name: transfer.name,
        location: transfer.location,
        state: super::job::status(job.state),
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
