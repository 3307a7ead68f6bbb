//! One sync round: passes of pull, scan, plan and execute, until nothing is left to do.
//!
//! A pass makes either moves or everything else, so content is only compared and deleted when both
//! sides agree on where each item is. It plans only the folders that changed, in slices.
//! In a single round, a pass that settles all its folders is followed by a pull, and by no scan.
//! In continuous sync, slow transfers outlive their round, and later rounds plan around them.

mod content;
mod existing;
mod infected;
mod joint;
mod open_documents;
mod overlap;
mod pull;
mod review;
mod single_file;
mod withdrawn;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use api_sync_core::{
    Arrangement, Base, Departure, Options, Plan, Skipped, Step, is_within, leave_out_names,
};
use api_types::v1::conflicts::Strategy;
use futures_util::future::BoxFuture;
use node_base::{Duration, Timestamp};

use self::open_documents::OpenMoves;
use self::review::Reviews;
use crate::failure::{Cause, Failure, skip_message};
use crate::host::{Host, Platform};
use crate::local::disk::{self, FsCapabilities};

use crate::local::scan::{self, SkippedItem};
use crate::local::trash::{self, Trash, time_in_name};
use crate::local::{index, regenerated};

use crate::reconcile::compare::{Comparison, moving_too_fast};
use crate::reconcile::execute::{Done, Executor, QueuedPlan};
use crate::reconcile::history::History;
use crate::reconcile::moves::{self, MoveFailures};
use crate::reconcile::omit::Failures;
use crate::reconcile::outcome::{HeldDeletions, Outcome};
use crate::reconcile::pair::Pair;
use crate::reconcile::questions::Questions;
use crate::reconcile::round::{self, Round};
use crate::reconcile::running::RunningTransfers;
use crate::reconcile::{answers, guard, ignore_file, kept, left_behind, protection, restore};
use crate::remote::feed::{Feed, FetchedPage};
use crate::remote::items;
use crate::state::records::CopyCheck;
use crate::state::{Edit, State};
use crate::transfer::engine::Engine;

/// Others may change things during a pass, and the next pass catches up. Beyond these limits the
/// rest is left to the next round.
const CONTENT_PASSES_MAX: usize = 5;
const MOVE_PASSES_MAX: usize = 24;

/// How far a file system's clock may lag, in milliseconds.
const TICK_MS: i64 = 20;

/// A pass waits for its transfers this long, or this many times as long as its scan took.
const TRANSFER_WAIT_MIN: Duration = Duration::from_secs(1);
const TRANSFER_WAIT_FACTOR: u32 = 10;
/// Stored as the folder's identity while the base describes files of two folders. It matches none.
const MIXED: &str = "mixed";

/// Syncs both sides once.
pub fn once<'a>(
    engine: &'a Engine,
    pair: &'a Pair,
    state: &'a Arc<State>,
) -> BoxFuture<'a, Result<Outcome, Failure>> {
    Box::pin(async move {
        let mut transfers = RunningTransfers::in_foreground(engine.clone(), state);
        round(pair, state, &mut transfers, None).await
    })
}

/// Runs a round beside the transfers of earlier ones. `page` is the start of its first pull.
pub(crate) async fn round(
    pair: &Pair,
    state: &Arc<State>,
    transfers: &mut RunningTransfers,
    page: Option<FetchedPage>,
) -> Result<Outcome, Failure> {
    let folder = pair
        .host
        .identity(&pair.root)
        .map_err(|error| Failure::file("reading", &pair.root, &error))?;
    let folder = folder.filter(|now| pair.memory.identity.as_ref().is_none_or(|it| it == now));
    let folder = folder.ok_or_else(|| Failure::missing_folder(&pair.root))?;
    let _anchor = state.anchor(&pair.root, &folder);
    let outcome = Box::pin(run_passes(pair, state, transfers, page, folder)).await;
    // This is the cause of whatever else failed.
    state.check_anchor()?;
    let problems = outcome.as_ref().map_or_else(std::slice::from_ref, |it| it.problems.as_slice());
    if problems.iter().any(Failure::is_disk_full) {
        let (host, inner) = (pair.host.clone(), [pair.root.join(trash::FOLDER)]);
        transfers.engine.world.blocking(move || trash::space::trim(&host, &inner, true)).await;
    }
    outcome.inspect_err(|_| state.probe())
}

/// Returns the edits that drop these paths from the base. Their restrictions stay traceable.
pub fn unlink(
    state: &State,
    paths: BTreeSet<String>,
    now: Timestamp,
) -> Result<Vec<Edit>, Failure> {
    let mut history = History::load(state, now.millis())?;
    if !history.restrictions.is_empty() && !paths.is_empty() {
        let mut base = state.base()?;
        base.retain(|path, base| base.is_folder() || paths.contains(path));
        history.unlink(&base);
    }
    let forgotten = paths.into_iter().map(|path| Edit::Forget { path });
    Ok(forgotten.chain(history.take_edits()).collect())
}

/// `folder` is the identity of the local folder.
async fn run_passes(
    pair: &Pair,
    state: &Arc<State>,
    transfers: &mut RunningTransfers,
    page: Option<FetchedPage>,
    folder: String,
) -> Result<Outcome, Failure> {
    let engine = &transfers.engine.clone();
    let mut history = History::load(state, engine.world.wall().millis())?;
    if pair.merge {
        if !history.restrictions.is_empty() {
            history.unlink(&state.base()?);
        }
        state.write(&[history.take_edits(), vec![Edit::ForgetAll]].concat())?;
    }
    let was = state.folder()?;
    let is_other = was.as_ref().is_some_and(|was| !disk::is_same(was, &folder));
    let (capabilities, probed) = capabilities(pair, state, is_other)?;
    if was.is_none() {
        // A first round that is interrupted has a base too.
        state.write_unsynced(&[Edit::Folder(folder.clone()), Edit::CopyCheck(CopyCheck::due())])?;
    }
    let mut run = Run { page, ..Run::new(engine, pair, state, transfers, capabilities, history)? };
    Box::pin(run.passes(is_other)).await?;
    run.outcome.transferring = run.transfers.steps().count();
    run.outcome.is_unfinished |= run.has_postponed;
    run.questions.finish(pair, &mut run.outcome)?;
    let mut acknowledged = run.acknowledged.take();
    let Run { mut feed, mut history, mut outcome, mut unread, since, .. } = run;
    outcome.problems.append(&mut unread);
    outcome.new_copies = engine.take_copies();
    outcome.warnings = engine.take_warnings();
    history.finish(is_on_server(pair, state)?, !outcome.problems.is_empty());
    let mut edits = feed.take_edits();
    edits.extend(history.take_edits());
    edits.extend(since.map(Edit::ScannedAt));
    edits.extend(Box::pin(super::folder_times::apply(engine, pair, state, &outcome)).await?);
    if pair.memory.watcher.is_none() || pair.memory.unsure_since.is_some() {
        edits.extend(since.map(Edit::ForgetOwn));
    }
    // A refusal may last, and no move is recognized while the root counts as replaced.
    let has_failed = outcome.problems.len() > outcome.refusals.len();
    let is_through = !has_failed && !outcome.has_work_left() && !outcome.held.is_paused;

    if was.is_none() || (is_other && is_through) {
        edits.extend(probed.map(Edit::FsCapabilities).into_iter().chain([Edit::Folder(folder)]));
    }
    state.write(&edits)?;
    if outcome.transferring > 0 {
        return Ok(outcome);
    }
    if outcome.problems.is_empty() {
        settle_conflicts(engine).await;
    }
    pull::acknowledge(&engine.client, &pair.device, state.cursor()?, &mut acknowledged).await;
    let trash = Trash::new(&pair.host, &pair.trash, &pair.root, engine.world.wall());
    engine.world.blocking(move || trash.prune()).await;
    Ok(outcome)
}

/// The file system's behaviour, and the same again if it was probed just now. That of a replaced
/// folder is not stored yet: it may be the mount point of a missing disk.
fn capabilities(
    pair: &Pair,
    state: &State,
    is_other: bool,
) -> Result<(FsCapabilities, Option<FsCapabilities>), Failure> {
    let known = state.capabilities()?;
    if let (Some(known), false) = (known, is_other) {
        return Ok((known, None));
    }
    // Where the probe cannot be written, nothing can be downloaded either.
    let probed = FsCapabilities::of(&pair.host, &pair.root.join(scan::part_name("", ""))).ok();
    if let (Some(probed), false) = (probed, is_other) {
        state.write_unsynced(&[Edit::FsCapabilities(probed)])?;
    }
    Ok((probed.or(known).unwrap_or(FsCapabilities::usual(pair.host.platform())), probed))
}

/// Returns a test of whether an id is the synced folder or in it. An item that cannot be read
/// counts as present, so that its restrictions are kept.
fn is_on_server(pair: &Pair, state: &State) -> Result<impl Fn(&str) -> bool, Failure> {
    let nodes = state.view()?.nodes;
    Ok(move |id: &str| pair.folder_id.as_deref() == Some(id) || !matches!(nodes.get(id), Ok(None)))
}

/// How a slice ended.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Progress {
    /// There was nothing to do.
    Idle,
    Executed,
    /// The remaining slices are outdated, and a new pass begins.
    Restart,
    /// The round ends.
    Stop,
}

/// What the passes of one round share.
struct Run<'a> {
    engine: &'a Engine,
    pair: &'a Pair,
    state: &'a Arc<State>,
    feed: Feed,
    page: Option<FetchedPage>,
    transfers: &'a mut RunningTransfers,
    /// The plan of the previous slice, if its transfers may still be running.
    queued: Option<Box<QueuedPlan>>,
    /// The latest pass needs no further scan, if all its folders are settled.
    is_conclusive: bool,
    /// The latest pass has touched an ignore file. Unless another pass reads it, a colleague's
    /// change could later pass for a part of the user's own.
    has_new_patterns: bool,
    /// The cursor that need not be reported.
    acknowledged: Option<String>,
    /// The latest pass left files to a later round.
    has_postponed: bool,
    history: History,
    reviews: Reviews,
    /// It only takes part in a joint pass.
    is_joint: bool,
    capabilities: FsCapabilities,
    outcome: Outcome,
    /// What the last pass could not read.
    unread: Vec<Failure>,
    failures: Failures,
    move_failures: MoveFailures,
    questions: Questions,
    open_moves: OpenMoves,
    /// When the scan of the last content pass began, in milliseconds.
    since: Option<i64>,
    /// The base from before the server was restored from a backup.
    restored_over: BTreeMap<String, Base>,
    /// Ids that were looked for in the server's trash.
    restores: BTreeSet<String>,
    content_passes: usize,
    move_passes: usize,
}

impl<'a> Run<'a> {
    fn new(
        engine: &'a Engine,
        pair: &'a Pair,
        state: &'a Arc<State>,
        transfers: &'a mut RunningTransfers,
        capabilities: FsCapabilities,
        history: History,
    ) -> Result<Self, Failure> {
        let missed = |since: i64| pair.memory.unsure_since.map_or(since, |from| from.min(since));
        let since = state.seen()?.map(missed);
        if since.is_none() {
            state.write_unsynced(&[Edit::ScannedAt(engine.world.wall().millis())])?;
        }
        let share_id = pair.device.share_id.clone();
        Ok(Self {
            engine,
            pair,
            state,
            page: None,
            transfers,
            queued: None,
            is_conclusive: false,
            has_new_patterns: false,
            acknowledged: state.cursor()?,
            has_postponed: false,
            feed: Feed::new(share_id, pair.folder_id.clone())
                .with_single_file(pair.file.clone())
                .with_authors(engine.authors.clone()),
            history,
            reviews: Reviews::default(),
            is_joint: false,
            capabilities,
            outcome: Outcome::default(),
            unread: Vec::new(),
            failures: Failures::default(),
            move_failures: MoveFailures::default(),
            questions: Questions::default(),
            open_moves: OpenMoves::default(),
            since,
            restored_over: BTreeMap::new(),
            restores: BTreeSet::new(),
            content_passes: 0,
            move_passes: 0,
        })
    }

    /// Runs one pass. Returns whether another is needed.
    async fn pass(&mut self, is_other_folder: bool) -> Result<bool, Failure> {
        let (engine, pair, state) = (self.engine, self.pair, self.state);
        if std::mem::take(&mut self.reviews.is_due) {
            Box::pin(self.plan_jointly()).await?;
        }
        if self.catch_up().await? {
            return Ok(true);
        }
        let is_conclusive = std::mem::take(&mut self.is_conclusive) && !self.outcome.merged;
        if is_conclusive && state.changed_folders()?.is_empty() {
            return Ok(false);
        }
        if self.content_passes == CONTENT_PASSES_MAX - 2 {
            // Every pass within a tick of a change compares the file again. On a fast disk, that
            // could use up the passes.
            engine.world.sleep(Duration::from_millis(TICK_MS.unsigned_abs() + 1)).await;
        }
        (self.has_postponed, self.has_new_patterns) = (false, false);
        let (began, now) = (engine.world.now(), engine.world.wall().millis());
        let window = self.since.map(|since| since..=now);
        // Once the base is discarded, restricted content can only be traced in complete trees.
        let is_traced =
            (pair.merge || self.outcome.merged) && !self.history.restrictions.is_empty();
        let is_whole = self.reviews.needs_whole_trees;
        let entries = if is_traced || is_whole { usize::MAX } else { pair.slice_entries };
        let may_import = self.transfers.is_in_foreground() && pair.file.is_none() && !is_whole;
        let (round, comparison) =
            round::first(engine, pair, state, window, self.capabilities, entries, may_import)
                .await?;
        if Box::pin(self.start_from_copy(&round, is_other_folder)).await? {
            return Ok(true);
        }
        let scan_took = engine.world.now().since(began);
        self.transfers.limit_waiting(TRANSFER_WAIT_MIN.max(scan_took * TRANSFER_WAIT_FACTOR));
        // Then the next round does not repeat the work of this pass.
        let is_incremental = round.folders.is_empty()
            && pair.memory.watcher.as_ref().is_some_and(|watcher| !watcher.is_full());
        let (progress, is_idle, comparison) =
            Box::pin(self.slices(round, comparison, now, is_other_folder)).await?;
        let has_skipped = comparison.has_skipped_folders || comparison.has_skipped_items;
        self.is_conclusive = matches!(progress, Ok(Progress::Idle | Progress::Executed))
            && !(is_idle || has_skipped || is_other_folder || self.has_new_patterns)
            && self.needs_no_scan(&comparison)?;
        pair.memory.replace_index(Some(comparison.index));
        if !self.transfers.is_empty() {
            self.outcome.look_took = scan_took;
        } else if is_idle && !is_incremental {
            self.outcome.look_took = engine.world.now().since(began);
        }
        Ok(match progress? {
            Progress::Idle | Progress::Executed if self.content_passes >= CONTENT_PASSES_MAX => {
                self.outcome.is_unfinished |= has_skipped || !is_idle;
                self.outcome.problems.extend(comparison.has_skipped_folders.then(moving_too_fast));
                false
            }
            Progress::Idle | Progress::Executed if self.transfers.has_backlog() => false,
            Progress::Idle | Progress::Executed => !is_idle || has_skipped,
            Progress::Restart => true,
            Progress::Stop => false,
        })
    }

    /// Runs the slices of a pass. Returns how the last one ended, and whether all were idle.
    async fn slices(
        &mut self,
        mut round: Round,
        mut comparison: Comparison,
        scanned: i64,
        is_other_folder: bool,
    ) -> Result<(Result<Progress, Failure>, bool, Comparison), Failure> {
        Box::pin(refuse_upload_only(self.engine, self.pair, &round)).await?;
        let mut is_idle = true;
        loop {
            self.state.check_anchor()?;
            let progress = Box::pin(self.slice(round, scanned, is_other_folder)).await;
            is_idle &= matches!(progress, Ok(Progress::Idle));
            if self.queued.is_none() && self.transfers.has_backlog() {
                self.has_postponed = true;
                comparison.postpone_new_folders()?;
            }
            if !comparison.has_more()
                || !matches!(progress, Ok(Progress::Idle | Progress::Executed))
            {
                return Ok((self.end_slices(progress).await, is_idle, comparison));
            }
            match round::next(self.engine, comparison, self.capabilities).await {
                Ok(next) => (round, comparison) = next,
                Err(failure) => {
                    drop(self.end_slices(Ok(Progress::Stop)).await);
                    return Err(failure);
                }
            }
        }
    }

    /// Returns whether another scan could only find what the user has changed since this one. A
    /// single round leaves that to the next. With a watcher, scans are partial anyway.
    fn needs_no_scan(&self, comparison: &Comparison) -> Result<bool, Failure> {
        if !self.transfers.is_in_foreground() || self.pair.memory.watcher.is_some() {
            return Ok(false);
        }
        // A scan also finds the ids of filtered folders, ends departures, and deletes old parts.
        let filters = self.state.filters()?;
        Ok(filters.select.iter().all(|folder| folder.id.is_some())
            && filters.unchecked.iter().all(|folder| folder.id.is_some())
            && !self.history.has_seen_any()
            && comparison.index.notes().parts.is_empty())
    }

    /// Plans and executes one slice. `scanned` is when the pass began its scan, in milliseconds.
    async fn slice(
        &mut self,
        mut round: Round,
        scanned: i64,
        is_other_folder: bool,
    ) -> Result<Progress, Failure> {
        let (engine, pair, state) = (self.engine, self.pair, self.state);
        let before = round.trees.local.keys().filter_map(|at| self.restored_over.get_key_value(at));
        round.trees.before = before.map(|(path, base)| (path.clone(), base.clone())).collect();
        let mut options = self.options(is_other_folder)?;
        if let Some(file) = &pair.file {
            return Box::pin(self.single_file(round, scanned, &options, &file.name)).await;
        }
        let mut skipped = leave_out_names(&mut round.trees, &options);
        if self.postpone_open_moves(&mut round)
            || self.transfers.cancel_outdated(&round).await?
            || Box::pin(self.update_filters(&round)).await?
            || self.resume_saves(&mut round).await?
            || Box::pin(self.check_siblings(&mut round)).await?
            || self.detach_left_behind(&round)?
        {
            return Ok(Progress::Restart);
        }
        // A replaced root says nothing about what the user has moved.
        if !is_other_folder {
            answers::identify(engine, pair, state, &mut round, &options).await?;
        }
        self.observe(&round, &options).await?;
        let held = &mut self.move_failures;
        let mut arrangement =
            self.questions.arrange(engine, (pair, state), &mut round, &mut options, held).await?;
        answers::keep_folder_times(pair, state, &round, &arrangement.frozen)?;
        let kept_back = std::mem::take(&mut self.questions.kept_back);
        if !kept_back.is_empty() {
            left_behind::detach(state, &mut self.history, &round.trees, &kept_back)?;
            return Ok(Progress::Restart);
        }
        if !arrangement.steps.is_empty() {
            return Box::pin(self.begin_moves(round, &arrangement, &options)).await;
        }
        self.since = Some(scanned - TICK_MS);
        self.content_passes += usize::from(round.is_first);
        self.list_frozen(&mut round, &arrangement.frozen);
        arrangement.frozen.extend(round.scan.blocked.iter().cloned());
        round.leave_out(&arrangement.frozen);
        let namesakes = round.leave_out_namesakes();
        self.leave_out_transfers(&mut round);
        exempt_from_guard(pair, &mut round, &mut options);
        answers::compare(engine, pair, state, &mut round).await?;
        state.check_anchor()?;
        let mut plan = guard::plan(engine, pair, state, &mut round.trees, &options).await?;
        review::keep_folders_of(&round.trees.waiting, &mut plan.steps);
        let is_complete = plan.skipped.is_empty()
            && plan.held.is_empty()
            && options.stuck.is_empty()
            && round.trees.waiting.is_empty()
            && round.waiting_moves.is_empty()
            && (self.transfers.is_empty() || self.queued.is_some());
        round.complete_since = self.since.filter(|_| is_complete);
        skipped.append(&mut plan.skipped);
        self.report(&round, &plan, skipped);
        self.outcome.left_alone.extend(namesakes);
        self.report_open_moves(&round);
        if self.transfers.is_empty() {
            clear_parts(&pair.host, &round.scan.parts, &plan);
        }
        Box::pin(self.execute(round, plan, &options)).await
    }

    /// Makes the moves, unless something has to happen first.
    async fn begin_moves(
        &mut self,
        mut round: Round,
        moves: &Arrangement,
        options: &Options,
    ) -> Result<Progress, Failure> {
        if self.drain().await? {
            return Ok(Progress::Stop);
        }
        if self.hold_open_moves(&round, moves)
            || self.transfers.make_way(&moves.steps).await?
            || Box::pin(self.restore_carried(&round, options, &moves.steps)).await?
        {
            return Ok(Progress::Restart);
        }
        self.trace_destinations(&round.trees, moves).await?;
        self.note_moves(&round.trees, &moves.steps)?;
        kept::follow_moves(self.state, &round, &moves.steps)?;
        self.protect(&mut round, &moves.steps)?;
        self.make_moves(round, moves).await
    }

    /// Returns whether the slice has items that must stay local, so that its trees are outdated.
    async fn update_filters(&mut self, round: &Round) -> Result<bool, Failure> {
        let is_outdated = ignore_file::discover(self.engine, self.pair, self.state, round).await?
            || kept::follow_local_moves(self.state, round)?;
        if is_outdated && !round.is_first {
            // The pass is repeated, so it does not count.
            self.content_passes = self.content_passes.saturating_sub(1);
        }
        Ok(is_outdated)
    }

    fn leave_out_transfers(&mut self, round: &mut Round) {
        let mut held = self.transfers.held_paths(round);
        if self.queued.is_some() {
            held.retain(|path| round.folders.contains(api_sync_core::split(path).0));
        }
        // For the deletion guard, these files are still there.
        for path in held.iter().filter(|path| round.trees.local.contains_key(*path)) {
            for folder in super::folders::chain(api_sync_core::split(path).0).chain([""]) {
                let is_synced = round.trees.base.contains_key(path);
                let count = round.trees.omitted.entry(folder.to_owned()).or_default();
                *count += usize::from(is_synced || (folder.is_empty() && *count == 0));
            }
        }
        round.leave_out(&held);
    }

    fn executor(&mut self, round: Round) -> Executor<'_> {
        let (engine, pair, state) = (self.engine, self.pair, self.state);
        Executor::new(engine, pair, state, &mut self.feed, self.transfers, round)
    }

    /// Records the result of a plan. Returns whether the round has to stop.
    fn record(&mut self, steps: &[Step], done: Done) -> bool {
        let is_stopped = done.stopped;
        let is_last = is_stopped || self.content_passes >= CONTENT_PASSES_MAX;
        self.failures.take(self.engine, steps, done, is_last, &mut self.outcome);
        is_stopped
    }

    /// Picks up the saves of which an earlier pass saw only a part. Returns whether the trees are
    /// outdated.
    async fn resume_saves(&mut self, round: &mut Round) -> Result<bool, Failure> {
        round.trees.set_aside = self.history.set_aside();
        round.trees.fresh = self.history.fresh(&round.trees);
        for Departure { path, base, .. } in self.history.interrupted_saves(&round.trees) {
            if self.restores.insert(base.id().to_owned())
                && restore::file(&self.engine.client, base.id()).await?
            {
                self.state.write(&[Edit::Base { path, base, chunks: None }])?;
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn observe(&mut self, round: &Round, options: &Options) -> Result<(), Failure> {
        let is_on_server = is_on_server(self.pair, self.state)?;
        let folder = (self.engine, self.pair, &**self.state);
        Box::pin(self.history.observe(folder, is_on_server, round, options)).await
    }

    /// Finds the origins of what the steps write, and stores the evidence before they change it.
    fn protect(&mut self, round: &mut Round, steps: &[Step]) -> Result<(), Failure> {
        let root = self.pair.folder_id.as_deref();
        round.protection = protection::plan(&mut self.history, &round.trees, steps, root);
        Ok(self.state.write(&self.history.take_edits())?)
    }

    fn options(&self, other_folder: bool) -> Result<Options, Failure> {
        let (pair, now) = (self.pair, time_in_name(self.engine.world.wall()));
        Ok(Options {
            policy: pair.policy,
            folds_case: self.capabilities.folds_case,
            folds_fully: self.capabilities.folds_fully,
            needs_portable_names: pair.host.platform() == Platform::Windows,
            keeps_marks: self.capabilities.keeps_marks,
            mark: format!("{}{} {now})", index::CONFLICT_MARK, pair.device.name),
            other_folder,
            accept_deletions: pair.accept_deletions,
            detects_unmounts: true,
            has_trash: true,
            last_scan: self.since.map(|since| since.saturating_mul(1_000_000)),
            held: self.state.held()?,
            refused: self.move_failures.refused.clone(),
            stuck: self.move_failures.stuck.clone(),
        })
    }

    async fn make_moves(&mut self, round: Round, moves: &Arrangement) -> Result<Progress, Failure> {
        self.move_passes += 1;
        if self.move_passes > MOVE_PASSES_MAX {
            self.outcome.problems.push(moving_too_fast());
            return Ok(Progress::Stop);
        }
        let executor = self.executor(round);
        let failed = moves::run(executor, moves).await?;
        for (at, error) in failed {
            self.move_failures.take(&moves.steps[at], &moves.owners[at], error, &mut self.outcome);
        }
        Ok(Progress::Restart)
    }

    /// The last pass decides what is reported as not synced.
    fn report(&mut self, round: &Round, plan: &Plan, skipped: Vec<Skipped>) {
        let outcome = &mut self.outcome;
        if round.is_first {
            outcome.held = HeldDeletions::of(plan);
            outcome.left_alone.clone_from(&round.scan.left_alone);
            outcome.copies.clone_from(&round.copies);
            outcome.elsewhere.clone_from(&round.neighbours);
            outcome.open.clone_from(&round.open);
            self.unread.clear();
        }
        self.unread.extend_from_slice(&round.scan.problems);
        outcome.left_alone.extend(skipped.into_iter().map(|Skipped { path, reason }| {
            SkippedItem {
                reason: skip_message(&reason, &path, self.pair.policy),
                path,
                cause: (&reason).into(),
            }
        }));
        outcome.left_alone.sort_by(|a, b| a.path.cmp(&b.path));
    }
}

/// An uploader sees an empty folder, so a plan would delete the synced files and never see the new
/// ones arrive.
async fn refuse_upload_only(engine: &Engine, pair: &Pair, round: &Round) -> Result<(), Failure> {
    let (share_id, folder_id) = (&pair.device.share_id, pair.folder_id.as_deref());
    if pair.file.is_none()
        && round.trees.remote.is_empty()
        && !round.trees.local.is_empty()
        && items::is_upload_only(&engine.client, share_id, folder_id).await?
    {
        return Err(Cause::UploadOnly.into());
    }
    Ok(())
}

/// Lets the deletions of tools pass, also those that were held while the tool was still running.
fn exempt_from_guard(pair: &Pair, round: &mut Round, options: &mut Options) {
    let exempt = regenerated::paths(&pair.host, &pair.root, &round.scan, &round.trees);
    for (_, base) in round.trees.base.iter().filter(|(path, _)| is_within(&exempt, path)) {
        options.held.remove(base.id());
    }
    round.trees.regenerated = exempt;
}

/// Deletes partial downloads that the plan does not resume.
fn clear_parts(host: &Host, parts: &[PathBuf], plan: &Plan) {
    let wanted = plan.steps.iter().filter_map(|step| match step {
        Step::Download { path, version_id, .. } => Some(scan::part_name(path, version_id)),
        _ => None,
    });
    let wanted: BTreeSet<String> = wanted.collect();
    let is_wanted = |part: &PathBuf| {
        part.file_name().is_some_and(|name| wanted.contains(&*name.to_string_lossy()))
    };
    for part in parts.iter().filter(|part| !plan.is_paused && !is_wanted(part)) {
        // Another run may be writing it.
        let _ = host.clear_part(part);
    }
}

/// Closes the conflicts that an upload raised by losing a race. Its content has been sent again as
/// a conflict copy since.
async fn settle_conflicts(engine: &Engine) {
    for id in engine.take_raised() {
        if let Err(error) = engine.client.resolve_conflict(&id, Strategy::ServerWins).await {
            tracing::debug!(%error, id, "a conflict stays open");
        }
    }
}
