//! What visitors of external links do over HTTP. The JSON routes and the link page share it.
//!
//! `key` is a link's token or its short code. Error messages are written for visitors.

mod batch;
mod gallery;
mod rendition;
mod routes;
mod transfer;
mod upload;
mod view_only;

use std::collections::BTreeSet;
use std::convert::Infallible;

use api_http::error::ApiError;
use api_http::error::link::refusal_error;
use api_http::extract::{bearer, bounds};
use api_http::proxy::ClientAddress;
use api_ops::OpError;
use api_ops::Withheld;
use api_ops::files::ListOptions;
use api_ops::links::{Credentials, LinkClient, SESSION_LIFETIME, Visit};
use api_ops::meta::Refusal;
use api_ops::meta::outcome::{ItemView, ResourceKind};
use api_ops::meta::query::children::Sort;
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::link::{Access, Action, Attempts, LinkRefusal};
use api_types::v1::error::ErrorCode;
use api_types::v1::links::{
    LinkCredentials, LinkInfo, LinkItem, LinkItemList, LinkItemsQuery, LinkSession,
};
use api_types::v1::reason::{FILE_TOO_LARGE, Reason};
use axum::extract::FromRequestParts;
use http::request::Parts;
use http::{HeaderMap, HeaderValue, header};

use crate::present;
use crate::state::FileState;

pub use gallery::{Position, is_media, thumbnail};
pub use rendition::{rendition, rendition_page};
pub(crate) use routes::routes;
pub use transfer::content;
pub use upload::{DROP_ZONE_FILES_MAX, FormSource, Received, SYSTEM_NAMES, upload};
pub use view_only::{is_rendered_only, lacks_stand_in};

const COOKIE: &str = "scaidrive_link";
/// Session tokens of one request that are checked.
const SESSION_TOKENS_MAX: usize = 4;
/// Items on one page of a listing.
const PAGE_MAX: u32 = 1_000;

/// The sender of a request to a link.
#[derive(Debug, Clone)]
pub struct Visitor(LinkClient);

impl<S: Sync> FromRequestParts<S> for Visitor {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Infallible> {
        let cookies = parts.headers.get_all(header::COOKIE).iter();
        let cookies = cookies.filter_map(|value| std::str::from_utf8(value.as_bytes()).ok());
        let cookies = cookies
            .flat_map(|line| line.split(';'))
            .filter_map(|cookie| cookie.trim().strip_prefix(COOKIE)?.strip_prefix('='));
        let tokens = bearer(&parts.headers).ok().into_iter().chain(cookies);
        let user_agent =
            parts.headers.get(header::USER_AGENT).and_then(|value| value.to_str().ok());
        Ok(Self(LinkClient {
            ip: ClientAddress::of(&parts.extensions),
            user_agent: user_agent.map(|text| text.chars().take(256).collect()),
            session_tokens: tokens.take(SESSION_TOKENS_MAX).map(str::to_owned).collect(),
        }))
    }
}

/// Converts an error for a visitor, who has no account and learns nothing about the owner's.
fn visitor_error(state: &FileState, error: OpError) -> ApiError {
    let OpError::Refused(refusal) = error else { return error.into() };
    match refusal {
        Refusal::NotFound(ResourceKind::Link)
        | Refusal::Link(LinkRefusal::Revoked | LinkRefusal::Deleted) => {
            let message = "This link does not exist or was revoked. Ask the sender for a new link.";
            ApiError::new(ErrorCode::NotFound, message)
        }
        Refusal::NotFound(_) => ApiError::not_found(ResourceKind::Path),
        Refusal::PermissionDenied => refusal_error(LinkRefusal::CreatorDenied),
        Refusal::Trashed => refusal_error(LinkRefusal::Trashed),
        Refusal::Throttled { until } => {
            let seconds = until.since(state.world.wall()).as_secs() + 1;
            let wait = match seconds.div_ceil(60) {
                1 => "a minute".to_owned(),
                minutes => format!("{minutes} minutes"),
            };
            let message = format!("Too many attempts. Try again in {wait}.");
            let mut error = ApiError::new(ErrorCode::RateLimited, message);
            error.more.dimension = Some("link_attempts".to_owned());
            error.more.limit = Some(Attempts::CLIENT_FAILURES_MAX as u64);
            error.more.window_seconds = Some(Attempts::WINDOW.as_secs());
            error.more.retry_after = Some(seconds);
            error
        }
        Refusal::FileTooLarge { limit } => {
            let size = bytesize::ByteSize(limit).display().si();
            let message = format!("The file exceeds this link's limit of {size} ({limit} bytes).");
            ApiError::new(ErrorCode::PayloadTooLarge, message)
                .because(Reason::new(FILE_TOO_LARGE).with("limit_bytes", limit))
        }
        refusal @ Refusal::QuotaExceeded { .. } => ApiError::from(refusal).reword(
            ErrorCode::QuotaExceeded,
            "The recipient does not have enough space for this file. Contact the link's sender.",
        ),
        Refusal::Invalid { field, reason } if field == ["path"] || field == ["cursor"] => {
            ApiError::invalid("query", &[&field[0]], reason.to_string())
        }
        other => other.into(),
    }
}

async fn visit(
    state: &FileState,
    visitor: &Visitor,
    key: &str,
    action: Action,
    path: Option<&str>,
) -> Result<Box<Visit>, ApiError> {
    let visit = Box::pin(state.ops.links().visit_link(key, &visitor.0, action, path)).await;
    visit.map(Box::new).map_err(|error| visitor_error(state, error))
}

/// Describes a link and what it asks for. Counts nothing.
pub async fn info(state: &FileState, visitor: &Visitor, key: &str) -> Result<LinkInfo, ApiError> {
    let visit = visit(state, visitor, key, Action::Open, None).await?;
    visit.log(Access::OK);
    Ok(present::link::info(&visit))
}

/// Checks credentials, and returns a session with everything proved so far.
pub async fn sign_in(
    state: &FileState,
    visitor: &Visitor,
    key: &str,
    LinkCredentials { password, email, code }: LinkCredentials,
) -> Result<LinkSession, ApiError> {
    let filled = |text: Option<String>| text.filter(|text| !text.is_empty());
    let (password, email, code) = (filled(password), filled(email), filled(code));
    if code.is_some() && email.is_none() {
        return Err(ApiError::invalid("body", &["email"], "is required together with code"));
    }
    let credentials = Credentials { password, email, code };
    let session = Box::pin(state.ops.links().sign_in_to_link(key, &visitor.0, credentials)).await;
    let session = session.map_err(|error| visitor_error(state, error))?;
    let next = session.next.map(present::link::challenge);
    Ok(LinkSession { session_token: session.token, next })
}

/// Gives a visitor who has no valid session a new one, and returns it. Counts and logs nothing.
pub async fn start_session(
    state: &FileState,
    visitor: &mut Visitor,
    key: &str,
) -> Result<Option<LinkSession>, ApiError> {
    let token = visit(state, visitor, key, Action::Open, None).await?.start_session();
    let Some(session_token) = token else { return Ok(None) };
    visitor.0.session_tokens = vec![session_token.clone()];
    Ok(Some(LinkSession { session_token, next: None }))
}

/// Sets a session's cookies: one for the link's API routes, and one for each address of its page.
pub fn set_session_cookies(
    state: &FileState,
    key: &str,
    session: &LinkSession,
    headers: &mut HeaderMap,
) {
    let secure = if state.public_url.starts_with("https://") { "; Secure" } else { "" };
    for route in ["api/v1/external", "share", "s"] {
        let cookie = format!(
            "{COOKIE}={}; Path={}/{route}/{key}; Max-Age={}; HttpOnly; SameSite=Lax{secure}",
            session.session_token,
            state.path_prefix(),
            SESSION_LIFETIME.as_secs(),
        );
        if let Ok(cookie) = HeaderValue::try_from(cookie) {
            headers.append(header::SET_COOKIE, cookie);
        }
    }
}

/// Returns a path with one slash before each segment: empty for the linked item itself.
fn normalize(path: &str) -> String {
    path.split('/').filter(|segment| !segment.is_empty()).flat_map(|name| ["/", name]).collect()
}

/// Returns the entry for a resolved item.
fn entry(path: &str, view: Option<&ItemView>) -> Result<LinkItem, OpError> {
    let row =
        view.and_then(|view| view.item.as_ref()).ok_or(Refusal::NotFound(ResourceKind::Path))?;
    let path = if path.is_empty() { format!("/{}", row.name) } else { path.to_owned() };
    Ok(present::link::item(path, row))
}

/// Counts the opening of a drop zone's page, if the link's owner wants mail about it.
pub async fn open_drop_zone(
    state: &FileState,
    visitor: &Visitor,
    key: &str,
) -> Result<(), ApiError> {
    let visit = visit(state, visitor, key, Action::Open, None).await?;
    if visit.state.link.settings.notify_on_access {
        Box::pin(visit.count_view()).await.map_err(|error| visitor_error(state, error))?;
    }
    Ok(())
}

/// Lists a folder below a link. The landing page gets natural order, the sizes of folders and the
/// files' own modification times.
pub async fn items(
    state: &FileState,
    visitor: &Visitor,
    key: &str,
    query: LinkItemsQuery,
    is_landing: bool,
) -> Result<(LinkItemList, BTreeSet<String>), ApiError> {
    let (offset, limit) = bounds(query.limit, query.offset, PAGE_MAX)?;
    let path = normalize(query.path.as_deref().unwrap_or_default());
    let shown_path = if path.is_empty() { "/".to_owned() } else { path.clone() };
    let visit = visit(state, visitor, key, Action::List, Some(&shown_path)).await?;
    let list = async {
        let resolved = visit.resolve(&path).await?;
        let mut withheld_names = BTreeSet::new();
        let (items, total, next_cursor) = if let Some(folder) = visit.folder(resolved.as_ref()) {
            let (sort, cursor) = (Sort::Name, query.cursor);
            let options = ListOptions {
                include_deleted: false,
                sort,
                descending: false,
                natural: is_landing,
                cursor,
                offset,
                limit,
            };
            let page = visit.list(folder, options).await?;
            let sizes = if is_landing { visit.folder_sizes(&page).await? } else { [].into() };
            if is_landing {
                let withheld = visit.withheld(&page.items).await?;
                let views = page.items.iter().filter(|view| withheld.contains_key(&view.id));
                withheld_names
                    .extend(views.flat_map(|view| &view.item).map(|row| row.name.to_string()));
            }
            let items = page.items.iter().filter_map(|view| {
                let row = view.item.as_ref()?;
                let mut item = present::link::item(format!("{path}/{}", row.name), row);
                if is_landing {
                    item.modified_at = api_types::Time(row.client_time());
                }
                let folder = sizes.get(&Target::Item(view.id)).copied().flatten();
                Some(LinkItem { size: item.size.or(folder.map(|size| size.bytes)), ..item })
            });
            (items.collect(), page.total, page.next_cursor)
        } else {
            let file = entry(&path, resolved.as_ref())?;
            (Vec::from_iter((offset == 0).then_some(file)), 1, None)
        };
        visit.count_view().await?;
        Ok((LinkItemList { path: shown_path, items, total, next_cursor }, withheld_names))
    };
    Box::pin(list).await.map_err(|error| visitor_error(state, error))
}

/// Describes one item below a link, its neighbours and why it is withheld, for its preview page.
pub async fn item(
    state: &FileState,
    visitor: &Visitor,
    key: &str,
    path: &str,
) -> Result<(LinkItem, Option<Position>, Option<Withheld>), ApiError> {
    let path = normalize(path);
    let visit = visit(state, visitor, key, Action::List, Some(&path)).await?;
    let describe = async {
        let view = visit.resolve(&path).await?;
        let item = entry(&path, view.as_ref())?;
        let withheld = visit.withheld(view.as_slice()).await?.into_values().next();
        let position = gallery::position(&visit, &item).await?;
        visit.count_view().await?;
        Ok((item, position, withheld))
    };
    Box::pin(describe).await.map_err(|error| visitor_error(state, error))
}
