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
    require_free(txn, above, &name, None)?;
    check_path(txn, above, &name, None)?;
    super::depth::check_new_folder(txn, above)?;
    let id = ItemId::Folder(txn.new_id());
    let mut item = Item { owner, ..new_item(txn, above, name, Body::Folder)? };
    super::index::insert(txn, tenant, id, &item)?;
    list_new(txn, tenant, id, &item, policy(above))?;
    quota::charge(txn, tenant, item.share, owner, Delta { folders: 1, ..Delta::default() })?;
    feed::append(txn, tenant, item.share, feed_draft(id, &item, ChangeKind::Created))?;
    record_new_folder(txn, tenant, (id, &item), above)?;
    if successor::inherit(txn, id, (above, &item.name), Age::New)? {
        item = raft_schema::table::get::<Items>(txn.reader(), &(tenant, id))?.unwrap_or(item);
    }
    Ok((id, item))
}
