//! Verifies passwords. New ones are hashed with Argon2id, and an import brings other hashes too.

use argon2::Argon2;
use argon2::password_hash::PasswordVerifier;
use argon2::password_hash::phc::PasswordHash;

/// Returns whether a password matches an Argon2 or bcrypt hash. It computes for up to a second, so
/// call it on a blocking thread.
pub fn matches(password: &str, hash: &str) -> bool {
    if hash.starts_with("$2") {
        // As in PHP, only the first 72 bytes count.
        return bcrypt::verify(password, hash).unwrap_or(false);
    }
    PasswordHash::new(hash)
        .is_ok_and(|hash| Argon2::default().verify_password(password.as_bytes(), &hash).is_ok())
}
