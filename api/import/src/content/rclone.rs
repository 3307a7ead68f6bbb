//! Content in an rclone remote, which is copied in batches.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};

use api_sync_engine::transfer::upload::Source;
use api_sync_engine::{Failure, Host};
use futures_util::future::join_all;
use node_world::World;
use tokio::sync::Semaphore;
use unicode_normalization::UnicodeNormalization;

use super::program::{self, Outcome, RemoteName};
use super::{Wanted, local_file, path, unreadable};

/// Each has several transfers of its own.
const PROCESSES_MAX: usize = 4;
/// rclone writes a larger file out of order, so its size does not show that it is complete.
const SEQUENTIAL_BYTES_MAX: u64 = 64 << 20;
/// With room for the suffix of an unfinished copy, and for the staging folder's own path.
const NAME_BYTES_MAX: usize = 200;
const PATH_BYTES_MAX: usize = 700;
/// What rclone writes in place of characters that some storage forbids.
const STAND_INS: &str = "‛／．＂＊：＜＞？＼｜";

pub(super) struct Remote {
    world: World,
    host: Host,
    name: RemoteName,
    processes: Semaphore,
}

impl Remote {
    pub(super) fn open(world: &World, host: &Host, remote: &str) -> Result<Self, Failure> {
        let (name, processes) = (RemoteName::parse(remote)?, Semaphore::new(PROCESSES_MAX));
        program::require()?;
        Ok(Self { world: world.clone(), host: host.clone(), name, processes })
    }

    pub(super) async fn copy_all(
        &self,
        wanted: Vec<Result<Wanted, Failure>>,
        folder: &Path,
    ) -> Vec<Result<Source, Failure>> {
        let (mut layout, mut list) = (Layout::default(), String::new());
        let mut is_listed = vec![false; wanted.len()];
        for (wanted, is_listed) in wanted.iter().zip(&mut is_listed) {
            if let Some(path) = wanted.as_ref().ok().and_then(|it| path::of(it).ok())
                && layout.admit(path)
            {
                list.extend([path, "\n"]);
                *is_listed = true;
            }
        }
        let outcome = &self.copy_listed(list, folder).await;
        let files = wanted.into_iter().zip(is_listed).enumerate();
        let files = files.map(|(at, (wanted, is_listed))| async move {
            let wanted = wanted?;
            let path = path::of(&wanted)?;
            if is_listed {
                let outcome = outcome.as_ref().map_err(Failure::clone)?;
                if let Some(copied) = self.find_copy(&wanted, path, folder, outcome) {
                    return copied;
                }
            }
            Box::pin(self.copy_one(&wanted, path, folder.join(at.to_string()))).await
        });
        join_all(files).await
    }

    async fn copy_listed(&self, list: String, folder: &Path) -> Result<Outcome, Failure> {
        if list.is_empty() {
            return Ok(Outcome::default());
        }
        let (host, remote, folder) = (self.host.clone(), self.name.clone(), folder.to_owned());
        let copy = move || {
            let (file, tree) = (folder.join("list"), folder.join("tree"));
            let written = host.write_private(&file, list.as_bytes());
            written.map_err(|error| Failure::file("writing", &file, &error))?;
            let [copy, direct, from] =
                ["copy", "--no-traverse", "--files-from-raw"].map(OsStr::new);
            program::copy(&[copy, direct, from, file.as_os_str()], remote.as_str(), &tree)
        };
        let _permit = self.processes.acquire().await;
        self.world.blocking(copy).await
    }

    /// Returns `None` if the batch failed and this copy may be incomplete.
    fn find_copy(
        &self,
        wanted: &Wanted,
        path: &str,
        folder: &Path,
        outcome: &Outcome,
    ) -> Option<Result<Source, Failure>> {
        let mut disk = folder.join("tree");
        disk.extend(path.split('/'));
        let message = outcome.items.get(path);
        match (local_file(&self.host, wanted, disk), message) {
            (Err(_), Some(message)) => Some(Err(unreadable(wanted, format!("rclone: {message}")))),
            (Err(_), None) if !outcome.is_success => {
                Some(Err(unreadable(wanted, outcome.reason())))
            }
            (Ok(source), _) if !outcome.is_success => {
                let size = source.stamp.size;
                if message.is_none() && size == wanted.size && size <= SEQUENTIAL_BYTES_MAX {
                    return Some(Ok(source));
                }
                // The batch's folder is removed later in any case.
                drop(self.host.files().remove_file(&source.disk));
                None
            }
            (found, _) => Some(found),
        }
    }

    async fn copy_one(&self, wanted: &Wanted, path: &str, to: PathBuf) -> Result<Source, Failure> {
        let (from, disk) = (self.name.join(path), to.clone());
        let copy = move || {
            // If the file has become a folder, rclone would copy all of it.
            program::copy(&["copyto", "--max-depth=1"].map(OsStr::new), &from, &to)
        };
        let _permit = self.processes.acquire().await;
        let outcome = self.world.blocking(copy).await?;
        if !outcome.is_success {
            return Err(unreadable(wanted, outcome.reason()));
        }
        local_file(&self.host, wanted, disk)
    }
}

/// The paths that one `rclone copy` can write unchanged to any local disk. The others are copied
/// one by one, under a number.
#[derive(Default)]
pub(super) struct Layout {
    /// For each folded path, its spelling and whether it is a file.
    taken: BTreeMap<String, (String, bool)>,
}

impl Layout {
    pub(super) fn admit(&mut self, path: &str) -> bool {
        if path.len() > PATH_BYTES_MAX || !path.split('/').all(is_plain) {
            return false;
        }
        let folders = path.match_indices('/').map(|(end, _)| (&path[..end], false));
        folders.chain([(path, true)]).all(|(spelling, is_file)| {
            let folded = spelling.nfc().collect::<String>().to_uppercase().to_lowercase();
            let taken = self.taken.entry(folded).or_insert_with(|| (spelling.to_owned(), is_file));
            taken.0 == spelling && taken.1 == is_file
        })
    }
}

fn is_plain(name: &str) -> bool {
    let is_encoded =
        |it: char| it.is_control() || ('␀'..='␡').contains(&it) || STAND_INS.contains(it);
    let is_forbidden =
        name.contains(['"', '*', ':', '<', '>', '?', '\\', '|']) || name.ends_with([' ', '.']);
    name.len() <= NAME_BYTES_MAX && !name.contains(is_encoded) && !(cfg!(windows) && is_forbidden)
}
