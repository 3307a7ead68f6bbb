//! Hashes link passwords with argon2id, one at a time, so that guesses take at most one core.

use std::sync::Arc;

use argon2::Argon2;
use argon2::password_hash::PasswordHasher;
use argon2::password_hash::phc::PasswordHash;
use node_base::Duration;
use raft_meta::outcome::Invalid;
use raft_meta::{Refusal, field};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use unicode_normalization::UnicodeNormalization;

use super::LinkRuntime;
use crate::call::Ops;
use crate::common_password;
use crate::error::OpError;
use crate::password_hash::matches;

/// Bytes of a password.
pub(super) const PASSWORD_MAX: usize = 1_024;
/// Visitors that may wait for their turn on one node.
const WAITING_MAX: usize = 256;

pub(super) struct Hashing {
    turn: Arc<Semaphore>,
    waiting: Semaphore,
}

impl Default for Hashing {
    fn default() -> Self {
        Self { turn: Arc::new(Semaphore::new(1)), waiting: Semaphore::new(WAITING_MAX) }
    }
}

async fn turn(ops: &Ops) -> Result<OwnedSemaphorePermit, OpError> {
    let turn = Arc::clone(&ops.state::<LinkRuntime>().hashing.turn).acquire_owned();
    turn.await.map_err(|_| OpError::unavailable())
}

/// Waits until a visitor may use the hasher. Refuses if too many are waiting.
pub(super) async fn visitor_turn(ops: &Ops) -> Result<OwnedSemaphorePermit, OpError> {
    let Ok(_waiting) = ops.state::<LinkRuntime>().hashing.waiting.try_acquire() else {
        return Err(
            Refusal::Throttled { until: ops.world.wall().after(Duration::from_secs(5)) }.into()
        );
    };
    turn(ops).await
}

/// Returns a new password's hash in PHC format.
pub(super) async fn hash(ops: &Ops, password: &str) -> Result<String, OpError> {
    let too_long = Refusal::invalid("password", Invalid::TooLong { max: PASSWORD_MAX as u64 });
    match password.len() {
        0 => return Err(Refusal::invalid("password", Invalid::Empty).into()),
        1..=PASSWORD_MAX => {}
        _ => return Err(too_long.into()),
    }
    if common_password::is_common(password) {
        return Err(
            field::rule("password", &format!("the password {}", common_password::RULE)).into()
        );
    }
    let (password, salt): (String, [u8; 16]) =
        (password.nfc().collect(), ops.links().random_bytes());
    let turn = turn(ops).await?;
    let hash = ops.world.blocking(move || {
        let _turn = turn;
        let hash = Argon2::default().hash_password_with_salt(password.as_bytes(), &salt);
        hash.ok().map(|hash: PasswordHash| hash.to_string())
    });
    Ok(hash.await.ok_or(too_long)?)
}

/// Returns whether a password matches a hash. The caller holds its turn.
pub(super) async fn verify(ops: &Ops, password: &str, hash: String) -> bool {
    let (normalized, typed): (String, _) = (password.nfc().collect(), password.to_owned());
    // An imported hash is of the password as it was typed.
    let verify =
        move || matches(&normalized, &hash) || (typed != normalized && matches(&typed, &hash));
    ops.world.blocking(verify).await
}
