//! Keeps a file that rclone deletes because its update has failed.
//!
//! After any error in a PUT, rclone sends a DELETE to remove what it takes for a partial upload. A
//! PUT is atomic here, so that would delete the intact earlier version. Each of rclone's updates is
//! therefore recorded as an unfinished upload without parts until it succeeds. The record is
//! replicated, because the DELETE may reach another node, and may overtake a broken connection.

use api_ops::OpError;
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::item::ItemId;
use axum::response::Response;
use futures_util::future::join;
use http::StatusCode;

use super::error::DavError;
use super::request::{DavRequest, Resource};

/// Returns the name of the record, if this is a request of rclone for an existing file.
pub(super) fn record_name(request: &DavRequest, resource: &Resource) -> Option<String> {
    match resource.entry()?.target? {
        // A client's own uploads have no slash in their names.
        Target::Item(ItemId::File(id)) if request.is_from_rclone() => Some(format!("update/{id}")),
        _ => None,
    }
}

/// Runs an update, and leaves the record unless it succeeds.
pub(super) async fn record(
    request: &DavRequest,
    name: String,
    update: impl Future<Output = Result<Response, DavError>>,
) -> Result<Response, DavError> {
    let files = request.local_files();
    let (started, result) = join(files.start_multipart(name.clone()), update).await;
    let recorded = match started {
        Ok(()) | Err(OpError::Unknown) if result.is_ok() => {
            files.discard_multipart(name, None).await
        }
        started => started,
    };
    if let Err(error) = recorded {
        tracing::debug!(%error, "cannot record the state of an update");
    }
    result
}

/// Refuses the first DELETE after an update that did not succeed.
pub(super) async fn refuse_cleanup(
    request: &DavRequest,
    resource: &Resource,
) -> Result<(), DavError> {
    let Some(name) = record_name(request, resource) else { return Ok(()) };
    let files = request.local_files();
    match files.list_parts(name.clone()).await {
        Ok(_) => files.discard_multipart(name, None).await?,
        Err(OpError::Refused(_)) => return Ok(()),
        Err(error) => return Err(error.into()),
    }
    // rclone does not repeat a request that gets this status.
    Err(DavError::new(
        StatusCode::CONFLICT,
        "The last upload of this file did not finish, and left nothing to remove. The file is \
         intact and was kept. To delete it, repeat the request.",
    ))
}
