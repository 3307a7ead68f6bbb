//! `scaidrived serve`: binds the sockets, starts one node, and shuts it down gracefully on a
//! signal.
//!
//! An empty data directory bootstraps a new cluster, unless it was meant to join one or an existing
//! cluster still dials its address. Startup and shutdown can be interrupted at any point, because
//! the next start recovers as after a crash.

use std::io::IsTerminal;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use node_assembly::{
    Addresses, FolderError, Node, Problem, ProblemKind, ServeSettings, Settings, StartError,
};
use node_base::{Duration, LEVELS, NodeId, Release};
use node_os::{ClockSkew, ListenError, PeerClocks, RealWorld, listen};
use node_serving::Listener;
use node_world::{Task, World};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::watch;

use crate::address::{
    advertised_for, advertised_for_join, check_address_change, check_no_cluster_dials, save_address,
};
use crate::cluster::{first_data_dir, identity, join_failure};
use crate::failure::{Exit, Failure};
use crate::https::{Certificate, reload_on_sighup, server_config};
use crate::ready::{FirstSignIn, Ready, SignIn, print_ready};
use crate::runtime::block_on;

/// How long the process waits for blocked disk I/O before it exits.
const EXIT_TIMEOUT: Duration = Duration::from_secs(5);
/// How long shutdown waits for the drives and the metadata store to close.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(20);

/// The Unix socket for admin commands, in the data directory.
pub(crate) const SOCKET: &str = "private.sock";

/// A file in the data directory that records an attempt to join.
pub(crate) const JOIN_MARKER: &str = "raft/joining";

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The most clock-skew problems that one node reports.
const CLOCK_PROBLEMS_MAX: usize = 8;

pub(crate) fn release() -> Release {
    Release { version: VERSION.to_owned(), levels: LEVELS }
}

pub(crate) fn run(settings: &Settings, json: bool) -> Result<(), Failure> {
    start_log(&settings.log)?;
    let runtime = node_os::runtime("scaidrived")
        .map_err(|error| Failure::because("cannot start the runtime", &error))?;
    let mut settings = settings.clone();
    let installers = &mut settings.http.installers_dir;
    *installers = installers.take().or_else(crate::web::packaged_installers);
    let ended = block_on(&runtime, serve(&settings, json));
    // A hung drive must not keep the process from printing its error and exiting.
    runtime.shutdown_timeout(EXIT_TIMEOUT);
    ended
}

pub(crate) fn start_log(filter: &str) -> Result<(), Failure> {
    node_serving::log::start(filter).map_err(|error| {
        Failure::new(Exit::Usage, format!("invalid setting: log = \"{filter}\": {error}"))
    })
}

async fn serve(settings: &Settings, json: bool) -> Result<(), Failure> {
    let mut signals = ShutdownSignals::listen()?;
    check_socket_path(settings)?;
    let app = crate::web::load(settings.http.web_dir.as_deref())?;
    let smtp = crate::mail::Smtp::open(&settings.mail)?;
    let sockets = Sockets::open(settings)?;
    let handle = tokio::runtime::Handle::current();
    let resolving = resolve_node_id(&handle, settings);
    let Some(node_id) = unless_stopped(&mut signals, resolving).await else { return Ok(()) };
    let node_id = node_id?;
    let real = RealWorld::node(&handle, node_id, settings.cluster_listen)
        .map_err(|error| listen_failure("cluster_listen", &error))?;
    let addresses = Addresses {
        node: node_id,
        public_url: settings.public_url.clone().unwrap_or_else(|| sockets.url()),
        cluster: advertised_for(settings, real.address)?,
    };
    sockets.warn_if_unencrypted();
    configure_sighup(&real.world, &mut signals, sockets.certificate.as_ref());
    let starting = Node::start(real.world.clone(), settings, addresses.clone(), release());
    let Some(node) = unless_stopped(&mut signals, starting).await else { return Ok(()) };
    let node = node.map_err(|error| start_failure(&error))?;
    if let Some(certificate) = sockets.certificate.clone() {
        node.ops().problems().add_check(move || certificate.problem());
    }
    report_clocks(&node, &real.peer_clocks);
    node.connectors().enable();
    node.ops().antivirus().install(api_clamd::opener(real.world.clone()));
    node.install_search(settings, api_search_engine::start);
    save_address(&real.world, settings, &addresses.cluster);
    crate::mail::install(node.ops(), smtp, settings, &addresses.public_url).await;
    let data_dir = first_data_dir(settings);
    crate::mounts::remember(&data_dir);
    crate::host::attach(&real.world, &node, &data_dir);
    let private = (private_socket(&data_dir)?, node.socket_router());
    let ready = Ready {
        status: "ready",
        url: addresses.public_url,
        listen: sockets.public_address.to_string(),
        cluster_listen: real.address.to_string(),
        metrics_listen: sockets.metrics_address.to_string(),
        version: VERSION,
        sign_in: SignIn::from_settings(settings),
        first_sign_in: node.first_sign_in.clone().map(|first| FirstSignIn {
            email: first.email,
            password: first.password,
            kept_in: data_dir.join("first-sign-in"),
        }),
        data_dir,
    };
    let files = rustix::process::getrlimit(rustix::process::Resource::Nofile).current;
    let http = cap_connections(&settings.http, files);
    let servers = HttpServers::start(&real.world, sockets, private, (&node, app), &http)?;
    print_ready(&ready, json);
    drop(real.world.spawn(crate::memory::release_when_idle(real.world.clone())));
    // In its own task, because every change of Raft state would otherwise wake the main thread.
    let dead = real.world.spawn(node.fatal_error());
    let died = tokio::select! {
        () = signals.wait() => None,
        never = crate::memory::release_after_start(&real.world) => match never {},
        dead = dead => Some(dead.map_or_else(|ended| ended.to_string(), |dead| dead.to_string())),
    };
    if let Some(why) = died {
        servers.stop.send_replace(true);
        return Err(Failure::new(Exit::Failed, why)
            .hint("the log above has the cause; fix it and start the node again"));
    }
    shut_down(&real.world, node, servers, signals).await
}

fn report_clocks(node: &Node, clocks: &Arc<PeerClocks>) {
    // A check returns one problem.
    for index in 0..CLOCK_PROBLEMS_MAX {
        let (clocks, raft) = (Arc::clone(clocks), Arc::downgrade(node.ops().raft()));
        node.ops().problems().add_check(move || {
            let (status, mut skewed) = (raft.upgrade()?.status(), clocks.skewed());
            skewed.retain(|(peer, _)| status.members.iter().any(|it| it.node == *peer));
            let messages = describe_clocks(status.node, status.members.len(), &skewed);
            Some(Problem::new(ProblemKind::Clock, messages.get(index)?))
        });
    }
}

/// A node that disagrees with most members names its own clock. `status` takes the node that its
/// advice is about from the start of a message.
fn describe_clocks(own: NodeId, members: usize, skewed: &[(NodeId, ClockSkew)]) -> Vec<String> {
    if skewed.len() > members / 2 {
        return vec![format!("the clock of node {own} differs from those of most other nodes")];
    }
    let peers = skewed.iter();
    peers
        .map(|(peer, skew)| format!("the clock of node {peer} {skew} that of node {own}"))
        .collect()
}

/// A second signal skips the wait for running requests, and a third the wait for the drives.
async fn shut_down(
    world: &World,
    node: Node,
    servers: HttpServers,
    mut signals: ShutdownSignals,
) -> Result<(), Failure> {
    tracing::info!("stopping; waiting for running requests to finish");
    let leaving = async {
        node.leave().await;
        servers.shut_down(&node).await;
    };
    // Closing a terminal sends SIGHUP twice, which must not count as a second signal.
    signals.hangup = None;
    tokio::select! {
        () = leaving => {}
        () = signals.wait() => {}
    }
    let stopping = world.within(CLOSE_TIMEOUT, node.stop());
    let stopped = tokio::select! {
        stopped = stopping => stopped.ok(),
        () = signals.wait() => None,
    };
    let Some(stopped) = stopped else {
        tracing::warn!("timed out closing the drives; the next start recovers as after a crash");
        return Ok(());
    };
    stopped.map_err(|error| Failure::because("cannot sync the metadata store", &error))?;
    tracing::info!("stopped");
    Ok(())
}

/// Caps HTTP connections at a quarter of the open-file limit, so that clients cannot use up the
/// descriptors for storage and peers. Evicted connections and WebSockets may each take as many.
fn cap_connections(http: &ServeSettings, files: Option<u64>) -> ServeSettings {
    let cap = files.map_or(usize::MAX, |files| usize::try_from(files / 4).unwrap_or(usize::MAX));
    if http.connections_max <= cap {
        return http.clone();
    }
    // The default is only an upper bound, so lowering it is not worth a warning.
    if http.connections_max != ServeSettings::default().connections_max {
        tracing::warn!(
            files,
            connections = cap,
            "lowered http.connections_max to a quarter of the open-file limit; raise ulimit -n"
        );
    }
    ServeSettings { connections_max: cap.max(1), ..http.clone() }
}

/// Returns `None` if a shutdown signal arrives first. Startup can wait for peers indefinitely.
async fn unless_stopped<T>(
    signals: &mut ShutdownSignals,
    work: impl Future<Output = T>,
) -> Option<T> {
    tokio::select! {
        done = work => Some(done),
        () = signals.wait() => {
            tracing::info!("stopping before startup has finished");
            None
        }
    }
}

/// Returns this node's id, and joins a cluster first if necessary. It uses a client's `World` (the
/// I/O interface), because building the node's own requires the id.
async fn resolve_node_id(
    handle: &tokio::runtime::Handle,
    settings: &Settings,
) -> Result<NodeId, Failure> {
    let world = RealWorld::client(handle);
    // Only a joining node needs an address here.
    let mut address = String::new();
    let known = identity(&world, settings).await?;
    if known.is_none() {
        crate::mounts::require_mounted(&first_data_dir(settings))?;
    }
    match (known, &settings.join) {
        (Some(_), _) => check_address_change(&world, settings).await?,
        (None, Some(join)) => address = advertised_for_join(&join.via, settings)?,
        (None, None) => {
            check_no_failed_join(settings)?;
            check_no_cluster_dials(settings).await?;
        }
    }
    let node_id =
        node_assembly::resolve_node_id(&world, settings, &address, None, &release()).await;
    let node_id = node_id.map_err(|error| start_failure(&error))?;
    if !address.is_empty() {
        save_address(&world, settings, &address);
    }
    Ok(node_id)
}

/// Refuses to bootstrap a cluster in a directory whose join has failed.
fn check_no_failed_join(settings: &Settings) -> Result<(), Failure> {
    let data_dir = first_data_dir(settings);
    if !data_dir.join(JOIN_MARKER).exists() {
        return Ok(());
    }
    let message =
        format!("{} was set up to join a cluster, but has not joined it", data_dir.display());
    Err(Failure::new(Exit::Conflict, message)
        .hint("run `scaidrived join` again, or create a new cluster with `scaidrived init`"))
}

struct Sockets {
    /// Listens only once the node is ready, so that clients fail over instead of waiting.
    public: node_os::Bound,
    public_address: SocketAddr,
    certificate: Option<Arc<Certificate>>,
    /// For ACME challenges, with the public URL to which it redirects other requests.
    challenges: Option<(node_os::Bound, String)>,
    metrics: node_os::Listener,
    metrics_address: SocketAddr,
}

impl Sockets {
    fn open(settings: &Settings) -> Result<Self, Failure> {
        let certificate = Certificate::open(settings)?;
        let public = node_os::bind(settings.listen);
        let public = public.map_err(|error| listen_failure("listen", &error))?;
        let challenges = match &settings.public_url {
            Some(url) if settings.acme.enabled => {
                let address = SocketAddr::new(settings.listen.ip(), settings.acme.http_port);
                let bound = node_os::bind(address).map_err(|error| challenge_failure(&error))?;
                Some((bound, url.clone()))
            }
            _ => None,
        };
        let metrics = bind("metrics_listen", settings.metrics_listen)?;
        let metrics_address = metrics
            .address()
            .map_err(|error| Failure::because("cannot read the metrics address", &error))?;
        let public_address = public.address();
        Ok(Self { public, public_address, certificate, challenges, metrics, metrics_address })
    }

    fn url(&self) -> String {
        let scheme = if self.certificate.is_some() { "https" } else { "http" };
        format!("{scheme}://{}", self.public_address)
    }

    fn warn_if_unencrypted(&self) {
        let has_tls = self.certificate.is_some() || self.challenges.is_some();
        if !has_tls && !self.public_address.ip().is_loopback() {
            tracing::warn!(
                listen = %self.public_address,
                "files and tokens are sent unencrypted: set acme.enabled, or --tls-cert and \
                 --tls-key, or listen on loopback behind a TLS proxy"
            );
        }
    }
}

struct HttpServers {
    stop: watch::Sender<bool>,
    tasks: Vec<Task<()>>,
}

impl HttpServers {
    fn start(
        world: &World,
        sockets: Sockets,
        (private, routes): (tokio::net::UnixListener, axum::Router),
        (node, app): (&Node, node_assembly::WebApp),
        http: &ServeSettings,
    ) -> Result<Self, Failure> {
        let public = sockets.public.listen().map_err(|error| listen_failure("listen", &error))?;
        let (stop, stopping) = watch::channel(false);
        let spawn = |listener: Listener, routes, settings: &ServeSettings| {
            listener.spawn(world, routes, settings.clone(), stopping.clone())
        };
        // Metrics, admin commands and ACME challenges need few connections.
        let own =
            ServeSettings { connections_max: http.connections_max.div_ceil(8), ..http.clone() };
        let tls = match node.acme() {
            Some(acme) => Some(server_config(acme.served())),
            None => sockets.certificate.map(|files| server_config(files)),
        };
        let mut tasks = Vec::new();
        if let Some(((bound, url), acme)) = sockets.challenges.zip(node.acme()) {
            let socket = bound.listen().map_err(|error| challenge_failure(&error))?;
            let routes = crate::acme::challenge_router(acme.clone(), &url);
            tasks.push(spawn(Listener::Tcp(socket, None), routes, &own));
            acme.enable_orders();
        }
        tasks.extend([
            spawn(Listener::Tcp(public, tls), node.router_with_app(app), http),
            spawn(Listener::Tcp(sockets.metrics, None), node.metrics_router(), &own),
            spawn(Listener::Private(private), routes, &own),
        ]);
        Ok(Self { stop, tasks })
    }

    /// Ends long polls, and waits for the other requests to finish.
    async fn shut_down(self, node: &Node) {
        self.stop.send_replace(true);
        node.ops().stop_waiting();
        for task in self.tasks {
            // A listener's panic is already logged, and the others must still be awaited.
            let _ = task.await;
        }
    }
}

/// SIGHUP reloads the HTTPS certificate, if there is one. Otherwise it stops a node that runs in a
/// terminal, and is ignored under `nohup` or systemd.
fn configure_sighup(
    world: &World,
    signals: &mut ShutdownSignals,
    certificate: Option<&Arc<Certificate>>,
) {
    let (input, output, errors) = (std::io::stdin(), std::io::stdout(), std::io::stderr());
    let in_terminal = input.is_terminal() || output.is_terminal() || errors.is_terminal();
    if certificate.is_none() && in_terminal {
        return;
    }
    if let (Some(hangup), Some(certificate)) = (signals.hangup.take(), certificate) {
        world.spawn(reload_on_sighup(world.clone(), hangup, Arc::clone(certificate)));
    }
}

struct ShutdownSignals {
    interrupt: Signal,
    terminate: Signal,
    /// `None` if SIGHUP does not mean shutdown: see [`configure_sighup`].
    hangup: Option<Signal>,
}

impl ShutdownSignals {
    fn listen() -> Result<Self, Failure> {
        let install = |kind| {
            signal(kind).map_err(|error| Failure::because("cannot install signal handlers", &error))
        };
        Ok(Self {
            interrupt: install(SignalKind::interrupt())?,
            terminate: install(SignalKind::terminate())?,
            hangup: Some(install(SignalKind::hangup())?),
        })
    }

    async fn wait(&mut self) {
        let closed = async {
            match &mut self.hangup {
                Some(hangup) => drop(hangup.recv().await),
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            _ = self.interrupt.recv() => {}
            _ = self.terminate.recv() => {}
            () = closed => {}
        }
    }
}

pub(crate) fn bind(setting: &str, address: SocketAddr) -> Result<node_os::Listener, Failure> {
    listen(address).map_err(|error| listen_failure(setting, &error))
}

fn listen_failure(setting: &str, error: &ListenError) -> Failure {
    Failure::because(&format!("cannot use the {setting} address"), error)
        .hint("choose another address, or port 0 for a free one")
}

fn challenge_failure(error: &ListenError) -> Failure {
    Failure::because("cannot use acme.http_port", error).hint(
        "the port must be free, and one below 1024 needs CAP_NET_BIND_SERVICE; or forward port 80 \
         to another port and set that",
    )
}

pub(crate) fn start_failure(error: &StartError) -> Failure {
    let failure = Failure::because("cannot start the node", error);
    match error {
        StartError::Join(error) => join_failure(error),
        StartError::RaftFolder(FolderError::InUse { .. }) => failure.exit(Exit::Unavailable),
        StartError::JoinKey(_) => Failure::because("cannot join the cluster", error)
            .exit(Exit::Usage)
            .hint("use the [encryption] settings and key of the other nodes; the token is unused"),
        StartError::OldMetadata { .. } => failure.hint(
            "mount the current first data directory; if it is lost, accept the older copy with \
             `scaidrived recover --survivor --accept-loss --rolled-back`",
        ),
        StartError::Identity(_) | StartError::Acme(_) => failure.exit(Exit::Usage),
        _ => failure,
    }
}

/// Rejects a path that is too long for a Unix socket, before a cluster is bootstrapped there.
fn check_socket_path(settings: &Settings) -> Result<(), Failure> {
    let path = settings.data_dirs.first().map(|data_dir| data_dir.join(SOCKET)).unwrap_or_default();
    std::os::unix::net::SocketAddr::from_pathname(&path).map(drop).map_err(|_| {
        let message = format!("the path {} is too long for a Unix socket", path.display());
        Failure::new(Exit::Usage, message)
            .hint("use a data directory with a shorter path, or give it as a relative path")
    })
}

/// Binds the admin socket. This node holds the directory's lock, so an existing socket is stale.
fn private_socket(data_dir: &Path) -> Result<tokio::net::UnixListener, Failure> {
    let path = data_dir.join(SOCKET);
    #[allow(clippy::disallowed_methods, reason = "a socket is not a file of the node's data")]
    let removed = std::fs::remove_file(&path);
    if let Err(error) = removed
        && error.kind() != std::io::ErrorKind::NotFound
    {
        return Err(Failure::because("cannot remove the old private socket", &error));
    }
    tokio::net::UnixListener::bind(&path)
        .map_err(|error| Failure::because(&format!("cannot listen on {}", path.display()), &error))
}

#[cfg(test)]
mod tests {
    use node_assembly::ServeSettings;

    use super::{ClockSkew, NodeId, cap_connections, describe_clocks};

    #[test]
    fn the_clock_of_the_minority_is_named() {
        let skewed = [2, 3].map(|node| (NodeId(node), ClockSkew::Ahead));
        assert!(describe_clocks(NodeId(1), 3, &skewed)[0].starts_with("the clock of node 1 "));
        assert!(describe_clocks(NodeId(1), 5, &skewed)[1].starts_with("the clock of node 3 "));
    }

    #[test]
    fn connections_leave_files_for_the_node_itself() {
        let http = ServeSettings::default();
        assert_eq!(cap_connections(&http, None), http);
        assert_eq!(cap_connections(&http, Some(65_536)), http);
        assert_eq!(cap_connections(&http, Some(4_096)).connections_max, 1_024);
        assert_eq!(cap_connections(&http, Some(1)).connections_max, 1);
    }
}
