//! The partial files of `get`. A name identifies the destination and the version, so that a
//! download resumes only its own version, and finds the leftovers of other versions.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use crate::host::Host;
use crate::local::scan;

const PREFIX: &str = ".scaidrive-get-";

fn short_hash(bytes: &[u8]) -> String {
    node_base::sha256(bytes).to_string()[..16].to_owned()
}

fn destination_hash(target: &Path) -> String {
    short_hash(target.file_name().unwrap_or_default().as_encoded_bytes())
}

/// Returns the partial file for a version that is downloaded to `target`.
pub fn path(target: &Path, version_id: &str) -> PathBuf {
    let (destination, version) = (destination_hash(target), short_hash(version_id.as_bytes()));
    target.with_file_name(format!("{PREFIX}{destination}-{version}.part"))
}

/// Removes the partial files of finished destinations, except those that a process is writing.
pub fn remove_leftovers(host: &Host, targets: &[PathBuf]) {
    let mut folders: BTreeMap<&Path, Vec<&Path>> = BTreeMap::new();
    for target in targets {
        let folder = target.parent().filter(|folder| !folder.as_os_str().is_empty());
        folders.entry(folder.unwrap_or(Path::new("."))).or_default().push(target);
    }
    for (folder, targets) in folders {
        let Ok(names) = host.files().names(folder) else { continue };
        let names = names.flatten().filter_map(|(name, _)| name.into_string().ok());
        let parts: Vec<String> =
            names.filter(|name| name.starts_with(PREFIX) && scan::is_part(name)).collect();
        if parts.is_empty() {
            continue;
        }
        let finished: BTreeSet<String> = targets.into_iter().map(destination_hash).collect();
        for name in parts {
            let hashes = name[PREFIX.len()..].split_once('-');
            if hashes.is_some_and(|(destination, _)| finished.contains(destination))
                && let Err(error) = host.clear_part(&folder.join(&name))
            {
                tracing::debug!(%error, name, "cannot remove a partial file");
            }
        }
    }
}
