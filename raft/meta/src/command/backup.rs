//! Commands for scheduled backups. A user must be a super administrator.

use node_base::JobId;

use super::{JobLease, LeaseStatus, commands};
use crate::backup_target::StoredTarget;
use crate::table::backup::{BackupPolicy, RunKind, RunProgress};

/// The kind of the job that makes or verifies a backup.
pub const BACKUP_JOB: &str = "backup";
/// The kind of the job that restores files from a backup into the live cluster.
pub const PARTIAL_RESTORE_JOB: &str = "backup_restore";

commands! {
    pub enum BackupCommand in Command::Backup {
        /// A new location replaces the current run with a backup to that location.
        SetSchedule { target: StoredTarget, policy: BackupPolicy } -> (), level 3, by User | Node,
            delegates Cluster, tenant Unaffected;
        SetPaused { is_paused: bool } -> (), level 3, by User | Node,
            delegates Nothing, tenant Unaffected;
        /// Also cancels the current run.
        RemoveSchedule {} -> (), level 3, by User | Node, delegates Nothing, tenant Unaffected;
        /// Refused with `AlreadyExists` while another run is unfinished.
        StartRun { kind: RunKind } -> JobId, level 3, by User | Node,
            delegates Nothing, tenant Unaffected;
        CancelRun {} -> (), level 3, by User | Node, delegates Nothing, tenant Unaffected;
        /// Also holds garbage collection for a backup, until its snapshot is stored.
        ReportProgress { lease: JobLease, progress: Box<RunProgress> }
            -> LeaseStatus, level 3, by Node, delegates Nothing, tenant Unaffected;
    }
}
