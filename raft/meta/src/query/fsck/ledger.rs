//! The ledger of the metadata consistency check. For each counter or index row it holds the stored
//! value and the recomputed one, and reports those that differ.

use std::collections::BTreeMap;

use node_base::{
    ConflictId, DeviceId, FileId, Generation, Profile, Sha256, ShareId, UploadId, UserId,
};
use raft_schema::table::acl::{Target, Trustee};
use raft_schema::table::antivirus::ScanSubject;
use raft_schema::table::item::{ItemId, Parent};
use raft_schema::table::listing::{Position, Section, Sort};
use raft_schema::table::people::Principal;
use raft_schema::table::quota::{QuotaTarget, Usage};

use super::checksums::Checksums;

/// A value that is compared. For an index row, it is 1 if the row exists and 0 otherwise.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    /// The audit event of this number, as the hash chain recorded it.
    IntactAuditEvent(u64),
    /// A chunk's reference count.
    References(Sha256),
    /// When a chunk became unreferenced, by its record and by the garbage collection queue.
    UnreferencedAt(Sha256),
    /// Whether a chunk is marked as unreferenced.
    Unneeded(Sha256),
    ShareReferences(ShareId, Sha256),
    /// The number of chunks with these data and parity shard counts.
    Coded(Profile),
    /// The reference count of a manifest (a paged list of chunks).
    Holders(UploadId),
    Dropped(UploadId),
    /// Chunks, bytes and pages of a sealed manifest.
    ManifestChunks(UploadId),
    ManifestBytes(UploadId),
    ManifestPages(UploadId),
    /// Where a page begins in the file.
    PageOffset(UploadId, u32),
    /// An open upload's chunks, bytes, missing chunks, and occurrences of each missing chunk.
    SessionChunks(UploadId),
    SessionBytes(UploadId),
    Wanted(UploadId),
    WantCount(UploadId, Sha256),
    /// An open session's right to write.
    Writer(UploadId),
    /// A chunk copy that has a record, although it is marked as deletable.
    Spent(Generation),
    /// A lost copy that no record names.
    Lost(Generation),
    /// A version without a file.
    Version(FileId, u32),
    ShareConflict(ShareId, ConflictId),
    ItemConflict(ItemId, ConflictId),
    /// A live item in the listing of its folder.
    Child(ShareId, Parent, ItemId),
    /// A deleted item in the trash of its share.
    Trash(ShareId, ItemId),
    PrincipalShare(Principal, ShareId),
    /// An ACL or a public share in the index by trustee.
    Named(Trustee, Target),
    /// A device that has a cursor or a preference of a share.
    ShareDevice(ShareId, UserId, DeviceId),
    /// A device without a user.
    Device(UserId, DeviceId),
    Usage(QuotaTarget, Counter),
    /// A row of the listing index, and whether it marks the child as having its own permissions.
    SortedChild(Box<(Target, Section, Sort, Position, bool)>),
    /// The children of a folder that have the same ACL: all of them, or those of one owner.
    ChildGroup(Box<(Target, Section, Sha256, Option<UserId>)>),
    /// The group that an item with its own permissions is counted in.
    ItemGroup(ItemId, Sha256),
    /// A name's history in the queue for pruning.
    NameHistoryDue(Box<(Option<node_base::Timestamp>, Target, String)>),
    /// The comments on a file, the replies in a thread, and whether a comment has a text.
    Comments(FileId),
    Replies(FileId, node_base::CommentId),
    CommentText(FileId, node_base::CommentId),
    /// A future end of an ACL's entries, in the queue for maintenance.
    GrantExpiry(node_base::Timestamp, Target),
    /// A CORS origin in the index that preflight requests read.
    CorsOrigin(String),
    /// A purged item that admins can still restore, in the index by age.
    Retained(ShareId, node_base::Timestamp, ItemId),
    /// A visible item that counts against no quota.
    Exemption(ItemId),
    UsedAllowance(UserId),
    /// An entry in the queue of virus scans, with its lane and log index.
    QueuedScan(u8, u64, ScanSubject),
    /// A row whose declared parent is gone, with its stored key in hexadecimal.
    Orphan {
        table: &'static str,
        key: Box<str>,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Counter {
    UsedBytes,
    Files,
    Folders,
    VersionBytes,
    PhysicalBytes,
}

/// A stored value that differs from the recomputed one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Drift {
    pub subject: Subject,
    pub stored: u64,
    pub counted: u64,
}

#[derive(Default)]
pub(super) struct Ledger {
    columns: BTreeMap<Subject, (u64, u64)>,
    /// If present, it takes the numerous subjects.
    pub(super) checksums: Option<Checksums>,
}

impl Ledger {
    pub(super) fn with_checksums(checksums: Checksums) -> Self {
        Self { columns: BTreeMap::new(), checksums: Some(checksums) }
    }

    pub(super) fn stored(&mut self, subject: Subject, number: u64) {
        if !self.checksums.as_mut().is_some_and(|sums| sums.add(&subject, number, 0)) {
            self.columns.entry(subject).or_default().0 += number;
        }
    }

    pub(super) fn counted(&mut self, subject: Subject, number: u64) {
        if !self.checksums.as_mut().is_some_and(|sums| sums.add(&subject, 0, number)) {
            self.columns.entry(subject).or_default().1 += number;
        }
    }

    /// Passes each usage counter to `enter`, which is [`Self::stored`] or [`Self::counted`].
    pub(super) fn usage(
        &mut self,
        target: QuotaTarget,
        usage: &Usage,
        enter: impl Fn(&mut Self, Subject, u64),
    ) {
        let numbers = [
            (Counter::UsedBytes, usage.used_bytes),
            (Counter::Files, usage.file_count),
            (Counter::Folders, usage.folder_count),
            (Counter::VersionBytes, usage.version_bytes),
            (Counter::PhysicalBytes, usage.physical_bytes),
        ];
        for (counter, number) in numbers {
            enter(self, Subject::Usage(target, counter), number);
        }
    }

    /// What was counted so far, unless the checksums have taken the subject.
    pub(super) fn count_of(&self, subject: &Subject) -> u64 {
        self.columns.get(subject).map_or(0, |(_, counted)| *counted)
    }

    pub(super) fn close(self) -> Vec<Drift> {
        let differing = self.columns.into_iter().filter(|(_, (stored, counted))| stored != counted);
        differing.map(|(subject, (stored, counted))| Drift { subject, stored, counted }).collect()
    }
}
