//! The errors of external links.

use api_ops::meta::table::link::LinkRefusal;
use api_types::v1::error::ErrorCode;

use super::ApiError;

/// Returns the status and message for a link's refusal.
pub fn refusal_error(refusal: LinkRefusal) -> ApiError {
    use LinkRefusal as Why;
    let (code, next_step) = match refusal {
        Why::Revoked | Why::Deleted => (ErrorCode::Expired, " Create a new link."),
        Why::Expired | Why::LimitReached => (ErrorCode::Expired, " Ask the sender for a new link."),
        Why::Trashed => (ErrorCode::Trashed, " Ask the sender to restore it."),
        Why::Disabled | Why::PasswordPolicy | Why::CreatorDenied | Why::IpNotAllowed => {
            (ErrorCode::LinkNotAllowed, " Contact the sender.")
        }
        Why::SharingOff | Why::EmailNotAllowed | Why::ActionNotAllowed | Why::ContentBlocked => {
            (ErrorCode::LinkNotAllowed, "")
        }
        Why::PasswordRequired | Why::EmailRequired | Why::WrongPassword | Why::WrongCode => {
            (ErrorCode::LinkPasswordRequired, "")
        }
        Why::MailUnavailable => (ErrorCode::Unavailable, " Try again later."),
    };
    ApiError::new(code, format!("{refusal}{next_step}"))
}
