//! Content in a local directory, which is read in place.

use std::path::{Component, Path, PathBuf};

use api_sync_engine::local::disk::{Kind, Reader};
use api_sync_engine::transfer::upload::Source;
use api_sync_engine::{Failure, Host};

use super::{Wanted, local_file, missing, path, unreadable};

/// The start of a file that Nextcloud has encrypted.
const ENCRYPTED: &[u8] = b"HBEGIN:";

pub(super) struct Directory {
    host: Host,
    root: PathBuf,
}

impl Directory {
    pub(super) fn open(host: &Host, root: &Path) -> Result<Self, Failure> {
        let failed = |error: std::io::Error| {
            Failure::file("reading the source directory", root, &error)
                .hint("mount it, or give its place on this machine with --data-dir")
        };
        let root = host.absolute(root).map_err(failed)?;
        // This needs the permission to enter it, but not to list it.
        host.files().stat(&root.join(".")).map_err(failed)?;
        Ok(Self { host: host.clone(), root })
    }

    pub(super) fn find_all(&self, wanted: &[Wanted]) -> Vec<Result<Source, Failure>> {
        let mut checked_folder = None;
        wanted.iter().map(|wanted| self.find(wanted, &mut checked_folder)).collect()
    }

    pub(super) fn check_all(&self, wanted: &[Wanted]) -> Vec<Result<(), Failure>> {
        let check = |(found, wanted): (Result<Source, Failure>, &Wanted)| {
            let opened = Reader::open(&self.host, &found?.disk);
            opened.map(drop).map_err(|error| unreadable(wanted, error.to_string()))
        };
        self.find_all(wanted).into_iter().zip(wanted).map(check).collect()
    }

    fn find<'a>(
        &self,
        wanted: &'a Wanted,
        checked_folder: &mut Option<&'a str>,
    ) -> Result<Source, Failure> {
        let path = path::of(wanted)?;
        if !path.split('/').all(is_one_component) {
            return Err(path::leaves_root(wanted, path));
        }
        if let Some((folder, _)) = path.rsplit_once('/')
            && *checked_folder != Some(folder)
        {
            self.check_folder(wanted, folder)?;
            *checked_folder = Some(folder);
        }
        let mut disk = self.root.clone();
        disk.extend(path.split('/'));
        let source = local_file(&self.host, wanted, disk)?;
        if source.stamp.size != wanted.size && self.is_encrypted(&source.disk) {
            return Err(unreadable(wanted, "Nextcloud has encrypted it")
                .hint("export again, with the content over WebDAV"));
        }
        Ok(source)
    }

    /// Refuses even a link that stays below the root: it can lead to another user's files.
    fn check_folder(&self, wanted: &Wanted, folder: &str) -> Result<(), Failure> {
        let mut disk = self.root.clone();
        for name in folder.split('/') {
            disk.push(name);
            match self.host.lookup(&disk).map_err(|error| unreadable(wanted, error.to_string()))? {
                Some(Kind::Folder { .. }) => {}
                Some(Kind::File { .. }) | None => return Err(missing(wanted)),
                Some(Kind::Other) => {
                    let reason = format!("{} is a symbolic link", disk.display());
                    return Err(unreadable(wanted, reason)
                        .hint("links are not followed; mount the folder in that place instead"));
                }
            }
        }
        Ok(())
    }

    fn is_encrypted(&self, disk: &Path) -> bool {
        let start = Reader::open(&self.host, disk).and_then(|it| it.part(0, ENCRYPTED.len()));
        start.is_ok_and(|start| start.as_deref() == Some(ENCRYPTED))
    }
}

/// On Windows, a name with a backslash or a drive is a path.
fn is_one_component(name: &str) -> bool {
    matches!(Path::new(name).components().next(), Some(Component::Normal(first)) if first == name)
}
