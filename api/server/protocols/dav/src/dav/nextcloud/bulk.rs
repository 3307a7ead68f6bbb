//! Bulk upload: many small files in one `multipart/related` request, with one commit per share.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use api_http::form::{Form, Part};
use api_ops::OpError;
use api_ops::files::{BatchItem, FileBatch};
use api_ops::meta::command::{BatchTarget, FileDestination};
use api_ops::meta::outcome::{BatchResult, BatchStatus};
use api_ops::meta::query::lock::LockSelection;
use api_ops::meta::table::acl::Target;
use axum::Json;
use axum::body::Body;
use axum::extract::{FromRequest, Request};
use axum::response::{IntoResponse, Response};
use http::{HeaderMap, HeaderValue, StatusCode, header};
use node_base::{ShareId, limits};
use serde_json::{Map, Value, json};

use crate::dav::address::{Address, push_segment};
use crate::dav::checksum::Verifier;
use crate::dav::conditions::Conditions;
use crate::dav::content::{Upload, check_length, file_of};
use crate::dav::error::DavError;
use crate::dav::request::{self, DavRequest};

type Batches = BTreeMap<ShareId, FileBatch>;

pub(in crate::dav) async fn upload(
    request: &DavRequest,
    body: &mut Body,
) -> Result<Response, DavError> {
    if api_http::etag::is_conditional(&request.parts.headers) {
        return Err(DavError::bad_request(
            "Send conditional headers with each part of the upload.",
        ));
    }
    // The client would take an error inside the response for a problem with that file.
    request.state.ops.keys().check_available().await?;
    let mut form = open_form(request, body).await?;
    let (mut batches, mut replies, mut count) = (Batches::new(), Map::new(), 0);
    // Body limit: Nextcloud bulk upload
    while let Some(mut part) = form.next().await? {
        count += 1;
        if count > limits::BATCH_ITEMS_MAX {
            let message = format!("A bulk upload has at most {} files.", limits::BATCH_ITEMS_MAX);
            return Err(DavError::new(StatusCode::PAYLOAD_TOO_LARGE, message));
        }
        let missing = || DavError::bad_request("A part of the upload has no X-File-Path.");
        let path = request::header(part.headers(), "x-file-path").ok_or_else(missing)?.to_owned();
        let added = Box::pin(add_file(request, &mut batches, &mut part, &path, count == 1)).await;
        if let Err(error) = added {
            while part.chunk().await?.is_some() {}
            replies.insert(path, failure(&error));
        }
    }
    for batch in batches.into_values() {
        for BatchResult { client_ref, status } in batch.commit(&[]).await? {
            replies.insert(client_ref, reply(request, status));
        }
    }
    Ok(Json(replies).into_response())
}

/// The form parser reads any multipart body, but accepts only the media type of forms.
async fn open_form(request: &DavRequest, body: &mut Body) -> Result<Form, DavError> {
    let declared = request.header("content-type").unwrap_or_default();
    let as_form = declared.strip_prefix("multipart/related").and_then(|parameters| {
        HeaderValue::from_str(&format!("multipart/form-data{parameters}")).ok()
    });
    let Some(as_form) = as_form else {
        let message = "A bulk upload must be multipart/related with a boundary.";
        return Err(DavError::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, message));
    };
    let mut form = Request::new(std::mem::take(body));
    form.headers_mut().insert(header::CONTENT_TYPE, as_form);
    Ok(Form::from_request(form, &request.state).await?)
}

async fn add_file(
    request: &DavRequest,
    batches: &mut Batches,
    part: &mut Part<'_>,
    path: &str,
    is_first: bool,
) -> Result<(), DavError> {
    let headers = part.headers().clone();
    let files = if is_first { request.files() } else { request.local_files() };
    let resource = request.resolve_with(files, address(path)?, LockSelection::Covering).await?;
    let conditions = Conditions::check_etags(request, &headers, &resource)?;
    let Upload { destination, details } = Upload::plan(request, &headers, &resource, &conditions)?;
    let target = match destination {
        FileDestination::New { place, name } => {
            BatchTarget::Path { folder: place.parent, path: name }
        }
        FileDestination::Replace { file, base } => BatchTarget::Replace { file, base },
    };
    let share = resource.place()?.0.share;
    let batch = match batches.entry(share) {
        Entry::Occupied(batch) => batch.into_mut(),
        Entry::Vacant(slot) => slot.insert(request.files().write_batch(share).await?),
    };
    let mut verifier = verifier(&headers)?;
    let mut whole = verifier.sha256.map(|_| node_base::Sha256Hasher::new());
    let mut write = batch.next_file(BatchItem { client_ref: path.to_owned(), target, details });
    let mut received = 0;
    while let Some(bytes) = part.chunk().await? {
        received += bytes.len() as u64;
        verifier.update(&bytes);
        if let Some(hasher) = &mut whole {
            hasher.update(&bytes);
        }
        write.push(&bytes).await?;
    }
    let expected = request::header(&headers, "content-length").and_then(|text| text.parse().ok());
    check_length(expected, received)?;
    if whole.map(node_base::Sha256Hasher::finish) != verifier.sha256 {
        return Err(crate::dav::checksum::mismatch());
    }
    verifier.finish()?;
    Ok(write.finish().await?)
}

/// The path is from the user's root, and is not percent-encoded.
fn address(path: &str) -> Result<Address, DavError> {
    let mut url = "/remote.php/webdav".to_owned();
    for segment in path.split('/') {
        url.push('/');
        push_segment(&mut url, segment);
    }
    Address::parse("", &url)
}

fn verifier(headers: &HeaderMap) -> Result<Verifier, DavError> {
    match request::header(headers, "x-file-md5").filter(|digest| !digest.is_empty()) {
        Some(digest) => Verifier::new(Some(&format!("MD5:{digest}"))),
        None => Verifier::new(request::header(headers, "oc-checksum")),
    }
}

fn reply(request: &DavRequest, status: BatchStatus) -> Value {
    let view = match status {
        BatchStatus::Created(view) | BatchStatus::Replaced(view) => view,
        BatchStatus::Conflict(..) => return failure(&DavError::changed()),
        BatchStatus::Rejected(refusal) => {
            let error = DavError::from(OpError::from(refusal));
            error.count(&request.state);
            return failure(&error);
        }
    };
    let id = request.app().full_id(Some(Target::Item(view.id)));
    json!({
        "error": false,
        "etag": file_of(&view).map(|file| file.version_id.to_string()),
        "fileid": id,
        "OC-FileID": id,
        "X-OC-MTime": "accepted",
        // The client's next listing corrects these, if an ACL gives it less.
        "permissions": "GDNVW",
    })
}

fn failure(error: &DavError) -> Value {
    json!({"error": true, "message": error.message})
}
