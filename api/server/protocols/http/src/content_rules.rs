//! The response to a new link or a grant to a guest that content rules match or cannot check.

use api_ops::content_rules::{Findings, Unchecked};
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::item::ItemId;
use api_ops::{Call, Ops, Withheld};
use api_types::v1::error::ErrorCode;
use api_types::v1::reason::{self, Reason};
use node_base::UserId;

use crate::error::ApiError;

/// Refuses a link to a file that a rule blocks or cannot check, and returns the names of the rules
/// that warn.
pub async fn check_new_link(ops: &Ops, call: &Call, root: Target) -> Result<Vec<String>, ApiError> {
    let Target::Item(ItemId::File(file)) = root else { return Ok(Vec::new()) };
    let findings = Box::pin(ops.content_rules().check_file_for_link(call, file)).await?;
    if let Some(rule) = findings.blocking_rule() {
        let message = format!(
            "The content rule \"{}\" does not allow external links to this file. Remove the \
             matching content, or ask an administrator.",
            rule.name
        );
        return Err(ApiError::new(ErrorCode::LinkNotAllowed, message));
    }
    warnings_if_checked(findings)
}

/// Like [`check_new_link`], for a grant to these users and addresses if one of them is or would
/// become a guest.
pub async fn check_new_grant(
    ops: &Ops,
    call: &Call,
    target: Target,
    users: Vec<UserId>,
    addresses: Vec<String>,
) -> Result<Vec<String>, ApiError> {
    let Target::Item(ItemId::File(file)) = target else { return Ok(Vec::new()) };
    let check = ops.content_rules().check_file_for_grant(call, file, (users, addresses));
    let findings = Box::pin(check).await?;
    if let Some(rule) = findings.blocking_rule() {
        let message = format!(
            "The content rule \"{}\" does not allow sharing this file with guests. Remove the \
             matching content, or ask an administrator.",
            rule.name
        );
        return Err(ApiError::new(ErrorCode::PermissionDenied, message));
    }
    warnings_if_checked(findings)
}

fn warnings_if_checked(findings: Findings) -> Result<Vec<String>, ApiError> {
    match findings.unchecked {
        None => Ok(findings.matches.into_iter().map(|rule| rule.name).collect()),
        Some(Unchecked::Pending) => Err(Withheld::CheckPending.into()),
        Some(Unchecked::Scanned | Unchecked::Unreadable) => {
            let message = "The content rules could not check this file. To share it anyway, \
                           confirm that in its share dialog in the web app.";
            let reason = Reason::new(reason::CONTENT_NOT_CONFIRMED);
            Err(ApiError::new(ErrorCode::PermissionDenied, message).because(reason))
        }
    }
}
