//! Configures connectors, which sync a folder with an external *source* such as SMB or SharePoint.
//! Each acts under an account of its own. Only a tenant's administrators manage them.

mod change;
pub(super) mod deletions;
mod former;
mod kept_back;
pub(super) mod published;
mod runs;
mod settings;
mod target;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use node_base::{ConnectorId, TenantId, UserId};
use raft_meta::query::connector::target::with_current_path;
use raft_schema::caller::Caller;
use raft_schema::command::connector::{ConnectorCommand, MAPPINGS_MAX};
use raft_schema::outcome::{CommandOutput, Invalid, Refusal, ResourceKind};
use raft_schema::table::audit::Category;
use raft_schema::table::connector::{
    Connector, ConnectorState, ConnectorStates, Connectors, IdentityMapping, IdentityMappings,
    MappingTarget, RestrictedSources, RetentionDeletions, SourceSettings, StaleRecords,
    SyncRecords,
};
use raft_schema::table::people::{ProvisioningSource, User, UserStatus, Users};
use raft_schema::table::save::Departures;
use raft_schema::tables::TableError;
use raft_schema::{field, table};

use super::audit::{self, Draft};
use super::{Abort, Txn, permission};
use crate::rules::authorize;

/// The end of the address of a connector's account.
pub(super) const ACCOUNT_DOMAIN: &str = "@connector.invalid";
const CONNECTORS_MAX: usize = 100;
const MAPPING_SOURCE_BYTES_MAX: usize = 512;

type Key = (TenantId, ConnectorId);

pub(crate) fn run(txn: &mut Txn<'_>, command: &ConnectorCommand) -> Result<CommandOutput, Abort> {
    match command {
        ConnectorCommand::Create { row } => return create(txn, row).map(CommandOutput::Connector),
        ConnectorCommand::Update { id, base, row } => update(txn, *id, *base, row)?,
        ConnectorCommand::Delete { id } => delete(txn, *id)?,
        ConnectorCommand::SetPaused { id, is_paused } => set_paused(txn, *id, *is_paused)?,
        ConnectorCommand::SetMappings { id, mappings } => set_mappings(txn, *id, mappings)?,
        ConnectorCommand::KeepPermissions { target } => former::keep(txn, *target)?,
        ConnectorCommand::StartRun { tenant, id, mode } => {
            return runs::start(txn, (*tenant, *id), *mode).map(CommandOutput::Job);
        }
        ConnectorCommand::ApplyChanges { run, changes } => {
            return change::apply_all(txn, *run, changes).map(CommandOutput::ConnectorChanges);
        }
        ConnectorCommand::ReportRun { run, report, end } => {
            runs::report(txn, *run, report, end.as_ref())?;
        }
        ConnectorCommand::ReportRunPaths { run, lists } => runs::report_paths(txn, *run, lists)?,
        ConnectorCommand::ReportLocks { run, paths } => runs::report_locks(txn, *run, paths)?,
        ConnectorCommand::ReportKeptBack { run, items, reason, author } => {
            kept_back::report(txn, *run, items, *reason, *author)?;
        }
        ConnectorCommand::ReportRefusal { run, user, target, answer } => {
            runs::held(txn, *run)?;
            let kind = table::notice::NoticeKind::Undone { answer: answer.clone() };
            super::notice::send_from_system(txn, (run.tenant, *user), *target, kind)?;
        }
        ConnectorCommand::ReleaseKeptBack { id, items } => kept_back::release(txn, *id, items)?,
        ConnectorCommand::SetSourceRestricted { run, is_restricted } => {
            runs::held(txn, *run)?;
            let key = (run.tenant, run.connector);
            if *is_restricted {
                table::put::<RestrictedSources>(txn.tables, &key, &())?;
            } else {
                table::delete::<RestrictedSources>(txn.tables, &key)?;
            }
        }
        ConnectorCommand::SetMoveBonds { run, user, bonds } => {
            runs::held(txn, *run)?;
            if table::has::<Users>(txn.reader(), &(run.tenant, *user))? {
                permission::bonds::replace(txn, (run.tenant, *user), bonds)?;
            }
        }
        ConnectorCommand::DeleteStaleRecords { limit } => {
            return Ok(CommandOutput::Processed(delete_stale_records(txn, *limit)?));
        }
    }
    Ok(CommandOutput::Done)
}

/// Returns whether a command is about to change no more than a connector's name and description.
pub(super) fn only_renames(txn: &Txn<'_>, command: &ConnectorCommand) -> Result<bool, TableError> {
    let (ConnectorCommand::Update { id, row, .. }, Caller::User(caller)) = (command, txn.caller)
    else {
        return Ok(false);
    };
    let key = (caller.tenant, *id);
    let Some(old) = table::get::<Connectors>(txn.reader(), &key)? else { return Ok(false) };
    if target::is_replaced(txn, key, &old, row)? {
        return Ok(false);
    }
    let Connector { name, description, target_path, created_at, updated_at, .. } = old.clone();
    Ok(old
        == Connector { name, description, target_path, created_at, updated_at, ..(**row).clone() })
}

fn load(txn: &Txn<'_>, key: Key) -> Result<(Connector, ConnectorState), Abort> {
    let row = table::get::<Connectors>(txn.reader(), &key)?;
    let state = table::get::<ConnectorStates>(txn.reader(), &key)?;
    Ok(row.zip(state).ok_or(Refusal::NotFound(ResourceKind::Connector))?)
}

/// Loads a connector of the calling administrator's tenant.
fn administered(txn: &Txn<'_>, id: ConnectorId) -> Result<(Key, Connector, ConnectorState), Abort> {
    authorize::require_admin(txn)?;
    let key = (txn.author()?.0, id);
    let (row, state) = load(txn, key)?;
    Ok((key, row, state))
}

fn create(txn: &mut Txn<'_>, new: &Connector) -> Result<ConnectorId, Abort> {
    authorize::require_admin(txn)?;
    let key: Key = (txn.author()?.0, txn.new_id());
    settings::check_share(txn, key.0, new)?;
    settings::check(txn, key, new)?;
    permission::mirrored::check_new_target(txn, key.0, new)?;
    if table::some::<Connectors>(txn.reader(), &(key.0,), CONNECTORS_MAX)?.len() >= CONNECTORS_MAX {
        let rule = format!("a tenant can have at most {CONNECTORS_MAX} connectors; delete one");
        return Err(field::rule("name", &rule).into());
    }
    let row = Connector { created_at: txn.now, updated_at: txn.now, ..new.clone() };
    let state = ConnectorState {
        account: put_account(txn, key, None, &row.name)?,
        generation: 0,
        is_paused: false,
        last_run: 0,
        job: None,
        error_count: 0,
        failure: None,
        held_deletions: 0,
        last_sync_at: None,
        next_sync_at: runs::next_time(txn, &row),
        files_synced: 0,
        bytes_synced: 0,
    };
    table::put::<Connectors>(txn.tables, &key, &row)?;
    table::put::<ConnectorStates>(txn.tables, &key, &state)?;
    let payload = audit::with_changes(txn, settings::describe(&row), None, Some(&row))?;
    record(txn, key, "connector.created", payload)?;
    Ok(key.1)
}

fn update(txn: &mut Txn<'_>, id: ConnectorId, base: u64, new: &Connector) -> Result<(), Abort> {
    let (key, old, mut state) = administered(txn, id)?;
    let shown = with_current_path(txn.reader(), key, old.clone())?;
    authorize::require_row::<Connectors>(txn, &shown)?;
    if table::etag::<Connectors>(&shown)? != base {
        return Err(Refusal::PreconditionFailed.into());
    }
    if new.share != old.share {
        return Err(
            field::rule("target_share_id", "cannot change; create another connector").into()
        );
    }
    target::bind(txn, key, &old, &state)?;
    let has_new_target = target::is_replaced(txn, key, &old, new)?;
    let mut row = Connector { created_at: old.created_at, updated_at: txn.now, ..new.clone() };
    if has_new_target || !new.rules.permissions {
        former::note(txn, key, &old, &state, former::Cause::Updated)?;
    }
    if has_new_target {
        target::unbind(txn, key)?;
    } else {
        row.target_path.clone_from(&old.target_path);
    }
    settings::check(txn, key, &row)?;
    if !old.rules.permissions || has_new_target {
        let current = with_current_path(txn.reader(), key, row.clone())?;
        permission::mirrored::check_new_target(txn, key.0, &current)?;
    }
    let has_moved = has_new_target || settings::location(&row) != settings::location(&old);
    if has_moved || row.rules != old.rules || row.source != old.source || row.secret != old.secret {
        runs::cancel(txn, key, &mut state, "The connector's settings were changed.")?;
    }
    if has_moved {
        table::put::<StaleRecords>(txn.tables, &(key.0, id, state.generation), &())?;
        (state.generation, state.held_deletions) = (state.generation.wrapping_add(1), 0);
        deletions::reset(txn, key)?;
    }
    if row.interval_minutes != old.interval_minutes && !state.is_paused {
        state.next_sync_at = runs::next_time(txn, &row);
    }
    state.account = put_account(txn, key, Some(state.account), &row.name)?;
    table::put::<Connectors>(txn.tables, &key, &row)?;
    table::put::<ConnectorStates>(txn.tables, &key, &state)?;
    let mut payload = settings::describe(&row);
    payload.push(("secret_changed", (row.secret != old.secret).to_string()));
    let payload = audit::with_changes(txn, payload, Some(&old), Some(&row))?;
    let payload = match (&old.source, &row.source) {
        (SourceSettings::Smb(old), SourceSettings::Smb(new)) => {
            audit::with_changes(txn, payload, Some(old), Some(new))?
        }
        (SourceSettings::SharePoint(old), SourceSettings::SharePoint(new)) => {
            audit::with_changes(txn, payload, Some(old), Some(new))?
        }
        _ => payload,
    };
    record(txn, key, "connector.updated", payload)
}

/// Keeps the connector's account under its current name, or replaces a deleted one. The account has
/// no credentials and no entry in the e-mail index, so it cannot sign in.
fn put_account(
    txn: &mut Txn<'_>,
    (tenant, id): Key,
    current: Option<UserId>,
    name: &str,
) -> Result<UserId, TableError> {
    if let Some(user) = current
        && let Some(mut row) = table::get::<Users>(txn.reader(), &(tenant, user))?
        && row.status != UserStatus::Deleted
    {
        if row.name != name {
            (row.name, row.display_name) = (name.to_owned(), name.to_owned());
            table::put::<Users>(txn.tables, &(tenant, user), &row)?;
        }
        return Ok(user);
    }
    let row = User {
        email: format!("{id}{ACCOUNT_DOMAIN}").to_lowercase(),
        name: name.to_owned(),
        display_name: name.to_owned(),
        avatar_url: None,
        status: UserStatus::Active,
        admin_role: None,
        source: ProvisioningSource::BuiltIn,
        is_service_account: true,
        created_at: txn.now,
        last_login_at: None,
        personal_share: None,
        revision: txn.index,
    };
    let user = txn.new_id();
    table::put::<Users>(txn.tables, &(tenant, user), &row)?;
    Ok(user)
}

/// Files stay on both sides. The account stays too, inactive, because it owns imported items.
fn delete(txn: &mut Txn<'_>, id: ConnectorId) -> Result<(), Abort> {
    let (key, row, mut state) = administered(txn, id)?;
    let row = with_current_path(txn.reader(), key, row)?;
    authorize::require_row::<Connectors>(txn, &row)?;
    runs::cancel(txn, key, &mut state, "The connector was deleted.")?;
    target::bind(txn, key, &row, &state)?;
    former::note(txn, key, &row, &state, former::Cause::Deleted)?;
    table::delete_children::<Connectors>(txn.tables, &key)?;
    table::delete::<Connectors>(txn.tables, &key)?;
    table::put::<StaleRecords>(txn.tables, &(key.0, id, state.generation), &())?;
    let account = table::get::<Users>(txn.reader(), &(key.0, state.account))?;
    if let Some(account) = account.filter(|account| account.status == UserStatus::Active) {
        let account = User { status: UserStatus::Inactive, revision: txn.index, ..account };
        table::put::<Users>(txn.tables, &(key.0, state.account), &account)?;
    }
    record(txn, key, "connector.deleted", vec![("name", row.name)])
}

pub(super) fn set_paused(txn: &mut Txn<'_>, id: ConnectorId, is_paused: bool) -> Result<(), Abort> {
    let (key, row, mut state) = administered(txn, id)?;
    if is_paused {
        runs::cancel(txn, key, &mut state, "The connector was paused.")?;
    } else if !state.is_paused {
        return Ok(());
    }
    state.is_paused = is_paused;
    state.next_sync_at = runs::next_time(txn, &row).filter(|_| !is_paused);
    table::put::<ConnectorStates>(txn.tables, &key, &state)?;
    let action = if is_paused { "connector.paused" } else { "connector.resumed" };
    record(txn, key, action, vec![("name", row.name)])
}

pub(super) fn mark_move(txn: &mut Txn<'_>, id: ConnectorId) -> Result<(), Abort> {
    let (key, row, _) = administered(txn, id)?;
    if table::has::<table::import::MovingConnectors>(txn.reader(), &key)? {
        return Ok(());
    }
    table::put::<table::import::MovingConnectors>(txn.tables, &key, &())?;
    record(txn, key, "connector.updated", vec![("name", row.name), ("is_move", true.to_string())])
}

fn set_mappings(
    txn: &mut Txn<'_>,
    id: ConnectorId,
    mappings: &[IdentityMapping],
) -> Result<(), Abort> {
    let (key, ..) = administered(txn, id)?;
    if mappings.len() > MAPPINGS_MAX {
        let too_many = Invalid::TooMany { max: MAPPINGS_MAX as u64 };
        return Err(Refusal::invalid("mappings", too_many).into());
    }
    let mut seen = BTreeSet::new();
    for IdentityMapping { source, target } in mappings {
        field::line("mappings", source, MAPPING_SOURCE_BYTES_MAX)?;
        if !seen.insert(field::folded(source)) {
            let rule = format!("'{source}' is mapped more than once");
            return Err(field::rule("mappings", &rule).into());
        }
        if let MappingTarget::Principal(principal) = target {
            permission::require_known(txn.reader(), key.0, *principal)?;
        }
    }
    let old = table::get::<IdentityMappings>(txn.reader(), &key)?.unwrap_or_default();
    table::put::<IdentityMappings>(txn.tables, &key, &mappings.to_vec())?;
    let payload = vec![("count", mappings.len().to_string())];
    let payload = audit::with_details(txn, payload, [("old_count", old.len().to_string())])?;
    record(txn, key, "connector.mappings_set", payload)
}

fn delete_stale_records(txn: &mut Txn<'_>, limit: u32) -> Result<u32, TableError> {
    let Some(stale) = table::some::<StaleRecords>(txn.reader(), &(), 1)?.pop() else {
        return Ok(0);
    };
    let keys = table::some::<SyncRecords>(txn.reader(), &stale, limit as usize)?;
    for key in &keys {
        table::delete::<SyncRecords>(txn.tables, key)?;
    }
    let mut deleted = keys.len();
    if deleted < limit as usize {
        for key in table::some::<Departures>(txn.reader(), &stale, limit as usize - deleted)? {
            table::delete::<Departures>(txn.tables, &key)?;
            deleted += 1;
        }
    }
    if deleted < limit as usize {
        let room = limit as usize - deleted;
        for key in table::some::<RetentionDeletions>(txn.reader(), &stale, room)? {
            table::delete::<RetentionDeletions>(txn.tables, &key)?;
            deleted += 1;
        }
    }
    if deleted < limit as usize {
        table::delete::<StaleRecords>(txn.tables, &stale)?;
    }
    Ok(u32::try_from(deleted).unwrap_or(limit))
}

fn record(
    txn: &mut Txn<'_>,
    (tenant, id): Key,
    action: &'static str,
    payload: Vec<(&'static str, String)>,
) -> Result<(), Abort> {
    audit::record(txn, tenant, Draft::info(Category::Admin, action, id, payload))
}
