//! A file that was edited locally and deleted on the server is taken out of the server's trash.
//! The edit then becomes its next version, and its permissions stay in effect.

use std::collections::BTreeSet;

use api_client::{CallError, Client};
use api_sync_core::{Base, Step, Trees, split};
use api_types::v1::ItemType;
use api_types::v1::error::ErrorCode;

/// Restores the files that the plan would upload as new ones, each at most once per `tried`.
/// Returns whether any was restored, which makes the plan outdated.
pub(super) async fn edited_files(
    client: &Client,
    trees: &Trees,
    steps: &[Step],
    tried: &mut BTreeSet<String>,
) -> Result<bool, CallError> {
    let mut has_restored = false;
    for step in steps {
        let Step::Upload { path, replaces: None, .. } = step else { continue };
        let Some(Base::File(was)) = trees.base.get(path) else { continue };
        // A deleted folder is not brought back, with all else in it, for one file.
        let folder = split(path).0;
        let has_folder = folder.is_empty() || trees.remote.contains_key(folder);
        if !has_folder || was.id.is_empty() || !tried.insert(was.id.clone()) {
            continue;
        }
        let restored = match client.file(&was.id).await {
            Err(error) if error.code() == Some(ErrorCode::Trashed) => {
                client.restore_item(ItemType::File, &was.id).await.map(|_| true)
            }
            other => other.map(|_| false),
        };
        match restored {
            Ok(restored) => has_restored |= restored,
            Err(error) if error.is_transient() => return Err(error),
            Err(error) => tracing::debug!(%error, path, "the edit is uploaded as a new file"),
        }
    }
    Ok(has_restored)
}
