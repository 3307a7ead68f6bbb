//! The metadata consistency check: recomputes a tenant's counters and indexes from their sources.
//!
//! Commands update them incrementally, so any difference is a bug or corruption. The check writes
//! nothing and reads all of the tenant's rows. Operators, imports and randomized tests run it.

mod antivirus;
mod checksums;
mod comments;
mod content;
mod cors;
mod ledger;
mod listing;
mod names;
mod principals;
mod second_stage;
#[cfg(test)]
mod tests;
mod trees;

use node_base::TenantId;

use ledger::Ledger;
pub use ledger::{Counter, Drift, Subject};
use raft_schema::tables::{Reader, TableError};

use super::audit_log::{self, Verified};
use checksums::Checksums;

/// Returns all differences. Skips a tenant that is being imported or purged.
pub fn recount(tables: &dyn Reader, tenant: TenantId) -> Result<Vec<Drift>, TableError> {
    if raft_schema::hidden::is_hidden(tables, tenant)? {
        return Ok(Vec::new());
    }
    raft_schema::staging::read(tables, |tables| compare(tables, tenant, Ledger::default()))
        .map(Ledger::close)
}

/// Like [`recount`], in memory that does not grow with the number of files. It returns all
/// differences in usage, and at least one of the others if there are any. `secret` must be random.
pub fn recount_bounded(
    tables: &dyn Reader,
    tenant: TenantId,
    secret: [u8; 32],
) -> Result<Vec<Drift>, TableError> {
    let run =
        |exact| compare(tables, tenant, Ledger::with_checksums(Checksums::new(secret, exact)));
    let ledger = run(None)?;
    match ledger.checksums.as_ref().and_then(Checksums::differing_bucket) {
        None => Ok(ledger.close()),
        bucket => run(bucket).map(Ledger::close),
    }
}

fn compare(
    tables: &dyn Reader,
    tenant: TenantId,
    mut ledger: Ledger,
) -> Result<Ledger, TableError> {
    content::manifests(tables, tenant, &mut ledger)?;
    trees::contents(tables, tenant, &mut ledger)?;
    trees::job_references(tables, tenant, &mut ledger)?;
    trees::indexes(tables, tenant, &mut ledger)?;
    listing::index(tables, tenant, &mut ledger)?;
    principals::acl_indexes(tables, tenant, &mut ledger)?;
    principals::devices(tables, tenant, &mut ledger)?;
    names::rows(tables, tenant, &mut ledger)?;
    comments::rows(tables, tenant, &mut ledger)?;
    cors::index(tables, tenant, &mut ledger)?;
    antivirus::queue(tables, tenant, &mut ledger)?;
    second_stage::rows(tables, tenant, &mut ledger)?;
    content::chunks(tables, tenant, &mut ledger)?;
    trees::usages(tables, tenant, &mut ledger)?;
    audit_chain(tables, tenant, &mut ledger)?;
    for (table, key) in raft_schema::table::orphans(tables, tenant)? {
        let key = hex::encode(key).into();
        ledger.stored(Subject::Orphan { table, key }, 1);
    }
    Ok(ledger)
}

/// Reports the first audit event that was removed or altered.
fn audit_chain(
    tables: &dyn Reader,
    tenant: TenantId,
    ledger: &mut Ledger,
) -> Result<(), TableError> {
    let (mut after, mut link) = (0, [0; 32]);
    loop {
        match audit_log::verify(tables, tenant, after, link, 1_000)? {
            Verified::Upto { number, head } => (after, link) = (number, head),
            Verified::Intact { .. } => return Ok(()),
            Verified::Broken { number } => {
                ledger.counted(Subject::IntactAuditEvent(number), 1);
                return Ok(());
            }
        }
    }
}
