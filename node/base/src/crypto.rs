//! Symmetric keys and authenticated encryption for data at rest.
//!
//! ```text
//! sealed message    salt, 16 bytes │ AES-256-GCM ciphertext │ tag, 16 bytes
//! ```
//!
//! Each message is encrypted with a key of its own, derived from the salt. One [`SecretKey`] can
//! therefore seal more than the 2^32 messages that random GCM nonces allow.

use std::fmt;

use ring::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use serde::{Deserialize, Serialize};

pub const SALT_LEN: usize = 16;
const TAG_LEN: usize = 16;
/// How much longer a sealed message is than its plaintext.
pub const SEAL_OVERHEAD: usize = SALT_LEN + TAG_LEN;

/// Random bytes that must not be used for two messages under one key.
pub type Salt = [u8; SALT_LEN];

const TEXT_PREFIX: &str = "SDKEY";
/// Bytes of the fingerprint that follow a key's text form, to detect typing errors.
const CHECK_LEN: usize = 4;

/// A 256-bit key. It is not serializable, and `Debug` prints only its fingerprint.
#[derive(Clone)]
pub struct SecretKey([u8; 32]);

/// Identifies a key without revealing it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct KeyFingerprint(pub [u8; 8]);

#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the data cannot be decrypted: it was altered, or the key is wrong")]
pub struct DecryptError;

#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum KeyTextError {
    #[error("this is not a key: a key is {TEXT_PREFIX} followed by 9 groups of 8 characters")]
    Format,
    #[error("the key contains a typing error")]
    Checksum,
}

impl SecretKey {
    pub const fn from_bytes(bytes: [u8; 32]) -> Self {
        Self(bytes)
    }

    pub const fn expose(&self) -> &[u8; 32] {
        &self.0
    }

    /// Returns a keyed hash of `data`. Different purposes give unrelated results.
    pub fn digest(&self, purpose: &str, data: &[u8]) -> [u8; 32] {
        let mut hasher = blake3::Hasher::new_keyed(&self.0);
        hasher.update(purpose.as_bytes()).update(&[0]).update(data).finalize().into()
    }

    /// Returns an independent key. Never use the same purpose for [`Self::digest`].
    pub fn derive(&self, purpose: &str, context: &[u8]) -> Self {
        Self(self.digest(purpose, context))
    }

    pub fn fingerprint(&self) -> KeyFingerprint {
        let digest = self.digest("fingerprint", &[]);
        KeyFingerprint(std::array::from_fn(|at| digest[at]))
    }

    fn cipher(&self, salt: &Salt) -> (LessSafeKey, Nonce) {
        let key = UnboundKey::new(&AES_256_GCM, &self.digest("message", salt));
        (LessSafeKey::new(key.expect("32 bytes")), Nonce::assume_unique_for_key([0; 12]))
    }

    /// Encrypts `plain`. The `context` is authenticated but not stored.
    pub fn seal(&self, salt: Salt, context: &[u8], plain: &[u8]) -> Vec<u8> {
        let mut sealed = [&salt[..], plain, &[0; TAG_LEN]].concat();
        self.seal_in_place(salt, context, &mut sealed);
        sealed
    }

    /// Encrypts a buffer that is [`SEAL_OVERHEAD`] bytes longer than its plaintext, which starts at
    /// [`SALT_LEN`].
    pub fn seal_in_place(&self, salt: Salt, context: &[u8], buffer: &mut [u8]) {
        let (head, rest) = buffer.split_at_mut(SALT_LEN);
        let (body, tail) = rest.split_at_mut(rest.len() - TAG_LEN);
        let (key, nonce) = self.cipher(&salt);
        let tag = key.seal_in_place_separate_tag(nonce, Aad::from(context), body);
        head.copy_from_slice(&salt);
        tail.copy_from_slice(tag.expect("a message is shorter than 64 GiB").as_ref());
    }

    /// # Errors
    /// If the message, the context or the key differs from what was sealed.
    pub fn open(&self, context: &[u8], sealed: &[u8]) -> Result<Vec<u8>, DecryptError> {
        let (salt, body) = sealed.split_first_chunk().ok_or(DecryptError)?;
        let mut plain = body.to_vec();
        let len = self.open_body(salt, context, &mut plain)?.len();
        plain.truncate(len);
        Ok(plain)
    }

    /// Returns the plaintext, which starts at [`SALT_LEN`] in the buffer.
    ///
    /// # Errors
    /// As [`Self::open`]. The buffer's content is then unspecified.
    pub fn open_in_place<'a>(
        &self,
        context: &[u8],
        sealed: &'a mut [u8],
    ) -> Result<&'a mut [u8], DecryptError> {
        let (salt, body) = sealed.split_first_chunk_mut().ok_or(DecryptError)?;
        self.open_body(salt, context, body)
    }

    fn open_body<'a>(
        &self,
        salt: &Salt,
        context: &[u8],
        body: &'a mut [u8],
    ) -> Result<&'a mut [u8], DecryptError> {
        let (key, nonce) = self.cipher(salt);
        key.open_in_place(nonce, Aad::from(context), body).map_err(|_| DecryptError)
    }

    /// Decrypts a key that was sealed with this one.
    ///
    /// # Errors
    /// As [`Self::open`].
    pub fn open_key(&self, context: &[u8], sealed: &[u8]) -> Result<Self, DecryptError> {
        self.open(context, sealed)?.try_into().map(Self).map_err(|_| DecryptError)
    }

    /// Returns the text form in which operators save a key.
    pub fn to_text(&self) -> String {
        let bytes = [&self.0[..], &self.fingerprint().0[..CHECK_LEN]].concat();
        let groups = bytes.as_chunks().0.iter().map(|group| u32::from_be_bytes(*group));
        groups.fold(TEXT_PREFIX.to_owned(), |text, group| format!("{text}-{group:08X}"))
    }

    /// Reads a saved key. Case, punctuation, white space and lines that start with `#` are ignored.
    /// So are NUL and non-ASCII bytes, which makes UTF-16 and byte order marks work.
    ///
    /// # Errors
    /// If the text is not exactly one key.
    pub fn from_text(text: &[u8]) -> Result<Self, KeyTextError> {
        let text: String = text
            .split(|byte| matches!(byte, b'\n' | b'\r'))
            .filter(|line| line.iter().find(|byte| byte.is_ascii_graphic()) != Some(&b'#'))
            .flatten()
            .filter(|byte| byte.is_ascii_alphanumeric())
            .map(|byte| char::from(byte.to_ascii_uppercase()))
            .collect();
        let digits = text.strip_prefix(TEXT_PREFIX).filter(|it| it.len() == 2 * (32 + CHECK_LEN));
        let digits = digits.ok_or(KeyTextError::Format)?;
        let bytes = hex::decode(digits).map_err(|_| KeyTextError::Checksum)?;
        let key = Self(std::array::from_fn(|at| bytes[at]));
        let is_valid = key.fingerprint().0[..CHECK_LEN] == bytes[32..];
        is_valid.then_some(key).ok_or(KeyTextError::Checksum)
    }
}

impl fmt::Debug for SecretKey {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "SecretKey({})", self.fingerprint())
    }
}

impl fmt::Display for KeyFingerprint {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{:016x}", u64::from_be_bytes(self.0))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_stored_formats_are_stable() {
        let key = SecretKey::from_bytes([7; 32]);
        let sealed = key.derive("test", b"a").seal([1; 16], b"context", b"plain");
        let hex = hex::encode(sealed);
        expect_test::expect![[r#"
            01010101010101010101010101010101dba8b5ea28c4cdc7b0c6e0c8541d93bf217afe231c
            SDKEY-07070707-07070707-07070707-07070707-07070707-07070707-07070707-07070707-8C898AD1
        "#]]
        .assert_eq(&format!("{hex}\n{}\n", key.to_text()));
    }

    proptest! {
        #[test]
        fn only_an_unchanged_message_opens(key: [u8; 32], salt: Salt, plain: Vec<u8>, at: usize) {
            let key = SecretKey::from_bytes(key);
            let mut sealed = key.seal(salt, b"a", &plain);
            prop_assert_eq!(&key.open(b"a", &sealed).unwrap(), &plain);
            prop_assert_eq!(key.open_in_place(b"a", &mut sealed.clone()).unwrap().to_vec(), plain);
            prop_assert!(key.open(b"b", &sealed).is_err());
            prop_assert!(key.derive("other", &[]).open(b"a", &sealed).is_err());
            let at = at % sealed.len();
            prop_assert!(key.open(b"a", &sealed[..at]).is_err());
            sealed[at] ^= 1;
            prop_assert!(key.open(b"a", &sealed).is_err());
        }

        #[test]
        fn edited_key_text_is_parsed(bytes: [u8; 32], at in 0..86_usize, noise: Vec<u8>) {
            let text = SecretKey::from_bytes(bytes).to_text();
            let edited =
                format!("\u{feff}# Note\r\n {}\r\n", text.to_lowercase().replace('-', " "));
            let wide: Vec<u8> = edited.encode_utf16().flat_map(u16::to_le_bytes).collect();
            for saved in [text.as_bytes(), edited.as_bytes(), &wide] {
                prop_assert_eq!(*SecretKey::from_text(saved).unwrap().expose(), bytes);
            }
            let mut mistyped = text.into_bytes();
            mistyped[at] = if mistyped[at] == b'0' { b'1' } else { b'0' };
            prop_assert!(SecretKey::from_text(&mistyped).is_err());
            prop_assert!(SecretKey::from_text(&noise).is_err());
        }
    }
}
