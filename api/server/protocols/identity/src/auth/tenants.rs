//! The identity providers that tenants configure.
//!
//! The operator does not trust them, so their tokens are never looked up by issuer. A client
//! receives each token in an envelope, `sdt.TENANT.REVISION.CIPHERTEXT`, which binds it to the
//! tenant and to the settings under which it was issued.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use api_egress::{EgressClient, EgressPolicy};
use api_http::error::ApiError;
use api_ops::Ops;
use api_ops::meta::query::sign_in as query;
use api_ops::meta::secret::SealedSecret;
use api_ops::meta::table::sign_in::{TenantProvider, TenantSignIn};
use api_ops::secrets::{Secrets, UnsealError};
use api_types::v1::error::ErrorCode;
use node_base::TenantId;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::issuer_failed;
use super::keys::{ExternalProvider, IssuerError};
use super::settings::{ClientSecret, IssuerSettings};
use crate::sealed_text;

pub(super) const ENVELOPE_PREFIX: &str = "sdt.";
pub(super) const SECRET_PURPOSE: &str = api_ops::meta::secret::IDENTITY_PROVIDER;
/// The most that a token of a tenant's provider allows.
pub(super) const SCOPES: &str = "files:read files:write tenant:admin";
/// The start of the path of a tenant's redirect URI for the command-line client.
pub(crate) const DESKTOP_PATH_PREFIX: &str = "/scaidrive-tenant/";

/// What confines a provider to its tenant.
pub(super) struct TenantBinding {
    pub(super) id: TenantId,
    pub(super) row: TenantSignIn,
    pub(super) egress: EgressClient,
}

/// Returns a tenant's redirect URI for the web app. With a shared one, a tenant's provider could
/// send the browser on to another provider and receive its code (RFC 9700, 4.4).
pub fn tenant_redirect_uri(public_url: &str, tenant: TenantId) -> String {
    format!("{}/api/v1/auth/tenants/{tenant}/callback", public_url.trim_end_matches('/'))
}

/// Returns a tenant's redirect URI for the command-line client.
pub fn tenant_desktop_callback(tenant: TenantId, port: Option<u16>) -> String {
    let port = port.map(|port| format!(":{port}")).unwrap_or_default();
    format!("http://127.0.0.1{port}{DESKTOP_PATH_PREFIX}{tenant}")
}

fn parse<T: DeserializeOwned>(field: &str, value: Value) -> Result<T, ApiError> {
    let invalid = |error| ApiError::invalid("body", &[field], format!("{error}"));
    serde_json::from_value(value).map_err(invalid)
}

fn settings(tenant: TenantId, row: TenantProvider) -> Result<IssuerSettings, ApiError> {
    let defaults = parse("issuer", json!({"issuer": row.issuer}))?;
    Ok(IssuerSettings {
        tenant: Some(tenant.to_string()),
        default_scopes: Some(SCOPES.to_owned()),
        allow_plain_http: row.issuer.starts_with("http://"),
        desktop_callback_url: Some(tenant_desktop_callback(tenant, row.desktop_callback_port)),
        bearer_token: parse("bearer_token", json!(row.bearer_token))?,
        sync_groups: parse("sync_groups", json!(row.sync_groups))?,
        claims: parse("claims", json!(row.claims))?,
        client_id: Some(row.client_id),
        audience: row.audience,
        scope: row.scope,
        assume_email_verified: row.assume_email_verified,
        required_claims: row.required_claims,
        authorization_params: row.authorization_params,
        ..defaults
    })
}

impl ExternalProvider {
    /// Returns whether a tenant configured this provider, and not the operator.
    pub fn is_of_tenant(&self) -> bool {
        self.binding.is_some()
    }

    /// Refuses an address that a tenant's provider has no authority over.
    pub(super) fn require_domain(&self, email: &str) -> Result<(), ApiError> {
        if self.binding.as_ref().is_none_or(|binding| binding.row.covers(email)) {
            return Ok(());
        }
        let message = format!(
            "The address {email:.254} is not in a mail domain of this organization. Sign in with \
             another account, or contact your administrator."
        );
        Err(ApiError::new(ErrorCode::PermissionDenied, message))
    }
}

/// Keeps an access token from being used as a refresh token, and the reverse.
#[derive(Clone, Copy)]
pub(super) enum TokenKind {
    Access,
    Refresh,
}

impl TokenKind {
    fn purpose(self, revision: u64) -> String {
        match self {
            Self::Access => format!("access token {revision}"),
            Self::Refresh => format!("refresh token {revision}"),
        }
    }
}

fn encode_envelope(tenant: TenantId, revision: u64, sealed: &SealedSecret) -> String {
    format!("{ENVELOPE_PREFIX}{tenant}.{revision}.{}", sealed_text::encode(sealed))
}

fn decode_envelope(text: &str) -> Option<(TenantId, u64, SealedSecret)> {
    let mut parts = text.strip_prefix(ENVELOPE_PREFIX)?.splitn(3, '.');
    let (tenant, revision) = (parts.next()?.parse().ok()?, parts.next()?.parse().ok()?);
    Some((tenant, revision, sealed_text::decode(parts.next()?)?))
}

/// The clients of the tenants' providers, with their cached keys.
pub(super) struct TenantProviders {
    ops: Ops,
    pub(super) secrets: Secrets,
    egress: EgressClient,
    clients: Mutex<BTreeMap<TenantId, Arc<ExternalProvider>>>,
}

impl TenantProviders {
    pub(super) fn new(ops: Ops, secrets: Secrets, policy: EgressPolicy) -> Self {
        Self { ops, secrets, egress: EgressClient::new(policy), clients: Mutex::default() }
    }

    fn clients(&self) -> MutexGuard<'_, BTreeMap<TenantId, Arc<ExternalProvider>>> {
        self.clients.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) async fn build(
        &self,
        id: TenantId,
        row: &TenantSignIn,
        provider: &TenantProvider,
    ) -> Result<ExternalProvider, ApiError> {
        let mut settings = settings(id, provider.clone())?;
        if let Some(sealed) = &provider.client_secret {
            let secret = self.secrets.unseal(id, SECRET_PURPOSE, sealed).await;
            let failed = |error| issuer_failed(IssuerError::Failed(format!("{id}: {error}")));
            settings.client_secret = Some(ClientSecret(secret.map_err(failed)?));
        }
        let mut client = ExternalProvider::new(settings, self.ops.world.clone());
        client.binding = Some(TenantBinding { id, row: row.clone(), egress: self.egress.clone() });
        Ok(client)
    }

    /// Returns a tenant's active provider as of now.
    pub(super) async fn current(
        &self,
        id: TenantId,
    ) -> Result<Option<Arc<ExternalProvider>>, ApiError> {
        let row = self.ops.read_linearizable(move |tables| query::of_tenant(tables, id)).await?;
        self.client(id, &row).await
    }

    /// Returns the failed providers whose settings are still in use.
    pub(super) async fn failing(&self) -> Vec<Arc<ExternalProvider>> {
        let failed: Vec<_> =
            self.clients().values().filter(|it| it.failure().is_some()).cloned().collect();
        let mut in_use = Vec::new();
        for client in failed {
            let Some(&TenantBinding { id, ref row, .. }) = client.binding.as_ref() else {
                continue;
            };
            let current = self.ops.read_local(move |tables| query::of_tenant(tables, id)).await;
            if current.is_ok_and(|current| current == *row) {
                in_use.push(client);
            }
        }
        in_use
    }

    async fn client(
        &self,
        id: TenantId,
        row: &TenantSignIn,
    ) -> Result<Option<Arc<ExternalProvider>>, ApiError> {
        let Some(provider) = row.active_provider() else {
            self.clients().remove(&id);
            return Ok(None);
        };
        let cached = self.clients().get(&id).cloned();
        if cached.as_ref().and_then(|one| one.binding.as_ref()).is_some_and(|b| b.row == *row) {
            return Ok(cached);
        }
        let client = Arc::new(self.build(id, row, provider).await?);
        self.clients().insert(id, Arc::clone(&client));
        Ok(Some(client))
    }

    pub(super) async fn seal(
        &self,
        TenantBinding { id, row, .. }: &TenantBinding,
        kind: TokenKind,
        token: &str,
    ) -> Result<String, ApiError> {
        let sealed = self.secrets.seal_token(*id, &kind.purpose(row.revision), token).await?;
        Ok(encode_envelope(*id, row.revision, &sealed))
    }

    /// Returns the provider and its token, or `None` if the envelope is invalid or has ended.
    pub(super) async fn open(
        &self,
        kind: TokenKind,
        envelope: &str,
    ) -> Result<Option<(Arc<ExternalProvider>, String)>, ApiError> {
        let Some((id, revision, sealed)) = decode_envelope(envelope) else { return Ok(None) };
        let token = match self.secrets.unseal_token(id, &kind.purpose(revision), &sealed).await {
            Ok(token) => token,
            Err(UnsealError::WrongKey) => return Ok(None),
            Err(UnsealError::Op(error)) => return Err(error.into()),
        };
        let row = self.ops.read_linearizable(move |tables| query::of_tenant(tables, id)).await?;
        let client = self.client(id, &row).await?.filter(|_| row.revision == revision);
        Ok(client.map(|client| (client, token)))
    }
}

#[cfg(test)]
mod tests {
    use api_ops::meta::secret::KeySource;
    use proptest::prelude::{ProptestConfig, prop_assert_eq, prop_assert_ne, proptest};
    use proptest::sample::Index;
    use proptest::test_runner::RngSeed;

    use super::{SealedSecret, decode_envelope, encode_envelope};

    proptest! {
        #![proptest_config(ProptestConfig {
            rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Default::default()
        })]

        #[test]
        fn only_a_complete_envelope_decodes_to_its_parts(
            id: u64, revision: u64, nonce: [u8; 12], ciphertext: Vec<u8>, has_file: bool, end: Index
        ) {
            let key_source = if has_file { KeySource::KeyFile } else { KeySource::Cluster };
            let sealed = SealedSecret { key_source, nonce, ciphertext };
            let tenant = u128::from(id).into();
            let text = encode_envelope(tenant, revision, &sealed);
            let parts = Some((tenant, revision, sealed));
            prop_assert_ne!(&decode_envelope(&text[..end.index(text.len())]), &parts);
            prop_assert_eq!(decode_envelope(&text), parts);
        }
    }
}
