//! Reads ignore files. Each applies to everything below its folder, wherever an upload starts.

use std::collections::BTreeMap;
use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::failure::Failure;
use crate::host::Host;
use crate::local::disk::Kind;
use crate::local::filter::{IGNORE_FILE, decode_patterns};

pub(crate) const BYTES_MAX: usize = 1 << 20;
pub(crate) const TOO_LARGE: &str = "it is larger than 1 MiB";

/// The texts of the ignore files in and above a root folder.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct IgnoreFiles {
    /// By the path on disk from the root to the file's folder.
    pub within: BTreeMap<String, String>,
    /// By the path on disk from the file's folder to the root.
    pub above: BTreeMap<String, String>,
    /// Like `above`, for the folders of the share.
    pub on_server: BTreeMap<String, String>,
    /// The path in the share of one of those that could not be downloaded.
    #[serde(default)]
    pub unread: Option<String>,
    /// Like `within`, for the server's files that are not downloaded into their folders.
    #[serde(default)]
    pub unsynced: BTreeMap<String, RemoteIgnoreFile>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemoteIgnoreFile {
    pub version_id: String,
    pub text: String,
}

impl IgnoreFiles {
    /// Reads the files above `root`, and those in the given folders within it.
    pub(crate) fn read(
        host: &Host,
        root: &Path,
        folders: impl IntoIterator<Item = String>,
    ) -> Result<Self, Failure> {
        let mut files = Self::default();
        for folder in root.ancestors().skip(1) {
            if let (Some(text), Ok(path)) = (read_in(host, folder)?, root.strip_prefix(folder)) {
                files.above.insert(path.to_string_lossy().into_owned(), text);
            }
        }
        files.add(host, root, folders)?;
        Ok(files)
    }

    /// Reads the files in these folders that are not known yet.
    pub(crate) fn add(
        &mut self,
        host: &Host,
        root: &Path,
        folders: impl IntoIterator<Item = String>,
    ) -> Result<(), Failure> {
        for folder in folders {
            if !self.within.contains_key(&folder) {
                let text = read_in(host, &root.join(&folder))?;
                self.within.extend(text.map(|text| (folder, text)));
            }
        }
        Ok(())
    }

    /// Returns whether all files of `other` are here unchanged.
    pub(crate) fn includes(&self, other: &Self) -> bool {
        let pairs = [
            (&self.within, &other.within),
            (&self.above, &other.above),
            (&self.on_server, &other.on_server),
        ];
        pairs.iter().all(|(own, others)| others.iter().all(|(at, text)| own.get(at) == Some(text)))
            && other.unsynced.iter().all(|(at, file)| self.unsynced.get(at) == Some(file))
    }
}

/// An ignore file that cannot be read is a failure: it may list files that must not be sent.
pub(crate) fn read_in(host: &Host, folder: &Path) -> Result<Option<String>, Failure> {
    let path = folder.join(IGNORE_FILE);
    if !matches!(host.follow(&path), Some(Kind::File { .. })) {
        return Ok(None);
    }
    match host.read_small(&path, BYTES_MAX) {
        Ok(Some(bytes)) => Ok(Some(decode_patterns(&bytes))),
        Ok(None) => Err(too_large(&path)),
        Err(error) => Err(Failure::file("reading", &path, &error)),
    }
}

pub(crate) fn too_large(path: &Path) -> Failure {
    Failure::file("reading", path, &std::io::Error::other(TOO_LARGE))
}
