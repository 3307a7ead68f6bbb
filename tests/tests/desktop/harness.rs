//! Runs `scaidrive-desktop` in a client's home folder, without a display, a bus or a browser.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};
use tempfile::TempDir;
use tests::{Client, Server, Start, TIMEOUT, binary, wait};

/// The app's own files, relative to the home folder.
pub(crate) const APP_FOLDER: &str = ".local/state/scaidrive/desktop";
pub(crate) const USER: &str = "ann@example.com";
/// Checked in, because a script that was just written can be busy while another thread forks.
const RECORDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/desktop/record-call.sh");

/// A server, and a client with a saved sign-in.
pub(crate) struct Setup {
    pub(crate) server: Arc<Server>,
    pub(crate) client: Client,
    data: Arc<TempDir>,
}

impl Setup {
    pub(crate) fn new() -> Self {
        Self::listening_on("127.0.0.1:0")
    }

    pub(crate) fn listening_on(address: &str) -> Self {
        let data = tempfile::tempdir().expect("a temporary folder");
        let server = Start { listen: address.to_owned(), ..Start::at(data.path()) }.ready();
        Self::sign_in(Arc::new(server), Arc::new(data), USER)
    }

    /// Returns a user of its own on a server that overlapping tests share. The last one stops it.
    pub(crate) fn shared() -> Self {
        static SHARED: Mutex<(Weak<Server>, Weak<TempDir>)> =
            Mutex::new((Weak::new(), Weak::new()));
        static USERS: AtomicU32 = AtomicU32::new(0);
        let mut shared = SHARED.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((server, data)) = shared.0.upgrade().zip(shared.1.upgrade()) {
            let user = format!("user{}@example.com", USERS.fetch_add(1, Ordering::Relaxed));
            return Self::sign_in(server, data, &user);
        }
        let setup = Self::new();
        *shared = (Arc::downgrade(&setup.server), Arc::downgrade(&setup.data));
        setup
    }

    fn sign_in(server: Arc<Server>, data: Arc<TempDir>, user: &str) -> Self {
        let client = Client::new(&server, user);
        client.run(&["login", &server.url]);
        Self { server, client, data }
    }

    /// Creates a share and returns its id.
    pub(crate) fn share(&self, name: &str) -> String {
        text(&self.client.json(&["share", "create", name])["id"])
    }

    /// Uploads a file to a place such as `Team:/a.txt`.
    pub(crate) fn put(&self, place: &str, content: &str) {
        self.write("upload.tmp", content);
        self.client.run(&["put", "upload.tmp", place]);
    }

    /// Writes a file in the home folder.
    pub(crate) fn write(&self, path: &str, content: &str) {
        let path = self.client.path(path);
        fs::create_dir_all(path.parent().expect("a folder")).expect("created");
        fs::write(path, content).expect("written");
    }

    pub(crate) fn wait_for_local(&self, path: &str, content: &str) {
        let read = || fs::read_to_string(self.client.path(path));
        wait(&format!("{path} is downloaded"), || read().is_ok_and(|found| found == content));
    }

    pub(crate) fn wait_for_remote(&self, place: &str, content: &str) {
        wait(&format!("{place} is uploaded"), || {
            std::thread::sleep(Duration::from_millis(150));
            self.client.try_run(&["cat", place]).output == content
        });
    }
}

pub(crate) fn text(value: &Value) -> String {
    value.as_str().unwrap_or_else(|| panic!("{value} is not a string")).to_owned()
}

/// One of our programs with a private environment. The programs that it can start only record
/// their arguments, for [`calls`].
pub(crate) fn command(program: &str, home: &Path) -> Command {
    let tools = home.join(".tools");
    if fs::create_dir(&tools).is_ok() {
        for tool in ["xdg-open", "systemctl"].map(|name| tools.join(name)) {
            symlink(RECORDER, tool).expect("linked");
        }
    }
    let mut command = Command::new(binary(program));
    command.env_clear().env("HOME", home).env("PATH", tools);
    command.env("DBUS_SESSION_BUS_ADDRESS", format!("unix:path={}/no-bus", home.display()));
    command.current_dir(home).stdin(Stdio::null());
    command
}

/// The arguments of each call of `xdg-open` or `systemctl`.
pub(crate) fn calls(home: &Path, tool: &str) -> Vec<String> {
    let recorded = fs::read_to_string(home.join(format!(".tools/{tool}.calls")));
    recorded.unwrap_or_default().lines().map(str::to_owned).collect()
}

#[derive(Debug)]
pub(crate) struct Response {
    pub(crate) status: u16,
    pub(crate) head: String,
    /// `Null` unless it is JSON.
    pub(crate) body: Value,
}

/// The running app. It is killed when dropped.
pub(crate) struct Desktop {
    pub(crate) child: Child,
    pub(crate) port: u16,
    pub(crate) secret: String,
    home: PathBuf,
}

impl Desktop {
    pub(crate) fn start(home: &Path) -> Self {
        Self::spawn(home, command("scaidrive-desktop", home).args(["--background", "--no-tray"]))
    }

    /// Runs a [`command`] and waits until it listens.
    pub(crate) fn spawn(home: &Path, command: &mut Command) -> Self {
        let read = || fs::read(home.join(APP_FOLDER).join("address.json")).ok();
        let stale = read();
        let child = command.spawn().expect("the app starts");
        let mut app = Self { child, port: 0, secret: String::new(), home: home.to_owned() };
        wait("the app listens", || {
            assert_eq!(app.child.try_wait().expect("a child"), None, "{}", app.log());
            read().is_some_and(|address| Some(address) != stale)
        });
        let address: Value = serde_json::from_slice(&read().expect("written")).expect("JSON");
        app.port = address["port"].as_u64().expect("a port") as u16;
        app.secret = text(&address["secret"]);
        app
    }

    pub(crate) fn log(&self) -> String {
        fs::read_to_string(self.home.join(APP_FOLDER).join("desktop.log")).unwrap_or_default()
    }

    /// The `Host` and `Authorization` headers of a valid request.
    pub(crate) fn headers(&self) -> [String; 2] {
        [format!("Host: 127.0.0.1:{}", self.port), format!("Authorization: Bearer {}", self.secret)]
    }

    pub(crate) fn send(&self, route: &str, headers: &[&str], body: &str) -> Response {
        let mut stream = TcpStream::connect(("127.0.0.1", self.port)).expect("the app listens");
        stream.set_read_timeout(Some(TIMEOUT)).expect("a timeout");
        // The app may reject a request and close the connection before it has read all of it.
        let _ = stream.write_all(request(route, headers, body).as_bytes());
        let mut bytes = Vec::new();
        let _ = stream.read_to_end(&mut bytes);
        let response = String::from_utf8_lossy(&bytes);
        let parts = response.split_once("\r\n\r\n");
        let (head, body) = parts.unwrap_or_else(|| panic!("{route}: no response\n{}", self.log()));
        let body = serde_json::from_str(body).unwrap_or_default();
        Response { status: head[9..12].parse().expect("a status"), head: head.to_owned(), body }
    }

    /// Calls a route such as `POST /api/pause`. `Null` sends no body.
    pub(crate) fn try_call(&self, route: &str, body: Value) -> Response {
        let [host, secret] = self.headers();
        let body = if body.is_null() { String::new() } else { body.to_string() };
        self.send(route, &[&host, &secret], &body)
    }

    pub(crate) fn call(&self, route: &str, body: Value) -> Value {
        let response = self.try_call(route, body);
        assert!(response.status < 300, "{route}: {response:?}\n{}", self.log());
        response.body
    }

    pub(crate) fn state(&self) -> Value {
        self.call("GET /api/state", Value::Null)
    }

    /// Syncs a folder of the home folder with a share, and returns the folder's id.
    pub(crate) fn add_folder(&self, name: &str, share_id: &str) -> String {
        let body = json!({"path": self.home.join(name), "share_id": share_id});
        text(&self.call("POST /api/folders", body)["id"])
    }

    /// Waits until the state has `expected` at a JSON pointer such as `/folders/0/status`.
    pub(crate) fn wait_for(&self, pointer: &str, expected: impl Into<Value>) -> Value {
        let expected = expected.into();
        let what = format!("{pointer} is {expected}");
        self.wait_until(&what, |state| state.pointer(pointer) == Some(&expected))
    }

    /// Waits until the first folder lists a conflict and is up to date. The server may rename a
    /// conflict copy until it is uploaded.
    pub(crate) fn wait_for_conflict(&self, index: usize, path: &str) -> Value {
        self.wait_until(&format!("the conflict of {path} is uploaded"), |state| {
            let folder = &state["folders"][0];
            folder["conflicts"][index]["path"] == path && folder["status"] == "up_to_date"
        })
    }

    pub(crate) fn wait_until(&self, what: &str, condition: impl Fn(&Value) -> bool) -> Value {
        let started = Instant::now();
        loop {
            let state = self.state();
            if condition(&state) {
                return state;
            }
            assert!(started.elapsed() < TIMEOUT, "not true: {what}\n{state:#}\n{}", self.log());
            std::thread::sleep(Duration::from_millis(50));
        }
    }

    /// Sends SIGTERM and expects a clean exit.
    pub(crate) fn stop(self) {
        kill_process(Pid::from_child(&self.child), Signal::TERM).expect("our child");
        self.wait_for_exit();
    }

    pub(crate) fn wait_for_exit(mut self) {
        wait("the app exits", || self.child.try_wait().expect("a child").is_some());
        let log = self.log();
        assert_eq!(self.child.wait().expect("exited").code(), Some(0), "{log}");
        assert!(!log.contains("panicked") && !log.contains(&self.secret), "{log}");
        assert!(!self.home.join(APP_FOLDER).join("address.json").exists());
    }
}

impl Drop for Desktop {
    fn drop(&mut self) {
        // It may have exited already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

pub(crate) fn request(route: &str, headers: &[&str], body: &str) -> String {
    let headers: String = headers.iter().map(|header| format!("{header}\r\n")).collect();
    format!(
        "{route} HTTP/1.1\r\n{headers}Connection: close\r\nContent-Type: application/json\r\n\
         Content-Length: {}\r\n\r\n{body}",
        body.len()
    )
}
