//! The note in an archive that names the files which the gate has withheld from it.

use std::collections::{BTreeMap, BTreeSet};

use crate::error::Withheld;

const STEM: &str = "Files left out";
/// The files that the note names. It counts the others.
const NAMED_MAX: usize = 1_000;

#[derive(Default)]
pub(super) struct LeftOut {
    named: BTreeMap<String, Withheld>,
    unnamed: u64,
    /// The top-level names, in lower case, that the note's own name could equal.
    taken: BTreeSet<String>,
}

impl LeftOut {
    /// Takes note of an entry's path, so that the note gets another.
    pub(super) fn reserve(&mut self, path: &str) {
        let is_similar = path.get(..STEM.len()).is_some_and(|it| it.eq_ignore_ascii_case(STEM));
        if is_similar && !path.contains('/') {
            self.taken.insert(path.to_lowercase());
        }
    }

    pub(super) fn add(&mut self, path: String, withheld: Withheld) {
        if self.named.len() < NAMED_MAX {
            self.named.insert(path, withheld);
        } else {
            self.unnamed += 1;
        }
    }

    /// Returns the note's name and text, unless nothing was left out.
    /// `gone` counts the selected items that were deleted or became unreadable.
    pub(super) fn note(&self, gone: usize) -> Option<(String, String)> {
        if self.named.is_empty() && gone == 0 {
            return None;
        }
        let (mut name, mut number) = (format!("{STEM}.txt"), 1);
        while self.taken.contains(&name.to_lowercase()) {
            number += 1;
            name = format!("{STEM} ({number}).txt");
        }
        let mut lines = vec!["These files are not in this archive:".to_owned(), String::new()];
        for (path, withheld) in &self.named {
            lines.push(format!("{}: {withheld}", path.replace(char::is_control, " ")));
        }
        lines.extend((self.unnamed > 0).then(|| format!("and {} more", self.unnamed)));
        let missing = format!("Selected items that were deleted, or that you cannot open: {gone}");
        lines.extend((gone > 0).then_some(missing));
        Some((name, lines.join("\r\n") + "\r\n"))
    }
}

#[cfg(test)]
mod tests {
    use super::{LeftOut, NAMED_MAX};
    use crate::error::Withheld;

    #[test]
    fn the_note_has_a_free_name_and_a_limited_length() {
        let mut left_out = LeftOut::default();
        for path in ["files LEFT out.txt", "Files left out (2).txt", "a/Files left out (3).txt"] {
            left_out.reserve(path);
        }
        assert_eq!(left_out.note(0), None);
        for number in 0..NAMED_MAX + 2 {
            left_out.add(format!("a\n{number}"), Withheld::Pending);
        }
        let (name, text) = left_out.note(0).unwrap();
        assert_eq!(name, "Files left out (3).txt");
        assert_eq!(text.lines().count(), NAMED_MAX + 3);
        assert!(text.contains("\r\na 0: the file has not been scanned for viruses yet\r\n"));
        assert!(text.ends_with("and 2 more\r\n"));
    }
}
