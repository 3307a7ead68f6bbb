//! P9: reads, writes, repair and reports beside drives that are full, hang or are drained.

use std::path::Path;

use node_base::{Duration, NodeId};
use simulator_world::DiskFaults;

use super::{Cluster, noise};
use crate::drive::deadline::{DEADLINE, HUNG_AFTER};
use crate::tests::simulate;
use crate::{ChunkKey, DriveCondition, GetError, Reencoding};

const LEN: usize = 100_000;

fn full() -> DiskFaults {
    DiskFaults { capacity: Some(1), ..DiskFaults::default() }
}

impl Cluster {
    fn set_faults(&self, node: u64, drive: usize, faults: DiskFaults) {
        let folder = format!("/drive-{drive}");
        self.sim.set_disk_faults_below(NodeId(node), Path::new(&folder), faults).unwrap();
    }

    async fn put_some(&self) -> Vec<ChunkKey> {
        let mut keys = Vec::new();
        for n in 0..12 {
            keys.push(self.put(1, n, LEN).await);
        }
        keys
    }

    async fn scan_all(&self) {
        for _ in 0..4 {
            for node in self.nodes.keys() {
                self.repair_scan(node.0).await;
            }
        }
    }

    async fn assert_survives_each_loss(&mut self, keys: &[ChunkKey]) {
        for lost in self.nodes.keys().copied().collect::<Vec<_>>() {
            self.stop(lost);
            let reader = self.nodes.keys().next().unwrap().0;
            for key in keys {
                let read = self.get(reader, *key).await;
                assert!(read.is_ok_and(|it| it == noise(key.generation.0, LEN)), "without {lost}");
            }
            self.open(lost).await;
        }
    }

    /// Returns the lowest tolerance among the weak chunks, if there are any.
    async fn weakest(&self, down: &'static [NodeId]) -> Option<Option<usize>> {
        let reports = self.on(1, |store| async move { store.reports(down).await }).await;
        reports.values().flat_map(|it| it.redundancy.chunks()).map(|(_, it)| it).min()
    }
}

#[test]
fn a_write_beside_a_full_node_survives_any_loss_and_returns_to_its_profile() {
    simulate(1, async |sim| {
        let mut cluster = Cluster::start(&sim, 3, 1).await;
        cluster.set_faults(3, 0, full());
        let keys = cluster.put_some().await;
        cluster.scan_all().await;
        assert_eq!(cluster.store(3).drive_reports()[0].condition, DriveCondition::Full);
        cluster.assert_survives_each_loss(&keys).await;
        cluster.set_faults(3, 0, DiskFaults::default());
        cluster.repair_all().await;
        for key in keys {
            cluster.assert_placed(key, 3).await;
        }
    });
}

#[test]
fn repair_keeps_the_redundancy_of_a_write_while_a_node_is_down_and_then_out() {
    for drives in [1, 2] {
        simulate(2, async |sim| {
            let mut cluster = Cluster::start(&sim, 3, drives).await;
            cluster.stop(NodeId(3));
            let keys = cluster.put_some().await;
            cluster.scan_all().await;
            cluster.assert_survives_each_loss(&keys).await;
            cluster.commit_layout(|_| {});
            cluster.repair_all().await;
            cluster.assert_survives_each_loss(&keys).await;
        });
    }
}

#[test]
fn a_drain_to_two_nodes_keeps_the_redundancy() {
    simulate(3, async |sim| {
        let mut cluster = Cluster::start(&sim, 3, 1).await;
        let keys = cluster.put_some().await;
        cluster.commit_layout(|layout| layout.drives.retain(|drive| drive.node != NodeId(3)));
        cluster.repair_all().await;
        cluster.stop(NodeId(3));
        cluster.assert_survives_each_loss(&keys).await;
    });
}

#[test]
fn a_single_node_with_a_full_drive_survives_the_loss_of_another() {
    simulate(4, async |sim| {
        let cluster = Cluster::start(&sim, 1, 3).await;
        cluster.set_faults(1, 2, full());
        let keys = cluster.put_some().await;
        cluster.set_faults(1, 0, DiskFaults { read_error: 1.0, ..DiskFaults::default() });
        for key in keys {
            assert!(cluster.get(1, key).await.is_ok());
        }
    });
}

#[test]
fn a_report_counts_two_shards_on_one_node_as_one_failure() {
    simulate(5, async |sim| {
        let cluster = Cluster::start(&sim, 5, 1).await;
        cluster.set_faults(5, 0, full());
        cluster.put_some().await;
        assert_eq!(cluster.weakest(&[]).await, Some(Some(1)));
        assert_eq!(cluster.weakest(&[NodeId(2), NodeId(3)]).await, Some(None));
        cluster.set_faults(5, 0, DiskFaults::default());
        cluster.repair_all().await;
        assert_eq!(cluster.weakest(&[]).await, None);
    });
}

#[test]
fn a_report_shows_the_unfinished_content_check_of_a_peer() {
    simulate(10, async |sim| {
        let cluster = Cluster::start(&sim, 2, 1).await;
        let peer = cluster.store(2);
        peer.require_content_checks();
        let check = peer.due_content_check().unwrap();
        for is_due in [true, false] {
            let reports = cluster.on(1, |store| async move { store.reports(&[]).await }).await;
            assert_eq!(reports[&NodeId(2)].has_unchecked_content, is_due);
            peer.finish_content_check(check);
        }
    });
}

#[test]
fn a_drain_uses_the_other_drive_of_a_node_with_a_full_one() {
    simulate(6, async |sim| {
        let mut cluster = Cluster::start(&sim, 4, 2).await;
        cluster.commit_layout(|layout| {
            layout.profile = Some(node_base::Profile { data: 2, parity: 1 })
        });
        cluster.set_faults(2, 1, full());
        let keys = cluster.put_some().await;
        cluster.commit_layout(|layout| layout.drives.retain(|drive| drive.node != NodeId(4)));
        cluster.scan_all().await;
        assert!(cluster.store(4).stats().drives.iter().all(|drive| drive.shards == 0));
        for node in 1..=4 {
            assert_eq!(cluster.store(node).stats().settled, Some(cluster.layout.epoch), "{node}");
        }
        cluster.stop(NodeId(4));
        cluster.assert_survives_each_loss(&keys).await;
    });
}

#[test]
fn a_hung_drive_is_reported_and_holds_up_no_write() {
    for (nodes, drives, frozen) in [(1, 3, 1), (3, 2, 1), (3, 2, 2)] {
        simulate(7, async |sim| {
            let cluster = Cluster::start(&sim, nodes, drives).await;
            let hung = || {
                let drives = cluster.store(frozen).drive_reports();
                drives.iter().filter(|it| it.condition == DriveCondition::Hung).count()
            };
            cluster.set_faults(frozen, 1, DiskFaults { is_frozen: true, ..DiskFaults::default() });
            let keys = cluster.put_some().await;
            sim.sleep(Duration::from_secs(100)).await;
            assert_eq!(hung(), 1);
            cluster.set_faults(frozen, 1, DiskFaults::default());
            sim.sleep(Duration::from_secs(10)).await;
            assert_eq!(hung(), 0);
            cluster.repair_all().await;
            for key in keys {
                cluster.assert_placed(key, 3).await;
            }
        });
    }
}

/// A simulated read cannot block, so the test registers one that does not end.
#[test]
fn reads_avoid_a_stalled_drive_and_never_count_its_shards_as_lost() {
    for (nodes, drives, stalled, is_readable) in
        [(1, 1, 1, false), (1, 3, 1, true), (3, 1, 1, true), (3, 1, 2, false)]
    {
        simulate(9, async |sim| {
            let cluster = Cluster::start(&sim, nodes, drives).await;
            let keys = cluster.put_some().await;
            cluster.repair_all().await;
            let stores: Vec<_> = (1..=stalled).map(|node| cluster.store(node)).collect();
            let reads: Vec<_> = stores.iter().map(|it| it.0.drives[0].begin_read()).collect();
            let endless = std::future::pending::<()>();
            assert_eq!(stores[0].0.unless_stalled(&[], HUNG_AFTER, endless).await, Err(0));
            assert_eq!(stores[0].stats().drives[0].condition, DriveCondition::Hung);
            assert!(cluster.get(1, keys[0]).await.is_ok(), "a needed drive has until the deadline");
            sim.sleep(DEADLINE).await;
            for node in 1..=nodes {
                let wanted = keys.clone();
                let read = cluster.on(node, |store| async move { store.get_many(wanted).await });
                let results = read.await;
                assert_eq!(results.len(), keys.len());
                for (n, result) in (0..).zip(results) {
                    match result {
                        Ok(content) => assert!(is_readable && content == noise(n, LEN)),
                        Err(GetError::Unresponsive { .. }) => assert!(!is_readable),
                        Err(error) => panic!("{error}"),
                    }
                }
            }
            drop(reads);
            assert!(cluster.get(1, keys[0]).await.is_ok());
            assert_eq!(stores[0].stats().drives[0].corrupt_shards, 0);
        });
    }
}

#[test]
fn repair_and_scrub_skip_a_stalled_drive_and_report_it() {
    simulate(9, async |sim| {
        let cluster = Cluster::start(&sim, 1, 3).await;
        cluster.put_some().await;
        cluster.repair_all().await;
        let scrub = |store: crate::Store| async move {
            store.begin_scrub().await;
            let status = store.continue_scrub().await;
            assert_eq!((status.left_bytes, status.report.lost_chunks), (0, 0));
            assert_eq!(store.scrub_all().await.has_skipped_drive, status.report.has_skipped_drive);
            status.report
        };
        let store = cluster.store(1);
        let read = store.0.drives[0].begin_read();
        let endless = std::future::pending::<()>();
        assert_eq!(store.0.unless_stalled(&[], DEADLINE, endless).await, Err(0));
        let scan = cluster.repair_scan(1).await;
        assert_eq!((scan.postponed_chunks, scan.lost_chunks), (12, 0));
        let partial = cluster.on(1, scrub).await;
        assert!(partial.has_skipped_drive && partial.read_bytes > 0);
        assert_eq!(store.stats().drives[0].corrupt_shards, 0);
        drop(read);
        let complete = cluster.on(1, scrub).await;
        assert!(!complete.has_skipped_drive && complete.read_bytes > partial.read_bytes);
        assert_eq!(cluster.repair_scan(1).await.postponed_chunks, 0);
    });
}

/// Nothing looks at the drive during the sleep, as in a paused process.
#[test]
fn a_read_that_spans_a_pause_stalls_no_drive() {
    simulate(9, async |sim| {
        let cluster = Cluster::start(&sim, 1, 1).await;
        let (key, store) = (cluster.put(1, 1, LEN).await, cluster.store(1));
        let _read = store.0.drives[0].begin_read();
        sim.sleep(2 * DEADLINE).await;
        assert_ne!(store.stats().drives[0].condition, DriveCondition::Hung);
        assert!(cluster.get(1, key).await.is_ok());
    });
}

#[test]
fn shards_that_re_encoding_replaces_move_only_if_it_stops() {
    simulate(8, async |sim| {
        let mut cluster = Cluster::start(&sim, 3, 1).await;
        cluster.put_some().await;
        let set_idle = |cluster: &Cluster| {
            let state = Reencoding::Idle(cluster.layout.profile());
            cluster.nodes.values().for_each(|(_, store)| store.set_reencoding(state));
        };
        set_idle(&cluster);
        cluster.open(NodeId(4)).await;
        cluster.commit_layout(|_| {});
        cluster.scan_all().await;
        assert_eq!(cluster.store(4).stats().drives[0].shards, 0);
        set_idle(&cluster);
        cluster.repair_all().await;
        assert!(cluster.store(4).stats().drives[0].shards > 0);
    });
}
