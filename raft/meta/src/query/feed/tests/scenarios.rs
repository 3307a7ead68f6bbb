//! Which feed entries a viewer gets, and which cursors are refused.

use expect_test::{Expect, expect};
use node_base::{Duration, PermissionSet, Role, limits};
use raft_schema::caller::TokenLimit;
use raft_schema::command::{
    Command, DirectoryCommand, ItemCommand, MaintenanceCommand, ParentRef, PermissionCommand,
    ShareCommand,
};
use raft_schema::counted::Counted;
use raft_schema::outcome::{CommandOutput, Expired, ItemView, Refusal};
use raft_schema::table;
use raft_schema::table::acl::{AppliesTo, Effect, Target, Trustee};
use raft_schema::table::change::{ChangeKind, Changes, Feed, ShareFeeds, TenantFeeds};
use raft_schema::table::item::{ItemId, Parent};
use raft_schema::table::people::{AdminRole, Principal};

use crate::fixture::follower::{Follower, Tree};
use crate::query::Denied;
use crate::query::feed::{Since, Stream, changes, cursor_at, newest};

fn check_feed(tree: &Tree, user: node_base::UserId, expected: &Expect) {
    let stream = Stream::Share(tree.fixture.share);
    let viewer = tree.viewer(user);
    let page = changes(&tree.fixture.tables, &viewer, stream, Since::Beginning, 100);
    let page = page.expect("the feed is readable");
    let shown = |path: &Option<Vec<Option<String>>>| match path {
        Some(path) => {
            let names = path.iter().map(|name| name.as_deref().unwrap_or("…"));
            names.collect::<Vec<_>>().join("/")
        }
        None => "-".to_owned(),
    };
    let lines = page.changes.iter().map(|entry| {
        let subtree = if entry.subtree { " subtree" } else { "" };
        let (old, new) = (shown(&entry.old_path), shown(&entry.new_path));
        format!("{} {:?} {old} > {new}{subtree}\n", entry.number, entry.kind)
    });
    expected.assert_eq(&lines.collect::<String>());
}

fn deny(tree: &mut Tree, target: Target, user: node_base::UserId) {
    let command = PermissionCommand::AddEntry {
        target,
        trustee: Trustee::User(user),
        effect: Effect::Deny,
        permissions: PermissionSet::READ,
        applies_to: AppliesTo::ThisAndChildren,
    };
    let ann = tree.fixture.ann;
    tree.fixture.run(ann, Command::Permission(command)).expect("ann may");
}

#[test]
fn a_member_gets_every_change() {
    let mut tree = Tree::new();
    let folder = tree.folder(None, "plans");
    let file = tree.file(Some(folder), "a.txt", 1);
    let item = ItemId::File(file);
    let ann = tree.fixture.ann;
    let update = ItemCommand::Update {
        item,
        name: Some("b.txt".to_owned()),
        client_modified_at: None,
        executable: None,
        restore: false,
    };
    tree.run(ann, update).expect("renamed");
    let to = tree.place(None);
    tree.run(ann, ItemCommand::Move { item, to, name: None }).expect("moved");
    tree.run(ann, ItemCommand::Delete { item: ItemId::Folder(folder) }).expect("deleted");
    tree.run(ann, ItemCommand::Restore { item: ItemId::Folder(folder) }).expect("restored");
    check_feed(
        &tree,
        tree.fixture.bob,
        &expect![[r#"
        1 Created - > -
        2 Created - > - subtree
        3 Created - > plans
        4 Created - > plans/a.txt
        5 Renamed plans/a.txt > plans/b.txt
        6 Moved plans/b.txt > b.txt
        7 Deleted plans > -
        8 Restored - > plans subtree
    "#]],
    );
}

#[test]
fn a_hidden_folder_is_reported_only_as_deleted() {
    let mut tree = Tree::new();
    let folder = tree.folder(None, "plans");
    tree.file(Some(folder), "a.txt", 1);
    let bob = tree.fixture.bob;
    deny(&mut tree, Target::Item(ItemId::Folder(folder)), bob);
    tree.file(Some(folder), "secret.txt", 2);
    check_feed(
        &tree,
        bob,
        &expect![[r#"
        1 Created - > -
        2 Created - > - subtree
        5 Deleted - > -
    "#]],
    );
}

/// P7.
#[test]
fn the_names_that_a_file_had_in_a_hidden_folder_stay_hidden() {
    let mut tree = Tree::new();
    let folder = tree.folder(None, "plans");
    let (ann, bob) = (tree.fixture.ann, tree.fixture.bob);
    deny(&mut tree, Target::Item(ItemId::Folder(folder)), bob);
    let item = ItemId::File(tree.file(Some(folder), "dismiss bob.txt", 1));
    for (parent, name) in [(Some(folder), "dismiss all.txt"), (None, "notes.txt")] {
        let (to, name) = (tree.place(parent), Some(name.to_owned()));
        tree.run(ann, ItemCommand::Move { item, to, name }).expect("moved");
    }
    let knows_old_name = |user| {
        let (stream, viewer) = (Stream::Share(tree.fixture.share), tree.viewer(user));
        let page = changes(&tree.fixture.tables, &viewer, stream, Since::Beginning, 100);
        let entries = format!("{:?}", page.expect("the feed is readable").changes);
        assert!(entries.contains("notes.txt"), "{entries}");
        ["dismiss bob", "dismiss all"].map(|name| entries.contains(name))
    };
    assert_eq!((knows_old_name(ann), knows_old_name(bob)), ([true; 2], [false; 2]));
}

#[test]
fn forged_and_foreign_cursors_are_refused() {
    let mut tree = Tree::new();
    tree.folder(None, "plans");
    let viewer = tree.viewer(tree.fixture.ann);
    let stream = Stream::Share(tree.fixture.share);
    let poll = |stream: Stream, since: Since<'_>| match changes(
        &tree.fixture.tables,
        &viewer,
        stream,
        since,
        10,
    ) {
        Ok(page) => Ok(page.cursor),
        Err(Denied::Refused(refusal)) => Err(refusal),
        Err(Denied::Failed(error)) => panic!("memory never fails: {error}"),
    };
    let cursor = poll(stream, Since::Now).expect("a cursor is issued");
    assert_eq!(poll(stream, Since::Cursor(&cursor)), Ok(cursor.clone()));
    let is_invalid =
        |outcome: Result<String, Refusal>| matches!(outcome, Err(Refusal::Invalid { .. }));
    assert!(is_invalid(poll(Stream::All, Since::Cursor(&cursor))), "of another stream");
    for at in 0..cursor.len() {
        let mut forged = cursor.clone();
        let other = if &cursor[at..=at] == "0" { "1" } else { "0" };
        forged.replace_range(at..=at, other);
        assert!(is_invalid(poll(stream, Since::Cursor(&forged))), "forged at {at}");
    }
    for text in ["", "latest", &cursor[1..], &cursor.to_uppercase(), &"é".repeat(66)] {
        assert!(is_invalid(poll(stream, Since::Cursor(text))), "{text:?}");
    }
}

#[test]
fn an_expired_cursor_reports_whether_history_was_replaced() {
    let mut tree = Tree::new();
    tree.folder(None, "plans");
    tree.folder(None, "notes");
    let (tenant, share) = (tree.fixture.tenant, tree.fixture.share);
    let (viewer, stream) = (tree.viewer(tree.fixture.ann), Stream::Share(share));
    let (incarnation, last) = newest(&tree.fixture.tables, &viewer, stream).expect("it exists");
    // Time has passed, and only the newest row is kept.
    let feed = Feed { forgotten: last - 1, last, incarnation };
    table::put::<ShareFeeds>(&mut tree.fixture.tables, &(tenant, share), &feed).expect("written");
    for (at, history_replaced) in [((incarnation, 0), false), ((incarnation + 1, last), true)] {
        let cursor = cursor_at(&tree.fixture.tables, &viewer, stream, at).expect("written");
        let since = Since::Cursor(&cursor);
        let Err(Denied::Refused(refusal)) =
            changes(&tree.fixture.tables, &viewer, stream, since, 10)
        else {
            panic!("it has expired");
        };
        assert_eq!(refusal, Refusal::Expired(Expired::Cursor { history_replaced }));
    }
}

/// P2: the feed is behind the lost position, reaches it, and passes it.
#[test]
fn a_rollback_expires_only_the_cursors_of_lost_changes() {
    let mut tree = Tree::new();
    tree.folder(None, "kept");
    let viewer = tree.viewer(tree.fixture.ann);
    let copy = tree.fixture.tables.clone();
    for stream in [Stream::Share(tree.fixture.share), Stream::All] {
        let poll = |tree: &Tree, since: Since<'_>| {
            changes(&tree.fixture.tables, &viewer, stream, since, 10)
        };
        let kept = poll(&tree, Since::Now).unwrap().cursor;
        tree.folder(None, "lost");
        let lost = poll(&tree, Since::Now).unwrap().cursor;
        for later in 0..3_usize {
            tree.fixture.tables.clone_from(&copy);
            for number in 0..later {
                tree.folder(None, &number.to_string());
            }
            assert_eq!(poll(&tree, Since::Cursor(&kept)).unwrap().changes.len(), later);
            let Err(Denied::Refused(refusal)) = poll(&tree, Since::Cursor(&lost)) else {
                panic!("{stream:?} accepts the cursor after {later} changes");
            };
            assert_eq!(refusal, Refusal::Expired(Expired::Cursor { history_replaced: true }));
            let proves = |text: &str| {
                crate::query::feed::proves_rollback(&tree.fixture.tables, &viewer, stream, text)
            };
            assert!(proves(&lost).unwrap() && !proves(&kept).unwrap());
            for at in 0..lost.len() {
                let digit = if lost.as_bytes()[at] == b'f' { "0" } else { "f" };
                assert!(!proves(&[&lost[..at], digit, &lost[at + 1..]].concat()).unwrap(), "{at}");
            }
        }
        // A restore or a recovery explains the lost changes.
        let (tables, now) = (&mut tree.fixture.tables, tree.fixture.now);
        raft_schema::backup::invalidate_cursors(tables, now).unwrap();
        assert!(!crate::query::feed::proves_rollback(&*tables, &viewer, stream, &lost).unwrap());
        tree.fixture.tables.clone_from(&copy);
    }
}

#[test]
fn a_move_to_another_share_is_deleted_there_and_created_here() {
    let mut tree = Tree::new();
    let folder = tree.folder(None, "plans");
    tree.file(Some(folder), "a.txt", 1);
    let ann = tree.fixture.ann;
    let viewer = tree.viewer(ann);
    let all = |tree: &Tree, since: Since<'_>| {
        let page = changes(&tree.fixture.tables, &viewer, Stream::All, since, 100);
        page.expect("the feed is readable")
    };
    let before = all(&tree, Since::Now).cursor;
    let share = tree.fixture.project(ann, "Other");
    let to = ParentRef { share, parent: None };
    tree.run(ann, ItemCommand::Move { item: ItemId::Folder(folder), to, name: None })
        .expect("moved");
    let page = all(&tree, Since::Cursor(&before));
    let entries: Vec<_> = page
        .changes
        .iter()
        .filter(|entry| entry.target == Target::Item(ItemId::Folder(folder)))
        .map(|entry| (entry.share, entry.kind, entry.subtree))
        .collect();
    let expected =
        [(tree.fixture.share, ChangeKind::Deleted, false), (share, ChangeKind::Created, true)];
    assert_eq!(entries, expected);
    assert!(!page.has_more);
    let idle = all(&tree, Since::Cursor(&page.cursor));
    assert_eq!((idle.changes.len(), idle.cursor), (0, page.cursor));
}

#[test]
fn a_returned_file_is_found_after_its_folder_moves_again() {
    let mut tree = Tree::new();
    let (ann, bob, share) = (tree.fixture.ann, tree.fixture.bob, tree.fixture.share);
    let file = tree.file(None, "a.txt", 1);
    let other = tree.fixture.project(ann, "Other");
    let folder = |tree: &mut Tree, parent: Parent, name: &str| {
        let place = ParentRef { share: other, parent };
        match tree.run(ann, ItemCommand::CreateFolder { place, name: name.to_owned() }) {
            Ok(CommandOutput::Item(ItemView { id: ItemId::Folder(id), .. })) => id,
            other => panic!("no folder: {other:?}"),
        }
    };
    let outer = folder(&mut tree, None, "outer");
    let inner = folder(&mut tree, Some(outer), "inner");
    let moves = [
        (ItemId::File(file), ParentRef { share: other, parent: Some(inner) }),
        (ItemId::Folder(outer), ParentRef { share, parent: None }),
        (ItemId::Folder(inner), ParentRef { share, parent: None }),
    ];
    for (item, to) in moves {
        tree.run(ann, ItemCommand::Move { item, to, name: None }).expect("moved");
    }
    // Bob's first entry makes him fetch a snapshot of the final state.
    let mut follower = Follower::new(bob, share);
    follower.catch_up(&tree);
    assert_eq!(follower.known, tree.seen(bob, share));
    assert_eq!(follower.known.len(), 3);
}

#[test]
fn a_lagging_node_returns_an_empty_page_for_a_newer_cursor() {
    let tree = Tree::new();
    let (tables, viewer) = (&tree.fixture.tables, tree.viewer(tree.fixture.ann));
    for stream in [Stream::Share(tree.fixture.share), Stream::All] {
        let (incarnation, last) = newest(tables, &viewer, stream).expect("it exists");
        let at = |incarnation| cursor_at(tables, &viewer, stream, (incarnation, last + 2));
        let ahead = at(incarnation).expect("written");
        let page = changes(tables, &viewer, stream, Since::MaybeAhead(&ahead), 10);
        let page = page.expect("the feed is readable");
        assert_eq!((page.changes.len(), page.has_more), (0, false));
        assert_eq!(page.cursor, ahead);
        let known = changes(tables, &viewer, stream, Since::Cursor(&ahead), 10);
        assert!(matches!(known, Err(Denied::Refused(Refusal::Expired(_)))));
        let other = at(incarnation + 1).expect("written");
        let replaced = changes(tables, &viewer, stream, Since::MaybeAhead(&other), 10);
        assert!(matches!(replaced, Err(Denied::Refused(Refusal::Expired(_)))));
    }
}

#[test]
fn a_change_in_a_share_of_others_costs_two_reads() {
    let reads = |folders: usize| {
        let mut tree = Tree::new();
        let (ann, viewer) = (tree.fixture.ann, tree.viewer(tree.fixture.bob));
        let share = tree.fixture.project(ann, "Other");
        let before = changes(&tree.fixture.tables, &viewer, Stream::All, Since::Now, 1).unwrap();
        for number in 0..folders {
            let (place, name) = (ParentRef { share, parent: None }, number.to_string());
            tree.run(ann, ItemCommand::CreateFolder { place, name }).unwrap();
        }
        let own = Target::Item(ItemId::Folder(tree.folder(None, "own")));
        let tables = Counted::new(tree.fixture.tables);
        let page =
            changes(&tables, &viewer, Stream::All, Since::Cursor(&before.cursor), 9).unwrap();
        assert_eq!(page.changes.iter().map(|it| it.target).collect::<Vec<_>>(), [own]);
        tables.reads.get()
    };
    assert_eq!(reads(150) - reads(50), 200);
}

#[test]
fn the_tenant_feed_reports_a_purged_share() {
    let mut tree = Tree::new();
    let (ann, bob) = (tree.fixture.ann, tree.fixture.bob);
    let (tenant, share) = (tree.fixture.tenant, tree.fixture.share);
    tree.folder(None, "plans");
    let all = |tree: &Tree, since: Since<'_>| {
        let page = changes(&tree.fixture.tables, &tree.viewer(bob), Stream::All, since, 100);
        page.expect("the feed is readable")
    };
    let before = all(&tree, Since::Now).cursor;
    let entries = |tree: &Tree| {
        let entries = all(tree, Since::Cursor(&before)).changes;
        entries.iter().map(|entry| (entry.target, entry.kind, entry.subtree)).collect::<Vec<_>>()
    };
    for command in [ShareCommand::Delete { share }, ShareCommand::Purge { share }] {
        tree.fixture.run(ann, Command::Share(command)).expect("ann owns it");
    }
    let deletion = [(Target::Share(share), ChangeKind::Deleted, true)];
    assert_eq!(entries(&tree), deletion);
    let release = || Command::Maintenance(MaintenanceCommand::Release { limit: 3 });
    while tree.fixture.run_node(release()) != Ok(CommandOutput::Processed(0)) {}
    assert_eq!(entries(&tree), deletion);
    // The row expires together with its entry in the tenant's feed.
    let rows = |tree: &Tree| {
        table::all::<Changes>(&tree.fixture.tables, &(tenant, share)).expect("memory").len()
    };
    assert_eq!(rows(&tree), 1);
    let feed = table::get::<TenantFeeds>(&tree.fixture.tables, &(tenant,)).expect("memory");
    let feed = feed.expect("the tenant has a feed");
    let feed = Feed { last: feed.last + limits::CHANGES_KEPT_MIN, ..feed };
    table::put::<TenantFeeds>(&mut tree.fixture.tables, &(tenant,), &feed).expect("written");
    tree.fixture.pass(Duration::from_secs(91 * 24 * 3600));
    let expire = Command::Maintenance(MaintenanceCommand::Expire { limit: 1_000 });
    tree.fixture.run_node(expire).expect("maintenance is never refused");
    assert_eq!(rows(&tree), 0);
}

/// Runs commands as the administrator. Each must change what the user reads, and the user's
/// follower must notice.
fn check_followed(tree: &mut Tree, user: node_base::UserId, commands: Vec<Command>) {
    let (root, share) = (tree.fixture.root, tree.fixture.share);
    let mut follower = Follower::new(user, share);
    follower.catch_up(tree);
    for (step, command) in commands.into_iter().enumerate() {
        let before = tree.seen(user, share);
        tree.fixture.run(root, command).expect("an administrator may");
        follower.catch_up(tree);
        assert_eq!(follower.known, tree.seen(user, share), "step {step}");
        assert_ne!(follower.known, before, "step {step}");
    }
}

pub(super) fn create_group(tree: &mut Tree) -> node_base::GroupId {
    let create =
        DirectoryCommand::CreateGroup { name: "crew".to_owned(), description: String::new() };
    let created = tree.fixture.run(tree.fixture.root, Command::Directory(create));
    let Ok(CommandOutput::Group(group)) = created else { panic!("a group") };
    group
}

#[test]
fn followers_notice_a_group_that_only_a_file_names() {
    for (effect, is_limited) in
        [(Effect::Allow, false), (Effect::Deny, false), (Effect::Deny, true)]
    {
        let mut tree = Tree::new();
        let user = if effect == Effect::Deny { tree.fixture.bob } else { tree.fixture.cleo };
        let (group, folder) = (create_group(&mut tree), tree.folder(None, "plans"));
        let entry = PermissionCommand::AddEntry {
            target: Target::Item(ItemId::File(tree.file(Some(folder), "a.txt", 1))),
            trustee: Trustee::Group(group),
            effect,
            permissions: PermissionSet::READ,
            applies_to: AppliesTo::ThisAndChildren,
        };
        tree.fixture.run(tree.fixture.ann, Command::Permission(entry)).expect("ann may");
        let root = Some(Target::Item(ItemId::Folder(folder)));
        tree.limit = is_limited.then_some(TokenLimit { root, mask: PermissionSet::READ });
        let join = || Command::Directory(DirectoryCommand::AddToGroup { group, user });
        let leave = Command::Directory(DirectoryCommand::RemoveFromGroup { group, user });
        check_followed(&mut tree, user, vec![join(), leave, join()]);
    }
}

#[test]
fn followers_notice_a_membership_that_an_item_copied() {
    let mut tree = Tree::new();
    let (root, user, share) = (tree.fixture.root, tree.fixture.bob, tree.fixture.share);
    let group = create_group(&mut tree);
    let add = |principal| {
        let (role, expires_at) = (Role::Reader, None);
        Command::Share(ShareCommand::AddMember { share, principal, role, expires_at })
    };
    let copy = Command::Permission(PermissionCommand::SetInheritance {
        target: Target::Item(ItemId::File(tree.file(None, "a.txt", 1))),
        inherit: false,
        copy_inherited: true,
        keep_caller: true,
    });
    let join = Command::Directory(DirectoryCommand::AddToGroup { group, user });
    for command in [copy, join, add(Principal::Group(group))] {
        tree.fixture.run(root, command).expect("an administrator may");
    }
    let principal = Principal::User(user);
    let remove = Command::Share(ShareCommand::RemoveMember { share, principal });
    check_followed(&mut tree, user, vec![remove, add(principal)]);
}

#[test]
fn followers_notice_an_administrators_role() {
    let mut tree = Tree::new();
    let (user, file) = (tree.fixture.bob, tree.file(None, "a.txt", 1));
    deny(&mut tree, Target::Item(ItemId::File(file)), user);
    let set = |role| {
        let (display_name, email, admin_role) = (None, None, Some(role));
        Command::Directory(DirectoryCommand::UpdateUser { user, display_name, email, admin_role })
    };
    check_followed(&mut tree, user, vec![set(Some(AdminRole::TenantAdmin)), set(None)]);
}
