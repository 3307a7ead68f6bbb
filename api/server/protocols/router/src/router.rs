//! Joins the routes of all protocols, and adds the layers that every request passes.

use std::sync::LazyLock;

use api_dav::dav;
use api_dav::wopi::{self, WopiState};
use api_files::state::FileState;
use api_http::cors::CorsScope;
use api_http::layer::{self, LayerState, ResponseStyle};
use api_http::routing::Routes;
use api_identity::state::IdentityState;
use api_identity::{oidc, scim};
use api_manage::state::ApiState;
use api_manage::{link_page, unsubscribe_page, v1, web_manifest};
use axum::Router;
use axum::extract::FromRef;
use axum::middleware::from_fn_with_state;
use axum::routing::get;
use http::header;

use crate::web::WebApp;

/// A test checks that this file matches the routes.
pub static OPENAPI_DOCUMENT: &str = include_str!("../../../../../deploy/openapi.json");

const SIGN_IN_PAGES: &[&str] = &[
    "/api/v1/auth/callback",
    "/api/v1/auth/session/callback",
    "/api/v1/auth/session/start",
    "/api/v1/auth/tenants/{id}/callback",
    "/index.php/login/v2/flow",
    "/oidc/authorize",
    "/oidc/device",
    "/oidc/logout",
];

// Built once per process, because the simulator starts thousands of nodes in one.
static FILE_ROUTER: LazyLock<Router<FileState>> = LazyLock::new(|| file_routes().into_router());
static MANAGEMENT_ROUTER: LazyLock<Router<ApiState>> =
    LazyLock::new(|| management_routes().into_router());

/// The public routes, without the web app.
pub fn router(state: ApiState) -> Router {
    router_with_app(state, WebApp::default())
}

/// Returns the router of the public listener.
pub fn router_with_app(state: ApiState, app: WebApp) -> Router {
    let routes = MANAGEMENT_ROUTER.clone().route("/api/v1/openapi.json", get(openapi_json));
    let (identity, http) = (IdentityState::from_ref(&state), state.http.clone());
    let layer_state = LayerState { state: http, style: response_style };
    let dav = dav::routes(std::sync::Arc::clone(&state.search));
    app.attach(routes)
        .merge(v1::mcp::routes())
        .merge(FILE_ROUTER.clone().with_state(FileState::from_ref(&state)))
        .merge(scim::routes().merge(oidc::routes()).merge(dav).with_state(identity))
        .merge(wopi::routes().with_state(WopiState::from_ref(&state)))
        .merge(link_page::routes())
        .merge(unsubscribe_page::routes())
        .merge(web_manifest::routes())
        .layer(from_fn_with_state(layer_state, layer::around_public))
        .with_state(state)
}

/// The REST routes of `api-files`.
pub fn file_routes() -> Routes<FileState> {
    api_files::v1::routes().below("/api/v1")
}

/// All other routes of the OpenAPI document.
pub fn management_routes() -> Routes<ApiState> {
    v1::service::root_routes().merge(v1::routes().below("/api/v1"))
}

async fn openapi_json() -> impl axum::response::IntoResponse {
    ([(header::CONTENT_TYPE, "application/json")], OPENAPI_DOCUMENT)
}

fn response_style(path: &str, route: Option<&str>) -> ResponseStyle {
    const NEXTCLOUD_PREFIXES: [&str; 3] = ["/remote.php/", "/index.php/", "/ocs/"];
    let cors = cors_scope(route.unwrap_or(path));
    let plain = ResponseStyle { cors, ..ResponseStyle::default() };
    if link_page::is_page_path(path) || path.starts_with(unsubscribe_page::PREFIX) {
        ResponseStyle { render_error: Some(link_page::render_error), is_url_secret: true, ..plain }
    } else if path.starts_with(scim::PREFIX) {
        ResponseStyle { render_error: Some(scim::render_error), ..plain }
    } else {
        let is_url_secret = route.is_some_and(|route| route.starts_with("/api/v1/external/{"))
            || path.starts_with("/remote.php/direct/");
        let is_sign_in_page = route.is_some_and(|route| SIGN_IN_PAGES.contains(&route));
        let is_nextcloud = NEXTCLOUD_PREFIXES.iter().any(|prefix| path.starts_with(prefix));
        let adapt_status = if is_nextcloud { Some(dav::adapt_status as _) } else { None };
        ResponseStyle { adapt_status, is_url_secret, is_sign_in_page, ..plain }
    }
}

/// CORS responds to every OPTIONS request, so it applies only to the REST API. A tenant's origins
/// do not apply to signing in, links and the identity provider's events, which take no token.
fn cors_scope(route: &str) -> CorsScope {
    const WITHOUT_CALLER: [&str; 3] = ["auth/", "external/{token}", "webhooks/scaikey"];
    match route.strip_prefix("/api/v1/") {
        Some(rest) if WITHOUT_CALLER.iter().any(|it| rest.starts_with(it)) => CorsScope::Server,
        Some(_) => CorsScope::ServerAndTenants,
        None if route == "/health" => CorsScope::Server,
        None => CorsScope::None,
    }
}
