use node_base::{Levels, Misfit, NodeId, PermissionSet, Release, sha256};
use raft_schema::caller::Caller;
use raft_schema::command::{ClusterCommand, Command, ItemCommand, ParentRef, Upkeep};
use raft_schema::outcome::{Answer, JoinRefusal, Outcome, Refusal};
use raft_schema::table::acl::Target;
use raft_schema::table::cluster::Seat;
use raft_schema::table::level;

use crate::fixture::Fixture;
use crate::rules::nodes::tests::join;

fn say(fixture: &mut Fixture, node: u64, command: ClusterCommand) -> Outcome {
    fixture.run_as(Caller::Node(NodeId(node)), Command::Cluster(command))
}

fn release(oldest: u32, newest: u32) -> Release {
    Release { version: format!("{newest}.0"), levels: Levels { oldest, newest } }
}

/// Has a node say which levels it knows.
fn state(fixture: &mut Fixture, node: u64, oldest: u32, newest: u32) -> Outcome {
    say(fixture, node, ClusterCommand::StateRelease { release: release(oldest, newest) })
}

fn agreed(fixture: &Fixture) -> u32 {
    level::agreed(&fixture.tables).expect("memory never fails")
}

/// A cluster of nodes that have said nothing yet.
fn cluster(nodes: u64) -> Fixture {
    let mut fixture = Fixture::at_first_level();
    let (address, zone) = ("a:1".to_owned(), "z".to_owned());
    let start = Upkeep::StartNode { node: NodeId(1), address, zone };
    fixture.run_node(Command::Upkeep(start)).expect("the first node");
    (2..=nodes).for_each(|node| join(&mut fixture, node));
    fixture
}

/// Proposes something that needs level 2: a link visitor creates a folder.
fn try_next(fixture: &mut Fixture) -> Outcome {
    let visitor = fixture.visitor(fixture.ann, Target::Share(fixture.share), PermissionSet::ALL);
    let place = ParentRef { share: fixture.share, parent: None };
    let create = ItemCommand::CreateFolder { place, name: "new".to_owned() };
    fixture.run_as(visitor.into(), Command::Item(create)).map(|_| Answer::Done)
}

#[test]
fn the_level_rises_with_the_last_node_in_whatever_order_they_are_upgraded() {
    for order in [[1, 2, 3], [1, 3, 2], [2, 1, 3], [2, 3, 1], [3, 1, 2], [3, 2, 1]] {
        let mut fixture = cluster(3);
        for node in 1..=3 {
            assert_eq!(state(&mut fixture, node, 1, 1), Ok(Answer::Done));
        }
        for node in order {
            let early = Refusal::LevelTooLow { needed: 2, agreed: 1 };
            assert_eq!(try_next(&mut fixture), Err(early), "{order:?} before {node}");
            assert_eq!(state(&mut fixture, node, 1, 2), Ok(Answer::Done));
        }
        assert_eq!((agreed(&fixture), try_next(&mut fixture)), (2, Ok(Answer::Done)), "{order:?}");
    }
}

#[test]
fn a_node_that_says_nothing_knows_the_first_level() {
    let mut fixture = cluster(2);
    assert_eq!(state(&mut fixture, 1, 1, 3), Ok(Answer::Done));
    assert_eq!(agreed(&fixture), 1);
    assert_eq!(state(&mut fixture, 2, 1, 2), Ok(Answer::Done));
    assert_eq!(agreed(&fixture), 2);
}

#[test]
fn an_older_version_is_refused_once_the_level_has_risen_and_may_come_back_before() {
    let mut fixture = cluster(2);
    state(&mut fixture, 1, 1, 2).expect("it knows the level");
    assert_eq!(state(&mut fixture, 1, 1, 1), Ok(Answer::Done), "nothing new was written yet");
    state(&mut fixture, 1, 1, 2).expect("it knows the level");
    state(&mut fixture, 2, 1, 2).expect("it knows the level");
    let refused = Err(Refusal::Misfit(Misfit::TooOld { level: 2, newest: 1 }));
    assert_eq!(state(&mut fixture, 2, 1, 1), refused);
    let kept = level::release(&fixture.tables, NodeId(2)).expect("memory never fails");
    assert_eq!((agreed(&fixture), kept), (2, Some(release(1, 2))));
}

#[test]
fn a_version_that_left_the_level_behind_is_refused_where_others_need_it() {
    let mut fixture = cluster(2);
    let refused = Err(Refusal::Misfit(Misfit::TooNew { level: 1, oldest: 2 }));
    assert_eq!(state(&mut fixture, 2, 2, 3), refused);
    let mut alone = cluster(1);
    state(&mut alone, 1, 1, 1).expect("it knows the level");
    assert_eq!(state(&mut alone, 1, 2, 3), Ok(Answer::Done));
    assert_eq!(agreed(&alone), 3);
}

#[test]
fn the_level_rises_when_the_last_older_node_is_gone() {
    let mut fixture = cluster(3);
    for (node, newest) in [(1, 2), (2, 2), (3, 1)] {
        state(&mut fixture, node, 1, newest).expect("it knows the level");
    }
    let forget = ClusterCommand::ForgetRelease { node: NodeId(3) };
    say(&mut fixture, 1, forget.clone()).expect("it is of the cluster, and stays so");
    assert_eq!(state(&mut fixture, 3, 1, 1), Ok(Answer::Done));
    let remove = ClusterCommand::SetSeat { node: NodeId(3), seat: Seat::Removed };
    say(&mut fixture, 1, remove).expect("others may vote");
    assert_eq!(state(&mut fixture, 2, 1, 2), Ok(Answer::Done));
    assert_eq!(agreed(&fixture), 1, "it may have to agree that it goes");
    say(&mut fixture, 1, forget).expect("it was removed");
    assert_eq!(agreed(&fixture), 2);
    assert_eq!(state(&mut fixture, 3, 1, 2), Err(Refusal::WrongCaller));
}

#[test]
fn who_joins_has_to_know_the_level_and_holds_back_the_next() {
    let mut fixture = cluster(1);
    state(&mut fixture, 1, 1, 2).expect("it knows the level");
    let secret = sha256(b"once");
    let add = ClusterCommand::AddJoinToken { secret, seconds: 60, uses: 1 };
    say(&mut fixture, 1, add).expect("a token");
    let mut enter = |oldest, newest| {
        let (address, zone) = ("b:1".to_owned(), "z".to_owned());
        let release = release(oldest, newest);
        let enter = ClusterCommand::Enter { nonce: 5, secret, wish: None, address, zone, release };
        say(&mut fixture, 1, enter)
    };
    let refused = |misfit| Ok(Answer::Joined(Err(JoinRefusal::Misfit(misfit))));
    assert_eq!(enter(1, 1), refused(Misfit::TooOld { level: 2, newest: 1 }));
    assert_eq!(enter(3, 3), refused(Misfit::TooNew { level: 2, oldest: 3 }));
    assert_eq!(enter(1, 2), Ok(Answer::Joined(Ok(NodeId(2)))), "the token is good yet");
    state(&mut fixture, 1, 1, 3).expect("it knows the level");
    assert_eq!(agreed(&fixture), 2, "the other has not even started");
    state(&mut fixture, 2, 1, 3).expect("it knows the level");
    assert_eq!(agreed(&fixture), 3);
}

#[test]
fn shares_keep_the_webdav_paths_that_they_had_at_level_2() {
    let mut fixture = cluster(1);
    let folders = |fixture: &Fixture| -> Vec<String> {
        let names =
            raft_meta::query::dav::mount_names(&fixture.tables, &fixture.viewer(fixture.ann));
        names.unwrap().into_values().map(|name| name.folder).collect()
    };
    state(&mut fixture, 1, 1, 2).unwrap();
    for name in ["Work", "Team"] {
        fixture.project(fixture.ann, name);
    }
    let before = folders(&fixture);
    assert!(before[0].starts_with("Work (") && before[2] == "Team", "{before:?}");
    fixture.pass(node_base::Duration::from_secs(1));
    state(&mut fixture, 1, 1, 3).unwrap();
    fixture.project(fixture.ann, "Team");
    assert_eq!(folders(&fixture)[..3], before);
}
