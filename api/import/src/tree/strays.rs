//! Keeps new content out of *strays*: items that have not followed a move at the source, their own
//! or that of a folder above them, because they were moved or deleted in ScaiDrive. Their place can
//! have readers whom the source has shut out by its move.
//!
//! An item that only a user has moved is *exposed* while its place has readers whom the source
//! keeps out. It gets nothing new either.

use std::cell::RefCell;

use api_sync_engine::Failure;
use api_types::v1::Item;
use api_types::v1::sync::{MinimalSnapshotLine, SnapshotQuery};
use futures_util::{TryStreamExt, stream};

use super::plan::{ANCESTORS_MAX, MOVES, RECEIVERS, Wanted};
use super::sites::BLOCKED;
use super::{REQUESTS_IN_FLIGHT, Tree, rows};
use crate::findings::FindingKind;
use crate::journal::{Kind, Placed};
use crate::manifest::Record;
use crate::{Pass, access};

/// The manifest ids of the strays.
const STRAYS: &str = "tree.strays";
/// The scratch table of the exposed items' manifest ids.
const EXPOSED: &str = "tree.exposed";
/// By a folder's manifest id, that of the nearest moved folder at or above it.
const CARRIERS: &str = "tree.carriers";
/// The items in a moved folder, under its manifest id, a NUL and their id in ScaiDrive.
const CARRIED: &str = "tree.carried";

/// Returns the nearest item at or above `id` that `is_marked` accepts.
fn find_above(
    pass: &Pass,
    id: &str,
    is_marked: impl Fn(&str) -> Result<Option<bool>, Failure>,
) -> Result<Option<String>, Failure> {
    let mut next = Some(id.to_owned());
    while let Some(at) = next {
        if is_marked(&at)?.is_some() {
            return Ok(Some(at));
        }
        next = pass.listed(&at)?.and_then(|listed| listed.parent);
    }
    Ok(None)
}

fn stray_or_exposed(pass: &Pass, id: &str) -> Result<Option<bool>, Failure> {
    Ok(pass.journal.get(STRAYS, id)?.or(pass.scratch.get(EXPOSED, id)?))
}

/// Whether the item or a folder above it is a stray, is exposed, or has just failed to move.
pub(crate) fn is_misplaced(pass: &Pass, id: &str) -> Result<bool, Failure> {
    let is_marked = |at: &str| Ok(stray_or_exposed(pass, at)?.or(pass.scratch.get(BLOCKED, at)?));
    Ok(find_above(pass, id, is_marked)?.is_some())
}

/// Returns the manifest ids of the strays.
pub(crate) fn stray_items(pass: &Pass) -> Result<Vec<String>, Failure> {
    pass.journal.scan::<bool>(STRAYS, "").map(|row| Ok(row?.0)).collect()
}

/// Returns the ids of the folders that an item is below in ScaiDrive, the nearest first, and then
/// that of its share. A deleted item has none.
pub(crate) async fn folders_above(pass: &Pass, placed: &Placed) -> Result<Vec<String>, Failure> {
    let (tree, mut ids) = (Tree::new(pass), Vec::new());
    let mut next = tree.fetch_live(placed).await?;
    while let Some(item) = next.take().filter(|_| ids.len() < ANCESTORS_MAX) {
        let parent_id = rows::parent_id(&item);
        ids.push(parent_id.to_owned());
        if parent_id != rows::share_id(&item) {
            next = tree.fetch(Kind::Folder, parent_id).await?;
        }
    }
    Ok(ids)
}

impl Tree<'_> {
    /// Finds the exposed items among those that are about to get something new.
    pub(super) async fn find_exposed(&self) -> Result<(), Failure> {
        let moved = &RefCell::new(Vec::new());
        let check = |(id, _): (String, bool)| async move {
            if Box::pin(self.is_moved_here(&id)).await? {
                moved.borrow_mut().push(id);
            }
            Ok::<_, Failure>(())
        };
        let receivers = stream::iter(self.pass.scratch.scan(RECEIVERS, ""));
        receivers.try_for_each_concurrent(REQUESTS_IN_FLIGHT, check).await?;
        for id in Box::pin(access::exposed(self.pass, moved.take())).await? {
            self.has_strays.set(true);
            self.pass.scratch.put(EXPOSED, &id, &true)?;
        }
        Ok(())
    }

    /// Whether a user has moved an item to another folder, and the source has not.
    async fn is_moved_here(&self, id: &str) -> Result<bool, Failure> {
        let parent = self.pass.listed(id)?.and_then(|listed| listed.parent);
        let entry = self.entry(id)?.filter(|entry| Some(&entry.spot.parent) == parent.as_ref());
        let Some(entry) = entry else { return Ok(false) };
        let Some(item) = self.fetch_live(&entry.placed()).await? else { return Ok(false) };
        Ok(!self.is_folder(&entry.spot.parent, rows::parent_id(&item))?)
    }

    pub(super) fn set_stray(&self, id: &str, is_stray: bool) -> Result<(), Failure> {
        if !is_stray {
            return self.pass.journal.remove(STRAYS, id);
        }
        self.has_strays.set(true);
        self.pass.journal.put(STRAYS, id, &true)
    }

    /// Finds the strays among the moved folders and their contents, before any folder is created
    /// or moved. A file that has moved on its own is looked at when it is moved.
    pub(super) async fn find_strays(&self) -> Result<(), Failure> {
        let mut has_carriers = false;
        for row in self.pass.scratch.scan::<Wanted>(MOVES, "") {
            let (_, Wanted { id, parent, .. }) = row?;
            let entry = self.entry(&id)?;
            let Some(entry) =
                entry.filter(|it| it.kind == Kind::Folder && it.spot.parent != parent)
            else {
                continue;
            };
            let Some(folder) = self.fetch_live(&entry.placed()).await? else {
                self.set_stray(&id, true)?;
                continue;
            };
            let here = rows::parent_id(&folder);
            self.set_stray(&id, here != entry.spot.parent_id && !self.is_folder(&parent, here)?)?;
            let share_id = rows::share_id(&folder).to_owned();
            let query = SnapshotQuery { share_id, folder_id: Some(entry.id) };
            let mut lines = self.client.snapshot_minimal(&query).await?;
            while let Some(line) = lines.next().await? {
                if let MinimalSnapshotLine::Item(item) = line {
                    self.pass.scratch.put(CARRIED, &format!("{id}\0{}", item.id()), &true)?;
                }
            }
            self.pass.scratch.put(CARRIERS, &id, &id)?;
            has_carriers = true;
        }
        if has_carriers { self.find_left_out() } else { Ok(()) }
    }

    /// Finds the items that the source has moved with a folder, and that are not in it here.
    fn find_left_out(&self) -> Result<(), Failure> {
        let scratch = &self.pass.scratch;
        for record in self.pass.items()? {
            let (id, parent) = match record? {
                Record::Folder(it) => (it.id, it.parent),
                Record::File(it) => (it.id, it.parent),
                _ => continue,
            };
            let Some(carrier) = scratch.get::<String>(CARRIERS, &parent)? else { continue };
            let Some(entry) = self.entry(&id)?.filter(|it| it.spot.parent == parent) else {
                continue;
            };
            if scratch.get::<bool>(CARRIED, &format!("{carrier}\0{}", entry.id))?.is_none() {
                self.set_stray(&id, true)?;
            } else if entry.kind == Kind::Folder {
                scratch.put(CARRIERS, &id, &carrier)?;
            }
        }
        Ok(())
    }

    /// Whether a share or folder of the manifest has this id in ScaiDrive.
    pub(super) fn is_folder(&self, id: &str, folder_id: &str) -> Result<bool, Failure> {
        Ok(self.pass.journal.item(id)?.is_some_and(|placed| placed.id == folder_id))
    }

    /// Forgets the strays that a user has moved to the source's folder, and reports the others. A
    /// deleted one stays a stray, because it can be restored to its old place.
    pub(super) async fn review_strays(&self) -> Result<(), Failure> {
        for row in self.pass.journal.scan::<bool>(STRAYS, "") {
            let (id, _) = row?;
            let entry = self.entry(&id)?;
            self.set_stray(&id, entry.is_some())?;
            let Some(mut entry) = entry else { continue };
            let Some(item) = self.fetch_live(&entry.placed()).await? else { continue };
            if self.is_folder(&entry.spot.parent, rows::parent_id(&item))? {
                entry.spot.parent_id = rows::parent_id(&item).to_owned();
                self.save(&id, &entry)?;
                self.set_stray(&id, false)?;
            } else if self.pass.listed(&id)?.is_some() {
                let path = match &item {
                    Item::File(file) => &file.path,
                    Item::Folder(folder) => &folder.path,
                };
                let detail = format!(
                    "it has not followed a move at the source, and is at \"{path}\" in ScaiDrive, \
                     where other people may read it"
                );
                self.report(FindingKind::Note, &id, detail);
            }
        }
        Ok(())
    }

    /// Whether `place` is at or below a stray or an exposed item. If so, this reports that the item
    /// `id` must wait.
    pub(super) fn waits_for_stray(&self, id: &str, place: &str) -> Result<bool, Failure> {
        if !self.has_strays.get() {
            return Ok(false);
        }
        let stray = find_above(self.pass, place, |at| stray_or_exposed(self.pass, at))?;
        let Some(stray) = stray else { return Ok(false) };
        let detail = format!(
            "its change was not imported, because {} is deleted or in another folder in ScaiDrive, \
             which may have other readers; put that where the source has it, and run the import \
             again",
            self.pass.path(&stray)
        );
        self.report(FindingKind::Conflict, id, detail);
        Ok(true)
    }
}
