//! Transfers the ownership of an item or share, together with its quota usage. Only the owner or a
//! tenant administrator may do so. A folder's contents keep their owners.

use node_base::{Permission, Role, TenantId, UserId, feature};
use raft_meta::access::{self, Viewer};
use raft_schema::chain::Chain;
use raft_schema::outcome::{CommandOutput, Refusal};
use raft_schema::table::acl::Target;
use raft_schema::table::change::PreviousAcl;
use raft_schema::table::item::{Body, Item, ItemId, Versions};
use raft_schema::table::people::Principal;
use raft_schema::table::share::{Member, Members, Shares, role_permissions};
use raft_schema::tables::{Reader, TableError};
use raft_schema::{field, table};

use super::acl_store::{announce, before, membership_before};
use super::{chain, owner_limit, record, require_known};
use crate::rules::compliance::binding;
use crate::rules::item::index;
use crate::rules::quota::{self, Delta};
use crate::rules::{Abort, Txn, authorize, share};

pub(super) fn transfer(
    txn: &mut Txn<'_>,
    target: Target,
    new_owner: Principal,
) -> Result<CommandOutput, Abort> {
    let (tenant, _) = txn.author()?;
    let chain = chain(txn.reader(), tenant, target)?;
    let owner = chain.item().map_or(chain.share.owner, |item| Principal::User(item.owner));
    share::require_owner(txn, &chain, owner)?;
    require_owner_rights(txn, &chain)?;
    if chain.is_trashed() {
        return Err(Refusal::Trashed.into());
    }
    if raft_meta::query::job::is_locked(txn.reader(), tenant, &chain)? {
        return Err(Refusal::Locked.into());
    }
    let revision = chain.item().map_or(chain.share.revision, |item| item.revision);
    authorize::require_revision(txn, revision)?;
    require_known(txn.reader(), tenant, new_owner)?;
    if owner == new_owner {
        return Ok(CommandOutput::Done);
    }
    match (chain.items.first(), new_owner) {
        (None, _) => transfer_share(txn, tenant, &chain, new_owner)?,
        (Some((id, item)), Principal::User(user)) => {
            transfer_item(txn, tenant, &chain, (*id, item.clone()), user)?;
        }
        (Some(_), Principal::Group(_)) => {
            return Err(field::rule(
                "new_owner_id",
                "must be a user: a group cannot own a file or folder",
            )
            .into());
        }
    }
    let text = |principal| match principal {
        Principal::User(user) => user.to_string(),
        Principal::Group(group) => group.to_string(),
    };
    let payload = vec![("from", text(owner)), ("to", text(new_owner))];
    record(txn, tenant, "ownership.transferred", target, payload)?;
    Ok(CommandOutput::Done)
}

/// Under an owner limit, the owner of an item gives it away only if they manage it anyway.
fn require_owner_rights(txn: &Txn<'_>, chain: &Chain) -> Result<(), Abort> {
    let (tables, viewer) = (txn.reader(), txn.viewer()?);
    let is_allowed = chain.item().is_none()
        || viewer.bypasses_acls()
        || viewer.has_owner_rights(tables, chain)?
        || viewer.mask(tables, chain)?.contains(Permission::ManagePermissions);
    if is_allowed { Ok(()) } else { Err(Refusal::PermissionDenied.into()) }
}

fn transfer_item(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    chain: &Chain,
    (id, item): (ItemId, Item),
    user: UserId,
) -> Result<(), Abort> {
    if txn.level()? >= feature::NEW_OWNER_CHECK {
        require_readable_by(txn, tenant, chain, user)?;
    }
    let delta = item_usage(txn.reader(), tenant, id, &item)?;
    let (old, share) = (item.owner, chain.share_id);
    quota::shift(txn, tenant, (share, old), (share, user), delta)?;
    set_owner(txn, tenant, chain, (id, item), user)
}

/// Writes an item's new owner. The caller moves the usage.
pub(crate) fn set_owner(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    chain: &Chain,
    (id, mut item): (ItemId, Item),
    user: UserId,
) -> Result<(), Abort> {
    let old = std::mem::replace(&mut item.owner, user);
    item.revision = txn.index;
    let before = before(txn.reader(), tenant, chain)?;
    if item.has_own_entries {
        owner_limit::transfer(txn, tenant, chain, (old, user))?;
    }
    // The listing index groups items by their ACL, so it is written last.
    index::put(txn, tenant, id, &item)?;
    announce(txn, tenant, chain, PreviousAcl { owner: Some(old), ..before })
}

/// An item counts against its owner's quota, so the new owner must be able to find it.
fn require_readable_by(
    txn: &Txn<'_>,
    tenant: TenantId,
    chain: &Chain,
    owner: UserId,
) -> Result<(), Abort> {
    // Entries for `creator_owner` will apply to the new owner.
    let mut transferred = chain.clone();
    if let Some((_, item)) = transferred.items.first_mut() {
        item.owner = owner;
    }
    let viewer = Viewer::of_user(txn.reader(), txn.now, tenant, owner)?;
    if viewer.mask(txn.reader(), &transferred)?.contains(Permission::Read) {
        return Ok(());
    }
    Err(field::rule("new_owner_id", "cannot read this item; give the user access first").into())
}

/// Returns the usage of one item with its versions, without descendants.
pub(crate) fn item_usage(
    tables: &dyn Reader,
    tenant: TenantId,
    id: ItemId,
    item: &Item,
) -> Result<Delta, TableError> {
    let (ItemId::File(file), Body::File(body)) = (id, &item.body) else {
        return Ok(Delta { folders: 1, ..Delta::default() });
    };
    let mut delta = Delta { files: 1, ..Delta::default() };
    for ((_, _, number), version) in table::all::<Versions>(tables, &(tenant, file))? {
        let bytes = i64::try_from(version.size).unwrap_or(i64::MAX);
        delta.bytes = delta.bytes.saturating_add(bytes);
        if number != body.version {
            delta.version_bytes = delta.version_bytes.saturating_add(bytes);
        }
    }
    Ok(delta)
}

/// The old owner stays as an administrator; the new one's membership becomes the owner's.
pub(crate) fn transfer_share(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    chain: &Chain,
    new_owner: Principal,
) -> Result<(), Abort> {
    let (id, old) = (chain.share_id, chain.share.owner);
    let key = (tenant, id, new_owner);
    let replaced = table::get::<Members>(txn.reader(), &key)?;
    let live = replaced.filter(|member| access::is_live(member, txn.now));
    let role_before = live.map(|member| member.role);
    binding::share_changes_owner(txn, (tenant, id), old)?;
    quota::change_share_owner(txn, tenant, id, old, new_owner)?;
    let mut row = chain.share.clone();
    row.owner = new_owner;
    (row.revision, row.modified_at) = (txn.index, txn.now);
    table::put::<Shares>(txn.tables, &(tenant, id), &row)?;
    // A node transfers the shares of a group that a provider has deleted.
    let added_by = match (txn.author(), new_owner) {
        (Ok((_, user)), _) | (Err(_), Principal::User(user)) => user,
        (Err(refusal), Principal::Group(_)) => return Err(refusal.into()),
    };
    let added_at = txn.now;
    let member = |role| Member { role, expires_at: None, added_by, added_at };
    if principal_exists(txn.reader(), tenant, old)? {
        share::put_member(txn, tenant, id, old, &member(Role::Admin))?;
    } else {
        share::drop_member_row(txn, tenant, id, old)?;
    }
    share::put_member(txn, tenant, id, new_owner, &member(Role::Owner))?;
    let (tables, gave) = (txn.reader(), role_permissions(role_before));
    let before = membership_before(tables, tenant, chain, Some(new_owner), gave)?;
    announce(txn, tenant, chain, before)
}

fn principal_exists(
    tables: &dyn Reader,
    tenant: TenantId,
    principal: Principal,
) -> Result<bool, TableError> {
    match require_known(tables, tenant, principal) {
        Ok(()) => Ok(true),
        Err(Abort::Refused(_)) => Ok(false),
        Err(Abort::Failed(error)) => Err(error),
    }
}
