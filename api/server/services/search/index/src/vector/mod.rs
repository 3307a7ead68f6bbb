//! Nearest-neighbour search over the passages of files, in this process or in Weaviate.

mod graph;
mod local;
mod log;
mod quantized;
#[cfg(test)]
mod tests;
mod weaviate;

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

pub use local::LocalVectorStore;
pub use weaviate::{WeaviateSettings, WeaviateStore};

use crate::{IndexError, Key, KeyFilter, Result};

/// The most dimensions of a vector.
const DIMENSION_MAX: usize = 16_384;
/// The most passages of one file.
const PASSAGES_MAX: usize = 1 << 20;
/// The longest name of an index.
const NAME_BYTES_MAX: usize = 128;

/// Identifies the content that a key's vectors were computed from.
pub type Stamp = [u8; 32];

/// A passage that is close to the query.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct VectorHit {
    /// The file.
    pub key: Key,
    /// The vector's place among those passed to [`VectorIndex::put`].
    pub passage: u32,
    /// The stamp passed to [`VectorIndex::put`].
    pub stamp: Stamp,
    /// The cosine similarity, from -1 to 1.
    pub similarity: f32,
}

/// A node's vector indexes, one for each tenant and model.
pub trait VectorStore: Send + Sync {
    /// Opens or creates an index. A name has up to 128 ASCII letters, digits and underscores, and
    /// must not be open twice.
    fn open(&self, name: &str, dimension: usize) -> Result<Arc<dyn VectorIndex>>;

    /// Returns the names of the existing indexes.
    fn names(&self) -> Result<Vec<String>>;

    /// Deletes an index.
    fn destroy(&self, name: &str) -> Result<()>;
}

/// The vectors of one tenant and model.
///
/// Changes are visible at once, unless the index [has a queue](Self::has_queued_vectors). A crash
/// or damage may undo the latest ones. After opening an index, compare its
/// [`stamps`](Self::stamps) with what it should hold.
pub trait VectorIndex: Send + Sync {
    /// Replaces a key's vectors and the caller's record about them, which is kept in memory.
    fn put(&self, key: Key, stamp: Stamp, vectors: &[Vec<f32>], record: &[u8]) -> Result<()>;

    /// Removes a key's vectors.
    fn remove(&self, key: Key) -> Result<()>;

    /// Returns a key's stamp.
    fn stamp(&self, key: Key) -> Option<Stamp>;

    /// Returns a key's record.
    fn record(&self, key: Key) -> Option<Vec<u8>>;

    /// Returns all keys and their stamps, in key order.
    fn stamps(&self) -> Vec<(Key, Stamp)>;

    /// Returns the `limit` closest passages of the keys that pass `filter`, closest first.
    fn search(&self, query: &[f32], limit: usize, filter: KeyFilter<'_>) -> Result<Vec<VectorHit>>;

    /// Returns whether the index has accepted vectors that a search cannot find yet.
    fn has_queued_vectors(&self) -> Result<bool> {
        Ok(false)
    }

    /// Returns the number of vectors.
    fn count(&self) -> usize;

    /// Builds graphs and reclaims removed vectors, if either is due, and returns whether it did.
    /// This may take minutes and runs beside other calls. Setting `stop` abandons the work.
    fn maintain(&self, stop: &AtomicBool) -> Result<bool>;
}

fn check_name(name: &str) -> Result<()> {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'_';
    if !(1..=NAME_BYTES_MAX).contains(&name.len()) || !name.bytes().all(is_allowed) {
        return Err(IndexError::Invalid(format!("{name:?} is not a valid index name")));
    }
    Ok(())
}

fn check_dimension(dimension: usize) -> Result<()> {
    if !(1..=DIMENSION_MAX).contains(&dimension) {
        let message = format!("vectors must have 1 to {DIMENSION_MAX} dimensions, not {dimension}");
        return Err(IndexError::Invalid(message));
    }
    Ok(())
}

/// Validates vectors and returns them concatenated, each scaled to length 1.
fn normalize(vectors: &[impl AsRef<[f32]>], dimension: usize) -> Result<Vec<f32>> {
    if vectors.len() > PASSAGES_MAX {
        return Err(IndexError::Invalid(format!("a file has more than {PASSAGES_MAX} passages")));
    }
    let mut values = Vec::with_capacity(vectors.len() * dimension);
    for vector in vectors.iter().map(AsRef::as_ref) {
        if vector.len() != dimension {
            let message = format!("a vector has {} dimensions, not {dimension}", vector.len());
            return Err(IndexError::Invalid(message));
        }
        let length = vector.iter().map(|value| value * value).sum::<f32>().sqrt();
        if !length.is_finite() {
            return Err(IndexError::Invalid("a vector has a value that is not finite".into()));
        }
        values.extend(vector.iter().map(|value| if length > 0.0 { value / length } else { 0.0 }));
    }
    Ok(values)
}

/// Keeps the best hits. Ties are ordered by content, which is the same on all nodes.
fn rank(mut hits: Vec<VectorHit>, limit: usize) -> Vec<VectorHit> {
    let identity = |hit: &VectorHit| (hit.stamp, hit.passage, hit.key);
    hits.sort_by(|a, b| b.similarity.total_cmp(&a.similarity).then(identity(a).cmp(&identity(b))));
    hits.truncate(limit);
    hits
}
