//! Reads a user's identity from the token of an external provider, and from its UserInfo endpoint.

use api_http::error::ApiError;
use api_ops::meta::command::credential::ClaimedGroups;
use api_types::v1::error::ErrorCode;
use node_base::{TenantId, Timestamp};

use super::keys::{ExternalProvider, IssuerError};
use super::settings::{BearerToken, GroupSync, IssuerSettings};
use crate::token::{self, Claims, TokenError, Unverified};

/// The claims of a valid token of an external provider.
pub(super) struct Profile<'a> {
    pub(super) provider: &'a ExternalProvider,
    pub(super) claims: Claims,
    pub(super) tenant: TenantId,
    pub(super) subject: String,
    /// The token that UserInfo accepts. A request with an ID token carries none.
    access_token: Option<&'a str>,
    has_fetched_user_info: bool,
}

impl<'a> Profile<'a> {
    /// Validates a token. `access_token` is the one that was issued together with an ID token.
    pub(super) async fn verify(
        provider: &'a ExternalProvider,
        token: &Unverified<'a>,
        access_token: Option<&'a str>,
        now: Timestamp,
    ) -> Result<Self, IssuerError> {
        let (settings, claims) = (&provider.settings, provider.verify(token).await?);
        let uses_access_tokens = settings.bearer_token == BearerToken::AccessToken;
        // An ID token proves who signed in, not what the program that holds it may do.
        if uses_access_tokens && !token.is_typed_access_token() && claims.are_of_id_token() {
            return Err(TokenError::NotAccess.into());
        }
        let audience = settings.audience.as_deref();
        claims.check(now, token::LEEWAY, audience)?;
        if audience.is_none() {
            claims.check_client(settings.client_id.as_deref())?;
        }
        let access_token = if uses_access_tokens { Some(token.text()) } else { access_token };
        Ok(Self::from_claims(provider, claims, access_token)?)
    }

    /// Identifies the user of an access token that this server received from the token endpoint.
    pub(super) async fn from_user_info(
        provider: &'a ExternalProvider,
        access_token: &'a str,
    ) -> Result<Self, IssuerError> {
        let claims = provider.user_info(access_token).await?.ok_or(TokenError::NoUserInfo)?;
        let profile = Self::from_claims(provider, claims, Some(access_token))?;
        Ok(Self { has_fetched_user_info: true, ..profile })
    }

    fn from_claims(
        provider: &'a ExternalProvider,
        claims: Claims,
        access_token: Option<&'a str>,
    ) -> Result<Self, TokenError> {
        let settings = &provider.settings;
        for (name, expected) in &settings.required_claims {
            if !claims.list(name).is_some_and(|values| values.contains(expected)) {
                return Err(TokenError::Required(name.clone()));
            }
        }
        let subject = claims.required(&settings.claims.sub)?.to_owned();
        let tenant = tenant_of(settings, &claims)?;
        Ok(Self { provider, claims, tenant, subject, access_token, has_fetched_user_info: false })
    }

    pub(super) fn settings(&self) -> &'a IssuerSettings {
        &self.provider.settings
    }

    /// Returns the e-mail address, which may be empty or unverified.
    pub(super) fn email(&self) -> &str {
        self.claims.text(&self.settings().claims.email).unwrap_or_default().trim()
    }

    pub(super) async fn fetch_user_info(&mut self) -> Result<(), IssuerError> {
        let Some(token) = self.access_token.filter(|_| !self.has_fetched_user_info) else {
            return Ok(());
        };
        let info = self.provider.user_info(token).await?;
        self.has_fetched_user_info = true;
        // OpenID Connect Core, 5.3.2: a response for another subject must not be used. In an
        // access token of Okta, `sub` is the login name and another claim has the subject.
        let is_same = |sub: &str| sub == self.subject || Some(sub) == self.claims.text("sub");
        if let Some(info) = info.filter(|info| info.text("sub").is_some_and(is_same)) {
            let names = &self.settings().claims;
            // The flag is valid only for the address that it came with.
            if self.email().is_empty() || info.text(&names.email) == Some(self.email()) {
                self.claims.replace_from(&info, &names.email);
                self.claims.replace_from(&info, &names.email_verified);
            }
            self.claims.fill_from(&info, &names.name);
            self.claims.fill_from(&info, &names.groups);
        }
        Ok(())
    }

    /// Returns the verified e-mail address that a new account needs.
    pub(super) async fn verified_email(&mut self) -> Result<String, ApiError> {
        if self.email_problem().is_some() {
            self.fetch_user_info().await.map_err(super::issuer_failed)?;
        }
        match self.email_problem() {
            None => Ok(self.email().to_owned()),
            Some(message) => Err(ApiError::new(ErrorCode::PermissionDenied, message)),
        }
    }

    pub(super) fn email_problem(&self) -> Option<String> {
        let names = &self.settings().claims;
        Some(match self.claims.flag(&names.email_verified) {
            _ if self.email().is_empty() => format!(
                "The access token has no '{}' claim, which is needed to create your account, and \
                 UserInfo did not provide it. Add the claim at your identity provider, or set \
                 claims.email in identity.issuers.",
                names.email
            ),
            Some(true) => return None,
            None if self.settings().assume_email_verified => return None,
            Some(false) => "Your e-mail address is not verified. Verify it at your identity \
                            provider and sign in again."
                .to_owned(),
            None => format!(
                "The access token has no '{}' claim, which is needed to create your account. Add \
                 the claim at your identity provider, or set assume_email_verified in \
                 identity.issuers.",
                names.email_verified
            ),
        })
    }

    /// Returns the user's groups, or `None` if they are not synchronized or not known now.
    pub(super) async fn groups(&mut self, now: Timestamp) -> Option<ClaimedGroups> {
        let settings = self.settings();
        if settings.sync_groups == GroupSync::Off {
            return None;
        }
        let name = &settings.claims.groups;
        if self.claims.is_withheld(name) {
            tracing::warn!(
                subject = self.subject.as_str(),
                "a token omits its groups because there are too many; memberships are unchanged"
            );
            return None;
        }
        if self.claims.list(name).is_none() {
            self.access_token?;
            self.fetch_user_info().await.ok()?;
        }
        Some(ClaimedGroups {
            // Providers omit the claim for a user without groups.
            names: self.claims.list(name).unwrap_or_default(),
            issued_at: self.claims.issued_at().unwrap_or(now),
            creates: settings.sync_groups == GroupSync::Create,
        })
    }
}

fn tenant_of(settings: &IssuerSettings, claims: &Claims) -> Result<TenantId, TokenError> {
    let claim = settings.tenant_claim.as_deref();
    let missing = || TokenError::Missing(claim.unwrap_or("tenant_id").to_owned());
    settings.tenant_for(claim.and_then(|claim| claims.text(claim))).ok_or_else(missing)
}
