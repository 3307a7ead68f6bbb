//! The two ways in which work fails: for one path, or for the whole run.

use api_connectors_source::{ErrorKind, SourceError};
use api_ops::OpError;
use api_ops::meta::Refusal;
use api_ops::meta::outcome::QuotaLevel;
use api_ops::meta::query::connector::SPONSOR_INACTIVE;

/// Why a run cannot continue.
#[derive(Debug)]
pub(super) enum Stop {
    /// The job is retried, on this node or another.
    Cluster(OpError),
    Source(SourceError),
    /// The run fails with this message.
    Failed(String),
}

/// Why a step failed.
#[derive(Debug)]
pub(super) enum Failure {
    Path(String),
    /// The source is no longer as it was scanned.
    Outdated(String),
    /// A user has the file open, on either side.
    Locked(String),
    /// The source denies it to the connector's account.
    Denied(SourceError),
    Stop(Stop),
}

impl Failure {
    pub(super) fn refused(refusal: &Refusal) -> Self {
        match refusal {
            Refusal::FileLocked { .. } => Self::Locked(describe(refusal)),
            _ => Self::Path(describe(refusal)),
        }
    }
}

impl From<SourceError> for Stop {
    fn from(error: SourceError) -> Self {
        Self::Source(error)
    }
}

impl From<OpError> for Stop {
    fn from(error: OpError) -> Self {
        match error {
            OpError::Refused(Refusal::LeaseLost) => Self::Cluster(error),
            OpError::Refused(Refusal::SourceInactive) => Self::Failed(SPONSOR_INACTIVE.to_owned()),
            OpError::Refused(Refusal::Suspended | Refusal::NotFound(_)) => Self::Failed(
                "The connector's service account or its tenant is suspended or deleted. Activate \
                 the account, or save the connector again to replace a deleted one."
                    .to_owned(),
            ),
            OpError::Refused(refusal) => Self::Failed(describe(&refusal)),
            OpError::DrivesFull => Self::Failed("The drives are full. Add space.".to_owned()),
            error => Self::Cluster(error),
        }
    }
}

impl From<Stop> for Failure {
    fn from(stop: Stop) -> Self {
        Self::Stop(stop)
    }
}

impl From<SourceError> for Failure {
    fn from(error: SourceError) -> Self {
        match error.kind {
            _ if error.ends_run() => Self::Stop(error.into()),
            ErrorKind::Changed | ErrorKind::NotFound | ErrorKind::AlreadyExists => {
                Self::Outdated(error.message)
            }
            ErrorKind::AccessDenied => Self::Denied(error),
            ErrorKind::Locked => Self::Locked(error.message),
            _ => Self::Path(error.message),
        }
    }
}

impl From<OpError> for Failure {
    fn from(error: OpError) -> Self {
        match error {
            OpError::Refused(refusal)
                if !matches!(refusal, Refusal::LeaseLost | Refusal::SourceInactive) =>
            {
                Self::refused(&refusal)
            }
            OpError::Withheld(withheld) => {
                Self::Path(format!("It was not copied to the source: {withheld}."))
            }
            error => Self::Stop(error.into()),
        }
    }
}

/// Returns the message for a change that ScaiDrive has refused.
pub(super) fn describe(refusal: &Refusal) -> String {
    match refusal {
        Refusal::QuotaExceeded { level, .. } => {
            let holder = match level {
                QuotaLevel::User => {
                    "the file's owner (for an imported file, the service account with the \
                     connector's name)"
                }
                QuotaLevel::Sponsor => "the sponsor of the guest who owns the file",
                QuotaLevel::Share => "the target share",
                QuotaLevel::Group => "the group that owns the target share",
                QuotaLevel::Tenant => "the tenant",
                QuotaLevel::Partner => "the tenant's partner",
            };
            format!("The quota of {holder} is reached. Raise it or free space.")
        }
        Refusal::FileTooLarge { limit } => {
            format!("The file exceeds the tenant's maximum file size of {limit} bytes.")
        }
        Refusal::NameConflict { .. } => {
            "Another item in ScaiDrive has this name, possibly in another case.".to_owned()
        }
        Refusal::PreconditionFailed | Refusal::Trashed | Refusal::NotFound(_) => {
            "The item changed in ScaiDrive during the run. The next run tries again.".to_owned()
        }
        other => format!("ScaiDrive refused the change: {other}."),
    }
}
