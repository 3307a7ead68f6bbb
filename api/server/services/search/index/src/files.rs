//! File access. Indexes are disposable and use real files, since the simulator runs without them.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use api_search_types::reserve::{self, DiskWork};
use node_base::KeyFingerprint;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::{IndexCipher, IndexError, Result};

#[expect(clippy::disallowed_methods, reason = "indexes use real files")]
pub(crate) fn create_dir(dir: &Path) -> Result<()> {
    fs::create_dir_all(dir).map_err(|error| IndexError::Io(error.to_string()))
}

#[expect(clippy::disallowed_methods, reason = "indexes use real files")]
pub(crate) fn remove_dir(dir: &Path) -> Result<()> {
    if_present(fs::remove_dir_all(dir)).map(drop)
}

#[expect(clippy::disallowed_methods, reason = "indexes use real files")]
pub(crate) fn remove_file(path: &Path) -> Result<()> {
    if_present(fs::remove_file(path)).map(drop)
}

#[expect(clippy::disallowed_methods, reason = "indexes use real files")]
pub(crate) fn rename(from: &Path, to: &Path) -> Result<()> {
    Ok(fs::rename(from, to)?)
}

/// Returns the sorted names in a directory, or none if it does not exist.
#[expect(clippy::disallowed_methods, reason = "indexes use real files")]
pub(crate) fn list(dir: &Path) -> Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in if_present(fs::read_dir(dir))?.into_iter().flatten() {
        names.extend(entry?.file_name().into_string());
    }
    names.sort();
    Ok(names)
}

/// Returns the directory for the indexes under a root key, and deletes all other indexes in `home`.
///
/// Each key has its own directory, so that an index that is still closing cannot write into the
/// next one, and a wrong key never looks like corruption.
pub fn encrypted_directory(home: &Path, root: KeyFingerprint) -> Result<PathBuf> {
    let own = format!("encrypted-{root}");
    for name in list(home)?.into_iter().filter(|name| *name != own) {
        let path = home.join(name);
        remove_file(&path).or_else(|_| remove_dir(&path))?;
    }
    Ok(home.join(own))
}

/// Opens a file for reading and writing, and creates it if necessary.
pub(crate) fn open(path: &Path) -> Result<File> {
    Ok(File::options().read(true).write(true).create(true).truncate(false).open(path)?)
}

/// Replaces a file with an encoded value followed by its CRC-32C.
#[expect(clippy::disallowed_methods, reason = "indexes use real files")]
pub(crate) fn save(
    path: &Path,
    value: &impl Serialize,
    cipher: Option<&IndexCipher>,
) -> Result<()> {
    let mut bytes = postcard::to_stdvec(value)?;
    bytes.extend(crc32c::crc32c(&bytes).to_le_bytes());
    if let Some(cipher) = cipher {
        bytes = cipher.seal(&[], &bytes);
    }
    reserve::check(DiskWork::Indexing, path, bytes.len() as u64)?;
    let temporary = path.with_extension("tmp");
    fs::write(&temporary, bytes)?;
    rename(&temporary, path)
}

/// Reads a file written by [`save`]. Returns `None` if it is missing or damaged.
#[expect(clippy::disallowed_methods, reason = "indexes use real files")]
pub(crate) fn load<T: DeserializeOwned>(
    path: &Path,
    cipher: Option<&IndexCipher>,
) -> Result<Option<T>> {
    let mut bytes = if_present(fs::read(path))?.unwrap_or_default();
    if let Some(cipher) = cipher {
        bytes = cipher.open(&[], &bytes).unwrap_or_default();
    }
    Ok(strip_checksum(&bytes).and_then(|body| postcard::from_bytes(body).ok()))
}

/// Returns the bytes before a trailing CRC-32C, if it matches.
pub(crate) fn strip_checksum(bytes: &[u8]) -> Option<&[u8]> {
    let (body, checksum) = bytes.split_last_chunk()?;
    (crc32c::crc32c(body) == u32::from_le_bytes(*checksum)).then_some(body)
}

fn if_present<T>(result: io::Result<T>) -> Result<Option<T>> {
    match result {
        Ok(value) => Ok(Some(value)),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(IndexError::Io(error.to_string())),
    }
}
