//! Decides what becomes of a file that the source has changed: a version, a conflict copy or
//! nothing.

use api_client::CallError;
use api_sync_engine::transfer::upload::{self, Destination, Source};
use api_sync_engine::{Exit, Failure};
use api_types::v1::conflicts::Strategy;
use api_types::v1::files::{File, PatchFile};
use api_types::v1::sync::{Applied, Apply, ApplyChange, ApplyStatus, ApplyType, RegisterDevice};
use api_types::v1::{Item, ItemType};
use api_types::{Patch, Time};
use node_base::Timestamp;

use super::Tree;
use super::files::Job;
use super::folders::change;
use super::rows::{self, Action, Entry, Intent, Step};
use super::uploads::destination;
use crate::findings::FindingKind;

const BOTH_CHANGED: &str = "it was changed both at the source and in ScaiDrive";
/// The server names a conflict copy after the device that has sent it.
const DEVICE_ID: &str = "dev_scaidrive-import";
const DEVICE_NAME: &str = "the old system";

impl Tree<'_> {
    /// Returns the job if its steps are to become the file's next versions.
    pub(super) async fn review(&self, job: Job) -> Result<Option<Job>, Failure> {
        let id = job.id.clone();
        match self.compare(job).await {
            Ok(Some(job)) => self.continue_with(job),
            Ok(None) => self.drop_intent(&id).map(|()| None),
            Err(failure) => self.fail(&id, failure).map(|()| None),
        }
    }

    async fn compare(&self, mut job: Job) -> Result<Option<Job>, Failure> {
        let (Some(mut entry), Some(mut last)) = (job.entry.clone(), job.steps.last().cloned())
        else {
            return Ok(Some(job));
        };
        let item = self.fetch_live(&entry.placed()).await?;
        let Some(item @ Item::File(file)) = &item else {
            if !entry.content.is_some_and(|it| it.is_in_doubt_about(last.mark)) {
                let detail = "it was changed at the source and deleted in ScaiDrive; to import \
                              the change, restore it and run the import again";
                self.report(FindingKind::Conflict, &job.id, detail);
            }
            return Ok(None);
        };
        // The upload goes to wherever the file is now. The entry keeps the import's own place.
        (job.share_id, job.number) = (file.share_id.clone(), file.version);
        job.spot.parent_id = rows::parent_id(item).to_owned();
        job.spot.name.clone_from(&file.name);
        let base = entry.version_id().unwrap_or_default().to_owned();
        let is_edited = file.version_id != base;
        // A dry run stages nothing.
        let Some(source) = job.sources.last() else {
            if entry.content.is_some_and(|it| it.is_in_doubt_about(last.mark)) {
                return Ok(None);
            }
            if is_edited {
                let detail = format!("{BOTH_CHANGED}; the source's version would arrive as a copy");
                self.report(FindingKind::Conflict, &job.id, detail);
            }
            return Ok((!is_edited).then_some(job));
        };
        let (size, checksum) = (file.size, file.checksum_sha256);
        if self.has_content(source, &file.id, file.version, size, checksum).await? {
            if !is_edited {
                self.set_time_and_mode(file, &last, job.fingerprint.is_executable).await?;
            }
            self.pass.count("unchanged", 1);
        } else if !is_edited {
            return Ok(Some(job));
        } else if !self.has_base_content(source, file, &base).await? {
            // Comparing the content again in the next pass would make a second copy.
            last.current = Some(job.fingerprint.clone());
            self.send_conflict_copy(&job, source, &last, &entry).await?;
        }
        self.pass.engine.progress.inc(last.sent.0);
        for step in job.steps.iter().chain([&last]) {
            self.land(&mut entry, step, &base, None)?;
        }
        self.save(&job.id, &entry).map(|()| None)
    }

    async fn has_content(
        &self,
        source: &Source,
        file_id: &str,
        version: u32,
        size: u64,
        checksum: Option<api_types::Hash>,
    ) -> Result<bool, Failure> {
        if size != source.stamp.size {
            return Ok(false);
        }
        let engine = &self.pass.engine;
        let chunks = engine.file_chunks(file_id, Some(version), size, checksum.map(|it| it.0));
        Ok(engine.has_all(source.disk.clone(), chunks.await?).await)
    }

    /// Whether the source still has the content that the import last wrote.
    async fn has_base_content(
        &self,
        source: &Source,
        file: &File,
        base: &str,
    ) -> Result<bool, Failure> {
        let versions = self.client.versions(&file.id).await?;
        let Some(base) = versions.iter().find(|it| it.id == base) else { return Ok(false) };
        self.has_content(source, &file.id, base.version_number, base.size, base.checksum_sha256)
            .await
    }

    async fn set_time_and_mode(
        &self,
        file: &File,
        step: &Step,
        is_executable: bool,
    ) -> Result<(), Failure> {
        let time = Time(Timestamp::from_millis(step.sent.1));
        if (file.client_modified_at, file.executable) != (Some(time), is_executable) {
            let (client_modified_at, executable) = (Patch::Set(time), Patch::Set(is_executable));
            let patch = PatchFile { client_modified_at, executable, ..PatchFile::default() };
            self.client.patch_file(&file.id, &patch).await?;
        }
        Ok(())
    }

    /// Sends the source's content as the losing side of a conflict. The server then names the copy,
    /// and gives it the permissions of the original.
    async fn send_conflict_copy(
        &self,
        job: &Job,
        source: &Source,
        step: &Step,
        entry: &Entry,
    ) -> Result<(), Failure> {
        let (engine, place) =
            (&self.pass.engine, Destination { replaces: None, ..destination(job) });
        let (session, _) = Box::pin(upload::stage(engine, source, &place)).await?;
        let action = Action::ConflictCopy { session: session.clone(), step: step.clone() };
        self.intend(&job.id, &Intent { spot: job.spot.clone(), action })?;
        self.pass.commit().await?;
        let edit = ApplyChange {
            resource_id: Some(entry.id.clone()),
            base_version_id: entry.version_id().map(str::to_owned),
            upload_session_id: Some(session.clone()),
            ..change(ItemType::File, ApplyType::Updated)
        };
        let applied = self.keep_both(&job.share_id, edit).await?;
        let result = applied.results.into_iter().next();
        match result.map(|it| (it.status, it.resource, it.error)) {
            Some((ApplyStatus::Conflict, Some(copy), ..)) if copy.id() != entry.id => {
                self.credit(&job.share_id, copy.id(), Some((1, step)))?;
                self.report_copy(&job.id, &format!("\"{}\"", copy.name()));
                self.pass.count("conflict_copies", 1);
                Ok(())
            }
            Some((ApplyStatus::Applied, ..)) => Ok(()),
            other => {
                upload::abandon(engine, &session).await;
                Err(match other {
                    Some((_, _, Some(error))) => Failure::refused(error),
                    _ => Failure::new(Exit::Failed, "the server made no conflict copy"),
                })
            }
        }
    }

    /// Applies an edit, and registers the device if the server does not know it yet.
    async fn keep_both(&self, share_id: &str, edit: ApplyChange) -> Result<Applied, CallError> {
        let apply = Apply {
            device_id: DEVICE_ID.to_owned(),
            share_id: share_id.to_owned(),
            conflict_resolution: Some(Strategy::KeepBoth),
            changes: vec![edit],
        };
        match self.client.apply(&apply).await {
            Err(error) if error.status() == Some(404) => {
                let device = RegisterDevice {
                    device_id: DEVICE_ID.to_owned(),
                    device_name: DEVICE_NAME.to_owned(),
                    platform: None,
                    client_version: None,
                };
                self.client.register_device(&device).await?;
                self.client.apply(&apply).await
            }
            other => other,
        }
    }

    pub(super) fn report_copy(&self, id: &str, copy: &str) {
        let detail = format!("{BOTH_CHANGED}; the source's version is beside it, as {copy}");
        self.report(FindingKind::Conflict, id, detail);
    }
}
