//! Retention policies.

use node_base::{JobId, RetentionPolicyId, TenantId};
use raft_meta::query::compliance::retention::check;
use raft_schema::outcome::{Noun, Refusal};
use raft_schema::table::compliance::{
    Binding, RetentionPolicies, RetentionPolicy, RetentionTerms, RuleId,
};
use raft_schema::{field, table};

use super::{binding, record};
use crate::rules::job::retention;
use crate::rules::{Step, Stop, audit, authorize};

/// Policies of a tenant.
const POLICIES_MAX: usize = 100;

fn load(step: &Step<'_>, key: (TenantId, RetentionPolicyId)) -> Result<RetentionPolicy, Stop> {
    let row = table::get::<RetentionPolicies>(step.reader(), &key)?;
    let row = row.ok_or(Refusal::NotFound(Noun::RetentionPolicy))?;
    authorize::require_row::<RetentionPolicies>(step, &row)?;
    Ok(row)
}

fn payload(row: &RetentionPolicy) -> Vec<(&'static str, String)> {
    let terms = &row.terms;
    let scope: Vec<String> = terms.scope.iter().map(|subject| subject.id_text()).collect();
    let mut payload = vec![
        ("name", row.name.clone()),
        ("scope_ids", scope.join(",")),
        ("trigger", format!("{:?}", terms.trigger).to_lowercase()),
        ("minimum_days", terms.minimum_days.to_string()),
    ];
    if let Some(days) = terms.retention_days {
        payload.push(("retention_days", days.to_string()));
        payload.push(("action", format!("{:?}", terms.action).to_lowercase()));
    }
    payload
}

pub(super) fn put(
    step: &mut Step<'_>,
    replaces: Option<(RetentionPolicyId, u64)>,
    (name, description): (&str, &str),
    terms: &RetentionTerms,
) -> Result<RetentionPolicyId, Stop> {
    let (tenant, user) = step.who()?;
    field::display_name("name", name)?;
    field::description("description", description)?;
    let (id, old) = match replaces {
        Some((id, mark)) => {
            let old = load(step, (tenant, id))?;
            if table::mark::<RetentionPolicies>(&old)? != mark {
                return Err(Refusal::PreconditionFailed.into());
            }
            (id, Some(old))
        }
        None => (step.new_id(), None),
    };
    let count = table::some::<RetentionPolicies>(step.reader(), &(tenant,), POLICIES_MAX)?.len();
    if old.is_none() && count == POLICIES_MAX {
        let rule = format!("a tenant can have {POLICIES_MAX} retention policies; delete one first");
        return Err(field::rule("name", &rule).into());
    }
    let old_scope = old.as_ref().map(|old| old.terms.scope.clone()).unwrap_or_default();
    check(step.reader(), tenant, terms, &old_scope)??;
    let row = RetentionPolicy {
        name: name.to_owned(),
        description: description.to_owned(),
        terms: terms.clone(),
        created_by: old.as_ref().map_or(user, |old| old.created_by),
        created_at: old.as_ref().map_or(step.now, |old| old.created_at),
        updated_at: step.now,
    };
    table::put::<RetentionPolicies>(step.tables, &(tenant, id), &row)?;
    if old.as_ref().is_none_or(|old| old.terms != *terms) {
        let rule = (tenant, RuleId::Policy(id));
        for subject in old_scope {
            binding::unbind(step, rule, subject)?;
        }
        for subject in &terms.scope {
            binding::bind(step, rule, *subject, Binding::Scope)?;
        }
        binding::note_change(step, tenant)?;
        if terms.retention_days.is_some() {
            retention::start(step, tenant)?;
        }
    }
    let action = match old {
        Some(_) => ("retention_policy.updated", true),
        None => ("retention_policy.created", false),
    };
    let payload = audit::with_changes(step, payload(&row), old.as_ref(), Some(&row))?;
    record(step, tenant, action, id, payload)?;
    Ok(id)
}

pub(super) fn delete(step: &mut Step<'_>, key: (TenantId, RetentionPolicyId)) -> Result<(), Stop> {
    let old = load(step, key)?;
    table::delete::<RetentionPolicies>(step.tables, &key)?;
    binding::retire(step, (key.0, RuleId::Policy(key.1)))?;
    record(step, key.0, ("retention_policy.deleted", true), key.1, payload(&old))
}

pub(super) fn run_now(step: &mut Step<'_>, tenant: TenantId) -> Result<JobId, Stop> {
    let job = retention::start(step, tenant)?;
    record(step, tenant, ("retention.run_requested", false), job, Vec::new())?;
    Ok(job)
}
