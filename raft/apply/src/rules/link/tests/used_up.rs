//! What a link still gives after it has reached its limit.

use node_base::{Permission, Sha256, feature};
use raft_meta::access::Viewer;
use raft_meta::query::children::{self, Listing, Sort};
use raft_meta::query::link::LinkStatus;
use raft_meta::query::version::{self, VersionSelector};
use raft_schema::Actor;
use raft_schema::chain::Chain;
use raft_schema::command::item::Move;
use raft_schema::command::link::Update;
use raft_schema::command::maintenance::SetChecksum;
use raft_schema::command::{FileDestination, TypedCommand};
use raft_schema::table;
use raft_schema::table::cluster::ActiveLevels;
use raft_schema::table::item::ItemId;
use raft_schema::table::link::{LinkChange, days};

use super::{SIZE, Scene};

impl Scene {
    fn visitor(&self) -> Viewer {
        let fixture = &self.tree.fixture;
        Viewer::of_actor(&fixture.tables, fixture.now, Actor::Link(self.state().visitor())).unwrap()
    }

    fn listed(&self) -> Vec<String> {
        let listing = Listing {
            share: self.tree.fixture.share,
            parent: Some(self.folder),
            include_deleted: false,
            sort: Sort::Name,
            descending: false,
            offset: 0,
            limit: 10,
        };
        let page = children::page(&self.tree.fixture.tables, &self.visitor(), &listing).unwrap();
        assert_eq!(page.total, page.items.len() as u64);
        page.items.iter().flat_map(|view| &view.item).map(|item| item.name.to_string()).collect()
    }

    fn set_limit(&mut self, downloads: u64) {
        let change = LinkChange { max_downloads: Some(Some(downloads)), ..LinkChange::default() };
        let update = Update { link: self.link, change: Box::new(change), signing_key: [2; 32] };
        self.tree.fixture.run(self.tree.fixture.ann, update.into_command()).unwrap();
    }
}

#[test]
fn a_used_up_link_gives_what_it_had_and_nothing_new() {
    let mut scene = Scene::limited_to(1);
    let (ann, tenant, top) = (scene.tree.fixture.ann, scene.tree.fixture.tenant, scene.folder);
    let old = scene.tree.file(Some(top), "old", 1);
    let edited = scene.tree.file(Some(top), "edited", 2);
    let outside = scene.tree.folder(None, "moved");
    let inner = scene.tree.file(Some(outside), "inner", 3);
    scene.download(Some(1), SIZE).unwrap();
    assert_eq!(scene.listed(), ["edited", "old"]);

    scene.tree.file(Some(top), "new", 4);
    scene.tree.commit(ann, FileDestination::Replace { file: edited, base: None }, 5).unwrap();
    let moved = Move { item: ItemId::Folder(outside), to: scene.tree.place(Some(top)), name: None };
    scene.tree.fixture.run(ann, moved.into_command()).unwrap();
    let (tables, viewer) = (&scene.tree.fixture.tables, scene.visitor());
    let version = version::get(tables, &viewer, old, VersionSelector::Current).unwrap().version.id;
    let checksum = SetChecksum { tenant, file: old, number: 1, version, sha256: Sha256([1; 32]) };
    scene.tree.fixture.run_node(checksum.into_command()).unwrap();
    assert_eq!(scene.listed(), ["old"]);
    let tables = &scene.tree.fixture.tables;
    let inner = Chain::of(tables, tenant, ItemId::File(inner)).unwrap().unwrap();
    assert!(!scene.visitor().mask(tables, &inner).unwrap().contains(Permission::Read));

    scene.set_limit(2);
    assert_eq!(scene.listed(), ["edited", "moved", "new", "old"]);
    scene.set_limit(1);
    scene.tree.file(Some(top), "later", 6);
    assert_eq!(scene.listed(), ["edited", "moved", "new", "old"]);
}

#[test]
fn a_used_up_link_is_active_while_a_counted_session_lasts() {
    for (session, status) in [(Some(1), LinkStatus::Active), (None, LinkStatus::Expired)] {
        let mut scene = Scene::limited_to(1);
        scene.download(session, SIZE).unwrap();
        assert_eq!(scene.state().status(), status);
        scene.tree.fixture.pass(days(1));
        assert_eq!(scene.state().status(), LinkStatus::Expired);
    }
}

#[test]
fn a_link_that_was_used_up_before_the_upgrade_ends_with_it() {
    let mut scene = Scene::limited_to(1);
    let set_level = |scene: &mut Scene, level: u32| {
        table::put::<ActiveLevels>(&mut scene.tree.fixture.tables, &(), &level).unwrap();
    };
    set_level(&mut scene, feature::USED_UP_LINKS - 1);
    scene.download(Some(1), SIZE).unwrap();
    scene.tree.file(Some(scene.folder), "new", 1);
    assert_eq!(scene.listed(), ["new"]);
    assert!(scene.state().is_open());
    set_level(&mut scene, feature::USED_UP_LINKS);
    assert!(!scene.state().is_open());
}
