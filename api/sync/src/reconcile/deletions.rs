//! One more look before something is deleted on the server.
//!
//! A plan is made before its first step is done, and uploads may take hours. So deletions are
//! judged again just before they are sent: what colleagues did meanwhile is asked for, and the
//! place here is looked at. What is not as it was planned is left to the next round, which plans
//! with what is so then.

use std::collections::BTreeMap;

use api_sync_core::{Local, Remote, Step};

use crate::failure::{Exit, Failure};
use crate::local::disk;
use crate::reconcile::execute::Executor;
use crate::reconcile::sync::Round;
use crate::transfer::engine::TransferError;

/// Those of the deletions that would be planned now, too.
pub(crate) async fn confirmed(executor: &mut Executor<'_>, steps: &[Step]) -> Vec<Step> {
    let now = match executor.feed.catch_up(&executor.engine.client).await {
        Ok(()) => Ok(executor.feed.tree()),
        Err(error) => Err(error),
    };
    let mut kept = Vec::with_capacity(steps.len());
    for step in steps {
        let Step::DeleteRemote { path, id, .. } = step else { continue };
        if !executor.pair.accept_deletions && is_stuck(executor, path) {
            let text = format!(
                "{path} stays on the server, for something new of the same name could not be sent; \
                 --once --accept-deletions deletes it"
            );
            // It may come in the next round.
            executor.done.overtaken.push((path.clone(), Failure::new(Exit::Failed, text)));
            continue;
        }
        let is_as_planned = match &now {
            Ok(now) => stands(now, &executor.round, path, id),
            // The next round meets the same, and says so.
            Err(_) => false,
        };
        if !is_as_planned {
            executor.fail(path, TransferError::ChangedThere(path.clone()));
        } else if came_back(executor, path) {
            executor.fail(path, TransferError::ChangedHere(path.clone()));
        } else {
            kept.push(step.clone());
        }
    }
    kept
}

/// Whether it, or something in it, may be what was refused at another place: then the server has
/// the only copy that others can reach.
fn is_stuck(executor: &Executor<'_>, path: &str) -> bool {
    let below = executor.round.trees.remote.range(format!("{path}/")..format!("{path}0"));
    below.map(|(at, _)| at.as_str()).chain([path]).any(|at| executor.engine.is_stuck(at))
}

/// Whether the thing is where it was, and has in it what it had and nothing else. What was left
/// out of the plan counts as something else, and so does what was to be moved out and was not.
fn stands(now: &BTreeMap<String, Remote>, round: &Round, path: &str, id: &str) -> bool {
    if now.get(path).is_none_or(|remote| remote.id() != id) {
        // What is gone already need not be kept from going.
        return now.values().all(|remote| remote.id() != id);
    }
    let below = now.range(format!("{path}/")..format!("{path}0")).chain(now.get_key_value(path));
    below.into_iter().all(|(at, remote)| match (remote, round.trees.remote.get(at)) {
        _ if round.moving.contains(remote.id()) => false,
        (Remote::Folder(id), Some(Remote::Folder(was))) => id == was,
        (Remote::File(file), Some(Remote::File(was))) => {
            file.id == was.id && file.version_id == was.version_id
        }
        (_, _) => false,
    })
}

/// Whether something has the name here again that had gone when the folder was looked at.
fn came_back(executor: &Executor<'_>, path: &str) -> bool {
    let seen = executor.round.scan.tree.get(path);
    match disk::look(&executor.disk(path)) {
        Ok(None) => false,
        Ok(Some(disk::Kind::Folder { .. })) => !matches!(seen, Some(Local::Folder(_))),
        Ok(Some(disk::Kind::File { .. })) => !matches!(seen, Some(Local::File(_))),
        // What cannot be seen may be there.
        Ok(Some(disk::Kind::Other)) | Err(_) => true,
    }
}
