//! Handlers for budgets, rate limit settings and the state of outgoing mail.

use api_http::error::ApiError;
use api_http::extract::{Query, bounds, path_id};
use api_http::limits::Cost;
use api_http::response::{Done, Tagged};
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::access::Viewer;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::budget::{self, BudgetView};
use api_ops::meta::query::mail;
use api_ops::meta::table::budget as row;
use api_ops::meta::table::people::AdminRole;
use api_ops::meta::table::quota::QuotaTarget;
use api_ops::meta::{Refusal, Scope, command};
use api_ops::{Call, Consistency, OpError};
use api_types::v1::PageQuery;
use api_types::v1::budgets::{
    Budget, BudgetFilter, BudgetList, BudgetTarget, MailStatus, PutBudget, PutRateLimits,
    RateLimits,
};
use axum::Json;
use axum::extract::{Path, State};
use node_base::{TenantId, limits};

use super::quotas::require_usage_access;
use crate::present::budget as present;
use crate::present::budget::{kind_row, period_row};
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.of_api(routes!(list_budgets)))
        .routes(routes!(get_budgets, put_budget, remove_budgets))
        .routes(Cost::LIST.of_api(routes!(get_rate_limits)))
        .routes(routes!(put_rate_limits))
        .routes(routes!(get_mail_status))
}

fn target(tenant: TenantId, (kind, id): &(String, String)) -> Result<QuotaTarget, ApiError> {
    match kind.strip_suffix('s').unwrap_or(kind) {
        "partner" => Ok(QuotaTarget::Partner(path_id(id, ResourceKind::Partner)?)),
        "tenant" => Ok(QuotaTarget::Tenant(path_id(id, ResourceKind::Tenant)?)),
        "group" => Ok(QuotaTarget::Group(tenant, path_id(id, ResourceKind::Group)?)),
        "user" => Ok(QuotaTarget::User(tenant, path_id(id, ResourceKind::User)?)),
        _ => {
            let message = "must be partner, tenant, group or user";
            Err(ApiError::invalid("path", &["target_type"], message))
        }
    }
}

fn require_admin(viewer: &Viewer) -> Result<(), Refusal> {
    viewer.require_role(Scope::TenantAdmin, AdminRole::TenantAdmin)
}

async fn matching(
    state: &ApiState,
    call: &Call,
    target: QuotaTarget,
    filter: BudgetFilter,
) -> Result<Vec<BudgetView>, OpError> {
    let views = state.ops.query(call, move |tables, viewer| {
        require_usage_access(tables, viewer, target)?;
        Ok(budget::of_target(tables, target, viewer.now())?)
    });
    let mut views = views.await?;
    views.retain(|view| {
        filter.kind.is_none_or(|kind| kind_row(kind) == view.state.key.1)
            && filter.period.is_none_or(|period| period_row(period) == view.state.key.2)
    });
    Ok(views)
}

/// List the tenant's budgets
///
/// Returns the budgets of the tenant, its groups and its users.
#[route(get, path = "/budgets", tag = "budgets", params(PageQuery),
    responses((status = 200, description = "A page of budgets.", body = BudgetList)))]
async fn list_budgets(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<PageQuery>,
) -> Result<Json<BudgetList>, ApiError> {
    let bounds = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    let page = state.ops.query(&call, move |tables, viewer| {
        require_admin(viewer)?;
        Ok(budget::of_tenant(tables, viewer.tenant(), viewer.now(), bounds)?)
    });
    let page = page.await?;
    let budgets = page.items.into_iter().map(present::budget).collect();
    Ok(Json(BudgetList { budgets, total: page.total }))
}

/// Get a target's budgets
///
/// Users may read their own budgets; all others require an administrator.
#[route(get, path = "/budgets/{target_type}/{target_id}", tag = "budgets",
    params(("target_type" = BudgetTarget, Path), ("target_id" = String, Path), BudgetFilter),
    responses((status = 200, description = "The budgets with their use.", body = BudgetList)))]
async fn get_budgets(
    State(state): State<ApiState>,
    Path(path): Path<(String, String)>,
    Authenticated(call): Authenticated,
    Query(filter): Query<BudgetFilter>,
) -> Result<Json<BudgetList>, ApiError> {
    let views = matching(&state, &call, target(call.tenant(), &path)?, filter).await?;
    let total = views.len() as u64;
    Ok(Json(BudgetList { budgets: views.into_iter().map(present::budget).collect(), total }))
}

/// Set a budget
///
/// Creates or changes the target's budget of one kind and period; a change keeps the use. The
/// budget of a user or group requires a tenant administrator, that of a tenant an administrator of
/// its partner, and that of a partner a super administrator.
#[route(put, path = "/budgets/{target_type}/{target_id}", tag = "budgets",
    params(("target_type" = BudgetTarget, Path), ("target_id" = String, Path)),
    request_body = PutBudget,
    responses((status = 200, description = "The budget.", body = Budget)))]
async fn put_budget(
    State(state): State<ApiState>,
    Path(path): Path<(String, String)>,
    AuthenticatedJson(call, put): AuthenticatedJson<PutBudget>,
) -> Result<Tagged<Json<Budget>>, ApiError> {
    let target = target(call.tenant(), &path)?;
    let command = command::budget::Set {
        key: (target, kind_row(put.kind), period_row(put.period)),
        limit: put.limit,
        warning_thresholds: [
            put.warning_threshold_1,
            put.warning_threshold_2,
            put.warning_threshold_3,
        ],
    };
    state.ops.propose(&call, command).await?;
    let call = Call { consistency: Consistency::Linearizable, ..call };
    let filter = BudgetFilter { kind: Some(put.kind), period: Some(put.period) };
    let view = matching(&state, &call, target, filter).await?.pop();
    let view = view.ok_or_else(|| ApiError::not_found(ResourceKind::Budget))?;
    Ok(Tagged(view.state.budget.revision, Json(present::budget(view))))
}

/// Remove budgets
///
/// Removes the target's budgets that match the filter, with their history.
#[route(delete, path = "/budgets/{target_type}/{target_id}", tag = "budgets",
    params(("target_type" = BudgetTarget, Path), ("target_id" = String, Path), BudgetFilter),
    responses((status = 204, description = "The budgets were removed.")))]
async fn remove_budgets(
    State(state): State<ApiState>,
    Path(path): Path<(String, String)>,
    Authenticated(call): Authenticated,
    Query(filter): Query<BudgetFilter>,
) -> Result<Done, ApiError> {
    let target = target(call.tenant(), &path)?;
    let (kind, period) = (filter.kind.map(kind_row), filter.period.map(period_row));
    state.ops.propose(&call, command::budget::Remove { target, kind, period }).await?;
    Ok(Done)
}

/// Get the tenant's rate limits
#[route(get, path = "/admin/tenant/rate-limits", tag = "budgets",
    responses((status = 200, description = "The active limits.", body = RateLimits)))]
async fn get_rate_limits(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Json<RateLimits>, ApiError> {
    let settings = state.ops.query(&call, |tables, viewer| {
        require_admin(viewer)?;
        Ok(budget::rate_limits(tables, viewer.tenant())?)
    });
    Ok(Json(present::rate_limits(settings.await?)))
}

/// Set the tenant's rate limits
#[route(put, path = "/admin/tenant/rate-limits", tag = "budgets",
    request_body = PutRateLimits,
    responses((status = 200, description = "The active limits.", body = RateLimits)))]
async fn put_rate_limits(
    State(state): State<ApiState>,
    AuthenticatedJson(call, put): AuthenticatedJson<PutRateLimits>,
) -> Result<Json<RateLimits>, ApiError> {
    let PutRateLimits { token, user, tenant, visitor } = put;
    let limits = row::RateLimits { token, user, tenant, visitor };
    state.ops.propose(&call, command::budget::SetRateLimits { limits }).await?;
    Ok(Json(present::rate_limits(limits)))
}

/// Get the state of outgoing mail
#[route(get, path = "/admin/mail", tag = "admin",
    responses((status = 200, description = "The state of outgoing mail.", body = MailStatus)))]
async fn get_mail_status(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Json<MailStatus>, ApiError> {
    let status = state.ops.query(&call, |tables, viewer| {
        require_admin(viewer)?;
        let queued = mail::queued(tables, viewer.tenant())?;
        Ok(MailStatus { configured: mail::is_configured(tables)?, queued })
    });
    Ok(Json(status.await?))
}
