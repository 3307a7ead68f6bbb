//! The errors that guests get.

use api_ops::meta::table::guest::GuestRefusal;
use api_types::v1::error::ErrorCode;

pub(super) const fn sentence(refusal: GuestRefusal) -> (ErrorCode, &'static str) {
    match refusal {
        GuestRefusal::SharingOff => (
            ErrorCode::AuthzUserSuspended,
            "This organization has turned off access for guests. Contact the person who invited \
             you.",
        ),
        GuestRefusal::Expired => (
            ErrorCode::AuthzUserSuspended,
            "Your guest account has expired. Ask the person who invited you to share with you \
             again.",
        ),
        GuestRefusal::NotAllowed => {
            (ErrorCode::PermissionDenied, "A guest cannot do this. Ask the person who invited you.")
        }
        GuestRefusal::ContentBlocked => (
            ErrorCode::PermissionDenied,
            "A content rule of this organization does not allow guests to open this file. Contact \
             the person who shared it.",
        ),
    }
}
