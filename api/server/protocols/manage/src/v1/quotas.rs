//! Handlers for quotas and storage usage.

use api_http::error::ApiError;
use api_http::extract::{Query, bounds, path_id};
use api_http::limits::Cost;
use api_http::response::{Done, Tagged};
use api_http::routing::{Routes, route, routes};
use api_identity::caller::Authenticated;
use api_ops::meta::access::Viewer;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::fsck::{self, Counter, Subject};
use api_ops::meta::query::people::{self, UserFilter};
use api_ops::meta::query::{Denied, quota, quota_list, share, visible_usage};
use api_ops::meta::table::people::AdminRole;
use api_ops::meta::table::quota::{LimitType, Quota as Row, QuotaTarget, Quotas};
use api_ops::meta::{Reader, Refusal, Scope, command, table};
use api_ops::{Call, OpError};
use api_types::v1::PageQuery;
use api_types::v1::console::{QuotaSummary, QuotaSummaryList, UsageSortQuery};
use api_types::v1::quotas::{
    ExemptQuota, LimitType as LimitName, PutQuota, Quota, QuotaDefaults, Usage, UsageList,
    UsageQuery,
};
use axum::Json;
use axum::extract::{Path, State};
use node_base::{Permission, TenantId, limits};

use super::requester::{Requester, RequesterJson, tenant_admin};
use crate::present;
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.of_api(routes!(list_quotas)))
        .routes(routes!(get_tenant_quota, put_tenant_quota))
        .routes(routes!(get_partner_quota, put_partner_quota))
        .routes(routes!(get_quota, put_quota, remove_quota))
        .routes(routes!(exempt_quota))
        .routes(routes!(get_quota_defaults, put_quota_defaults))
        .routes(routes!(get_tenant_usage))
        .routes(Cost::LIST.of_api(routes!(list_user_usage)))
        .routes(routes!(get_usage))
}

/// Parses a path's target type, in the singular or the plural, and its id.
fn target_in_path(tenant: TenantId, kind: &str, id: &str) -> Result<QuotaTarget, ApiError> {
    match kind.strip_suffix('s').unwrap_or(kind) {
        "partner" => Ok(QuotaTarget::Partner(path_id(id, ResourceKind::Partner)?)),
        "tenant" => Ok(QuotaTarget::Tenant(path_id(id, ResourceKind::Tenant)?)),
        "group" => Ok(QuotaTarget::Group(tenant, path_id(id, ResourceKind::Group)?)),
        "user" => Ok(QuotaTarget::User(tenant, path_id(id, ResourceKind::User)?)),
        "share" => Ok(QuotaTarget::Share(tenant, path_id(id, ResourceKind::Share)?)),
        _ => {
            let message = "must be partners, tenants, groups, users or shares";
            Err(ApiError::invalid("path", &["target_type"], message))
        }
    }
}

/// Usage is visible to the target itself, its managers and administrators.
pub(super) fn require_usage_access(
    tables: &dyn Reader,
    viewer: &Viewer,
    target: QuotaTarget,
) -> Result<(), Denied> {
    let administers = viewer.require_role(Scope::TenantAdmin, AdminRole::TenantAdmin);
    match target {
        QuotaTarget::Partner(partner) => {
            people::require_partner_admin(tables, viewer, Some(partner))??;
        }
        QuotaTarget::Tenant(tenant) if tenant == viewer.tenant() => administers?,
        QuotaTarget::Tenant(tenant) => {
            let row =
                people::tenant(tables, tenant)?.ok_or(Refusal::NotFound(ResourceKind::Tenant))?;
            people::require_partner_admin(tables, viewer, Some(row.partner))?
                .map_err(|_| Refusal::NotFound(ResourceKind::Tenant))?;
        }
        QuotaTarget::User(_, user) if user == viewer.user() => {}
        QuotaTarget::User(tenant, user) => {
            administers?;
            people::user(tables, tenant, user)?.ok_or(Refusal::NotFound(ResourceKind::User))?;
        }
        QuotaTarget::Group(tenant, group) => {
            administers?;
            people::group(tables, tenant, group)?.ok_or(Refusal::NotFound(ResourceKind::Group))?;
        }
        QuotaTarget::Share(_, id) => {
            let view =
                share::share(tables, viewer, id)?.ok_or(Refusal::NotFound(ResourceKind::Share))?;
            api_ops::meta::query::guest::refuse(viewer)?;
            if !view.mask.contains(Permission::Read) && administers.is_err() {
                return Err(Refusal::PermissionDenied.into());
            }
        }
    }
    Ok(())
}

/// A quota's row, and the revision for its ETag.
type TaggedRow = (Row, u64);

async fn row(
    state: &ApiState,
    requester: &Requester,
    target: QuotaTarget,
) -> Result<Option<TaggedRow>, OpError> {
    let query = requester.query(
        state,
        move |tables, viewer| require_usage_access(tables, viewer, target),
        move |tables| {
            let Some(row) = quota::quota(tables, target)? else { return Ok(None) };
            let mark = table::etag::<Quotas>(&row)?;
            Ok(Some((row, mark)))
        },
    );
    query.await
}

async fn shown(
    state: &ApiState,
    requester: &Requester,
    target: QuotaTarget,
) -> Result<Tagged<Json<Quota>>, ApiError> {
    let row = row(state, requester, target).await?;
    let (row, mark) = row.ok_or_else(|| ApiError::not_found(ResourceKind::Quota))?;
    Ok(Tagged(mark, Json(present::quota::quota(requester.tenant()?, target, &row))))
}

async fn put(
    state: &ApiState,
    requester: &Requester,
    target: QuotaTarget,
    put: PutQuota,
) -> Result<Tagged<Json<Quota>>, ApiError> {
    let before = row(state, requester, target).await?.map(|(row, _)| row);
    let limit = put.limit_bytes.into_option().unwrap_or(before.as_ref().map(|b| b.limit_bytes));
    let Some(limit_bytes) = limit else {
        let message = "is required; to remove the quota, use DELETE";
        return Err(ApiError::invalid("body", &["limit_bytes"], message));
    };
    let limit_type = put.limit_type.map(|kind| match kind {
        LimitName::Hard => LimitType::Hard,
        LimitName::Soft => LimitType::Soft,
    });
    let [first, second, third] = before.as_ref().map_or([70, 85, 95], |b| b.warning_thresholds);
    let days = before.as_ref().map_or(7, |before| before.grace_period_days);
    let percent = before.as_ref().map_or(10, |before| before.grace_extra_percent);
    let old_type = before.map_or(LimitType::Hard, |before| before.limit_type);
    let command = command::quota::Set {
        target,
        limit_bytes,
        limit_type: limit_type.unwrap_or(old_type),
        warning_thresholds: [
            put.warning_threshold_1.unwrap_or(first),
            put.warning_threshold_2.unwrap_or(second),
            put.warning_threshold_3.unwrap_or(third),
        ],
        grace_period_days: put.grace_period_days.unwrap_or(days),
        grace_extra_percent: put.grace_extra_percent.unwrap_or(percent),
    };
    state.ops.propose_as(requester.authority(), command).await?;
    shown(state, requester, target).await
}

/// List quotas
///
/// Returns the quotas within the caller's tenant, and those of the partners and tenants that the
/// caller administers.
#[route(get, path = "/quotas", tag = "quotas", params(PageQuery),
    responses((status = 200, description = "A page of quotas.", body = QuotaSummaryList)))]
async fn list_quotas(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<PageQuery>,
) -> Result<Json<QuotaSummaryList>, ApiError> {
    let (offset, limit) = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    let page = state
        .ops
        .query(&call, move |tables, viewer| quota_list::quotas(tables, viewer, offset, limit));
    let page = page.await?;
    let quotas = page.items.into_iter().map(|listed| QuotaSummary {
        quota: present::quota::quota(call.tenant(), listed.target, &listed.quota),
        target_name: listed.target_name,
        used_bytes: listed.used_bytes,
    });
    Ok(Json(QuotaSummaryList { quotas: quotas.collect(), total: page.total }))
}

/// Get the default quota of users
#[route(get, path = "/quotas/defaults", tag = "quotas",
    responses((status = 200, description = "The defaults.", body = QuotaDefaults)))]
async fn get_quota_defaults(
    State(state): State<ApiState>,
    requester: Requester,
) -> Result<Json<QuotaDefaults>, ApiError> {
    let tenant = requester.tenant()?;
    let limit = requester
        .query(&state, tenant_admin, move |tables| Ok(quota::user_default(tables, tenant)?));
    let mut defaults = QuotaDefaults::default();
    defaults.user_limit_bytes = limit.await?;
    Ok(Json(defaults))
}

/// Set the default quota of users
///
/// It applies at once to every user without a quota of their own, except service accounts. A
/// guest's files count against the sponsor.
#[route(put, path = "/quotas/defaults", tag = "quotas", request_body = QuotaDefaults,
    responses((status = 200, description = "The updated defaults.", body = QuotaDefaults)))]
async fn put_quota_defaults(
    State(state): State<ApiState>,
    RequesterJson(requester, defaults): RequesterJson<QuotaDefaults>,
) -> Result<Json<QuotaDefaults>, ApiError> {
    let (tenant, limit_bytes) = (requester.tenant()?, defaults.user_limit_bytes);
    state
        .ops
        .propose_as(requester.authority(), command::quota::SetUserDefault { tenant, limit_bytes })
        .await?;
    Ok(Json(defaults))
}

/// Get the tenant's quota
#[route(get, path = "/quotas/tenant", tag = "quotas",
    responses((status = 200, description = "The quota.", body = Quota)))]
async fn get_tenant_quota(
    State(state): State<ApiState>,
    requester: Requester,
) -> Result<Tagged<Json<Quota>>, ApiError> {
    shown(&state, &requester, QuotaTarget::Tenant(requester.tenant()?)).await
}

/// Set the tenant's quota
///
/// Requires an administrator of the tenant's partner.
#[route(put, path = "/quotas/tenant", tag = "quotas", request_body = PutQuota,
    responses((status = 200, description = "The updated quota.", body = Quota)))]
async fn put_tenant_quota(
    State(state): State<ApiState>,
    RequesterJson(requester, body): RequesterJson<PutQuota>,
) -> Result<Tagged<Json<Quota>>, ApiError> {
    put(&state, &requester, QuotaTarget::Tenant(requester.tenant()?), body).await
}

async fn partner(state: &ApiState, requester: &Requester) -> Result<QuotaTarget, ApiError> {
    let tenant = requester.tenant()?;
    let row =
        requester.query(state, |_, _| Ok(()), move |tables| Ok(people::tenant(tables, tenant)?));
    let row = row.await?.ok_or_else(|| ApiError::not_found(ResourceKind::Tenant))?;
    Ok(QuotaTarget::Partner(row.partner))
}

/// Get the partner's quota
#[route(get, path = "/quotas/partner", tag = "quotas",
    responses((status = 200, description = "The quota.", body = Quota)))]
async fn get_partner_quota(
    State(state): State<ApiState>,
    requester: Requester,
) -> Result<Tagged<Json<Quota>>, ApiError> {
    shown(&state, &requester, partner(&state, &requester).await?).await
}

/// Set the partner's quota
///
/// Requires a super administrator.
#[route(put, path = "/quotas/partner", tag = "quotas", request_body = PutQuota,
    responses((status = 200, description = "The updated quota.", body = Quota)))]
async fn put_partner_quota(
    State(state): State<ApiState>,
    RequesterJson(requester, body): RequesterJson<PutQuota>,
) -> Result<Tagged<Json<Quota>>, ApiError> {
    let target = partner(&state, &requester).await?;
    put(&state, &requester, target, body).await
}

/// Get a quota
///
/// `target_type` is `partners`, `tenants`, `groups`, `users` or `shares`. The singular works too.
#[route(get, path = "/quotas/{target_type}/{target_id}", tag = "quotas",
    responses((status = 200, description = "The quota.", body = Quota)))]
async fn get_quota(
    State(state): State<ApiState>,
    Path((kind, id)): Path<(String, String)>,
    requester: Requester,
) -> Result<Tagged<Json<Quota>>, ApiError> {
    shown(&state, &requester, target_in_path(requester.tenant()?, &kind, &id)?).await
}

/// Set a quota
#[route(put, path = "/quotas/{target_type}/{target_id}", tag = "quotas",
    request_body = PutQuota,
    responses((status = 200, description = "The updated quota.", body = Quota)))]
async fn put_quota(
    State(state): State<ApiState>,
    Path((kind, id)): Path<(String, String)>,
    RequesterJson(requester, body): RequesterJson<PutQuota>,
) -> Result<Tagged<Json<Quota>>, ApiError> {
    let target = target_in_path(requester.tenant()?, &kind, &id)?;
    put(&state, &requester, target, body).await
}

/// Remove a quota
#[route(delete, path = "/quotas/{target_type}/{target_id}", tag = "quotas",
    responses((status = 204, description = "The quota was removed.")))]
async fn remove_quota(
    State(state): State<ApiState>,
    Path((kind, id)): Path<(String, String)>,
    requester: Requester,
) -> Result<Done, ApiError> {
    let target = target_in_path(requester.tenant()?, &kind, &id)?;
    state.ops.propose_as(requester.authority(), command::quota::Remove { target }).await?;
    Ok(Done)
}

/// Set or clear a quota exemption
///
/// An exempt quota is kept but not enforced.
#[route(post, path = "/quotas/{target_type}/{target_id}/exempt", tag = "quotas",
    request_body = ExemptQuota,
    responses((status = 200, description = "The updated quota.", body = Quota)))]
async fn exempt_quota(
    State(state): State<ApiState>,
    Path((kind, id)): Path<(String, String)>,
    RequesterJson(requester, body): RequesterJson<ExemptQuota>,
) -> Result<Tagged<Json<Quota>>, ApiError> {
    let target = target_in_path(requester.tenant()?, &kind, &id)?;
    let (exempt, reason) = (body.exempt, body.exempt_reason);
    let command = command::quota::SetExempt { target, exempt, reason };
    state.ops.propose_as(requester.authority(), command).await?;
    shown(&state, &requester, target).await
}

/// Returns the difference between a target's stored usage and a recount, in bytes.
fn drift(tables: &dyn Reader, tenant: TenantId, target: QuotaTarget) -> Result<i64, Denied> {
    let subject = Subject::Usage(target, Counter::UsedBytes);
    let drifts = fsck::recount(tables, tenant)?;
    let found = drifts.into_iter().find(|drift| drift.subject == subject);
    let difference = |stored: u64, counted: u64| {
        let difference = i128::from(stored) - i128::from(counted);
        i64::try_from(difference).unwrap_or(i64::MAX)
    };
    Ok(found.map_or(0, |drift| difference(drift.stored, drift.counted)))
}

async fn usage(
    state: &ApiState,
    call: &Call,
    target: QuotaTarget,
    query: UsageQuery,
) -> Result<Json<Usage>, ApiError> {
    let (used, drift, now) = state
        .ops
        .query(call, move |tables, viewer| {
            require_usage_access(tables, viewer, target)?;
            let drift = if query.recalculate {
                viewer.require_role(Scope::TenantAdmin, AdminRole::TenantAdmin)?;
                Some(drift(tables, viewer.tenant(), target)?)
            } else {
                None
            };
            let mut used = quota::usage(tables, target)?;
            if let (QuotaTarget::Share(_, share), false) = (target, viewer.administers()) {
                // The bytes stay complete, because they explain the quota.
                let visible = visible_usage::of_share(tables, viewer, share)?.usage;
                used.usage.file_count = visible.file_count;
                used.usage.folder_count = visible.folder_count;
            }
            Ok((used, drift, viewer.now()))
        })
        .await?;
    Ok(Json(present::quota::usage(target, used.usage, used.trash_bytes, now, drift)))
}

/// Get the tenant's storage usage
#[route(get, path = "/quotas/usage/tenant", tag = "quotas", params(UsageQuery),
    responses((status = 200, description = "The usage.", body = Usage)))]
async fn get_tenant_usage(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<UsageQuery>,
) -> Result<Json<Usage>, ApiError> {
    usage(&state, &call, QuotaTarget::Tenant(call.tenant()), query).await
}

/// List storage usage per user
#[route(get, path = "/quotas/usage/users", tag = "quotas",
    params(PageQuery, UsageSortQuery),
    responses((status = 200, description = "A page of usage records.", body = UsageList)))]
async fn list_user_usage(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<PageQuery>,
    Query(order): Query<UsageSortQuery>,
) -> Result<Json<UsageList>, ApiError> {
    let (offset, limit) = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    let tenant = call.tenant();
    let (users, total) = state
        .ops
        .query(&call, move |tables, viewer| {
            viewer.require_role(Scope::TenantAdmin, AdminRole::TenantAdmin)?;
            let (ids, total) = if order.sort.is_some() {
                let page = quota_list::users_by_usage(tables, tenant, offset, limit)?;
                (page.items, page.total)
            } else {
                let page = people::users(tables, tenant, &UserFilter::default(), offset, limit)?;
                (page.items.iter().map(|(id, _)| *id).collect(), page.total)
            };
            let used = quota::usage_of_users(tables, tenant, &ids)?;
            let users = ids.into_iter().zip(used).map(|(id, used)| {
                let (target, now) = (QuotaTarget::User(tenant, id), viewer.now());
                present::quota::usage(target, used.usage, used.trash_bytes, now, None)
            });
            Ok((users.collect::<Vec<_>>(), total))
        })
        .await?;
    Ok(Json(UsageList { users, total }))
}

/// Get the storage usage of a user, group or share
///
/// `target_type` is `users`, `groups` or `shares`.
#[route(get, path = "/quotas/usage/{target_type}/{target_id}", tag = "quotas",
    params(UsageQuery),
    responses((status = 200, description = "The usage.", body = Usage)))]
async fn get_usage(
    State(state): State<ApiState>,
    Path((kind, id)): Path<(String, String)>,
    Authenticated(call): Authenticated,
    Query(query): Query<UsageQuery>,
) -> Result<Json<Usage>, ApiError> {
    let target = target_in_path(call.tenant(), &kind, &id)?;
    usage(&state, &call, target, query).await
}
