//! Applying a device's changes in one commit.

use api_http::body_limit::BodyLimit;
use api_http::error::ApiError;
use api_http::extract::{client_ref, device, id};
use api_http::metrics::Metrics;
use api_http::routing::route;
use api_identity::caller::AuthenticatedJson;
use api_ops::files::AppliedChanges;
use api_ops::meta::command::{self, SyncChange, SyncEdit, SyncParent};
use api_ops::meta::outcome::{SyncResult, SyncStatus};
use api_ops::meta::table::conflict::FileMetadata;
use api_ops::meta::table::item::{ItemId, Parent};
use api_types::v1::ItemType;
use api_types::v1::sync::{Applied, Apply, ApplyChange, ApplyResult, ApplyStatus, ApplyType};
use axum::Json;
use axum::extract::State;
use http::HeaderMap;
use node_base::{TenantId, limits};

use super::entry::{Batch, Entries};
use super::uploads::item_error;
use super::{place, preconditions};
use crate::present;
use crate::present::conflict::strategy_row;
use crate::state::FileState;

/// Apply a device's changes
///
/// Changes are validated in order, and each gets its own result. The accepted ones are committed
/// together.
#[route(
    post, path = "/sync/apply", operation_id = "apply_changes", tag = "sync",
    request_body = Apply,
    responses((status = 200, description = "One result per change.", body = Applied)),
)]
pub(super) async fn apply(
    State(state): State<FileState>,
    headers: HeaderMap,
    AuthenticatedJson(call, body): AuthenticatedJson<Batch, { BodyLimit::JsonList as usize }>,
) -> Result<Json<Applied>, ApiError> {
    preconditions::refuse_in_batch(&headers)?;
    let share = id("body", "share_id", &body.share_id)?;
    let device = device("body", &body.device_id)?;
    let (mut changes, malformed) = split_malformed(place::root(&call), body.changes)?;
    for change in &mut changes {
        if let SyncEdit::UpdateFile { file, base, upload: Some(upload) } = &mut change.edit
            && base.is_none()
        {
            *base = Box::pin(preconditions::session_base(&state, &call, *upload, *file)).await?;
        }
    }
    let strategy = body.conflict_resolution.map(strategy_row);
    let command = command::sync::Apply { device, share, strategy, changes };
    let AppliedChanges { results, cursor } = state.ops.files(&call).apply_changes(command).await?;
    let tenant = call.tenant();
    let mut applied = results.into_iter().map(|result| shown(&state.metrics, tenant, result));
    let in_order = malformed.into_iter().filter_map(|one| one.or_else(|| applied.next()));
    Ok(Json(Applied { results: in_order.collect(), cursor }))
}

/// Returns the well-formed changes and, for every entry in order, its rejection if it is malformed.
fn split_malformed(
    root: Parent,
    entries: Entries,
) -> Result<(Vec<SyncChange>, Vec<Option<ApplyResult>>), ApiError> {
    if entries.total > limits::BATCH_ITEMS_MAX {
        let message = format!("has more than {} entries", limits::BATCH_ITEMS_MAX);
        return Err(ApiError::invalid("body", &["changes"], message));
    }
    let (mut changes, mut malformed) = (Vec::new(), Vec::new());
    for entry in entries.kept {
        let named = entry.client_ref();
        match entry.change().and_then(|change| sync_change(root, change)) {
            Ok(change) => {
                changes.push(change);
                malformed.push(None);
            }
            Err(error) => {
                let result = ApplyResult {
                    client_ref: named,
                    status: ApplyStatus::Rejected,
                    resource: None,
                    conflict: None,
                    error: Some(error.into_item()),
                };
                malformed.push(Some(result));
            }
        }
    }
    Ok((changes, malformed))
}

fn sync_change(root: Parent, change: ApplyChange) -> Result<SyncChange, ApiError> {
    client_ref(&change.client_ref)?;
    let edit = edit(root, &change)?;
    let stated = FileMetadata {
        client_modified_at: change.client_modified_at.map(Into::into),
        executable: change.executable,
    };
    Ok(SyncChange { client_ref: change.client_ref, edit, stated })
}

fn edit(root: Parent, change: &ApplyChange) -> Result<SyncEdit, ApiError> {
    let base = change.base_version_id.as_deref();
    let base = base.map(|base| id("body", "base_version_id", base)).transpose()?;
    let session = change.upload_session_id.as_deref();
    let upload = || id("body", "upload_session_id", needed("upload_session_id", session)?);
    let name = || needed("name", change.name.as_deref()).map(str::to_owned);
    Ok(match (change.change_type, change.resource_type) {
        (ApplyType::Created, ItemType::Folder) => {
            SyncEdit::CreateFolder { parent: parent(root, change)?, name: name()? }
        }
        (ApplyType::Created, ItemType::File) => {
            SyncEdit::CreateFile { parent: parent(root, change)?, name: name()?, upload: upload()? }
        }
        (ApplyType::Updated, ItemType::File) => {
            let file = needed("resource_id", change.resource_id.as_deref())?;
            let says = change.client_modified_at.is_some() || change.executable.is_some();
            let upload = if session.is_none() && says { None } else { Some(upload()?) };
            SyncEdit::UpdateFile { file: id("body", "resource_id", file)?, base, upload }
        }
        (ApplyType::Updated, ItemType::Folder) => {
            let message = "cannot be `updated` for a folder; use `renamed` or `moved`";
            return Err(ApiError::invalid("body", &["change_type"], message));
        }
        (ApplyType::Renamed, _) => SyncEdit::Rename { item: item(change)?, name: name()? },
        (ApplyType::Moved, _) => {
            let (item, parent) = (item(change)?, parent(root, change)?);
            SyncEdit::Move { item, parent, name: change.name.clone() }
        }
        (ApplyType::Deleted, _) => SyncEdit::Delete { item: item(change)?, base },
        (ApplyType::Restored, _) => SyncEdit::Restore { item: item(change)? },
    })
}

fn needed<'a>(field: &str, text: Option<&'a str>) -> Result<&'a str, ApiError> {
    text.ok_or_else(|| ApiError::invalid("body", &[field], "is required for this type of change"))
}

fn item(change: &ApplyChange) -> Result<ItemId, ApiError> {
    let text = needed("resource_id", change.resource_id.as_deref())?;
    match change.resource_type {
        ItemType::File => id("body", "resource_id", text).map(ItemId::File),
        ItemType::Folder => id("body", "resource_id", text).map(ItemId::Folder),
    }
}

fn parent(root: Parent, change: &ApplyChange) -> Result<SyncParent, ApiError> {
    match (&change.parent_ref, change.parent_id.as_deref()) {
        (None, parent) => place::parent(root, "parent_id", parent).map(SyncParent::Folder),
        (Some(made), None) => Ok(SyncParent::Ref(made.clone())),
        (Some(_), Some(_)) => {
            let message = "cannot be combined with `parent_id`";
            Err(ApiError::invalid("body", &["parent_ref"], message))
        }
    }
}

fn shown(metrics: &Metrics, tenant: TenantId, result: SyncResult) -> ApplyResult {
    let (status, view, conflict, error) = match result.status {
        SyncStatus::Applied(view) => (ApplyStatus::Applied, Some(view), None, None),
        SyncStatus::Conflict { conflict, row, view } => {
            metrics.conflict(present::conflict::kind(row.kind));
            let conflict = present::conflict(tenant, conflict, &row);
            (ApplyStatus::Conflict, view, Some(conflict), None)
        }
        SyncStatus::Rejected(refusal) => {
            metrics.item_rejected(&refusal);
            (ApplyStatus::Rejected, None, None, Some(item_error(refusal)))
        }
    };
    let resource = view.and_then(|view| present::item(tenant, &view));
    ApplyResult { client_ref: result.client_ref, status, resource, conflict, error }
}
