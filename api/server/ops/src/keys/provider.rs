//! The providers that wrap the root key: a key file, or a Vault-compatible transit service.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use futures_util::future::BoxFuture;
use node_base::crypto::{KeyFingerprint, SecretKey};
use node_world::{OpenMode, World};
use raft_meta::table::keys::WrappedRoot;
use serde::{Deserialize, Serialize};

use crate::error::OpError;

/// Leaves room for a bundle of CA certificates.
const FILE_BYTES_MAX: u64 = 1 << 20;
const CONTEXT: &[u8] = b"root key";

/// The `[encryption]` settings.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct EncryptionSettings {
    pub key_file: Option<PathBuf>,
    pub previous_key_file: Option<PathBuf>,
    pub cache_seconds: u64,
    pub vault_url: Option<String>,
    pub vault_token_file: Option<PathBuf>,
    pub vault_mount: String,
    pub vault_key: String,
    pub vault_namespace: Option<String>,
    pub vault_ca_file: Option<PathBuf>,
    pub vault_timeout_seconds: u64,
}

impl Default for EncryptionSettings {
    fn default() -> Self {
        Self {
            key_file: None,
            previous_key_file: None,
            cache_seconds: 300,
            vault_url: None,
            vault_token_file: None,
            vault_mount: "transit".to_owned(),
            vault_key: "scaidrive".to_owned(),
            vault_namespace: None,
            vault_ca_file: None,
            vault_timeout_seconds: 5,
        }
    }
}

/// Why a provider cannot be used. The text is for operators and contains no secret.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct KeyError(pub String);

impl From<KeyError> for OpError {
    fn from(error: KeyError) -> Self {
        Self::KeyUnavailable(error.0)
    }
}

/// A service that holds named keys and never reveals them.
pub trait Transit: Send + Sync {
    /// Returns a new random key, and its ciphertext under the named key.
    fn generate<'a>(
        &'a self,
        mount: &'a str,
        key: &'a str,
    ) -> BoxFuture<'a, Result<(SecretKey, String), KeyError>>;

    fn decrypt<'a>(
        &'a self,
        mount: &'a str,
        key: &'a str,
        ciphertext: &'a str,
    ) -> BoxFuture<'a, Result<SecretKey, KeyError>>;

    /// Returns why the node's token will stop working, as of the last decryption.
    fn token_warning(&self) -> Option<String>;
}

/// The providers that a node's settings name. Files are read on every use, so replacing one needs
/// no restart.
#[derive(Clone)]
pub struct KeyProviders {
    pub world: World,
    pub settings: EncryptionSettings,
    pub transit: Arc<dyn Transit>,
}

pub(super) fn no_provider() -> KeyError {
    let advice = "no key provider is configured; create a key with `scaidrived encryption new-key \
                  FILE` and set encryption.key_file to it, or set encryption.vault_url";
    KeyError(advice.to_owned())
}

impl KeyProviders {
    /// Wraps a root key with the key file or, without one, with Vault.
    ///
    /// # Errors
    /// If the provider cannot wrap the key, or cannot unwrap the result.
    pub async fn wrap(&self, root: &SecretKey) -> Result<WrappedRoot, KeyError> {
        let salt = self.world.random().to_le_bytes();
        let seal = |key: SecretKey| key.seal(salt, CONTEXT, root.expose());
        let wrapped = if let Some(path) = &self.settings.key_file {
            let key = self.read_key(path).await?;
            WrappedRoot::KeyFile { key: key.fingerprint(), sealed: seal(key) }
        } else if self.settings.vault_url.is_some() {
            let (mount, key) = (self.settings.vault_mount.clone(), self.settings.vault_key.clone());
            let (plain, ciphertext) = self.transit.generate(&mount, &key).await?;
            WrappedRoot::Transit { mount, key, ciphertext, sealed: seal(plain) }
        } else {
            return Err(no_provider());
        };
        self.open(&wrapped).await?;
        Ok(wrapped)
    }

    /// Unwraps a root key.
    ///
    /// # Errors
    /// If the provider is not configured, is unreachable or has another key.
    pub async fn open(&self, wrapped: &WrappedRoot) -> Result<SecretKey, KeyError> {
        let corrupt = || KeyError("the provider's key does not decrypt the root key".to_owned());
        let (key, sealed) = match wrapped {
            WrappedRoot::KeyFile { key, sealed } => (self.find_key(*key).await?, sealed),
            WrappedRoot::Transit { mount, key, ciphertext, sealed } => {
                (self.transit.decrypt(mount, key, ciphertext).await?, sealed)
            }
            WrappedRoot::Cluster(_) | WrappedRoot::Successor(_) => return Err(corrupt()),
        };
        key.open_key(CONTEXT, sealed).map_err(|_| corrupt())
    }

    async fn find_key(&self, wanted: KeyFingerprint) -> Result<SecretKey, KeyError> {
        let mut problems = Vec::new();
        for path in self.settings.key_file.iter().chain(&self.settings.previous_key_file) {
            problems.push(match self.read_key(path).await {
                Ok(key) if key.fingerprint() == wanted => return Ok(key),
                Ok(key) => format!("{} holds the wrong key {}", path.display(), key.fingerprint()),
                Err(error) => error.0,
            });
        }
        if problems.is_empty() {
            problems.push("encryption.key_file is not set".to_owned());
        }
        Err(KeyError(format!("{}; the key {wanted} is needed", problems.join("; "))))
    }

    async fn read_key(&self, path: &Path) -> Result<SecretKey, KeyError> {
        SecretKey::from_text(&read_file(&self.world, path).await?)
            .map_err(|error| KeyError(format!("cannot use {}: {error}", path.display())))
    }
}

/// Reads a file that the settings name.
///
/// # Errors
/// If it cannot be read or is larger than 1 MiB.
pub async fn read_file(world: &World, path: &Path) -> Result<Vec<u8>, KeyError> {
    let (inner, owned) = (world.clone(), path.to_owned());
    let read = world.blocking(move || -> io::Result<_> {
        let file = inner.disk().open(&owned, OpenMode::Read)?;
        let len @ ..=FILE_BYTES_MAX = file.len()? else {
            return Err(io::ErrorKind::FileTooLarge.into());
        };
        let mut bytes = vec![0; len as usize];
        file.read_at(&mut bytes, 0)?;
        Ok(bytes)
    });
    read.await.map_err(|error| KeyError(format!("cannot read {}: {error}", path.display())))
}
