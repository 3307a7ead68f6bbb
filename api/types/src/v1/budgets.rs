//! Budgets, rate limit settings and the state of outgoing mail.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use crate::Time;

/// The type of entity that a budget limits. Paths also accept the plural.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum BudgetTarget {
    Partner,
    Tenant,
    Group,
    User,
    /// A value from a later server. No server sends or accepts this variant.
    #[serde(skip_deserializing)]
    Unknown,
}

/// What a budget counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum BudgetKind {
    EmbeddingTokens,
    EgressBytes,
    LinkDownloads,
    ConnectorBytes,
    ApiUnits,
}

/// A calendar day or month in UTC.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum BudgetPeriod {
    Day,
    Month,
}

/// A limit per period, with its use.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Budget {
    pub id: String,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub target_type: BudgetTarget,
    pub target_id: String,
    /// The name of the partner, tenant or group, or the user's e-mail address.
    pub target_name: String,
    pub kind: BudgetKind,
    pub period: BudgetPeriod,
    pub limit: u64,
    /// First warning threshold, in percent of the limit.
    pub warning_threshold_1: u8,
    pub warning_threshold_2: u8,
    pub warning_threshold_3: u8,
    /// Use in the current period since the budget was created. It lags by about a second.
    pub used: u64,
    pub remaining: u64,
    pub period_start: Time,
    pub resets_at: Time,
    /// Up to 60 earlier periods, oldest first. Periods without use are omitted.
    pub history: Vec<BudgetPeriodUse>,
}

/// The use of a budget in a past period.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct BudgetPeriodUse {
    pub period_start: Time,
    pub used: u64,
    /// The limit at the time.
    pub limit: u64,
}

/// A list of budgets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct BudgetList {
    pub budgets: Vec<Budget>,
    pub total: u64,
}

/// A request to create or change the budget of one kind and period. An omitted threshold keeps its
/// value; a new budget has 70, 85 and 95.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PutBudget {
    pub kind: BudgetKind,
    pub period: BudgetPeriod,
    /// 0 allows nothing.
    #[schema(maximum = 9_007_199_254_740_991_u64)]
    pub limit: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 100)]
    pub warning_threshold_1: Option<u8>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 100)]
    pub warning_threshold_2: Option<u8>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 100)]
    pub warning_threshold_3: Option<u8>,
}

/// Selects budgets of a target.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct BudgetFilter {
    /// Only budgets of this kind.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(inline)]
    pub kind: Option<BudgetKind>,
    /// Only budgets with this period.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(inline)]
    pub period: Option<BudgetPeriod>,
}

/// Rate limits in units per window.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RateLimitValues {
    /// For each access token.
    pub token: u64,
    /// For all tokens of one user.
    pub user: u64,
    /// For all users of the tenant.
    pub tenant: u64,
    /// For each network address that visits the tenant's links.
    pub visitor: u64,
}

/// The rate limits that apply to a tenant.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RateLimits {
    #[serde(flatten)]
    pub limits: RateLimitValues,
    pub window_seconds: u64,
    pub defaults: RateLimitValues,
}

/// A request to replace a tenant's rate limits. An omitted or null limit returns to its default.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct PutRateLimits {
    #[schema(minimum = 1)]
    pub token: Option<u64>,
    #[schema(minimum = 1)]
    pub user: Option<u64>,
    #[schema(minimum = 1)]
    pub tenant: Option<u64>,
    #[schema(minimum = 1)]
    pub visitor: Option<u64>,
}

/// The state of outgoing mail.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MailStatus {
    /// Whether the operator has set an SMTP server.
    pub configured: bool,
    /// The tenant's messages that are waiting for delivery.
    pub queued: u64,
}
