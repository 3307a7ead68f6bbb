//! Lists, relocates and forgets this user's synced folders. All functions block.

use std::path::{Path, PathBuf};

use node_world::World;

use crate::failure::Failure;
use crate::folder::adopt::Comparison;
use crate::folder::registry::{Record, Registry, identity, in_use, push_latest};
use crate::folder::wipe::Owner;
use crate::folder::{check, claim, kept_filters};
use crate::host::{Host, Stat};
use crate::reconcile::arrivals::origin::find_origin;
use crate::state::ledger::{self, Ledger};
use crate::state::records::Filters;
use crate::state::{SMALL_CACHE_BYTES, status};

/// A folder that has a sync state on this machine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KnownFolder {
    /// It stays the same when the folder moves.
    pub id: String,
    pub path: PathBuf,
    pub former_paths: Vec<PathBuf>,
    /// See [`Host::identity`].
    pub identity: Option<String>,
    /// Empty until this release has synced the folder.
    pub servers: Vec<String>,
    /// Its last command used another token than the saved one, perhaps another user's.
    pub has_own_token: bool,
    pub owners: Vec<Owner>,
    pub share_id: String,
    /// `None` for an entire share, or if an earlier release's state does not show it.
    pub folder_id: Option<String>,
    /// The name of the only synced file, whose id is then in `folder_id`.
    pub file_name: Option<String>,
    /// The remote folder's last known name: `Team:/plans`.
    pub place: String,
    pub last_sync_ms: Option<i64>,
    pub select: Vec<String>,
    pub exclude: Vec<String>,
    pub is_running: bool,
    /// The folder is no longer at `path`.
    pub is_missing: bool,
}

impl KnownFolder {
    pub(super) fn of(host: &Host, record: &Record, status_file: &Path) -> Self {
        let status = status::read(host, status_file).unwrap_or_default();
        let mut former_paths: Vec<PathBuf> = record.paths.iter().map(PathBuf::from).collect();
        Self {
            id: record.id.clone(),
            path: former_paths.pop().unwrap_or_default(),
            former_paths,
            identity: record.identity.clone(),
            servers: record.servers.clone(),
            has_own_token: record.has_own_token,
            owners: record.owners.clone(),
            share_id: record.share_id.clone().unwrap_or_default(),
            folder_id: record.folder_id.clone().filter(|id| !id.is_empty()),
            file_name: record.file_name.clone(),
            place: record.place.clone(),
            last_sync_ms: status.last_sync_ms,
            select: status.select,
            exclude: status.exclude,
            is_running: status.running,
            is_missing: !record.is_in_place(host),
        }
    }
}

/// Lists the folders by path. Those that only the first release has synced are left out, because it
/// stored no paths; they continue from their state when they are opened. So are stopped folders.
///
/// # Errors
/// The state folder cannot be read.
pub fn known_folders(host: &Host) -> Result<Vec<KnownFolder>, Failure> {
    let registry = Registry::lock(host)?;
    let records = registry.active().filter(|record| record.root().is_some());
    let mut all: Vec<_> = records
        .map(|record| KnownFolder::of(host, record, &registry.file(&record.id, "json")))
        .collect();
    all.sort_by(|a, b| a.path.cmp(&b.path));
    Ok(all)
}

/// Returns the former path of the first of `entries` that was taken out of another synced folder
/// than `target`. The entries are outside all synced folders.
///
/// # Errors
/// The state folder cannot be read.
pub fn origin_of(
    host: &Host,
    target: &KnownFolder,
    entries: &[(PathBuf, Stat)],
) -> Result<Option<PathBuf>, Failure> {
    let path = Registry::lock(host)?.file(&target.id, ledger::EXTENSION);
    find_origin(Ledger { host: host.clone(), path: path.clone() }, &target.path, entries)
        .map_err(|error| Failure::file("reading", &path, &error))
}

/// Records that a closed folder is now at `to`.
///
/// # Errors
/// `to` is another folder, a copy, in the trash, or overlaps a synced folder.
pub fn relocate(world: &World, host: &Host, id: &str, to: &Path) -> Result<KnownFolder, Failure> {
    let (to, mut registry) = (check::root(host, to)?, Registry::lock(host)?);
    let record = registry.get(id)?;
    check::new_nesting(&registry, &record, &to)?;
    let moved = claim::relocate(&mut registry, &record, &to, world.wall())?;
    Ok(KnownFolder::of(host, &moved, &registry.file(id, "json")))
}

/// Searches for a folder that has left its path, and records nothing.
pub fn find_moved(host: &Host, folder: &KnownFolder) -> Option<PathBuf> {
    let record = Record { identity: folder.identity.clone(), ..Record::default() };
    claim::original(host, &record, &folder.path).filter(|found| *found != folder.path)
}

/// Searches for a closed folder that has left its path, and records where it is.
///
/// # Errors
/// It is not found, or is in use.
pub fn follow(world: &World, host: &Host, id: &str) -> Result<(), Failure> {
    claim::by_id(&mut Registry::lock(host)?, id, world.wall()).map(drop)
}

/// Continues a closed folder at `to`, where the caller has moved it or made a verified copy of it.
/// Unlike [`relocate`], this accepts a copy whose original still exists. Files that a copy lacks
/// are downloaded again. It may be repeated after a kill.
///
/// # Errors
/// No folder is at `to`, or the state is in use or cannot be written.
pub fn record_move(world: &World, host: &Host, id: &str, to: &Path) -> Result<(), Failure> {
    let mut registry = Registry::lock(host)?;
    let record = registry.get(id)?;
    let identity = identity(host, to).ok_or_else(|| Failure::missing_folder(to))?;
    let state = registry.open_state(&record, SMALL_CACHE_BYTES)?;
    if !record.is_at(host, to) {
        Comparison::of(&state, to)?.keeping_edits().apply(&state, (to, &identity), world.wall())?;
    }
    let mut moved = Record { identity: Some(identity), ..record.clone() };
    push_latest(&mut moved.paths, to.into());
    registry.save(&moved)?;
    // The original may be deleted next, so the new record must outlast a power failure.
    let file = registry.file(id, "folder");
    let synced = host.sync_folder(file.parent().unwrap_or(&file));
    synced.map_err(|error| Failure::file("writing", &file, &error))?;
    registry.remove(|it| record.supersedes(host, it))
}

/// Deletes a closed folder's state, if it has one. Its files, filters and local trash stay.
///
/// # Errors
/// A process is syncing it, or the state cannot be deleted.
pub fn forget(host: &Host, id: &str) -> Result<(), Failure> {
    let mut registry = Registry::lock(host)?;
    let Ok(record) = registry.get(id) else { return Ok(()) };
    if registry.is_running(id) {
        return Err(in_use(&record));
    }
    remove_state(&mut registry, &record)
}

pub(super) fn remove_state(registry: &mut Registry, record: &Record) -> Result<(), Failure> {
    let (host, id) = (&registry.host.clone(), record.id.as_str());
    let stored =
        registry.open_state(record, SMALL_CACHE_BYTES).ok().and_then(|it| it.filters().ok());
    // A damaged or emptied state can be forgotten too.
    let stored = stored.filter(|it| *it != Filters::default());
    let filters = stored.unwrap_or_else(|| kept_filters::read_summary(registry, id));
    kept_filters::keep(host, record, filters)?;
    registry.remove(|it| it.spare_of.as_deref() == Some(id) || record.supersedes(host, it))?;
    registry.remove(|it| it.id == id)
}
