//! Lets a tenant's administrators manage content rules: patterns that are searched for in a file's
//! text before it is shared externally, to prevent data leaks.

use node_base::{ContentRuleId, FileId, TenantId, VersionId};
use raft_meta::query::content_rule as query;
use raft_schema::caller::Scope;
use raft_schema::command::content_rule::ContentRuleCommand;
use raft_schema::outcome::{CommandOutput, Invalid, Refusal, ResourceKind};
use raft_schema::table::acl::Target;
use raft_schema::table::audit::Category;
use raft_schema::table::content_rule::{ConfirmedVersions, ContentRule, ContentRules};
use raft_schema::table::item::ItemId;
use raft_schema::table::notice::NoticeKind;
use raft_schema::{field, table};

use super::audit::{self, Draft};
use super::item::commit;
use super::job::restore::stop;
use super::vectorization::load;
use super::{Abort, Txn, notice};
use crate::rules::authorize;

const RULES_MAX: usize = 50;
const PATTERN_BYTES_MAX: u64 = 32 << 10;

pub(crate) fn run(txn: &mut Txn<'_>, command: &ContentRuleCommand) -> Result<CommandOutput, Abort> {
    match command {
        ContentRuleCommand::Create { row } => {
            let tenant = administered_tenant(txn)?;
            if table::some::<ContentRules>(txn.reader(), &(tenant,), RULES_MAX)?.len() == RULES_MAX
            {
                let rule = format!("a tenant can have at most {RULES_MAX} rules; delete one first");
                return Err(field::rule("name", &rule).into());
            }
            let (id, row) = (txn.new_id(), ContentRule { created_at: txn.now, ..row.clone() });
            put(txn, (tenant, id), row, "content_rule.created")?;
            return Ok(CommandOutput::ContentRule(id));
        }
        ContentRuleCommand::Update { id, base, row } => {
            let tenant = administered_tenant(txn)?;
            let old =
                load::<ContentRules>(txn, &(tenant, *id), ResourceKind::ContentRule, Some(*base))?;
            let row = ContentRule { created_at: old.created_at, ..row.clone() };
            put(txn, (tenant, *id), row, "content_rule.updated")?;
        }
        ContentRuleCommand::Delete { id } => {
            let tenant = administered_tenant(txn)?;
            let old = load::<ContentRules>(txn, &(tenant, *id), ResourceKind::ContentRule, None)?;
            table::delete::<ContentRules>(txn.tables, &(tenant, *id))?;
            record(txn, (tenant, *id), None, old, "content_rule.deleted")?;
        }
        ContentRuleCommand::ConfirmUnchecked { target, files } => confirm(txn, *target, files)?,
        ContentRuleCommand::ReportUnchecked { tenant, sharer, target } => {
            let sharer = (*tenant, *sharer);
            if !query::is_reported(txn.reader(), txn.now, sharer, *target)? {
                notice::send_from_system(txn, sharer, *target, NoticeKind::UncheckedFiles)?;
            }
        }
    }
    Ok(CommandOutput::Done)
}

fn administered_tenant(txn: &mut Txn<'_>) -> Result<TenantId, Abort> {
    authorize::require_admin(txn)?;
    Ok(txn.author()?.0)
}

fn confirm(txn: &mut Txn<'_>, target: Target, files: &[(FileId, VersionId)]) -> Result<(), Abort> {
    if !txn.user()?.scopes.contains(Scope::FilesWrite) {
        return Err(Refusal::ScopeMissing(Scope::FilesWrite).into());
    }
    if files.len() > query::FILES_MAX {
        let too_many = Invalid::TooMany { max: query::FILES_MAX as u64 };
        return Err(Refusal::invalid("files", too_many).into());
    }
    let viewer = txn.viewer()?;
    query::shareable(txn.reader(), &viewer, target).map_err(stop)?;
    for &(file, version) in files {
        let key = (viewer.tenant(), ItemId::File(file));
        let chain = query::shareable(txn.reader(), &viewer, Target::Item(key.1)).map_err(stop)?;
        let mut above = chain.items.iter().map(|(id, _)| Target::Item(*id));
        if target != Target::Share(chain.share_id) && !above.any(|it| it == target) {
            return Err(Refusal::NotFound(ResourceKind::File).into());
        }
        let current = commit::file_of(&chain)?;
        if current.version_id != version {
            let rule = "has a file that has changed; list the unchecked files again";
            return Err(field::rule("files", rule).into());
        }
        if !query::is_confirmed(txn.reader(), (key.0, file), version)? {
            table::put::<ConfirmedVersions>(txn.tables, &key, &version)?;
            let payload = vec![("version", current.version.to_string())];
            let event = Draft::info(Category::Compliance, "content_rule.confirmed", file, payload);
            audit::record(txn, key.0, event)?;
        }
    }
    Ok(())
}

fn put(
    txn: &mut Txn<'_>,
    key: (TenantId, ContentRuleId),
    mut row: ContentRule,
    action: &'static str,
) -> Result<(), Abort> {
    field::display_name("name", &row.name)?;
    if row.pattern.len() as u64 > PATTERN_BYTES_MAX {
        return Err(Refusal::invalid("pattern", Invalid::TooLong { max: PATTERN_BYTES_MAX }).into());
    }
    row.updated_at = txn.now;
    let old = table::get::<ContentRules>(txn.reader(), &key)?;
    table::put::<ContentRules>(txn.tables, &key, &row)?;
    record(txn, key, old.as_ref(), row, action)
}

/// The pattern stays out of the event, since it often is the confidential text itself.
fn record(
    txn: &mut Txn<'_>,
    (tenant, id): (TenantId, ContentRuleId),
    old: Option<&ContentRule>,
    row: ContentRule,
    action: &'static str,
) -> Result<(), Abort> {
    let payload = vec![
        ("name", row.name.clone()),
        ("action", row.action.name().to_owned()),
        ("enabled", row.is_enabled.to_string()),
    ];
    let payload = audit::with_changes(txn, payload, old, Some(&row))?;
    audit::record(txn, tenant, Draft::info(Category::Compliance, action, id, payload))
}
