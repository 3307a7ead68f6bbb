//! `scaidrived quota`: shows, sets and removes storage limits. A *partner* is a reseller that
//! manages tenants, and a *share* is a top-level folder tree.

use api_types::Patch;
use api_types::v1::quotas::{LimitType, PutQuota, QuotaDefaults};
use clap::{Args, Subcommand, ValueEnum};
use hyper::Method;
use node_assembly::socket::{QuotaLine, QuotaList, QuotaSelector, endpoints};
use serde::Serialize;
use serde_json::Value;

use crate::directory::TenantFlag;
use crate::failure::{Exit, Failure};
use crate::input::bytes;
use crate::output::{self, json_name, note, print_json, print_line, print_lines, table};
use crate::socket::AdminClient;

/// What a quota applies to.
#[derive(Debug, Clone, Copy, ValueEnum, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Kind {
    Partner,
    Tenant,
    Group,
    User,
    Share,
}

#[derive(Debug, Args)]
pub(crate) struct Target {
    /// What the quota applies to
    #[arg(ignore_case = true)]
    kind: Kind,
    /// Its name or id; for a user, the e-mail address or id
    name: String,
    #[command(flatten)]
    within: TenantFlag,
}

#[derive(Debug, Subcommand)]
pub(crate) enum QuotaCommand {
    /// List quotas, or show the usage and quota of one partner, tenant, group, user or share
    #[command(after_help = "Examples:\n  scaidrived quota show\n  \
                            scaidrived quota show user bob@example.com")]
    Show {
        /// List only quotas of this kind
        #[arg(ignore_case = true)]
        kind: Option<Kind>,
        /// Show only this one, even if it has no quota
        name: Option<String>,
        /// The tenant, by name or id [default: all tenants in a list, otherwise the first]
        #[arg(long, value_name = "TENANT")]
        tenant: Option<String>,
        #[command(flatten)]
        admin: AdminClient,
    },
    /// Set a quota. Old versions and the trash count toward it
    #[command(after_help = "Examples:\n  scaidrived quota set tenant blue 2TiB\n  \
                            scaidrived quota set user bob@example.com 10GiB --tenant blue")]
    Set {
        #[command(flatten)]
        target: Target,
        /// The limit, such as 500MiB, 10GiB or 1.5TiB
        #[arg(value_parser = bytes)]
        size: u64,
        /// Allow writes beyond the limit for a grace period (by default 10% more for 7 days)
        #[arg(long, conflicts_with = "hard")]
        soft: bool,
        /// Reject writes beyond the limit (the default for a new quota)
        #[arg(long)]
        hard: bool,
        #[command(flatten)]
        admin: AdminClient,
    },
    /// Show or set the quota of every user who has none of their own
    #[command(after_help = "Example:\n  scaidrived quota default 50GiB")]
    Default {
        /// The limit on all that a user owns, such as 50GiB
        #[arg(value_parser = bytes)]
        size: Option<u64>,
        /// Remove the default
        #[arg(long, conflicts_with = "size")]
        remove: bool,
        #[command(flatten)]
        within: TenantFlag,
        #[command(flatten)]
        admin: AdminClient,
    },
    /// Remove a quota
    #[command(after_help = "Example:\n  scaidrived quota remove share Team")]
    Remove {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        admin: AdminClient,
    },
}

impl Target {
    fn find(&self, admin: &AdminClient) -> Result<QuotaLine, Failure> {
        let selector = QuotaSelector {
            kind: Some(json_name(&self.kind)),
            name: Some(self.name.clone()),
            tenant: self.within.tenant.clone(),
        };
        let found = admin.call(endpoints::SHOW_QUOTAS, &selector)?.quotas.pop();
        found.ok_or_else(|| Failure::new(Exit::NotFound, format!("{} does not exist", self.name)))
    }

    /// Sets the quota, or removes it for `None`. Returns the target as it is afterwards.
    fn change(&self, admin: &AdminClient, put: Option<PutQuota>) -> Result<QuotaLine, Failure> {
        let QuotaLine { kind, id, name, limit_bytes, is_default, .. } = self.find(admin)?;
        if put.is_none() && (limit_bytes.is_none() || is_default) {
            let message = format!("The {kind} {name} has no quota to remove.");
            return Err(Failure::new(Exit::NotFound, message));
        }
        let method = if put.is_some() { Method::PUT } else { Method::DELETE };
        let admin = admin.in_tenant(self.within.tenant.as_deref())?;
        admin.send::<Value>(method, &format!("/quotas/{kind}s/{id}"), &put)?;
        self.find(&admin)
    }
}

pub(crate) fn run(command: &QuotaCommand) -> Result<(), Failure> {
    match command {
        QuotaCommand::Show { kind, name, tenant, admin } => {
            let request = QuotaSelector {
                kind: kind.as_ref().map(json_name),
                name: name.clone(),
                tenant: tenant.clone(),
            };
            let QuotaList { quotas } = admin.call(endpoints::SHOW_QUOTAS, &request)?;
            if admin.json {
                return print_json(&quotas);
            }
            if quotas.is_empty() {
                note(
                    "No quotas are in use. See `scaidrived quota set --help` and `quota default`.",
                );
                return Ok(());
            }
            let headings = ["KIND", "NAME", "TENANT", "USED", "LIMIT", "USE%", "TYPE"];
            print_lines(&table(&headings, &quotas.iter().map(row).collect::<Vec<_>>()))
        }
        QuotaCommand::Set { target, size, soft, hard, admin } => {
            let limit_type = soft.then_some(LimitType::Soft).or(hard.then_some(LimitType::Hard));
            let put =
                PutQuota { limit_bytes: Patch::Set(*size), limit_type, ..PutQuota::default() };
            let quota = target.change(admin, Some(put))?;
            if admin.json {
                return print_json(&quota);
            }
            let (limit, used) = (output::size(*size), output::size(quota.used_bytes));
            let over = if quota.used_bytes > *size { ", which exceeds it" } else { "" };
            let (kind, name) = (json_name(&quota.kind), &target.name);
            print_line(&format!("Set the quota of {kind} {name} to {limit}. {used} is used{over}."))
        }
        QuotaCommand::Default { size, remove, within, admin } => {
            let admin = admin.in_tenant(within.tenant.as_deref())?;
            let mut wanted = QuotaDefaults::default();
            wanted.user_limit_bytes = *size;
            let defaults: QuotaDefaults = match *remove || size.is_some() {
                true => admin.send(Method::PUT, "/quotas/defaults", &wanted)?,
                false => admin.get("/quotas/defaults")?,
            };
            if admin.json {
                return print_json(&defaults);
            }
            print_line(&match defaults.user_limit_bytes {
                Some(limit) => format!("The default quota of users is {}.", output::size(limit)),
                None => "Users have no default quota.".to_owned(),
            })
        }
        QuotaCommand::Remove { target, admin } => {
            let quota = target.change(admin, None)?;
            if admin.json {
                return print_json(&quota);
            }
            print_line(&format!("Removed the quota of {} {}.", json_name(&quota.kind), target.name))
        }
    }
}

fn row(quota: &QuotaLine) -> Vec<String> {
    let limit = quota.limit_bytes;
    let percent = limit.and_then(|limit| quota.used_bytes.saturating_mul(100).checked_div(limit));
    let kind = match (limit, quota.is_exempt, quota.is_soft) {
        (None, ..) => "-",
        (_, true, _) => "exempt",
        (_, _, true) => "soft",
        _ if quota.is_default => "default",
        _ => "hard",
    };
    vec![
        json_name(&quota.kind),
        quota.name.clone(),
        quota.tenant.clone().unwrap_or_else(|| "-".to_owned()),
        output::size(quota.used_bytes),
        limit.map_or("none".to_owned(), output::size),
        percent.map_or("-".to_owned(), |percent| format!("{percent}%")),
        kind.to_owned(),
    ]
}
