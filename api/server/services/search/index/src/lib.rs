//! The keyword index and the vector stores, with filters inside the query.
//!
//! Callers identify files and folders by dense numeric keys and pass a filter over keys with each
//! query, so a move or a permission change needs no write here. Every call blocks.
//!
//! Never here: the change feed, permission rules or providers.

mod cipher;
mod error;
mod files;
mod fusion;
mod keyword;
mod page_file;
mod vector;

use roaring::RoaringBitmap;

pub use api_search_types::{Highlight, IndexError, QUERY_BYTES_MAX, reserve};
pub use cipher::IndexCipher;
pub use error::Result;
pub use files::encrypted_directory;
pub use fusion::fuse;
pub use keyword::{KeywordIndex, Matches, StoredRecord, TERMS_VERSION, TextMatch, TextPart};
pub use page_file::TemporaryPages;
pub use vector::{
    LocalVectorStore, Stamp, VectorHit, VectorIndex, VectorStore, WeaviateSettings, WeaviateStore,
};

/// Identifies a file or folder on this node, across tenants. Keys index arrays, so they must be
/// dense. A key may be reused after it is removed.
pub type Key = u32;

/// Identifies a tenant.
pub type Tenant = u128;

/// Returns whether a query may return a key. It is called for every candidate and must be cheap.
pub type KeyFilter<'a> = &'a (dyn Fn(Key) -> bool + 'a);

/// The exclusive upper bound of keys.
const KEY_BOUND: Key = 1 << 28;

/// A ranked result.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Hit {
    /// The file or folder.
    pub key: Key,
    /// Higher is better.
    pub score: f32,
}

/// Returns a filter that allows the keys in a bitmap, and tests them faster than the bitmap does.
pub fn key_filter(keys: &RoaringBitmap) -> impl Fn(Key) -> bool + use<> {
    let mut words = vec![0_u64; keys.max().map_or(0, |last| last as usize / 64 + 1)];
    keys.iter().for_each(|key| words[key as usize / 64] |= 1 << (key % 64));
    move |key| words.get(key as usize / 64).is_some_and(|word| word >> (key % 64) & 1 == 1)
}

fn check_key(key: Key) -> Result<()> {
    if key >= KEY_BOUND {
        return Err(IndexError::Invalid(format!("the index is limited to {KEY_BOUND} items")));
    }
    Ok(())
}
