//! The Raft state machine's write side: the rules of all commands, and import, restore and
//! recovery.
//!
//! [`apply`] validates a committed proposal against the metadata store, updates the store, and
//! returns the outcome. Only `node-assembly` links this package; others call [`STATE_MACHINE`].
//!
//! Never here: tokio, openraft, HTTP, or any direct I/O. Time and randomness come with each
//! proposal.

#[cfg(test)]
extern crate self as raft_apply;

#[cfg(test)]
#[path = "../../meta/src/fixture/mod.rs"]
#[allow(dead_code, reason = "the tests of `raft-meta` use the rest")]
mod fixture;
mod import;
mod recover;
pub mod restore;
mod rules;

use raft_schema::{Proposal, StateMachine, TableError, Writer};

pub use rules::apply;
pub use rules::item::index::backfill as backfill_listings;

pub static STATE_MACHINE: StateMachine = StateMachine {
    apply,
    apply_encoded,
    try_move: rules::trial_move::try_move,
    prepare_import: import::prepare,
    take_over: recover::take_over,
};

/// Room for an outcome that shows one item.
const OUTCOME_BYTES: usize = 256;

fn apply_encoded(
    tables: &mut dyn Writer,
    index: u64,
    proposal: &[u8],
) -> Result<Vec<u8>, TableError> {
    // The leader has decoded it. A replica that skipped it would diverge from the others.
    let proposal = Proposal::decode(proposal)
        .map_err(|_| TableError::Invariant("cannot decode a proposal in the Raft log"))?;
    let outcome = apply(tables, index, &proposal)?;
    let bytes = Vec::<u8>::with_capacity(OUTCOME_BYTES);
    Ok(postcard::to_extend(&outcome, bytes).expect("an outcome is plain data"))
}
