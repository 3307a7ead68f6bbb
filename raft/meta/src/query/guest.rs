//! Guests as administrators see them, and what a guest may know of other people. A guest is an
//! external user, who uses the quota of a *sponsor*.

use std::collections::BTreeSet;

use node_base::{Duration, Permission, TenantId, Timestamp, UserId};
use raft_schema::chain::Chain;
use raft_schema::field::{self, folded};
use raft_schema::outcome::{Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::acl::{Acls, AclsByTrustee, Effect, Entry, Target, Trustee};
pub use raft_schema::table::guest::is_guest;
use raft_schema::table::guest::{Guest, GuestPolicies, GuestPolicy, GuestRefusal, Guests, row};
use raft_schema::table::people::{Principal, User, UserStatus, Users};
use raft_schema::table::quota::QuotaTarget;
use raft_schema::table::share::{
    InvitationState, Invitations, InvitationsByEmail, Members, PrincipalShares,
};
use raft_schema::tables::{Reader, TableError};

use super::Denied;
use super::page::{Page, Pager};
use crate::access::{self, Viewer};
use crate::query::usage::usage_of;

/// How long a guest lasts without a grant or a sponsor, so that a mistake can be undone.
pub const GRACE_PERIOD: Duration = Duration::from_secs(7 * 24 * 3_600);
/// The grants of a guest that a list counts, and that are searched for people to name.
const GRANTS_MAX: usize = 200;

/// Returns whether any tenant has a guest.
pub fn any(tables: &dyn Reader) -> Result<bool, TableError> {
    Ok(!table::some::<Guests>(tables, &(), 1)?.is_empty())
}

/// Returns a user, followed by their sponsor if they are a guest. Usage counts for each of them.
pub fn payers(
    tables: &dyn Reader,
    tenant: TenantId,
    user: UserId,
) -> Result<impl Iterator<Item = UserId> + use<>, TableError> {
    let sponsor = row(tables, tenant, user)?.map(|guest| guest.sponsor);
    Ok(std::iter::once(user).chain(sponsor))
}

/// Returns the guests that entries name. An allow entry for everyone does not cover them.
pub fn among(
    tables: &dyn Reader,
    tenant: TenantId,
    entries: &[Entry],
) -> Result<BTreeSet<Trustee>, TableError> {
    let mut guests = BTreeSet::new();
    for entry in entries {
        if let Trustee::User(user) = entry.trustee
            && is_guest(tables, tenant, user)?
        {
            guests.insert(entry.trustee);
        }
    }
    Ok(guests)
}

pub fn refuse(viewer: &Viewer) -> Result<(), Refusal> {
    if viewer.is_guest() { Err(Refusal::Guest(GuestRefusal::NotAllowed)) } else { Ok(()) }
}

pub fn policy(tables: &dyn Reader, tenant: TenantId) -> Result<GuestPolicy, TableError> {
    Ok(table::get::<GuestPolicies>(tables, &(tenant,))?.unwrap_or_default())
}

/// Returns whether sharing with these users and addresses reaches a guest, or creates one.
pub fn reaches_guest(
    tables: &dyn Reader,
    tenant: TenantId,
    users: &[UserId],
    addresses: &[String],
) -> Result<bool, TableError> {
    for user in users {
        if is_guest(tables, tenant, *user)? {
            return Ok(true);
        }
    }
    for address in addresses.iter().filter(|address| !address.contains('\0')) {
        let holder = super::people::user_by_email(tables, tenant, address)?;
        if holder.is_none_or(|(_, user)| user.is_guest()) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns up to `limit` shares and items on which a guest has a membership or an allow entry.
pub fn granted(
    tables: &dyn Reader,
    now: Timestamp,
    (tenant, guest): (TenantId, UserId),
    limit: usize,
) -> Result<Vec<Target>, TableError> {
    let (principal, trustee, mut targets) = (Principal::User(guest), Trustee::User(guest), vec![]);
    for (_, _, share) in table::some::<PrincipalShares>(tables, &(tenant, principal), usize::MAX)? {
        let member = table::get::<Members>(tables, &(tenant, share, principal))?;
        if targets.len() < limit && member.is_some_and(|member| access::is_live(&member, now)) {
            targets.push(Target::Share(share));
        }
    }
    for (_, _, target) in table::some::<AclsByTrustee>(tables, &(tenant, trustee), usize::MAX)? {
        if targets.len() >= limit {
            break;
        }
        let entries = table::get::<Acls>(tables, &(tenant, target))?.unwrap_or_default();
        let mut own = entries.iter().filter(|it| it.trustee == trustee && it.membership.is_none());
        if own.any(|it| it.effect == Effect::Allow && it.is_live(now)) && !targets.contains(&target)
        {
            targets.push(target);
        }
    }
    Ok(targets)
}

/// Returns whether an invitation to a share waits for this address.
pub fn is_invited(
    tables: &dyn Reader,
    now: Timestamp,
    tenant: TenantId,
    email: &str,
) -> Result<bool, TableError> {
    for ((_, _, id), share) in table::all::<InvitationsByEmail>(tables, &(tenant, folded(email)))? {
        let row = table::get::<Invitations>(tables, &(tenant, share, id))?;
        if row.is_some_and(|row| row.state == InvitationState::Pending && now < row.expires_at) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns whether the viewer may look up a user's display name. A guest may look up itself, its
/// sponsor, and those who can open something that was shared with it.
pub fn may_see_name(
    tables: &dyn Reader,
    viewer: &Viewer,
    user: UserId,
) -> Result<bool, TableError> {
    let (tenant, now) = (viewer.tenant(), viewer.now());
    if !viewer.is_guest() || payers(tables, tenant, viewer.user())?.any(|known| known == user) {
        return Ok(true);
    }
    let other = Viewer::of_user(tables, now, tenant, user)?;
    for target in granted(tables, now, (tenant, viewer.user()), GRANTS_MAX)? {
        let Some(chain) = Chain::of_target(tables, tenant, target)? else { continue };
        // An administrator's bypass of the ACLs does not make them a collaborator.
        if other.verdict(tables, &chain)?.listed.contains(Permission::Read)
            && viewer.mask(tables, &chain)?.contains(Permission::Read)
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns a display name without the domain of an address. An account has its address as its name
/// until someone sets one, and a guest must not learn other people's addresses.
pub fn without_address(mut name: String) -> String {
    if field::email("name", &name).is_ok() {
        name.truncate(name.find('@').unwrap_or(name.len()));
    }
    name
}

/// Returns a user's display name as the viewer may see it.
pub fn shown_name(viewer: &Viewer, id: UserId, row: User) -> String {
    let is_hidden = viewer.is_guest() && id != viewer.user();
    if is_hidden { without_address(row.display_name) } else { row.display_name }
}

/// Returns when a guest that stays unused expires.
pub fn idle_deadline(guest: &Guest, policy: GuestPolicy) -> Timestamp {
    guest.used_at.unwrap_or_default().max(guest.renewed_at).after(policy.idle_period())
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GuestView {
    pub id: UserId,
    pub user: User,
    pub guest: Guest,
    pub sponsor: Option<User>,
    /// Shares and items that are shared with the guest, up to 200.
    pub grants: u32,
    pub used_bytes: u64,
    /// When an active guest expires unless something changes.
    pub expires_at: Option<Timestamp>,
}

/// Returns a guest, without a permission check.
///
/// # Errors
/// If the tenant has no such guest.
pub fn get(
    tables: &dyn Reader,
    now: Timestamp,
    key: (TenantId, UserId),
) -> Result<GuestView, Denied> {
    let (tenant, id) = key;
    let rows = table::get::<Users>(tables, &key)?.zip(row(tables, tenant, id)?);
    let (user, guest) = rows.ok_or(Refusal::NotFound(ResourceKind::Guest))?;
    let idle = idle_deadline(&guest, policy(tables, tenant)?);
    let end = guest.abandoned_at.map_or(idle, |since| idle.min(since.after(GRACE_PERIOD)));
    Ok(GuestView {
        id,
        sponsor: table::get::<Users>(tables, &(tenant, guest.sponsor))?,
        grants: u32::try_from(granted(tables, now, key, GRANTS_MAX)?.len()).unwrap_or(u32::MAX),
        used_bytes: usage_of(tables, QuotaTarget::User(tenant, id))?.used_bytes,
        expires_at: (user.status == UserStatus::Active).then_some(end),
        user,
        guest,
    })
}

/// A field that is `None` matches every guest.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct GuestFilter {
    /// Part of the address or name.
    pub search: Option<String>,
    pub sponsor: Option<UserId>,
    pub status: Option<UserStatus>,
}

/// Returns a page of a tenant's guests, oldest first, without a permission check.
pub fn list(
    tables: &dyn Reader,
    now: Timestamp,
    tenant: TenantId,
    filter: &GuestFilter,
    (offset, limit): (u64, u32),
) -> Result<Page<GuestView>, Denied> {
    let (mut pager, search) =
        (Pager::new(offset, limit), filter.search.as_deref().map(super::people::fold_search));
    for (key, guest) in table::all::<Guests>(tables, &(tenant,))? {
        let Some(user) = table::get::<Users>(tables, &key)? else { continue };
        if filter.sponsor.is_none_or(|sponsor| sponsor == guest.sponsor)
            && filter.status.is_none_or(|status| status == user.status)
            && search.as_deref().is_none_or(|search| super::people::matches_search(search, &user))
        {
            pager.push(key);
        }
    }
    let Page { items, total } = pager.page();
    let items = items.into_iter().map(|key| get(tables, now, key));
    Ok(Page { items: items.collect::<Result<_, _>>()?, total })
}
