//! Virus scanning: the operator's commands, and the loop that scans the replicated queue.
//!
//! The binary installs a [`Scanner`]. While scanning is on, each node checks its scanner, claims
//! queued versions, and commits their verdicts. While it is off, the loop waits for a topic.
//! The gate, not this module, decides what a verdict means for a download.

mod fake;
mod health;
mod scanner;
mod worker;

use std::sync::atomic::{AtomicU64, Ordering};

use node_base::{Duration, JobId, NodeId, Timestamp};
use raft_meta::command::antivirus::{DisableScanner, EnableScanner, ReportScanner, StartScan};
use raft_meta::field;
use raft_meta::query::antivirus;
use raft_meta::query::topic::Topic;
use raft_meta::table::antivirus::{ScannerReport, ScannerSettings};
use tokio::sync::SetOnce;

pub use self::fake::FakeScanner;
pub use self::scanner::{OpenScanner, ScanError, ScanInput, ScanOutcome, Scanner, Signatures};
use crate::call::Ops;
use crate::error::OpError;

/// The pause after the metadata could not be read or changed.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// The age at which ClamAV itself warns about its signatures.
const SIGNATURES_AGE_MAX: Duration = Duration::from_secs(7 * 24 * 3_600);
/// Counting the queue reads its rows, so the count stops here.
pub const QUEUED_MAX: u64 = 100_000;

/// Whether a working scanner has old signatures, or none with a date.
pub fn is_outdated(report: &ScannerReport, now: Timestamp) -> bool {
    report.error.is_none() && report.built_at.is_none_or(|at| now.since(at) > SIGNATURES_AGE_MAX)
}

/// The state of scanning in the cluster.
#[derive(Debug, Clone)]
pub struct ScannerStatus {
    /// `None` while scanning is off.
    pub settings: Option<ScannerSettings>,
    /// What each node last saw of its scanner.
    pub reports: Vec<(NodeId, ScannerReport)>,
    /// Versions without a verdict yet, up to [`QUEUED_MAX`].
    pub queued: u64,
    /// Whether a job is queueing existing files.
    pub is_scanning_existing: bool,
}

/// What this node has scanned since it started.
#[derive(Debug, Default)]
pub struct ScanCounters {
    pub clean: AtomicU64,
    pub infected: AtomicU64,
    pub too_large: AtomicU64,
    pub encrypted: AtomicU64,
    pub unsupported: AtomicU64,
    /// Attempts, of which one file may have several.
    pub failed: AtomicU64,
    /// Content that was passed to the scanner.
    pub bytes: AtomicU64,
}

impl ScanCounters {
    /// Returns the number of scans with each result.
    pub fn by_result(&self) -> [(&'static str, u64); 6] {
        let counters = [
            ("clean", &self.clean),
            ("infected", &self.infected),
            ("too_large", &self.too_large),
            ("encrypted", &self.encrypted),
            ("unsupported", &self.unsupported),
            ("failed", &self.failed),
        ];
        counters.map(|(name, counter)| (name, counter.load(Ordering::Relaxed)))
    }
}

#[derive(Default)]
struct Installed(SetOnce<OpenScanner>);

/// The operations of virus scanning. Those that change something are the operator's.
#[derive(Clone, Copy)]
pub struct AntivirusOps<'a> {
    ops: &'a Ops,
}

impl Ops {
    pub fn antivirus(&self) -> AntivirusOps<'_> {
        AntivirusOps { ops: self }
    }
}

impl<'a> AntivirusOps<'a> {
    /// Lets this node scan. Only the first call has an effect.
    pub fn install(self, open: OpenScanner) {
        drop(self.ops.state::<Installed>().0.set(open));
    }

    /// Turns scanning on, or changes its settings. Turning it on also queues all existing files.
    ///
    /// # Errors
    /// If this node cannot use the scanner, or the command is not committed.
    pub async fn enable(
        self,
        address: String,
        timeout: Duration,
        rescan_after: Duration,
    ) -> Result<(), OpError> {
        let open = self.ops.state::<Installed>().0.get().ok_or_else(OpError::unavailable)?;
        let report = health::check(self.ops, &*open(&address, timeout), timeout).await;
        if let Some(error) = &report.error {
            return Err(field::rule("clamd", error).into());
        }
        let settings = ScannerSettings { address, timeout, rescan_after };
        self.ops.propose_as_node(EnableScanner { settings }).await?;
        self.ops.propose_as_node(ReportScanner { report }).await
    }

    /// Turns scanning off. Infected content stays withheld.
    ///
    /// # Errors
    /// If the command is not committed.
    pub async fn disable(self) -> Result<(), OpError> {
        self.ops.propose_as_node(DisableScanner {}).await
    }

    /// Starts the job that queues versions without a verdict. With `again`, it also queues those
    /// that are clean or were not scanned.
    ///
    /// # Errors
    /// If scanning is off, or the command is not committed.
    pub async fn scan_existing(self, again: bool) -> Result<JobId, OpError> {
        self.ops.propose_as_node(StartScan { again }).await
    }

    /// Returns the state as far as this node has applied the log.
    ///
    /// # Errors
    /// If the metadata cannot be read.
    pub async fn local_status(self) -> Result<ScannerStatus, OpError> {
        self.ops.read_local(read_status).await
    }

    /// Returns the state after every acknowledged write.
    ///
    /// # Errors
    /// If the cluster has no quorum, or the metadata cannot be read.
    pub async fn status(self) -> Result<ScannerStatus, OpError> {
        self.ops.read_linearizable(read_status).await
    }

    pub fn counters(self) -> &'a ScanCounters {
        self.ops.state()
    }
}

fn read_status(tables: &dyn raft_meta::Reader) -> Result<ScannerStatus, raft_meta::TableError> {
    Ok(ScannerStatus {
        settings: antivirus::settings(tables)?,
        reports: antivirus::reports(tables)?,
        queued: antivirus::queued(tables, None, QUEUED_MAX)?,
        is_scanning_existing: antivirus::is_scanning_existing(tables)?,
    })
}

/// Scans while scanning is on, and starts over whenever its settings change.
pub(crate) async fn run(ops: Ops) {
    let open = ops.state::<Installed>().0.wait().await;
    let mut settings = None;
    loop {
        let scanning = async {
            match &settings {
                Some(settings) => Box::pin(worker::run(&ops, open, settings)).await,
                None => std::future::pending().await,
            }
        };
        settings = tokio::select! {
            biased;
            changed = changed_settings(&ops, settings.as_ref()) => changed,
            () = scanning => return,
        };
    }
}

/// Returns the settings as soon as they differ from `known`.
async fn changed_settings(ops: &Ops, known: Option<&ScannerSettings>) -> Option<ScannerSettings> {
    loop {
        let applied = ops.raft.applied();
        match ops.read_local(antivirus::settings).await {
            Ok(settings) if settings.as_ref() != known => return settings,
            Ok(_) => _ = ops.raft.watch(applied, vec![Topic::Scanner]).woken().await,
            Err(_) => ops.world.sleep(RETRY_PAUSE).await,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Duration, SIGNATURES_AGE_MAX, ScannerReport, Timestamp, is_outdated};

    #[test]
    fn signatures_are_outdated_after_a_week_or_without_a_date() {
        let built = Timestamp::from_millis(1_000_000);
        let check = |error: Option<&str>, built_at, now, expected| {
            let report = ScannerReport { error: error.map(str::to_owned), signatures: 1, built_at };
            assert_eq!(is_outdated(&report, now), expected, "{report:?} at {now}");
        };
        let limit = built.after(SIGNATURES_AGE_MAX);
        check(None, Some(built), Timestamp::from_millis(0), false);
        check(None, Some(built), limit, false);
        check(None, Some(built), limit.after(Duration::from_secs(1)), true);
        check(None, None, built, true);
        check(Some("down"), None, built, false);
    }
}
