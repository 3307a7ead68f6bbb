//! Why an item is not synced, in a form that a user interface can group and translate.

use api_sync_core::NameProblem;
use api_types::v1::reason::{self, Reason};
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SkipCause {
    /// Its local deletion is one of many, and is sent a minute after the last.
    DelayedDeletion,
    /// Its local deletion waits for confirmation.
    HeldDeletion,
    /// Its move waits for an answer.
    HeldMove,
    /// A colleague's change would upload it, although it was ignored here.
    FormerlyIgnored,
    /// The server does not deliver it, because its virus scanner found malware.
    Infected,
    /// The user may not make this change.
    NotAllowed,
    Quota,
    /// This computer's disk has no room for it.
    DiskFull,
    /// The server refused it for another reason.
    Refused,
    /// For example a file that cannot be read or written.
    Failed,
    /// The share does not allow the name.
    NameNotAllowed,
    /// This system cannot store the name, or it is not UTF-8.
    NameNotSupported,
    /// The name differs from another only in case or Unicode form.
    NameClash,
    /// Another item has the name.
    NameTaken,
    /// It was renamed to a name that is not synced, and stays on the server.
    Renamed,
    /// It was moved to or from a folder that is not synced here, and has unsent changes.
    Unsynced,
    /// A colleague's change waits until it is closed.
    Open,
    /// It is locked, or keeps changing.
    Busy,
    /// The server does not deliver it without a virus scan.
    NotScanned,
    /// A line of the ignore file is not a valid pattern.
    InvalidPattern,
    /// It is in a folder in which only one shared file is synced.
    BesideSingleFile,
    /// It is at the path of a folder that the user has unchecked.
    Unchecked,
    /// No pattern matches it, and the user keeps it on this device.
    KeptLocal,
    /// It holds this program's settings or state.
    OwnFolder,
    /// A symbolic link or a special file.
    Link,
}

impl SkipCause {
    /// Returns the cause of a refusal, if it is due to the file's virus scan.
    pub(crate) fn of_withheld(reason: &Reason) -> Option<Self> {
        match reason.name.as_str() {
            reason::INFECTED => Some(Self::Infected),
            reason::NOT_SCANNED => Some(Self::NotScanned),
            _ => None,
        }
    }

    /// Whether the user's content is left out because of a name.
    pub fn is_about_name(self) -> bool {
        matches!(
            self,
            Self::NameNotAllowed
                | Self::NameNotSupported
                | Self::NameClash
                | Self::NameTaken
                | Self::Renamed
        )
    }

    /// Whether another attempt can succeed without a change in the synced folder.
    pub fn can_retry(self) -> bool {
        matches!(
            self,
            Self::Infected
                | Self::NotAllowed
                | Self::Quota
                | Self::DiskFull
                | Self::Refused
                | Self::Failed
                | Self::NameTaken
                | Self::Busy
                | Self::NotScanned
        )
    }

    /// Whether excluding the item ends the report, and is what a user may want.
    pub fn can_ignore(self) -> bool {
        self >= Self::Infected
            && !matches!(self, Self::DiskFull | Self::InvalidPattern | Self::Open | Self::KeptLocal)
    }

    /// Whether the item waits for the user. The folder is not up to date then.
    pub fn needs_decision(self) -> bool {
        (Self::HeldDeletion..=Self::Open).contains(&self) || self == Self::Unchecked
    }
}

impl From<&NameProblem> for SkipCause {
    fn from(reason: &NameProblem) -> Self {
        match reason {
            NameProblem::Name(_) => Self::NameNotAllowed,
            NameProblem::Clash(_) => Self::NameClash,
            NameProblem::Renamed(_) => Self::Renamed,
            NameProblem::LocalName(_) => Self::NameNotSupported,
        }
    }
}
