//! Finds out whether expiry or garbage collection has work, so that an idle cluster appends nothing
//! to the Raft log.

use std::ops::ControlFlow;

use node_base::{FileId, Generation, TenantId, Timestamp};
use raft_schema::table::audit::OutcomesByAge;
use raft_schema::table::chunk::{
    BackupPins, DeadGenerations, PendingDeletions, UnreferencedChunks,
};
use raft_schema::table::identity::GrantsByAge;
use raft_schema::table::item::{Purges, UnverifiedVersions, Version, Versions};
use raft_schema::table::people::DeletedUsers;
use raft_schema::table::share::{MemberExpiries, PurgedShares};
use raft_schema::table::upload::{DroppedManifests, UploadsDue, Writers};
use raft_schema::table::{self, Table};
use raft_schema::tables::{Reader, TableError};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Pending {
    /// An upload, lock, idempotency key, OAuth grant or backup's block on GC (its pin) has expired.
    /// Trash, versions and changes are not examined: they are swept periodically in any case.
    pub expire: bool,
    /// Rows of purged or unreferenced objects wait to be deleted.
    pub release: bool,
    /// The log index of the oldest unreferenced chunk, unless a backup pins it.
    pub unreferenced: Option<u64>,
    /// The log index of the oldest chunk whose shards are still to be deleted.
    pub pending_deletion: Option<u64>,
}

pub fn work_pending(tables: &dyn Reader, now: Timestamp) -> Result<Pending, TableError> {
    let expire = [
        first_key::<UploadsDue>(tables)?.map(|key| key.0),
        first_key::<table::lock::LocksDue>(tables)?.map(|key| key.0),
        first_key::<table::dav::MultipartDue>(tables)?.map(|key| key.0),
        first_key::<OutcomesByAge>(tables)?.map(|key| key.0),
        first_key::<GrantsByAge>(tables)?.map(|key| key.0),
    ];
    let pins = table::all::<BackupPins>(tables, &())?;
    let pinned = pinned_from(tables, now)?.unwrap_or(u64::MAX);
    Ok(Pending {
        expire: expire.into_iter().flatten().any(|at| at <= now)
            || pins.iter().any(|(_, until)| *until <= now),
        release: first_key::<DroppedManifests>(tables)?.is_some()
            || first_key::<Purges>(tables)?.is_some()
            || first_key::<table::second_stage::RetentionWalks>(tables)?.is_some()
            || first_key::<PurgedShares>(tables)?.is_some()
            || first_key::<DeletedUsers>(tables)?.is_some()
            || has_obsolete_generation(tables)?,
        unreferenced: first_key::<UnreferencedChunks>(tables)?
            .map(|key| key.0)
            .filter(|unreferenced| *unreferenced < pinned),
        pending_deletion: first_key::<PendingDeletions>(tables)?.map(|key| key.0),
    })
}

/// Returns whether a membership or ACL entry has ended by `now` and is not yet in the change feed.
pub fn is_membership_due(tables: &dyn Reader, now: Timestamp) -> Result<bool, TableError> {
    let grant = first_key::<table::sharing::GrantExpiries>(tables)?;
    Ok((first_key::<MemberExpiries>(tables)?.is_some_and(|(end, ..)| end <= now)
        || grant.is_some_and(|(end, ..)| end <= now))
        && !super::clock::is_unconfirmed(tables)?)
}

/// A version whose checksum is still to be computed or compared.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnverifiedVersion {
    pub tenant: TenantId,
    pub file: FileId,
    pub number: u32,
    /// `None` if it has been deleted.
    pub version: Option<Version>,
}

pub fn unverified(
    tables: &dyn Reader,
    after: Option<(TenantId, FileId, u32)>,
    limit: usize,
) -> Result<Vec<UnverifiedVersion>, TableError> {
    let mut keys = Vec::new();
    let mut on_row = |key, ()| {
        if Some(key) != after {
            keys.push(key);
        }
        if keys.len() < limit { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    };
    match after {
        Some(after) => table::scan_from::<UnverifiedVersions>(tables, &(), &after, &mut on_row)?,
        None => table::scan::<UnverifiedVersions>(tables, &(), &mut on_row)?,
    }
    let mut found = Vec::with_capacity(keys.len());
    for key in keys {
        let (tenant, file, number) = key;
        let version = table::get::<Versions>(tables, &key)?;
        found.push(UnverifiedVersion { tenant, file, number, version });
    }
    Ok(found)
}

fn first_key<T: Table>(tables: &dyn Reader) -> Result<Option<T::Key>, TableError> {
    let mut found = None;
    table::scan::<T>(tables, &(), &mut |key, _| {
        found = Some(key);
        ControlFlow::Break(())
    })?;
    Ok(found)
}

/// A dead generation (a chunk copy that must not be committed) needs no row once the upload session
/// or node that wrote it can no longer commit under that writer id.
fn has_obsolete_generation(tables: &dyn Reader) -> Result<bool, TableError> {
    let mut from = Some(Generation(0));
    while let Some(start) = from {
        let mut next = None;
        table::scan_from::<DeadGenerations>(tables, &(), &(start,), &mut |(generation,), ()| {
            next = Some(generation);
            ControlFlow::Break(())
        })?;
        let Some(generation) = next else { return Ok(false) };
        if !table::has::<Writers>(tables, &(generation.writer(),))? {
            return Ok(true);
        }
        from = Generation::new(generation.writer() + 1, 0);
    }
    Ok(false)
}

/// Returns the log index from which running backups pin unreferenced chunks.
pub fn pinned_from(tables: &dyn Reader, now: Timestamp) -> Result<Option<u64>, TableError> {
    let mut first = None;
    table::scan::<BackupPins>(tables, &(), &mut |(number,), until| {
        if until <= now {
            return ControlFlow::Continue(());
        }
        first = Some(number);
        ControlFlow::Break(())
    })?;
    Ok(first)
}
