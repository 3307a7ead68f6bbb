//! A backup is restored beside the live cluster. `SCAIDRIVE_TEST_LIVE_BINARIES` names a folder with
//! the release that the live cluster runs, and that makes the backup.

use std::io::{Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::{fs, thread};

use serde_json::{Value, json};
use tests::smtp::Smtp;
use tests::{Server, Start, wait};
use tests_remote::Samba;

use super::{ALLOW_LOOPBACK, Admin, Connector, SMB, checksum, list, local_tree, put, text};
use crate::audit::receiver::Receiver;

const KINDS: [&str; 9] = [
    "connectors",
    "webhooks",
    "forwarding",
    "mail",
    "directory",
    "backups",
    "expiry",
    "links",
    "purges",
];

/// A TCP relay on loopback that counts connections.
struct Relay {
    port: u16,
    connections: Arc<AtomicUsize>,
}

impl Relay {
    /// No bytes pass while `valve` is locked.
    fn to(target: u16, valve: &Arc<Mutex<()>>) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let port = listener.local_addr().expect("an address").port();
        let connections = Arc::new(AtomicUsize::new(0));
        let (count, valve) = (Arc::clone(&connections), Arc::clone(valve));
        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                count.fetch_add(1, Ordering::SeqCst);
                let Ok(server) = TcpStream::connect(("127.0.0.1", target)) else { continue };
                for pair in [[&client, &server], [&server, &client]] {
                    let [from, to] = pair.map(|stream| stream.try_clone().expect("a socket"));
                    let valve = Arc::clone(&valve);
                    thread::spawn(move || forward(&from, &to, &valve));
                }
            }
        });
        Self { port, connections }
    }
}

fn forward(mut from: &TcpStream, mut to: &TcpStream, valve: &Mutex<()>) -> std::io::Result<()> {
    let mut buffer = [0; 8_192];
    to.set_nodelay(true)?;
    while let Ok(length @ 1..) = from.read(&mut buffer) {
        drop(valve.lock());
        to.write_all(&buffer[..length])?;
    }
    to.shutdown(Shutdown::Both)
}

/// The systems around a cluster, each behind a relay.
struct Systems {
    samba: Samba,
    receivers: [Receiver; 2],
    smtp: Smtp,
    /// In the order of [`KINDS`].
    relays: [Relay; 4],
    valve: Arc<Mutex<()>>,
}

impl Systems {
    fn start() -> Self {
        let (samba, smtp, valve) = (Samba::start(), Smtp::start(), Arc::default());
        let receivers = ["127.0.0.1"; 2].map(Receiver::start);
        let mail = smtp.environment().into_iter().find(|(name, _)| name.ends_with("PORT"));
        let port = |text: &str| text.rsplit(':').next()?.parse().ok();
        let [hook, sink, mail] = [&receivers[0].url, &receivers[1].url, &mail.expect("a port").1]
            .map(|text| port(text).expect("a port"));
        let relays = [samba.port(), hook, sink, mail].map(|port| Relay::to(port, &valve));
        Self { samba, receivers, smtp, relays, valve }
    }

    fn node(&self, home: &Path, number: u8) -> Start {
        let mut environment = self.smtp.environment();
        environment.push(("SCAIDRIVE_MAIL_PORT".to_owned(), self.relays[3].port.to_string()));
        environment.push((ALLOW_LOOPBACK.0.to_owned(), ALLOW_LOOPBACK.1.to_owned()));
        Start { environment, ..crate::cluster::node(home, number) }
    }

    fn connections(&self) -> [usize; 4] {
        self.relays.each_ref().map(|relay| relay.connections.load(Ordering::SeqCst))
    }

    /// Makes a backup while all four kinds have a job in progress. The live cluster then goes on
    /// without the relays. The last result has the paths of its webhook and its sink.
    fn back_up(&self, home: &Path, backups: &str) -> (Server, Admin, [Connector; 2], [String; 2]) {
        let mut start = self.node(home, 1);
        if let Some(folder) = std::env::var_os("SCAIDRIVE_TEST_LIVE_BINARIES") {
            start.binaries = folder.into();
        }
        let live = start.ready();
        let admin = Admin::new(&live);
        let outwards = json!({ "sync_direction": "scaidrive_to_smb" });
        let export = admin.connect(SMB, self.samba.connector(), outwards);
        admin.call(200, "POST", &format!("{}/pause", export.path), Value::Null);
        admin.write(&export, "out.txt", "out");
        assert_eq!(admin.sync(&export)["status"], "succeeded");
        fs::remove_file(self.samba.path().join("out.txt")).expect("a file");
        let settings = json!({
            "server_port": self.relays[0].port, "conflict_resolution": "CLIENT_WINS",
        });
        let connector = admin.connect(SMB, self.samba.connector(), settings);
        assert_eq!(admin.sync(&connector)["status"], "succeeded");
        let hooks = [("webhook", 1), ("https", 2)].map(|(kind, at)| {
            let url = format!("http://127.0.0.1:{}", self.relays[at].port);
            let new = json!({ "type": kind, "url": url, "secret": "s" });
            format!("/webhooks/{}", text(&admin.call(201, "POST", "/webhooks", new)["id"]))
        });
        let closed = self.valve.lock();
        admin.call(202, "POST", &format!("{}/sync", connector.path), Value::Null);
        admin.change(&connector, json!({ "watch_changes": true }));
        let invitation = json!({ "email": "guest@example.org", "role": "reader" });
        admin.call(201, "POST", &format!("/shares/{}/invitations", connector.share), invitation);
        wait("every job has connected", || !self.connections().contains(&0));
        live.back_up(backups);
        admin.call(200, "POST", &format!("{}/pause", connector.path), Value::Null);
        for (hook, receiver) in hooks.iter().zip(&self.receivers) {
            admin.call(200, "PATCH", hook, json!({ "url": receiver.url, "secret": "s" }));
        }
        let mut start = live.kill();
        drop(closed);
        start.environment.retain(|(name, _)| !name.contains("MAIL"));
        let live = start.ready();
        for relay in &self.relays {
            relay.connections.store(0, Ordering::SeqCst);
        }
        (live, admin, [connector, export], hooks)
    }

    /// Checks that a number arrives for two events, and that `restore_id` tells them apart.
    fn assert_numbers_are_qualified(&self) {
        for receiver in &self.receivers {
            wait("both clusters have used a number", || {
                let events: Vec<_> = receiver.requests().iter().flat_map(|it| it.lines()).collect();
                let mut is_reused = false;
                for (a, b) in events.iter().flat_map(|a| events.iter().map(move |b| (a, b))) {
                    if a["number"] == b["number"] {
                        let is_same = a["event_id"] == b["event_id"];
                        assert_eq!(a["restore_id"] == b["restore_id"], is_same, "{a} {b}");
                        is_reused |= !is_same;
                    }
                }
                is_reused
            });
        }
    }
}

/// Waits for several rounds of the loops that start runs and jobs.
pub(super) fn wait_for_rounds(server: &Server) {
    let last_round = || {
        let status = server.status();
        let is_starter = |line: &&Value| matches!(text(&line["name"]), "connectors" | "jobs");
        let loops = list(&status["loops"]).iter().filter(is_starter);
        loops.map(|line| line["last_success_at"].as_i64()).min().flatten()
    };
    for _ in 0..3 {
        let before = last_round();
        wait("the loops have run again", || last_round() > before);
    }
}

fn assert_merged(admin: &Admin, connector: &Connector, root: &Path) {
    // P11: what the source has moved or deleted is not published there again without a decision.
    let run = admin.sync(connector);
    assert_eq!(run["held_deletions"], 1, "{run:#}");
    assert_eq!(["gone", "renamed.txt"].map(|path| root.join(path).exists()), [false; 2]);
    assert_eq!(local_tree(root)["damaged.txt"], checksum(b"damage"));
    let open = admin.get(&format!("/sync/conflicts?share_id={}", connector.share));
    let id = text(&open["conflicts"][0]["id"]);
    let resolve = format!("/sync/conflicts/{id}/resolve?resolution=KEEP_BOTH");
    admin.call(200, "POST", &resolve, Value::Null);
    let run = admin.run(connector, "deletions", json!({ "decision": "reject" }));
    assert_eq!(run["status"], "succeeded", "{run:#}");
    let tree = admin.tree(connector);
    assert_eq!(tree, local_tree(root));
    for name in FILES.into_iter().chain(["new.txt"]) {
        let path = if name == "renamed.txt" { "renamed.txt.locked" } else { name };
        assert_eq!(tree.get(path), Some(&checksum(name.as_bytes())), "{name} in {tree:#?}");
    }
    assert!(tree.values().any(|sum| *sum == checksum(b"damage")), "{tree:#?}");
    let runs = admin.get(&format!("{}/runs", connector.path));
    assert!(list(&runs["runs"]).iter().all(|run| run["deleted"] == 0), "{runs:#}");

    // Only the first run merges.
    admin.call(204, "DELETE", &admin.route(connector, "same.txt"), Value::Null);
    wait("a deletion reaches the source again", || !root.join("same.txt").exists());
}

/// P11: neither the merge nor a later run publishes a missing file without a decision.
fn assert_export_waits(admin: &Admin, export: &Connector, root: &Path) {
    for _ in 0..2 {
        assert_eq!(admin.sync(export)["held_deletions"], 1);
        assert!(!root.join("out.txt").exists());
    }
    admin.run(export, "deletions", json!({ "decision": "reject" }));
    assert!(root.join("out.txt").exists());
}

const FILES: [&str; 5] = ["same.txt", "damaged.txt", "gone/there.txt", "here.txt", "renamed.txt"];

#[test]
fn a_restored_cluster_connects_to_nothing_until_resumed_and_then_merges() {
    let (home, systems) = (tempfile::tempdir().expect("a directory"), Systems::start());
    let (root, backups) = (systems.samba.path(), home.path().join("backups").display().to_string());
    FILES.iter().for_each(|name| put(&root, name, name));
    let (_live, mut admin, [connector, export], hooks) = systems.back_up(home.path(), &backups);
    put(&root, "damaged.txt", "damage");
    put(&root, "new.txt", "new.txt");
    fs::remove_dir_all(root.join("gone")).expect("a folder");
    fs::rename(root.join("renamed.txt"), root.join("renamed.txt.locked")).expect("a file");

    let start = systems.node(home.path(), 2);
    let restored = crate::cluster::succeeded(&start.restore(&backups));
    let copy = start.ready();
    admin.token = copy.token(super::ADMIN);
    admin.turn_to(&copy);
    assert_eq!(restored["missing_credentials"], json!([]));
    admin.call(204, "DELETE", &admin.route(&connector, "here.txt"), Value::Null);
    wait_for_rounds(&copy);
    assert_eq!(systems.connections(), [0; 4]);
    let tests = hooks.iter().chain([&connector.path]).map(|path| format!("{path}/test"));
    for path in tests.chain([format!("{}/sync", connector.path)]) {
        let response = admin.try_call("POST", &path, Value::Null).expect("a response").1;
        assert!(response.to_string().contains("scaidrived resume"), "{path}: {response}");
    }
    assert_eq!(restored["paused"], json!(KINDS));
    let status = copy.command(&["status"]);
    assert!(status.contains(&KINDS.join(", ")) && status.contains("resume all"), "{status}");
    assert!(status.contains("Access that ended") && status.contains("legal holds"), "{status}");
    assert_eq!(admin.get("/admin/paused-integrations")["paused"], json!(KINDS));
    assert_eq!(admin.metric(&copy, "integration_paused{kind=\"mail\"}"), 1);

    let operator = Admin::with_role(&copy, "operator@example.org", "super_admin");
    let resume = |by: &Admin, status: u16, kinds: &[&str]| {
        by.call(status, "POST", "/cluster/resume", json!({ "integrations": kinds }))
    };
    resume(&admin, 403, &["all"]);
    for invalid in [&[][..], &["mail", "fax"], &["mail"; 17]] {
        resume(&operator, 422, invalid);
    }
    assert_eq!(systems.connections(), [0; 4]);
    resume(&operator, 200, &KINDS[4..]);
    for at in [3, 2, 1] {
        assert_eq!(resume(&operator, 200, &[KINDS[at]])["paused"], json!(KINDS[..at]));
        wait("the resumed kind connects", || systems.connections()[at] > 0);
        assert_eq!(systems.connections()[..at], [0; 4][..at]);
    }
    systems.smtp.wait_for("guest@example.org");
    systems.assert_numbers_are_qualified();
    assert!(copy.command(&["resume", "all"]).contains("Nothing is paused"));
    assert_merged(&admin, &connector, &root);
    assert_export_waits(&admin, &export, &root);
    let events = admin.get("/enterprise/audit/events?action=cluster.resumed");
    assert_eq!(list(&events["events"]).len(), 5);
}
