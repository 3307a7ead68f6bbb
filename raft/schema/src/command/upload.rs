//! Commands for upload sessions.

use node_base::{Sha256, Timestamp, UploadId};
use serde::{Deserialize, Serialize};

use super::output::{CommitOutput, RedundantCopies};
use super::{FileDestination, NewChunk, commands};
use crate::outcome::UploadAnswer;

commands! {
    pub enum UploadCommand in Command::Upload {
        Create {
            destination: FileDestination,
            size: u64,
            /// Fixed cutting with this size; by content without.
            chunk_size: Option<u32>,
            /// The first declared chunks, when cutting is by content.
            chunks: Vec<Declared>,
            mime_type: Option<String>,
            checksum: Option<Sha256>,
            client_modified_at: Option<Timestamp>,
            executable: bool,
        } -> UploadAnswer, level 1, by User | Link, delegates Nothing, tenant Caller,
            guests Checked, tokens Checked;
        /// More chunks, behind those declared so far. `first` is the index of the first of them: a
        /// repeated call declares nothing twice.
        Declare {
            upload: UploadId,
            first: Option<u64>,
            chunks: Vec<Declared>,
        } -> UploadAnswer, level 1, by User | Link, delegates Nothing, tenant Caller,
            guests Checked, tokens Checked;
        /// Chunks that arrived for a session, verified and durable.
        Receive {
            upload: UploadId,
            chunks: Vec<Received>,
        } -> RedundantCopies, level 1, by User | Link, delegates Nothing, tenant Caller,
            guests Checked, tokens Checked;
        /// The checksum, where the node computed it from the bytes; and the one that the client
        /// gives, where it did not when the session was opened.
        Complete {
            upload: UploadId,
            computed: Option<Computed>,
            declared: Option<Sha256>,
        } -> CommitOutput, level 1, by User | Link, delegates Nothing, tenant Caller,
            guests Checked, tokens Checked;
        Abort { upload: UploadId } -> (), level 1, by User | Link, delegates Nothing, tenant Caller,
            guests Checked, tokens Checked;
    }
}

/// The hash of all bytes of a session, as they were read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Computed {
    pub sha256: Sha256,
    /// How many chunks of the session had been replaced before: it holds while that is so.
    pub replaced: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Declared {
    pub hash: Sha256,
    pub size: u32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Received {
    pub index: u64,
    pub chunk: NewChunk,
}
