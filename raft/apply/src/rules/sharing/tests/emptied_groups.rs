//! A provider that empties a group and then deletes it lifts none of its deny entries.

use node_base::{GroupId, Permission, PermissionSet, feature};
use raft_schema::command::TypedCommand;
use raft_schema::command::people::DeleteGroup;
use raft_schema::command::provisioning::{ApplyEvent, DirectoryEvent, SaveGroup};
use raft_schema::table;
use raft_schema::table::acl::{Effect, Target, Trustee};
use raft_schema::table::people::UsersBySubject;

use super::{HOUR, Scene, entry, folder};
use crate::fixture::follower::Follower;

const LEVEL: u32 = feature::SCIM_REVIEWS;

/// Adds Bob to a new group of the provider, which is denied the target.
fn denied_group(scene: &mut Scene, name: &str, target: Target) -> GroupId {
    let (name, add) = (Some(name.to_owned()), vec![scene.bob]);
    let external_id = Some(name.clone());
    let new = SaveGroup { existing: None, name, external_id, add, remove: Vec::new() };
    let group = scene.run(scene.tree.fixture.root, new).unwrap();
    let denial = entry(target, Trustee::Group(group), Effect::Deny, PermissionSet::ALL);
    scene.run(scene.ann, denial).unwrap();
    group
}

/// Cleo is no member, so her removal changes nothing.
fn remove_by_scim(scene: &mut Scene, group: GroupId) {
    let (existing, remove) = (Some(group), vec![scene.bob, scene.cleo]);
    let change = SaveGroup { existing, name: None, external_id: None, add: Vec::new(), remove };
    scene.run(scene.tree.fixture.root, change).unwrap();
}

fn remove_by_webhook(scene: &mut Scene, _: GroupId) {
    let f = &mut scene.tree.fixture;
    let (tenant, issuer, subject) = (f.tenant, "https://id.example".to_owned(), "b".to_owned());
    let key = (tenant, issuer.clone(), subject.clone());
    table::put::<UsersBySubject>(&mut f.tables, &key, &f.bob).unwrap();
    let event =
        DirectoryEvent::MembershipChanged { group: "crew".to_owned(), subject, is_member: false };
    f.run_node(ApplyEvent { tenant, issuer, at: f.now, event }.into_command()).unwrap();
}

fn bob_reads(scene: &Scene) -> bool {
    scene.mask(scene.bob, scene.file).contains(Permission::Read)
}

#[test]
fn a_removal_lifts_a_denial_after_an_hour_unless_the_group_is_deleted() {
    // The level, whether the group is deleted, and whether Bob reads at once and after the hour.
    let cases = [
        (LEVEL, true, [false, false]),
        (LEVEL, false, [false, true]),
        (LEVEL - 1, true, [true, true]),
    ];
    for (level, is_deleted, expected) in cases {
        for remove in [remove_by_scim, remove_by_webhook] {
            let mut scene = Scene::at_level(level);
            let target = folder(scene.plans);
            let group = denied_group(&mut scene, "crew", target);
            let mut follower = Follower::new(scene.bob, scene.tree.fixture.share);
            follower.catch_up(&scene.tree);
            remove(&mut scene, group);
            let at_once = bob_reads(&scene);
            follower.catch_up(&scene.tree);
            if is_deleted {
                scene.run(scene.tree.fixture.root, DeleteGroup { group }).unwrap();
            }
            scene.tree.fixture.pass(HOUR);
            scene.expire();
            assert_eq!([at_once, bob_reads(&scene)], expected);
            follower.catch_up(&scene.tree);
            assert_eq!(follower.known, scene.tree.seen(scene.bob, scene.tree.fixture.share));
        }
    }
}

#[test]
fn deleting_another_group_keeps_no_denial() {
    let mut scene = Scene::new();
    let target = folder(scene.plans);
    let [early, late] = ["early", "late"].map(|name| denied_group(&mut scene, name, target));
    remove_by_scim(&mut scene, early);
    scene.tree.fixture.pass(HOUR);
    remove_by_scim(&mut scene, late);
    scene.run(scene.tree.fixture.root, DeleteGroup { group: early }).unwrap();
    assert!(!bob_reads(&scene));
    scene.tree.fixture.pass(HOUR);
    assert!(bob_reads(&scene));
}
