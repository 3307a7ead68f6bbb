//! A cluster of three ScaiDrive nodes, set up as the manual describes.

use std::io::Write;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::failure::Failure;
use crate::project::output;

use super::super::baseline::free_port;
use super::super::client::{Addresses, Client, Running, bytes_on_disk, order, token};
use super::super::http::Connection;
use super::super::proxy::{Link, Proxy};
use super::{NODES, Setup};

/// How long a cluster may take to form, and to become quiet.
const TIMEOUT: Duration = Duration::from_secs(120);
const PAUSE: Duration = Duration::from_millis(200);

/// Ends when dropped.
pub(super) struct Cluster {
    pub(super) nodes: Vec<Running>,
    binaries: PathBuf,
    pub(super) home: PathBuf,
    pub(super) token: String,
    /// In front of each node's cluster port, if the nodes are apart.
    _proxies: Vec<Proxy>,
}

/// Returns a node's addresses. With a link, also returns the proxy through which others reach it.
fn addresses(host: &str, link: Option<Link>) -> Result<(Addresses, Option<Proxy>), Failure> {
    let port = free_port()?;
    let proxy = link.map(|link| Proxy::start_with_udp(port, link)).transpose()?;
    let clients = format!("127.0.0.1:{}", free_port()?);
    Ok((Addresses { clients, nodes: format!("{host}:{port}") }, proxy))
}

/// Runs a `scaidrived` command on a data directory, and returns its output.
fn run_admin(binaries: &Path, data: &Path, arguments: &[&str]) -> Result<String, Failure> {
    let mut command = Command::new(binaries.join("scaidrived"));
    output(command.args(arguments).arg("--data-dir").arg(data))
}

impl Cluster {
    /// Starts a cluster, and waits until all nodes vote and only one layout is active.
    pub(super) fn form(setup: &Setup<'_>) -> Result<Self, Failure> {
        Self::form_on(setup.binaries, setup.scratch, "127.0.0.1")
    }

    /// Like [`Self::form`], with the traffic between nodes on the loopback address `host`.
    pub(super) fn form_on(binaries: &Path, scratch: &Path, host: &str) -> Result<Self, Failure> {
        Self::form_with(binaries, scratch, host, None, None)
    }

    /// Like [`Self::form`], with a slow link between any two nodes.
    pub(super) fn form_apart(setup: &Setup<'_>, link: Link) -> Result<Self, Failure> {
        Self::form_with(setup.binaries, setup.scratch, "127.0.0.1", None, Some(link))
    }

    /// Like [`Self::form`], with encryption at rest under a key file.
    pub(super) fn form_encrypted(setup: &Setup<'_>) -> Result<Self, Failure> {
        let key_file = setup.scratch.join("provider.key");
        let mut command = Command::new(setup.binaries.join("scaidrived"));
        output(command.args(["encryption", "new-key"]).arg(&key_file))?;
        Self::form_with(setup.binaries, setup.scratch, "127.0.0.1", Some(&key_file), None)
    }

    fn form_with(
        binaries: &Path,
        scratch: &Path,
        host: &str,
        key_file: Option<&Path>,
        link: Option<Link>,
    ) -> Result<Self, Failure> {
        let (binaries, home) = (binaries.to_owned(), scratch.join("cluster"));
        let data = |number: usize| home.join(format!("node{number}"));
        let all = (0..NODES).map(|_| addresses(host, link));
        let (all, proxies): (Vec<_>, Vec<_>) = all.collect::<Result<_, _>>()?;
        let advertised: Vec<String> = (all.iter().zip(&proxies))
            .map(|(own, proxy)| match proxy {
                Some(proxy) => format!("{host}:{}", proxy.port),
                None => own.nodes.clone(),
            })
            .collect();
        let command = |word, number: usize| {
            let mut command = order(&binaries, word, &data(number), &all[number - 1]);
            command.args(["--advertise", &advertised[number - 1]]);
            command
        };
        let serve = |number: usize| {
            let mut command = command("serve", number);
            command.envs(key_file.map(|path| ("SCAIDRIVE_ENCRYPTION_KEY_FILE", path)));
            command
        };
        // By default, the layouts from before the last join stay in use for over a minute.
        let start_eagerly = |number| {
            let mut command = serve(number);
            command.env("SCAIDRIVE_CHUNKS_CARE_SECONDS", "1");
            Running::spawn(command).map(|started| started.0)
        };
        output(&mut command("init", 1))?;
        let mut nodes = vec![start_eagerly(1)?];
        let uses = (NODES - 1).to_string();
        let secret = run_admin(&binaries, &data(1), &["join-token", "--uses", &uses])?;
        for number in 2..=NODES {
            let mut join = command("join", number);
            output(join.args(["--via", &advertised[0], "--token", secret.trim()]))?;
            nodes.push(start_eagerly(number)?);
        }
        let token = token(&binaries, &data(1))?;
        let _proxies = proxies.into_iter().flatten().collect();
        let mut cluster =
            Self { nodes, binaries: binaries.clone(), home: home.clone(), token, _proxies };
        cluster.wait_for(is_settled)?;
        if key_file.is_some() {
            let recovery = format!("--recovery-key-file={}/recovery.key", scratch.display());
            run_admin(&binaries, &data(1), &["encryption", "enable", "--wait", &recovery])?;
        }

        // Restart with the defaults, all at once because a node may wait for a quorum.
        cluster.nodes.clear();
        cluster.nodes = std::thread::scope(|scope| {
            let start = |command| scope.spawn(|| Running::spawn(command).map(|started| started.0));
            let starts: Vec<_> = (1..=NODES).map(serve).map(start).collect();
            let nodes = starts.into_iter().map(|it| it.join().expect("a start returns its errors"));
            nodes.collect::<Result<_, _>>()
        })?;
        cluster.wait_for(is_settled)?;
        Ok(cluster)
    }

    /// Waits for the repair scan that follows a start.
    pub(super) fn wait_until_scanned(&self) -> Result<(), Failure> {
        self.wait_for(|status| status["health"]["is_settled"] == true).map(drop)
    }

    /// Returns the leader's index in `nodes`.
    pub(super) fn leader(&self) -> Result<usize, Failure> {
        let status = self.wait_for(|status| status["leader"].is_u64())?;
        Ok(status["leader"].as_u64().map_or(0, |number| number as usize - 1))
    }

    /// Returns the first status that `is_reached` accepts.
    fn wait_for(&self, is_reached: fn(&Value) -> bool) -> Result<Value, Failure> {
        let start = Instant::now();
        loop {
            let printed =
                run_admin(&self.binaries, &self.home.join("node1"), &["status", "--json"]);
            let printed = printed.unwrap_or_else(|failure| failure.to_string());
            let status = serde_json::from_str(&printed).unwrap_or_default();
            if is_reached(&status) {
                return Ok(status);
            }
            if start.elapsed() > TIMEOUT {
                return Err(Failure::Output {
                    from: "scaidrived status".to_owned(),
                    wanted: "a cluster whose nodes are all up",
                    got: printed,
                });
            }
            std::thread::sleep(PAUSE);
        }
    }

    /// Opens connections, spread over the nodes.
    pub(super) fn connect(&self, count: usize) -> Result<Vec<Connection>, Failure> {
        let nodes = self.nodes.iter().cycle().take(count);
        nodes.map(|node| Connection::open(&node.url, &self.token)).collect()
    }

    /// Sends the request of `scaidrived token --create`, which saves starting a process per user.
    pub(super) fn create_user(&self, email: &str) -> Result<Value, Failure> {
        let socket = self.home.join("node1/private.sock");
        let body = json!({ "user": email, "create": true }).to_string();
        let head = "POST /token HTTP/1.0\r\nContent-Type: application/json\r\nContent-Length:";
        let exchange = || {
            let mut stream = UnixStream::connect(&socket)?;
            stream.write_all(format!("{head} {}\r\n\r\n{body}", body.len()).as_bytes())?;
            std::io::read_to_string(stream)
        };
        let got = exchange().map_err(Failure::file(&socket))?;
        let json = got.split_once("\r\n\r\n").and_then(|(_, body)| serde_json::from_str(body).ok());
        json.ok_or_else(|| Failure::Output { from: "POST /token".to_owned(), wanted: "JSON", got })
    }

    pub(super) fn pids(&self) -> Vec<u32> {
        self.nodes.iter().map(Running::pid).collect()
    }

    /// Returns a client that knows all nodes. Each name has its own state.
    pub(super) fn client(&self, name: &str) -> Client {
        let urls: Vec<&str> = self.nodes.iter().map(|node| node.url.as_str()).collect();
        Client::new(&self.binaries, self.home.join(name), &urls.join(","), &self.token)
    }

    /// Bytes that the nodes' data directories take on the drive.
    pub(super) fn bytes_on_disk(&self) -> Result<u64, Failure> {
        let data = |number| self.home.join(format!("node{number}"));
        bytes_on_disk(&(1..=self.nodes.len()).map(data).collect::<Vec<_>>())
    }
}

fn is_settled(status: &Value) -> bool {
    let cluster = &status["cluster"];
    let nodes = cluster["nodes"].as_array().map_or(&[][..], Vec::as_slice);
    let votes = |node: &Value| node["role"] == "voter" || node["role"] == "leader";
    let is_up = |node: &Value| node["state"] == "up" && votes(node);
    nodes.len() == NODES && nodes.iter().all(is_up) && cluster["maps"] == 1
}
