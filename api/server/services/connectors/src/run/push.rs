//! Copies files from the share to the source.

use std::sync::atomic::Ordering;

use api_connectors_source::{Entry, ErrorKind, SourceError, Upload};
use api_ops::meta::command::connector::{ChangeAction, ConnectorChange};
use api_ops::meta::table::connector::{RunCounts, SyncRecord};
use api_ops::meta::table::item::{File, ItemId};
use api_ops::meta::table::share::ConflictStrategy;
use api_ops::{OpenContent, VersionSelector};
use api_sync_core::{join, split};
use futures_util::{StreamExt, TryStreamExt};
use node_base::{FileId, Name, NamePolicy, Sha256, Sha256Hasher};

use super::error::Failure;
use super::pass::{FILE_BUFFER_MAX, Pass};
use super::planning::checksum;
use super::recheck::guarded;
use crate::lock;

impl Pass<'_> {
    fn file(&self, path: &str) -> Result<(FileId, &File), Failure> {
        let item = self.item(path)?;
        match (item.id, &item.file) {
            (ItemId::File(id), Some(file)) => Ok((id, file)),
            _ => Err(Failure::Path("The item is a folder in ScaiDrive.".to_owned())),
        }
    }

    async fn open_file(&self, path: &str) -> Result<OpenContent, Failure> {
        let (id, file) = self.file(path)?;
        let files = self.run.session.files();
        Ok(files.open(id, VersionSelector::Id(file.version_id)).await?)
    }

    /// Returns the change which records that `entry` has the content of the file at `path`.
    fn synchronized(
        &self,
        path: &str,
        entry: &Entry,
        counts: RunCounts,
    ) -> Result<ConnectorChange, Failure> {
        let (id, file) = self.file(path)?;
        let (version, sha256) = (Some(file.version_id), checksum(file.checksum));
        let record = Some(SyncRecord { version, sha256, ..self.new_record(path, entry)? });
        Ok(ConnectorChange { record, counts, ..ChangeAction::Keep(ItemId::File(id)).into() })
    }

    /// Writes a file. The source refuses if the file to replace has changed since the scan. A new
    /// file is restricted like its `original`.
    pub(super) async fn push(
        &self,
        path: &str,
        replaces: bool,
        original: Option<&Entry>,
    ) -> Result<ConnectorChange, Failure> {
        let (_, file) = self.file(path)?;
        if replaces || original.is_some() {
            Box::pin(self.check_publishable(path, original)).await?;
        } else {
            Box::pin(self.check_creatable(path)).await?;
        }
        let replaced = if replaces { Some(self.entry(path)?) } else { None };
        let target = match &replaced {
            Some(entry) => entry.path.clone(),
            None => self.source_path(path)?,
        };
        // Before the permit, because it may wait for the virus scanner.
        let content = Box::pin(self.open_file(path)).await?;
        let _permit =
            self.streamed.acquire_many(file.size.min(FILE_BUFFER_MAX.into()) as u32).await;
        let content = content.read(0..file.size).map_err(|error| {
            SourceError::new(ErrorKind::Other, format!("Reading it in ScaiDrive failed: {error}."))
        });
        let (content, verdict) = guarded(content.boxed(), Box::pin(self.recheck_write(path)));
        let upload = Upload {
            path: &target,
            replaces: replaced.as_ref(),
            original: original.filter(|_| self.reads_permissions()),
            size: file.size,
            modified_ms: self.item(path)?.modified_ms,
            content,
        };
        let mut charge = self.charge(file.size).await?;
        let (written, verdict) = tokio::join!(self.run.source.write(upload), Box::pin(verdict));
        let written = verdict.and_then(|()| Ok(written?));
        let entry = written.inspect_err(|_| charge.refund(file.size))?;
        self.run.connectors.stats().written_bytes.fetch_add(file.size, Ordering::Relaxed);
        lock(&self.run.tree).entries.insert(path.to_owned(), entry.clone());
        let counts = RunCounts { pushed: 1, bytes: file.size, ..RunCounts::default() };
        let mut change = self.synchronized(path, &entry, counts)?;
        if !replaces
            && original.is_none()
            && let Some(action) = Box::pin(self.keep_authored(path, &entry)).await
        {
            change.action = action;
        }
        // A conflict copy has its permissions at the source from now on.
        if let Some(record) = change.record.as_mut().filter(|_| self.run.permissions.is_some()) {
            record.is_exported &= original.is_none();
        }
        Ok(change)
    }

    /// Handles a file that changed on both sides when the share must not be changed. The source's
    /// content cannot become a version then, so it is either left in place or renamed.
    pub(super) async fn overwrite(&self, path: &str) -> Result<ConnectorChange, Failure> {
        let (entry, (_, file)) = (self.entry(path)?, self.file(path)?);
        let pending = "Its checksum is still being computed. The next run tries again.";
        let ours = checksum(file.checksum).ok_or_else(|| Failure::Path(pending.to_owned()))?;
        let known = self.record(path);
        if entry.size == file.size || known.is_some_and(|known| known.source.size == entry.size) {
            let theirs = self.hash(&entry).await?;
            if theirs == ours {
                return self.synchronized(path, &entry, RunCounts::default());
            }
            if known.is_some_and(|known| known.sha256 == Some(theirs)) {
                return Box::pin(self.push(path, true, None)).await;
            }
        }
        let share_wins = match self.run.view.row.rules.conflicts {
            ConflictStrategy::ServerWins | ConflictStrategy::KeepBoth => true,
            ConflictStrategy::LastWriterWins => self.item(path)?.modified_ms > entry.modified_ms,
            ConflictStrategy::ClientWins | ConflictStrategy::Manual => false,
        };
        if !share_wins {
            let message = "Both sides changed the file, and the source's was kept. To replace it, \
                           rename or delete it at the source.";
            return Err(Failure::Path(message.to_owned()));
        }
        Box::pin(self.check_publishable(path, Some(&entry))).await?;
        // The source's file stays in its place if ours is withheld.
        Box::pin(self.open_file(path)).await?;
        let (folder, name) = split(path);
        let name =
            Name::new(name, NamePolicy::Any).map_err(|error| Failure::Path(error.to_string()))?;
        let aside = join(folder, name.marked(&self.run.planner.mark).as_str());
        self.rename_at_source(path, &aside).await?;
        let original = self.entry(&aside)?;
        let mut change = Box::pin(self.push(path, false, Some(&original))).await?;
        change.counts.conflicts = 1;
        Ok(change)
    }

    pub(super) async fn hash(&self, entry: &Entry) -> Result<Sha256, Failure> {
        let _permit =
            self.streamed.acquire_many(entry.size.min(FILE_BUFFER_MAX.into()) as u32).await;
        let _charge = self.charge(entry.size).await?;
        let (mut stream, mut hasher) = (self.run.source.read(entry).await?, Sha256Hasher::new());
        while let Some(bytes) = stream.try_next().await? {
            self.count_read(bytes.len());
            hasher.update(&bytes);
        }
        Ok(hasher.finish())
    }
}
