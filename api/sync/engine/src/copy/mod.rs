//! One-off uploads and downloads, outside any synced folder.

mod clashes;
mod folders;
mod get;
pub mod partial;
mod put;
pub mod send;
mod small;

use futures_util::{Stream, StreamExt};

pub use self::folders::{apply, created_item};
pub use self::get::{get, read_content};
pub use self::put::put;
use crate::failure::Failure;
use crate::transfer::engine::TransferError;

/// Collects the failures of transfers, and stops at one that all other files would have too.
async fn gather(
    mut results: impl Stream<Item = Vec<(String, TransferError)>> + Unpin,
    problems: &mut Vec<Failure>,
) {
    while let Some(mut failed) = results.next().await {
        // In an upload-only folder, this is success.
        failed.retain(|(_, error)| !matches!(error, TransferError::Unreadable(_)));
        let ends = failed.iter().any(|(_, error)| error.ends_the_run());
        problems.extend(failed.into_iter().map(|(path, error)| error.of(&path)));
        if ends {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::stream;

    use super::gather;
    use crate::transfer::engine::TransferError;

    #[tokio::test]
    async fn an_upload_that_cannot_be_read_back_succeeds() {
        let path = || "x".to_owned();
        let ended = [
            vec![(path(), TransferError::Unreadable(path()))],
            vec![(path(), TransferError::ChangedLocally(path()))],
        ];
        let mut problems = Vec::new();
        gather(stream::iter(ended), &mut problems).await;
        assert_eq!(problems.len(), 1);
    }
}
