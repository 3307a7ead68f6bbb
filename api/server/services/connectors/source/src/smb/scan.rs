//! Lists a share, several folders at a time.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures_util::StreamExt;
use futures_util::future::try_join_all;
use futures_util::stream::FuturesUnordered;
use smb2::types::flags::FileAccessMask;

use super::attributes::{Attributes, path_id};
use super::handle::{Contents, Handle, SHARE_ALL};
use super::share::Share;
use super::{links, status};
use crate::error::{ErrorKind, SourceError};
use crate::names;
use crate::source::{
    DEPTH_MAX, Descend, Entry, EntryKind, ITEMS_MAX, Listing, ScanProblem, join_path,
};

const FOLDERS_AT_ONCE: usize = 16;

struct Folder {
    path: String,
    id: String,
    /// The ids from the base folder down to this one.
    lineage: Vec<String>,
    /// The index of the folder that lists it.
    parent_index: u64,
    /// That folder lists its index twice.
    has_twin: bool,
}

/// Opens the base folder for listing.
pub(super) async fn open_base(share: &Arc<Share>) -> Result<Handle, SourceError> {
    let cause = match Handle::open(share, "", FileAccessMask::FILE_READ_DATA, SHARE_ALL).await {
        Ok(handle) if handle.attributes.is_folder() => return Ok(handle),
        Ok(_) => "it is a file".to_owned(),
        Err(error) if error.ends_run() => return Err(error),
        Err(error) => error.message,
    };
    let message = format!("cannot open the base folder '/{}': {cause}", share.base.join("/"));
    Err(SourceError::new(ErrorKind::Configuration, message))
}

pub(super) async fn scan(share: &Arc<Share>, descend: Descend<'_>) -> Result<Listing, SourceError> {
    let base = open_base(share).await?;
    let root = base.attributes.entry(String::new());
    let (id, lineage) = (root.id.clone(), vec![root.id.clone()]);
    let top = Folder { path: String::new(), id, lineage, parent_index: 0, has_twin: false };
    let mut scan = Scan {
        listing: Listing { root, entries: Vec::new(), problems: Vec::new(), ignored: Vec::new() },
        waiting: Vec::new(),
        excluded: Vec::new(),
        listed: BTreeMap::new(),
        unfollowed: BTreeMap::new(),
        descend,
    };
    scan.add(&top, base.list().await?)?;
    base.close().await?;
    let mut running = FuturesUnordered::new();
    loop {
        while running.len() < FOLDERS_AT_ONCE
            && let Some(folder) = scan.waiting.pop()
        {
            running.push(list(Arc::clone(share), folder));
        }
        match running.next().await {
            Some((folder, Ok(Some(contents)))) => scan.add(&folder, contents)?,
            Some((folder, Ok(None))) => drop(scan.unfollowed.insert(folder.path, status::link())),
            Some((_, Err(error))) if error.ends_run() => return Err(error),
            Some((folder, Err(error))) => {
                scan.listing.problems.push(ScanProblem { path: folder.path, error });
            }
            None => break,
        }
    }
    // A folder that was listed may be a link to an excluded one, unless that one is the link.
    for folder in std::mem::take(&mut scan.excluded) {
        let Some(listed) = scan.listed.get(&folder.id).cloned() else { continue };
        match list(Arc::clone(share), folder).await {
            (_, Err(error)) if error.ends_run() => return Err(error),
            (_, Ok(None)) => {}
            (folder, _) => drop(scan.unfollowed.insert(listed, duplicate(&folder.path))),
        }
    }
    scan.find_file_links(share).await?;
    Ok(scan.finish())
}

/// A link has no contents.
async fn list(
    share: Arc<Share>,
    folder: Folder,
) -> (Folder, Result<Option<Contents>, SourceError>) {
    let contents = async {
        let access = FileAccessMask::FILE_READ_DATA;
        let handle = Handle::open(&share, &folder.path, access, SHARE_ALL).await?;
        let contents = handle.list().await?;
        handle.close().await?;
        let is_link = links::has_other_parent(&contents, folder.parent_index)
            || folder.has_twin && links::is_link(&share, &folder.path).await?;
        Ok::<_, SourceError>((!is_link).then_some(contents))
    };
    let contents = contents.await;
    (folder, contents)
}

fn duplicate(other: &str) -> SourceError {
    let message = format!(
        "this is the same folder as '{other}' and may be a link, so it is not followed; remove \
         the link on the server"
    );
    SourceError::new(ErrorKind::Link, message)
}

struct Scan<'a> {
    listing: Listing,
    waiting: Vec<Folder>,
    excluded: Vec<Folder>,
    /// The path under which each folder id was listed.
    listed: BTreeMap<String, String>,
    /// The paths of items that are or may be links.
    unfollowed: BTreeMap<String, SourceError>,
    descend: Descend<'a>,
}

impl Scan<'_> {
    fn add(&mut self, folder: &Folder, contents: Contents) -> Result<(), SourceError> {
        let Contents { items, own_index: parent_index, .. } = contents;
        let Listing { entries, problems, ignored, .. } = &self.listing;
        if entries.len() + problems.len() + ignored.len() + items.len() > ITEMS_MAX {
            return Err(SourceError::too_many_items());
        }
        let first = self.listed.entry(folder.id.clone()).or_insert_with(|| folder.path.clone());
        if *first != folder.path {
            // Nothing shows which one is real, and a deletion in either would empty both.
            self.unfollowed.insert(first.clone(), duplicate(&folder.path));
            self.unfollowed.insert(folder.path.clone(), duplicate(first));
            return Ok(());
        }
        let mut indexes = BTreeSet::new();
        let folders = items.iter().filter(|item| item.1.is_folder()).map(|item| item.1.index);
        let twins: BTreeSet<u64> = folders.filter(|index| !indexes.insert(*index)).collect();
        for (units, attributes) in items {
            let decoded = String::from_utf16(&units).ok().filter(|name| names::is_component(name));
            let Some(name) = decoded else {
                let name = String::from_utf16_lossy(&units).replace(['/', '\0'], "\u{FFFD}");
                let message = "the name is not a valid file name; rename it on the server";
                let error = SourceError::new(ErrorKind::InvalidName, message);
                let path = join_path(&folder.path, &name);
                self.listing.problems.push(ScanProblem { path, error });
                continue;
            };
            if names::is_ignored(&name) {
                if !name.starts_with(names::TEMPORARY_PREFIX) {
                    self.listing.ignored.push(join_path(&folder.path, &name));
                }
                continue;
            }
            let entry = attributes.entry(join_path(&folder.path, &name));
            let is_excluded = attributes.is_folder() && !(self.descend)(&entry);
            if !is_excluded && let Some(error) = obstacle(folder, &entry, &attributes) {
                self.listing.problems.push(ScanProblem { path: entry.path, error });
                continue;
            }
            if attributes.is_folder() && !is_evident_link(folder, &entry, &attributes) {
                let (path, id) = (entry.path.clone(), entry.id.clone());
                let mut lineage = folder.lineage.clone();
                lineage.push(id.clone());
                let has_twin = twins.contains(&attributes.index);
                let queue = if is_excluded { &mut self.excluded } else { &mut self.waiting };
                queue.push(Folder { path, id, lineage, parent_index, has_twin });
            }
            self.listing.entries.push(entry);
        }
        Ok(())
    }

    /// Checks only files that share an id. Any other link is found when it is read or changed.
    async fn find_file_links(&mut self, share: &Share) -> Result<(), SourceError> {
        let (entries, mut ids) = (&self.listing.entries, BTreeSet::new());
        let repeated: BTreeSet<&String> =
            entries.iter().map(|entry| &entry.id).filter(|id| !ids.insert(*id)).collect();
        let files: Vec<&Entry> = entries
            .iter()
            .filter(|entry| entry.kind == EntryKind::File && repeated.contains(&entry.id))
            .collect();
        for batch in files.chunks(FOLDERS_AT_ONCE) {
            let checks = try_join_all(batch.iter().map(|file| links::is_link(share, &file.path)));
            for (is_link, file) in checks.await?.into_iter().zip(batch) {
                if is_link {
                    self.unfollowed.insert(file.path.clone(), status::link());
                }
            }
        }
        Ok(())
    }

    fn finish(self) -> Listing {
        let mut listing = self.listing;
        if !self.unfollowed.is_empty() {
            let is_followed = |path: &str| {
                let above = path.match_indices('/').map(|(end, _)| &path[..end]);
                !above.chain([path]).any(|path| self.unfollowed.contains_key(path))
            };
            listing.entries.retain(|entry| is_followed(&entry.path));
            listing.problems.retain(|problem| is_followed(&problem.path));
        }
        let unfollowed = self.unfollowed.into_iter();
        listing.problems.extend(unfollowed.map(|(path, error)| ScanProblem { path, error }));
        listing.entries.sort_unstable_by(|a, b| a.path.cmp(&b.path));
        // A folder that changes while it is listed can return a name twice.
        listing.entries.dedup_by(|a, b| a.path == b.path);
        listing.problems.sort_unstable_by(|a, b| a.path.cmp(&b.path));
        // Hard links and excluded links have the index of their target.
        let mut ids = BTreeSet::from([listing.root.id.clone()]);
        for entry in &mut listing.entries {
            let is_alias = self.listed.get(&entry.id).is_some_and(|real| *real != entry.path);
            if is_alias || !ids.insert(entry.id.clone()) {
                entry.id = path_id(&entry.path);
            }
        }
        listing
    }
}

/// Returns whether an item is marked as a link, or is a folder above itself.
fn is_evident_link(parent: &Folder, entry: &Entry, attributes: &Attributes) -> bool {
    attributes.is_link() || attributes.is_folder() && parent.lineage.contains(&entry.id)
}

/// Returns why an item cannot be synchronized.
fn obstacle(parent: &Folder, entry: &Entry, attributes: &Attributes) -> Option<SourceError> {
    if is_evident_link(parent, entry, attributes) {
        Some(status::link())
    } else if attributes.is_archived() {
        let message = "the file is offline, and reading it would recall it from archive storage";
        Some(SourceError::new(ErrorKind::Other, message))
    } else {
        (parent.lineage.len() > DEPTH_MAX).then(SourceError::too_deep)
    }
}
