//! Nodes that are slow, and nodes that are gone.

use futures_util::future::join_all;
use node_base::{Duration, NodeId};
use simulator_world::{DiskFaults, NetFaults};

use super::{Cluster, noise};
use crate::PutError;
use crate::tests::simulate;

/// Each is longer than the limit of a call on an idle cluster.
const DELAYS: [Duration; 2] = [Duration::from_secs(4), Duration::from_secs(8)];

#[test]
fn writes_and_reads_wait_for_a_slow_cluster() {
    for delay in DELAYS {
        simulate(1, async |sim| {
            let cluster = Cluster::start(&sim, 3, 1).await;
            let slow = NetFaults { delay_min: delay, delay_max: delay, ..NetFaults::default() };
            sim.set_net_faults(slow);
            let len = |n: u64| [5_000, 300_000][n as usize % 2];
            let keys = join_all((0..6).map(|n| cluster.put(1 + n % 3, n, len(n)))).await;
            for (n, key) in (0..).zip(keys) {
                let plain = cluster.get(1 + (n + 1) % 3, key).await.expect("the nodes respond");
                assert_eq!(plain, noise(n, len(n)));
            }
        });
    }
}

#[test]
fn nodes_that_are_known_to_be_slow_get_their_shards() {
    simulate(2, async |sim| {
        let cluster = Cluster::start(&sim, 3, 1).await;
        let delay = DELAYS[0];
        sim.set_net_faults(NetFaults {
            delay_min: delay,
            delay_max: delay,
            ..NetFaults::default()
        });
        cluster.put(1, 0, 100_000).await;
        sim.sleep(Duration::from_secs(10)).await;
        let failed_calls = cluster.store(1).stats().failed_calls;
        for n in 1..5 {
            let key = cluster.put(1, n, 100_000).await;
            cluster.assert_home(key, 3).await;
        }
        assert_eq!(cluster.store(1).stats().failed_calls, failed_calls);
    });
}

#[test]
fn a_write_outlasts_a_pause_of_all_other_nodes() {
    simulate(3, async |sim| {
        let cluster = Cluster::start(&sim, 3, 1).await;
        let others = [NodeId(2), NodeId(3)];
        others.iter().for_each(|node| sim.pause(*node));
        let resume = async {
            sim.sleep(Duration::from_secs(20)).await;
            others.iter().for_each(|node| sim.resume(*node));
        };
        let (key, ()) = tokio::join!(cluster.put(1, 1, 300_000), resume);
        sim.sleep(Duration::from_secs(30)).await;
        cluster.settle().await;
        cluster.assert_home(key, 3).await;
    });
}

#[test]
fn a_hanging_drive_is_passed_over_and_missing_nodes_refuse_the_write() {
    simulate(4, async |sim| {
        let mut cluster = Cluster::start(&sim, 3, 1).await;
        let hanging = DiskFaults { slow: Duration::from_secs(100_000), ..DiskFaults::default() };
        sim.set_disk_faults(NodeId(3), hanging);
        let started = sim.elapsed();
        cluster.put(1, 1, 300_000).await;
        assert!(sim.elapsed() - started < Duration::from_secs(4), "in simulated time");
        cluster.stop(NodeId(2));
        let refused = cluster.try_put(1, 2, 300_000).await;
        assert!(matches!(refused, Err(PutError::NotDurable { durable: 1 })), "{refused:?}");
    });
}
