//! Keeping a folder and a share in step, once: pull, scan, compare, plan, do; again until there is
//! nothing to do.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::sync::Arc;

use api_client::CallError;
use api_sync_core::{
    Base, Local, NotHere, Options, Plan, Remote, Step, Trees, folded, plan, questions, rename,
};
use api_types::v1::conflicts::Strategy;
use api_types::v1::sync::{AcknowledgeCursor, RegisterDevice};
use node_base::{Duration, NamePolicy, Timestamp};

use crate::failure::{Exit, Failure};
use crate::local::disk::{self, Habits, Seen};
use crate::local::scan::{self, LeftAlone, Scan, Selection};
use crate::local::watcher::Watcher;
use crate::reconcile::answers::{self, Known};
use crate::reconcile::execute::Executor;
use crate::reconcile::omit::{Failures, drop_deletions, is_blocked};
use crate::remote::feed::{Feed, Pulled};
use crate::state::{Edit, State};
use crate::transfer::engine::Engine;

/// Somebody else may change things while we work; then another round sees to it. More rounds than
/// this would be a race, and the next run goes on.
const ROUNDS_MAX: usize = 5;

/// What machines note the time of changes with may be so much behind their clock, in milliseconds.
const TICK_MS: i64 = 20;

/// What is kept in step, and how.
pub(crate) struct Pair {
    pub(crate) root: PathBuf,
    pub(crate) share_id: String,
    /// The folder of the share; nothing for all of it.
    pub(crate) folder_id: Option<String>,
    pub(crate) policy: NamePolicy,
    pub(crate) selection: Selection,
    pub(crate) accept_deletions: bool,
    /// Forget what was in step: bring both together and delete nothing.
    pub(crate) merge: bool,
    pub(crate) device: String,
    pub(crate) memory: Memory,
}

/// What a run that stays knows of its earlier rounds.
#[derive(Default)]
pub(crate) struct Memory {
    /// Tells what has changed here.
    pub(crate) watcher: Option<Arc<Watcher>>,
    /// Things go away here just now: deletions on the server wait until that is over, so that all
    /// of them are judged together.
    pub(crate) is_restless: bool,
    /// What was refused, and why: it is told again, and not tried.
    pub(crate) refused: BTreeMap<Step, Failure>,
    /// Since when, in milliseconds, changes may have been missed.
    pub(crate) unsure_since: Option<i64>,
}

/// What there is to tell at the end.
#[derive(Debug, Default)]
pub(crate) struct Outcome {
    pub(crate) left_alone: Vec<LeftAlone>,
    pub(crate) problems: Vec<Failure>,
    /// What could not be looked at or read in the last round.
    unread: Vec<Failure>,
    /// Deletions that wait for the person's word.
    pub(crate) held: usize,
    /// The server's history is another one than before.
    pub(crate) merged: bool,
    /// Deletions on the server wait until nothing goes away here any more.
    pub(crate) is_unfinished: bool,
    pub(crate) refused: BTreeMap<Step, Failure>,
    /// How long it took to find that nothing is left to do.
    pub(crate) look_took: Duration,
}

/// Notes up to when changes here were seen.
fn note_seen(pair: &Pair, state: &State, at: i64) -> Result<(), Failure> {
    state.write(&[Edit::Seen(at)])?;
    if pair.memory.watcher.is_none() || pair.memory.unsure_since.is_some() {
        state.write(&[Edit::ForgetOwn(at)])?;
    }
    Ok(())
}

/// Brings both sides in step.
pub(crate) async fn once(
    engine: &Engine,
    pair: &Pair,
    state: &Arc<State>,
) -> Result<Outcome, Failure> {
    if pair.merge {
        state.write(&[Edit::ForgetAll])?;
    }
    let (nodes, cursor) = (state.nodes()?, state.cursor()?);
    let before = cursor.clone();
    let mut feed = Feed::new(pair.share_id.clone(), pair.folder_id.clone(), nodes, cursor);
    let mut outcome = Outcome::default();
    let mut failures = Failures::default();
    let folder = disk::identity(&pair.root)
        .map_err(|error| Failure::file("looking at", &pair.root, &error))?;
    let was = state.folder()?;
    let is_other = was.is_some() && folder.is_some() && was != folder;
    let (habits, tried) = habits(pair, state, is_other)?;
    let missed = |since: i64| pair.memory.unsure_since.map_or(since, |unsure| unsure.min(since));
    let mut since = state.seen()?.map(missed);
    if since.is_none() {
        state.write(&[Edit::Seen(engine.world.wall().millis())])?;
    }
    let mut restored_over = BTreeMap::new();
    for round_number in 1..=ROUNDS_MAX {
        restored_over.extend(pull(engine, &mut feed, state, &mut outcome).await?);
        let (began, now) = (engine.world.now(), engine.world.wall().millis());
        let window = since.replace(now - TICK_MS).map(|since| since..=now);
        let mut round = look(engine, pair, &mut feed, state, window, habits).await?;
        round.trees.before.clone_from(&restored_over);
        // A drive that was unmounted leaves another folder behind.
        let is_other = is_other || disk::identity(&pair.root).ok().flatten() != folder;
        let mut plan = decide(engine, pair, state, &mut round, is_other).await?;
        tell(&mut outcome, &round.scan, &plan);
        clear_parts(&round.scan.parts, &plan);
        failures.leave_out(engine, &pair.memory, &mut plan.steps, &mut outcome);
        // What went away while the last round was at work may not be all of it.
        let is_early = round_number > 1 && pair.memory.watcher.is_some();
        if is_early || pair.memory.is_restless {
            let is_held = std::mem::take(&mut outcome.held) > 0;
            outcome.is_unfinished = drop_deletions(&mut plan.steps) || is_held;
        }
        if plan.steps.is_empty() {
            outcome.look_took = engine.world.now().since(began);
            break;
        }
        engine.count_conflicts(plan.conflicts);
        engine.bar.inc_length(plan.steps.iter().map(volume).sum());
        let executor = Executor::new(engine, pair, Arc::clone(state), &mut feed, round);
        let done = executor.run(&plan.steps).await?;
        let (is_over, is_last) = (done.stopped, round_number == ROUNDS_MAX);
        failures.take(engine, &plan.steps, done, is_over || is_last, &mut outcome);
        if is_over {
            break;
        }
    }
    outcome.problems.append(&mut outcome.unread);
    state.write(&feed.take_edits())?;
    if let Some(at) = since {
        note_seen(pair, state, at)?;
    }
    // Until what is missing in another folder is settled, it is not the one that is in step.
    let is_through = outcome.is_settled() && !outcome.is_unfinished;
    if let Some(folder) = folder.filter(|_| was.is_none() || (is_other && is_through)) {
        let habits = tried.map(Edit::Habits);
        state.write(&habits.into_iter().chain([Edit::Folder(folder)]).collect::<Vec<_>>())?;
    }
    if outcome.is_settled() {
        settle_conflicts(engine).await;
    }
    if feed.cursor() != before.as_deref() {
        acknowledge(engine, pair, &feed).await;
    }
    Ok(outcome)
}

/// Those of the file system here, and whether they were tried just now. Of another folder than the
/// one that was in step they are not kept: it may be the place where a drive is not mounted.
fn habits(pair: &Pair, state: &State, is_other: bool) -> Result<(Habits, Option<Habits>), Failure> {
    let known = state.habits()?;
    if let (Some(known), false) = (known, is_other) {
        return Ok((known, None));
    }
    // Where nothing can be written, nothing will come either.
    let tried = Habits::of(&pair.root.join(scan::part_name("", ""))).ok();
    if let (Some(tried), false) = (tried, is_other) {
        state.write(&[Edit::Habits(tried)])?;
    }
    Ok((tried.or(known).unwrap_or_default(), tried))
}

/// What one round looks at.
pub(crate) struct Round {
    pub(crate) scan: Scan,
    pub(crate) trees: Trees,
    /// Contents that were compared, in pieces.
    pub(crate) known: Known,
    pub(crate) habits: Habits,
    /// Ids of what is to have another place on the server.
    pub(crate) moving: BTreeSet<String>,
    /// When the look before this one began, in milliseconds.
    pub(crate) since: Option<i64>,
    /// When all here had been looked at, and no content been read yet.
    pub(crate) seen: Timestamp,
}

/// Brings the server's tree up to date. Where the server was restored, nothing is in step any more;
/// what was, is answered.
async fn pull(
    engine: &Engine,
    feed: &mut Feed,
    state: &State,
    outcome: &mut Outcome,
) -> Result<BTreeMap<String, Base>, Failure> {
    let pulled = feed.pull(&engine.client).await?;
    let (mut edits, mut before) = (Vec::new(), BTreeMap::new());
    if pulled == Pulled::HistoryLost {
        before = state.base()?;
        // The feed's edits are what the server's tree has become since, so that one stays.
        edits.push(Edit::ForgetBase);
        outcome.merged = true;
    }
    edits.extend(feed.take_edits());
    state.write(&edits)?;
    Ok(before)
}

async fn look(
    engine: &Engine,
    pair: &Pair,
    feed: &mut Feed,
    state: &State,
    window: Option<RangeInclusive<i64>>,
    habits: Habits,
) -> Result<Round, Failure> {
    let mut base = state.base()?;
    forget_unselected(pair, state, &mut base)?;
    let was: Vec<String> = base.keys().cloned().collect();
    let (root, policy, selection) = (pair.root.clone(), pair.policy, pair.selection.clone());
    let watcher = pair.memory.watcher.clone();
    let look = move || {
        let look = || scan::scan(&root, policy, &selection, watcher.as_deref());
        let scan = look()?;
        // What is moved from one folder to another meanwhile may be missed in both, and pass for
        // gone.
        let is_whole = scan.is_calm || was.iter().all(|path| scan.tree.contains_key(path));
        if is_whole { Ok(scan) } else { look() }
    };
    let scanned = engine.world.blocking(look).await;
    let scan = scanned.map_err(|error| Failure::file("looking into", &pair.root, &error))?;
    let seen = engine.world.wall();
    let remote = feed.tree();
    if let Some(window) = &window {
        doubt(state, &scan, window, &mut base)?;
    }
    // What is not selected, and what is in the way here, is left out of all three trees.
    let spelt = |path: &String| if habits.folds_case { folded(path) } else { path.clone() };
    let blocked: BTreeSet<String> = scan.blocked.iter().map(spelt).collect();
    let is_open = |path: &String| blocked.is_empty() || !is_blocked(&blocked, &spelt(path));
    let in_step = |path: &String| pair.selection.takes_all_of(path) && is_open(path);
    let left_there = remote.keys().filter(|path| !in_step(path)).cloned().collect();
    let trees = Trees {
        local: keep(scan.tree.clone(), is_open),
        remote: keep(remote, in_step),
        base: keep(base, in_step),
        before: BTreeMap::new(),
        left_there,
        left_here: scan.unnamed.clone(),
    };
    let (known, moving) = (Known::default(), BTreeSet::new());
    let since = window.map(|window| *window.start());
    Ok(Round { scan, trees, known, habits, moving, since, seen })
}

/// What is not selected is not in step any more: somebody may clear it away here to make room. When
/// it is selected again, both sides are brought together.
fn forget_unselected(
    pair: &Pair,
    state: &State,
    base: &mut BTreeMap<String, Base>,
) -> Result<(), Failure> {
    let mut edits: Vec<Edit> = Vec::new();
    let mut top: Option<String> = None;
    base.retain(|path, _| {
        let is_selected = pair.selection.takes_all_of(path);
        let is_below = top.as_ref().is_some_and(|top| {
            path.strip_prefix(top.as_str()).is_some_and(|rest| rest.starts_with('/'))
        });
        if !is_selected && !is_below {
            edits.push(Edit::Forget { path: path.clone() });
            top = Some(path.clone());
        }
        is_selected
    });
    Ok(state.write(&edits)?)
}

/// Programs put the time of a file back after they wrote to it. What the machine noted a change of
/// since the last look gets a stamp that it cannot have, so that its content is compared; but not
/// what this program wrote itself.
fn doubt(
    state: &State,
    scan: &Scan,
    window: &RangeInclusive<i64>,
    base: &mut BTreeMap<String, Base>,
) -> Result<(), Failure> {
    let mut edits = Vec::new();
    let own = state.own()?;
    let is_edit = |(path, seen): &(&String, &Seen)| {
        window.contains(&seen.noted) && own.get(*path) != Some(&seen.noted)
    };
    for (path, _) in scan.seen.iter().filter(is_edit) {
        if let (Some(Base::File(was)), Some(Local::File(now))) =
            (base.get_mut(path), scan.tree.get(path))
            && was.stamp == now.stamp
        {
            was.stamp.modified = was.stamp.modified.wrapping_add(1);
            let base = Base::File(was.clone());
            edits.push(Edit::Base { path: path.clone(), base, chunks: None });
        }
    }
    Ok(state.write(&edits)?)
}

fn keep<T>(tree: BTreeMap<String, T>, wanted: impl Fn(&String) -> bool) -> BTreeMap<String, T> {
    tree.into_iter().filter(|(path, _)| wanted(path)).collect()
}

async fn decide(
    engine: &Engine,
    pair: &Pair,
    state: &Arc<State>,
    round: &mut Round,
    other_folder: bool,
) -> Result<Plan, Failure> {
    let asked = questions(&round.trees);
    if !asked.is_empty() {
        round.known = answers::find(engine, pair, state, round, asked).await?;
    }
    let options = Options {
        policy: pair.policy,
        folds_case: round.habits.folds_case,
        keeps_marks: round.habits.keeps_marks,
        mark: mark(&pair.device, engine.world.wall()),
        other_folder,
        accept_deletions: pair.accept_deletions,
    };
    let trees = round.trees.clone();
    let planned = engine.world.blocking(move || plan(trees, &options)).await;
    let moving = |step: &Step| match step {
        Step::MoveRemote { id, .. } => Some(id.clone()),
        _ => None,
    };
    round.moving = planned.steps.iter().filter_map(moving).collect();
    Ok(planned)
}

/// ` (conflict of DEVICE 2026-11-23 14.05.09)`
fn mark(device: &str, now: Timestamp) -> String {
    let text = now.to_string();
    let (date, time) = text.split_once('T').unwrap_or((&text, ""));
    let time: String = time.chars().take(8).map(|c| if c == ':' { '.' } else { c }).collect();
    format!(" (conflict of {device} {date} {time})")
}

fn volume(step: &Step) -> u64 {
    match step {
        Step::Download { size, .. } => *size,
        Step::Upload { stamp, .. } => stamp.size,
        _ => 0,
    }
}

/// Content on its way that the plan has no use for. The rest goes on where it was, now or later.
fn clear_parts(parts: &[PathBuf], plan: &Plan) {
    let wanted = plan.steps.iter().filter_map(|step| match step {
        Step::Download { path, version_id, .. } => Some(scan::part_name(path, version_id)),
        _ => None,
    });
    let wanted: BTreeSet<String> = wanted.collect();
    let is_wanted = |part: &PathBuf| {
        part.file_name().is_some_and(|name| wanted.contains(&*name.to_string_lossy()))
    };
    // Where deletions wait, all else does.
    for part in parts.iter().filter(|part| plan.held.is_empty() && !is_wanted(part)) {
        // Another run may be writing it.
        let _ = disk::clear_part(part);
    }
}

/// What is left alone is told as it is in the last round.
fn tell(outcome: &mut Outcome, scan: &Scan, plan: &Plan) {
    outcome.held = plan.held.len();
    outcome.left_alone.clone_from(&scan.left_alone);
    outcome.unread.clone_from(&scan.problems);
    outcome.left_alone.extend(plan.skipped.iter().map(|skipped| {
        let reason = match &skipped.reason {
            reason @ (NotHere::Name(_) | NotHere::Clash(_)) => reason.to_string(),
        };
        LeftAlone { path: skipped.path.clone(), reason, is_content: true }
    }));
    outcome.left_alone.sort_by(|a, b| a.path.cmp(&b.path));
}

/// Ends the conflicts that this run raised: the server's side has its place, and what was here has
/// gone up under a name of its own.
async fn settle_conflicts(engine: &Engine) {
    for id in engine.take_raised() {
        if let Err(error) = engine.client.resolve_conflict(&id, Strategy::ServerWins).await {
            // Somebody else may settle it yet; nothing is lost by it.
            tracing::debug!(%error, id, "a conflict stays open");
        }
    }
}

/// Lets the server know how far this device is. Nothing depends on it but what others are shown.
async fn acknowledge(engine: &Engine, pair: &Pair, feed: &Feed) {
    let Some(cursor) = feed.cursor() else { return };
    let cursor = AcknowledgeCursor {
        share_id: pair.share_id.clone(),
        device_id: pair.device_id(),
        cursor: cursor.to_owned(),
    };
    let told = match engine.client.acknowledge(&cursor).await {
        Err(error) if error.status() == Some(404) => match register(engine, pair).await {
            Ok(()) => engine.client.acknowledge(&cursor).await,
            Err(error) => Err(error),
        },
        other => other,
    };
    if let Err(error) = told {
        tracing::debug!(%error, "the server was not told how far this device is");
    }
}

/// Makes this device known to the server.
pub(crate) async fn register(engine: &Engine, pair: &Pair) -> Result<(), CallError> {
    let device = RegisterDevice {
        device_id: pair.device_id(),
        device_name: pair.device.clone(),
        platform: Some(std::env::consts::OS.to_owned()),
        client_version: Some(env!("CARGO_PKG_VERSION").to_owned()),
    };
    engine.client.register_device(&device).await.map(drop)
}

impl Pair {
    pub(crate) fn device_id(&self) -> String {
        format!("dev_{}", self.device)
    }
}

impl Round {
    /// The inode of a folder here, or 0.
    pub(crate) fn inode(&self, path: &str) -> u64 {
        match self.scan.tree.get(path) {
            Some(Local::Folder(inode)) => *inode,
            Some(Local::File(_)) | None => 0,
        }
    }

    /// Leaves paths, and what is below them, out of this round on both sides.
    pub(crate) fn leave_out(&mut self, paths: &BTreeSet<String>) {
        if paths.is_empty() {
            return;
        }
        let stays = |path: &String| !is_blocked(paths, path);
        self.trees.local.retain(|path, _| stays(path));
        self.trees.base.retain(|path, _| stays(path));
        let left = self.trees.remote.keys().filter(|path| !stays(path)).cloned();
        self.trees.left_there.extend(left);
        self.trees.remote.retain(|path, _| stays(path));
    }

    /// Takes note that something was moved on the server.
    pub(crate) fn remote_moved(&mut self, from: &str, to: &str) {
        rename(&mut self.trees.remote, from, to);
    }

    /// The id of a folder on the server.
    pub(crate) fn folder_id(&self, path: &str) -> Option<&str> {
        match self.trees.remote.get(path) {
            Some(Remote::Folder(id)) => Some(id),
            Some(Remote::File(_)) | None => None,
        }
    }
}

impl Outcome {
    pub(crate) fn is_settled(&self) -> bool {
        self.held == 0 && self.problems.is_empty()
    }

    /// What the process is to say at its end, if not that all is well.
    pub(crate) fn failure(&self) -> Option<Failure> {
        if self.held > 0 {
            let message = "much of what was in step is gone on one side, or the folder is another \
                           one than before: nothing more is done until you say whether that is \
                           meant";
            return Some(Failure::new(Exit::Failed, message).hint(
                "if it is, end this and run it with --once --accept-deletions; if not, --once \
                 --merge brings everything back",
            ));
        }
        let first = self.problems.first()?;
        let count = self.problems.len();
        let things = if count == 1 { "thing is" } else { "things are" };
        let failure = Failure::new(first.exit, format!("{count} {things} not in step"));
        Some(match &first.hint {
            Some(hint) => failure.hint(hint.clone()),
            None => failure,
        })
    }
}
