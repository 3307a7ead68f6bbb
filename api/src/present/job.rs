//! The state of a job.

use api_ops::meta::table::job::JobState;
use api_types::v1::jobs::JobStatus;

pub(crate) const fn status(state: JobState) -> JobStatus {
    match state {
        JobState::Queued => JobStatus::Queued,
        JobState::Running => JobStatus::Running,
        JobState::Succeeded => JobStatus::Succeeded,
        JobState::Failed => JobStatus::Failed,
        JobState::Cancelled => JobStatus::Cancelled,
    }
}
