//! What a copy, a move and a restore do with the rows that other tables keep about an item.

use node_base::TenantId;

use super::relocate::Moving;
use crate::apply::{Step, Stop};
use crate::command::partial_restore::SavedItem;
use crate::table;
use crate::table::item::ItemId;
use crate::tables::TableError;

/// The effect of one operation on one table.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Hook<F> {
    /// A new item gets no rows, and a moved item's rows stay as they are.
    Nothing,
    /// The operation's own code writes the table, as it does the tree and its indexes.
    BuiltIn,
    /// The operation calls this function for each item, after it has written the item's row.
    Run(F),
}

/// Receives the source and its copy.
type CopyHook = fn(&mut Step<'_>, TenantId, ItemId, ItemId) -> Result<(), TableError>;
type MoveHook = fn(&mut Step<'_>, &mut Moving<'_>, ItemId) -> Result<(), Stop>;
/// Receives the item as the backup has it, and its new id.
type RestoreHook = fn(&mut Step<'_>, TenantId, &SavedItem, ItemId) -> Result<(), TableError>;

/// The `on` clause of a table's declaration.
#[derive(Debug)]
pub(crate) struct ItemHooks {
    pub(crate) on_copy: Hook<CopyHook>,
    /// A function runs only for a move to another share. The item keeps its id.
    pub(crate) on_move: Hook<MoveHook>,
    /// A restore from a backup into the running cluster.
    pub(crate) on_restore: Hook<RestoreHook>,
}

/// Returns the functions that tables have declared for one operation, ordered by table kind.
pub(super) fn declared<F>(operation: fn(&ItemHooks) -> Hook<F>) -> impl Iterator<Item = F> {
    table::definitions().filter_map(move |table| match operation(table.item_hooks?) {
        Hook::Run(function) => Some(function),
        Hook::Nothing | Hook::BuiltIn => None,
    })
}

/// Fails if a command changes a table whose hook for it is `Nothing`.
#[cfg(test)]
pub(crate) fn assert_declared(
    before: &dyn crate::tables::Reader,
    command: &crate::Command,
    writes: &crate::tables::Changes,
) {
    use crate::command::{Command, ItemCommand};

    let is_nothing: fn(&ItemHooks) -> bool = match command {
        Command::Item(ItemCommand::Copy { .. }) => |it| matches!(it.on_copy, Hook::Nothing),
        Command::Item(ItemCommand::Move { .. }) => |it| matches!(it.on_move, Hook::Nothing),
        Command::PartialRestore(_) => |it| matches!(it.on_restore, Hook::Nothing),
        _ => return,
    };
    for (key, _) in writes.iter().filter(|(key, value)| before.get(key).unwrap() != **value) {
        let table = table::kind_of(key).and_then(table::definition).unwrap();
        assert!(!table.item_hooks.is_some_and(is_nothing), "{} changes by {command:?}", table.name);
    }
}
