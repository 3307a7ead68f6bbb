//! The resource limits of a worker process, and the CPU time that it has used.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// The unit of the times in `/proc`, which is the same on every Linux platform.
const TICKS_PER_SECOND: u64 = 100;

/// Sets the soft limit, so that the next request can raise it. If the system refuses, the node's
/// own timeout still applies.
pub(crate) fn limit(resource: Resource, value: u64) {
    let maximum = getrlimit(resource).maximum;
    let current = Some(maximum.map_or(value, |maximum| maximum.min(value)));
    let _ = setrlimit(resource, Rlimit { current, maximum });
}

pub(crate) fn cpu_seconds_used() -> Option<u64> {
    sum_times(2)
}

/// Includes the child processes that have ended.
pub(crate) fn cpu_seconds_used_with_children() -> Option<u64> {
    sum_times(4)
}

#[expect(clippy::disallowed_methods, reason = "a worker process has no World")]
fn sum_times(count: usize) -> Option<u64> {
    let stat = std::fs::read_to_string("/proc/self/stat").ok()?;
    // User and system time are the 12th and 13th fields behind the program's name, and those of
    // the children follow; see proc(5).
    let times = stat.rsplit_once(')')?.1.split_whitespace().skip(11).take(count);
    let ticks: Option<u64> = times.map(|field| field.parse::<u64>().ok()).sum();
    Some(ticks?.div_ceil(TICKS_PER_SECOND))
}
