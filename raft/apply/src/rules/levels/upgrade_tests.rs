//! P10 and P11 for the guests and the trash of release 0.4.0, which has feature level 4.

use node_base::{PermissionSet, feature};
use raft_meta::access::{Viewer, history};
use raft_schema::caller::Proposal;
use raft_schema::chain::Chain;
use raft_schema::command::{FileDestination, ItemCommand};
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::cluster::{ActiveLevels, Clusters};
use raft_schema::table::item::{ItemId, Items};
use raft_schema::table::people::{Principal, Users};
use raft_schema::tables::{MemoryTables, Writer};

use crate::fixture::follower::Tree;
use crate::fixture::{Fixture, recording};

/// Returns the permissions of every user on every item.
fn permissions(tables: &MemoryTables) -> Vec<PermissionSet> {
    let now = table::get::<Clusters>(tables, &()).unwrap().unwrap().log_time;
    let mut found = Vec::new();
    for ((tenant, user), _) in table::all::<Users>(tables, &()).unwrap() {
        let viewer = Viewer::of_user(tables, now, tenant, user).unwrap();
        for ((_, id), _) in table::all::<Items>(tables, &(tenant,)).unwrap() {
            let chain = Chain::of(tables, tenant, id).unwrap();
            found.extend(chain.map(|chain| viewer.mask(tables, &chain).unwrap()));
        }
    }
    found
}

/// Raises the level, and checks that no user gains a permission.
fn upgrade(tables: &mut MemoryTables) {
    let before = permissions(tables);
    table::put::<ActiveLevels>(tables, &(), &feature::HIDDEN_HISTORY).unwrap();
    let after = permissions(tables);
    assert_eq!(after.len(), before.len());
    assert!(after.into_iter().zip(before).all(|(after, before)| (after & !before).is_empty()));
}

#[test]
fn no_user_gains_access_in_the_released_logs_with_guests() {
    let (mut tables, mut upgraded) = (MemoryTables::default(), 0);
    for entry in recording::decode(include_bytes!("../../../golden/level-4.zst")) {
        if entry.starts.is_some() {
            if raft_meta::query::guest::any(&tables).unwrap() {
                upgrade(&mut tables);
                upgraded += 1;
            }
            tables = MemoryTables::default();
        }
        tables.change(entry.prepared).unwrap();
        let proposal = Proposal::decode(&entry.proposal).unwrap();
        let _outcome = crate::apply(&mut tables, entry.index, &proposal).unwrap();
    }
    assert!(upgraded >= 10, "{upgraded}");
}

#[test]
fn an_old_grant_keeps_its_history_and_a_new_one_has_none() {
    let mut tree = Tree::new();
    table::put::<ActiveLevels>(&mut tree.fixture.tables, &(), &(feature::HIDDEN_HISTORY - 1))
        .unwrap();
    let Fixture { tenant, ann, bob, .. } = tree.fixture;
    let [old, new] = ["old", "new"].map(|name| tree.fixture.guest(ann, name));
    let folder = tree.folder(None, "Bids");
    let (file, target) =
        (tree.file(Some(folder), "quote", 1), Target::Item(ItemId::Folder(folder)));
    tree.commit(ann, FileDestination::Replace { file, base: None }, 2).unwrap();
    let drafts = tree.folder(Some(folder), "Drafts");
    let [inner, note] = [drafts, folder].map(|it| ItemId::File(tree.file(Some(it), "note", 3)));
    let trash = [inner, ItemId::Folder(drafts), note];
    for item in trash {
        tree.run(bob, ItemCommand::Delete { item }).unwrap();
    }
    tree.add_contributor(target, old);

    upgrade(&mut tree.fixture.tables);
    tree.add_contributor(target, new);
    for (guest, has_history, numbers) in [(new, false, vec![2]), (old, true, vec![2, 1])] {
        let (tables, principal) = (&tree.fixture.tables, Principal::User(guest));
        assert_eq!(history::is_included(tables, tenant, target, principal).unwrap(), has_history);
        assert_eq!(tree.listed_numbers(guest, file), numbers);
        assert_eq!(tree.run(guest, ItemCommand::Restore { item: note }).is_ok(), has_history);
    }
    tree.run(bob, ItemCommand::Purge { item: inner }).unwrap();
    for item in trash.into_iter().rev() {
        tree.run(ann, ItemCommand::Restore { item }).unwrap();
    }
    assert_eq!(tree.seen(ann, tree.fixture.share).len(), 5);
    tree.check();
}
