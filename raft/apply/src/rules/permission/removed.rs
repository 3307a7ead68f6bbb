//! Adjusts the ACLs of items that are kept for recovery, recovered, or left in the trash by a move.
//! They keep the restrictions of their former folders, and revive no access that has ended.

use node_base::TenantId;
use raft_meta::access::{self, Viewer};
use raft_meta::query;
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::{Acls, Effect, Entry, ItemsWithAcl, Target, Trustee};
use raft_schema::table::item::{Item, ItemId, Items};
use raft_schema::table::people::Principal;
use raft_schema::table::second_stage::CopyOrigins;
use raft_schema::table::share::Members;
use raft_schema::tables::{Reader, TableError};

use super::acl_store::{Acl, load_acl, put_entries, save};
use crate::rules::{Abort, Txn};

fn entries_of(tables: &dyn Reader, tenant: TenantId, id: ItemId) -> Result<Vec<Entry>, TableError> {
    Ok(table::get::<Acls>(tables, &(tenant, Target::Item(id)))?.unwrap_or_default())
}

/// Returns whether one of these folders has a deny entry or does not inherit.
pub(crate) fn restrict(
    tables: &dyn Reader,
    tenant: TenantId,
    folders: &[(ItemId, Item)],
) -> Result<bool, TableError> {
    for (id, folder) in folders.iter().filter(|(_, folder)| folder.has_own_acl()) {
        let entries = entries_of(tables, tenant, *id)?;
        if !folder.inherits || entries.iter().any(|entry| entry.effect == Effect::Deny) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Gives a copy the ACL of its original. Call it before the copy's row is written.
pub(crate) fn copy_acl(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    (original, item): (ItemId, &Item),
    copy: ItemId,
) -> Result<(), TableError> {
    if !item.has_own_acl() {
        return Ok(());
    }
    let entries = entries_of(txn.reader(), tenant, original)?;
    put_entries(txn, (tenant, Target::Item(copy)), &entries)?;
    table::put::<ItemsWithAcl>(txn.tables, &(tenant, item.share, copy), &())
}

/// An ACL that keeps an item as restricted as it was in the folders that it leaves.
pub(crate) struct DetachedAcl(Acl);

impl DetachedAcl {
    /// Returns `None` if the nearest `count` folders above the resource restrict nothing.
    pub(crate) fn of(
        txn: &mut Txn<'_>,
        chain: &Chain,
        count: usize,
    ) -> Result<Option<Self>, Abort> {
        let (tenant, folders) = (txn.author()?.0, &chain.items[1..=count]);
        let mut acl = load_acl(txn.reader(), tenant, chain)?;
        if !acl.inherits || !restrict(txn.reader(), tenant, folders)? {
            return Ok(None);
        }
        acl.inherits = folders.iter().all(|(_, folder)| folder.inherits);
        let mut copies = access::copy::reaching(txn.reader(), txn.now, chain, tenant)?;
        copies.retain(|copy| copy.distance as usize <= count);
        let entries: Vec<Entry> = copies.iter().map(|copy| copy.entry.clone()).collect();
        // Ending a guest's access to the folder would not end a copy of the grant.
        let guests = query::guest::among(txn.reader(), tenant, &entries)?;
        copies.retain(|it| it.entry.effect == Effect::Deny || !guests.contains(&it.entry.trustee));
        if access::copy::adopt(&mut acl.entries, copies, || txn.new_id()).is_err() {
            return Self::private(txn, chain).map(Some);
        }
        Ok(Some(Self(acl)))
    }

    /// Returns an ACL for the caller alone.
    pub(crate) fn private(txn: &mut Txn<'_>, chain: &Chain) -> Result<Self, Abort> {
        let permissions = super::item_owner::kept_permissions(txn, chain)?;
        super::private_acl(txn, &[chain], permissions).map(Self)
    }

    pub(crate) fn store(self, txn: &mut Txn<'_>, chain: &Chain) -> Result<(), Abort> {
        Ok(save(txn, txn.author()?.0, chain, self.0)?)
    }
}

/// Removes the grants that may have been ended while the item was hidden: those of guests, of users
/// and groups that are not members, and those that the original of a copy has lost.
pub(crate) fn drop_stale_grants(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    id: ItemId,
) -> Result<(), TableError> {
    let tables = txn.reader();
    let Some(chain) = query::second_stage::chain(tables, tenant, id)? else { return Ok(()) };
    let original = match table::get::<CopyOrigins>(tables, &(tenant, id))? {
        Some((_, original, _)) if table::has::<Items>(tables, &(tenant, original))? => {
            Some(entries_of(tables, tenant, original)?)
        }
        _ => None,
    };
    let mut acl = load_acl(tables, tenant, &chain)?;
    for entry in std::mem::take(&mut acl.entries) {
        let is_same = |it: &Entry| {
            (it.trustee, it.effect) == (entry.trustee, entry.effect)
                && it.outlasts(&entry)
                && (entry.permissions & !it.permissions).is_empty()
        };
        let mut is_valid = original.as_ref().is_none_or(|entries| entries.iter().any(is_same));
        if let Trustee::User(user) = entry.trustee {
            let user = Viewer::of_user(tables, txn.now, tenant, user)?;
            is_valid &=
                !user.is_guest() && !access::roles(tables, &user, chain.share_id)?.is_empty();
            is_valid |= access::administers_share(tables, &user, &chain)?;
        } else if let Trustee::Group(group) = entry.trustee {
            is_valid &=
                table::has::<Members>(tables, &(tenant, chain.share_id, Principal::Group(group)))?;
        }
        let is_kept = is_valid || entry.effect == Effect::Deny || entry.membership.is_some();
        acl.entries.extend((is_kept && entry.is_live(txn.now)).then_some(entry));
    }
    save(txn, tenant, &chain, acl)
}
