//! Reads the children of one folder from all three trees, and corrects their base entries.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::sync::Arc;

use api_sync_core::{Base, Local, Remote, Trees, chain, is_within, join};

use crate::local::filter::Selection;
use crate::local::scan::Scan;
use crate::reconcile::filters::inclusion;
use crate::state::view::View;
use crate::state::{Edit, State, StateError};

/// How many corrections of the base are written together.
const EDITS_MAX: usize = 4_096;

pub(crate) struct FolderReader {
    pub(crate) state: Arc<State>,
    pub(crate) root: PathBuf,
    /// The id of the synced folder; empty for the share's root.
    pub(crate) root_id: String,
    pub(crate) selection: Selection,
    /// The paths of the server's items that are left to other synced folders.
    pub(crate) elsewhere: BTreeSet<String>,
    /// The time since the previous scan, in milliseconds.
    pub(crate) window: Option<RangeInclusive<i64>>,
    /// See [`inclusion::taken_out`]. It is searched for at most once.
    pub(crate) taken_out: Option<BTreeSet<String>>,
    /// Not yet written.
    pub(crate) edits: Vec<Edit>,
}

impl FolderReader {
    /// `scan` has the folder's local children.
    pub(crate) fn read(&mut self, folder: &str, scan: &Scan) -> Result<Trees, StateError> {
        let is_selected = chain(folder).all(|path| self.selection.takes(path, true));
        let mut view = self.state.view()?;
        if is_selected && self.include(&view, folder, scan)? {
            view = self.state.view()?;
        }
        let (local, base) = (scan.tree.clone(), view.base_children(folder)?);
        let mut trees = Trees { local, base, ..Trees::default() };
        let takes = |path: &str, is_folder| is_selected && self.selection.takes(path, is_folder);
        // What is no longer selected leaves the base, so that the user can delete it locally to
        // make room.
        trees.base.retain(|path, was| {
            let is_kept = takes(path, was.is_folder());
            self.edits.extend((!is_kept).then(|| Edit::Exclude { path: path.clone() }));
            is_kept
        });
        if is_selected
            && !is_within(&self.elsewhere, folder)
            && let Some(Remote::Folder(id)) = view.nodes.find(&self.root_id, folder)?
        {
            let mut remote = Vec::new();
            for (name, item) in view.nodes.children(&id)? {
                let path = join(folder, &name);
                if self.elsewhere.contains(&path) {
                    trees.left_there.insert(path);
                } else if takes(&path, item.is_folder()) {
                    remote.push((path, item));
                } else if item.is_folder() || !self.selection.is_leftover(&path) {
                    // A `.DS_Store` on the server does not keep its folder from being deleted.
                    trees.left_there.insert(path);
                }
            }
            trees.remote = BTreeMap::from_iter(remote);
        }
        self.add_birth_times(scan, &mut trees.base);
        self.invalidate_stamps(&view, scan, &mut trees.base)?;
        if self.edits.len() >= EDITS_MAX {
            self.flush()?;
        }
        Ok(trees)
    }

    /// Restores the base of the children that are included again. Returns whether there are any.
    fn include(&mut self, view: &View, folder: &str, scan: &Scan) -> Result<bool, StateError> {
        let known = self.edits.len();
        for (path, (was, _)) in view.excluded_children(folder)? {
            if self.selection.takes(&path, was.is_folder()) && view.base(&path)?.is_none() {
                let disk = self.root.join(scan.on_disk(&path));
                let find = || inclusion::taken_out(&self.state, &self.root);
                let taken = self.taken_out.take().map_or_else(find, Ok)?;
                self.edits.extend(inclusion::edits(&self.state, &path, disk, &taken)?);
                self.taken_out = Some(taken);
            }
        }
        let has_any = self.edits.len() > known;
        if has_any {
            self.flush()?;
        }
        Ok(has_any)
    }

    /// Writes the edits. If a crash loses them, the next scan derives them again.
    pub(crate) fn flush(&mut self) -> Result<(), StateError> {
        self.state.write_unsynced(&std::mem::take(&mut self.edits))
    }

    /// State of format version 1 has no birth times.
    fn add_birth_times(&mut self, scan: &Scan, base: &mut BTreeMap<String, Base>) {
        for (path, was) in base.iter_mut().filter(|(_, was)| was.inode().born == 0) {
            let now = scan.tree.get(path).map(Local::inode).unwrap_or_default();
            if now.born != 0 && now.may_be(was.inode()) {
                match was {
                    Base::Folder { inode, .. } => *inode = now,
                    Base::File(file) => file.stamp.inode = now,
                }
                self.edits.push(Edit::Base { path: path.clone(), base: was.clone(), chunks: None });
            }
        }
    }

    /// Some programs restore a file's modification time after writing to it. A file whose change
    /// time is in the window, other than by this program's own write, gets a base stamp that it
    /// cannot have, so that its content is compared.
    fn invalidate_stamps(
        &mut self,
        view: &View,
        scan: &Scan,
        base: &mut BTreeMap<String, Base>,
    ) -> Result<(), StateError> {
        let Some(window) = &self.window else { return Ok(()) };
        // An earlier scan may have skipped the folder, because the event had not arrived yet.
        let start = scan.listed_until.map_or(i64::MAX, |until| until + 1).min(*window.start());
        let window = start..=*window.end();
        for (path, seen) in scan.seen.iter().filter(|(_, seen)| window.contains(&seen.ctime_ms)) {
            if let Some(Base::File(was)) = base.get_mut(path)
                && was.stamp == seen.stamp
                && view.own_write(path)? != Some(seen.ctime_ms)
            {
                was.stamp.modified = was.stamp.modified.wrapping_add(1);
                let base = Base::File(was.clone());
                self.edits.push(Edit::Base { path: path.clone(), base, chunks: None });
            }
        }
        Ok(())
    }
}
