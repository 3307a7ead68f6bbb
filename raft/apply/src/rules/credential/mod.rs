//! Creates and revokes service accounts' API keys and users' app passwords. An app password has no
//! scope that its creator lacks, and may have a *limit* to one folder and some permissions.

mod account;
mod claim;
pub(super) mod delegation;
#[cfg(test)]
mod limit_tests;
#[cfg(test)]
mod tests;

use node_base::{CredentialId, Permission, TenantId, UserId, feature};
use raft_meta::access::id_text;
use raft_meta::query::credential::{check_root, require_sign_in};
use raft_schema::caller::{Scope, Scopes, TokenLimit};
use raft_schema::command::credential::{CredentialCommand, NewCredential};
use raft_schema::outcome::{CommandOutput, Invalid, Refusal, ResourceKind};
use raft_schema::table::account_code::{AccountMail, SecurityChange};
use raft_schema::table::audit::Category;
use raft_schema::table::belonging::Belonging;
use raft_schema::table::credential::{
    Credential, CredentialKey, CredentialKind, CredentialUserNames, CredentialUses, Credentials,
    CredentialsByDigest,
};
use raft_schema::table::mail::{Mail, MailContent};
use raft_schema::table::people::Users;
use raft_schema::tables::TableError;
use raft_schema::{field, table};

use super::audit::{self, Draft};
use super::people::user;
use super::{Abort, Txn, belonging, mail, session};

pub(super) use account::replace_tenant_key;

/// The credentials of one user or service account.
const CREDENTIALS_MAX: usize = 200;
/// The app passwords that a message names. It counts the rest.
const MAILED_NAMES_MAX: usize = 20;

pub(crate) fn run(txn: &mut Txn<'_>, command: &CredentialCommand) -> Result<CommandOutput, Abort> {
    match command {
        CredentialCommand::CreateServiceAccount { name, scopes, external } => {
            account::create(txn, name, *scopes, external.as_ref(), None)
        }
        CredentialCommand::CreateServiceAccountWithGroup { name, scopes, external, group } => {
            account::create(txn, name, *scopes, external.as_ref(), Some(*group))
        }
        CredentialCommand::UpdateServiceAccount { account, name, scopes, external } => {
            let external = external.as_ref().map(Option::as_ref);
            account::update(txn, *account, name.as_deref(), *scopes, external, None)
        }
        CredentialCommand::UpdateServiceAccountWithGroup {
            account,
            name,
            scopes,
            external,
            group,
        } => {
            let external = external.as_ref().map(Option::as_ref);
            account::update(txn, *account, name.as_deref(), *scopes, external, Some(*group))
        }
        CredentialCommand::DeleteServiceAccount { account } => {
            account::load(txn, *account)?;
            user::delete(txn, *account)
        }
        CredentialCommand::CreateApiKey { account, new } => create_key(txn, *account, new),
        CredentialCommand::CreateAppPassword { new } => create_app_password(txn, new, None),
        CredentialCommand::CreateLimitedAppPassword { new, limit } => {
            create_app_password(txn, new, Some(*limit))
        }
        CredentialCommand::RevokeCredential { owner, id } => revoke(txn, *owner, *id),
        CredentialCommand::RecordCredentialUse { key } => {
            if table::has::<Credentials>(txn.reader(), key)? {
                table::put::<CredentialUses>(txn.tables, key, &txn.now)?;
            }
            Ok(CommandOutput::Done)
        }
        CredentialCommand::ApplyGroupClaim { tenant, user, claim } => {
            claim::apply(txn, *tenant, *user, claim)
        }
    }
}

fn create_key(
    txn: &mut Txn<'_>,
    owner: UserId,
    new: &NewCredential,
) -> Result<CommandOutput, Abort> {
    let (tenant, _, account) = account::load(txn, owner)?;
    if new.scopes.is_some_and(|scopes| !account.scopes.includes(scopes)) {
        return Err(field::rule("scopes", "cannot exceed the scopes of the service account").into());
    }
    insert(txn, (tenant, owner), CredentialKind::ApiKey, new, None).map(CommandOutput::Credential)
}

fn create_app_password(
    txn: &mut Txn<'_>,
    new: &NewCredential,
    limit: Option<TokenLimit>,
) -> Result<CommandOutput, Abort> {
    require_sign_in(&txn.viewer()?)?;
    super::sign_in::refuse_password_session(txn)?;
    let (held, scopes) = (txn.user()?.scopes, new.scopes.unwrap_or(Scopes::DEFAULT));
    let mut needed = scopes.iter().chain([Scope::FilesWrite]);
    if let Some(missing) = needed.find(|scope| !held.contains(*scope)) {
        return Err(Refusal::ScopeMissing(missing).into());
    }
    if let Some(limit) = limit {
        check_limit(txn, scopes, limit)?;
    }
    let (owner, new) = (txn.author()?, NewCredential { scopes: Some(scopes), ..new.clone() });
    let id = insert(txn, owner, CredentialKind::AppPassword, &new, limit)?;
    belonging::inherit(txn, Belonging::Credential(owner.1, id))?;
    mail::report_security_change(
        txn,
        owner,
        SecurityChange::AppPasswordCreated { name: new.name },
    )?;
    Ok(CommandOutput::Credential(id))
}

fn check_limit(txn: &Txn<'_>, scopes: Scopes, limit: TokenLimit) -> Result<(), Abort> {
    if !Scopes::DEFAULT.includes(scopes) {
        let rule = "can only be files:read and files:write with resource_id or permissions";
        return Err(field::rule("scopes", rule).into());
    }
    if limit.mask.is_empty() {
        return Err(Refusal::invalid("permissions", Invalid::Empty).into());
    }
    if let Some(root) = limit.root {
        check_root(txn.reader(), txn.now, txn.user()?, root)??;
    }
    Ok(())
}

fn insert(
    txn: &mut Txn<'_>,
    (tenant, owner): (TenantId, UserId),
    kind: CredentialKind,
    new: &NewCredential,
    limit: Option<TokenLimit>,
) -> Result<CredentialId, Abort> {
    field::display_name("name", &new.name)?;
    if new.expires_at.is_some_and(|at| at <= txn.now) {
        return Err(field::rule("expires_at", "must be in the future").into());
    }
    let existing = table::some::<Credentials>(txn.reader(), &(tenant, owner), CREDENTIALS_MAX)?;
    if existing.len() >= CREDENTIALS_MAX {
        let reason = format!("an account can have {CREDENTIALS_MAX} credentials; revoke one first");
        return Err(field::rule("name", &reason).into());
    }
    if table::has::<CredentialsByDigest>(txn.reader(), &(new.digest,))? {
        return Err(Refusal::AlreadyExists.into());
    }
    let action = match kind {
        CredentialKind::AppPassword => "app_password.created",
        CredentialKind::ApiKey => "api_key.created",
        CredentialKind::External(_) => "service_account.identity_linked",
    };
    let NewCredential { name, digest, scopes, expires_at } = new.clone();
    let row = Credential { kind, name, digest, scopes, created_at: txn.now, expires_at, limit };
    let key: CredentialKey = (tenant, owner, txn.new_id());
    table::put::<Credentials>(txn.tables, &key, &row)?;
    table::put::<CredentialsByDigest>(txn.tables, &(digest,), &key)?;
    record(txn, action, key, row)?;
    Ok(key.2)
}

fn revoke(txn: &mut Txn<'_>, owner: UserId, id: CredentialId) -> Result<CommandOutput, Abort> {
    let caller = txn.user()?.clone();
    if caller.credential() == Some(id) {
        // A client that signs out revokes its own credential.
    } else if caller.user == owner && caller.credential().is_none() {
        require_sign_in(&txn.viewer()?)?;
        if !caller.scopes.contains(Scope::FilesWrite) {
            return Err(Refusal::ScopeMissing(Scope::FilesWrite).into());
        }
    } else {
        user::load_for_admin(txn, owner)?;
    }
    let key = (caller.tenant, owner, id);
    let row = table::get::<Credentials>(txn.reader(), &key)?;
    let row = row.ok_or(Refusal::NotFound(ResourceKind::Credential))?;
    if row.kind == CredentialKind::AppPassword && caller.credential() != Some(id) {
        let change = SecurityChange::AppPasswordRevoked { name: row.name.clone() };
        mail::report_security_change(txn, (caller.tenant, owner), change)?;
    }
    remove(txn, key, row)?;
    Ok(CommandOutput::Done)
}

pub(super) fn remove(txn: &mut Txn<'_>, key: CredentialKey, row: Credential) -> Result<(), Abort> {
    session::note_revoked_app_password(txn, key, &row)?;
    delete_rows(txn, key, &row)?;
    let action = match row.kind {
        CredentialKind::AppPassword => "app_password.revoked",
        CredentialKind::ApiKey => "api_key.revoked",
        CredentialKind::External(_) => "service_account.identity_unlinked",
    };
    record(txn, action, key, row)
}

fn delete_rows(txn: &mut Txn<'_>, key: CredentialKey, row: &Credential) -> Result<(), TableError> {
    table::delete::<CredentialsByDigest>(txn.tables, &(row.digest,))?;
    belonging::forget(txn, key.0, Belonging::Credential(key.1, key.2))?;
    table::delete_children::<Credentials>(txn.tables, &key)?;
    table::delete::<Credentials>(txn.tables, &key)
}

fn record(
    txn: &mut Txn<'_>,
    action: &'static str,
    (tenant, owner, id): CredentialKey,
    row: Credential,
) -> Result<(), Abort> {
    let mut payload = vec![("user_id", owner.to_string()), ("name", row.name)];
    payload.extend(row.scopes.map(|scopes| ("scopes", scope_list(scopes))));
    if let Some(limit) = row.limit {
        let names: Vec<&str> = limit.mask.iter().map(Permission::name).collect();
        payload.push(("permissions", names.join(" ")));
        payload.extend(limit.root.map(|root| ("target", id_text(root))));
    }
    if let CredentialKind::External(external) = row.kind {
        payload.extend([("issuer", external.issuer), ("subject", external.subject)]);
    }
    audit::record(txn, tenant, Draft::info(Category::Security, action, id, payload))
}

fn scope_list(scopes: Scopes) -> String {
    scopes.iter().map(Scope::name).collect::<Vec<_>>().join(" ")
}

/// Returns the names that a message lists of a user's valid app passwords, and their number.
pub(super) fn app_password_names(
    txn: &Txn<'_>,
    user: (TenantId, UserId),
) -> Result<(Vec<String>, u32), TableError> {
    let mut rows = table::all::<Credentials>(txn.reader(), &user)?;
    rows.retain(|(_, row)| {
        row.kind == CredentialKind::AppPassword && row.expires_at.is_none_or(|end| txn.now < end)
    });
    let total = rows.len() as u32;
    Ok((rows.into_iter().take(MAILED_NAMES_MAX).map(|(_, row)| row.name).collect(), total))
}

/// Revokes a user's app passwords, which anyone with the old password could have created. The user
/// gets a list by mail, because the apps that used them often stop without a message.
pub(crate) fn revoke_app_passwords(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    user: UserId,
) -> Result<(), Abort> {
    let (names, total) = app_password_names(txn, (tenant, user))?;
    for (key, row) in table::all::<Credentials>(txn.reader(), &(tenant, user))? {
        if row.kind == CredentialKind::AppPassword {
            remove(txn, key, row)?;
        }
    }
    if names.is_empty() || txn.level()? < feature::REVOCATION_MAIL {
        return Ok(());
    }
    let owner = table::get::<Users>(txn.reader(), &(tenant, user))?;
    if let Some(owner) = owner.filter(mail::is_reachable) {
        let content = MailContent::Account(AccountMail::AppPasswordsRevoked { user, names, total });
        mail::enqueue(txn, tenant, None, Mail { to: owner.email, content })?;
    }
    Ok(())
}

/// Keeps a user's credentials working with the address that they were issued for.
pub(crate) fn keep_user_name(
    txn: &mut Txn<'_>,
    user: (TenantId, UserId),
    old_email: &str,
) -> Result<(), TableError> {
    if txn.level()? < feature::ADDRESS_HISTORY {
        return Ok(());
    }
    for key in table::some::<Credentials>(txn.reader(), &user, CREDENTIALS_MAX)? {
        if !table::has::<CredentialUserNames>(txn.reader(), &key)? {
            table::put::<CredentialUserNames>(txn.tables, &key, &old_email.to_owned())?;
        }
    }
    Ok(())
}

pub(crate) fn forget(txn: &mut Txn<'_>, tenant: TenantId, user: UserId) -> Result<(), TableError> {
    if txn.level()? < feature::CREDENTIALS {
        return Ok(());
    }
    for (key, row) in table::all::<Credentials>(txn.reader(), &(tenant, user))? {
        delete_rows(txn, key, &row)?;
    }
    Ok(())
}
