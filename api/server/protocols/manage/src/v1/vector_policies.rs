//! Handlers for the policies that say which files are embedded.

use api_http::error::ApiError;
use api_http::extract::{Query, bounds, id as body_id, not_null, part, path_id};
use api_http::limits::Cost;
use api_http::response::{CreatedAs, Done, Tagged};
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::command::vectorization::{CreatePolicy, DeletePolicy, UpdatePolicy};
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::vectorization;
use api_ops::meta::table::vectorization::Policy;
use api_ops::{Call, OpError};
use api_types::Time;
use api_types::v1::PageQuery;
use api_types::v1::vectorization::{
    CreateVectorPolicy, PatchVectorPolicy, VectorPolicy, VectorPolicyList,
};
use axum::Json;
use axum::extract::{Path, State};
use node_base::{ProviderId, ShareId, VectorPolicyId, limits};

use super::providers::should_retry;
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.of_api(routes!(list_policies)))
        .routes(routes!(create_policy))
        .routes(routes!(get_policy, update_policy, delete_policy))
}

fn present(id: VectorPolicyId, row: Policy) -> VectorPolicy {
    VectorPolicy {
        id: id.to_string(),
        name: row.name,
        provider_id: row.provider.map(|id| id.to_string()),
        share_ids: row.shares.iter().map(ToString::to_string).collect(),
        path_prefixes: row.path_prefixes,
        mime_types: row.mime_types,
        exclude: row.exclude,
        priority: row.priority,
        is_enabled: row.is_enabled,
        created_at: Time(row.created_at),
        updated_at: Time(row.updated_at),
    }
}

/// Returns a policy and its mark.
async fn load(state: &ApiState, call: &Call, id: VectorPolicyId) -> Result<(Policy, u64), OpError> {
    state.ops.query(call, move |tables, viewer| vectorization::policy(tables, viewer, id)).await
}

async fn show(
    state: &ApiState,
    call: &Call,
    id: VectorPolicyId,
) -> Result<Tagged<Json<VectorPolicy>>, OpError> {
    let (row, mark) = load(state, call, id).await?;
    Ok(Tagged(mark, Json(present(id, row))))
}

fn provider_id(text: Option<String>) -> Result<Option<ProviderId>, ApiError> {
    text.map(|text| body_id("body", "provider_id", &text)).transpose()
}

fn share_ids(texts: Option<Vec<String>>) -> Result<Vec<ShareId>, ApiError> {
    texts.iter().flatten().map(|text| body_id("body", "share_ids", text)).collect()
}

/// List embedding policies
#[route(get, path = "/vectorization/policies", tag = "vectorization", params(PageQuery),
    responses((status = 200, description = "A page of policies.", body = VectorPolicyList)))]
async fn list_policies(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<PageQuery>,
) -> Result<Json<VectorPolicyList>, ApiError> {
    let page = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    let (rows, total) = part(state.ops.query(&call, vectorization::policies).await?, page);
    let policies = rows.into_iter().map(|((_, id), row)| present(id, row)).collect();
    Ok(Json(VectorPolicyList { policies, total }))
}

/// Create an embedding policy
///
/// Without policies, all files are embedded. Once an enabled policy includes files, only the files
/// that such a policy matches are embedded.
#[route(post, path = "/vectorization/policies", tag = "vectorization",
    request_body = CreateVectorPolicy,
    responses((status = 201, description = "The new policy.", body = VectorPolicy)))]
async fn create_policy(
    State(state): State<ApiState>,
    AuthenticatedJson(call, new): AuthenticatedJson<CreateVectorPolicy>,
) -> Result<CreatedAs<Tagged<Json<VectorPolicy>>>, ApiError> {
    let row = Box::new(Policy {
        name: new.name,
        provider: provider_id(new.provider_id)?,
        shares: share_ids(Some(new.share_ids))?,
        path_prefixes: new.path_prefixes,
        mime_types: new.mime_types,
        exclude: new.exclude,
        priority: new.priority,
        is_enabled: new.is_enabled.unwrap_or(true),
        ..Policy::default()
    });
    let id = state.ops.propose(&call, CreatePolicy { row }).await?;
    Ok(CreatedAs(show(&state, &call, id).await?))
}

/// Get an embedding policy
#[route(get, path = "/vectorization/policies/{id}", tag = "vectorization",
    responses((status = 200, description = "The policy.", body = VectorPolicy)))]
async fn get_policy(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Tagged<Json<VectorPolicy>>, ApiError> {
    Ok(show(&state, &call, path_id(&id, ResourceKind::VectorPolicy)?).await?)
}

fn patched(old: Policy, patch: PatchVectorPolicy) -> Result<Box<Policy>, ApiError> {
    let list = |new: Option<Option<Vec<String>>>, old| new.map_or(old, Option::unwrap_or_default);
    Ok(Box::new(Policy {
        name: not_null("name", patch.name)?.unwrap_or(old.name),
        provider: patch.provider_id.into_option().map_or(Ok(old.provider), provider_id)?,
        shares: patch.share_ids.into_option().map_or(Ok(old.shares), share_ids)?,
        path_prefixes: list(patch.path_prefixes.into_option(), old.path_prefixes),
        mime_types: list(patch.mime_types.into_option(), old.mime_types),
        exclude: not_null("exclude", patch.exclude)?.unwrap_or(old.exclude),
        priority: not_null("priority", patch.priority)?.unwrap_or(old.priority),
        is_enabled: not_null("is_enabled", patch.is_enabled)?.unwrap_or(old.is_enabled),
        ..old
    }))
}

/// Update an embedding policy
#[route(patch, path = "/vectorization/policies/{id}", tag = "vectorization",
    request_body = PatchVectorPolicy,
    responses((status = 200, description = "The updated policy.", body = VectorPolicy)))]
async fn update_policy(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, patch): AuthenticatedJson<PatchVectorPolicy>,
) -> Result<Tagged<Json<VectorPolicy>>, ApiError> {
    let id = path_id(&id, ResourceKind::VectorPolicy)?;
    for attempt in 1.. {
        let (old, base) = load(&state, &call, id).await?;
        let row = patched(old, patch.clone())?;
        let result = state.ops.propose(&call, UpdatePolicy { id, base, row }).await;
        if !should_retry(&call, &result, attempt) {
            result?;
            break;
        }
    }
    Ok(show(&state, &call, id).await?)
}

/// Delete an embedding policy
#[route(delete, path = "/vectorization/policies/{id}", tag = "vectorization",
    responses((status = 204, description = "The policy was deleted.")))]
async fn delete_policy(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    state
        .ops
        .propose(&call, DeletePolicy { id: path_id(&id, ResourceKind::VectorPolicy)? })
        .await?;
    Ok(Done)
}
