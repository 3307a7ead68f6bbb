//! Changes that an assistant makes through MCP tools. The user can undo each of them.

use node_base::{FileId, VersionId};
use raft_meta::Refusal;
use raft_meta::command::access::{ChangeByTool, ToolChange};
use raft_meta::command::output::{CommitOutput, CommitResult};
use raft_meta::command::{NewContent, ParentRef};
use raft_meta::outcome::ItemView;
use raft_meta::table::item::ItemId;

use super::{FileDetails, Files, Operation};
use crate::error::OpError;

impl Files<'_> {
    /// Creates a folder, unless the name is taken.
    pub async fn create_folder_by_tool(
        &self,
        place: ParentRef,
        name: String,
    ) -> Result<ItemView, OpError> {
        let change = Box::new(ToolChange::CreateFolder { place, name });
        let propose = self.ops.propose(self.call, ChangeByTool { change });
        changed_item(self.run(Operation::CreateFolder, propose).await?)
    }

    /// Creates a small file, unless the name is taken.
    pub async fn create_file_by_tool(
        &self,
        place: ParentRef,
        name: String,
        bytes: &[u8],
    ) -> Result<ItemView, OpError> {
        let change = |content| ToolChange::CreateFile { place, name, content };
        Box::pin(self.write_by_tool(bytes, FileDetails::default(), change)).await
    }

    /// Adds a small version, and keeps all earlier ones. Fails with
    /// [`Refusal::PreconditionFailed`] unless `base` is current.
    pub async fn update_file_by_tool(
        &self,
        file: FileId,
        (base, executable): (VersionId, bool),
        bytes: &[u8],
    ) -> Result<ItemView, OpError> {
        let change = |content| ToolChange::UpdateFile { file, base, content };
        let details = FileDetails { executable, ..FileDetails::default() };
        Box::pin(self.write_by_tool(bytes, details, change)).await
    }

    /// Renames an item, unless the name is taken. Requires WRITE.
    pub async fn rename_by_tool(&self, item: ItemId, name: String) -> Result<ItemView, OpError> {
        let change = Box::new(ToolChange::Rename { item, name });
        let propose = self.ops.propose(self.call, ChangeByTool { change });
        changed_item(self.run(Operation::Update, propose).await?)
    }

    /// Moves an item, unless its name is taken there. Requires DELETE on it.
    pub async fn move_by_tool(
        &self,
        item: ItemId,
        to: ParentRef,
        name: Option<String>,
    ) -> Result<ItemView, OpError> {
        let change = Box::new(ToolChange::Move { item, to, name });
        let propose = self.ops.propose(self.call, ChangeByTool { change });
        changed_item(self.run(Operation::Move, propose).await?)
    }

    async fn write_by_tool(
        &self,
        bytes: &[u8],
        details: FileDetails,
        change: impl FnOnce(NewContent) -> ToolChange + Send,
    ) -> Result<ItemView, OpError> {
        let mut staged = self.stage().await?;
        staged.push(bytes).await?;
        let finished = staged.finish().await?;
        // The lease must stay open until the commit has a result.
        let (ticket, copies) = (finished.ticket.clone(), finished.uncommitted.take());
        let change = Box::new(change(details.with_content(finished)));
        let (ops, call) = (self.ops.clone(), self.call.clone());
        let commit = async move {
            let output = ops.propose(&call, ChangeByTool { change }).await;
            if matches!(output, Err(OpError::Refused(_))) {
                ops.drop_refused(call.tenant(), copies).await;
            }
            drop(ticket);
            let output = output?;
            ops.drop_redundant(call.tenant(), &output.redundant.0);
            changed_item(output)
        };
        self.ops.run_to_completion(self.call, commit).await
    }
}

fn changed_item(output: CommitOutput) -> Result<ItemView, OpError> {
    match output.result {
        CommitResult::Committed(view) => Ok(*view),
        CommitResult::Conflicted(..) => Err(Refusal::PreconditionFailed.into()),
    }
}
