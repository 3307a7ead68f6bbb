//! Reads what a share has or had, as far as it can concern some local files.

use std::collections::BTreeSet;

use api_client::{CallError, Client, SnapshotLines};
use api_sync_core::{
    ExistingCopy, ItemPlace, KnownItem, KnownVersion, Notes, Remote, ShareHistory, folded, split,
};
use api_types::v1::folders::ROOT;
use api_types::v1::share_history::{ShareHistoryItem, ShareHistoryLine, ShareHistoryVersion};
use node_base::FolderId;

use crate::remote::restrictions::is_unsupported;
use crate::state::{State, StateError};

/// Returns `None` if the server lacks the route.
async fn open(
    client: &Client,
    share_id: &str,
) -> Result<Option<SnapshotLines<ShareHistoryLine>>, CallError> {
    match Box::pin(client.share_history(share_id)).await {
        Err(error) if is_unsupported(&error) => Ok(None),
        other => other.map(Some),
    }
}

/// Returns whether the share has never had a file, and no folder is moved, deleted or restricted.
pub(crate) async fn is_blank(client: &Client, share_id: &str) -> Result<bool, CallError> {
    let Some(mut lines) = open(client, share_id).await? else { return Ok(true) };
    let is_plain = |it: &ShareHistoryItem| is_folder(&it.id) && !it.is_deleted && !it.is_restricted;
    while let Some(line) = lines.next().await? {
        if line.former.is_some() || !line.item.as_ref().is_none_or(is_plain) {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Keeps the folders, and the files that have or had the size or name of a file to decide on.
/// Returns `None` if the server lacks the route.
pub(crate) async fn fetch(
    client: &Client,
    share_id: &str,
    copy: &ExistingCopy,
) -> Result<Option<ShareHistory>, CallError> {
    let Some(mut lines) = open(client, share_id).await? else { return Ok(None) };
    let sizes = BTreeSet::from_iter(copy.files.values().map(|file| file.size));
    let names = BTreeSet::from_iter(copy.files.keys().map(|path| folded(split(path).1)));
    let is_wanted = |id: &str, name: &str| is_folder(id) || names.contains(&folded(name));
    let (mut history, mut renamed) = (ShareHistory::default(), BTreeSet::new());
    while let Some(line) = lines.next().await? {
        if let Some(former) = line.former.filter(|it| is_wanted(&it.id, &it.name)) {
            renamed.insert(former.id.clone());
            history.former.insert((place(former.parent_id, former.name), former.id));
        }
        let Some(item) = line.item else { continue };
        if is_wanted(&item.id, item.name.as_deref().unwrap_or_default())
            || renamed.contains(&item.id)
            || history.items.contains_key(&item.id)
            || item.versions.iter().any(|version| sizes.contains(&version.size))
        {
            history.items.insert(item.id.clone(), known_item(item));
        }
    }
    Ok(Some(history))
}

fn is_folder(id: &str) -> bool {
    id.parse::<FolderId>().is_ok()
}

fn place(folder: String, name: String) -> ItemPlace {
    ItemPlace { folder: if folder == ROOT { String::new() } else { folder }, name }
}

fn known_item(item: ShareHistoryItem) -> KnownItem {
    let version = |version: ShareHistoryVersion| KnownVersion {
        checksum: version.checksum_sha256.map(|hash| hash.0),
        size: version.size,
        id: version.id,
    };
    KnownItem {
        is_folder: is_folder(&item.id),
        place: item.parent_id.zip(item.name).map(|(folder, name)| place(folder, name)),
        is_deleted: item.is_deleted,
        is_restricted: item.is_restricted,
        versions: item.versions.into_iter().map(version).collect(),
    }
}

/// Returns the synced tree as a history without a past, for a server that lists none.
pub(crate) fn of_present(
    state: &State,
    root: &str,
    notes: &Notes,
) -> Result<ShareHistory, StateError> {
    let (nodes, mut history) = (state.view()?.nodes, ShareHistory::default());
    let mut folders = vec![root.to_owned()];
    while let Some(folder) = folders.pop() {
        for (name, remote) in nodes.children(&folder)? {
            let (id, is_folder) = (remote.id().to_owned(), remote.is_folder());
            let mut versions = Vec::new();
            match remote {
                Remote::File(file) => {
                    let (id, size, checksum) = (file.version_id, file.size, file.checksum);
                    versions.push(KnownVersion { id, size, checksum });
                }
                Remote::Folder(id) if id != root => folders.push(id),
                Remote::Folder(_) => {}
            }
            let place = Some(ItemPlace { folder: folder.clone(), name });
            let is_restricted = notes.is_restricted(&id);
            let item = KnownItem { is_folder, place, is_deleted: false, is_restricted, versions };
            history.items.insert(id, item);
        }
    }
    Ok(history)
}
