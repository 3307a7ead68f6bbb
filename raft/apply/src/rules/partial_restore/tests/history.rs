//! P11: a restore from a backup revives no ended access, and shows guests no past.

use node_base::{Duration, FileId};
use raft_meta::query::partial_restore::purged::AccessHistory;
use raft_schema::command::FileDestination;
use raft_schema::command::sharing::RemoveGrant;
use raft_schema::table::acl::Target;
use raft_schema::table::item::ItemId;
use raft_schema::table::partial_restore::IssueKind;
use raft_schema::table::people::Principal;

use super::{PATHS, Scene, find, issues};

fn target(scene: &Scene, path: &str) -> Target {
    find(scene.live(), "Work", path).unwrap().target()
}

fn edited_file(scene: &Scene) -> FileId {
    let ItemId::File(file) = scene.item(PATHS[2]) else { panic!("a file") };
    file
}

#[test]
fn versions_return_with_their_numbers_and_not_for_guests() {
    let mut scene = Scene::new();
    let ann = scene.tree.fixture.ann;
    let gus = scene.tree.fixture.guest(ann, "gus");
    scene.tree.reject_edit(edited_file(&scene), 5);
    scene.tree.reject_edit(edited_file(&scene), 6);
    scene.tree.add_contributor(target(&scene, "/a"), gus);
    scene.backup = scene.live().clone();
    scene.purge("/a/b");
    let lease = scene.start("/a/b");
    while scene.step(lease).unwrap() {
        scene.tree.fixture.pass(Duration::from_secs(1));
    }
    let file = edited_file(&scene);
    assert_eq!(scene.tree.listed_numbers(gus, file), [2]);
    scene.tree.commit(ann, FileDestination::Replace { file, base: None }, 7).unwrap();
    assert_eq!(scene.tree.listed_numbers(ann, file), [5, 4, 3, 2, 1]);
    scene.tree.check();
}

#[test]
fn what_was_purged_returns_without_its_guests() {
    for path in ["/", "/a"] {
        let mut scene = Scene::new();
        let gus = scene.tree.fixture.guest(scene.tree.fixture.ann, "gus");
        scene.tree.add_contributor(target(&scene, path), gus);
        scene.backup = scene.live().clone();
        if path == "/" {
            scene.purge_share();
        } else {
            scene.purge(path);
        }
        assert_eq!(issues(&scene.restore(path)), [(IssueKind::AccessReduced, path)]);
        assert!(scene.tree.fixture.mask(gus, Some(scene.item(PATHS[2]))).is_empty(), "{path}");
    }
}

#[test]
fn a_grant_does_not_return_if_its_user_was_removed_above_it() {
    for (removed_from, returns) in [("/", false), ("/a", false), ("/e.txt", true)] {
        let mut scene = Scene { access: Some(AccessHistory::new(0)), ..Scene::new() };
        let cleo = scene.tree.fixture.cleo;
        for path in [PATHS[2], removed_from] {
            scene.tree.add_contributor(target(&scene, path), cleo);
        }
        scene.backup = scene.live().clone();
        scene.purge(PATHS[2]);
        let (target, principal) = (target(&scene, removed_from), Principal::User(cleo));
        scene.admin(RemoveGrant { target, principal });
        scene.restore(PATHS[2]);
        let mask = scene.tree.fixture.mask(cleo, Some(scene.item(PATHS[2])));
        assert_eq!(!mask.is_empty(), returns, "{removed_from}");
    }
}
