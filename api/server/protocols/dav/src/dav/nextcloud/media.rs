//! Thumbnails, and the URLs from which a media player streams a file without credentials.

use std::sync::Arc;

use api_identity::state::IdentityState;
use api_ops::editor::EditorGrant;
use api_ops::meta::UserCaller;
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::item::ItemId;
use api_ops::{OpError, VersionSelector};
use api_search::{Rendered, SearchError, SearchSlot};
use api_types::v1::download::Disposition;
use axum::Extension;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use http::StatusCode;
use http::request::Parts;
use node_base::{Duration, FileId};
use serde_json::json;

use super::ocs::{AppRequest, OcsResult};
use crate::dav::app::App;
use crate::dav::error::DavError;

/// The sizes that are rendered and stored, in pixels. A request gets the next larger one.
const SIZES: [u32; 4] = [128, 256, 512, 1_024];
const SIZE_MAX: u32 = 1_600;
const DIRECT_URL_LIFETIME: Duration = Duration::from_secs(8 * 3_600);

pub(super) async fn preview(
    Extension(search): Extension<Arc<SearchSlot>>,
    request: AppRequest,
) -> Result<Response, DavError> {
    let pixels = request.number("x")?.max(request.number("y")?).unwrap_or(0);
    let file = match request.text("file") {
        Some(path) => file_at(&request, path).await?,
        None => request.numbered_file().await?,
    };
    render(&search, &request, file, pixels).await
}

pub(super) async fn thumbnail(
    Extension(search): Extension<Arc<SearchSlot>>,
    Path((width, height, path)): Path<(i64, i64, String)>,
    request: AppRequest,
) -> Result<Response, DavError> {
    render(&search, &request, file_at(&request, &path).await?, width.max(height)).await
}

async fn file_at(request: &AppRequest, path: &str) -> Result<FileId, DavError> {
    match request.entry(path).await?.target {
        Some(Target::Item(ItemId::File(file))) => Ok(file),
        _ => Err(DavError::new(StatusCode::NOT_FOUND, "A folder has no thumbnail.")),
    }
}

async fn render(
    search: &SearchSlot,
    request: &AppRequest,
    file: FileId,
    pixels: i64,
) -> Result<Response, DavError> {
    let size = SIZES.into_iter().find(|size| i64::from(*size) >= pixels).unwrap_or(SIZE_MAX);
    let Rendered { version, thumbnail } = match search.thumbnail(&request.call, file, size, 1).await
    {
        // The app shows an icon for 404, and takes other errors for a problem of the account.
        Err(SearchError::Unavailable(_)) if request.app() == App::Ios => {
            return Err(DavError::new(StatusCode::NOT_FOUND, "The thumbnail is not ready yet."));
        }
        Err(SearchError::Op(OpError::Withheld(withheld))) if request.app() == App::Ios => {
            let message = format!("The file has no preview: {withheld}.");
            return Err(DavError::new(StatusCode::NOT_FOUND, message));
        }
        rendered => rendered?,
    };
    let headers = [
        ("content-type", thumbnail.media_type),
        ("etag", format!("\"{version}-{size}\"")),
        ("cache-control", "private, no-cache".to_owned()),
        ("x-content-type-options", "nosniff".to_owned()),
    ];
    Ok((headers, thumbnail.bytes).into_response())
}

pub(super) async fn create_direct_url(request: AppRequest) -> Response {
    request.respond(direct_url(&request).await)
}

async fn direct_url(request: &AppRequest) -> OcsResult {
    let (state, caller) = (&request.state, request.call.actor.as_user());
    let grant = EditorGrant {
        tenant: request.call.tenant(),
        user: request.call.user(),
        file: request.numbered_file().await?,
        may_write: false,
        credential: caller.and_then(UserCaller::credential),
        expires_at: state.world.wall().after(DIRECT_URL_LIFETIME),
        password_epoch: caller.and_then(|user| user.password_epoch),
        writable_name: None,
        token: caller.and_then(|user| user.token),
        opened: None,
    };
    let token = state.ops.media_player().sign_editor_grant(&grant).await?;
    Ok(json!({"url": request.url(&format!("/remote.php/direct/{token}"))}))
}

pub(super) async fn stream(
    State(state): State<IdentityState>,
    Path(token): Path<String>,
    parts: Parts,
) -> Result<Response, DavError> {
    let grant = state.ops.media_player().verify_editor_token(&token, Duration::ZERO).await?;
    let Some(grant) = grant else {
        let message = "This URL has expired. Open the file again.";
        return Err(DavError::new(StatusCode::NOT_FOUND, message));
    };
    let call = crate::grant::call(&parts, &grant, "media player");
    let admitted = api_http::limits::admit(&parts.extensions, &state, &call, Some(&token)).await;
    admitted.map_err(DavError::from).inspect_err(|error| error.count(&state))?;
    let open = state.ops.files(&call).open(grant.file, VersionSelector::Current).await?;
    let download = Disposition::Attachment;
    Ok(api_http::download::serve(&state, &open, &parts.method, &parts.headers, download).await?)
}
