//! LOCK and UNLOCK with `X-User-Lock`: the same manual lock as in the web app.

use api_ops::meta::command::lock::NewLock;
use api_ops::meta::query::dav::Entry;
use api_ops::meta::query::lock::LockSelection;
use api_ops::meta::table::lock::{LockOrigin, LockScope};
use axum::response::Response;
use http::StatusCode;

use crate::dav::conditions::Conditions;
use crate::dav::details::DetailReader;
use crate::dav::error::DavError;
use crate::dav::properties::{Subject, lock_document};
use crate::dav::request::DavRequest;
use crate::dav::xml;

/// The clients never refresh a lock.
const TIMEOUT_SECONDS: u32 = 24 * 3_600;

pub(in crate::dav) async fn set(request: &DavRequest, locks: bool) -> Result<Response, DavError> {
    let resource = request.resolve(LockSelection::Covering).await?;
    let entry = resource.existing()?;
    let target = entry.target.filter(|_| entry.file.is_some());
    let target = target.ok_or_else(|| DavError::forbidden("Only files can be locked here."))?;
    Conditions::check_etags(request, &request.parts.headers, &resource)?;
    let held = resource.covering_locks().map(|it| &it.lock).find(|lock| lock.target == target);
    let status = match held {
        Some(lock) if lock.holder != request.call.user() || lock.needs_token() => {
            StatusCode::LOCKED
        }
        Some(_) if locks => StatusCode::OK,
        Some(lock) => request.files().unlock(lock.share, lock.id).await.map(|()| StatusCode::OK)?,
        None if locks => {
            let new = NewLock {
                scope: LockScope::Exclusive,
                deep: false,
                origin: LockOrigin::Manual,
                owner: String::new(),
                timeout_seconds: TIMEOUT_SECONDS,
            };
            request.files().lock(target, new).await.map(|_| StatusCode::OK)?
        }
        None => StatusCode::PRECONDITION_FAILED,
    };
    respond(request, entry, status).await
}

/// The body has no ETag: the desktop client would store it as that of its own copy.
async fn respond(
    request: &DavRequest,
    entry: &Entry,
    status: StatusCode,
) -> Result<Response, DavError> {
    let mut reader = DetailReader::new(request, false);
    // A follower may not have applied the command yet.
    reader.call = request.call.clone();
    let details = reader.read(vec![entry]).await?;
    Ok(xml::response(status, lock_document(&Subject::new(entry, &details))))
}
