//! Compares the manifest with the journal, and lists the work in scratch tables.

use api_sync_engine::Failure;
use serde::{Deserialize, Serialize};

use super::rows::{Entry, Fingerprint};
use super::sites::CLAIMS;
use super::{Tree, files, names};
use crate::findings::FindingKind;
use crate::intake::KEPT;
use crate::journal::{ITEMS, Kind, Placed};
use crate::manifest::Record;

/// [`Wanted`] folders that are new, and items that have moved, in the manifest's order.
pub(super) const NEW_FOLDERS: &str = "tree.new_folders";
pub(super) const MOVES: &str = "tree.moves";
/// The tags of the items whose tags have changed, by manifest id.
pub(super) const TAGS: &str = "tree.tags";
/// The manifest ids of the imported items that get something new, and of the folders above them.
pub(super) const RECEIVERS: &str = "tree.receivers";
/// [`Leaving`] items by their id in ScaiDrive.
pub(super) const LEAVING: &str = "tree.leaving";
/// The manifest ids of the deleted items whose parents remain.
pub(super) const DELETIONS: &str = "tree.deletions";
/// All deleted items, under the id of the topmost one, a NUL and their own.
pub(super) const DELETED_BELOW: &str = "tree.deleted_below";

/// Limits a walk along the journal's parents, which a failed move can turn into a cycle.
pub(super) const ANCESTORS_MAX: usize = 1024;

/// Where the manifest has an item.
#[derive(Serialize, Deserialize)]
pub(super) struct Wanted {
    pub(super) id: String,
    pub(super) parent: String,
    pub(super) name: String,
}

/// An item that is going to free its name.
#[derive(Serialize, Deserialize)]
pub(super) struct Leaving {
    /// The manifest id.
    pub(super) id: String,
    pub(super) is_deleted: bool,
}

impl Tree<'_> {
    /// Returns whether there are files to send.
    pub(super) fn plan(&self) -> Result<bool, Failure> {
        let (mut has_files, mut unchanged) = (false, 0);
        let mut share = ShareTotal::default();
        for (index, record) in self.pass.items()?.enumerate() {
            match record? {
                Record::Share(next) => {
                    self.note_total(std::mem::take(&mut share));
                    share.id = next.id;
                }
                Record::Folder(it) => {
                    let wanted = Wanted { id: it.id, parent: it.parent, name: it.name };
                    self.plan_item(index, Kind::Folder, &wanted, &it.tags)?;
                }
                Record::File(file) => {
                    let (id, parent, name) = (&file.id, file.parent.clone(), file.name.clone());
                    let wanted = Wanted { id: id.clone(), parent, name };
                    let entry = self.plan_item(index, Kind::File, &wanted, &file.tags)?;
                    let imported = entry.and_then(|entry| entry.content);
                    if imported
                        .as_ref()
                        .is_some_and(|it| it.current == Some(Fingerprint::of(&file)))
                    {
                        unchanged += 1;
                        continue;
                    }
                    if imported.is_some() {
                        self.add_receiver(id)?;
                    }
                    let bytes = files::bytes_of(&files::steps(&file, imported.as_ref()).0);
                    self.pass.engine.progress.inc_length(if self.is_dry { 0 } else { bytes });
                    (share.files, share.bytes) =
                        (share.files + 1, share.bytes.saturating_add(bytes));
                    has_files = true;
                }
                _ => {}
            }
        }
        self.note_total(share);
        self.pass.count("files", 0);
        self.pass.count("unchanged", unchanged);
        if self.pass.is_complete {
            self.plan_deletions()?;
        }
        Ok(has_files)
    }

    fn note_total(&self, ShareTotal { id, files, bytes }: ShareTotal) {
        if self.is_dry && files > 0 {
            let size = bytesize::ByteSize(bytes);
            let detail = format!("new or changed files: {files}, {size} with their versions");
            self.report(FindingKind::Note, &id, detail);
        }
    }

    /// Returns the item's entry, if it has one.
    fn plan_item(
        &self,
        index: usize,
        kind: Kind,
        wanted: &Wanted,
        tags: &[String],
    ) -> Result<Option<Entry>, Failure> {
        let (scratch, id) = (&self.pass.scratch, wanted.id.as_str());
        let mut entry = self.entry(id)?;
        // An id that is a path can pass from a file to a folder. The old item counts as deleted.
        if let Some(old) = entry.take_if(|entry| entry.kind != kind) {
            self.save(&format!("{id} (replaced {})", old.id), &old)?;
            self.pass.journal.remove(ITEMS, id)?;
        }
        if entry.as_ref().map_or(&[][..], |entry| &entry.tags) != tags {
            scratch.put(TAGS, id, &tags)?;
            self.add_receiver(id)?;
        }
        if let Some(entry) = entry.as_mut().filter(|entry| entry.is_kept) {
            entry.is_kept = false;
            self.save(id, entry)?;
        }
        match &entry {
            Some(Entry { spot, .. })
                if spot.parent == wanted.parent && spot.source_name == wanted.name =>
            {
                self.report_name(id, spot);
                return Ok(entry);
            }
            Some(entry) => {
                scratch.put(MOVES, &format!("{index:016x}"), wanted)?;
                let leaving = Leaving { id: id.to_owned(), is_deleted: false };
                scratch.put(LEAVING, &entry.id, &leaving)?;
            }
            None if kind == Kind::Folder => {
                scratch.put(NEW_FOLDERS, &format!("{index:016x}"), wanted)?;
            }
            None => {}
        }
        self.add_receiver(&wanted.parent)?;
        // A name that is valid as it is goes to its first bearer, before any name is made up.
        if names::clean(&wanted.name).as_str() == wanted.name {
            let key = names::key(&wanted.parent, &wanted.name);
            if scratch.get::<String>(CLAIMS, &key)?.is_none() {
                scratch.put(CLAIMS, &key, &id)?;
            }
        }
        Ok(entry)
    }

    /// Does nothing for a new item, whose parent is added on its own.
    fn add_receiver(&self, id: &str) -> Result<(), Failure> {
        if self.pass.journal.item(id)?.is_none() {
            return Ok(());
        }
        let mut at = id.to_owned();
        while self.pass.scratch.get::<bool>(RECEIVERS, &at)?.is_none()
            && let Some(parent) = self.pass.listed(&at)?.and_then(|listed| listed.parent)
        {
            self.pass.scratch.put(RECEIVERS, &at, &true)?;
            at = parent;
        }
        Ok(())
    }

    fn plan_deletions(&self) -> Result<(), Failure> {
        let scratch = &self.pass.scratch;
        if scratch.get::<bool>(KEPT, "")?.is_some() {
            return Ok(());
        }
        for row in self.pass.journal.scan::<Placed>(ITEMS, "") {
            let (id, placed) = row?;
            if placed.kind == Kind::Share || self.pass.listed(&id)?.is_some() {
                continue;
            }
            let Some(top) = self.topmost_deleted(&id)? else { continue };
            if top == id {
                scratch.put(DELETIONS, &id, &true)?;
            }
            scratch.put(DELETED_BELOW, &format!("{top}\0{id}"), &id)?;
            scratch.put(LEAVING, &placed.id, &Leaving { id, is_deleted: true })?;
        }
        Ok(())
    }

    /// Returns the highest item that was deleted with this unlisted one. Returns `None` if it may
    /// still exist: the export could not read it or a folder above it, or lacks its whole share.
    fn topmost_deleted(&self, id: &str) -> Result<Option<String>, Failure> {
        let (mut top, mut at, mut is_below_listed) = (id.to_owned(), id.to_owned(), false);
        for _ in 0..ANCESTORS_MAX {
            if self.pass.scratch.get::<bool>(KEPT, &at)?.is_some() {
                break;
            }
            if let Some(listed) = self.pass.listed(&at)? {
                let Some(parent) = listed.parent else { return Ok(Some(top)) };
                (at, is_below_listed) = (parent, true);
            } else if let Some(entry) = self.entry(&at)?.filter(|_| !is_below_listed) {
                top = std::mem::replace(&mut at, entry.spot.parent);
            } else {
                break;
            }
        }
        Ok(None)
    }
}

/// What a dry run says about one share.
#[derive(Default)]
struct ShareTotal {
    id: String,
    files: u64,
    bytes: u64,
}
