//! Searches all backups of a repository for a name or path.

use api_ops::OpError;
use api_types::v1::backup_restores::{
    BackupEntry, BackupEntryKind, BackupMatch, BackupMatchList, SkippedBackup,
};
use node_base::Timestamp;
use raft_meta::query::partial_restore::browse::{self, EntryId, Location};
use raft_meta::query::partial_restore::find::{self, ItemKey, Pattern};
use raft_meta::table::item::ItemId;

use super::BackupTables;
use crate::error::{RepositoryError, Result};
use crate::repository::Repository;
use crate::service::invalid;

/// The scans of one page, which bound the time of a request.
const SCANS_MAX: usize = 50;

/// What to look for.
pub struct Search {
    pub pattern: Pattern,
    /// A tenant's name or id.
    pub tenant: Option<String>,
    /// The most matches in one page.
    pub limit: usize,
}

impl Search {
    /// Returns a page of the matches in one backup, and the key to continue from.
    ///
    /// # Errors
    /// If the backup cannot be read or lacks the tenant.
    pub async fn in_backup(
        &self,
        tables: &mut BackupTables,
        (backup, backup_at): (u32, Timestamp),
        mut from: Option<ItemKey>,
    ) -> Result<(Vec<BackupMatch>, Option<ItemKey>)> {
        let location = Location { tenant: self.tenant.clone(), ..Location::default() };
        let tenant = match self.tenant {
            Some(_) => Some(tables.query(|it| browse::tenant(it, &location)).await?),
            None => None,
        };
        let (mut matches, pattern) = (Vec::new(), &self.pattern);
        for _ in 0..SCANS_MAX {
            let limit = self.limit - matches.len();
            let (keys, next) =
                tables.query(|it| find::scan(it, (pattern, tenant), from, limit)).await?;
            for key in keys {
                let found = tables.query(|it| find::describe(it, pattern, key)).await?;
                matches.extend(found.map(|found| BackupMatch {
                    backup,
                    backup_at: backup_at.into(),
                    tenant_id: found.tenant.to_string(),
                    tenant_name: found.tenant_name,
                    share_id: found.share.to_string(),
                    share_name: found.share_name,
                    path: found.path,
                    version: found.version,
                    entry: present_entry(found.entry),
                }));
            }
            from = next;
            if from.is_none() || matches.len() == self.limit {
                break;
            }
        }
        Ok((matches, from))
    }

    /// Returns a page of matches from one backup. Pages go from the newest backup to the oldest.
    pub(super) async fn in_repository(
        &self,
        repository: &Repository,
        cursor: Option<&str>,
    ) -> Result<BackupMatchList> {
        let position = cursor.map_or(Some((u32::MAX, None)), parse_cursor);
        let (newest, from) =
            position.ok_or_else(|| invalid("cursor", "is not the cursor of an earlier page"))?;
        let mut numbers: Vec<u32> = repository.list().await?.iter().map(|it| it.number).collect();
        numbers.retain(|number| *number <= newest);
        let mut page = BackupMatchList::default();
        let Some(backup) = numbers.pop() else { return Ok(page) };
        page.next_cursor = numbers.iter().rfind(|older| **older < backup).map(u32::to_string);
        let search = async {
            let snapshot = repository.snapshot(Some(backup)).await?;
            let (at, from) = (snapshot.info().at, from.filter(|_| backup == newest));
            self.in_backup(&mut BackupTables::new(snapshot), (backup, at), from).await
        };
        match Box::pin(search).await {
            Ok((matches, next)) => {
                page.matches = matches;
                if let Some((tenant, item)) = next {
                    let (_, item) = present_id(EntryId::Item(item));
                    page.next_cursor = Some(format!("{backup}.{tenant}.{item}"));
                }
            }
            Err(error) => page.skipped.push(Self::skip(backup, error)?),
        }
        Ok(page)
    }

    /// Returns the note for a backup that cannot be searched, unless the failure affects all.
    fn skip(backup: u32, error: RepositoryError) -> Result<SkippedBackup> {
        let reason = match error {
            RepositoryError::Cluster(OpError::Refused(refusal)) => super::reason(&refusal),
            RepositoryError::Unknown { .. } | RepositoryError::Source(_) => error.to_string(),
            _ if error.is_unreadable() => error.to_string(),
            _ => return Err(error),
        };
        Ok(SkippedBackup { backup, reason })
    }
}

fn parse_cursor(text: &str) -> Option<(u32, Option<ItemKey>)> {
    let Some((number, key)) = text.split_once('.') else { return Some((text.parse().ok()?, None)) };
    let (tenant, item) = key.split_once('.')?;
    Some((number.parse().ok()?, Some((tenant.parse().ok()?, browse::parse_item_id(item)?))))
}

fn present_id(id: EntryId) -> (BackupEntryKind, String) {
    match id {
        EntryId::Tenant(id) => (BackupEntryKind::Tenant, id.to_string()),
        EntryId::Share(id) => (BackupEntryKind::Share, id.to_string()),
        EntryId::Item(ItemId::Folder(id)) => (BackupEntryKind::Folder, id.to_string()),
        EntryId::Item(ItemId::File(id)) => (BackupEntryKind::File, id.to_string()),
    }
}

/// Converts an entry to its JSON type.
pub fn present_entry(entry: browse::BackupEntry) -> BackupEntry {
    let browse::BackupEntry { id, name, owner, size, modified_at, trashed_at } = entry;
    let (kind, id) = present_id(id);
    let (modified_at, trashed_at) = (modified_at.map(Into::into), trashed_at.map(Into::into));
    BackupEntry { kind, id, name, owner, size, modified_at, trashed_at }
}
