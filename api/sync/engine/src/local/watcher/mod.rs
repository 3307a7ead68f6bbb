//! Turns the events of an [`EventSource`] into the folders that a scan must list.
//!
//! Where events are queued before a change returns, a scan can trust the listing of every folder
//! without one. Where they arrive late, the index makes up for that.
//!
//! No source reports other machines' changes on a network drive or writes through a memory map, so
//! the client calls [`Watcher::forget`] from time to time.

mod activity;
mod immediate;
mod late;
pub mod quiet;
mod renames;

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use node_base::NamePolicy;
use node_world::Instant;
use tokio::sync::Notify;

use self::activity::Activity;
use self::immediate::FolderWatches;
use self::late::TreeWatch;
use self::renames::{EarlierPlace, Renames, ReportedRename};
use crate::host::{EventSource, Host, WatchEvent, WatchEventKind};
use crate::local::disk::Kind;
use crate::local::editors;
use crate::local::filter::Selection;

/// What has happened since the last poll.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct News {
    pub is_change: bool,
    /// Something was deleted or moved away.
    pub is_loss: bool,
}

/// After lost events, anything may be gone.
fn is_loss(event: &WatchEvent) -> bool {
    use WatchEventKind::{Ended, Overflow, Removed};
    matches!(event.kind, Removed | Overflow | Ended)
}

fn opens_or_closes_document(event: &WatchEvent) -> bool {
    matches!(event.kind, WatchEventKind::Created | WatchEventKind::Removed)
        && event.name.file_name().is_some_and(|it| editors::is_lock_file(&it.to_string_lossy()))
}

/// The bookkeeping that depends on the kind of source. See [`Watcher`] for the methods.
trait Watches: Send {
    /// Records an event. Returns whether it may be about a synced item.
    fn record(&mut self, selection: &Selection, event: &WatchEvent) -> bool;
    /// Returns the tree's path for an event that has a name.
    fn path_of(&self, event: &WatchEvent) -> Option<String>;
    /// Returns what is at a path now. Only a late source is asked.
    fn lookup(&self, _path: &str) -> Option<Kind> {
        None
    }
    /// Returns whether the root was just found to have left its path without an event.
    fn poll_root(&mut self) -> bool {
        false
    }
    fn take_changed(&mut self) -> Option<BTreeSet<String>>;
    fn forget(&mut self);
    fn is_full(&self) -> bool;
    fn watch(&mut self, path: &str, folder: &Path) -> bool;
    fn unwatch(&mut self, path: &str);
    fn retain(&mut self, is_kept: &dyn Fn(&str) -> bool);
}

/// Watches a folder and all that is selected in it.
pub struct Watcher {
    source: Arc<dyn EventSource>,
    known: Mutex<Known>,
    /// Wakes a waiting task whose events another task has taken from the source.
    drained: Notify,
}

struct Known {
    activity: Activity,
    watches: Box<dyn Watches>,
    /// The selection of the last scan.
    selection: Selection,
    /// Something changed since the last scan began.
    has_changes: bool,
    renames: Renames,
}

impl Watcher {
    /// # Errors
    /// The user has too many event queues.
    pub fn new(host: &Host, policy: NamePolicy) -> io::Result<Self> {
        Ok(Self::with_source(host, policy, host.files().events()?.into()))
    }

    pub fn with_source(host: &Host, policy: NamePolicy, source: Arc<dyn EventSource>) -> Self {
        let watches: Box<dyn Watches> = if source.is_late() {
            Box::new(TreeWatch::new(host.clone(), Arc::clone(&source), policy))
        } else {
            Box::new(FolderWatches::new(Arc::clone(&source), policy))
        };
        let activity = Activity::new(source.is_late());
        let (selection, renames) = Default::default();
        let known = Known { activity, watches, selection, has_changes: false, renames };
        Self { source, known: Mutex::new(known), drained: Notify::new() }
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether a scan can see a change before its event arrives.
    pub fn is_late(&self) -> bool {
        self.source.is_late()
    }

    /// Waits until [`Self::news`] may have something to report.
    pub async fn ready(&self) {
        self.source.ready().await;
    }

    /// Returns what has happened since the last call.
    pub fn news(&self) -> News {
        let known = &mut *self.known();
        let mut news = News::default();
        for event in self.source.drain() {
            known.renames.follow(&*known.watches, &event);
            if known.watches.record(&known.selection, &event) {
                news.is_change = true;
                news.is_loss |= is_loss(&event);
                let is_named =
                    event.kind != WatchEventKind::Overflow && event.name != Path::new("");
                known.activity.record(&event, known.watches.path_of(&event).filter(|_| is_named));
            } else {
                known.activity.record_unsynced(&event);
                news.is_change |= opens_or_closes_document(&event);
            }
        }
        if news.is_change {
            known.has_changes = true;
            self.drained.notify_waiters();
        }
        news
    }

    /// Takes the queued events, and dates those that have no time yet.
    fn known_at(&self, now: Instant) -> MutexGuard<'_, Known> {
        self.news();
        let mut known = self.known();
        let Known { activity, watches, .. } = &mut *known;
        activity.advance(now, |path| watches.lookup(path));
        known
    }

    /// Returns the files whose uploads should wait, because a program is still writing them or
    /// saves them several times a second. After ten seconds, a file is left out for one round.
    pub fn busy_paths(&self, now: Instant) -> BTreeSet<String> {
        self.known_at(now).activity.busy_paths(now)
    }

    /// Whether something has changed since the last scan began.
    pub fn has_changes(&self) -> bool {
        self.news();
        let mut known = self.known();
        known.has_changes |= known.watches.poll_root();
        known.has_changes
    }

    /// Like [`Self::has_changes`], without the files that the engine itself wrote or removed.
    pub fn has_foreign_change(&self) -> bool {
        self.news();
        self.known().activity.has_foreign_change()
    }

    /// Returns the renames that were reported, and that [`Self::forget_rename`] has not ended.
    pub(crate) fn renames(&self) -> Vec<ReportedRename> {
        let known = &mut *self.known();
        known.renames.list(&*known.watches)
    }

    pub(crate) fn rule_out(&self, rename: &ReportedRename, earlier: &EarlierPlace) {
        self.known().renames.log.rule_out(&rename.place, &earlier.place);
    }

    pub(crate) fn forget_rename(&self, rename: &ReportedRename) {
        self.known().renames.log.forget(&rename.place);
    }

    /// Makes the next scan list every folder.
    pub fn forget(&self) {
        self.known().watches.forget();
    }

    /// Whether changes may go unreported, as when no watches are left.
    pub fn is_full(&self) -> bool {
        self.known().watches.is_full()
    }

    /// Starts a scan. Returns the folders that it must list, or `None` for all.
    pub fn begin(&self, selection: &Selection) -> Option<BTreeSet<String>> {
        self.news();
        let mut known = self.known();
        (known.has_changes, known.selection) = (false, selection.clone());
        known.activity.begin_scan();
        known.watches.take_changed()
    }

    /// Ends a scan. Returns whether no change was reported during it.
    pub fn end(&self) -> bool {
        !self.has_changes()
    }

    /// Watches a folder, which is `path` in the tree. Returns whether its changes will be reported.
    pub fn watch(&self, path: &str, folder: &Path) -> bool {
        self.known().watches.watch(path, folder)
    }

    /// Stops watching the folder that was at `path`.
    pub(super) fn unwatch(&self, path: &str) {
        self.known().watches.unwatch(path);
    }

    /// Stops watching all paths but those that `is_kept` accepts.
    pub(super) fn retain(&self, is_kept: impl Fn(&str) -> bool) {
        self.known().watches.retain(&is_kept);
    }
}
