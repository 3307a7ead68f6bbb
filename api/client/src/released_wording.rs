//! Derives reasons from the messages of servers up to version 0.4.0, which send none.
//!
//! No other Rust client code searches a server's English. These phrases are frozen: do not update
//! them when the server's messages change.

use api_types::v1::error::ErrorCode;
use api_types::v1::reason::{self, Reason};

const PHRASES: [(ErrorCode, &str, &str); 6] = [
    (ErrorCode::NotFound, "There is nothing at this address", reason::UNKNOWN_ROUTE),
    (ErrorCode::NotFound, "No endpoint matches", reason::UNKNOWN_ROUTE),
    (ErrorCode::Unavailable, "are upgraded", reason::UPGRADE_PENDING),
    (ErrorCode::PermissionDenied, "A connector imports", reason::PERMISSIONS_MIRRORED),
    (ErrorCode::PermissionDenied, "a connector would restore", reason::PERMISSIONS_MIRRORED),
    (ErrorCode::PermissionDenied, "take it from its owner", reason::MOVE_OUT_OF_SHARE),
];

/// The first phrase that matches gives `level` and `owner`.
const QUOTAS: [(&str, &str, Option<&str>); 8] = [
    ("your sponsor", "user", Some("sponsor")),
    ("the file's owner", "user", Some("file_owner")),
    ("its owner manages", "share", Some("share_owner")),
    ("the share's quota", "share", None),
    ("your quota", "user", None),
    ("the group's quota", "group", None),
    ("the tenant's quota", "tenant", None),
    ("the partner's quota", "partner", None),
];

/// Returns the reason of an error that arrived without one, from a server up to version 0.4.0.
pub fn reason_from_released_wording(code: ErrorCode, text: &str) -> Reason {
    match PHRASES.iter().find(|it| it.0 == code && text.contains(it.1)) {
        Some((_, _, name)) => Reason::new(name),
        None => with_parameters(code, text).unwrap_or_default(),
    }
}

fn with_parameters(code: ErrorCode, text: &str) -> Option<Reason> {
    let between = |start: &str, end: &str| Some(text.split_once(start)?.1.rsplit_once(end)?.0);
    Some(match code {
        ErrorCode::QuotaExceeded => quota(text),
        ErrorCode::AlreadyRunning => {
            let (holder, until) =
                between("is locked by ", ". Try again")?.rsplit_once(" until ")?;
            Reason::new(reason::FILE_LOCKED).with("holder", holder).with("until", until)
        }
        ErrorCode::PayloadTooLarge => {
            let (_, limit) = between("maximum file size of ", " bytes)")?.split_once('(')?;
            Reason::new(reason::FILE_TOO_LARGE).with("limit_bytes", limit.parse::<u64>().ok())
        }
        ErrorCode::Validation => {
            let (_, rule) = text.split_once(": ")?;
            let is_name = rule.starts_with("a name ") || rule.ends_with("device name on Windows");
            is_name.then(|| Reason::invalid_name(rule))?
        }
        _ => return None,
    })
}

fn quota(text: &str) -> Reason {
    let quota = QUOTAS.iter().find(|it| text.contains(it.0));
    let owner = quota.and_then(|it| it.2);
    let is_too_small = text.contains("Ask an administrator for more space");
    let figures = text.split_once(" is free").and_then(|(start, _)| start.rsplit_once(" of "));
    Reason::new(reason::QUOTA_EXCEEDED)
        .with("level", quota.map(|it| it.1))
        .with("owner", owner)
        .with("trash_helps", owner.is_none() && !is_too_small)
        .with("free_bytes", figures.and_then(|(free, _)| last_size(free)))
        .with("limit_bytes", figures.and_then(|(_, limit)| last_size(limit)))
}

/// Reads the rounded size, such as `1.5 KiB`, with which a text ends.
fn last_size(text: &str) -> Option<u64> {
    let mut words = text.rsplit(' ');
    let (unit, number) = (words.next()?, words.next()?.parse::<f64>().ok()?);
    let power = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"].iter().position(|it| *it == unit)?;
    Some((number * (1_u64 << (10 * power)) as f64) as u64)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::fake::{Fake, FakeMachine, answer, client};
    use crate::{CallError, Credentials};

    #[tokio::test]
    async fn the_wording_counts_only_without_a_reason() {
        for (status, code, detail, sent, expected) in [
            (404, "NOT_FOUND", "Reworded.", Some("unknown_route"), "unknown_route"),
            (404, "NOT_FOUND", "No endpoint matches this URL.", None, "unknown_route"),
            (404, "NOT_FOUND", "No endpoint matches this URL.", Some("future"), "future"),
            (423, "LOCKED", "Reworded.", Some("file_locked"), "file_locked"),
            (403, "PERMISSION_DENIED", "A connector imports this", None, "permissions_mirrored"),
            (403, "PERMISSION_DENIED", "No.", None, "unspecified"),
        ] {
            let error = json!({"code": code, "request_id": "r", "reason": sent});
            let body = json!({"detail": detail, "error": error}).to_string();
            let fake = Fake::answering(vec![answer(status, &body), answer(status, &body)]).await;
            let client = client(&[&fake.address], Credentials::default(), &FakeMachine::default());
            let Err(CallError::Refused(plain)) = client.job("j").await else { panic!("{body}") };
            assert_eq!(plain.body.unwrap().error.dimension, None);
            let error = client.with_error_reasons().job("j").await.unwrap_err();
            assert_eq!(error.reason().name, expected);
            assert_eq!(error.is_unknown_route(), expected == "unknown_route");
            assert_eq!(error.to_string(), detail);
        }
    }
}
