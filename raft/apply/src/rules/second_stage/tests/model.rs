//! P10: others do anything that their role allows, and the owner gets every version back.

use std::collections::{BTreeMap, BTreeSet};

use node_base::plant::{self, Bug};
use node_base::{PermissionSet, UserId, VersionId};
use proptest::collection::vec;
use proptest::prelude::{ProptestConfig, any, prop_assert, prop_assert_eq, proptest};
use proptest::test_runner::RngSeed;
use raft_schema::caller::TokenLimit;
use raft_schema::chain::parent_of;
use raft_schema::command::item::{
    CreateFolder, Delete, DeleteVersion, Purge, Restore, RestoreVersion, Update,
};
use raft_schema::command::maintenance::Release;
use raft_schema::command::sharing::RemoveGrant;
use raft_schema::command::{FileDestination, ParentRef, TypedCommand};
use raft_schema::table::acl::Target;
use raft_schema::table::item::{Body, ItemId, ItemState};
use raft_schema::table::people::Principal;

use super::{DAY, Scene};

/// What is done, by whom, to which item, and where to.
pub(super) type Action = [u8; 4];

impl Scene {
    pub(super) fn with_files() -> Self {
        let mut scene = Self::new();
        let inner = scene.tree.folder(Some(scene.client), "inner");
        let other = scene.tree.folder(None, "other");
        for (n, parent) in [(0, scene.client), (1, inner), (2, inner), (3, other)] {
            let file = scene.tree.file(Some(parent), &format!("file-{n}-"), n);
            scene.overwrite(scene.ann, file, n + 10).unwrap();
        }
        scene
    }

    pub(super) fn pick(&self, n: u8) -> Option<ItemId> {
        let chains = self.chains();
        Some(chains.get(usize::from(n) % chains.len().max(1))?.items[0].0)
    }

    /// Many of these are refused, which changes nothing.
    pub(super) fn act(&mut self, user: UserId, [kind, _, which, n]: Action) {
        let Some(item) = self.pick(which) else { return };
        let folders = self.chains().into_iter().filter(|chain| !chain.is_trashed());
        let mut places: Vec<_> =
            folders.map(|it| ParentRef { share: it.share_id, parent: parent_of(&it) }).collect();
        places.retain(|place| place.parent.is_some());
        places.extend([self.tree.place(None), self.bobs, self.bobs]);
        let (place, number) = (places[usize::from(n) % places.len()], u32::from(n % 3) + 1);
        let name = format!("name-{}-", self.tree.fixture.index);
        let _ = match (kind % 14, item) {
            (0, _) => self.write(user, FileDestination::New { place, name }, n),
            (1, _) => self.run(user, CreateFolder { place, name }),
            (2, _) => self.run(user, Delete { item }),
            (3, _) => self.run(user, Purge { item }),
            (4, _) => self.run(user, Restore { item }),
            (5, _) => {
                let (name, client_modified_at, executable) = (Some(name), None, None);
                self.run(
                    user,
                    Update { item, name, client_modified_at, executable, restore: false },
                )
            }
            (6, _) => self.tree.fixture.run_node(Release { limit: number }.into_command()),
            (7..=9, ItemId::File(file)) => self.overwrite(user, file, n),
            (10, ItemId::File(file)) => self.run(user, DeleteVersion { file, number }),
            (11, ItemId::File(file)) => self.run(user, RestoreVersion { file, number }),
            _ => self.move_to(user, item, place, if kind < 128 { 3 } else { 1_000 }),
        };
    }

    fn act_as_other(&mut self, action: Action) {
        let user = [self.bob, self.bob, self.guest, self.ann][usize::from(action[1] % 4)];
        self.limit =
            (user == self.ann).then_some(TokenLimit { root: None, mask: PermissionSet::ALL });
        self.act(user, action);
        self.limit = None;
    }

    fn live_versions(&self) -> BTreeSet<VersionId> {
        let live =
            self.chains().into_iter().filter(|it| it.share_id == self.share && !it.is_trashed());
        live.flat_map(|it| self.versions(it.items[0].0)).map(|(_, row)| row.id).collect()
    }

    /// Returns the share's paths with their sizes, which identify the contents.
    pub(super) fn paths(&self) -> BTreeMap<Vec<String>, u64> {
        let live =
            self.chains().into_iter().filter(|it| it.share_id == self.share && !it.is_trashed());
        live.map(|chain| {
            let size = match &chain.items[0].1.body {
                Body::File(file) => file.size,
                Body::Folder => 0,
            };
            (chain.items.iter().map(|(_, item)| item.name.as_str().to_owned()).collect(), size)
        })
        .collect()
    }

    /// A rewind leaves an item that would gain a reader, so the guest becomes a member.
    pub(super) fn admit_guest(&mut self) {
        let client = Target::Item(ItemId::Folder(self.client));
        let principal = Principal::User(self.guest);
        self.run(self.ann, RemoveGrant { target: client, principal }).unwrap();
        self.tree.fixture.join(self.share, self.guest, node_base::Role::Contributor);
    }

    fn restore_all(&mut self) {
        while let Some(entry) = self.trash(self.ann, self.share).first() {
            self.run(self.ann, Restore { item: entry.view.id }).unwrap();
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 60, rng_seed: RngSeed::Fixed(1), ..Default::default()
    })]

    #[test]
    fn the_trash_gives_back_every_version(actions in vec(any::<Action>(), 1..50)) {
        let mut scene = Scene::with_files();
        scene.limit_versions(2);
        let mut held = scene.live_versions();
        for action in actions {
            scene.act_as_other(action);
            held.extend(scene.live_versions());
        }
        scene.tree.check();
        scene.restore_all();
        scene.maintain();
        prop_assert_eq!(scene.live_versions(), held);
    }

    #[test]
    fn a_rewind_undoes_it_all_and_the_rest_expires(actions in vec(any::<Action>(), 1..50)) {
        let mut scene = Scene::with_files();
        scene.limit_versions(2);
        scene.admit_guest();
        let (before, at) = (scene.paths(), scene.tree.fixture.now);
        for action in actions {
            scene.act_as_other(action);
        }
        scene.rewind(at);
        prop_assert_eq!(scene.paths(), before);
        scene.tree.check();
        scene.tree.fixture.pass(DAY * 400);
        scene.maintain();
        prop_assert!(scene.tree.items().iter().all(|(_, item)| item.state == ItemState::Live));
    }
}

#[test]
fn the_model_finds_a_move_that_takes_old_versions() {
    for bug in [Some(Bug::MoveTakesOldVersions), None] {
        plant::plant(bug);
        let mut scene = Scene::with_files();
        let held = scene.live_versions();
        scene.move_to(scene.bob, ItemId::Folder(scene.client), scene.bobs, 3).unwrap();
        scene.restore_all();
        assert_eq!(scene.live_versions() == held, bug.is_none());
    }
}
