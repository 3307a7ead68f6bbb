//! Keeps the folders that the user unchecked excluded when they are moved on the server, and keeps
//! their names from hiding new work.

use api_sync_core::split;

use crate::failure::SkipCause;
use crate::local::disk::Kind;
use crate::local::filter::Selection;
use crate::local::scan::SkippedItem;
use crate::reconcile::pair::Pair;
use crate::state::records::Filters;
use crate::state::view::View;
use crate::state::{Edit, StateError};

/// The characters that have a meaning in a glob.
const SPECIAL: [char; 7] = ['?', '*', '[', ']', '{', '}', '\\'];

/// Rewrites the exclude patterns of unchecked folders for their current paths.
pub(crate) fn follow(filters: &mut Filters, view: &View, pair: &Pair) -> Result<(), StateError> {
    let Filters { exclude, unchecked, .. } = filters;
    unchecked.retain(|folder| exclude.contains(&pattern_for(&folder.path)));
    let (root, mut outdated) = (pair.folder_id.as_deref().unwrap_or_default(), Vec::new());
    for folder in unchecked.iter_mut() {
        match folder.id.as_ref().map(|id| view.nodes.path(root, id)).transpose()?.flatten() {
            Some(path) if path != folder.path => {
                folder.was_absent = false;
                folder.former.push(std::mem::replace(&mut folder.path, path));
            }
            Some(_) => {}
            None => {
                let found = view.nodes.find(root, &folder.path)?;
                folder.id = found.map(|item| item.id().to_owned()).or(folder.id.take());
            }
        }
        // What is left at a former path would be uploaded as a new folder.
        let is_free =
            |path: &mut String| matches!(pair.host.lookup(&pair.root.join(path)), Ok(None));
        outdated.extend(folder.former.extract_if(.., is_free).map(|path| pattern_for(&path)));
    }
    exclude.retain(|pattern| !outdated.contains(pattern));
    for pattern in unchecked.iter().map(|folder| pattern_for(&folder.path)) {
        if !exclude.contains(&pattern) {
            exclude.push(pattern);
        }
    }
    Ok(())
}

/// Ends the exclusion of each unchecked folder that the server no longer has, once the user makes a
/// new item with its name. Until then, a folder that is restored stays unchecked. Returns the edits
/// that keep the new item from continuing the old one.
pub(crate) fn release(
    filters: &mut Filters,
    view: &View,
    pair: &Pair,
) -> Result<Vec<Edit>, StateError> {
    let mut edits = Vec::new();
    for mut folder in std::mem::take(&mut filters.unchecked) {
        let path = &folder.path;
        match pair.host.lookup(&pair.root.join(path)) {
            Ok(None) => {
                folder.was_absent = true;
                folder.is_ignored &= !folder.former.is_empty();
            }
            Ok(Some(kind))
                if folder.was_absent
                    && !folder.is_ignored
                    && folder.id.is_some()
                    && view.nodes.find(pair.root_id(), path)?.is_none() =>
            {
                let old = view.excluded_children(split(path).0)?.remove(path);
                if old.is_some_and(|(base, _)| Some(base.inode()) != kind.inode()) {
                    edits.push(Edit::Forget { path: path.clone() });
                }
                filters.exclude.retain(|pattern| *pattern != pattern_for(path));
                continue;
            }
            Ok(Some(_)) | Err(_) => {}
        }
        filters.unchecked.push(folder);
    }
    Ok(edits)
}

/// Lists the local items at the paths of unchecked folders, unless the user has ignored them.
pub(crate) fn local_items(filters: &Filters, pair: &Pair) -> Vec<SkippedItem> {
    let mut found = Vec::new();
    for folder in filters.unchecked.iter().filter(|it| !it.needs_eviction && !it.is_ignored) {
        for path in folder.former.iter().chain([&folder.path]) {
            // A new folder is listed while it is still empty, because its contents are not watched.
            let is_new = folder.was_absent && *path == folder.path;
            if has_content(pair, path, is_new) {
                let reason = "this folder is unchecked, so what is in it here is not synced".into();
                found.push(SkippedItem { path: path.clone(), reason, cause: SkipCause::Unchecked });
            }
        }
    }
    found
}

/// What a file manager leaves in a folder does not count.
fn has_content(pair: &Pair, path: &str, counts_folders: bool) -> bool {
    let litter = Selection::default().skipping_leftovers(true);
    let mut open = vec![pair.root.join(path)];
    while let Some(item) = open.pop() {
        match pair.host.lookup(&item) {
            Ok(Some(Kind::Folder { .. })) if !counts_folders => {
                let names = pair.host.files().names(&item).into_iter().flatten();
                let names = names.map_while(Result::ok).map(|(name, _)| name);
                let names = names.filter(|name| !litter.is_leftover(&name.to_string_lossy()));
                open.extend(names.map(|name| item.join(name)));
            }
            Ok(Some(_)) => return true,
            Ok(None) | Err(_) => {}
        }
    }
    false
}

/// Returns the pattern that matches only this path.
pub(crate) fn pattern_for(path: &str) -> String {
    let escaped = |c| if SPECIAL.contains(&c) { format!("[{c}]") } else { String::from(c) };
    std::iter::once('/').chain(path.chars()).map(escaped).collect()
}

/// The inverse of [`pattern_for`]; `None` for any other pattern.
pub(crate) fn literal_path(pattern: &str) -> Option<String> {
    let (mut rest, mut path) = (pattern.strip_prefix('/')?.chars(), String::new());
    while let Some(c) = rest.next() {
        path.push(if c == '[' { rest.next().zip(rest.next())?.0 } else { c });
    }
    (pattern_for(&path) == pattern).then_some(path)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::{ProptestConfig, proptest};
    use proptest::test_runner::RngSeed;

    use super::{literal_path, pattern_for};
    use crate::local::filter::Selection;

    const PATH: &str = r"[ab*?\[\]{},!\\-]{1,3}(/[ab*]{1,2})?";

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..Default::default() })]

        #[test]
        fn the_pattern_for_a_path_excludes_only_that_path(path in PATH, other in PATH) {
            assert_eq!(literal_path(&pattern_for(&path)).as_ref(), Some(&path));
            assert_eq!(literal_path(&format!("{}*", pattern_for(&path))), None);
            let selection = Selection::new(&[pattern_for(&path)], &[]).expect("well-formed");
            assert!(!selection.takes(&path, false));
            assert!(selection.takes(&format!("x/{path}"), false));
            assert_eq!(selection.takes(&other, false), other != path);
        }
    }
}
