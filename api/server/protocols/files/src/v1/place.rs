//! Parsing and conversion that the file, folder and upload handlers share.

use api_http::error::ApiError;
use api_http::extract::id;
use api_ops::Call;
use api_ops::meta::command::output::CommitResult;
use api_ops::meta::outcome::ItemView;
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::item::{ItemId, Parent};
use api_types::v1::error::ErrorCode;
use api_types::v1::folders::ROOT;
use api_types::v1::reason::{Reason, VERSION_OUTDATED};
use node_base::TenantId;

use crate::present;
use crate::state::FileState;

/// Returns what `root` means: the share's root, or the folder to which the token is limited.
pub fn root(call: &Call) -> Parent {
    match call.actor.limit()?.root? {
        Target::Item(ItemId::Folder(folder)) => Some(folder),
        Target::Item(ItemId::File(_)) | Target::Share(_) => None,
    }
}

/// Replaces the id `root` with that of the caller's [`root`], if that is a folder.
pub fn expand_root(root: Parent, text: &str) -> String {
    root.filter(|_| text == ROOT).map_or_else(|| text.to_owned(), |folder| folder.to_string())
}

/// Parses a folder id in the body. An absent field, null and `root` mean the caller's [`root`].
pub fn parent(root: Parent, field: &str, text: Option<&str>) -> Result<Parent, ApiError> {
    match text {
        None | Some(ROOT) => Ok(root),
        Some(text) => id("body", field, text).map(Some),
    }
}

/// Returns the committed file, or a 409 error that describes the conflict.
pub(super) fn committed(
    state: &FileState,
    tenant: TenantId,
    result: CommitResult,
) -> Result<ItemView, ApiError> {
    match result {
        CommitResult::Committed(view) => Ok(*view),
        CommitResult::Conflicted(conflict, row) => {
            let message = "The file has changed since the base version. The upload is kept in a \
                           conflict; resolve the conflict to use it.";
            let mut error = ApiError::new(ErrorCode::VersionConflict, message);
            state.metrics.conflict(present::conflict::kind(row.kind));
            error.more.conflict = Some(Box::new(present::conflict(tenant, conflict, &row)));
            Err(error.because(Reason::new(VERSION_OUTDATED)))
        }
    }
}
