//! Encryption at rest: its state, the tenants' keys, and the conversion of existing content.

use std::fmt;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Time;

/// How much of the stored content is under the newest keys. Unless it is `off`, new content is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum EncryptionState {
    Off,
    /// A job is encrypting existing chunks with the newest keys.
    Converting,
    /// The nodes are removing the replaced copies from their drives.
    Purging,
    Complete,
    /// The job has ended, but could not convert lost chunks.
    Incomplete,
}

/// What the conversion waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum EncryptionWait {
    /// The key provider.
    Key,
    /// Nodes that are down, or have not yet purged their drives.
    Nodes,
    /// Free space on the drives.
    Space,
    /// Requests that began before the key change.
    Uploads,
    /// Chunks that cannot be read or written at the moment.
    Chunks,
}

/// Why a node cannot get the root key from the provider.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct KeyProblem {
    pub node: u64,
    pub message: String,
}

/// The state of encryption at rest.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct EncryptionStatus {
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub state: EncryptionState,
    pub enabled_at: Option<Time>,
    /// `key_file` or `vault`; `cluster` if the root key encrypts only backups.
    pub provider: Option<String>,
    /// Identifies the current recovery key without revealing it.
    pub recovery_key_fingerprint: Option<String>,
    pub root_key_version: Option<u32>,
    pub root_key_created_at: Option<Time>,
    /// Empty unless a node has reported a problem.
    pub key_problems: Vec<KeyProblem>,
    /// The running job.
    pub job_id: Option<String>,
    /// Chunks that the running job has converted.
    pub converted_chunks: u64,
    /// Null unless a running job has counted its chunks.
    pub total_chunks: Option<u64>,
    /// Lost chunks, whose remaining shards may be plain or under an old key.
    pub lost_chunks: u64,
    #[serde(default, deserialize_with = "crate::unknown::none")]
    pub waiting_for: Option<EncryptionWait>,
    /// The nodes that `waiting_for` applies to.
    pub waiting_nodes: Vec<u64>,
}

impl fmt::Display for EncryptionStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.state, self.total_chunks) {
            (EncryptionState::Off, _) => f.write_str("off"),
            (EncryptionState::Converting, None) => f.write_str("converting: counting chunks"),
            (EncryptionState::Converting, Some(total)) => {
                write!(f, "converting: {} of {total} chunks", self.converted_chunks)
            }
            (EncryptionState::Purging, _) => f.write_str("purging old copies from the drives"),
            (EncryptionState::Complete, _) => f.write_str("complete"),
            (EncryptionState::Incomplete, _) => {
                write!(f, "incomplete: {} of the chunks are lost", self.lost_chunks)
            }
        }?;
        let nodes: Vec<_> = self.waiting_nodes.iter().map(|id| format!("node {id}")).collect();
        let nodes = if nodes.is_empty() { "the nodes".to_owned() } else { nodes.join(", ") };
        match self.waiting_for {
            None => Ok(()),
            Some(EncryptionWait::Key) => f.write_str("; waiting for the key provider"),
            Some(EncryptionWait::Nodes) => write!(f, "; waiting for {nodes}"),
            Some(EncryptionWait::Space) => write!(f, "; waiting for free space on {nodes}"),
            Some(EncryptionWait::Uploads) => write!(f, "; waiting for earlier uploads on {nodes}"),
            Some(EncryptionWait::Chunks) => f.write_str("; retrying chunks that failed"),
        }
    }
}

/// The key that encrypts a tenant's new content.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TenantKeyInfo {
    pub tenant_id: String,
    pub tenant_name: String,
    pub key_version: u32,
    /// Null until the key is first used.
    pub created_at: Option<Time>,
}

/// A page of tenants with their keys, by name. Empty while encryption is off.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TenantKeyList {
    pub tenants: Vec<TenantKeyInfo>,
    pub total: u64,
}

/// Which keys to rotate.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RotateKeys {
    /// Omit it to rotate the keys of all tenants.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tenant_id: Option<String>,
}
