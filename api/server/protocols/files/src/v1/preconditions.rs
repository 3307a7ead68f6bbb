//! Preconditions of uploads. Each becomes a base version, which the commit checks, or is refused.

use api_http::download::unmodified_since;
use api_http::error::ApiError;
use api_http::etag::{EntityTags, is_conditional};
use api_ops::meta::Refusal;
use api_ops::meta::table::item::{Body, ItemId};
use api_ops::meta::table::upload::{Destination, Upload, UploadState};
use api_ops::{Call, Consistency, OpError};
use api_types::v1::error::ErrorCode;
use http::HeaderMap;
use node_base::{FileId, UploadId, VersionId};

use crate::state::FileState;

/// Checks the headers for a new file. Its commit never overwrites, as `If-None-Match` asks.
pub(super) fn check_new(headers: &HeaderMap) -> Result<(), ApiError> {
    if EntityTags::if_match(headers).is_some() {
        let message = "If-Match cannot hold, because this upload creates a new file.";
        return Err(ApiError::new(ErrorCode::PreconditionFailed, message));
    }
    Ok(())
}

/// Checks the headers against `file`. Returns the revision and version that met them, unless any
/// would.
pub(super) async fn check_file(
    state: &FileState,
    call: &Call,
    headers: &HeaderMap,
    file: FileId,
) -> Result<Option<(u64, VersionId)>, ApiError> {
    if let Some(tags) = EntityTags::if_none_match(headers) {
        let code =
            if tags.is_any() { ErrorCode::PreconditionFailed } else { ErrorCode::BadRequest };
        let message = "An upload with If-None-Match cannot replace a file. Use If-Match.";
        return Err(ApiError::new(code, message));
    }
    let wanted = EntityTags::if_match(headers).filter(|tags| !tags.is_any());
    let since = unmodified_since(headers);
    if wanted.is_none() && since.is_none() {
        return Ok(None);
    }
    let files = state.ops.files(call);
    let item = Box::pin(files.stat(ItemId::File(file))).await?.item;
    let current = item.and_then(|item| match item.body {
        Body::File(stored) => Some((item.revision, stored.version_id)),
        Body::Folder => None,
    });
    let (revision, version) = current.ok_or(Refusal::PreconditionFailed)?;
    let mut is_met = wanted.is_none_or(|tags| {
        tags.matches_strongly(&format!("\"{version}\""))
            || tags.revisions().is_some_and(|revisions| revisions.contains(&revision))
    });
    if let Some(since) = since {
        is_met &= Box::pin(files.stat_for_editor(file)).await?.written_at <= since;
    }
    if is_met { Ok(Some((revision, version))) } else { Err(Refusal::PreconditionFailed.into()) }
}

/// Checks the headers and the `stated` base of a later request of a session. The commit checks only
/// the session's base, so they must agree with it.
pub(super) async fn check_session(
    state: &FileState,
    call: &Call,
    headers: &HeaderMap,
    upload: UploadId,
    stated: Option<VersionId>,
) -> Result<(), ApiError> {
    if !is_conditional(headers) && stated.is_none() {
        return Ok(());
    }
    let row = Box::pin(session(state, call, upload)).await?;
    // A repeated completion returns the first result.
    if row.state != UploadState::Open {
        return Ok(());
    }
    let Destination::Replace { file, base } = row.destination else { return check_new(headers) };
    let matched = Box::pin(check_file(state, call, headers, file)).await?;
    let required = [stated, matched.map(|(_, version)| version)];
    if required.iter().any(|version| version.is_some() && *version != base) {
        let message = "The session was created without this precondition. Send it with POST \
                       /api/v1/uploads.";
        return Err(ApiError::new(ErrorCode::BadRequest, message));
    }
    Ok(())
}

/// Returns the base of a session that replaces `target`.
pub(super) async fn session_base(
    state: &FileState,
    call: &Call,
    upload: UploadId,
    target: FileId,
) -> Result<Option<VersionId>, OpError> {
    match session(state, call, upload).await.map(|row| row.destination) {
        Ok(Destination::Replace { file, base }) if file == target => Ok(base),
        // The commit refuses a session that the caller cannot use.
        Ok(_) | Err(OpError::Refused(_)) => Ok(None),
        Err(error) => Err(error),
    }
}

async fn session(state: &FileState, call: &Call, upload: UploadId) -> Result<Upload, OpError> {
    let consistency = Consistency::Linearizable;
    let call = Call { consistency, idempotency_key: None, ..call.clone() };
    let status = state.ops.files(&call).upload_status(upload, 1).await?;
    Ok(status.upload)
}

/// Refuses the headers in a request that changes several files.
pub(super) fn refuse_in_batch(headers: &HeaderMap) -> Result<(), ApiError> {
    if is_conditional(headers) {
        let message = "A batch does not support conditional headers. Give each file a \
                       `base_version_id`.";
        return Err(ApiError::new(ErrorCode::BadRequest, message));
    }
    Ok(())
}
