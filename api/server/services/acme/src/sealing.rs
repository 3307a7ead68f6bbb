//! Encrypts private keys before they are replicated.

use api_ops::OpError;
use api_ops::meta::secret::SealedSecret;
use api_ops::secrets::{Secrets, UnsealError};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use node_base::TenantId;

/// The purposes for which keys are sealed.
pub(crate) const ACCOUNT_KEY: &str = api_ops::meta::secret::ACME_ACCOUNT_KEY;
pub(crate) const SERVER_KEY: &str = api_ops::meta::secret::HTTPS_KEY;

/// Seals keys in PKCS#8 format. They belong to no tenant, so they take an id that no tenant has.
#[derive(Clone)]
pub(crate) struct KeySealer(pub(crate) Secrets);

impl KeySealer {
    pub(crate) async fn seal(&self, purpose: &str, key: &[u8]) -> Result<SealedSecret, OpError> {
        self.0.seal(TenantId::from(0_u128), purpose, &STANDARD.encode(key)).await
    }

    /// Returns `None` if the key was sealed with another `secrets.key_file`, or is missing.
    pub(crate) async fn unseal(
        &self,
        purpose: &str,
        sealed: &SealedSecret,
    ) -> Result<Option<Vec<u8>>, OpError> {
        match self.0.unseal(TenantId::from(0_u128), purpose, sealed).await {
            Ok(text) => Ok(STANDARD.decode(text).ok()),
            Err(UnsealError::WrongKey) => Ok(None),
            Err(UnsealError::Op(error)) => Err(error),
        }
    }
}
