//! Lists the grants (memberships and ACL allow entries) and access requests of an item or share.

pub mod approvers;
pub mod limited;
mod marks;
mod restricted;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use node_base::{Permission, PermissionSet, Role, ShareId, TenantId, Timestamp, UserId, feature};
use raft_schema::chain::Chain;
use raft_schema::outcome::Refusal;
use raft_schema::table::acl::{
    Acls, AclsByTrustee, AppliesTo, Effect, Entry, ItemsWithAcl, Target, Trustee,
};
use raft_schema::table::link::OwnFileLinkShares;
use raft_schema::table::people::{Groups, Principal, User, UserStatus, Users};
use raft_schema::table::share::{Member, Members};
use raft_schema::table::sharing::{AccessRequest, AccessRequests, LimitedRole, REQUEST_KEPT};
use raft_schema::table::{self};
use raft_schema::tables::{Reader, TableError};

use super::outside_access::{OutsideAccess, OutsideAccessCheck};
use super::page::{Page, Pager};
use super::{Denied, guest, item, link};
use crate::access::{self, Viewer};

pub use marks::{Marks, marks, restricted_among};
pub use raft_schema::table::acl::Grant;

/// The ACLs that [`inner`] examines, and the grants that it finds.
const INNER_MAX: usize = 10_000;

/// Returns who gave a principal its newest allow entry on an item, or its membership of a share.
/// Checks neither the caller's permissions nor the end date.
pub fn of(
    tables: &dyn Reader,
    tenant: TenantId,
    target: Target,
    principal: Principal,
) -> Result<Option<Grant>, TableError> {
    if let Target::Share(share) = target {
        let member = table::get::<Members>(tables, &(tenant, share, principal))?;
        return Ok(member.as_ref().map(Grant::from));
    }
    let entries = table::get::<Acls>(tables, &(tenant, target))?.unwrap_or_default();
    let own = entries.iter().filter(|entry| entry.trustee == principal.into());
    Ok(own.filter_map(|entry| entry.grant).max_by_key(|grant| grant.granted_at))
}

/// Returns whether the user's request for access to the target waits for an answer.
pub fn is_requested(
    tables: &dyn Reader,
    now: Timestamp,
    tenant: TenantId,
    target: Target,
    user: UserId,
) -> Result<bool, TableError> {
    let request = table::get::<AccessRequests>(tables, &(tenant, target, user))?;
    Ok(request.is_some_and(|request| now.since(request.requested_at) < REQUEST_KEPT))
}

/// Returns the end date of one entry. Checks no permission.
pub fn end_of_entry(
    tables: &dyn Reader,
    acl: (TenantId, Target),
    id: node_base::AceId,
) -> Result<Option<Timestamp>, TableError> {
    let entries = table::get::<Acls>(tables, &acl)?.unwrap_or_default();
    Ok(entries.iter().find(|entry| entry.id == id).and_then(Entry::expires_at))
}

/// Returns what kind of account has this address. Checks no permission.
pub fn invitee(tables: &dyn Reader, tenant: TenantId, email: &str) -> Result<Invitee, TableError> {
    let key = (tenant, raft_schema::field::folded(email));
    Ok(match table::get::<table::people::UsersByEmail>(tables, &key)? {
        Some(user) if table::guest::is_guest(tables, tenant, user)? => Invitee::Guest(user),
        Some(_) => Invitee::User,
        None => Invitee::Unknown,
    })
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Invitee {
    User,
    Guest(UserId),
    Unknown,
}

/// Returns whether the viewer may give others access to an item (the target of a chain of
/// ancestors).
pub fn may_grant(tables: &dyn Reader, viewer: &Viewer, chain: &Chain) -> Result<bool, TableError> {
    Ok(grants_with(viewer.mask(tables, chain)?, chain))
}

/// Returns whether the viewer shares under a contributor's limits, because they do not manage the
/// chain's target, or only as its owner.
pub fn is_limited(tables: &dyn Reader, viewer: &Viewer, chain: &Chain) -> Result<bool, TableError> {
    let mut unowned = chain.clone();
    if let Some((_, item)) = unowned.items.first_mut() {
        item.owner = UserId::from(0);
    }
    Ok(!viewer.verdict(tables, &unowned)?.uncapped().contains(Permission::ManagePermissions))
}

fn grants_with(mask: PermissionSet, chain: &Chain) -> bool {
    mask.contains(Permission::ManagePermissions)
        || (chain.share.contributors_can_share && mask.contains(Permission::Share))
}

/// A membership, or all allow entries of one trustee in one ACL.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DirectGrant {
    pub trustee: Trustee,
    pub permissions: PermissionSet,
    /// Only for a membership, which is listed even after its end.
    pub member_role: Option<Role>,
    /// `None` if it is unknown, or if the entries have several authors.
    pub granted_by: Option<UserId>,
    pub granted_at: Option<Timestamp>,
    /// The end of the entry that lasts longest.
    pub expires_at: Option<Timestamp>,
}

impl DirectGrant {
    fn implied(trustee: Trustee, permissions: PermissionSet) -> Self {
        Self {
            trustee,
            permissions,
            member_role: None,
            granted_by: None,
            granted_at: None,
            expires_at: None,
        }
    }

    fn of_member(principal: Principal, member: &Member) -> Self {
        Self {
            trustee: principal.into(),
            permissions: member.role.permissions(),
            member_role: Some(member.role),
            granted_by: Some(member.added_by),
            granted_at: Some(member.added_at),
            expires_at: member.expires_at,
        }
    }

    pub fn role(&self) -> Option<Role> {
        let matching = Role::ALL.into_iter().find(|role| role.permissions() == self.permissions);
        self.member_role.or(matching)
    }
}

/// Returns the grants in the ACL of `at`, which is the chain's target or above it.
fn in_acl(
    tables: &dyn Reader,
    (tenant, now): (TenantId, Timestamp),
    chain: &Chain,
    at: Target,
) -> Result<Vec<DirectGrant>, TableError> {
    let mut grants: Vec<DirectGrant> = Vec::new();
    let reaches = |it: &Entry| at == chain.target() || it.applies_to != AppliesTo::ThisOnly;
    for entry in limited::entries(tables, (tenant, at))? {
        if entry.effect == Effect::Deny || !entry.is_live(now) || !reaches(&entry) {
            continue;
        }
        let mut new = DirectGrant {
            trustee: entry.trustee,
            permissions: entry.permissions,
            member_role: None,
            granted_by: entry.grant.map(|grant| grant.granted_by),
            granted_at: entry.grant.map(|grant| grant.granted_at),
            expires_at: entry.expires_at(),
        };
        match entry.membership.filter(|it| it.share == chain.share_id).map(|it| it.principal) {
            Some(Some(principal)) => {
                let member = table::get::<Members>(tables, &(tenant, chain.share_id, principal))?;
                let Some(member) = member.filter(|it| access::is_live(it, now)) else { continue };
                new.permissions = member.role.permissions();
                new.expires_at = new.expires_at.into_iter().chain(member.expires_at).min();
            }
            Some(None) if chain.share.is_public => new.permissions = PermissionSet::READ,
            Some(None) | None => {}
        }
        match grants.iter_mut().find(|known| known.trustee == new.trustee) {
            _ if new.permissions.is_empty() => {}
            Some(known) => {
                known.permissions = known.permissions | new.permissions;
                known.granted_by = known.granted_by.filter(|by| Some(*by) == new.granted_by);
                known.expires_at = known.expires_at.zip(new.expires_at).map(|(a, b)| a.max(b));
            }
            None => grants.push(new),
        }
    }
    Ok(grants)
}

/// Returns what a principal was given on the chain's target itself.
pub fn direct(
    tables: &dyn Reader,
    (tenant, now): (TenantId, Timestamp),
    chain: &Chain,
    principal: Principal,
) -> Result<Option<DirectGrant>, TableError> {
    if chain.items.is_empty() {
        let member = table::get::<Members>(tables, &(tenant, chain.share_id, principal))?;
        let member = member.map(|member| DirectGrant::of_member(principal, &member));
        return Ok(member.or(limited::direct(tables, (tenant, now), chain, principal)?));
    }
    let grants = in_acl(tables, (tenant, now), chain, chain.target())?;
    Ok(grants.into_iter().find(|grant| grant.trustee == principal.into()))
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Identity {
    /// `None` for a deleted group, and for `everyone` and `creator_owner`.
    pub name: Option<String>,
    pub email: Option<String>,
    pub is_guest: bool,
}

/// Checks no permission.
pub fn identity(
    tables: &dyn Reader,
    tenant: TenantId,
    trustee: Trustee,
) -> Result<Identity, TableError> {
    let found = match trustee {
        Trustee::User(id) => table::get::<Users>(tables, &(tenant, id))?.map(|user| Identity {
            is_guest: user.is_guest(),
            name: Some(user.display_name),
            email: Some(user.email),
        }),
        Trustee::Group(id) => table::get::<Groups>(tables, &(tenant, id))?
            .map(|group| Identity { name: Some(group.name), ..Identity::default() }),
        Trustee::Everyone | Trustee::CreatorOwner | Trustee::OwnersExcept(_) => None,
    };
    Ok(found.unwrap_or_default())
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GrantView {
    pub grant: DirectGrant,
    pub identity: Identity,
    pub granted_by_name: Option<String>,
    pub inherited_from: Option<Target>,
    pub can_change: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RequestView {
    pub target: Target,
    pub target_name: String,
    pub user: UserId,
    pub identity: Identity,
    pub request: AccessRequest,
}

/// What the share dialog shows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Sharing {
    pub share: ShareId,
    /// `None` for a viewer who can neither read the target nor give access to it.
    pub name: Option<String>,
    /// The roles that the viewer may give.
    pub roles: Vec<Role>,
    pub contributors_can_share: bool,
    /// Whether the share's members can link to their own files.
    pub own_file_links: bool,
    /// Whether the viewer's permissions allow a link to the target.
    pub can_link: bool,
    /// Whether the viewer manages permissions, and a deny entry applies.
    pub has_denials: bool,
    /// Nearest first.
    pub grants: Vec<GrantView>,
    pub requests: Vec<RequestView>,
}

fn name_of(chain: &Chain) -> String {
    chain.item().map_or(chain.share.name.as_str(), |item| item.name.as_str()).to_owned()
}

/// Returns the grants that reach a target. A viewer who does not manage its permissions sees those
/// that they gave, and as a member the other members.
///
/// # Errors
/// `NotFound` without any permission on the target. Guests are refused.
pub fn sharing(tables: &dyn Reader, viewer: &Viewer, target: Target) -> Result<Sharing, Denied> {
    let (tenant, gone) = (viewer.tenant(), Refusal::NotFound(access::resource_kind(target)));
    let chain = Chain::of_target(tables, tenant, target)?.ok_or_else(|| gone.clone())?;
    let verdict = viewer.verdict(tables, &chain)?;
    let mask = verdict.mask();
    if mask.is_empty() {
        return Err(gone.into());
    }
    guest::refuse(viewer)?;
    if chain.is_trashed() {
        return Err(Refusal::Trashed.into());
    }
    let manages = mask.contains(Permission::ManagePermissions);
    let may_grant = grants_with(mask, &chain);
    let shown = if manages { Permission::ManagePermissions } else { Permission::Read };
    viewer.note_verdict(target, verdict, shown);
    let is_member = !access::roles(tables, viewer, chain.share_id)?.is_empty();
    let (found, has_denials) = reaching(tables, viewer, &chain, manages || is_member)?;
    let mut grants = Vec::new();
    for (grant, inherited_from) in found {
        let is_mine = grant.granted_by == Some(viewer.user());
        if !(manages || is_mine || grant.member_role.is_some()) {
            continue;
        }
        let author = grant.granted_by.map(|user| identity(tables, tenant, Trustee::User(user)));
        let is_editable = inherited_from.is_none()
            && matches!(grant.trustee, Trustee::User(_) | Trustee::Group(_))
            && (chain.items.is_empty() == grant.member_role.is_some() || limited::is_role(&grant))
            && grant.member_role != Some(Role::Owner);
        grants.push(GrantView {
            grant,
            identity: identity(tables, tenant, grant.trustee)?,
            granted_by_name: author.transpose()?.and_then(|author| author.name),
            inherited_from,
            can_change: is_editable && may_grant && (manages || is_mine),
        });
    }
    let mut roles = vec![Role::Reader, Role::Contributor, Role::Admin];
    let most = if is_limited(tables, viewer, &chain)? { mask } else { PermissionSet::ALL };
    roles.retain(|role| may_grant && (role.permissions() & !most).is_empty());
    Ok(Sharing {
        share: chain.share_id,
        name: (may_grant || mask.contains(Permission::Read)).then(|| name_of(&chain)),
        roles,
        contributors_can_share: chain.share.contributors_can_share,
        own_file_links: table::has::<OwnFileLinkShares>(tables, &(tenant, chain.share_id))?,
        can_link: (verdict.listed & verdict.cap).contains(Permission::Share)
            || link::may_link_as_owner(tables, viewer, &chain)?,
        has_denials: manages && has_denials,
        grants,
        requests: if may_grant { requests_for(tables, viewer, &chain)? } else { Vec::new() },
    })
}

/// The result of all grants to one user or group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct EffectiveGrant {
    pub principal: Principal,
    /// A user's include groups and deny entries. A group's are the sum of its grants.
    pub permissions: PermissionSet,
    /// Whether it is a guest, or a group with a guest.
    pub has_guests: bool,
    /// Whether its grant on the target itself shows guests the history.
    pub includes_history: bool,
    /// The same for its grants above the target.
    pub inherits_history: bool,
}

impl EffectiveGrant {
    /// Returns the matching role. It ignores what a share's settings or owning the item add.
    pub fn role(&self) -> Option<Role> {
        let basic = self.permissions & Role::Contributor.permissions();
        let mut roles = [Role::Admin, Role::Contributor, Role::Reader].into_iter();
        roles.find(|role| [self.permissions, basic].contains(&role.permissions()))
    }
}

/// What the grants of a [`Sharing`] amount to.
#[derive(Debug, Clone, PartialEq, Eq)]
#[allow(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct SharingEffect {
    pub grants: Vec<EffectiveGrant>,
    pub outside: OutsideAccess,
    pub is_restricted: bool,
    /// Whether an owner limit applies, its own or an inherited one.
    pub limits_owners: bool,
    /// Whether the viewer can give a recipient only what they have on the parent folder.
    pub is_limited_to_existing_access: bool,
    /// The limited roles (editor, uploader) that the viewer may give.
    pub limited_roles: Vec<LimitedRole>,
    /// Whom a viewer who cannot share the target can ask.
    pub managers: Vec<(UserId, User)>,
}

/// Returns [`sharing`] with its effect. A viewer who does not manage the target learns only their
/// own effective access, and that of their recipients. Fails as [`sharing`] does.
pub fn sharing_with_effect(
    tables: &dyn Reader,
    viewer: &Viewer,
    target: Target,
) -> Result<(Sharing, SharingEffect), Denied> {
    let (view, tenant) = (sharing(tables, viewer, target)?, viewer.tenant());
    let chain = Chain::of_target(tables, tenant, target)?;
    let chain = chain.ok_or(Refusal::NotFound(access::resource_kind(target)))?;
    let manages = viewer.mask(tables, &chain)?.contains(Permission::ManagePermissions);
    let (mut check, mut grants) = (OutsideAccessCheck::new(tables, viewer)?, BTreeMap::new());
    for GrantView { grant, inherited_from, .. } in &view.grants {
        let principal = match grant.trustee {
            Trustee::User(user) => Principal::User(user),
            Trustee::Group(group) => Principal::Group(group),
            Trustee::Everyone | Trustee::CreatorOwner | Trustee::OwnersExcept(_) => continue,
        };
        let is_shown = manages || viewer.is(principal) || grant.granted_by == Some(viewer.user());
        if !is_shown || grant.expires_at.is_some_and(|end| end <= viewer.now()) {
            continue;
        }
        let sum = grants.entry(grant.trustee).or_insert(EffectiveGrant {
            principal,
            permissions: PermissionSet::NONE,
            has_guests: !check.guests_in(grant.trustee)?.is_empty(),
            includes_history: false,
            inherits_history: false,
        });
        sum.permissions = match principal {
            Principal::User(user) => {
                let holder = Viewer::of_user(tables, viewer.now(), tenant, user)?;
                limited::effective(tables, &holder, &chain)?
            }
            Principal::Group(_) => sum.permissions | grant.permissions,
        };
        let at = inherited_from.unwrap_or(target);
        if (sum.has_guests || matches!(principal, Principal::Group(_)))
            && access::history::is_included(tables, tenant, at, principal)?
        {
            sum.includes_history |= at == target;
            sum.inherits_history |= at != target;
        }
    }
    let is_limited_to_existing_access =
        manages && !chain.share.contributors_can_share && is_limited(tables, viewer, &chain)?;
    let must_ask = view.roles.is_empty() || is_limited_to_existing_access;
    let effect = SharingEffect {
        grants: grants.into_values().collect(),
        outside: check.evaluate(&chain)?,
        is_restricted: chain.item().is_some_and(|item| !item.inherits),
        limits_owners: !access::owner_limits(tables, tenant, &chain)?.is_empty(),
        is_limited_to_existing_access,
        managers: if must_ask { approvers::to_ask(tables, viewer, &chain)? } else { Vec::new() },
        limited_roles: limited::grantable(tables, viewer, &chain)?,
    };
    Ok((view, effect))
}

/// Grants, each with the folder or share that it is inherited from.
type Reaching = Vec<(DirectGrant, Option<Target>)>;

/// Returns the grants that reach the chain's target, and whether a deny entry does.
fn reaching(
    tables: &dyn Reader,
    viewer: &Viewer,
    chain: &Chain,
    with_members: bool,
) -> Result<(Reaching, bool), TableError> {
    let (tenant, now, root) = (viewer.tenant(), viewer.now(), Target::Share(chain.share_id));
    let (mut found, mut has_denials) = (Vec::new(), false);
    let source = |at: Target| (at != chain.target()).then_some(at);
    let items = chain.items.iter().map(|(id, item)| (Target::Item(*id), item.inherits));
    for (at, inherits) in items.chain([(root, true)]) {
        let grants = in_acl(tables, (tenant, now), chain, at)?;
        found.extend(grants.into_iter().map(|grant| (grant, source(at))));
        has_denials |= table::get::<Acls>(tables, &(tenant, at))?.iter().flatten().any(|it| {
            it.effect == Effect::Deny
                && !it.is_owner_limit()
                && (source(at).is_none() || it.applies_to != AppliesTo::ThisOnly)
        });
        if !inherits {
            return Ok((found, has_denials));
        }
    }
    if with_members {
        for (key, member) in table::all::<Members>(tables, &(tenant, chain.share_id))? {
            if chain.items.is_empty() || access::is_live(&member, now) {
                found.push((DirectGrant::of_member(key.2, &member), source(root)));
            }
        }
    }
    if chain.share.is_public && !chain.items.is_empty() {
        let public = DirectGrant::implied(Trustee::Everyone, PermissionSet::READ);
        found.push((public, Some(root)));
    }
    Ok((found, has_denials))
}

/// A grant on something in a share or folder.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InnerGrant {
    pub target: Target,
    /// From the share's root, with `None` for a name that the viewer may not read.
    pub path: Vec<Option<String>>,
    pub view: GrantView,
}

/// Returns a page of the grants on the items below a target that the viewer manages, and whether
/// all of them were found. The grants of one principal include its entries on a share's root, which
/// stay when its membership is removed. The list for all principals starts with a row for each
/// topmost item that the viewer cannot read, which names the viewer and has no permissions.
///
/// # Errors
/// The viewer must manage the target.
pub fn inner(
    tables: &dyn Reader,
    viewer: &Viewer,
    (target, only): (Target, Option<Principal>),
    (offset, limit): (u64, u32),
) -> Result<(Page<InnerGrant>, bool), Denied> {
    let (tenant, gone) = (viewer.tenant(), Refusal::NotFound(access::resource_kind(target)));
    let top = Chain::of_target(tables, tenant, target)?.ok_or_else(|| gone.clone())?;
    let verdict = viewer.verdict(tables, &top)?;
    if verdict.mask().is_empty() {
        return Err(gone.into());
    }
    guest::refuse(viewer)?;
    if !verdict.mask().contains(Permission::ManagePermissions) {
        return Err(Refusal::PermissionDenied.into());
    }
    if top.is_trashed() {
        return Err(Refusal::Trashed.into());
    }
    viewer.note_verdict(target, verdict, Permission::ManagePermissions);
    let only = only.map(Trustee::from);
    // A grant that is left in the trash would return with its item.
    let has_trash = only.is_some() && table::level::active(tables)? >= feature::HIDDEN_HISTORY;
    let candidates: Vec<Target> = if let Some(trustee) = only {
        let keys = table::some::<AclsByTrustee>(tables, &(tenant, trustee), INNER_MAX + 1)?;
        keys.into_iter().map(|key| key.2).collect()
    } else {
        let keys = table::some::<ItemsWithAcl>(tables, &(tenant, top.share_id), INNER_MAX + 1)?;
        keys.into_iter().map(|key| Target::Item(key.2)).collect()
    };
    let (mut is_complete, mut found) = (candidates.len() <= INNER_MAX, Vec::new());
    for at in candidates {
        if found.len() > INNER_MAX {
            is_complete = false;
            break;
        }
        let Some(chain) = Chain::of_target(tables, tenant, at)? else { continue };
        let is_inside = chain.items.iter().skip(1).any(|(id, _)| Target::Item(*id) == target)
            || target == Target::Share(chain.share_id);
        if is_inside
            && (has_trash || !chain.is_trashed())
            && viewer.mask(tables, &chain)?.contains(Permission::ManagePermissions)
        {
            let mut grants = in_acl(tables, (tenant, viewer.now()), &chain, at)?;
            grants.retain(|grant| only.is_none_or(|trustee| trustee == grant.trustee));
            if only.is_none() && restricted::is_topmost(tables, viewer, &chain)? {
                let me = Trustee::User(viewer.user());
                grants.push(DirectGrant::implied(me, PermissionSet::default()));
            }
            found.extend(grants.into_iter().map(|grant| (at, grant)));
        }
    }
    found.sort_by_key(|(_, grant)| !grant.permissions.is_empty());
    let mut pager = Pager::new(offset, limit);
    found.into_iter().for_each(|one| pager.push(one));
    let Page { items: found, total } = pager.page();
    let mut items = Vec::with_capacity(found.len());
    for (at, grant) in found {
        items.extend(inner_view(tables, viewer, at, grant)?);
    }
    Ok((Page { items, total }, is_complete))
}

fn inner_view(
    tables: &dyn Reader,
    viewer: &Viewer,
    target: Target,
    grant: DirectGrant,
) -> Result<Option<InnerGrant>, TableError> {
    let tenant = viewer.tenant();
    let Some(chain) = Chain::of_target(tables, tenant, target)? else { return Ok(None) };
    let author = grant.granted_by.map(|user| identity(tables, tenant, Trustee::User(user)));
    let view = GrantView {
        grant,
        identity: identity(tables, tenant, grant.trustee)?,
        granted_by_name: author.transpose()?.and_then(|author| author.name),
        inherited_from: None,
        can_change: !chain.items.is_empty()
            && !grant.permissions.is_empty()
            && matches!(grant.trustee, Trustee::User(_) | Trustee::Group(_)),
    };
    Ok(Some(InnerGrant { target, path: item::path(tables, viewer, &chain)?, view }))
}

/// Returns the requests of active users who still lack what they asked for.
fn requests_for(
    tables: &dyn Reader,
    viewer: &Viewer,
    chain: &Chain,
) -> Result<Vec<RequestView>, TableError> {
    let (tenant, now, mut views) = (viewer.tenant(), viewer.now(), Vec::new());
    for ((_, target, user), request) in
        table::all::<AccessRequests>(tables, &(tenant, chain.target()))?
    {
        let status = table::get_part::<Users, _>(tables, &(tenant, user), |row| row.status)?;
        let held = Viewer::of_user(tables, now, tenant, user)?.verdict(tables, chain)?.listed;
        if status == Some(UserStatus::Active)
            && now.since(request.requested_at) < REQUEST_KEPT
            && !(request.role.permissions() & !held).is_empty()
        {
            let identity = identity(tables, tenant, Trustee::User(user))?;
            views.push(RequestView {
                target,
                target_name: name_of(chain),
                user,
                identity,
                request,
            });
        }
    }
    Ok(views)
}

/// Returns a page of the requests that the viewer can answer, oldest first. An administrator's
/// override of the ACLs counts only where no one else can answer.
pub fn requests(
    tables: &dyn Reader,
    viewer: &Viewer,
    (offset, limit): (u64, u32),
) -> Result<Page<RequestView>, TableError> {
    let (mut targets, mut views) = (BTreeSet::new(), Vec::new());
    table::scan::<AccessRequests>(tables, &(viewer.tenant(),), &mut |key, _| {
        targets.insert(key.1);
        ControlFlow::Continue(())
    })?;
    for target in targets {
        let chain = Chain::of_target(tables, viewer.tenant(), target)?;
        let Some(chain) = chain.filter(|chain| !chain.is_trashed()) else { continue };
        let verdict = viewer.verdict(tables, &chain)?;
        if grants_with(verdict.listed & verdict.cap, &chain) {
            views.extend(requests_for(tables, viewer, &chain)?);
        } else if grants_with(verdict.mask(), &chain)
            && approvers::is_unmanaged(tables, (viewer.tenant(), viewer.now()), &chain)?
        {
            viewer.note_verdict(target, verdict, Permission::ManagePermissions);
            views.extend(requests_for(tables, viewer, &chain)?);
        }
    }
    views.sort_by_key(|view| view.request.requested_at);
    let mut pager = Pager::new(offset, limit);
    views.into_iter().for_each(|view| pager.push(view));
    Ok(pager.page())
}
