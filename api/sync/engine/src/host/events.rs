//! The operating system's reports of changed files.

use std::io;
use std::path::{Path, PathBuf};

use futures_util::future::BoxFuture;

/// A watch on a folder. It stays with the folder when that is moved.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct WatchId(pub i32);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WatchEventKind {
    Created,
    /// Its content changed.
    Written,
    /// Its metadata changed, or the watched folder itself was moved or deleted.
    Attributes,
    /// A program that had it open for writing closed it. Only Linux reports this.
    Closed,
    MovedIn,
    /// It was deleted or moved away. A late source reports both names of a rename like this.
    Removed,
    /// Events were lost. The event's other fields mean nothing.
    Overflow,
    /// The watch reports nothing more.
    Ended,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WatchEvent {
    pub folder: WatchId,
    /// Relative to the watched folder, and empty for that folder itself.
    pub name: PathBuf,
    /// A late source need not know this.
    pub is_folder: bool,
    pub kind: WatchEventKind,
    /// Equal in the two events of one rename, of which the old name comes first. 0 for other
    /// events, and where the system does not pair them.
    pub rename: u32,
}

/// A bounded queue of events.
pub trait EventSource: Send + Sync {
    /// If `false`, a watch covers a folder's direct children, and an event is queued before its
    /// change returns, as with inotify. If `true`, a watch covers an entire tree and events arrive
    /// later, as on macOS and Windows.
    fn is_late(&self) -> bool;

    /// Unless the source is late, a folder that is watched already keeps its id. Fails with
    /// `StorageFull` or `OutOfMemory` if no watches are left.
    fn watch(&self, folder: &Path) -> io::Result<WatchId>;

    fn unwatch(&self, watch: WatchId);

    /// Takes the queued events, oldest first.
    fn drain(&self) -> Vec<WatchEvent>;

    /// Waits until an event is queued. It may end early, and is cancel safe.
    fn ready(&self) -> BoxFuture<'_, ()>;
}
