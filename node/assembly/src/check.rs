//! Looking through the data directories of a node that does not run.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use chunkstore::{ChunkKey, Store};
pub use chunkstore::{DriveCheck, StoreCheck};
use futures_util::future::BoxFuture;
use node_base::{Levels, NodeId, Sha256, TenantId};
use node_world::World;
use raft::{CheckError, Checked};
use raft_meta::backup::cluster_of;
use raft_meta::query::audit::{self, Drift};
use raft_meta::query::deletion::stray_rows;
use raft_meta::query::lost::{self, ChunkSet, Damage, FileSummary};
use raft_meta::table::chunk::{Chunk, Chunks};
use raft_meta::table::cluster::Maps;
use raft_meta::table::people::Tenants;
use raft_meta::{Reader, TableError, hidden, table};

use crate::{ProgressCallback, Settings, StartError, open_store};

/// Chunks that are looked up together, and those that are named.
const TOGETHER: usize = 1_000;
const NAMED_MAX: usize = 10;
/// Lost files that are named, and missing chunks whose files are looked for.
const FILES_MAX: usize = 100;
const TRACED_MAX: usize = 1_000_000;

/// What was found in a node's data directories.
pub struct Found {
    pub node: NodeId,
    pub agreement: Checked,
    /// Counts that are not what they should be, with their tenants; deep alone.
    pub drifts: Option<Vec<(TenantId, Drift)>>,
    /// Nothing where the tables do not tell what cluster they are of.
    pub drives: Option<Result<StoreCheck, StartError>>,
    /// Nothing where other nodes may have what this one lacks.
    pub chunks: Option<ChunksFound>,
    /// The rows of tenants that do not exist, by table. Only a deep check counts them.
    pub stray_rows: Option<BTreeMap<(TenantId, &'static str), u64>>,
    /// Likewise their shards. These are not damage: maintenance removes them.
    pub stray_shards: Option<BTreeMap<TenantId, u64>>,
}

/// What the drives have of the chunks that the tables know.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ChunksFound {
    pub known: u64,
    /// Of which too little is on the drives, and the first of their names.
    pub missing: u64,
    pub named: Vec<(TenantId, Sha256)>,
    /// The files that contain them.
    pub files: FileSummary,
}

impl Found {
    /// Whether nothing is amiss.
    pub fn is_sound(&self) -> bool {
        let Checked { log, tables, .. } = &self.agreement;
        let drives = match &self.drives {
            Some(drives) => drives.as_ref().is_ok_and(StoreCheck::is_sound),
            None => self.is_behind(),
        };
        log.is_ok()
            && tables.as_ref().is_ok_and(|tables| tables.is_whole && tables.wrong_rows == 0)
            && self.agreement.gap().is_none()
            && self.drifts.as_ref().is_none_or(Vec::is_empty)
            && self.stray_rows.as_ref().is_none_or(BTreeMap::is_empty)
            && drives
            && self.chunks.as_ref().is_none_or(|chunks| chunks.missing == 0)
    }

    /// Whether the log has what the tables have not applied, as after a crash.
    pub fn is_behind(&self) -> bool {
        is_behind(&self.agreement) == Some(true)
    }
}

/// Returns `None` if the log or the tables cannot be read.
fn is_behind(checked: &Checked) -> Option<bool> {
    Some(checked.log.as_ref().ok()?.last > checked.tables.as_ref().ok()?.applied)
}

/// Looks through the data directories of `settings`; deep, every byte of them. `levels` are those
/// that this version knows. `progress` is told shards done, and how many there are.
///
/// # Errors
/// When they are no node's, or a node runs on them.
pub fn check<'a>(
    world: &'a World,
    settings: &'a Settings,
    levels: Levels,
    deep: bool,
    progress: ProgressCallback<'a>,
) -> BoxFuture<'a, Result<Found, CheckError>> {
    Box::pin(check_directories(world, settings, levels, deep, progress))
}

async fn check_directories(
    world: &World,
    settings: &Settings,
    levels: Levels,
    deep: bool,
    progress: ProgressCallback<'_>,
) -> Result<Found, CheckError> {
    let home = settings.data_dirs.first().cloned().unwrap_or_default();
    let mut agreement = raft::check(world, home.join("raft"), &settings.raft, levels).await?;
    let node = agreement.node;
    // What cannot be read is told of by the tables' own part.
    let drifts = if deep { agreement.read(recount).await.unwrap_or_default() } else { None };
    let cluster = agreement.read(cluster_of).await.unwrap_or_default();
    let stray_rows = if deep { agreement.read(stray_rows).await.unwrap_or_default() } else { None };
    let (mut drives, mut chunks, mut stray_shards) = (None, None, None);
    if let Some(cluster) = cluster {
        match open_store(world, settings, node, cluster.id, &cluster.cursor_key).await {
            Ok(store) => {
                let mut found = store.check(deep, progress).await;
                // Entries that are not applied yet may reference further chunks.
                if !found.is_sound() && is_behind(&agreement) == Some(false) {
                    discount_unreferenced(&mut agreement, &store, &mut found).await;
                }
                drives = Some(Ok(found));
                chunks = look_up(&mut agreement, &store).await.unwrap_or_default();
                if deep {
                    stray_shards = count_stray_shards(&mut agreement, &store).await;
                }
            }
            Err(error) => drives = Some(Err(error)),
        }
    }
    Ok(Found { node, agreement, drifts, drives, chunks, stray_rows, stray_shards })
}

/// Discounts nothing unless every chunk record can be read.
async fn discount_unreferenced(checked: &mut Checked, store: &Store, found: &mut StoreCheck) {
    let mut after = None;
    while let Ok(Some(keys)) = checked.read(move |tables| some_chunks(tables, after)).await {
        let Some(last) = keys.last() else { return found.discount_unreferenced() };
        after = Some((last.tenant, last.hash));
        store.mark_referenced(found, &keys);
    }
}

async fn count_stray_shards(
    agreement: &mut Checked,
    store: &Store,
) -> Option<BTreeMap<TenantId, u64>> {
    let (mut counts, mut next) = (BTreeMap::new(), Some(None));
    while let Some(cursor) = next {
        let page = store.list(cursor, TOGETHER).await.ok()?;
        page.items.iter().for_each(|shard| *counts.entry(shard.key.tenant).or_default() += 1);
        next = page.next.map(Some);
    }
    let stray = agreement.read(move |tables| {
        let mut stray = BTreeMap::new();
        for (tenant, count) in counts {
            stray.extend((!hidden::exists(tables, tenant)?).then_some((tenant, count)));
        }
        Ok(stray)
    });
    stray.await.ok()?
}

fn recount(tables: &dyn Reader) -> Result<Vec<(TenantId, Drift)>, TableError> {
    let mut drifts = Vec::new();
    for ((tenant,), _) in table::all::<Tenants>(tables, &())? {
        let of_tenant = audit::recount(tables, tenant)?.into_iter();
        drifts.extend(of_tenant.map(|drift| (tenant, drift)));
    }
    Ok(drifts)
}

/// Whether all maps in force lead to drives of one node alone.
fn is_alone(tables: &dyn Reader, node: NodeId) -> Result<bool, TableError> {
    let maps = table::all::<Maps>(tables, &())?;
    Ok(maps.iter().all(|(_, map)| map.drives.iter().all(|drive| drive.node == node)))
}

/// Looks for the chunks that the tables know, where this node alone has drives.
async fn look_up(
    agreement: &mut Checked,
    store: &Store,
) -> Result<Option<ChunksFound>, TableError> {
    let node = agreement.node;
    if agreement.read(move |tables| is_alone(tables, node)).await? != Some(true) {
        return Ok(None);
    }
    let (mut found, mut missing, mut after) = (ChunksFound::default(), ChunkSet::new(), None);
    loop {
        let page = agreement.read(move |tables| some_chunks(tables, after)).await?;
        let keys = page.unwrap_or_default();
        let Some(last) = keys.last() else { break };
        after = Some((last.tenant, last.hash));
        found.known += keys.len() as u64;
        let there = store.has_enough(keys.clone()).await;
        for (key, _) in keys.iter().zip(there).filter(|(_, there)| !there) {
            found.missing += 1;
            if found.named.len() < NAMED_MAX {
                found.named.push((key.tenant, key.hash));
            }
            if missing.len() < TRACED_MAX {
                missing.insert((key.tenant, key.hash));
            }
        }
    }
    let files = agreement.read(move |it| lost::summary(it, Damage::Chunks(&missing), FILES_MAX));
    // Damaged tables are reported separately, and must not hide the missing chunks.
    found.files = files.await.ok().flatten().unwrap_or_default();
    Ok(Some(found))
}

/// The next chunks behind `after`.
fn some_chunks(
    tables: &dyn Reader,
    after: Option<(TenantId, Sha256)>,
) -> Result<Vec<ChunkKey>, TableError> {
    let mut keys = Vec::new();
    let mut show = |key: (TenantId, Sha256), chunk: Chunk| {
        if Some(key) != after {
            let (tenant, hash) = key;
            keys.push(ChunkKey { tenant, hash, generation: chunk.generation });
        }
        if keys.len() < TOGETHER { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    };
    match after {
        Some(after) => table::scan_from::<Chunks>(tables, &(), &after, &mut show)?,
        None => table::scan::<Chunks>(tables, &(), &mut show)?,
    }
    Ok(keys)
}
