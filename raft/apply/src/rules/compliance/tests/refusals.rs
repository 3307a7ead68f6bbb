//! The audit events of refused deletions.

use node_base::feature;
use raft_schema::command::compliance::ComplianceCommand;
use raft_schema::command::{Command, FileDestination, ItemCommand, JobCommand, SubtreeOperation};
use raft_schema::outcome::CommandOutput;
use raft_schema::table;
use raft_schema::table::audit::Events;
use raft_schema::table::compliance::{RetentionAction, RetentionTerms, RetentionTrigger, Subject};
use raft_schema::table::item::ItemId;

use super::{at_level, claim, finish, hold, run};
use crate::fixture::follower::Tree;

/// Returns the action, the protected path and the rule of each refusal, which must be Ann's.
fn refusals(tree: &Tree) -> Vec<String> {
    let events = table::all::<Events>(&tree.fixture.tables, &()).expect("memory");
    let mut found = Vec::new();
    for (_, event) in events.iter().filter(|(_, it)| it.action.ends_with("deletion_refused")) {
        assert_eq!(event.user, Some(tree.fixture.ann));
        let value = |key: &str| &event.payload.iter().find(|it| it.0 == key).expect("the key").1;
        found.push(format!("{} {} {}", event.action, value("protected_path"), value("rule")));
    }
    found
}

#[test]
fn each_refusal_by_a_hold_names_the_user_the_file_and_the_hold() {
    for (level, count) in [(feature::AUDITED_REFUSALS, 4), (feature::AUDITED_REFUSALS - 1, 0)] {
        let mut tree = at_level(level);
        let (ann, top) = (tree.fixture.ann, tree.folder(None, "top"));
        let files: Vec<_> = (0..5).map(|n| tree.file(Some(top), &format!("file {n}"), n)).collect();
        let (file, item) = (files[3], ItemId::Folder(top));
        tree.commit(ann, FileDestination::Replace { file, base: None }, 9).expect("ann may");
        hold(&mut tree, Subject::File(file));
        for command in [
            ItemCommand::Purge { item: ItemId::File(file) },
            ItemCommand::Purge { item },
            ItemCommand::DeleteVersion { file, number: 1 },
            // This one is refused for another reason.
            ItemCommand::DeleteVersion { file, number: 2 },
        ] {
            assert!(tree.run(ann, command).is_err());
        }
        let operation = SubtreeOperation::Purge { item };
        let start = Command::Job(JobCommand::Subtree { operation, rows: 1, idempotency_key: None });
        let Ok(CommandOutput::Job(job)) = tree.fixture.run(ann, start) else { panic!("no job") };
        let lease = claim(&mut tree, job);
        assert!(finish(&mut tree, lease).failure.is_some());
        assert_eq!(refusals(&tree), vec!["legal_hold.deletion_refused /top/file 3 Case"; count]);
    }
}

#[test]
fn a_refusal_names_only_the_policies_that_still_keep_the_file() {
    let mut tree = Tree::new();
    let (ann, root) = (tree.fixture.ann, tree.fixture.root);
    let item = ItemId::File(tree.file(None, "a.txt", 1));
    for (name, minimum_days) in [("Short", 1), ("Long", 50)] {
        let terms = RetentionTerms {
            scope: vec![Subject::Tenant],
            trigger: RetentionTrigger::Creation,
            minimum_days,
            retention_days: Some(60),
            action: RetentionAction::Delete,
        };
        let (name, description) = (name.to_owned(), String::new());
        let put = ComplianceCommand::PutPolicy { replaces: None, name, description, terms };
        run(&mut tree, root, put);
    }
    super::pass(&mut tree, 2);
    assert!(tree.run(ann, ItemCommand::Purge { item }).is_err());
    assert_eq!(refusals(&tree), ["retention.deletion_refused /a.txt Long"]);
}
