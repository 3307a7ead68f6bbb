//! Checks whether a local folder can be synced beside the others.

use std::path::{Component, Path, PathBuf};

use api_language::{Message, message};

use crate::failure::{Cause, Failure};
use crate::folder::locate;
use crate::folder::registry::{Record, Registry};
use crate::host::Host;
use crate::local::disk::{self, FsCapabilities};
use crate::local::filter::{IGNORE_FILE, Selection, decode_patterns};
use crate::local::filter_backup::is_filter_file;
use crate::local::scan;
use crate::reconcile::pair::FilterChange;
use crate::state::status;

/// A folder that can be synced.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FolderCheck {
    /// With links resolved.
    pub path: PathBuf,
    pub exists: bool,
    pub is_empty: bool,
    pub free_bytes: u64,
}

/// Checks a folder that may not exist yet against `others` and the folders of running commands.
/// `needed_bytes` is the size of the first download. Nothing is left on the disk.
///
/// # Errors
/// It overlaps a synced folder, cannot be written, or is empty and on a disk that is too small.
pub fn check_new_folder(
    host: &Host,
    path: &Path,
    others: &[PathBuf],
    needed_bytes: u64,
) -> Result<FolderCheck, Failure> {
    if !path.is_absolute() {
        return Err(Cause::RelativePath(path.to_owned()).into());
    }
    let (existing, path) = resolve(host, path)?;
    if !matches!(host.follow(&existing), Some(disk::Kind::Folder { .. })) {
        return Err(Cause::NotAFolder(existing).into());
    }
    if locate::is_in_trash(&path) {
        return Err(Cause::FolderInTrash(path).into());
    }
    let registry = Registry::lock(host)?;
    if host.own_folders()?.iter().any(|own| path.starts_with(own)) {
        return Err(Cause::OwnFolder(path).into());
    }
    let running = registry.active().filter(|it| registry.is_running(&it.id));
    for other in others.iter().map(PathBuf::as_path).chain(running.filter_map(Record::root)) {
        overlap(
            &path,
            &resolve(host, other).map_or_else(|_| other.to_owned(), |(_, other)| other),
        )?;
    }
    FsCapabilities::of(host, &existing.join(scan::part_name("", "check")))
        .map_err(|error| Failure::file("cannot write to", &existing, &error))?;
    let free_bytes = host
        .files()
        .free_bytes(&existing)
        .map_err(|error| Failure::file("reading", &existing, &error))?;
    let exists = existing == path;
    let is_empty = !exists || is_empty(host, &path);
    // A folder with files may hold most of the download already.
    if is_empty && free_bytes < needed_bytes {
        return Err(Cause::DiskTooSmall { path, needed: needed_bytes, free: free_bytes }.into());
    }
    Ok(FolderCheck { path, exists, is_empty, free_bytes })
}

/// The copy of its filters does not count.
pub(super) fn is_empty(host: &Host, folder: &Path) -> bool {
    host.files().names(folder).is_ok_and(|mut entries| {
        entries.all(|entry| entry.is_ok_and(|(name, _)| is_filter_file(&name.to_string_lossy())))
    })
}

/// Returns the part of a path that exists, and the entire path, both with links resolved.
pub fn resolve(host: &Host, path: &Path) -> Result<(PathBuf, PathBuf), Failure> {
    let unreadable = |error| Failure::file("reading", path, &error);
    let full = std::path::absolute(path).map_err(unreadable)?;
    let above = full.ancestors().find(|above| !matches!(host.lookup(above), Ok(None)));
    let above = above.ok_or_else(|| Failure::missing_folder(path))?;
    let rest = full.components().skip(above.components().count());
    if rest.clone().any(|name| name == Component::ParentDir) {
        return Err(Failure::missing_folder(path));
    }
    let existing = host.absolute(above).map_err(unreadable)?;
    Ok((existing.clone(), existing.components().chain(rest).collect()))
}

/// The folder's absolute path. It is not created: it may be on a disk that is not mounted.
pub fn root(host: &Host, folder: &Path) -> Result<PathBuf, Failure> {
    match host.lookup(&host.absolute(folder).unwrap_or_else(|_| folder.to_owned())) {
        Ok(Some(disk::Kind::Folder { .. })) => {}
        Ok(None) => return Err(Cause::NoSuchFolder(folder.to_owned()).into()),
        Ok(Some(_)) => {
            return Err(Cause::NotAFolder(folder.to_owned()).into());
        }
        Err(error) => return Err(Failure::file("reading", folder, &error)),
    }
    host.absolute(folder).map_err(|error| Failure::file("reading", folder, &error))
}

fn overlap(path: &Path, synced: &Path) -> Result<(), Failure> {
    let (path, synced) = (path.to_owned(), synced.to_owned());
    let cause = match (path.starts_with(&synced), synced.starts_with(&path)) {
        (true, true) => Cause::AlreadySynced(path),
        (true, false) => Cause::InsideSynced { path, synced },
        (false, true) => Cause::ContainsSynced { path, synced },
        (false, false) => return Ok(()),
    };
    Err(cause.into())
}

/// Refuses a move after which a folder overlaps a synced folder that it did not overlap before.
pub(super) fn new_nesting(registry: &Registry, record: &Record, to: &Path) -> Result<(), Failure> {
    let host = &registry.host;
    let from = record.root().unwrap_or(to);
    let was_apart = |it: &&Record| it.paths.iter().all(|at| overlap(from, Path::new(at)).is_ok());
    let others = registry.active().filter(|it| it.id != record.id && it.is_in_place(host));
    others.filter(was_apart).filter_map(Record::root).try_for_each(|other| overlap(to, other))
}

/// Returns a warning for each synced folder or service that has files in common with this one.
///
/// # Errors
/// It would form a loop with a running sync.
pub(super) fn nesting(
    registry: &Registry,
    record: &Record,
    change: &FilterChange,
) -> Result<Vec<Message>, Failure> {
    let host = &registry.host;
    let mut warnings = Vec::new();
    if let Some(root) = record.root().filter(|root| host.is_in_cloud_folder(root)) {
        warnings.push(message!(
            "a service such as iCloud also syncs {path}, and may remove its files from this \
             disk; choose a folder outside that service",
            path = root.display()
        ));
    }
    let stored = status::read(host, &registry.file(&record.id, "json")).unwrap_or_default();
    let exclude = change.exclude.as_ref().unwrap_or(&stored.exclude);
    let select = change.select.as_ref().unwrap_or(&stored.select);
    for other in registry.active().filter(|it| it.id != record.id) {
        let nested = record.root().zip(other.root()).and_then(|(a, b)| overlap(a, b).err());
        let Some(nested) = nested.filter(|_| other.is_in_place(host)) else { continue };
        let status = status::read(host, &registry.file(&other.id, "json")).unwrap_or_default();
        let mine = (record, Selection::new(exclude, select).unwrap_or_default());
        let theirs = (other, Selection::new(&status.exclude, &status.select).unwrap_or_default());
        if covers(host, &mine, other) || covers(host, &theirs, record) {
            let (nested, one, two) = (nested.message, &record.place, &other.place);
            warnings.push(Message::from(format!(
                "warning: {nested}, so the same files and deletions go to {one} and to {two}"
            )));
        }
        // Its filters are known after its first round.
        let is_active = status.running && status.last_sync_ms.is_some();
        if is_active
            && other.share_id == record.share_id
            && (feeds_itself(host, &mine, &theirs) || feeds_itself(host, &theirs, &mine))
        {
            return Err(Cause::SyncLoop { root: status.folder, place: other.place.clone() }.into());
        }
    }
    Ok(warnings)
}

fn covers(host: &Host, (outer, selection): &(&Record, Selection), inner: &Record) -> bool {
    outer.root().zip(inner.root()).is_some_and(|(root, inner)| {
        inner.strip_prefix(root).is_ok_and(|between| takes(host, root, selection, between))
    })
}

fn feeds_itself(host: &Host, outer: &(&Record, Selection), inner: &(&Record, Selection)) -> bool {
    let Some((outer_root, inner_root)) = outer.0.root().zip(inner.0.root()) else { return false };
    let Ok(between) = inner_root.strip_prefix(outer_root) else { return false };
    let path = |place: &str| PathBuf::from(place.split_once(":/").unwrap_or_default().1);
    let (mirror, remote) = (path(&outer.0.place).join(between), path(&inner.0.place));
    // The folder that would be repeated, as the inner sync sees it.
    let step = mirror.strip_prefix(&remote).or(remote.strip_prefix(&mirror));
    step.is_ok_and(|step| {
        mirror != remote
            && takes(host, outer_root, &outer.1, &between.join(step))
            && takes(host, inner_root, &inner.1, step)
    })
}

pub(super) fn takes(host: &Host, root: &Path, selection: &Selection, folder: &Path) -> bool {
    let (mut selection, mut path) = (selection.clone(), String::new());
    if let Ok(Some(patterns)) = host.read_small(&root.join(IGNORE_FILE), 1 << 20) {
        selection.ignore(&decode_patterns(&patterns));
    }
    folder.iter().all(|name| {
        path = scan::path_of(&path, &name.to_string_lossy());
        selection.takes(&path, true)
    })
}
