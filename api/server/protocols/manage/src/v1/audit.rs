//! Handlers for the audit log.

use std::net::IpAddr;

use api_files::audit_export;
use api_http::error::ApiError;
use api_http::extract::{Query, bounds, id, invalid_query, not_null};
use api_http::limits::Cost;
use api_http::response::Tagged;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::command::audit::Configure;
use api_ops::meta::query::audit_log::EventFilter;
use api_ops::{Call, OpError};
use api_types::v1::actors::EventList;
use api_types::v1::audit::EventsQuery;
use api_types::v1::audit_trail::{
    AuditExportQuery, AuditSettings, AuditVerification, AuditVerifyQuery, PatchAuditSettings,
};
use api_webhooks::selects_action;
use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use http::{HeaderMap, HeaderValue, header};
use node_base::{Sha256, limits};

use crate::present;
use crate::state::ApiState;

const UNKNOWN_ACTION: &str =
    "299 - \"No such action exists: use a name such as file.created, or a subject such as file\"";

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.of_api(routes!(list_audit_events)))
        .routes(Cost::SEARCH.of_api(routes!(verify_audit_log)))
        .routes(Cost::LIST.of_api(routes!(get_audit_settings)))
        .routes(routes!(update_audit_settings))
}

/// List or export audit events
///
/// Returns a page of the tenant's events, newest first. With `Accept: application/x-ndjson` or
/// `text/csv`, streams all matching events instead, oldest first; `limit` and `offset` do not apply
/// then. Requires a tenant administrator.
#[route(get, path = "/enterprise/audit/events", tag = "audit",
    params(EventsQuery, AuditExportQuery),
    responses((status = 200, description = "A page of events, or the export.", content(
        (EventList = "application/json"),
        (String = "application/x-ndjson"),
        (String = "text/csv")))))]
async fn list_audit_events(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<EventsQuery>,
    Query(more): Query<AuditExportQuery>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let page = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    let ip: Option<IpAddr> = more.ip.map(|ip| id("query", "ip", ip.trim())).transpose()?;
    let mut warning = HeaderMap::new();
    if query.action.as_ref().is_some_and(|it| it.ends_with('*') || !selects_action(it)) {
        warning.insert(header::WARNING, HeaderValue::from_static(UNKNOWN_ACTION));
    }
    let filter = EventFilter {
        category: query.category.map(present::audit::category_row),
        severity: query.severity.map(present::audit::severity_row),
        action: query.action,
        user: query.user_id.map(|user| id("query", "user_id", &user)).transpose()?,
        resource: query.resource_id,
        from: query.from.map(Into::into),
        to: query.to.map(Into::into),
        ip: ip.map(|ip| ip.to_canonical().to_string()),
        after: more.after.unwrap_or(0),
    };
    let tenant = call.tenant();
    if let Some(format) = more.format.or_else(|| audit_export::accepted(&headers)) {
        let pages = Box::pin(state.ops.audit().export_audit_events(&call, filter)).await?;
        return Ok((warning, audit_export::respond(tenant, format, pages)).into_response());
    }
    let page = Box::pin(state.ops.audit().audit_events(&call, filter, page)).await?;
    let events = page.items.into_iter();
    let events = events.map(|(number, row)| present::audit::event(tenant, number, row));
    let list = EventList { events: events.collect(), total: page.total };
    Ok((warning, Json(list)).into_response())
}

/// Verify the audit log
///
/// Recomputes the hash chain in the responding node's replica. Given the `number` and `chain` of an
/// event that was saved elsewhere, it also detects a log that was rewritten up to that event.
#[route(get, path = "/enterprise/audit/verify", tag = "audit", params(AuditVerifyQuery),
    responses((status = 200, description = "The result, also if the chain is broken.",
        body = AuditVerification)))]
async fn verify_audit_log(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<AuditVerifyQuery>,
) -> Result<Json<AuditVerification>, ApiError> {
    let known: Option<(u64, Sha256)> = match (query.number, query.chain) {
        (None, None) => None,
        (Some(number), Some(chain)) => Some((number, id("query", "chain", &chain)?)),
        _ => return Err(invalid_query("chain", "must be given together with number")),
    };
    let report = Box::pin(state.ops.audit().verify_audit_log(&call, known)).await?;
    let last_intact = report.broken.map_or(report.last.count, |broken| broken - 1);
    Ok(Json(AuditVerification {
        intact: report.broken.is_none(),
        broken_number: report.broken,
        verified: last_intact.saturating_sub(report.after),
        last_number: report.last.count,
        last_chain: Sha256(report.last.head).to_string(),
        has_more: report.has_more,
    }))
}

async fn settings(state: &ApiState, call: &Call) -> Result<Tagged<Json<AuditSettings>>, OpError> {
    let (policy, mark) = state.ops.audit().audit_policy(call).await?;
    let (retention_days, record_reads) = (policy.retention_days, policy.records_reads);
    Ok(Tagged(mark, Json(AuditSettings { retention_days, record_reads })))
}

/// Get the audit settings
#[route(get, path = "/enterprise/audit/settings", tag = "audit",
    responses((status = 200, description = "The settings.", body = AuditSettings)))]
async fn get_audit_settings(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Tagged<Json<AuditSettings>>, ApiError> {
    Ok(settings(&state, &call).await?)
}

/// Update the audit settings
#[route(patch, path = "/enterprise/audit/settings", tag = "audit",
    request_body = PatchAuditSettings,
    responses((status = 200, description = "The updated settings.", body = AuditSettings)))]
async fn update_audit_settings(
    State(state): State<ApiState>,
    AuthenticatedJson(call, patch): AuthenticatedJson<PatchAuditSettings>,
) -> Result<Tagged<Json<AuditSettings>>, ApiError> {
    let retention_days = patch.retention_days.into_option();
    let records_reads = not_null("record_reads", patch.record_reads)?;
    // The reads that this node has buffered fall under the old settings.
    state.ops.audit().audit_policy(&call).await?;
    Box::pin(state.ops.audit().flush_audit_events()).await?;
    state.ops.propose(&call, Configure { retention_days, records_reads }).await?;
    Ok(settings(&state, &call).await?)
}
