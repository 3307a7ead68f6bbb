//! The whole surface, put together: every route with its specification.

use std::sync::LazyLock;

use axum::Router;
use axum::extract::DefaultBodyLimit;
use axum::middleware::from_fn_with_state;
use axum::routing::get;
use http::header;
use utoipa::openapi::OpenApi;
use utoipa_axum::router::OpenApiRouter;

use crate::state::ApiState;
use crate::web::WebApp;
use crate::{issuer, layer, openapi, v1};

/// The public routes, without the web app.
pub fn router(state: ApiState) -> Router {
    router_with_app(state, WebApp::default())
}

/// Everything that the public listener serves.
pub fn router_with_app(state: ApiState, app: WebApp) -> Router {
    let (routes, _) = &*SPECIFIED;
    let mut routes = routes.clone().route("/api/v1/openapi.json", get(openapi_json));
    // The layer responds to every OPTIONS request, so it wraps only the routes of the API.
    if let Some(cors) = state.settings.cors_origins.layer() {
        routes = routes.layer(cors);
    }
    app.attach(routes)
        .merge(crate::scim::routes())
        .route("/mcp", axum::routing::post(v1::mcp::serve))
        .merge(issuer::routes())
        .merge(crate::wopi::routes())
        .merge(crate::dav::routes())
        .merge(crate::link_page::routes())
        // Each route bounds its own body, while it comes.
        .layer(DefaultBodyLimit::disable())
        .layer(from_fn_with_state(state.clone(), crate::limits::around))
        .layer(from_fn_with_state(state.clone(), crate::decompress::around))
        .layer(from_fn_with_state(state.clone(), layer::around))
        .layer(from_fn_with_state(state.clone(), crate::compression::around))
        .with_state(state)
}

/// The specification of the routes, without the issuer's, which OpenID Connect specifies.
pub fn document() -> &'static OpenApi {
    &SPECIFIED.1
}

/// Made once a process: the simulator starts thousands of nodes in one.
static SPECIFIED: LazyLock<(Router<ApiState>, OpenApi)> = LazyLock::new(|| {
    let (routes, mut document) = OpenApiRouter::with_openapi(openapi::head())
        .merge(v1::service::root_routes())
        .nest("/api/v1", v1::routes())
        .split_for_parts();
    openapi::complete(&mut document);
    (routes, document)
});

async fn openapi_json() -> impl axum::response::IntoResponse {
    ([(header::CONTENT_TYPE, "application/json")], openapi::text())
}
