//! Encrypted backups and tenant archives, in a directory or an S3 bucket.
//!
//! A [`Repository`] on a [`Target`] holds snapshots: rows of the metadata, and the chunks that they
//! reference. The README describes the format.
//!
//! Never here: HTTP routes, direct access to the chunk store.

mod error;
mod nested;
pub mod partial;
mod repository;
mod schedule;
mod schedule_check;
mod service;
mod stored_key;
mod target;
mod targets;
pub mod transfer;
mod wrapped_key;

use std::sync::Arc;

use api_ops::jobs::Worker;

pub use api_types::v1::backup_target::{BackupTarget, SecretAccessKey};
pub use error::RepositoryError;
pub use repository::{
    Dependent, LastCopy, Owner, PruneReport, Repository, RepositoryKey, Retention, Row, RowPage,
    Snapshot, SnapshotEntry, SnapshotInfo, SnapshotWriter, Verification, VerifyProgress,
};
pub use schedule::{ManualBackup, ManualReport, ScheduleStatus};
pub use service::Backups;
pub use target::Target;
pub use targets::Targets;

impl Backups {
    /// Returns the workers of this package's jobs.
    pub fn workers(&self) -> Vec<Arc<dyn Worker>> {
        let [export, import] = transfer::workers(self);
        vec![
            export,
            import,
            Arc::new(schedule::BackupWorker(self.clone())),
            Arc::new(partial::RestoreWorker(self.clone())),
            Arc::new(partial::RepairWorker(self.clone())),
        ]
    }
}
