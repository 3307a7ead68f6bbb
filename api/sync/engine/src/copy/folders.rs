//! Finds the folders of a recursive upload with one snapshot, and creates missing ones in batches.

use std::collections::BTreeMap;

use api_client::{CallError, Client};
use api_sync_core::Local;
use api_types::v1::conflicts::Strategy;
use api_types::v1::error::{ErrorCode, ItemError};
use api_types::v1::folders::ROOT;
use api_types::v1::reason::Reason;
use api_types::v1::sync::{
    Applied, Apply, ApplyChange, ApplyResult, ApplyStatus, ApplyType, RegisterDevice, SnapshotLine,
    SnapshotQuery,
};
use api_types::v1::{Item, ItemType};
use node_base::NameKey;
use node_base::limits::BATCH_ITEMS_MAX;

use crate::failure::{Exit, Failure};
use crate::place::{Place, create_folder};
use crate::transfer::engine::{Engine, TransferError};

/// All machines share this device id. Some get a new host name at each start, and the server limits
/// the devices per user.
const DEVICE: &str = "dev_scaidrive-put";

/// A folder's children by normalized name.
pub(super) type Listed = BTreeMap<Option<NameKey>, Item>;

/// Returns a path's folder and name. The root is the empty path.
pub(super) fn split(path: &str) -> (&str, &str) {
    path.rsplit_once('/').unwrap_or(("", path))
}

/// Returns all remote items below a folder, by parent id.
pub(super) async fn all_below(
    engine: &Engine,
    place: &Place,
    folder: &str,
) -> Result<BTreeMap<String, Listed>, Failure> {
    let (share_id, folder_id) = (place.share.id.clone(), Some(folder.to_owned()));
    let mut lines = engine.client.snapshot(&SnapshotQuery { share_id, folder_id }).await?;
    let mut below: BTreeMap<String, Listed> = BTreeMap::new();
    while let Some(line) = lines.next().await? {
        let SnapshotLine::Item(item) = line else { continue };
        let parent = match &item {
            Item::File(file) => file.folder_id.clone(),
            Item::Folder(folder) => folder.parent_id.clone(),
        };
        let parent = parent.unwrap_or_else(|| ROOT.to_owned());
        below.entry(parent).or_default().insert(place.key(item.name()), item);
    }
    Ok(below)
}

/// Returns the remote ids of a tree's folders by local path, creating those that are missing. A
/// folder that cannot be created is added to `problems`, and its subtree is skipped.
pub(super) async fn place_folders(
    engine: &Engine,
    place: &Place,
    root: String,
    tree: &BTreeMap<String, Local>,
    remote: &BTreeMap<String, Listed>,
    problems: &mut BTreeMap<String, Failure>,
) -> Result<BTreeMap<String, String>, Failure> {
    let mut folders = BTreeMap::from([(String::new(), root)]);
    // Sorted, for the binary search and so that parents come first.
    let mut missing: Vec<&str> = Vec::new();
    for (path, local) in tree {
        let (above, name) = split(path);
        let is_placed = folders.contains_key(above) || missing.binary_search(&above).is_ok();
        if !is_placed || matches!(local, Local::File(_)) {
            continue;
        }
        let key = place.key(name);
        match folders.get(above).and_then(|id| remote.get(id)).and_then(|items| items.get(&key)) {
            Some(Item::Folder(known)) => drop(folders.insert(path.clone(), known.id.clone())),
            Some(Item::File(_)) => {
                let text = format!("{}/{path} is a file, not a folder", place.shown());
                problems.insert(path.clone(), Failure::new(Exit::Conflict, text));
            }
            None => missing.push(path),
        }
    }
    for batch in missing.chunks(BATCH_ITEMS_MAX) {
        let changes = (0..batch.len()).filter_map(|at| creation(&folders, batch, at)).collect();
        // The share's own strategy could create the folder under another name.
        let applied = apply(&engine.client, &place.share.id, Strategy::ServerWins, changes).await?;
        for result in applied.results {
            let at: Option<usize> = result.client_ref.parse().ok();
            let Some(path) = at.and_then(|at| batch.get(at)).copied() else { continue };
            // The failure of its parent is reported already.
            if !folders.contains_key(split(path).0) {
                continue;
            }
            match created_item(path, result) {
                Ok(item) => drop(folders.insert(path.to_owned(), item.id().to_owned())),
                Err(failure) if failure.exit == Exit::Unavailable => return Err(failure),
                Err(failure) => drop(problems.insert(path.to_owned(), failure.with_subject(path))),
            }
        }
    }
    Ok(folders)
}

/// Like [`place_folders`], below a folder that the user cannot read. It takes one request for each
/// folder, because a batch does not return the ids of hidden items.
pub(super) async fn place_hidden_folders(
    engine: &Engine,
    place: &Place,
    root: String,
    tree: &BTreeMap<String, Local>,
    problems: &mut BTreeMap<String, Failure>,
) -> Result<BTreeMap<String, String>, Failure> {
    let mut folders = BTreeMap::from([(String::new(), root)]);
    for (path, _) in tree.iter().filter(|(_, local)| !matches!(local, Local::File(_))) {
        let (above, name) = split(path);
        let Some(parent) = folders.get(above).cloned() else { continue };
        match create_folder(&engine.client, &place.join(path), &parent, name).await {
            Ok((id, _)) => drop(folders.insert(path.clone(), id)),
            Err(failure) if failure.exit == Exit::Unavailable => return Err(failure),
            Err(failure) => drop(problems.insert(path.clone(), failure)),
        }
    }
    Ok(folders)
}

/// Returns the change that creates a folder, if its parent exists or is earlier in the batch.
fn creation(folders: &BTreeMap<String, String>, batch: &[&str], at: usize) -> Option<ApplyChange> {
    let (above, name) = split(batch[at]);
    let parent_id = folders.get(above).cloned();
    let parent_ref = batch.binary_search(&above).ok().map(|above| above.to_string());
    if parent_id.is_none() && parent_ref.is_none() {
        return None;
    }
    Some(ApplyChange {
        client_ref: at.to_string(),
        resource_type: ItemType::Folder,
        resource_id: None,
        change_type: ApplyType::Created,
        parent_id,
        parent_ref,
        name: Some(name.to_owned()),
        base_version_id: None,
        upload_session_id: None,
        client_modified_at: None,
        executable: None,
    })
}

/// Applies changes, and registers the device if the server does not know it yet.
pub async fn apply(
    client: &Client,
    share_id: &str,
    strategy: Strategy,
    changes: Vec<ApplyChange>,
) -> Result<Applied, CallError> {
    let apply = Apply {
        device_id: DEVICE.to_owned(),
        share_id: share_id.to_owned(),
        conflict_resolution: Some(strategy),
        changes,
    };
    match client.apply(&apply).await {
        Err(error) if error.status() == Some(404) => {
            let device = RegisterDevice {
                device_id: DEVICE.to_owned(),
                device_name: "scaidrive put".to_owned(),
                platform: None,
                client_version: None,
            };
            client.register_device(&device).await?;
            client.apply(&apply).await
        }
        other => other,
    }
}

/// Returns the item that a change has created.
pub fn created_item(path: &str, result: ApplyResult) -> Result<Item, Failure> {
    match (result.status, result.resource) {
        (ApplyStatus::Applied, Some(item)) => Ok(item),
        (ApplyStatus::Applied, None) => Err(TransferError::Unreadable(path.to_owned()).into()),
        (ApplyStatus::Conflict | ApplyStatus::Rejected, _) => {
            Err(result.error.map_or_else(name_taken, Failure::refused))
        }
    }
}

fn name_taken() -> Failure {
    let detail = "An item with this name already exists.".to_owned();
    Failure::refused(ItemError::new(ErrorCode::NameConflict, detail, Reason::default()))
}
