//! Uploads a group of files. Each round sends the next version of every file that has one left.

use std::collections::BTreeMap;

use api_sync_engine::copy::send::{Sessions, batches};
use api_sync_engine::local::disk::{self, Reader};
use api_sync_engine::transfer::engine::TransferError;
use api_sync_engine::transfer::upload::{self, Destination, LARGE_MIN, Sent, Small, Source};
use api_sync_engine::{Exit, Failure};
use api_types::v1::conflicts::Strategy;
use futures_util::future::{try_join, try_join_all};
use futures_util::{StreamExt, TryStreamExt, stream};
use node_base::Timestamp;

use super::files::{Job, bytes_of};
use super::rows::{Entry, Step};
use super::{REQUESTS_IN_FLIGHT, Tree};
use crate::content::Wanted;
use crate::findings::FindingKind;
use crate::journal::Kind;

/// How often a file is tried while either side keeps changing it.
const ATTEMPTS_MAX: u32 = 4;
/// Some file systems store times in steps of two seconds.
const TIME_TOLERANCE_MS: u64 = 2_000;

impl Tree<'_> {
    pub(super) async fn send_group(&self, mut jobs: Vec<Job>) -> Result<(), Failure> {
        let mut wanted = Vec::new();
        for job in &mut jobs {
            for (location, step) in job.locations.drain(..).zip(&job.steps) {
                wanted.push(Wanted { location, size: step.mark.0, shown: job.spot.name.clone() });
            }
        }
        if self.is_dry {
            return Box::pin(self.rehearse(jobs, wanted)).await;
        }
        let mut staged = Box::pin(self.pass.content.stage(wanted)).await;
        let mut sources = std::mem::take(&mut staged.files).into_iter();
        let (mut ready, mut is_amended) = (Vec::new(), false);
        for mut job in jobs {
            let own = sources.by_ref().take(job.steps.len()).collect();
            let before: Vec<_> =
                job.steps.iter().map(|it| (it.sent, it.current.is_some())).collect();
            if !self.attach(&mut job, own)? {
                self.drop_intent(&job.id)?;
                continue;
            }
            if job.steps.iter().map(|it| (it.sent, it.current.is_some())).ne(before) {
                self.intend(&job.id, &job.intent())?;
                is_amended = true;
            }
            ready.push(job);
        }
        if is_amended {
            self.pass.commit().await?;
        }
        let (known, mut jobs): (Vec<_>, Vec<_>) =
            ready.into_iter().partition(|it| it.entry.is_some());
        let reviews = stream::iter(known).map(|job| Box::pin(self.review(job)));
        let reviewed: Vec<_> = reviews.buffered(REQUESTS_IN_FLIGHT).try_collect().await?;
        jobs.extend(reviewed.into_iter().flatten());
        while !jobs.is_empty() {
            jobs = Box::pin(self.send_round(jobs)).await?;
        }
        drop(staged);
        Ok(())
    }

    /// Reports what the uploads would find, and counts them.
    async fn rehearse(&self, jobs: Vec<Job>, wanted: Vec<Wanted>) -> Result<(), Failure> {
        let mut checks = self.pass.content.check(wanted).await.into_iter();
        for mut job in jobs {
            let own = checks.by_ref().take(job.steps.len()).collect();
            if self.drop_unreadable(&mut job, own)?.is_none() {
                continue;
            }
            if let Some(job) = Box::pin(self.review(job)).await? {
                self.pass.count("files", 1);
                self.pass.count("versions", job.steps.len() as u64 - 1);
                self.pass.count("bytes", bytes_of(&job.steps));
            }
        }
        Ok(())
    }

    /// Removes the earlier versions that cannot be read. Returns the others' results, or `None` if
    /// the current content cannot be read: an old version must not pass for it.
    fn drop_unreadable<T>(
        &self,
        job: &mut Job,
        results: Vec<Result<T, Failure>>,
    ) -> Result<Option<Vec<T>>, Failure> {
        if let Some(Err(failure)) = results.last() {
            // Whatever the source answers concerns this file, and does not end the pass.
            let failure = Failure { exit: Exit::Failed, status: None, ..failure.clone() };
            return self.fail(&job.id, failure).map(|()| None);
        }
        let mut readable = Vec::new();
        for (step, result) in std::mem::take(&mut job.steps).into_iter().zip(results) {
            match result {
                Ok(value) => {
                    job.steps.push(step);
                    readable.push(value);
                }
                // A later pass could not put it before the current version.
                Err(failure) if failure.exit == Exit::Unavailable => {
                    let failure = Failure { exit: Exit::Failed, status: None, ..failure };
                    return self.fail(&job.id, failure).map(|()| None);
                }
                Err(failure) => self.leave_version(&job.id, &step, &failure),
            }
        }
        Ok(Some(readable))
    }

    fn leave_version(&self, id: &str, step: &Step, failure: &Failure) {
        let time = Timestamp::from_millis(step.mark.1);
        let detail = format!("its version of {time} cannot be read: {}", failure.line());
        self.report(FindingKind::LeftBehind, id, detail);
    }

    /// Gives a job its staged content. Returns whether it can be sent.
    fn attach(
        &self,
        job: &mut Job,
        mut staged: Vec<Result<Source, Failure>>,
    ) -> Result<bool, Failure> {
        if let [_, .., last] = staged.as_mut_slice()
            && let Ok(source) = &*last
            && let Err(error) = Reader::open(&self.pass.engine.host, &source.disk)
        {
            *last = Err(Failure::file("reading", &source.disk, &error));
        }
        let Some(sources) = self.drop_unreadable(job, staged)? else { return Ok(false) };
        job.sources = sources;
        (0..job.steps.len()).for_each(|at| self.adapt(job, at));
        Ok(true)
    }

    /// Makes a step describe its local file, which may have changed since the export.
    fn adapt(&self, job: &mut Job, at: usize) {
        let (step, source) = (&mut job.steps[at], &mut job.sources[at]);
        let on_disk = disk::modified_at(&source.stamp).millis();
        let is_in_place = self.pass.content.is_in_place();
        if source.stamp.size != step.sent.0 {
            let (size, listed) = (source.stamp.size, step.mark.0);
            let detail = format!(
                "the source has {size} bytes, and the manifest says {listed}; it was imported as \
                 it is now"
            );
            self.report(FindingKind::Changed, &job.id, detail);
            let is_newer = is_in_place && on_disk > self.pass.header.created_at.0.millis();
            step.sent = (size, if is_newer { on_disk } else { step.mark.1 });
        }
        // Another file may have taken its path, so the next pass compares the content. A known
        // file is being compared now, which ends the doubt about a time or a size that is off.
        let is_off = step.sent != step.mark
            || (is_in_place && on_disk.abs_diff(step.mark.1) > TIME_TOLERANCE_MS);
        let was_in_doubt = job
            .entry
            .as_ref()
            .and_then(|it| it.content.as_ref())
            .is_some_and(|it| it.is_in_doubt_about(step.mark));
        if is_off && !was_in_doubt {
            step.current = None;
        }
        source.modified = Some(Timestamp::from_millis(step.sent.1));
        source.executable = job.fingerprint.is_executable;
    }

    /// Returns the jobs that have more to send.
    async fn send_round(&self, jobs: Vec<Job>) -> Result<Vec<Job>, Failure> {
        let size = |job: &Job| job.sources[0].stamp.size;
        let (mut small, mut single) = (BTreeMap::<String, Vec<Job>>::new(), Vec::new());
        for job in jobs {
            match upload::fits_batch(size(&job), job.entry.is_none()) {
                true => small.entry(job.share_id.clone()).or_default().push(job),
                false => single.push(job),
            }
        }
        let small = small.into_values().flat_map(|jobs| batches(jobs, size));
        let small = try_join_all(small.map(|batch| Box::pin(self.send_batch(batch))));
        let single = try_join_all(single.into_iter().map(|job| Box::pin(self.send_single(job))));
        let (small, single) = try_join(small, single).await?;
        Ok(small.into_iter().flatten().chain(single.into_iter().flatten()).collect())
    }

    async fn send_batch(&self, jobs: Vec<Job>) -> Result<Vec<Job>, Failure> {
        let small = |job: &Job| {
            let Destination { folder_id, name, replaces, .. } = destination(job);
            Small { source: job.sources[0].clone(), path: name, folder_id, replaces }
        };
        let (engine, files) = (&self.pass.engine, jobs.iter().map(small).collect());
        let results = match upload::send_small(engine, &jobs[0].share_id, files).await {
            Ok(results) => results,
            // The intents stay, because the server may have executed the request.
            Err(error) => {
                let failure = Failure::from(error);
                jobs.iter().try_for_each(|job| self.fail(&job.id, failure.clone()))?;
                return Ok(Vec::new());
            }
        };
        self.discard_conflicts(engine.take_raised()).await?;
        let mut remaining = Vec::new();
        for (job, result) in jobs.into_iter().zip(results) {
            remaining.extend(self.settle(job, result).await?);
        }
        Ok(remaining)
    }

    async fn send_single(&self, job: Job) -> Result<Option<Job>, Failure> {
        let (engine, source) = (&self.pass.engine, &job.sources[0]);
        let is_large = source.stamp.size >= LARGE_MIN;
        let permit =
            if is_large { &self.large_uploads } else { &self.medium_uploads }.acquire().await;
        let sessions = self.sessions.get_or_init(|| Sessions::open(&engine.host));
        let key = format!("import {}/{}\n{}", job.spot.parent_id, job.spot.name, job.id);
        let result = Box::pin(sessions.send(engine, &key, source, &destination(&job))).await;
        drop(permit);
        if let Some(conflict) = result.as_ref().err().and_then(TransferError::conflict) {
            self.discard_conflicts(vec![conflict.id.clone()]).await?;
        }
        self.settle(job, result).await
    }

    /// Ends the conflicts that uploads raised when a file had just been edited. Their content is
    /// sent again, as a conflict copy.
    async fn discard_conflicts(&self, ids: Vec<String>) -> Result<(), Failure> {
        for id in ids {
            if let Err(error) = self.client.resolve_conflict(&id, Strategy::ServerWins).await {
                self.pass.fail(format!("conflict {id}"), error)?;
            }
        }
        Ok(())
    }

    /// Records the result of a job's first step. Returns the job if it has more to send.
    async fn settle(
        &self,
        mut job: Job,
        result: Result<Sent, TransferError>,
    ) -> Result<Option<Job>, Failure> {
        let sent = match result {
            Ok(sent) => sent,
            Err(error) => return Box::pin(self.handle_error(job, error)).await,
        };
        let new = || Entry::new(Kind::File, &job.share_id, &sent.file.id, job.spot.clone());
        let mut entry = job.entry.take().unwrap_or_else(new);
        // The server makes no version of content that the file has already.
        let is_version = entry.version_id() != Some(&sent.file.version_id);
        job.number += u32::from(is_version);
        self.land(
            &mut entry,
            &job.steps[0],
            &sent.file.version_id,
            is_version.then_some(job.number),
        )?;
        self.save(&job.id, &entry)?;
        self.pass.count(if job.steps.len() == 1 { "files" } else { "versions" }, 1);
        self.pass.count("bytes", job.steps[0].sent.0);
        job.entry = Some(entry);
        job.advance(1);
        self.continue_with(job)
    }

    /// Updates a job's intent. Returns the job unless it is done.
    pub(super) fn continue_with(&self, job: Job) -> Result<Option<Job>, Failure> {
        if job.steps.is_empty() {
            return self.drop_intent(&job.id).map(|()| None);
        }
        self.intend(&job.id, &job.intent()).map(|()| Some(job))
    }

    /// Records in an entry that a step has arrived. `number` is that of the version that it made.
    pub(super) fn land(
        &self,
        entry: &mut Entry,
        step: &Step,
        version_id: &str,
        number: Option<u32>,
    ) -> Result<(), Failure> {
        let imported = entry.content.get_or_insert_default();
        imported.version_id = version_id.to_owned();
        imported.current.clone_from(&step.current);
        imported.marks.retain(|mark| *mark != step.mark);
        imported.marks.push(step.mark);
        number
            .map_or(Ok(()), |number| self.credit(&entry.share_id, &entry.id, Some((number, step))))
    }

    async fn handle_error(
        &self,
        mut job: Job,
        error: TransferError,
    ) -> Result<Option<Job>, Failure> {
        job.attempts += 1;
        let may_retry = job.attempts < ATTEMPTS_MAX;
        let is_local =
            matches!(error, TransferError::ChangedLocally(_) | TransferError::File { .. });
        let seen = self.pass.engine.host.seen(&job.sources[0].disk);
        let is_certain = is_local || error.is_refusal() || error.is_quota() || error.is_race();
        let mut failure = match (&error, seen) {
            (TransferError::ChangedLocally(_), Some(seen)) if may_retry => {
                job.sources[0].stamp = seen.stamp;
                self.adapt(&mut job, 0);
                job.steps[0].current = None;
                self.intend(&job.id, &job.intent())?;
                return self.pass.commit().await.map(|()| Some(job));
            }
            (TransferError::ChangedLocally(_), _) => Failure::new(
                Exit::Failed,
                "it was changed or removed at the source while it was read",
            )
            .hint("export again; the next pass carries it"),
            (TransferError::File { source, .. }, _) => {
                Failure::file("reading", &job.sources[0].disk, source)
            }
            _ if error.is_race() && may_retry => match self.recognize_job(&mut job).await {
                Ok(()) if job.steps.is_empty() => return self.continue_with(job),
                Ok(()) if job.entry.is_some() => return Box::pin(self.review(job)).await,
                Ok(()) => Failure::new(Exit::Conflict, "its name or folder was taken meanwhile"),
                Err(failure) => return self.fail(&job.id, failure).map(|()| None),
            },
            _ => {
                if error.is_quota() && job.entry.is_none() {
                    let (mut refused, size) =
                        (self.refused_bytes.borrow_mut(), job.steps[0].sent.0);
                    let smallest = refused.entry(job.share_id.clone()).or_insert(size);
                    *smallest = size.min(*smallest);
                }
                error.into()
            }
        };
        if is_local && job.steps.len() > 1 {
            self.leave_version(&job.id, &job.steps[0], &failure);
            job.advance(1);
            job.attempts = 0;
            return self.continue_with(job);
        }
        if job.entry.is_some() {
            failure.message = format!("ScaiDrive has an older version: {}", failure.message).into();
        }
        self.fail(&job.id, failure)?;
        if is_certain {
            self.drop_intent(&job.id)?;
        }
        Ok(None)
    }
}

pub(super) fn destination(job: &Job) -> Destination {
    let replaces = job.entry.as_ref().and_then(|it| Some((it.id.clone(), it.version_id()?.into())));
    let (share_id, name) = (job.share_id.clone(), job.spot.name.clone());
    Destination { share_id, folder_id: job.folder_id(), name, replaces }
}
