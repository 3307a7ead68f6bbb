//! Reads a directory that already has files, and compares it with what its share has or had.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use api_client::Client;
use api_sync_core::{CopiedFile, ExistingCopy, ShareHistory, plan_copy};
use futures_util::future::{BoxFuture, join_all};
use node_base::{NamePolicy, Sha256, Sha256Hasher};
use node_world::World;

use crate::failure::{Cause, Failure};
use crate::folder::RemoteFolder;
use crate::folder::target::Target;
use crate::host::Host;
use crate::local::filter::Selection;
use crate::local::ignore_files::{self, IgnoreFiles};
use crate::local::scan::Scan;
use crate::reconcile::filters::unchecked::pattern_for;
use crate::remote::history;
use crate::state::Chunk;
use crate::transfer::chunking;
use crate::transfer::engine::Engine;

/// How many threads read files.
const READERS: usize = 4;

/// What a first sync would do with the files of a directory.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct CopyCounts {
    /// They stay, and are not transferred.
    pub identical: usize,
    pub identical_bytes: u64,
    /// They go to the local trash.
    pub outdated: usize,
    /// They are uploaded.
    pub new: usize,
}

impl CopyCounts {
    /// Returns whether the share has or had at least half of the files.
    pub fn is_copy(self) -> bool {
        self.identical + self.outdated >= self.new.max(1)
    }
}

/// Counts the files of a directory, and changes nothing. `excluded` has the paths that are left
/// out. Returns `None` if `remote` is a single file, or the server lists no history.
pub fn count<'a>(
    (world, host, client): (&'a World, &'a Host, &'a Client),
    root: &'a Path,
    remote: &'a RemoteFolder,
    excluded: &'a [String],
) -> BoxFuture<'a, Result<Option<CopyCounts>, Failure>> {
    Box::pin(async move {
        let folder_id = remote.folder_id.as_deref().unwrap_or_default();
        let target = Box::pin(Target::fetch(client, &remote.share_id, folder_id)).await?;
        if target.file_name.is_some() {
            return Ok(None);
        }
        let engine = Engine::new(client.clone(), world.clone(), host.clone());
        let patterns = Vec::from_iter(excluded.iter().map(|path| pattern_for(path)));
        let selection = Selection::new(&patterns, &[]).map_err(Cause::InvalidExclude)?;
        let mut selection = selection.without(host.own_folders()?).skipping_leftovers(true);
        selection.ignore(&ignore_files::read_in(host, root)?.unwrap_or_default());
        let scan = scan(&engine, root, target.policy, selection).await?;
        let mut copy = ExistingCopy::default();
        let folders = scan.tree.iter().filter(|(_, local)| local.is_folder());
        copy.folders.extend(folders.map(|(path, _)| (path.clone(), None)));
        for (path, seen) in &scan.seen {
            copy.files.insert(path.clone(), CopiedFile { size: seen.stamp.size, checksum: None });
        }
        let Some(history) = history::fetch(client, &target.share_id, &copy).await? else {
            return Ok(None);
        };
        let disk = |path: &str| root.join(scan.on_disk(path));
        add_checksums(&engine, &mut copy, &history, disk).await?;
        let decide = move || {
            let plan = plan_copy(&copy, &history, &target.folder_id, target.policy.into());
            CopyCounts {
                identical: plan.identical.len(),
                identical_bytes: plan.identical.iter().map(|path| copy.files[path].size).sum(),
                outdated: plan.outdated.len(),
                new: plan.new.len(),
            }
        };
        Ok(Some(engine.world.blocking(decide).await))
    })
}

/// Lists everything that is selected, and that the ignore files on the way do not name.
pub(crate) async fn scan(
    engine: &Engine,
    root: &Path,
    policy: NamePolicy,
    mut selection: Selection,
) -> Result<Scan, Failure> {
    let (host, root) = (engine.host.clone(), root.to_owned());
    let walk = move || -> Result<Scan, Failure> {
        let (mut all, mut open) = (Scan::default(), vec![String::new()]);
        while let Some(path) = open.pop() {
            let folder = root.join(all.on_disk(&path));
            if !path.is_empty()
                && let Some(text) = ignore_files::read_in(&host, &folder)?
            {
                let within = [(path.clone(), text)].into();
                selection.ignore_others(&IgnoreFiles { within, ..IgnoreFiles::default() });
            }
            match Scan::of_folder(&host, &path, &folder, policy, &selection) {
                Ok(scan) => {
                    let folders = scan.tree.iter().filter(|(_, local)| local.is_folder());
                    open.extend(folders.map(|(path, _)| path.clone()));
                    all.absorb(scan);
                }
                Err(error) if path.is_empty() => {
                    return Err(Failure::file("listing", &folder, &error));
                }
                // The pass reports it.
                Err(_) => all.absorb(Scan { blocked: [path].into(), ..Scan::default() }),
            }
        }
        Ok(all)
    };
    engine.world.blocking(walk).await
}

pub(crate) struct Content {
    pub(crate) checksum: Sha256,
    pub(crate) chunks: Vec<Chunk>,
}

/// Hashes files. Returns `None` for each one that cannot be read.
pub(crate) async fn read(
    engine: &Engine,
    files: &[PathBuf],
) -> Result<Vec<Option<Content>>, Failure> {
    let part = |files: &[PathBuf]| {
        let (reader, files) = (engine.clone(), files.to_vec());
        let read = move || Vec::from_iter(files.iter().map(|file| read_one(&reader, file)));
        engine.world.blocking(read)
    };
    let parts = Vec::from_iter(files.chunks(files.len().div_ceil(READERS).max(1)).map(part));
    let contents = join_all(parts).await;
    if engine.world.is_stopping() {
        return Err(Cause::Interrupted.into());
    }
    Ok(contents.into_iter().flatten().collect())
}

fn read_one(engine: &Engine, file: &Path) -> Option<Content> {
    if engine.world.is_stopping() {
        return None;
    }
    let (mut hasher, mut chunks) = (Sha256Hasher::new(), Vec::new());
    let add = |group: chunking::Group| {
        for (chunk, bytes) in group {
            hasher.update(&bytes);
            chunks.push(chunk);
        }
        !engine.world.is_stopping()
    };
    chunking::chunk_file(&engine.host, file, add).ok()?;
    Some(Content { checksum: hasher.finish(), chunks })
}

/// How many files to [`read`] at once.
pub(crate) const BATCH_FILES: usize = 1_024;

/// Hashes the files that have the size of a known version. Returns the chunks of those that have
/// its checksum too.
pub(crate) async fn add_checksums(
    engine: &Engine,
    copy: &mut ExistingCopy,
    history: &ShareHistory,
    disk: impl Fn(&str) -> PathBuf,
) -> Result<BTreeMap<String, Vec<Chunk>>, Failure> {
    let (mut sizes, mut checksums, mut chunks) =
        (BTreeSet::new(), BTreeSet::new(), BTreeMap::new());
    for version in history.items.values().flat_map(|item| &item.versions) {
        sizes.insert(version.size);
        checksums.extend(version.checksum);
    }
    let mut files = Vec::from_iter(copy.files.iter_mut().filter(|it| sizes.contains(&it.1.size)));
    for batch in files.chunks_mut(BATCH_FILES) {
        let paths = Vec::from_iter(batch.iter().map(|(path, _)| disk(path)));
        let contents = read(engine, &paths).await?;
        for ((path, file), content) in batch.iter_mut().zip(contents) {
            let Some(content) = content.filter(|it| checksums.contains(&it.checksum)) else {
                continue;
            };
            file.checksum = Some(content.checksum);
            chunks.insert((*path).clone(), content.chunks);
        }
    }
    Ok(chunks)
}
