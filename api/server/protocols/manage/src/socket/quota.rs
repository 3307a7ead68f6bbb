//! Finds quotas by the names of their targets, and lists those of all tenants.

use api_http::error::ApiError;
use api_http::extract::JsonBody;
use api_ops::QuotaReport;
use api_ops::meta::table::quota::{LimitType, Quota};
use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};

use super::people;
use crate::state::ApiState;

/// Selects quotas. Without a name, the other fields filter the list of all quotas.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct QuotaSelector {
    /// `partner`, `tenant`, `group`, `user` or `share`.
    pub kind: Option<String>,
    pub name: Option<String>,
    pub tenant: Option<String>,
}

/// A partner, tenant, group, user or share, with its usage and quota.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuotaLine {
    pub kind: String,
    pub id: String,
    pub name: String,
    /// The name of its tenant; null for a partner.
    pub tenant: Option<String>,
    pub used_bytes: u64,
    /// Null if it has no quota.
    pub limit_bytes: Option<u64>,
    pub is_soft: bool,
    pub is_exempt: bool,
    /// Whether the limit is the tenant's default for users.
    #[serde(default)]
    pub is_default: bool,
}

/// The response to `POST /quotas/show`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuotaList {
    pub quotas: Vec<QuotaLine>,
}

fn line(QuotaReport { kind, id, name, tenant, quota, used_bytes, .. }: QuotaReport) -> QuotaLine {
    QuotaLine {
        kind: kind.to_owned(),
        id,
        name,
        tenant: tenant.map(|(_, name)| name),
        used_bytes,
        limit_bytes: quota.as_ref().map(|quota| quota.limit_bytes),
        is_soft: quota.as_ref().is_some_and(|quota| quota.limit_type == LimitType::Soft),
        is_default: quota.as_ref().is_some_and(Quota::is_default),
        is_exempt: quota.is_some_and(|quota| quota.exempt),
    }
}

/// Finds the one target that a selector names.
async fn find(state: &ApiState, selector: &QuotaSelector) -> Result<QuotaReport, ApiError> {
    let (Some(kind), Some(name)) = (&selector.kind, &selector.name) else {
        return Err(ApiError::invalid("body", &[], "A kind and a name are required."));
    };
    let tenant = people::tenant(state, selector.tenant.clone()).await?;
    let mut found = state.ops.quotas().find_quota_targets(kind.clone(), tenant, name).await?;
    if found.len() > 1 {
        let ids: Vec<&str> = found.iter().map(|report| report.id.as_str()).collect();
        let message = format!("Several {kind}s are named {name}. Use an id: {}.", ids.join(", "));
        return Err(ApiError::invalid("body", &[], message));
    }
    found.pop().ok_or_else(|| match kind.as_str() {
        "partner" | "tenant" => people::unknown(kind, name),
        _ => people::unknown_in_tenant(kind, name, selector.tenant.as_deref()),
    })
}

pub(super) async fn show(
    State(state): State<ApiState>,
    JsonBody(selector): JsonBody<QuotaSelector>,
) -> Result<Json<QuotaList>, ApiError> {
    if selector.name.is_some() {
        return Ok(Json(QuotaList { quotas: vec![line(find(&state, &selector).await?)] }));
    }
    let mut all = state.ops.quotas().all_quotas().await?;
    all.retain(|report| selector.kind.as_deref().is_none_or(|kind| kind == report.kind));
    if selector.tenant.is_some() {
        let tenant = people::tenant(&state, selector.tenant).await?;
        all.retain(|report| report.tenant.as_ref().is_some_and(|(id, _)| *id == tenant));
    }
    Ok(Json(QuotaList { quotas: all.into_iter().map(line).collect() }))
}
