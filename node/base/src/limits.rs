//! Size, count and time limits that several packages enforce on external input.
//!
//! The assertions at the end check at compile time that the limits are consistent.

use crate::time::Duration;

pub const CHUNK_MAX: usize = 8 << 20;
/// Chunk sizes for content-defined chunking.
pub const CDC_MIN: usize = 64 << 10;
pub const CDC_AVG: usize = 256 << 10;
pub const CDC_MAX: usize = 1 << 20;
/// Chunk sizes for fixed-size chunking.
pub const FIXED_CHUNK_MIN: usize = 64 << 10;
pub const FIXED_CHUNK_DEFAULT: usize = 4 << 20;
/// Chunks of at least this size are erasure-coded. Smaller ones are replicated.
pub const STRIPE_MIN: usize = 64 << 10;

/// Chunks listed in one page of a file's manifest, or inline in the row of a file version.
pub const MANIFEST_PAGE: usize = 128;
/// Chunks declared by one call to an upload session.
pub const DECLARED_CHUNKS_MAX: usize = 10_000;
/// An upload may have this many chunks, plus one per [`UPLOAD_BYTES_PER_CHUNK`] of its size.
pub const UPLOAD_CHUNKS_MIN: u64 = 100_000;
pub const UPLOAD_BYTES_PER_CHUNK: u64 = 4_096;
/// A media type, in bytes.
pub const MIME_TYPE_MAX: usize = 255;
/// Bytes in one batch of chunks, and in one batch of small files.
pub const BATCH_BYTES_MAX: usize = 64 << 20;
/// Files in one batch upload, or changes in one sync request.
pub const BATCH_ITEMS_MAX: usize = 1_000;
/// The items that one bulk operation or one archive names.
pub const SELECTION_MAX: usize = 100_000;
/// The correlation id that a client gives to an entry of a batch, in bytes.
pub const CLIENT_REF_MAX: usize = 255;

/// A name, in bytes after normalisation.
pub const NAME_MAX: usize = 255;
/// A path, in bytes.
pub const PATH_MAX: usize = 4_096;
/// Folders above an item.
pub const DEPTH_MAX: usize = 128;
/// Versions of one file, where a tenant or a share limits their number.
pub const VERSIONS_MAX: u32 = 10_000;
/// Per file or folder.
pub const ACL_ENTRIES_MAX: usize = 1_000;

pub const SHARE_MEMBERS_MAX: usize = 10_000;
pub const USER_GROUPS_MAX: usize = 1_000;
/// Pending invitations of one share.
pub const INVITATIONS_MAX: usize = 1_000;
/// An invitation stays listed for this long after it is accepted, declined or expired.
pub const INVITATION_KEPT: Duration = Duration::from_secs(90 * 24 * 3600);
/// This and the next three are in bytes. A subject is an identity provider's `sub` claim.
pub const EMAIL_MAX: usize = 254;
pub const SUBJECT_MAX: usize = 512;
pub const DISPLAY_NAME_MAX: usize = 255;
pub const DESCRIPTION_MAX: usize = 4_096;
/// An idempotency key, in bytes.
pub const IDEMPOTENCY_KEY_MAX: usize = 255;

/// A JSON body, and one that carries lists of chunks or changes.
pub const JSON_MAX: usize = 4 << 20;
pub const JSON_LIST_MAX: usize = 16 << 20;
/// Items of one page: ordinary lists, a folder's children, changes.
pub const PAGE_MAX: u32 = 100;
pub const PAGE_DEFAULT: u32 = 50;
pub const CHILDREN_PAGE_MAX: u32 = 1_000;
pub const CHANGES_PAGE_MAX: u32 = 5_000;
pub const CHANGES_PAGE_DEFAULT: u32 = 1_000;
/// Byte ranges in one download request.
pub const RANGES_MAX: usize = 16;

/// A tenant's largest file, unless set otherwise.
pub const FILE_MAX_DEFAULT: u64 = 5 << 30;
/// An upload session ends this long after its last activity.
pub const UPLOAD_IDLE_MAX: Duration = Duration::from_secs(24 * 3600);
/// How long a command's result is stored under its idempotency key.
pub const OUTCOME_KEPT: Duration = Duration::from_secs(24 * 3600);
/// The largest HTTP response that is stored for an idempotent replay. The response to a full batch
/// always fits. A larger one is rebuilt from the current metadata.
pub const STORED_RESPONSE_MAX: usize = 12 << 20;
/// A share's change log is retained for at least this time and this many entries.
pub const CHANGES_KEPT: Duration = Duration::from_secs(90 * 24 * 3600);
pub const CHANGES_KEPT_MIN: u64 = 1_000_000;
pub const LONG_POLL_MAX: Duration = Duration::from_secs(60);

/// An encoded Raft command.
pub const COMMAND_MAX: usize = 16 << 20;
/// Chunks that one command can mark as lost, or as readable again.
pub const LOST_CHUNKS_BATCH_MAX: usize = 1_000;
/// A message between nodes.
pub const MESSAGE_MAX: usize = 32 << 20;
/// Certificates and expiry depend on clocks, so a node rejects messages from a peer whose clock
/// differs by more than this.
pub const CLOCK_SKEW_MAX: Duration = Duration::from_secs(30 * 60);

const _: () = assert!(CDC_MIN <= CDC_AVG && CDC_AVG <= CDC_MAX && CDC_MAX <= CHUNK_MAX);
const _: () = assert!(CDC_MIN.is_multiple_of(2) && CDC_AVG.is_multiple_of(2), "for fastcdc 5");
const _: () = assert!(FIXED_CHUNK_MIN <= FIXED_CHUNK_DEFAULT && FIXED_CHUNK_DEFAULT <= CHUNK_MAX);
const _: () = assert!(CHUNK_MAX < BATCH_BYTES_MAX, "the largest chunk fits a batch");
const _: () = assert!(JSON_LIST_MAX <= COMMAND_MAX, "one request becomes one command");
const _: () = assert!(COMMAND_MAX < MESSAGE_MAX && CHUNK_MAX < MESSAGE_MAX);
const _: () = assert!(STORED_RESPONSE_MAX + (64 << 10) <= COMMAND_MAX, "fits one command");
const _: () = assert!(BATCH_ITEMS_MAX * 2 * PATH_MAX < STORED_RESPONSE_MAX, "a batch fits");
const _: () = assert!(DEPTH_MAX * 2 < PATH_MAX, "the deepest folder can have a path");
const _: () = assert!(UPLOAD_BYTES_PER_CHUNK <= CDC_MIN as u64, "chunking stays in the limit");
