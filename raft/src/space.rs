//! Measures the free space of the drive that holds the Raft log and the metadata store.
//!
//! File content leaves a *reserve* of each drive free, into which only metadata may grow. A failed
//! metadata write would stop the node, so the node does less as the reserve shrinks. `World` is
//! real or simulated I/O and time.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use node_base::Duration;
use node_world::{Instant, Space, World};
use serde::{Deserialize, Serialize};

/// Frequent flushes keep the changes that still need space small.
const LOW_FLUSH_MS: u64 = 250;
/// The log is purged by segment file, so a segment is at most this fraction of its drive.
const SEGMENT_DIVISOR: u64 = 800;
const SEGMENT_BYTES_MIN: u64 = 64 << 10;
/// A node that the quorum needs pauses only below this. New files are already rejected by then.
const NEEDED_NODE_FLOOR_BYTES: u64 = 16 << 20;
/// How long a peer's request to stop growth counts.
const PEER_REQUEST_LIFETIME: Duration = Duration::from_secs(5);

/// How much of the reserve is free.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
pub enum SpaceLevel {
    #[default]
    Enough,
    /// Under three quarters. The log is kept short, and temporary tables cannot grow.
    Low,
    /// Under half. If the quorum needs this node, the rest is kept for deletions.
    Critical,
    /// Under an eighth. The node accepts no entries until there is more.
    Exhausted,
}

#[derive(Default)]
struct SpaceState {
    space: Option<Space>,
    level: SpaceLevel,
    has_quorum_elsewhere: bool,
    /// When a peer last reported that the quorum is short of space.
    peer_request_at: Option<Instant>,
    /// An incoming snapshot did not fit, and is tried again with this many free bytes.
    snapshot_needs: u64,
    /// An open file of the log or the metadata store is no longer at its path.
    is_deleted: bool,
    /// When a peer that the quorum needs last reported that about its own files.
    peer_deleted_at: Option<Instant>,
}

#[derive(Clone)]
pub(crate) struct SpaceMonitor {
    world: World,
    folder: PathBuf,
    reserve_max: u64,
    state: Arc<Mutex<SpaceState>>,
}

impl SpaceMonitor {
    pub(crate) fn new(world: &World, folder: &Path, reserve_max: u64) -> Self {
        Self { world: world.clone(), folder: folder.to_owned(), reserve_max, state: Arc::default() }
    }

    fn state(&self) -> MutexGuard<'_, SpaceState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn level(&self) -> SpaceLevel {
        self.state().level
    }

    /// Whether the node accepts no entries. With deleted files, it still accepts them while the
    /// quorum needs it, because reads and backups need a quorum.
    pub(crate) fn is_exhausted(&self) -> bool {
        let state = self.state();
        state.level == SpaceLevel::Exhausted || (state.is_deleted && state.has_quorum_elsewhere)
    }

    /// A node with deleted files can store nothing durably.
    pub(crate) fn usable_level(&self) -> SpaceLevel {
        if self.is_deleted() { SpaceLevel::Exhausted } else { self.level() }
    }

    pub(crate) fn is_deleted(&self) -> bool {
        self.state().is_deleted
    }

    pub(crate) fn set_deleted(&self, is_deleted: bool) {
        let was_deleted = std::mem::replace(&mut self.state().is_deleted, is_deleted);
        if is_deleted && !was_deleted {
            tracing::error!(
                path = %self.folder.display(),
                "metadata files were deleted or replaced, so this node refuses writes; take a \
                 backup before you stop it"
            );
        }
    }

    pub(crate) fn must_not_write(&self) -> bool {
        let state = self.state();
        let is_recent = |at: Instant| self.world.now().since(at) < PEER_REQUEST_LIFETIME;
        state.is_deleted || state.peer_deleted_at.is_some_and(is_recent)
    }

    pub(crate) fn stop_writes_for_peer(&self) {
        self.state().peer_deleted_at = Some(self.world.now());
    }

    pub(crate) fn must_not_grow(&self) -> bool {
        let requested_at = self.state().peer_request_at;
        self.is_short_and_needed()
            || requested_at.is_some_and(|at| self.world.now().since(at) < PEER_REQUEST_LIFETIME)
    }

    pub(crate) fn stop_growth_for_peer(&self) {
        self.state().peer_request_at = Some(self.world.now());
    }

    pub(crate) fn is_short_and_needed(&self) -> bool {
        let state = self.state();
        state.level >= SpaceLevel::Critical && !state.has_quorum_elsewhere
    }

    pub(crate) fn set_quorum_elsewhere(&self, exists: bool) {
        self.state().has_quorum_elsewhere = exists;
    }

    pub(crate) async fn refresh(&self) -> SpaceLevel {
        if self.reserve_max == 0 {
            return SpaceLevel::Enough;
        }
        let monitor = self.clone();
        self.world.blocking(move || monitor.measure()).await
    }

    /// Blocks. A drive that does not report its space keeps its level.
    pub(crate) fn measure(&self) -> SpaceLevel {
        let Ok(space) = self.world.disk().space(&self.folder) else { return self.level() };
        let (mut state, eighth) = (self.state(), space.reserve(self.reserve_max) / 8);
        let floor =
            if state.has_quorum_elsewhere { eighth } else { eighth.min(NEEDED_NODE_FLOOR_BYTES) };
        let level = match space.free {
            free if free < floor.max(state.snapshot_needs) => SpaceLevel::Exhausted,
            free if free < eighth * 4 => SpaceLevel::Critical,
            free if free < eighth * 6 => SpaceLevel::Low,
            _ => SpaceLevel::Enough,
        };
        if level != SpaceLevel::Exhausted {
            state.snapshot_needs = 0;
        } else if state.level != level {
            let path = self.folder.display();
            tracing::error!(
                %path,
                "the metadata drive is full, so this node pauses; free space on it, or restart \
                 with a lower chunks.reserve_bytes"
            );
        }
        (state.space, state.level) = (Some(space), level);
        level
    }

    /// Keeps the level at `Exhausted` until the drive has clearly more space than now. Blocks.
    pub(crate) fn wait_for_more(&self) {
        if let Ok(space) = self.world.disk().space(&self.folder) {
            self.state().snapshot_needs = space.free + space.reserve(self.reserve_max) / 2;
        }
        self.measure();
    }

    pub(crate) fn segment_bytes(&self, configured: u64) -> u64 {
        let total = self.state().space.map(|space| space.total).filter(|total| *total > 0);
        configured.min((total.unwrap_or(u64::MAX) / SEGMENT_DIVISOR).max(SEGMENT_BYTES_MIN))
    }

    /// Returns the size above which the log must be purged, if space is short.
    pub(crate) fn log_bytes_max(&self, segment_setting: u64) -> Option<u64> {
        (self.level() >= SpaceLevel::Low).then(|| 2 * self.segment_bytes(segment_setting))
    }

    pub(crate) fn flush_interval(&self, configured_ms: u64) -> Duration {
        let limit = if self.level() >= SpaceLevel::Low { LOW_FLUSH_MS } else { u64::MAX };
        Duration::from_millis(configured_ms.clamp(1, limit))
    }
}
