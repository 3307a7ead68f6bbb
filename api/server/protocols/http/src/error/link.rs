//! The errors of external links.

use api_ops::meta::table::link::LinkRefusal;
use api_types::v1::error::ErrorCode;
use api_types::v1::reason::{self, Reason};

use super::ApiError;
use crate::language::{tr_with, translate_error};

/// The refusals after which a visitor should ask the sender for a new link.
const ENDED: [(LinkRefusal, &str); 2] = [
    (LinkRefusal::Expired, reason::LINK_EXPIRED),
    (LinkRefusal::LimitReached, reason::LINK_LIMIT_REACHED),
];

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
    let name = ENDED.iter().find(|it| it.0 == refusal).map_or(reason::UNSPECIFIED, |it| it.1);
    ApiError::new(code, format!("{refusal}{next_step}")).because(Reason::new(name))
}

fn ending(error: &ApiError) -> Option<LinkRefusal> {
    ENDED.iter().find(|it| it.1 == error.reason.name).map(|it| it.0)
}

/// Names the sender in the error of a link that has ended.
pub fn name_sender(error: ApiError, sender: &str) -> ApiError {
    let Some(refusal) = ending(&error) else { return error };
    let text = format!("{refusal} Ask {sender} for a new link.");
    ApiError::new(error.code, text).because(error.reason.with("sender", sender))
}

/// Translates an error to which [`name_sender`] has added a name.
pub fn translate_with_sender(error: &ApiError) -> Option<String> {
    let advice = tr_with("Ask {name} for a new link.", &[("name", &error.reason.text("sender")?)]);
    Some(format!("{} {advice}", translate_error(error.code, &ending(error)?.to_string())))
}
