//! What the store is made of and has done, in numbers.

use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};

use node_base::{DriveId, Epoch};

use super::Store;
use super::report::DriveCondition;
use crate::admission::AdmissionStats;

/// Chunks are counted by how many of their shards are missing: one, two, three, and more.
pub(crate) const LACKING: usize = 4;

/// A drive, in numbers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DriveStats {
    pub id: DriveId,
    pub folder: PathBuf,
    /// Of the file system it is on; nothing while that does not answer.
    pub total_bytes: Option<u64>,
    pub free_bytes: Option<u64>,
    /// The free space that shards do not use.
    pub reserve_bytes: u64,
    pub condition: DriveCondition,
    pub shards: u64,
    /// Of live shards with their heads.
    pub live_bytes: u64,
    /// Of the packs; what is not live is garbage.
    pub pack_bytes: u64,
    /// The parts of `shards` and `live_bytes` that are in the trash.
    pub trashed_shards: u64,
    pub trashed_bytes: u64,
    /// Found unreadable and not mended yet.
    pub rotten_shards: u64,
    /// It failed lately, or a sync of it has failed since the node's start. After that it is not
    /// compacted until the next start.
    pub is_suspect: bool,
    /// It failed lately: others are written to in its place, where they suffice.
    pub is_left_alone: bool,
    /// Of the scrub cycle under way.
    pub scrubbed_bytes: u64,
    pub scrub_cycles: u64,
    /// Since that cycle began, while a node had the drive.
    pub scrub_seconds: u64,
}

/// The store, in numbers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Stats {
    pub drives: Vec<DriveStats>,
    /// Since the start: shards written anew because they were missing, rotten or astray.
    pub mended_shards: u64,
    /// Chunks found without enough sound shards, and neither whole nor deleted since.
    pub lost_chunks: u64,
    /// Since the start: chunks written again with another profile.
    pub recoded_chunks: u64,
    /// Since the start: bytes that compaction gave back.
    pub compacted_bytes: u64,
    /// By the last survey: shards that this node has to make anew, and those of its own that lie
    /// elsewhere than they belong.
    pub shards_to_repair: u64,
    pub misplaced_shards: u64,
    /// Whether something happened that this survey may not have seen: what it found may not hold.
    pub is_survey_wanted: bool,
    /// The chunks whose shards are to be made anew, by how many they lack.
    pub lacking_chunks: [u64; LACKING],
    /// The newest map by which a survey of this node found every chunk whole and at home. What all
    /// nodes have settled by, those before it are not needed for any more.
    pub settled: Option<Epoch>,
    /// Since the start: calls of other nodes that had no answer.
    pub failed_calls: u64,
    /// Since the start: messages of others that are not of this cluster, or not to be read.
    pub refused_messages: u64,
    pub write_admission: AdmissionStats,
    pub read_admission: AdmissionStats,
}

#[derive(Default)]
pub(crate) struct Counts {
    pub(crate) mended_shards: AtomicU64,
    pub(crate) recoded_chunks: AtomicU64,
    pub(crate) compacted_bytes: AtomicU64,
    pub(crate) shards_to_repair: AtomicU64,
    pub(crate) misplaced_shards: AtomicU64,
    lacking_chunks: [AtomicU64; LACKING],
    /// One more than the epoch; zero before any.
    pub(crate) settled: AtomicU64,
    pub(crate) failed_calls: AtomicU64,
    pub(crate) refused_messages: AtomicU64,
}

impl Counts {
    pub(crate) fn set_lacking(&self, chunks: [u64; LACKING]) {
        for (count, chunks) in self.lacking_chunks.iter().zip(chunks) {
            count.store(chunks, Ordering::Relaxed);
        }
    }
}

pub(crate) fn add(count: &AtomicU64, more: u64) {
    count.fetch_add(more, Ordering::Relaxed);
}

impl Stats {
    /// Whether this node knows of every chunk it looks after that it has all its shards, at home.
    pub fn is_whole(&self) -> bool {
        !self.is_survey_wanted
            && [self.shards_to_repair, self.misplaced_shards, self.lost_chunks] == [0; 3]
    }
}

impl Store {
    /// The numbers of now.
    pub fn stats(&self) -> Stats {
        let counts = &self.0.counts;
        let drives = self.0.drives.iter().map(|drive| {
            let space = drive.space().ok();
            let progress = self.0.progress(drive.id);
            let condition = match space {
                None => DriveCondition::Missing,
                _ if drive.is_hung() => DriveCondition::Hung,
                _ if drive.is_suspect() || drive.has_lost_a_sync() => DriveCondition::Failing,
                Some(space) if drive.is_full(space) => DriveCondition::Full,
                Some(_) => DriveCondition::Healthy,
            };
            drive.with_index(|index| DriveStats {
                id: drive.id,
                folder: drive.folder.clone(),
                total_bytes: space.map(|space| space.total),
                free_bytes: space.map(|space| space.free),
                reserve_bytes: drive.reserve_bytes(),
                condition,
                trashed_bytes: index.trashed_bytes(),
                shards: index.shard_count(),
                live_bytes: index.live_bytes(),
                pack_bytes: index.pack_bytes(),
                trashed_shards: index.trashed_count(),
                rotten_shards: index.unrepaired_count(),
                is_suspect: drive.is_suspect() || drive.has_lost_a_sync(),
                is_left_alone: drive.is_suspect(),
                scrubbed_bytes: progress.done_bytes,
                scrub_cycles: progress.cycles,
                scrub_seconds: progress.elapsed.as_secs(),
            })
        });
        Stats {
            drives: drives.collect(),
            mended_shards: counts.mended_shards.load(Ordering::Relaxed),
            lost_chunks: self.0.lost_chunks(),
            recoded_chunks: counts.recoded_chunks.load(Ordering::Relaxed),
            compacted_bytes: counts.compacted_bytes.load(Ordering::Relaxed),
            shards_to_repair: counts.shards_to_repair.load(Ordering::Relaxed),
            misplaced_shards: counts.misplaced_shards.load(Ordering::Relaxed),
            is_survey_wanted: !self.0.doubts.are_settled() || self.due_content_check().is_some(),
            lacking_chunks: counts.lacking_chunks.each_ref().map(|it| it.load(Ordering::Relaxed)),
            settled: counts.settled.load(Ordering::Relaxed).checked_sub(1).map(Epoch),
            failed_calls: counts.failed_calls.load(Ordering::Relaxed),
            refused_messages: counts.refused_messages.load(Ordering::Relaxed),
            write_admission: self.0.writing.stats(),
            read_admission: self.0.reading.stats(),
        }
    }
}
