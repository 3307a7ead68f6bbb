//! Clusters with zones: what survives the loss of one, and what the status says about it (P9).

use axum::body::Body;
use axum::http::{Request, header};
use node_base::{Duration, LEVELS};
use simulator_world::Sim;

use super::{Cluster, begin_start_with, noise, on, run, send, settings};
use crate::{ChunkSettings, JoinSettings, Settings};

const ANY_ZONE_MAY_FAIL: &str = r#""tolerated_zone_failures":1"#;
/// Large enough to be striped after compression.
const STRIPED_BYTES: usize = 160_000;
const ONE_CHUNK_BYTES: usize = 5_000;

struct Zoned {
    cluster: Cluster,
    zones: &'static str,
    share: String,
    /// Each file's id and content.
    files: Vec<(String, String)>,
}

impl Zoned {
    /// `zones` has a letter for each node.
    async fn form(sim: &Sim, zones: &'static str) -> Self {
        let cluster = Cluster::of(sim.clone(), 1).await;
        let share = cluster.share(1).await;
        let mut zoned = Self { cluster, zones, share, files: Vec::new() };
        zoned.cluster.crash(1);
        zoned.start(&[1], None).await;
        for number in 2..=zones.len() {
            let join = zoned.cluster.join_settings().await;
            zoned.cluster.nodes.push(None);
            zoned.start(&[number], Some(join)).await;
        }
        zoned.cluster.until("/cluster/health", r#""is_settled":true"#).await;
        zoned
    }

    /// Starts the nodes together, because they may need each other for a quorum.
    async fn start(&mut self, numbers: &[usize], join: Option<JoinSettings>) {
        let begin = |number: &usize| {
            let chunks = ChunkSettings { care_seconds: 2, ..ChunkSettings::default() };
            let zone = self.zones[number - 1..*number].to_owned();
            let mut settings = Settings { zone, chunks, ..settings(join.clone()) };
            settings.raft.out_after_ms = 600_000;
            (*number, begin_start_with(&self.cluster.sim, *number as u64, settings, LEVELS))
        };
        let starts: Vec<_> = numbers.iter().map(begin).collect();
        for (number, (world, start)) in starts {
            self.cluster.nodes[number - 1] = Some((world, start.await.unwrap().unwrap()));
        }
    }

    fn any(&self) -> usize {
        1 + self.cluster.nodes.iter().position(Option::is_some).unwrap()
    }

    fn crash_zone(&mut self, zone: char) -> Vec<usize> {
        let numbers = (1..).zip(self.zones.chars()).filter(|(_, it)| *it == zone);
        let numbers: Vec<usize> = numbers.map(|(number, _)| number).collect();
        numbers.iter().for_each(|number| self.cluster.crash(*number));
        numbers
    }

    async fn upload(&mut self, count: usize, bytes: usize) {
        for _ in 0..count {
            let n = self.files.len() as u32;
            let (name, content) = (n.to_string(), noise(bytes, n));
            let file = self.cluster.upload(self.any(), &self.share, &name, &content).await;
            self.files.push((file, content));
        }
    }

    async fn assert_readable(&self) {
        for (file, content) in &self.files {
            let read = self.cluster.content(self.any(), file);
            let read = self.cluster.node(self.any()).0.within(Duration::from_secs(60), read).await;
            assert!(read.is_ok_and(|it| it == *content), "{}: {file}", self.zones);
        }
    }

    async fn may_stop(&self, selection: &str) -> String {
        let (world, node) = self.cluster.node(self.any());
        let request = Request::post("/cluster/may-stop")
            .header(header::CONTENT_TYPE, "application/json")
            .body(Body::from(selection.to_owned()));
        on(world, send(node.socket_router(), request.unwrap())).await.1
    }

    /// The nodes first count their shards again.
    async fn wait_for_answer(&self, selection: &str, expected: &str) {
        let mut answer = String::new();
        for _ in 0..60 {
            answer = self.may_stop(selection).await;
            if answer.contains(expected) {
                return;
            }
            self.cluster.sim.sleep(Duration::from_secs(1)).await;
        }
        panic!("{selection}: no {expected} in {answer}");
    }
}

#[test]
fn files_from_an_outage_survive_the_loss_of_another_zone() {
    for (zones, lost) in [("abca", 'a'), ("aaabc", 'a'), ("abcab", 'b')] {
        run(71, async |sim| {
            let mut zoned = Zoned::form(&sim, zones).await;
            zoned.cluster.until("/cluster/health", ANY_ZONE_MAY_FAIL).await;
            let away = zoned.crash_zone('c');
            zoned.upload(4, STRIPED_BYTES).await;
            let health = zoned.cluster.fetch(1, "GET", "/cluster/health", "").await;
            assert!(health.contains(r#""tolerated_zone_failures":0"#), "{health}");
            let lost = zoned.crash_zone(lost);
            zoned.start(&away, None).await;
            zoned.assert_readable().await;
            zoned.upload(1, STRIPED_BYTES).await;
            zoned.start(&lost, None).await;
            zoned.cluster.until("/cluster/health", ANY_ZONE_MAY_FAIL).await;
        });
    }
}

#[test]
fn the_rest_of_a_failed_nodes_zone_may_stop_and_no_other_zone() {
    run(72, async |sim| {
        let mut zoned = Zoned::form(&sim, "abcab").await;
        zoned.upload(3, STRIPED_BYTES).await;
        for selection in ["{}", r#"{"zone":"a"}"#, r#"{"zone":"c"}"#, r#"{"nodes":[2,5]}"#] {
            zoned.wait_for_answer(selection, r#""may_stop":true"#).await;
        }
        assert!(zoned.may_stop(r#"{"nodes":[1,2]}"#).await.contains("could become unreadable"));
        assert!(zoned.may_stop(r#"{"zone":"d"}"#).await.contains("No node is in zone d."));
        assert!(zoned.may_stop(r#"{"nodes":[9]}"#).await.contains("There is no node 9."));
        zoned.cluster.crash(4);
        zoned.upload(3, STRIPED_BYTES).await;
        zoned.wait_for_answer(r#"{"zone":"a"}"#, r#""may_stop":true"#).await;
        assert!(zoned.may_stop(r#"{"zone":"b"}"#).await.contains("no quorum"));
        assert!(zoned.may_stop(r#"{"zone":"c"}"#).await.contains("could become unreadable"));
        zoned.crash_zone('a');
        zoned.assert_readable().await;
    });
}

#[test]
fn what_only_one_side_could_store_is_counted_until_it_is_copied() {
    for (zones, message) in [("aa", "on only one node"), ("aab", "in only one zone")] {
        run(73, async |sim| {
            let mut zoned = Zoned::form(&sim, zones).await;
            zoned.upload(2, ONE_CHUNK_BYTES).await;
            zoned.cluster.until("/cluster/health", r#""is_settled":true"#).await;
            zoned.cluster.crash(zones.len());
            let health = zoned.cluster.until("/cluster/health", "is down").await;
            assert!(health.contains(r#""single_copy_chunks":0"#), "{health}");
            zoned.upload(3, ONE_CHUNK_BYTES).await;
            zoned.cluster.until("/cluster/health", &format!("3 chunks stored {message}")).await;
            if zones == "aab" {
                // The zone that is left spreads the copies over its nodes.
                zoned.cluster.crash(2);
                zoned.start(&[3], None).await;
                zoned.assert_readable().await;
                zoned.start(&[2], None).await;
            } else {
                zoned.start(&[2], None).await;
            }
            let health = zoned.cluster.until("/cluster/health", r#""is_settled":true"#).await;
            assert!(health.contains(r#""single_copy_chunks":0"#), "{health}");
        });
    }
}
