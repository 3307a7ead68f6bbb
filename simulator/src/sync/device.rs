//! A simulated computer that runs the real sync engine on its folders, and starts it again
//! whenever it ends.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use api_sync_engine::Host;
use api_sync_engine::folder::{
    Action, Config, FilterChange, Folder, RemoteFolder, Report, SyncedFolder, stop_syncing, wipe,
};
use api_sync_engine::host::{Directories, HostConfig};
use node_base::{Duration, NodeId, ShareId};
use node_world::World;
use raft_meta::table::item::ItemId;
use simulator_machine::{MachineOptions, Operation, Process, SimMachine, WatchFaults};
use simulator_world::Chance;
use tokio::sync::Notify;

use super::script::{DeviceFault, Ending, Script, Trigger};
use super::user::Users;
use super::{HOME, NAMES, SYNCED, Tree, absolute, link};
use crate::client::Person;
use crate::cluster::Cluster;
use crate::options::Options;

/// Each device's tasks belong to a simulated node, numbered from here.
const FIRST_NODE: u64 = 2_001;
/// How often a user looks for deletions and moves to confirm.
const CONFIRM_EVERY: Duration = Duration::from_secs(1);

/// Returns the name of the device that runs as this node.
pub(crate) fn device_name(node: NodeId) -> Option<&'static str> {
    NAMES.get(node.0.checked_sub(FIRST_NODE)? as usize).copied()
}

/// A synced folder, which is at the top of [`SYNCED`]. Without a name, it is that folder itself.
#[derive(Clone, Copy)]
pub(super) struct Root {
    pub(super) name: &'static str,
    pub(super) share: ShareId,
    /// The shared item that it holds instead of the share.
    pub(super) item: Option<ItemId>,
}

/// Why a root is not running.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum StopReason {
    Paused,
    /// The user chose "Stop syncing".
    Stopped,
    /// The app has removed the files of a share that the user lost.
    Removed,
}

pub(super) struct Device {
    pub(super) index: usize,
    pub(super) cluster: Cluster,
    pub(super) person: Person,
    pub(super) machine: SimMachine,
    pub(super) options: MachineOptions,
    pub(super) chance: Chance,
    /// Whether it excludes as the desktop app does, which removes the local files. Otherwise it
    /// uses a pattern as the command line does, and they stay.
    unchecks: bool,
    state: Mutex<DeviceState>,
    changed: Notify,
}

#[derive(Default)]
pub(super) struct DeviceState {
    process: Option<Process>,
    pub(super) roots: Vec<Root>,
    /// Of the roots that have been set up.
    pub(super) folder_ids: Vec<String>,
    /// Of the roots that are running.
    pub(super) folders: BTreeMap<usize, Folder>,
    stop_reasons: BTreeMap<usize, StopReason>,
    /// The roots that must be added again before they run.
    detached: BTreeSet<usize>,
    /// The client is not started again.
    is_retired: bool,
    /// The current faults, by their number in the plan.
    pub(super) faults: BTreeMap<usize, DeviceFault>,
    /// How the process is ending, and for how many milliseconds it stays down.
    ending: Option<(Ending, u64)>,
    /// The excluded folder, which is in the first root.
    pub(super) excluded: Option<String>,
    /// Whether the next transfer stalls, to test that small changes overtake it.
    pub(super) stalls_next_transfer: bool,
    /// It has warned that it made an item private, because the item's restrictions were unknown.
    pub(super) has_private_items: bool,
    pub(super) has_user_changes: bool,
    /// Its watcher was stopped, or may have lost events.
    pub(super) has_missed_events: bool,
    /// The user answers each question about a move with no.
    pub(super) declines: bool,
    /// The items whose moves it has asked about.
    pub(super) asked: Vec<String>,
    /// The first write that it sent before its user had changed anything.
    pub(super) idle_write: Option<String>,
}

impl Device {
    pub(super) fn new(cluster: &Cluster, run: &Options, index: usize, person: Person) -> Self {
        let chance = Chance::new(run.seed, NAMES[index]);
        let mut options = MachineOptions::draw(&chance);
        // That script repeats a run with several shares, and expects the same result.
        if run.sync.is_some_and(|it| it.script == Some(Script::Comparison)) {
            // The result would depend on which numbers the client's own files have taken.
            options.reuses_inodes &= !options.lacks_birth_times;
            // A watcher pairs only the renames inside its own share.
            options.splits_renames = true;
        }
        let device = Self {
            index,
            cluster: cluster.clone(),
            person,
            machine: SimMachine::new(cluster.machine(), chance.range(0..u64::MAX), options),
            options,
            unchecks: chance.happens(0.5),
            chance,
            state: Mutex::default(),
            changed: Notify::new(),
        };
        device.note(format_args!("has {options:?}, unchecks: {}", device.unchecks));
        device
    }

    pub(super) fn make_folder(&self, name: &str) {
        self.machine.user().create_folders(absolute(name)).expect("no file has that name");
    }

    /// Syncs one more folder, as soon as the client can set it up.
    pub(super) fn add_root(&self, root: Root) {
        self.state().roots.push(root);
        if root.item.is_some() {
            self.changed.notify_one();
        }
    }

    pub(super) fn state(&self) -> MutexGuard<'_, DeviceState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn note(&self, what: fmt::Arguments<'_>) {
        self.cluster.note(format_args!("device {} {what}", NAMES[self.index]));
    }

    /// Returns everything below a folder of the machine.
    pub(super) fn tree(&self, root: &str) -> Tree {
        let text = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).into_owned();
        let entries = self.machine.user().tree(root).into_iter();
        entries.map(|(path, content)| (path, content.map(text))).collect()
    }

    /// Returns a root's report, unless its folder is not running.
    pub(super) fn report(&self, root: usize) -> Option<Report> {
        let state = self.state();
        let folder = state.folders.get(&root).filter(|_| state.ending.is_none())?;
        Some(folder.reports().borrow().clone())
    }

    /// Returns its machine as the client has seen it so far.
    pub(super) fn witnessed(&self) -> MachineOptions {
        let splits_renames = self.options.splits_renames || self.state().has_missed_events;
        MachineOptions { splits_renames, ..self.options }
    }

    pub(super) fn exclude(&self, path: Option<String>) {
        self.state().has_missed_events |= path.is_some();
        self.state().excluded = path;
        self.changed.notify_one();
    }

    pub(super) fn close(&self, root: usize, stop_reason: StopReason) {
        self.note(format_args!("closes root {root}: {stop_reason:?}"));
        self.state().stop_reasons.insert(root, stop_reason);
        self.state().has_missed_events = true;
        self.changed.notify_one();
    }

    pub(super) fn resume(&self, root: usize) {
        if self.state().stop_reasons.remove(&root).is_some() {
            self.note(format_args!("resumes root {root}"));
            self.changed.notify_one();
        }
    }

    pub(super) fn has_fault(&self, fault: DeviceFault) -> bool {
        self.state().faults.values().any(|current| *current == fault)
    }

    /// Begins a fault, or ends the one with this number.
    pub(super) fn set_fault(&self, number: usize, fault: Option<DeviceFault>) {
        match fault {
            Some(fault) => self.state().faults.insert(number, fault),
            None => self.state().faults.remove(&number),
        };
        self.state().has_missed_events |=
            matches!(fault, Some(DeviceFault::FullDisk | DeviceFault::WatcherOverflow));
        self.machine.set_free_bytes(self.has_fault(DeviceFault::FullDisk).then_some(0));
        let overflow = if self.has_fault(DeviceFault::WatcherOverflow) { 0.5 } else { 0.0 };
        self.machine.set_watch_faults(WatchFaults { overflow, ..WatchFaults::default() });
        self.trigger(Trigger::Now);
    }

    /// Stops the client if a fault waits for this moment, and returns whether it did.
    pub(super) fn trigger(&self, moment: Trigger) -> bool {
        let mut state = self.state();
        let due = state.faults.iter().find_map(|(number, fault)| match *fault {
            DeviceFault::Stop { how, when, down_ms } if when == moment => {
                Some((*number, how, down_ms))
            }
            _ => None,
        });
        let Some((number, how, down_ms)) = due else { return false };
        state.faults.remove(&number);
        let Some(process) = state.process.clone() else { return false };
        state.ending = Some((how, down_ms));
        drop(state);
        self.note(format_args!("stops: {how:?}"));
        match how {
            Ending::Graceful => self.changed.notify_one(),
            Ending::Kill => process.kill(),
            Ending::PowerLoss => self.machine.lose_power(),
        }
        true
    }

    /// Kills the client, which saves the time of closing its databases at the end of a run.
    pub(super) fn kill(&self) {
        self.state().is_retired = true;
        self.restart();
    }

    /// Kills the client. It starts again unless it is retired.
    pub(super) fn restart(&self) {
        let process = self.state().process.take();
        process.iter().for_each(Process::kill);
    }

    pub(super) async fn keep_running(self: Arc<Self>, users: Weak<Users>) {
        let (node, index) = (NodeId(FIRST_NODE + self.index as u64), self.index);
        while !self.state().is_retired {
            let (process, world) = (self.machine.start(), self.cluster.sim().world(node));
            let (sim, (died, death)) =
                (self.cluster.sim().clone(), tokio::sync::oneshot::channel());
            // It may die inside a database call, where dropping its other tasks would deadlock.
            process.on_death(move || {
                sim.pause(node);
                let _ = died.send(());
            });
            let users = users.clone();
            process.before_operation(move |operation| {
                if let Some(users) = users.upgrade() {
                    users.devices[index].before_operation(operation, &users);
                }
            });
            self.state().process = Some(process.clone());
            self.note(format_args!("starts"));
            drop(world.spawn(Box::pin(Arc::clone(&self).run(world.clone(), process))));
            let _ = death.await;
            self.cluster.sim().kill(node);
            let down_ms = {
                let mut state = self.state();
                (state.process, state.folders) = (None, BTreeMap::new());
                state.has_missed_events = true;
                state.ending.take().map_or(0, |(_, down_ms)| down_ms)
            };
            self.cluster.sleep(Duration::from_millis(down_ms)).await;
        }
    }

    fn before_operation(&self, operation: &Operation<'_>, users: &Users) {
        fn relative(path: &Path) -> Option<&str> {
            path.to_str()?.strip_prefix(SYNCED)?.strip_prefix('/')
        }
        self.trigger(Trigger::AfterChanges(0));
        let Some(path) = relative(operation.path) else { return };
        let target = operation.target.and_then(relative);
        let changes_tree = operation.target.is_some()
            || ["remove", "create_folder"].iter().any(|name| operation.name.starts_with(name));
        users.before_operation(self.index, [path, target.unwrap_or(path)], changes_tree);
        if operation.is_change {
            let target = target.or(operation.target.and_then(Path::to_str)).unwrap_or_default();
            self.note(format_args!("file {} {path} {target}", operation.name));
        }
        for fault in self.state().faults.values_mut().filter(|_| changes_tree) {
            if let DeviceFault::Stop { when: Trigger::AfterChanges(left), .. } = fault {
                *left = left.saturating_sub(1);
            }
        }
    }

    /// One life of the client's process.
    async fn run(self: Arc<Self>, world: World, process: Process) {
        let host = Host::new(Arc::new(process.clone()), self.host_config());
        let mut excluded = self.state().excluded.clone();
        while self.state().ending.is_none() {
            Box::pin(self.register(&world, &host)).await;
            if self.state().excluded != excluded {
                self.stop_folder(0).await;
                excluded.clone_from(&self.state().excluded);
            }
            let count = self.state().folder_ids.len();
            for root in 0..count {
                Box::pin(self.supervise(&world, &host, root)).await;
            }
            let _ = world.within(CONFIRM_EVERY, self.changed.notified()).await;
            let folders = self.state().folders.clone();
            for folder in folders.values() {
                Box::pin(self.confirm(folder)).await;
            }
        }
        let folders = self.state().folders.clone();
        futures_util::future::join_all(folders.values().map(Folder::stop)).await;
        process.kill();
    }

    /// Answers what a folder asks. If a list has changed, the user sees the new one next time.
    async fn confirm(&self, folder: &Folder) {
        let (name, report) = (NAMES[self.index], folder.reports().borrow().clone());
        if let Some(held) = report.held {
            self.cluster.note(format_args!("user {name} confirms deleting {:?}", held.paths));
            drop(folder.act(Action::ApplyDeletions { id: held.id }).await);
        }
        for question in report.questions {
            // A move is contested if a colleague has moved the same items.
            let allow = !question.is_contested && !self.state().declines;
            let verb = if allow { "confirms" } else { "declines" };
            self.cluster.note(format_args!("user {name} {verb} moving {:?}", question.paths));
            self.state().asked.extend(question.paths);
            drop(folder.act(Action::AnswerMove { id: question.id, allow }).await);
        }
    }

    /// Starts or stops a root, as the desktop app does.
    async fn supervise(self: &Arc<Self>, world: &World, host: &Host, root: usize) {
        let stop_reason = self.state().stop_reasons.get(&root).copied();
        if let Some(stop_reason) = stop_reason {
            self.stop_folder(root).await;
            if stop_reason == StopReason::Paused || !self.state().detached.insert(root) {
                return;
            }
            let id = self.state().folder_ids[root].clone();
            let result = match stop_reason {
                StopReason::Removed => wipe::lost::remove(host, &id, world.wall()).map(drop),
                _ => stop_syncing(host, &id),
            };
            if let Err(failure) = result {
                self.note(format_args!("cannot close root {root}: {}", failure.line()));
                self.state().detached.remove(&root);
            }
        } else if self.state().detached.contains(&root) {
            let Some(id) = Box::pin(self.open(world, host, root)).await else { return };
            self.state().folder_ids[root] = id;
            self.state().detached.remove(&root);
            self.changed.notify_one();
        } else if !self.state().folders.contains_key(&root) {
            let folder = self.start_folder(world, host, root);
            self.state().folders.insert(root, folder);
        }
    }

    async fn stop_folder(&self, root: usize) {
        let Some(folder) = self.state().folders.get(&root).cloned() else { return };
        folder.stop().await;
        self.state().folders.remove(&root);
    }

    pub(super) fn host_config(&self) -> HostConfig {
        let home = Path::new(HOME);
        let (config, state) = (home.join("config"), home.join("state"));
        HostConfig {
            device: NAMES[self.index].to_owned(),
            platform: self.options.platform(),
            directories: Some(Directories { home: home.into(), config, state }),
        }
    }

    /// Sets up the new roots. After a failure, the user tries again.
    async fn register(self: &Arc<Self>, world: &World, host: &Host) {
        loop {
            let known = self.state().folder_ids.len();
            let Some(id) = Box::pin(self.open(world, host, known)).await else { return };
            self.state().folder_ids.push(id);
        }
    }

    /// Adds a root to the client, and returns its id.
    async fn open(self: &Arc<Self>, world: &World, host: &Host, root: usize) -> Option<String> {
        let root = self.state().roots.get(root).copied()?;
        let remote = RemoteFolder {
            servers: link::addresses(self),
            share_id: root.share.to_string(),
            folder_id: root.item.map(|item| crate::check::id_text(&item)),
        };
        self.make_folder(root.name);
        let (client, path) = (link::connect(self, world, host), absolute(root.name));
        match SyncedFolder::open(world, host, &client, &path, &remote).await {
            Ok(folder) => Some(folder.id().to_owned()),
            Err(failure) => {
                self.note(format_args!("cannot add {}: {}", root.name, failure.line()));
                None
            }
        }
    }

    fn start_folder(self: &Arc<Self>, world: &World, host: &Host, root: usize) -> Folder {
        let name = self.state().roots[root].name;
        let excluded = self.state().excluded.clone().filter(|_| root == 0);
        let excluded = Vec::from_iter(
            excluded.map(|path| path[name.len()..].trim_start_matches('/').to_owned()),
        );
        let (client, device) = (link::connect(self, world, host), Arc::clone(self));
        let config = Config {
            id: self.state().folder_ids[root].clone(),
            select: None,
            excluded: self.unchecks.then(|| excluded.clone()),
            rechecked: Vec::new(),
            filters: FilterChange {
                exclude: (!self.unchecks).then_some(excluded),
                ..FilterChange::default()
            },
            connect: Arc::new(move || Ok(client.clone())),
            on_event: Arc::new(move |event| {
                let event = format!("event {name} {event:?}");
                if event.contains("is private to you") {
                    device.state().has_private_items = true;
                }
                device.note(format_args!("{event}"));
            }),
        };
        let (folder, run) = Folder::new(world, host, config);
        drop(world.spawn(run));
        let (mut reports, device) = (folder.reports(), Arc::clone(self));
        drop(world.spawn(async move {
            let mut last = String::new();
            while reports.changed().await.is_ok() {
                let status = status(&reports.borrow());
                if status != last {
                    device.note(format_args!("status {name} {status}"));
                    last = status;
                }
            }
        }));
        folder
    }
}

/// Describes a report in one line.
pub(super) fn status(report: &Report) -> String {
    let mut parts = vec![format!("{:?}", report.state)];
    parts.extend(report.message.as_deref().map(str::to_owned));
    parts.extend(report.held.iter().map(|held| format!("holds {:?}", held.paths)));
    parts.extend(report.questions.iter().map(|it| format!("asks about {:?}", it.paths)));
    parts.extend(report.skipped.iter().map(|it| format!("skips {}: {}", it.path, it.message)));
    parts.join("; ")
}
