//! A few things that go to and fro between two shares and are changed on their way, followed in
//! both. Among the changes of `random`, hardly anything ever comes back.

use node_base::PermissionSet;
use proptest::collection::vec;
use proptest::prelude::{ProptestConfig, Strategy, any, prop_oneof, proptest};
use raft_schema::command::{Command, FileDestination, ItemCommand, ParentRef, PermissionCommand};
use raft_schema::table::acl::{AppliesTo, Effect, Target, Trustee};
use raft_schema::table::item::ItemId;

use crate::fixture::follower::{Follower, Tree};

/// The things, by their numbers: three folders that lie in each other at first, one beside them,
/// and a file in the second and in the third.
const OUTER: usize = 0;
const INNER: usize = 1;
const DEEP: usize = 2;
const FOLDERS: usize = 4;
const FILE: usize = 4;
const THINGS: usize = 6;

/// The share that the things are made in, and the other.
const HOME: usize = 0;
const AWAY: usize = 1;

#[derive(Debug, Clone, Copy)]
enum Act {
    ToRoot {
        thing: usize,
        share: usize,
    },
    Into {
        thing: usize,
        folder: usize,
    },
    Replace(usize),
    Rename(usize),
    Delete(usize),
    Restore(usize),
    /// An entry for Bob, on the thing alone.
    Entry {
        thing: usize,
        allow: bool,
    },
    Poll {
        who: usize,
        limit: usize,
    },
}

fn acts() -> impl Strategy<Value = Act> {
    let thing = || 0..THINGS;
    prop_oneof![
        10 => (0..2usize).prop_map(|share| Act::ToRoot { thing: OUTER, share }),
        4 => (thing(), 0..2usize).prop_map(|(thing, share)| Act::ToRoot { thing, share }),
        5 => (thing(), 0..FOLDERS).prop_map(|(thing, folder)| Act::Into { thing, folder }),
        6 => (FILE..THINGS).prop_map(Act::Replace),
        2 => thing().prop_map(Act::Rename),
        1 => thing().prop_map(Act::Delete),
        2 => thing().prop_map(Act::Restore),
        1 => (thing(), any::<bool>()).prop_map(|(thing, allow)| Act::Entry { thing, allow }),
        3 => (0..4usize, 1..4usize).prop_map(|(who, limit)| Act::Poll { who, limit }),
    ]
}

fn things(tree: &mut Tree) -> [ItemId; THINGS] {
    let outer = tree.folder(None, "outer");
    let inner = tree.folder(Some(outer), "inner");
    let deep = tree.folder(Some(inner), "deep");
    let beside = tree.folder(None, "beside");
    let [outer_id, inner_id, deep_id, beside_id] = [outer, inner, deep, beside].map(ItemId::Folder);
    let [first, second] = [inner, deep].map(|folder| ItemId::File(tree.file(Some(folder), "a", 0)));
    [outer_id, inner_id, deep_id, beside_id, first, second]
}

/// Runs the acts as Ann, who may do everything; what is refused changes nothing.
fn check(acts: &[Act]) {
    let mut tree = Tree::new();
    let (ann, bob) = (tree.fixture.ann, tree.fixture.bob);
    let shares = [tree.fixture.share, tree.fixture.project(ann, "Other")];
    tree.fixture.join(shares[AWAY], bob, node_base::Role::Reader);
    let things = things(&mut tree);
    let mut followers = [ann, bob].map(|user| shares.map(|share| Follower::new(user, share)));
    for (nth, act) in (1..).zip(acts) {
        let moved = |thing: usize, to| ItemCommand::Move { item: things[thing], to, name: None };
        let _ = match *act {
            Act::ToRoot { thing, share } => {
                tree.run(ann, moved(thing, ParentRef { share: shares[share], parent: None }))
            }
            Act::Into { thing, folder } => {
                let found = tree.items().into_iter().find(|(id, _)| *id == things[folder]);
                let Some((ItemId::Folder(folder), item)) = found else { panic!("no folder") };
                tree.run(ann, moved(thing, ParentRef { share: item.share, parent: Some(folder) }))
            }
            Act::Replace(thing) => {
                let ItemId::File(file) = things[thing] else { panic!("no file") };
                tree.commit(ann, FileDestination::Replace { file, base: None }, nth)
            }
            Act::Rename(thing) => tree.run(ann, renamed(things[thing], format!("no {nth}"))),
            Act::Delete(thing) => tree.run(ann, ItemCommand::Delete { item: things[thing] }),
            Act::Restore(thing) => tree.run(ann, ItemCommand::Restore { item: things[thing] }),
            Act::Entry { thing, allow } => {
                let command = PermissionCommand::AddEntry {
                    target: Target::Item(things[thing]),
                    trustee: Trustee::User(bob),
                    effect: if allow { Effect::Allow } else { Effect::Deny },
                    permissions: PermissionSet::READ,
                    applies_to: AppliesTo::ThisOnly,
                };
                tree.fixture.run(ann, Command::Permission(command))
            }
            Act::Poll { who, limit } => {
                followers.as_flattened_mut()[who].follow(&tree, limit);
                continue;
            }
        };
    }
    tree.check();
    for follower in followers.as_flattened_mut() {
        follower.catch_up(&tree);
        assert_eq!(follower.known, tree.seen(follower.user, follower.share), "{}", follower.user);
    }
}

fn renamed(item: ItemId, name: String) -> ItemCommand {
    let name = Some(name);
    ItemCommand::Update { item, name, client_modified_at: None, executable: None, restore: false }
}

#[test]
fn a_file_is_replaced_elsewhere_and_its_folder_leaves_the_one_it_came_back_in() {
    check(&[
        Act::ToRoot { thing: OUTER, share: AWAY },
        Act::Replace(FILE),
        Act::Replace(FILE),
        Act::ToRoot { thing: OUTER, share: HOME },
        Act::Replace(FILE),
        Act::ToRoot { thing: OUTER, share: AWAY },
        Act::ToRoot { thing: INNER, share: AWAY },
    ]);
}

#[test]
fn a_closed_folder_leaves_the_share_before_the_folder_it_was_in() {
    check(&[
        Act::ToRoot { thing: OUTER, share: AWAY },
        Act::Entry { thing: DEEP, allow: false },
        Act::Poll { who: 3, limit: 2 },
        Act::ToRoot { thing: DEEP, share: HOME },
        Act::ToRoot { thing: OUTER, share: HOME },
    ]);
}

#[test]
fn a_folder_comes_back_without_the_closed_folder_that_it_left_with() {
    check(&[
        Act::ToRoot { thing: OUTER, share: AWAY },
        Act::Entry { thing: INNER, allow: false },
        Act::ToRoot { thing: OUTER, share: HOME },
        Act::Poll { who: 2, limit: 2 },
        Act::ToRoot { thing: OUTER, share: AWAY },
        Act::ToRoot { thing: INNER, share: AWAY },
        Act::ToRoot { thing: OUTER, share: HOME },
    ]);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, ..ProptestConfig::default() })]

    #[test]
    fn who_follows_has_what_went_and_came(acts in vec(acts(), 1..40)) {
        check(&acts);
    }
}
