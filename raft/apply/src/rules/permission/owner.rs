//! Giving an item or a share to somebody else.

use node_base::{Permission, Role, TenantId, UserId};
use raft_meta::access::{self, Viewer};
use raft_schema::chain::Chain;
use raft_schema::outcome::{Answer, Refusal};
use raft_schema::table::acl::Target;
use raft_schema::table::change::ListBefore;
use raft_schema::table::item::{Body, Item, ItemId, Versions};
use raft_schema::table::people::Principal;
use raft_schema::table::share::{Member, Members, Shares, given};
use raft_schema::tables::{Reader, TableError};
use raft_schema::{field, table};

use super::list::{before, membership_before, tell};
use super::{chain, record, require_known};
use crate::rules::compliance::binding;
use crate::rules::item::index;
use crate::rules::quota::{self, Delta};
use crate::rules::{Step, Stop, authorize, share};

pub(super) fn transfer(
    step: &mut Step<'_>,
    target: Target,
    new_owner: Principal,
) -> Result<Answer, Stop> {
    let (tenant, _) = step.who()?;
    let chain = chain(step.reader(), tenant, target)?;
    let owner = chain.item().map_or(chain.share.owner, |item| Principal::User(item.owner));
    share::require_owner(step, &chain, owner)?;
    if chain.is_trashed() {
        return Err(Refusal::Trashed.into());
    }
    if raft_meta::query::job::is_locked(step.reader(), tenant, &chain)? {
        return Err(Refusal::Locked.into());
    }
    let revision = chain.item().map_or(chain.share.revision, |item| item.revision);
    authorize::require_revision(step, revision)?;
    require_known(step.reader(), tenant, new_owner)?;
    if owner == new_owner {
        return Ok(Answer::Done);
    }
    match (chain.items.first(), new_owner) {
        (None, _) => transfer_share(step, tenant, &chain, new_owner)?,
        (Some((id, item)), Principal::User(user)) => {
            transfer_item(step, tenant, &chain, (*id, item.clone()), user)?;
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
    record(step, tenant, "ownership.transferred", target, payload)?;
    Ok(Answer::Done)
}

fn transfer_item(
    step: &mut Step<'_>,
    tenant: TenantId,
    chain: &Chain,
    (id, item): (ItemId, Item),
    user: UserId,
) -> Result<(), Stop> {
    if step.level()? >= 3 {
        require_readable_by(step, tenant, chain, user)?;
    }
    let delta = counted(step.reader(), tenant, id, &item)?;
    let (old, share) = (item.owner, chain.share_id);
    quota::shift(step, tenant, (share, old), (share, user), delta)?;
    set_owner(step, tenant, chain, (id, item), user)
}

/// Writes an item's new owner. The caller moves the usage.
pub(crate) fn set_owner(
    step: &mut Step<'_>,
    tenant: TenantId,
    chain: &Chain,
    (id, mut item): (ItemId, Item),
    user: UserId,
) -> Result<(), Stop> {
    let old = std::mem::replace(&mut item.owner, user);
    item.revision = step.index;
    index::put(step, tenant, id, &item)?;
    let before = before(step.reader(), tenant, chain)?;
    tell(step, tenant, chain, ListBefore { owner: Some(old), ..before })
}

/// An item counts against its owner's quota, so the new owner must be able to find it.
fn require_readable_by(
    step: &Step<'_>,
    tenant: TenantId,
    chain: &Chain,
    owner: UserId,
) -> Result<(), Stop> {
    // Entries for `creator_owner` will apply to the new owner.
    let mut transferred = chain.clone();
    if let Some((_, item)) = transferred.items.first_mut() {
        item.owner = owner;
    }
    let viewer = Viewer::of_user(step.reader(), step.now, tenant, owner)?;
    if viewer.mask(step.reader(), &transferred)?.contains(Permission::Read) {
        return Ok(());
    }
    Err(field::rule("new_owner_id", "cannot read this item; give the user access first").into())
}

/// What counts for an item's owner: of a folder, not what lies in it.
pub(crate) fn counted(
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
    step: &mut Step<'_>,
    tenant: TenantId,
    chain: &Chain,
    new_owner: Principal,
) -> Result<(), Stop> {
    let (id, old) = (chain.share_id, chain.share.owner);
    let key = (tenant, id, new_owner);
    let replaced = table::get::<Members>(step.reader(), &key)?;
    let live = replaced.filter(|member| access::is_live(member, step.now));
    let role_before = live.map(|member| member.role);
    binding::share_changes_owner(step, (tenant, id), old)?;
    quota::change_share_owner(step, tenant, id, old, new_owner)?;
    let mut row = chain.share.clone();
    row.owner = new_owner;
    (row.revision, row.modified_at) = (step.index, step.now);
    table::put::<Shares>(step.tables, &(tenant, id), &row)?;
    let (added_by, added_at) = (step.who()?.1, step.now);
    let member = |role| Member { role, expires_at: None, added_by, added_at };
    if is_there(step.reader(), tenant, old)? {
        share::put_member(step, tenant, id, old, &member(Role::Admin))?;
    } else {
        share::drop_member_row(step, tenant, id, old)?;
    }
    share::put_member(step, tenant, id, new_owner, &member(Role::Owner))?;
    let (tables, gave) = (step.reader(), given(role_before));
    let before = membership_before(tables, tenant, chain, Some(new_owner), gave)?;
    tell(step, tenant, chain, before)
}

/// Whether a user or group still is one: a deleted owner does not become an administrator.
fn is_there(
    tables: &dyn Reader,
    tenant: TenantId,
    principal: Principal,
) -> Result<bool, TableError> {
    match require_known(tables, tenant, principal) {
        Ok(()) => Ok(true),
        Err(Stop::Refused(_)) => Ok(false),
        Err(Stop::Failed(error)) => Err(error),
    }
}
