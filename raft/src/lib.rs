//! Replicates metadata commands with Raft, applies them in order, and serves consistent reads.
//!
//! [`Raft::propose`] commits and applies a command, and [`Raft::query`] reads the metadata store,
//! which is the replicated state machine. Consensus comes from openraft; the log, the storage
//! engines and the messages are our own. Only this package knows openraft, and none of its
//! encodings is stored or sent.
//!
//! - A write is acknowledged once it is durable in a quorum's logs and has been applied.
//! - A restarted node never resumes as leader: see [`log`].
//! - A node joins with a token ([`join`]). The replicated node table determines the voters.
//! - The metadata store is flushed periodically. After a crash, the log supplies the rest.
//!
//! Never here: file content, HTTP, or the rules that commands follow, which are in `raft-apply`.

mod address;
mod batch;
mod certificate;
mod check;
mod commit_notice;
mod dump;
mod duplicate_node;
mod folder;
mod forward;
mod gather;
mod group;
mod handle;
mod higher_vote;
mod join;
mod leader_transfer;
mod log;
mod log_rollback;
mod lost_tail;
mod low_space;
mod machine;
mod members;
mod network;
mod open;
mod overload;
mod pacing;
mod propose;
mod read;
mod recover;
mod runtime;
mod server;
mod settings;
mod snapshot;
mod space;
mod tables;
#[cfg(test)]
mod tests;
mod types;
mod voters;
mod watch;
mod wire;
mod write_tracker;

pub use address::DuplicateNode;
pub use certificate::CertificateError;
pub use check::{CheckError, RaftReport, TablesReport, check};
pub use dump::{DumpError, DumpReader, MetadataDump, RestoreError, RestoreTarget};
pub use folder::{FolderError, Identity, RecoveryRole};
pub use group::{GossipHandler, ReportHandler};
pub use handle::{BootstrapError, EntryDigest, FatalError, Raft, Status};
pub use join::{JoinError, JoinRequest, identity, join, required_key};
pub use log::{LogError, LogReport};
pub use members::count_votes;
pub use open::OpenError;
pub use propose::ProposeError;
pub use read::{Consistency, ReadError};
pub use recover::{
    FollowError, LogPosition, RaftInfo, RecoverError, Recovered, follow, inspect, recover,
};
pub use settings::{EngineKind, Settings};
pub use space::SpaceLevel;
pub use tables::redb::ScratchTables;
pub use voters::Voters;
pub use watch::Watch;
