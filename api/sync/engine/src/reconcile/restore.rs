//! Takes deleted items out of the server's trash when a local edit needs them.
//!
//! Restored, they keep their ids, versions, links and permissions.

use std::collections::{BTreeMap, BTreeSet};

use api_client::{CallError, Client};
use api_sync_core::{Base, Step, Trees, split};
use api_types::v1::error::ErrorCode;
use api_types::v1::folders::FolderQuery;
use api_types::v1::{Item, ItemType};

/// Restores the folders that the plan would create again, each at most once per `tried`, and
/// deletes what the plan does not need from them. Returns whether the plan is now outdated.
pub(super) async fn needed_folders(
    client: &Client,
    trees: &Trees,
    steps: &[Step],
    tried: &mut BTreeSet<String>,
) -> Result<bool, CallError> {
    let (mut folders, mut needed) = (BTreeMap::new(), BTreeSet::new());
    for step in steps {
        let id = trees.base.get(step.path()).map(Base::id).filter(|id| !id.is_empty());
        match (step, id) {
            (Step::MakeRemoteFolder { path }, Some(id)) => drop(folders.insert(path.as_str(), id)),
            (Step::Upload { .. }, Some(_)) => {}
            _ => continue,
        }
        needed.extend(id);
    }
    let mut has_restored = false;
    for (path, id) in &folders {
        // A folder inside another of these comes back with that one, or in the next pass.
        if folders.contains_key(split(path).0) || !tried.insert((*id).to_owned()) {
            continue;
        }
        let restored = match client.folder(id, &FolderQuery::default()).await {
            Err(error) if error.code() == Some(ErrorCode::Trashed) => {
                client.restore_item(ItemType::Folder, id).await.map(Some)
            }
            other => other.map(|_| None),
        };
        match restored {
            Ok(Some(Item::Folder(folder))) => {
                has_restored = true;
                delete_unneeded(client, &folder.share_id, id, &needed).await?;
            }
            Ok(_) => {}
            Err(error) if error.is_transient() => return Err(error),
            Err(error) => tracing::debug!(%error, path, "the folder is created as a new one"),
        }
    }
    Ok(has_restored)
}

/// Moves everything below a restored folder back to the trash, except the `needed` items.
async fn delete_unneeded(
    client: &Client,
    share_id: &str,
    folder_id: &str,
    needed: &BTreeSet<&str>,
) -> Result<(), CallError> {
    let mut folders = vec![folder_id.to_owned()];
    while let Some(folder) = folders.pop() {
        for child in client.all_children(share_id, &folder).await? {
            let kind = match child {
                Item::File(_) => ItemType::File,
                Item::Folder(_) => ItemType::Folder,
            };
            if needed.contains(child.id()) {
                folders.extend((kind == ItemType::Folder).then(|| child.id().to_owned()));
                continue;
            }
            match client.delete_item(kind, child.id(), false).await {
                Err(error) if error.is_transient() => return Err(error),
                Err(error) => tracing::debug!(%error, id = child.id(), "an item stays restored"),
                Ok(()) => {}
            }
        }
    }
    Ok(())
}

/// Restores the files that the plan would upload as new ones, each at most once per `tried`.
/// Returns whether any was restored, which makes the plan outdated.
pub(super) async fn edited_files(
    client: &Client,
    trees: &Trees,
    steps: &[Step],
    tried: &mut BTreeSet<String>,
) -> Result<bool, CallError> {
    let mut has_restored = false;
    for step in steps {
        let Step::Upload { path, replaces: None, .. } = step else { continue };
        let Some(Base::File(was)) = trees.base.get(path) else { continue };
        // Without its folder, the file would be restored to the share's root.
        let folder = split(path).0;
        let has_folder = folder.is_empty() || trees.remote.contains_key(folder);
        if !has_folder || was.id.is_empty() || !tried.insert(was.id.clone()) {
            continue;
        }
        has_restored |= file(client, &was.id).await?;
    }
    Ok(has_restored)
}

/// Restores a file if it is in the trash. Returns whether it was restored.
pub(super) async fn file(client: &Client, id: &str) -> Result<bool, CallError> {
    let restored = match client.file(id).await {
        Err(error) if error.code() == Some(ErrorCode::Trashed) => {
            client.restore_item(ItemType::File, id).await.map(|_| true)
        }
        other => other.map(|_| false),
    };
    match restored {
        Err(error) if !error.is_transient() => {
            tracing::debug!(%error, id, "the edit is uploaded as a new file");
            Ok(false)
        }
        other => other,
    }
}
