//! Finds and lists tenants, shares and items in the metadata of a backup.

use std::ops::ControlFlow;

use node_base::{Name, NamePolicy, ShareId, TenantId, Timestamp};
use raft_schema::chain::{Chain, parent_of};
use raft_schema::outcome::{Invalid, Refusal};
use raft_schema::table;
use raft_schema::table::item::{Body, Children, Item, ItemId, ItemState, Items, TrashedChildren};
use raft_schema::table::partial_restore::Selection;
use raft_schema::table::people::Tenants;
use raft_schema::table::share::{Share, Shares};
use raft_schema::tables::{Reader, TableError};

use super::path_of;
use super::plan::{chain_of, principal_name};
use crate::query::Denied;
use crate::query::page::{Page, Pager};
use crate::query::tree::holder;

/// A place in a backup. Tenants and shares are given by name or id.
#[derive(Debug, Clone, Default)]
pub struct Location {
    /// With a share, it may be left out if the backup has one tenant.
    pub tenant: Option<String>,
    pub share: Option<String>,
    /// A path, or the id of an item. A path selects an item in the trash only if no other has it.
    pub path: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EntryId {
    Tenant(TenantId),
    Share(ShareId),
    Item(ItemId),
}

/// A line of a listing.
#[derive(Debug, Clone)]
pub struct BackupEntry {
    pub id: EntryId,
    pub name: String,
    /// Of a share.
    pub owner: Option<String>,
    /// Of a file.
    pub size: Option<u64>,
    pub modified_at: Option<Timestamp>,
    pub trashed_at: Option<Timestamp>,
}

impl BackupEntry {
    fn new(id: EntryId, name: String) -> Self {
        Self { id, name, owner: None, size: None, modified_at: None, trashed_at: None }
    }

    pub(super) fn of_item(id: ItemId, row: &Item) -> Self {
        Self {
            size: if let Body::File(file) = &row.body { Some(file.size) } else { None },
            modified_at: Some(row.modified_at),
            trashed_at: if let ItemState::Trashed(it) = row.state { Some(it.at) } else { None },
            ..Self::new(EntryId::Item(id), row.name.to_string())
        }
    }
}

fn invalid(field: &str, rule: String) -> Denied {
    Refusal::invalid(field, Invalid::Rule(rule)).into()
}

/// Returns the only candidate with this name or id.
fn only<I: ToString>(
    field: &str,
    wanted: Option<&str>,
    candidates: impl Iterator<Item = (I, String)>,
) -> Result<I, Denied> {
    let mut found = candidates
        .filter(|(id, name)| wanted.is_none_or(|text| text == name || text == id.to_string()));
    let rule = match (found.next(), found.next(), wanted) {
        (Some((id, _)), None, _) => return Ok(id),
        (None, _, None) => format!("this backup has no {field}"),
        (None, _, Some(name)) => format!("the {field} \"{name}\" is not in this backup"),
        (_, _, None) => format!("this backup has several {field}s; choose one"),
        (_, _, Some(name)) => format!("several {field}s are called \"{name}\"; use the id of one"),
    };
    Err(invalid(field, rule))
}

pub fn tenant(backup: &dyn Reader, location: &Location) -> Result<TenantId, Denied> {
    let tenants = table::all::<Tenants>(backup, &())?.into_iter();
    only("tenant", location.tenant.as_deref(), tenants.map(|((id,), row)| (id, row.name)))
}

fn shares(backup: &dyn Reader, tenant: TenantId) -> Result<Vec<(ShareId, Share)>, TableError> {
    let rows = table::all::<Shares>(backup, &(tenant,))?.into_iter();
    Ok(rows.filter(|(_, row)| !row.purging).map(|((_, id), row)| (id, row)).collect())
}

fn resolve(backup: &dyn Reader, location: &Location) -> Result<(TenantId, Chain), Denied> {
    let tenant = tenant(backup, location)?;
    let names = shares(backup, tenant)?.into_iter().map(|(id, row)| (id, row.name));
    let share = only("share", location.share.as_deref(), names)?;
    let root = chain_of(backup, (tenant, share), None)?;
    let names: Vec<&str> = location.path.split('/').filter(|name| !name.is_empty()).collect();
    let mut found = descend(backup, tenant, &root, &names)?;
    if found.is_none()
        && let Some(id) = parse_item_id(&location.path)
    {
        found = Chain::of(backup, tenant, id)?.filter(|chain| chain.share_id == share);
    }
    let absent = format!("\"{}/{}\" is not in this backup", root.share.name, names.join("/"));
    Ok((tenant, found.ok_or_else(|| invalid("path", absent))?))
}

pub fn parse_item_id(text: &str) -> Option<ItemId> {
    text.parse().ok().map(ItemId::File).or_else(|| text.parse().ok().map(ItemId::Folder))
}

/// Follows names down from a folder: through live items if possible, or else through the most
/// recently trashed ones.
fn descend(
    backup: &dyn Reader,
    tenant: TenantId,
    folder: &Chain,
    names: &[&str],
) -> Result<Option<Chain>, TableError> {
    let Some((name, rest)) = names.split_first() else { return Ok(Some(folder.clone())) };
    let name = Name::new(name, NamePolicy::Any).ok().filter(|_| !is_file(folder));
    let Some(name) = name else { return Ok(None) };
    let enter = |child: ItemId| {
        let chain = Chain::of(backup, tenant, child)?;
        chain.map_or(Ok(None), |chain| descend(backup, tenant, &chain, rest))
    };
    if let Some(child) = holder(backup, tenant, folder, &name, None)?
        && let Some(found) = enter(child)?
    {
        return Ok(Some(found));
    }
    let (policy, mut trashed) = (folder.share.settings.name_policy, Vec::new());
    let prefix = (tenant, folder.share_id, parent_of(folder));
    for (.., id) in table::some::<TrashedChildren>(backup, &prefix, usize::MAX)? {
        if let Some(row) = table::get::<Items>(backup, &(tenant, id))?
            && let ItemState::Trashed(it) = row.state
            && row.name.key(policy) == name.key(policy)
        {
            trashed.push((it.at, id));
        }
    }
    trashed.sort_unstable();
    trashed.into_iter().rev().find_map(|(_, id)| enter(id).transpose()).transpose()
}

fn is_file(chain: &Chain) -> bool {
    matches!(chain.items.first(), Some((ItemId::File(_), _)))
}

/// Returns the share, folder or file at a location.
pub fn select(backup: &dyn Reader, location: &Location) -> Result<Selection, Denied> {
    let (tenant, chain) = resolve(backup, location)?;
    let (item, path) = (chain.items.first().map(|(id, _)| *id), path_of(&chain));
    Ok(Selection { tenant, share: chain.share_id, item, share_name: chain.share.name, path })
}

/// Lists by name the tenants, the shares of a tenant, or the items in a folder. Those in the
/// trash come last.
pub fn list(
    backup: &dyn Reader,
    location: &Location,
    (offset, limit): (u64, u32),
) -> Result<Page<BackupEntry>, Denied> {
    let mut entries = Vec::new();
    if location.share.is_some() {
        return list_folder(backup, location, Pager::new(offset, limit));
    } else if location.tenant.is_some() {
        let tenant = tenant(backup, location)?;
        for (id, row) in shares(backup, tenant)? {
            let owner = principal_name(backup, tenant, row.owner)?;
            let entry = BackupEntry::new(EntryId::Share(id), row.name);
            entries.push(BackupEntry { owner, trashed_at: row.trashed.map(|it| it.at), ..entry });
        }
    } else {
        for ((id,), row) in table::all::<Tenants>(backup, &())? {
            entries.push(BackupEntry::new(EntryId::Tenant(id), row.name));
        }
    }
    entries.sort_by_cached_key(|entry| (entry.name.to_lowercase(), entry.owner.clone()));
    let mut pager = Pager::new(offset, limit);
    entries.into_iter().for_each(|entry| pager.push(entry));
    Ok(pager.page())
}

fn list_folder(
    backup: &dyn Reader,
    location: &Location,
    mut pager: Pager<ItemId>,
) -> Result<Page<BackupEntry>, Denied> {
    let (tenant, folder) = resolve(backup, location)?;
    if is_file(&folder) {
        return Err(invalid("path", format!("\"{}\" is a file, not a folder", location.path)));
    }
    let prefix = (tenant, folder.share_id, parent_of(&folder));
    table::scan::<Children>(backup, &prefix, &mut |_, child| {
        pager.push(child.item);
        ControlFlow::Continue(())
    })?;
    table::scan::<TrashedChildren>(backup, &prefix, &mut |key, ()| {
        pager.push(key.3);
        ControlFlow::Continue(())
    })?;
    let (page, mut items) = (pager.page(), Vec::new());
    for id in page.items {
        let row = table::get::<Items>(backup, &(tenant, id))?;
        let row = row.ok_or(TableError::Invariant("a listed item is missing"))?;
        items.push(BackupEntry::of_item(id, &row));
    }
    Ok(Page { items, total: page.total })
}
