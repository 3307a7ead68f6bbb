//! Restores of items that were in a private folder or in another share.

use node_base::{FolderId, Permission, PermissionSet, Timestamp};
use proptest::collection::vec;
use proptest::prelude::{ProptestConfig, prop_assert, prop_assert_eq, proptest};
use proptest::test_runner::RngSeed;
use raft_meta::query::compliance::restore::preview;
use raft_schema::command::compliance::ComplianceCommand;
use raft_schema::command::link::LinkCommand;
use raft_schema::command::{
    Command, FileDestination, ItemCommand, MaintenanceCommand, ParentRef, PermissionCommand,
    ShareCommand,
};
use raft_schema::table;
use raft_schema::table::acl::{AppliesTo, Effect, Target, Trustee};
use raft_schema::table::compliance::{RestoreCounts, Restores};
use raft_schema::table::item::ItemId;
use raft_schema::table::link::{LinkKind, LinkSecrets};

use super::{DAY, at_level, chain, change, restore, visible};
use crate::fixture::follower::Tree;

fn point_in_time(tree: &mut Tree) -> Timestamp {
    let at = tree.fixture.now;
    tree.fixture.pass(DAY);
    at
}

fn move_to(tree: &mut Tree, item: ItemId, to: ParentRef) {
    tree.run(tree.fixture.ann, ItemCommand::Move { item, to, name: None }).expect("ann may");
}

/// Restores the share, and checks that the preview has the same counts.
fn restore_to(tree: &mut Tree, at: Timestamp) -> RestoreCounts {
    let (target, viewer) = (Target::Share(tree.fixture.share), tree.viewer(tree.fixture.ann));
    let planned = preview(&tree.fixture.tables, &viewer, target, at).expect("ann may").counts;
    let job = restore(tree, ComplianceCommand::StartRestore { target, at });
    let row = table::get::<Restores>(&tree.fixture.tables, &(job,)).expect("memory");
    assert_eq!(row.expect("a restore").counts, planned);
    planned
}

/// Adds a READ entry for Bob, or turns inheritance off.
fn set_acl(tree: &mut Tree, folder: FolderId, effect: Option<Effect>) {
    let target = Target::Item(ItemId::Folder(folder));
    let (trustee, permissions) = (Trustee::User(tree.fixture.bob), PermissionSet::READ);
    let (applies_to, copy_inherited, keep_caller) = (AppliesTo::ThisAndChildren, false, true);
    let command = match effect {
        Some(effect) => {
            PermissionCommand::AddEntry { target, trustee, effect, permissions, applies_to }
        }
        None => PermissionCommand::SetInheritance {
            target,
            inherit: false,
            copy_inherited,
            keep_caller,
        },
    };
    tree.fixture.run(tree.fixture.ann, Command::Permission(command)).expect("ann may");
}

fn add_link(tree: &mut Tree, folder: FolderId, kind: LinkKind) {
    let (root, share) = (Target::Item(ItemId::Folder(folder)), tree.fixture.share);
    let secrets =
        LinkSecrets { token: "t".repeat(32), short_code: "s".repeat(16), signing_key: [0; 32] };
    let command = LinkCommand::Create { root, share, kind, secrets, settings: Box::default() };
    tree.fixture.run(tree.fixture.ann, Command::Link(command)).expect("ann may");
}

/// P11: a link's visitors get nothing that was taken out of its folder.
#[test]
fn a_restore_moves_nothing_below_a_link() {
    // The level, the link, whether the item stays below it, and the number of skipped items.
    for (level, kind, stays_below, skipped) in [
        (4, LinkKind::Download, false, 0),
        (5, LinkKind::Download, false, 1),
        (5, LinkKind::View, false, 1),
        (5, LinkKind::Upload, false, 0),
        (5, LinkKind::Download, true, 0),
    ] {
        for is_restricted in [false, true] {
            let mut tree = at_level(level);
            let public = tree.folder(None, "public");
            let inner = tree.folder(Some(public), "inner");
            let costs = tree.folder(Some(inner), "costs");
            if is_restricted {
                set_acl(&mut tree, costs, None);
            }
            let (at, to) = (point_in_time(&mut tree), tree.place(stays_below.then_some(public)));
            move_to(&mut tree, ItemId::Folder(costs), to);
            add_link(&mut tree, public, kind);
            let counts = restore_to(&mut tree, at);
            assert_eq!((counts.skipped, counts.moved), (skipped, 1 - skipped), "{level} {kind:?}");
        }
    }
}

#[test]
fn a_restore_leaves_an_item_in_the_folder_that_hides_it_from_a_link() {
    let mut tree = at_level(5);
    let ann = tree.fixture.ann;
    tree.fixture.share = tree.fixture.project(ann, "Alone");
    let public = tree.folder(None, "public");
    let (private, costs) =
        (tree.folder(Some(public), "private"), tree.folder(Some(public), "costs"));
    set_acl(&mut tree, private, None);
    add_link(&mut tree, public, LinkKind::Download);
    let (at, to) = (point_in_time(&mut tree), tree.place(Some(private)));
    move_to(&mut tree, ItemId::Folder(costs), to);
    let counts = restore_to(&mut tree, at);
    assert_eq!((counts.skipped, counts.moved), (1, 0));
}

#[test]
fn a_restore_leaves_an_item_that_would_gain_readers() {
    // The level, the folder's ACL, whether the folder is new, and the number of skipped items.
    for (level, acl, is_new, skipped) in [
        (2, None, false, 0),
        (3, None, false, 1),
        (3, None, true, 2),
        (3, Some(Effect::Deny), false, 1),
        (3, Some(Effect::Allow), false, 0),
    ] {
        for moves_folder in [false, true] {
            let mut tree = at_level(level);
            let (docs, old) = (tree.folder(None, "docs"), tree.folder(None, "old"));
            let file = tree.file(Some(docs), "b.txt", 1);
            let (id, at) = (ItemId::File(file), point_in_time(&mut tree));
            let private = if is_new { tree.folder(None, "new") } else { old };
            set_acl(&mut tree, private, acl);
            let to = tree.place(Some(private));
            move_to(&mut tree, if moves_folder { ItemId::Folder(docs) } else { id }, to);
            tree.commit(tree.fixture.ann, FileDestination::Replace { file, base: None }, 2)
                .unwrap();

            assert_eq!(restore_to(&mut tree, at).skipped, skipped, "{level} {acl:?} {is_new}");
            let mask = tree.fixture.mask(tree.fixture.bob, Some(id));
            assert_eq!(mask.contains(Permission::Read), skipped == 0);
            assert!(!chain(&tree, id).unwrap().is_trashed());
        }
    }
}

#[test]
fn an_edit_in_another_share_is_reverted_or_reported() {
    // The level, whether the folder moves, whether the other share is purged, and the counts.
    for (level, moves_folder, is_purged, expected) in [
        (2, false, false, (0, 0)),
        (3, false, false, (1, 0)),
        (3, true, false, (1, 0)),
        (3, false, true, (1, 0)),
        (3, true, true, (0, 1)),
    ] {
        let mut tree = at_level(level);
        let (ann, docs) = (tree.fixture.ann, tree.folder(None, "docs"));
        let (file, share) = (tree.file(Some(docs), "a", 1), tree.fixture.project(ann, "Other"));
        let (before, at) = (visible(&tree), point_in_time(&mut tree));
        let (item, back) = match moves_folder {
            true => (ItemId::Folder(docs), tree.place(None)),
            false => (ItemId::File(file), tree.place(Some(docs))),
        };
        move_to(&mut tree, item, ParentRef { share, parent: None });
        tree.commit(ann, FileDestination::Replace { file, base: None }, 2).unwrap();
        move_to(&mut tree, item, back);
        if is_purged {
            for command in [ShareCommand::Delete { share }, ShareCommand::Purge { share }] {
                tree.fixture.run(ann, Command::Share(command)).unwrap();
            }
            for _ in 0..5 {
                tree.fixture
                    .run_node(Command::Maintenance(MaintenanceCommand::Release { limit: 100 }))
                    .unwrap();
            }
        }
        let counts = restore_to(&mut tree, at);
        assert_eq!((counts.reverted, counts.unavailable), expected, "{moves_folder} {is_purged}");
        assert_eq!(visible(&tree) == before, counts.reverted == 1);
    }
}

/// Moves everything in the root of the fixture's share to another share, which replaces it.
fn move_all(tree: &mut Tree, to: ParentRef) {
    for (id, _) in visible(tree).into_iter().filter(|(_, (parent, ..))| parent.is_none()) {
        move_to(tree, id, to);
    }
    tree.fixture.share = to.share;
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 60, rng_seed: RngSeed::Fixed(1), ..Default::default()
    })]

    #[test]
    fn a_restore_takes_back_or_reports_any_changes_in_another_share(
        earlier in vec((0..4_u8, 0..40_usize, 0..40_usize, 0..3_u8), 8..25),
        later in vec((0..12_u8, 0..40_usize, 0..40_usize, 0..3_u8), 1..20),
    ) {
        let mut tree = Tree::new();
        let (back, share) = (tree.place(None), tree.fixture.project(tree.fixture.ann, "Other"));
        earlier.into_iter().for_each(|one| change(&mut tree, one));
        let (before, at) = (visible(&tree), point_in_time(&mut tree));
        move_all(&mut tree, ParentRef { share, parent: None });
        later.into_iter().for_each(|one| change(&mut tree, one));
        move_all(&mut tree, back);
        let target = Target::Share(back.share);
        let job = restore(&mut tree, ComplianceCommand::StartRestore { target, at });
        if tree.items().iter().any(|(id, item)| item.share == share && before.contains_key(id)) {
            let row = table::get::<Restores>(&tree.fixture.tables, &(job,)).unwrap().unwrap();
            prop_assert!(row.counts.unavailable > 0);
        } else {
            prop_assert_eq!(visible(&tree), before);
        }
    }

    #[test]
    fn neither_a_restore_nor_its_undo_adds_a_reader(
        earlier in vec((0..8_u8, 0..40_usize, 0..40_usize, 0..3_u8), 8..25),
        later in vec((4..12_u8, 0..40_usize, 0..40_usize, 0..3_u8), 5..30),
    ) {
        let mut tree = at_level(5);
        for (name, acl) in [("a", None), ("b", Some(Effect::Deny)), ("c", Some(Effect::Allow))] {
            let folder = tree.folder(None, name);
            set_acl(&mut tree, folder, acl);
        }
        let linked = tree.folder(None, "d");
        add_link(&mut tree, linked, LinkKind::Download);
        let is_linked = |tree: &Tree, id: ItemId| {
            chain(tree, id).is_some_and(|it| it.items.iter().any(|x| x.0 == ItemId::Folder(linked)))
        };
        earlier.into_iter().for_each(|one| change(&mut tree, one));
        let (at, target) = (point_in_time(&mut tree), Target::Share(tree.fixture.share));
        later.into_iter().for_each(|one| change(&mut tree, one));
        let reads = |tree: &Tree, id: ItemId| {
            tree.fixture.mask(tree.fixture.bob, Some(id)).contains(Permission::Read)
        };
        let mut command = ComplianceCommand::StartRestore { target, at };
        for _ in 0..2 {
            let mut hidden = tree.items();
            hidden.retain(|(id, _)| !reads(&tree, *id));
            let mut unlinked = tree.items();
            unlinked.retain(|(id, _)| !is_linked(&tree, *id));
            command = ComplianceCommand::UndoRestore { job: restore(&mut tree, command) };
            prop_assert!(hidden.iter().all(|(id, _)| !reads(&tree, *id)));
            prop_assert!(unlinked.iter().all(|(id, _)| !is_linked(&tree, *id)));
        }
    }
}
