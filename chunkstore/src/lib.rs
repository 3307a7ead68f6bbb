//! Keeps shards on this node's drives and moves them between nodes.
//!
//! Whoever writes a chunk hands its plain bytes to [`Store::put`] and gets an answer once they are
//! durable; [`Store::get`] hands them out again, never without having checked them on the way. What
//! happens in between — packing, coding, drives that fail, bits that rot, garbage — stays in here.
//! Chunks are known by [`ChunkKey`] alone. When one may be deleted is for the caller to know.
//!
//! The stores of a cluster's nodes are one: [`Store::set_map`] says where shards belong,
//! [`Store::set_peers`] where other nodes are reached, and any node hands out any chunk.
//!
//! Never here: the agreed tables or how they are agreed, HTTP, and what chunks are chunks of.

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
pub use chunkstore_core::cut::{Cutter, Parameters};
pub use chunkstore_core::envelope::DataKey;
pub use chunkstore_core::payload::{InvalidFrame, Payload};
pub use chunkstore_core::place::rank;
pub use chunkstore_core::redundancy::tolerance;
pub use chunkstore_core::shard::ChunkKey;
pub use chunkstore_core::stripe::Shape;
pub use drive::identity::{OpenError, drive_in, replace as replace_file};
pub use drive::wipe::{Selection, WipeError};
pub use hash_queue::{HASH_GROUP_BYTES, HashQueue, HashSlot};
pub use keys::{KeyError, KeySource, MaskKey};
pub use settings::{Settings, SettingsError};
pub use store::Store;
pub use store::care::CareReport;
pub use store::check::{DriveCheck, StoreCheck};
pub use store::error::{DeleteError, GetError, ListError, PutError};
pub use store::list::{ListCursor, ListPage, Listed};
pub use store::losses::ShardCounts;
pub use store::read::VerifiedChunk;
pub use store::reclaim::TrashCursor;
pub use store::recode::{RecodeError, Reencoding};
pub use store::report::{DriveCondition, DriveReport, NodeReport};
pub use store::scrub::Scrubbed;
pub use store::stats::{DriveStats, Stats};
pub use store::told::Told;
pub use store::unidentified::UnidentifiedShards;
pub use store::verify::{IndexedShard, Verdict};
pub use store::weak_chunks::RedundancyReport;
pub use store::write::{NewChunk, StoredChunk};
pub use transfers::{Transfer, Transfers};
