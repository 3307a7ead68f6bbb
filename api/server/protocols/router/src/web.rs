//! Serves the files of the web app.

use std::collections::BTreeMap;
use std::sync::Arc;

use api_http::page::Page;
use api_manage::state::ApiState;
use axum::extract::State;
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::{any, get};
use axum::{Extension, Router};
use bytes::Bytes;
use http::{HeaderMap, HeaderValue, Method, StatusCode, Uri, header};
use maud::html;

/// The app runs only its own code, and cannot be framed.
const POLICY: &str = "default-src 'self'; script-src 'self' 'wasm-unsafe-eval'; style-src 'self'; \
    img-src 'self' blob: data:; media-src 'self' blob:; font-src 'self' blob: data:; \
    worker-src 'self'; object-src 'none'; base-uri 'none'; frame-ancestors 'none'; \
    form-action 'self'";
/// First path segments that are never views of the app.
const RESERVED: [&str; 9] =
    ["api", "assets", "health", "mcp", "metrics", "oidc", "s", "share", ".well-known"];
/// Content codings and the suffixes of files that have them, in order of preference.
const CODINGS: [(&str, &str); 2] = [("br", ".br"), ("gzip", ".gz")];
const INDEX: &str = "index.html";
/// The view to which other apps post the files that the user shares.
const SHARE_TARGET: &str = "receive";

/// The files of a built web app, by their path without a leading slash.
#[derive(Clone, Default)]
pub struct WebApp(Arc<BTreeMap<String, Bytes>>);

impl FromIterator<(String, Bytes)> for WebApp {
    fn from_iter<I: IntoIterator<Item = (String, Bytes)>>(files: I) -> Self {
        Self(Arc::new(files.into_iter().collect()))
    }
}

impl WebApp {
    /// Adds the app's routes, and its views as the fallback.
    pub(crate) fn attach(self, routes: Router<ApiState>) -> Router<ApiState> {
        let app = Extension(self);
        routes
            .route("/", get(index).layer(app.clone()))
            .route("/api/docs", get(reference).layer(app.clone()))
            .route("/assets/{*path}", get(asset).layer(app.clone()))
            .fallback(any(view).layer(app))
    }

    fn respond(&self, path: &str, request: &HeaderMap, state: &ApiState) -> Option<Response> {
        let is_page = path.ends_with(".html");
        let plain = self.0.get(path)?;
        let plain = &if is_page { with_prefix(plain, state.path_prefix()) } else { plain.clone() };
        let mut codings = CODINGS.iter().filter(|(coding, _)| !is_page && accepts(request, coding));
        let coded = codings
            .find_map(|(coding, suffix)| Some((*coding, self.0.get(&format!("{path}{suffix}"))?)));
        let body = coded.map_or(plain, |(_, body)| body);
        let mut response = body.clone().into_response();
        let mut set = |name: header::HeaderName, value: &str| {
            let value = HeaderValue::from_str(value).expect("the values are ASCII");
            response.headers_mut().insert(name, value);
        };
        set(header::CONTENT_TYPE, &media_type(path));
        set(header::CONTENT_SECURITY_POLICY, POLICY);
        set(header::REFERRER_POLICY, "same-origin");
        set(header::VARY, "Accept-Encoding");
        if let Some((coding, _)) = coded {
            set(header::CONTENT_ENCODING, coding);
        }
        if path.starts_with("assets/") {
            // The names of assets contain a hash of their content.
            set(header::CACHE_CONTROL, "public, max-age=31536000, immutable");
        } else {
            // The layer adds `no-cache`, so a browser finds an upgraded page or `sw.js` at once.
            set(header::ETAG, &format!("\"{}\"", node_base::sha256(body)));
        }
        Some(response)
    }

    fn page(&self, path: &str, request: &HeaderMap, state: &ApiState) -> Response {
        self.respond(path, request, state).unwrap_or_else(|| missing_app_page(state.path_prefix()))
    }
}

/// Makes a page's relative URLs start at the path of the public URL, because the page is served
/// for views at any depth.
fn with_prefix(page: &[u8], prefix: &str) -> Bytes {
    let start = format!("=\"{}/", html! { (prefix) }.into_string());
    String::from_utf8_lossy(page).replace("=\"./", &start).into()
}

fn media_type(path: &str) -> String {
    match mime_guess::from_path(path).first_raw().unwrap_or("application/octet-stream") {
        "application/javascript" => "text/javascript; charset=utf-8".to_owned(),
        text if text.starts_with("text/") => format!("{text}; charset=utf-8"),
        other => other.to_owned(),
    }
}

fn accepts(request: &HeaderMap, coding: &str) -> bool {
    let lines = request.get_all(header::ACCEPT_ENCODING).iter();
    let mut entries = lines.filter_map(|line| line.to_str().ok()).flat_map(|line| line.split(','));
    entries.any(|entry| {
        let (name, weight) = entry.split_once(';').unwrap_or((entry, ""));
        let weight = weight.trim().strip_prefix("q=").and_then(|q| q.parse::<f32>().ok());
        name.trim().eq_ignore_ascii_case(coding) && weight.is_none_or(|weight| weight > 0.0)
    })
}

async fn index(
    State(state): State<ApiState>,
    Extension(app): Extension<WebApp>,
    headers: HeaderMap,
) -> Response {
    app.page(INDEX, &headers, &state)
}

async fn reference(
    State(state): State<ApiState>,
    Extension(app): Extension<WebApp>,
    headers: HeaderMap,
) -> Response {
    app.page("api-docs.html", &headers, &state)
}

async fn asset(
    State(state): State<ApiState>,
    Extension(app): Extension<WebApp>,
    uri: Uri,
    headers: HeaderMap,
) -> Response {
    let response = app.respond(uri.path().trim_start_matches('/'), &headers, &state);
    response.unwrap_or_else(|| StatusCode::NOT_FOUND.into_response())
}

/// A browser gets the app for every URL that may be one of its views. Programs get a 404.
async fn view(
    State(state): State<ApiState>,
    Extension(app): Extension<WebApp>,
    method: Method,
    uri: Uri,
    headers: HeaderMap,
) -> Response {
    let path = uri.path().trim_start_matches('/');
    if method == Method::POST && path == SHARE_TARGET {
        // Only the service worker keeps shared files, because any site can post here.
        return Redirect::to(&format!("{}/{path}", state.path_prefix())).into_response();
    }
    let is_reserved = RESERVED.contains(&path.split('/').next().unwrap_or_default());
    let accepted = headers.get(header::ACCEPT).and_then(|value| value.to_str().ok());
    let wants_page = accepted.is_some_and(|accepted| accepted.contains("text/html"));
    let mut response = None;
    if matches!(method, Method::GET | Method::HEAD) && !is_reserved {
        response = app.respond(path, &headers, &state);
        response = response.or_else(|| wants_page.then(|| app.respond(INDEX, &headers, &state))?);
    }
    response.unwrap_or_else(|| StatusCode::NOT_FOUND.into_response())
}

fn missing_app_page(prefix: &str) -> Response {
    let content = html! {
        h1 { "ScaiDrive" }
        p {
            "This server was built without the web app. Use it with the " code { "scaidrive" }
            " command-line client, or with the HTTP API that the "
            a href={ (prefix) "/api/v1/openapi.json" } { "OpenAPI document" } " describes."
        }
    };
    Page { title: "ScaiDrive", ..Page::default() }.respond(StatusCode::OK, &content)
}
