//! Carries the restrictions of one item over to another, and records where they came from.

use node_base::TenantId;
use raft_meta::access::id_text;
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::{Effect, Lists, Target};
use raft_schema::table::item::{Item, ItemId};
use raft_schema::table::save::{RestrictionOrigin, RestrictionOrigins};
use raft_schema::tables::{Reader, TableError};

use super::intersect::{self, own_depths};
use super::list::{Rights, save};
use super::{alone, change, record};
use crate::rules::item::place::bottom;
use crate::rules::{Step, Stop};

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
        let entries = table::get::<Lists>(tables, &(tenant, Target::Item(*id)))?;
        if !item.inherits || entries.into_iter().flatten().any(|it| it.effect == Effect::Deny) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns whether [`carry_over`] would change the ACL of `item`.
pub(crate) fn would_narrow(step: &Step<'_>, source: &Chain, item: &Chain) -> Result<bool, Stop> {
    Ok(narrowed(step, source, item)?.is_some())
}

/// Like [`would_narrow`], but restrictions of a folder that contains both do not count.
pub(crate) fn is_more_restricted(
    step: &Step<'_>,
    source: &Chain,
    item: &Chain,
) -> Result<bool, Stop> {
    let own = &source.items[..own_depths(source, item).0];
    Ok(is_restricted(step.reader(), step.who()?.0, own)? && would_narrow(step, source, item)?)
}

/// Makes `item` no more open than `source`, if that is restricted. Gives no user more access.
pub(crate) fn carry_over(
    step: &mut Step<'_>,
    source: &Chain,
    item: &Chain,
    age: Age,
) -> Result<(), Stop> {
    let Some(mut rights) = narrowed(step, source, item)? else { return Ok(()) };
    for entry in rights.entries.iter_mut().filter(|entry| entry.id == intersect::no_id()) {
        entry.id = step.new_id();
    }
    store(step, item, rights, Some(source), age)
}

/// Leaves only the caller's access, for content whose restrictions are unknown.
pub(crate) fn make_private(step: &mut Step<'_>, item: &Chain, age: Age) -> Result<(), Stop> {
    let permissions = step.viewer()?.without_limit().verdict(step.reader(), item)?.uncapped();
    let rights = alone(step, &[item], permissions)?;
    store(step, item, rights, None, age)
}

fn narrowed(step: &Step<'_>, source: &Chain, item: &Chain) -> Result<Option<Rights>, Stop> {
    let (tables, tenant) = (step.reader(), step.who()?.0);
    if !is_restricted(tables, tenant, &source.items)? {
        return Ok(None);
    }
    // A backup must not return restrictions to its document that have since been removed there.
    let (id, _) = bottom(item)?;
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
    intersect::acl(step, source, item)
}

fn store(
    step: &mut Step<'_>,
    item: &Chain,
    rights: Rights,
    source: Option<&Chain>,
    age: Age,
) -> Result<(), Stop> {
    let (tenant, (id, row)) = (step.who()?.0, bottom(item)?);
    let predecessor = source.map(bottom).transpose()?.map(|(id, _)| id);
    let earlier = table::get::<RestrictionOrigins>(step.reader(), &(tenant, id))?;
    let is_only_source = !row.has_own_acl()
        || earlier.is_some_and(|it| it.is_only_source && it.predecessor == predecessor);
    let mut payload = vec![("inherit_from_parent", rights.inherits.to_string())];
    match age {
        Age::Existing => change(step, item, rights)?,
        Age::New | Age::Trashed => save(step, tenant, item, rights)?,
    }
    let origin = RestrictionOrigin { predecessor, at: step.now, is_only_source };
    table::put::<RestrictionOrigins>(step.tables, &(tenant, id), &origin)?;
    payload.extend(source.map(|source| ("source", id_text(source.target()))));
    record(step, tenant, "permission.carried_over", item.target(), payload)
}
