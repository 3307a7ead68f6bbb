//! Opens a node's drives, and remembers which drive each data directory held.
//!
//! The mount point of an unmounted drive looks like a new drive. Shards written there would fill
//! the root file system, and disappear under the next mount. So a directory that has lost its drive
//! stays unused until the operator marks it as a replacement. A drive that another node has
//! registered is never used.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use api_ops::{Ops, returned_drive};
use chunkstore::{MissingDrive, Store, drive_in, replace_file};
use node_base::{DriveId, Duration, NodeId};
use node_world::{OpenMode, World};
use raft::{Consistency, Raft};
use raft_meta::table::cluster::{Cluster, DesiredRole, Layouts, Nodes};
use raft_meta::{Reader, TableError, table};

use crate::{Settings, StartError, position};

/// A file of this name lets its data directory take the place of a known drive.
pub const REPLACEMENT_MARK: &str = "replace-drive";
/// In the first data directory. Each line has a drive's id in hex, a space and its directory.
const LIST: &str = "drives";
const LIST_BYTES_MAX: u64 = 1 << 20;
/// In the first data directory, from a drive's return until it has caught up on deletions.
const RETURN_MARK: &str = "returned-drive";
/// Repair waits this long for a returned drive's cleanup to make progress.
const STALL_MAX: Duration = Duration::from_secs(60);

type DriveList = Vec<(DriveId, PathBuf)>;

/// The owners of drives, according to the metadata.
#[derive(Default)]
struct DriveOwners {
    /// The drives that this node has registered.
    own: Vec<DriveId>,
    /// The drives that other nodes have registered.
    foreign: BTreeMap<DriveId, NodeId>,
    /// The drives of other nodes in the active layouts. A node that starts without a drive
    /// releases it, but the layouts still show whose it was.
    placed: BTreeMap<DriveId, NodeId>,
}

impl DriveOwners {
    fn read(tables: &dyn Reader, node: NodeId) -> Result<Self, TableError> {
        let (mut owners, mut peers) = (Self::default(), Vec::new());
        for (_, row) in table::all::<Nodes>(tables, &())? {
            if row.id == node {
                owners.own.extend(row.drives.iter().map(|drive| drive.id));
            } else if row.desired_role != DesiredRole::Removed {
                owners.foreign.extend(row.drives.iter().map(|drive| (drive.id, row.id)));
                peers.push(row.id);
            }
        }
        for (_, layout) in table::all::<Layouts>(tables, &())? {
            let drives = layout.drives.iter().filter(|drive| peers.contains(&drive.node));
            owners.placed.extend(drives.map(|drive| (drive.id, drive.node)));
        }
        Ok(owners)
    }
}

/// What a node finds in its data directories.
struct Inspection {
    /// The drives that the directories should hold.
    known: DriveList,
    /// The store folders to open.
    usable: Vec<PathBuf>,
    /// The directories that stay unused because they hold the drive of this other node.
    foreign: BTreeMap<PathBuf, NodeId>,
}

/// Refuses a first data directory without metadata if another one shows that the node is not new.
pub(crate) async fn check_order(
    world: &World,
    settings: &Settings,
    creates_cluster: bool,
) -> Result<(), StartError> {
    let (inner, folders) = (world.clone(), settings.data_dirs.clone());
    let check = move || {
        let has = |folder: &Path, name| {
            // Looking for the node's identity has already created the lock file.
            let entries = inner.disk().list(&folder.join(name)).unwrap_or_default();
            entries.iter().any(|entry| entry.name != "lock")
        };
        let Some(first) = folders.first().filter(|it| !has(it, "raft")) else { return Ok(()) };
        if let Some(path) = folders.iter().find(|folder| has(folder, "raft")) {
            return Err(StartError::WrongOrder { path: path.clone() });
        }
        match folders.iter().find(|folder| creates_cluster && has(folder, "chunks")).cloned() {
            Some(drive) => Err(StartError::NoMetadata { first: first.clone(), drive }),
            None => Ok(()),
        }
    };
    world.blocking(check).await
}

/// Opens the drives for an offline command, such as a check or restore.
pub(crate) async fn open_store(
    world: &World,
    settings: &Settings,
    node: NodeId,
    cluster: u128,
    secret: &[u8; 32],
) -> Result<Store, StartError> {
    open(world, settings, node, (cluster, secret), DriveOwners::default()).await
}

/// Opens the drives of a node that starts, and records them for its next start. Also returns
/// whether the cleanup of a returned drive is unfinished.
pub(crate) async fn open_and_remember(
    world: &World,
    settings: &Settings,
    raft: &Raft,
    node: NodeId,
    cluster: &Cluster,
) -> Result<(Store, bool), StartError> {
    let owners = raft.query(Consistency::Stale, move |it| DriveOwners::read(it, node)).await?;
    let store = open(world, settings, node, (cluster.id, &cluster.cursor_key), owners).await?;
    let drives = store.drive_reports().into_iter();
    let list = drives.filter_map(|drive| Some((drive.id?, drive.path.into()))).collect();
    let (inner, folders) = (world.clone(), settings.data_dirs.clone());
    let record = move || {
        let mark = folders.first().map(|folder| folder.join(RETURN_MARK));
        let has_mark = mark.is_some_and(|path| inner.disk().open(&path, OpenMode::Read).is_ok());
        (write_list(&inner, &folders, &list), has_mark)
    };
    let (written, has_mark) = world.blocking(record).await;
    if let Err(error) = written {
        // A node with a full first drive must still start, so that files can be deleted.
        tracing::warn!(%error, "cannot record this node's drives");
    }
    Ok((store, has_mark))
}

/// Returns whether a drive is back, and records that before the node registers the drive.
pub(crate) async fn record_return(ops: &Ops, first_dir: &Path) -> Result<bool, StartError> {
    let is_back = returned_drive::detect(ops).await?;
    if is_back {
        let (world, folder) = (ops.world.clone(), first_dir.to_owned());
        let write = move || replace_file(&world, &folder, RETURN_MARK, b"\n");
        if let Err(error) = ops.world.blocking(write).await {
            tracing::warn!(%error, "a restart will not resume the cleanup of a returned drive");
        }
    }
    Ok(is_back)
}

/// Runs the background work on the drives. `marked_dir` is the first data directory if a drive is
/// back.
pub(crate) async fn maintain(ops: Ops, marked_dir: Option<PathBuf>, trash_seconds: u64) {
    let recording = Box::pin(position::record_periodically(&ops));
    let repairing = Box::pin(repair(ops.clone(), marked_dir, trash_seconds));
    futures_util::future::join(recording, repairing).await;
}

/// Runs repair, scrub and compaction, once a drive that is back has caught up on deletions.
async fn repair(ops: Ops, marked_dir: Option<PathBuf>, trash_seconds: u64) {
    let Some(folder) = marked_dir else { return Box::pin(ops.store().run_maintenance()).await };
    let (progress, mut pages) = tokio::sync::mpsc::channel(1);
    let clearing = async {
        returned_drive::clear(&ops, trash_seconds, progress).await;
        let (world, mark) = (ops.world.clone(), folder.join(RETURN_MARK));
        // A mark that stays only repeats the cleanup.
        let _ = ops.world.blocking(move || world.disk().remove(&mark)).await;
    };
    let repairing = async {
        while matches!(ops.world.within(STALL_MAX, pages.recv()).await, Ok(Some(()))) {}
        Box::pin(ops.store().run_maintenance()).await;
    };
    futures_util::future::join(Box::pin(clearing), Box::pin(repairing)).await;
}

async fn open(
    world: &World,
    settings: &Settings,
    node: NodeId,
    (cluster, secret): (u128, &[u8; 32]),
    owners: DriveOwners,
) -> Result<Store, StartError> {
    let (inner, folders) = (world.clone(), settings.data_dirs.clone());
    let inspect = move || inspect(&inner, &folders, cluster, &owners);
    let Inspection { known, usable, foreign } = world.blocking(inspect).await;
    if let Some((path, owner)) = settings.data_dirs.first().and_then(|it| foreign.get_key_value(it))
    {
        return Err(StartError::ForeignDrive { path: path.clone(), owner: *owner });
    }
    let chunks = &settings.chunks;
    let store_settings = chunkstore::Settings {
        cluster,
        mask: chunkstore::MaskKey::new(secret),
        node,
        zone: settings.zone.clone(),
        pack_bytes: chunks.pack_bytes,
        reserve_bytes: chunks.reserve_bytes,
        in_flight_bytes: chunks.in_flight_bytes,
        maintenance_interval: Duration::from_secs(chunks.care_seconds),
    };
    let store = Store::open(world, usable, store_settings).await?;
    let open = store.stats().drives;
    let is_missing = |it: &&PathBuf| open.iter().all(|drive| drive.folder != it.join("chunks"));
    let missing = settings.data_dirs.iter().filter(is_missing);
    let describe = |path: &PathBuf| MissingDrive {
        path: path.clone(),
        id: id_at(&known, path),
        owner: foreign.get(path).copied(),
    };
    store.set_missing_drives(missing.map(describe).collect());
    Ok(store)
}

fn id_at(list: &DriveList, folder: &Path) -> Option<DriveId> {
    list.iter().find(|(_, path)| path == folder).map(|(id, _)| *id)
}

/// Blocks.
fn inspect(world: &World, folders: &[PathBuf], cluster: u128, owners: &DriveOwners) -> Inspection {
    let registered = &owners.own;
    let found: Vec<_> =
        folders.iter().map(|it| drive_in(world, &it.join("chunks"), cluster)).collect();
    let is_present = |id: DriveId| found.iter().flatten().any(|it| *it == Some(id));
    let mut known = folders.first().and_then(|it| read_list(world, it).ok()).unwrap_or_default();
    // The path of a drive is unknown after an upgrade, or if it is now spelled differently.
    known.retain(|(_, path)| folders.contains(path));
    // A drive on another's mount point trades places with it, so that the other stays known.
    for (folder, held) in folders.iter().zip(&found) {
        if let Ok(Some(id)) = held
            && let Some(from) = known.iter().position(|(other, _)| other == id)
            && let Some(to) = known.iter().position(|(_, path)| path == folder)
        {
            known[from].0 = known[to].0;
            known[to].0 = *id;
        }
    }
    let mut absent = registered.clone();
    absent.retain(|id| !is_present(*id) && known.iter().all(|(other, _)| other != id));
    let (mut usable, mut absent) = (Vec::new(), absent.iter().cycle());
    let mut foreign = BTreeMap::new();
    for (at, (folder, held)) in folders.iter().zip(&found).enumerate() {
        if at > 0 && matches!(held, Ok(None)) && id_at(&known, folder).is_none() {
            known.extend(absent.next().map(|id| (*id, folder.clone())));
        }
        let is_other = match held {
            Ok(id) => id.is_none_or(|id| {
                !registered.contains(&id) && known.iter().all(|(other, _)| *other != id)
            }),
            // The store reports why it cannot open the drive.
            Err(_) => false,
        };
        // The first directory holds the metadata, so it is mounted.
        let is_refused =
            at > 0 && is_other && id_at(&known, folder).is_some() && !is_marked(world, folder);
        let owner = held.as_ref().ok().copied().flatten().and_then(|id| {
            owners.foreign.get(&id).or_else(|| owners.placed.get(&id).filter(|_| is_refused))
        });
        if let Some(owner) = owner {
            tracing::error!(
                path = %folder.display(),
                %owner,
                "a data directory holds another node's drive, which this node does not use; mount \
                 its own drive there, and restart the node"
            );
            foreign.insert(folder.clone(), *owner);
        } else if is_refused {
            tracing::error!(
                path = %folder.display(),
                "a known drive is not in its data directory, and the node runs without it; mount \
                 it, or accept a new one with `scaidrived drive replace`, and restart the node"
            );
        } else {
            usable.push(folder.join("chunks"));
        }
    }
    Inspection { known, usable, foreign }
}

fn is_marked(world: &World, folder: &Path) -> bool {
    world.disk().list(folder).is_ok_and(|it| it.iter().any(|entry| entry.name == REPLACEMENT_MARK))
}

fn read_list(world: &World, first_dir: &Path) -> io::Result<DriveList> {
    let file = world.disk().open(&first_dir.join(LIST), OpenMode::Read)?;
    let mut bytes = vec![0; file.len()?.min(LIST_BYTES_MAX) as usize];
    file.read_at(&mut bytes, 0)?;
    let parse = |line: &str| {
        let (id, path) = line.split_once(' ')?;
        Some((DriveId(u128::from_str_radix(id, 16).ok()?), path.into()))
    };
    Ok(String::from_utf8_lossy(&bytes).lines().filter_map(parse).collect())
}

/// Stores the list, and then removes the marks that it makes unnecessary. Blocks.
fn write_list(world: &World, folders: &[PathBuf], list: &DriveList) -> io::Result<()> {
    let Some(first_dir) = folders.first() else { return Ok(()) };
    if read_list(world, first_dir).map_or(folders.len() > 1, |stored| stored != *list) {
        let lines = list.iter().map(|(id, path)| format!("{id} {}\n", path.display()));
        replace_file(world, first_dir, LIST, lines.collect::<String>().as_bytes())?;
    }
    let is_open = |it: &Path| world.disk().open(&it.join("chunks/drive"), OpenMode::Read).is_ok();
    let mut marked = folders.iter().filter(|folder| is_marked(world, folder) && is_open(folder));
    marked.try_for_each(|folder| world.disk().remove(&folder.join(REPLACEMENT_MARK)))
}
