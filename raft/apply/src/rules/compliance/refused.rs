//! Audits the permanent deletions that a legal hold or a retention policy has refused.
//!
//! A refusal rolls back its command and names no rule, so the event is written afterwards, and
//! looks up the protected file and its rules again.

use std::collections::BTreeSet;

use node_base::{FileId, ShareId, TenantId, feature};
use raft_meta::access::id_text;
use raft_meta::query::clock::confirmed_time;
use raft_meta::query::compliance::coverage::Coverage;
use raft_schema::command::antivirus::AntivirusCommand;
use raft_schema::command::deletion::DeletionCommand;
use raft_schema::command::{Command, ItemCommand, JobCommand, ShareCommand, SubtreeOperation};
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::audit::Category;
use raft_schema::table::compliance::{ComplianceRefusal, LegalHolds, RetentionPolicies, RuleId};
use raft_schema::table::conflict::{Conflicts, ItemConflicts, ShareConflicts};
use raft_schema::table::deletion::DeletionRefusal;
use raft_schema::table::item::{ItemId, Items, Versions};
use raft_schema::tables::TableError;

use super::guard;
use crate::rules::audit::{self, Draft, Payload};
use crate::rules::{Abort, Txn, deletion};

/// What a user has tried to destroy.
#[derive(Clone, Copy)]
enum Attempt {
    /// With the protected item inside, if that is known.
    Purge(Target, Option<ItemId>),
    Version(FileId, u32),
    Tenant(TenantId),
}

/// Audits the refused purge of an item or share. Does nothing for any other kind of refusal.
pub(crate) fn audit_refusal(
    txn: &mut Txn<'_>,
    target: Target,
    refusal: &Refusal,
) -> Result<(), Abort> {
    record(txn, Attempt::Purge(target, None), refusal)
}

/// Like [`audit_refusal`], for a job that may have found the `protected` item below `top`.
pub(crate) fn audit_job_refusal(
    txn: &mut Txn<'_>,
    top: ItemId,
    protected: Option<ItemId>,
    refusal: &Refusal,
) -> Result<(), Abort> {
    record(txn, Attempt::Purge(Target::Item(top), protected), refusal)
}

/// Like [`audit_refusal`], for a command that destroys one thing.
pub(crate) fn audit_command(
    txn: &mut Txn<'_>,
    command: &Command,
    refusal: &Refusal,
) -> Result<(), Abort> {
    match command {
        Command::Item(ItemCommand::Purge { item })
        | Command::Job(JobCommand::Subtree {
            operation: SubtreeOperation::Purge { item }, ..
        }) => audit_refusal(txn, Target::Item(*item), refusal),
        Command::Share(ShareCommand::Purge { share }) => {
            audit_refusal(txn, Target::Share(*share), refusal)
        }
        Command::Item(ItemCommand::DeleteVersion { file, number })
        | Command::Antivirus(AntivirusCommand::DeleteInfected { file, number }) => {
            record(txn, Attempt::Version(*file, *number), refusal)
        }
        Command::Deletion(DeletionCommand::Request { tenant, .. }) => {
            record(txn, Attempt::Tenant(*tenant), refusal)
        }
        _ => Ok(()),
    }
}

fn record(txn: &mut Txn<'_>, attempt: Attempt, refusal: &Refusal) -> Result<(), Abort> {
    let (action, until) = match refusal {
        Refusal::Compliance(ComplianceRefusal::LegalHold)
        | Refusal::Deletion(DeletionRefusal::LegalHold) => ("legal_hold.deletion_refused", None),
        Refusal::Compliance(ComplianceRefusal::Retention { until })
        | Refusal::Deletion(DeletionRefusal::Retention { until }) => {
            ("retention.deletion_refused", Some(*until))
        }
        _ => return Ok(()),
    };
    if txn.level()? < feature::AUDITED_REFUSALS {
        return Ok(());
    }
    let (tenant, resource) = match attempt {
        Attempt::Purge(target, _) => (txn.author()?.0, id_text(target)),
        Attempt::Version(file, _) => (txn.author()?.0, file.to_string()),
        Attempt::Tenant(tenant) => (tenant, tenant.to_string()),
    };
    let mut payload = explain(txn, &mut Coverage::new(tenant), attempt, until.is_none())?;
    payload.extend(until.map(|until| ("retained_until", until.to_string())));
    audit::record(txn, tenant, Draft::warning(Category::Compliance, action, resource, payload))
}

/// Returns the protected item, and the holds or else the policies that protect it.
fn explain(
    txn: &Txn<'_>,
    coverage: &mut Coverage,
    attempt: Attempt,
    is_held: bool,
) -> Result<Payload, TableError> {
    let (tables, tenant) = (txn.reader(), coverage.tenant);
    let (protected, version) = match attempt {
        Attempt::Purge(_, Some(item)) => (Some(item), None),
        Attempt::Purge(target, None) => (guard::find_protected(txn, coverage, target)?, None),
        Attempt::Version(file, number) => (Some(ItemId::File(file)), Some(number)),
        Attempt::Tenant(_) if is_held => return active_holds(txn, tenant),
        Attempt::Tenant(_) => (find_in_tenant(txn, coverage)?, None),
    };
    let mut payload = Vec::from_iter(version.map(|number| ("version", number.to_string())));
    let mut rules = Vec::new();
    if let Some(id) = protected
        && let Some(item) = table::get::<Items>(tables, &(tenant, id))?
    {
        payload.push(("protected_id", id_text(Target::Item(id))));
        payload.push(("protected_path", audit::path(tables, tenant, &item)?));
        if let ItemId::File(file) = id {
            let old = version.map(|number| table::get::<Versions>(tables, &(tenant, file, number)));
            let written_at = match old.transpose()?.flatten() {
                Some(old) if old.superseded_at.is_some() => old.created_at,
                _ => guard::last_written(tables, (tenant, file), &item)?,
            };
            let now = confirmed_time(tables, txn.now)?;
            rules = coverage.protecting_rules(tables, (file, &item), written_at, now)?;
        }
    }
    if is_held {
        let share = match attempt {
            Attempt::Purge(Target::Share(share), _) => Some(share),
            _ => None,
        };
        rules.extend(upload_holds(txn, coverage, protected, share)?);
    }
    let mut named = BTreeSet::new();
    for rule in rules {
        named.extend(match rule {
            RuleId::Hold(id, _) if is_held => {
                table::get::<LegalHolds>(tables, &(tenant, id))?.map(|it| (it.name, id.to_string()))
            }
            RuleId::Policy(id) if !is_held => {
                let policy = table::get::<RetentionPolicies>(tables, &(tenant, id))?;
                policy.map(|it| (it.name, id.to_string()))
            }
            RuleId::Hold(..) | RuleId::Policy(_) => None,
        });
    }
    payload.extend(rule_fields(named));
    Ok(payload)
}

/// Returns the holds on the uploads that have collided with an item, or else in a share.
fn upload_holds(
    txn: &Txn<'_>,
    coverage: &mut Coverage,
    item: Option<ItemId>,
    share: Option<ShareId>,
) -> Result<Vec<RuleId>, TableError> {
    let (tables, tenant) = (txn.reader(), coverage.tenant);
    let mut conflicts = Vec::new();
    if let Some(item) = item {
        let keys = table::some::<ItemConflicts>(tables, &(tenant, item), usize::MAX)?;
        conflicts.extend(keys.into_iter().map(|key| key.2));
    } else if let Some(share) = share {
        let keys = table::some::<ShareConflicts>(tables, &(tenant, share), usize::MAX)?;
        conflicts.extend(keys.into_iter().map(|key| key.2));
    }
    let mut rules = Vec::new();
    for id in conflicts {
        if let Some(row) = table::get::<Conflicts>(tables, &(tenant, id))?
            && row.content.is_some()
        {
            rules.extend(coverage.of_upload(tables, &row)?.into_keys());
        }
    }
    Ok(rules)
}

/// Any hold that is not released prevents the deletion of its tenant.
fn active_holds(txn: &Txn<'_>, tenant: TenantId) -> Result<Payload, TableError> {
    let holds = table::all::<LegalHolds>(txn.reader(), &(tenant,))?.into_iter();
    let active = holds.filter(|(_, hold)| hold.released.is_none());
    Ok(rule_fields(active.map(|((_, id), hold)| (hold.name, id.to_string())).collect()))
}

fn find_in_tenant(txn: &Txn<'_>, coverage: &mut Coverage) -> Result<Option<ItemId>, TableError> {
    let (prefix, limit) = ((coverage.tenant,), deletion::CHECKED_AT_REQUEST);
    for ((_, id), item) in table::range::read::<Items>(txn.reader(), &prefix, None, false, limit)? {
        if guard::file_protection(txn, coverage, id, &item)?.is_some() {
            return Ok(Some(id));
        }
    }
    Ok(None)
}

/// `rules` has the name and the id of each hold or policy.
fn rule_fields(rules: BTreeSet<(String, String)>) -> Payload {
    let (names, ids): (Vec<String>, Vec<String>) = rules.into_iter().unzip();
    vec![("rule", names.join(", ")), ("rule_ids", ids.join(","))]
}
