//! P9 on real nodes: a node is away during uploads, and then each zone in turn is lost.

use std::fs;

use serde_json::Value;
use tests::{Bench, Client, wait};

use crate::losses::check;

#[derive(Clone, Copy, PartialEq)]
enum Absence {
    Killed,
    Paused,
}

fn tolerated_zones(bench: &Bench) -> Value {
    let ran = bench.any().try_command(&["status", "--json"]);
    let status: Value = serde_json::from_str(&ran.output).unwrap_or_default();
    status["health"]["tolerated_zone_failures"].clone()
}

fn may_stop(bench: &Bench, zone: char) -> Option<i32> {
    bench.any().try_command(&["may-stop", "--zone", &zone.to_string()]).code
}

/// Adds small files, which are copied, and large ones, which are striped.
fn upload(ann: &Client, prefix: &str) {
    let (all, new) = (ann.path("files"), ann.path(&format!("{prefix}/files")));
    for folder in [&all, &new] {
        fs::create_dir_all(folder).expect("writable");
    }
    for (number, size) in [3_000, 300_000].repeat(6).into_iter().enumerate() {
        let name = format!("{prefix}-{number}");
        fs::write(new.join(&name), crate::random_bytes(size)).expect("writable");
        fs::copy(new.join(&name), all.join(&name)).expect("writable");
    }
    ann.run(&["put", "-r", &format!("{prefix}/files"), "Team:/"]);
}

/// The node that was away returns only after the zone is lost, so nothing is repaired in between.
fn lose_each_zone(zones: &str) {
    let home = tempfile::tempdir().expect("a temporary folder");
    let mut bench = Bench::form_in_zones(home.path(), zones);
    let mut ann = Client::new(bench.any(), "ann@example.com");
    ann.json(&["share", "create", "Team"]);
    let rounds = [('a', 'c'), ('b', 'a'), ('c', 'b')];
    for absence in [Absence::Killed, Absence::Paused] {
        for (round, (lost, away)) in rounds.into_iter().enumerate() {
            wait("any zone may fail", || tolerated_zones(&bench) == 1);
            wait("the zone may stop", || may_stop(&bench, lost) == Some(0));
            let away = zones.find(away).expect("each zone has a node");
            match absence {
                Absence::Killed => bench.kill(away),
                Absence::Paused => bench.pause(away),
            }
            ann.turn_to(bench.any());
            upload(&ann, &format!("round{}{round}", absence as u8));
            assert_ne!(tolerated_zones(&bench), 1);
            assert_eq!(may_stop(&bench, lost), Some(6));

            let lost: Vec<usize> = zones.match_indices(lost).map(|(at, _)| at).collect();
            lost.iter().for_each(|at| bench.kill(*at));
            match absence {
                Absence::Killed => bench.start(away),
                Absence::Paused => bench.resume(away),
            }
            ann.turn_to(bench.any());
            check(&ann, "Team");
            upload(&ann, &format!("after{}{round}", absence as u8));
            assert_ne!(tolerated_zones(&bench), 1);
            lost.into_iter().for_each(|at| bench.start(at));
        }
    }
    check(&ann, "Team");
}

#[test]
fn four_nodes_survive_the_loss_of_each_zone() {
    lose_each_zone("abca");
}

#[test]
fn five_nodes_survive_the_loss_of_each_zone() {
    lose_each_zone("abcab");
}

#[test]
fn six_nodes_survive_the_loss_of_each_zone() {
    lose_each_zone("abcabc");
}

#[test]
fn a_cluster_survives_the_loss_of_the_zone_with_most_nodes() {
    lose_each_zone("aaabc");
}
