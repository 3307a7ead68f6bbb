//! Binds rules to subjects, and pins whatever would otherwise leave a rule's scope.
//!
//! A move, a rename, a new owner or the end of a group membership adds one binding for the thing
//! that leaves, however many files it contains.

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

use crate::rules::Step;

pub(super) fn bind(
    step: &mut Step<'_>,
    (tenant, rule): (TenantId, RuleId),
    subject: Subject,
    binding: Binding,
) -> Result<(), TableError> {
    table::put::<Bindings>(step.tables, &(tenant, subject, rule), &binding)?;
    table::put::<RuleSubjects>(step.tables, &(tenant, rule, subject), &())
}

pub(super) fn unbind(
    step: &mut Step<'_>,
    (tenant, rule): (TenantId, RuleId),
    subject: Subject,
) -> Result<(), TableError> {
    table::delete::<Bindings>(step.tables, &(tenant, subject, rule))?;
    table::delete::<RuleSubjects>(step.tables, &(tenant, rule, subject))
}

/// Ends a rule at once.
pub(super) fn retire(step: &mut Step<'_>, rule: (TenantId, RuleId)) -> Result<(), TableError> {
    table::put::<RetiredRules>(step.tables, &rule, &())?;
    note_change(step, rule.0)
}

/// Records that the tenant's rules have changed.
pub(super) fn note_change(step: &mut Step<'_>, tenant: TenantId) -> Result<(), TableError> {
    if !table::some::<Bindings>(step.reader(), &(tenant,), 1)?.is_empty() {
        return table::put::<RuleRevisions>(step.tables, &(tenant,), &step.index);
    }
    for key in table::some::<ExpiryCursors>(step.reader(), &(tenant,), usize::MAX)? {
        table::delete::<ExpiryCursors>(step.tables, &key)?;
    }
    table::delete::<RuleRevisions>(step.tables, &(tenant,))
}

/// Deletes up to `limit` bindings of retired rules, and returns how many.
pub(super) fn clean(step: &mut Step<'_>, limit: usize) -> Result<usize, TableError> {
    let mut worked = 0;
    for rule in table::some::<RetiredRules>(step.reader(), &(), limit)? {
        for (_, _, subject) in table::some::<RuleSubjects>(step.reader(), &rule, limit - worked)? {
            unbind(step, rule, subject)?;
            worked += 1;
        }
        if worked == limit {
            break;
        }
        table::delete::<RetiredRules>(step.tables, &rule)?;
        note_change(step, rule.0)?;
    }
    Ok(worked)
}

/// Pins the subject to the rules that are in `before` but not in `after`.
fn pin(
    step: &mut Step<'_>,
    coverage: &mut Coverage,
    subject: Subject,
    (before, after): (&Rules, &Rules),
) -> Result<(), TableError> {
    let tenant = coverage.tenant;
    for rule in before.keys().filter(|rule| !after.contains_key(rule)) {
        let protects = match coverage.rule(step.reader(), *rule)?.as_deref() {
            Some(Rule::Hold(_)) => true,
            Some(Rule::Policy(terms)) => terms.minimum_days > 0,
            None => false,
        };
        if protects && !table::has::<Bindings>(step.reader(), &(tenant, subject, *rule))? {
            bind(step, (tenant, *rule), subject, Binding::Pinned)?;
        }
    }
    Ok(())
}

/// Keeps an item protected across a change of its row. Call it before the row is written.
pub(crate) fn item_changes(
    step: &mut Step<'_>,
    tenant: TenantId,
    id: ItemId,
    new: &Item,
) -> Result<(), TableError> {
    let tables = step.reader();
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
    pin(step, &mut coverage, id.into(), (&before, &after))
}

/// Pins a conflict copy to the legal holds on the file at the bottom of `original`. The copy's
/// name, owner or folder may be outside their scopes.
pub(crate) fn hold_conflict_copy(
    step: &mut Step<'_>,
    tenant: TenantId,
    original: &Chain,
    copy: FileId,
) -> Result<(), TableError> {
    let Some((ItemId::File(file), item)) = original.items.first() else { return Ok(()) };
    let Some(mut coverage) = Coverage::of(step.reader(), tenant)? else { return Ok(()) };
    let mut holds = coverage.of_file(step.reader(), *file, item)?;
    holds.retain(|rule, _| matches!(rule, RuleId::Hold(..)));
    pin(step, &mut coverage, Subject::File(copy), (&holds, &Rules::new()))
}

/// Deletes the bindings of an item that no longer exists.
pub(crate) fn item_is_removed(
    step: &mut Step<'_>,
    tenant: TenantId,
    id: ItemId,
) -> Result<(), TableError> {
    let Some(coverage) = Coverage::of(step.reader(), tenant)? else { return Ok(()) };
    for rule in coverage.bound(step.reader(), id.into())?.into_keys() {
        unbind(step, (tenant, rule), id.into())?;
    }
    Ok(())
}

/// Keeps a share protected by the rules for its previous owner.
pub(crate) fn share_changes_owner(
    step: &mut Step<'_>,
    (tenant, share): (TenantId, ShareId),
    old: Principal,
) -> Result<(), TableError> {
    let Some(mut coverage) = Coverage::of(step.reader(), tenant)? else { return Ok(()) };
    let before = coverage.of_owner(step.reader(), old)?;
    pin(step, &mut coverage, Subject::Share(share), (&before, &Rules::new()))
}

/// Keeps a user's files protected by the rules for a group that the user leaves.
pub(crate) fn user_leaves_group(
    step: &mut Step<'_>,
    (tenant, group): (TenantId, GroupId),
    user: UserId,
) -> Result<(), TableError> {
    let Some(mut coverage) = Coverage::of(step.reader(), tenant)? else { return Ok(()) };
    let before = coverage.bound(step.reader(), Subject::Group(group))?;
    pin(step, &mut coverage, Subject::User(user), (&before, &Rules::new()))
}

/// Makes running purge jobs check again, since the new member's files may now be protected.
pub(crate) fn user_joins_group(
    step: &mut Step<'_>,
    (tenant, group): (TenantId, GroupId),
) -> Result<(), TableError> {
    if coverage::revision(step.reader(), tenant)?.is_none()
        || table::some::<Bindings>(step.reader(), &(tenant, Subject::Group(group)), 1)?.is_empty()
    {
        return Ok(());
    }
    note_change(step, tenant)
}
