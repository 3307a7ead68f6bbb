//! Proposes a name for an item whose own name keeps it from being synced.

use node_base::limits::NAME_MAX;
use node_base::{Name, NameError, NamePolicy};

/// How many numbered names are tried.
const NUMBER_MAX: usize = 1_000;

/// Returns a similar name that every share and every system allows, and that is not taken.
pub fn propose_name(name: &str, is_taken: impl Fn(&str) -> bool) -> Option<String> {
    let name = repair(name);
    let numbered = (2..=NUMBER_MAX).map(|number| name.marked(&format!(" ({number})")).to_string());
    let is_valid = |name: &str| Name::new(name, NamePolicy::Portable).is_ok();
    std::iter::once(name.to_string()).chain(numbered).find(|name| is_valid(name) && !is_taken(name))
}

/// Corrects one broken rule after another.
fn repair(name: &str) -> Name {
    let mut text = name.to_owned();
    loop {
        text = match Name::new(&text, NamePolicy::Portable) {
            Ok(name) => return name,
            Err(NameError::Empty | NameError::Dots) => "_".to_owned(),
            Err(NameError::Character(':')) => text.replace(':', "-"),
            Err(NameError::Character(character)) => text.replace(character, "_"),
            Err(NameError::Trailing) => text.trim_end_matches([' ', '.']).to_owned(),
            Err(NameError::Device(_)) => format!("_{text}"),
            Err(NameError::TooLong(_)) => shorten(&text),
        };
    }
}

/// Drops the last character before the extension, unless the extension is what is too long.
fn shorten(name: &str) -> String {
    let dot = name.rfind('.').filter(|dot| *dot > 0 && name.len() - dot < NAME_MAX / 2);
    let (stem, extension) = name.split_at(dot.unwrap_or(name.len()));
    format!("{}{extension}", &stem[..stem.floor_char_boundary(stem.len() - 1)])
}

#[cfg(test)]
mod tests {
    use node_base::{Name, NamePolicy};

    use super::propose_name;

    #[test]
    fn a_proposal_is_close_to_the_name_and_not_taken() {
        let (long, shortened) = ("ü".repeat(200) + ".txt", "ü".repeat(125) + ".txt");
        for (name, expected) in [
            ("Acme Inc.", "Acme Inc"),
            ("Meeting 10:30.txt", "Meeting 10-30.txt"),
            ("a\\b?\n", "a_b__"),
            ("...", "_"),
            ("Aux.tar.gz", "_Aux.tar.gz"),
            ("taken.pdf", "taken (2).pdf"),
            ("taken.pdf ", "taken (2).pdf"),
            (long.as_str(), shortened.as_str()),
        ] {
            assert_eq!(propose_name(name, |name| name == "taken.pdf").unwrap(), expected);
        }
        assert_eq!(propose_name("a", |_| true), None);
    }

    #[test]
    fn every_combination_of_broken_rules_has_a_valid_proposal() {
        let (letters, blanks) = ("é".repeat(127), " ".repeat(252));
        let parts = ["", ".", " ", ":", "\0", "nul", "e\u{301}", &letters, &blanks];
        for index in 0..parts.len().pow(3) {
            let name = [1, 9, 81].map(|unit| parts[index / unit % parts.len()]).concat();
            let proposal = propose_name(&name, |taken| taken == name).unwrap();
            assert!(Name::new(&proposal, NamePolicy::Portable).is_ok(), "{name:?}");
        }
    }
}
