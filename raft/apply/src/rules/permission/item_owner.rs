//! While "Contributors can share" is off, owning an item allows restricting it but not sharing it.

use node_base::{PermissionSet, Role, feature};
use raft_meta::access::{self, FolderFilter, Viewer};
use raft_meta::query;
use raft_schema::chain::Chain;
use raft_schema::table::acl::{Acls, Effect, Entry, Target, Trustee};
use raft_schema::table::item::ItemId;
use raft_schema::{field, table};

use super::acl_store::{granted_by, put_entries};
use super::grant::while_held;
use super::own_end::is_later;
use crate::rules::item::Transfer;
use crate::rules::item::tree::leaf;
use crate::rules::{Abort, Txn};

const EDIT: PermissionSet = Role::Contributor.permissions();

/// Returns whether the share's setting keeps the caller from sharing the resource.
pub(crate) fn cannot_share(txn: &Txn<'_>, chain: &Chain) -> Result<bool, Abort> {
    Ok(!chain.share.contributors_can_share
        && txn.level()? >= feature::OWNED_ITEMS
        && query::grant::is_limited(txn.reader(), &txn.viewer()?.without_limit(), chain)?)
}

/// Returns what these entries of an item or its ancestors allow a trustee.
fn allowed(
    txn: &Txn<'_>,
    chain: &Chain,
    entries: &[Entry],
    trustee: Trustee,
) -> Result<PermissionSet, Abort> {
    let (tenant, mut held) = (txn.author()?.0, PermissionSet::NONE);
    for entry in entries
        .iter()
        .filter(|it| (it.trustee, it.effect) == (trustee, Effect::Allow) && it.is_live(txn.now))
    {
        let role =
            entry.membership.map(|it| granted_by(txn, tenant, chain.share_id, it)).transpose()?;
        held = held | role.unwrap_or(entry.permissions);
    }
    Ok(held)
}

/// Returns what the folder of the resource passes on to a trustee that is not a guest.
fn from_folder(txn: &Txn<'_>, chain: &Chain, trustee: Trustee) -> Result<PermissionSet, Abort> {
    let (tables, (tenant, _)) = (txn.reader(), txn.author()?);
    match trustee {
        Trustee::User(user) if table::guest::is_guest(tables, tenant, user)? => {
            Ok(PermissionSet::NONE)
        }
        Trustee::User(user) => {
            let user = Viewer::of_user(tables, txn.now, tenant, user)?;
            Ok(FolderFilter::of(tables, &user, &chain.parent())?.inherited_masks()[0])
        }
        Trustee::CreatorOwner => Ok(EDIT),
        Trustee::OwnersExcept(_) => Ok(PermissionSet::NONE),
        Trustee::Group(_) | Trustee::Everyone => {
            allowed(txn, chain, &access::copy::inherited(tables, txn.now, tenant, chain)?, trustee)
        }
    }
}

/// Refuses more than the trustee has in the item's own ACL or, unless it is a guest, in its folder.
pub(crate) fn check_grant(
    txn: &Txn<'_>,
    chain: &Chain,
    trustee: Trustee,
    permissions: PermissionSet,
) -> Result<(), Abort> {
    if !cannot_share(txn, chain)? {
        return Ok(());
    }
    let own = query::grant::limited::entries(txn.reader(), (txn.author()?.0, chain.target()))?;
    let held = allowed(txn, chain, &own, trustee)? | from_folder(txn, chain, trustee)?;
    if (permissions & !held).is_empty() {
        return Ok(());
    }
    let rule = "would gain access, and contributors cannot share here; ask an admin of the share";
    Err(field::rule("principal_id", rule).into())
}

/// Returns what the caller keeps when an item stops inheriting. An owner goes on managing it as its
/// owner: an entry would allow sharing, whatever the setting says.
pub(super) fn kept_permissions(txn: &Txn<'_>, chain: &Chain) -> Result<PermissionSet, Abort> {
    let is_limited = txn.level()? >= feature::OWNED_ITEMS
        && query::grant::is_limited(txn.reader(), &txn.viewer()?, chain)?;
    if !is_limited {
        return Ok(PermissionSet::ALL);
    }
    // Restricting their own folder must not let an editor delete what others have put into it.
    let editor = table::sharing::LimitedRole::Editor.permissions();
    let held = txn.viewer()?.verdict(txn.reader(), chain)?.listed & EDIT;
    Ok(if held == editor { editor } else { EDIT })
}

/// Reduces the ACL of an item that moves to another share to what the caller could give there, and
/// for as long. Guests follow only a caller who could have invited them. Returns whether any entry
/// is left.
pub(crate) fn limit_moved_acl(
    txn: &mut Txn<'_>,
    Transfer { source, target, .. }: &Transfer,
    id: ItemId,
) -> Result<bool, Abort> {
    let (tenant, caller) = txn.author()?;
    let key = (tenant, Target::Item(id));
    let stored = table::get::<Acls>(txn.reader(), &key)?.unwrap_or_default();
    if txn.level()? < feature::OWNED_ITEMS {
        return Ok(!stored.is_empty());
    }
    let (is_limited, drops_guests) = (cannot_share(txn, target)?, cannot_share(txn, source)?);
    let guests = query::guest::among(txn.reader(), tenant, &stored)?;
    let own_end = while_held(txn, &[target], caller, PermissionSet::READ)?
        .first()
        .and_then(|entry| entry.grant);
    let (mut moved, mut entries) = (target.clone(), Vec::<Entry>::new());
    moved.items.insert(0, leaf(source)?);
    for mut entry in stored {
        if entry.effect == Effect::Allow {
            if is_limited {
                entry.permissions = entry.permissions & from_folder(txn, &moved, entry.trustee)?;
            }
            if entry.permissions.is_empty() || (drops_guests && guests.contains(&entry.trustee)) {
                continue;
            }
            if is_later(entry.expires_at(), own_end.and_then(|grant| grant.expires_at)) {
                entry.grant = own_end;
            }
        }
        match entries.iter_mut().find(|it| access::copy::key(it) == access::copy::key(&entry)) {
            Some(same) => same.permissions = same.permissions | entry.permissions,
            None => entries.push(entry),
        }
    }
    put_entries(txn, key, &entries)?;
    Ok(!entries.is_empty())
}
