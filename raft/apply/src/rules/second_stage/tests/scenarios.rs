//! The bound of the second stage, and the access to what comes back from it.

use node_base::{PermissionSet, UserId};
use raft_meta::query::compliance::restore;
use raft_meta::query::quota;
use raft_schema::command::item::{
    CommitFile, CreateFolder, Delete, PrepareRecovery, Purge, Restore,
};
use raft_schema::command::permission::SetInheritance;
use raft_schema::command::sharing::ShareWith;
use raft_schema::command::{FileDestination, NewFile, ParentRef, share};
use raft_schema::outcome::{CommandOutput, Outcome, Refusal};
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::compliance::{RestoreCounts, Subject};
use raft_schema::table::item::{ItemId, folder_of};
use raft_schema::table::quota::{Quota, QuotaTarget, Quotas};
use raft_schema::table::share::Shares;

use super::{DAY, Scene, grant};
use crate::rules::compliance::tests::hold;

const MIB: u32 = 1 << 20;

fn id_of(outcome: Outcome) -> ItemId {
    match outcome.unwrap() {
        CommandOutput::Item(view) | CommandOutput::Committed { view, .. } => view.id,
        other => panic!("{other:?}"),
    }
}

impl Scene {
    fn upload_mib(&mut self, user: UserId, n: u8) -> ItemId {
        let mut content = self.tree.content(n);
        content.size = MIB.into();
        content.chunks[0].size = MIB;
        let destination =
            FileDestination::New { place: self.tree.place(None), name: n.to_string() };
        id_of(self.run(user, CommitFile { file: NewFile { destination, content } }))
    }

    fn used(&self, user: UserId) -> u64 {
        let target = QuotaTarget::User(self.tree.fixture.tenant, user);
        quota::counted(&self.tree.fixture.tables, target).unwrap().used_bytes
    }

    /// Creates a folder that only its creator can open.
    pub(super) fn private_folder(&mut self, user: UserId) -> (ItemId, ParentRef) {
        let create = CreateFolder { place: self.tree.place(None), name: "private".to_owned() };
        let id = id_of(self.run(user, create));
        let (target, inherit, copy_inherited) = (Target::Item(id), false, false);
        self.run(user, SetInheritance { target, inherit, copy_inherited, keep_caller: true })
            .unwrap();
        (id, self.tree.place(folder_of(id)))
    }
}

/// P10.
#[test]
fn a_version_that_another_user_replaced_outlives_a_short_version_retention() {
    let mut scene = Scene::new();
    let (ann, bob, share) = (scene.ann, scene.bob, scene.share);
    let (key, tables) = ((scene.tree.fixture.tenant, share), &mut scene.tree.fixture.tables);
    let mut row = table::get::<Shares>(tables, &key).unwrap().unwrap();
    row.settings.version_retention_days = Some(0);
    table::put::<Shares>(tables, &key, &row).unwrap();
    let file = scene.tree.file(None, "a.txt", 1);
    scene.overwrite(ann, file, 2).unwrap();
    scene.overwrite(bob, file, 3).unwrap();
    let replaced = scene.versions(ItemId::File(file))[1].1.id;
    scene.tree.fixture.pass(DAY);
    scene.maintain();
    assert_eq!(scene.versions(ItemId::File(file)).len(), 1);
    let trash = scene.trash(ann, share);
    assert_eq!(trash.len(), 1);
    assert_eq!(scene.versions(trash[0].view.id)[0].1.id, replaced);
    scene.tree.fixture.pass(DAY * 31);
    scene.maintain();
    assert!(scene.trash(ann, share).is_empty());
}

#[test]
fn endless_uploads_and_purges_stop_at_the_allowance_and_displace_nothing() {
    let mut scene = Scene::new();
    let (ann, bob) = (scene.ann, scene.bob);
    let key = (QuotaTarget::User(scene.tree.fixture.tenant, bob),);
    let limit = Quota::hard(1.into(), u64::from(3 * MIB));
    table::put::<Quotas>(&mut scene.tree.fixture.tables, &key, &limit).unwrap();
    let [first, last] = [100, 101].map(|n| scene.upload_mib(ann, n));
    scene.run(bob, Purge { item: first }).unwrap();
    for n in 0..10 {
        let item = scene.upload_mib(bob, n);
        scene.run(bob, Purge { item }).unwrap();
        assert_eq!(scene.used(bob), 0);
    }
    scene.run(bob, Purge { item: last }).unwrap();
    scene.maintain();
    assert_eq!(scene.trash(ann, scene.share).len(), 4, "two of Bob's files fit");
    assert_eq!(scene.trash(bob, scene.share), []);
    assert_eq!(scene.used(ann), u64::from(MIB), "the last file still counts");
    for item in [first, last] {
        scene.run(bob, Restore { item }).unwrap_err();
        scene.run(ann, Restore { item }).unwrap();
    }
    assert_eq!(scene.used(ann), u64::from(2 * MIB));
    scene.tree.check();
}

#[test]
fn a_folder_comes_back_in_steps_and_without_its_guest() {
    let mut scene = Scene::with_files();
    let (ann, item, used) = (scene.ann, ItemId::Folder(scene.client), scene.used(scene.ann));
    assert_eq!(scene.run(scene.guest, Delete { item }), Err(Refusal::PermissionDenied));
    assert_eq!(scene.run(scene.guest, Purge { item }), Err(Refusal::PermissionDenied));
    scene.run(scene.bob, Purge { item }).unwrap();
    scene.maintain();
    assert!(scene.used(ann) < used);
    while scene.run(ann, PrepareRecovery { item, rows: 1 }).unwrap() != CommandOutput::Processed(0)
    {
        assert!(scene.chain(item).is_none());
        scene.maintain();
    }
    scene.run(ann, Restore { item }).unwrap();
    assert_eq!(scene.used(ann), used);
    assert_eq!(scene.tree.fixture.mask(scene.guest, Some(item)), PermissionSet::NONE);
}

#[test]
fn the_owner_destroys_a_retained_item_and_a_purged_share_takes_the_others() {
    let mut scene = Scene::with_files();
    let (ann, share, item) = (scene.ann, scene.share, scene.upload_mib(scene.ann, 100));
    scene.move_to(scene.bob, ItemId::Folder(scene.client), scene.bobs, 99).unwrap();
    scene.run(scene.bob, Purge { item }).unwrap();
    scene.run(ann, Purge { item }).unwrap();
    assert_eq!(scene.trash(ann, share).len(), 1);
    scene.run(ann, share::Delete { share }).unwrap();
    scene.run(ann, share::Purge { share }).unwrap();
    scene.maintain();
    assert!(scene.tree.items().iter().all(|(_, item)| item.share != share));
}

#[test]
fn the_owner_undoes_the_removal_of_a_folder_that_a_member_has_closed() {
    let mut scene = Scene::new();
    let (ann, bob) = (scene.ann, scene.bob);
    let (item, _) = scene.private_folder(bob);
    scene.run(bob, grant(item, scene.guest)).unwrap_err();
    for is_purged in [false, true] {
        scene.run(bob, Delete { item }).unwrap();
        if is_purged {
            scene.run(bob, Purge { item }).unwrap();
        }
        let entry = scene.trash(ann, scene.share).remove(0);
        assert!(entry.is_restricted && !format!("{entry:?}").contains("private"));
        scene.run(ann, Restore { item }).unwrap();
        assert!(!scene.chain(item).unwrap().is_trashed());
    }
}

/// P10.
#[test]
fn a_rewind_and_its_preview_report_what_a_member_has_closed() {
    let mut scene = Scene::new();
    let (ann, bob, target) = (scene.ann, scene.bob, Target::Share(scene.share));
    let (_, place) = scene.private_folder(bob);
    let new = FileDestination::New { place, name: "plan".to_owned() };
    let ItemId::File(file) = id_of(scene.write(bob, new, 1)) else { panic!("no file") };
    let at = scene.tree.fixture.now;
    scene.overwrite(bob, file, 2).unwrap();
    let (viewer, expected) =
        (scene.tree.viewer(ann), RestoreCounts { skipped: 1, ..RestoreCounts::default() });
    let preview = restore::preview(&scene.tree.fixture.tables, &viewer, target, at).unwrap();
    assert_eq!((preview.counts, preview.sample.len()), (expected, 0));
    let job = scene.rewind(at);
    assert_eq!(restore::get(&scene.tree.fixture.tables, &viewer, job).unwrap().0.counts, expected);
}

#[test]
fn the_trash_stays_behind_and_stays_restricted() {
    for (is_across, rows) in [(false, 99), (true, 99), (true, 1)] {
        let mut scene = Scene::new();
        let (ann, bob) = (scene.ann, scene.bob);
        let target = Target::Share(scene.bobs.share);
        scene.run(bob, ShareWith { target, ..grant(ItemId::Folder(scene.client), ann) }).unwrap();
        let (private, inside) = scene.private_folder(ann);
        let folder = scene.tree.folder(inside.parent, "project");
        let item = ItemId::File(scene.tree.file(Some(folder), "salary", 1));
        scene.run(ann, Delete { item }).unwrap();
        match is_across {
            true => scene.move_to(ann, private, scene.bobs, rows).unwrap(),
            false => {
                scene.move_to(ann, ItemId::Folder(folder), scene.tree.place(None), rows).unwrap()
            }
        };
        assert_eq!(scene.trash(ann, scene.bobs.share), []);
        assert_eq!(scene.trash(bob, scene.share), []);
        scene.run(ann, Restore { item }).unwrap();
        assert_eq!(scene.tree.fixture.mask(bob, Some(item)), PermissionSet::NONE);
        scene.tree.check();
    }
}

#[test]
fn a_later_hold_covers_a_retained_item_whose_folder_is_gone() {
    let mut scene = Scene::new();
    let (ann, share, client) = (scene.ann, scene.share, scene.client);
    let item = ItemId::File(scene.tree.file(Some(client), "evidence", 1));
    scene.run(scene.bob, Purge { item }).unwrap();
    scene.run(ann, Purge { item: ItemId::Folder(client) }).unwrap();
    scene.maintain();
    hold(&mut scene.tree, Subject::Share(share));
    assert!(matches!(scene.run(ann, Purge { item }), Err(Refusal::Compliance(_))));
    scene.run(ann, share::Delete { share }).unwrap();
    assert!(matches!(scene.run(ann, share::Purge { share }), Err(Refusal::Compliance(_))));
    scene.run(ann, share::Restore { share }).unwrap();
    scene.tree.fixture.pass(DAY * 400);
    scene.maintain();
    scene.run(ann, Restore { item }).unwrap();
    assert_eq!(scene.tree.fixture.mask(scene.bob, Some(item)), PermissionSet::NONE);
}

#[test]
fn a_moved_folder_brings_no_access_that_its_mover_could_not_give() {
    let mut scene = Scene::new();
    let (ann, bob, cleo) = (scene.ann, scene.bob, scene.tree.fixture.cleo);
    let item = ItemId::Folder(scene.client);
    scene.move_to(bob, item, scene.bobs, 99).unwrap();
    assert_eq!(scene.tree.fixture.mask(scene.guest, Some(item)), PermissionSet::NONE);
    let (target, expires_at) =
        (Target::Share(scene.share), Some(scene.tree.fixture.now.after(DAY)));
    scene.run(ann, ShareWith { target, expires_at, ..grant(item, bob) }).unwrap();
    for user in [bob, cleo] {
        scene.run(bob, grant(item, user)).unwrap();
    }
    scene.move_to(bob, item, scene.tree.place(None), 99).unwrap();
    assert_eq!(scene.tree.fixture.mask(cleo, Some(item)), PermissionSet::NONE);
    scene.tree.fixture.pass(DAY);
    assert_eq!(scene.tree.fixture.mask(bob, Some(item)), PermissionSet::NONE);
    scene.tree.check();
}
