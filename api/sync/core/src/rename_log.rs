//! Follows the names of files through the renames that the system reports.
//!
//! A file that was renamed and saved has another inode, name and content. Only its renames say
//! which item it is.

use std::collections::BTreeMap;

use node_base::save_names::is_backup_of;

use crate::identity::is_draft_of;
use crate::tree::split;

/// Further renames are not followed.
const RENAMED_MAX: usize = 1_024;

/// The first path of each renamed file, by its present path.
#[derive(Debug, Clone, Default)]
pub struct RenameLog(BTreeMap<String, String>);

impl RenameLog {
    /// The steps of a save are no renames: the document stays at its name.
    pub fn record(&mut self, from: &str, to: &str) {
        let (old, new) = (split(from).1, split(to).1);
        if is_draft_of(old, new) || is_draft_of(new, old) || is_backup_of(new, old) {
            return;
        }
        let first = self.0.remove(from).unwrap_or_else(|| from.to_owned());
        self.0.remove(to);
        if first != to && self.0.len() < RENAMED_MAX {
            self.0.insert(to.to_owned(), first);
        }
    }

    /// Returns the present and the first path of each renamed file.
    pub fn pairs(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(now, first)| (now.as_str(), first.as_str()))
    }

    pub fn forget(&mut self, now: &str) {
        self.0.remove(now);
    }
}

#[cfg(test)]
mod tests {
    use super::RenameLog;

    #[test]
    fn a_name_is_followed_through_renames_and_not_through_saves() {
        for (renames, expected) in [
            ("a>b b>d/c", "d/c<a"),
            ("a>b b>a", ""),
            ("a>c b>c", "c<b"),
            ("a>b lu4821x.tmp>b", "b<a"),
            ("a>b b>b~", "b<a"),
            ("a>b b>8F3A21C0.tmp 5D1E77A0>b b>c", "c<a"),
            ("a>a.bak", ""),
        ] {
            let mut log = RenameLog::default();
            for (from, to) in renames.split(' ').filter_map(|it| it.split_once('>')) {
                log.record(from, to);
            }
            let pairs = Vec::from_iter(log.pairs().map(|(now, first)| format!("{now}<{first}")));
            assert_eq!(pairs.join(" "), expected, "{renames}");
        }
    }
}
