//! Makes a loss of buffered audit events visible. A file exists while the node runs, and a stop
//! removes it only once the buffer is committed. A start that finds it records the interruption.
//!
//! The mark is local, because the last nodes of a cluster stop without a quorum.

use std::io;
use std::path::{Path, PathBuf};

use api_ops::{OpError, Ops};
use node_base::{Duration, NodeId};
use node_world::OpenMode;

const FILE: &str = "audit-buffer-open";
/// A stop waits no longer for a quorum.
const FLUSH_WAIT: Duration = Duration::from_secs(2);

pub(crate) struct AuditMark {
    folder: PathBuf,
}

impl AuditMark {
    pub(crate) fn new(first_dir: &Path) -> Self {
        Self { folder: first_dir.to_owned() }
    }

    /// Must run before the node serves.
    pub(crate) async fn set(&self, ops: &Ops, node: NodeId) -> Result<(), OpError> {
        let (world, folder) = (ops.world.clone(), self.folder.clone());
        let create = move || {
            world.disk().open(&folder.join(FILE), OpenMode::CreateNew)?;
            world.disk().sync_folder(&folder)
        };
        match ops.world.blocking(create).await {
            Ok(()) => {}
            // The mark stays, so another crash before the commit repeats this.
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
                ops.audit().record_interruption(node).await?;
            }
            Err(error) => {
                tracing::warn!(%error, "the audit log will not show a crash of this node")
            }
        }
        Ok(())
    }

    /// Commits the buffer, and removes the mark if that has succeeded.
    pub(crate) async fn flush_and_remove(self, ops: &Ops) {
        let _ = ops.world.within(FLUSH_WAIT, Box::pin(ops.audit().flush_audit_events())).await;
        if !ops.audit().is_buffer_empty() {
            return;
        }
        let world = ops.world.clone();
        let remove = move || {
            world.disk().remove(&self.folder.join(FILE))?;
            world.disk().sync_folder(&self.folder)
        };
        if let Err(error) = ops.world.blocking(remove).await {
            tracing::warn!(%error, "the audit log may show this stop as a crash");
        }
    }
}
