use expect_test::expect;
use node_assembly::socket::health::{TimeLeft, assess, assess_in_detail};
use node_assembly::socket::{JobTotals, Status};
use serde_json::{Value, json};

use super::render::headline;
use super::render::lines;
use crate::socket::parse;

/// The status of a healthy, idle cluster.
fn cluster(nodes: u64, profile: &str) -> Value {
    let drives = json!({
        "drives": 1, "suspect_drives": 0, "total_bytes": 2048, "free_bytes": 1024, "shards": 7,
        "live_bytes": 512, "pack_bytes": 512, "rotten_shards": 0, "shards_to_repair": 0,
        "misplaced_shards": 0, "is_survey_wanted": false, "lacking_chunks": [0, 0, 0, 0],
        "mended_shards": 0, "lost_chunks": 0, "scrubbed_bytes": 0, "scrub_cycles": 1,
    });
    let node = |id: u64| {
        json!({
            "node": id, "id": id, "address": format!("n{id}:8001"), "zone": "a", "seat": "may_vote",
            "role": if id == 1 { "leader" } else { "voter" }, "state": "up", "version": "0.1.0",
            "level": 1, "lag_entries": 0, "is_needed": true, "drives": drives,
        })
    };
    let garbage = json!({
        "condemned_chunks": 0, "reaped_chunks": 0, "holds": 0, "trashed_shards": 0,
        "garbage_bytes": 0, "compacted_bytes": 0, "nodes": [], "silent_node_ids": [],
    });
    json!({
        "version": "0.1.0", "node": 1, "is_member": true, "leads": true, "leader": 1, "term": 3,
        "log_bytes": 100, "members": [], "drives": [], "mended_shards": 0, "lost_chunks": 0,
        "compacted_bytes": 0, "jobs": {"queued": 0, "running": 0, "failed": 0},
        "cluster": {
            "nodes": (1..=nodes).map(node).collect::<Vec<_>>(), "level": 1, "epoch": 4, "maps": 1,
            "profile": profile, "chunks": {profile: 7}, "chunks_to_recode": 0, "repair_rate": null,
            "lost_chunks": 0, "garbage": garbage,
            "placement": {"tolerance_limit": 255, "is_counted": true},
        },
    })
}

/// Applies edits such as `nodes/2/state="down"`, separated by spaces, to the cluster's part.
fn status(nodes: u64, profile: &str, edits: &str) -> Status {
    let mut document = cluster(nodes, profile);
    for (path, value) in edits.split(' ').filter_map(|edit| edit.split_once('=')) {
        let field = document.pointer_mut(&format!("/cluster/{path}")).expect(path);
        *field = serde_json::from_str(value).expect(value);
    }
    parse(document).expect("a complete status")
}

const DOWN: &str = r#"nodes/2/state="down" nodes/2/drives=null"#;
const OUT: &str = r#"nodes/2/state="out" nodes/2/drives=null"#;

#[test]
fn the_time_left_follows_the_tolerance() {
    let mut status = status(3, "2+1", r#"chunks={"1+0":3} chunks_to_recode=3"#);
    assert!(
        lines(&status, &assess_in_detail(&status, ""))[2].starts_with("Next: No action is needed.")
    );
    let times = [20, 60, 240, 5_400, 7_200, 259_200].map(TimeLeft::about).map(Some);
    let mut text = String::new();
    for time_left in times.into_iter().chain([Some(TimeLeft::stalled())]) {
        status.time_left = time_left;
        text += &format!("{}\n", lines(&status, &assess_in_detail(&status, ""))[2]);
    }
    expect![[r"
        Time until redundancy is restored: about 20 seconds.
        Time until redundancy is restored: about 1 minute.
        Time until redundancy is restored: about 4 minutes.
        Time until redundancy is restored: about 90 minutes.
        Time until redundancy is restored: about 2 hours.
        Time until redundancy is restored: about 3 days.
        Time until redundancy is restored: unknown, because the work makes no progress.
    "]]
    .assert_eq(&text);
    let steps = assess(&status, "").next_steps;
    assert!(matches!(&steps[..], [step] if step.starts_with("Redundancy is not")), "{steps:?}");
}

#[test]
fn the_verdict_names_its_cause() {
    let rebuilding = format!("{OUT} nodes/0/drives/shards_to_repair=7");
    let two_down = format!(r#"{DOWN} nodes/1/state="down" nodes/1/drives=null"#);
    let cases = [
        "",
        "nodes/0/drives/is_survey_wanted=true",
        "maps=2",
        "nodes/2/drives=null nodes/2/is_needed=false",
        "nodes/2/drives/free_bytes=90",
        "nodes/2/drives/free_bytes=9",
        "nodes/2/drives=null",
        DOWN,
        &rebuilding,
        "nodes/1/drives/suspect_drives=1",
        r#"chunks={"1+0":3} chunks_to_recode=3"#,
        "lost_chunks=2",
        &two_down,
    ];
    let verdict = |edits: &str| {
        let health = assess(&status(3, "2+1", edits), "");
        format!("{} {}\n", if health.is_settled { '=' } else { '~' }, headline(&health))
    };
    expect![[r#"
        = HEALTHY: all 3 nodes are up and all data is fully redundant.
        ~ HEALTHY: all 3 nodes are up; integrity check pending. No problems known.
        ~ HEALTHY: all 3 nodes are up; rebalancing. No problems known.
        ~ HEALTHY: all 3 nodes are up; node 3 is starting. No problems known.
        = HEALTHY: all 3 nodes are up; node 3 is nearly full.
        = DEGRADED: node 3 is full. All files are readable.
        ~ DEGRADED: node 3 is starting or unreachable over UDP. All files are readable.
        ~ DEGRADED: node 3 is down. All files are readable.
        ~ DEGRADED: node 3 is down and marked out; 7 shards to rebuild. All files are readable.
        ~ DEGRADED: node 2 has 1 failing drive. All files are readable.
        ~ DEGRADED: 3 chunks with reduced redundancy to re-encode. All files are readable.
        ~ DEGRADED: 2 chunks lost. Some files are unreadable.
        ~ UNAVAILABLE: no quorum (1 of 3 voters reachable, 2 needed). Reads and writes fail.
    "#]]
    .assert_eq(&cases.map(verdict).concat());
}

#[test]
fn tolerance_is_the_least_of_quorum_and_data() {
    let lacking = "nodes/0/drives/lacking_chunks=[4,0,0,0]";
    let learners = r#"nodes/3/role="learner" nodes/4/role="learner""#;
    let zones = r#"nodes/0/zone="b" nodes/1/zone="b" nodes/2/zone="c""#;
    for (nodes, profile, edits, tolerated) in [
        (1, "1+0", "", 0),
        (3, "2+1", "", 1),
        (3, "2+1", DOWN, 0),
        (3, "2+1", lacking, 0),
        (3, "2+1", r#"chunks={"1+0":3}"#, 0),
        (5, "3+2", "", 2),
        (5, "3+2", DOWN, 1),
        (5, "3+2", lacking, 1),
        (5, "3+2", &format!("{OUT} {lacking}"), 1),
        (5, "3+2", &format!("{DOWN} {lacking}"), 0),
        (5, "3+2", learners, 1),
        (5, "2+1", zones, 1),
        // Six shards on five nodes: one node holds two of them.
        (5, "3+2", r#"chunks={"4+2":3}"#, 1),
    ] {
        let health = assess(&status(nodes, profile, edits), "");
        assert_eq!(health.tolerated_node_failures, tolerated, "{nodes} at {profile}: {edits}");
    }
    let counting = status(3, "2+1", "placement/is_counted=false");
    assert!(lines(&counting, &assess_in_detail(&counting, ""))[1].contains("tolerance is unknown"));
    let single = assess(&status(1, "2+1", "nodes/0/drives/drives=3"), "");
    assert_eq!((single.tolerated_node_failures, single.tolerated_drive_failures), (0, Some(1)));
}

#[test]
fn a_rebuilt_node_is_named_for_removal() {
    let edits = format!("{OUT} nodes/2/is_needed=false nodes/0/level=2 repair_rate=50000000");
    let jobs = JobTotals { queued: 0, running: 1, failed: 2 };
    let status = Status { jobs, ..status(3, "2+1", &edits) };
    let health = assess_in_detail(&status, "");
    expect![[r#"
        DEGRADED: node 3 is down and marked out. All files are readable.
        Tolerates no further node failure.
        Next: Node 3 holds no needed data. Start it again, or remove it: scaidrived remove 3

        NODE  ROLE    STATE  VERSION  LEVEL  ZONE  ADDRESS  LAG  DRIVES  FREE                SHARDS
        1*    leader  up     0.1.0    2      a     n1:8001  0    1       1.0 KiB of 2.0 KiB  7
        2     voter   up     0.1.0    1      a     n2:8001  0    1       1.0 KiB of 2.0 KiB  7
        3     voter   out    0.1.0    1      a     n3:8001  0    ?       ?                   ?

        Leader         node 1 (term 3)
        Redundancy     0 shards to rebuild, 0 to move, 0 chunks lost; no figures from 1 node
        Repair         0 shards rebuilt since the nodes started; limited to 47.7 MiB/s per node
        Scrub          0 B of 1.0 KiB read in this cycle; 1 cycle completed; 0 corrupt shards
        Garbage        0 unreferenced chunks, 0 being deleted; 0 shards in trash; 0 B to reclaim
        Encoding       2+1 (data+parity) for new chunks; 7 chunks at 2+1
        Layout         version 4
        Feature level  1, until these nodes are upgraded: 2, 3
        Jobs           1 running, 0 queued; 2 failed in the last 7 days
        Last backup    none recorded
        This node      1 (*), version 0.1.0, Raft log 100 B
    "#]]
    .assert_eq(&(lines(&status, &health).join("\n") + "\n"));
}

#[test]
fn with_one_of_two_nodes_down_not_all_files_are_known_to_be_readable() {
    let edits = r#"nodes/1/role="learner" nodes/1/state="down" nodes/1/drives=null"#;
    let summary = assess(&status(2, "1+1", edits), "").summary;
    assert!(summary.contains("except any that only the unreachable side"), "{summary}");
}

#[test]
fn a_layout_change_waits_for_every_chunk_that_is_not_lost() {
    let mut cluster = status(3, "2+1", "chunks_to_recode=3 lost_chunks=5").cluster;
    for (chunks, layouts, left) in [(2, 1, Some(2)), (0, 2, Some(0)), (0, 1, None)] {
        (cluster.reencodable_chunks, cluster.maps) = (chunks, layouts);
        assert_eq!(crate::layout::left_to_move(&cluster), left);
    }
}

#[test]
fn a_replacement_is_recognized_and_the_dead_node_counts_once() {
    let edits = format!(r#"{DOWN} maps=2 chunks={{"2+1":7}} nodes/3/role="learner""#);
    let replacing = |more: &str| status(4, "2+2", &format!("{edits} {more}"));
    for (damage, files) in [
        ("lacking_chunks=[4,0,0,0]", "All files are readable."),
        ("lacking_chunks=[4,1,0,0]", "Some files may be unreadable."),
        ("rotten_shards=1", "Some files may be unreadable."),
    ] {
        let health = assess(&replacing(&format!("nodes/0/drives/{damage}")), "");
        assert!(health.summary.ends_with(files), "{damage}: {}", health.summary);
    }
    let summary = assess(&replacing("chunks_to_recode=7"), "").summary;
    assert_eq!(summary, "node 3 is down. All files are readable.");
    let mut elsewhere = replacing("");
    elsewhere.cluster.nodes[3].is_new = true;
    for (status, step) in [
        (replacing(""), "join a replacement"),
        (replacing(r#"nodes/3/address="n3:8001""#), "Node 4 replaces node 3. Rebuild the"),
        (replacing(r#"nodes/3/address="n3:8001""#), "remove it: scaidrived drain 3"),
        (
            replacing(r#"nodes/2/state="out" nodes/2/seat="drains""#),
            "Wait until the data of node 3",
        ),
        (elsewhere, "unless the new node 4 replaces it"),
    ] {
        let steps = assess(&status, "").next_steps;
        assert!(steps.len() == 1 && steps[0].contains(step), "{steps:?}");
    }
}

#[test]
fn a_full_node_that_pauses_re_encoding_is_named() {
    let health = |edits: &str| {
        let mut status = status(3, "2+1", edits);
        status.cluster.nodes[1].is_too_full = true;
        assess(&status, "")
    };
    assert!(health("").is_settled && health("").next_steps.is_empty());
    for profile in ["1+0", "2+2"] {
        let health = health(&format!(r#"chunks={{"{profile}":3}} chunks_to_recode=3"#));
        assert!(health.summary.contains("re-encoding is paused") && !health.is_settled);
        assert!(health.next_steps[0].starts_with("Free space or add a drive on node 2."));
    }
}

#[test]
fn a_failing_loop_shows_its_error() {
    let loops = serde_json::from_value(json!([
        {"name": "jobs", "is_failing": true, "last_error_at": 60, "last_error": "no quorum"},
    ]));
    let status = Status { loops: loops.unwrap(), ..status(3, "2+1", "") };
    let last = lines(&status, &assess_in_detail(&status, "")).pop().unwrap();
    assert!(last.starts_with("jobs  failing  -") && last.ends_with(": no quorum"), "{last}");
}

#[test]
fn a_reported_problem_degrades_the_verdict_without_holding_up_a_restart() {
    for (kind, verdict) in [
        ("loop_failing", "DEGRADED"),
        ("of_a_newer_version", "DEGRADED"),
        ("job_failed", "HEALTHY"),
    ] {
        let mut document = cluster(3, "2+1");
        document["reported_problems"] =
            json!([{"kind": kind, "node": 2, "message": "it fails", "cause": "no route"}]);
        let status: Status = parse(document).expect("a complete status");
        let health = assess_in_detail(&status, "");
        let text = lines(&status, &health);
        assert!(text[0].starts_with(verdict) && health.report.is_settled, "{text:?}");
        assert_eq!(text[2], "Problem: node 2: it fails: no route");
        assert!(text[3].starts_with("Next: "), "{text:?}");
    }
}

#[test]
fn unchecked_content_is_neither_healthy_nor_settled() {
    let mut status = status(1, "1+0", "");
    status.cluster.is_content_check_pending = true;
    let health = assess(&status, "");
    assert!(headline(&health).starts_with("DEGRADED") && !health.is_settled);
    assert!(health.summary.ends_with("Some files may be unreadable."), "{}", health.summary);
}

#[test]
fn a_missing_field_is_an_error() {
    let mut document = cluster(1, "1+0");
    document["cluster"].as_object_mut().expect("an object").remove("lost_chunks");
    let failure = parse::<Status>(document).expect_err("it must not read as zero");
    assert!(failure.message().contains("lost_chunks"), "{}", failure.message());
}

#[test]
fn one_of_two_nodes_cannot_know_what_the_other_stored_alone() {
    let edits = r#"nodes/1/state="down" nodes/1/drives=null nodes/1/role="learner""#;
    let summary = assess(&status(2, "1+1", edits), "").summary;
    assert!(summary.contains("Files are readable, except"), "{summary}");
}

/// P9.
#[test]
fn a_zone_may_fail_only_if_the_votes_and_the_shards_allow_it() {
    let learners = r#"nodes/1/role="learner" nodes/2/role="learner""#;
    for (zones, profile, edits, limit, tolerated) in [
        ("aaa", "2+1", "", 255, None),
        ("abc", "2+1", "", 255, Some(1)),
        ("abc", "2+1", "", 0, Some(0)),
        ("abc", "2+1", DOWN, 255, Some(0)),
        ("aab", "1+1", "", 255, Some(0)),
        ("abcab", "2+1", "", 255, Some(1)),
        ("aaabc", "2+1", "", 255, Some(0)),
        ("aaabc", "2+1", learners, 255, Some(1)),
        ("abcde", "3+2", "", 255, Some(2)),
    ] {
        let mut status = status(zones.len() as u64, profile, edits);
        for (line, zone) in status.cluster.nodes.iter_mut().zip(zones.chars()) {
            line.shown.zone = zone.into();
        }
        let placement = json!({"tolerance_limit": limit, "is_counted": true});
        status.cluster.placement = parse(placement).expect("a placement");
        let health = assess_in_detail(&status, "");
        assert_eq!(health.tolerated_zone_failures, tolerated, "{zones}: {edits}");
        let names_zone = health.report.summary.contains("the quorum needs zone a");
        assert_eq!(names_zone, ["aab", "aaabc"].contains(&zones) && edits.is_empty(), "{zones}");
        assert_eq!(lines(&status, &health)[2].contains("zone"), tolerated.is_some(), "{zones}");
    }
}

#[test]
fn a_staged_zone_lowers_no_tolerance() {
    let health = |layout_zone: &str| {
        let mut status = status(5, "3+2", r#"nodes/0/zone="b""#);
        status.cluster.storage.is_staged = true;
        status.cluster.nodes[0].layout_zone = Some(layout_zone.to_owned());
        assess(&status, "")
    };
    let (staged, applied) = (health("a"), health("b"));
    assert_eq!((staged.tolerated_node_failures, applied.tolerated_node_failures), (2, 0));
    assert!(staged.next_steps[0].starts_with("First set `zone` on the other nodes"));
    assert!(applied.next_steps[0].starts_with("Review the changes"));
}

#[test]
fn missing_packs_raise_an_alarm_only_on_more_nodes_than_the_parity() {
    for (damaged, files) in [
        (&[2][..], "the check has not finished."),
        (&[2, 3], "Some files may be unreadable."),
        (&[], "Some files may be unreadable."),
    ] {
        let message = "a pack file is missing, and the repair scan has not finished";
        let problem =
            |node: &u64| json!({"kind": "redundancy_reduced", "node": node, "message": message});
        let mut document = cluster(3, "2+1");
        document["reported_problems"] = damaged.iter().map(problem).collect();
        document["cluster"]["is_content_check_pending"] = json!(true);
        let health = assess(&parse(document).expect("a complete status"), "");
        assert!(health.summary.ends_with(files), "{damaged:?}: {}", health.summary);
    }
}

#[test]
fn a_check_of_no_more_nodes_than_the_parity_raises_no_alarm() {
    let regular = json!({"tolerance_limit": 255, "is_counted": true});
    let recounting = json!({"tolerance_limit": null, "is_counted": false});
    let counted = json!({"tolerance_limit": null, "is_counted": true});
    for (unchecked, placement, files) in [
        (&[2][..], regular.clone(), "the check has not finished."),
        (&[2], recounting, "the check has not finished."),
        (&[2], counted, "Some files may be unreadable."),
        (&[2, 3], regular, "Some files may be unreadable."),
    ] {
        let problem =
            |node: &u64| json!({"kind": "content_unchecked", "node": node, "message": ""});
        let mut document = cluster(3, "2+1");
        document["reported_problems"] = unchecked.iter().map(problem).collect();
        document["cluster"]["placement"] = placement;
        let health = assess(&parse(document).expect("a complete status"), "");
        assert!(health.summary.ends_with(files), "{unchecked:?}: {}", health.summary);
        assert!(health.tolerated_node_failures == 0 && !health.is_settled);
    }
}
