//! Finds and lists tenants, shares and items in the metadata of a backup.

use std::ops::ControlFlow;

use node_base::{Name, NamePolicy, ShareId, TenantId, Timestamp};

use super::path_of;
use super::plan::{chain_of, principal_name};
use crate::apply::item::place::{holder, parent_of};
use crate::chain::Chain;
use crate::outcome::{Invalid, Refusal};
use crate::query::Denied;
use crate::query::page::{Page, Pager};
use crate::table;
use crate::table::item::{Body, Children, ItemId, Items};
use crate::table::partial_restore::Selection;
use crate::table::people::Tenants;
use crate::table::share::{Share, Shares};
use crate::tables::{Reader, TableError};

/// A place in a backup. Tenants and shares are given by name or id.
#[derive(Debug, Clone, Default)]
pub struct Location {
    /// With a share, it may be left out if the backup has one tenant.
    pub tenant: Option<String>,
    pub share: Option<String>,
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
}

impl BackupEntry {
    fn new(id: EntryId, name: String) -> Self {
        Self { id, name, owner: None, size: None, modified_at: None }
    }
}

fn invalid(field: &str, rule: &str) -> Denied {
    Refusal::invalid(field, Invalid::Rule(rule.to_owned())).into()
}

/// Returns the only candidate with this name or id.
fn only<I: ToString>(
    field: &str,
    wanted: Option<&str>,
    candidates: impl Iterator<Item = (I, String)>,
) -> Result<I, Denied> {
    let mut found = candidates
        .filter(|(id, name)| wanted.is_none_or(|text| text == name || text == id.to_string()));
    match (found.next(), found.next()) {
        (Some((id, _)), None) => Ok(id),
        (None, _) => Err(invalid(field, "is not in this backup")),
        _ if wanted.is_none() => Err(invalid(field, "is required, because the backup has several")),
        _ => Err(invalid(field, "is a name that several have in this backup; use the id")),
    }
}

fn tenant(backup: &dyn Reader, location: &Location) -> Result<TenantId, Denied> {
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
    let mut chain = chain_of(backup, (tenant, share), None)?;
    let absent = || invalid("path", "is not in this backup");
    for segment in location.path.split('/').filter(|segment| !segment.is_empty()) {
        let name = Name::new(segment, NamePolicy::Any).map_err(|_| absent())?;
        let child = holder(backup, tenant, &chain, &name, None)?.filter(|_| !is_file(&chain));
        chain = chain_of(backup, (tenant, share), Some(child.ok_or_else(absent)?))?;
    }
    Ok((tenant, chain))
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

/// Lists by name the tenants, the shares of a tenant, or the items in a folder.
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
            entries.push(BackupEntry { owner, ..BackupEntry::new(EntryId::Share(id), row.name) });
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
        return Err(invalid("path", "is a file, not a folder"));
    }
    let prefix = (tenant, folder.share_id, parent_of(&folder));
    table::scan::<Children>(backup, &prefix, &mut |_, child| {
        pager.push(child.item);
        ControlFlow::Continue(())
    })?;
    let (page, mut items) = (pager.page(), Vec::new());
    for id in page.items {
        let row = table::get::<Items>(backup, &(tenant, id))?;
        let row = row.ok_or(TableError::Invariant("a listed item is missing"))?;
        let size = if let Body::File(file) = &row.body { Some(file.size) } else { None };
        let entry = BackupEntry::new(EntryId::Item(id), row.name.to_string());
        items.push(BackupEntry { size, modified_at: Some(row.modified_at), ..entry });
    }
    Ok(Page { items, total: page.total })
}
