//! The folder that holds downloads until they are uploaded.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use api_sync_engine::{Failure, Host};
use node_world::World;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::{Wanted, unreadable};

/// What is staged at once. A larger batch is staged alone.
const STAGED_KIB_MAX: u32 = 1 << 20;

pub(super) struct Staging {
    world: World,
    host: Host,
    root: PathBuf,
    room_kib: Arc<Semaphore>,
}

impl Staging {
    pub(super) fn new(world: &World, host: &Host, root: PathBuf) -> Self {
        let room_kib = Arc::new(Semaphore::new(STAGED_KIB_MAX as usize));
        Self { world: world.clone(), host: host.clone(), root, room_kib }
    }

    /// Waits until `bytes` more may be staged, and creates a private folder for them.
    pub(super) async fn reserve(&self, bytes: u64) -> Result<Batch, Failure> {
        let kib = bytes.div_ceil(1024).min(STAGED_KIB_MAX.into()) as u32;
        let permit = Arc::clone(&self.room_kib).acquire_many_owned(kib).await.ok();
        // The rclone of a killed run may still write to the folder that it was given.
        let folder = self.root.join(format!("{:016x}", self.world.random() as u64));
        let created = self.host.make_private_folder(&folder);
        created.map_err(|error| Failure::file("creating", &folder, &error))?;
        Ok(Batch { host: self.host.clone(), folder, _permit: permit })
    }
}

impl Drop for Staging {
    fn drop(&mut self) {
        remove(&self.host, &self.root);
    }
}

/// The folder of one request.
pub(super) struct Batch {
    host: Host,
    folder: PathBuf,
    _permit: Option<OwnedSemaphorePermit>,
}

impl Batch {
    pub(super) fn folder(&self) -> &Path {
        &self.folder
    }

    /// Refuses the files for which the disk has no room.
    pub(super) fn admit(&self, wanted: Vec<Wanted>) -> Vec<Result<Wanted, Failure>> {
        let mut room = self.host.files().room(&self.folder).unwrap_or(u64::MAX);
        let admit = |wanted: Wanted| {
            room = room.checked_sub(wanted.size).ok_or_else(|| no_room(&wanted, &self.folder))?;
            Ok(wanted)
        };
        wanted.into_iter().map(admit).collect()
    }
}

impl Drop for Batch {
    fn drop(&mut self) {
        remove(&self.host, &self.folder);
    }
}

pub(super) fn no_room(wanted: &Wanted, folder: &Path) -> Failure {
    unreadable(wanted, format!("the disk of {} has no room for its download", folder.display()))
        .hint("free some space, or move the journal to a larger disk and give it with --journal")
}

pub(super) fn remove(host: &Host, folder: &Path) {
    match host.files().remove_tree(folder) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            tracing::warn!(%error, folder = %folder.display(), "cannot remove staged files");
        }
        _ => {}
    }
}
