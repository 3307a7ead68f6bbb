//! The key that the backups of an unencrypted cluster keep beside them. It hides nothing, and
//! exists so that all backups have one format.

use node_base::crypto::SecretKey;

use crate::error::{Result, isolate};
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
    // Without the title it may be a key of the operator's, which must never be deleted.
    let text = text.ok().filter(|text| text.starts_with(TITLE.as_bytes()));
    Ok(text.and_then(|text| SecretKey::from_text(&text).ok()))
}

impl Repository {
    /// The name of the file that holds the stored key.
    pub const KEY_FILE: &'static str = NAME;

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

    /// Writes the copies of the stored key that are missing or corrupt.
    ///
    /// # Errors
    /// If the target cannot be written.
    pub async fn write_stored_key(target: &Target, key: &SecretKey) -> Result<()> {
        target.create_folders(&["keys"]).await?;
        for folder in FOLDERS {
            if read_copy(target, folder).await?.is_none() {
                let text = format!("{TITLE}\n{}\n", key.to_text());
                target.put(&path(folder), text.into_bytes()).await?;
            }
        }
        Ok(())
    }

    /// # Errors
    /// If the target cannot be written.
    pub async fn delete_stored_key(target: &Target) -> Result<()> {
        for folder in FOLDERS {
            target.delete(&path(folder)).await?;
        }
        Ok(())
    }
}
