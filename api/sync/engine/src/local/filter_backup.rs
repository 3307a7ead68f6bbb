//! A copy of a folder's filters in an attribute of the folder, which outlasts the state directory.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::host::Host;

/// The name of the attribute continues with the id of the share or the remote folder.
const PREFIX: &str = "user.scaidrive.filters";
/// The exclude that stands in for lost filters.
pub(crate) const PLACEHOLDER: &str = "/**";

#[derive(Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct FilterLists {
    pub(crate) exclude: Vec<String>,
    pub(crate) select: Vec<String>,
}

impl FilterLists {
    /// Stands in for lists that do not fit the attribute, or are damaged.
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

    pub(crate) fn read(&self, host: &Host) -> FilterLists {
        match host.files().attribute(&self.root, &self.name()) {
            Ok(json) => serde_json::from_slice(&json).unwrap_or_else(|_| FilterLists::unknown()),
            Err(_) => FilterLists::default(),
        }
    }

    /// Does nothing on a disk without attributes.
    pub(crate) fn write(&self, host: &Host, lists: &FilterLists) {
        let stored = self.read(host);
        let set = |lists: &FilterLists| -> std::io::Result<()> {
            if *lists != stored {
                host.files().set_attribute(
                    &self.root,
                    &self.name(),
                    &serde_json::to_vec(lists)?,
                )?;
                drop(host.sync_folder(&self.root));
            }
            Ok(())
        };
        if let Err(error) = set(lists).or_else(|_| set(&FilterLists::unknown())) {
            tracing::debug!(%error, "cannot store the filters with their folder");
        }
    }
}
