//! Handlers for webhooks and SIEM sinks.

use api_http::error::ApiError;
use api_http::extract::{Query, bounds, not_null, part, path_id};
use api_http::limits::Cost;
use api_http::response::{CreatedAs, Done, Tagged};
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::Refusal;
use api_ops::meta::command::webhook::{Delete, Dismiss, Resend, Resume};
use api_ops::meta::outcome::{Invalid, ResourceKind};
use api_ops::meta::query::webhook as query;
use api_ops::meta::query::webhook::WebhookState;
use api_ops::meta::table::webhook::{Delivery, WebhookKind};
use api_ops::{Call, OpError};
use api_types::Time;
use api_types::v1::PageQuery;
use api_types::v1::webhooks::{
    CreateWebhook, DeferredAction, DeliveriesQuery, DeliveryStatus, PatchWebhook, RetryWebhook,
    SetAsideAction, Webhook, WebhookDelivery, WebhookDeliveryList, WebhookList, WebhookStatus,
    WebhookType,
};
use api_webhooks::{WebhookChange, selects_action};
use axum::Json;
use axum::extract::{Path, State};
use http::{HeaderMap, HeaderValue, header};
use node_base::{WebhookId, limits};

use super::providers::should_retry;
use crate::state::ApiState;

/// The most patterns that a warning names. Proxies limit the size of response headers.
const WARNED_PATTERNS_MAX: usize = 8;

type TaggedWebhook = Tagged<Json<Webhook>>;

const KINDS: [(WebhookType, WebhookKind); 5] = [
    (WebhookType::Webhook, WebhookKind::Webhook),
    (WebhookType::Https, WebhookKind::Https),
    (WebhookType::SplunkHec, WebhookKind::SplunkHec),
    (WebhookType::Elastic, WebhookKind::Elastic),
    (WebhookType::Syslog, WebhookKind::Syslog),
];

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.of_api(routes!(list_webhooks)))
        .routes(routes!(create_webhook))
        .routes(routes!(get_webhook, update_webhook, delete_webhook))
        .routes(Cost::LIST.of_api(routes!(list_webhook_deliveries)))
        .routes(routes!(test_webhook))
        .routes(routes!(retry_webhook))
}

fn present(state: WebhookState) -> Webhook {
    let WebhookState { id, row, cursor, newest, set_aside, is_paused, deferred, .. } = state;
    let deferred_error = deferred.iter().find_map(|(_, it)| it.last_error.clone());
    let is_failing = cursor.failures > 0 || deferred_error.is_some();
    let kinds = KINDS.iter().find(|(_, stored)| *stored == row.kind);
    let deferred = deferred
        .into_iter()
        .map(|(action, it)| DeferredAction::new(action, it.waiting.events, it.last_error));
    let unknown_events = row.events.iter().filter(|it| !selects_action(it)).cloned().collect();
    Webhook {
        id: id.to_string(),
        name: row.name,
        kind: kinds.expect("every kind is listed").0,
        url: row.url,
        events: row.events,
        enabled: row.is_enabled,
        has_secret: row.secret.is_some(),
        ca_certificate: row.ca_certificate,
        status: match (row.is_enabled && !is_paused, is_failing) {
            (false, _) => WebhookStatus::Disabled,
            (true, false) => WebhookStatus::Active,
            (true, true) => WebhookStatus::Failing,
        },
        last_error: cursor.last_error.or(deferred_error),
        last_delivered_at: cursor.delivered_at.map(Time),
        backlog: newest.saturating_sub(cursor.after),
        retrying: cursor.retries,
        set_aside: set_aside.listed,
        unlisted_from_number: set_aside.unlisted_from,
        created_at: Time(row.created_at),
        updated_at: Time(row.updated_at),
        paused: is_paused,
        deferred: deferred.collect(),
        unknown_events,
    }
}

/// Returns a `Warning` for patterns that select nothing. A later release may add their actions.
fn warning(details: &Webhook) -> HeaderMap {
    let mut headers = HeaderMap::new();
    let unknown = &details.unknown_events;
    let named = unknown[..unknown.len().min(WARNED_PATTERNS_MAX)].join(", ");
    let text = format!("299 - \"These events select no existing action: {named}\"");
    if !unknown.is_empty()
        && let Ok(value) = HeaderValue::try_from(text)
    {
        headers.insert(header::WARNING, value);
    }
    headers
}

fn present_delivery(id: WebhookId, delivery: Delivery) -> WebhookDelivery {
    let Delivery { attempt, at, ordinal, next_attempt_at } = delivery;
    let event_id = attempt.event.to_string();
    WebhookDelivery {
        delivery_id: api_webhooks::delivery_id(id, &event_id),
        event_id,
        event_number: attempt.number,
        action: attempt.action,
        event_count: attempt.events,
        attempt: ordinal,
        status: match (&attempt.error, next_attempt_at) {
            (None, _) => DeliveryStatus::Delivered,
            (Some(_), Some(_)) => DeliveryStatus::Retrying,
            (Some(_), None) => DeliveryStatus::Failed,
        },
        response_status: attempt.response_status,
        error: attempt.error,
        duration_ms: attempt.duration_ms,
        attempted_at: Time(at),
        next_attempt_at: next_attempt_at.map(Time),
    }
}

async fn show(
    state: &ApiState,
    call: &Call,
    id: WebhookId,
) -> Result<Tagged<Json<Webhook>>, OpError> {
    let found = state.webhooks.get(call, id).await?;
    Ok(Tagged(found.mark, Json(present(*found))))
}

/// List webhooks and SIEM sinks
#[route(get, path = "/webhooks", tag = "audit", params(PageQuery),
    responses((status = 200, description = "A page of webhooks.", body = WebhookList)))]
async fn list_webhooks(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(paging): Query<PageQuery>,
) -> Result<Json<WebhookList>, ApiError> {
    let page = bounds(paging.limit, paging.offset, limits::PAGE_MAX)?;
    let (rows, total) = part(state.ops.query(&call, query::list).await?, page);
    Ok(Json(WebhookList { webhooks: rows.into_iter().map(present).collect(), total }))
}

/// Create a webhook or SIEM sink
///
/// It receives the selected audit events from now on, each at least once. A webhook's request has
/// one event as its body, and the headers `X-ScaiDrive-Event`, `X-ScaiDrive-Delivery-Id` and
/// `X-ScaiDrive-Signature` (`sha256=` and the hexadecimal HMAC-SHA256 of the body). It is retried
/// after 30 s, 1 min, 5 min, 15 min, 1 h, 6 h and 24 h. The URL must be a public address, or one
/// that the operator has allowed.
///
/// An entry of `events` that selects no existing action is accepted, with a `Warning` header.
#[route(post, path = "/webhooks", tag = "audit", request_body = CreateWebhook,
    responses((status = 201, description = "The new webhook.", body = Webhook)))]
async fn create_webhook(
    State(state): State<ApiState>,
    AuthenticatedJson(call, new): AuthenticatedJson<CreateWebhook>,
) -> Result<(HeaderMap, CreatedAs<TaggedWebhook>), ApiError> {
    let kinds = KINDS.iter().find(|(public, _)| *public == new.kind.unwrap_or_default());
    let kind = kinds.expect("every kind is listed").1;
    let change = WebhookChange {
        name: new.name,
        url: Some(new.url),
        secret: Some(new.secret.map(|secret| secret.0)),
        ca_certificate: Some(new.ca_certificate),
        events: new.events,
        is_enabled: new.enabled,
    };
    let id = Box::pin(state.webhooks.create(&call, kind, change)).await?;
    let shown = show(&state, &call, id).await?;
    Ok((warning(&shown.1), CreatedAs(shown)))
}

/// Get a webhook
#[route(get, path = "/webhooks/{id}", tag = "audit",
    responses((status = 200, description = "The webhook.", body = Webhook)))]
async fn get_webhook(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Tagged<Json<Webhook>>, ApiError> {
    Ok(show(&state, &call, path_id(&id, ResourceKind::Webhook)?).await?)
}

/// Update a webhook
///
/// Events that wait for a retry are sent at once.
#[route(patch, path = "/webhooks/{id}", tag = "audit", request_body = PatchWebhook,
    responses((status = 200, description = "The updated webhook.", body = Webhook)))]
async fn update_webhook(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, patch): AuthenticatedJson<PatchWebhook>,
) -> Result<(HeaderMap, TaggedWebhook), ApiError> {
    let id = path_id(&id, ResourceKind::Webhook)?;
    let change = WebhookChange {
        name: not_null("name", patch.name)?,
        url: not_null("url", patch.url)?,
        secret: patch.secret.into_option().map(|secret| secret.map(|secret| secret.0)),
        ca_certificate: patch.ca_certificate.into_option(),
        events: not_null("events", patch.events)?,
        is_enabled: not_null("enabled", patch.enabled)?,
    };
    for attempt in 1.. {
        let result = Box::pin(state.webhooks.update(&call, id, change.clone())).await;
        if !should_retry(&call, &result, attempt) {
            result?;
            break;
        }
    }
    let shown = show(&state, &call, id).await?;
    Ok((warning(&shown.1), shown))
}

/// Delete a webhook
///
/// Its retries and its delivery log are deleted with it.
#[route(delete, path = "/webhooks/{id}", tag = "audit",
    responses((status = 204, description = "The webhook was deleted.")))]
async fn delete_webhook(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    state.ops.propose(&call, Delete { id: path_id(&id, ResourceKind::Webhook)? }).await?;
    Ok(Done)
}

/// List a webhook's delivery attempts
#[route(get, path = "/webhooks/{id}/deliveries", tag = "audit",
    params(PageQuery, DeliveriesQuery),
    responses((status = 200, description = "A page of attempts.", body = WebhookDeliveryList)))]
async fn list_webhook_deliveries(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
    Query(paging): Query<PageQuery>,
    Query(filter): Query<DeliveriesQuery>,
) -> Result<Json<WebhookDeliveryList>, ApiError> {
    let id: WebhookId = path_id(&id, ResourceKind::Webhook)?;
    let page = bounds(paging.limit, paging.offset, limits::PAGE_MAX)?;
    let list = if filter.set_aside == Some(true) { query::set_aside } else { query::deliveries };
    let page = state.ops.query(&call, move |tables, viewer| list(tables, viewer, id, page)).await?;
    let deliveries = page.items.into_iter().map(|delivery| present_delivery(id, delivery));
    Ok(Json(WebhookDeliveryList { deliveries: deliveries.collect(), total: page.total }))
}

/// Test a webhook
///
/// Sends the event `webhook.test` once, from the responding node, and waits for the result.
#[route(post, path = "/webhooks/{id}/test", tag = "audit",
    responses((status = 200, description = "The attempt, also if it failed.",
        body = WebhookDelivery)))]
async fn test_webhook(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Json<WebhookDelivery>, ApiError> {
    let id = path_id(&id, ResourceKind::Webhook)?;
    let attempt = Box::pin(state.webhooks.test(&call, id)).await?;
    let delivery = Delivery { attempt, at: state.world.wall(), ordinal: 1, next_attempt_at: None };
    Ok(Json(present_delivery(id, delivery)))
}

/// Retry a webhook's deliveries
///
/// Sends the events that wait for a retry at once, and optionally replays earlier events.
/// With `set_aside`, it resends or dismisses the events that were given up on instead.
#[route(post, path = "/webhooks/{id}/retry", tag = "audit", request_body = RetryWebhook,
    responses((status = 200, description = "The webhook.", body = Webhook)))]
async fn retry_webhook(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, retry): AuthenticatedJson<RetryWebhook>,
) -> Result<Tagged<Json<Webhook>>, ApiError> {
    let id = path_id(&id, ResourceKind::Webhook)?;
    let invalid = |field, rule: &str| Refusal::invalid(field, Invalid::Rule(rule.to_owned()));
    match (retry.set_aside, retry.event_number, retry.from_number) {
        (None, None, from) => state.ops.propose(&call, Resume { id, from }).await?,
        (Some(SetAsideAction::Resend), number, None) => {
            state.ops.propose(&call, Resend { id, number }).await?;
        }
        (Some(SetAsideAction::Dismiss), number, None) => {
            state.ops.propose(&call, Dismiss { id, number }).await?;
        }
        (None, Some(_), _) => return Err(invalid("event_number", "needs set_aside").into()),
        (Some(_), _, Some(_)) => {
            return Err(invalid("from_number", "cannot be combined with set_aside").into());
        }
    }
    Ok(show(&state, &call, id).await?)
}
