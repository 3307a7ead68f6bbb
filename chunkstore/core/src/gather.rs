//! Accumulates the shards of one chunk from any source, and decodes them once there are enough.
//!
//! Only a verified chunk is returned. Shard checksums are computed only if that verification fails:
//! corrupt shards are then discarded, so that others can replace them. Shards whose headers
//! describe different encodings are never mixed.

use std::collections::BTreeMap;

use bytes::Bytes;
use node_base::sha256;

use crate::compress::decompress;
use crate::envelope;
use crate::shard::{ChunkKey, ShardHeader};
use crate::stripe::Assembly;

/// The shards of one chunk, each with its source `S`.
#[derive(Debug)]
pub struct ShardCollector<S> {
    key: ChunkKey,
    /// Groups of shards whose headers differ only in index and checksum.
    sets: Vec<(ShardHeader, BTreeMap<u8, SourcedShard<S>>)>,
}

#[derive(Debug)]
struct SourcedShard<S> {
    header: ShardHeader,
    body: Bytes,
    from: S,
}

/// A decoded and verified chunk.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AssembledChunk {
    /// The header of any one of its shards.
    pub header: ShardHeader,
    /// The input of erasure coding: the content after compression and encryption.
    pub stored: Bytes,
    /// The content, or `None` if the chunk is encrypted.
    pub plain: Option<Bytes>,
}

impl AssembledChunk {
    /// Verifies a chunk without a key: plaintext by its SHA-256, ciphertext by its digest.
    pub fn verify(header: ShardHeader, stored: Bytes) -> Option<Self> {
        if header.is_encrypted {
            return envelope::is_intact(&stored).then_some(Self { header, stored, plain: None });
        }
        let plain = decompress(header.compression, header.plain_len, stored.clone()).ok()?;
        (sha256(&plain) == header.key.hash).then_some(Self { header, stored, plain: Some(plain) })
    }
}

impl<S: Copy> ShardCollector<S> {
    pub const fn new(key: ChunkKey) -> Self {
        Self { key, sets: Vec::new() }
    }

    /// Returns false if the shard is malformed, belongs to another chunk or is already present.
    pub fn add(&mut self, from: S, header: ShardHeader, body: Bytes) -> bool {
        let is_shard = header.key == self.key
            && body.len() == header.shape.shard_len()
            && usize::from(header.index) < header.shape.shards();
        if !is_shard {
            return false;
        }
        let known = self.sets.iter().position(|(first, _)| header.has_encoding_of(first));
        let at = known.unwrap_or_else(|| {
            self.sets.push((header, BTreeMap::new()));
            self.sets.len() - 1
        });
        let set = &mut self.sets[at].1;
        let is_new = !set.contains_key(&header.index);
        set.entry(header.index).or_insert(SourcedShard { header, body, from });
        is_new
    }

    /// Returns the group that is closest to being decodable.
    fn best(&self) -> Option<&(ShardHeader, BTreeMap<u8, SourcedShard<S>>)> {
        self.sets
            .iter()
            .min_by_key(|(template, set)| template.shape.needed().saturating_sub(set.len()))
    }

    pub fn indexes(&self) -> Vec<u8> {
        self.best().map(|(_, set)| set.keys().copied().collect()).unwrap_or_default()
    }

    /// Returns how many shards decoding needs in total. Unknown until the first arrives.
    pub fn needed(&self) -> Option<usize> {
        Some(self.best()?.0.shape.needed())
    }

    /// Returns how many more shards decoding needs. Unknown until the first arrives.
    pub fn missing_count(&self) -> Option<usize> {
        let (template, set) = self.best()?;
        Some(template.shape.needed().saturating_sub(set.len()))
    }

    /// Decodes and verifies the chunk.
    ///
    /// # Errors
    /// The source and index of each discarded shard. Empty if there are merely too few shards.
    pub fn finish(&mut self) -> Result<AssembledChunk, Vec<(S, u8)>> {
        let Some((template, set)) = self.best() else { return Err(Vec::new()) };
        if set.len() < template.shape.needed() {
            return Err(Vec::new());
        }
        if let Some(chunk) = assemble(template, set) {
            return Ok(chunk);
        }
        let mut bad = Vec::new();
        for (_, set) in &mut self.sets {
            set.retain(|index, shard| {
                let is_intact = shard.header.matches(&shard.body);
                if !is_intact {
                    bad.push((shard.from, *index));
                }
                is_intact
            });
        }
        if bad.is_empty() {
            // All checksums match but the chunk's hash does not, so no shard can be trusted.
            let at =
                self.sets.iter().position(|(template, set)| set.len() >= template.shape.needed());
            let set = at.map(|at| self.sets.remove(at).1).unwrap_or_default();
            bad.extend(set.into_iter().map(|(index, shard)| (shard.from, index)));
        }
        self.sets.retain(|(_, set)| !set.is_empty());
        Err(bad)
    }
}

fn assemble<S>(
    template: &ShardHeader,
    set: &BTreeMap<u8, SourcedShard<S>>,
) -> Option<AssembledChunk> {
    let mut assembly = Assembly::new(template.shape);
    for (index, shard) in set {
        let index = usize::from(*index);
        if let Some(slot) = assembly.slot(index).filter(|slot| slot.len() == shard.body.len()) {
            slot.copy_from_slice(&shard.body);
            assembly.mark_filled(index);
        }
    }
    AssembledChunk::verify(*template, assembly.finish().ok()?)
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use node_base::buffer::BufferPool;
    use node_base::{Generation, Profile, TenantId, sha256};
    use proptest::collection::vec;
    use proptest::prelude::{any, prop_assert, prop_assert_eq, proptest};
    use proptest::sample::select;

    use super::ShardCollector;
    use crate::compress::Compression;
    use crate::shard::{ChunkKey, ShardHeader, checksum};
    use crate::stripe::{Shape, encode};

    fn shards_of(plain: &Bytes, profile: Profile) -> Vec<(ShardHeader, Bytes)> {
        let shape = Shape::new(profile, plain.len());
        let key =
            ChunkKey { tenant: TenantId::from(3), hash: sha256(plain), generation: Generation(5) };
        let shards = encode(shape, plain, &BufferPool::with_limit(0))
            .expect("valid")
            .into_iter()
            .enumerate();
        let header = |index: usize, body: &Bytes| ShardHeader {
            key,
            shape,
            compression: Compression::Plain,
            is_encrypted: false,
            index: index as u8,
            plain_len: plain.len(),
            checksum: checksum(body),
        };
        shards.map(|(index, body)| (header(index, &body), body)).collect()
    }

    proptest! {
        #[test]
        fn intact_shards_decode_despite_corrupt_ones(
            pair in select(&[(1_u8, 1_u8), (2, 1), (3, 2), (4, 2)][..]),
            len in select(&[1_usize, 70_000, 100_001][..]),
            order in vec((any::<u8>(), 0..4_u8), 1..20),
        ) {
            let plain: Bytes = (0..len).map(|i| (i * 7 + i / 251) as u8).collect();
            let profile = Profile { data: pair.0, parity: pair.1 };
            let shards = shards_of(&plain, profile);
            let others = shards_of(&plain, Profile { data: 5, parity: 2 });
            let mut gather = ShardCollector::new(shards[0].0.key);
            let mut intact = std::collections::BTreeSet::new();
            for (pick, kind) in order {
                let (header, body) = shards[usize::from(pick) % shards.len()].clone();
                let mut bad = body.to_vec();
                bad[0] ^= 1;
                match kind {
                    0 => _ = gather.add(kind, header, Bytes::from(bad)),
                    1 => {
                        let (header, body) = others[usize::from(pick) % others.len()].clone();
                        _ = gather.add(kind, header, body);
                    }
                    _ => {
                        if gather.add(kind, header, body) {
                            intact.insert(header.index);
                        }
                    }
                }
                let result = gather.finish();
                if let Err(bad) = &result {
                    prop_assert!(bad.iter().all(|(kind, _)| *kind == 0), "{:?}", bad);
                    if intact.len() >= shards[0].0.shape.needed() {
                        prop_assert!(!bad.is_empty());
                        let chunk = gather.finish().expect("enough");
                        prop_assert_eq!(chunk.plain, Some(plain.clone()));
                    }
                } else {
                    prop_assert_eq!(result.expect("decoded").plain, Some(plain.clone()));
                }
            }
        }
    }

    #[test]
    fn foreign_and_duplicate_shards_are_rejected() {
        let (one, two) = (Bytes::from_static(b"one"), Bytes::from_static(b"two!"));
        let profile = Profile { data: 2, parity: 1 };
        let (one, two) = (shards_of(&one, profile), shards_of(&two, profile));
        let mut gather = ShardCollector::new(one[0].0.key);
        assert!(!gather.add((), two[0].0, two[0].1.clone()));
        assert!(!gather.add((), one[0].0, two[0].1.clone()));
        assert_eq!((gather.missing_count(), gather.needed()), (None, None));
        assert!(gather.add((), one[1].0, one[1].1.clone()));
        assert!(!gather.add((), one[1].0, one[1].1.clone()), "it is there");
        assert_eq!((gather.missing_count(), gather.indexes()), (Some(0), vec![1]));
    }

    #[test]
    fn shards_with_valid_checksums_but_wrong_content_are_discarded() {
        let plain = Bytes::from_static(b"right");
        let mut shards = shards_of(&plain, Profile { data: 1, parity: 1 });
        let mut gather = ShardCollector::new(shards[0].0.key);
        shards[0].1 = Bytes::from_static(b"wrong");
        shards[0].0.checksum = checksum(b"wrong");
        assert!(gather.add('a', shards[0].0, shards[0].1.clone()));
        assert_eq!(gather.finish(), Err(vec![('a', 0)]));
        assert!(gather.add('b', shards[1].0, shards[1].1.clone()));
        assert_eq!(gather.finish().expect("right").plain, Some(plain));
    }
}
