//! Counts storage usage, enforces quotas, and applies the commands that set them.
//!
//! Usage is the logical size of all versions, trash and conflicts. It counts for the share, the
//! group that owns it, the item's owner, the tenant and the tenant's partner (reseller). A write
//! that would exceed any of their quotas is refused entirely.

#[cfg(test)]
mod tests;

use node_base::plant::{self, Bug};
use node_base::{ShareId, TenantId, UserId, feature, limits};
use raft_meta::access::Viewer;
use raft_meta::query::guest;
use raft_meta::query::quota::{effective, user_default};
use raft_meta::query::usage::{exceeded, level, partner_of, targets, usage_of};
use raft_schema::caller::Caller;
use raft_schema::command::QuotaCommand;
use raft_schema::outcome::{CommandOutput, Invalid, QuotaUsage, Refusal, ResourceKind};
use raft_schema::table::audit::{Category, Severity};
use raft_schema::table::cluster::Clusters;
use raft_schema::table::mail::MailContent;
use raft_schema::table::people::{Groups, Partners, Principal, Tenants, Users};
use raft_schema::table::quota::{DefaultUserQuotas, Quota, QuotaTarget, Quotas, Usage, Usages};
use raft_schema::table::share::Shares;
use raft_schema::table::upload::Reservation;
use raft_schema::tables::TableError;
use raft_schema::{field, table};

use super::audit::{self, Draft};
use super::{Abort, Txn, mail};
use crate::rules::authorize;

const GRACE_DAYS_MAX: u32 = 3_650;
const GRACE_PERCENT_MAX: u32 = 1_000;
const DEFAULT_BYTES_MAX: u64 = 1 << 60;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Delta {
    pub(crate) bytes: i64,
    pub(crate) files: i64,
    pub(crate) folders: i64,
    /// The part of the usage that is in old versions.
    pub(crate) version_bytes: i64,
}

impl Delta {
    fn of(usage: &Usage) -> Self {
        let count = |number: u64| i64::try_from(number).unwrap_or(i64::MAX);
        Self {
            bytes: count(usage.used_bytes),
            files: count(usage.file_count),
            folders: count(usage.folder_count),
            version_bytes: count(usage.version_bytes),
        }
    }

    fn plus(self, other: Self) -> Self {
        Self {
            bytes: self.bytes.saturating_add(other.bytes),
            files: self.files.saturating_add(other.files),
            folders: self.folders.saturating_add(other.folders),
            version_bytes: self.version_bytes.saturating_add(other.version_bytes),
        }
    }

    pub(crate) fn negated(self) -> Self {
        Self {
            bytes: self.bytes.saturating_neg(),
            files: self.files.saturating_neg(),
            folders: self.folders.saturating_neg(),
            version_bytes: self.version_bytes.saturating_neg(),
        }
    }
}

/// Adds `delta` to every target that it counts for. Refused if growth would exceed a quota.
pub(crate) fn charge(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    share: ShareId,
    owner: UserId,
    delta: Delta,
) -> Result<(), Abort> {
    charge_with_overdraft(txn, (tenant, share), owner, delta, 0)
}

/// Like [`charge`], but a quota that is not yet exceeded may be exceeded by `overdraft` bytes.
pub(crate) fn charge_with_overdraft(
    txn: &mut Txn<'_>,
    (tenant, share): (TenantId, ShareId),
    owner: UserId,
    delta: Delta,
    overdraft: u64,
) -> Result<(), Abort> {
    let mut changes = NetUsage { overdraft, ..NetUsage::default() };
    for target in targets(txn.reader(), tenant, share, owner)? {
        changes.add(target, delta);
    }
    changes.count(txn, tenant)
}

/// Like [`charge`], but no quota refuses it.
pub(crate) fn charge_unchecked(
    txn: &mut Txn<'_>,
    (tenant, share): (TenantId, ShareId),
    owner: UserId,
    delta: Delta,
) -> Result<(), Abort> {
    let mut targets = targets(txn.reader(), tenant, share, owner)?.into_iter();
    targets.try_for_each(|target| count_one(txn, tenant, target, delta, None))
}

/// Moves usage to another share or owner. Targets that both have in common do not change.
pub(crate) fn shift(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    from: (ShareId, UserId),
    to: (ShareId, UserId),
    delta: Delta,
) -> Result<(), Abort> {
    let mut changes = NetUsage::default();
    for target in targets(txn.reader(), tenant, from.0, from.1)? {
        changes.add(target, delta.negated());
    }
    for target in targets(txn.reader(), tenant, to.0, to.1)? {
        changes.add(target, delta);
    }
    changes.count(txn, tenant)
}

/// Moves usage from one user to another, even if that exceeds the other's quota.
pub(crate) fn reassign(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    (from, to): (UserId, UserId),
    delta: Delta,
) -> Result<(), Abort> {
    for (owner, delta) in [(from, delta.negated()), (to, delta)] {
        for user in guest::payers(txn.reader(), tenant, owner)? {
            count_one(txn, tenant, QuotaTarget::User(tenant, user), delta, None)?;
        }
    }
    Ok(())
}

/// Moves an external guest's usage to another sponsor (the user charged for it), even over quota.
pub(crate) fn change_sponsor(
    txn: &mut Txn<'_>,
    (tenant, guest): (TenantId, UserId),
    from: UserId,
    to: Option<UserId>,
) -> Result<(), Abort> {
    let delta = Delta::of(&usage_of(txn.reader(), QuotaTarget::User(tenant, guest))?);
    count_one(txn, tenant, QuotaTarget::User(tenant, from), delta.negated(), None)?;
    to.map_or(Ok(()), |to| count_one(txn, tenant, QuotaTarget::User(tenant, to), delta, None))
}

/// Moves a share's usage between owning groups, before or after the share's row changes.
pub(crate) fn change_share_owner(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    share: ShareId,
    from: Principal,
    to: Principal,
) -> Result<(), Abort> {
    let delta = Delta::of(&usage_of(txn.reader(), QuotaTarget::Share(tenant, share))?);
    let mut changes = NetUsage::default();
    for (owner, delta) in [(from, delta.negated()), (to, delta)] {
        if let Principal::Group(group) = owner {
            changes.add(QuotaTarget::Group(tenant, group), delta);
        }
    }
    changes.count(txn, tenant)
}

/// Checks that the last of these upload reservations fits in addition to the others.
pub(crate) fn would_fit(
    txn: &Txn<'_>,
    tenant: TenantId,
    promised: &[Reservation],
) -> Result<(), Abort> {
    let Some(Reservation { share, owner, .. }) = promised.last().copied() else { return Ok(()) };
    for target in targets(txn.reader(), tenant, share, owner)? {
        if let Some(quota) = effective(txn.reader(), target)? {
            let used = usage_of(txn.reader(), target)?.used_bytes;
            let counts = |other: &&Reservation| match target {
                QuotaTarget::Share(..) | QuotaTarget::Group(..) => other.share == share,
                QuotaTarget::User(..) => other.owner == owner,
                QuotaTarget::Tenant(_) | QuotaTarget::Partner(_) => true,
            };
            let sizes = promised.iter().filter(counts).map(|promised| promised.size);
            let bytes = sizes.fold(0, u64::saturating_add);
            check_limit(txn, &quota, target, (used, used.saturating_add(bytes)))?;
        }
    }
    Ok(())
}

/// Adds to the physical usage of a tenant and its partner.
pub(crate) fn count_stored(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    bytes: i64,
) -> Result<(), TableError> {
    if bytes == 0 {
        return Ok(());
    }
    // A tenant that is being imported or purged has no row, and counts for no partner.
    let partner = table::get_part::<Tenants, _>(txn.reader(), &(tenant,), |row| row.partner)?;
    for target in [QuotaTarget::Tenant(tenant)].into_iter().chain(partner.map(QuotaTarget::Partner))
    {
        let mut usage = usage_of(txn.reader(), target)?;
        usage.physical_bytes = usage.physical_bytes.saturating_add_signed(bytes);
        put_usage(txn, target, &usage)?;
    }
    Ok(())
}

/// Sets only the limit of a quota, or removes the quota. A new one is hard.
pub(crate) fn set_limit(
    txn: &mut Txn<'_>,
    target: QuotaTarget,
    limit_bytes: Option<u64>,
) -> Result<(), TableError> {
    let Some(limit_bytes) = limit_bytes else {
        return table::delete::<Quotas>(txn.tables, &(target,));
    };
    let mut quota = match table::get::<Quotas>(txn.reader(), &(target,))? {
        Some(quota) => Quota { limit_bytes, ..quota },
        None => Quota::hard(txn.new_id(), limit_bytes),
    };
    let used = usage_of(txn.reader(), target)?.used_bytes;
    quota.grace_started_at = quota.grace(used, txn.now);
    table::put::<Quotas>(txn.tables, &(target,), &quota)
}

/// Subtracts all of a tenant's usage from its partner's.
pub(crate) fn leave_partner(txn: &mut Txn<'_>, tenant: TenantId) -> Result<(), TableError> {
    let target = QuotaTarget::Partner(partner_of(txn.reader(), tenant)?);
    let all = usage_of(txn.reader(), target)?;
    let own = usage_of(txn.reader(), QuotaTarget::Tenant(tenant))?;
    let rest = Usage {
        used_bytes: all.used_bytes.saturating_sub(own.used_bytes),
        file_count: all.file_count.saturating_sub(own.file_count),
        folder_count: all.folder_count.saturating_sub(own.folder_count),
        version_bytes: all.version_bytes.saturating_sub(own.version_bytes),
        physical_bytes: all.physical_bytes.saturating_sub(own.physical_bytes),
    };
    if let Some(mut quota) = table::get::<Quotas>(txn.reader(), &(target,))? {
        quota.grace_started_at = quota.grace(rest.used_bytes, txn.now);
        table::put::<Quotas>(txn.tables, &(target,), &quota)?;
    }
    put_usage(txn, target, &rest)
}

pub(crate) fn forget(txn: &mut Txn<'_>, target: QuotaTarget) -> Result<(), TableError> {
    table::delete::<Quotas>(txn.tables, &(target,))?;
    table::delete::<Usages>(txn.tables, &(target,))
}

fn put_usage(txn: &mut Txn<'_>, target: QuotaTarget, usage: &Usage) -> Result<(), TableError> {
    if *usage == Usage::default() {
        table::delete::<Usages>(txn.tables, &(target,))
    } else {
        table::put::<Usages>(txn.tables, &(target,), usage)
    }
}

/// Nets the deltas of each target before its quota is checked.
#[derive(Default)]
struct NetUsage {
    deltas: Vec<(QuotaTarget, Delta)>,
    overdraft: u64,
}

impl NetUsage {
    fn add(&mut self, target: QuotaTarget, delta: Delta) {
        match self.deltas.iter_mut().find(|(known, _)| *known == target) {
            Some((_, sum)) => *sum = sum.plus(delta),
            None => self.deltas.push((target, delta)),
        }
    }

    fn count(self, txn: &mut Txn<'_>, tenant: TenantId) -> Result<(), Abort> {
        for (target, delta) in self.deltas {
            if delta != Delta::default() {
                count_one(txn, tenant, target, delta, Some(self.overdraft))?;
            }
        }
        Ok(())
    }
}

/// With `None` for `overdraft`, the limit is not enforced.
fn count_one(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    target: QuotaTarget,
    delta: Delta,
    overdraft: Option<u64>,
) -> Result<(), Abort> {
    let before = usage_of(txn.reader(), target)?;
    let after = Usage {
        used_bytes: before.used_bytes.saturating_add_signed(delta.bytes),
        file_count: before.file_count.saturating_add_signed(delta.files),
        folder_count: before.folder_count.saturating_add_signed(delta.folders),
        version_bytes: before.version_bytes.saturating_add_signed(delta.version_bytes),
        physical_bytes: before.physical_bytes,
    };
    if delta.bytes != 0
        && let Some(mut quota) = effective(txn.reader(), target)?
    {
        if delta.bytes > 0 {
            if let Some(overdraft) = overdraft {
                let counted = after.used_bytes.saturating_sub(overdraft).max(before.used_bytes);
                check_limit(txn, &quota, target, (before.used_bytes, counted))?;
            }
            warn(txn, tenant, target, &quota, (before.used_bytes, after.used_bytes))?;
        }
        let started = quota.grace(after.used_bytes, txn.now);
        if quota.grace_started_at != started {
            quota.grace_started_at = started;
            table::put::<Quotas>(txn.tables, &(target,), &quota)?;
        }
    }
    put_usage(txn, target, &after)?;
    Ok(())
}

fn check_limit(
    txn: &Txn<'_>,
    quota: &Quota,
    target: QuotaTarget,
    (used_bytes, after): (u64, u64),
) -> Result<(), Abort> {
    if quota.exempt || after <= quota.ceiling(txn.now) {
        return Ok(());
    }
    let filled = QuotaUsage { used_bytes, limit_bytes: quota.limit_bytes };
    let Caller::User(caller) = txn.caller else {
        return Err(Refusal::QuotaExceeded { level: level(target), filled: None }.into());
    };
    let viewer = Viewer::of(txn.reader(), txn.now, caller)?;
    Err(exceeded(txn.reader(), &viewer, target, filled)?.into())
}

/// Records an event for each threshold that this step reaches, and mails the highest one.
fn warn(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    target: QuotaTarget,
    quota: &Quota,
    (before, after): (u64, u64),
) -> Result<(), Abort> {
    let mut highest = None;
    for percent in quota.warning_thresholds {
        let at = u128::from(quota.limit_bytes) * u128::from(percent);
        let reached = |used: u64| u128::from(used) * 100 >= at;
        if percent > 0 && reached(after) && !reached(before) {
            let mut payload = vec![("threshold_percent", percent.to_string())];
            // The tenant reads this, and may not know how much its partner's other tenants use.
            if !matches!(target, QuotaTarget::Partner(_)) {
                payload.push(("used_bytes", after.to_string()));
                payload.push(("limit_bytes", quota.limit_bytes.to_string()));
            }
            let draft = Draft {
                category: Category::Admin,
                severity: Severity::Warning,
                action: "quota.threshold_reached",
                resource: Some(target_text(target)),
                payload,
            };
            audit::record(txn, tenant, draft)?;
            highest = highest.max(Some(percent));
        }
    }
    if let Some(percent) = highest.filter(|_| !quota.exempt) {
        mail::warn(txn, target, (percent, after, quota.limit_bytes), MailContent::QuotaWarning)?;
    }
    Ok(())
}

pub(crate) fn target_text(target: QuotaTarget) -> String {
    match target {
        QuotaTarget::Partner(partner) => partner.to_string(),
        QuotaTarget::Tenant(tenant) => tenant.to_string(),
        QuotaTarget::Group(_, group) => group.to_string(),
        QuotaTarget::User(_, user) => user.to_string(),
        QuotaTarget::Share(_, share) => share.to_string(),
    }
}

/// A partner sets its tenants' quotas, a super administrator a partner's, and a tenant all others.
pub(crate) fn run(txn: &mut Txn<'_>, command: &QuotaCommand) -> Result<CommandOutput, Abort> {
    match *command {
        QuotaCommand::Set {
            target,
            limit_bytes,
            limit_type,
            warning_thresholds,
            grace_period_days,
            grace_extra_percent,
        } => {
            let payload = vec![("limit_bytes", limit_bytes.to_string())];
            change(txn, target, "quota.set", payload, |txn| {
                let before = match table::get::<Quotas>(txn.reader(), &(target,))? {
                    Some(before) => {
                        authorize::require_row::<Quotas>(txn, &before)?;
                        before
                    }
                    None if txn.if_revision.is_some() => {
                        return Err(Refusal::PreconditionFailed.into());
                    }
                    None => Quota::hard(txn.new_id(), limit_bytes),
                };
                let quota = Quota {
                    limit_bytes,
                    limit_type,
                    warning_thresholds,
                    grace_period_days,
                    grace_extra_percent,
                    ..before
                };
                set(txn, target, quota)
            })
        }
        QuotaCommand::Remove { target } => {
            change(txn, target, "quota.removed", Vec::new(), |txn| {
                load_quota(txn, target)?;
                Ok(table::delete::<Quotas>(txn.tables, &(target,))?)
            })
        }
        QuotaCommand::SetExempt { target, exempt, ref reason } => {
            change(txn, target, "quota.exempt_set", vec![("exempt", exempt.to_string())], |txn| {
                let quota = load_quota(txn, target)?;
                set_exempt(txn, target, quota, exempt, reason.as_deref())
            })
        }
        QuotaCommand::SetUserDefault { tenant, limit_bytes } => {
            set_user_default(txn, tenant, limit_bytes)
        }
    }
}

/// Authorizes, makes and records a change to a target's quota.
fn change(
    txn: &mut Txn<'_>,
    target: QuotaTarget,
    action: &'static str,
    payload: Vec<(&'static str, String)>,
    edit: impl FnOnce(&mut Txn<'_>) -> Result<(), Abort>,
) -> Result<CommandOutput, Abort> {
    let tenant = match txn.caller {
        Caller::Node(_) => authorize_node(txn, target)?,
        _ => {
            authorize(txn, target)?;
            txn.author()?.0
        }
    };
    let old = table::get::<Quotas>(txn.reader(), &(target,))?;
    edit(txn)?;
    let new = table::get::<Quotas>(txn.reader(), &(target,))?;
    let payload = audit::with_changes(txn, payload, old.as_ref(), new.as_ref())?;
    let resource = Some(target_text(target));
    let draft =
        Draft { category: Category::Admin, severity: Severity::Info, action, resource, payload };
    audit::record(txn, tenant, draft)?;
    Ok(CommandOutput::Done)
}

fn set_user_default(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    limit_bytes: Option<u64>,
) -> Result<CommandOutput, Abort> {
    if matches!(txn.caller, Caller::Node(_)) {
        authorize_node(txn, QuotaTarget::Tenant(tenant))?;
    } else {
        authorize::require_admin(txn)?;
        if txn.author()?.0 != tenant {
            return Err(Refusal::NotFound(ResourceKind::Tenant).into());
        }
    }
    let old = user_default(txn.reader(), tenant)?;
    match limit_bytes {
        _ if old.is_some() && plant::on(Bug::KeepFirstDefaultQuota) => {}
        Some(bytes) => {
            field::within("user_limit_bytes", bytes, 0, DEFAULT_BYTES_MAX)?;
            table::put::<DefaultUserQuotas>(txn.tables, &(tenant,), &bytes)?;
        }
        None => table::delete::<DefaultUserQuotas>(txn.tables, &(tenant,))?,
    }
    let values = [("limit_bytes", limit_bytes), ("old_limit_bytes", old)].into_iter();
    let payload = values.filter_map(|(key, bytes)| Some((key, bytes?.to_string()))).collect();
    let draft = Draft::info(Category::Admin, "quota.default_set", tenant.to_string(), payload);
    audit::record(txn, tenant, draft)?;
    Ok(CommandOutput::Done)
}

fn load_quota(txn: &Txn<'_>, target: QuotaTarget) -> Result<Quota, Abort> {
    let quota = table::get::<Quotas>(txn.reader(), &(target,))?;
    let quota = quota.ok_or(Refusal::NotFound(ResourceKind::Quota))?;
    authorize::require_row::<Quotas>(txn, &quota)?;
    Ok(quota)
}

/// From feature level 2, a node may set any quota for its operator. Returns the tenant whose audit
/// log records the change: the target's, or the first tenant for a partner.
fn authorize_node(txn: &Txn<'_>, target: QuotaTarget) -> Result<TenantId, Abort> {
    if txn.level()? < feature::NODE_QUOTAS {
        return Err(Refusal::WrongCaller.into());
    }
    let tables = txn.reader();
    let (tenant, exists, noun) = match target {
        QuotaTarget::Partner(id) => {
            let first = table::get::<Clusters>(tables, &())?.and_then(|row| row.first_tenant);
            (first, table::has::<Partners>(tables, &(id,))?, ResourceKind::Partner)
        }
        QuotaTarget::Tenant(id) => {
            (Some(id), table::has::<Tenants>(tables, &(id,))?, ResourceKind::Tenant)
        }
        QuotaTarget::Group(of, id) => {
            (Some(of), table::has::<Groups>(tables, &(of, id))?, ResourceKind::Group)
        }
        QuotaTarget::User(of, id) => {
            (Some(of), table::has::<Users>(tables, &(of, id))?, ResourceKind::User)
        }
        QuotaTarget::Share(of, id) => {
            let row = table::get::<Shares>(tables, &(of, id))?;
            (Some(of), row.is_some_and(|share| !share.purging), ResourceKind::Share)
        }
    };
    Ok(tenant.filter(|_| exists).ok_or(Refusal::NotFound(noun))?)
}

pub(crate) fn authorize(txn: &Txn<'_>, target: QuotaTarget) -> Result<(), Abort> {
    let (tenant, _) = txn.author()?;
    let (exists, noun) = match target {
        QuotaTarget::Partner(partner) => {
            authorize::require_partner_admin(txn, None)?;
            (table::has::<Partners>(txn.reader(), &(partner,))?, ResourceKind::Partner)
        }
        QuotaTarget::Tenant(of) => {
            let row = table::get::<Tenants>(txn.reader(), &(of,))?;
            let row = row.ok_or(Refusal::NotFound(ResourceKind::Tenant))?;
            let administers = authorize::require_partner_admin(txn, Some(row.partner));
            // Do not reveal that another tenant exists.
            administers.map_err(|stop| match stop {
                Abort::Refused(_) if of != tenant => Refusal::NotFound(ResourceKind::Tenant).into(),
                stop => stop,
            })?;
            (true, ResourceKind::Tenant)
        }
        QuotaTarget::Group(of, group) => {
            authorize::require_admin(txn)?;
            (of == tenant && table::has::<Groups>(txn.reader(), &(of, group))?, ResourceKind::Group)
        }
        QuotaTarget::User(of, user) => {
            authorize::require_admin(txn)?;
            (of == tenant && table::has::<Users>(txn.reader(), &(of, user))?, ResourceKind::User)
        }
        QuotaTarget::Share(of, share) => {
            authorize::require_admin(txn)?;
            let row = table::get::<Shares>(txn.reader(), &(of, share))?;
            (of == tenant && row.is_some_and(|share| !share.purging), ResourceKind::Share)
        }
    };
    if exists { Ok(()) } else { Err(Refusal::NotFound(noun).into()) }
}

fn set(txn: &mut Txn<'_>, target: QuotaTarget, mut quota: Quota) -> Result<(), Abort> {
    for (at, percent) in ["1", "2", "3"].into_iter().zip(quota.warning_thresholds) {
        let field = format!("warning_threshold_{at}");
        check_range(&field, u32::from(percent), (1, 100))?;
    }
    check_range("grace_period_days", quota.grace_period_days, (0, GRACE_DAYS_MAX))?;
    check_range("grace_extra_percent", quota.grace_extra_percent, (0, GRACE_PERCENT_MAX))?;
    let used = usage_of(txn.reader(), target)?.used_bytes;
    quota.grace_started_at = quota.grace(used, txn.now);
    table::put::<Quotas>(txn.tables, &(target,), &quota)?;
    Ok(())
}

fn set_exempt(
    txn: &mut Txn<'_>,
    target: QuotaTarget,
    quota: Quota,
    exempt: bool,
    reason: Option<&str>,
) -> Result<(), Abort> {
    let max = limits::DESCRIPTION_MAX as u64;
    if reason.is_some_and(|reason| reason.len() as u64 > max) {
        return Err(Refusal::invalid("exempt_reason", Invalid::TooLong { max }).into());
    }
    let exempt_reason = reason.filter(|_| exempt).map(str::to_owned);
    let quota = Quota { exempt, exempt_reason, ..quota };
    table::put::<Quotas>(txn.tables, &(target,), &quota)?;
    Ok(())
}

fn check_range(field: &str, value: u32, (min, max): (u32, u32)) -> Result<(), Refusal> {
    if (min..=max).contains(&value) {
        return Ok(());
    }
    let reason = Invalid::OutOfRange { min: u64::from(min), max: u64::from(max) };
    Err(Refusal::invalid(field, reason))
}
