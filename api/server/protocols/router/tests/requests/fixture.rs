//! A single node with the real router, Raft and chunk store, on a simulated disk and clock.

use std::path::PathBuf;
use std::sync::Arc;

use api::{ApiState, Parts};
use api_http::metrics::Metrics;
use api_http::serve::ServeSettings;
use api_identity::auth::{Authenticator, IdentitySettings};
use api_identity::issuer::{OwnIssuer, scopes_of};
use api_ops::meta::command::{self, NewUser};
use api_ops::meta::table::people::{AdminRole, ProvisioningSource};
use api_ops::meta::{Scopes, UserCaller};
use api_ops::parts::{EngineKind, Raft, RaftSettings, Store, StoreSettings};
use api_ops::{Lease, Ops, OpsParts};
use axum::Router;
use axum::body::Body;
use bytes::Bytes;
use http::{HeaderMap, Method, Request, StatusCode, header};
use node_base::{Duration, LEVELS, NodeId, Release, TenantId, UserId};
use node_world::World;
use raft_apply::STATE_MACHINE;
use serde_json::Value;
use simulator_world::{Options, Sim, Simulation};
use tower::ServiceExt;

/// The node's public URL.
pub(crate) const URL: &str = "http://127.0.0.1:8000";
/// The password of every user.
pub(crate) const PASSWORD: &str = "correct horse battery";
const NODE: NodeId = NodeId(1);

/// A bootstrapped node with an administrator and two users.
pub(crate) struct Fixture {
    pub(crate) world: World,
    pub(crate) state: ApiState,
    pub(crate) router: Router,
    pub(crate) tenant: TenantId,
    /// A `super_admin`.
    pub(crate) root: UserId,
    pub(crate) ann: UserId,
    pub(crate) bob: UserId,
}

/// A response with its entire body.
#[derive(Debug)]
pub(crate) struct Reply {
    pub(crate) status: StatusCode,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Bytes,
}

impl Reply {
    pub(crate) fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap_or_else(|_| {
            panic!("not JSON, with status {}: {}", self.status, self.text());
        })
    }

    /// Returns the error code.
    pub(crate) fn code(&self) -> String {
        self.json()["error"]["code"].as_str().unwrap_or("none").to_owned()
    }

    pub(crate) fn text(&self) -> String {
        String::from_utf8_lossy(&self.body).into_owned()
    }

    /// Asserts the status.
    #[track_caller]
    pub(crate) fn expect(self, status: u16) -> Self {
        assert_eq!(self.status.as_u16(), status, "{}", self.text());
        self
    }
}

/// Runs a test on a fixture with the built-in issuer.
pub(crate) fn run<F>(scenario: impl FnOnce(Fixture) -> F + Send + 'static)
where
    F: Future<Output = ()> + Send + 'static,
{
    simulator_world::run(1, |world| {
        Box::pin(async move {
            let fixture = Box::pin(Fixture::new(world)).await;
            Box::pin(scenario(fixture)).await;
        })
    });
}

/// Like [`run`], with access to the simulation for injecting faults.
pub(crate) fn run_in<F>(scenario: impl FnOnce(Fixture, Sim) -> F + Send + 'static)
where
    F: Future<Output = ()> + Send + 'static,
{
    Simulation::new(1, Options::default()).run(async move |sim| {
        let world = sim.world(NODE);
        let handle = sim.clone();
        let task = world.clone().spawn(async move {
            let fixture = Box::pin(Fixture::new(world)).await;
            Box::pin(scenario(fixture, handle)).await;
        });
        task.await.expect("a panic ends the simulation first");
    });
}

impl Fixture {
    pub(crate) async fn new(world: World) -> Self {
        Box::pin(Self::with(world, IdentitySettings::default(), true)).await
    }

    /// An issuer without a tenant gets the cluster's first.
    pub(crate) async fn with(world: World, mut identity: IdentitySettings, built_in: bool) -> Self {
        let ops = Box::pin(operations(&world)).await;
        let tenant = bootstrap(&ops).await;
        let own = OwnIssuer::new(URL, api_ops::secrets::Secrets::new(ops.clone()));
        let phc = own.hash_chosen(&ops, PASSWORD).await.expect("long enough");
        for issuer in identity.issuers.iter_mut().filter(|issuer| issuer.tenant_claim.is_none()) {
            issuer.tenant.get_or_insert_with(|| tenant.to_string());
        }
        let state = ApiState::new(Parts {
            connectors: connectors(&ops),
            directory: directory(&ops),
            backups: backups(&ops),
            providers: providers(&ops),
            webhooks: webhooks(&ops),
            search: api_search::SearchSlot::default(),
            world: world.clone(),
            identity: Authenticator::new(ops.clone(), &identity, built_in.then_some(own)),
            ops: ops.clone(),
            metrics: Metrics::new(),
            editor: api_dav::wopi::Editor::default(),
            settings: ServeSettings::default(),
            public_url: URL.to_owned(),
            trusted_proxies: api_http::proxy::TrustedProxies::default(),
            release: release(),
        });
        let root = Some(AdminRole::SuperAdmin);
        Self {
            root: user(&ops, tenant, "root", root, &phc).await,
            ann: user(&ops, tenant, "ann", None, &phc).await,
            bob: user(&ops, tenant, "bob", None, &phc).await,
            router: api::router(state.clone()),
            world,
            state,
            tenant,
        }
    }

    /// Returns a second router with its own caches, which looks like another node to clients.
    pub(crate) fn other_node(&self) -> Self {
        self.node_with(URL, ServeSettings::default())
    }

    /// Like [`Self::other_node`], with other settings. It accepts the same tokens.
    pub(crate) fn node_with(&self, public_url: &str, settings: ServeSettings) -> Self {
        let (world, ops) = (self.world.clone(), self.state.ops.clone());
        let own = Some(OwnIssuer::new(URL, api_ops::secrets::Secrets::new(ops.clone())));
        let state = ApiState::new(Parts {
            connectors: connectors(&ops),
            directory: directory(&ops),
            backups: backups(&ops),
            providers: providers(&ops),
            webhooks: webhooks(&ops),
            search: api_search::SearchSlot::default(),
            world: world.clone(),
            identity: Authenticator::new(ops.clone(), &IdentitySettings::default(), own),
            ops,
            metrics: Metrics::new(),
            editor: api_dav::wopi::Editor::default(),
            settings,
            public_url: public_url.to_owned(),
            trusted_proxies: api_http::proxy::TrustedProxies::default(),
            release: release(),
        });
        let router = api::router(state.clone());
        Self { router, world, state, ..*self }
    }

    /// An access token of the built-in issuer with all that the user's role allows.
    pub(crate) async fn token(&self, user: UserId) -> String {
        let role = (user == self.root).then_some(AdminRole::SuperAdmin);
        self.token_with(user, scopes_of(role)).await
    }

    pub(crate) async fn token_with(&self, user: UserId, scopes: Scopes) -> String {
        let caller = UserCaller::new(self.tenant, user, scopes);
        let own = self.state.identity.own().expect("the built-in issuer is on");
        let hour = Duration::from_secs(3_600);
        own.mint(&self.state.ops, &caller, hour).await.expect("keys are there")
    }

    /// Sends a request to the public router.
    pub(crate) async fn send(&self, request: Request<Body>) -> Reply {
        send_to(self.router.clone(), request).await
    }

    pub(crate) async fn get(&self, token: &str, path: &str) -> Reply {
        self.call("GET", token, path, None).await
    }

    /// An empty `token` sends no `Authorization` header.
    pub(crate) async fn call(
        &self,
        method: &str,
        token: &str,
        path: &str,
        body: Option<Value>,
    ) -> Reply {
        let mut request = self.request(method, path);
        if !token.is_empty() {
            request = request.header(header::AUTHORIZATION, format!("Bearer {token}"));
        }
        let request = match body {
            Some(body) => request
                .header(header::CONTENT_TYPE, "application/json")
                .body(Body::from(body.to_string())),
            None => request.body(Body::empty()),
        };
        self.send(request.expect("a request")).await
    }

    /// Posts a URL-encoded form.
    pub(crate) async fn form(&self, path: &str, cookies: &str, fields: &[(&str, &str)]) -> Reply {
        let body = serde_urlencoded::to_string(fields).expect("text");
        let request = self
            .request("POST", path)
            .header(header::CONTENT_TYPE, "application/x-www-form-urlencoded")
            .header(header::COOKIE, cookies)
            .body(Body::from(body));
        self.send(request.expect("a request")).await
    }

    /// Starts a request. Adds `/api/v1` to paths that need it.
    pub(crate) fn request(&self, method: &str, path: &str) -> http::request::Builder {
        let is_absolute =
            path.starts_with("/api") || path.starts_with("/oidc") || path == "/health";
        let path = if is_absolute { path.to_owned() } else { format!("/api/v1{path}") };
        let method: Method = method.parse().expect("a method");
        Request::builder().method(method).uri(path)
    }
}

pub(crate) async fn send_to(router: Router, request: Request<Body>) -> Reply {
    let response = router.oneshot(request).await.expect("routers are infallible");
    let (parts, body) = response.into_parts();
    let body = axum::body::to_bytes(body, 64 << 20).await.expect("a body");
    Reply { status: parts.status, headers: parts.headers, body }
}

fn release() -> Release {
    Release { version: "0.0.0-test".to_owned(), levels: LEVELS }
}

async fn operations(world: &World) -> Ops {
    let settings = RaftSettings { engine: EngineKind::Memory, ..RaftSettings::default() };
    let raft =
        Raft::open(world, NODE, PathBuf::from("data/raft"), &settings, &STATE_MACHINE, LEVELS)
            .await;
    let raft = raft.expect("an empty folder");
    raft.bootstrap("node1:1").await.expect("a new node");
    let folders = vec![PathBuf::from("data/chunks")];
    // The minimum, so that a few concurrent readers exhaust it.
    let settings = StoreSettings { in_flight_bytes: 16 << 20, ..StoreSettings::default() };
    let store = Store::open(world, folders, settings).await.expect("a drive");
    let lease = Lease::new(0);
    let raft = Arc::new(raft);
    Ops::new(OpsParts { node: NODE, world: world.clone(), raft, store, lease })
}

/// Initializes the cluster and opens the node's write lease.
async fn bootstrap(ops: &Ops) -> TenantId {
    let initialize = command::maintenance::Bootstrap {
        cluster: 7,
        tenant_name: "default".to_owned(),
        tenant_display_name: "Default".to_owned(),
        cursor_key: [7; 32],
    };
    let tenant = ops.propose_as_node(initialize).await.expect("a new cluster");
    let (address, zone) = ("node1:1".to_owned(), "default".to_owned());
    let start = command::maintenance::StartNode { node: NODE, address, zone };
    let writer = ops.propose_as_node(start).await.expect("it is this node");
    ops.lease().replace(writer);
    let state = command::cluster::ReportRelease { release: release() };
    ops.propose_as_node(state).await.expect("it knows its own level");
    tenant
}

async fn user(
    ops: &Ops,
    tenant: TenantId,
    name: &str,
    admin_role: Option<AdminRole>,
    phc: &str,
) -> UserId {
    let new = NewUser {
        tenant,
        email: format!("{name}@example.com"),
        name: name.to_owned(),
        display_name: name.to_owned(),
        admin_role,
        source: ProvisioningSource::BuiltIn,
        is_service_account: false,
        subject: None,
        password: Some(phc.to_owned()),
    };
    ops.propose_as_node(command::people::CreateUser { user: new }).await.expect("a new user")
}

fn connectors(ops: &Ops) -> api_connectors::Connectors {
    let secrets = api_ops::secrets::Secrets::new(ops.clone());
    api_connectors::Connectors::new(ops.clone(), secrets, Default::default())
}

/// Embedding providers that can be managed, but make no requests.
fn providers(ops: &Ops) -> api_search::Providers {
    let secrets = api_ops::secrets::Secrets::new(ops.clone());
    api_search::Providers::new(ops.clone(), secrets, api_search::EmbedSettings::default())
}

fn backups(ops: &Ops) -> api_backup::Backups {
    let secrets = api_ops::secrets::Secrets::new(ops.clone());
    api_backup::Backups::new(ops.clone(), secrets, Default::default())
}

fn directory(ops: &Ops) -> api_directory::DirectorySync {
    let secrets = api_ops::secrets::Secrets::new(ops.clone());
    api_directory::DirectorySync::new(ops.clone(), secrets, Default::default())
}

fn webhooks(ops: &Ops) -> api_webhooks::Webhooks {
    let (secrets, policy) = (api_ops::secrets::Secrets::new(ops.clone()), Default::default());
    api_webhooks::Webhooks::new(ops.clone(), secrets, policy, URL, api::present::audit::event)
}
