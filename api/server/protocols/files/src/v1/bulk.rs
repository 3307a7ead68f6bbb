//! One action on a selection of files and folders.

use api_http::body_limit::BodyLimit;
use api_http::error::ApiError;
use api_http::extract::{Query, bounds, path_id};
use api_http::limits::Cost;
use api_http::present::item::item_id;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::files::BulkProgress;
use api_ops::meta::access::id_text;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::bulk as rows;
use api_ops::meta::table::item::{ItemId, Parent};
use api_types::v1::bulk::{
    BulkAction, BulkItem, BulkOperation, BulkQuery, BulkRequest, BulkResult, BulkStatus, OnConflict,
};
use axum::Json;
use axum::extract::{Path, State};
use http::StatusCode;
use node_base::limits;

use super::place;
use crate::state::FileState;

const RESULTS_MAX: u32 = 10_000;

pub(crate) fn routes() -> Routes<FileState> {
    Routes::default()
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(start_bulk)))
        .routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(get_bulk)))
}

/// Parses the id of a file or folder.
pub fn parse_item(location: &str, field: &str, text: &str) -> Result<ItemId, ApiError> {
    let parsed = text.parse().map(ItemId::File).or_else(|_| text.parse().map(ItemId::Folder));
    parsed.map_err(|_| ApiError::invalid(location, &[field], "must be a file or folder id"))
}

fn parse_target(root: Parent, text: &str) -> Result<Target, ApiError> {
    let text = place::expand_root(root, text);
    let folder = |_| text.parse().map(|id| Target::Item(ItemId::Folder(id)));
    let parsed = text.parse().map(Target::Share).or_else(folder);
    parsed.map_err(|_| ApiError::invalid("body", &["to"], "must be a folder or share id"))
}

fn parse(
    root: Parent,
    request: BulkRequest,
) -> Result<(rows::BulkAction, Vec<rows::BulkTask>), ApiError> {
    let invalid = |field, message: &str| ApiError::invalid("body", &[field], message);
    if request.items.len() > limits::SELECTION_MAX {
        return Err(invalid("items", &format!("has more than {} entries", limits::SELECTION_MAX)));
    }
    let action = match request.action {
        BulkAction::Move => rows::BulkAction::Move,
        BulkAction::Copy => rows::BulkAction::Copy,
        BulkAction::Delete => rows::BulkAction::Delete,
        BulkAction::Restore => rows::BulkAction::Restore,
        BulkAction::Purge => rows::BulkAction::Purge,
        _ => return Err(invalid("action", "is not supported")),
    };
    let has_destination = matches!(action, rows::BulkAction::Move | rows::BulkAction::Copy);
    let task = |item: BulkItem| {
        let to = item.to.as_ref().or(request.to.as_ref());
        if to.is_some() != has_destination || (item.name.is_some() && !has_destination) {
            return Err(invalid(
                "to",
                "is required for a move or copy, and only those take a name",
            ));
        }
        Ok(rows::BulkTask {
            unchanged_since: item.unchanged_since,
            to: to.map(|text| parse_target(root, text)).transpose()?,
            on_conflict: match item.on_conflict.or(request.on_conflict) {
                Some(OnConflict::KeepBoth) => rows::OnConflict::KeepBoth,
                Some(OnConflict::Replace) => rows::OnConflict::Replace,
                _ => rows::OnConflict::Fail,
            },
            replaces: item.replaces.map(|id| parse_item("body", "replaces", &id)).transpose()?,
            restores: item.restores.map(|id| parse_item("body", "restores", &id)).transpose()?,
            name: item.name,
            ..rows::BulkTask::of(parse_item("body", "id", &item.id)?)
        })
    };
    Ok((action, request.items.into_iter().map(task).collect::<Result<_, _>>()?))
}

fn undo_item(task: rows::BulkTask) -> BulkItem {
    let mut item = BulkItem::new(item_id(task.item));
    (item.to, item.name) = (task.to.map(id_text), task.name);
    (item.unchanged_since, item.restores) = (task.unchanged_since, task.restores.map(item_id));
    item
}

fn result(row: rows::BulkResult) -> BulkResult {
    let with = |status| BulkResult::new(item_id(row.item), status);
    match row.status {
        rows::BulkStatus::Unchanged => with(BulkStatus::Unchanged),
        rows::BulkStatus::Included => with(BulkStatus::Included),
        rows::BulkStatus::Done(change) => {
            let mut done = with(BulkStatus::Done);
            done.result_id = (change.item != row.item).then(|| item_id(change.item));
            done.name = change.name.map(|name| name.as_str().to_owned());
            done.undo = change.undo.map(undo_item);
            done
        }
        rows::BulkStatus::Failed(refusal) => {
            let mut failed = with(BulkStatus::Failed);
            failed.error = Some(ApiError::from(refusal).into_item());
            failed
        }
    }
}

fn present(progress: BulkProgress) -> Json<BulkOperation> {
    let mut operation = BulkOperation::default();
    operation.job = progress.job.map(|(id, row)| crate::present::job::present(id, row));
    operation.total = progress.total;
    operation.results = progress.results.into_iter().map(result).collect();
    operation.undo_action = match progress.action {
        rows::BulkAction::Move => Some(BulkAction::Move),
        rows::BulkAction::Copy => Some(BulkAction::Delete),
        rows::BulkAction::Delete => Some(BulkAction::Restore),
        rows::BulkAction::Restore | rows::BulkAction::Purge => None,
    };
    Json(operation)
}

/// Returns the response to the request that has started an operation.
pub fn started(progress: BulkProgress) -> (StatusCode, Json<BulkOperation>) {
    let status = if progress.job.is_some() { StatusCode::ACCEPTED } else { StatusCode::OK };
    (status, present(progress))
}

/// Move, copy, delete, restore or purge a selection
///
/// Each item succeeds or fails on its own. A folder stands for the selected items in it. A restored
/// item returns to its path: folders that are still in the trash are created again, without their
/// other contents. A large selection continues as a job, which can be cancelled. The items that
/// have a result by then stay changed.
#[route(post, path = "/bulk", tag = "files", request_body = BulkRequest,
    responses(
        (status = 200, description = "The result of each item.", body = BulkOperation),
        (status = 202, description = "The job, without results.", body = BulkOperation),
    ),
)]
async fn start_bulk(
    State(state): State<FileState>,
    AuthenticatedJson(call, body): AuthenticatedJson<BulkRequest, { BodyLimit::JsonList as usize }>,
) -> Result<(StatusCode, Json<BulkOperation>), ApiError> {
    if call.if_revision.is_some() {
        let message = "does not apply to a selection; give each item `unchanged_since`";
        return Err(ApiError::invalid("header", &["If-Match"], message));
    }
    let (action, tasks) = parse(place::root(&call), body)?;
    Ok(started(state.ops.files(&call).start_bulk(action, tasks).await?))
}

/// Get the progress and results of a bulk job
///
/// Results are added while the job runs. All have been read once the job has finished and
/// `progress.done` of them have arrived. Only the user who started the job can read them.
#[route(get, path = "/bulk/{id}", tag = "files", params(("id" = String, Path), BulkQuery),
    responses((status = 200, description = "The job and its results.", body = BulkOperation)))]
async fn get_bulk(
    State(state): State<FileState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
    Query(query): Query<BulkQuery>,
) -> Result<Json<BulkOperation>, ApiError> {
    let (_, limit) = bounds(query.limit.or(Some(RESULTS_MAX)), None, RESULTS_MAX)?;
    let (id, offset) = (path_id(&id, ResourceKind::Job)?, query.offset.unwrap_or(0));
    Ok(present(state.ops.files(&call).bulk_progress(id, offset, limit as usize).await?))
}
