//! Limits folder nesting, from feature level 2 (the cluster-wide version of the rules) on.
//!
//! Level 1 limits the folders *above* an item, which lets a folder itself be one level too deep.
//! Such trees keep working: only a change that puts a folder deeper than it was is checked.

use node_base::{FolderId, ShareId, TenantId, feature, limits};
use raft_meta::query::tree::contents;
use raft_schema::chain::Chain;
use raft_schema::outcome::{Invalid, Refusal};
use raft_schema::table::item::ItemId;
use raft_schema::tables::{Reader, TableError};

use super::tree::extent_of;
use crate::rules::{Abort, Txn};

/// Items examined in the search for a folder on a subtree's lowest level. Beyond that the subtree
/// is accepted: it has passed the level 1 rule, so it is at most one level too deep.
const SEARCH_MAX: usize = 10_000;

pub(super) fn check_new_folder(txn: &Txn<'_>, parent: &Chain) -> Result<(), Abort> {
    if parent.items.len() >= limits::DEPTH_MAX && txn.level()? >= feature::DEPTH_LIMIT {
        return Err(too_deep());
    }
    Ok(())
}

/// Refuses to move or copy a folder into `parent` if it, or a folder below it, would be too deep.
/// `levels` is how far its contents reach, files included.
pub(super) fn check_subtree(
    txn: &Txn<'_>,
    tenant: TenantId,
    parent: &Chain,
    (folder, levels): (FolderId, u32),
) -> Result<(), Abort> {
    let above = parent.items.len();
    if above + (levels as usize) < limits::DEPTH_MAX || txn.level()? < feature::DEPTH_LIMIT {
        return Ok(());
    }
    let Some(source) = Chain::of(txn.reader(), tenant, ItemId::Folder(folder))? else {
        return Ok(());
    };
    let goes_deeper = above >= source.items.len();
    let forbidden = limits::DEPTH_MAX.saturating_sub(above);
    if goes_deeper && has_folder_at(txn.reader(), (tenant, source.share_id), folder, forbidden)? {
        return Err(too_deep());
    }
    Ok(())
}

/// Whether there is a folder `distance` levels below `top`.
fn has_folder_at(
    tables: &dyn Reader,
    (tenant, share): (TenantId, ShareId),
    top: FolderId,
    distance: usize,
) -> Result<bool, TableError> {
    let (mut open, mut budget) = (vec![(top, distance)], SEARCH_MAX);
    while let Some((folder, distance)) = open.pop() {
        if distance == 0 {
            return Ok(true);
        }
        if budget == 0 || (extent_of(tables, tenant, folder)?.levels as usize) < distance {
            continue;
        }
        let children = contents(tables, tenant, share, Some(folder), budget)?;
        budget = budget.saturating_sub(children.len());
        open.extend(children.into_iter().filter_map(|child| match child {
            ItemId::Folder(child) => Some((child, distance - 1)),
            ItemId::File(_) => None,
        }));
    }
    Ok(false)
}

fn too_deep() -> Abort {
    Refusal::invalid("parent_id", Invalid::TooDeep).into()
}

#[cfg(test)]
mod tests {
    use node_base::{FolderId, limits};
    use raft_schema::command::ItemCommand;
    use raft_schema::outcome::{Invalid, Refusal};
    use raft_schema::table;
    use raft_schema::table::cluster::ActiveLevels;
    use raft_schema::table::item::{ItemId, Parent};

    use crate::fixture::follower::Tree;

    fn nest(tree: &mut Tree, name: &str, depth: usize) -> Vec<FolderId> {
        let mut folders = Vec::new();
        for _ in 0..depth {
            folders.push(tree.folder(folders.last().copied(), name));
        }
        folders
    }

    fn set_level(tree: &mut Tree, level: u32) {
        table::put::<ActiveLevels>(&mut tree.fixture.tables, &(), &level).expect("memory");
    }

    fn is_too_deep(tree: &mut Tree, command: ItemCommand) -> bool {
        match tree.run(tree.fixture.ann, command) {
            Ok(_) => false,
            Err(Refusal::Invalid { reason: Invalid::TooDeep, .. }) => true,
            Err(other) => panic!("{other:?}"),
        }
    }

    fn move_to(tree: &Tree, folder: FolderId, parent: Parent) -> ItemCommand {
        ItemCommand::Move { item: ItemId::Folder(folder), to: tree.place(parent), name: None }
    }

    #[test]
    fn a_move_or_copy_may_put_a_file_but_no_folder_below_the_deepest_folder() {
        let mut tree = Tree::new();
        let deep = nest(&mut tree, "d", limits::DEPTH_MAX);
        let [with_folder, with_file, empty] = ["a", "b", "c"].map(|name| tree.folder(None, name));
        tree.folder(Some(with_folder), "inner");
        tree.file(Some(with_file), "inner", 0);
        for (folder, parent, expected) in [
            (empty, deep[127], true),
            (with_folder, deep[126], true),
            (with_file, deep[126], false),
        ] {
            let (item, to) = (ItemId::Folder(folder), tree.place(Some(parent)));
            let copy = ItemCommand::Copy { item, to, name: Some("copy".to_owned()) };
            for command in [copy, move_to(&tree, folder, Some(parent))] {
                assert_eq!(is_too_deep(&mut tree, command), expected);
            }
        }
    }

    #[test]
    fn a_deeper_tree_from_level_1_keeps_working() {
        let mut tree = Tree::new();
        set_level(&mut tree, 1);
        let deep = nest(&mut tree, "d", limits::DEPTH_MAX + 1);
        set_level(&mut tree, 2);
        let place = tree.place(Some(deep[127]));
        assert!(is_too_deep(&mut tree, ItemCommand::CreateFolder { place, name: "e".to_owned() }));
        for item in [deep[0], deep[128]].map(ItemId::Folder) {
            let (name, client_modified_at, executable) = (Some("longer".to_owned()), None, None);
            let rename =
                ItemCommand::Update { item, name, client_modified_at, executable, restore: false };
            for command in [rename, ItemCommand::Delete { item }, ItemCommand::Restore { item }] {
                assert!(!is_too_deep(&mut tree, command));
            }
        }
        let sibling = tree.folder(None, "sibling");
        let sideways = move_to(&tree, deep[1], Some(sibling));
        assert!(!is_too_deep(&mut tree, sideways));
    }
}
