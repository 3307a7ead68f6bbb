//! What contributors can share when the share's setting allows it.

use node_base::{Permission, Role};
use raft_meta::query::link::{LinkState, LinkStatus};
use raft_schema::command::link;
use raft_schema::command::permission::SetInheritance;
use raft_schema::command::share::RemoveMember;
use raft_schema::command::sharing::{
    ChangeGrant, Recipient, RemoveGrant, SetContributorSharing, ShareWith,
};
use raft_schema::outcome::Refusal;
use raft_schema::table::acl::{Effect, Target, Trustee};
use raft_schema::table::item::ItemId;
use raft_schema::table::link::{LinkKind, LinkSecrets};
use raft_schema::table::people::Principal;

use super::{EDIT, HOUR, NONE, READ, Scene, entry, folder, with};

fn set(scene: &mut Scene, enabled: bool) {
    let share = scene.tree.fixture.share;
    scene.run(scene.ann, SetContributorSharing { share, enabled, own_file_links: None }).unwrap();
}

fn enabled() -> Scene {
    let mut scene = Scene::new();
    set(&mut scene, true);
    scene
}

#[test]
fn grants_stay_and_links_stop_when_the_contributor_may_no_longer_share() {
    let mut scene = enabled();
    let Scene { ann, bob, cleo, plans, file, .. } = scene;
    let (share, root) = (scene.tree.fixture.share, folder(plans));
    assert_eq!(
        scene.run(bob, SetContributorSharing { share, enabled: false, own_file_links: None }),
        Err(Refusal::PermissionDenied)
    );
    assert_eq!(scene.sharing(bob, root).roles, [Role::Reader, Role::Contributor]);
    scene.run(bob, with(root, cleo, Role::Reader, None)).unwrap();
    let secrets = LinkSecrets { token: "t".into(), short_code: "c".into(), signing_key: [1; 32] };
    let create =
        link::Create { root, share, kind: LinkKind::Download, secrets, settings: Box::default() };
    let link = scene.run(bob, create).unwrap();
    let state = |scene: &Scene| {
        let fixture = &scene.tree.fixture;
        let link = LinkState::read(&fixture.tables, fixture.now, (fixture.tenant, link));
        (link.unwrap().unwrap().status(), scene.mask(cleo, file))
    };
    assert_eq!(state(&scene), (LinkStatus::Active, READ));
    let marks = [ann, bob, cleo].map(|user| scene.marks(user, ItemId::Folder(plans)));
    assert_eq!(marks.map(|it| (it.people, it.links)), [(true, true), (true, true), (false, false)]);
    set(&mut scene, false);
    assert_eq!(state(&scene), (LinkStatus::Disabled, READ));
    assert_eq!(
        scene.run(bob, with(root, cleo, Role::Reader, None)),
        Err(Refusal::PermissionDenied)
    );
    set(&mut scene, true);
    assert_eq!(state(&scene), (LinkStatus::Active, READ));
    scene.run(ann, RemoveMember { share, principal: Principal::User(bob) }).unwrap();
    assert_eq!(state(&scene), (LinkStatus::Disabled, READ));
}

#[test]
fn readers_guests_and_users_who_are_denied_it_do_not_share() {
    let mut scene = enabled();
    let Scene { ann, bob, cleo, plans, .. } = scene;
    let (target, dan) = (folder(plans), scene.tree.fixture.user("dan", None));
    scene.tree.fixture.allow_password(ann);
    let eve = scene.tree.fixture.guest(ann, "eve");
    scene.run(ann, with(target, cleo, Role::Reader, None)).unwrap();
    scene.run(ann, with(target, eve, Role::Contributor, None)).unwrap();
    scene
        .run(ann, entry(target, Trustee::User(bob), Effect::Deny, Permission::Share.into()))
        .unwrap();
    for user in [bob, cleo, eve] {
        assert_eq!(
            scene.run(user, with(target, dan, Role::Reader, None)),
            Err(Refusal::PermissionDenied)
        );
    }
}

#[test]
fn a_contributor_gives_no_more_than_they_have_and_overrides_no_denial() {
    let mut scene = enabled();
    let Scene { ann, bob, cleo, plans, drafts, file, .. } = scene;
    let (dan, root) =
        (scene.tree.fixture.user("dan", None), Target::Share(scene.tree.fixture.share));
    let secret = scene.tree.folder(Some(plans), "secret");
    scene.run(ann, entry(folder(secret), Trustee::User(bob), Effect::Deny, READ)).unwrap();
    scene.run(ann, entry(folder(plans), Trustee::User(cleo), Effect::Deny, READ)).unwrap();
    let group = vec![Recipient::Principal(scene.group_of(cleo))];
    let cases = [
        (with(folder(drafts), dan, Role::Admin, None), "more than your own access"),
        (with(folder(drafts), bob, Role::Reader, None), "is you"),
        (with(folder(drafts), cleo, Role::Reader, None), "deny entry"),
        (
            ShareWith { recipients: group, ..with(Target::Item(file), dan, Role::Reader, None) },
            "deny entry",
        ),
        (with(folder(plans), dan, Role::Reader, None), "restricted for you"),
        (with(root, dan, Role::Reader, None), "restricted for you"),
    ];
    for (command, expected) in cases {
        let refusal = scene.refused(bob, command);
        assert!(refusal.contains(expected), "{expected}: {refusal}");
    }
    scene.run(bob, with(folder(drafts), dan, Role::Contributor, None)).unwrap();
    assert_eq!([cleo, dan].map(|user| scene.mask(user, file) & EDIT), [NONE, EDIT]);
}

#[test]
fn a_contributors_grant_ends_with_their_own() {
    for is_member in [false, true] {
        let mut scene = enabled();
        let Scene { ann, cleo, plans, drafts, file, .. } = scene;
        let (dan, end) = (scene.tree.fixture.user("dan", None), Some(scene.in_an_hour()));
        let own = if is_member { Target::Share(scene.tree.fixture.share) } else { folder(plans) };
        scene.run(ann, with(own, cleo, Role::Contributor, end)).unwrap();
        let granted = scene.run(cleo, with(folder(drafts), dan, Role::Reader, None)).unwrap();
        assert_eq!(granted[0].expires_at, end);
        let (target, principal) = (folder(drafts), Principal::User(dan));
        let extend = ChangeGrant { target, principal, role: None, expires_at: Some(None) };
        assert!(scene.refused(cleo, extend).contains("end of your own access"));
        assert_eq!(scene.mask(dan, file), READ);
        scene.tree.fixture.pass(HOUR);
        assert_eq!(scene.mask(dan, file), NONE);
    }
}

#[test]
fn a_contributor_changes_only_what_they_gave() {
    for is_share in [false, true] {
        let mut scene = enabled();
        let Scene { ann, bob, cleo, plans, .. } = scene;
        let target = if is_share { Target::Share(scene.tree.fixture.share) } else { folder(plans) };
        let principal = Principal::User(cleo);
        let change = |role| ChangeGrant { target, principal, role: Some(role), expires_at: None };
        scene.run(bob, with(target, cleo, Role::Reader, None)).unwrap();
        scene.run(bob, RemoveGrant { target, principal }).unwrap();
        scene.run(bob, with(target, cleo, Role::Reader, None)).unwrap();
        scene.run(bob, change(Role::Contributor)).unwrap();
        scene.run(ann, change(Role::Reader)).unwrap();
        for refusal in [
            scene.refused(bob, change(Role::Contributor)),
            scene.refused(bob, with(target, cleo, Role::Contributor, None)),
            scene.refused(bob, RemoveGrant { target, principal }),
        ] {
            assert!(refusal.contains("by someone else"), "{refusal}");
        }
        assert!(scene.sharing(bob, target).grants.iter().all(|grant| !grant.can_change));
    }
}

#[test]
fn a_contributor_does_not_return_a_former_member_to_a_private_folder() {
    let mut scene = enabled();
    let Scene { ann, bob, cleo, plans, .. } = scene;
    let share = scene.tree.fixture.share;
    scene.tree.fixture.join(share, cleo, Role::Reader);
    let target = folder(plans);
    let cut = SetInheritance { target, inherit: false, copy_inherited: true, keep_caller: false };
    scene.run(ann, cut).unwrap();
    scene.run(ann, RemoveMember { share, principal: Principal::User(cleo) }).unwrap();
    let refusal = scene.refused(bob, with(Target::Share(share), cleo, Role::Reader, None));
    assert!(refusal.contains("regain access"), "{refusal}");
}
