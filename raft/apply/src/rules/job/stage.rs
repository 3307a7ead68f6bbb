//! Stages a copy, or a move to another share, with the code of the single commands.
//!
//! Rows that other commands also write stay out of the layer. Chunk references are taken at once,
//! so they can only be too high, and are recorded for release. Quotas and the change feed are
//! written by the commit.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use node_base::{FileId, JobId, TenantId};
use raft_schema::chain::Chain;
use raft_schema::staging::{LayerWriter, WriteThrough};
use raft_schema::table;
use raft_schema::table::change::{Arrivals, ShareFeeds};
use raft_schema::table::item::{
    Content, Item, ItemId, ItemState, Items, Version, Versions, folder_of,
};
use raft_schema::table::job::{LayerState, StagedReferences, Staging, StagingLayers, UsageDelta};
use raft_schema::table::recovery::RECOVERY_LEVEL;
use raft_schema::tables::{Reader, TableError};

use super::{nested, walk};
use crate::rules::item::copy::{self, Copying};
use crate::rules::item::place::bottom;
use crate::rules::item::relocate::{self, Moving};
use crate::rules::item::{Transfer, trash};
use crate::rules::quota::Delta;
use crate::rules::{Step, Stop, content, recovery};

/// An item counts as this many rows: its own and its index entries.
const ITEM_WEIGHT: usize = 2;

fn weight(content: &Content) -> usize {
    match content {
        Content::Inline(chunks) => 1 + chunks.len(),
        Content::Paged(_) => 2,
    }
}

/// Whether the bottom of the chain, with its descendants and versions, weighs more than `rows`.
pub(super) fn outweighs(
    tables: &dyn Reader,
    tenant: TenantId,
    source: &Chain,
    rows: usize,
) -> Result<bool, TableError> {
    let (mut frames, mut sum) = (Vec::new(), 0);
    let mut next = source.items.first().map(|(id, _)| *id);
    while let Some(id) = next {
        sum += ITEM_WEIGHT;
        if let ItemId::File(file) = id {
            let (versions, _) = versions(tables, (tenant, file, 0), rows + 1)?;
            sum += versions.iter().map(|(_, version)| weight(&version.content)).sum::<usize>();
        }
        if sum > rows {
            return Ok(true);
        }
        walk::descend(&mut frames, id, None);
        next = walk::next(tables, (tenant, source.share_id), &mut frames)?.map(|(id, _)| id);
    }
    Ok(false)
}

/// Versions with their numbers, and the number of the first that was left out.
type VersionPage = (Vec<(u32, Version)>, Option<u32>);

/// Returns a file's versions from this key on, until they weigh at least `rows`.
fn versions(
    tables: &dyn Reader,
    from: (TenantId, FileId, u32),
    rows: usize,
) -> Result<VersionPage, TableError> {
    let (mut page, mut next, mut sum) = (Vec::new(), None, 0);
    table::scan_from::<Versions>(tables, &(from.0, from.1), &from, &mut |key, version| {
        if sum >= rows {
            next = Some(key.2);
            return ControlFlow::Break(());
        }
        sum += weight(&version.content);
        page.push((key.2, version));
        ControlFlow::Continue(())
    })?;
    Ok((page, next))
}

/// Runs `work` with its writes going into the job's layer.
fn staged<T>(
    step: &mut Step<'_>,
    job: JobId,
    work: impl FnOnce(&mut Step<'_>) -> Result<T, Stop>,
) -> Result<T, Stop> {
    let (tables, context) = nested::split(step);
    context.run(&mut LayerWriter::new(tables, job), work)
}

/// Opens the job's layer.
pub(super) fn begin(
    step: &mut Step<'_>,
    job: JobId,
    transfer: &Transfer,
    is_copy: bool,
) -> Result<Staging, Stop> {
    let (tenant, _) = step.who()?;
    let (top, source) = bottom(&transfer.source)?;
    table::put::<StagingLayers>(step.tables, &(job,), &LayerState::Open)?;
    let copy = is_copy.then(|| step.new_id());
    if let Some(copy) = copy {
        // Extents are propagated to parents. Without a parent, that stops inside the layer.
        let placeholder = Item { parent: None, ..source };
        let key = (tenant, ItemId::Folder(copy));
        table::put::<Items>(&mut LayerWriter::new(step.tables, job), &key, &placeholder)?;
    } else if recovery::moved::leaves_copy(step, &transfer.source)? {
        staged(step, job, |step| recovery::moved::begin(step, &transfer.source))?;
    }
    let mut walk = Vec::new();
    walk::descend(&mut walk, top, copy);
    let versions = matches!(top, ItemId::File(_)).then_some((top, 0));
    Ok(Staging { walk, versions, copy, usage: BTreeMap::new() })
}

/// Stages about `rows` rows, and returns the number of items among them.
pub(super) fn advance(
    step: &mut Step<'_>,
    job: JobId,
    transfer: &Transfer,
    staging: &mut Staging,
    rows: usize,
) -> Result<u64, Stop> {
    let (tenant, _) = step.who()?;
    let (items, contents) = match staging.copy {
        Some(_) => copy_some(step, job, transfer, staging, rows)?,
        None => move_some(step, job, transfer, staging, rows)?,
    };
    for held in &contents {
        content::hold(step, tenant, transfer.target.share_id, held)?;
    }
    if !contents.is_empty() {
        table::put::<StagedReferences>(step.tables, &(job, step.index), &contents)?;
    }
    Ok(items)
}

fn copy_some(
    step: &mut Step<'_>,
    job: JobId,
    transfer: &Transfer,
    staging: &mut Staging,
    rows: usize,
) -> Result<(u64, Vec<Content>), Stop> {
    let (tenant, user) = step.who()?;
    let source = (tenant, transfer.source.share_id);
    let mut copying = Copying::new(&transfer.target);
    copying.sum = staging.usage.get(&user).copied().unwrap_or_default().into();
    let (mut items, mut sum) = (0, 0);
    while sum < rows {
        let Some((id, item)) = walk::next(step.reader(), source, &mut staging.walk)? else { break };
        (items, sum) = (items + 1, sum + ITEM_WEIGHT);
        let parent = staging.walk.last().and_then(|frame| frame.copy);
        if item.state == ItemState::Live {
            let before = copying.contents.len();
            let copy = staged(step, job, |step| copying.descendant(step, id, &item, parent))?;
            sum += copying.contents[before..].iter().map(weight).sum::<usize>();
            walk::descend(&mut staging.walk, id, folder_of(copy));
        }
    }
    staging.usage.insert(user, copying.sum.into());
    Ok((items, copying.contents))
}

fn move_some(
    step: &mut Step<'_>,
    job: JobId,
    transfer: &Transfer,
    staging: &mut Staging,
    rows: usize,
) -> Result<(u64, Vec<Content>), Stop> {
    let (tenant, _) = step.who()?;
    let source = (tenant, transfer.source.share_id);
    let mut moving = resume(step, transfer, staging)?;
    // Any number separates the target's earlier changes of a locked item from its later ones, as
    // long as it is above the former and not above the commit's.
    let feed = table::get::<ShareFeeds>(step.reader(), &(tenant, transfer.target.share_id))?;
    let arrival = feed.unwrap_or_default().last + 1;
    let (mut items, mut sum) = (0, 0);
    while sum < rows {
        let before = moving.contents.len();
        if let Some((id @ ItemId::File(file), number)) = staging.versions.take() {
            // A trashed file may have expired since the last step; the layer is stale then.
            let Some(item) = table::get::<Items>(step.reader(), &(tenant, id))? else { continue };
            let (page, next) = versions(step.reader(), (tenant, file, number), rows - sum)?;
            staged(step, job, |step| moving.versions(step, file, &item, page))?;
            staging.versions = next.map(|number| (id, number));
        } else if let Some((id, item)) = walk::next(step.reader(), source, &mut staging.walk)? {
            if item.state != ItemState::Live && step.level()? >= RECOVERY_LEVEL {
                (items, sum) = (items + 1, sum + ITEM_WEIGHT);
                continue;
            }
            staged(step, job, |step| {
                moving.descendant(step, id, &item)?;
                Ok(table::put::<Arrivals>(step.tables, &(tenant, id), &arrival)?)
            })?;
            walk::descend(&mut staging.walk, id, None);
            staging.versions = matches!(id, ItemId::File(_)).then_some((id, 0));
            (items, sum) = (items + 1, sum + ITEM_WEIGHT);
        } else {
            break;
        }
        sum += moving.contents[before..].iter().map(weight).sum::<usize>();
    }
    staging.usage = moving.sums.into_iter().map(|(owner, sum)| (owner, sum.into())).collect();
    Ok((items, moving.contents))
}

fn resume<'a>(
    step: &Step<'_>,
    transfer: &'a Transfer,
    staging: &Staging,
) -> Result<Moving<'a>, Stop> {
    let mut moving = Moving::new(step.who()?.0, transfer);
    moving.sums = staging.usage.iter().map(|(owner, sum)| (*owner, (*sum).into())).collect();
    moving.leaves_copy = recovery::moved::leaves_copy(step, &transfer.source)?;
    Ok(moving)
}

/// Makes the layer visible and puts the top item in its place. Returns the top item's id.
pub(super) fn commit(
    step: &mut Step<'_>,
    job: JobId,
    transfer: &Transfer,
    staging: &Staging,
) -> Result<ItemId, Stop> {
    let (tenant, user) = step.who()?;
    let (top, item) = bottom(&transfer.source)?;
    if let Some(copy) = staging.copy {
        let sum = staging.usage.get(&user).copied().unwrap_or_default().into();
        committed(step, job, |step| {
            table::delete::<Items>(step.tables, &(tenant, ItemId::Folder(copy)))?;
            copy::attach(step, transfer, copy, sum)
        })?;
        return Ok(ItemId::Folder(copy));
    }
    let deletion = trash::deletion(step.reader(), tenant, top, &item)?;
    committed(step, job, |step| {
        let mut moving = resume(step, transfer, staging)?;
        let moved = moving.top(step)?;
        relocate::conclude(step, moving, (top, &moved), deletion, &[])
    })?;
    Ok(top)
}

/// Commits the job's layer and runs `work` on the result.
fn committed(
    step: &mut Step<'_>,
    job: JobId,
    work: impl FnOnce(&mut Step<'_>) -> Result<(), Stop>,
) -> Result<(), Stop> {
    let index = step.index;
    let (tables, context) = nested::split(step);
    context.run(&mut WriteThrough::commit(tables, job, index)?, work)
}

impl From<UsageDelta> for Delta {
    fn from(UsageDelta { bytes, files, folders, version_bytes }: UsageDelta) -> Self {
        Self { bytes, files, folders, version_bytes }
    }
}

impl From<Delta> for UsageDelta {
    fn from(Delta { bytes, files, folders, version_bytes }: Delta) -> Self {
        Self { bytes, files, folders, version_bytes }
    }
}
