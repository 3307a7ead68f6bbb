//! A scanner without I/O, for tests and the simulator.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use futures_util::TryStreamExt;
use node_world::BoxFuture;
use tokio::sync::watch;

use super::scanner::{OpenScanner, ScanError, ScanInput, ScanOutcome, Scanner, Signatures};

const DOWN: &str = "the fake scanner is down";

#[derive(Clone, Copy, Default)]
struct Behaviour {
    is_down: bool,
    is_hung: bool,
    signatures: Signatures,
    bytes_max: Option<u64>,
}

/// Finds [`Self::MARKER`] anywhere in a file. Clones share their state.
#[derive(Clone, Default)]
pub struct FakeScanner {
    behaviour: watch::Sender<Behaviour>,
    scans: Arc<AtomicU64>,
}

impl FakeScanner {
    pub const MARKER: &[u8] = b"FAKE-SCANNER-MARKER";
    pub const SIGNATURE: &str = "Fake.Marker";

    /// Returns this scanner for every address.
    pub fn opener(&self) -> OpenScanner {
        let fake = self.clone();
        Arc::new(move |_, _| Arc::new(fake.clone()))
    }

    pub fn set_down(&self, is_down: bool) {
        self.behaviour.send_modify(|behaviour| behaviour.is_down = is_down);
    }

    /// A hung scanner responds to nothing.
    pub fn set_hung(&self, is_hung: bool) {
        self.behaviour.send_modify(|behaviour| behaviour.is_hung = is_hung);
    }

    pub fn set_signatures(&self, signatures: Signatures) {
        self.behaviour.send_modify(|behaviour| behaviour.signatures = signatures);
    }

    /// Longer content is too large.
    pub fn set_bytes_max(&self, bytes_max: u64) {
        self.behaviour.send_modify(|behaviour| behaviour.bytes_max = Some(bytes_max));
    }

    /// Returns the number of scans that had an outcome.
    pub fn scans(&self) -> u64 {
        self.scans.load(Ordering::Relaxed)
    }

    async fn respond(&self) -> Result<Behaviour, String> {
        let mut changes = self.behaviour.subscribe();
        let awake = changes.wait_for(|behaviour| !behaviour.is_hung).await;
        let behaviour = *awake.expect("`self` holds the sender");
        if behaviour.is_down { Err(DOWN.to_owned()) } else { Ok(behaviour) }
    }
}

impl Scanner for FakeScanner {
    fn check(&self) -> BoxFuture<Result<Signatures, String>> {
        let fake = self.clone();
        Box::pin(async move { Ok(fake.respond().await?.signatures) })
    }

    fn scan(&self, mut content: ScanInput) -> BoxFuture<Result<ScanOutcome, ScanError>> {
        let fake = self.clone();
        Box::pin(async move {
            if fake.behaviour.borrow().is_down {
                return Err(ScanError::Unreachable(DOWN.to_owned()));
            }
            let (mut window, mut size, mut is_marked) = (Vec::new(), 0, false);
            while let Some(piece) = content.try_next().await.map_err(ScanError::Content)? {
                size += piece.len() as u64;
                window.extend_from_slice(&piece);
                is_marked |= window.windows(Self::MARKER.len()).any(|part| part == Self::MARKER);
                // The marker may span two pieces.
                window.drain(..window.len().saturating_sub(Self::MARKER.len()));
            }
            let behaviour = fake.respond().await.map_err(ScanError::Scanner)?;
            fake.scans.fetch_add(1, Ordering::Relaxed);
            Ok(if behaviour.bytes_max.is_some_and(|max| size > max) {
                ScanOutcome::TooLarge
            } else if is_marked {
                ScanOutcome::Infected(Self::SIGNATURE.to_owned())
            } else {
                ScanOutcome::Clean
            })
        })
    }
}
