//! Operations of sync clients: reading a whole tree, and applying many changes in one commit.

use node_base::{FolderId, ShareId};
use raft_meta::command::output::SyncOutput;
use raft_meta::command::sync::Apply;
use raft_meta::outcome::SyncResult;
use raft_meta::query::feed::{self, Stream};

use super::{Files, Operation};
use crate::error::OpError;
use crate::follow::SnapshotReader;

/// The result of applying a device's changes.
#[derive(Debug, Clone, PartialEq)]
pub struct AppliedChanges {
    /// One result per change, in order.
    pub results: Vec<SyncResult>,
    /// The position in the share's change feed after these changes.
    pub cursor: String,
}

impl Files<'_> {
    /// Validates each change in order, and commits those that pass together.
    pub async fn apply_changes(&self, changes: Apply) -> Result<AppliedChanges, OpError> {
        let stream = Stream::Share(changes.share);
        let apply = async {
            let SyncOutput { results, incarnation, position } =
                self.ops.propose(self.call, changes).await?;
            let cursor = self.ops.query(self.call, move |tables, viewer| {
                Ok(feed::cursor_at(tables, viewer, stream, (incarnation, position))?)
            });
            Ok(AppliedChanges { results, cursor: cursor.await? })
        };
        self.run(Operation::ApplyChanges, apply).await
    }

    /// Starts listing everything that the actor can read in a share, or below one of its folders.
    pub async fn snapshot(
        &self,
        share: ShareId,
        folder: Option<FolderId>,
    ) -> Result<SnapshotReader, OpError> {
        self.run(Operation::Snapshot, self.ops.feed().snapshot(self.call, share, folder)).await
    }
}
