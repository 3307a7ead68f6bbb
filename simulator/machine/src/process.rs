//! The sync client's process on a simulated computer. A test can interrupt or kill it before any
//! file operation, and a dead process changes nothing.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, MutexGuard};

use crate::SimMachine;
use crate::kernel::Kernel;

pub(crate) type ProcessId = u64;
type Hook = Arc<dyn Fn(&Operation<'_>) + Send + Sync>;

/// A call that a process is about to make. Of an open database, only syncs and locks count: the
/// order of its reads and writes differs between runs.
#[derive(Clone, Copy, Debug)]
pub struct Operation<'a> {
    /// The name of the trait's method.
    pub name: &'static str,
    /// For an open file, the path at which it was opened.
    pub path: &'a Path,
    /// The second path of a rename, an exchange or a copy.
    pub target: Option<&'a Path>,
    pub is_change: bool,
}

impl<'a> Operation<'a> {
    pub(crate) fn read(name: &'static str, path: &'a Path) -> Self {
        Self { name, path, target: None, is_change: false }
    }

    pub(crate) fn change(name: &'static str, path: &'a Path) -> Self {
        Self { name, path, target: None, is_change: true }
    }

    pub(crate) fn to(self, target: &'a Path) -> Self {
        Self { target: Some(target), ..self }
    }

    fn changes_below(&self, top: &Path) -> bool {
        self.is_change && self.target.into_iter().chain([self.path]).any(|it| it.starts_with(top))
    }
}

struct KillCountdown {
    left: u64,
    /// Only changes below this path count.
    below: PathBuf,
}

#[derive(Default)]
pub(crate) struct ProcessState {
    countdown: Option<KillCountdown>,
    hook: Option<Hook>,
    on_death: Vec<Box<dyn FnOnce() + Send>>,
}

impl ProcessState {
    pub(crate) fn announce_death(self) {
        self.on_death.into_iter().for_each(|callback| callback());
    }

    /// Counts an operation, and returns whether the process lives to perform it.
    fn admit(&mut self, operation: &Operation<'_>) -> bool {
        let Some(countdown) = &mut self.countdown else { return true };
        if operation.changes_below(&countdown.below) {
            let Some(left) = countdown.left.checked_sub(1) else { return false };
            countdown.left = left;
        }
        true
    }
}

/// The engine's `FileSystem`. Clones share it. Callbacks may use the machine.
#[derive(Clone)]
pub struct Process {
    pub(crate) machine: SimMachine,
    pub(crate) id: ProcessId,
}

impl Process {
    pub(crate) fn start(machine: SimMachine) -> Self {
        let id = machine.kernel().next_id();
        machine.kernel().processes.insert(id, ProcessState::default());
        Self { machine, id }
    }

    /// Closes its files and watches. Its later operations fail and have no effect.
    pub fn kill(&self) {
        let state = self.machine.kernel().kill(self.id);
        if let Some(state) = state {
            state.announce_death();
        }
    }

    pub fn is_alive(&self) -> bool {
        self.machine.kernel().processes.contains_key(&self.id)
    }

    /// Lets it make this many more changes below a path. It dies in place of the next one.
    pub fn kill_after_changes(&self, changes: u64, below: impl AsRef<Path>) {
        let below = below.as_ref().to_owned();
        self.with_state(|it| it.countdown = Some(KillCountdown { left: changes, below }));
    }

    pub fn on_death(&self, callback: impl FnOnce() + Send + 'static) {
        self.with_state(|it| it.on_death.push(Box::new(callback)));
    }

    /// Replaces the function that runs before each operation. It is dropped when the process dies.
    pub fn before_operation(&self, hook: impl Fn(&Operation<'_>) + Send + Sync + 'static) {
        self.with_state(|it| it.hook.replace(Arc::new(hook)));
    }

    fn with_state<T>(&self, work: impl FnOnce(&mut ProcessState) -> T) -> Option<T> {
        let mut kernel = self.machine.kernel();
        Some(work(kernel.processes.get_mut(&self.id)?))
    }

    /// Starts an operation, unless the process is dead or dies now.
    pub(crate) fn enter(&self, operation: Operation<'_>) -> io::Result<MutexGuard<'_, Kernel>> {
        if let Some(hook) = self.with_state(|it| it.hook.clone()).flatten() {
            hook(&operation);
        }
        if self.with_state(|it| it.admit(&operation)) == Some(true) {
            return Ok(self.machine.kernel());
        }
        self.kill();
        Err(io::Error::other("the process has ended"))
    }
}
