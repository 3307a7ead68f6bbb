//! Updating and deleting files, and reading their metadata and manifests.

use api_http::error::ApiError;
use api_http::extract::{Query, not_null, path_id};
use api_http::limits::Cost;
use api_http::response::{Done, Tagged};
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::files::{Files, ItemUpdate};
use api_ops::meta::outcome::{ItemView, ResourceKind};
use api_ops::meta::table::item::ItemId;
use api_ops::{Call, FileVersion, OpError, VersionSelector};
use api_types::v1::DeleteQuery;
use api_types::v1::files::{File, Manifest, ManifestChunk, PatchFile, VersionQuery};
use api_types::{Hash, Patch};
use axum::Json;
use axum::body::Body;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use futures_util::stream;
use http::header;
use node_base::FileId;

use super::{content, upload_form};
use crate::present::search::set_vectorized_at;
use crate::present::seen as present;
use crate::present::seen::Seen;
use crate::present::sender::sender;
use crate::state::FileState;

pub(crate) fn routes() -> Routes<FileState> {
    Routes::default()
        .routes(Cost::CONTENT.for_narrowed_tokens().of_api(routes!(upload_form::create)))
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(get, patch, delete)))
        .routes(
            Cost::CONTENT
                .for_narrowed_tokens()
                .of_api(routes!(content::get_content, upload_form::put_content)),
        )
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(manifest)))
}

pub fn file_id(text: &str) -> Result<FileId, ApiError> {
    path_id(text, ResourceKind::File)
}

/// A file as JSON, with its ETag.
pub type FileResponse = Tagged<Json<Seen<File>>>;

pub fn file_response(call: &Call, view: &ItemView) -> FileResponse {
    Tagged(present::revision(view), Json(present::file(call.tenant(), view)))
}

/// Get a file's metadata
#[route(
    get, path = "/files/{id}", operation_id = "get_file",
    tag = "files", params(("id" = String, Path)),
    responses((status = 200, description = "The file.", body = File)),
)]
async fn get(
    State(state): State<FileState>,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
) -> Result<FileResponse, ApiError> {
    let view = state.ops.files(&call).stat(ItemId::File(file_id(&text)?)).await?;
    let mut response = file_response(&call, &view);
    if let Seen::Whole(file) = &mut response.1.0 {
        file.sender = sender(&state.ops, call.tenant(), view.id).await?;
        set_vectorized_at(&**state.search, call.tenant(), vec![file]).await?;
    }
    Ok(response)
}

/// Update a file's metadata
#[route(
    patch, path = "/files/{id}", operation_id = "patch_file",
    tag = "files", params(("id" = String, Path)),
    request_body = PatchFile,
    responses((status = 200, description = "The updated file.", body = File)),
)]
async fn patch(
    State(state): State<FileState>,
    Path(text): Path<String>,
    AuthenticatedJson(call, body): AuthenticatedJson<PatchFile>,
) -> Result<FileResponse, ApiError> {
    let file = ItemId::File(file_id(&text)?);
    let update = ItemUpdate {
        name: not_null("name", body.name)?,
        client_modified_at: body.client_modified_at.into_option().map(|time| time.map(Into::into)),
        executable: not_null("executable", body.executable)?,
        restore: restore(body.is_deleted)?,
    };
    let files = state.ops.files(&call);
    let view = files.with_attributes(files.update(file, update).await?).await?;
    Ok(file_response(&call, &view))
}

/// Returns whether a patch asks for a restore, with `is_deleted: false`.
pub(super) fn restore(is_deleted: Patch<bool>) -> Result<bool, ApiError> {
    match not_null("is_deleted", is_deleted)? {
        Some(true) => {
            let message = "can only be false, which restores the item; use DELETE to delete it";
            Err(ApiError::invalid("body", &["is_deleted"], message))
        }
        restore => Ok(restore.is_some()),
    }
}

/// Delete a file
///
/// Moves the file to the trash, or deletes it permanently with `permanent=true`.
#[route(
    delete, path = "/files/{id}", operation_id = "delete_file",
    tag = "files", params(("id" = String, Path), DeleteQuery),
    responses((status = 204, description = "The file was deleted.")),
)]
async fn delete(
    State(state): State<FileState>,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
    Query(query): Query<DeleteQuery>,
) -> Result<Done, ApiError> {
    delete_item(state.ops.files(&call), ItemId::File(file_id(&text)?), query.permanent).await
}

async fn delete_item(files: Files<'_>, item: ItemId, permanent: bool) -> Result<Done, ApiError> {
    if permanent {
        files.purge(item).await?;
    } else {
        files.delete(item).await?;
    }
    Ok(Done)
}

/// List the chunks of a file
#[route(
    get, path = "/files/{id}/manifest", operation_id = "get_manifest", tag = "files",
    params(("id" = String, Path), VersionQuery),
    responses((status = 200, description = "The version's chunks, in order.", body = Manifest)),
)]
async fn manifest(
    State(state): State<FileState>,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
    Query(query): Query<VersionQuery>,
) -> Result<Response, ApiError> {
    let (file, which) = (file_id(&text)?, which(query.version)?);
    let described = state.ops.files(&call).describe_version(file, which).await?;
    let version = &described.numbered.version;
    let frame = Manifest {
        size: version.size,
        checksum_sha256: crate::present::item::checksum(version.checksum).0,
        chunks: Vec::new(),
        version_id: Some(version.id.to_string()),
        is_lost: described.is_lost().await?,
    };
    let frame = serde_json::to_string(&frame).expect("a manifest is plain data");
    let (before, behind) = frame.split_once("[]").expect("the list of chunks is empty");
    let (before, behind) = (format!("{before}["), format!("]{behind}"));
    let writing = ManifestStream { version: described, from: Some(0), before, behind };
    let json = [(header::CONTENT_TYPE, "application/json")];
    Ok((json, Body::from_stream(stream::try_unfold(Some(writing), write_page))).into_response())
}

/// A manifest that is being streamed. It may list millions of chunks, so one page is in memory.
struct ManifestStream {
    version: FileVersion,
    from: Option<u64>,
    before: String,
    behind: String,
}

async fn write_page(
    writing: Option<ManifestStream>,
) -> Result<Option<(Bytes, Option<ManifestStream>)>, OpError> {
    let Some(mut writing) = writing else { return Ok(None) };
    let mut text = std::mem::take(&mut writing.before).into_bytes();
    let page = match writing.from {
        Some(first) => writing.version.chunks(first).await?,
        None => None,
    };
    let Some(page) = page else {
        text.extend(writing.behind.as_bytes());
        return Ok(Some((text.into(), None)));
    };
    let mut offset = page.offset;
    for (at, chunk) in page.chunks.iter().enumerate() {
        if at > 0 || writing.from != Some(0) {
            text.push(b',');
        }
        let row = ManifestChunk { sha256: Hash(chunk.hash), offset, size: chunk.size };
        serde_json::to_writer(&mut text, &row).expect("a chunk is plain data");
        offset += u64::from(chunk.size);
    }
    writing.from = page.next;
    Ok(Some((text.into(), Some(writing))))
}

/// Parses the `version` parameter.
pub fn which(version: Option<u32>) -> Result<VersionSelector, ApiError> {
    match version {
        None => Ok(VersionSelector::Current),
        Some(0) => Err(ApiError::invalid("query", &["version"], "must be at least 1")),
        Some(number) => Ok(VersionSelector::Number(number)),
    }
}
