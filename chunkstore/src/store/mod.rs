//! The [`Store`] handle and the state that its operations share: drives, peers, limits and repair.
//!
//! A *layout* is a version (epoch) of the cluster's drive list, and determines where shards belong.
//! The store ignores outdated layouts. Each change triggers a *repair scan*, the background search
//! for missing and misplaced shards.

pub(crate) mod check;
mod collect_many;
mod drop_duplicate;
mod encryption;
pub(crate) mod error;
mod evidence;
pub(crate) mod layout;
pub(crate) mod list;
mod locate;
pub(crate) mod losses;
pub(crate) mod maintenance;
mod missing_shards;
pub(crate) mod read;
mod rebuild;
pub(crate) mod recent_writes;
pub(crate) mod reclaim;
pub(crate) mod reencode;
mod repair_io;
pub(crate) mod report;
mod scan_triggers;
pub(crate) mod scrub;
pub(crate) mod stats;
pub(crate) mod summary;
mod throttle;
pub(crate) mod unidentified;
pub(crate) mod verify;
pub(crate) mod weak_chunks;
pub(crate) mod write;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock, Weak};

use chunkstore_core::compress::ChunkCompressor;
use chunkstore_core::policy;
use chunkstore_core::shard::ChunkKey;
use node_base::buffer::BufferPool;
use node_base::{DriveId, DriveLayout};
use node_world::{Instant, World};
use tokio::sync::Semaphore;

use crate::admission::Admission;
use crate::drive::identity::OpenError;
use crate::drive::index::ShardId;
use crate::drive::{Drive, DriveSettings};
use crate::keys::KeySource;
use crate::peer::{Peers, Server};
use crate::settings::{PACK_BYTES_MIN, Settings};
use crate::transfers::Transfers;
use layout::ActiveLayouts;

/// The limit on concurrent repairs that reads have triggered.
const READ_REPAIRS_MAX: usize = 4;

/// A node's chunk store. Clones are cheap and share their state.
#[derive(Clone)]
pub struct Store(pub(crate) Arc<Inner>);

pub(crate) struct Inner {
    pub(crate) world: World,
    pub(crate) settings: Settings,
    pub(crate) drives: Vec<Arc<Drive>>,
    pub(crate) peers: Peers,
    layout: RwLock<Arc<ActiveLayouts>>,
    writing: Admission,
    reading: Admission,
    read_repairs: Arc<Semaphore>,
    pub(crate) transfers: Transfers,
    throttle: throttle::Throttle,
    pending_drops: drop_duplicate::PendingDrops,
    /// When each drive last rejected a write from repair.
    refusing: Mutex<BTreeMap<DriveId, Instant>>,
    compressors: Mutex<Vec<ChunkCompressor>>,
    pub(crate) buffers: BufferPool,
    /// Memory for encrypted chunks that are being written.
    envelopes: BufferPool,
    keys: Mutex<Option<Weak<dyn KeySource>>>,
    scrub_progress: Mutex<BTreeMap<DriveId, scrub::ScrubProgress>>,
    /// Shards that were marked corrupt before the restart, each with its position in `drives`.
    corrupt_before_restart: Mutex<Vec<(usize, ShardId)>>,
    recent_writes: recent_writes::RecentWrites,
    active_writes: recent_writes::ActiveWrites,
    /// Counts the losses of shards whose chunk is unknown. Peers are notified of each increase.
    losses: AtomicU64,
    lost: losses::LostChunks,
    uncommitted: losses::UncommittedChunks,
    partly_trashed: losses::PartlyTrashed,
    scan_triggers: scan_triggers::ScanTriggers,
    evidence: evidence::Evidence,
    weak_chunks: Mutex<weak_chunks::WeakChunks>,
    reencoding: Mutex<Option<reencode::Reencoding>>,
    missing_drives: Mutex<Vec<report::MissingDrive>>,
    pub(crate) counts: stats::Counters,
}

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    // Guarded state changes in single steps, so a panic cannot leave it inconsistent.
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Store {
    /// Opens the drives in `folders`. Empty folders become new drives. A drive with an I/O error or
    /// a damaged identity file is skipped.
    ///
    /// # Errors
    /// If a folder is locked or is not a drive of this cluster, or if no drive opens.
    pub async fn open(
        world: &World,
        folders: Vec<PathBuf>,
        settings: Settings,
    ) -> Result<Self, OpenError> {
        settings.check()?;
        let (here, wanted) = (world.clone(), settings.clone());
        let drives = world.blocking(move || open_drives(&here, folders, &wanted)).await?;
        let lacks_pack = drives.iter().any(|drive| drive.has_lost_packs());
        let store = Self(Arc::new(Inner {
            world: world.clone(),
            peers: Peers::default(),
            layout: RwLock::default(),
            writing: Admission::new(world, settings.in_flight_bytes),
            reading: Admission::new(world, settings.in_flight_bytes),
            read_repairs: Arc::new(Semaphore::new(READ_REPAIRS_MAX)),
            transfers: Transfers::default(),
            throttle: throttle::Throttle::default(),
            pending_drops: drop_duplicate::PendingDrops::default(),
            refusing: Mutex::default(),
            compressors: Mutex::default(),
            buffers: BufferPool::with_limit(settings.in_flight_bytes as usize),
            envelopes: BufferPool::with_limit(settings.in_flight_bytes as usize),
            keys: Mutex::default(),
            scrub_progress: Mutex::default(),
            corrupt_before_restart: Mutex::default(),
            recent_writes: recent_writes::RecentWrites::default(),
            active_writes: recent_writes::ActiveWrites::default(),
            losses: AtomicU64::new(u64::from(lacks_pack || drives.iter().any(|it| it.is_torn))),
            lost: losses::LostChunks::default(),
            uncommitted: losses::UncommittedChunks::default(),
            partly_trashed: losses::PartlyTrashed::default(),
            scan_triggers: scan_triggers::ScanTriggers::default(),
            evidence: evidence::Evidence::default(),
            weak_chunks: Mutex::default(),
            reencoding: Mutex::default(),
            missing_drives: Mutex::default(),
            counts: stats::Counters::default(),
            drives,
            settings,
        }));
        if lacks_pack {
            store.0.evidence.note_missing_pack();
        }
        // Until the cluster's layout is known, only local drives are used.
        store.push_layout(DriveLayout { drives: store.drives(), ..DriveLayout::default() });
        let inner = Arc::clone(&store.0);
        world.blocking(move || inner.load_progress()).await;
        Server::start(&store.0);
        Ok(store)
    }

    /// Returns this node's drives as layout entries, weighted by their size in GiB.
    pub fn drives(&self) -> Vec<node_base::Drive> {
        let gib = |drive: &Drive| drive.space().map_or(1, |space| (space.total >> 30).max(1));
        let settings = &self.0.settings;
        self.0
            .drives
            .iter()
            .map(|drive| node_base::Drive {
                id: drive.id,
                node: settings.node,
                zone: settings.zone.clone(),
                weight: u32::try_from(gib(drive)).unwrap_or(u32::MAX),
            })
            .collect()
    }

    /// Makes this the newest layout. A few earlier ones stay active, as their shards may not have
    /// moved yet.
    pub fn push_layout(&self, layout: DriveLayout) {
        let known = self.0.layout();
        if layout.epoch >= known.epoch() {
            self.0.replace_layouts(known.followed_by(layout));
        }
    }

    /// Replaces the active layouts, given in any order. Writes use the newest, and reads use all.
    pub fn set_layouts(&self, layouts: Vec<DriveLayout>) {
        let layout = ActiveLayouts::new(layouts);
        if layout.epoch() >= self.0.layout().epoch() {
            self.0.replace_layouts(layout);
        }
    }

    /// Returns the tracker of client transfers, to which background work yields.
    pub fn transfers(&self) -> &Transfers {
        &self.0.transfers
    }

    /// Flushes the drives so that the next start is fast. Call it after the last write.
    pub async fn close(&self) {
        let responsive = self.0.drives.iter().filter(|drive| !drive.is_hung());
        futures_util::future::join_all(responsive.map(|drive| drive.write(Drive::close))).await;
    }
}

fn open_drives(
    world: &World,
    folders: Vec<PathBuf>,
    settings: &Settings,
) -> Result<Vec<Arc<Drive>>, OpenError> {
    let mut drives: BTreeMap<DriveId, Arc<Drive>> = BTreeMap::new();
    let mut failed = None;
    for folder in folders {
        let total = world.disk().create_folder(&folder).and_then(|()| world.disk().space(&folder));
        let reserve_bytes = total.map_or(0, |space| space.reserve(settings.reserve_bytes));
        // Compacting a full drive copies a pack file into reserved space that metadata also needs.
        let pack_max = (reserve_bytes / 2).max(PACK_BYTES_MIN);
        let settings = DriveSettings {
            cluster: settings.cluster,
            mask: settings.mask.clone(),
            pack_bytes: settings.pack_bytes.min(pack_max),
            reserve_bytes,
        };
        match Drive::open(world, &folder, settings) {
            Ok(drive) => {
                if let Some(twin) = drives.insert(drive.id, Arc::new(drive)) {
                    return Err(OpenError::Duplicate {
                        first: twin.folder.clone(),
                        second: folder,
                    });
                }
            }
            Err(error @ (OpenError::Io { .. } | OpenError::NoIdentity { .. })) => {
                let cause = std::error::Error::source(&error).map(ToString::to_string);
                tracing::error!(%error, cause, "cannot open a drive; the node runs without it");
                failed = Some(error);
            }
            Err(error) => return Err(error),
        }
    }
    if drives.is_empty() {
        return Err(failed.unwrap_or(OpenError::None));
    }
    Ok(drives.into_values().collect())
}

impl Inner {
    pub(crate) fn layout(&self) -> Arc<ActiveLayouts> {
        Arc::clone(&self.layout.read().unwrap_or_else(PoisonError::into_inner))
    }

    fn replace_layouts(&self, layout: ActiveLayouts) {
        // Retiring a layout whose drives all remain changes nothing that was counted or checked.
        let is_changed = !layout.has_placement_of(&self.layout());
        *self.layout.write().unwrap_or_else(PoisonError::into_inner) = Arc::new(layout);
        if is_changed {
            self.evidence.request_check();
            self.request_urgent_scan();
        }
    }

    pub(crate) fn request_scan(&self) {
        self.scan_triggers.raise();
    }

    /// Requests a repair scan that skips its backoff.
    pub(crate) fn request_urgent_scan(&self) {
        lock(&self.weak_chunks).invalidate();
        self.scan_triggers.raise_urgent();
    }

    pub(crate) fn drive_index(&self, id: DriveId) -> Option<usize> {
        self.drives.iter().position(|drive| drive.id == id)
    }

    /// Returns a chunk's local shards in read order, each with its drive's position in `drives`.
    pub(crate) fn sources(&self, key: &ChunkKey) -> Vec<(usize, crate::drive::LocalShard)> {
        let mut all = BTreeMap::new();
        let mut sources = Vec::new();
        for (at, drive) in self.drives.iter().enumerate() {
            let distance = u32::from(drive.is_suspect());
            for local in drive.find(key) {
                let distance = distance + 2 * u32::from(local.is_corrupt);
                sources.push(policy::Source { index: local.shard_id.index(), at, distance });
                all.insert((local.shard_id.index(), at), local);
            }
        }
        let order = policy::read_order(&sources).into_iter();
        order.filter_map(|s| Some((s.at, *all.get(&(s.index, s.at))?))).collect()
    }
}
