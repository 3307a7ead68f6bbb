//! Single-node scenarios. Each generates its data, and measures a baseline and then ScaiDrive.

use std::path::{Path, PathBuf};

use serde_json::json;

use crate::failure::Failure;

use super::baseline::{Daemon, direct_copy, openssl_sha256};
use super::client::{Client, Node};
use super::cluster::{Scenario, Setup};
use super::data::{self, Sizes};
use super::http::Connection;
use super::process::{ANONYMOUS, observe, sample_memory};
use super::processor::bound_by_sha;
use super::row::{Figure, Row};
use super::small_files::SmallFiles;

/// One node, one share, and a baseline's daemon beside them.
struct Bench {
    node: Node,
    daemon: Daemon,
    first: Client,
    share: String,
    binaries: PathBuf,
    scratch: PathBuf,
    sizes: Sizes,
}

pub(super) const SCENARIOS: &[(&str, Scenario)] = &[
    ("large", large),
    ("memory", |it| memory(&mut Bench::start(it)?)),
    ("delta", |it| delta(&mut Bench::start(it)?)),
    ("small", small),
    ("listing", |it| listing(&mut Bench::start(it)?)),
    ("many", |it| many(&mut Bench::start(it)?)),
    ("wake", |it| super::wake::measure(it.binaries, &it.scratch.join("node"))),
    ("jobs", |it| super::jobs::rows(it.binaries, it.scratch, it.sizes)),
    ("link-downloads", |it| super::link_downloads::rows(it.binaries, it.scratch, it.sizes)),
    ("source-tree", |it| super::source_tree::rows(it.binaries, it.scratch, it.sizes)),
    ("save", |it| super::save::rows(it.binaries, it.scratch, it.sizes)),
    ("scale", |it| super::scale::rows(it.binaries, it.scratch, it.sizes)),
    ("desktop-idle", |it| super::desktop_idle::rows(it.binaries, it.scratch, it.sizes)),
    ("bandwidth", |it| super::bandwidth::rows(it.binaries, it.scratch, it.sizes)),
    ("backup-memory", |it| super::backup_memory::rows(it.binaries, it.scratch, it.sizes)),
    ("antivirus", |it| super::antivirus::rows(it.binaries, it.scratch, it.sizes)),
    ("import", |it| super::import::rows(it.binaries, it.scratch, it.sizes)),
    ("nextcloud", |it| super::nextcloud::rows(it.binaries, it.scratch, it.sizes)),
    ("breadth", super::breadth::rows),
];

/// A node's memory budgets during ten large uploads, and just after its start.
const MEMORY_MAX: Figure = Figure::Bytes(400_000_000);
const MEMORY_IDLE_MAX: Figure = Figure::Bytes(120_000_000);

/// Requests timed for one figure.
const REQUESTS: usize = 500;

impl Bench {
    fn start(&Setup { binaries, scratch, sizes, .. }: &Setup<'_>) -> Result<Self, Failure> {
        let node = Node::start(binaries, scratch)?;
        let daemon = Daemon::start(scratch)?;
        let first = node.client(scratch.join("first"));
        let share = first.share()?;
        let (binaries, scratch) = (binaries.to_owned(), scratch.to_owned());
        Ok(Self { node, daemon, first, share, binaries, scratch, sizes })
    }

    fn path(&self, name: &str) -> PathBuf {
        self.scratch.join(name)
    }

    fn remote(&self, path: &str) -> String {
        format!("{}:/{path}", self.share)
    }
}

/// A large file up and down. Each round has a new node, which does not know the content.
fn large(setup: &Setup<'_>) -> Result<Vec<Row>, Failure> {
    let file = setup.scratch.join("large.bin");
    data::file(&file, setup.sizes.large, 12)?;
    setup.medians(|setup| compare_large(&Bench::start(setup)?, &file))
}

fn compare_large(bench: &Bench, large: &Path) -> Result<Vec<Row>, Failure> {
    let back = bench.path("large.back");
    data::warm(large)?;
    let hashing = openssl_sha256(large)?;
    let copy = || bench.daemon.copy_synced(large, "large.bin");
    let rsync = observe("rsync up", &[bench.daemon.pid()], copy)?;
    let (remote, node) = (bench.remote("large.bin"), [bench.node.pid()]);
    data::warm(large)?;
    let up = observe("ours up", &node, || bench.first.transfer(&["put", text(large), &remote]))?;
    let get = || bench.first.transfer(&["get", &remote, text(&back)]);
    let down = observe("ours down", &node, get)?;
    let copied = observe("direct copy", &node, || direct_copy(large, &bench.path("large.copy")))?;
    let against = "rsync --fsync to a daemon";
    Ok(vec![
        Row::at_most("upload-large", up.took, hashing, "openssl dgst -sha256 of it", 3.0),
        Row::at_most("upload-large-rsync", up.took, rsync, against, bound_by_sha(0.7, 1.0)),
        Row::at_most("download-large", down.took, copied, "a copy by dd with direct I/O", 1.2),
    ])
}

/// A node's memory during ten consecutive large uploads.
fn memory(bench: &mut Bench) -> Result<Vec<Row>, Failure> {
    bench.node.stop_and_start()?;
    bench.first = bench.node.client(bench.path("first"));
    let idle = bench.node.peak_memory()?;
    let file = bench.path("memory.bin");
    let upload = |number: u64| {
        data::file(&file, bench.sizes.large, 100 + number)?;
        let remote = bench.remote(&format!("memory-{number}.bin"));
        bench.first.transfer(&["put", text(&file), &remote]).map(drop)
    };
    let (uploaded, peak) =
        sample_memory(&[bench.node.pid()], ANONYMOUS, || (0..10).try_for_each(upload));
    uploaded?;
    Ok(vec![
        Row {
            name: "memory-idle",
            ours: idle,
            baseline: MEMORY_IDLE_MAX,
            against: "a fixed budget",
            bound: 1.0,
        },
        Row {
            name: "memory-uploading",
            ours: peak,
            baseline: MEMORY_MAX,
            against: "a fixed budget",
            bound: 1.0,
        },
    ])
}

/// The bytes transferred after edits to a large file.
fn delta(bench: &mut Bench) -> Result<Vec<Row>, Failure> {
    let sizes = bench.sizes;
    let folder = bench.path("delta");
    std::fs::create_dir_all(&folder).map_err(Failure::file(&folder))?;
    let edited = folder.join("edited.bin");
    let name = "edited.bin";
    let remote = bench.remote("delta/edited.bin");
    data::file(&edited, sizes.edited, 21)?;
    bench.daemon.send(&edited, name)?;
    let remote_folder = bench.remote("delta");
    bench.first.ask(&["mkdir", &remote_folder])?;
    bench.first.transfer(&["put", text(&edited), &remote])?;

    data::overwrite(&edited, sizes.edited / 2, sizes.edit, 22)?;
    let rsync_overwrite = bench.daemon.send(&edited, name)?;
    let overwrite = bench.first.transfer(&["put", text(&edited), &remote])?.sent;

    data::insert(&edited, sizes.edited / 100, sizes.edit, 23)?;
    let rsync_insert = bench.daemon.send(&edited, name)?;
    let insert = bench.first.transfer(&["put", text(&edited), &remote])?.sent;

    let again = bench.remote("delta-again.bin");
    let again = bench.first.transfer(&["put", text(&edited), &again])?.sent;

    let second = bench.node.client(bench.path("second"));
    let mirror = bench.path("mirror");
    std::fs::create_dir_all(&mirror).map_err(Failure::file(&mirror))?;
    let sync = ["sync", text(&mirror), &remote_folder, "--once"];
    second.transfer(&sync)?;
    data::overwrite(&edited, sizes.edited / 3, 1, 24)?;
    bench.first.transfer(&["put", text(&edited), &remote])?;
    let seen = second.transfer(&sync)?.received;

    let whole = Figure::Bytes(sizes.edited + sizes.edit);
    let rsync = "bytes that rsync sent";
    let size = "bytes of the file";
    Ok(vec![
        Row::versus("sent-after-overwrite", overwrite, rsync_overwrite, rsync, 1.0),
        Row::versus("sent-after-insertion", insert, rsync_insert, rsync, 1.0),
        Row {
            name: "sent-for-known-content",
            ours: again,
            baseline: whole,
            against: size,
            bound: 0.001,
        },
        Row {
            name: "fetched-for-one-byte",
            ours: seen,
            baseline: whole,
            against: size,
            bound: 0.004,
        },
    ])
}

/// Many small files up and down.
fn small(setup: &Setup<'_>) -> Result<Vec<Row>, Failure> {
    let files = SmallFiles::create(setup.scratch, setup.sizes)?;
    setup.medians(|setup| compare_small(&Bench::start(setup)?, &files))
}

fn compare_small(bench: &Bench, files: &SmallFiles) -> Result<Vec<Row>, Failure> {
    let rsync_up = files.rsync_up(&bench.daemon)?;
    let rsync_down = files.rsync_down(&bench.daemon, &bench.scratch)?;
    let downloader = bench.node.client(bench.path("downloader"));
    let [up, down] =
        files.sync([&bench.first, &downloader], &[bench.node.pid()], &bench.scratch)?;
    Ok(vec![
        Row::versus("sync-small-files", up, rsync_up, "rsync --fsync to a daemon", 2.5),
        Row::at_most("download-small-files", down, rsync_down, "rsync from a daemon", 1.0),
    ])
}

/// Pages of a listing, and path lookup, in a large folder and a small one.
fn listing(bench: &mut Bench) -> Result<Vec<Row>, Failure> {
    super::listing::rows(&bench.node, &bench.share, bench.sizes)
}

/// An empty poll and a node's start must not slow down with the number of files.
fn many(bench: &mut Bench) -> Result<Vec<Row>, Failure> {
    let connect = |bench: &Bench| Connection::open(bench.node.url(), &bench.node.token);
    let changes = format!("/api/v1/sync/changes?share_id={}", bench.share);
    let idle_before = connect(bench)?.poll(&changes)?;

    let (folder, remote_folder) = (bench.path("many"), bench.remote("many"));
    // A larger folder is not copied in one step.
    let files = bench.sizes.small_files / 2;
    data::flat_files(&folder, files, 0, 51)?;
    bench.first.ask(&["mkdir", &remote_folder])?;
    bench.first.transfer(&["sync", text(&folder), &remote_folder, "--once"])?;
    let copy = format!("/api/v1/folders/{}/copy", bench.id(&remote_folder)?);
    let mut connection = connect(bench)?;
    for number in 1..bench.sizes.many_files / files {
        let name = format!("many-{number}");
        let target = json!({ "target_share_id": bench.share, "name": name });
        connection.post(&copy, &target)?;
    }
    let idle_after = connection.poll(&changes)?;

    let empty = Node::start(&bench.binaries, &bench.path("empty"))?.started;
    bench.node.stop_and_start()?;
    let stopped = bench.node.started;
    bench.node.kill_and_start()?;
    let killed = bench.node.started;
    let against = "the start of an empty node";
    Ok(vec![
        Row {
            name: "poll-idle",
            ours: idle_after,
            baseline: idle_before,
            against: "p99 of the same before the files came",
            bound: 3.0,
        },
        Row { name: "start-many-files", ours: stopped, baseline: empty, against, bound: 2.5 },
        Row { name: "start-after-kill", ours: killed, baseline: empty, against, bound: 2.5 },
    ])
}

impl Bench {
    fn id(&self, remote_folder: &str) -> Result<String, Failure> {
        let answer = self.first.ask(&["stat", remote_folder])?;
        answer["id"].as_str().map(str::to_owned).ok_or_else(|| Failure::Output {
            from: format!("stat {remote_folder}"),
            wanted: "an id",
            got: answer.to_string(),
        })
    }
}

impl Connection {
    /// Returns the p99 latency of a poll that finds no changes.
    fn poll(&mut self, changes: &str) -> Result<Figure, Failure> {
        let latest = format!("{changes}&cursor=latest");
        let answer = self.get(&latest)?;
        let cursor = answer["cursor"].as_str().ok_or_else(|| Failure::Output {
            from: latest.clone(),
            wanted: "a cursor",
            got: answer.to_string(),
        })?;
        let escaped: String = cursor.bytes().map(|byte| format!("%{byte:02X}")).collect();
        self.p99(&format!("{changes}&cursor={escaped}"), REQUESTS)
    }
}

fn text(path: &Path) -> &str {
    path.to_str().expect("the target folder came from JSON, so it is UTF-8")
}
