//! Sync rounds: compare both sides with the base, plan, and execute the plan.

mod answers;
mod deletions;
mod execute;
mod filters;
mod moves;
mod omit;
pub(crate) mod outcome;
pub(crate) mod pair;
mod recover;
mod restore;
mod round;
mod server_steps;
pub(crate) mod sync;
mod transfers;
pub(crate) mod wait;
