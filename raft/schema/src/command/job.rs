//! Commands for jobs: long operations that run in bounded steps and survive node failures. One node
//! holds a job's lease, and a fencing token rejects the commands of earlier holders. *Log time* is
//! the latest timestamp in any applied command.

use node_base::{Duration, JobId, TenantId, UserId};
use serde::{Deserialize, Serialize};

use super::{ParentRef, TypedOutput, commands};
use crate::caller::IdempotencyKey;
use crate::outcome::{CommandOutput, ItemView};
use crate::table::bulk::{BulkAction, BulkResult, BulkTask};
use crate::table::item::ItemId;
use crate::table::job::Progress;

/// The kind of the system job that adds existing items to the listing index.
pub const LISTING_INDEX: &str = "listing_index";
/// The kind of the job that hands over a departing user's data. Its checkpoint is the user's id.
pub const OFFBOARDING_JOB: &str = "offboarding";
/// The kind of the job that runs a large bulk operation.
pub const BULK_JOB: &str = "bulk";

commands! {
    /// Starting, running and cancelling jobs. A holder's commands renew its lease.
    pub enum JobCommand in Command::Job {
        /// Runs the operation at once if it touches at most `rows` rows, otherwise starts a job.
        Subtree {
            operation: SubtreeOperation,
            rows: u32,
            /// The idempotency key to release if the job does not succeed.
            idempotency_key: Option<IdempotencyKey>,
        } -> SubtreeOutput, feature_level 2, by User, escalates_to Nothing, tenant_alive ViaCaller,
            guests IfPermitted, scoped_tokens IfPermitted;
        /// Starts a system job, or returns the unfinished one of this kind and tenant.
        Start { kind: String, tenant: Option<TenantId>, checkpoint: Vec<u8> }
            -> JobId, feature_level 2, by Node, escalates_to Nothing,
            tenant_alive Required(*tenant);
        /// Takes the lease and returns its fencing token.
        Claim {
            job: JobId,
            /// The job's revision, if the node has seen it unchanged for as long as the lease or
            /// backoff lasts. Log time stands still after a clock was ahead, and this allows the
            /// takeover regardless.
            stalled_at: Option<u64>,
        } -> u64, feature_level 2, by Node, escalates_to Nothing, tenant_alive ViaRows;
        /// Does about `rows` rows of the work of a job that runs inside apply.
        Step { lease: JobLease, rows: u32 } -> LeaseStatus, feature_level 2, by Node,
            escalates_to Nothing, tenant_alive ViaRows;
        /// Records what a holder did outside apply.
        Report { lease: JobLease, report: JobReport } -> LeaseStatus, feature_level 2, by Node,
            escalates_to Nothing, tenant_alive ViaRows;
        Cancel { job: JobId } -> (), feature_level 2, by User, escalates_to Nothing,
            tenant_alive ViaCaller, guests IfPermitted, scoped_tokens IfPermitted;
        /// Ends a user's access, and starts the job that hands their data to the successor.
        Offboard { user: UserId, successor: UserId, revokes_links: bool }
            -> JobId, feature_level 3, by User, escalates_to Nothing, tenant_alive ViaCaller,
            guests IfPermitted, scoped_tokens Refused;
        /// Like `Offboard`, for two accounts of one person. `into` also gets the user's groups,
        /// memberships, ACL entries, favorites and user name.
        Merge { user: UserId, into: UserId } -> JobId, feature_level 7, by User,
            escalates_to Nothing, tenant_alive ViaCaller, guests Refused, scoped_tokens Refused;
        /// Runs the tasks in order. A job takes over what does not fit into one command.
        Bulk { action: BulkAction, tasks: Vec<BulkTask>, rows: u32 } -> BulkOutput,
            feature_level 7, by User, escalates_to Nothing, tenant_alive ViaCaller,
            guests IfPermitted, scoped_tokens IfPermitted;
    }
}

/// An operation on an item and all its descendants.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum SubtreeOperation {
    Copy { item: ItemId, to: ParentRef, name: Option<String> },
    Move { item: ItemId, to: ParentRef, name: Option<String> },
    Delete { item: ItemId },
    Purge { item: ItemId },
}

impl SubtreeOperation {
    /// The job kinds of all operations.
    pub const KINDS: [&'static str; 4] = ["copy", "move", "delete", "purge"];

    pub const fn kind(&self) -> &'static str {
        let [copy, relocate, delete, purge] = Self::KINDS;
        match self {
            Self::Copy { .. } => copy,
            Self::Move { .. } => relocate,
            Self::Delete { .. } => delete,
            Self::Purge { .. } => purge,
        }
    }

    /// Returns the top of the subtree.
    pub const fn item(&self) -> ItemId {
        match self {
            Self::Copy { item, .. }
            | Self::Move { item, .. }
            | Self::Delete { item }
            | Self::Purge { item } => *item,
        }
    }
}

/// A node's right to work on a job, until another claim replaces it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct JobLease {
    pub job: JobId,
    pub fence: u64,
}

impl JobLease {
    /// Log time after the holder's last command at which another node may take over.
    pub const DURATION: Duration = Duration::from_secs(10);
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum JobReport {
    /// Only renews the lease.
    Alive,
    /// The next step starts from this checkpoint, on whichever node holds the job then.
    Checkpoint {
        checkpoint: Vec<u8>,
        progress: Progress,
    },
    Succeeded,
    /// A retryable failure queues the job again after a backoff.
    Failed {
        message: String,
        is_retryable: bool,
    },
}

/// Whether the holder still has the lease after its command.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum LeaseStatus {
    Held,
    /// The job is finished, or waits for its next attempt.
    Released,
}

/// How a subtree operation was carried out.
#[derive(Debug, Clone, PartialEq)]
pub enum SubtreeOutput {
    /// At once. A copy or move returns its item.
    Done(Option<Box<ItemView>>),
    Started(JobId),
}

impl TypedOutput for SubtreeOutput {
    fn from_output(stored: CommandOutput) -> Option<Self> {
        match stored {
            CommandOutput::Done => Some(Self::Done(None)),
            CommandOutput::Item(view) => Some(Self::Done(Some(Box::new(view)))),
            CommandOutput::Job(job) => Some(Self::Started(job)),
            _ => None,
        }
    }
}

/// How a bulk operation was carried out.
#[derive(Debug, Clone, PartialEq)]
pub enum BulkOutput {
    Done(Vec<BulkResult>),
    Started(JobId),
}

impl TypedOutput for BulkOutput {
    fn from_output(stored: CommandOutput) -> Option<Self> {
        match stored {
            CommandOutput::Bulk(results) => Some(Self::Done(results)),
            CommandOutput::Job(job) => Some(Self::Started(job)),
            _ => None,
        }
    }
}
