//! Schedules and cancels the deletion of a tenant, which is suspended for a grace period and then
//! purged. Legal holds, retention policies and the loss of the last super administrator block it.

mod purge;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use node_base::{Duration, PartnerId, TenantId, Timestamp, feature};
use raft_meta::query;
use raft_meta::query::compliance::coverage::Coverage;
use raft_schema::caller::Caller;
use raft_schema::command::deletion::{DeletionCommand, GRACE_DAYS_DEFAULT, GRACE_DAYS_MAX};
use raft_schema::command::{Command, TenantRule};
use raft_schema::outcome::{CommandOutput, Refusal, ResourceKind};
use raft_schema::table::audit::Category;
use raft_schema::table::compliance::{ComplianceRefusal, LegalHolds};
use raft_schema::table::deletion::{
    DeletionPhase, DeletionRefusal, DeletionRequest, TenantDeletion, TenantDeletions,
};
use raft_schema::table::item::{ItemId, Items};
use raft_schema::table::job::RawKey;
use raft_schema::table::people::{AccountStatus, AdminRole, Partners, Tenants, UserStatus, Users};
use raft_schema::tables::{Reader, TableError, Writer};
use raft_schema::{field, hidden, table};

use super::audit::{self, Draft, Payload};
use super::compliance::guard;
use super::people::tenant;
use super::{Abort, Txn, job};
use crate::rules::authorize;

/// Items that a request checks for retention. The job checks all of them before it purges.
pub(super) const CHECKED_AT_REQUEST: usize = 20_000;
const DAY: Duration = Duration::from_secs(24 * 3_600);

impl From<DeletionRefusal> for Abort {
    fn from(refusal: DeletionRefusal) -> Self {
        Self::Refused(Refusal::Deletion(refusal))
    }
}

pub(super) fn run(txn: &mut Txn<'_>, command: &DeletionCommand) -> Result<CommandOutput, Abort> {
    match command {
        DeletionCommand::Request { tenant, name, grace_days } => {
            request(txn, *tenant, name, *grace_days)?;
        }
        DeletionCommand::Cancel { tenant } => cancel(txn, *tenant)?,
        DeletionCommand::Advance { lease, tenant, rows } => {
            return job::with_lease(txn, *lease, |txn, job| {
                job.progress.done += purge::advance(txn, *tenant, (*rows).max(1) as usize)?;
                job::note_success(job);
                Ok(())
            });
        }
        DeletionCommand::Abandon { tenant, generations } => {
            purge::abandon(txn, *tenant, generations)?;
        }
        DeletionCommand::ReportDrives { tenant, pass, found_shards } => {
            purge::report(txn, *tenant, *pass, *found_shards)?;
        }
    }
    Ok(CommandOutput::Done)
}

/// Whether the tenant no longer exists. None is deleted below feature level 3.
pub(super) fn is_gone(txn: &Txn<'_>, tenant: TenantId) -> Result<bool, TableError> {
    Ok(!table::has::<Tenants>(txn.reader(), &(tenant,))?
        && txn.level()? >= feature::TENANT_DELETION)
}

/// Rejects a node's late command for a deleted tenant.
pub(super) fn require_tenant(txn: &Txn<'_>, command: &Command) -> Result<(), Abort> {
    if let TenantRule::Required(Some(tenant)) = command.spec().tenant
        && is_gone(txn, tenant)?
    {
        return Err(Refusal::NotFound(ResourceKind::Tenant).into());
    }
    Ok(())
}

fn new_deletion(name: &str, partner: PartnerId, now: Timestamp) -> TenantDeletion {
    TenantDeletion {
        name: name.to_owned(),
        partner,
        request: None,
        requested_at: now,
        purge_at: now,
        phase: DeletionPhase::Scheduled(None),
        deleted_rows: 0,
        deleted_chunks: 0,
    }
}

/// Purges the rows and chunks of a tenant that has no [`Tenants`] row, as after a failed import.
pub(crate) fn start_purge(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    name: &str,
    partner: PartnerId,
) -> Result<(), TableError> {
    if table::has::<Tenants>(txn.reader(), &(tenant,))? {
        return Ok(());
    }
    let phase = DeletionPhase::Rows(RawKey::default());
    let row = TenantDeletion { phase, ..new_deletion(name, partner, txn.now) };
    table::put::<TenantDeletions>(txn.tables, &(tenant,), &row)?;
    hidden::hide(txn.tables, tenant)
}

/// Gives scheduled deletions a new grace period. The metadata of a restored or recovered cluster
/// may predate a cancellation, or be restored to get the tenant back.
pub(crate) fn restart_grace(tables: &mut dyn Writer, now: Timestamp) -> Result<(), TableError> {
    for (tenant, mut row) in query::deletion::all(tables)? {
        if row.phase.is_cancellable() {
            row.purge_at = row.purge_at.max(now.after(DAY * GRACE_DAYS_DEFAULT));
            row.phase = DeletionPhase::Scheduled(None);
            table::put::<TenantDeletions>(tables, &(tenant,), &row)?;
        }
    }
    Ok(())
}

/// Returns the tenant's deletion, or a new one, if the caller may still change it.
fn load(txn: &Txn<'_>, tenant: TenantId) -> Result<TenantDeletion, Abort> {
    if let Caller::User(caller) = txn.caller {
        let own = table::get_part::<Tenants, _>(txn.reader(), &(caller.tenant,), |it| it.partner)?;
        authorize::require_partner_admin(txn, own)?;
    }
    let new = table::get::<Tenants>(txn.reader(), &(tenant,))?
        .map(|row| new_deletion(&row.name, row.partner, txn.now));
    let row = table::get::<TenantDeletions>(txn.reader(), &(tenant,))?.or(new);
    let row = row.ok_or(Refusal::NotFound(ResourceKind::Tenant))?;
    if txn.user().is_ok() {
        authorize::require_partner_admin(txn, Some(row.partner)).map_err(|stop| match stop {
            Abort::Refused(_) => Refusal::NotFound(ResourceKind::Tenant).into(),
            stop => stop,
        })?;
    }
    if row.phase.is_cancellable() { Ok(row) } else { Err(DeletionRefusal::Purging.into()) }
}

fn request(txn: &mut Txn<'_>, tenant: TenantId, name: &str, grace_days: u32) -> Result<(), Abort> {
    let mut row = load(txn, tenant)?;
    let from = txn.user().ok().map(|caller| caller.tenant);
    if from == Some(tenant) {
        return Err(DeletionRefusal::OwnTenant.into());
    }
    if name != row.name {
        return Err(field::rule("confirm_name", "must be the tenant's exact name").into());
    }
    field::within("grace_days", grace_days.into(), 0, GRACE_DAYS_MAX.into())?;
    if from.is_some() && grace_days < GRACE_DAYS_DEFAULT {
        authorize::require_partner_admin(txn, None)?;
    }
    tenant::require_no_lockout(txn, Some(AccountStatus::Suspended), |id, _| id == tenant)?;
    check_tenant(txn, tenant)?;
    check_retention(txn, tenant, None, CHECKED_AT_REQUEST)?;
    let account_status = replace_standing(txn, tenant, AccountStatus::Suspended)?;
    row.request.get_or_insert(DeletionRequest { from, account_status });
    (row.purge_at, row.phase) = (txn.now.after(DAY * grace_days), DeletionPhase::Scheduled(None));
    table::put::<TenantDeletions>(txn.tables, &(tenant,), &row)?;
    let payload = vec![("purge_at", row.purge_at.to_string())];
    record(txn, (tenant, &row), "tenant.deletion_requested", payload)
}

fn cancel(txn: &mut Txn<'_>, tenant: TenantId) -> Result<(), Abort> {
    let row = load(txn, tenant)?;
    let Some(request) = row.request else { return Ok(()) };
    replace_standing(txn, tenant, request.account_status)?;
    table::delete::<TenantDeletions>(txn.tables, &(tenant,))?;
    record(txn, (tenant, &row), "tenant.deletion_cancelled", Vec::new())
}

fn replace_standing(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    new: AccountStatus,
) -> Result<AccountStatus, Abort> {
    let row = table::get::<Tenants>(txn.reader(), &(tenant,))?;
    let mut row = row.ok_or(Refusal::NotFound(ResourceKind::Tenant))?;
    let old = std::mem::replace(&mut row.account_status, new);
    table::put::<Tenants>(txn.tables, &(tenant,), &row)?;
    super::belonging::source::on_tenant_status_change(txn, |id, _| id == tenant)?;
    Ok(old)
}

/// Checks for legal holds, and that the cluster stays administrable. If the tenant is the first
/// one or has a super administrator, returns the tenant that succeeds it in that role.
fn check_tenant(txn: &Txn<'_>, tenant: TenantId) -> Result<Option<TenantId>, Abort> {
    let tables = txn.reader();
    if table::all::<LegalHolds>(tables, &(tenant,))?.iter().any(|(_, it)| it.released.is_none()) {
        return Err(DeletionRefusal::LegalHold.into());
    }
    if query::directory::first_tenant(tables)? != Some(tenant) && !has_super_admin(tables, tenant)?
    {
        return Ok(None);
    }
    for ((other,), row) in table::all::<Tenants>(tables, &())? {
        let partner =
            table::get_part::<Partners, _>(tables, &(row.partner,), |it| it.account_status)?;
        let is_active =
            row.account_status == AccountStatus::Active && partner == Some(AccountStatus::Active);
        if other != tenant && is_active && has_super_admin(tables, other)? {
            return Ok(Some(other));
        }
    }
    Err(DeletionRefusal::LastAdministrator.into())
}

fn has_super_admin(tables: &dyn Reader, tenant: TenantId) -> Result<bool, TableError> {
    let mut found = false;
    table::scan::<Users>(tables, &(tenant,), &mut |_, user| {
        found = user.admin_role == Some(AdminRole::SuperAdmin) && user.status == UserStatus::Active;
        if found { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    })?;
    Ok(found)
}

/// Checks `limit` items for an unexpired retention minimum, and returns the next item.
fn check_retention(
    txn: &Txn<'_>,
    tenant: TenantId,
    from: Option<ItemId>,
    limit: usize,
) -> Result<Option<ItemId>, Abort> {
    let Some(mut coverage) = Coverage::of(txn.reader(), tenant)? else { return Ok(None) };
    let start = from.map(|id| (tenant, id));
    let items =
        table::range::read::<Items>(txn.reader(), &(tenant,), start.as_ref(), false, limit + 1)?;
    let mut latest = None;
    for ((_, id), item) in items.iter().take(limit) {
        match guard::file_protection(txn, &mut coverage, *id, item)? {
            Some(Refusal::Compliance(ComplianceRefusal::Retention { until })) => {
                latest = latest.max(Some(until));
            }
            Some(_) => return Err(DeletionRefusal::LegalHold.into()),
            None => {}
        }
    }
    match latest {
        Some(until) => Err(DeletionRefusal::Retention { until }.into()),
        None => Ok(items.get(limit).map(|(key, _)| key.1)),
    }
}

/// Records an event for the tenant while it exists, for the requester's, and for the first tenant.
fn record(
    txn: &mut Txn<'_>,
    (tenant, row): (TenantId, &TenantDeletion),
    action: &'static str,
    mut payload: Payload,
) -> Result<(), Abort> {
    let Some(request) = row.request else { return Ok(()) };
    payload.push(("name", row.name.clone()));
    let logs = [Some(tenant), request.from, query::directory::first_tenant(txn.reader())?];
    for log in logs.into_iter().flatten().collect::<BTreeSet<_>>() {
        if !is_gone(txn, log)? {
            let draft = Draft::warning(Category::Admin, action, tenant, payload.clone());
            audit::record(txn, log, draft)?;
        }
    }
    Ok(())
}
