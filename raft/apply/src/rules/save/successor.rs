//! Carries ACL restrictions over to an item from its *predecessors*. A new item has its folder's
//! permissions, unless a [`Fact`] ties it to a restricted one.

use std::collections::{BTreeMap, BTreeSet};

use node_base::plant::{self, Bug};
use node_base::{Name, feature, name_forms, save_names};
use raft_meta::query::tree::holder;
use raft_schema::chain::{Chain, policy};
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::connector::Connectors;
use raft_schema::table::item::ItemId;
use raft_schema::table::save::{Fact, FormerItem, NameHistories};

use super::{chain_of, guesses, history, knows_only_paths, readable, tenant};
use crate::rules::item::tree::leaf;
use crate::rules::permission::restrict::{self, Age};
use crate::rules::{Abort, Txn, token_limit};

/// `None` stands for a restricted item whose permissions are unknown.
pub(super) type Predecessors = BTreeSet<Option<ItemId>>;
/// The predecessors with the fact about each.
type Facts = BTreeMap<Option<ItemId>, Fact>;

/// Restricts an item that has just taken a name in a folder. Returns whether its row may have
/// changed. An ordinary name in a folder without history costs two lookups.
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
    let mut found = of_documents(txn, folder, name, has_history)?;
    if has_history {
        found.extend(at_path(txn, folder, name)?);
        mark_filled(txn, folder, name)?;
    }
    if found.is_empty() || txn.level()? < feature::SAVES {
        return Ok(false);
    }
    for (predecessor, fact) in found {
        restrict_for(txn, id, predecessor, (age, fact))?;
    }
    Ok(true)
}

/// Returns the documents of which the name is a backup, a temporary file or a conflict copy.
fn of_documents(
    txn: &Txn<'_>,
    folder: &Chain,
    name: &Name,
    has_history: bool,
) -> Result<Facts, Abort> {
    if txn.level()? < feature::RESTRICTION_FACTS || plant::on(Bug::GuessLookalike) {
        let guessed = guesses::of_originals(txn, folder, name, has_history)?;
        return Ok(guessed.into_iter().map(|it| (it, Fact::NameForm)).collect());
    }
    let mut found = Facts::new();
    for text in name_forms::documents(name.as_str()) {
        let Ok(document) = Name::new(&text, policy(folder)) else { continue };
        match holder(txn.reader(), tenant(txn)?, folder, &document, None)? {
            Some(file @ ItemId::File(_)) => found.extend([(Some(file), Fact::NameForm)]),
            None if has_history => found.extend(at_path(txn, folder, &document)?),
            _ => {}
        }
    }
    Ok(found)
}

/// Returns what the caller has declared for a name. If it knows only paths, this includes what is
/// in the trash under that name, and what it has just moved away.
fn at_path(txn: &Txn<'_>, folder: &Chain, name: &Name) -> Result<Facts, Abort> {
    let mut former = Vec::new();
    if knows_only_paths(txn) || txn.level()? < feature::RESTRICTION_FACTS {
        former = former_items(txn, folder, name)?;
        former.extend(history::moved_away(txn, folder.target(), name)?);
    }
    let former = former.into_iter().map(|item| (Some(item), Fact::Path));
    let declared = declared(txn, folder, name)?.into_iter().map(|item| (item, Fact::Content));
    Ok(former.chain(declared).collect())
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
        for (original, fact) in of_documents(txn, &file.parent(), &item.name, false)? {
            restrict_for(txn, *id, original, (Age::Existing, fact))?;
        }
    }
    Ok(())
}

/// Like [`restrict_for`], for an item that has the predecessor's content.
pub(crate) fn restrict_to(
    txn: &mut Txn<'_>,
    id: ItemId,
    predecessor: Option<ItemId>,
    age: Age,
) -> Result<(), Abort> {
    restrict_for(txn, id, predecessor, (age, Fact::Content))
}

/// Makes an item no more open than a predecessor, if the caller may read that.
pub(super) fn restrict_for(
    txn: &mut Txn<'_>,
    id: ItemId,
    predecessor: Option<ItemId>,
    (age, fact): (Age, Fact),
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
        None => return restrict::make_private(txn, &chain, (age, Fact::Content)),
    };
    let Some(source) = readable(txn, predecessor)? else { return Ok(()) };
    if is_protected && restrict::would_narrow(txn, &source, &chain)? {
        return Err(Refusal::TokenLimited.into());
    }
    if matches!((id, predecessor), (ItemId::Folder(_), ItemId::Folder(_))) && source.is_trashed() {
        let (tenant, former) = (tenant(txn)?, FormerItem { item: predecessor, until: None });
        history::add_former(txn, &history::folder_key(tenant, Target::Item(id)), former)?;
        if (age, fact) == (Age::New, Fact::Content) && txn.level()? >= feature::FOLDER_STAND_INS {
            history::add_former(txn, &history::stand_in_key(tenant, id), former)?;
        }
    }
    restrict::carry_over(txn, &source, &chain, (age, fact))
}

/// Link visitors bring content from outside, and a sync with a file server may import its ACLs.
fn applies(txn: &Txn<'_>) -> Result<bool, Abort> {
    let Some(connector) = txn.caller.connector() else { return Ok(txn.user().is_ok()) };
    let row = table::get::<Connectors>(txn.reader(), &(connector.account.tenant, connector.id))?;
    Ok(row.is_some_and(|row| !row.rules.permissions) && txn.level()? >= feature::SAVES)
}

/// Returns what had the name in this folder, or in a deleted folder that it has replaced.
pub(super) fn former_items(
    txn: &Txn<'_>,
    folder: &Chain,
    name: &Name,
) -> Result<Vec<ItemId>, Abort> {
    let (tenant, counts_renames) = (tenant(txn)?, txn.level()? < feature::RESTRICTION_FACTS);
    let former_in = |folder: Target| {
        let row = history::read(txn, &history::key(tenant, folder, name));
        let counts = move |former: &FormerItem| counts_renames || former.until.is_none();
        row.map(|row| row.former.into_iter().filter(counts).map(|former| former.item))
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
pub(super) fn declared(txn: &Txn<'_>, folder: &Chain, name: &Name) -> Result<Predecessors, Abort> {
    let (tenant, user) = txn.author()?;
    let mut found = Predecessors::new();
    let row = history::read(txn, &history::key(tenant, folder.target(), name))?;
    for declared in row.declared.into_iter().filter(|declared| declared.user == user) {
        let chain = declared.item.map(|item| readable(txn, item)).transpose()?.flatten();
        found.insert(chain.and(declared.item));
    }
    Ok(found)
}

/// Ends any save in progress at this name, and the caller's declarations for it. The name's former
/// items have counted once, and count no more.
pub(super) fn mark_filled(txn: &mut Txn<'_>, folder: &Chain, name: &Name) -> Result<(), Abort> {
    let (tenant, user) = txn.author()?;
    let key = history::key(tenant, folder.target(), name);
    let mut row = history::read(txn, &key)?;
    let entries = row.declared.len() + row.former.len();
    row.declared.retain(|declared| declared.user != user);
    if txn.level()? >= feature::RESTRICTION_FACTS {
        row.former.clear();
        history::forget_moves(txn, &key)?;
    }
    if row.vacancy.take().is_some() || row.declared.len() + row.former.len() < entries {
        history::write(txn, &key, row)?;
    }
    Ok(())
}
