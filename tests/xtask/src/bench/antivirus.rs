//! How much a node's memory grows while a real `clamd` scans its files.

use std::fs;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::failure::Failure;
use crate::project::{describe, output};

use super::client::{self, Addresses, Client, Running};
use super::data::{self, Sizes};
use super::files;
use super::http::Connection;
use super::process::{self, ANONYMOUS, sample_memory};
use super::row::{Figure, Row};

/// `clamd` scans no file of 2 GiB or more, so the 5 GiB are this many large files.
const FILES: u64 = 5;
const GROWTH_MAX: Figure = Figure::Bytes(50_000_000);
/// Only the end of the last file has it, which proves that the scan got there.
const MARKER: &[u8] = b"SCAIDRIVE-HARMLESS-TEST-MARKER";
const TIMEOUT: Duration = Duration::from_secs(1_800);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Ends when dropped.
struct Clamd(Child);

impl Drop for Clamd {
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

pub(super) fn rows(binaries: &Path, scratch: &Path, sizes: Sizes) -> Result<Vec<Row>, Failure> {
    let socket = scratch.join("clamd.socket");
    let _clamd = start_clamd(scratch, &socket)?;
    let data = scratch.join("node");
    let ids = upload(binaries, scratch, &data, sizes.large)?;

    // A new process has no memory left over from the uploads, which the scans could reuse.
    let node = start(binaries, &data)?;
    process::wait_until_idle(&[node.pid()], TIMEOUT)?;
    let idle = process::memory(&[node.pid()], ANONYMOUS)?;
    let antivirus = |arguments: &[&str]| {
        let mut command = Command::new(binaries.join("scaidrived"));
        command.arg("antivirus").args(arguments).arg("--json").arg("--data-dir").arg(&data);
        output(&mut command).map(|text| serde_json::from_str::<Value>(&text).unwrap_or_default())
    };
    let began = Instant::now();
    let (scanned, peak) = sample_memory(&[node.pid()], ANONYMOUS, || {
        antivirus(&["enable", "--clamd", &socket.to_string_lossy(), "--timeout", "20m"])?;
        wait("an empty queue", || {
            let status = antivirus(&["status"])?;
            Ok(status["queued"] == 0 && status["is_scanning_existing"] == false)
        })
    });
    scanned?;
    let took = Figure::Seconds(began.elapsed().as_secs_f64());
    check_verdicts(&mut Connection::open(&node.url, &client::token(binaries, &data)?)?, &ids)?;
    println!("anonymous memory: {} before, {peak} at the peak", Figure::Bytes(idle));
    let growth = match peak {
        Figure::Bytes(peak) => Figure::Bytes(peak.saturating_sub(idle)),
        unknown => unknown,
    };
    Ok(vec![
        Row::at_most("antivirus-memory", growth, GROWTH_MAX, "a fixed budget", 1.0),
        Row::reported("antivirus-time", took, "with one signature"),
    ])
}

/// Search is off, because indexing would overlap with the measurement.
fn start(binaries: &Path, data: &Path) -> Result<Running, Failure> {
    let mut serve = client::order(binaries, "serve", data, &Addresses::any());
    serve.env("SCAIDRIVE_SEARCH_ENABLED", "false");
    Ok(Running::spawn(serve)?.0)
}

/// Returns the ids of the files.
fn upload(binaries: &Path, scratch: &Path, data: &Path, size: u64) -> Result<Vec<String>, Failure> {
    let mut node = start(binaries, data)?;
    let token = client::token(binaries, data)?;
    let client = Client::new(binaries, scratch.join("home"), &node.url, &token);
    let (share, file, mut ids) = (client.share()?, scratch.join("large.bin"), Vec::new());
    for number in 1..=FILES {
        data::file(&file, size, 200 + number)?;
        if number == FILES {
            let opened = fs::OpenOptions::new().append(true).open(&file);
            let appended = opened.and_then(|mut end| std::io::Write::write_all(&mut end, MARKER));
            appended.map_err(Failure::file(&file))?;
        }
        let remote = format!("{share}:/{number}.bin");
        client.transfer(&["put", &file.to_string_lossy(), &remote])?;
        ids.push(files::text(&client.ask(&["stat", &remote])?, "/id")?);
    }
    fs::remove_file(&file).map_err(Failure::file(&file))?;
    process::wait_until_idle(&[node.pid()], TIMEOUT)?;
    node.stop()?;
    Ok(ids)
}

fn check_verdicts(connection: &mut Connection, ids: &[String]) -> Result<(), Failure> {
    let list = connection.post("/api/v1/scan-states", &json!({ "ids": ids }))?;
    let states = list["states"].as_array().map_or(&[][..], Vec::as_slice);
    let count = |status: &str| states.iter().filter(|it| it["status"] == status).count() as u64;
    if (count("clean"), count("infected")) == (FILES - 1, 1) {
        return Ok(());
    }
    let (from, wanted) = ("POST /scan-states".to_owned(), "one infected file, and the rest clean");
    Err(Failure::Output { from, wanted, got: list.to_string() })
}

fn start_clamd(scratch: &Path, socket: &Path) -> Result<Clamd, Failure> {
    let (database, settings) = (scratch.join("signatures"), scratch.join("clamd.conf"));
    let hex: String = MARKER.iter().map(|byte| format!("{byte:02x}")).collect();
    let text = format!(
        "Foreground yes\nAlertExceedsMax yes\nMaxScanTime 0\nStreamMaxLength 2000M\n\
         MaxFileSize 2000M\nMaxScanSize 4000M\nLocalSocket {}\nDatabaseDirectory {}\n\
         TemporaryDirectory {}\n",
        socket.display(),
        database.display(),
        scratch.display(),
    );
    fs::create_dir(&database)
        .and_then(|()| fs::write(database.join("test.ndb"), format!("Test.Marker:0:*:{hex}\n")))
        .and_then(|()| fs::write(&settings, text))
        .map_err(Failure::file(scratch))?;
    // `tests/run` unpacks the program beside the benchmark's folder.
    let unpacked = scratch.with_file_name("clamd").join("usr/sbin/clamd");
    let mut command = Command::new(if unpacked.exists() { &unpacked } else { Path::new("clamd") });
    command.arg("--config-file").arg(settings).stdin(Stdio::null()).stdout(Stdio::null());
    let mut clamd = Clamd(command.spawn().map_err(Failure::io(describe(&command)))?);
    wait("the socket of clamd", || match clamd.0.try_wait() {
        Ok(None) => Ok(socket.exists()),
        ended => {
            let (from, got) = (describe(&command), format!("{ended:?}"));
            Err(Failure::Output { from, wanted: "a running scanner", got })
        }
    })?;
    Ok(clamd)
}

fn wait(
    wanted: &'static str,
    mut condition: impl FnMut() -> Result<bool, Failure>,
) -> Result<(), Failure> {
    let began = Instant::now();
    while !condition()? {
        if began.elapsed() > TIMEOUT {
            let got = format!("none after {TIMEOUT:?}");
            return Err(Failure::Output { from: "the virus scan".to_owned(), wanted, got });
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    Ok(())
}
