//! A client for `clamd`, the virus scanner of ClamAV.
//!
//! It sends the commands `VERSION` and `INSTREAM` of clamd(8), each on a connection of its own.
//!
//! Never here: queues, retries, stored verdicts.

mod address;
mod exchange;
mod inspect;
mod probe;
mod reply;
mod seven_zip;

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use api_ops::antivirus::{OpenScanner, ScanError, ScanInput, ScanOutcome, Scanner, Signatures};
use futures_util::{TryStreamExt, stream};
use node_base::Duration;
use node_world::{BoxFuture, Instant, World};

use crate::exchange::Exchange;
use crate::inspect::{Findings, Inspector};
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
            probed: Arc::default(),
            is_suspect: Arc::default(),
        })
    })
}

#[derive(Clone, Copy)]
enum Ability {
    /// Debian's `clamd` lacks the library for it.
    OpensRar,
    /// It needs `AlertEncrypted`.
    ReportsEncryption,
    /// It needs the manual's signatures for archives that it does not unpack.
    ReportsUnread,
    /// It opens RAR, or has the signature for it.
    OpensOrReportsRar,
}

/// What `clamd` has shown since it last passed the probe of its limits.
#[derive(Clone, Copy)]
struct Probed {
    at: Instant,
    /// Whether it has each [`Ability`], once that was needed.
    abilities: [Option<bool>; 4],
    /// It scans an entry of this size completely.
    entry_bytes: u64,
}

#[derive(Clone)]
struct Clamd {
    world: World,
    address: Arc<str>,
    timeout: Duration,
    /// A failed scan clears it.
    probed: Arc<Mutex<Option<Probed>>>,
    /// Whether the last check did not succeed.
    is_suspect: Arc<AtomicBool>,
}

impl Clamd {
    fn probed(&self) -> MutexGuard<'_, Option<Probed>> {
        self.probed.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn send(&self, bytes: Vec<u8>) -> Result<Reply, ScanError> {
        self.connect().await?.instream(Box::pin(stream::iter([Ok(bytes.into())]))).await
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
        let error = match self.send(probe::nested_archive()).await? {
            Reply::LimitExceeded => {
                *self.probed() =
                    Some(Probed { at: self.world.now(), abilities: [None; 4], entry_bytes: 0 });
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
        if has_failed || self.probed().is_none() {
            self.probe().await?;
        }
        self.is_suspect.store(false, Ordering::Relaxed);
        Ok(signatures)
    }

    async fn scan_content(&self, content: ScanInput) -> Result<ScanOutcome, ScanError> {
        let inspector = Arc::new(Mutex::new(Inspector::default()));
        let (world, shared) = (self.world.clone(), Arc::clone(&inspector));
        let content = content.and_then(move |piece| {
            let (world, inspector) = (world.clone(), Arc::clone(&shared));
            let read = move || {
                inspector.lock().unwrap_or_else(PoisonError::into_inner).read(&piece);
                piece
            };
            async move { Ok(world.blocking(read).await) }
        });
        Ok(match self.connect().await?.instream(Box::pin(content)).await? {
            Reply::Clean => {
                let probed = *self.probed();
                if probed.is_none_or(|it| self.world.now().since(it.at) > PROBE_AGE_MAX) {
                    self.probe().await?;
                }
                let findings = inspector.lock().unwrap_or_else(PoisonError::into_inner).finish();
                self.judge(findings).await?
            }
            Reply::Found(signature) => ScanOutcome::Infected(signature),
            Reply::LimitExceeded | Reply::StreamTooLong => ScanOutcome::TooLarge,
            Reply::Encrypted => ScanOutcome::Encrypted,
            Reply::Unread => ScanOutcome::Unsupported,
        })
    }

    /// Returns the outcome for content in which `clamd` has found nothing.
    async fn judge(&self, findings: Findings) -> Result<ScanOutcome, ScanError> {
        Ok(if findings.has_encrypted {
            ScanOutcome::Encrypted
        } else if findings.has_unsupported
            || (findings.has_rar && !self.has(Ability::OpensRar).await?)
            || ((findings.has_rar || findings.may_be_encrypted)
                && !self.has(Ability::ReportsEncryption).await?)
            || (findings.has_opaque && !self.reports_skipped_parts().await?)
        {
            ScanOutcome::Unsupported
        } else if findings.is_too_large || !self.scans_entry(findings.entry_bytes_max).await? {
            ScanOutcome::TooLarge
        } else {
            ScanOutcome::Clean
        })
    }

    /// Returns whether `clamd` says what it skips in an archive that only it can unpack.
    async fn reports_skipped_parts(&self) -> Result<bool, ScanError> {
        Ok(self.has(Ability::ReportsUnread).await? && self.has(Ability::OpensOrReportsRar).await?)
    }

    async fn has(&self, ability: Ability) -> Result<bool, ScanError> {
        let known = self.probed().and_then(|probed| probed.abilities[ability as usize]);
        if let Some(has) = known {
            return Ok(has);
        }
        let sample = match ability {
            Ability::OpensRar | Ability::OpensOrReportsRar => probe::rar_archive(),
            Ability::ReportsEncryption => probe::encrypted_archive(),
            Ability::ReportsUnread => probe::zstandard_file(),
        };
        let has = matches!(
            (ability, self.send(sample).await?),
            (Ability::OpensRar | Ability::OpensOrReportsRar, Reply::LimitExceeded)
                | (Ability::ReportsEncryption, Reply::Encrypted)
                | (Ability::ReportsUnread | Ability::OpensOrReportsRar, Reply::Unread)
        );
        if let Some(probed) = self.probed().as_mut() {
            probed.abilities[ability as usize] = Some(has);
        }
        Ok(has)
    }

    /// No command returns `MaxFileSize`, so this asks about one size.
    async fn scans_entry(&self, bytes: u64) -> Result<bool, ScanError> {
        let known = self.probed().map_or(0, |probed| probed.entry_bytes);
        let fits = bytes <= known || self.send(probe::tar_start(bytes)).await? == Reply::Clean;
        if let (true, Some(probed)) = (fits, self.probed().as_mut()) {
            probed.entry_bytes = probed.entry_bytes.max(bytes);
        }
        Ok(fits)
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
                *clamd.probed() = None;
            }
            outcome
        })
    }
}
