//! Page cursors: the position of the last child that a page returned, as opaque text.
//!
//! ```text
//! version (1) │ listing digest (8) │ incarnation (8) │ position
//! ```

use raft_schema::outcome::{Expired, Invalid, Refusal};
use raft_schema::table::change::TenantFeeds;
use raft_schema::table::listing::Position;
use raft_schema::table::{self, Key};
use raft_schema::tables::{Reader, TableError};

use super::Listing;
use crate::access::Viewer;
use crate::query::Denied;
use crate::query::cipher::Cipher;

const VERSION: u8 = 1;

/// Version, listing digest, incarnation and position.
type Fields = (u8, u64, u64, Position);

pub(super) fn encode(
    tables: &dyn Reader,
    viewer: &Viewer,
    listing: &Listing,
    is_natural: bool,
    last: &Position,
) -> Result<String, TableError> {
    let fields: Fields =
        (VERSION, digest(viewer, listing, is_natural), incarnation(tables, viewer)?, last.clone());
    Ok(Cipher::of(tables)?.seal(&fields))
}

pub(super) fn decode(
    tables: &dyn Reader,
    viewer: &Viewer,
    listing: &Listing,
    is_natural: bool,
    text: &str,
) -> Result<Position, Denied> {
    let invalid = |why: &str| Refusal::invalid("cursor", Invalid::Rule(why.to_owned())).into();
    let fields: Option<Fields> = Cipher::of(tables)?.open(text);
    let Some((VERSION, issued_for, issued_in, position)) = fields else {
        return Err(invalid("is not a page cursor; send next_cursor unchanged, or omit it"));
    };
    if issued_for != digest(viewer, listing, is_natural) {
        return Err(invalid(
            "belongs to another listing; use it with the same user, folder, sort, order, natural \
             and include_deleted",
        ));
    }
    if issued_in != incarnation(tables, viewer)? {
        return Err(Refusal::Expired(Expired::Cursor { history_replaced: true }).into());
    }
    Ok(position)
}

/// Identifies what a cursor may continue. Only the page size is free to change.
fn digest(viewer: &Viewer, listing: &Listing, is_natural: bool) -> u64 {
    let mut bytes = vec![u8::from(listing.descending), u8::from(listing.include_deleted)];
    (viewer.tenant(), viewer.user(), listing.parent, listing.sort).write(&mut bytes);
    // A folder keeps its cursors when it moves to another share.
    if listing.parent.is_none() {
        (listing.share,).write(&mut bytes);
    }
    bytes.extend(is_natural.then_some(1));
    let mut digest = [0; 8];
    blake3::Hasher::new().update(&bytes).finalize_xof().fill(&mut digest);
    u64::from_be_bytes(digest)
}

/// Changes when the cluster is restored from a backup.
fn incarnation(tables: &dyn Reader, viewer: &Viewer) -> Result<u64, TableError> {
    Ok(table::get::<TenantFeeds>(tables, &(viewer.tenant(),))?.unwrap_or_default().incarnation)
}
