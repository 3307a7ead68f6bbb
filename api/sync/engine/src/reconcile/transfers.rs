//! Executes the steps that transfer content, many at a time, and records their results.

use std::collections::BTreeSet;
use std::sync::Arc;

use api_sync_core::{Base, BaseFile, Local, Remote, Stamp, Step, join, split};
use node_base::limits::BATCH_ITEMS_MAX;
use node_base::{Duration, Timestamp};
use tokio::sync::watch;

use crate::failure::{Cause, Failure};
use crate::local::index::CONFLICT_MARK;
use crate::reconcile::execute::Executor;
use crate::reconcile::protection::Origin;
use crate::reconcile::{declare, recover};
use crate::state::Edit;
use crate::transfer::batch_download;
use crate::transfer::conflict_copy::Original;
use crate::transfer::cutting::SMALL_MAX;
use crate::transfer::engine::{Engine, TransferError};
use crate::transfer::jobs::{self, Batch, Job, Moved};
use crate::transfer::queue::Queue;
use crate::transfer::upload::{Destination, Sent, Small, Source, fits_batch};

/// After so many uploads, their rows of the change feed are fetched ahead of the next pull.
const READ_AHEAD_EVERY: usize = 2_000;
/// Results that are written down together, and how long they may wait: a file that is in step and
/// not known to be would come back after a deletion, and be taken for another one after an edit.
const WRITE_EVERY: usize = 2_048;
const WRITE_AFTER: Duration = Duration::from_secs(2);

/// Adds the transfers of a plan to the run's progress.
pub(super) fn announce(engine: &Engine, steps: &[Step]) {
    let files = steps.iter().filter(|step| is_transfer(step)).count();
    engine.count_planned(files as u64, steps.iter().map(volume).sum());
}

fn is_transfer(step: &Step) -> bool {
    matches!(step, Step::Download { .. } | Step::Upload { .. })
}

/// The bytes that a step transfers.
pub(super) fn volume(step: &Step) -> u64 {
    match step {
        Step::Download { size, .. } => *size,
        Step::Upload { stamp, .. } => stamp.size,
        _ => 0,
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

/// Whether a step is an upload that does not depend on the folders that the server still lacks.
fn is_ready_upload(step: &Step, missing: &BTreeSet<&str>) -> bool {
    let (folder, name) = split(step.path());
    // The original of a conflict copy may be one of those folders.
    matches!(step, Step::Upload { .. })
        && !missing.contains(folder)
        && !name.contains(CONFLICT_MARK)
}

impl Executor<'_> {
    /// Creates `folders`, and performs the transfers and the steps that only change the base.
    pub(super) async fn content(
        &mut self,
        folders: &[Step],
        steps: &[Step],
    ) -> Result<(), Failure> {
        let mut queue = Queue::new(self.engine.world.clone());
        let started = self.start(&queue, folders, steps).await;
        if started.is_err() || self.done.stopped {
            queue.stop();
        }
        // Running jobs must end and be recorded: in watch mode they would overlap the next round.
        let finished = self.finish(&mut queue).await;
        self.engine.pipeline.release();
        started.and(finished)?;
        // Later steps rely on these, and a cancelled download may be in place without a record.
        if self.engine.world.is_stopping() {
            return Err(Cause::Interrupted.into());
        }
        if steps.iter().any(|step| matches!(step, Step::Download { .. })) {
            self.edits.push(Edit::Downloads(Vec::new()));
        }
        Ok(())
    }

    /// Creates the folders, and queues each transfer as early as it can start.
    async fn start(
        &mut self,
        queue: &Queue,
        folders: &[Step],
        steps: &[Step],
    ) -> Result<(), Failure> {
        let (allow_writes, may_write) = watch::channel(false);
        let mut waiting = self.queue_download_batches(queue, steps, &may_write);
        let is_remote = |step: &Step| matches!(step, Step::MakeRemoteFolder { .. });
        let mut missing: BTreeSet<&str> =
            folders.iter().filter(|step| is_remote(step)).map(Step::path).collect();
        let runs = folders.chunk_by(|a, b| is_remote(a) == is_remote(b));
        for batch in runs.flat_map(|run| run.chunks(BATCH_ITEMS_MAX)) {
            if !is_remote(&batch[0]) {
                batch.iter().for_each(|step| self.perform(step));
                continue;
            }
            self.on_server(batch).await?;
            if self.done.stopped {
                return Ok(());
            }
            for step in batch {
                missing.remove(step.path());
            }
            // Otherwise all origins are declared before the first upload.
            if !missing.is_empty() && self.round.protection.writes.is_empty() {
                let ready = waiting.extract_if(.., |step| is_ready_upload(step, &missing));
                self.queue_steps(queue, ready);
            }
        }
        let planned = recover::planned(steps);
        if !planned.is_empty() || !folders.is_empty() {
            self.edits.extend((!planned.is_empty()).then_some(Edit::Downloads(planned)));
            self.edits.extend(self.replacements.changes());
            self.write().await?;
        }
        let refused = self.declare(steps).await?;
        if !self.done.stopped {
            allow_writes.send_replace(true);
            self.queue_steps(queue, waiting.into_iter().filter(|it| !refused.contains(it.path())));
        }
        Ok(())
    }

    /// Declares the origins of the uploads. Returns the paths that must not be uploaded.
    async fn declare(&mut self, steps: &[Step]) -> Result<BTreeSet<String>, Failure> {
        let uploads = || steps.iter().filter(|step| matches!(step, Step::Upload { .. }));
        // Every release gives the copy of a conflicting edit the permissions of its original.
        let is_edit = |step| self.original(step).is_some_and(|it| it.base_version_id.is_some());
        let origins = uploads().filter_map(|step| {
            let origins = self.round.protection.writes.get(step.path())?;
            (!is_edit(step)).then(|| (step.path().to_owned(), origins.clone()))
        });
        let origins = origins.collect();
        let mut refused = declare::send(self, origins).await?;
        let paths = refused.keys().cloned().collect();
        for step in uploads() {
            if let Some(error) = refused.remove(step.path()) {
                self.fail_sending(step, error);
            }
        }
        Ok(paths)
    }

    /// Records results until the queue is empty.
    async fn finish(&mut self, queue: &mut Queue) -> Result<(), Failure> {
        let world = self.engine.world.clone();
        let (mut unwritten, mut written_at, mut uploads) = (0, world.now(), 0);
        loop {
            let due = WRITE_AFTER.saturating_sub(world.now().since(written_at));
            let ended = tokio::select! {
                biased;
                ended = queue.next() => ended,
                // A large file may take an hour, and what is in step by now is not to wait for it.
                () = world.sleep(due), if !self.edits.is_empty() => {
                    self.write().await?;
                    (unwritten, written_at) = (0, world.now());
                    continue;
                }
            };
            let Some(ended) = ended else { return Ok(()) };
            let Ok(results) = ended else {
                self.done.problems.push(Cause::TransferPanicked.into());
                self.done.stopped = true;
                continue;
            };
            for (step, result) in results {
                if matches!(result, Ok(Moved::Deferred)) {
                    queue.push(self.download(&step));
                } else {
                    unwritten += 1;
                    uploads += usize::from(matches!(result, Ok(Moved::Up(_))));
                    self.take(&step, result);
                }
            }
            if uploads >= READ_AHEAD_EVERY {
                uploads = 0;
                self.feed.read_ahead(&world, &self.engine.client, self.state.cursor()?);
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
        if is_transfer(step) {
            self.engine.count_ended();
        }
        if matches!(result, Ok(Moved::Up(_) | Moved::Copy(_) | Moved::Down(..) | Moved::Marked)) {
            self.engine.did(step);
        }
        match result {
            Ok(Moved::Up(sent)) => self.took_up(step, path, *sent),
            Ok(Moved::Copy(sent)) => {
                if let Err(error) = self.took_copy(step, sent) {
                    self.fail_here("moving", path, error);
                }
            }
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
            Ok(Moved::Nothing | Moved::Deferred) => {}
            Err(error) if matches!(step, Step::Download { .. }) => self.fail(path, error),
            Err(error) => self.fail_sending(step, error),
        }
    }

    /// Gives a conflict copy the name that the server chose, or removes it if the original has the
    /// same content.
    fn took_copy(&mut self, step: &Step, sent: Option<Box<Sent>>) -> std::io::Result<()> {
        let from = step.path();
        let Some(sent) = sent else { return self.remove_file(from).map(drop) };
        let to = join(split(from).0, &sent.name);
        if to != from {
            self.pair.host.shift(&self.disk(from), &self.disk(&to))?;
            self.round.scan.moved(from, &to);
            self.engine.rename_copy(from, &to);
            self.touch(&Step::KeepBeside { from: from.to_owned(), to: to.clone() });
        }
        self.took_up(step, &to, *sent);
        Ok(())
    }

    /// Records an uploaded file, which is now at `path`.
    fn took_up(&mut self, step: &Step, path: &str, sent: Sent) {
        let Step::Upload { stamp, executable, .. } = step else { return };
        self.replacements.sent(step.path());
        let base = Base::File(BaseFile {
            id: sent.file.id.clone(),
            version_id: sent.file.version_id.clone(),
            stamp: lasting(*stamp, self.round.seen),
            executable: *executable,
        });
        self.edits.push(Edit::Base { path: path.to_owned(), base, chunks: Some(sent.chunks) });
        self.feed.note_upload(sent.folder_id, sent.name, sent.file);
    }

    /// Queues the downloads that travel in batches. Returns all other steps.
    fn queue_download_batches<'s>(
        &self,
        queue: &Queue,
        steps: &'s [Step],
        may_write: &watch::Receiver<bool>,
    ) -> Vec<&'s Step> {
        let new_max = if self.is_mostly_new(steps) { batch_download::FILE_MAX } else { SMALL_MAX };
        let (batched, others): (Vec<&Step>, Vec<&Step>) = steps.iter().partition(|step| {
            let Step::Download { size, over, executable: Some(_), .. } = step else { return false };
            *size <= if over.is_none() { new_max } else { SMALL_MAX }
        });
        for batch in batch_download::batches(self.engine, batched, |step| volume(step)) {
            let files = batch.into_iter().map(|step| (step.clone(), self.target(step))).collect();
            let (engine, state) = (self.engine.clone(), Arc::clone(&self.state));
            queue.push(jobs::download_batch(engine, state, files, may_write.clone()));
        }
        others
    }

    fn queue_steps<'s>(&mut self, queue: &Queue, steps: impl Iterator<Item = &'s Step>) {
        let mut small = Batch::default();
        for step in steps {
            let original = self.original(step);
            match step {
                Step::Upload { stamp, replaces, .. }
                    if fits_batch(stamp.size, replaces.is_none()) && original.is_none() =>
                {
                    let Some(file) = self.small(step) else { continue };
                    if let Some(full) =
                        small.push(step.clone(), file, stamp.size, &self.engine.client)
                    {
                        queue.push(self.batch(full));
                    }
                }
                Step::Upload { .. } => {
                    if let Some(job) = self.single(step, original) {
                        queue.push(job);
                    }
                }
                Step::Download { .. } => queue.push(self.download(step)),
                Step::Adopt { path } => self.adopt(path),
                Step::MarkLocal { path, executable } => self.mark_local(path, *executable),
                Step::MarkRemote { id, executable, .. } => {
                    let client = self.engine.client.clone();
                    queue.push(jobs::mark(client, step.clone(), id.clone(), *executable));
                }
                Step::Forget { path } => self.edits.push(Edit::Forget { path: path.clone() }),
                _ => {}
            }
        }
        if !small.files.is_empty() {
            queue.push(self.batch(small.files));
        }
    }

    /// Whether the downloads are much larger than what is synced already. Then few of their chunks
    /// can be copied from local files, and looking for them is not worth a request for each file.
    fn is_mostly_new(&self, steps: &[Step]) -> bool {
        let downloads = steps.iter().filter(|step| matches!(step, Step::Download { .. }));
        let planned = downloads.map(volume).fold(0, u64::saturating_add);
        planned > 0
            && (self.round.is_sliced || !self.state.holds_bytes(planned / 4).unwrap_or(true))
    }

    /// The item that a new file lost its name to, if it is a conflict copy made by this device. The
    /// name alone tells, so this also holds after a crash or a refused upload.
    fn original(&self, step: &Step) -> Option<Original> {
        let Step::Upload { path, replaces: None, .. } = step else { return None };
        let (folder, name) = split(path);
        let (stem, rest) = name.rsplit_once(CONFLICT_MARK)?;
        let rest = rest.strip_prefix(&self.pair.device.name)?.strip_prefix(' ')?;
        let name = format!("{stem}{}", rest.split_once(')')?.1);
        let origins = self.round.protection.writes.get(path).map_or(&[][..], Vec::as_slice);
        let path = join(folder, &name);
        let remote = self.round.trees.remote.get(&path)?;
        // The server chooses the name of a copy, so a declaration of other origins would miss it.
        let is_original = |origin: &Origin| origin.ids.first().is_some_and(|id| id == remote.id());
        if !origins.iter().all(is_original) {
            return None;
        }
        let Remote::File(file) = remote else {
            return Some(Original { name, file: None, base_version_id: None });
        };
        let synced = match self.round.trees.base.get(&path) {
            Some(Base::File(base)) if base.id == file.id => Some(&base.version_id),
            _ => None,
        };
        // After a restore, the server may not know the recorded version.
        let recorded = origins.iter().filter_map(|it| synced.and(it.version_id.as_ref()));
        let base_version_id =
            synced.into_iter().chain(recorded).find(|id| **id != file.version_id).cloned();
        Some(Original { name, file: Some(file.clone()), base_version_id })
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
        self.edits.push(Edit::Base { path: path.to_owned(), base, chunks });
    }

    fn mark_local(&mut self, path: &str, executable: bool) {
        if self.round.habits.keeps_marks
            && let Err(error) = self.pair.host.mark(&self.disk(path), executable)
        {
            return self.fail_here("changing the mode of", path, error);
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
            self.fail_sending(step, TransferError::NoFolder(path.clone()));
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

    /// An upload with a session of its own: a large file, or a conflict copy.
    fn single(&mut self, step: &Step, original: Option<Original>) -> Option<Job> {
        let Step::Upload { path, stamp, executable, replaces } = step else { return None };
        let Some(folder) = self.above(path) else {
            self.fail_sending(step, TransferError::NoFolder(path.clone()));
            return None;
        };
        let name = path.rsplit_once('/').map_or(path.as_str(), |(_, name)| name).to_owned();
        let replaces = replaces.as_ref().map(|old| (old.id.clone(), old.version_id.clone()));
        let source = self.source(path, *stamp, *executable);
        let share_id = self.pair.device.share_id.clone();
        let destination = Destination { share_id, folder_id: Some(folder), name, replaces };
        let (engine, state) = (self.engine.clone(), Arc::clone(&self.state));
        let (device, step) = (self.pair.device.clone(), step.clone());
        Some(match original {
            Some(original) => jobs::copy(engine, device, step, (source, destination), original),
            None => jobs::large(engine, state, step, source, destination),
        })
    }

    fn download(&self, step: &Step) -> Job {
        let (engine, state) = (self.engine.clone(), Arc::clone(&self.state));
        jobs::download(engine, state, step.clone(), self.target(step))
    }

    fn target(&self, step: &Step) -> jobs::Target {
        let over = self.round.scan.seen.get(step.path()).copied();
        jobs::Target { root: self.pair.root.clone(), path: self.disk(step.path()), over }
    }

    fn batch(&self, files: Vec<(Step, Small)>) -> Job {
        jobs::small(self.engine.clone(), self.pair.device.share_id.clone(), files)
    }
}

#[cfg(test)]
mod tests {
    use api_sync_core::{Inode, Stamp};
    use node_base::Timestamp;

    use super::lasting;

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
            let stamp = Stamp { size: 3, modified, inode: Inode::default() };
            let kept = lasting(stamp, Timestamp::from_millis(seen_ms));
            assert_eq!(kept == stamp, is_known, "{modified} at {seen_ms}");
        }
    }
}
