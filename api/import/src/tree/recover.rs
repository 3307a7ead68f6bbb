//! Finds out which requests of a killed pass were executed, and records their results.

use std::collections::BTreeSet;

use api_sync_engine::Failure;
use api_sync_engine::transfer::upload::{self, LARGE_MIN, fits_batch};
use api_types::v1::Item;
use api_types::v1::files::File;
use api_types::v1::uploads::UploadStatus;
use api_types::v1::versions::Version;
use futures_util::{TryStreamExt, stream};

use super::files::Job;
use super::rows::{self, Action, Entry, INTENTS, Intent, Spot, Step};
use super::sites::{HOLDERS, Parent};
use super::{REQUESTS_IN_FLIGHT, Tree, is_absent, names};
use crate::journal::Kind;

impl Tree<'_> {
    pub(super) async fn recover(&self) -> Result<(), Failure> {
        self.abandon_sessions().await?;
        // A folder may be below another one of the same request, so this goes level by level.
        let mut has_found = true;
        while std::mem::take(&mut has_found) {
            for row in self.pass.journal.scan::<Intent>(INTENTS, "") {
                let (id, Intent { spot, action }) = row?;
                if matches!(action, Action::CreateFolder) {
                    has_found |= self.recover_folder(&id, spot).await?;
                } else {
                    // The requests below then do not list one folder several times.
                    self.parent(&spot.parent).await?;
                }
            }
        }
        let recover = |(id, intent): (String, Intent)| async move {
            let Err(failure) = Box::pin(self.recover_item(&id, intent)).await else {
                return Ok(());
            };
            // Sending it again could double it.
            self.block(&id)?;
            self.fail(&id, failure.hint("it is unknown whether the last pass imported it"))
        };
        let intents = stream::iter(self.pass.journal.scan(INTENTS, ""));
        intents.try_for_each_concurrent(REQUESTS_IN_FLIGHT, recover).await
    }

    /// Ends the open sessions of interrupted uploads, which would reserve quota for a day. Those of
    /// large files are resumed instead.
    async fn abandon_sessions(&self) -> Result<(), Failure> {
        let mut interrupted = BTreeSet::new();
        for row in self.pass.journal.scan::<Intent>(INTENTS, "") {
            if let (_, Intent { spot, action: Action::Upload(steps) }) = row? {
                let sizes = steps.iter().map(|step| step.sent.0);
                let sizes = sizes.filter(|size| !fits_batch(*size, false) && *size < LARGE_MIN);
                interrupted.extend(sizes.map(|size| (Some(spot.name.clone()), size)));
            }
        }
        if self.is_dry || interrupted.is_empty() {
            return Ok(());
        }
        for open in self.client.open_uploads().await? {
            if interrupted.contains(&(open.file_name, open.file_size)) {
                upload::abandon(&self.pass.engine, &open.session_id).await;
            }
        }
        Ok(())
    }

    /// Returns the item that had a name when its folder was listed.
    async fn holder(&self, spot: &Spot) -> Result<Option<Item>, Failure> {
        let Parent::Ready(site) = self.parent(&spot.parent).await? else { return Ok(None) };
        let key = names::key(site.parent_id(), &spot.name);
        let Some(id) = self.pass.scratch.get::<String>(HOLDERS, &key)? else { return Ok(None) };
        let kind = if id.starts_with("fil_") { Kind::File } else { Kind::Folder };
        Ok(self.fetch(kind, &id).await?)
    }

    /// Returns whether the folder was created.
    async fn recover_folder(&self, id: &str, spot: Spot) -> Result<bool, Failure> {
        let Some(item) = self.holder(&spot).await? else { return Ok(false) };
        self.drop_intent(id)?;
        let is_own = self.is_own_folder(&item);
        if is_own {
            self.land_folder(id, spot, &item)?;
        }
        Ok(is_own)
    }

    async fn recover_item(&self, id: &str, intent: Intent) -> Result<(), Failure> {
        let Intent { spot, action } = intent;
        let mut entry = self.entry(id)?;
        let item = match (&entry, &action) {
            (Some(entry), _) => self.fetch(entry.kind, &entry.id).await?,
            (None, Action::Upload(_)) => self.holder(&spot).await?,
            (None, _) => None,
        };
        match (action, item, &mut entry) {
            // The name stays reserved, since the request may still be on its way.
            (_, None, None) if self.pass.listed(id)?.is_some() => return Ok(()),
            (Action::Upload(steps), Some(Item::File(file)), entry) => {
                self.recognize(entry, spot, &steps, &file).await?;
            }
            (Action::Move, Some(item), Some(entry)) if spot.holds(&item) => {
                (entry.share_id, entry.spot) = (rows::share_id(&item).to_owned(), spot);
            }
            (Action::ConflictCopy { session, step }, _, Some(entry))
                if self.is_completed(&session).await? =>
            {
                let base = entry.version_id().unwrap_or_default().to_owned();
                self.land(entry, &step, &base, None)?;
                self.report_copy(id, "a conflict copy");
            }
            _ => {}
        }
        entry.map_or(Ok(()), |entry| self.save(id, &entry))?;
        self.drop_intent(id)
    }

    /// Whether a session was used. An open one is ended, so that a late request cannot use it.
    async fn is_completed(&self, session: &str) -> Result<bool, Failure> {
        let status = async || match self.client.upload_state(session).await {
            Err(error) if is_absent(&error) => Ok(None),
            other => other.map(|state| Some(state.status)),
        };
        if status().await? == Some(UploadStatus::Open) && !self.is_dry {
            upload::abandon(&self.pass.engine, session).await;
        }
        Ok(status().await? == Some(UploadStatus::Completed))
    }

    /// Advances a job whose upload met another file or version, if that is the job's own.
    pub(super) async fn recognize_job(&self, job: &mut Job) -> Result<(), Failure> {
        let item = match (&job.entry, job.folder_id()) {
            (Some(entry), _) => self.fetch(Kind::File, &entry.id).await?,
            (None, None) => self.look_up(&job.share_id, "", &job.spot.name).await?,
            (None, Some(folder_id)) => match self.fetch(Kind::Folder, &folder_id).await? {
                Some(Item::Folder(it)) => {
                    self.look_up(&it.share_id, &it.path, &job.spot.name).await?
                }
                _ => None,
            },
        };
        let Some(Item::File(file)) = item else { return Ok(()) };
        let done = self.recognize(&mut job.entry, job.spot.clone(), &job.steps, &file).await?;
        job.advance(done);
        job.entry.as_ref().map_or(Ok(()), |entry| self.save(&job.id, entry))
    }

    async fn look_up(
        &self,
        share: &str,
        folder: &str,
        name: &str,
    ) -> Result<Option<Item>, Failure> {
        Ok(self.client.lookup(share, &format!("{folder}/{name}")).await?)
    }

    /// Records the steps that have become versions of `file`, and returns how many those are.
    async fn recognize(
        &self,
        entry: &mut Option<Entry>,
        spot: Spot,
        steps: &[Step],
        file: &File,
    ) -> Result<usize, Failure> {
        let base = entry.as_ref().and_then(Entry::version_id).map(str::to_owned);
        if base.as_ref() == Some(&file.version_id) {
            return Ok(0);
        }
        let mut versions = match file.version {
            1 => vec![Version {
                id: file.version_id.clone(),
                version_number: 1,
                size: file.size,
                created_by: file.modified_by.clone(),
                ..Version::default()
            }],
            _ => self.client.versions(&file.id).await?,
        };
        versions.sort_by_key(|version| version.version_number);
        let first = versions.iter().position(|it| Some(&it.id) == base.as_ref());
        let mut done = 0;
        for version in &versions[first.map_or(0, |base| base + 1)..] {
            // Only the current version shows its time. Steps of equal content share one version.
            let time = file.client_modified_at.map(|time| time.0.millis());
            let fits = |step: &Step| {
                step.sent.0 == version.size
                    && (version.id != file.version_id || Some(step.sent.1) == time)
            };
            let found = steps[done..].iter().position(fits);
            let Some(found) = found.filter(|_| version.created_by == self.pass.user_id) else {
                break;
            };
            let new = || Entry::new(Kind::File, &file.share_id, &file.id, spot.clone());
            let entry = entry.get_or_insert_with(new);
            for (at, step) in steps[done..=done + found].iter().enumerate() {
                let number = (at == found).then_some(version.version_number);
                self.land(entry, step, &version.id, number)?;
            }
            done += found + 1;
        }
        Ok(done)
    }
}
