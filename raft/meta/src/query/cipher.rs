//! Turns the fields of a page cursor into opaque text that every node accepts.
//!
//! ```text
//! tag (16) │ encrypted fields
//! ```
//!
//! in hex. The tag is a keyed BLAKE3 of the plain text, and seeds the key stream (the SIV
//! construction). A cursor may hold a file name, and ends up in URLs and proxy logs, which is why
//! it is encrypted as well as authenticated. Both keys derive from the cluster's cursor key.

use raft_schema::table::cluster::Clusters;
use raft_schema::table::{self, Key, KeyReader};
use raft_schema::tables::{Reader, TableError};

const TAG_BYTES: usize = 16;
/// The longest text that is decoded. The longest name gives about half of it.
const TEXT_MAX: usize = 4_096;

pub(super) struct Cipher {
    tag_key: [u8; 32],
    stream_key: [u8; 32],
}

impl Cipher {
    pub(super) fn of(tables: &dyn Reader) -> Result<Self, TableError> {
        let cluster = table::get::<Clusters>(tables, &())?;
        let key = cluster.ok_or(TableError::Invariant("the cluster row is missing"))?.cursor_key;
        Ok(Self {
            tag_key: blake3::derive_key("ScaiDrive page cursor tag", &key),
            stream_key: blake3::derive_key("ScaiDrive page cursor stream", &key),
        })
    }

    fn tag(&self, plain: &[u8]) -> [u8; TAG_BYTES] {
        let mut tag = [0; TAG_BYTES];
        blake3::Hasher::new_keyed(&self.tag_key).update(plain).finalize_xof().fill(&mut tag);
        tag
    }

    fn apply_key_stream(&self, tag: &[u8; TAG_BYTES], bytes: &mut [u8]) {
        let mut stream = vec![0; bytes.len()];
        blake3::Hasher::new_keyed(&self.stream_key).update(tag).finalize_xof().fill(&mut stream);
        bytes.iter_mut().zip(stream).for_each(|(byte, mask)| *byte ^= mask);
    }

    pub(super) fn seal(&self, fields: &impl Key) -> String {
        let mut bytes = Vec::new();
        fields.write(&mut bytes);
        let tag = self.tag(&bytes);
        self.apply_key_stream(&tag, &mut bytes);
        hex::encode(tag) + &hex::encode(bytes)
    }

    /// Returns the fields of a text that this cluster issued.
    pub(super) fn open<K: Key>(&self, text: &str) -> Option<K> {
        if text.len() > TEXT_MAX {
            return None;
        }
        let mut bytes = hex::decode(text).ok()?;
        let (tag, body) = bytes.split_first_chunk_mut::<TAG_BYTES>()?;
        self.apply_key_stream(tag, body);
        // Hashes compare in constant time.
        if blake3::hash(tag) != blake3::hash(&self.tag(body)) {
            return None;
        }
        K::read(&mut KeyReader::new(body))
    }
}
