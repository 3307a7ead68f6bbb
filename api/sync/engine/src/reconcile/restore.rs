//! Takes deleted items out of the server's trash when a local edit needs them.
//!
//! Restored, they keep their ids, versions, links and permissions. The server refuses those that a
//! moved folder has left behind, which would take the edit to its old readers. They are created
//! again instead.

use std::collections::{BTreeMap, BTreeSet};

use api_client::{CallError, Client};
use api_sync_core::{Base, Step, Trees, split};
use api_types::v1::error::ErrorCode;
use api_types::v1::folders::FolderQuery;
use api_types::v1::sync::{ChangeType, ChangesQuery};
use api_types::v1::{Item, ItemType};

use crate::failure::{Failure, is_outage};
use crate::state::intents::{FolderRestore, Intent};
use crate::state::{Edit, State};
use crate::transfer::engine::Engine;

/// Restores the folders that the plan would create again, each at most once per `tried`, and
/// deletes what the plan does not need from them. Returns whether the plan is now outdated.
pub(super) async fn needed_folders(
    engine: &Engine,
    state: &State,
    trees: &Trees,
    steps: &[Step],
    tried: &mut BTreeSet<String>,
) -> Result<bool, Failure> {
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
    folders_for(engine, state, &folders, &needed, tried).await
}

/// Restores the items at these base paths, except those whose folder has yet to come back.
/// Returns whether the plan is now outdated.
pub(super) async fn items(
    engine: &Engine,
    state: &State,
    trees: &Trees,
    paths: &BTreeSet<&str>,
    tried: &mut BTreeSet<String>,
) -> Result<bool, Failure> {
    let items = paths.iter().map(|path| (*path, trees.base[*path].id()));
    let needed = items.clone().map(|it| it.1).collect();
    let (folders, files): (BTreeMap<_, _>, _) = items.partition(|it| trees.base[it.0].is_folder());
    let mut has_restored = folders_for(engine, state, &folders, &needed, tried).await?;
    for (path, id) in files {
        if !folders.contains_key(split(path).0) && tried.insert(id.to_owned()) {
            has_restored |= file(&engine.client, id).await?;
        }
    }
    Ok(has_restored)
}

/// Restores `folders`, which has ids by path, with only the `needed` ids in them.
async fn folders_for(
    engine: &Engine,
    state: &State,
    folders: &BTreeMap<&str, &str>,
    needed: &BTreeSet<&str>,
    tried: &mut BTreeSet<String>,
) -> Result<bool, Failure> {
    let mut has_restored = false;
    for (path, id) in folders {
        // A folder inside another of these comes back with that one, or in the next pass.
        if folders.contains_key(split(path).0) || !tried.insert((*id).to_owned()) {
            continue;
        }
        match engine.client.folder(id, &FolderQuery::default()).await {
            Err(error) if error.code() == Some(ErrorCode::Trashed) => {}
            Err(error) if is_outage(&error) => return Err(error.into()),
            // A colleague may have just restored it.
            found => {
                has_restored |= found.is_ok();
                continue;
            }
        }
        let restore = FolderRestore {
            id: (*id).to_owned(),
            idempotency_key: format!("{:032x}", engine.world.random()),
            needed: needed.iter().map(|id| (*id).to_owned()).collect(),
            cursor: state.cursor()?,
        };
        let (key, now) = (state.new_intent_key(), engine.world.wall().millis());
        state.write(&[Edit::intents(key, now, vec![Intent::Restore(restore.clone())])])?;
        complete(&engine.client, &restore).await?;
        state.write(&[Edit::close_intents(key)])?;
        has_restored = true;
    }
    Ok(has_restored)
}

/// Restores a folder for its needed items. A repetition only finishes what the first call began.
/// Returns `false` if the server refuses, for example because someone else has restored it.
pub(super) async fn complete(client: &Client, restore: &FolderRestore) -> Result<bool, CallError> {
    let run = async {
        let FolderRestore { id, idempotency_key, .. } = restore;
        let key = Some(idempotency_key.as_str());
        match client.restore_unless_left_behind(ItemType::Folder, id, key).await? {
            Item::Folder(folder) => delete_unneeded(client, &folder.share_id, restore).await,
            Item::File(_) => Ok(()),
        }
    };
    match Box::pin(run).await {
        Err(error) if !is_outage(&error) && error.status() != Some(401) => {
            tracing::debug!(%error, id = restore.id, "cannot restore the folder");
            Ok(false)
        }
        other => other.map(|()| true),
    }
}

/// The items that colleagues have worked on since a restore.
#[derive(Default)]
struct UsedItems {
    cursor: Option<String>,
    reads_from_start: bool,
    ids: BTreeSet<String>,
    /// The ids and paths of the folders above them.
    folders: BTreeSet<String>,
}

impl UsedItems {
    async fn update(
        &mut self,
        client: &Client,
        share_id: &str,
        folder_id: &str,
    ) -> Result<(), CallError> {
        loop {
            let (cursor, share_id) = (self.cursor.take(), Some(share_id.to_owned()));
            let query = ChangesQuery { cursor, share_id, ..ChangesQuery::default() };
            let page = match client.changes(&query).await {
                // The folder was moved to another share before it was deleted.
                Err(error) if error.status() == Some(422) && !self.reads_from_start => {
                    self.reads_from_start = true;
                    continue;
                }
                other => other?,
            };
            self.cursor = Some(page.cursor);
            for row in page.changes.into_iter().filter(|it| it.change_type != ChangeType::Deleted) {
                if self.reads_from_start
                    && row.resource_id == folder_id
                    && row.change_type == ChangeType::Restored
                {
                    self.ids.clear();
                    self.folders.clear();
                }
                let path = row.new_path.unwrap_or_default();
                self.folders.extend(path.match_indices('/').map(|(end, _)| path[..end].to_owned()));
                self.folders.extend(row.parent_id);
                self.ids.insert(row.resource_id);
            }
            if !page.has_more {
                return Ok(());
            }
        }
    }
}

/// Moves everything below a restored folder back to the trash, unless it is needed or in use.
async fn delete_unneeded(
    client: &Client,
    share_id: &str,
    restore: &FolderRestore,
) -> Result<(), CallError> {
    let needed: BTreeSet<&str> = restore.needed.iter().map(String::as_str).collect();
    let mut used = UsedItems { cursor: restore.cursor.clone(), ..UsedItems::default() };
    let mut folders = vec![restore.id.clone()];
    while let Some(folder) = folders.pop() {
        for child in client.all_children(share_id, &folder).await? {
            let kind = match child {
                Item::File(_) => ItemType::File,
                Item::Folder(_) => ItemType::Folder,
            };
            used.update(client, share_id, &restore.id).await?;
            if used.ids.contains(child.id()) {
                continue;
            }
            let is_above_used = matches!(&child, Item::Folder(it)
                if used.folders.contains(&it.id) || used.folders.contains(&it.path));
            if needed.contains(child.id()) || is_above_used {
                folders.extend((kind == ItemType::Folder).then(|| child.id().to_owned()));
                continue;
            }
            match client.delete_item(kind, child.id(), false).await {
                Err(error) if is_outage(&error) => return Err(error),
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
            client.restore_unless_left_behind(ItemType::File, id, None).await.map(|_| true)
        }
        other => other.map(|_| false),
    };
    match restored {
        Err(error) if !is_outage(&error) => {
            tracing::debug!(%error, id, "the edit is uploaded as a new file");
            Ok(false)
        }
        other => other,
    }
}
