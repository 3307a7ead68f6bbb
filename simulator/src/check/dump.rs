//! Copies one tenant's items, versions and conflicts from a consistent view of the metadata store.
//! The checks compare this dump with the history that the clients recorded.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use node_base::{ConflictId, FileId, Sha256, ShareId, TenantId, UploadId, UserId, VersionId};
use raft_meta::query::fsck::{Drift, recount};
use raft_meta::table::conflict::Conflicts;
use raft_meta::table::item::{
    Body, Checksum, Content as Chunks, ItemId, ItemState, Items, ManifestPages, Parent, Version,
    Versions,
};
use raft_meta::table::second_stage::{ExemptItems, RetainedItems};
use raft_meta::table::upload::{UploadState, Uploads};
use raft_meta::{Reader, TableError, table};

use crate::client::content::Content;
use crate::workload::replica::{Tree, TreeEntry};

/// *Retained* items count as gone: those that a member purged and only the owner can restore.
#[derive(Debug, Default)]
pub(crate) struct MetadataDump {
    pub(crate) items: BTreeMap<ItemId, ItemEntry>,
    pub(crate) versions: BTreeMap<VersionId, VersionEntry>,
    /// The restored copy of a moved file has the same version ids as that file.
    pub(crate) file_versions: BTreeSet<(FileId, VersionId)>,
    /// The bytes of each share's retained items that still count against quotas.
    pub(crate) retained_bytes: BTreeMap<ShareId, u64>,
    /// The losing content of each conflict.
    pub(crate) conflicts: BTreeMap<ConflictId, Option<ContentInfo>>,
    pub(crate) drift: Vec<Drift>,
    /// Open upload sessions.
    pub(crate) sessions: Vec<(UserId, UploadId)>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ItemEntry {
    pub(crate) share: ShareId,
    pub(crate) parent: Parent,
    pub(crate) name: String,
    pub(crate) version: Option<VersionId>,
    pub(crate) state: TrashState,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TrashState {
    Live,
    Trashed,
    Purging,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct VersionEntry {
    pub(crate) file: FileId,
    pub(crate) number: u32,
    pub(crate) info: ContentInfo,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ContentInfo {
    pub(crate) size: u64,
    /// Of the entire content, if the server has computed it.
    pub(crate) checksum: Option<Sha256>,
    pub(crate) chunks: Vec<Sha256>,
}

impl ContentInfo {
    pub(crate) fn matches(&self, content: &Content) -> bool {
        if self.size != content.size() {
            return false;
        }
        match self.checksum {
            Some(checksum) => checksum == content.hash(),
            None => {
                content.chunks().into_iter().map(|(hash, _)| hash).eq(self.chunks.iter().copied())
            }
        }
    }
}

impl MetadataDump {
    pub(crate) fn of(tables: &dyn Reader, tenant: TenantId) -> Result<Self, TableError> {
        let mut dump = Self { drift: recount(tables, tenant)?, ..Self::default() };
        table::scan::<Items>(tables, &(tenant,), &mut |(_, item), row| {
            let version = match &row.body {
                Body::File(file) => Some(file.version_id),
                Body::Folder => None,
            };
            let state = match row.state {
                ItemState::Live => TrashState::Live,
                ItemState::Trashed(_) => TrashState::Trashed,
                ItemState::Purging => TrashState::Purging,
            };
            let name = row.name.as_str().to_owned();
            let entry = ItemEntry { share: row.share, parent: row.parent, name, version, state };
            dump.items.insert(item, entry);
            ControlFlow::Continue(())
        })?;
        let retained = dump.remove_retained(tables, tenant)?;
        for ((_, file, number), row) in table::all::<Versions>(tables, &(tenant,))? {
            if let Some(share) = retained.get(&ItemId::File(file)) {
                if !table::has::<ExemptItems>(tables, &(tenant, ItemId::File(file)))? {
                    *dump.retained_bytes.entry(*share).or_default() += row.size;
                }
                continue;
            }
            dump.file_versions.insert((file, row.id));
            // A copy that a job is building or discarding must not replace its original.
            if dump.versions.contains_key(&row.id) && dump.trash_state(ItemId::File(file)).is_none()
            {
                continue;
            }
            let info = info(tables, tenant, &row)?;
            dump.versions.insert(row.id, VersionEntry { file, number, info });
        }
        for ((_, conflict), row) in table::all::<Conflicts>(tables, &(tenant,))? {
            let content = row.content.as_ref();
            let content = content.map(|row| info(tables, tenant, row)).transpose()?;
            dump.conflicts.insert(conflict, content);
        }
        table::scan::<Uploads>(tables, &(tenant,), &mut |(_, upload), row| {
            if row.state == UploadState::Open {
                dump.sessions.push((row.user, upload));
            }
            ControlFlow::Continue(())
        })?;
        Ok(dump)
    }

    /// Removes the retained subtrees from the items, and returns the share of each removed item.
    fn remove_retained(
        &mut self,
        tables: &dyn Reader,
        tenant: TenantId,
    ) -> Result<BTreeMap<ItemId, ShareId>, TableError> {
        let rows = table::all::<RetainedItems>(tables, &(tenant,))?;
        let tops: BTreeSet<ItemId> = rows.into_iter().map(|((_, item), _)| item).collect();
        let parent = |item: &ItemId| self.items.get(item)?.parent.map(ItemId::Folder);
        let is_retained =
            |item: ItemId| std::iter::successors(Some(item), parent).any(|at| tops.contains(&at));
        let retained = self.items.iter().filter(|(item, _)| is_retained(**item));
        let retained = BTreeMap::from_iter(retained.map(|(item, entry)| (*item, entry.share)));
        self.items.retain(|item, _| !retained.contains_key(item));
        Ok(retained)
    }

    /// Takes the item's ancestors into account. Returns `None` if it is missing or being purged.
    pub(crate) fn trash_state(&self, item: ItemId) -> Option<TrashState> {
        let (mut at, mut trash_state) = (Some(item), TrashState::Live);
        while let Some(item) = at {
            let entry = self.items.get(&item)?;
            match entry.state {
                TrashState::Purging => return None,
                TrashState::Trashed => trash_state = TrashState::Trashed,
                TrashState::Live => {}
            }
            at = entry.parent.map(ItemId::Folder);
        }
        Some(trash_state)
    }

    /// Returns all live items of a share, regardless of permissions.
    pub(crate) fn tree(&self, share: ShareId) -> Tree {
        let live = self.items.iter().filter(|(item, entry)| {
            entry.share == share && self.trash_state(**item) == Some(TrashState::Live)
        });
        let known = |entry: &ItemEntry| TreeEntry {
            parent: entry.parent,
            name: entry.name.clone(),
            version: entry.version,
        };
        live.map(|(item, entry)| (*item, known(entry))).collect()
    }

    pub(crate) fn versions_with(
        &self,
        content: &Content,
    ) -> impl Iterator<Item = (VersionId, &VersionEntry)> {
        let matching = self.versions.iter().filter(move |(_, stored)| stored.info.matches(content));
        matching.map(|(version, stored)| (*version, stored))
    }
}

fn info(tables: &dyn Reader, tenant: TenantId, row: &Version) -> Result<ContentInfo, TableError> {
    let checksum = match row.checksum {
        Checksum::Verified(hash) | Checksum::Mismatch(hash) => Some(hash),
        Checksum::Unknown | Checksum::Pending(_) => None,
    };
    let mut chunks = Vec::new();
    match &row.content {
        Chunks::Inline(list) => chunks.extend(list.iter().map(|chunk| chunk.hash)),
        Chunks::Paged(manifest) => {
            table::scan::<ManifestPages>(tables, &(tenant, *manifest), &mut |_, page| {
                chunks.extend(page.chunks.iter().flatten().map(|chunk| chunk.hash));
                ControlFlow::Continue(())
            })?;
        }
    }
    Ok(ContentInfo { size: row.size, checksum, chunks })
}
