//! The arithmetic of one-time codes (RFC 6238) and recovery codes.

use api_ops::meta::table::second_factor::RECOVERY_CODES;
use node_base::{Sha256, Timestamp, UserId, sha256};
use node_world::World;
use ring::hmac;

const STEP_MILLIS: u64 = 30_000;
const DIGITS: usize = 6;
/// The random bytes of a recovery code, and its length in Base32.
const RECOVERY_BYTES: usize = 10;
const RECOVERY_LETTERS: usize = 16;

/// 160 bits, as RFC 4226 recommends.
pub(super) type Key = [u8; 20];

/// Encodes a multiple of five bytes, which needs no padding (RFC 4648, 6).
pub(super) fn base32(bytes: &[u8]) -> String {
    const LETTERS: &[u8; 32] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
    let encode = |group: &[u8]| {
        let bits = group.iter().fold(0u64, |bits, byte| (bits << 8) | u64::from(*byte));
        (0..8).rev().map(move |at| char::from(LETTERS[((bits >> (5 * at)) & 31) as usize]))
    };
    bytes.chunks_exact(5).flat_map(encode).collect()
}

/// RFC 4226, 5.3. Several authenticator apps support no hash but SHA-1.
fn code_at(key: &[u8], step: u64) -> u32 {
    let key = hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, key);
    let tag = hmac::sign(&key, &step.to_be_bytes());
    let word = &tag.as_ref()[usize::from(tag.as_ref()[19] & 15)..];
    u32::from_be_bytes([word[0] & 127, word[1], word[2], word[3]]) % 1_000_000
}

fn normalize(typed: &str) -> String {
    let letters = typed.chars().filter(|letter| !letter.is_whitespace() && *letter != '-');
    letters.take(RECOVERY_LETTERS + 1).map(|letter| letter.to_ascii_uppercase()).collect()
}

/// Returns the time step of a code. The device's clock may be one step ahead or behind.
pub(super) fn find_step(key: &[u8], typed: &str, now: Timestamp) -> Option<u64> {
    let typed = normalize(typed);
    let is_code = typed.len() == DIGITS && typed.bytes().all(|byte| byte.is_ascii_digit());
    let code: u32 = typed.parse().ok().filter(|_| is_code)?;
    let step = u64::try_from(now.millis()).ok()? / STEP_MILLIS;
    (step.saturating_sub(1)..=step + 1).filter(|step| code_at(key, *step) == code).max()
}

/// Returns the stored form of a recovery code, or `None` if the text has another length.
pub(super) fn recovery_digest(user: UserId, typed: &str) -> Option<Sha256> {
    // Base32 omits these digits because they look like letters.
    let code = normalize(typed).replace('0', "O").replace('1', "I").replace('8', "B");
    (code.len() == RECOVERY_LETTERS).then(|| sha256(format!("{user} {code}").as_bytes()))
}

pub(super) fn recovery_digests(user: UserId, codes: &[String]) -> Vec<Sha256> {
    codes.iter().filter_map(|code| recovery_digest(user, code)).collect()
}

pub(super) fn new_recovery_codes(world: &World) -> Vec<String> {
    let mut bytes = [0; RECOVERY_CODES * RECOVERY_BYTES];
    world.fill_random(&mut bytes);
    let group = |code: String| [&code[..4], &code[4..8], &code[8..12], &code[12..]].join("-");
    bytes.chunks(RECOVERY_BYTES).map(base32).map(group).collect()
}

#[cfg(test)]
mod tests {
    use node_base::Timestamp;
    use proptest::prelude::{ProptestConfig, prop_assert_eq, proptest};
    use proptest::test_runner::RngSeed;

    use super::{Key, code_at, find_step, recovery_digest};

    #[test]
    fn codes_match_the_vectors_of_rfc_6238() {
        for (seconds, typed, step) in [
            (59, "287082", Some(1)),
            (1_111_111_109, " 081 804\n", Some(37_037_036)),
            (1_111_111_109, "81804", None),
            (1_111_111_109, "+81804", None),
            (20_000_000_000, "353130", Some(666_666_666)),
        ] {
            let now = Timestamp::from_millis(seconds * 1_000);
            assert_eq!(find_step(b"12345678901234567890", typed, now), step, "{typed}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..Default::default() })]

        #[test]
        fn a_code_is_valid_for_three_steps(key: Key, millis in 0..210_000i64) {
            let code = format!("{:06}", code_at(&key, 3));
            let expected = (60_000..150_000).contains(&millis).then_some(3);
            prop_assert_eq!(find_step(&key, &code, Timestamp::from_millis(millis)), expected);
        }

        #[test]
        fn a_recovery_code_may_be_typed_loosely(code in "[A-Z2-7]{16}", extra in "[^\\s-]+") {
            let digest = |text: &str| recovery_digest(1.into(), text);
            let typed = format!(" {}-{} ", code[..4].to_lowercase(), code[4..].replace('O', "0"));
            prop_assert_eq!(digest(&typed).unwrap(), digest(&code).unwrap());
            prop_assert_eq!(digest(&format!("{code}{extra}")), None);
        }
    }
}
