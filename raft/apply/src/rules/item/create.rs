//! Folders are made.

use node_base::Name;
use raft_schema::chain::{Chain, policy};
use raft_schema::command::ParentRef;
use raft_schema::outcome::ItemView;
use raft_schema::table::change::ChangeKind;
use raft_schema::table::item::{Body, Item, ItemId, Items};

use super::place::{
    change, list_new, name, new_item, record_new_folder, require_free, require_room, target,
};
use crate::rules::permission::restrict::Age;
use crate::rules::quota::{self, Delta};
use crate::rules::save::successor;
use crate::rules::{Step, Stop, feed};

pub(crate) fn folder(step: &mut Step<'_>, place: ParentRef, text: &str) -> Result<ItemView, Stop> {
    let mut chain = target(step, place)?;
    let name = name(text, &chain)?;
    let made = make(step, &chain, name)?;
    chain.items.insert(0, made);
    super::bottom_view(step, &chain)
}

/// Makes a folder in one that the caller may create in.
pub(crate) fn make(step: &mut Step<'_>, above: &Chain, name: Name) -> Result<(ItemId, Item), Stop> {
    let (tenant, user) = step.who()?;
    require_free(step, above, &name, None)?;
    require_room(step, above, &name, None)?;
    super::depth::check_new_folder(step, above)?;
    let id = ItemId::Folder(step.new_id());
    let mut item = new_item(step, above, name, Body::Folder)?;
    super::index::insert(step, tenant, id, &item)?;
    list_new(step, tenant, id, &item, policy(above))?;
    quota::charge(step, tenant, item.share, user, Delta { folders: 1, ..Delta::default() })?;
    feed::append(step, tenant, item.share, change(id, &item, ChangeKind::Created))?;
    record_new_folder(step, tenant, (id, &item), above)?;
    if successor::inherit(step, id, (above, &item.name), Age::New)? {
        item = raft_schema::table::get::<Items>(step.reader(), &(tenant, id))?.unwrap_or(item);
    }
    Ok((id, item))
}
