//! Recursive watches through `notify`: FSEvents on macOS, `ReadDirectoryChangesW` on Windows.
//!
//! Only the root is held open, and with all sharing, so it and the folders in it can be renamed.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicI32, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use api_sync_engine::host::{EventSource, WatchEvent, WatchEventKind, WatchId};
use futures_util::future::BoxFuture;
use notify::event::{ModifyKind, RenameMode};
use notify::{Config, Event, EventKind, EventKindMask, RecommendedWatcher, RecursiveMode, Watcher};
use tokio::sync::Notify;

use super::{push, unnamed};

#[derive(Default)]
pub(crate) struct RecursiveSource {
    /// Never locked together with `events`: dropping a watch waits for its event handler.
    watches: Mutex<BTreeMap<WatchId, RecommendedWatcher>>,
    next_id: AtomicI32,
    events: Arc<Mutex<Vec<WatchEvent>>>,
    arrived: Arc<Notify>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Numbers renames. Windows reports the new name right after the old one; macOS does not pair them.
#[derive(Default)]
struct RenameNumbers {
    last: u32,
    is_open: bool,
}

impl RenameNumbers {
    fn of(&mut self, kind: EventKind) -> u32 {
        let is = |mode| kind == EventKind::Modify(ModifyKind::Name(mode));
        let was_open = std::mem::replace(&mut self.is_open, is(RenameMode::From));
        self.last = self.last.wrapping_add(self.is_open.into());
        if self.is_open || was_open && is(RenameMode::To) { self.last } else { 0 }
    }
}

fn convert(
    (folder, root): (WatchId, &Path),
    renames: &mut RenameNumbers,
    event: notify::Result<Event>,
) -> Vec<WatchEvent> {
    let Ok(event) = event else { return vec![unnamed(folder, WatchEventKind::Ended)] };
    let kind = match event.kind {
        _ if event.need_rescan() => return vec![unnamed(folder, WatchEventKind::Overflow)],
        EventKind::Create(_) => WatchEventKind::Created,
        EventKind::Remove(_) | EventKind::Modify(ModifyKind::Name(_)) => WatchEventKind::Removed,
        EventKind::Modify(ModifyKind::Metadata(_)) => WatchEventKind::Attributes,
        _ => WatchEventKind::Written,
    };
    let rename = renames.of(event.kind);
    let events = event.paths.iter().map(|path| match path.strip_prefix(root) {
        Ok(name) => WatchEvent { folder, name: name.to_owned(), is_folder: false, kind, rename },
        Err(_) => unnamed(folder, WatchEventKind::Ended),
    });
    events.collect()
}

impl EventSource for RecursiveSource {
    fn is_late(&self) -> bool {
        true
    }

    fn watch(&self, folder: &Path) -> io::Result<WatchId> {
        let (id, root) = (WatchId(self.next_id.fetch_add(1, Ordering::Relaxed)), folder.to_owned());
        let (events, arrived) = (Arc::clone(&self.events), Arc::clone(&self.arrived));
        let mut renames = RenameNumbers::default();
        let handler = move |event: notify::Result<Event>| {
            let converted = convert((id, &root), &mut renames, event);
            converted.into_iter().for_each(|it| push(&mut lock(&events), it));
            arrived.notify_waiters();
        };
        let config =
            Config::default().with_follow_symlinks(false).with_event_kinds(EventKindMask::CORE);
        let mut watch = RecommendedWatcher::new(handler, config).map_err(io::Error::other)?;
        watch.watch(folder, RecursiveMode::Recursive).map_err(io::Error::other)?;
        lock(&self.watches).insert(id, watch);
        Ok(id)
    }

    fn unwatch(&self, watch: WatchId) {
        lock(&self.watches).remove(&watch);
    }

    fn drain(&self) -> Vec<WatchEvent> {
        std::mem::take(&mut lock(&self.events))
    }

    fn ready(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            let arrived = self.arrived.notified();
            if lock(&self.events).is_empty() {
                arrived.await;
            }
        })
    }
}

#[cfg(test)]
#[expect(clippy::disallowed_methods, reason = "the test acts as the user, on real files")]
mod tests {
    use std::fs;
    use std::sync::Arc;

    use api_sync_engine::local::filter::Selection;
    use api_sync_engine::local::watcher::Watcher;
    use node_base::{Duration, NamePolicy};

    use super::RecursiveSource;
    use crate::host;

    #[tokio::test]
    async fn a_deletion_in_a_subfolder_is_reported_also_by_a_renewed_watch() {
        let folder = tempfile::tempdir().expect("a folder");
        let root = host().absolute(folder.path()).expect("it exists");
        host().make_folder(&root.join("a")).expect("made");
        let watcher =
            Watcher::with_source(host(), NamePolicy::Portable, Arc::<RecursiveSource>::default());
        let names = ["a/first", "a/second"];
        names.iter().for_each(|name| fs::write(root.join(name), "x").expect("written"));
        for name in names {
            assert_eq!(watcher.begin(&Selection::default()), None);
            assert!(watcher.watch("", &root));
            assert!(watcher.end() && !watcher.is_full());
            host().remove_private(&root.join(name)).expect("removed");
            let loss = async {
                while !watcher.news().is_loss {
                    watcher.ready().await;
                }
            };
            let is_reported = tokio::time::timeout(Duration::from_secs(60), loss).await.is_ok();
            assert!(is_reported && watcher.has_changes(), "{name}");
            watcher.forget();
        }
    }

    #[cfg(target_os = "linux")]
    #[tokio::test]
    async fn the_recursive_source_conforms() {
        let (files, source) = (crate::NativeFileSystem, RecursiveSource::default());
        let root = tempfile::tempdir().unwrap();
        api_sync_engine::host::conformance::events(&files, &source, root.path()).await.unwrap();
    }
}
