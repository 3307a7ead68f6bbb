//! One run of a connector: passes that compare the source, the share and the records, until nothing
//! is left to do.
//!
//! A run keeps no state that matters in memory. Every change in the share is committed together
//! with its record, and every change at the source is conditional, so another node continues an
//! interrupted run by starting it over.

mod actors;
mod authorization;
mod commit;
mod copies;
mod departures;
mod dry_run;
mod error;
mod kept_back;
mod merge;
mod moves;
mod pass;
mod path_lists;
mod permissions;
mod planning;
mod pull;
mod push;
mod readers;
mod recheck;
mod records;
mod refusals;
mod review;
mod rollback;
mod saves;
mod source_tree;
mod successors;
mod worker;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use api_connectors_source::{Entry, ErrorKind, Source};
use api_ops::Ops;
use api_ops::connector::ConnectorSession;
use api_ops::meta::command::ParentRef;
use api_ops::meta::command::connector::{ChangeAction, ConnectorChange, ReportRun, RunLease};
use api_ops::meta::query::connector::{self, ConnectorView, TargetTree};
use api_ops::meta::table::connector::{KeptBackReason, PathError, RunMode, RunReport};
use api_ops::meta::table::item::ItemId;
use api_sync_core::Step;
use node_base::NamePolicy;

pub(crate) use worker::RunWorker;

use self::authorization::Approvals;
use self::error::{Stop, describe};
use self::pass::Pass;
use self::path_lists::PathLists;
use self::permissions::Permissions;
use self::planning::{Decision, Planner, Snapshot};
use self::source_tree::SourceTree;
use crate::lock;
use crate::service::Connectors;

/// Passes of one run. Users who keep changing the share could otherwise prolong it for ever.
const PASSES_MAX: usize = 40;
/// Scans of one run: the first, one to confirm deletions, and more after the source has changed.
const SCANS_MAX: u32 = 4;
const MESSAGE_BYTES_MAX: usize = 1_000;

struct Run {
    connectors: Connectors,
    view: Arc<ConnectorView>,
    lease: RunLease,
    session: ConnectorSession,
    source: Arc<dyn Source>,
    planner: Arc<Planner>,
    policy: NamePolicy,
    permissions: Option<Permissions>,
    tree: Arc<Mutex<SourceTree>>,
    /// A step has found the source changed since the last scan.
    is_outdated: AtomicBool,
    /// Steps that are not tried again in this run, with their errors.
    failed: Mutex<BTreeMap<Step, String>>,
    /// Errors of moves and permissions, by path.
    errors: Mutex<BTreeMap<String, String>>,
    /// The error messages that mean that a user has a file open.
    lock_messages: Mutex<BTreeSet<String>>,
    /// The error messages of items that are closed or kept back until someone decides on them.
    decision_messages: Mutex<BTreeSet<String>>,
    /// The items that this run has refused to publish.
    kept_back: Mutex<BTreeMap<ItemId, KeptBackReason>>,
    approvals: Mutex<Approvals>,
}

/// What the passes of a run carry forward.
#[derive(Default)]
struct Progress {
    scans: u32,
    /// The ids of items whose move has failed.
    stuck: BTreeSet<String>,
    /// The ids of items that an earlier scan has missed.
    missed: BTreeSet<String>,
    skipped: BTreeMap<String, String>,
    report: RunReport,
    lists: PathLists,
}

impl Run {
    fn ops(&self) -> &Ops {
        &self.connectors.0.ops
    }

    async fn synchronize(&self, progress: &mut Progress) -> Result<(), Stop> {
        if let Err(stop) = self.scan(progress).await {
            Box::pin(self.close_if_locked_out(&stop)).await?;
            return Err(stop);
        }
        Box::pin(self.restore_rejected()).await?;
        for _ in 0..PASSES_MAX {
            if !Box::pin(self.pass(progress)).await? {
                return Box::pin(self.clear_rollback()).await;
            }
        }
        let message = "Files kept changing during the run. The next run continues.";
        lock(&self.errors).insert(String::new(), message.to_owned());
        Ok(())
    }

    /// Returns whether another pass is needed.
    async fn pass(&self, progress: &mut Progress) -> Result<bool, Stop> {
        let target = self.read_target().await?;
        if let Some(name) = target.missing.first() {
            self.create_target_folder(&target, name).await?;
            return Ok(true);
        }
        Box::pin(self.mark_published(&target)).await?;
        let (snapshot, mut decision) = self.decide(target, progress).await;
        if !decision.repairs.is_empty() {
            self.commit_all(decision.repairs).await?;
            return Ok(true);
        }
        let mut pass = Pass::new(self, snapshot);
        if Box::pin(pass.authorize(&mut progress.stuck)).await? {
            return Ok(true);
        }
        if !decision.returns.is_empty() {
            Box::pin(pass.bring_back(decision.returns, &mut progress.stuck)).await?;
            return Ok(true);
        }
        if Box::pin(pass.separate_namesakes(&decision, &mut progress.stuck)).await? {
            return Ok(true);
        }
        if !decision.moves.steps.is_empty() {
            Box::pin(pass.note_moved_and_lost(&decision.moves.steps)).await?;
            Box::pin(pass.move_items(decision.moves, &mut progress.stuck)).await?;
            return Ok(true);
        }
        progress.skipped = std::mem::take(&mut decision.skipped);
        progress.report.held_deletions = decision.held_deletions;
        let mut steps = self.untried(decision.steps);
        if needs_second_scan(&mut steps, progress) {
            self.scan(progress).await?;
            return Ok(true);
        }
        Box::pin(pass.import_permissions(&steps)).await?;
        Box::pin(pass.find_originals(&steps)).await?;
        let has_steps = !steps.is_empty();
        self.announce(&pass, &steps, progress).await?;
        Box::pin(pass.execute(steps)).await?;
        if !has_steps {
            Box::pin(pass.report_kept_back()).await?;
            Box::pin(pass.refresh_readers()).await?;
            Box::pin(pass.detach_kept_back()).await?;
            Box::pin(pass.store_bonds()).await?;
        }
        if self.is_outdated.swap(false, Ordering::Relaxed) && progress.scans < SCANS_MAX {
            self.scan(progress).await?;
            return Ok(true);
        }
        Ok(has_steps)
    }

    async fn scan(&self, progress: &mut Progress) -> Result<(), Stop> {
        let planner = Arc::clone(&self.planner);
        let descend = move |entry: &Entry| !planner.filter.excludes_entry(entry);
        let position = Box::pin(self.resume_source()).await?;
        let listing = match self.source.scan(&descend).await {
            Err(error) if error.kind == ErrorKind::RolledBack => {
                Box::pin(self.store_rollback()).await?;
                self.source.scan(&descend).await?
            }
            result => result?,
        };
        Box::pin(self.store_position(position)).await?;
        if let Some(problem) = listing.problems.iter().find(|problem| problem.path.is_empty()) {
            return Err(problem.error.clone().into());
        }
        let (planner, policy) = (Arc::clone(&self.planner), self.policy);
        let build = move || SourceTree::new(listing, &planner.filter, policy);
        let mut tree = self.ops().world.blocking(build).await;
        progress.scans += 1;
        progress.report.found = tree.file_count();
        let mut current = lock(&self.tree);
        tree.rolled_back = current.rolled_back;
        *current = tree;
        Ok(())
    }

    async fn read_target(&self) -> Result<TargetTree, Stop> {
        let view = Arc::clone(&self.view);
        let read =
            self.ops().read_linearizable(move |tables| connector::target_tree(tables, &view));
        let gone = "The target share is deleted, or the target folder is no longer in it. Restore \
                    it, change target_path, or delete the connector.";
        let mut target = read.await?.ok_or_else(|| Stop::Failed(gone.to_owned()))?;
        self.load_rollback(&mut target);
        Box::pin(self.note_restored(&mut target)).await?;
        if self.planner.mode != RunMode::DryRun {
            lock(&self.connectors.0.feed_positions).insert(self.view.id, target.feed_position);
        }
        if !target.missing.is_empty() && !target.records.is_empty() {
            return Err(Stop::Failed(format!(
                "The target folder '{}' was moved or deleted. Restore it, or change target_path.",
                self.view.row.target_path
            )));
        }
        Ok(target)
    }

    async fn create_target_folder(&self, target: &TargetTree, name: &str) -> Result<(), Stop> {
        let parent = ParentRef { share: self.view.row.share, parent: target.root };
        let action = ChangeAction::CreateFolder { parent, name: name.to_owned() };
        let results = self.session.apply(vec![ConnectorChange::from(action).into()]).await?;
        match results.into_iter().find_map(Result::err) {
            Some(refusal) => Err(Stop::Failed(format!(
                "The target folder cannot be created. {}",
                describe(&refusal)
            ))),
            None => Ok(()),
        }
    }

    async fn decide(&self, target: TargetTree, progress: &mut Progress) -> (Snapshot, Decision) {
        let (planner, tree) = (Arc::clone(&self.planner), Arc::clone(&self.tree));
        let stuck = progress.stuck.clone();
        let decide = move || {
            let tree = lock(&tree);
            let (snapshot, decision) = planner.decide(target, &tree, stuck);
            (PathLists::of_pass(&planner, &tree, &snapshot, &decision), snapshot, decision)
        };
        let (lists, snapshot, decision) = self.ops().world.blocking(decide).await;
        progress.lists = lists;
        (snapshot, decision)
    }

    /// Removes the steps that have failed. The error of a step that is no longer needed is dropped.
    fn untried(&self, mut steps: Vec<Step>) -> Vec<Step> {
        let mut failed = lock(&self.failed);
        let mut earlier = std::mem::take(&mut *failed);
        steps.retain(|step| match earlier.remove_entry(step) {
            Some((step, message)) => {
                failed.insert(step, message);
                false
            }
            None => true,
        });
        steps
    }

    /// Publishes how many files there are to transfer, for the progress display.
    async fn announce(
        &self,
        pass: &Pass<'_>,
        steps: &[Step],
        progress: &mut Progress,
    ) -> Result<(), Stop> {
        let transfers = steps.iter().filter(|step| pass.is_transfer(step)).count() as u64;
        if transfers > 0 {
            progress.report.transfers += transfers;
            let report = ReportRun { run: self.lease, report: self.report(progress), end: None };
            self.ops().propose_as_node(report).await?;
        }
        Ok(())
    }

    /// Returns each path's error.
    fn all_errors(&self, progress: &Progress) -> BTreeMap<String, String> {
        let mut all = progress.skipped.clone();
        all.extend(lock(&self.errors).clone());
        let failed = lock(&self.failed);
        all.extend(failed.iter().map(|(step, message)| (step.path().to_owned(), message.clone())));
        all
    }

    fn report(&self, progress: &Progress) -> RunReport {
        let all = self.all_errors(progress);
        let listed = all
            .iter()
            .take(RunReport::LISTED_MAX)
            .map(|(path, message)| PathError { path: path.clone(), message: shortened(message) });
        let (error_count, errors) = (all.len() as u64, listed.collect());
        RunReport { error_count, errors, ..progress.report.clone() }
    }
}

fn shortened(message: &str) -> String {
    message[..message.floor_char_boundary(MESSAGE_BYTES_MAX)].to_owned()
}

/// A scan is not atomic: it can miss an item that is moved, or replaced by a save, at that moment.
/// An item is therefore deleted in the share only after two scans have missed it.
fn needs_second_scan(steps: &mut Vec<Step>, progress: &mut Progress) -> bool {
    let unconfirmed = |step: &Step| match step {
        Step::DeleteRemote { id, .. } if !progress.missed.contains(id) => Some(id.clone()),
        _ => None,
    };
    if progress.scans >= SCANS_MAX {
        steps.retain(|step| unconfirmed(step).is_none());
        return false;
    }
    let ids: Vec<String> = steps.iter().filter_map(unconfirmed).collect();
    let has_any = !ids.is_empty();
    progress.missed.extend(ids);
    has_any
}
