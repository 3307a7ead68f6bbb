//! Sync rounds: observe both sides, have `api_sync_core` decide, and execute its decision.

mod answer;
pub(crate) mod arrivals;
pub(crate) mod execute;
pub mod filters;
mod observe;
pub mod outcome;
pub mod pair;
pub(crate) mod questions;
mod recover;
mod relocation;
pub mod sync;
pub mod wait;
pub(crate) mod waiting;
