//! A restriction that ends the rights of the owners of its items.

use node_base::{FolderId, Permission, PermissionSet, Role, UserId};
use raft_meta::query::grant;
use raft_meta::query::link::{LinkState, LinkStatus};
use raft_schema::command::item::{CreateFolder, Delete, Move, Restore};
use raft_schema::command::permission::{
    RemoveEntries, Restrict, SetInheritance, TransferOwnership,
};
use raft_schema::command::share::AddMember;
use raft_schema::command::sharing::{RemoveGrant, SetContributorSharing};
use raft_schema::command::{EntryFilter, link};
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::acl::{Effect, Target, Trustee};
use raft_schema::table::cluster::ActiveLevels;
use raft_schema::table::item::ItemId;
use raft_schema::table::link::{LinkChange, LinkKind, LinkSecrets};
use raft_schema::table::people::Principal;

use super::{EDIT, NONE, Scene, entry, folder, with};

fn manage() -> PermissionSet {
    Permission::ManagePermissions.into()
}

fn restrict(target: Target) -> Restrict {
    Restrict { target, copy_inherited: false, keep_caller: true }
}

fn inherit(target: Target, inherit: bool) -> SetInheritance {
    SetInheritance { target, inherit, copy_inherited: false, keep_caller: true }
}

fn give(item: ItemId, user: UserId) -> TransferOwnership {
    TransferOwnership { target: Target::Item(item), new_owner: Principal::User(user) }
}

/// Bob owns `/plans`, `/plans/drafts` and the file.
fn owned_by_bob() -> Scene {
    let mut scene = Scene::new();
    for item in items(&scene) {
        scene.run(scene.ann, give(item, scene.bob)).unwrap();
    }
    scene
}

fn items(scene: &Scene) -> [ItemId; 3] {
    [ItemId::Folder(scene.plans), ItemId::Folder(scene.drafts), scene.file]
}

fn masks(scene: &Scene, user: UserId) -> [PermissionSet; 3] {
    items(scene).map(|item| scene.mask(user, item))
}

fn add_member(scene: &mut Scene, user: UserId, role: Role) {
    let (share, principal) = (scene.tree.fixture.share, Principal::User(user));
    scene.run(scene.ann, AddMember { share, principal, role, expires_at: None }).unwrap();
}

fn new_folder(scene: &mut Scene, user: UserId, parent: Option<FolderId>) -> ItemId {
    let place = scene.tree.place(parent);
    scene.run(user, CreateFolder { place, name: "new".to_owned() }).unwrap().id
}

#[test]
fn an_owner_stays_out_until_the_restriction_is_removed() {
    let mut scene = owned_by_bob();
    let Scene { ann, bob, cleo, plans, file, .. } = scene;
    add_member(&mut scene, cleo, Role::Admin);
    scene.run(ann, inherit(folder(plans), false)).unwrap();
    assert_eq!(masks(&scene, bob), [manage(); 3], "turning inheritance off limits no owner");
    scene.run(ann, restrict(folder(plans))).unwrap();
    assert_eq!(masks(&scene, bob), [NONE; 3]);
    assert_eq!(masks(&scene, ann), [PermissionSet::ALL; 3]);
    assert_eq!(masks(&scene, cleo), [manage(); 3]);
    assert!(!scene.sharing(ann, folder(plans)).has_denials);
    let retake = entry(Target::Item(file), Trustee::User(bob), Effect::Allow, EDIT);
    assert!(matches!(scene.run(bob, retake), Err(Refusal::NotFound(_))));
    assert!(matches!(scene.run(bob, inherit(folder(plans), true)), Err(Refusal::NotFound(_))));
    scene.run(cleo, inherit(folder(plans), true)).unwrap();
    assert_eq!(masks(&scene, bob), [EDIT | manage(); 3]);
    scene.tree.check();
}

#[test]
fn an_owner_who_keeps_access_edits_but_does_not_manage() {
    let mut scene = owned_by_bob();
    let Scene { ann, bob, plans, drafts, file, .. } = scene;
    scene.run(ann, Restrict { copy_inherited: true, ..restrict(folder(plans)) }).unwrap();
    assert_eq!(masks(&scene, bob), [EDIT; 3]);
    assert_eq!(scene.run(bob, give(file, ann)), Err(Refusal::PermissionDenied));
    assert_eq!(scene.run(bob, restrict(folder(drafts))), Err(Refusal::PermissionDenied));
    let new = new_folder(&mut scene, bob, Some(drafts));
    assert_eq!(scene.mask(bob, new), EDIT);
    scene.run(bob, Move { item: file, to: scene.tree.place(Some(plans)), name: None }).unwrap();
    scene.run(bob, Delete { item: file }).unwrap();
    scene.run(bob, Restore { item: file }).unwrap();
    assert_eq!(scene.mask(bob, file), EDIT);
    scene.run(bob, Move { item: file, to: scene.tree.place(None), name: None }).unwrap();
    assert_eq!(scene.mask(bob, file), EDIT | manage());
}

#[test]
fn a_contributor_controls_their_restriction_while_they_can_read_and_can_hand_it_over() {
    let mut scene = owned_by_bob();
    let Scene { ann, bob, cleo, plans, .. } = scene;
    add_member(&mut scene, cleo, Role::Contributor);
    scene.run(bob, restrict(folder(plans))).unwrap();
    assert_eq!(masks(&scene, bob), [EDIT | manage(); 3]);
    scene.run(bob, with(folder(plans), cleo, Role::Contributor, None)).unwrap();
    let hers = new_folder(&mut scene, cleo, Some(plans));
    assert_eq!(scene.mask(cleo, hers), EDIT);
    scene.run(bob, give(ItemId::Folder(plans), cleo)).unwrap();
    scene.tree.check();
    assert_eq!(masks(&scene, bob), [EDIT; 3]);
    assert_eq!(masks(&scene, cleo), [EDIT | manage(), EDIT, EDIT]);
    let principal = Principal::User(cleo);
    scene.run(ann, RemoveGrant { target: folder(plans), principal }).unwrap();
    assert_eq!(masks(&scene, cleo), [NONE; 3]);
    scene.tree.check();
}

#[test]
fn the_limit_stays_on_an_item_that_stops_inheriting_or_outlasts_its_folder() {
    for copy_inherited in [false, true] {
        let mut scene = owned_by_bob();
        let Scene { ann, bob, plans, drafts, .. } = scene;
        scene.run(ann, restrict(folder(plans))).unwrap();
        let off = SetInheritance { copy_inherited, ..inherit(folder(drafts), false) };
        scene.run(ann, off).unwrap();
        assert_eq!(masks(&scene, bob), [NONE; 3]);
    }
    let mut scene = owned_by_bob();
    let Scene { ann, bob, plans, file, .. } = scene;
    scene.run(ann, restrict(folder(plans))).unwrap();
    scene.run(ann, Delete { item: file }).unwrap();
    scene.run(ann, Delete { item: ItemId::Folder(plans) }).unwrap();
    scene.run(ann, Restore { item: file }).unwrap();
    assert_eq!(scene.mask(bob, file), NONE);
}

#[test]
fn an_owner_does_not_take_a_file_out_of_the_restriction_to_keep_it() {
    for is_limited in [false, true] {
        for is_temporary in [false, true] {
            let mut scene = owned_by_bob();
            let Scene { ann, bob, plans, file, .. } = scene;
            scene.run(ann, inherit(folder(plans), false)).unwrap();
            if is_limited {
                scene.run(ann, restrict(folder(plans))).unwrap();
            }
            let grant = match is_temporary {
                true => with(folder(plans), bob, Role::Contributor, Some(scene.in_an_hour())),
                false => with(Target::Item(file), bob, Role::Contributor, None),
            };
            scene.run(ann, grant).unwrap();
            let moved = scene.run(bob, Move { item: file, to: scene.tree.place(None), name: None });
            assert_eq!(moved.is_err(), is_limited, "temporary: {is_temporary}");
        }
    }
}

#[test]
fn a_link_that_rests_on_owning_a_file_stops() {
    let mut scene = owned_by_bob();
    let Scene { ann, bob, plans, file, .. } = scene;
    let (share, root) = (scene.tree.fixture.share, Target::Item(file));
    let setting = SetContributorSharing { share, enabled: false, own_file_links: Some(true) };
    scene.run(ann, setting).unwrap();
    let secrets = LinkSecrets { token: "t".into(), short_code: "c".into(), signing_key: [1; 32] };
    let create =
        link::Create { root, share, kind: LinkKind::Download, secrets, settings: Box::default() };
    let link = scene.run(bob, create).unwrap();
    let state = |scene: &Scene| {
        let fixture = &scene.tree.fixture;
        let link = LinkState::read(&fixture.tables, fixture.now, (fixture.tenant, link));
        (link.unwrap().unwrap().status(), scene.sharing(bob, root).can_link)
    };
    scene.run(ann, Restrict { copy_inherited: true, ..restrict(folder(plans)) }).unwrap();
    assert_eq!(state(&scene), (LinkStatus::Disabled, false));
    // The restriction has also disabled the link. Enabling it is not enough.
    let change = Box::new(LinkChange { disabled: Some(false), ..LinkChange::default() });
    scene.run(bob, link::Update { link, change, signing_key: [1; 32] }).unwrap();
    assert_eq!(state(&scene), (LinkStatus::Disabled, false));
    scene.run(ann, inherit(folder(plans), true)).unwrap();
    assert_eq!(state(&scene), (LinkStatus::Active, true));
}

#[test]
fn everyone_who_sees_a_restricted_item_learns_that_it_is_restricted() {
    let mut scene = Scene::new();
    let Scene { ann, bob, cleo, plans, .. } = scene;
    scene.tree.fixture.allow_password(ann);
    let guest = scene.tree.fixture.guest(ann, "eve");
    scene.run(ann, restrict(folder(plans))).unwrap();
    for user in [cleo, guest] {
        scene.run(ann, with(folder(plans), user, Role::Reader, None)).unwrap();
    }
    let found = [ann, cleo, guest, scene.tree.fixture.root, bob].map(|user| {
        let viewer = scene.tree.viewer(user);
        grant::restricted_among(&scene.tree.fixture.tables, &viewer, &items(&scene)).unwrap()
    });
    assert!(found[..4].iter().all(|ids| *ids == [ItemId::Folder(plans)]), "{found:?}");
    assert!(found[4].is_empty());
}

#[test]
fn the_requests_of_released_clients_do_not_remove_the_limit() {
    let mut scene = owned_by_bob();
    let Scene { ann, plans, bob, .. } = scene;
    let target = folder(plans);
    scene.run(ann, restrict(target)).unwrap();
    scene.run(ann, inherit(target, false)).unwrap();
    for trustee in [Trustee::CreatorOwner, Trustee::Everyone, Trustee::User(ann)] {
        let which = EntryFilter::Of(trustee, Effect::Deny);
        assert!(matches!(
            scene.run(ann, RemoveEntries { target, which }),
            Err(Refusal::NotFound(_))
        ));
    }
    let which = EntryFilter::Of(Trustee::User(ann), Effect::Allow);
    scene.run(ann, RemoveEntries { target, which }).unwrap();
    scene.run(ann, entry(target, Trustee::User(bob), Effect::Allow, EDIT)).unwrap();
    assert_eq!(masks(&scene, bob), [EDIT; 3]);
    scene.tree.check();
}

#[test]
fn below_level_6_only_inheritance_can_be_turned_off() {
    let mut scene = owned_by_bob();
    let Scene { ann, bob, plans, .. } = scene;
    table::put::<ActiveLevels>(&mut scene.tree.fixture.tables, &(), &5).unwrap();
    let refused = scene.run(ann, restrict(folder(plans)));
    assert!(matches!(refused, Err(Refusal::LevelTooLow { needed: 6, .. })), "{refused:?}");
    scene.run(ann, inherit(folder(plans), false)).unwrap();
    assert_eq!(masks(&scene, bob), [manage(); 3]);
}

#[test]
fn an_owner_does_not_regain_a_folder_by_moving_its_parent_to_their_own_share() {
    let mut scene = owned_by_bob();
    let Scene { ann, bob, plans, drafts, file, .. } = scene;
    scene.run(ann, restrict(folder(drafts))).unwrap();
    let mut to = scene.tree.place(None);
    to.share = scene.tree.fixture.project(bob, "Other");
    assert!(scene.run(bob, Move { item: ItemId::Folder(plans), to, name: None }).is_err());
    assert_eq!(scene.mask(bob, file), NONE);
}
