//! A simulated computer for the sync client: file system, watcher, kills and power loss.
//!
//! A [`SimMachine`] has one journalling file system. The sync engine reaches it through a
//! [`Process`], which can die before any operation, and a test through a [`User`], whose actions
//! are durable at once. A seed decides what a power loss keeps and which events are late or lost.
//! Links, mounts and owners are not modelled.
//!
//! Never here: sync logic, real time, real files.

mod content;
mod events;
mod file_system;
mod kernel;
mod process;
mod tree;
mod user;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use node_world::World;
use simulator_world::Chance;

pub use crate::events::WatchFaults;
use crate::kernel::Kernel;
pub use crate::process::{Operation, Process};
pub use crate::user::{HeldFile, User};

/// The kind of machine. The default is Linux with exact times and unique inode numbers.
#[derive(Clone, Copy, Debug, Default)]
pub struct MachineOptions {
    pub folds_case: bool,
    /// A new item gets the lowest free inode number, as on ext4.
    pub reuses_inodes: bool,
    pub lacks_birth_times: bool,
    /// The granularity of file times. If it is zero, no two changes have the same time.
    pub time_step: Duration,
    /// Held files are locked, read-only items cannot be removed, and long names have 8.3
    /// aliases. There is no exchange and no executable bit.
    pub is_windows: bool,
    /// If it is zero, watches behave like inotify. Otherwise they are recursive and late.
    pub event_delay_max: Duration,
}

impl MachineOptions {
    /// Draws a machine that resembles Linux, macOS or Windows.
    pub fn draw(chance: &Chance) -> Self {
        let time_step = Duration::from_millis([0, 4, 16, 1_000][chance.range(0..4) as usize]);
        let plain = Self { time_step, ..Self::default() };
        if chance.happens(0.5) {
            let reuses_inodes = chance.happens(0.7);
            return Self { reuses_inodes, lacks_birth_times: chance.happens(0.2), ..plain };
        }
        let event_delay_max = Duration::from_millis(chance.range(1..300));
        Self { folds_case: true, is_windows: chance.happens(0.5), event_delay_max, ..plain }
    }
}

/// A computer, which outlasts its processes. Clones share it.
#[derive(Clone)]
pub struct SimMachine(Arc<Mutex<Kernel>>);

impl SimMachine {
    /// Uses only the time of `clock`, which goes on after its node has been killed.
    pub fn new(clock: World, seed: u64, options: MachineOptions) -> Self {
        Self(Arc::new(Mutex::new(Kernel::new(clock, seed, options))))
    }

    pub fn start(&self) -> Process {
        Process::start(self.clone())
    }

    pub fn user(&self) -> User {
        User(self.clone())
    }

    /// Kills all processes, closes all held files, and loses some of what was not synced.
    pub fn lose_power(&self) {
        let processes = self.kernel().lose_power();
        processes.into_values().for_each(process::ProcessState::announce_death);
    }

    /// Limits the bytes that processes can add from now on. A [`User`] is never limited.
    pub fn set_free_bytes(&self, free: Option<u64>) {
        let mut kernel = self.kernel();
        kernel.capacity = free.map(|free| free.saturating_add(kernel.tree.used_bytes()));
    }

    pub fn set_watch_faults(&self, faults: WatchFaults) {
        self.kernel().events.faults = faults;
    }

    /// Replaces the queued events of every watcher with an overflow.
    pub fn overflow_watchers(&self) {
        self.kernel().events.overflow();
    }

    fn kernel(&self) -> MutexGuard<'_, Kernel> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
