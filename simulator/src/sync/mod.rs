//! The workload of sync seeds: three users, each with the real sync engine on a simulated machine,
//! work in two shares. It checks guarantees C1 to C6: convergence, no lost or invented files,
//! stable ids, a true status and progress. [`false_alarms`] checks C8. The seeds of [`account`]
//! have one device instead, and also check C7: one share behaves like several.
//!
//! In even seeds the users work on different items, so the result and its ids are known. In odd
//! seeds they change the same items, so ids are not checked. Users confirm every deletion and move.
//!
//! | Seed number, modulo 12 | Kind |
//! |---|---|
//! | 1, 2, 5, 8, 10, 11 | Three devices sync two shares. In 2, one user has only shared folders. |
//! | 4, 7 | One device runs a script in its account folder, with faults. |
//! | 0, 3, 6, 9 | One device runs a script twice, in one share and in several. |
//!
//! Paths start with the share's name, as in `team/home-ann/f0003.txt`.

mod account;
mod checks;
mod deleted_folder;
mod device;
mod false_alarms;
mod files;
mod ignore_file;
mod ledger;
mod link;
mod open_document;
mod progress;
mod remount;
mod saved_moves;
pub(crate) mod script;
mod server;
mod settle;
mod sharing;
mod user;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use futures_util::future::OptionFuture;
use node_base::Duration;

use crate::check::Violation;
use crate::cluster::Cluster;
use crate::fault::{Fault, PlannedFault};
use crate::run::{Run, wait_until_up, within};
use device::{Device, Root};
use files::Files;
use ledger::{Change, Role};
use script::SyncOptions;
use server::{Server, ServerView};
use user::{BUSY_EVERY, Users};

pub(crate) use device::device_name;

/// The users, and their devices.
pub(crate) const NAMES: [&str; 3] = ["ann", "bob", "cat"];
/// In a script, this user owns the shares and changes them through the API.
const COLLEAGUE: usize = 1;
const CONFLICT_MARK: &str = " (conflict of ";
const SHARES: [&str; 2] = ["team", "archive"];
const HOME: &str = "/user";
/// Has a synced folder for each share.
const SYNCED: &str = "/user/sync";
const LOCAL_TRASH: &str = "/user/state/trash";
/// The file that the progress check deletes.
const SPARE_FILE: &str = "team/spare.txt";
/// Enough files that the client asks before it syncs their deletion.
const FULL_FOLDER_FILES: usize = 22;
/// The final state must last this long, so that a late change by a client is seen.
const QUIET: Duration = Duration::from_secs(3);

/// Each file's content, or `None` for a folder.
type Tree = BTreeMap<String, Option<String>>;

/// The users, their devices and their server.
struct SyncFixture {
    cluster: Cluster,
    server: Server,
    users: Arc<Users>,
}

/// Runs a sync seed on a cluster that is up.
pub(crate) async fn run(cluster: &Cluster, run: &Run, options: SyncOptions) -> Vec<Violation> {
    if options.script.is_some() {
        return Box::pin(account::run(cluster, run, options)).await;
    }
    let server = Box::pin(Server::set_up(cluster, options, &SHARES)).await;
    let devices = server.people.iter().cloned().enumerate().map(|(index, person)| {
        let device = Device::new(cluster, &run.options, index, person);
        if options.shares_folders() && index == sharing::OUTSIDER {
            sharing::FOLDERS.iter().for_each(|name| device.make_folder(name));
        } else {
            for &(name, share) in &server.shares {
                device.make_folder(name);
                device.add_root(Root { name, share, item: None });
            }
        }
        Arc::new(device)
    });
    let users = Arc::new(Users::new(devices.collect(), options.contends));
    let fixture = SyncFixture { cluster: cluster.clone(), server, users };
    fixture.users.with_files(0, |files| populate(files, options)).expect("the disk is empty");
    let mut violations = Box::pin(fixture.set_up()).await;
    if violations.is_empty() && options.shares_folders() {
        violations = Box::pin(fixture.share_subfolder()).await;
    }
    if violations.is_empty() {
        violations = Box::pin(fixture.work(run, options)).await;
    }
    if let Some(obstacle) = options.obstacle.filter(|_| violations.is_empty()) {
        cluster.note(format_args!("phase progress"));
        violations.extend(Box::pin(fixture.check_progress(obstacle)).await);
    } else if violations.is_empty() {
        violations.extend(Box::pin(fixture.check_ignore_file(run.options.seed)).await.err());
        let has_members = !options.shares_folders();
        if violations.is_empty() && has_members {
            violations.extend(Box::pin(fixture.check_deleted_folder(run.options.seed)).await.err());
        }
        if let Some(routine) = options.routine.filter(|_| violations.is_empty() && has_members) {
            violations
                .extend(Box::pin(fixture.check_routine(routine, run.options.seed)).await.err());
        }
        if violations.is_empty() && has_members {
            violations.extend(Box::pin(fixture.check_remounts()).await.err());
        }
        if violations.is_empty() && has_members {
            violations.extend(Box::pin(fixture.check_saved_moves(run.options.seed)).await.err());
        }
    }
    fixture.users.devices.iter().for_each(|device| device.kill());
    violations
}

impl SyncFixture {
    /// Syncs the first items to all devices, and records their ids.
    async fn set_up(&self) -> Vec<Violation> {
        for device in &self.users.devices {
            drop(self.cluster.spawn(Arc::clone(device).keep_running(Arc::downgrade(&self.users))));
        }
        let (view, violations) = self.settle(Duration::ZERO).await;
        let restricted = {
            let ledger = &mut self.users.state().ledger;
            ledger.record_synced(&view.ids);
            ledger.items.iter().find(|item| item.role == Role::Restricted).and_then(|item| item.id)
        };
        if let Some(folder) = restricted {
            self.server.restrict(folder).await;
        }
        // With coarse times, these items could otherwise share a birth time with later ones.
        let steps = self.users.devices.iter().map(|device| device.options.time_step);
        self.cluster.sleep(steps.fold(Duration::from_secs(1), Duration::max)).await;
        violations
    }

    /// Runs the plan, ends its faults, and checks C1 to C5.
    async fn work(&self, run: &Run, options: SyncOptions) -> Vec<Violation> {
        let cluster = &self.cluster;
        let apply = |planned: &PlannedFault, begins: bool| {
            if let Fault::Sync(step) = planned.fault {
                self.users.apply(planned.number, step, begins);
            }
        };
        let busy_programs = async {
            loop {
                cluster.sleep(BUSY_EVERY).await;
                self.users.run_busy_programs();
            }
        };
        cluster.note(format_args!("phase safety"));
        let plan = futures_util::future::join(run.plan.execute(cluster, &apply), busy_programs);
        let faults = async {
            let _: Option<((), ())> = within(cluster, run.options.length(), Box::pin(plan)).await;
            run.plan.0.iter().for_each(|planned| apply(planned, false));
            run.plan.heal(cluster);
        };
        let owner = options.shares_folders().then(|| Box::pin(self.share_and_revoke(run)));
        let ((), doubled) = futures_util::future::join(faults, OptionFuture::from(owner)).await;
        cluster.note(format_args!("phase liveness"));
        if let Err(violation) = wait_until_up(cluster, "after all was healed").await {
            return vec![violation];
        }
        if let Some(doubled) = doubled
            && let Some(violation) = doubled.or(Box::pin(self.return_access()).await)
        {
            return vec![violation];
        }
        let (view, mut violations) = self.settle(QUIET).await;
        let shares = if options.shares_folders() { &[][..] } else { &SHARES };
        violations.extend(self.check_result(&view, violations.is_empty(), shares));
        violations
    }

    /// The last user is a member of `shares`.
    fn check_result(
        &self,
        view: &ServerView,
        has_settled: bool,
        shares: &[&str],
    ) -> Vec<Violation> {
        let (devices, ledger) = (&self.users.devices, &self.users.state().ledger);
        let local = devices.iter().flat_map(|it| [it.tree(SYNCED), it.tree(LOCAL_TRASH)]);
        let mut violations = Vec::from_iter(checks::no_loss(ledger, view, &Vec::from_iter(local)));
        let idle_writes = Vec::from_iter(devices.iter().filter_map(|device| {
            Some((
                format!("device {} sends", NAMES[device.index]),
                device.state().idle_write.clone()?,
            ))
        }));
        let summary = "a device wrote before its user had changed anything";
        violations.extend(checks::violation(checks::NO_INVENTION, summary, &idle_writes));
        let machines = Vec::from_iter(devices.iter().map(|device| device.witnessed()));
        if has_settled && self.users.contends {
            violations.extend(checks::uncontended_files(ledger, view));
            violations.extend(checks::doubled_files(ledger, view, &machines));
        } else if has_settled {
            let inexact = checks::exact_result(ledger, view);
            violations.extend(inexact.or_else(|| checks::identity(ledger, view, &machines)));
            violations.extend(checks::ordinary_items(ledger, view, shares));
        }
        let moves = [Change::Moved, Change::Crossed];
        if !ledger.items.iter().any(|item| moves.iter().any(|it| item.changes.contains(it))) {
            violations.extend(self.check_no_question().err());
        }
        violations
    }
}

/// Creates the items that exist before the users begin.
fn populate(files: &mut Files<'_>, options: SyncOptions) -> Option<()> {
    // A synced folder without any file would look like a missing disk.
    for path in ["team", "archive", "team/keep.txt", "archive/keep.txt", SPARE_FILE] {
        files.create(path, 0, Role::Fixed)?;
    }
    if !options.contends {
        files.create("team/shared", 1, Role::Shared)?;
        files.create("team/shared/keep.txt", 1, Role::Fixed)?;
    }
    for user in 0..NAMES.len() {
        if options.shares_folders() && user == sharing::OUTSIDER {
            return sharing::populate(files);
        }
        let home = home_folder(user);
        let folder = format!("{home}/d{:04}", files.ledger.next_serial());
        let role = if user == 0 && !options.contends { Role::Restricted } else { Role::Ordinary };
        files.create(&home, user, Role::Fixed)?;
        files.create(&folder, user, role)?;
        let count = if user == 1 && options.has_full_folder { FULL_FOLDER_FILES } else { 2 };
        for parent in std::iter::repeat_n(&folder, count).chain([&home]) {
            let path = format!("{parent}/f{:04}.txt", files.ledger.next_serial());
            files.create(&path, user, Role::Ordinary)?;
        }
    }
    Some(())
}

/// Returns the folder with a user's first items.
fn home_folder(user: usize) -> String {
    format!("team/home-{}", NAMES[user])
}

fn absolute(path: &str) -> PathBuf {
    Path::new(SYNCED).join(path).components().collect()
}

/// Returns a path's folder and name.
fn split(path: &str) -> (&str, &str) {
    path.rsplit_once('/').unwrap_or(("", path))
}

fn share_of(path: &str) -> &str {
    path.split_once('/').map_or(path, |(share, _)| share)
}

/// Returns whether `path` is `top` or lies below it. Everything lies below the empty path.
fn is_within(path: &str, top: &str) -> bool {
    top.is_empty()
        || path.strip_prefix(top).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}
