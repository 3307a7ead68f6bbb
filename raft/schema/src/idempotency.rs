//! The keys and the format of the outcomes that are stored for retried requests.

use node_base::{Sha256, TenantId, Timestamp, UserId, limits};

use crate::actor::LinkVisitor;
use crate::caller::{Remember, UserCaller};
use crate::format::{Format, Initial};
use crate::outcome::{Outcome, Refusal};
use crate::table::audit::{Answers, KeptAnswer, Outcomes};
use crate::table::{self, Table};
use crate::tables::{Reader, TableError};

/// The versions of a stored outcome.
pub type OutcomeFormat = Initial<Outcome>;

/// Whose key it is, and the key.
pub type OutcomeKey = (TenantId, UserId, String);

pub fn user_key(user: &UserCaller, remember: &Remember) -> OutcomeKey {
    (user.tenant, user.user, user.stored_name(&remember.key))
}

/// A visitor's key is stored among those of the link's creator, which cannot contain spaces.
pub fn visitor_key(visitor: &LinkVisitor, remember: &Remember) -> OutcomeKey {
    (visitor.tenant, visitor.creator, format!("link {} {}", visitor.link, remember.key))
}

/// What is remembered at this log time under a key, for a request that says this: an answer, or
/// where the last refusal stands in the log.
pub fn remembered(
    tables: &dyn Reader,
    now: Timestamp,
    key: &OutcomeKey,
    request: Sha256,
) -> Result<Option<Outcome>, TableError> {
    match table::get::<Outcomes>(tables, key)? {
        Some(row) if now.since(row.at) < limits::OUTCOME_KEPT => {
            let outcome = decode(&row.outcome)?;
            // What was refused may be asked for otherwise.
            let is_another = row.body != request && outcome.is_ok();
            Ok(Some(if is_another { Err(Refusal::KeyReused) } else { outcome }))
        }
        _ => Ok(None),
    }
}

/// Whether an outcome of this very request is remembered under the key.
pub fn is_current(
    tables: &dyn Reader,
    now: Timestamp,
    key: &OutcomeKey,
    request: Sha256,
) -> Result<bool, TableError> {
    Ok(matches!(remembered(tables, now, key, request)?, Some(Ok(_))))
}

/// What the caller of this very request was told, as far as it is kept.
pub fn kept(
    tables: &dyn Reader,
    now: Timestamp,
    key: &OutcomeKey,
    request: Sha256,
) -> Result<Option<KeptAnswer>, TableError> {
    if is_current(tables, now, key, request)? {
        table::get::<Answers>(tables, key)
    } else {
        Ok(None)
    }
}

fn decode(bytes: &[u8]) -> Result<Outcome, TableError> {
    OutcomeFormat::decode(bytes).map_err(|source| TableError::Row { table: Outcomes::NAME, source })
}
