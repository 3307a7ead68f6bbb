//! CheckFileInfo, GetFile and the lock operations.

use api_ops::meta::command::lock::EditorAction;
use api_ops::meta::table::lock::EditorBase;
use api_ops::{OpError, VersionSelector};
use api_types::v1::download::Disposition;
use axum::Json;
use axum::body::Body;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use http::{HeaderValue, Method, StatusCode};
use node_base::VersionId;
use serde_json::{Value, json};

use super::request::{EditorRequest, WopiError, lock_header};
use super::{WopiState, discovery, launch, save_as};

pub(super) async fn check_file_info(
    State(state): State<WopiState>,
    request: EditorRequest,
) -> Result<Json<Value>, WopiError> {
    let file = state.ops.files(&request.call).stat_for_editor(request.grant.file).await?;
    let can_edit = file.can_write && !file.is_locked_elsewhere;
    let page = launch::host_page_url(&state, request.grant.file);
    Ok(Json(json!({
        "BaseFileName": file.name.as_str(),
        "OwnerId": file.owner.to_string(),
        "Size": file.size,
        "Version": file.version.to_string(),
        "LastModifiedTime": file.written_at.to_string(),
        "UserId": request.grant.user.to_string(),
        "UserFriendlyName": file.user_name,
        "UserCanWrite": can_edit,
        "ReadOnly": !can_edit,
        "UserCanNotWriteRelative": !file.can_create_sibling,
        "SupportsUpdate": true,
        "SupportsLocks": true,
        "SupportsGetLock": true,
        "SupportsExtendedLockLength": true,
        "HostEditUrl": page,
        "HostViewUrl": page,
        "PostMessageOrigin": discovery::origin(&state.public_url),
        "BreadcrumbBrandName": "ScaiDrive",
        "BreadcrumbBrandUrl": state.public_url,
    })))
}

pub(super) async fn get_file(
    State(state): State<WopiState>,
    method: Method,
    request: EditorRequest,
) -> Result<Response, WopiError> {
    let open =
        state.ops.files(&request.call).open(request.grant.file, VersionSelector::Current).await?;
    let size_max = request.header("x-wopi-maxexpectedsize").and_then(|max| max.parse::<u64>().ok());
    if size_max.is_some_and(|max| open.size() > max) {
        let message = "The file is larger than X-WOPI-MaxExpectedSize.";
        return Err(WopiError::new(StatusCode::PRECONDITION_FAILED, message));
    }
    let (headers, disposition) = (&request.headers, Disposition::Attachment);
    let response = api_http::download::serve(&state, &open, &method, headers, disposition).await?;
    if method == Method::GET && response.status() == StatusCode::OK {
        let (files, id) = (state.ops.files(&request.call), request.grant.file);
        let (file, read) = (files.stat_for_editor(id).await?, open.numbered.version.created_at);
        let is_known = file.editor_base.is_some_and(|base| base.loaded == read);
        // A viewer or a second editor server must not confirm the session that holds the lock.
        if !is_known && !file.is_written_under_editor_lock() {
            files.set_editor_base(id, EditorBase::new(read)).await;
        }
    }
    Ok(with_version(response, open.numbered.version.id))
}

/// Performs the operation that `X-WOPI-Override` names.
pub(super) async fn operation(
    State(state): State<WopiState>,
    request: EditorRequest,
    body: Body,
) -> Result<Response, WopiError> {
    let (files, file) = (state.ops.files(&request.call), request.grant.file);
    let action = match (request.header("x-wopi-override"), request.header("x-wopi-oldlock")) {
        (Some("LOCK"), None) => EditorAction::Lock,
        (Some("LOCK"), Some(old)) => EditorAction::Relock { old: old.to_owned() },
        (Some("REFRESH_LOCK"), _) => EditorAction::Refresh,
        (Some("UNLOCK"), _) => EditorAction::Unlock,
        (Some("GET_LOCK"), _) => return get_lock(&state, &request).await,
        (Some("PUT_RELATIVE"), _) => {
            return save_as::put_relative_file(&state, &request, body).await;
        }
        _ => {
            let message = "This host does not support the operation in X-WOPI-Override.";
            return Err(WopiError::new(StatusCode::NOT_IMPLEMENTED, message));
        }
    };
    let Some(id) = request.header("x-wopi-lock") else {
        return Err(WopiError::new(StatusCode::BAD_REQUEST, "X-WOPI-Lock is missing or empty."));
    };
    if request.is_expired {
        request.require_live_session(&files.stat_for_editor(file).await?).map_err(OpError::from)?;
    }
    files.editor_lock(file, id.to_owned(), action).await?;
    Ok(with_version(StatusCode::OK.into_response(), files.stat_for_editor(file).await?.version))
}

async fn get_lock(state: &WopiState, request: &EditorRequest) -> Result<Response, WopiError> {
    let file = state.ops.files(&request.call).stat_for_editor(request.grant.file).await?;
    let id = file.editor_lock.as_ref().and_then(|lock| lock.editor_id());
    if id.is_none() && file.is_locked_elsewhere {
        return Err(WopiError::locked_elsewhere());
    }
    let mut response = StatusCode::OK.into_response();
    response.headers_mut().insert("x-wopi-lock", lock_header(id));
    Ok(response)
}

pub(super) fn with_version(mut response: Response, version: VersionId) -> Response {
    let value = HeaderValue::from_str(&version.to_string()).expect("an id is ASCII");
    response.headers_mut().insert("x-wopi-itemversion", value);
    response
}
