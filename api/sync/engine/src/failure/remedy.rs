//! What a user of the command line can do about an item that is not synced.

use super::SkipCause;

impl SkipCause {
    /// The flags are those of `scaidrive sync`.
    pub fn remedy(self) -> &'static str {
        match self {
            Self::DelayedDeletion => "wait a minute, or stop the sync and run it with --once",
            Self::HeldDeletion => {
                "sync with --once --accept-deletions, or with --once --merge to restore"
            }
            Self::HeldMove => "sync with --once --moves allow, or with --once --moves undo",
            Self::FormerlyIgnored => {
                "sync with --once --upload PATH, or with --once --keep-local PATH; . means all"
            }
            Self::KeptLocal => "to upload it, sync with --once --upload PATH; . means all",
            Self::Infected => {
                "restore an earlier version, delete it on the server, or ask an administrator"
            }
            Self::NotScanned => "wait for the virus scan, or ask an administrator",
            Self::NotAllowed => "ask a manager of the share for permission, or undo your change",
            Self::Quota => "free some space in the share, or ask for a larger quota",
            Self::DiskFull => "free some space on that disk, or sync fewer folders",
            Self::Refused | Self::Failed => "correct the cause; sync tries again",
            Self::NameNotAllowed | Self::NameNotSupported | Self::NameClash | Self::NameTaken => {
                "rename the skipped items, or leave them out with --exclude"
            }
            Self::Renamed | Self::Unsynced => "move it back, or sync the place where it is now",
            Self::Open => "close the document",
            Self::Busy => "none is needed; sync tries again",
            Self::InvalidPattern => "correct the line in the ignore file",
            Self::Unchecked => "check the folder in the desktop app, or move the files out of it",
            Self::BesideSingleFile | Self::OwnFolder | Self::Link => "none is needed",
        }
    }
}
