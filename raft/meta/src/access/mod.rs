//! Who may do what: the one evaluator that every surface asks.
//!
//! From an item up to its share's root, or to the first that does not inherit, lie lists of
//! entries. The first entry that names a permission and the caller decides it. Behind the root's
//! list the caller's roles in the share decide, and READ for all where it is public; what none
//! decides is denied. What a stretch of lists has decided composes with the stretch above it: so a
//! folder's answer for its children is computed once, and each child adds its own list to it
//! ([`FolderFilter`]). A few rules stand outside the lists: the share's owner and administrators,
//! and an item's owner who is a member, may always change lists, administrators of the tenant pass
//! everywhere, a token's scopes cap it all. Where a connector imports the lists, nobody can edit
//! them, so the roles cap them for a user whose membership was reduced ([`RoleLimits`]).
//!
//! A guest has only what names it: no allow entry for everyone or for an item's owner applies, nor
//! does a public share, and it never has more than [`GUEST_PERMISSIONS`]. It has nothing on what
//! was deleted before its [`history`] starts.
//!
//! A link's visitor and a token with a [`TokenLimit`] have a cap: a root outside of which every
//! verdict is empty, and a mask. A narrowed token has no administrator's role.
//!
//! Who was removed from a share, or whose membership expired, is found out here, at each question:
//! nothing is rewritten when rights change.

pub mod copy;
mod decide;
mod explain;
mod exposure;
mod filter;
pub mod history;
mod pass;
#[cfg(test)]
mod tests;

use node_base::{GroupId, Permission, PermissionSet, Role, ShareId, TenantId, Timestamp, UserId};
use raft_schema::actor::{Actor, LinkVisitor};
use raft_schema::caller::{Scope, Scopes, TokenLimit, UserCaller};
use raft_schema::chain::Chain;
use raft_schema::outcome::{Noun, Refusal};
use raft_schema::table;
use raft_schema::table::acl::{Membership, Target, Trustee};
use raft_schema::table::change::ListBefore;
use raft_schema::table::connector::RoleLimits;
use raft_schema::table::item::ItemId;
use raft_schema::table::people::{AdminRole, Principal, UserGroups, Users};
use raft_schema::table::share::{Member, Members, Share};
use raft_schema::tables::{Reader, TableError};

pub use decide::{allowed_by, sort};
pub use explain::{Explained, Reason, explain};
pub use exposure::ExposureCheck;
pub use filter::{FolderFilter, Memo};

use filter::Lists;
use pass::Passes;

/// The most that a guest can have. It can neither share nor manage permissions.
pub const GUEST_PERMISSIONS: PermissionSet = Role::Contributor.permissions();

/// The most that a narrowed token can have. A link or a grant would outlive it.
pub const TOKEN_PERMISSIONS: PermissionSet = Role::Contributor.permissions();

/// A caller with everything the evaluator needs to know of it, looked up once.
#[derive(Debug, Clone)]
pub struct Viewer {
    actor: Actor,
    /// In the order of their ids.
    groups: Vec<GroupId>,
    admin_role: Option<AdminRole>,
    is_guest: bool,
    /// Whether deletions from before the viewer's history are hidden.
    hides_old_trash: bool,
    /// Whether the root of the token's limit is in the trash or deleted.
    is_root_gone: bool,
    now: Timestamp,
    passes: Passes,
}

impl Viewer {
    /// Looks the caller up: its groups and its stored role. Expiry is judged by `now`.
    pub fn of(
        tables: &dyn Reader,
        now: Timestamp,
        caller: &UserCaller,
    ) -> Result<Self, TableError> {
        Self::of_actor(tables, now, caller.clone().into())
    }

    /// The same for any actor. Only an account has an administrator's role.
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
        Ok(Self {
            actor,
            groups: groups.into_iter().map(|((_, _, group), ())| group).collect(),
            admin_role,
            is_guest,
            hides_old_trash: is_guest,
            is_root_gone,
            now,
            passes: Passes::default(),
        })
    }

    /// What a user may do with a token that caps nothing: for asking about somebody else.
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

    /// Returns the limit of a user's narrowed token.
    pub fn limit(&self) -> Option<TokenLimit> {
        self.actor.limit()
    }

    fn link(&self) -> Option<&LinkVisitor> {
        match &self.actor {
            Actor::Link(visitor) => Some(visitor),
            Actor::User(_) | Actor::System(_) | Actor::Connector(_) => None,
        }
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

    /// Returns whether the bottom of the chain is within the viewer's reach, whatever the ACLs say.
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

    pub fn user(&self) -> UserId {
        self.actor.user()
    }

    /// The time by which expiry is judged: log time in apply; in a read, the node's clock if later.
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
    pub fn passes_all(&self) -> bool {
        matches!(self.actor, Actor::System(_) | Actor::Connector(_))
            || matches!(self.admin_role, Some(AdminRole::TenantAdmin | AdminRole::SuperAdmin))
    }

    /// Whether the viewer may make administrative calls for the tenant: by stored role and scope.
    pub fn administers(&self) -> bool {
        self.require_role(Scope::TenantAdmin, AdminRole::TenantAdmin).is_ok()
    }

    /// Whether the token has the scope and the stored role is at least this.
    ///
    /// # Errors
    /// What the viewer lacks.
    pub fn require_role(&self, scope: Scope, least: AdminRole) -> Result<(), Refusal> {
        if !self.actor.scopes().contains(scope) {
            return Err(Refusal::ScopeMissing(scope));
        }
        match self.admin_role {
            Some(role) if role >= least => Ok(()),
            _ => Err(Refusal::RoleMissing),
        }
    }

    /// Whom entries and memberships may name to mean the viewer: itself and its groups.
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

    /// What the token or the link leaves of any mask.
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

    /// What the viewer may do with the item at the bottom of the chain.
    pub fn mask(&self, tables: &dyn Reader, chain: &Chain) -> Result<PermissionSet, TableError> {
        Ok(self.verdict(tables, chain)?.mask())
    }

    /// The same, with what it is made of.
    pub fn verdict(&self, tables: &dyn Reader, chain: &Chain) -> Result<Verdict, TableError> {
        filter::verdict(&Lists::now(tables, self), chain)
    }

    /// Whether the viewer could READ the item at the bottom of the chain if the rights on `target`,
    /// one of the chain, still were as they were `before`. Everything else is as it is now.
    pub fn could_read(
        &self,
        tables: &dyn Reader,
        chain: &Chain,
        target: Target,
        before: &ListBefore,
    ) -> Result<bool, TableError> {
        let mut viewer = self.clone();
        if let Some(grouping) = before.grouping.filter(|grouping| grouping.user == self.user()) {
            match (viewer.groups.binary_search(&grouping.group), grouping.was_in) {
                (Ok(at), false) => drop(viewer.groups.remove(at)),
                (Err(at), true) => viewer.groups.insert(at, grouping.group),
                (Ok(_), true) | (Err(_), false) => {}
            }
        }
        let lists = Lists { tables, viewer: &viewer, before: Some((target, before)) };
        Ok(filter::verdict(&lists, chain)?.mask().contains(Permission::Read))
    }
}

/// What the evaluator found, before it is one mask.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Verdict {
    /// What the lists allow, and what owners have beside them. Empty outside the viewer's reach.
    pub listed: PermissionSet,
    /// Whether a stored role passes whatever the lists say.
    pub passes_all: bool,
    /// What the token leaves.
    pub cap: PermissionSet,
}

impl Verdict {
    /// What the caller may do.
    pub fn mask(self) -> PermissionSet {
        self.uncapped() & self.cap
    }

    /// What the caller could do with a token that caps nothing.
    pub fn uncapped(self) -> PermissionSet {
        if self.passes_all { PermissionSet::ALL } else { self.listed }
    }

    /// Whether only the stored role lets this pass: that is worth an audit event.
    pub fn is_override(self, permission: Permission) -> bool {
        self.mask().contains(permission) && !self.listed.contains(permission)
    }
}

/// The roles in a share that the viewer has by memberships of its own and of its groups.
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
    Ok(viewer.passes_all()
        || Footing::of(&Lists::now(tables, viewer), chain.share_id, &chain.share)?.manages)
}

/// Returns the permissions that no ACL in the chain's share can give the viewer.
pub fn withheld(
    tables: &dyn Reader,
    viewer: &Viewer,
    chain: &Chain,
) -> Result<PermissionSet, TableError> {
    Ok(Footing::of(&Lists::now(tables, viewer), chain.share_id, &chain.share)?.withheld)
}

/// How a viewer stands to a share, beside what lists say.
#[derive(Debug, Clone)]
struct Footing {
    share: ShareId,
    /// The viewer's own, direct and by group, those that are not expired.
    memberships: Vec<(Principal, PermissionSet)>,
    is_public: bool,
    manages: bool,
    is_guest: bool,
    /// What no entry can allow, because of a row in [`RoleLimits`] or because of being a guest.
    withheld: PermissionSet,
}

impl Footing {
    /// `before` stands in for the memberships it speaks of.
    fn of(lists: &Lists<'_>, share_id: ShareId, share: &Share) -> Result<Self, TableError> {
        let viewer = lists.viewer;
        let before = lists.before_of(Target::Share(share_id));
        let mut footing = Self {
            share: share_id,
            memberships: Vec::new(),
            is_public: share.is_public,
            manages: viewer.is(share.owner),
            is_guest: viewer.is_guest,
            withheld: PermissionSet::NONE,
        };
        for (principal, role) in roles(lists.tables, viewer, share_id)? {
            footing.manages |= role >= Role::Admin;
            footing.memberships.push((principal, role.permissions()));
        }
        for entry in before.into_iter().flat_map(|before| &before.entries) {
            match entry.membership {
                Some(Membership { principal: Some(principal), .. }) if viewer.is(principal) => {
                    footing.memberships.retain(|(other, _)| *other != principal);
                    if !entry.permissions.is_empty() {
                        footing.memberships.push((principal, entry.permissions));
                    }
                }
                Some(Membership { principal: None, .. }) => {
                    footing.is_public = !entry.permissions.is_empty();
                }
                _ => {}
            }
        }
        if viewer.is_guest {
            (footing.is_public, footing.manages) = (false, false);
            footing.memberships.iter_mut().for_each(|it| it.1 = it.1 & GUEST_PERMISSIONS);
        }
        let is_limited =
            |trustee| table::has::<RoleLimits>(lists.tables, &(viewer.tenant(), share_id, trustee));
        if is_limited(Trustee::User(viewer.user()))?
            || footing.memberships.is_empty() && is_limited(Trustee::Everyone)?
        {
            footing.withheld = PermissionSet::ALL & !decide::decide_membership(&footing).allowed;
        } else if viewer.is_guest {
            footing.withheld = PermissionSet::ALL & !GUEST_PERMISSIONS;
        }
        Ok(footing)
    }

    /// What a membership, or the share's being public, gives this viewer.
    fn gives(&self, membership: Membership) -> PermissionSet {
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

/// Whether a membership counts at this time.
pub fn is_live(member: &Member, now: Timestamp) -> bool {
    member.expires_at.is_none_or(|end| now < end)
}

/// What a thing with a list is called.
pub fn noun(target: Target) -> Noun {
    match target {
        Target::Share(_) => Noun::Share,
        Target::Item(ItemId::Folder(_)) => Noun::Folder,
        Target::Item(ItemId::File(_)) => Noun::File,
    }
}

/// The text of its id.
pub fn id_text(target: Target) -> String {
    match target {
        Target::Share(share) => share.to_string(),
        Target::Item(ItemId::Folder(folder)) => folder.to_string(),
        Target::Item(ItemId::File(file)) => file.to_string(),
    }
}
