//! Moves what the source has deleted to the trash, unless it holds work done in ScaiDrive
//! or may only have moved into a folder that the export could not read.

use api_sync_engine::copy::apply;
use api_sync_engine::{Exit, Failure};
use api_types::v1::conflicts::Strategy;
use api_types::v1::sync::{
    ApplyChange, ApplyStatus, ApplyType, MinimalSnapshotLine, SnapshotItem, SnapshotQuery,
};
use api_types::v1::{Item, ItemType};
use futures_util::{TryStreamExt, stream};

use super::additions::CONTENTS;
use super::folders::change;
use super::plan::{DELETED_BELOW, DELETIONS, LEAVING, Leaving};
use super::rows::{self, Entry};
use super::{REQUESTS_IN_FLIGHT, Tree};
use crate::findings::FindingKind;
use crate::journal::{ITEMS, Kind};
use crate::{Pass, intake};

/// The items that a dry run would have moved, by their id in ScaiDrive.
pub(super) const MOVED_IN_DRY_RUN: &str = "tree.moved_in_dry_run";

/// The manifest ids of the items whose deletions this pass has held.
const HELD: &str = "tree.held";
/// Its one row is the result of [`unreadable_folders`].
const UNREADABLE: &str = "tree.unreadable";

const KEPT: &str = "it was deleted at the source, and stays because it was changed in ScaiDrive, \
                    or got a link or comment there";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Deletion {
    Done,
    /// It stays, which has been reported.
    Kept,
    /// The folder has items that must move out first.
    Waiting,
    /// It may still exist at the source.
    Held,
}

/// Whether the export could not read a share or folder of the import. Any missing item may be
/// there.
pub(super) fn are_held(pass: &Pass) -> Result<bool, Failure> {
    Ok(!pass.options.allow_deletions && unreadable_folders(pass)?.is_some())
}

/// Names the first of those shares and folders, and counts the others.
fn unreadable_folders(pass: &Pass) -> Result<Option<String>, Failure> {
    if let Some(named) = pass.scratch.get(UNREADABLE, "")? {
        return Ok(named);
    }
    let (mut first, mut count) = (None, 0_u64);
    for row in pass.scratch.scan::<bool>(intake::KEPT, "") {
        let (id, _) = row?;
        let imported = pass.journal.item(&id)?.map(|placed| placed.kind);
        let kind = pass.listed(&id)?.map(|listed| listed.kind).or(imported);
        if kind.is_some_and(|kind| kind != Kind::File) {
            first.get_or_insert(id);
            count += 1;
        }
    }
    let mut named = None;
    if let Some(id) = first {
        let path = pass.scratch.get(intake::KEPT_PATHS, &id)?.unwrap_or_else(|| pass.path(&id));
        named = Some(if count == 1 { path } else { format!("{path} and {} more", count - 1) });
    }
    pass.scratch.put(UNREADABLE, "", &named).map(|()| named)
}

/// Returns the manifest ids of the items whose deletions this pass has held.
pub(crate) fn held_items(pass: &Pass) -> Result<Vec<String>, Failure> {
    pass.scratch.scan::<bool>(HELD, "").map(|row| Ok(row?.0)).collect()
}

impl Tree<'_> {
    pub(super) async fn delete_items(&self) -> Result<(), Failure> {
        let delete = |(id, _): (String, bool)| async move {
            let detail = match Box::pin(self.delete_item(&id)).await? {
                Deletion::Done | Deletion::Kept => return Ok(()),
                Deletion::Waiting => {
                    "it was not deleted, because items in it could not be moved out".to_owned()
                }
                Deletion::Held => {
                    self.pass.scratch.put(HELD, &id, &true)?;
                    match unreadable_folders(self.pass)? {
                        Some(folders) => format!(
                            "it was not deleted, because it may have moved into a folder that the \
                             export could not read ({folders}); make that readable, or add \
                             --allow-deletions"
                        ),
                        None => "it was not deleted, because only another computer's export has \
                                 seen it; if it is gone at the source, add --allow-deletions"
                            .to_owned(),
                    }
                }
            };
            if let Some(entry) = self.entry(&id)? {
                self.pass.report(FindingKind::Failed, self.former_path(&entry), detail);
            }
            Ok(())
        };
        let deletions = stream::iter(self.pass.scratch.scan(DELETIONS, ""));
        deletions.try_for_each_concurrent(REQUESTS_IN_FLIGHT, delete).await
    }

    /// Returns the path that an item had at the source.
    pub(super) fn former_path(&self, entry: &Entry) -> String {
        format!("{}/{}", self.pass.path(&entry.spot.parent), entry.spot.name)
    }

    pub(super) async fn delete_item(&self, id: &str) -> Result<Deletion, Failure> {
        let Some(entry) = self.entry(id)? else { return Ok(Deletion::Done) };
        let path = self.former_path(&entry);
        if entry.is_kept {
            self.pass.report(FindingKind::Note, path, KEPT);
            return Ok(Deletion::Kept);
        }
        let deletion = match self.trash(&entry).await {
            Ok(open @ (Deletion::Waiting | Deletion::Held)) => return Ok(open),
            Ok(Deletion::Kept) => {
                self.pass.report(FindingKind::Conflict, path, KEPT);
                self.save(id, &Entry { is_kept: true, ..entry })?;
                Deletion::Kept
            }
            Ok(Deletion::Done) => {
                for row in self.pass.scratch.scan::<String>(DELETED_BELOW, &format!("{id}\0")) {
                    self.pass.journal.remove(ITEMS, &row?.1)?;
                }
                Deletion::Done
            }
            Err(failure) => {
                self.pass.scratch.remove(LEAVING, &entry.id)?;
                self.pass.fail(path, failure.hint("it was not deleted"))?;
                Deletion::Kept
            }
        };
        self.pass.scratch.remove(DELETIONS, id).map(|()| deletion)
    }

    async fn trash(&self, entry: &Entry) -> Result<Deletion, Failure> {
        let Some(item) = self.fetch_live(&entry.placed()).await? else { return Ok(Deletion::Done) };
        let share_id = rows::share_id(&item);
        let verdict = match &item {
            _ if !entry.spot.holds(&item) => Deletion::Kept,
            Item::File(file) if entry.version_id() == Some(&file.version_id) => Deletion::Done,
            Item::File(_) => Deletion::Kept,
            Item::Folder(_) => self.inspect_folder(share_id, &entry.id).await?,
        };
        if verdict != Deletion::Done {
            return Ok(verdict);
        }
        let place = (&*entry.spot.parent, &*entry.spot.source_name);
        let is_unseen = crate::aliases::is_unseen(self.pass, place, entry.kind)?;
        if are_held(self.pass)? || (is_unseen && !self.pass.options.allow_deletions) {
            return Ok(Deletion::Held);
        }
        if Box::pin(self.has_additions(entry)).await? {
            return Ok(Deletion::Kept);
        }
        match entry.item_type() {
            _ if self.is_dry => {}
            ItemType::File if !self.trash_file(share_id, entry).await? => {
                return Ok(Deletion::Kept);
            }
            ItemType::File => {}
            kind @ ItemType::Folder => {
                super::wait_for(self.pass, self.client.start_delete(kind, &entry.id, false).await?)
                    .await?;
            }
        }
        self.pass.count("deleted", 1);
        self.release(&entry.spot).map(|()| Deletion::Done)
    }

    /// Returns `false` if the file has just been edited.
    async fn trash_file(&self, share_id: &str, entry: &Entry) -> Result<bool, Failure> {
        let deletion = ApplyChange {
            resource_id: Some(entry.id.clone()),
            base_version_id: entry.version_id().map(str::to_owned),
            ..change(ItemType::File, ApplyType::Deleted)
        };
        let applied = apply(self.client, share_id, Strategy::ServerWins, vec![deletion]).await?;
        let result = applied.results.into_iter().next();
        match result.map(|it| (it.status, it.error)) {
            Some((ApplyStatus::Applied, ..)) => Ok(true),
            Some((ApplyStatus::Conflict, ..)) => Ok(false),
            Some((_, Some(error))) => Err(Failure::refused(error)),
            _ => Err(Failure::new(Exit::Failed, "the server gave no result")),
        }
    }

    /// Returns `Done` if the source has deleted all that is in a folder, and it is all unchanged.
    async fn inspect_folder(&self, share_id: &str, folder_id: &str) -> Result<Deletion, Failure> {
        let query =
            SnapshotQuery { share_id: share_id.to_owned(), folder_id: Some(folder_id.to_owned()) };
        let (mut lines, mut verdict) =
            (self.client.snapshot_minimal(&query).await?, Deletion::Done);
        // A folder that moves out takes its contents along. Parents come before their children.
        let moving = format!("tree.moving_out {}", self.pass.engine.world.random());
        while let Some(line) = lines.next().await? {
            let MinimalSnapshotLine::Item(item) = line else { continue };
            let (parent_id, name, version_id) = match &item {
                SnapshotItem::File(it) => (&it.folder_id, &it.name, Some(it.version_id.as_str())),
                SnapshotItem::Folder(it) => (&it.parent_id, &it.name, None),
            };
            let (scratch, parent_id) =
                (&self.pass.scratch, parent_id.as_deref().unwrap_or(share_id));
            let leaving: Option<Leaving> = scratch.get(LEAVING, item.id())?;
            let is_moved = leaving.as_ref().is_some_and(|it| !it.is_deleted);
            let has_left = scratch.get::<bool>(MOVED_IN_DRY_RUN, item.id())?.is_some();
            if is_moved || has_left || scratch.get::<bool>(&moving, parent_id)?.is_some() {
                scratch.put(&moving, item.id(), &true)?;
                verdict = if is_moved { Deletion::Waiting } else { verdict };
                continue;
            }
            let entry = leaving.map(|it| self.entry(&it.id)).transpose()?.flatten();
            let is_unchanged = entry.is_some_and(|entry| {
                (entry.spot.parent_id.as_str(), &entry.spot.name) == (parent_id, name)
                    && entry.version_id() == version_id
                    && !entry.is_kept
            });
            if !is_unchanged {
                return Ok(Deletion::Kept);
            }
            let kind = if version_id.is_some() { Kind::File } else { Kind::Folder };
            scratch.put(CONTENTS, &format!("{folder_id}\0{}", item.id()), &(item.id(), kind))?;
        }
        Ok(verdict)
    }
}
