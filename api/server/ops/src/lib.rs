//! The operations of a node, independent of any protocol.
//!
//! [`files`] has the typed file operations that every protocol uses. Administration proposes
//! commands with [`Ops::propose`] and runs named queries with [`Ops::query`], both for an actor.
//!
//! Every other feature has a handle too, such as [`Ops::links`], and keeps its own state.
//!
//! Never here: axum, http, the public API's types, JSON. Permissions are enforced when a command is
//! applied; checks here only refuse early, before content is transferred.

pub mod access_reports;
pub mod accounts;
pub mod antivirus;
pub mod audit;
mod authority;
mod background;
mod backup;
mod call;
pub mod certificate;
mod clock;
mod cluster;
pub mod comments;
pub mod common_password;
pub mod compliance;
pub mod connector;
pub mod content_rules;
pub mod conversion;
pub mod credentials;
mod deletion;
mod derived;
pub mod editor;
mod error;
mod file_checksum;
pub mod files;
mod follow;
mod gate;
mod idempotency;
pub mod jobs;
pub mod keys;
pub mod layout;
mod lease;
pub mod limits;
pub mod links;
mod lookup;
pub mod loops;
mod lost;
pub mod mail;
mod meter;
mod node;
pub mod notices;
pub mod password_hash;
pub mod problems;
mod quota_admin;
mod reencode;
pub mod restore;
pub mod returned_drive;
mod scrub;
pub mod secrets;
pub mod sequences;
mod settings;
mod state;
mod thread_safe;
pub mod time_left;
mod upload;
mod verify;
mod wipe;
mod write;

pub use authority::Authority;
pub use background::Background;
pub use backup::{BackupOps, CopiedChunk};
pub use call::{AdminOverride, Call, CallState, Ops, OpsParts};
pub use chunkstore::{
    ManualScrub, Payload as ChunkPayload, Stats as StorageStats, StorageSummary as NodeDrives,
    VerifiedChunk,
};
pub use clock::ClockOps;
pub use cluster::{ClusterOps, ClusterStatus, ClusterSummary, NodeStatus};
pub use derived::{Derived, NewPart, ResultState};
pub use error::{OpError, Shortfall, Withheld};
pub use follow::{FeedOps, From as FollowFrom, HistoryReader, SnapshotReader, WaitStats};
pub use gate::{FileVersion, FoundVersion, OpenContent, VersionSelector};
pub use idempotency::StoredResponse;
pub use lease::Lease;
pub use lookup::LookupOps;
pub use lost::{ChunkHealth, LossOps};
pub use quota_admin::{QuotaOps, QuotaReport};
pub use scrub::ScrubProgress;
pub use settings::BackgroundSettings;
pub use upload::{BatchedChunk, ChunkBatch, ChunkOutcome, StoredIndex};

/// The metadata's rows, commands and queries, for packages that must not depend on Raft.
pub mod meta {
    pub use raft_meta::{
        Actor, Caller, Command, CommandOutput, Delegation, IdempotencyKey, LinkVisitor, Reader,
        Refusal, Scope, Scopes, SystemService, TableError, TokenExchange, TokenLimit, TypedCommand,
        TypedOutput, UserCaller, access, chain, command, field, media_type, outcome, query, secret,
        table,
    };
}
pub use raft::{Consistency, MetadataDump};

/// For tests that assemble a node or access its components.
pub mod parts {
    pub use chunkstore::{Settings as StoreSettings, Store};
    pub use raft::{EngineKind, Raft, Settings as RaftSettings};
    pub use raft_meta::{Outcome, Proposal};
}

/// Returns the chunking parameters that clients must use for deduplication to work.
pub fn chunking_parameters() -> chunkstore::Parameters {
    chunkstore::Parameters::published()
}
