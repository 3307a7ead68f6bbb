//! One-off uploads.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use api_sync_core::Local;
use api_types::v1::folders::ROOT;
use api_types::v1::{Item, files};
use futures_util::future::LocalBoxFuture;
use futures_util::{StreamExt, stream};

use super::folders::{Listed, all_below, place_folders, place_hidden_folders, split};
use super::send::{IN_FLIGHT, LARGE_IN_FLIGHT, MEDIUM_IN_FLIGHT, Sessions, batches};
use super::{clashes, gather};
use crate::failure::{Exit, Failure, SkipCause};
use crate::host::Host;
use crate::local::disk::{self, Kind};
use crate::local::filter::{FOLDER_ICON, IGNORE_FILE, Selection, is_wastebasket};
use crate::local::ignore_files::{IgnoreFiles, RemoteIgnoreFile, read_in};
use crate::local::scan::{self, Scan, SkippedItem};
use crate::place::{Ahead, Found, Place, create_folders_with};
use crate::reconcile::filters::ignore_file::{fetch_above, fetch_or_warn, waiting_failure};
use crate::state::Chunk;
use crate::transfer::engine::{Engine, TransferError};
use crate::transfer::upload::{self, Destination, LARGE_MIN, Small, Source};

const IN_SHARE: &str = "in the share";

struct PlannedUpload {
    source: Source,
    /// `root` for the root.
    folder: String,
    name: String,
    /// The remote file that has this name.
    existing: Option<files::File>,
}

impl PlannedUpload {
    /// Returns the ids of the file and the version to replace.
    fn replaces(&self) -> Option<(String, String)> {
        self.existing.as_ref().map(|file| (file.id.clone(), file.version_id.clone()))
    }
}

/// Uploads files and folders, and returns the failures of single items. `on_skipped` receives the
/// items that are left out, before the first upload.
pub fn put<'a>(
    engine: &'a Engine,
    files: &'a [PathBuf],
    (target, mut ahead): (Place, Ahead),
    recursive: bool,
    on_skipped: &'a dyn Fn(&[SkippedItem]),
) -> LocalBoxFuture<'a, Result<Vec<Failure>, Failure>> {
    Box::pin(async move {
        let found = ahead.lookup(&engine.client, &target).await?;
        let several = files.len() > 1;
        let mut target =
            Target { place: target, found, ahead, several, items: None, created: None };
        let mut plan = Plan::default();
        let refused = refuse_clashing_arguments(
            &engine.host,
            &target.place,
            files,
            recursive,
            &mut plan.problems,
        );
        for file in files.iter().filter(|file| !refused.contains(file.as_path())) {
            let planned = plan_one(engine, &mut target, file, recursive, &mut plan).await;
            plan.problems.extend(planned.err());
        }
        if several {
            refuse_clashing_files(&target.place, &mut plan);
        }
        let Plan { work, left_alone, bad_names, mut problems } = plan;
        on_skipped(&left_alone);
        engine.progress.inc_length(work.iter().map(|work| work.source.stamp.size).sum());
        let sizes = work.iter().map(|work| (work.source.path.clone(), work.source.stamp.size));
        let sizes: BTreeMap<String, u64> = sizes.collect();
        send_all(engine, &target.place, work, &mut problems).await;
        for problem in problems.iter_mut().filter(|problem| problem.exit == Exit::Quota) {
            add_size(problem, &sizes);
        }
        // These come last, because the first failure sets the exit code.
        problems.extend(bad_names);
        Ok(problems)
    })
}

/// Adds the file's size to a message that starts with its path.
fn add_size(problem: &mut Failure, sizes: &BTreeMap<String, u64>) {
    let message = &problem.message;
    let mut ends = message.rmatch_indices([':', ' ']).map(|(end, _)| end);
    if let Some((end, bytes)) = ends.find_map(|end| Some((end, *sizes.get(&message[..end])?))) {
        let (path, rest) = message.split_at(end);
        problem.message = format!("{path} ({}){rest}", bytesize::ByteSize(bytes)).into();
    }
}

/// The command's destination.
struct Target {
    place: Place,
    found: Option<Found>,
    ahead: Ahead,
    /// The command has more than one source.
    several: bool,
    /// The cached listing.
    items: Option<Listed>,
    /// Its id, if this command created it.
    created: Option<String>,
}

impl Target {
    /// Returns the id of a folder at or near the destination, and creates it if it is missing.
    async fn folder(&mut self, engine: &Engine, place: &Place) -> Result<String, Failure> {
        create_folders_with(&engine.client, place, std::mem::take(&mut self.ahead)).await
    }

    fn is_missing(&self) -> Failure {
        Failure::not_found(format!("{} is not an existing folder", self.place.shown()))
            .hint("to create a folder, use a new name and end the path with a slash")
    }
}

async fn listed(engine: &Engine, place: &Place, folder: &str) -> Result<Listed, Failure> {
    let items = engine.client.all_children(&place.share.id, folder).await?;
    Ok(items.into_iter().map(|item| (place.key(item.name()), item)).collect())
}

#[derive(Default)]
struct Plan {
    work: Vec<PlannedUpload>,
    left_alone: Vec<SkippedItem>,
    /// Items that are skipped because of their names.
    bad_names: Vec<Failure>,
    problems: Vec<Failure>,
}

/// Reports and returns the arguments whose names differ, but not for the share. Folders with
/// identical names are merged.
fn refuse_clashing_arguments<'a>(
    host: &Host,
    place: &Place,
    files: &'a [PathBuf],
    recursive: bool,
    problems: &mut Vec<Failure>,
) -> BTreeSet<&'a Path> {
    let keyed = files.iter().filter_map(|file| {
        let (_, kind, name) = inspect(host, file).ok()?;
        let is_folder = match kind? {
            Kind::File { .. } => false,
            Kind::Folder { .. } if recursive => true,
            Kind::Folder { .. } | Kind::Other => return None,
        };
        Some((place.key(&name)?, (file.as_path(), (name, is_folder))))
    });
    let mut refused = BTreeSet::new();
    for group in clashes::groups(keyed) {
        if group.iter().any(|(_, spelling)| *spelling != group[0].1) {
            let paths: Vec<_> = group.iter().map(|(file, _)| file.display().to_string()).collect();
            problems.extend(clashes::failures(&paths, IN_SHARE));
            refused.extend(group.iter().map(|(file, _)| *file));
        }
    }
    refused
}

/// Removes the files of different arguments that have one destination. A file that was named
/// twice is sent once.
fn refuse_clashing_files(place: &Place, plan: &mut Plan) {
    let mut seen = BTreeSet::new();
    plan.work.retain(|work| seen.insert(key("", work)));
    let keyed = plan.work.iter().enumerate();
    let keyed =
        keyed.filter_map(|(index, work)| Some(((&work.folder, place.key(&work.name)?), index)));
    let mut refused = BTreeSet::new();
    for group in clashes::groups(keyed) {
        let shown = |&index: &usize| plan.work[index].source.disk.display().to_string();
        let paths: Vec<String> = group.iter().map(shown).collect();
        plan.problems.extend(clashes::failures(&paths, IN_SHARE));
        refused.extend(group);
    }
    let work = std::mem::take(&mut plan.work).into_iter().enumerate();
    plan.work = work.filter(|(index, _)| !refused.contains(index)).map(|(_, work)| work).collect();
}

/// Removes siblings that have one name in the share. The contents of such folders are then left
/// out for lack of a parent.
fn refuse_clashing_siblings(place: &Place, disk_root: &Path, scan: &mut Scan) {
    let groups = clashes::groups(scan.tree.keys().filter_map(|path| {
        let (above, name) = split(path);
        Some(((above, place.key(name)?), path))
    }));
    let mut refused = BTreeSet::new();
    for group in groups {
        let shown = |path: &&String| disk_root.join(scan.on_disk(path)).display().to_string();
        let paths: Vec<String> = group.iter().map(shown).collect();
        scan.problems.extend(clashes::failures(&paths, IN_SHARE));
        refused.extend(group.into_iter().cloned());
    }
    scan.tree.retain(|path, _| !refused.contains(path));
}

/// Returns an argument's resolved path, its kind and its name.
fn inspect(host: &Host, file: &Path) -> Result<(PathBuf, Option<Kind>, String), Failure> {
    let resolved = host.absolute(file).map_err(|error| read_failure(file, &error))?;
    let kind = host.lookup(&resolved).map_err(|error| read_failure(file, &error))?;
    // A link keeps its own name.
    let name = file
        .file_name()
        .or_else(|| resolved.file_name())
        .and_then(|name| name.to_str())
        .ok_or_else(|| {
            Failure::usage(format!("the name of {} is not valid UTF-8", file.display()))
        })?;
    let name = name.to_owned();
    Ok((resolved, kind, name))
}

async fn plan_one(
    engine: &Engine,
    target: &mut Target,
    file: &Path,
    recursive: bool,
    plan: &mut Plan,
) -> Result<(), Failure> {
    let (resolved, kind, name) = inspect(&engine.host, file)?;
    let name = name.as_str();
    match kind {
        Some(Kind::File { seen, executable }) => {
            let (path, disk, stamp) = (file.display().to_string(), resolved.clone(), seen.stamp);
            let source = Source { path, disk, stamp, executable, modified: None };
            plan.work.push(place_file(engine, target, source, name).await?);
            Ok(())
        }
        Some(Kind::Folder { .. }) if recursive => {
            let Target { place, found, several, .. } = &*target;
            // A target with the folder's own name is reused, so that an interrupted run resumes.
            let again = !several
                && !place.is_folder
                && place.names.last().is_some_and(|last| place.key(last) == place.key(name));
            let place = match found {
                None if *several && place.is_folder => place.join(name),
                None if *several => return Err(target.is_missing()),
                Some(_) if !again => place.join(name),
                Some(_) | None => place.clone(),
            };
            let root = target.folder(engine, &place).await?;
            plan_folder(engine, &place, root, &resolved, plan).await
        }
        Some(Kind::Folder { .. }) => Err(Failure::usage(format!("{} is a folder", file.display()))
            .hint("add -r to upload the folder and its contents")),
        Some(Kind::Other) | None => {
            Err(Failure::usage(format!("{} is not a regular file or folder", file.display())))
        }
    }
}

fn read_failure(file: &Path, error: &std::io::Error) -> Failure {
    let mut failure = Failure::file("reading", file, error);
    if error.kind() == std::io::ErrorKind::NotFound {
        failure.exit = Exit::NotFound;
    }
    failure
}

async fn place_file(
    engine: &Engine,
    target: &mut Target,
    source: Source,
    name: &str,
) -> Result<PlannedUpload, Failure> {
    if let Some(folder) = target.found.as_ref().and_then(Found::folder_id) {
        let items = match target.items.take() {
            Some(items) => items,
            None if target.several => listed(engine, &target.place, folder).await?,
            None => match target.ahead.lookup(&engine.client, &target.place.join(name)).await? {
                Some(Found::Item(item)) => Listed::from([(target.place.key(name), item)]),
                Some(Found::Root) | None => Listed::new(),
            },
        };
        let existing = match items.get(&target.place.key(name)) {
            Some(Item::File(file)) => Some(file.clone()),
            Some(Item::Folder(_)) | None => None,
        };
        target.items = Some(items);
        return Ok(PlannedUpload {
            source,
            folder: folder.to_owned(),
            name: name.to_owned(),
            existing,
        });
    }
    if target.found.is_none() && target.place.is_folder {
        let folder = match target.created.take() {
            Some(folder) => folder,
            None => target.folder(engine, &target.place.clone()).await?,
        };
        target.created = Some(folder.clone());
        return Ok(PlannedUpload { source, folder, name: name.to_owned(), existing: None });
    }
    // A new version needs no folder, and that of a shared file may be unreadable.
    if let Some(Found::Item(Item::File(file))) = &target.found
        && target.place.split_last().is_none()
        && !target.several
    {
        let (folder, name) = (ROOT.to_owned(), file.name.clone());
        return Ok(PlannedUpload { source, folder, name, existing: Some(file.clone()) });
    }
    match target.place.split_last() {
        Some((above, last)) if !target.several && !target.place.is_folder => {
            let name = last.to_owned();
            let folder = target.folder(engine, &above).await?;
            let existing = match &target.found {
                Some(Found::Item(Item::File(file))) => Some(file.clone()),
                Some(_) | None => None,
            };
            Ok(PlannedUpload { source, folder, name, existing })
        }
        _ => Err(target.is_missing()),
    }
}

/// Lists a folder. Ignored items and private leftovers are reported as skipped.
fn scan_folder(
    host: &Host,
    root: &Path,
    policy: node_base::NamePolicy,
    mut selection: Selection,
    remote: IgnoreFiles,
) -> Result<Scan, Failure> {
    let failed = |error: std::io::Error| Failure::file("scanning", root, &error);
    selection.skips_wastebaskets = true;
    let all = scan::scan(host, root, policy, &selection).map_err(failed)?;
    let paths = all.tree.keys().chain(&all.blocked).filter(|path| split(path).1 == IGNORE_FILE);
    let folders = paths.map(|path| all.on_disk(split(path).0).to_string_lossy().into_owned());
    let mut files = IgnoreFiles::read(host, root, folders)?;
    let mut local = Selection::default();
    local.ignore_others(&files);
    (files.on_server, files.unsynced) = (remote.on_server, remote.unsynced);
    let errors = selection.ignore_others(&files);
    let mut scan = if files == IgnoreFiles::default() {
        all
    } else {
        scan::scan(host, root, policy, &selection).map_err(failed)?
    };
    for (folder, reason) in errors {
        let path = scan::path_of(&folder, IGNORE_FILE);
        scan.left_alone.push(SkippedItem { path, reason, cause: SkipCause::InvalidPattern });
    }
    for item in &scan.excluded {
        let is_folder = matches!(item.kind, Kind::Folder { .. });
        let reason = if local.is_ignored_by_others(&item.path, is_folder) {
            format!("{IGNORE_FILE} lists it")
        } else if selection.is_ignored_by_others(&item.path, is_folder) {
            format!("the server's version of {IGNORE_FILE} lists it")
        } else if is_wastebasket(split(&item.path).1) {
            "it holds deleted content; name it as an argument to upload it".to_owned()
        } else {
            continue;
        };
        let (path, reason) = (item.path.clone(), reason.into());
        scan.left_alone.push(SkippedItem { path, reason, cause: SkipCause::Unchecked });
    }
    Ok(scan)
}

/// Downloads the server's ignore files above `root`, and those in the folders that `scan` has too.
/// The user's own version does not apply if this upload replaces it.
async fn fetch_ignore_files(
    engine: &Engine,
    place: &Place,
    root: &str,
    (disk_root, scan): (&Path, &Scan),
    existing: &BTreeMap<String, Listed>,
    skipped: &mut Vec<SkippedItem>,
) -> Result<IgnoreFiles, Failure> {
    let mut files = IgnoreFiles::default();
    if root != ROOT {
        fetch_above(engine, root, &mut files).await?;
    }
    if let Some(path) = &files.unread {
        return Err(waiting_failure(&place.shown(), path));
    }
    let child = |id: &str, name: &str| existing.get(id).and_then(|it| it.get(&place.key(name)));
    let mut folders = BTreeMap::from([("", root)]);
    for (path, _) in scan.tree.iter().filter(|it| it.1.is_folder()) {
        let (above, name) = split(path);
        if let Some(Item::Folder(found)) = folders.get(above).and_then(|&id| child(id, name)) {
            folders.insert(path.as_str(), found.id.as_str());
        }
    }
    for (folder, id) in folders {
        let Some(Item::File(file)) = child(id, IGNORE_FILE) else { continue };
        let (path, version_id) = (scan::path_of(folder, IGNORE_FILE), file.version_id.clone());
        let text = fetch_or_warn(engine, &file.id, &path).await?;
        let text = text.ok_or_else(|| waiting_failure(&place.shown(), &path))?;
        let is_replaced = scan.tree.contains_key(&path)
            && read_in(&engine.host, &disk_root.join(scan.on_disk(folder)))?
                .is_some_and(|it| it != text);
        if is_replaced
            && file.sender.is_none()
            && engine.client.me().await.is_ok_and(|me| me.id == file.modified_by)
        {
            let path = format!("the patterns in the server's version {} of {path}", file.version);
            let reason = "your local file replaces it".to_owned().into();
            skipped.push(SkippedItem { path, reason, cause: SkipCause::Unchecked });
            continue;
        }
        files.unsynced.insert(folder.to_owned(), RemoteIgnoreFile { version_id, text });
    }
    Ok(files)
}

async fn plan_folder(
    engine: &Engine,
    place: &Place,
    root: String,
    disk_root: &Path,
    plan: &mut Plan,
) -> Result<(), Failure> {
    let (host, policy) = (&engine.host, place.policy());
    let refused =
        node_base::Name::new(FOLDER_ICON, policy).is_err().then(|| FOLDER_ICON.to_owned());
    let selection =
        Selection::new(refused.as_slice(), &[]).unwrap_or_default().without(host.own_folders()?);
    let scan_with = |remote: IgnoreFiles| {
        let (host, at, selection) = (host.clone(), disk_root.to_owned(), selection.clone());
        move || scan_folder(&host, &at, policy, selection, remote)
    };
    let mut scan = engine.world.blocking(scan_with(IgnoreFiles::default())).await?;
    let (existing, is_hidden) = match all_below(engine, place, &root).await {
        // An uploader cannot list even a folder that they have just created.
        Err(failure) if failure.exit == Exit::NotFound => (BTreeMap::new(), true),
        other => (other?, false),
    };
    let (local, skipped) = ((disk_root, &scan), &mut plan.left_alone);
    let remote =
        Box::pin(fetch_ignore_files(engine, place, &root, local, &existing, skipped)).await?;
    if remote != IgnoreFiles::default() {
        scan = engine.world.blocking(scan_with(remote)).await?;
    }
    refuse_clashing_siblings(place, disk_root, &mut scan);
    plan.problems.append(&mut scan.problems);
    // A skipped name is a failure, because the user may delete the local folder afterwards.
    let (bad_names, left_alone): (Vec<_>, Vec<_>) =
        scan.left_alone.drain(..).partition(|left| left.cause.is_about_name());
    plan.bad_names
        .extend(bad_names.iter().map(|left| Failure::new(Exit::Failed, left.to_string())));
    plan.left_alone.extend(left_alone);
    let mut problems = BTreeMap::new();
    let placed = if is_hidden {
        Box::pin(place_hidden_folders(engine, place, root, &scan.tree, &mut problems)).await
    } else {
        place_folders(engine, place, root, &scan.tree, &existing, &mut problems).await
    };
    plan.problems.extend(problems.into_values());
    let folders = placed?;
    for (path, local) in &scan.tree {
        let Local::File(file) = local else { continue };
        let (above, name) = split(path);
        let Some(folder) = folders.get(above) else { continue };
        let existing = match existing.get(folder).and_then(|items| items.get(&place.key(name))) {
            Some(Item::File(known)) => Some(known.clone()),
            Some(Item::Folder(_)) | None => None,
        };
        let source = Source {
            path: path.clone(),
            disk: disk_root.join(scan.on_disk(path)),
            stamp: file.stamp,
            executable: file.executable,
            modified: None,
        };
        plan.work.push(PlannedUpload {
            source,
            folder: folder.clone(),
            name: name.to_owned(),
            existing,
        });
    }
    Ok(())
}

async fn send_all(
    engine: &Engine,
    target: &Place,
    work: Vec<PlannedUpload>,
    problems: &mut Vec<Failure>,
) {
    let is_small = |work: &PlannedUpload| {
        // Without a checksum, only its chunks show that a file is unchanged.
        upload::fits_batch(work.source.stamp.size, work.existing.is_none())
            && matching_remote(work).is_none_or(|existing| existing.checksum_sha256.is_some())
    };
    let (small, single): (Vec<PlannedUpload>, Vec<PlannedUpload>) =
        work.into_iter().partition(is_small);
    let share_id = &target.share.id;
    let batches = batches(small, |work| work.source.stamp.size).into_iter();
    let sent = batches.map(|batch| send_batch(engine, share_id, batch));
    gather(Box::pin(stream::iter(sent).buffer_unordered(IN_FLIGHT)), problems).await;
    if problems.iter().any(|problem| problem.exit == Exit::Unavailable) {
        return;
    }
    let sessions =
        &if single.is_empty() { Sessions::default() } else { Sessions::open(&engine.host) };
    let (medium, large): (Vec<PlannedUpload>, Vec<PlannedUpload>) =
        single.into_iter().partition(|work| work.source.stamp.size < LARGE_MIN);
    for (files, in_flight) in [(medium, MEDIUM_IN_FLIGHT), (large, LARGE_IN_FLIGHT)] {
        let sent = files.into_iter().map(|work| async move {
            let path = work.source.path.clone();
            let sent = send_large(engine, share_id, work, sessions).await;
            sent.err().map(|error| (path, error)).into_iter().collect()
        });
        gather(Box::pin(stream::iter(sent).buffer_unordered(in_flight)), problems).await;
    }
}

/// Uploads the changed files of a batch, and returns the failures.
async fn send_batch(
    engine: &Engine,
    share_id: &str,
    batch: Vec<PlannedUpload>,
) -> Vec<(String, TransferError)> {
    let host = engine.host.clone();
    let sort = move || {
        batch.into_iter().partition::<Vec<PlannedUpload>, _>(|work| is_uploaded(&host, work))
    };
    let (existing, mut missing) = engine.world.blocking(sort).await;
    let (existing, lost) = split_lost(engine, existing).await;
    missing.extend(lost);
    for work in &existing {
        engine.count_file(work.source.stamp.size);
        engine.count_known(1);
        engine.progress.inc(work.source.stamp.size);
    }
    let paths: Vec<String> = missing.iter().map(|work| work.source.path.clone()).collect();
    let files = missing.into_iter().map(|work| Small {
        replaces: work.replaces(),
        path: work.name,
        folder_id: Some(work.folder).filter(|id| id != ROOT),
        source: work.source,
    });
    match upload::send_small(engine, share_id, files.collect()).await {
        Ok(outcomes) => {
            let outcomes = paths.into_iter().zip(outcomes);
            outcomes.filter_map(|(path, outcome)| Some((path, outcome.err()?))).collect()
        }
        // The request's error is reported once for all its files.
        Err(error) => match paths.as_slice() {
            [] => Vec::new(),
            [path] => vec![(path.clone(), error)],
            [path, more @ ..] => vec![(format!("{path} and {} more", more.len()), error)],
        },
    }
}

/// Splits unchanged files into those that are intact on the server and those that may be lost.
/// This takes one request unless the tenant has lost content.
async fn split_lost(
    engine: &Engine,
    mut unchanged: Vec<PlannedUpload>,
) -> (Vec<PlannedUpload>, Vec<PlannedUpload>) {
    let (mut intact, mut lost) = (Vec::new(), Vec::new());
    while let Some(file) = unchanged.last().and_then(|work| work.existing.as_ref()) {
        let is_lost = engine.client.manifest(&file.id, None).await.map(|it| it.is_lost);
        match is_lost {
            Ok(None) => break,
            Ok(Some(true)) => lost.extend(unchanged.pop()),
            // The upload reports the outage if it lasts.
            Err(error) if error.is_transient() => lost.append(&mut unchanged),
            Ok(Some(false)) | Err(_) => intact.extend(unchanged.pop()),
        }
    }
    intact.append(&mut unchanged);
    (intact, lost)
}

/// Returns the remote file if its size, time and executable bit match the local file.
fn matching_remote(work: &PlannedUpload) -> Option<&files::File> {
    let (stamp, executable) = (work.source.stamp, work.source.executable);
    work.existing.as_ref().filter(|existing| {
        existing.size == stamp.size
            && existing.executable == executable
            && existing.client_modified_at.map(|time| time.0) == Some(disk::modified_at(&stamp))
    })
}

/// An unreadable file counts as not uploaded, so that the upload reports the error.
fn is_uploaded(host: &Host, work: &PlannedUpload) -> bool {
    let Some(checksum) = matching_remote(work).and_then(|existing| existing.checksum_sha256) else {
        return false;
    };
    let bytes = host.read_small(&work.source.disk, work.source.stamp.size as usize).ok().flatten();
    bytes.is_some_and(|bytes| node_base::sha256(&bytes) == checksum.0)
}

/// Compares chunk hashes, because the server may have no checksum of a large file.
async fn is_large_uploaded(engine: &Engine, work: &PlannedUpload) -> bool {
    let Some(existing) = matching_remote(work) else { return false };
    let Ok(manifest) = engine.client.manifest(&existing.id, None).await else { return false };
    let chunks: Vec<Chunk> =
        manifest.chunks.iter().map(|it| Chunk { hash: it.sha256.0, size: it.size }).collect();
    manifest.is_lost != Some(true) && engine.has_all(work.source.disk.clone(), chunks).await
}

async fn send_large(
    engine: &Engine,
    share_id: &str,
    work: PlannedUpload,
    sessions: &Sessions,
) -> Result<(), TransferError> {
    if is_large_uploaded(engine, &work).await {
        engine.count_file(work.source.stamp.size);
        engine.progress.inc(work.source.stamp.size);
        return Ok(());
    }
    let key = key(share_id, &work);
    let destination = Destination {
        share_id: share_id.to_owned(),
        replaces: work.replaces(),
        folder_id: Some(work.folder).filter(|id| id != ROOT),
        name: work.name,
    };
    sessions.send(engine, &key, &work.source, &destination).await.map(drop)
}

/// Returns the key of an unfinished upload: its destination and source.
fn key(share_id: &str, work: &PlannedUpload) -> String {
    format!("{share_id}/{}/{}\n{}", work.folder, work.name, work.source.disk.display())
}
