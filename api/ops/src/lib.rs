//! Everything that a caller can ask for, with no HTTP in sight.
//!
//! An operation checks what can be checked before bytes move, brings names and bytes together, and
//! has the outcome agreed. [`Ops::propose`] commits an actor's command, [`Ops::query`] reads for
//! one; what needs more than that (uploads, contents, following changes) has a module.
//!
//! Never here: axum, http, the public contract's types, JSON. Rules about who may do what belong in
//! the agreement's apply, and are only anticipated here to spare bytes.

mod background;
mod backup;
mod batch;
mod call;
mod cluster;
mod content;
mod error;
mod follow;
mod lease;
mod lost;
mod passes;
mod recode;
mod repeat;
mod scrub;
mod system_feed;
mod upload;
mod verify;
mod write;

pub use background::{Background, BackgroundSettings};
pub use backup::Copied;
pub use batch::{BATCH_FILE_MAX, BatchItem, FileBatch, FileDetails};
pub use call::{Call, CallState, Ops, OpsParts};
pub use chunkstore::{Scrubbed, Told as NodeDrives};
pub use cluster::{ClusterStatus, NodeStatus};
pub use content::{OpenContent, Which};
pub use error::OpError;
pub use follow::{From as FollowFrom, Walking};
pub use lease::Lease;
pub use repeat::StoredResponse;
pub use system_feed::FeedConsumer;
pub use upload::{BatchedChunk, ChunkBatch, ChunkOutcome, StoredIndex};
pub use write::{FileWriter, Finished};

/// The agreed rows, commands and questions, for those who may not name the agreement itself.
pub mod meta {
    pub use raft_meta::{
        Actor, Answer, Caller, Command, CommandOutput, LinkVisitor, Reader, Refusal, Remember,
        Scope, Scopes, SystemService, TableError, TypedCommand, UserCaller, access, chain, command,
        media_type, outcome, query, table,
    };
}
pub use raft::{Consistency, Moment};

/// What operations are made of, for tests that put a node together or speak to its parts.
pub mod parts {
    pub use chunkstore::{Settings as StoreSettings, Store};
    pub use raft::{EngineKind, Raft, Settings as RaftSettings};
    pub use raft_meta::{Outcome, Proposal};
}

/// What everybody who cuts files by content must agree on, to be published.
pub fn cutting() -> chunkstore::Parameters {
    chunkstore::Parameters::published()
}
