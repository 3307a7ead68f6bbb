//! Keeps disposable files out of the space that a node reserves for its metadata and compaction.
//!
//! Indexes, models and previews call [`check`] before they write. The state belongs to the process,
//! like the file systems that it describes. Without a probe, as in tools, every write is allowed.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

const REJECTION: &str = "the drive has too little free space outside its reserve";

/// Returns the free bytes outside the reserve of a path's file system, if they are known.
pub type SpaceProbe = Box<dyn Fn(&Path) -> Option<u64> + Send + Sync>;

/// The work that needs space.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DiskWork {
    Indexing,
    Merge,
    ModelDownload,
    Preview,
}

/// The path and size of the latest rejected write, for each kind of work.
pub type RejectedWrites = BTreeMap<DiskWork, (PathBuf, u64)>;

static PROBE: OnceLock<SpaceProbe> = OnceLock::new();
static REJECTED: Mutex<RejectedWrites> = Mutex::new(BTreeMap::new());

/// Only the first call has an effect.
pub fn install_probe(probe: SpaceProbe) {
    PROBE.get_or_init(|| probe);
}

fn fits(path: &Path, bytes: u64) -> bool {
    PROBE.get().and_then(|probe| probe(path)).is_none_or(|spare| bytes <= spare)
}

fn rejected() -> MutexGuard<'static, RejectedWrites> {
    REJECTED.lock().unwrap_or_else(PoisonError::into_inner)
}

/// # Errors
/// [`ErrorKind::StorageFull`] if `bytes` more at `path` would use the reserve.
pub fn check(work: DiskWork, path: &Path, bytes: u64) -> io::Result<()> {
    if fits(path, bytes) {
        return Ok(());
    }
    rejected().insert(work, (path.to_owned(), bytes));
    Err(io::Error::new(ErrorKind::StorageFull, REJECTION))
}

/// Recognizes the error of [`check`] after a library has wrapped it and dropped its kind.
pub fn is_rejection(error: &dyn std::error::Error) -> bool {
    format!("{error:?}").contains(REJECTION)
}

/// Returns the rejected writes that still do not fit.
pub fn paused_work() -> RejectedWrites {
    let mut rejected = rejected();
    rejected.retain(|_, (path, bytes)| !fits(path, *bytes));
    rejected.clone()
}
