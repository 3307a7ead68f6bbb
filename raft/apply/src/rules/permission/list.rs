//! A list as it is stored, with the rows that repeat what it says, and its change row.

use std::collections::BTreeSet;

use node_base::{NamePolicy, PermissionSet, ShareId, TenantId};
use raft_meta::access::copy::key;
use raft_meta::access::{is_live, sort};
use raft_meta::query::children;
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::{
    AppliesTo, Effect, Entry, Listed, Lists, Membership, Named, Target, Trustee,
};
use raft_schema::table::change::{ChangeKind, Grouping, ListBefore};
use raft_schema::table::item::{Child, Children, Item, ItemId, ItemState};
use raft_schema::table::people::Principal;
use raft_schema::table::share::{Members, Shares, given};
use raft_schema::tables::{Reader, TableError};

use super::expiry;
use crate::rules::feed::{self, Draft};
use crate::rules::item::index;
use crate::rules::{Step, Stop, history};

/// A list and whether it goes on above.
#[derive(Debug, Clone)]
pub(super) struct Rights {
    pub(super) entries: Vec<Entry>,
    pub(super) inherits: bool,
}

/// The list of the thing at the bottom of the chain.
pub(super) fn rights(
    tables: &dyn Reader,
    tenant: TenantId,
    chain: &Chain,
) -> Result<Rights, TableError> {
    let entries = table::get::<Lists>(tables, &(tenant, chain.target()))?.unwrap_or_default();
    Ok(Rights { entries, inherits: chain.item().is_none_or(|item| item.inherits) })
}

/// The same, as a change row keeps it.
pub(crate) fn before(
    tables: &dyn Reader,
    tenant: TenantId,
    chain: &Chain,
) -> Result<ListBefore, TableError> {
    let Rights { entries, inherits } = rights(tables, tenant, chain)?;
    Ok(ListBefore { entries, inherits, owner: None, grouping: None })
}

/// Writes the list of the thing at the bottom of the chain, which gets a new revision, and whatever
/// repeats what the list says.
pub(super) fn save(
    step: &mut Step<'_>,
    tenant: TenantId,
    chain: &Chain,
    mut rights: Rights,
) -> Result<(), TableError> {
    let target = chain.target();
    sort(&mut rights.entries);
    put_entries(step, (tenant, target), &rights.entries)?;
    let has_own_entries = !rights.entries.is_empty();
    let Some((id, item)) = chain.items.first() else {
        name_public(step, tenant, chain.share_id, chain.share.is_public)?;
        let mut share = chain.share.clone();
        share.revision = step.index;
        return table::put::<Shares>(step.tables, &(tenant, chain.share_id), &share);
    };
    if rights.inherits && !item.inherits {
        history::set_barrier(step, tenant, target)?;
    }
    let mut item = item.clone();
    (item.has_own_entries, item.inherits) = (has_own_entries, rights.inherits);
    item.revision = step.index;
    index::put(step, tenant, *id, &item)?;
    let listed = (tenant, item.share, *id);
    if has_own_entries || !rights.inherits {
        table::put::<Listed>(step.tables, &listed, &())?;
    } else {
        table::delete::<Listed>(step.tables, &listed)?;
    }
    mark_child(step, tenant, *id, &item)
}

/// Takes somebody who is no more out of a list. Nobody else's rights change by that, so nobody is
/// told.
pub(crate) fn drop_trustee(
    step: &mut Step<'_>,
    tenant: TenantId,
    target: Target,
    trustee: Trustee,
) -> Result<(), TableError> {
    // What is being removed for good takes its list with it.
    let chain = match target {
        Target::Share(share) => Chain::root(step.reader(), tenant, share)?,
        Target::Item(id) => raft_meta::query::recovery::chain(step.reader(), tenant, id)?,
    };
    let Some(chain) = chain else { return Ok(()) };
    let mut rights = rights(step.reader(), tenant, &chain)?;
    rights.entries.retain(|entry| entry.trustee != trustee);
    save(step, tenant, &chain, rights)
}

/// Says in an item's list what the memberships that were copied into it give now: it leaves their
/// share, and they mean nothing elsewhere. Whether any entry is left.
pub(crate) fn spell_out(
    step: &mut Step<'_>,
    tenant: TenantId,
    id: ItemId,
    share: ShareId,
) -> Result<bool, TableError> {
    let target = Target::Item(id);
    let stored = table::get::<Lists>(step.reader(), &(tenant, target))?.unwrap_or_default();
    if stored.iter().all(|entry| entry.membership.is_none()) {
        return Ok(!stored.is_empty());
    }
    let mut entries: Vec<Entry> = Vec::new();
    for mut entry in stored {
        let permissions = match entry.membership {
            Some(membership) => gives(step, tenant, share, membership)?,
            None => entry.permissions,
        };
        expiry::end_with_membership(step, tenant, &mut entry)?;
        let entry = Entry { permissions, membership: None, ..entry };
        match entries.iter_mut().find(|known| key(known) == key(&entry)) {
            Some(known) => known.permissions = known.permissions | permissions,
            None if permissions.is_empty() => {}
            None => entries.push(entry),
        }
    }
    sort(&mut entries);
    put_entries(step, (tenant, target), &entries)?;
    Ok(!entries.is_empty())
}

/// Writes sorted entries and their indexes. The caller updates the item's row.
pub(super) fn put_entries(
    step: &mut Step<'_>,
    key: (TenantId, Target),
    entries: &Vec<Entry>,
) -> Result<(), TableError> {
    name(step, key.0, key.1, entries)?;
    if entries.is_empty() {
        table::delete::<Lists>(step.tables, &key)
    } else {
        table::put::<Lists>(step.tables, &key, entries)
    }
}

/// What a membership of this share gives at this time.
pub(super) fn gives(
    step: &Step<'_>,
    tenant: TenantId,
    share: ShareId,
    membership: Membership,
) -> Result<PermissionSet, TableError> {
    let tables = step.reader();
    match membership.principal {
        _ if membership.share != share => Ok(PermissionSet::NONE),
        None => {
            let row = table::get::<Shares>(tables, &(tenant, share))?;
            let is_public = row.is_some_and(|row| row.is_public);
            Ok(if is_public { PermissionSet::READ } else { PermissionSet::NONE })
        }
        Some(principal) => {
            let member = table::get::<Members>(tables, &(tenant, share, principal))?;
            let live = member.filter(|member| is_live(member, step.now));
            Ok(given(live.map(|member| member.role)))
        }
    }
}

/// Updates the indexes by trustee and by end date after an ACL changes.
fn name(
    step: &mut Step<'_>,
    tenant: TenantId,
    target: Target,
    entries: &[Entry],
) -> Result<(), TableError> {
    let stored = table::get::<Lists>(step.reader(), &(tenant, target))?.unwrap_or_default();
    let named = |entries: &[Entry]| -> BTreeSet<Trustee> {
        entries.iter().map(|entry| entry.trustee).collect()
    };
    expiry::reindex(step, (tenant, target), &stored, entries)?;
    history::acl_changes(step, (tenant, target), &stored, entries)?;
    let (before, after) = (named(&stored), named(entries));
    for trustee in before.difference(&after) {
        table::delete::<Named>(step.tables, &(tenant, *trustee, target))?;
    }
    for trustee in after.difference(&before) {
        table::put::<Named>(step.tables, &(tenant, *trustee, target), &())?;
    }
    Ok(())
}

/// A public share names everyone, as its list may do too.
pub(crate) fn name_public(
    step: &mut Step<'_>,
    tenant: TenantId,
    share: ShareId,
    is_public: bool,
) -> Result<(), TableError> {
    let target = Target::Share(share);
    let key = (tenant, Trustee::Everyone, target);
    let list = table::get::<Lists>(step.reader(), &(tenant, target))?.unwrap_or_default();
    if is_public || list.iter().any(|entry| entry.trustee == Trustee::Everyone) {
        table::put::<Named>(step.tables, &key, &())
    } else {
        table::delete::<Named>(step.tables, &key)
    }
}

/// Tells listings whether to look closer at the item.
fn mark_child(
    step: &mut Step<'_>,
    tenant: TenantId,
    id: ItemId,
    item: &Item,
) -> Result<(), TableError> {
    if item.state != ItemState::Live {
        return Ok(());
    }
    let own_permissions = item.has_own_entries || !item.inherits;
    for policy in [NamePolicy::Portable, NamePolicy::Any] {
        let key = (tenant, item.share, item.parent, children::key(&item.name, policy));
        let child = table::get::<Children>(step.reader(), &key)?;
        if child.is_some_and(|child| child.item == id) {
            return table::put::<Children>(step.tables, &key, &Child { item: id, own_permissions });
        }
    }
    Err(TableError::Invariant("an item is not listed in its folder"))
}

/// Removes the record of where an item's restrictions were carried over from.
pub(super) fn forget_origin(
    step: &mut Step<'_>,
    tenant: TenantId,
    target: Target,
) -> Result<(), TableError> {
    let Target::Item(id) = target else { return Ok(()) };
    table::delete::<table::save::RestrictionOrigins>(step.tables, &(tenant, id))
}

/// A list goes with what it belonged to.
pub(crate) fn forget(
    step: &mut Step<'_>,
    tenant: TenantId,
    share: ShareId,
    target: Target,
) -> Result<(), TableError> {
    name(step, tenant, target, &[])?;
    table::delete::<Lists>(step.tables, &(tenant, target))?;
    match target {
        Target::Item(id) => table::delete::<Listed>(step.tables, &(tenant, share, id)),
        Target::Share(_) => Ok(()),
    }
}

/// The change row of a change of rights on the thing at the bottom of the chain.
pub(crate) fn tell(
    step: &mut Step<'_>,
    tenant: TenantId,
    chain: &Chain,
    before: ListBefore,
) -> Result<(), Stop> {
    let item = chain.item();
    let draft = Draft {
        target: chain.target(),
        kind: ChangeKind::Permissions,
        parent: item.and_then(|item| item.parent),
        name: item.map(|item| item.name.clone()),
        old: None,
        version: None,
        size: None,
        subtree: !matches!(chain.target(), Target::Item(ItemId::File(_))),
        before: Some(before),
    };
    feed::append(step, tenant, chain.share_id, draft)
}

/// How a share's root was before a membership (of nobody: the share's being public) changed from
/// `role`. The change itself may have been written already.
pub(crate) fn membership_before(
    tables: &dyn Reader,
    tenant: TenantId,
    chain: &Chain,
    principal: Option<Principal>,
    permissions: PermissionSet,
) -> Result<ListBefore, TableError> {
    let mut before = before(tables, tenant, chain)?;
    before.entries.push(Entry {
        id: 0.into(),
        trustee: principal.map_or(Trustee::Everyone, Trustee::from),
        effect: Effect::Allow,
        permissions,
        applies_to: AppliesTo::ThisAndChildren,
        layer: 0,
        membership: Some(Membership { share: chain.share_id, principal }),
        grant: None,
    });
    Ok(before)
}

/// The change row for a user's joining or leaving a group that is a member of the share.
pub(crate) fn tell_grouping(
    step: &mut Step<'_>,
    tenant: TenantId,
    share: ShareId,
    grouping: Grouping,
) -> Result<(), Stop> {
    let Some(chain) = Chain::root(step.reader(), tenant, share)? else { return Ok(()) };
    // The membership may be gone when this is read: what it gave is written down.
    let principal = Principal::Group(grouping.group);
    let gave = gives(step, tenant, share, Membership { share, principal: Some(principal) })?;
    if grouping.was_in {
        let user = Principal::User(grouping.user);
        super::role_limit::after_membership_change(step, (tenant, share), user, gave)?;
    }
    let before = membership_before(step.reader(), tenant, &chain, Some(principal), gave)?;
    tell(step, tenant, &chain, ListBefore { grouping: Some(grouping), ..before })
}
