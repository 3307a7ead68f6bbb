//! Directory trees, read from a disk or from the server, in a form that can be compared.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};

use tests::Api;

/// Relative paths, each with the digest of a file or `None` for a folder.
pub(super) type Tree = BTreeMap<PathBuf, Option<u64>>;

pub(super) fn digest(content: &[u8]) -> u64 {
    let mut hasher = DefaultHasher::new();
    content.hash(&mut hasher);
    hasher.finish()
}

/// Lists everything below `root`, in order, except the client's own files. A client may be
/// changing the directory, so entries that vanish are skipped.
pub(super) fn walk(root: &Path) -> Vec<PathBuf> {
    let mut paths = Vec::new();
    let mut folders = vec![root.to_owned()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
            if entry.file_name().to_string_lossy().starts_with(".scaidrive") {
                continue;
            }
            if entry.path().is_dir() {
                folders.push(entry.path());
            }
            paths.push(entry.path());
        }
    }
    paths.sort();
    paths
}

pub(super) fn local(root: &Path) -> Tree {
    let entry = |path: PathBuf| {
        let content = fs::read(&path).ok().map(|content| digest(&content));
        (path.strip_prefix(root).expect("it is below the root").to_owned(), content)
    };
    walk(root).into_iter().map(entry).collect()
}

/// Downloads what a user may read, without the sync client. Returns `None` if an item vanishes.
pub(super) async fn remote(api: &Api, share: &str) -> Option<Tree> {
    let mut tree = Tree::new();
    let mut folders = vec![("root".to_owned(), PathBuf::new())];
    while let Some((folder, parent)) = folders.pop() {
        let route = format!("/folders/{folder}/children?share_id={share}&limit=1000");
        let (_, page) = api.send("GET", &route, "", None).await?;
        for item in page["items"].as_array()? {
            let (id, path) = (item["id"].as_str()?, parent.join(item["name"].as_str()?));
            if id.starts_with("fld_") {
                tree.insert(path.clone(), None);
                folders.push((id.to_owned(), path));
            } else {
                let response = api.get(&format!("/files/{id}/content")).await;
                let content = response.error_for_status().ok()?.bytes().await.ok()?;
                tree.insert(path, Some(digest(&content)));
            }
        }
    }
    Some(tree)
}

/// Describes each path at which two trees differ.
pub(super) fn differences(names: [&str; 2], left: &Tree, right: &Tree) -> Vec<String> {
    let paths: BTreeSet<&PathBuf> = left.keys().chain(right.keys()).collect();
    let describe = |path: &PathBuf| match (left.get(path), right.get(path)) {
        (left, right) if left == right => None,
        (Some(_), None) => Some(format!("{path:?}: {} has it, {} does not", names[0], names[1])),
        (None, Some(_)) => Some(format!("{path:?}: {} has it, {} does not", names[1], names[0])),
        _ => Some(format!("{path:?}: {} and {} have different contents", names[0], names[1])),
    };
    paths.into_iter().filter_map(describe).collect()
}
