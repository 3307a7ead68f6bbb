//! Tests of complete nodes in the simulator, through their HTTP routers.

mod backups;
mod conversion;
mod drive_faults;
mod drives;
mod first_starts;
mod levels;
mod overload;
mod recoveries;
mod replacement;
mod restarts;
mod scale;
mod scenarios;
mod zones;

use std::path::PathBuf;

use axum::Router;
use axum::body::Body;
use axum::http::{Request, StatusCode, header};
use node_base::{Duration, LEVELS, Levels, NodeId, Release, sha256};
use node_world::{Task, World};
use simulator_world::{Options, Sim, Simulation};
use tower::ServiceExt;

use crate::{Addresses, JoinSettings, Node, Settings, StartError};

const KEY_FILE: &str = "/encryption.key";

fn settings(join: Option<JoinSettings>) -> Settings {
    let raft = raft::Settings {
        probe_ms: 200,
        snapshot_entries: 60,
        kept_entries: 20,
        tables_cache_bytes: 1 << 20,
        out_after_ms: 20_000,
        ..raft::Settings::default()
    };
    let key_file = Some(KEY_FILE.into());
    let encryption = api_ops::keys::EncryptionSettings { key_file, ..Default::default() };
    Settings {
        data_dirs: vec![PathBuf::from("/data")],
        join,
        raft,
        encryption,
        ..Settings::default()
    }
}

/// The feature levels of the next release.
const NEXT: Levels = Levels { newest: LEVELS.newest + 1, ..LEVELS };

/// Runs `task` on a node.
async fn on<T: Send + 'static>(world: &World, task: impl Future<Output = T> + Send + 'static) -> T {
    world.spawn(task).await.expect("the node is up")
}

async fn start(
    sim: &Sim,
    node: u64,
    join: Option<JoinSettings>,
) -> Result<(World, Node), StartError> {
    start_at_levels(sim, node, join, LEVELS).await
}

async fn start_at_levels(
    sim: &Sim,
    node: u64,
    join: Option<JoinSettings>,
    levels: Levels,
) -> Result<(World, Node), StartError> {
    let (world, start) = begin_start(sim, node, join, levels);
    Ok((world, start.await.expect("the node is up")?))
}

/// Spawns the start, so that the node may crash during it.
fn begin_start(
    sim: &Sim,
    node: u64,
    join: Option<JoinSettings>,
    levels: Levels,
) -> (World, Task<Result<Node, StartError>>) {
    begin_start_with(sim, node, settings(join), levels)
}

fn begin_start_with(
    sim: &Sim,
    node: u64,
    settings: Settings,
    levels: Levels,
) -> (World, Task<Result<Node, StartError>>) {
    let world = sim.world(NodeId(node));
    let addresses = Addresses {
        node: NodeId(node),
        public_url: "http://cluster.example".to_owned(),
        cluster: sim.peer(NodeId(node)).address,
    };
    let inner = world.clone();
    let release = Release { version: format!("{}.0", levels.newest), levels };
    let start = async move { Node::start(inner, &settings, addresses, release).await };
    let start = world.spawn(start);
    (world, start)
}

/// A cluster whose nodes are numbered from one.
struct Cluster {
    sim: Sim,
    nodes: Vec<Option<(World, Node)>>,
    token: String,
    /// The first administrator's id.
    user: String,
}

/// Returns the first string field called `name` in a JSON response.
fn text<'a>(json: &'a str, name: &str) -> &'a str {
    let start = format!("\"{name}\":\"");
    let at = json.find(&start).map(|at| at + start.len());
    let rest = at.map(|at| &json[at..]).unwrap_or_else(|| panic!("no {name} in {json}"));
    rest.split('"').next().unwrap()
}

async fn send(router: Router, request: Request<Body>) -> (StatusCode, String) {
    let response = router.oneshot(request).await.unwrap();
    let status = response.status();
    let body = axum::body::to_bytes(response.into_body(), 64 << 20).await.expect("a body");
    (status, String::from_utf8_lossy(&body).into_owned())
}

impl Cluster {
    /// Bootstraps a cluster, and grows it to `count` nodes.
    async fn of(sim: Sim, count: u64) -> Self {
        Self::at_levels(sim, count, LEVELS).await
    }

    async fn at_levels(sim: Sim, count: u64, levels: Levels) -> Self {
        let first = start_at_levels(&sim, 1, None, levels).await.expect("a new cluster");
        let router = first.1.socket_router();
        let request = Request::post("/token")
            .header(header::CONTENT_TYPE, "application/json")
            .body(Body::from(format!(r#"{{"user":"{}"}}"#, crate::FIRST_EMAIL)))
            .expect("a request");
        let (status, body) = on(&first.0, send(router, request)).await;
        assert_eq!(status, StatusCode::OK, "{body}");
        let (token, user) = (text(&body, "access_token").to_owned(), text(&body, "user_id"));
        let user = user.to_owned();
        let mut cluster = Self { sim, nodes: vec![Some(first)], token, user };
        for node in 2..=count {
            let join = Some(cluster.join_settings().await);
            let joined = start_at_levels(&cluster.sim, node, join, levels).await;
            cluster.nodes.push(Some(joined.expect("the join succeeds")));
        }
        cluster
    }

    async fn grow(&mut self, node: u64) {
        let join = self.join_settings().await;
        let joined = start(&self.sim, node, Some(join)).await.expect("the join succeeds");
        self.nodes.push(Some(joined));
    }

    fn node(&self, number: usize) -> &(World, Node) {
        self.nodes[number - 1].as_ref().expect("the node is up")
    }

    async fn join_settings(&self) -> JoinSettings {
        self.join_settings_via(1).await
    }

    /// Returns the settings for joining through the first node, whose id is `number`.
    async fn join_settings_via(&self, number: u64) -> JoinSettings {
        let (world, node) = self.node(1);
        let ops = node.ops().clone();
        let invite = async move {
            ops.cluster().create_join_token(crate::Authority::Operator, 3600, 1).await
        };
        let token = on(world, invite).await.expect("the leader commits");
        JoinSettings { via: vec![self.sim.peer(NodeId(number)).address], token }
    }

    /// Sends one request as the administrator. The body's first byte selects its content type.
    async fn call(
        &self,
        number: usize,
        method: &str,
        path: &str,
        body: &str,
    ) -> (StatusCode, String) {
        let (world, node) = self.node(number);
        let kind = match body.as_bytes().first() {
            Some(b'{') => "application/json",
            Some(b'-') => "multipart/form-data; boundary=line",
            _ => "application/octet-stream",
        };
        let request = Request::builder()
            .method(method)
            .uri(format!("/api/v1{path}"))
            .header(header::AUTHORIZATION, format!("Bearer {}", self.token))
            .header(header::CONTENT_TYPE, kind)
            .body(Body::from(body.to_owned()))
            .expect("a request");
        on(world, send(node.router(), request)).await
    }

    /// Creates a project share, and returns its id.
    async fn share(&self, number: usize) -> String {
        let share = r#"{"name":"Plans","share_type":"project","owner_id":"#;
        let share = format!("{share}\"{}\"}}", self.user);
        text(&self.fetch(number, "POST", "/shares", &share).await, "id").to_owned()
    }

    async fn upload(&self, number: usize, share: &str, name: &str, content: &str) -> String {
        let head = "--line\r\nContent-Disposition: form-data; name=";
        let form = format!(
            "{head}\"share_id\"\r\n\r\n{share}\r\n\
             {head}\"file\"; filename=\"{name}\"\r\n\r\n{content}\r\n--line--\r\n"
        );
        text(&self.fetch(number, "POST", "/files", &form).await, "id").to_owned()
    }

    async fn content(&self, number: usize, file: &str) -> String {
        self.fetch(number, "GET", &format!("/files/{file}/content"), "").await
    }

    /// Retries a request while the node responds 503, and expects success.
    async fn fetch(&self, number: usize, method: &str, path: &str, body: &str) -> String {
        loop {
            let (status, response) = self.call(number, method, path, body).await;
            if status.is_success() {
                return response;
            }
            assert_eq!(status, StatusCode::SERVICE_UNAVAILABLE, "{response}");
            self.sim.sleep(Duration::from_millis(100)).await;
        }
    }

    fn crash(&mut self, number: usize) {
        self.nodes[number - 1] = None;
        self.sim.crash(NodeId(number as u64));
    }

    async fn restart(&mut self, number: usize) {
        self.restart_at_levels(number, LEVELS).await.expect("a member restarts");
    }

    /// Restarts a node as a version that supports `levels`.
    async fn restart_at_levels(&mut self, number: usize, levels: Levels) -> Result<(), StartError> {
        self.crash(number);
        let node = start_at_levels(&self.sim, number as u64, None, levels).await?;
        self.nodes[number - 1] = Some(node);
        Ok(())
    }

    /// Waits until every node that is up sees these voters.
    async fn wait_for_voters(&self, wanted: &[u64]) {
        let wanted: Vec<NodeId> = wanted.iter().copied().map(NodeId).collect();
        for (_, node) in self.nodes.iter().flatten() {
            while node.ops().raft().status().voters.all() != wanted {
                self.sim.sleep(Duration::from_millis(50)).await;
            }
        }
    }
}

/// Returns about `bytes` of text that compresses poorly.
fn noise(bytes: usize, salt: u32) -> String {
    let line = |count: u32| sha256(&[salt.to_le_bytes(), count.to_le_bytes()].concat()).to_string();
    (0..bytes as u32 / 64).map(line).collect()
}

fn run(seed: u64, scenario: impl AsyncFnOnce(Sim) + Send) {
    let limit = Duration::from_secs(600);
    Simulation::new(seed, Options { limit, ..Options::default() }).run(scenario);
}
