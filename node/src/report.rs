//! How a cluster stands, for people.

use std::fmt;

use serde_json::Value;

const HEAD: [&str; 11] = [
    "node", "role", "state", "version", "level", "zone", "address", "lag", "drives", "free",
    "shards",
];

/// The answer of `/status` in lines.
pub(crate) fn lines(status: &Value) -> Vec<String> {
    let cluster = &status["cluster"];
    let nodes = cluster["nodes"].as_array().cloned().unwrap_or_default();
    let leader = match status["leader"].as_u64() {
        Some(leader) => format!("node {leader} leads (term {})", number(&status["term"])),
        None => "nobody leads: nothing can be changed".to_owned(),
    };
    let count = nodes.len();
    let plural = if count == 1 { "" } else { "s" };
    let mut lines = vec![format!("cluster of {count} node{plural}; {leader}"), String::new()];
    let rows: Vec<Vec<String>> = std::iter::once(HEAD.map(str::to_owned).to_vec())
        .chain(nodes.iter().map(|node| row(node, &status["node"])))
        .collect();
    lines.extend(table(&rows));
    lines.push(String::new());
    lines.extend(bytes_lines(cluster, &nodes));
    lines.push(format!("collection  {}", collection(&cluster["garbage"])));
    lines.push(format!("coding      {}", coding(cluster)));
    let maps = number(&cluster["maps"]);
    let moving = if maps > 1 { ", while shards move home" } else { "" };
    lines.push(format!(
        "layout      epoch {}, {maps} map{} in force{moving}",
        number(&cluster["epoch"]),
        if maps == 1 { "" } else { "s" },
    ));
    lines.push(format!("level       {}", level(cluster, &nodes)));
    lines.push(format!(
        "this node   {}, version {}, log of {}",
        number(&status["node"]),
        status["version"].as_str().unwrap_or("?"),
        size(number(&status["log_bytes"])),
    ));
    let obstacles = nodes.iter().filter_map(Obstacle::of);
    lines.extend(obstacles.map(|obstacle| format!("look at     {obstacle}")));
    lines
}

/// A node with less than one part in so many free is nearly full.
const FREE_PARTS: u64 = 20;

/// What may keep shards from getting to a node, so that repair and drains wait.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Obstacle {
    Down {
        node: u64,
    },
    /// It answers over TCP, and not where shards travel.
    Silent {
        node: u64,
        address: String,
    },
    NearlyFull {
        node: u64,
    },
}

impl Obstacle {
    /// That of a node in the answer of `/status`.
    pub(crate) fn of(line: &Value) -> Option<Self> {
        let (node, drives) = (number(&line["node"]), &line["drives"]);
        let is_leaving = line["seat"] == "drains";
        if is_leaving && line["is_needed"] == false {
            return None;
        }
        let has_room = number(&drives["free_bytes"]) >= number(&drives["total_bytes"]) / FREE_PARTS;
        match line["state"].as_str()? {
            "down" => Some(Self::Down { node }),
            "up" if drives.is_null() => {
                Some(Self::Silent { node, address: line["address"].as_str()?.to_owned() })
            }
            "up" if !has_room && !is_leaving => Some(Self::NearlyFull { node }),
            _ => None,
        }
    }
}

impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Down { node } => {
                write!(f, "node {node} is down: its shards wait until it is back, or out")
            }
            Self::Silent { node, address } => {
                write!(f, "node {node} tells nothing of its drives: UDP has to get to {address}")
            }
            Self::NearlyFull { node } => {
                write!(f, "node {node} is nearly full: shards that belong on a full drive wait")
            }
        }
    }
}

/// How chunks are coded, and how many are yet to be coded as new ones are.
fn coding(cluster: &Value) -> String {
    let wanted = cluster["profile"].as_str().unwrap_or("?");
    let chunks = cluster["chunks"].as_object().cloned().unwrap_or_default();
    let counts = chunks.iter().map(|(profile, count)| format!("{} at {profile}", number(count)));
    let counts = counts.collect::<Vec<_>>().join(", ");
    match (counts.is_empty(), number(&cluster["chunks_to_recode"])) {
        (true, _) => format!("{wanted}; no chunks yet"),
        (_, 0) => format!("{wanted}; chunks: {counts}"),
        (_, wrong) => format!("{wanted}; chunks: {counts}; {wrong} to be coded anew"),
    }
}

/// What nobody needs any more, on its way out.
fn collection(garbage: &Value) -> String {
    let count = |name: &str| number(&garbage[name]);
    format!(
        "{} chunks without a reference, {} to be deleted; {} shards in the trash, {} of garbage",
        count("condemned_chunks"),
        count("reaped_chunks"),
        count("trashed_shards"),
        size(count("garbage_bytes")),
    )
}

/// What all nodes know, and whom the cluster waits for where some know more.
fn level(cluster: &Value, nodes: &[Value]) -> String {
    let agreed = number(&cluster["level"]);
    let knows_more = |node: &Value| node["level"].as_u64() > Some(agreed);
    if !nodes.iter().any(knows_more) {
        return agreed.to_string();
    }
    let behind = nodes.iter().filter(|node| !knows_more(node));
    let behind: Vec<String> = behind.map(|node| number(&node["node"]).to_string()).collect();
    format!("{agreed}, until these nodes are upgraded: {}", behind.join(", "))
}

fn number(value: &Value) -> u64 {
    value.as_u64().unwrap_or(0)
}

fn row(node: &Value, own: &Value) -> Vec<String> {
    let text = |name: &str| node[name].as_str().unwrap_or("").to_owned();
    let drives = &node["drives"];
    let told = |name: &str| match &drives[name] {
        Value::Null => "?".to_owned(),
        value => value.to_string(),
    };
    let mark = if node["node"] == *own { "*" } else { "" };
    let state = match node["seat"].as_str() {
        Some("drains") if node["is_needed"] == false => format!("{}, drained", text("state")),
        Some("drains") => format!("{}, drains", text("state")),
        _ => text("state"),
    };
    let free = match (drives["free_bytes"].as_u64(), drives["total_bytes"].as_u64()) {
        (Some(free), Some(total)) => format!("{} of {}", size(free), size(total)),
        _ => "?".to_owned(),
    };
    let count = match number(&drives["suspect_drives"]) {
        0 => told("drives"),
        suspect => format!("{}, {suspect} suspect", told("drives")),
    };
    vec![
        format!("{}{mark}", number(&node["node"])),
        text("role"),
        state,
        node["version"].as_str().unwrap_or("?").to_owned(),
        node["level"].as_u64().map_or("?".to_owned(), |level| level.to_string()),
        text("zone"),
        text("address"),
        node["lag_entries"].as_u64().map_or("?".to_owned(), |lag| lag.to_string()),
        count,
        free,
        told("shards"),
    ]
}

/// Redundancy, repair and scrub over all nodes that answer.
fn bytes_lines(cluster: &Value, nodes: &[Value]) -> Vec<String> {
    let told: Vec<&Value> = nodes.iter().map(|node| &node["drives"]).collect();
    let sum = |name: &str| told.iter().map(|drives| number(&drives[name])).sum::<u64>();
    let silent = told.iter().filter(|drives| drives.is_null()).count();
    let (repair, astray) = (sum("shards_to_repair"), sum("misplaced_shards"));
    let unsure = told.iter().filter(|drives| drives["is_survey_wanted"] == true).count();
    let (lost, weak) = (number(&cluster["lost_chunks"]), number(&cluster["chunks_to_recode"]));
    let whole = match (silent, repair, astray) {
        (0, 0, 0) if unsure > 0 => {
            format!("{unsure} of {} nodes have yet to see whether chunks are whole", nodes.len())
        }
        (0, 0, 0) if weak > 0 => {
            format!("{weak} chunks bear less than others until they are coded anew")
        }
        (0, 0, 0) if lost == 0 => "every chunk is whole and at home".to_owned(),
        (0, 0, 0) => "every other chunk is whole and at home".to_owned(),
        (0, ..) => {
            format!("{repair} shards to make anew{}, {astray} not at home", lacking(&told))
        }
        _ => format!(
            "{silent} of {} nodes do not answer; of the others' shards {repair} to make anew, \
             {astray} not at home",
            nodes.len(),
        ),
    };
    let rate = cluster["repair_rate"]
        .as_u64()
        .map(|rate| format!("; at most {} a second on each", size(rate)));
    let cycles = told.iter().filter_map(|drives| drives["scrub_cycles"].as_u64()).min();
    vec![
        format!("redundancy  {whole}; {lost} chunks lost"),
        format!(
            "repair      {} shards made anew since the nodes started{}",
            sum("mended_shards"),
            rate.unwrap_or_default(),
        ),
        format!(
            "scrub       {} of {} read in this round, {} rounds done, {} shards rotten",
            size(sum("scrubbed_bytes")),
            size(sum("pack_bytes")),
            cycles.unwrap_or(0),
            sum("rotten_shards"),
        ),
    ]
}

/// How many chunks lack how many shards.
fn lacking(told: &[&Value]) -> String {
    let of = |at: usize| told.iter().map(|drives| number(&drives["lacking_chunks"][at])).sum();
    let counts: Vec<u64> = (0..4).map(of).collect();
    let words = ["1", "2", "3", "more"].into_iter().zip(counts).filter(|(_, chunks)| *chunks > 0);
    let words: Vec<String> =
        words.map(|(shards, chunks)| format!("{chunks} chunks lack {shards}")).collect();
    if words.is_empty() { String::new() } else { format!(" ({})", words.join(", ")) }
}

/// Columns as wide as what is in them.
fn table(rows: &[Vec<String>]) -> Vec<String> {
    let width = |column: usize| {
        rows.iter().filter_map(|row| row.get(column)).map(|cell| cell.chars().count()).max()
    };
    let widths: Vec<usize> = (0..HEAD.len()).map(|column| width(column).unwrap_or(0)).collect();
    let line = |row: &Vec<String>| {
        let cells = row.iter().zip(&widths).map(|(cell, width)| format!("{cell:width$}"));
        cells.collect::<Vec<_>>().join("  ").trim_end().to_owned()
    };
    rows.iter().map(line).collect()
}

/// Bytes as people say them.
pub(crate) fn size(bytes: u64) -> String {
    const UNITS: [&str; 6] = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
    let mut unit = 0;
    let mut left = bytes;
    let mut tenths = 0;
    while left >= 1024 && unit + 1 < UNITS.len() {
        tenths = left % 1024 * 10 / 1024;
        left /= 1024;
        unit += 1;
    }
    let exact = unit == 0 || left >= 100;
    if exact {
        format!("{left} {}", UNITS[unit])
    } else {
        format!("{left}.{tenths} {}", UNITS[unit])
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{lines, size};

    #[test]
    fn sizes_as_people_say_them() {
        for (bytes, said) in [
            (0, "0 B"),
            (1023, "1023 B"),
            (1536, "1.5 KiB"),
            (252 << 30, "252 GiB"),
            (u64::MAX, "16383 PiB"),
        ] {
            assert_eq!(size(bytes), said);
        }
    }

    #[test]
    fn a_silent_and_a_draining_node_are_told() {
        let drives = json!({"drives": 1, "shards": 7, "free_bytes": 1024, "total_bytes": 2048});
        let status = json!({"node": 1, "leader": 1, "term": 3, "version": "9", "cluster": {
            "epoch": 4, "maps": 2, "level": 1, "repair_rate": 52_428_800, "nodes": [
                {"node": 1, "role": "leader", "state": "up", "seat": "may_vote", "zone": "a",
                 "address": "x:1", "lag_entries": 0, "is_needed": true, "drives": drives,
                 "version": "9", "level": 2},
                {"node": 2, "role": "learner", "state": "down", "seat": "drains", "zone": "b",
                 "address": "y:1", "lag_entries": null, "is_needed": false, "drives": null,
                 "version": null, "level": null},
            ],
        }});
        let said = lines(&status).join("\n");
        let expected = "cluster of 2 nodes; node 1 leads (term 3)\n\n\
            node  role     state          version  level  zone  address  lag  drives  \
            free                shards\n\
            1*    leader   up             9        2      a     x:1      0    1       \
            1.0 KiB of 2.0 KiB  7\n\
            2     learner  down, drained  ?        ?      b     y:1      ?    ?       \
            ?                   ?\n\n\
            redundancy  1 of 2 nodes do not answer; of the others' shards 0 to make anew, \
            0 not at home; 0 chunks lost\n";
        assert!(said.starts_with(expected), "{said}");
        assert!(said.contains("started; at most 50.0 MiB a second on each\n"), "{said}");
        assert!(said.contains("epoch 4, 2 maps in force, while shards move home"), "{said}");
        assert!(said.contains("level       1, until these nodes are upgraded: 2\n"), "{said}");
    }

    #[test]
    fn what_shards_wait_for_is_told() {
        for (state, seat, free, told) in [
            ("up", "may_vote", Some(50), None),
            ("up", "may_vote", Some(49), Some("node 7 is nearly full")),
            ("up", "drains", Some(0), None),
            ("up", "drains", None, Some("node 7 tells nothing of its drives")),
            ("down", "may_vote", None, Some("node 7 is down")),
            ("out", "may_vote", None, None),
        ] {
            let drives = free.map(|free| json!({"free_bytes": free, "total_bytes": 1_000}));
            let node = json!({
                "node": 7, "state": state, "seat": seat, "address": "x:1", "drives": drives,
            });
            let said = lines(&json!({"cluster": {"nodes": [node]}}));
            let line = said.iter().find_map(|line| line.strip_prefix("look at     "));
            assert_eq!(line.and_then(|line| line.split(':').next()), told, "{state}, {seat}");
        }
    }

    #[test]
    fn a_suspect_drive_is_told() {
        let drives = json!({"drives": 3, "suspect_drives": 1});
        let status = json!({"cluster": {"nodes": [{"node": 1, "drives": drives}]}});
        let said = lines(&status).join("\n");
        assert!(said.contains("  3, 1 suspect  "), "{said}");
    }

    #[test]
    fn that_all_is_whole_is_told_when_all_nodes_have_seen_it() {
        let node = |number: u64, wanted: bool| {
            let drives = json!({"shards_to_repair": 0, "is_survey_wanted": wanted});
            json!({"node": number, "drives": drives})
        };
        let told = |lost: u64, nodes| {
            lines(&json!({"cluster": {"nodes": nodes, "lost_chunks": lost}})).join("\n")
        };
        let said = told(0, [node(1, false), node(2, true)]);
        assert!(said.contains("1 of 2 nodes have yet to see whether chunks are whole;"), "{said}");
        let said = told(0, [node(1, false), node(2, false)]);
        assert!(said.contains("redundancy  every chunk is whole and at home;"), "{said}");
        let weak = json!({"nodes": [node(1, false)], "chunks_to_recode": 3});
        let said = lines(&json!({"cluster": weak})).join("\n");
        assert!(said.contains("redundancy  3 chunks bear less than others until"), "{said}");
        let said = told(2, [node(1, false), node(2, false)]);
        assert!(said.contains("every other chunk is whole and at home; 2 chunks lost"), "{said}");
    }
}
