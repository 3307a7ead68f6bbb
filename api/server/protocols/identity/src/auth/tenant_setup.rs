//! Validates and stores a tenant's identity provider.

use api_http::error::ApiError;
use api_ops::Call;
use api_ops::meta::command::sign_in::SetProvider;
use api_ops::meta::query::sign_in as query;
use api_ops::meta::table::sign_in::TenantProvider;
use node_base::TenantId;

use super::check::{FindingStatus, check_client};
use super::keys::ExternalProvider;
use super::settings::{IdentitySettings, IssuerSettings, IssuerSettingsError};
use super::tenants::SECRET_PURPOSE;
use super::{Authenticator, tenant_redirect_uri};

const SECRET_BYTES_MAX: usize = 4_096;

fn invalid(field: &str, message: impl Into<String>) -> ApiError {
    ApiError::invalid("body", &[field], message)
}

impl Authenticator {
    /// Replaces a tenant's provider. Without `secret`, the stored one is kept.
    ///
    /// # Errors
    /// If the caller may not, or the provider does not work with these settings.
    pub async fn set_tenant_provider(
        &self,
        call: &Call,
        tenant: TenantId,
        (mut provider, secret): (TenantProvider, Option<String>),
        public_url: &str,
    ) -> Result<(), ApiError> {
        let (row, _) = self.ops.query(call, move |t, viewer| query::get(t, viewer, tenant)).await?;
        let old = row.provider.as_ref().filter(|old| old.client_secret.is_some());
        provider.client_secret = match (secret.as_deref(), old) {
            (Some(""), _) | (None, None) => None,
            (Some(secret), _) if secret.len() > SECRET_BYTES_MAX => {
                let message = format!("can have at most {SECRET_BYTES_MAX} bytes");
                return Err(invalid("client_secret", message));
            }
            (Some(secret), _) => {
                Some(self.tenants.secrets.seal(tenant, SECRET_PURPOSE, secret).await?)
            }
            // Another issuer would receive the stored secret.
            (None, Some(old)) => {
                if old.issuer != provider.issuer || old.client_id != provider.client_id {
                    let message = "must be entered again when the issuer or client id changes";
                    return Err(invalid("client_secret", message));
                }
                old.client_secret.clone()
            }
        };
        let client = Box::new(self.tenants.build(tenant, &row, &provider).await?);
        self.check_settings(tenant, &client.settings)?;
        Box::pin(probe(&client, &tenant_redirect_uri(public_url, tenant))).await?;
        let command = SetProvider { tenant, provider: Some(Box::new(provider)) };
        Ok(self.ops.propose(call, command).await?)
    }

    fn check_settings(&self, tenant: TenantId, settings: &IssuerSettings) -> Result<(), ApiError> {
        // Accounts are stored by tenant and issuer, so the two would share their subjects.
        let serves_tenant = |other: &IssuerSettings| {
            other.issuer == settings.issuer
                && (other.tenant_claim.is_some() || other.tenant_for(None) == Some(tenant))
        };
        if self.own().is_some_and(|own| own.issuer() == settings.issuer)
            || self.providers.iter().any(|other| serves_tenant(&other.settings))
        {
            return Err(invalid("issuer", "the server already uses this issuer for the tenant"));
        }
        let all = IdentitySettings { issuers: vec![settings.clone()], ..Default::default() };
        match all.check() {
            Ok(()) if !settings.issuer.contains(['?', '#']) => Ok(()),
            Err(IssuerSettingsError::Client { problem, .. }) => {
                Err(ApiError::invalid("body", &[], problem))
            }
            _ => Err(invalid("issuer", "must be an https:// URL without a query")),
        }
    }
}

/// Tests the settings first, because saving them ends the sessions that could correct them.
async fn probe(client: &ExternalProvider, redirect_uri: &str) -> Result<(), ApiError> {
    let keys = client.signing_key_count().await;
    if keys.map_err(|error| invalid("issuer", error.to_string()))? == 0 {
        return Err(invalid("issuer", "the identity provider publishes no signing key"));
    }
    let finding = check_client(client, redirect_uri).await;
    if finding.status == FindingStatus::Failed {
        let cause = finding.message.replace("client_secret_file", "client_secret");
        return Err(invalid("client_id", format!("the test of the client failed: {cause:.300}")));
    }
    Ok(())
}
