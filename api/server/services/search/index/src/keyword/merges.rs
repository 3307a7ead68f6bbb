//! Chooses the segments to merge.

use std::collections::BTreeMap;

use tantivy::directory::Directory;
use tantivy::index::{SegmentComponent, SegmentId, SegmentMeta};
use tantivy::indexer::{MergeCandidate, MergePolicy};

use super::bounded::BoundedDirectory;

/// A merge needs memory for each document, so larger segments are not merged with others.
const MERGE_DOCUMENTS_MAX: u32 = 100_000;
/// This many segments of one tier are merged. The tiers differ in size by the same factor.
const TIER_SEGMENTS: usize = 8;
/// All segments below this size are in the lowest tier.
const SMALL_SEGMENT_BYTES: u64 = 512 << 10;
/// See [`Merges`].
const SEALED_TEXT_BYTES_MAX: usize = 64 << 20;

/// Follows [`choose_merges`], except for encrypted segments with much text and no deletions.
/// Tantivy copies their text with one read, which would decrypt all of it into memory. A merge that
/// does not fit on the drive waits for a later commit.
#[derive(Clone, Debug)]
pub(super) struct Merges {
    pub(super) files: BoundedDirectory,
    pub(super) is_encrypted: bool,
}

impl MergePolicy for Merges {
    fn compute_merge_candidates(&self, segments: &[SegmentMeta]) -> Vec<MergeCandidate> {
        let files = &self.files;
        let can_be_read = |segment: &&SegmentMeta| {
            let text = || files.get_file_handle(&segment.relative_path(SegmentComponent::Store));
            !self.is_encrypted
                || segment.has_deletes()
                || text().is_ok_and(|it| it.len() <= SEALED_TEXT_BYTES_MAX)
        };
        let sized: Vec<_> =
            segments.iter().filter(can_be_read).map(|it| (it, files.segment_bytes(it))).collect();
        let mut merges = choose_merges(&sized);
        merges.retain(|merge| {
            let merged = sized.iter().filter(|(segment, _)| merge.0.contains(&segment.id()));
            files.can_merge(merged.map(|(_, bytes)| bytes).sum())
        });
        merges
    }
}

/// Takes segments with their sizes in bytes. Merges those of similar size, and rewrites a large one
/// when a third of it is deleted.
///
/// The cost of a merge follows the bytes, which the number of documents says little about. With
/// tiers of bytes, a text is written again once each time that the index grows eightfold.
pub(super) fn choose_merges(segments: &[(&SegmentMeta, u64)]) -> Vec<MergeCandidate> {
    let mut tiers: BTreeMap<Option<u32>, Vec<SegmentId>> = BTreeMap::new();
    let mut rewrites = Vec::new();
    for (segment, bytes) in segments {
        if segment.max_doc() <= MERGE_DOCUMENTS_MAX {
            let live = bytes * u64::from(segment.num_docs()) / u64::from(segment.max_doc().max(1));
            let tier = (live / SMALL_SEGMENT_BYTES).checked_ilog(TIER_SEGMENTS as u64);
            tiers.entry(tier).or_default().push(segment.id());
        } else if segment.num_deleted_docs() > segment.max_doc() / 3 {
            rewrites.push(vec![segment.id()]);
        }
    }
    let full = tiers.into_values().filter(|tier| tier.len() >= TIER_SEGMENTS);
    full.chain(rewrites).map(MergeCandidate).collect()
}
