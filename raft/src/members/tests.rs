use std::collections::{BTreeMap, BTreeSet};

use node_base::{Epoch, NodeId};
use openraft::ChangeMembers;
use proptest::prelude::{Just, Strategy, any, prop_assert, proptest};
use raft_meta::table::cluster::{DesiredRole, Node};

use super::{Change, Step, VOTERS_MAX, choose_voters, next_step};
use crate::types::Members;

fn row(id: u64, zone: &str, desired_role: DesiredRole, is_out: bool) -> Node {
    Node {
        id: NodeId(id),
        address: format!("node-{id}"),
        zone: zone.to_owned(),
        incarnation: 1,
        lease: None,
        desired_role,
        nonce: 0,
        drives: Vec::new(),
        is_out,
        deleted_up_to: 0,
        settled: Epoch::default(),
    }
}

/// Parses a sketch such as `1a 2a 3b- 4b! 5cx`: an id, a zone, and optionally learner (`-`), out
/// (`!`) or removed (`x`).
fn rows(sketch: &str) -> Vec<Node> {
    let parse = |word: &str| {
        let (id, rest) = word.split_at(word.find(char::is_alphabetic).expect("a zone"));
        let (zone, mark) = rest.split_at(1);
        let desired_role = match mark {
            "-" => DesiredRole::Learns,
            "x" => DesiredRole::Removed,
            _ => DesiredRole::MayVote,
        };
        row(id.parse().expect("a number"), zone, desired_role, mark == "!")
    };
    sketch.split_whitespace().map(parse).collect()
}

fn members(sets: &[&[u64]], all: &[u64]) -> Members {
    let sets = sets.iter().map(|set| set.iter().copied().collect()).collect();
    let nodes: BTreeMap<u64, String> = all.iter().map(|id| (*id, format!("node-{id}"))).collect();
    Members::new(sets, nodes)
}

/// Checks the voters after the next change, under a leader that remains a voter.
fn check(voters: &[u64], sketch: &str, down: &[u64], expected: Option<&[u64]>) {
    let rows = rows(sketch);
    let all: Vec<u64> = rows.iter().map(|row| row.id.0).collect();
    let up = |node| !down.contains(&node);
    let leader = expected.unwrap_or(voters)[0];
    let step = next_step((leader, &members(&[voters], &all)), &rows, up, up);
    let replaces = |set: &[u64]| Change::ReplaceAllVoters(set.iter().copied().collect());
    let expected = expected.map(|set| Step::Change(replaces(set)));
    let removes = matches!(step, Some(Step::Change(ChangeMembers::RemoveNodes(_))));
    assert_eq!(step.filter(|_| !removes), expected, "{voters:?} {sketch} down {down:?}");
}

#[test]
fn voters_are_odd_in_number_and_at_most_seven() {
    check(&[1], "1a", &[], None);
    check(&[1], "1a 2a", &[], None);
    check(&[1], "1a 2a 3a", &[], Some(&[1, 2, 3]));
    check(&[1, 2, 3], "1a 2a 3a 4a", &[], None);
    check(&[1, 2, 3], "1a 2a 3a 4a 5a", &[], Some(&[1, 2, 3, 4, 5]));
    check(&[1, 2, 3, 4, 5, 6, 7], "1a 2a 3a 4a 5a 6a 7a 8a 9a", &[], None);
}

#[test]
fn voters_are_spread_over_zones() {
    check(&[1, 2, 3], "1a 2a 3a 4b", &[], Some(&[1, 2, 4]));
    check(&[2], "1a 2a 3b 4c", &[], Some(&[2, 3, 4]));
}

#[test]
fn no_zone_gets_a_majority_if_fewer_voters_avoid_it() {
    check(&[1, 2, 4], "1a 2a 3a 4b 5c", &[], Some(&[1, 4, 5]));
    check(&[1, 2, 3, 4, 5], "1a 2a 3a 4b 5c", &[], Some(&[1, 4, 5]));
    check(&[1, 4, 5], "1a 2a 3a 4b 5c", &[5], None);
    check(&[1, 4, 5], "1a 2a 3a 4b 5c 6b", &[], Some(&[1, 2, 4, 5, 6]));
    check(&[1, 2, 3], "1a 2b 3c 4a 5b", &[], Some(&[1, 2, 3, 4, 5]));
    // Two zones leave no such choice.
    check(&[1, 2, 4], "1a 2a 3a 4b 5b", &[], Some(&[1, 2, 3, 4, 5]));
}

#[test]
fn an_unresponsive_node_is_not_promoted_and_keeps_its_vote_until_it_is_out() {
    check(&[1], "1a 2a 3a", &[3], None);
    check(&[1, 2, 3], "1a 2a 3a 4a", &[2], None);
    check(&[1, 2, 3], "1a 2a! 3a 4a", &[2], Some(&[1, 3, 4]));
    check(&[1, 2, 3], "1a 2a! 3a", &[2], None);
    check(&[1, 2, 3], "1a 2a! 3a 4a!", &[2, 4], None);
}

#[test]
fn a_voter_is_demoted_only_if_the_rest_have_a_quorum() {
    check(&[1, 2, 3], "1a 2a 3a-", &[], Some(&[1]));
    check(&[1, 2, 3], "1a 2a 3a-", &[1], Some(&[2]));
    check(&[1, 2, 3], "1a 2ax 3a 4a", &[2], Some(&[1, 3, 4]));
    check(&[1, 2, 3], "1ax 2a 3a", &[], Some(&[2]));
    // Both remaining candidates are down, so no new set has a responding majority.
    check(&[1, 2, 3], "1a 2a 3a-", &[1, 2], None);
}

#[test]
fn a_demoted_leader_transfers_leadership_first() {
    let next = |leader, voters: &[u64], sketch, down: &[u64]| {
        let rows = rows(sketch);
        let all: Vec<u64> = rows.iter().map(|row| row.id.0).collect();
        let up = |node| !down.contains(&node);
        next_step((leader, &members(&[voters], &all)), &rows, up, up)
    };
    assert_eq!(next(1, &[1, 2, 3], "1ax 2a 3a 4a", &[]), Some(Step::Transfer([2, 3].into())));
    assert_eq!(next(1, &[1, 2, 3], "1ax 2a 3a 4a", &[2]), Some(Step::Transfer([3].into())));
    // The successor must become a voter before it can be elected.
    let both = Step::Change(Change::ReplaceAllVoters([1, 2].into()));
    assert_eq!(next(1, &[1], "1a- 2a", &[]), Some(both));
    assert_eq!(next(1, &[1, 2], "1a- 2a", &[]), Some(Step::Transfer([2].into())));
    let one = Step::Change(Change::ReplaceAllVoters([2].into()));
    assert_eq!(next(2, &[1, 2], "1a- 2a", &[]), Some(one));
}

#[test]
fn nodes_come_and_move_and_go_one_change_at_a_time() {
    let rows = rows("1a 2a 3ax 4a");
    let mut known: BTreeMap<u64, String> = (1..=3).map(|id| (id, format!("node-{id}"))).collect();
    let change = |known: &BTreeMap<u64, String>| {
        let members = Members::new(vec![[1].into()], known.clone());
        match next_step((1, &members), &rows, |_| true, |_| false) {
            Some(Step::Change(change)) => Some(change),
            _ => None,
        }
    };
    let new = BTreeMap::from([(4, "node-4".to_owned())]);
    assert_eq!(change(&known), Some(Change::AddNodes(new)));
    known.insert(4, "elsewhere".to_owned());
    let moved = BTreeMap::from([(4, "node-4".to_owned())]);
    assert_eq!(change(&known), Some(Change::SetNodes(moved)));
    known.insert(4, "node-4".to_owned());
    assert_eq!(change(&known), Some(Change::RemoveNodes([3].into())));
    known.remove(&3);
    assert_eq!(change(&known), None);
}

#[test]
fn a_change_that_was_left_half_done_is_finished() {
    let rows = rows("1a 2a 3a");
    let joint = members(&[&[1], &[1, 2, 3]], &[1, 2, 3]);
    let wanted = Some(Step::Change(Change::ReplaceAllVoters([1, 2, 3].into())));
    assert_eq!(next_step((1, &joint), &rows, |_| true, |_| true), wanted);
}

fn sketches() -> impl Strategy<Value = Vec<(Node, bool, bool)>> {
    let desired_role = any::<u8>().prop_map(|draw| match draw {
        0..180 => DesiredRole::MayVote,
        180..220 => DesiredRole::Learns,
        _ => DesiredRole::Removed,
    });
    let node = (Just(()), desired_role, any::<bool>(), 0u8..3, any::<bool>(), any::<bool>());
    proptest::collection::vec(node, 1..12).prop_map(|nodes| {
        let number = |(id, ((), desired_role, is_out, zone, up, votes))| {
            let zone = char::from(b'a' + zone).to_string();
            (row(id, &zone, desired_role, is_out), up, votes)
        };
        (1..).zip(nodes).map(number).collect()
    })
}

proptest! {
    #[test]
    fn three_zones_keep_a_quorum_without_any_one(
        zones in proptest::collection::vec(b'a'..b'f', 3..14), votes: BTreeSet<u64>,
    ) {
        let in_zone = |(id, zone): (u64, &u8)| {
            row(id, &char::from(*zone).to_string(), DesiredRole::MayVote, false)
        };
        let rows: Vec<Node> = (1..).zip(&zones).map(in_zone).collect();
        let votes = votes.into_iter().map(|id| id % 14).collect();
        let chosen = choose_voters(&rows, &votes, |_| true, |_| true);
        let zones: BTreeSet<&String> = rows.iter().map(|row| &row.zone).collect();
        for zone in zones.iter().filter(|_| zones.len() >= 3) {
            let left = rows.iter().filter(|row| row.zone != **zone && chosen.contains(&row.id.0));
            prop_assert!(left.count() * 2 > chosen.len(), "{:?} without {}", chosen, zone);
        }
    }

    /// For any node table the membership converges, and each new set has a responding majority.
    #[test]
    fn changes_converge_on_responsive_voters(nodes in sketches()) {
        let mut rows: Vec<Node> = nodes.iter().map(|(row, ..)| row.clone()).collect();
        let mut leader = 1;
        rows[0].is_out = false;
        let mut up: BTreeSet<u64> =
            nodes.iter().filter(|(_, up, _)| *up).map(|(row, ..)| row.id.0).collect();
        up.insert(leader);
        let all: BTreeMap<u64, String> =
            rows.iter().map(|row| (row.id.0, row.address.clone())).collect();
        let mut votes: BTreeSet<u64> =
            nodes.iter().filter(|(.., votes)| *votes).map(|(row, ..)| row.id.0).collect();
        votes.insert(leader);
        let mut members = Members::new(vec![votes], all);
        for step in 0.. {
            prop_assert!(step < 8, "the membership converges");
            let is_up = |node| up.contains(&node);
            let next = match next_step((leader, &members), &rows, is_up, is_up) {
                Some(Step::Change(change)) => Some(change),
                Some(Step::Transfer(voters)) => {
                    let first = voters.first().copied();
                    let votes = first.is_some_and(|id| members.voter_ids().any(|v| v == id));
                    prop_assert!(votes && !voters.contains(&leader) && voters.is_subset(&up));
                    leader = first.unwrap_or(leader);
                    continue;
                }
                None => None,
            };
            match next {
                Some(ChangeMembers::ReplaceAllVoters(voters)) => {
                    prop_assert!(voters.contains(&leader), "no leader takes its own vote");
                    // The set is even while a demoted leader adds its successor.
                    let is_odd = voters.len() % 2 == 1;
                    let role = rows[leader as usize - 1].desired_role;
                    prop_assert!(is_odd || role != DesiredRole::MayVote);
                    prop_assert!(voters.len() <= VOTERS_MAX + usize::from(!is_odd));
                    prop_assert!(voters.intersection(&up).count() * 2 > voters.len());
                    let nodes = members.nodes().map(|(id, at)| (*id, at.clone()));
                    let nodes: BTreeMap<u64, String> = nodes.collect();
                    members = Members::new(vec![voters], nodes);
                }
                Some(ChangeMembers::RemoveNodes(gone)) => {
                    let nodes = members.nodes().filter(|(id, _)| !gone.contains(id));
                    let nodes = nodes.map(|(id, at)| (*id, at.clone()));
                    let nodes: BTreeMap<u64, String> = nodes.collect();
                    members = Members::new(members.get_joint_config().clone(), nodes);
                }
                Some(other) => prop_assert!(false, "{:?}", other),
                None => break,
            }
        }
    }
}
