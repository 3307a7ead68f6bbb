//! Recognizes deletions by version control and package managers, which are no accidents.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use api_sync_core::{Trees, is_within, split};

use crate::host::Host;
use crate::local::scan::Scan;

/// Folders that a tool can fill again, each with the files beside it from which it would.
const PACKAGE_FOLDERS: [(&str, &[&str]); 6] = [
    ("node_modules", &["package.json"]),
    (".venv", &["pyproject.toml", "requirements.txt"]),
    ("venv", &["pyproject.toml", "requirements.txt"]),
    ("vendor", &["composer.json", "go.mod", "Gemfile", "Cargo.toml"]),
    ("target", &["Cargo.toml", "pom.xml"]),
    ("Pods", &["Podfile"]),
];
/// Git moves `HEAD` after it has changed the work tree, at most this many nanoseconds later.
const CHECKOUT_NANOS: i64 = 60_000_000_000;
const GIT_FILE_MAX: usize = 4_096;

/// Returns the missing paths that a tool can restore, or folders above them.
pub(crate) fn paths(host: &Host, root: &Path, scan: &Scan, trees: &Trees) -> BTreeSet<String> {
    let disk = |path: &str| root.join(scan.on_disk(path));
    let is_package_folder = |path: &str| {
        let (folder, name) = split(path);
        let mut manifests = PACKAGE_FOLDERS.iter().filter(|it| it.0 == name).flat_map(|it| it.1);
        manifests.any(|manifest| host.seen(&disk(folder).join(manifest)).is_some())
    };
    let (mut found, mut missing, mut checkouts) =
        (BTreeSet::new(), BTreeSet::new(), BTreeMap::new());
    for path in trees.base.keys().filter(|path| !trees.local.contains_key(*path)) {
        if is_within(&missing, path) || is_within(&found, path) {
            continue;
        }
        missing.insert(path.clone());
        let (folder, above) = (split(path).0, path.match_indices('/').map(|(end, _)| &path[..end]));
        if let Some(package) = above.chain([path.as_str()]).find(|at| is_package_folder(at)) {
            found.insert(package.to_owned());
        } else if *checkouts.entry(folder).or_insert_with(|| was_checked_out(host, &disk(folder))) {
            found.insert(path.clone());
        }
    }
    found
}

/// Returns whether the last change of a folder's entries was part of a checkout, merge or reset.
fn was_checked_out(host: &Host, folder: &Path) -> bool {
    let repository = folder.ancestors().find_map(|above| repository(host, above));
    let Some((repository, (_, changed))) = repository.zip(host.inode_and_mtime(folder)) else {
        return false;
    };
    let heads = [repository.join("HEAD"), repository.join("logs").join("HEAD")];
    let mut moved = heads.iter().filter_map(|head| host.seen(head));
    moved.any(|head| (0..CHECKOUT_NANOS).contains(&head.stamp.modified.saturating_sub(changed)))
}

fn repository(host: &Host, work_tree: &Path) -> Option<PathBuf> {
    let path = work_tree.join(".git");
    if host.seen(&path).is_none() {
        return host.inode_and_mtime(&path).map(|_| path);
    }
    // In a submodule or a linked work tree, it is a file that names the repository.
    let text = String::from_utf8(host.read_small(&path, GIT_FILE_MAX).ok()??).ok()?;
    Some(work_tree.join(text.strip_prefix("gitdir:")?.trim()))
}
