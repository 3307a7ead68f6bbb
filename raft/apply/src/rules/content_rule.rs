//! Creating, changing and deleting content rules. Only a tenant's administrators may.

use node_base::{ContentRuleId, TenantId};
use raft_schema::command::content_rule::ContentRuleCommand;
use raft_schema::outcome::{Answer, Invalid, Noun, Refusal};
use raft_schema::table::audit::Category;
use raft_schema::table::content_rule::{ContentRule, ContentRules};
use raft_schema::{field, table};

use super::audit::{self, Draft};
use super::vectorization::load;
use super::{Step, Stop};
use crate::rules::authorize;

const RULES_MAX: usize = 50;
const PATTERN_BYTES_MAX: u64 = 32 << 10;

pub(crate) fn run(step: &mut Step<'_>, command: &ContentRuleCommand) -> Result<Answer, Stop> {
    authorize::require_admin(step)?;
    let (tenant, _) = step.who()?;
    match command {
        ContentRuleCommand::Create { row } => {
            if table::some::<ContentRules>(step.reader(), &(tenant,), RULES_MAX)?.len() == RULES_MAX
            {
                let rule = format!("a tenant can have at most {RULES_MAX} rules; delete one first");
                return Err(field::rule("name", &rule).into());
            }
            let (id, row) = (step.new_id(), ContentRule { created_at: step.now, ..row.clone() });
            put(step, (tenant, id), row, "content_rule.created")?;
            return Ok(Answer::ContentRule(id));
        }
        ContentRuleCommand::Update { id, base, row } => {
            let old = load::<ContentRules>(step, &(tenant, *id), Noun::ContentRule, Some(*base))?;
            let row = ContentRule { created_at: old.created_at, ..row.clone() };
            put(step, (tenant, *id), row, "content_rule.updated")?;
        }
        ContentRuleCommand::Delete { id } => {
            let old = load::<ContentRules>(step, &(tenant, *id), Noun::ContentRule, None)?;
            table::delete::<ContentRules>(step.tables, &(tenant, *id))?;
            record(step, (tenant, *id), None, old, "content_rule.deleted")?;
        }
    }
    Ok(Answer::Done)
}

fn put(
    step: &mut Step<'_>,
    key: (TenantId, ContentRuleId),
    mut row: ContentRule,
    action: &'static str,
) -> Result<(), Stop> {
    field::display_name("name", &row.name)?;
    if row.pattern.len() as u64 > PATTERN_BYTES_MAX {
        return Err(Refusal::invalid("pattern", Invalid::TooLong { max: PATTERN_BYTES_MAX }).into());
    }
    row.updated_at = step.now;
    let old = table::get::<ContentRules>(step.reader(), &key)?;
    table::put::<ContentRules>(step.tables, &key, &row)?;
    record(step, key, old.as_ref(), row, action)
}

/// The pattern stays out of the event, since it often is the confidential text itself.
fn record(
    step: &mut Step<'_>,
    (tenant, id): (TenantId, ContentRuleId),
    old: Option<&ContentRule>,
    row: ContentRule,
    action: &'static str,
) -> Result<(), Stop> {
    let payload = vec![
        ("name", row.name.clone()),
        ("action", row.action.name().to_owned()),
        ("enabled", row.is_enabled.to_string()),
    ];
    let payload = audit::with_changes(step, payload, old, Some(&row))?;
    audit::record(step, tenant, Draft::info(Category::Compliance, action, id, payload))
}
