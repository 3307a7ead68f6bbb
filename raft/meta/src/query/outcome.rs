//! What callers who ask again are told.

use raft_schema::actor::Actor;
use raft_schema::caller::Remember;
use raft_schema::idempotency;
use raft_schema::outcome::{Outcome, Refusal};
use raft_schema::table::audit::KeptAnswer;
use raft_schema::tables::{Reader, TableError};

use crate::access::Viewer;

/// What the caller's request was answered before, as far as it is remembered.
pub fn remembered(
    tables: &dyn Reader,
    viewer: &Viewer,
    remember: &Remember,
) -> Result<Option<Outcome>, TableError> {
    let key = match (viewer.actor(), viewer.actor().as_user()) {
        // A link visitor must not see the outcomes of the link's creator.
        (Actor::Link(visitor), _) => idempotency::visitor_key(visitor, remember),
        (_, Some(user)) => idempotency::user_key(user, remember),
        (_, None) => return Ok(None),
    };
    let remembered = idempotency::remembered(tables, viewer.now(), &key, remember.request)?;
    Ok(remembered.filter(|outcome| !matches!(outcome, Err(Refusal::Withdrawn { .. }))))
}

/// What the caller of the same request was told before, as far as it is kept; a refusal when the
/// key stands for another request.
pub fn kept(
    tables: &dyn Reader,
    viewer: &Viewer,
    remember: &Remember,
) -> Result<Option<Result<KeptAnswer, Refusal>>, TableError> {
    match remembered(tables, viewer, remember)? {
        Some(Ok(_)) => {
            let Some(user) = viewer.actor().as_user() else { return Ok(None) };
            let key = idempotency::user_key(user, remember);
            Ok(idempotency::kept(tables, viewer.now(), &key, remember.request)?.map(Ok))
        }
        Some(Err(refusal)) => Ok(Some(Err(refusal))),
        None => Ok(None),
    }
}
