//! Handlers for content rules.

use api_http::error::ApiError;
use api_http::extract::{Query, bounds, not_null, part, path_id};
use api_http::limits::Cost;
use api_http::response::{CreatedAs, Done, Tagged};
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::command::content_rule::Delete;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::content_rule as query;
use api_ops::meta::table::content_rule as rows;
use api_ops::meta::table::content_rule::{PatternKind, RuleAction};
use api_ops::{Call, OpError};
use api_types::Time;
use api_types::v1::PageQuery;
use api_types::v1::content_rules::{
    ContentRule, ContentRuleAction, ContentRuleList, ContentRuleType, CreateContentRule,
    PatchContentRule,
};
use axum::Json;
use axum::extract::{Path, State};
use node_base::{ContentRuleId, Timestamp, limits};

use super::providers::should_retry;
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.of_api(routes!(list_content_rules)))
        .routes(routes!(create_content_rule))
        .routes(routes!(get_content_rule, update_content_rule, delete_content_rule))
}

const fn kind_row(kind: ContentRuleType) -> PatternKind {
    match kind {
        ContentRuleType::Keyword => PatternKind::Keyword,
        ContentRuleType::Dictionary => PatternKind::Dictionary,
        ContentRuleType::Regex => PatternKind::Regex,
    }
}

const fn action_row(action: ContentRuleAction) -> RuleAction {
    match action {
        ContentRuleAction::Warn => RuleAction::Warn,
        ContentRuleAction::BlockExternal => RuleAction::BlockExternal,
    }
}

fn present(id: ContentRuleId, row: rows::ContentRule) -> ContentRule {
    ContentRule {
        id: id.to_string(),
        name: row.name,
        rule_type: match row.kind {
            PatternKind::Keyword => ContentRuleType::Keyword,
            PatternKind::Dictionary => ContentRuleType::Dictionary,
            PatternKind::Regex => ContentRuleType::Regex,
        },
        pattern: row.pattern,
        action: match row.action {
            RuleAction::Warn => ContentRuleAction::Warn,
            RuleAction::BlockExternal => ContentRuleAction::BlockExternal,
        },
        case_sensitive: row.is_case_sensitive,
        match_unreadable: row.matches_unreadable,
        enabled: row.is_enabled,
        created_at: Time(row.created_at),
        updated_at: Time(row.updated_at),
    }
}

async fn read(
    state: &ApiState,
    call: &Call,
    id: ContentRuleId,
) -> Result<(rows::ContentRule, u64), OpError> {
    state.ops.query(call, move |tables, viewer| query::get(tables, viewer, id)).await
}

async fn show(
    state: &ApiState,
    call: &Call,
    id: ContentRuleId,
) -> Result<Tagged<Json<ContentRule>>, OpError> {
    let (row, mark) = read(state, call, id).await?;
    Ok(Tagged(mark, Json(present(id, row))))
}

/// List content rules
#[route(get, path = "/enterprise/dlp/rules", tag = "audit", params(PageQuery),
    responses((status = 200, description = "A page of rules.", body = ContentRuleList)))]
async fn list_content_rules(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(paging): Query<PageQuery>,
) -> Result<Json<ContentRuleList>, ApiError> {
    let page = bounds(paging.limit, paging.offset, limits::PAGE_MAX)?;
    let (found, total) = part(state.ops.query(&call, query::list).await?, page);
    let rules = found.into_iter().map(|((_, id), row)| present(id, row));
    Ok(Json(ContentRuleList { rules: rules.collect(), total }))
}

/// Create a content rule
///
/// The rule applies at once, also to existing files and links.
#[route(post, path = "/enterprise/dlp/rules", tag = "audit",
    request_body = CreateContentRule,
    responses((status = 201, description = "The new rule.", body = ContentRule)))]
async fn create_content_rule(
    State(state): State<ApiState>,
    AuthenticatedJson(call, new): AuthenticatedJson<CreateContentRule>,
) -> Result<CreatedAs<Tagged<Json<ContentRule>>>, ApiError> {
    let row = rows::ContentRule {
        name: new.name,
        kind: kind_row(new.rule_type),
        pattern: new.pattern,
        is_case_sensitive: new.case_sensitive.unwrap_or(false),
        action: action_row(new.action),
        matches_unreadable: new.match_unreadable.unwrap_or(false),
        is_enabled: new.enabled.unwrap_or(true),
        created_at: Timestamp::default(),
        updated_at: Timestamp::default(),
    };
    let id = Box::pin(state.ops.content_rules().create_content_rule(&call, row)).await?;
    Ok(CreatedAs(show(&state, &call, id).await?))
}

/// Get a content rule
#[route(get, path = "/enterprise/dlp/rules/{id}", tag = "audit",
    responses((status = 200, description = "The rule.", body = ContentRule)))]
async fn get_content_rule(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Tagged<Json<ContentRule>>, ApiError> {
    Ok(show(&state, &call, path_id(&id, ResourceKind::ContentRule)?).await?)
}

fn patched(old: rows::ContentRule, patch: PatchContentRule) -> Result<rows::ContentRule, ApiError> {
    let case_sensitive = not_null("case_sensitive", patch.case_sensitive)?;
    let match_unreadable = not_null("match_unreadable", patch.match_unreadable)?;
    Ok(rows::ContentRule {
        name: not_null("name", patch.name)?.unwrap_or(old.name),
        kind: not_null("rule_type", patch.rule_type)?.map_or(old.kind, kind_row),
        pattern: not_null("pattern", patch.pattern)?.unwrap_or(old.pattern),
        is_case_sensitive: case_sensitive.unwrap_or(old.is_case_sensitive),
        action: not_null("action", patch.action)?.map_or(old.action, action_row),
        matches_unreadable: match_unreadable.unwrap_or(old.matches_unreadable),
        is_enabled: not_null("enabled", patch.enabled)?.unwrap_or(old.is_enabled),
        ..old
    })
}

/// Update a content rule
#[route(patch, path = "/enterprise/dlp/rules/{id}", tag = "audit",
    request_body = PatchContentRule,
    responses((status = 200, description = "The updated rule.", body = ContentRule)))]
async fn update_content_rule(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, patch): AuthenticatedJson<PatchContentRule>,
) -> Result<Tagged<Json<ContentRule>>, ApiError> {
    let id = path_id(&id, ResourceKind::ContentRule)?;
    for attempt in 1.. {
        let (old, base) = read(&state, &call, id).await?;
        let row = patched(old, patch.clone())?;
        let result =
            Box::pin(state.ops.content_rules().update_content_rule(&call, (id, base), row)).await;
        if !should_retry(&call, &result, attempt) {
            result?;
            break;
        }
    }
    Ok(show(&state, &call, id).await?)
}

/// Delete a content rule
#[route(delete, path = "/enterprise/dlp/rules/{id}", tag = "audit",
    responses((status = 204, description = "The rule was deleted.")))]
async fn delete_content_rule(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    state.ops.propose(&call, Delete { id: path_id(&id, ResourceKind::ContentRule)? }).await?;
    Ok(Done)
}
