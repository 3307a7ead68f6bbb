//! Filters on attributes against filtering afterwards, and the feed positions of changes.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use proptest::collection::{btree_map, vec};
use proptest::prelude::{ProptestConfig, Strategy, any, prop_oneof, proptest};
use proptest::sample::{Index, select};
use proptest::test_runner::RngSeed;
use raft_schema::command::attribute::AttributeCommand;
use raft_schema::command::{Command, ItemCommand, ParentRef};
use raft_schema::table::acl::Target;
use raft_schema::table::attribute::{AttributePatch, AttributeValue};
use raft_schema::table::item::ItemId;

use super::{Follower, disturb, expected};
use crate::fixture::follower::Tree;
use crate::query::attribute;
use crate::query::catalog::{Condition, Filter, Predicate, Scalar};
use crate::query::feed::{self, Since, Stream};
use crate::query::workload::{Operation, Workload, operations};

const KEYS: [&str; 2] = ["a", "b"];

/// Strings on both sides of the length that a term holds.
fn texts() -> impl Strategy<Value = String> {
    let start = select(&["", "2026-01-31T09:00:00.0"][..]);
    let end = select(&["", "0", "00", "01", "é", "\u{ffff}", "\u{10000}"][..]);
    (start, end).prop_map(|(start, end)| format!("{start}{end}"))
}

fn numbers() -> impl Strategy<Value = f64> {
    select(&[-1e9, -1.5, -0.0, 0.0, 1e-9, 2.0, 10.0][..])
}

fn values() -> impl Strategy<Value = AttributeValue> {
    prop_oneof![
        texts().prop_map(AttributeValue::Text),
        numbers().prop_map(AttributeValue::Number),
        any::<bool>().prop_map(AttributeValue::Boolean),
        vec(texts(), 0..3).prop_map(AttributeValue::List),
    ]
}

fn scalars() -> impl Strategy<Value = Scalar> {
    prop_oneof![
        3 => texts().prop_map(Scalar::Text),
        2 => numbers().prop_map(Scalar::Number),
        1 => any::<bool>().prop_map(Scalar::Boolean),
    ]
}

fn conditions() -> impl Strategy<Value = Condition> {
    let sides = select(&[Ordering::Less, Ordering::Greater][..]);
    let beyond = (scalars(), sides, any::<bool>())
        .prop_map(|(bound, side, is_inclusive)| Predicate::Beyond { bound, side, is_inclusive });
    let predicates = prop_oneof![
        2 => vec(scalars(), 0..5).prop_map(Predicate::AnyOf),
        2 => scalars().prop_map(Predicate::NoneOf),
        4 => beyond,
        1 => any::<bool>().prop_map(Predicate::Exists),
    ];
    (select(&KEYS[..]), predicates)
        .prop_map(|(key, predicate)| Condition { key: key.to_owned(), predicate })
}

type Patch = BTreeMap<String, Option<AttributeValue>>;
/// A command, a change of attributes, a disturbance, the catalog's lag, and a filter.
type Step = (Operation, (Index, Patch), u8, u8, Vec<Condition>);

fn steps() -> impl Strategy<Value = Step> {
    let keys = select(&KEYS[..]).prop_map(str::to_owned);
    let patch = btree_map(keys, proptest::option::weighted(0.8, values()), 0..3);
    (operations(), (any::<Index>(), patch), 0..40_u8, 0..3_u8, vec(conditions(), 1..3))
}

fn check_filter(follower: &mut Follower, tree: &Tree, conditions: &[Condition]) {
    let (tables, tenant) = (&tree.fixture.tables, tree.fixture.tenant);
    let filter = Filter { attributes: conditions.to_vec(), ..Filter::default() };
    for user in [tree.fixture.ann, tree.fixture.bob] {
        let holds = |id: &ItemId| {
            let attributes = attribute::of(tables, tenant, *id).expect("memory");
            conditions.iter().all(|condition| condition.holds(&attributes))
        };
        let afterwards: BTreeSet<ItemId> = expected(tree, user).into_iter().filter(holds).collect();
        assert_eq!(follower.find(tree, user, &filter), afterwards, "{conditions:?}");
    }
}

fn check(steps: &[Step]) {
    let mut workload = Workload::new();
    let mut follower = Follower::new(&workload.tree);
    for (operation, (item, patch), disturbance, lag, conditions) in steps {
        workload.run(*operation);
        workload.enter(workload.tenants[0]);
        let tree = &mut workload.tree;
        disturb(tree, *disturbance);
        let items = tree.items();
        if !items.is_empty() {
            let (item, patch) = (item.get(&items).0, AttributePatch(patch.clone()));
            let set = Command::Attribute(AttributeCommand::SetAttributes { item, patch });
            let _ = tree.fixture.run(tree.fixture.ann, set);
        }
        match lag {
            0 => check_filter(&mut follower, tree, conditions),
            1 => {
                follower.catch_up(tree);
            }
            _ => {}
        }
    }
    // A restart loads a new catalog.
    let mut restarted = Follower::new(&workload.tree);
    for (.., conditions) in steps.iter().take(10) {
        check_filter(&mut restarted, &workload.tree, conditions);
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 30,
        rng_seed: RngSeed::Fixed(74),
        ..ProptestConfig::default()
    })]

    #[test]
    fn a_filter_on_attributes_selects_what_filtering_afterwards_does(
        steps in vec(steps(), 1..80),
    ) {
        check(&steps);
    }
}

#[test]
fn a_cursor_of_any_stream_separates_earlier_changes_from_later_ones() {
    let mut tree = Tree::new();
    let (ann, share) = (tree.fixture.ann, tree.fixture.share);
    let other = ParentRef { share: tree.fixture.project(ann, "Other"), parent: None };
    let mut follower = Follower::new(&tree);
    follower.find(&tree, ann, &Filter::default());
    let write_elsewhere = |tree: &mut Tree, name: &str| {
        let create = ItemCommand::CreateFolder { place: other, name: name.to_owned() };
        tree.run(ann, create).expect("the owner may");
    };
    write_elsewhere(&mut tree, "before");
    let earlier = tree.file(None, "earlier", 1);
    let cursors = [Stream::All, Stream::Share(share)].map(|stream| {
        let page = feed::changes(&tree.fixture.tables, &tree.viewer(ann), stream, Since::Now, 1);
        page.expect("a member").cursor
    });
    write_elsewhere(&mut tree, "after");
    let later = tree.file(None, "later", 1);
    follower.find(&tree, ann, &Filter::default());
    let sequences = BTreeMap::from_iter(follower.catalog.take_changes().sequences);
    let [earlier, later] = [earlier, later].map(|file| {
        sequences[&follower.catalog.key(Target::Item(ItemId::File(file))).expect("a key")]
    });
    for (cursor, of_share) in cursors.iter().zip([None, Some(share)]) {
        let reach = feed::cursor_reach(&tree.fixture.tables, &tree.viewer(ann), cursor).unwrap();
        assert_eq!(reach.share, of_share);
        assert!((earlier..later).contains(&reach.sequence), "{earlier} {reach:?} {later}");
    }
}
