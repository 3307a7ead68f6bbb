//! A client for `clamd`, the virus scanner of ClamAV.
//!
//! It sends the commands `VERSION` and `INSTREAM` of clamd(8), each on a connection of its own.
//!
//! Never here: queues, retries, stored verdicts.

mod address;
mod exchange;
mod probe;
mod reply;

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use api_ops::antivirus::{OpenScanner, ScanError, ScanInput, ScanOutcome, Scanner, Signatures};
use futures_util::stream;
use node_base::Duration;
use node_world::{BoxFuture, Instant, World};

use crate::exchange::Exchange;
use crate::reply::Reply;

/// A clean verdict needs a probe of at most this age, because `clamd` may have been restarted with
/// other settings. It is not shorter, because `clamd` logs each probe as a finding.
const PROBE_AGE_MAX: Duration = Duration::from_secs(60);

/// Returns what opens a client for the address in the cluster's settings.
pub fn opener(world: World) -> OpenScanner {
    Arc::new(move |address, timeout| {
        let (world, address) = (world.clone(), address.into());
        Arc::new(Clamd {
            world,
            address,
            timeout,
            probed_at: Arc::default(),
            is_suspect: Arc::default(),
        })
    })
}

#[derive(Clone)]
struct Clamd {
    world: World,
    address: Arc<str>,
    timeout: Duration,
    /// When `clamd` last passed the probe. A failed scan clears it.
    probed_at: Arc<Mutex<Option<Instant>>>,
    /// Whether the last check did not succeed.
    is_suspect: Arc<AtomicBool>,
}

impl Clamd {
    fn probed_at(&self) -> MutexGuard<'_, Option<Instant>> {
        self.probed_at.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn connect(&self) -> Result<Exchange<'_>, ScanError> {
        let connecting = self.world.within(self.timeout, address::connect(&self.address)).await;
        let timed_out = |_| Err(format!("the connection to {} timed out", self.address));
        let socket = connecting.unwrap_or_else(timed_out).map_err(ScanError::Unreachable)?;
        Ok(Exchange { world: &self.world, timeout: self.timeout, socket })
    }

    /// Fails unless `clamd` reports content that exceeds its limits. By default it calls such
    /// content clean.
    async fn probe(&self) -> Result<(), ScanError> {
        let content = stream::iter([Ok(probe::nested_archive().into())]);
        let reply = self.connect().await?.instream(Box::pin(content)).await?;
        let error = match reply {
            Reply::LimitExceeded => {
                *self.probed_at() = Some(self.world.now());
                return Ok(());
            }
            Reply::Clean => {
                "the scanner reports files beyond its limits as clean. Set `AlertExceedsMax yes` \
                 and `ScanArchive yes` in clamd.conf, and restart clamd"
                    .to_owned()
            }
            Reply::StreamTooLong => "StreamMaxLength in clamd.conf is too small".to_owned(),
            other => format!("the scanner gave a harmless test archive the result {other:?}"),
        };
        Err(ScanError::Scanner(error))
    }

    async fn read_signatures(&self) -> Result<Signatures, ScanError> {
        // The caller drops this future if `clamd` hangs, so the flag is reset only by success.
        let has_failed = self.is_suspect.swap(true, Ordering::Relaxed);
        let signatures = self.connect().await?.version().await?;
        if has_failed || self.probed_at().is_none() {
            self.probe().await?;
        }
        self.is_suspect.store(false, Ordering::Relaxed);
        Ok(signatures)
    }

    async fn scan_content(&self, content: ScanInput) -> Result<ScanOutcome, ScanError> {
        Ok(match self.connect().await?.instream(content).await? {
            Reply::Clean => {
                let probed_at = *self.probed_at();
                if probed_at.is_none_or(|at| self.world.now().since(at) > PROBE_AGE_MAX) {
                    self.probe().await?;
                }
                ScanOutcome::Clean
            }
            Reply::Found(signature) => ScanOutcome::Infected(signature),
            Reply::LimitExceeded | Reply::StreamTooLong => ScanOutcome::TooLarge,
            Reply::Encrypted => ScanOutcome::Encrypted,
        })
    }
}

impl Scanner for Clamd {
    fn check(&self) -> BoxFuture<Result<Signatures, String>> {
        let clamd = self.clone();
        Box::pin(async move { clamd.read_signatures().await.map_err(|error| error.to_string()) })
    }

    fn scan(&self, content: ScanInput) -> BoxFuture<Result<ScanOutcome, ScanError>> {
        let clamd = self.clone();
        Box::pin(async move {
            let outcome = clamd.scan_content(content).await;
            if matches!(outcome, Err(ScanError::Unreachable(_) | ScanError::Scanner(_))) {
                *clamd.probed_at() = None;
            }
            outcome
        })
    }
}
