//! Turns the metadata of a backup into the actions that restore a selection.
//!
//! The order is: the folders above the selection that no longer exist, then the selection depth
//! first. Items in the trash below the selection are left out.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use node_base::{FileId, NamePolicy, PermissionSet, ShareId, TenantId, Timestamp, limits};
use raft_schema::chain::Chain;
use raft_schema::command::NewChunk;
use raft_schema::command::partial_restore::{
    Action, Batch, Origin, SavedItem, SavedShare, SavedVersion,
};
use raft_schema::table;
use raft_schema::table::acl::{Acls, Effect, Entry, Target, Trustee};
use raft_schema::table::antivirus::{ScanStatus, Scanners};
use raft_schema::table::attribute::ItemAttributes;
use raft_schema::table::cluster::Clusters;
use raft_schema::table::dav::ItemProperties;
use raft_schema::table::item::{
    Body, Children, ChunkRef, Content, Item, ItemId, ManifestPages, Parent, Versions,
};
use raft_schema::table::partial_restore::{Cursor, Selection};
use raft_schema::table::people::{GroupMembers, Groups, Principal, UserStatus, Users};
use raft_schema::table::quota::{QuotaTarget, Quotas};
use raft_schema::table::share::{Members, role_permissions};
use raft_schema::tables::{Reader, TableError};

use super::{Destination, links, path_of, principal_of};
use crate::access::{copy, is_live};
use crate::query::comment::records;
use crate::query::{antivirus, children};

const MISSING_ROW: TableError = TableError::Invariant("a row is missing from the backup");
/// The links that may continue to show one restored item. Further ones are kept out.
const LINKS_MAX: usize = 100;
/// Stands for a file's comments in a cursor. No version has this number.
const COMMENTS: u32 = 0;

/// An action, and the position of the one after it.
pub type PlannedAction = (Action, Option<Cursor>);

/// Returns an item with its ancestors, or the share's root.
pub fn chain_of(
    backup: &dyn Reader,
    (tenant, share): (TenantId, ShareId),
    item: Option<ItemId>,
) -> Result<Chain, TableError> {
    let target = item.map_or(Target::Share(share), Target::Item);
    Chain::of_target(backup, tenant, target)?.ok_or(MISSING_ROW)
}

/// Returns the number of items in a folder, and its subfolders.
pub fn count_children(
    backup: &dyn Reader,
    selection: &Selection,
    folder: Parent,
) -> Result<(u64, Vec<Parent>), TableError> {
    let (mut count, mut folders) = (0, Vec::new());
    let prefix = (selection.tenant, selection.share, folder);
    table::scan::<Children>(backup, &prefix, &mut |_, child| {
        count += 1;
        if let ItemId::Folder(folder) = child.item {
            folders.push(Some(folder));
        }
        ControlFlow::Continue(())
    })?;
    Ok((count, folders))
}

pub fn first(
    backup: &dyn Reader,
    selection: &Selection,
    destination: &Destination,
) -> Result<PlannedAction, TableError> {
    let (tenant, share) = (selection.tenant, selection.share);
    let chain = chain_of(backup, (tenant, share), selection.item)?;
    let (action, live_ancestors) = match destination {
        Destination::Folder { folder, live_ancestors } => {
            (Action::Destination(*folder), Some(*live_ancestors))
        }
        Destination::NewShare { new_name } => {
            let members = table::all::<Members>(backup, &(tenant, share))?;
            let entries = table::get::<Acls>(backup, &(tenant, Target::Share(share)))?;
            let saved = SavedShare {
                row: chain.share.clone(),
                new_name: new_name.clone(),
                members: members.into_iter().map(|(key, member)| (key.2, member)).collect(),
                entries: entries.unwrap_or_default(),
                quota: table::get::<Quotas>(backup, &(QuotaTarget::Share(tenant, share),))?,
            };
            (Action::Share(Box::new(saved)), None)
        }
    };
    let item = match chain.items.iter().rev().nth(live_ancestors.unwrap_or(0) as usize) {
        Some((id, _)) => Some(*id),
        None => first_child(backup, (tenant, share, None))?,
    };
    Ok((action, item.map(|item| Cursor { live_ancestors, item, version: None, page: 0 })))
}

pub fn at(
    backup: &dyn Reader,
    selection: &Selection,
    cursor: Cursor,
) -> Result<PlannedAction, TableError> {
    let tenant = selection.tenant;
    let chain = chain_of(backup, (tenant, selection.share), Some(cursor.item))?;
    if let (ItemId::File(id), Some(COMMENTS)) = (cursor.item, cursor.version) {
        let (comments, has_more) = records::saved(backup, (tenant, id), cursor.page)?;
        let next = match has_more {
            true => Some(Cursor { page: cursor.page + 1, ..cursor }),
            false => next_item(backup, selection, &chain)?.map(|item| Cursor {
                item,
                version: None,
                page: 0,
                ..cursor
            }),
        };
        return Ok((Action::Comments(comments), next));
    }
    let (mut version, mut older) = (None, None);
    let body = &chain.item().ok_or(MISSING_ROW)?.body;
    if let (ItemId::File(id), Body::File(file)) = (cursor.item, body) {
        let number = cursor.version.unwrap_or(file.version);
        let mut row = table::get::<Versions>(backup, &(tenant, id, number))?.ok_or(MISSING_ROW)?;
        let unwritten = |it: ChunkRef| NewChunk { hash: it.hash, size: it.size, written: None };
        let chunks = match std::mem::replace(&mut row.content, Content::Inline(Vec::new())) {
            Content::Inline(chunks) => chunks.into_iter().map(unwritten).collect(),
            Content::Paged(manifest) => {
                let key = (tenant, manifest, cursor.page);
                if let Some(page) = table::get::<ManifestPages>(backup, &key)? {
                    let chunks = page.chunks.into_iter().flatten().map(unwritten).collect();
                    let next = Cursor { page: cursor.page + 1, ..cursor };
                    return Ok((Action::Page(chunks), Some(next)));
                }
                Vec::new()
            }
        };
        version = Some(SavedVersion { number, row, chunks });
        let before = (tenant, id, cursor.version.unwrap_or(u32::MAX));
        older = version_before(backup, before, file.version)?;
        if older.is_none() && records::is_commented(backup, (tenant, id))? {
            older = Some(COMMENTS);
        }
    }
    let action = match version {
        Some(version) if cursor.version.is_some() => {
            Action::Version { path: path_of(&chain), version: Box::new(version) }
        }
        _ => Action::Item(Box::new(saved_item(backup, tenant, &chain, cursor, version)?)),
    };
    let item =
        if older.is_some() { Some(cursor.item) } else { next_item(backup, selection, &chain)? };
    Ok((action, item.map(|item| Cursor { item, version: older, page: 0, ..cursor })))
}

/// Returns the actions that must be committed together with `action` at a cursor: an item's
/// attributes, and the verdict of an infected version.
pub fn companions(
    backup: &dyn Reader,
    selection: &Selection,
    cursor: Cursor,
    action: &Action,
) -> Result<Vec<Action>, TableError> {
    let (tenant, mut found) = (selection.tenant, Vec::new());
    let number = match action {
        Action::Item(item) => {
            let row = table::get::<ItemAttributes>(backup, &(tenant, cursor.item))?;
            found
                .extend(row.map(|attributes| Action::Attributes { depth: item.depth, attributes }));
            item.version.as_ref().map(|version| version.number)
        }
        Action::Version { version, .. } => Some(version.number),
        _ => None,
    };
    if let (ItemId::File(file), Some(number)) = (cursor.item, number)
        && table::has::<Scanners>(backup, &())?
        && let Some(row) = table::get::<Versions>(backup, &(tenant, file, number))?
        && let Some((_, verdict)) = antivirus::verdict(backup, tenant, &row.content)?
        && matches!(verdict.status, ScanStatus::Infected(_))
    {
        found.push(Action::Infection { number, verdict });
    }
    Ok(found)
}

/// Returns the origin of an item of the selection.
pub fn origin(
    backup: &dyn Reader,
    selection: &Selection,
    item: ItemId,
) -> Result<Origin, TableError> {
    let chain = chain_of(backup, (selection.tenant, selection.share), Some(item))?;
    if chain.is_trashed() {
        return Ok(Origin { item, links: Vec::new() });
    }
    let then = table::get::<Clusters>(backup, &())?.ok_or(MISSING_ROW)?.log_time;
    let links = links::showing(backup, then, selection.tenant, &chain)?;
    Ok(Origin { item, links: links.into_keys().take(LINKS_MAX).collect() })
}

/// Returns the next lower number of an old version. The current one need not be the highest.
fn version_before(
    backup: &dyn Reader,
    key: (TenantId, FileId, u32),
    current: u32,
) -> Result<Option<u32>, TableError> {
    let rows = table::range::read::<Versions>(backup, &(key.0, key.1), Some(&key), true, 3)?;
    Ok(rows.iter().map(|(found, _)| found.2).find(|number| *number < key.2 && *number != current))
}

fn first_child(
    backup: &dyn Reader,
    folder: (TenantId, ShareId, Parent),
) -> Result<Option<ItemId>, TableError> {
    let rows = table::range::read::<Children>(backup, &folder, None, false, 1)?;
    Ok(rows.first().map(|(_, child)| child.item))
}

fn next_sibling(
    backup: &dyn Reader,
    tenant: TenantId,
    (id, item): &(ItemId, Item),
) -> Result<Option<ItemId>, TableError> {
    let folder = (tenant, item.share, item.parent);
    for policy in [NamePolicy::Portable, NamePolicy::Any] {
        let key = (tenant, item.share, item.parent, children::key(&item.name, policy));
        let rows = table::range::read::<Children>(backup, &folder, Some(&key), false, 2)?;
        if rows.first().is_some_and(|(_, child)| child.item == *id) {
            return Ok(rows.get(1).map(|(_, child)| child.item));
        }
    }
    Err(MISSING_ROW)
}

fn next_item(
    backup: &dyn Reader,
    selection: &Selection,
    chain: &Chain,
) -> Result<Option<ItemId>, TableError> {
    let (tenant, share) = (selection.tenant, selection.share);
    let selected = chain_of(backup, (tenant, share), selection.item)?.items;
    if let Some((below, _)) = selected.iter().rev().nth(chain.items.len()) {
        return Ok(Some(*below));
    }
    if let Some((ItemId::Folder(folder), _)) = chain.items.first()
        && let Some(child) = first_child(backup, (tenant, share, Some(*folder)))?
    {
        return Ok(Some(child));
    }
    let inside = chain.items.iter().take(chain.items.len() - selected.len());
    inside.map(|item| next_sibling(backup, tenant, item)).find_map(Result::transpose).transpose()
}

fn saved_item(
    backup: &dyn Reader,
    tenant: TenantId,
    chain: &Chain,
    cursor: Cursor,
    version: Option<SavedVersion>,
) -> Result<SavedItem, TableError> {
    let (row, key) = (chain.item().ok_or(MISSING_ROW)?.clone(), (tenant, chain.target()));
    let then = table::get::<Clusters>(backup, &())?.ok_or(MISSING_ROW)?.log_time;
    let depth = (chain.items.len() as u32).saturating_sub(cursor.live_ancestors.unwrap_or(0) + 1);
    let mut entries = table::get::<Acls>(backup, &key)?.unwrap_or_default();
    let mut inherited = (depth == 0 && row.inherits && cursor.live_ancestors.is_some())
        .then(|| copy::inherited(backup, then, tenant, chain))
        .transpose()?;
    for entry in entries.iter_mut().chain(inherited.iter_mut().flatten()) {
        entry.permissions = permissions_of(backup, (tenant, then), chain, entry)?;
    }
    let properties = table::get::<ItemProperties>(backup, &key)?;
    Ok(SavedItem { path: path_of(chain), depth, row, entries, inherited, properties, version })
}

pub(super) fn permissions_of(
    backup: &dyn Reader,
    (tenant, then): (TenantId, Timestamp),
    chain: &Chain,
    entry: &Entry,
) -> Result<PermissionSet, TableError> {
    let Some(membership) = entry.membership else { return Ok(entry.permissions) };
    Ok(match membership.principal {
        _ if membership.share != chain.share_id => PermissionSet::NONE,
        None if chain.share.is_public => PermissionSet::READ,
        None => PermissionSet::NONE,
        Some(principal) => {
            let member = table::get::<Members>(backup, &(tenant, chain.share_id, principal))?;
            role_permissions(
                member.filter(|member| is_live(member, then)).map(|member| member.role),
            )
        }
    })
}

/// Returns the owners, members and trustees in a batch.
pub fn principals(batch: &Batch) -> BTreeSet<Principal> {
    let mut found = BTreeSet::new();
    for action in &batch.actions {
        if let Action::Share(share) = action {
            found.extend(share.members.iter().map(|(principal, _)| *principal));
            found.extend(share.entries.iter().filter_map(principal_of));
        } else if let Action::Item(item) = action {
            found.insert(Principal::User(item.row.owner));
            let entries = item.entries.iter().chain(item.inherited.iter().flatten());
            found.extend(entries.filter_map(principal_of));
        }
    }
    found
}

/// Returns a user's e-mail address or a group's name, unless it was deleted before the backup.
pub fn principal_name(
    backup: &dyn Reader,
    tenant: TenantId,
    principal: Principal,
) -> Result<Option<String>, TableError> {
    Ok(match principal {
        Principal::Group(id) => table::get::<Groups>(backup, &(tenant, id))?.map(|row| row.name),
        Principal::User(id) => table::get::<Users>(backup, &(tenant, id))?
            .filter(|row| row.status != UserStatus::Deleted)
            .map(|row| row.email),
    })
}

/// Reports the missing principals, and moves a missing group's deny entries to its former members.
pub fn replace_missing(
    backup: &dyn Reader,
    tenant: TenantId,
    mut batch: Batch,
    missing: &BTreeSet<Principal>,
) -> Result<Batch, TableError> {
    for principal in missing {
        batch.missing_principals.extend(principal_name(backup, tenant, *principal)?);
    }
    let expand = |entries: &[Entry]| expand_denials(backup, tenant, entries, missing);
    for action in &mut batch.actions {
        if let Action::Share(share) = action {
            share.entries = merge(expand(&share.entries)?);
        } else if let Action::Item(item) = action {
            item.entries = merge(expand(&item.entries)?);
            item.inherited = item.inherited.as_deref().map(expand).transpose()?;
        }
    }
    Ok(batch)
}

fn expand_denials(
    backup: &dyn Reader,
    tenant: TenantId,
    entries: &[Entry],
    missing: &BTreeSet<Principal>,
) -> Result<Vec<Entry>, TableError> {
    let mut expanded = Vec::new();
    for entry in entries {
        match (entry.effect, entry.trustee) {
            (Effect::Deny, Trustee::Group(id)) if missing.contains(&Principal::Group(id)) => {
                let members = table::some::<GroupMembers>(backup, &(tenant, id), usize::MAX)?;
                let denial = |user| Entry { trustee: Trustee::User(user), ..*entry };
                expanded.extend(members.into_iter().map(|key| denial(key.2)));
            }
            _ => expanded.push(entry.clone()),
        }
    }
    Ok(expanded)
}

/// Joins the entries of one ACL that differ only in their permissions. An ACL that is too long
/// keeps one entry more than the limit, which makes the state machine deny everything.
fn merge(mut entries: Vec<Entry>) -> Vec<Entry> {
    crate::access::sort(&mut entries);
    entries.dedup_by(|next, kept| {
        let is_same = *kept == Entry { id: kept.id, permissions: kept.permissions, ..*next };
        if is_same {
            kept.permissions = kept.permissions | next.permissions;
        }
        is_same
    });
    if entries.len() > limits::ACL_ENTRIES_MAX {
        // Owner limits still apply then, so they must not be cut off.
        entries.sort_by_key(|entry| !entry.is_owner_limit());
        entries.truncate(limits::ACL_ENTRIES_MAX + 1);
    }
    entries
}
