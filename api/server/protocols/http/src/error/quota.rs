//! The errors of storage quotas.

use api_ops::Shortfall;
use api_ops::meta::outcome::{QuotaLevel, QuotaUsage};
use api_types::v1::error::ErrorCode;
use api_types::v1::reason::{self, Reason};

use super::{ApiError, level, size};

/// Ends the message if another user has to make room.
pub(super) const ASK_QUOTA_OWNER: &str =
    "Ask them to free space, or an administrator to raise the quota.";

pub(super) fn exceeded(at: QuotaLevel, filled: Option<QuotaUsage>) -> ApiError {
    quota_error(at, filled, None, filled.is_none_or(|it| it.used_bytes > 0))
}

/// The error for an upload that would fit without the user's other open uploads.
pub(super) fn reserved(
    at: QuotaLevel,
    filled: Option<QuotaUsage>,
    uploads: u32,
    bytes: u64,
) -> ApiError {
    let reason = (*exceeded(at, filled).reason).clone();
    let sentence = format!(
        "This exceeds the quota, because your open uploads reserve {}. Wait for them to finish, or \
         cancel them on your account page. A program lists them with GET /users/me/uploads.",
        size(bytes)
    );
    let mut error = ApiError::new(ErrorCode::QuotaExceeded, sentence);
    error.more.level = Some(level(at));
    error.because(reason.with("open_uploads", uploads).with("reserved_bytes", bytes))
}

pub(super) fn does_not_fit(shortfall: Shortfall) -> ApiError {
    let bound = if shortfall.is_partial { "at least " } else { "" };
    let needed = format!("{bound}{} is needed", size(shortfall.needed_bytes));
    let error = quota_error(shortfall.level, shortfall.filled, Some(needed), shortfall.trash_helps);
    let reason = (*error.reason).clone().with("needed_bytes", shortfall.needed_bytes);
    error.because(reason.with("needs_more", shortfall.is_partial))
}

fn quota_error(
    at: QuotaLevel,
    filled: Option<QuotaUsage>,
    needed: Option<String>,
    trash_helps: bool,
) -> ApiError {
    let (quota, owner) = match at {
        QuotaLevel::Sponsor => ("the quota of your sponsor, who invited you", Some("sponsor")),
        QuotaLevel::User if filled.is_none() => {
            ("the quota that applies to the file's owner", Some("file_owner"))
        }
        QuotaLevel::Share if filled.is_none() => {
            ("the share's quota, which its owner manages", Some("share_owner"))
        }
        QuotaLevel::Share => ("the share's quota", None),
        QuotaLevel::User => ("your quota", None),
        QuotaLevel::Group => ("the group's quota", None),
        QuotaLevel::Tenant => ("the organization's quota", None),
        QuotaLevel::Partner => ("the partner's quota", None),
    };
    let free = filled.map(|QuotaUsage { used_bytes, limit_bytes }| {
        format!("{} of {} is free", size(limit_bytes.saturating_sub(used_bytes)), size(limit_bytes))
    });
    let figures = needed.into_iter().chain(free).collect::<Vec<_>>().join(", and ");
    let detail = if figures.is_empty() { quota.to_owned() } else { format!("{quota}: {figures}") };
    let sentence = if owner.is_some() {
        format!("This exceeds {detail}. {ASK_QUOTA_OWNER}")
    } else if trash_helps {
        format!(
            "This exceeds {detail}. The trash and old versions count too: empty the trash, or ask \
             an administrator for more space."
        )
    } else {
        format!("This exceeds {detail}. Ask an administrator for more space.")
    };
    let mut error = ApiError::new(ErrorCode::QuotaExceeded, sentence);
    error.more.level = Some(level(at));
    let reason = Reason::new(reason::QUOTA_EXCEEDED)
        .with("level", serde_json::json!(level(at)))
        .with("owner", owner)
        .with("trash_helps", trash_helps && owner.is_none())
        .with("free_bytes", filled.map(|it| it.limit_bytes.saturating_sub(it.used_bytes)))
        .with("limit_bytes", filled.map(|it| it.limit_bytes));
    error.because(reason)
}
