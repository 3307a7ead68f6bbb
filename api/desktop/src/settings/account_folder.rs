//! The saved part of the account folder. Each step on the disk is saved here before it begins, so
//! that the next start can finish it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use api_sync::account::Identity;
use api_sync::native::top_level::{self, Item};
use serde::{Deserialize, Serialize};

use crate::model::account_folder::{Offer, UnsyncedReason};

/// The folder that has a synced folder for each share. Here a share may also be a shared item, and
/// is keyed by its id on the server.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AccountFolder {
    /// Under another account, nothing is added, renamed, removed or moved.
    pub(crate) account: Identity,
    pub(crate) path: PathBuf,
    /// Tells the folder from the mount point of its missing disk.
    pub(crate) identity: Option<String>,
    pub(crate) personal_share_id: Option<String>,
    pub(crate) mounts: BTreeMap<String, Mount>,
    /// The shares that have been synced or declined, and so are not new.
    pub(crate) decided: BTreeSet<String>,
    pub(crate) offers: BTreeMap<String, Offer>,
    pub(crate) pinned: Vec<PinnedItem>,
}

/// A share whose synced folder follows its name and its removal.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Mount {
    /// The share's name, as a directory can have it.
    pub(crate) name: String,
    /// The name that the app gave to the directory. Any other one is the user's, and stays.
    pub(crate) directory: String,
    /// The name that the directory is about to get.
    pub(crate) next_directory: Option<String>,
    /// `None` until the synced folder exists.
    pub(crate) folder_id: Option<String>,
    /// The subfolders that the new folder leaves out.
    pub(crate) excluded: Vec<String>,
    /// The user's choice about a directory that already has the share's name and files.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) use_existing: Option<bool>,
    /// The app added it by itself, and has yet to announce that.
    pub(crate) is_new: bool,
    /// `name` has changed, and the directory has yet to follow.
    pub(crate) is_renaming: bool,
    /// Access has ended, and the folder at this path is being removed.
    pub(crate) removing: Option<PathBuf>,
}

/// An item at the top that is never moved to "My files" unasked: it was there first, came out of
/// a synced folder, or is or was one.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PinnedItem {
    pub(crate) name: String,
    pub(crate) identity: Option<String>,
    /// The share that it was synced with.
    pub(crate) share_id: Option<String>,
    /// Shown while it is not synced.
    pub(crate) reason: UnsyncedReason,
    /// The path that it had in a synced folder.
    #[serde(default)]
    pub(crate) origin: Option<String>,
}

impl PinnedItem {
    pub(crate) fn is_same_folder(&self, item: &Item) -> bool {
        top_level::is_same(self.identity.as_deref(), item.identity.as_deref())
    }

    pub(crate) fn matches(&self, item: &Item) -> bool {
        self.name == item.name || self.is_same_folder(item)
    }
}

/// A move of the account folder or of one synced folder that has not finished.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Move {
    pub(crate) from: PathBuf,
    pub(crate) to: PathBuf,
    /// The identities of `from`, of the parent of `to`, and of the verified copy once there is one.
    pub(crate) source: String,
    pub(crate) parent: String,
    pub(crate) copy: Option<String>,
    /// The path of each synced folder below `from`, by its id. They do not sync meanwhile.
    pub(crate) folders: BTreeMap<String, PathBuf>,
}

impl super::Settings {
    /// Returns whether a folder is being moved or removed, and so must not sync.
    pub(crate) fn is_suspended(&self, id: &str) -> bool {
        let mut mounts = self.account_folder.iter().flat_map(|it| it.mounts.values());
        self.moving.as_ref().is_some_and(|it| it.folders.contains_key(id))
            || mounts.any(|it| it.removing.is_some() && it.folder_id.as_deref() == Some(id))
    }
}
