//! Finds the items that a name's new content may come from, and carries their restrictions over.

use std::collections::BTreeSet;

use node_base::plant::{self, Bug};
use node_base::{Name, TenantId, save_names};
use raft_meta::query::tree::holder;
use raft_schema::chain::{Chain, parent_of, policy};
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::connector::Connectors;
use raft_schema::table::item::{Children, ItemId};
use raft_schema::table::save::{FormerItem, NameHistories};

use super::{LEVEL, chain_of, history, readable, tenant};
use crate::rules::item::place::bottom;
use crate::rules::permission::restrict::{self, Age};
use crate::rules::{Step, Stop, token_limit};

/// The most siblings that are compared with a name such as `plan.bak`.
const STEM_SIBLINGS_MAX: usize = 16;

/// `None` stands for a restricted item whose permissions are unknown.
type Predecessors = BTreeSet<Option<ItemId>>;

/// Restricts an item that has just taken a name in a folder. Returns whether its row may have
/// changed. An ordinary name in a folder without history costs one lookup.
pub(crate) fn inherit(
    step: &mut Step<'_>,
    id: ItemId,
    (folder, name): (&Chain, &Name),
    age: Age,
) -> Result<bool, Stop> {
    if !applies(step)? {
        return Ok(false);
    }
    let has_history = has_history(step, folder)?;
    let mut found = of_originals(step, folder, name, has_history)?;
    if has_history {
        found.extend(former_items(step, folder, name)?.into_iter().map(Some));
        found.extend(declared(step, folder, name)?);
        mark_filled(step, folder, name)?;
    }
    if found.is_empty() || step.level()? < LEVEL {
        return Ok(false);
    }
    for predecessor in found {
        succeed(step, id, predecessor, age)?;
    }
    Ok(true)
}

/// Returns whether any name in the folder has a history. Unlike the lookup of a new name, this is
/// usually answered from the cache.
pub(super) fn has_history(step: &Step<'_>, folder: &Chain) -> Result<bool, Stop> {
    let prefix = (tenant(step)?, folder.target());
    Ok(!table::some::<NameHistories>(step.reader(), &prefix, 1)?.is_empty())
}

/// Like [`inherit`], for an item that was at `before` and has been renamed or moved by name.
pub(crate) fn inherit_after_move(step: &mut Step<'_>, before: &Chain) -> Result<(), Stop> {
    let (id, old) = bottom(before)?;
    let chain = chain_of(step, id)?;
    let (folder, name) = (chain.parent(), bottom(&chain)?.1.name);
    let has_moved = (folder.target(), &name) != (before.parent().target(), &old.name);
    // A document that is set aside has its own content, whatever had the backup's name before.
    if has_moved && !save_names::is_backup_of(name.as_str(), old.name.as_str()) {
        inherit(step, id, (&folder, &name), Age::Existing)?;
    }
    Ok(())
}

/// Restricts a backup that has been overwritten. It may be older than its document's restrictions.
pub(crate) fn inherit_after_overwrite(step: &mut Step<'_>, file: &Chain) -> Result<(), Stop> {
    let Some((id, item)) = file.items.first() else { return Ok(()) };
    let name = item.name.as_str();
    let is_backup = save_names::originals(name).iter().any(|it| save_names::is_backup_of(name, it));
    if is_backup && applies(step)? && step.level()? >= LEVEL {
        for original in of_originals(step, &file.parent(), &item.name, false)? {
            succeed(step, *id, original, Age::Existing)?;
        }
    }
    Ok(())
}

/// Makes an item no more open than a predecessor, if the caller may read that.
pub(crate) fn succeed(
    step: &mut Step<'_>,
    id: ItemId,
    predecessor: Option<ItemId>,
    age: Age,
) -> Result<(), Stop> {
    if predecessor == Some(id) || plant::on(Bug::OpenBackup) {
        return Ok(());
    }
    let chain = chain_of(step, id)?;
    // A narrowed token could otherwise lock a colleague out of their file by renaming it.
    let is_protected = age == Age::Existing
        && token_limit::is_bound(step)?
        && bottom(&chain)?.1.owner != step.who()?.1;
    let predecessor = match predecessor {
        Some(predecessor) => predecessor,
        None if is_protected => return Err(Refusal::TokenLimited.into()),
        None => return restrict::make_private(step, &chain, age),
    };
    let Some(source) = readable(step, predecessor)? else { return Ok(()) };
    if is_protected && restrict::would_narrow(step, &source, &chain)? {
        return Err(Refusal::TokenLimited.into());
    }
    if matches!((id, predecessor), (ItemId::Folder(_), ItemId::Folder(_))) && source.is_trashed() {
        let key = history::folder_key(tenant(step)?, Target::Item(id));
        history::add_former(step, &key, FormerItem { item: predecessor, until: None })?;
    }
    restrict::carry_over(step, &source, &chain, age)
}

/// Link visitors bring content from outside, and a connector may import its source's permissions.
fn applies(step: &Step<'_>) -> Result<bool, Stop> {
    let Some(connector) = step.caller.connector() else { return Ok(step.user().is_ok()) };
    let row = table::get::<Connectors>(step.reader(), &(connector.account.tenant, connector.id))?;
    Ok(row.is_some_and(|row| !row.rules.permissions) && step.level()? >= LEVEL)
}

/// Returns the items that the name is a backup, temporary or conflict form of.
fn of_originals(
    step: &Step<'_>,
    folder: &Chain,
    name: &Name,
    has_history: bool,
) -> Result<Predecessors, Stop> {
    let tenant = tenant(step)?;
    let mut found = Predecessors::new();
    for text in save_names::originals(name.as_str()) {
        let Ok(original) = Name::new(&text, policy(folder)) else { continue };
        match holder(step.reader(), tenant, folder, &original, None)? {
            Some(sibling) => found.extend([Some(sibling)]),
            None if has_history => {
                found.extend(former_items(step, folder, &original)?.into_iter().map(Some));
            }
            None => {}
        }
        if has_history {
            found.extend(declared(step, folder, &original)?);
        }
    }
    if !found.iter().any(|it| matches!(it, Some(ItemId::File(_)))) {
        found.extend(with_same_stem(step, tenant, folder, name)?.into_iter().map(Some));
    }
    Ok(found)
}

fn with_same_stem(
    step: &Step<'_>,
    tenant: TenantId,
    folder: &Chain,
    name: &Name,
) -> Result<Vec<ItemId>, Stop> {
    let stem = save_names::original_stem(name.as_str());
    let Some(Ok(stem)) = stem.map(|stem| Name::new(stem, policy(folder))) else {
        return Ok(Vec::new());
    };
    let start = history::key(tenant, folder.target(), &stem).2 + ".";
    let prefix = (tenant, folder.share_id, parent_of(folder));
    let first = (prefix.0, prefix.1, prefix.2, start.clone());
    let (tables, limit) = (step.reader(), STEM_SIBLINGS_MAX);
    let mut rows = table::range::read::<Children>(tables, &prefix, Some(&first), false, limit)?;
    rows.retain(|(key, child)| child.own_permissions && key.3.starts_with(&start));
    Ok(rows.into_iter().map(|(_, child)| child.item).collect())
}

/// Returns what had the name in this folder, or in a deleted folder that it has replaced.
fn former_items(step: &Step<'_>, folder: &Chain, name: &Name) -> Result<Vec<ItemId>, Stop> {
    let tenant = tenant(step)?;
    let former_in = |folder: Target| {
        let row = history::read(step, &history::key(tenant, folder, name));
        row.map(|row| row.former.into_iter().map(|former| former.item))
    };
    let mut found: Vec<ItemId> = former_in(folder.target())?.collect();
    for replaced in history::read(step, &history::folder_key(tenant, folder.target()))?.former {
        let replaced = chain_of(step, replaced.item)?;
        found.extend(holder(step.reader(), tenant, &replaced, name, None)?);
        found.extend(former_in(replaced.target())?);
    }
    Ok(found)
}

/// Returns what the caller has declared for the name. A predecessor that they could read then, and
/// that has since been purged or hidden from them, counts as unknown.
fn declared(step: &Step<'_>, folder: &Chain, name: &Name) -> Result<Predecessors, Stop> {
    let (tenant, user) = step.who()?;
    let mut found = Predecessors::new();
    let row = history::read(step, &history::key(tenant, folder.target(), name))?;
    for declared in row.declared.into_iter().filter(|declared| declared.user == user) {
        let chain = declared.item.map(|item| readable(step, item)).transpose()?.flatten();
        found.insert(chain.and(declared.item));
    }
    Ok(found)
}

/// Ends the name's vacancy, and the caller's declarations for it.
pub(super) fn mark_filled(step: &mut Step<'_>, folder: &Chain, name: &Name) -> Result<(), Stop> {
    let (tenant, user) = step.who()?;
    let key = history::key(tenant, folder.target(), name);
    let mut row = history::read(step, &key)?;
    let declarations = row.declared.len();
    row.declared.retain(|declared| declared.user != user);
    if row.vacancy.take().is_some() || row.declared.len() < declarations {
        history::write(step, &key, row)?;
    }
    Ok(())
}
