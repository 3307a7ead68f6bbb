//! Imports a tenant: checks its rows, copies the content that the cluster lacks, then stores the
//! rows.
//!
//! The checkpoint is empty until the rows begin. It then names the snapshot and the next key.

use api_ops::{Authority, OpError};
use node_base::crypto::SecretKey;
use node_base::plant::{self, Bug};
use node_base::{Duration, PartnerId, TenantId};
use raft_meta::archive::{
    self, ArchiveError, Destination, KeyRange, PreparedTenant, RawRow, TenantRows,
};
use raft_meta::command::LeaseStatus;
use raft_meta::command::transfer::{FinishImport, ImportRows, StartImport};
use raft_meta::query::transfer::TransferView;
use raft_meta::table::chunk::Chunks;
use raft_meta::table::cluster::Clusters;
use raft_meta::table::job::StagingLayers;
use raft_meta::table::people::{Partners, Standing, Tenant, Tenants};
use raft_meta::table::sign_in::TenantSignIns;
use raft_meta::table::transfer::{ImportOptions, TransferSummary};
use raft_meta::table::{self, Table};
use raft_meta::{hidden, query};
use serde::{Deserialize, Serialize};
use tokio::sync::Semaphore;

use super::{Attempt, Transfers, inherit_suspension, note_unreadable, refusal, secrets_key};
use crate::error::Result;
use crate::{BackupTarget, RepositoryError, Snapshot};

/// How often a following import looks for a new snapshot.
const FOLLOW_PAUSE: Duration = Duration::from_secs(2);
/// Of the chunks in one command.
const BATCH_CHUNKS_MAX: usize = 500;
const BATCH_BYTES_MAX: u64 = 16 << 20;
/// Of a table that is read at once, such as a backup's tenants.
const SMALL_TABLE_BYTES_MAX: usize = 32 << 20;

pub struct ImportRequest {
    pub target: BackupTarget,
    pub key: SecretKey,
    /// An id or a name. Needed if the snapshot has several tenants.
    pub tenant: Option<String>,
    /// `None` for the newest.
    pub snapshot: Option<u32>,
    pub follows: bool,
    pub partner: PartnerId,
    pub name: Option<String>,
    pub activates: bool,
}

#[derive(Serialize, Deserialize)]
struct Checkpoint {
    snapshot: u32,
    /// Detects an archive that was replaced.
    unique_name: String,
    next_key: Vec<u8>,
}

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

async fn read_table<T: Table>(snapshot: &Snapshot) -> Result<table::Rows<T>> {
    let rows = read_small(snapshot, archive::range_of::<T>(&())).await?;
    let rows = rows.iter().filter_map(|(key, value)| table::decode::<T>(key, value).transpose());
    Ok(rows.collect::<Result<_, _>>().map_err(ArchiveError::from)?)
}

async fn select_tenant(snapshot: &Snapshot, wanted: Option<&str>) -> Result<(TenantId, Tenant)> {
    let tenants = read_table::<Tenants>(snapshot).await?;
    let found = tenants.iter().find(|((id,), row)| match wanted.map(str::trim) {
        Some(text) => id.to_string() == text || row.name.to_lowercase() == text.to_lowercase(),
        None => tenants.len() == 1,
    });
    let ((id,), row) = found.ok_or_else(|| {
        let names: Vec<_> = tenants.iter().map(|(_, row)| row.name.as_str()).collect();
        refusal("tenant", format!("must be a tenant in the snapshot: {:.500}", names.join(", ")))
    })?;
    Ok((*id, row.clone()))
}

impl Transfers<'_> {
    /// Starts an import.
    ///
    /// # Errors
    /// If the archive cannot be read, or the tenant's id, name or domain is in use.
    pub async fn import(
        self,
        authority: Authority<'_>,
        request: ImportRequest,
    ) -> Result<TransferView, OpError> {
        self.0.authorize(authority).await?;
        let ImportRequest { partner, activates, follows, .. } = request;
        if follows && request.snapshot.is_some() {
            return Err(refusal("snapshot", "cannot be combined with follow").into());
        }
        let access = self.seal(&request.target, &request.key).await?;
        let snapshot = self.open(&access).await?.0.snapshot(request.snapshot).await?;
        let (tenant, row) = select_tenant(&snapshot, request.tenant.as_deref()).await?;
        let sign_ins = read_table::<TenantSignIns>(&snapshot).await?.into_iter();
        let domains = sign_ins.filter(|(key, _)| key.0 == tenant).flat_map(|(_, row)| row.domains);
        let snapshot = (!follows).then_some(snapshot.info().number);
        let options = ImportOptions { partner, snapshot, activates };
        let (name, domains) = (request.name.unwrap_or(row.name), domains.collect());
        let start = StartImport { tenant, name, domains, options, access };
        self.view(self.0.ops.propose_as(authority, start).await?).await
    }
}

impl Attempt<'_> {
    pub(super) async fn import(
        &mut self,
        wanted: Option<u32>,
        memory: &Semaphore,
    ) -> Result<LeaseStatus> {
        let resumed: Option<Checkpoint> = postcard::from_bytes(&self.view.job.checkpoint).ok();
        let wanted = resumed.as_ref().map(|resumed| resumed.snapshot).or(wanted);
        let mut copied = None;
        loop {
            let snapshot = self.repository.snapshot(wanted).await?;
            let unique_name = snapshot.unique_name();
            if resumed.as_ref().is_some_and(|resumed| resumed.unique_name != unique_name) {
                return Err(refusal("target", "the archive was replaced during the import"));
            }
            if copied.replace(unique_name.clone()).as_ref() == Some(&unique_name) {
                self.backups.targets.world.sleep(FOLLOW_PAUSE).await;
                continue;
            }
            let _permit = memory.acquire().await;
            let (prepared, summary) = match Box::pin(self.copy_content(&snapshot)).await {
                // Later exports have removed this snapshot.
                Err(RepositoryError::Unknown { .. }) if wanted.is_none() => continue,
                result => result?,
            };
            if wanted.is_some() || prepared.row.standing == Standing::Suspended {
                let first =
                    Checkpoint { snapshot: summary.snapshot, unique_name, next_key: Vec::new() };
                return Box::pin(self.store_rows(prepared, summary, resumed.unwrap_or(first)))
                    .await;
            }
        }
    }

    /// Reads and checks the tenant's rows, and seals their secrets for this cluster.
    pub(super) async fn prepare(&self, snapshot: &Snapshot) -> Result<PreparedTenant> {
        let (tenant, targets) = (self.view.transfer.tenant, &self.backups.targets);
        let cluster = read_table::<Clusters>(snapshot).await?.pop();
        let key = cluster.map_or_else(|| secrets_key(&self.key), |((), row)| row.cursor_key);
        let layers = read_small(snapshot, archive::range_of::<StagingLayers>(&())).await?;
        let (mut rows, mut unreadable) = (TenantRows::new(tenant), 0);
        for (from, to) in [archive::ranges(tenant), TenantRows::layer_ranges(&layers)?].concat() {
            let mut next = Some(from);
            while let Some(from) = next {
                let mut page = snapshot.rows(&from, Some(&to)).await?;
                unreadable +=
                    targets.secrets.reseal(tenant, &mut page.rows, Some(key), None).await?;
                page.rows.into_iter().try_for_each(|row| rows.add(row))?;
                next = page.next;
            }
        }
        let level = targets.ops.read_local(query::level::agreed).await?;
        let to =
            Destination { level, index: self.view.transfer.index, at: self.view.job.created_at };
        let mut prepared = targets.world.blocking(move || rows.prepare(to)).await?;
        inherit_suspension(&mut prepared.row, &read_table::<Partners>(snapshot).await?);
        prepared.notes.extend(note_unreadable(unreadable));
        Ok(prepared)
    }

    async fn copy_content(
        &mut self,
        snapshot: &Snapshot,
    ) -> Result<(PreparedTenant, TransferSummary)> {
        let (ops, mut prepared) = (&self.backups.ops, self.prepare(snapshot).await?);
        let mut summary =
            TransferSummary { snapshot: snapshot.info().number, ..Default::default() };
        let mut tables = ops.backup().copy_tables().await?;
        let compared = tables.read(move |cluster| {
            let mut missing = Vec::new();
            for (key, chunk) in table::all::<Chunks>(&prepared.tables, &())? {
                summary.chunks += 1;
                summary.bytes += u64::from(chunk.size);
                if query::chunk::sound(cluster, key.0, key.1)?.is_none() {
                    summary.copied_bytes += u64::from(chunk.size);
                    missing.push((key, u64::from(chunk.size)));
                }
            }
            summary.rows = prepared.tables.rows().count() as u64;
            prepared.release_unused_chunks(cluster)?;
            let checked = prepared.check_collisions(hidden::unfiltered(cluster))?;
            Ok(checked.map(|()| (prepared, summary, missing)))
        });
        let (prepared, summary, missing) = compared.await?.map_err(OpError::from)?;
        drop(tables);
        // The first command creates the hidden tenant, which must exist to get a data key.
        ops.propose_as_node(ImportRows { lease: self.job.lease, rows: Vec::new() }).await?;
        let (mut missing, mut done) = (missing.into_iter(), summary.bytes - summary.copied_bytes);
        loop {
            self.report(done, summary.bytes, self.view.job.checkpoint.clone()).await?;
            let (mut batch, end) = (Vec::new(), done + BATCH_BYTES_MAX);
            while batch.len() < BATCH_CHUNKS_MAX
                && done < end
                && let Some((key, size)) = missing.next()
            {
                batch.push(key);
                done += size;
            }
            if batch.is_empty() {
                return Ok((prepared, summary));
            }
            let contents = snapshot.chunks(&batch).await?.into_iter().collect::<Result<_>>()?;
            ops.backup().import_chunks(self.job.lease, prepared.tenant, contents).await?;
        }
    }

    async fn store_rows(
        &mut self,
        prepared: PreparedTenant,
        summary: TransferSummary,
        mut checkpoint: Checkpoint,
    ) -> Result<LeaseStatus> {
        let (ops, lease) = (&self.backups.ops, self.job.lease);
        loop {
            let encoded = postcard::to_extend(&checkpoint, Vec::new()).expect("a vector grows");
            self.report(summary.bytes, summary.bytes, encoded).await?;
            let mut range = (checkpoint.next_key, vec![u8::MAX]);
            let mut rows = archive::page(&prepared.tables, &mut range)?;
            if rows.is_empty() {
                break;
            }
            if plant::on(Bug::DropImportedAcls) {
                let (from, to) = archive::range_of::<table::acl::Lists>(&());
                rows.retain(|(key, _)| !(&from..&to).contains(&key));
            }
            ops.propose_as_node(ImportRows { lease, rows }).await?;
            checkpoint.next_key = range.0;
        }
        let PreparedTenant { row, mut notes, .. } = prepared;
        let activates = self.view.transfer.import.is_some_and(|options| options.activates);
        if row.standing == Standing::Suspended && !activates {
            notes.push("The tenant is suspended. Activate it to let its users sign in.".to_owned());
        }
        let (row, summary) = (Box::new(row), TransferSummary { notes, ..summary });
        Ok(ops.propose_as_node(FinishImport { lease, row, summary }).await?)
    }
}
