//! File name patterns of a legal hold, such as `*.pdf, contract-??.*`.
//!
//! Replicas must get the same result, so the matcher is ours: it must not change with a library.

use node_base::feature;
use raft_schema::outcome::{Invalid, Refusal};
use unicode_normalization::UnicodeNormalization;

/// Bytes of a list of patterns. Matching takes at most this times the length of the name.
const PATTERNS_BYTES_MAX: usize = 512;

/// Rejects syntax of other pattern languages, which would silently match nothing.
pub fn check(field: &str, patterns: &str) -> Result<(), Refusal> {
    if patterns.len() > PATTERNS_BYTES_MAX {
        return Err(Refusal::invalid(field, Invalid::TooLong { max: PATTERNS_BYTES_MAX as u64 }));
    }
    let is_foreign = |c: char| c.is_control() || "/\\[]{}|;".contains(c);
    if patterns.contains(is_foreign) || patterns.split(',').any(|one| one.trim().is_empty()) {
        let rule = "must be file name patterns with * and ?, separated by commas, such as \
                    '*.pdf, report-*'; paths and brackets are not supported";
        return Err(Refusal::invalid(field, Invalid::Rule(rule.to_owned())));
    }
    Ok(())
}

/// Whether a hold selects a name, as written or in NFC. Raising the level thus releases no file.
pub(super) fn selects(
    (include, exclude): (Option<&str>, Option<&str>),
    name: &str,
    level: u32,
) -> bool {
    let is_selected = |is_match: &dyn Fn(&str) -> bool| {
        include.is_none_or(is_match) && !exclude.is_some_and(is_match)
    };
    let nfc = |text: &str| text.nfc().collect::<String>();
    is_selected(&|patterns: &str| matches(patterns, name))
        || (level >= feature::UNICODE_PATTERNS
            && is_selected(&|patterns: &str| matches(&nfc(patterns), &nfc(name))))
}

/// Whether one of the patterns matches the entire name, ignoring case.
fn matches(patterns: &str, name: &str) -> bool {
    let fold = |text: &str| text.chars().flat_map(char::to_lowercase).collect::<Vec<char>>();
    let name = fold(name);
    patterns.split(',').any(|pattern| matches_one(&fold(pattern.trim()), &name))
}

fn matches_one(pattern: &[char], name: &[char]) -> bool {
    let (mut in_pattern, mut in_name, mut last_star) = (0, 0, None);
    while in_name < name.len() {
        match (pattern.get(in_pattern).copied(), last_star) {
            (Some('*'), _) => {
                in_pattern += 1;
                last_star = Some((in_pattern, in_name));
            }
            (Some(c), _) if c == '?' || c == name[in_name] => {
                (in_pattern, in_name) = (in_pattern + 1, in_name + 1);
            }
            (_, Some((after_star, start))) => {
                (in_pattern, in_name) = (after_star, start + 1);
                last_star = Some((in_pattern, in_name));
            }
            (_, None) => return false,
        }
    }
    pattern[in_pattern..].iter().all(|c| *c == '*')
}

#[cfg(test)]
mod tests {
    use proptest::prelude::{prop_assert_eq, proptest};

    use super::{check, matches, selects};

    fn by_definition(pattern: &[u8], name: &[u8]) -> bool {
        match (pattern, name) {
            ([], _) => name.is_empty(),
            ([b'*', rest @ ..], _) => (0..=name.len()).any(|at| by_definition(rest, &name[at..])),
            ([c, rest @ ..], [first, name @ ..]) => {
                (*c == b'?' || c == first) && by_definition(rest, name)
            }
            (_, []) => false,
        }
    }

    #[test]
    fn lists_ignore_case_and_foreign_syntax_is_rejected() {
        assert!(matches("*.doc, *.PDF", "Über.pdf") && matches("üb?r.*", "Über.pdf"));
        assert!(!matches("*.pdf", "a.pdf.tmp"));
        assert_eq!(check("p", "*.doc, *.pdf"), Ok(()));
        for bad in ["", "*.pdf,", "**/*.pdf", "*.{a,b}", "*.a;*.b", &"*".repeat(513)] {
            assert!(check("p", bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn another_unicode_form_is_held_from_level_5() {
        for (patterns, name, expected) in [
            ((Some("u\u{308}*"), None), "Über", [false, true]),
            ((Some("ü*"), None), "U\u{308}ber", [false, true]),
            ((None, Some("u\u{308}*")), "Über", [true, true]),
            ((Some("ü*"), Some("*r")), "Über", [false, false]),
        ] {
            assert_eq!([4, 5].map(|level| selects(patterns, name, level)), expected, "{name}");
        }
    }

    proptest! {
        #[test]
        fn the_matcher_agrees_with_the_definition(pattern in "[ab*?]{0,7}", name in "[ab*]{0,8}") {
            let expected = by_definition(pattern.as_bytes(), name.as_bytes());
            prop_assert_eq!(matches(&pattern, &name), expected);
        }
    }
}
