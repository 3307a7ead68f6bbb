//! What takes days or exact timing: expiry, jobs that meet a new hold, and random restores.

mod paused;
mod refusals;
mod restores;

use std::collections::BTreeMap;

use node_base::{ConflictId, Duration, FileId, JobId, LegalHoldId, NodeId, Timestamp, UserId};
use proptest::collection::vec;
use proptest::prelude::{ProptestConfig, prop_assert_eq, proptest};
use proptest::test_runner::RngSeed;
use raft_meta::query;
use raft_meta::query::compliance::export::held_files;
use raft_schema::chain::Chain;
use raft_schema::command::compliance::ComplianceCommand;
use raft_schema::command::lock::{EditorAction, LockCommand};
use raft_schema::command::{
    Command, FileDestination, ItemCommand, JobCommand, JobLease, LeaseStatus, MaintenanceCommand,
    ParentRef, SubtreeOperation, SyncCommand,
};
use raft_schema::outcome::{CommandOutput, Refusal};
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::cluster::ActiveLevels;
use raft_schema::table::compliance::{
    ComplianceRefusal, RetentionAction, RetentionTerms, RetentionTrigger, RuleRevisions, Subject,
};
use raft_schema::table::item::{Body, Content, ItemId, Items, Parent, Versions};
use raft_schema::table::job::{Job, JobFailure, JobState};
use raft_schema::table::share::ConflictStrategy;

use crate::fixture::follower::Tree;

const DAY: Duration = Duration::from_secs(24 * 3_600);

fn at_level(level: u32) -> Tree {
    let mut tree = Tree::new();
    table::put::<ActiveLevels>(&mut tree.fixture.tables, &(), &level).expect("memory");
    tree
}

fn run(tree: &mut Tree, user: UserId, command: ComplianceCommand) -> CommandOutput {
    tree.fixture.run(user, Command::Compliance(command)).expect("the user may")
}

pub(crate) fn hold(tree: &mut Tree, subject: Subject) -> LegalHoldId {
    let root = tree.fixture.root;
    let create = ComplianceCommand::CreateHold { name: "Case".into(), description: String::new() };
    let CommandOutput::LegalHold(hold) = run(tree, root, create) else { panic!("no hold") };
    run(tree, root, ComplianceCommand::AddHoldItem { hold, subject, include: None, exclude: None });
    hold
}

/// Lets days pass, and expires in steps of two rows.
fn pass(tree: &mut Tree, days: u32) {
    tree.fixture.pass(DAY * days);
    for _ in 0..20 {
        tree.fixture
            .run_node(Command::Maintenance(MaintenanceCommand::Expire { limit: 2 }))
            .expect("a node may");
    }
}

fn chain(tree: &Tree, id: ItemId) -> Option<Chain> {
    Chain::of(&tree.fixture.tables, tree.fixture.tenant, id).expect("memory")
}

pub(crate) fn claim(tree: &mut Tree, job: JobId) -> JobLease {
    let caller = raft_schema::caller::Caller::Node(NodeId(1));
    match tree.fixture.run_as(caller, Command::Job(JobCommand::Claim { job, stalled_at: None })) {
        Ok(CommandOutput::Lease(fence)) => JobLease { job, fence },
        other => panic!("no lease: {other:?}"),
    }
}

/// Returns whether the job continues.
fn step(tree: &mut Tree, lease: JobLease) -> bool {
    let caller = raft_schema::caller::Caller::Node(NodeId(1));
    let status = tree.fixture.run_as(caller, Command::Job(JobCommand::Step { lease, rows: 2 }));
    status.expect("it holds the lease") == CommandOutput::JobLease(LeaseStatus::Held)
}

pub(crate) fn finish(tree: &mut Tree, lease: JobLease) -> Job {
    while step(tree, lease) {}
    query::job::row(&tree.fixture.tables, lease.job).expect("memory").expect("the job exists")
}

#[test]
fn expiry_passes_over_held_trash_and_versions_until_the_release() {
    let mut tree = Tree::new();
    let (ann, root, tenant) = (tree.fixture.ann, tree.fixture.root, tree.fixture.tenant);
    let case = tree.folder(None, "case");
    let edited = tree.file(Some(case), "edited", 1);
    tree.commit(ann, FileDestination::Replace { file: edited, base: None }, 2).expect("ann may");
    let mut held = vec![ItemId::Folder(tree.folder(Some(case), "inner"))];
    let ItemId::Folder(inner) = held[0] else { unreachable!() };
    tree.file(Some(inner), "deep", 3);
    held.extend((0..5).map(|n| ItemId::File(tree.file(Some(case), &format!("held {n}"), n))));
    let free = ItemId::File(tree.file(None, "free", 4));
    for item in held.iter().copied().chain([free]) {
        tree.fixture.pass(Duration::from_secs(1));
        tree.run(ann, ItemCommand::Delete { item }).expect("ann may");
    }
    let id = hold(&mut tree, Subject::Folder(case));
    let left = |tree: &Tree| {
        let versions = table::all::<Versions>(&tree.fixture.tables, &(tenant, edited));
        let trash = held.iter().filter(|item| chain(tree, **item).is_some());
        (versions.expect("memory").len(), trash.count())
    };

    pass(&mut tree, 400);
    assert_eq!(left(&tree), (2, 6));
    assert!(chain(&tree, free).is_none(), "held entries do not block the ones behind them");
    run(&mut tree, root, ComplianceCommand::ReleaseHold { id });
    pass(&mut tree, 0);
    assert_eq!(left(&tree), (1, 0));
    assert!(!table::has::<RuleRevisions>(&tree.fixture.tables, &(tenant,)).expect("memory"));
}

#[test]
fn a_policy_keeps_for_its_minimum_and_then_deletes_on_its_schedule() {
    let mut tree = Tree::new();
    let (ann, root) = (tree.fixture.ann, tree.fixture.root);
    let [old, trashed] = ["old", "trashed"].map(|name| ItemId::File(tree.file(None, name, 1)));
    tree.run(ann, ItemCommand::Delete { item: trashed }).expect("ann may");
    let terms = RetentionTerms {
        scope: vec![Subject::Tenant],
        trigger: RetentionTrigger::Creation,
        minimum_days: 50,
        retention_days: Some(60),
        action: RetentionAction::Delete,
    };
    let (name, description) = ("Policy".to_owned(), String::new());
    run(&mut tree, root, ComplianceCommand::PutPolicy { replaces: None, name, description, terms });
    for (days, expected) in [(49, (false, true)), (2, (false, false)), (10, (true, false))] {
        pass(&mut tree, days);
        for (job, _) in query::job::active(&tree.fixture.tables).expect("memory") {
            let lease = claim(&mut tree, job);
            assert_eq!(finish(&mut tree, lease).state, JobState::Succeeded);
        }
        let is_deleted = chain(&tree, old).expect("it is not purged").is_trashed();
        assert_eq!((is_deleted, chain(&tree, trashed).is_some()), expected, "{days} more days");
    }
}

#[test]
fn a_policy_waits_for_a_file_that_is_open_in_an_editor() {
    let mut tree = Tree::new();
    let (ann, root) = (tree.fixture.ann, tree.fixture.root);
    let file = tree.file(None, "open", 1);
    tree.fixture.pass(DAY * 2);
    let lock = LockCommand::EditorLock { file, id: "a".to_owned(), action: EditorAction::Lock };
    tree.fixture.run(ann, Command::Lock(lock)).expect("ann may");
    let terms = RetentionTerms {
        scope: vec![Subject::Tenant],
        trigger: RetentionTrigger::Creation,
        minimum_days: 0,
        retention_days: Some(1),
        action: RetentionAction::Delete,
    };
    let (name, description) = ("Policy".to_owned(), String::new());
    run(&mut tree, root, ComplianceCommand::PutPolicy { replaces: None, name, description, terms });
    for (days, expected) in [(0, false), (2, true)] {
        pass(&mut tree, days);
        for (job, _) in query::job::active(&tree.fixture.tables).expect("memory") {
            let lease = claim(&mut tree, job);
            assert_eq!(finish(&mut tree, lease).state, JobState::Succeeded);
        }
        let found = chain(&tree, ItemId::File(file)).expect("it is not purged");
        assert_eq!(found.is_trashed(), expected, "{days} more days");
    }
}

#[test]
fn a_purge_job_stops_for_a_hold_on_a_file_that_it_has_already_checked() {
    let mut tree = Tree::new();
    let (top, other) = (tree.folder(None, "top"), tree.folder(None, "other"));
    let files: Vec<_> = (0..9).map(|n| tree.file(Some(top), &format!("file {n}"), n)).collect();
    hold(&mut tree, Subject::Folder(other));
    let operation = SubtreeOperation::Purge { item: ItemId::Folder(top) };
    let start = Command::Job(JobCommand::Subtree { operation, rows: 1, idempotency_key: None });
    let Ok(CommandOutput::Job(job)) = tree.fixture.run(tree.fixture.ann, start) else {
        panic!("no job")
    };
    let lease = claim(&mut tree, job);
    assert!((0..3).all(|_| step(&mut tree, lease)));
    hold(&mut tree, Subject::File(files[0]));
    let refusal = Refusal::Compliance(ComplianceRefusal::LegalHold);
    assert_eq!(finish(&mut tree, lease).failure, Some(JobFailure::Refused(refusal)));
    assert!(files.iter().all(|file| chain(&tree, ItemId::File(*file)).is_some()));
}

/// Returns a file with versions of 2 and 3 bytes, and its open conflict with 4 bytes.
fn conflicted_file(tree: &mut Tree) -> (FileId, ConflictId) {
    let (ann, tenant) = (tree.fixture.ann, tree.fixture.tenant);
    let file = tree.file(None, "a.txt", 1);
    let first = table::get::<Versions>(&tree.fixture.tables, &(tenant, file, 1)).expect("memory");
    let base = first.map(|version| version.id);
    tree.commit(ann, FileDestination::Replace { file, base }, 2).expect("ann may");
    match tree.commit(ann, FileDestination::Replace { file, base }, 3) {
        Ok(CommandOutput::Conflicted { conflict, .. }) => (file, conflict),
        other => panic!("no conflict: {other:?}"),
    }
}

fn resolve(tree: &mut Tree, conflict: ConflictId, strategy: ConflictStrategy) {
    let command = Command::Sync(SyncCommand::ResolveConflict { conflict, strategy });
    tree.fixture.run(tree.fixture.ann, command).expect("ann may");
}

#[test]
fn a_minimum_counts_from_the_losing_or_undecided_side_of_a_conflict() {
    for (level, is_resolved) in [(2, true), (3, true), (3, false)] {
        let mut tree = at_level(level);
        let (ann, root, file) = (tree.fixture.ann, tree.fixture.root, tree.file(None, "old", 1));
        let terms = RetentionTerms {
            scope: vec![Subject::Tenant],
            trigger: RetentionTrigger::Modification,
            minimum_days: 60,
            retention_days: None,
            action: RetentionAction::Delete,
        };
        let (name, description, replaces) = ("Policy".to_owned(), String::new(), None);
        run(&mut tree, root, ComplianceCommand::PutPolicy { replaces, name, description, terms });
        tree.fixture.pass(DAY * 400);
        let stale = tree.commit(ann, FileDestination::Replace { file, base: Some(1.into()) }, 2);
        let Ok(CommandOutput::Conflicted { conflict, .. }) = stale else { panic!("{stale:?}") };
        if is_resolved {
            resolve(&mut tree, conflict, ConflictStrategy::ServerWins);
        }
        let item = ItemId::File(file);
        tree.run(ann, ItemCommand::Delete { item }).expect("ann may");
        assert_eq!(tree.run(ann, ItemCommand::Purge { item }).is_ok(), level == 2);
        pass(&mut tree, 59);
        assert_eq!(chain(&tree, item).is_some(), level == 3);
        pass(&mut tree, 2);
        assert!(chain(&tree, item).is_none());
    }
}

/// Returns the sorted sizes of everything in an export that is created at `until`.
fn exported_sizes(tree: &Tree, id: LegalHoldId, until: Timestamp) -> Vec<u64> {
    let viewer = tree.viewer(tree.fixture.root);
    let page = held_files(&tree.fixture.tables, &viewer, (id, until), None).expect("root may");
    let versions = page.files.into_iter().flat_map(|file| file.versions);
    let mut sizes: Vec<u64> = versions.map(|version| version.row.size).collect();
    sizes.sort_unstable();
    sizes
}

#[test]
fn an_export_contains_the_open_conflicts_of_a_held_file() {
    let mut tree = Tree::new();
    let (file, _) = conflicted_file(&mut tree);
    let id = hold(&mut tree, Subject::File(file));
    let now = tree.fixture.now;
    assert_eq!(exported_sizes(&tree, id, now), [2, 3, 4]);
    assert_eq!(exported_sizes(&tree, id, Timestamp::from_millis(now.millis() - 1)), [2, 3]);
}

#[test]
fn an_export_is_refused_once_one_of_its_conflicts_is_resolved() {
    for strategy in
        [ConflictStrategy::ServerWins, ConflictStrategy::ClientWins, ConflictStrategy::KeepBoth]
    {
        let mut tree = Tree::new();
        let file = tree.file(None, "a.txt", 1);
        tree.fixture.pass(DAY);
        let stale = FileDestination::Replace { file, base: Some(1.into()) };
        let stale = tree.commit(tree.fixture.ann, stale, 2);
        let Ok(CommandOutput::Conflicted { conflict, .. }) = stale else { panic!("{stale:?}") };
        let (id, until) = (hold(&mut tree, Subject::File(file)), tree.fixture.now);
        tree.fixture.pass(DAY);
        assert_eq!(exported_sizes(&tree, id, until), [2, 3]);
        resolve(&mut tree, conflict, strategy);
        let viewer = tree.viewer(tree.fixture.root);
        assert!(held_files(&tree.fixture.tables, &viewer, (id, until), None).is_err());
        assert_eq!(exported_sizes(&tree, id, tree.fixture.now), [2, 3], "{strategy:?}");
    }
}

#[test]
fn an_export_contains_what_a_hold_keeps_in_the_second_stage() {
    let mut tree = Tree::new();
    let (ann, bob, share) = (tree.fixture.ann, tree.fixture.bob, tree.fixture.share);
    let folder = tree.folder(None, "plans");
    tree.file(Some(folder), "a.txt", 1);
    let own = ItemId::File(tree.file(None, "b.txt", 2));
    for (user, item) in [(bob, ItemId::Folder(folder)), (ann, own)] {
        tree.run(user, ItemCommand::Delete { item }).expect("a contributor may");
        tree.run(user, ItemCommand::Purge { item }).expect("a contributor may");
    }
    let id = hold(&mut tree, Subject::Share(share));
    let viewer = tree.viewer(tree.fixture.root);
    let page = held_files(&tree.fixture.tables, &viewer, (id, tree.fixture.now), None).unwrap();
    let files: Vec<_> = page.files.iter().map(|it| (it.path.as_str(), it.is_trashed)).collect();
    assert_eq!(files, [("/plans/a.txt", true)], "the owner's own purge is final");
}

#[test]
fn the_content_of_a_conflict_stays_held_after_any_resolution() {
    for strategy in [
        ConflictStrategy::ServerWins,
        ConflictStrategy::ClientWins,
        ConflictStrategy::LastWriterWins,
        ConflictStrategy::KeepBoth,
    ] {
        let mut tree = Tree::new();
        let (ann, root) = (tree.fixture.ann, tree.fixture.root);
        let (file, conflict) = conflicted_file(&mut tree);
        let id = hold(&mut tree, Subject::File(file));
        resolve(&mut tree, conflict, strategy);
        for (item, _) in tree.items() {
            let refusal = Refusal::Compliance(ComplianceRefusal::LegalHold);
            assert_eq!(tree.run(ann, ItemCommand::Purge { item }), Err(refusal), "{strategy:?}");
        }
        pass(&mut tree, 400);
        assert_eq!(exported_sizes(&tree, id, tree.fixture.now), [2, 3, 4], "{strategy:?}");
        run(&mut tree, root, ComplianceCommand::ReleaseHold { id });
        for (item, _) in tree.items() {
            tree.run(ann, ItemCommand::Purge { item }).expect("the hold has ended");
        }
        tree.check();
    }
}

/// Returns the location and content of every item outside the trash.
fn visible(tree: &Tree) -> BTreeMap<ItemId, (Parent, String, Option<Content>)> {
    let (tables, tenant) = (&tree.fixture.tables, tree.fixture.tenant);
    let mut items = BTreeMap::new();
    for ((_, id), item) in table::all::<Items>(tables, &(tenant,)).expect("memory") {
        let version = match (id, &item.body) {
            (ItemId::File(id), Body::File(file)) => {
                table::get::<Versions>(tables, &(tenant, id, file.version)).expect("memory")
            }
            _ => None,
        };
        if chain(tree, id).is_some_and(|chain| !chain.is_trashed()) {
            let content = version.map(|version| version.content);
            items.insert(id, (item.parent, item.name.as_str().to_owned(), content));
        }
    }
    items
}

/// A kind of change, an item, a folder, and one of a few names, so that names collide.
type Change = (u8, usize, usize, u8);

/// Changes that apply refuses are skipped.
fn change(tree: &mut Tree, (kind, item, folder, name): Change) {
    let (ann, share, tenant) = (tree.fixture.ann, tree.fixture.share, tree.fixture.tenant);
    let rows = table::all::<Items>(&tree.fixture.tables, &(tenant,)).expect("memory");
    let items: Vec<ItemId> = rows.into_iter().map(|((_, id), _)| id).collect();
    let mut folders = vec![None];
    folders.extend(items.iter().filter_map(|id| match id {
        ItemId::Folder(id) => Some(Some(*id)),
        ItemId::File(_) => None,
    }));
    let place = ParentRef { share, parent: folders[folder % folders.len()] };
    let (content, item) = (item as u8, items.get(item % items.len().max(1)).copied());
    let name = format!("name {name}");
    let command = match (kind, item) {
        (0 | 1, _) | (_, None) => ItemCommand::CreateFolder { place, name },
        (2 | 3, _) => return drop(tree.commit(ann, FileDestination::New { place, name }, content)),
        (4 | 5, Some(ItemId::File(file))) => {
            return drop(tree.commit(ann, FileDestination::Replace { file, base: None }, content));
        }
        (4..=7, Some(item)) => ItemCommand::Move { item, to: place, name: Some(name) },
        (8 | 9, Some(item)) => ItemCommand::Delete { item },
        (10, Some(item)) => ItemCommand::Copy { item, to: place, name: Some(name) },
        (_, Some(item)) => ItemCommand::Restore { item },
    };
    drop(tree.run(ann, command));
}

fn restore(tree: &mut Tree, command: ComplianceCommand) -> JobId {
    let ann = tree.fixture.ann;
    let CommandOutput::Job(job) = run(tree, ann, command) else { panic!("no job") };
    let lease = claim(tree, job);
    let row = finish(tree, lease);
    assert_eq!(row.state, JobState::Succeeded, "{:?}", row.failure);
    tree.check();
    job
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 40, rng_seed: RngSeed::Fixed(1), ..Default::default()
    })]

    #[test]
    fn a_restore_takes_back_any_changes_and_an_undo_repeats_them(
        earlier in vec((0..12_u8, 0..40_usize, 0..40_usize, 0..3_u8), 5..25),
        later in vec((0..12_u8, 0..40_usize, 0..40_usize, 0..3_u8), 1..30),
    ) {
        let mut tree = Tree::new();
        earlier.into_iter().for_each(|one| change(&mut tree, one));
        tree.fixture.pass(DAY);
        let (before, at) = (visible(&tree), tree.fixture.now);
        tree.fixture.pass(DAY);
        later.into_iter().for_each(|one| change(&mut tree, one));
        let (after, target) = (visible(&tree), Target::Share(tree.fixture.share));
        let job = restore(&mut tree, ComplianceCommand::StartRestore { target, at });
        prop_assert_eq!(visible(&tree), before);
        restore(&mut tree, ComplianceCommand::UndoRestore { job });
        prop_assert_eq!(visible(&tree), after);
    }
}
