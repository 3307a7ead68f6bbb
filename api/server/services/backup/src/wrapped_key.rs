//! Encrypts the key of an archive or a backup for as long as a job stores it.

use api_ops::secrets::UnsealError;
use node_base::crypto::{KeyFingerprint, SecretKey};
use raft_meta::table::transfer::WrappedKey;

use crate::error::Result;
use crate::repository::RepositoryKey;
use crate::service::invalid;
use crate::targets::Targets;

const KEY_PURPOSE: &str = raft_meta::secret::ARCHIVE_KEY;

impl Targets {
    pub(crate) async fn wrap_key(&self, key: &SecretKey) -> Result<WrappedKey> {
        let RepositoryKey { fingerprint, secret } = RepositoryKey::new(key);
        let text = format!("{} {}", u64::from_be_bytes(fingerprint.0), secret.to_text());
        let key = match self.ops.keys().root().await? {
            Some(root) => {
                let salt = self.world.random().to_be_bytes();
                let sealed = root.derive(KEY_PURPOSE, &[]).seal(salt, &[], text.as_bytes());
                WrappedKey::Root(root.fingerprint(), sealed)
            }
            None => WrappedKey::Secret(self.secrets.seal(0.into(), KEY_PURPOSE, &text).await?),
        };
        Ok(key)
    }

    pub(crate) async fn unwrap_key(&self, wrapped: &WrappedKey) -> Result<RepositoryKey> {
        let text = match wrapped {
            WrappedKey::Root(fingerprint, sealed) => {
                let root = self.ops.keys().root_by_fingerprint(*fingerprint).await?;
                let bytes = root.and_then(|it| it.derive(KEY_PURPOSE, &[]).open(&[], sealed).ok());
                bytes.and_then(|bytes| String::from_utf8(bytes).ok())
            }
            WrappedKey::Secret(sealed) => {
                match self.secrets.unseal(0.into(), KEY_PURPOSE, sealed).await {
                    Err(UnsealError::Op(error)) => return Err(error.into()),
                    text => text.ok(),
                }
            }
        };
        let key = text.and_then(|text| {
            let (fingerprint, secret) = text.split_once(' ')?;
            let fingerprint = KeyFingerprint(fingerprint.parse::<u64>().ok()?.to_be_bytes());
            Some(RepositoryKey {
                fingerprint,
                secret: SecretKey::from_text(secret.as_bytes()).ok()?,
            })
        });
        key.ok_or_else(|| invalid("key", UnsealError::WrongKey.to_string()).into())
    }
}
