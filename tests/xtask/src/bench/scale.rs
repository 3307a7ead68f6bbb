//! The client's costs in a share of a million files: its times against the same share at a tenth
//! of that, and its memory against a fixed budget.
//!
//! The files are empty, so only their names travel.

use std::ops::Range;
use std::path::Path;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::failure::Failure;

use super::client::Node;
use super::data::{self, Sizes};
use super::http::Connection;
use super::process;
use super::row::{Figure, Row};

const FILES_VARIABLE: &str = "SCAIDRIVE_TEST_SCALE_FILES";
/// The large share has this many times the files of the small one. No time may grow faster.
const GROWTH: u64 = 10;
/// The client's memory budget, whatever the number of files.
const MEMORY_MAX: Figure = Figure::Bytes(500_000_000);
/// Files of one batch upload.
const BATCH: u64 = 1_000;
/// How long the client waits for the node to index the new files.
const INDEXING_TIMEOUT: Duration = Duration::from_secs(300);

const ROWS: [&str; 4] =
    ["scale-first-sync", "scale-first-memory", "scale-restart", "scale-restart-memory"];

pub(super) fn rows(binaries: &Path, scratch: &Path, sizes: Sizes) -> Result<Vec<Row>, Failure> {
    let small = data::number_from_env(FILES_VARIABLE, sizes.many_files)?.div_ceil(GROWTH);
    let large = small.saturating_mul(GROWTH);
    let node = Node::start(binaries, scratch)?;
    let share = node.client(scratch.join("setup")).share()?;
    fill(&node, &share, 0..small)?;
    let before = measure(&node, &share, scratch, small)?;
    fill(&node, &share, small..large)?;
    let after = measure(&node, &share, scratch, large)?;
    let row = |index: usize| {
        let (baseline, against, bound) = match after[index] {
            Figure::Seconds(_) => (before[index], "a tenth of the files", GROWTH as f64),
            _ => (MEMORY_MAX, "a fixed budget", 1.0),
        };
        Row { name: ROWS[index], ours: after[index], baseline, against, bound }
    };
    Ok((0..ROWS.len()).map(row).collect())
}

/// Creates empty files, a hundred to a folder, and prints what they cost the node.
fn fill(node: &Node, share: &str, numbers: Range<u64>) -> Result<(), Failure> {
    let mut connection = Connection::open(node.url(), &node.token)?;
    let url = format!("/api/v1/files/batch?share_id={share}");
    let headers = "Content-Type: multipart/form-data; boundary=part\r\n";
    let part = |name: &str, content: &str| {
        format!("--part\r\nContent-Disposition: form-data; name=\"{name}\"\r\n\r\n{content}\r\n")
    };
    let start = Instant::now();
    for first in numbers.clone().step_by(BATCH as usize) {
        let batch = first..numbers.end.min(first + BATCH);
        let contents = part("content", "").repeat((batch.end - first) as usize);
        let items = batch.map(|number| {
            let path = format!("scale/{}/{}/{number:07}.bin", number / 10_000, number / 100 % 100);
            json!({ "client_ref": number.to_string(), "path": path })
        });
        let items = part("items", &items.collect::<Value>().to_string());
        let body = format!("{items}{contents}--part--\r\n");
        connection.send("POST", &url, headers, &mut body.as_bytes(), body.len() as u64)?;
    }
    let created = (numbers.end - numbers.start) as f64;
    let rate = Figure::PerSecond(created / start.elapsed().as_secs_f64());
    process::wait_until_idle(&[node.pid()], INDEXING_TIMEOUT)?;
    println!(
        "{} files: created at {rate}; the node has {} in memory and {} on disk",
        numbers.end,
        Figure::Bytes(process::memory(&[node.pid()], process::RESIDENT)?),
        Figure::Bytes(node.bytes_on_disk()?),
    );
    Ok(())
}

/// Syncs the share twice with a new client, and returns the figures of [`ROWS`].
fn measure(node: &Node, share: &str, scratch: &Path, files: u64) -> Result<[Figure; 4], Failure> {
    let client = node.client(scratch.join(format!("client-{files}")));
    let (folder, remote) = (scratch.join(format!("files-{files}")), format!("{share}:/scale"));
    let sync = |label: &str| {
        process::observe(label, &[node.pid()], || client.sync_with_memory(&folder, &remote))
    };
    let (first, first_memory) = sync("first sync")?;
    let mut synced = 0_u64;
    data::visit_files(&folder, &mut |_| {
        synced += 1;
        Ok(())
    })?;
    if synced != files {
        let got = format!("{synced} files of {files}");
        return Err(Failure::Answer { from: format!("sync {remote}"), wanted: "every file", got });
    }
    let (restart, restart_memory) = sync("start with no change")?;
    println!("the client's memory: {first_memory}, then {restart_memory}");
    Ok([first, first_memory, restart, restart_memory])
}
