//! Repeats a download that found no room, after the local trash has given way.

use std::io::ErrorKind;
use std::sync::Arc;

use super::{DownloadSpec, Fetched, Finder, attempt};
use crate::failure::is_disk_full;
use crate::host::Host;
use crate::local::trash::space;
use crate::transfer::engine::{Engine, TransferError};

/// Downloads that run at the same time can take the room that was made for another.
const RETRIES_MAX: u32 = 3;

pub async fn fetch(
    engine: &Engine,
    wanted: DownloadSpec,
    finder: Option<Finder>,
) -> Result<Fetched, TransferError> {
    let wanted = Arc::new(wanted);
    for _ in 0..RETRIES_MAX {
        let result = Box::pin(attempt(engine, Arc::clone(&wanted), finder.clone())).await;
        let Err(TransferError::File { source, .. }) = &result else { return result };
        let (host, spec, kind) = (engine.host.clone(), Arc::clone(&wanted), source.kind());
        // With a code, it is the file system's limit for one file, as on FAT.
        let is_too_large = kind == ErrorKind::FileTooLarge && source.raw_os_error().is_none();
        let lacks_room = is_too_large || is_disk_full(source);
        if !lacks_room || !engine.world.blocking(move || make_room(&host, &spec, kind)).await {
            return result;
        }
    }
    Box::pin(attempt(engine, wanted, finder)).await
}

fn make_room(host: &Host, wanted: &DownloadSpec, cause: ErrorKind) -> bool {
    let written = host.seen(&wanted.part).map_or(0, |part| part.stamp.size);
    let needed = wanted.size.saturating_sub(written);
    let is_over_quota = cause == ErrorKind::QuotaExceeded;
    wanted.part.parent().is_some_and(|it| space::make_room(host, it, needed, is_over_quota))
}
