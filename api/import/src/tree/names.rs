//! The rule that makes any name valid in every share.

use node_base::limits::NAME_MAX;
use node_base::{Name, NameError, NamePolicy};
use unicode_normalization::UnicodeNormalization;

const POLICY: NamePolicy = NamePolicy::Portable;
/// A longer extension is cut off like the rest of a long name.
const EXTENSION_MAX: usize = 16;

/// Returns the name in NFC. Each forbidden character and a final dot or space become `_`, a
/// device name gets `_` after its stem, and a long name is shortened before its extension.
pub(crate) fn clean(source: &str) -> Name {
    let mut text: String = if source.is_ascii() { source.into() } else { source.nfc().collect() };
    loop {
        match Name::new(&text, POLICY) {
            Ok(name) => return name,
            Err(NameError::Empty) => text.push('_'),
            Err(NameError::Character(character)) => text = text.replace(character, "_"),
            Err(NameError::Dots | NameError::Trailing) => {
                text.pop();
                text.push('_');
            }
            Err(NameError::Device(_)) => {
                let stem = text.split('.').next().unwrap_or_default().trim_end_matches(' ');
                text.insert(stem.len(), '_');
            }
            Err(NameError::TooLong(_)) => text = shorten(&text),
        }
    }
}

fn shorten(text: &str) -> String {
    let dot = text.rfind('.').filter(|dot| text.len() - dot <= EXTENSION_MAX);
    let (stem, extension) = text.split_at(dot.unwrap_or(text.len()));
    [&stem[..stem.floor_char_boundary(NAME_MAX - extension.len())], extension].concat()
}

/// Returns the name for the second or a later item of one name.
pub(crate) fn numbered(name: &Name, number: u64) -> Name {
    name.marked(&format!(" ({number})"))
}

/// Returns the key of a scratch row about a name in a folder. Colliding names have the same.
pub(super) fn key(parent: &str, name: &str) -> String {
    match Name::new(name, NamePolicy::Any) {
        Ok(name) => format!("{parent}\0{}", String::from(name.key(POLICY))),
        Err(_) => format!("{parent}\0{name}"),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::{ProptestConfig, proptest};
    use proptest::test_runner::RngSeed;

    use super::{Name, POLICY, clean, key, numbered};

    #[test]
    fn a_name_changes_as_the_manual_says() {
        let (long, short) = ("é".repeat(200) + ".pdf", "é".repeat(125) + ".pdf");
        for (source, expected) in [
            ("Plan.txt", "Plan.txt"),
            ("e\u{301}", "é"),
            ("a:b?*<>|\"\\/\n.txt", "a_b_________.txt"),
            ("draft.", "draft_"),
            ("draft ", "draft_"),
            ("CON", "CON_"),
            ("aux.tar.gz", "aux_.tar.gz"),
            ("..", "._"),
            ("", "_"),
            (&long, &short),
        ] {
            assert_eq!(clean(source).as_str(), expected);
        }
        assert_eq!(numbered(&clean("a.txt"), 2).as_str(), "a (2).txt");
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            rng_seed: RngSeed::Fixed(114),
            ..ProptestConfig::default()
        })]

        #[test]
        fn every_name_becomes_valid_and_stays(source in "(CON|nul )?[. :e\u{301}ßA\t]{0,300}") {
            let name = clean(&source);
            assert_eq!(clean(name.as_str()), name);
            let second = numbered(&name, 2);
            assert_eq!(Name::new(second.as_str(), POLICY).as_ref(), Ok(&second));
            assert_ne!(key("", second.as_str()), key("", name.as_str()));
        }
    }
}
