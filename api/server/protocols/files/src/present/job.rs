//! Jobs as JSON.

use api_http::error::ApiError;
use api_ops::meta::table::item::ItemId;
use api_ops::meta::table::job::{Job as JobRow, JobFailure, JobState};
use api_types::v1::ItemType;
use api_types::v1::error::{ErrorCode, ItemError};
use api_types::v1::jobs::{Job, JobError, JobProgress, JobResult, JobStatus};
use node_base::JobId;

pub const fn status(state: JobState) -> JobStatus {
    match state {
        JobState::Queued => JobStatus::Queued,
        JobState::Running => JobStatus::Running,
        JobState::Succeeded => JobStatus::Succeeded,
        JobState::Failed => JobStatus::Failed,
        JobState::Cancelled => JobStatus::Cancelled,
    }
}

pub fn present(id: JobId, row: JobRow) -> Job {
    let result = row.result.map(|view| match view.id {
        ItemId::Folder(id) => (ItemType::Folder, id.to_string()),
        ItemId::File(id) => (ItemType::File, id.to_string()),
    });
    let error = row.failure.map(|failure| {
        let error = match failure {
            JobFailure::Refused(refusal) => ApiError::from(refusal),
            JobFailure::Error(message) => ApiError::new(ErrorCode::Unavailable, message),
        };
        let ItemError { code, detail, reason, params } = error.into_item();
        JobError { code, message: detail, reason, params }
    });
    Job {
        id: id.to_string(),
        kind: row.kind,
        status: status(row.state),
        tenant_id: row.tenant.map(|tenant| tenant.to_string()),
        created_by: row.owner.map(|user| user.to_string()),
        progress: JobProgress { done: row.progress.done, total: row.progress.total },
        failed_attempts: row.failed_attempts,
        result: result.map(|(resource_type, resource_id)| JobResult { resource_type, resource_id }),
        error,
        created_at: row.created_at.into(),
        updated_at: row.updated_at.into(),
        finished_at: row.finished_at.map(Into::into),
    }
}
