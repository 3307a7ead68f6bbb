//! Confines another program: no network, no files but its own, and limited resources.
//!
//! The node starts a worker with [`COMMAND_VARIABLE`] set. That process restricts itself with
//! Landlock and seccomp, which need no privileges or namespaces, and then becomes the program.

use std::convert::Infallible;
use std::error::Error;
use std::io::{self, Write};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use landlock::{
    ABI, Access, AccessFs, CompatLevel, Compatible, Ruleset, RulesetAttr, RulesetCreatedAttr,
    Scope, path_beneath_rules,
};
use rustix::process::{self, Pid, Resource, Rlimit, Signal};
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter,
    SeccompRule,
};

use crate::pool::Extractor;
use crate::scratch::check_space;

/// Holds the program and its arguments, one per line. It may write to the working directory.
const COMMAND_VARIABLE: &str = "SCAIDRIVE_SANDBOX_COMMAND";
/// Holds the directory in which the program is installed, or its only file.
const INSTALLATION_VARIABLE: &str = "SCAIDRIVE_SANDBOX_INSTALLATION";
/// Starts the error output if the program was not run.
pub(crate) const FAILURE: &str = "cannot start in a sandbox";

const LIMITS: [(Resource, u64); 4] = [
    (Resource::Cpu, 60),
    (Resource::Data, 2 << 30),
    (Resource::Fsize, 512 << 20),
    (Resource::Core, 0),
];
/// How often free space is checked while a program runs.
const SPACE_CHECK_EVERY: Duration = Duration::from_millis(50);
const NICE: i32 = 5;
/// Libraries, fonts, and the parts of LibreOffice that distributions move elsewhere.
///
/// LibreOffice ignores `HOME` unless it finds its account. It needs that directory for generated
/// code under the `MemoryDenyWriteExecute` of the systemd unit.
const READABLE: &str = "/lib /lib64 /usr/lib /usr/lib64 /usr/share /usr/local/share/fonts \
    /etc/ld.so.cache /etc/fonts /etc/libreoffice /var/cache/fontconfig /var/lib/libreoffice \
    /var/spool/libreoffice /dev/urandom /etc/passwd";

/// Runs a command in `directory`, where the file `errors` takes its error output. Dropping the
/// future ends all of its processes.
#[expect(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "conversions exist only outside the simulator"
)]
pub(crate) async fn run(
    extractor: &Extractor,
    directory: &Path,
    installation: &Path,
    command: String,
) -> io::Result<ExitStatus> {
    let (worker, args) = extractor.launcher();
    let mut child = tokio::process::Command::new(worker)
        .args(args)
        .env_clear()
        .env(COMMAND_VARIABLE, command)
        .env(INSTALLATION_VARIABLE, installation)
        .envs([("HOME", directory), ("TMPDIR", directory)])
        // Each thread's stack counts against the memory limit.
        .envs([("LANG", "C.UTF-8"), ("MAX_CONCURRENCY", "2")])
        .current_dir(directory)
        .process_group(0)
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(std::fs::File::create(directory.join("errors"))?)
        .spawn()?;
    let _group = child.id().and_then(|id| Pid::from_raw(id.try_into().ok()?)).map(ProcessGroup);
    loop {
        check_space(directory, 0)?;
        if let Ok(status) = tokio::time::timeout(SPACE_CHECK_EVERY, child.wait()).await {
            return status;
        }
    }
}

/// Kills its processes when it is dropped.
struct ProcessGroup(Pid);

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        let _ = process::kill_process_group(self.0, Signal::KILL);
    }
}

/// Becomes the confined program if this process was started for that, and otherwise returns.
pub(crate) fn exec_if_requested() -> io::Result<()> {
    let Ok(command) = std::env::var(COMMAND_VARIABLE) else { return Ok(()) };
    let Err(error) = exec(&command);
    writeln!(io::stderr(), "{FAILURE}, which needs Landlock and seccomp: {error}")?;
    std::process::exit(1)
}

#[expect(clippy::disallowed_methods, clippy::disallowed_types, reason = "a worker has no World")]
fn exec(command: &str) -> Result<Infallible, Box<dyn Error>> {
    let _ = std::fs::write("/proc/self/oom_score_adj", "1000");
    let _ = process::setpriority_process(None, NICE);
    process::set_parent_process_death_signal(Some(Signal::KILL))?;
    for (resource, value) in LIMITS {
        let value = Some(process::getrlimit(resource).maximum.map_or(value, |it| it.min(value)));
        process::setrlimit(resource, Rlimit { current: value, maximum: value })?;
    }
    restrict_files(Path::new(&std::env::var(INSTALLATION_VARIABLE)?))?;
    restrict_calls()?;
    let mut words = command.lines();
    Err(std::process::Command::new(words.next().unwrap_or_default()).args(words).exec().into())
}

fn restrict_files(installation: &Path) -> Result<(), Box<dyn Error>> {
    let readable = READABLE.split(' ').map(Path::new).chain([installation]);
    // No links or pipes: the node reads the result from this directory.
    let own = landlock::make_bitflags!(AccessFs::{
        ReadFile | ReadDir | WriteFile | Truncate | MakeReg | MakeDir | RemoveFile | RemoveDir
            | Refer
    });
    Ruleset::default()
        .set_compatibility(CompatLevel::HardRequirement)
        .handle_access(AccessFs::from_all(ABI::V1))?
        .set_compatibility(CompatLevel::BestEffort)
        .handle_access(AccessFs::from_all(ABI::V6))?
        .scope(Scope::from_all(ABI::V6))?
        .create()?
        .add_rules(path_beneath_rules(readable, AccessFs::from_read(ABI::V6)))?
        .add_rules(path_beneath_rules([".", "/dev/null"], own))?
        .restrict_self()?;
    Ok(())
}

fn restrict_calls() -> Result<(), Box<dyn Error>> {
    let argument = |index, operator, value: i32| {
        let value = value.unsigned_abs().into();
        SeccompRule::new(vec![SeccompCondition::new(
            index,
            SeccompCmpArgLen::Dword,
            operator,
            value,
        )?])
    };
    // Only local stream sockets can be created, and they reach nothing without `connect`. The
    // types of datagram and raw sockets share one bit.
    let other_sockets = vec![
        argument(0, SeccompCmpOp::Ne, libc::AF_UNIX)?,
        argument(1, SeccompCmpOp::MaskedEq(libc::SOCK_DGRAM as u64), libc::SOCK_DGRAM)?,
    ];
    let refused = vec![
        (libc::SYS_socket, other_sockets.clone()),
        (libc::SYS_socketpair, other_sockets),
        (libc::SYS_connect, vec![]),
        (libc::SYS_io_uring_setup, vec![]),
        // Landlock covers this only from Linux 6.2.
        (libc::SYS_truncate, vec![]),
        // No process leaves the group that the node kills.
        (libc::SYS_setsid, vec![]),
        (libc::SYS_setpgid, vec![]),
    ];
    // LibreOffice refuses to start unless it can listen for other instances, so these calls
    // succeed without effect.
    let ignored = vec![(libc::SYS_bind, vec![]), (libc::SYS_listen, vec![])];
    for (calls, error) in [(refused, libc::EACCES), (ignored, 0)] {
        // The x32 interface has the same calls under numbers with this bit.
        let calls = calls
            .into_iter()
            .flat_map(|(call, rules)| [(call | 0x4000_0000, rules.clone()), (call, rules)]);
        let action = SeccompAction::Errno(error.unsigned_abs());
        let machine = std::env::consts::ARCH.try_into()?;
        let filter = SeccompFilter::new(calls.collect(), SeccompAction::Allow, action, machine)?;
        seccompiler::apply_filter(&BpfProgram::try_from(filter)?)?;
    }
    Ok(())
}
