//! Doing what a plan says.
//!
//! Steps are done in runs: what is done here, what is done to the server's tree, and content. Each
//! run ends before the next begins; within content many files move at once. What is done is written
//! down as it is done, so a run that was killed loses at most a repetition.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use api_sync_core::{Base, BaseFile, Local, Remote, Stamp, Step};
use api_types::v1::Item;
use api_types::v1::folders::ROOT;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use node_base::{Duration, Timestamp};

use crate::failure::{Exit, Failure};
use crate::local::disk;
use crate::reconcile::deletions;
use crate::reconcile::server_steps;
use crate::reconcile::sync::{Pair, Round};
use crate::remote::feed::Feed;
use crate::state::{Edit, State};
use crate::transfer::cutting::{self, SMALL_MAX};
use crate::transfer::engine::{Engine, TransferError};
use crate::transfer::jobs::{self, Batch, Job, Moved};
use crate::transfer::upload::{Destination, Sent, Small, Source};

/// Files that move at once; of them, large ones, which the others need not wait for.
const FILES_IN_FLIGHT: usize = 12;
const LARGE_IN_FLIGHT: usize = 2;
/// Results that are written down together, and how long they may wait: a file that is in step and
/// not known to be would come back after a deletion, and be taken for another one after an edit.
const WRITE_EVERY: usize = 256;
const WRITE_AFTER: Duration = Duration::from_secs(2);

/// How it went.
#[derive(Debug, Default)]
pub(crate) struct Done {
    /// Paths that this run does not try again, and what the server said if it refused them.
    pub(crate) failed: Vec<(String, Option<Failure>)>,
    pub(crate) problems: Vec<Failure>,
    /// What somebody else changed at the same moment, by its path: the next round sees what is so
    /// now.
    pub(crate) overtaken: Vec<(String, Failure)>,
    /// What came up would stop everything else, too.
    pub(crate) stopped: bool,
    /// A move could not be made as it was planned, and what was planned after it builds on it.
    pub(crate) outdated: bool,
}

pub(crate) struct Executor<'a> {
    pub(crate) engine: &'a Engine,
    pub(crate) pair: &'a Pair,
    pub(crate) state: Arc<State>,
    pub(crate) feed: &'a mut Feed,
    pub(crate) round: Round,
    /// Not yet written down.
    pub(crate) edits: Vec<Edit>,
    /// Folders here in which names came or went, and the machine may not have kept that yet.
    touched: BTreeSet<PathBuf>,
    pub(crate) done: Done,
}

/// Who does a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Side {
    Here,
    Server,
    /// On the server too, but not before one more look.
    Deletion,
    Content,
}

fn side(step: &Step) -> Side {
    match step {
        Step::MoveLocal { .. }
        | Step::KeepBeside { .. }
        | Step::DeleteLocalFile { .. }
        | Step::DeleteLocalFolder { .. }
        | Step::MakeLocalFolder { .. } => Side::Here,
        Step::MoveRemote { .. } | Step::MakeRemoteFolder { .. } => Side::Server,
        Step::DeleteRemote { .. } => Side::Deletion,
        Step::Adopt { .. }
        | Step::MarkRemote { .. }
        | Step::MarkLocal { .. }
        | Step::Download { .. }
        | Step::Upload { .. }
        | Step::Forget { .. } => Side::Content,
    }
}

/// The paths here that something appears at, or vanishes from.
fn names_changed(step: &Step) -> Vec<&str> {
    match step {
        Step::MoveLocal { from, to } | Step::KeepBeside { from, to } => vec![from, to],
        Step::DeleteLocalFile { path, .. }
        | Step::DeleteLocalFolder { path }
        | Step::MakeLocalFolder { path, .. }
        | Step::Download { path, .. } => vec![path],
        Step::MoveRemote { .. }
        | Step::DeleteRemote { .. }
        | Step::MakeRemoteFolder { .. }
        | Step::Adopt { .. }
        | Step::MarkRemote { .. }
        | Step::MarkLocal { .. }
        | Step::Upload { .. }
        | Step::Forget { .. } => Vec::new(),
    }
}

/// What is remembered of a file that looked so at `seen`, before it was read. Where a file system
/// counts in seconds, or in two, a file can be written once more and look the same. One so new gets
/// a stamp that it cannot have, so that its content is compared the next time.
fn lasting(stamp: Stamp, seen: Timestamp) -> Stamp {
    let is_coarse = stamp.modified.rem_euclid(1_000_000_000) == 0;
    let age_ms = seen.millis().saturating_sub(stamp.modified.div_euclid(1_000_000));
    let modified = stamp.modified + i64::from(is_coarse && (0..2_000).contains(&age_ms));
    Stamp { modified, ..stamp }
}

impl<'a> Executor<'a> {
    pub(crate) fn new(
        engine: &'a Engine,
        pair: &'a Pair,
        state: Arc<State>,
        feed: &'a mut Feed,
        round: Round,
    ) -> Self {
        let (edits, touched, done) = (Vec::new(), BTreeSet::new(), Done::default());
        Self { engine, pair, state, feed, round, edits, touched, done }
    }

    /// Does all steps. What one file meets does not stop the others, unless they would meet it too.
    pub(crate) async fn run(mut self, steps: &[Step]) -> Result<Done, Failure> {
        for run in steps.chunk_by(|a, b| side(a) == side(b)) {
            let ended = match run.first().map(side) {
                Some(Side::Here) => {
                    run.iter().for_each(|step| self.perform(step));
                    Ok(())
                }
                Some(Side::Server) => server_steps::perform(&mut self, run).await,
                Some(Side::Deletion) => {
                    let steps = deletions::confirmed(&mut self, run).await;
                    server_steps::perform(&mut self, &steps).await
                }
                Some(Side::Content) => self.content(run).await,
                None => Ok(()),
            };
            // Where a request failed, those before it are done all the same.
            self.write().await?;
            ended?;
            if self.done.stopped || self.done.outdated {
                break;
            }
        }
        self.write().await?;
        Ok(self.done)
    }

    async fn write(&mut self) -> Result<(), Failure> {
        let mut edits = std::mem::take(&mut self.edits);
        edits.extend(self.feed.take_edits());
        let (state, touched) = (Arc::clone(&self.state), std::mem::take(&mut self.touched));
        let write = move || {
            // What is written down as in step must not be lost with the power: then it would be
            // taken for deleted, or its old content for an edit.
            for folder in touched {
                disk::sync_folder(&folder)
                    .map_err(|error| Failure::file("writing", &folder, &error))?;
            }
            Ok(state.write(&edits)?)
        };
        self.engine.world.blocking(write).await
    }

    /// Takes note of the folders here whose names a step changes.
    fn touch(&mut self, step: &Step) {
        for path in names_changed(step) {
            self.touched.extend(self.disk(path).parent().map(Path::to_owned));
        }
    }

    /// Removes a folder with nothing in it but content on its way. Whether there was nothing else.
    fn remove_folder(&self, path: &str) -> std::io::Result<bool> {
        let folder = self.disk(path);
        for part in self.round.scan.parts.iter().filter(|part| part.parent() == Some(&folder)) {
            // One that another run is writing keeps the folder.
            let _ = disk::clear_part(part);
        }
        disk::remove_empty(&folder)
    }

    fn is_file_there(&self, path: &str) -> bool {
        matches!(self.round.trees.remote.get(path), Some(Remote::File(_)))
    }

    /// Whether the file may have been made since the last look.
    pub(crate) fn is_new(&self, path: &str) -> bool {
        let made = disk::made(&self.disk(path)).map(|made| made.as_millis() as i64);
        made.is_none_or(|made| self.round.since.is_none_or(|since| made >= since))
    }

    pub(crate) fn disk(&self, path: &str) -> PathBuf {
        self.pair.root.join(self.round.scan.on_disk(path))
    }

    pub(crate) fn fail(&mut self, path: &str, error: TransferError) {
        let (overtaken, is_refusal) = (error.is_overtaken(), error.is_refusal());
        self.done.stopped |= error.ends_the_run();
        let failure = error.of(path);
        if overtaken {
            self.done.overtaken.push((path.to_owned(), failure));
        } else {
            let refusal = is_refusal.then(|| failure.clone());
            self.done.failed.push((path.to_owned(), refusal));
            self.done.problems.push(failure);
        }
    }

    /// The same of something that did not come to a new place: it may have come from another one,
    /// where it has to stay then.
    pub(crate) fn fail_anew(&mut self, path: &str, error: TransferError) {
        self.engine.note_stuck(path, true);
        self.fail(path, error);
    }

    fn fail_here(&mut self, doing: &'static str, path: &str, source: std::io::Error) {
        self.fail(path, TransferError::File { doing, path: path.to_owned(), source });
    }

    fn perform(&mut self, step: &Step) {
        let known = self.edits.len();
        self.here(step);
        if self.edits.len() > known && !self.done.outdated {
            self.engine.did(step);
        }
    }

    /// Steps on this machine's files.
    fn here(&mut self, step: &Step) {
        self.touch(step);
        match step {
            Step::MoveLocal { from, to } => {
                match disk::shift(&self.disk(from), &self.disk(to)) {
                    Ok(()) => {
                        self.round.scan.moved(from, to);
                        self.edits.push(Edit::Move { from: from.clone(), to: to.clone() });
                    }
                    // Another disk is mounted there: it comes anew, and goes here.
                    Err(error) if error.kind() == ErrorKind::CrossesDevices => {
                        self.edits.push(Edit::LeftBehind { path: from.clone() });
                        self.done.outdated = true;
                    }
                    Err(error) => self.fail_here("moving", to, error),
                }
            }
            Step::KeepBeside { from, to } => match disk::shift(&self.disk(from), &self.disk(to)) {
                Ok(()) => {
                    self.round.scan.moved(from, to);
                    self.edits.push(Edit::Forget { path: from.clone() });
                }
                Err(error) => self.fail_here("moving", from, error),
            },
            Step::DeleteLocalFile { path, .. } => {
                let Some(seen) = self.round.scan.seen.get(path) else { return };
                let chunks = || self.state.chunks(path).ok().flatten().unwrap_or_default();
                let disk = self.disk(path);
                match disk::remove_seen(&disk, cutting::seen_again(&disk, *seen, chunks)) {
                    Ok(true) => self.edits.push(Edit::Forget { path: path.clone() }),
                    // The next round judges it anew.
                    Ok(false) => self.fail(path, TransferError::ChangedHere(path.clone())),
                    Err(error) => self.fail_here("deleting", path, error),
                }
            }
            Step::DeleteLocalFolder { path } => match self.remove_folder(path) {
                Ok(true) => self.edits.push(Edit::Forget { path: path.clone() }),
                Ok(false) if self.is_file_there(path) => {
                    // A file is to take its place, and will not while something is left in it.
                    self.fail_here("deleting", path, ErrorKind::DirectoryNotEmpty.into());
                }
                Ok(false) => {
                    // Things that are left alone are in it.
                    self.done.failed.push((path.clone(), None));
                }
                Err(error) => self.fail_here("deleting", path, error),
            },
            Step::MakeLocalFolder { path, id } => {
                let disk = self.disk(path);
                let made = disk::make_folder(&disk).and_then(|()| disk::look(&disk));
                match made {
                    Ok(Some(disk::Kind::Folder { inode })) => {
                        let base = Base::Folder { id: id.clone(), inode };
                        self.edits.push(Edit::Base { path: path.clone(), base, chunks: None });
                    }
                    Ok(_) => {}
                    Err(error) => self.fail_here("making", path, error),
                }
            }
            _ => {}
        }
    }

    /// Content, and what is only written down.
    async fn content(&mut self, steps: &[Step]) -> Result<(), Failure> {
        let (large, others): (Vec<_>, Vec<_>) =
            self.jobs(steps).into_iter().partition(|job| job.is_large);
        let (mut large, mut others) = (large.into_iter(), others.into_iter());
        let mut large_running = 0;
        let world = self.engine.world.clone();
        let mut running = FuturesUnordered::new();
        let (mut unwritten, mut written_at) = (0, world.now());
        loop {
            // When it is stopped, what has begun is let end, and written down: in a run that stays
            // it would go on beside the next round.
            while !self.done.stopped && running.len() < FILES_IN_FLIGHT {
                let next_large = if large_running < LARGE_IN_FLIGHT { large.next() } else { None };
                let Some(job) = next_large.or_else(|| others.next()) else { break };
                large_running += usize::from(job.is_large);
                running.push(world.spawn(async move { (job.is_large, (job.work)().await) }));
            }
            let due = WRITE_AFTER.saturating_sub(world.now().since(written_at));
            let ended = tokio::select! {
                ended = running.next() => ended,
                // A large file may take an hour, and what is in step by now is not to wait for it.
                () = world.sleep(due), if !self.edits.is_empty() => {
                    self.write().await?;
                    (unwritten, written_at) = (0, world.now());
                    continue;
                }
            };
            let Some(ended) = ended else { return Ok(()) };
            let Ok((was_large, results)) = ended else {
                let text = "a part of the work ended early: this is a bug";
                self.done.problems.push(Failure::new(Exit::Failed, text));
                self.done.stopped = true;
                continue;
            };
            large_running -= usize::from(was_large);
            unwritten += results.len();
            for (step, result) in results {
                self.take(&step, result);
            }
            if unwritten >= WRITE_EVERY || world.now().since(written_at) >= WRITE_AFTER {
                self.write().await?;
                (unwritten, written_at) = (0, world.now());
            }
        }
    }

    fn take(&mut self, step: &Step, result: Result<Moved, TransferError>) {
        let path = step.path();
        self.touch(step);
        if matches!(result, Ok(Moved::Up(_) | Moved::Down(..) | Moved::Marked)) {
            self.engine.did(step);
        }
        match result {
            Ok(Moved::Up(sent)) => self.took_up(step, *sent),
            Ok(Moved::Down(remote, fetched)) => {
                let executable = remote.executable.unwrap_or_default();
                let base = Base::File(BaseFile {
                    id: remote.id,
                    version_id: remote.version_id,
                    stamp: fetched.stamp,
                    executable,
                });
                let chunks = Some(fetched.chunks);
                self.edits.push(Edit::Own { path: path.to_owned(), noted: fetched.noted });
                self.edits.push(Edit::Base { path: path.to_owned(), base, chunks });
            }
            Ok(Moved::Marked) => self.adopt(path),
            Ok(Moved::Nothing) => {}
            Err(error) if matches!(step, Step::Upload { replaces: None, .. }) => {
                self.fail_anew(path, error);
            }
            Err(error) => self.fail(path, error),
        }
    }

    fn took_up(&mut self, step: &Step, sent: Sent) {
        let Step::Upload { path, stamp, executable, .. } = step else { return };
        self.engine.note_stuck(path, false);
        let base = Base::File(BaseFile {
            id: sent.file.id.clone(),
            version_id: sent.file.version_id.clone(),
            stamp: lasting(*stamp, self.round.seen),
            executable: *executable,
        });
        self.edits.push(Edit::Base { path: path.clone(), base, chunks: Some(sent.chunks) });
        self.feed.note(Item::File(sent.file));
    }

    fn jobs(&mut self, steps: &[Step]) -> Vec<Job> {
        let (mut jobs, mut small) = (Vec::new(), Batch::default());
        for step in steps {
            match step {
                Step::Upload { stamp, .. } if stamp.size <= SMALL_MAX => {
                    let Some(file) = self.small(step) else { continue };
                    if let Some(full) = small.push(step.clone(), file, stamp.size) {
                        jobs.push(self.batch(full));
                    }
                }
                Step::Upload { .. } => jobs.extend(self.large(step)),
                Step::Download { .. } => jobs.push(self.download(step)),
                Step::Adopt { path } => self.adopt(path),
                Step::MarkLocal { path, executable } => self.mark_local(path, *executable),
                Step::MarkRemote { id, executable, .. } => {
                    let client = self.engine.client.clone();
                    jobs.push(jobs::mark(client, step.clone(), id.clone(), *executable));
                }
                Step::Forget { path } => self.edits.push(Edit::Forget { path: path.clone() }),
                _ => {}
            }
        }
        if !small.files.is_empty() {
            jobs.push(self.batch(small.files));
        }
        jobs
    }

    fn source(&self, path: &str, stamp: Stamp, executable: bool) -> Source {
        Source { path: path.to_owned(), disk: self.disk(path), stamp, executable }
    }

    /// Both sides have it already: note how it looks here and there.
    fn adopt(&mut self, path: &str) {
        let remote = self.round.trees.remote.get(path);
        let base = match (self.round.scan.tree.get(path), remote) {
            (Some(Local::File(local)), Some(Remote::File(remote))) => Base::File(BaseFile {
                id: remote.id.clone(),
                version_id: remote.version_id.clone(),
                stamp: lasting(local.stamp, self.round.seen),
                executable: match remote.executable {
                    Some(there) if !self.round.habits.keeps_marks => there,
                    Some(_) | None => local.executable,
                },
            }),
            (Some(Local::Folder(inode)), Some(Remote::Folder(id))) => {
                Base::Folder { id: id.clone(), inode: *inode }
            }
            _ => return,
        };
        let chunks = self.round.known.get(path).cloned();
        self.engine.note_stuck(path, false);
        self.edits.push(Edit::Base { path: path.to_owned(), base, chunks });
    }

    fn mark_local(&mut self, path: &str, executable: bool) {
        if self.round.habits.keeps_marks
            && let Err(error) = disk::mark(&self.disk(path), executable)
        {
            return self.fail_here("marking", path, error);
        }
        if let Some(Local::File(file)) = self.round.scan.tree.get_mut(path) {
            file.executable = executable;
        }
        self.engine.did(&Step::MarkLocal { path: path.to_owned(), executable });
        self.adopt(path);
    }

    /// A small file goes into the folder that it is in, wherever that is by now: by its path alone
    /// the server would make a folder that somebody has just renamed once more.
    fn small(&mut self, step: &Step) -> Option<Small> {
        let Step::Upload { path, stamp, executable, replaces } = step else { return None };
        let Some(folder) = self.above(path) else {
            self.fail_anew(path, TransferError::NoFolder(path.clone()));
            return None;
        };
        let name = path.rsplit_once('/').map_or(path.as_str(), |(_, name)| name);
        Some(Small {
            source: self.source(path, *stamp, *executable),
            path: name.to_owned(),
            folder_id: Some(folder),
            replaces: replaces.as_ref().map(|old| (old.id.clone(), old.version_id.clone())),
        })
    }

    /// The id of the folder that `path` is in on the server; nothing if it could not be made.
    pub(crate) fn above(&self, path: &str) -> Option<String> {
        match path.rsplit_once('/') {
            Some((folder, _)) => self.round.folder_id(folder).map(str::to_owned),
            None => Some(self.pair.folder_id.clone().unwrap_or_else(|| ROOT.to_owned())),
        }
    }

    fn large(&mut self, step: &Step) -> Option<Job> {
        let Step::Upload { path, stamp, executable, replaces } = step else { return None };
        let Some(folder) = self.above(path) else {
            self.fail_anew(path, TransferError::NoFolder(path.clone()));
            return None;
        };
        let name = path.rsplit_once('/').map_or(path.as_str(), |(_, name)| name).to_owned();
        let replaces = replaces.as_ref().map(|old| (old.id.clone(), old.version_id.clone()));
        let source = self.source(path, *stamp, *executable);
        let share_id = self.pair.share_id.clone();
        let destination = Destination { share_id, folder_id: Some(folder), name, replaces };
        let (engine, state) = (self.engine.clone(), Arc::clone(&self.state));
        Some(jobs::large(engine, state, step.clone(), source, destination))
    }

    fn download(&self, step: &Step) -> Job {
        let (engine, state) = (self.engine.clone(), Arc::clone(&self.state));
        let over = self.round.scan.seen.get(step.path()).copied();
        let here =
            jobs::Target { root: self.pair.root.clone(), path: self.disk(step.path()), over };
        jobs::download(engine, state, step.clone(), here)
    }

    fn batch(&self, files: Vec<(Step, Small)>) -> Job {
        jobs::small(self.engine.clone(), self.pair.share_id.clone(), files)
    }
}

#[cfg(test)]
mod tests {
    use api_sync_core::{Stamp, Step};
    use node_base::Timestamp;

    use super::{lasting, names_changed};

    #[test]
    fn a_file_that_may_be_written_again_within_the_same_second_is_not_known_by_its_time() {
        let second = 1_000_000_000;
        for (modified, seen_ms, is_known) in [
            (50 * second, 50_900, false),
            (50 * second, 51_999, false),
            (50 * second, 52_000, true),
            // A time to come, as of a clock that was wrong, stays what it is.
            (50 * second, 49_000, true),
            (50 * second + 1, 50_900, true),
        ] {
            let stamp = Stamp { size: 3, modified, inode: 7 };
            let kept = lasting(stamp, Timestamp::from_millis(seen_ms));
            assert_eq!(kept == stamp, is_known, "{modified} at {seen_ms}");
        }
    }

    #[test]
    fn each_step_tells_which_names_it_changes_here() {
        let text = str::to_owned;
        let stamp = Stamp { size: 0, modified: 0, inode: 0 };
        let path = text("d/x");
        let (from, to) = (text("d/x"), text("e/y"));
        let cases: [(Step, &[&str]); 7] = [
            (Step::MoveLocal { from: from.clone(), to: to.clone() }, &["d/x", "e/y"]),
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
