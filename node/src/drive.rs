//! `scaidrived drive`: lists, drains and replaces drives.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use api_types::v1::cluster_layout::{ClusterDrive, ClusterDriveList, LayoutChange};
use clap::{Args, Subcommand};
use node_assembly::REPLACEMENT_MARK;
use node_os::RealWorld;
use node_world::{Entry, OpenMode};
use serde_json::json;

use crate::cluster::runtime;
use crate::failure::{Exit, Failure};
use crate::input::path_parser;
use crate::key_file;
use crate::layout::{ChangeFlags, apply};
use crate::output::{print_json, print_line, print_lines, size, table};
use crate::socket::AdminClient;

/// The digits of an id that the list shows, and that select a drive.
const ID_DIGITS: usize = 8;
const LOST_AND_FOUND: &str = "lost+found";
const HEADINGS: [&str; 9] =
    ["NODE", "ID", "PATH", "STATE", "USE", "LIVE", "RETIRED", "FREE", "SIZE"];

#[derive(Debug, Subcommand)]
pub(crate) enum DriveCommand {
    /// List the drives of all nodes, and the usable capacity
    #[command(after_help = "Example:\n  scaidrived drive list")]
    List(AdminClient),
    /// Move a drive's data to the other drives
    #[command(after_help = "Example:\n  scaidrived drive drain 2:/srv/drive2")]
    Drain(DriveArgs),
    /// Store data on a drained drive again
    #[command(after_help = "Example:\n  scaidrived drive resume 2:/srv/drive2")]
    Resume(DriveArgs),
    /// Let a directory on this machine replace a missing drive at the node's next start
    #[command(after_help = "Example:\n  scaidrived drive replace /srv/drive2")]
    Replace {
        /// The data directory: the new drive's mount point, or a folder to create on it
        #[arg(value_parser = path_parser())]
        dir: PathBuf,
        /// Accept a directory that is not on an empty, mounted drive
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        admin: AdminClient,
    },
}

#[derive(Debug, Args)]
pub(crate) struct DriveArgs {
    /// The drive's id or NODE:PATH, as `drive list` shows them
    drive: String,
    #[command(flatten)]
    flags: ChangeFlags,
}

pub(crate) fn run(command: DriveCommand) -> Result<(), Failure> {
    let mut change = LayoutChange::default();
    let (drives, DriveArgs { drive, flags }) = match command {
        DriveCommand::List(admin) => return list(&admin),
        DriveCommand::Replace { dir, force, admin } => return replace(&dir, force, &admin),
        DriveCommand::Drain(args) => (&mut change.drain_drives, args),
        DriveCommand::Resume(args) => (&mut change.resume_drives, args),
    };
    drives.push(resolve(&flags.admin, &drive)?);
    apply(change, &flags)
}

/// Returns the id of the drive that the operator has named.
pub(crate) fn resolve(admin: &AdminClient, name: &str) -> Result<String, Failure> {
    let matches = |drive: &ClusterDrive| match name.split_once(':') {
        Some((node, path)) => {
            node.parse() == Ok(drive.node_id)
                && drive.path.as_deref().map(Path::new) == Some(Path::new(path))
        }
        None => name.len() >= ID_DIGITS && drive.id.as_ref().is_some_and(|it| it.starts_with(name)),
    };
    let drives = admin.get::<ClusterDriveList>("/cluster/drives")?.drives;
    let mut ids = drives.into_iter().filter(matches).filter_map(|drive| drive.id);
    ids.next().filter(|_| ids.next().is_none()).ok_or_else(|| {
        Failure::new(Exit::NotFound, format!("{name} does not identify a drive"))
            .hint(format!("give an id or NODE:PATH from: scaidrived drive list{}", admin.flags()))
    })
}

fn list(admin: &AdminClient) -> Result<(), Failure> {
    let list: ClusterDriveList = admin.get("/cluster/drives")?;
    if admin.json {
        return print_json(&list);
    }
    let row = |it: ClusterDrive| {
        let id = it.id.map(|id| id.chars().take(ID_DIGITS).collect());
        let names = [Some(it.node_id.to_string()), id, it.path, Some(it.state), Some(it.usage)];
        let sizes = [it.live_bytes, it.retired_bytes, it.free_bytes, it.total_bytes];
        let cells = names.into_iter().chain(sizes.map(|bytes| bytes.map(size)));
        cells.map(|cell| cell.unwrap_or_else(|| "?".to_owned())).collect()
    };
    let mut lines = table(&HEADINGS, &list.drives.into_iter().map(row).collect::<Vec<_>>());
    lines.push(String::new());
    lines.push(match list.usable_bytes.zip(list.usable_free_bytes) {
        Some((all, free)) => format!("Usable capacity: {}, {} free.", size(all), size(free)),
        None => "The usable capacity is unknown until all nodes report their drives.".to_owned(),
    });
    print_lines(&lines)
}

fn replace(dir: &Path, force: bool, admin: &AdminClient) -> Result<(), Failure> {
    let (runtime, shown) = (runtime()?, dir.display().to_string());
    let world = RealWorld::client(runtime.handle());
    let failed = |error: io::Error| Failure::because(&format!("cannot use {shown}"), &error);
    let expected = [LOST_AND_FOUND, "chunks", REPLACEMENT_MARK];
    let entries = match world.disk().list(dir) {
        Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
        entries => entries.map_err(failed)?,
    };
    if let Some(entry) = entries.iter().find(|entry| !expected.contains(&&*entry.name)) {
        let message = format!("{shown} is not an empty drive: it contains {}", entry.name);
        return Err(Failure::new(Exit::Conflict, message));
    }
    let lock = world.disk().lock(&dir.join("chunks/lock"));
    if lock.is_err_and(|error| error.kind() == ErrorKind::WouldBlock) {
        let failure = Failure::new(Exit::Conflict, format!("{shown} is a drive that is in use"));
        return Err(failure.hint("stop the node, and mount the new drive there first"));
    }
    if !force && world.disk().open(&dir.join("chunks/drive"), OpenMode::Read).is_ok() {
        let message = format!("{shown} is not an empty drive: a node has already used it");
        let hint = "if `scaidrived status` names another node as its owner, move it back there; \
                    to use it anyway, add --force";
        return Err(Failure::new(Exit::Conflict, message).hint(hint));
    }
    let total_bytes = |path: &Path| world.disk().space(path).map(|space| space.total).ok();
    let is_mount_point = |path: &Path| {
        total_bytes(path).is_some_and(|total| Some(total) != total_bytes(&path.join("..")))
    };
    let resolved = key_file::resolve(dir);
    if !force && !is_on_own_drive(&resolved, is_mount_point, |path| world.disk().list(path)) {
        let message = format!("no drive seems to be mounted at {shown}");
        let hint = "mount the new drive there, or use --force if the directory is already on it";
        return Err(Failure::new(Exit::Conflict, message).hint(hint));
    }
    let existing = resolved.ancestors().position(Path::exists).unwrap_or(0);
    world.disk().create_folder(dir).map_err(failed)?;
    world.disk().open(&dir.join(REPLACEMENT_MARK), OpenMode::Create).map_err(failed)?;
    for changed in resolved.ancestors().take(existing + 1) {
        world.disk().sync_folder(changed).map_err(failed)?;
    }
    if admin.json {
        return print_json(&json!({ "path": shown }));
    }
    print_line(&format!("{shown} replaces the missing drive at the next start. Restart the node."))
}

/// Whether `dir` is a mount point, or the only thing on a mounted drive. It need not exist. A drive
/// with other content may be the one that holds the mount point of an unmounted drive.
fn is_on_own_drive(
    dir: &Path,
    is_mount_point: impl Fn(&Path) -> bool,
    list: impl Fn(&Path) -> io::Result<Vec<Entry>>,
) -> bool {
    let mut path = dir;
    while !is_mount_point(path) {
        let (Some(parent), Some(name)) = (path.parent(), path.file_name()) else { return false };
        let is_alone = match list(parent) {
            Ok(entries) => entries.iter().all(|it| name == &*it.name || it.name == LOST_AND_FOUND),
            Err(error) => error.kind() == ErrorKind::NotFound,
        };
        if !is_alone {
            return false;
        }
        path = parent;
    }
    true
}

#[cfg(test)]
mod tests {
    use std::io::ErrorKind;
    use std::path::Path;

    use super::{Entry, is_on_own_drive};

    #[test]
    fn a_folder_is_accepted_only_on_an_otherwise_empty_drive() {
        let is_mount_point = |it: &Path| ["/new", "/made", "/srv"].map(Path::new).contains(&it);
        let list = |path: &Path| {
            let names = match path.to_str().unwrap() {
                "/" => "new made srv unmounted",
                "/new" => "lost+found",
                "/made" => "data lost+found",
                "/srv" => "drive2 www",
                "/srv/drive2" | "/unmounted" => "",
                _ => return Err(ErrorKind::NotFound.into()),
            };
            let entry = |name: &str| Entry {
                name: name.to_owned(),
                is_folder: true,
                is_file: false,
                len: 0,
            };
            Ok(names.split_whitespace().map(entry).collect())
        };
        for (dir, is_accepted) in [
            ("/srv", true),
            ("/new/scaidrive/data", true),
            ("/made/data", true),
            ("/srv/drive2", false),
            ("/srv/drive2/data", false),
            ("/unmounted/data", false),
        ] {
            assert_eq!(is_on_own_drive(Path::new(dir), is_mount_point, list), is_accepted, "{dir}");
        }
    }
}
