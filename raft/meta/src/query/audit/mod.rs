//! Everything that is kept as a count or an index, recomputed from what it is a count of.
//!
//! Counts and indexes are kept step by step, so that a commit is small; here they are made anew
//! from the rows they follow from, and compared. Nothing should differ, ever. It costs as much as
//! there is, in time and in memory, and is asked for by operators, by `recalculate`, and by every
//! test that changes rows at random.

mod books;
mod bytes;
mod checksums;
mod comments;
mod cors;
mod listing;
mod names;
mod people;
mod recovery;
#[cfg(test)]
mod tests;
mod trees;

use node_base::TenantId;

use books::Books;
pub use books::{Counter, Drift, Subject};
use raft_schema::tables::{Reader, TableError};

use super::audit_log::{self, Verified};
use checksums::Checksums;

/// What a full recount of a tenant finds to be other than it is kept.
pub fn recount(tables: &dyn Reader, tenant: TenantId) -> Result<Vec<Drift>, TableError> {
    if raft_schema::hidden::is_hidden(tables, tenant)? {
        return Ok(Vec::new());
    }
    raft_schema::staging::read(tables, |tables| compare(tables, tenant, Books::default()))
        .map(Books::close)
}

/// Like [`recount`], in memory that does not grow with the number of files. It returns all
/// differences in usage, and at least one of the others if there are any. `secret` must be random.
pub fn recount_bounded(
    tables: &dyn Reader,
    tenant: TenantId,
    secret: [u8; 32],
) -> Result<Vec<Drift>, TableError> {
    let run = |exact| compare(tables, tenant, Books::with_checksums(Checksums::new(secret, exact)));
    let books = run(None)?;
    match books.checksums.as_ref().and_then(Checksums::differing_bucket) {
        None => Ok(books.close()),
        bucket => run(bucket).map(Books::close),
    }
}

fn compare(tables: &dyn Reader, tenant: TenantId, mut books: Books) -> Result<Books, TableError> {
    bytes::manifests(tables, tenant, &mut books)?;
    trees::contents(tables, tenant, &mut books)?;
    trees::job_references(tables, tenant, &mut books)?;
    trees::indexes(tables, tenant, &mut books)?;
    listing::index(tables, tenant, &mut books)?;
    people::named(tables, tenant, &mut books)?;
    people::devices(tables, tenant, &mut books)?;
    names::rows(tables, tenant, &mut books)?;
    comments::rows(tables, tenant, &mut books)?;
    cors::index(tables, tenant, &mut books)?;
    recovery::rows(tables, tenant, &mut books)?;
    bytes::chunks(tables, tenant, &mut books)?;
    trees::usages(tables, tenant, &mut books)?;
    audit_chain(tables, tenant, &mut books)?;
    for (table, key) in raft_schema::table::orphans(tables, tenant)? {
        let key = key.iter().map(|byte| format!("{byte:02x}")).collect();
        books.stored(Subject::Orphan { table, key }, 1);
    }
    Ok(books)
}

/// Reports the first audit event that was removed or altered.
fn audit_chain(tables: &dyn Reader, tenant: TenantId, books: &mut Books) -> Result<(), TableError> {
    let (mut after, mut link) = (0, [0; 32]);
    loop {
        match audit_log::verify(tables, tenant, after, link, 1_000)? {
            Verified::Upto { number, head } => (after, link) = (number, head),
            Verified::Whole { .. } => return Ok(()),
            Verified::Broken { number } => {
                books.counted(Subject::IntactAuditEvent(number), 1);
                return Ok(());
            }
        }
    }
}
