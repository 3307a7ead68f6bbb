//! Scripted sync tests of one device's account folder, which holds all of a user's shares. They
//! also check C7: a script has the same result in one share and in several.
//!
//! A script is a few batches. The client is paused while its user changes the disk and a colleague
//! changes the server, so the result of a batch does not depend on timing.

mod colleague;
mod episodes;
mod local;
mod outcome;
mod situation;

use std::sync::Arc;

use node_base::Duration;
use simulator_world::Chance;

use super::device::{Device, Root, StopReason};
use super::files::Files;
use super::ledger::Role;
use super::script::{Action, DeviceFault, Script, Step, SyncOptions};
use super::server::{Server, ServerView};
use super::settle::POLL_INTERVAL;
use super::user::Users;
use super::{COLLEAGUE, LOCAL_TRASH, QUIET, SHARES, SYNCED, SyncFixture, checks};
use crate::check::Violation;
use crate::cluster::Cluster;
use crate::fault::Fault;
use crate::run::Run;
use colleague::Colleague;
use outcome::Outcome;
use situation::Situation;

/// The folders at the top.
const FOLDERS: [&str; 3] = [SHARES[0], SHARES[1], "mine"];
/// The folder that the user sometimes excludes.
const EXCLUDED: &str = "team/old";
/// The synced folder of a single shared file.
const SINGLE: &str = "memo";
/// The part of the plan that makes one batch.
const BATCH_MS: u64 = 4_000;
/// How long device faults last after the client resumes.
const FAULTS_LAST: Duration = Duration::from_secs(3);

struct Batch {
    seed: u64,
    situation: Situation,
    /// Whether the colleague's changes may conflict with the user's.
    contends: bool,
    local: Vec<Action>,
    remote: Vec<Action>,
    faults: Vec<DeviceFault>,
}

pub(super) async fn run(cluster: &Cluster, run: &Run, options: SyncOptions) -> Vec<Violation> {
    cluster.note(format_args!("phase several shares"));
    let (several, mut violations) = Box::pin(run_in(cluster, run, options, &FOLDERS)).await;
    if options.script == Some(Script::Comparison) {
        cluster.note(format_args!("phase one share"));
        let (one, found) = Box::pin(run_in(cluster, run, options, &[""])).await;
        violations.splice(0..0, outcome::compare(&one, &several));
        let marked = |it: Violation| Violation { what: format!("in one share, {}", it.what), ..it };
        violations.extend(found.into_iter().map(marked));
    }
    violations
}

/// Runs the script in new shares and on a new device, up to its first violation.
async fn run_in(
    cluster: &Cluster,
    run: &Run,
    options: SyncOptions,
    shares: &[&'static str],
) -> (Outcome, Vec<Violation>) {
    let server = Box::pin(Server::set_up(cluster, options, shares)).await;
    let device = Arc::new(Device::new(cluster, &run.options, 0, server.people[0].clone()));
    for &(name, share) in &server.shares {
        device.add_root(Root { name, share, item: None });
    }
    let users = Arc::new(Users::new(vec![Arc::clone(&device)], false));
    users.with_files(0, populate).expect("the disk is empty");
    let mut fixture = SyncFixture { cluster: cluster.clone(), server, users };
    let (mut outcome, mut violations) = (Outcome::default(), Box::pin(fixture.set_up()).await);
    outcome.record(&Box::pin(fixture.view()).await);
    for (number, batch) in (1..).zip(batches(run, options, &device)) {
        if !violations.is_empty() {
            break;
        }
        let name = format!("batch {number} ({:?})", batch.situation);
        cluster.note(format_args!("phase {name}"));
        violations = Box::pin(fixture.run_batch(&batch, &mut outcome)).await;
        violations.iter_mut().for_each(|it| it.what = format!("in {name}, {}", it.what));
    }
    if violations.is_empty() && options.script == Some(Script::Account) && !options.contends {
        violations = Box::pin(fixture.run_episodes(run.options.seed)).await;
    }
    device.kill();
    // The next device runs as the same node, whose tasks must have ended.
    cluster.sleep(POLL_INTERVAL).await;
    (outcome, violations)
}

fn populate(files: &mut Files<'_>) -> Option<()> {
    for top in FOLDERS.into_iter().chain([EXCLUDED]) {
        files.create(top, 0, Role::Fixed)?;
        files.create(&format!("{top}/keep.txt"), 0, Role::Fixed)?;
        let folder = local::new_path(files.ledger, top, true);
        files.create(
            &folder,
            0,
            if top == EXCLUDED { Role::Restricted } else { Role::Ordinary },
        )?;
        for _ in 0..2 {
            let path = local::new_path(files.ledger, &folder, false);
            files.create(&path, 0, Role::Ordinary)?;
        }
    }
    Some(())
}

fn batches(run: &Run, options: SyncOptions, device: &Device) -> Vec<Batch> {
    let chance = Chance::new(run.options.seed, "situations");
    let count = run.options.length_ms.div_ceil(BATCH_MS);
    let mut batches = Vec::from_iter((1..=count).map(|number| {
        // After contention, the record of user actions no longer knows where the items are.
        let contends = options.contends && number == count;
        let situation = match contends {
            true => Situation::Contention,
            false => Situation::draw(&chance, options, &device.options),
        };
        let (local, remote, faults) = Default::default();
        Batch { seed: chance.range(0..u64::MAX), situation, contends, local, remote, faults }
    }));
    for planned in &run.plan.0 {
        let Some(batch) = batches.get_mut((planned.at_ms / BATCH_MS) as usize) else { continue };
        match planned.fault {
            Fault::Sync(Step::User { device: COLLEAGUE, action }) => batch.remote.push(action),
            Fault::Sync(Step::User { action, .. }) => batch.local.push(action),
            Fault::Sync(Step::Fault { fault, .. }) => batch.faults.push(fault),
            _ => {}
        }
    }
    batches
}

impl SyncFixture {
    fn device(&self) -> &Device {
        &self.users.devices[0]
    }

    fn roots(&self) -> std::ops::Range<usize> {
        0..self.device().state().roots.len()
    }

    /// Waits until the next change gets another file time than the last.
    async fn tick(&self) {
        self.cluster.sleep(self.device().options.time_step + Duration::from_millis(50)).await;
    }

    async fn run_batch(&mut self, batch: &Batch, outcome: &mut Outcome) -> Vec<Violation> {
        let (situation, chance) = (batch.situation, Chance::new(batch.seed, "batch"));
        let mut violations = Box::pin(self.prepare(situation)).await;
        if !violations.is_empty() {
            return violations;
        }
        let (device, closed) = (self.device(), situation.closed_root(self.roots().len()));
        self.roots().for_each(|root| device.close(root, StopReason::Paused));
        closed.into_iter().for_each(|(root, stop_reason)| device.close(root, stop_reason));
        while !device.state().folders.is_empty() {
            self.cluster.sleep(POLL_INTERVAL).await;
        }
        let mut colleague = Colleague::new(self, batch.contends);
        for action in batch.local.iter().filter(|it| situation.allows(it.kind)) {
            self.tick().await;
            self.users.with_files(0, |files| local::perform(files, *action));
        }
        self.tick().await;
        let dragged = self.users.with_files(0, |files| situation.drag(files, &chance));
        colleague.spared = dragged;
        for action in &batch.remote {
            Box::pin(colleague.perform(*action)).await;
        }
        let lock = Box::pin(self.obstruct(situation, &colleague)).await;
        self.tick().await;
        self.resume_with_faults(closed.map(|it| it.0), &batch.faults).await;
        violations.extend(Box::pin(self.check_meanwhile(situation, dragged, &chance)).await);
        Box::pin(self.resolve(situation, dragged, lock, &chance)).await;
        self.roots().for_each(|root| device.resume(root));
        let (view, unsettled) = Box::pin(self.settle(QUIET)).await;
        if unsettled.is_empty() {
            outcome.record(&view);
            violations.extend(self.check_batch(&view, batch.contends));
        }
        violations.extend(unsettled);
        self.users.state().ledger.record_synced(&view.ids);
        violations
    }

    async fn resume_with_faults(&self, except: Option<usize>, faults: &[DeviceFault]) {
        let device = self.device();
        self.roots().filter(|root| Some(*root) != except).for_each(|root| device.resume(root));
        for (number, fault) in faults.iter().enumerate() {
            device.note(format_args!("suffers {fault:?}"));
            device.set_fault(number, Some(*fault));
        }
        if !faults.is_empty() {
            self.cluster.sleep(FAULTS_LAST).await;
        }
        (0..faults.len()).for_each(|number| device.set_fault(number, None));
    }

    fn check_batch(&self, view: &ServerView, contends: bool) -> Option<Violation> {
        let (device, ledger) = (self.device(), &self.users.state().ledger);
        let lost = checks::no_loss(ledger, view, &[device.tree(SYNCED), device.tree(LOCAL_TRASH)]);
        if contends {
            return lost.or_else(|| checks::doubled_files(ledger, view, &[device.witnessed()]));
        }
        lost.or_else(|| checks::exact_result(ledger, view))
            .or_else(|| outcome::check_kept(ledger, view, &device.witnessed()))
            .or_else(|| checks::ordinary_items(ledger, view, &FOLDERS))
    }
}
