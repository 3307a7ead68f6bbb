//! What a share's history shows to whom.

use std::collections::BTreeSet;

use node_base::{PermissionSet, UserId};
use raft_schema::command::{Command, FileDestination, ItemCommand, PermissionCommand};
use raft_schema::table::acl::{AppliesTo, Effect, Target, Trustee};
use raft_schema::table::item::{ItemId, Parent};

use crate::fixture::follower::Tree;
use crate::query::feed::{PastEntry, ShareHistory};

/// Describes the entries. `between` runs after each page of one row, with the page's number.
fn list(tree: &mut Tree, user: UserId, mut between: impl FnMut(&mut Tree, usize)) -> String {
    let history = ShareHistory::begin(&tree.fixture.tables, &tree.viewer(user), tree.fixture.share);
    let (mut history, mut lines) = (history.expect("a member"), BTreeSet::new());
    for page in 0.. {
        let viewer = tree.viewer(user);
        let (entries, has_more) = history.page(&tree.fixture.tables, &viewer, 1).expect("read");
        lines.extend(entries.into_iter().map(|entry| match entry {
            PastEntry::Former(_, (_, name)) => format!("<{}", name.as_str()),
            PastEntry::Item(item) => {
                let name = item.place.as_ref().map_or("?", |(_, name)| name.as_str());
                let sizes = item.versions.iter().map(|(_, size, _)| format!(":{size}"));
                let marks = [(item.is_deleted, "-"), (item.is_restricted, "!")];
                let marks = marks.into_iter().filter(|it| it.0).map(|it| it.1.to_owned());
                format!("{name}{}", String::from_iter(sizes.chain(marks)))
            }
        }));
        if !has_more {
            break;
        }
        between(tree, page);
    }
    Vec::from_iter(lines).join(" ")
}

fn relocate(tree: &mut Tree, item: ItemId, parent: Parent, name: &str) {
    let (to, name) = (tree.place(parent), Some(name.to_owned()));
    tree.run(tree.fixture.ann, ItemCommand::Move { item, to, name }).expect("moved");
}

#[test]
fn a_user_learns_nothing_about_unreadable_items() {
    let mut tree = Tree::new();
    let (ann, bob) = (tree.fixture.ann, tree.fixture.bob);
    let closed = tree.folder(None, "hr");
    let deny = PermissionCommand::AddEntry {
        target: Target::Item(ItemId::Folder(closed)),
        trustee: Trustee::User(bob),
        effect: Effect::Deny,
        permissions: PermissionSet::READ,
        applies_to: AppliesTo::ThisAndChildren,
    };
    tree.fixture.run(ann, Command::Permission(deny)).expect("ann may");
    let filed = ItemId::File(tree.file(None, "letter", 1));
    let published = ItemId::File(tree.file(Some(closed), "layoffs", 2));
    for (parent, name) in [(None, "junk"), (Some(closed), "pay")] {
        let item = ItemId::File(tree.file(parent, name, 3));
        tree.run(ann, ItemCommand::Delete { item }).expect("deleted");
    }
    let file = tree.file(None, "draft", 4);
    tree.commit(ann, FileDestination::Replace { file, base: None }, 5).expect("saved");
    relocate(&mut tree, ItemId::File(file), None, "final");
    relocate(&mut tree, filed, Some(closed), "filed");
    relocate(&mut tree, published, None, "news");
    relocate(&mut tree, ItemId::Folder(closed), None, "people");
    let all = "<draft <hr <layoffs <letter filed:2 final:6:5 junk:4- news:3 pay:4- people!";
    assert_eq!(list(&mut tree, ann, |_, _| ()), all);
    assert_eq!(list(&mut tree, bob, |_, _| ()), "<draft final:6:5 junk:4- news:3");

    let item = ItemId::Folder(closed);
    tree.run(ann, ItemCommand::Delete { item }).expect("deleted");
    tree.run(ann, ItemCommand::Purge { item }).expect("purged");
    assert_eq!(list(&mut tree, ann, |_, _| ()), "<draft <hr final:6:5 junk:4- news:3 people-!");
    assert_eq!(list(&mut tree, bob, |_, _| ()), "<draft final:6:5 junk:4- news:3");
    let (viewer, share) = (tree.viewer(tree.fixture.cleo), tree.fixture.share);
    assert!(ShareHistory::begin(&tree.fixture.tables, &viewer, share).is_err());
}

#[test]
fn an_item_that_is_moved_during_the_listing_is_listed() {
    for (when, from) in (0..20).flat_map(|when| [(when, 0), (when, 1)]) {
        let mut tree = Tree::new();
        let folders = ["a", "b"].map(|name| Some(tree.folder(None, name)));
        let file = ItemId::File(tree.file(folders[from], "x", 1));
        let ann = tree.fixture.ann;
        let listed = list(&mut tree, ann, |tree, page| {
            if page == when {
                relocate(tree, file, folders[1 - from], "x");
            }
        });
        assert!(listed.contains("x:2"), "{when}: {listed}");
    }
}

#[test]
fn a_large_folder_is_listed_completely() {
    let mut tree = Tree::new();
    let ann = tree.fixture.ann;
    for number in 0..140 {
        let item = ItemId::Folder(tree.folder(None, &number.to_string()));
        if number % 2 == 0 {
            tree.run(ann, ItemCommand::Delete { item }).expect("deleted");
        }
    }
    assert_eq!(list(&mut tree, ann, |_, _| ()).split(' ').count(), 140);
}
