//! Turns the steps that transfer content into jobs.

use std::collections::BTreeSet;
use std::sync::Arc;

use api_sync_core::{Base, BaseFile, Local, Original, Remote, Stamp, Step, folded, split};
use node_base::limits::BATCH_ITEMS_MAX;
use tokio::sync::watch;

use crate::failure::{Cause, Failure};
use crate::local::filter::IGNORE_FILE;
use crate::local::ignore_files;
use crate::local::index::CONFLICT_MARK;
use crate::reconcile::execute::Executor;
use crate::reconcile::execute::declare;
use crate::reconcile::execute::running::{JobContext, lasting};
use crate::state::Edit;
use crate::transfer::batch_download;
use crate::transfer::chunking::SMALL_MAX;
use crate::transfer::engine::{Engine, TransferError};
use crate::transfer::jobs::{self, Batch, Job};
use crate::transfer::upload::{Destination, Small, Source, fits_batch};

/// Adds the transfers of a plan to the run's progress.
pub(crate) fn announce(engine: &Engine, steps: &[Step]) {
    let files = steps.iter().filter(|step| is_transfer(step)).count();
    engine.count_planned(files as u64, steps.iter().map(volume).sum());
}

fn is_transfer(step: &Step) -> bool {
    matches!(step, Step::Download { .. } | Step::Upload { .. })
}

/// The bytes that a step transfers.
pub(crate) fn volume(step: &Step) -> u64 {
    match step {
        Step::Download { size, .. } => *size,
        Step::Upload { stamp, .. } => stamp.size,
        _ => 0,
    }
}

/// Whether a step downloads an ignore file that could not be read, which would fail every round.
fn is_oversized_ignore_file(step: &Step) -> bool {
    matches!(step, Step::Download { .. })
        && volume(step) > ignore_files::BYTES_MAX as u64
        && folded(split(step.path()).1) == folded(IGNORE_FILE)
}

impl Executor<'_> {
    /// Creates `folders`, and performs the transfers and the steps that only change the base.
    pub(crate) async fn content(
        &mut self,
        folders: &[Step],
        steps: &[Step],
    ) -> Result<(), Failure> {
        let first_job = self.transfers.begin_plan(steps.len());
        let started = self.start(folders, steps).await;
        started.and(self.finish(first_job).await)?;
        if self.engine.world.is_stopping() {
            return Err(Cause::Interrupted.into());
        }
        Ok(())
    }

    /// Creates the folders and queues the transfers. After a failure, those that wait are dropped.
    pub(crate) async fn start(&mut self, folders: &[Step], steps: &[Step]) -> Result<(), Failure> {
        let started = self.queue_all(folders, steps).await;
        if started.is_err() || self.done.stopped {
            self.transfers.drop_waiting();
        }
        started
    }

    /// Creates the folders, and queues each transfer as early as it can start.
    async fn queue_all(&mut self, folders: &[Step], steps: &[Step]) -> Result<(), Failure> {
        let (allow_writes, may_write) = watch::channel(false);
        let mut waiting = self.queue_download_batches(steps, &may_write);
        // Small files go first. Those of batches keep their order.
        waiting.sort_by_key(|step| Some(volume(step)).filter(|size| !fits_batch(*size, true)));
        let is_remote = |step: &Step| matches!(step, Step::MakeRemoteFolder { .. });
        let mut missing: BTreeSet<&str> =
            folders.iter().filter(|step| is_remote(step)).map(Step::path).collect();
        let runs = folders.chunk_by(|a, b| is_remote(a) == is_remote(b));
        for batch in runs.flat_map(|run| run.chunks(BATCH_ITEMS_MAX)) {
            if !is_remote(&batch[0]) {
                self.perform_all(batch).await?;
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
            if !missing.is_empty() && self.round.origins.writes.is_empty() {
                // The original of a conflict copy may be one of the missing folders.
                let ready = Vec::from_iter(waiting.extract_if(.., |step| {
                    matches!(step, Step::Upload { .. })
                        && !missing.contains(split(step.path()).0)
                        && !self.round.origins.conflicts.contains_key(step.path())
                }));
                self.queue_steps(ready.into_iter());
            }
        }
        for step in waiting.extract_if(.., |it| is_oversized_ignore_file(it)) {
            self.fail_here("reading", step.path(), std::io::Error::other(ignore_files::TOO_LARGE));
        }
        let singles: Vec<&Step> =
            waiting.extract_if(.., |it| matches!(it, Step::Download { .. })).collect();
        let downloads: Vec<JobContext> = singles.iter().map(|step| self.context(&[step])).collect();
        self.store_intents(self.local_intents(waiting.iter().copied())).await?;
        self.write().await?;
        let refused = self.declare(steps).await?;
        if !self.done.stopped {
            allow_writes.send_replace(true);
            self.queue_steps(waiting.into_iter().filter(|it| !refused.contains(it.path())));
            for context in downloads {
                let ((step, target), state) = (context.files[0].clone(), Arc::clone(&self.state));
                self.transfers.push(context, |engine| jobs::download(engine, state, step, target));
            }
        }
        self.close_intents();
        Ok(())
    }

    /// Prepares a job. The intents of its downloads need no commit before that of its parts.
    fn context(&self, steps: &[&Step]) -> JobContext {
        let (intent_key, seen) = (self.state.new_intent_key(), self.round.seen);
        let intents = self.local_intents(steps.iter().copied());
        if !intents.is_empty() {
            self.state.queue([Edit::intents(intent_key, seen.millis(), intents)]);
        }
        let files = steps.iter().map(|step| ((*step).clone(), self.target(step))).collect();
        JobContext { files, intent_key, seen, on_success: None }
    }

    /// Declares the origins of the uploads. Returns the paths that must not be uploaded.
    async fn declare(&mut self, steps: &[Step]) -> Result<BTreeSet<String>, Failure> {
        let uploads = || steps.iter().filter(|step| matches!(step, Step::Upload { .. }));
        let origins = uploads().filter_map(|it| self.round.origins.writes.get_key_value(it.path()));
        let origins = origins.map(|(path, all)| (path.clone(), all.clone())).collect();
        let mut refused = declare::send(self, origins).await?;
        let paths = refused.keys().cloned().collect();
        for step in uploads() {
            if let Some(error) = refused.remove(step.path()) {
                self.done.fail_step(step, error);
            }
        }
        Ok(paths)
    }

    /// Records results until the jobs from `first_job` on end, or are left to the background.
    async fn finish(&mut self, first_job: u64) -> Result<(), Failure> {
        self.stage();
        while self.transfers.wait_for_plan(first_job).await? {}
        for (step, error) in std::mem::take(&mut self.transfers.failed) {
            self.done.fail_step(&step, error);
        }
        Ok(())
    }

    /// Queues the downloads that travel in batches. Returns all other steps.
    fn queue_download_batches<'s>(
        &mut self,
        steps: &'s [Step],
        may_write: &watch::Receiver<bool>,
    ) -> Vec<&'s Step> {
        let new_max = if self.is_mostly_new(steps) { batch_download::FILE_MAX } else { SMALL_MAX };
        let (batched, others): (Vec<&Step>, Vec<&Step>) = steps.iter().partition(|step| {
            let Step::Download { size, over, executable: Some(_), .. } = step else { return false };
            *size <= if over.is_none() { new_max } else { SMALL_MAX }
        });
        for batch in batch_download::batches(self.engine, batched, |step| volume(step)) {
            let (context, state) = (self.context(&batch), Arc::clone(&self.state));
            let (files, may_write) = (context.files.clone(), may_write.clone());
            self.transfers
                .push(context, |engine| jobs::download_batch(engine, state, files, may_write));
        }
        others
    }

    fn queue_steps<'s>(&mut self, steps: impl Iterator<Item = &'s Step>) {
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
                        self.queue_batch(full);
                    }
                }
                Step::Upload { .. } => {
                    if let Some(job) = self.single(step, original) {
                        let context = self.context(&[step]);
                        self.transfers.push(context, job);
                    }
                }
                Step::Adopt { path } => self.edits.extend(self.adoption(path)),
                Step::MarkLocal { path, executable } => self.mark_local(path, *executable),
                Step::MarkRemote { path, id, executable } => {
                    // Beside a download, the local file is not the server's version yet.
                    let trees = &self.round.trees;
                    let is_current = matches!(
                        (trees.base.get(path), trees.remote.get(path)),
                        (Some(Base::File(was)), Some(Remote::File(now)))
                            if was.version_id == now.version_id
                    );
                    let on_success = self.adoption(path).filter(|_| is_current);
                    let context = JobContext { on_success, ..self.context(&[step]) };
                    self.transfers.push(context, |engine| {
                        jobs::set_executable(engine.client, step.clone(), id.clone(), *executable)
                    });
                }
                Step::Forget { path } => self.edits.push(Edit::Forget { path: path.clone() }),
                _ => {}
            }
        }
        if !small.files.is_empty() {
            self.queue_batch(small.files);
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

    /// Returns the item that a conflict copy lost its name to, unless that could not be created.
    fn original(&self, step: &Step) -> Option<Original> {
        let original = self.round.origins.conflicts.get(step.path())?;
        let path = api_sync_core::join(split(step.path()).0, &original.name);
        self.round.trees.remote.contains_key(&path).then(|| original.clone())
    }

    fn source(&self, path: &str, stamp: Stamp, executable: bool) -> Source {
        Source { path: path.to_owned(), disk: self.disk(path), stamp, executable, modified: None }
    }

    /// Returns the base entry for an item that both sides have.
    fn adoption(&self, path: &str) -> Option<Edit> {
        let remote = self.round.trees.remote.get(path);
        let base = match (self.round.scan.tree.get(path), remote) {
            (Some(Local::File(local)), Some(Remote::File(remote))) => Base::File(BaseFile {
                id: remote.id.clone(),
                version_id: remote.version_id.clone(),
                stamp: lasting(local.stamp, self.round.seen),
                executable: match remote.executable {
                    Some(there) if !self.round.capabilities.keeps_marks => there,
                    Some(_) | None => local.executable,
                },
            }),
            (Some(Local::Folder(inode)), Some(Remote::Folder(id))) => {
                Base::Folder { id: id.clone(), inode: *inode }
            }
            _ => return None,
        };
        let chunks = self.round.known.get(path).cloned();
        Some(Edit::Base { path: path.to_owned(), base, chunks })
    }

    fn mark_local(&mut self, path: &str, executable: bool) {
        if self.round.capabilities.keeps_marks
            && let Err(error) = self.pair.host.set_executable(&self.disk(path), executable)
        {
            return self.fail_here("changing the mode of", path, error);
        }
        if let Some(Local::File(file)) = self.round.scan.tree.get_mut(path) {
            file.executable = executable;
        }
        self.engine.did(&Step::MarkLocal { path: path.to_owned(), executable });
        self.edits.extend(self.adoption(path));
    }

    /// Addresses the file by its folder's id. By path, it would recreate a folder just renamed.
    fn small(&mut self, step: &Step) -> Option<Small> {
        let Step::Upload { path, stamp, executable, replaces } = step else { return None };
        let Some(folder) = self.above(path) else {
            self.done.fail_step(step, TransferError::NoFolder(path.clone()));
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
    fn single(
        &mut self,
        step: &Step,
        original: Option<Original>,
    ) -> Option<impl FnOnce(Engine) -> Job + use<>> {
        let Step::Upload { path, stamp, executable, replaces } = step else { return None };
        let Some(folder) = self.above(path) else {
            self.done.fail_step(step, TransferError::NoFolder(path.clone()));
            return None;
        };
        let name = path.rsplit_once('/').map_or(path.as_str(), |(_, name)| name).to_owned();
        let replaces = replaces.as_ref().map(|old| (old.id.clone(), old.version_id.clone()));
        let source = self.source(path, *stamp, *executable);
        let share_id = self.pair.device.share_id.clone();
        let destination = Destination { share_id, folder_id: Some(folder), name, replaces };
        let state = Arc::clone(&self.state);
        let (device, step) = (self.pair.device.clone(), step.clone());
        Some(move |engine| match original {
            Some(original) => jobs::copy(engine, device, step, (source, destination), original),
            None => jobs::large(engine, state, step, source, destination),
        })
    }

    /// Finds the latest conflict copy that this device made of `path`, by its name.
    fn earlier_copy(&self, path: &str) -> Option<String> {
        path.match_indices('.').map(|(end, _)| end).chain([path.len()]).find_map(|end| {
            let (stem, extension) = path.split_at(end);
            let start = format!("{stem}{CONFLICT_MARK}{} ", self.pair.device.name);
            let later = self.round.scan.seen.range(start.clone()..).map(|it| it.0);
            let copies = later.take_while(|it| it.starts_with(&start));
            let ending = format!("){extension}");
            copies.filter(|it| it.ends_with(&ending)).last().cloned()
        })
    }

    fn target(&self, step: &Step) -> jobs::Target {
        let over = self.round.scan.seen.get(step.path()).copied();
        let is_replaced = |it: &String| over.is_none() && self.round.scan.seen.contains_key(it);
        let copy = self.engine.find_copy(step.path()).or_else(|| self.earlier_copy(step.path()));
        let copy = copy.filter(is_replaced).map(|it| self.disk(&it));
        let copy = self.round.templates.get(step.path()).cloned().or(copy);
        jobs::Target { root: self.pair.root.clone(), path: self.disk(step.path()), over, copy }
    }

    fn queue_batch(&mut self, files: Vec<(Step, Small)>) {
        let context = self.context(&Vec::from_iter(files.iter().map(|(step, _)| step)));
        let share_id = self.pair.device.share_id.clone();
        self.transfers.push(context, |engine| jobs::small(engine, share_id, files));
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
            // A time in the future, as from a wrong clock, is kept.
            (50 * second, 49_000, true),
            (50 * second + 1, 50_900, true),
        ] {
            let stamp = Stamp { size: 3, modified, inode: Inode::default() };
            let kept = lasting(stamp, Timestamp::from_millis(seen_ms));
            assert_eq!(kept == stamp, is_known, "{modified} at {seen_ms}");
        }
    }
}
