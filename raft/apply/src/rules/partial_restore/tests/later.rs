//! What has happened to an original after the backup, and before it was purged.

use node_base::Permission;
use raft_meta::query::antivirus::state;
use raft_meta::query::partial_restore::purged::{self, AccessHistory};
use raft_schema::command::item;
use raft_schema::command::permission::TransferOwnership;
use raft_schema::table;
use raft_schema::table::acl::{Target, Trustee};
use raft_schema::table::antivirus::{
    ContentScans, InfectedVersions, ScanSubject, Scanner, Scanners,
};
use raft_schema::table::item::{ItemId, Versions};
use raft_schema::table::people::Principal;

use super::{PATHS, Scene, find};
use crate::rules::antivirus::tests::Scans;

fn scene() -> Scene {
    let mut scene = Scene { access: Some(AccessHistory::new(0)), ..Scene::new() };
    scene.backup = scene.live().clone();
    scene
}

fn bob_reads(scene: &Scene, path: &str) -> bool {
    let fixture = &scene.tree.fixture;
    fixture.mask(fixture.bob, Some(scene.item(path))).contains(Permission::Read)
}

#[test]
fn a_purged_item_keeps_the_restriction_of_the_folder_that_it_was_moved_to() {
    for (moved, restored) in [(PATHS[3], PATHS[3]), ("/a/b", PATHS[3]), (PATHS[3], "/a/b")] {
        for (is_restricted, is_purged) in
            [(true, false), (true, true), (false, false), (false, true)]
        {
            let mut scene = scene();
            let outer = scene.tree.folder(None, "new");
            let inner = scene.tree.folder(Some(outer), "inner");
            if is_restricted {
                scene.deny("/new", Trustee::User(scene.tree.fixture.bob));
            }
            let (item, to) = (scene.item(moved), scene.tree.place(Some(inner)));
            scene.admin(item::Move { item, to, name: None });
            scene.purge(if is_purged { "/new" } else { "/new/inner" });
            if moved != "/a/b" && restored == "/a/b" {
                scene.purge("/a/b");
            }
            scene.restore(restored);
            let case = format!("{moved} {restored} {is_restricted} {is_purged}");
            assert_eq!(bob_reads(&scene, PATHS[3]), !is_restricted, "{case}");
            assert!(moved == "/a/b" || bob_reads(&scene, PATHS[2]), "{case}");
        }
    }
}

#[test]
fn a_purged_item_keeps_its_last_owner() {
    let mut scene = scene();
    let (ann, bob) = (scene.tree.fixture.ann, scene.tree.fixture.bob);
    let target = Target::Item(scene.item(PATHS[3]));
    scene.admin(TransferOwnership { target, new_owner: Principal::User(bob) });
    scene.purge("/a/b");
    scene.restore("/a/b");
    let owner = |path| find(scene.live(), "Work", path).unwrap().items[0].1.owner;
    assert_eq!([PATHS[2], PATHS[3]].map(owner), [ann, bob]);
}

#[test]
fn a_purged_item_stays_closed_if_a_connector_has_given_it_entries() {
    for (entries, is_readable) in [("2", false), ("0", true)] {
        let mut scene = scene();
        let tenant = scene.tree.fixture.tenant;
        let (_, mut event) = purged::events(scene.live(), tenant, 0).unwrap().remove(0);
        "permission.imported".clone_into(&mut event.action);
        event.resource = Some(raft_meta::access::id_text(Target::Item(scene.item(PATHS[3]))));
        let payload = [("entries", entries), ("inherit_from_parent", "true")];
        event.payload = payload.map(|(key, text)| (key.to_owned(), text.to_owned())).into();
        scene.access.as_mut().unwrap().record(vec![((tenant, 0), event)]);
        scene.purge("/a/b");
        scene.restore("/a/b");
        assert_eq!([PATHS[2], PATHS[3]].map(|it| bob_reads(&scene, it)), [true, is_readable]);
    }
}

#[test]
fn an_infected_file_is_restored_with_its_verdict_where_no_scanner_runs() {
    let mut scans = Scans::enabled();
    let folder = scans.tree.folder(None, "a");
    scans.tree.file(Some(folder), "bad", 200);
    scans.tree.file(Some(folder), "good", 1);
    scans.drain();
    let mut scene = Scene { tree: scans.tree, ..Scene::new() };
    scene.backup = scene.live().clone();
    scene.purge("/a");
    // As garbage collection and `antivirus disable` do.
    table::clear::<ContentScans>(&mut scene.tree.fixture.tables).unwrap();
    table::put::<Scanners>(&mut scene.tree.fixture.tables, &(), &Scanner::default()).unwrap();
    scene.restore("/a");
    let fixture = &scene.tree.fixture;
    let is_withheld = |path| {
        let ItemId::File(file) = scene.item(path) else { panic!("a file") };
        let version = table::get::<Versions>(scene.live(), &(fixture.tenant, file, 1));
        let (subject, version) = (ScanSubject::Version(file, 1), version.unwrap().unwrap());
        let found = state(scene.live(), fixture.now, fixture.tenant, subject, &version).unwrap();
        found.is_some_and(|state| state.is_withheld)
    };
    assert_eq!(["/a/bad", "/a/good"].map(is_withheld), [true, false]);
    assert_eq!(table::all::<InfectedVersions>(scene.live(), &()).unwrap().len(), 1);
}
