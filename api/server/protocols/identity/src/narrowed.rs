//! Refuses a token with a limit or a delegation, unless the route's [`Cost`] accepts such tokens.

use api_http::error::ApiError;
use api_http::limits::{Cost, NarrowedTokens};
use api_ops::meta::UserCaller;
use api_types::v1::error::ErrorCode;
use http::request::Parts;

pub(crate) fn require_route(parts: &Parts, caller: &UserCaller) -> Result<(), ApiError> {
    if !caller.is_narrowed() {
        return Ok(());
    }
    let is_accepted = match parts.extensions.get::<Cost>().map(Cost::narrowed_tokens) {
        None | Some(NarrowedTokens::Refused) => false,
        Some(NarrowedTokens::WithoutRoot) => caller.limit.is_none_or(|limit| limit.root.is_none()),
        Some(NarrowedTokens::All) => true,
    };
    if is_accepted {
        return Ok(());
    }
    let sentence = "A narrowed token cannot make this request. It only reads, changes and searches \
                    the files within its limit. Use the user's own sign-in instead.";
    Err(ApiError::new(ErrorCode::PermissionDenied, sentence))
}
