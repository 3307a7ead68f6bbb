//! Reads the chunks of a content in groups, ahead of the reader.
//!
//! The first group is small, so that the first byte does not wait. Later groups are large: they
//! take one message and few reads of a drive, and fill the lanes of the hash function where that is
//! used. A node has memory for only a few large groups, and further readers get small ones.

use std::collections::VecDeque;
use std::sync::Arc;

use futures_util::stream::{Stream, StreamExt};
use node_base::Profile;
use node_base::hash::LANES_MAX;
use node_world::Task;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::{Piece, Priority, ReadPieces};
use crate::call::{Call, Ops};
use crate::error::OpError;

/// The size of a small group. A longer chunk is a group of its own.
const SMALL_BYTES_MAX: usize = 1 << 20;
/// Groups that are ahead of one reader. With several, fetching, hashing and sending overlap.
const GROUPS_AHEAD_MAX: usize = 3;
/// A reader that holds this many bytes starts no further small group.
const READER_BYTES_MAX: usize = GROUPS_AHEAD_MAX * SMALL_BYTES_MAX;

/// Limits on the bytes that all readers of a node hold, for starting a small and a large group.
const BUDGET_BYTES: usize = 64 << 20;
const BUDGET_LARGE_BYTES: usize = 32 << 20;

/// How a reader uses large groups.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Depth {
    group_bytes_max: usize,
    /// The limit on the bytes that all readers of a node hold, for starting a large group that
    /// follows another one ahead. It lets a single reader use every core.
    budget_bytes: usize,
}

impl Depth {
    const FULL: Self = Self { group_bytes_max: 8 << 20, budget_bytes: 18 << 20 };
    /// A stripe takes twice its size while it is decoded, and memory on its peers too. At `2+1`,
    /// such a group fits one buffer of 2 MiB, and each node's shards one of 1 MiB.
    const STRIPES: Self = Self { group_bytes_max: 15 << 17, budget_bytes: 8 << 20 };

    /// Returns the depth for the group after `previous`. Stripes without a chunk checksum are
    /// hashed, and need more chunks to fill the lanes.
    fn after(previous: &ReadPieces, profile: Profile) -> Self {
        let hashed = previous.iter().flatten().filter(|chunk| chunk.is_hashed).count();
        if profile.data > 1 && 2 * hashed <= previous.len() { Self::STRIPES } else { Self::FULL }
    }
}

/// One permit for each byte of [`BUDGET_BYTES`].
struct Budget(Arc<Semaphore>);

impl Default for Budget {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(BUDGET_BYTES)))
    }
}

/// Returns how many chunks fit into `bytes_max`, and at least one.
fn count_fitting(sizes: &[usize], bytes_max: usize) -> usize {
    let mut total = 0;
    let fits = |size: &&usize| {
        total += **size;
        total <= bytes_max
    };
    sizes.iter().take_while(fits).count().max(1)
}

/// Returns the length of a large group. The chunks are divided evenly, to avoid a short remainder.
fn count_large(sizes: &[usize], depth: Depth) -> usize {
    let groups = ((sizes.len() + LANES_MAX / 2) / LANES_MAX).max(1);
    let even = sizes.len().div_ceil(groups).min(count_fitting(sizes, depth.group_bytes_max));
    even.max(count_fitting(sizes, SMALL_BYTES_MAX))
}

/// What is held when a reader wants to start a group.
#[derive(Clone, Copy, Debug)]
struct Usage {
    node_bytes: usize,
    reader_bytes: usize,
    /// The reader's groups, including the one that it waits for.
    reader_groups: usize,
}

impl Usage {
    /// Returns the length of the next group, if there is memory for one. `sizes` is not empty.
    fn count_next(self, sizes: &[usize], depth: Depth) -> Option<usize> {
        let fits = |count: usize, limit: usize| {
            self.node_bytes + sizes[..count].iter().sum::<usize>() <= limit
        };
        let (small, large) = (count_fitting(sizes, SMALL_BYTES_MAX), count_large(sizes, depth));
        let limit = if self.reader_groups > 1 { depth.budget_bytes } else { BUDGET_LARGE_BYTES };
        if fits(large, limit) {
            return Some(large);
        }
        (self.reader_bytes <= READER_BYTES_MAX && fits(small, BUDGET_BYTES)).then_some(small)
    }
}

/// A group that is being read. It is a task, so that it releases the store's read capacity even if
/// the reader stops polling.
struct Group {
    task: Task<ReadPieces>,
    bytes: usize,
    /// The group that a reader waits for starts without a permit if the budget is used up.
    permit: Option<OwnedSemaphorePermit>,
}

impl Drop for Group {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// Reads the pieces of `pages` in order.
pub(super) struct ReadAhead<S> {
    ops: Ops,
    /// The caller, and [`Ops::auth_epoch`] when it was last known to be active.
    caller: Option<(Box<Call>, u64)>,
    pages: S,
    /// The pieces of the current page that are in no group yet.
    pending: Vec<Piece>,
    groups: VecDeque<Result<Group, OpError>>,
    /// The permit of the group that the reader is consuming.
    delivered: Option<OwnedSemaphorePermit>,
    is_first: bool,
    depth: Depth,
    priority: Priority,
}

impl<S: Stream<Item = Result<Vec<Piece>, OpError>> + Unpin> ReadAhead<S> {
    /// `pages` must be fused.
    pub(super) fn new(
        ops: Ops,
        caller: Option<(Box<Call>, u64)>,
        pages: S,
        priority: Priority,
    ) -> Self {
        let (pending, groups) = (Vec::new(), VecDeque::new());
        let depth = Depth::after(&Vec::new(), ops.store.profile());
        Self {
            ops,
            caller,
            pages,
            pending,
            groups,
            delivered: None,
            is_first: true,
            depth,
            priority,
        }
    }

    /// Returns the next group.
    pub(super) async fn step(mut self) -> Result<Option<(ReadPieces, Self)>, OpError> {
        drop(self.delivered.take());
        let auth_epoch = self.ops.auth_epoch();
        if let Some((call, checked)) = &mut self.caller
            && std::mem::replace(checked, auth_epoch) != auth_epoch
        {
            // Every query fails for a suspended or deleted user, which ends the download.
            self.ops.query(call, |_, _| Ok(())).await?;
        }
        // The first group shares the drives and the network with only one other.
        let ahead_max = if self.is_first { 1 } else { GROUPS_AHEAD_MAX };
        let running = self.groups.len();
        while self.groups.len() <= ahead_max {
            let Some(group) = self.start_group().await else { break };
            self.groups.push_back(group);
        }
        self.is_first = false;
        if (1..self.groups.len()).contains(&running) {
            // The new groups must reach the drives and the peers before this thread is busy sending
            // a finished one. Yielding here would not ensure that: the caller may poll again.
            let _ = self.ops.world.spawn(tokio::task::yield_now()).await;
        }
        let Some(mut group) = self.groups.pop_front().transpose()? else { return Ok(None) };
        let pieces = (&mut group.task).await.map_err(|_| OpError::unavailable())?;
        self.delivered = group.permit.take();
        self.depth = Depth::after(&pieces, self.ops.store.profile());
        Ok(Some((pieces, self)))
    }

    /// Returns `None` at the end of the content, or if the node has no memory for reading ahead.
    async fn start_group(&mut self) -> Option<Result<Group, OpError>> {
        while self.pending.is_empty() {
            match self.pages.next().await? {
                Ok(pieces) => self.pending = pieces,
                Err(error) => return Some(Err(error)),
            }
        }
        // A chunk is read at least up to the end of its piece.
        let sizes: Vec<usize> = self.pending.iter().map(|piece| piece.to).collect();
        let budget = Arc::clone(&self.ops.state::<Budget>().0);
        let usage = Usage {
            node_bytes: BUDGET_BYTES - budget.available_permits(),
            reader_bytes: self.groups.iter().flatten().map(|group| group.bytes).sum(),
            reader_groups: self.groups.len(),
        };
        let small = count_fitting(&sizes, SMALL_BYTES_MAX);
        let count = match (self.groups.is_empty(), self.is_first) {
            // A reader that gives way would hold its large groups for as long as transfers last.
            _ if self.priority == Priority::Background => small,
            (true, true) => small,
            (true, false) => usage.count_next(&sizes, self.depth).unwrap_or(small),
            (false, _) => usage.count_next(&sizes, self.depth)?,
        };
        let bytes: usize = sizes[..count].iter().sum();
        let permit = budget.try_acquire_many_owned(u32::try_from(bytes).unwrap_or(u32::MAX)).ok();
        let (ops, pieces) = (self.ops.clone(), self.pending.drain(..count).collect());
        let task = self.ops.world.spawn(async move { ops.read_pieces(pieces).await });
        Some(Ok(Group { task, bytes, permit }))
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use chunkstore::VerifiedChunk;
    use node_base::Profile;
    use proptest::collection::vec;
    use proptest::prelude::{prop_assert, proptest};
    use proptest::sample::select;

    use super::{BUDGET_BYTES, BUDGET_LARGE_BYTES, Depth, SMALL_BYTES_MAX, Usage, count_large};

    const MIB: usize = 1 << 20;
    const CHUNK: usize = 320 << 10;

    #[test]
    fn large_groups_fill_the_lanes_and_leave_no_short_remainder() {
        let check = |chunks: usize, size: usize, expected: &[usize]| {
            let (mut sizes, mut counts) = (vec![size; chunks], Vec::new());
            while !sizes.is_empty() {
                let count = count_large(&sizes, Depth::FULL);
                sizes.drain(..count);
                counts.push(count);
            }
            assert_eq!(counts, expected);
        };
        check(128, CHUNK, &[16; 8]);
        check(50, CHUNK, &[17, 17, 16]);
        check(19, CHUNK, &[19]);
        check(2, CHUNK, &[2]);
        check(128, 4_096, &[128]);
        check(16, MIB, &[8, 8]);
        check(2, 8 * MIB, &[1, 1]);
    }

    #[test]
    fn groups_shrink_and_then_stop_as_the_node_holds_more() {
        let check = |node: usize, reader: usize, reader_groups: usize, expected: Option<usize>| {
            let usage = Usage { node_bytes: node * MIB, reader_bytes: reader * MIB, reader_groups };
            assert_eq!(usage.count_next(&[CHUNK; 128], Depth::FULL), expected, "{usage:?}");
        };
        check(10, 10, 2, Some(16));
        check(20, 10, 2, None);
        check(20, 5, 1, Some(16));
        check(30, 5, 1, None);
        check(30, 1, 1, Some(3));
        check(64, 1, 1, None);
    }

    #[test]
    fn a_reader_of_stripes_holds_four_shorter_groups() {
        let mut usage = Usage { node_bytes: 0, reader_bytes: 0, reader_groups: 0 };
        while let Some(count) = usage.count_next(&[CHUNK; 128], Depth::STRIPES) {
            usage.node_bytes += count * CHUNK;
            usage.reader_bytes = usage.node_bytes;
            usage.reader_groups += 1;
        }
        assert_eq!((usage.reader_groups, usage.node_bytes), (4, 24 * CHUNK));
    }

    #[test]
    fn only_stripes_that_are_not_hashed_get_shorter_groups() {
        let check = |data: u8, hashed: &[bool], expected: Depth| {
            let chunk = |&is_hashed: &bool| Ok(VerifiedChunk { is_hashed, ..Bytes::new().into() });
            let previous = hashed.iter().map(chunk).collect();
            assert_eq!(Depth::after(&previous, Profile { data, parity: 1 }), expected);
        };
        check(1, &[false], Depth::FULL);
        check(2, &[], Depth::STRIPES);
        check(2, &[false, true, false], Depth::STRIPES);
        check(2, &[true, true, false], Depth::FULL);
    }

    proptest! {
        #[test]
        fn no_group_exceeds_its_budget(
            sizes in vec(1..2 * MIB, 1..129),
            node_bytes in 0..=BUDGET_BYTES,
            reader_bytes in 0..8 * MIB,
            reader_groups in 0..4_usize,
            depth in select(&[Depth::FULL, Depth::STRIPES][..]),
        ) {
            let usage = Usage { node_bytes, reader_bytes, reader_groups };
            if let Some(count) = usage.count_next(&sizes, depth) {
                let bytes: usize = sizes[..count].iter().sum();
                let is_small = count == 1 || bytes <= SMALL_BYTES_MAX;
                let limit = if is_small { BUDGET_BYTES } else { BUDGET_LARGE_BYTES };
                prop_assert!(count == 1 || count > 1 && bytes <= depth.group_bytes_max);
                prop_assert!(node_bytes + bytes <= limit);
            }
        }
    }
}
