//! Chooses between passwords, the operator's identity provider and a tenant's.

use std::sync::Arc;

use api_http::error::ApiError;
use api_ops::meta::command::audit::ClientInfo;
use api_ops::meta::query::sign_in as query;
use api_ops::meta::table::session::SessionKey;
use api_types::v1::auth::Tokens;
use api_types::v1::error::ErrorCode;
use api_types::v1::sign_in::SignInChoice;
use node_base::{TenantId, limits};

use super::Authenticator;
use super::keys::ExternalProvider;
use super::sessions::SESSION_PREFIX;
use super::tenants::{ENVELOPE_PREFIX, TokenKind};
use crate::token::Unverified;

const PASSWORD: &str = "password";
const DEFAULT: &str = "default";
/// Marks a built-in refresh token that would otherwise be sent to the operator's provider.
const BUILT_IN_PREFIX: &str = "sdb.";

/// A way to sign in.
pub enum SignInMethod {
    Password,
    Provider(Arc<ExternalProvider>),
}

/// A refresh token that a client has presented.
pub struct RefreshToken {
    pub method: SignInMethod,
    /// The token as its issuer knows it.
    pub token: String,
    /// The session of an external provider's token, unless it is from below feature level 4.
    pub(super) session: Option<SessionKey>,
}

impl SignInMethod {
    pub fn provider(&self) -> Option<&ExternalProvider> {
        match self {
            Self::Password => None,
            Self::Provider(provider) => Some(provider),
        }
    }

    /// Returns the tenant, for a tenant's own provider.
    pub fn tenant(&self) -> Option<TenantId> {
        Some(self.provider()?.binding.as_ref()?.id)
    }
}

impl Authenticator {
    fn default_method(&self) -> SignInMethod {
        let provider = self.providers.iter().find(|issuer| issuer.settings.client_id.is_some());
        provider.cloned().map_or(SignInMethod::Password, SignInMethod::Provider)
    }

    /// Returns the value of `provider` that selects a method, or `None` for the default.
    pub(crate) fn name_of(&self, method: &SignInMethod) -> Option<String> {
        match method {
            SignInMethod::Password => self.default_provider().map(|_| PASSWORD.to_owned()),
            SignInMethod::Provider(_) => method.tenant().map(|tenant| tenant.to_string()),
        }
    }

    /// Returns whether any tenant has an active provider, according to the local replica.
    pub async fn has_tenant_providers(&self) -> Result<bool, ApiError> {
        Ok(self.ops.read_local(|tables| query::find_active(tables, None)).await?.is_some())
    }

    /// Returns the method that a client selects. It does not depend on whether an account exists.
    pub async fn choose(&self, choice: &SignInChoice) -> Result<SignInMethod, ApiError> {
        let invalid = |field: &str, message: &str| ApiError::invalid("query", &[field], message);
        let absent = |message: &str| ApiError::new(ErrorCode::NotConfigured, message);
        let is_address = |text: &String| text.contains('@') && text.len() <= limits::EMAIL_MAX;
        if !choice.email.as_ref().is_none_or(is_address) {
            return Err(invalid("email", "must be an e-mail address"));
        }
        let tenant = match (choice.provider.as_deref(), choice.email.clone()) {
            (Some(PASSWORD), _) => {
                let message = "Password sign-in is off. The operator can set identity.built_in.";
                return self.own().map(|_| SignInMethod::Password).ok_or_else(|| absent(message));
            }
            (Some(DEFAULT), _) => None,
            (Some(id), _) => Some(
                id.parse().map_err(|_| invalid("provider", "must be password or a tenant id"))?,
            ),
            (None, Some(email)) => {
                self.ops.read_linearizable(move |t| query::find_active(t, Some(&email))).await?
            }
            (None, None) => None,
        };
        let Some(tenant) = tenant else { return Ok(self.default_method()) };
        let provider = Box::pin(self.tenants.current(tenant)).await?;
        let message = "This organization has no identity provider. Contact your administrator.";
        provider.map(SignInMethod::Provider).ok_or_else(|| absent(message))
    }

    /// Finds the issuer of a refresh token. Returns `None` if the session has ended.
    pub async fn open_refresh_token(&self, token: &str) -> Result<Option<RefreshToken>, ApiError> {
        let Some((session, token)) = Box::pin(self.open_session_token(token)).await? else {
            return Ok(None);
        };
        let opened = if token.starts_with(ENVELOPE_PREFIX) {
            let opened = Box::pin(self.tenants.open(TokenKind::Refresh, &token)).await?;
            opened.map(|(provider, token)| (SignInMethod::Provider(provider), token))
        } else if let Some(token) = token.strip_prefix(BUILT_IN_PREFIX) {
            self.own().map(|_| (SignInMethod::Password, token.to_owned()))
        } else {
            Some((self.default_method(), token))
        };
        Ok(opened.map(|(method, token)| RefreshToken { method, token, session }))
    }

    /// Returns the external provider that an access token claims to be from.
    pub(crate) async fn provider_of(&self, token: &str) -> Result<Option<SignInMethod>, ApiError> {
        if token.starts_with(ENVELOPE_PREFIX) {
            let opened = Box::pin(self.tenants.open(TokenKind::Access, token)).await?;
            return Ok(opened.map(|(provider, _)| SignInMethod::Provider(provider)));
        }
        let pair = self.default_provider().zip(Unverified::parse(token).ok());
        let is_default = pair.is_some_and(|(provider, it)| it.issuer == provider.settings.issuer);
        Ok(is_default.then(|| self.default_method()))
    }

    /// Returns whether a refresh token claims to be from the built-in issuer.
    pub(crate) fn is_from_password(&self, token: &str) -> bool {
        let is_sealed = token.starts_with(ENVELOPE_PREFIX) || token.starts_with(SESSION_PREFIX);
        let is_default = self.default_provider().is_none() && !is_sealed;
        self.own.is_some() && (is_default || token.starts_with(BUILT_IN_PREFIX))
    }

    /// Prepares an issuer's tokens for a client, so that they lead back to the same method, and
    /// records their session. `renewed` is the refresh token that they were traded for.
    pub async fn bind_tokens(
        &self,
        method: &SignInMethod,
        mut tokens: Tokens,
        renewed: Option<&RefreshToken>,
        client: ClientInfo,
    ) -> Result<Tokens, ApiError> {
        // A token without a session is returned with one, even if its provider does not rotate it.
        if let Some(old) = renewed.filter(|old| old.session.is_none()) {
            tokens.refresh_token.get_or_insert_with(|| old.token.clone());
        }
        if let Some(binding) = method.provider().and_then(|provider| provider.binding.as_ref()) {
            let access =
                self.tenants.seal(binding, TokenKind::Access, &tokens.access_token).await?;
            tokens.access_token = access;
            if let Some(token) = &mut tokens.refresh_token {
                *token = self.tenants.seal(binding, TokenKind::Refresh, token).await?;
            }
        } else if let (SignInMethod::Password, Some(token)) = (method, &mut tokens.refresh_token)
            && self.default_provider().is_some()
        {
            token.insert_str(0, BUILT_IN_PREFIX);
        }
        if method.provider().is_none() {
            Box::pin(self.describe_built_in_session(&tokens, client)).await;
            return Ok(tokens);
        }
        Box::pin(self.record_provider_session(tokens, renewed.and_then(|old| old.session), client))
            .await
    }
}
