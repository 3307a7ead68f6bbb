//! The commands that a token with a limit or a delegation may send. All others are refused.
//!
//! A command belongs here only if the evaluator checks every item that it reads or changes, and if
//! it creates no access that outlives the token.

#[cfg(test)]
mod tests;

use node_base::Permission;
use raft_schema::caller::{Caller, UserCaller};
use raft_schema::command::comment::CommentCommand;
use raft_schema::command::dav::DavCommand;
use raft_schema::command::lock::LockCommand;
use raft_schema::command::save::SaveCommand;
use raft_schema::command::{Command, JobCommand, SyncCommand};
use raft_schema::outcome::Refusal;

use super::Step;

pub(super) fn check_command(step: &Step<'_>, command: &Command) -> Result<(), Refusal> {
    match step.caller {
        Caller::User(user) if user.is_narrowed() && !is_allowed(user, command) => {
            Err(Refusal::TokenLimited)
        }
        _ => Ok(()),
    }
}

fn is_allowed(user: &UserCaller, command: &Command) -> bool {
    match command {
        Command::Withdraw
        | Command::Item(_)
        | Command::Upload(_)
        | Command::Attribute(_)
        | Command::Access(_)
        | Command::Job(JobCommand::Subtree { .. } | JobCommand::Cancel { .. })
        | Command::Sync(SyncCommand::Apply { .. } | SyncCommand::ResolveConflict { .. })
        | Command::Lock(LockCommand::Acquire { .. } | LockCommand::Refresh { .. })
        | Command::Dav(
            DavCommand::SetProperties { .. }
            | DavCommand::Overwrite { .. }
            | DavCommand::UndoDeletions { .. },
        )
        | Command::Save(
            SaveCommand::TransferByName { .. }
            | SaveCommand::DeleteByName { .. }
            | SaveCommand::ReserveName { .. }
            | SaveCommand::DeclarePredecessors { .. },
        ) => true,
        // These write without asking the evaluator for WRITE.
        Command::Lock(LockCommand::Release { .. })
        | Command::Comment(
            CommentCommand::AddComment { .. }
            | CommentCommand::EditComment { .. }
            | CommentCommand::DeleteComment { .. }
            | CommentCommand::ResolveThread { .. },
        ) => has(user, Permission::Write),
        Command::Dav(
            DavCommand::StartMultipart { .. }
            | DavCommand::PutPart { .. }
            | DavCommand::DiscardMultipart { .. },
        ) => has(user, Permission::Write) || has(user, Permission::Create),
        // These rewrite the user's WebDAV names, so the token must see all shares.
        Command::Dav(
            DavCommand::StoreMountNames { .. }
            | DavCommand::StoreSharedNames { .. }
            | DavCommand::NoteRefusedDeletion { .. },
        ) => user.limit.is_none_or(|limit| limit.root.is_none()) && has(user, Permission::Read),
        _ => false,
    }
}

fn has(user: &UserCaller, permission: Permission) -> bool {
    user.limit.is_none_or(|limit| limit.mask.contains(permission))
}
