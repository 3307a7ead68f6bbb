//! One sync round: passes of pull, scan, decide and execute, until nothing is left to do.
//!
//! A pass makes either moves or everything else, so content is only compared and deleted when both
//! sides agree on where each item is. It plans only the folders that changed, in slices.
//! In a single round, a pass that settles all its folders is followed by a pull, and by no scan.
//! In continuous sync, slow transfers outlive their round, and later rounds plan around them.

mod act;
mod existing;
mod infected;
mod joint;
mod observe;
mod overlap;
mod pull;
mod report;
mod restored;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use api_sync_core::{Attempts, Base, Notes, Questions};
use api_types::v1::conflicts::Strategy;
use futures_util::future::BoxFuture;
use node_base::{Duration, Timestamp};
use node_world::Instant;

use crate::failure::{Cause, Failure};
use crate::local::disk::{self, FsCapabilities};
use crate::local::scan;
use crate::local::trash::{self, Trash};
use crate::reconcile::answer::Readers;
use crate::reconcile::execute::QueuedPlan;
use crate::reconcile::execute::running::RunningTransfers;
use crate::reconcile::observe::compare::{Comparison, moving_too_fast};
use crate::reconcile::observe::round::{self, Round};
use crate::reconcile::outcome::Outcome;
use crate::reconcile::pair::Pair;
use crate::reconcile::questions;
use crate::remote::feed::{Feed, FetchedPage};
use crate::remote::items;
use crate::remote::restrictions::Restrictions;
use crate::state::records::CopyCheck;
use crate::state::{Edit, State};
use crate::transfer::engine::Engine;

/// Others may change things during a pass, and the next pass catches up. Beyond these limits the
/// rest is left to the next round.
pub(super) const CONTENT_PASSES_MAX: usize = 5;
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

/// Returns the edits that drop these paths from the base. Their restrictions stay traceable, and
/// no deletion stays held.
pub fn unlink(
    state: &State,
    paths: BTreeSet<String>,
    now: Timestamp,
) -> Result<Vec<Edit>, Failure> {
    let mut notes = state.notes(now.millis())?;
    if !notes.marks.is_empty() && !paths.is_empty() {
        let mut base = state.base()?;
        base.retain(|path, base| base.is_folder() || paths.contains(path));
        notes.unlink(&base);
    }
    notes.held.clear();
    let forgotten = paths.into_iter().map(|path| Edit::Forget { path });
    Ok(forgotten.chain(Edit::notes(&mut notes)).collect())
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
    if pair.merge {
        let mut notes = state.notes(engine.world.wall().millis())?;
        if !notes.marks.is_empty() {
            notes.unlink(&state.base()?);
        }
        state.write(&[Edit::notes(&mut notes), vec![Edit::ForgetAll]].concat())?;
    }
    let was = state.folder()?;
    let is_other = was.as_ref().is_some_and(|was| !disk::is_same(was, &folder));
    let (capabilities, probed) = capabilities(pair, state, is_other)?;
    if was.is_none() {
        // A first round that is interrupted has a base too.
        state.write_unsynced(&[Edit::Folder(folder.clone()), Edit::CopyCheck(CopyCheck::due())])?;
    }
    let mut run = Run { page, ..Run::new(engine, pair, state, transfers, capabilities)? };
    Box::pin(run.passes(is_other)).await?;
    run.outcome.transferring = run.transfers.steps().count();
    run.outcome.is_unfinished |= run.has_postponed;
    questions::finish(&run.questions, &run.readers, pair, &mut run.outcome)?;
    let mut acknowledged = run.acknowledged.take();
    let Run { mut feed, mut notes, mut outcome, mut unread, since, content_passes, .. } = run;
    outcome.problems.append(&mut unread);
    outcome.new_copies = engine.take_copies();
    outcome.warnings = engine.take_warnings();
    let copies = (content_passes > 0).then_some(&*outcome.copies);
    notes.finish(is_on_server(pair, state)?, copies, !outcome.problems.is_empty());
    let mut edits = feed.take_edits();
    edits.extend(Edit::notes(&mut notes));
    edits.extend(since.map(Edit::ScannedAt));
    edits.extend(
        Box::pin(super::execute::folder_times::apply(engine, pair, state, &outcome)).await?,
    );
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
pub(super) struct Run<'a> {
    pub(super) engine: &'a Engine,
    pub(super) pair: &'a Pair,
    state: &'a Arc<State>,
    feed: Feed,
    page: Option<FetchedPage>,
    pub(super) transfers: &'a mut RunningTransfers,
    /// The plans of earlier slices whose transfers may still be running, oldest first.
    queued: VecDeque<QueuedPlan>,
    /// When this pass last read the server's ignore files above the folder.
    read_above_at: Option<Instant>,
    /// The latest pass needs no further scan, if all its folders are settled.
    is_conclusive: bool,
    /// The latest pass has touched an ignore file. Unless another pass reads it, a colleague's
    /// change could later pass for a part of the user's own.
    has_new_patterns: bool,
    /// The cursor that need not be reported.
    acknowledged: Option<String>,
    /// The latest pass left files to a later round.
    has_postponed: bool,
    notes: Notes,
    restrictions: Restrictions,
    /// How many joint plans were asked for, and whether the next pass begins with one.
    joins: usize,
    is_join_due: bool,
    /// It only takes part in a joint pass.
    is_joint: bool,
    capabilities: FsCapabilities,
    pub(super) outcome: Outcome,
    /// What the last pass could not read.
    unread: Vec<Failure>,
    pub(super) attempts: Attempts,
    questions: Questions,
    readers: Readers,
    /// When the scan of the last content pass began, in milliseconds.
    since: Option<i64>,
    /// The base from before the server was restored from a backup.
    restored_over: BTreeMap<String, Base>,
    /// The places that were compared with the share's history as restored ones.
    compared_places: BTreeSet<String>,
    pub(super) content_passes: usize,
    move_passes: usize,
}

impl<'a> Run<'a> {
    fn new(
        engine: &'a Engine,
        pair: &'a Pair,
        state: &'a Arc<State>,
        transfers: &'a mut RunningTransfers,
        capabilities: FsCapabilities,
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
            queued: VecDeque::new(),
            read_above_at: None,
            is_conclusive: false,
            has_new_patterns: false,
            acknowledged: state.cursor()?,
            has_postponed: false,
            feed: Feed::new(share_id, pair.folder_id.clone())
                .with_single_file(pair.file.clone())
                .with_authors(engine.authors.clone()),
            notes: state.notes(engine.world.wall().millis())?,
            restrictions: Restrictions::load(state)?,
            joins: 0,
            is_join_due: false,
            is_joint: false,
            capabilities,
            outcome: Outcome::default(),
            unread: Vec::new(),
            attempts: Attempts::default(),
            questions: Questions::default(),
            readers: Readers::default(),
            since,
            restored_over: BTreeMap::new(),
            compared_places: BTreeSet::new(),
            content_passes: 0,
            move_passes: 0,
        })
    }

    /// Runs one pass. Returns whether another is needed.
    async fn pass(&mut self, is_other_folder: bool) -> Result<bool, Failure> {
        let (engine, pair, state) = (self.engine, self.pair, self.state);
        if std::mem::take(&mut self.is_join_due) {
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
        (self.has_postponed, self.has_new_patterns, self.read_above_at) = (false, false, None);
        let (began, now) = (engine.world.now(), engine.world.wall().millis());
        let window = self.since.map(|since| since..=now);
        // Once the base is discarded, restricted content can only be traced in complete trees.
        let is_traced = (pair.merge || self.outcome.merged) && !self.notes.marks.is_empty();
        let is_whole = self.attempts.needs_whole_trees();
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
            if self.queued.is_empty() && self.transfers.has_backlog() {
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
            && !self.notes.has_seen_any()
            && comparison.index.notes().parts.is_empty())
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

/// Closes the conflicts that an upload raised by losing a race. Its content has been sent again as
/// a conflict copy since.
async fn settle_conflicts(engine: &Engine) {
    for id in engine.take_raised() {
        if let Err(error) = engine.client.resolve_conflict(&id, Strategy::ServerWins).await {
            tracing::debug!(%error, id, "a conflict stays open");
        }
    }
}
