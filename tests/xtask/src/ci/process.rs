//! A suite's running processes, and their log.

use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::Mutex;

use super::suite::Suite;
use crate::bench;

/// Ends its process group when its input closes, which also happens if this program is killed.
const GUARD: &str = "trap '' TERM HUP; read line; kill -TERM 0; kill -CONT 0";

/// Dropping this ends the suite and the servers that it has started.
pub(super) struct Process {
    child: Child,
    guard: Child,
    /// A pipe would stay open for as long as any leftover server holds it.
    log: BufReader<File>,
    partial_line: Vec<u8>,
}

/// Returns the CPU seconds of this process and of its children that have ended.
pub(super) fn total_cpu_seconds() -> f64 {
    bench::cpu_seconds(&[std::process::id()]).unwrap_or(f64::NAN)
}

/// Starts a command in a process group. Group 0 is a new one.
fn spawn_in_group(command: &mut Command, group: u32) -> io::Result<Child> {
    #[cfg(unix)]
    std::os::unix::process::CommandExt::process_group(command, group.cast_signed());
    command.spawn()
}

impl Process {
    pub(super) fn start(suite: &Suite, log: &Path) -> io::Result<Self> {
        let (command, mut nice) = (&suite.command, Command::new("nice"));
        nice.args(["-n", &(suite.priority as u8).to_string()]);
        nice.arg(command.get_program()).args(command.get_args());
        nice.current_dir(command.get_current_dir().unwrap_or(Path::new(".")));
        for (variable, value) in command.get_envs() {
            match value {
                Some(value) => nice.env(variable, value),
                None => nice.env_remove(variable),
            };
        }
        let writer = File::create(log)?;
        nice.stdin(Stdio::null()).stdout(writer.try_clone()?).stderr(writer);
        let log = BufReader::new(File::open(log)?);
        let guard =
            spawn_in_group(Command::new("sh").args(["-c", GUARD]).stdin(Stdio::piped()), 0)?;
        let child = spawn_in_group(&mut nice, guard.id())?;
        Ok(Self { child, guard, log, partial_line: Vec::new() })
    }

    /// Returns the exit status and the CPU seconds, once the suite has ended.
    pub(super) fn poll(&mut self) -> io::Result<Option<(ExitStatus, f64)>> {
        // The kernel adds a child's time to ours during the wait, so waits must not overlap.
        static WAITING: Mutex<()> = Mutex::new(());
        let _waiting = WAITING.lock().expect("no holder panics");
        let before = total_cpu_seconds();
        Ok(self.child.try_wait()?.map(|status| (status, total_cpu_seconds() - before)))
    }

    /// Returns the next line of the log, if it is complete or the suite has ended.
    pub(super) fn read_line(&mut self, has_ended: bool) -> io::Result<Option<String>> {
        self.log.read_until(b'\n', &mut self.partial_line)?;
        if !self.partial_line.last().is_some_and(|last| *last == b'\n' || has_ended) {
            return Ok(None);
        }
        let line = std::mem::take(&mut self.partial_line);
        Ok(Some(String::from_utf8_lossy(&line).trim_end().to_owned()))
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // Waiting closes the guard's input. An error means that the process is already gone.
        let _ = self.guard.wait();
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
