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
use notify::event::ModifyKind;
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

fn convert(folder: WatchId, root: &Path, event: notify::Result<Event>) -> Vec<WatchEvent> {
    let Ok(event) = event else { return vec![unnamed(folder, WatchEventKind::Ended)] };
    let kind = match event.kind {
        _ if event.need_rescan() => return vec![unnamed(folder, WatchEventKind::Overflow)],
        EventKind::Create(_) => WatchEventKind::Created,
        EventKind::Remove(_) | EventKind::Modify(ModifyKind::Name(_)) => WatchEventKind::Removed,
        EventKind::Modify(ModifyKind::Metadata(_)) => WatchEventKind::Attributes,
        _ => WatchEventKind::Written,
    };
    let events = event.paths.iter().map(|path| match path.strip_prefix(root) {
        Ok(name) => WatchEvent { folder, name: name.to_owned(), is_folder: false, kind },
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
        let handler = move |event: notify::Result<Event>| {
            convert(id, &root, event).into_iter().for_each(|it| push(&mut lock(&events), it));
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
