//! Opens a node's Raft folder at startup: its identity, metadata store, log and TLS certificate.
//!
//! Raft does not start if another process already responds as this node. `World` is real or
//! simulated I/O and time.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use node_base::{IncompatibleVersion, NodeId};
use node_world::World;
use raft_meta::TableError;
use tokio::sync::oneshot;

use crate::certificate::{self, CertificateError};
use crate::duplicate_node;
use crate::folder::{Folder, FolderError};
use crate::log::{LogError, LogSettings, LogStore};
use crate::machine::{Machine, Rules};
use crate::settings::{EngineKind, Settings};
use crate::space::SpaceMonitor;
use crate::tables::Engine;
use crate::tables::buffered::Buffered;
use crate::tables::memory::Memory;
use crate::tables::redb::Redb;
use crate::tables::sled::Sled;

/// An error of openraft.
type Cause = Box<dyn std::error::Error + Send + Sync>;

#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    #[error(transparent)]
    Folder(#[from] FolderError),
    #[error(transparent)]
    Log(#[from] LogError),
    #[error("cannot open the metadata store in {}", folder.display())]
    Tables { folder: PathBuf, source: TableError },
    /// This binary does not support the data's format version. The data is unchanged.
    #[error(transparent)]
    Level(IncompatibleVersion),
    #[error("the [raft] settings are inconsistent")]
    Settings(#[source] Cause),
    #[error("cannot load this node's cluster certificate")]
    Certificate(#[from] CertificateError),
    #[error(
        "node {node} is already running at {address}, so {} is a copy of its data; stop one of the \
         two, or join this machine as a new node with an empty directory", folder.display()
    )]
    Duplicate { node: NodeId, address: String, folder: PathBuf },
    #[error("cannot start Raft")]
    Start(#[source] Cause),
}

pub(crate) struct RaftFiles {
    pub(crate) folder: Folder,
    pub(crate) machine: Machine,
    /// Ends when the metadata store is closed.
    pub(crate) closed: oneshot::Receiver<()>,
    pub(crate) log: LogStore,
    pub(crate) space: SpaceMonitor,
}

pub(crate) async fn open_files(
    world: &World,
    node: NodeId,
    path: &Path,
    settings: &Settings,
    rules: Rules,
) -> Result<RaftFiles, OpenError> {
    let (inner, at) = (world.clone(), path.to_owned());
    let folder = world.blocking(move || Folder::open_as(&inner, &at, node)).await?;
    let (inner, tables, options) = (world.clone(), path.join("tables"), settings.clone());
    let open = move || {
        let failed = |source| match source {
            TableError::Level(level_error) => OpenError::Level(level_error),
            source => OpenError::Tables { folder: tables.clone(), source },
        };
        let engine = open_tables(&inner, &tables, &options).map_err(failed)?;
        Machine::new(&inner, engine, rules).map_err(failed)
    };
    let (machine, closed) = world.blocking(open).await?;
    let space = SpaceMonitor::new(world, path, settings.reserve_bytes);
    space.refresh().await;
    let segment_bytes = space.segment_bytes(settings.log_segment_bytes);
    let (at, sizes) = (path.join("log"), LogSettings { segment_bytes, ..settings.log() });
    let mut log = LogStore::open(world, node, &at, sizes, machine.durable()).await?;
    let has_applied = machine.durable().borrow().entry.is_some();
    if has_applied && log.is_new() {
        return Err(LogError::Deleted.into());
    }
    let (monitor, is_store_deleted) = (space.clone(), machine.deletion_test());
    log.set_after_append(move |is_log_deleted| {
        if is_log_deleted || is_store_deleted() {
            monitor.set_deleted(true);
        }
    });
    machine.attach_log(log.durable());
    certificate::install_at_startup(world, path, folder.identity(), &machine).await?;
    let cluster = folder.identity().and_then(|identity| identity.cluster);
    let failed = |source| OpenError::Tables { folder: path.join("tables"), source };
    if let Some(address) =
        duplicate_node::find_duplicate(world, node, cluster, &machine).await.map_err(failed)?
    {
        return Err(OpenError::Duplicate { node, address, folder: path.to_owned() });
    }
    Ok(RaftFiles { folder, machine, closed, log, space })
}

pub(crate) fn open_tables(
    world: &World,
    folder: &Path,
    settings: &Settings,
) -> Result<Arc<dyn Engine>, TableError> {
    Ok(match settings.engine {
        EngineKind::Redb => {
            let redb = Redb::open(world, folder, settings.tables_cache_bytes)?;
            Arc::new(Buffered::over(Arc::new(redb))?)
        }
        EngineKind::Sled => Arc::new(Sled::open(folder, settings.tables_cache_bytes)?),
        EngineKind::Memory => Arc::new(Memory::default()),
    })
}
