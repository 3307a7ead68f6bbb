//! Budgets and rate limits as JSON, and back.

use api_ops::limits::{DEFAULT_RATE_LIMITS, TenantLimits, WINDOW_SECONDS};
use api_ops::meta::query::budget::BudgetView;
use api_ops::meta::table::budget::{self as row, BudgetKind as Kind, Period};
use api_ops::meta::table::quota::QuotaTarget;
use api_types::v1::budgets::{
    Budget, BudgetKind, BudgetPeriod, BudgetPeriodUse, BudgetTarget, RateLimitValues, RateLimits,
};

pub(crate) fn budget(view: BudgetView) -> Budget {
    let BudgetView { state, target_name, history } = view;
    let (target, kind, period) = state.key;
    let (target_type, target_id) = match target {
        QuotaTarget::Partner(id) => (BudgetTarget::Partner, id.to_string()),
        // Apply refuses a budget for a share.
        QuotaTarget::Tenant(id) | QuotaTarget::Share(id, _) => {
            (BudgetTarget::Tenant, id.to_string())
        }
        QuotaTarget::Group(_, id) => (BudgetTarget::Group, id.to_string()),
        QuotaTarget::User(_, id) => (BudgetTarget::User, id.to_string()),
    };
    let [warning_threshold_1, warning_threshold_2, warning_threshold_3] =
        state.budget.warning_thresholds;
    let history = history.into_iter().map(|(start, usage)| BudgetPeriodUse {
        period_start: start.into(),
        used: usage.used,
        limit: usage.limit,
    });
    Budget {
        id: state.budget.id.to_string(),
        target_type,
        target_id,
        target_name,
        kind: match kind {
            Kind::EmbeddingTokens => BudgetKind::EmbeddingTokens,
            Kind::EgressBytes => BudgetKind::EgressBytes,
            Kind::LinkDownloads => BudgetKind::LinkDownloads,
            Kind::ConnectorBytes => BudgetKind::ConnectorBytes,
            Kind::ApiUnits => BudgetKind::ApiUnits,
        },
        period: match period {
            Period::Day => BudgetPeriod::Day,
            Period::Month => BudgetPeriod::Month,
        },
        limit: state.budget.limit,
        warning_threshold_1,
        warning_threshold_2,
        warning_threshold_3,
        used: state.usage.used,
        remaining: state.budget.limit.saturating_sub(state.usage.used),
        period_start: state.period_start.into(),
        resets_at: period.end(state.period_start).into(),
        history: history.collect(),
    }
}

pub(crate) const fn kind_row(kind: BudgetKind) -> Kind {
    match kind {
        BudgetKind::EmbeddingTokens => Kind::EmbeddingTokens,
        BudgetKind::EgressBytes => Kind::EgressBytes,
        BudgetKind::LinkDownloads => Kind::LinkDownloads,
        BudgetKind::ConnectorBytes => Kind::ConnectorBytes,
        BudgetKind::ApiUnits => Kind::ApiUnits,
    }
}

pub(crate) const fn period_row(period: BudgetPeriod) -> Period {
    match period {
        BudgetPeriod::Day => Period::Day,
        BudgetPeriod::Month => Period::Month,
    }
}

pub(crate) fn rate_limits(settings: row::RateLimits) -> RateLimits {
    let values = |TenantLimits { token, user, tenant, visitor }| RateLimitValues {
        token,
        user,
        tenant,
        visitor,
    };
    RateLimits {
        limits: values(TenantLimits::overridden_by(settings)),
        window_seconds: WINDOW_SECONDS,
        defaults: values(DEFAULT_RATE_LIMITS),
    }
}
