//! Copies files from the source into the share.

use std::sync::atomic::Ordering;

use api_connectors_source::{ByteStream, Entry};
use api_ops::OpError;
use api_ops::connector::{PendingChange, SMALL_FILE_MAX, StoredContent};
use api_ops::meta::Refusal;
use api_ops::meta::command::FileDestination;
use api_ops::meta::command::connector::{ChangeAction, ConnectorChange, ImportedAcl};
use api_ops::meta::table::connector::{RunCounts, SourceStamp, SyncRecord};
use api_ops::meta::table::item::ItemId;
use bytes::{Bytes, BytesMut};
use futures_util::TryStreamExt;
use node_base::{Sha256, Timestamp, VersionId};

use super::commit::Prepared;
use super::error::{Failure, describe};
use super::pass::{FILE_BUFFER_MAX, Pass};

/// The last time that the API can show: the end of the year 9999.
const TIME_MS_MAX: i64 = 253_402_300_799_999;

enum Content {
    Small(Bytes),
    Stored(StoredContent),
}

/// Where the next content of a file goes.
struct Import {
    destination: FileDestination,
    /// For a new file.
    acl: Option<ImportedAcl>,
    record: SyncRecord,
}

impl Import {
    /// Returns the change without its action, which depends on how the content is stored.
    fn change(&self, source: SourceStamp, sha256: Sha256, pulled: u64) -> ConnectorChange {
        ConnectorChange {
            action: ChangeAction::Keep(ItemId::File(0.into())),
            acl: self.acl.clone(),
            record: Some(SyncRecord { source, sha256: Some(sha256), ..self.record.clone() }),
            counts: RunCounts { pulled, bytes: source.size, ..RunCounts::default() },
        }
    }
}

fn timestamp(millis: i64) -> Timestamp {
    Timestamp::from_millis(millis.clamp(0, TIME_MS_MAX))
}

impl Pass<'_> {
    /// Reads a file, as a new one or as the next version of the one at its path. The base version
    /// is that of the record, so the commit raises a conflict if a user has edited the file.
    pub(super) async fn pull(&self, path: &str, exists: bool) -> Result<Box<Prepared>, Failure> {
        let entry = self.entry(path)?;
        let item = self.snapshot.items.get(path).filter(|_| exists);
        let known = self.record(path).filter(|_| exists);
        let current = item.and_then(|item| item.file.as_ref()).map(|file| file.version_id);
        let is_edited = current != known.and_then(|record| record.version);
        let mut import =
            Box::pin(self.start_import(path, &entry, item.map(|item| item.id))).await?;
        if self.run.view.row.rules.versions && !is_edited {
            let after = known.map(|record| record.source.modified_ms);
            Box::pin(self.import_versions(&entry, after, &mut import)).await?;
        }
        let source = import.record.source;
        let mut charge = self.charge(entry.size).await?;
        let content =
            Box::pin(self.read(&entry)).await.inspect_err(|_| charge.refund(entry.size))?;
        let sha256 = match &content {
            Content::Small(bytes) => node_base::sha256(bytes),
            Content::Stored(stored) => stored.sha256(),
        };
        // A file that was only touched at the source does not conflict with an edit in the share.
        if let Some((item, known)) = item.zip(known)
            && is_edited
            && known.sha256 == Some(sha256)
        {
            let record = Some(SyncRecord { source, ..known.clone() });
            return Ok(Prepared::of(ConnectorChange {
                record,
                ..ChangeAction::Keep(item.id).into()
            }));
        }
        let (change, modified) = (import.change(source, sha256, 1), timestamp(entry.modified_ms));
        let destination = import.destination;
        Ok(Box::new(match content {
            Content::Small(bytes) => Prepared::Small { change, destination, modified, bytes },
            Content::Stored(stored) => {
                let rows = 1 + (entry.size >> 20).min(64) as usize;
                let pending = Box::pin(self.stage(change, destination, modified, stored)).await?;
                Prepared::Ready { pending, rows }
            }
        }))
    }

    async fn start_import(
        &self,
        path: &str,
        entry: &Entry,
        existing: Option<ItemId>,
    ) -> Result<Box<Import>, Failure> {
        let record = self.new_record(path, entry)?;
        if let Some(ItemId::File(file)) = existing {
            // No version has the id 0, so the contents must be equal or there is a conflict.
            let base =
                self.record(path).and_then(|known| known.version).or(Some(VersionId::from(0)));
            let destination = FileDestination::Replace { file, base };
            return Ok(Box::new(Import { destination, acl: None, record }));
        }
        let destination =
            FileDestination::New { place: self.parent(path)?, name: record.name.clone() };
        let acl = self.acl_of_new(path, entry).await?;
        Ok(Box::new(Import {
            destination,
            acl,
            record: SyncRecord { is_exported: false, ..record },
        }))
    }

    /// Commits the source's earlier versions that are newer than `after`, oldest first. Each leaves
    /// a record without a content tag, so that an interrupted run continues behind it.
    async fn import_versions(
        &self,
        entry: &Entry,
        after: Option<i64>,
        import: &mut Import,
    ) -> Result<(), Failure> {
        for version in self.run.source.versions(entry).await? {
            if after.is_some_and(|after| version.modified_ms <= after) {
                continue;
            }
            let _charge = self.charge(version.size).await?;
            let stream = self.run.source.read_version(entry, &version);
            let stored = Box::pin(self.store(stream, version.size)).await?;
            let (size, modified_ms) = (version.size, version.modified_ms);
            let source = SourceStamp { tag: 0, size, modified_ms, ..import.record.source };
            let (change, destination) =
                (import.change(source, stored.sha256(), 0), import.destination.clone());
            let pending = self.stage(change, destination, timestamp(modified_ms), stored);
            let pending = Box::pin(pending).await?;
            for result in self.run.session.apply(vec![pending]).await? {
                let applied = result.map_err(OpError::from)?;
                let (ItemId::File(file), base @ Some(_)) = (applied.item, applied.version) else {
                    return Err(Failure::Path(describe(&Refusal::PreconditionFailed)));
                };
                (import.destination, import.acl) = (FileDestination::Replace { file, base }, None);
            }
        }
        Ok(())
    }

    async fn stage(
        &self,
        change: ConnectorChange,
        destination: FileDestination,
        modified: Timestamp,
        stored: StoredContent,
    ) -> Result<PendingChange, Failure> {
        let action = self.run.session.commit_action(destination, modified, &stored).await?;
        Ok(PendingChange { change: ConnectorChange { action, ..change }, content: Some(stored) })
    }

    async fn read(&self, entry: &Entry) -> Result<Content, Failure> {
        if entry.size > SMALL_FILE_MAX {
            let stored = Box::pin(self.store(self.run.source.read(entry), entry.size)).await?;
            return Ok(Content::Stored(stored));
        }
        let mut stream = self.run.source.read(entry).await?;
        let mut content = BytesMut::with_capacity(entry.size as usize);
        while let Some(bytes) = stream.try_next().await? {
            self.count_read(bytes.len());
            content.extend_from_slice(&bytes);
            if content.len() as u64 > SMALL_FILE_MAX {
                return Err(Failure::Outdated("The file grew while it was read.".to_owned()));
            }
        }
        Ok(Content::Small(content.freeze()))
    }

    /// Opens a file once there is memory for it, and streams it to the drives.
    async fn store(
        &self,
        open: api_connectors_source::SourceFuture<'_, ByteStream>,
        size: u64,
    ) -> Result<StoredContent, Failure> {
        let _permit = self.streamed.acquire_many(size.min(FILE_BUFFER_MAX.into()) as u32).await;
        let mut writer = self.run.session.files().stage().await?;
        writer.check_size(size)?;
        let mut stream = open.await?;
        while let Some(bytes) = stream.try_next().await? {
            self.count_read(bytes.len());
            writer.push(&bytes).await?;
        }
        Ok(StoredContent::finish(writer).await?)
    }

    pub(super) fn count_read(&self, bytes: usize) {
        self.run.connectors.stats().read_bytes.fetch_add(bytes as u64, Ordering::Relaxed);
    }
}
