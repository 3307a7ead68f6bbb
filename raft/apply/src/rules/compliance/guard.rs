//! Enforces legal holds and retention policies (*rules*) on every path that destroys content:
//! purges, version pruning and expiry. A tenant without rules pays one lookup per check.

use std::ops::ControlFlow;

use node_base::plant::{self, Bug};
use node_base::{ConflictId, Duration, FileId, ShareId, TenantId, Timestamp, feature};
use raft_meta::query::clock::confirmed_time;
use raft_meta::query::compliance::coverage::{self, Coverage};
use raft_meta::query::restore::are_purges_paused;
use raft_meta::query::tree::contents;
use raft_schema::chain::Chain;
use raft_schema::field;
use raft_schema::outcome::Refusal;
use raft_schema::table::acl::Target;
use raft_schema::table::compliance::{ComplianceRefusal, ExpiryCursor, ExpiryCursors, RuleId};
use raft_schema::table::conflict::{Conflicts, ItemConflicts, ShareConflicts};
use raft_schema::table::item::{
    Item, ItemId, Items, Parent, TrashByAge, Version, Versions, VersionsByAge,
};
use raft_schema::table::restore::Integration;
use raft_schema::table::second_stage::RetainedByAge;
use raft_schema::table::{self, Part};
use raft_schema::tables::{Reader, TableError};

use crate::rules::item::subtree::Descendants;
use crate::rules::{Abort, Txn};

/// Items that one command examines below a folder or share. A larger one counts as protected,
/// unless a job checks it in steps.
const WALK_MAX: usize = 100_000;
/// How long expiry leaves skipped entries alone while the rules do not change.
const RECHECK_AFTER: Duration = Duration::from_secs(24 * 3_600);

/// Rejects a permanent deletion while a restored cluster may lack the rule that forbids it.
pub(crate) fn require_purges_resumed(txn: &Txn<'_>) -> Result<(), Abort> {
    if are_purges_paused(txn.reader(), txn.author()?.0)? {
        return Err(field::rule("id", &Integration::Purges.paused_message()).into());
    }
    Ok(())
}

/// Rejects the permanent deletion of the resource if it is or contains a protected file.
pub(crate) fn require_purgeable(
    txn: &Txn<'_>,
    chain: &Chain,
    descendants: Descendants,
) -> Result<(), Abort> {
    require_purges_resumed(txn)?;
    require_unprotected(txn, chain, descendants)
}

/// Like [`require_purgeable`], but ignores the pause after a restore.
pub(crate) fn require_unprotected(
    txn: &Txn<'_>,
    chain: &Chain,
    descendants: Descendants,
) -> Result<(), Abort> {
    let Some(mut coverage) = Coverage::of(txn.reader(), txn.author()?.0)? else { return Ok(()) };
    let (refusal, _) = match chain.items.first() {
        None => search(txn, &mut coverage, (chain.share_id, None), &mut None)?,
        Some((id @ ItemId::Folder(_), _)) if descendants == Descendants::Skip => {
            (upload_protection(txn, &mut coverage, *id)?, 1)
        }
        Some((id, item)) => examine(txn, &mut coverage, *id, item)?,
    };
    refusal.map_or(Ok(()), |refusal| Err(refusal.into()))
}

/// Returns why an item must not be purged, and the number of items examined.
fn examine(
    txn: &Txn<'_>,
    coverage: &mut Coverage,
    id: ItemId,
    item: &Item,
) -> Result<(Option<Refusal>, usize), TableError> {
    match id {
        ItemId::Folder(folder) => search(txn, coverage, (item.share, Some(folder)), &mut None),
        ItemId::File(_) => Ok((file_protection(txn, coverage, id, item)?, 1)),
    }
}

/// Returns a refusal if a held upload has collided with the item. Without the item, the upload
/// would lose its folder, and the holds on that.
fn upload_protection(
    txn: &Txn<'_>,
    coverage: &mut Coverage,
    id: ItemId,
) -> Result<Option<Refusal>, TableError> {
    let keys = table::some::<ItemConflicts>(txn.reader(), &(coverage.tenant, id), usize::MAX)?;
    conflict_protection(txn, coverage, keys.into_iter().map(|key| key.2))
}

fn conflict_protection(
    txn: &Txn<'_>,
    coverage: &mut Coverage,
    conflicts: impl Iterator<Item = ConflictId>,
) -> Result<Option<Refusal>, TableError> {
    if txn.level()? < feature::HELD_COLLISIONS {
        return Ok(None);
    }
    for id in conflicts {
        if let Some(row) = table::get::<Conflicts>(txn.reader(), &(coverage.tenant, id))?
            && row.content.is_some()
            && !coverage.of_upload(txn.reader(), &row)?.is_empty()
        {
            return Ok(Some(Refusal::Compliance(ComplianceRefusal::LegalHold)));
        }
    }
    Ok(None)
}

/// Returns why an item must not be purged, apart from its descendants.
pub(crate) fn file_protection(
    txn: &Txn<'_>,
    coverage: &mut Coverage,
    id: ItemId,
    item: &Item,
) -> Result<Option<Refusal>, TableError> {
    if let Some(refusal) = upload_protection(txn, coverage, id)? {
        return Ok(Some(refusal));
    }
    let ItemId::File(file) = id else { return Ok(None) };
    let written_at = match txn.level()? {
        ..feature::RETENTION_FROM_CONTENT => item.modified_at,
        _ => last_written(txn.reader(), (coverage.tenant, file), item)?,
    };
    let now = confirmed_time(txn.reader(), txn.now)?;
    let found = coverage.protection(txn.reader(), (file, item), written_at, now)?;
    Ok(found.map(Refusal::Compliance))
}

/// Returns the time of a file's newest content. The losing or undecided side of a conflict can be
/// newer than the file's modification time.
pub(super) fn last_written(
    tables: &dyn Reader,
    (tenant, file): (TenantId, FileId),
    item: &Item,
) -> Result<Timestamp, TableError> {
    let mut newest = item.modified_at;
    table::scan_back::<Versions>(tables, &(tenant, file), &mut |_, version| {
        // Versions are numbered in the order in which they were superseded.
        if version.superseded_at.is_some_and(|at| at <= newest) {
            return ControlFlow::Break(());
        }
        newest = newest.max(version.created_at);
        ControlFlow::Continue(())
    })?;
    for ((_, _, id), ()) in table::all::<ItemConflicts>(tables, &(tenant, ItemId::File(file)))? {
        let content = table::get::<Conflicts>(tables, &(tenant, id))?.and_then(|row| row.content);
        newest = content.map_or(newest, |version| newest.max(version.created_at));
    }
    Ok(newest)
}

/// Returns the item that keeps a target from being purged. Returns `None` for a held upload whose
/// item is not known.
pub(super) fn find_protected(
    txn: &Txn<'_>,
    coverage: &mut Coverage,
    target: Target,
) -> Result<Option<ItemId>, TableError> {
    let top = match target {
        Target::Item(file @ ItemId::File(_)) => return Ok(Some(file)),
        Target::Item(id @ ItemId::Folder(folder)) => {
            let item = table::get::<Items>(txn.reader(), &(coverage.tenant, id))?;
            let Some(item) = item else { return Ok(None) };
            (item.share, Some(folder))
        }
        Target::Share(share) => (share, None),
    };
    let mut protected = None;
    search(txn, coverage, top, &mut protected)?;
    Ok(protected)
}

/// Sets `protected` to the item that causes the refusal, if there is one.
fn search(
    txn: &Txn<'_>,
    coverage: &mut Coverage,
    (share, top): (ShareId, Parent),
    protected: &mut Option<ItemId>,
) -> Result<(Option<Refusal>, usize), TableError> {
    let (tenant, mut open, mut seen) = (coverage.tenant, vec![top], 1);
    while let Some(folder) = open.pop() {
        let refusal = if let Some(folder) = folder {
            upload_protection(txn, coverage, ItemId::Folder(folder))?
        } else {
            let keys = table::some::<ShareConflicts>(txn.reader(), &(tenant, share), usize::MAX)?;
            conflict_protection(txn, coverage, keys.into_iter().map(|key| key.2))?
        };
        if refusal.is_some() {
            *protected = folder.map(ItemId::Folder);
            return Ok((refusal, seen));
        }
        let mut ids = contents(txn.reader(), tenant, share, folder, WALK_MAX - seen)?;
        if folder.is_none() {
            let retained = table::some::<RetainedByAge>(txn.reader(), &(tenant, share), WALK_MAX)?;
            ids.extend(retained.into_iter().map(|key| key.3));
        }
        for id in ids {
            seen += 1;
            if seen > WALK_MAX {
                let rule = format!(
                    "has over {WALK_MAX} items, too many to check for legal holds in one step; \
                     permanently delete its folders first"
                );
                return Ok((Some(field::rule("id", &rule)), seen));
            }
            if let ItemId::Folder(folder) = id {
                open.push(Some(folder));
            } else if let Some(refusal) =
                file_protection(txn, coverage, id, &load(txn.reader(), tenant, id)?)?
            {
                *protected = Some(id);
                return Ok((Some(refusal), seen));
            }
        }
    }
    Ok((None, seen))
}

fn load(tables: &dyn Reader, tenant: TenantId, id: ItemId) -> Result<Item, TableError> {
    let item = table::get::<Items>(tables, &(tenant, id))?;
    item.ok_or(TableError::Invariant("a listed item is missing"))
}

/// Returns the facts outside a locked subtree that can protect its files. A purge job starts over
/// when they change.
pub(crate) fn purge_basis(txn: &Txn<'_>, chain: &Chain) -> Result<Vec<u8>, Abort> {
    let (tables, (tenant, _)) = (txn.reader(), txn.author()?);
    let Some(revision) = coverage::revision(tables, tenant)? else { return Ok(Vec::new()) };
    let parent = chain.item().and_then(|item| item.parent);
    let location = Coverage::new(tenant).location(tables, chain.share_id, parent)?;
    let mut bytes = revision.to_be_bytes().to_vec();
    location.rules.keys().for_each(|rule| RuleId::write(rule, &mut bytes));
    Ok(bytes)
}

/// Returns why an old version must not be deleted.
pub(crate) fn version_protection(
    txn: &Txn<'_>,
    tenant: TenantId,
    file: (FileId, &Item),
    version: &Version,
) -> Result<Option<ComplianceRefusal>, TableError> {
    let coverage = Coverage::of(txn.reader(), tenant)?;
    match coverage.filter(|_| !plant::on(Bug::PruneHeldVersion)) {
        Some(mut rules) => {
            let now = confirmed_time(txn.reader(), txn.now)?;
            rules.protection(txn.reader(), file, version.created_at, now)
        }
        None => Ok(None),
    }
}

/// An entry of an index by age: its time, item and version number.
type Entry = (Timestamp, ItemId, u32);

/// The indexes that expiry works through. The numbers are in [`ExpiryCursors`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Expiring {
    Trash = 0,
    Versions = 1,
    Retained = 2,
}

/// Returns the share's unprotected items or versions that are older than `kept`, and the number of
/// rows examined, which exceeds `limit` only for a folder.
///
/// A cursor keeps protected entries from being examined again in every round.
pub(crate) fn expired(
    txn: &mut Txn<'_>,
    (tenant, share): (TenantId, ShareId),
    (kind, kept): (Expiring, Duration),
    limit: u32,
) -> Result<(Vec<(ItemId, u32)>, u32), TableError> {
    let (key, now) = ((tenant, share, kind as u8), txn.now);
    let revision = coverage::revision(txn.reader(), tenant)?;
    let cursor = match revision {
        Some(revision) => table::get::<ExpiryCursors>(txn.reader(), &key)?
            .filter(|old| old.revision == revision && now.since(old.started_at) < RECHECK_AFTER),
        None => None,
    };
    let after = cursor.map(|cursor| cursor.after);
    let entries = old_entries(txn, (tenant, share), (kind, kept), after, limit as usize)?;
    let (mut due, mut examined, mut skipped) = (Vec::new(), 0, None);
    let mut coverage = Coverage::new(tenant);
    for entry in entries {
        if examined >= limit as usize {
            break;
        }
        let (is_protected, rows) = match revision {
            Some(_) => check_entry(txn, &mut coverage, kind, entry)?,
            None => (false, 1),
        };
        examined += rows;
        if is_protected {
            skipped = Some(entry);
        } else {
            due.push((entry.1, entry.2));
        }
    }
    if let (Some(after), Some(revision)) = (skipped, revision) {
        let started_at = cursor.map_or(now, |cursor| cursor.started_at);
        let cursor = ExpiryCursor { after, revision, started_at };
        table::put::<ExpiryCursors>(txn.tables, &key, &cursor)?;
    }
    Ok((due, u32::try_from(examined).unwrap_or(u32::MAX)))
}

fn old_entries(
    txn: &Txn<'_>,
    (tenant, share): (TenantId, ShareId),
    (kind, kept): (Expiring, Duration),
    after: Option<Entry>,
    limit: usize,
) -> Result<Vec<Entry>, TableError> {
    let (tables, prefix, mut entries) = (txn.reader(), (tenant, share), Vec::new());
    let from = (tenant, share, after.map_or(Timestamp::from_millis(i64::MIN), |after| after.0));
    let mut offer = |entry: Entry| {
        if txn.now.since(entry.0) <= kept || entries.len() >= limit {
            return ControlFlow::Break(());
        }
        entries.extend((Some(entry) > after).then_some(entry));
        ControlFlow::Continue(())
    };
    match kind {
        Expiring::Trash => {
            table::scan_from::<TrashByAge>(tables, &prefix, &from, &mut |key, ()| {
                offer((key.2, key.3, 0))
            })?
        }
        Expiring::Retained => {
            table::scan_from::<RetainedByAge>(tables, &prefix, &from, &mut |key, ()| {
                offer((key.2, key.3, 0))
            })?;
        }
        Expiring::Versions => {
            table::scan_from::<VersionsByAge>(tables, &prefix, &from, &mut |key, ()| {
                offer((key.2, ItemId::File(key.3), key.4))
            })?;
        }
    }
    Ok(entries)
}

/// Returns whether an entry is protected, and the number of rows examined.
fn check_entry(
    txn: &Txn<'_>,
    coverage: &mut Coverage,
    kind: Expiring,
    (_, id, number): Entry,
) -> Result<(bool, usize), TableError> {
    let (tables, tenant) = (txn.reader(), coverage.tenant);
    let item = load(tables, tenant, id)?;
    if let (Expiring::Versions, ItemId::File(file)) = (kind, id) {
        let version = table::get::<Versions>(tables, &(tenant, file, number))?;
        let version = version.ok_or(TableError::Invariant("an old version is missing"))?;
        return Ok((version_protection(txn, tenant, (file, &item), &version)?.is_some(), 1));
    }
    let (refusal, rows) = examine(txn, coverage, id, &item)?;
    Ok((refusal.is_some(), rows))
}
