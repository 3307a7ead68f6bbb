//! Reads the rows of a backup, and expires the cursors of tables that went back in time.

use node_base::{Generation, Misfit, Sha256, TenantId, Timestamp};

use crate::table;
use crate::table::change::{Feed, TenantFeeds};
use crate::table::chunk::{Chunk, Chunks};
use crate::table::cluster::{AgreedLevels, Clusters};
use crate::table::people::Tenants;
use crate::table::share::Shares;
use crate::tables::{Reader, TableError, Writer};

/// A chunk that a moment of the tables needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Needed {
    pub tenant: TenantId,
    pub hash: Sha256,
    pub generation: Generation,
    pub size: u32,
}

/// The chunk that a row tells of, where it is a chunk's row and the chunk is needed: what nobody
/// refers to may be collected at any time. Nothing for rows of other tables.
///
/// # Errors
/// When it is a chunk's row and cannot be decoded.
pub fn needed(key: &[u8], value: &[u8]) -> Result<Option<Needed>, TableError> {
    let row = table::decode::<Chunks>(key, value)?;
    let needed = row.filter(|(_, chunk)| chunk.references > 0);
    Ok(needed.map(|((tenant, hash), chunk)| {
        let Chunk { generation, size, .. } = chunk;
        Needed { tenant, hash, generation, size }
    }))
}

/// Makes sure of a row that it does not tell of tables which need a level above `newest`.
///
/// # Errors
/// When it does, or cannot be decoded.
pub fn check_level(key: &[u8], value: &[u8], newest: u32) -> Result<(), TableError> {
    match table::decode::<AgreedLevels>(key, value)? {
        Some(((), level)) if level > newest => Err(Misfit::TooOld { level, newest }.into()),
        _ => Ok(()),
    }
}

/// Gives every share, and every tenant's order of changes, an incarnation that it never had: those
/// of a cluster count its commands, and are far below the time. Cursors of before are old then.
pub fn renew_feeds(tables: &mut dyn Writer, at: Timestamp) -> Result<(), TableError> {
    // A clock may be behind the one that the last incarnation came from.
    let next = |before: u64| at.millis().unsigned_abs().max(before + 1);
    for (key, share) in table::all::<Shares>(tables, &())? {
        let incarnation = next(share.incarnation);
        let share = crate::table::share::Share { incarnation, ..share };
        table::put::<Shares>(tables, &key, &share)?;
    }
    for (key, _) in table::all::<Tenants>(tables, &())? {
        let feed = table::get::<TenantFeeds>(tables, &key)?.unwrap_or_default();
        let incarnation = next(feed.incarnation);
        table::put::<TenantFeeds>(tables, &key, &Feed { incarnation, ..feed })?;
    }
    Ok(())
}

/// The record of the cluster whose tables these are.
///
/// # Errors
/// When they are of none.
pub fn cluster_of(tables: &dyn Reader) -> Result<table::cluster::Cluster, TableError> {
    let cluster = table::get::<Clusters>(tables, &())?;
    cluster.ok_or(TableError::Invariant("the cluster record is missing"))
}
