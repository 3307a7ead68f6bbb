use node_base::{Duration, FileId, TenantId};
use raft_meta::query::dav::children;
use raft_schema::caller::Caller;
use raft_schema::command::dav::{DavCommand, PropertyPatch};
use raft_schema::command::{Command, FileDestination, ItemCommand, MaintenanceCommand};
use raft_schema::outcome::{Outcome, Refusal, ResourceKind};
use raft_schema::table::acl::Target;
use raft_schema::table::chunk::UnreferencedChunks;
use raft_schema::table::dav::{
    FolderStamps, ItemProperties, MultipartDue, PROPERTY_BYTES_MAX, PropertyName, UploadParts,
};
use raft_schema::table::item::{ItemId, ItemState, Versions};
use raft_schema::table::{self, Table};

use crate::fixture::follower::Tree;

fn run(tree: &mut Tree, command: DavCommand) -> Outcome {
    tree.fixture.run(tree.fixture.ann, Command::Dav(command))
}

fn count<T: Table>(tree: &Tree) -> usize {
    table::all::<T>(&tree.fixture.tables, &()).unwrap().len()
}

fn sizes(tree: &Tree, file: FileId) -> Vec<u64> {
    let key: (TenantId, FileId) = (tree.fixture.tenant, file);
    let versions = table::all::<Versions>(&tree.fixture.tables, &key).unwrap();
    versions.into_iter().map(|(_, version)| version.size).collect()
}

fn names(tree: &Tree) -> Vec<(String, bool)> {
    let items = tree.items().into_iter();
    items.map(|(_, item)| (item.name.to_string(), item.state == ItemState::Live)).collect()
}

#[test]
fn an_overwrite_adds_a_version_and_trashes_only_a_source_with_history() {
    let mut tree = Tree::new();
    let target = tree.file(None, "a.txt", 0);
    let (plain, edited) = (tree.file(None, "1.tmp", 1), tree.file(None, "2.tmp", 2));
    let edit = FileDestination::Replace { file: edited, base: None };
    tree.commit(tree.fixture.ann, edit, 3).unwrap();
    for source in [plain, edited] {
        let command = DavCommand::Overwrite { source, target, keep_source: false, move_back: None };
        run(&mut tree, command).unwrap();
    }
    assert_eq!(sizes(&tree, target), [1, 2, 4]);
    assert_eq!(names(&tree), [("a.txt".to_owned(), true), ("2.tmp".to_owned(), false)]);
    tree.check();
}

#[test]
fn a_document_that_was_renamed_to_a_backup_is_moved_back() {
    let mut tree = Tree::new();
    let (target, source) = (tree.file(None, "a.docx", 0), tree.file(None, "new.tmp", 1));
    let (root, ann) = (tree.place(None), tree.fixture.ann);
    let (item, name) = (ItemId::File(target), Some("~WRL0001.tmp".to_owned()));
    tree.run(ann, ItemCommand::Move { item, to: root, name }).unwrap();
    let move_back = Some((root, "a.docx".to_owned()));
    run(&mut tree, DavCommand::Overwrite { source, target, keep_source: false, move_back })
        .unwrap();
    assert_eq!(sizes(&tree, target), [1, 2]);
    assert_eq!(names(&tree), [("a.docx".to_owned(), true), ("~WRL0001.tmp".to_owned(), true)]);
    tree.check();
}

#[test]
fn the_precondition_of_an_overwrite_applies_to_its_source() {
    let mut tree = Tree::new();
    let (target, source) = (tree.file(None, "~WRL0001.tmp", 0), tree.file(None, "new.tmp", 1));
    let (_, item) = tree.items().into_iter().find(|(id, _)| *id == ItemId::File(source)).unwrap();
    let stale = (item.revision - 1, Some(Refusal::PreconditionFailed));
    for (revision, expected) in [stale, (item.revision, None)] {
        let move_back = Some((tree.place(None), "a.docx".to_owned()));
        let command = DavCommand::Overwrite { source, target, keep_source: false, move_back };
        let caller = Caller::User(tree.fixture.caller(tree.fixture.ann));
        let mut proposal = tree.fixture.proposal(caller, Command::Dav(command));
        proposal.if_revision = Some(vec![revision]);
        assert_eq!(tree.fixture.apply(&proposal).err(), expected);
    }
    assert_eq!(sizes(&tree, target), [1, 2]);
}

#[test]
fn properties_are_limited_copied_and_purged() {
    let mut tree = Tree::new();
    let folder = tree.folder(None, "f");
    let target = Target::Item(ItemId::File(tree.file(Some(folder), "a", 0)));
    for (bytes, is_accepted) in [(10, true), (PROPERTY_BYTES_MAX, false)] {
        let name = PropertyName { namespace: "urn:x".to_owned(), local: "p".to_owned() };
        let dead = vec![(name, Some("v".repeat(bytes)))];
        let patch = PropertyPatch { dead, ..PropertyPatch::default() };
        let outcome = run(&mut tree, DavCommand::SetProperties { target, patch });
        assert_eq!(outcome.is_ok(), is_accepted);
    }
    let (item, to, ann) = (ItemId::Folder(folder), tree.place(None), tree.fixture.ann);
    tree.run(ann, ItemCommand::Copy { item, to, name: Some("g".to_owned()) }).unwrap();
    assert_eq!((count::<ItemProperties>(&tree), count::<FolderStamps>(&tree)), (2, 1));
    tree.run(ann, ItemCommand::Purge { item }).unwrap();
    tree.fixture
        .run_node(Command::Maintenance(MaintenanceCommand::Release { limit: 100 }))
        .unwrap();
    assert_eq!((count::<ItemProperties>(&tree), count::<FolderStamps>(&tree)), (1, 0));
}

#[test]
fn an_abandoned_multipart_upload_expires_and_releases_its_chunks() {
    let mut tree = Tree::new();
    let put = |tree: &mut Tree, part: &str, content| {
        let (upload, chunks) = ("u".to_owned(), tree.content(content).chunks);
        run(tree, DavCommand::PutPart { upload, part: part.to_owned(), chunks })
    };
    let expire_after = |tree: &mut Tree, hours: u64| {
        tree.fixture.pass(Duration::from_secs(hours * 3600));
        tree.fixture
            .run_node(Command::Maintenance(MaintenanceCommand::Expire { limit: 100 }))
            .unwrap();
        tree.check();
    };
    run(&mut tree, DavCommand::StartMultipart { upload: "u".to_owned() }).unwrap();
    put(&mut tree, "1", 0).unwrap();
    expire_after(&mut tree, 20);
    put(&mut tree, "1", 1).unwrap();
    put(&mut tree, "2", 2).unwrap();
    expire_after(&mut tree, 20);
    assert_eq!((count::<UploadParts>(&tree), count::<UnreferencedChunks>(&tree)), (2, 1));
    expire_after(&mut tree, 20);
    assert_eq!((count::<UploadParts>(&tree), count::<UnreferencedChunks>(&tree)), (0, 3));
    assert_eq!(count::<MultipartDue>(&tree), 0);
    assert_eq!(put(&mut tree, "3", 3), Err(Refusal::NotFound(ResourceKind::Upload)));
}

#[test]
fn a_file_that_is_renamed_between_two_pages_is_listed() {
    let mut tree = Tree::new();
    let files = ["b", "c", "d"].map(|name| ItemId::File(tree.file(None, name, 0)));
    let (root, ann) = (tree.place(None), tree.fixture.ann);
    let page = |tree: &Tree, cursor| {
        children(&tree.fixture.tables, &tree.viewer(ann), root, (cursor, 2), false).unwrap()
    };
    let first = page(&tree, None);
    let rename = ItemCommand::Move { item: files[2], to: root, name: Some("a".to_owned()) };
    tree.run(ann, rename).unwrap();
    let entries = first.entries.into_iter().chain(page(&tree, first.next).entries);
    assert_eq!(entries.map(|entry| entry.name).collect::<Vec<_>>(), ["b", "c", "a"]);
}
