//! Records of synced items whose local content may reach the server again as another item.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::identify::matching::{Matching, is_backup_path};
use crate::tree::{Base, Local, Remote, ancestors, current, is_within};

/// How a local entry and its item on the server came apart. Stored: append only.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Cause {
    /// The entry was deleted, or left the synced folder.
    Missing,
    /// The file was renamed to a backup name, and its own name is still free.
    SetAside,
    /// The item lives on, and this inode holds other content of it: a backup or a conflict copy.
    Superseded,
    /// The server no longer has the item, or the base was discarded.
    Unlinked,
}

/// How recent a departure is. Stored: append only.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Stage {
    /// No round has ended since it was noticed.
    New,
    /// The trees still show it, as for a deletion that waits for confirmation.
    Lingering,
    Past,
}

/// An item as it was last synced.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Departure {
    pub cause: Cause,
    pub path: String,
    pub base: Base,
    /// The ids of the folders above it, outermost first.
    pub folders: Vec<String>,
}

impl Departure {
    /// # Panics
    /// If `base` has no entry at `path`.
    pub fn new(base: &BTreeMap<String, Base>, path: &str, cause: Cause) -> Self {
        let folders = ancestors(path).filter_map(|at| Some(base.get(at)?.id().to_owned()));
        Self { cause, path: path.to_owned(), base: base[path].clone(), folders: folders.collect() }
    }

    /// Returns its id and those of its folders, nearest first.
    pub fn ids(&self) -> impl Iterator<Item = &str> {
        std::iter::once(self.base.id()).chain(self.folders.iter().rev().map(String::as_str))
    }

    /// Returns a record that this item's content is now in `local`.
    #[must_use]
    pub fn held_by(mut self, local: &Local) -> Self {
        match (&mut self.base, local) {
            (Base::File(base), Local::File(file)) => base.stamp = file.stamp,
            (Base::Folder { inode, .. }, Local::Folder(now)) => *inode = *now,
            (_, _) => {}
        }
        Self { cause: Cause::Superseded, ..self }
    }
}

/// Returns the departures that the trees show.
pub(crate) fn departures(matching: &Matching<'_>) -> Vec<Departure> {
    let trees = matching.trees;
    let moved: BTreeMap<&str, &str> = matching.pairs().map(|(local, base)| (base, local)).collect();
    let (mut found, mut by_id) = (Vec::new(), None::<BTreeMap<&str, &Remote>>);
    for (path, base) in trees.base.iter().filter(|(_, base)| !base.id().is_empty()) {
        let departure = |cause| Departure::new(&trees.base, path, cause);
        let index = || trees.remote.values().map(|remote| (remote.id(), remote)).collect();
        let remote = trees.remote.get(path).filter(|remote| remote.id() == base.id());
        let remote = remote.or_else(|| by_id.get_or_insert_with(index).get(base.id()).copied());
        found.extend(remote.is_none().then(|| departure(Cause::Unlinked)));
        if matching.is_missing(path) {
            found.extend((!is_within(&trees.blocked, path)).then(|| departure(Cause::Missing)));
            continue;
        }
        let at = moved.get(path.as_str()).copied().unwrap_or(path);
        let local = &trees.local[at];
        let (Base::File(base), Local::File(file)) = (base, local) else { continue };
        if at != path && is_backup_path(at, path) {
            found.push(departure(Cause::SetAside));
        } else if !matching.is_same_file(base.stamp.inode, file.stamp.inode) {
            found.push(departure(Cause::Superseded));
        }
        let is_current = matches!(remote, Some(Remote::File(remote)) if current(remote, base));
        if !is_current && file.stamp != base.stamp {
            found.push(departure(Cause::Superseded).held_by(local));
        }
    }
    found
}
