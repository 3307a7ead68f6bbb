//! The bearer token after a renewal that returns no ID token (OpenID Connect Core 1.0, 12.2).
//!
//! The client receives the provider's access token in sealed form, `sdr.CIPHERTEXT`, and UserInfo
//! identifies the user. UserInfo also accepts the tokens of other applications, so the seal is the
//! proof that this one was issued to this server's client.

use api_http::error::ApiError;
use api_ops::meta::Scopes;
use api_ops::secrets::UnsealError;
use api_types::v1::auth::Tokens;
use node_base::{Duration, TenantId, Timestamp};
use serde::Deserialize;
use serde_json::json;

use super::keys::ExternalProvider;
use super::profile::Profile;
use super::{Authenticator, VerifiedToken, issuer_failed};
use crate::sealed_text;
use crate::token::{LEEWAY, TokenError, refused};

pub(super) const RENEWED_PREFIX: &str = "sdr.";
/// Access tokens can last for days, much longer than the ID tokens that they replace here.
const LIFETIME_SECONDS_MAX: u64 = 3_600;

#[derive(Deserialize)]
struct RenewedToken {
    access_token: String,
    scope: Option<String>,
    expires_at_ms: i64,
}

/// Returns the tenant and the purpose that bind a seal to one client of one provider.
fn seal_context(provider: &ExternalProvider) -> (TenantId, String) {
    let tenant = provider.binding.as_ref().map_or(TenantId::from(0), |binding| binding.id);
    let client = provider.settings.client_id.as_deref().unwrap_or_default();
    (tenant, format!("renewed token {} {client}", provider.settings.issuer))
}

impl Authenticator {
    pub(super) async fn seal_renewed(
        &self,
        provider: &ExternalProvider,
        tokens: Tokens,
    ) -> Result<Tokens, ApiError> {
        let seconds = tokens.expires_in.unwrap_or(u64::MAX).min(LIFETIME_SECONDS_MAX);
        let content = json!({
            "access_token": tokens.access_token,
            "scope": tokens.scope,
            "expires_at_ms": self.world.wall().after(Duration::from_secs(seconds)).millis(),
        });
        let (tenant, purpose) = seal_context(provider);
        let sealed =
            self.tenants.secrets.seal_token(tenant, &purpose, &content.to_string()).await?;
        let access_token = format!("{RENEWED_PREFIX}{}", sealed_text::encode(&sealed));
        Ok(Tokens { access_token, expires_in: Some(seconds), ..tokens })
    }

    /// Authenticates the part of a token that follows [`RENEWED_PREFIX`].
    pub(super) async fn examine_renewed(
        &self,
        provider: &ExternalProvider,
        text: &str,
    ) -> Result<VerifiedToken, ApiError> {
        let invalid = || refused(TokenError::Signature);
        let sealed = sealed_text::decode(text).ok_or_else(invalid)?;
        let (tenant, purpose) = seal_context(provider);
        let token: RenewedToken =
            match self.tenants.secrets.unseal_token(tenant, &purpose, &sealed).await {
                Ok(content) => serde_json::from_str(&content).map_err(|_| invalid())?,
                Err(UnsealError::WrongKey) => return Err(invalid()),
                Err(UnsealError::Op(error)) => return Err(error.into()),
            };
        let until = Timestamp::from_millis(token.expires_at_ms).after(LEEWAY);
        if until <= self.world.wall() {
            return Err(refused(TokenError::Expired));
        }
        let profile = Box::pin(Profile::from_user_info(provider, &token.access_token)).await;
        let verified = Box::pin(self.provider_claims(profile.map_err(issuer_failed)?)).await?;
        // UserInfo does not repeat the scopes that may have limited the ID token.
        let granted = token.scope.as_deref().and_then(Scopes::parse);
        let scopes = granted.map_or(verified.scopes, |granted| verified.scopes.capped_by(granted));
        Ok(VerifiedToken { scopes, until, ..verified })
    }
}
