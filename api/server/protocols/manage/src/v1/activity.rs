//! The history of a file, folder or share.

use api_files::v1::listing::{folder_or_share, query_error};
use api_http::error::ApiError;
use api_http::extract::{Query, bounds};
use api_http::limits::Cost;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::Authenticated;
use api_ops::meta::query::activity::Event;
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::item::ItemId;
use api_types::Time;
use api_types::v1::activity::{ActivityEvent, ActivityPage, ActivityQuery};
use api_types::v1::error::ErrorCode;
use axum::Json;
use axum::extract::State;

use crate::present::change::{change_type, resource};
use crate::present::item::path;
use crate::state::ApiState;

const PAGE_MAX: u32 = 200;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default().routes(Cost::LIST.of_api(routes!(list_activity)))
}

/// List the activity of a file, folder or share
///
/// Returns the changes to the resource and to everything in it, newest first, without items, names
/// and locations that the caller cannot read. Each request searches a limited part of the share's
/// history, so continue until `next_cursor` is null, even after an empty page.
#[route(get, path = "/activity", tag = "files", params(ActivityQuery),
    responses((status = 200, description = "A page of events.", body = ActivityPage)))]
async fn list_activity(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<ActivityQuery>,
) -> Result<Json<ActivityPage>, ApiError> {
    let file = query.resource_id.parse().ok().map(|id| Target::Item(ItemId::File(id)));
    let subject = file.or_else(|| folder_or_share(&query.resource_id)).ok_or_else(|| {
        ApiError::invalid("query", &["resource_id"], "must be the id of a file, folder or share")
    })?;
    let (_, limit) = bounds(query.limit, None, PAGE_MAX)?;
    let page = state.ops.files(&call).activity(subject, query.cursor, limit).await;
    let page = page.map_err(|error| {
        let message = "The history was replaced. List the activity again without a cursor.";
        query_error(error).reword(ErrorCode::CursorExpired, message)
    })?;
    let events = page.events.into_iter().map(present_event).collect();
    Ok(Json(ActivityPage { events, next_cursor: page.next_cursor }))
}

fn present_event(event: Event) -> ActivityEvent {
    let (resource_type, resource_id) = resource(event.target);
    ActivityEvent {
        id: event.id.to_string(),
        resource_type,
        resource_id,
        change_type: change_type(event.kind),
        changed_by: event.by.map(|user| user.to_string()),
        sender: event.sender.map(crate::present::link::sender),
        assistant: event.assistant,
        changed_at: Time(event.at),
        name: event.name,
        old_name: event.old_name.map(|name| name.to_string()),
        folder_path: event.folder.as_deref().map(path),
        old_folder_path: event.old_folder.as_deref().map(path),
        is_available: event.is_available,
    }
}
