//! One-off downloads.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use api_client::Client;
use api_sync_core::Folding;
use api_types::v1::Item;
use api_types::v1::files::File;
use api_types::v1::sync::{SnapshotLine, SnapshotQuery};
use futures_util::future::LocalBoxFuture;
use futures_util::{StreamExt, stream};
use node_base::{Name, NamePolicy};

use super::{clashes, gather, partial, small};
use crate::failure::{Exit, Failure};
use crate::host::Host;
use crate::local::disk::{FsCapabilities, Kind};
use crate::local::scan;
use crate::place::{Found, Place};
use crate::state::Chunk;
use crate::transfer::chunking::{self, SMALL_MAX};
use crate::transfer::download::{self, ChunkSource, DownloadSpec};
use crate::transfer::engine::{Engine, TransferError};

pub(super) const IN_FLIGHT: usize = 8;

/// Passes a file's content to `write`, until it ends or `write` returns false.
pub fn read_content<'a>(
    client: &'a Client,
    file_id: &'a str,
    version: Option<u32>,
    write: &'a dyn Fn(&[u8]) -> Result<bool, Failure>,
) -> LocalBoxFuture<'a, Result<(), Failure>> {
    Box::pin(async move {
        let mut download = client.content(file_id, version).await?;
        while let Some(bytes) = download.next().await? {
            if !write(&bytes)? {
                break;
            }
        }
        Ok(())
    })
}

/// Downloads a file or a folder, and returns the failures of the folder's items.
pub fn get<'a>(
    engine: &'a Engine,
    (place, found): (&'a Place, Found),
    target: Option<PathBuf>,
    recursive: bool,
    version: Option<u32>,
) -> LocalBoxFuture<'a, Result<Vec<Failure>, Failure>> {
    Box::pin(async move {
        let mut problems = Vec::new();
        match found {
            Found::Item(Item::File(file)) => {
                let target = file_target(&engine.host, target, &file)?;
                let wanted = match version {
                    Some(number) => old_version(engine, &file, number, target).await?,
                    None => current_version(&file, target),
                };
                engine.progress.inc_length(wanted.size);
                let finished = [wanted.target.clone()];
                for wanted in small::fetch(engine, vec![wanted], &mut Vec::new()).await? {
                    fetch(engine, wanted).await?;
                }
                let host = engine.host.clone();
                engine.world.blocking(move || partial::remove_leftovers(&host, &finished)).await;
            }
            found @ (Found::Root | Found::Item(Item::Folder(_))) => {
                if !recursive {
                    return Err(Failure::usage(format!("{} is a folder", place.shown()))
                        .hint("add -r to download the folder and its contents"));
                }
                let start = place.start_item().map_or(place.share.name.as_str(), Item::name);
                let name = place.names.last().map_or(start, String::as_str).to_owned();
                let target = match target {
                    Some(target) if goes_into(&engine.host, &target, &name) => {
                        target.join(checked(&name)?)
                    }
                    Some(target) => target,
                    None => PathBuf::from(checked(&name)?),
                };
                let folder_id = match found {
                    Found::Item(item) => Some(item.id().to_owned()),
                    Found::Root => None,
                };
                fetch_folder(engine, place, folder_id, &target, &mut problems).await?;
            }
        }
        Ok(problems)
    })
}

/// Whether the folder is downloaded into `target` instead of as `target`. Without a trailing slash,
/// an existing target with the folder's name counts as an interrupted download.
fn goes_into(host: &Host, target: &Path, name: &str) -> bool {
    let with_slash = target.to_string_lossy().ends_with('/');
    let is_there = host.lookup(target).ok().flatten().is_some();
    is_there && (with_slash || target.file_name().is_none_or(|last| last != name))
}

/// A name from the server must not lead out of the folder it is put in.
fn checked(name: &str) -> Result<&str, Failure> {
    // On Windows, backslashes, colons and device names would do that too.
    let policy = if cfg!(windows) { NamePolicy::Portable } else { NamePolicy::Any };
    match Name::new(name, policy) {
        Ok(_) => Ok(name),
        Err(error) => {
            Err(Failure::new(Exit::Failed, format!("invalid file name '{name}': {error}")))
        }
    }
}

fn file_target(host: &Host, target: Option<PathBuf>, file: &File) -> Result<PathBuf, Failure> {
    let name = checked(&file.name)?;
    let Some(target) = target else { return Ok(PathBuf::from(name)) };
    // Follows a link to a folder.
    let resolved = host.absolute(&target).unwrap_or_else(|_| target.clone());
    match host.lookup(&resolved) {
        Ok(Some(Kind::Folder { .. })) => Ok(target.join(name)),
        Ok(None) if target.to_string_lossy().ends_with('/') => {
            Err(Failure::not_found(format!("the local folder {} does not exist", target.display())))
        }
        Ok(_) => Ok(target),
        Err(error) => Err(Failure::file("reading", &target, &error)),
    }
}

fn current_version(file: &File, target: PathBuf) -> DownloadSpec {
    DownloadSpec {
        path: file.path.clone(),
        id: file.id.clone(),
        version: None,
        version_id: Some(file.version_id.clone()),
        size: file.size,
        checksum: file.checksum_sha256.map(|hash| hash.0),
        modified: file.client_modified_at.map(|time| time.0),
        executable: file.executable,
        part: partial::path(&target, &file.version_id),
        like: target.clone(),
        target,
        over: None,
        sources: Vec::new(),
    }
}

async fn old_version(
    engine: &Engine,
    file: &File,
    number: u32,
    target: PathBuf,
) -> Result<DownloadSpec, Failure> {
    let versions = engine.client.versions(&file.id).await?;
    let Some(version) = versions.into_iter().find(|version| version.version_number == number)
    else {
        return Err(Failure::not_found(format!("{} has no version {number}", file.path))
            .hint("list its versions: scaidrive versions SHARE:/PATH"));
    };
    Ok(DownloadSpec {
        part: partial::path(&target, &version.id),
        version: Some(number),
        version_id: Some(version.id),
        size: version.size,
        checksum: version.checksum_sha256.map(|hash| hash.0),
        modified: Some(version.created_at.0),
        ..current_version(file, target)
    })
}

/// Downloads a file, reusing the chunks of the file that it replaces.
async fn fetch(engine: &Engine, mut wanted: DownloadSpec) -> Result<(), TransferError> {
    let target = wanted.target.clone();
    let failed = |source| TransferError::File {
        doing: "reading",
        path: target.display().to_string(),
        source,
    };
    let existing = engine.host.lookup(&target).map_err(&failed)?;
    if matches!(existing, Some(Kind::Folder { .. } | Kind::Other)) {
        let path = target.display().to_string();
        let detail = "a local link, folder or special file has this name".to_owned();
        return Err(TransferError::rejected(path, detail, Exit::Conflict));
    }
    if let Some(Kind::File { seen, .. }) = existing {
        // Reading a placeholder would be a second download.
        let has_content = !engine.host.files().stat(&target).is_ok_and(|it| it.is_placeholder);
        if has_content && seen.stamp.size == wanted.size && is_downloaded(engine, &wanted).await? {
            let (modified, executable) = (wanted.modified, wanted.executable);
            let host = engine.host.clone();
            let date = move || host.set_attributes(&target, modified, executable);
            engine.world.blocking(date).await.map_err(|source| TransferError::File {
                doing: "setting the time and mode of",
                path: wanted.target.display().to_string(),
                source,
            })?;
            engine.count_file(wanted.size);
            engine.progress.inc(wanted.size);
            return Ok(());
        }
        wanted.over = Some(seen);
        if has_content && wanted.size > SMALL_MAX && seen.stamp.size > 0 {
            let (host, path) = (engine.host.clone(), target.clone());
            let chunks =
                engine.world.blocking(move || local_chunks(&host, &path)).await.map_err(&failed)?;
            wanted.sources.push(ChunkSource { disk: target.clone(), chunks });
        }
    }
    download::fetch(engine, wanted, None).await.map(drop)
}

/// Whether the target has the content already, as after an interrupted run.
async fn is_downloaded(engine: &Engine, wanted: &DownloadSpec) -> Result<bool, TransferError> {
    let DownloadSpec { id, version, size, checksum, target, .. } = wanted;
    let pieces = engine.file_chunks(id, *version, *size, *checksum).await?;
    Ok(engine.has_all(target.clone(), pieces).await)
}

fn local_chunks(host: &Host, path: &Path) -> std::io::Result<Vec<Chunk>> {
    let mut chunks = Vec::new();
    chunking::chunk_file(host, path, |group| {
        chunks.extend(group.into_iter().map(|(chunk, _)| chunk));
        true
    })?;
    Ok(chunks)
}

async fn fetch_folder(
    engine: &Engine,
    place: &Place,
    folder_id: Option<String>,
    target: &Path,
    problems: &mut Vec<Failure>,
) -> Result<(), Failure> {
    let make = |path: &Path| {
        engine.host.make_folders(path).map_err(|error| Failure::file("creating", path, &error))
    };
    let is_new = |path: &Path| matches!(engine.host.lookup(path), Ok(None));
    let mut created = BTreeSet::from_iter(is_new(target).then(|| target.to_owned()));
    make(target)?;
    let query = SnapshotQuery { share_id: place.share.id.clone(), folder_id: folder_id.clone() };
    let mut lines = engine.client.snapshot(&query).await?;
    let mut items = Vec::new();
    while let Some(line) = lines.next().await? {
        if let SnapshotLine::Item(item) = line {
            items.push(item);
        }
    }
    problems.extend(in_hidden_folders(&items, folder_id.as_deref()));
    let refused = refuse_clashes(engine, &items, target, problems);
    let mut folders: BTreeMap<Option<String>, PathBuf> =
        BTreeMap::from([(folder_id.clone(), target.to_owned())]);
    let mut wanted = Vec::new();
    for item in items.into_iter().filter(|item| !refused.contains(item.id())) {
        match item {
            Item::Folder(folder) if Some(&folder.id) != folder_id.as_ref() => {
                let Some(above) = folders.get(&folder.parent_id) else { continue };
                let made = checked(&folder.name).and_then(|name| {
                    let path = above.join(name);
                    created.extend(is_new(&path).then(|| path.clone()));
                    let checked = engine.host.check_no_alias(&path, &folder.path);
                    let made = checked.and_then(|()| engine.host.make_folder(&path));
                    made.map_err(|error| Failure::file("creating", &path, &error)).map(|()| path)
                });
                match made {
                    Ok(path) => drop(folders.insert(Some(folder.id), path)),
                    Err(failure) => problems.push(failure.with_subject(&folder.path)),
                }
            }
            Item::File(file) => {
                let Some(above) = folders.get(&file.folder_id) else { continue };
                match checked(&file.name) {
                    Ok(name) => wanted.push(current_version(&file, above.join(name))),
                    Err(failure) => problems.push(failure.with_subject(&file.path)),
                }
            }
            Item::Folder(_) => {}
        }
    }
    engine.progress.inc_length(wanted.iter().map(|wanted| wanted.size).sum());
    let mut finished = Vec::new();
    let wanted = small::fetch(engine, wanted, &mut finished).await?;
    let fetched = wanted.into_iter().map(|wanted| async move {
        let (path, target) = (wanted.path.clone(), wanted.target.clone());
        fetch(engine, wanted).await.map(|()| target).map_err(|error| (path, error))
    });
    let failed = stream::iter(fetched).buffer_unordered(IN_FLIGHT).map(|result| {
        result.map(|target| finished.push(target)).err().into_iter().collect::<Vec<_>>()
    });
    gather(Box::pin(failed), problems).await;
    let host = engine.host.clone();
    let finish = move || {
        partial::remove_leftovers(&host, &finished);
        date_folders(&host, &created, &finished);
    };
    engine.world.blocking(finish).await;
    Ok(())
}

/// Reports the readable items in folders that the user may not read. They have no local path.
fn in_hidden_folders(items: &[Item], top: Option<&str>) -> Vec<Failure> {
    let folders = items.iter().filter(|item| matches!(item, Item::Folder(_)));
    let known = BTreeSet::from_iter(folders.map(|folder| Some(folder.id())).chain([top]));
    let report = |item: &Item| {
        let (parent, path) = parent_and_path(item);
        (Some(item.id()) != top && !known.contains(&parent.as_deref())).then(|| {
            Failure::new(Exit::NotAllowed, format!("{path}: you may not read its folder"))
                .hint(format!("download it by its id: scaidrive get -r {}", item.id()))
        })
    };
    items.iter().filter_map(report).collect()
}

fn parent_and_path(item: &Item) -> (&Option<String>, &String) {
    match item {
        Item::File(file) => (&file.folder_id, &file.path),
        Item::Folder(folder) => (&folder.parent_id, &folder.path),
    }
}

/// Gives each new folder the time of the newest file in it, as sync does.
fn date_folders(host: &Host, created: &BTreeSet<PathBuf>, files: &[PathBuf]) {
    let mut newest = BTreeMap::new();
    for (file, seen) in files.iter().filter_map(|file| Some((file, host.seen(file)?))) {
        for folder in file.ancestors().skip(1).take_while(|it| created.contains(*it)) {
            let time = newest.entry(folder).or_insert(i64::MIN);
            *time = seen.stamp.modified.max(*time);
        }
    }
    for (folder, nanos) in newest {
        // Some mounts do not allow it.
        drop(host.files().set_modified(folder, nanos.div_euclid(1_000_000)));
    }
}

/// Reports the items whose names the disk at `target` treats as the same. Returns their ids.
fn refuse_clashes(
    engine: &Engine,
    items: &[Item],
    target: &Path,
    problems: &mut Vec<Failure>,
) -> BTreeSet<String> {
    let groups = |folding: Folding| {
        clashes::groups(items.iter().map(|item| {
            let (parent, path) = parent_and_path(item);
            ((parent, folding.key(item.name())), (item.id().to_owned(), path.clone()))
        }))
    };
    let mut refused = BTreeSet::new();
    let trial = target.join(scan::part_name("", &engine.world.random().to_string()));
    if groups(Folding::Full).is_empty() {
        return refused;
    }
    for group in groups(
        FsCapabilities::of(&engine.host, &trial).map_or(Folding::Full, FsCapabilities::folding),
    ) {
        let (ids, paths): (Vec<String>, Vec<String>) = group.into_iter().unzip();
        problems.extend(clashes::failures(&paths, "on this disk"));
        refused.extend(ids);
    }
    refused
}
