//! The operating system's file events.
//!
//! Linux uses inotify directly, because the thread of the `notify` crate would make events late.

#[cfg(target_os = "linux")]
mod inotify;
#[cfg(any(test, not(target_os = "linux")))]
mod portable;

use std::io;
use std::path::PathBuf;

use api_sync_engine::host::{EventSource, WatchEvent, WatchEventKind, WatchId};

/// More events than this in memory count as an overflow.
const EVENTS_MAX: usize = 65_536;

#[cfg(target_os = "linux")]
pub(super) fn source() -> io::Result<Box<dyn EventSource>> {
    Ok(Box::new(inotify::Inotify::new()?))
}

#[cfg(not(target_os = "linux"))]
pub(super) fn source() -> io::Result<Box<dyn EventSource>> {
    Ok(Box::<portable::RecursiveSource>::default())
}

/// Returns an event that is about no single item.
fn unnamed(folder: WatchId, kind: WatchEventKind) -> WatchEvent {
    WatchEvent { folder, name: PathBuf::new(), is_folder: true, kind, rename: 0 }
}

fn push(events: &mut Vec<WatchEvent>, event: WatchEvent) {
    if events.len() >= EVENTS_MAX {
        events.retain(|it| it.kind == WatchEventKind::Ended);
        events.truncate(EVENTS_MAX / 2);
        events.push(unnamed(event.folder, WatchEventKind::Overflow));
    }
    if events.last() != Some(&event) {
        events.push(event);
    }
}
