//! Commands for files, folders and versions.

use node_base::{FileId, Generation, Profile, Sha256, ShareId, Timestamp, VersionId};
use serde::{Deserialize, Serialize};

use super::commands;
use super::output::{BatchOutput, CommitOutput};
use crate::outcome::ItemView;
use crate::table::item::{ItemId, Parent};

commands! {
    /// Folders and files. Names come as the caller wrote them and are judged by the share's policy.
    pub enum ItemCommand in Command::Item {
        CreateFolder { place: ParentRef, name: String } -> ItemView, level 1, by User | Link,
            delegates Nothing, tenant Caller, guests Checked, tokens Checked;
        /// A file that came in one request: the chunks are written already.
        CommitFile { file: NewFile } -> CommitOutput, level 1, by User | Link,
            delegates Nothing, tenant Caller, guests Checked, tokens Checked;
        /// Many of them, each judged on its own. Paths are relative to the place; folders that are
        /// missing on the way are made.
        CommitFiles {
            place: ParentRef,
            files: Vec<BatchFile>,
        } -> BatchOutput, level 1, by User | Link, delegates Nothing, tenant Caller,
            guests Checked, tokens Checked;
        Update {
            item: ItemId,
            name: Option<String>,
            client_modified_at: Option<Option<Timestamp>>,
            executable: Option<bool>,
            restore: bool,
        } -> ItemView, level 1, by User | Link, delegates Nothing, tenant Caller,
            guests Checked, tokens Checked;
        Move {
            item: ItemId,
            to: ParentRef,
            name: Option<String>,
        } -> ItemView, level 1, by User | Link, delegates Nothing, tenant Caller,
            guests Checked, tokens Checked;
        /// At most a bounded number of items in one command; above that it is refused with a
        /// sentence.
        Copy {
            item: ItemId,
            to: ParentRef,
            name: Option<String>,
        } -> ItemView, level 1, by User | Link, delegates Nothing, tenant Caller,
            guests Checked, tokens Checked;
        /// To the trash.
        Delete { item: ItemId } -> (), level 1, by User | Link, delegates Nothing, tenant Caller,
            guests Checked, tokens Checked;
        /// Out of the trash.
        Restore { item: ItemId } -> ItemView, level 1, by User | Link,
            delegates Nothing, tenant Caller, guests Checked, tokens Checked;
        /// For good, from the trash or at once.
        Purge { item: ItemId } -> (), level 1, by User | Link, delegates Nothing, tenant Caller,
            guests Checked, tokens Checked;
        RestoreVersion { file: FileId, number: u32 } -> ItemView, level 1, by User | Link,
            delegates Nothing, tenant Caller, guests Checked, tokens Checked;
        DeleteVersion { file: FileId, number: u32 } -> (), level 1, by User | Link,
            delegates Nothing, tenant Caller, guests Checked, tokens Checked;
        /// Prepares up to `rows` rows of a retained folder for `Restore`. Returns 0 once it is
        /// ready.
        PrepareRecovery { item: ItemId, rows: u32 } -> u32, level 5, by User,
            delegates Nothing, tenant Caller, guests Checked, tokens Refused;
    }
}

/// Where something goes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ParentRef {
    pub share: ShareId,
    pub parent: Parent,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct NewFile {
    pub destination: FileDestination,
    pub content: NewContent,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum FileDestination {
    New { place: ParentRef, name: String },
    Replace { file: FileId, base: Option<VersionId> },
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct BatchFile {
    pub client_ref: String,
    pub target: BatchTarget,
    pub content: NewContent,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum BatchTarget {
    /// From the folder, or from the command's place without one.
    Path {
        folder: Parent,
        path: String,
    },
    Replace {
        file: FileId,
        base: Option<VersionId>,
    },
}

/// Content whose chunks the caller's node has at hand.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct NewContent {
    pub size: u64,
    /// The whole file's, computed or verified by the node; nothing when it is not known yet.
    pub checksum: Option<Sha256>,
    pub mime_type: Option<String>,
    pub client_modified_at: Option<Timestamp>,
    pub executable: bool,
    /// At most [`node_base::limits::MANIFEST_PAGE`]; longer files go through an upload session.
    pub chunks: Vec<NewChunk>,
}

/// A chunk that a commit names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewChunk {
    pub hash: Sha256,
    pub size: u32,
    /// How it was written just now; nothing when it is taken to be here already. If it is not, the
    /// refusal names it and the caller's node writes it.
    pub written: Option<Written>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Written {
    /// Its writer (a session or a lease) must be open, or the commit is refused.
    pub generation: Generation,
    pub stored_size: u32,
    pub profile: Profile,
}
