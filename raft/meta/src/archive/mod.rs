//! The rows of a tenant archive: which ones an export copies, and how an import prepares them.
//!
//! An archive is untrusted, and apply stops the node on inconsistent rows. So an import loads all
//! of a tenant's rows into temporary tables, rebuilds what can be derived, and checks the rest
//! before it proposes any of them. Nothing here keeps a list of files or chunks in memory.

mod adapt;
mod content;
mod continuity;
mod rows;
#[cfg(test)]
pub(crate) mod tests;
mod tree;

use std::ops::ControlFlow;

use node_base::{TenantId, Timestamp};

pub use continuity::is_sign_in;
pub(crate) use continuity::needs_continuity;
pub(crate) use rows::check_importable;
pub use rows::{KeyRange, RawRow, page, range_of, ranges, replace_secret};

use crate::outcome::Refusal;
use crate::query::audit::{self, Counter, Subject};
use crate::table::chunk::{Chunk, Chunks};
use crate::table::cluster::AgreedLevels;
use crate::table::cors::CorsPolicies;
use crate::table::item::Items;
use crate::table::job::{LayerState, StagedRows, StagingLayers};
use crate::table::listing::ListingBackfill;
use crate::table::people::{Standing, Tenant, Tenants, Users};
use crate::table::quota::Usages;
use crate::table::range::RowCursor;
use crate::table::share::Shares;
use crate::table::sign_in::{SignInPolicies, TenantSignIns};
use crate::table::transfer::CONTINUITY_LEVEL;
use crate::table::{self, Table};
use crate::tables::{MemoryTables, Reader, TableError, Writer};

/// Bytes of the rows that an import loads.
pub const METADATA_MAX: u64 = 2 << 30;

#[derive(Debug, thiserror::Error)]
pub enum ArchiveError {
    #[error("the archive is not valid: {0}")]
    Invalid(String),
    #[error("the tenant's metadata exceeds the limit of {} GiB", METADATA_MAX >> 30)]
    TooLarge,
    #[error("the archive needs feature level {0}; upgrade this cluster first")]
    Newer(u32),
    #[error("{0}")]
    Storage(String),
}

impl From<TableError> for ArchiveError {
    fn from(error: TableError) -> Self {
        match error {
            TableError::Engine(cause) => Self::Storage(cause.to_string()),
            error => Self::Invalid(error.to_string()),
        }
    }
}

impl From<Refusal> for ArchiveError {
    fn from(refusal: Refusal) -> Self {
        Self::Invalid(refusal.to_string())
    }
}

fn ensure(condition: bool, problem: &str) -> Result<(), ArchiveError> {
    if condition { Ok(()) } else { Err(ArchiveError::Invalid(problem.to_owned())) }
}

/// The cluster that a tenant arrives in, at the start of the import.
#[derive(Debug, Clone, Copy)]
pub struct Destination {
    pub level: u32,
    pub index: u64,
    pub at: Timestamp,
    /// Random bytes that the archive's author cannot know. They do not affect the rows.
    pub secret: [u8; 32],
}

/// Collects a tenant's rows from an archive or from a backup of a cluster. All calls take the same
/// tables, which are empty at first.
pub struct TenantRows {
    tenant: TenantId,
    count: u64,
    bytes: u64,
}

impl TenantRows {
    pub fn new(tenant: TenantId) -> Self {
        Self { tenant, count: 0, bytes: 0 }
    }

    /// Returns the ranges of a backup's committed staging layers, given all rows of
    /// [`StagingLayers`]. They are added in this order, after the tenant's [`ranges`].
    pub fn layer_ranges(layers: &[RawRow]) -> Result<Vec<KeyRange>, ArchiveError> {
        let mut committed = Vec::new();
        for (key, value) in layers {
            if let Some((job, LayerState::Committed(at))) =
                table::decode::<StagingLayers>(key, value)?
            {
                committed.push((at, range_of::<StagedRows>(&job)));
            }
        }
        committed.sort();
        Ok(committed.into_iter().map(|(_, range)| range).collect())
    }

    /// Adds a row, or ignores it if it is not one that an archive of this tenant carries.
    pub fn add(
        &mut self,
        tables: &mut dyn Writer,
        (key, value): RawRow,
    ) -> Result<(), ArchiveError> {
        let (key, value) = match table::decode::<StagedRows>(&key, &value)? {
            Some(((_, key), value)) => (key.0, value),
            None => (key, Some(value)),
        };
        if !rows::is_carried(self.tenant, &key)
            && !value.as_ref().is_some_and(|value| is_sign_in(self.tenant, &key, value))
        {
            return Ok(());
        }
        let Some(value) = value else { return Ok(tables.delete(&key)?) };
        self.count += 1;
        self.bytes += (key.len() + value.len()) as u64;
        if self.bytes > METADATA_MAX {
            return Err(ArchiveError::TooLarge);
        }
        Ok(tables.put(&key, &value)?)
    }

    /// Leaves the rows to import in `tables`. They depend only on the arguments, so a job can
    /// resume.
    pub fn prepare(
        self,
        tables: &mut dyn Writer,
        destination: Destination,
    ) -> Result<PreparedTenant, ArchiveError> {
        let tenant = self.tenant;
        let level = crate::query::level::agreed(tables)?;
        if level > destination.level {
            return Err(ArchiveError::Newer(level));
        }
        let row = table::get::<Tenants>(tables, &(tenant,))?;
        let row = row.ok_or_else(|| ArchiveError::Invalid("the tenant is missing".to_owned()))?;
        adapt::check_values(tables, &row, self.count)?;
        continuity::drop_ended_sign_ins(tables)?;
        if row.standing == Standing::Suspended && destination.level >= CONTINUITY_LEVEL {
            continuity::record_origins(tables, tenant)?;
        }
        let notes = adapt::to_destination(tables, destination)?;
        table::delete::<Tenants>(tables, &(tenant,))?;
        tree::rebuild(tables)?;
        content::rebuild(tables, tenant)?;
        recount(tables, tenant, destination.secret)?;
        table::delete::<AgreedLevels>(tables, &())?;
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
}

type CheckResult = Result<Result<(), Refusal>, TableError>;

/// Returns the first failure of `check`.
fn check_rows(
    tables: &dyn Reader,
    check: &mut dyn FnMut(&[u8], &[u8]) -> CheckResult,
) -> CheckResult {
    let mut result = Ok(Ok(()));
    tables.scan(&[], &[u8::MAX], &mut |key, value| {
        result = check(key, value);
        if let Ok(Ok(())) = result { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    })?;
    result
}

/// Writes the usage that a recount finds, and refuses every other difference.
fn recount(
    tables: &mut dyn Writer,
    tenant: TenantId,
    secret: [u8; 32],
) -> Result<(), ArchiveError> {
    for drift in audit::recount_bounded(tables, tenant, secret)? {
        match drift.subject {
            // Counted as the chunks are stored.
            Subject::Coded(_) | Subject::Usage(_, Counter::PhysicalBytes) => {}
            // Their parent is the tenant's own row, which is imported separately.
            Subject::Orphan { table, .. }
                if [TenantSignIns::NAME, SignInPolicies::NAME, CorsPolicies::NAME]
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

/// A tenant whose other rows are consistent, and are in the tables that prepared it.
#[derive(Clone)]
pub struct PreparedTenant {
    pub tenant: TenantId,
    pub row: Tenant,
    pub rows: u64,
    pub chunks: u64,
    /// The size of the chunks.
    pub bytes: u64,
    /// What the import changes, for the operator.
    pub notes: Vec<String>,
}

impl PreparedTenant {
    /// Refuses link tokens, credentials and ids that another tenant of the cluster has.
    pub fn check_collisions(&self, tables: &dyn Reader, cluster: &dyn Reader) -> CheckResult {
        let checked = check_rows(tables, &mut |key, value| match rows::is_lookup(key) {
            true => check_importable(cluster, self.tenant, key, value),
            false => Ok(Ok(())),
        })?;
        if checked.is_err() {
            return Ok(checked);
        }
        // The admin socket and the search index find these by their id alone.
        let is_shared = self.shares_id::<Users, _>(tables, cluster)?
            || self.shares_id::<Shares, _>(tables, cluster)?
            || self.shares_id::<Items, _>(tables, cluster)?;
        let problem = "another tenant has a user, share or file with the same id";
        Ok(if is_shared { Err(rows::refusal(problem)) } else { Ok(()) })
    }

    fn shares_id<T: Table<Key = (TenantId, I)>, I>(
        &self,
        tables: &dyn Reader,
        cluster: &dyn Reader,
    ) -> Result<bool, TableError> {
        let mut found = Ok(false);
        table::scan::<T>(cluster, &(), &mut |(owner, id), _| {
            if owner != self.tenant {
                found = table::has::<T>(tables, &(self.tenant, id));
            }
            if let Ok(false) = found { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        })?;
        found
    }

    /// Adds rows that release the chunks which the cluster has stored for an earlier snapshot.
    pub fn release_unused_chunks(
        &self,
        tables: &mut dyn Writer,
        cluster: &dyn Reader,
    ) -> Result<(), TableError> {
        let mut stored = RowCursor::<Chunks>::new(&(self.tenant,));
        while let Some((key, row)) = stored.next(cluster)? {
            if !table::has::<Chunks>(tables, &key)? {
                table::put::<Chunks>(tables, &key, &Chunk { references: 0, ..row })?;
            }
        }
        Ok(())
    }
}
