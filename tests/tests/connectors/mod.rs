//! Connectors against a real Samba server and a fake of Microsoft Graph.

mod bad_input;
mod conflict_copies;
pub(crate) mod directory;
mod file_server;
mod infected;
mod kept_back;
mod permissions;
pub(crate) mod previews;
mod restore;
mod returns;
mod rules;
mod sharepoint;
mod speed;
mod sponsors;
mod two_way;
mod write_back;

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::{PermissionsExt, chown};
use std::path::Path;

use serde_json::{Value, json};
use tests::{Api, Sent, Server, Start, TIMEOUT, wait};
use tests_remote::Samba;
use tokio::runtime::Runtime;

const ADMIN: &str = "root@example.org";
const SMB: &str = "/smb-connectors";
const ALLOW_LOOPBACK: (&str, &str) = ("SCAIDRIVE_EGRESS_ALLOW", "127.0.0.1");

/// Checksums by path. A folder has an empty one.
type Tree = BTreeMap<String, String>;

fn size(variable: &str, default: usize) -> usize {
    std::env::var(variable).map_or(default, |text| text.parse().expect("a number"))
}

#[track_caller]
fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_else(|| panic!("{value} is no string"))
}

#[track_caller]
fn list(value: &Value) -> &[Value] {
    value.as_array().unwrap_or_else(|| panic!("{value} is no list"))
}

fn merged(mut base: Value, more: &Value) -> Value {
    for (name, value) in more.as_object().expect("an object") {
        base[name] = value.clone();
    }
    base
}

fn checksum(content: &[u8]) -> String {
    node_base::sha256(content).to_string()
}

/// Starts a node that may connect to 127.0.0.1, and to no other local address.
fn node(home: &Path) -> Server {
    let environment = vec![(ALLOW_LOOPBACK.0.to_owned(), ALLOW_LOOPBACK.1.to_owned())];
    Start { environment, ..Start::at(&home.join("data")) }.ready()
}

/// Writes a file on the server's own disk.
fn put(root: &Path, path: &str, content: impl AsRef<[u8]>) {
    let path = root.join(path);
    fs::create_dir_all(path.parent().expect("a folder")).expect("a writable folder");
    fs::write(path, content).expect("a writable file");
}

/// Starts a server whose kernel enforces Unix modes.
fn unix_server() -> Samba {
    let samba = Samba::with_unix_accounts("vfs objects =");
    samba.expect("run this as root, who can give files to other users")
}

/// Creates a file, or a folder if the name has no dot, for a user and the group `eng`.
fn put_unix(samba: &Samba, path: &str, owner: &str, mode: u32) {
    let full = samba.path().join(path);
    match path.contains('.') {
        true => put(&samba.path(), path, path),
        false => fs::create_dir_all(&full).expect("a writable folder"),
    }
    chown(&full, Some(Samba::unix_id(owner)), Some(Samba::unix_id("eng"))).expect("an item");
    fs::set_permissions(&full, fs::Permissions::from_mode(mode)).expect("an item");
}

/// Reads a directory. What disappears meanwhile is left out.
fn local_tree(root: &Path) -> Tree {
    let (mut tree, mut open) = (Tree::new(), vec![String::new()]);
    while let Some(prefix) = open.pop() {
        for entry in fs::read_dir(root.join(&prefix)).into_iter().flatten().flatten() {
            let path = format!("{prefix}{}", entry.file_name().to_string_lossy());
            if entry.path().is_dir() {
                open.push(format!("{path}/"));
                tree.insert(path, String::new());
            } else if let Ok(content) = fs::read(entry.path()) {
                tree.insert(path, checksum(&content));
            }
        }
    }
    tree
}

/// Checks a run's status and the counts that `expected` names.
#[track_caller]
fn assert_run(run: &Value, status: &str, expected: &[(&str, u64)]) {
    assert_eq!(run["status"], status, "{run:#}");
    for name in ["pulled", "pushed", "moved", "deleted", "conflicts"] {
        let count = expected.iter().find(|(other, _)| *other == name).map_or(0, |found| found.1);
        assert_eq!(run[name], count, "{name} in {run:#}");
    }
}

#[track_caller]
fn assert_error(run: &Value, path: &str, cause: &str) {
    let is_it = |error: &Value| error["path"] == path && text(&error["message"]).contains(cause);
    assert!(list(&run["errors"]).iter().any(is_it), "no '{cause}' at '{path}' in {run:#}");
}

/// A tenant administrator. Its calls block, so that they fit into `wait`.
struct Admin {
    runtime: Runtime,
    api: Api,
    http: reqwest::Client,
    url: String,
    token: String,
    id: String,
}

impl Admin {
    fn new(server: &Server) -> Self {
        Self::with_role(server, ADMIN, "tenant_admin")
    }

    fn with_role(server: &Server, email: &str, role: &str) -> Self {
        server.command(&["user", "add", email, "--role", role]);
        let (url, token) = (server.url.clone(), server.token(email));
        let (api, runtime) = (Api::new(&url, &token, TIMEOUT), Runtime::new().expect("a runtime"));
        let id = text(&runtime.block_on(api.json("/users/me"))["id"]).to_owned();
        Self { runtime, api, http: reqwest::Client::new(), url, token, id }
    }

    fn turn_to(&mut self, server: &Server) {
        self.url = server.url.clone();
        self.api = Api::new(&self.url, &self.token, TIMEOUT);
    }

    fn try_call(&self, method: &str, path: &str, body: Value) -> Sent {
        self.runtime.block_on(self.api.send(method, path, "", Some(body).filter(|b| !b.is_null())))
    }

    #[track_caller]
    fn call(&self, status: u16, method: &str, path: &str, body: Value) -> Value {
        let (found, response) = self.try_call(method, path, body).expect("a response");
        assert_eq!(found, status, "{method} {path}: {response}");
        response
    }

    #[track_caller]
    fn get(&self, path: &str) -> Value {
        let mut response = (0, Value::Null);
        wait("the cluster is available", || {
            response = self.try_call("GET", path, Value::Null).expect("a response");
            response.0 != 503
        });
        assert_eq!(response.0, 200, "GET {path}: {}", response.1);
        response.1
    }

    /// Sends a body of any type. Returns `None` if there is no response.
    fn send(&self, method: &str, path: &str, kind: &str, body: Vec<u8>) -> Option<(u16, String)> {
        let url = format!("{}/api/v1{path}", self.url);
        let request = self.http.request(method.parse().expect("a method"), url);
        let request = request.bearer_auth(&self.token).header("content-type", kind).body(body);
        self.runtime.block_on(async {
            let response = request.send().await.ok()?;
            Some((response.status().as_u16(), response.text().await.ok()?))
        })
    }

    fn add_user(&self, name: &str) -> String {
        let user = json!({ "email": format!("{name}@example.org"), "display_name": name });
        self.call(201, "POST", "/admin/users", user);
        let found = self.get(&format!("/admin/users?search={name}@example.org"));
        text(&found["users"][0]["id"]).to_owned()
    }

    /// Creates a share and a connector to it, which runs only on request unless `settings` differ.
    #[track_caller]
    fn connect(&self, routes: &str, source: Value, settings: Value) -> Connector {
        let total = self.get("/shares")["total"].to_string();
        let name = format!("Connected {total}");
        let share = json!({ "name": name, "share_type": "project", "owner_id": self.id });
        let share = text(&self.call(201, "POST", "/shares", share)["id"]).to_owned();
        let own = json!({
            "name": name, "target_share_id": share,
            "sync_interval_minutes": 0, "watch_changes": false, "sync_permissions": false,
        });
        let created = self.call(201, "POST", routes, merged(merged(source, &own), &settings));
        Connector { path: format!("{routes}/{}", text(&created["id"])), share }
    }

    #[track_caller]
    fn change(&self, connector: &Connector, settings: Value) {
        self.call(200, "PATCH", &connector.path, settings);
    }

    /// Starts a run with the route `action`, and returns it once it has ended.
    #[track_caller]
    fn run(&self, connector: &Connector, action: &str, body: Value) -> Value {
        let (mut run, mut id) = (Value::Null, Value::Null);
        wait("a run starts", || {
            let path = format!("{}/{action}", connector.path);
            let (status, started) = self.try_call("POST", &path, body.clone()).expect("a response");
            assert!(matches!(status, 202 | 409 | 503), "{path}: {status} {started}");
            id = started["id"].clone();
            status == 202
        });
        wait("the run ends", || {
            let runs = self.get(&format!("{}/runs?limit=5", connector.path));
            run = list(&runs["runs"]).iter().find(|run| run["id"] == id).expect("the run").clone();
            run["status"] != "running"
        });
        run
    }

    #[track_caller]
    fn sync(&self, connector: &Connector) -> Value {
        self.run(connector, "sync", Value::Null)
    }

    /// Returns the share's items by path, or `None` if a request fails.
    fn try_items(&self, connector: &Connector) -> Option<BTreeMap<String, Value>> {
        let (mut items, mut open) = (BTreeMap::new(), vec![(String::new(), "root".to_owned())]);
        while let Some((prefix, id)) = open.pop() {
            let path = format!("/folders/{id}/children?share_id={}&limit=1000", connector.share);
            let (_, page) =
                self.try_call("GET", &path, Value::Null).filter(|sent| sent.0 == 200)?;
            for item in list(&page["items"]) {
                let path = format!("{prefix}{}", text(&item["name"]));
                if item.get("version_id").is_none() {
                    open.push((format!("{path}/"), text(&item["id"]).to_owned()));
                }
                items.insert(path, item.clone());
            }
        }
        Some(items)
    }

    fn items(&self, connector: &Connector) -> BTreeMap<String, Value> {
        let mut items = None;
        wait("the share can be listed", || {
            items = self.try_items(connector);
            items.is_some()
        });
        items.unwrap_or_default()
    }

    fn tree(&self, connector: &Connector) -> Tree {
        let sum = |item: &Value| item["checksum_sha256"].as_str().unwrap_or_default().to_owned();
        self.items(connector).into_iter().map(|(path, item)| (path, sum(&item))).collect()
    }

    /// Returns the route of the item at a path.
    #[track_caller]
    fn route(&self, connector: &Connector, path: &str) -> String {
        let items = self.items(connector);
        route_of(items.get(path).unwrap_or_else(|| panic!("no {path} in {:?}", items.keys())))
    }

    /// Returns the checksums of a file's versions.
    fn versions(&self, route: &str) -> Vec<String> {
        let page = self.get(&format!("{route}/versions?limit=100"));
        list(&page["versions"]).iter().map(|one| text(&one["checksum_sha256"]).to_owned()).collect()
    }

    /// Creates a file, or replaces `old`. Returns whether that was acknowledged.
    fn try_write(&self, share: &str, path: &str, old: Option<&Value>, content: &str) -> bool {
        let mut item = json!({ "client_ref": "a", "path": path });
        if let Some(old) = old {
            item["replace_file_id"] = old["id"].clone();
            item["base_version_id"] = old["version_id"].clone();
        }
        let part = |name: &str, content: &str| {
            format!("--b0\r\ncontent-disposition: form-data; name=\"{name}\"\r\n\r\n{content}\r\n")
        };
        let body = part("items", &json!([item]).to_string()) + &part("content", content) + "--b0--";
        let (url, kind) =
            (format!("/files/batch?share_id={share}"), "multipart/form-data; boundary=b0");
        let response = self.send("POST", &url, kind, body.into_bytes()).unwrap_or_default().1;
        let response: Value = serde_json::from_str(&response).unwrap_or_default();
        matches!(response["results"][0]["status"].as_str(), Some("created" | "replaced"))
    }

    #[track_caller]
    fn write(&self, connector: &Connector, path: &str, content: &str) {
        let items = self.items(connector);
        assert!(self.try_write(&connector.share, path, items.get(path), content), "{path}");
    }

    fn metric(&self, server: &Server, name: &str) -> u64 {
        let url = format!("http://{}/metrics", text(&server.ready["metrics_listen"]));
        let page = self.runtime.block_on(async { self.http.get(url).send().await?.text().await });
        let (page, prefix) = (page.expect("the metrics"), format!("scaidrive_{name} "));
        let value = page.lines().find_map(|line| line.strip_prefix(&prefix));
        value.unwrap_or_else(|| panic!("no metric {name}")).parse().expect("a number")
    }
}

fn route_of(item: &Value) -> String {
    let kind = if item.get("version_id").is_some() { "files" } else { "folders" };
    format!("/{kind}/{}", text(&item["id"]))
}

struct Connector {
    path: String,
    share: String,
}
