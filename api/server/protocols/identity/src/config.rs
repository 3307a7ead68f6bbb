//! Which issuer clients sign in with.

use api_http::error::ApiError;
use api_types::v1::auth::AuthConfig;
use api_types::v1::error::ErrorCode;

use crate::auth::{DESKTOP_CALLBACK, SignInMethod, issuer_failed};
use crate::issuer::CLIENT_ID;
use crate::state::IdentityState;

/// The scopes that our clients request. The built-in issuer limits them to the user's role.
pub const OWN_SCOPE: &str = "openid profile email offline_access files:read files:write \
                                    tenant:admin partner:admin admin:*";

pub fn no_issuer() -> ApiError {
    let sentence = "Sign-in is not configured on this server. An administrator must enable \
        identity.built_in or set client_id for an identity provider.";
    ApiError::new(ErrorCode::NotConfigured, sentence)
}

pub async fn auth_config(
    state: &IdentityState,
    method: &SignInMethod,
) -> Result<AuthConfig, ApiError> {
    let base = format!("{}/api/v1/auth", state.public_url.trim_end_matches('/'));
    let query = state.identity.name_of(method).map(|name| format!("?provider={name}"));
    let query = query.unwrap_or_default();
    let token_url = format!("{base}/token{query}");
    if let Some(provider) = method.provider() {
        let discovery = provider.discovery().await.map_err(issuer_failed)?;
        let has_devices = discovery.device_authorization_endpoint.is_some();
        return Ok(AuthConfig {
            authorize_url: provider.authorization_url(&discovery).ok_or_else(no_issuer)?,
            token_url,
            client_id: provider.settings.client_id.clone().ok_or_else(no_issuer)?,
            desktop_callback_url: provider.settings.desktop_callback_url().to_owned(),
            device_authorization_url: has_devices.then(|| format!("{base}/device{query}")),
            scope: Some(provider.settings.scope().to_owned()),
        });
    }
    let issuer = state.identity.own().ok_or_else(no_issuer)?.issuer();
    Ok(AuthConfig {
        authorize_url: format!("{issuer}/authorize"),
        token_url,
        client_id: CLIENT_ID.to_owned(),
        desktop_callback_url: DESKTOP_CALLBACK.to_owned(),
        device_authorization_url: Some(format!("{issuer}/device_authorization")),
        scope: Some(OWN_SCOPE.to_owned()),
    })
}
