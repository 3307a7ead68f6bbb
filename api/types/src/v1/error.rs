//! Error responses. Each code determines the HTTP status, and whether the client may retry.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

use super::conflicts::Conflict;
use super::reason::Reason;

/// Whether the same request may be retried.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Retry {
    /// A retry fails in the same way until something else changes.
    No,
    /// Retry after a delay, as given by `Retry-After`, or on another node.
    Later,
    /// Retry only with an idempotency key, or if repeating the request is harmless.
    IfIdempotent,
}

/// A machine-readable error code.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum ErrorCode {
    BadRequest,
    AuthTokenInvalid,
    LinkPasswordRequired,
    PermissionDenied,
    ScopeMissing,
    AuthzUserSuspended,
    OwnerOnly,
    LinkNotAllowed,
    LegalHoldBlockedDeletion,
    RetentionBlockedDeletion,
    NotFound,
    MethodNotAllowed,
    NameConflict,
    VersionConflict,
    AlreadyExists,
    AlreadyRunning,
    Cycle,
    NotConfigured,
    Trashed,
    Expired,
    CursorExpired,
    PreconditionFailed,
    PayloadTooLarge,
    UriTooLong,
    UnsupportedMediaType,
    RangeNotSatisfiable,
    Validation,
    ChecksumMismatch,
    RateLimited,
    HeadersTooLarge,
    /// A bug in the server. No input should cause it.
    Internal,
    UpstreamFailed,
    Unavailable,
    UpstreamTimeout,
    QuotaExceeded,
    BudgetExceeded,
    /// Another user has locked the item.
    Locked,
    /// The node cannot get its encryption key.
    KeyUnavailable,
    /// A search has waited for the index as long as its `wait_ms` allows.
    IndexBehind,
}

impl ErrorCode {
    /// All codes.
    pub const ALL: [Self; 39] = [
        Self::BadRequest,
        Self::AuthTokenInvalid,
        Self::LinkPasswordRequired,
        Self::PermissionDenied,
        Self::ScopeMissing,
        Self::AuthzUserSuspended,
        Self::OwnerOnly,
        Self::LinkNotAllowed,
        Self::LegalHoldBlockedDeletion,
        Self::RetentionBlockedDeletion,
        Self::NotFound,
        Self::MethodNotAllowed,
        Self::NameConflict,
        Self::VersionConflict,
        Self::AlreadyExists,
        Self::AlreadyRunning,
        Self::Cycle,
        Self::NotConfigured,
        Self::Trashed,
        Self::Expired,
        Self::CursorExpired,
        Self::PreconditionFailed,
        Self::PayloadTooLarge,
        Self::UriTooLong,
        Self::UnsupportedMediaType,
        Self::RangeNotSatisfiable,
        Self::Validation,
        Self::ChecksumMismatch,
        Self::RateLimited,
        Self::HeadersTooLarge,
        Self::Internal,
        Self::UpstreamFailed,
        Self::Unavailable,
        Self::UpstreamTimeout,
        Self::QuotaExceeded,
        Self::BudgetExceeded,
        Self::Locked,
        Self::KeyUnavailable,
        Self::IndexBehind,
    ];

    /// The HTTP status.
    pub const fn status(self) -> u16 {
        match self {
            Self::BadRequest => 400,
            Self::AuthTokenInvalid | Self::LinkPasswordRequired => 401,
            Self::PermissionDenied
            | Self::ScopeMissing
            | Self::AuthzUserSuspended
            | Self::OwnerOnly
            | Self::LinkNotAllowed
            | Self::LegalHoldBlockedDeletion
            | Self::RetentionBlockedDeletion => 403,
            Self::NotFound => 404,
            Self::MethodNotAllowed => 405,
            Self::NameConflict
            | Self::VersionConflict
            | Self::AlreadyExists
            | Self::AlreadyRunning
            | Self::Cycle
            | Self::NotConfigured => 409,
            Self::Trashed | Self::Expired | Self::CursorExpired => 410,
            Self::PreconditionFailed => 412,
            Self::PayloadTooLarge => 413,
            Self::UriTooLong => 414,
            Self::UnsupportedMediaType => 415,
            Self::RangeNotSatisfiable => 416,
            Self::Validation | Self::ChecksumMismatch => 422,
            Self::Locked => 423,
            Self::RateLimited => 429,
            Self::HeadersTooLarge => 431,
            Self::Internal => 500,
            Self::UpstreamFailed => 502,
            Self::Unavailable | Self::KeyUnavailable | Self::IndexBehind => 503,
            Self::UpstreamTimeout => 504,
            Self::QuotaExceeded | Self::BudgetExceeded => 507,
        }
    }

    /// Whether the same request may be retried.
    pub const fn retry(self) -> Retry {
        match self {
            Self::RateLimited => Retry::Later,
            Self::Internal
            | Self::UpstreamFailed
            | Self::Unavailable
            | Self::KeyUnavailable
            | Self::UpstreamTimeout => Retry::IfIdempotent,
            Self::BadRequest
            | Self::AuthTokenInvalid
            | Self::LinkPasswordRequired
            | Self::PermissionDenied
            | Self::ScopeMissing
            | Self::AuthzUserSuspended
            | Self::OwnerOnly
            | Self::LinkNotAllowed
            | Self::LegalHoldBlockedDeletion
            | Self::RetentionBlockedDeletion
            | Self::NotFound
            | Self::MethodNotAllowed
            | Self::NameConflict
            | Self::VersionConflict
            | Self::AlreadyExists
            | Self::AlreadyRunning
            | Self::Cycle
            | Self::NotConfigured
            | Self::Trashed
            | Self::Expired
            | Self::CursorExpired
            | Self::PreconditionFailed
            | Self::PayloadTooLarge
            | Self::UriTooLong
            | Self::UnsupportedMediaType
            | Self::RangeNotSatisfiable
            | Self::Validation
            | Self::ChecksumMismatch
            | Self::HeadersTooLarge
            | Self::QuotaExceeded
            | Self::BudgetExceeded
            | Self::Locked
            | Self::IndexBehind => Retry::No,
        }
    }
}

/// One segment of the path to a field: a field name or an array index.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(untagged)]
pub enum Loc {
    Field(String),
    Index(u64),
}

/// A validation error in one field.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FieldError {
    /// `body`, `query`, `path` or `header`, followed by the path to the field.
    pub loc: Vec<Loc>,
    pub msg: String,
    #[serde(rename = "type")]
    pub kind: String,
}

/// A message for people or, for status 422, a list of field errors. The wording may change; branch
/// on `error.code`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(untagged)]
pub enum Detail {
    Sentence(String),
    Fields(Vec<FieldError>),
}

/// The level at which a quota or budget would be exceeded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Level {
    Share,
    User,
    Group,
    Tenant,
    Partner,
}

/// The error code, and the details that some codes carry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ErrorInfo {
    pub code: ErrorCode,
    pub request_id: String,
    /// The cause, such as `file_locked`. For an unknown one, use `code`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub reason: String,
    /// The values that belong to `reason`. Any of them may be absent.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub params: BTreeMap<String, Value>,
    /// For `VERSION_CONFLICT`: the conflict that was recorded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub conflict: Option<Box<Conflict>>,
    /// For an incomplete upload: the indexes of the missing chunks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missing: Option<Vec<u64>>,
    /// For `CURSOR_EXPIRED`: whether the change history was replaced, as after a restore from
    /// backup. If true, a client must merge and must not treat a missing item as deleted. Omitted
    /// if unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub history_replaced: Option<bool>,
    /// For `QUOTA_EXCEEDED` and `BUDGET_EXCEEDED`: the level whose limit was reached.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub level: Option<Level>,
    /// For `RATE_LIMITED`: what the limit counts. For `BUDGET_EXCEEDED`: the kind of budget.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dimension: Option<String>,
    /// For `RATE_LIMITED`: the number allowed per window. For `INDEX_BEHIND`: the `wait_ms`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub window_seconds: Option<u64>,
    /// Seconds to wait before retrying. Same value as the `Retry-After` header.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retry_after: Option<u64>,
    /// For `NOT_FOUND` from a thumbnail or preview: the program that the server needs for it and
    /// lacks. One of `heif-convert`, `ffmpeg` and `libreoffice`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missing_tool: Option<String>,
}

impl ErrorInfo {
    /// Creates the information for a code without details.
    pub fn new(code: ErrorCode, request_id: String) -> Self {
        Self {
            code,
            request_id,
            reason: String::new(),
            params: BTreeMap::new(),
            conflict: None,
            missing: None,
            history_replaced: None,
            level: None,
            dimension: None,
            limit: None,
            window_seconds: None,
            retry_after: None,
            missing_tool: None,
        }
    }
}

/// The body of every error response.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ErrorBody {
    pub detail: Detail,
    pub error: ErrorInfo,
}

impl ErrorBody {
    /// Returns the error message as one line.
    pub fn sentence(&self) -> String {
        match &self.detail {
            Detail::Sentence(sentence) => sentence.clone(),
            Detail::Fields(fields) => {
                let messages: Vec<String> = fields.iter().map(FieldError::sentence).collect();
                messages.join("; ")
            }
        }
    }
}

impl FieldError {
    fn sentence(&self) -> String {
        let way: Vec<String> = self
            .loc
            .iter()
            .skip(1)
            .map(|part| match part {
                Loc::Field(name) => name.clone(),
                Loc::Index(index) => index.to_string(),
            })
            .collect();
        if way.is_empty() { self.msg.clone() } else { format!("{}: {}", way.join("."), self.msg) }
    }
}

/// The error of one entry in a batch. Other entries may have succeeded.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ItemError {
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub code: ErrorCode,
    pub detail: String,
    /// The cause, such as `file_locked`. For an unknown one, use `code`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub reason: String,
    /// The values that belong to `reason`. Any of them may be absent.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub params: BTreeMap<String, Value>,
}

impl ItemError {
    pub fn new(code: ErrorCode, detail: String, reason: Reason) -> Self {
        Self { code, detail, reason: reason.name, params: reason.params }
    }
}

#[cfg(test)]
mod tests {
    use super::{Detail, ErrorBody, ErrorCode, ErrorInfo, FieldError, Loc, Retry};

    #[test]
    fn the_list_is_complete_and_each_is_written_as_the_contract_says() {
        let mut names: Vec<String> = ErrorCode::ALL
            .iter()
            .map(|code| serde_json::to_string(code).expect("writable"))
            .map(|json| json.trim_matches('"').to_owned())
            .collect();
        let written = names.join(" ");
        expect_test::expect![[r#"
            BAD_REQUEST AUTH_TOKEN_INVALID LINK_PASSWORD_REQUIRED PERMISSION_DENIED SCOPE_MISSING
            AUTHZ_USER_SUSPENDED OWNER_ONLY LINK_NOT_ALLOWED LEGAL_HOLD_BLOCKED_DELETION
            RETENTION_BLOCKED_DELETION NOT_FOUND METHOD_NOT_ALLOWED NAME_CONFLICT VERSION_CONFLICT
            ALREADY_EXISTS ALREADY_RUNNING CYCLE NOT_CONFIGURED TRASHED EXPIRED CURSOR_EXPIRED
            PRECONDITION_FAILED PAYLOAD_TOO_LARGE URI_TOO_LONG UNSUPPORTED_MEDIA_TYPE
            RANGE_NOT_SATISFIABLE VALIDATION CHECKSUM_MISMATCH RATE_LIMITED HEADERS_TOO_LARGE
            INTERNAL UPSTREAM_FAILED UNAVAILABLE UPSTREAM_TIMEOUT QUOTA_EXCEEDED BUDGET_EXCEEDED
            LOCKED KEY_UNAVAILABLE INDEX_BEHIND
        "#]]
        .assert_eq(&wrapped(&written));
        names.sort();
        names.dedup();
        assert_eq!(names.len(), ErrorCode::ALL.len());
        let last = ErrorCode::ALL.last().copied().map(|code| code as usize);
        assert_eq!(last, Some(ErrorCode::ALL.len() - 1), "ALL lists them in order of declaration");
    }

    fn wrapped(words: &str) -> String {
        let mut lines = vec![String::new()];
        for word in words.split(' ') {
            if lines.last().is_some_and(|line| line.len() + word.len() > 87) {
                lines.push(String::new());
            }
            let line = lines.last_mut().expect("never empty");
            if !line.is_empty() {
                line.push(' ');
            }
            line.push_str(word);
        }
        lines.join("\n") + "\n"
    }

    #[test]
    fn what_may_have_happened_is_retried_only_when_that_is_harmless() {
        for code in ErrorCode::ALL {
            let refused =
                code.status() < 500 || code.status() == 507 || code == ErrorCode::IndexBehind;
            assert_eq!(code.retry() == Retry::IfIdempotent, !refused, "{code:?}");
        }
        assert_eq!(ErrorCode::RateLimited.retry(), Retry::Later);
    }

    #[test]
    fn a_refusal_reads_as_a_sentence_either_way() {
        let sentence = ErrorBody {
            detail: Detail::Sentence("There is no such file.".to_owned()),
            error: ErrorInfo::new(ErrorCode::NotFound, "r1".to_owned()),
        };
        assert_eq!(sentence.sentence(), "There is no such file.");
        let json = serde_json::to_string(&sentence).expect("writable");
        let golden =
            r#"{"detail":"There is no such file.","error":{"code":"NOT_FOUND","request_id":"r1"}}"#;
        assert_eq!(json, golden);

        let json = r#"{"detail":[{"loc":["body","changes",3,"name"],"msg":"a name cannot be empty",
            "type":"value_error"}],"error":{"code":"VALIDATION","request_id":"r2"}}"#;
        let fields: ErrorBody = serde_json::from_str(json).expect("as the contract says");
        assert_eq!(fields.sentence(), "changes.3.name: a name cannot be empty");
        let whole = FieldError {
            loc: vec![Loc::Field("body".to_owned())],
            msg: "an object is expected".to_owned(),
            kind: "type_error".to_owned(),
        };
        assert_eq!(whole.sentence(), "an object is expected");
    }

    #[test]
    fn an_unknown_code_is_not_taken_for_a_known_one() {
        assert!(serde_json::from_str::<ErrorCode>(r#""TEAPOT""#).is_err());
    }
}
