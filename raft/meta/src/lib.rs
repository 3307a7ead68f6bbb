//! What the cluster agrees on: commands, apply, tables, queries, permissions, quotas.
//!
//! A [`Proposal`] that the cluster agreed on comes to [`apply`], which judges it against the tables
//! as they are at its log index, changes them, and says what came of it. [`query`] reads them for
//! everybody else. Both ask the same evaluator of permissions.
//!
//! Never here: tokio, openraft, the world, HTTP; no clock and no randomness either, both come
//! inside the commands.

pub mod access;
pub mod actor;
pub mod apply;
pub mod archive;
pub mod backup_target;
mod buffer;
pub mod caller;
pub mod chain;
pub mod command;
#[cfg(test)]
mod counted;
#[cfg(test)]
mod fixture;
pub mod format;
pub mod hidden;
pub mod keys;
pub mod outcome;
mod overlay;
pub mod query;
#[cfg(test)]
mod recording;
pub mod recover;
pub mod restore;
pub mod secret;
pub mod staging;
pub mod table;
pub mod tables;
mod transaction;

pub use actor::{Actor, ConnectorActor, LinkVisitor, SystemService};
pub use apply::{apply, media_type};
pub use caller::{
    Caller, Delegation, Proposal, Remember, Scope, Scopes, TOKEN_LIMITS_LEVEL, TokenLimit,
    UserCaller,
};
pub use command::{Command, CommandOutput, TypedCommand};
pub use outcome::{Answer, Outcome, Refusal};
pub use overlay::{Overlay, scan_changed, scan_over};
pub use tables::{Changes, MemoryTables, Reader, TableError, Writer};
pub use transaction::{RowCache, Transaction};
