//! Keeps the identity of items that pass between synced folders, or return to one.
//!
//! Nothing here decides a move. `suspects` finds what a folder must not plan alone, and
//! `sync/joint` then gives the trees of all folders concerned to the planner.

pub(super) mod handover;
pub(crate) mod origin;
pub(super) mod returns;
pub(crate) mod siblings;
pub(super) mod suspects;
mod trace;
mod vanished;

use api_client::CallError;
use api_types::v1::error::ErrorCode;

use crate::failure::item_status;

pub(super) const IN_FLIGHT: usize = 8;
/// How long a request without a response may still reach the server, in milliseconds.
const IN_TRANSIT_MS: i64 = 10 * 60_000;

/// Returns whether the server would refuse a request again. A lock or a job ends.
pub(super) fn is_final(error: &CallError) -> bool {
    matches!(item_status(error), Some(400 | 403..=405 | 409..=422 | 507))
        && error.code() != Some(ErrorCode::AlreadyRunning)
}

/// Separates a refusal from a failure after which the request is repeated.
pub(super) fn verdict<T>(result: Result<T, CallError>) -> Result<Result<T, CallError>, CallError> {
    match result {
        Err(error) if !is_final(&error) => Err(error),
        other => Ok(other),
    }
}
