//! The whole surface, put together: every route with its specification.

use std::sync::LazyLock;

use api_dav::dav;
use api_dav::wopi::{self, WopiState};
use api_http::cors::CorsScope;
use api_http::layer::{self, LayerState, ResponseStyle};
use api_http::limits::Cost;
use api_identity::state::IdentityState;
use api_identity::{oidc, scim};
use axum::Router;
use axum::extract::FromRef;
use axum::middleware::from_fn_with_state;
use axum::routing::{get, post};
use http::header;
use utoipa::openapi::OpenApi;
use utoipa_axum::router::OpenApiRouter;

use crate::state::ApiState;
use crate::web::WebApp;
use crate::{link_page, openapi, unsubscribe_page, v1};

/// The public routes, without the web app.
pub fn router(state: ApiState) -> Router {
    router_with_app(state, WebApp::default())
}

/// Everything that the public listener serves.
pub fn router_with_app(state: ApiState, app: WebApp) -> Router {
    let routes = ROUTES.clone().route("/api/v1/openapi.json", get(openapi_json));
    let (identity, http) = (IdentityState::from_ref(&state), state.http.clone());
    let layer_state = LayerState { state: http, style: response_style };
    let dav = dav::routes(std::sync::Arc::clone(&state.search));
    app.attach(routes)
        .route("/mcp", Cost::SEMANTIC.for_narrowed_tokens().of(post(v1::mcp::serve)))
        .merge(scim::routes().merge(oidc::routes()).merge(dav).with_state(identity))
        .merge(wopi::routes().with_state(WopiState::from_ref(&state)))
        .merge(link_page::routes())
        .merge(unsubscribe_page::routes())
        .layer(from_fn_with_state(layer_state, layer::around_public))
        .with_state(state)
}

/// Made once a process: the simulator starts thousands of nodes in one.
static ROUTES: LazyLock<Router<ApiState>> = LazyLock::new(|| specified_routes().0);

/// Returns the routes and their specification, which takes megabytes and is therefore not kept.
fn specified_routes() -> (Router<ApiState>, OpenApi) {
    OpenApiRouter::with_openapi(openapi::head())
        .merge(v1::service::root_routes())
        .nest("/api/v1", v1::routes())
        .split_for_parts()
}

async fn openapi_json() -> impl axum::response::IntoResponse {
    ([(header::CONTENT_TYPE, "application/json")], openapi_text())
}

/// The specification of the routes, without the issuer's, which OpenID Connect specifies.
pub(crate) fn openapi_text() -> &'static str {
    static TEXT: LazyLock<String> = LazyLock::new(|| {
        let (_, mut document) = specified_routes();
        openapi::complete(&mut document);
        openapi::text(&document)
    });
    &TEXT
}

fn response_style(path: &str, route: Option<&str>) -> ResponseStyle {
    let cors = cors_scope(route.unwrap_or(path));
    if link_page::is_page_path(path) || path.starts_with(unsubscribe_page::PREFIX) {
        ResponseStyle { render_error: Some(link_page::render_error), is_url_secret: true, cors }
    } else if path.starts_with(scim::PREFIX) {
        ResponseStyle { render_error: Some(scim::render_error), is_url_secret: false, cors }
    } else {
        let is_url_secret = route.is_some_and(|route| route.starts_with("/api/v1/external/{"))
            || path.starts_with("/remote.php/direct/");
        ResponseStyle { render_error: None, is_url_secret, cors }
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
