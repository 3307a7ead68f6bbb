//! The CPU time and memory of running processes, read from `/proc`.

use std::ffi::{c_int, c_long};
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use crate::failure::Failure;
use crate::project::run;

use super::row::Figure;

/// Linux reports CPU time in hundredths of a second, on every machine.
const TICKS_PER_SECOND: f64 = 100.0;
/// Servers are idle when they use less than a tenth of a core for this long.
const IDLE_WINDOW: Duration = Duration::from_millis(400);
/// How long a measurement waits for the background work of the previous one.
const IDLE_TIMEOUT: Duration = Duration::from_secs(15);
const SAMPLE_INTERVAL: Duration = Duration::from_millis(10);

/// The field of `/proc/PID/status` with the current resident memory.
pub(super) const RESIDENT: &str = "VmRSS:";
/// The field with the most resident memory since the process started.
pub(super) const RESIDENT_PEAK: &str = "VmHWM:";
/// The field with the resident memory that no file backs, which the kernel cannot drop.
pub(super) const ANONYMOUS: &str = "RssAnon:";

/// The field of `/proc/PID/smaps_rollup` that divides each shared page among its processes.
pub(super) const PROPORTIONAL: &str = "Pss:";

/// What a process and its finished children have used since its start.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Usage {
    pub(super) cpu_seconds: f64,
    pub(super) written_bytes: u64,
}

fn read(pid: u32, name: &str) -> Result<String, Failure> {
    let path = format!("/proc/{pid}/{name}");
    fs::read_to_string(&path).map_err(Failure::io(path))
}

pub(super) fn usage(pid: u32) -> Result<Usage, Failure> {
    let (stat, io) = (read(pid, "stat")?, read(pid, "io")?);
    parse_usage(&stat, &io).ok_or_else(|| Failure::Output {
        from: format!("/proc/{pid}"),
        wanted: "CPU time and bytes written",
        got: stat + &io,
    })
}

/// Returns a field of `/proc/PID/stat` by its number in proc(5).
fn stat_field(stat: &str, number: usize) -> Option<f64> {
    // The second field is the program's name in parentheses, which may have anything in it.
    stat.rsplit_once(')')?.1.split_whitespace().nth(number - 3)?.parse().ok()
}

fn parse_usage(stat: &str, io: &str) -> Option<Usage> {
    let ticks = |number| stat_field(stat, number);
    let written = io.lines().find_map(|line| line.strip_prefix("write_bytes: "))?;
    Some(Usage {
        cpu_seconds: (ticks(14)? + ticks(15)? + ticks(16)? + ticks(17)?) / TICKS_PER_SECOND,
        written_bytes: written.parse().ok()?,
    })
}

pub(crate) fn cpu_seconds(pids: &[u32]) -> Result<f64, Failure> {
    pids.iter().map(|pid| usage(*pid).map(|usage| usage.cpu_seconds)).sum()
}

/// Returns a process's exact CPU time, including that of threads that have ended.
#[allow(unsafe_code, reason = "/proc has this sum only in ticks, which are longer than one edit")]
pub(super) fn cpu_time(pid: u32) -> Result<Duration, Failure> {
    unsafe extern "C" {
        fn clock_gettime(clock: c_int, time: *mut [c_long; 2]) -> c_int;
    }
    // The id that `clock_getcpuclockid` returns on Linux. Not every Unix has that function.
    let (clock, mut time) = (((!pid << 3) | 2) as c_int, [0; 2]);
    // SAFETY: `time` has the layout of a `timespec`, and the call writes nothing else.
    if unsafe { clock_gettime(clock, &raw mut time) } != 0 {
        return Err(Failure::io(format!("CPU time of {pid}"))(std::io::Error::last_os_error()));
    }
    Ok(Duration::new(time[0] as u64, time[1] as u32))
}

/// Returns the CPU time of a process and of all its descendants, whether they have ended or not.
pub(super) fn family_seconds(pid: u32) -> Result<f64, Failure> {
    let entries = fs::read_dir("/proc").map_err(Failure::io("/proc"))?.flatten();
    let pids = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    let describe = |pid: u32| {
        let stat = read(pid, "stat").ok()?;
        let field = |number| stat_field(&stat, number);
        Some((pid, field(4)? as u32, (field(16)? + field(17)?) / TICKS_PER_SECOND))
    };
    let all: Vec<(u32, u32, f64)> = pids.filter_map(describe).collect();
    let (mut seconds, mut parents) = (cpu_time(pid)?.as_secs_f64(), vec![pid]);
    while let Some(current) = parents.pop() {
        for &(pid, parent, ended_children) in &all {
            if pid == current {
                seconds += ended_children;
            } else if parent == current {
                // A child that has just ended is in its parent's sum next time.
                seconds += cpu_time(pid).unwrap_or_default().as_secs_f64();
                parents.push(pid);
            }
        }
    }
    Ok(seconds)
}

/// Returns the exact CPU time of the programs that this process has run to their end.
#[allow(unsafe_code, reason = "/proc has this sum only in ticks, which are longer than a command")]
pub(super) fn ended_children_seconds() -> Result<f64, Failure> {
    unsafe extern "C" {
        fn getrusage(who: c_int, usage: *mut [c_long; 18]) -> c_int;
    }
    const CHILDREN: c_int = -1;
    let mut usage = [0; 18];
    // SAFETY: `usage` has the layout of a `rusage`, and the call writes nothing else.
    if unsafe { getrusage(CHILDREN, &raw mut usage) } != 0 {
        return Err(Failure::io("CPU time of programs")(std::io::Error::last_os_error()));
    }
    // It starts with the user time and the system time, each in seconds and microseconds.
    Ok((usage[0] + usage[2]) as f64 + (usage[1] + usage[3]) as f64 / 1e6)
}

/// Returns the disk space of a process's open files that have no name, which `du` cannot see.
pub(super) fn unlinked_bytes(pid: u32) -> Result<u64, Failure> {
    let path = format!("/proc/{pid}/fd");
    let descriptors = fs::read_dir(&path).map_err(Failure::io(path))?;
    let files = descriptors.filter_map(|entry| fs::metadata(entry.ok()?.path()).ok());
    Ok(files.filter(|it| it.is_file() && it.nlink() == 0).map(|it| it.blocks() * 512).sum())
}

/// Returns the sum of a memory field over the processes, in bytes.
pub(super) fn memory(pids: &[u32], field: &'static str) -> Result<u64, Failure> {
    let file = if field == PROPORTIONAL { "smaps_rollup" } else { "status" };
    let mut total = 0;
    for pid in pids {
        let status = read(*pid, file)?;
        let line = status.lines().find_map(|line| line.strip_prefix(field));
        let kib = line.and_then(|line| line.trim().strip_suffix(" kB")?.parse::<u64>().ok());
        let Some(kib) = kib else {
            let from = format!("/proc/{pid}/{file}");
            return Err(Failure::Output { from, wanted: field, got: status });
        };
        total += kib << 10;
    }
    Ok(total)
}

/// Runs `work`, and returns its result with the largest sample of [`memory`] taken meanwhile.
pub(super) fn sample_memory<T>(
    pids: &[u32],
    field: &'static str,
    work: impl FnOnce() -> T,
) -> (T, Figure) {
    // The kernel walks all pages for the proportional size, which would slow the process.
    let interval = if field == PROPORTIONAL { SAMPLE_INTERVAL * 20 } else { SAMPLE_INTERVAL };
    let is_done = AtomicBool::new(false);
    std::thread::scope(|scope| {
        let sampler = scope.spawn(|| {
            let mut peak = None;
            loop {
                // A process that has exited has no memory to report.
                peak = memory(pids, field).ok().max(peak);
                if is_done.load(Ordering::Relaxed) {
                    return peak;
                }
                std::thread::sleep(interval);
            }
        });
        let result = work();
        is_done.store(true, Ordering::Relaxed);
        let peak = sampler.join().expect("the sampler ignores errors");
        (result, peak.map_or(Figure::Unknown, Figure::Bytes))
    })
}

/// Waits for background work such as indexing to end, but no longer than `timeout`.
pub(super) fn wait_until_idle(servers: &[u32], timeout: Duration) -> Result<(), Failure> {
    let start = Instant::now();
    while start.elapsed() < timeout {
        let before = cpu_seconds(servers)?;
        std::thread::sleep(IDLE_WINDOW);
        if cpu_seconds(servers)? - before < IDLE_WINDOW.as_secs_f64() / 10.0 {
            return Ok(());
        }
    }
    println!("the servers are still busy after {} s; measuring anyway", timeout.as_secs());
    Ok(())
}

/// Runs `work` once the servers and the disk are idle, and prints the CPU time of both sides.
pub(super) fn observe<T>(
    label: &str,
    servers: &[u32],
    work: impl FnOnce() -> Result<T, Failure>,
) -> Result<T, Failure> {
    observe_cpu(label, servers, work).map(|(result, _)| result)
}

/// Like [`observe`], and also returns the servers' CPU time.
pub(super) fn observe_cpu<T>(
    label: &str,
    servers: &[u32],
    work: impl FnOnce() -> Result<T, Failure>,
) -> Result<(T, Figure), Failure> {
    wait_until_idle(servers, IDLE_TIMEOUT)?;
    run(&mut Command::new("sync"))?;
    let client = [std::process::id()];
    let before = (cpu_seconds(servers)?, cpu_seconds(&client)?);
    let start = Instant::now();
    let result = work()?;
    let servers = cpu_seconds(servers)? - before.0;
    println!(
        "{label}: {:.2} s; CPU: servers {servers:.2} s, client {:.2} s",
        start.elapsed().as_secs_f64(),
        cpu_seconds(&client)? - before.1,
    );
    Ok((result, Figure::Seconds(servers)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_usage_of_a_process_is_read() {
        let stat = "7 (a) b) S 1 7 7 0 -1 4194560 100 0 0 0 150 50 75 25 20 0 9 0 33 0 0";
        let io = "rchar: 9\nwrite_bytes: 8192\ncancelled_write_bytes: 0\n";
        assert_eq!(parse_usage(stat, io), Some(Usage { cpu_seconds: 3.0, written_bytes: 8_192 }));
        assert!(usage(std::process::id()).is_ok());
        assert!(cpu_time(std::process::id()).is_ok() && cpu_time(1 << 23).is_err());
        let sampled = sample_memory(&[std::process::id()], RESIDENT, || 7);
        assert!(matches!(sampled, (7, Figure::Bytes(1..))));
    }

    #[test]
    fn the_time_of_a_family_includes_a_running_child() {
        use std::io::{BufRead, BufReader};
        use std::process::Stdio;

        // The inner shell works more than the outer one, prints its id, and ends with its input.
        let inner = "i=0; while [ $i -lt 10000 ]; do i=$((i + 1)); done; echo $$; read line";
        let mut shell = Command::new("sh");
        shell.args(["-c", r#"sh -c "$0"; true"#, inner]);
        let mut parent = shell.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let child = BufReader::new(parent.stdout.take().unwrap()).lines().next().unwrap().unwrap();
        let of_child = cpu_time(child.parse().unwrap()).unwrap().as_secs_f64();
        assert!(family_seconds(parent.id()).unwrap() > of_child);
        let before = ended_children_seconds().unwrap();
        parent.wait().unwrap();
        assert!(ended_children_seconds().unwrap() > before);
    }
}
