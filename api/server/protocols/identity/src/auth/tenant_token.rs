//! Authenticates the tokens of a tenant's own identity provider.

use api_http::error::ApiError;
use api_ops::meta::table::people::AdminRole;
use api_ops::meta::{Reader, Scopes, TableError, UserCaller, query};
use api_types::v1::error::ErrorCode;

use super::profile::Profile;
use super::renewed_token::RENEWED_PREFIX;
use super::tenants::{SCOPES, TokenKind};
use super::{Authenticator, VerifiedToken, issuer_failed};
use crate::token::{TokenError, Unverified, refused};

fn ended() -> ApiError {
    let message = "The access token is invalid, or the sign-in settings of your organization have \
                   changed. Sign in again.";
    ApiError::new(ErrorCode::AuthTokenInvalid, message)
}

/// Returns why a token that was valid under `revision` is rejected now, if it is.
pub(super) fn rejection(
    tables: &dyn Reader,
    caller: &UserCaller,
    revision: u64,
) -> Result<Option<ApiError>, TableError> {
    if query::sign_in::of_tenant(tables, caller.tenant)?.revision != revision {
        return Ok(Some(ended()));
    }
    let user = query::people::user(tables, caller.tenant, caller.user)?;
    let outranks = user.is_some_and(|user| user.admin_role > Some(AdminRole::TenantAdmin));
    let message = "A tenant's identity provider cannot sign in an administrator of a partner or of \
                   the cluster. Use a password or the server's identity provider.";
    Ok(outranks.then(|| ApiError::new(ErrorCode::PermissionDenied, message)))
}

impl Authenticator {
    pub(super) async fn examine_envelope(&self, envelope: &str) -> Result<VerifiedToken, ApiError> {
        let opened = self.tenants.open(TokenKind::Access, envelope).await?;
        let (provider, text) = opened.ok_or_else(ended)?;
        let verified = if let Some(sealed) = text.strip_prefix(RENEWED_PREFIX) {
            Box::pin(self.examine_renewed(&provider, sealed)).await?
        } else {
            let token = Unverified::parse(&text).map_err(refused)?;
            if token.issuer != provider.settings.issuer {
                return Err(refused(TokenError::Issuer));
            }
            let profile = Profile::verify(&provider, &token, None, self.world.wall()).await;
            Box::pin(self.provider_claims(profile.map_err(issuer_failed)?)).await?
        };
        Ok(VerifiedToken {
            scopes: verified.scopes.capped_by(Scopes::parse(SCOPES).unwrap_or(Scopes::NONE)),
            provider_revision: provider.binding.as_ref().map(|binding| binding.row.revision),
            ..verified
        })
    }
}
