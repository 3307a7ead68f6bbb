//! The transfers that wait or run. They outlive the plan that started them.
//!
//! Each holds only its own paths, which later plans leave out. Results enter the base here.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::future::pending;
use std::path::PathBuf;
use std::pin::pin;
use std::sync::Arc;

use api_language::message;
use api_sync_core::{Base, BaseFile, Inode, Local, Remote, Stamp, Step, is_within, split};
use api_types::v1::sync::SKIP_CREATED_MAX;
use futures_util::FutureExt;
use node_base::plant::{self, Bug};
use node_base::{Duration, Timestamp};
use node_world::Instant;

use crate::failure::{Cause, Failure};
use crate::reconcile::execute::failures::BackgroundFailures;
use crate::reconcile::execute::transfers::volume;
use crate::reconcile::observe::round::Round;
use crate::state::{Edit, Node, State};
use crate::transfer::engine::{Engine, StepItem, TransferError, WarningCause};
use crate::transfer::jobs::{self, Job, Moved, Target};
use crate::transfer::queue::{FinishedJob, Queue};
use crate::transfer::scope::Scope;
use crate::transfer::upload::{LARGE_MIN, Sent};

/// How many results are written together, and how long they may wait.
const WRITE_EVERY: usize = 2_048;
const WRITE_AFTER: Duration = Duration::from_secs(2);
/// File systems round modification times by up to this many nanoseconds.
const TIME_STEP_MAX: i64 = 2_000_000_000;
/// With this many files in the queue, a pass plans no further new folders.
const BACKLOG_MAX: usize = 1_024;
/// A plan with up to this many steps overtakes the earlier ones, with files up to this size.
const EXPRESS_STEPS_MAX: usize = 32;
const EXPRESS_BYTES_MAX: u64 = 32 << 20;
/// How long a transfer that is in the way of a plan gets to end by itself.
const CANCEL_AFTER: Duration = Duration::from_millis(250);

/// The path and base entry of a transferred file, and the change time of a download.
pub(crate) type CompletedFile = (String, BaseFile, Option<i64>);

/// What is needed to record the results of a job.
pub(crate) struct JobContext {
    pub(crate) files: Vec<(Step, Target)>,
    pub(crate) intent_key: u64,
    /// When the scan ended.
    pub(crate) seen: Timestamp,
    /// The base entry for a job that transfers no content.
    pub(crate) on_success: Option<Edit>,
}

struct RunningJob {
    context: JobContext,
    scope: Scope,
    is_large: bool,
    /// The server's tree has not been pulled since it was planned.
    is_current: bool,
}

pub(crate) struct RunningTransfers {
    pub(crate) engine: Engine,
    state: Arc<State>,
    queue: Queue,
    jobs: BTreeMap<u64, RunningJob>,
    /// How many jobs share each batch of intents.
    keys: BTreeMap<u64, usize>,
    /// Taken from the queue, and not yet recorded.
    finished: VecDeque<FinishedJob>,
    /// A pass leaves the remaining transfers to the background at this time, if there is one.
    deadline: Option<Instant>,
    is_express: bool,
    /// Not yet written.
    pub(crate) edits: Vec<Edit>,
    /// The local folders whose names must be durable before the edits are.
    pub(crate) touched: BTreeSet<PathBuf>,
    /// Recorded since the current plan began.
    pub(crate) completed: Vec<CompletedFile>,
    pub(crate) failed: Vec<(Step, TransferError)>,
    pub(crate) earlier_failures: BackgroundFailures,
    /// An upload was recorded since the last pull, so older pages of the feed may lack it.
    has_uploaded: bool,
    /// The ids of the new items on the server that were recorded since the last pull.
    created: Vec<String>,
}

/// Returns the stamp to remember for a file that was scanned at `seen`. Where a file system counts
/// in seconds, a new file can be written again and look the same. It gets a stamp that it cannot
/// have, so that the next pass compares its content.
pub(crate) fn lasting(stamp: Stamp, seen: Timestamp) -> Stamp {
    let is_coarse = stamp.modified.rem_euclid(1_000_000_000) == 0;
    let age_ms = seen.millis().saturating_sub(stamp.modified.div_euclid(1_000_000));
    let modified = stamp.modified + i64::from(is_coarse && (0..2_000).contains(&age_ms));
    Stamp { modified, ..stamp }
}

impl RunningTransfers {
    /// Every plan waits for its transfers.
    pub(crate) fn in_foreground(engine: Engine, state: &Arc<State>) -> Self {
        Self {
            queue: Queue::new(engine.world.clone()),
            engine,
            state: Arc::clone(state),
            jobs: BTreeMap::new(),
            keys: BTreeMap::new(),
            finished: VecDeque::new(),
            deadline: None,
            is_express: false,
            edits: Vec::new(),
            touched: BTreeSet::new(),
            completed: Vec::new(),
            failed: Vec::new(),
            earlier_failures: BackgroundFailures::default(),
            has_uploaded: false,
            created: Vec::new(),
        }
    }

    /// Slow transfers continue after their round.
    pub(crate) fn in_background(engine: Engine, state: &Arc<State>) -> Self {
        let deadline = (!plant::on(Bug::WaitForTransfers)).then(|| engine.world.now());
        Self { deadline, ..Self::in_foreground(engine, state) }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.jobs.is_empty()
    }

    pub(crate) fn is_in_foreground(&self) -> bool {
        self.deadline.is_none()
    }

    pub(crate) fn steps(&self) -> impl Iterator<Item = &Step> {
        self.jobs.values().flat_map(|job| &job.context.files).map(|(step, _)| step)
    }

    pub(crate) fn has_backlog(&self) -> bool {
        self.steps().nth(BACKLOG_MAX).is_some()
    }

    pub(crate) fn intent_keys(&self) -> BTreeSet<u64> {
        self.keys.keys().copied().collect()
    }

    /// Sets how long the plans of this pass wait for their transfers.
    pub(crate) fn limit_waiting(&mut self, span: Duration) {
        self.deadline = self.deadline.map(|_| self.engine.world.now().after(span));
    }

    /// Call it before a pull. Returns whether an upload was recorded since the last one, and the
    /// ids of the items that were created.
    pub(crate) fn begin_pull(&mut self) -> (bool, Vec<String>) {
        self.jobs.values_mut().for_each(|job| job.is_current = false);
        (std::mem::take(&mut self.has_uploaded), std::mem::take(&mut self.created))
    }

    /// Call it for a new item whose entry in the server's tree is written before the next pull.
    pub(crate) fn note_created(&mut self, id: &str) {
        if self.created.len() <= SKIP_CREATED_MAX {
            self.created.push(id.to_owned());
        }
    }

    /// Returns the number that the plan's first job will get.
    pub(crate) fn begin_plan(&mut self, steps: usize) -> u64 {
        self.is_express = !self.is_empty() && steps <= EXPRESS_STEPS_MAX;
        self.completed.clear();
        self.queue.resume()
    }

    pub(crate) fn drop_waiting(&self) {
        self.queue.stop();
    }

    pub(crate) fn push(&mut self, context: JobContext, job: impl FnOnce(Engine) -> Job) {
        let largest = context.files.iter().map(|(step, _)| volume(step)).max().unwrap_or(0);
        let is_express = self.is_express && largest <= EXPRESS_BYTES_MAX;
        let engine = self.engine.for_job(&self.state, context.intent_key, is_express);
        let scope = engine.world.clone();
        let number = self.queue.push(job(engine).within(scope.clone(), is_express));
        *self.keys.entry(context.intent_key).or_default() += 1;
        let is_large = largest >= LARGE_MIN;
        self.jobs.insert(number, RunningJob { context, scope, is_large, is_current: true });
    }

    /// Records some results of the jobs from `first` on. Returns whether to wait for more.
    pub(crate) async fn wait_for_plan(&mut self, first: u64) -> Result<bool, Failure> {
        let (world, deadline) = (self.engine.world.clone(), self.deadline);
        let is_done = |this: &Self| {
            !this.jobs.range(first..).any(|(_, job)| !job.is_large || deadline.is_none())
        };
        let timeout = async {
            match deadline {
                Some(deadline) => world.sleep(deadline.since(world.now())).await,
                None => pending().await,
            }
        };
        Ok(self.record_until(is_done, timeout).await?.is_none() && !is_done(self))
    }

    /// Records results until only jobs in these folders are left.
    pub(crate) async fn wait_except(&mut self, folders: &BTreeSet<String>) -> Result<(), Failure> {
        let is_done = |this: &Self| this.steps().all(|it| folders.contains(split(it.path()).0));
        while !is_done(self) {
            self.record_until(is_done, pending::<()>()).await?;
        }
        Ok(())
    }

    /// Records results until `event` ends, or until no job is left.
    pub(crate) async fn run_beside(&mut self, event: impl Future) -> Result<(), Failure> {
        let mut event = pin!(event);
        while self.record_until(Self::is_empty, &mut event).await?.is_none() && !self.is_empty() {}
        Ok(())
    }

    /// Waits until a job has ended since the last pass. Cancel safe.
    pub(crate) async fn progressed(&mut self) {
        let has_news = self.completed.len() + self.failed.len() + self.finished.len() > 0;
        if !has_news && !self.is_empty() {
            let finished = self.queue.next().await;
            self.finished.extend(finished);
        }
    }

    /// Records the jobs that have ended.
    pub(crate) async fn collect(&mut self) -> Result<(), Failure> {
        self.poll();
        self.record_until(|_| true, pending::<()>()).await?;
        self.completed.clear();
        Ok(())
    }

    fn poll(&mut self) {
        while let Some(Some(finished)) =
            tokio::task::unconstrained(self.queue.next()).now_or_never()
        {
            self.finished.push_back(finished);
        }
    }

    /// Records results until `is_done`, the end of `event`, or a write is due. Writes them.
    async fn record_until<F: Future>(
        &mut self,
        is_done: impl Fn(&Self) -> bool,
        event: F,
    ) -> Result<Option<F::Output>, Failure> {
        let world = self.engine.world.clone();
        let (mut event, mut due) = (pin!(event), pin!(world.sleep(WRITE_AFTER)));
        let known = self.completed.len();
        let output = loop {
            while let Some(finished) = self.finished.pop_front() {
                self.record(finished)?;
            }
            if is_done(self) || self.completed.len() - known >= WRITE_EVERY {
                break None;
            }
            tokio::select! {
                biased;
                output = &mut event => break Some(output),
                () = &mut due, if !self.edits.is_empty() => break None,
                finished = self.queue.next() => self.finished.extend(finished),
            }
        };
        if self.is_empty() {
            self.engine.pipeline.release();
        }
        self.write().await.map(|()| output)
    }

    pub(crate) async fn write(&mut self) -> Result<(), Failure> {
        if self.edits.is_empty() {
            return Ok(());
        }
        let (host, touched) = (self.engine.host.clone(), self.touched.clone());
        // A recorded file that a power loss takes away would look deleted or edited.
        let sync = move || host.sync_folders(&touched);
        if !self.touched.is_empty() {
            self.engine.world.blocking(sync).await?;
        }
        self.touched.clear();
        self.state.queue(std::mem::take(&mut self.edits));
        Ok(self.state.flush(&self.engine.world).await?)
    }

    fn record(&mut self, (number, results): FinishedJob) -> Result<(), Failure> {
        let Some(mut job) = self.jobs.remove(&number) else { return Ok(()) };
        let key = job.context.intent_key;
        if results.is_err() && !job.scope.is_stopping() {
            return Err(Cause::TransferPanicked.into());
        }
        let mut is_certain = results.is_ok();
        let mut targets = VecDeque::from(std::mem::take(&mut job.context.files));
        for (step, result) in results.unwrap_or_default() {
            // Results are almost always in the order of their steps.
            let at = targets.iter().position(|(planned, _)| *planned == step);
            let Some((_, target)) = at.and_then(|at| targets.remove(at)) else { continue };
            if !matches!((&step, &result), (Step::MarkRemote { .. }, _) | (_, Ok(Moved::Deferred)))
            {
                self.engine.count_ended();
            }
            match result {
                Ok(moved) => self.record_step(&mut job, step, target, moved),
                Err(error) => {
                    let is_answer = error.is_race() || error.is_refusal();
                    is_certain &= is_answer && !error.ends_the_run();
                    self.failed.push((step, error));
                }
            }
        }
        let sharers = self.keys.remove(&key).unwrap_or(1) - 1;
        self.keys.extend((sharers > 0).then_some((key, sharers)));
        // A sibling that a stop cancelled may be in place without a result.
        if sharers == 0 && is_certain && !job.scope.is_stopping() {
            self.edits.push(Edit::close_intents(key));
        }
        Ok(())
    }

    /// The base still has the version that a download replaced.
    fn transferred_item(&self, step: &Step, moved: &Moved) -> Option<StepItem> {
        let (file, replaced) = match (step, moved) {
            (Step::Upload { replaces, .. }, Moved::Up(sent)) => {
                let replaced = replaces.as_ref().filter(|old| old.id == sent.file.id);
                (&sent.file, replaced.map(|old| old.version_id.clone()))
            }
            (Step::Download { path, over: Some(_), .. }, Moved::Down(file, _)) => {
                match self.state.view().ok()?.base(path).ok()?? {
                    Base::File(old) if old.id == file.id => (file, Some(old.version_id)),
                    _ => return None,
                }
            }
            _ => return None,
        };
        let replaced = replaced.filter(|old| *old != file.version_id);
        let (id, version_id) = (file.id.clone(), Some(file.version_id.clone()));
        Some(StepItem { id, version_id, replaced, above: Vec::new() })
    }

    /// A file from an old backup looks like a deliberate revert, so it is uploaded with a warning.
    fn warn_if_older(&self, step: &Step, id: &str) {
        let Step::Upload { path, stamp, replaces: Some(_), .. } = step else { return };
        if let Ok(Some(Base::File(old))) = self.state.view().and_then(|view| view.base(path))
            && old.id == id
            && old.stamp.modified.saturating_sub(stamp.modified) > TIME_STEP_MAX
        {
            self.engine.warn_about(
                WarningCause::Past,
                message!("{path} replaced newer content, which is in its version history", path),
            );
        }
    }

    /// Returns whether the stored tree has an item in this folder.
    fn is_stored_in(&self, id: &str, folder_id: Option<&str>) -> bool {
        let node = self.state.view().and_then(|view| view.nodes.get(id));
        matches!(node, Ok(Some(node)) if node.parent.as_deref() == folder_id)
    }

    fn record_step(&mut self, job: &mut RunningJob, step: Step, target: Target, moved: Moved) {
        let (path, JobContext { intent_key, seen, .. }) = (step.path().to_owned(), &job.context);
        let (intent_key, seen) = (*intent_key, *seen);
        if !matches!(moved, Moved::Deferred | Moved::Nothing) {
            self.engine.did_to(&step, || self.transferred_item(&step, &moved));
        }
        let (file, chunks, ctime_ms) = match (moved, &step) {
            (Moved::Deferred, _) => {
                let (files, state) = (vec![(step.clone(), target.clone())], self.state.clone());
                let context = JobContext { files, intent_key, seen, on_success: None };
                return self.push(context, |engine| jobs::download(engine, state, step, target));
            }
            (Moved::Marked, _) => {
                self.has_uploaded = true;
                return self.edits.extend(job.context.on_success.take());
            }
            (Moved::Down(remote, fetched), _) => {
                // Neighbours share their folder, and a search compares paths name by name.
                let last = self.touched.last().map(|it| it.as_os_str());
                let folder = target.path.parent().filter(|it| Some(it.as_os_str()) != last);
                self.touched.extend(folder.map(PathBuf::from));
                self.edits.push(Edit::Own { path: path.clone(), ctime_ms: fetched.ctime_ms });
                let stamp = lasting(fetched.stamp, Timestamp::from_millis(fetched.ctime_ms));
                let (id, version_id) = (remote.id, remote.version_id);
                let executable = remote.executable.unwrap_or_default();
                (
                    BaseFile { id, version_id, stamp, executable },
                    fetched.chunks,
                    Some(fetched.ctime_ms),
                )
            }
            // If the server gave a conflict copy another name, the next pass follows that.
            (Moved::Up(sent), &Step::Upload { stamp, executable, .. }) => {
                let Sent { file, folder_id, name, chunks } = *sent;
                self.warn_if_older(&step, &file.id);
                let (id, version_id) = (file.id.clone(), file.version_id.clone());
                let is_new = matches!(step, Step::Upload { replaces: None, .. });
                // A colleague's move is left to the feed, which marks both folders as changed. The
                // end of this plan would clear those marks.
                let is_in_place = name == split(&path).1
                    && (is_new || self.is_stored_in(&id, folder_id.as_deref()));
                // After a pull, this could overwrite a colleague's later change.
                if job.is_current && is_in_place && !id.is_empty() {
                    let node = Some(Node { parent: folder_id, name, file: Some(file) });
                    self.edits.push(Edit::Node { id: id.clone(), node });
                    if is_new {
                        self.note_created(&id);
                    }
                }
                self.has_uploaded = true;
                (BaseFile { id, version_id, stamp: lasting(stamp, seen), executable }, chunks, None)
            }
            // Without an id, the next pass moves it to the local trash.
            (Moved::NeedlessCopy(chunks), &Step::Upload { stamp, executable, .. }) => {
                let (id, version_id) = Default::default();
                (BaseFile { id, version_id, stamp: lasting(stamp, seen), executable }, chunks, None)
            }
            (_, _) => return,
        };
        self.completed.push((path.clone(), file.clone(), ctime_ms));
        self.edits.push(Edit::Base { path, base: Base::File(file), chunks: Some(chunks) });
    }

    /// Returns the paths of a slice that belong to transfers, also where the user has moved them.
    pub(crate) fn held_paths(&mut self, round: &Round) -> BTreeSet<String> {
        self.poll();
        let mut inodes: BTreeSet<Inode> = BTreeSet::new();
        for (_, result) in self.finished.iter().flat_map(|(_, results)| results).flatten() {
            if let Ok(Moved::Down(_, fetched)) = result {
                inodes.insert(fetched.stamp.inode);
            }
        }
        inodes.extend(self.steps().filter_map(|step| match step {
            Step::Upload { stamp, .. } => Some(stamp.inode),
            _ => None,
        }));
        inodes.retain(|inode| inode.number != 0);
        let local = round.trees.local.iter().take_while(|_| !inodes.is_empty());
        let moved = local.filter(|(_, it)| inodes.contains(&it.inode())).map(|it| it.0.as_str());
        self.steps().map(Step::path).chain(moved).map(str::to_owned).collect()
    }

    /// Cancels the large transfers whose source has changed. Returns whether there were any.
    pub(crate) async fn cancel_outdated(&mut self, round: &Round) -> Result<bool, Failure> {
        let is_outdated = |step: &Step| match step {
            _ if round.is_sliced && !round.folders.contains(split(step.path()).0) => false,
            Step::Upload { path, stamp, .. } => {
                !matches!(round.trees.local.get(path), Some(Local::File(it)) if it.stamp == *stamp)
            }
            Step::Download { path, version_id, .. } => !matches!(
                round.trees.remote.get(path), Some(Remote::File(it)) if it.version_id == *version_id
            ),
            _ => false,
        };
        self.cancel(|step| volume(step) >= LARGE_MIN && is_outdated(step)).await
    }

    /// Cancels the transfers that these steps would move or remove. Returns whether there were any.
    pub(crate) async fn make_way(&mut self, steps: &[Step]) -> Result<bool, Failure> {
        let mut paths = BTreeSet::new();
        for step in steps.iter().take_while(|_| !self.is_empty()) {
            match step {
                Step::MoveLocal { from, to, .. }
                | Step::MoveRemote { from, to, .. }
                | Step::KeepBeside { from, to } => paths.extend([from.clone(), to.clone()]),
                Step::Rebase { paths: moved } => paths.extend(moved.keys().cloned()),
                Step::DeleteLocalFolder { path }
                | Step::DeleteRemote { path, .. }
                | Step::Forget { path } => paths.extend([path.clone()]),
                _ => {}
            }
        }
        self.cancel(|step| is_within(&paths, step.path())).await
    }

    /// Ends the jobs that have such a step. Their intents stay open, and large files resume later.
    pub(crate) async fn cancel(&mut self, has: impl Fn(&Step) -> bool) -> Result<bool, Failure> {
        let affected = self.jobs.values().filter(|it| it.context.files.iter().any(|it| has(&it.0)));
        let keys: BTreeSet<u64> = affected.map(|job| job.context.intent_key).collect();
        if keys.is_empty() {
            return Ok(false);
        }
        let world = self.engine.world.clone();
        let have_ended = |this: &Self| keys.iter().all(|key| !this.keys.contains_key(key));
        self.record_until(have_ended, world.sleep(CANCEL_AFTER)).await?;
        let cancelled: Vec<_> =
            self.jobs.extract_if(.., |_, job| keys.contains(&job.context.intent_key)).collect();
        for (_, job) in cancelled {
            job.scope.close().await;
            job.context.files.iter().for_each(|_| self.engine.count_ended());
        }
        self.keys.retain(|key, _| !keys.contains(key));
        Ok(true)
    }
}
