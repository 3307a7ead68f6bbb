//! Runs the commands of the README, the quick start and the three-node walk-through as written.
//!
//! A block fenced as `sh` must succeed, and consecutive ones share a shell. A block fenced as
//! `sh background` is what the reader leaves running in another terminal. Only the loopback
//! addresses and ports are replaced, with free ones.

use std::fs::{self, File};
use std::net::TcpListener;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process_group};
use tests::{TIMEOUT, binary, wait};

#[derive(Debug, PartialEq, Eq)]
struct Script {
    text: String,
    is_background: bool,
}

/// Returns the scripts under `heading`, up to the next heading of the same level.
fn scripts(markdown: &str, heading: &str) -> Vec<Script> {
    let level = &heading[..=heading.find(' ').expect("a heading has a title")];
    let mut lines = markdown.lines().skip_while(|line| *line != heading).skip(1);
    let mut scripts: Vec<Script> = Vec::new();
    while let Some(line) = lines.next().filter(|line| !line.starts_with(level)) {
        let Some(language) = line.strip_prefix("```") else { continue };
        let block: Vec<&str> = lines.by_ref().take_while(|line| *line != "```").collect();
        let text = block.join("\n") + "\n";
        match (language, scripts.last_mut()) {
            ("sh", Some(last)) if !last.is_background => last.text.push_str(&text),
            ("sh", _) => scripts.push(Script { text, is_background: false }),
            ("sh background", _) => scripts.push(Script { text, is_background: true }),
            _ => {}
        }
    }
    assert!(!scripts.is_empty(), "there are no commands under `{heading}`");
    scripts
}

/// A shell in its own process group, which is killed on drop.
struct Shell {
    child: Child,
    output: PathBuf,
    errors: PathBuf,
}

impl Shell {
    fn transcript(&self) -> String {
        [&self.errors, &self.output].map(|path| fs::read_to_string(path).expect("a log")).concat()
    }
}

impl Drop for Shell {
    fn drop(&mut self) {
        // Both fail harmlessly if everything has exited.
        let _ = kill_process_group(Pid::from_child(&self.child), Signal::KILL);
        let _ = self.child.wait();
    }
}

/// An empty working directory and home, with loopback addresses that no other test uses.
struct Sandbox {
    // Declared first, so that the processes end before their directory is removed.
    background: Vec<Shell>,
    home: tempfile::TempDir,
    /// Replaces `127.0.0.`.
    network: String,
    /// Replace 8000, 8001 and 8002.
    ports: [u16; 3],
    output: String,
}

impl Sandbox {
    fn new(network: u8) -> Self {
        let network = format!("127.72.{network}.");
        let listeners =
            [(); 3].map(|()| TcpListener::bind(format!("{network}1:0")).expect("a free port"));
        let ports = listeners.map(|listener| listener.local_addr().expect("it is bound").port());
        let home = tempfile::tempdir().expect("a temporary folder");
        fs::create_dir(home.path().join("tour")).expect("writable");
        Self { background: Vec::new(), home, network, ports, output: String::new() }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.home.path().join("tour").join(name)
    }

    fn localize(&self, text: &str) -> String {
        let text = text.replace("127.0.0.", &self.network);
        let ports = [":8000", ":8001", ":8002"].into_iter().zip(self.ports);
        ports.fold(text, |text, (default, free)| text.replace(default, &format!(":{free}")))
    }

    fn spawn(&self, number: usize, script: &str) -> Shell {
        let [output, errors] =
            ["out", "err"].map(|kind| self.home.path().join(format!("{number}.{kind}")));
        let binaries = binary("scaidrived").parent().expect("it is in a folder").to_owned();
        let inherited = std::env::var_os("PATH").unwrap_or_default();
        let path = std::iter::once(binaries).chain(std::env::split_paths(&inherited));
        let child = Command::new("bash")
            .args(["-e", "-x", "-o", "pipefail", "-c", &self.localize(script)])
            .current_dir(self.path(""))
            .env_clear()
            .env("PATH", std::env::join_paths(path).expect("no colons in them"))
            .env("HOME", self.home.path())
            .env("SCAIDRIVE_LISTEN", self.localize("127.0.0.1:8000"))
            .env("SCAIDRIVE_CLUSTER_LISTEN", self.localize("127.0.0.1:8001"))
            .env("SCAIDRIVE_METRICS_LISTEN", self.localize("127.0.0.1:8002"))
            .stdin(Stdio::null())
            .stdout(File::create(&output).expect("writable"))
            .stderr(File::create(&errors).expect("writable"))
            .process_group(0)
            .spawn()
            .expect("bash can be started");
        Shell { child, output, errors }
    }

    /// Runs the scripts in order. A background script counts as started once it prints something.
    fn run(&mut self, scripts: &[Script]) -> Result<(), String> {
        for (number, script) in scripts.iter().enumerate() {
            let mut shell = self.spawn(number, &script.text);
            let started = Instant::now();
            loop {
                let status = shell.child.try_wait().expect("a child can be polled");
                let output = fs::read_to_string(&shell.output).expect("a log");
                match status {
                    None if script.is_background && !output.is_empty() => {
                        break self.background.push(shell);
                    }
                    Some(status) if !script.is_background && status.success() => {
                        break self.output.push_str(&output);
                    }
                    None if started.elapsed() < TIMEOUT => {
                        std::thread::sleep(Duration::from_millis(50));
                    }
                    _ => return Err(format!("{status:?} after:\n{}", shell.transcript())),
                }
            }
        }
        Ok(())
    }
}

fn follow(page: &str, heading: &str, network: u8) -> Sandbox {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(page);
    let markdown = fs::read_to_string(path).expect("the page exists");
    let mut sandbox = Sandbox::new(network);
    if let Err(failure) = sandbox.run(&scripts(&markdown, heading)) {
        panic!("{page}: {failure}");
    }
    sandbox
}

#[test]
fn the_readme_works() {
    let sandbox = follow("README.md", "## Run", 1);
    assert!(sandbox.output.ends_with("hello\n"), "{}", sandbox.output);
}

#[test]
fn the_quick_start_works() {
    let sandbox = follow("deploy/manual/quickstart.md", "# Quick start", 2);
    for expected in ["first draft\n", "bob@example.com"] {
        assert!(sandbox.output.contains(expected), "{}", sandbox.output);
    }
    let read = |name: &str| fs::read(sandbox.path(name)).ok();
    wait("the watching client has the last changes", || {
        read("laptop/reports/plan.txt").is_some_and(|content| content == b"first draft\n")
            && read("laptop/disk.img") == read("disk.img")
    });
}

#[test]
fn the_three_node_walk_through_works() {
    let sandbox = follow("deploy/manual/admin/cluster.md", "## Three nodes on one machine", 3);
    assert!(sandbox.output.contains("hello from node 1\n"), "{}", sandbox.output);
}

#[test]
fn the_api_guide_works() {
    let sandbox = follow("deploy/manual/user/api-guide.md", "# API guide", 42);
    for expected in [
        "The lighthouse budget is approved.\n",
        "sent 4 of 4 chunks\nsent 1 of 5 chunks\n",
        "created /Archive\n/plan.txt\n",
    ] {
        assert!(sandbox.output.contains(expected), "{}", sandbox.output);
    }
}

#[test]
fn the_page_on_tokens_works() {
    let sandbox = follow("deploy/manual/user/tokens.md", "# Tokens for one folder or one user", 74);
    assert_eq!(
        sandbox.output,
        "[\"Inbox\",[\"READ\",\"CREATE\"]]\n/Inbox/scan.txt\nann@example.com\ntrue\n"
    );
}

/// Runs the scenarios of `check_runbooks.py`, whose nodes have a settings file and TLS.
mod runbooks {
    use std::process::Command;

    use tests::{Ran, binary};

    fn follow(scenario: &str) {
        let script = concat!(env!("CARGO_MANIFEST_DIR"), "/programs/check_runbooks.py");
        let binaries = binary("scaidrived").parent().expect("it is in a folder").to_owned();
        let ran = Ran::of(Command::new("python3").args(["-B", script]).arg(binaries).arg(scenario));
        assert_eq!(ran.code, Some(0), "{}{}", ran.output, ran.errors);
    }

    #[test]
    fn nodes_are_restarted_replaced_and_decommissioned() {
        follow("nodes");
    }

    #[test]
    fn a_lost_quorum_is_recovered() {
        follow("quorum");
    }

    #[test]
    fn a_backup_is_tested_and_restored() {
        follow("restore");
    }

    #[test]
    fn lost_files_a_rollback_and_a_damaged_log_are_repaired() {
        follow("damage");
    }

    #[test]
    fn a_jump_of_the_clock_is_reset_or_confirmed() {
        follow("clock");
    }

    #[test]
    fn encryption_takes_a_prepared_key_and_outlasts_a_missing_one() {
        follow("keys");
    }

    #[test]
    fn a_drive_is_added_and_moved_and_a_first_one_is_lost() {
        follow("drives");
    }

    #[test]
    fn the_first_zone_lowers_no_tolerance() {
        follow("first_zone");
    }

    #[test]
    fn swapped_drives_are_named_and_replace_none() {
        follow("swapped_drives");
    }

    #[test]
    fn the_start_of_one_node_raises_no_false_alarm() {
        follow("restarts");
    }
}

#[test]
fn a_stale_command_is_detected() {
    let markdown = "## A\n```sh\nscaidrive --version\n```\n```text\nexit 0\n```\n\
                    ```sh\nscaidrive no-such-command\ntrue\n```\n## B\n```sh\nexit 0\n```\n";
    let scripts = scripts(markdown, "## A");
    let text = "scaidrive --version\nscaidrive no-such-command\ntrue\n".to_owned();
    assert_eq!(scripts, [Script { text, is_background: false }]);
    let failure = Sandbox::new(4).run(&scripts).expect_err("the command does not exist");
    assert!(failure.contains("no-such-command"), "{failure}");
}
