//! On whose authority an administrative operation runs.

use raft_meta::TypedCommand;

use crate::call::{Call, Ops};
use crate::error::OpError;

/// The authority for an operation that both administrators and the operator may run.
///
/// It has no default and no conversion from an `Option`, so that a missing caller never becomes the
/// operator.
#[derive(Debug, Clone, Copy)]
pub enum Authority<'a> {
    /// An authenticated caller, whose permissions are checked.
    User(&'a Call),
    /// The owner of the node's data directory, who needs no permission.
    Operator,
}

impl Ops {
    /// Commits a user's command as that user, and the operator's as this node.
    ///
    /// # Errors
    /// If apply rejects the command or it cannot be committed.
    pub async fn propose_as<C: TypedCommand>(
        &self,
        authority: Authority<'_>,
        command: C,
    ) -> Result<C::Output, OpError> {
        match authority {
            Authority::User(call) => self.propose(call, command).await,
            Authority::Operator => self.propose_as_node(command).await,
        }
    }
}
