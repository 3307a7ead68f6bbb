//! Bulk operations: their results, their undo, their jobs, and restores into deleted folders.

use node_base::{FileId, FolderId, JobId, NodeId, Permission, UserId};
use raft_meta::query::trash::{self, TrashScope};
use raft_meta::query::{self, bulk};
use raft_schema::caller::Caller;
use raft_schema::chain::Chain;
use raft_schema::command::{
    Command, FileDestination, ItemCommand, JobCommand, JobLease, MaintenanceCommand,
    PermissionCommand,
};
use raft_schema::outcome::{CommandOutput, Refusal};
use raft_schema::table;
use raft_schema::table::acl::{AppliesTo, Effect, Target, Trustee};
use raft_schema::table::bulk::{
    BulkAction, BulkJobs, BulkResult, BulkResults, BulkStatus, BulkTask, BulkTasks, OnConflict,
};
use raft_schema::table::item::ItemId;

use super::KEPT;
use crate::fixture::follower::Tree;

/// Each makes a selection of a few items a job, or not.
const ROWS: [u32; 2] = [1, 1_000];

fn file(id: FileId) -> BulkTask {
    BulkTask::of(ItemId::File(id))
}

fn folder(id: FolderId) -> BulkTask {
    BulkTask::of(ItemId::Folder(id))
}

fn into(task: BulkTask, to: FolderId, on_conflict: OnConflict) -> BulkTask {
    BulkTask { to: Some(Target::Item(ItemId::Folder(to))), on_conflict, ..task }
}

fn start(
    tree: &mut Tree,
    user: UserId,
    action: BulkAction,
    tasks: Vec<BulkTask>,
    rows: u32,
) -> CommandOutput {
    let tasks = bulk::arrange(&tree.fixture.tables, &tree.viewer(user), action, tasks).unwrap();
    tree.fixture.run(user, Command::Job(JobCommand::Bulk { action, tasks, rows })).unwrap()
}

/// Gives every active job one step, and returns whether there was one.
fn step(tree: &mut Tree) -> bool {
    let active = query::job::active(&tree.fixture.tables).unwrap();
    for (job, _) in &active {
        let mut on_node = |it| tree.fixture.run_as(Caller::Node(NodeId(1)), Command::Job(it));
        let claim = on_node(JobCommand::Claim { job: *job, stalled_at: None });
        if let Ok(CommandOutput::Lease(fence)) = claim {
            on_node(JobCommand::Step { lease: JobLease { job: *job, fence }, rows: 2 }).unwrap();
        }
    }
    tree.check();
    !active.is_empty()
}

fn results_of(tree: &Tree, user: UserId, job: JobId) -> Vec<BulkResult> {
    let page = |offset| bulk::get(&tree.fixture.tables, &tree.viewer(user), job, offset, 3);
    (0..20).flat_map(|number| page(3 * number).unwrap().results).collect()
}

fn run(
    tree: &mut Tree,
    user: UserId,
    action: BulkAction,
    tasks: Vec<BulkTask>,
    rows: u32,
) -> Vec<BulkResult> {
    match start(tree, user, action, tasks, rows) {
        CommandOutput::Bulk(results) => results,
        CommandOutput::Job(job) => {
            while step(tree) {}
            results_of(tree, user, job)
        }
        other => panic!("{other:?}"),
    }
}

fn undo_of(results: &[BulkResult]) -> Vec<BulkTask> {
    let undo = |result: &BulkResult| match &result.status {
        BulkStatus::Done(change) => change.undo.clone(),
        _ => None,
    };
    results.iter().filter_map(undo).collect()
}

fn failures(results: &[BulkResult]) -> Vec<Refusal> {
    let refusal = |result: &BulkResult| match &result.status {
        BulkStatus::Failed(refusal) => Some(refusal.clone()),
        _ => None,
    };
    results.iter().filter_map(refusal).collect()
}

/// Returns the paths of the live items that the user can read.
fn paths(tree: &Tree, user: UserId) -> Vec<String> {
    let (tables, viewer) = (&tree.fixture.tables, tree.viewer(user));
    let chain = |(id, _)| Chain::of(tables, tree.fixture.tenant, id).unwrap();
    let is_shown = |chain: &Chain| {
        !chain.is_trashed() && viewer.mask(tables, chain).unwrap().contains(Permission::Read)
    };
    let path = |chain: Chain| {
        let names: Vec<_> = chain.items.iter().rev().map(|(_, row)| row.name.as_str()).collect();
        names.join("/")
    };
    let mut found: Vec<_> =
        tree.items().into_iter().filter_map(chain).filter(is_shown).map(path).collect();
    found.sort();
    found
}

fn deny_bob(tree: &mut Tree, folder: FolderId, permission: Permission) {
    let (ann, bob) = (tree.fixture.ann, tree.fixture.bob);
    let deny = PermissionCommand::AddEntry {
        target: Target::Item(ItemId::Folder(folder)),
        trustee: Trustee::User(bob),
        effect: Effect::Deny,
        permissions: permission.into(),
        applies_to: AppliesTo::ThisAndChildren,
    };
    tree.fixture.run(ann, Command::Permission(deny)).unwrap();
}

#[test]
fn a_move_replaces_keeps_folders_whole_and_is_undone() {
    for rows in ROWS {
        let mut tree = Tree::new();
        let ann = tree.fixture.ann;
        let (from, to) = (tree.folder(None, "from"), tree.folder(None, "to"));
        let inner = tree.file(Some(from), "inner", 1);
        let (new, twin) = (tree.file(None, "a.txt", 2), tree.file(None, "b.txt", 3));
        tree.file(Some(to), "a.txt", 4);
        tree.file(Some(to), "b.txt", 5);
        let before = paths(&tree, ann);
        let tasks = vec![
            into(file(inner), to, OnConflict::Fail),
            into(folder(from), to, OnConflict::Fail),
            into(file(new), to, OnConflict::Replace),
            into(file(twin), to, OnConflict::KeepBoth),
        ];
        let results = run(&mut tree, ann, BulkAction::Move, tasks, rows);
        assert_eq!(results[0].status, BulkStatus::Included);
        let moved = ["to", "to/a.txt", "to/b (2).txt", "to/b.txt", "to/from", "to/from/inner"];
        assert_eq!(paths(&tree, ann), moved);
        let undone = run(&mut tree, ann, BulkAction::Move, undo_of(&results), rows);
        assert_eq!((failures(&undone), paths(&tree, ann)), (Vec::new(), before));
    }
}

#[test]
fn a_refused_move_replaces_nothing_and_namesakes_do_not_replace_each_other() {
    let mut tree = Tree::new();
    let ann = tree.fixture.ann;
    let [one, two, to] = ["one", "two", "to"].map(|name| tree.folder(None, name));
    let files = [(one, 1), (two, 2)].map(|(parent, n)| tree.file(Some(parent), "a", n));
    let tasks = files.map(|id| into(file(id), to, OnConflict::Replace)).to_vec();
    let results = run(&mut tree, ann, BulkAction::Move, tasks, 1);
    assert!(matches!(failures(&results)[..], [Refusal::NameConflict { .. }]));
    assert_eq!(paths(&tree, ann), ["one", "to", "to/a", "two", "two/a"]);
}

#[test]
fn an_undo_leaves_what_has_changed_since() {
    for rows in ROWS {
        let mut tree = Tree::new();
        let ann = tree.fixture.ann;
        let [one, two, to] = ["one", "two", "to"].map(|name| tree.folder(None, name));
        tree.file(Some(one), "a", 1);
        tree.file(Some(two), "b", 2);
        let tasks = [one, two].map(|id| into(folder(id), to, OnConflict::Fail)).to_vec();
        let undo = undo_of(&run(&mut tree, ann, BulkAction::Copy, tasks, rows));
        let ItemId::Folder(copy) = undo[0].item else { panic!("{undo:?}") };
        let added = FileDestination::New { place: tree.place(Some(copy)), name: "new".to_owned() };
        tree.commit(ann, added, 3).unwrap();
        let undone = run(&mut tree, ann, BulkAction::Delete, undo, rows);
        assert_eq!(failures(&undone), [Refusal::PreconditionFailed]);
        let left = ["one", "one/a", "to", "to/one", "to/one/a", "to/one/new", "two", "two/b"];
        assert_eq!(paths(&tree, ann), left);
    }
}

#[test]
fn a_restore_returns_to_the_path_with_its_restrictions() {
    let mut tree = Tree::new();
    let (ann, bob) = (tree.fixture.ann, tree.fixture.bob);
    let top = tree.folder(None, "top");
    let secret = tree.folder(Some(top), "secret");
    let [first, second, _] = [1, 2, 3].map(|n| tree.file(Some(secret), &format!("f{n}"), n));
    deny_bob(&mut tree, secret, Permission::Read);
    let whole = paths(&tree, ann);
    tree.run(ann, ItemCommand::Delete { item: ItemId::File(first) }).unwrap();
    tree.run(ann, ItemCommand::Delete { item: ItemId::Folder(top) }).unwrap();
    let refused = run(&mut tree, bob, BulkAction::Restore, vec![file(second)], 9);
    assert_eq!((failures(&refused).len(), paths(&tree, ann)), (1, Vec::new()), "{refused:?}");
    run(&mut tree, ann, BulkAction::Restore, vec![file(first), file(second)], 1);
    assert_eq!(paths(&tree, ann), ["top", "top/secret", "top/secret/f1", "top/secret/f2"]);
    assert_eq!(paths(&tree, bob), ["top"]);
    run(&mut tree, ann, BulkAction::Restore, vec![folder(top)], 1);
    assert_eq!((paths(&tree, ann), paths(&tree, bob)), (whole, vec!["top".to_owned()]));
}

#[test]
fn a_restored_subfolder_takes_in_its_files_and_keeps_a_denial_of_writes() {
    let mut tree = Tree::new();
    let (ann, bob) = (tree.fixture.ann, tree.fixture.bob);
    let top = tree.folder(None, "top");
    let docs = tree.folder(Some(top), "docs");
    let [first, _] = [1, 2].map(|n| tree.file(Some(docs), &format!("f{n}"), n));
    deny_bob(&mut tree, docs, Permission::Write);
    let whole = paths(&tree, ann);
    tree.run(ann, ItemCommand::Delete { item: ItemId::Folder(top) }).unwrap();
    for task in [file(first), folder(docs), folder(top)] {
        run(&mut tree, ann, BulkAction::Restore, vec![task], 9);
        let replace = FileDestination::Replace { file: first, base: None };
        assert_eq!(tree.commit(bob, replace, 7), Err(Refusal::PermissionDenied));
    }
    assert_eq!(paths(&tree, ann), whole);
    assert!(tree.items().iter().all(|(_, row)| row.inherits));
}

#[test]
fn the_undo_of_a_move_leaves_a_folder_with_new_work() {
    let mut tree = Tree::new();
    let ann = tree.fixture.ann;
    let (moved, to) = (tree.folder(None, "moved"), tree.folder(None, "to"));
    let tasks = vec![into(folder(moved), to, OnConflict::Fail)];
    let undo = undo_of(&run(&mut tree, ann, BulkAction::Move, tasks, 9));
    tree.file(Some(moved), "new", 1);
    let undone = run(&mut tree, ann, BulkAction::Move, undo, 9);
    assert_eq!(failures(&undone), [Refusal::PreconditionFailed]);
}

#[test]
fn a_restore_does_not_use_a_namesake_with_more_readers() {
    let mut tree = Tree::new();
    let (ann, bob) = (tree.fixture.ann, tree.fixture.bob);
    let secret = tree.folder(None, "plans");
    let kept = tree.file(Some(secret), "pay", 1);
    let other = tree.folder(None, "other");
    deny_bob(&mut tree, secret, Permission::Read);
    tree.run(ann, ItemCommand::Delete { item: ItemId::Folder(secret) }).unwrap();
    let (item, to) = (ItemId::Folder(other), tree.place(None));
    tree.run(ann, ItemCommand::Move { item, to, name: Some("plans".to_owned()) }).unwrap();
    run(&mut tree, ann, BulkAction::Restore, vec![file(kept)], 9);
    assert_eq!(paths(&tree, ann), ["plans", "plans (restored)", "plans (restored)/pay"]);
    assert_eq!(paths(&tree, bob), ["plans"]);
}

#[test]
fn a_copy_has_what_its_author_can_read() {
    for rows in ROWS {
        let mut tree = Tree::new();
        let (ann, bob) = (tree.fixture.ann, tree.fixture.bob);
        let (top, to) = (tree.folder(None, "top"), tree.folder(None, "to"));
        let secret = tree.folder(Some(top), "secret");
        tree.file(Some(secret), "pay", 1);
        tree.file(Some(top), "open", 2);
        deny_bob(&mut tree, secret, Permission::Read);
        run(&mut tree, bob, BulkAction::Copy, vec![into(folder(top), to, OnConflict::Fail)], rows);
        let mut copies = paths(&tree, ann);
        copies.retain(|path| path.starts_with("to/"));
        assert_eq!(copies, ["to/top", "to/top/open"]);
    }
}

#[test]
fn a_cancelled_job_stops_its_folder_keeps_its_results_and_expires() {
    let mut tree = Tree::new();
    let (ann, bob) = (tree.fixture.ann, tree.fixture.bob);
    let (top, to) = (tree.folder(None, "top"), tree.folder(None, "to"));
    let files = [None, Some(top)].map(|parent| tree.file(parent, "a", 1));
    let tasks = [file(files[0]), folder(top)].map(|task| into(task, to, OnConflict::Fail));
    let output = start(&mut tree, ann, BulkAction::Copy, tasks.to_vec(), 1);
    let CommandOutput::Job(job) = output else { panic!("{output:?}") };
    step(&mut tree);
    assert!(bulk::is_waiting(&tree.fixture.tables, job).unwrap());
    tree.fixture.run(ann, Command::Job(JobCommand::Cancel { job })).unwrap();
    while step(&mut tree) {}
    let results = results_of(&tree, ann, job);
    assert_eq!((undo_of(&results).len(), failures(&results).len()), (1, 1));
    assert_eq!(paths(&tree, ann), ["a", "to", "to/a", "top", "top/a"]);
    assert!(bulk::get(&tree.fixture.tables, &tree.viewer(bob), job, 0, 9).is_err());
    tree.fixture.pass(KEPT * 2);
    tree.fixture.run_node(Command::Maintenance(MaintenanceCommand::Expire { limit: 99 })).unwrap();
    let tables = &tree.fixture.tables;
    assert_eq!(table::all::<BulkJobs>(tables, &()).unwrap(), []);
    assert_eq!(table::all::<BulkTasks>(tables, &()).unwrap(), []);
    assert_eq!(table::all::<BulkResults>(tables, &()).unwrap(), []);
}

/// Returns the names on all pages of a listing.
fn listed(tree: &Tree, user: UserId, scope: &TrashScope) -> Vec<String> {
    let (mut names, mut cursor) = (Vec::new(), None);
    loop {
        let viewer = tree.viewer(user);
        let page = trash::page(&tree.fixture.tables, &viewer, scope, cursor.as_deref(), 2).unwrap();
        let rows = page.items.into_iter().filter_map(|item| item.view.item);
        names.extend(rows.map(|row| row.name.as_str().to_owned()));
        cursor = page.next_cursor;
        if cursor.is_none() {
            return names;
        }
    }
}

#[test]
fn the_trash_is_paged_searched_and_opened_within_permissions() {
    let mut tree = Tree::new();
    let (ann, bob, share) = (tree.fixture.ann, tree.fixture.bob, tree.place(None).share);
    let top = tree.folder(None, "top");
    let secret = tree.folder(Some(top), "secret");
    tree.file(Some(secret), "Pay", 9);
    for name in ["a", "b", "z"] {
        tree.file(Some(top), name, 8);
    }
    deny_bob(&mut tree, secret, Permission::Read);
    let mut items = vec![ItemId::Folder(top)];
    items.extend((1..=6).map(|n| ItemId::File(tree.file(None, &n.to_string(), n))));
    for item in items {
        tree.fixture.pass(node_base::Duration::from_secs(1));
        tree.run(ann, ItemCommand::Delete { item }).unwrap();
    }
    let text = |text: &str| TrashScope::Deleted { share: None, text: Some(text.to_owned()) };
    let path = |path: &str| TrashScope::Path { share, start: None, path: path.to_owned() };
    for (scope, of_ann, of_bob) in [
        (TrashScope::Deleted { share: None, text: None }, "6 5 4 3 2 1 top", "6 5 4 3 2 1 top"),
        (TrashScope::Contents(top), "a b secret z", "a b z"),
        (text("secret/pay"), "Pay", ""),
        (path("/TOP/secret/pay"), "Pay", ""),
        (path("top/a"), "a", "a"),
        (path("a"), "", ""),
    ] {
        let names = [ann, bob].map(|user| listed(&tree, user, &scope).join(" "));
        assert_eq!(names, [of_ann, of_bob], "{scope:?}");
    }
}
