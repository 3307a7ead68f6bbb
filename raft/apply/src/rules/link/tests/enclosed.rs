//! Which links a restriction, or a move into a restricted folder, disables.

use node_base::{FolderId, LinkId, Permission, feature};
use raft_meta::query::link::{LinkState, LinkStatus};
use raft_schema::command::item::Move;
use raft_schema::command::permission::{AddEntry, SetInheritance};
use raft_schema::command::save::{NameTransfer, TransferByName};
use raft_schema::command::{ParentRef, TypedCommand};
use raft_schema::outcome::CommandOutput;
use raft_schema::table;
use raft_schema::table::acl::{AppliesTo, Effect, Target, Trustee};
use raft_schema::table::cluster::ActiveLevels;
use raft_schema::table::item::ItemId;
use raft_schema::table::link::{LinkChange, LinkKind};

use super::create;
use crate::fixture::follower::Tree;

/// `Board/Minutes/may` and `draft`, with a link on each item and a drop zone on `Minutes`.
struct Board {
    tree: Tree,
    board: FolderId,
    minutes: FolderId,
    may: ItemId,
    draft: ItemId,
    links: Vec<(&'static str, LinkId)>,
}

impl Board {
    fn new() -> Self {
        let mut tree = Tree::new();
        let board = tree.folder(None, "Board");
        let minutes = tree.folder(Some(board), "Minutes");
        let may = ItemId::File(tree.file(Some(minutes), "may", 1));
        let draft = ItemId::File(tree.file(None, "draft", 2));
        let mut this = Self { tree, board, minutes, may, draft, links: Vec::new() };
        this.link("board", ItemId::Folder(board), LinkKind::View);
        this.link("minutes", ItemId::Folder(minutes), LinkKind::Download);
        this.link("zone", ItemId::Folder(minutes), LinkKind::Upload);
        this.link("may", may, LinkKind::Download);
        this.link("draft", draft, LinkKind::Download);
        this
    }

    fn link(&mut self, name: &'static str, item: ItemId, kind: LinkKind) {
        let (ann, fixture) = (self.tree.fixture.ann, &mut self.tree.fixture);
        let created = create(fixture, ann, Target::Item(item), kind, LinkChange::default());
        let Ok(CommandOutput::Link(id)) = created else { panic!("{created:?}") };
        self.links.push((name, id));
    }

    fn run(&mut self, command: impl TypedCommand) {
        self.tree.fixture.run(self.tree.fixture.ann, command.into_command()).unwrap();
    }

    fn restrict(&mut self, folder: FolderId) {
        let target = Target::Item(ItemId::Folder(folder));
        self.run(SetInheritance {
            target,
            inherit: false,
            copy_inherited: true,
            keep_caller: true,
        });
    }

    fn move_to(&mut self, item: ItemId, folder: Option<FolderId>) {
        self.run(Move { item, to: self.tree.place(folder), name: None });
    }

    fn open(&self) -> Vec<&'static str> {
        let fixture = &self.tree.fixture;
        let state = |id| LinkState::read(&fixture.tables, fixture.now, (fixture.tenant, id));
        let is_open = |id| state(id).unwrap().unwrap().status() == LinkStatus::Active;
        self.links.iter().filter(|link| is_open(link.1)).map(|link| link.0).collect()
    }
}

const ALL: [&str; 5] = ["board", "minutes", "zone", "may", "draft"];

#[test]
fn a_restriction_disables_the_links_that_show_its_items() {
    for (level, open) in
        [(feature::ENCLOSED_LINKS - 1, &ALL[..]), (feature::ENCLOSED_LINKS, &["zone", "draft"])]
    {
        let mut scene = Board::new();
        table::put::<ActiveLevels>(&mut scene.tree.fixture.tables, &(), &level).unwrap();
        scene.restrict(scene.board);
        assert_eq!(scene.open(), open);
    }
}

#[test]
fn only_a_denial_of_reading_is_a_restriction() {
    for (permission, applies_to, open) in [
        (Permission::Write, AppliesTo::ThisAndChildren, &ALL[..]),
        (Permission::Read, AppliesTo::ThisOnly, &ALL[1..]),
        (Permission::Read, AppliesTo::ThisAndChildren, &["zone", "draft"]),
    ] {
        let mut scene = Board::new();
        scene.run(AddEntry {
            target: Target::Item(ItemId::Folder(scene.board)),
            trustee: Trustee::User(scene.tree.fixture.bob),
            effect: Effect::Deny,
            permissions: permission.into(),
            applies_to,
        });
        assert_eq!(scene.open(), open);
    }
}

#[test]
fn only_a_move_that_enters_a_restricted_folder_disables_links() {
    let mut scene = Board::new();
    let secret = scene.tree.folder(None, "Secret");
    let inner = scene.tree.folder(Some(secret), "Inner");
    scene.restrict(secret);
    scene.move_to(scene.draft, Some(scene.board));
    assert_eq!(scene.open(), ALL);
    scene.move_to(ItemId::Folder(scene.minutes), Some(inner));
    assert_eq!(scene.open(), ["board", "zone", "draft"]);

    scene.link("deliberate", scene.may, LinkKind::Download);
    scene.move_to(scene.may, Some(secret));
    scene.move_to(scene.may, None);
    assert_eq!(scene.open(), ["board", "zone", "draft", "deliberate"]);
}

#[test]
fn a_move_from_another_share_disables_links_too() {
    let mut scene = Board::new();
    let (ann, secret) = (scene.tree.fixture.ann, scene.tree.folder(None, "Secret"));
    scene.restrict(secret);
    let to = ParentRef { share: scene.tree.fixture.project(ann, "Other"), parent: None };
    scene.run(Move { item: ItemId::Folder(scene.board), to, name: None });
    assert_eq!(scene.open(), ALL);
    scene.move_to(ItemId::Folder(scene.board), Some(secret));
    assert_eq!(scene.open(), ["zone", "draft"]);
}

#[test]
fn a_save_through_a_temporary_folder_keeps_the_link() {
    let mut scene = Board::new();
    let temporary = scene.tree.folder(None, ".TemporaryItems");
    scene.restrict(scene.board);
    scene.link("deliberate", scene.may, LinkKind::Download);
    for folder in [temporary, scene.minutes] {
        let (item, to, name) = (scene.may, scene.tree.place(Some(folder)), "may".to_owned());
        let transfer = NameTransfer { item, to, name, replaces: None, is_move: true };
        scene.run(TransferByName { transfer });
    }
    assert_eq!(scene.open(), ["zone", "draft", "deliberate"]);
}
