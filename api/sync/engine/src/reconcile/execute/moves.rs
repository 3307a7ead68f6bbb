//! Executes a pass of moves.

use std::collections::BTreeSet;
use std::io::ErrorKind;

use api_sync_core::{Arrangement, Base, Inode, Step, StepSubject, folded, is_within, join, split};
use api_types::v1::Item;
use node_base::limits::BATCH_ITEMS_MAX;

use crate::failure::Failure;
use crate::host::FileType;
use crate::local::filter::IGNORE_FILE;
use crate::local::ignore_files::{BYTES_MAX, TOO_LARGE};
use crate::reconcile::execute::Executor;
use crate::reconcile::execute::server_steps;
use crate::state::Edit;
use crate::state::intents::{Intent, LocalEffect};
use crate::state::receipts::Receipt;
use crate::transfer::engine::TransferError;

/// The steps that failed, by index.
type Failed = Vec<(usize, TransferError)>;

/// Makes the moves. Unless all succeed, the base gets them from their open intents.
pub(crate) async fn run(
    mut executor: Executor<'_>,
    moves: &Arrangement,
) -> Result<Failed, Failure> {
    let Arrangement { steps, subjects, .. } = moves;
    for (step, subject) in steps.iter().zip(subjects) {
        if let Step::MakeRemoteFolder { path } = step {
            executor.new_folders.insert(path.clone(), subject.item.inode);
        }
    }
    let is_remote =
        |step: &&Step| matches!(step, Step::MoveRemote { .. } | Step::MakeRemoteFolder { .. });
    let remote = steps.iter().take_while(is_remote).count();
    let mut failed = on_server(&mut executor, &steps[..remote]).await;
    if let Ok(failed) = &mut failed
        && failed.is_empty()
    {
        let intents =
            steps.iter().zip(subjects).filter_map(|it| local_intent(&executor, it)).collect();
        executor.store_intents(intents).await?;
        *failed = locally(&mut executor, moves, remote);
    }
    executor.write().await?;
    failed
}

async fn on_server(executor: &mut Executor<'_>, steps: &[Step]) -> Result<Failed, Failure> {
    let mut failed = Vec::new();
    // A folder is created only after the moves that free its name are known to have succeeded:
    // the server answers the creation of an existing folder with that folder.
    let kind = |step: &Step| match step {
        Step::MoveRemote { wanted, .. } => Some(wanted.is_some()),
        _ => None,
    };
    let runs = steps.chunk_by(|a, b| kind(a) == kind(b));
    let batches: Vec<&[Step]> = runs.flat_map(|run| run.chunks(BATCH_ITEMS_MAX)).collect();
    let mut first = 0;
    for batch in batches {
        let results = server_steps::send(executor, batch).await?;
        for (at, (step, result)) in batch.iter().zip(results).enumerate() {
            match (result, step) {
                (Ok(item), Step::MoveRemote { to, wanted: Some(wanted), .. }) => {
                    let name = match &item {
                        Some(Item::File(file)) => file.name.as_str(),
                        Some(Item::Folder(folder)) => folder.name.as_str(),
                        None => split(to).1,
                    };
                    executor.engine.note_copy(wanted, &join(split(to).0, name));
                }
                (Ok(_), _) => {}
                (Err(error), _) => failed.push((first + at, error)),
            }
        }
        if !failed.is_empty() {
            break;
        }
        first += batch.len();
    }
    Ok(failed)
}

fn local_intent(executor: &Executor<'_>, (step, subject): (&Step, &StepSubject)) -> Option<Intent> {
    let id = Some(subject.item.id.clone()).filter(|id| !id.is_empty())?;
    let effect = match step {
        Step::MoveLocal { from, .. } => {
            LocalEffect::Move { id, inode: subject.item.inode, from: from.clone() }
        }
        Step::MakeLocalFolder { .. } => LocalEffect::Folder { id },
        _ => return None,
    };
    let mut place = executor.local_place(step.path());
    if !subject.folder.id.is_empty() {
        place.folder_id = Some(subject.folder.id.clone());
    }
    Some(Intent::Local { place, effect })
}

/// Adds the new folders to the base, so that they are recognized if they are renamed next.
fn record_folders(executor: &mut Executor<'_>) {
    for (path, inode) in std::mem::take(&mut executor.new_folders) {
        if let Some(id) = executor.round.folder_id(&path) {
            let base = Base::Folder { id: id.to_owned(), inode };
            executor.edits.push(Edit::Base { path, base, chunks: None });
        }
    }
}

fn locally(executor: &mut Executor<'_>, moves: &Arrangement, first: usize) -> Failed {
    let Arrangement { steps, subjects, .. } = moves;
    let mut failed = Vec::new();
    // Paths that a step was to fill and did not.
    let mut missed = BTreeSet::new();
    for (at, step) in steps.iter().enumerate().skip(first) {
        let from =
            if let Step::MoveLocal { from, .. } = step { from.as_str() } else { step.path() };
        if let Step::Rebase { paths } = step {
            if missed.is_empty() {
                executor.edits.push(Edit::Rebase(paths.clone()));
                record_folders(executor);
                executor.close_intents();
            }
            continue;
        }
        if is_within(&missed, from) || is_within(&missed, step.path()) {
            missed.insert(step.path().to_owned());
            continue;
        }
        executor.touch(step);
        let Err(source) = perform(executor, step, &subjects[at]) else {
            executor.engine.did(step);
            continue;
        };
        missed.insert(step.path().to_owned());
        let id = if let Step::MoveLocal { id, .. } = step { id.as_str() } else { "" };
        let base = || executor.round.trees.base.iter().find(|(_, base)| base.id() == id);
        match (source.kind(), base().filter(|_| !id.is_empty())) {
            // Another disk is mounted there: the item is downloaded to its new path instead.
            (ErrorKind::CrossesDevices, Some((path, _))) => {
                executor.edits.push(Edit::LeftBehind { path: path.clone() });
            }
            (ErrorKind::NotFound, _) => {
                failed.push((at, TransferError::ChangedLocally(from.to_owned())));
            }
            (_, _) => {
                let (doing, path) = match step {
                    Step::MoveLocal { to, .. } => ("moving", format!("{from} to {to}")),
                    _ => ("creating", from.to_owned()),
                };
                failed.push((at, TransferError::File { doing, path, source }));
            }
        }
    }
    failed
}

fn perform(executor: &mut Executor<'_>, step: &Step, subject: &StepSubject) -> std::io::Result<()> {
    // The user may have put other items at these paths since the scan.
    let (host, target) = (&executor.pair.host, executor.disk(step.path()));
    let expect = |path: &std::path::Path, inode: Inode| match host.inode_and_mtime(path) {
        Some((now, _)) if inode.number != 0 && !now.may_be(inode) => Err(ErrorKind::NotFound),
        _ => Ok(()),
    };
    expect(target.parent().unwrap_or(&target), subject.folder.inode)?;
    // Another spelling of an item's own name leads to the item itself.
    if !matches!(step, Step::MoveLocal { from, to, .. } if folded(from) == folded(to)) {
        host.check_no_alias(&target, step.path())?;
    }
    let Step::MoveLocal { from, to, wanted, .. } = step else {
        host.make_folder(&target)?;
        executor
            .new_folders
            .extend(host.inode_and_mtime(&target).map(|it| (step.path().to_owned(), it.0)));
        return Ok(());
    };
    expect(&executor.disk(from), subject.item.inode)?;
    // An ignore file that cannot be read would fail every round.
    if folded(split(to).1) == folded(IGNORE_FILE) {
        let stat = host.files().stat(&executor.disk(from))?;
        if stat.file_type != FileType::Folder && stat.size > BYTES_MAX as u64 {
            return Err(std::io::Error::other(TOO_LARGE));
        }
    }
    executor.pair.host.rename_no_replace(&executor.disk(from), &executor.disk(to))?;
    if let Some(key) = executor.intent_keys.last().filter(|_| !subject.item.id.is_empty()) {
        let (id, to) = (subject.item.id.clone(), to.clone());
        executor.state.add_receipt(*key, Receipt::Move { id, to });
    }
    executor.round.scan.moved(from, to);
    match wanted {
        Some(wanted) => executor.engine.note_copy(wanted, to),
        None => executor.engine.rename_copy(from, to),
    }
    Ok(())
}
