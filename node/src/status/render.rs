//! Renders `scaidrived status` as text: the verdict, the failure tolerance, problems, a table of
//! nodes, and the state of repair, scrub and garbage collection.
//!
//! The input has the released JSON field names. The printed labels say what each one means.

use api_types::v1::cluster::{ClusterHealth, Node, NodeSeat};
use node_assembly::socket::health::{
    DetailedHealthReport, HealthReport, TimeLeft, sum, weak_chunks,
};
use node_assembly::socket::{ClusterLine, JobTotals, LoopLine, Status};

use crate::output::{count, json_name, size, table, time};

const HEADINGS: [&str; 11] = [
    "NODE", "ROLE", "STATE", "VERSION", "LEVEL", "ZONE", "ADDRESS", "LAG", "DRIVES", "FREE",
    "SHARDS",
];

pub(super) fn lines(status: &Status, detailed: &DetailedHealthReport) -> Vec<String> {
    let (cluster, health) = (&status.cluster, &detailed.report);
    let mut lines = vec![headline(health)];
    if health.verdict != ClusterHealth::Unavailable {
        lines.push(tolerance(health));
        let zones = detailed.tolerated_zone_failures;
        lines.extend(zones.filter(|_| !health.is_tolerance_provisional).map(zone_tolerance));
    }
    lines.extend(status.time_left.map(time_left));
    for problem in &health.problems {
        match &problem.cause {
            Some(cause) => lines.push(format!("Problem: {}: {cause}", problem.message)),
            None if health.summary.contains(&problem.message) => {}
            None => lines.push(format!("Problem: {}", problem.message)),
        }
    }
    lines.extend(health.next_steps.iter().map(|step| format!("Next: {step}")));
    lines.push(String::new());
    let rows: Vec<_> = cluster.nodes.iter().map(|line| row(&line.shown, status.node)).collect();
    lines.extend(table(&HEADINGS, &rows));
    lines.push(String::new());
    let leader = status.leader.map(|leader| format!("node {leader} (term {})", status.term));
    let backup = status.last_backup_at.map(time);
    let log = size(status.log_bytes);
    let details = [
        ("Leader", leader.unwrap_or_else(|| "none".to_owned())),
        ("Redundancy", redundancy(cluster)),
        ("Repair", repair(cluster)),
        ("Scrub", scrub(cluster)),
        ("Garbage", garbage(cluster)),
        ("Encoding", encoding(cluster)),
        ("Layout", layout(cluster)),
        ("Feature level", level(cluster)),
        ("Jobs", jobs(status.jobs)),
        ("Last backup", backup.unwrap_or_else(|| "none recorded".to_owned())),
        ("This node", format!("{} (*), version {}, Raft log {log}", status.node, status.version)),
    ];
    lines.extend(details.iter().map(|(label, text)| format!("{label:15}{text}")));
    lines.extend(status.backup_error.iter().map(|error| format!("{:15}{error}", "Backup error")));
    if !status.loops.is_empty() {
        let rows: Vec<_> = status.loops.iter().map(loop_row).collect();
        lines.push(String::new());
        lines.extend(table(&["LOOP", "STATE", "LAST SUCCESS", "LAST ERROR"], &rows));
    }
    lines
}

fn loop_row(line: &LoopLine) -> Vec<String> {
    let state = match (line.is_failing, line.last_success_at) {
        (true, _) => "failing",
        (false, Some(_)) => "ok",
        (false, None) => "idle",
    };
    let error = line.last_error_at.zip(line.last_error.as_ref());
    vec![
        line.name.clone(),
        state.to_owned(),
        line.last_success_at.map_or("-".to_owned(), time),
        error.map_or("-".to_owned(), |(at, error)| format!("{}: {error}", time(at))),
    ]
}

fn tolerance(health: &HealthReport) -> String {
    if health.is_tolerance_provisional {
        return "Failure tolerance is unknown until the integrity check ends.".to_owned();
    }
    match (health.tolerated_node_failures, health.tolerated_drive_failures) {
        (_, Some(0)) => "Tolerates no drive or node failure.".to_owned(),
        (_, Some(drives)) => {
            let failures = count(drives, "more drive failure");
            format!("Tolerates {failures}, but not of the first drive, which holds the metadata.")
        }
        (0, None) => "Tolerates no further node failure.".to_owned(),
        (nodes, None) => format!("Tolerates {}.", count(nodes, "more node failure")),
    }
}

fn zone_tolerance(zones: u64) -> String {
    match zones {
        0 => "The loss of one zone could stop the cluster or make files unreadable.".to_owned(),
        1 => "Tolerates the loss of any one zone.".to_owned(),
        zones => format!("Tolerates the loss of any {zones} zones."),
    }
}

pub(super) fn time_left(time_left: TimeLeft) -> String {
    let Some(seconds) = time_left.seconds else {
        return "Time until redundancy is restored: unknown, because the work makes no progress."
            .to_owned();
    };
    // The node has rounded the time to a whole number of some unit.
    let units = [(86_400, "day"), (3_600, "hour"), (60, "minute")];
    let unit = units.into_iter().find(|(size, _)| seconds.is_multiple_of(*size));
    let (size, unit) = unit.unwrap_or((1, "second"));
    format!("Time until redundancy is restored: about {}.", count(seconds / size, unit))
}

fn row(node: &Node, this_node: u64) -> Vec<String> {
    let known = |text: Option<String>| text.unwrap_or_else(|| "?".to_owned());
    let drives = node.drives.as_ref();
    let draining = match (node.seat, node.is_needed) {
        (NodeSeat::Drains, true) => ", draining",
        (NodeSeat::Drains, false) => ", drained",
        _ => "",
    };
    vec![
        format!("{}{}", node.id, if node.id == this_node { "*" } else { "" }),
        json_name(&node.role),
        format!("{}{draining}", json_name(&node.state)),
        known(node.version.clone()),
        known(node.level.map(|level| level.to_string())),
        node.zone.clone(),
        node.address.clone(),
        known(node.lag_entries.map(|lag| lag.to_string())),
        known(drives.map(|all| match all.suspect_drives {
            0 => all.drives.to_string(),
            failing => format!("{} ({failing} failing)", all.drives),
        })),
        known(drives.map(|all| format!("{} of {}", size(all.free_bytes), size(all.total_bytes)))),
        known(drives.map(|all| all.shards.to_string())),
    ]
}

fn redundancy(cluster: &ClusterLine) -> String {
    let mut parts = vec![format!(
        "{} to rebuild, {} to move, {} lost",
        count(sum(cluster, |drives| drives.shards_to_repair), "shard"),
        sum(cluster, |drives| drives.misplaced_shards),
        count(cluster.lost_chunks, "chunk"),
    )];
    for (at, shards) in ["1 shard", "2 shards", "3 shards", "4 or more shards"].iter().enumerate() {
        let chunks = sum(cluster, |drives| drives.lacking_chunks.get(at).copied().unwrap_or(0));
        parts.extend((chunks > 0).then(|| format!("{} missing {shards}", count(chunks, "chunk"))));
    }
    let pending = sum(cluster, |drives| u64::from(drives.is_survey_wanted));
    let no_data = cluster.nodes.iter().filter(|line| line.shown.drives.is_none()).count() as u64;
    for (nodes, text) in [(pending, "integrity check pending on"), (no_data, "no figures from")] {
        parts.extend((nodes > 0).then(|| format!("{text} {}", count(nodes, "node"))));
    }
    parts.join("; ")
}

fn repair(cluster: &ClusterLine) -> String {
    let rebuilt = count(sum(cluster, |drives| drives.mended_shards), "shard");
    let limit = cluster
        .repair_rate
        .map_or("no rate limit".to_owned(), |rate| format!("limited to {}/s per node", size(rate)));
    format!("{rebuilt} rebuilt since the nodes started; {limit}")
}

fn scrub(cluster: &ClusterLine) -> String {
    let drives = cluster.nodes.iter().filter_map(|line| line.shown.drives.as_ref());
    format!(
        "{} of {} read in this cycle; {} completed; {}",
        size(sum(cluster, |drives| drives.scrubbed_bytes)),
        size(sum(cluster, |drives| drives.pack_bytes)),
        count(drives.map(|drives| drives.scrub_cycles).min().unwrap_or(0), "cycle"),
        count(sum(cluster, |drives| drives.rotten_shards), "corrupt shard"),
    )
}

fn garbage(cluster: &ClusterLine) -> String {
    let garbage = &cluster.garbage;
    format!(
        "{}, {} being deleted; {} in trash; {} to reclaim",
        count(garbage.condemned_chunks, "unreferenced chunk"),
        garbage.reaped_chunks,
        count(garbage.trashed_shards, "shard"),
        size(garbage.garbage_bytes),
    )
}

fn encoding(cluster: &ClusterLine) -> String {
    let profile = cluster.profile.as_deref().unwrap_or("?");
    let mut parts = vec![format!("{profile} (data+parity) for new chunks")];
    let stored = cluster.chunks.iter();
    parts.extend(
        stored.map(|(profile, chunks)| format!("{} at {profile}", count(*chunks, "chunk"))),
    );
    if cluster.chunks_to_recode > 0 {
        let (all, weak) = (cluster.chunks_to_recode, weak_chunks(cluster));
        parts.push(format!("{all} to re-encode ({weak} with reduced redundancy)"));
    }
    parts.join("; ")
}

fn jobs(JobTotals { queued, running, failed }: JobTotals) -> String {
    format!("{running} running, {queued} queued; {failed} failed in the last 7 days")
}

fn layout(cluster: &ClusterLine) -> String {
    match cluster.maps {
        0 | 1 => format!("version {}", cluster.epoch),
        active => format!("version {}; rebalancing ({active} layouts active)", cluster.epoch),
    }
}

/// The cluster's format version and, during an upgrade, the nodes that hold it back.
fn level(cluster: &ClusterLine) -> String {
    let nodes = cluster.nodes.iter().map(|line| &line.shown);
    let (newer, older): (Vec<_>, Vec<_>) = nodes.partition(|node| node.level > Some(cluster.level));
    if newer.is_empty() || older.is_empty() {
        return cluster.level.to_string();
    }
    let older: Vec<String> = older.iter().map(|node| node.id.to_string()).collect();
    format!("{}, until these nodes are upgraded: {}", cluster.level, older.join(", "))
}

pub(super) fn headline(health: &HealthReport) -> String {
    format!("{}: {}", json_name(&health.verdict).to_uppercase(), health.summary)
}
