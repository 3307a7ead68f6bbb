//! The OAuth client that the server runs for its users at an external provider.
//!
//! Token and device requests pass through the server, so the client secret stays on it.

use std::sync::atomic::Ordering;

use api_http::error::ApiError;
use api_types::v1::auth::{
    DeviceAuthorization, DeviceAuthorizationRequest, DeviceSignInRequest, TokenRefusal,
    TokenRequest, Tokens,
};
use api_types::v1::error::ErrorCode;
use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use http::StatusCode;
use node_world::FetchReply;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

use super::keys::{Discovery, ExternalProvider, IssuerError};
use super::profile::Profile;
use super::settings::BearerToken;
use super::{Authenticator, id_token, issuer_failed};
use crate::token::{LEEWAY, TokenError, Unverified, refused};

/// Errors after which a grant is still valid, so they must not end a session.
const TRANSIENT_ERRORS: [&str; 3] = ["server_error", "temporarily_unavailable", "unknown_error"];
/// How providers reject a renewal for a scope that was not granted.
const SCOPE_ERRORS: [&str; 2] = ["invalid_scope", "invalid_request"];
/// How providers reject a client's credentials, besides status 401.
const CLIENT_ERRORS: [&str; 2] = ["invalid_client", "unauthorized_client"];
const SECRET_IN_FORM: &str = "client_secret_post";
const SECRET_IN_HEADER: &str = "client_secret_basic";
const RETRY_AFTER_DEFAULT_SECONDS: u64 = 10;
const RETRY_AFTER_MAX_SECONDS: u64 = 3_600;
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// A provider's response, or its OAuth error with the status to pass on.
pub type ProviderReply<T> = Result<T, (StatusCode, TokenRefusal)>;

pub(super) fn failed(why: impl Into<String>) -> ApiError {
    issuer_failed(IssuerError::Failed(why.into()))
}

pub(super) fn encode(fields: &impl Serialize) -> String {
    serde_urlencoded::to_string(fields).expect("fields are text")
}

fn join(form: String, more: &str) -> String {
    if more.is_empty() { form } else { form + "&" + more }
}

/// Returns the URL that starts the code flow with PKCE. `fields` replace the endpoint's parameters
/// of the same name, such as a fixed nonce in `authorization_params`.
pub(crate) fn authorization_request(
    endpoint: &str,
    verifier: &str,
    fields: &[(&str, &str)],
) -> String {
    let (base, query) = endpoint.split_once('?').unwrap_or((endpoint, ""));
    let is_kept =
        |pair: &&str| fields.iter().all(|(name, _)| pair.split('=').next() != Some(*name));
    let kept: Vec<&str> = query.split('&').filter(is_kept).collect();
    let challenge = URL_SAFE_NO_PAD.encode(node_base::sha256(verifier.as_bytes()).0);
    let pkce = format!("code_challenge={challenge}&code_challenge_method=S256");
    join(format!("{base}?response_type=code&{}&{pkce}", encode(&fields)), &kept.join("&"))
}

fn parse_reply<T: DeserializeOwned>(reply: &FetchReply) -> Result<ProviderReply<T>, ApiError> {
    let status = reply.status;
    let unreadable = |_: serde_json::Error| failed(format!("unreadable response ({status})"));
    match status {
        200 => Ok(Ok(serde_json::from_slice(&reply.body).map_err(unreadable)?)),
        429 => {
            let header = reply.headers.iter().find(|(n, _)| n.eq_ignore_ascii_case("retry-after"));
            let pause = header.and_then(|(_, value)| node_base::backoff::retry_after(value));
            let seconds = pause.map_or(RETRY_AFTER_DEFAULT_SECONDS, |pause| pause.as_secs());
            let message = "The identity provider is limiting requests. Try again shortly.";
            let mut error = ApiError::new(ErrorCode::RateLimited, message);
            error.more.retry_after = Some(seconds.clamp(1, RETRY_AFTER_MAX_SECONDS));
            Err(error)
        }
        // Glewlwyd's response to a refresh token that has expired or was revoked.
        400 if reply.body.is_empty() => {
            let refusal = TokenRefusal { error: "invalid_grant".into(), error_description: None };
            Ok(Err((StatusCode::BAD_REQUEST, refusal)))
        }
        400..=499 => {
            let mut refusal: TokenRefusal =
                serde_json::from_slice(&reply.body).map_err(unreadable)?;
            // Glewlwyd's name for the error.
            if refusal.error == "invalid_code" {
                refusal.error = "invalid_grant".to_owned();
            }
            if TRANSIENT_ERRORS.contains(&refusal.error.as_str()) {
                return Err(failed(format!("it returned {}", refusal.error)));
            }
            let status =
                if status == 401 { StatusCode::UNAUTHORIZED } else { StatusCode::BAD_REQUEST };
            Ok(Err((status, refusal)))
        }
        _ => Err(failed(format!("it returned status {status}"))),
    }
}

fn has_error(reply: &FetchReply, errors: &[&str]) -> bool {
    let refusal = serde_json::from_slice::<TokenRefusal>(&reply.body);
    refusal.is_ok_and(|refusal| errors.contains(&refusal.error.as_str()))
}

fn rejects_client(reply: &FetchReply) -> bool {
    reply.status == 401 || has_error(reply, &CLIENT_ERRORS)
}

impl ExternalProvider {
    /// Returns the authorization endpoint with the configured parameters.
    pub(crate) fn authorization_url(&self, discovery: &Discovery) -> Option<String> {
        let url = discovery.authorization_endpoint.clone()?;
        let params = encode(&self.settings.authorization_params);
        Some(if params.is_empty() || url.contains('?') {
            join(url, &params)
        } else {
            format!("{url}?{params}")
        })
    }

    /// Posts a form with the client secret, if there is one (RFC 6749, 2.3.1). Discovery lists the
    /// provider's methods but not the one that the client is registered with, so both are tried.
    pub(super) async fn post(
        &self,
        discovery: &Discovery,
        url: String,
        form: String,
    ) -> Result<FetchReply, IssuerError> {
        let methods = &discovery.token_endpoint_auth_methods_supported;
        let lists = |name: &str| methods.iter().any(|method| method == name);
        let has_choice = self.settings.client_secret.is_some()
            && lists(SECRET_IN_FORM) == lists(SECRET_IN_HEADER);
        let uses_fallback = has_choice && self.uses_fallback.load(Ordering::Relaxed);
        // Providers disagree on how Basic credentials are escaped, so the form is preferred.
        let is_in_form = lists(SECRET_IN_FORM) != uses_fallback;
        let first = Box::pin(self.post_once(url.clone(), form.clone(), is_in_form)).await?;
        if !has_choice || !rejects_client(&first) {
            return Ok(first);
        }
        let second = Box::pin(self.post_once(url.clone(), form, !is_in_form)).await?;
        if rejects_client(&second) || has_error(&second, &["invalid_request"]) {
            return Ok(first);
        }
        if second.status == 200 && discovery.token_endpoint == Some(url) {
            self.uses_fallback.store(!uses_fallback, Ordering::Relaxed);
        }
        Ok(second)
    }

    async fn post_once(
        &self,
        url: String,
        mut form: String,
        is_secret_in_form: bool,
    ) -> Result<FetchReply, IssuerError> {
        let header = |name: &str, value: &str| (name.to_owned(), value.to_owned());
        let mut headers = vec![
            header("accept", "application/json"),
            header("content-type", "application/x-www-form-urlencoded"),
        ];
        if let Some(secret) = &self.settings.client_secret {
            if is_secret_in_form {
                form = join(form, &encode(&[("client_secret", secret.0.as_str())]));
            } else {
                let id = self.settings.client_id.as_deref().unwrap_or_default();
                let [id, secret] =
                    [id, secret.0.as_str()].map(|s| utf8_percent_encode(s, RESERVED).to_string());
                let credentials = STANDARD.encode(format!("{id}:{secret}"));
                headers.push(header("authorization", &format!("Basic {credentials}")));
            }
        }
        self.fetch("POST", url, headers, form.into()).await
    }

    /// Sends a token request. A renewal names the configured scopes, which Entra ID requires.
    pub(super) async fn request_tokens(
        &self,
        request: TokenRequest,
    ) -> Result<ProviderReply<Tokens>, ApiError> {
        if request.grant_type == "refresh_token" && request.scope.is_none() {
            let scope = Some(self.settings.scope().to_owned());
            match self.post_token_request(TokenRequest { scope, ..request.clone() }).await? {
                // Fewer scopes were granted. Without `scope`, those are renewed (RFC 6749, 6).
                Err((_, refusal)) if SCOPE_ERRORS.contains(&refusal.error.as_str()) => {}
                reply => return Ok(reply),
            }
        }
        self.post_token_request(request).await
    }

    async fn post_token_request(
        &self,
        request: TokenRequest,
    ) -> Result<ProviderReply<Tokens>, ApiError> {
        let discovery = self.discovery().await.map_err(issuer_failed)?;
        let url = discovery.token_endpoint.clone().ok_or_else(|| failed("no token endpoint"))?;
        let mut form =
            encode(&TokenRequest { client_id: self.settings.client_id.clone(), ..request });
        // RFC 8707, 2.2: the token request names the resource again.
        if let Some(resource) = self.settings.authorization_params.get("resource") {
            form = join(form, &encode(&[("resource", resource.as_str())]));
        }
        parse_reply(&self.post(&discovery, url, form).await.map_err(issuer_failed)?)
    }

    /// Starts a device sign-in (RFC 8628). Returns `None` if the provider does not offer it.
    pub async fn request_device_code(
        &self,
        challenge: Option<String>,
    ) -> Result<Option<ProviderReply<DeviceAuthorization>>, ApiError> {
        let discovery = self.discovery().await.map_err(issuer_failed)?;
        let Some(url) = discovery.device_authorization_endpoint.clone() else { return Ok(None) };
        let request = DeviceAuthorizationRequest {
            client_id: self.settings.client_id.clone().unwrap_or_default(),
            scope: Some(self.settings.scope().to_owned()),
        };
        let form = encode(&DeviceSignInRequest::new(request, challenge));
        let form = join(form, &encode(&self.settings.authorization_params));
        let reply = self.post(&discovery, url, form).await.map_err(issuer_failed)?;
        let mut fields = match parse_reply::<Map<String, Value>>(&reply)? {
            Ok(fields) => fields,
            Err(refusal) => return Ok(Some(Err(refusal))),
        };
        // Google's name for the field.
        if let Some(url) = fields.remove("verification_url") {
            fields.entry("verification_uri").or_insert(url);
        }
        let device = serde_json::from_value(Value::Object(fields));
        Ok(Some(Ok(device.map_err(|_| failed("unreadable device authorization response"))?)))
    }
}

impl Authenticator {
    /// Sends a token request to the provider, and validates the ID token of a sign-in against
    /// `nonce`. With `bearer_token = "id_token"`, the ID token is returned as the access token, so
    /// clients need not know the difference.
    pub async fn exchange(
        &self,
        provider: &ExternalProvider,
        request: TokenRequest,
        nonce: Option<&str>,
    ) -> Result<ProviderReply<Tokens>, ApiError> {
        let is_renewal = request.grant_type == "refresh_token";
        let mut tokens = match Box::pin(provider.request_tokens(request)).await? {
            Ok(tokens) => tokens,
            refusal => return Ok(refusal),
        };
        // A renewed ID token is either unused, or validated as a bearer token.
        if !is_renewal {
            let text = tokens.id_token.as_deref();
            Box::pin(id_token::validate(provider, text, nonce, self.world.wall())).await?;
        }
        if provider.settings.bearer_token == BearerToken::AccessToken {
            return Ok(Ok(tokens));
        }
        let Some(id_token) = tokens.id_token.clone() else {
            if is_renewal {
                return Box::pin(self.seal_renewed(provider, tokens)).await.map(Ok);
            }
            let error = "invalid_grant".to_owned();
            let error_description = Some("the identity provider returned no ID token".to_owned());
            return Ok(Err((StatusCode::BAD_REQUEST, TokenRefusal { error, error_description })));
        };
        let access_token = std::mem::replace(&mut tokens.access_token, id_token);
        // Only now is there a token for UserInfo.
        let verified = Box::pin(async {
            let token = Unverified::parse(&tokens.access_token).map_err(refused)?;
            if token.issuer != provider.settings.issuer {
                return Err(refused(TokenError::Issuer));
            }
            let profile = Profile::verify(provider, &token, Some(&access_token), self.world.wall());
            self.provider_claims(profile.await.map_err(issuer_failed)?).await
        })
        .await;
        match verified {
            Ok(verified) => {
                let until = verified.until.since(self.world.wall());
                tokens.expires_in = Some(until.saturating_sub(LEEWAY).as_secs());
            }
            // The provider may have replaced the refresh token, which the client must receive.
            Err(_) if is_renewal => {}
            Err(error) => return Err(error),
        }
        Ok(Ok(tokens))
    }
}
