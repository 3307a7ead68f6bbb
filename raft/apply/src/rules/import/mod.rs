//! The rules for an import from another system: its own commands, and *import mode*, in which an
//! administrator's ordinary commands notify no one and create items for the share's owner.

mod account;
mod attribution;
mod journal;
pub(crate) mod password_hash;
#[cfg(test)]
mod tests;

use node_base::plant::{self, Bug};
use node_base::{Duration, Permission, PermissionSet, Sha256, UserId};
use raft_schema::caller::Caller;
use raft_schema::chain::Chain;
use raft_schema::command::import::{ImportCommand, ImportOutcome, ImportStatus};
use raft_schema::outcome::{CommandOutput, Invalid, Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::import::{AwaitedGroups, ImportOverrides, RecordedOverrides};
use raft_schema::table::people::{Groups, Principal, User, UserStatus, Users};

use super::{Abort, Txn, authorize, comment, guest, link, permission};

pub(crate) use account::{forget_login, put_login};

/// An import's override of a permission in a share is audited again after this long.
const OVERRIDE_INTERVAL: Duration = Duration::from_secs(3_600);

pub(super) fn run(txn: &mut Txn<'_>, command: &ImportCommand) -> Result<CommandOutput, Abort> {
    authorize::require_admin(txn)?;
    match command {
        ImportCommand::ImportPassword { user, hash, replaces } => {
            require_operator(txn)?;
            return account::set_password(txn, *user, hash, *replaces).map(CommandOutput::Import);
        }
        ImportCommand::ImportLogin { user, login } => {
            require_operator(txn)?;
            account::set_login(txn, *user, login.as_deref())?;
        }
        ImportCommand::ImportAccess { target, change } => {
            permission::imported_access::apply(txn, *target, change)?;
        }
        ImportCommand::ImportAttributions { items } => {
            if items.iter().any(|item| item.author.is_some() || !item.versions.is_empty()) {
                require_operator(txn)?;
            }
            return attribution::apply(txn, items).map(CommandOutput::Processed);
        }
        ImportCommand::ImportLink { link, replaces } => {
            require_operator(txn)?;
            return link::imported::put(txn, link, *replaces).map(CommandOutput::Import);
        }
        ImportCommand::RevokeImportedLink { token } => link::imported::revoke(txn, *token)?,
        ImportCommand::ImportComment { file, key, comment, replaces } => {
            require_operator(txn)?;
            let outcome = comment::imported::put(txn, (*file, key), comment.as_deref(), *replaces);
            return outcome.map(CommandOutput::Import);
        }
        ImportCommand::ImportFavorite { user, target, is_favorite } => {
            account::set_favorite(txn, *user, *target, *is_favorite)?;
        }
        ImportCommand::ImportGuest { email, name, sponsor } => {
            return guest::import(txn, (email, name), *sponsor);
        }
        ImportCommand::AwaitGroup { group } => {
            let key = (txn.author()?.0, *group);
            if !table::has::<Groups>(txn.reader(), &key)? {
                return Err(Refusal::NotFound(ResourceKind::Group).into());
            }
            table::put::<AwaitedGroups>(txn.tables, &key, &())?;
        }
        ImportCommand::SetGroupBonds { user, bonds } => permission::bonds::set(txn, *user, bonds)?,
        ImportCommand::RaiseAcl { folder } => permission::imported_access::raise(txn, *folder)?,
        ImportCommand::WriteJournal { id, writer, step } => journal::write(txn, *id, writer, step)?,
        ImportCommand::MarkMove { connector } => super::connector::mark_move(txn, *connector)?,
        ImportCommand::DeleteJournal { id } => {
            return journal::delete(txn, *id).map(CommandOutput::Processed);
        }
    }
    Ok(CommandOutput::Done)
}

fn require_operator(txn: &Txn<'_>) -> Result<(), Abort> {
    authorize::require_partner_admin(txn, None)
}

/// Returns whether the caller is in import mode.
pub(crate) fn is_active(txn: &Txn<'_>) -> bool {
    matches!(txn.caller, Caller::User(user) if user.is_importing)
}

/// Refuses import mode to all but administrators.
pub(super) fn check_mode(txn: &Txn<'_>) -> Result<(), Abort> {
    if is_active(txn) { authorize::require_admin(txn) } else { Ok(()) }
}

/// Returns the owner of an item that the caller creates in this folder.
pub(crate) fn new_owner(txn: &Txn<'_>, folder: &Chain) -> Result<UserId, Refusal> {
    match folder.share.owner {
        Principal::User(owner) if is_active(txn) => Ok(owner),
        _ => Ok(txn.author()?.1),
    }
}

/// Notes an override in import mode, and returns whether it needs an audit event. Each change has
/// an event of its own anyway.
pub(super) fn note_override(
    txn: &mut Txn<'_>,
    chain: &Chain,
    permission: Permission,
) -> Result<bool, Abort> {
    let ((tenant, user), now) = (txn.author()?, txn.now);
    let key = (tenant, chain.share_id, user);
    // A time in the future is from before a reset of the clock.
    let mut row = table::get::<ImportOverrides>(txn.reader(), &key)?
        .filter(|row| row.since <= now && now.since(row.since) < OVERRIDE_INTERVAL)
        .unwrap_or(RecordedOverrides { since: now, permissions: PermissionSet::NONE });
    if row.permissions.contains(permission) && !plant::on(Bug::ForgetImportOverride) {
        return Ok(false);
    }
    row.permissions = row.permissions | permission.into();
    table::put::<ImportOverrides>(txn.tables, &key, &row)?;
    Ok(true)
}

/// Compares the stamps of the stored value, of the one that the import set last, and of the new
/// one. Only a value that is as the import left it changes.
pub(crate) fn decide(
    stored: Option<Sha256>,
    replaces: Option<Sha256>,
    stamp: Sha256,
) -> ImportOutcome {
    let status = match (stored, replaces) {
        (Some(stored), _) if stored == stamp => ImportStatus::Unchanged,
        (None, None) => ImportStatus::Created,
        _ if stored == replaces || plant::on(Bug::ImportOverwritesEdit) => ImportStatus::Updated,
        _ => ImportStatus::Kept,
    };
    ImportOutcome { status, stamp }
}

/// Returns the user of the caller's tenant whom a field names.
pub(crate) fn named_user(txn: &Txn<'_>, field: &str, user: UserId) -> Result<User, Abort> {
    let row = table::get::<Users>(txn.reader(), &(txn.author()?.0, user))?;
    let row = row.filter(|row| row.status != UserStatus::Deleted);
    Ok(row.ok_or_else(|| Refusal::invalid(field, Invalid::UnknownPrincipal))?)
}
