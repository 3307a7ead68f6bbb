//! Runs the hooks that tables declare for a copy, a move and a restore of an item.

use node_base::TenantId;
use raft_schema::command::partial_restore::SavedItem;
use raft_schema::table;
use raft_schema::table::hooks::{CopyHook, Hook, ItemHooks, MoveHook, RestoreHook};
use raft_schema::table::item::ItemId;
use raft_schema::tables::TableError;

use super::relocate::{Moving, move_conflicts};
use crate::rules::{Step, Stop, attribute, dav};

pub(crate) fn on_copy(
    step: &mut Step<'_>,
    tenant: TenantId,
    source: ItemId,
    copy: ItemId,
) -> Result<(), TableError> {
    declared(|it| it.on_copy).try_for_each(|hook| match hook {
        CopyHook::Attributes => attribute::copy_attributes(step, tenant, source, copy),
        CopyHook::Properties => dav::copy_properties(step, tenant, source, copy),
    })
}

pub(super) fn on_move(
    step: &mut Step<'_>,
    moving: &mut Moving<'_>,
    id: ItemId,
) -> Result<(), Stop> {
    declared(|it| it.on_move).try_for_each(|hook| match hook {
        MoveHook::Conflicts => move_conflicts(step, moving, id),
    })
}

/// `saved` is the item as the backup has it, and `id` is its new id.
pub(super) fn on_restore(
    step: &mut Step<'_>,
    tenant: TenantId,
    saved: &SavedItem,
    id: ItemId,
) -> Result<(), TableError> {
    declared(|it| it.on_restore).try_for_each(|hook| match hook {
        RestoreHook::Properties => dav::restore_properties(step, tenant, saved, id),
    })
}

/// Returns the hooks that tables have declared for one operation, ordered by table kind.
fn declared<F>(operation: fn(&ItemHooks) -> Hook<F>) -> impl Iterator<Item = F> {
    table::definitions().filter_map(move |table| match operation(table.item_hooks?) {
        Hook::Run(hook) => Some(hook),
        Hook::Nothing | Hook::BuiltIn => None,
    })
}
