//! Undoes the side effects of a drag that the user takes back.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use api_sync_core::{Local, Trees, companions};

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
        take_back(host, &disk(backup), drag)?;
    }
    let replaced = trees.base.get(path).filter(|it| it.id() != drag.id);
    Ok(replaced.is_some_and(|it| {
        !BTreeSet::from_iter(trees.local.values().map(Local::inode)).contains(&it.inode())
    }))
}

/// Moves a file that is not synced to the folder that a drag came from, under a free name.
fn take_back(host: &Host, file: &Path, drag: &Drag) -> Result<(), Failure> {
    let (folder, name) = (Path::new(&drag.from.disk), file.file_name().unwrap_or_default());
    let numbered = (2..).map(|number: u64| folder.join(format!("{} ({number})", name.display())));
    let to = std::iter::once(folder.join(name))
        .chain(numbered)
        .find(|it| host.inode_and_mtime(it).is_none());
    let Some(to) = to.filter(|_| host.seen(file).is_some()) else { return Ok(()) };
    let moved =
        host.files().create_folders(folder, false).and_then(|()| host.rename_no_replace(file, &to));
    moved.map_err(|error| Failure::file("moving", file, &error))
}
