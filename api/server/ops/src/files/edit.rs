//! Stores an office editor's save as the next version, or else as a conflict.

use node_base::{FileId, Name, UploadId, VersionId, limits};
use raft_meta::Refusal;
use raft_meta::command::editor::{KeepEdit, StageEdit};
use raft_meta::command::item::CommitFile;
use raft_meta::command::output::{CommitOutput, CommitResult};
use raft_meta::command::upload::Complete;
use raft_meta::command::{ComputedChecksum, FileDestination, NewFile};
use raft_meta::outcome::ItemView;

use super::{FileDetails, Files, StagedContent};
use crate::call::{Call, Ops};
use crate::error::OpError;
use crate::write::WrittenContent;

/// The file that an editor saves.
#[derive(Debug, Clone)]
pub struct Edit {
    pub file: FileId,
    /// Names the conflict if the file is gone.
    pub name: Name,
    /// The version to replace, or why the save may not replace any.
    pub base: Result<VersionId, Refusal>,
}

/// Where a save was stored.
#[derive(Debug)]
pub enum EditResult {
    Saved(Box<ItemView>),
    /// In a conflict, for this reason. `PreconditionFailed` means that the file has changed.
    Kept(Refusal),
}

impl Files<'_> {
    /// Stores content from [`Self::stage`], even if the caller goes away. If not even a conflict
    /// can keep it, fails with the reason for which it is no version.
    pub async fn save_edit(
        &self,
        content: StagedContent,
        edit: Edit,
    ) -> Result<EditResult, OpError> {
        let content = Box::pin(content.finish()).await?;
        let save =
            EditSave { ops: self.ops.clone(), call: self.call.clone(), content, upload: None };
        self.ops.run_to_completion(self.call, Box::pin(save.run(edit))).await
    }
}

/// Unlike other writes, this one keeps its chunks after the first refusal.
struct EditSave {
    ops: Ops,
    call: Call,
    content: WrittenContent,
    /// The upload session that has all chunks, once there is one.
    upload: Option<UploadId>,
}

impl EditSave {
    async fn run(mut self, edit: Edit) -> Result<EditResult, OpError> {
        let copies = self.content.uncommitted.take();
        let result = self.store(edit).await;
        if matches!(result, Err(OpError::Refused(_))) {
            self.ops.drop_refused(self.call.tenant(), copies).await;
        }
        match self.upload {
            Some(upload) => self.ops.abort_if_refused(&self.call, upload, result).await,
            None => result,
        }
    }

    async fn store(&mut self, Edit { file, name, base }: Edit) -> Result<EditResult, OpError> {
        let replaced = match base {
            Ok(base) => Box::pin(self.replace(file, base)).await,
            Err(refusal) => Err(refusal.into()),
        };
        match replaced {
            Ok(CommitResult::Committed(view)) => Ok(EditResult::Saved(view)),
            Ok(CommitResult::Conflicted(..)) => Ok(EditResult::Kept(Refusal::PreconditionFailed)),
            Err(OpError::Refused(reason)) => match Box::pin(self.keep(file, name)).await {
                Ok(()) => Ok(EditResult::Kept(reason)),
                Err(OpError::Refused(refusal)) => {
                    tracing::warn!(%file, %reason, %refusal, "cannot keep an editor's save");
                    Err(reason.into())
                }
                Err(error) => Err(error),
            },
            Err(error) => Err(error),
        }
    }

    async fn replace(&mut self, file: FileId, base: VersionId) -> Result<CommitResult, OpError> {
        let Self { ops, call, content, upload } = self;
        let destination = FileDestination::Replace { file, base: Some(base) };
        let details =
            FileDetails { client_modified_at: Some(ops.world.wall()), ..FileDetails::default() };
        let output: CommitOutput = if content.chunks.len() <= limits::MANIFEST_PAGE {
            let file = NewFile { destination, content: details.with_content(content.clone()) };
            ops.propose(call, CommitFile { file }).await?
        } else {
            let upload =
                *upload.insert(ops.stage_upload(call, destination, details, content).await?);
            let computed = Some(ComputedChecksum { sha256: content.sha256, replaced: 0 });
            ops.propose(call, Complete { upload, computed, declared: None }).await?
        };
        ops.drop_redundant(call.tenant(), &output.redundant.0);
        Ok(output.result)
    }

    async fn keep(&mut self, file: FileId, name: Name) -> Result<(), OpError> {
        let Self { ops, call, content, upload } = self;
        let upload = match *upload {
            Some(upload) => upload,
            None => {
                let id = ops.propose(call, StageEdit { file, size: content.size }).await?.upload;
                ops.fill_upload(call, *upload.insert(id), content).await?;
                id
            }
        };
        ops.propose(call, KeepEdit { file, name, upload, sha256: content.sha256 }).await.map(drop)
    }
}
