//! Carries one item's ACL restrictions over to another, such as its backup or replacement, and
//! records their origin. No user gains access by this.

use node_base::TenantId;
use raft_meta::access::id_text;
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::{Acls, Effect, Target};
use raft_schema::table::item::{Item, ItemId};
use raft_schema::table::save::{RestrictionOrigin, RestrictionOrigins};
use raft_schema::tables::{Reader, TableError};

use super::acl_store::{Acl, save};
use super::intersect::{self, own_depths};
use super::{change, private_acl, record};
use crate::rules::item::tree::leaf;
use crate::rules::{Abort, Txn};

/// The state of the item that is restricted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Age {
    /// This command has created it.
    New,
    /// Clients may have it, so the change feed reports the new permissions.
    Existing,
    /// This command has moved it to the trash.
    Trashed,
}

/// Returns whether one of the items has a deny entry or does not inherit.
pub(crate) fn is_restricted(
    tables: &dyn Reader,
    tenant: TenantId,
    items: &[(ItemId, Item)],
) -> Result<bool, TableError> {
    for (id, item) in items.iter().filter(|(_, item)| item.has_own_acl()) {
        let entries = table::get::<Acls>(tables, &(tenant, Target::Item(*id)))?;
        if !item.inherits || entries.into_iter().flatten().any(|it| it.effect == Effect::Deny) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns whether [`carry_over`] would change the ACL of `item`.
pub(crate) fn would_narrow(txn: &Txn<'_>, source: &Chain, item: &Chain) -> Result<bool, Abort> {
    Ok(narrowed(txn, source, item)?.is_some())
}

/// Like [`would_narrow`], but restrictions of a folder that contains both do not count.
pub(crate) fn is_more_restricted(
    txn: &Txn<'_>,
    source: &Chain,
    item: &Chain,
) -> Result<bool, Abort> {
    let own = &source.items[..own_depths(source, item).0];
    Ok(is_restricted(txn.reader(), txn.author()?.0, own)? && would_narrow(txn, source, item)?)
}

/// Makes `item` no more open than `source`, if that is restricted. Gives no user more access.
pub(crate) fn carry_over(
    txn: &mut Txn<'_>,
    source: &Chain,
    item: &Chain,
    age: Age,
) -> Result<(), Abort> {
    let Some(mut acl) = narrowed(txn, source, item)? else { return Ok(()) };
    for entry in acl.entries.iter_mut().filter(|entry| entry.id == intersect::no_id()) {
        entry.id = txn.new_id();
    }
    store(txn, item, acl, Some(source), age)
}

/// Leaves only the caller's access, for content whose restrictions are unknown.
pub(crate) fn make_private(txn: &mut Txn<'_>, item: &Chain, age: Age) -> Result<(), Abort> {
    let permissions = txn.viewer()?.without_limit().verdict(txn.reader(), item)?.uncapped();
    let acl = private_acl(txn, &[item], permissions)?;
    store(txn, item, acl, None, age)
}

fn narrowed(txn: &Txn<'_>, source: &Chain, item: &Chain) -> Result<Option<Acl>, Abort> {
    let (tables, tenant) = (txn.reader(), txn.author()?.0);
    if !is_restricted(tables, tenant, &source.items)? {
        return Ok(None);
    }
    // A backup must not return restrictions to its document that have since been removed there.
    let (id, _) = leaf(item)?;
    let (mut acls, mut copies) = (0, 0);
    let own = &source.items[..own_depths(source, item).0];
    for (above, _) in own.iter().filter(|(_, row)| row.has_own_acl()) {
        let origin = table::get::<RestrictionOrigins>(tables, &(tenant, *above))?;
        acls += 1;
        copies +=
            u32::from(origin.is_some_and(|it| it.is_only_source && it.predecessor == Some(id)));
    }
    if acls > 0 && copies == acls {
        return Ok(None);
    }
    intersect::acl(txn, source, item)
}

fn store(
    txn: &mut Txn<'_>,
    item: &Chain,
    acl: Acl,
    source: Option<&Chain>,
    age: Age,
) -> Result<(), Abort> {
    let (tenant, (id, row)) = (txn.author()?.0, leaf(item)?);
    let predecessor = source.map(leaf).transpose()?.map(|(id, _)| id);
    let earlier = table::get::<RestrictionOrigins>(txn.reader(), &(tenant, id))?;
    let is_only_source = !row.has_own_acl()
        || earlier.is_some_and(|it| it.is_only_source && it.predecessor == predecessor);
    let mut payload = vec![("inherit_from_parent", acl.inherits.to_string())];
    match age {
        Age::Existing => change(txn, item, acl)?,
        Age::New | Age::Trashed => save(txn, tenant, item, acl)?,
    }
    let origin = RestrictionOrigin { predecessor, at: txn.now, is_only_source };
    table::put::<RestrictionOrigins>(txn.tables, &(tenant, id), &origin)?;
    payload.extend(source.map(|source| ("source", id_text(source.target()))));
    record(txn, tenant, "permission.carried_over", item.target(), payload)
}
