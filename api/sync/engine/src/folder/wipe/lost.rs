//! Removes the local folder of a share that the user has lost, except for unsent work.
//!
//! The server can no longer confirm that it has the files, and after a restore from a backup it may
//! not. So they go to a local trash.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use api_types::v1::devices::SyncedVersion;
use node_base::Timestamp;

use super::{DETACHED, FolderWipe, detach, files, live_roots};
use crate::failure::Failure;
use crate::folder::registry::Registry;
use crate::folder::{kept_filters, stopped};
use crate::host::Host;
use crate::local::disk::Kind;
use crate::local::trash::{self, Trash};
use crate::state::{SMALL_CACHE_BYTES, State};

/// Returns the trash for the lost shares whose folders were in `parent`.
///
/// # Errors
/// The state folder cannot be created.
pub fn trash(host: &Host, parent: &Path, now: Timestamp) -> Result<Trash, Failure> {
    Ok(Trash::new(host, &home(host)?, parent, now))
}

fn home(host: &Host) -> Result<PathBuf, Failure> {
    Ok(host.state_folder()?.join(trash::HOMES).join(trash::LOST_SHARES))
}

/// Counts the files of lost shares that a wipe of `folders` leaves in the trash. It names only the
/// trash itself, because the files may be those of another account.
///
/// # Errors
/// The state folder cannot be created.
pub fn kept<'a>(
    host: &Host,
    folders: impl Iterator<Item = &'a Path>,
) -> Result<FolderWipe, Failure> {
    let beside = folders.filter_map(Path::parent).map(|parent| parent.join(trash::FOLDER));
    let places: BTreeSet<PathBuf> = beside.chain([home(host)?]).collect();
    let mut result = FolderWipe::default();
    for place in places {
        let (mut open, before) = (vec![place.clone()], result.kept_files);
        while let Some(folder) = open.pop() {
            for entry in host.list(&folder).into_iter().flatten() {
                match (entry.kind, entry.name) {
                    (Ok(Kind::Folder { .. }), Some(name)) => open.push(folder.join(name)),
                    _ => result.kept_files += 1,
                }
            }
        }
        if result.kept_files > before {
            result.kept_paths.push(place.display().to_string());
        }
    }
    Ok(result)
}

/// Moves the files that still have their synced content to [`trash`], and removes the folders
/// that this empties. The state stays, as that of a stopped folder, if any file does. It may be
/// repeated after a kill.
///
/// # Errors
/// The folder is unknown, missing or in use, or its state cannot be read.
pub fn remove(host: &Host, id: &str, now: Timestamp) -> Result<FolderWipe, Failure> {
    let mut registry = Registry::lock(host)?;
    let record = registry.get(id)?;
    let (root, _) = detach(&mut registry, &record)?;
    let state = State::open_with(host, &registry.file(id, DETACHED), SMALL_CACHE_BYTES)?;
    kept_filters::keep(host, &record, state.filters()?)?;
    let trash = trash(host, root.parent().unwrap_or(&root), now)?;
    let all = |versions: &[SyncedVersion]| -> Result<Vec<bool>, Failure> {
        Ok(vec![true; versions.len()])
    };
    let live = live_roots(&registry);
    let result = files::remove_synced(&state, &root, None, &live, &all, Some(&trash))?;
    drop(state);
    // Whatever stays in it is reported.
    drop(host.remove_empty(&root));
    if result.kept_files == 0 && result.problem.is_none() {
        registry.remove(|it| it.id == id)?;
    } else {
        // In this order, no sync takes the removed files for deletions.
        stopped::mark(&mut registry, &record)?;
        let database = registry.file(id, "redb");
        let attached = host.rename_no_replace(&registry.file(id, DETACHED), &database);
        attached.map_err(|error| Failure::file("moving", &database, &error))?;
    }
    kept_filters::discard(host, &record);
    Ok(result)
}
