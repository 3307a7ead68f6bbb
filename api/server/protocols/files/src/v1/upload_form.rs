//! Uploads of one file in one request: a multipart form, or new content for an existing file.

use api_http::error::ApiError;
use api_http::extract::{Query, broken_body, id};
use api_http::form::{Form, Part};
use api_http::response::CreatedAs;
use api_http::routing::route;
use api_identity::caller::Authenticated;
use api_ops::OpError;
use api_ops::files::{FileDetails, FileWrite, Files, StagedContent};
use api_ops::meta::Refusal;
use api_ops::meta::command::{FileDestination, ParentRef};
use api_types::v1::attribute::AttributesQuery;
use api_types::v1::error::ErrorCode;
use api_types::v1::files::{CreateFile, File, PutContentQuery};
use axum::extract::{FromRequest, Path, Request, State};
use futures_util::StreamExt;
use http::{HeaderMap, header};
use node_base::{Timestamp, VersionId};

use super::files::{FileResponse, file_id, file_response};
use super::{attributes, place, preconditions};
use crate::state::FileState;

const NAME_TAKEN: &str = "This name already exists here. Choose another name, or replace the \
                          file's content with PUT /api/v1/files/{id}/content.";

/// Upload a file in one request
///
/// The parts of the form may come in any order. Responds with 409 if the name is taken; to replace
/// a file, use `PUT /files/{id}/content`.
#[route(
    post, path = "/files", operation_id = "create_file", tag = "files",
    params(AttributesQuery),
    request_body(content = CreateFile, content_type = "multipart/form-data"),
    responses((status = 201, description = "The new file.", body = File)),
)]
pub(super) async fn create(
    State(state): State<FileState>,
    Authenticated(call): Authenticated,
    Query(query): Query<AttributesQuery>,
    headers: HeaderMap,
    form: Form,
) -> Result<CreatedAs<FileResponse>, ApiError> {
    preconditions::check_new(&headers)?;
    let files = state.ops.files(&call);
    let mut fields = Fields { root: place::root(&call), ..Fields::default() };
    fields.details.attributes = attributes::of_query(&query)?;
    let write = Box::pin(receive_form(&files, &mut fields, form)).await?;
    let committed = write.commit(&fields.digests).await;
    let committed = committed
        .map_err(|error| ApiError::from(error).reword(ErrorCode::NameConflict, NAME_TAKEN))?;
    let view = place::committed(&state, call.tenant(), committed)?;
    Ok(CreatedAs(file_response(&call, &files.with_attributes(view).await?)))
}

/// Reads the fields and the file of a form, and returns the write that is left to commit.
async fn receive_form(
    files: &Files<'_>,
    fields: &mut Fields,
    mut form: Form,
) -> Result<FileWrite, ApiError> {
    let (mut content, mut unknown) = (None, Vec::new());
    // Body limit: File content
    while let Some(part) = form.next().await? {
        let name = part.name().to_owned();
        if name != "file" {
            if !fields.set(&name, part.text().await?)? {
                unknown.push(name);
            }
        } else if content.is_none() {
            content = Some(Box::pin(receive(files, fields, part)).await?);
        } else {
            let message = "appears more than once; use POST /files/batch for several files";
            return Err(ApiError::invalid("body", &["file"], message));
        }
    }
    for name in unknown {
        form.report_unknown(&name);
    }
    let content = content.ok_or_else(|| ApiError::invalid("body", &["file"], "is required"))?;
    let target = fields.target()?;
    Ok(match content {
        Content::Placed(write, early) if *early == target => *write,
        Content::Placed(write, _) => files.place(write.into_staged(), target.0, target.1).await?,
        Content::Staged(staged) => files.place(*staged, target.0, target.1).await?,
    })
}

type Target = (FileDestination, FileDetails);

/// The content of the `file` part.
enum Content {
    /// Written for the target that the fields before it describe.
    Placed(Box<FileWrite>, Box<Target>),
    Staged(Box<StagedContent>),
}

async fn receive(
    files: &Files<'_>,
    fields: &mut Fields,
    mut part: Part<'_>,
) -> Result<Content, ApiError> {
    fields.set_file(part.file_name(), part.content_type());
    let mut content = None;
    if let Ok(target) = fields.target() {
        match files.write(target.0.clone(), target.1.clone()).await {
            Ok(write) => content = Some(Content::Placed(Box::new(write), Box::new(target))),
            // The caller may have access only to a folder that a later field names.
            Err(OpError::Refused(
                Refusal::PermissionDenied | Refusal::TokenLimited | Refusal::NotFound(_),
            )) if fields.folder_id.is_none() && fields.replaces.is_none() => {}
            Err(error) => return Err(error.into()),
        }
    }
    let mut content = match content {
        Some(content) => content,
        None => Content::Staged(Box::new(files.stage().await?)),
    };
    while let Some(bytes) = part.chunk().await? {
        match &mut content {
            Content::Placed(write, _) => write.push(&bytes).await?,
            Content::Staged(staged) => staged.push(&bytes).await?,
        }
    }
    Ok(content)
}

/// What the form has said so far, apart from the content.
#[derive(Default)]
struct Fields {
    /// The file that the URL names. The fields for a place and a name then have no effect.
    replaces: Option<FileDestination>,
    /// The folder that an absent `folder_id` means.
    root: Option<node_base::FolderId>,
    share_id: Option<String>,
    folder_id: Option<String>,
    name: Option<String>,
    /// The file name of the `file` part.
    part_name: Option<String>,
    details: FileDetails,
    /// A field has set the executable bit.
    is_bit_stated: bool,
    count: usize,
    /// The hashes of all names and values, which the idempotency key covers.
    digests: Vec<u8>,
}

impl Fields {
    /// The most fields, including unknown ones.
    const MAX: usize = 100;

    fn note(&mut self, name: &str, text: &str) {
        for part in [name, text] {
            self.digests.extend(node_base::sha256(part.as_bytes()).0);
        }
    }

    /// Returns whether the field is known.
    fn set(&mut self, name: &str, text: String) -> Result<bool, ApiError> {
        self.count += 1;
        if self.count > Self::MAX {
            let sentence = format!("A form may have at most {} fields.", Self::MAX);
            return Err(ApiError::new(ErrorCode::PayloadTooLarge, sentence));
        }
        self.note(name, &text);
        // A browser sends an input that was left blank as an empty field.
        let value = Some(text).filter(|text| !text.is_empty());
        match name {
            "share_id" => self.share_id = value,
            "folder_id" => self.folder_id = value,
            "name" => self.name = value,
            "client_modified_at" => {
                let time = value.map(|text| id::<Timestamp>("body", name, &text));
                self.details.client_modified_at = time.transpose()?;
            }
            "executable" => {
                self.details.executable = flag(name, &value.unwrap_or_default())?;
                self.is_bit_stated = true;
            }
            "attributes" => {
                if let Some(json) = value {
                    self.details.attributes = attributes::parse("body", &json)?;
                }
            }
            "base_version_id" => {
                let Some(FileDestination::Replace { base, .. }) = &mut self.replaces else {
                    return Ok(false);
                };
                let stated = value.map(|text| id::<VersionId>("body", name, &text)).transpose()?;
                if stated.is_some_and(|stated| *base.get_or_insert(stated) != stated) {
                    let message = "contradicts another precondition of the request";
                    return Err(ApiError::invalid("body", &[name], message));
                }
            }
            _ => return Ok(false),
        }
        Ok(true)
    }

    fn set_file(&mut self, file_name: Option<&str>, mime_type: Option<&str>) {
        self.note("file", file_name.unwrap_or_default());
        self.note("type", mime_type.unwrap_or_default());
        self.part_name = file_name.map(str::to_owned);
        self.details.mime_type = mime_type.map(str::to_owned);
    }

    fn target(&self) -> Result<Target, ApiError> {
        if let Some(destination) = &self.replaces {
            return Ok((destination.clone(), self.details.clone()));
        }
        let required = |field: &str| ApiError::invalid("body", &[field], "is required");
        let share = self.share_id.as_deref().ok_or_else(|| required("share_id"))?;
        let share = id("body", "share_id", share)?;
        let parent = place::parent(self.root, "folder_id", self.folder_id.as_deref())?;
        let name =
            self.name.as_ref().or(self.part_name.as_ref()).ok_or_else(|| required("name"))?;
        let (place, name) = (ParentRef { share, parent }, name.clone());
        Ok((FileDestination::New { place, name }, self.details.clone()))
    }
}

/// Parses a Boolean as HTML checkboxes and common HTTP libraries write it.
fn flag(field: &str, text: &str) -> Result<bool, ApiError> {
    match text.trim().to_ascii_lowercase().as_str() {
        "true" | "on" | "yes" | "1" => Ok(true),
        "false" | "off" | "no" | "0" | "" | "none" | "null" | "undefined" => Ok(false),
        _ => Err(ApiError::invalid("body", &[field], "must be true or false")),
    }
}

#[derive(serde::Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct BodyFormatQuery {
    /// The body is `multipart/form-data` with the parts `attributes` and `file`, in any order. Use
    /// it for attributes that do not fit into a URL of 24 KiB.
    multipart: Option<bool>,
}

/// Replace a file's content
///
/// The body becomes a new version of the file. To avoid overwriting another client's change, send
/// `If-Match` with the ETag of the file or of its content: a changed file gives 412. With
/// `base_version_id` instead, it gives 409 and the upload is kept in a conflict. A `Content-Type`
/// other than `application/octet-stream` becomes the file's media type.
#[route(
    put, path = "/files/{id}/content", operation_id = "put_content", tag = "files",
    params(("id" = String, Path), PutContentQuery, AttributesQuery, BodyFormatQuery),
    request_body(content_type = "application/octet-stream", description = "The new content."),
    responses((status = 200, description = "The updated file.", body = File)),
)]
pub(super) async fn put_content(
    State(state): State<FileState>,
    Authenticated(mut call): Authenticated,
    Path(text): Path<String>,
    Query(query): Query<PutContentQuery>,
    Query(attributes_query): Query<AttributesQuery>,
    Query(format): Query<BodyFormatQuery>,
    request: Request,
) -> Result<FileResponse, ApiError> {
    let (file, headers) = (file_id(&text)?, request.headers().clone());
    if headers.contains_key(header::CONTENT_RANGE) {
        let message = "Content-Range is not supported here. Use an upload session to send parts.";
        return Err(ApiError::new(ErrorCode::BadRequest, message));
    }
    let base = query.base_version_id.as_deref();
    let mut base =
        base.map(|base| id::<VersionId>("query", "base_version_id", base)).transpose()?;
    let matched = Box::pin(preconditions::check_file(&state, &call, &headers, file)).await?;
    if let Some((revision, version)) = matched {
        // The commit checks both again.
        (call.if_revision, base) = (Some(vec![revision]), base.or(Some(version)));
    }
    let details = FileDetails {
        mime_type: declared_type(&headers),
        client_modified_at: query.client_modified_at.map(Into::into),
        executable: query.executable.unwrap_or_default(),
        attributes: attributes::of_query(&attributes_query)?,
    };
    let destination = FileDestination::Replace { file, base };
    let files = state.ops.files(&call);
    let mut is_bit_stated = query.executable.is_some();
    let (mut write, digests) = if format.multipart == Some(true) {
        let form = Form::from_request(request, &state).await?;
        let mut fields = Fields { replaces: Some(destination), details, ..Fields::default() };
        let write = Box::pin(receive_form(&files, &mut fields, form)).await?;
        is_bit_stated |= fields.is_bit_stated;
        (write, fields.digests)
    } else {
        let mut write = files.write(destination, details).await?;
        // Body limit: File content
        let mut frames = request.into_body().into_data_stream();
        while let Some(frame) = frames.next().await {
            write.push(&frame.map_err(|_| broken_body())?).await?;
        }
        (write, Vec::new())
    };
    if !is_bit_stated {
        write.keep_executable();
    }
    let view = place::committed(&state, call.tenant(), write.commit(&digests).await?)?;
    Ok(file_response(&call, &files.with_attributes(view).await?))
}

fn declared_type(headers: &HeaderMap) -> Option<String> {
    let declared = headers.get(header::CONTENT_TYPE)?.to_str().ok()?;
    // This is what curl sends with `--data-binary`, whatever the file is.
    (declared != "application/x-www-form-urlencoded").then(|| declared.to_owned())
}
