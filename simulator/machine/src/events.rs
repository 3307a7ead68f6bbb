//! Simulated file system notifications for the sync client. Events are delayed, merged and dropped,
//! but never reordered.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use api_sync_engine::host::{EventSource, WatchEvent, WatchEventKind, WatchId};
use node_world::{Instant, World};
use simulator_world::Chance;
use tokio::sync::Notify;

use crate::process::{Operation, Process, ProcessId};
use crate::tree::{ItemId, Link, Tree};

/// The default of Linux.
const QUEUED_MAX: usize = 16_384;

/// Probabilities for each event.
#[derive(Clone, Copy, Debug, Default)]
pub struct WatchFaults {
    /// The event and those in the queue are lost, and an overflow is reported.
    pub overflow: f64,
    /// The event is lost without notice, as on a network drive.
    pub silent_loss: f64,
}

#[derive(Default)]
pub(crate) struct EventQueue {
    pub(crate) owner: ProcessId,
    watches: BTreeMap<ItemId, WatchId>,
    /// Each event with the earliest time of its delivery. None overtakes another.
    events: VecDeque<(Instant, WatchEvent)>,
    arrival: Arc<Notify>,
}

impl EventQueue {
    fn push(&mut self, due: Instant, event: WatchEvent) {
        if self.events.back().is_none_or(|(_, last)| *last != event) {
            self.events.push_back((due, event));
            self.arrival.notify_waiters();
        }
    }

    fn overflow(&mut self, now: Instant) {
        self.events.clear();
        let (folder, name) = Default::default();
        let kind = WatchEventKind::Overflow;
        self.push(now, WatchEvent { folder, name, is_folder: false, kind, rename: 0 });
    }
}

pub(crate) struct Events {
    pub(crate) queues: BTreeMap<u64, EventQueue>,
    pub(crate) faults: WatchFaults,
    /// The number of renames so far, and whether the events that are raised now are those of one.
    renames: u32,
    is_renaming: bool,
    clock: World,
    chance: Chance,
    delay_max: Duration,
}

impl Events {
    pub(crate) fn new(clock: World, seed: u64, delay_max: Duration) -> Self {
        let (queues, faults) = Default::default();
        let chance = Chance::new(seed, "watch events");
        Self { queues, faults, renames: 0, is_renaming: false, clock, chance, delay_max }
    }

    fn is_late(&self) -> bool {
        !self.delay_max.is_zero()
    }

    /// Reports a change under the item's current name.
    pub(crate) fn raise(&mut self, tree: &Tree, item: ItemId, kind: WatchEventKind) {
        if let Some(link) = tree[item].link.as_ref().filter(|_| !tree[item].content.is_database) {
            self.raise_at(tree, item, link, kind);
        }
    }

    /// Reports both names of an item that is about to move. A late source does not pair them.
    pub(crate) fn raise_rename(&mut self, tree: &Tree, item: ItemId, to: &Link) {
        let is_paired = !self.is_late() && !tree.options.splits_renames;
        (self.renames, self.is_renaming) = (self.renames + 1, is_paired);
        self.raise(tree, item, WatchEventKind::Removed);
        self.raise_at(tree, item, to, WatchEventKind::MovedIn);
        self.is_renaming = false;
    }

    pub(crate) fn raise_at(&mut self, tree: &Tree, item: ItemId, at: &Link, kind: WatchEventKind) {
        let mut name = PathBuf::from(&at.name);
        if !self.is_late() {
            return self.deliver(at.folder, &name, tree[item].is_folder, kind);
        }
        let kind = match kind {
            WatchEventKind::Closed => return,
            WatchEventKind::MovedIn => WatchEventKind::Removed,
            other => other,
        };
        for folder in tree.ancestors(at.folder) {
            self.deliver(folder, &name, false, kind);
            name = Path::new(tree[folder].name()).join(name);
        }
    }

    /// Reports to a folder's own watches that it was moved or removed.
    pub(crate) fn raise_departure(&mut self, folder: ItemId, is_removed: bool) {
        if !self.is_late() {
            self.deliver(folder, Path::new(""), false, WatchEventKind::Attributes);
        }
        if is_removed {
            self.deliver(folder, Path::new(""), false, WatchEventKind::Ended);
        }
    }

    fn deliver(&mut self, watched: ItemId, name: &Path, is_folder: bool, kind: WatchEventKind) {
        let rename = if self.is_renaming { self.renames } else { 0 };
        for queue in self.queues.values_mut() {
            let Some(&folder) = queue.watches.get(&watched) else { continue };
            if queue.events.len() >= QUEUED_MAX || self.chance.happens(self.faults.overflow) {
                queue.overflow(self.clock.now());
            } else if !self.chance.happens(self.faults.silent_loss) {
                let delay = self.chance.range(0..self.delay_max.as_micros() as u64);
                let due = self.clock.now().after(Duration::from_micros(delay));
                queue.push(
                    due,
                    WatchEvent { folder, name: name.to_owned(), is_folder, kind, rename },
                );
            }
        }
    }
}

/// A process's end of an event queue.
pub(crate) struct SimEventSource {
    process: Process,
    id: u64,
    clock: World,
    arrival: Arc<Notify>,
}

impl SimEventSource {
    pub(crate) fn open(process: &Process) -> io::Result<Self> {
        let mut kernel = process.enter(Operation::read("events", Path::new("/")))?;
        let queue = EventQueue { owner: process.id, ..EventQueue::default() };
        let (id, arrival) = (kernel.next_id(), Arc::clone(&queue.arrival));
        kernel.events.queues.insert(id, queue);
        Ok(Self { process: process.clone(), id, clock: kernel.events.clock.clone(), arrival })
    }

    /// Returns `None` if the process is dead.
    fn with_queue<T>(&self, work: impl FnOnce(&mut EventQueue) -> T) -> Option<T> {
        self.process.machine.kernel().events.queues.get_mut(&self.id).map(work)
    }
}

impl EventSource for SimEventSource {
    fn is_late(&self) -> bool {
        self.process.machine.kernel().events.is_late()
    }

    fn watch(&self, folder: &Path) -> io::Result<WatchId> {
        let mut kernel = self.process.enter(Operation::read("watch", folder))?;
        let (folder, new) = (kernel.tree.find_folder(folder)?, WatchId(kernel.next_id() as i32));
        let queue = kernel.events.queues.get_mut(&self.id).expect("its process is alive");
        Ok(*queue.watches.entry(folder).or_insert(new))
    }

    fn unwatch(&self, watch: WatchId) {
        self.with_queue(|queue| queue.watches.retain(|_, id| *id != watch));
    }

    fn drain(&self) -> Vec<WatchEvent> {
        let now = self.clock.now();
        let take = |queue: &mut EventQueue| {
            let count = queue.events.iter().take_while(|(due, _)| *due <= now).count();
            queue.events.drain(..count).map(|(_, event)| event).collect()
        };
        self.with_queue(take).unwrap_or_default()
    }

    fn ready(&self) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        Box::pin(async {
            loop {
                let arrival = self.arrival.notified();
                match self.with_queue(|queue| Some(queue.events.front()?.0)).flatten() {
                    Some(due) => return self.clock.sleep(due.since(self.clock.now())).await,
                    None => arrival.await,
                }
            }
        })
    }
}

impl Drop for SimEventSource {
    fn drop(&mut self) {
        self.process.machine.kernel().events.queues.remove(&self.id);
    }
}
