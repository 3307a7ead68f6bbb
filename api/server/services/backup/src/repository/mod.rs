//! Encrypted snapshots on a target. The package's README explains the format, and why writers and
//! pruning need no lock.

mod format;
mod inventory;
mod last_copy;
mod listing;
mod pack;
mod prune;
mod reuse;
mod salvage;
mod snapshot;
#[cfg(test)]
mod tests;
mod verifier;
mod writer;

use std::collections::BTreeSet;
use std::sync::Arc;

use api_ops::secrets::CredentialKey;
use futures_util::{StreamExt, TryStreamExt, stream};
use node_base::crypto::{KeyFingerprint, SecretKey};
use serde::de::DeserializeOwned;

use crate::error::{MISSING, RepositoryError, Result, isolate};
use crate::target::{READ_BYTES_MAX, Target};
use format::{FOLDERS, KEYS, MANIFESTS, Manifest, Name, OWNER, SNAPSHOTS, VERSION, encode};
pub use format::{Owner, RepositoryKey, Row, SnapshotInfo};
pub(crate) use last_copy::KnownDamage;
pub use last_copy::{Dependent, LastCopy};
use listing::{Listing, PROBE_DELAY_MAX, list_including, list_names, wait_until_listed};
pub(crate) use prune::PrunePlan;
pub use prune::{PruneReport, Retention};
pub(crate) use reuse::ReusePolicy;
pub use reuse::Verification;
pub use snapshot::{RowPage, Snapshot, VerifyProgress};
pub(crate) use verifier::{Coverage, Cursor, Scope, Verdict, Verifier};
pub use writer::SnapshotWriter;

/// Concurrent reads from a target.
const READS_MAX: usize = 8;
const ALTERED: &str = "it was altered or truncated";
const MALFORMED: &str = "its content is malformed";
const OWNER_TEXT: &[u8] = b"Encrypted ScaiDrive backups. Read them with `scaidrived restore`.\n";

/// The tags of packs and snapshots that failed verification.
pub(crate) type Suspects = BTreeSet<u16>;

/// A snapshot in a listing.
#[derive(Debug)]
pub struct SnapshotEntry {
    pub number: u32,
    pub key: KeyFingerprint,
    /// An error if the summary is corrupt or needs another key.
    pub info: Result<SnapshotInfo>,
}

/// A target and the keys for its snapshots. Cheap to clone.
#[derive(Clone)]
pub struct Repository {
    target: Target,
    keys: Arc<Vec<RepositoryKey>>,
}

/// Returns the names of the owner objects, which also carry the format version.
async fn list_owners(target: &Target) -> Result<Vec<String>> {
    let mut owners = Vec::new();
    for object in target.list(OWNER).await? {
        match object.name.split_once('-').and_then(|(version, _)| version.parse().ok()) {
            Some(VERSION) if !object.name.contains('.') => owners.push(object.name),
            Some(version) if version > VERSION => {
                return Err(RepositoryError::Newer { target: target.location() });
            }
            _ => {}
        }
    }
    Ok(owners)
}

/// Makes `owner` the only writer of a target.
async fn claim(target: &Target, owner: Owner) -> Result<()> {
    if Repository::is_claimed(target, owner).await? {
        return target.create_folders(&FOLDERS).await;
    }
    // File systems and file servers add entries of their own.
    let is_expected = |name: &str| {
        FOLDERS.contains(&name) || name == "lost+found" || name.starts_with(['.', '@', '#'])
    };
    if !target.list("").await?.iter().all(|object| is_expected(&object.name)) {
        return Err(RepositoryError::NotEmpty { target: target.location() });
    }
    target.create_folders(&FOLDERS).await?;
    let path = format!("{OWNER}/{}", owner.object_name());
    target.put(&path, OWNER_TEXT.to_vec()).await?;
    wait_until_listed(target, OWNER, [owner.object_name()].into(), PROBE_DELAY_MAX).await?;
    let result = Repository::is_claimed(target, owner).await;
    if matches!(result, Err(RepositoryError::OtherOwner { .. })) {
        target.delete(&path).await?;
    }
    result.map(drop)
}

impl Repository {
    /// Opens a repository without writing to it. New snapshots use the first key. A key also opens
    /// the snapshots of the keys that it replaced.
    ///
    /// # Errors
    /// If the target cannot be read or has a newer format.
    pub async fn open(target: Target, keys: Vec<RepositoryKey>) -> Result<Self> {
        list_owners(&target).await?;
        let mut repository = Self { target, keys: Arc::new(keys) };
        for (name, len) in list_names(&repository.target, KEYS).await? {
            if let Ok((fingerprint, bytes)) = isolate(repository.read(KEYS, name, len).await)?
                && !repository.keys.iter().any(|key| key.fingerprint == fingerprint)
            {
                let key = RepositoryKey { fingerprint, secret: SecretKey::from_bytes(bytes) };
                Arc::make_mut(&mut repository.keys).push(key);
            }
        }
        Ok(repository)
    }

    /// Returns the fingerprints of the keys that have written to a target.
    ///
    /// # Errors
    /// If the target cannot be read.
    pub async fn fingerprints(target: &Target) -> Result<Vec<KeyFingerprint>> {
        let mut names = list_names(target, SNAPSHOTS).await?;
        names.extend(list_names(target, KEYS).await?);
        Ok(names.keys().map(|name| name.key).collect::<BTreeSet<_>>().into_iter().collect())
    }

    /// Whether `owner` has claimed the target. It has not if a directory is not mounted.
    ///
    /// # Errors
    /// If the target cannot be read or has another owner.
    pub async fn is_claimed(target: &Target, owner: Owner) -> Result<bool> {
        let owners = list_owners(target).await?;
        if owners.iter().any(|name| *name != owner.object_name()) {
            return Err(RepositoryError::OtherOwner { target: target.location() });
        }
        Ok(!owners.is_empty())
    }

    /// Claims a target, and tests that objects can be written, read, listed and deleted.
    ///
    /// # Errors
    /// If they cannot, or the target holds anything else.
    pub async fn probe(target: &Target, owner: Owner) -> Result<()> {
        claim(target, owner).await?;
        let name = format!("probe-{:032x}", target.world.random());
        let path = format!("{OWNER}/{name}");
        target.put(&path, OWNER_TEXT.to_vec()).await?;
        let read = target.get_all(&path, OWNER_TEXT.len() as u64).await;
        let listed = wait_until_listed(target, OWNER, [name].into(), PROBE_DELAY_MAX).await;
        target.delete(&path).await?;
        listed?;
        if read? == OWNER_TEXT { Ok(()) } else { Err(target.damaged(&path, ALTERED)) }
    }

    /// Returns the snapshots, oldest first.
    ///
    /// # Errors
    /// If the target cannot be read.
    pub async fn list(&self) -> Result<Vec<SnapshotEntry>> {
        self.read_entries(list_names(&self.target, SNAPSHOTS).await?).await
    }

    async fn read_entries(&self, snapshots: Listing) -> Result<Vec<SnapshotEntry>> {
        let reads = stream::iter(snapshots).map(|(name, len)| async move {
            let info = isolate(self.read(SNAPSHOTS, name, len).await)?;
            Ok(SnapshotEntry { number: name.number, key: name.key, info })
        });
        reads.buffered(READS_MAX).boxed().try_collect().await
    }

    /// Opens a snapshot, by default the newest.
    ///
    /// # Errors
    /// If it does not exist, is corrupt or needs another key.
    pub async fn snapshot(&self, number: Option<u32>) -> Result<Snapshot> {
        let mut names = list_names(&self.target, SNAPSHOTS).await?.into_iter();
        let found = names.rfind(|(name, _)| number.is_none_or(|number| number == name.number));
        let target = self.target.location();
        let (name, len) = found.ok_or(match number {
            Some(number) => RepositoryError::Unknown { target, number },
            None => RepositoryError::Empty { target },
        })?;
        let info = self.read(SNAPSHOTS, name, len).await?;
        let manifest =
            self.read_manifest(name, &list_names(&self.target, MANIFESTS).await?).await?;
        Ok(Snapshot::new(self.clone(), name, info, manifest))
    }

    /// Claims the target and begins a snapshot, which reads back everything that it writes.
    ///
    /// # Errors
    /// If the target cannot be written or has another owner, or there is no key.
    pub async fn begin(&self, owner: Owner, verification: Verification) -> Result<SnapshotWriter> {
        let policy = ReusePolicy { verification, suspects: Suspects::new(), upload_epoch: 0 };
        let checked = Self { target: self.target.reading_back(), keys: Arc::clone(&self.keys) };
        checked.begin_with(owner, policy).await
    }

    /// Like [`Self::begin`], but the caller reads the snapshot back, with a [`Verifier`].
    pub(crate) async fn begin_with(
        &self,
        owner: Owner,
        policy: ReusePolicy,
    ) -> Result<SnapshotWriter> {
        self.newest_key()?;
        claim(&self.target, owner).await?;
        self.store_keys().await?;
        Box::pin(SnapshotWriter::begin(self.clone(), owner, policy)).await
    }

    /// Makes the first key open the snapshots of all the others, and rewrites key objects that are
    /// corrupt. The target must be claimed.
    ///
    /// # Errors
    /// If the target cannot be written, or there is no key.
    pub async fn store_keys(&self) -> Result<()> {
        let key = self.newest_key()?;
        let stored = list_names(&self.target, KEYS).await?;
        // The newest key is stored too. That records its use, even if no snapshot is completed.
        for other in self.keys.iter() {
            let id = u64::from_be_bytes(other.fingerprint.0).into();
            let name = Name { number: 0, key: key.fingerprint, id };
            if let Some(len) = stored.get(&name) {
                match isolate(self.read::<(KeyFingerprint, [u8; 32])>(KEYS, name, *len).await)? {
                    Ok(_) => continue,
                    Err(error) => tracing::warn!(%error, "rewriting a key object of the backups"),
                }
            }
            self.write(KEYS, name, encode(&(other.fingerprint, other.secret.expose()))).await?;
            list_including(&self.target, KEYS, vec![name]).await?;
        }
        Ok(())
    }

    /// Returns the keys to the stored credentials in the backups of an encrypted cluster.
    pub fn credential_keys(&self) -> Vec<CredentialKey> {
        self.keys.iter().map(|key| CredentialKey::of_backup(key.fingerprint, &key.secret)).collect()
    }

    pub(crate) fn newest_key(&self) -> Result<&RepositoryKey> {
        self.keys.first().ok_or_else(|| RepositoryError::NoKey { target: self.target.location() })
    }

    fn key(&self, name: Name) -> Result<RepositoryKey> {
        let given = self.newest_key()?.fingerprint;
        let key = self.keys.iter().find(|key| key.fingerprint == name.key).cloned();
        key.ok_or(RepositoryError::WrongKey { number: name.number, needed: name.key, given })
    }

    async fn read_manifest(&self, name: Name, manifests: &Listing) -> Result<Manifest> {
        let damaged = |reason| self.target.damaged(&name.path(MANIFESTS), reason);
        let len = *manifests.get(&name).ok_or_else(|| damaged(MISSING))?;
        let manifest: Manifest = self.read(MANIFESTS, name, len).await?;
        // An archive can come from anybody, and unsorted blocks would make a scan loop.
        let is_sorted = manifest.tables.is_sorted_by(|a, b| a.first_key < b.first_key);
        if is_sorted { Ok(manifest) } else { Err(damaged(MALFORMED)) }
    }

    /// Reads an object that is a single blob.
    async fn read<T: DeserializeOwned>(&self, folder: &str, name: Name, len: u64) -> Result<T> {
        let (key, path) = (self.key(name)?, name.path(folder));
        let (sealed, context) = (self.target.get_all(&path, len).await?, path.clone());
        let open = move || key.open(&context, 0, &sealed, READ_BYTES_MAX);
        let plain = self.target.world.blocking(open).await;
        let plain = plain.ok_or_else(|| self.target.damaged(&path, ALTERED))?;
        postcard::from_bytes(&plain).map_err(|_| self.target.damaged(&path, MALFORMED))
    }

    async fn write(&self, folder: &str, name: Name, plain: Vec<u8>) -> Result<()> {
        let (key, path, world) = (self.key(name)?, name.path(folder), self.target.world.clone());
        let sealed = self.target.world.blocking(move || key.seal(&world, &path, 0, &plain)).await;
        self.target.put(&name.path(folder), sealed).await
    }
}
