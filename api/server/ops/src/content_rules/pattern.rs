//! Compiles the pattern of a content rule, and searches text with it in bounded steps.

use raft_meta::table::content_rule::PatternKind;
use regex::{Regex, RegexBuilder};
use unicode_normalization::UnicodeNormalization;

/// The memory of a compiled pattern. Search time grows with it, and linearly with the text.
const COMPILED_BYTES_MAX: usize = 2 << 20;
const SOURCE_BYTES_MAX: usize = 32 << 10;
/// Text that is searched between two checks of the deadline.
const WINDOW_BYTES: usize = 32 << 10;
/// The longest match that is found wherever it lies.
const OVERLAP_BYTES: usize = 2 << 10;

#[derive(Debug, Clone)]
pub(super) struct Pattern(Regex);

impl Pattern {
    /// Returns the pattern, or what is wrong with it.
    pub(super) fn compile(
        kind: PatternKind,
        source: &str,
        is_case_sensitive: bool,
    ) -> Result<Self, String> {
        if source.len() > SOURCE_BYTES_MAX {
            return Err(format!("must be at most {SOURCE_BYTES_MAX} bytes long"));
        }
        // Extracted text is in NFC.
        let source: String = source.trim_start_matches('\u{feff}').nfc().collect();
        let expression = match kind {
            _ if source.trim().is_empty() => return Err("cannot be empty".to_owned()),
            PatternKind::Regex => source,
            PatternKind::Keyword => phrase(&source),
            PatternKind::Dictionary => {
                let lines = source.lines().filter(|line| !line.trim().is_empty());
                lines.map(phrase).collect::<Vec<_>>().join("|")
            }
        };
        let built = RegexBuilder::new(&expression)
            .case_insensitive(!is_case_sensitive)
            .multi_line(true)
            .size_limit(COMPILED_BYTES_MAX)
            .build();
        let regex = built.map_err(|error| match error {
            regex::Error::CompiledTooBig(_) => "is too complex and would run for too long; use \
                smaller repetition counts, or split it into several rules"
                .to_owned(),
            error => {
                let text = error.to_string();
                let cause = text.lines().last().unwrap_or_default().trim_start_matches("error: ");
                format!("is not a valid regular expression: {cause}")
            }
        })?;
        if regex.is_match("") {
            return Err("matches empty text, and so every file".to_owned());
        }
        Ok(Self(regex))
    }

    /// Returns whether the text contains a match, or `None` if the time ran out first.
    pub(super) fn find(&self, text: &str, is_late: impl Fn() -> bool) -> Option<bool> {
        let mut start = 0;
        while !is_late() {
            let end = text.floor_char_boundary(start + WINDOW_BYTES);
            let found = self.0.shortest_match_at(&text[..end], start);
            if end == text.len() {
                return Some(found.is_some());
            }
            // A match that ends with the window may depend on the cut. The next window decides.
            if found.is_some_and(|found| found < end) {
                return Some(true);
            }
            start = text.floor_char_boundary(end - OVERLAP_BYTES);
        }
        None
    }
}

/// Returns the expression for whole words with any white space between them. Only ASCII letters and
/// digits get a boundary, since scripts such as Chinese have none between words.
fn phrase(text: &str) -> String {
    let text = text.trim();
    let boundary = |edge: Option<char>| {
        if edge.is_some_and(|edge| edge.is_ascii_alphanumeric()) { r"(?-u:\b)" } else { "" }
    };
    let words: Vec<_> = text.split_whitespace().map(regex::escape).collect();
    let (first, last) = (text.chars().next(), text.chars().last());
    format!("{}{}{}", boundary(first), words.join(r"\s+"), boundary(last))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::{ProptestConfig, prop_assert_eq, proptest};
    use proptest::test_runner::RngSeed;
    use raft_meta::table::content_rule::PatternKind::{Dictionary, Keyword, Regex};

    use super::{Pattern, WINDOW_BYTES};

    #[test]
    fn patterns_find_what_people_mean() {
        for (kind, source, text, expected) in [
            (Keyword, "top secret", "It is TOP\n Secret.", true),
            (Keyword, "secret", "the secretary", false),
            (Keyword, "c++ (beta)", "in C++ (beta)!", true),
            (Keyword, "U\u{308}bernahme", "die übernahme", true),
            (Keyword, "机密", "这是机密文件", true),
            (Dictionary, "\u{feff}alpha\r\n\r\nbeta\r\n", "a beta", true),
            (Dictionary, "alpha\n\nbeta", "gamma", false),
            (Regex, r"\b\d{3}-\d{2}-\d{4}\b", "SSN 078-05-1120", true),
            (Regex, r"\b(?:\d[ -]?){13,16}\b", "4111 1111 1111 1111", true),
            (Regex, r"[\w.+-]+@[\w-]+\.\w{2,10}", "to ann@example.org", true),
            (Regex, "^key:", "a\nkey: b", true),
            (Regex, "(a+)+b", &"a".repeat(100_000), false),
        ] {
            let pattern = Pattern::compile(kind, source, false).unwrap();
            assert_eq!(pattern.find(text, || false), Some(expected), "{source}");
            assert_eq!(pattern.find(text, || true), None);
        }
    }

    #[test]
    fn bad_patterns_say_what_is_wrong() {
        for (source, expected) in [
            (" ", "cannot be empty"),
            ("a*", "every file"),
            ("(a", "unclosed group"),
            (r"(a)\1", "backreferences"),
            ("((a{100}){100}){100}", "too complex"),
        ] {
            let error = Pattern::compile(Regex, source, false).unwrap_err();
            assert!(error.contains(expected), "{source}: {error}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            rng_seed: RngSeed::Fixed(1), cases: 64, ..Default::default()
        })]

        #[test]
        fn windows_find_what_one_search_finds(shift in 0..12_usize, middle in "[ab1 é\n]{0,12}") {
            let padding = "-".repeat(WINDOW_BYTES);
            let text = format!("{}{middle}{padding}", &padding[shift..]);
            for source in ["ab", r"(?-u:\b)a1(?-u:\b)", "b$", "^a", "é.*"] {
                let pattern = Pattern::compile(Regex, source, true).unwrap();
                prop_assert_eq!(pattern.find(&text, || false), Some(pattern.0.is_match(&text)));
            }
        }
    }
}
