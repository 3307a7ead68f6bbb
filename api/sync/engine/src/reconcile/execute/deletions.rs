//! Rechecks each remote deletion just before it is sent.
//!
//! Uploads may delay a planned deletion for hours. So the change feed and the local path are read
//! again, and an item that has changed on either side is left to the next round.

use api_sync_core::{Local, Remote, Step, join, split};

use crate::local::disk;
use crate::reconcile::execute::Executor;
use crate::state::StateError;
use crate::transfer::engine::TransferError;

/// Returns the deletions that are still valid.
pub(crate) async fn confirmed(executor: &mut Executor<'_>, steps: &[Step]) -> Vec<Step> {
    executor.transfers.begin_pull();
    let is_current = executor.feed.catch_up(&executor.engine.client, &executor.state).await.is_ok();
    let mut kept = Vec::with_capacity(steps.len());
    for step in steps {
        let Step::DeleteRemote { path, id, .. } = step else { continue };
        // The next round meets the same error, and reports it.
        let is_as_planned = is_current && is_remote_unchanged(executor, path, id).unwrap_or(false);
        if !is_as_planned {
            executor.fail(path, TransferError::ChangedRemotely(path.clone()));
        } else if has_reappeared(executor, path) {
            executor.fail(path, TransferError::ChangedLocally(path.clone()));
        } else {
            kept.push(step.clone());
        }
    }
    kept
}

/// Whether the remote subtree is as planned. An item that the plan left out counts as a change.
fn is_remote_unchanged(executor: &Executor<'_>, path: &str, id: &str) -> Result<bool, StateError> {
    let (nodes, round) = (executor.state.view()?.nodes, &executor.round);
    // The move of a folder above it may be waiting here.
    let (folder, name) = split(path);
    let parent = round.folder_id(folder).unwrap_or(executor.pair.root_id());
    let may_have_moved = round.waiting_moves.iter().any(|it| path.starts_with(it));
    let found = match may_have_moved {
        true => nodes.find(parent, name)?,
        false => nodes.find(executor.pair.root_id(), path)?,
    };
    let Some(item) = found.filter(|it| it.id() == id) else {
        // Deleting a deleted item is harmless.
        return Ok(nodes.get(id)?.is_none());
    };
    let mut open = vec![(path.to_owned(), item)];
    while let Some((at, item)) = open.pop() {
        match (item, round.trees.remote.get(&at)) {
            (Remote::File(_), None) if round.selection.is_leftover(&at) => {}
            (Remote::File(file), Some(Remote::File(was)))
                if file.id == was.id && file.version_id == was.version_id => {}
            (Remote::Folder(id), Some(Remote::Folder(was))) if id == *was => {
                let children = nodes.children(&id)?.into_iter();
                open.extend(children.map(|(name, child)| (join(&at, &name), child)));
            }
            (_, _) => return Ok(false),
        }
    }
    Ok(true)
}

/// Whether a local item has appeared at the path since the scan.
fn has_reappeared(executor: &Executor<'_>, path: &str) -> bool {
    let seen = executor.round.scan.tree.get(path);
    match executor.pair.host.lookup(&executor.disk(path)) {
        Ok(None) => false,
        Ok(Some(disk::Kind::Folder { .. })) => !matches!(seen, Some(Local::Folder(_))),
        Ok(Some(disk::Kind::File { .. })) => !matches!(seen, Some(Local::File(_))),
        // An unreadable path may hold the item.
        Ok(Some(disk::Kind::Other)) | Err(_) => true,
    }
}
