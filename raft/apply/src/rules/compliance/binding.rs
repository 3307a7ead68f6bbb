//! Binds legal holds and retention policies (*rules*) to the items, shares and users they cover.
//!
//! Nothing escapes a rule by a move, a rename, a new owner or leaving a group: it is *pinned* with
//! one binding of its own, however many files it contains.

use node_base::{FileId, GroupId, ShareId, TenantId, UserId};
use raft_meta::query::compliance::coverage::{self, Coverage, Rule, Rules};
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::compliance::{
    Binding, Bindings, ExpiryCursors, RetiredRules, RuleId, RuleRevisions, RuleSubjects, Subject,
};
use raft_schema::table::item::{Item, ItemId, Items};
use raft_schema::table::people::Principal;
use raft_schema::tables::TableError;

use crate::rules::Txn;

pub(super) fn bind(
    txn: &mut Txn<'_>,
    (tenant, rule): (TenantId, RuleId),
    subject: Subject,
    binding: Binding,
) -> Result<(), TableError> {
    table::put::<Bindings>(txn.tables, &(tenant, subject, rule), &binding)?;
    table::put::<RuleSubjects>(txn.tables, &(tenant, rule, subject), &())
}

pub(super) fn unbind(
    txn: &mut Txn<'_>,
    (tenant, rule): (TenantId, RuleId),
    subject: Subject,
) -> Result<(), TableError> {
    table::delete::<Bindings>(txn.tables, &(tenant, subject, rule))?;
    table::delete::<RuleSubjects>(txn.tables, &(tenant, rule, subject))
}

/// Ends a rule at once.
pub(super) fn retire(txn: &mut Txn<'_>, rule: (TenantId, RuleId)) -> Result<(), TableError> {
    table::put::<RetiredRules>(txn.tables, &rule, &())?;
    note_change(txn, rule.0)
}

pub(super) fn note_change(txn: &mut Txn<'_>, tenant: TenantId) -> Result<(), TableError> {
    if !table::some::<Bindings>(txn.reader(), &(tenant,), 1)?.is_empty() {
        return table::put::<RuleRevisions>(txn.tables, &(tenant,), &txn.index);
    }
    for key in table::some::<ExpiryCursors>(txn.reader(), &(tenant,), usize::MAX)? {
        table::delete::<ExpiryCursors>(txn.tables, &key)?;
    }
    table::delete::<RuleRevisions>(txn.tables, &(tenant,))
}

/// Deletes up to `limit` bindings of retired rules, and returns how many.
pub(super) fn clean(txn: &mut Txn<'_>, limit: usize) -> Result<usize, TableError> {
    let mut worked = 0;
    for rule in table::some::<RetiredRules>(txn.reader(), &(), limit)? {
        for (_, _, subject) in table::some::<RuleSubjects>(txn.reader(), &rule, limit - worked)? {
            unbind(txn, rule, subject)?;
            worked += 1;
        }
        if worked == limit {
            break;
        }
        table::delete::<RetiredRules>(txn.tables, &rule)?;
        note_change(txn, rule.0)?;
    }
    Ok(worked)
}

/// Pins the subject to the rules that are in `before` but not in `after`.
fn pin(
    txn: &mut Txn<'_>,
    coverage: &mut Coverage,
    subject: Subject,
    (before, after): (&Rules, &Rules),
) -> Result<(), TableError> {
    let tenant = coverage.tenant;
    for rule in before.keys().filter(|rule| !after.contains_key(rule)) {
        let protects = match coverage.rule(txn.reader(), *rule)?.as_deref() {
            Some(Rule::Hold(_)) => true,
            Some(Rule::Policy(terms)) => terms.minimum_days > 0,
            None => false,
        };
        if protects && !table::has::<Bindings>(txn.reader(), &(tenant, subject, *rule))? {
            bind(txn, (tenant, *rule), subject, Binding::Pinned)?;
        }
    }
    Ok(())
}

/// Keeps an item protected across a change of its row. Call it before the row is written.
pub(crate) fn item_changes(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    id: ItemId,
    new: &Item,
) -> Result<(), TableError> {
    let tables = txn.reader();
    let Some(mut coverage) = Coverage::of(tables, tenant)? else { return Ok(()) };
    let Some(old) = table::get::<Items>(tables, &(tenant, id))? else { return Ok(()) };
    // The descendants of a folder that changes share are covered by that folder's pin.
    let is_moved = old.parent != new.parent || (old.share != new.share && new.parent.is_none());
    if !is_moved && (&old.name, old.owner) == (&new.name, new.owner) {
        return Ok(());
    }
    let mut rules_of = |item: &Item| match id {
        ItemId::File(file) => coverage.of_file(tables, file, item),
        ItemId::Folder(_) => {
            coverage.location(tables, item.share, item.parent).map(|above| above.rules.clone())
        }
    };
    let (before, after) = (rules_of(&old)?, rules_of(new)?);
    pin(txn, &mut coverage, id.into(), (&before, &after))
}

/// Pins a conflict copy to the legal holds on the file `original`. The copy's name, owner or folder
/// may be outside their scopes.
pub(crate) fn hold_conflict_copy(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    original: &Chain,
    copy: FileId,
) -> Result<(), TableError> {
    let Some((ItemId::File(file), item)) = original.items.first() else { return Ok(()) };
    let Some(mut coverage) = Coverage::of(txn.reader(), tenant)? else { return Ok(()) };
    let mut holds = coverage.of_file(txn.reader(), *file, item)?;
    holds.retain(|rule, _| matches!(rule, RuleId::Hold(..)));
    pin(txn, &mut coverage, Subject::File(copy), (&holds, &Rules::new()))
}

/// Returns the legal holds on the upload in a conflict, apart from those on the conflict's item.
pub(crate) fn holds_on_upload(
    txn: &Txn<'_>,
    tenant: TenantId,
    row: &table::conflict::Conflict,
) -> Result<Rules, TableError> {
    match Coverage::of(txn.reader(), tenant)? {
        Some(mut coverage) if txn.level()? >= node_base::feature::HELD_COLLISIONS => {
            coverage.of_upload(txn.reader(), row)
        }
        _ => Ok(Rules::new()),
    }
}

/// Pins those holds to the file that has received the upload, whose owner may be someone else.
pub(crate) fn hold_upload(
    txn: &mut Txn<'_>,
    (tenant, file): (TenantId, ItemId),
    holds: &Rules,
) -> Result<(), TableError> {
    pin(txn, &mut Coverage::new(tenant), file.into(), (holds, &Rules::new()))
}

pub(crate) fn item_is_removed(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    id: ItemId,
) -> Result<(), TableError> {
    let Some(coverage) = Coverage::of(txn.reader(), tenant)? else { return Ok(()) };
    for rule in coverage.bound(txn.reader(), id.into())?.into_keys() {
        unbind(txn, (tenant, rule), id.into())?;
    }
    Ok(())
}

/// Keeps a share protected by the rules for its previous owner.
pub(crate) fn share_changes_owner(
    txn: &mut Txn<'_>,
    (tenant, share): (TenantId, ShareId),
    old: Principal,
) -> Result<(), TableError> {
    let Some(mut coverage) = Coverage::of(txn.reader(), tenant)? else { return Ok(()) };
    let before = coverage.of_owner(txn.reader(), old)?;
    pin(txn, &mut coverage, Subject::Share(share), (&before, &Rules::new()))
}

/// Keeps a user's files protected by the rules for a group that the user leaves.
pub(crate) fn user_leaves_group(
    txn: &mut Txn<'_>,
    (tenant, group): (TenantId, GroupId),
    user: UserId,
) -> Result<(), TableError> {
    let Some(mut coverage) = Coverage::of(txn.reader(), tenant)? else { return Ok(()) };
    let before = coverage.bound(txn.reader(), Subject::Group(group))?;
    pin(txn, &mut coverage, Subject::User(user), (&before, &Rules::new()))
}

/// Makes running purge jobs check again, since the new member's files may now be protected.
pub(crate) fn user_joins_group(
    txn: &mut Txn<'_>,
    (tenant, group): (TenantId, GroupId),
) -> Result<(), TableError> {
    if coverage::revision(txn.reader(), tenant)?.is_none()
        || table::some::<Bindings>(txn.reader(), &(tenant, Subject::Group(group)), 1)?.is_empty()
    {
        return Ok(());
    }
    note_change(txn, tenant)
}
