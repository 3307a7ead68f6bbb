//! Why a request to a destination failed.

use api_egress::EgressError;

/// Statuses that a request's content can cause. Web application firewalls use 403 and 406.
const REJECTION_STATUSES: [u16; 5] = [400, 403, 406, 413, 422];

/// Returns whether a status blames the content. 403 and 406 can also mean wrong settings.
pub(crate) fn blames_content(status: u16) -> bool {
    matches!(status, 400 | 413 | 422)
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct SendFailure {
    pub(crate) reason: String,
    /// Whether a request with less content could succeed.
    pub(crate) is_rejection: bool,
}

impl SendFailure {
    pub(crate) fn outage(reason: impl ToString) -> Self {
        Self { reason: reason.to_string(), is_rejection: false }
    }

    pub(crate) fn rejection(reason: String) -> Self {
        Self { reason, is_rejection: true }
    }

    pub(crate) fn of_status(status: u16, reason: String) -> Self {
        Self { reason, is_rejection: REJECTION_STATUSES.contains(&status) }
    }
}

impl From<EgressError> for SendFailure {
    fn from(error: EgressError) -> Self {
        // Error responses quote the rejected values, so a smaller batch has a smaller response.
        Self { is_rejection: matches!(error, EgressError::TooLarge(_)), ..Self::outage(error) }
    }
}
