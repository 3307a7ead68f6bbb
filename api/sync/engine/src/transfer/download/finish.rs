//! Gives a complete part its real name.

use std::io;
use std::sync::Arc;

use api_sync_core::Stamp;

use super::{DownloadSpec, blocking};
use crate::host::Host;
use crate::local::disk::Part;
use crate::local::scan::template_name;
use crate::state::State;
use crate::state::receipts::Receipt;
use crate::transfer::engine::{Engine, TransferError};
use crate::transfer::{chunking, intent};

/// Syncs the part and renames it. Returns its stamp and change time.
pub(super) async fn finish_part(
    engine: &Engine,
    wanted: &Arc<DownloadSpec>,
    part: Arc<Part>,
) -> Result<Option<(Stamp, i64)>, TransferError> {
    let (spec, file) = (Arc::clone(wanted), Arc::clone(&part));
    let is_recorded = engine.job.is_some();
    let sync = move |host: &Host| -> io::Result<Stamp> {
        let stamp = file.finish(spec.size, spec.modified, spec.executable, &spec.like)?;
        // A name that a power loss takes away would look renamed.
        if let Some(folder) = spec.part.parent().filter(|_| is_recorded) {
            host.sync_folder(folder)?;
        }
        Ok(stamp)
    };
    let stamp = blocking(engine, wanted, "writing", sync).await?;
    engine.store_parts(vec![intent::complete_part(wanted, Some(stamp))]).await?;
    let (spec, job) = (Arc::clone(wanted), engine.job.clone());
    let rename = move |host: &Host| place(host, &spec, &part, stamp, job.as_ref());
    let placed = blocking(engine, wanted, "writing", rename).await;
    if !matches!(placed, Ok(Some(_))) {
        engine.store_parts(vec![intent::complete_part(wanted, None)]).await?;
    }
    placed
}

/// Renames a durable part to its target. Returns `None` if the target has changed.
/// `job` has the state of a synced folder, and the key of the download's intent.
pub(crate) fn place(
    host: &Host,
    wanted: &DownloadSpec,
    part: &Part,
    stamp: Stamp,
    job: Option<&(Arc<State>, u64)>,
) -> io::Result<Option<(Stamp, i64)>> {
    let chunks = || {
        let here = wanted.sources.iter().find(|here| here.disk == wanted.target);
        here.map(|here| here.chunks.clone()).unwrap_or_default()
    };
    let over = wanted.over.map(|was| chunking::seen_again(host, &wanted.target, was, chunks));
    let is_there = (over.is_none() && part.take_free_place(&wanted.target, stamp))
        || part.take_place(&wanted.target, over)?;
    if let Some((state, key)) = job.filter(|_| is_there) {
        let (id, executable) = (wanted.id.clone(), wanted.executable);
        state.add_receipt(*key, Receipt::Download { part: stamp.inode, id, executable });
    }
    let placed = is_there.then(|| (stamp, part.changed_at(&wanted.target, stamp)));
    if is_there
        && wanted.like != wanted.target
        && wanted.like.ends_with(template_name(&wanted.path))
    {
        // If this fails, a later pass clears it away.
        let _ = host.remove_file(&wanted.like);
    }
    Ok(placed)
}
