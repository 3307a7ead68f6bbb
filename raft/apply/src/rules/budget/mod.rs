//! Budgets: setting them, counting their use, and recording thresholds.
//!
//! Nodes allow small amounts on their own and report them later, so a report is never refused. A
//! request is charged only if it fits into every budget that applies.

#[cfg(test)]
mod tests;

use node_base::{NodeId, TenantId, UserId};
use raft_meta::query::budget::{self, BudgetState};
use raft_schema::caller::Caller;
use raft_schema::command::budget::{BudgetCommand, BudgetRequest, UsageReport};
use raft_schema::outcome::{Answer, Noun, Refusal};
use raft_schema::table::audit::Category;
use raft_schema::table::budget::{
    Budget, BudgetKey, BudgetKind, BudgetUsages, Budgets, Period, RateLimits, Tally,
    TenantRateLimits,
};
use raft_schema::table::mail::MailContent;
use raft_schema::table::quota::QuotaTarget;
use raft_schema::tables::TableError;
use raft_schema::{field, table};

use super::audit::{self, Draft};
use super::{Step, Stop, mail, quota};
use crate::rules::authorize;

/// The largest limit: JavaScript clients read it without loss.
const LIMIT_MAX: u64 = (1 << 53) - 1;
/// Past periods of a budget whose use is kept.
const HISTORY_MAX: usize = 60;
const THRESHOLDS_DEFAULT: [u8; 3] = [70, 85, 95];

pub(crate) fn run(step: &mut Step<'_>, command: &BudgetCommand) -> Result<Answer, Stop> {
    match command {
        BudgetCommand::Set { key, limit, warning_thresholds } => {
            set(step, *key, *limit, *warning_thresholds)?;
        }
        BudgetCommand::Remove { target, kind, period } => remove(step, *target, *kind, *period)?,
        BudgetCommand::SetRateLimits { limits } => set_rate_limits(step, limits)?,
        BudgetCommand::Charge { reports, request } => {
            let Caller::Node(node) = *step.caller else { return Err(Refusal::WrongCaller.into()) };
            for report in reports {
                add_report(step, node, report)?;
            }
            let Some(request) = request else { return Ok(Answer::Worked(0)) };
            let BudgetRequest { tenant, user, kind, amount } = *request;
            let granted = step.attempt(|step| charge(step, tenant, user, kind, amount))?;
            return Ok(Answer::Worked(u32::from(granted.is_ok())));
        }
    }
    Ok(Answer::Done)
}

/// Charges `amount` to every budget of this kind that applies to the user. A command of any family
/// can call this to commit the charge with its own changes.
pub(crate) fn charge(
    step: &mut Step<'_>,
    tenant: TenantId,
    user: impl Into<Option<UserId>>,
    kind: BudgetKind,
    amount: u64,
) -> Result<(), Stop> {
    let mut states = budget::applicable(step.reader(), tenant, user.into(), step.now)?;
    states.retain(|state| state.key.1 == kind);
    let is_out =
        |state: &&BudgetState| state.usage.used.saturating_add(amount) > state.budget.limit;
    if let Some(state) = states.iter().find(is_out) {
        return Err(budget::exceeded(state.key, state.period_start).into());
    }
    for mut state in states {
        state.usage.used += amount;
        save(step, tenant, state)?;
    }
    Ok(())
}

fn add_report(step: &mut Step<'_>, node: NodeId, report: &UsageReport) -> Result<(), Stop> {
    let row = table::get::<Budgets>(step.reader(), &report.key)?;
    let Some(row) = row.filter(|row| row.id == report.budget) else { return Ok(()) };
    let mut state = budget::state(step.reader(), (report.key, row), report.period_start)?;
    let before = state.usage.tallies.get(&node).copied();
    let before = before.filter(|tally| tally.counter == report.tally.counter).unwrap_or_default();
    let after = Tally {
        counter: report.tally.counter,
        spent: report.tally.spent.max(before.spent),
        refunded: report.tally.refunded.max(before.refunded),
    };
    let used = state.usage.used.saturating_add(after.spent - before.spent);
    state.usage.used = used.saturating_sub(after.refunded - before.refunded);
    state.usage.tallies.insert(node, after);
    save(step, report.tenant, state)
}

/// Writes a period's use, after recording the thresholds that it has newly reached.
fn save(step: &mut Step<'_>, tenant: TenantId, mut state: BudgetState) -> Result<(), Stop> {
    let (target, kind, period) = state.key;
    if state.usage.revision == 0 {
        let periods = table::some::<BudgetUsages>(step.reader(), &state.key, usize::MAX)?;
        for key in &periods[..periods.len().saturating_sub(HISTORY_MAX)] {
            table::delete::<BudgetUsages>(step.tables, key)?;
        }
    }
    let (used, limit) = (state.usage.used, state.budget.limit);
    let mut reached = reached_thresholds(&state.budget, used);
    reached.retain(|percent| *percent > state.usage.notified_percent);
    for percent in &reached {
        let mut payload = describe(state.key);
        payload.push(("threshold_percent", percent.to_string()));
        // The tenant reads this event, and must not learn what its partner's other tenants use.
        if !matches!(target, QuotaTarget::Partner(_)) {
            payload.extend([("used", used.to_string()), ("limit", limit.to_string())]);
        }
        let resource = quota::target_text(target);
        let draft = Draft::warning(Category::Admin, "budget.threshold_reached", resource, payload);
        audit::record(step, tenant, draft)?;
    }
    if let Some(percent) = reached.last() {
        state.usage.notified_percent = *percent;
        let resets_at = period.end(state.period_start);
        mail::warn(step, target, (*percent, used, limit), |warning| MailContent::BudgetWarning {
            warning,
            kind,
            period,
            resets_at,
        })?;
    }
    state.usage.limit = limit;
    state.usage.revision += 1;
    let key = (target, kind, period, state.period_start);
    Ok(table::put::<BudgetUsages>(step.tables, &key, &state.usage)?)
}

/// Returns the warning thresholds, and 100, that `used` has reached, in ascending order.
fn reached_thresholds(budget: &Budget, used: u64) -> Vec<u8> {
    let mut reached: Vec<u8> = budget.warning_thresholds.into_iter().chain([100]).collect();
    reached.retain(|percent| {
        u128::from(used) * 100 >= u128::from(budget.limit) * u128::from(*percent)
    });
    reached.sort_unstable();
    reached.dedup();
    reached
}

fn describe((_, kind, period): BudgetKey) -> Vec<(&'static str, String)> {
    vec![("kind", kind.name().to_owned()), ("period", period.name().to_owned())]
}

fn record(
    step: &mut Step<'_>,
    action: &'static str,
    target: QuotaTarget,
    payload: Vec<(&'static str, String)>,
) -> Result<(), Stop> {
    let draft = Draft::info(Category::Admin, action, quota::target_text(target), payload);
    audit::record(step, step.who()?.0, draft)
}

fn set(
    step: &mut Step<'_>,
    key: BudgetKey,
    limit: u64,
    thresholds: [Option<u8>; 3],
) -> Result<(), Stop> {
    if matches!(key.0, QuotaTarget::Share(..)) {
        return Err(field::rule("target_type", "a share cannot have a budget").into());
    }
    quota::authorize(step, key.0)?;
    field::within("limit", limit, 0, LIMIT_MAX)?;
    let before = table::get::<Budgets>(step.reader(), &key)?;
    let revision = before.as_ref().map_or(0, |row| row.revision);
    authorize::require_revision(step, revision)?;
    let (id, mut warning_thresholds) = match &before {
        Some(row) => (row.id, row.warning_thresholds),
        None => (step.new_id(), THRESHOLDS_DEFAULT),
    };
    for (number, (kept, new)) in (1..).zip(warning_thresholds.iter_mut().zip(thresholds)) {
        *kept = new.unwrap_or(*kept);
        field::within(&format!("warning_threshold_{number}"), u64::from(*kept), 1, 100)?;
    }
    let row = Budget { id, limit, warning_thresholds, revision: revision + 1 };
    table::put::<Budgets>(step.tables, &key, &row)?;
    let mut payload = describe(key);
    payload.push(("limit", limit.to_string()));
    let payload = audit::with_changes(step, payload, before.as_ref(), Some(&row))?;
    record(step, "budget.set", key.0, payload)?;
    let mut state = budget::state(step.reader(), (key, row), key.2.start(step.now))?;
    if state.usage.revision == 0 {
        return Ok(());
    }
    // After a raise, the thresholds of the new limit are recorded again.
    let reached = reached_thresholds(&state.budget, state.usage.used).pop().unwrap_or(0);
    state.usage.notified_percent = state.usage.notified_percent.min(reached);
    let tenant = match key.0 {
        QuotaTarget::Tenant(tenant) => tenant,
        _ => step.who()?.0,
    };
    save(step, tenant, state)
}

fn remove(
    step: &mut Step<'_>,
    target: QuotaTarget,
    kind: Option<BudgetKind>,
    period: Option<Period>,
) -> Result<(), Stop> {
    quota::authorize(step, target)?;
    let mut rows = table::all::<Budgets>(step.reader(), &(target,))?;
    rows.retain(|(key, _)| {
        kind.is_none_or(|kind| kind == key.1) && period.is_none_or(|period| period == key.2)
    });
    if rows.is_empty() {
        return Err(Refusal::NotFound(Noun::Budget).into());
    }
    for (key, row) in rows {
        authorize::require_revision(step, row.revision)?;
        delete(step, key)?;
        let payload = audit::with_changes(step, describe(key), Some(&row), None)?;
        record(step, "budget.removed", target, payload)?;
    }
    Ok(())
}

fn delete(step: &mut Step<'_>, key: BudgetKey) -> Result<(), TableError> {
    for usage in table::some::<BudgetUsages>(step.reader(), &key, usize::MAX)? {
        table::delete::<BudgetUsages>(step.tables, &usage)?;
    }
    table::delete::<Budgets>(step.tables, &key)
}

/// Deletes the budgets of a user or group that is being deleted.
pub(crate) fn forget(step: &mut Step<'_>, target: QuotaTarget) -> Result<(), TableError> {
    let keys = table::some::<Budgets>(step.reader(), &(target,), usize::MAX)?;
    keys.into_iter().try_for_each(|key| delete(step, key))
}

fn set_rate_limits(step: &mut Step<'_>, limits: &RateLimits) -> Result<(), Stop> {
    authorize::require_admin(step)?;
    let (id, _) = step.who()?;
    let RateLimits { token, user, tenant, visitor } = *limits;
    let mut payload = Vec::new();
    for (name, limit) in
        [("token", token), ("user", user), ("tenant", tenant), ("visitor", visitor)]
    {
        field::within(name, limit.unwrap_or(1), 1, LIMIT_MAX)?;
        payload.push((name, limit.map_or_else(|| "default".to_owned(), |limit| limit.to_string())));
    }
    let old = table::get::<TenantRateLimits>(step.reader(), &(id,))?.unwrap_or_default();
    let payload = audit::with_changes(step, payload, Some(&old), Some(limits))?;
    table::put::<TenantRateLimits>(step.tables, &(id,), limits)?;
    record(step, "rate_limits.set", QuotaTarget::Tenant(id), payload)
}
