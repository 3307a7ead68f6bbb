//! Carries ACL restrictions over to an item from its *predecessors*: earlier holders of its name,
//! the document that it is a backup of, and sources that the client has declared. Saving or
//! recreating a restricted file must not expose its content.

use std::collections::BTreeSet;

use node_base::plant::{self, Bug};
use node_base::{Name, TenantId, feature, save_names};
use raft_meta::query::tree::holder;
use raft_schema::chain::{Chain, parent_of, policy};
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::connector::Connectors;
use raft_schema::table::item::{Children, ItemId};
use raft_schema::table::save::{FormerItem, NameHistories};

use super::{chain_of, history, readable, tenant};
use crate::rules::item::tree::leaf;
use crate::rules::permission::restrict::{self, Age};
use crate::rules::{Abort, Txn, token_limit};

/// The most siblings that are compared with a name such as `plan.bak`.
const STEM_SIBLINGS_MAX: usize = 16;

/// `None` stands for a restricted item whose permissions are unknown.
type Predecessors = BTreeSet<Option<ItemId>>;

/// Restricts an item that has just taken a name in a folder. Returns whether its row may have
/// changed. An ordinary name in a folder without history costs one lookup.
pub(crate) fn inherit(
    txn: &mut Txn<'_>,
    id: ItemId,
    (folder, name): (&Chain, &Name),
    age: Age,
) -> Result<bool, Abort> {
    if !applies(txn)? {
        return Ok(false);
    }
    let has_history = has_history(txn, folder)?;
    let mut found = of_originals(txn, folder, name, has_history)?;
    if has_history {
        found.extend(former_items(txn, folder, name)?.into_iter().map(Some));
        found.extend(declared(txn, folder, name)?);
        mark_filled(txn, folder, name)?;
    }
    if found.is_empty() || txn.level()? < feature::SAVES {
        return Ok(false);
    }
    for predecessor in found {
        restrict_to(txn, id, predecessor, age)?;
    }
    Ok(true)
}

/// Returns whether any name in the folder has a history. Unlike the lookup of a new name, this is
/// usually answered from the cache.
pub(super) fn has_history(txn: &Txn<'_>, folder: &Chain) -> Result<bool, Abort> {
    let prefix = (tenant(txn)?, folder.target());
    Ok(!table::some::<NameHistories>(txn.reader(), &prefix, 1)?.is_empty())
}

/// Like [`inherit`], for an item that was at `before` and has been renamed or moved by name.
pub(crate) fn inherit_after_move(txn: &mut Txn<'_>, before: &Chain) -> Result<(), Abort> {
    let (id, old) = leaf(before)?;
    let chain = chain_of(txn, id)?;
    let (folder, name) = (chain.parent(), leaf(&chain)?.1.name);
    let has_moved = (folder.target(), &name) != (before.parent().target(), &old.name);
    // A document that is set aside has its own content, whatever had the backup's name before.
    if has_moved && !save_names::is_backup_of(name.as_str(), old.name.as_str()) {
        inherit(txn, id, (&folder, &name), Age::Existing)?;
    }
    Ok(())
}

/// Restricts a file that has come from another share, as the caller has declared for its new name.
pub(crate) fn inherit_declared(
    txn: &mut Txn<'_>,
    id: ItemId,
    (folder, name): (&Chain, &Name),
) -> Result<(), Abort> {
    if !matches!(id, ItemId::File(_)) || txn.level()? < feature::SAVES_ACROSS_SHARES {
        return Ok(());
    }
    let found = declared(txn, folder, name)?;
    if !found.is_empty() {
        mark_filled(txn, folder, name)?;
    }
    found.into_iter().try_for_each(|predecessor| restrict_to(txn, id, predecessor, Age::Existing))
}

/// Restricts a backup that has been overwritten. It may be older than its document's restrictions.
pub(crate) fn inherit_after_overwrite(txn: &mut Txn<'_>, file: &Chain) -> Result<(), Abort> {
    let Some((id, item)) = file.items.first() else { return Ok(()) };
    let name = item.name.as_str();
    let is_backup = save_names::originals(name).iter().any(|it| save_names::is_backup_of(name, it));
    if is_backup && applies(txn)? && txn.level()? >= feature::SAVES {
        for original in of_originals(txn, &file.parent(), &item.name, false)? {
            restrict_to(txn, *id, original, Age::Existing)?;
        }
    }
    Ok(())
}

/// Makes an item no more open than a predecessor, if the caller may read that.
pub(crate) fn restrict_to(
    txn: &mut Txn<'_>,
    id: ItemId,
    predecessor: Option<ItemId>,
    age: Age,
) -> Result<(), Abort> {
    if predecessor == Some(id) || plant::on(Bug::OpenBackup) {
        return Ok(());
    }
    let chain = chain_of(txn, id)?;
    // A restricted token could otherwise lock a colleague out of their file by renaming it.
    let is_protected = age == Age::Existing
        && token_limit::is_bound(txn)?
        && leaf(&chain)?.1.owner != txn.author()?.1;
    let predecessor = match predecessor {
        Some(predecessor) => predecessor,
        None if is_protected => return Err(Refusal::TokenLimited.into()),
        None => return restrict::make_private(txn, &chain, age),
    };
    let Some(source) = readable(txn, predecessor)? else { return Ok(()) };
    if is_protected && restrict::would_narrow(txn, &source, &chain)? {
        return Err(Refusal::TokenLimited.into());
    }
    if matches!((id, predecessor), (ItemId::Folder(_), ItemId::Folder(_))) && source.is_trashed() {
        let key = history::folder_key(tenant(txn)?, Target::Item(id));
        history::add_former(txn, &key, FormerItem { item: predecessor, until: None })?;
    }
    restrict::carry_over(txn, &source, &chain, age)
}

/// Link visitors bring content from outside, and a sync with a file server may import its ACLs.
fn applies(txn: &Txn<'_>) -> Result<bool, Abort> {
    let Some(connector) = txn.caller.connector() else { return Ok(txn.user().is_ok()) };
    let row = table::get::<Connectors>(txn.reader(), &(connector.account.tenant, connector.id))?;
    Ok(row.is_some_and(|row| !row.rules.permissions) && txn.level()? >= feature::SAVES)
}

/// Returns the items that the name is a backup, temporary or conflict form of.
fn of_originals(
    txn: &Txn<'_>,
    folder: &Chain,
    name: &Name,
    has_history: bool,
) -> Result<Predecessors, Abort> {
    let tenant = tenant(txn)?;
    let mut found = Predecessors::new();
    for text in save_names::originals(name.as_str()) {
        let Ok(original) = Name::new(&text, policy(folder)) else { continue };
        match holder(txn.reader(), tenant, folder, &original, None)? {
            Some(sibling) => found.extend([Some(sibling)]),
            None if has_history => {
                found.extend(former_items(txn, folder, &original)?.into_iter().map(Some));
            }
            None => {}
        }
        if has_history {
            found.extend(declared(txn, folder, &original)?);
        }
    }
    if !found.iter().any(|it| matches!(it, Some(ItemId::File(_)))) {
        found.extend(with_same_stem(txn, tenant, folder, name)?.into_iter().map(Some));
    }
    Ok(found)
}

fn with_same_stem(
    txn: &Txn<'_>,
    tenant: TenantId,
    folder: &Chain,
    name: &Name,
) -> Result<Vec<ItemId>, Abort> {
    let stem = save_names::original_stem(name.as_str());
    let Some(Ok(stem)) = stem.map(|stem| Name::new(stem, policy(folder))) else {
        return Ok(Vec::new());
    };
    let start = history::key(tenant, folder.target(), &stem).2 + ".";
    let prefix = (tenant, folder.share_id, parent_of(folder));
    let first = (prefix.0, prefix.1, prefix.2, start.clone());
    let (tables, limit) = (txn.reader(), STEM_SIBLINGS_MAX);
    let mut rows = table::range::read::<Children>(tables, &prefix, Some(&first), false, limit)?;
    rows.retain(|(key, child)| child.own_permissions && key.3.starts_with(&start));
    Ok(rows.into_iter().map(|(_, child)| child.item).collect())
}

/// Returns what had the name in this folder, or in a deleted folder that it has replaced.
fn former_items(txn: &Txn<'_>, folder: &Chain, name: &Name) -> Result<Vec<ItemId>, Abort> {
    let tenant = tenant(txn)?;
    let former_in = |folder: Target| {
        let row = history::read(txn, &history::key(tenant, folder, name));
        row.map(|row| row.former.into_iter().map(|former| former.item))
    };
    let mut found: Vec<ItemId> = former_in(folder.target())?.collect();
    for replaced in history::read(txn, &history::folder_key(tenant, folder.target()))?.former {
        let replaced = chain_of(txn, replaced.item)?;
        found.extend(holder(txn.reader(), tenant, &replaced, name, None)?);
        found.extend(former_in(replaced.target())?);
    }
    Ok(found)
}

/// Returns what the caller has declared for the name. A predecessor that they could read then, and
/// that has since been purged or hidden from them, counts as unknown.
fn declared(txn: &Txn<'_>, folder: &Chain, name: &Name) -> Result<Predecessors, Abort> {
    let (tenant, user) = txn.author()?;
    let mut found = Predecessors::new();
    let row = history::read(txn, &history::key(tenant, folder.target(), name))?;
    for declared in row.declared.into_iter().filter(|declared| declared.user == user) {
        let chain = declared.item.map(|item| readable(txn, item)).transpose()?.flatten();
        found.insert(chain.and(declared.item));
    }
    Ok(found)
}

/// Ends any save in progress at this name, and the caller's declarations for it.
pub(super) fn mark_filled(txn: &mut Txn<'_>, folder: &Chain, name: &Name) -> Result<(), Abort> {
    let (tenant, user) = txn.author()?;
    let key = history::key(tenant, folder.target(), name);
    let mut row = history::read(txn, &key)?;
    let declarations = row.declared.len();
    row.declared.retain(|declared| declared.user != user);
    if row.vacancy.take().is_some() || row.declared.len() < declarations {
        history::write(txn, &key, row)?;
    }
    Ok(())
}
