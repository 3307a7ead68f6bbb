//! Budgets and rate limits under concurrent use on three nodes.

use serde_json::{Value, json};
use tests::{Api, Bench, TIMEOUT, wait};
use tokio::runtime::Runtime;

const FILE_BYTES: u64 = 1_000;
const CLIENTS_PER_NODE: usize = 8;

/// The requests that fit into each budget; `SCAIDRIVE_TEST_BUDGET_REQUESTS` overrides it.
fn requests() -> u64 {
    let asked = std::env::var("SCAIDRIVE_TEST_BUDGET_REQUESTS").ok();
    asked.and_then(|text| text.parse().ok()).unwrap_or(400)
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_else(|| panic!("not a string: {value}")).to_owned()
}

struct Cluster {
    bench: Bench,
    runtime: Runtime,
    admin: Api,
}

impl Cluster {
    /// Returns one client per node, all with the same new token.
    fn sign_in(&self, email: &str) -> Vec<Api> {
        let token = self.bench.any().token(email);
        (0..3).map(|at| Api::new(&self.bench.server(at).url, &token, TIMEOUT)).collect()
    }

    /// Sends a request, again while the cluster is unavailable.
    fn send(&self, api: &Api, method: &str, path: &str, body: Option<Value>) -> (u16, Value) {
        let mut response = None;
        wait("the cluster responds", || {
            response = self.runtime.block_on(api.send(method, path, "", body.clone()));
            response.as_ref().is_some_and(|(status, _)| *status != 503)
        });
        response.expect("the wait has ended")
    }

    fn administer(&self, method: &str, path: &str, body: Option<Value>) -> Value {
        let (status, body) = self.send(&self.admin, method, path, body);
        assert!((200..300).contains(&status), "{method} {path}: {status} {body}");
        body
    }

    fn set_budget(&self, target: &str, kind: &str, limit: u64) -> Value {
        let budget = json!({"kind": kind, "period": "month", "limit": limit});
        self.administer("PUT", &format!("/budgets/{target}"), Some(budget))
    }

    /// Gets `path` from many clients at once until each is refused. Returns the number of
    /// successes, and one refusal after checking that all are alike.
    fn exhaust(&self, apis: &[Api], path: &str) -> (u64, u16, Value) {
        let clients = apis.iter().cycle().take(3 * CLIENTS_PER_NODE).map(|api| {
            let (api, path) = (api.clone(), path.to_owned());
            self.runtime.spawn(async move {
                let mut served = 0;
                loop {
                    assert!(served < requests() * 2, "{path} is not limited");
                    match api.send("GET", &path, "", None).await.expect("a response") {
                        (200, _) => served += 1,
                        (503, _) => {}
                        (status, body) => return (served, status, body["error"].clone()),
                    }
                }
            })
        });
        let clients: Vec<_> = clients.collect();
        let ends = clients.into_iter().map(|task| self.runtime.block_on(task).expect("no panic"));
        let ends: Vec<(u64, u16, Value)> = ends.collect();
        let (_, status, error) = ends[0].clone();
        for (_, _, other) in &ends {
            assert!(["code", "level", "dimension"].iter().all(|key| other[key] == error[key]));
        }
        (ends.iter().map(|(served, ..)| served).sum(), status, error)
    }

    /// Exhausts a budget that allows [`requests`] requests.
    fn check_budget(&self, apis: &[Api], path: &str, level: &str, kind: &str) -> u64 {
        let (served, status, error) = self.exhaust(apis, path);
        eprintln!("{level} budget for {kind}: {served} requests served, limit {}", requests());
        assert_eq!((status, text(&error["code"])), (507, "BUDGET_EXCEEDED".to_owned()));
        assert_eq!((text(&error["level"]), text(&error["dimension"])), (level.into(), kind.into()));
        assert!((95 * requests()..=105 * requests()).contains(&(100 * served)), "{served}");
        served
    }
}

#[test]
fn budgets_and_rate_limits_hold_across_three_nodes() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let bench = Bench::form_with_settings(home.path(), 3, &[("SCAIDRIVE_SEARCH_ENABLED", "false")]);
    bench.any().command(&["user", "add", "root@example.org", "--role", "super_admin"]);
    let admin = Api::new(&bench.any().url, &bench.any().token("root@example.org"), TIMEOUT);
    let cluster = Cluster { bench, runtime: Runtime::new().expect("a runtime"), admin };
    egress_is_limited_at_each_level(&cluster);
    link_visitors_are_limited(&cluster);
    api_units_never_lock_out_an_administrator(&cluster);
    rates_are_limited_by_token_user_and_tenant(&cluster);
    cluster.bench.check_logs();
}

fn egress_is_limited_at_each_level(cluster: &Cluster) {
    let ann = cluster.sign_in("ann@example.org");
    let share = cluster.runtime.block_on(ann[0].make_share());
    let content = crate::random_bytes(FILE_BYTES as usize);
    let file = cluster.runtime.block_on(ann[0].upload(&share, "a.bin", "", &content));
    let download = format!("/files/{}/content", text(&file.expect("a response").1["id"]));
    let user = text(&cluster.send(&ann[0], "GET", "/users/me", None).1["id"]);
    let tenant = cluster.administer("GET", "/admin/tenant", None);
    let group = cluster.administer("POST", "/admin/groups", Some(json!({"name": "Sales"})));
    let members = format!("/admin/groups/{}/members", text(&group["id"]));
    cluster.administer("POST", &members, Some(json!({"user_id": user})));
    let targets = [
        ("user", user),
        ("group", text(&group["id"])),
        ("tenant", text(&tenant["id"])),
        ("partner", text(&tenant["partner_id"])),
    ];
    let targets = targets.map(|(level, id)| (level, format!("{level}/{id}")));
    for (level, target) in &targets {
        cluster.set_budget(target, "egress_bytes", requests() * FILE_BYTES);
        let served = cluster.check_budget(&ann, &download, level, "egress_bytes");
        wait("every node has reported its use", || {
            let list = cluster.administer("GET", &format!("/budgets/{target}"), None);
            list["budgets"][0]["used"].as_u64() >= Some(served * FILE_BYTES)
        });
        // A raise applies to the next request on every node.
        cluster.set_budget(target, "egress_bytes", requests() * FILE_BYTES * 100);
        assert!(ann.iter().all(|api| cluster.send(api, "GET", &download, None).0 == 200));
    }
    let events = "/enterprise/audit/events?action=budget.threshold_reached";
    let events = cluster.administer("GET", events, None);
    assert!((12..=16).contains(&events["total"].as_u64().expect("a number")), "{events}");
    assert_eq!(cluster.administer("GET", "/budgets", None)["total"], 3);
    for (_, target) in &targets {
        cluster.set_budget(target, "egress_bytes", 0);
    }
    for (level, target) in &targets {
        assert_eq!(cluster.send(&ann[2], "GET", &download, None).1["error"]["level"], *level);
        assert_eq!(cluster.send(&ann[2], "HEAD", &download, None).0, 200);
        assert_eq!(cluster.send(&ann[1], "DELETE", &format!("/budgets/{target}"), None).0, 403);
        cluster.administer("DELETE", &format!("/budgets/{target}?kind=egress_bytes"), None);
    }
    assert_eq!(cluster.send(&ann[2], "GET", &download, None).0, 200);
}

fn link_visitors_are_limited(cluster: &Cluster) {
    let cleo = cluster.sign_in("cleo@example.org");
    let share = cluster.runtime.block_on(cleo[0].make_share());
    let file = cluster.runtime.block_on(cleo[0].upload(&share, "a.txt", "", b"text"));
    let link = json!({"resource_type": "file", "resource_id": file.expect("a response").1["id"],
        "share_id": share, "link_type": "DOWNLOAD"});
    let (status, link) = cluster.send(&cleo[0], "POST", "/external/links", Some(link));
    assert_eq!(status, 201, "{link}");
    let download = format!("/external/{}/content", text(&link["token"]));
    let creator = format!("user/{}", text(&link["created_by"]));
    let visitors = [0, 1, 2].map(|at| Api::new(&cluster.bench.server(at).url, "", TIMEOUT));
    cluster.set_budget(&creator, "link_downloads", 50);
    let (served, status, error) = cluster.exhaust(&visitors, &download);
    assert_eq!((served, status, text(&error["level"])), (50, 507, "user".to_owned()));
    cluster.administer("DELETE", &format!("/budgets/{creator}"), None);

    let settings = "/admin/tenant/rate-limits";
    cluster.administer("PUT", settings, Some(json!({"visitor": 100})));
    let (_, status, error) = cluster.exhaust(&visitors, &download);
    assert_eq!((status, text(&error["dimension"])), (429, "visitor".to_owned()));
    assert_eq!(cluster.send(&cleo[1], "GET", "/shares", None).0, 200);
    cluster.administer("PUT", settings, Some(json!({})));
    let allowed = cluster.runtime.block_on(visitors[0].get(&download));
    assert_eq!(allowed.status(), 200);
    assert!(header(&allowed, "x-ratelimit-remaining") < header(&allowed, "x-ratelimit-limit"));
}

fn api_units_never_lock_out_an_administrator(cluster: &Cluster) {
    let tenant =
        format!("tenant/{}", text(&cluster.administer("GET", "/admin/tenant", None)["id"]));
    let bob = cluster.sign_in("bob@example.org");
    cluster.set_budget(&tenant, "api_units", requests());
    // A linearizable read, after which the node has applied the new budget.
    for api in &bob {
        cluster.send(api, "GET", "/users/me", None);
    }
    cluster.check_budget(&bob, "/users/me", "tenant", "api_units");
    cluster.set_budget(&tenant, "api_units", 0);
    assert_eq!(cluster.send(&cluster.admin, "GET", "/shares", None).0, 507);
    cluster.administer("GET", "/users/me", None);
    cluster.administer("DELETE", &format!("/budgets/{tenant}"), None);
    assert_eq!(cluster.send(&bob[1], "GET", "/users/me", None).0, 200);
}

fn rates_are_limited_by_token_user_and_tenant(cluster: &Cluster) {
    const SETTINGS: &str = "/admin/tenant/rate-limits";
    const LIMIT: u64 = 400;
    let server = cluster.bench.any();
    for dimension in ["token", "user", "tenant"] {
        // A tenant of its own has empty windows.
        server.command(&["tenant", "add", dimension]);
        let on = |at: usize, token: &str| Api::new(&cluster.bench.server(at).url, token, TIMEOUT);
        let email = |name: &str| format!("{name}@{dimension}.example.org");
        let token = |name: &str| {
            let token = ["token", "--create", "--tenant", dimension, "--user", &email(name)];
            server.command(&token).trim().to_owned()
        };
        let add = ["user", "add", &email("root"), "--tenant", dimension, "--role", "tenant_admin"];
        server.command(&add);
        let (root, shared) = (token("root"), token("ann"));
        let set = cluster.send(&on(0, &root), "PUT", SETTINGS, Some(json!({ dimension: LIMIT })));
        assert_eq!((set.0, &set.1[dimension]), (200, &json!(LIMIT)));
        let client = |at: usize| {
            assert_eq!(cluster.send(&on(at, &root), "GET", SETTINGS, None).1[dimension], LIMIT);
            match dimension {
                "token" => on(at, &shared),
                "user" => on(at, &token("ann")),
                _ => on(at, &token(&format!("user{at}"))),
            }
        };
        let clients = [0, 1, 2].map(client);
        let (served, status, error) = cluster.exhaust(&clients, "/users/me");
        eprintln!("{dimension} rate limit: {served} requests served, limit {LIMIT}");
        assert!((LIMIT * 9 / 10..=LIMIT * 11 / 10).contains(&served), "{served}");
        assert_eq!((status, text(&error["dimension"])), (429, dimension.to_owned()));
        assert_eq!((&error["limit"], &error["window_seconds"]), (&json!(LIMIT), &json!(60)));
        let refused = cluster.runtime.block_on(clients[0].get("/users/me"));
        assert_eq!(header(&refused, "x-ratelimit-limit"), LIMIT);
        assert_eq!(header(&refused, "x-ratelimit-remaining"), 0);
        assert!((1..=60).contains(&header(&refused, "retry-after")));
        let bystander = cluster.send(&on(0, &root), "GET", "/users/me", None).0;
        assert_eq!(bystander, if dimension == "tenant" { 429 } else { 200 });
        assert_eq!(cluster.send(&on(0, &root), "PUT", SETTINGS, Some(json!({}))).0, 200);
        let allowed = cluster.runtime.block_on(clients[0].get("/users/me"));
        assert_eq!(allowed.status(), 200);
        assert_eq!(header(&allowed, "x-ratelimit-limit"), 6_000_000);
        assert!(header(&allowed, "x-ratelimit-remaining") < 6_000_000);
        assert!(header(&allowed, "x-ratelimit-reset") > 1_700_000_000);
    }
    let metrics = format!("http://{}/metrics", text(&server.ready["metrics_listen"]));
    let metrics = cluster.runtime.block_on(async { reqwest::get(metrics).await?.text().await });
    let metrics = metrics.expect("the metrics");
    assert!(metrics.contains("scaidrive_rate_limit_rejections_total{dimension=\"user\"}"));
    assert!(!metrics.contains("scaidrive_budget_rejections_total{kind=\"api_units\"} 0"));
}

fn header(response: &reqwest::Response, name: &str) -> u64 {
    let value = response.headers().get(name).and_then(|value| value.to_str().ok()?.parse().ok());
    value.unwrap_or_else(|| panic!("{name} is not a number in {response:?}"))
}
