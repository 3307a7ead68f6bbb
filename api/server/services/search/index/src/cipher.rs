//! Encrypts the files of the indexes.

use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use node_base::SecretKey;

/// The key of a node's indexes. Cheap to clone.
#[derive(Clone, Debug)]
pub struct IndexCipher {
    key: SecretKey,
    first_salt: u128,
    sealed: Arc<AtomicU64>,
}

impl IndexCipher {
    /// Salts count up from `random`, which must be drawn for each call.
    pub fn new(root: &SecretKey, random: u128) -> Self {
        Self { key: root.derive("search index", &[]), first_salt: random, sealed: Arc::default() }
    }

    pub(crate) fn seal(&self, context: &[u8], plain: &[u8]) -> Vec<u8> {
        let count = self.sealed.fetch_add(1, Ordering::Relaxed);
        self.key.seal(self.first_salt.wrapping_add(count.into()).to_le_bytes(), context, plain)
    }

    pub(crate) fn open(&self, context: &[u8], sealed: &[u8]) -> io::Result<Vec<u8>> {
        self.key.open(context, sealed).map_err(|it| io::Error::new(ErrorKind::InvalidData, it))
    }

    #[cfg(test)]
    pub(crate) fn for_tests(byte: u8) -> Option<Self> {
        Some(Self::new(&SecretKey::from_bytes([byte; 32]), 0))
    }
}
