//! Lists a share, several folders at a time.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use smb2::types::flags::FileAccessMask;

use super::attributes::{Attributes, path_id};
use super::handle::{Handle, SHARE_ALL};
use super::share::Share;
use super::status;
use crate::error::{ErrorKind, SourceError};
use crate::names;
use crate::source::{DEPTH_MAX, Descend, Entry, ITEMS_MAX, Listing, ScanProblem, join_path};

const FOLDERS_AT_ONCE: usize = 16;

struct Folder {
    path: String,
    /// The ids from the base folder down to this one.
    lineage: Vec<String>,
}

type Contents = Vec<(Vec<u16>, Attributes)>;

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
    let top = Folder { path: String::new(), lineage: vec![root.id.clone()] };
    let listing = Listing { root, entries: Vec::new(), problems: Vec::new() };
    let mut scan = Scan { listing, waiting: Vec::new(), descend };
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
            Some((folder, Ok(contents))) => scan.add(&folder, contents)?,
            Some((_, Err(error))) if error.ends_run() => return Err(error),
            Some((folder, Err(error))) => {
                scan.listing.problems.push(ScanProblem { path: folder.path, error });
            }
            None => return Ok(scan.finish()),
        }
    }
}

async fn list(share: Arc<Share>, folder: Folder) -> (Folder, Result<Contents, SourceError>) {
    let contents = async {
        let access = FileAccessMask::FILE_READ_DATA;
        let handle = Handle::open(&share, &folder.path, access, SHARE_ALL).await?;
        let contents = handle.list().await?;
        handle.close().await?;
        Ok::<_, SourceError>(contents)
    };
    let contents = contents.await;
    (folder, contents)
}

struct Scan<'a> {
    listing: Listing,
    waiting: Vec<Folder>,
    descend: Descend<'a>,
}

impl Scan<'_> {
    fn add(&mut self, folder: &Folder, contents: Contents) -> Result<(), SourceError> {
        if self.listing.entries.len() + self.listing.problems.len() + contents.len() > ITEMS_MAX {
            return Err(SourceError::too_many_items());
        }
        for (units, attributes) in contents {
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
                continue;
            }
            let entry = attributes.entry(join_path(&folder.path, &name));
            let is_excluded = attributes.is_folder() && !(self.descend)(&entry);
            if !is_excluded && let Some(error) = obstacle(folder, &entry, &attributes) {
                self.listing.problems.push(ScanProblem { path: entry.path, error });
                continue;
            }
            if attributes.is_folder() && !is_excluded {
                let mut lineage = folder.lineage.clone();
                lineage.push(entry.id.clone());
                self.waiting.push(Folder { path: entry.path.clone(), lineage });
            }
            self.listing.entries.push(entry);
        }
        Ok(())
    }

    fn finish(self) -> Listing {
        let mut listing = self.listing;
        listing.entries.sort_unstable_by(|a, b| a.path.cmp(&b.path));
        // A folder that changes while it is listed can return a name twice.
        listing.entries.dedup_by(|a, b| a.path == b.path);
        listing.problems.sort_unstable_by(|a, b| a.path.cmp(&b.path));
        // Hard links share an index.
        let mut ids = BTreeSet::from([listing.root.id.clone()]);
        for entry in &mut listing.entries {
            if !ids.insert(entry.id.clone()) {
                entry.id = path_id(&entry.path);
            }
        }
        listing
    }
}

/// Returns why an item cannot be synchronized.
fn obstacle(parent: &Folder, entry: &Entry, attributes: &Attributes) -> Option<SourceError> {
    // Samba presents a symbolic link as its target, so a loop shows only in the ids.
    if attributes.is_link() || (attributes.is_folder() && parent.lineage.contains(&entry.id)) {
        Some(status::link())
    } else if attributes.is_archived() {
        let message = "the file is offline, and reading it would recall it from archive storage";
        Some(SourceError::new(ErrorKind::Other, message))
    } else {
        (parent.lineage.len() > DEPTH_MAX).then(SourceError::too_deep)
    }
}
