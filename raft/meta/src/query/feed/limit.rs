//! The change feed of a token that is limited to a share, folder or file.
//!
//! The permission check treats a change by where its item is now, which would reveal what happened
//! to the item before it was moved in. So a change is reported only if it is certain to have
//! happened inside the token's root. That is unknown once a folder above the item has moved, and so
//! every move of a folder is reported with its subtree.

use node_base::ShareId;
use raft_schema::chain::Chain;
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::change::{Arrivals, ChangeKind, VisibilityChanges};
use raft_schema::table::item::{ItemId, Parent};
use raft_schema::tables::{Reader, TableError};

use super::entry::{self, Report, Row};
use super::visibility::ReaderAccess;
use crate::access::{self, Viewer};
use crate::query::denied::Denied;

/// Returns how a change is reported to a viewer with or without a limit, if at all.
pub(super) fn classify(
    reader: &mut ReaderAccess<'_>,
    row: Row<'_>,
) -> Result<Option<Report>, TableError> {
    let Some(root) = reader.viewer.limit().and_then(|limit| limit.root) else {
        return entry::classify(reader, row);
    };
    let report = classify_within(reader, row, root)?;
    let Some(Report::Visible { kind: ChangeKind::Deleted, subtree }) = report else {
        return Ok(report);
    };
    // The item may have been restored and moved out since, so it is named only while it is inside.
    let chain = Chain::of_target(reader.tables, reader.viewer.tenant(), row.change.target)?;
    let is_inside = chain.is_some_and(|chain| reader.viewer.covers(&chain));
    Ok(if is_inside { report } else { Some(Report::Hidden { subtree }) })
}

fn classify_within(
    reader: &mut ReaderAccess<'_>,
    row: Row<'_>,
    root: Target,
) -> Result<Option<Report>, TableError> {
    let change = row.change;
    match (root, change.target) {
        (Target::Share(share), _) if share != row.share => Ok(None),
        (Target::Share(_), _) => entry::classify(reader, row),
        (_, target) if target == root => match change.kind {
            ChangeKind::Deleted => Ok(Some(Report::Hidden { subtree: false })),
            _ if !is_at_or_above(reader, row, root)? => Ok(None),
            ChangeKind::Moved => Ok(Some(Report::Resync)),
            _ => entry::classify(reader, row),
        },
        _ if is_at_or_above(reader, row, root)? => {
            let can_change_access = match (change.kind, &change.before) {
                (ChangeKind::Permissions, Some(before)) => entry::concerns(reader, before),
                (ChangeKind::Deleted | ChangeKind::Moved | ChangeKind::Restored, _) => true,
                _ => change.subtree,
            };
            Ok(can_change_access.then_some(Report::Resync))
        }
        (_, Target::Share(_)) => Ok(None),
        (_, Target::Item(id)) => classify_other_item(reader, row, id),
    }
}

/// Refuses a token whose folder or file was purged. If it went with a folder above it, no change
/// names it, and nothing shows any more which of the purged folders held it.
pub(super) fn require_root(tables: &dyn Reader, viewer: &Viewer) -> Result<(), Denied> {
    match viewer.root_item() {
        Some(root) if Chain::of(tables, viewer.tenant(), root)?.is_none() => {
            Err(Refusal::NotFound(access::resource_kind(Target::Item(root))).into())
        }
        _ => Ok(()),
    }
}

/// Returns whether the change is in the root's share, and about the root or something above it.
fn is_at_or_above(
    reader: &ReaderAccess<'_>,
    row: Row<'_>,
    root: Target,
) -> Result<bool, TableError> {
    let chain = Chain::of_target(reader.tables, reader.viewer.tenant(), root)?;
    let Some(chain) = chain.filter(|chain| chain.share_id == row.share) else { return Ok(false) };
    Ok(match row.change.target {
        Target::Share(_) => true,
        Target::Item(target) => chain.items.iter().any(|(id, _)| *id == target),
    })
}

fn classify_other_item(
    reader: &mut ReaderAccess<'_>,
    row: Row<'_>,
    id: ItemId,
) -> Result<Option<Report>, TableError> {
    let (change, at) = (row.change, (row.share, row.number));
    let ends_inside = was_inside(reader.tables, reader.viewer, at, change.parent)?;
    let starts_inside = match &change.old {
        Some((parent, _)) => was_inside(reader.tables, reader.viewer, at, *parent)?,
        None => ends_inside,
    };
    if !starts_inside && !ends_inside {
        return Ok(None);
    }
    let report = entry::classify(reader, row)?;
    let is_folder = matches!(id, ItemId::Folder(_));
    let crosses = starts_inside != ends_inside;
    let moves_folder = is_folder && change.kind == ChangeKind::Moved;
    if !matches!(report, Some(Report::Visible { .. })) || !(crosses || moves_folder) {
        return Ok(report);
    }
    // A client cannot know what is below an unreadable folder, so it cannot replace or drop it.
    let has_acls_below = match id {
        ItemId::Folder(folder) => reader.has_acls_below(row.share, Some(folder))?,
        ItemId::File(_) => false,
    };
    Ok(Some(match (starts_inside, ends_inside) {
        _ if has_acls_below => Report::Resync,
        (false, _) => Report::Visible { kind: ChangeKind::Created, subtree: is_folder },
        (true, true) => Report::Visible { kind: ChangeKind::Moved, subtree: true },
        (true, false) if entry::has_moved_since(reader, row)? => Report::Hidden { subtree: false },
        // It is still in that folder, which is inside now.
        (true, false) => Report::Resync,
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
        let changes = table::get::<VisibilityChanges>(tables, &(tenant, share, Target::Item(*id)))?;
        let arrival = table::get::<Arrivals>(tables, &(tenant, *id))?;
        if changes.unwrap_or_default().location > number || arrival > Some(number) {
            return Ok(false);
        }
    }
    Ok(true)
}
