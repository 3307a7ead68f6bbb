//! A restored cluster deletes nothing until it is resumed.

use raft_meta::query;
use raft_schema::command::audit::Configure;
use raft_schema::command::cluster::Resume;
use raft_schema::command::compliance::ComplianceCommand;
use raft_schema::command::{FileDestination, ItemCommand, TypedCommand};
use raft_schema::table;
use raft_schema::table::audit::Events;
use raft_schema::table::compliance::{RetentionAction, RetentionTerms, RetentionTrigger, Subject};
use raft_schema::table::item::{ItemId, ItemState, Items, Versions};
use raft_schema::table::restore::Integration;

use super::{chain, claim, finish, pass, run};
use crate::fixture::follower::Tree;
use crate::restore::{NewCluster, bootstrap};

#[test]
fn trash_versions_audit_events_and_retention_wait_for_the_end_of_the_pause() {
    let mut tree = Tree::new();
    let (ann, root, tenant) = (tree.fixture.ann, tree.fixture.root, tree.fixture.tenant);
    let (edited, trashed) = (tree.file(None, "a", 1), ItemId::File(tree.file(None, "b", 2)));
    tree.commit(ann, FileDestination::Replace { file: edited, base: None }, 3).unwrap();
    tree.run(ann, ItemCommand::Delete { item: trashed }).unwrap();
    let keep = Configure { retention_days: Some(Some(30)), records_reads: None };
    tree.fixture.run(root, keep.into_command()).unwrap();
    let terms = RetentionTerms {
        scope: vec![Subject::Tenant],
        trigger: RetentionTrigger::Creation,
        minimum_days: 1,
        retention_days: Some(60),
        action: RetentionAction::Delete,
    };
    let (name, description) = ("Policy".to_owned(), String::new());
    run(&mut tree, root, ComplianceCommand::PutPolicy { replaces: None, name, description, terms });
    let cluster = NewCluster { cluster: 9, at: tree.fixture.now, backup_at: tree.fixture.now };
    bootstrap(&mut tree.fixture.tables, cluster).unwrap();

    for (resumed, is_kept) in [(Integration::Backups, true), (Integration::Expiry, false)] {
        tree.fixture.run_node(Resume { integrations: vec![resumed] }.into_command()).unwrap();
        pass(&mut tree, 400);
        for (job, _) in query::job::active(&tree.fixture.tables).unwrap() {
            let lease = claim(&mut tree, job);
            finish(&mut tree, lease);
        }
        let tables = &tree.fixture.tables;
        let item = table::get::<Items>(tables, &(tenant, ItemId::File(edited))).unwrap().unwrap();
        let kept = [
            chain(&tree, trashed).is_some(),
            table::has::<Versions>(tables, &(tenant, edited, 1)).unwrap(),
            table::has::<Events>(tables, &(tenant, 1)).unwrap(),
            !matches!(item.state, ItemState::Trashed(_)),
        ];
        assert_eq!(kept, [is_kept; 4]);
    }
}

/// The backup cannot know a later legal hold.
#[test]
fn permanent_deletions_wait_for_the_end_of_the_pause() {
    let mut tree = Tree::new();
    let (ann, file) = (tree.fixture.ann, tree.file(None, "a", 1));
    let folder = tree.folder(None, "b");
    tree.commit(ann, FileDestination::Replace { file, base: None }, 2).unwrap();
    let cluster = NewCluster { cluster: 9, at: tree.fixture.now, backup_at: tree.fixture.now };
    bootstrap(&mut tree.fixture.tables, cluster).unwrap();

    for (resumed, is_allowed) in [(Integration::Links, false), (Integration::Purges, true)] {
        tree.fixture.run_node(Resume { integrations: vec![resumed] }.into_command()).unwrap();
        let commands = [
            ItemCommand::DeleteVersion { file, number: 1 },
            ItemCommand::Purge { item: ItemId::File(file) },
            ItemCommand::Purge { item: ItemId::Folder(folder) },
        ];
        assert_eq!(commands.map(|command| tree.run(ann, command).is_ok()), [is_allowed; 3]);
    }
}
