//! Reads the key that releases 0.4.0 to 1.0.0 kept beside the backups of an unencrypted cluster.

use node_base::crypto::SecretKey;

use crate::error::{RepositoryError, Result, isolate};
use crate::repository::{Repository, RepositoryKey};
use crate::target::Target;

const NAME: &str = "backup.key";
/// Each holds a copy, because all backups depend on this one file.
const FOLDERS: [&str; 2] = ["", "keys"];
const FILE_BYTES_MAX: u64 = 4 << 10;
const TITLE: &str = "# Opens the unencrypted ScaiDrive backups in this directory. Leave it here.";

fn path(folder: &str) -> String {
    if folder.is_empty() { NAME.to_owned() } else { format!("{folder}/{NAME}") }
}

/// Returns `None` if the copy is missing or corrupt.
async fn read_copy(target: &Target, folder: &str) -> Result<Option<SecretKey>> {
    let found = target.list(folder).await?.into_iter().find(|object| object.name == NAME);
    let Some(object) = found.filter(|object| object.len <= FILE_BYTES_MAX) else { return Ok(None) };
    let text = isolate(target.get_all(&path(folder), object.len).await)?;
    // Without the title it may be a key of the operator's.
    let text = text.ok().filter(|text| text.starts_with(TITLE.as_bytes()));
    Ok(text.and_then(|text| SecretKey::from_text(&text).ok()))
}

impl Repository {
    /// Like [`Self::open`], and also uses the key that is stored in the target.
    ///
    /// Anybody who can write to the target can store a key and a snapshot. A caller with keys
    /// therefore trusts it only until the first encrypted snapshot, whose key then opens the rest.
    ///
    /// # Errors
    /// As [`Self::open`].
    pub async fn open_any(target: Target, mut keys: Vec<RepositoryKey>) -> Result<Self> {
        if let Some(stored) = Self::stored_key(&target).await? {
            let stored = RepositoryKey::new(&stored);
            let entries = Self::open(target.clone(), Vec::new()).await?.list().await?;
            if keys.is_empty() || entries.iter().all(|entry| entry.key == stored.fingerprint) {
                keys.push(stored);
            }
        }
        Self::open(target, keys).await
    }

    /// Returns the key that is stored in the target, if a copy of it is intact.
    ///
    /// # Errors
    /// If the target cannot be read.
    pub async fn stored_key(target: &Target) -> Result<Option<SecretKey>> {
        for folder in FOLDERS {
            if let Some(key) = read_copy(target, folder).await? {
                return Ok(Some(key));
            }
        }
        Ok(None)
    }

    /// Refuses a target with a stored key, whose backups would seem as protected as new ones.
    pub(crate) async fn refuse_stored_key(target: &Target) -> Result<()> {
        match Self::stored_key(target).await? {
            Some(_) => Err(RepositoryError::Unencrypted { target: target.location() }),
            None => Ok(()),
        }
    }
}
