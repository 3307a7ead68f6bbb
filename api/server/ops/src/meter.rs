//! Counts file operations and the content that they transfer, for all protocols together.

use std::sync::atomic::{AtomicU64, Ordering};

use crate::limits::RequestCost;

macro_rules! operations {
    ($($operation:ident => $name:literal,)*) => {
        /// The kind of a file operation.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Operation {
            $($operation,)*
        }

        impl Operation {
            const ALL: &[Self] = &[$(Self::$operation,)*];

            /// Returns the name that metrics and logs use.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$operation => $name,)*
                }
            }
        }
    };
}

operations! {
    Resolve => "resolve",
    Stat => "stat",
    List => "list",
    CreateFolder => "create_folder",
    Update => "update",
    Open => "open",
    Write => "write",
    WriteBatch => "write_batch",
    Move => "move",
    Copy => "copy",
    Delete => "delete",
    Restore => "restore",
    Purge => "purge",
    ListTrash => "list_trash",
    ListVersions => "list_versions",
    RestoreVersion => "restore_version",
    DeleteVersion => "delete_version",
    CreateUpload => "create_upload",
    DeclareChunks => "declare_chunks",
    PutChunks => "put_chunks",
    UploadStatus => "upload_status",
    CompleteUpload => "complete_upload",
    AbortUpload => "abort_upload",
    ApplyChanges => "apply_changes",
    Snapshot => "snapshot",
    Lock => "lock",
    Unlock => "unlock",
    ListLocks => "list_locks",
}

impl Operation {
    /// Returns whether the operation changes an existing upload session.
    pub(crate) const fn changes_session(self) -> bool {
        matches!(
            self,
            Self::DeclareChunks | Self::PutChunks | Self::CompleteUpload | Self::AbortUpload
        )
    }

    /// Returns whether the operation starts to read or write content.
    pub(crate) const fn needs_keys(self) -> bool {
        matches!(self, Self::Open | Self::Write | Self::WriteBatch | Self::PutChunks)
    }

    /// Returns the cost against rate limits and the `api_units` budget.
    pub(crate) const fn units(self) -> u64 {
        match self {
            Self::Resolve | Self::Stat | Self::UploadStatus | Self::ListLocks => {
                RequestCost::METADATA
            }
            Self::List | Self::ListTrash | Self::ListVersions | Self::Snapshot => RequestCost::LIST,
            Self::Open | Self::Write | Self::WriteBatch | Self::PutChunks => RequestCost::CONTENT,
            _ => RequestCost::WRITE,
        }
    }
}

/// Totals of one node since it started.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileStats {
    /// Operations started, including those that failed.
    pub operations: Vec<(Operation, u64)>,
    /// Bytes of content received.
    pub uploaded_bytes: u64,
    /// Bytes of content handed to readers.
    pub downloaded_bytes: u64,
    /// Uploaded chunks that were already stored.
    pub deduplicated_chunks: u64,
}

#[derive(Debug, Default)]
pub(crate) struct Meter {
    operations: [AtomicU64; Operation::ALL.len()],
    uploaded_bytes: AtomicU64,
    downloaded_bytes: AtomicU64,
    deduplicated_chunks: AtomicU64,
}

impl Meter {
    pub(crate) fn count_operation(&self, operation: Operation) {
        self.operations[operation as usize].fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn count_upload(&self, bytes: usize) {
        self.uploaded_bytes.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    pub(crate) fn count_download(&self, bytes: usize) {
        self.downloaded_bytes.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    pub(crate) fn count_deduplicated(&self, chunks: usize) {
        self.deduplicated_chunks.fetch_add(chunks as u64, Ordering::Relaxed);
    }

    pub(crate) fn stats(&self) -> FileStats {
        let read = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        let counts = self.operations.iter().map(read);
        FileStats {
            operations: Operation::ALL.iter().copied().zip(counts).collect(),
            uploaded_bytes: read(&self.uploaded_bytes),
            downloaded_bytes: read(&self.downloaded_bytes),
            deduplicated_chunks: read(&self.deduplicated_chunks),
        }
    }
}
