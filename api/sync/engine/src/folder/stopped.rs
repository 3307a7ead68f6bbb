//! Folders that the user has stopped syncing. All functions block.
//!
//! Their state stays. Without its base, a folder that is added again would upload everything that
//! colleagues have deleted or moved meanwhile.

use std::path::Path;

use node_base::{NamePolicy, Timestamp};

use crate::failure::Failure;
use crate::folder::adopt::Comparison;
use crate::folder::known::{self, KnownFolder};
use crate::folder::registry::{Record, Registry, identity, in_use};
use crate::folder::{claim, locate, selection};
use crate::host::Host;
use crate::local::disk;
use crate::reconcile::filters::resumption;
use crate::reconcile::sync;
use crate::state::ledger::{self, Ledger, Owner};
use crate::state::{SMALL_CACHE_BYTES, State, StateError};

/// How long a state waits for its folder, which may be in the trash or on an unplugged disk.
const MISSING_MS: i64 = 90 * 24 * 3_600_000;

/// Stops syncing a closed folder, which leaves [`known_folders`](super::known_folders). Opening it
/// again continues from its base, but downloads what was deleted locally meanwhile.
///
/// # Errors
/// A process is syncing it, or its record cannot be written.
pub fn stop_syncing(host: &Host, id: &str) -> Result<(), Failure> {
    let mut registry = Registry::lock(host)?;
    let Ok(record) = registry.get(id) else { return Ok(()) };
    if registry.is_running(id) {
        return Err(in_use(&record));
    }
    mark(&mut registry, &record)
}

pub(super) fn mark(registry: &mut Registry, record: &Record) -> Result<(), Failure> {
    let (host, path) = (registry.host.clone(), registry.file(&record.id, ledger::EXTENSION));
    let ledger = Ledger { host: host.clone(), path: path.clone() };
    if let Some(owner) = ledger.owner().map_err(|error| Failure::file("reading", &path, &error))? {
        ledger.store(ledger::OWNER, &Owner { is_continuous: false, is_stopped: true, ..owner })?;
    }
    // A later sync could continue from a spare too.
    let spares = registry.records.iter().filter(|it| it.spare_of.as_ref() == Some(&record.id));
    for record in Vec::from_iter(spares.chain([record]).cloned()) {
        registry.save(&Record { is_stopped: true, ..record })?;
    }
    // The user may delete files next.
    let synced = host.sync_folder(path.parent().unwrap_or(&path));
    synced.map_err(|error| Failure::file("writing", &path, &error))
}

/// Lists the folders that were stopped and not opened since.
///
/// # Errors
/// The state folder cannot be read.
pub fn stopped_folders(host: &Host) -> Result<Vec<KnownFolder>, Failure> {
    let registry = Registry::lock(host)?;
    let stopped = registry.current().filter(|it| it.is_stopped);
    Ok(stopped.map(|it| KnownFolder::of(host, it, &registry.file(&it.id, "json"))).collect())
}

/// Follows the stopped folders that were moved, and forgets those that have long been missing.
///
/// # Errors
/// The state folder cannot be read or written.
pub fn prune_stopped(host: &Host, now: Timestamp) -> Result<(), Failure> {
    let mut registry = Registry::lock(host)?;
    for mut record in Vec::from_iter(registry.current().filter(|it| it.is_stopped).cloned()) {
        let since = record.missing_since_ms;
        let is_expired = since.is_some_and(|since| now.millis() - since > MISSING_MS);
        if since.is_none() || is_expired {
            match claim::by_id(&mut registry, &record.id, now) {
                Ok(found) => record = found,
                Err(failure) if failure.is_in_use() => continue,
                Err(_) => {}
            }
        }
        let is_missing = !record.is_in_place(host);
        if is_missing && is_expired {
            known::remove_state(&mut registry, &record)?;
        } else {
            record.missing_since_ms = is_missing.then(|| since.unwrap_or(now.millis()));
            registry.save(&record)?;
        }
    }
    Ok(())
}

/// Forgets a closed folder whose database is corrupt, and which could therefore never continue.
///
/// # Errors
/// The state cannot be deleted.
pub fn forget_if_damaged(host: &Host, id: &str) -> Result<(), Failure> {
    let database = Registry::lock(host)?.file(id, "redb");
    if host.seen(&database).is_none() {
        return Ok(());
    }
    let read = State::open_with(host, &database, SMALL_CACHE_BYTES)
        .and_then(|state| state.filters().and(state.view()?.find_base("", |_, _| false)));
    if read.as_ref().is_err_and(StateError::is_damage) { known::forget(host, id) } else { Ok(()) }
}

/// Returns whether a stopped folder is gone although its disk is there.
pub(super) fn is_deleted(host: &Host, record: &Record) -> bool {
    let Some((root, was)) = record.root().zip(record.identity.as_ref()) else { return false };
    let is_on_disk = |found: String| locate::volume(&found) == locate::volume(was);
    record.is_stopped
        && matches!(host.lookup(root), Ok(None))
        && root.ancestors().find_map(|it| identity(host, it)).is_some_and(is_on_disk)
        && claim::original(host, record, root).is_none()
}

/// Takes what a stopped folder lacks out of its base. The caller then saves the record.
pub(super) fn resume(
    record: &mut Record,
    state: &State,
    root: &Path,
    policy: NamePolicy,
    now: Timestamp,
) -> Result<(), Failure> {
    let found = identity(&state.host, root).ok_or_else(|| Failure::missing_folder(root))?;
    if state.folder()?.is_some_and(|was| !disk::is_same(&was, &found)) {
        Comparison::of(state, root)?.apply(state, (root, &found), now)?;
    } else {
        let mut edits = sync::unlink(state, resumption::missing(state, root, policy)?, now)?;
        // Open intents may still add entries to the base.
        edits.extend((!state.intents()?.is_empty()).then(|| selection::exclusion(state, "")));
        state.write(&edits)?;
    }
    (record.identity, record.is_stopped, record.missing_since_ms) = (Some(found), false, None);
    Ok(())
}
