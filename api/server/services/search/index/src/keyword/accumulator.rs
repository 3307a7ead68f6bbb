//! The working memory of a query: bits for all keys, and scores only near the keys it may return.

use crate::{Hit, Key};

const BLOCK_KEYS: usize = 64;

/// A set of the keys below a bound.
#[derive(Clone)]
pub(super) struct KeyBits(Vec<u64>);

impl KeyBits {
    pub(super) fn new(key_bound: usize) -> Self {
        Self(vec![0; key_bound.div_ceil(64)])
    }

    #[inline]
    pub(super) fn insert(&mut self, key: Key) {
        self.0[key as usize / 64] |= 1 << (key % 64);
    }

    pub(super) fn count(&self) -> usize {
        self.0.iter().map(|word| word.count_ones() as usize).sum()
    }

    #[inline]
    pub(super) fn contains(&self, key: Key) -> bool {
        self.0.get(key as usize / 64).is_some_and(|word| word >> (key % 64) & 1 == 1)
    }

    pub(super) fn unite(&mut self, other: &Self) {
        self.0.iter_mut().zip(&other.0).for_each(|(word, other)| *word |= other);
    }

    pub(super) fn intersect(&mut self, other: &Self) {
        self.0.iter_mut().zip(&other.0).for_each(|(word, other)| *word &= other);
    }
}

/// A score for each key below a bound. Zero means no match, and a block of zeros takes no memory.
pub(super) struct Scores(Vec<Option<Box<[f32; BLOCK_KEYS]>>>);

impl Scores {
    pub(super) fn new(key_bound: usize) -> Self {
        Self(vec![None; key_bound.div_ceil(BLOCK_KEYS)])
    }

    #[inline]
    pub(super) fn contains(&self, key: Key) -> bool {
        let block = self.0.get(key as usize / BLOCK_KEYS).and_then(Option::as_ref);
        block.is_some_and(|block| block[key as usize % BLOCK_KEYS] > 0.0)
    }

    /// Sets a key's score, unless it has a higher one.
    #[inline]
    pub(super) fn raise(&mut self, key: Key, score: f32) {
        let block =
            self.0[key as usize / BLOCK_KEYS].get_or_insert_with(|| Box::new([0.0; BLOCK_KEYS]));
        let own = &mut block[key as usize % BLOCK_KEYS];
        *own = own.max(score);
    }

    /// Adds a multiple of other scores.
    pub(super) fn add(&mut self, factor: f32, other: Self) {
        for (own, other) in self.0.iter_mut().zip(other.0) {
            let Some(mut other) = other else { continue };
            other.iter_mut().for_each(|score| *score *= factor);
            match own {
                Some(own) => own.iter_mut().zip(*other).for_each(|(sum, score)| *sum += score),
                None => *own = Some(other),
            }
        }
    }

    /// Tests the matches in key order, and returns how many are kept.
    pub(super) fn retain(&mut self, mut keep: impl FnMut(Key) -> bool) -> usize {
        let mut kept = 0;
        for (first, block) in (0..).step_by(BLOCK_KEYS).zip(&mut self.0) {
            let Some(block) = block else { continue };
            for (key, score) in (first..).zip(block.iter_mut()) {
                if *score > 0.0 && keep(key) {
                    kept += 1;
                } else {
                    *score = 0.0;
                }
            }
        }
        kept
    }

    /// Returns the highest score of each block that has a match.
    pub(super) fn block_maxima(&self) -> impl Iterator<Item = f32> {
        self.0.iter().flatten().map(|block| maximum(block)).filter(|score| *score > 0.0)
    }

    /// Returns the matches with at least a score, in key order.
    pub(super) fn hits(&self, least: f32) -> impl Iterator<Item = Hit> {
        let blocks = (0..).step_by(BLOCK_KEYS).zip(&self.0);
        let blocks = blocks.filter_map(move |(first, block)| {
            let block = block.as_ref().filter(|block| maximum(block) >= least)?;
            Some((first..).zip(block.iter()))
        });
        let hits = blocks.flatten().map(|(key, &score)| Hit { key, score });
        hits.filter(move |hit| hit.score > 0.0 && hit.score >= least)
    }
}

/// Scores are ordered like their bits, and comparisons of integers are vectorized.
fn maximum(block: &[f32; BLOCK_KEYS]) -> f32 {
    f32::from_bits(block.iter().map(|score| score.to_bits()).fold(0, u32::max))
}
