//! Creates a folder: checks its name and depth, then updates usage, the change feed and the audit
//! log. If it replaces an item with a restrictive ACL, it inherits those restrictions.

use node_base::Name;
use raft_schema::chain::{Chain, policy};
use raft_schema::command::ParentRef;
use raft_schema::outcome::ItemView;
use raft_schema::table::change::ChangeKind;
use raft_schema::table::item::{Body, Item, ItemId, Items};

use super::tree::{
    check_path, destination_of, feed_draft, list_new, new_item, parse_name, record_new_folder,
    require_free,
};
use crate::rules::permission::removed;
use crate::rules::permission::restrict::Age;
use crate::rules::quota::{self, Delta};
use crate::rules::save::successor;
use crate::rules::{Abort, Txn, feed, import};

pub(crate) fn folder(txn: &mut Txn<'_>, place: ParentRef, text: &str) -> Result<ItemView, Abort> {
    let mut chain = destination_of(txn, place)?;
    let name = parse_name(text, &chain)?;
    let created = insert(txn, &chain, name)?;
    chain.items.insert(0, created);
    super::leaf_view(txn, &chain)
}

/// The caller has checked CREATE on `above`, the parent folder with its ancestors.
pub(crate) fn insert(
    txn: &mut Txn<'_>,
    above: &Chain,
    name: Name,
) -> Result<(ItemId, Item), Abort> {
    let ((tenant, _), owner) = (txn.author()?, import::new_owner(txn, above)?);
    let row = Item { owner, ..new_item(txn, above, name, Body::Folder)? };
    let (id, mut item) = store(txn, above, row, None)?;
    if successor::inherit(txn, id, (above, &item.name), Age::New)? {
        item = raft_schema::table::get::<Items>(txn.reader(), &(tenant, id))?.unwrap_or(item);
    }
    Ok((id, item))
}

/// Like [`insert`], for a folder with the owner and the ACL of a deleted one.
pub(super) fn insert_like(
    txn: &mut Txn<'_>,
    above: &Chain,
    name: Name,
    (original, row): (ItemId, &Item),
) -> Result<(ItemId, Item), Abort> {
    let Item { owner, has_own_entries, inherits, .. } = *row;
    let item =
        Item { owner, has_own_entries, inherits, ..new_item(txn, above, name, Body::Folder)? };
    store(txn, above, item, Some(original))
}

fn store(
    txn: &mut Txn<'_>,
    above: &Chain,
    item: Item,
    acl_of: Option<ItemId>,
) -> Result<(ItemId, Item), Abort> {
    let (tenant, _) = txn.author()?;
    require_free(txn, above, &item.name, None)?;
    check_path(txn, above, &item.name, None)?;
    super::depth::check_new_folder(txn, above)?;
    let id = ItemId::Folder(txn.new_id());
    if let Some(original) = acl_of {
        removed::copy_acl(txn, tenant, (original, &item), id)?;
    }
    super::index::insert(txn, tenant, id, &item)?;
    list_new(txn, tenant, id, &item, policy(above))?;
    quota::charge(txn, tenant, item.share, item.owner, Delta { folders: 1, ..Delta::default() })?;
    feed::append(txn, tenant, item.share, feed_draft(id, &item, ChangeKind::Created))?;
    record_new_folder(txn, tenant, (id, &item), above)?;
    Ok((id, item))
}
