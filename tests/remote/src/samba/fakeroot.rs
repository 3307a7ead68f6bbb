//! A `fakeroot` session. Only root can write the extended attribute in which Samba stores security
//! descriptors; for other users, the session keeps it in memory.

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};

const VARIABLES: [&str; 3] = ["FAKEROOTKEY", "LD_LIBRARY_PATH", "LD_PRELOAD"];

pub(super) struct Fakeroot {
    child: Child,
    values: [String; 3],
}

impl Fakeroot {
    /// Starts a session that lasts until its input closes, and so outlives a restart of Samba.
    pub(super) fn start() -> Self {
        let mut command = Command::new("fakeroot");
        command.args(["sh", "-c", &format!("printenv {} && cat", VARIABLES.join(" "))]);
        let child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
        let mut child = child.expect("install fakeroot, or run the tests as root");
        let mut lines = BufReader::new(child.stdout.take().expect("it is piped")).lines();
        let values = VARIABLES.map(|name| lines.next().and_then(Result::ok).expect(name));
        Self { child, values }
    }

    /// Returns a command that runs in the session. Calls reach the `preloaded` libraries first.
    pub(super) fn command(&self, program: &str, preloaded: &str) -> Command {
        // Samba gives administrators its real user id, and exempts only 0 from permissions.
        let mut command = Command::new("unshare");
        let preload = format!("LD_PRELOAD={preloaded} {}", self.values[2]);
        command.args(["--map-root-user", "env", &preload, program]);
        command.envs(VARIABLES.iter().zip(&self.values)).env_remove("LD_PRELOAD");
        command.env("FAKEROOTDONTTRYCHOWN", "1");
        command
    }
}

impl Drop for Fakeroot {
    fn drop(&mut self) {
        // Waiting closes the input first.
        let _ = self.child.wait();
    }
}
