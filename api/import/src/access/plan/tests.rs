//! Plans for random sources, evaluated as the server evaluates entries.

use std::sync::Arc;

use node_base::{PermissionSet, Timestamp};
use proptest::collection::{btree_map, btree_set, vec};
use proptest::prelude::{Strategy, any};
use proptest::test_runner::{Config, RngSeed};
use proptest::{prop_assert, prop_assert_eq, proptest};

use super::{Access, Members, Point, Principal, Rule, of_user, plan};
use crate::access::acl::{Entries, Slot, Terms, strictest};

const USERS: usize = 5;
const GROUPS: usize = 3;
const PARENTS: [Option<usize>; 5] = [None, Some(0), Some(1), Some(2), Some(1)];
const NOW: Timestamp = Timestamp::from_millis(100);
const END: Timestamp = Timestamp::from_millis(200);

type Groups = Vec<Members>;

fn permissions() -> impl Strategy<Value = PermissionSet> {
    (0..64_u8).prop_map(|bits| PermissionSet::from_bits(bits).unwrap())
}

fn principal() -> impl Strategy<Value = Principal> {
    (0..USERS + GROUPS)
        .prop_map(|at| at.checked_sub(USERS).map_or(Principal::User(at), Principal::Group))
}

fn groups() -> impl Strategy<Value = Groups> {
    let group = (btree_set(0..USERS, 0..USERS), any::<bool>())
        .prop_map(|(users, is_synced)| Members { users, is_synced, ..Members::default() });
    vec(group, GROUPS)
}

/// The answers are independent of the grants and rules, so they stand for any source's semantics.
fn points() -> impl Strategy<Value = Vec<Point>> {
    let grant = (principal(), permissions(), any::<bool>()).prop_map(|(who, permissions, ends)| {
        (who, Terms { permissions, end: ends.then_some(END) })
    });
    let rule = (principal(), permissions(), permissions())
        .prop_map(|(principal, allow, deny)| Rule { principal, allow, deny });
    let point = (vec(grant, 0..4), vec(rule, 0..4), btree_map(0..USERS, permissions(), 0..USERS));
    (vec(point, PARENTS.len()), any::<bool>()).prop_map(|(points, has_link)| {
        let point = |((grants, rules, target), parent): ((_, _, Access), _)| Point {
            parent,
            is_below_link: has_link && Option::is_some(&parent),
            grants,
            rules,
            target: Some(Arc::new(target)),
            ..Point::default()
        };
        points.into_iter().zip(PARENTS).map(point).collect()
    })
}

fn planned(mut points: Vec<Point>, groups: &Groups) -> Vec<Entries<Principal>> {
    plan(&mut points, groups, NOW);
    points.into_iter().map(|point| point.entries).collect()
}

fn includes(groups: &Groups, principal: Principal, user: usize) -> bool {
    principal == Principal::User(user)
        || matches!(principal, Principal::Group(group) if groups[group].users.contains(&user))
}

/// The first entry that names a permission decides it.
fn effective(
    acls: &[Entries<Principal>],
    groups: &Groups,
    (at, user): (usize, usize),
    now: Timestamp,
) -> PermissionSet {
    let (mut allowed, mut decided) = (PermissionSet::NONE, PermissionSet::NONE);
    for at in std::iter::successors(Some(at), |at| PARENTS[*at]) {
        for slot in [Slot::Deny, Slot::Allow, Slot::LateDeny] {
            for (key, terms) in &acls[at] {
                if key.1 == slot && terms.is_live(now) && includes(groups, key.0, user) {
                    if slot == Slot::Allow {
                        allowed = allowed | (terms.permissions & !decided);
                    }
                    decided = decided | terms.permissions;
                }
            }
        }
    }
    allowed
}

fn places() -> impl Iterator<Item = (usize, usize)> {
    (0..PARENTS.len()).flat_map(|at| (0..USERS).map(move |user| (at, user)))
}

#[test]
fn below_a_link_only_the_grant_of_a_local_group_is_split() {
    for (is_synced, holder) in [(false, Principal::User(0)), (true, Principal::Group(0))] {
        let point = Point {
            is_below_link: true,
            grants: vec![(Principal::Group(0), Terms::lasting(PermissionSet::READ))],
            target: Some(Arc::new(Access::from([(0, PermissionSet::READ)]))),
            ..Point::default()
        };
        let group = Members { users: [0, 1].into(), is_synced, ..Members::default() };
        let entries = planned(vec![point], &vec![group]).remove(0);
        let allowed = entries.into_keys().filter(|key| key.1 == Slot::Allow);
        assert_eq!(allowed.map(|key| key.0).collect::<Vec<_>>(), [holder]);
    }
}

proptest! {
    #![proptest_config(Config {
        cases: 1_000,
        rng_seed: RngSeed::Fixed(114),
        failure_persistence: None,
        ..Config::default()
    })]

    #[test]
    fn each_user_gets_what_the_source_answered(points in points(), groups in groups()) {
        let acls = planned(points.clone(), &groups);
        for (at, user) in places() {
            let wanted = of_user(points[at].target.as_ref().unwrap(), user);
            prop_assert_eq!(effective(&acls, &groups, (at, user), NOW), wanted);
        }
    }

    #[test]
    fn access_through_a_temporary_membership_ends_with_it(
        mut points in points(),
        groups in groups(),
    ) {
        let member = |user| {
            (Principal::User(user), Terms { permissions: PermissionSet::READ, end: Some(END) })
        };
        points[0].grants.extend((0..USERS).map(member));
        for (_, terms) in points.iter_mut().flat_map(|point| &mut point.grants) {
            terms.end = Some(END);
        }
        let acls = planned(points, &groups);
        for place in places() {
            prop_assert_eq!(effective(&acls, &groups, place, END), PermissionSet::NONE);
        }
    }

    /// A pass first makes every list the strictest of its old and new form, and then the new one.
    #[test]
    fn no_state_between_two_passes_gives_more_than_one_of_them(
        (old, new) in (points(), points()),
        groups in groups(),
        is_done in vec(any::<bool>(), PARENTS.len()),
    ) {
        let (old, new) = (planned(old, &groups), planned(new, &groups));
        for end in [&old, &new] {
            let list = |at: usize| {
                if is_done[at] { strictest(&old[at], &new[at]) } else { end[at].clone() }
            };
            let between: Vec<_> = (0..PARENTS.len()).map(list).collect();
            for place in places() {
                let [held, most] = [&between, end].map(|it| effective(it, &groups, place, NOW));
                prop_assert!((held & !most).is_empty());
            }
        }
    }
}
