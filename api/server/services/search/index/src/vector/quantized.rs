//! Vectors at one byte per dimension, for finding candidates that are then scored exactly.

use std::cmp::Ordering;
use std::collections::BinaryHeap;
use std::ops::Range;

/// Rows of one signed byte per dimension, each followed by its scale as a little-endian `f32`.
pub(super) struct QuantizedVectors {
    bytes: Vec<u8>,
    row_bytes: usize,
}

impl QuantizedVectors {
    pub(super) fn new(dimension: usize) -> Self {
        Self { bytes: Vec::new(), row_bytes: dimension + 4 }
    }

    pub(super) fn push(&mut self, vector: &[f32]) {
        let largest = vector.iter().fold(f32::MIN_POSITIVE, |max, value| max.max(value.abs()));
        let scale = largest / 127.0;
        // Adding a half and truncating rounds without a call into the maths library.
        let code = |value: &f32| (value / scale + 0.5_f32.copysign(*value)) as i8 as u8;
        self.bytes.extend(vector.iter().map(code));
        self.bytes.extend(scale.to_le_bytes());
    }

    #[inline]
    pub(super) fn row(&self, slot: u32) -> &[u8] {
        self.rows(slot..slot + 1)
    }

    /// Compares rows with a query. Reading one byte of every cache line first lets the processor
    /// fetch a batch of scattered rows in parallel.
    pub(super) fn compare(&self, query: &[u8], slots: &[u32], mut visit: impl FnMut(Candidate)) {
        for batch in slots.chunks(32) {
            let lines = batch.iter().flat_map(|&slot| self.row(slot).iter().step_by(64));
            std::hint::black_box(lines.fold(0, |all, byte| all ^ byte));
            for &slot in batch {
                visit(Candidate { similarity: similarity(query, self.row(slot)), slot });
            }
        }
    }

    #[inline]
    pub(super) fn rows(&self, slots: Range<u32>) -> &[u8] {
        &self.bytes[slots.start as usize * self.row_bytes..slots.end as usize * self.row_bytes]
    }
}

/// Returns the approximate dot product of two rows.
#[inline]
pub(super) fn similarity(a: &[u8], b: &[u8]) -> f32 {
    let (Some((a, a_scale)), Some((b, b_scale))) = (a.split_last_chunk(), b.split_last_chunk())
    else {
        return 0.0;
    };
    // The compiler vectorises blocks of a fixed size much better than one long loop.
    let ((a_blocks, a_rest), (b_blocks, b_rest)) = (a.as_chunks::<32>(), b.as_chunks::<32>());
    let mut sum = dot(a_rest, b_rest);
    for (a, b) in a_blocks.iter().zip(b_blocks) {
        sum += dot(a, b);
    }
    sum as f32 * f32::from_le_bytes(*a_scale) * f32::from_le_bytes(*b_scale)
}

#[inline(always)]
fn dot(a: &[u8], b: &[u8]) -> i32 {
    a.iter().zip(b).map(|(a, b)| i32::from(*a as i8) * i32::from(*b as i8)).sum()
}

/// A vector and its similarity to the query. The closer candidate is the smaller one.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct Candidate {
    pub(super) similarity: f32,
    pub(super) slot: u32,
}

impl Eq for Candidate {}

impl PartialOrd for Candidate {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Candidate {
    fn cmp(&self, other: &Self) -> Ordering {
        other.similarity.total_cmp(&self.similarity).then(self.slot.cmp(&other.slot))
    }
}

/// The closest candidates so far.
pub(super) struct Closest {
    heap: BinaryHeap<Candidate>,
    capacity: usize,
}

impl Closest {
    pub(super) fn new(capacity: usize) -> Self {
        Self { heap: BinaryHeap::new(), capacity }
    }

    /// Returns whether a candidate is at least as close as one that is kept, or there is room.
    #[inline]
    pub(super) fn admits(&self, candidate: Candidate) -> bool {
        self.heap.len() < self.capacity || self.heap.peek().is_some_and(|last| candidate <= *last)
    }

    #[inline]
    pub(super) fn offer(&mut self, candidate: Candidate) {
        if self.admits(candidate) {
            self.heap.push(candidate);
            if self.heap.len() > self.capacity {
                self.heap.pop();
            }
        }
    }

    pub(super) fn into_vec(self) -> Vec<Candidate> {
        self.heap.into_vec()
    }
}
