//! Follows the names of files through the renames that the system reports.
//!
//! A file that was renamed and saved has another inode, name and content. Only its renames say
//! which item it is.

use std::collections::BTreeMap;

use node_base::save_names::is_backup_of;

use crate::identify::matching::is_draft_of;
use crate::tree::split;

/// Further renames are not followed.
const RENAMED_MAX: usize = 1_024;
/// How many earlier places of one file are kept.
const PLACES_MAX: usize = 16;

/// Where each renamed file may be synced, by its present path: the place that it first left, then
/// those at which a round saw it. All paths follow their folders.
#[derive(Debug, Clone, Default)]
pub struct RenameLog(BTreeMap<String, Vec<String>>);

impl RenameLog {
    /// The steps of a save are no renames: the document stays at its name.
    pub fn record(&mut self, from: &str, to: &str) {
        let (old, new) = (split(from).1, split(to).1);
        if is_draft_of(old, new) || is_draft_of(new, old) || is_backup_of(new, old) {
            return;
        }
        self.follow_folder(from, to);
        let places = self.0.remove(from).unwrap_or_else(|| vec![from.to_owned()]);
        self.0.remove(to);
        if places != [to] && self.0.len() < RENAMED_MAX {
            self.0.insert(to.to_owned(), places);
        }
    }

    fn follow_folder(&mut self, from: &str, to: &str) {
        let moved = |path: &str| {
            path.strip_prefix(from)
                .filter(|rest| rest.starts_with('/'))
                .map(|it| format!("{to}{it}"))
        };
        let inside = format!("{from}/")..format!("{from}0");
        for (now, places) in Vec::from_iter(self.0.extract_if(inside, |_, _| true)) {
            self.0.extend(moved(&now).map(|now| (now, places)));
        }
        for place in self.0.values_mut().flatten() {
            if let Some(path) = moved(place) {
                *place = path;
            }
        }
    }

    /// Records that a round sees each file at its present path, and may send that move.
    pub fn mark_seen(&mut self) {
        for (now, places) in &mut self.0 {
            if !places.contains(now) && places.len() < PLACES_MAX {
                places.push(now.clone());
            }
        }
    }

    /// Returns the present path of each renamed file, and its earlier places.
    pub fn files(&self) -> impl Iterator<Item = (&str, &[String])> {
        self.0.iter().map(|(now, places)| (now.as_str(), places.as_slice()))
    }

    /// Records that the file at `now` is not synced at one of its earlier places.
    pub fn rule_out(&mut self, now: &str, place: &str) {
        if let Some(places) = self.0.get_mut(now).filter(|_| place != now) {
            places.retain(|it| it != place);
        }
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
            ("a>b round b>c c>d", "d<a,b"),
            ("a>b round round b>a", "a<a,b"),
            ("d/a>d/b d>e", "e<d e/b<e/a"),
            ("d/a>b d2/c>d2/f d>e", "b<e/a d2/f<d2/c e<d"),
        ] {
            let mut log = RenameLog::default();
            for step in renames.split(' ') {
                match step.split_once('>') {
                    Some((from, to)) => log.record(from, to),
                    None => log.mark_seen(),
                }
            }
            let pairs =
                Vec::from_iter(log.files().map(|it| format!("{}<{}", it.0, it.1.join(","))));
            assert_eq!(pairs.join(" "), expected, "{renames}");
        }
    }
}
