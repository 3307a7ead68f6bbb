//! The store: all drives of this node, and the way to those of others, under one handle.

pub(crate) mod care;
pub(crate) mod check;
mod doubts;
mod encryption;
pub(crate) mod error;
mod evidence;
pub(crate) mod fresh;
pub(crate) mod layout;
mod leave;
pub(crate) mod list;
mod look;
pub(crate) mod losses;
mod mend;
pub(crate) mod read;
pub(crate) mod reclaim;
pub(crate) mod recode;
mod repair;
pub(crate) mod report;
pub(crate) mod scrub;
pub(crate) mod stats;
pub(crate) mod told;
pub(crate) mod unidentified;
pub(crate) mod verify;
pub(crate) mod weak_chunks;
pub(crate) mod write;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock, Weak};

use chunkstore_core::decide;
use chunkstore_core::pack::Packer;
use chunkstore_core::shard::ChunkKey;
use node_base::buffer::Buffers;
use node_base::{ClusterMap, DriveId};
use node_world::{Instant, World};
use tokio::sync::Semaphore;

use crate::admission::Admission;
use crate::drive::identity::OpenError;
use crate::drive::index::Print;
use crate::drive::{Drive, DriveSettings};
use crate::keys::KeySource;
use crate::peer::{Peers, Server};
use crate::settings::{PACK_BYTES_MIN, Settings};
use crate::transfers::Transfers;
use layout::Layout;

/// Chunks mended at the same time because a read came upon damage.
const MENDING_MAX: usize = 4;

/// The chunks of this node. Cheap to clone; all clones are the same store.
#[derive(Clone)]
pub struct Store(pub(crate) Arc<Inner>);

pub(crate) struct Inner {
    pub(crate) world: World,
    pub(crate) settings: Settings,
    pub(crate) drives: Vec<Arc<Drive>>,
    pub(crate) peers: Peers,
    layout: RwLock<Arc<Layout>>,
    writing: Admission,
    reading: Admission,
    mending: Arc<Semaphore>,
    pub(crate) transfers: Transfers,
    repairing: repair::Budget,
    leaving: leave::Leaving,
    /// Drives that did not take what was made for them, and when that was.
    refusing: Mutex<BTreeMap<DriveId, Instant>>,
    packers: Mutex<Vec<Packer>>,
    pub(crate) buffers: Buffers,
    /// Memory for encrypted chunks that are being written.
    envelopes: Buffers,
    keys: Mutex<Option<Weak<dyn KeySource>>>,
    care: Mutex<BTreeMap<DriveId, scrub::Progress>>,
    /// Shards that were rotten when the node ended, each with the place of its drive.
    doubted: Mutex<Vec<(usize, Print)>>,
    fresh: fresh::Fresh,
    under_way: fresh::UnderWay,
    /// How often something was lost of which nobody here can tell what it was.
    losses: AtomicU64,
    lost: losses::Lost,
    uncommitted: losses::Uncommitted,
    partly_trashed: losses::PartlyTrashed,
    doubts: doubts::Doubts,
    evidence: evidence::Evidence,
    weak_chunks: Mutex<weak_chunks::WeakChunks>,
    reencoding: Mutex<Option<recode::Reencoding>>,
    missing_drives: Mutex<Vec<(PathBuf, Option<DriveId>)>>,
    pub(crate) counts: stats::Counts,
}

pub(crate) fn held<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    // What the locks guard is changed in single steps that cannot panic half-way.
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Store {
    /// Opens the drives in these folders; empty folders become new drives. A drive that fails, or
    /// cannot tell any more which one it is, is left out as long as another one works: the others
    /// can stand in for it.
    ///
    /// # Errors
    /// When a folder is not one of this cluster's drives that this process may have, or none works.
    pub async fn open(
        world: &World,
        folders: Vec<PathBuf>,
        settings: Settings,
    ) -> Result<Self, OpenError> {
        settings.check()?;
        let (here, wanted) = (world.clone(), settings.clone());
        let drives = world.blocking(move || open_drives(&here, folders, &wanted)).await?;
        let store = Self(Arc::new(Inner {
            world: world.clone(),
            peers: Peers::default(),
            layout: RwLock::default(),
            writing: Admission::new(world, settings.in_flight_bytes),
            reading: Admission::new(world, settings.in_flight_bytes),
            mending: Arc::new(Semaphore::new(MENDING_MAX)),
            transfers: Transfers::default(),
            repairing: repair::Budget::default(),
            leaving: leave::Leaving::default(),
            refusing: Mutex::default(),
            packers: Mutex::default(),
            buffers: Buffers::keeping(settings.in_flight_bytes as usize),
            envelopes: Buffers::keeping(settings.in_flight_bytes as usize),
            keys: Mutex::default(),
            care: Mutex::default(),
            doubted: Mutex::default(),
            fresh: fresh::Fresh::default(),
            under_way: fresh::UnderWay::default(),
            losses: AtomicU64::new(u64::from(drives.iter().any(|drive| drive.is_torn))),
            lost: losses::Lost::default(),
            uncommitted: losses::Uncommitted::default(),
            partly_trashed: losses::PartlyTrashed::default(),
            doubts: doubts::Doubts::default(),
            evidence: evidence::Evidence::default(),
            weak_chunks: Mutex::default(),
            reencoding: Mutex::default(),
            missing_drives: Mutex::default(),
            counts: stats::Counts::default(),
            drives,
            settings,
        }));
        if store.0.drives.iter().any(|drive| drive.lacks_pack) {
            store.0.evidence.note_missing_pack();
        }
        // Until the cluster's map is known, the node is a cluster of its own.
        store.set_map(ClusterMap { drives: store.drives(), ..ClusterMap::default() });
        let inner = Arc::clone(&store.0);
        world.blocking(move || inner.load_progress()).await;
        Server::start(&store.0);
        Ok(store)
    }

    /// This node's drives as they belong into the cluster map.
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

    /// Places chunks by this map from now on; older maps are ignored. The last few before it are
    /// kept, since what they placed may not have moved yet.
    pub fn set_map(&self, map: ClusterMap) {
        let known = self.0.layout();
        if map.epoch >= known.epoch() {
            self.0.set_layout(known.followed_by(map));
        }
    }

    /// The same with all maps that are in force, in any order: the newest places, and chunks are
    /// looked for by the others too.
    pub fn set_maps(&self, maps: Vec<ClusterMap>) {
        let layout = Layout::new(maps);
        if layout.epoch() >= self.0.layout().epoch() {
            self.0.set_layout(layout);
        }
    }

    /// What somebody waits for on this node: beside it, repair has half of the time at most.
    pub fn transfers(&self) -> &Transfers {
        &self.0.transfers
    }

    /// Makes the next start quick; call it at the end, when nothing more is stored.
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
        // Compaction on a full drive copies a pack into the reserve, which metadata also needs.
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
                    return Err(OpenError::Twice { first: twin.folder.clone(), second: folder });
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
    pub(crate) fn layout(&self) -> Arc<Layout> {
        Arc::clone(&self.layout.read().unwrap_or_else(PoisonError::into_inner))
    }

    fn set_layout(&self, layout: Layout) {
        *self.layout.write().unwrap_or_else(PoisonError::into_inner) = Arc::new(layout);
        self.evidence.want_check();
        self.want_survey_now();
    }

    /// Shards may be missing or astray.
    pub(crate) fn want_survey(&self) {
        self.doubts.raise();
    }

    /// The same, and now is a better time than before.
    pub(crate) fn want_survey_now(&self) {
        held(&self.weak_chunks).invalidate();
        self.doubts.raise_urgent();
    }

    /// Where in `drives` a drive is.
    pub(crate) fn drive(&self, id: DriveId) -> Option<usize> {
        self.drives.iter().position(|drive| drive.id == id)
    }

    /// Every shard of the chunk on this node, in the order in which to read them.
    pub(crate) fn sources(&self, key: &ChunkKey) -> Vec<(usize, crate::drive::Held)> {
        let mut all = BTreeMap::new();
        let mut sources = Vec::new();
        for (at, drive) in self.drives.iter().enumerate() {
            let distance = u32::from(drive.is_suspect());
            for held in drive.find(key) {
                let distance = distance + 2 * u32::from(held.is_rotten);
                sources.push(decide::Source { index: held.print.index(), at, distance });
                all.insert((held.print.index(), at), held);
            }
        }
        let order = decide::read_order(&sources).into_iter();
        order.filter_map(|s| Some((s.at, *all.get(&(s.index, s.at))?))).collect()
    }
}
