//! How `put` and `import` send many files: in batches, and in sessions that survive a kill.

use std::path::PathBuf;
use std::sync::Arc;

use crate::host::Host;
use crate::state::{Edit, State};
use crate::transfer::engine::{Engine, TransferError};
use crate::transfer::upload::{self, Destination, Sent, Source};

/// The limits of one batch of small files, and of concurrent batches.
pub const BATCH_FILES: usize = 250;
pub const BATCH_BYTES: u64 = 4 << 20;
pub const IN_FLIGHT: usize = 12;
/// Files with a session that are sent at once. A shorter one is a single request of chunks and
/// mostly waits for round trips; a large one has several requests in flight by itself.
pub const MEDIUM_IN_FLIGHT: usize = 16;
pub const LARGE_IN_FLIGHT: usize = 2;

/// Splits small files into batches, in order.
pub fn batches<T>(files: Vec<T>, size_of: impl Fn(&T) -> u64) -> Vec<Vec<T>> {
    let mut batches: Vec<Vec<T>> = Vec::new();
    let mut bytes = 0;
    for file in files {
        let size = size_of(&file);
        match batches.last_mut() {
            Some(batch) if batch.len() < BATCH_FILES && bytes + size <= BATCH_BYTES => {
                bytes += size;
                batch.push(file);
            }
            _ => {
                bytes = size;
                batches.push(vec![file]);
            }
        }
    }
    batches
}

/// The stored sessions of unfinished uploads.
#[derive(Default)]
pub struct Sessions(Option<Arc<State>>);

impl Sessions {
    /// If they are locked or not writable, uploads start over.
    pub fn open(host: &Host) -> Self {
        let open = |folder: PathBuf| Ok(State::open(host, &folder.join("transfers.redb"))?);
        match host.state_folder().and_then(open) {
            Ok(state) => Self(Some(Arc::new(state))),
            Err(failure) => {
                tracing::debug!(reason = failure.line(), "interrupted uploads cannot be resumed");
                Self(None)
            }
        }
    }

    /// Uploads a file, and continues the session that is stored under `key`.
    pub async fn send(
        &self,
        engine: &Engine,
        key: &str,
        source: &Source,
        destination: &Destination,
    ) -> Result<Sent, TransferError> {
        let state = self.0.as_ref();
        let resume = state.and_then(|state| state.upload(key).ok()?);
        let keep = |resume| {
            let edit = Edit::Upload { path: key.to_owned(), resume };
            if let Some(Err(error)) = state.map(|state| state.write(&[edit])) {
                tracing::debug!(%error, "this upload cannot be resumed if it is interrupted");
            }
            Ok(())
        };
        upload::send(engine, source, destination, resume, &keep).await
    }
}
