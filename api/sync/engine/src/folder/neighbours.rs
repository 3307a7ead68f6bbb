//! Keeps a shared item at one path on a device.
//!
//! The folder that has the item first keeps it. A second folder for it is refused, and a folder
//! that comes to contain it leaves it out.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use api_client::Client;

use crate::failure::{Cause, Failure};
use crate::folder::open::SyncedFolder;
use crate::folder::registry::{Record, Registry};
use crate::folder::target::Target;
use crate::folder::{check, claim};
use crate::local::filter::Selection;
use crate::remote::items;
use crate::state::{State, status};

/// The item's path in each synced root that would contain it, by the root's id. That of a share's
/// root is empty.
pub(super) type Containers = BTreeMap<String, PathBuf>;

/// Returns nothing unless the target is a shared item.
pub(super) async fn containers(client: &Client, target: &Target) -> Result<Containers, Failure> {
    if !target.is_shared {
        return Ok(Containers::new());
    }
    let item = client.item(&target.folder_id).await?;
    let mut found = Containers::from([(target.folder_id.clone(), PathBuf::new())]);
    let (mut path, mut is_at_top) = (PathBuf::from(item.name()), items::parent_id(&item).is_none());
    for folder in items::readable_ancestors(client, &item).await? {
        found.insert(folder.id, path.clone());
        (path, is_at_top) = (Path::new(&folder.name).join(path), folder.parent_id.is_none());
    }
    if is_at_top && items::if_readable(client.share(&target.share_id).await)?.is_some() {
        found.insert(String::new(), path);
    }
    Ok(found)
}

/// Records without owners, as of earlier releases, may be of any account.
fn is_same_account(a: &Record, b: &Record) -> bool {
    a.owners.is_empty() || b.owners.is_empty() || a.owners.iter().any(|it| b.owners.contains(it))
}

/// Refuses a new folder for a shared item that another folder syncs.
pub(super) fn refuse_second_path(
    registry: &Registry,
    new: &Record,
    containers: &Containers,
) -> Result<(), Failure> {
    let host = &registry.host;
    for other in registry.active().filter(|it| is_same_account(it, new)) {
        let Some((id, root)) = other.folder_id.as_ref().zip(other.root()) else { continue };
        let Some(path) = containers.get(id) else { continue };
        if (id.is_empty() && other.share_id != new.share_id) || !other.is_in_place(host) {
            continue;
        }
        let status = status::read(host, &registry.file(&other.id, "json")).unwrap_or_default();
        let selection = Selection::new(&status.exclude, &status.select).unwrap_or_default();
        if check::takes(host, root, &selection, path) {
            let (place, path) = (new.place.clone(), root.iter().chain(path).collect());
            return Err(Cause::SyncedElsewhere { place, path }.into());
        }
    }
    Ok(())
}

/// Returns the other folders that hold a shared item, by the item's id.
pub(super) fn find(
    registry: &Registry,
    own: &Record,
    state: &State,
) -> Result<BTreeMap<String, PathBuf>, Failure> {
    let (host, mut found) = (&registry.host, BTreeMap::new());
    let is_neighbour = |it: &&Record| {
        it.is_shared && it.id != own.id && own.file_name.is_none() && is_same_account(it, own)
    };
    for other in registry.active().filter(is_neighbour) {
        let Some((id, root)) = other.folder_id.as_ref().zip(other.root()) else { continue };
        let root = if other.is_in_place(host) {
            Some(root.to_owned())
        } else if state.filters()?.elsewhere.contains(id) {
            // It may have been moved since it was last opened. Inside this folder it is not synced.
            let is_apart = |path: &PathBuf| own.root().is_none_or(|own| !path.starts_with(own));
            claim::original(host, other, root).filter(is_apart)
        } else {
            None
        };
        found.extend(root.map(|root| (id.clone(), root)));
    }
    Ok(found)
}

impl SyncedFolder {
    /// Looks for folders that were added or removed since the last round.
    pub(super) fn refresh_neighbours(&mut self) {
        let record = self.lock_record().clone();
        match Registry::lock(&self.pair.host).and_then(|all| find(&all, &record, &self.state)) {
            Ok(found) => self.pair.memory.neighbours = found,
            Err(failure) => tracing::debug!(reason = failure.line(), "cannot list synced folders"),
        }
    }
}
