//! A rewind keeps an item that has returned from another share, and takes the rest from its copy.

use proptest::collection::vec;
use proptest::prelude::{ProptestConfig, any, prop_assert, prop_assert_eq, proptest};
use proptest::test_runner::RngSeed;
use raft_meta::query::compliance::restore;
use raft_schema::command::compliance::UndoRestore;
use raft_schema::command::item::{DeleteVersion, Purge};
use raft_schema::command::{FileDestination, ParentRef, share};
use raft_schema::table::acl::Target;
use raft_schema::table::compliance::RestoreCounts;
use raft_schema::table::item::{ItemId, ItemState};

use super::model::Action;
use super::{DAY, Scene};

impl Scene {
    fn live_ids(&self) -> Vec<ItemId> {
        let live =
            self.chains().into_iter().filter(|it| it.share_id == self.share && !it.is_trashed());
        live.map(|chain| chain.items[0].0).collect()
    }
}

#[test]
fn a_move_out_and_straight_back_leaves_nothing_to_rewind() {
    for rows in [1, 99] {
        let mut scene = Scene::with_files();
        let (ids, at, item) =
            (scene.live_ids(), scene.tree.fixture.now, ItemId::Folder(scene.client));
        for to in [scene.bobs, scene.tree.place(None)].repeat(2) {
            scene.move_to(scene.bob, item, to, rows).unwrap();
        }
        let job = scene.rewind(at);
        let found = restore::get(&scene.tree.fixture.tables, &scene.tree.viewer(scene.ann), job);
        assert_eq!(found.unwrap().0.counts, RestoreCounts::default());
        assert_eq!(scene.live_ids(), ids);
    }
}

#[test]
fn what_did_not_return_comes_from_the_copy_although_the_other_share_is_gone() {
    let mut scene = Scene::new();
    scene.admit_guest();
    let (bob, bobs, client) = (scene.bob, scene.bobs, scene.client);
    let left = scene.tree.folder(Some(client), "left");
    let [edited, purged, lifted, _] = [(client, 1), (client, 2), (left, 3), (left, 4)]
        .map(|(folder, n)| scene.tree.file(Some(folder), &n.to_string(), n));
    let (before, at) = (scene.paths(), scene.tree.fixture.now);
    let place = ParentRef { parent: Some(client), ..bobs };
    scene.move_to(bob, ItemId::Folder(client), bobs, 99).unwrap();
    scene.overwrite(bob, edited, 9).unwrap();
    scene.run(bob, DeleteVersion { file: edited, number: 1 }).unwrap();
    scene.run(bob, Purge { item: ItemId::File(purged) }).unwrap();
    scene.write(bob, FileDestination::New { place, name: "2".to_owned() }, 8).unwrap();
    scene.move_to(bob, ItemId::File(lifted), place, 99).unwrap();
    scene.move_to(bob, ItemId::Folder(left), bobs, 99).unwrap();
    scene.move_to(bob, ItemId::Folder(client), scene.tree.place(None), 99).unwrap();
    scene.run(bob, share::Delete { share: bobs.share }).unwrap();
    scene.run(bob, share::Purge { share: bobs.share }).unwrap();
    scene.maintain();

    let (wrecked, ann) = (scene.paths(), scene.tree.viewer(scene.ann));
    let counts =
        RestoreCounts { reverted: 1, moved: 1, undeleted: 2, trashed: 1, ..Default::default() };
    let preview =
        restore::preview(&scene.tree.fixture.tables, &ann, Target::Share(scene.share), at);
    assert_eq!(preview.unwrap().counts, counts);
    let job = scene.rewind(at);
    assert_eq!(restore::get(&scene.tree.fixture.tables, &ann, job).unwrap().0.counts, counts);
    assert_eq!(scene.paths(), before);
    for id in [ItemId::Folder(client), ItemId::File(edited), ItemId::File(lifted)] {
        assert!(scene.live_ids().contains(&id));
    }
    scene.run(scene.ann, UndoRestore { job }).unwrap();
    assert_eq!(scene.paths(), wrecked);
    scene.rewind(at);
    assert_eq!(scene.paths(), before);
    scene.maintain();
}

#[test]
fn a_second_rewind_finds_a_trimmed_version_that_the_first_has_put_back() {
    let mut scene = Scene::new();
    let file = scene.tree.file(None, "a", 1);
    let (before, at) = (scene.paths(), scene.tree.fixture.now);
    scene.limit_versions(2);
    for n in [2, 3] {
        scene.overwrite(scene.bob, file, n).unwrap();
    }
    scene.limit_versions(99);
    for to in [scene.bobs, scene.tree.place(None)] {
        scene.move_to(scene.bob, ItemId::File(file), to, 99).unwrap();
    }
    for n in [4, 5] {
        scene.overwrite(scene.bob, file, n).unwrap();
        scene.rewind(at);
        assert_eq!(scene.paths(), before, "after writing {n}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        rng_seed: RngSeed::Fixed(1), ..Default::default()
    })]

    #[test]
    fn rewinds_keep_what_has_returned(
        trips in vec((any::<u8>(), vec(any::<Action>(), 0..10)), 1..4),
    ) {
        let mut scene = Scene::with_files();
        scene.limit_versions(2);
        scene.admit_guest();
        let (mut kept, mut points) = (scene.live_ids(), Vec::new());
        for (n, actions) in trips {
            points.push((scene.tree.fixture.now, scene.paths()));
            let (item, rows) = (kept[usize::from(n % 4)], if n < 128 { 3 } else { 99 });
            let _ = scene.move_to(scene.bob, item, scene.bobs, rows);
            for action in actions {
                scene.act(scene.bob, action);
            }
            let _ = scene.move_to(scene.bob, item, scene.tree.place(None), rows);
        }
        kept.retain(|id| scene.chain(*id).is_some_and(|it| it.share_id == scene.share));
        scene.limit_versions(99);
        scene.rewind(points[0].0);
        prop_assert_eq!(&scene.paths(), &points[0].1);
        prop_assert!(kept.iter().all(|id| scene.live_ids().contains(id)));
        scene.tree.check();
        for (at, paths) in points.into_iter().rev() {
            scene.rewind(at);
            prop_assert_eq!(scene.paths(), paths);
        }
        scene.maintain();
        scene.tree.fixture.pass(DAY * 400);
        scene.maintain();
        prop_assert!(scene.tree.items().iter().all(|(_, item)| item.state == ItemState::Live));
    }
}
