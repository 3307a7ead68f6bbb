//! Writes the manifest of a directory or an rclone remote.
//!
//! The source is listed into a database, which also remembers the ids of earlier exports. The
//! functions here block.

mod directory;
mod ids;
mod listing;
pub mod map;
pub(crate) mod omissions;
mod remote;
mod store;
#[cfg(test)]
mod tests;
mod write;

use std::io::BufWriter;
use std::path::{Path, PathBuf};

use api_sync_engine::host::RenameMode;
use api_sync_engine::{Failure, Host};
use api_types::Time;
use serde::Serialize;

use self::directory::DirectoryLister;
use self::listing::{Lister, Listing};
use self::map::FolderMap;
use self::remote::RemoteLister;
use self::store::Store;
use crate::content::program::RemoteName;
use crate::disk;
use crate::manifest::{ContentSource, Header, VERSION, Writer};

pub struct ExportOptions {
    pub map: FolderMap,
    pub output: PathBuf,
    /// Identifies the source instead of its path.
    pub source_id: Option<String>,
    /// Treats an emptied or unmounted folder as deleted.
    pub allows_deletions: bool,
    pub now: Time,
}

/// What a manifest holds. `--json` prints these fields.
#[derive(Debug, Default, Serialize)]
pub struct ExportSummary {
    pub shares: Vec<ExportedShare>,
    pub folders: u64,
    pub files: u64,
    pub bytes: u64,
    pub skipped: u64,
    /// The first of the skipped items, each with its reason.
    pub messages: Vec<String>,
}

#[derive(Debug, Serialize)]
pub struct ExportedShare {
    pub folder: String,
    /// `None` for the owner's personal share.
    pub name: Option<String>,
    pub owner: Option<String>,
    /// Each user or group, with its role in parentheses.
    pub members: Vec<String>,
    pub files: u64,
    pub bytes: u64,
}

pub fn directory(
    host: &Host,
    path: &Path,
    mut options: ExportOptions,
) -> Result<ExportSummary, Failure> {
    let root = host.absolute(path).map_err(|error| Failure::file("reading", path, &error))?;
    let Some(name) = root.to_str().map(str::to_owned) else {
        return Err(Failure::usage(format!("the path {} is not valid UTF-8", root.display())));
    };
    options.map.make_relative(&[&name, &path.to_string_lossy()]);
    let lister = DirectoryLister::new(host, root.clone(), &options.output)?;
    let id = format!("directory:{name}");
    export(host, &lister, (id, name, ContentSource::Directory { root }), &options)
}

pub fn rclone(
    host: &Host,
    remote: &str,
    mut options: ExportOptions,
) -> Result<ExportSummary, Failure> {
    let remote = RemoteName::parse(remote)?;
    let name = remote.as_str().to_owned();
    options.map.make_relative(&[&name]);
    let lister = RemoteLister::new(host, remote, beside(&options.output, ".log"), options.now)?;
    let (id, content) = (format!("rclone:{name}"), ContentSource::Rclone { remote: name.clone() });
    export(host, &lister, (id, name, content), &options)
}

fn beside(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}

/// Replaces the output only with a complete manifest.
fn export(
    host: &Host,
    lister: &dyn Lister,
    (id, name, content): (String, String, ContentSource),
    options: &ExportOptions,
) -> Result<ExportSummary, Failure> {
    let source = options.source_id.clone().unwrap_or(id);
    let store = Store::open(host, &source)?;
    let (created_at, id_space) = (options.now, Some(ids::space(&store, options)?));
    let header = Header { version: VERSION, source, name, created_at, content, id_space };
    let (output, part) = (&options.output, beside(&options.output, ".part"));
    let failed = |error: std::io::Error| Failure::file("writing", output, &error);
    let file = disk::create(&part).map_err(failed)?;
    let write = || {
        let mut writer = Writer::new(BufWriter::new(&file), header).map_err(failed)?;
        let mut listing = Listing::new(&store, &options.map)?;
        let folders = listing.fill(lister, &options.map)?;
        let ids = ids::assign(&store, &listing, &folders, options)?;
        let mut emit = |record| writer.write(&record).map_err(failed);
        let summary = write::records(&store, (&listing, &ids), &folders, options, &mut emit)?;
        writer.finish().and_then(|_| file.sync_all()).map_err(failed)?;
        Ok(summary)
    };
    let written: Result<ExportSummary, Failure> = write();
    drop(file);
    // The ids are durable before a manifest has them.
    let finished = written.and_then(|summary| {
        store.commit()?;
        host.files().rename(&part, output, RenameMode::Replace).map_err(failed)?;
        Ok(summary)
    });
    if finished.is_err() {
        drop(host.remove_private(&part));
    }
    finished
}
