//! The rows of a tenant archive: which ones an export copies, and how an import prepares them.
//!
//! An archive is untrusted, and apply stops the node on inconsistent rows. So an import loads all
//! of a tenant's rows into temporary tables, rebuilds what can be derived, and checks the rest
//! before it proposes any of them. Nothing here keeps a list of files or chunks in memory.

mod rows;

use std::ops::ControlFlow;

use node_base::{TenantId, Timestamp};

pub use crate::table::range::{KeyRange, RawRow, page};
pub use rows::{check_importable, is_sign_in, is_untrusted_verdict, needs_continuity};
pub use rows::{range_of, ranges};

use crate::outcome::Refusal;
use crate::table::chunk::{Chunk, Chunks};
use crate::table::item::Items;
use crate::table::job::{LayerState, StagedRows, StagingLayers};
use crate::table::people::{Tenant, Users};
use crate::table::range::RowCursor;
use crate::table::share::Shares;
use crate::table::{self, Table};
use crate::tables::{Reader, TableError, Writer};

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

/// The cluster that a tenant arrives in, at the start of the import.
#[derive(Debug, Clone, Copy)]
pub struct Destination {
    pub level: u32,
    pub index: u64,
    pub at: Timestamp,
    /// Bytes that the archive's author cannot know. Each attempt of one import has the same.
    pub secret: [u8; 32],
    /// Whether the source went on after the snapshot, and may have revoked links or added holds.
    pub is_outdated: bool,
}

/// Collects a tenant's rows from an archive or from a backup of a cluster. All calls take the same
/// tables, which are empty at first.
pub struct TenantRows {
    pub tenant: TenantId,
    pub count: u64,
    bytes: u64,
}

impl TenantRows {
    pub fn new(tenant: TenantId) -> Self {
        Self { tenant, count: 0, bytes: 0 }
    }

    /// Returns the ranges of a backup's committed staging layers (writes of large jobs that are not
    /// merged yet), given all rows of [`StagingLayers`]. They are added in this order, after the
    /// tenant's [`ranges`].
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
        if !rows::is_exported(self.tenant, &key)
            && !value.as_ref().is_some_and(|value| is_sign_in(self.tenant, &key, value))
        {
            return Ok(());
        }
        let value = value.filter(|value| !is_untrusted_verdict(&key, value));
        let Some(value) = value else { return Ok(tables.delete(&key)?) };
        self.count += 1;
        self.bytes += (key.len() + value.len()) as u64;
        if self.bytes > METADATA_MAX {
            return Err(ArchiveError::TooLarge);
        }
        Ok(tables.put(&key, &value)?)
    }
}

type CheckResult = Result<Result<(), Refusal>, TableError>;

/// Returns the first failure of `check`.
pub fn check_rows(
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

/// A tenant whose other rows are consistent, and are in the store that prepared it.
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
