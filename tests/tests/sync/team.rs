//! Two users with a share of their own, on a node that all running tests use.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, Weak};

use tests::tree::{Tree, differences, digest};
use tests::{Device, Ran, Running, SyncNode, wait, wait_until_resolved};

/// A static is never dropped, so it holds the node weakly and the last test ends the process.
pub(crate) fn node() -> Arc<SyncNode> {
    static NODE: Mutex<Weak<SyncNode>> = Mutex::new(Weak::new());
    let mut slot = NODE.lock().expect("the node started");
    let node = slot.upgrade().unwrap_or_else(|| Arc::new(SyncNode::start()));
    *slot = Arc::downgrade(&node);
    node
}

/// Runs a test after Ann has synced what the script `setup` creates. The share also has a file
/// `readme`, so that no deletion empties it.
pub(crate) fn with_team(setup: &str, test: impl FnOnce(&mut User<'_>, &User<'_>)) {
    static TEAMS: AtomicU64 = AtomicU64::new(0);
    let (node, logs) = (node(), tempfile::tempdir().expect("a temporary folder"));
    let team = TEAMS.fetch_add(1, Ordering::Relaxed);
    let devices = node.add_team(team, ["ann", "bob"], logs.path());
    let [mut ann, bob] = devices.map(|device| User { device });
    ann.shell(&format!("echo readme > readme\n{setup}"));
    ann.sync(&[]);
    test(&mut ann, &bob);
}

/// Prints the client's log if the test fails.
pub(crate) struct User<'a> {
    pub(crate) device: Device<'a>,
}

impl User<'_> {
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.device.root().join(name)
    }

    /// Runs a script in the synced folder. A watching client sees all of its changes at once.
    pub(crate) fn shell(&self, script: &str) {
        let mut shell = Command::new("sh");
        shell.args(["-ec", script]).current_dir(self.device.root()).env_clear();
        shell.env("PATH", std::env::var_os("PATH").expect("a search path"));
        self.while_suspended(|| {
            self.device.note(script);
            let ran = Ran::of(shell.env("HOME", self.device.client.home()));
            assert_eq!(ran.code, Some(0), "{script}: {ran:?}");
        });
    }

    pub(crate) fn while_suspended(&self, work: impl FnOnce()) {
        self.device.process.iter().for_each(Running::suspend);
        work();
        self.device.process.iter().for_each(Running::resume);
    }

    #[track_caller]
    pub(crate) fn sync(&self, flags: &[&str]) {
        let ran = self.device.sync_once(flags);
        assert_eq!(ran.code, Some(0), "{}", ran.errors);
    }

    /// Changes the share with a script.
    pub(crate) fn publish(&self, script: &str) {
        self.sync(&[]);
        self.shell(script);
        self.sync(&[]);
    }

    pub(crate) fn watch(&mut self) {
        self.device.start(&[]);
        wait_until_watching(&self.device.log);
    }

    pub(crate) fn wait_until_held(&self) {
        wait("the proxy holds traffic", || self.device.proxy.has_held());
    }

    pub(crate) fn id(&self, remote: &str) -> String {
        self.device.client.json(&["stat", remote])["id"].as_str().expect("an id").to_owned()
    }

    /// Waits until the share has exactly these files, each written as `PATH=LINE`.
    #[track_caller]
    pub(crate) fn wait_for_share(&self, files: &str) {
        let expected = parse_tree(files);
        let compare = || differences(["expected", "server"], &expected, &self.device.remote_tree());
        assert_eq!(wait_until_resolved(compare), [""; 0]);
    }

    /// Asserts that the share and the synced folder both have exactly these files.
    #[track_caller]
    pub(crate) fn assert_files(&self, files: &str) {
        self.assert_tree(&parse_tree(files));
    }

    #[track_caller]
    pub(crate) fn assert_tree(&self, expected: &Tree) {
        let device = &self.device;
        for (side, found) in [("server", device.remote_tree()), ("client", device.local_tree())] {
            assert_eq!(differences(["expected", side], expected, &found), [""; 0]);
        }
    }
}

impl Drop for User<'_> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let log = fs::read_to_string(&self.device.log).unwrap_or_default();
            eprintln!("==== {}\n{log}", self.device.name);
        }
    }
}

pub(crate) fn wait_until_watching(log: &Path) {
    wait("the client watches", || fs::read_to_string(log).is_ok_and(|it| it.contains("Watching")));
}

/// Waits for a condition that takes a request to check.
#[track_caller]
pub(crate) fn poll(what: &str, mut condition: impl FnMut() -> bool) {
    let unmet = wait_until_resolved(|| Vec::from_iter((!condition()).then(|| what.to_owned())));
    assert!(unmet.is_empty(), "timed out waiting until {what}");
}

fn parse_tree(files: &str) -> Tree {
    let mut tree = Tree::new();
    for file in files.split_whitespace().chain(["readme=readme"]) {
        let (path, line) = file.split_once('=').expect("PATH=LINE");
        tree.extend(path.match_indices('/').map(|(end, _)| (path[..end].into(), None)));
        tree.insert(path.into(), Some(digest(format!("{line}\n").as_bytes())));
    }
    tree
}
