//! Loads a tenant's rows from a snapshot into temporary tables on the node's drive, and checks them
//! there.

use api_ops::{OpError, Ops};
use node_world::World;
use raft::ScratchTables;
use raft_meta::archive::{
    self, ArchiveError, Destination, KeyRange, PreparedTenant, RawRow, TenantRows,
};
use raft_meta::table::cluster::Clusters;
use raft_meta::table::identity::Grants;
use raft_meta::table::job::StagingLayers;
use raft_meta::table::people::{AccountStatus, Partners, Tenants};
use raft_meta::table::{self, Table};
use raft_meta::{Writer, hidden, query};

use super::{Attempt, inherit_suspension, note_unreadable, secrets_key};
use crate::Snapshot;
use crate::error::Result;

/// Of a table that is read at once, such as a backup's tenants.
const SMALL_TABLE_BYTES_MAX: usize = 32 << 20;

async fn read_small(snapshot: &Snapshot, (from, to): KeyRange) -> Result<Vec<RawRow>> {
    let (mut rows, mut bytes, mut next) = (Vec::new(), 0, Some(from));
    while let Some(from) = next {
        let page = snapshot.rows(&from, Some(&to)).await?;
        bytes += page.rows.iter().map(|row| row.0.len() + row.1.len()).sum::<usize>();
        if bytes > SMALL_TABLE_BYTES_MAX {
            return Err(ArchiveError::Invalid("a table is too large".to_owned()).into());
        }
        rows.extend(page.rows);
        next = page.next;
    }
    Ok(rows)
}

pub(super) async fn read_table<T: Table>(snapshot: &Snapshot) -> Result<table::Rows<T>> {
    let rows = read_small(snapshot, archive::range_of::<T>(&())).await?;
    let rows = rows.iter().filter_map(|(key, value)| table::decode::<T>(key, value).transpose());
    Ok(rows.collect::<Result<_, _>>().map_err(ArchiveError::from)?)
}

pub(super) struct StagingTables {
    world: World,
    scratch: ScratchTables,
}

impl StagingTables {
    /// Runs `work` on a thread that may block.
    pub(super) async fn with<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut dyn Writer) -> Result<T, ArchiveError> + Send + 'static,
    ) -> Result<T> {
        let scratch = self.scratch.clone();
        Ok(self.world.blocking(move || scratch.with(work)).await.map_err(ArchiveError::from)??)
    }

    /// Returns the first rows of the range, and moves its start past them.
    pub(super) async fn page(&self, range: &mut KeyRange) -> Result<Vec<RawRow>> {
        let mut rest = range.clone();
        let (rows, rest) =
            self.with(move |tables| Ok((archive::page(tables, &mut rest)?, rest))).await?;
        *range = rest;
        Ok(rows)
    }
}

pub(super) struct StagedTenant {
    pub(super) prepared: Box<PreparedTenant>,
    pub(super) tables: StagingTables,
}

impl StagedTenant {
    /// Refuses collisions with other tenants, and adds the rows that release unused chunks.
    pub(super) async fn compare_with_cluster(&self, ops: &Ops) -> Result<()> {
        let (prepared, scratch) = (self.prepared.clone(), self.tables.scratch.clone());
        let mut cluster = ops.backup().copy_tables().await?;
        let compared = cluster.read(move |cluster| {
            scratch.with(|tables| {
                prepared.release_unused_chunks(tables, cluster)?;
                prepared.check_collisions(tables, hidden::unfiltered(cluster))
            })?
        });
        Ok(compared.await?.map_err(OpError::from)?)
    }
}

impl Attempt<'_> {
    /// Reads and checks the tenant's rows, and seals their secrets for this cluster.
    pub(super) async fn stage(&self, snapshot: &Snapshot) -> Result<StagedTenant> {
        let (tenant, targets) = (self.view.transfer.tenant, &self.backups.targets);
        let level = targets.ops.read_local(query::level::active).await?;
        let cluster = read_table::<Clusters>(snapshot).await?.pop();
        let mut ranges = archive::ranges(tenant);
        // A backup's sign-ins may have ended since.
        if cluster.is_none() {
            ranges.push(archive::range_of::<Grants>(&()));
        }
        let tenants = read_table::<Tenants>(snapshot).await?;
        let is_outdated = cluster.is_some()
            || tenants.iter().any(|(_, row)| row.account_status == AccountStatus::Active);
        let key = cluster.map_or_else(|| secrets_key(&self.key), |((), row)| row.cursor_key);
        let roots = self.repository.credential_keys();
        let layers = read_small(snapshot, archive::range_of::<StagingLayers>(&())).await?;
        ranges.extend(TenantRows::layer_ranges(&layers)?);
        let scratch = targets.ops.backup().scratch_tables().await.map_err(ArchiveError::from)?;
        let tables = StagingTables { world: targets.world.clone(), scratch };
        let (mut rows, mut unreadable) = (TenantRows::new(tenant), 0);
        for (from, to) in ranges {
            let mut next = Some(from);
            while let Some(from) = next {
                let mut page = snapshot.rows(&from, Some(&to)).await?;
                next = page.next.take();
                if page.rows.is_empty() {
                    continue;
                }
                unreadable +=
                    targets.secrets.reseal_for_import(&mut page.rows, key, &roots).await?;
                let added = tables.with(move |tables| {
                    page.rows.into_iter().try_for_each(|row| rows.add(tables, row))?;
                    Ok(rows)
                });
                rows = added.await?;
            }
        }
        let (index, at) = (self.view.transfer.index, self.view.job.created_at);
        let purpose = format!("tenant import {}", self.job.lease.job);
        let secret = targets.ops.cluster().derive_secret(purpose.as_bytes()).await?.0;
        let to = Destination { level, index, at, secret, is_outdated };
        let prepare = targets.ops.state_machine().prepare_import;
        let mut prepared =
            tables.with(move |tables| prepare(rows, tables, to).map(Box::new)).await?;
        inherit_suspension(&mut prepared.row, &read_table::<Partners>(snapshot).await?);
        prepared.notes.extend(note_unreadable(unreadable));
        Ok(StagedTenant { prepared, tables })
    }
}
