//! Checks this node's scanner, and replicates each change of its state.

use node_base::Duration;
use node_world::Instant;
use raft_meta::command::antivirus::ReportScanner;
use raft_meta::query::antivirus;
use raft_meta::table::antivirus::ScannerReport;
use tokio::sync::watch;

use super::scanner::Scanner;
use crate::call::Ops;
use crate::error::OpError;

/// The pause between checks of a scanner that works, and of one that is down.
const UP_INTERVAL: Duration = Duration::from_secs(5);
const DOWN_INTERVAL: Duration = Duration::from_secs(1);
/// A scanner that is silent for this long is down, even if a scan may take longer.
const CHECK_TIMEOUT_MAX: Duration = Duration::from_secs(15);
/// The metadata stores no longer cause. A report that it shortened would never equal its row.
const ERROR_CHARS_MAX: usize = 400;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    /// No scan starts before the next check has ended.
    Checking,
    Up {
        signatures: u32,
        /// When it passed the check that followed a failure.
        recovered_at: Option<Instant>,
    },
    Down,
}

/// The state of this node's scanner.
pub(super) struct Health(watch::Sender<State>);

/// A scanner that passed its last check.
pub(super) struct Working {
    pub(super) signatures: u32,
    pub(super) recovered_at: Option<Instant>,
}

pub(super) async fn check(ops: &Ops, scanner: &dyn Scanner, timeout: Duration) -> ScannerReport {
    let timeout = timeout.min(CHECK_TIMEOUT_MAX);
    let silent = |_| Err(format!("the scanner did not respond within {} s", timeout.as_secs()));
    match ops.world.within(timeout, scanner.check()).await.unwrap_or_else(silent) {
        Ok(found) => {
            ScannerReport { error: None, signatures: found.version, built_at: found.built_at }
        }
        Err(error) => {
            let printable = error.chars().filter(|it| !it.is_control()).take(ERROR_CHARS_MAX);
            ScannerReport { error: Some(printable.collect()), signatures: 0, built_at: None }
        }
    }
}

impl Health {
    pub(super) fn new() -> Self {
        Self(watch::Sender::new(State::Checking))
    }

    async fn wait_for(&self, condition: fn(&State) -> bool) -> State {
        *self.0.subscribe().wait_for(condition).await.expect("`self` holds the sender")
    }

    pub(super) async fn wait_until_up(&self) {
        self.wait_for(|state| matches!(state, State::Up { .. })).await;
    }

    pub(super) async fn wait_until_down(&self) {
        self.wait_for(|state| *state == State::Down).await;
    }

    /// Waits for a check that a failure has requested. Returns `None` if the scanner is down.
    pub(super) async fn working(&self) -> Option<Working> {
        match self.wait_for(|state| *state != State::Checking).await {
            State::Up { signatures, recovered_at } => Some(Working { signatures, recovered_at }),
            State::Checking | State::Down => None,
        }
    }

    /// Requests a check, after a scan has failed.
    pub(super) fn suspect(&self) {
        self.0.send_if_modified(|state| {
            let is_up = matches!(state, State::Up { .. });
            if is_up {
                *state = State::Checking;
            }
            is_up
        });
    }

    /// Checks the scanner until it is dropped.
    pub(super) async fn run(&self, ops: &Ops, scanner: &dyn Scanner, timeout: Duration) {
        let mut is_first = true;
        loop {
            let report = check(ops, scanner, timeout).await;
            let before = *self.0.borrow();
            let recovered_at = match before {
                State::Up { recovered_at, .. } => recovered_at,
                State::Checking | State::Down => (!is_first).then(|| ops.world.now()),
            };
            is_first = false;
            let (state, interval) = match &report.error {
                None => (State::Up { signatures: report.signatures, recovered_at }, UP_INTERVAL),
                Some(_) => (State::Down, DOWN_INTERVAL),
            };
            match (&report.error, before == State::Down) {
                (Some(error), false) => tracing::warn!(error, "the virus scanner is down"),
                (None, true) => tracing::info!("the virus scanner works again"),
                _ => {}
            }
            self.0.send_replace(state);
            if let Err(error) = publish(ops, report).await {
                tracing::debug!(%error, "cannot commit the state of the virus scanner");
            }
            let requested = self.wait_for(|state| *state == State::Checking);
            let _ = ops.world.within(interval, requested).await;
        }
    }
}

/// Commits the report, unless the metadata has it already.
async fn publish(ops: &Ops, report: ScannerReport) -> Result<(), OpError> {
    let known = ops.read_local(antivirus::reports).await?;
    if known.iter().any(|(node, known)| *node == ops.node && *known == report) {
        return Ok(());
    }
    ops.propose_as_node(ReportScanner { report }).await
}
