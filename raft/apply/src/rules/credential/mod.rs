//! API keys and app passwords.

mod account;
mod claim;
pub(super) mod delegation;
#[cfg(test)]
mod limit_tests;
#[cfg(test)]
mod tests;

use node_base::{CredentialId, Permission, TenantId, UserId};
use raft_meta::access::id_text;
use raft_meta::query::credential::{check_root, require_sign_in};
use raft_schema::caller::{Scope, Scopes, TokenLimit};
use raft_schema::command::credential::{CredentialCommand, NewCredential};
use raft_schema::outcome::{Answer, Invalid, Noun, Refusal};
use raft_schema::table::account_link::ADDRESS_HISTORY_LEVEL;
use raft_schema::table::audit::Category;
use raft_schema::table::belonging::Belonging;
use raft_schema::table::credential::{
    Credential, CredentialKey, CredentialKind, CredentialUserNames, CredentialUses, Credentials,
    CredentialsByDigest,
};
use raft_schema::tables::TableError;
use raft_schema::{field, table};

use super::audit::{self, Draft};
use super::people::user;
use super::{Step, Stop, belonging, session};

pub(super) use account::replace_tenant_key;

/// The credentials of one user or service account.
const CREDENTIALS_MAX: usize = 200;

pub(crate) fn run(step: &mut Step<'_>, command: &CredentialCommand) -> Result<Answer, Stop> {
    match command {
        CredentialCommand::CreateServiceAccount { name, scopes, external } => {
            account::create(step, name, *scopes, external.as_ref(), None)
        }
        CredentialCommand::CreateServiceAccountWithGroup { name, scopes, external, group } => {
            account::create(step, name, *scopes, external.as_ref(), Some(*group))
        }
        CredentialCommand::UpdateServiceAccount { account, name, scopes, external } => {
            let external = external.as_ref().map(Option::as_ref);
            account::update(step, *account, name.as_deref(), *scopes, external, None)
        }
        CredentialCommand::UpdateServiceAccountWithGroup {
            account,
            name,
            scopes,
            external,
            group,
        } => {
            let external = external.as_ref().map(Option::as_ref);
            account::update(step, *account, name.as_deref(), *scopes, external, Some(*group))
        }
        CredentialCommand::DeleteServiceAccount { account } => {
            account::load(step, *account)?;
            user::delete(step, *account)
        }
        CredentialCommand::CreateApiKey { account, new } => create_key(step, *account, new),
        CredentialCommand::CreateAppPassword { new } => create_app_password(step, new, None),
        CredentialCommand::CreateLimitedAppPassword { new, limit } => {
            create_app_password(step, new, Some(*limit))
        }
        CredentialCommand::RevokeCredential { owner, id } => revoke(step, *owner, *id),
        CredentialCommand::RecordCredentialUse { key } => {
            if table::has::<Credentials>(step.reader(), key)? {
                table::put::<CredentialUses>(step.tables, key, &step.now)?;
            }
            Ok(Answer::Done)
        }
        CredentialCommand::ApplyGroupClaim { tenant, user, claim } => {
            claim::apply(step, *tenant, *user, claim)
        }
    }
}

fn create_key(step: &mut Step<'_>, owner: UserId, new: &NewCredential) -> Result<Answer, Stop> {
    let (tenant, _, account) = account::load(step, owner)?;
    if new.scopes.is_some_and(|scopes| !account.scopes.includes(scopes)) {
        return Err(field::rule("scopes", "cannot exceed the scopes of the service account").into());
    }
    insert(step, (tenant, owner), CredentialKind::ApiKey, new, None).map(Answer::Credential)
}

fn create_app_password(
    step: &mut Step<'_>,
    new: &NewCredential,
    limit: Option<TokenLimit>,
) -> Result<Answer, Stop> {
    require_sign_in(&step.viewer()?)?;
    super::sign_in::refuse_password_session(step)?;
    let (held, scopes) = (step.user()?.scopes, new.scopes.unwrap_or(Scopes::DEFAULT));
    let mut needed = scopes.iter().chain([Scope::FilesWrite]);
    if let Some(missing) = needed.find(|scope| !held.contains(*scope)) {
        return Err(Refusal::ScopeMissing(missing).into());
    }
    if let Some(limit) = limit {
        check_limit(step, scopes, limit)?;
    }
    let (owner, new) = (step.who()?, NewCredential { scopes: Some(scopes), ..new.clone() });
    let id = insert(step, owner, CredentialKind::AppPassword, &new, limit)?;
    belonging::inherit(step, Belonging::Credential(owner.1, id))?;
    Ok(Answer::Credential(id))
}

fn check_limit(step: &Step<'_>, scopes: Scopes, limit: TokenLimit) -> Result<(), Stop> {
    if !Scopes::DEFAULT.includes(scopes) {
        let rule = "can only be files:read and files:write with resource_id or permissions";
        return Err(field::rule("scopes", rule).into());
    }
    if limit.mask.is_empty() {
        return Err(Refusal::invalid("permissions", Invalid::Empty).into());
    }
    if let Some(root) = limit.root {
        check_root(step.reader(), step.now, step.user()?, root)??;
    }
    Ok(())
}

fn insert(
    step: &mut Step<'_>,
    (tenant, owner): (TenantId, UserId),
    kind: CredentialKind,
    new: &NewCredential,
    limit: Option<TokenLimit>,
) -> Result<CredentialId, Stop> {
    field::display_name("name", &new.name)?;
    if new.expires_at.is_some_and(|at| at <= step.now) {
        return Err(field::rule("expires_at", "must be in the future").into());
    }
    let existing = table::some::<Credentials>(step.reader(), &(tenant, owner), CREDENTIALS_MAX)?;
    if existing.len() >= CREDENTIALS_MAX {
        let reason = format!("an account can have {CREDENTIALS_MAX} credentials; revoke one first");
        return Err(field::rule("name", &reason).into());
    }
    if table::has::<CredentialsByDigest>(step.reader(), &(new.digest,))? {
        return Err(Refusal::AlreadyExists.into());
    }
    let action = match kind {
        CredentialKind::AppPassword => "app_password.created",
        CredentialKind::ApiKey => "api_key.created",
        CredentialKind::External(_) => "service_account.identity_linked",
    };
    let NewCredential { name, digest, scopes, expires_at } = new.clone();
    let row = Credential { kind, name, digest, scopes, created_at: step.now, expires_at, limit };
    let key: CredentialKey = (tenant, owner, step.new_id());
    table::put::<Credentials>(step.tables, &key, &row)?;
    table::put::<CredentialsByDigest>(step.tables, &(digest,), &key)?;
    record(step, action, key, row)?;
    Ok(key.2)
}

fn revoke(step: &mut Step<'_>, owner: UserId, id: CredentialId) -> Result<Answer, Stop> {
    let caller = step.user()?.clone();
    if caller.credential() == Some(id) {
        // A client that signs out revokes its own credential.
    } else if caller.user == owner && caller.credential().is_none() {
        require_sign_in(&step.viewer()?)?;
        if !caller.scopes.contains(Scope::FilesWrite) {
            return Err(Refusal::ScopeMissing(Scope::FilesWrite).into());
        }
    } else {
        user::load_for_admin(step, owner)?;
    }
    let key = (caller.tenant, owner, id);
    let row = table::get::<Credentials>(step.reader(), &key)?;
    remove(step, key, row.ok_or(Refusal::NotFound(Noun::Credential))?)?;
    Ok(Answer::Done)
}

pub(super) fn remove(step: &mut Step<'_>, key: CredentialKey, row: Credential) -> Result<(), Stop> {
    session::note_revoked_app_password(step, key, &row)?;
    delete_rows(step, key, &row)?;
    let action = match row.kind {
        CredentialKind::AppPassword => "app_password.revoked",
        CredentialKind::ApiKey => "api_key.revoked",
        CredentialKind::External(_) => "service_account.identity_unlinked",
    };
    record(step, action, key, row)
}

fn delete_rows(
    step: &mut Step<'_>,
    key: CredentialKey,
    row: &Credential,
) -> Result<(), TableError> {
    table::delete::<CredentialsByDigest>(step.tables, &(row.digest,))?;
    belonging::forget(step, key.0, Belonging::Credential(key.1, key.2))?;
    table::delete_children::<Credentials>(step.tables, &key)?;
    table::delete::<Credentials>(step.tables, &key)
}

fn record(
    step: &mut Step<'_>,
    action: &'static str,
    (tenant, owner, id): CredentialKey,
    row: Credential,
) -> Result<(), Stop> {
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
    audit::record(step, tenant, Draft::info(Category::Security, action, id, payload))
}

fn scope_list(scopes: Scopes) -> String {
    scopes.iter().map(Scope::name).collect::<Vec<_>>().join(" ")
}

/// Revokes a user's app passwords, which whoever knew the old password could have created.
pub(crate) fn revoke_app_passwords(
    step: &mut Step<'_>,
    tenant: TenantId,
    user: UserId,
) -> Result<(), Stop> {
    for (key, row) in table::all::<Credentials>(step.reader(), &(tenant, user))? {
        if row.kind == CredentialKind::AppPassword {
            remove(step, key, row)?;
        }
    }
    Ok(())
}

/// Keeps a user's credentials working with the address that they were issued for.
pub(crate) fn keep_user_name(
    step: &mut Step<'_>,
    user: (TenantId, UserId),
    old_email: &str,
) -> Result<(), TableError> {
    if step.level()? < ADDRESS_HISTORY_LEVEL {
        return Ok(());
    }
    for key in table::some::<Credentials>(step.reader(), &user, CREDENTIALS_MAX)? {
        if !table::has::<CredentialUserNames>(step.reader(), &key)? {
            table::put::<CredentialUserNames>(step.tables, &key, &old_email.to_owned())?;
        }
    }
    Ok(())
}

/// Removes the credentials of a deleted user.
pub(crate) fn forget(
    step: &mut Step<'_>,
    tenant: TenantId,
    user: UserId,
) -> Result<(), TableError> {
    if step.level()? < 2 {
        return Ok(());
    }
    for (key, row) in table::all::<Credentials>(step.reader(), &(tenant, user))? {
        delete_rows(step, key, &row)?;
    }
    Ok(())
}
