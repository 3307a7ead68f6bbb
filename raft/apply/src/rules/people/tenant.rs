//! Creates, updates and suspends tenants, and partners (resellers that manage tenants). Names are
//! unique regardless of case, and administrators cannot suspend themselves or a higher role.

use node_base::{PartnerId, TenantId, feature, limits};
use raft_schema::caller::Caller;
use raft_schema::command::TenantSettingsChange;
use raft_schema::outcome::{CommandOutput, Refusal, ResourceKind};
use raft_schema::table::audit::Category;
use raft_schema::table::deletion::{DeletionRefusal, TenantDeletions};
use raft_schema::table::people::{
    AccountStatus, Partner, Partners, Tenant, TenantSettings, Tenants, Users,
};
use raft_schema::{field, table};

use crate::rules::audit::{self, Draft};
use crate::rules::{Abort, Txn, authorize, belonging};

const RETENTION_DAYS_MAX: u64 = 36_500;
const BYTES_MAX: u64 = 1 << 60;

pub(crate) struct NewTenant<'a> {
    pub(crate) name: &'a str,
    pub(crate) display_name: &'a str,
}

pub(super) fn create_partner(
    txn: &mut Txn<'_>,
    name: &str,
    display_name: &str,
) -> Result<CommandOutput, Abort> {
    if matches!(txn.caller, Caller::User(_)) {
        authorize::require_partner_admin(txn, None)?;
    }
    let partner = add_partner(txn, name, display_name)?;
    record(txn, "partner.created", partner, vec![("name", name.to_owned())])?;
    Ok(CommandOutput::Partner(partner))
}

/// Refuses a suspension that covers the caller, or a user with a higher role.
pub(crate) fn require_no_lockout(
    txn: &Txn<'_>,
    account_status: Option<AccountStatus>,
    covers: impl Fn(TenantId, &Tenant) -> bool,
) -> Result<(), Abort> {
    if account_status != Some(AccountStatus::Suspended)
        || txn.user().is_err()
        || txn.level()? < feature::LOCKOUT_CHECK
    {
        return Ok(());
    }
    let viewer = txn.viewer()?;
    let tenants = table::all::<Tenants>(txn.reader(), &())?;
    for ((tenant,), _) in tenants.into_iter().filter(|((id,), row)| covers(*id, row)) {
        if tenant == viewer.tenant() {
            let rule = "you cannot suspend the tenant or partner of your own account";
            return Err(field::rule("status", rule).into());
        }
        let users = table::all::<Users>(txn.reader(), &(tenant,))?;
        if users.iter().any(|(_, user)| user.admin_role > viewer.admin_role()) {
            return Err(Refusal::RoleMissing.into());
        }
    }
    Ok(())
}

/// Does not authorize the caller.
pub(crate) fn add_partner(
    txn: &mut Txn<'_>,
    name: &str,
    display_name: &str,
) -> Result<PartnerId, Abort> {
    field::display_name("name", name)?;
    field::display_name("display_name", display_name)?;
    let partners = table::all::<Partners>(txn.reader(), &())?;
    if partners.iter().any(|(_, other)| field::folded(&other.name) == field::folded(name)) {
        return Err(Refusal::NameConflict { item: None }.into());
    }
    let partner = txn.new_id();
    let row = Partner {
        name: name.to_owned(),
        display_name: display_name.to_owned(),
        account_status: AccountStatus::Active,
        created_at: txn.now,
    };
    table::put::<Partners>(txn.tables, &(partner,), &row)?;
    Ok(partner)
}

pub(super) fn update_partner(
    txn: &mut Txn<'_>,
    partner: PartnerId,
    display_name: Option<&str>,
    account_status: Option<AccountStatus>,
) -> Result<CommandOutput, Abort> {
    if matches!(txn.caller, Caller::User(_)) {
        authorize::require_partner_admin(txn, None)?;
    }
    require_no_lockout(txn, account_status, |_, row| row.partner == partner)?;
    let row = table::get::<Partners>(txn.reader(), &(partner,))?;
    let mut row = row.ok_or(Refusal::NotFound(ResourceKind::Partner))?;
    authorize::require_row::<Partners>(txn, &row)?;
    let old = row.clone();
    if let Some(display_name) = display_name {
        field::display_name("display_name", display_name)?;
        display_name.clone_into(&mut row.display_name);
    }
    row.account_status = account_status.unwrap_or(row.account_status);
    table::put::<Partners>(txn.tables, &(partner,), &row)?;
    if account_status.is_some() {
        belonging::source::on_tenant_status_change(txn, |_, it| it.partner == partner)?;
    }
    let payload = audit::with_changes(txn, status_payload(account_status), Some(&old), Some(&row))?;
    record(txn, "partner.updated", partner, payload)?;
    Ok(CommandOutput::Partner(partner))
}

pub(super) fn create_tenant(
    txn: &mut Txn<'_>,
    partner: PartnerId,
    names: &NewTenant<'_>,
) -> Result<CommandOutput, Abort> {
    if matches!(txn.caller, Caller::User(_)) {
        authorize::require_partner_admin(txn, Some(partner))?;
    }
    if !table::has::<Partners>(txn.reader(), &(partner,))? {
        return Err(Refusal::NotFound(ResourceKind::Partner).into());
    }
    let tenant = add_tenant(txn, partner, names)?;
    record(txn, "tenant.created", tenant, vec![("name", names.name.to_owned())])?;
    Ok(CommandOutput::Tenant(tenant))
}

/// Does not authorize the caller.
pub(crate) fn add_tenant(
    txn: &mut Txn<'_>,
    partner: PartnerId,
    names: &NewTenant<'_>,
) -> Result<TenantId, Abort> {
    field::display_name("name", names.name)?;
    field::display_name("display_name", names.display_name)?;
    let tenants = table::all::<Tenants>(txn.reader(), &())?;
    if tenants.iter().any(|(_, other)| field::folded(&other.name) == field::folded(names.name)) {
        return Err(Refusal::NameConflict { item: None }.into());
    }
    let tenant = txn.new_id();
    let row = Tenant {
        partner,
        name: names.name.to_owned(),
        display_name: names.display_name.to_owned(),
        account_status: AccountStatus::Active,
        created_at: txn.now,
        settings: TenantSettings::default(),
    };
    table::put::<Tenants>(txn.tables, &(tenant,), &row)?;
    Ok(tenant)
}

/// A tenant's administrators may change its name and settings, but only its partner its status.
pub(super) fn update_tenant(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    display_name: Option<&str>,
    account_status: Option<AccountStatus>,
    settings: Option<&TenantSettingsChange>,
) -> Result<CommandOutput, Abort> {
    let row = table::get::<Tenants>(txn.reader(), &(tenant,))?;
    let mut row = row.ok_or(Refusal::NotFound(ResourceKind::Tenant))?;
    if let Caller::User(caller) = txn.caller {
        if account_status.is_some() || caller.tenant != tenant {
            let hidden = |_| Refusal::NotFound(ResourceKind::Tenant);
            authorize::require_partner_admin(txn, Some(row.partner)).map_err(
                |stop| match stop {
                    Abort::Refused(refusal) if caller.tenant != tenant => hidden(refusal).into(),
                    stop => stop,
                },
            )?;
        } else {
            authorize::require_admin(txn)?;
        }
    }
    require_no_lockout(txn, account_status, |id, _| id == tenant)?;
    authorize::require_row::<Tenants>(txn, &row)?;
    if account_status == Some(AccountStatus::Active)
        && table::has::<TenantDeletions>(txn.reader(), &(tenant,))?
    {
        return Err(DeletionRefusal::Scheduled.into());
    }
    let old = row.clone();
    if let Some(display_name) = display_name {
        field::display_name("display_name", display_name)?;
        display_name.clone_into(&mut row.display_name);
    }
    if let Some(change) = settings {
        row.settings = change.of(&row.settings);
        check_settings(&row.settings)?;
    }
    row.account_status = account_status.unwrap_or(row.account_status);
    table::put::<Tenants>(txn.tables, &(tenant,), &row)?;
    if account_status.is_some() {
        belonging::source::on_tenant_status_change(txn, |id, _| id == tenant)?;
    }
    let payload = audit::with_changes(txn, status_payload(account_status), Some(&old), Some(&row))?;
    record_in(txn, tenant, "tenant.updated", tenant, payload)?;
    Ok(CommandOutput::Tenant(tenant))
}

pub(crate) fn check_settings(settings: &TenantSettings) -> Result<(), Refusal> {
    field::within("max_file_size_bytes", settings.max_file_size_bytes, 1, BYTES_MAX)?;
    if let Some(bytes) = settings.default_share_quota_bytes {
        field::within("default_share_quota_bytes", bytes, 0, BYTES_MAX)?;
    }
    for (name, days) in [
        ("trash_retention_days", settings.trash_retention_days),
        ("version_retention_days", settings.version_retention_days),
    ] {
        field::within(name, u64::from(days), 0, RETENTION_DAYS_MAX)?;
    }
    match settings.max_versions {
        Some(count) => {
            field::within("max_versions", u64::from(count), 1, u64::from(limits::VERSIONS_MAX))
        }
        None => Ok(()),
    }
}

fn status_payload(account_status: Option<AccountStatus>) -> Vec<(&'static str, String)> {
    let text = account_status.map(|account_status| match account_status {
        AccountStatus::Active => "active",
        AccountStatus::Suspended => "suspended",
    });
    text.map(|text| ("status", text.to_owned())).into_iter().collect()
}

/// Audits in the caller's tenant. A node has no tenant, so its commands leave no event.
fn record(
    txn: &mut Txn<'_>,
    action: &'static str,
    resource: impl ToString,
    payload: Vec<(&'static str, String)>,
) -> Result<(), Abort> {
    match txn.caller {
        Caller::User(caller) => record_in(txn, caller.tenant, action, resource, payload),
        Caller::Node(_) | Caller::Link(_) | Caller::System(_) => Ok(()),
    }
}

fn record_in(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    action: &'static str,
    resource: impl ToString,
    payload: Vec<(&'static str, String)>,
) -> Result<(), Abort> {
    audit::record(txn, tenant, Draft::info(Category::Admin, action, resource, payload))
}
