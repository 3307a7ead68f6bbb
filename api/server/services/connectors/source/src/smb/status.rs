//! Turns SMB failures into errors that name the cause and the next step.

use smb2::ErrorKind as SmbKind;
use smb2::types::status::NtStatus;

use crate::error::{ErrorKind, SourceError};

const NO_SUCH_USER: NtStatus = NtStatus(0xC000_0064);
const WRONG_PASSWORD: NtStatus = NtStatus(0xC000_006A);
const QUOTA_EXCEEDED: NtStatus = NtStatus(0xC000_0044);
const DISK_QUOTA_EXCEEDED: NtStatus = NtStatus(0xC000_0802);
const MEDIA_WRITE_PROTECTED: NtStatus = NtStatus(0xC000_00A2);
const NAME_TOO_LONG: NtStatus = NtStatus(0xC000_0106);

pub(super) fn from_status(status: NtStatus) -> SourceError {
    let (kind, cause) = match status {
        NtStatus::LOGON_FAILURE | NO_SUCH_USER | WRONG_PASSWORD => {
            (ErrorKind::Authentication, "the server rejects the user name, domain or password")
        }
        NtStatus::ACCOUNT_RESTRICTION
        | NtStatus::INVALID_LOGON_HOURS
        | NtStatus::INVALID_WORKSTATION
        | NtStatus::PASSWORD_EXPIRED
        | NtStatus::ACCOUNT_DISABLED
        | NtStatus::ACCOUNT_EXPIRED
        | NtStatus::PASSWORD_MUST_CHANGE
        | NtStatus::ACCOUNT_LOCKED_OUT => {
            (ErrorKind::Authentication, "the account may not sign in; check it on the server")
        }
        NtStatus::NETWORK_NAME_DELETED
        | NtStatus::USER_SESSION_DELETED
        | NtStatus::NETWORK_SESSION_EXPIRED => {
            (ErrorKind::Unreachable, "the server ended the session")
        }
        NtStatus::NO_SUCH_FILE
        | NtStatus::OBJECT_NAME_NOT_FOUND
        | NtStatus::OBJECT_PATH_NOT_FOUND
        | NtStatus::NOT_A_DIRECTORY => (ErrorKind::NotFound, "the item is not on the server"),
        NtStatus::OBJECT_NAME_COLLISION => {
            (ErrorKind::AlreadyExists, "the server already has an item with this name")
        }
        NtStatus::SHARING_VIOLATION | NtStatus::FILE_LOCK_CONFLICT | NtStatus::DELETE_PENDING => {
            (ErrorKind::Locked, "the file is locked by another program; the next run tries again")
        }
        NtStatus::ACCESS_DENIED | NtStatus::CANNOT_DELETE | MEDIA_WRITE_PROTECTED => (
            ErrorKind::AccessDenied,
            "access is denied; check the account's permissions, and that the item is not \
             read-only or in use",
        ),
        NtStatus::DIRECTORY_NOT_EMPTY => (ErrorKind::NotEmpty, "the folder is not empty"),
        NtStatus::OBJECT_NAME_INVALID | NAME_TOO_LONG => {
            (ErrorKind::InvalidName, "the server does not allow this name; rename the item")
        }
        NtStatus::DISK_FULL | QUOTA_EXCEEDED | DISK_QUOTA_EXCEEDED => {
            (ErrorKind::Full, "the server's disk or quota is full")
        }
        NtStatus::END_OF_FILE | NtStatus::FILE_IS_A_DIRECTORY => return SourceError::changed(),
        NtStatus::PATH_NOT_COVERED | NtStatus::STOPPED_ON_SYMLINK => return link(),
        _ => (ErrorKind::Other, "the server reports an error"),
    };
    SourceError::new(kind, format!("{cause} ({status})"))
}

pub(super) fn link() -> SourceError {
    let message = "links and DFS links are not followed; add a connector for the link's target";
    SourceError::new(ErrorKind::Link, message)
}

pub(super) fn from_error(error: smb2::Error) -> SourceError {
    if let Some(status) = error.status() {
        return from_status(status);
    }
    match error.kind() {
        SmbKind::AuthRequired | SmbKind::GuestSessionRefused => {
            from_status(NtStatus::LOGON_FAILURE)
        }
        SmbKind::InvalidData => SourceError::malformed(&format!("response: {error}")),
        _ => {
            let message = format!("the connection to the server failed: {error}");
            SourceError::new(ErrorKind::Unreachable, message)
        }
    }
}
