//! Chooses the reason of an error. A parameter never reveals more than the message does.

use api_ops::OpError;
use api_ops::meta::Refusal;
use api_ops::meta::outcome::{Expired, Invalid, ResourceKind};
use api_ops::meta::table::guest::GuestRefusal;
use api_types::v1::reason::{self, Reason};

/// Missing resources, quotas and links get their reasons together with their messages.
pub(super) fn of_refusal(refusal: &Refusal) -> Reason {
    Reason::new(match refusal {
        Refusal::Invalid { reason: Invalid::Name(rule), .. } => {
            return Reason::invalid_name(rule);
        }
        Refusal::FileTooLarge { limit } => {
            return Reason::new(reason::FILE_TOO_LARGE).with("limit_bytes", *limit);
        }
        Refusal::FileLocked { holder, until } => {
            let locked = Reason::new(reason::FILE_LOCKED).with("holder", holder.as_deref());
            return locked.with("until", until.to_string());
        }
        Refusal::LevelTooLow { .. } => reason::UPGRADE_PENDING,
        Refusal::Locked => reason::JOB_RUNNING,
        Refusal::Invalid { reason: Invalid::Email, .. } => reason::INVALID_EMAIL,
        Refusal::NameConflict { .. } => reason::NAME_TAKEN,
        Refusal::VersionConflict { .. } => reason::VERSION_OUTDATED,
        Refusal::Trashed => reason::IN_TRASH,
        Refusal::PermissionDenied => reason::ACCESS_DENIED,
        Refusal::PermissionsMirrored
        | Refusal::RestrictionAboveMirror
        | Refusal::MoveChangesMirroredPermissions => reason::PERMISSIONS_MIRRORED,
        Refusal::DeletionMirrored => reason::DELETE_AT_SOURCE,
        Refusal::MoveOutOfShare => reason::MOVE_OUT_OF_SHARE,
        Refusal::Suspended => reason::ACCOUNT_SUSPENDED,
        Refusal::SourceInactive => reason::SOURCE_INACTIVE,
        Refusal::CredentialEnded => reason::CREDENTIAL_ENDED,
        Refusal::SignedOut => reason::SIGNED_OUT,
        Refusal::PasswordChanged => reason::PASSWORD_CHANGED,
        Refusal::Expired(Expired::Grant) => reason::SIGN_IN_EXPIRED,
        Refusal::Guest(GuestRefusal::SharingOff) => reason::GUESTS_DISABLED,
        Refusal::Guest(GuestRefusal::Expired) => reason::GUEST_EXPIRED,
        Refusal::Guest(GuestRefusal::NotAllowed) => reason::GUEST_NOT_ALLOWED,
        Refusal::Guest(GuestRefusal::ContentBlocked) => reason::GUEST_CONTENT_BLOCKED,
        Refusal::ChunksGone { .. } | Refusal::WriterClosed => reason::UPLOAD_INTERRUPTED,
        _ => reason::UNSPECIFIED,
    })
}

pub(super) const fn describe_outage(is_paused: bool) -> &'static str {
    if is_paused {
        "This node is paused, because its drive is full. Use another node, or ask your \
         administrator to add space."
    } else {
        "The cluster has no leader or quorum. Retry shortly."
    }
}

pub(super) fn of_outage(error: &OpError) -> Reason {
    Reason::new(match error {
        OpError::Unavailable { is_paused: false, .. } => reason::NO_QUORUM,
        OpError::Unavailable { is_paused: true, .. } | OpError::DrivesFull => reason::DRIVES_FULL,
        OpError::Unreadable(_) if error.is_content_lost() => reason::CONTENT_LOST,
        OpError::Unreadable(_) => reason::TOO_FEW_SHARDS,
        OpError::Unstored(_) => reason::TOO_FEW_DRIVES,
        OpError::KeyUnavailable(_) => reason::KEY_UNAVAILABLE,
        _ => reason::UNSPECIFIED,
    })
}

pub(super) const fn resource(noun: ResourceKind) -> Option<&'static str> {
    match noun {
        ResourceKind::Share => Some("share"),
        ResourceKind::Folder => Some("folder"),
        ResourceKind::File => Some("file"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use api_ops::meta::Refusal;
    use api_ops::meta::outcome::{QuotaLevel, QuotaUsage};
    use api_types::v1::error::{ErrorBody, ErrorCode};
    use api_types::v1::uploads::{ChunkResult, ChunkResults, ChunkStatus};
    use serde_json::{Value, json};

    use crate::error::ApiError;

    fn full_share() -> ApiError {
        let filled = Some(QuotaUsage { used_bytes: 7, limit_bytes: 10 });
        Refusal::QuotaExceeded { level: QuotaLevel::Share, filled }.into()
    }

    fn response(error: &ApiError) -> Value {
        serde_json::from_slice(&error.to_json("r", None)).unwrap()
    }

    #[test]
    fn responses_and_batch_items_have_reasons() {
        let quota =
            json!({"level": "share", "trash_helps": true, "free_bytes": 3, "limit_bytes": 10});
        let too_large = Refusal::FileTooLarge { limit: 5 };
        for (error, name, params) in [
            (full_share(), "quota_exceeded", quota),
            (too_large.into(), "file_too_large", json!({"limit_bytes": 5})),
            (Refusal::RestrictionAboveMirror.into(), "permissions_mirrored", Value::Null),
            (Refusal::Cycle.into(), "unspecified", Value::Null),
        ] {
            let (body, error) = (response(&error), error.into_item());
            let item = ChunkResult { index: 0, status: ChunkStatus::Rejected, error: Some(error) };
            let batch = json!(ChunkResults { results: vec![item.clone()] });
            for error in [&body["error"], &batch["results"][0]["error"]] {
                assert_eq!((&error["reason"], &error["params"]), (&json!(name), &params));
            }
            assert_eq!(serde_json::from_value::<ErrorBody>(body).unwrap().error.request_id, "r");
            assert_eq!(serde_json::from_value::<ChunkResults>(batch).unwrap().results, [item]);
        }
    }

    #[test]
    fn a_lock_has_its_documented_codes_in_a_response_and_in_a_batch() {
        let until = node_base::Timestamp::from_millis(0);
        let error = ApiError::from(Refusal::FileLocked { holder: None, until });
        assert_eq!(response(&error)["error"]["code"], "LOCKED");
        assert_eq!(error.into_item().code, ErrorCode::AlreadyRunning);
    }

    #[test]
    fn a_message_that_hides_figures_hides_the_parameters_too() {
        let body = response(&full_share().reword(ErrorCode::QuotaExceeded, "No room."));
        assert_eq!(body["error"]["reason"], "quota_exceeded");
        assert_eq!(body["error"].get("params"), None);
    }
}
