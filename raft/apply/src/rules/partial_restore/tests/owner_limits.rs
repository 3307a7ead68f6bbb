//! A restore keeps the owner limits of restricted items.

use node_base::{Permission, UserId, limits};
use raft_schema::command::people::{DeleteGroup, DeleteUser};
use raft_schema::command::permission::{Restrict, TransferOwnership};
use raft_schema::command::{TypedCommand, item};
use raft_schema::table;
use raft_schema::table::acl::{Target, Trustee};
use raft_schema::table::partial_restore::IssueKind;
use raft_schema::table::people::{GroupMembers, Principal};

use super::{Scene, issues};

/// Bob owns `/a/b`, and `user` restricts it.
fn restricted_by(scene: &mut Scene, user: UserId) {
    let target = Target::Item(scene.item("/a/b"));
    let new_owner = Principal::User(scene.tree.fixture.bob);
    scene.admin(TransferOwnership { target, new_owner });
    let restrict = Restrict { target, copy_inherited: false, keep_caller: true };
    scene.tree.fixture.run(user, restrict.into_command()).unwrap();
}

fn bob_manages(scene: &Scene) -> bool {
    let fixture = &scene.tree.fixture;
    fixture.mask(fixture.bob, Some(scene.item("/a/b"))).contains(Permission::ManagePermissions)
}

#[test]
fn a_contributor_still_manages_what_they_had_restricted() {
    for is_purged in [false, true] {
        let mut scene = Scene::new();
        let bob = scene.tree.fixture.bob;
        restricted_by(&mut scene, bob);
        scene.backup = scene.live().clone();
        match is_purged {
            true => scene.purge("/a/b"),
            false => scene.admin(item::Delete { item: scene.item("/a/b") }),
        }
        assert_eq!(issues(&scene.restore("/a/b")), []);
        assert!(bob_manages(&scene), "{is_purged}");
    }
}

#[test]
fn the_limit_outlasts_the_user_who_made_it() {
    let mut scene = Scene::new();
    let (share, cleo) = (scene.tree.fixture.share, scene.tree.fixture.cleo);
    scene.tree.fixture.join(share, cleo, node_base::Role::Admin);
    restricted_by(&mut scene, cleo);
    scene.backup = scene.live().clone();
    scene.purge("/a/b");
    scene.admin(DeleteUser { user: cleo });
    scene.restore("/a/b");
    assert!(!bob_manages(&scene));
}

#[test]
fn an_owner_cannot_reopen_a_restricted_item_that_the_restore_has_closed() {
    let mut scene = Scene::new();
    let (tenant, ann, group) = (scene.tree.fixture.tenant, scene.tree.fixture.ann, scene.group);
    scene.deny("/a/b", Trustee::Group(group));
    restricted_by(&mut scene, ann);
    scene.backup = scene.live().clone();
    for user in (1..=limits::ACL_ENTRIES_MAX as u128).map(UserId::from) {
        table::put::<GroupMembers>(&mut scene.backup, &(tenant, group, user), &()).unwrap();
    }
    scene.purge("/a/b");
    scene.admin(DeleteGroup { group });
    assert!(issues(&scene.restore("/a/b")).contains(&(IssueKind::Closed, "/a/b")));
    assert!(!bob_manages(&scene));
}
