//! Turns the content that a manifest names into local files, without changing the source.

mod credentials;
mod directory;
pub(crate) mod path;
pub(crate) mod program;
mod rclone;
mod staging;
#[cfg(test)]
pub(crate) mod tests;
mod webdav;

use std::path::PathBuf;
use std::sync::Arc;

use api_sync_engine::local::disk::Kind;
use api_sync_engine::transfer::upload::Source;
use api_sync_engine::{Exit, Failure, Host};
use futures_util::future::join_all;
use node_world::World;

use self::directory::Directory;
use self::rclone::Remote;
use self::staging::{Batch, Staging};
use self::webdav::Webdav;
use crate::manifest::{ContentSource, Location};

pub struct ContentOptions {
    /// Replaces the manifest's root directory, as when the disk is mounted elsewhere.
    pub data_dir: Option<PathBuf>,
    /// The folder for downloads. It belongs to this run alone, and is removed.
    pub staging: PathBuf,
}

/// The content of a file, or of one of its versions.
#[derive(Debug, Clone)]
pub struct Wanted {
    pub location: Location,
    /// The size in the manifest. The content may have changed since.
    pub size: u64,
    /// The path shown in messages.
    pub shown: String,
}

/// Local files. Those that were downloaded are deleted when this is dropped.
pub struct Staged {
    /// In the order of the request. A stamp is that of the local file, not of the source's.
    pub files: Vec<Result<Source, Failure>>,
    _batch: Option<Batch>,
}

enum Reader {
    Directory(Arc<Directory>),
    Rclone(Remote, Staging),
    Webdav(Box<Webdav>, Staging),
}

pub struct Content {
    world: World,
    host: Host,
    reader: Reader,
}

impl Content {
    /// Also removes the downloads that a killed run left behind.
    pub fn open(
        world: &World,
        host: &Host,
        source: &ContentSource,
        options: ContentOptions,
    ) -> Result<Self, Failure> {
        let ContentOptions { data_dir, staging } = options;
        staging::remove(host, &staging);
        let staging = || Staging::new(world, host, staging.clone());
        let reader = match (source, data_dir) {
            (ContentSource::Directory { root }, data_dir) => {
                let root = data_dir.unwrap_or_else(|| root.clone());
                Reader::Directory(Arc::new(Directory::open(host, &root)?))
            }
            (_, Some(_)) => {
                return Err(Failure::usage("this manifest's content is not in a directory")
                    .hint("leave out --data-dir"));
            }
            (ContentSource::Rclone { remote }, None) => {
                Reader::Rclone(Remote::open(world, host, remote)?, staging())
            }
            (ContentSource::Webdav { url, credentials }, None) => {
                let webdav = Webdav::open(world, host, url, credentials)?;
                Reader::Webdav(Box::new(webdav), staging())
            }
        };
        Ok(Self { world: world.clone(), host: host.clone(), reader })
    }

    /// Whether files are read where they are, so that [`Self::stage`] copies nothing.
    pub fn is_in_place(&self) -> bool {
        matches!(self.reader, Reader::Directory(_))
    }

    /// Waits while other downloads fill the staging folder, so a task must drop one result before
    /// it asks for the next.
    pub async fn stage(&self, wanted: Vec<Wanted>) -> Staged {
        let staging = match &self.reader {
            Reader::Directory(directory) => {
                let directory = Arc::clone(directory);
                let files = self.world.blocking(move || directory.find_all(&wanted)).await;
                return Staged { files, _batch: None };
            }
            Reader::Rclone(_, staging) | Reader::Webdav(_, staging) => staging,
        };
        let bytes = wanted.iter().map(|it| it.size).fold(0, u64::saturating_add);
        let batch = match staging.reserve(bytes).await {
            Ok(batch) => batch,
            Err(failure) => {
                let files = wanted.iter().map(|_| Err(failure.clone())).collect();
                return Staged { files, _batch: None };
            }
        };
        let wanted = batch.admit(wanted);
        let files = match &self.reader {
            Reader::Rclone(remote, _) => remote.copy_all(wanted, batch.folder()).await,
            Reader::Webdav(webdav, _) => {
                let folder = batch.folder();
                let downloads = wanted.into_iter().enumerate().map(|(at, wanted)| async move {
                    let (wanted, disk) = (wanted?, folder.join(at.to_string()));
                    Box::pin(webdav.download(&wanted, &disk)).await?;
                    local_file(&self.host, &wanted, disk)
                });
                join_all(downloads).await
            }
            Reader::Directory(_) => Vec::new(),
        };
        Staged { files, _batch: Some(batch) }
    }

    /// Finds the problems that show without a download: with paths, local files and passwords.
    pub async fn check(&self, wanted: Vec<Wanted>) -> Vec<Result<(), Failure>> {
        match &self.reader {
            Reader::Directory(directory) => {
                let directory = Arc::clone(directory);
                self.world.blocking(move || directory.check_all(&wanted)).await
            }
            Reader::Rclone(..) => wanted.iter().map(|it| path::of(it).map(drop)).collect(),
            Reader::Webdav(webdav, _) => {
                join_all(wanted.iter().map(|it| Box::pin(webdav.check(it)))).await
            }
        }
    }
}

fn unreadable(wanted: &Wanted, reason: impl AsRef<str>) -> Failure {
    Failure::new(Exit::Failed, format!("cannot read {}: {}", wanted.shown, reason.as_ref()))
}

fn missing(wanted: &Wanted) -> Failure {
    unreadable(wanted, "the source does not have its content")
        .hint("if it was moved or deleted after the export, export again")
}

/// Describes the regular file at `disk`. The manifest has its time and its executable bit.
fn local_file(host: &Host, wanted: &Wanted, disk: PathBuf) -> Result<Source, Failure> {
    match host.lookup(&disk) {
        Ok(Some(Kind::File { seen, .. })) => {
            let (path, stamp) = (wanted.shown.clone(), seen.stamp);
            Ok(Source { path, disk, stamp, executable: false, modified: None })
        }
        Ok(Some(Kind::Folder { .. })) => Err(unreadable(wanted, "it is a folder at the source")),
        Ok(Some(Kind::Other)) => Err(unreadable(wanted, "it is a symbolic link or a device")),
        Ok(None) => Err(missing(wanted)),
        Err(error) => Err(unreadable(wanted, error.to_string())),
    }
}
