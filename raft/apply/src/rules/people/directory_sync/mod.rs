//! Configures a tenant's sync of users and groups from LDAP, and tracks its runs. A run that was
//! replaced or cancelled changes nothing more.

mod access;
mod change;
#[cfg(test)]
mod leaver_tests;
mod links;
mod lists;
#[cfg(test)]
mod password_tests;
mod passwords;
mod review;
#[cfg(test)]
mod tests;

use node_base::{Duration, Sha256, TenantId};
use raft_meta::query;
use raft_schema::caller::Scope;
use raft_schema::command::directory_sync::{CHANGES_MAX, DirectorySyncCommand, SyncFailure};
use raft_schema::outcome::{CommandOutput, Refusal};
use raft_schema::secret::SealedSecret;
use raft_schema::table::audit::Category;
use raft_schema::table::directory_sync::{
    ChangeList, Directories, Directory, DirectoryListPages, DirectorySettings, DirectoryStates,
    ListKind, ReadSummary, RefusedRelinks, SyncMode, SyncReport, SyncState,
};
use raft_schema::table::people::AdminRole;
use raft_schema::table::restore::Integration;
use raft_schema::{field, table};

use crate::rules::audit::{self, Draft};
use crate::rules::{Abort, Txn, authorize};

const SETTING_BYTES_MAX: usize = 2_048;
const CERTIFICATE_BYTES_MAX: usize = 32 << 10;
const INTERVAL_MINUTES_MAX: u64 = 7 * 24 * 60;
const ERROR_BYTES_MAX: usize = 600;

pub(crate) fn run(
    txn: &mut Txn<'_>,
    command: &DirectorySyncCommand,
) -> Result<CommandOutput, Abort> {
    match command {
        DirectorySyncCommand::Configure { settings, password } => {
            configure(txn, settings, password.as_ref())?;
        }
        DirectorySyncCommand::ConfigurePrivate { settings, password } => {
            txn.viewer()?.require_role(Scope::AdminAll, AdminRole::SuperAdmin)?;
            configure(txn, settings, password.as_ref())?;
            access::set_private(txn, true)?;
        }
        DirectorySyncCommand::SetDirectorySignIn { is_enabled } => {
            let (_, Some(_), _) = load_for_admin(txn)? else {
                return Err(field::rule("directory", "is not configured; connect one first").into());
            };
            access::set_sign_in(txn, *is_enabled)?;
        }
        DirectorySyncCommand::NotePasswordStamp { user, old_phc, stamp } => {
            passwords::note_password_stamp(txn, *user, old_phc, *stamp)?;
        }
        DirectorySyncCommand::RevokePreviousPassword { user, phc } => {
            passwords::revoke_previous_password(txn, *user, phc, "user.previous_password_used")?;
        }
        DirectorySyncCommand::BeginRecheck { user, id, pending } => {
            passwords::begin_recheck(txn, *user, *id, pending)?;
        }
        DirectorySyncCommand::EndRecheck { user, id, has_run } => {
            passwords::end_recheck(txn, *user, *id, *has_run)?;
        }
        DirectorySyncCommand::Remove {} => remove(txn)?,
        DirectorySyncCommand::Request { mode } => {
            load_for_admin(txn)?;
            match review::implied_list(txn)?.filter(|_| *mode == SyncMode::ConfirmRemovals) {
                Some(id) => confirm(txn, id, &[])?,
                None => request(txn, *mode, None)?,
            }
        }
        DirectorySyncCommand::ConfirmList { id, except } => confirm(txn, *id, except)?,
        DirectorySyncCommand::ForgetDirectory {} => {
            remove(txn)?;
            links::forget(txn)?;
        }
        DirectorySyncCommand::AddListPage { tenant, run, kind, id, page, changes } => {
            field::within("changes", changes.len() as u64, 1, CHANGES_MAX as u64)?;
            take_run(txn, *tenant, *run)?;
            let key = (*tenant, *kind as u8, *id, *page);
            table::put::<DirectoryListPages>(txn.tables, &key, changes)?;
        }
        DirectorySyncCommand::PublishList { tenant, run, kind, id, total } => {
            take_run(txn, *tenant, *run)?;
            let list = ChangeList { id: *id, total: *total, confirmed_except: None };
            lists::replace(txn, *tenant, *kind, (*total > 0).then_some(&list))?;
        }
        DirectorySyncCommand::Begin { tenant } => {
            return begin(txn, *tenant).map(CommandOutput::Lease);
        }
        DirectorySyncCommand::Apply { tenant, run, changes } => {
            field::within("changes", changes.len() as u64, 0, CHANGES_MAX as u64)?;
            let (settings, mut state, mut report) = take_run(txn, *tenant, *run)?;
            for change in changes {
                change::apply(txn, *tenant, &settings, change, &mut report)?;
            }
            state.running = Some(report);
            table::put::<DirectoryStates>(txn.tables, &(*tenant,), &state)?;
        }
        DirectorySyncCommand::Finish { tenant, run, result } => {
            finish(txn, *tenant, *run, result)?;
        }
    }
    Ok(CommandOutput::Done)
}

fn load_for_admin(txn: &Txn<'_>) -> Result<(TenantId, Option<Directory>, SyncState), Abort> {
    authorize::require_admin(txn)?;
    let (tenant, _) = txn.author()?;
    let view = query::directory_sync::find(txn.reader(), tenant)?;
    authorize::require_revision(txn, view.mark)?;
    Ok((tenant, view.row, view.state))
}

fn configure(
    txn: &mut Txn<'_>,
    settings: &DirectorySettings,
    password: Option<&SealedSecret>,
) -> Result<(), Abort> {
    let (tenant, old, mut state) = load_for_admin(txn)?;
    check(settings)?;
    state.is_password_rejected &= password.is_none();
    // Another server would learn a password that cannot be read back.
    let unchanged = old.as_ref().filter(|Directory { settings: old, .. }| {
        (&old.url, &old.ca_certificate, &old.bind_dn)
            == (&settings.url, &settings.ca_certificate, &settings.bind_dn)
    });
    let Some(password) = password.or(unchanged.map(|old| &old.password)) else {
        let rule = "is required for a new server, certificate or account";
        return Err(field::rule("password", rule).into());
    };
    if old.as_ref().is_some_and(|old| old.settings.url != settings.url) {
        access::set_private(txn, false)?;
    }
    let row = Directory { settings: settings.clone(), password: password.clone() };
    (state.requested, state.running) = (None, None);
    review::update(txn, tenant, |review| review.requester = None)?;
    state.next_at = (settings.interval_minutes > 0).then_some(txn.now);
    table::put::<Directories>(txn.tables, &(tenant,), &row)?;
    links::restore(txn, tenant)?;
    lists::end_confirmations(txn, tenant)?;
    table::put::<DirectoryStates>(txn.tables, &(tenant,), &state)?;
    let payload = audit::with_changes(txn, Vec::new(), old.as_ref(), Some(&row))?;
    let draft = Draft::info(Category::Admin, "directory.configured", tenant, payload);
    audit::record(txn, tenant, draft)
}

fn check(settings: &DirectorySettings) -> Result<(), Refusal> {
    for (name, text) in [
        ("url", Some(&settings.url)),
        ("bind_dn", Some(&settings.bind_dn)),
        ("base_dn", Some(&settings.base_dn)),
        ("user_base_dn", settings.user_base_dn.as_ref()),
        ("user_filter", settings.user_filter.as_ref()),
        ("group_base_dn", settings.group_base_dn.as_ref()),
        ("group_filter", settings.group_filter.as_ref()),
        ("email_attribute", settings.email_attribute.as_ref()),
    ] {
        text.map_or(Ok(()), |text| field::line(name, text, SETTING_BYTES_MAX))?;
    }
    if settings.ca_certificate.as_ref().is_some_and(|pem| pem.len() > CERTIFICATE_BYTES_MAX) {
        let rule = format!("must be at most {CERTIFICATE_BYTES_MAX} bytes long");
        return Err(field::rule("ca_certificate", &rule));
    }
    let minutes = settings.interval_minutes.into();
    field::within("sync_interval_minutes", minutes, 0, INTERVAL_MINUTES_MAX)
}

fn remove(txn: &mut Txn<'_>) -> Result<(), Abort> {
    let (tenant, Some(old), _) = load_for_admin(txn)? else { return Ok(()) };
    access::set_sign_in(txn, false)?;
    access::set_private(txn, false)?;
    links::set_aside(txn, tenant)?;
    for kind in [ListKind::Planned, ListKind::Removals, ListKind::Relinks] {
        lists::replace(txn, tenant, kind, None)?;
    }
    for key in table::some::<RefusedRelinks>(txn.reader(), &(tenant,), usize::MAX)? {
        table::delete::<RefusedRelinks>(txn.tables, &key)?;
    }
    review::clear(txn, tenant)?;
    table::delete::<DirectoryStates>(txn.tables, &(tenant,))?;
    table::delete::<Directories>(txn.tables, &(tenant,))?;
    let payload = audit::with_changes(txn, Vec::new(), Some(&old), None)?;
    let draft = Draft::warning(Category::Admin, "directory.removed", tenant, payload);
    audit::record(txn, tenant, draft)
}

fn confirm(txn: &mut Txn<'_>, id: Sha256, except: &[String]) -> Result<(), Abort> {
    let (tenant, _, _) = load_for_admin(txn)?;
    let mode = lists::confirm(txn, tenant, id, except)?;
    if mode == SyncMode::ConfirmRemovals {
        review::clear(txn, tenant)?;
    }
    request(txn, mode, Some(id))
}

fn request(txn: &mut Txn<'_>, mode: SyncMode, confirmed: Option<Sha256>) -> Result<(), Abort> {
    let (tenant, Some(_), mut state) = load_for_admin(txn)? else {
        return Err(field::rule("directory", "is not configured; connect one first").into());
    };
    if query::restore::is_paused(txn.reader(), Integration::Directory)? {
        return Err(field::rule("directory", &Integration::Directory.paused_message()).into());
    }
    if state.is_password_rejected {
        return Err(field::rule("password", "was rejected by the directory; enter it again").into());
    }
    if confirmed.is_some() {
        // An earlier sync would replace the confirmed list of changes without acting on it.
        state.running = None;
    } else if state.requested.is_some_and(|waiting| waiting != mode) {
        return Err(field::rule("mode", "differs from that of a sync that waits to start").into());
    }
    state.requested = Some(mode);
    let (_, user) = txn.author()?;
    review::update(txn, tenant, |review| review.requester = Some(user))?;
    table::put::<DirectoryStates>(txn.tables, &(tenant,), &state)?;
    let mut payload = vec![
        ("dry_run", (mode == SyncMode::DryRun).to_string()),
        ("confirm_removals", (mode == SyncMode::ConfirmRemovals).to_string()),
    ];
    payload.extend(confirmed.map(|id| ("list_id", id.to_string())));
    let draft = Draft::info(Category::Admin, "directory.sync_requested", tenant, payload);
    audit::record(txn, tenant, draft)
}

fn begin(txn: &mut Txn<'_>, tenant: TenantId) -> Result<u64, Abort> {
    let mut view = query::directory_sync::find(txn.reader(), tenant)?;
    let state = &mut view.state;
    if view.is_paused || !state.is_due(txn.now) {
        return Err(Refusal::LeaseLost.into());
    }
    let interrupted = state.running.as_ref().map(|report| report.mode);
    let mode = interrupted.or_else(|| state.requested.take()).unwrap_or_default();
    let (run, started_at) = (txn.index, txn.now);
    state.running = Some(SyncReport { run, mode, started_at, ..SyncReport::default() });
    table::put::<DirectoryStates>(txn.tables, &(tenant,), state)?;
    lists::replace(txn, tenant, ListKind::Planned, None)?;
    Ok(run)
}

/// Takes the report out of the state. Rejects a run that was replaced or cancelled.
fn take_run(
    txn: &Txn<'_>,
    tenant: TenantId,
    run: u64,
) -> Result<(DirectorySettings, SyncState, SyncReport), Abort> {
    let mut view = query::directory_sync::find(txn.reader(), tenant)?;
    let report = view.state.running.take().filter(|report| report.run == run);
    let (row, report) = view.row.zip(report).ok_or(Refusal::LeaseLost)?;
    Ok((row.settings, view.state, report))
}

fn finish(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    run: u64,
    result: &Result<ReadSummary, SyncFailure>,
) -> Result<(), Abort> {
    let (settings, mut state, mut report) = take_run(txn, tenant, run)?;
    match result {
        Ok(found) => report.found = *found,
        Err(SyncFailure { message, is_password_rejected }) => {
            report.error = Some(message[..message.floor_char_boundary(ERROR_BYTES_MAX)].to_owned());
            state.is_password_rejected = *is_password_rejected;
        }
    }
    lists::end_confirmations(txn, tenant)?;
    if let Some(planned) = query::directory_sync::list(txn.reader(), tenant, ListKind::Planned)? {
        report.changes = planned.total;
    }
    if report.mode != SyncMode::DryRun {
        let interval = Duration::from_secs(u64::from(settings.interval_minutes) * 60);
        state.next_at = state.next_at.map(|_| txn.now.after(interval));
        state.succeeded_at = result.is_ok().then_some(txn.now).or(state.succeeded_at);
        record_result(txn, tenant, &report)?;
    }
    review::note_end(txn, tenant, state.requested.is_some())?;
    state.last = Some(report);
    Ok(table::put::<DirectoryStates>(txn.tables, &(tenant,), &state)?)
}

fn record_result(txn: &mut Txn<'_>, tenant: TenantId, report: &SyncReport) -> Result<(), Abort> {
    let held = report.found.held_removals;
    let counts = vec![("changes", report.changes.to_string()), ("held_removals", held.to_string())];
    let draft = match &report.error {
        Some(error) => {
            let payload = vec![("error", error.clone())];
            Draft::warning(Category::Admin, "directory.sync_failed", tenant, payload)
        }
        None if held > 0 => {
            Draft::warning(Category::Admin, "directory.removals_held", tenant, counts)
        }
        None if report.changes == 0 => return Ok(()),
        None => Draft::info(Category::Admin, "directory.synced", tenant, counts),
    };
    audit::record(txn, tenant, draft)
}
