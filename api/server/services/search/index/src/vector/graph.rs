//! An immutable HNSW graph over a range of vectors.
//!
//! `hnsw_rs` builds the graph, which is then copied into flat arrays. These need a small part of
//! the memory, load in one read, and let a filtered search give up in favour of a scan.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::ops::Range;

use hnsw_rs::prelude::{Distance, Hnsw};
use serde::{Deserialize, Serialize};

use super::quantized::{Candidate, Closest, QuantizedVectors, similarity};

/// HNSW's `M`: the links of a node in the upper layers. The bottom layer has twice as many.
const LINKS: usize = 16;
const LAYERS_MAX: usize = 16;
/// HNSW's `efConstruction`.
const BUILD_WIDTH: usize = 64;
/// HNSW's `ef` in the bottom layer, unless the caller wants more results.
const SEARCH_WIDTH: usize = 96;
/// A greedy descent ends in the wrong cluster too often, so the upper layers use a beam as well.
const UPPER_SEARCH_WIDTH: usize = 64;
/// `hnsw_rs` drops a full node's longest links, which can leave an outlier unreachable. This many
/// of each node's nearest neighbours always link back to it.
const BACK_LINKS: usize = 4;

struct CosineDistance;

impl Distance<u8> for CosineDistance {
    fn eval(&self, a: &[u8], b: &[u8]) -> f32 {
        (1.0 - similarity(a, b)).max(0.0)
    }
}

/// Adjacency lists: node `n` links to `targets[starts[n]..starts[n + 1]]`.
#[derive(Serialize, Deserialize)]
struct Layer {
    starts: Vec<u32>,
    targets: Vec<u32>,
}

impl Layer {
    fn new(mut lists: Vec<Vec<u32>>) -> Self {
        let nearest: Vec<usize> = lists.iter().map(|list| list.len().min(BACK_LINKS)).collect();
        for (node, count) in (0..).zip(nearest) {
            for place in 0..count {
                let neighbour = lists[node as usize][place] as usize;
                if lists[neighbour].len() < 4 * LINKS && !lists[neighbour].contains(&node) {
                    lists[neighbour].push(node);
                }
            }
        }
        let mut starts = vec![0];
        for list in &lists {
            starts.push(starts[starts.len() - 1] + list.len() as u32);
        }
        Self { starts, targets: lists.concat() }
    }

    fn links(&self, node: u32) -> &[u32] {
        &self.targets[self.starts[node as usize] as usize..self.starts[node as usize + 1] as usize]
    }
}

pub(super) struct GraphBuilder {
    hnsw: Hnsw<'static, u8, CosineDistance>,
    slots: Range<u32>,
    checksum: u32,
}

impl GraphBuilder {
    pub(super) fn new(slots: &Range<u32>) -> Self {
        let hnsw = Hnsw::new(LINKS, slots.len(), LAYERS_MAX, BUILD_WIDTH, CosineDistance);
        Self { hnsw, slots: slots.start..slots.start, checksum: 0 }
    }

    /// Adds the vector of the next slot.
    pub(super) fn push(&mut self, row: &[u8]) {
        self.hnsw.insert((row, self.slots.len()));
        self.checksum = crc32c::crc32c_append(self.checksum, row);
        self.slots.end += 1;
    }

    pub(super) fn finish(self) -> Graph {
        let top = usize::from(self.hnsw.get_max_level_observed());
        let points = |level: usize| self.hnsw.get_point_indexation().get_layer_iterator(level);
        let layer = |level: usize| {
            let mut lists = vec![Vec::new(); self.slots.len()];
            for point in (level..=top).flat_map(points) {
                let links = &point.get_neighborhood_id()[level];
                lists[point.get_origin_id()] = links.iter().map(|link| link.d_id as u32).collect();
            }
            Layer::new(lists)
        };
        Graph {
            layers: (0..=top).map(layer).collect(),
            entries: points(top).map(|point| point.get_origin_id() as u32).collect(),
            slots: self.slots,
            checksum: self.checksum,
        }
    }
}

/// Nodes are numbered from the first slot.
#[derive(Serialize, Deserialize)]
pub(super) struct Graph {
    pub(super) slots: Range<u32>,
    /// The CRC-32C of the rows that the graph was built from.
    checksum: u32,
    entries: Vec<u32>,
    /// The bottom layer first.
    layers: Vec<Layer>,
}

impl Graph {
    pub(super) fn is_built_from(&self, vectors: &QuantizedVectors) -> bool {
        crc32c::crc32c(vectors.rows(self.slots.clone())) == self.checksum
    }

    /// Returns at least `count` allowed slots close to `query`, or `None` if the graph does not
    /// yield them within `budget` comparisons.
    pub(super) fn search(
        &self,
        vectors: &QuantizedVectors,
        query: &[u8],
        count: usize,
        is_allowed: &dyn Fn(u32) -> bool,
        budget: usize,
    ) -> Option<Vec<Candidate>> {
        let first = self.slots.start;
        let (mut visited, mut slots) = (vec![0_u64; self.slots.len().div_ceil(64)], Vec::new());
        let mut compare_new = |nodes: &[u32], compared: &mut Vec<Candidate>| {
            slots.clear();
            for node in nodes {
                let (word, bit) = (&mut visited[*node as usize / 64], 1 << (node % 64));
                if *word & bit == 0 {
                    *word |= bit;
                    slots.push(first + node);
                }
            }
            vectors.compare(query, &slots, |candidate| compared.push(candidate));
        };
        // Every node that one layer compared is an entry point of the next.
        let mut compared = Vec::new();
        compare_new(&self.entries, &mut compared);
        let mut closest = Closest::new(0);
        for (level, layer) in self.layers.iter().enumerate().rev() {
            let width = if level == 0 { count.max(SEARCH_WIDTH) } else { UPPER_SEARCH_WIDTH };
            closest = Closest::new(width);
            let mut frontier = BinaryHeap::new();
            let mut offered = 0;
            loop {
                for &candidate in &compared[offered..] {
                    if closest.admits(candidate) {
                        frontier.push(Reverse(candidate));
                        if level > 0 || is_allowed(candidate.slot) {
                            closest.offer(candidate);
                        }
                    }
                }
                offered = compared.len();
                if offered > budget {
                    return None;
                }
                let Some(Reverse(next)) = frontier.pop().filter(|next| closest.admits(next.0))
                else {
                    break;
                };
                compare_new(layer.links(next.slot - first), &mut compared);
            }
        }
        Some(closest.into_vec()).filter(|found| found.len() >= count)
    }
}
