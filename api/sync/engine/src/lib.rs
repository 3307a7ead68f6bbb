//! The sync engine: it scans, transfers, and keeps the state of synced folders.
//!
//! `scaidrive`, the desktop client and the simulator run it. `api-sync-core` plans, and
//! `api-client` sends requests.
//!
//! Functions that sync or copy return boxed futures. An `async fn` would be compiled in the package
//! that awaits it, and the command line's package is not optimised.
//!
//! Never here: I/O that bypasses `Host`, `World` or `Client`; process-wide state; server code.

pub mod copy;
pub mod existing;
pub mod failure;
pub mod folder;
pub mod host;
pub mod local;
pub mod place;
pub mod reconcile;
pub mod remote;
pub mod state;
pub mod transfer;

pub use crate::failure::{Cause, Exit, Failure, FailureKind};
pub use crate::host::Host;
