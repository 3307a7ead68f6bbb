//! Keeps the folders that the user unchecked excluded when they are moved on the server.

use crate::reconcile::pair::Pair;
use crate::state::StateError;
use crate::state::records::Filters;
use crate::state::view::View;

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
                folder.former.push(std::mem::replace(&mut folder.path, path));
            }
            Some(_) => {}
            None => {
                let found = view.nodes.find(root, &folder.path)?;
                folder.id = found.map(|item| item.id().to_owned()).or(folder.id.take());
            }
        }
        // What is left at a former path would be uploaded as a new folder.
        let is_free = |path: &mut String| matches!(pair.host.look(&pair.root.join(path)), Ok(None));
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
