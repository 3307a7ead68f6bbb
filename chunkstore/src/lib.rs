//! Stores chunks as erasure-coded shards on the drives of a cluster.
//!
//! [`Store::put`] returns once a chunk is durable, and [`Store::get`] returns only verified bytes.
//! Compression, encryption, placement, repair and compaction are internal. A chunk is known only by
//! its [`ChunkKey`], and the caller decides when to delete it. Any node can read any chunk, given
//! the cluster's drive lists ([`Store::set_layouts`]) and addresses ([`Store::set_peers`]).
//!
//! Never here: the metadata store, Raft, HTTP, or the files that chunks belong to.

mod admission;
mod drive;
mod hash_queue;
mod keys;
mod peer;
mod settings;
mod store;
#[cfg(test)]
mod tests;
mod transfers;

pub use admission::AdmissionStats;
pub use chunkstore_core::chunking::{Chunker, Parameters};
pub use chunkstore_core::envelope::DataKey;
pub use chunkstore_core::payload::{InvalidFrame, Payload};
pub use chunkstore_core::placement::rank;
pub use chunkstore_core::redundancy::tolerance;
pub use chunkstore_core::shard::ChunkKey;
pub use chunkstore_core::stripe::Shape;
pub use drive::identity::{OpenError, drive_in, replace as replace_file};
pub use drive::position::MetadataPosition;
pub use drive::wipe::{Selection, WipeError};
pub use hash_queue::{HASH_GROUP_BYTES, HashQueue, HashSlot};
pub use keys::{KeyError, KeySource, MaskKey};
pub use settings::{Settings, SettingsError};
pub use store::Store;
pub use store::check::{DriveCheck, StoreCheck};
pub use store::error::{DeleteError, GetError, ListError, PutError};
pub use store::list::{ListCursor, ListPage, ListedShard};
pub use store::losses::ShardCounts;
pub use store::maintenance::MaintenanceReport;
pub use store::read::VerifiedChunk;
pub use store::reclaim::TrashCursor;
pub use store::reencode::{KnownChunk, ReencodeError, Reencoding};
pub use store::report::{DriveCondition, DriveReport, MissingDrive, NodeReport};
pub use store::scrub::ManualScrub;
pub use store::stats::{DriveStats, Stats};
pub use store::summary::StorageSummary;
pub use store::unidentified::UnidentifiedShards;
pub use store::verify::{ChunkHealth, IndexedShard};
pub use store::weak_chunks::RedundancyReport;
pub use store::write::{NewChunk, StoredChunk};
pub use transfers::{Transfer, Transfers};
