//! Records which version each file in the local trash is. A wipe asks the server for it, and only
//! such a file is removed to free space.
//!
//! The index is outside the database, which the trash of a lost share outlives.

use std::io;
use std::path::{Path, PathBuf};

use api_sync_core::Base;
use api_types::v1::devices::{SyncedVersion, WipeCandidates};
use serde::{Deserialize, Serialize};

use super::{Chunk, State};
use crate::host::Host;
use crate::local::trash::Trash;

#[derive(Serialize, Deserialize)]
pub(crate) struct TrashedFile {
    /// The trash's folder.
    pub(crate) place: PathBuf,
    /// Below the subfolder for the time of the deletion.
    pub(crate) path: String,
    pub(crate) version: SyncedVersion,
    pub(crate) chunks: Vec<Chunk>,
}

impl TrashedFile {
    /// Returns `None` if the synced content of `path` is unknown.
    pub(crate) fn from_base(state: &State, place: PathBuf, path: &str) -> Option<Self> {
        let Base::File(base) = state.view().ok()?.base(path).ok()?? else { return None };
        let chunks = state.chunks(path).ok()?.or((base.stamp.size == 0).then(Vec::new))?;
        let version = SyncedVersion { file_id: base.id, version_id: base.version_id };
        Some(Self { place, path: path.to_owned(), version, chunks })
    }

    pub(crate) fn size(&self) -> u64 {
        self.chunks.iter().map(|chunk| u64::from(chunk.size)).sum()
    }
}

/// Adds files to the index, in pages that each fit one request. A failure does not stop the sync:
/// a wipe keeps and reports the files that the index lacks.
pub(crate) fn add(trash: &Trash, files: &[TrashedFile]) {
    trash.count_added(files.iter().map(TrashedFile::size).sum());
    for page in files.chunks(WipeCandidates::VERSIONS_MAX) {
        let page = serde_json::to_vec(page).map_err(io::Error::from);
        if let Err(error) = page.and_then(|page| trash.write_index(&page)) {
            tracing::debug!(%error, "cannot write the index of the local trash");
        }
    }
}

pub(crate) fn read_page(host: &Host, page: &Path) -> Option<Vec<TrashedFile>> {
    let size = usize::try_from(host.seen(page)?.stamp.size).ok()?;
    serde_json::from_slice(&host.read_small(page, size).ok()??).ok()
}
