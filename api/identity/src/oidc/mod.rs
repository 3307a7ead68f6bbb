//! The endpoints and pages of the built-in issuer.

mod authorize;
mod device;
mod endpoints;
mod form;

use axum::Router;
use axum::routing::{get, post};

use crate::issuer::password::SignInError;
use crate::state::IdentityState;

/// The issuer's addresses. Where it is off they answer as if they were not there.
pub fn routes() -> Router<IdentityState> {
    Router::new()
        .route("/oidc/.well-known/openid-configuration", get(endpoints::discovery))
        .route("/oidc/jwks", get(endpoints::jwks))
        .route("/oidc/authorize", get(authorize::ask).post(authorize::answer))
        .route("/oidc/token", post(endpoints::token))
        .route("/oidc/device_authorization", post(device::authorization))
        .route("/oidc/device", get(device::ask).post(device::answer))
        .route("/oidc/userinfo", get(endpoints::userinfo).post(endpoints::userinfo))
        .route("/oidc/revoke", post(endpoints::revoke))
        .route("/oidc/logout", get(endpoints::end_session).post(endpoints::end_session))
}

/// Counts the outcome of a password sign-in, and returns it.
fn count_sign_in<T>(
    state: &IdentityState,
    outcome: Result<T, SignInError>,
) -> Result<T, SignInError> {
    let result = match outcome {
        Ok(_) => "success",
        Err(SignInError::Wrong) => "failure",
        Err(SignInError::Wait { .. }) => "throttled",
        Err(SignInError::Suspended) => "suspended",
        Err(SignInError::Op(_)) => return outcome,
    };
    state.metrics.sign_in(result);
    outcome
}
