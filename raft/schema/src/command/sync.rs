//! Commands for devices, their changes and conflicts.

use node_base::{ConflictId, DeviceId, FileId, ShareId, UploadId, VersionId};
use serde::{Deserialize, Serialize};

use super::commands;
use super::output::SyncOutput;
use crate::table::conflict::Stated;
use crate::table::device::Preference;
use crate::table::item::{ItemId, Parent};
use crate::table::share::ConflictStrategy;

commands! {
    pub enum SyncCommand in Command::Sync {
        RegisterDevice {
            device: DeviceId,
            name: String,
            platform: String,
            client_version: String,
        } -> DeviceId, level 1, by User, delegates Nothing, tenant Caller,
            guests Checked, tokens Refused;
        RemoveDevice { device: DeviceId } -> (), level 1, by User, delegates Nothing, tenant Caller,
            guests Checked, tokens Refused;
        SetPreference {
            device: DeviceId,
            share: ShareId,
            preference: Preference,
        } -> (), level 1, by User, delegates Nothing, tenant Caller, guests Checked, tokens Refused;
        /// A device says how far it has come.
        Acknowledge {
            device: DeviceId,
            share: ShareId,
            incarnation: u64,
            position: u64,
        } -> (), level 1, by User, delegates Nothing, tenant Caller, guests Checked, tokens Refused;
        Apply {
            device: DeviceId,
            share: ShareId,
            strategy: Option<ConflictStrategy>,
            changes: Vec<SyncChange>,
        } -> SyncOutput, level 1, by User, delegates Nothing, tenant Caller,
            guests Checked, tokens Checked;
        ResolveConflict {
            conflict: ConflictId,
            strategy: ConflictStrategy,
        } -> ConflictId, level 1, by User, delegates Nothing, tenant Caller,
            guests Checked, tokens Checked;
    }
}

/// One change that a device made while nobody watched.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SyncChange {
    pub client_ref: String,
    pub edit: SyncEdit,
    /// Of the file: over what its session says, and what the last writer is judged by.
    pub stated: Stated,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum SyncEdit {
    CreateFolder {
        parent: SyncParent,
        name: String,
    },
    /// A new file from a session that was filled.
    CreateFile {
        parent: SyncParent,
        name: String,
        upload: UploadId,
    },
    UpdateFile {
        file: FileId,
        base: Option<VersionId>,
        /// Without one, only what is stated changes.
        upload: Option<UploadId>,
    },
    Rename {
        item: ItemId,
        name: String,
    },
    Move {
        item: ItemId,
        parent: SyncParent,
        name: Option<String>,
    },
    Delete {
        item: ItemId,
        base: Option<VersionId>,
    },
    Restore {
        item: ItemId,
    },
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum SyncParent {
    Folder(Parent),
    /// The folder that an earlier change of this `client_ref` makes.
    Ref(String),
}
