//! A simulated computer for the sync client: file system, watcher, kills and power loss.
//!
//! A [`SimMachine`] has one journalling file system. The sync engine reaches it through a
//! [`Process`], which can die before any operation, and a test through a [`User`], whose actions
//! are durable at once. A seed decides what a power loss keeps and which events are late or lost.
//! Links, mounts and owners are not modelled, but all below a folder named `sync` has the limits of
//! a *synced volume*, such as a memory stick or a network drive.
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

use api_sync_engine::host::Platform;
use node_world::World;
use simulator_world::Chance;

pub use crate::events::WatchFaults;
use crate::kernel::Kernel;
pub use crate::process::{Operation, Process};
pub use crate::user::{HeldFile, User};

/// The modification times that a process can set. Others fail with `InvalidInput`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TimeLimits {
    #[default]
    None,
    /// After the start of 1601.
    Ntfs,
    /// From 1980 to 2107.
    Fat,
}

impl TimeLimits {
    pub fn allows(self, millis: i64) -> bool {
        match self {
            Self::None => true,
            Self::Ntfs => millis > -11_644_473_600_000,
            Self::Fat => (315_532_800_000..4_354_819_200_000).contains(&millis),
        }
    }
}

/// The kind of machine. The default is Linux with exact times and unique inode numbers.
#[derive(Clone, Copy, Debug, Default)]
pub struct MachineOptions {
    pub folds_case: bool,
    /// With `folds_case`, `Straße` and `Strasse` are one name too, as on APFS.
    pub folds_fully: bool,
    /// With `folds_case`, another spelling of a name has another inode, as on exFAT through FUSE.
    pub numbers_spellings: bool,
    /// Those of the synced volume.
    pub time_limits: TimeLimits,
    /// On the synced volume, locking a file fails with `Unsupported`.
    pub lacks_locks: bool,
    /// Files can become cloud placeholders without local content: see [`User::evict`].
    pub has_placeholders: bool,
    /// There is no sync of a volume, but one flush covers all files that were written back. The
    /// quick test for writers can be a second old.
    pub is_macos: bool,
    /// A new item gets the lowest free inode number, as on ext4.
    pub reuses_inodes: bool,
    pub lacks_birth_times: bool,
    /// Nothing says which two events are one rename. Late events never say that.
    pub splits_renames: bool,
    /// The granularity of file times. If it is zero, no two changes have the same time.
    pub time_step: Duration,
    /// Open files are locked, read-only items cannot be removed, and long names have 8.3 aliases.
    /// There is no exchange and no executable bit.
    pub is_windows: bool,
    /// If it is zero, watches behave like inotify. Otherwise they are recursive and late.
    pub event_delay_max: Duration,
}

impl MachineOptions {
    /// Draws a machine that resembles Linux, macOS or Windows.
    pub fn draw(chance: &Chance) -> Self {
        let system = Self::draw_system(chance);
        let is_macos = system.folds_case && !system.is_windows;
        let time_limits = match (system.is_windows, chance.happens(0.4)) {
            (false, _) => TimeLimits::None,
            (true, false) => TimeLimits::Ntfs,
            (true, true) => TimeLimits::Fat,
        };
        Self {
            is_macos,
            folds_fully: is_macos && chance.happens(0.8),
            time_limits,
            lacks_locks: chance.happens(0.2),
            has_placeholders: system.folds_case && chance.happens(0.5),
            ..system
        }
    }

    pub fn platform(&self) -> Platform {
        match (self.is_windows, self.is_macos) {
            (true, _) => Platform::Windows,
            (false, true) => Platform::MacOs,
            (false, false) => Platform::Linux,
        }
    }

    /// Returns what two names or paths have in common if this machine treats them as one.
    pub fn name_key(&self, name: &str) -> String {
        match (self.folds_case, self.folds_fully) {
            (false, _) => name.to_owned(),
            (true, false) => name.to_lowercase(),
            (true, true) => name.to_lowercase().to_uppercase().to_lowercase(),
        }
    }

    fn draw_system(chance: &Chance) -> Self {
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

    /// Gives the items below a folder each other's inode numbers, as a new mount of exFAT may.
    pub fn renumber(&self, folder: &std::path::Path, chance: &Chance) {
        self.kernel().tree.renumber(folder, chance);
    }

    /// Limits the bytes that processes can add from now on. A [`User`] is never limited.
    pub fn set_free_bytes(&self, free: Option<u64>) {
        let mut kernel = self.kernel();
        kernel.capacity = free.map(|free| free.saturating_add(kernel.tree.used_bytes()));
    }

    pub fn set_watch_faults(&self, faults: WatchFaults) {
        self.kernel().events.faults = faults;
    }

    fn kernel(&self) -> MutexGuard<'_, Kernel> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
