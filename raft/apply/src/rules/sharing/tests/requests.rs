//! Requests for access.

use node_base::{PermissionSet, Role, UserId};
use raft_meta::query::grant;
use raft_schema::command::sharing::{ApproveRequest, DeclineRequest, RequestAccess};
use raft_schema::outcome::{Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::acl::{Effect, Target, Trustee};
use raft_schema::table::notice::NoticeKind;
use raft_schema::table::people::{User, Users};
use raft_schema::table::sharing::{AccessRequests, AccessRequestsByAge, REQUEST_KEPT};

use super::{EDIT, HOUR, NONE, READ, Scene, entry, folder, with};
use crate::rules::sharing::request::USER_REQUESTS_MAX;

fn ask(target: Target, role: Role) -> RequestAccess {
    RequestAccess { target, role, message: Some("Please".to_owned()) }
}

fn waiting(scene: &Scene, user: UserId) -> u64 {
    grant::requests(&scene.tree.fixture.tables, &scene.tree.viewer(user), (0, 10)).unwrap().total
}

#[test]
fn the_owner_is_notified_once_and_approves_or_declines() {
    let mut scene = Scene::new();
    let Scene { ann, bob, cleo: user, plans, file, .. } = scene;
    let target = folder(plans);
    for _ in 0..2 {
        scene.run(user, ask(target, Role::Reader)).unwrap();
    }
    let requested =
        NoticeKind::AccessRequested { permissions: READ, message: Some("Please".to_owned()) };
    assert_eq!(scene.notices(ann).iter().filter(|kind| **kind == requested).count(), 1);
    assert!(!scene.notices(bob).contains(&requested));
    assert_eq!([ann, bob, user].map(|it| waiting(&scene, it)), [1, 0, 0]);
    let approve = ApproveRequest { target, user, role: None, expires_at: None };
    assert_eq!(scene.run(bob, approve.clone()), Err(Refusal::PermissionDenied));
    scene.run(ann, DeclineRequest { target, user }).unwrap();
    assert_eq!(scene.mask(user, file), NONE);
    assert!(matches!(&scene.notices(user)[..], [NoticeKind::Declined { message: Some(_), .. }]));
    assert_eq!(
        scene.run(ann, approve.clone()),
        Err(Refusal::NotFound(ResourceKind::AccessRequest))
    );

    // More access does not last longer than the access before it.
    scene.run(ann, with(target, user, Role::Reader, Some(scene.in_an_hour()))).unwrap();
    scene.run(user, ask(target, Role::Contributor)).unwrap();
    scene.run(ann, approve).unwrap();
    assert_eq!((scene.mask(user, file), waiting(&scene, ann)), (EDIT, 0));
    scene.tree.fixture.pass(HOUR);
    assert_eq!(scene.mask(user, file), NONE);
}

#[test]
fn outcome_and_limit_are_the_same_for_an_item_that_does_not_exist() {
    for exists in [false, true] {
        let mut scene = Scene::new();
        let request = ask(folder(if exists { scene.plans } else { 9.into() }), Role::Reader);
        for _ in 0..USER_REQUESTS_MAX {
            assert_eq!(scene.run(scene.cleo, request.clone()), Ok(()));
        }
        let until = scene.in_an_hour();
        assert_eq!(scene.run(scene.cleo, request.clone()), Err(Refusal::Throttled { until }));
        scene.tree.fixture.pass(HOUR);
        assert_eq!(scene.run(scene.cleo, request), Ok(()));
        assert_eq!(waiting(&scene, scene.ann), u64::from(exists));

        scene.tree.fixture.pass(REQUEST_KEPT);
        scene.expire();
        let tables = &scene.tree.fixture.tables;
        assert!(table::all::<AccessRequests>(tables, &()).unwrap().is_empty());
        assert!(table::all::<AccessRequestsByAge>(tables, &()).unwrap().is_empty());
    }
}

fn is_asked(scene: &Scene, user: UserId) -> bool {
    scene.notices(user).iter().any(|kind| matches!(kind, NoticeKind::AccessRequested { .. }))
}

fn whom_to_ask(scene: &Scene, user: UserId) -> Vec<UserId> {
    let (tables, viewer) = (&scene.tree.fixture.tables, scene.tree.viewer(user));
    let (_, effect) = grant::sharing_with_effect(tables, &viewer, folder(scene.plans)).unwrap();
    effect.managers.into_iter().map(|(user, _)| user).collect()
}

fn edit_user(scene: &mut Scene, user: UserId, edit: fn(&mut User)) {
    let (key, tables) = ((scene.tree.fixture.tenant, user), &mut scene.tree.fixture.tables);
    let mut row = table::get::<Users>(tables, &key).unwrap().unwrap();
    edit(&mut row);
    table::put::<Users>(tables, &key, &row).unwrap();
}

#[test]
fn a_request_reaches_a_person_who_manages_the_share_or_else_the_administrators() {
    for has_manager in [true, false] {
        let mut scene = Scene::new();
        let Scene { ann, bob, cleo, plans, .. } = scene;
        let (root, share) = (scene.tree.fixture.root, Target::Share(scene.tree.fixture.share));
        for user in [root, ann, bob] {
            edit_user(&mut scene, user, |user| user.is_service_account = false);
        }
        scene.run(ann, with(share, cleo, Role::Reader, None)).unwrap();
        assert_eq!((whom_to_ask(&scene, cleo), whom_to_ask(&scene, ann)), (vec![ann], vec![]));
        if has_manager {
            let managing = entry(share, Trustee::User(bob), Effect::Allow, PermissionSet::ALL);
            scene.run(ann, managing).unwrap();
        }
        edit_user(&mut scene, ann, |ann| ann.is_service_account = true);
        scene.run(cleo, ask(folder(plans), Role::Contributor)).unwrap();

        let (approver, other) = if has_manager { (bob, root) } else { (root, bob) };
        assert_eq!([approver, other].map(|user| is_asked(&scene, user)), [true, false]);
        assert_eq!([approver, other].map(|user| waiting(&scene, user)), [1, 0]);
        assert_eq!(whom_to_ask(&scene, cleo), [approver]);
        edit_user(&mut scene, bob, |bob| bob.email = "bob@imported.invalid".to_owned());
        assert_eq!(whom_to_ask(&scene, cleo), [root]);
        edit_user(&mut scene, root, |root| root.email = "admin@scaidrive.local".to_owned());
        assert!(whom_to_ask(&scene, cleo).is_empty());
        let (target, user) = (folder(plans), cleo);
        scene.run(approver, ApproveRequest { target, user, role: None, expires_at: None }).unwrap();
    }
}
