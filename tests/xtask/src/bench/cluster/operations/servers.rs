//! Nodes and `scaidrived` commands whose logs are kept, and whose every wait has a deadline.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::failure::Failure;
use crate::project::describe;

use super::super::super::baseline::free_port;
use super::super::super::client::{Addresses, order};
use super::monitor::Watched;

const PROCESS_PAUSE: Duration = Duration::from_millis(10);
/// A wait polls less often as it gets longer, and so adds at most about 1% to a long step.
const POLLS_PER_WAIT: u32 = 100;
const POLL_PAUSE_MIN: Duration = Duration::from_millis(200);
const POLL_PAUSE_MAX: Duration = Duration::from_secs(3);
const PROGRESS_INTERVAL: Duration = Duration::from_secs(30);

/// A process that prints to files, and is killed when dropped.
struct Process {
    child: Child,
    command: String,
    printed: PathBuf,
    log: PathBuf,
    watched: Watched,
}

impl Process {
    fn exit_status(&mut self) -> Result<Option<ExitStatus>, Failure> {
        self.child.try_wait().map_err(Failure::io(&self.command))
    }

    fn printed(&self) -> Result<String, Failure> {
        fs::read_to_string(&self.printed).map_err(Failure::file(&self.printed))
    }

    fn failure(&self, status: ExitStatus) -> Failure {
        let log = fs::read_to_string(&self.log).unwrap_or_default();
        let printed = log.lines().last().unwrap_or_default().to_owned();
        Failure::Exit { command: self.command.clone(), status, printed }
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.watched.lock().remove(&self.child.id());
        // It may have exited already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// The nodes of one cluster, by their numbers. They are killed when this is dropped.
pub(super) struct Servers {
    binaries: PathBuf,
    pub(super) home: PathBuf,
    logs: PathBuf,
    addresses: BTreeMap<u64, Addresses>,
    running: BTreeMap<u64, Process>,
    pub(super) watched: Watched,
    /// When the current step fails.
    pub(super) deadline: Instant,
}

impl Servers {
    pub(super) fn new(binaries: &Path, home: &Path, logs: &Path, deadline: Instant) -> Self {
        let (binaries, home, logs) = (binaries.to_owned(), home.to_owned(), logs.to_owned());
        let (addresses, running, watched) = Default::default();
        Self { binaries, home, logs, addresses, running, watched, deadline }
    }

    fn data(&self, node: u64) -> PathBuf {
        self.home.join(format!("node{node}"))
    }

    pub(super) fn url(&self, node: u64) -> String {
        format!("http://{}", self.addresses[&node].clients)
    }

    pub(super) fn cluster_address(&self, node: u64) -> String {
        self.addresses[&node].nodes.clone()
    }

    pub(super) fn running(&self) -> Vec<u64> {
        self.running.keys().copied().collect()
    }

    fn spawn(&self, name: &str, mut command: Command) -> Result<Process, Failure> {
        let [printed, log] = ["out", "log"].map(|end| self.logs.join(format!("{name}.{end}")));
        let stdout = File::create(&printed).map_err(Failure::file(&printed))?;
        let stderr = File::options().create(true).append(true).open(&log);
        command.stdin(Stdio::null()).stdout(stdout).stderr(stderr.map_err(Failure::file(&log))?);
        let child = command.spawn().map_err(Failure::io(describe(&command)))?;
        self.watched.lock().insert(child.id(), name.to_owned());
        let (command, watched) = (describe(&command), self.watched.clone());
        Ok(Process { child, command, printed, log, watched })
    }

    /// Fails if a node has exited, or if the step has taken too long.
    fn check(&mut self, awaited: &str) -> Result<(), Failure> {
        let mut statuses = self.running.iter_mut().map(|(node, it)| (*node, it.exit_status()));
        if let Some((node, Ok(Some(status)))) = statuses.find(|it| matches!(it.1, Ok(Some(_)))) {
            let process = self.running.remove(&node).expect("it was just found");
            return Err(process.failure(status));
        }
        if Instant::now() > self.deadline {
            return Err(Failure::io(awaited)(std::io::ErrorKind::TimedOut.into()));
        }
        Ok(())
    }

    fn finish(&mut self, name: &str, command: Command) -> Result<String, Failure> {
        let mut process = self.spawn(name, command)?;
        loop {
            match process.exit_status()? {
                Some(status) if status.success() => return process.printed(),
                Some(status) => return Err(process.failure(status)),
                None => self.check(&process.command)?,
            }
            std::thread::sleep(PROCESS_PAUSE);
        }
    }

    /// Runs `scaidrived`, with the data directory of `node` if there is one. Returns its output.
    pub(super) fn run(&mut self, node: Option<u64>, words: &[&str]) -> Result<String, Failure> {
        let mut command = Command::new(self.binaries.join("scaidrived"));
        command.args(words);
        if let Some(node) = node {
            command.arg("--data-dir").arg(self.data(node));
        }
        self.finish(words[0], command)
    }

    /// Creates a node's data directory by `init`, `join` or `restore`.
    pub(super) fn create(&mut self, node: u64, words: &[&str]) -> Result<(), Failure> {
        // Outgoing connections use 127.0.0.1, so they cannot take a stopped node's ports.
        let free = || free_port().map(|port| format!("127.0.0.{}:{port}", 10 + node));
        let (clients, mut nodes) = (free()?, free()?);
        while nodes == clients {
            nodes = free()?;
        }
        let addresses = Addresses { clients, nodes };
        let mut command = order(&self.binaries, words[0], &self.data(node), &addresses);
        command.args(&words[1..]);
        self.addresses.insert(node, addresses);
        self.finish(&format!("node{node}"), command).map(drop)
    }

    /// Starts a node, and waits for its ready line.
    pub(super) fn serve(&mut self, node: u64) -> Result<(), Failure> {
        let mut command = order(&self.binaries, "serve", &self.data(node), &self.addresses[&node]);
        // All nodes fill one disk. By default, its free share would pause re-encoding.
        command.env("SCAIDRIVE_UPKEEP_FREE_PERCENT", "1");
        let process = self.spawn(&format!("node{node}"), command)?;
        self.running.insert(node, process);
        while self.running[&node].printed()?.is_empty() {
            self.check("the node's ready line")?;
            std::thread::sleep(PROCESS_PAUSE);
        }
        Ok(())
    }

    /// Sends SIGKILL, and returns a function that waits until the process is gone.
    pub(super) fn kill(&mut self, node: u64) -> impl FnOnce() + use<> {
        let mut process = self.running.remove(&node);
        if let Some(process) = &mut process {
            // It may have exited already.
            let _ = process.child.kill();
        }
        move || drop(process)
    }

    /// Kills a node, and deletes its data directory.
    pub(super) fn delete(&mut self, node: u64) -> Result<(), Failure> {
        self.running.remove(&node);
        let data = self.data(node);
        if data.exists() { fs::remove_dir_all(&data).map_err(Failure::file(&data)) } else { Ok(()) }
    }

    pub(super) fn delete_all(&mut self) -> Result<(), Failure> {
        self.running.clear();
        std::mem::take(&mut self.addresses).into_keys().try_for_each(|node| self.delete(node))
    }

    /// Returns a token that outlasts the longest run. The user is created if necessary.
    pub(super) fn token(&mut self, node: u64, name: &str) -> Result<String, Failure> {
        let email = format!("{name}@example.org");
        let token =
            self.run(Some(node), &["token", "--create", "--ttl", "1d", "--user", &email])?;
        Ok(token.trim().to_owned())
    }

    /// Calls `attempt` until it succeeds. Its errors say what is still missing.
    pub(super) fn retry<T>(
        &mut self,
        mut attempt: impl FnMut(&mut Self) -> Result<T, String>,
    ) -> Result<T, Failure> {
        let (start, mut printed_at) = (Instant::now(), Instant::now());
        loop {
            let running = self.running();
            let missing = match attempt(self) {
                Ok(result) => return Ok(result),
                Err(missing) => missing,
            };
            if self.running() != running {
                return Err(Failure::io("a node has exited")(std::io::Error::other(missing)));
            }
            self.check(&missing)?;
            if printed_at.elapsed() > PROGRESS_INTERVAL {
                println!("  after {:.0?}: {missing}", start.elapsed());
                printed_at = Instant::now();
            }
            let pause = start.elapsed() / POLLS_PER_WAIT;
            std::thread::sleep(pause.clamp(POLL_PAUSE_MIN, POLL_PAUSE_MAX));
        }
    }

    /// Repeats a command that a busy or changing cluster may refuse.
    pub(super) fn run_until_accepted(&mut self, node: u64, words: &[&str]) -> Result<(), Failure> {
        self.retry(|it| it.run(Some(node), words).map(drop).map_err(|failure| failure.to_string()))
    }

    /// Polls a node's `status` until `is_reached`, and returns it.
    pub(super) fn wait_for_status(
        &mut self,
        node: u64,
        is_reached: impl Fn(&Value) -> bool,
    ) -> Result<Value, Failure> {
        self.retry(|servers| {
            let printed = servers.run(Some(node), &["status", "--json"]);
            let printed = printed.map_err(|failure| failure.to_string())?;
            let status: Value = serde_json::from_str(&printed).unwrap_or_default();
            let summary = status["health"]["summary"].to_string();
            if is_reached(&status) { Ok(status) } else { Err(summary) }
        })
    }
}
