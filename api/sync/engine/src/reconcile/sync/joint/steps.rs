//! Executes a batch of crossings, and decides what becomes of those that cannot be made.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::PathBuf;

use api_client::CallError;
use api_language::message;
use api_sync_core::{
    Arrangement, Base, BaseMove, Crossing, Crossings, Inode, ItemIdentity, Options, Step,
    StepSubject, Trees, ambiguities, crossings, is_within, moved_and_saved, split, split_mount,
};
use api_types::v1::ItemType;
use api_types::v1::error::ErrorCode;
use api_types::v1::folders::Target;
use futures_util::future::join_all;

use super::tree::{JointTree, Member, is_mount_id, locate};
use crate::failure::{Exit, Failure, TransferError, call_message};
use crate::reconcile::arrivals::handover::{self, Effect, Handover};
use crate::reconcile::arrivals::{IN_FLIGHT, is_final};
use crate::reconcile::exclusion::{changed_locally, moved_to_unsynced};
use crate::reconcile::kept;
use crate::reconcile::outcome::{Drag, DragEnd, DragKind, Review, Suspects};
use crate::reconcile::questions::{Questions, Verdict, prepare_undo};
use crate::reconcile::sync::Run;
use crate::state::{Edit, StateError};

/// What the passes of a joint plan have decided. Items are given by id.
#[derive(Default)]
pub(super) struct Decisions {
    /// Those of the first member, as of the latest pass.
    pub(super) suspects: Suspects,
    /// They were looked for in the server's trash.
    pub(super) restored: BTreeSet<String>,
    /// They have vanished, and were compared with the new files.
    pub(super) compared: BTreeSet<String>,
    /// They are moved back on the disk.
    undone: BTreeSet<String>,
    /// They are not moved, so one folder uploads them and the other deletes them afterwards.
    copied: BTreeSet<String>,
    /// They lost a race once, and get another try.
    raced: BTreeSet<String>,
    failed: BTreeSet<String>,
    answered: BTreeMap<String, Drag>,
    /// The first member's paths whose moves wait for an open document.
    open: BTreeSet<String>,
    problems: Vec<Failure>,
}

/// Returns the item's path in the first member, if it has one.
fn own_path(crossing: &Crossing) -> Option<&str> {
    crossing.paths.iter().map(|it| locate(it)).find(|it| it.0 == 0).map(|it| it.1)
}

/// Returns a step with other paths.
fn with_paths(step: &Step, convert: impl Fn(&str) -> String) -> Step {
    let mut step = step.clone();
    match &mut step {
        Step::MoveLocal { from, to, .. } | Step::MoveRemote { from, to, .. } => {
            (*from, *to) = (convert(from), convert(to));
        }
        Step::MakeLocalFolder { path, .. } | Step::MakeRemoteFolder { path } => {
            *path = convert(path);
        }
        _ => {}
    }
    step
}

/// Returns the edits that free the inodes of the folders that the server gets again.
fn detach_recreated(trees: &Trees, moves: &Arrangement) -> Vec<Edit> {
    let new = moves.subjects.iter().filter(|it| it.item.id.is_empty());
    let new = BTreeSet::from_iter(new.map(|it| it.item.inode));
    let detach = |(path, old): (&String, &Base)| {
        let base = Base::Folder { id: old.id().to_owned(), inode: Inode::default() };
        Edit::Base { path: path.clone(), base, chunks: None }
    };
    trees
        .base
        .iter()
        .filter(|it| it.1.is_folder() && new.contains(&it.1.inode()))
        .map(detach)
        .collect()
}

impl JointTree<'_> {
    /// Executes the next steps. Without any, returns what the first member has to leave alone.
    pub(super) async fn advance(
        mut self,
        questions: &mut Questions,
        decisions: &mut Decisions,
    ) -> Result<Option<Review>, Failure> {
        if self.keep_carried_excluded()? || self.detach_left_behind()? {
            return Ok(None);
        }
        let unseen = self.trees.waiting.clone();
        let mut drags = self.hold_doubts(questions, decisions).await?;
        if self.detach(&std::mem::take(&mut questions.kept_back))? {
            return Ok(None);
        }
        let (plan, waiting) = self.decide(questions, decisions, &mut drags).await?;
        self.record_saves(&unseen)?;
        if plan.steps.is_empty() {
            return Ok(Some(self.review(waiting, drags, decisions)?));
        }
        let own = plan.steps.iter().flat_map(|it| &it.paths).map(|it| locate(it));
        let own = BTreeSet::from_iter(own.filter(|it| it.0 == 0).map(|it| it.1.to_owned()));
        if self.members[0].run.transfers.cancel(|step| is_within(&own, step.path())).await?
            || Box::pin(self.restore_carried(&plan.steps, &mut decisions.restored)).await?
        {
            return Ok(None);
        }
        self.note_moves(&plan.steps)?;
        if plan.is_preparation {
            Box::pin(self.prepare(&plan.steps, decisions)).await?;
        } else {
            Box::pin(self.cross(&plan.steps, decisions)).await?;
        }
        Ok(None)
    }

    /// Keeps the kept items of dragged folders local. Returns whether the trees are outdated.
    fn keep_carried_excluded(&self) -> Result<bool, StateError> {
        let carried = kept::find_carried(&self.trees, |path| {
            let (at, below) = locate(path);
            (&self.members[at].round, below)
        });
        let mut has_added = false;
        for (at, Member { run, round, .. }) in self.members.iter().enumerate() {
            let own = carried.iter().filter(|it| locate(it.0).0 == at);
            let own = own.map(|(path, item)| (locate(path).1.to_owned(), *item));
            has_added |= kept::add(run.state, round, own.collect())?;
        }
        Ok(has_added)
    }

    /// Returns the steps that may go ahead, and the ids that wait.
    async fn decide(
        &mut self,
        questions: &mut Questions,
        decisions: &mut Decisions,
        drags: &mut Vec<Drag>,
    ) -> Result<(Crossings, BTreeSet<String>), Failure> {
        let Run { engine, pair, .. } = self.members[0].run;
        let mut waiting = decisions.failed.clone();
        // A drag between two other folders is their question.
        let mut unasked = Questions::default();
        let changed =
            BTreeSet::from_iter(changed_locally(&self.trees).into_iter().map(String::from));
        // They went to an unsynced folder and have no changes, so their old folder deletes them.
        let mut dropped = BTreeSet::new();
        loop {
            let stuck = &(&waiting | &dropped) | &decisions.copied;
            let (plan, mut has_changed) = (self.plan(stuck, decisions), false);
            for crossing in &plan.steps {
                let id = crossing.item.id.clone();
                if self.would_drop_waiting(crossing, &plan.frozen) {
                    has_changed |= waiting.insert(id);
                    continue;
                }
                if let Some(folder) = self.dormant_destination(crossing, decisions) {
                    let base = crossing.paths.last().cloned().unwrap_or_default();
                    if changed.contains(&base) {
                        self.trees.waiting.insert(base.clone());
                        self.out_of_sight.insert(base, moved_to_unsynced(&folder));
                    } else {
                        dropped.insert(id);
                    }
                    has_changed = true;
                    continue;
                }
                if self.moves_open_document(crossing) {
                    let path = own_path(crossing).map(str::to_owned);
                    decisions.open.extend(path);
                    has_changed |= waiting.insert(id);
                    continue;
                }
                let (drag, is_own) = (self.drag(crossing)?, own_path(crossing).is_some());
                let questions = if is_own { &mut *questions } else { &mut unasked };
                let verdict = match &drag {
                    Some(drag) => questions.judge(engine, pair, drag).await?,
                    None => Verdict::Allow,
                };
                let answered = drag.clone().filter(|_| is_own && verdict != Verdict::Wait);
                decisions.answered.extend(answered.map(|it| (id.clone(), it)));
                has_changed |= match verdict {
                    Verdict::Allow => self.is_copy(crossing) && decisions.copied.insert(id),
                    Verdict::Undo => {
                        drag.iter().try_for_each(|it| self.prepare_undo(&crossing.paths[0], it))?;
                        decisions.undone.insert(id)
                    }
                    Verdict::Wait => {
                        drags.extend(drag.filter(|_| is_own));
                        waiting.insert(id)
                    }
                };
            }
            if !has_changed {
                waiting.extend(self.changed_dependents(dropped, &changed, decisions));
                return Ok((plan, waiting));
            }
        }
    }

    /// Returns the ids with unsent changes that get no step because the `dropped` items get none,
    /// such as one that a colleague has moved into them. Unless they wait, they count as deleted.
    fn changed_dependents(
        &self,
        dropped: BTreeSet<String>,
        changed: &BTreeSet<String>,
        decisions: &Decisions,
    ) -> Vec<String> {
        if dropped.is_empty() {
            return Vec::new();
        }
        let frozen = self.plan(dropped, decisions).frozen;
        let items = frozen.intersection(changed).filter_map(|path| self.trees.base.get(path));
        items.map(Base::id).filter(|id| !id.is_empty()).map(str::to_owned).collect()
    }

    /// Asks about the doubtful drags that concern the first member. Those of others only wait.
    async fn hold_doubts(
        &mut self,
        questions: &mut Questions,
        decisions: &mut Decisions,
    ) -> Result<Vec<Drag>, Failure> {
        let (Run { engine, pair, .. }, mut drags) = (&self.members[0].run, Vec::new());
        let (options, mut unasked) = (&self.members[0].options, Questions::default());
        for ambiguity in ambiguities(&self.trees, options) {
            let ((to, path), (from, former)) =
                (locate(&ambiguity.local), locate(&ambiguity.remote));
            // Its changes cannot follow it to another folder that is not synced.
            let has_left = locate(&ambiguity.base).0 != from;
            if !ambiguity.is_contested && has_left && self.is_dormant(&ambiguity.remote) {
                continue;
            }
            let end = |path: &str| {
                let Member { run, round, .. } = &self.members[locate(path).0];
                let id = round.nearest_folder_id(split(locate(path).1).0);
                self.end(path, id.map(str::to_owned).or_else(|| run.pair.folder_id.clone()))
            };
            let is_own = to == 0 || from == 0;
            let drag = Drag::of(&ambiguity, if to == 0 { path } else { former }, end);
            let questions = if is_own { &mut *questions } else { &mut unasked };
            match questions.settle(engine, pair, &mut self.trees, (ambiguity, &drag)).await? {
                Some(Verdict::Allow) if is_own => {
                    decisions.answered.extend([(drag.id.clone(), drag)])
                }
                Some(Verdict::Wait) if is_own => drags.push(drag),
                _ => {}
            }
        }
        Ok(drags)
    }

    fn end(&self, path: &str, folder_id: Option<String>) -> DragEnd {
        let share_id = self.members[locate(path).0].run.pair.device.share_id.clone();
        DragEnd { share_id, folder_id, disk: self.disk(split(path).0).display().to_string() }
    }

    fn prepare_undo(&self, path: &str, drag: &Drag) -> Result<(), Failure> {
        let (at, below) = locate(path);
        let Run { pair, state, .. } = self.members[at].run;
        if prepare_undo(&pair.host, &self.trees, (path, drag), |it| self.disk(it))? {
            state.write(&[Edit::Forget { path: below.to_owned() }])?;
        }
        Ok(())
    }

    /// Stores which saved files are which items, since the steps may destroy the evidence.
    /// The `unseen` items may be outside the trees, so a file in their place proves no save.
    fn record_saves(&self, unseen: &BTreeSet<String>) -> Result<(), StateError> {
        let mut saved = moved_and_saved(&self.trees, &self.members[0].options);
        saved.retain(|it| !is_within(unseen, &it.0));
        for (at, Member { run, .. }) in self.members.iter().enumerate() {
            let edit = |(path, base): &(String, Base)| {
                let path = path.strip_prefix(&format!("{at}/"))?.to_owned();
                Some(Edit::Base { path, base: base.clone(), chunks: None })
            };
            run.state.write(&Vec::from_iter(saved.iter().filter_map(edit)))?;
        }
        Ok(())
    }

    fn plan(&self, stuck: BTreeSet<String>, decisions: &Decisions) -> Crossings {
        let (refused, own) = (decisions.undone.clone(), self.members[0].options.clone());
        crossings(&self.trees, &Options { stuck, refused, ..own })
    }

    fn review(
        &self,
        waiting: BTreeSet<String>,
        drags: Vec<Drag>,
        decisions: &Decisions,
    ) -> Result<Review, StateError> {
        let Member { run, found, .. } = &self.members[0];
        let waits_for_others = waiting.len() > drags.len() || !self.trees.waiting.is_empty();
        let frozen = self.plan(waiting, decisions).frozen;

        let own = frozen.iter().filter_map(|path| path.strip_prefix("0/"));
        // The folder holds these by itself, and says where they are.
        let is_stray = |path: &str| {
            found.strays.contains_key(path) && self.trees.waiting.contains(&format!("0/{path}"))
        };
        let waiting = BTreeSet::from_iter(own.filter(|it| !is_stray(it)).map(str::to_owned));
        let may_succeed = waits_for_others && !waiting.is_empty()
            || found.strays.keys().any(|path| !is_within(&waiting, path))
            || !handover::load(run.state)?.is_empty();
        let is_open =
            |it: &&Drag| is_within(&waiting, &it.path) || decisions.copied.contains(&it.id);
        let answered = decisions.answered.values().filter(is_open).cloned().collect();
        Ok(Review {
            suspects: found.suspects.clone(),
            waiting,
            drags,
            out_of_sight: self
                .out_of_sight
                .iter()
                .filter_map(|(at, to)| Some((at.strip_prefix("0/")?.to_owned(), to.clone())))
                .collect(),
            answered,
            open: decisions.open.clone(),
            problems: decisions.problems.clone(),
            retry: may_succeed.then(|| run.engine.world.now()),
            ..Review::default()
        })
    }

    /// A folder from an excluded or stopped place takes along only the entries of what is in it.
    /// Returns whether an item that was taken out of it still needs its own.
    fn would_drop_waiting(&self, crossing: &Crossing, frozen: &BTreeSet<String>) -> bool {
        crossing.base_move.as_ref().is_some_and(|BaseMove { from, .. }| {
            (split_mount(from).0.ends_with('x') || self.is_dormant(from))
                && frozen.range(format!("{from}/")..format!("{from}0")).next().is_some()
        })
    }

    /// Returns the folder that an item would enter although it is unsynced. Only that folder's own
    /// sync may publish to its share, or take on unsent changes.
    fn dormant_destination(&self, crossing: &Crossing, decisions: &Decisions) -> Option<PathBuf> {
        let to = crossing.step.as_ref()?.0.path();
        (self.is_dormant(to)
            && locate(to).0 != locate(crossing.paths.last()?).0
            && !decisions.undone.contains(&crossing.item.id))
        .then(|| self.disk(split(to).0))
    }

    /// Returns whether the server no longer has an item, and the user takes it from an old copy.
    fn is_copy(&self, crossing: &Crossing) -> bool {
        let (None, [_local, base]) = (&crossing.step, &crossing.paths[..]) else { return false };
        !self.members[locate(base).0].run.pair.memory.is_continuous
    }

    /// Returns whether a step would move a document that is open here.
    fn moves_open_document(&self, crossing: &Crossing) -> bool {
        let Some((Step::MoveLocal { from, .. }, _)) = &crossing.step else { return false };
        let (at, path) = locate(from);
        let Member { run, round, .. } = &self.members[at];
        !run.open_within(round, path).is_empty()
    }

    /// Returns the id that the server has for the folder of a step; `None` for a share's root.
    fn folder_id(&self, path: &str, subject: &StepSubject) -> Option<String> {
        let id = Some(subject.folder.id.clone()).filter(|id| !is_mount_id(id));
        id.or_else(|| self.members[locate(path).0].run.pair.folder_id.clone())
    }

    fn drag(&self, crossing: &Crossing) -> Result<Option<Drag>, StateError> {
        let Some((Step::MoveRemote { from, to, id, .. }, subject)) = &crossing.step else {
            return Ok(None);
        };

        let node = self.members[locate(from).0].run.state.view()?.nodes.get(id)?;
        Ok(Some(Drag {
            id: id.clone(),
            path: own_path(crossing).unwrap_or(locate(to).1).to_owned(),
            kind: DragKind::Plain,
            from: self.end(from, node.and_then(|it| it.parent)),
            to: self.end(to, self.folder_id(to, subject)),
        }))
    }

    /// Has each member make its steps as in a pass of its own. Their intents update its base.
    async fn prepare(self, all: &[Crossing], decisions: &mut Decisions) -> Result<(), Failure> {
        let steps = all.iter().filter_map(|it| Some((&it.item.id, it.step.as_ref()?)));
        let mut steps = Vec::from_iter(steps);
        steps.sort_by_key(|it| {
            matches!(it.1.0, Step::MoveLocal { .. } | Step::MakeLocalFolder { .. })
        });
        for (at, Member { mut run, mut round, options, .. }) in self.members.into_iter().enumerate()
        {
            let mut moves = Arrangement::default();
            for (id, (step, subject)) in steps.iter().filter(|it| locate(it.1.0.path()).0 == at) {
                let mut subject = subject.clone();
                if is_mount_id(&subject.folder.id) {
                    subject.folder = ItemIdentity::default();
                }
                moves.steps.push(with_paths(step, |path| locate(path).1.to_owned()));
                moves.subjects.push(subject);
                moves.owners.push(vec![(*id).clone()]);
            }
            if moves.steps.is_empty() {
                continue;
            }
            run.observe(&round, &options).await?;
            run.trace_destinations(&round.trees, &moves).await?;
            kept::follow_moves(run.state, &round, &moves.steps)?;
            run.protect(&mut round, &moves.steps)?;
            run.state.write(&detach_recreated(&round.trees, &moves))?;
            run.move_failures.raced = std::mem::take(&mut decisions.raced);
            run.make_moves(round, &moves).await?;
            decisions.raced = run.move_failures.raced;
            decisions.undone.append(&mut run.move_failures.refused);
            decisions.failed.append(&mut run.move_failures.stuck);
            run.outcome.problems.iter().for_each(|it| run.engine.warn(it.full_message()));
        }
        Ok(())
    }

    /// Moves items between members. The next pass sees that, and passes their base entries on.
    async fn cross(&mut self, all: &[Crossing], decisions: &mut Decisions) -> Result<(), Failure> {
        let mut intents = BTreeMap::<_, Vec<_>>::new();
        for crossing in all {
            if let Some((source, intent)) = self.intent(crossing) {
                intents.entry(source).or_default().push(intent);
            }
        }
        for (at, new) in &intents {
            handover::edit(self.members[*at].run.state, |open| open.extend_from_slice(new))?;
        }
        let (engine, mut unmoved) = (self.members[0].run.engine, BTreeSet::new());
        for batch in all.chunks(IN_FLIGHT) {
            let requests = Vec::from_iter(batch.iter().map(|it| self.request(it)));
            let send = |request: Option<(ItemType, String, Target)>| async move {
                let Some((kind, id, target)) = request else { return Ok(()) };
                engine.client.move_item(kind, &id, &target).await.map(drop)
            };
            let results = join_all(requests.into_iter().map(send)).await;
            for (crossing, result) in batch.iter().zip(results) {
                if result
                    .as_ref()
                    .is_err_and(|it: &CallError| it.status().is_some_and(|it| it < 500))
                {
                    unmoved.insert(&crossing.item.id);
                }
                match result.map_err(TransferError::from).and_then(|()| self.move_locally(crossing))
                {
                    Ok(()) => self.report(crossing),
                    Err(error) => self.fail(crossing, error, decisions)?,
                }
            }
        }
        for (at, new) in intents.iter().filter(|_| !unmoved.is_empty()) {
            let is_open = |it: &Handover| !unmoved.contains(&it.id) || it.at < new[0].at;
            handover::edit(self.members[*at].run.state, |open| open.retain(is_open))?;
        }
        Ok(())
    }

    /// Returns the member that has the item's base entries, and where they go.
    fn intent(&self, crossing: &Crossing) -> Option<(usize, Handover)> {
        let base = crossing.base_move.as_ref()?;
        let ((from, old), (to, new)) = (locate(&base.from), locate(&base.to));
        let (source, destination) = (&self.members[from], &self.members[to].run);
        let effect = match &crossing.step {
            Some((Step::MoveRemote { to, .. }, subject)) => {
                Effect::Remote { parent: self.folder_id(to, subject) }
            }
            Some(_) => Effect::Local,
            None => Effect::None,
        };
        let folder = self.trees.base[split(&base.to).0].id();

        let intent = Handover {
            at: destination.engine.world.wall().millis(),
            id: crossing.item.id.clone(),
            destination: destination.state.ledger().name(),
            from: old.to_owned(),
            to: new.to_owned(),
            folder_id: if is_mount_id(folder) { destination.pair.root_id() } else { folder }.into(),
            inode: crossing.item.inode,
            disk: self.disk(&base.local).into(),
            restores_missing: source.run.pair.memory.is_stopped
                || self.is_dormant(&base.from) && effect == Effect::Local
                || !source.options.held.is_empty(),
            effect,
        };
        Some((from, intent))
    }

    fn request(&self, crossing: &Crossing) -> Option<(ItemType, String, Target)> {
        let (Step::MoveRemote { to, id, is_folder, .. }, subject) = crossing.step.as_ref()? else {
            return None;
        };
        let target = Target {
            target_folder_id: self.folder_id(to, subject),
            target_share_id: Some(self.members[locate(to).0].run.pair.device.share_id.clone()),
            name: Some(split(to).1.to_owned()),
        };
        Some((if *is_folder { ItemType::Folder } else { ItemType::File }, id.clone(), target))
    }

    fn move_locally(&self, crossing: &Crossing) -> Result<(), TransferError> {
        let Some((Step::MoveLocal { from, to, .. }, subject)) = &crossing.step else {
            return Ok(());
        };
        let ((source, old), (at, new)) = (locate(from), locate(to));
        let (Member { run, round, .. }, source) = (&self.members[at], &self.members[source].round);
        // The user may have put other items at these paths since the scan.
        let (host, StepSubject { item, folder }) = (&run.pair.host, subject);
        let has = |path: &str, it: &ItemIdentity| {
            is_mount_id(&it.id)
                || host.inode_and_mtime(&self.disk(path)).is_some_and(|now| now.0 == it.inode)
        };
        if !has(from, item) || !has(split(to).0, folder) {
            return Err(TransferError::ChangedLocally(old.to_owned()));
        }
        let below = |(path, item): (String, _)| {
            Some((format!("{new}/{}", path.strip_prefix(old)?.strip_prefix('/')?), item))
        };
        let excluded = kept::excluded_items(source).into_iter().filter_map(below);
        kept::add(run.state, round, excluded.collect())?;
        let (from, to) = (self.disk(from), self.disk(to));
        let moved = host.check_no_alias(&to, new).and_then(|()| host.rename_no_replace(&from, &to));
        let path = format!("{} to {}", from.display(), to.display());
        let synced = moved.and_then(|()| host.sync_folder(from.parent().unwrap_or(&from)));
        synced.map_err(|source| TransferError::File { doing: "moving", path, source })
    }

    fn report(&self, crossing: &Crossing) {
        let (Some((step, _)), engine) = (&crossing.step, self.members[0].run.engine) else {
            return;
        };
        let shown = |path: &str| match locate(path) {
            (0, path) => path.to_owned(),
            _ => self.disk(path).display().to_string(),
        };
        engine.did(&with_paths(step, shown));
        let Step::MoveRemote { from, to, .. } = step else { return };
        let mut unseen = self.trees.left_there.range(format!("{from}/")..format!("{from}0"));
        if let Some(first) = unseen.next() {
            engine.warn(message!(
                "{top} was moved with items that this device did not sync, such as {first} \
                 ({count} in all). If they should not be here, move them back",
                top = shown(to),
                first = shown(&format!("{to}{}", &first[from.len()..])),
                count = 1 + unseen.count()
            ));
        }
    }

    fn fail(
        &self,
        crossing: &Crossing,
        error: TransferError,
        decisions: &mut Decisions,
    ) -> Result<(), Failure> {
        let (id, path) = (crossing.item.id.clone(), own_path(crossing).unwrap_or_default());
        let error = match error {
            TransferError::Call(error) if error.code() == Some(ErrorCode::AlreadyRunning) => {
                TransferError::rejected(path.to_owned(), call_message(&error), Exit::Conflict)
            }
            other => other,
        };
        match &error {
            _ if error.is_race() && decisions.raced.insert(id.clone()) => {}
            TransferError::Call(error) if is_final(error) => {
                decisions.copied.insert(id);
                if locate(&crossing.paths[0]).0 == 0 {
                    self.members[0].run.engine.warn(message!(
                        "{path} can only be uploaded as a new item, without its versions and \
                         links, because the server refused to move it: {error}",
                        path,
                        error = call_message(error)
                    ));
                }
            }
            // An item that the user takes back must not be uploaded instead.
            TransferError::File { source, .. }
                if source.kind() == io::ErrorKind::CrossesDevices
                    && !decisions.undone.contains(&id) =>
            {
                decisions.copied.insert(id);
            }
            _ if error.ends_the_run() => return Err(error.into()),
            _ => {
                decisions.failed.insert(id);
                decisions.problems.extend((!path.is_empty()).then(|| error.of(path)));
            }
        }
        Ok(())
    }
}
