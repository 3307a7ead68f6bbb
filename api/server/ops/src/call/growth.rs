//! Refuses the commands that would use up the last space for metadata, or go to deleted files.

use raft::{Raft, SpaceLevel};
use raft_meta::Command;
use raft_meta::command::comment::CommentCommand;
use raft_meta::command::connector::ConnectorCommand;
use raft_meta::command::link::LinkCommand;
use raft_meta::command::partial_restore::PartialRestoreCommand as RestoreCommand;
use raft_meta::command::transfer::TransferCommand;
use raft_meta::command::{
    ItemCommand, JobCommand, MaintenanceCommand, SubtreeOperation, SyncCommand, SyncEdit,
    UploadCommand,
};

use crate::error::OpError;

pub(super) fn require_space(raft: &Raft, command: &Command) -> Result<(), OpError> {
    if raft.must_not_write() && !is_needed_for_recovery(command) {
        return Err(OpError::unavailable());
    }
    if raft.must_not_grow() && (adds_items(command) || raft.space_level() == SpaceLevel::Exhausted)
    {
        return Err(OpError::DrivesFull);
    }
    Ok(())
}

/// A node that is paused falls behind the log, so its requests time out like those without a
/// quorum.
pub(super) fn explain(raft: &Raft, error: OpError) -> OpError {
    match error {
        OpError::Unavailable { retry_after, .. } => {
            let is_paused = raft.space_level() == SpaceLevel::Exhausted;
            OpError::Unavailable { retry_after, is_paused }
        }
        error => error,
    }
}

/// A command that was committed to deleted files has taken effect, but may not survive a restart.
pub(super) fn require_durable(raft: &Raft, command: &Command) -> Result<(), OpError> {
    if raft.is_metadata_deleted() && !is_needed_for_recovery(command) {
        return Err(OpError::Unknown);
    }
    Ok(())
}

/// Backups, audited reads and the replacement of a node commit these.
fn is_needed_for_recovery(command: &Command) -> bool {
    matches!(
        command,
        Command::Maintenance(MaintenanceCommand::PinChunks { .. })
            | Command::Backup(_)
            | Command::Audit(_)
            | Command::Cluster(_)
    )
}

/// Sign-ins, deletions and administration also write rows, but are needed to make space.
fn adds_items(command: &Command) -> bool {
    use ItemCommand::{CommitFile, CommitFiles, Copy, CreateFolder};
    use RestoreCommand::{ApplyBatch, ApplyRestrictedBatch};

    match command {
        Command::Item(
            CreateFolder { .. } | CommitFile { .. } | CommitFiles { .. } | Copy { .. },
        )
        | Command::Job(JobCommand::Subtree { operation: SubtreeOperation::Copy { .. }, .. })
        | Command::Attribute(_)
        | Command::Derived(_)
        | Command::Link(LinkCommand::DropFolder { .. } | LinkCommand::DropFiles { .. })
        | Command::Comment(CommentCommand::AddComment { .. })
        | Command::Connector(ConnectorCommand::ApplyChanges { .. })
        | Command::PartialRestore(ApplyBatch { .. } | ApplyRestrictedBatch { .. })
        | Command::Transfer(TransferCommand::ImportRows { .. }) => true,
        Command::Upload(upload) => !matches!(upload, UploadCommand::Abort { .. }),
        Command::Sync(SyncCommand::Apply { changes, .. }) => {
            !changes.iter().any(|change| matches!(change.edit, SyncEdit::Delete { .. }))
        }
        _ => false,
    }
}
