//! Folders and batches of files in drop zones, and the names of senders.

use node_base::{FolderId, sha256};
use proptest::prelude::{prop_assert, prop_assert_eq, proptest};
use raft_meta::query::link as query;
use raft_meta::query::link_input::{DROP_DEPTH_MAX, SENDER_NAME_MAX, normalize_sender};
use raft_schema::caller::{Caller, Proposal};
use raft_schema::command::link::{DropFiles, DropFolder};
use raft_schema::command::{BatchFile, BatchTarget, TypedCommand};
use raft_schema::outcome::{BatchStatus, CommandOutput, Refusal};
use raft_schema::table::attribute::AttributePatch;
use raft_schema::table::item::{ItemId, Items};
use raft_schema::table::link::{DroppedFolderCounts, LinkChange, LinkKind, LinkRefusal, Sender};
use raft_schema::{LinkVisitor, table};

use super::Scene;
use crate::rules::link::drop_zone::DROP_FOLDERS_MAX;

fn command(batch: &str, path: &str) -> DropFolder {
    let path = path.split('/').map(str::to_owned).collect();
    DropFolder { batch: sha256(batch.as_bytes()), path }
}

impl Scene {
    fn named(&self, name: &str) -> Caller {
        Caller::Link(LinkVisitor { name: Some(name.to_owned()), ..self.state().visitor() })
    }

    /// The batch is also the sender's name.
    fn drop_folder(&mut self, batch: &str, path: &str) -> Result<FolderId, Refusal> {
        let caller = self.named(batch);
        match self.tree.fixture.run_as(caller, command(batch, path).into_command())? {
            CommandOutput::Item(view) if view.item.is_none() => match view.id {
                ItemId::Folder(folder) => Ok(folder),
                ItemId::File(_) => panic!("a file is not a folder"),
            },
            other => panic!("the visitor learns {other:?}"),
        }
    }

    /// Returns why each file was refused.
    fn drop_files(&mut self, paths: &[&str]) -> Vec<Option<Refusal>> {
        let files = paths.iter().map(|path| BatchFile {
            client_ref: String::new(),
            target: BatchTarget::Path { folder: None, path: (*path).to_owned() },
            content: self.tree.content(1),
        });
        let (files, answer) = (files.collect(), AttributePatch::default());
        let command = DropFiles { batch: sha256(b"Eve"), files, answer }.into_command();
        let caller = self.named("Eve");
        let outcome = self.tree.fixture.run_as(caller, command);
        let Ok(CommandOutput::CommittedBatch { results, .. }) = outcome else {
            panic!("the batch is refused: {outcome:?}")
        };
        let refusals = results.into_iter().map(|result| match result.status {
            BatchStatus::Created(view) if view.item.is_none() => None,
            BatchStatus::Rejected(refusal) => Some(refusal),
            other => panic!("the visitor learns {other:?}"),
        });
        refusals.collect()
    }

    fn folder_name(&self, folder: FolderId) -> String {
        let key = (self.tree.fixture.tenant, ItemId::Folder(folder));
        table::get::<Items>(&self.tree.fixture.tables, &key).unwrap().unwrap().name.to_string()
    }
}

#[test]
fn a_batch_adds_only_to_the_folders_that_it_made() {
    let mut scene = Scene::new(LinkKind::Upload, LinkChange::default());
    scene.tree.folder(Some(scene.folder), "Receipts");
    scene.drop_file("Notes").unwrap();
    let eve = scene.drop_folder("Eve", "Receipts").unwrap();
    let sam = scene.drop_folder("Sam", "Receipts").unwrap();
    let notes = scene.drop_folder("Eve", "Notes").unwrap();
    let guessed = scene.drop_folder("Sam", "Receipts (2)").unwrap();
    assert_eq!(
        [eve, sam, notes, guessed].map(|folder| scene.folder_name(folder)),
        ["Receipts (2)", "Receipts (3)", "Notes (2)", "Receipts (2) (2)"]
    );
    let january = scene.drop_folder("Eve", "Receipts/January").unwrap();
    assert_eq!(scene.drop_folder("Eve", "Receipts/January"), Ok(january));
    assert_eq!(scene.drop_folder("Eve", "Receipts"), Ok(eve));
    let fixture = &scene.tree.fixture;
    let sender = query::sender(&fixture.tables, fixture.tenant, ItemId::Folder(january));
    assert_eq!(sender.unwrap(), Some(Sender { name: Some("Eve".to_owned()) }));
}

#[test]
fn each_file_of_a_batch_is_checked_and_counted() {
    let limits = LinkChange { max_files: Some(Some(2)), ..LinkChange::default() };
    let mut scene = Scene::new(LinkKind::Upload, limits);
    let refusals = scene.drop_files(&["A/one", "B/..", "../two", "A/two", "C/three"]);
    assert!(
        matches!(
            refusals[..],
            [
                None,
                Some(Refusal::Invalid { .. }),
                Some(Refusal::Invalid { .. }),
                None,
                Some(Refusal::Link(LinkRefusal::LimitReached)),
            ]
        ),
        "{refusals:?}"
    );
    assert_eq!(scene.state().usage.uploads, 2);
    let key = (scene.tree.fixture.tenant, scene.link);
    let folders = table::get::<DroppedFolderCounts>(&scene.tree.fixture.tables, &key).unwrap();
    assert_eq!(folders, Some(1), "a refused file leaves no folder");
    let mut download = Scene::new(LinkKind::Download, LinkChange::default());
    assert_eq!(download.drop_files(&["a"]), [Some(Refusal::Link(LinkRefusal::ActionNotAllowed))]);
}

#[test]
fn a_batch_finds_a_free_name_for_any_number_of_namesakes() {
    let mut scene = Scene::new(LinkKind::Upload, LinkChange::default());
    assert!(scene.drop_files(&["image.jpg"; 103]).iter().all(Option::is_none));
    assert!(scene.drop_files(&["image.jpg"; 2]).iter().all(Option::is_none));
}

#[test]
fn folders_are_limited_in_depth_name_and_number() {
    let mut scene = Scene::new(LinkKind::Upload, LinkChange::default());
    for path in ["..", "a//b", &"x".repeat(256), &["a"; DROP_DEPTH_MAX + 1].join("/")] {
        assert!(matches!(scene.drop_folder("Eve", path), Err(Refusal::Invalid { .. })), "{path}");
    }
    scene.drop_folder("Eve", &["a"; DROP_DEPTH_MAX].join("/")).unwrap();
    let key = (scene.tree.fixture.tenant, scene.link);
    table::put::<DroppedFolderCounts>(&mut scene.tree.fixture.tables, &key, &DROP_FOLDERS_MAX)
        .unwrap();
    assert!(matches!(scene.drop_folder("Eve", "b"), Err(Refusal::Invalid { .. })));
    scene.drop_file("b.txt").unwrap();
    scene.drop_folder("Eve", "b").unwrap();
    let mut download = Scene::new(LinkKind::Download, LinkChange::default());
    assert!(matches!(download.drop_folder("Eve", "a"), Err(Refusal::Link(_))));
}

#[test]
fn a_visitors_name_is_stored_in_the_log_and_needs_level_4() {
    let scene = Scene::new(LinkKind::Upload, LinkChange::default());
    let named = scene.tree.fixture.proposal(scene.named("Eve"), command("b", "a").into_command());
    assert_eq!(Proposal::decode(&named.encode()).unwrap(), named);
    assert_eq!(named.encode()[0], 4);
}

proptest! {
    #[test]
    fn an_accepted_name_is_one_short_line(text in "(\\PC|\\s|\u{202e}|\u{0}){0,100}") {
        if let Ok(Some(name)) = normalize_sender(&text) {
            prop_assert!(name.chars().count() <= SENDER_NAME_MAX);
            let has_control = name.contains(|c: char| c.is_control() || c == '\u{202e}');
prop_assert!(!has_control);
            prop_assert_eq!(normalize_sender(&name), Ok(Some(name.clone())));
        }
    }
}
