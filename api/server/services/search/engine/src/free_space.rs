//! Measures the space that disposable files may use, and reports the work that waits for it.

use std::path::Path;

use api_ops::Ops;
use api_ops::problems::{Problem, ProblemKind};
use api_search_index::reserve::{self, DiskWork};
use node_world::Space;

/// Applies the drives' reserve to every file system, because a temporary directory can share its
/// space with a drive even if their device numbers differ.
pub(crate) fn protect_reserve(ops: &Ops) {
    let drives = ops.storage_stats().drives;
    let reserve_max = drives.iter().map(|drive| drive.reserve_bytes).max().unwrap_or(0);
    reserve::install_probe(Box::new(move |path: &Path| {
        let space = path.ancestors().find_map(|path| rustix::fs::statvfs(path).ok())?;
        let [total, free] =
            [space.f_blocks, space.f_bavail].map(|it| it.saturating_mul(space.f_frsize));
        // A file system without a size limit reports no blocks.
        (total > 0).then(|| free.saturating_sub(Space { total, free }.reserve(reserve_max)))
    }));
}

pub(crate) fn problems() -> impl Iterator<Item = Problem> {
    reserve::paused_work().into_iter().map(|(work, (path, bytes))| {
        let work = match work {
            DiskWork::Indexing => "search indexing",
            DiskWork::Merge => "merging the search index",
            DiskWork::ModelDownload => "the download of the embedding model",
            DiskWork::Preview => "making previews",
        };
        let (path, mebibytes) = (path.display(), bytes.div_ceil(1 << 20));
        Problem::new(ProblemKind::LowSpace, format!("{work} is paused until space is freed"))
            .because(format!("{path} needs at least {mebibytes} MiB outside the drive's reserve"))
    })
}
