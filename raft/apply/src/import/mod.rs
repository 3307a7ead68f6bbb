//! Prepares a tenant that another cluster has exported for import. The archive is untrusted, so its
//! rows are validated, and indexes and counters are rebuilt.

mod adapt;
mod content;
mod continuity;
mod second_stage;
#[cfg(test)]
pub(crate) mod tests;
mod tree;
mod verdicts;

use std::ops::ControlFlow;

use node_base::{TenantId, feature};
use raft_meta::query::fsck::{self, Counter, Subject};
use raft_schema::archive::{
    ArchiveError, Destination, PreparedTenant, TenantRows, check_importable, check_rows,
};
use raft_schema::table::brand::TenantBrands;
use raft_schema::table::chunk::Chunks;
use raft_schema::table::cluster::ActiveLevels;
use raft_schema::table::cors::CorsPolicies;
use raft_schema::table::listing::ListingBackfill;
use raft_schema::table::offline::OfflinePolicies;
use raft_schema::table::people::{AccountStatus, Tenants};
use raft_schema::table::quota::Usages;
use raft_schema::table::restore::{Integration, PausedTenants, TenantPause};
use raft_schema::table::sign_in::{SignInPolicies, TenantSignIns};
use raft_schema::table::{self, Table};
use raft_schema::tables::{MemoryTables, Writer};

const PAUSE_NOTE: &str = "The tenant's links, expiry and purges are paused. Repeat later \
    revocations and legal holds, then run `scaidrived resume links expiry purges`.";

fn ensure(condition: bool, problem: &str) -> Result<(), ArchiveError> {
    if condition { Ok(()) } else { Err(ArchiveError::Invalid(problem.to_owned())) }
}

/// Writes the usage that a recount finds, and refuses every other difference.
fn recount(
    tables: &mut dyn Writer,
    tenant: TenantId,
    secret: [u8; 32],
) -> Result<(), ArchiveError> {
    for drift in fsck::recount_bounded(tables, tenant, secret)? {
        match drift.subject {
            // Counted as the chunks are stored.
            Subject::Coded(_) | Subject::Usage(_, Counter::PhysicalBytes) => {}
            // Their parent is the tenant's own row, which is imported separately.
            Subject::Orphan { table, .. }
                if [
                    TenantSignIns::NAME,
                    SignInPolicies::NAME,
                    CorsPolicies::NAME,
                    TenantBrands::NAME,
                    OfflinePolicies::NAME,
                ]
                .contains(&table) => {}
            Subject::Usage(target, counter) => {
                let mut usage = table::get::<Usages>(tables, &(target,))?.unwrap_or_default();
                *match counter {
                    Counter::UsedBytes => &mut usage.used_bytes,
                    Counter::Files => &mut usage.file_count,
                    Counter::Folders => &mut usage.folder_count,
                    Counter::VersionBytes => &mut usage.version_bytes,
                    Counter::PhysicalBytes => &mut usage.physical_bytes,
                } = drift.counted;
                table::put::<Usages>(tables, &(target,), &usage)?;
            }
            Subject::IntactAuditEvent(number) => {
                return ensure(false, &format!("audit event {number} was altered or removed"));
            }
            subject => {
                let advice = "run `scaidrived check` on the source";
                return ensure(false, &format!("its rows disagree on {subject:?}; {advice}"));
            }
        }
    }
    Ok(())
}

/// Leaves the rows to import in `tables`. They depend only on the arguments, so a job can
/// resume.
pub(crate) fn prepare(
    loaded: TenantRows,
    tables: &mut dyn Writer,
    destination: Destination,
) -> Result<PreparedTenant, ArchiveError> {
    let tenant = loaded.tenant;
    let level = raft_schema::table::level::active(tables)?;
    if level > destination.level {
        return Err(ArchiveError::Newer(level));
    }
    let row = table::get::<Tenants>(tables, &(tenant,))?;
    let row = row.ok_or_else(|| ArchiveError::Invalid("the tenant is missing".to_owned()))?;
    adapt::check_values(tables, &row, loaded.count)?;
    continuity::drop_ended_sign_ins(tables)?;
    if row.account_status != AccountStatus::Suspended {
        continuity::mark_merging_connectors(tables)?;
    } else if destination.level >= feature::TRANSFER_CONTINUITY {
        continuity::record_origins(tables, tenant)?;
    }
    let mut notes = adapt::to_destination(tables, destination)?;
    if destination.is_outdated && destination.level >= feature::PAUSED_IMPORTS {
        let paused = Integration::PAUSED_BY_IMPORT.into();
        let pause = TenantPause { imported_at: destination.at, paused };
        table::put::<PausedTenants>(tables, &(tenant,), &pause)?;
    }
    notes.extend(table::has::<PausedTenants>(tables, &(tenant,))?.then(|| PAUSE_NOTE.to_owned()));
    table::delete::<Tenants>(tables, &(tenant,))?;
    tree::rebuild(tables)?;
    second_stage::check(tables)?;
    content::rebuild(tables, tenant)?;
    verdicts::rebuild(tables, destination.level)?;
    recount(tables, tenant, destination.secret)?;
    table::delete::<ActiveLevels>(tables, &())?;
    table::delete::<ListingBackfill>(tables, &())?;
    let (empty, mut rows) = (MemoryTables::default(), 0);
    check_rows(tables, &mut |key, value| {
        rows += 1;
        check_importable(&empty, tenant, key, value)
    })??;
    let mut prepared = PreparedTenant { tenant, row, rows, chunks: 0, bytes: 0, notes };
    table::scan::<Chunks>(tables, &(), &mut |_, chunk| {
        prepared.chunks += 1;
        prepared.bytes += u64::from(chunk.size);
        ControlFlow::Continue(())
    })?;
    Ok(prepared)
}
