//! Quotas as the operator of the cluster sees them: by name, and across tenants.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use node_base::TenantId;
use raft_meta::query::quota;
use raft_meta::table::people::{Groups, Partners, Tenants, UserStatus, Users};
use raft_meta::table::quota::{DefaultUserQuotas, Quota, QuotaTarget, Quotas};
use raft_meta::table::share::Shares;
use raft_meta::{Reader, TableError, table};

use crate::call::Ops;
use crate::error::OpError;

/// The most quotas that a metrics scrape reads.
const COUNTED_MAX: usize = 100_000;

/// The kinds of target, by the names that metrics and the command line use.
const KINDS: [&str; 5] = ["partner", "tenant", "group", "user", "share"];

/// A target with its quota, if it has one, and its usage.
#[derive(Debug, Clone)]
pub struct QuotaReport {
    pub target: QuotaTarget,
    /// `partner`, `tenant`, `group`, `user` or `share`.
    pub kind: &'static str,
    pub id: String,
    /// For a user, the e-mail address.
    pub name: String,
    /// The id and name of its tenant; `None` for a partner.
    pub tenant: Option<(TenantId, String)>,
    pub quota: Option<Quota>,
    pub used_bytes: u64,
}

const fn kind(target: QuotaTarget) -> &'static str {
    KINDS[match target {
        QuotaTarget::Partner(_) => 0,
        QuotaTarget::Tenant(_) => 1,
        QuotaTarget::Group(..) => 2,
        QuotaTarget::User(..) => 3,
        QuotaTarget::Share(..) => 4,
    }]
}

/// Returns `None` if the target no longer exists.
fn report(tables: &dyn Reader, target: QuotaTarget) -> Result<Option<QuotaReport>, TableError> {
    let tenant_name = |id| Ok(table::get::<Tenants>(tables, &(id,))?.map(|row| row.name));
    let (tenant, id, name) = match target {
        QuotaTarget::Partner(id) => {
            (None, id.to_string(), table::get::<Partners>(tables, &(id,))?.map(|row| row.name))
        }
        QuotaTarget::Tenant(id) => (Some(id), id.to_string(), tenant_name(id)?),
        QuotaTarget::Group(of, id) => {
            (Some(of), id.to_string(), table::get::<Groups>(tables, &(of, id))?.map(|row| row.name))
        }
        QuotaTarget::User(of, id) => {
            let row = table::get::<Users>(tables, &(of, id))?;
            let row = row.filter(|row| row.status != UserStatus::Deleted);
            (Some(of), id.to_string(), row.map(|row| row.email))
        }
        QuotaTarget::Share(of, id) => {
            let row = table::get::<Shares>(tables, &(of, id))?.filter(|row| !row.purging);
            (Some(of), id.to_string(), row.map(|row| row.name))
        }
    };
    let Some(name) = name else { return Ok(None) };
    let named: Result<Option<String>, TableError> = tenant.map_or(Ok(None), tenant_name);
    Ok(Some(QuotaReport {
        target,
        kind: kind(target),
        id,
        name,
        tenant: tenant.zip(named?),
        quota: quota::effective(tables, target)?,
        used_bytes: quota::counted(tables, target)?.used_bytes,
    }))
}

/// All targets of a kind: partners and tenants cluster-wide, the others within the tenant.
fn targets(tables: &dyn Reader, kind: &str, of: TenantId) -> Result<Vec<QuotaTarget>, TableError> {
    let mut all = Vec::new();
    let mut add = |target| {
        all.push(target);
        ControlFlow::Continue(())
    };
    match kind {
        "partner" => {
            table::scan::<Partners>(tables, &(), &mut |(id,), _| add(QuotaTarget::Partner(id)))
        }
        "tenant" => {
            table::scan::<Tenants>(tables, &(), &mut |(id,), _| add(QuotaTarget::Tenant(id)))
        }
        "group" => {
            table::scan::<Groups>(tables, &(of,), &mut |(_, id), _| add(QuotaTarget::Group(of, id)))
        }
        "user" => {
            table::scan::<Users>(tables, &(of,), &mut |(_, id), _| add(QuotaTarget::User(of, id)))
        }
        "share" => {
            table::scan::<Shares>(tables, &(of,), &mut |(_, id), _| add(QuotaTarget::Share(of, id)))
        }
        _ => Ok(()),
    }?;
    Ok(all)
}

/// Returns up to `max` users who store something under their tenant's default quota.
fn under_default(tables: &dyn Reader, max: usize) -> Result<Vec<(QuotaTarget, Quota)>, TableError> {
    let mut found = Vec::new();
    for ((tenant,), _) in table::all::<DefaultUserQuotas>(tables, &())? {
        for target in targets(tables, "user", tenant)? {
            if found.len() >= max {
                return Ok(found);
            }
            if quota::counted(tables, target)?.used_bytes > 0 {
                let default = quota::effective(tables, target)?.filter(Quota::is_default);
                found.extend(default.map(|quota| (target, quota)));
            }
        }
    }
    Ok(found)
}

/// The operations of the operator's quota reports.
#[derive(Clone, Copy)]
pub struct QuotaOps<'a> {
    ops: &'a Ops,
}

impl Ops {
    pub fn quotas(&self) -> QuotaOps<'_> {
        QuotaOps { ops: self }
    }
}

impl QuotaOps<'_> {
    /// Returns every quota in the cluster, and each user who uses a default quota.
    ///
    /// # Errors
    /// If the cluster has no leader or the metadata cannot be read.
    pub async fn all_quotas(self) -> Result<Vec<QuotaReport>, OpError> {
        self.ops
            .read_linearizable(|tables| {
                let quotas = table::all::<Quotas>(tables, &())?.into_iter();
                let defaults = under_default(tables, usize::MAX)?.into_iter().map(|it| it.0);
                let all = quotas.map(|((target,), _)| target).chain(defaults);
                all.filter_map(|target| report(tables, target).transpose()).collect()
            })
            .await
    }

    /// Returns the targets of a kind that have this id or, ignoring case, this name. Several shares
    /// can have one name.
    ///
    /// # Errors
    /// If the cluster has no leader or the metadata cannot be read.
    pub async fn find_quota_targets(
        self,
        kind: String,
        tenant: TenantId,
        name: &str,
    ) -> Result<Vec<QuotaReport>, OpError> {
        let name = name.trim().to_lowercase();
        self.ops
            .read_linearizable(move |tables| {
                let matches = |found: &QuotaReport| {
                    found.id.eq_ignore_ascii_case(&name) || found.name.to_lowercase() == name
                };
                let mut found = Vec::new();
                for target in targets(tables, &kind, tenant)? {
                    found.extend(report(tables, target)?.filter(matches));
                }
                Ok(found)
            })
            .await
    }

    /// Counts quotas by the kind of their target and by state: `ok`, `warning` or `full`. An exempt
    /// quota is `ok`.
    ///
    /// # Errors
    /// If this node's metadata cannot be read.
    pub async fn quota_counts(
        self,
    ) -> Result<BTreeMap<(&'static str, &'static str), u64>, OpError> {
        self.ops
            .read_local(|tables| {
                let states = |kind| ["ok", "warning", "full"].map(|state| ((kind, state), 0));
                let mut counts: BTreeMap<_, u64> = KINDS.into_iter().flat_map(states).collect();
                let mut quotas = Vec::new();
                table::scan::<Quotas>(tables, &(), &mut |(target,), quota| {
                    quotas.push((target, quota));
                    if quotas.len() < COUNTED_MAX {
                        ControlFlow::Continue(())
                    } else {
                        ControlFlow::Break(())
                    }
                })?;
                let room = COUNTED_MAX.saturating_sub(quotas.len());
                quotas.extend(under_default(tables, room)?);
                for (target, quota) in quotas {
                    let used = u128::from(quota::counted(tables, target)?.used_bytes);
                    let reached = |percent: u8| {
                        used * 100 >= u128::from(quota.limit_bytes) * u128::from(percent)
                    };
                    let state = match quota.exempt {
                        false if reached(100) => "full",
                        false if quota.warning_thresholds.into_iter().any(reached) => "warning",
                        _ => "ok",
                    };
                    *counts.entry((kind(target), state)).or_default() += 1;
                }
                Ok(counts)
            })
            .await
    }
}
