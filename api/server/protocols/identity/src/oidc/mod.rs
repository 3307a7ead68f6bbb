//! The endpoints and pages of the built-in issuer.

mod account_choice;
mod account_code;
mod authorize;
mod consent;
mod device;
mod endpoints;
mod folder_list;
mod form;
mod register;
mod sign_in;

use axum::Router;
use axum::routing::{get, post};

use crate::mcp;
use crate::session::entry;
use crate::state::IdentityState;

/// The routes of the built-in issuer. They respond with 404 if it is disabled.
pub fn routes() -> Router<IdentityState> {
    Router::new()
        .route("/oidc/.well-known/openid-configuration", get(endpoints::discovery))
        .route("/.well-known/oauth-authorization-server/oidc", get(endpoints::discovery))
        .route("/.well-known/oauth-protected-resource/mcp", get(mcp::metadata))
        .route("/oidc/register", post(register::register))
        .route("/oidc/jwks", get(endpoints::jwks))
        .route("/oidc/authorize", get(authorize::show_form).post(authorize::submit))
        .route("/oidc/guest", get(entry::guest))
        .route("/oidc/welcome", get(entry::welcome))
        .route("/oidc/token", post(endpoints::token))
        .route("/oidc/device_authorization", post(device::authorization))
        .route("/oidc/device", get(device::show_form).post(device::submit))
        .route("/oidc/userinfo", get(endpoints::userinfo).post(endpoints::userinfo))
        .route("/oidc/revoke", post(endpoints::revoke))
        .route("/oidc/logout", get(endpoints::end_session).post(endpoints::end_session))
}
