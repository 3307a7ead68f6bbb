//! Decides who can still sign in to a tenant. The callers check permissions.
//!
//! Nothing here depends on the tenant's status. A partner controls that, so suspending a tenant
//! must not make it look locked out.

use node_base::{TenantId, Timestamp, UserId};
use raft_schema::caller::Scope;
use raft_schema::command::people::SignInMethods;
use raft_schema::table;
use raft_schema::table::belonging::Belonging;
use raft_schema::table::credential::{Credentials, ServiceAccounts};
use raft_schema::table::identity::Passwords;
use raft_schema::table::people::{ProvisioningSource, User, UserStatus, Users};
use raft_schema::table::sign_in::TenantSignIn;
use raft_schema::tables::{Reader, TableError};

use super::account_link::{self, LinkStatus};
use super::{account_code, belonging, identity, mail, sign_in, source};
use crate::access::Viewer;

type AccountKey = (TenantId, UserId);

/// The identity providers that sign users in to one tenant.
struct Providers<'a> {
    own: TenantSignIn,
    configured: &'a [String],
}

impl Providers<'_> {
    fn is_linked(&self, link: &LinkStatus) -> bool {
        link.identity.as_ref().is_some_and(|identity| {
            self.configured.contains(&identity.issuer)
                || self.own.active_provider().is_some_and(|own| own.issuer == identity.issuer)
        })
    }

    /// Returns whether the next sign-in with the account's address would link it.
    fn can_claim(
        &self,
        tables: &dyn Reader,
        (key, row): (AccountKey, &User),
        link: &LinkStatus,
    ) -> Result<bool, TableError> {
        let own = self.own.active_provider().filter(|_| self.own.covers(&row.email));
        let mut issuers = self.configured.iter().chain(own.map(|own| &own.issuer));
        Ok(match &link.pending_issuer {
            Some(pending) => issuers.any(|issuer| issuer == pending),
            None => issuers.next().is_some() && account_link::is_unclaimed(tables, key, row)?,
        })
    }
}

fn is_enabled(row: &User) -> bool {
    matches!(row.status, UserStatus::Active | UserStatus::Pending)
}

/// Returns the sorted addresses of the users whom requiring single sign-on locks out.
pub fn unlinked_accounts(
    tables: &dyn Reader,
    tenant: TenantId,
    configured: &[String],
) -> Result<Vec<String>, TableError> {
    let providers = Providers { own: sign_in::of_tenant(tables, tenant)?, configured };
    let mut emails = Vec::new();
    for link in account_link::statuses(tables, tenant, None)? {
        let key = (tenant, link.user);
        if link.role.is_none()
            && !providers.is_linked(&link)
            && table::has::<Passwords>(tables, &key)?
            && let Some(row) = table::get::<Users>(tables, &key)?.filter(is_enabled)
            && !providers.can_claim(tables, (key, &row), &link)?
        {
            emails.push(row.email);
        }
    }
    emails.sort();
    Ok(emails)
}

/// Returns whether a partner's administrator issued a belonging directly. What someone in the
/// tenant created with it has that administrator in its chain too, but is the tenant's own.
pub fn is_issued_by(
    tables: &dyn Reader,
    (tenant, belonging): (TenantId, Belonging),
    partner_admin: UserId,
) -> Result<bool, TableError> {
    let sponsors = belonging::sponsors(tables, tenant, belonging)?;
    for sponsor in &sponsors {
        if table::has::<Users>(tables, &(tenant, *sponsor))? {
            return Ok(false);
        }
    }
    Ok(sponsors.contains(&partner_admin))
}

/// Returns whether a tenant has an administrator who can get in, which keeps the viewer out.
///
/// The keys and the unused passwords that the viewer issued do not count. Replacing them gives the
/// viewer no new access, and lets it repeat a request whose response was lost.
pub fn is_administered(
    tables: &dyn Reader,
    now: Timestamp,
    viewer: &Viewer,
    (tenant, methods): (TenantId, &SignInMethods),
) -> Result<bool, TableError> {
    if tenant == viewer.tenant() {
        return Ok(true);
    }
    let users = table::all::<Users>(tables, &(tenant,))?;
    let own = sign_in::of_tenant(tables, tenant)?;
    let check = AdministratorCheck {
        tables,
        now,
        partner_admin: viewer.user(),
        providers: Providers { own, configured: &methods.issuers },
        has_built_in_issuer: methods.has_built_in_issuer,
        is_new_tenant: users.iter().all(|(_, row)| row.last_login_at.is_none()),
    };
    for (key, row) in users.iter().filter(|(_, row)| row.admin_role.is_some() && is_enabled(row)) {
        if row.admin_role > viewer.admin_role()
            || check.has_key(*key)?
            || check.can_sign_in(*key, row)?
        {
            return Ok(true);
        }
    }
    Ok(false)
}

struct AdministratorCheck<'a> {
    tables: &'a dyn Reader,
    now: Timestamp,
    partner_admin: UserId,
    providers: Providers<'a>,
    has_built_in_issuer: bool,
    is_new_tenant: bool,
}

impl AdministratorCheck<'_> {
    fn has_key(&self, key: AccountKey) -> Result<bool, TableError> {
        let tables = self.tables;
        let Some(account) = table::get::<ServiceAccounts>(tables, &key)? else { return Ok(false) };
        for ((tenant, owner, id), row) in table::all::<Credentials>(tables, &key)? {
            let belonging = Belonging::Credential(owner, id);
            if account.key_scopes(row.scopes).contains(Scope::TenantAdmin)
                && row.expires_at.is_none_or(|at| self.now < at)
                && !source::is_paused(tables, tenant, belonging)?
                && !is_issued_by(tables, (tenant, belonging), self.partner_admin)?
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn can_sign_in(&self, key: AccountKey, row: &User) -> Result<bool, TableError> {
        let (tables, (tenant, user)) = (self.tables, key);
        let Some(link) = account_link::statuses(tables, tenant, Some(user))?.pop() else {
            return Ok(false);
        };
        if self.providers.is_linked(&link) {
            return Ok(true);
        }
        let is_issued = |belonging| is_issued_by(tables, (tenant, belonging), self.partner_admin);
        let password = table::get::<Passwords>(tables, &key)?;
        if let Some(password) = password.filter(|_| self.has_built_in_issuer) {
            let is_unused = row.last_login_at.is_none_or(|at| at < password.changed_at);
            let is_replaceable = is_unused && is_issued(Belonging::Password(user))?;
            let is_paused = source::is_paused(tables, tenant, Belonging::Password(user))?;
            return Ok(!is_replaceable && !is_paused);
        }
        // The user had a password, which ended when its source was off-boarded.
        if self.has_built_in_issuer && identity::password_epoch(tables, tenant, user)? > 0 {
            return Ok(false);
        }
        if self.is_new_tenant && is_issued(Belonging::Account(user))? {
            return Ok(false);
        }
        Ok(self.providers.can_claim(tables, (key, row), &link)?
            || self.has_built_in_issuer && self.needs_no_password(key, row)?)
    }

    /// Returns whether a user gets in with the operator's tokens, a mailed code or a set-up link.
    fn needs_no_password(&self, key: AccountKey, row: &User) -> Result<bool, TableError> {
        let tables = self.tables;
        Ok(row.source == ProvisioningSource::BuiltIn
            || account_code::state(tables, key)?.is_welcomed && mail::is_configured(tables)?
            || !account_code::live_codes(tables, self.now, key, row)?.is_empty()
                && !source::is_paused(tables, key.0, Belonging::SetupLink(key.1))?)
    }
}
