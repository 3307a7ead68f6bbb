//! GET, HEAD and PUT.

use api_http::download;
use api_http::extract::broken_body;
use api_ops::VersionSelector;
use api_ops::files::{FileDetails, Purpose};
use api_ops::meta::command::FileDestination;
use api_ops::meta::command::dav::PropertyPatch;
use api_ops::meta::command::output::CommitResult;
use api_ops::meta::outcome::ItemView;
use api_ops::meta::query::lock::LockSelection;
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::dav::ClientChecksum;
use api_ops::meta::table::item::{self, Checksum, File, ItemId};
use api_types::v1::download::Disposition;
use axum::body::Body;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use http::{HeaderMap, HeaderValue, Method, StatusCode};
use http_body_util::BodyExt;

use super::app::App;
use super::checksum::{self, Verifier};
use super::conditions::{Conditions, Effect};
use super::error::DavError;
use super::failed_update;
use super::properties::{etag, http_date};
use super::proppatch::parse_time;
use super::request::{DavRequest, Resource, header};

pub(super) async fn get(request: &DavRequest) -> Result<Response, DavError> {
    let is_head = request.parts.method == Method::HEAD;
    let purpose =
        if is_head { Purpose::Inspect(LockSelection::Covering) } else { Purpose::Download };
    let mut resource = request.resolve_for(purpose).await?;
    let found = resource.found.version.take();
    let entry = resource.existing()?;
    let (Some(Target::Item(ItemId::File(id))), Some(file)) = (entry.target, &entry.file) else {
        let text = "This is a WebDAV folder. Open its address in a WebDAV client.\n";
        let mut response = text.into_response();
        set_header(&mut response, "etag", &format!("\"{}\"", etag(entry)));
        return Ok(response);
    };
    let (files, parts) = (request.local_files(), &request.parts);
    // HEAD is how a client asks whether a file exists, so it works for withheld content too.
    let (mut response, version) = if is_head {
        let described = files.describe_version(id, VersionSelector::Current).await?;
        (download::describe(&described, &parts.headers)?, described.numbered.version.id)
    } else {
        let open = match found {
            Some(found) => files.open_found(found).await?,
            None => files.open(id, VersionSelector::Current).await?,
        };
        let (state, disposition) = (&request.state, Disposition::Attachment);
        let response = download::serve(state, &open, &parts.method, &parts.headers, disposition);
        (response.await?, open.numbered.version.id)
    };
    set_header(&mut response, "oc-etag", &format!("\"{version}\""));
    set_header(&mut response, "oc-fileid", &request.app().full_id(entry.target));
    if version == file.version_id {
        let modified_at = request.app().modified_at(entry.modified_at);
        set_header(&mut response, "last-modified", &http_date(modified_at));
        if let Some(checksums) = checksum::of_entry(entry) {
            let first = checksums.split(' ').next().unwrap_or_default();
            set_header(&mut response, "oc-checksum", first);
        }
    }
    Ok(response)
}

pub(super) async fn put(request: &DavRequest, body: &mut Body) -> Result<Response, DavError> {
    let bytes = expected_length(request).unwrap_or(0);
    let resource = request.resolve_for(Purpose::Upload { bytes }).await?;
    let record = failed_update::record_name(request, &resource);
    let stored = Box::pin(store(request, resource, body));
    match record {
        Some(name) => Box::pin(failed_update::record(request, name, stored)).await,
        None => stored.await,
    }
}

async fn store(
    request: &DavRequest,
    resource: Resource,
    body: &mut Body,
) -> Result<Response, DavError> {
    if request.header("content-range").is_some() || request.header("oc-chunked").is_some() {
        return Err(DavError::bad_request("A PUT must contain the complete file."));
    }
    let conditions = Conditions::check(request, &resource, None).await?;
    let resource = with_parents(request, resource, &conditions).await?;
    let upload = Upload::plan(request, &request.parts.headers, &resource, &conditions)?;
    let expected = expected_length(request);
    let permit = resource.found.permit.filter(|permit| permit.covers(&upload.destination));
    if permit.is_none() {
        upload.check_space(request, expected).await?;
    }
    let mut verifier = Verifier::new(request.header("oc-checksum"))?;
    let (destination, details) = (upload.destination.clone(), upload.details.clone());
    let mut write = match permit {
        Some(permit) => request.local_files().write_permitted(permit, destination, details).await?,
        None => request.local_files().write(destination, details).await?,
    };
    if let Some(sha256) = verifier.sha256 {
        write.expect_sha256(sha256);
    }
    let mut received = 0;
    while let Some(bytes) = next_bytes(body).await? {
        received += bytes.len() as u64;
        verifier.update(&bytes);
        write.push(&bytes).await?;
    }
    check_length(expected, received)?;
    let checksum = verifier.finish()?;
    let view = committed(request, write.commit(&[]).await?)?;
    upload.finish(request, view, checksum).await
}

/// Creates the missing folders above an upload's destination, if the request asks for that.
pub(super) async fn with_parents(
    request: &DavRequest,
    resource: Resource,
    conditions: &Conditions,
) -> Result<Resource, DavError> {
    if resource.parent().is_ok() || !request.creates_parents() {
        return Ok(resource);
    }
    let resolve = |depth: usize| {
        let mut address = resource.address.clone();
        address.segments.truncate(depth);
        Box::pin(request.resolve_with(request.files(), address, LockSelection::Covering))
    };
    let depth = resource.address.segments.len();
    for depth in 1..depth {
        let folder = resolve(depth).await?;
        if folder.entry().is_some() {
            continue;
        }
        conditions.require_tokens(&folder, Effect::Write)?;
        let name = folder.address.name().to_owned();
        // Parallel uploads create the same folders.
        if let Err(error) = request.files().create_folder(folder.parent()?, name).await
            && resolve(depth).await?.entry().is_none()
        {
            return Err(error.into());
        }
    }
    resolve(depth).await
}

/// Where and how a request's content is stored.
pub(super) struct Upload {
    pub(super) destination: FileDestination,
    pub(super) details: FileDetails,
}

impl Upload {
    pub(super) fn plan(
        request: &DavRequest,
        headers: &HeaderMap,
        resource: &Resource,
        conditions: &Conditions,
    ) -> Result<Self, DavError> {
        let (destination, executable) = match resource.entry().map(|it| (it.target, &it.file)) {
            Some((Some(Target::Item(ItemId::File(id))), Some(file))) => {
                let base = conditions.names_etag.then_some(file.version_id);
                (FileDestination::Replace { file: id, base }, file.executable)
            }
            Some(_) => return Err(DavError::not_allowed("A file cannot replace a folder.")),
            None => {
                let name = resource.address.name().to_owned();
                (FileDestination::New { place: resource.parent()?, name }, false)
            }
        };
        conditions.require_tokens(resource, Effect::Write)?;
        let invalid = || DavError::bad_request("X-OC-Mtime must be in seconds since 1970.");
        let modified_at = match header(headers, "x-oc-mtime").or(header(headers, "x-file-mtime")) {
            Some(text) => parse_time(text).ok_or_else(invalid)?,
            // Without a time of its own, a file would get a new one when it is renamed.
            None => request.state.world.wall(),
        };
        // Clients send arbitrary media types, so the name decides.
        let details = FileDetails {
            client_modified_at: Some(modified_at),
            executable,
            ..FileDetails::default()
        };
        Ok(Self { destination, details })
    }

    /// Refuses a file that is known not to fit, before it is transferred.
    pub(super) async fn check_space(
        &self,
        request: &DavRequest,
        bytes: Option<u64>,
    ) -> Result<(), DavError> {
        let Some(bytes) = bytes.filter(|bytes| *bytes > 0) else { return Ok(()) };
        Ok(request.local_files().check_space(self.destination.clone(), bytes).await?)
    }

    /// Responds for a committed file. It is safe by now, so what fails here is not reported.
    pub(super) async fn finish(
        self,
        request: &DavRequest,
        view: ItemView,
        checksum: Option<String>,
    ) -> Result<Response, DavError> {
        let is_new = matches!(self.destination, FileDestination::New { .. });
        let status = if is_new { StatusCode::CREATED } else { StatusCode::NO_CONTENT };
        let verified = file_of(&view).map(|file| file.checksum);
        if let (Some(text), Some(Checksum::Verified(content))) = (checksum, verified) {
            let checksum = Some(ClientChecksum { content, text });
            let patch = PropertyPatch { checksum, ..PropertyPatch::default() };
            let _ = request.files().set_properties(Target::Item(view.id), patch).await;
        }
        let mut response = item_response(request.app(), status, &view);
        if request.header("x-oc-mtime").is_some() {
            set_header(&mut response, "x-oc-mtime", "accepted");
        }
        Ok(response)
    }
}

/// Returns the committed file. If another write came first, the content is kept in a conflict.
pub(super) fn committed(request: &DavRequest, result: CommitResult) -> Result<ItemView, DavError> {
    match result {
        CommitResult::Committed(view) => Ok(*view),
        CommitResult::Conflicted(_, row) => {
            request.state.metrics.conflict(api_http::present::conflict::kind(row.kind));
            Err(DavError::changed())
        }
    }
}

/// Finder sends bodies of unknown length, and announces the length in a header of its own.
pub(super) fn expected_length(request: &DavRequest) -> Option<u64> {
    let header = request.header("x-expected-entity-length").or(request.header("content-length"));
    header?.parse().ok()
}

pub(super) fn check_length(expected: Option<u64>, received: u64) -> Result<(), DavError> {
    match expected.filter(|expected| *expected != received) {
        None => Ok(()),
        Some(expected) => Err(DavError::bad_request(format!(
            "The upload has {received} bytes instead of {expected}. Upload the file again."
        ))),
    }
}

pub(super) async fn next_bytes(body: &mut Body) -> Result<Option<Bytes>, DavError> {
    // Body limit: File content
    while let Some(frame) = body.frame().await {
        if let Ok(bytes) = frame.map_err(|_| broken_body())?.into_data() {
            return Ok(Some(bytes));
        }
    }
    Ok(None)
}

pub(super) fn file_of(view: &ItemView) -> Option<&File> {
    match &view.item.as_ref()?.body {
        item::Body::File(file) => Some(file),
        item::Body::Folder => None,
    }
}

/// Returns an empty response with the headers that identify an item.
pub(super) fn item_response(app: App, status: StatusCode, view: &ItemView) -> Response {
    let mut response = status.into_response();
    set_header(&mut response, "oc-fileid", &app.full_id(Some(Target::Item(view.id))));
    if let Some(file) = file_of(view) {
        let tag = format!("\"{}\"", file.version_id);
        set_header(&mut response, "etag", &tag);
        set_header(&mut response, "oc-etag", &tag);
    }
    response
}

pub(super) fn set_header(response: &mut Response, name: &'static str, value: &str) {
    if let Ok(value) = HeaderValue::from_str(value) {
        response.headers_mut().insert(name, value);
    }
}
