//! A file's versions, and reading their content.

use node_base::{ConflictId, FileId};
use raft_meta::command::item::{DeleteVersion, RestoreVersion};
use raft_meta::outcome::ItemView;
use raft_meta::query::page::Page;
use raft_meta::query::version::{self, NumberedVersion, VersionSelector};

use super::{Files, Operation};
use crate::error::OpError;
use crate::gate::{FileVersion, FoundVersion, OpenContent};

impl Files<'_> {
    /// Opens a version of a file for reading. Requires READ, and the content must pass the gate.
    pub async fn open(&self, file: FileId, which: VersionSelector) -> Result<OpenContent, OpError> {
        self.run(Operation::Open, self.ops.gate(self.call).open(file, which)).await
    }

    /// Like [`Self::open`], for the version that [`Self::locate`] has found for the same actor.
    pub async fn open_found(&self, found: FoundVersion) -> Result<OpenContent, OpError> {
        self.run(Operation::Open, self.ops.gate(self.call).open_found(found)).await
    }

    /// Opens the client's content that an unresolved conflict over a file holds. Requires READ.
    pub async fn open_conflict(&self, conflict: ConflictId) -> Result<OpenContent, OpError> {
        self.run(Operation::Open, self.ops.gate(self.call).open_conflict(conflict)).await
    }

    /// Returns a version's size and chunk list, even if it is infected. Requires READ.
    pub async fn describe_version(
        &self,
        file: FileId,
        which: VersionSelector,
    ) -> Result<FileVersion, OpError> {
        self.run(Operation::Open, self.ops.gate(self.call).describe(file, which)).await
    }

    /// Returns a page of a file's versions, newest first. Requires READ.
    pub async fn list_versions(
        &self,
        file: FileId,
        offset: u64,
        limit: u32,
    ) -> Result<Page<NumberedVersion>, OpError> {
        let page = self.ops.query(self.call, move |tables, viewer| {
            version::list(tables, viewer, file, offset, limit)
        });
        self.run(Operation::ListVersions, page).await
    }

    /// Adds a new current version with the content of version `number`, and returns the file.
    pub async fn restore_version(&self, file: FileId, number: u32) -> Result<ItemView, OpError> {
        let command = RestoreVersion { file, number };
        self.run(Operation::RestoreVersion, self.ops.propose(self.call, command)).await
    }

    /// Permanently deletes a version that is not the current one.
    pub async fn delete_version(&self, file: FileId, number: u32) -> Result<(), OpError> {
        let command = DeleteVersion { file, number };
        self.run(Operation::DeleteVersion, self.ops.propose(self.call, command)).await
    }
}
