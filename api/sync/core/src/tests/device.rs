//! Runs [`decide`] over the model as the engine does. Each top-level folder is a synced folder.

use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use super::answers::{Answers, Disk, checksum};
use super::model::{Content, Here, Model, There, options};
use super::run::Failed;
use crate::plan::crossings::split_mount;
use crate::tree::below;
use crate::{
    Action, Attempts, Correction, Crossing, Decided, Decision, Folder, Hold, Knowledge, Mark,
    Mounting, Nominations, Notes, Observation, Options, Origins, Pass, QuestionRecord, Questions,
    Remote, Review, Snapshot, Step, Transfer, Trees, answer, chain, join, leave_out_names, split,
};

const PASSES_MAX: usize = 40;
pub(super) const NOW_MS: i64 = 1_000_000_000;

#[derive(Clone, Default)]
pub(super) struct Device {
    pub(super) model: Model,
    pub(super) disk: Disk,
    /// The ids with restrictions of their own.
    pub(super) restricted: BTreeSet<String>,
    /// The folder's id, the name and the state that each item last had on the server.
    pub(super) last_seen: BTreeMap<String, (String, String, There)>,
    /// The ids that the server does not even show in its trash.
    pub(super) purged: BTreeSet<String>,
    /// The document that each content is a version of. Only its answers show this to a decision.
    pub(super) documents: BTreeMap<Content, Content>,
    pub(super) records: Vec<QuestionRecord>,
    /// The stored notes, by synced folder.
    rows: BTreeMap<(usize, String), Vec<u8>>,
    pub(super) pass: Pass,
    pub(super) nominations: Nominations,
    /// The process is killed after this many steps.
    pub(super) steps_left: Option<usize>,
}

/// What a round has in memory.
#[derive(Default)]
pub(super) struct Round {
    notes: Notes,
    attempts: Attempts,
    pub(super) questions: Questions,
    review: Arc<Review>,
    /// Of the last decision without moves.
    pub(super) holds: Vec<Hold>,
    pub(super) decisions: Vec<Decision>,
}

struct Killed;

fn strip<T>(tree: BTreeMap<String, T>, mount: &str) -> BTreeMap<String, T> {
    let own = tree.into_iter().filter(|it| it.0.contains('/') && split_mount(&it.0).0 == mount);
    own.map(|(path, it)| (split_mount(&path).1.to_owned(), it)).collect()
}

fn mounted(step: &Step, real: impl Fn(&str) -> String) -> Step {
    let mut step = step.with_paths(&real);
    match &mut step {
        Step::Rebase { paths } => {
            *paths =
                paths.iter().map(|(from, to)| (real(from), to.as_deref().map(&real))).collect();
        }
        Step::KeepBeside { from, to } => (*from, *to) = (real(from), real(to)),
        Step::DeleteLocalFile { path, .. }
        | Step::DeleteLocalFolder { path }
        | Step::DeleteRemote { path, .. }
        | Step::Adopt { path }
        | Step::MarkRemote { path, .. }
        | Step::MarkLocal { path, .. }
        | Step::Download { path, .. }
        | Step::Upload { path, .. }
        | Step::Forget { path } => *path = real(path),
        _ => {}
    }
    step
}

impl Device {
    /// Creates and syncs these paths, like [`Model::create`].
    pub(super) fn with(paths: &[&str]) -> Self {
        let mut device = Self::default();
        (device.pass.now_ms, device.model.count) = (NOW_MS, 100);
        device.model.create(paths);
        device.remember_places();
        device
    }

    pub(super) fn mounts(&self) -> usize {
        self.model.there.keys().filter(|path| !path.contains('/')).count()
    }

    pub(super) fn restrict(&mut self, path: &str) {
        self.restricted.insert(self.model.there[path].id().to_owned());
    }

    pub(super) fn has_restrictions(&self, path: &str) -> bool {
        self.restricted.contains(self.model.there[path].id())
    }

    /// Returns the restricted items at and above the one with this id.
    pub(super) fn restrictions(&self, id: &str) -> BTreeSet<&str> {
        let above = |id: &&str| self.last_seen.get(*id).map(|it| it.0.as_str());
        let ids = std::iter::successors(Some(id), |id| above(id)).take(32);
        ids.filter_map(|id| self.restricted.get(id)).map(String::as_str).collect()
    }

    pub(super) fn remember_places(&mut self) {
        for (path, there) in &self.model.there {
            let (folder, name) = split(path);
            let parent = self.model.there.get(folder).map_or("", There::id).to_owned();
            self.last_seen.insert(there.id().to_owned(), (parent, name.to_owned(), there.clone()));
        }
    }

    pub(super) fn notes(&self, mount: usize) -> Notes {
        let mut notes = Notes::new(self.pass.now_ms);
        for ((_, key), value) in self.rows.iter().filter(|it| it.0.0 == mount) {
            notes.load(key, value).unwrap();
        }
        notes
    }

    pub(super) fn store(&mut self, mount: usize, notes: &mut Notes) {
        for row in notes.take_changes() {
            match row.value {
                Some(value) => self.rows.insert((mount, row.key), value),
                None => self.rows.remove(&(mount, row.key)),
            };
        }
    }

    fn observe(&self, mount: usize, notes: &mut Notes) -> Observation {
        let (Trees { local, remote, base, .. }, name) = (self.model.trees(), mount.to_string());
        let (local, remote, base) = (strip(local, &name), strip(remote, &name), strip(base, &name));
        let mut trees = Trees { local, remote, base, ..Trees::default() };
        for (path, remote) in &mut trees.remote {
            if self.restricted.contains(remote.id()) && !notes.is_lost(remote.id()) {
                notes.marks.insert(remote.id().to_owned(), Mark::Listed(String::new()));
            }
            if let Remote::File(file) = remote {
                file.checksum = self.model.content_there(&join(&name, path)).map(checksum);
            }
        }
        let mark = format!(" (conflict of {})", self.model.count);
        let (policy, last_scan) = (node_base::NamePolicy::Portable, Some(1));
        let options = Options { accept_deletions: false, last_scan, mark, policy, ..options() };
        let holds = leave_out_names(&mut trees, &options).into_iter().map(Hold::from).collect();
        let locked = self.disk.locked.iter().filter(|it| split_mount(it).0 == name);
        let folder = Folder {
            share_id: format!("share {mount}"),
            folder_id: Some(self.model.there[&name].id().to_owned()),
            is_continuous: !self.disk.dormant.contains(&mount),
        };
        let mut nominations = self.nominations.clone();
        // Any change may be a move between folders.
        let clue = (
            String::new(),
            format!("{:?}", (self.model.here.keys(), self.model.there.keys())),
            String::new(),
        );
        nominations.suspects.extend((self.mounts() > 1).then_some(clue));
        let locked = locked.map(|it| split_mount(it).1.to_owned()).collect();
        Observation { folder, trees, options, holds, locked, nominations }
    }

    /// `mounts` are the model's folders in the order of the snapshot.
    fn decide(&self, snapshot: Snapshot, mounts: &[usize], knowledge: Knowledge) -> Decided {
        let answers = Answers { device: self, mounting: snapshot.mounting, mounts };
        match pin!(crate::decide(snapshot, knowledge, &answers))
            .poll(&mut Context::from_waker(Waker::noop()))
        {
            Poll::Ready(Ok(decided)) => decided,
            Poll::Pending => panic!("all answers are at hand"),
        }
    }

    /// Runs a round in each synced folder. Returns the last one.
    pub(super) fn sync(&mut self) -> Round {
        (0..self.mounts()).rev().map(|mount| self.round(mount)).collect::<Vec<_>>().pop().unwrap()
    }

    pub(super) fn round(&mut self, mount: usize) -> Round {
        let mut round = Round { notes: self.notes(mount), ..Round::default() };
        for _ in 0..PASSES_MAX {
            match self.run_pass(mount, &mut round) {
                Ok(true) => continue,
                Ok(false) => {}
                Err(Killed) => return round,
            }
            round.questions.finish(&mut self.records, &mount.to_string(), true);
            let ids = BTreeSet::from_iter(
                below(&self.model.there, &mount.to_string()).map(|it| it.1.id().to_owned()),
            );
            round.notes.finish(|id| ids.contains(id), None, false);
            self.store(mount, &mut round.notes);
            return round;
        }
        panic!("no end: {:#?}", &round.decisions[PASSES_MAX - 2..])
    }

    /// Answers the questions of a round of the folder `mount`.
    pub(super) fn answer(&mut self, mount: usize, round: &Round, allow: bool) {
        for question in round.questions.open() {
            answer(&mut self.records, &mount.to_string(), &question.id, allow);
        }
    }

    /// Returns whether another pass is needed.
    fn run_pass(&mut self, mount: usize, round: &mut Round) -> Result<bool, Killed> {
        let seen = self.observe(mount, &mut round.notes);
        let review = Arc::clone(&round.review);
        let pass = Pass { is_first_slice: true, may_join: true, review, ..self.pass.clone() };
        let knowledge = Knowledge {
            notes: vec![std::mem::take(&mut round.notes)],
            attempts: std::mem::take(&mut round.attempts),
            questions: std::mem::take(&mut round.questions),
        };
        let Decided { decision, mut knowledge, .. } =
            self.decide(Snapshot::single(seen, pass), &[mount], knowledge);
        self.prepare(&decision, Mounting::Single, &[mount], &mut knowledge.notes);
        (round.notes, round.attempts) = (knowledge.notes.remove(0), knowledge.attempts);
        round.questions = knowledge.questions;
        round.decisions.push(decision.clone());
        match &decision.action {
            Action::Join => self.plan_jointly(mount, round)?,
            Action::Transfer(plan) => {
                round.holds.clone_from(&decision.holds);
                return self.transfer(mount, plan, round);
            }
            _ => self.act(&decision, &[mount], &mut round.attempts)?,
        }
        Ok(true)
    }

    fn plan_jointly(&mut self, first: usize, round: &mut Round) -> Result<(), Killed> {
        let mounts = Vec::from_iter((0..self.mounts()).map(|at| (first + at) % self.mounts()));
        let mut attempts = Attempts::default();
        for _ in 0..PASSES_MAX {
            let mut notes = Vec::from_iter(mounts.iter().map(|it| self.notes(*it)));
            let all =
                mounts.iter().zip(&mut notes).map(|(mount, notes)| self.observe(*mount, notes));
            let pass = Pass { is_first_slice: true, ..self.pass.clone() };
            let snapshot = Snapshot::joint(all.collect(), pass);
            let questions = std::mem::take(&mut round.questions);
            let Decided { decision, mut knowledge, .. } =
                self.decide(snapshot, &mounts, Knowledge { notes, attempts, questions });
            self.prepare(&decision, Mounting::Joint, &mounts, &mut knowledge.notes);
            (attempts, round.questions) = (knowledge.attempts, knowledge.questions);
            round.decisions.push(decision.clone());
            if let Action::Leave(review) = &decision.action {
                (round.review, round.notes) = (Arc::new(Review::clone(review)), self.notes(first));
                return Ok(());
            }
            self.act(&decision, &mounts, &mut attempts)?;
        }
        panic!("no end: {:#?}", round.decisions.last())
    }

    fn prepare(
        &mut self,
        decision: &Decision,
        how: Mounting,
        mounts: &[usize],
        notes: &mut [Notes],
    ) {
        mounts.iter().zip(notes).for_each(|(mount, notes)| self.store(*mount, notes));
        for backup in &decision.take_backs {
            let (at, path) = how.locate(&backup.path);
            let to = join(&backup.folder, split(path).1);
            let is_folder =
                matches!(self.model.here.get(&backup.folder), Some(Here::Folder { .. }));
            if is_folder && !self.model.here.contains_key(&to) {
                self.model.move_here(&format!("{}/{path}", mounts[at]), &to);
            }
        }
        for (at, correction) in decision.corrections.clone() {
            let real = |path: String| format!("{}/{path}", mounts[at]);
            match correction {
                Correction::Bind { path, base } => drop(self.model.base.insert(real(path), base)),
                Correction::Forget { path } => {
                    self.model.update_base(&Step::Forget { path: real(path) })
                }
                Correction::Detach { path } => self.model.leave_behind(&real(path)),
            }
        }
    }

    fn act(
        &mut self,
        decision: &Decision,
        mounts: &[usize],
        attempts: &mut Attempts,
    ) -> Result<(), Killed> {
        match &decision.action {
            Action::Restore(files) => files.iter().for_each(|it| self.restore(&it.id)),
            Action::Cross(all) => all.iter().try_for_each(|it| self.cross(it, mounts))?,
            Action::Arrange(all) => {
                for it in all {
                    let (mount, moves) = (mounts[it.folder], &it.moves);
                    // The base gets an unfinished pass of moves from its intents.
                    let mut done = Vec::new();
                    let mut result = Ok(());
                    for (at, step) in moves.steps.iter().enumerate() {
                        match self.perform(mount, step, &it.origins) {
                            Ok(Ok(step)) => done.push(step),
                            Ok(Err(failed)) => {
                                attempts.fail_move(&moves.owners[at], failed == Failed::Refused);
                                break;
                            }
                            Err(killed) => result = Err(killed),
                        }
                    }
                    if !matches!(done.last(), Some(Step::Rebase { .. })) {
                        self.model.record_intents(&done, &moves.subjects);
                    }
                    result?;
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn restore(&mut self, id: &str) {
        let (parent, name, there) = self.last_seen[id].clone();
        let folder = self.model.there.iter().find(|it| it.1.id() == parent);
        if let Some(path) = folder.map(|it| join(it.0, &name)) {
            self.model.there.entry(path).or_insert(there);
        }
    }

    fn cross(&mut self, crossing: &Crossing, mounts: &[usize]) -> Result<(), Killed> {
        let real = |path: &str| {
            let (at, below) = Mounting::Joint.locate(path);
            format!("{}/{below}", mounts[at])
        };
        if let Some((step, _)) = &crossing.step {
            self.perform_real(&mounted(step, real))?.unwrap();
        }
        let Some(moved) = &crossing.base_move else { return Ok(()) };
        let ((from, top), to) =
            (Mounting::Joint.locate(&moved.from), Mounting::Joint.locate(&moved.to).0);
        let (from, to) = (mounts[from], mounts[to]);
        let mut base = strip(self.model.base.clone(), &from.to_string());
        base.retain(|path, _| chain(top).any(|it| it == path) || chain(path).any(|it| it == top));
        let name = to.to_string();
        let has_arrived = |id: &str| below(&self.model.there, &name).any(|it| it.1.id() == id);
        let mut source = self.notes(from);
        let passed =
            source.hand_over(&base, (top, &crossing.item.id, crossing.item.inode), has_arrived);
        self.store(from, &mut source);
        let mut destination = self.notes(to);
        destination.receive(&passed);
        source.moved.iter().for_each(|it| destination.moved.insert(it.0.clone(), it.1.clone()));
        self.store(to, &mut destination);
        self.model.hand_over(real(&moved.from), &real(&moved.to), crossing.item.inode);
        Ok(())
    }

    fn transfer(
        &mut self,
        mount: usize,
        plan: &Transfer,
        round: &mut Round,
    ) -> Result<bool, Killed> {
        for save in &plan.saves {
            let [path, to] = [&save.document.path, &save.to].map(|it| format!("{mount}/{it}"));
            let copy = self.model.copy_save(&path, &to);
            round.notes.add_departure(save.document.clone().held_by(&copy));
            self.store(mount, &mut round.notes);
        }
        // The real server is addressed by id, so it does not matter where the trees show an item.
        let can_run = plan.saves.is_empty() && plan.waiting_moves.is_empty();
        for step in plan.steps.iter().filter(|_| can_run) {
            match (self.perform(mount, step, &plan.origins)?, step) {
                (Ok(step), _) => self.model.update_base(&step),
                (Err(Failed::Refused), Step::DeleteRemote { path, .. }) => {
                    self.model.update_base(&Step::Forget { path: format!("{mount}/{path}") });
                }
                (Err(_), _) => drop(round.attempts.fail(step.path())),
            }
        }
        Ok(!plan.saves.is_empty() || can_run && !plan.steps.is_empty())
    }

    /// Returns the step with the model's paths.
    fn perform(
        &mut self,
        mount: usize,
        step: &Step,
        origins: &Origins,
    ) -> Result<Result<Step, Failed>, Killed> {
        let real = mounted(step, |path| format!("{mount}/{path}"));
        if let Err(failed) = self.perform_real(&real)? {
            return Ok(Err(failed));
        }
        if matches!(step, Step::Upload { .. } | Step::MakeRemoteFolder { .. }) {
            let is_restricted = |id: &String| !self.restrictions(id).is_empty();
            let mut declared = origins.writes.get(step.path()).into_iter().flatten();
            let edited =
                origins.conflicts.get(step.path()).filter(|it| it.base_version_id.is_some());
            if declared.any(|it| {
                it.ids.is_empty()
                    || it.ids.iter().any(|id| is_restricted(id) || self.purged.contains(id))
            }) || edited
                .and_then(|it| it.file.as_ref())
                .is_some_and(|it| self.restricted.contains(&it.id))
            {
                self.restrict(real.path());
            }
        }
        Ok(Ok(real))
    }

    fn perform_real(&mut self, step: &Step) -> Result<Result<(), Failed>, Killed> {
        if let Some(left) = &mut self.steps_left {
            *left = left.checked_sub(1).ok_or(Killed)?;
        }
        let touched = match step {
            Step::MoveLocal { from, .. } | Step::KeepBeside { from, .. } => Some(from),
            Step::DeleteLocalFile { path, .. } | Step::Download { path, .. } => Some(path),
            _ => None,
        };
        let mut open =
            self.disk.locked.iter().filter(|it| {
                self.model.base.contains_key(*it) && self.model.here.contains_key(*it)
            });
        assert!(
            !touched.is_some_and(|top| open.any(|path| chain(path).any(|it| it == top))),
            "{step:?} changes an open document"
        );
        if let Step::MoveRemote { from, id, .. } = step
            && self.model.there.get(from).is_none_or(|it| it.id() != id)
        {
            return Ok(Err(Failed::Impossible));
        }
        let result = self.model.perform(step);
        self.remember_places();
        Ok(result)
    }
}
