//! Recognizes the passwords that a guesser tries first, as NIST SP 800-63B requires of a verifier.

/// Words and patterns in lower case, one a line.
const WORDS: &str = include_str!("common_passwords.txt");
/// The digits, the alphabet, and the keys of English, German and French keyboards.
const RUNS: [&str; 6] = [
    "012345678901234567890",
    "abcdefghijklmnopqrstuvwxyz",
    "qwertyuiopasdfghjklzxcvbnm",
    "qwertzuiopasdfghjklyxcvbnm",
    "azertyuiopqsdfghjklmwxcvbn",
    "!@#$%^&*()",
];
const RUN_CHARS_MIN: usize = 3;
/// The digits and signs around a word that leave it easy to guess, as in `Summer2026!`.
const PADDING_CHARS_MAX: usize = 6;
/// Any text this short is easy to guess if it is only repeated.
const REPEATED_CHARS_MAX: usize = 4;

/// Why such a password is refused, as a phrase that follows its subject.
pub const RULE: &str = "is too common; choose one that is harder to guess, such as several words";

/// Returns whether a password is a common word or a run of keys. Case, look-alike characters,
/// repetition and a few digits or signs at the ends make no difference.
pub fn is_common(password: &str) -> bool {
    let chars: Vec<char> = password.trim().to_lowercase().chars().collect();
    let divides = |len: &usize| chars.chunks(*len).all(|part| *part == chars[..*len]);
    let unit = (1..=chars.len() / 2).find(divides).map(|len| &chars[..len]);
    is_padded_word(&chars)
        || unit.is_some_and(|unit| unit.len() <= REPEATED_CHARS_MAX || is_padded_word(unit))
}

fn is_padded_word(chars: &[char]) -> bool {
    let is_padding = |char: &&char| !char.is_alphabetic();
    let leading = chars.iter().take_while(is_padding).count();
    let trailing = chars.iter().rev().take_while(is_padding).count();
    // In a number, every part would count as padding.
    if leading == chars.len() {
        let digits = chars.iter().take_while(|char| char.is_numeric()).count();
        let has_one_sign = digits + 1 == chars.len();
        return is_word(chars) || (has_one_sign && is_word(&chars[..digits]));
    }
    let is_short = |padding: &[char]| padding.len() <= PADDING_CHARS_MAX || is_word(padding);
    (0..=leading.min(2 * PADDING_CHARS_MAX)).any(|start| {
        (0..=trailing.min(2 * PADDING_CHARS_MAX)).any(|cut| {
            let end = chars.len() - cut;
            is_short(&[&chars[..start], &chars[end..]].concat()) && is_word(&chars[start..end])
        })
    })
}

fn is_word(chars: &[char]) -> bool {
    let (text, reversed): (String, String) = (chars.iter().collect(), chars.iter().rev().collect());
    let is_run = RUNS.iter().any(|run| run.contains(&text) || run.contains(&reversed));
    let is_same = |word: &str| word.chars().map(look_alike).eq(text.chars().map(look_alike));
    (is_run && chars.len() >= RUN_CHARS_MIN) || WORDS.lines().any(is_same)
}

/// Maps the characters that people put for one another to one of them.
const fn look_alike(char: char) -> char {
    match char {
        '@' | '4' => 'a',
        '3' => 'e',
        '1' | '!' | 'l' => 'i',
        '0' => 'o',
        '$' | '5' => 's',
        '7' => 't',
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::{ProptestConfig, prop_assert, proptest};
    use proptest::test_runner::RngSeed;

    use super::is_common;

    #[test]
    fn common_passwords_are_recognized_in_their_usual_forms() {
        let common = "password PASSWORD P@ssw0rd Password1! password123456789 passwordpassword \
                      12345678 987654321 12345678! 11111111 12121212 qwertyuiop 1qaz2wsx abcd1234 \
                      123456abc Summer2026! iloveyou trustno1 Contraseña1 secret 1234";
        for password in common.split(' ') {
            assert!(is_common(password), "{password}");
        }
        for password in
            ["correct horse battery", "a long password", "password-83920174", "83920174", "tq7", ""]
        {
            assert!(!is_common(password), "{password}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            cases: 64,
            rng_seed: RngSeed::Fixed(1),
            ..Default::default()
        })]

        #[test]
        fn random_passwords_are_accepted(password in "[!-~]{14}|\\PC{14,40}|[0-9]{12}") {
            prop_assert!(!is_common(&password));
        }
    }
}
