//! Carries one item's ACL restrictions over to another, such as its backup or replacement, and
//! records their origin. No user gains access by this.

use node_base::{Permission, ShareId, TenantId, feature};
use raft_meta::access::{self, id_text};
use raft_schema::chain::Chain;
use raft_schema::outcome::{Invalid, Refusal};
use raft_schema::table;
use raft_schema::table::acl::{Acls, Effect, Target};
use raft_schema::table::item::{Item, ItemId};
use raft_schema::table::save::{Fact, RestrictionOrigin, RestrictionOrigins};
use raft_schema::tables::{Reader, TableError};

use super::acl_store::{Acl, load_acl, save};
use super::intersect::{self, own_depths};
use super::{change, manageable, mirrored, own_end, owner_limit, private_acl, record};
use crate::rules::item::tree::leaf;
use crate::rules::{Abort, Txn, link};

/// The most items that one command releases.
const RELEASED_MAX: usize = 1_000;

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
    Ok(narrowed(txn, source, item, Fact::Content)?.is_some())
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

/// Returns whether `folder` is, or lies in, a restricted folder that does not contain `item`.
pub(crate) fn is_entered(txn: &Txn<'_>, folder: &Chain, item: &Chain) -> Result<bool, Abort> {
    let is_outside = |id: &ItemId| item.items.iter().all(|(above, _)| above != id);
    let depth = folder.items.iter().take_while(|(id, _)| is_outside(id)).count();
    if hides_content(txn, folder, depth, Fact::Content)? {
        return Ok(true);
    }
    let chains = std::iter::successors(Some(folder.clone()), |chain| Some(chain.parent()));
    let top = chains.take(depth).last().filter(|it| it.item().is_some_and(|it| !it.inherits));
    top.map_or(Ok(false), |top| intersect::excludes_member(txn, &top))
}

/// Makes `item` no more open than `source`, if that is restricted. Gives no user more access.
pub(crate) fn carry_over(
    txn: &mut Txn<'_>,
    source: &Chain,
    item: &Chain,
    (age, fact): (Age, Fact),
) -> Result<(), Abort> {
    let Some(mut acl) = narrowed(txn, source, item, fact)? else { return Ok(()) };
    for entry in acl.entries.iter_mut().filter(|entry| entry.id == intersect::no_id()) {
        entry.id = txn.new_id();
    }
    if (age, fact) == (Age::Existing, Fact::Path) {
        link::enclosed::on_restriction(txn, item.target(), true)?;
    }
    store(txn, item, acl, Some(source), (age, fact))
}

/// Leaves only the caller's access, for content whose restrictions are unknown.
pub(crate) fn make_private(
    txn: &mut Txn<'_>,
    item: &Chain,
    (age, fact): (Age, Fact),
) -> Result<(), Abort> {
    let permissions = txn.viewer()?.without_limit().verdict(txn.reader(), item)?.uncapped();
    let acl = private_acl(txn, &[item], permissions)?;
    store(txn, item, acl, None, (age, fact))
}

/// Gives an item the permissions of its folder. Checks no permission.
pub(crate) fn lift(txn: &mut Txn<'_>, item: &Chain) -> Result<(), Abort> {
    change(txn, item, Acl { entries: Vec::new(), inherits: true })
}

/// Returns whether an item is hidden from a reader of its folder.
pub(crate) fn is_hidden_in_folder(txn: &Txn<'_>, item: &Chain) -> Result<bool, Abort> {
    hides_content(txn, item, 1, Fact::Content)
}

/// Gives items whose restrictions were carried over the permissions of their folders.
pub(super) fn release(txn: &mut Txn<'_>, share: ShareId, items: &[ItemId]) -> Result<(), Abort> {
    if items.len() > RELEASED_MAX {
        return Err(Refusal::invalid("ids", Invalid::TooMany { max: RELEASED_MAX as u64 }).into());
    }
    let tenant = txn.author()?.0;
    for &id in items {
        let chain = manageable(txn, Target::Item(id))?;
        if chain.share_id != share {
            return Err(Refusal::NotFound(access::resource_kind(chain.target())).into());
        }
        // A user may have set its permissions since it was listed.
        if !table::has::<RestrictionOrigins>(txn.reader(), &(tenant, id))? {
            continue;
        }
        mirrored::check_edit(txn, &chain)?;
        own_end::require_none(txn, &chain, "ids")?;
        lift(txn, &chain)?;
        record(txn, tenant, "permission.released", chain.target(), Vec::new())?;
    }
    Ok(())
}

/// Returns whether one of the first `depth` items of a chain is hidden from a reader of its folder.
///
/// A connector may import an ACL for every item, so there the readers are compared. Elsewhere such
/// an ACL always counts, because it also keeps out future members and the visitors of links.
fn hides_content(txn: &Txn<'_>, source: &Chain, depth: usize, fact: Fact) -> Result<bool, Abort> {
    let (tables, tenant) = (txn.reader(), txn.author()?.0);
    let chains = std::iter::successors(Some(source.clone()), |chain| Some(chain.parent()));
    for chain in chains.take(depth).filter(|it| it.item().is_some_and(Item::has_own_acl)) {
        let Acl { entries, inherits } = load_acl(tables, tenant, &chain)?;
        let mut denials = entries.iter().filter(|entry| entry.effect == Effect::Deny);
        if inherits && !denials.any(|entry| entry.permissions.contains(Permission::Read)) {
            continue;
        }
        // Otherwise a name that is used again and again would stay restricted.
        let origin = table::get::<RestrictionOrigins>(tables, &(tenant, leaf(&chain)?.0))?;
        if fact == Fact::Path && origin.is_some_and(|it| it.is_only_source && it.fact == Some(fact))
        {
            continue;
        }
        let is_imported = entries.iter().all(|entry| entry.membership.is_none())
            && access::is_imported(tables, tenant, &chain.parent())?;
        if !is_imported || intersect::excludes_reader(txn, &chain)? {
            return Ok(true);
        }
    }
    Ok(false)
}

fn narrowed(txn: &Txn<'_>, source: &Chain, item: &Chain, fact: Fact) -> Result<Option<Acl>, Abort> {
    let (tables, tenant) = (txn.reader(), txn.author()?.0);
    let has_restrictions = match txn.level()? {
        feature::RESTRICTION_FACTS.. => {
            hides_content(txn, source, own_depths(source, item).0, fact)?
        }
        _ => is_restricted(tables, tenant, &source.items)?,
    };
    if !has_restrictions {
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
    (age, fact): (Age, Fact),
) -> Result<(), Abort> {
    let (tenant, (id, row)) = (txn.author()?.0, leaf(item)?);
    let predecessor = source.map(leaf).transpose()?.map(|(id, _)| id);
    let earlier = table::get::<RestrictionOrigins>(txn.reader(), &(tenant, id))?;
    let is_only_source = !row.has_own_acl()
        || earlier.is_some_and(|it| it.is_only_source && it.predecessor == predecessor);
    let mut payload = vec![("inherit_from_parent", acl.inherits.to_string())];
    payload.extend(owner_limit::audit_field(&acl.entries));
    match age {
        Age::Existing => change(txn, item, acl)?,
        Age::New | Age::Trashed => save(txn, tenant, item, acl)?,
    }
    let fact = (txn.level()? >= feature::RESTRICTION_FACTS).then_some(fact);
    let origin = RestrictionOrigin { predecessor, at: txn.now, is_only_source, fact };
    table::put::<RestrictionOrigins>(txn.tables, &(tenant, id), &origin)?;
    payload.extend(source.map(|source| ("source", id_text(source.target()))));
    record(txn, tenant, "permission.carried_over", item.target(), payload)
}
