//! Metrics that only the binary can supply: the process's resource use and the last backup.

use std::path::Path;

use node_assembly::{Node, ProcessStats};
use node_world::World;

use crate::input::read_text;

/// The file in which releases up to 0.2.0 kept the Unix time of the last backup. It counts until
/// the next backup.
const LAST_BACKUP: &str = "last-backup";
/// The unit of the CPU times in `/proc`: Linux fixes `USER_HZ` at 100.
const TICKS_PER_SECOND: f64 = 100.0;

/// Connects both sources to the node's metrics.
pub(crate) fn attach(world: &World, node: &Node, data_dir: &Path) {
    let started = world.wall().millis() / 1_000;
    node.metrics().set_process_source(move || process_stats(started));
    let text = read_text(&data_dir.join(LAST_BACKUP)).unwrap_or_default();
    if let Ok(seconds) = text.trim().parse() {
        node.metrics().last_backup_at.set(seconds);
    }
}

/// Reads the process's figures from `/proc/self`; see proc_pid_stat(5) and proc_pid_status(5).
fn process_stats(start_time_seconds: i64) -> Option<ProcessStats> {
    let stat = read_text(Path::new("/proc/self/stat")).ok()?;
    let status = read_text(Path::new("/proc/self/status")).ok()?;
    // The command name may contain spaces. utime and stime are the 12th and 13th field after it.
    let times = stat.rsplit_once(')')?.1.split_whitespace().skip(11).take(2);
    let ticks = times.map(|ticks| ticks.parse::<f64>().ok()).sum::<Option<f64>>()?;
    let field = |name: &str| -> Option<u64> {
        let line = status.lines().find_map(|line| line.strip_prefix(name))?;
        line.split_whitespace().next()?.parse().ok()
    };
    #[allow(clippy::disallowed_methods, reason = "/proc is not a drive")]
    let open_fds = std::fs::read_dir("/proc/self/fd").ok()?.count() as u64;
    Some(ProcessStats {
        cpu_seconds: ticks / TICKS_PER_SECOND,
        resident_bytes: field("VmRSS:")? << 10,
        virtual_bytes: field("VmSize:")? << 10,
        threads: field("Threads:")?,
        open_fds,
        max_fds: rustix::process::getrlimit(rustix::process::Resource::Nofile).current,
        start_time_seconds,
    })
}

#[cfg(test)]
mod tests {
    use super::process_stats;

    #[test]
    fn the_process_reports_its_own_resources() {
        let stats = process_stats(7).expect("Linux has /proc");
        assert!(stats.resident_bytes > 1 << 20 && stats.resident_bytes <= stats.virtual_bytes);
        assert!(stats.threads >= 1 && stats.open_fds >= 3, "{stats:?}");
    }
}
