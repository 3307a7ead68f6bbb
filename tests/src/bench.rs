//! A test bench: a cluster of real processes, each at its own loopback address.

use std::fs;
use std::io::ErrorKind;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use tokio::runtime::Runtime;

use crate::link::{Faults, Link};
use crate::ports::free_port;
use crate::server::{Log, Server, Start, Starting, binaries};

/// The longest time that a test waits for anything.
pub const TIMEOUT: Duration = Duration::from_secs(120);

/// Polls until a condition holds.
///
/// # Panics
/// After [`TIMEOUT`].
pub fn wait(what: &str, condition: impl FnMut() -> bool) {
    wait_or_report(what, TIMEOUT, condition, String::new);
}

fn wait_or_report(
    what: &str,
    timeout: Duration,
    mut condition: impl FnMut() -> bool,
    diagnostics: impl Fn() -> String,
) {
    let begun = Instant::now();
    while !condition() {
        assert!(begun.elapsed() < timeout, "timed out waiting until {what}\n{}", diagnostics());
        std::thread::sleep(Duration::from_millis(50));
    }
}

/// One node of a bench.
pub struct Member {
    pub start: Start,
    pub server: Option<Server>,
    /// A process that is not ready yet.
    starting: Option<Starting>,
    /// Its node id.
    pub number: u64,
    link: Option<Link>,
    is_paused: bool,
}

impl Member {
    fn address(&self) -> IpAddr {
        let address: SocketAddr = self.start.cluster_listen.parse().expect("an address");
        address.ip()
    }
}

/// A cluster. Its processes end when it is dropped.
pub struct Bench {
    home: PathBuf,
    binaries: PathBuf,
    pub members: Vec<Member>,
    /// The logs of processes that have exited.
    logs: Vec<Log>,
    proxies: Option<(Arc<Runtime>, Arc<Faults>)>,
    /// The third octet of the nodes' addresses.
    net: u8,
    made: u8,
    /// Environment variables of every node.
    settings: Vec<(String, String)>,
    /// A letter for the zone of each node, in the order in which they join. May be empty.
    zones: String,
}

impl Bench {
    /// Creates a cluster. If it is `proxied`, traffic between nodes can be blocked and delayed.
    pub fn form(home: &Path, nodes: usize, proxied: bool) -> Self {
        Self::form_with(home, nodes, proxied, &binaries())
    }

    /// The same with the server of another build.
    pub fn form_with(home: &Path, nodes: usize, proxied: bool, binaries: &Path) -> Self {
        Self::build(home, nodes, proxied, binaries, &[], "")
    }

    /// Forms a cluster whose nodes have these environment variables.
    pub fn form_with_settings(home: &Path, nodes: usize, settings: &[(&str, &str)]) -> Self {
        Self::build(home, nodes, false, &binaries(), settings, "")
    }

    /// Forms a cluster with a node for each letter, which names its zone.
    pub fn form_in_zones(home: &Path, zones: &str) -> Self {
        Self::build(home, zones.len(), false, &binaries(), &[], zones)
    }

    fn build(
        home: &Path,
        nodes: usize,
        proxied: bool,
        binaries: &Path,
        settings: &[(&str, &str)],
        zones: &str,
    ) -> Self {
        let settings = settings.iter().map(|&(name, value)| (name.into(), value.into())).collect();
        static NETS: AtomicU8 = AtomicU8::new(0);
        // Makes a collision with another test process unlikely.
        let own = (std::process::id() % 200) as u8;
        let net = 1 + own.wrapping_add(NETS.fetch_add(1, Ordering::Relaxed)) % 200;
        let proxies = proxied.then(|| {
            let mut builder = tokio::runtime::Builder::new_multi_thread();
            let runtime = builder.worker_threads(1).enable_all().build().expect("a runtime");
            (Arc::new(runtime), Arc::new(Faults::default()))
        });
        let (home, members, logs) = (home.to_owned(), Vec::new(), Vec::new());
        let mut bench = Self {
            home,
            binaries: binaries.to_owned(),
            members,
            logs,
            proxies,
            net,
            made: 0,
            settings,
            zones: zones.to_owned(),
        };
        let first = bench.prepare();
        first.link.iter().for_each(Link::open);
        let init = first.start.form(&["init"]);
        assert_eq!(init.code, Some(0), "{}", init.errors);
        let server = Some(first.start.ready());
        bench.members.push(Member { server, number: 1, ..first });
        for _ in 1..nodes {
            bench.join();
        }
        bench.wait_until_up();
        bench
    }

    /// Configures a node that has not joined yet.
    fn prepare(&mut self) -> Member {
        self.made += 1;
        let host = Ipv4Addr::new(127, 0, self.net, self.made);
        let free = |host: Ipv4Addr| SocketAddr::from((host, free_port(&host.to_string())));
        let listens = free(host);
        let mut start = Start {
            binaries: self.binaries.clone(),
            listen: free(host).to_string(),
            cluster_listen: listens.to_string(),
            environment: vec![
                ("SCAIDRIVE_CHUNKS_CARE_SECONDS".to_owned(), "1".to_owned()),
                ("SCAIDRIVE_HTTP_LEAVE_SECONDS".to_owned(), "0".to_owned()),
            ],
            ..Start::at(&self.home.join(format!("node{}", self.made)))
        };
        start.environment.extend(self.settings.iter().cloned());
        let zone = self.zones.chars().nth(usize::from(self.made) - 1);
        start.environment.extend(zone.map(|zone| ("SCAIDRIVE_ZONE".to_owned(), zone.into())));
        let link = self.proxies.as_ref().map(|(runtime, faults)| {
            let at = free(Ipv4Addr::new(127, 1, self.net, self.made));
            start.flags.extend(["--advertise".to_owned(), at.to_string()]);
            Link::new(runtime, faults, at, listens)
        });
        Member { start, server: None, starting: None, number: 0, link, is_paused: false }
    }

    /// Adds a node, and returns its index.
    pub fn join(&mut self) -> usize {
        let member = self.prepare();
        member.link.iter().for_each(Link::open);
        let at = self.members.iter().find(|member| member.server.is_some() && !member.is_paused);
        let server = at.and_then(|at| at.server.as_ref()).expect("a node runs");
        let token = server.command(&["join-token"]);
        let via: Vec<&str> = self
            .members
            .iter()
            .filter(|member| member.server.is_some() && !member.is_paused)
            .flat_map(|member| ["--via", member.start.cluster_listen.as_str()])
            .collect();
        let joined = member.start.form(&[&["join", "--token", token.trim()], &via[..]].concat());
        assert_eq!(joined.code, Some(0), "{}", joined.errors);
        let number = joined.json()["node"].as_u64().expect("a number");
        let server = Some(member.start.ready());
        self.members.push(Member { server, number, ..member });
        self.members.len() - 1
    }

    /// Returns the indexes of the nodes that run and are not paused.
    pub fn up(&self) -> Vec<usize> {
        let members = self.members.iter().enumerate();
        let up = members.filter(|(_, member)| member.server.is_some() && !member.is_paused);
        up.map(|(at, _)| at).collect()
    }

    pub fn server(&self, at: usize) -> &Server {
        self.members[at].server.as_ref().expect("it runs")
    }

    /// Returns a running node, preferably one that is not partitioned.
    pub fn any(&self) -> &Server {
        let up = self.up();
        let connected = up.iter().find(|at| !self.is_cut(**at));
        self.server(*connected.unwrap_or(&up[0]))
    }

    /// Returns the leader's index, according to one running node.
    pub fn leader(&self) -> Option<usize> {
        let ran = self.any().try_command(&["status", "--json"]);
        let status: Value = serde_json::from_str(&ran.output).ok()?;
        let leader = status["leader"].as_u64()?;
        self.members.iter().position(|member| member.number == leader)
    }

    /// Sends SIGKILL to a node.
    pub fn kill(&mut self, at: usize) {
        let member = &mut self.members[at];
        let server = member.server.take().expect("it runs");
        member.is_paused = false;
        self.logs.push(Arc::clone(&server.log));
        server.kill();
        member.link.iter().for_each(Link::close);
    }

    /// Shuts a node down gracefully.
    pub fn stop(&mut self, at: usize) {
        let member = &mut self.members[at];
        let server = member.server.take().expect("it runs");
        self.logs.push(Arc::clone(&server.log));
        let code = server.stop();
        member.link.iter().for_each(Link::close);
        assert_eq!(code, Some(0));
    }

    /// Restarts a node, and waits until it is ready.
    pub fn start(&mut self, at: usize) {
        self.begin(at);
        match self.is_ready(at, TIMEOUT) {
            Ok(is_ready) => assert!(is_ready, "node {} is not ready", self.members[at].number),
            Err(why) => panic!("{why}"),
        }
    }

    /// Restarts a node without waiting, since it may need others for a quorum.
    pub fn begin(&mut self, at: usize) {
        let member = &mut self.members[at];
        assert!(member.server.is_none() && member.starting.is_none(), "it runs");
        member.link.iter().for_each(Link::open);
        member.starting = Some(member.start.begin());
    }

    /// Whether a starting node becomes ready within `limit`.
    ///
    /// # Errors
    /// Its log, if it exits instead.
    pub fn is_ready(&mut self, at: usize, limit: Duration) -> Result<bool, String> {
        let member = &mut self.members[at];
        let Some(starting) = &mut member.starting else { return Ok(member.server.is_some()) };
        let Some(result) = starting.within(limit) else { return Ok(false) };
        member.starting = None;
        match result {
            Ok(server) => member.server = Some(server),
            Err((code, log)) => {
                member.link.iter().for_each(Link::close);
                return Err(format!("node {} ended with {code:?}: {log}", member.number));
            }
        }
        Ok(true)
    }

    pub fn is_starting(&self, at: usize) -> bool {
        self.members[at].starting.is_some()
    }

    /// Kills a node if it is still starting, and returns whether it was.
    pub fn give_up(&mut self, at: usize) -> bool {
        let member = &mut self.members[at];
        let was_starting = member.starting.take().is_some();
        if was_starting {
            member.link.iter().for_each(Link::close);
        }
        was_starting
    }

    fn signal(&self, at: usize, signal: Signal) {
        let pid = Pid::from_raw(self.server(at).pid().cast_signed()).expect("a process");
        kill_process(pid, signal).expect("it is ours");
    }

    pub fn pause(&mut self, at: usize) {
        self.signal(at, Signal::STOP);
        self.members[at].is_paused = true;
    }

    pub fn resume(&mut self, at: usize) {
        self.signal(at, Signal::CONT);
        self.members[at].is_paused = false;
    }

    fn faults(&self) -> &Faults {
        &self.proxies.as_ref().expect("the cluster is proxied").1
    }

    /// Partitions a node from the others. Clients still reach it.
    pub fn cut(&self, at: usize) {
        self.faults().cut(self.members[at].address());
    }

    pub fn is_cut(&self, at: usize) -> bool {
        let address = self.members[at].address();
        self.proxies.as_ref().is_some_and(|(_, faults)| faults.is_cut([address; 2]))
    }

    /// Delays all traffic between a node and the others.
    pub fn slow(&self, at: usize, by: Duration) {
        self.faults().slow(self.members[at].address(), by);
    }

    /// Ends [`Bench::cut`] and [`Bench::slow`].
    pub fn heal(&self, at: usize) {
        self.faults().heal(self.members[at].address());
    }

    /// Kills, wipes and removes a node, and returns the index of its replacement.
    pub fn refill(&mut self, at: usize) -> usize {
        if self.members[at].server.is_some() {
            self.kill(at);
        }
        self.give_up(at);
        self.wipe(at);
        self.remove(at);
        self.join()
    }

    /// Wipes the drives of a node that does not run.
    pub fn wipe(&self, at: usize) {
        for folder in &self.members[at].start.data_dirs {
            match fs::remove_dir_all(folder) {
                Err(error) if error.kind() == ErrorKind::NotFound => {}
                wiped => wiped.expect("it can be wiped"),
            }
        }
    }

    /// Removes a dead node from the cluster. The indexes do not change.
    pub fn remove(&self, at: usize) {
        let number = self.members[at].number.to_string();
        wait("a node that is gone is removed", || {
            let ran = self.any().try_command(&["remove", &number, "--force"]);
            ran.code == Some(0) || ran.errors.contains("no such node")
        });
    }

    /// Returns the nodes in one node's status.
    pub fn seen(&self) -> Vec<Value> {
        let ran = self.any().try_command(&["status", "--json"]);
        let status: Value = serde_json::from_str(&ran.output).unwrap_or_default();
        status["cluster"]["nodes"].as_array().cloned().unwrap_or_default()
    }

    /// Waits until the cluster reports all running nodes as up, and has promoted its voters.
    pub fn wait_until_up(&self) {
        let up = self.up();
        // Fewer nodes vote if a zone would otherwise have a majority.
        let votes_max = if self.zones.is_empty() { 7 } else { 3 };
        let votes = (up.len() - usize::from(up.len().is_multiple_of(2))).min(votes_max);
        wait("all nodes are up", || {
            let seen = self.seen();
            let is_up = |number: u64| {
                seen.iter().any(|node| node["node"] == number && node["state"] == "up")
            };
            let voters = seen.iter().filter(|n| n["role"] == "voter" || n["role"] == "leader");
            up.iter().all(|at| is_up(self.members[*at].number)) && voters.count() >= votes
        });
    }

    /// Waits until all nodes report full redundancy and a single layout.
    pub fn wait_until_redundant(&self) {
        self.wait_until_redundant_for(TIMEOUT);
    }

    pub fn wait_until_redundant_for(&self, timeout: Duration) {
        let servers = || self.members.iter().filter_map(|member| member.server.as_ref());
        let status = |server: &Server| server.try_command(&["status", "--json"]).output;
        wait_or_report(
            "all chunks have all their shards",
            timeout,
            || servers().all(|server| is_redundant(&status(server))),
            || servers().map(|s| format!("{}\n{}\n", status(s), s.log())).collect(),
        );
    }

    /// # Panics
    /// If a node has logged an error or a panic.
    pub fn check_logs(&self) {
        let running = self.members.iter().filter_map(|member| member.server.as_ref());
        for log in running.map(|server| &server.log).chain(&self.logs) {
            let log = log.lock().expect("never poisoned");
            assert!(!log.contains("panicked") && !log.contains("ERROR"), "{log}");
        }
    }
}

fn is_redundant(status: &str) -> bool {
    let status: Value = serde_json::from_str(status).unwrap_or_default();
    let cluster = &status["cluster"];
    let nodes = cluster["nodes"].as_array().cloned().unwrap_or_default();
    let is_done = |node: &Value| {
        let drives = &node["drives"];
        let problems = ["shards_to_repair", "misplaced_shards", "lost_chunks"];
        drives["is_survey_wanted"] == false && problems.iter().all(|name| drives[*name] == 0)
    };
    cluster["maps"] == 1 && !nodes.is_empty() && nodes.iter().all(is_done)
}

impl Drop for Bench {
    fn drop(&mut self) {
        for member in &mut self.members {
            // This kills paused processes too.
            drop((member.server.take(), member.starting.take()));
        }
    }
}
