//! Legal holds, retention policies and eDiscovery exports.
//!
//! A hold's item or a policy is a *rule*. [`binding`] ties rules to the files that they cover, and
//! [`guard`] enforces them. The retention and restore jobs are in [`super::job`].

pub(crate) mod binding;
pub(crate) mod guard;
mod hold;
mod policy;
pub(crate) mod refused;
#[cfg(test)]
pub(crate) mod tests;

use node_base::TenantId;
use raft_schema::command::compliance::ComplianceCommand as Command;
use raft_schema::outcome::CommandOutput;
use raft_schema::table::audit::Category;

use super::audit::{self, Draft};
use super::job::{restore, retention};
use super::{Abort, Txn};
use crate::rules::authorize;

pub(crate) fn run(txn: &mut Txn<'_>, command: &Command) -> Result<CommandOutput, Abort> {
    if !matches!(command, Command::StartRestore { .. } | Command::UndoRestore { .. }) {
        authorize::require_admin(txn)?;
    }
    let (tenant, _) = txn.author()?;
    let done = |()| CommandOutput::Done;
    match command {
        Command::CreateHold { name, description } => {
            hold::create(txn, name, description).map(CommandOutput::LegalHold)
        }
        Command::UpdateHold { id, name, description } => {
            hold::update(txn, (tenant, *id), name.as_deref(), description.as_deref()).map(done)
        }
        Command::ReleaseHold { id } => hold::release(txn, (tenant, *id)).map(done),
        Command::DeleteHold { id } => hold::delete(txn, (tenant, *id)).map(done),
        Command::AddHoldItem { hold, subject, include, exclude } => {
            let patterns = (include.as_deref(), exclude.as_deref());
            hold::add_item(txn, (tenant, *hold), *subject, patterns).map(CommandOutput::HoldItem)
        }
        Command::RemoveHoldItem { hold, item } => {
            hold::remove_item(txn, (tenant, *hold), *item).map(done)
        }
        Command::PutPolicy { replaces, name, description, terms } => {
            policy::put(txn, *replaces, (name, description), terms)
                .map(CommandOutput::RetentionPolicy)
        }
        Command::DeletePolicy { id } => policy::delete(txn, (tenant, *id)).map(done),
        Command::RunRetention {} => policy::run_now(txn, tenant).map(CommandOutput::Job),
        Command::CreateExport { hold, contents } => {
            hold::create_export(txn, (tenant, *hold), contents).map(CommandOutput::Export)
        }
        Command::RecordExportDownload { id, part } => {
            hold::record_download(txn, (tenant, *id), *part).map(done)
        }
        Command::DeleteExport { id } => hold::delete_export(txn, (tenant, *id)).map(done),
        Command::StartRestore { target, at } => {
            restore::start(txn, *target, *at).map(CommandOutput::Job)
        }
        Command::UndoRestore { job } => restore::undo(txn, *job).map(CommandOutput::Job),
    }
}

/// Starts the retention jobs that are due, and deletes up to `limit` rows each of retired rules, of
/// expired restores and of unprotected comment texts and attributes. Returns the number of rows.
pub(crate) fn expire(txn: &mut Txn<'_>, limit: u32) -> Result<u32, Abort> {
    retention::start_due(txn)?;
    let rows = binding::clean(txn, limit as usize)?
        + restore::expire(txn, limit as usize)?
        + super::attribute::kept::expire(txn, limit as usize)?
        + super::comment::expire(txn, limit as usize)?;
    Ok(u32::try_from(rows).unwrap_or(u32::MAX))
}

/// Writes an audit event. Ending or weakening a rule is a warning.
fn record(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    (action, is_warning): (&'static str, bool),
    resource: impl ToString,
    payload: Vec<(&'static str, String)>,
) -> Result<(), Abort> {
    let draft = match is_warning {
        true => Draft::warning(Category::Compliance, action, resource, payload),
        false => Draft::info(Category::Compliance, action, resource, payload),
    };
    audit::record(txn, tenant, draft)
}
