//! The limits of a contributor or an item's owner who shares: no more than their own access, and
//! never against a deny entry.

use node_base::{Permission, PermissionSet, Timestamp};
use raft_meta::access::{FolderFilter, Viewer};
use raft_schema::chain::Chain;
use raft_schema::table::acl::{
    Acls, AclsByTrustee, AppliesTo, Effect, Entry, ItemsWithAcl, Membership, Target, Trustee,
};
use raft_schema::table::item::ItemId;
use raft_schema::table::people::{GroupMembers, Principal};
use raft_schema::{field, table};

use crate::rules::permission::grant::{names, while_held};
use crate::rules::{Abort, Txn};

/// The ACLs of one share that are searched for denials. With more, contributors share only files.
const ACLS_MAX: usize = 10_000;

fn denies(entry: &Entry, permissions: PermissionSet) -> bool {
    entry.effect == Effect::Deny
        && !entry.is_owner_limit()
        && !(entry.permissions & permissions).is_empty()
}

/// Checks that the caller has the permissions on all that a grant would reach. Returns when the
/// caller loses them, or the right to share.
pub(super) fn check_granter(
    txn: &Txn<'_>,
    chain: &Chain,
    permissions: PermissionSet,
) -> Result<Option<Timestamp>, Abort> {
    let (tables, viewer) = (txn.reader(), txn.viewer()?);
    let is_file = matches!(chain.target(), Target::Item(ItemId::File(_)));
    let mut held = viewer.mask(tables, chain)?;
    let right = match held.contains(Permission::ManagePermissions) {
        true => Permission::ManagePermissions,
        false => Permission::Share,
    };
    if !is_file {
        held = held & FolderFilter::of(tables, &viewer, chain)?.inherited_masks()[0];
    }
    if !(permissions & !held).is_empty() {
        return Err(field::rule("role", "gives more than your own access to this item").into());
    }
    if !is_file && is_denied_below(txn, chain, &viewer, permissions)? {
        let rule = "would reach items in this folder that may be restricted for you; ask an admin \
                    of the share, or share single files";
        return Err(field::rule("role", rule).into());
    }
    let needed = permissions | right.into();
    Ok(while_held(txn, &[chain], viewer.user(), needed)?.first().and_then(Entry::expires_at))
}

/// Returns whether a grant on the folder may be inherited where the viewer is denied.
fn is_denied_below(
    txn: &Txn<'_>,
    folder: &Chain,
    viewer: &Viewer,
    permissions: PermissionSet,
) -> Result<bool, Abort> {
    let tables = txn.reader();
    let listed =
        table::some::<ItemsWithAcl>(tables, &(viewer.tenant(), folder.share_id), ACLS_MAX + 1)?;
    if listed.len() > ACLS_MAX {
        return Ok(true);
    }
    for (tenant, _, id) in listed {
        let entries = table::get::<Acls>(tables, &(tenant, Target::Item(id)))?;
        if entries.iter().flatten().any(|it| denies(it, permissions) && names(it, viewer))
            && let Some(below) = Chain::of(tables, tenant, id)?
            && let Some(depth) = below.items.len().checked_sub(folder.items.len())
            && below.items.get(depth).map(|it| it.0) == folder.items.first().map(|it| it.0)
            && below.items[..depth].iter().all(|(_, item)| item.inherits)
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns whether an ACL in the share refers to the principal's present or former membership.
fn has_copied_membership(txn: &Txn<'_>, root: &Chain, principal: Principal) -> Result<bool, Abort> {
    let (tables, (tenant, _)) = (txn.reader(), txn.author()?);
    let membership = Some(Membership { share: root.share_id, principal: Some(principal) });
    let named =
        table::some::<AclsByTrustee>(tables, &(tenant, Trustee::from(principal)), ACLS_MAX + 1)?;
    for (_, _, target) in &named {
        let entries = table::get::<Acls>(tables, &(tenant, *target))?;
        if entries.iter().flatten().any(|entry| entry.membership == membership) {
            return Ok(true);
        }
    }
    Ok(named.len() > ACLS_MAX)
}

/// Refuses the caller themselves, and a recipient for whom a grant may override a deny entry.
pub(super) fn check_recipient(
    txn: &Txn<'_>,
    chain: &Chain,
    recipient: Principal,
    permissions: PermissionSet,
) -> Result<(), Abort> {
    let (tables, (tenant, caller)) = (txn.reader(), txn.author()?);
    let user = match recipient {
        Principal::User(user) if user == caller => {
            return Err(field::rule("principal_id", "is you, and you already have access").into());
        }
        Principal::User(user) => Some(Viewer::of_user(tables, txn.now, tenant, user)?),
        Principal::Group(_) => None,
    };
    if chain.items.is_empty() && has_copied_membership(txn, chain, recipient)? {
        let rule = "would regain access to private items of this share; ask an admin of the share";
        return Err(field::rule("principal_id", rule).into());
    }
    let items = chain.items.iter().map(|(id, item)| (Target::Item(*id), item.inherits));
    for (target, inherits) in items.chain([(Target::Share(chain.share_id), false)]) {
        let entries = table::get::<Acls>(tables, &(tenant, target))?.unwrap_or_default();
        for entry in entries.iter().filter(|entry| denies(entry, permissions)) {
            let applies = match (entry.trustee, recipient) {
                _ if target != chain.target() && entry.applies_to == AppliesTo::ThisOnly => false,
                (Trustee::User(denied), Principal::Group(group)) => {
                    table::has::<GroupMembers>(tables, &(tenant, group, denied))?
                }
                (Trustee::Everyone | Trustee::CreatorOwner, _) => true,
                // Two groups may have members in common, now or later.
                _ => user.as_ref().is_none_or(|user| names(entry, user)),
            };
            if applies {
                let rule = "may be restricted here by a deny entry; ask an admin of the share";
                return Err(field::rule("principal_id", rule).into());
            }
        }
        if !inherits {
            break;
        }
    }
    Ok(())
}
