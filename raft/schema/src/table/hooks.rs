//! What a copy, a move and a restore do with the rows that other tables keep about an item.

/// The effect of one operation on one table.
#[derive(Debug, Clone, Copy)]
pub enum Hook<F> {
    /// A new item gets no rows, and a moved item's rows stay as they are.
    Nothing,
    /// The operation's own code writes the table, as it does the tree and its indexes.
    BuiltIn,
    /// The operation runs this hook for each item, after it has written the item's row.
    Run(F),
}

/// The `on_item` clause of a table's declaration.
#[derive(Debug)]
pub struct ItemHooks {
    pub on_copy: Hook<CopyHook>,
    /// A hook runs only for a move to another share. The item keeps its id.
    pub on_move: Hook<MoveHook>,
    /// A restore from a backup into the running cluster.
    pub on_restore: Hook<RestoreHook>,
}

#[derive(Debug, Clone, Copy)]
pub enum CopyHook {
    Attributes,
    Properties,
}

#[derive(Debug, Clone, Copy)]
pub enum MoveHook {
    Conflicts,
}

#[derive(Debug, Clone, Copy)]
pub enum RestoreHook {
    Properties,
    Published,
}
