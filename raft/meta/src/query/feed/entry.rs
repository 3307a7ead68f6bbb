//! Converts a change-log row into the feed entry that one viewer may see.
//!
//! A row is reported as written if the viewer can read its item now. A change that hides or reveals
//! an item is reported as a deletion or creation. A client ends up with exactly the readable items
//! if it applies the entries in order:
//!
//! - `deleted` drops an item and its known descendants.
//! - `subtree`, or any entry for an unknown folder, replaces the folder's contents with a snapshot
//!   (a recursive listing). The folder itself is where the entry says.
//! - An item in an unknown folder is fetched in its current state, or dropped if it is gone.
//! - `subtree` on the share, or with `deleted`, replaces everything with a snapshot of the share: a
//!   client cannot know what lies below an unreadable folder. A refusal means that access has
//!   ended.
//!
//! If an item left the share and returned, its older rows report its current state. No row covers
//! the time in between, and a snapshot of the folder that it returned in may no longer include it.
//!
//! Not even the id of an unreadable folder is reported. A share's purge is reported to all viewers,
//! without its name, because its former readers are unknown.

use node_base::{ChangeId, DeviceId, Name, ShareId, Timestamp, UserId, VersionId};
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::attribute::Attributes;
use raft_schema::table::change::{
    AccessFactor, Arrivals, Change, ChangeKind, PreviousAcl, VisibilityChanges,
};
use raft_schema::table::item::{Body, Checksum, Item, ItemId, ItemState, Items, Parent, Versions};
use raft_schema::tables::TableError;

use super::visibility::{ItemAccess, ReaderAccess, Visibility, placeholder};
use crate::access::{history, roles};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FeedEntry {
    pub share: ShareId,
    /// Its number in the share's log.
    pub number: u64,
    pub id: ChangeId,
    pub target: Target,
    pub kind: ChangeKind,
    pub by: Option<UserId>,
    pub device: Option<DeviceId>,
    pub at: Timestamp,
    /// The names from the root down, with `None` for unreadable ones.
    pub old_path: Option<Vec<Option<String>>>,
    pub new_path: Option<Vec<Option<String>>>,
    pub parent: Parent,
    /// `None` for an unreadable item, and for a share's root.
    pub name: Option<Name>,
    pub version: Option<VersionId>,
    pub version_number: Option<u32>,
    pub size: Option<u64>,
    pub mime_type: Option<String>,
    pub checksum: Option<Checksum>,
    pub client_modified_at: Option<Timestamp>,
    pub executable: Option<bool>,
    pub subtree: bool,
    /// The item's current attributes, if the reader may read it now.
    pub attributes: Attributes,
}

#[derive(Clone, Copy)]
pub(super) struct Row<'a> {
    pub(super) share: ShareId,
    pub(super) number: u64,
    pub(super) change: &'a Change,
}

/// How a row is reported.
pub(super) enum Report {
    /// With its details.
    Visible { kind: ChangeKind, subtree: bool },
    /// The item has since returned from another share: as created, in its current state.
    Returned,
    /// As deleted, without a name.
    Hidden { subtree: bool },
    /// The client must fetch a new snapshot of the share.
    Resync,
}

pub(super) fn to_entry(
    reader: &mut ReaderAccess<'_>,
    row: Row<'_>,
    report: Option<Report>,
) -> Result<Option<FeedEntry>, TableError> {
    match report {
        Some(Report::Visible { kind, subtree }) => {
            if !history::shows_change(reader.tables, reader.viewer, row.share, row.change)? {
                return without_past(reader, row, kind, subtree).map(Some);
            }
            let is_current = row.change.kind == ChangeKind::Permissions;
            detailed(reader, row, kind, subtree, is_current).map(Some)
        }
        Some(Report::Returned) => {
            let subtree = matches!(row.change.target, Target::Item(ItemId::Folder(_)));
            detailed(reader, row, ChangeKind::Created, subtree, true).map(Some)
        }
        Some(Report::Hidden { subtree }) => {
            let target = row.change.target;
            Ok(Some(redacted(row, target, ChangeKind::Deleted, subtree)))
        }
        Some(Report::Resync) => {
            let target = Target::Share(row.share);
            let root = Chain::root(reader.tables, reader.viewer.tenant(), row.share)?;
            let is_visible = match root {
                Some(root) => reader.root(&root)?.visibility != Visibility::Nothing,
                None => false,
            };
            let kind = if is_visible { ChangeKind::Permissions } else { ChangeKind::Deleted };
            let mut entry = redacted(row, target, kind, true);
            // A viewer without access to the share learns only its id.
            entry.by = entry.by.filter(|_| is_visible && reader.viewer.root_item().is_none());
            Ok(Some(entry))
        }
        None => Ok(None),
    }
}

/// Reports a change from before a guest was given access. A client may still need it, so it has the
/// item's present state, and nothing of the change itself.
fn without_past(
    reader: &mut ReaderAccess<'_>,
    row: Row<'_>,
    kind: ChangeKind,
    subtree: bool,
) -> Result<FeedEntry, TableError> {
    let entry = match kind {
        ChangeKind::Deleted => redacted(row, row.change.target, kind, subtree),
        _ => detailed(reader, row, kind, subtree, true)?,
    };
    Ok(FeedEntry { by: None, device: None, old_path: None, ..entry })
}

/// Returns how a change is reported by the permissions alone, if at all.
pub(super) fn classify(
    reader: &mut ReaderAccess<'_>,
    row: Row<'_>,
) -> Result<Option<Report>, TableError> {
    match row.change.target {
        Target::Share(_) => classify_root(reader, row),
        Target::Item(id) => classify_item(reader, row, id),
    }
}

fn classify_root(
    reader: &mut ReaderAccess<'_>,
    row: Row<'_>,
) -> Result<Option<Report>, TableError> {
    let Some(chain) = Chain::root(reader.tables, reader.viewer.tenant(), row.share)? else {
        return Ok((row.change.kind == ChangeKind::Deleted).then_some(Report::Resync));
    };
    let now = reader.root(&chain)?;
    match &row.change.before {
        Some(before) if row.change.kind == ChangeKind::Permissions => {
            classify_permissions(reader, row, &chain, before, now)
        }
        _ => Ok(as_written(row, now, row.change.subtree)),
    }
}

fn classify_item(
    reader: &mut ReaderAccess<'_>,
    row: Row<'_>,
    id: ItemId,
) -> Result<Option<Report>, TableError> {
    let found = table::get::<Items>(reader.tables, &(reader.viewer.tenant(), id))?;
    let is_in_share = |item: &Item| item.share == row.share && item.state != ItemState::Purging;
    let Some(item) = found.filter(is_in_share) else { return classify_removed(reader, row, id) };
    let now = reader.item(id, &item)?;
    if now.visibility == Visibility::Itself && has_arrived_since(reader, row, id)? {
        return classify_returned(reader, row, id).map(Some);
    }
    match row.change.kind {
        ChangeKind::Permissions => {
            let Some(chain) = Chain::of(reader.tables, reader.viewer.tenant(), id)? else {
                return Ok(None);
            };
            let report = match &row.change.before {
                Some(before) => classify_permissions(reader, row, &chain, before, now)?,
                None => as_written(row, now, false),
            };
            // A grant can end in the trash. Reporting the item would make clients show it again.
            let was_trashed = chain.items.iter().any(
                |(_, item)| matches!(item.state, ItemState::Trashed(it) if it.at <= row.change.at),
            );
            Ok(report.filter(|report| !(was_trashed && matches!(report, Report::Visible { .. }))))
        }
        ChangeKind::Moved => classify_move(reader, row, (id, &item), now),
        // It is unreadable where it is now, so its ACL at the deletion decides.
        ChangeKind::Deleted if now.visibility == Visibility::Nothing => {
            classify_removed(reader, row, id)
        }
        ChangeKind::Deleted => {
            let has_unreadable_below = match id {
                ItemId::Folder(folder) => reader.has_unreadable_below(row.share, Some(folder))?,
                ItemId::File(_) => false,
            };
            Ok(as_written(row, now, has_unreadable_below))
        }
        ChangeKind::Created
        | ChangeKind::Updated
        | ChangeKind::Renamed
        | ChangeKind::Restored
        | ChangeKind::Attributes => Ok(as_written(row, now, row.change.subtree)),
    }
}

/// Classifies a row from before its item returned from another share.
fn classify_returned(
    reader: &mut ReaderAccess<'_>,
    row: Row<'_>,
    id: ItemId,
) -> Result<Report, TableError> {
    if let ItemId::Folder(folder) = id {
        let had_acls_below = row.change.kind == ChangeKind::Deleted && row.change.subtree;
        if had_acls_below || reader.has_acls_below(row.share, Some(folder))? {
            return Ok(Report::Resync);
        }
    }
    Ok(match Chain::of(reader.tables, reader.viewer.tenant(), id)? {
        Some(chain) if !chain.is_trashed() => Report::Returned,
        _ => Report::Hidden { subtree: false },
    })
}

/// Returns whether the item came from another share after the row.
fn has_arrived_since(
    reader: &ReaderAccess<'_>,
    row: Row<'_>,
    id: ItemId,
) -> Result<bool, TableError> {
    let arrival = table::get::<Arrivals>(reader.tables, &(reader.viewer.tenant(), id))?;
    Ok(arrival.is_some_and(|arrival| arrival > row.number))
}

/// Whether the row's target was moved, or restored, by itself after the row.
pub(super) fn has_moved_since(reader: &ReaderAccess<'_>, row: Row<'_>) -> Result<bool, TableError> {
    let key = (reader.viewer.tenant(), row.share, row.change.target);
    Ok(table::get::<VisibilityChanges>(reader.tables, &key)?.unwrap_or_default().location
        > row.number)
}

/// Classifies a row that changes no access. For an unreadable folder, only the rows that add or
/// remove descendants matter.
fn as_written(row: Row<'_>, now: ItemAccess, subtree: bool) -> Option<Report> {
    let kind = row.change.kind;
    match now.visibility {
        Visibility::Itself => Some(Report::Visible { kind, subtree }),
        Visibility::Below if subtree || kind == ChangeKind::Deleted => Some(Report::Resync),
        Visibility::Below | Visibility::Nothing => None,
    }
}

/// Compares the access before and after a permission change or a folder's move. With
/// `has_acls_below`, it may affect items that the client does not know to be descendants.
fn compare_access(
    (was, now): (ItemAccess, ItemAccess),
    kind: ChangeKind,
    is_certain: bool,
    has_acls_below: bool,
) -> Option<Report> {
    let differs = was.children != now.children || !is_certain;
    match (was.visibility, now.visibility) {
        (Visibility::Itself, Visibility::Itself) if differs && has_acls_below => {
            Some(Report::Resync)
        }
        (Visibility::Itself, Visibility::Itself) => {
            Some(Report::Visible { kind, subtree: differs })
        }
        (Visibility::Nothing, Visibility::Itself) if is_certain => {
            Some(Report::Visible { kind: ChangeKind::Created, subtree: true })
        }
        (_, Visibility::Itself) | (Visibility::Itself, Visibility::Below) => Some(Report::Resync),
        (Visibility::Itself, Visibility::Nothing) => {
            Some(Report::Hidden { subtree: has_acls_below })
        }
        (Visibility::Below, Visibility::Nothing) | (Visibility::Nothing, Visibility::Below) => {
            Some(Report::Resync)
        }
        (Visibility::Below, Visibility::Below) | (Visibility::Nothing, Visibility::Nothing) => {
            differs.then_some(Report::Resync)
        }
    }
}

fn classify_permissions(
    reader: &mut ReaderAccess<'_>,
    row: Row<'_>,
    chain: &Chain,
    before: &PreviousAcl,
    now: ItemAccess,
) -> Result<Option<Report>, TableError> {
    if before.group_change.is_some_and(|group_change| group_change.user != reader.viewer.user()) {
        return Ok(None);
    }
    let was = reader.before(chain, row.change.target, before)?;
    let is_certain = !(chain_changed_since(reader, row, &parent_chain(chain))?
        || (concerns(reader, before) && other_factor_changed(reader, row, before.factor())?));
    let has_acls_below = match row.change.target {
        Target::Share(share) => reader.has_acls_below(share, None)?,
        Target::Item(ItemId::Folder(folder)) => reader.has_acls_below(row.share, Some(folder))?,
        Target::Item(ItemId::File(_)) => false,
    };
    let report = compare_access((was, now), ChangeKind::Permissions, is_certain, has_acls_below);
    let is_shallow = matches!(report, None | Some(Report::Visible { subtree: false, .. }));
    if (before.group_change.is_some() && (is_shallow || has_acls_below))
        || (is_shallow && affects_copied_entries(reader, chain, before)?)
    {
        // Any item's ACL may depend on the group or membership, or may have done so then.
        return Ok(Some(Report::Resync));
    }
    let is_file = matches!(row.change.target, Target::Item(ItemId::File(_)));
    Ok(match report {
        Some(Report::Visible { kind, .. }) if is_file => {
            Some(Report::Visible { kind, subtree: false })
        }
        Some(Report::Resync) if is_file && now.visibility == Visibility::Itself => {
            Some(Report::Visible { kind: ChangeKind::Created, subtree: false })
        }
        // A change of the share's own visibility always needs a snapshot.
        Some(Report::Hidden { .. }) if row.change.target == Target::Share(row.share) => {
            Some(Report::Hidden { subtree: true })
        }
        report => report,
    })
}

/// Returns whether a membership of the viewer began or ended. Any item may have copied it into its
/// ACL, even if no such ACL is left.
fn affects_copied_entries(
    reader: &ReaderAccess<'_>,
    chain: &Chain,
    before: &PreviousAcl,
) -> Result<bool, TableError> {
    let is_member = match before.member().filter(|_| chain.items.is_empty()) {
        Some(Some(principal)) if reader.viewer.is(principal) => {
            roles(reader.tables, reader.viewer, chain.share_id)?.iter().any(|it| it.0 == principal)
        }
        Some(None) if !reader.viewer.is_guest() => chain.share.is_public,
        _ => return Ok(false),
    };
    Ok(is_member != before.entries.last().is_some_and(|entry| !entry.permissions.is_empty()))
}

/// Returns `false` for a change to a membership that neither is nor was the viewer's.
pub(super) fn concerns(reader: &ReaderAccess<'_>, before: &PreviousAcl) -> bool {
    let user = reader.viewer.user();
    if let Some(group_change) = before.group_change {
        return group_change.user == user;
    }
    before.owner == Some(user)
        || before.member().flatten().is_none_or(|principal| reader.viewer.is(principal))
}

fn parent_chain(chain: &Chain) -> Chain {
    if chain.items.is_empty() { chain.clone() } else { chain.parent() }
}

fn classify_move(
    reader: &mut ReaderAccess<'_>,
    row: Row<'_>,
    (id, item): (ItemId, &Item),
    now: ItemAccess,
) -> Result<Option<Report>, TableError> {
    let Some((old_parent, _)) = &row.change.old else {
        return Ok(as_written(row, now, false));
    };
    let was = reader.item_in(id, item, *old_parent)?;
    // If its ACL has changed since, the current one does not show who could read it then.
    let changed = other_factor_changed(reader, row, AccessFactor::Location)?;
    let ItemId::Folder(folder) = id else {
        let has_acl = item.has_own_entries || !item.inherits;
        return Ok(match (was.visibility, now.visibility) {
            (_, Visibility::Itself) => {
                Some(Report::Visible { kind: row.change.kind, subtree: false })
            }
            (Visibility::Itself, _) => Some(Report::Hidden { subtree: false }),
            _ => (changed && has_acl).then_some(Report::Resync),
        });
    };
    // The client's snapshot for an earlier row may already include this move. Only a resync then
    // finds the descendants of an unreadable folder.
    let stays_unreadable =
        (was.visibility, now.visibility) == (Visibility::Below, Visibility::Below);
    let parents = [*old_parent, item.parent];
    let mut is_certain = !changed && !stays_unreadable;
    for parent in parents.into_iter().flatten() {
        let chain = Chain::of(reader.tables, reader.viewer.tenant(), ItemId::Folder(parent))?;
        is_certain &= match chain {
            Some(chain) => !chain_changed_since(reader, row, &chain)?,
            None => false,
        };
    }
    let has_acls_below = reader.has_acls_below(row.share, Some(folder))?;
    Ok(compare_access((was, now), ChangeKind::Moved, is_certain, has_acls_below))
}

/// Returns whether an item or an ancestor was moved or had its permissions changed after the row.
/// The access at the row then cannot be derived from the current state.
fn chain_changed_since(
    reader: &ReaderAccess<'_>,
    row: Row<'_>,
    chain: &Chain,
) -> Result<bool, TableError> {
    let items = chain.items.iter().map(|(id, _)| Target::Item(*id));
    let root = (row.change.target != Target::Share(row.share)).then_some(Target::Share(row.share));
    for target in items.chain(root) {
        if changed_since(reader, row, target)? {
            return Ok(true);
        }
    }
    Ok(false)
}

fn changed_since(
    reader: &ReaderAccess<'_>,
    row: Row<'_>,
    target: Target,
) -> Result<bool, TableError> {
    let key = (reader.viewer.tenant(), row.share, target);
    Ok(table::get::<VisibilityChanges>(reader.tables, &key)?
        .is_some_and(|changed| changed.last() > row.number))
}

/// Returns whether another factor of the target's access (such as its ACL or location) has changed
/// since, so that the previous state in the row is incomplete.
fn other_factor_changed(
    reader: &ReaderAccess<'_>,
    row: Row<'_>,
    factor: AccessFactor,
) -> Result<bool, TableError> {
    let key = (reader.viewer.tenant(), row.share, row.change.target);
    let changed = table::get::<VisibilityChanges>(reader.tables, &key)?.unwrap_or_default();
    Ok(changed.last_except(factor) > row.number)
}

/// Classifies a row whose item has left the share. Only its disappearance is reported.
fn classify_removed(
    reader: &mut ReaderAccess<'_>,
    row: Row<'_>,
    id: ItemId,
) -> Result<Option<Report>, TableError> {
    let change = row.change;
    match (change.kind, &change.before, &change.old) {
        (ChangeKind::Deleted, Some(before), _) => {
            let view = access_at_removal(reader, row, id, before)?;
            Ok(match view.visibility {
                Visibility::Itself => {
                    Some(Report::Visible { kind: ChangeKind::Deleted, subtree: change.subtree })
                }
                Visibility::Below => Some(Report::Resync),
                // The viewer may still know descendants: through their own ACLs, or through that of
                // an ancestor which has since changed or gone. The ancestor's row cannot drop them,
                // because nothing links them to it any more.
                Visibility::Nothing => {
                    let has_acl = !before.entries.is_empty() || !before.inherits;
                    let is_uncertain = has_acl && has_unstable_ancestor(reader, row)?;
                    (change.subtree || is_uncertain).then_some(Report::Resync)
                }
            })
        }
        // For a viewer who lost access here. All others get the deletion's own row.
        (ChangeKind::Permissions, Some(before), _) => {
            Ok(match access_at_removal(reader, row, id, before)?.visibility {
                Visibility::Itself => {
                    Some(Report::Hidden { subtree: matches!(id, ItemId::Folder(_)) })
                }
                Visibility::Below => Some(Report::Resync),
                Visibility::Nothing => None,
            })
        }
        // The client may still have it at its old location.
        (ChangeKind::Moved, _, Some((old_parent, _))) => {
            let placeholder = placeholder(row.share, *old_parent, UserId::from(0));
            let was = reader.item_in(id, &placeholder, *old_parent)?;
            let report = Report::Hidden { subtree: matches!(id, ItemId::Folder(_)) };
            Ok((was.visibility == Visibility::Itself).then_some(report))
        }
        _ => Ok(None),
    }
}

/// Returns whether an ancestor of the row's target is deleted, has since been in another share, or
/// was ever moved or had its permissions changed.
fn has_unstable_ancestor(reader: &ReaderAccess<'_>, row: Row<'_>) -> Result<bool, TableError> {
    let Some(folder) = row.change.parent else { return Ok(false) };
    let tenant = reader.viewer.tenant();
    let Some(chain) = Chain::of(reader.tables, tenant, ItemId::Folder(folder))? else {
        return Ok(true);
    };
    for (id, item) in &chain.items {
        let key = (tenant, row.share, Target::Item(*id));
        let was_away = item.share != row.share || has_arrived_since(reader, row, *id)?;
        if item.state != ItemState::Live
            || was_away
            || table::has::<VisibilityChanges>(reader.tables, &key)?
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Evaluates a removed item with the ACL in the row. If its folder is gone too, that ACL alone
/// decides, and the folder's own deletion covers inherited access.
fn access_at_removal(
    reader: &mut ReaderAccess<'_>,
    row: Row<'_>,
    id: ItemId,
    before: &PreviousAcl,
) -> Result<ItemAccess, TableError> {
    let tenant = reader.viewer.tenant();
    let change = row.change;
    let above = match change.parent {
        Some(folder) => Chain::of(reader.tables, tenant, ItemId::Folder(folder))?
            .filter(|chain| chain.share_id == row.share),
        None => Chain::root(reader.tables, tenant, row.share)?,
    };
    let mut before = before.clone();
    let above = match above {
        Some(above) => above,
        None => {
            before.inherits = false;
            match Chain::root(reader.tables, tenant, row.share)? {
                Some(root) => root,
                None => {
                    return Ok(ItemAccess {
                        visibility: Visibility::Nothing,
                        children: [false; 2],
                    });
                }
            }
        }
    };
    let mut chain = above;
    let owner = before.owner.unwrap_or(UserId::from(0));
    chain.items.insert(0, (id, placeholder(row.share, change.parent, owner)));
    let view = reader.before(&chain, change.target, &before)?;
    Ok(view)
}

fn redacted(row: Row<'_>, target: Target, kind: ChangeKind, subtree: bool) -> FeedEntry {
    let change = row.change;
    FeedEntry {
        share: row.share,
        number: row.number,
        id: change.id,
        target,
        kind,
        by: change.by,
        device: None,
        at: change.at,
        old_path: None,
        new_path: None,
        parent: None,
        name: None,
        version: None,
        version_number: None,
        size: None,
        mime_type: None,
        checksum: None,
        client_modified_at: None,
        executable: None,
        subtree,
        attributes: Attributes::default(),
    }
}

fn detailed(
    reader: &mut ReaderAccess<'_>,
    row: Row<'_>,
    kind: ChangeKind,
    subtree: bool,
    is_current: bool,
) -> Result<FeedEntry, TableError> {
    let change = row.change;
    let mut entry = redacted(row, change.target, kind, subtree);
    entry.device.clone_from(&change.device);
    entry.parent = change.parent;
    entry.name.clone_from(&change.name);
    (entry.version, entry.version_number, entry.size) =
        (change.version, change.number, change.size);
    if let Target::Item(id) = change.target {
        if is_current {
            use_current_state(reader, id, &mut entry)?;
        } else if kind != ChangeKind::Deleted {
            hide_unreadable_location(reader, row, id, &mut entry)?;
        }
    }
    let is_root = reader.viewer.root_item().map(Target::Item) == Some(change.target);
    entry.parent = entry.parent.filter(|_| !is_root);
    let path = match &entry.name {
        Some(name) => Some(path_to(reader, row.share, entry.parent, name)?),
        None => None,
    };
    let has_old = kind != ChangeKind::Created && kind == change.kind;
    if let Some((parent, name)) = change.old.as_ref().filter(|_| has_old) {
        let mut path = path_to(reader, row.share, parent.filter(|_| !is_root), name)?;
        if !is_root && !was_readable_in(reader, row, *parent)? {
            path.pop();
            path.push(None);
        }
        entry.old_path = Some(path);
    }
    if kind == ChangeKind::Deleted {
        entry.old_path = path;
    } else {
        entry.new_path = path;
    }
    if let (Target::Item(ItemId::File(id)), Some(number)) = (change.target, entry.version_number) {
        let key = (reader.viewer.tenant(), id, number);
        let version = table::get::<Versions>(reader.tables, &key)?;
        // A conflict may have given this number to another version.
        if let Some(version) = version.filter(|version| entry.version == Some(version.id)) {
            entry.mime_type = Some(version.mime_type);
            entry.checksum = Some(version.checksum);
            entry.client_modified_at = version.client_modified_at;
            entry.executable = Some(version.executable);
        }
    }
    Ok(entry)
}

/// Fills in the current state, which the row lacks for a revealed or returned item.
fn use_current_state(
    reader: &ReaderAccess<'_>,
    id: ItemId,
    entry: &mut FeedEntry,
) -> Result<(), TableError> {
    let item = table::get::<Items>(reader.tables, &(reader.viewer.tenant(), id))?;
    let Some(item) = item else { return Ok(()) };
    entry.parent = item.parent;
    if let Body::File(file) = &item.body {
        entry.version = Some(file.version_id);
        entry.version_number = Some(file.version);
        entry.size = Some(file.size);
    }
    entry.name = Some(item.name);
    Ok(())
}

/// Reports the current location if the item has since moved out of one that the viewer cannot read.
fn hide_unreadable_location(
    reader: &mut ReaderAccess<'_>,
    row: Row<'_>,
    id: ItemId,
    entry: &mut FeedEntry,
) -> Result<(), TableError> {
    if !has_moved_since(reader, row)? {
        return Ok(());
    }
    let item = table::get::<Items>(reader.tables, &(reader.viewer.tenant(), id))?;
    let Some(item) = item else { return Ok(()) };
    if reader.item_in(id, &item, entry.parent)?.visibility != Visibility::Itself {
        (entry.parent, entry.name) = (item.parent, Some(item.name));
    }
    Ok(())
}

/// Whether the viewer may know the name that an item had in a folder. A move can bring an item out
/// of a folder in which the viewer could not read it.
pub(super) fn was_readable_in(
    reader: &mut ReaderAccess<'_>,
    row: Row<'_>,
    parent: Parent,
) -> Result<bool, TableError> {
    let Target::Item(id) = row.change.target else { return Ok(true) };
    if row.change.kind != ChangeKind::Moved && !has_moved_since(reader, row)? {
        return Ok(true);
    }
    let item = table::get::<Items>(reader.tables, &(reader.viewer.tenant(), id))?;
    let item = item.filter(|item| item.share == row.share);
    let item = item.unwrap_or_else(|| placeholder(row.share, parent, UserId::from(0)));
    Ok(reader.item_in(id, &item, parent)?.visibility == Visibility::Itself)
}

/// A deleted ancestor is masked like an unreadable one.
fn path_to(
    reader: &mut ReaderAccess<'_>,
    share: ShareId,
    parent: Parent,
    name: &Name,
) -> Result<Vec<Option<String>>, TableError> {
    let mut path = reader.path(share, parent)?.unwrap_or_else(|| vec![None]);
    path.push(Some(name.as_str().to_owned()));
    Ok(path)
}
