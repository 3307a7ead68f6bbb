//! Recognizes a synced folder by its files, as after a move to another disk.
//!
//! Such a folder may also be an incomplete copy. The base therefore keeps only the entries that the
//! folder confirms, and the rest is merged as in a first sync, which deletes nothing.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use api_sync_core::{Base, BaseFile, Stamp};
use node_base::Timestamp;
use unicode_normalization::UnicodeNormalization;

use crate::failure::Failure;
use crate::host::Host;
use crate::local::disk::{FsCapabilities, Kind};
use crate::local::scan;
use crate::reconcile::sync;
use crate::state::records::CopyCheck;
use crate::state::{Edit, State};
use crate::transfer::chunking;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    Same,
    /// It lacks changes that were synced.
    Outdated,
    Unrelated,
}

/// How a folder compares with the base.
#[derive(Default)]
pub struct Comparison {
    files: usize,
    equal: usize,
    /// The equal files that also kept their modification time.
    dated: usize,
    is_outdated: bool,
    /// Base entries with their new inodes.
    confirmed: Vec<(String, Base)>,
    /// The same for files with other content and a later time.
    newer: Vec<(String, Base)>,
    unconfirmed: BTreeSet<String>,
}

/// FAT rounds times to two seconds.
const TIME_SLACK_NS: u64 = 2_000_000_000;

/// Finds a base path on the disk, whose names may be decomposed.
pub(crate) fn lookup(host: &Host, root: &Path, path: &str) -> Option<(PathBuf, Kind)> {
    let at = |file: PathBuf| host.lookup(&file).ok().flatten().map(|kind| (file, kind));
    at(root.join(path)).or_else(|| at(root.join(path.nfd().collect::<String>())))
}

impl Comparison {
    pub fn of(state: &State, root: &Path) -> Result<Self, Failure> {
        let inode = state.host.lookup(root).ok().flatten().and_then(Kind::inode);
        let created = inode.map(|inode| inode.born).filter(|born| *born != 0);
        let mut all = Self::default();
        for (path, base) in state.base()? {
            match (base, lookup(&state.host, root, &path)) {
                (Base::Folder { id, .. }, Some((_, Kind::Folder { inode }))) => {
                    all.confirmed.push((path, Base::Folder { id, inode }));
                }
                (Base::Folder { .. }, _) => all.unconfirmed.extend([path]),
                (Base::File(base), found) => all.add_file(state, (path, base), found, created)?,
            }
        }
        Ok(all)
    }

    fn add_file(
        &mut self,
        state: &State,
        (path, base): (String, BaseFile),
        found: Option<(PathBuf, Kind)>,
        created: Option<i64>,
    ) -> Result<(), Failure> {
        self.files += 1;
        let was = base.stamp;
        let is_after_copy = created.is_some_and(|at| was.modified.max(was.inode.born) > at);
        let Some((file, Kind::File { seen, .. })) = found else {
            self.is_outdated |= is_after_copy;
            self.unconfirmed.insert(path);
            return Ok(());
        };
        let now = seen.stamp;
        let has_chunks =
            |chunks: Vec<_>| chunking::consists_of(&state.host, &file, &chunks).unwrap_or(false);
        if now.size == was.size
            && (now.modified == was.modified || state.chunks(&path)?.is_some_and(has_chunks))
        {
            let is_rounded = now.modified % 100 == 0 && now.modified <= was.modified;
            let slack = if is_rounded { TIME_SLACK_NS } else { 0 };
            self.equal += 1;
            self.dated += usize::from(now.modified.abs_diff(was.modified) <= slack);
            self.confirmed.push((path, Base::File(BaseFile { stamp: now, ..base })));
        } else if now.modified > was.modified && (!is_after_copy || now.inode == was.inode) {
            let stamp = Stamp { inode: now.inode, ..was };
            self.newer.push((path, Base::File(BaseFile { stamp, ..base })));
        } else {
            self.is_outdated = true;
            self.unconfirmed.insert(path);
        }
        Ok(())
    }

    /// For a copy that is known to have kept the times: its newer files are edits.
    pub(super) fn keeping_edits(mut self) -> Self {
        self.confirmed.append(&mut self.newer);
        self
    }

    pub fn has_files(&self) -> bool {
        self.files > 0
    }

    pub fn verdict(&self) -> Verdict {
        match (self.equal > 0 && self.equal * 2 >= self.files, self.is_outdated) {
            (false, _) => Verdict::Unrelated,
            (true, true) => Verdict::Outdated,
            (true, false) => Verdict::Same,
        }
    }

    /// Makes the state describe the compared folder, in one transaction.
    pub fn apply(
        mut self,
        state: &State,
        (root, identity): (&Path, &str),
        now: Timestamp,
    ) -> Result<(), Failure> {
        // In a copy that did not keep the times, old content looks like an edit.
        if self.dated * 2 > self.equal {
            self.confirmed.append(&mut self.newer);
        }
        self.unconfirmed.extend(self.newer.into_iter().map(|(path, _)| path));
        let entry = |(path, base)| Edit::Base { path, base, chunks: None };
        let mut edits: Vec<Edit> = self.confirmed.into_iter().map(entry).collect();
        edits.extend(sync::unlink(state, self.unconfirmed, now)?);
        edits.extend(
            FsCapabilities::of(&state.host, &root.join(scan::part_name("", "")))
                .map(Edit::FsCapabilities),
        );
        edits.extend([
            Edit::Settings(String::new()),
            Edit::ForgetIntents,
            Edit::CopyCheck(CopyCheck::due()),
            Edit::Folder(identity.to_owned()),
        ]);
        Ok(state.write(&edits)?)
    }
}
