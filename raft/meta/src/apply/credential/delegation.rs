//! A credential grants no more than it has.
//!
//! Some administrative commands create a credential, give someone a role, or reach file content
//! without passing the permission evaluator. This module lists them, with what each one grants.

#[cfg(test)]
mod tests;

use node_base::{TenantId, Timestamp, UserId};

use crate::apply::people::field;
use crate::apply::{Step, Stop};
use crate::caller::{Caller, Scope, Scopes, UserCaller};
use crate::command::backup::BackupCommand;
use crate::command::compliance::ComplianceCommand;
use crate::command::connector::ConnectorCommand;
use crate::command::content_rule::ContentRuleCommand;
use crate::command::credential::CredentialCommand;
use crate::command::directory_sync::DirectorySyncCommand;
use crate::command::keys::KeyCommand;
use crate::command::provisioning::ProvisioningCommand;
use crate::command::second_factor::SecondFactorCommand;
use crate::command::sign_in::SignInCommand;
use crate::command::{ClusterCommand, Command, People, PermissionCommand};
use crate::outcome::Refusal;
use crate::query::account_link::is_unclaimed;
use crate::query::credential::may_provision;
use crate::table;
use crate::table::credential::{Credentials, CredentialsByDigest, ServiceAccounts};
use crate::table::people::{AdminRole, Users};
use crate::tables::{Reader, TableError};

/// The access that a command grants.
struct Delegation {
    scopes: Vec<Scope>,
    role: Option<AdminRole>,
    lifetime: Lifetime,
}

enum Lifetime {
    /// The command yields nothing to authenticate with.
    NoCredential,
    /// An API key with this expiry.
    Key(Option<Timestamp>),
    Unlimited,
}

impl Delegation {
    fn content(scope: Scope) -> Self {
        Self { scopes: vec![scope], role: None, lifetime: Lifetime::NoCredential }
    }

    /// The ability to sign in as a user with this role.
    fn sign_in(role: Option<AdminRole>) -> Self {
        let administrative = role.map(|role| match role {
            AdminRole::TenantAdmin => Scope::TenantAdmin,
            AdminRole::PartnerAdmin => Scope::PartnerAdmin,
            AdminRole::SuperAdmin => Scope::AdminAll,
        });
        let scopes = administrative.into_iter().chain([Scope::FilesWrite]).collect();
        Self { scopes, role, lifetime: Lifetime::Unlimited }
    }
}

/// Refuses a command that grants a scope that the caller lacks, or access that outlasts the
/// caller's own credential.
pub(in crate::apply) fn check(step: &Step<'_>, command: &Command) -> Result<(), Stop> {
    let Caller::User(caller) = step.caller else { return Ok(()) };
    let Some(granted) = delegation(step.reader(), caller.tenant, command)? else { return Ok(()) };
    let viewer = step.viewer()?;
    let is_authorized = match command {
        Command::Provisioning(_) => may_provision(step.reader(), &viewer)?,
        _ => viewer.administers(),
    };
    // Other callers get the command's own refusal, which reveals nothing about its target.
    if step.level()? < 3 || !is_authorized {
        return Ok(());
    }
    if granted.role > viewer.admin_role() {
        return Err(Refusal::RoleMissing.into());
    }
    if let Some(scope) = granted.scopes.into_iter().find(|scope| !caller.scopes.contains(*scope)) {
        return Err(Refusal::ScopeMissing(scope).into());
    }
    match granted.lifetime {
        Lifetime::Key(until) => match expiry(step, caller)? {
            Some(end) if until.is_none_or(|until| until > end) => {
                let rule = format!("must be {end} or earlier, when your own credential expires");
                Err(field::rule("expires_at", &rule).into())
            }
            _ => Ok(()),
        },
        Lifetime::Unlimited if expiry(step, caller)?.is_some() => {
            Err(Refusal::CredentialExpires.into())
        }
        Lifetime::Unlimited | Lifetime::NoCredential => Ok(()),
    }
}

/// Returns when the caller's credential expires. A user's own sign-in does not, because it can be
/// repeated. The token of a client that acts for a user is refused, because its end is unknown.
fn expiry(step: &Step<'_>, caller: &UserCaller) -> Result<Option<Timestamp>, Stop> {
    match caller.credential() {
        Some(id) => {
            let row = table::get::<Credentials>(step.reader(), &(caller.tenant, caller.user, id))?;
            Ok(row.and_then(|row| row.expires_at))
        }
        None if caller.service_account.is_some() => Err(Refusal::CredentialExpires.into()),
        None => Ok(None),
    }
}

fn delegation(
    tables: &dyn Reader,
    tenant: TenantId,
    command: &Command,
) -> Result<Option<Delegation>, TableError> {
    Ok(match command {
        Command::Credential(command) => of_account(tables, tenant, command)?,
        Command::People(People::ResetPassword { user, .. } | People::LinkAccount { user, .. })
        | Command::SecondFactor(SecondFactorCommand::Reset { user }) => {
            let row = table::get::<Users>(tables, &(tenant, *user))?;
            row.map(|row| Delegation::sign_in(row.admin_role))
        }
        Command::People(People::CreateUser { user }) => user.admin_role.map(|_| administrator()),
        Command::People(People::CreateAdministrator { .. } | People::LinkAccounts { .. })
        | Command::DirectorySync(DirectorySyncCommand::Configure { .. })
        | Command::SignIn(SignInCommand::SetProvider { provider: Some(_), .. }) => {
            Some(administrator())
        }
        Command::People(People::UpdateUser { user, email, admin_role, .. }) => {
            of_user_change(tables, (tenant, *user), email.as_deref(), admin_role.flatten())?
        }
        Command::Provisioning(ProvisioningCommand::SaveUser {
            existing: Some((user, _)),
            email,
            ..
        }) => of_user_change(tables, (tenant, *user), Some(email), None)?,
        // A node holds the signing keys and can read every chunk. So does a user who sets the
        // target and the key of backups.
        Command::Cluster(ClusterCommand::AddJoinToken { .. })
        | Command::Backup(BackupCommand::SetSchedule { .. })
        | Command::Key(KeyCommand::SetRoot { .. }) => {
            let scopes = vec![Scope::AdminAll, Scope::FilesWrite];
            Some(Delegation { scopes, role: None, lifetime: Lifetime::Unlimited })
        }
        // An archive holds a tenant's files and credentials.
        Command::Transfer(_) => Some(administrator()),
        // Embedding providers receive the text of files, and content rules report what it matches.
        Command::Vectorization(_)
        | Command::ContentRule(
            ContentRuleCommand::Create { .. } | ContentRuleCommand::Update { .. },
        ) => Some(Delegation::content(Scope::FilesRead)),
        Command::Permission(PermissionCommand::TransferOwnership { .. })
        | Command::PartialRestore(_)
        | Command::Connector(
            ConnectorCommand::Create { .. }
            | ConnectorCommand::Update { .. }
            | ConnectorCommand::SetMappings { .. },
        ) => Some(Delegation::content(Scope::FilesWrite)),
        Command::Compliance(ComplianceCommand::PutPolicy { terms, .. }) => {
            terms.retention_days.map(|_| Delegation::content(Scope::FilesWrite))
        }
        _ => None,
    })
}

/// The highest role that a user can give.
fn administrator() -> Delegation {
    Delegation::sign_in(Some(AdminRole::TenantAdmin))
}

/// An account that has never signed in belongs to the holder of its address.
fn of_user_change(
    tables: &dyn Reader,
    user: (TenantId, UserId),
    email: Option<&str>,
    role: Option<AdminRole>,
) -> Result<Option<Delegation>, TableError> {
    let Some(row) = table::get::<Users>(tables, &user)? else { return Ok(None) };
    let is_new_address = email.is_some_and(|new| field::folded(new) != field::folded(&row.email));
    if is_new_address && row.admin_role.is_some() && is_unclaimed(tables, user, &row)? {
        return Ok(Some(Delegation::sign_in(row.admin_role)));
    }
    Ok((role > row.admin_role).then(administrator))
}

fn of_account(
    tables: &dyn Reader,
    tenant: TenantId,
    command: &CredentialCommand,
) -> Result<Option<Delegation>, TableError> {
    let load = |account: &UserId| table::get::<ServiceAccounts>(tables, &(tenant, *account));
    let (scopes, lifetime) = match command {
        CredentialCommand::CreateServiceAccount { scopes, external, .. } => {
            (*scopes, external.as_ref().map_or(Lifetime::NoCredential, |_| Lifetime::Unlimited))
        }
        CredentialCommand::UpdateServiceAccount { account, scopes, external, .. } => {
            let Some(old) = load(account)? else { return Ok(None) };
            let scopes = scopes.unwrap_or(old.scopes);
            let is_new_identity = match external {
                Some(Some(new)) => {
                    !table::has::<CredentialsByDigest>(tables, &(new.digest(tenant),))?
                }
                Some(None) | None => false,
            };
            if !is_new_identity && old.scopes.includes(scopes) {
                return Ok(None);
            }
            // All scopes count, not only the added ones: `tenant:admin` widens `files:read`.
            (scopes, Lifetime::Unlimited)
        }
        CredentialCommand::CreateApiKey { account, new } => {
            let Some(account) = load(account)? else { return Ok(None) };
            let scopes = new.scopes.unwrap_or(Scopes::ALL).capped_by(account.scopes);
            (scopes, Lifetime::Key(new.expires_at))
        }
        // An app password requires a sign-in that has its scopes.
        CredentialCommand::CreateAppPassword { .. }
        | CredentialCommand::DeleteServiceAccount { .. }
        | CredentialCommand::RevokeCredential { .. }
        | CredentialCommand::RecordCredentialUse { .. }
        | CredentialCommand::ApplyGroupClaim { .. } => return Ok(None),
    };
    // No account can have these scopes, which the command itself reports.
    let is_valid = !scopes.contains(Scope::PartnerAdmin);
    Ok(is_valid.then(|| Delegation { scopes: scopes.iter().collect(), role: None, lifetime }))
}
