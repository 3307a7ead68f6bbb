//! Starts, controls and stops a `scaidrived` process.

use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStderr, Command, Stdio};
use std::sync::{Arc, Mutex, mpsc};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::bench::TIMEOUT;
use crate::client::Ran;
use crate::openapi::{self, ResponseCheck};

const LOG_FILTER: &str = "info,openraft=off";

/// A binary of this workspace, built before the tests run, or one in `SCAIDRIVE_TEST_BINARIES`.
pub fn binary(name: &str) -> PathBuf {
    if let Some(folder) = std::env::var_os("SCAIDRIVE_TEST_BINARIES") {
        return Path::new(&folder).join(name);
    }
    let here = std::env::current_exe().expect("a test knows its own path");
    // Tests are in target/…/deps, and tools beside the binaries.
    let folders = here.ancestors().skip(1).take(2);
    let paths: Vec<PathBuf> = folders.map(|folder| folder.join(name)).collect();
    let path = paths.iter().find(|path| path.exists()).unwrap_or(&paths[1]).clone();
    assert!(
        path.exists(),
        "{} is not there: run the test with `cargo xtask test`, which builds it",
        path.display()
    );
    path
}

/// Returns the folder of this build's binaries.
pub fn binaries() -> PathBuf {
    binary("scaidrived").parent().expect("a binary is in a folder").to_owned()
}

/// How a node is started.
#[derive(Debug, Clone)]
pub struct Start {
    /// The folder that holds `scaidrived`.
    pub binaries: PathBuf,
    pub data_dirs: Vec<PathBuf>,
    /// Addresses with port 0 by default.
    pub listen: String,
    pub cluster_listen: String,
    pub flags: Vec<String>,
    pub environment: Vec<(String, String)>,
}

fn recovery_key_of(backups: &str) -> String {
    Path::new(backups).with_file_name("recovery.key").display().to_string()
}

impl Start {
    pub fn at(data_dir: &Path) -> Self {
        Self {
            binaries: binaries(),
            data_dirs: vec![data_dir.to_owned()],
            listen: "127.0.0.1:0".to_owned(),
            cluster_listen: "127.0.0.1:0".to_owned(),
            flags: Vec::new(),
            environment: Vec::new(),
        }
    }

    /// Runs the server of another build.
    #[must_use]
    pub fn with_binaries(self, binaries: &Path) -> Self {
        Self { binaries: binaries.to_owned(), ..self }
    }

    /// Saves the CPU time of indexing.
    #[must_use]
    pub fn without_search(mut self) -> Self {
        self.environment.push(("SCAIDRIVE_SEARCH_ENABLED".to_owned(), "false".to_owned()));
        self
    }

    fn command(&self) -> Command {
        let mut command = self.subcommand(&[]);
        let own = self.environment.iter().rfind(|(name, _)| name == "SCAIDRIVE_LOG");
        let filter = own.map_or(LOG_FILTER, |(_, filter)| filter);
        command.env("SCAIDRIVE_LOG", format!("{filter},{}", openapi::LOG_DIRECTIVE));
        command
    }

    /// Builds a `scaidrived` command with this node's directories and addresses.
    fn subcommand(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(self.binaries.join("scaidrived"));
        command.args(arguments);
        for folder in &self.data_dirs {
            command.arg("--data-dir").arg(folder);
        }
        command
            .args(["--listen", &self.listen])
            .args(["--cluster-listen", &self.cluster_listen])
            .args(["--metrics-listen", "127.0.0.1:0", "--json"])
            .args(&self.flags)
            .env_remove("RUST_LOG")
            .env("SCAIDRIVE_LOG", LOG_FILTER)
            // The machine's disk may be nearly full, which would pause re-encoding.
            .env("SCAIDRIVE_UPKEEP_FREE_PERCENT", "0")
            .envs(self.environment.iter().map(|(name, value)| (name, value)))
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        command
    }

    /// Runs an offline command such as `init` or `join`, which may fail.
    pub fn form(&self, arguments: &[&str]) -> Ran {
        Ran::of(&mut self.subcommand(arguments))
    }

    /// Restores a directory that [`Server::back_up`] has written.
    pub fn restore(&self, from: &str) -> Ran {
        self.form(&["restore", "--from", from, "--recovery-key-file", &recovery_key_of(from)])
    }

    /// Starts the node, and waits until it is ready.
    ///
    /// # Panics
    /// If it exits or times out.
    pub fn ready(&self) -> Server {
        match self.try_ready() {
            Ok(server) => server,
            Err((code, said)) => panic!("the node ended with {code:?}: {said}"),
        }
    }

    /// Like [`Self::ready`].
    ///
    /// # Errors
    /// The exit code and the log, if it exits or times out.
    pub fn try_ready(&self) -> Result<Server, (Option<i32>, String)> {
        let mut starting = self.begin();
        match starting.within(TIMEOUT) {
            Some(result) => result,
            None => Err((None, format!("it is not ready after {TIMEOUT:?}: {}", starting.log()))),
        }
    }

    /// Starts the node without waiting, since it may need others for a quorum.
    pub fn begin(&self) -> Starting {
        let mut child = self.command().spawn().expect("the binary can be started");
        let output = child.stdout.take().expect("piped");
        let errors = child.stderr.take().expect("piped");
        let log = Log::default();
        let kept = Arc::clone(&log);
        let (responses, queue) = ResponseCheck::start();
        let listener = std::thread::spawn(move || read_log(errors, &kept, &queue));
        let (said, line) = mpsc::channel();
        std::thread::spawn(move || {
            let mut line = String::new();
            let _ = BufReader::new(output).read_line(&mut line);
            // The receiver may have been dropped.
            let _ = said.send(line);
        });
        let server = Server {
            child: Some(child),
            url: String::new(),
            ready: Value::Null,
            log,
            responses,
            start: self.clone(),
        };
        Starting { server: Some(server), line, listener: Some(listener) }
    }
}

/// Passes the responses in a node's standard error to their check, and keeps all other lines.
fn read_log(errors: ChildStderr, log: &Log, responses: &mpsc::SyncSender<String>) {
    let (mut reader, mut bytes) = (BufReader::with_capacity(64 << 10, errors), Vec::new());
    while let Ok(1..) = reader.read_until(b'\n', &mut bytes) {
        let line = String::from_utf8_lossy(&bytes);
        match line.split_once(openapi::LOG_MARKER) {
            // A kill can cut the last line off. If the check has panicked, `finish` reports that.
            Some((_, response)) => {
                let _ = response.strip_suffix('\n').map(|it| responses.send(it.to_owned()));
            }
            None => log.lock().expect("never poisoned").push_str(&line),
        }
        bytes.clear();
    }
}

/// A node that is not ready yet. It is killed when dropped.
pub struct Starting {
    server: Option<Server>,
    /// Receives the ready line, or an empty one if the node exits.
    line: mpsc::Receiver<String>,
    listener: Option<JoinHandle<()>>,
}

impl Starting {
    /// Returns the ready node, or its exit code and log, or `None` after `limit`.
    pub fn within(&mut self, limit: Duration) -> Option<Result<Server, (Option<i32>, String)>> {
        let line = self.line.recv_timeout(limit).ok()?;
        let mut server = self.server.take()?;
        if line.is_empty() {
            let child = server.child.as_mut().expect("it was started");
            let code = child.wait().expect("a child can be waited for").code();
            let listener = self.listener.take().expect("it was not waited for");
            listener.join().expect("the listener does not panic");
            return Some(Err((code, server.log())));
        }
        server.ready = serde_json::from_str(&line).expect("the ready line is JSON");
        let url = server.ready["url"].as_str().expect("the ready line has a url");
        server.url = url.to_owned();
        Some(Ok(server))
    }

    pub fn log(&self) -> String {
        self.server.as_ref().map(Server::log).unwrap_or_default()
    }

    pub fn pid(&self) -> Option<u32> {
        self.server.as_ref().map(Server::pid)
    }
}

/// A process's standard error so far.
pub(crate) type Log = Arc<Mutex<String>>;

/// A running node, which is killed when dropped. The test fails then if one of its responses
/// differed from the OpenAPI document.
pub struct Server {
    child: Option<Child>,
    pub url: String,
    pub ready: Value,
    pub(crate) log: Log,
    responses: ResponseCheck,
    start: Start,
}

impl Server {
    pub fn log(&self) -> String {
        self.log.lock().expect("never poisoned").clone()
    }

    /// Checks further responses against another OpenAPI document.
    pub fn replace_document(&self, document: Value) {
        self.responses.replace_document(document);
    }

    /// Stops it as [`Self::stop`] does, and returns all of its standard error.
    pub fn stop_and_read_log(self) -> String {
        let log = Arc::clone(&self.log);
        assert_eq!(self.stop(), Some(0));
        crate::wait("the log is complete", || Arc::strong_count(&log) == 1);
        log.lock().expect("never poisoned").clone()
    }

    /// The first data directory.
    pub fn data_dir(&self) -> &Path {
        &self.start.data_dirs[0]
    }

    pub fn pid(&self) -> u32 {
        self.child.as_ref().expect("it runs").id()
    }

    pub fn runs(&mut self) -> bool {
        let child = self.child.as_mut().expect("it was started");
        child.try_wait().expect("a child can be asked").is_none()
    }

    /// Sends SIGKILL, and returns the settings for a restart.
    pub fn kill(mut self) -> Start {
        if let Some(mut child) = self.child.take() {
            child.kill().expect("a child can be killed");
            child.wait().expect("a child can be waited for");
        }
        self.start.clone()
    }

    /// Sends SIGTERM, and returns the exit code.
    pub fn stop(mut self) -> Option<i32> {
        let mut child = self.child.take().expect("it runs");
        let pid = rustix::process::Pid::from_child(&child);
        rustix::process::kill_process(pid, rustix::process::Signal::TERM).expect("it is ours");
        let deadline = Instant::now() + Duration::from_secs(60);
        while Instant::now() < deadline {
            if let Some(status) = child.try_wait().expect("a child can be asked") {
                return status.code();
            }
            std::thread::sleep(Duration::from_millis(10));
        }
        child.kill().expect("a child can be killed");
        child.wait().expect("a child can be waited for");
        panic!("the node did not stop within a minute: {}", self.log());
    }

    /// Returns a token for a user, who is created if necessary.
    pub fn token(&self, email: &str) -> String {
        self.command(&["token", "--user", email, "--create"]).trim().to_owned()
    }

    /// Runs a `scaidrived` command against this node, and returns its standard output.
    ///
    /// # Panics
    /// If it fails.
    pub fn command(&self, arguments: &[&str]) -> String {
        let ran = self.try_command(arguments);
        assert_eq!(ran.code, Some(0), "{arguments:?}: {}", ran.errors);
        ran.output
    }

    pub fn try_command(&self, arguments: &[&str]) -> Ran {
        let mut command = Command::new(self.start.binaries.join("scaidrived"));
        Ran::of(command.args(arguments).arg("--data-dir").arg(self.data_dir()))
    }

    /// Backs up to a directory, and returns the file of the recovery key, which is beside it.
    ///
    /// # Panics
    /// If it fails.
    pub fn back_up(&self, to: &str) -> String {
        let key = recovery_key_of(to);
        self.command(&["backup", "--to", to, "--recovery-key-file", &key]);
        key
    }

    pub fn status(&self) -> Value {
        serde_json::from_str(&self.command(&["status", "--json"])).expect("status is JSON")
    }

    /// Returns the first problem of this kind in `status`, as JSON text.
    pub fn problem(&self, kind: &str) -> Option<String> {
        let status = self.status();
        let problems = status["health"]["problems"].as_array().expect("a list");
        problems.iter().find(|problem| problem["kind"] == kind).map(Value::to_string)
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        if let Some(mut child) = self.child.take() {
            // It may have ended by itself.
            let _ = child.kill();
            let _ = child.wait();
        }
        if !std::thread::panicking() {
            self.responses.finish();
        }
    }
}
