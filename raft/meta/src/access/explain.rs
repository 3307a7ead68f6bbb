//! Explains a permission check: finds the ACL entry, membership or role that decided each
//! permission. It must give the same results as the evaluator in `filter.rs`. A *chain* is an item
//! with its ancestors.

use node_base::{Permission, PermissionSet, Role};
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::{Effect, Entry, Target};
use raft_schema::table::people::Principal;
use raft_schema::table::share::Members;
use raft_schema::tables::{Reader, TableError};

use super::decide::{Level, applies, permissions_of};
use super::filter::AclReader;
use super::{ShareAccess, Viewer};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Explained {
    pub permission: Permission,
    pub allowed: bool,
    pub by: Reason,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reason {
    Entry {
        at: Target,
        entry: Entry,
    },
    Member {
        principal: Principal,
        role: Role,
    },
    Public,
    /// The item's owner may change its entries.
    ItemOwner,
    /// The share's owner and its administrators may change entries everywhere in it.
    ShareManager,
    /// An administrator bypasses the ACLs.
    Administrator,
    /// The token's scopes exclude it.
    Scope,
    /// Denied by default, or withheld regardless of the ACLs.
    Nothing,
    /// The share lets its contributors share.
    ShareSetting,
}

/// An entry or a membership that applies to the viewer.
struct Rule {
    permissions: PermissionSet,
    effect: Effect,
    reason: Reason,
}

/// Explains each of the viewer's six permissions on the chain's target.
pub fn explain(
    tables: &dyn Reader,
    viewer: &Viewer,
    chain: &Chain,
) -> Result<Vec<Explained>, TableError> {
    let acls = AclReader::now(tables, viewer);
    let access = ShareAccess::of(&acls, chain.share_id, &chain.share)?;
    let rules = collect_rules(&acls, &access, chain)?;
    let is_owner = viewer.has_owner_rights(tables, chain)?;
    let listed = viewer.verdict(tables, chain)?.listed;
    let explained = |permission| {
        let (allowed, by) = find_reason(&rules, viewer, &access, (is_owner, listed), permission);
        if allowed && !viewer.cap().contains(permission) {
            return Explained { permission, allowed: false, by: Reason::Scope };
        }
        Explained { permission, allowed, by }
    };
    Ok(Permission::ALL.into_iter().map(explained).collect())
}

impl Viewer {
    /// Returns everything that allows the viewer something at the chain's target, nearest first.
    /// Unlike [`explain`], it includes what would decide if a nearer reason were removed.
    pub(crate) fn allowing(
        &self,
        tables: &dyn Reader,
        chain: &Chain,
    ) -> Result<Vec<(Reason, PermissionSet)>, TableError> {
        let acls = AclReader::now(tables, self);
        let access = ShareAccess::of(&acls, chain.share_id, &chain.share)?;
        let (mut found, mut denied) = (Vec::new(), PermissionSet::NONE);
        for rule in collect_rules(&acls, &access, chain)? {
            match rule.effect {
                Effect::Deny => denied = denied | rule.permissions,
                Effect::Allow => found.push((rule.reason, rule.permissions & !denied)),
            }
        }
        found.retain(|(_, permissions)| !permissions.is_empty());
        for Explained { permission, by, .. } in explain(tables, self, chain)? {
            if matches!(by, Reason::ItemOwner | Reason::ShareManager | Reason::ShareSetting) {
                found.push((by, permission.into()));
            }
        }
        found.extend(self.bypasses_acls().then_some((Reason::Administrator, PermissionSet::ALL)));
        Ok(found)
    }
}

fn find_reason(
    rules: &[Rule],
    viewer: &Viewer,
    access: &ShareAccess,
    (is_owner, listed): (bool, PermissionSet),
    permission: Permission,
) -> (bool, Reason) {
    let first = rules.iter().find(|rule| rule.permissions.contains(permission));
    let manage = permission == Permission::ManagePermissions;
    match first {
        Some(Rule { effect: Effect::Allow, reason, .. }) => (true, reason.clone()),
        _ if manage && access.manages => (true, Reason::ShareManager),
        _ if manage && is_owner && access.is_member() => (true, Reason::ItemOwner),
        None if permission == Permission::Share && listed.contains(permission) => {
            (true, Reason::ShareSetting)
        }
        _ if viewer.bypasses_acls() => (true, Reason::Administrator),
        Some(denied) => (false, denied.reason.clone()),
        None => (false, Reason::Nothing),
    }
}

/// Returns the rules in the order of evaluation, nearest first.
fn collect_rules(
    acls: &AclReader<'_>,
    access: &ShareAccess,
    chain: &Chain,
) -> Result<Vec<Rule>, TableError> {
    let mut rules =
        vec![Rule { permissions: access.withheld, effect: Effect::Deny, reason: Reason::Nothing }];
    let is_owner = chain.item().is_some_and(|item| item.owner == acls.viewer.user());
    let mut level = Level::Own;
    for (id, item) in &chain.items {
        let (entries, inherits) = acls.of_item(*id, item)?;
        push(&mut rules, acls.viewer, access, Target::Item(*id), level, entries);
        if !inherits {
            return Ok(rules);
        }
        level = Level::Above { is_owner };
    }
    let root = Target::Share(chain.share_id);
    push(&mut rules, acls.viewer, access, root, level, acls.of_share(chain.share_id)?);
    for (principal, permissions) in &access.memberships {
        let key = (acls.viewer.tenant(), chain.share_id, *principal);
        let role = table::get::<Members>(acls.tables, &key)?.map(|member| member.role);
        let reason = Reason::Member { principal: *principal, role: role.unwrap_or(Role::Reader) };
        rules.push(Rule { permissions: *permissions, effect: Effect::Allow, reason });
    }
    if access.is_public {
        let permissions = PermissionSet::READ;
        rules.push(Rule { permissions, effect: Effect::Allow, reason: Reason::Public });
    }
    Ok(rules)
}

fn push(
    rules: &mut Vec<Rule>,
    viewer: &Viewer,
    access: &ShareAccess,
    at: Target,
    level: Level,
    entries: Vec<Entry>,
) {
    let applicable = entries.into_iter().filter(|entry| applies(entry, viewer, level));
    rules.extend(applicable.map(|entry| Rule {
        permissions: permissions_of(&entry, access),
        effect: entry.effect,
        reason: Reason::Entry { at, entry },
    }));
}
