//! A real `smbd` with one share.
//!
//! Its accounts exist only in its own directory, through `nss_wrapper` and `uid_wrapper`, so the
//! machine's accounts stay unchanged.

mod ace;
mod fakeroot;
mod lockout;
mod user;

use std::fs;
use std::net::{TcpListener, TcpStream};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, geteuid, kill_process_group};
use serde_json::{Value, json};
use tempfile::TempDir;

pub use self::ace::Ace;
use self::fakeroot::Fakeroot;
pub use self::user::{OpenFile, SmbUser};

const INSTALL: &str = "install samba, samba-vfs-modules, libnss-wrapper and libuid-wrapper";
const MACHINE_SID: &str = "S-1-5-21-1-2-3";
/// The MD4 hash of the password in UTF-16.
const PASSWORD_HASH: &str = "FC525C9683E8FE067095BA2DDC971889";
const FIRST_UID: usize = 61_000;
const FIRST_GID: usize = 62_000;
const START_TIMEOUT: Duration = Duration::from_secs(120);

pub struct Samba {
    directory: TempDir,
    settings: String,
    port: u16,
    child: Option<Child>,
    fakeroot: Option<Fakeroot>,
    has_real_ids: bool,
}

impl Samba {
    pub const SHARE: &str = "data";
    /// The password of every account.
    pub const PASSWORD: &str = "Passw0rd!";
    /// An account that permissions do not limit.
    pub const ADMIN: &str = "admin";
    pub const USERS: [&str; 3] = ["alice", "bob", "carol"];
    pub const GROUPS: [(&str, [&str; 2]); 2] =
        [("eng", ["alice", "carol"]), ("fin", ["bob", "carol"])];

    pub fn start() -> Self {
        Self::with_settings("")
    }

    /// Starts a server with more lines at the end of `[global]`. They can add sections.
    pub fn with_settings(settings: &str) -> Self {
        Self::create(settings, false)
    }

    /// Starts a server that takes on each user's Unix id, so the kernel enforces modes. Returns
    /// `None` unless this process is root.
    pub fn with_unix_accounts(settings: &str) -> Option<Self> {
        geteuid().is_root().then(|| Self::create(settings, true))
    }

    /// Returns the Unix id of an account or a group.
    pub fn unix_id(name: &str) -> u32 {
        let groups = (FIRST_GID..).zip(Self::GROUPS.map(|group| group.0));
        let mut all = (FIRST_UID..).zip(Self::accounts()).chain(groups);
        all.find(|(_, other)| *other == name).expect("an account or a group").0 as u32
    }

    fn create(settings: &str, has_real_ids: bool) -> Self {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let settings = settings.to_owned();
        let fakeroot = (!geteuid().is_root()).then(Fakeroot::start);
        let mut samba = Self { directory, settings, port: 0, child: None, fakeroot, has_real_ids };
        for name in [Self::SHARE, "state"] {
            fs::create_dir(samba.file(name)).expect("the directory is writable");
        }
        samba.write_accounts();
        for name in ["", Self::SHARE, "passwd", "group"].into_iter().filter(|_| has_real_ids) {
            let public = fs::Permissions::from_mode(0o755);
            fs::set_permissions(samba.file(name), public).expect("the file is ours");
        }
        // Another process can take the port before smbd binds it.
        for _ in 0..5 {
            samba.port = free_port();
            samba.write_configuration();
            let set = samba.command("net").args(["setlocalsid", MACHINE_SID]).output();
            let set = set.expect(INSTALL);
            assert!(set.status.success(), "{INSTALL}: {}", String::from_utf8_lossy(&set.stderr));
            if samba.launch() {
                return samba;
            }
        }
        panic!("smbd does not start: {}", samba.log());
    }

    /// Returns the SID of an account, a group or `everyone`. A SID is returned as it is.
    pub fn sid(name: &str) -> String {
        if let Some(index) = Self::accounts().position(|account| account == name) {
            // The rule by which Samba numbers the accounts of an smbpasswd file.
            format!("{MACHINE_SID}-{}", 2 * (FIRST_UID + index) + 1000)
        } else if let Some(index) = Self::GROUPS.iter().position(|group| group.0 == name) {
            format!("S-1-22-2-{}", FIRST_GID + index)
        } else if name == "everyone" {
            "S-1-1-0".to_owned()
        } else {
            assert!(name.starts_with("S-1-"), "no account or group is called {name}");
            name.to_owned()
        }
    }

    pub fn port(&self) -> u16 {
        self.port
    }

    /// Returns the share's directory.
    pub fn path(&self) -> PathBuf {
        self.file(Self::SHARE)
    }

    /// Returns the fields of an SMB connector for this server.
    pub fn connector(&self) -> Value {
        json!({
            "server_host": "127.0.0.1",
            "server_port": self.port,
            "share_name": Self::SHARE,
            "username": Self::ADMIN,
            "password": Self::PASSWORD,
        })
    }

    pub fn user(&self, name: &str) -> SmbUser {
        SmbUser::new(self.port, name)
    }

    /// Replaces the share's own permissions. They apply to new connections.
    pub fn set_share_acl(&self, entries: &[Ace]) {
        let encode = |it: &Ace| format!("{}:{}/0/{:#010x}", it.sid, u8::from(!it.allow), it.mask);
        let list = entries.iter().map(encode).collect::<Vec<String>>().join(",");
        let set = self.command("sharesec").args([Self::SHARE, "--replace"]).arg(list).output();
        let set = set.expect(INSTALL);
        assert!(set.status.success(), "sharesec: {set:?}");
    }

    /// Ends the server and its connections with SIGKILL.
    pub fn kill(&mut self) {
        if let Some(mut child) = self.child.take() {
            let _ = kill_process_group(Pid::from_child(&child), Signal::KILL);
            let _ = child.wait();
        }
        // smbd starts its RPC server on demand, in a process group of its own.
        let pid_file = self.file("state/samba-dcerpcd.pid");
        let pid = fs::read_to_string(&pid_file).ok().and_then(|text| text.trim().parse().ok());
        let is_ours = |pid: &i32| {
            let command = fs::read_to_string(format!("/proc/{pid}/cmdline")).unwrap_or_default();
            command.contains(&*self.directory.path().to_string_lossy())
        };
        if let Some(pid) = pid.filter(is_ours).and_then(Pid::from_raw) {
            let _ = kill_process_group(pid, Signal::KILL);
            let _ = fs::remove_file(pid_file);
        }
    }

    /// Starts the server again on the same port, after killing it if it runs.
    pub fn restart(&mut self) {
        self.kill();
        let deadline = Instant::now() + START_TIMEOUT;
        while !self.launch() {
            assert!(Instant::now() < deadline, "smbd does not start: {}", self.log());
        }
    }

    fn accounts() -> impl Iterator<Item = &'static str> {
        [Self::ADMIN].into_iter().chain(Self::USERS)
    }

    fn file(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    fn log(&self) -> String {
        let read = |name: &str| fs::read_to_string(self.file(name)).unwrap_or_default();
        read("output") + &read("log") + &read("log.smbd")
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.file(name), text).expect("the directory is writable");
        let private = fs::Permissions::from_mode(0o600);
        fs::set_permissions(self.file(name), private).expect("the file is ours");
    }

    fn write_accounts(&self) {
        let mut users = "root:x:0:0::/:/bin/false\nnobody:x:65534:65534::/:/bin/false\n".to_owned();
        let mut groups = format!("root:x:0:\nnogroup:x:65534:\nusers:x:{FIRST_UID}:\n");
        let mut passwords = String::new();
        for (uid, name) in (FIRST_UID..).zip(Self::accounts()) {
            users += &format!("{name}:x:{uid}:{FIRST_UID}::/:/bin/false\n");
            let hashes = format!("{}:{PASSWORD_HASH}", "X".repeat(32));
            passwords += &format!("{name}:{uid}:{hashes}:[UX         ]:LCT-60000000:\n");
        }
        for (gid, (name, members)) in (FIRST_GID..).zip(Self::GROUPS) {
            groups += &format!("{name}:x:{gid}:{}\n", members.join(","));
        }
        self.write("passwd", &users);
        self.write("group", &groups);
        self.write("smbpasswd", &passwords);
    }

    fn write_configuration(&self) {
        let text = include_str!("samba/smb.conf")
            .replace("@SETTINGS@", &self.settings)
            .replace("@PORT@", &self.port.to_string())
            .replace("@DIRECTORY@", &self.directory.path().to_string_lossy());
        self.write("smb.conf", &text);
    }

    fn command(&self, program: &str) -> Command {
        let wrappers = match self.has_real_ids {
            true => "libnss_wrapper.so",
            false => "libnss_wrapper.so libuid_wrapper.so",
        };
        let mut command = Command::new(program);
        command.env("LD_PRELOAD", wrappers);
        if let Some(fakeroot) = &self.fakeroot {
            command = fakeroot.command(program, wrappers);
        }
        command.arg("-s").arg(self.file("smb.conf")).arg("-l").arg(self.directory.path());
        command.env("PATH", std::env::var("PATH").unwrap_or_default() + ":/usr/sbin");
        command.env("UID_WRAPPER", "1").env("UID_WRAPPER_ROOT", "1");
        command.env("NSS_WRAPPER_PASSWD", self.file("passwd"));
        command.env("NSS_WRAPPER_GROUP", self.file("group"));
        command.stdin(Stdio::null());
        command
    }

    /// Returns false if the server ends before it listens.
    fn launch(&mut self) -> bool {
        let _ = fs::remove_file(self.file("state/smbd.pid"));
        let output = fs::File::create(self.file("output")).expect("the directory is writable");
        let mut command = self.command("smbd");
        command.args(["--foreground", "--no-process-group"]).process_group(0);
        // smbd ends when this pipe closes, so it does not outlive a test that is killed.
        command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(output);
        self.child = Some(command.spawn().expect(INSTALL));
        let deadline = Instant::now() + START_TIMEOUT;
        while self.child.as_mut().is_some_and(|child| matches!(child.try_wait(), Ok(None))) {
            if TcpStream::connect(("127.0.0.1", self.port)).is_ok() {
                return true;
            }
            assert!(Instant::now() < deadline, "smbd does not listen: {}", self.log());
            std::thread::sleep(Duration::from_millis(20));
        }
        self.child = None;
        false
    }
}

/// Returns a port below those that the kernel assigns, so that no other test's socket gets it.
fn free_port() -> u16 {
    static CALLS: AtomicU32 = AtomicU32::new(0);
    // Processes that run at the same time start far apart.
    let first = std::process::id() % 4_000 * 997;
    let next = |_| 16_000 + ((first + CALLS.fetch_add(1, Ordering::Relaxed)) % 4_000) as u16;
    (0..4_000)
        .map(next)
        .find(|port| TcpListener::bind(("127.0.0.1", *port)).is_ok())
        .expect("a free port")
}

impl Drop for Samba {
    fn drop(&mut self) {
        self.kill();
    }
}
