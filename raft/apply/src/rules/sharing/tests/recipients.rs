//! What the recipient of an item can do with it, and what its owner sees of that.

use node_base::{Role, UserId};
use raft_meta::query::grant;
use raft_schema::command::ParentRef;
use raft_schema::command::item::{Delete, Move};
use raft_schema::command::people::SetSuspended;
use raft_schema::command::save::{NameTransfer, TransferByName};
use raft_schema::command::share::RemoveMember;
use raft_schema::command::sharing::{Recipient, RemoveGrant, ShareWith};
use raft_schema::outcome::{Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::acl::{Effect, Target, Trustee};
use raft_schema::table::cluster::ActiveLevels;
use raft_schema::table::item::ItemId;
use raft_schema::table::people::Principal;

use super::{EDIT, NONE, READ, Scene, entry, folder, with};

#[test]
fn a_recipient_moves_an_item_within_its_share_but_not_out_of_it() {
    let mut scene = Scene::new();
    let Scene { ann, cleo, plans, drafts, file, .. } = scene;
    scene.run(ann, with(folder(plans), cleo, Role::Contributor, None)).unwrap();
    let team = scene.tree.fixture.share;
    let to = ParentRef { share: scene.tree.fixture.project(ann, "Other"), parent: None };
    scene.tree.fixture.join(to.share, cleo, Role::Contributor);
    scene.tree.fixture.share = to.share;
    let other = ItemId::File(scene.tree.file(None, "b.txt", 2));
    scene.tree.fixture.share = team;
    for item in [file, ItemId::Folder(drafts), ItemId::Folder(plans)] {
        assert_eq!(scene.run(cleo, Move { item, to, name: None }), Err(Refusal::MoveOutOfShare));
    }
    for (name, replaces) in [("a.txt", None), ("b.txt", Some(other))] {
        let transfer = NameTransfer { item: file, to, name: name.into(), replaces, is_move: true };
        assert_eq!(scene.run(cleo, TransferByName { transfer }), Err(Refusal::MoveOutOfShare));
    }
    scene.run(cleo, Move { item: file, to: scene.tree.place(Some(plans)), name: None }).unwrap();
    table::put::<ActiveLevels>(&mut scene.tree.fixture.tables, &(), &3).unwrap();
    scene.run(cleo, Move { item: file, to, name: None }).unwrap();
}

#[test]
fn a_user_or_guest_removes_their_own_grant_and_no_other() {
    let mut scene = Scene::new();
    let Scene { ann, cleo, plans, file, .. } = scene;
    scene.tree.fixture.allow_password(ann);
    let eve = scene.tree.fixture.guest(ann, "eve");
    let remove = |target, user| RemoveGrant { target, principal: Principal::User(user) };
    for target in [folder(plans), Target::Item(file), Target::Share(scene.tree.fixture.share)] {
        for user in [cleo, eve] {
            scene.run(ann, with(target, user, Role::Reader, None)).unwrap();
        }
        assert_eq!(scene.run(cleo, remove(target, eve)), Err(Refusal::PermissionDenied));
        for user in [cleo, eve] {
            scene.run(user, remove(target, user)).unwrap();
            assert_eq!(scene.mask(user, file), NONE);
        }
    }
    let target = folder(plans);
    assert_eq!(scene.run(cleo, remove(target, cleo)), Err(Refusal::NotFound(ResourceKind::Folder)));
    let recipients = vec![Recipient::Principal(scene.group_of(cleo))];
    scene.run(ann, ShareWith { recipients, ..with(target, cleo, Role::Reader, None) }).unwrap();
    assert!(scene.refused(cleo, remove(target, cleo)).contains("comes from a group"));
    let root = Target::Share(scene.tree.fixture.share);
    assert!(scene.refused(ann, remove(root, ann)).contains("owns the share"));
    scene.tree.check();
}

#[test]
fn a_suspended_user_is_no_recipient_but_their_grant_can_be_removed() {
    let mut scene = Scene::new();
    let Scene { ann, cleo, plans, drafts, .. } = scene;
    scene.run(ann, with(folder(plans), cleo, Role::Reader, None)).unwrap();
    scene.run(scene.tree.fixture.root, SetSuspended { user: cleo, suspended: true }).unwrap();
    let refusal = scene.refused(ann, with(folder(drafts), cleo, Role::Reader, None));
    assert!(refusal.contains("recipients.0: is suspended"), "{refusal}");
    let principal = Principal::User(cleo);
    scene.run(ann, RemoveGrant { target: folder(plans), principal }).unwrap();
}

/// Returns the sorted targets of the grants inside `top`, or `None` if the user is refused.
fn inner(scene: &Scene, user: UserId, top: Target, only: Option<UserId>) -> Option<Vec<Target>> {
    let (tables, viewer) = (&scene.tree.fixture.tables, scene.tree.viewer(user));
    let found = grant::inner(tables, &viewer, (top, only.map(Principal::User)), (0, 100));
    let (page, is_complete) = found.ok()?;
    assert!(is_complete);
    Some(sorted(page.items.iter().map(|it| it.target).collect()))
}

fn sorted(mut targets: Vec<Target>) -> Vec<Target> {
    targets.sort_unstable();
    targets
}

#[test]
fn the_owner_lists_the_grants_inside_also_of_a_removed_member() {
    let mut scene = Scene::new();
    let Scene { ann, bob, cleo, plans, drafts, file, .. } = scene;
    let share = scene.tree.fixture.share;
    let (root, item) = (Target::Share(share), Target::Item(file));
    let elsewhere = Target::Share(scene.tree.fixture.project(ann, "Other"));
    scene.run(ann, with(folder(plans), bob, Role::Reader, None)).unwrap();
    scene.run(ann, with(item, cleo, Role::Reader, None)).unwrap();
    scene.run(ann, entry(folder(drafts), Trustee::User(cleo), Effect::Deny, EDIT)).unwrap();
    for target in [root, elsewhere] {
        scene.run(ann, entry(target, Trustee::User(bob), Effect::Allow, READ)).unwrap();
    }
    scene.run(ann, RemoveMember { share, principal: Principal::User(bob) }).unwrap();
    assert_eq!(inner(&scene, ann, root, None), Some(sorted(vec![folder(plans), item])));
    assert_eq!(inner(&scene, ann, root, Some(bob)), Some(sorted(vec![root, folder(plans)])));
    assert_eq!(inner(&scene, ann, folder(plans), None), Some(vec![item]));
    assert_eq!([bob, cleo].map(|user| inner(&scene, user, root, None)), [None, None]);
    scene.run(ann, Delete { item: file }).unwrap();
    assert_eq!(inner(&scene, ann, folder(plans), None), Some(Vec::new()));
}

/// P11.
#[test]
fn grants_in_the_trash_are_removed_with_the_others_and_do_not_return() {
    use raft_schema::command::{EntryFilter, item, permission};

    let mut scene = Scene::new();
    let Scene { ann, bob, plans, file, .. } = scene;
    let (share, principal) = (scene.tree.fixture.share, Principal::User(bob));
    let targets = vec![folder(plans), Target::Item(file)];
    for target in &targets {
        scene.run(ann, with(*target, bob, Role::Reader, None)).unwrap();
    }
    scene.run(ann, Delete { item: ItemId::Folder(plans) }).unwrap();
    scene.run(ann, RemoveMember { share, principal }).unwrap();
    assert_eq!(inner(&scene, ann, Target::Share(share), Some(bob)), Some(sorted(targets)));
    scene.run(ann, RemoveGrant { target: folder(plans), principal }).unwrap();
    let which = EntryFilter::Of(Trustee::User(bob), Effect::Allow);
    scene.run(ann, permission::RemoveEntries { target: Target::Item(file), which }).unwrap();
    assert_eq!(scene.run(ann, with(folder(plans), bob, Role::Reader, None)), Err(Refusal::Trashed));
    scene.run(ann, item::Restore { item: ItemId::Folder(plans) }).unwrap();
    assert_eq!(scene.tree.fixture.mask(bob, Some(file)), NONE);
}

#[test]
fn a_grant_that_a_deny_entry_would_cancel_is_refused() {
    let mut scene = Scene::new();
    let Scene { ann, bob, cleo, plans, drafts, file, .. } = scene;
    let group = scene.group_of(cleo);
    let to = |target, principals: &[Principal]| ShareWith {
        recipients: principals.iter().copied().map(Recipient::Principal).collect(),
        ..with(target, cleo, Role::Contributor, None)
    };
    scene.run(ann, entry(folder(plans), group.into(), Effect::Deny, READ)).unwrap();
    for denied in [Principal::User(cleo), group] {
        let refusal = scene.run(ann, to(folder(plans), &[Principal::User(bob), denied]));
        let Err(Refusal::Invalid { field, reason }) = refusal else { panic!("{refusal:?}") };
        assert_eq!(field, ["recipients", "1"]);
        assert!(reason.to_string().contains("deny entry"), "{reason}");
    }
    assert_eq!(scene.mask(cleo, file), NONE);

    // A grant overrides a deny entry above it, and one that leaves reading alone is no obstacle.
    scene.run(ann, entry(folder(drafts), Trustee::User(cleo), Effect::Deny, EDIT & !READ)).unwrap();
    scene.run(ann, to(folder(drafts), &[Principal::User(cleo), group])).unwrap();
    assert_eq!(scene.mask(cleo, file), READ);
    scene.run(ann, to(folder(plans), &[Principal::User(bob)])).unwrap();
    table::put::<ActiveLevels>(&mut scene.tree.fixture.tables, &(), &5).unwrap();
    scene.run(ann, to(folder(plans), &[Principal::User(cleo)])).unwrap();
}
