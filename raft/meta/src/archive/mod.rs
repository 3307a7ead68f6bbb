//! The rows of a tenant archive: which ones an export copies, and how an import prepares them.
//!
//! An archive is untrusted, and apply stops the node on inconsistent rows. So an import loads all
//! of a tenant's rows into memory, rebuilds what can be derived, and checks the rest before it
//! proposes any of them.

mod adapt;
mod content;
mod rows;
#[cfg(test)]
pub(crate) mod tests;
mod tree;

use std::ops::ControlFlow;

use node_base::{TenantId, Timestamp};

pub(crate) use rows::check_importable;
pub use rows::{KeyRange, RawRow, page, range_of, ranges, replace_secret};

use crate::outcome::Refusal;
use crate::query::audit::{self, Counter, Subject};
use crate::table::chunk::{Chunk, Chunks};
use crate::table::cluster::AgreedLevels;
use crate::table::item::Items;
use crate::table::job::{LayerState, StagedRows, StagingLayers};
use crate::table::listing::ListingBackfill;
use crate::table::people::{Tenant, Tenants, Users};
use crate::table::quota::Usages;
use crate::table::share::Shares;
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
}

/// Tables in memory fail only on their content.
impl From<TableError> for ArchiveError {
    fn from(error: TableError) -> Self {
        Self::Invalid(error.to_string())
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
}

/// Collects a tenant's rows from an archive or from a backup of a cluster.
pub struct TenantRows {
    tenant: TenantId,
    tables: MemoryTables,
    bytes: u64,
}

impl TenantRows {
    pub fn new(tenant: TenantId) -> Self {
        Self { tenant, tables: MemoryTables::default(), bytes: 0 }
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
    pub fn add(&mut self, (key, value): RawRow) -> Result<(), ArchiveError> {
        let (key, value) = match table::decode::<StagedRows>(&key, &value)? {
            Some(((_, key), value)) => (key.0, value),
            None => (key, Some(value)),
        };
        if !rows::is_carried(self.tenant, &key) {
            return Ok(());
        }
        let Some(value) = value else { return Ok(self.tables.delete(&key)?) };
        self.bytes += (key.len() + value.len()) as u64;
        if self.bytes > METADATA_MAX {
            return Err(ArchiveError::TooLarge);
        }
        Ok(self.tables.put(&key, &value)?)
    }

    /// Returns the rows to import. The result depends only on the arguments, so a job can resume.
    pub fn prepare(self, destination: Destination) -> Result<PreparedTenant, ArchiveError> {
        let Self { tenant, mut tables, .. } = self;
        let level = crate::query::level::agreed(&tables)?;
        if level > destination.level {
            return Err(ArchiveError::Newer(level));
        }
        let row = table::get::<Tenants>(&tables, &(tenant,))?;
        let row = row.ok_or_else(|| ArchiveError::Invalid("the tenant is missing".to_owned()))?;
        adapt::check_values(&tables, &row)?;
        let notes = adapt::to_destination(&mut tables, destination)?;
        table::delete::<Tenants>(&mut tables, &(tenant,))?;
        tree::rebuild(&mut tables)?;
        content::rebuild(&mut tables, tenant)?;
        recount(&mut tables, tenant)?;
        table::delete::<AgreedLevels>(&mut tables, &())?;
        table::delete::<ListingBackfill>(&mut tables, &())?;
        let empty = MemoryTables::default();
        for (key, value) in tables.rows() {
            check_importable(&empty, tenant, key, value)??;
        }
        Ok(PreparedTenant { tenant, row, tables, notes })
    }
}

/// Writes the usage that a recount finds, and refuses every other difference.
fn recount(tables: &mut MemoryTables, tenant: TenantId) -> Result<(), ArchiveError> {
    for drift in audit::recount(tables, tenant)? {
        match drift.subject {
            // Counted as the chunks are stored.
            Subject::Coded(_) | Subject::Usage(_, Counter::PhysicalBytes) => {}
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

/// A tenant's consistent rows.
pub struct PreparedTenant {
    pub tenant: TenantId,
    pub row: Tenant,
    /// All its other rows.
    pub tables: MemoryTables,
    /// What the import changes, for the operator.
    pub notes: Vec<String>,
}

impl PreparedTenant {
    /// Refuses link tokens, credentials and ids that another tenant of the cluster has.
    pub fn check_collisions(
        &self,
        cluster: &dyn Reader,
    ) -> Result<Result<(), Refusal>, TableError> {
        for (key, value) in self.tables.rows().filter(|(key, _)| rows::is_lookup(key)) {
            if let Err(refusal) = check_importable(cluster, self.tenant, key, value)? {
                return Ok(Err(refusal));
            }
        }
        // The admin socket and the search index find these by their id alone.
        let is_shared = self.shares_id::<Users, _>(cluster)?
            || self.shares_id::<Shares, _>(cluster)?
            || self.shares_id::<Items, _>(cluster)?;
        let problem = "another tenant has a user, share or file with the same id";
        Ok(if is_shared { Err(rows::refusal(problem)) } else { Ok(()) })
    }

    fn shares_id<T: Table<Key = (TenantId, I)>, I>(
        &self,
        cluster: &dyn Reader,
    ) -> Result<bool, TableError> {
        let mut found = Ok(false);
        table::scan::<T>(cluster, &(), &mut |(owner, id), _| {
            if owner != self.tenant {
                found = table::has::<T>(&self.tables, &(self.tenant, id));
            }
            if let Ok(false) = found { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        })?;
        found
    }

    /// Adds rows that release the chunks which the cluster has stored for an earlier snapshot.
    pub fn release_unused_chunks(&mut self, cluster: &dyn Reader) -> Result<(), TableError> {
        for (key, row) in table::all::<Chunks>(cluster, &(self.tenant,))? {
            if !table::has::<Chunks>(&self.tables, &key)? {
                table::put::<Chunks>(&mut self.tables, &key, &Chunk { references: 0, ..row })?;
            }
        }
        Ok(())
    }
}
