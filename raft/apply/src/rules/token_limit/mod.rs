//! Enforces each command's `tokens` clause for a token with a limit or a delegation.

#[cfg(test)]
mod tests;

use node_base::Permission;
use raft_schema::caller::{Caller, UserCaller};
use raft_schema::command::{Command, TokenRule};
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
    let has = |permission| user.limit.is_none_or(|limit| limit.mask.contains(permission));
    match command.spec().restricted.tokens {
        TokenRule::Refused => false,
        TokenRule::Checked => true,
        TokenRule::WithWrite => has(Permission::Write),
        TokenRule::WithWriteOrCreate => has(Permission::Write) || has(Permission::Create),
        TokenRule::WithAllShares => {
            user.limit.is_none_or(|limit| limit.root.is_none()) && has(Permission::Read)
        }
    }
}
