//! Measures what one step costs: memory, CPU time, disk space and the other user's waiting.

use std::collections::BTreeMap;
use std::fmt;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use super::super::super::process::{self, ANONYMOUS};
use super::super::super::row::Figure;
use super::workload::{OtherUser, Requests};

const SAMPLE_INTERVAL: Duration = Duration::from_millis(50);
/// Reading the size of every file costs more, so only one in this many samples does.
const SAMPLES_PER_DISK_SAMPLE: u32 = 40;

/// The running processes by their ids, each with its name.
#[derive(Clone, Default)]
pub(super) struct Watched(Arc<Mutex<BTreeMap<u32, String>>>);

impl Watched {
    pub(super) fn lock(&self) -> MutexGuard<'_, BTreeMap<u32, String>> {
        self.0.lock().expect("nothing panics with the lock")
    }
}

#[derive(Default, Debug)]
pub(super) struct Cost {
    /// The most anonymous memory of one process.
    pub(super) memory: u64,
    largest_process: String,
    cpu_seconds: f64,
    /// The most disk space of all data directories and the backup together.
    pub(super) disk: u64,
    /// The most disk space of one of them.
    pub(super) folder_disk: u64,
    pub(super) requests: Requests,
}

pub(super) struct Step {
    pub(super) name: &'static str,
    /// `None` if the step failed.
    pub(super) took: Option<Duration>,
    pub(super) cost: Cost,
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Cost { largest_process, cpu_seconds, requests, .. } = &self.cost;
        let [memory, disk, folder_disk] =
            [self.cost.memory, self.cost.disk, self.cost.folder_disk].map(Figure::Bytes);
        let took = self.took.map_or("FAILED".to_owned(), |it| format!("{:.2} s", it.as_secs_f64()));
        write!(f, "{}: {took}; CPU {cpu_seconds:.1} s; ", self.name)?;
        write!(f, "memory {memory} ({largest_process}); disk {disk}, largest {folder_disk}")?;
        let Requests { count, failures, slowest, slowest_was: (kind, at), .. } = requests;
        if *count > 0 {
            write!(f, "; user: {failures} of {count} failed")?;
        }
        if !slowest.is_zero() {
            write!(f, ", slowest {slowest:.1?} ({kind} after {at:.1?})")?;
        }
        if let Some(failover) = requests.failover {
            write!(f, ", failover {failover:.1?} with {} errors", requests.failover_failures)?;
        }
        Ok(())
    }
}

/// Runs `work` beside the user, and returns when it ended. `home` holds all data directories.
pub(super) fn observe<T>(
    (watched, home): (&Watched, &Path),
    (user, is_failover): (Option<&mut OtherUser>, bool),
    work: impl FnOnce() -> T,
) -> (T, Instant, Cost) {
    let is_done = &AtomicBool::new(false);
    std::thread::scope(|scope| {
        let sampler = scope.spawn(|| sample_until(is_done, watched, home));
        let user = user.map(|user| scope.spawn(move || user.work_until(is_done, is_failover)));
        let (result, end) = (work(), Instant::now());
        is_done.store(true, Ordering::Relaxed);
        sampler.thread().unpark();
        user.iter().for_each(|user| user.thread().unpark());
        let mut cost = sampler.join().expect("the sampler ignores errors");
        if let Some(user) = user {
            cost.requests = user.join().expect("the user counts errors");
        }
        (result, end, cost)
    })
}

fn sample_until(is_done: &AtomicBool, watched: &Watched, home: &Path) -> Cost {
    let mut cost = Cost::default();
    let mut cpu_ranges = BTreeMap::<u32, (f64, f64)>::new();
    for sample in 0_u32.. {
        let is_last = is_done.load(Ordering::Relaxed);
        let processes = watched.lock().clone();
        // A process that has exited has nothing to report.
        for (pid, name) in &processes {
            let memory = process::memory(&[*pid], ANONYMOUS).unwrap_or_default();
            if memory > cost.memory {
                (cost.memory, cost.largest_process) = (memory, name.clone());
            }
            if let Ok(now) = process::cpu_time(*pid).map(|time| time.as_secs_f64()) {
                cpu_ranges.entry(*pid).or_insert((now, now)).1 = now;
            }
        }
        if is_last || sample.is_multiple_of(SAMPLES_PER_DISK_SAMPLE) {
            let folders: Vec<u64> = entries(home).map(|entry| bytes_below(&entry)).collect();
            let unlinked = processes.keys().filter_map(|pid| process::unlinked_bytes(*pid).ok());
            cost.disk = cost.disk.max(folders.iter().copied().chain(unlinked).sum());
            cost.folder_disk = folders.into_iter().fold(cost.folder_disk, u64::max);
        }
        if is_last {
            break;
        }
        std::thread::park_timeout(SAMPLE_INTERVAL);
    }
    cost.cpu_seconds = cpu_ranges.values().fold(0.0, |sum, (first, last)| sum + last - first);
    cost
}

fn entries(folder: &Path) -> impl Iterator<Item = fs::DirEntry> + use<> {
    fs::read_dir(folder).into_iter().flatten().flatten()
}

/// Unlike `du`, this does not fail when a running node deletes a file.
fn bytes_below(entry: &fs::DirEntry) -> u64 {
    match entry.metadata() {
        Ok(found) if found.is_dir() => entries(&entry.path()).map(|it| bytes_below(&it)).sum(),
        Ok(found) => found.blocks() * 512,
        Err(_) => 0,
    }
}
