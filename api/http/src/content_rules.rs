//! The response to a new link or a grant to a guest that content rules match.

use api_ops::meta::table::acl::Target;
use api_ops::meta::table::content_rule::RuleAction;
use api_ops::meta::table::item::ItemId;
use api_ops::{Call, Ops};
use api_types::v1::error::ErrorCode;
use node_base::UserId;

use crate::error::ApiError;

/// Refuses a link to a file that a rule blocks, and returns the names of the rules that warn.
pub async fn check_new_link(ops: &Ops, call: &Call, root: Target) -> Result<Vec<String>, ApiError> {
    let Target::Item(ItemId::File(file)) = root else { return Ok(Vec::new()) };
    let matches = Box::pin(ops.content_rules().check_file_for_link(call, file)).await?;
    if let Some(rule) = matches.iter().find(|rule| rule.action == RuleAction::BlockExternal) {
        let message = format!(
            "The content rule \"{}\" does not allow external links to this file. Remove the \
             matching content, or ask an administrator.",
            rule.name
        );
        return Err(ApiError::new(ErrorCode::LinkNotAllowed, message));
    }
    Ok(matches.into_iter().map(|rule| rule.name).collect())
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
    let matches = Box::pin(check).await?;
    if let Some(rule) = matches.iter().find(|rule| rule.action == RuleAction::BlockExternal) {
        let message = format!(
            "The content rule \"{}\" does not allow sharing this file with guests. Remove the \
             matching content, or ask an administrator.",
            rule.name
        );
        return Err(ApiError::new(ErrorCode::PermissionDenied, message));
    }
    Ok(matches.into_iter().map(|rule| rule.name).collect())
}
