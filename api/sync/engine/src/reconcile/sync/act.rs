//! Has a slice decided, and performs the decision. It can fail a step, and never chooses another.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use api_sync_core::{
    Action, Base, BaseFile, Correction, Decided, Decision, FolderMoves, IGNORE_FILE, Knowledge,
    Local, LocalFile, Mounting, Restoration, SaveCopy, Step, TakeBack, Transfer, split,
};
use node_base::Duration;

use super::{MIXED, MOVE_PASSES_MAX, Progress, Run, TICK_MS};
use crate::failure::{Failure, is_outage};
use crate::host::Host;
use crate::local::disk::Part;
use crate::local::scan;
use crate::reconcile::answer::{Answers, Source};
use crate::reconcile::execute::{Executor, can_queue};
use crate::reconcile::execute::{moves, transfers};
use crate::reconcile::filters::kept;
use crate::reconcile::observe::compare::moving_too_fast;
use crate::reconcile::observe::round::Round;
use crate::reconcile::relocation;
use crate::state::Edit;

impl Run<'_> {
    /// `scanned` is when the pass began its scan, in milliseconds.
    pub(super) async fn slice(
        &mut self,
        mut round: Round,
        scanned: i64,
        is_other_folder: bool,
    ) -> Result<Progress, Failure> {
        if !is_other_folder && Box::pin(self.start_from_backup(&round)).await? {
            return Ok(Progress::Restart);
        }
        let Some(snapshot) = Box::pin(self.snapshot(&mut round, is_other_folder)).await? else {
            return Ok(Progress::Restart);
        };
        let knowledge = Knowledge {
            notes: vec![std::mem::take(&mut self.notes)],
            attempts: std::mem::take(&mut self.attempts),
            questions: std::mem::take(&mut self.questions),
        };
        let answers = Answers {
            engine: self.engine,
            mounting: Mounting::Single,
            folders: vec![Source { pair: self.pair, state: self.state.reader()?, round: &round }],
            readers: &self.readers,
            failures: &self.transfers.earlier_failures,
            compared: Mutex::default(),
            tracked: Mutex::default(),
        };
        let (Decided { decision, knowledge, trees }, compared) =
            answers.decide(snapshot, knowledge).await?;
        let Knowledge { mut notes, attempts, questions } = knowledge;
        (self.notes, self.attempts, self.questions) = (notes.remove(0), attempts, questions);
        (round.trees, round.known) = (trees, compared.known);
        round.scan.problems.extend(compared.problems);
        self.state.check_anchor()?;
        self.prepare(&decision, Mounting::Single, 0, &round)?;
        self.announce(&decision);
        match &decision.action {
            Action::Transfer(plan) => {
                self.since = Some(scanned - TICK_MS);
                self.content_passes += usize::from(round.is_first);
                self.report(&round, &decision, plan);
                return Box::pin(self.transfer(round, plan, is_other_folder)).await;
            }
            Action::Arrange(all) => return Box::pin(self.arrange(round, &all[0])).await,
            Action::Restore(files) => self.restore(files).await?,
            Action::Join => (self.joins, self.is_join_due) = (self.joins + 1, true),
            Action::Rescan | Action::Cross(_) | Action::Leave(_) => {}
        }
        Ok(Progress::Restart)
    }

    /// Does what comes before a decision's action in this folder, whose index is `folder`.
    pub(super) fn prepare(
        &mut self,
        decision: &Decision,
        mounting: Mounting,
        folder: usize,
        round: &Round,
    ) -> Result<(), Failure> {
        for TakeBack { path, folder: to } in &decision.take_backs {
            if let (at, path) = mounting.locate(path)
                && at == folder
            {
                take_back(&self.pair.host, &round.disk(self.pair, path), Path::new(to))?;
            }
        }
        let own = decision.corrections.iter().filter(|it| it.0 == folder);
        let edits = own.map(|(_, correction)| match correction.clone() {
            Correction::Bind { path, base } => Edit::Base { path, base, chunks: None },
            Correction::Forget { path } => Edit::Forget { path },
            Correction::Detach { path } => Edit::LeftBehind { path },
        });
        Ok(self.state.write(&Vec::from_iter(edits.chain(Edit::notes(&mut self.notes))))?)
    }

    /// A file that stays in the trash is uploaded as a new one. The links of a restored file stay
    /// off if another user deleted it.
    pub(super) async fn restore(&mut self, files: &[Restoration]) -> Result<(), Failure> {
        for Restoration { id, entry } in files {
            match (self.engine.client.restore_for_edit(id).await, entry.clone()) {
                (Ok(_), Some((path, base))) => {
                    self.state.write(&[Edit::Base { path, base, chunks: None }])?;
                }
                (Ok(_), None) => {}
                (Err(error), _) if is_outage(&error) => return Err(error.into()),
                (Err(error), _) => tracing::debug!(%error, id, "a file cannot be restored"),
            }
        }
        Ok(())
    }

    pub(super) async fn arrange(
        &mut self,
        mut round: Round,
        FolderMoves { moves, origins, .. }: &FolderMoves,
    ) -> Result<Progress, Failure> {
        if self.drain().await? {
            return Ok(Progress::Stop);
        }
        if self.transfers.make_way(&moves.steps).await? {
            return Ok(Progress::Restart);
        }
        self.move_passes += 1;
        if self.move_passes > MOVE_PASSES_MAX {
            self.outcome.problems.push(moving_too_fast());
            return Ok(Progress::Stop);
        }
        kept::follow_moves(self.state, &round, &moves.steps)?;
        round.origins = origins.clone();
        for (at, error) in moves::run(self.executor(round), moves).await? {
            self.record_move(&moves.steps[at], &moves.owners[at], error);
        }
        Ok(Progress::Restart)
    }

    async fn transfer(
        &mut self,
        mut round: Round,
        plan: &Transfer,
        is_other_folder: bool,
    ) -> Result<Progress, Failure> {
        let (engine, pair, state, steps) = (self.engine, self.pair, self.state, &plan.steps);
        let is_alone = self.transfers.is_empty() || !self.queued.is_empty();
        round.complete_since = self.since.filter(|_| plan.is_complete && is_alone);
        (round.origins, round.waiting_moves) = (plan.origins.clone(), plan.waiting_moves.clone());
        if self.transfers.is_empty() && !plan.held.is_paused {
            clear_parts(&pair.host, &round.scan.parts, steps.iter().chain(&plan.withheld));
        }
        let overlaps = round.is_sliced && self.transfers.is_in_foreground() && can_queue(steps);
        if !overlaps && self.drain().await? {
            return Ok(Progress::Stop);
        }
        let mut has_copied = false;
        for save in &plan.saves {
            has_copied |= Box::pin(self.copy_save(&round, save)).await?;
        }
        self.recall_failures(&plan.withheld);
        if has_copied {
            return Ok(Progress::Restart);
        }
        if self.transfers.make_way(steps).await? {
            self.content_passes = self.content_passes.saturating_sub(1);
            return Ok(Progress::Restart);
        }
        if steps.is_empty() {
            return Ok(if plan.held.is_paused { Progress::Stop } else { Progress::Idle });
        }
        if pair.file.is_none() && steps.iter().any(|it| matches!(it, Step::KeepBeside { .. })) {
            kept::follow_moves(state, &round, steps)?;
        }
        if is_other_folder {
            state.write(&[Edit::Folder(MIXED.to_owned())])?;
        } else if pair.memory.watcher.is_some() {
            relocation::record(state, &round.trees, steps, engine.world.wall().millis())?;
        }
        if plan.fetches_patterns {
            // Nothing else may be planned before they have arrived.
            self.transfers.limit_waiting(Duration::from_secs(86_400));
        }
        self.has_new_patterns |= steps.iter().any(|it| split(it.path()).1 == IGNORE_FILE);
        transfers::announce(engine, steps);
        if overlaps && !plan.fetches_patterns {
            return Box::pin(self.queue(round, steps.clone())).await;
        }
        let done = self.executor(round).run(steps).await?;
        Ok(match (self.record(steps, done), plan.fetches_patterns) {
            (true, _) => Progress::Stop,
            (false, true) => Progress::Restart,
            (false, false) => Progress::Executed,
        })
    }

    pub(super) fn executor(&mut self, round: Round) -> Executor<'_> {
        let (engine, pair, state) = (self.engine, self.pair, self.state);
        Executor::new(engine, pair, state, &mut self.feed, self.transfers, round)
    }

    /// From then on, the document counts as unchanged. Returns `false` if the copy has to wait.
    async fn copy_save(&mut self, round: &Round, save: &SaveCopy) -> Result<bool, Failure> {
        let (engine, pair, path) = (self.engine, self.pair, save.document.path.as_str());
        let (Base::File(was), Some(&Local::File(now))) =
            (&save.document.base, round.trees.local.get(path))
        else {
            return Ok(false);
        };
        // Each further save updates that copy, unless the user has changed or renamed it.
        let (last, (folder, name)) = (pair.memory.editors().copies.get(path).copied(), split(path));
        let is_copy = |at: &str| split(at).0 == folder && self.notes.original_of(at) == Some(name);
        let earlier = round.scan.seen.iter().find(|it| Some(it.1.stamp) == last && is_copy(it.0));
        let (to, over) = earlier.map_or((&save.to, None), |(path, seen)| (path, Some(*seen)));
        let [source, target] = [path, to].map(|it| round.disk(pair, it));
        let (host, part) =
            (pair.host.clone(), target.with_file_name(scan::part_name(path, "save")));
        let copy = move || -> io::Result<_> {
            let part = Part::claim(&host, &part, true)?;
            let (stamp, chunks) = part.copy_from(&source, now.executable, &source)?;
            let is_whole = host.seen(&source).is_some_and(|it| it.stamp == now.stamp);
            if !is_whole || !part.take_place(&target, over)? {
                part.discard();
                return Ok(None);
            }
            host.sync_folder(target.parent().unwrap_or(&target))?;
            Ok(Some((stamp, chunks)))
        };
        let copied = engine.world.blocking(copy).await.unwrap_or_else(|error| {
            self.unread.push(Failure::file("writing", &pair.root.join(to), &error));
            None
        });
        let Some((stamp, chunks)) = copied else { return Ok(false) };
        pair.memory.editors().copies.insert(path.to_owned(), stamp);
        if over.is_none() {
            engine.note_copy(path, to);
        }
        let base = Base::File(BaseFile { stamp: now.stamp, ..was.clone() });
        let saved = Edit::Base { path: path.to_owned(), base, chunks: Some(chunks) };
        let copy = Local::File(LocalFile { stamp, ..now });
        self.notes.add_departure(save.document.clone().held_by(&copy));
        self.state.write(&[Edit::notes(&mut self.notes), vec![saved]].concat())?;
        Ok(true)
    }
}

/// Moves a file that is not synced into a folder, under a free name.
fn take_back(host: &Host, file: &Path, folder: &Path) -> Result<(), Failure> {
    let name = file.file_name().unwrap_or_default();
    let numbered = (2..).map(|number: u64| folder.join(format!("{} ({number})", name.display())));
    let mut names = std::iter::once(folder.join(name)).chain(numbered);
    let to = names.find(|it| host.inode_and_mtime(it).is_none());
    let Some(to) = to.filter(|_| host.seen(file).is_some()) else { return Ok(()) };
    let moved =
        host.files().create_folders(folder, false).and_then(|()| host.rename_no_replace(file, &to));
    moved.map_err(|error| Failure::file("moving", file, &error))
}

/// Deletes partial downloads that no step resumes.
fn clear_parts<'s>(host: &Host, parts: &[PathBuf], steps: impl Iterator<Item = &'s Step>) {
    let wanted = steps.take_while(|_| !parts.is_empty()).filter_map(|step| match step {
        Step::Download { path, version_id, .. } => Some(scan::part_name(path, version_id)),
        _ => None,
    });
    let wanted: BTreeSet<String> = wanted.collect();
    for part in parts {
        if part.file_name().is_none_or(|name| !wanted.contains(&*name.to_string_lossy())) {
            // Another run may be writing it.
            let _ = host.clear_part(part);
        }
    }
}
