//! Drives the server and the client through their command lines and `--json`.

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdout, Command, Stdio};
use std::time::Instant;

use serde_json::Value;

use crate::failure::Failure;
use crate::project::{describe, output};

use super::process::{self, RESIDENT_PEAK};
use super::row::Figure;

pub(super) const USER: &str = "bench@example.org";

/// A single node with a fresh data directory. It is killed when dropped.
pub(crate) struct Node {
    running: Running,
    binaries: PathBuf,
    data: PathBuf,
    settings: Settings,
    /// The time until it was ready.
    pub(crate) started: Figure,
    pub(crate) token: String,
}

/// Environment variables of a node, by name.
type Settings = &'static [(&'static str, &'static str)];

/// The process of a node; ends when dropped.
pub(crate) struct Running {
    child: Child,
    /// Kept open, because printing to a closed pipe would fail.
    _printed: BufReader<ChildStdout>,
    pub(crate) url: String,
}

/// A node's listen addresses.
pub(crate) struct Addresses {
    pub(crate) clients: String,
    pub(crate) nodes: String,
}

const ANY: &str = "127.0.0.1:0";

impl Addresses {
    /// Lets the kernel choose the ports.
    pub(super) fn any() -> Self {
        Self { clients: ANY.to_owned(), nodes: ANY.to_owned() }
    }
}

/// A command of the server that takes the flags of `serve`.
pub(crate) fn order(binaries: &Path, word: &str, data: &Path, at: &Addresses) -> Command {
    let listens = ["--listen", &at.clients, "--cluster-listen", &at.nodes, "--metrics-listen", ANY];
    let mut command = Command::new(binaries.join("scaidrived"));
    command.args([word, "--json", "--data-dir"]).arg(data).args(listens);
    command
}

/// Returns the server's version, such as `0.5.0`.
pub(crate) fn version(binaries: &Path) -> Result<String, Failure> {
    let printed = output(Command::new(binaries.join("scaidrived")).arg("--version"))?;
    Ok(printed.split_whitespace().nth(1).unwrap_or("unknown").to_owned())
}

/// Returns a token for the benchmark user.
pub(crate) fn token(binaries: &Path, data: &Path) -> Result<String, Failure> {
    user_token(binaries, data, USER)
}

/// Returns a token for a user, who is created if necessary.
pub(crate) fn user_token(binaries: &Path, data: &Path, email: &str) -> Result<String, Failure> {
    let mut command = Command::new(binaries.join("scaidrived"));
    command.arg("token").arg("--data-dir").arg(data).args(["--user", email, "--create"]);
    Ok(output(&mut command)?.trim().to_owned())
}

/// Returns the bytes that folders take on the drive.
pub(crate) fn bytes_on_disk(folders: &[PathBuf]) -> Result<u64, Failure> {
    let mut du = Command::new("du");
    let got = output(du.args(["--summarize", "--total", "--block-size=1"]).args(folders))?;
    let last = got.lines().last().and_then(|line| line.split_whitespace().next()?.parse().ok());
    last.ok_or_else(|| Failure::Output { from: describe(&du), wanted: "a total", got })
}

impl Node {
    pub(crate) fn start(binaries: &Path, scratch: &Path) -> Result<Self, Failure> {
        Self::start_with(binaries, scratch, &[])
    }

    pub(crate) fn start_with(
        binaries: &Path,
        scratch: &Path,
        settings: Settings,
    ) -> Result<Self, Failure> {
        let data = scratch.join("node");
        let (running, started) = Self::serve(binaries, &data, settings)?;
        let token = token(binaries, &data)?;
        Ok(Self { running, binaries: binaries.to_owned(), data, settings, started, token })
    }

    fn serve(
        binaries: &Path,
        data: &Path,
        settings: Settings,
    ) -> Result<(Running, Figure), Failure> {
        let mut command = order(binaries, "serve", data, &Addresses::any());
        command.envs(settings.iter().copied());
        Running::spawn(command)
    }

    pub(crate) fn url(&self) -> &str {
        &self.running.url
    }

    pub(crate) fn pid(&self) -> u32 {
        self.running.pid()
    }

    pub(crate) fn port(&self) -> Result<u16, Failure> {
        let port = self.url().rsplit(':').next().and_then(|port| port.parse().ok());
        port.ok_or_else(|| Failure::Output {
            from: "scaidrived serve".to_owned(),
            wanted: "a URL with a port",
            got: self.url().to_owned(),
        })
    }

    pub(crate) fn bytes_on_disk(&self) -> Result<u64, Failure> {
        Ok(bytes_on_disk(std::slice::from_ref(&self.data))? + process::unlinked_bytes(self.pid())?)
    }

    pub(crate) fn kill_and_start(&mut self) -> Result<(), Failure> {
        self.running.end();
        (self.running, self.started) = Self::serve(&self.binaries, &self.data, self.settings)?;
        self.token = token(&self.binaries, &self.data)?;
        Ok(())
    }

    /// Shuts down gracefully, and restarts.
    pub(crate) fn stop_and_start(&mut self) -> Result<(), Failure> {
        self.running.stop()?;
        self.kill_and_start()
    }

    pub(crate) fn peak_memory(&self) -> Result<Figure, Failure> {
        process::memory(&[self.pid()], RESIDENT_PEAK).map(Figure::Bytes)
    }

    /// Returns a client whose settings and state are in `home`.
    pub(crate) fn client(&self, home: PathBuf) -> Client {
        Client::new(&self.binaries, home, self.url(), &self.token)
    }
}

impl Running {
    /// Also returns the time until the node was ready.
    pub(crate) fn start(
        binaries: &Path,
        data: &Path,
        at: &Addresses,
    ) -> Result<(Self, Figure), Failure> {
        Self::spawn(order(binaries, "serve", data, at))
    }

    /// Like [`Self::start`], for a `serve` command with settings of its own.
    pub(crate) fn spawn(mut command: Command) -> Result<(Self, Figure), Failure> {
        command
            .env("SCAIDRIVE_LOG", "warn,openraft=off")
            .stdin(Stdio::null())
            .stdout(Stdio::piped());
        let start = Instant::now();
        let mut child = command.spawn().map_err(Failure::io(describe(&command)))?;
        let mut line = String::new();
        let mut printed = BufReader::new(child.stdout.take().expect("it is piped"));
        let read = printed.read_line(&mut line).map_err(Failure::io(describe(&command)));
        let started = Figure::Seconds(start.elapsed().as_secs_f64());
        let mut running = Self { child, _printed: printed, url: String::new() };
        read?;
        running.url = ready_url(&line).ok_or_else(|| Failure::Output {
            from: describe(&command),
            wanted: "a ready line with its HTTP address",
            got: line,
        })?;
        Ok((running, started))
    }

    pub(crate) fn pid(&self) -> u32 {
        self.child.id()
    }

    pub(super) fn stop(&mut self) -> Result<(), Failure> {
        output(Command::new("kill").args(["-TERM", &self.pid().to_string()]))?;
        self.child.wait().map(drop).map_err(Failure::io("waiting for scaidrived"))
    }

    fn end(&mut self) {
        // It may have exited already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        // The data is discarded, so no graceful shutdown is needed.
        self.end();
    }
}

/// A client in watch mode; ends when dropped.
pub(crate) struct Watcher(Child);

impl Watcher {
    pub(crate) fn pid(&self) -> u32 {
        self.0.id()
    }
}

impl Drop for Watcher {
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

pub(crate) struct Client {
    program: PathBuf,
    home: PathBuf,
    settings: Vec<(&'static str, String)>,
}

/// The traffic and wall time of a `put`, `get` or `sync`.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct Transfer {
    pub(crate) sent: Figure,
    pub(crate) received: Figure,
    pub(crate) took: Figure,
}

impl Client {
    /// `url` may list several nodes, separated by commas.
    pub(crate) fn new(binaries: &Path, home: PathBuf, url: &str, token: &str) -> Self {
        let settings = [("SCAIDRIVE_URL", url), ("SCAIDRIVE_TOKEN", token)];
        let settings = settings.map(|(name, value)| (name, value.to_owned())).to_vec();
        Self { program: binaries.join("scaidrive"), home, settings }
    }

    pub(super) fn command(&self, arguments: &[&str]) -> Result<Command, Failure> {
        self.command_without_json(&[arguments, &["--json"]].concat())
    }

    pub(super) fn command_without_json(&self, arguments: &[&str]) -> Result<Command, Failure> {
        let mut command = self.in_home(&self.program)?;
        command.args(arguments);
        command.envs(self.settings.iter().map(|(name, value)| (*name, value.as_str())));
        Ok(command)
    }

    /// Starts the desktop client without a tray icon or a session bus.
    pub(crate) fn desktop(&self) -> Result<Watcher, Failure> {
        let mut command = self.in_home(&self.program.with_file_name("scaidrive-desktop"))?;
        let bus = format!("unix:path={}", self.home.join("no-bus").display());
        command.args(["--background", "--no-tray"]).env("DBUS_SESSION_BUS_ADDRESS", bus);
        command.stdin(Stdio::null()).spawn().map(Watcher).map_err(Failure::io(describe(&command)))
    }

    fn in_home(&self, program: &Path) -> Result<Command, Failure> {
        fs::create_dir_all(&self.home).map_err(Failure::file(&self.home))?;
        let mut command = Command::new(program);
        command.env("HOME", &self.home);
        for (folder, name) in [
            ("XDG_CONFIG_HOME", "config"),
            ("XDG_DATA_HOME", "data"),
            ("XDG_STATE_HOME", "state"),
            ("XDG_CACHE_HOME", "cache"),
        ] {
            command.env(folder, self.home.join(name));
        }
        Ok(command)
    }

    /// Runs a command with `--json`, and returns the last document that it prints.
    pub(crate) fn ask(&self, arguments: &[&str]) -> Result<Value, Failure> {
        let mut command = self.command(arguments)?;
        let answer = output(&mut command)?;
        last_document(&answer).ok_or_else(|| Failure::Output {
            from: describe(&command),
            wanted: "JSON",
            got: answer,
        })
    }

    pub(crate) fn transfer(&self, arguments: &[&str]) -> Result<Transfer, Failure> {
        let start = Instant::now();
        let answer = self.ask(arguments)?;
        let took = Figure::Seconds(start.elapsed().as_secs_f64());
        let bytes = |key: &'static str| {
            answer[key].as_u64().map(Figure::Bytes).ok_or_else(|| Failure::Output {
                from: arguments.join(" "),
                wanted: key,
                got: answer.to_string(),
            })
        };
        Ok(Transfer { sent: bytes("sent_bytes")?, received: bytes("received_bytes")?, took })
    }

    pub(super) fn sync_command(&self, folder: &Path, remote: &str) -> Result<Command, Failure> {
        fs::create_dir_all(folder).map_err(Failure::file(folder))?;
        let folder = folder.to_string_lossy();
        self.command(&["sync", &folder, remote, "--once", "--no-default-excludes"])
    }

    /// Syncs every file of a folder once, and returns the time. A missing folder is created.
    pub(crate) fn sync(&self, folder: &Path, remote: &str) -> Result<Figure, Failure> {
        let mut command = self.sync_command(folder, remote)?;
        let start = Instant::now();
        output(&mut command)?;
        Ok(Figure::Seconds(start.elapsed().as_secs_f64()))
    }

    /// Like [`Self::sync`], and also returns the client's peak memory.
    pub(crate) fn sync_with_memory(
        &self,
        folder: &Path,
        remote: &str,
    ) -> Result<(Figure, Figure), Failure> {
        Self::measure(self.sync_command(folder, remote)?)
    }

    /// Runs a command, and returns its time and its peak memory.
    pub(crate) fn time_and_memory(&self, arguments: &[&str]) -> Result<(Figure, Figure), Failure> {
        Self::measure(self.command(arguments)?)
    }

    /// Runs any program, and returns its time and its peak memory.
    pub(super) fn measure(mut command: Command) -> Result<(Figure, Figure), Failure> {
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped());
        let start = Instant::now();
        let child = command.spawn().map_err(Failure::io(describe(&command)))?;
        let pids = [child.id()];
        let ((exit, took), memory) = process::sample_memory(&pids, RESIDENT_PEAK, || {
            (child.wait_with_output(), start.elapsed())
        });
        let exit = exit.map_err(Failure::io(describe(&command)))?;
        if !exit.status.success() {
            let printed = String::from_utf8_lossy(&exit.stderr).trim().to_owned();
            return Err(Failure::Exit {
                command: describe(&command),
                status: exit.status,
                printed,
            });
        }
        Ok((Figure::Seconds(took.as_secs_f64()), memory))
    }

    /// Starts watch mode, and waits until it prints the figures of its first round.
    pub(crate) fn watch(&self, folder: &Path, remote: &str) -> Result<Watcher, Failure> {
        let mut command = self.command(&["sync", &folder.to_string_lossy(), remote])?;
        command.stdin(Stdio::null()).stdout(Stdio::piped());
        let mut watcher = Watcher(command.spawn().map_err(Failure::io(describe(&command)))?);
        let mut printed = BufReader::new(watcher.0.stdout.take().expect("it is piped"));
        if !(&mut printed).lines().map_while(Result::ok).any(|line| line.contains("sent_bytes")) {
            let got = "it exited".to_owned();
            return Err(Failure::Output { from: describe(&command), wanted: "figures", got });
        }
        std::thread::spawn(move || std::io::copy(&mut printed, &mut std::io::sink()));
        Ok(watcher)
    }

    /// The id of the user's first share.
    pub(crate) fn share(&self) -> Result<String, Failure> {
        let answer = self.ask(&["shares"])?;
        let list = answer.get("shares").unwrap_or(&answer);
        let share = list.as_array().and_then(|shares| shares.first()).unwrap_or(list);
        share["id"].as_str().map(str::to_owned).ok_or_else(|| Failure::Output {
            from: "shares".to_owned(),
            wanted: "a share with an id",
            got: answer.to_string(),
        })
    }
}

/// Parses one JSON document, or the last of several JSON lines.
fn last_document(text: &str) -> Option<Value> {
    let whole = serde_json::from_str(text).ok();
    whole.or_else(|| serde_json::from_str(text.lines().rev().find(|line| !line.is_empty())?).ok())
}

/// Returns the ready line's `url`, or else its only HTTP address.
fn ready_url(line: &str) -> Option<String> {
    let ready: Value = serde_json::from_str(line).ok()?;
    let named = ready.get("url").and_then(Value::as_str);
    let texts = ready.as_object()?.iter().filter(|(key, _)| !key.contains("metrics"));
    let mut addresses = texts.filter_map(|(_, value)| value.as_str());
    named
        .or_else(|| addresses.find(|text| text.starts_with("http://")))
        .map(|url| url.trim_end_matches('/').to_owned())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn the_ready_line_is_read() {
        let line = r#"{"metrics":"http://127.0.0.1:2","http":"http://127.0.0.1:1/"}"#;
        assert_eq!(ready_url(line).as_deref(), Some("http://127.0.0.1:1"));
        assert_eq!(ready_url(r#"{"url":"http://a","b":"http://b"}"#).as_deref(), Some("http://a"));
        assert_eq!(ready_url("ready"), None);
    }

    #[test]
    fn the_binaries_are_called_by_their_manual() {
        let folder = std::env::temp_dir().join(format!("xtask-client-{}", std::process::id()));
        fs::create_dir_all(&folder).expect("a scratch folder");
        let stand_in = Path::new(env!("CARGO_MANIFEST_DIR")).join("stand-in.sh");
        for name in ["scaidrived", "scaidrive"] {
            symlink(&stand_in, folder.join(name)).expect("a fresh folder takes a link");
        }
        let node = Node::start(&folder, &folder).expect("it says where it is");
        assert!(matches!(node.peak_memory(), Ok(Figure::Bytes(1..))));
        let client = node.client(folder.join("home"));
        assert_eq!(client.share().expect("there is one"), "shr_1");
        let transfer = client.transfer(&["put", "a", "b"]).expect("it is signed in");
        assert_eq!((transfer.sent, transfer.received), (Figure::Bytes(5), Figure::Bytes(7)));
        let refused = client.ask(&["put"]).expect_err("it is not called so");
        assert!(refused.to_string().contains("unexpected: put --json"), "{refused}");
        drop(node);
        fs::remove_dir_all(&folder).expect("removed");
    }

    #[test]
    fn the_last_document_counts() {
        assert_eq!(last_document("{\n\"a\": 1\n}\n").expect("one document")["a"], 1);
        assert_eq!(last_document("{\"a\":1}\n{\"a\":2}\n\n").expect("two lines")["a"], 2);
        assert_eq!(last_document("done\n"), None);
    }
}
