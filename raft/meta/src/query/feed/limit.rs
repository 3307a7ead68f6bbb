//! The change feed of a token that is limited to a share, folder or file.
//!
//! The evaluator judges a change by where its item is now, which would reveal what happened to the
//! item before it was moved in. So a change is reported only if it is certain to have happened
//! inside the token's root. That is unknown once a folder above the item has moved, and so every
//! move of a folder is reported with its subtree.

use node_base::ShareId;
use raft_schema::chain::Chain;
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::change::{Arrivals, ChangeKind, Turns};
use raft_schema::table::item::{ItemId, Parent};
use raft_schema::tables::{Reader, TableError};

use super::sight::Eyes;
use super::tell::{self, How, Row};
use crate::access::{self, Viewer};
use crate::query::denied::Denied;

/// Returns how a change is reported to a viewer with or without a limit, if at all.
pub(super) fn report(eyes: &mut Eyes<'_>, row: Row<'_>) -> Result<Option<How>, TableError> {
    let Some(root) = eyes.viewer.limit().and_then(|limit| limit.root) else {
        return tell::report(eyes, row);
    };
    let how = report_within(eyes, row, root)?;
    let Some(How::Plain { kind: ChangeKind::Deleted, subtree }) = how else { return Ok(how) };
    // The item may have been restored and moved out since, so it is named only while it is inside.
    let chain = Chain::of_target(eyes.tables, eyes.viewer.tenant(), row.change.target)?;
    let is_inside = chain.is_some_and(|chain| eyes.viewer.covers(&chain));
    Ok(if is_inside { how } else { Some(How::Hidden { subtree }) })
}

fn report_within(
    eyes: &mut Eyes<'_>,
    row: Row<'_>,
    root: Target,
) -> Result<Option<How>, TableError> {
    let change = row.change;
    match (root, change.target) {
        (Target::Share(share), _) if share != row.share => Ok(None),
        (Target::Share(_), _) => tell::report(eyes, row),
        (_, target) if target == root => match change.kind {
            ChangeKind::Deleted => Ok(Some(How::Hidden { subtree: false })),
            _ if !is_at_or_above(eyes, row, root)? => Ok(None),
            ChangeKind::Moved => Ok(Some(How::Anew)),
            _ => tell::report(eyes, row),
        },
        _ if is_at_or_above(eyes, row, root)? => {
            let can_change_access = match (change.kind, &change.before) {
                (ChangeKind::Permissions, Some(before)) => {
                    tell::concerns(eyes, before)
                        && before.grouping.is_none_or(|it| it.user == eyes.viewer.user())
                }
                (ChangeKind::Deleted | ChangeKind::Moved | ChangeKind::Restored, _) => true,
                _ => change.subtree,
            };
            Ok(can_change_access.then_some(How::Anew))
        }
        (_, Target::Share(_)) => Ok(None),
        (_, Target::Item(id)) => report_other_item(eyes, row, id),
    }
}

/// Refuses a token whose folder or file was purged. If it went with a folder above it, no change
/// names it, and nothing shows any more which of the purged folders held it.
pub(super) fn require_root(tables: &dyn Reader, viewer: &Viewer) -> Result<(), Denied> {
    match viewer.root_item() {
        Some(root) if Chain::of(tables, viewer.tenant(), root)?.is_none() => {
            Err(Refusal::NotFound(access::noun(Target::Item(root))).into())
        }
        _ => Ok(()),
    }
}

/// Returns whether the change is in the root's share, and about the root or something above it.
fn is_at_or_above(eyes: &Eyes<'_>, row: Row<'_>, root: Target) -> Result<bool, TableError> {
    let chain = Chain::of_target(eyes.tables, eyes.viewer.tenant(), root)?;
    let Some(chain) = chain.filter(|chain| chain.share_id == row.share) else { return Ok(false) };
    Ok(match row.change.target {
        Target::Share(_) => true,
        Target::Item(target) => chain.items.iter().any(|(id, _)| *id == target),
    })
}

fn report_other_item(
    eyes: &mut Eyes<'_>,
    row: Row<'_>,
    id: ItemId,
) -> Result<Option<How>, TableError> {
    let (change, at) = (row.change, (row.share, row.number));
    let ends_inside = was_inside(eyes.tables, eyes.viewer, at, change.parent)?;
    let starts_inside = match &change.old {
        Some((parent, _)) => was_inside(eyes.tables, eyes.viewer, at, *parent)?,
        None => ends_inside,
    };
    if !starts_inside && !ends_inside {
        return Ok(None);
    }
    let how = tell::report(eyes, row)?;
    let is_folder = matches!(id, ItemId::Folder(_));
    let crosses = starts_inside != ends_inside;
    let moves_folder = is_folder && change.kind == ChangeKind::Moved;
    if !matches!(how, Some(How::Plain { .. })) || !(crosses || moves_folder) {
        return Ok(how);
    }
    // A client cannot know what is below a closed folder, so it cannot replace or drop it.
    let has_listed = match id {
        ItemId::Folder(folder) => eyes.has_listed(row.share, Some(folder))?,
        ItemId::File(_) => false,
    };
    Ok(Some(match (starts_inside, ends_inside) {
        _ if has_listed => How::Anew,
        (false, _) => How::Plain { kind: ChangeKind::Created, subtree: is_folder },
        (true, true) => How::Plain { kind: ChangeKind::Moved, subtree: true },
        (true, false) if tell::has_moved_since(eyes, row)? => How::Hidden { subtree: false },
        // It is still in that folder, which is inside now.
        (true, false) => How::Anew,
    }))
}

/// Returns whether a folder was certainly within the token's limit at a change of a share.
pub(crate) fn was_inside(
    tables: &dyn Reader,
    viewer: &Viewer,
    (share, number): (ShareId, u64),
    folder: Parent,
) -> Result<bool, TableError> {
    let Some(root) = viewer.root_item() else { return Ok(true) };
    let Some(folder) = folder else { return Ok(false) };
    let tenant = viewer.tenant();
    let chain = Chain::of(tables, tenant, ItemId::Folder(folder))?;
    let Some(chain) = chain.filter(|it| it.share_id == share && viewer.covers(it)) else {
        return Ok(false);
    };
    for (id, _) in chain.items.iter().take_while(|(id, _)| *id != root) {
        let turns = table::get::<Turns>(tables, &(tenant, share, Target::Item(*id)))?;
        let arrival = table::get::<Arrivals>(tables, &(tenant, *id))?;
        if turns.unwrap_or_default().place > number || arrival > Some(number) {
            return Ok(false);
        }
    }
    Ok(true)
}
