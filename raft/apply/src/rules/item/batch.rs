//! Commits many small files in one command, and creates the missing folders on their paths. Each
//! file succeeds or fails on its own, and errors do not reveal items that the caller cannot see.

use std::collections::BTreeMap;

use node_base::{Permission, feature, limits};
use raft_meta::query::tree::holder;
use raft_schema::chain::{Chain, parent_of};
use raft_schema::command::{BatchFile, BatchTarget, FileDestination, ParentRef};
use raft_schema::outcome::{BatchResult, BatchStatus, CommandOutput, Invalid, Refusal};
use raft_schema::table;
use raft_schema::table::attribute::AttributePatch;
use raft_schema::table::item::{ItemId, ItemState, Items};
use raft_schema::tables::TableError;

use super::commit::{self, Committed, Prepared, prepare, stored_file};
use super::create;
use super::tree::{destination_of, load_live, name_conflict, parse_name};
use crate::rules::{Abort, Txn, attribute, content};

/// Commits the files, each with the attribute patch at its position if there is one.
pub(crate) fn files(
    txn: &mut Txn<'_>,
    place: ParentRef,
    files: &[BatchFile],
    patches: &[AttributePatch],
) -> Result<CommandOutput, Abort> {
    let max = limits::BATCH_ITEMS_MAX as u64;
    if files.len() as u64 > max {
        return Err(Refusal::invalid("items", Invalid::TooMany { max }).into());
    }
    let mut results = Vec::with_capacity(files.len());
    let mut redundant = Vec::new();
    let mut paths: BTreeMap<ItemId, &str> = BTreeMap::new();
    for (position, file) in files.iter().enumerate() {
        let committed = txn.attempt(|txn| {
            let (mut status, unused) = commit_one(txn, place, file)?;
            if let Some((id, path)) = stored_by_path(file, &status)
                && paths.get(&id).is_some_and(|first| differ_in_spelling(first, path))
                && txn.level()? >= feature::ONE_SPELLING
            {
                return Err(name_conflict(txn, id)?.into());
            }
            match (&mut status, patches.get(position)) {
                (BatchStatus::Created(view) | BatchStatus::Replaced(view), Some(patch)) => {
                    attribute::merge(txn, view, patch)?;
                }
                (BatchStatus::Conflict(conflict, _), Some(patch)) => {
                    attribute::keep_in_conflict(txn, *conflict, patch)?;
                }
                (BatchStatus::Rejected(_), _) | (_, None) => {}
            }
            Ok((status, unused))
        });
        let status = match committed? {
            Ok((status, unused)) => {
                redundant.extend(unused);
                paths.extend(stored_by_path(file, &status));
                status
            }
            Err(refusal) => BatchStatus::Rejected(refusal),
        };
        results.push(BatchResult { client_ref: file.client_ref.clone(), status });
    }
    Ok(CommandOutput::CommittedBatch { results, redundant })
}

fn stored_by_path<'a>(file: &'a BatchFile, status: &BatchStatus) -> Option<(ItemId, &'a str)> {
    let BatchTarget::Path { path, .. } = &file.target else { return None };
    let (BatchStatus::Created(view) | BatchStatus::Replaced(view)) = status else { return None };
    Some((view.id, path.as_str()))
}

/// Compares two paths to one file from their ends, because they may start in different folders.
fn differ_in_spelling(first: &str, second: &str) -> bool {
    first.rsplit('/').zip(second.rsplit('/')).any(|(a, b)| a != b)
}

fn commit_one(
    txn: &mut Txn<'_>,
    place: ParentRef,
    file: &BatchFile,
) -> Result<(BatchStatus, content::Redundant), Abort> {
    let (tenant, _) = txn.author()?;
    match &file.target {
        BatchTarget::Replace { file: id, base } => {
            let chain = load_live(txn, ItemId::File(*id), Permission::Write)?;
            let (prepared, unused) = prepare(txn, tenant, chain.share_id, &file.content)?;
            let destination = FileDestination::Replace { file: *id, base: *base };
            Ok((status(commit::commit(txn, &destination, prepared)?), unused))
        }
        BatchTarget::Path { folder, path } => {
            let place = ParentRef { parent: folder.or(place.parent), ..place };
            let (above, last) =
                path.rsplit_once('/').map_or((None, path.as_str()), |(a, l)| (Some(a), l));
            let folder = match above {
                Some(above) => create_path(txn, place, above)?,
                None => destination_of(txn, place)?,
            };
            let (prepared, unused) = prepare(txn, tenant, place.share, &file.content)?;
            Ok((put(txn, &folder, last, prepared)?, unused))
        }
    }
}

fn status(committed: Committed) -> BatchStatus {
    match committed {
        Committed::Stored(stored) if stored.created => BatchStatus::Created(stored.view),
        Committed::Stored(stored) => BatchStatus::Replaced(stored.view),
        Committed::Conflicted(conflict, row) => BatchStatus::Conflict(conflict, row),
    }
}

/// Like `mkdir -p`.
fn create_path(txn: &mut Txn<'_>, place: ParentRef, path: &str) -> Result<Chain, Abort> {
    let (tenant, _) = txn.author()?;
    let mut at = base_folder(txn, place)?;
    let start = at.items.len();
    if txn.user().is_ok_and(|user| user.limit.is_some()) && !txn.viewer()?.covers(&at) {
        // A path from outside the folder that a token is limited to would confirm names above it.
        return destination_of(txn, place);
    }
    // Validate all names first, or the error for a later one would reveal that a folder exists.
    let names: Result<Vec<_>, Refusal> =
        path.split('/').map(|text| parse_name(text, &at)).collect();
    if names.is_err() {
        check_folder(txn, &at, start)?;
    }
    for name in names? {
        let next = match holder(txn.reader(), tenant, &at, &name, None)? {
            Some(folder @ ItemId::Folder(_)) => folder,
            Some(file) => {
                // Check CREATE before revealing the file.
                check_folder(txn, &at, start)?;
                return Err(name_conflict(txn, file)?.into());
            }
            None => {
                let above = check_folder(txn, &at, start)?;
                create::insert(txn, &above, name)?.0
            }
        };
        let row = table::get::<Items>(txn.reader(), &(tenant, next))?;
        let row = row.filter(|row| row.state != ItemState::Purging);
        let row = row.ok_or(TableError::Invariant("a listed folder is missing"))?;
        at.items.insert(0, (next, row));
    }
    check_folder(txn, &at, start)
}

/// Requires CREATE on the folder reached, and treats one that the caller cannot see as missing.
/// `start` is the depth at which the path began.
fn check_folder(txn: &mut Txn<'_>, at: &Chain, start: usize) -> Result<Chain, Abort> {
    let viewer = txn.viewer()?;
    let mut seen = at.clone();
    while seen.items.len() > start && viewer.mask(txn.reader(), &seen)?.is_empty() {
        seen = seen.parent();
    }
    let found = destination_of(txn, ParentRef { share: at.share_id, parent: parent_of(&seen) })?;
    if seen.items.len() < at.items.len() {
        // As elsewhere, a caller with CREATE on the parent learns that the name is taken.
        return Err(Refusal::NameConflict { item: None }.into());
    }
    Ok(found)
}

/// Checks no permission: only the folders in which something is created need one.
fn base_folder(txn: &Txn<'_>, place: ParentRef) -> Result<Chain, Abort> {
    use raft_schema::outcome::ResourceKind;
    let (tenant, _) = txn.author()?;
    match place.parent {
        None => {
            let chain = Chain::root(txn.reader(), tenant, place.share)?;
            Ok(chain.ok_or(Refusal::NotFound(ResourceKind::Share))?)
        }
        Some(folder) => {
            let chain = Chain::of(txn.reader(), tenant, ItemId::Folder(folder))?;
            let chain = chain.filter(|chain| chain.share_id == place.share);
            Ok(chain.ok_or(Refusal::NotFound(ResourceKind::Folder))?)
        }
    }
}

/// Creates a file. An existing one with the same content counts as success, so retries are safe.
fn put(
    txn: &mut Txn<'_>,
    folder: &Chain,
    text: &str,
    prepared: Prepared,
) -> Result<BatchStatus, Abort> {
    let (tenant, _) = txn.author()?;
    let name = parse_name(text, folder)?;
    let other = holder(txn.reader(), tenant, folder, &name, None)?;
    if let Some(ItemId::File(file)) = other {
        let viewer = txn.viewer()?;
        let chain = Chain::of(txn.reader(), tenant, ItemId::File(file))?;
        let chain = chain.ok_or(TableError::Invariant("a listed file is missing"))?;
        let mask = viewer.mask(txn.reader(), &chain)?;
        if mask.contains(Permission::Read)
            && mask.contains(Permission::Write)
            && commit::is_unchanged(txn, &chain, &prepared)?
        {
            commit::replace(txn, &chain, prepared)?;
            return stored_file(txn, file, false).map(|stored| BatchStatus::Replaced(stored.view));
        }
    }
    if let Some(other) = other {
        return Err(name_conflict(txn, other)?.into());
    }
    let file = crate::rules::save::document::write(txn, folder, name, prepared)?;
    stored_file(txn, file, true).map(|stored| BatchStatus::Created(stored.view))
}
