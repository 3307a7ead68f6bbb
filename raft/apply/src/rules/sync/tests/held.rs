//! Legal holds on an upload that has collided with a folder.

use raft_meta::query::compliance::export::held_files;
use raft_schema::command::{
    Command, ItemCommand, SyncCommand, SyncEdit, SyncParent, TypedCommand, share,
};
use raft_schema::outcome::{Refusal, SyncStatus};
use raft_schema::table;
use raft_schema::table::cluster::ActiveLevels;
use raft_schema::table::compliance::{ComplianceRefusal, Subject};
use raft_schema::table::item::ItemId;
use raft_schema::table::share::ConflictStrategy;

use super::{MANUAL, StaleClient};
use crate::rules::compliance::tests::hold;

const HELD: Refusal = Refusal::Compliance(ComplianceRefusal::LegalHold);

/// Bob uploads a file with the name of Ann's folder.
fn collide() -> (StaleClient, ItemId, node_base::ConflictId) {
    let mut late = StaleClient::new();
    let folder = ItemId::Folder(late.tree.folder(None, "plans"));
    let (parent, name, upload) = (SyncParent::Folder(None), "plans".to_owned(), late.filled(None));
    match late.apply(MANUAL, vec![SyncEdit::CreateFile { parent, name, upload }]).remove(0) {
        SyncStatus::Conflict { conflict, .. } => (late, folder, conflict),
        other => panic!("{other:?}"),
    }
}

#[test]
fn an_upload_that_collided_with_a_folder_is_held_and_exported_with_its_author() {
    for (is_author, level) in [(true, 7), (false, 7), (true, 6)] {
        let (StaleClient { mut tree, .. }, item, _) = collide();
        table::put::<ActiveLevels>(&mut tree.fixture.tables, &(), &level).unwrap();
        let (ann, share) = (tree.fixture.ann, tree.fixture.share);
        let user = if is_author { tree.fixture.bob } else { tree.fixture.cleo };
        let export = (hold(&mut tree, Subject::User(user)), tree.fixture.now);
        let viewer = tree.viewer(tree.fixture.root);
        let files = held_files(&tree.fixture.tables, &viewer, export, None).unwrap().files;
        let files = Vec::from_iter(files.iter().map(|it| (&*it.path, it.versions[0].row.size)));
        assert_eq!(files, Vec::from_iter(is_author.then_some(("/plans", 4))));

        let expected = (is_author && level == 7).then_some(HELD);
        assert_eq!(tree.run(ann, ItemCommand::Purge { item }).err(), expected);
        tree.fixture.run(ann, share::Delete { share }.into_command()).unwrap();
        assert_eq!(tree.fixture.run(ann, share::Purge { share }.into_command()).err(), expected);
    }
}

#[test]
fn such_an_upload_stays_held_when_another_user_resolves_the_conflict() {
    for strategy in [ConflictStrategy::ServerWins, ConflictStrategy::KeepBoth] {
        let (StaleClient { mut tree, .. }, _, conflict) = collide();
        let (ann, bob) = (tree.fixture.ann, tree.fixture.bob);
        hold(&mut tree, Subject::User(bob));
        let resolve = SyncCommand::ResolveConflict { conflict, strategy };
        tree.fixture.run(ann, Command::Sync(resolve)).unwrap();
        let purged =
            tree.items().into_iter().map(|(item, _)| tree.run(ann, ItemCommand::Purge { item }));
        assert_eq!(Vec::from_iter(purged.filter_map(Result::err)), [HELD], "{strategy:?}");
    }
}
