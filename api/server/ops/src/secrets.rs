//! Encrypts stored credentials, such as the password of a connector, and the tokens that clients
//! carry.
//!
//! The AES-256-GCM key is derived from the cluster's random key and, if the operator sets one, a
//! key file. Without the file, stored credentials are under the root key while encryption at rest
//! is on. With neither, a complete copy of the metadata store can decrypt them.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use node_base::TenantId;
use node_base::crypto::{KeyFingerprint, SecretKey};
use node_world::{Disk, OpenMode, World};
use raft_meta::archive::RawRow;
use raft_meta::secret::{KeySource, SealedSecret};
use raft_meta::stored_secrets::{self, SecretOwner};
use raft_meta::table::{self, cluster::Clusters};
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use ring::hkdf::{HKDF_SHA256, Salt};
use serde::{Deserialize, Serialize};

use crate::call::Ops;
use crate::error::OpError;

/// The sizes of a key file, without white space at its ends.
const KEY_FILE_BYTES_MIN: usize = 32;
const KEY_FILE_BYTES_MAX: u64 = 4_096;

/// The `[secrets]` settings.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct SecretsSettings {
    pub key_file: Option<PathBuf>,
}

#[derive(Debug, thiserror::Error)]
#[error("cannot use {} as secrets.key_file", path.display())]
pub struct KeyFileError {
    path: PathBuf,
    source: io::Error,
}

#[derive(Debug, thiserror::Error)]
pub enum UnsealError {
    #[error(
        "the stored key cannot be decrypted; set the same secrets.key_file on every node, or enter \
         the key again"
    )]
    WrongKey,
    #[error(transparent)]
    Op(#[from] OpError),
}

/// Encrypts and decrypts credentials. Cheap to clone.
#[derive(Clone)]
pub struct Secrets {
    ops: Ops,
    key_file: Option<Arc<[u8]>>,
}

impl Secrets {
    /// Uses the cluster's key alone.
    pub fn new(ops: Ops) -> Self {
        Self { ops, key_file: None }
    }

    /// # Errors
    /// If the key file cannot be read or is too short.
    pub async fn open(ops: Ops, settings: &SecretsSettings) -> Result<Self, KeyFileError> {
        let key_file = load_key_file(&ops.world, settings).await?.map(Arc::from);
        Ok(Self { ops, key_file })
    }

    /// Encrypts a credential that will be stored. It decrypts only for the same tenant and
    /// `purpose`.
    ///
    /// # Errors
    /// If the metadata store cannot be read, or the root key is needed and unavailable.
    pub async fn seal(
        &self,
        tenant: TenantId,
        purpose: &str,
        secret: &str,
    ) -> Result<SealedSecret, OpError> {
        match self.sealing_root().await? {
            Some(root) => Ok(root.seal(&self.ops.world, tenant, purpose, secret)),
            None => self.seal_token(tenant, purpose, secret).await,
        }
    }

    /// # Errors
    /// If the credential was encrypted with another key, tenant or purpose.
    pub async fn unseal(
        &self,
        tenant: TenantId,
        purpose: &str,
        sealed: &SealedSecret,
    ) -> Result<String, UnsealError> {
        let KeySource::Root(fingerprint) = sealed.key_source else {
            return self.unseal_token(tenant, purpose, sealed).await;
        };
        let root = Box::pin(self.ops.keys().root_by_fingerprint(fingerprint)).await?;
        let key = root.map(|root| CredentialKey::of_root(&root));
        key.and_then(|key| key.unseal(tenant, purpose, sealed)).ok_or(UnsealError::WrongKey)
    }

    /// Like [`Self::seal`], but never with the root key, so that sessions outlast an outage of the
    /// key provider.
    ///
    /// # Errors
    /// If the metadata store cannot be read.
    pub async fn seal_token(
        &self,
        tenant: TenantId,
        purpose: &str,
        secret: &str,
    ) -> Result<SealedSecret, OpError> {
        Ok(self.keys().await?.seal(self.nonce(), &context(tenant, purpose), secret))
    }

    /// # Errors
    /// If the token was encrypted with another key, tenant or purpose.
    pub async fn unseal_token(
        &self,
        tenant: TenantId,
        purpose: &str,
        sealed: &SealedSecret,
    ) -> Result<String, UnsealError> {
        self.keys().await?.unseal(&context(tenant, purpose), sealed).ok_or(UnsealError::WrongKey)
    }

    /// Encrypts the credentials in a tenant's rows for an archive, which uses `key` as its cluster
    /// key. Returns how many could not be decrypted, and are unchanged.
    ///
    /// # Errors
    /// If the metadata store cannot be read, or the root key is unavailable.
    pub async fn reseal_for_export(
        &self,
        rows: &mut [RawRow],
        key: [u8; 32],
    ) -> Result<u64, OpError> {
        let roots = Box::pin(self.ops.keys().all_credential_keys()).await?;
        let to = Keys { cluster: key, file: None };
        Ok(reseal(rows, (&self.keys().await?, &roots), |owner, secret| {
            to.seal(self.nonce(), &context(owner.sealing_tenant(), &owner.purpose), secret)
        }))
    }

    /// Encrypts the credentials of an archive or a backup for this cluster. `key` and `roots` are
    /// those of the source. Returns how many could not be decrypted, and are unchanged.
    ///
    /// # Errors
    /// If the metadata store cannot be read, or the root key is unavailable.
    pub async fn reseal_for_import(
        &self,
        rows: &mut [RawRow],
        key: [u8; 32],
        roots: &[CredentialKey],
    ) -> Result<u64, OpError> {
        let (own, root) = (self.keys().await?, self.sealing_root().await?);
        let from = Keys { cluster: key, file: own.file };
        Ok(reseal(rows, (&from, roots), |owner, secret| {
            let (tenant, purpose) = (owner.sealing_tenant(), &owner.purpose);
            match &root {
                Some(root) => root.seal(&self.ops.world, tenant, purpose, secret),
                None => own.seal(self.nonce(), &context(tenant, purpose), secret),
            }
        }))
    }

    /// Returns the key for new credentials, if they belong under the root key.
    async fn sealing_root(&self) -> Result<Option<CredentialKey>, OpError> {
        match self.key_file {
            Some(_) => Ok(None),
            None => Box::pin(self.ops.keys().credential_key()).await,
        }
    }

    fn nonce(&self) -> [u8; 12] {
        let mut nonce = [0; 12];
        self.ops.world.fill_random(&mut nonce);
        nonce
    }

    async fn keys(&self) -> Result<Keys<'_>, OpError> {
        // The cluster's key never changes, so a stale read is correct.
        let row = self.ops.read_local(|tables| table::get::<Clusters>(tables, &())).await?;
        let cluster = row.ok_or(OpError::unavailable())?.cursor_key;
        Ok(Keys { cluster, file: self.key_file.as_deref() })
    }
}

/// Seals each credential that `keys` or one of `roots` opens again. Counts the others.
fn reseal(
    rows: &mut [RawRow],
    (keys, roots): (&Keys<'_>, &[CredentialKey]),
    seal: impl Fn(&SecretOwner, &str) -> SealedSecret,
) -> u64 {
    let mut unreadable = 0;
    for row in rows {
        let visited = stored_secrets::visit(row, &mut |owner, sealed| {
            let (tenant, purpose) = (owner.sealing_tenant(), &owner.purpose);
            let by_root = roots.iter().find_map(|root| root.unseal(tenant, purpose, sealed));
            match by_root.or_else(|| keys.unseal(&context(tenant, purpose), sealed)) {
                Some(secret) => *sealed = seal(owner, &secret),
                None => unreadable += 1,
            }
        });
        unreadable += u64::from(visited.is_err());
    }
    unreadable
}

/// Returns the key of the backups that a root key encrypts.
pub fn backup_key(root: &SecretKey) -> SecretKey {
    root.derive("backup repository", &[])
}

/// The key for the credentials under one root key. It is derived through the key of backups,
/// because a newer recovery key gives a restore only that, and not the older root key.
#[derive(Debug, Clone)]
pub struct CredentialKey {
    root: KeyFingerprint,
    key: SecretKey,
}

impl CredentialKey {
    pub fn of_root(root: &SecretKey) -> Self {
        Self::of_backup(root.fingerprint(), &backup_key(root))
    }

    pub fn of_backup(root: KeyFingerprint, backup_key: &SecretKey) -> Self {
        Self { root, key: backup_key.derive("stored credentials", &[]) }
    }

    pub const fn source(&self) -> KeySource {
        KeySource::Root(self.root)
    }

    pub fn seal(
        &self,
        world: &World,
        tenant: TenantId,
        purpose: &str,
        secret: &str,
    ) -> SealedSecret {
        let (salt, context) = (world.random().to_le_bytes(), context(tenant, purpose));
        let ciphertext = self.key.seal(salt, context.as_bytes(), secret.as_bytes());
        // The ciphertext starts with its salt, which takes the place of a nonce.
        SealedSecret { key_source: self.source(), nonce: [0; 12], ciphertext }
    }

    pub fn unseal(&self, tenant: TenantId, purpose: &str, sealed: &SealedSecret) -> Option<String> {
        let bytes = self.key.open(context(tenant, purpose).as_bytes(), &sealed.ciphertext);
        String::from_utf8(bytes.ok()?).ok()
    }
}

fn context(tenant: TenantId, purpose: &str) -> String {
    format!("{tenant} {purpose}")
}

/// Reads the key file, if the settings name one.
async fn load_key_file(
    world: &World,
    settings: &SecretsSettings,
) -> Result<Option<Vec<u8>>, KeyFileError> {
    let Some(path) = settings.key_file.clone() else { return Ok(None) };
    let inner = world.clone();
    let read =
        move || read_key_file(inner.disk(), &path).map_err(|source| KeyFileError { path, source });
    world.blocking(read).await.map(Some)
}

fn read_key_file(disk: &dyn Disk, path: &Path) -> io::Result<Vec<u8>> {
    let file = disk.open(path, OpenMode::Read)?;
    let mut bytes = vec![0; file.len()?.min(KEY_FILE_BYTES_MAX) as usize];
    file.read_at(&mut bytes, 0)?;
    // A final line break must not make the key differ between nodes.
    let key = bytes.trim_ascii();
    if key.len() < KEY_FILE_BYTES_MIN {
        let advice = "it must hold at least 32 bytes; create it with `openssl rand -base64 32`";
        return Err(io::Error::other(advice));
    }
    Ok(key.to_vec())
}

struct Keys<'a> {
    cluster: [u8; 32],
    file: Option<&'a [u8]>,
}

impl Keys<'_> {
    fn derive(&self, file: &[u8]) -> LessSafeKey {
        let material = Salt::new(HKDF_SHA256, &self.cluster).extract(file);
        let key = material.expand(&[b"scaidrive stored secrets"], &AES_256_GCM);
        LessSafeKey::new(UnboundKey::from(key.expect("HKDF can produce 32 bytes")))
    }

    fn seal(&self, nonce: [u8; 12], context: &str, secret: &str) -> SealedSecret {
        let key_source = if self.file.is_some() { KeySource::KeyFile } else { KeySource::Cluster };
        let mut ciphertext = secret.as_bytes().to_vec();
        let (key, once) =
            (self.derive(self.file.unwrap_or_default()), Nonce::assume_unique_for_key(nonce));
        let sealed = key.seal_in_place_append_tag(once, Aad::from(context), &mut ciphertext);
        sealed.expect("only gigabytes are too long for AES-GCM");
        SealedSecret { key_source, nonce, ciphertext }
    }

    fn unseal(&self, context: &str, sealed: &SealedSecret) -> Option<String> {
        let key = self.derive(match sealed.key_source {
            KeySource::Cluster => &[],
            KeySource::KeyFile => self.file?,
            KeySource::Root(_) => return None,
        });
        let (nonce, mut bytes) =
            (Nonce::assume_unique_for_key(sealed.nonce), sealed.ciphertext.clone());
        let secret = key.open_in_place(nonce, Aad::from(context), &mut bytes).ok()?;
        String::from_utf8(secret.to_vec()).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::Keys;

    #[test]
    fn a_secret_opens_only_with_its_keys_and_context() {
        let keys = |cluster: u8, file: Option<&'static [u8]>| Keys { cluster: [cluster; 32], file };
        let plain = keys(1, None).seal([0; 12], "a", "secret");
        let guarded = keys(1, Some(b"file")).seal([0; 12], "a", "secret");
        let mut altered = plain.clone();
        altered.ciphertext[0] ^= 1;
        assert!(!plain.ciphertext.starts_with(b"secret"));
        for (keys, context, sealed, opens) in [
            (keys(1, None), "a", &plain, true),
            // A key file can be added later.
            (keys(1, Some(b"file")), "a", &plain, true),
            (keys(1, Some(b"file")), "a", &guarded, true),
            (keys(1, Some(b"other")), "a", &guarded, false),
            (keys(1, None), "a", &guarded, false),
            (keys(2, None), "a", &plain, false),
            (keys(1, None), "b", &plain, false),
            (keys(1, None), "a", &altered, false),
        ] {
            assert_eq!(keys.unseal(context, sealed).as_deref(), opens.then_some("secret"));
        }
    }
}
