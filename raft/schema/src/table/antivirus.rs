//! Virus scanning: the scanner's settings, the verdicts, and the queue of content that needs one.
//! Needs feature level 6.
//!
//! A *verdict* belongs to content and not to a file, so equal content in a tenant shares it. A
//! *subject* is what holds the content: a version or a conflict.

use node_base::{
    ConflictId, Duration, FileId, NodeId, Sha256, Sha256Hasher, TenantId, Timestamp, UploadId,
};
use serde::{Deserialize, Serialize};

use super::chunk::Chunks;
use super::item::{ChunkRef, Content, Manifests, Versions};
use super::key::{KeyReader, Part};
use super::tables;

/// Larger content has its own lanes in the queue, so that it never delays small files.
pub const SMALL_BYTES_MAX: u64 = 4 << 20;

tables! {
    /// Absent if scanning was never on.
    Scanners(1010, "scanners"): () => Scanner, owner Cluster, tenant_archive Omitted;
    /// By node.
    ScannerReports(1011, "scanner_reports"): (u64,) => ScannerReport,
        owner Cluster, tenant_archive Omitted;
    /// A tenant with the default policy has no row.
    ScanPolicies(1012, "scan_policies"): (TenantId,) => UnscannedFiles,
        owner Tenant, tenant_archive Exported;
    /// By [`ContentKey`]. A row is removed with its chunk. An archive has only the infected
    /// verdicts, because the importing cluster cannot trust one that delivers content.
    ContentScans(1013, "content_scans"): (TenantId, Sha256, Sha256) => ScanVerdict,
        owner Tenant, tenant_archive Exported, where child_of Chunks[0, 1];
    /// Spares a download from reading a whole manifest. The manifest's first scan writes it.
    ManifestKeys(1014, "manifest_keys"): (TenantId, UploadId) => ContentKey,
        owner Tenant, tenant_archive Rebuilt, where child_of Manifests[0, 1];
    /// The [`content_id`] of each subject, by [lane](ScanPriority::lane) and log index. An entry
    /// stays while it is claimed, and may outlive its subject.
    ScanQueue(1015, "scan_queue"): (u8, u64, TenantId, ScanSubject) => Sha256,
        owner Row(|key, _| key.2), tenant_archive Omitted,
        on_item copy BuiltIn, move BuiltIn, restore BuiltIn;
    /// The same entries by subject.
    QueuedScans(1016, "queued_scans"): (TenantId, ScanSubject) => QueuedScan,
        owner Tenant, tenant_archive Omitted, on_item copy BuiltIn, move BuiltIn, restore BuiltIn;
    /// By [`content_id`], so that equal content is scanned once.
    ScanClaims(1017, "scan_claims"): (TenantId, Sha256) => ScanClaim,
        owner Tenant, tenant_archive Omitted;
    /// The versions whose content is infected or released, for the administrators' list. Only the
    /// verdict decides whether content is delivered.
    InfectedVersions(1018, "infected_versions"): (TenantId, FileId, u32) => (),
        owner Tenant, tenant_archive Rebuilt, on_item copy BuiltIn, move BuiltIn, restore BuiltIn,
        where child_of Versions[0, 1, 2];
    /// The same for the versions whose content could not be scanned. Needs feature level 7.
    UnscannedVersions(1120, "unscanned_versions"): (TenantId, FileId, u32) => (),
        owner Tenant, tenant_archive Omitted, on_item copy BuiltIn, move BuiltIn, restore BuiltIn,
        where child_of Versions[0, 1, 2];
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Scanner {
    /// `None` while scanning is off. Infected content then stays withheld.
    pub settings: Option<ScannerSettings>,
    /// Rises when the operator orders everything to be scanned again.
    pub round: u32,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScannerSettings {
    /// A socket's path, or a host and a port. Each node resolves it for itself.
    pub address: String,
    pub timeout: Duration,
    /// How long a clean verdict stays current despite newer signatures.
    pub rescan_after: Duration,
}

/// What a node last found out about its scanner.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScannerReport {
    /// Why the node cannot scan.
    pub error: Option<String>,
    /// The version of the signatures, or 0 if the scanner names none.
    pub signatures: u32,
    pub built_at: Option<Timestamp>,
}

/// Whether a tenant delivers content that has no verdict yet, or that could not be scanned.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum UnscannedFiles {
    #[default]
    Allow,
    Refuse,
}

impl UnscannedFiles {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Allow => "allow",
            Self::Refuse => "refuse",
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScanVerdict {
    pub status: ScanStatus,
    pub scanned_at: Timestamp,
    /// The version of the signatures that the scan used.
    pub signatures: u32,
    /// The [`Scanner::round`] of the scan.
    pub round: u32,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ScanStatus {
    Clean,
    /// With the name of the signature that matched. No later scan changes it.
    Infected(String),
    /// Infected, but an administrator has allowed its delivery.
    Released(String),
    NotScanned(NotScannedCause),
    /// Not scanned, but an administrator has allowed its delivery. Needs feature level 7.
    ReleasedUnscanned(NotScannedCause),
}

impl ScanStatus {
    pub fn signature(&self) -> Option<&str> {
        match self {
            Self::Infected(signature) | Self::Released(signature) => Some(signature),
            Self::Clean | Self::NotScanned(_) | Self::ReleasedUnscanned(_) => None,
        }
    }

    /// Returns why the content was not scanned.
    pub const fn cause(&self) -> Option<NotScannedCause> {
        match self {
            Self::NotScanned(cause) | Self::ReleasedUnscanned(cause) => Some(*cause),
            Self::Clean | Self::Infected(_) | Self::Released(_) => None,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum NotScannedCause {
    /// It exceeds one of the scanner's limits.
    TooLarge,
    Encrypted,
    /// Every attempt failed while the scanner was working.
    Failed,
    /// It is, or contains, an archive that the scanner does not unpack. Needs feature level 7.
    Unsupported,
}

impl NotScannedCause {
    pub const fn name(self) -> &'static str {
        match self {
            Self::TooLarge => "too_large",
            Self::Encrypted => "encrypted",
            Self::Failed => "failed",
            Self::Unsupported => "unsupported",
        }
    }
}

/// Identifies content by its chunks, however they are stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ContentKey {
    /// The last chunk and not the first, because many files start with the same bytes.
    pub last_chunk: Sha256,
    /// The SHA-256 of the hashes of all chunks.
    pub digest: Sha256,
}

impl ContentKey {
    /// Returns `None` for an empty file.
    pub fn of(chunks: &[ChunkRef]) -> Option<Self> {
        Some(Self { last_chunk: chunks.last()?.hash, digest: digest(chunks) })
    }

    /// Returns the key of the content's row in [`ContentScans`].
    pub const fn in_tenant(self, tenant: TenantId) -> (TenantId, Sha256, Sha256) {
        (tenant, self.last_chunk, self.digest)
    }
}

fn digest(chunks: &[ChunkRef]) -> Sha256 {
    let mut hasher = Sha256Hasher::new();
    chunks.iter().for_each(|chunk| hasher.update(&chunk.hash.0));
    hasher.finish()
}

/// Identifies content without reading a manifest. Two equal manifests have different ids.
pub fn content_id(content: &Content) -> Sha256 {
    match content {
        Content::Inline(chunks) => digest(chunks),
        Content::Paged(manifest) => node_base::sha256(&manifest.to_bytes()),
    }
}

/// What holds content that can be downloaded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum ScanSubject {
    Version(FileId, u32),
    Conflict(ConflictId),
}

impl Part for ScanSubject {
    const NAMES_ITEM: bool = true;

    fn write(&self, bytes: &mut Vec<u8>) {
        match self {
            Self::Version(file, number) => {
                bytes.push(0);
                file.write(bytes);
                number.write(bytes);
            }
            Self::Conflict(conflict) => {
                bytes.push(1);
                conflict.write(bytes);
            }
        }
    }

    fn read(reader: &mut KeyReader<'_>) -> Option<Self> {
        match reader.array()? {
            [0] => Some(Self::Version(Part::read(reader)?, Part::read(reader)?)),
            [1] => Part::read(reader).map(Self::Conflict),
            _ => None,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ScanSize {
    Small,
    Large,
}

impl ScanSize {
    pub const fn of(bytes: u64) -> Self {
        if bytes <= SMALL_BYTES_MAX { Self::Small } else { Self::Large }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ScanPriority {
    /// A reader waits for the verdict, or the content comes from a guest or a link's visitor.
    Urgent,
    New,
    /// Files from before scanning was on, and those whose verdict has aged.
    Existing,
}

impl ScanPriority {
    /// In the order in which nodes claim them.
    pub const ALL: [Self; 3] = [Self::Urgent, Self::New, Self::Existing];

    /// Returns the first part of a key in [`ScanQueue`].
    pub const fn lane(self, size: ScanSize) -> u8 {
        2 * self as u8 + size as u8
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct QueuedScan {
    pub priority: ScanPriority,
    pub size: ScanSize,
    /// The log index at which it got its priority.
    pub index: u64,
    /// The time of that command.
    pub queued_at: Timestamp,
    /// A guest or a link's visitor wrote it. From feature level 7, this also marks content that its
    /// author did not send: a connector's, or a copy of another user's.
    pub is_from_outsider: bool,
    pub failures: u32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScanClaim {
    /// `None` during the pause between two attempts.
    pub node: Option<NodeId>,
    pub until: Timestamp,
}

/// Names a claim, and the entry of the queue that it was made for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ScanTicket {
    pub tenant: TenantId,
    pub subject: ScanSubject,
    /// The [`content_id`].
    pub content: Sha256,
}

#[cfg(test)]
mod tests {
    use proptest::prelude::{any, prop_assert, prop_assert_eq, proptest};

    use super::{KeyReader, Part, ScanSubject};

    proptest! {
        #[test]
        fn subjects_round_trip_in_keys(id: u128, number in any::<Option<u32>>()) {
            let subject = match number {
                Some(number) => ScanSubject::Version(id.into(), number),
                None => ScanSubject::Conflict(id.into()),
            };
            let mut bytes = Vec::new();
            subject.write(&mut bytes);
            let mut reader = KeyReader::new(&bytes);
            prop_assert_eq!(ScanSubject::read(&mut reader), Some(subject));
            prop_assert!(reader.is_done());
        }
    }
}
