//! `scaidrived drive`: lists, drains and replaces drives.

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use node_assembly::REPLACEMENT_MARK;
use node_assembly::socket::{ClusterDrive, LayoutChange, endpoints};
use node_os::RealWorld;
use node_world::OpenMode;
use serde_json::json;

use crate::cluster::runtime;
use crate::failure::{Exit, Failure};
use crate::input::path_parser;
use crate::layout::{ChangeFlags, apply};
use crate::output::{print_json, print_line, print_lines, size, table};
use crate::socket::AdminClient;

/// The digits of an id that the list shows, and that select a drive.
const ID_DIGITS: usize = 8;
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
        /// The data directory, with the new drive mounted
        #[arg(value_parser = path_parser())]
        dir: PathBuf,
        /// Accept a directory that is not a mount point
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
    let drives = admin.call(endpoints::LIST_DRIVES, &())?.drives;
    let mut ids = drives.into_iter().filter(matches).filter_map(|drive| drive.id);
    ids.next().filter(|_| ids.next().is_none()).ok_or_else(|| {
        Failure::new(Exit::NotFound, format!("{name} does not identify a drive"))
            .hint(format!("give an id or NODE:PATH from: scaidrived drive list{}", admin.flags()))
    })
}

fn list(admin: &AdminClient) -> Result<(), Failure> {
    let list = admin.call(endpoints::LIST_DRIVES, &())?;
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
    let failed = |error: std::io::Error| Failure::because(&format!("cannot use {shown}"), &error);
    let expected = ["lost+found", "chunks", REPLACEMENT_MARK];
    let entries = world.disk().list(dir).map_err(failed)?;
    if let Some(entry) = entries.iter().find(|entry| !expected.contains(&&*entry.name)) {
        let message = format!("{shown} is not an empty drive: it contains {}", entry.name);
        return Err(Failure::new(Exit::Conflict, message));
    }
    let lock = world.disk().lock(&dir.join("chunks/lock"));
    if lock.is_err_and(|error| error.kind() == std::io::ErrorKind::WouldBlock) {
        let failure = Failure::new(Exit::Conflict, format!("{shown} is a drive that is in use"));
        return Err(failure.hint("stop the node, and mount the new drive there first"));
    }
    let total_bytes = |path: &Path| world.disk().space(path).map(|space| space.total).ok();
    if !force && total_bytes(dir) == total_bytes(&dir.join("..")) {
        let message = format!("no drive seems to be mounted at {shown}");
        let hint = "mount the new drive there, or use --force if the directory is already on it";
        return Err(Failure::new(Exit::Conflict, message).hint(hint));
    }
    world.disk().open(&dir.join(REPLACEMENT_MARK), OpenMode::Create).map_err(failed)?;
    world.disk().sync_folder(dir).map_err(failed)?;
    if admin.json {
        return print_json(&json!({ "path": shown }));
    }
    print_line(&format!("{shown} replaces the missing drive at the next start. Restart the node."))
}
