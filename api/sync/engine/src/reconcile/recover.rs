//! Recovers downloads that a killed run finished and did not record.
//!
//! Results are written to the state in batches. Without this, such a file would pass for a local
//! change, and be uploaded or kept as a conflict copy once the server's file is moved or edited.

use std::collections::BTreeMap;
use std::path::Path;

use api_sync_core::{Base, BaseFile, Local, Step};

use crate::host::Host;
use crate::local::disk;
use crate::local::scan::Scan;
use crate::state::records::PlannedDownload;
use crate::state::{Chunk, Edit};
use crate::transfer::cutting;

/// The downloads among the steps, to be stored before they begin.
pub(super) fn planned(steps: &[Step]) -> Vec<PlannedDownload> {
    let planned = |step: &Step| {
        let Step::Download { path, id, version_id, size, checksum, modified, over, .. } =
            step.clone()
        else {
            return None;
        };
        let over = over.map(|stamp| stamp.inode);
        Some(PlannedDownload { path, id, version_id, size, checksum, modified, over })
    };
    steps.iter().filter_map(planned).collect()
}

/// Adds the planned downloads that arrived to `base`. Returns the same as edits.
pub(super) fn arrived(
    host: &Host,
    root: &Path,
    scan: &Scan,
    planned: Vec<PlannedDownload>,
    base: &mut BTreeMap<String, Base>,
) -> Vec<Edit> {
    let mut edits = Vec::new();
    for download in planned {
        let Some(Local::File(file)) = scan.tree.get(&download.path) else { continue };
        let (stamp, executable) = (file.stamp, file.executable);
        let is_recorded = matches!(
            base.get(&download.path), Some(Base::File(was)) if was.version_id == download.version_id
        );
        if is_recorded || stamp.size != download.size || download.over == Some(stamp.inode) {
            continue;
        }
        let mut chunks: Vec<Chunk> = Vec::new();
        let read = cutting::cut(host, &root.join(scan.on_disk(&download.path)), |group| {
            chunks.extend(group.into_iter().map(|(chunk, _)| chunk));
            true
        });
        let is_same = match (chunks.as_slice(), download.checksum) {
            ([], _) => true,
            ([only], Some(checksum)) => only.hash == checksum,
            (_, _) => download.modified == Some(disk::moment_of(&stamp)),
        };
        if is_same && read.is_ok_and(|len| len == stamp.size) {
            let PlannedDownload { path, id, version_id, .. } = download;
            let file = Base::File(BaseFile { id, version_id, stamp, executable });
            base.insert(path.clone(), file.clone());
            edits.push(Edit::Base { path, base: file, chunks: Some(chunks) });
        }
    }
    edits
}
