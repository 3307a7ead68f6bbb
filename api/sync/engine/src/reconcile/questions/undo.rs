//! Undoes the side effects of a drag that the user takes back.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use api_sync_core::{Local, Trees, companions, split};

use crate::failure::Failure;
use crate::host::Host;
use crate::reconcile::outcome::Drag;

/// Takes the backups of the item at `path` back to where it came from. `disk` converts a path of
/// the trees. Returns whether the item replaced another one, which must leave the base so that it
/// is downloaded again and not deleted.
pub(in crate::reconcile) fn prepare_undo(
    host: &Host,
    trees: &Trees,
    (path, drag): (&str, &Drag),
    disk: impl Fn(&str) -> PathBuf,
) -> Result<bool, Failure> {
    for backup in companions(trees, path) {
        let (from, folder, name) = (disk(backup), Path::new(&drag.from.disk), split(backup).1);
        let numbered = (2..).map(|number: u64| format!("{name} ({number})"));
        let mut names = std::iter::once(name.to_owned()).chain(numbered).map(|it| folder.join(it));
        let to = names.find(|it| host.stirred(it).is_none()).unwrap_or_default();
        if host.seen(&from).is_some() {
            let moved =
                host.files().create_folders(folder, false).and_then(|()| host.shift(&from, &to));
            moved.map_err(|error| Failure::file("moving", &from, &error))?;
        }
    }
    let replaced = trees.base.get(path).filter(|it| it.id() != drag.id);
    Ok(replaced.is_some_and(|it| {
        !BTreeSet::from_iter(trees.local.values().map(Local::inode)).contains(&it.inode())
    }))
}
