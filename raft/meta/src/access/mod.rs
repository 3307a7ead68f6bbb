//! The permission evaluator. Every protocol, query and command checks access here.
//!
//! ACLs are read along an item's chain of ancestors, up to its share's root or to the first item
//! that does not inherit. The first entry that matches the caller and names a permission decides
//! it. After the root's ACL come the caller's roles in the share, and READ if the share is public.
//! Anything undecided is denied. Results are never stored, so a removal or expiry applies at once.
//!
//! These rules apply beyond the ACLs:
//!
//! - The share's owner and admins may always change an ACL. So may a member who owns the item,
//!   unless an owner limit applies ([`Trustee::OwnersExcept`]).
//! - A tenant's administrators bypass all ACLs. A token's scopes cap every result.
//! - ACLs that a connector imports from a file server cannot be edited, so they are capped by the
//!   roles of a user whose membership was reduced ([`RoleLimits`]).
//! - A guest gets nothing from public shares or from allow entries for everyone or for owners, at
//!   most [`GUEST_PERMISSIONS`], and nothing on items deleted before its [`history`] starts.
//! - A link's visitor and a token with a [`TokenLimit`] are confined to one subtree, their *reach*,
//!   and to a mask. A *narrowed* (limited or delegated) token has no administrator's role.
//! - A link's reach ends at the restricted items below the linked folder.
//! - A used-up link does not reach the items that have arrived or changed since its *cutoff*.

pub mod copy;
mod decide;
mod explain;
mod exposure;
mod filter;
pub mod history;
mod link_boundary;
mod overrides;
#[cfg(test)]
mod tests;

use node_base::plant::{self, Bug};
use node_base::{GroupId, Permission, PermissionSet, Role, ShareId, TenantId, Timestamp, UserId};
use raft_schema::actor::{Actor, LinkVisitor};
use raft_schema::caller::{Scope, Scopes, TokenLimit, UserCaller};
use raft_schema::chain::Chain;
use raft_schema::outcome::{Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::acl::{Acls, Entry, Membership, Target, Trustee};
use raft_schema::table::change::PreviousAcl;
use raft_schema::table::connector::RoleLimits;
use raft_schema::table::item::{Item, ItemId};
use raft_schema::table::link::LinkCutoffs;
use raft_schema::table::people::{AdminRole, Principal, UserGroups, Users};
use raft_schema::table::share::{Member, Members, Share};
use raft_schema::tables::{Reader, TableError};

pub use decide::{allowed_by, sort};
pub use explain::{Explained, Reason, explain};
pub(crate) use exposure::link_visitor;
pub use exposure::{ExposureCheck, gains_reader};
pub use filter::{FilterCache, FolderFilter};
pub use link_boundary::{HiddenItems, is_imported};

use filter::AclReader;
use overrides::Overrides;

/// The most that a guest can have. It can neither share nor manage permissions.
pub const GUEST_PERMISSIONS: PermissionSet = Role::Contributor.permissions();

/// The most that a narrowed token can have. A link or a grant would outlive it.
pub const TOKEN_PERMISSIONS: PermissionSet = Role::Contributor.permissions();

/// A caller with its groups and role, which are looked up once.
#[derive(Debug, Clone)]
pub struct Viewer {
    actor: Actor,
    /// Sorted.
    groups: Vec<GroupId>,
    admin_role: Option<AdminRole>,
    is_guest: bool,
    /// Whether deletions from before the viewer's history are hidden.
    hides_old_trash: bool,
    /// Whether the root of the token's limit is in the trash or deleted.
    is_root_gone: bool,
    /// The log index at which the link that the viewer visits was used up.
    cutoff: Option<u64>,
    now: Timestamp,
    overrides: Overrides,
}

impl Viewer {
    /// Grants and memberships that have expired by `now` do not count.
    pub fn of(
        tables: &dyn Reader,
        now: Timestamp,
        caller: &UserCaller,
    ) -> Result<Self, TableError> {
        Self::of_actor(tables, now, caller.clone().into())
    }

    /// Links and services never have an administrator's role.
    pub fn of_actor(tables: &dyn Reader, now: Timestamp, actor: Actor) -> Result<Self, TableError> {
        let key = (actor.tenant(), actor.user());
        let groups = table::all::<UserGroups>(tables, &key)?;
        let account = match actor {
            Actor::User(_) | Actor::Connector(_) => {
                table::get_part::<Users, _>(tables, &key, |it| (it.admin_role, it.is_guest()))?
            }
            Actor::Link(_) | Actor::System(_) => None,
        };
        let (admin_role, is_guest) = account.unwrap_or_default();
        let admin_role = admin_role.filter(|_| !actor.is_narrowed());
        let is_root_gone = match actor.limit().and_then(|limit| limit.root) {
            Some(root) => Chain::of_target(tables, key.0, root)?.is_none_or(|it| it.is_trashed()),
            None => false,
        };
        let cutoff = match &actor {
            Actor::Link(_) if plant::on(Bug::IgnoreLinkCutoff) => None,
            Actor::Link(visitor) => table::get::<LinkCutoffs>(tables, &(key.0, visitor.link))?,
            Actor::User(_) | Actor::System(_) | Actor::Connector(_) => None,
        };
        Ok(Self {
            actor,
            cutoff,
            groups: groups.into_iter().map(|((_, _, group), ())| group).collect(),
            admin_role,
            is_guest,
            hides_old_trash: is_guest,
            is_root_gone,
            now,
            overrides: Overrides::default(),
        })
    }

    /// Returns a viewer with all scopes, to evaluate another user's access.
    pub fn of_user(
        tables: &dyn Reader,
        now: Timestamp,
        tenant: TenantId,
        user: UserId,
    ) -> Result<Self, TableError> {
        Self::of(tables, now, &UserCaller::new(tenant, user, Scopes::ALL))
    }

    pub fn actor(&self) -> &Actor {
        &self.actor
    }

    pub fn limit(&self) -> Option<TokenLimit> {
        self.actor.limit()
    }

    fn link(&self) -> Option<&LinkVisitor> {
        match &self.actor {
            Actor::Link(visitor) => Some(visitor),
            Actor::User(_) | Actor::System(_) | Actor::Connector(_) => None,
        }
    }

    /// Returns whether the viewer visits a used-up link. Items with equal ACLs can then differ.
    pub(crate) fn has_cutoff(&self) -> bool {
        self.cutoff.is_some()
    }

    /// Returns whether an item is new to the used-up link that the viewer visits. The linked folder
    /// itself never is.
    pub(crate) fn is_cut_off(&self, id: ItemId, item: &Item) -> bool {
        self.cutoff.is_some_and(|cutoff| item.revision > cutoff)
            && (matches!(id, ItemId::File(_)) || self.root() != Some(Target::Item(id)))
    }

    /// Returns the share, folder or file to which a link or a token is limited.
    pub fn root(&self) -> Option<Target> {
        self.link().map(|visitor| visitor.root).or_else(|| self.limit()?.root)
    }

    /// Returns the folder or file to which a token is limited. The token's paths start there.
    pub(crate) fn root_item(&self) -> Option<ItemId> {
        match self.limit()?.root? {
            Target::Item(id) => Some(id),
            Target::Share(_) => None,
        }
    }

    /// Returns whether the viewer's reach starts at this target.
    fn reaches(&self, target: Target) -> bool {
        !self.is_root_gone && self.root().is_none_or(|root| root == target)
    }

    /// Returns whether the chain's target is within the viewer's reach, whatever the ACLs say.
    pub fn covers(&self, chain: &Chain) -> bool {
        self.reaches(Target::Share(chain.share_id))
            || chain.items.iter().any(|(id, _)| self.reaches(Target::Item(*id)))
    }

    /// Returns whether the token has a limit whose mask lacks the permission.
    pub fn limit_lacks(&self, permission: Permission) -> bool {
        self.limit().is_some_and(|limit| !limit.mask.contains(permission))
    }

    /// Returns the same viewer without its token's limit. It gets no administrator's role back.
    pub fn without_limit(&self) -> Self {
        let mut viewer = Self { is_root_gone: false, ..self.clone() };
        if let Actor::User(user) = &mut viewer.actor {
            (user.limit, user.delegation) = (None, None);
        }
        viewer
    }

    /// Returns the same viewer for a check of a folder's descendants, which trash that the viewer
    /// cannot see must not fail.
    #[must_use]
    pub fn with_old_trash(self) -> Self {
        Self { hides_old_trash: false, ..self }
    }

    pub fn tenant(&self) -> TenantId {
        self.actor.tenant()
    }

    /// Returns the user, unless a link's visitor, a connector or the system acts in their name.
    pub fn in_person(&self) -> Option<UserId> {
        matches!(self.actor(), Actor::User(_)).then(|| self.user())
    }

    pub fn user(&self) -> UserId {
        self.actor.user()
    }

    /// Returns the replicated log time in a command. A query uses the node's clock if that is
    /// later.
    pub fn now(&self) -> Timestamp {
        self.now
    }

    pub fn admin_role(&self) -> Option<AdminRole> {
        self.admin_role
    }

    pub fn is_guest(&self) -> bool {
        self.is_guest
    }

    /// Whether the viewer bypasses all ACLs in the tenant: by role, or as a service or connector.
    pub fn bypasses_acls(&self) -> bool {
        matches!(self.actor, Actor::System(_) | Actor::Connector(_))
            || matches!(self.admin_role, Some(AdminRole::TenantAdmin | AdminRole::SuperAdmin))
    }

    /// Whether the viewer may make administrative calls for the tenant: by stored role and scope.
    pub fn administers(&self) -> bool {
        self.require_role(Scope::TenantAdmin, AdminRole::TenantAdmin).is_ok()
    }

    /// Fails unless the token has the scope, and the user has at least this role.
    pub fn require_role(&self, scope: Scope, least: AdminRole) -> Result<(), Refusal> {
        if !self.actor.scopes().contains(scope) {
            return Err(Refusal::ScopeMissing(scope));
        }
        match self.admin_role {
            Some(role) if role >= least => Ok(()),
            _ => Err(Refusal::RoleMissing),
        }
    }

    /// Returns the user and the user's groups.
    pub fn principals(&self) -> impl Iterator<Item = Principal> {
        let groups = self.groups.iter().copied().map(Principal::Group);
        std::iter::once(Principal::User(self.user())).chain(groups)
    }

    pub fn is(&self, principal: Principal) -> bool {
        match principal {
            Principal::User(user) => user == self.user(),
            Principal::Group(group) => self.groups.binary_search(&group).is_ok(),
        }
    }

    /// Returns the most that the token or link allows.
    pub fn cap(&self) -> PermissionSet {
        if let Some(visitor) = self.link() {
            return visitor.mask;
        }
        let scopes = self.actor.scopes();
        let by_scopes = if scopes.contains(Scope::FilesWrite) {
            PermissionSet::ALL
        } else if scopes.contains(Scope::FilesRead) {
            PermissionSet::READ
        } else {
            PermissionSet::NONE
        };
        self.limit().map_or(by_scopes, |limit| by_scopes & limit.mask)
    }

    /// Returns the viewer's effective permissions on the chain's target.
    pub fn mask(&self, tables: &dyn Reader, chain: &Chain) -> Result<PermissionSet, TableError> {
        Ok(self.verdict(tables, chain)?.mask())
    }

    pub fn verdict(&self, tables: &dyn Reader, chain: &Chain) -> Result<Verdict, TableError> {
        filter::verdict(&AclReader::now(tables, self), chain)
    }

    /// Returns whether the viewer owns the chain's item, and no owner limit ends what that allows.
    pub fn has_owner_rights(&self, tables: &dyn Reader, chain: &Chain) -> Result<bool, TableError> {
        Ok(chain.item().is_some_and(|item| item.owner == self.user())
            && filter::honours_ownership(&AclReader::now(tables, self), chain)?)
    }

    /// Returns the viewer as it was before it joined or left these groups.
    pub(crate) fn before_group_changes(&self, groups: &[GroupId]) -> Self {
        let mut viewer = self.clone();
        for group in groups {
            match viewer.groups.binary_search(group) {
                Ok(at) => drop(viewer.groups.remove(at)),
                Err(at) => viewer.groups.insert(at, *group),
            }
        }
        viewer
    }

    /// Returns whether the viewer could READ the chain's target if `target`, which is in the chain,
    /// still had the permissions `before`.
    pub fn could_read(
        &self,
        tables: &dyn Reader,
        chain: &Chain,
        target: Target,
        before: &PreviousAcl,
    ) -> Result<bool, TableError> {
        let mut viewer = self.clone();
        if let Some(group_change) =
            before.group_change.filter(|group_change| group_change.user == self.user())
        {
            match (viewer.groups.binary_search(&group_change.group), group_change.was_in) {
                (Ok(at), false) => drop(viewer.groups.remove(at)),
                (Err(at), true) => viewer.groups.insert(at, group_change.group),
                (Ok(_), true) | (Err(_), false) => {}
            }
        }
        let acls = AclReader { tables, viewer: &viewer, before: Some((target, before)) };
        Ok(filter::verdict(&acls, chain)?.mask().contains(Permission::Read))
    }
}

/// The parts of a permission check's result.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Verdict {
    /// What ACLs, memberships and ownership allow. Empty outside the viewer's reach.
    pub listed: PermissionSet,
    pub bypasses_acls: bool,
    /// The most that the token or link allows.
    pub cap: PermissionSet,
}

impl Verdict {
    /// Returns the effective permissions.
    pub fn mask(self) -> PermissionSet {
        self.uncapped() & self.cap
    }

    pub fn uncapped(self) -> PermissionSet {
        if self.bypasses_acls { PermissionSet::ALL } else { self.listed }
    }

    /// Returns whether only an administrator's role allows this. Such access must be audited.
    pub fn is_override(self, permission: Permission) -> bool {
        self.mask().contains(permission) && !self.listed.contains(permission)
    }
}

/// Returns the viewer's unexpired roles in a share, both direct and through groups.
pub fn roles(
    tables: &dyn Reader,
    viewer: &Viewer,
    share: ShareId,
) -> Result<Vec<(Principal, Role)>, TableError> {
    let mut roles = Vec::new();
    for principal in viewer.principals() {
        let member = table::get::<Members>(tables, &(viewer.tenant(), share, principal))?;
        let live = member.filter(|member| is_live(member, viewer.now));
        roles.extend(live.map(|member| (principal, member.role)));
    }
    Ok(roles)
}

/// Returns whether the viewer is the owner or an admin of the chain's share, or an administrator of
/// the tenant, with a token that is not narrowed. Only they can destroy what the share holds.
pub fn administers_share(
    tables: &dyn Reader,
    viewer: &Viewer,
    chain: &Chain,
) -> Result<bool, TableError> {
    if viewer.link().is_some() || viewer.actor.is_narrowed() {
        return Ok(false);
    }
    Ok(viewer.bypasses_acls()
        || ShareAccess::of(&AclReader::now(tables, viewer), chain.share_id, &chain.share)?.manages)
}

/// Returns the owner limits that apply to the chain's target, its own first.
pub fn owner_limits(
    tables: &dyn Reader,
    tenant: TenantId,
    chain: &Chain,
) -> Result<Vec<Entry>, TableError> {
    let mut limits = Vec::new();
    for (id, item) in &chain.items {
        if item.has_own_entries {
            let entries = table::get::<Acls>(tables, &(tenant, Target::Item(*id)))?;
            limits.extend(entries.into_iter().flatten().filter(Entry::is_owner_limit));
        }
        if !item.inherits {
            break;
        }
    }
    Ok(limits)
}

/// Returns the permissions that no ACL in the chain's share can give the viewer.
pub fn withheld(
    tables: &dyn Reader,
    viewer: &Viewer,
    chain: &Chain,
) -> Result<PermissionSet, TableError> {
    Ok(ShareAccess::of(&AclReader::now(tables, viewer), chain.share_id, &chain.share)?.withheld)
}

/// A viewer's access to a share, apart from ACLs.
#[derive(Debug, Clone)]
struct ShareAccess {
    share: ShareId,
    /// The unexpired ones, both direct and through groups.
    memberships: Vec<(Principal, PermissionSet)>,
    is_public: bool,
    manages: bool,
    is_guest: bool,
    /// What no entry can allow, because of a row in [`RoleLimits`] or because of being a guest.
    withheld: PermissionSet,
}

impl ShareAccess {
    /// If `acls` has an earlier state of the root, its memberships replace the stored ones.
    fn of(acls: &AclReader<'_>, share_id: ShareId, share: &Share) -> Result<Self, TableError> {
        let viewer = acls.viewer;
        let before = acls.before_of(Target::Share(share_id));
        let mut access = Self {
            share: share_id,
            memberships: Vec::new(),
            is_public: share.is_public,
            manages: viewer.is(share.owner),
            is_guest: viewer.is_guest,
            withheld: PermissionSet::NONE,
        };
        for (principal, role) in roles(acls.tables, viewer, share_id)? {
            access.manages |= role >= Role::Admin;
            access.memberships.push((principal, role.permissions()));
        }
        for entry in before.into_iter().flat_map(|before| &before.entries) {
            match entry.membership {
                Some(Membership { principal: Some(principal), .. }) if viewer.is(principal) => {
                    access.memberships.retain(|(other, _)| *other != principal);
                    if !entry.permissions.is_empty() {
                        access.memberships.push((principal, entry.permissions));
                    }
                }
                Some(Membership { principal: None, .. }) => {
                    access.is_public = !entry.permissions.is_empty();
                }
                _ => {}
            }
        }
        if viewer.is_guest {
            (access.is_public, access.manages) = (false, false);
            access.memberships.iter_mut().for_each(|it| it.1 = it.1 & GUEST_PERMISSIONS);
        }
        let is_limited =
            |trustee| table::has::<RoleLimits>(acls.tables, &(viewer.tenant(), share_id, trustee));
        if is_limited(Trustee::User(viewer.user()))?
            || access.memberships.is_empty() && is_limited(Trustee::Everyone)?
        {
            access.withheld = PermissionSet::ALL & !decide::decide_membership(&access).allowed;
        } else if viewer.is_guest {
            access.withheld = PermissionSet::ALL & !GUEST_PERMISSIONS;
        }
        Ok(access)
    }

    fn granted_by(&self, membership: Membership) -> PermissionSet {
        match membership.principal {
            _ if membership.share != self.share => PermissionSet::NONE,
            None if self.is_public => PermissionSet::READ,
            None => PermissionSet::NONE,
            Some(principal) => {
                let mine = self.memberships.iter().find(|(other, _)| *other == principal);
                mine.map_or(PermissionSet::NONE, |(_, permissions)| *permissions)
            }
        }
    }

    /// Whether the viewer has a member's privileges, such as managing the items that it owns.
    fn is_member(&self) -> bool {
        !self.memberships.is_empty() && !self.is_guest
    }
}

pub fn is_live(member: &Member, now: Timestamp) -> bool {
    member.expires_at.is_none_or(|end| now < end)
}

pub fn resource_kind(target: Target) -> ResourceKind {
    match target {
        Target::Share(_) => ResourceKind::Share,
        Target::Item(ItemId::Folder(_)) => ResourceKind::Folder,
        Target::Item(ItemId::File(_)) => ResourceKind::File,
    }
}

pub fn id_text(target: Target) -> String {
    match target {
        Target::Share(share) => share.to_string(),
        Target::Item(ItemId::Folder(folder)) => folder.to_string(),
        Target::Item(ItemId::File(file)) => file.to_string(),
    }
}
