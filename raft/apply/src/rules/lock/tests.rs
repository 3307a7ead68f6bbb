//! The rules of file locks.

use node_base::{Duration, FileId, PermissionSet, UserId};
use raft_meta::query::lock::{LockSelection, list, write_refusal};
use raft_schema::command::lock::{
    Acquire, Break, EditorAction, EditorLock, MarkOpen, NewLock, Refresh, Release,
};
use raft_schema::command::{
    Command, FileDestination, ItemCommand, MaintenanceCommand, TypedCommand,
};
use raft_schema::outcome::{CommandOutput, Outcome, Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::item::ItemId;
use raft_schema::table::lock::{FileLock, LockOrigin, LockScope, Locks, LocksDue};

use crate::fixture::follower::Tree;

fn dav(scope: LockScope, deep: bool) -> NewLock {
    NewLock { scope, deep, origin: LockOrigin::WebDav, owner: String::new(), timeout_seconds: 600 }
}

fn manual() -> NewLock {
    NewLock { origin: LockOrigin::Manual, ..dav(LockScope::Exclusive, true) }
}

fn take(tree: &mut Tree, user: UserId, item: ItemId, lock: NewLock) -> Result<FileLock, Refusal> {
    match tree.fixture.run(user, Acquire { target: Target::Item(item), lock }.into_command())? {
        CommandOutput::Lock(view) => Ok(view.lock),
        other => panic!("a lock, not {other:?}"),
    }
}

fn is_locked<T>(outcome: &Result<T, Refusal>) -> bool {
    matches!(outcome, Err(Refusal::FileLocked { .. }))
}

fn write(tree: &mut Tree, user: UserId, file: FileId) -> Outcome {
    let content = u8::try_from(tree.fixture.index % 200).expect("it is below 200");
    tree.commit(user, FileDestination::Replace { file, base: None }, content)
}

fn rename(item: ItemId, name: &str) -> ItemCommand {
    let name = Some(name.to_owned());
    ItemCommand::Update { item, name, client_modified_at: None, executable: None, restore: false }
}

fn rows(tree: &Tree) -> (usize, usize) {
    let locks = table::all::<Locks>(&tree.fixture.tables, &()).expect("memory");
    (locks.len(), table::all::<LocksDue>(&tree.fixture.tables, &()).expect("memory").len())
}

#[test]
fn a_lock_stops_other_users_until_it_expires() {
    let mut tree = Tree::new();
    let (ann, bob) = (tree.fixture.ann, tree.fixture.bob);
    let top = tree.folder(None, "top");
    let inner = tree.folder(Some(top), "inner");
    let file = tree.file(Some(inner), "plan", 1);
    let sibling = tree.file(Some(inner), "notes", 2);
    let lock = take(&mut tree, bob, ItemId::File(file), manual()).expect("bob may write");
    let refusal = Refusal::FileLocked { holder: Some("bob".to_owned()), until: lock.expires_at };
    assert_eq!(write(&mut tree, ann, file), Err(refusal));
    let to = tree.place(None);
    for item in [ItemId::File(file), ItemId::Folder(inner), ItemId::Folder(top)] {
        let name = Some("moved".to_owned());
        for command in [
            rename(item, "renamed"),
            ItemCommand::Move { item, to, name },
            ItemCommand::Delete { item },
            ItemCommand::Purge { item },
        ] {
            assert!(is_locked(&tree.run(ann, command.clone())), "{command:?}");
        }
    }
    let copy = ItemCommand::Copy { item: ItemId::File(file), to, name: None };
    assert!(tree.run(ann, copy).is_ok());
    assert!(write(&mut tree, ann, sibling).is_ok() && write(&mut tree, bob, file).is_ok());

    tree.fixture.pass(Duration::from_secs(600));
    assert!(write(&mut tree, ann, file).is_ok());
    assert_eq!(rows(&tree), (1, 1));
    tree.fixture
        .run_node(Command::Maintenance(MaintenanceCommand::Expire { limit: 10 }))
        .expect("a node may");
    assert_eq!(rows(&tree), (0, 0));
    tree.check();
}

#[test]
fn a_folder_lock_covers_its_member_list_or_its_subtree() {
    for deep in [false, true] {
        let mut tree = Tree::new();
        let (ann, bob) = (tree.fixture.ann, tree.fixture.bob);
        let top = tree.folder(None, "top");
        let file = tree.file(Some(top), "plan", 1);
        let (item, exclusive) = (ItemId::File(file), LockScope::Exclusive);
        take(&mut tree, bob, ItemId::Folder(top), dav(exclusive, deep)).expect("bob may");
        let create = ItemCommand::CreateFolder { place: tree.place(Some(top)), name: "a".into() };
        for command in [create, rename(item, "b"), ItemCommand::Delete { item }] {
            assert!(is_locked(&tree.run(ann, command.clone())), "{command:?}");
        }
        assert_eq!(is_locked(&write(&mut tree, ann, file)), deep);
        assert_eq!(is_locked(&take(&mut tree, ann, item, dav(exclusive, false))), deep);
    }
}

#[test]
fn locks_conflict_unless_both_are_shared_or_one_is_the_holders_manual_lock() {
    let (exclusive, shared) = (dav(LockScope::Exclusive, true), dav(LockScope::Shared, true));
    for (first, second, is_same_user, is_granted) in [
        (&exclusive, &exclusive, true, false),
        (&exclusive, &shared, false, false),
        (&shared, &exclusive, true, false),
        (&shared, &shared, false, true),
        (&manual(), &exclusive, true, true),
        (&manual(), &exclusive, false, false),
    ] {
        let mut tree = Tree::new();
        let (ann, bob) = (tree.fixture.ann, tree.fixture.bob);
        let top = tree.folder(None, "top");
        let file = tree.file(Some(top), "plan", 1);
        take(&mut tree, ann, ItemId::File(file), first.clone()).expect("it is the first");
        let user = if is_same_user { ann } else { bob };
        let outcome = take(&mut tree, user, ItemId::Folder(top), second.clone());
        assert_eq!(outcome.is_ok(), is_granted, "{first:?}, then {second:?}");
        assert_eq!(write(&mut tree, user, file).is_ok(), is_granted || is_same_user);
    }
}

#[test]
fn the_holder_refreshes_and_releases_and_an_admin_breaks() {
    let mut tree = Tree::new();
    let (ann, bob, cleo) = (tree.fixture.ann, tree.fixture.bob, tree.fixture.cleo);
    let item = ItemId::File(tree.file(None, "plan", 1));
    let first = take(&mut tree, ann, item, manual()).expect("ann may");
    let (share, lock) = (first.share, first.id);
    assert_eq!(take(&mut tree, ann, item, manual()).map(|again| again.id), Ok(lock));
    let refresh = Refresh { share, lock, timeout_seconds: u32::MAX }.into_command();
    let (release, force) = (Release { share, lock }.into_command(), Break { share, lock });
    for command in [refresh.clone(), release.clone(), force.into_command()] {
        assert_eq!(tree.fixture.run(bob, command.clone()), Err(Refusal::PermissionDenied));
        assert_eq!(tree.fixture.run(cleo, command), Err(Refusal::NotFound(ResourceKind::Lock)));
    }
    let Ok(CommandOutput::Lock(view)) = tree.fixture.run(ann, refresh) else { panic!("a lock") };
    assert_eq!(view.lock.expires_at.since(tree.fixture.now), Duration::from_secs(7 * 24 * 3600));
    assert_eq!(rows(&tree), (1, 1));
    assert_eq!(tree.fixture.run(ann, release), Ok(CommandOutput::Done));
    let lock = take(&mut tree, bob, item, manual()).expect("it is free").id;
    assert_eq!(
        tree.fixture.run(ann, Break { share, lock }.into_command()),
        Ok(CommandOutput::Done)
    );
    assert_eq!(rows(&tree), (0, 0));
}

#[test]
fn a_move_ends_webdav_locks_and_a_deletion_ends_all() {
    let mut tree = Tree::new();
    let (ann, root) = (tree.fixture.ann, Target::Share(tree.fixture.share));
    let top = tree.folder(None, "top");
    let file = ItemId::File(tree.file(Some(top), "plan", 1));
    let kept = take(&mut tree, ann, file, manual()).expect("ann may");
    take(&mut tree, ann, file, dav(LockScope::Exclusive, false)).expect("ann may");
    tree.run(ann, rename(ItemId::Folder(top), "new")).expect("ann holds both");
    let listed = |tree: &Tree, selection| {
        list(&tree.fixture.tables, &tree.viewer(ann), root, selection).expect("ann may read")
    };
    let views = listed(&tree, LockSelection::WithDescendants);
    assert_eq!(views.iter().map(|view| &view.lock).collect::<Vec<_>>(), [&kept]);
    assert_eq!(views[0].path, ["new", "plan"].map(|name| Some(name.to_owned())));
    assert_eq!(listed(&tree, LockSelection::WithChildren), []);
    tree.run(ann, ItemCommand::Delete { item: ItemId::Folder(top) }).expect("ann holds it");
    assert_eq!(rows(&tree), (0, 0));
}

#[test]
fn a_link_visitor_neither_shares_the_creators_lock_nor_learns_who_holds_it() {
    let mut tree = Tree::new();
    let ann = tree.fixture.ann;
    let item = ItemId::File(tree.file(None, "plan", 1));
    let until = take(&mut tree, ann, item, manual()).expect("ann may").expires_at;
    let (fixture, tables) = (&tree.fixture, &tree.fixture.tables);
    let visitor = fixture.visitor(ann, Target::Item(item), PermissionSet::ALL);
    let viewer = raft_meta::access::Viewer::of_actor(tables, fixture.now, visitor).expect("memory");
    let chain = raft_schema::chain::Chain::of(tables, fixture.tenant, item).expect("memory");
    let refusal = write_refusal(tables, &viewer, &chain.expect("it exists")).expect("memory");
    assert_eq!(refusal, Some(Refusal::FileLocked { holder: None, until }));
}

#[test]
fn an_editor_lock_is_shared_by_those_who_know_its_id() {
    let mut tree = Tree::new();
    let (ann, bob) = (tree.fixture.ann, tree.fixture.bob);
    let file = tree.file(None, "plan", 1);
    let act = |tree: &mut Tree, user, id: &str, action| {
        tree.fixture.run(user, EditorLock { file, id: id.to_owned(), action }.into_command())
    };
    let mismatch = |id: Option<&str>| -> Outcome {
        Err(Refusal::EditorLockMismatch { current: id.map(str::to_owned) })
    };
    assert_eq!(act(&mut tree, ann, "a", EditorAction::Refresh), mismatch(None));
    assert_eq!(act(&mut tree, ann, "a", EditorAction::Lock), Ok(CommandOutput::Done));
    assert_eq!(act(&mut tree, bob, "b", EditorAction::Lock), mismatch(Some("a")));
    assert!(is_locked(&write(&mut tree, bob, file)));
    let relock = EditorAction::Relock { old: "a".to_owned() };
    assert_eq!(act(&mut tree, bob, "b", relock), Ok(CommandOutput::Done));
    assert!(write(&mut tree, bob, file).is_ok() && write(&mut tree, ann, file).is_ok());
    assert_eq!(act(&mut tree, ann, "a", EditorAction::Unlock), mismatch(Some("b")));
    assert_eq!(act(&mut tree, ann, "b", EditorAction::Unlock), Ok(CommandOutput::Done));
    take(&mut tree, bob, ItemId::File(file), manual()).expect("it is free");
    assert!(is_locked(&act(&mut tree, ann, "c", EditorAction::Lock)));
}

#[test]
fn an_open_mark_blocks_nothing_and_ends_with_its_file() {
    let mut tree = Tree::new();
    let (ann, bob, file) = (tree.fixture.ann, tree.fixture.bob, tree.file(None, "plan", 1));
    let mark = |tree: &mut Tree, user, is_open| {
        tree.fixture.run(user, MarkOpen { file, is_open }.into_command()).expect("both may write");
        rows(tree)
    };
    assert_eq!([bob, bob, ann].map(|user| mark(&mut tree, user, true)), [(1, 1), (1, 1), (2, 2)]);
    assert_eq!([ann, ann].map(|user| mark(&mut tree, user, false)), [(1, 1); 2]);
    assert!(write(&mut tree, ann, file).is_ok());
    take(&mut tree, ann, ItemId::File(file), manual()).expect("a mark is no lock");
    tree.run(ann, ItemCommand::Delete { item: ItemId::File(file) }).expect("ann holds the lock");
    assert_eq!(rows(&tree), (0, 0));
}
