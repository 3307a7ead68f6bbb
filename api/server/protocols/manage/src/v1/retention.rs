//! Handlers for retention policies.

use api_http::error::ApiError;
use api_http::extract::{Query, bounds, not_null, part, path_id};
use api_http::limits::Cost;
use api_http::response::{CreatedAs, Done, Tagged};
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::compliance::confirmation;
use api_ops::meta::command::compliance::{DeletePolicy, PutPolicy, RunRetention};
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::compliance as query;
use api_ops::meta::query::compliance::PolicyView;
use api_ops::meta::table::compliance as rows;
use api_ops::meta::table::compliance::{RetentionTerms, Subject};
use api_ops::{Call, OpError};
use api_types::v1::PageQuery;
use api_types::v1::compliance::{
    CreateRetentionPolicy, DueFile, PatchRetentionPolicy, RetentionAction, RetentionPolicy,
    RetentionPolicyList, RetentionPreview, RetentionTrigger, ScopeType,
};
use api_types::v1::jobs::Job;
use api_types::{Patch, Time};
use axum::Json;
use axum::extract::{Path, State};
use http::StatusCode;
use node_base::{RetentionPolicyId, limits};

use super::legal_holds::{description, scope_type, subject};
use super::providers::should_retry;
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.of_api(routes!(list_retention_policies)))
        .routes(routes!(create_retention_policy))
        .routes(routes!(get_retention_policy, update_retention_policy, delete_retention_policy))
        .routes(routes!(preview_retention_policy))
        .routes(routes!(preview_retention_update))
        .routes(routes!(run_retention))
}

const fn trigger_row(trigger: RetentionTrigger) -> rows::RetentionTrigger {
    match trigger {
        RetentionTrigger::Creation => rows::RetentionTrigger::Creation,
        RetentionTrigger::Modification => rows::RetentionTrigger::Modification,
    }
}

const fn action_row(action: RetentionAction) -> rows::RetentionAction {
    match action {
        RetentionAction::Delete => rows::RetentionAction::Delete,
        RetentionAction::Archive => rows::RetentionAction::Archive,
        RetentionAction::Quarantine => rows::RetentionAction::Quarantine,
    }
}

fn scope(kind: ScopeType, ids: &[String]) -> Result<Vec<Subject>, ApiError> {
    if ids.is_empty() {
        return Ok(vec![subject(kind, "scope_ids", None)?]);
    }
    let subjects = ids.iter().map(|id| subject(kind, "scope_ids", Some(id)));
    let mut subjects = subjects.collect::<Result<Vec<_>, _>>()?;
    subjects.sort_unstable();
    subjects.dedup();
    Ok(subjects)
}

fn type_of(terms: &RetentionTerms) -> ScopeType {
    terms.scope.first().copied().map_or(ScopeType::Tenant, scope_type)
}

fn present(view: PolicyView) -> RetentionPolicy {
    let terms = &view.row.terms;
    let named = terms.scope.iter().zip(view.names).filter(|(one, _)| **one != Subject::Tenant);
    let (scope_ids, scope_names): (Vec<String>, Vec<String>) =
        named.map(|(one, name)| (one.id_text(), name.unwrap_or_else(|| one.id_text()))).unzip();
    RetentionPolicy {
        id: view.id.to_string(),
        name: view.row.name,
        description: view.row.description,
        scope_type: type_of(terms),
        scope_ids,
        scope_names,
        trigger: match terms.trigger {
            rows::RetentionTrigger::Creation => RetentionTrigger::Creation,
            rows::RetentionTrigger::Modification => RetentionTrigger::Modification,
        },
        minimum_days: terms.minimum_days,
        retention_days: terms.retention_days,
        action: match terms.action {
            rows::RetentionAction::Delete => RetentionAction::Delete,
            rows::RetentionAction::Archive => RetentionAction::Archive,
            rows::RetentionAction::Quarantine => RetentionAction::Quarantine,
        },
        created_by: view.row.created_by.to_string(),
        created_at: Time(view.row.created_at),
        updated_at: Time(view.row.updated_at),
    }
}

fn created(new: CreateRetentionPolicy) -> Result<PutPolicy, ApiError> {
    let terms = RetentionTerms {
        scope: scope(new.scope_type, &new.scope_ids)?,
        trigger: trigger_row(new.trigger),
        minimum_days: new.minimum_days,
        retention_days: new.retention_days,
        action: action_row(new.action),
    };
    let description = new.description.unwrap_or_default();
    Ok(PutPolicy { replaces: None, name: new.name, description, terms })
}

fn patched(view: PolicyView, patch: PatchRetentionPolicy) -> Result<PutPolicy, ApiError> {
    let old = view.row.terms;
    let kind = not_null("scope_type", patch.scope_type)?.unwrap_or(type_of(&old));
    let terms = RetentionTerms {
        scope: match not_null("scope_ids", patch.scope_ids)? {
            None if kind == type_of(&old) => old.scope,
            ids => scope(kind, &ids.unwrap_or_default())?,
        },
        trigger: not_null("trigger", patch.trigger)?.map_or(old.trigger, trigger_row),
        minimum_days: not_null("minimum_days", patch.minimum_days)?.unwrap_or(old.minimum_days),
        retention_days: match patch.retention_days {
            Patch::Absent => old.retention_days,
            Patch::Clear => None,
            Patch::Set(days) => Some(days),
        },
        action: not_null("action", patch.action)?.map_or(old.action, action_row),
    };
    Ok(PutPolicy {
        replaces: Some((view.id, view.mark)),
        name: not_null("name", patch.name)?.unwrap_or(view.row.name),
        description: description(patch.description).unwrap_or(view.row.description),
        terms,
    })
}

async fn read(state: &ApiState, call: &Call, id: RetentionPolicyId) -> Result<PolicyView, OpError> {
    state.ops.query(call, move |tables, viewer| query::policy(tables, viewer, id)).await
}

async fn show(
    state: &ApiState,
    call: &Call,
    id: RetentionPolicyId,
) -> Result<Tagged<Json<RetentionPolicy>>, OpError> {
    let view = read(state, call, id).await?;
    Ok(Tagged(view.mark, Json(present(view))))
}

async fn preview(
    state: &ApiState,
    call: &Call,
    policy: PutPolicy,
) -> Result<Json<RetentionPreview>, ApiError> {
    let replaces = policy.replaces.map(|(id, _)| id);
    let found =
        Box::pin(state.ops.compliance().preview_retention(call, replaces, &policy.terms)).await?;
    let sample = found.sample.into_iter();
    Ok(Json(RetentionPreview {
        files: found.files,
        due: found.due,
        due_bytes: found.due_bytes,
        held: found.held,
        kept_longer: found.kept_longer,
        sample: sample.map(|(id, path)| DueFile { file_id: id.to_string(), path }).collect(),
        confirmation: (found.due > 0).then(|| confirmation(replaces, &policy.terms)),
    }))
}

/// List retention policies
#[route(get, path = "/enterprise/retention-policies", tag = "compliance", params(PageQuery),
    responses((status = 200, description = "A page of policies.", body = RetentionPolicyList)))]
async fn list_retention_policies(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(paging): Query<PageQuery>,
) -> Result<Json<RetentionPolicyList>, ApiError> {
    let page = bounds(paging.limit, paging.offset, limits::PAGE_MAX)?;
    let (found, total) = part(state.ops.query(&call, query::policies).await?, page);
    Ok(Json(RetentionPolicyList { policies: found.into_iter().map(present).collect(), total }))
}

/// Create a retention policy
///
/// Its minimum applies at once, and a job takes its action now and then daily. If the action is
/// already due for a file, the request needs the `confirmation` from a preview.
#[route(post, path = "/enterprise/retention-policies", tag = "compliance",
    request_body = CreateRetentionPolicy,
    responses((status = 201, description = "The new policy.", body = RetentionPolicy)))]
async fn create_retention_policy(
    State(state): State<ApiState>,
    AuthenticatedJson(call, new): AuthenticatedJson<CreateRetentionPolicy>,
) -> Result<CreatedAs<Tagged<Json<RetentionPolicy>>>, ApiError> {
    let (confirmed, policy) = (new.confirmation.clone(), created(new)?);
    let id =
        Box::pin(state.ops.compliance().put_retention_policy(&call, policy, confirmed.as_deref()))
            .await?;
    Ok(CreatedAs(show(&state, &call, id).await?))
}

/// Preview a new retention policy
///
/// Changes nothing.
#[route(post, path = "/enterprise/retention-policies/preview", tag = "compliance",
    request_body = CreateRetentionPolicy,
    responses((status = 200, description = "What it would do now.", body = RetentionPreview)))]
async fn preview_retention_policy(
    State(state): State<ApiState>,
    AuthenticatedJson(call, new): AuthenticatedJson<CreateRetentionPolicy>,
) -> Result<Json<RetentionPreview>, ApiError> {
    preview(&state, &call, created(new)?).await
}

/// Preview changes to a retention policy
///
/// Changes nothing. With an empty object, it previews the policy as it is.
#[route(post, path = "/enterprise/retention-policies/{id}/preview", tag = "compliance",
    params(("id" = String, Path)), request_body = PatchRetentionPolicy,
    responses((status = 200, description = "What it would do now.", body = RetentionPreview)))]
async fn preview_retention_update(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, patch): AuthenticatedJson<PatchRetentionPolicy>,
) -> Result<Json<RetentionPreview>, ApiError> {
    let view = read(&state, &call, path_id(&id, ResourceKind::RetentionPolicy)?).await?;
    preview(&state, &call, patched(view, patch)?).await
}

/// Get a retention policy
#[route(get, path = "/enterprise/retention-policies/{id}", tag = "compliance",
    params(("id" = String, Path)),
    responses((status = 200, description = "The policy.", body = RetentionPolicy)))]
async fn get_retention_policy(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Tagged<Json<RetentionPolicy>>, ApiError> {
    Ok(show(&state, &call, path_id(&id, ResourceKind::RetentionPolicy)?).await?)
}

/// Update a retention policy
///
/// If the action is then due for a file, the request needs the `confirmation` from a preview.
#[route(patch, path = "/enterprise/retention-policies/{id}", tag = "compliance",
    params(("id" = String, Path)), request_body = PatchRetentionPolicy,
    responses((status = 200, description = "The updated policy.", body = RetentionPolicy)))]
async fn update_retention_policy(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, patch): AuthenticatedJson<PatchRetentionPolicy>,
) -> Result<Tagged<Json<RetentionPolicy>>, ApiError> {
    let id = path_id(&id, ResourceKind::RetentionPolicy)?;
    for attempt in 1.. {
        let view = read(&state, &call, id).await?;
        let unchanged = confirmation(Some(id), &view.row.terms);
        let policy = patched(view, patch.clone())?;
        // Terms that stay as they are need no confirmation.
        let confirmed = patch.confirmation.as_deref().unwrap_or(&unchanged);
        let put =
            Box::pin(state.ops.compliance().put_retention_policy(&call, policy, Some(confirmed)));
        let result = put.await.map(drop);
        if !should_retry(&call, &result, attempt) {
            result?;
            break;
        }
    }
    Ok(show(&state, &call, id).await?)
}

/// Delete a retention policy
///
/// Its minimum ends at once. Actions that it has taken are not undone.
#[route(delete, path = "/enterprise/retention-policies/{id}", tag = "compliance",
    params(("id" = String, Path)),
    responses((status = 204, description = "The policy was deleted.")))]
async fn delete_retention_policy(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    state
        .ops
        .propose(&call, DeletePolicy { id: path_id(&id, ResourceKind::RetentionPolicy)? })
        .await?;
    Ok(Done)
}

/// Run the retention policies now
#[route(post, path = "/enterprise/retention-policies/run", tag = "compliance",
    responses((status = 202, description = "The job.", body = Job)))]
async fn run_retention(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<(StatusCode, Json<Job>), ApiError> {
    let id = state.ops.propose(&call, RunRetention {}).await?;
    Ok((
        StatusCode::ACCEPTED,
        Json(super::jobs::present(id, state.ops.jobs().job(&call, id).await?)),
    ))
}
