//! Commands for items (files and folders) and their versions. File data never enters the Raft log:
//! the proposer stores the chunks first, and the command references them.

use node_base::{FileId, Generation, Profile, Sha256, ShareId, Timestamp, VersionId};
use serde::{Deserialize, Serialize};

use super::commands;
use super::output::{BatchOutput, CommitOutput};
use crate::outcome::ItemView;
use crate::table::item::{ItemId, Parent};

commands! {
    /// Names arrive unchecked. Apply validates them against the share's name policy.
    pub enum ItemCommand in Command::Item {
        CreateFolder { place: ParentRef, name: String } -> ItemView, feature_level 1,
            by User | Link, escalates_to Nothing, tenant_alive ViaCaller, guests IfPermitted,
            scoped_tokens IfPermitted;
        /// Commits a file that was uploaded in one request.
        CommitFile { file: NewFile } -> CommitOutput, feature_level 1, by User | Link,
            escalates_to Nothing, tenant_alive ViaCaller, guests IfPermitted,
            scoped_tokens IfPermitted;
        /// Each file succeeds or fails on its own. Missing folders on its path are created.
        CommitFiles {
            place: ParentRef,
            files: Vec<BatchFile>,
        } -> BatchOutput, feature_level 1, by User | Link, escalates_to Nothing,
            tenant_alive ViaCaller, guests IfPermitted, scoped_tokens IfPermitted;
        Update {
            item: ItemId,
            name: Option<String>,
            client_modified_at: Option<Option<Timestamp>>,
            executable: Option<bool>,
            restore: bool,
        } -> ItemView, feature_level 1, by User | Link, escalates_to Nothing,
            tenant_alive ViaCaller, guests IfPermitted, scoped_tokens IfPermitted;
        Move {
            item: ItemId,
            to: ParentRef,
            name: Option<String>,
        } -> ItemView, feature_level 1, by User | Link, escalates_to Nothing,
            tenant_alive ViaCaller, guests IfPermitted, scoped_tokens IfPermitted;
        /// Refused for a subtree that is too large for one command.
        Copy {
            item: ItemId,
            to: ParentRef,
            name: Option<String>,
        } -> ItemView, feature_level 1, by User | Link, escalates_to Nothing,
            tenant_alive ViaCaller, guests IfPermitted, scoped_tokens IfPermitted;
        /// Moves an item to the trash.
        Delete { item: ItemId } -> (), feature_level 1, by User | Link, escalates_to Nothing,
            tenant_alive ViaCaller, guests IfPermitted, scoped_tokens IfPermitted;
        Restore { item: ItemId } -> ItemView, feature_level 1, by User | Link,
            escalates_to Nothing, tenant_alive ViaCaller, guests IfPermitted,
            scoped_tokens IfPermitted;
        /// Deletes an item permanently, whether or not it is in the trash.
        Purge { item: ItemId } -> (), feature_level 1, by User | Link, escalates_to Nothing,
            tenant_alive ViaCaller, guests IfPermitted, scoped_tokens IfPermitted;
        RestoreVersion { file: FileId, number: u32 } -> ItemView, feature_level 1, by User | Link,
            escalates_to Nothing, tenant_alive ViaCaller, guests IfPermitted,
            scoped_tokens IfPermitted;
        DeleteVersion { file: FileId, number: u32 } -> (), feature_level 1, by User | Link,
            escalates_to Nothing, tenant_alive ViaCaller, guests IfPermitted,
            scoped_tokens IfPermitted;
        /// Prepares up to `rows` rows of a folder in the second-stage trash for `Restore`. Returns
        /// 0 once it is ready.
        PrepareRecovery { item: ItemId, rows: u32 } -> u32, feature_level 5, by User,
            escalates_to Nothing, tenant_alive ViaCaller, guests IfPermitted,
            scoped_tokens Refused;
        /// Like `Restore`, for a file that the caller has edited without knowing of its deletion.
        /// If another user deleted it, its links are disabled.
        RestoreEdited { file: FileId } -> ItemView, feature_level 7, by User,
            escalates_to Nothing, tenant_alive ViaCaller, guests IfPermitted,
            scoped_tokens IfPermitted;
        /// Like `Restore`, but an item in a deleted folder returns to its path. With
        /// `is_for_edit`, it is otherwise like `RestoreEdited`.
        RestoreWithFolders { item: ItemId, is_for_edit: bool } -> ItemView, feature_level 7,
            by User, escalates_to Nothing, tenant_alive ViaCaller, guests IfPermitted,
            scoped_tokens IfPermitted;
    }
}

/// A folder, or the root of a share.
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
    /// Relative to `folder`, or else to the command's `place`.
    Path {
        folder: Parent,
        path: String,
    },
    Replace {
        file: FileId,
        base: Option<VersionId>,
    },
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct NewContent {
    pub size: u64,
    /// Of the entire file, if the proposer has computed or verified it.
    pub checksum: Option<Sha256>,
    pub mime_type: Option<String>,
    pub client_modified_at: Option<Timestamp>,
    pub executable: bool,
    /// At most [`node_base::limits::MANIFEST_PAGE`]; longer files go through an upload session.
    pub chunks: Vec<NewChunk>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewChunk {
    pub hash: Sha256,
    pub size: u32,
    /// `None` if the proposer relies on deduplication. If the chunk is no longer stored, the
    /// refusal names it, and the proposer writes it and retries.
    pub written: Option<WrittenChunk>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct WrittenChunk {
    /// Identifies this copy. The upload session or node lease that wrote it must still be open.
    pub generation: Generation,
    pub stored_size: u32,
    pub profile: Profile,
}
