//! The source's side of a run: its last scan, updated with the run's own changes.

use std::collections::{BTreeMap, BTreeSet};

use api_connectors_source::{Entry, EntryKind, ErrorKind, Listing, is_disposable};
use api_ops::meta::table::connector::{SkipReason, SourceStamp};
use api_sync_core::{Inode, Local, LocalFile, Stamp, is_within, join, split};
use node_base::{Name, NamePolicy, save_names};
use twox_hash::XxHash3_128;

use crate::filter::Filter;

/// Keys are paths as the share would store them, which may be another Unicode form than the
/// source's own [`Entry::path`]. The base folder has the empty path.
#[derive(Debug, Default)]
pub(super) struct SourceTree {
    pub(super) entries: BTreeMap<String, Entry>,
    /// The topmost paths that the filter leaves out.
    pub(super) excluded: BTreeSet<String>,
    /// Why each was left out, by its path at the time of the scan.
    pub(super) skip_reasons: BTreeMap<String, SkipReason>,
    /// The excluded files that may be part of a save.
    pub(super) excluded_drafts: BTreeMap<String, SourceStamp>,
    /// Paths whose state is unknown, with the reason.
    pub(super) problems: BTreeMap<String, String>,
    /// Those of them that are links.
    pub(super) links: BTreeSet<String>,
    /// Those of them whose name is the problem.
    misnamed: BTreeSet<String>,
    /// The source may have lost changes, so a missing item is not a deletion.
    pub(super) rolled_back: bool,
}

impl SourceTree {
    pub(super) fn new(listing: Listing, filter: &Filter, policy: NamePolicy) -> Self {
        let mut tree = Self::default();
        tree.entries.insert(String::new(), listing.root);
        for problem in listing.problems {
            if problem.error.kind == ErrorKind::Link {
                tree.links.insert(normalized(&problem.path, policy));
            } else if problem.error.kind == ErrorKind::InvalidName {
                tree.misnamed.insert(normalized(&problem.path, policy));
            }
            tree.problems.insert(normalized(&problem.path, policy), problem.error.message);
        }
        let mut ambiguous = BTreeSet::new();
        for entry in listing.entries {
            let path = normalized(&entry.path, policy);
            if is_within(&tree.excluded, &path) {
                continue;
            }
            if let Some(reason) = filter.entry_skip_reason(&entry) {
                if may_be_draft(&entry) {
                    tree.excluded_drafts.insert(path.clone(), stamp(&entry));
                }
                tree.skip_reasons.insert(path.clone(), reason);
                tree.excluded.insert(path);
            } else if let Some(other) = tree.entries.insert(path, entry) {
                ambiguous.insert(normalized(&other.path, policy));
            }
        }
        // A link has a problem, but no entry.
        for path in tree.problems.keys().filter(|path| !path.is_empty()) {
            let reason = filter.skip_reason(path, true);
            if let Some(reason) = reason.filter(|_| !is_within(&tree.excluded, path)) {
                tree.skip_reasons.insert(path.clone(), reason);
                tree.excluded.insert(path.clone());
            }
        }
        tree.skip_reasons.extend(listing.ignored.into_iter().map(|it| (it, SkipReason::System)));
        tree.entries.retain(|path, _| !is_within(&ambiguous, path));
        let excluded = &tree.excluded;
        tree.problems.retain(|path, _| !is_within(excluded, path));
        let message = "Two names at the source differ only in their Unicode form. Rename one.";
        tree.misnamed.extend(ambiguous.iter().cloned());
        tree.problems.extend(ambiguous.into_iter().map(|path| (path, message.to_owned())));
        tree
    }

    /// Returns whether the scan has failed at a path, for another reason than its name.
    pub(super) fn is_unreadable(&self, path: &str) -> bool {
        self.problems.contains_key(path) && !self.misnamed.contains(path)
    }

    pub(super) fn file_count(&self) -> u64 {
        self.entries.values().filter(|entry| entry.kind == EntryKind::File).count() as u64
    }

    /// Returns the source's own path for a new item, if its folder exists.
    pub(super) fn new_path(&self, path: &str) -> Option<String> {
        let (folder, name) = split(path);
        Some(join(&self.entries.get(folder)?.path, name))
    }

    /// Returns whether a folder holds excluded items other than leftovers such as `.DS_Store`.
    pub(super) fn has_excluded_contents(&self, folder: &str) -> bool {
        self.excluded.range(inside(folder)).any(|path| !is_disposable(split(path).1))
    }

    pub(super) fn has_contents(&self, folder: &str) -> bool {
        self.entries.range(inside(folder)).next().is_some()
    }

    /// Records that the item at `from` is now `entry`, at `to`.
    pub(super) fn rename(&mut self, from: &str, to: &str, entry: Entry) {
        let old_length = self.entries.get(from).map_or(0, |old| old.path.len());
        for path in api_sync_core::rename(&mut self.entries, from, to) {
            if let Some(moved) = self.entries.get_mut(&path) {
                moved.path.replace_range(..old_length, &entry.path);
            }
        }
        api_sync_core::rename(&mut self.problems, from, to);
        let hidden: Vec<String> = self.excluded.range(inside(from)).cloned().collect();
        self.excluded.extend(hidden.iter().map(|path| format!("{to}{}", &path[from.len()..])));
        // A file that was written to in the meantime must still count as changed.
        self.entries.insert(to.to_owned(), entry);
    }
}

/// Returns the range of the paths below a folder. `0` is the character after `/`.
pub(super) fn inside(folder: &str) -> std::ops::Range<String> {
    format!("{folder}/")..format!("{folder}0")
}

/// Returns whether an entry has the name of a backup or a temporary file.
pub(super) fn may_be_draft(entry: &Entry) -> bool {
    let name = entry.name();
    entry.kind == EntryKind::File
        && (save_names::is_temporary(name) || !save_names::originals(name).is_empty())
}

fn normalized(path: &str, policy: NamePolicy) -> String {
    if path.is_ascii() {
        return path.to_owned();
    }
    let name = |text: &str| match Name::new(text, policy) {
        Ok(name) => name.as_str().to_owned(),
        Err(_) => text.to_owned(),
    };
    path.split('/').map(name).collect::<Vec<_>>().join("/")
}

/// Returns the hash under which an id or a tag of the source is stored. It is never 0.
pub(super) fn hash(text: &str) -> u64 {
    (XxHash3_128::oneshot(text.as_bytes()) as u64).max(1)
}

pub(super) fn stamp(entry: &Entry) -> SourceStamp {
    let (id, tag) = (hash(&entry.id), hash(&entry.content_tag));
    match entry.kind {
        EntryKind::File => {
            SourceStamp { id, tag, size: entry.size, modified_ms: entry.modified_ms }
        }
        EntryKind::Folder => SourceStamp { id, ..SourceStamp::default() },
    }
}

/// Returns a stamp that matches no item at the source.
pub(super) fn unmatched_stamp(old: SourceStamp, path: &str) -> SourceStamp {
    let id = (XxHash3_128::oneshot(format!("link:{path}").as_bytes()) as u64).max(1);
    SourceStamp { id, tag: if old.tag == 0 { 0 } else { id }, ..old }
}

/// The planner only compares these for equality, so the content tag can stand in for the time.
pub(super) fn planner_stamp(stamp: SourceStamp) -> Stamp {
    let inode = Inode { number: stamp.id, born: 1 };
    Stamp { size: stamp.size, modified: stamp.tag.cast_signed(), inode }
}

/// Every file claims to equal the share's, so that the planner adopts a file that changed on both
/// sides. The commit then compares the contents, and raises a conflict if they differ.
pub(super) fn planner_entry(entry: &Entry) -> Local {
    let stamp = planner_stamp(stamp(entry));
    match entry.kind {
        EntryKind::Folder => Local::Folder(stamp.inode),
        EntryKind::File => Local::File(LocalFile {
            stamp,
            executable: false,
            same_as_base: None,
            same_as_remote: Some(true),
        }),
    }
}
