//! Handlers for a tenant's embedding providers.

use api_http::error::ApiError;
use api_http::extract::{Query, bounds, not_null, part, path_id};
use api_http::limits::Cost;
use api_http::response::{CreatedAs, Done, Tagged};
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::Refusal;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::vectorization;
use api_ops::meta::table::vectorization as rows;
use api_ops::{Call, OpError};
use api_search::{HealthState, ProviderChange};
use api_types::Time;
use api_types::v1::PageQuery;
use api_types::v1::vectorization::{
    CreateProvider, PatchProvider, Provider, ProviderHealth, ProviderKind, ProviderList,
    ProviderStatus, ProviderTest,
};
use axum::Json;
use axum::extract::{Path, State};
use node_base::{ProviderId, TenantId, limits};

use crate::state::ApiState;

/// How often a PATCH is tried when other requests change the same row.
const UPDATE_ATTEMPTS_MAX: u32 = 5;

const KINDS: [(ProviderKind, rows::ProviderKind); 6] = [
    (ProviderKind::Local, rows::ProviderKind::Local),
    (ProviderKind::Openai, rows::ProviderKind::OpenAi),
    (ProviderKind::OpenaiCompatible, rows::ProviderKind::OpenAiCompatible),
    (ProviderKind::Cohere, rows::ProviderKind::Cohere),
    (ProviderKind::Bedrock, rows::ProviderKind::Bedrock),
    (ProviderKind::Huggingface, rows::ProviderKind::HuggingFace),
];

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.of_api(routes!(list_providers)))
        .routes(routes!(create_provider))
        .routes(routes!(get_provider, update_provider, delete_provider))
        .routes(routes!(test_provider))
}

/// Returns whether to repeat an update that lost a race, for a client without a precondition.
pub(super) fn should_retry(call: &Call, result: &Result<(), OpError>, attempt: u32) -> bool {
    matches!(result, Err(OpError::Refused(Refusal::PreconditionFailed)))
        && call.if_revision.is_none()
        && attempt < UPDATE_ATTEMPTS_MAX
}

fn present(state: &ApiState, tenant: TenantId, id: ProviderId, row: rows::Provider) -> Provider {
    let health = state.providers.health(tenant, id, &row);
    let status = match health.state {
        HealthState::Unknown => ProviderStatus::Unknown,
        HealthState::Healthy => ProviderStatus::Healthy,
        HealthState::Failing => ProviderStatus::Failing,
    };
    let kinds = KINDS.iter().find(|(_, stored)| *stored == row.kind);
    Provider {
        id: id.to_string(),
        name: row.name,
        kind: kinds.expect("every kind is listed").0,
        endpoint: row.endpoint,
        region: row.region,
        model: row.model,
        dimension: row.dimension,
        max_tokens_per_request: row.max_tokens_per_request,
        has_api_key: row.api_key.is_some(),
        is_default: row.is_default,
        health: ProviderHealth { status, error: health.error },
        created_at: Time(row.created_at),
        updated_at: Time(row.updated_at),
    }
}

async fn show(
    state: &ApiState,
    call: &Call,
    id: ProviderId,
) -> Result<Tagged<Json<Provider>>, OpError> {
    let (row, mark) = state.providers.get(call, id).await?;
    Ok(Tagged(mark, Json(present(state, call.tenant(), id, row))))
}

/// List embedding providers
#[route(get, path = "/vectorization/providers", tag = "vectorization", params(PageQuery),
    responses((status = 200, description = "A page of providers.", body = ProviderList)))]
async fn list_providers(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<PageQuery>,
) -> Result<Json<ProviderList>, ApiError> {
    let page = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    let (rows, total) = part(state.ops.query(&call, vectorization::providers).await?, page);
    let providers = rows.into_iter().map(|((tenant, id), row)| present(&state, tenant, id, row));
    Ok(Json(ProviderList { providers: providers.collect(), total }))
}

/// Create an embedding provider
///
/// A tenant's first provider becomes its default and turns `vectorization_enabled` on. From then
/// on, the text of the tenant's files is sent to it, unless a policy excludes them.
#[route(post, path = "/vectorization/providers", tag = "vectorization",
    request_body = CreateProvider,
    responses((status = 201, description = "The new provider.", body = Provider)))]
async fn create_provider(
    State(state): State<ApiState>,
    AuthenticatedJson(call, new): AuthenticatedJson<CreateProvider>,
) -> Result<CreatedAs<Tagged<Json<Provider>>>, ApiError> {
    let kinds = KINDS.iter().find(|(public, _)| *public == new.kind);
    let change = ProviderChange {
        name: Some(new.name),
        endpoint: Some(new.endpoint),
        region: Some(new.region),
        api_key: Some(new.api_key.map(|key| key.0)),
        model: new.model,
        dimension: new.dimension,
        max_tokens_per_request: Some(new.max_tokens_per_request),
        is_default: new.is_default,
    };
    let id = state.providers.create(&call, kinds.expect("every kind is listed").1, change).await?;
    Ok(CreatedAs(show(&state, &call, id).await?))
}

/// Get an embedding provider
#[route(get, path = "/vectorization/providers/{id}", tag = "vectorization",
    responses((status = 200, description = "The provider.", body = Provider)))]
async fn get_provider(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Tagged<Json<Provider>>, ApiError> {
    Ok(show(&state, &call, path_id(&id, ResourceKind::Provider)?).await?)
}

/// Update an embedding provider
///
/// With another endpoint, region, model or dimension, the files are embedded again.
#[route(patch, path = "/vectorization/providers/{id}", tag = "vectorization",
    request_body = PatchProvider,
    responses((status = 200, description = "The updated provider.", body = Provider)))]
async fn update_provider(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, patch): AuthenticatedJson<PatchProvider>,
) -> Result<Tagged<Json<Provider>>, ApiError> {
    let id = path_id(&id, ResourceKind::Provider)?;
    let change = ProviderChange {
        name: not_null("name", patch.name)?,
        endpoint: patch.endpoint.into_option(),
        region: patch.region.into_option(),
        api_key: patch.api_key.into_option().map(|key| key.map(|key| key.0)),
        model: not_null("model", patch.model)?,
        dimension: not_null("dimension", patch.dimension)?,
        max_tokens_per_request: patch.max_tokens_per_request.into_option(),
        is_default: not_null("is_default", patch.is_default)?,
    };
    for attempt in 1.. {
        let result = state.providers.update(&call, id, change.clone()).await;
        if !should_retry(&call, &result, attempt) {
            result?;
            break;
        }
    }
    Ok(show(&state, &call, id).await?)
}

/// Delete an embedding provider
///
/// The default can be deleted only if it is the last provider, which turns
/// `vectorization_enabled` off.
#[route(delete, path = "/vectorization/providers/{id}", tag = "vectorization",
    responses(
        (status = 204, description = "The provider was deleted."),
        (status = 422, description = "A policy uses the provider, or it is the default.",
            body = api_types::v1::error::ErrorBody)))]
async fn delete_provider(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    state.providers.delete(&call, path_id(&id, ResourceKind::Provider)?).await?;
    Ok(Done)
}

/// Test an embedding provider
///
/// Embeds one short text from the responding node. A local model is downloaded first if necessary.
#[route(post, path = "/vectorization/providers/{id}/test", tag = "vectorization",
    responses((status = 200, description = "The result, also if the provider failed.",
        body = ProviderTest)))]
async fn test_provider(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Json<ProviderTest>, ApiError> {
    let id = path_id(&id, ResourceKind::Provider)?;
    let (row, _) = state.providers.get(&call, id).await?;
    let started = state.world.now();
    let result = match state.providers.embedder(call.tenant(), id, &row).await {
        Ok(embedder) => Box::pin(embedder.test()).await,
        Err(error) => Err(error),
    };
    Ok(Json(ProviderTest {
        success: result.is_ok(),
        dimension: result.is_ok().then_some(row.dimension),
        latency_ms: u64::try_from(state.world.now().since(started).as_millis()).unwrap_or(u64::MAX),
        error: result.err().map(|error| error.to_string()),
    }))
}
