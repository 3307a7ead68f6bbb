//! The errors of rate limits and budgets.

use api_ops::limits::{RateStatus, WINDOW_SECONDS};
use api_ops::meta::outcome::QuotaLevel;
use api_ops::meta::table::budget::BudgetKind;
use api_types::v1::error::ErrorCode;
use node_base::Timestamp;

use crate::error::ApiError;

/// Returns the error for a request over a rate limit.
pub(super) fn rate_limited(status: RateStatus) -> ApiError {
    let RateStatus { dimension, limit, .. } = status;
    let retry_after = status.reset_seconds.max(1);
    let scope = match dimension {
        "token" => "this access token",
        "user" => "your account",
        "tenant" => "your organization",
        _ => "your network address",
    };
    let sentence = format!(
        "Too many requests: {scope} is limited to {limit} units a minute. Retry in {retry_after} s."
    );
    let mut error = ApiError::new(ErrorCode::RateLimited, sentence);
    error.more.dimension = Some(dimension.to_owned());
    (error.more.limit, error.more.window_seconds) = (Some(limit), Some(WINDOW_SECONDS));
    (error.more.retry_after, error.rate) = (Some(retry_after), Some(Box::new(status)));
    error
}

/// Returns the error for a request that does not fit into a budget.
pub(super) fn budget_exceeded(
    level: QuotaLevel,
    kind: BudgetKind,
    resets_at: Timestamp,
) -> ApiError {
    let owner = match level {
        QuotaLevel::Share => "share",
        QuotaLevel::User | QuotaLevel::Sponsor => "user",
        QuotaLevel::Group => "group",
        QuotaLevel::Tenant => "organization",
        QuotaLevel::Partner => "partner",
    };
    let sentence = format!(
        "This exceeds the {owner}'s budget for {}, which resets on {}. An administrator can raise \
         it.",
        kind.label(),
        super::written_time(resets_at)
    );
    let mut error = ApiError::new(ErrorCode::BudgetExceeded, sentence);
    error.more.level = Some(crate::error::level(level));
    error.more.dimension = Some(kind.name().to_owned());
    error
}
