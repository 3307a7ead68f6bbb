//! Carries an item's side data (attributes, WebDAV properties, conflicts) through a copy, move or
//! restore. Each table that is keyed by item declares its hooks, so that none is overlooked.

use node_base::TenantId;
use raft_schema::command::partial_restore::SavedItem;
use raft_schema::table;
use raft_schema::table::hooks::{CopyHook, Hook, ItemHooks, MoveHook, RestoreHook};
use raft_schema::table::item::ItemId;
use raft_schema::tables::TableError;

use super::relocate::{ShareMove, move_conflicts};
use crate::rules::{Abort, Txn, attribute, connector, dav};

pub(crate) fn on_copy(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    source: ItemId,
    copy: ItemId,
) -> Result<(), TableError> {
    declared(|it| it.on_copy).try_for_each(|hook| match hook {
        CopyHook::Attributes => attribute::copy_attributes(txn, tenant, source, copy),
        CopyHook::Properties => dav::copy_properties(txn, tenant, source, copy),
    })
}

pub(super) fn on_move(
    txn: &mut Txn<'_>,
    mover: &mut ShareMove<'_>,
    id: ItemId,
) -> Result<(), Abort> {
    declared(|it| it.on_move).try_for_each(|hook| match hook {
        MoveHook::Conflicts => move_conflicts(txn, mover, id),
    })
}

/// `saved` is the item as the backup has it, and `id` is its new id.
pub(super) fn on_restore(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    saved: &SavedItem,
    id: ItemId,
) -> Result<(), TableError> {
    declared(|it| it.on_restore).try_for_each(|hook| match hook {
        RestoreHook::Properties => dav::restore_properties(txn, tenant, saved, id),
        RestoreHook::Published => connector::published::restore(txn, tenant, id),
    })
}

/// Returns the hooks that tables have declared for one operation, ordered by table kind.
fn declared<F>(operation: fn(&ItemHooks) -> Hook<F>) -> impl Iterator<Item = F> {
    table::definitions().filter_map(move |table| match operation(table.item_hooks?) {
        Hook::Run(hook) => Some(hook),
        Hook::Nothing | Hook::BuiltIn => None,
    })
}
