//! A real `clamd` whose only signatures are harmless markers of our own.

use std::fs::{self, File};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{SystemTime, UNIX_EPOCH};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use tempfile::TempDir;

use crate::bench::wait;
use crate::ports::free_port;
use crate::server::Server;

const DEFAULTS: [&str; 4] =
    ["Foreground yes", "SelfCheck 0", "AlertExceedsMax yes", "AlertEncrypted yes"];
const MANUAL: &str = include_str!("../../deploy/manual/admin/antivirus.md");
const UNREAD_SIGNATURES: &str = "database/scaidrive.ndb";
const BLOCK: usize = 512;

/// A running scanner. It is killed when dropped.
pub struct Clamd {
    child: Option<Child>,
    /// It listens on a Unix socket if this is `None`.
    port: Option<u16>,
    files: TempDir,
}

impl Clamd {
    /// A file with this text anywhere in it is infected.
    pub const MARKER: &str = "SCAIDRIVE-HARMLESS-TEST-MARKER";
    /// The name under which `clamd` reports a marker.
    pub const SIGNATURE: &str = "ScaiDrive.Test.Marker.UNOFFICIAL";

    /// Returns infected content. Equal content shares its verdict.
    pub fn marked(text: &str) -> String {
        format!("{text} {}", Self::MARKER)
    }

    /// Starts a scanner on a Unix socket, with current signatures of version 1.
    pub fn start() -> Self {
        Self::with_settings(&[])
    }

    /// The same with these lines of `clamd.conf`, which replace the defaults of the same name.
    pub fn with_settings(lines: &[&str]) -> Self {
        Self::launch(None, lines)
    }

    /// Like [`Self::with_settings`], on a loopback port.
    pub fn on_tcp(lines: &[&str]) -> Self {
        Self::launch(Some(free_port("127.0.0.1")), lines)
    }

    fn launch(port: Option<u16>, lines: &[&str]) -> Self {
        let files = tempfile::tempdir().expect("a temporary directory");
        fs::create_dir(files.path().join("database")).expect("the directory is writable");
        let mut clamd = Self { child: None, port, files };
        clamd.configure(lines);
        clamd.write_signatures(1, 0, &[]);
        let is_signature = |line: &&str| line.starts_with("Heuristics.ScaiDrive.");
        let signatures = Vec::from_iter(MANUAL.lines().filter(is_signature)).join("\n");
        fs::write(clamd.path(UNREAD_SIGNATURES), signatures).expect("the directory is writable");
        clamd.restart();
        clamd
    }

    fn path(&self, name: &str) -> PathBuf {
        self.files.path().join(name)
    }

    /// Replaces the settings for the next [`Self::restart`].
    pub fn configure(&self, lines: &[&str]) {
        let name = |line: &str| line.split(' ').next().map(str::to_owned);
        let kept = DEFAULTS.iter().filter(|it| lines.iter().all(|line| name(line) != name(it)));
        let mut text: String = kept.chain(lines).map(|line| format!("{line}\n")).collect();
        let home = self.files.path().display();
        text += &format!("DatabaseDirectory {home}/database\nTemporaryDirectory {home}\n");
        text += &match self.port {
            Some(port) => format!("TCPAddr 127.0.0.1\nTCPSocket {port}\n"),
            None => format!("LocalSocket {}\n", self.address()),
        };
        fs::write(self.path("clamd.conf"), text).expect("the directory is writable");
    }

    /// Restarts it without the signatures that the manual tells operators to install.
    pub fn remove_unread_signatures(&mut self) {
        fs::remove_file(self.path(UNREAD_SIGNATURES)).expect("they are installed");
        self.restart();
    }

    /// Returns the value of `--clamd`.
    pub fn address(&self) -> String {
        match self.port {
            Some(port) => format!("127.0.0.1:{port}"),
            None => self.path("socket").display().to_string(),
        }
    }

    /// Turns scanning on in the server's cluster.
    pub fn enable(&self, server: &Server) {
        self.enable_with(server, &[]);
    }

    pub fn enable_with(&self, server: &Server, flags: &[&str]) {
        server.command(&[&["antivirus", "enable", "--clamd", &self.address()], flags].concat());
    }

    /// Sends SIGKILL.
    pub fn kill(&mut self) {
        if let Some(mut child) = self.child.take() {
            // It may have ended by itself.
            let _ = child.kill();
            let _ = child.wait();
        }
    }

    /// Kills it if it runs, starts it at the same address, and waits until it responds.
    pub fn restart(&mut self) {
        self.kill();
        let log = File::create(self.path("log")).expect("the directory is writable");
        let mut command = Command::new(program());
        command.arg("--config-file").arg(self.path("clamd.conf")).env("TZ", "UTC");
        command.stdin(Stdio::null()).stdout(log.try_clone().expect("a file")).stderr(log);
        self.child = Some(command.spawn().expect("clamd is installed, as by tests/run"));
        wait("clamd responds", || {
            let status = self.child.as_mut().and_then(|child| child.try_wait().ok()?);
            assert!(status.is_none(), "clamd ended: {:?}", fs::read_to_string(self.path("log")));
            self.send("PING").is_some()
        });
    }

    /// Sends SIGSTOP. Connections still succeed, and get no reply.
    pub fn pause(&self) {
        self.signal(Signal::STOP);
    }

    pub fn resume(&self) {
        self.signal(Signal::CONT);
    }

    fn signal(&self, signal: Signal) {
        let pid = Pid::from_child(self.child.as_ref().expect("it runs"));
        kill_process(pid, signal).expect("it is ours");
    }

    /// Loads signatures of another version that also find `markers`.
    pub fn update_signatures(&self, version: u32, age_days: u32, markers: &[&str]) {
        self.write_signatures(version, age_days, markers);
        self.send("RELOAD").expect("clamd runs");
        wait("clamd has reloaded", || {
            self.send("VERSION").is_some_and(|reply| reply.contains(&format!("/{version}/")))
        });
    }

    /// Writes an unsigned database: a header of 512 bytes, and a tar archive. Only a database
    /// named `daily` gives the reply to `VERSION` a number and a date.
    fn write_signatures(&self, version: u32, age_days: u32, markers: &[&str]) {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("after 1970").as_secs();
        let (built_at, count) = (now - u64::from(age_days) * 86_400, markers.len() + 1);
        let header = format!("ClamAV-VDB:test:{version}:{count}:1:X:X:test:{built_at}");
        let line =
            |marker: &&str| format!("ScaiDrive.Test.Marker:0:*:{}\n", hex(marker.as_bytes()));
        let signatures: String = [Self::MARKER].iter().chain(markers).map(line).collect();
        let digest = hex(&node_base::sha256(signatures.as_bytes()).0);
        let index = format!("{header}\ndaily.ndb:{}:{digest}\n", signatures.len());
        let mut database = format!("{header:BLOCK$}").into_bytes();
        // ClamAV takes the archive for uncompressed if it starts with this name.
        for (name, text) in [("COPYING", "-"), ("daily.info", &index), ("daily.ndb", &signatures)] {
            database.extend(format!("{name:\0<124}{:011o}", text.len()).bytes());
            database.resize(database.len().next_multiple_of(BLOCK), 0);
            database.extend(text.bytes());
            database.resize(database.len().next_multiple_of(BLOCK), 0);
        }
        database.extend([0; 2 * BLOCK]);
        fs::write(self.path("database/daily.cud"), database).expect("the directory is writable");
    }

    fn send(&self, command: &str) -> Option<String> {
        fn exchange(mut socket: impl Read + Write, command: &str) -> Option<String> {
            socket.write_all(format!("z{command}\0").as_bytes()).ok()?;
            let mut reply = String::new();
            socket.read_to_string(&mut reply).ok().filter(|length| *length > 0).map(|_| reply)
        }
        match self.port {
            Some(_) => exchange(TcpStream::connect(self.address()).ok()?, command),
            None => exchange(UnixStream::connect(self.address()).ok()?, command),
        }
    }
}

impl Drop for Clamd {
    fn drop(&mut self) {
        self.kill();
    }
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Prefers the program that `tests/run` has unpacked.
fn program() -> PathBuf {
    let unpacked = Path::new(env!("CARGO_MANIFEST_DIR")).join("../target/clamd/usr/sbin/clamd");
    let known = [unpacked, "/usr/sbin/clamd".into()];
    known.into_iter().find(|path| path.exists()).unwrap_or_else(|| "clamd".into())
}

/// Waits until every version in the server's cluster has a verdict.
pub fn wait_until_scanned(server: &Server) {
    wait("all files are scanned", || {
        let ran = server.try_command(&["antivirus", "status", "--json"]);
        let status: Value = serde_json::from_str(&ran.output).unwrap_or_default();
        status["queued"] == 0 && status["is_scanning_existing"] == false
    });
}
