//! Stores ACLs, keeps their indexes consistent, and announces changes in the change feed.
//!
//! A feed entry carries the previous ACL, from which each reader's gain or loss is computed. An ACL
//! entry may be a *copied membership*, which grants whatever that share membership currently does.

use std::collections::BTreeSet;

use node_base::{NamePolicy, PermissionSet, ShareId, TenantId};
use raft_meta::access::copy::key;
use raft_meta::access::{is_live, sort};
use raft_meta::query::children;
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::{
    Acls, AclsByTrustee, AppliesTo, Effect, Entry, ItemsWithAcl, Membership, Target, Trustee,
};
use raft_schema::table::change::{ChangeKind, GroupChange, PreviousAcl};
use raft_schema::table::item::{Child, Children, Item, ItemId, ItemState};
use raft_schema::table::people::Principal;
use raft_schema::table::share::{Members, Shares, role_permissions};
use raft_schema::tables::{Reader, TableError};

use super::expiry;
use super::link_marks::{self, LinkWatch};
use crate::rules::feed::{self, Draft};
use crate::rules::item::index;
use crate::rules::{Abort, Txn, history};

#[derive(Debug, Clone)]
pub(super) struct Acl {
    pub(super) entries: Vec<Entry>,
    pub(super) inherits: bool,
}

pub(super) fn load_acl(
    tables: &dyn Reader,
    tenant: TenantId,
    chain: &Chain,
) -> Result<Acl, TableError> {
    let entries = table::get::<Acls>(tables, &(tenant, chain.target()))?.unwrap_or_default();
    Ok(Acl { entries, inherits: chain.item().is_none_or(|item| item.inherits) })
}

/// Returns the current ACL, for the feed entry of a change to it.
pub(crate) fn before(
    tables: &dyn Reader,
    tenant: TenantId,
    chain: &Chain,
) -> Result<PreviousAcl, TableError> {
    let Acl { entries, inherits } = load_acl(tables, tenant, chain)?;
    Ok(PreviousAcl { entries, inherits, owner: None, group_change: None })
}

/// Like [`write()`], and keeps hidden what links would reveal because a folder loses a reader.
pub(super) fn save(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    chain: &Chain,
    acl: Acl,
) -> Result<(), TableError> {
    let links = LinkWatch::of_acl(txn, tenant, chain, &acl)?;
    write(txn, tenant, chain, acl)?;
    links.finish(txn)
}

/// Writes an ACL and its indexes, and gives its item or share a new revision.
pub(super) fn write(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    chain: &Chain,
    mut acl: Acl,
) -> Result<(), TableError> {
    let target = chain.target();
    sort(&mut acl.entries);
    put_entries(txn, (tenant, target), &acl.entries)?;
    let has_own_entries = !acl.entries.is_empty();
    let Some((id, item)) = chain.items.first() else {
        index_public(txn, tenant, chain.share_id, chain.share.is_public)?;
        let mut share = chain.share.clone();
        share.revision = txn.index;
        return table::put::<Shares>(txn.tables, &(tenant, chain.share_id), &share);
    };
    if acl.inherits && !item.inherits {
        history::set_barrier(txn, tenant, target)?;
    }
    let mut item = item.clone();
    (item.has_own_entries, item.inherits) = (has_own_entries, acl.inherits);
    item.revision = txn.index;
    index::put(txn, tenant, *id, &item)?;
    let listed = (tenant, item.share, *id);
    if has_own_entries || !acl.inherits {
        table::put::<ItemsWithAcl>(txn.tables, &listed, &())?;
    } else {
        table::delete::<ItemsWithAcl>(txn.tables, &listed)?;
    }
    mark_child(txn, tenant, *id, &item)
}

/// Removes a deleted user from an ACL. No other user's access changes, so the feed gets no entry.
pub(crate) fn drop_trustee(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    target: Target,
    trustee: Trustee,
) -> Result<(), TableError> {
    // A purge removes the whole ACL anyway.
    let chain = match target {
        Target::Share(share) => Chain::root(txn.reader(), tenant, share)?,
        Target::Item(id) => raft_meta::query::second_stage::chain(txn.reader(), tenant, id)?,
    };
    let Some(chain) = chain else { return Ok(()) };
    let mut acl = load_acl(txn.reader(), tenant, &chain)?;
    if let Trustee::User(user) = trustee {
        link_marks::replace_denial(txn, (tenant, user), &chain, &mut acl)?;
    }
    acl.entries.retain(|entry| entry.trustee != trustee);
    save(txn, tenant, &chain, acl)
}

/// Replaces the copied memberships of an item that leaves its share with the permissions that they
/// grant now. Returns whether any entry is left.
pub(crate) fn inline_memberships(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    id: ItemId,
    share: ShareId,
) -> Result<bool, TableError> {
    let target = Target::Item(id);
    let stored = table::get::<Acls>(txn.reader(), &(tenant, target))?.unwrap_or_default();
    if stored.iter().all(|entry| entry.membership.is_none()) {
        return Ok(!stored.is_empty());
    }
    let mut entries: Vec<Entry> = Vec::new();
    for mut entry in stored {
        let permissions = match entry.membership {
            Some(membership) => granted_by(txn, tenant, share, membership)?,
            None => entry.permissions,
        };
        expiry::end_with_membership(txn, tenant, &mut entry)?;
        let entry = Entry { permissions, membership: None, ..entry };
        match entries.iter_mut().find(|known| key(known) == key(&entry)) {
            Some(known) => known.permissions = known.permissions | permissions,
            None if permissions.is_empty() => {}
            None => entries.push(entry),
        }
    }
    sort(&mut entries);
    put_entries(txn, (tenant, target), &entries)?;
    Ok(!entries.is_empty())
}

/// Writes sorted entries and their indexes. The caller updates the item's row.
pub(super) fn put_entries(
    txn: &mut Txn<'_>,
    key: (TenantId, Target),
    entries: &Vec<Entry>,
) -> Result<(), TableError> {
    reindex(txn, key.0, key.1, entries)?;
    if entries.is_empty() {
        table::delete::<Acls>(txn.tables, &key)
    } else {
        table::put::<Acls>(txn.tables, &key, entries)
    }
}

pub(super) fn granted_by(
    txn: &Txn<'_>,
    tenant: TenantId,
    share: ShareId,
    membership: Membership,
) -> Result<PermissionSet, TableError> {
    let tables = txn.reader();
    match membership.principal {
        _ if membership.share != share => Ok(PermissionSet::NONE),
        None => {
            let row = table::get::<Shares>(tables, &(tenant, share))?;
            let is_public = row.is_some_and(|row| row.is_public);
            Ok(if is_public { PermissionSet::READ } else { PermissionSet::NONE })
        }
        Some(principal) => {
            let member = table::get::<Members>(tables, &(tenant, share, principal))?;
            let live = member.filter(|member| is_live(member, txn.now));
            Ok(role_permissions(live.map(|member| member.role)))
        }
    }
}

/// Updates the indexes by trustee and by end date after an ACL changes.
fn reindex(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    target: Target,
    entries: &[Entry],
) -> Result<(), TableError> {
    let stored = table::get::<Acls>(txn.reader(), &(tenant, target))?.unwrap_or_default();
    let named = |entries: &[Entry]| -> BTreeSet<Trustee> {
        entries.iter().map(|entry| entry.trustee).collect()
    };
    expiry::reindex(txn, (tenant, target), &stored, entries)?;
    history::acl_changes(txn, (tenant, target), &stored, entries)?;
    let (before, after) = (named(&stored), named(entries));
    for trustee in before.difference(&after) {
        table::delete::<AclsByTrustee>(txn.tables, &(tenant, *trustee, target))?;
    }
    for trustee in after.difference(&before) {
        table::put::<AclsByTrustee>(txn.tables, &(tenant, *trustee, target), &())?;
    }
    Ok(())
}

/// Indexes a share under `Everyone` if it is public or its ACL names everyone.
pub(crate) fn index_public(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    share: ShareId,
    is_public: bool,
) -> Result<(), TableError> {
    let target = Target::Share(share);
    let key = (tenant, Trustee::Everyone, target);
    let list = table::get::<Acls>(txn.reader(), &(tenant, target))?.unwrap_or_default();
    if is_public || list.iter().any(|entry| entry.trustee == Trustee::Everyone) {
        table::put::<AclsByTrustee>(txn.tables, &key, &())
    } else {
        table::delete::<AclsByTrustee>(txn.tables, &key)
    }
}

/// Flags the directory entry if listings have to evaluate the item's own ACL.
fn mark_child(
    txn: &mut Txn<'_>,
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
        let child = table::get::<Children>(txn.reader(), &key)?;
        if child.is_some_and(|child| child.item == id) {
            return table::put::<Children>(txn.tables, &key, &Child { item: id, own_permissions });
        }
    }
    Err(TableError::Invariant("an item is not listed in its folder"))
}

/// Removes the record of where an item's restrictions were carried over from.
pub(super) fn forget_origin(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    target: Target,
) -> Result<(), TableError> {
    let Target::Item(id) = target else { return Ok(()) };
    table::delete::<table::save::RestrictionOrigins>(txn.tables, &(tenant, id))
}

pub(crate) fn forget(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    share: ShareId,
    target: Target,
) -> Result<(), TableError> {
    reindex(txn, tenant, target, &[])?;
    table::delete::<Acls>(txn.tables, &(tenant, target))?;
    match target {
        Target::Item(id) => table::delete::<ItemsWithAcl>(txn.tables, &(tenant, share, id)),
        Target::Share(_) => Ok(()),
    }
}

pub(crate) fn announce(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    chain: &Chain,
    before: PreviousAcl,
) -> Result<(), Abort> {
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
    feed::append(txn, tenant, chain.share_id, draft)
}

/// Returns a share's ACL with the `permissions` that a membership granted before it changed. A
/// `principal` of `None` stands for public access.
pub(crate) fn membership_before(
    tables: &dyn Reader,
    tenant: TenantId,
    chain: &Chain,
    principal: Option<Principal>,
    permissions: PermissionSet,
) -> Result<PreviousAcl, TableError> {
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

/// Announces that a user has joined or left a group.
pub(crate) fn announce_group_change(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    share: ShareId,
    group_change: GroupChange,
) -> Result<(), Abort> {
    let Some(chain) = Chain::root(txn.reader(), tenant, share)? else { return Ok(()) };
    // The membership may be gone when the entry is read, so record its permissions.
    let principal = Principal::Group(group_change.group);
    let gave = granted_by(txn, tenant, share, Membership { share, principal: Some(principal) })?;
    if group_change.was_in {
        let user = Principal::User(group_change.user);
        super::role_limit::after_membership_change(txn, (tenant, share), user, gave)?;
    }
    let before = membership_before(txn.reader(), tenant, &chain, Some(principal), gave)?;
    announce(txn, tenant, &chain, PreviousAcl { group_change: Some(group_change), ..before })
}
