//! The local trash as the user sees it: one item's place, and the size of all of it.

use std::collections::BTreeSet;
use std::path::PathBuf;

use node_base::Timestamp;

use crate::failure::Failure;
use crate::folder::known::KnownFolder;
use crate::folder::registry::{Record, Registry};
use crate::host::Host;
use crate::local::trash::space::{self, TrashUsage};
use crate::local::trash::{FOLDER, Trash};

/// Returns where the item is that was last removed from `path` no later than `until`. It blocks.
///
/// # Errors
/// The state folder cannot be read.
pub fn find_in_local_trash(
    host: &Host,
    folder: &KnownFolder,
    path: &str,
    until: Timestamp,
) -> Result<Option<PathBuf>, Failure> {
    let home = Registry::lock(host)?.trash(&folder.id);
    Ok(Trash::new(host, &home, &folder.path, until).find(path))
}

/// Returns the trashes at the top of synced folders, and that for lost shares in `parent`.
fn inner_trashes(host: &Host, parent: Option<PathBuf>) -> Result<Vec<PathBuf>, Failure> {
    let registry = Registry::lock(host)?;
    let roots = registry.current().filter_map(Record::root).chain(parent.as_deref());
    Ok(roots.map(|root| root.join(FOLDER)).collect::<BTreeSet<_>>().into_iter().collect())
}

/// Measures the trashes of all synced folders. `parent` is the account folder. It blocks.
///
/// # Errors
/// The state folder cannot be read.
pub fn measure_local_trash(host: &Host, parent: Option<PathBuf>) -> Result<TrashUsage, Failure> {
    Ok(space::usage(host, &inner_trashes(host, parent)?))
}

/// Deletes what [`measure_local_trash`] counts. It blocks.
///
/// # Errors
/// The state folder cannot be read, or a file cannot be deleted.
pub fn empty_local_trash(host: &Host, parent: Option<PathBuf>) -> Result<(), Failure> {
    space::empty(host, &inner_trashes(host, parent)?)
}
