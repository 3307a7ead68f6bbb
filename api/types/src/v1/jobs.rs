//! Jobs: operations that run in the background, in bounded steps.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::{IntoParams, ToSchema};

use super::ItemType;
use super::error::{ErrorCode, ItemError};
use crate::Time;

/// The state of a job. `succeeded`, `failed` and `cancelled` are final.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum JobStatus {
    /// Waiting for a node, or for its next attempt.
    Queued,
    Running,
    Succeeded,
    Failed,
    Cancelled,
}

impl JobStatus {
    /// Whether the job has ended.
    pub const fn is_final(self) -> bool {
        matches!(self, Self::Succeeded | Self::Failed | Self::Cancelled)
    }
}

/// The progress of a job. Operations on folders count items.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct JobProgress {
    pub done: u64,
    /// Null until the job knows how much there is to do.
    pub total: Option<u64>,
}

/// The item that a job created or moved.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct JobResult {
    pub resource_type: ItemType,
    pub resource_id: String,
}

/// Why a job failed, or why its last attempt did.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct JobError {
    /// The code that the waiting request returns for this error.
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub code: ErrorCode,
    pub message: String,
    /// The cause, such as `file_locked`. For an unknown one, use `code`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub reason: String,
    /// The values that belong to `reason`. Any of them may be absent.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub params: BTreeMap<String, Value>,
}

impl From<JobError> for ItemError {
    fn from(JobError { code, message, reason, params }: JobError) -> Self {
        Self { code, detail: message, reason, params }
    }
}

/// A background job.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Job {
    pub id: String,
    /// `copy`, `move`, `delete`, `purge`, `bulk`, or the name of a system job. More will be added.
    pub kind: String,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub status: JobStatus,
    /// Null for a job of the whole cluster.
    pub tenant_id: Option<String>,
    /// Null for a job that the system started.
    pub created_by: Option<String>,
    pub progress: JobProgress,
    /// Consecutive attempts that have failed.
    pub failed_attempts: u32,
    /// Set when a copy or move has succeeded.
    pub result: Option<JobResult>,
    pub error: Option<JobError>,
    pub created_at: Time,
    pub updated_at: Time,
    pub finished_at: Option<Time>,
}

/// Jobs, newest first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct JobList {
    pub jobs: Vec<Job>,
    pub total: u64,
}

/// Whose jobs are listed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum JobScope {
    /// The caller's.
    #[default]
    Own,
    /// All jobs of the caller's tenant. Requires a tenant administrator.
    Tenant,
    /// All jobs, including those of the system. Requires a cluster administrator.
    Cluster,
}

/// Which jobs are listed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct JobsQuery {
    #[serde(default)]
    #[param(inline)]
    pub scope: JobScope,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(inline)]
    pub status: Option<JobStatus>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1, maximum = 100, default = 50)]
    pub limit: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 0, default = 0)]
    pub offset: Option<u32>,
}
