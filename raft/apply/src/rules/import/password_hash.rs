//! Checks a password hash from another system. Anyone can make a node verify it, so its cost is
//! capped.

use std::ops::RangeInclusive;

use raft_schema::field;
use raft_schema::outcome::Refusal;

/// In KiB. Nextcloud and PHP use a quarter of it, with four passes.
const ARGON2_MEMORY_MAX: u32 = 256 << 10;
const ARGON2_PASSES_MAX: u32 = 16;
const ARGON2_LANES_MAX: u32 = 16;
/// Memory times passes, to which the time is proportional.
const ARGON2_WORK_MAX: u32 = 1 << 20;
/// Each step doubles the time. PHP uses 10 or 12.
const BCRYPT_COST_MAX: u32 = 14;

pub(crate) fn check(hash: &str) -> Result<(), Refusal> {
    let rule = match is_affordable(hash) {
        Some(true) => return Ok(()),
        Some(false) => format!(
            "is too costly to verify; the limits are {} MiB, {ARGON2_PASSES_MAX} passes, \
             {ARGON2_LANES_MAX} lanes and {} MiB over all passes for Argon2, and a cost of \
             {BCRYPT_COST_MAX} for bcrypt",
            ARGON2_MEMORY_MAX >> 10,
            ARGON2_WORK_MAX >> 10,
        ),
        None => "must be an Argon2id, Argon2i or bcrypt hash".to_owned(),
    };
    Err(field::rule("password_hash", &rule))
}

/// Returns `None` for a malformed hash.
fn is_affordable(hash: &str) -> Option<bool> {
    match hash.splitn(7, '$').collect::<Vec<_>>()[..] {
        ["", "argon2id" | "argon2i", "v=16" | "v=19", costs, salt, digest]
            if is_base64(salt, b'+', 11..=64) && is_base64(digest, b'+', 14..=86) =>
        {
            let (memory, rest) = costs.strip_prefix("m=")?.split_once(",t=")?;
            let (passes, lanes) = rest.split_once(",p=")?;
            let (memory, passes, lanes) = (number(memory)?, number(passes)?, number(lanes)?);
            (passes > 0 && lanes > 0 && memory / 8 >= lanes).then(|| {
                memory <= ARGON2_MEMORY_MAX
                    && passes <= ARGON2_PASSES_MAX
                    && lanes <= ARGON2_LANES_MAX
                    && memory * passes <= ARGON2_WORK_MAX
            })
        }
        ["", "2a" | "2b" | "2y", cost, rest]
            if cost.len() == 2 && is_base64(rest, b'.', 53..=53) =>
        {
            number(cost).filter(|cost| *cost >= 4).map(|cost| cost <= BCRYPT_COST_MAX)
        }
        _ => None,
    }
}

/// The alphabets of Argon2 and bcrypt differ in one `symbol`.
fn is_base64(text: &str, symbol: u8, lengths: RangeInclusive<usize>) -> bool {
    let is_digit = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'/' || byte == symbol;
    lengths.contains(&text.len()) && text.bytes().all(is_digit)
}

fn number(text: &str) -> Option<u32> {
    text.parse().ok().filter(|_| text.len() <= 10 && text.bytes().all(|it| it.is_ascii_digit()))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::{prop_assert_eq, proptest};

    use super::is_affordable;

    fn argon2(name: &str, costs: &str) -> String {
        format!("${name}$v=19${costs}${}${}", "s".repeat(22), "d".repeat(43))
    }

    fn bcrypt(name: &str, cost: &str) -> String {
        format!("${name}${cost}${}", ".".repeat(53))
    }

    #[test]
    fn only_known_hashes_within_the_limits_are_accepted() {
        for (hash, expected) in [
            (argon2("argon2id", "m=65536,t=4,p=1"), Some(true)),
            (argon2("argon2i", "m=262144,t=4,p=16"), Some(true)),
            (argon2("argon2id", "m=262145,t=1,p=1"), Some(false)),
            (argon2("argon2id", "m=262144,t=5,p=1"), Some(false)),
            (argon2("argon2id", "m=1024,t=17,p=1"), Some(false)),
            (argon2("argon2id", "m=1024,t=1,p=17"), Some(false)),
            (argon2("argon2id", "m=1024,t=1,p=1,m=4000000"), None),
            (argon2("argon2id", "m=+1024,t=1,p=1"), None),
            (argon2("argon2d", "m=1024,t=1,p=1"), None),
            (format!("3|{}", argon2("argon2id", "m=1024,t=1,p=1")), None),
            (bcrypt("2y", "14"), Some(true)),
            (bcrypt("2a", "15"), Some(false)),
            (bcrypt("2b", "03"), None),
            (bcrypt("2x", "10"), None),
            ("$directory".to_owned(), None),
            (String::new(), None),
        ] {
            assert_eq!(is_affordable(&hash), expected, "{hash}");
        }
    }

    proptest! {
        #[test]
        fn no_costs_pass_the_limits(m in 128..=u32::MAX, shift in 0..24_u32, t in 1..40_u32) {
            let m = (m >> shift).max(128);
            let is_cheap = m <= 1 << 18 && t <= 16 && u64::from(m) * u64::from(t) <= 1 << 20;
            let hash = argon2("argon2id", &format!("m={m},t={t},p=1"));
            prop_assert_eq!(is_affordable(&hash), Some(is_cheap));
        }

        #[test]
        fn arbitrary_text_is_malformed(text in "(\\$|2y|argon2id|v=19|m=8|,t=1|,p=1|10|é){0,14}") {
            prop_assert_eq!(is_affordable(&text), None);
        }
    }
}
