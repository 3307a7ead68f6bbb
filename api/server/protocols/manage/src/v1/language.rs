//! Handlers for the signed-in user's language and time zone.

use api_http::error::ApiError;
use api_http::language::Language;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::command;
use api_ops::meta::query::people;
use api_ops::meta::query::second_factor::require_holder;
use api_ops::meta::table::people::UtcOffset as StoredOffset;
use api_types::v1::language::{MyLanguage, MyTimeZone, SetLanguage, SetTimeZone, UtcOffset};
use axum::Json;
use axum::extract::State;

use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(routes!(get_my_language, set_my_language))
        .routes(routes!(get_my_time_zone, set_my_time_zone))
}

/// Get the caller's language
#[route(get, path = "/users/me/language", tag = "users",
    responses((status = 200, description = "The saved language.", body = MyLanguage)))]
async fn get_my_language(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Json<MyLanguage>, ApiError> {
    let (tenant, user) = (call.tenant(), call.user());
    let read = state.ops.query(&call, move |tables, viewer| {
        let row = people::language(tables, tenant, user)?;
        let can_change = require_holder(viewer).is_ok();
        Ok(MyLanguage { language: row.chosen, browser_language: row.browser, can_change })
    });
    Ok(Json(read.await?))
}

/// Set the caller's language
///
/// The web app and mail follow it. The messages of this API are always in English.
#[route(put, path = "/users/me/language", tag = "users", request_body = SetLanguage,
    responses((status = 200, description = "The saved language.", body = MyLanguage)))]
async fn set_my_language(
    State(state): State<ApiState>,
    AuthenticatedJson(call, body): AuthenticatedJson<SetLanguage>,
) -> Result<Json<MyLanguage>, ApiError> {
    let SetLanguage { language, browser_language } = body;
    let tags = Language::CHOICES.map(Language::tag);
    for (field, tag) in [("language", &language), ("browser_language", &browser_language)] {
        if tag.as_deref().is_some_and(|tag| !tags.contains(&tag)) {
            let message = format!("must be null or one of {}", tags.join(", "));
            return Err(ApiError::invalid("body", &[field], message));
        }
    }
    let (chosen, browser) = (language.clone(), browser_language.clone());
    state.ops.propose(&call, command::people::SetLanguage { chosen, browser }).await?;
    Ok(Json(MyLanguage { language, browser_language, can_change: true }))
}

/// Get the caller's time zone
#[route(get, path = "/users/me/time-zone", tag = "users",
    responses((status = 200, description = "The saved time zone.", body = MyTimeZone)))]
async fn get_my_time_zone(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Json<MyTimeZone>, ApiError> {
    let (tenant, user) = (call.tenant(), call.user());
    let read = state.ops.query(&call, move |tables, viewer| {
        let saved = people::language(tables, tenant, user)?.offsets;
        let offsets = saved.iter().map(|it| UtcOffset::new(it.start_ms, it.minutes)).collect();
        Ok(MyTimeZone::new(offsets, require_holder(viewer).is_ok()))
    });
    Ok(Json(read.await?))
}

/// Set the caller's time zone
///
/// Mail shows times in it. The web app sets it to the browser's zone when it starts.
#[route(put, path = "/users/me/time-zone", tag = "users", request_body = SetTimeZone,
    responses((status = 200, description = "The saved time zone.", body = MyTimeZone)))]
async fn set_my_time_zone(
    State(state): State<ApiState>,
    AuthenticatedJson(call, body): AuthenticatedJson<SetTimeZone>,
) -> Result<Json<MyTimeZone>, ApiError> {
    let stored = |it: &UtcOffset| StoredOffset { start_ms: it.start_ms, minutes: it.minutes };
    let offsets = body.offsets.iter().map(stored).collect();
    state.ops.propose(&call, command::people::SetTimeZone { offsets }).await?;
    Ok(Json(MyTimeZone::new(body.offsets, true)))
}
