//! Sharing again keeps an end date, unless it names another.

use node_base::{Role, Timestamp, UserId, feature};
use raft_meta::query::grant;
use raft_schema::chain::Chain;
use raft_schema::command::share::{AddMember, AnswerInvitation, Invite};
use raft_schema::command::sharing::{ChangeGrant, Recipient, ShareWithLimitedRole};
use raft_schema::table::acl::Target;
use raft_schema::table::people::Principal;
use raft_schema::table::sharing::LimitedRole;

use super::{HOUR, Scene, folder, with};

const LEVEL: u32 = feature::ENCLOSED_LINKS;

fn end_of(scene: &Scene, target: Target, user: UserId) -> Option<Timestamp> {
    let f = &scene.tree.fixture;
    let chain = Chain::of_target(&f.tables, f.tenant, target).unwrap().unwrap();
    let found = grant::direct(&f.tables, (f.tenant, f.now), &chain, Principal::User(user));
    found.unwrap().unwrap().expires_at
}

#[test]
fn each_recipient_keeps_their_own_end() {
    for (level, is_share) in [(LEVEL, false), (LEVEL, true), (LEVEL - 1, false)] {
        let mut scene = Scene::at_level(level);
        let (ann, bob, cleo, end) = (scene.ann, scene.bob, scene.cleo, scene.in_an_hour());
        let root = Target::Share(scene.tree.fixture.share);
        let target = if is_share { root } else { folder(scene.plans) };
        scene.run(ann, with(target, cleo, Role::Reader, Some(end))).unwrap();
        let mut again = with(target, cleo, Role::Contributor, None);
        again.recipients.push(Recipient::Principal(Principal::User(bob)));
        let reported =
            Vec::from_iter(scene.run(ann, again).unwrap().iter().map(|it| it.expires_at));
        let expected = [(level == LEVEL).then_some(end), None];
        assert_eq!(reported, expected);
        assert_eq!([cleo, bob].map(|user| end_of(&scene, target, user)), expected);

        let later = Some(end.after(HOUR));
        scene.run(ann, with(target, cleo, Role::Reader, later)).unwrap();
        assert_eq!(end_of(&scene, target, cleo), later);
        let principal = Principal::User(cleo);
        let endless = ChangeGrant { target, principal, role: None, expires_at: Some(None) };
        scene.run(ann, endless).unwrap();
        assert_eq!(end_of(&scene, target, cleo), None);
        scene.tree.check();
    }
}

#[test]
fn a_membership_keeps_the_end_of_a_limited_role_but_not_one_that_has_passed() {
    for level in [LEVEL, LEVEL - 1] {
        let mut scene = Scene::at_level(level);
        let (ann, cleo, share) = (scene.ann, scene.cleo, scene.tree.fixture.share);
        let (target, principal) = (Target::Share(share), Principal::User(cleo));
        let (recipients, expires_at) =
            (vec![Recipient::Principal(principal)], Some(scene.in_an_hour()));
        let (role, message) = (LimitedRole::Editor, None);
        scene
            .run(ann, ShareWithLimitedRole { target, recipients, role, message, expires_at })
            .unwrap();
        let add = AddMember { share, principal, role: Role::Reader, expires_at: None };
        scene.run(ann, add).unwrap();
        assert_eq!(end_of(&scene, target, cleo), expires_at.filter(|_| level == LEVEL));
        scene.tree.fixture.pass(HOUR);
        scene.run(ann, with(target, cleo, Role::Reader, None)).unwrap();
        assert_eq!(end_of(&scene, target, cleo), None);
    }
}

#[test]
fn an_invitation_to_a_higher_role_keeps_the_end() {
    for level in [LEVEL, LEVEL - 1] {
        let mut scene = Scene::at_level(level);
        let (ann, cleo, share) = (scene.ann, scene.cleo, scene.tree.fixture.share);
        let (target, end) = (Target::Share(share), Some(scene.in_an_hour()));
        let (email, role) = ("cleo@example.org".to_owned(), Role::Contributor);
        let invite = Invite { share, email, role, message: None, days: 7 };
        let invitation = scene.run(ann, invite).unwrap().invitation;
        let principal = Principal::User(cleo);
        scene
            .run(ann, AddMember { share, principal, role: Role::Reader, expires_at: end })
            .unwrap();
        scene.run(cleo, AnswerInvitation { invitation, accept: true }).unwrap();
        assert_eq!(scene.mask(cleo, scene.file), role.permissions());
        assert_eq!(end_of(&scene, target, cleo), end.filter(|_| level == LEVEL));
    }
}
