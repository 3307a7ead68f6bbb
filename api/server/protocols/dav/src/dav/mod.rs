//! WebDAV class 1 and 2 (RFC 4918) with quotas (RFC 4331), and the dialect of Nextcloud's clients.
//!
//! A handler looks its URL up, checks the request's preconditions and calls file operations. It has
//! no rules of its own about permissions, quotas, names or versions.

mod address;
mod app;
mod checksum;
mod conditions;
mod content;
mod details;
mod error;
mod failed_update;
mod lock;
mod nextcloud;
mod properties;
mod propfind;
mod proppatch;
mod request;
mod shared_items;
mod tree;
mod xml;
mod xml_name;

use std::sync::Arc;

use api_http::limits::Cost;
use api_identity::state::IdentityState;
use api_ops::Call;
use api_ops::meta::query::dav::Layout;
use api_search::SearchSlot;
use axum::Router;
use axum::body::Body;
use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use axum::routing::{self, any};
use futures_util::FutureExt;
use http::request::Parts;
use http::{Method, StatusCode};

use address::Area;
pub use app::adapt_status;
use error::DavError;
use request::DavRequest;

const METHODS: &str =
    "OPTIONS, GET, HEAD, PUT, DELETE, MKCOL, COPY, MOVE, PROPFIND, PROPPATCH, LOCK, UNLOCK";

pub fn routes(search: Arc<SearchSlot>) -> Router<IdentityState> {
    Router::new()
        // Windows and Office ask the server's root whether it speaks WebDAV.
        .route("/", routing::options(async || options("/")))
        .route("/dav", any(serve))
        .route("/dav/", any(serve))
        .route("/dav/{*path}", any(serve))
        .route("/remote.php/{*path}", any(serve))
        .merge(nextcloud::routes(search))
}

/// One route serves all methods, so its cost depends on the method.
fn cost(method: &Method) -> Cost {
    match method.as_str() {
        "GET" | "PUT" | "POST" => Cost::CONTENT,
        "PROPFIND" | "REPORT" => Cost::LIST,
        "SEARCH" => Cost::SEARCH,
        "HEAD" | "OPTIONS" => Cost::METADATA,
        _ => Cost::WRITE,
    }
}

fn is_search_url(path: &str) -> bool {
    path.trim_end_matches('/') == "/remote.php/dav"
}

fn options(path: &str) -> Response {
    // The Android app searches only if this lists the method.
    let methods = if is_search_url(path) { &format!("{METHODS}, SEARCH") } else { METHODS };
    let headers = [("dav", "1, 2"), ("ms-author-via", "DAV"), ("allow", methods)];
    (StatusCode::OK, headers).into_response()
}

async fn serve(State(state): State<IdentityState>, request: Request) -> Response {
    let (mut parts, mut body) = request.into_parts();
    parts.extensions.insert(cost(&parts.method).for_narrowed_tokens());
    if parts.method == Method::OPTIONS {
        return options(parts.uri.path());
    }
    let error = match authenticate(&state, &parts).await {
        Ok(call) => match dispatch(state.clone(), parts, call, &mut body).await {
            Ok(response) => return response,
            Err(error) => error,
        },
        Err(error) => error,
    };
    error.count(&state);
    error.into_response()
}

/// Accepts an app password or a bearer token, and never a browser session.
async fn authenticate(state: &IdentityState, parts: &Parts) -> Result<Call, DavError> {
    let mut call = Box::pin(api_identity::basic::authenticate(parts, state)).await?;
    if let api_ops::meta::Actor::User(user) = &mut call.actor {
        user.knows_only_paths = true;
    }
    Ok(call)
}

async fn dispatch(
    state: IdentityState,
    parts: Parts,
    call: Call,
    body: &mut Body,
) -> Result<Response, DavError> {
    if parts.method == "SEARCH" && is_search_url(parts.uri.path()) {
        return nextcloud::search::search(state, parts, call, body).boxed().await;
    }
    let request = &DavRequest::new(state, parts, call)?;
    let is_user_lock = request.header("x-user-lock").is_some();
    let handler = match (request.address.area, request.parts.method.as_str()) {
        (Area::Uploads, _) => nextcloud::uploads::serve(request, body).boxed(),
        (Area::Bulk, "POST") => nextcloud::bulk::upload(request, body).boxed(),
        (Area::Files(Layout::Home), "REPORT") => nextcloud::search::report(request, body).boxed(),
        (Area::Files(Layout::Home), method @ ("LOCK" | "UNLOCK")) if is_user_lock => {
            nextcloud::user_lock::set(request, method == "LOCK").boxed()
        }
        (Area::Files(_), "GET" | "HEAD") => content::get(request).boxed(),
        (Area::Files(_), "PUT") => content::put(request, body).boxed(),
        (Area::Files(_), "PROPFIND") => propfind::propfind(request, body).boxed(),
        (Area::Files(_), "PROPPATCH") => proppatch::proppatch(request, body).boxed(),
        (Area::Files(_), "MKCOL") => tree::mkcol(request, body).boxed(),
        (Area::Files(_), "DELETE") => tree::delete(request).boxed(),
        (Area::Files(_), "COPY") => tree::transfer(request, false).boxed(),
        (Area::Files(_), "MOVE") => tree::transfer(request, true).boxed(),
        (Area::Files(_), "LOCK") => lock::lock(request, body).boxed(),
        (Area::Files(_), "UNLOCK") => lock::unlock(request).boxed(),
        _ => return Err(DavError::not_allowed("This URL does not support the request's method.")),
    };
    handler.await
}
