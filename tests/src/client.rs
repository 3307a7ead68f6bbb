//! The command line client, signed in.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};

use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process, waitid};
use serde_json::Value;

use crate::server::{Server, binary};

/// The exit code and output of a command.
#[derive(Debug)]
pub struct Ran {
    pub code: Option<i32>,
    pub output: String,
    pub errors: String,
}

impl Ran {
    pub fn of(command: &mut Command) -> Self {
        let output = command.output().expect("the binary can be started");
        Self {
            code: output.status.code(),
            output: String::from_utf8_lossy(&output.stdout).into_owned(),
            errors: String::from_utf8_lossy(&output.stderr).into_owned(),
        }
    }

    /// Parses standard output.
    ///
    /// # Panics
    /// If it is not one JSON document.
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.output)
            .unwrap_or_else(|error| panic!("{error} in {:?}; {}", self.output, self.errors))
    }
}

/// A client with its own home directory.
pub struct Client {
    program: PathBuf,
    home: tempfile::TempDir,
    url: String,
    token: String,
    device: Option<&'static str>,
}

impl Client {
    /// Creates the user if necessary.
    pub fn new(server: &Server, email: &str) -> Self {
        let home = tempfile::tempdir().expect("a temporary folder");
        let program = binary("scaidrive");
        Self { program, home, url: server.url.clone(), token: server.token(email), device: None }
    }

    /// Runs the client of another build, with the same home folder.
    #[must_use]
    pub fn with_binaries(self, binaries: &Path) -> Self {
        Self { program: binaries.join("scaidrive"), ..self }
    }

    /// Uses this device name instead of the host name.
    #[must_use]
    pub fn with_device(self, name: &'static str) -> Self {
        Self { device: Some(name), ..self }
    }

    /// Uses another bearer token, with the same home folder.
    #[must_use]
    pub fn with_token(self, token: String) -> Self {
        Self { token, ..self }
    }

    /// Switches to a restarted node, with a new token.
    pub fn follow(&mut self, server: &Server, email: &str) {
        self.url = server.url.clone();
        self.token = server.token(email);
    }

    /// Switches to another node, with the same token.
    pub fn turn_to(&mut self, server: &Server) {
        self.url = server.url.clone();
    }

    /// Makes the client fail over between these nodes.
    pub fn turn_to_any(&mut self, urls: &[&str]) {
        self.url = urls.join(",");
    }

    pub fn home(&self) -> &Path {
        self.home.path()
    }

    /// A path in the user's home.
    pub fn path(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }

    pub fn token(&self) -> &str {
        &self.token
    }

    /// Returns a command that has not been started.
    pub fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(&self.program);
        command
            .args(arguments)
            .current_dir(self.home.path())
            .env("HOME", self.home.path())
            .env_remove("XDG_CONFIG_HOME")
            .env_remove("XDG_STATE_HOME")
            .env_remove("XDG_DATA_HOME")
            // With it, rclone 1.60 cannot open any S3 remote.
            .env_remove("AWS_CA_BUNDLE")
            .env("SCAIDRIVE_URL", &self.url)
            .env("SCAIDRIVE_TOKEN", &self.token)
            .envs(self.device.map(|name| ("SCAIDRIVE_DEVICE", name)))
            .stdin(Stdio::null());
        command
    }

    /// Runs a command that may fail.
    pub fn try_run(&self, arguments: &[&str]) -> Ran {
        Ran::of(&mut self.command(arguments))
    }

    /// # Panics
    /// If the command fails.
    pub fn run(&self, arguments: &[&str]) -> Ran {
        let ran = self.try_run(arguments);
        assert_eq!(ran.code, Some(0), "{arguments:?}: {}{}", ran.output, ran.errors);
        ran
    }

    /// Runs a command that prints JSON.
    pub fn json(&self, arguments: &[&str]) -> Value {
        self.run(&[arguments, &["--json"]].concat()).json()
    }

    /// Starts a command and leaves it running.
    pub fn start(&self, arguments: &[&str]) -> Running {
        let mut command = self.command(arguments);
        command.stdout(Stdio::null()).stderr(Stdio::null());
        Running(command.spawn().expect("the binary can be started"))
    }

    /// Starts a command and appends everything that it prints to `log`.
    pub fn start_logged(&self, arguments: &[&str], log: &Path) -> Running {
        let open = || File::options().create(true).append(true).open(log).expect("a log file");
        let mut command = self.command(arguments);
        command.stdout(open()).stderr(open());
        Running(command.spawn().expect("the binary can be started"))
    }
}

/// A running command, which is killed when dropped.
pub struct Running(Child);

impl Running {
    pub fn pid(&self) -> u32 {
        self.0.id()
    }

    /// Returns once all threads of the command have stopped.
    pub fn suspend(&self) {
        let pid = Pid::from_child(&self.0);
        kill_process(pid, Signal::STOP).expect("a child can be signalled");
        let options = WaitIdOptions::STOPPED | WaitIdOptions::EXITED | WaitIdOptions::NOWAIT;
        waitid(WaitId::Pid(pid), options).expect("a child can be waited for");
    }

    pub fn resume(&self) {
        kill_process(Pid::from_child(&self.0), Signal::CONT).expect("a child can be signalled");
    }

    /// Returns the exit status if the command has exited.
    pub fn exit_status(&mut self) -> Option<ExitStatus> {
        self.0.try_wait().expect("a child can be polled")
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        // It may have ended by itself.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
