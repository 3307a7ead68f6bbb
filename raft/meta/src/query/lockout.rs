//! Decides who can still sign in to a tenant. The callers check permissions.
//!
//! Nothing that a partner controls may make a tenant look locked out to it: neither the tenant's
//! status, nor the pausing, ending or adopting of what its staff have issued.
//!
//! A partner is a reseller, and may appoint an administrator only in a locked-out tenant. A
//! *belonging* is a key or password, and its *sources* are the users who issued it.

use node_base::{TenantId, Timestamp, UserId};
use raft_schema::caller::Scope;
use raft_schema::command::people::SignInMethods;
use raft_schema::table;
use raft_schema::table::belonging::{Belonging, InactiveSources, PartnerAction, PartnerActions};
use raft_schema::table::credential::{Credentials, ServiceAccounts};
use raft_schema::table::people::{AdminRole, ProvisioningSource, User, UserStatus, Users};
use raft_schema::table::sign_in::TenantSignIn;
use raft_schema::tables::{Reader, TableError};

use super::account_link::{self, LinkStatus};
use super::{account_code, belonging, directory_sign_in, identity, mail, sign_in, source};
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
    now: Timestamp,
    tenant: TenantId,
    configured: &[String],
) -> Result<Vec<String>, TableError> {
    let providers = Providers { own: sign_in::of_tenant(tables, tenant)?, configured };
    let mut emails = Vec::new();
    for link in account_link::statuses(tables, now, tenant, None)? {
        let key = (tenant, link.user);
        if link.role.is_none()
            && !providers.is_linked(&link)
            && directory_sign_in::usable_password(tables, key)?.is_some()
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
/// tenant created with it has that administrator among its sources too, but is the tenant's own.
pub fn is_issued_by(
    tables: &dyn Reader,
    (tenant, belonging): (TenantId, Belonging),
    partner_admin: UserId,
) -> Result<bool, TableError> {
    let (Belonging::Account(user) | Belonging::Password(user) | Belonging::Credential(user, _)) =
        belonging
    else {
        return Ok(false);
    };
    let action = table::get::<PartnerActions>(tables, &(tenant, user))?;
    if action != Some(PartnerAction::IssuedBy(partner_admin)) {
        return Ok(false);
    }
    let sponsors = belonging::sponsors(tables, tenant, belonging)?;
    for sponsor in &sponsors {
        if table::has::<Users>(tables, &(tenant, *sponsor))? {
            return Ok(false);
        }
    }
    Ok(sponsors.contains(&partner_admin))
}

/// Why a partner cannot enter a tenant. The greatest is the one to report.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Obstacle {
    /// The partner may have caused the lockout, so only a super administrator can end it.
    Withdrawn,
    /// A key administers the tenant. Has its name and id.
    Key(String),
    /// An administrator can sign in.
    Administrator,
}

/// Returns what keeps the viewer from giving a tenant an administrator or a key.
///
/// The keys and the unused passwords that the viewer issued do not count. Replacing them gives the
/// viewer no new access, and lets it repeat a request whose response was lost.
pub fn obstacle(
    tables: &dyn Reader,
    now: Timestamp,
    viewer: &Viewer,
    (tenant, methods): (TenantId, &SignInMethods),
) -> Result<Option<Obstacle>, TableError> {
    if tenant == viewer.tenant() {
        return Ok(Some(Obstacle::Administrator));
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
    let mut found = None;
    for (key, row) in users.iter().filter(|(_, row)| row.admin_role.is_some() && is_enabled(row)) {
        if row.admin_role > viewer.admin_role() || check.can_sign_in(*key, row)? {
            return Ok(Some(Obstacle::Administrator));
        }
        let withdrawn = check.is_withdrawn(*key)?.then_some(Obstacle::Withdrawn);
        found = found.max(withdrawn).max(check.key_obstacle(*key)?);
    }
    let is_operator = viewer.require_role(Scope::AdminAll, AdminRole::SuperAdmin).is_ok();
    Ok(found.filter(|it| !is_operator || *it != Obstacle::Withdrawn))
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
    fn key_obstacle(&self, key: AccountKey) -> Result<Option<Obstacle>, TableError> {
        let (tables, mut found) = (self.tables, None);
        let Some(account) = table::get::<ServiceAccounts>(tables, &key)? else { return Ok(None) };
        for ((tenant, owner, id), row) in table::all::<Credentials>(tables, &key)? {
            let belonging = Belonging::Credential(owner, id);
            if !account.key_scopes(row.scopes).contains(Scope::TenantAdmin)
                || is_issued_by(tables, (tenant, belonging), self.partner_admin)?
            {
                continue;
            }
            // A partner can suspend a tenant until its keys have expired.
            let has_expired = row.expires_at.is_some_and(|at| at <= self.now);
            if has_expired || self.is_paused_from_outside(tenant, belonging)? {
                found = Some(Obstacle::Withdrawn);
            } else if !source::is_paused(tables, tenant, belonging)? {
                return Ok(Some(Obstacle::Key(format!("'{}' ({id})", row.name))));
            }
        }
        Ok(found)
    }

    fn is_withdrawn(&self, (tenant, user): AccountKey) -> Result<bool, TableError> {
        let action = table::get::<PartnerActions>(self.tables, &(tenant, user))?;
        Ok(action == Some(PartnerAction::Ended)
            || self.has_missed_link((tenant, user))?
            || self.is_paused_from_outside(tenant, Belonging::Password(user))?
            || self.is_paused_from_outside(tenant, Belonging::SetupLink(user))?)
    }

    /// Returns whether a user who cannot sign in has left a set-up link unused. A partner can
    /// suspend a tenant until the link has expired.
    fn has_missed_link(&self, key: AccountKey) -> Result<bool, TableError> {
        let account = (key.0, Belonging::Account(key.1));
        if self.is_new_tenant && is_issued_by(self.tables, account, self.partner_admin)? {
            return Ok(false);
        }
        let state = account_code::state(self.tables, key)?;
        Ok(state.is_welcomed
            || state.codes.iter().any(|it| it.kind.is_passed_on() && it.expires_at <= self.now))
    }

    /// Returns whether a belonging has an inactive source that is not a user of its tenant.
    fn is_paused_from_outside(
        &self,
        tenant: TenantId,
        belonging: Belonging,
    ) -> Result<bool, TableError> {
        for user in belonging::sponsors(self.tables, tenant, belonging)? {
            if table::has::<InactiveSources>(self.tables, &(tenant, user))?
                && !table::has::<Users>(self.tables, &(tenant, user))?
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn can_sign_in(&self, key: AccountKey, row: &User) -> Result<bool, TableError> {
        let (tables, (tenant, user)) = (self.tables, key);
        let Some(link) = account_link::statuses(tables, self.now, tenant, Some(user))?.pop() else {
            return Ok(false);
        };
        if self.providers.is_linked(&link) {
            return Ok(true);
        }
        let is_issued = |belonging| is_issued_by(tables, (tenant, belonging), self.partner_admin);
        let password = directory_sign_in::usable_password(tables, key)?;
        if let Some(password) = password.filter(|_| self.has_built_in_issuer) {
            let is_unused = row.last_login_at.is_none_or(|at| at < password.changed_at);
            let is_replaceable = is_unused && is_issued(Belonging::Password(user))?;
            let is_paused = source::is_paused(tables, tenant, Belonging::Password(user))?;
            return Ok(!is_replaceable && !is_paused);
        }
        // The user had a password, which ended when its source left the organization.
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
