//! The ACLs of items that are retained, recovered, or left in the trash by a move.

use node_base::TenantId;
use raft_meta::access::{self, Viewer};
use raft_meta::query;
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::{Effect, Entry, Listed, Lists, Target, Trustee};
use raft_schema::table::item::{Item, ItemId, Items};
use raft_schema::table::people::Principal;
use raft_schema::table::recovery::CopyOrigins;
use raft_schema::table::share::Members;
use raft_schema::tables::{Reader, TableError};

use super::list::{Rights, put_entries, rights, save};
use crate::rules::{Step, Stop};

fn entries_of(tables: &dyn Reader, tenant: TenantId, id: ItemId) -> Result<Vec<Entry>, TableError> {
    Ok(table::get::<Lists>(tables, &(tenant, Target::Item(id)))?.unwrap_or_default())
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
    step: &mut Step<'_>,
    tenant: TenantId,
    (original, item): (ItemId, &Item),
    copy: ItemId,
) -> Result<(), TableError> {
    if !item.has_own_acl() {
        return Ok(());
    }
    let entries = entries_of(step.reader(), tenant, original)?;
    put_entries(step, (tenant, Target::Item(copy)), &entries)?;
    table::put::<Listed>(step.tables, &(tenant, item.share, copy), &())
}

/// An ACL that keeps an item as restricted as it was in the folders that it leaves.
pub(crate) struct DetachedAcl(Rights);

impl DetachedAcl {
    /// Returns `None` if the nearest `count` folders above the chain's bottom restrict nothing.
    pub(crate) fn of(
        step: &mut Step<'_>,
        chain: &Chain,
        count: usize,
    ) -> Result<Option<Self>, Stop> {
        let (tenant, folders) = (step.who()?.0, &chain.items[1..=count]);
        let mut acl = rights(step.reader(), tenant, chain)?;
        if !acl.inherits || !restrict(step.reader(), tenant, folders)? {
            return Ok(None);
        }
        acl.inherits = folders.iter().all(|(_, folder)| folder.inherits);
        let mut copies = access::copy::reaching(step.reader(), step.now, chain, tenant)?;
        copies.retain(|copy| copy.distance as usize <= count);
        let entries: Vec<Entry> = copies.iter().map(|copy| copy.entry.clone()).collect();
        // Ending a guest's access to the folder would not end a copy of the grant.
        let guests = query::guest::among(step.reader(), tenant, &entries)?;
        copies.retain(|it| it.entry.effect == Effect::Deny || !guests.contains(&it.entry.trustee));
        if access::copy::adopt(&mut acl.entries, copies, || step.new_id()).is_err() {
            return Self::private(step, chain).map(Some);
        }
        Ok(Some(Self(acl)))
    }

    /// Returns an ACL for the caller alone.
    pub(crate) fn private(step: &mut Step<'_>, chain: &Chain) -> Result<Self, Stop> {
        let permissions = super::item_owner::kept_permissions(step, chain)?;
        super::alone(step, &[chain], permissions).map(Self)
    }

    pub(crate) fn store(self, step: &mut Step<'_>, chain: &Chain) -> Result<(), Stop> {
        Ok(save(step, step.who()?.0, chain, self.0)?)
    }
}

/// Removes the grants that may have been ended while nobody could see the item: those of guests, of
/// users and groups that are not members, and those that the original of a copy has lost.
pub(crate) fn drop_stale_grants(
    step: &mut Step<'_>,
    tenant: TenantId,
    id: ItemId,
) -> Result<(), TableError> {
    let tables = step.reader();
    let Some(chain) = query::recovery::chain(tables, tenant, id)? else { return Ok(()) };
    let original = match table::get::<CopyOrigins>(tables, &(tenant, id))? {
        Some((_, original, _)) if table::has::<Items>(tables, &(tenant, original))? => {
            Some(entries_of(tables, tenant, original)?)
        }
        _ => None,
    };
    let mut acl = rights(tables, tenant, &chain)?;
    for entry in std::mem::take(&mut acl.entries) {
        let is_same = |it: &Entry| {
            (it.trustee, it.effect) == (entry.trustee, entry.effect)
                && it.outlasts(&entry)
                && (entry.permissions & !it.permissions).is_empty()
        };
        let mut is_valid = original.as_ref().is_none_or(|entries| entries.iter().any(is_same));
        if let Trustee::User(user) = entry.trustee {
            let user = Viewer::of_user(tables, step.now, tenant, user)?;
            is_valid &=
                !user.is_guest() && !access::roles(tables, &user, chain.share_id)?.is_empty();
            is_valid |= access::administers_share(tables, &user, &chain)?;
        } else if let Trustee::Group(group) = entry.trustee {
            is_valid &=
                table::has::<Members>(tables, &(tenant, chain.share_id, Principal::Group(group)))?;
        }
        let is_kept = is_valid || entry.effect == Effect::Deny || entry.membership.is_some();
        acl.entries.extend((is_kept && entry.is_live(step.now)).then_some(entry));
    }
    save(step, tenant, &chain, acl)
}
