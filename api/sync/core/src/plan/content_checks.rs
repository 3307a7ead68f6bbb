//! Lists the comparisons of content that a plan needs.

use crate::tree::{Base, Local, Remote, Trees, current};

/// What a local file is to be compared with.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Compare {
    /// The last synced content: the file's stamp has changed, but not its size.
    Base,
    /// The server's content: both sides may have made the same change.
    Remote,
}

/// One comparison. Its result goes into the local file's `same_as_…`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct ContentCheck {
    pub path: String,
    pub with: Compare,
}

/// Files of different sizes need no comparison.
pub(crate) fn content_checks(trees: &Trees) -> Vec<ContentCheck> {
    let mut asked = Vec::new();
    for (path, local) in &trees.local {
        let Local::File(file) = local else { continue };
        let base = match trees.base.get(path) {
            Some(Base::File(base)) => Some(base),
            Some(Base::Folder { .. }) | None => None,
        };
        if base.is_some_and(|base| base.stamp == file.stamp) {
            continue;
        }
        if base.is_some_and(|base| base.stamp.size == file.stamp.size) {
            asked.push(ContentCheck { path: path.clone(), with: Compare::Base });
        }
        if let Some(Remote::File(remote)) = trees.remote.get(path) {
            let changed = base.is_none_or(|base| !current(remote, base));
            if changed && remote.size == file.stamp.size {
                asked.push(ContentCheck { path: path.clone(), with: Compare::Remote });
            }
        }
    }
    asked
}
