use api_language::Language;
use api_types::v1::error::{ErrorCode, ItemError};
use api_types::v1::reason::{self, Reason};

use super::{Cause, Failure, OTHERS_QUOTA_HINT, QUOTA_HINT, SMALL_QUOTA_HINT, TransferError};
use crate::folder::wipe::FolderWipe;
use crate::remote::restrictions::is_unsupported;

fn item_error(code: ErrorCode, reason: &Reason) -> ItemError {
    ItemError::new(code, "Reworded.".to_owned(), reason.clone())
}

/// Asserts that a reason is kept and translated, in a response and in a batch. Returns the failure.
fn check(code: ErrorCode, reason: &Reason) -> Failure {
    let in_batch = Failure::from(TransferError::of_item("b", Some(item_error(code, reason))));
    let in_response = Failure::refused(item_error(code, reason)).with_subject("b");
    for failure in [&in_batch, &in_response] {
        assert_eq!((failure.line().as_str(), &failure.reason()), ("b: Reworded.", reason));
        let translated = Language::Pseudo.translate(&failure.message);
        assert!(!translated.contains(['a', 'e', 'o', 'u']), "{translated}");
    }
    in_response
}

#[test]
fn only_a_user_whose_trash_can_help_is_sent_there() {
    let quota = |helps: bool| {
        Reason::new(reason::QUOTA_EXCEEDED).with("level", "user").with("trash_helps", helps)
    };
    for (reason, hint) in [
        (quota(true).with("free_bytes", 0).with("limit_bytes", 1536), QUOTA_HINT),
        (quota(false), SMALL_QUOTA_HINT),
        (quota(false).with("owner", "sponsor"), OTHERS_QUOTA_HINT),
    ] {
        let failure = check(ErrorCode::QuotaExceeded, &reason);
        assert_eq!(failure.hint.as_deref(), Some(hint));
        let names_trash = failure.plain_hint().is_some_and(|it| it.starts_with("empty the trash"));
        assert_eq!(names_trash, hint == QUOTA_HINT);
    }
}

#[test]
fn locks_and_size_limits_are_translated_from_their_parameters() {
    let reason = Reason::new(reason::FILE_LOCKED).with("holder", "Lynn").with("until", "12:00");
    let failure = check(ErrorCode::Locked, &reason);
    assert!(Language::German.translate(&failure.message).contains("Lynn"));
    check(ErrorCode::PayloadTooLarge, &Reason::new(reason::FILE_TOO_LARGE).with("limit_bytes", 5));
}

#[test]
fn a_mixed_cluster_is_recognized_by_its_reason() {
    let is_mixed = |it: Failure| matches!(&*it.cause, Cause::Call(error) if is_unsupported(error));
    let code = ErrorCode::Unavailable;
    assert!(is_mixed(check(code, &Reason::new(reason::UPGRADE_PENDING))));
    assert!(!is_mixed(Failure::refused(item_error(code, &Reason::default()))));
}

#[test]
fn a_problem_that_a_released_client_stored_is_shown_and_stored_unchanged() {
    let stored = serde_json::json!({"problem": "the folder /a is missing"});
    let wipe: FolderWipe = serde_json::from_value(stored.clone()).unwrap();
    assert_eq!(serde_json::json!(wipe)["problem"], stored["problem"]);
    assert_eq!(Language::German.translate(&wipe.problem.unwrap()), stored["problem"]);
}

#[test]
fn a_blocked_local_network_is_recognized_and_its_hint_reaches_the_app() {
    use std::io::{Error, ErrorKind};
    assert!(super::is_no_route(&Error::from(ErrorKind::HostUnreachable)));
    assert!(!super::is_no_route(&Error::from(ErrorKind::ConnectionRefused)));
    assert!(Failure::usage("").hint(super::LOCAL_NETWORK_HINT).plain_hint().is_some());
}
