//! Upgrades between feature levels.

use futures_util::future::join_all;
use node_base::{Duration, IncompatibleVersion, LEVELS, Levels, NodeId, SERVING_LEVEL};
use raft::JoinError;
use raft_meta::Refusal;
use raft_meta::outcome::JoinRefusal;

use super::recoveries::recover_in;
use super::{Cluster, NEXT, begin_start, noise, run, start, start_at_levels};
use crate::StartError;

/// The levels of the last release from which there is no rolling upgrade.
const OLD: Levels = Levels { newest: SERVING_LEVEL - 1, ..LEVELS };

/// Returns the levels of the cluster and of `node`, as the API of node `by` reports them.
async fn levels(cluster: &Cluster, by: usize, node: usize) -> (String, String) {
    let number = |json: &str| {
        let at = json.find("\"level\":").unwrap() + "\"level\":".len();
        json[at..].chars().take_while(char::is_ascii_digit).collect::<String>()
    };
    let status = cluster.fetch(by, "GET", "/cluster/status", "").await;
    let path = format!("/cluster/nodes?limit=1&offset={}", node - 1);
    (number(&status), number(&cluster.fetch(by, "GET", &path, "").await))
}

#[test]
fn nodes_upgrade_in_any_order_while_serving_and_cannot_downgrade() {
    for order in [[1, 2, 3], [3, 1, 2]] {
        run(9, async |sim| {
            let mut cluster = Cluster::of(sim.clone(), 3).await;
            cluster.wait_for_voters(&[1, 2, 3]).await;
            let share = cluster.share(1).await;
            let (old, new) = (LEVELS.newest.to_string(), NEXT.newest.to_string());
            for number in order {
                assert_eq!(levels(&cluster, 1, number).await, (old.clone(), old.clone()));
                cluster.restart_at_levels(number, NEXT).await.expect("a member restarts");
                assert_eq!(levels(&cluster, number, number).await.1, new);
                let content = noise(100_000, number as u32);
                let file = cluster.upload(number, &share, &format!("f{number}"), &content).await;
                for reader in 1..=3 {
                    assert!(cluster.content(reader, &file).await == content);
                }
            }
            assert_eq!(levels(&cluster, 2, 2).await, (new.clone(), new));
            let message = format!("the data is at feature level {}", NEXT.newest);
            let back = cluster.restart_at_levels(2, LEVELS).await.expect_err("it cannot go back");
            assert!(back.to_string().contains(&message), "{back}");
            cluster.restart_at_levels(2, NEXT).await.expect("nothing was harmed");
            let join = cluster.join_settings().await;
            let joined = start_at_levels(&sim, 4, Some(join.clone()), LEVELS).await.err();
            let expected =
                IncompatibleVersion::TooOld { level: NEXT.newest, newest: LEVELS.newest };
            match joined {
                Some(StartError::Join(JoinError::Refused(why))) => {
                    assert_eq!(why, JoinRefusal::IncompatibleVersion(expected));
                }
                other => panic!("it is too old: {other:?}"),
            }
            sim.crash(NodeId(4));
            start_at_levels(&sim, 4, Some(join), NEXT).await.expect("the token was not used up");
        });
    }
}

#[test]
fn skipping_a_version_is_refused_until_the_cluster_reaches_its_oldest_level() {
    run(10, async |sim| {
        let mut cluster = Cluster::of(sim, 2).await;
        let far = Levels { oldest: NEXT.newest, newest: NEXT.newest + 1 };
        let refused = cluster.restart_at_levels(2, far).await.expect_err("node 1 is of level 1");
        let expected = IncompatibleVersion::TooNew { level: LEVELS.newest, oldest: NEXT.newest };
        assert!(
            matches!(&refused, StartError::Refused(Refusal::IncompatibleVersion(why))
                if *why == expected),
            "{refused:?}"
        );
        for number in [2, 1] {
            cluster.restart_at_levels(number, NEXT).await.expect("a supported level");
        }
        for number in [1, 2] {
            cluster.restart_at_levels(number, far).await.expect("all know its first level");
        }
    });
}

/// Returns three voters of the old release, and a share.
async fn old_cluster(sim: &simulator_world::Sim) -> (Cluster, String) {
    let cluster = Cluster::at_levels(sim.clone(), 3, OLD).await;
    cluster.wait_for_voters(&[1, 2, 3]).await;
    let share = cluster.share(1).await;
    assert_eq!(levels(&cluster, 1, 1).await.0, OLD.newest.to_string());
    (cluster, share)
}

/// Reads without waiting, because a node that has started must already be at the new level.
async fn assert_upgraded(cluster: &Cluster, number: usize) {
    let (world, node) = cluster.node(number);
    let ops = node.ops().clone();
    let read = async move { ops.read_local(raft_meta::query::level::active).await };
    assert_eq!(super::on(world, read).await.unwrap(), LEVELS.newest);
}

#[test]
fn old_data_is_upgraded_without_a_lost_node_which_cannot_return_with_its_old_version() {
    run(11, async |sim| {
        let (mut cluster, share) = old_cluster(&sim).await;
        let content = noise(100_000, 1);
        let file = cluster.upload(1, &share, "old", &content).await;
        sim.sleep(Duration::from_secs(1)).await;
        (1..=3).for_each(|number| cluster.crash(number));

        let started = join_all([1, 2].map(|node| start(&sim, node, None))).await;
        for (slot, node) in cluster.nodes.iter_mut().zip(started) {
            *slot = Some(node.expect("two of three voters suffice"));
        }
        for number in [1, 2] {
            assert_upgraded(&cluster, number).await;
            assert!(cluster.content(number, &file).await == content);
        }

        let refused = cluster.restart_at_levels(3, OLD).await.expect_err("it is too old");
        assert!(refused.to_string().contains("install a newer version"), "{refused}");
        cluster.restart(3).await;
        assert!(cluster.content(3, &file).await == content);
    });
}

#[test]
fn an_upgraded_node_waits_while_an_old_one_runs() {
    run(12, async |sim| {
        let (mut cluster, share) = old_cluster(&sim).await;
        cluster.crash(1);
        let (world, mut first) = begin_start(&sim, 1, None, LEVELS);
        tokio::select! {
            biased;
            _ = &mut first => panic!("the node started beside old ones"),
            () = sim.sleep(Duration::from_secs(10)) => {}
        }
        assert_eq!(
            levels(&cluster, 2, 1).await,
            (OLD.newest.to_string(), LEVELS.newest.to_string())
        );
        let file = cluster.upload(2, &share, "meanwhile", "content").await;

        cluster.crash(3);
        cluster.restart(2).await;
        cluster.nodes[0] = Some((world, first.await.expect("the node is up").unwrap()));
        cluster.restart(3).await;
        assert_upgraded(&cluster, 1).await;
        assert_eq!(cluster.content(1, &file).await, "content");
    });
}

#[test]
fn old_data_is_upgraded_after_a_recovery_from_a_lost_quorum() {
    run(13, async |sim| {
        let (mut cluster, share) = old_cluster(&sim).await;
        sim.sleep(Duration::from_secs(1)).await;
        (1..=3).for_each(|number| cluster.crash(number));
        recover_in(&sim.world(NodeId(1)), false).await.unwrap();
        cluster.restart(1).await;
        assert_upgraded(&cluster, 1).await;
        let file = cluster.upload(1, &share, "new", "content").await;
        assert_eq!(cluster.content(1, &file).await, "content");
    });
}
