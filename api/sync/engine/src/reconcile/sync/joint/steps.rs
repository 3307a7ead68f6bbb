//! Has a joint snapshot decided, and performs the decision.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::PathBuf;
use std::sync::Mutex;

use api_client::CallError;
use api_language::message;
use api_sync_core::{
    Action, Crossing, Decided, FolderMoves, ItemIdentity, Knowledge, Mounting, Questions, Review,
    Step, StepSubject, Trees, is_mount_id, is_within, split,
};
use api_types::v1::ItemType;
use api_types::v1::error::ErrorCode;
use api_types::v1::folders::Target;
use futures_util::future::join_all;

use super::JointPlan;
use super::members::{self, Member};
use crate::failure::{Exit, Failure, TransferError, call_message};
use crate::reconcile::answer::{Answers, Readers, Source};
use crate::reconcile::arrivals::handover::{self, Effect, Handover};
use crate::reconcile::arrivals::{IN_FLIGHT, is_final};
use crate::reconcile::filters::kept;
use crate::state::StateError;

struct JointTree<'a> {
    members: Vec<Member<'a>>,
    trees: Trees,
}

fn locate(path: &str) -> (usize, &str) {
    Mounting::Joint.locate(path)
}

/// Executes the next steps. Without any, returns what the first member has to leave alone.
pub(super) async fn advance(
    mut members: Vec<Member<'_>>,
    (questions, readers): (&mut Questions, &Readers),
    plan: &mut JointPlan,
) -> Result<Option<Review>, Failure> {
    let (snapshot, mut folders) = (members::snapshot(&members)?, Vec::new());
    let knowledge = Knowledge {
        notes: members.iter_mut().map(|it| std::mem::take(&mut it.run.notes)).collect(),
        attempts: std::mem::take(&mut plan.attempts),
        questions: std::mem::take(questions),
    };
    for Member { run, round, .. } in &members {
        folders.push(Source { pair: run.pair, state: run.state.reader()?, round });
    }
    let (first, mounting, compared) = (&members[0].run, Mounting::Joint, Mutex::default());
    let (engine, failures) = (first.engine, &first.transfers.earlier_failures);
    let tracked = Mutex::default();
    let answers = Answers { engine, mounting, folders, readers, failures, compared, tracked };
    let Decided { decision, knowledge, trees } = answers.decide(snapshot, knowledge).await?.0;
    (plan.attempts, *questions) = (knowledge.attempts, knowledge.questions);
    for (at, (Member { run, round, .. }, notes)) in
        members.iter_mut().zip(knowledge.notes).enumerate()
    {
        run.notes = notes;
        run.prepare(&decision, mounting, at, round)?;
    }
    let mut tree = JointTree { members, trees };
    match &decision.action {
        _ if tree.keep_carried_excluded()? => {}
        Action::Leave(review) => return Ok(Some(Review::clone(review))),
        Action::Restore(files) => tree.members[0].run.restore(files).await?,
        Action::Arrange(all) => Box::pin(tree.arrange(all, plan)).await?,
        Action::Cross(all) => Box::pin(tree.cross(all, plan)).await?,
        Action::Rescan | Action::Join | Action::Transfer(_) => {}
    }
    Ok(None)
}

impl JointTree<'_> {
    fn disk(&self, path: &str) -> PathBuf {
        let (at, path) = locate(path);
        self.members[at].round.disk(self.members[at].run.pair, path)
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

    /// Returns the id that the server has for the folder of a step; `None` for a share's root.
    fn folder_id(&self, path: &str, subject: &StepSubject) -> Option<String> {
        let id = Some(subject.folder.id.clone()).filter(|id| !is_mount_id(id));
        id.or_else(|| self.members[locate(path).0].run.pair.folder_id.clone())
    }

    async fn arrange(self, all: &[FolderMoves], plan: &mut JointPlan) -> Result<(), Failure> {
        for (at, Member { mut run, round, .. }) in self.members.into_iter().enumerate() {
            let Some(moves) = all.iter().find(|it| it.folder == at) else { continue };
            run.attempts = std::mem::take(&mut plan.attempts);
            Box::pin(run.arrange(round, moves)).await?;
            plan.attempts = run.attempts;
            run.outcome.problems.iter().for_each(|it| run.engine.warn(it.full_message()));
        }
        Ok(())
    }

    /// Moves items between members. The next pass sees that, and passes their base entries on.
    async fn cross(&mut self, all: &[Crossing], plan: &mut JointPlan) -> Result<(), Failure> {
        let own = all.iter().flat_map(|it| &it.paths).map(|it| locate(it));
        let own = BTreeSet::from_iter(own.filter(|it| it.0 == 0).map(|it| it.1.to_owned()));
        if self.members[0].run.transfers.cancel(|step| is_within(&own, step.path())).await? {
            return Ok(());
        }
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
                    Err(error) => self.fail(crossing, error, plan)?,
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
                || from != 0 && !source.run.pair.memory.is_continuous && effect == Effect::Local
                || !source.run.notes.held.is_empty(),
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
        engine.did(&step.with_paths(shown));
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
        plan: &mut JointPlan,
    ) -> Result<(), Failure> {
        let (id, path) = (crossing.item.id.clone(), crossing.own_path().unwrap_or_default());
        let error = match error {
            TransferError::Call(error)
                if matches!(error.code(), Some(ErrorCode::AlreadyRunning | ErrorCode::Locked)) =>
            {
                TransferError::rejected(path.to_owned(), call_message(&error), Exit::Conflict)
            }
            other => other,
        };
        match &error {
            _ if error.is_race() && plan.attempts.retry_move(std::slice::from_ref(&id)) => {}
            TransferError::Call(error) if is_final(error) => {
                plan.attempts.copy_instead(&id);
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
                    && !plan.attempts.is_undone(&id) =>
            {
                plan.attempts.copy_instead(&id);
            }
            _ if error.ends_the_run() => return Err(error.into()),
            _ => {
                plan.attempts.fail_move(&[id], false);
                plan.problems.extend((!path.is_empty()).then(|| error.of(path)));
            }
        }
        Ok(())
    }
}
