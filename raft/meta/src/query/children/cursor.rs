//! Page cursors: the position of the last child that a page returned, as opaque text.
//!
//! ```text
//! tag (16) │ encrypted: version (1) │ listing digest (8) │ incarnation (8) │ position
//! ```
//!
//! in hex. The tag is a keyed BLAKE3 of the plain text, and seeds the key stream (the SIV
//! construction). A position holds a file name, and a cursor ends up in URLs and proxy logs, which
//! is why it is encrypted as well as authenticated. Both keys derive from the cluster's cursor key.

use super::Listing;
use crate::access::Viewer;
use crate::outcome::{Expired, Invalid, Refusal};
use crate::query::Denied;
use crate::table::change::TenantFeeds;
use crate::table::cluster::Clusters;
use crate::table::listing::Position;
use crate::table::{self, Key, KeyReader};
use crate::tables::{Reader, TableError};

const VERSION: u8 = 1;
const TAG_BYTES: usize = 16;
/// The longest text that is decoded. The longest name gives about half of it.
const TEXT_MAX: usize = 4_096;

/// Version, listing digest, incarnation and position.
type Fields = (u8, u64, u64, Position);

pub(super) fn encode(
    tables: &dyn Reader,
    viewer: &Viewer,
    listing: &Listing,
    last: &Position,
) -> Result<String, TableError> {
    let fields: Fields =
        (VERSION, digest(viewer, listing), incarnation(tables, viewer)?, last.clone());
    let mut bytes = Vec::new();
    fields.write(&mut bytes);
    let cipher = Cipher::of(tables)?;
    let tag = cipher.tag(&bytes);
    cipher.apply_key_stream(&tag, &mut bytes);
    Ok(tag.iter().chain(&bytes).map(|byte| format!("{byte:02x}")).collect())
}

pub(super) fn decode(
    tables: &dyn Reader,
    viewer: &Viewer,
    listing: &Listing,
    text: &str,
) -> Result<Position, Denied> {
    let invalid = |why: &str| Refusal::invalid("cursor", Invalid::Rule(why.to_owned())).into();
    let Some((VERSION, issued_for, issued_in, position)) = Cipher::of(tables)?.open(text) else {
        return Err(invalid("is not a page cursor; send next_cursor unchanged, or omit it"));
    };
    if issued_for != digest(viewer, listing) {
        return Err(invalid(
            "belongs to another listing; use it with the same user, folder, sort, order and \
             include_deleted",
        ));
    }
    if issued_in != incarnation(tables, viewer)? {
        return Err(Refusal::Expired(Expired::Cursor { history_replaced: true }).into());
    }
    Ok(position)
}

/// Identifies what a cursor may continue. Only the page size is free to change.
fn digest(viewer: &Viewer, listing: &Listing) -> u64 {
    let mut bytes = vec![u8::from(listing.descending), u8::from(listing.include_deleted)];
    (viewer.tenant(), viewer.user(), listing.parent, listing.sort).write(&mut bytes);
    // A folder keeps its cursors when it moves to another share.
    if listing.parent.is_none() {
        (listing.share,).write(&mut bytes);
    }
    let mut digest = [0; 8];
    blake3::Hasher::new().update(&bytes).finalize_xof().fill(&mut digest);
    u64::from_be_bytes(digest)
}

/// Changes when the cluster is restored from a backup.
fn incarnation(tables: &dyn Reader, viewer: &Viewer) -> Result<u64, TableError> {
    Ok(table::get::<TenantFeeds>(tables, &(viewer.tenant(),))?.unwrap_or_default().incarnation)
}

struct Cipher {
    tag_key: [u8; 32],
    stream_key: [u8; 32],
}

impl Cipher {
    fn of(tables: &dyn Reader) -> Result<Self, TableError> {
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

    /// Returns the fields of a text that this cluster issued.
    fn open(&self, text: &str) -> Option<Fields> {
        let mut bytes = unhex(text)?;
        let (tag, body) = bytes.split_first_chunk_mut::<TAG_BYTES>()?;
        self.apply_key_stream(tag, body);
        // Hashes compare in constant time.
        if blake3::hash(tag) != blake3::hash(&self.tag(body)) {
            return None;
        }
        Fields::read(&mut KeyReader::new(body))
    }
}

fn unhex(text: &str) -> Option<Vec<u8>> {
    if text.len() > TEXT_MAX || !text.len().is_multiple_of(2) {
        return None;
    }
    let digit = |byte: u8| char::from(byte).to_digit(16);
    let pairs = text.as_bytes().chunks_exact(2);
    pairs.map(|pair| u8::try_from(digit(pair[0])? << 4 | digit(pair[1])?).ok()).collect()
}
