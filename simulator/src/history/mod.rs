//! The history of a simulated run: every client call with its outcome, and the observations of each
//! workload. The checks compare it with the cluster's final state.
//!
//! `began` and `ended` come from one logical clock, which ticks at every call and response, so they
//! give the real-time order.

pub(crate) mod record;
pub(crate) mod register;
pub(crate) mod sharing;
pub(crate) mod token;

use api_types::v1::conflicts::Strategy;
use api_types::v1::error::ErrorCode;
use node_base::{
    ConflictId, Duration, FileId, NodeId, Sha256, ShareId, UploadId, UserId, VersionId,
};
use raft_meta::command::JobLease;
use raft_meta::table::item::{ItemId, Parent};

use crate::client::Person;
use crate::client::content::Content;
use crate::client::upload::UploadTarget;
use crate::workload::replica::Replica;
use crate::workload::run_state::{Access, GrantMethod, ShareSpec};
use register::RegisterAccess;

pub(crate) use simulator_order::NEVER;

#[derive(Debug, Default)]
pub(crate) struct History {
    pub(crate) admin: Option<Person>,
    pub(crate) people: Vec<Person>,
    pub(crate) shares: Vec<ShareSpec>,
    /// Sorted by `began`.
    pub(crate) operations: Vec<Operation>,
    pub(crate) replicas: Vec<Replica>,
    pub(crate) accesses: Vec<RegisterAccess>,
    /// Malformed responses, and violations that a workload detected itself.
    pub(crate) errors: Vec<String>,
    pub(crate) jobs: Vec<JobEvent>,
    pub(crate) links: Vec<LinkEvent>,
    pub(crate) token_rounds: Vec<token::TokenRound>,
    pub(crate) held: Vec<HeldVersion>,
    /// Each with the name of its share.
    pub(crate) saves: Vec<(String, SaveEvent)>,
    pub(crate) accounts: Vec<AccountCount>,
    /// Each with the id of its file.
    pub(crate) comments: Vec<(String, CommentEvent)>,
    pub(crate) recoveries: Vec<sharing::RecoveryRound>,
    pub(crate) visits: Vec<sharing::Visit>,
    pub(crate) scans: Vec<ScanEvent>,
    pub(crate) expectations: Vec<Expectation>,
    pub(crate) upgrade: UpgradeProgress,
}

/// A promise of the product, and the document that makes it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Rule {
    pub(crate) guarantee: &'static str,
    pub(crate) stated_in: &'static str,
}

/// A read that has only one correct result.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Expectation {
    pub(crate) rule: Rule,
    /// A route or an id, as it appears in the trace.
    pub(crate) subject: String,
    pub(crate) expected: serde_json::Value,
    pub(crate) found: serde_json::Value,
}

/// A download of content whose verdict the client knew beforehand.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct ScanEvent {
    pub(crate) path: String,
    pub(crate) is_withheld: bool,
    pub(crate) status: u16,
}

/// How often something happened to an account, and how often it may.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct AccountCount {
    pub(crate) user: UserId,
    pub(crate) what: &'static str,
    pub(crate) found: usize,
    pub(crate) allowed: std::ops::RangeInclusive<usize>,
}

/// What a client observed of the comments on a file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum CommentEvent {
    /// The texts that were acknowledged and not deleted, and those that a reader got.
    Listed { expected: Vec<String>, found: Vec<String> },
    /// A user without access tried to list or add comments.
    Outsider { status: u16 },
}

/// What a WebDAV client observed. Durations are between timestamps in the Raft log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum SaveEvent {
    /// What the denied member sees in a share whose files all come from the restricted document.
    Listed(Vec<String>),
    Saved {
        is_next_version: bool,
        elapsed: node_base::Duration,
    },
    /// Another user has tried to change a locked file.
    Locked {
        is_changed: bool,
        elapsed: node_base::Duration,
    },
    /// The document was requested after a second share got the name of its own.
    KnownPath {
        status: u16,
    },
}

/// An acknowledged version under a legal hold that is never released.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct HeldVersion {
    pub(crate) file: node_base::FileId,
    pub(crate) version: node_base::VersionId,
}

/// What the visitors of a link got.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum LinkEvent {
    /// `served` visitors got the file of a link that allows `max` downloads and reports `counted`.
    Raced { link: String, max: u64, served: u64, counted: u64 },
    /// A visitor saw a name or got content.
    Shown { link: String, what: String, is_allowed: bool },
    /// Visitors sent folders of one name, and `accepted` names those who got a success. `senders`
    /// has the sender of each folder in the upload-only link's folder.
    Dropped { link: String, accepted: Vec<String>, senders: Vec<String> },
    /// Visitors sent batches of files. Both lists are sorted, and name a folder by its sender.
    Batched { link: String, sent: Vec<String>, stored: Vec<String> },
    /// A file was sent with an answer to the link's question, and has arrived.
    Answered { link: String, is_stored: bool },
}

/// What the job workload did or saw.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum JobEvent {
    /// A claim of a job's lease was acknowledged.
    Claimed(JobLease),
    /// A holder's command was accepted.
    Committed(JobLease),
    /// A share's snapshot had `found` items.
    Counted { share: String, found: usize, allowed: Vec<usize> },
}

/// One API call, including all its retries.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Operation {
    pub(crate) number: u32,
    pub(crate) user: UserId,
    pub(crate) share: ShareId,
    pub(crate) call: ApiCall,
    pub(crate) began: u64,
    pub(crate) began_at: Duration,
    /// [`NEVER`] if there was no final response.
    pub(crate) ended: u64,
    /// The node of the last attempt.
    pub(crate) node: NodeId,
    pub(crate) tries: u32,
    /// The number of attempts with an unknown outcome. They may still take effect.
    pub(crate) lost: u32,
    pub(crate) outcome: Outcome,
}

/// How far the upgrade from an old format version came while the clients ran.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct UpgradeProgress {
    /// The highest level that the cluster is known to have reached.
    pub(crate) level: u32,
    /// Writes that were acknowledged before the level first rose.
    pub(crate) writes_before: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum UploadMethod {
    /// One multipart request.
    Form,
    /// The commit of an upload session.
    Session(UploadId),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ApiCall {
    CreateFolder {
        parent: Parent,
        name: String,
    },
    CreateFile {
        parent: Parent,
        name: String,
        content: Content,
        via: UploadMethod,
    },
    Replace {
        file: FileId,
        base: Option<VersionId>,
        content: Content,
        upload: UploadId,
    },
    /// Moves or renames an item. `None` keeps the current value.
    Relocate {
        item: ItemId,
        to: Option<Parent>,
        name: Option<String>,
    },
    Trash {
        item: ItemId,
    },
    Restore {
        item: ItemId,
    },
    Purge {
        item: ItemId,
    },
    RestoreVersion {
        file: FileId,
        number: u32,
    },
    DeleteVersion {
        file: FileId,
        number: u32,
    },
    Stat {
        item: ItemId,
    },
    List {
        folder: Parent,
    },
    Read {
        file: FileId,
        number: Option<u32>,
    },
    Changes {
        cursor: Option<String>,
        limit: u32,
        /// The long-poll timeout, in seconds.
        wait: u32,
    },
    Snapshot {
        folder: Parent,
    },
    SetAccess {
        user: UserId,
        grant_by: GrantMethod,
        access: Access,
    },
    /// Commits an upload as a sync client does, with a strategy for conflicts.
    SyncApply {
        target: UploadTarget,
        content: Content,
        upload: UploadId,
        strategy: Strategy,
    },
    Resolve {
        conflict: ConflictId,
        strategy: Strategy,
    },
    MoveToShare {
        item: ItemId,
        to: ShareId,
    },
    Copy {
        file: FileId,
        to: ShareId,
    },
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Outcome {
    /// The call is in flight, or the client gave up.
    Unknown,
    Refused(Refused),
    Done(Payload),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Refused {
    pub(crate) status: u16,
    pub(crate) code: Option<ErrorCode>,
    pub(crate) conflict: Option<ConflictId>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Payload {
    Empty,
    Item(ItemView),
    List(Vec<ItemView>),
    Content {
        version: VersionId,
        size: u64,
        hash: Sha256,
    },
    /// A page of the change feed.
    Changes {
        has_live_items: bool,
    },
    Conflict(ConflictId),
}

/// An item as a response describes it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ItemView {
    pub(crate) item: ItemId,
    pub(crate) share: ShareId,
    pub(crate) parent: Parent,
    pub(crate) name: String,
    /// The id and number of a file's current version. `None` for a folder.
    pub(crate) version: Option<(VersionId, u32)>,
    pub(crate) is_trashed: bool,
}

impl ApiCall {
    pub(crate) const fn is_read(&self) -> bool {
        matches!(
            self,
            Self::Stat { .. }
                | Self::List { .. }
                | Self::Read { .. }
                | Self::Changes { .. }
                | Self::Snapshot { .. }
        )
    }

    pub(crate) const fn content(&self) -> Option<&Content> {
        match self {
            Self::CreateFile { content, .. }
            | Self::Replace { content, .. }
            | Self::SyncApply { content, .. } => Some(content),
            _ => None,
        }
    }
}

impl Operation {
    pub(crate) fn key(&self) -> String {
        key(self.number)
    }

    pub(crate) const fn payload(&self) -> Option<&Payload> {
        match &self.outcome {
            Outcome::Done(payload) => Some(payload),
            Outcome::Unknown | Outcome::Refused(_) => None,
        }
    }

    pub(crate) const fn item(&self) -> Option<&ItemView> {
        match self.payload() {
            Some(Payload::Item(view)) => Some(view),
            _ => None,
        }
    }

    pub(crate) fn returned_items(&self) -> &[ItemView] {
        match self.payload() {
            Some(Payload::Item(view)) => std::slice::from_ref(view),
            Some(Payload::List(list)) => list,
            _ => &[],
        }
    }

    pub(crate) const fn is_done(&self) -> bool {
        matches!(self.outcome, Outcome::Done(_))
    }

    /// Returns whether the call may have taken effect without being acknowledged.
    pub(crate) const fn is_indeterminate(&self) -> bool {
        match &self.outcome {
            Outcome::Done(_) => false,
            Outcome::Unknown => true,
            Outcome::Refused(_) => self.lost > 0,
        }
    }

    pub(crate) fn describe(&self) -> String {
        let ended = if self.ended == NEVER { "never".to_owned() } else { self.ended.to_string() };
        format!(
            "operation {} at {:.3} s of {} in {}: {:?}, {}..{ended}, {} tries, {} lost: {:?}",
            self.number,
            self.began_at.as_secs_f64(),
            self.user,
            self.share,
            self.call,
            self.began,
            self.tries,
            self.lost,
            self.outcome
        )
    }
}

/// The idempotency key of an operation.
pub(crate) fn key(number: u32) -> String {
    format!("operation-{number}")
}
