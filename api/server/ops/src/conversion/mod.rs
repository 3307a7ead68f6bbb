//! Encrypts existing chunks after encryption is turned on or a key is rotated.
//!
//! 1. Every node opens a new lease, and closes its old ones when their requests have ended.
//! 2. The job replaces outdated chunks, until a scan that began after step 1 finds none.
//! 3. Every node deletes the replaced shards.
//! 4. Every node finishes its running repairs. If one wrote such a shard again, all steps repeat.
//! 5. Every node rewrites the packs that held them.

mod job;
pub(crate) mod purge;

use node_base::{JobId, NodeId};
use raft_meta::command::conversion::ENCRYPTION_JOB;
use raft_meta::table::conversion::Conversion;
use raft_meta::table::job::Progress;
use raft_meta::{Reader, TableError, query};
use serde::{Deserialize, Serialize};

pub(crate) use job::ConversionWorker;

/// Why the job makes no progress.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Wait {
    Key,
    /// These nodes do not respond, or have not yet purged their drives.
    Nodes(Vec<NodeId>),
    Space(Vec<NodeId>),
    /// These nodes have requests from before the key change.
    Uploads(Vec<NodeId>),
    /// Some chunks could not be read or written.
    Chunks,
}

/// The running or the last conversion.
#[derive(Debug, Clone)]
pub struct ConversionStatus {
    pub conversion: Conversion,
    pub job: Option<JobId>,
    /// In chunks, while the job runs.
    pub progress: Progress,
    pub wait: Option<Wait>,
}

/// Returns `None` while encryption is off.
///
/// # Errors
/// If the metadata cannot be read.
pub fn status(tables: &dyn Reader) -> Result<Option<ConversionStatus>, TableError> {
    let Some(conversion) = query::conversion::current(tables)? else { return Ok(None) };
    let active = query::job::active(tables)?.into_iter().find(|it| it.1.kind == ENCRYPTION_JOB);
    let (job, bytes) = active.map(|(id, job)| (id, job.checkpoint)).unzip();
    let job::Checkpoint { progress, wait, .. } =
        job::Checkpoint::decode(&bytes.unwrap_or_default(), &conversion);
    Ok(Some(ConversionStatus { conversion, job, progress, wait }))
}
