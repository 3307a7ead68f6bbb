//! Executes a plan.
//!
//! Steps go in runs: on local names, on the server's tree, and content. Each run ends before the
//! next begins, except that slow transfers continue in the background.

pub(crate) mod declare;
pub(crate) mod deletions;
pub(crate) mod failures;
pub(crate) mod folder_times;
pub(crate) mod intents;
pub(crate) mod moves;
pub(crate) mod running;
pub(crate) mod server_steps;
pub(crate) mod summaries;
pub(crate) mod transfers;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind};
use std::path::PathBuf;
use std::sync::Arc;

use api_language::message;
use api_sync_core::{Base, Inode, Local, Remote, Step, is_within, join, split};
use api_types::v1::error::ErrorCode;
use api_types::v1::folders::ROOT;
use node_base::limits::BATCH_ITEMS_MAX;

use crate::failure::{Cause, Exit, Failure};
use crate::local::disk::{self, Kind};
use crate::local::scan::template_name;
use crate::local::trash::Trash;
use crate::reconcile::execute::running::RunningTransfers;
use crate::reconcile::observe::round::Round;
use crate::reconcile::pair::Pair;
use crate::remote::feed::Feed;
use crate::state::trash_index::{self, TrashedFile};
use crate::state::{Edit, State};
use crate::transfer::chunking;
use crate::transfer::engine::{Engine, StepItem, TransferError};

/// The result of executing a plan.
#[derive(Debug, Default)]
pub(crate) struct Done {
    /// Paths that this run does not retry, each with the server's rejection if there was one.
    pub(crate) failed: Vec<(String, Option<Failure>)>,
    pub(crate) problems: Vec<Failure>,
    /// Paths that changed concurrently. The next round plans them again.
    pub(crate) raced: Vec<(String, Failure)>,
    /// Local folders that were not deleted, because something is left in them.
    pub(crate) kept_folders: BTreeSet<String>,
    /// An error occurred that all other steps would hit too.
    pub(crate) stopped: bool,
    /// The paths of refused changes, with the reasons.
    pub(crate) refusals: BTreeMap<String, String>,
    /// How many files went to the local trash, by its folder.
    pub(crate) trashed: BTreeMap<PathBuf, usize>,
}

impl Done {
    pub(crate) fn fail(&mut self, path: &str, error: TransferError) {
        let (raced, is_refusal) = (error.is_race(), error.is_refusal());
        self.stopped |= error.ends_the_run();
        let failure = error.of(path);
        if raced {
            self.raced.push((path.to_owned(), failure));
        } else {
            let refusal = is_refusal.then(|| failure.clone());
            self.refusals.extend(is_refusal.then(|| (path.to_owned(), failure.line())));
            self.failed.push((path.to_owned(), refusal));
            self.problems.push(failure);
        }
    }

    /// Records a failed transfer, or a local change that did not reach the server.
    pub(crate) fn fail_step(&mut self, step: &Step, error: TransferError) {
        let path = step.path();
        if matches!(step, Step::Download { .. }) {
            // The user has moved or deleted its folder.
            let is_gone = matches!(&error, TransferError::File { source, .. }
                if source.kind() == ErrorKind::NotFound);
            return self.fail(
                path,
                if is_gone { TransferError::ChangedLocally(path.into()) } else { error },
            );
        }
        let known = self.problems.len();
        match error {
            // The failure of its folder is reported, and has the cause.
            TransferError::NoFolder(_) => {}
            TransferError::Call(error) if error.code() == Some(ErrorCode::NameConflict) => {
                self.fail(path, TransferError::NameTaken(path.to_owned()));
            }
            error => self.fail(path, error),
        }
        let is_denied =
            |failure: &&mut Failure| failure.exit == Exit::NotAllowed && failure.hint.is_none();
        let refusal = self.failed.last_mut().filter(|(at, _)| at == path);
        let refusal = refusal.and_then(|(_, failure)| failure.as_mut());
        for failure in self.problems[known..].iter_mut().chain(refusal).filter(is_denied) {
            failure.hint = Some(
                "your local changes are kept. Ask a manager of the share for write permission, or \
                 move them out of the synced folder to get the server's version back"
                    .into(),
            );
        }
    }
}

pub(crate) struct Executor<'a> {
    pub(crate) engine: &'a Engine,
    pub(crate) pair: &'a Pair,
    pub(crate) state: Arc<State>,
    pub(crate) feed: &'a mut Feed,
    pub(crate) round: Round,
    /// Changes to the state that are not stored yet.
    pub(crate) edits: Vec<Edit>,
    pub(crate) transfers: &'a mut RunningTransfers,
    /// The batches of intents whose results are not in the base yet.
    pub(crate) intent_keys: Vec<u64>,
    /// The inodes of the folders that a pass of moves creates, by their final paths.
    pub(crate) new_folders: BTreeMap<String, Inode>,
    /// Both paths of each rename to a conflict copy that failed.
    missed: BTreeSet<String>,
    trash: Trash,
    /// What the index of the trash still lacks.
    unindexed: Vec<TrashedFile>,
    pub(crate) done: Done,
}

/// A plan whose transfers are in the queue, while the next slice is planned.
pub(crate) struct QueuedPlan {
    pub(crate) round: Round,
    pub(crate) steps: Vec<Step>,
    pub(crate) done: Done,
}

/// Consecutive steps of one category are executed together.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Category {
    Local,
    Server,
    /// A remote deletion, which is rechecked first.
    Deletion,
    NewFolder,
    Content,
}

fn category(step: &Step) -> Category {
    match step {
        Step::MoveLocal { .. }
        | Step::Rebase { .. }
        | Step::KeepBeside { .. }
        | Step::DeleteLocalFile { .. }
        | Step::DeleteLocalFolder { .. } => Category::Local,
        Step::MoveRemote { .. } => Category::Server,
        Step::MakeLocalFolder { .. } | Step::MakeRemoteFolder { .. } => Category::NewFolder,
        Step::DeleteRemote { .. } => Category::Deletion,
        Step::Adopt { .. }
        | Step::MarkRemote { .. }
        | Step::MarkLocal { .. }
        | Step::Download { .. }
        | Step::Upload { .. }
        | Step::Forget { .. } => Category::Content,
    }
}

/// Splits steps into the new folders at their start and the rest.
fn split_folders(steps: &[Step]) -> (&[Step], &[Step]) {
    steps.split_at(steps.iter().take_while(|step| category(step) == Category::NewFolder).count())
}

/// Returns whether no step has to wait for the end of a transfer.
pub(crate) fn can_queue(steps: &[Step]) -> bool {
    split_folders(steps).1.iter().all(|step| category(step) == Category::Content)
}

/// Returns the local paths that a step creates or removes.
fn names_changed(step: &Step) -> Vec<&str> {
    match step {
        Step::MoveLocal { from, to, .. } | Step::KeepBeside { from, to } => vec![from, to],
        Step::DeleteLocalFile { path, .. }
        | Step::DeleteLocalFolder { path }
        | Step::MakeLocalFolder { path, .. }
        | Step::Download { path, .. } => vec![path],
        Step::MoveRemote { .. }
        | Step::Rebase { .. }
        | Step::DeleteRemote { .. }
        | Step::MakeRemoteFolder { .. }
        | Step::Adopt { .. }
        | Step::MarkRemote { .. }
        | Step::MarkLocal { .. }
        | Step::Upload { .. }
        | Step::Forget { .. } => Vec::new(),
    }
}

impl<'a> Executor<'a> {
    pub(crate) fn new(
        engine: &'a Engine,
        pair: &'a Pair,
        state: &Arc<State>,
        feed: &'a mut Feed,
        transfers: &'a mut RunningTransfers,
        round: Round,
    ) -> Self {
        let (edits, intent_keys, new_folders, done) = Default::default();
        let (state, trash) =
            (Arc::clone(state), Trash::new(&pair.host, &pair.trash, &pair.root, round.seen));
        Self {
            engine,
            pair,
            state,
            feed,
            round,
            edits,
            transfers,
            intent_keys,
            new_folders,
            missed: BTreeSet::new(),
            trash,
            unindexed: Vec::new(),
            done,
        }
    }

    /// Executes all steps. A failure stops the others only if they would fail the same way.
    pub(crate) async fn run(mut self, steps: &[Step]) -> Result<Done, Failure> {
        self.declare_drafts().await?;
        let continues = |a, b| a == b || (a, b) == (Category::NewFolder, Category::Content);
        for run in steps.chunk_by(|a, b| continues(category(a), category(b))) {
            let run = &*self.without_missed(run);
            let ended = match run.first().map(category) {
                Some(Category::Local) => self.perform_all(run).await,
                Some(Category::Server) => self.on_server(run).await,
                Some(Category::Deletion) => {
                    let steps = deletions::confirmed(&mut self, run).await;
                    self.on_server(&steps).await
                }
                Some(Category::NewFolder | Category::Content) => {
                    let (folders, rest) = split_folders(run);
                    Box::pin(self.content(folders, rest)).await
                }
                None => Ok(()),
            };
            // The steps before a failed request must be recorded too.
            self.write().await?;
            ended?;
            if self.done.stopped {
                break;
            }
        }
        let settled =
            summaries::settled(&mut self.round, steps, &self.transfers.completed, &self.done);
        self.settle(settled).await
    }

    /// Leaves out the steps that rely on a conflict copy that was not made. If the user has moved
    /// the item, a download to its old path would take its id, and the item would be sent as new.
    fn without_missed<'s>(&mut self, steps: &'s [Step]) -> Cow<'s, [Step]> {
        if self.missed.is_empty() {
            return Cow::Borrowed(steps);
        }
        let mut steps = steps.to_vec();
        for step in steps.extract_if(.., |step| is_within(&self.missed, step.path())) {
            if matches!(step, Step::Upload { .. } | Step::Download { .. }) {
                self.engine.count_ended();
            }
        }
        Cow::Owned(steps)
    }

    /// Starts steps that [`can_queue`] accepts. The plan must be completed also after a failure.
    pub(crate) async fn queue(mut self, steps: Vec<Step>) -> (QueuedPlan, Result<(), Failure>) {
        let (folders, rest) = split_folders(&steps);
        let mut started = self.declare_drafts().await;
        if started.is_ok() {
            started = Box::pin(self.start(folders, rest)).await;
        }
        let started = started.and(self.write().await);
        let Self { round, done, .. } = self;
        (QueuedPlan { round, steps, done }, started)
    }

    /// Waits for the transfers of a queued plan. The `next` folders belong to later plans.
    pub(crate) async fn complete(
        mut self,
        steps: &[Step],
        next: &BTreeSet<String>,
    ) -> Result<Done, Failure> {
        self.transfers.wait_except(next).await?;
        let is_own = |path: &str| !next.contains(split(path).0);
        let completed = Vec::from_iter(self.transfers.completed.extract_if(.., |it| is_own(&it.0)));
        let failed = Vec::from_iter(self.transfers.failed.extract_if(.., |it| is_own(it.0.path())));
        for (step, error) in failed {
            self.done.fail_step(&step, error);
        }
        self.write().await?;
        if self.engine.world.is_stopping() {
            return Err(Cause::Interrupted.into());
        }
        let settled = summaries::settled(&mut self.round, steps, &completed, &self.done);
        self.settle(settled).await
    }

    /// These files are on the server already, so a refusal is no reason to hold anything back.
    async fn declare_drafts(&mut self) -> Result<(), Failure> {
        let drafts = std::mem::take(&mut self.round.origins.existing);
        for path in declare::send(self, drafts).await?.keys() {
            self.engine.warn(message!(
                "the temporary file {path} could not be restricted like its document. Purge it \
                 from the share's trash",
                path
            ));
        }
        Ok(())
    }

    async fn settle(self, settled: Option<Edit>) -> Result<Done, Failure> {
        if let Some(settled) = settled {
            let _turn = self.state.take_turn().await;
            self.state.update(self.pair.root_id())?.commit_unsynced(&[settled])?;
        }
        Ok(self.done)
    }

    pub(crate) async fn write(&mut self) -> Result<(), Failure> {
        trash_index::add(&self.trash, &std::mem::take(&mut self.unindexed));
        self.stage();
        self.transfers.write().await
    }

    /// Adds the edits to the next write of the transfers.
    pub(crate) fn stage(&mut self) {
        self.transfers.edits.append(&mut self.edits);
        self.transfers.edits.extend(self.feed.take_edits());
    }

    /// Records the local folders whose entries a step changes, for a later fsync.
    pub(crate) fn touch(&mut self, step: &Step) {
        for path in names_changed(step) {
            let folder = self.disk(path).parent().map(PathBuf::from);
            self.transfers.touched.extend(folder);
        }
    }

    pub(crate) async fn on_server(&mut self, steps: &[Step]) -> Result<(), Failure> {
        for batch in steps.chunks(BATCH_ITEMS_MAX) {
            for (step, result) in batch.iter().zip(server_steps::send(self, batch).await?) {
                let path = step.path().to_owned();
                match (step, result) {
                    (Step::DeleteRemote { .. }, Ok(_)) => self.edits.push(Edit::Forget { path }),
                    (Step::DeleteRemote { .. }, Err(error)) => self.deletion_failed(path, error),
                    (_, Ok(item)) => {
                        let id = item.map(|item| item.id().to_owned()).unwrap_or_default();
                        let base = Base::Folder { id, inode: self.folder_inode(&path) };
                        self.edits.push(Edit::Base { path, base, chunks: None });
                    }
                    (_, Err(error)) => self.done.fail_step(step, error),
                }
            }
            self.close_intents();
        }
        Ok(())
    }

    /// What the user may not delete leaves the base, so that the next pass downloads it again.
    fn deletion_failed(&mut self, path: String, error: TransferError) {
        let TransferError::Rejected { detail, exit: Exit::NotAllowed, .. } = &error else {
            return self.fail(&path, error);
        };
        let detail = detail.without_full_stop();
        let cause = Cause::DeletionDenied { path: path.clone(), detail };
        self.done.refusals.insert(path.clone(), cause.message().to_string());
        self.done.problems.push(Failure::from(cause).with_subject(&path));
        self.edits.push(Edit::Forget { path });
    }

    /// Moves a file to the local trash.
    pub(crate) fn discard(&mut self, path: &str) -> io::Result<()> {
        let folder = self.trash.put(&self.disk(path), path)?;
        *self.done.trashed.entry(folder.to_owned()).or_default() += 1;
        Ok(())
    }

    /// Moves a file to the local trash unless it has changed. Returns whether it is gone.
    pub(crate) fn remove_file(&mut self, path: &str) -> io::Result<bool> {
        let Some(seen) = self.round.scan.seen.get(path) else { return Ok(false) };
        let chunks = || self.state.chunks(path).ok().flatten().unwrap_or_default();
        let disk = self.disk(path);
        let was = chunking::seen_again(&self.pair.host, &disk, *seen, chunks);
        match self.pair.host.lookup(&disk)? {
            None => Ok(true),
            Some(Kind::File { seen, .. }) if seen == was => {
                let Some(folder) = self.trash.put_unchanged(&disk, path, was)? else {
                    return Ok(false);
                };
                *self.done.trashed.entry(folder.to_owned()).or_default() += 1;
                self.unindexed.extend(TrashedFile::from_base(&self.state, folder.to_owned(), path));
                Ok(true)
            }
            Some(_) => Ok(false),
        }
    }

    /// Removes a folder that holds nothing but partial downloads and leftovers such as `.DS_Store`.
    /// Returns whether it is gone.
    fn remove_folder(&mut self, path: &str) -> io::Result<bool> {
        let folder = self.disk(path);
        for part in self.round.scan.parts.iter().filter(|part| part.parent() == Some(&folder)) {
            // One that another run is writing keeps the folder.
            let _ = self.pair.host.clear_part(part);
        }
        if self.pair.host.remove_empty(&folder)? {
            return Ok(true);
        }
        let leftover = |entry: disk::Entry| {
            let is_file = matches!(entry.kind, Ok(Kind::File { .. }));
            entry.name.filter(|name| is_file && self.round.selection.is_leftover(name))
        };
        let names: Option<Vec<String>> =
            self.pair.host.list(&folder)?.into_iter().map(leftover).collect();
        for name in names.unwrap_or_default() {
            self.discard(&join(path, &name))?;
        }
        self.pair.host.remove_empty(&folder)
    }

    /// The id of the folder that `path` is in on the server; `None` if it could not be created.
    pub(crate) fn above(&self, path: &str) -> Option<String> {
        match path.rsplit_once('/') {
            Some((folder, _)) => self.round.folder_id(folder).map(str::to_owned),
            None => Some(self.pair.folder_id.clone().unwrap_or_else(|| ROOT.to_owned())),
        }
    }

    fn is_file_there(&self, path: &str) -> bool {
        matches!(self.round.trees.remote.get(path), Some(Remote::File(_)))
    }

    pub(crate) fn disk(&self, path: &str) -> PathBuf {
        self.round.disk(self.pair, path)
    }

    pub(crate) fn fail(&mut self, path: &str, error: TransferError) {
        self.done.fail(path, error);
    }

    pub(crate) fn fail_here(&mut self, doing: &'static str, path: &str, source: std::io::Error) {
        self.fail(path, TransferError::File { doing, path: path.to_owned(), source });
    }

    /// Performs steps on local names.
    pub(crate) async fn perform_all(&mut self, steps: &[Step]) -> Result<(), Failure> {
        folder_times::record_new_folders(&self.state, steps)?;
        self.store_intents(self.local_intents(steps)).await?;
        steps.iter().for_each(|step| self.perform(step));
        self.close_intents();
        Ok(())
    }

    fn perform(&mut self, step: &Step) {
        let known = self.edits.len();
        self.perform_local(step);
        if self.edits.len() > known {
            self.engine.did_to(step, || self.synced_item(step.path()));
        } else if let Step::KeepBeside { from, to } = step {
            self.missed.extend([from.clone(), to.clone()]);
        }
    }

    /// Returns what the base had at `path` when the round was planned.
    fn synced_item(&self, path: &str) -> Option<StepItem> {
        let base = &self.round.trees.base;
        let (id, version_id) = match base.get(path)? {
            Base::File(file) => (file.id.clone(), Some(file.version_id.clone())),
            Base::Folder { id, .. } => (id.clone(), None),
        };
        let gone = |(end, _): (usize, &str)| {
            let (folder, was) = base.get_key_value(&path[..end])?;
            let is_gone = self.round.trees.remote.get(folder).is_none_or(|it| it.id() != was.id());
            is_gone.then(|| (folder.clone(), was.id().to_owned()))
        };
        let above = path.rmatch_indices('/').map_while(gone).collect();
        Some(StepItem { id, version_id, replaced: None, above })
    }

    /// Renames an item to its conflict name. Returns `false` if it has left its path since the
    /// scan. If the user has put another item there, the rename is taken back.
    fn keep_beside(&self, from: &str, to: &str) -> std::io::Result<bool> {
        let (host, old, new) = (&self.pair.host, self.disk(from), self.disk(to));
        let local = &self.round.trees.local;
        let scanned = local.get(from).map(Local::inode).filter(|it| it.number != 0);
        if scanned.zip(host.inode_and_mtime(&old)).is_some_and(|(was, now)| !was.may_be(now.0)) {
            return Ok(false);
        }
        match host.rename_no_replace(&old, &new) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(false),
            renamed => renamed?,
        }
        let now = host.inode_and_mtime(&new).map(|it| it.0);
        // Some file systems give a renamed file a new number, but no new birth time.
        let is_other = local.get(from).zip(now).is_some_and(|(was, now)| {
            was.inode().born != now.born
                || was.inode() != now && local.values().any(|it| it.inode() == now)
        });
        Ok(!is_other || host.rename_no_replace(&new, &old).is_err())
    }

    /// Saves the permissions of a file that is about to become a conflict copy, which may be gone
    /// before the download to `path`. If this fails, the download looks for the copy.
    fn make_template(&self, path: &str) -> Option<PathBuf> {
        let local = self.round.trees.local.get(path).filter(|_| self.is_file_there(path));
        let Some(Local::File(file)) = local else { return None };
        let original = self.disk(path);
        let template = original.with_file_name(template_name(path));
        let part = disk::Part::claim(&self.pair.host, &template, true).ok()?;
        if part.set_attributes(None, file.executable, Some(original.as_path())).is_err() {
            part.discard();
            return None;
        }
        Some(template)
    }

    fn make_conflict_copy(&mut self, from: &str, to: &str) {
        let template = self.make_template(from);
        match self.keep_beside(from, to) {
            Ok(true) => {
                self.round.scan.moved(from, to);
                self.round.templates.extend(template.map(|it| (from.to_owned(), it)));
                self.engine.note_copy(from, to);
                self.edits.push(Edit::Forget { path: from.to_owned() });
                return;
            }
            Ok(false) => self.fail(from, TransferError::ChangedLocally(from.to_owned())),
            Err(error) => self.fail_here("moving", from, error),
        }
        if let Some(template) = template {
            // If this fails, a later pass clears it away.
            let _ = self.pair.host.remove_file(&template);
        }
    }

    fn perform_local(&mut self, step: &Step) {
        self.touch(step);
        match step {
            Step::KeepBeside { from, to } => self.make_conflict_copy(from, to),
            Step::DeleteLocalFile { path, .. } => match self.remove_file(path) {
                Ok(true) => self.edits.push(Edit::Forget { path: path.clone() }),
                // The next pass sees the edit.
                Ok(false) => self.fail(path, TransferError::ChangedLocally(path.clone())),
                Err(error) => self.fail_here("deleting", path, error),
            },
            Step::DeleteLocalFolder { path } => match self.remove_folder(path) {
                Ok(true) => self.edits.push(Edit::Forget { path: path.clone() }),
                Ok(false) if self.is_file_there(path) => {
                    // The file that replaces it cannot be downloaded.
                    self.fail_here("deleting", path, ErrorKind::DirectoryNotEmpty.into());
                }
                Ok(false) => {
                    // It holds items that are not synced.
                    self.done.kept_folders.insert(path.clone());
                }
                Err(error) => self.fail_here("deleting", path, error),
            },
            Step::MakeLocalFolder { path, id } => {
                let disk = self.disk(path);
                let host = &self.pair.host;
                let made = host.check_no_alias(&disk, path).and_then(|()| host.make_folder(&disk));
                match made.and_then(|()| host.lookup(&disk)) {
                    Ok(Some(disk::Kind::Folder { inode })) => {
                        self.round.scan.tree.insert(path.clone(), Local::Folder(inode));
                        let base = Base::Folder { id: id.clone(), inode };
                        self.edits.push(Edit::Base { path: path.clone(), base, chunks: None });
                    }
                    Ok(_) => {}
                    Err(error) => self.fail_here("creating", path, error),
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use api_sync_core::{Inode, Stamp, Step};

    use super::names_changed;

    #[test]
    fn each_step_reports_the_local_names_that_it_changes() {
        let text = str::to_owned;
        let stamp = Stamp { size: 0, modified: 0, inode: Inode::default() };
        let path = text("d/x");
        let (from, to) = (text("d/x"), text("e/y"));
        let cases: [(Step, &[&str]); 7] = [
            (
                Step::MoveLocal { from: from.clone(), to: to.clone(), id: text(""), wanted: None },
                &["d/x", "e/y"],
            ),
            (Step::KeepBeside { from, to }, &["d/x", "e/y"]),
            (Step::DeleteLocalFile { path: path.clone(), stamp }, &["d/x"]),
            (Step::DeleteLocalFolder { path: path.clone() }, &["d/x"]),
            (Step::MakeLocalFolder { path: path.clone(), id: text("fld_1") }, &["d/x"]),
            (
                Step::Download {
                    path: path.clone(),
                    id: text("fil_1"),
                    version_id: text("ver_1"),
                    size: 0,
                    checksum: None,
                    modified: None,
                    executable: None,
                    over: None,
                },
                &["d/x"],
            ),
            (Step::Adopt { path }, &[]),
        ];
        for (step, expected) in cases {
            assert_eq!(names_changed(&step), expected, "{step:?}");
        }
    }
}
