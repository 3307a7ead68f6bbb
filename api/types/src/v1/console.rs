//! Lookups and summaries for user interfaces.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::admin::User;
use super::cluster::ClusterHealth;
use super::quotas::Quota;

/// The ids whose names are wanted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NamesRequest {
    /// Ids of users, groups, shares, folders or files.
    #[schema(max_items = 100)]
    pub ids: Vec<String>,
}

/// Names by id.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Names {
    pub names: BTreeMap<String, String>,
}

/// A quota with the name and usage of its target.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct QuotaSummary {
    #[serde(flatten)]
    pub quota: Quota,
    pub target_name: String,
    pub used_bytes: u64,
}

/// One page of quotas.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct QuotaSummaryList {
    pub quotas: Vec<QuotaSummary>,
    pub total: u64,
}

/// The order of usage records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum UsageOrder {
    /// Largest first.
    Used,
}

/// Sorting for a list of usage records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct UsageSortQuery {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(inline)]
    pub sort: Option<UsageOrder>,
}

/// The sort key of the list of shares.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum ShareSort {
    Name,
    /// The owner's name.
    Owner,
    /// The bytes in use.
    Used,
}

/// Search and sorting for the list of shares.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[non_exhaustive]
pub struct ShareSearchQuery {
    /// Part of the share's name, or of its owner's name or e-mail address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(max_length = 255)]
    pub search: Option<String>,
    /// Default: the time of creation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(inline)]
    pub sort: Option<ShareSort>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(inline)]
    pub order: Option<super::folders::Order>,
}

/// Lets an administrator read with the permissions of an ordinary user.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[non_exhaustive]
pub struct OverrideQuery {
    /// With `false`, an administrator gets only what memberships and ACLs give, and the audit log
    /// has no override to record. Default: `true`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub admin_override: Option<bool>,
}

/// The first administrator of a tenant.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CreateAdministrator {
    pub email: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub display_name: Option<String>,
}

/// A new administrator.
#[derive(Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct CreatedAdministrator {
    pub user: User,
    /// A generated password, shown only here. Null if the built-in identity provider is off.
    pub password: Option<String>,
}

/// The cluster's health, as `scaidrived status` reports it.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct HealthReport {
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub verdict: ClusterHealth,
    /// Nodes, keys and data are in order, with no integrity check, rebalancing or re-encoding
    /// outstanding. Problems of backups, jobs and integrations do not count.
    pub is_settled: bool,
    /// How many more nodes can fail, whichever they are, with quorum kept and all files readable.
    pub tolerated_node_failures: u64,
    /// Shards are still being counted, so the tolerance is unknown. It is then given as 0, or
    /// as an upper bound until all nodes support feature level 5.
    #[serde(default)]
    pub is_tolerance_provisional: bool,
    /// The same for drives. Only for a single node, whose drives are its failure domains.
    pub tolerated_drive_failures: Option<u64>,
    pub summary: String,
    pub next_steps: Vec<String>,
    /// What the verdict is based on, most severe first.
    #[serde(default)]
    #[schema(required)]
    pub problems: Vec<HealthProblem>,
}

/// The cluster's health, as `scaidrived status` reports it.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
// Generated clients know the schema by its released name.
#[schema(as = HealthReport)]
pub struct DetailedHealthReport {
    #[serde(flatten)]
    #[schema(inline)]
    pub report: HealthReport,
    /// Absent if no data waits for its redundancy, and until a rate has been measured.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time_left: Option<TimeLeft>,
    /// How many more zones can fail, whichever they are, with quorum kept and all files readable.
    /// Absent if all nodes are in one zone. It is 0 while the tolerance is provisional.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tolerated_zone_failures: Option<u64>,
    /// The chunks that are stored in only one zone, node or drive, although the cluster has
    /// several. A small file is one chunk.
    #[serde(default)]
    #[schema(required)]
    pub single_copy_chunks: u64,
}

impl DetailedHealthReport {
    pub fn new(report: HealthReport, time_left: Option<TimeLeft>) -> Self {
        Self { report, time_left, ..Self::default() }
    }
}

/// The time until re-encoding and rebuilding have restored redundancy, at their recent rate.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct TimeLeft {
    /// Rounded to 10 seconds, or to whole minutes, hours or days. Null if the work is stalled.
    pub seconds: Option<u64>,
    /// The work has made no progress for a minute, or would take more than 100 days.
    pub is_stalled: bool,
}

impl TimeLeft {
    pub const fn about(seconds: u64) -> Self {
        Self { seconds: Some(seconds), is_stalled: false }
    }

    pub const fn stalled() -> Self {
        Self { seconds: None, is_stalled: true }
    }
}

/// Something that needs attention. It is listed until its cause is gone.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct HealthProblem {
    /// Such as `backup_failed`. Later versions may add kinds.
    pub kind: String,
    /// `critical`, `warning` or `info`. Only `info` leaves the verdict healthy.
    pub severity: String,
    /// The node that has the problem, unless it concerns the cluster.
    pub node: Option<u64>,
    pub message: String,
    /// The underlying error.
    pub cause: Option<String>,
    pub next_step: String,
}
