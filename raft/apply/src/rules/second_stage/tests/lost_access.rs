//! A restore lists the access that it does not bring back.

use raft_meta::query::Denied;
use raft_meta::query::compliance::restore::{LossView, losses_of_item, losses_of_job};
use raft_meta::query::page::Page;
use raft_schema::command::item::{Delete, Purge, Restore};
use raft_schema::table::acl::Trustee;
use raft_schema::table::item::ItemId;
use raft_schema::table::second_stage::AccessHolder;

use super::{Scene, grant};

impl Scene {
    fn losses(&self, user: node_base::UserId, item: ItemId) -> Result<Page<LossView>, Denied> {
        losses_of_item(&self.tree.fixture.tables, &self.tree.viewer(user), item)
    }
}

#[test]
fn a_rewind_names_the_guest_of_a_purged_a_moved_and_a_returned_folder() {
    for moves in 0..3 {
        let mut scene = Scene::with_files();
        let (at, item) = (scene.tree.fixture.now, ItemId::Folder(scene.client));
        if moves == 0 {
            scene.run(scene.bob, Purge { item }).unwrap();
        }
        for to in [scene.bobs, scene.tree.place(None)].into_iter().take(moves) {
            scene.move_to(scene.bob, item, to, 99).unwrap();
        }
        let job = scene.rewind(at);
        let list = |user| losses_of_job(&scene.tree.fixture.tables, &scene.tree.viewer(user), job);
        let Page { items, total } = list(scene.ann).unwrap();
        assert_eq!(
            (total, items[0].holder),
            (1, AccessHolder::Trustee(Trustee::User(scene.guest)))
        );
        assert_eq!(items[0].view.path, [Some("client".to_owned())]);
        assert!(list(scene.bob).is_err());
    }
}

#[test]
fn the_list_is_bounded_for_admins_only_and_about_the_latest_restore() {
    let mut scene = Scene::new();
    let (ann, bob, item) = (scene.ann, scene.bob, ItemId::Folder(scene.client));
    scene.run(ann, grant(item, bob)).unwrap();
    for n in 0..101 {
        let folder = scene.tree.folder(Some(scene.client), &n.to_string());
        scene.run(ann, grant(ItemId::Folder(folder), scene.guest)).unwrap();
    }
    scene.run(bob, Purge { item }).unwrap();
    scene.run(ann, Restore { item }).unwrap();
    let list = scene.losses(ann, item).unwrap();
    assert_eq!((list.items.len(), list.total), (100, 102));
    assert!(scene.losses(bob, item).is_err() && scene.losses(scene.guest, item).is_err());
    scene.run(bob, Delete { item }).unwrap();
    scene.run(ann, Restore { item }).unwrap();
    assert_eq!(scene.losses(ann, item).unwrap().total, 0);
}

#[test]
fn an_unreadable_item_is_listed_without_its_name() {
    let mut scene = Scene::new();
    let (ann, bob, item) = (scene.ann, scene.bob, ItemId::Folder(scene.client));
    scene.run(bob, Purge { item }).unwrap();
    scene.run(ann, Restore { item }).unwrap();
    let (_, private) = scene.private_folder(bob);
    scene.move_to(bob, item, private, 99).unwrap();
    let view = scene.losses(ann, item).unwrap().items.remove(0).view;
    assert!(view.item.is_none() && view.path.is_empty());
}

#[test]
fn an_item_whose_folder_is_gone_has_lost_everyone_else() {
    let mut scene = Scene::new();
    let (ann, item) = (scene.ann, ItemId::File(scene.tree.file(Some(scene.client), "a", 1)));
    scene.run(scene.bob, Purge { item }).unwrap();
    scene.run(ann, Purge { item: ItemId::Folder(scene.client) }).unwrap();
    scene.run(ann, Restore { item }).unwrap();
    assert_eq!(scene.losses(ann, item).unwrap().items[0].holder, AccessHolder::Others);
}
