//! The rules for a token with a limit or a delegation: each command's `tokens` clause, and what
//! ends with the token.

#[cfg(test)]
mod binding_tests;
#[cfg(test)]
mod tests;

use node_base::{Permission, UploadId};
use raft_schema::caller::{Caller, UserCaller};
use raft_schema::command::{Command, TokenRule};
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::token::{TOKEN_BINDINGS_LEVEL, TokenBinding, TokenUploads};
use raft_schema::tables::TableError;

use super::{Step, Stop};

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

/// Returns whether the caller is a narrowed token that must leave nothing behind.
pub(super) fn is_bound(step: &Step<'_>) -> Result<bool, TableError> {
    Ok(step.user().is_ok_and(UserCaller::is_narrowed) && step.level()? >= TOKEN_BINDINGS_LEVEL)
}

/// Returns what ties a lock or an upload to the caller, if that is a narrowed token.
pub(super) fn binding(step: &Step<'_>) -> Result<Option<TokenBinding>, Stop> {
    if !is_bound(step)? {
        return Ok(None);
    }
    let caller = step.user()?;
    let key = caller.delegation.map(|it| (it.account, it.credential));
    Ok(Some(TokenBinding {
        user: caller.user,
        credential: key.or_else(|| caller.credential().map(|id| (caller.user, id))),
        password_epoch: caller.password_epoch,
        token_ids: caller.token_ids().collect(),
        expires_at: caller.exchange.as_ref().map(|it| it.expires_at),
        used_at: step.now,
    }))
}

/// Records that the caller, if it is a narrowed token, has started or continued an upload.
pub(super) fn bind_upload(step: &mut Step<'_>, id: UploadId) -> Result<(), Stop> {
    let Some(binding) = binding(step)? else { return Ok(()) };
    let key = (step.who()?.0, id);
    Ok(table::put::<TokenUploads>(step.tables, &key, &binding)?)
}
