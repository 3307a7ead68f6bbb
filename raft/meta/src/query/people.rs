//! Reads users, groups, tenants and partners (resellers of tenants), and decides admission: whether
//! an authenticated caller may still make requests.
//!
//! Functions that take a viewer check its permissions. For the other lists, the calling code must
//! use [`Viewer::require_role`]. A credential or link is paused while its creator is inactive.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use node_base::{GroupId, PartnerId, Permission, TenantId, Timestamp, UserId, feature};
use raft_schema::actor::Actor;
use raft_schema::caller::{Scope, UserCaller};
use raft_schema::chain::Chain;
use raft_schema::field::folded;
use raft_schema::outcome::{Refusal, ResourceKind};
use raft_schema::table::account_link::AccountLinks;
use raft_schema::table::acl::Target;
use raft_schema::table::belonging::{Belonging, InactiveSources, Sponsors};
use raft_schema::table::budget::{Budgets, TenantRateLimits};
use raft_schema::table::credential::{Credentials, ExternalIdentity, ServiceAccounts};
use raft_schema::table::guest::{GuestRefusal, Guests};
use raft_schema::table::identity::{PasswordEpochs, SigningKeys};
use raft_schema::table::people::{
    AccountStatus, AdminRole, Favorites, Group, GroupMembers, Groups, Partner, Partners, Tenant,
    Tenants, User, UserGroups, UserLanguage, UserLanguages, UserStatus, Users, UsersByEmail,
};
use raft_schema::table::session::RevokedTokens;
use raft_schema::table::sign_in::TenantSignIns;
use raft_schema::table::{self, Table};
use raft_schema::tables::{Reader, TableError};
use unicode_normalization::UnicodeNormalization;

use super::page::{Page, Pager, Reply};
use crate::access::{self, Viewer};

/// Checks that a user, the tenant and the partner are active, and that no new password has ended
/// the token.
pub fn admit(tables: &dyn Reader, caller: &UserCaller) -> Reply<()> {
    if let Some(epoch) = caller.password_epoch
        && epoch < super::identity::password_epoch(tables, caller.tenant, caller.user)?
    {
        return Ok(match admit_user(tables, caller.tenant, caller.user)? {
            Err(refusal @ Refusal::Guest(_)) => Err(refusal),
            _ => Err(Refusal::PasswordChanged),
        });
    }
    let admitted = admit_user(tables, caller.tenant, caller.user)?;
    if admitted.is_ok()
        && super::token::is_revoked(tables, (caller.tenant, caller.user), caller.token_ids())?
    {
        return Ok(Err(Refusal::SignedOut));
    }
    if admitted.is_ok()
        && let Some(credential) = super::source::credential_of(caller)
        && super::source::is_paused(tables, caller.tenant, credential)?
    {
        return Ok(Err(Refusal::SourceInactive));
    }
    Ok(admitted)
}

/// Checks that an actor may act at `now`. A link works while its creator is active and may share
/// the linked item.
pub fn admit_actor(tables: &dyn Reader, now: Timestamp, actor: &Actor) -> Reply<()> {
    match actor {
        Actor::User(user) if super::credential::has_ended(tables, now, user)? => {
            Ok(Err(Refusal::CredentialEnded))
        }
        Actor::User(user) => admit(tables, user),
        Actor::Connector(connector) => admit(tables, &connector.account),
        Actor::System(_) => Ok(Ok(())),
        Actor::Link(visitor) => {
            if let Some(refusal) = super::link::withdrawal_for(tables, visitor)? {
                return Ok(Err(Refusal::Link(refusal)));
            }
            if admit_user(tables, visitor.tenant, visitor.creator)?.is_err()
                || super::source::is_paused(tables, visitor.tenant, Belonging::Link(visitor.link))?
            {
                return Ok(Err(Refusal::PermissionDenied));
            }
            let Some(root) = Chain::of_target(tables, visitor.tenant, visitor.root)? else {
                return Ok(Err(Refusal::NotFound(access::resource_kind(visitor.root))));
            };
            let viewer = Viewer::of_actor(tables, now, actor.clone())?;
            let is_shared = viewer.verdict(tables, &root)?.listed.contains(Permission::Share);
            Ok(if is_shared { Ok(()) } else { Err(Refusal::PermissionDenied) })
        }
    }
}

/// Checks that a user, the tenant and the partner are active. A guest also needs external sharing.
pub fn admit_user(tables: &dyn Reader, tenant: TenantId, user: UserId) -> Reply<()> {
    let user =
        table::get_part::<Users, _>(tables, &(tenant, user), |it| (it.status, it.is_guest()));
    let Some((status, is_guest)) = user? else {
        return Ok(Err(Refusal::NotFound(ResourceKind::User)));
    };
    match status {
        UserStatus::Active => {}
        UserStatus::Inactive if is_guest => return Ok(Err(Refusal::Guest(GuestRefusal::Expired))),
        UserStatus::Pending | UserStatus::Suspended | UserStatus::Inactive => {
            return Ok(Err(Refusal::Suspended));
        }
        UserStatus::Deleted => return Ok(Err(Refusal::NotFound(ResourceKind::User))),
    }
    let tenant = table::get_part::<Tenants, _>(tables, &(tenant,), |it| {
        (it.account_status, it.partner, it.settings.external_sharing)
    })?;
    let Some((account_status, partner, external_sharing)) = tenant else {
        return Ok(Err(Refusal::NotFound(ResourceKind::Tenant)));
    };
    if is_guest && !external_sharing {
        return Ok(Err(Refusal::Guest(GuestRefusal::SharingOff)));
    }
    let partner = table::get_part::<Partners, _>(tables, &(partner,), |it| it.account_status)?;
    let is_active =
        account_status == AccountStatus::Active && partner == Some(AccountStatus::Active);
    Ok(if is_active { Ok(()) } else { Err(Refusal::Suspended) })
}

/// Whether nodes cache a row to admit requests: what [`admit`] reads, the keys that sign tokens,
/// credentials, and the limits that apply to a user.
pub fn affects_admission(key: &[u8]) -> bool {
    let kinds =
        [Users::KIND, Tenants::KIND, Partners::KIND, SigningKeys::KIND, TenantSignIns::KIND];
    let limits = [Budgets::KIND, TenantRateLimits::KIND, UserGroups::KIND];
    let credentials =
        [Credentials::KIND, ServiceAccounts::KIND, PasswordEpochs::KIND, AccountLinks::KIND];
    table::kind_of(key).is_some_and(|kind| {
        kinds.contains(&kind)
            || limits.contains(&kind)
            || credentials.contains(&kind)
            || kind == RevokedTokens::KIND
            || kind == InactiveSources::KIND
            || kind == Sponsors::KIND && names_credential(key)
            || table::keys::is_cached(kind)
    })
}

/// Returns whether a key of [`Sponsors`] is that of a credential. A new link invalidates no cache.
fn names_credential(key: &[u8]) -> bool {
    let read =
        |(_, parts)| <(TenantId, Belonging) as table::Key>::read(&mut table::KeyReader::new(parts));
    table::split_kind(key).and_then(read).is_some_and(|it| it.1.account().is_some())
}

/// Requires an administrator of this partner or, for `None`, of the cluster. Another partner's
/// administrator gets `NotFound`.
pub fn require_partner_admin(
    tables: &dyn Reader,
    viewer: &Viewer,
    partner: Option<PartnerId>,
) -> Reply<()> {
    let all = viewer.require_role(Scope::AdminAll, AdminRole::SuperAdmin);
    let Some(partner) = partner.filter(|_| all.is_err()) else { return Ok(all) };
    if let Err(refusal) = viewer.require_role(Scope::PartnerAdmin, AdminRole::PartnerAdmin) {
        return Ok(Err(refusal));
    }
    let tenant = table::get::<Tenants>(tables, &(viewer.tenant(),))?;
    Ok(match tenant {
        Some(tenant) if tenant.partner == partner => Ok(()),
        _ => Err(Refusal::NotFound(ResourceKind::Partner)),
    })
}

pub fn partner(tables: &dyn Reader, partner: PartnerId) -> Result<Option<Partner>, TableError> {
    table::get::<Partners>(tables, &(partner,))
}

pub fn partners(
    tables: &dyn Reader,
    offset: u64,
    limit: u32,
) -> Result<Page<(PartnerId, Partner)>, TableError> {
    let mut pager = Pager::new(offset, limit);
    table::scan::<Partners>(tables, &(), &mut |(id,), row| {
        pager.push((id, row));
        ControlFlow::Continue(())
    })?;
    Ok(pager.page())
}

pub fn tenant(tables: &dyn Reader, tenant: TenantId) -> Result<Option<Tenant>, TableError> {
    table::get::<Tenants>(tables, &(tenant,))
}

/// The tenants of a partner, or of all.
pub fn tenants(
    tables: &dyn Reader,
    partner: Option<PartnerId>,
    offset: u64,
    limit: u32,
) -> Result<Page<(TenantId, Tenant)>, TableError> {
    let mut pager = Pager::new(offset, limit);
    table::scan::<Tenants>(tables, &(), &mut |(id,), row| {
        if partner.is_none_or(|partner| partner == row.partner) {
            pager.push((id, row));
        }
        ControlFlow::Continue(())
    })?;
    Ok(pager.page())
}

/// Also returns a deleted user, whom files and events still reference.
pub fn user(
    tables: &dyn Reader,
    tenant: TenantId,
    user: UserId,
) -> Result<Option<User>, TableError> {
    table::get::<Users>(tables, &(tenant, user))
}

/// Returns the user for an identity provider's subject. A deleted user keeps the subject, which
/// blocks the sign-in, until an administrator creates a new account with that e-mail address.
pub fn user_by_subject(
    tables: &dyn Reader,
    (tenant, issuer, subject): (TenantId, &str, &str),
    email: &str,
) -> Result<Option<UserId>, TableError> {
    let identity = ExternalIdentity { issuer: issuer.to_owned(), subject: subject.to_owned() };
    let known = super::account_link::linked_user(tables, tenant, &identity)?;
    let Some(known) = known else { return Ok(None) };
    let row = table::get::<Users>(tables, &(tenant, known))?;
    let is_gone = row.is_none_or(|row| row.status == UserStatus::Deleted);
    let is_recreated =
        is_gone && user_by_email(tables, tenant, email)?.is_some_and(|(_, user)| user.is_awaited());
    Ok(Some(known).filter(|_| !is_recreated))
}

/// Ignores case.
pub fn user_by_email(
    tables: &dyn Reader,
    tenant: TenantId,
    email: &str,
) -> Result<Option<(UserId, User)>, TableError> {
    let id = table::get::<UsersByEmail>(tables, &(tenant, folded(email)))?;
    with_row(tables, tenant, id)
}

/// Returns whether a person with this name, who has the account's address, may be a leaver's
/// successor. Only an administrator can give them the account.
pub fn is_other_than_leaver(
    tables: &dyn Reader,
    account: &User,
    name: &str,
) -> Result<bool, TableError> {
    Ok(account.is_deactivated()
        && folded(name) != folded(&account.display_name)
        && table::level::active(tables)? >= feature::SCIM_REVIEWS)
}

pub fn language(
    tables: &dyn Reader,
    tenant: TenantId,
    user: UserId,
) -> Result<UserLanguage, TableError> {
    Ok(table::get::<UserLanguages>(tables, &(tenant, user))?.unwrap_or_default())
}

fn with_row(
    tables: &dyn Reader,
    tenant: TenantId,
    id: Option<UserId>,
) -> Result<Option<(UserId, User)>, TableError> {
    let Some(id) = id else { return Ok(None) };
    Ok(table::get::<Users>(tables, &(tenant, id))?.map(|row| (id, row)))
}

/// `None` matches every user, except that deleted users are found only by their status.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct UserFilter {
    /// A part of the e-mail address or a name, in any case.
    pub search: Option<String>,
    pub status: Option<UserStatus>,
    pub is_admin: Option<bool>,
}

impl UserFilter {
    fn matches(&self, row: &User) -> bool {
        let status = match self.status {
            Some(status) => row.status == status,
            None => row.status != UserStatus::Deleted,
        };
        status
            && self.is_admin.is_none_or(|is_admin| is_admin == row.admin_role.is_some())
            && self.search.as_deref().is_none_or(|search| matches_search(&fold_search(search), row))
    }
}

/// Returns the form in which a search for a name is compared. It is no key of a table.
pub(super) fn fold_search(text: &str) -> String {
    let lower = folded(text);
    if lower.is_ascii() { lower } else { lower.nfc().collect() }
}

pub(super) fn matches_search(search: &str, row: &User) -> bool {
    [&row.email, &row.name, &row.display_name].iter().any(|text| fold_search(text).contains(search))
}

/// Returns a page of the matching users, oldest first.
pub fn users(
    tables: &dyn Reader,
    tenant: TenantId,
    filter: &UserFilter,
    offset: u64,
    limit: u32,
) -> Result<Page<(UserId, User)>, TableError> {
    let mut pager = Pager::new(offset, limit);
    table::scan::<Users>(tables, &(tenant,), &mut |(_, id), row| {
        if filter.matches(&row) {
            pager.push((id, row));
        }
        ControlFlow::Continue(())
    })?;
    Ok(pager.page())
}

pub fn group(
    tables: &dyn Reader,
    tenant: TenantId,
    group: GroupId,
) -> Result<Option<Group>, TableError> {
    table::get::<Groups>(tables, &(tenant, group))
}

/// The groups of a tenant, or those with this in their name.
pub fn groups(
    tables: &dyn Reader,
    tenant: TenantId,
    search: Option<&str>,
    offset: u64,
    limit: u32,
) -> Result<Page<(GroupId, Group)>, TableError> {
    let search = search.map(fold_search);
    let mut pager = Pager::new(offset, limit);
    table::scan::<Groups>(tables, &(tenant,), &mut |(_, id), row| {
        if search.as_deref().is_none_or(|search| fold_search(&row.name).contains(search)) {
            pager.push((id, row));
        }
        ControlFlow::Continue(())
    })?;
    Ok(pager.page())
}

/// The users in a group, in the order of their ids.
pub fn group_members(
    tables: &dyn Reader,
    tenant: TenantId,
    group: GroupId,
    offset: u64,
    limit: u32,
) -> Result<Page<(UserId, User)>, TableError> {
    let mut pager = Pager::new(offset, limit);
    table::scan::<GroupMembers>(tables, &(tenant, group), &mut |(_, _, user), ()| {
        pager.push(user);
        ControlFlow::Continue(())
    })?;
    let Page { items, total } = pager.page();
    let mut users = Vec::with_capacity(items.len());
    for user in items {
        users.extend(with_row(tables, tenant, Some(user))?);
    }
    Ok(Page { items: users, total })
}

pub fn groups_of(
    tables: &dyn Reader,
    tenant: TenantId,
    user: UserId,
) -> Result<Vec<(GroupId, Group)>, TableError> {
    let mut groups = Vec::new();
    for ((_, _, id), ()) in table::all::<UserGroups>(tables, &(tenant, user))? {
        groups.extend(table::get::<Groups>(tables, &(tenant, id))?.map(|row| (id, row)));
    }
    Ok(groups)
}

/// Returns the viewer's readable favorites outside the trash, newest first.
pub fn favorites(
    tables: &dyn Reader,
    viewer: &Viewer,
) -> Result<Vec<(Target, Timestamp)>, TableError> {
    let mut found = Vec::new();
    let prefix = (viewer.tenant(), viewer.user());
    for ((_, _, target), at) in table::all::<Favorites>(tables, &prefix)? {
        let chain = Chain::of_target(tables, viewer.tenant(), target)?;
        let Some(chain) = chain.filter(|chain| !chain.is_trashed()) else { continue };
        if viewer.mask(tables, &chain)?.contains(Permission::Read) {
            found.push((target, at));
        }
    }
    found.sort_by_key(|(target, at)| (std::cmp::Reverse(*at), *target));
    Ok(found)
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PrincipalMatch {
    User { id: UserId, email: String, display_name: String, is_guest: bool },
    Group { id: GroupId, name: String },
}

/// Returns up to `limit` active users and `limit` groups whose e-mail address or name contains
/// `search`, or the user whose id it is. For members of any share, and administrators, but not for
/// guests. Only its inviter and administrators find a guest by a part of its address or name.
/// An exact match comes first among its kind, so that partial matches cannot crowd it out.
pub fn search_principals(
    tables: &dyn Reader,
    viewer: &Viewer,
    search: &str,
    (users, groups): (bool, bool),
    limit: u32,
) -> Reply<Vec<PrincipalMatch>> {
    if let Err(refusal) = super::guest::refuse(viewer) {
        return Ok(Err(refusal));
    }
    if !viewer.administers() && !super::share::is_member_anywhere(tables, viewer)? {
        return Ok(Err(Refusal::PermissionDenied));
    }
    let named = search.trim().parse::<UserId>().ok();
    let (search, limit) = (fold_search(search), limit as usize);
    // Only an empty search can stop early: any later row may be the exact match.
    let flow = |count: usize| match search.is_empty() && count >= limit {
        true => ControlFlow::Break(()),
        false => ControlFlow::Continue(()),
    };
    let is_exact = |text: &str| !search.is_empty() && fold_search(text) == search;
    let mut found = Vec::new();
    if users && limit > 0 {
        let mut known = BTreeSet::new();
        table::scan::<Guests>(tables, &(viewer.tenant(),), &mut |(_, id), guest| {
            known.extend((guest.sponsor == viewer.user() || viewer.administers()).then_some(id));
            ControlFlow::Continue(())
        })?;
        table::scan::<Users>(tables, &(viewer.tenant(),), &mut |(_, id), row| {
            let is_guest = row.is_guest();
            let is_match = match is_guest && !known.contains(&id) {
                true => fold_search(&row.email) == search,
                false => matches_search(&search, &row),
            };
            if row.status == UserStatus::Active && (named == Some(id) || is_match) {
                let User { email, display_name, .. } = row;
                let key = if search.contains('@') { &email } else { &display_name };
                let at = if is_exact(key.as_str()) { 0 } else { found.len() };
                found.insert(at, PrincipalMatch::User { id, email, display_name, is_guest });
                found.truncate(limit);
            }
            flow(found.len())
        })?;
    }
    let first_group = found.len();
    if groups && limit > 0 {
        table::scan::<Groups>(tables, &(viewer.tenant(),), &mut |(_, id), row| {
            if fold_search(&row.name).contains(&search) {
                let at = if is_exact(row.name.as_str()) { first_group } else { found.len() };
                found.insert(at, PrincipalMatch::Group { id, name: row.name });
                found.truncate(first_group + limit);
            }
            flow(found.len() - first_group)
        })?;
    }
    Ok(Ok(found))
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use raft_schema::tables::{MemoryTables, Reader, TableError, Visitor};

    use super::{admit, affects_admission};
    use crate::fixture::Fixture;

    /// Records the keys that are read.
    struct Recorder<'a>(&'a MemoryTables, RefCell<Vec<Vec<u8>>>);

    impl Reader for Recorder<'_> {
        fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, TableError> {
            self.1.borrow_mut().push(key.to_vec());
            self.0.get(key)
        }

        fn scan(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
            self.1.borrow_mut().push(from.to_vec());
            self.0.scan(from, to, visit)
        }

        fn scan_back(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
            self.1.borrow_mut().push(from.to_vec());
            self.0.scan_back(from, to, visit)
        }
    }

    #[test]
    fn admission_reads_only_rows_that_invalidate_its_cache() {
        let fixture = Fixture::new();
        let reads = Recorder(&fixture.tables, RefCell::default());
        let caller = raft_schema::UserCaller {
            password_epoch: Some(0),
            token: Some(1.into()),
            ..fixture.caller(fixture.ann)
        };
        let admitted = admit(&reads, &caller).expect("memory never fails");
        assert_eq!(admitted, Ok(()));
        let reads = reads.1.into_inner();
        assert!(!reads.is_empty() && reads.iter().all(|key| affects_admission(key)), "{reads:?}");
    }
}
