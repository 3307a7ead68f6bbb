//! Converts the deletion of a tenant from and to JSON.

use api_ops::meta::command::deletion::{GRACE_DAYS_DEFAULT, Request};
use api_ops::meta::query::deletion;
use api_ops::meta::table::deletion::{self as rows, DeletionPhase};
use api_ops::meta::{Reader, TableError};
use api_types::Time;
use api_types::v1::tenant_deletions::{DeleteTenant, TenantDeletion, TenantDeletionState};
use node_base::TenantId;

pub(crate) fn command(tenant: TenantId, request: DeleteTenant) -> Request {
    let grace_days = request.grace_days.unwrap_or(GRACE_DAYS_DEFAULT);
    Request { tenant, name: request.confirm_name, grace_days }
}

pub(crate) fn present(
    tables: &dyn Reader,
    (tenant, row): (TenantId, rows::TenantDeletion),
) -> Result<TenantDeletion, TableError> {
    use TenantDeletionState::{Blocked, Collecting, Purging, Scheduled, Wiping};
    let (state, blocked_reason) = match &row.phase {
        DeletionPhase::Scheduled(Some(reason)) => (Blocked, Some(reason.to_string())),
        DeletionPhase::Scheduled(None) | DeletionPhase::Checking(_) => (Scheduled, None),
        DeletionPhase::Rows(_) | DeletionPhase::Chunks(_) => (Purging, None),
        DeletionPhase::Collecting => (Collecting, None),
        DeletionPhase::Drives { .. } | DeletionPhase::Storage(_) => (Wiping, None),
    };
    Ok(TenantDeletion {
        awaited_node_ids: deletion::awaited_nodes(tables, &row)?.iter().map(|id| id.0).collect(),
        tenant_id: tenant.to_string(),
        tenant_name: row.name,
        partner_id: row.partner.to_string(),
        state,
        requested_at: Time(row.requested_at),
        purge_at: Time(row.purge_at),
        blocked_reason,
        deleted_rows: row.deleted_rows,
        deleted_chunks: row.deleted_chunks,
    })
}
