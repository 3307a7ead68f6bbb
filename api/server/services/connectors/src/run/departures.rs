//! Recognizes items that left the source in an earlier run and have returned, without any I/O.
//!
//! The evidence must be strong, because an item's links serve whatever takes its identity. A name
//! alone is not enough.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use api_connectors_source::{Entry, EntryKind};
use api_ops::meta::query::departure::DepartedItems;
use api_ops::meta::table::connector::{SourceStamp, SyncRecord};
use api_ops::meta::table::item::{ItemId, Parent};
use api_ops::meta::table::save::{Departure, SAVE_WINDOW, SaveSign};
use api_sync_core::{Step, is_draft_of, join, split};
use node_base::save_names::{is_backup_of, is_temporary};

use super::records::Records;
use super::source_tree::{SourceTree, inside, may_be_draft, stamp};

/// The most backups and temporary files in one folder that are compared with a deleted file.
const SIBLINGS_MAX: usize = 256;
/// The most temporary files that a departure remembers.
const DRAFTS_MAX: usize = 4;

/// An item in the trash that is at the source again.
pub(super) struct Return {
    pub(super) item: ItemId,
    pub(super) record: SyncRecord,
    /// Only its path and size agree, so its content must be compared first.
    pub(super) needs_comparison: bool,
}

type Departed = (ItemId, Departure);

pub(super) struct Evidence<'a> {
    departed: &'a DepartedItems,
    source: &'a SourceTree,
    /// The paths of the recorded and the deleted folders.
    folders: BTreeMap<Parent, String>,
    /// The last item that was deleted from each path.
    by_path: BTreeMap<String, &'a Departed>,
    /// The recorded paths by source id.
    known: BTreeMap<u64, &'a str>,
}

impl<'a> Evidence<'a> {
    pub(super) fn new(
        departed: &'a DepartedItems,
        source: &'a SourceTree,
        root: Parent,
        records: &'a Records,
    ) -> Self {
        let (mut open, mut known) = (vec![(root, String::new())], BTreeMap::new());
        for (path, (id, record)) in records {
            known.insert(record.source.id, path.as_str());
            if let ItemId::Folder(id) = id {
                open.push((Some(*id), path.clone()));
            }
        }
        let mut children: BTreeMap<Parent, Vec<&Departed>> = BTreeMap::new();
        for row in &departed.deleted {
            children.entry(row.1.record.parent).or_default().push(row);
        }
        let (mut folders, mut by_path) = (BTreeMap::new(), BTreeMap::new());
        while let Some((parent, folder)) = open.pop() {
            for row in children.remove(&parent).unwrap_or_default() {
                let path = join(&folder, &row.1.record.name);
                if let ItemId::Folder(id) = row.0 {
                    open.push((Some(id), path.clone()));
                }
                let last = by_path.entry(path).or_insert(row);
                if last.1.at < row.1.at {
                    *last = row;
                }
            }
            folders.insert(parent, folder);
        }
        Self { departed, source, folders, by_path, known }
    }

    fn path_of(&self, departure: &Departure) -> Option<String> {
        Some(join(self.folders.get(&departure.record.parent)?, &departure.record.name))
    }

    /// Returns the documents that became backups, with the paths at which their saves have ended.
    pub(super) fn finished_saves(&self) -> impl Iterator<Item = (ItemId, String)> {
        let rows = self.departed.set_aside.iter();
        rows.filter_map(|(id, departure)| Some((*id, self.saved_at(departure)?)))
    }

    /// Returns a document's former path, if the file there is the result of its save.
    fn saved_at(&self, departure: &Departure) -> Option<String> {
        let (sign, path) = (departure.sign.as_ref()?, self.path_of(departure)?);
        let entry = self.source.entries.get(&path).filter(|it| it.kind == EntryKind::File)?;
        // The next run may come long after the save.
        let is_timely = [self.departed.now.millis(), entry.modified_ms].iter().any(|time| {
            u128::from(time.abs_diff(departure.at.millis())) <= SAVE_WINDOW.as_millis()
        });
        let (folder, name) = split(&path);
        let is_other_document = self
            .known
            .get(&stamp(entry).id)
            .is_some_and(|from| split(from).0 != folder || !is_draft_of(split(from).1, name));
        let is_expected = match sign {
            SaveSign::Drafts(drafts) => drafts.iter().any(|it| is_same_file(*it, stamp(entry))),
            SaveSign::Backup => true,
        };
        (is_timely && is_expected && !is_other_document).then_some(path)
    }

    /// Matches deleted items with the `new` entries, which have neither an item nor a record.
    pub(super) fn returns(&self, new: &BTreeMap<&str, &Entry>) -> BTreeMap<String, Return> {
        let mut unknown = BTreeMap::new();
        for (path, entry) in new {
            // A server without file ids gets ids that only repeat the path.
            if !entry.id.starts_with("path:") && !self.known.contains_key(&stamp(entry).id) {
                unknown.insert(stamp(entry).id, *path);
            }
        }
        let (mut found, mut taken) = (BTreeMap::new(), BTreeSet::new());
        let mut claim = |path: &str, (item, departure): &Departed, needs_comparison| {
            let is_alike = new.get(path).is_some_and(|entry| {
                (entry.kind == EntryKind::Folder) == matches!(item, ItemId::Folder(_))
            });
            if is_alike && !found.contains_key(path) && taken.insert(*item) {
                let record = departure.record.clone();
                found.insert(path.to_owned(), Return { item: *item, record, needs_comparison });
            }
        };
        // A document has the source id of the draft that was deleted before it.
        let mut rows: Vec<&Departed> = self.departed.deleted.iter().collect();
        rows.sort_by_key(|(_, it)| (is_temporary(&it.record.name), Reverse(it.at)));
        for row in rows {
            let Some(path) = unknown.get(&row.1.record.source.id) else { continue };
            let is_backup = is_backup_of(split(path).1, &row.1.record.name);
            if !is_backup || self.saved_at(&row.1).is_none() {
                claim(path, row, false);
            }
        }
        for (path, entry) in new {
            let Some(row) = self.by_path.get(*path) else { continue };
            let is_unknown = !self.known.contains_key(&stamp(entry).id);
            if self.saved_at(&row.1).is_some() {
                claim(path, row, false);
            } else if is_unknown && entry.kind == EntryKind::Folder {
                if self.has_its_files(path, &row.1) {
                    claim(path, row, false);
                }
            } else if is_unknown && entry.size > 0 && entry.size == row.1.record.source.size {
                claim(path, row, true);
            }
        }
        found
    }

    /// Returns whether most files that left with a folder are in it again, with their sizes and
    /// times, as after a restore from a backup.
    fn has_its_files(&self, folder: &str, departure: &Departure) -> bool {
        let (mut all, mut back) = (0, 0);
        for (path, (id, file)) in self.by_path.range(inside(folder)) {
            if matches!(id, ItemId::File(_)) && departure.at.since(file.at) <= SAVE_WINDOW {
                let was = (file.record.source.size, file.record.source.modified_ms);
                let now = self.source.entries.get(path).map(|it| (it.size, it.modified_ms));
                (all, back) = (all + 1, back + usize::from(now == Some(was)));
            }
        }
        back * 2 > all
    }
}

/// A rename can change a file's id: Windows gives it the creation time of the name's last file.
fn is_same_file(a: SourceStamp, b: SourceStamp) -> bool {
    a.id == b.id || (a.tag, a.size) == (b.tag, b.size)
}

/// Returns the files that `steps` delete in the share while a program seems to be saving them.
pub(super) fn save_signs(
    steps: &[Step],
    source: &SourceTree,
    records: &Records,
) -> BTreeMap<String, SaveSign> {
    let is_deletion = |step: &&Step| matches!(step, Step::DeleteRemote { is_folder: false, .. });
    let deleted = || steps.iter().filter(is_deletion).map(Step::path);
    let mut siblings: BTreeMap<_, _> = deleted().map(|path| (split(path).0, Vec::new())).collect();
    if siblings.is_empty() {
        return BTreeMap::new();
    }
    let excluded = source.excluded_drafts.iter().map(|(path, stamp)| (path, *stamp));
    let listed = source.entries.iter().filter(|(_, entry)| may_be_draft(entry));
    for (path, stamp) in excluded.chain(listed.map(|(path, entry)| (path, stamp(entry)))) {
        if let Some(found) = siblings.get_mut(split(path).0) {
            found.push((split(path).1, stamp));
        }
    }
    for found in siblings.values_mut() {
        found.sort_by_key(|(_, stamp)| Reverse(stamp.modified_ms));
        found.truncate(SIBLINGS_MAX);
    }
    let sign_of = |path: &str| {
        let ((folder, document), own) = (split(path), records.get(path)?.1.source);
        let beside = || siblings[folder].iter();
        if beside().any(|(name, it)| is_same_file(*it, own) && is_backup_of(name, document)) {
            return Some((path.to_owned(), SaveSign::Backup));
        }
        let drafts = beside().filter(|(name, _)| is_draft_of(name, document));
        let drafts: Vec<_> = drafts.map(|(_, stamp)| *stamp).take(DRAFTS_MAX).collect();
        (!drafts.is_empty()).then(|| (path.to_owned(), SaveSign::Drafts(drafts)))
    };
    deleted().filter_map(sign_of).collect()
}
