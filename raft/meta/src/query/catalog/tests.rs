//! The catalog against the evaluator, under random changes to trees, ACLs and memberships.

mod attributes;

use std::collections::BTreeSet;
use std::sync::Arc;

use node_base::{Duration, Permission, Role, UserId};
use proptest::collection::vec;
use proptest::prelude::{ProptestConfig, proptest};
use proptest::sample::select;
use proptest::test_runner::RngSeed;
use raft_schema::command::{Command, ItemCommand, ParentRef, ShareCommand};
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::change::{Feed, TenantFeeds};
use raft_schema::table::item::ItemId;
use raft_schema::table::people::Principal;

use super::paged_map::tests::small_cache;
use super::{Catalog, Filter, Key, PageCache, ROWS_PER_READ, ROWS_PER_SLICE, live_chain, visible};
use crate::fixture::follower::Tree;
use crate::query::workload::{Operation, Workload, operations};

struct Follower {
    catalog: Catalog,
    next_key: Key,
}

impl Follower {
    fn new(tree: &Tree) -> Self {
        Self::with_cache(tree, &small_cache(usize::MAX, usize::MAX))
    }

    fn with_cache(tree: &Tree, cache: &PageCache) -> Self {
        Self { catalog: Catalog::new(tree.fixture.tenant, |stored, _| stored, cache), next_key: 0 }
    }

    /// Returns the items that one catch-up has added or removed.
    fn catch_up(&mut self, tree: &Tree) -> u64 {
        let before = self.catalog.items().clone();
        let mut allocate = |_| {
            self.next_key += 1;
            self.next_key
        };
        self.catalog.catch_up(&tree.fixture.tables, &mut allocate).expect("memory");
        (before ^ self.catalog.items()).len()
    }

    fn find(&mut self, tree: &Tree, user: UserId, filter: &Filter) -> BTreeSet<ItemId> {
        let (tables, viewer) = (&tree.fixture.tables, tree.viewer(user));
        let keys = (0..10_000).find_map(|_| {
            self.catch_up(tree);
            self.catalog.readable(tables, &viewer).expect("a user")
        });
        let keys = keys.expect("the backlog ends");
        let keys = self.catalog.narrow(tables, &viewer, filter, Arc::clone(&keys)).expect("valid");
        keys.iter().map(|key| self.catalog.item(key).expect("an item")).collect()
    }
}

/// The live items that the evaluator lets a user read.
fn expected(tree: &Tree, user: UserId) -> BTreeSet<ItemId> {
    let (tables, viewer) = (&tree.fixture.tables, tree.viewer(user));
    let is_readable = |id: &ItemId| {
        let chain = live_chain(tables, tree.fixture.tenant, Target::Item(*id)).expect("memory");
        chain.is_some_and(|it| viewer.mask(tables, &it).expect("memory").contains(Permission::Read))
    };
    tree.items().into_iter().map(|(id, _)| id).filter(is_readable).collect()
}

/// Changes what the workload leaves alone: memberships, their expiry, and the feed's history.
fn disturb(tree: &mut Tree, choice: u8) {
    let fixture = &mut tree.fixture;
    let (share, principal) = (fixture.share, Principal::User(fixture.cleo));
    let expires_at = Some(fixture.now.after(Duration::from_secs(20)));
    let command = match choice {
        0 => ShareCommand::AddMember { share, principal, role: Role::Reader, expires_at },
        1 => ShareCommand::RemoveMember { share, principal },
        2 | 3 => ShareCommand::Update {
            share,
            name: None,
            description: None,
            is_public: Some(choice == 2),
            settings: None,
            quota_bytes: None,
        },
        4 => return fixture.pass(Duration::from_secs(30)),
        5 => {
            let key = (fixture.tenant,);
            let feed = table::get::<TenantFeeds>(&fixture.tables, &key).expect("memory");
            let feed = feed.unwrap_or_default();
            let trimmed = Feed { forgotten: feed.last, ..feed };
            return table::put::<TenantFeeds>(&mut fixture.tables, &key, &trimmed).expect("memory");
        }
        _ => return,
    };
    let _ = fixture.run(fixture.ann, Command::Share(command));
}

fn check(steps: &[(Operation, u8, u8)]) {
    let mut workload = Workload::new();
    let mut follower = Follower::new(&workload.tree);
    for (operation, disturbance, lag) in steps {
        workload.run(*operation);
        workload.enter(workload.tenants[0]);
        disturb(&mut workload.tree, *disturbance);
        let tree = &workload.tree;
        if *lag > 1 {
            continue;
        }
        if *lag == 1 {
            // One slice, so that the next changes meet a backlog.
            follower.catch_up(tree);
            for user in [tree.fixture.bob, tree.fixture.cleo] {
                let keys = follower.catalog.readable(&tree.fixture.tables, &tree.viewer(user));
                let Some(keys) = keys.expect("a user") else { continue };
                let found = keys.iter().map(|key| follower.catalog.item(key).expect("an item"));
                assert_eq!(found.collect::<BTreeSet<_>>(), expected(tree, user), "{user}");
            }
            continue;
        }
        let all: Vec<ItemId> = tree.items().into_iter().map(|(id, _)| id).collect();
        for user in [tree.fixture.ann, tree.fixture.bob, tree.fixture.cleo, tree.fixture.root] {
            let expected = expected(tree, user);
            assert_eq!(follower.find(tree, user, &Filter::default()), expected, "{user}");
            let share = tree.fixture.share;
            let inside = tree.items().into_iter().filter(|(_, item)| item.share == share);
            let inside = inside.map(|(id, _)| id).filter(|id| expected.contains(id)).collect();
            let filter = Filter { share: Some(share), ..Filter::default() };
            assert_eq!(follower.find(tree, user, &filter), inside);
            let shown = visible(&tree.fixture.tables, &tree.viewer(user), &all).expect("memory");
            assert_eq!(shown.iter().flatten().map(|it| it.id).collect::<BTreeSet<_>>(), expected);
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 40,
        rng_seed: RngSeed::Fixed(39),
        ..ProptestConfig::default()
    })]

    /// P7
    #[test]
    fn the_readable_keys_are_what_the_evaluator_allows(
        steps in vec((operations(), 0..30_u8, select(&[0_u8, 1, 1, 1, 2, 2][..])), 1..120),
    ) {
        check(&steps);
    }
}

/// Returns a tree with a folder of five subfolders, that folder, the subfolders, and the root of
/// another share. Cleo can read only a third share.
fn large_folder() -> (Tree, ItemId, Vec<ItemId>, ParentRef) {
    let mut tree = Tree::new();
    let top = tree.folder(None, "top");
    let inner = ["a", "b", "c", "d", "e"].map(|name| {
        let inner = tree.folder(Some(top), name);
        for name in ["1", "2", "3", "4"] {
            tree.file(Some(inner), name, 1);
        }
        ItemId::Folder(inner)
    });
    let (ann, cleo) = (tree.fixture.ann, tree.fixture.cleo);
    let [other, own] = [ann, cleo].map(|owner| {
        let share = tree.fixture.project(owner, &format!("Of {owner}"));
        ParentRef { share, parent: None }
    });
    tree.run(cleo, ItemCommand::CreateFolder { place: own, name: "own".to_owned() }).unwrap();
    (tree, ItemId::Folder(top), inner.to_vec(), other)
}

#[test]
fn a_large_subtree_is_followed_in_slices_that_only_its_readers_wait_for() {
    let (mut tree, item, _, to) = large_folder();
    let (ann, cleo) = (tree.fixture.ann, tree.fixture.cleo);
    let mut follower = Follower::new(&tree);
    follower.catch_up(&tree);
    for command in [
        ItemCommand::Copy { item, to, name: Some("copy".to_owned()) },
        ItemCommand::Move { item, to, name: None },
        ItemCommand::Delete { item },
        ItemCommand::Restore { item },
        ItemCommand::Purge { item },
    ] {
        tree.run(ann, command.clone()).expect("the owner may");
        let mut slices = 0;
        while slices == 0 || follower.catalog.has_backlog() {
            assert!(follower.catch_up(&tree) <= (ROWS_PER_SLICE + ROWS_PER_READ) as u64);
            let [of_ann, of_cleo] = [ann, cleo].map(|user| {
                follower.catalog.readable(&tree.fixture.tables, &tree.viewer(user)).unwrap()
            });
            assert_eq!(of_ann.is_none(), follower.catalog.has_backlog(), "{command:?}");
            assert_eq!(of_cleo.map(|keys| keys.len()), Some(1), "{command:?}");
            slices += 1;
        }
        assert!(slices > 5, "{command:?}: {slices}");
        assert_eq!(follower.find(&tree, ann, &Filter::default()), expected(&tree, ann));
    }
}

#[test]
fn a_subtree_may_change_between_any_two_slices() {
    for (slices, which) in (0..24).flat_map(|slices| [(slices, 0), (slices, 4)]) {
        let (mut tree, item, inner, to) = large_folder();
        let (ann, bob, home) = (tree.fixture.ann, tree.fixture.bob, tree.place(None));
        let mut follower = Follower::new(&tree);
        follower.catch_up(&tree);
        let out = |to| ItemCommand::Move { item: inner[which], to, name: None };
        for commands in [
            vec![ItemCommand::Delete { item }],
            vec![ItemCommand::Restore { item }, out(home)],
            vec![ItemCommand::Move { item, to, name: None }],
            vec![ItemCommand::Delete { item }],
            vec![ItemCommand::Restore { item }],
            vec![ItemCommand::Move { item, to: home, name: None }, out(to)],
        ] {
            for command in commands {
                tree.run(ann, command).expect("the owner may");
            }
            for _ in 0..slices {
                follower.catch_up(&tree);
            }
        }
        for user in [bob, ann] {
            let found = follower.find(&tree, user, &Filter::default());
            assert_eq!(found, expected(&tree, user), "{slices} slices, folder {which}");
        }
    }
}

#[test]
fn filters_select_by_place_type_size_and_time() {
    let mut tree = Tree::new();
    let outer = tree.folder(None, "outer");
    let inner = tree.folder(Some(outer), "inner");
    let [top, near] = [None, Some(outer)].map(|parent| ItemId::File(tree.file(parent, "a", 1)));
    tree.fixture.pass(Duration::from_secs(60));
    let later = tree.fixture.now;
    let deep = ItemId::File(tree.file(Some(inner), "a", 1));
    let (inner, path) = (ItemId::Folder(inner), Some("/OUTER/".to_owned()));
    let any = Filter::default;
    let cases = [
        (Filter { path: path.clone(), ..any() }, vec![inner, near, deep]),
        (Filter { path, children_only: true, ..any() }, vec![inner, near]),
        (Filter { path: Some("/out".to_owned()), ..any() }, vec![]),
        (Filter { share: Some(7.into()), ..any() }, vec![]),
        (Filter { media_types: vec!["*/*".to_owned()], ..any() }, vec![top, near, deep]),
        (Filter { media_types: vec!["image/*".to_owned()], ..any() }, vec![]),
        (Filter { size_min: Some(1 << 40), ..any() }, vec![]),
        (Filter { modified_after: Some(later), size_min: Some(0), ..any() }, vec![deep]),
        (Filter { modified_before: Some(later), size_min: Some(0), ..any() }, vec![top, near]),
    ];
    let mut follower = Follower::new(&tree);
    for (filter, expected) in cases {
        let found = follower.find(&tree, tree.fixture.bob, &filter);
        assert_eq!(found, expected.into_iter().collect(), "{filter:?}");
    }
}

#[test]
fn moving_a_folder_changes_none_of_its_files() {
    let mut tree = Tree::new();
    let (from, to) = (tree.folder(None, "from"), tree.folder(None, "to"));
    tree.file(Some(from), "a", 1);
    let (mut follower, ann) = (Follower::new(&tree), tree.fixture.ann);
    follower.find(&tree, ann, &Filter::default());
    assert_eq!(follower.catalog.take_changes().items.len(), 3);
    let (item, to) = (ItemId::Folder(from), tree.place(Some(to)));
    tree.run(ann, ItemCommand::Move { item, to, name: None }).expect("the owner may");
    follower.find(&tree, ann, &Filter::default());
    let changes = follower.catalog.take_changes();
    assert_eq!((changes.items.len(), changes.moved.len()), (0, 1));
}

#[test]
fn an_unreadable_page_is_reported_at_any_point_of_a_load() {
    let mut tree = Tree::new();
    let outer = tree.folder(None, "outer");
    for name in ["a", "b", "c", "d", "e"] {
        let inner = tree.folder(Some(outer), name);
        tree.file(Some(inner), name, 1);
    }
    let (tables, ann) = (&tree.fixture.tables, tree.fixture.ann);
    let is_complete = |reads: &usize| {
        let (cache, mut keys) = (small_cache(*reads, usize::MAX), 0..);
        let mut catalog = Follower::with_cache(&tree, &cache).catalog;
        catalog.catch_up(tables, &mut |_| keys.next().unwrap()).unwrap();
        let keys = catalog.readable(tables, &tree.viewer(ann)).unwrap().unwrap();
        let found: BTreeSet<_> = keys.iter().filter_map(|key| catalog.item(key)).collect();
        assert_eq!(cache.failure().is_none(), found == expected(&tree, ann));
        cache.failure().is_none()
    };
    assert!((0..1_000).find(is_complete) > Some(10));
}
