//! The sync client and command line: it syncs folders with shares, and has a command for most of
//! the HTTP API.
//!
//! `scaidrive` and the desktop client call it. `api-sync-engine` syncs, and this package gives it
//! a sign-in and the host from `api-sync-native`.
//!
//! Never here: anything of the server; a rule about what wins; code that must be fast, because this
//! package is not optimised.

pub mod account;
pub mod autostart;
mod cli;
pub mod control;
pub mod preset;

pub use api_sync_engine::{existing, folder};
use api_sync_engine::{failure, local, place, reconcile, remote, state, transfer};
pub use api_sync_native as native;

pub use crate::cli::start::run_command_line;
pub use crate::failure::{Exit, Failure, FailureKind};
