//! The page that a visitor of an external link sees, at `/share/{token}` and `/s/{code}`.
//!
//! The handlers call the same functions as the JSON routes, which make every access decision.
//! Everything works without the page's script. A handler's error becomes a page in the outermost
//! layer, through [`error_page`].

mod browse;
mod drop_zone;
mod gallery;
mod gate;
mod nextcloud;
mod rendition;
mod view;

use std::sync::LazyLock;

use api_files::external::{self, Visitor};
use api_http::error::ApiError;
use api_http::error::link::{name_sender, translate_with_sender};
use api_http::extract::Query;
use api_http::language::{tr, translate_error};
use api_http::layer::framework_error;
use api_http::limits::Cost;
use api_http::page::{Icon, InlineSource, Page, brand};
use api_ops::meta::query;
use api_types::v1::ResourceType;
use api_types::v1::error::{Detail, ErrorCode, Loc};
use api_types::v1::links::{LinkContentQuery, LinkInfo, LinkType};
use api_types::v1::reason::{
    CONTENT_CHECK_PENDING, CONTENT_UNCHECKED, INFECTED, INVALID_NAME, NOT_SCANNED,
};
use axum::Router;
use axum::extract::{FromRequestParts, Path};
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::{get, post};
use http::request::Parts;
use http::{HeaderMap, Method, StatusCode, header};
use maud::{Markup, html};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;

use crate::state::ApiState;

/// The characters that are escaped in a key.
const KEY_ESCAPES: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_');

static SCRIPT: LazyLock<InlineSource> =
    LazyLock::new(|| InlineSource::new(include_str!("script.js").to_owned()));

pub fn routes() -> Router<ApiState> {
    ["/share", "/s"].into_iter().fold(nextcloud::routes(), |router, root| {
        let page = Cost::METADATA.for_visitors().of(get(show));
        let page = page.merge(Cost::WRITE.for_visitors().of(post(gate::submit)));
        router
            .route(&format!("{root}/{{key}}"), page.clone())
            .route(&format!("{root}/{{key}}/"), page)
            .route(
                &format!("{root}/{{key}}/page"),
                Cost::CONTENT.for_visitors().of(get(rendition::page_image)),
            )
            .route(
                &format!("{root}/{{key}}/thumbnail"),
                Cost::METADATA.for_visitors().of(get(gallery::thumbnail)),
            )
            .route(
                &format!("{root}/{{key}}/content"),
                Cost::CONTENT.for_visitors().of(get(content)),
            )
            .route(
                &format!("{root}/{{key}}/upload"),
                Cost::CONTENT.for_visitors().of(post(drop_zone::receive).get(to_page)),
            )
    })
}

/// Whether a request's path belongs to the link page.
#[inline]
pub fn is_page_path(path: &str) -> bool {
    ["/share/", "/s/", "/index.php/s/", "/public.php/"].iter().any(|it| path.starts_with(it))
}

/// A request for a page of one link.
struct Visit {
    state: ApiState,
    visitor: Visitor,
    /// The token or short code that the visitor came with.
    key: String,
    /// The path of the link's page.
    base: String,
}

impl FromRequestParts<ApiState> for Visit {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &ApiState) -> Result<Self, ApiError> {
        let key = Path::<String>::from_request_parts(parts, state).await;
        let Path(key) = key.map_err(|_| ApiError::new(ErrorCode::NotFound, ""))?;
        let root = if parts.uri.path().starts_with("/s/") { "s" } else { "share" };
        let escaped = utf8_percent_encode(&key, KEY_ESCAPES);
        let base = format!("{}/{root}/{escaped}", state.path_prefix());
        let Ok(visitor) = Visitor::from_request_parts(parts, state).await;
        Ok(Self { state: state.clone(), visitor, key, base })
    }
}

impl Visit {
    async fn info(&self) -> Result<LinkInfo, ApiError> {
        match external::info(&self.state, &self.visitor, &self.key).await {
            Err(error) if error.code == ErrorCode::Expired => {
                let sender = self.state.ops.links().public_link_sender(&self.key).await?;
                let Some(sender) = sender else { return Err(error) };
                self.show_brand().await;
                Err(name_sender(error, &sender))
            }
            Ok(info) => {
                self.show_brand().await;
                Ok(info)
            }
            other => other,
        }
    }

    async fn show_brand(&self) {
        let (key, now) = (self.key.clone(), self.state.ops.world.wall());
        brand::show(&self.state.ops, move |tables| match query::link::find(tables, now, &key)? {
            Some(link) => query::brand::of_tenant(tables, link.tenant),
            None => Ok(query::brand::Brand::default()),
        })
        .await;
    }

    /// Returns the URL of `route` below the page. Parameters with an empty value are left out.
    fn url(&self, route: &str, parameters: &[(&str, &str)]) -> String {
        let given: Vec<_> = parameters.iter().filter(|(_, value)| !value.is_empty()).collect();
        let query = serde_urlencoded::to_string(given).unwrap_or_default();
        format!("{}{route}{}{query}", self.base, if query.is_empty() { "" } else { "?" })
    }
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct PageQuery {
    /// A folder to list.
    path: String,
    cursor: Option<String>,
    /// A file to show.
    file: String,
    /// The visitor has asked for a preview that counts as a download.
    preview: bool,
    /// The sheet of a workbook, counted from 0.
    sheet: usize,
}

async fn show(
    mut visit: Visit,
    Query(query): Query<PageQuery>,
    method: Method,
) -> Result<Response, ApiError> {
    let info = visit.info().await?;
    if let Some(challenge) = info.next {
        return Ok(gate::challenge(&visit, &info, challenge));
    }
    if info.link_type == LinkType::Upload {
        external::open_drop_zone(&visit.state, &visit.visitor, &visit.key).await?;
        return drop_zone::show(&visit, &info).await;
    }
    // The session makes this page and all that it loads one view, and a file's ranges one download.
    let new_session = external::start_session(&visit.state, &mut visit.visitor, &visit.key).await?;
    if method == Method::HEAD || info.has_view_cap && new_session.is_some() {
        return Ok(gate::confirmation(&info));
    }
    let mut response = if info.resource_type == Some(ResourceType::File) || !query.file.is_empty() {
        Box::pin(browse::file(&visit, &info, &query)).await?
    } else {
        Box::pin(browse::folder(&visit, &info, &query)).await?
    };
    if let Some(session) = &new_session {
        external::set_session_cookies(&visit.state, &visit.key, session, response.headers_mut());
    }
    Ok(response)
}

/// Serves content like the JSON route does, but fails with a page.
async fn content(
    visit: Visit,
    Query(query): Query<LinkContentQuery>,
    method: Method,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let Visit { state, visitor, key, .. } = &visit;
    match external::content(state, visitor, key, query, &method, &headers).await {
        Err(error) if error.code == ErrorCode::LinkPasswordRequired => Ok(to_page(visit).await),
        served => served,
    }
}

async fn to_page(visit: Visit) -> Response {
    Redirect::to(&visit.base).into_response()
}

fn respond(status: StatusCode, title: &str, is_wide: bool, content: &Markup) -> Response {
    Page { title, is_wide, form_origin: "", script: Some(&SCRIPT) }.respond(status, content)
}

/// Returns an error's message as text for a visitor.
fn message(error: &ApiError) -> String {
    if error.reason.name == INVALID_NAME {
        let advice =
            tr("This name cannot be used. Rename the file or folder with a short name of \
            letters and digits, and send it again.");
        return advice.to_owned();
    }
    translate_with_sender(error)
        .unwrap_or_else(|| translate_error(error.code, &english_message(error)))
}

fn english_message(error: &ApiError) -> String {
    match &error.detail {
        Detail::Sentence(sentence) => sentence.clone(),
        Detail::Fields(fields) => {
            let sentences = fields.iter().map(|field| match field.loc.last() {
                // These messages have a subject of their own.
                _ if field.msg.starts_with("this ") || field.msg.starts_with("the ") => {
                    format!("T{}.", &field.msg[1..])
                }
                Some(Loc::Field(name)) => {
                    format!("The {} {}.", name.replace('_', " "), field.msg)
                }
                _ => format!("The request {}.", field.msg),
            });
            sentences.collect::<Vec<_>>().join(" ")
        }
    }
}

/// Returns the page for an error on a path of the link page.
pub(crate) fn error_page(status: StatusCode, error: &ApiError) -> Response {
    let mut text = message(error);
    let (icon, heading) = match error.code {
        ErrorCode::NotFound => {
            tr("The link is incomplete or was revoked, or the file was removed. Ask the person \
                who sent you the link.")
            .clone_into(&mut text);
            (Icon::Link, tr("Nothing is shared here"))
        }
        ErrorCode::Expired => (Icon::Clock, tr("This link is no longer available")),
        ErrorCode::Trashed => (Icon::Alert, tr("This was deleted")),
        _ if error.reason.name == CONTENT_CHECK_PENDING => (Icon::Clock, tr("Try again later")),
        _ if [INFECTED, NOT_SCANNED, CONTENT_UNCHECKED].contains(&error.reason.name.as_str()) => {
            (Icon::Alert, tr("This file is blocked"))
        }
        ErrorCode::LinkNotAllowed | ErrorCode::PermissionDenied => {
            (Icon::Lock, tr("You do not have access"))
        }
        ErrorCode::RateLimited | ErrorCode::Unavailable | ErrorCode::KeyUnavailable => {
            (Icon::Clock, tr("Try again later"))
        }
        _ => (Icon::Alert, tr("The request failed")),
    };
    let content = html! { .badge.warning { (icon) } h1 { (heading) } p { (text) } };
    Page { title: heading, ..Page::default() }.respond(status, &content)
}

/// Turns an error into a page for a link's visitor.
pub fn render_error(mut response: Response) -> Response {
    let error = response.extensions_mut().remove::<ApiError>();
    let Some(error) = error.or_else(|| framework_error(&response)) else { return response };
    let (page, body) = error_page(response.status(), &error).into_parts();
    let (mut parts, _) = response.into_parts();
    parts.headers.remove(header::CONTENT_LENGTH);
    parts.headers.extend(page.headers);
    Response::from_parts(parts, body)
}
