//! The steps of one pass, with the commands of the manual and the runbooks.

use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::failure::Failure;

use super::super::super::client;
use super::super::Setup;
use super::super::nodes::Cluster;
use super::monitor::{self, Step};
use super::servers::Servers;
use super::workload::{Account, OtherUser};

/// A step may take this long, which includes the default of `raft.out_after_ms`.
const TIMEOUT: Duration = Duration::from_secs(900);
/// It may take one more second for this many files.
const FILES_PER_SECOND_MIN: u64 = 1_500;
const REPLACEMENT: u64 = 4;
const RESTORED: u64 = 5;

/// Steps that can be selected. The upload to one node always runs.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Part {
    Grow,
    Restart,
    Replace,
    Backup,
    UploadToThree,
}

impl Part {
    pub(super) const ALL: [Self; 5] =
        [Self::Grow, Self::Restart, Self::Replace, Self::Backup, Self::UploadToThree];
    pub(super) const NAMES: &str = "grow, restart, replace, backup, upload-three";

    pub(super) fn parse(name: &str) -> Option<Self> {
        Self::NAMES.split(", ").position(|it| it == name).map(|index| Self::ALL[index])
    }
}

pub(super) struct Run<'a> {
    /// Starts every printed line.
    label: String,
    files: u64,
    servers: Servers,
    owner: Account,
    user: Option<OtherUser>,
    /// Whether a node was killed since the last step.
    is_failover: bool,
    steps: &'a mut Vec<Step>,
}

fn deadline(files: u64) -> Instant {
    Instant::now() + TIMEOUT + Duration::from_secs(files / FILES_PER_SECOND_MIN)
}

impl<'a> Run<'a> {
    /// Adds each step to `steps`, and returns the first failure. `logs` is replaced.
    pub(super) fn all(
        setup: &Setup<'_>,
        logs: &Path,
        files: u64,
        parts: &[Part],
        steps: &'a mut Vec<Step>,
    ) -> Result<(), Failure> {
        if logs.exists() {
            fs::remove_dir_all(logs).map_err(Failure::file(logs))?;
        }
        fs::create_dir_all(logs).map_err(Failure::file(logs))?;
        let label = format!("{} with {files} files", client::version(setup.binaries)?);
        let mut servers = Servers::new(setup.binaries, setup.scratch, logs, deadline(files));
        servers.create(1, &["init"])?;
        servers.serve(1)?;
        let url = servers.url(1);
        let (owner, user) = accounts(&url, |name| servers.token(1, name))?;
        let user = Some(user);
        let mut run = Self { label, files, servers, owner, user, is_failover: false, steps };
        run.step("upload", |_, owner| owner.fill(&[url], files))?;

        // A backup needs only one node, and the last upload has its own cluster.
        let operated = run.operate(parts);
        let restored = if parts.contains(&Part::Backup) { run.back_up() } else { Ok(()) };
        run.servers.delete_all()?;
        if parts.contains(&Part::UploadToThree) {
            run.upload_to_three(setup)?;
        }
        operated.and(restored)
    }

    fn step(
        &mut self,
        name: &'static str,
        work: impl FnOnce(&mut Servers, &mut Account) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        self.step_since(name, Instant::now(), work)
    }

    /// Runs and prints a step whose time counts from `start`.
    fn step_since(
        &mut self,
        name: &'static str,
        start: Instant,
        work: impl FnOnce(&mut Servers, &mut Account) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        let Self { label, servers, owner, user, .. } = self;
        servers.deadline = deadline(self.files);
        let (watched, home) = (servers.watched.clone(), servers.home.clone());
        let user = (user.as_mut(), std::mem::take(&mut self.is_failover));
        let (result, end, cost) =
            monitor::observe((&watched, &home), user, || work(servers, owner));
        let step = Step { name, took: result.is_ok().then(|| end - start), cost };
        println!("{label}, {step}");
        self.steps.push(step);
        result.inspect_err(|failure| println!("  {failure}"))
    }

    fn operate(&mut self, parts: &[Part]) -> Result<(), Failure> {
        if ![Part::Grow, Part::Restart, Part::Replace].iter().any(|part| parts.contains(part)) {
            return Ok(());
        }
        let (start, files) = (Instant::now(), self.files);
        self.step("join-2", |servers, owner| join(servers, 2, owner, files))?;
        self.step("join-3", |servers, owner| join(servers, 3, owner, files))?;
        self.step_since("grow", start, |servers, _| wait_until_tolerant(servers))?;
        if parts.contains(&Part::Restart) {
            self.restart()?;
        }
        if parts.contains(&Part::Replace) { self.replace() } else { Ok(()) }
    }

    /// Kills the leader or a follower. The other user moves to another node first, as behind a
    /// load balancer. Returns the node, and a function that waits until its process is gone.
    fn kill(&mut self, is_leader: bool) -> Result<(u64, impl FnOnce() + use<>), Failure> {
        let status = self.servers.wait_for_status(1, |status| status["leader"].is_u64())?;
        let is_chosen = |node: &u64| (status["leader"] == *node) == is_leader;
        let node = self.servers.running().into_iter().rfind(is_chosen).unwrap_or(1);
        let wait = self.servers.kill(node);
        self.move_user();
        self.is_failover = true;
        Ok((node, wait))
    }

    fn move_user(&mut self) {
        if let (Some(user), Some(node)) = (&mut self.user, self.servers.running().first()) {
            user.url = self.servers.url(*node);
        }
    }

    fn restart(&mut self) -> Result<(), Failure> {
        let ((node, wait_for_exit), files) = (self.kill(true)?, self.files);
        self.step("restart", |servers, owner| {
            wait_for_exit();
            start(servers, node, owner, files)
        })?;
        self.step("catch-up", |servers, _| wait_until_tolerant(servers))
    }

    fn replace(&mut self) -> Result<(), Failure> {
        let ((dead, wait_for_exit), files) = (self.kill(false)?, self.files);
        self.step("death", |servers, _| {
            wait_for_exit();
            servers.delete(dead)
        })?;
        let (start, live) = (Instant::now(), self.servers.running()[0]);
        self.step("join-4", |servers, owner| join(servers, REPLACEMENT, owner, files))?;
        self.step_since("replace", start, |servers, _| {
            servers
                .run_until_accepted(live, &["drain", &dead.to_string(), "--no-wait", "--yes"])?;
            servers.wait_for_status(live, |status| is_replaced(status, dead)).map(drop)
        })?;
        self.step("remove", |servers, _| {
            servers.wait_for_status(live, |status| is_unneeded(status, dead))?;
            servers.run_until_accepted(live, &["remove", &dead.to_string()])?;
            let is_removed = |status: &Value| node_line(status, dead).is_null();
            servers.wait_for_status(live, |it| is_removed(it) && is_tolerant(it)).map(drop)
        })?;
        self.step("read-replaced", |servers, owner| {
            owner.compare_samples(&servers.url(REPLACEMENT), files)
        })
    }

    fn back_up(&mut self) -> Result<(), Failure> {
        self.move_user();
        let (node, files) = (self.servers.running().first().copied().unwrap_or(1), self.files);
        let backup = self.servers.home.join("backup");
        let key = self.servers.home.join("recovery.key");
        let (path, key) = (&*backup.to_string_lossy(), &*key.to_string_lossy());
        let mut run = |name, node, words: &[&str]| {
            self.step(name, |servers, _| servers.run(node, words).map(drop))
        };
        run("backup", Some(node), &["backup", "--to", path, "--recovery-key-file", key])?;
        let verified = run(
            "verify",
            None,
            &["restore", "--from", path, "--recovery-key-file", key, "--verify"],
        );
        self.user = None;
        self.servers.delete_all()?;
        self.step("restore", |servers, owner| {
            servers.create(RESTORED, &["restore", "--from", path, "--recovery-key-file", key])?;
            servers.serve(RESTORED)?;
            owner.token = servers.token(RESTORED, "owner")?;
            wait_for_last_file(servers, RESTORED, owner, files)
        })?;
        self.step("read-restored", |servers, owner| {
            owner.compare_samples(&servers.url(RESTORED), files)
        })?;
        fs::remove_dir_all(&backup).map_err(Failure::file(&backup))?;
        verified
    }

    fn upload_to_three(&mut self, setup: &Setup<'_>) -> Result<(), Failure> {
        let (cluster, files) = (Cluster::form(setup)?, self.files);
        let urls: Vec<String> = cluster.nodes.iter().map(|node| node.url.clone()).collect();
        let names = (1..).map(|node| format!("node{node}"));
        self.servers.watched.lock().extend(cluster.pids().into_iter().zip(names));
        self.servers.home.clone_from(&cluster.home);
        let (owner, user) = accounts(&urls[0], |name| self.servers.token(1, name))?;
        (self.owner, self.user) = (owner, Some(user));
        self.step("upload-three", |_, owner| owner.fill(&urls, files))
    }
}

fn accounts(
    url: &str,
    mut token: impl FnMut(&str) -> Result<String, Failure>,
) -> Result<(Account, OtherUser), Failure> {
    let mut open = |name| Account::open(name, url, token(name)?);
    Ok((open("owner")?, OtherUser::new(open("other")?, url.to_owned())))
}

fn join(servers: &mut Servers, node: u64, owner: &Account, files: u64) -> Result<(), Failure> {
    let member = servers.running()[0];
    let (token, via) =
        (servers.run(Some(member), &["join-token"])?, servers.cluster_address(member));
    servers.create(node, &["join", "--via", &via, "--token", token.trim()])?;
    start(servers, node, owner, files)
}

fn start(servers: &mut Servers, node: u64, owner: &Account, files: u64) -> Result<(), Failure> {
    servers.serve(node)?;
    wait_for_last_file(servers, node, owner, files)
}

/// A node may be ready before it has caught up.
fn wait_for_last_file(
    servers: &mut Servers,
    node: u64,
    owner: &Account,
    files: u64,
) -> Result<(), Failure> {
    let url = servers.url(node);
    servers.retry(|_| owner.find(&url, files - 1).map_err(|failure| failure.to_string()))
}

/// Returns null for a node that `status` does not list.
fn node_line(status: &Value, node: u64) -> &Value {
    let mut lines = status["cluster"]["nodes"].as_array().into_iter().flatten();
    lines.find(|line| line["id"] == node).unwrap_or(&Value::Null)
}

/// Whether `status` says that one node may fail.
fn is_tolerant(status: &Value) -> bool {
    let health = &status["health"];
    health["tolerated_node_failures"].as_u64() >= Some(1)
        && health["is_tolerance_provisional"] != true
}

fn wait_until_tolerant(servers: &mut Servers) -> Result<(), Failure> {
    servers.wait_for_status(1, is_tolerant).map(drop)
}

/// Just after a kill, `status` may still count the dead node.
fn is_replaced(status: &Value, dead: u64) -> bool {
    node_line(status, dead)["state"] != "up" && is_tolerant(status)
}

fn is_unneeded(status: &Value, dead: u64) -> bool {
    node_line(status, dead)["is_needed"] == false
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_node_is_replaced_once_it_is_gone_and_the_tolerance_is_certain() {
        for (state, tolerated, is_provisional, expected) in [
            ("out", 1, false, true),
            ("out", 0, false, false),
            ("out", 1, true, false),
            ("up", 1, false, false),
        ] {
            let status = json!({
                "cluster": { "nodes": [{ "id": 1, "state": "up" }, { "id": 3, "state": state }] },
                "health": {
                    "tolerated_node_failures": tolerated,
                    "is_tolerance_provisional": is_provisional,
                },
            });
            assert_eq!(is_replaced(&status, 3), expected, "{status}");
        }
        assert!(!is_replaced(&Value::Null, 3));
    }
}
