//! Nodes of different versions, as people and operators meet them.

use node_base::{LEVELS, Levels, Misfit, NodeId};
use raft::JoinError;
use raft_meta::Refusal;
use raft_meta::outcome::JoinRefusal;

use super::{Cluster, NEXT, long, run, start_knowing};
use crate::StartError;

/// What an administrator is told of the cluster's level, and of a node's.
async fn told(cluster: &Cluster, by: usize, node: usize) -> (String, String) {
    let number = |json: &str| {
        let at = json.find("\"level\":").expect("a level is told") + "\"level\":".len();
        json[at..].chars().take_while(char::is_ascii_digit).collect::<String>()
    };
    let status = cluster.ask(by, "GET", "/cluster/status", "").await;
    let path = format!("/cluster/nodes?limit=1&offset={}", node - 1);
    (number(&status), number(&cluster.ask(by, "GET", &path, "").await))
}

#[test]
fn nodes_are_upgraded_in_any_order_while_they_serve_and_none_goes_back_then() {
    for order in [[1, 2, 3], [3, 1, 2]] {
        run(9, async |sim| {
            let mut cluster = Cluster::of(sim.clone(), 3).await;
            cluster.voters(&[1, 2, 3]).await;
            let share = cluster.share(1).await;
            let (old, new) = (LEVELS.newest.to_string(), NEXT.newest.to_string());
            for number in order {
                assert_eq!(told(&cluster, 1, number).await, (old.clone(), old.clone()));
                cluster.restart_knowing(number, NEXT).await.expect("it was of the cluster");
                assert_eq!(told(&cluster, number, number).await.1, new);
                let content = long(100_000, number as u32);
                let file = cluster.upload(number, &share, &format!("f{number}"), &content).await;
                for reader in 1..=3 {
                    assert!(cluster.content(reader, &file).await == content);
                }
            }
            assert_eq!(told(&cluster, 2, 2).await, (new.clone(), new));
            let helps = format!("the data is at feature level {}", NEXT.newest);
            let back = cluster.restart_knowing(2, LEVELS).await.expect_err("it cannot go back");
            assert!(back.to_string().contains(&helps), "{back}");
            cluster.restart_knowing(2, NEXT).await.expect("nothing was harmed");
            let join = cluster.invitation().await;
            let joined = start_knowing(&sim, 4, Some(join.clone()), LEVELS).await.err();
            let misfit = Misfit::TooOld { level: NEXT.newest, newest: LEVELS.newest };
            match joined {
                Some(StartError::Join(JoinError::Refused(why))) => {
                    assert_eq!(why, JoinRefusal::Misfit(misfit));
                }
                other => panic!("it is too old: {other:?}"),
            }
            sim.crash(NodeId(4));
            start_knowing(&sim, 4, Some(join), NEXT).await.expect("the token was not used up");
        });
    }
}

#[test]
fn a_version_that_left_out_the_one_between_is_refused_until_the_others_know_its_level() {
    run(10, async |sim| {
        let mut cluster = Cluster::of(sim, 2).await;
        let far = Levels { oldest: NEXT.newest, newest: NEXT.newest + 1 };
        let refused = cluster.restart_knowing(2, far).await.expect_err("node 1 is of level 1");
        let misfit = Misfit::TooNew { level: LEVELS.newest, oldest: NEXT.newest };
        assert!(
            matches!(&refused, StartError::Refused(Refusal::Misfit(why)) if *why == misfit),
            "{refused:?}"
        );
        for number in [2, 1] {
            cluster.restart_knowing(number, NEXT).await.expect("it knows the level");
        }
        for number in [1, 2] {
            cluster.restart_knowing(number, far).await.expect("all know its first level");
        }
    });
}
