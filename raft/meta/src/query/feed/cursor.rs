//! Cursors: how far somebody has come in a stream of changes, as an opaque text.
//!
//! ```text
//! version (1) │ stream (1) │ tenant (16) │ share, or zeros (16)
//!             │ incarnation (8) │ position (8) │ exports (8, absent if 0) │ seal (16)
//! ```
//!
//! in hex. The seal is a keyed BLAKE3 of what is before it, with a key that only the cluster has: a
//! cursor that somebody made up, or that is of another share, is told from one that was given out.

use node_base::{ShareId, TenantId};
use raft_schema::outcome::{Expired, Invalid, Refusal};
use raft_schema::table;
use raft_schema::table::cluster::Clusters;
use raft_schema::table::transfer::{ExportCounts, ShareFeedOrigins, TenantFeedOrigins};
use raft_schema::tables::{Reader, TableError};

use super::Stream;

const VERSION: u8 = 1;
const FIELDS: usize = 50;
const EXPORTS: usize = 8;
const SEAL: usize = 16;
/// An incarnation is a log index until a restore or an import replaces it with a time.
const RENEWED_MIN: u64 = 1 << 40;

/// What a cursor says.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Position {
    pub(super) incarnation: u64,
    /// The number of the last change that was told.
    pub(super) last: u64,
}

fn seal(tables: &dyn Reader, fields: &[u8]) -> Result<[u8; SEAL], TableError> {
    let cluster = table::get::<Clusters>(tables, &())?;
    let cluster = cluster.ok_or(TableError::Invariant("the cluster record is missing"))?;
    let hash = blake3::keyed_hash(&cluster.cursor_key, fields);
    let mut seal = [0; SEAL];
    seal.copy_from_slice(&hash.as_bytes()[..SEAL]);
    Ok(seal)
}

fn fields(tenant: TenantId, stream: Stream, position: Position) -> Vec<u8> {
    let (kind, share) = match stream {
        Stream::Share(share) => (0, share.to_bytes()),
        Stream::All => (1, [0; 16]),
    };
    let mut fields = vec![VERSION, kind];
    fields.extend(tenant.to_bytes());
    fields.extend(share);
    fields.extend(position.incarnation.to_be_bytes());
    fields.extend(position.last.to_be_bytes());
    fields
}

pub(super) fn write(
    tables: &dyn Reader,
    tenant: TenantId,
    stream: Stream,
    position: Position,
) -> Result<String, TableError> {
    let mut bytes = fields(tenant, stream, position);
    if let Some(exports) = table::get::<ExportCounts>(tables, &(tenant,))? {
        bytes.extend(exports.to_be_bytes());
    }
    let seal = seal(tables, &bytes)?;
    bytes.extend(seal);
    Ok(bytes.iter().map(|byte| format!("{byte:02x}")).collect())
}

/// What a text says, if it is a cursor of this stream; refused otherwise.
pub(super) fn read(
    tables: &dyn Reader,
    tenant: TenantId,
    (stream, incarnation): (Stream, u64),
    text: &str,
) -> Result<Result<Position, Refusal>, TableError> {
    let wrong = |why: &str| Ok(Err(refusal(why)));
    let Some(bytes) = unhex(text) else {
        return wrong("is not a valid cursor; use one returned by this server");
    };
    let (given, sealed) = bytes.split_at(bytes.len() - SEAL);
    let number =
        |at: usize| given[at..].iter().take(8).fold(0, |n, byte| n << 8 | u64::from(*byte));
    let position = Position { incarnation: number(34), last: number(42) };
    let is_of_stream = given.starts_with(&fields(tenant, stream, position));
    // An imported tenant's clients have cursors that another cluster sealed. A forged one reveals
    // nothing, because a reader may start at the beginning anyway.
    if incarnation >= RENEWED_MIN && position.incarnation < incarnation && is_of_stream {
        let old = position.incarnation;
        let origin = match stream {
            Stream::Share(share) => table::get::<ShareFeedOrigins>(tables, &(tenant, share, old))?,
            Stream::All => table::get::<TenantFeedOrigins>(tables, &(tenant, old))?,
        };
        if origin.is_some_and(|origin| origin.covers(position.last, number(FIELDS))) {
            return Ok(Ok(Position { incarnation, ..position }));
        }
        return Ok(Err(Refusal::Expired(Expired::Cursor { history_replaced: true })));
    }
    if blake3::Hash::from_bytes(padded(sealed))
        != blake3::Hash::from_bytes(padded(&seal(tables, given)?))
    {
        return wrong("is not a valid cursor; use one returned by this server");
    }
    if !is_of_stream {
        return wrong(
            "belongs to another feed; send it with the share_id that it was returned for",
        );
    }
    Ok(Ok(position))
}

/// Returns the share that a text names as its stream. The text is not verified.
pub(super) fn claimed_share(text: &str) -> Option<ShareId> {
    let bytes = unhex(text).filter(|bytes| bytes[1] == 0)?;
    bytes[18..].first_chunk().copied().map(ShareId::from_bytes)
}

/// Compared as hashes are: in constant time.
fn padded(seal: &[u8]) -> [u8; 32] {
    let mut padded = [0; 32];
    padded[..seal.len()].copy_from_slice(seal);
    padded
}

pub(super) fn refusal(why: &str) -> Refusal {
    Refusal::invalid("cursor", Invalid::Rule(why.to_owned()))
}

fn unhex(text: &str) -> Option<Vec<u8>> {
    if ![2 * (FIELDS + SEAL), 2 * (FIELDS + EXPORTS + SEAL)].contains(&text.len()) {
        return None;
    }
    let digit = |byte: u8| match byte {
        b'0'..=b'9' => Some(byte - b'0'),
        b'a'..=b'f' => Some(byte - b'a' + 10),
        _ => None,
    };
    text.as_bytes()
        .chunks_exact(2)
        .map(|pair| Some(digit(pair[0])? << 4 | digit(pair[1])?))
        .collect()
}
