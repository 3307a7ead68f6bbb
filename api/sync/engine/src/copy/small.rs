//! The small files of `get`, which are compared and downloaded in batches.

use std::path::PathBuf;

use futures_util::{StreamExt, stream};

use super::get::IN_FLIGHT;
use crate::host::Host;
use crate::local::disk::Kind;
use crate::transfer::batch_download;
use crate::transfer::download::DownloadSpec;
use crate::transfer::engine::{Engine, TransferError};

/// What a file needs.
enum Need {
    Nothing,
    Download,
    /// A single download, which also reports what is in the way.
    Attention,
}

/// Brings small files up to date, and adds their paths to `finished`. Returns all other files.
pub(super) async fn fetch(
    engine: &Engine,
    files: Vec<DownloadSpec>,
    finished: &mut Vec<PathBuf>,
) -> Result<Vec<DownloadSpec>, TransferError> {
    let is_small = |it: &DownloadSpec| it.size <= batch_download::FILE_MAX && it.version.is_none();
    let (small, mut others): (Vec<_>, Vec<_>) = files.into_iter().partition(is_small);
    let batches = batch_download::batches(engine, small, |wanted| wanted.size);
    let fetches = stream::iter(batches).map(|batch| fetch_batch(engine, batch));
    let mut fetches = Box::pin(fetches.buffer_unordered(IN_FLIGHT));
    while let Some(result) = fetches.next().await {
        let (done, left) = result?;
        finished.extend(done);
        others.extend(left);
    }
    Ok(others)
}

/// Returns the paths of the files that are up to date, and the other files.
async fn fetch_batch(
    engine: &Engine,
    batch: Vec<DownloadSpec>,
) -> Result<(Vec<PathBuf>, Vec<DownloadSpec>), TransferError> {
    let host = engine.host.clone();
    let compare_all = move || {
        Vec::from_iter(batch.into_iter().map(|mut wanted| (compare(&host, &mut wanted), wanted)))
    };
    let (mut done, mut missing, mut left) = (Vec::new(), Vec::new(), Vec::new());
    for (need, wanted) in engine.world.blocking(compare_all).await {
        match need {
            Need::Nothing => {
                engine.count_file(wanted.size);
                engine.count_known(u64::from(wanted.size > 0));
                engine.progress.inc(wanted.size);
                done.push(wanted.target);
            }
            Need::Download => missing.push(wanted),
            Need::Attention => left.push(wanted),
        }
    }
    for (wanted, fetched) in batch_download::fetch(engine, missing).await? {
        match fetched {
            Some(_) => done.push(wanted.target),
            None => left.push(DownloadSpec { over: None, ..wanted }),
        }
    }
    Ok((done, left))
}

/// Notes which local file a download replaces. One that has the content gets its time and mode.
fn compare(host: &Host, wanted: &mut DownloadSpec) -> Need {
    let seen = match host.lookup(&wanted.target) {
        Ok(None) => return Need::Download,
        Ok(Some(Kind::File { seen, .. })) => seen,
        Ok(Some(Kind::Folder { .. } | Kind::Other)) | Err(_) => return Need::Attention,
    };
    // Reading a placeholder would be a second download.
    if seen.stamp.size == wanted.size
        && !host.files().stat(&wanted.target).is_ok_and(|it| it.is_placeholder)
    {
        let bytes = host.read_small(&wanted.target, wanted.size as usize).ok().flatten();
        let Some((bytes, checksum)) = bytes.zip(wanted.checksum) else { return Need::Attention };
        if node_base::sha256(&bytes) == checksum {
            let dated = host.set_attributes(&wanted.target, wanted.modified, wanted.executable);
            return dated.map_or(Need::Attention, |()| Need::Nothing);
        }
    }
    wanted.over = Some(seen);
    Need::Download
}
