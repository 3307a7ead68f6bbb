//! The part of the three trees that is planned at once: all children of some folders, and the
//! entries of the folders above them.

use std::collections::BTreeSet;

use api_sync_core::{Base, Local, Remote, Trees, chain, split};

use crate::local::disk::Kind;
use crate::local::index::Index;
use crate::local::scan::Scan;
use crate::reconcile::observe::folders::FolderReader;
use crate::state::StateError;
use crate::state::view::View;

#[derive(Default)]
pub(crate) struct Slice {
    /// The folders whose children are included.
    pub(crate) folders: BTreeSet<String>,
    pub(crate) scan: Scan,
    /// The local tree is in `scan`.
    pub(crate) trees: Trees,
}

impl Slice {
    /// Adds the children of a folder; parents come first. Returns false, without adding them, if
    /// the trees disagree on a folder on the way there whose siblings are not included.
    pub(crate) fn add(
        &mut self,
        reader: &FolderReader,
        index: &Index,
        folder: &str,
        (scan, children): (Scan, Trees),
    ) -> Result<bool, StateError> {
        for path in chain(folder) {
            if self.folders.contains(split(path).0) || self.trees.base.contains_key(path) {
                continue;
            }
            let view = reader.state.view()?;
            let Some(Base::Folder { id, inode }) = view.base(path)? else {
                // A killed run may have recorded files and not their folder, which is now gone.
                if children.local.is_empty() && children.remote.is_empty() {
                    break;
                }
                return Ok(false);
            };
            let local =
                reader.state.host.lookup(&reader.root.join(index.on_disk(path))).ok().flatten();
            let remote = Remote::Folder(id.clone());
            if local != Some(Kind::Folder { inode })
                || view.nodes.find(&reader.root_id, path)?.as_ref() != Some(&remote)
            {
                return Ok(false);
            }
            self.scan.tree.insert(path.to_owned(), Local::Folder(inode));
            self.trees.remote.insert(path.to_owned(), remote);
            self.trees.base.insert(path.to_owned(), Base::Folder { id, inode });
        }
        self.scan.absorb(scan);
        self.trees.remote.extend(children.remote);
        self.trees.base.extend(children.base);
        self.trees.left_there.extend(children.left_there);
        self.folders.insert(folder.to_owned());
        Ok(true)
    }

    /// Returns whether a synced item is no longer at its local path.
    pub(crate) fn has_departures(&self) -> bool {
        let local = |path| self.scan.tree.get(path).map(Local::inode);
        self.trees.base.iter().any(|(path, was)| local(path) != Some(was.inode()))
    }

    /// Returns whether a local item is not synced at its path.
    pub(crate) fn has_arrivals(&self) -> bool {
        self.scan.tree.keys().any(|path| !self.trees.base.contains_key(path))
    }

    /// Counts the synced files outside the slice, as far as the deletion guard needs them. They
    /// all exist locally, because the first slice has every folder that lost an item.
    pub(crate) fn count_omitted(&mut self, view: &View) -> Result<(), StateError> {
        let is_lost = |(path, was): &(&String, &Base)| {
            self.scan.tree.get(*path).is_none_or(|now| now.is_folder() != was.is_folder())
        };
        let lost = self.trees.base.iter().filter(is_lost);
        let above = lost.flat_map(|(path, _)| chain(split(path).0).chain([""]));
        for folder in above.collect::<BTreeSet<_>>() {
            let enough = if folder.is_empty() { self.trees.base.len() + 1 } else { 1 };
            let mut count = 0;
            view.find_base(folder, |path, base| {
                count += usize::from(!base.is_folder() && !self.folders.contains(split(path).0));
                count == enough
            })?;
            self.trees.omitted.insert(folder.to_owned(), count);
        }
        Ok(())
    }
}
