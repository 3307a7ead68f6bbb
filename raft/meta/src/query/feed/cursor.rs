//! Encodes a position in a change feed as an opaque cursor, in hex:
//!
//! ```text
//! version (1) │ stream (1) │ tenant (16) │ share, or zeros (16)
//!             │ incarnation (8) │ position (8) │ exports (8) │ tag (8) │ groups (12) │ MAC (16)
//! ```
//!
//! The MAC is a BLAKE3 under the cluster's key, which detects forged cursors. The *incarnation*
//! changes with a restore or a tenant's import, and so expires older cursors. `exports` counts the
//! tenant's exports, so that an importing cluster can accept the cursors that its copy covers.
//!
//! The *tag* identifies the change at the position. A server that runs from an older copy of its
//! data keeps its incarnation and gives that position to another change, which expires the cursor.
//! A cursor without a tag also omits `exports` if that is 0.
//!
//! `groups` is a keyed digest of the viewer's groups, and absent if there are none.

use node_base::{ShareId, TenantId, feature};
use raft_schema::outcome::{Expired, Invalid, Refusal};
use raft_schema::table;
use raft_schema::table::change::{Changes, TenantChanges};
use raft_schema::table::cluster::Clusters;
use raft_schema::table::people::Principal;
use raft_schema::table::transfer::{ExportCounts, ShareFeedOrigins, TenantFeedOrigins};
use raft_schema::tables::{Reader, TableError};

use super::Stream;
use crate::access::Viewer;

const VERSION: u8 = 1;
const FIELDS: usize = 50;
const EXPORTS: usize = 8;
const TAG: usize = 8;
/// No other optional fields add up to this size, so a cursor's length shows which it has.
const GROUPS: usize = 12;
const MAC: usize = 16;
/// An incarnation is a log index until a restore or an import replaces it with a time.
const RENEWED_MIN: u64 = 1 << 40;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Position {
    pub(super) incarnation: u64,
    /// The number of the last change that was read.
    pub(super) last: u64,
}

fn compute_mac(tables: &dyn Reader, fields: &[u8]) -> Result<[u8; MAC], TableError> {
    let cluster = table::get::<Clusters>(tables, &())?;
    let cluster = cluster.ok_or(TableError::Invariant("the cluster record is missing"))?;
    let hash = blake3::keyed_hash(&cluster.cursor_key, fields);
    let mut mac = [0; MAC];
    mac.copy_from_slice(&hash.as_bytes()[..MAC]);
    Ok(mac)
}

/// Returns the tag of the change at a position, if the log has it. The tag is keyed, because the
/// id of a hidden change would reveal its time.
fn compute_tag(
    tables: &dyn Reader,
    tenant: TenantId,
    stream: Stream,
    last: u64,
) -> Result<Option<[u8; TAG]>, TableError> {
    let place = match stream {
        Stream::Share(share) => Some((share, last)),
        Stream::All => table::get::<TenantChanges>(tables, &(tenant, last))?,
    };
    let Some((share, number)) = place else { return Ok(None) };
    let change = table::get::<Changes>(tables, &(tenant, share, number))?;
    let Some(change) = change else { return Ok(None) };
    Ok(compute_mac(tables, &change.id.to_bytes())?.first_chunk().copied())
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

fn digest_groups(tables: &dyn Reader, viewer: &Viewer) -> Result<Vec<u8>, TableError> {
    let mut ids: Vec<u8> = Vec::new();
    for principal in viewer.principals() {
        if let Principal::Group(group) = principal {
            ids.extend(group.to_bytes());
        }
    }
    if ids.is_empty() {
        return Ok(ids);
    }
    Ok(compute_mac(tables, &ids)?[..GROUPS].to_vec())
}

/// Splits the bytes before the MAC into the other fields and the digest, which may be empty.
fn split_groups(signed: &[u8]) -> (&[u8], &[u8]) {
    let is_absent = [0, EXPORTS, EXPORTS + TAG].contains(&(signed.len() - FIELDS));
    signed.split_at(if is_absent { signed.len() } else { signed.len() - GROUPS })
}

/// Returns whether a cursor that [`read`] accepted was issued for other groups than the viewer's.
pub(super) fn groups_differ(
    tables: &dyn Reader,
    viewer: &Viewer,
    text: &str,
) -> Result<bool, TableError> {
    let Some(bytes) = decode_bytes(text) else { return Ok(false) };
    let signed = &bytes[..bytes.len() - MAC];
    // A cursor of an earlier feature level says nothing about groups.
    Ok(signed.len() > FIELDS + EXPORTS
        && split_groups(signed).1 != digest_groups(tables, viewer)?.as_slice())
}

/// With `is_regrouped`, the cursor matches no groups, even if the viewer returns to former ones.
pub(super) fn write(
    tables: &dyn Reader,
    viewer: &Viewer,
    stream: Stream,
    position: Position,
    is_regrouped: bool,
) -> Result<String, TableError> {
    let tenant = viewer.tenant();
    let is_extended = table::level::active(tables)? >= feature::CURSOR_TAGS;
    let mut bytes = fields(tenant, stream, position);
    let exports = table::get::<ExportCounts>(tables, &(tenant,))?;
    if is_extended && let Some(tag) = compute_tag(tables, tenant, stream, position.last)? {
        bytes.extend(exports.unwrap_or(0).to_be_bytes());
        bytes.extend(tag);
    } else if let Some(exports) = exports {
        bytes.extend(exports.to_be_bytes());
    }
    if is_extended {
        bytes.extend(if is_regrouped { vec![0; GROUPS] } else { digest_groups(tables, viewer)? });
    }
    let mac = compute_mac(tables, &bytes)?;
    bytes.extend(mac);
    Ok(hex::encode(bytes))
}

/// Decodes a cursor. Refuses one that is forged, or belongs to another stream or history.
pub(super) fn read(
    tables: &dyn Reader,
    tenant: TenantId,
    (stream, incarnation): (Stream, u64),
    text: &str,
) -> Result<Result<Position, Refusal>, TableError> {
    let invalid = |message: &str| Ok(Err(refusal(message)));
    let Some(bytes) = decode_bytes(text) else {
        return invalid("is not a valid cursor; use one returned by this server");
    };
    let (signed, given_mac) = bytes.split_at(bytes.len() - MAC);
    let (given, _) = split_groups(signed);
    let number = |at: usize| read_number(given, at);
    let position = Position { incarnation: number(34), last: number(42) };
    let is_of_stream = given.starts_with(&fields(tenant, stream, position));
    // An imported tenant's clients have cursors that another cluster issued. A forged one reveals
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
    if !is_authentic(tables, signed, given_mac)? {
        return invalid("is not a valid cursor; use one returned by this server");
    }
    if !is_of_stream {
        return invalid(
            "belongs to another feed; send it with the share_id that it was returned for",
        );
    }
    if has_other_tag(tables, tenant, (stream, position.last), given)? {
        return Ok(Err(Refusal::Expired(Expired::Cursor { history_replaced: true })));
    }
    Ok(Ok(position))
}

/// Returns whether this cluster issued the cursor, in the stream's current incarnation, after a
/// change that the stream lacks. The replica must be current.
pub(super) fn follows_lost_change(
    tables: &dyn Reader,
    tenant: TenantId,
    (stream, head): (Stream, Position),
    text: &str,
) -> Result<bool, TableError> {
    let Some(bytes) = decode_bytes(text) else { return Ok(false) };
    let (signed, given_mac) = bytes.split_at(bytes.len() - MAC);
    let (given, _) = split_groups(signed);
    let last = read_number(given, 42);
    Ok(given.starts_with(&fields(tenant, stream, Position { last, ..head }))
        && is_authentic(tables, signed, given_mac)?
        && (last > head.last || has_other_tag(tables, tenant, (stream, last), given)?))
}

fn read_number(given: &[u8], at: usize) -> u64 {
    given[at..].iter().take(8).fold(0, |number, byte| number << 8 | u64::from(*byte))
}

fn is_authentic(tables: &dyn Reader, signed: &[u8], mac: &[u8]) -> Result<bool, TableError> {
    let expected = compute_mac(tables, signed)?;
    Ok(blake3::Hash::from_bytes(padded(mac)) == blake3::Hash::from_bytes(padded(&expected)))
}

/// Returns whether the cursor's position now belongs to another change.
fn has_other_tag(
    tables: &dyn Reader,
    tenant: TenantId,
    (stream, last): (Stream, u64),
    given: &[u8],
) -> Result<bool, TableError> {
    let Some(given_tag) = given.get(FIELDS + EXPORTS..FIELDS + EXPORTS + TAG) else {
        return Ok(false);
    };
    Ok(compute_tag(tables, tenant, stream, last)?.is_some_and(|tag| tag.as_slice() != given_tag))
}

/// Returns the share that a text names as its stream. The text is not verified.
pub(super) fn claimed_share(text: &str) -> Option<ShareId> {
    let bytes = decode_bytes(text).filter(|bytes| bytes[1] == 0)?;
    bytes[18..].first_chunk().copied().map(ShareId::from_bytes)
}

/// Pads a MAC to a `blake3::Hash`, which compares in constant time.
fn padded(mac: &[u8]) -> [u8; 32] {
    let mut padded = [0; 32];
    padded[..mac.len()].copy_from_slice(mac);
    padded
}

pub(super) fn refusal(message: &str) -> Refusal {
    Refusal::invalid("cursor", Invalid::Rule(message.to_owned()))
}

fn decode_bytes(text: &str) -> Option<Vec<u8>> {
    let lengths = [0, EXPORTS, EXPORTS + TAG].map(|optional| 2 * (FIELDS + optional + MAC));
    if !lengths.into_iter().any(|length| [length, length + 2 * GROUPS].contains(&text.len())) {
        return None;
    }
    // A cursor has one spelling.
    hex::decode(text).ok().filter(|_| !text.contains(char::is_uppercase))
}
