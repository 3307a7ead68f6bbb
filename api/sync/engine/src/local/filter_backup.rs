//! A copy of a folder's filters that outlasts the state directory. It is in an attribute of the
//! folder or, where that cannot be set, in a hidden file at its top.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::host::{Host, RenameMode};
use crate::local::disk::{Kind, Part};
use crate::local::scan;

/// The name of the attribute continues with the id of the share or the remote folder.
const PREFIX: &str = "user.scaidrive.filters";
/// So does the name of the file.
const FILE_PREFIX: &str = ".scaidrive-filters.";
const FILE_BYTES_MAX: u64 = 64 << 20;
/// The exclude that stands in for lost filters.
pub(crate) const PLACEHOLDER: &str = "/**";

pub(crate) fn is_filter_file(name: &str) -> bool {
    name.starts_with(FILE_PREFIX)
}

#[derive(Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct FilterLists {
    pub(crate) exclude: Vec<String>,
    pub(crate) select: Vec<String>,
}

impl FilterLists {
    /// Stands in for lists that could not be stored, or are damaged.
    pub(crate) fn unknown() -> Self {
        Self { exclude: vec![PLACEHOLDER.to_owned()], select: Vec::new() }
    }
}

pub(crate) struct FilterBackup {
    pub(crate) root: PathBuf,
    id: String,
}

impl FilterBackup {
    /// `folder_id` is empty for the share's root.
    pub(crate) fn new(root: &Path, (share_id, folder_id): (&str, &str)) -> Self {
        let id = if folder_id.is_empty() { share_id } else { folder_id };
        Self { root: root.to_owned(), id: id.to_owned() }
    }

    fn name(&self) -> String {
        format!("{PREFIX}.{}", self.id)
    }

    fn file(&self) -> PathBuf {
        self.root.join(format!("{FILE_PREFIX}{}", self.id))
    }

    /// The file exists only while the attribute lacks the lists, so it comes first.
    pub(crate) fn read(&self, host: &Host) -> FilterLists {
        let json = match host.lookup(&self.file()) {
            Ok(Some(Kind::File { seen, .. })) => {
                let size = seen.stamp.size.min(FILE_BYTES_MAX) as usize;
                host.read_small(&self.file(), size).ok().flatten().unwrap_or_default()
            }
            _ => match host.files().attribute(&self.root, &self.name()) {
                Ok(json) => json,
                Err(_) => return FilterLists::default(),
            },
        };
        serde_json::from_slice(&json).unwrap_or_else(|_| FilterLists::unknown())
    }

    pub(crate) fn write(&self, host: &Host, lists: &FilterLists) {
        if *lists == self.read(host) {
            return;
        }
        if let Err(error) = self.replace(host, lists).and_then(|()| host.sync_folder(&self.root)) {
            tracing::debug!(%error, "cannot store the filters with their folder");
        }
    }

    fn replace(&self, host: &Host, lists: &FilterLists) -> io::Result<()> {
        let set = |json: &[u8]| host.files().set_attribute(&self.root, &self.name(), json);
        let json = serde_json::to_vec(lists)?;
        let Err(error) = set(&json) else { return host.remove_private(&self.file()) };
        if *lists == FilterLists::default() {
            return host.remove_private(&self.file());
        }
        if error.kind() != ErrorKind::Unsupported {
            // The lists are too long. Without the file, the earlier ones must not apply.
            drop(set(&serde_json::to_vec(&FilterLists::unknown())?));
        }
        let path = self.root.join(scan::part_name("", &self.name()));
        let part = Part::claim(host, &path, true)?;
        part.truncate(0)?;
        part.write_at(&json, 0)?;
        Part::sync_all([&part].into_iter())?;
        drop(part);
        host.files().rename(&path, &self.file(), RenameMode::Replace)
    }
}
