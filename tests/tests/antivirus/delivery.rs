//! Colleagues get a file after its verdict, and a device sets aside what is found infected later.
//!
//! Set `SCAIDRIVE_TEST_RELEASED_CLIENT` to the folder of a released `scaidrive` to test it too.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

use node_base::Timestamp;
use serde_json::{Value, json};
use tests::{Clamd, Client, Ran, wait, wait_until_scanned};

use super::clients::{BOB, Files, Office, assert_same, marked, read_all};
use crate::desktop::harness::text;
use crate::identity::{call, get};

/// Sets its flag also if the test fails, so that the threads of a scope end.
struct Finish<'a>(&'a AtomicBool);

impl Drop for Finish<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

fn now_ms() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).expect("after 1970").as_millis() as i64
}

/// Returns when each file got its verdict, as the change feed reports it, by name.
fn verdict_times(office: &Office) -> BTreeMap<String, i64> {
    let path = format!("/sync/changes?share_id={}&limit=5000", office.share_id);
    let page = get(&office.ann.server, office.ann.client.token(), &path, 200);
    let list = |name: &str| page[name].as_array().cloned().unwrap_or_default();
    let name_of =
        |entry: Value| Some((text(&entry["resource_id"]), entry["name"].as_str()?.into()));
    let names: BTreeMap<String, String> = list("changes").into_iter().filter_map(name_of).collect();
    let time_of = |state: Value| {
        let at: Timestamp = text(&state["scanned_at"]).parse().expect("a time");
        (names[&text(&state["file_id"])].clone(), at.millis())
    };
    list("scan_states").into_iter().map(time_of).collect()
}

/// Ann uploads 1,000 files while Bob syncs `root`. `round` runs again and again meanwhile.
fn check_1000_files(
    office: &Office,
    client: &str,
    bob: &Client,
    root: &str,
    round: &(dyn Fn() + Sync),
) {
    let file = |number: usize| {
        let content = format!("file {number} ").into_bytes();
        (format!("{number}.txt"), if number % 100 == 50 { marked(&content) } else { content })
    };
    let (all, root) = (Files::from_iter((0..1_000).map(file)), bob.path(root));
    let mut clean = all.clone();
    clean.retain(|_, content| !content.ends_with(Clamd::MARKER.as_bytes()));
    let (is_done, mut arrivals) = (AtomicBool::new(false), BTreeMap::new());
    std::thread::scope(|scope| {
        let _finish = Finish(&is_done);
        scope.spawn(|| {
            while !is_done.load(Ordering::Relaxed) {
                round();
            }
        });
        scope.spawn(|| office.upload(&all));
        wait("the clean files arrive", || {
            for entry in fs::read_dir(&root).into_iter().flatten().flatten() {
                let name = entry.file_name().to_string_lossy().into_owned();
                if all.contains_key(&name) {
                    arrivals.entry(name).or_insert_with(now_ms);
                }
            }
            clean.keys().all(|name| arrivals.contains_key(name))
        });
    });
    // A client would take a missing file for a deletion only in a later round.
    round();
    office.put("last.txt", b"last");
    wait("a later file arrives", || {
        round();
        root.join("last.txt").exists()
    });
    assert_eq!((arrivals.len(), clean.len()), (990, 990));
    let mut found = read_all(&root);
    found.retain(|name, _| name != "last.txt" && !name.starts_with('.'));
    assert_same(&found, &clean);
    let marker = Clamd::MARKER.as_bytes();
    assert!(!read_all(bob.home()).values().any(|content| content.ends_with(marker)));
    assert_eq!(office.ann.client.run(&["ls", "Team:/", "--json"]).output.lines().count(), 1_001);
    assert_eq!(office.ann.client.run(&["trash", "Team", "--json"]).output, "");

    let verdicts = verdict_times(office);
    let mut delays = Vec::from_iter(arrivals.iter().map(|(name, at)| at - verdicts[name]));
    delays.sort_unstable();
    let (median, longest) = (delays[delays.len() / 2], delays[delays.len() - 1]);
    eprintln!("{client}: from verdict to disk in {median} ms (median), {longest} ms (longest)");
}

#[test]
fn a_running_sync_gets_990_of_1000_files_and_none_of_the_infected_ones() {
    let released = std::env::var_os("SCAIDRIVE_TEST_RELEASED_CLIENT").map(PathBuf::from);
    for binaries in [tests::binaries()].into_iter().chain(released) {
        let office = Office::new(Clamd::start());
        let bob = office.bob().with_binaries(&binaries);
        fs::create_dir(bob.path("Team")).expect("created");
        let _sync = bob.start(&["sync", "Team", "Team"]);
        let idle = || std::thread::park_timeout(std::time::Duration::from_millis(50));
        check_1000_files(&office, &binaries.display().to_string(), &bob, "Team", &idle);
    }
}

#[test]
fn nextcloudcmd_gets_990_of_1000_files_and_none_of_the_infected_ones() {
    let office = Office::new(Clamd::start());
    let bob = office.bob();
    let password = text(&bob.json(&["app-password", "create", "test"])["secret"]);
    fs::create_dir(bob.path("nextcloud")).expect("created");
    let round = || {
        let mut command = Command::new("nextcloudcmd");
        command.args(["--non-interactive", "--silent", "--user", BOB, "--password", &password]);
        command.arg(bob.path("nextcloud")).arg(&office.ann.server.url);
        Ran::of(command.env("HOME", bob.home()).env("LC_ALL", "C.UTF-8").stdin(Stdio::null()));
    };
    check_1000_files(&office, "nextcloudcmd", &bob, "nextcloud/Team", &round);
}

#[test]
fn devices_set_aside_a_file_that_newer_signatures_find_and_get_it_back_after_a_release() {
    let office = Office::new(Clamd::start());
    let content = b"a text with A-LATER-MARKER in it";
    office.put("late.txt", content);
    office.put("good.txt", b"good");
    let (running, once) = (office.bob(), Client::new(&office.ann.server, BOB).with_device("once"));
    for device in [&running, &once] {
        fs::create_dir(device.path("Team")).expect("created");
        device.run(&["sync", "Team", "Team", "--once"]);
    }
    let log = running.path("log");
    let _sync = running.start_logged(&["sync", "Team", "Team"], &log);
    office.put("third.txt", b"third");
    wait("the sync runs", || running.path("Team/third.txt").exists());

    office.clamd.update_signatures(2, 0, &["A-LATER-MARKER"]);
    office.ann.server.command(&["antivirus", "scan", "--again"]);
    wait_until_scanned(&office.ann.server);
    let notice = "found malware in late.txt, so it was moved to the local trash";
    wait("the user is notified", || fs::read_to_string(&log).is_ok_and(|log| log.contains(notice)));
    let ran = once.try_run(&["sync", "Team", "Team", "--once"]);
    assert!(ran.code == Some(3) && ran.errors.contains(notice), "{ran:?}");
    once.try_run(&["sync", "Team", "Team", "--once"]);
    for device in [&running, &once] {
        let names = Vec::from_iter(read_all(&device.path("Team")).into_keys());
        assert_eq!(names, ["good.txt", "third.txt"]);
        assert!(read_all(device.home()).values().any(|found| found == content));
    }
    assert_eq!(office.ann.client.run(&["trash", "Team", "--json"]).output, "");

    office.release("late.txt", 1);
    wait("the file returns", || running.path("Team/late.txt").exists());
    once.run(&["sync", "Team", "Team", "--once"]);
    assert_eq!(fs::read(once.path("Team/late.txt")).expect("read"), content);
}

#[test]
fn a_slow_scan_keeps_a_file_from_a_colleague_and_not_from_its_uploader() {
    let clamd = Clamd::on_tcp(&[]);
    let relay = super::relay::Relay::start(clamd.address());
    let office = Office::new(clamd);
    let (ann, bob) = (&office.ann, office.bob());
    ann.server.command(&["antivirus", "enable", "--clamd", &relay.address]);
    ann.put("Team:/slow.txt", super::relay::HOLD);
    assert_eq!(ann.client.run(&["cat", "Team:/slow.txt"]).output, super::relay::HOLD);
    let id = text(&office.stat("slow.txt")["id"]);
    let refusal = get(&ann.server, bob.token(), &format!("/files/{id}/content"), 403);
    assert_eq!(refusal["error"]["params"], json!({"cause": "pending"}));
    let states = call(&ann.server, bob.token(), "POST /scan-states", &json!({"ids": [id]}), 200);
    assert_eq!(states["states"][0]["is_withheld"], true);
    relay.open();
    wait_until_scanned(&ann.server);
    assert_eq!(bob.run(&["cat", "Team:/slow.txt"]).output, super::relay::HOLD);
}
