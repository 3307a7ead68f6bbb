//! While "Contributors can share" is off, owning an item allows restricting it but not sharing it.

use node_base::{PermissionSet, Role, TenantId};
use raft_meta::access::{self, FolderFilter, Viewer};
use raft_meta::query;
use raft_schema::chain::Chain;
use raft_schema::table::acl::{Effect, Lists, Target, Trustee};
use raft_schema::table::item::ItemId;
use raft_schema::{field, table};

use super::list::{gives, put_entries, rights};
use crate::rules::{Step, Stop};

/// The feature level from which the setting covers what members own.
const OWNED_ITEMS_LEVEL: u32 = 5;
const EDIT: PermissionSet = Role::Contributor.permissions();

/// Returns whether the share's setting keeps the caller from sharing the bottom of the chain.
pub(crate) fn cannot_share(step: &Step<'_>, chain: &Chain) -> Result<bool, Stop> {
    Ok(!chain.share.contributors_can_share
        && step.level()? >= OWNED_ITEMS_LEVEL
        && query::grant::is_limited(step.reader(), &step.viewer()?.without_limit(), chain)?)
}

/// Refuses more than the trustee has in the item's own ACL or, unless it is a guest, in its folder.
pub(crate) fn check_grant(
    step: &Step<'_>,
    chain: &Chain,
    trustee: Trustee,
    permissions: PermissionSet,
) -> Result<(), Stop> {
    if !cannot_share(step, chain)? {
        return Ok(());
    }
    let (tables, (tenant, _)) = (step.reader(), step.who()?);
    let (mut held, mut entries) = (PermissionSet::NONE, rights(tables, tenant, chain)?.entries);
    match trustee {
        Trustee::User(user) => {
            let user = Viewer::of_user(tables, step.now, tenant, user)?;
            if !user.is_guest() {
                held = FolderFilter::of(tables, &user, &chain.parent())?.hands()[0];
            }
        }
        Trustee::CreatorOwner => held = EDIT,
        Trustee::Group(_) | Trustee::Everyone => {
            entries.extend(access::copy::inherited(tables, step.now, tenant, chain)?);
        }
    }
    for entry in entries.iter().filter(|it| (it.trustee, it.effect) == (trustee, Effect::Allow)) {
        let role =
            entry.membership.map(|it| gives(step, tenant, chain.share_id, it)).transpose()?;
        if entry.is_live(step.now) {
            held = held | role.unwrap_or(entry.permissions);
        }
    }
    if (permissions & !held).is_empty() {
        return Ok(());
    }
    let rule = "would gain access, and contributors cannot share here; ask an admin of the share";
    Err(field::rule("principal_id", rule).into())
}

/// Returns what the caller keeps when an item stops inheriting. An owner goes on managing it as its
/// owner: an entry would allow sharing, whatever the setting says.
pub(super) fn kept_permissions(step: &Step<'_>, chain: &Chain) -> Result<PermissionSet, Stop> {
    let is_limited = step.level()? >= OWNED_ITEMS_LEVEL
        && query::grant::is_limited(step.reader(), &step.viewer()?, chain)?;
    Ok(if is_limited { EDIT } else { PermissionSet::ALL })
}

/// Removes guests' grants, and the right to share, from an item that the caller moves into a share
/// where they cannot give them. Returns whether any entry is left.
pub(crate) fn drop_sharing(
    step: &mut Step<'_>,
    tenant: TenantId,
    id: ItemId,
) -> Result<bool, Stop> {
    let key = (tenant, Target::Item(id));
    let mut entries = table::get::<Lists>(step.reader(), &key)?.unwrap_or_default();
    let guests = query::guest::among(step.reader(), tenant, &entries)?;
    for entry in entries.iter_mut().filter(|entry| entry.effect == Effect::Allow) {
        let most = if guests.contains(&entry.trustee) { PermissionSet::NONE } else { EDIT };
        entry.permissions = entry.permissions & most;
    }
    entries.retain(|entry| !entry.permissions.is_empty());
    put_entries(step, key, &entries)?;
    Ok(!entries.is_empty())
}
