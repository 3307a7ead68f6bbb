//! Takes a deleted file out of the server's trash when it has a local edit.
//!
//! Restored, it keeps its id, versions and permissions. Its links stay off if another user deleted
//! it. A deleted folder stays whole in the trash, so an edit in one becomes a new file. So does an
//! edit of a file that a moved folder has left behind, which would otherwise reach its old readers.

use api_client::{CallError, Client};
use api_types::v1::error::ErrorCode;

use crate::failure::is_outage;

/// Restores a file if it is in the trash. Returns whether it was restored.
pub(super) async fn file(client: &Client, id: &str) -> Result<bool, CallError> {
    let restored = match client.file(id).await {
        Err(error) if error.code() == Some(ErrorCode::Trashed) => {
            client.restore_for_edit(id).await.map(|_| true)
        }
        other => other.map(|_| false),
    };
    match restored {
        Err(error) if !is_outage(&error) => {
            tracing::debug!(%error, id, "the edit is uploaded as a new file");
            Ok(false)
        }
        other => other,
    }
}
