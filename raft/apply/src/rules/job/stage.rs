//! Writes a large copy or cross-share move into a staging *layer*, which only its job sees until
//! one command commits it.
//!
//! Rows that other commands also write stay out of the layer. Chunk references are taken at once,
//! so they can only be too high, and are recorded for release. The commit writes quotas and the
//! feed.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use node_base::{FileId, JobId, TenantId, feature};
use raft_meta::access::FilterCache;
use raft_schema::chain::Chain;
use raft_schema::staging::{LayerWriter, WriteThrough};
use raft_schema::table;
use raft_schema::table::change::{Arrivals, ShareFeeds};
use raft_schema::table::item::{
    Content, Item, ItemId, ItemState, Items, Version, Versions, folder_of,
};
use raft_schema::table::job::{LayerState, StagedReferences, Staging, StagingLayers, UsageDelta};
use raft_schema::tables::{Reader, TableError};

use super::{nested, walk};
use crate::rules::item::copy::{self, Copier};
use crate::rules::item::relocate::{self, ShareMove};
use crate::rules::item::tree::leaf;
use crate::rules::item::{Transfer, trash};
use crate::rules::quota::Delta;
use crate::rules::{Abort, Txn, content, second_stage};

/// An item counts as this many rows: its own and its index entries.
const ITEM_WEIGHT: usize = 2;

fn weight(content: &Content) -> usize {
    match content {
        Content::Inline(chunks) => 1 + chunks.len(),
        Content::Paged(_) => 2,
    }
}

/// Whether the resource, with its descendants and versions, weighs more than `rows`.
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
    txn: &mut Txn<'_>,
    job: JobId,
    work: impl FnOnce(&mut Txn<'_>) -> Result<T, Abort>,
) -> Result<T, Abort> {
    let (tables, context) = nested::split(txn);
    context.run(&mut LayerWriter::new(tables, job), work)
}

pub(super) fn begin(
    txn: &mut Txn<'_>,
    job: JobId,
    transfer: &Transfer,
    is_copy: bool,
) -> Result<Staging, Abort> {
    let (tenant, _) = txn.author()?;
    let (top, source) = leaf(&transfer.source)?;
    table::put::<StagingLayers>(txn.tables, &(job,), &LayerState::Open)?;
    let copy = is_copy.then(|| txn.new_id());
    if let Some(copy) = copy {
        // Depth bounds propagate to parents. Without a parent, that stops inside the layer.
        let placeholder = Item { parent: None, ..source };
        let key = (tenant, ItemId::Folder(copy));
        table::put::<Items>(&mut LayerWriter::new(txn.tables, job), &key, &placeholder)?;
    } else if second_stage::moved::leaves_copy(txn, &transfer.source)? {
        staged(txn, job, |txn| second_stage::moved::begin(txn, &transfer.source))?;
    }
    let mut walk = Vec::new();
    walk::descend(&mut walk, top, copy);
    let versions = matches!(top, ItemId::File(_)).then_some((top, 0));
    Ok(Staging { walk, versions, copy, usage: BTreeMap::new() })
}

/// Stages about `rows` rows, and returns the number of items among them.
pub(super) fn advance(
    txn: &mut Txn<'_>,
    job: JobId,
    transfer: &Transfer,
    staging: &mut Staging,
    rows: usize,
) -> Result<u64, Abort> {
    let (tenant, _) = txn.author()?;
    let (items, contents) = match staging.copy {
        Some(_) => copy_some(txn, job, transfer, staging, rows)?,
        None => move_some(txn, job, transfer, staging, rows)?,
    };
    for held in &contents {
        content::add_ref(txn, tenant, transfer.target.share_id, held)?;
    }
    if !contents.is_empty() {
        table::put::<StagedReferences>(txn.tables, &(job, txn.index), &contents)?;
    }
    Ok(items)
}

fn copy_some(
    txn: &mut Txn<'_>,
    job: JobId,
    transfer: &Transfer,
    staging: &mut Staging,
    rows: usize,
) -> Result<(u64, Vec<Content>), Abort> {
    let (tenant, user) = txn.author()?;
    let source = (tenant, transfer.source.share_id);
    let mut copier = Copier::new(&transfer.target);
    copier.sum = staging.usage.get(&user).copied().unwrap_or_default().into();
    let viewer = txn.viewer()?;
    let mut filters = FilterCache::new(&viewer);
    let (mut items, mut sum) = (0, 0);
    while sum < rows {
        let Some((id, item)) = walk::next(txn.reader(), source, &mut staging.walk)? else { break };
        (items, sum) = (items + 1, sum + ITEM_WEIGHT);
        let parent = staging.walk.last().and_then(|frame| frame.copy);
        if copy::is_copied(txn, &mut filters, id, &item)? {
            let before = copier.contents.len();
            let copy = staged(txn, job, |txn| copier.descendant(txn, id, &item, parent))?;
            sum += copier.contents[before..].iter().map(weight).sum::<usize>();
            walk::descend(&mut staging.walk, id, folder_of(copy));
        }
    }
    staging.usage.insert(user, copier.sum.into());
    Ok((items, copier.contents))
}

fn move_some(
    txn: &mut Txn<'_>,
    job: JobId,
    transfer: &Transfer,
    staging: &mut Staging,
    rows: usize,
) -> Result<(u64, Vec<Content>), Abort> {
    let (tenant, _) = txn.author()?;
    let source = (tenant, transfer.source.share_id);
    let mut mover = resume(txn, transfer, staging)?;
    // Any number separates the target's earlier changes of a locked item from its later ones, as
    // long as it is above the former and not above the commit's.
    let feed = table::get::<ShareFeeds>(txn.reader(), &(tenant, transfer.target.share_id))?;
    let arrival = feed.unwrap_or_default().last + 1;
    let (mut items, mut sum) = (0, 0);
    while sum < rows {
        let before = mover.contents.len();
        if let Some((id @ ItemId::File(file), number)) = staging.versions.take() {
            // A trashed file may have expired since the last step; the layer is stale then.
            let Some(item) = table::get::<Items>(txn.reader(), &(tenant, id))? else { continue };
            let (page, next) = versions(txn.reader(), (tenant, file, number), rows - sum)?;
            staged(txn, job, |txn| mover.versions(txn, file, &item, page))?;
            staging.versions = next.map(|number| (id, number));
        } else if let Some((id, item)) = walk::next(txn.reader(), source, &mut staging.walk)? {
            if item.state != ItemState::Live && txn.level()? >= feature::SECOND_STAGE {
                (items, sum) = (items + 1, sum + ITEM_WEIGHT);
                continue;
            }
            staged(txn, job, |txn| {
                mover.descendant(txn, id, &item)?;
                Ok(table::put::<Arrivals>(txn.tables, &(tenant, id), &arrival)?)
            })?;
            walk::descend(&mut staging.walk, id, None);
            staging.versions = matches!(id, ItemId::File(_)).then_some((id, 0));
            (items, sum) = (items + 1, sum + ITEM_WEIGHT);
        } else {
            break;
        }
        sum += mover.contents[before..].iter().map(weight).sum::<usize>();
    }
    staging.usage = mover.sums.into_iter().map(|(owner, sum)| (owner, sum.into())).collect();
    Ok((items, mover.contents))
}

fn resume<'a>(
    txn: &Txn<'_>,
    transfer: &'a Transfer,
    staging: &Staging,
) -> Result<ShareMove<'a>, Abort> {
    let mut mover = ShareMove::new(txn.author()?.0, transfer);
    mover.sums = staging.usage.iter().map(|(owner, sum)| (*owner, (*sum).into())).collect();
    mover.leaves_copy = second_stage::moved::leaves_copy(txn, &transfer.source)?;
    Ok(mover)
}

/// Makes the layer visible and puts the top item in its place. Returns the top item's id.
pub(super) fn commit(
    txn: &mut Txn<'_>,
    job: JobId,
    transfer: &Transfer,
    staging: &Staging,
) -> Result<ItemId, Abort> {
    let (tenant, user) = txn.author()?;
    let (top, item) = leaf(&transfer.source)?;
    if let Some(copy) = staging.copy {
        let sum = staging.usage.get(&user).copied().unwrap_or_default().into();
        committed(txn, job, |txn| {
            table::delete::<Items>(txn.tables, &(tenant, ItemId::Folder(copy)))?;
            copy::attach(txn, transfer, copy, sum)
        })?;
        return Ok(ItemId::Folder(copy));
    }
    let deletion = trash::deletion(txn.reader(), tenant, top, &item)?;
    committed(txn, job, |txn| {
        let mut mover = resume(txn, transfer, staging)?;
        let moved = mover.top(txn)?;
        relocate::finish(txn, mover, (top, &moved), deletion, &[])
    })?;
    Ok(top)
}

/// Commits the job's layer and runs `work` on the result.
fn committed(
    txn: &mut Txn<'_>,
    job: JobId,
    work: impl FnOnce(&mut Txn<'_>) -> Result<(), Abort>,
) -> Result<(), Abort> {
    let index = txn.index;
    let (tables, context) = nested::split(txn);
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
