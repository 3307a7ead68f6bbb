//! Why a verdict is what it is: for each permission, what decided it.

use node_base::{Permission, PermissionSet, Role};
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::{Effect, Entry, Target};
use raft_schema::table::people::Principal;
use raft_schema::table::share::Members;
use raft_schema::tables::{Reader, TableError};

use super::decide::{Level, bears, names};
use super::filter::Lists;
use super::{Footing, Viewer};

/// How one permission was decided.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Explained {
    pub permission: Permission,
    pub allowed: bool,
    pub by: Reason,
}

/// What decided.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reason {
    /// An entry of the list of this target.
    Entry { at: Target, entry: Entry },
    /// A membership in the share.
    Member { principal: Principal, role: Role },
    /// The share is public.
    Public,
    /// The item's owner may change its entries.
    ItemOwner,
    /// The share's owner and its administrators may change entries everywhere in it.
    ShareManager,
    /// A stored role passes every check.
    Administrator,
    /// The token's scopes leave no more.
    Scope,
    /// No entry names it, or none counts without a role that gives it: it is denied.
    Nothing,
    /// The share lets its contributors share.
    ShareSetting,
}

/// One link of the ordered list that permissions are decided by.
struct Link {
    permissions: PermissionSet,
    effect: Effect,
    reason: Reason,
}

/// What decided each of the six permissions of the viewer on the item at the bottom of the chain.
pub fn explain(
    tables: &dyn Reader,
    viewer: &Viewer,
    chain: &Chain,
) -> Result<Vec<Explained>, TableError> {
    let lists = Lists::now(tables, viewer);
    let footing = Footing::of(&lists, chain.share_id, &chain.share)?;
    let links = links(&lists, &footing, chain)?;
    let is_owner = chain.item().is_some_and(|item| item.owner == viewer.user());
    let listed = viewer.verdict(tables, chain)?.listed;
    let explained = |permission| {
        let (allowed, by) = decided(&links, viewer, &footing, (is_owner, listed), permission);
        if allowed && !viewer.cap().contains(permission) {
            return Explained { permission, allowed: false, by: Reason::Scope };
        }
        Explained { permission, allowed, by }
    };
    Ok(Permission::ALL.into_iter().map(explained).collect())
}

impl Viewer {
    /// Returns everything that allows the viewer something at the bottom of the chain, nearest
    /// first. Unlike [`explain`], it includes what would decide if a nearer reason were removed.
    pub(crate) fn allowing(
        &self,
        tables: &dyn Reader,
        chain: &Chain,
    ) -> Result<Vec<(Reason, PermissionSet)>, TableError> {
        let lists = Lists::now(tables, self);
        let footing = Footing::of(&lists, chain.share_id, &chain.share)?;
        let (mut found, mut denied) = (Vec::new(), PermissionSet::NONE);
        for link in links(&lists, &footing, chain)? {
            match link.effect {
                Effect::Deny => denied = denied | link.permissions,
                Effect::Allow => found.push((link.reason, link.permissions & !denied)),
            }
        }
        found.retain(|(_, permissions)| !permissions.is_empty());
        for Explained { permission, by, .. } in explain(tables, self, chain)? {
            if matches!(by, Reason::ItemOwner | Reason::ShareManager | Reason::ShareSetting) {
                found.push((by, permission.into()));
            }
        }
        found.extend(self.passes_all().then_some((Reason::Administrator, PermissionSet::ALL)));
        Ok(found)
    }
}

fn decided(
    links: &[Link],
    viewer: &Viewer,
    footing: &Footing,
    (is_owner, listed): (bool, PermissionSet),
    permission: Permission,
) -> (bool, Reason) {
    let first = links.iter().find(|link| link.permissions.contains(permission));
    let manage = permission == Permission::ManagePermissions;
    match first {
        Some(Link { effect: Effect::Allow, reason, .. }) => (true, reason.clone()),
        _ if manage && footing.manages => (true, Reason::ShareManager),
        _ if manage && is_owner && footing.is_member() => (true, Reason::ItemOwner),
        None if permission == Permission::Share && listed.contains(permission) => {
            (true, Reason::ShareSetting)
        }
        _ if viewer.passes_all() => (true, Reason::Administrator),
        Some(denied) => (false, denied.reason.clone()),
        None => (false, Reason::Nothing),
    }
}

/// Everything that bears on the viewer, nearest first.
fn links(lists: &Lists<'_>, footing: &Footing, chain: &Chain) -> Result<Vec<Link>, TableError> {
    let mut links =
        vec![Link { permissions: footing.withheld, effect: Effect::Deny, reason: Reason::Nothing }];
    let is_owner = chain.item().is_some_and(|item| item.owner == lists.viewer.user());
    let mut level = Level::Own;
    for (id, item) in &chain.items {
        let (entries, inherits) = lists.of_item(*id, item)?;
        push(&mut links, lists.viewer, footing, Target::Item(*id), level, entries);
        if !inherits {
            return Ok(links);
        }
        level = Level::Above { is_owner };
    }
    let root = Target::Share(chain.share_id);
    push(&mut links, lists.viewer, footing, root, level, lists.of_share(chain.share_id)?);
    for (principal, permissions) in &footing.memberships {
        let key = (lists.viewer.tenant(), chain.share_id, *principal);
        let role = table::get::<Members>(lists.tables, &key)?.map(|member| member.role);
        let reason = Reason::Member { principal: *principal, role: role.unwrap_or(Role::Reader) };
        links.push(Link { permissions: *permissions, effect: Effect::Allow, reason });
    }
    if footing.is_public {
        let permissions = PermissionSet::READ;
        links.push(Link { permissions, effect: Effect::Allow, reason: Reason::Public });
    }
    Ok(links)
}

fn push(
    links: &mut Vec<Link>,
    viewer: &Viewer,
    footing: &Footing,
    at: Target,
    level: Level,
    entries: Vec<Entry>,
) {
    let bearing = entries.into_iter().filter(|entry| bears(entry, viewer, level));
    links.extend(bearing.map(|entry| Link {
        permissions: names(&entry, footing),
        effect: entry.effect,
        reason: Reason::Entry { at, entry },
    }));
}
