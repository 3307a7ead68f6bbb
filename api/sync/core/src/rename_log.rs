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

/// The place that each renamed file first left, by its present path. Both follow their folders.
#[derive(Debug, Clone, Default)]
pub struct RenameLog(BTreeMap<String, String>);

impl RenameLog {
    /// The steps of a save are no renames: the document stays at its name.
    pub fn record(&mut self, from: &str, to: &str) {
        let (old, new) = (split(from).1, split(to).1);
        if is_draft_of(old, new) || is_draft_of(new, old) || is_backup_of(new, old) {
            return;
        }
        self.follow_folder(from, to);
        let first = self.0.remove(from).unwrap_or_else(|| from.to_owned());
        self.0.remove(to);
        if first != to && self.0.len() < RENAMED_MAX {
            self.0.insert(to.to_owned(), first);
        }
    }

    fn follow_folder(&mut self, from: &str, to: &str) {
        let moved = |path: &str| {
            path.strip_prefix(from)
                .filter(|rest| rest.starts_with('/'))
                .map(|it| format!("{to}{it}"))
        };
        let inside = format!("{from}/")..format!("{from}0");
        for (now, first) in Vec::from_iter(self.0.extract_if(inside, |_, _| true)) {
            self.0.extend(moved(&now).map(|now| (now, first)));
        }
        for first in self.0.values_mut() {
            if let Some(path) = moved(first) {
                *first = path;
            }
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
            ("d/a>d/b d>e", "e<d e/b<e/a"),
            ("d/a>b d2/c>d2/f d>e", "b<e/a d2/f<d2/c e<d"),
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
