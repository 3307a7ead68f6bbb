//! One inotify queue, with a watch for each folder.

use std::ffi::OsStr;
use std::io;
use std::mem::MaybeUninit;
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use api_sync_engine::host::{EventSource, WatchEvent, WatchEventKind, WatchId};
use futures_util::future::BoxFuture;
use rustix::fs::inotify::{self, CreateFlags, Event, ReadFlags, Reader, WatchFlags};
use rustix::io::Errno;
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

/// One read takes a few hundred events.
const BUFFER: usize = 16 << 10;

const KINDS: [(ReadFlags, WatchEventKind); 8] = [
    (ReadFlags::QUEUE_OVERFLOW, WatchEventKind::Overflow),
    (ReadFlags::IGNORED, WatchEventKind::Ended),
    (ReadFlags::CREATE, WatchEventKind::Created),
    (ReadFlags::MODIFY, WatchEventKind::Written),
    (ReadFlags::CLOSE_WRITE, WatchEventKind::Closed),
    (ReadFlags::MOVED_TO, WatchEventKind::MovedIn),
    (ReadFlags::MOVED_FROM, WatchEventKind::Removed),
    (ReadFlags::DELETE, WatchEventKind::Removed),
];

pub(super) struct Inotify(OwnedFd);

impl Inotify {
    pub(super) fn new() -> io::Result<Self> {
        Ok(Self(inotify::init(CreateFlags::NONBLOCK | CreateFlags::CLOEXEC)?))
    }

    /// Each waiter registers its own descriptor, so that none clears another's readiness.
    #[expect(unsafe_code, reason = "tokio has no safe way to register a descriptor")]
    async fn readable(&self) -> io::Result<()> {
        let queue = self.0.try_clone()?;
        // SAFETY: an `OwnedFd` keeps its one descriptor open until it is dropped.
        let queue = unsafe { AsyncFd::register_with_interest(queue, Interest::READABLE) }?;
        queue.readable().await.map(drop)
    }
}

fn convert(event: &Event<'_>) -> WatchEvent {
    let kind = KINDS.iter().find(|(flag, _)| event.events().contains(*flag));
    WatchEvent {
        folder: WatchId(event.wd()),
        name: OsStr::from_bytes(event.file_name().unwrap_or_default().to_bytes()).into(),
        is_folder: event.events().contains(ReadFlags::ISDIR),
        kind: kind.map_or(WatchEventKind::Attributes, |(_, kind)| *kind),
        rename: event.cookie(),
    }
}

impl EventSource for Inotify {
    fn is_late(&self) -> bool {
        false
    }

    fn watch(&self, folder: &Path) -> io::Result<WatchId> {
        let flags = WatchFlags::CREATE
            | WatchFlags::DELETE
            | WatchFlags::MOVED_FROM
            | WatchFlags::MOVED_TO
            | WatchFlags::MODIFY
            | WatchFlags::CLOSE_WRITE
            | WatchFlags::ATTRIB
            | WatchFlags::DELETE_SELF
            | WatchFlags::MOVE_SELF
            | WatchFlags::ONLYDIR
            | WatchFlags::DONT_FOLLOW;
        Ok(WatchId(inotify::add_watch(&self.0, folder, flags)?))
    }

    fn unwatch(&self, watch: WatchId) {
        // The kernel has already removed the watch of a deleted folder.
        let _ = inotify::remove_watch(&self.0, watch.0);
    }

    fn drain(&self) -> Vec<WatchEvent> {
        let mut buffer = [MaybeUninit::uninit(); BUFFER];
        let (mut reader, mut events) = (Reader::new(&self.0, &mut buffer), Vec::new());
        loop {
            match reader.next() {
                Ok(event) => super::push(&mut events, convert(&event)),
                Err(Errno::INTR) => {}
                Err(_) => return events,
            }
        }
    }

    #[expect(clippy::disallowed_methods, reason = "real events arrive in real time")]
    fn ready(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            if let Err(error) = self.readable().await {
                tracing::debug!(%error, "cannot wait for file events, so they are polled");
                tokio::time::sleep(std::time::Duration::from_millis(500)).await;
            }
        })
    }
}
