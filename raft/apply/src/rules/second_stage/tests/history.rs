//! P11: a guest and a link come and go, and see nothing from a time without access.

use std::collections::{BTreeMap, BTreeSet};

use node_base::plant::{self, Bug};
use node_base::{GroupId, Permission, PermissionSet};
use proptest::collection::vec;
use proptest::prelude::{ProptestConfig, any, prop_assert_eq, proptest};
use proptest::test_runner::RngSeed;
use raft_meta::access::Viewer;
use raft_meta::query::children::{self, Listing, Sort};
use raft_meta::query::feed::{self, Since, Stream};
use raft_meta::query::{activity, comment, shared_item, version};
use raft_schema::chain::parent_of;
use raft_schema::command::comment::{AddComment, CommentContent};
use raft_schema::command::item::{Delete, Restore, RestoreVersion};
use raft_schema::command::people::{AddToGroup, CreateGroup, RemoveFromGroup};
use raft_schema::command::permission::{AddEntry, RemoveEntries, SetInheritance};
use raft_schema::command::sharing::{Recipient, RemoveGrant, SetGrantHistory, ShareWith};
use raft_schema::command::{EntryFilter, TypedOutput};
use raft_schema::outcome::CommandOutput;
use raft_schema::table::acl::{AppliesTo, Effect, Target, Trustee};
use raft_schema::table::item::{Body, ItemId};
use raft_schema::table::people::Principal;

use super::model::Action;
use super::{Scene, grant};
use crate::fixture::follower::Follower;

/// Markers are names, version ids and the texts of comments.
struct Model {
    scene: Scene,
    group: GroupId,
    markers: BTreeSet<String>,
    /// Markers that were current at a time when the guest could open their item.
    seen: BTreeSet<String>,
    /// The versions and comments since the guest's present access to each item began.
    recent: BTreeMap<ItemId, BTreeSet<String>>,
}

impl Model {
    fn new() -> Self {
        let mut scene = Scene::with_files();
        let create = CreateGroup { name: "group".to_owned(), description: String::new() };
        let group = GroupId::from_output(scene.run(scene.tree.fixture.root, create).unwrap());
        let (markers, seen, recent) = Default::default();
        let mut model = Self { scene, group: group.unwrap(), markers, seen, recent };
        // The first versions were written while `client` was shared.
        for (id, _) in model.scene.tree.items() {
            for (_, row) in model.scene.versions(id) {
                model.note(id, format!("{:?}", row.id));
            }
        }
        model.observe();
        model
    }

    fn note(&mut self, id: ItemId, marker: String) {
        let (tree, chain) = (&self.scene.tree, self.scene.chain(id).unwrap());
        let viewer = tree.viewer(self.scene.guest).with_old_trash();
        if !viewer.mask(&tree.fixture.tables, &chain).unwrap().contains(Permission::Read) {
            self.recent.remove(&id);
        } else if !chain.is_trashed() {
            self.recent.entry(id).or_default().insert(marker.clone());
            self.seen.insert(marker.clone());
        }
        self.markers.insert(marker);
    }

    fn observe(&mut self) {
        for chain in self.scene.chains() {
            let (id, item) = &chain.items[0];
            self.note(*id, format!("{:?}", item.name.as_str()));
            if let Body::File(file) = &item.body {
                self.note(*id, format!("{:?}", file.version_id));
            }
        }
    }

    fn act(&mut self, action @ [kind, who, which, n]: Action) {
        let (Scene { ann, bob, guest: user, share, .. }, group) = (&self.scene, self.group);
        let (ann, bob, user, root) = (*ann, *bob, *user, self.scene.tree.fixture.root);
        let Some(item) = self.scene.pick(which) else { return };
        let target = if n < 50 { Target::Share(*share) } else { Target::Item(item) };
        let principal = if n % 3 == 0 { Principal::Group(group) } else { Principal::User(user) };
        let (trustee, effect, scene) = (Trustee::from(principal), Effect::Deny, &mut self.scene);
        if who < 150 {
            return scene.act([ann, bob, user][usize::from(who % 3)], action);
        }
        let _ = match (kind % 12, item) {
            (0 | 1, _) => scene.run(ann, RemoveGrant { target, principal }),
            (2, _) => scene.run(root, AddToGroup { group, user }),
            (3, _) => scene.run(root, RemoveFromGroup { group, user }),
            (4, _) => {
                let (permissions, applies_to) = (PermissionSet::ALL, AppliesTo::ThisAndChildren);
                scene.run(ann, AddEntry { target, trustee, effect, permissions, applies_to })
            }
            (5, _) => {
                scene.run(ann, RemoveEntries { target, which: EntryFilter::Of(trustee, effect) })
            }
            (6, _) => {
                let (inherit, copy_inherited) = (n % 2 == 0, n % 4 == 1);
                scene
                    .run(ann, SetInheritance { target, inherit, copy_inherited, keep_caller: true })
            }
            (7, _) => {
                let item = scene.trash(ann, scene.share).last().map_or(item, |it| it.view.id);
                scene.run(ann, Restore { item })
            }
            (8 | 9, ItemId::File(file)) => {
                let text = format!("comment-{}-", scene.tree.fixture.index);
                let content = CommentContent { text: text.clone(), mentions: Vec::new() };
                let outcome = scene.run(ann, AddComment { file, reply_to: None, content });
                self.note(item, text);
                outcome
            }
            _ => {
                let recipients = vec![Recipient::Principal(principal)];
                scene.run(ann, ShareWith { target, recipients, ..grant(item, user) })
            }
        };
    }

    /// Returns the markers in the guest's responses that should not be there.
    fn leaks(&self) -> Vec<String> {
        let Scene { tree, guest, ann, .. } = &self.scene;
        let (tables, viewer, mut leaks) = (&tree.fixture.tables, &tree.viewer(*guest), Vec::new());
        let mut check = |response: String, allowed: &BTreeSet<String>| {
            leaks.extend(
                self.markers.difference(allowed).filter(|it| response.contains(*it)).cloned(),
            );
        };
        let changes = feed::changes(tables, viewer, Stream::All, Since::Beginning, 999);
        let trash =
            (self.scene.trash(*guest, self.scene.share), shared_item::trash(tables, viewer, 0, 99));
        check(format!("{changes:?} {trash:?}"), &self.seen);
        for chain in self.scene.chains() {
            let (share, parent, id) = (chain.share_id, parent_of(&chain), chain.items[0].0);
            let listing = Listing {
                share,
                parent,
                include_deleted: true,
                sort: Sort::Name,
                descending: false,
                offset: 0,
                limit: 99,
            };
            let events = activity::page(tables, viewer, chain.target(), None, 99);
            check(format!("{events:?} {:?}", children::page(tables, viewer, &listing)), &self.seen);
            let ItemId::File(file) = id else { continue };
            let comments = comment::page(tables, viewer, file, (0, 99)).map(|page| page.comments);
            let response = format!("{comments:?} {:?}", version::list(tables, viewer, file, 0, 99));
            check(response, &self.recent.get(&id).cloned().unwrap_or_default());
            let link = tree.fixture.visitor(*ann, Target::Share(share), PermissionSet::READ);
            let link = Viewer::of_actor(tables, tree.fixture.now, link).unwrap();
            assert_eq!(version::list(tables, &link, file, 0, 99).map_or(1, |page| page.total), 1);
        }
        leaks
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 60, rng_seed: RngSeed::Fixed(1), ..Default::default()
    })]

    #[test]
    fn no_response_has_a_marker_from_before_the_access(actions in vec(any::<Action>(), 1..60)) {
        let mut model = Model::new();
        let (guest, share) = (model.scene.guest, model.scene.share);
        let mut client = Follower::new(guest, share);
        for some in actions.chunks(10) {
            for action in some {
                model.act(*action);
                model.observe();
            }
            prop_assert_eq!(model.leaks(), Vec::<String>::new());
            client.catch_up(&model.scene.tree);
            prop_assert_eq!(&client.known, &model.scene.tree.seen(guest, share));
        }
        model.scene.tree.check();
    }
}

#[test]
fn the_model_finds_a_move_that_reveals_history() {
    for bug in [Some(Bug::MoveRevealsHistory), None] {
        plant::plant(bug);
        let mut model = Model::new();
        let scene = &mut model.scene;
        let outside = scene.tree.items().pop().unwrap().0;
        scene.move_to(scene.ann, outside, scene.tree.place(Some(scene.client)), 99).unwrap();
        model.observe();
        assert_eq!(model.leaks().is_empty(), bug.is_none());
    }
}

#[test]
fn a_guest_sees_its_own_time_and_the_past_only_if_it_is_included() {
    let mut scene = Scene::new();
    let (ann, guest, folder) = (scene.ann, scene.guest, scene.tree.folder(None, "quotes"));
    let file = scene.tree.file(Some(folder), "quote", 1);
    let note = ItemId::File(scene.tree.file(Some(folder), "note", 2));
    scene.overwrite(ann, file, 3).unwrap();
    scene.run(ann, Delete { item: note }).unwrap();
    let comment = |reply_to| AddComment {
        file,
        reply_to,
        content: CommentContent { text: "price".to_owned(), mentions: vec![guest] },
    };
    let Ok(CommandOutput::Comment(old)) = scene.run(ann, comment(None)) else {
        panic!("no comment")
    };
    scene.run(ann, grant(ItemId::Folder(folder), guest)).unwrap();
    scene.overwrite(ann, file, 4).unwrap();
    // Sharing again does not restart the history.
    scene.run(ann, grant(ItemId::Folder(folder), guest)).unwrap();
    let visible = |scene: &Scene| {
        let page = version::list(&scene.tree.fixture.tables, &scene.tree.viewer(guest), file, 0, 9);
        (page.unwrap().total, scene.trash(guest, scene.share).len())
    };
    assert_eq!(visible(&scene), (2, 0));
    scene.run(guest, Restore { item: note }).unwrap_err();
    scene.run(guest, RestoreVersion { file, number: 1 }).unwrap_err();
    let (target, principal) = (Target::Item(ItemId::Folder(folder)), Principal::User(guest));
    scene.run(guest, SetGrantHistory { target, principal, is_included: true }).unwrap_err();
    for (is_included, expected) in [(true, (3, 1)), (false, (2, 0))] {
        scene.run(ann, SetGrantHistory { target, principal, is_included }).unwrap();
        assert_eq!(visible(&scene), expected);
    }
    let (target, inherit) = (Target::Item(ItemId::File(file)), false);
    scene
        .run(ann, SetInheritance { target, inherit, copy_inherited: true, keep_caller: true })
        .unwrap();
    assert_eq!(visible(&scene), (2, 0));
    for thread in [Some(old.view.id), None] {
        let Ok(CommandOutput::Comment(new)) = scene.run(ann, comment(thread)) else {
            panic!("no comment")
        };
        assert_eq!(new.not_notified.is_empty(), thread.is_none());
    }
}
