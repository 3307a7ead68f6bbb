//! Which starts of a cluster make Nextcloud clients merge.

use futures_util::future::join_all;
use node_base::LEVELS;
use raft_meta::query::restore;

use super::{Cluster, on, run, start_at_levels};

impl Cluster {
    /// Starts all nodes at the same time, after a power loss if they are running.
    pub(super) async fn restart_all(&mut self) {
        let numbers = 1..=self.nodes.len();
        numbers.clone().for_each(|number| self.crash(number));
        let starts = numbers.map(|number| start_at_levels(&self.sim, number as u64, None, LEVELS));
        self.nodes = join_all(starts).await.into_iter().map(|node| Some(node.unwrap())).collect();
    }

    async fn history_salt(&self) -> Option<u64> {
        let (world, node) = self.node(1);
        let ops = node.ops().clone();
        on(world, async move { ops.read_linearizable(restore::history_salt).await }).await.unwrap()
    }
}

#[test]
fn only_a_crash_of_the_whole_cluster_changes_the_fingerprint() {
    run(70, async |sim| {
        let mut cluster = Cluster::of(sim, 3).await;
        cluster.wait_for_voters(&[1, 2, 3]).await;
        let before = cluster.history_salt().await;
        for number in 1..=3 {
            cluster.restart(number).await;
        }
        assert_eq!(cluster.history_salt().await, before);
        cluster.restart_all().await;
        assert_ne!(cluster.history_salt().await, before);
        let health = cluster.fetch(1, "GET", "/cluster/health", "").await;
        assert!(!health.contains("rolled_back"), "{health}");
    });
}

#[test]
fn the_audit_log_shows_a_crash_but_no_stop_that_has_lost_nothing() {
    run(71, async |sim| {
        let mut cluster = Cluster::of(sim, 3).await;
        cluster.wait_for_voters(&[1, 2, 3]).await;
        // The last node stops without a quorum.
        for slot in &mut cluster.nodes {
            let (world, node) = slot.take().unwrap();
            on(&world, node.stop()).await.unwrap();
        }
        cluster.restart_all().await;
        let path = "/enterprise/audit/events?action=audit.interrupted";
        for number in 1..=3 {
            let events = cluster.fetch(number, "GET", path, "").await;
            assert!(events.contains(r#""total":0"#), "{events}");
        }
        cluster.crash(2);
        cluster.nodes[1] = Some(start_at_levels(&cluster.sim, 2, None, LEVELS).await.unwrap());
        let events = cluster.fetch(2, "GET", path, "").await;
        assert!(events.contains(r#""total":1"#) && events.contains(r#""node_id":"2""#), "{events}");
        cluster.crash(3);
        cluster.fetch(2, "POST", "/cluster/nodes/3/drain", "").await;
        let events = cluster.fetch(2, "GET", path, "").await;
        assert!(events.contains(r#""total":2"#) && events.contains(r#""node_id":"3""#), "{events}");
    });
}
