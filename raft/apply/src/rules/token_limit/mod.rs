//! Restricts *narrowed* tokens: those limited to a folder or some permissions, or acting for
//! another user. They may run only commands that allow it, and their locks and uploads end with
//! them.

#[cfg(test)]
mod binding_tests;
#[cfg(test)]
mod tests;

use node_base::{Permission, UploadId, feature};
use raft_schema::caller::{Caller, UserCaller};
use raft_schema::command::{Command, TokenRule};
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::token::{TokenBinding, TokenUploads};
use raft_schema::tables::TableError;

use super::{Abort, Txn};

pub(super) fn check_command(txn: &Txn<'_>, command: &Command) -> Result<(), Refusal> {
    match txn.caller {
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
        TokenRule::IfPermitted => true,
        TokenRule::WithWrite => has(Permission::Write),
        TokenRule::WithWriteOrCreate => has(Permission::Write) || has(Permission::Create),
        TokenRule::WithAllShares => {
            user.limit.is_none_or(|limit| limit.root.is_none()) && has(Permission::Read)
        }
    }
}

/// Returns whether the caller is a narrowed token that must leave nothing behind.
pub(super) fn is_bound(txn: &Txn<'_>) -> Result<bool, TableError> {
    Ok(txn.user().is_ok_and(UserCaller::is_narrowed) && txn.level()? >= feature::TOKEN_BINDINGS)
}

/// Returns what ties a lock or an upload to the caller, if that is a narrowed token.
pub(super) fn binding(txn: &Txn<'_>) -> Result<Option<TokenBinding>, Abort> {
    if !is_bound(txn)? {
        return Ok(None);
    }
    let caller = txn.user()?;
    Ok(Some(TokenBinding {
        user: caller.user,
        credential: caller.source_credential(),
        password_epoch: caller.password_epoch,
        token_ids: caller.token_ids().collect(),
        expires_at: caller.exchange.as_ref().map(|it| it.expires_at),
        used_at: txn.now,
    }))
}

/// Records that the caller, if it is a narrowed token, has started or continued an upload.
pub(super) fn bind_upload(txn: &mut Txn<'_>, id: UploadId) -> Result<(), Abort> {
    let Some(binding) = binding(txn)? else { return Ok(()) };
    let key = (txn.author()?.0, id);
    Ok(table::put::<TokenUploads>(txn.tables, &key, &binding)?)
}
