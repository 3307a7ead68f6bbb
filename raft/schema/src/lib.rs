//! The replicated metadata's schema: tables, commands, outcomes and their stored formats.
//!
//! A [`Proposal`] carries a [`Command`] through the Raft log, and results in an [`Outcome`]. Rows
//! are read and written with the functions of [`table`], over any [`Reader`] or [`Writer`].
//!
//! Never here: permission checks, the rules of commands, a runtime, a clock or randomness.

pub mod actor;
pub mod archive;
pub mod backup;
pub mod backup_target;
pub mod buffer;
pub mod caller;
pub mod chain;
pub mod command;
pub mod counted;
pub mod field;
pub mod format;
pub mod hidden;
pub mod idempotency;
pub mod mail_server;
pub mod media_type;
pub mod outcome;
pub mod overlay;
pub mod secret;
pub mod staging;
pub mod state_machine;
pub mod stored_secrets;
pub mod table;
pub mod tables;
pub mod transaction;

pub use actor::{Actor, ConnectorActor, LinkVisitor, SystemService};
pub use caller::{
    Caller, Delegation, IdempotencyKey, Proposal, Scope, Scopes, TokenExchange, TokenLimit,
    UserCaller,
};
pub use command::{Command, TypedCommand, TypedOutput};
pub use outcome::{CommandOutput, Outcome, Refusal};
pub use overlay::{Overlay, scan_changed, scan_over};
pub use state_machine::StateMachine;
pub use tables::{Changes, MemoryTables, Reader, TableError, Writer};
pub use transaction::{RowCache, Transaction};
