//! Stores the intent of a transfer once its content is known, and before it takes effect.

use api_sync_core::Stamp;
use api_types::v1::folders::ROOT;
use node_base::Sha256;

use crate::state::intents::{Intent, PlannedUpload, RemoteEffect, UploadTarget};
use crate::state::{Chunk, Edit, StateError};
use crate::transfer::download::DownloadSpec;
use crate::transfer::engine::Engine;
use crate::transfer::upload::Source;

/// Returns a folder's id as intents have it.
pub(super) fn feed_id(folder_id: &Option<String>) -> String {
    folder_id.clone().filter(|id| id != ROOT).unwrap_or_default()
}

pub(super) fn target(
    folder_id: &Option<String>,
    replaces: &Option<(String, String)>,
) -> UploadTarget {
    match replaces.clone() {
        Some((id, base_version_id)) => UploadTarget::NextVersion { id, base_version_id },
        None => UploadTarget::NewFile { parent_id: feed_id(folder_id) },
    }
}

pub(super) fn upload(
    source: &Source,
    target: UploadTarget,
    chunks: &[Chunk],
    checksum: Option<Sha256>,
) -> Intent {
    let (Source { path, stamp, executable, .. }, chunks) = (source.clone(), chunks.to_vec());
    let upload = PlannedUpload { path, target, stamp, executable, chunks, checksum };
    Intent::Remote(RemoteEffect::Upload(Box::new(upload)))
}

/// Without a `stamp`, it says that the part was not renamed.
pub(super) fn complete_part(wanted: &DownloadSpec, stamp: Option<Stamp>) -> Intent {
    let name = wanted.part.file_name().unwrap_or_default().to_string_lossy().into_owned();
    Intent::CompletePart { name, stamp }
}

impl Engine {
    /// Adds [`complete_part`]s to the job's intents, and makes all of them durable.
    pub(super) async fn store_parts(&self, more: Vec<Intent>) -> Result<(), StateError> {
        let Some((state, key)) = self.job.as_ref().filter(|_| !more.is_empty()) else {
            return Ok(());
        };
        state.queue([Edit::AddIntents { key: *key, more }]);
        self.flush_state().await
    }

    /// Makes the intents durable, if this is a job of a synced folder.
    pub(super) async fn store_intents(&self, intents: Vec<Intent>) -> Result<(), StateError> {
        if let Some((state, key)) = &self.job {
            state.queue([Edit::intents(*key, self.world.wall().millis(), intents)]);
        }
        self.flush_state().await
    }

    pub(super) async fn flush_state(&self) -> Result<(), StateError> {
        let Some((state, _)) = &self.job else { return Ok(()) };
        state.flush(&self.world).await
    }
}
