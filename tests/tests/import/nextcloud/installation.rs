//! A Nextcloud installation in a real database, and its export.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use rustix::process::{Pid, Signal, geteuid, kill_process};
use serde_json::Value;
use tempfile::TempDir;
use tests::{Ran, binary, wait};

const INSTALL: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/import/nextcloud/install.php");

#[derive(Clone, Copy, Debug)]
pub(super) enum Database {
    Sqlite,
    Postgres,
    MariaDb,
}

/// A database server that listens only on a socket in the installation's folder.
struct DatabaseServer(Child, Signal);

impl Drop for DatabaseServer {
    fn drop(&mut self) {
        let _ = kill_process(Pid::from_child(&self.0), self.1);
        let _ = self.0.wait();
    }
}

pub(super) struct Installation {
    _server: Option<DatabaseServer>,
    /// The settings `dbtype` and `dbhost`.
    connection: [String; 2],
    folder: TempDir,
}

impl Installation {
    /// `scenario` is one of those in `install.php`, with its argument.
    pub(super) fn new(database: Database, scenario: &[&str]) -> Self {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let run = folder.path().join("run");
        fs::create_dir(&run).expect("a folder");
        // The servers do not run as root.
        for (path, mode) in [(folder.path(), 0o711), (run.as_path(), 0o777)] {
            fs::set_permissions(path, Permissions::from_mode(mode)).expect("a mode");
        }
        let run = run.display().to_string();
        let (server, kind, host) = match database {
            Database::Sqlite => (None, "sqlite3", String::new()),
            Database::Postgres => (Some(start_postgres(&run)), "pgsql", run),
            Database::MariaDb => {
                (Some(start_mariadb(&run)), "mysql", format!("localhost:{run}/socket"))
            }
        };
        let installation = Self { _server: server, connection: [kind.to_owned(), host], folder };
        installation.load(scenario);
        let script = succeed(Command::new(binary("scaidrive")).args(["import", "exporter"]));
        fs::write(installation.path("export.php"), script.output).expect("a file");
        installation
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Replaces the database's content.
    pub(super) fn load(&self, scenario: &[&str]) {
        let mut php = Command::new("php");
        php.args(["-d", "memory_limit=-1", INSTALL]).arg(self.folder.path());
        succeed(php.args(&self.connection).args(scenario));
    }

    /// Runs the exporter with little memory, and with every PHP warning on standard error.
    pub(super) fn try_export(&self, flags: &[&str]) -> Ran {
        let mut php = Command::new("php");
        php.args(["-d", "memory_limit=24M", "-d", "error_reporting=-1"]);
        Ran::of(php.arg(self.path("export.php")).args(flags).arg(self.folder.path()))
    }

    /// Writes `manifest.jsonl`, and returns its records.
    pub(super) fn export(&self, flags: &[&str]) -> Vec<Value> {
        let ran = self.try_export(flags);
        assert!(ran.code == Some(0) && ran.errors.starts_with("Exported"), "{}", ran.errors);
        fs::write(self.path("manifest.jsonl"), &ran.output).expect("a file");
        ran.output.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect()
    }
}

fn succeed(command: &mut Command) -> Ran {
    let ran = Ran::of(command);
    assert_eq!(ran.code, Some(0), "{command:?}: {}{}", ran.output, ran.errors);
    ran
}

/// Finds a program of a database server, where Debian puts it or on `PATH`.
fn server_command(name: &str, run: &str) -> Command {
    let versions = fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
    let mut folders: Vec<_> = versions.map(|version| version.path().join("bin")).collect();
    folders.push("/usr/sbin".into());
    let found = folders.iter().map(|folder| folder.join(name)).find(|path| path.is_file());
    let mut command = Command::new("setpriv");
    if geteuid().is_root() {
        command.args(["--reuid=65534", "--regid=65534", "--clear-groups"]);
    }
    command.arg("--").arg(found.unwrap_or_else(|| name.into())).current_dir(run);
    command
}

fn start(command: &mut Command, stop: Signal) -> DatabaseServer {
    let child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn();
    DatabaseServer(child.expect("the database server is installed"), stop)
}

fn start_postgres(run: &str) -> DatabaseServer {
    let flags = ["-D", "db", "-U", "cloud", "-A", "trust", "-E", "UTF8", "--no-locale", "-N"];
    succeed(server_command("initdb", run).args(flags));
    let flags = ["-D", "db", "-F", "-h", "", "-k", run];
    let server = start(server_command("postgres", run).args(flags), Signal::QUIT);
    wait("PostgreSQL accepts connections", || {
        Ran::of(server_command("pg_isready", run).args(["-h", run])).code == Some(0)
    });
    server
}

fn start_mariadb(run: &str) -> DatabaseServer {
    let flags = ["--no-defaults", &format!("--datadir={run}/db")];
    succeed(server_command("mariadb-install-db", run).args(flags).arg("--skip-test-db"));
    let mut command = server_command("mariadbd", run);
    command.args(flags).args(["--skip-networking", "--skip-grant-tables"]);
    let server = start(command.arg(format!("--socket={run}/socket")), Signal::KILL);
    wait("MariaDB accepts connections", || Path::new(run).join("socket").exists());
    server
}
