//! A credential grants no more than it has.
//!
//! Some administrative commands create a credential, give someone a role, or reach file content
//! without passing the permission evaluator. Each declares that as its [`DelegationRule`].

#[cfg(test)]
mod tests;

use node_base::{GroupId, TenantId, Timestamp, UserId, feature};
use raft_meta::query::account_link::is_unclaimed;
use raft_meta::query::credential::may_provision;
use raft_schema::caller::{Caller, Scope, Scopes, UserCaller};
use raft_schema::command::{Command, DelegationRule};
use raft_schema::outcome::Refusal;
use raft_schema::table::credential::{
    Credentials, CredentialsByDigest, ExternalIdentity, ServiceAccounts,
};
use raft_schema::table::people::{AdminRole, Users};
use raft_schema::tables::{Reader, TableError};
use raft_schema::{field, table};

use crate::rules::{Abort, Txn};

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
pub(in crate::rules) fn check(txn: &Txn<'_>, command: &Command) -> Result<(), Abort> {
    let Caller::User(caller) = txn.caller else { return Ok(()) };
    let Some(granted) = delegation(txn.reader(), caller.tenant, command)? else { return Ok(()) };
    let viewer = txn.viewer()?;
    let is_authorized = match command {
        Command::Provisioning(_) => may_provision(txn.reader(), &viewer)?,
        _ => viewer.administers(),
    };
    // Other callers get the command's own refusal, which reveals nothing about its target.
    if txn.level()? < feature::CREDENTIAL_LIMITS || !is_authorized {
        return Ok(());
    }
    if granted.role > viewer.admin_role() {
        return Err(Refusal::RoleMissing.into());
    }
    if let Some(scope) = granted.scopes.into_iter().find(|scope| !caller.scopes.contains(*scope)) {
        return Err(Refusal::ScopeMissing(scope).into());
    }
    match granted.lifetime {
        Lifetime::Key(until) => match expiry(txn, caller)? {
            Some(end) if until.is_none_or(|until| until > end) => {
                let rule = format!("must be {end} or earlier, when your own credential expires");
                Err(field::rule("expires_at", &rule).into())
            }
            _ => Ok(()),
        },
        Lifetime::Unlimited if expiry(txn, caller)?.is_some() => {
            Err(Refusal::CredentialExpires.into())
        }
        Lifetime::Unlimited | Lifetime::NoCredential => Ok(()),
    }
}

/// Returns when the caller's credential expires. A user's own sign-in does not, because it can be
/// repeated. The token of a client that acts for a user is refused, because its end is unknown.
fn expiry(txn: &Txn<'_>, caller: &UserCaller) -> Result<Option<Timestamp>, Abort> {
    match caller.credential() {
        Some(id) => {
            let row = table::get::<Credentials>(txn.reader(), &(caller.tenant, caller.user, id))?;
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
    Ok(match command.spec().delegation {
        DelegationRule::Nothing | DelegationRule::UserChange(None, ..) => None,
        DelegationRule::SignInAs(user) => {
            let row = table::get::<Users>(tables, &(tenant, user))?;
            row.map(|row| Delegation::sign_in(row.admin_role))
        }
        DelegationRule::Administrator => Some(administrator()),
        DelegationRule::UserChange(Some(user), email, role) => {
            of_user_change(tables, (tenant, user), email, role)?
        }
        DelegationRule::Cluster => {
            let scopes = vec![Scope::AdminAll, Scope::FilesWrite];
            Some(Delegation { scopes, role: None, lifetime: Lifetime::Unlimited })
        }
        DelegationRule::ReadContent => Some(Delegation::content(Scope::FilesRead)),
        DelegationRule::WriteContent => Some(Delegation::content(Scope::FilesWrite)),
        DelegationRule::NewAccount(scopes, external) => {
            of_account(scopes, external.map_or(Lifetime::NoCredential, |_| Lifetime::Unlimited))
        }
        DelegationRule::AccountChange(account, scopes, external, group) => {
            of_account_change(tables, (tenant, account), scopes, external, group)?
        }
        DelegationRule::ApiKey(account, new) => {
            table::get::<ServiceAccounts>(tables, &(tenant, account))?.and_then(|account| {
                of_account(account.key_scopes(new.scopes), Lifetime::Key(new.expires_at))
            })
        }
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

fn of_account_change(
    tables: &dyn Reader,
    account: (TenantId, UserId),
    scopes: Option<Scopes>,
    external: Option<&ExternalIdentity>,
    group: Option<GroupId>,
) -> Result<Option<Delegation>, TableError> {
    let Some(old) = table::get::<ServiceAccounts>(tables, &account)? else { return Ok(None) };
    let scopes = scopes.unwrap_or(old.scopes);
    let is_new_identity = match external {
        Some(new) => !table::has::<CredentialsByDigest>(tables, &(new.digest(account.0),))?,
        None => false,
    };
    let is_new_group = group.is_some() && group != old.acts_for;
    if !is_new_identity && !is_new_group && old.scopes.includes(scopes) {
        return Ok(None);
    }
    // All scopes count, not only the added ones: `tenant:admin` widens `files:read`.
    Ok(of_account(scopes, Lifetime::Unlimited))
}

fn of_account(scopes: Scopes, lifetime: Lifetime) -> Option<Delegation> {
    // No account can have these scopes, which the command itself reports.
    let is_valid = !scopes.contains(Scope::PartnerAdmin);
    // No administrator holds `users:act`. Granting it takes what setting a user's password takes.
    let needed = |scope| if scope == Scope::ActForUsers { Scope::FilesWrite } else { scope };
    is_valid.then(|| Delegation {
        scopes: scopes.iter().map(needed).collect(),
        role: None,
        lifetime,
    })
}
