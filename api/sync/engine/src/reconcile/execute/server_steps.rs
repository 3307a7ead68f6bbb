//! Sends steps on the server's tree in batches: new folders, moves and deletions.

use std::collections::{BTreeMap, BTreeSet};

use api_sync_core::{Remote, Step, rename, split};
use api_types::v1::conflicts::Strategy;
use api_types::v1::error::ErrorCode;
use api_types::v1::sync::{ApplyChange, ApplyResult, ApplyStatus, ApplyType};
use api_types::v1::{Item, ItemType};

use crate::failure::Failure;
use crate::reconcile::execute::Executor;
use crate::reconcile::execute::declare;
use crate::transfer::engine::TransferError;

/// The item as it is after the step, where the server shows it.
type StepResult = Result<Option<Item>, TransferError>;

/// Sends one batch and returns each step's result. Moves that lost a name must not share a batch
/// with other steps.
pub(crate) async fn send(
    executor: &mut Executor<'_>,
    steps: &[Step],
) -> Result<Vec<StepResult>, Failure> {
    // A declaration needs the id of its folder, so the steps before it are sent first.
    let writes = &executor.round.origins.writes;
    let origins = |step: &Step| match step {
        Step::MakeRemoteFolder { path } => Some((path.clone(), writes.get(path)?.clone())),
        _ => None,
    };
    let parts = steps.chunk_by(|_, next| origins(next).is_none());
    let parts: Vec<_> = parts.map(|part| (origins(&part[0]), part)).collect();
    let mut results = Vec::with_capacity(steps.len());
    for (origins, part) in parts {
        let refused = declare::send(executor, origins.into_iter().collect()).await?;
        let rest = &part[refused.len()..];
        results.extend(refused.into_values().map(Err));
        results.extend(apply(executor, rest).await?);
    }
    Ok(results)
}

async fn apply(executor: &mut Executor<'_>, steps: &[Step]) -> Result<Vec<StepResult>, Failure> {
    let (mut made, mut changes, mut intents) = (BTreeMap::new(), Vec::new(), BTreeMap::new());
    for (at, step) in steps.iter().enumerate() {
        let Some(change) = change(executor, &made, at, step) else { continue };
        intents.extend(executor.remote_intent(step).map(|intent| (at, intent)));
        changes.push(change);
        match step {
            Step::MakeRemoteFolder { path } => drop(made.insert(path.as_str(), at.to_string())),
            // Later steps name their folders by the paths that this one leaves.
            Step::MoveRemote { from, to, .. } => {
                rename(&mut executor.round.trees.remote, from, to);
            }
            _ => {}
        }
    }
    // A share's own strategy would duplicate a folder, or delete what was edited meanwhile. The
    // next pass sees such a race and keeps both sides.
    let keeps_both = matches!(steps.first(), Some(Step::MoveRemote { wanted: Some(_), .. }));
    let strategy = if keeps_both { Strategy::KeepBoth } else { Strategy::ServerWins };
    let mut answers = BTreeMap::new();
    executor.store_intents(intents.values().cloned().collect()).await?;
    if !changes.is_empty() {
        let results =
            executor.pair.device.apply(&executor.engine.client, strategy, changes).await?;
        answers.extend(results.into_iter().map(|result| (result.client_ref.clone(), result)));
    }
    executor.engine.progress.tick();
    let folders = executor.round.trees.remote.values().filter(|_| !made.is_empty());
    let known: BTreeSet<String> =
        folders.filter(|there| there.is_folder()).map(|there| there.id().to_owned()).collect();
    let mut results = Vec::with_capacity(steps.len());
    for (at, step) in steps.iter().enumerate() {
        let needs_folder = !matches!(step, Step::DeleteRemote { .. });
        let lacks_folder =
            needs_folder && !made.is_empty() && executor.above(step.path()).is_none();
        results.push(match answers.remove(&at.to_string()).filter(|_| !lacks_folder) {
            Some(answer) => take(executor, step, answer, &known),
            None => Err(TransferError::NoFolder(step.path().to_owned())),
        });
    }
    // A pass of moves keeps them open until its end.
    if intents.extract_if(.., |at, _| results[*at].is_err()).count() > 0 {
        executor.revise_intents(intents.into_values().collect());
    }
    Ok(results)
}

/// The step as a change; `None` if its folder could not be created.
fn change(
    executor: &Executor<'_>,
    made: &BTreeMap<&str, String>,
    at: usize,
    step: &Step,
) -> Option<ApplyChange> {
    let kind = |is_folder: bool| if is_folder { ItemType::Folder } else { ItemType::File };
    let (folder, name) = split(step.path());
    let mut change = ApplyChange {
        client_ref: at.to_string(),
        resource_type: ItemType::Folder,
        resource_id: None,
        change_type: ApplyType::Created,
        parent_id: None,
        parent_ref: None,
        name: Some(name.to_owned()),
        base_version_id: None,
        upload_session_id: None,
        client_modified_at: None,
        executable: None,
    };
    match step {
        Step::MoveRemote { from, id, is_folder, wanted, .. } => {
            (change.resource_type, change.resource_id) = (kind(*is_folder), Some(id.clone()));
            // The server finds that name taken, records the conflict, and chooses another.
            if let Some(wanted) = wanted {
                change.name = Some(split(wanted).1.to_owned());
            }
            if split(from).0 == folder {
                change.change_type = ApplyType::Renamed;
                return Some(change);
            }
            change.change_type = ApplyType::Moved;
        }
        Step::DeleteRemote { id, is_folder, version_id, .. } => {
            (change.resource_type, change.resource_id) = (kind(*is_folder), Some(id.clone()));
            (change.change_type, change.name) = (ApplyType::Deleted, None);
            change.base_version_id.clone_from(version_id);
            return Some(change);
        }
        _ => {}
    }
    match made.get(folder) {
        Some(reference) => change.parent_ref = Some(reference.clone()),
        None => change.parent_id = Some(executor.above(step.path())?),
    }
    Some(change)
}

/// `known` has the ids of the folders that were on the server before the batch.
fn take(
    executor: &mut Executor<'_>,
    step: &Step,
    result: ApplyResult,
    known: &BTreeSet<String>,
) -> StepResult {
    let path = step.path().to_owned();
    let code = result.error.as_ref().map(|error| error.code);
    let is_gone = matches!(code, Some(ErrorCode::NotFound | ErrorCode::Trashed));
    // The server says the same of an item that it hides, or has in another share. If that happened
    // to the entire synced folder, the deletion must be sent again later.
    let is_unseen = is_gone || (result.status == ApplyStatus::Applied && result.resource.is_none());
    if is_unseen && executor.pair.folder_id.is_some() && matches!(step, Step::DeleteRemote { .. }) {
        return Err(TransferError::ChangedRemotely(path));
    }
    match (result.status, step) {
        (ApplyStatus::Applied, _)
        | (ApplyStatus::Conflict, Step::MoveRemote { wanted: Some(_), .. }) => {}
        (ApplyStatus::Rejected, Step::DeleteRemote { .. }) if is_gone => return Ok(None),
        (ApplyStatus::Rejected, _) if !is_gone => {
            return Err(TransferError::of_item(&path, result.error));
        }
        (ApplyStatus::Conflict, Step::MoveRemote { .. } | Step::MakeRemoteFolder { .. }) => {
            return Err(TransferError::NameTaken(path));
        }
        (_, _) => return Err(TransferError::ChangedRemotely(path)),
    }
    match (step, &result.resource) {
        (Step::MakeRemoteFolder { .. }, Some(Item::Folder(folder))) => {
            // Another device has just renamed a folder to this name.
            if known.contains(&folder.id) {
                return Err(TransferError::ChangedRemotely(path));
            }
            executor.round.trees.remote.insert(path, Remote::Folder(folder.id.clone()));
            executor.transfers.note_created(&folder.id);
        }
        (Step::MakeRemoteFolder { .. }, _) => return Err(TransferError::Unreadable(path)),
        (_, _) => {}
    }
    executor.engine.did(step);
    if let (Some(item), false) = (&result.resource, matches!(step, Step::DeleteRemote { .. })) {
        executor.feed.record_own_change(item.clone());
    }
    Ok(result.resource)
}
