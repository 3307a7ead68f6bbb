//! Downloads and previews through a link.

use api_http::download::{requested_bytes, serve};
use api_http::error::ApiError;
use api_http::preview::Preview;
use api_ops::links::Visit;
use api_ops::meta::table::item::ItemId;
use api_ops::meta::table::link::{Access, Action, LinkKind, LinkRefusal};
use api_types::v1::download::Disposition;
use api_types::v1::error::ErrorCode;
use api_types::v1::links::LinkContentQuery;
use axum::body::Body;
use axum::response::Response;
use futures_util::TryStreamExt;
use futures_util::future::BoxFuture;
use http::{HeaderMap, Method};
use node_base::FileId;

use super::{Visitor, normalize, view_only, visit, visitor_error};
use crate::present::item::media_type;
use crate::state::FileState;

/// Responds with a file below a link, or with a folder as a ZIP archive.
///
/// Boxed, so that it is compiled in this package, which is optimised, and not in the link page's.
#[inline(never)]
pub fn content<'a>(
    state: &'a FileState,
    visitor: &'a Visitor,
    key: &'a str,
    query: LinkContentQuery,
    method: &'a Method,
    headers: &'a HeaderMap,
) -> BoxFuture<'a, Result<Response, ApiError>> {
    Box::pin(async move {
        let refuse = |error| visitor_error(state, error);
        let path = normalize(query.path.as_deref().unwrap_or_default());
        let action = if query.inline == Some(true) { Action::Preview } else { Action::Download };
        let logged_path = Some(path.as_str()).filter(|path| !path.is_empty());
        let mut visit = visit(state, visitor, key, action, logged_path).await?;
        let resolved = visit.resolve(&path).await.map_err(refuse)?;
        if let Some(ItemId::File(file)) = resolved.as_ref().map(|view| view.id) {
            return Box::pin(send_file(state, &mut visit, file, method, headers)).await;
        }
        let folder = visit.folder(resolved.as_ref()).expect("what is not a file is a folder");
        let archive = visit.archive(folder).await.map_err(refuse)?;
        if method == Method::HEAD {
            visit.log_as(Action::Open, Access::OK);
        } else {
            visit.count_archive().await.map_err(refuse)?;
        }
        let name = archive.name.clone();
        Ok(api_http::archive::respond(archive, &name, method))
    })
}

async fn send_file(
    state: &FileState,
    visit: &mut Visit,
    file: FileId,
    method: &Method,
    headers: &HeaderMap,
) -> Result<Response, ApiError> {
    let refuse = |error| visitor_error(state, error);
    let open = visit.open(file).await.map_err(refuse)?;
    let mime = media_type(&open.numbered.version.mime_type, &open.numbered.file_name);
    if Preview::of(mime).is_none() && visit.is_preview() {
        let message = match visit.state.link.kind {
            LinkKind::View => "This type of file has no preview, and the link allows no downloads.",
            _ => "This type of file has no preview. Download it instead.",
        };
        let error = refuse(visit.refuse(LinkRefusal::ActionNotAllowed));
        return Err(error.reword(ErrorCode::LinkNotAllowed, message));
    }
    if visit.state.link.kind == LinkKind::View {
        let stand_in = view_only::stand_in(state, visit, (&open, mime), method, headers);
        if let Some(response) = Box::pin(stand_in).await? {
            return Ok(response);
        }
    }
    let bytes = requested_bytes(&open, method, headers);
    if bytes > open.size() {
        // One request with overlapping ranges would deliver several copies for one download.
        visit.log("invalid");
        let message = "The ranges overlap and add up to more than the file.";
        return Err(ApiError::range_not_satisfiable(open.size(), message));
    }
    let disposition =
        if visit.is_preview() { Disposition::Inline } else { Disposition::Attachment };
    // Counted only once the response is ready, so that an error costs the visitor no download.
    let response = serve(state, &open, method, headers, disposition).await;
    let response = response.inspect_err(|error| {
        visit.log(match error.code {
            ErrorCode::BudgetExceeded => "budget_exceeded",
            ErrorCode::Unavailable | ErrorCode::KeyUnavailable => "failed",
            _ => "invalid",
        });
    })?;
    if method == Method::HEAD || !response.status().is_success() {
        visit.log_as(Action::Open, Access::OK);
        return Ok(response);
    }
    let Some(mut receipt) = visit.count_content(&open, bytes).await.map_err(refuse)? else {
        return Ok(response);
    };
    Ok(response.map(|body| {
        Body::from_stream(body.into_data_stream().inspect_ok(move |part| receipt.sent(part.len())))
    }))
}
