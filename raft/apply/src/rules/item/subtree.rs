//! Checks a permission on all descendants of a folder, as a delete, copy or move requires. Most
//! items only inherit their ACL, so the check usually visits just those that have their own.

use std::collections::BTreeMap;

use node_base::{FolderId, Permission, ShareId, TenantId, feature};
use raft_meta::access::{FolderFilter, Viewer};
use raft_meta::query::tree::{contents, is_below};
use raft_schema::chain::{Chain, parent_of};
use raft_schema::outcome::{Invalid, Refusal};
use raft_schema::table;
use raft_schema::table::acl::ItemsWithAcl;
use raft_schema::table::item::{ItemId, Items};
use raft_schema::tables::{Reader, TableError};

use super::tree::{ITEMS_MAX, leaf};
use crate::rules::save::scratch;
use crate::rules::{Abort, Txn};

/// Whether an operation checks the caller's permission on an item's descendants.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Descendants {
    Check,
    /// A job checks them in steps of its own.
    Skip,
}

impl Descendants {
    /// Refuses unless the caller has the permission on every descendant of the resource. The
    /// refusal names no item.
    pub(super) fn require(
        self,
        txn: &Txn<'_>,
        chain: &Chain,
        permission: Permission,
    ) -> Result<(), Abort> {
        let shortcut = match self {
            Self::Check => shortcut(txn, chain, permission)?,
            Self::Skip => Some(true),
        };
        let result = match shortcut {
            Some(true) => Ok(()),
            Some(false) => Err(Refusal::PermissionDenied.into()),
            None => {
                // Only a device's batch of changes, which cannot become a job, gets this far with a
                // large subtree.
                let limit =
                    if txn.level()? >= feature::LARGE_SUBTREES { usize::MAX } else { ITEMS_MAX };
                walk(txn.reader(), &txn.viewer()?.with_old_trash(), chain, permission, limit)
            }
        };
        match result {
            Err(Abort::Refused(Refusal::PermissionDenied)) => {
                Err(crate::rules::permission::mirrored::denial(txn, chain, permission)?.into())
            }
            result => result,
        }
    }
}

pub(crate) fn needs_walk(
    txn: &Txn<'_>,
    chain: &Chain,
    permission: Permission,
) -> Result<bool, Abort> {
    Ok(shortcut(txn, chain, permission)?.is_none())
}

/// Decides whether the caller has the permission on every descendant, without visiting each.
///
/// An item without its own ACL has what its folder passes on, so it is enough to look at that and
/// at the descendants with ACLs. Returns `None` when the result depends on the items' owners, or
/// when there are too many ACLs.
fn shortcut(txn: &Txn<'_>, chain: &Chain, permission: Permission) -> Result<Option<bool>, Abort> {
    let (id, _) = leaf(chain)?;
    let viewer = txn.viewer()?.with_old_trash();
    let tables = txn.reader();
    let is_empty = match id {
        ItemId::File(_) => true,
        ItemId::Folder(_) => {
            contents(tables, viewer.tenant(), chain.share_id, parent_of(chain), 0)?.is_empty()
        }
    };
    if is_empty || viewer.bypasses_acls() {
        return Ok(Some(true));
    }
    let passes_down = |chain: &Chain| -> Result<bool, TableError> {
        let filter = FolderFilter::of(tables, &viewer, chain)?;
        Ok(filter.inherited_masks().iter().all(|mask| mask.contains(permission)))
    };
    if !passes_down(chain)? {
        let is_scratch = permission == Permission::Delete
            && scratch::is_removable(txn, chain, viewer.verdict(tables, chain)?.listed)?;
        return Ok(is_scratch.then_some(true));
    }
    let Some(below) = acls_below(tables, viewer.tenant(), chain.share_id, id)? else {
        return Ok(None);
    };
    for id in below {
        let Some(listed) = Chain::of(tables, viewer.tenant(), id)? else { continue };
        if !viewer.mask(tables, &listed)?.contains(permission) {
            return Ok(Some(false));
        }
        if matches!(id, ItemId::Folder(_)) && !passes_down(&listed)? {
            return Ok(None);
        }
    }
    Ok(Some(true))
}

/// Returns the descendants that have their own ACL or do not inherit, or `None` if too many.
///
/// Apply is serial, and one batch may ask this for a thousand folders. Walking their subtrees costs
/// at most the size of the share in total, so only large ones scan all of the share's ACLs instead.
pub(super) fn acls_below(
    tables: &dyn Reader,
    tenant: TenantId,
    share: ShareId,
    top: ItemId,
) -> Result<Option<Vec<ItemId>>, TableError> {
    let ItemId::Folder(top) = top else { return Ok(Some(Vec::new())) };
    if table::some::<ItemsWithAcl>(tables, &(tenant, share), 1)?.is_empty() {
        return Ok(Some(Vec::new()));
    }
    match acls_by_walk(tables, (tenant, share), top)? {
        None => acls_by_index(tables, (tenant, share), top),
        found => Ok(found),
    }
}

fn acls_by_walk(
    tables: &dyn Reader,
    (tenant, share): (TenantId, ShareId),
    top: FolderId,
) -> Result<Option<Vec<ItemId>>, TableError> {
    let (mut open, mut seen, mut found) = (vec![top], 0, Vec::new());
    while let Some(folder) = open.pop() {
        for id in contents(tables, tenant, share, Some(folder), ITEMS_MAX - seen)? {
            seen += 1;
            if seen > ITEMS_MAX {
                return Ok(None);
            }
            if table::has::<ItemsWithAcl>(tables, &(tenant, share, id))? {
                found.push(id);
            }
            if let ItemId::Folder(folder) = id {
                open.push(folder);
            }
        }
    }
    Ok(Some(found))
}

fn acls_by_index(
    tables: &dyn Reader,
    (tenant, share): (TenantId, ShareId),
    top: FolderId,
) -> Result<Option<Vec<ItemId>>, TableError> {
    let ids = table::some::<ItemsWithAcl>(tables, &(tenant, share), ITEMS_MAX + 1)?;
    if ids.len() > ITEMS_MAX {
        return Ok(None);
    }
    let mut known = BTreeMap::from([(top, true)]);
    let mut found = Vec::new();
    for (_, _, id) in ids {
        if id != ItemId::Folder(top) && is_below(tables, tenant, &mut known, id)? {
            found.push(id);
        }
    }
    Ok(Some(found))
}

fn walk(
    tables: &dyn Reader,
    viewer: &Viewer,
    chain: &Chain,
    permission: Permission,
    limit: usize,
) -> Result<(), Abort> {
    let (tenant, share) = (viewer.tenant(), chain.share_id);
    let mut open = vec![(parent_of(chain), FolderFilter::of(tables, viewer, chain)?)];
    let mut seen = 0;
    while let Some((folder, filter)) = open.pop() {
        for id in contents(tables, tenant, share, folder, limit)? {
            seen += 1;
            if seen > limit {
                return Err(too_many("check").into());
            }
            let item = table::get::<Items>(tables, &(tenant, id))?;
            let item = item.ok_or(TableError::Invariant("a listed item is missing"))?;
            if !filter.mask(tables, id, &item)?.contains(permission) {
                return Err(Refusal::PermissionDenied.into());
            }
            if let ItemId::Folder(folder) = id {
                open.push((Some(folder), filter.descend(tables, folder, &item)?));
            }
        }
    }
    Ok(())
}

pub(super) fn too_many(what: &str) -> Refusal {
    let rule = format!(
        "is too large to {what} in one step (over {ITEMS_MAX} items, or too many versions or \
         chunks); work on smaller parts"
    );
    Refusal::invalid("id", Invalid::Rule(rule))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use node_base::Permission;
    use raft_schema::command::{Command, ItemCommand, PermissionCommand};
    use raft_schema::outcome::CommandOutput;
    use raft_schema::table;
    use raft_schema::table::acl::{AppliesTo, Effect, Target, Trustee};
    use raft_schema::table::cluster::ActiveLevels;

    use super::{ItemId, acls_by_index, acls_by_walk};
    use crate::fixture::follower::Tree;

    #[test]
    fn a_check_of_every_descendant_has_a_size_limit_only_at_level_1() {
        let mut tree = Tree::new();
        let (ann, share) = (tree.fixture.ann, tree.fixture.share);
        let top = tree.folder(None, "top");
        for n in 0..=super::ITEMS_MAX {
            tree.folder(Some(top), &n.to_string());
        }
        // Ann may delete only what she owns, which is everything.
        for (trustee, effect, target) in [
            (Trustee::CreatorOwner, Effect::Allow, Target::Item(ItemId::Folder(top))),
            (Trustee::User(ann), Effect::Deny, Target::Share(share)),
        ] {
            let (permissions, applies_to) = (Permission::Delete.into(), AppliesTo::ChildrenOnly);
            let add =
                PermissionCommand::AddEntry { target, trustee, effect, permissions, applies_to };
            tree.fixture.run(ann, Command::Permission(add)).expect("ann may");
        }
        let own = PermissionCommand::AddEntry {
            target: Target::Item(ItemId::Folder(top)),
            trustee: Trustee::User(ann),
            effect: Effect::Allow,
            permissions: Permission::Delete.into(),
            applies_to: AppliesTo::ThisOnly,
        };
        tree.fixture.run(ann, Command::Permission(own)).expect("ann may");
        let too_many = super::too_many("check");
        for (level, expected) in [(1, Err(too_many)), (2, Ok(CommandOutput::Done))] {
            table::put::<ActiveLevels>(&mut tree.fixture.tables, &(), &level).expect("memory");
            assert_eq!(tree.run(ann, ItemCommand::Delete { item: ItemId::Folder(top) }), expected);
        }
    }

    #[test]
    fn the_walk_and_the_index_find_the_same_acls() {
        let mut tree = Tree::new();
        let top = tree.folder(None, "top");
        let inner = tree.folder(Some(top), "inner");
        let deep = tree.folder(Some(inner), "deep");
        let beside = tree.folder(None, "beside");
        let mut files = Vec::new();
        for folder in [top, inner, deep, beside] {
            files.push(ItemId::File(tree.file(Some(folder), "listed", 1)));
            tree.file(Some(folder), "plain", 1);
        }
        let (ann, bob) = (tree.fixture.ann, tree.fixture.bob);
        for item in files.iter().copied().chain([top, inner].map(ItemId::Folder)) {
            let command = PermissionCommand::AddEntry {
                target: Target::Item(item),
                trustee: Trustee::User(bob),
                effect: Effect::Deny,
                permissions: Permission::Delete.into(),
                applies_to: AppliesTo::ThisOnly,
            };
            tree.fixture.run(ann, Command::Permission(command)).expect("ann may");
        }
        tree.run(ann, ItemCommand::Delete { item: files[1] }).expect("ann may");
        let (tables, share) = (&tree.fixture.tables, (tree.fixture.tenant, tree.fixture.share));
        let set = |found: Option<Vec<ItemId>>| -> BTreeSet<ItemId> {
            found.expect("few").into_iter().collect()
        };
        let inner_too = ItemId::Folder(inner);
        for (folder, expected) in [
            (top, vec![files[0], files[1], files[2], inner_too]),
            (inner, vec![files[1], files[2]]),
            (deep, vec![files[2]]),
            (beside, vec![files[3]]),
        ] {
            let expected = BTreeSet::from_iter(expected);
            let from_above = acls_by_walk(tables, share, folder).expect("memory");
            assert_eq!(set(from_above), expected);
            let from_below = acls_by_index(tables, share, folder).expect("memory");
            assert_eq!(set(from_below), expected);
        }
    }
}
