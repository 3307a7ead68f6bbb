//! The cluster under test: real nodes on simulated I/O.
//!
//! A supervisor restarts each node that stops, unless a fault keeps it down, and records every exit
//! that no fault explains. Clients reach the nodes' HTTP routers over a lossy connection, while
//! checks can also inspect a node directly.

mod drives;
pub(crate) mod key_file;
mod membership;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use http::{Request, Response, header};
use http_body_util::BodyExt;
use node_assembly::{
    Addresses, Body, FakeScanner, JoinError, JoinSettings, Node, Ops, Router, Settings, StartError,
};
use node_base::{Duration, IncompatibleVersion, LEVELS, Levels, NodeId, Release};
use node_world::{Task, World};
use raft_meta::outcome::JoinRefusal;
use raft_meta::table::cluster::DesiredRole;
use simulator_world::{Chance, DiskFaults, NetFaults, Sim};
use tower::ServiceExt;

use crate::options::Options;

/// The same for all nodes.
pub(crate) const PUBLIC_URL: &str = "http://127.0.0.1:8000";
/// The machine that runs all clients. It has no faults.
const CLIENTS: NodeId = NodeId(1_000);
const CLIENT_TIMEOUT: Duration = Duration::from_secs(30);
/// Sync clients have long polls, and a shorter timeout of their own.
const SYNC_CLIENT_TIMEOUT: Duration = Duration::from_secs(120);

const BOOTSTRAP_NODE: NodeId = NodeId(1);
/// Longer than any run.
const JOIN_TOKEN_SECONDS: u32 = 24 * 3_600;
/// More than the number of nodes in any run.
const JOIN_TOKEN_USES: u32 = 100;
/// The feature levels (format versions) of a future release. A cluster activates a level once all
/// nodes support it.
pub(crate) const NEXT_LEVELS: Levels = Levels { newest: LEVELS.newest + 1, ..LEVELS };
/// Starts the trace line of a response to a client.
pub(crate) const RESPONSE_EVENT: &str = "response";
pub(crate) const RESERVE_BYTES: u64 = 1 << 20;
const RESTART_PAUSE: Duration = Duration::from_millis(300);

#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub(crate) enum ConnectionError {
    /// The request had no effect.
    #[error("the node cannot be reached")]
    Unreachable,
    /// The request may have taken effect, or may still do so.
    #[error("the connection broke before the answer was there")]
    Lost,
}

/// Clones share the same cluster.
#[derive(Clone)]
pub(crate) struct Cluster(Arc<Inner>);

struct Inner {
    sim: Sim,
    options: Options,
    clients: World,
    /// The clients' random choices.
    random: Chance,
    /// Decides which client connections break.
    connection_faults: Chance,
    nodes: Mutex<BTreeMap<NodeId, Option<RunningNode>>>,
    kept_down: Mutex<BTreeSet<NodeId>>,
    /// Nodes in a graceful shutdown.
    stopping: Mutex<BTreeSet<NodeId>>,
    /// The newest level that each upgraded node supports from its next start on.
    upgraded: Mutex<BTreeMap<NodeId, u32>>,
    /// Nodes whose removal has been requested or is complete.
    leaving: Mutex<BTreeSet<NodeId>>,
    desired_roles: Mutex<BTreeMap<NodeId, DesiredRole>>,
    /// By node, drive, and whether the faults affect only the pack files, which hold the shards.
    disks: Mutex<BTreeMap<(NodeId, u64, bool), DiskFaults>>,
    /// Drives whose id file is corrupt, so that their nodes do not use them.
    corrupt_ids: Mutex<BTreeSet<(NodeId, u64)>>,
    unmounted: Mutex<BTreeSet<(NodeId, u64)>>,
    replaced: Mutex<BTreeSet<(NodeId, u64)>>,
    failures: Mutex<Vec<Failure>>,
    numbers: Mutex<RequestNumbers>,
    /// Set once the first node has bootstrapped the cluster.
    join_token: Mutex<Option<String>>,
    /// The virus scanner of all nodes.
    scanner: FakeScanner,
}

/// Numbers the requests and clients in the trace. A client is identified by its token.
#[derive(Default)]
struct RequestNumbers {
    requests: u64,
    clients: BTreeMap<Vec<u8>, usize>,
}

impl RequestNumbers {
    /// Returns the numbers of the request and of its client.
    fn number<B>(&mut self, request: &Request<B>) -> (u64, usize) {
        self.requests += 1;
        let token = request.headers().get(header::AUTHORIZATION);
        let token = token.map(|token| token.as_bytes().to_vec()).unwrap_or_default();
        (self.requests, self.client(token))
    }

    fn client(&mut self, token: Vec<u8>) -> usize {
        let next = self.clients.len() + 1;
        *self.clients.entry(token).or_insert(next)
    }
}

struct RunningNode {
    world: World,
    levels: Levels,
    router: Router,
    node: Node,
}

/// A node exited on its own, or failed to start.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Failure {
    pub(crate) node: NodeId,
    pub(crate) at: Duration,
    pub(crate) what: String,
    /// A drive fault or the node's removal explains it.
    pub(crate) is_expected: bool,
}

impl Cluster {
    /// Starts no node yet.
    pub(crate) fn new(sim: &Sim, options: &Options) -> Self {
        let nodes = (1..=options.nodes).map(|node| (NodeId(node), None)).collect();
        Self(Arc::new(Inner {
            sim: sim.clone(),
            options: options.clone(),
            clients: sim.world(CLIENTS),
            random: Chance::new(options.seed, "clients"),
            connection_faults: Chance::new(options.seed, "client network"),
            nodes: Mutex::new(nodes),
            kept_down: Mutex::default(),
            stopping: Mutex::default(),
            upgraded: Mutex::default(),
            leaving: Mutex::default(),
            desired_roles: Mutex::default(),
            disks: Mutex::default(),
            corrupt_ids: Mutex::default(),
            unmounted: Mutex::default(),
            replaced: Mutex::default(),
            failures: Mutex::default(),
            numbers: Mutex::default(),
            join_token: Mutex::default(),
            scanner: FakeScanner::default(),
        }))
    }

    /// Includes nodes that are down.
    pub(crate) fn nodes(&self) -> Vec<NodeId> {
        lock(&self.0.nodes).keys().copied().collect()
    }

    pub(crate) fn is_up(&self, node: NodeId) -> bool {
        self.0.sim.is_up(node) && matches!(lock(&self.0.nodes).get(&node), Some(Some(_)))
    }

    /// Spawns a task on the clients' machine.
    pub(crate) fn spawn<T: Send + 'static>(
        &self,
        client: impl Future<Output = T> + Send + 'static,
    ) -> Task<T> {
        self.0.clients.spawn(client)
    }

    /// Records in the trace which user a client's number stands for.
    pub(crate) fn name_client(&self, token: &str, who: fmt::Arguments<'_>) {
        let client = lock(&self.0.numbers).client(format!("Bearer {token}").into_bytes());
        self.note(format_args!("client {client} is {who}"));
    }

    /// Returns the newest feature level that each running node supports.
    pub(crate) fn supported_levels(&self) -> Vec<u32> {
        let nodes = lock(&self.0.nodes);
        nodes.values().flatten().map(|up| up.levels.newest).collect()
    }

    /// Sends one HTTP request. Dropping the future closes the connection.
    pub(crate) async fn call<B: Into<Body>>(
        &self,
        node: NodeId,
        request: Request<B>,
    ) -> Result<Response<Bytes>, ConnectionError> {
        let (number, client) = lock(&self.0.numbers).number(&request);
        let (method, path) = (request.method(), request.uri());
        let key = request.headers().get("idempotency-key").and_then(|key| key.to_str().ok());
        let key = key.map_or(String::new(), |key| format!(" {key}"));
        self.note(format_args!("ask {number} {client} {node} {method} {path}{key}"));
        let response = self.exchange(node, request.map(Into::into)).await;
        match &response {
            Ok(response) => {
                self.note(format_args!("{RESPONSE_EVENT} {number} {}", response.status().as_u16()))
            }
            Err(broken) => self.note(format_args!("{RESPONSE_EVENT} {number} broke: {broken}")),
        }
        response
    }

    async fn exchange(
        &self,
        node: NodeId,
        request: Request<Body>,
    ) -> Result<Response<Bytes>, ConnectionError> {
        self.network_delay().await;
        let breaks = self.0.connection_faults.happens(self.0.options.network.client_loss);
        // Half of the failures lose the request, and the others lose the response.
        if breaks && self.0.connection_faults.happens(0.5) {
            return Err(ConnectionError::Lost);
        }
        let (world, router) = self.listener(node).ok_or(ConnectionError::Unreachable)?;
        let mut handling = AbortOnDrop(world.spawn(handle_request(router, request)));
        let limit =
            if self.0.options.sync.is_some() { SYNC_CLIENT_TIMEOUT } else { CLIENT_TIMEOUT };
        let result = self.0.clients.within(limit, &mut handling.0).await;
        let response = result.ok().and_then(Result::ok).flatten().ok_or(ConnectionError::Lost)?;
        self.network_delay().await;
        if breaks { Err(ConnectionError::Lost) } else { Ok(response) }
    }

    /// Sends a request to a node's local admin socket, which has no network faults.
    pub(crate) async fn call_admin<B: Into<Body>>(
        &self,
        node: NodeId,
        request: Request<B>,
    ) -> Result<Response<Bytes>, ConnectionError> {
        let (world, _) = self.listener(node).ok_or(ConnectionError::Unreachable)?;
        let router =
            lock(&self.0.nodes).get(&node).and_then(Option::as_ref).map(RunningNode::socket);
        let router = router.ok_or(ConnectionError::Unreachable)?;
        let mut handling =
            AbortOnDrop(world.spawn(handle_request(router, request.map(Into::into))));
        let result = self.0.clients.within(CLIENT_TIMEOUT, &mut handling.0).await;
        result.ok().and_then(Result::ok).flatten().ok_or(ConnectionError::Lost)
    }

    fn listener(&self, node: NodeId) -> Option<(World, Router)> {
        if !self.0.sim.is_up(node) {
            return None;
        }
        let nodes = lock(&self.0.nodes);
        let up = nodes.get(&node)?.as_ref()?;
        Some((up.world.clone(), up.router.clone()))
    }

    async fn network_delay(&self) {
        let longest = Duration::from_micros(self.0.options.network.client_delay_us_max);
        self.sleep(self.0.sim.delay(Duration::ZERO, longest)).await;
    }

    pub(crate) async fn sleep(&self, span: Duration) {
        self.0.clients.sleep(span).await;
    }

    /// Sets the wall clocks of all nodes `span` ahead of virtual time.
    pub(crate) fn set_clocks_ahead(&self, span: Duration) {
        self.note(format_args!("{} days pass", span.as_secs() / (24 * 3_600)));
        let skew_ms = i64::try_from(span.as_millis()).unwrap_or(i64::MAX);
        self.nodes().into_iter().for_each(|node| self.0.sim.set_skew_ms(node, skew_ms));
    }

    /// Virtual time since the run began.
    pub(crate) fn now(&self) -> Duration {
        self.0.sim.elapsed()
    }

    pub(crate) fn may_lose_bytes(&self) -> bool {
        self.0.options.may_lose_bytes()
    }

    pub(crate) fn machine(&self) -> World {
        self.0.clients.clone()
    }

    pub(crate) fn random(&self) -> &Chance {
        &self.0.random
    }

    pub(crate) fn scanner(&self) -> &FakeScanner {
        &self.0.scanner
    }

    /// Returns the service layer of a running node.
    pub(crate) fn ops(&self, node: NodeId) -> Option<Ops> {
        if !self.0.sim.is_up(node) {
            return None;
        }
        Some(lock(&self.0.nodes).get(&node)?.as_ref()?.node.ops().clone())
    }

    /// Completes when the Raft vote or role of a currently running node changes.
    pub(crate) fn raft_changed(&self) -> impl Future<Output = ()> + use<> {
        let nodes = self.nodes().into_iter().filter_map(|node| self.ops(node));
        let mut changes: FuturesUnordered<_> = nodes.map(|ops| ops.raft().role_changed()).collect();
        async move {
            if changes.next().await.is_none() {
                std::future::pending().await
            }
        }
    }

    /// Runs `work` as a task of a node. Returns `None` if the node is down or crashes meanwhile.
    pub(crate) async fn inspect<T: Send + 'static, F>(
        &self,
        node: NodeId,
        work: impl FnOnce(Ops) -> F,
    ) -> Option<T>
    where
        F: Future<Output = T> + Send + 'static,
    {
        let ops = self.ops(node)?;
        let (world, _) = self.listener(node)?;
        world.spawn(work(ops)).await.ok()
    }

    pub(crate) fn note(&self, line: fmt::Arguments<'_>) {
        self.0.sim.note(line);
    }

    pub(crate) fn sim(&self) -> &Sim {
        &self.0.sim
    }

    pub(crate) fn healthy_network(&self) -> NetFaults {
        let delay_max = Duration::from_micros(self.0.options.network.delay_us_max);
        NetFaults { delay_max, ..NetFaults::default() }
    }

    pub(crate) fn start_all(&self) {
        self.0.sim.set_net_faults(self.healthy_network());
        self.draw_drive_sizes();
        for node in self.nodes() {
            let cluster = self.clone();
            drop(self.spawn(async move { cluster.supervise(node).await }));
        }
    }

    async fn supervise(self, node: NodeId) {
        while lock(&self.0.nodes).contains_key(&node) {
            let may_join = node == BOOTSTRAP_NODE || lock(&self.0.join_token).is_some();
            if may_join && !lock(&self.0.kept_down).contains(&node) {
                match Box::pin(self.start(node)).await {
                    Ok(Some(why)) => self.record_failure(node, why, false),
                    Err(why) => self.record_failure(node, why, true),
                    Ok(None) => {}
                }
                // An exit is not a power loss.
                self.kill(node);
            }
            self.sleep(RESTART_PAUSE).await;
        }
    }

    /// Runs a node until it stops. Returns the reason if it exited on its own, or an error if it
    /// failed to start.
    async fn start(&self, node: NodeId) -> Result<Option<String>, String> {
        let world = self.0.sim.world(node);
        if self.0.options.workload.encryption {
            key_file::write(&world);
        }
        self.accept_replacements(node, &world);
        let settings =
            Settings { join: self.join_settings(node), ..settings(&self.0.options, node) };
        let addresses = Addresses {
            node,
            public_url: PUBLIC_URL.to_owned(),
            cluster: self.0.sim.peer(node).address,
        };
        let inner = world.clone();
        let release = self.installed(node);
        let levels = release.levels;
        let scanner = self.0.scanner.opener();
        let starting = world.spawn(Box::pin(async move {
            let started = Node::start(inner, &settings, addresses, release).await;
            started.inspect(|node| node.ops().antivirus().install(scanner))
        }));
        // A fault may stop the node during startup.
        let Ok(started) = starting.await else { return Ok(None) };
        if let Some(level) = started.as_ref().err().and_then(level_needed_to_join) {
            assert!(level > levels.newest, "node {node} is refused at a level that it supports");
            // The others were upgraded before it joined, so its operator upgrades it too.
            self.note(format_args!("upgraded {node} to join"));
            self.install(node, level);
            return Ok(None);
        }
        if started.as_ref().is_err_and(is_cluster_unreachable) {
            self.note(format_args!("{node} asks to join once more"));
            return Ok(None);
        }
        let started =
            started.map_err(|error| format!("does not start: {}", error_chain(&error)))?;
        if node == BOOTSTRAP_NODE && lock(&self.0.join_token).is_none() {
            let ops = started.ops().clone();
            let issuing = world.spawn(async move {
                ops.cluster()
                    .create_join_token(
                        node_assembly::Authority::Operator,
                        JOIN_TOKEN_SECONDS,
                        JOIN_TOKEN_USES,
                    )
                    .await
            });
            let Ok(token) = issuing.await else { return Ok(None) };
            *lock(&self.0.join_token) = Some(token.map_err(|error| error_chain(&error))?);
        }
        let dead = started.fatal_error();
        let up = RunningNode { world, levels, router: started.router(), node: started };
        match lock(&self.0.nodes).get_mut(&node) {
            Some(slot) => *slot = Some(up),
            // It was removed meanwhile.
            None => return Ok(None),
        }
        self.note(format_args!("up {node}"));
        let died = tokio::select! {
            biased;
            () = self.0.sim.down(node) => None,
            dead = dead => Some(dead.to_string()),
        };
        if lock(&self.0.stopping).contains(&node) {
            self.0.sim.down(node).await;
            return Ok(None);
        }
        Ok(died)
    }

    /// Upgrades a node to the version that supports `level`, unless it has a newer one.
    fn install(&self, node: NodeId, level: u32) {
        let level = level.max(self.installed(node).levels.newest);
        lock(&self.0.upgraded).insert(node, level);
    }

    /// Returns the version on a node. All versions are this code, with a different newest level.
    fn installed(&self, node: NodeId) -> Release {
        let newest = lock(&self.0.upgraded).get(&node).copied().unwrap_or(self.0.options.level);
        // The name is stored, so the package's version would change every run at each release.
        let version = if newest == NEXT_LEVELS.newest {
            "next".to_owned()
        } else {
            format!("0.{newest}.0-dev")
        };
        Release { version, levels: Levels { newest, ..LEVELS } }
    }

    /// Returns `None` for the node that bootstraps the cluster.
    fn join_settings(&self, node: NodeId) -> Option<JoinSettings> {
        // Once replaced, the first node must not bootstrap a second cluster.
        let may_join = node != BOOTSTRAP_NODE || lock(&self.0.leaving).contains(&node);
        let token = lock(&self.0.join_token).clone().filter(|_| may_join)?;
        let others = self.nodes().into_iter().filter(|other| *other != node);
        let via = others.map(|other| self.0.sim.peer(other).address).collect();
        Some(JoinSettings { via, token })
    }

    fn record_failure(&self, node: NodeId, what: String, at_start: bool) {
        self.note(format_args!("failed {node}: {what}"));
        let is_leaving = lock(&self.0.leaving).contains(&node);
        let is_expected = is_leaving || self.may_exit(node, at_start);
        let at = self.now();
        lock(&self.0.failures).push(Failure { node, at, what, is_expected });
    }

    /// A node may exit if drive 0, which holds its Raft log, fails. It may also fail to start if no
    /// drive can store shards. Slow drives and corrupt shards never justify an exit.
    fn may_exit(&self, node: NodeId, at_start: bool) -> bool {
        let disks = lock(&self.0.disks);
        let fails = |drive: u64, only_chunks: bool| {
            disks.get(&(node, drive, only_chunks)).is_some_and(|faults| {
                let DiskFaults { capacity, read_error, write_error, sync_error, .. } = faults;
                capacity.is_some() || *read_error > 0.0 || write_error.is_some() || *sync_error
            })
        };
        let absent = &*lock(&self.0.corrupt_ids) | &*lock(&self.0.unmounted);
        let takes_chunks = |drive: u64| {
            !fails(drive, false) && !fails(drive, true) && !absent.contains(&(node, drive))
        };
        fails(0, false) || at_start && !(0..self.0.options.drives).any(takes_chunks)
    }

    pub(crate) fn failures(&self) -> Vec<Failure> {
        lock(&self.0.failures).clone()
    }

    /// Simulates a power loss.
    pub(crate) fn crash(&self, node: NodeId) {
        self.0.sim.crash(node);
        self.drop_handle(node);
    }

    /// Kills the process, which keeps its unsynced writes.
    pub(crate) fn kill(&self, node: NodeId) {
        self.0.sim.kill(node);
        self.drop_handle(node);
    }

    fn drop_handle(&self, node: NodeId) {
        let up = lock(&self.0.nodes).get_mut(&node).and_then(Option::take);
        drop(up);
    }

    pub(crate) fn keep_down(&self, node: NodeId) {
        lock(&self.0.kept_down).insert(node);
    }

    pub(crate) fn allow_restart(&self, node: NodeId) {
        lock(&self.0.kept_down).remove(&node);
    }
}

/// Returns the cluster's level if a node cannot join because its version is too old.
fn level_needed_to_join(error: &StartError) -> Option<u32> {
    let StartError::Join(JoinError::Refused(refusal)) = error else { return None };
    let JoinRefusal::IncompatibleVersion(IncompatibleVersion::TooOld { level, .. }) = refusal
    else {
        return None;
    };
    Some(*level)
}

fn is_cluster_unreachable(error: &StartError) -> bool {
    let StartError::Join(error) = error else { return false };
    matches!(error, JoinError::Unavailable(_) | JoinError::NoMember { .. })
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn error_chain(error: &dyn std::error::Error) -> String {
    let causes = std::iter::successors(error.source(), |cause| cause.source());
    causes.fold(error.to_string(), |text, cause| format!("{text}: {cause}"))
}

impl RunningNode {
    fn socket(&self) -> Router {
        self.node.socket_router()
    }
}

/// Aborts a request's handler when the connection is dropped.
struct AbortOnDrop(Task<Option<Response<Bytes>>>);

impl Drop for AbortOnDrop {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// Returns `None` if the node aborts the response body.
async fn handle_request(router: Router, request: Request<Body>) -> Option<Response<Bytes>> {
    let Ok(response) = router.oneshot(request).await;
    let (head, body) = response.into_parts();
    let body = body.collect().await.ok()?.to_bytes();
    Some(Response::from_parts(head, body))
}

fn settings(options: &Options, node: NodeId) -> Settings {
    let mut settings = Settings {
        data_dirs: (0..options.drives).map(|drive| folder(node, drive)).collect(),
        ..Settings::default()
    };
    settings.zone = options.zone_of(node).map_or(settings.zone, String::from);
    let tuning = &options.tuning;
    settings.raft.snapshot_entries = tuning.snapshot_entries;
    settings.raft.kept_entries = tuning.kept_entries;
    settings.raft.log_segment_bytes = tuning.log_segment_bytes;
    // Small sizes make new nodes start from a snapshot, and make it outlast a flush.
    settings.raft.replay_bytes_max = tuning.log_segment_bytes / 16;
    // Each piece takes a round trip. Smaller ones would be slower than any supported network.
    settings.raft.snapshot_piece_bytes = (tuning.log_segment_bytes / 64).max(8 << 10) as usize;
    settings.raft.durable_every_ms = tuning.durable_every_ms;
    settings.raft.tables_cache_bytes = 4 << 20;
    settings.raft.out_after_ms = tuning.out_after_ms;
    settings.raft.probe_ms = 500;
    settings.chunks.reserve_bytes = RESERVE_BYTES;
    settings.chunks.pack_bytes = tuning.pack_bytes;
    settings.chunks.care_seconds = tuning.maintenance_seconds;
    settings.upkeep.round_ms = tuning.round_ms;
    settings.upkeep.rows_per_command = tuning.rows_per_command;
    settings.upkeep.lease_seconds = tuning.lease_seconds;
    settings.upkeep.trash_seconds = tuning.trash_seconds;
    settings.upkeep.orphan_seconds = tuning.orphan_seconds;
    settings.upkeep.expire_seconds = 5;
    if options.workload.encryption {
        settings.encryption.key_file = Some(key_file::PATH.into());
        settings.encryption.cache_seconds = key_file::CACHE_SECONDS;
    }
    settings
}

pub(crate) fn folder(node: NodeId, drive: u64) -> PathBuf {
    PathBuf::from(format!("node-{node}-drive-{drive}"))
}
