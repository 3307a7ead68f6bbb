//! What the tree phase keeps in the journal.

use api_sync_engine::Failure;
use api_types::v1::{Item, ItemType};
use serde::{Deserialize, Serialize};

use crate::Pass;
use crate::journal::{ITEMS, Kind, Placed};
use crate::manifest::File;

/// [`Intent`]s by manifest id.
pub(super) const INTENTS: &str = "tree.intents";

/// An item's place at the source, and the place that it was given in ScaiDrive.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Spot {
    /// The manifest id.
    pub(super) parent: String,
    pub(super) source_name: String,
    /// The id of the folder in ScaiDrive, or of the share for its root.
    pub(super) parent_id: String,
    pub(super) name: String,
}

impl Spot {
    pub(super) fn holds(&self, item: &Item) -> bool {
        parent_id(item) == self.parent_id && item.name() == self.name
    }
}

/// Returns an item's parent as [`Spot::parent_id`] has it.
pub(super) fn parent_id(item: &Item) -> &str {
    match item {
        Item::File(file) => file.folder_id.as_ref().unwrap_or(&file.share_id),
        Item::Folder(folder) => folder.parent_id.as_ref().unwrap_or(&folder.share_id),
    }
}

pub(super) fn share_id(item: &Item) -> &str {
    match item {
        Item::File(file) => &file.share_id,
        Item::Folder(folder) => &folder.share_id,
    }
}

/// A folder or file as the last pass left it. Its row can also be read as a [`Placed`].
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Entry {
    pub(super) share_id: String,
    pub(super) id: String,
    pub(super) kind: Kind,
    pub(super) spot: Spot,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) content: Option<Imported>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) tags: Vec<String>,
    /// It was deleted at the source, and stays because of work in ScaiDrive.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_kept: bool,
}

impl Entry {
    pub(super) fn new(kind: Kind, share_id: &str, id: &str, spot: Spot) -> Self {
        let (share_id, id) = (share_id.to_owned(), id.to_owned());
        Self { share_id, id, kind, spot, content: None, tags: Vec::new(), is_kept: false }
    }

    pub(super) fn placed(&self) -> Placed {
        Placed { share_id: self.share_id.clone(), id: self.id.clone(), kind: self.kind }
    }

    pub(super) fn item_type(&self) -> ItemType {
        if self.kind == Kind::File { ItemType::File } else { ItemType::Folder }
    }

    pub(super) fn version_id(&self) -> Option<&str> {
        self.content.as_ref().map(|content| content.version_id.as_str())
    }
}

/// Returns `None` also for a share.
pub(super) fn entry(pass: &Pass, id: &str) -> Result<Option<Entry>, Failure> {
    pass.journal.get(ITEMS, id).or_else(|failure| match pass.journal.item(id)? {
        Some(Placed { kind: Kind::Share, .. }) => Ok(None),
        _ => Err(failure),
    })
}

/// What identifies a version at the source: its size, and its time in milliseconds.
pub(super) type Mark = (u64, i64);

/// What the manifest says about a file's current content.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Fingerprint {
    pub(super) mark: Mark,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    stamp: Option<String>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_executable: bool,
}

impl Fingerprint {
    pub(super) fn of(file: &File) -> Self {
        let mark = (file.size, file.modified_at.0.millis());
        Self { mark, stamp: file.stamp.clone(), is_executable: file.is_executable }
    }
}

/// The content that the import has given a file.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct Imported {
    /// The last version that the import wrote. Any other is work done in ScaiDrive.
    pub(super) version_id: String,
    /// `None` if the next pass must compare the content, or finish the versions.
    pub(super) current: Option<Fingerprint>,
    /// The versions that are not to be sent again.
    pub(super) marks: Vec<Mark>,
}

impl Imported {
    /// Whether this version was imported last, and only needs its content compared.
    pub(super) fn is_in_doubt_about(&self, mark: Mark) -> bool {
        self.current.is_none() && self.marks.last() == Some(&mark)
    }
}

/// One version that is to be uploaded.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Step {
    pub(super) mark: Mark,
    /// The size and time that are sent. They differ from `mark` if the source has changed since.
    pub(super) sent: Mark,
    /// Only the last step has it, unless its content may not be the one that the manifest means.
    pub(super) current: Option<Fingerprint>,
    /// The manifest id.
    pub(super) author: Option<String>,
    /// The date for the list of versions, in milliseconds.
    pub(super) created_ms: Option<i64>,
}

/// A request that may have been executed without the journal knowing its result.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Intent {
    pub(super) spot: Spot,
    pub(super) action: Action,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) enum Action {
    CreateFolder,
    Move,
    /// The versions that follow the entry's, or that make a new file.
    Upload(Vec<Step>),
    ConflictCopy {
        session: String,
        step: Step,
    },
}
