//! What other systems use: SCIM, ScaiKey's webhook, generated clients and the API's conventions.

mod compatibility;
mod conventions;
mod cors;
mod deprovisioning;
mod scaikey;
mod scim;

use std::path::{Path, PathBuf};
use std::process::Command;

use reqwest::header::HeaderMap;
use serde_json::{Value, json};
use tests::{Server, Start, TIMEOUT};

const ADMIN: &str = "admin@scaidrive.local";
/// How often a request is sent to a cluster that has no leader.
const ATTEMPTS_MAX: usize = 20;
const USERS: &str = "/scim/v2/Users";
const GROUPS: &str = "/scim/v2/Groups";

#[derive(Debug)]
struct Reply {
    status: u16,
    headers: HeaderMap,
    text: String,
}

impl Reply {
    /// Checks the status, and returns the body as JSON, or null.
    #[track_caller]
    fn expect(&self, status: u16) -> Value {
        assert_eq!(self.status, status, "{}", self.text);
        serde_json::from_str(&self.text).unwrap_or_default()
    }

    fn header(&self, name: &str) -> &str {
        self.headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default()
    }
}

/// A blocking HTTP client with a token for one node.
struct Http {
    runtime: tokio::runtime::Runtime,
    client: reqwest::Client,
    url: String,
    token: String,
}

impl Http {
    fn new(server: &Server, token: &str) -> Self {
        let _ = rustls::crypto::ring::default_provider().install_default();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let client = reqwest::Client::builder().timeout(TIMEOUT).pool_max_idle_per_host(0).build();
        let (runtime, client) = (runtime.expect("a runtime"), client.expect("a client"));
        Self { runtime, client, url: server.url.clone(), token: token.to_owned() }
    }

    fn of(server: &Server, email: &str) -> Self {
        Self::new(server, &server.token(email))
    }

    /// Uses the API key of a new service account, as the manual sets up an identity provider.
    fn provisioner(server: &Server) -> Self {
        let (admin, accounts) = (Self::of(server, ADMIN), "/api/v1/admin/service-accounts");
        let account = json!({ "name": "Directory", "scopes": ["tenant:provision"] });
        let account = admin.send("POST", accounts, &account).expect(201);
        let keys = format!("{accounts}/{}/keys", text(&account["id"]));
        let key = admin.send("POST", &keys, &json!({ "name": "SCIM" })).expect(201);
        Self::new(server, text(&key["secret"]))
    }

    fn raw(&self, method: &str, path: &str, headers: &[(&str, &str)], body: &[u8]) -> Reply {
        for _ in 1..ATTEMPTS_MAX {
            let reply = self.attempt(method, path, headers, body);
            if reply.status != 503 {
                return reply;
            }
        }
        self.attempt(method, path, headers, body)
    }

    fn attempt(&self, method: &str, path: &str, headers: &[(&str, &str)], body: &[u8]) -> Reply {
        let url = format!("{}{path}", self.url);
        let mut request = self.client.request(method.parse().expect("a method"), url);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        self.runtime.block_on(async {
            let response = request.bearer_auth(&self.token).body(body.to_vec()).send().await;
            let response = response.expect("the node responds");
            let (status, headers) = (response.status().as_u16(), response.headers().clone());
            let body = response.bytes().await.expect("a body");
            Reply { status, headers, text: String::from_utf8_lossy(&body).into_owned() }
        })
    }

    fn get(&self, path: &str) -> Reply {
        self.raw("GET", path, &[], b"")
    }

    fn send(&self, method: &str, path: &str, body: &Value) -> Reply {
        let is_scim = path.starts_with("/scim/");
        let kind = if is_scim { "application/scim+json" } else { "application/json" };
        self.raw(method, path, &[("content-type", kind)], body.to_string().as_bytes())
    }
}

#[track_caller]
fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_else(|| panic!("{value} is not a string"))
}

fn python_tool(name: &str) -> PathBuf {
    let folder = std::env::var_os("SCAIDRIVE_TEST_PYTHON")
        .expect("SCAIDRIVE_TEST_PYTHON names the folder that `cargo xtask python` prints");
    Path::new(&folder).join(name)
}

/// Runs a script of this folder against a new node, as its administrator.
fn run_script(name: &str) {
    let home = tempfile::tempdir().expect("a temporary folder");
    let server = Start::at(&home.path().join("data")).ready();
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/integration").join(name);
    let mut command = Command::new(python_tool("python"));
    command.arg(script).args([&server.url, &server.token(ADMIN)]).current_dir(home.path());
    run_python(&mut command);
}

fn run_python(command: &mut Command) {
    let output = command.output().expect("Python starts");
    let printed = [output.stdout, output.stderr].concat();
    let printed = String::from_utf8_lossy(&printed);
    assert!(output.status.success(), "{printed}");
    eprintln!("{printed}");
}

#[test]
fn two_independent_testers_accept_the_scim_service() {
    run_script("scim_testers.py");
}

#[test]
fn a_generated_python_client_transfers_lists_and_polls() {
    run_script("generated_client.py");
}

/// The package's tests include one that runs the code of `deploy/manual/user/python.md`.
#[test]
fn the_python_package_and_its_guide_work() {
    run_package_tests(&project_root(), &project_root());
}

fn project_root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

/// Runs the Python tests of one source tree with the package of another, against a new node.
fn run_package_tests(tests_tree: &Path, package_tree: &Path) {
    let home = tempfile::tempdir().expect("a temporary folder");
    let server = Start::at(&home.path().join("data")).ready();
    let mut command = pytest(&tests_tree.join("api/python"), home.path());
    command
        .env("PYTHONPATH", package_tree.join("api/python/src"))
        .env("SCAIDRIVE_TEST_BINARIES", tests::binaries())
        .env("SCAIDRIVE_TEST_URL", &server.url)
        .env("SCAIDRIVE_TEST_DATA_DIR", server.data_dir());
    run_python(&mut command);
}

/// Returns the command that runs the tests in `folder`, and writes only below `home`.
fn pytest(folder: &Path, home: &Path) -> Command {
    let mut command = Command::new(python_tool("python"));
    command
        .args(["-B", "-m", "pytest", "-q", "-p", "no:cacheprovider", "--basetemp"])
        .arg(home.join("pytest"))
        .current_dir(folder)
        .env("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1");
    command
}
