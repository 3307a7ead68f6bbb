//! Sync rounds: compare both sides with the base, plan, and execute the plan.

pub(crate) mod answers;
pub(crate) mod deletions;
pub(crate) mod execute;
pub(crate) mod omit;
pub(crate) mod server_steps;
pub(crate) mod sync;
pub(crate) mod wait;
