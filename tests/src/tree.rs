//! Directory trees, read from a disk or from the server, in a form that can be compared.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::Api;

/// Relative paths, each with the digest of a file or `None` for a folder.
pub type Tree = BTreeMap<PathBuf, Option<u64>>;

/// Returns the first 64 bits of the SHA-256.
pub fn digest(content: &[u8]) -> u64 {
    u64::from_be_bytes(*node_base::sha256(content).0.first_chunk().expect("32 bytes"))
}

/// Returns the digest in the server's description of a file.
pub fn listed_digest(file: &Value) -> Option<u64> {
    u64::from_str_radix(file["checksum_sha256"].as_str()?.get(..16)?, 16).ok()
}

/// Lists everything below `root`, in order, except the client's own files. A client may be
/// changing the directory, so entries that vanish are skipped.
pub fn walk(root: &Path) -> Vec<PathBuf> {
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

pub fn local(root: &Path) -> Tree {
    let entry = |path: PathBuf| {
        let content = fs::read(&path).ok().map(|content| digest(&content));
        (path.strip_prefix(root).expect("it is below the root").to_owned(), content)
    };
    walk(root).into_iter().map(entry).collect()
}

/// Downloads what a user may read, without the sync client. Returns `None` if an item vanishes.
pub async fn remote(api: &Api, share: &str) -> Option<Tree> {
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

/// Lists what a user may read in one request, with the server's checksums.
pub async fn listed(api: &Api, share: &str) -> Tree {
    let response = api.get(&format!("/sync/snapshot?share_id={share}")).await;
    let lines = response.error_for_status().expect("a snapshot").text().await.expect("a body");
    let entry = |line: &str| {
        let item: Value = serde_json::from_str(line).expect("JSON");
        let path = item["path"].as_str()?.trim_start_matches('/');
        (!path.is_empty()).then(|| (path.into(), listed_digest(&item)))
    };
    lines.lines().filter_map(entry).collect()
}

/// Describes each path at which two trees differ.
pub fn differences(names: [&str; 2], left: &Tree, right: &Tree) -> Vec<String> {
    let paths: BTreeSet<&PathBuf> = left.keys().chain(right.keys()).collect();
    let describe = |path: &PathBuf| match (left.get(path), right.get(path)) {
        (left, right) if left == right => None,
        (Some(_), None) => Some(format!("{path:?}: {} has it, {} does not", names[0], names[1])),
        (None, Some(_)) => Some(format!("{path:?}: {} has it, {} does not", names[1], names[0])),
        _ => Some(format!("{path:?}: {} and {} have different contents", names[0], names[1])),
    };
    paths.into_iter().filter_map(describe).collect()
}
