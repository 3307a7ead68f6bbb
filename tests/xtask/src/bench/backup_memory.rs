//! The peak memory of a backup, an export and an import, at full size and at a tenth of it.

use std::fs;
use std::ops::Range;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;

use crate::failure::Failure;
use crate::project::describe;

use super::client::{self, Addresses, Client, Running};
use super::data::{self, Sizes};
use super::files;
use super::http::Connection;
use super::process::{ANONYMOUS, RESIDENT, sample_memory};
use super::row::{Figure, Row};

/// 200,000 files of this size are 2,000 MiB.
const FILE_BYTES: u64 = 10_486;
const BATCH_FILES: u64 = 1_000;
const NAMES: [&str; 3] = ["backup-memory", "export-memory", "import-memory"];

pub(super) fn rows(binaries: &Path, scratch: &Path, sizes: Sizes) -> Result<Vec<Row>, Failure> {
    let (source, files) = (scratch.join("source"), sizes.many_files / 5);
    let mut share = None;
    let mut measure = |numbers: Range<u64>| {
        let mut node = start(binaries, &source)?;
        let token = client::token(binaries, &source)?;
        let client = Client::new(binaries, scratch.join("home"), &node.url, &token);
        let id = share.take().map_or_else(|| client.share(), Ok)?;
        let mut connection = Connection::open(&node.url, &token)?;
        let tenant = files::text(&connection.get("/api/v1/users/me")?, "/tenant_id")?;
        fill(&mut connection, &id, numbers)?;
        share = Some(id);
        drop(connection);
        node.stop()?;
        data::in_empty_folder(&scratch.join("copies"), |folder| {
            let backup = "backup --to backup --recovery-key-file ../recovery.key";
            let backup = peak(binaries, &source, folder, backup)?;
            fs::remove_dir_all(folder.join("backup")).map_err(Failure::file(folder))?;
            let export = format!("tenant export {tenant} --to archive --key-file key");
            let export = peak(binaries, &source, folder, &export)?;
            let import = "tenant import --from archive --key-file key --name moved";
            Ok([backup, export, peak(binaries, &folder.join("destination"), folder, import)?])
        })
    };
    let (tenth, full) = (measure(0..files / 10)?, measure(files / 10..files)?);
    let against = "a tenth of the size";
    let row = |at: usize| Row {
        name: NAMES[at],
        ours: full[at],
        baseline: tenth[at],
        against,
        bound: 1.5,
    };
    Ok((0..NAMES.len()).map(row).collect())
}

/// Search is off, because indexing would overlap with the measurements.
fn start(binaries: &Path, data: &Path) -> Result<Running, Failure> {
    let mut serve = client::order(binaries, "serve", data, &Addresses::any());
    serve.env("SCAIDRIVE_SEARCH_ENABLED", "false");
    Ok(Running::spawn(serve)?.0)
}

/// The files differ only in their first bytes, which is enough: each is one chunk, and chunks are
/// deduplicated and compressed one by one.
fn fill(connection: &mut Connection, share: &str, numbers: Range<u64>) -> Result<(), Failure> {
    let random = data::bytes(FILE_BYTES - 8, 31);
    let rest: String = random.into_iter().map(|byte| char::from(byte & 0x7f)).collect();
    let file =
        |number: u64| (format!("{}/{number}.bin", number / 100), format!("{number:08}{rest}"));
    let began = Instant::now();
    for first in numbers.clone().step_by(BATCH_FILES as usize) {
        let batch: Vec<_> = (first..numbers.end.min(first + BATCH_FILES)).map(file).collect();
        files::create(connection, share, &batch)?;
    }
    println!("{} files: created after {:.1?}", numbers.end, began.elapsed());
    Ok(())
}

/// Runs a command in `folder` on a node that has just started, and returns the anonymous memory of
/// both processes at its peak.
fn peak(binaries: &Path, data: &Path, folder: &Path, line: &str) -> Result<Figure, Failure> {
    let (mut node, began) = (start(binaries, data)?, Instant::now());
    let mut command = Command::new(binaries.join("scaidrived"));
    command.args(line.split(' ')).arg("--json").arg("--data-dir").arg(data);
    command.current_dir(folder).stdout(Stdio::null());
    let mut child = command.spawn().map_err(Failure::io(describe(&command)))?;
    let pids = [node.pid(), child.id()];
    let ((status, anonymous), resident) =
        sample_memory(&pids, RESIDENT, || sample_memory(&pids, ANONYMOUS, || child.wait()));
    let status = status.map_err(Failure::io(describe(&command)))?;
    if !status.success() {
        let (from, got) = (describe(&command), status.to_string());
        return Err(Failure::Output { from, wanted: "success", got });
    }
    println!("{line}: {:.1?}, {resident} resident, {anonymous} anonymous", began.elapsed());
    node.stop()?;
    Ok(anonymous)
}
