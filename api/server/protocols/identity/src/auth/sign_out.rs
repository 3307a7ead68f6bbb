//! Ends a sign-in at its issuer: revocation (RFC 7009) and OpenID Connect RP-Initiated Logout.

use api_http::error::ApiError;
use api_ops::meta::command::identity::SignOut as EndSession;
use api_ops::meta::query;
use api_types::v1::auth::{TokenRequest, Tokens};
use node_base::Duration;

use super::client::{encode, failed};
use super::keys::ExternalProvider;
use super::settings::{BearerToken, SignOut};
use super::{Authenticator, RefreshToken, SignInMethod, issuer_failed};
use crate::issuer;

/// How long each step of a browser's sign-out waits for the issuer.
const STEP_TIMEOUT: Duration = Duration::from_secs(4);
/// The URL is sent in a response header, and nginx allows 4 KiB for all of them by default.
const URL_BYTES_MAX: usize = 2_600;
/// Okta's endpoint shows an error without `id_token_hint`.
const OKTA_END_SESSION_PATH: &str = "/v1/logout";

impl ExternalProvider {
    /// These endpoints are optional, so an unusable one is ignored and does not prevent sign-in.
    fn is_usable_endpoint(&self, url: &str) -> bool {
        url.starts_with("https://") || self.settings.allow_plain_http && url.starts_with("http://")
    }

    /// Returns `false` if the provider or its settings rule out revocation.
    async fn revoke(&self, token: &str) -> Result<bool, ApiError> {
        if self.settings.sign_out() == SignOut::Local {
            return Ok(false);
        }
        let discovery = self.discovery().await.map_err(issuer_failed)?;
        let url = discovery.revocation_endpoint.clone().filter(|url| self.is_usable_endpoint(url));
        let Some(url) = url else { return Ok(false) };
        let client = self.settings.client_id.as_deref().unwrap_or_default();
        let form = encode(&[
            ("token", token),
            ("token_type_hint", "refresh_token"),
            ("client_id", client),
        ]);
        match self.post(&discovery, url, form).await.map_err(issuer_failed)?.status {
            200..=299 => Ok(true),
            status => Err(failed(format!("its revocation endpoint returned status {status}"))),
        }
    }

    async fn end_session_endpoint(&self) -> Option<String> {
        if self.settings.sign_out() != SignOut::EndSession {
            return None;
        }
        let discovery = Box::pin(self.discovery()).await.ok()?;
        discovery.end_session_endpoint.filter(|url| self.is_usable_endpoint(url))
    }

    /// Returns the page that ends the user's session at the provider. It has no
    /// `post_logout_redirect_uri`, which providers reject unless it is registered.
    pub async fn end_session_url(&self, id_token: Option<&str>) -> Option<String> {
        let endpoint = self.end_session_endpoint().await?;
        let client = encode(&[("client_id", self.settings.client_id.as_deref()?)]);
        let url = format!("{endpoint}{}{client}", if endpoint.contains('?') { '&' } else { '?' });
        let hinted = id_token.map(|token| format!("{url}&{}", encode(&[("id_token_hint", token)])));
        let plain = (!endpoint.ends_with(OKTA_END_SESSION_PATH)).then_some(url);
        hinted.into_iter().chain(plain).find(|url| url.len() <= URL_BYTES_MAX)
    }

    /// Obtains an ID token for the end-session page, so that the cookies need not carry one.
    async fn renew_for_hint(&self, token: Option<&str>) -> Option<Tokens> {
        // An ID token that is a bearer token must stay out of the browser's history.
        let token = token.filter(|_| self.settings.bearer_token == BearerToken::AccessToken)?;
        self.end_session_endpoint().await?;
        let request = TokenRequest {
            grant_type: "refresh_token".to_owned(),
            refresh_token: Some(token.to_owned()),
            ..TokenRequest::default()
        };
        Box::pin(self.request_tokens(request)).await.ok()?.ok()
    }
}

impl Authenticator {
    /// Ends a refresh token's session here and at its issuer. Returns whether the issuer has
    /// revoked the token, and the provider's end-session page.
    pub async fn sign_out(&self, token: &RefreshToken) -> Result<(bool, Option<String>), ApiError> {
        self.end_session(token).await?;
        if self.is_sign_out_local(&token.method).await {
            return Ok((false, None));
        }
        let is_revoked = Box::pin(self.revoke(&token.method, &token.token)).await?;
        let Some(provider) = token.method.provider() else { return Ok((is_revoked, None)) };
        Ok((is_revoked, Box::pin(provider.end_session_url(None)).await))
    }

    async fn end_session(&self, token: &RefreshToken) -> Result<(), ApiError> {
        let Some(token) = token.session else { return Ok(()) };
        Ok(self.ops.propose_as_node(EndSession { token }).await?)
    }

    /// Ends a browser's session here. It does not fail, like [`Self::sign_out_browser`].
    pub(crate) async fn end_browser_session(
        &self,
        refresh: Option<&RefreshToken>,
        access_token: Option<&str>,
    ) {
        let end = async {
            match (refresh, access_token) {
                (Some(token), _) => self.end_session(token).await,
                (None, Some(token)) => self.end_session_of(token).await.map(drop),
                (None, None) => Ok(()),
            }
        };
        if !matches!(self.world.within(STEP_TIMEOUT, Box::pin(end)).await, Ok(Ok(()))) {
            tracing::warn!("cannot revoke the access token of a browser session");
        }
    }

    async fn is_sign_out_local(&self, method: &SignInMethod) -> bool {
        let Some(tenant) = method.tenant() else { return false };
        let policy = self.ops.read_local(move |tables| query::sign_in::policy(tables, tenant));
        policy.await.is_ok_and(|policy| policy.is_sign_out_local)
    }

    /// Returns `false` if the provider or its settings rule out revocation.
    async fn revoke(&self, method: &SignInMethod, token: &str) -> Result<bool, ApiError> {
        if let Some(provider) = method.provider() {
            return Box::pin(provider.revoke(token)).await;
        }
        issuer::revoke(&self.ops, token).await?;
        Ok(true)
    }

    /// Revokes a browser's refresh token, and returns the provider's end-session page. It does not
    /// fail, because the browser must be signed out even while the issuer is down.
    pub(crate) async fn sign_out_browser(
        &self,
        method: &SignInMethod,
        token: Option<&str>,
    ) -> Option<String> {
        if self.is_sign_out_local(method).await {
            return None;
        }
        let (mut successor, mut url) = (None, None);
        if let Some(provider) = method.provider() {
            let renewal = self.world.within(STEP_TIMEOUT, Box::pin(provider.renew_for_hint(token)));
            let renewed = renewal.await.ok().flatten();
            let hint = renewed.as_ref().and_then(|tokens| tokens.id_token.as_deref());
            let page = self.world.within(STEP_TIMEOUT, Box::pin(provider.end_session_url(hint)));
            url = page.await.ok().flatten();
            successor = renewed.and_then(|tokens| tokens.refresh_token);
        }
        // Not every provider ends a refresh token when it issues the next one.
        for token in [successor.as_deref().filter(|next| Some(*next) != token), token] {
            let Some(token) = token else { continue };
            let revocation = self.world.within(STEP_TIMEOUT, Box::pin(self.revoke(method, token)));
            if !matches!(revocation.await, Ok(Ok(_))) {
                tracing::warn!(
                    issuer = method.provider().map_or("built-in", |it| it.settings.issuer.as_str()),
                    "cannot revoke the refresh token of a browser session"
                );
            }
        }
        url
    }
}
