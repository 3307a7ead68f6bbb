//! Removes the files in the local trash whose versions the server confirms.

use std::path::Path;

use super::{FolderWipe, MARKER, VersionCheck, exists};
use crate::failure::Failure;
use crate::folder::registry::{Record, Registry};
use crate::host::Host;
use crate::local::trash::{self, INDEXES, children, remove_empty_parents, remove_if_equal};
use crate::state::trash_index::read_page;

/// Wipes the trashes of the marked folders among `ids`, of lost shares, and of folders that are no
/// longer known. Call it before [`super::run`], which reports what is left.
///
/// # Errors
/// The state folder cannot be used.
pub fn remove(
    host: &Host,
    ids: &[String],
    are_stored: &VersionCheck<'_>,
) -> Result<FolderWipe, Failure> {
    let registry = Registry::lock(host)?;
    let is_spared =
        |it: &&Record| !ids.contains(&it.id) || !exists(host, &registry.file(&it.id, MARKER));
    let spared: Vec<_> =
        registry.current().filter(is_spared).map(|it| registry.trash(&it.id)).collect();
    let (home, mut result) = (host.state_folder()?, FolderWipe::default());
    let mut indexes = children(host, &home.join(INDEXES));
    indexes.retain(|index| spared.iter().all(|trash| trash.file_name() != index.file_name()));
    let times = indexes.iter().flat_map(|index| children(host, index));
    for page in times.flat_map(|time| children(host, &time)) {
        match remove_listed(host, &page, are_stored, &mut result) {
            Ok(true) => {
                drop(host.remove_private(&page));
                remove_empty_parents(host, &page, &home);
            }
            Ok(false) => {}
            Err(failure) => {
                result.problem = Some(failure.full_message());
                break;
            }
        }
    }
    Ok(result)
}

/// Wipes the files on one page of an index. Returns `false` if another attempt may do more.
fn remove_listed(
    host: &Host,
    page: &Path,
    are_stored: &VersionCheck<'_>,
    result: &mut FolderWipe,
) -> Result<bool, Failure> {
    let Some(files) = read_page(host, page) else { return Ok(false) };
    let time = page.parent().and_then(Path::file_name).unwrap_or_default().to_string_lossy();
    let versions: Vec<_> = files.iter().map(|file| file.version.clone()).collect();
    let (mut stored, mut is_finished) = (are_stored(&versions)?.into_iter(), true);
    for file in &files {
        // It may be another server's, or on a disk that is not mounted.
        if stored.next() != Some(true) || !exists(host, &file.place) {
            is_finished = false;
            continue;
        }
        for copy in trash::batches(&time).map(|batch| file.place.join(batch).join(&file.path)) {
            match remove_if_equal(host, &copy, &file.chunks) {
                Ok(true) => {
                    result.removed_files += 1;
                    remove_empty_parents(host, &copy, &file.place);
                    break;
                }
                Ok(false) => {}
                Err(error) => {
                    result.problem = Some(Failure::file("removing", &copy, &error).full_message());
                    is_finished = false;
                }
            }
        }
    }
    Ok(is_finished)
}
