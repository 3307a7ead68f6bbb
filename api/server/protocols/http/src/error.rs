//! Error responses.
//!
//! A handler fails with an [`ApiError`]. Its response carries the error to the outermost layer,
//! which knows the request id and writes the body. The router's own errors (unknown path, method
//! not allowed) get their body there too, so every error has the same shape.
//!
//! A message names the thing, the cause and the next step. Clients branch on the code and the
//! reason, never on the message.

mod guest;
mod limits;
pub mod link;
mod quota;
mod reasons;
mod withheld;

use api_ops::OpError;
use api_ops::meta::Refusal;
use api_ops::meta::outcome::{Expired, QuotaLevel, ResourceKind};
use api_ops::meta::table::compliance::ComplianceRefusal;
use api_ops::meta::table::conflict::Conflict;
use api_ops::meta::table::deletion::DeletionRefusal;
use api_types::v1::error::{
    Detail, ErrorBody, ErrorCode, ErrorInfo, FieldError, ItemError, Level, Loc,
};
use api_types::v1::reason::{self, Reason};
use axum::response::{IntoResponse, Response};
use http::{HeaderValue, StatusCode, header};
use node_base::{ConflictId, TenantId, Timestamp};

use crate::present;

/// An error response that does not have its request id yet.
#[derive(Debug, Clone)]
pub struct ApiError {
    pub code: ErrorCode,
    pub detail: Detail,
    pub reason: Box<Reason>,
    /// Additional fields that some codes have.
    pub more: Box<ErrorInfo>,
    /// Converted to JSON once the caller's tenant is known.
    pub conflict: Option<(ConflictId, Box<Conflict>)>,
    /// The content's length, for the `Content-Range` of a 416.
    pub size: Option<u64>,
    /// The rate limit that refused the request.
    pub rate: Option<Box<api_ops::limits::RateStatus>>,
}

impl ApiError {
    pub fn new(code: ErrorCode, sentence: impl Into<String>) -> Self {
        let more = Box::new(ErrorInfo::new(code, String::new()));
        Self {
            code,
            detail: Detail::Sentence(sentence.into()),
            reason: Box::default(),
            more,
            conflict: None,
            size: None,
            rate: None,
        }
    }

    /// A validation error. `location` is `body`, `query`, `path` or `header`.
    pub fn invalid(location: &str, field: &[&str], message: impl Into<String>) -> Self {
        let path = std::iter::once(&location).chain(field);
        let loc = path.map(|part| Loc::Field((*part).to_owned())).collect();
        Self::invalid_at(loc, message)
    }

    /// Like [`Self::invalid`], for a field path that may contain array indexes.
    pub fn invalid_at(loc: Vec<Loc>, message: impl Into<String>) -> Self {
        let field = FieldError { loc, msg: message.into(), kind: "value_error".to_owned() };
        Self { detail: Detail::Fields(vec![field]), ..Self::new(ErrorCode::Validation, "") }
    }

    #[must_use]
    pub fn because(self, reason: Reason) -> Self {
        Self { reason: Box::new(reason), ..self }
    }

    /// Converts it to the error of one item of a batch, or of a job.
    pub fn into_item(self) -> ItemError {
        // The manual documents these codes for items, and clients of 1.0.0 cannot parse the others.
        let code = match self.code {
            ErrorCode::Locked => ErrorCode::AlreadyRunning,
            ErrorCode::KeyUnavailable => ErrorCode::Unavailable,
            code => code,
        };
        let body = self.body("", None);
        let detail = body.sentence();
        ItemError { code, detail, reason: body.error.reason, params: body.error.params }
    }

    pub fn status(&self) -> StatusCode {
        StatusCode::from_u16(self.code.status()).expect("codes have real statuses")
    }

    pub fn to_json(&self, request_id: &str, tenant: Option<TenantId>) -> Vec<u8> {
        serde_json::to_vec(&self.clone().body(request_id, tenant)).expect("errors are plain data")
    }

    /// `retry_after` is in seconds.
    fn unavailable(sentence: &str, retry_after: u64) -> Self {
        let mut error = Self::new(ErrorCode::Unavailable, sentence);
        error.more.retry_after = Some(retry_after);
        error
    }

    pub fn range_not_satisfiable(size: u64, sentence: impl Into<String>) -> Self {
        Self { size: Some(size), ..Self::new(ErrorCode::RangeNotSatisfiable, sentence) }
    }

    /// The error for something that does not exist or that the caller may not see.
    pub fn not_found(noun: ResourceKind) -> Self {
        let name = noun_name(noun);
        let message = match noun {
            ResourceKind::Share
            | ResourceKind::Folder
            | ResourceKind::File
            | ResourceKind::Conflict => {
                format!("The {name} does not exist, or you do not have access to it.")
            }
            ResourceKind::Member => "The user or group is not a member.".to_owned(),
            ResourceKind::Device => "The device is not registered. Register it first.".to_owned(),
            ResourceKind::Quota => "No quota is set for this target.".to_owned(),
            _ => format!("The {name} does not exist."),
        };
        let reason = Reason::new(reason::NOT_FOUND).with("resource", reasons::resource(noun));
        Self::new(ErrorCode::NotFound, message).because(reason)
    }

    /// Replaces the message if the error has this code. For a handler that knows more about the
    /// request than the rejected command does, such as the name that already exists. The reason
    /// loses its parameters, because the new message may be meant to hide them.
    #[must_use]
    pub fn reword(mut self, code: ErrorCode, message: impl Into<String>) -> Self {
        if self.code == code {
            self.reason.params.clear();
            match &mut self.detail {
                Detail::Sentence(sentence) => *sentence = message.into(),
                Detail::Fields(fields) => {
                    let message = message.into();
                    fields.iter_mut().for_each(|field| field.msg.clone_from(&message));
                }
            }
        }
        self
    }

    /// Converts the error of an operation, with this message if something already exists.
    pub fn if_exists(message: impl Into<String>) -> impl FnOnce(OpError) -> Self {
        let message = message.into();
        move |error| Self::from(error).reword(ErrorCode::AlreadyExists, message)
    }

    pub fn body(self, request_id: &str, tenant: Option<TenantId>) -> ErrorBody {
        let Reason { name: reason, params } = *self.reason;
        let mut error =
            ErrorInfo { request_id: request_id.to_owned(), reason, params, ..*self.more };
        if let (Some((id, row)), Some(tenant)) = (&self.conflict, tenant) {
            error.conflict = Some(Box::new(present::conflict(tenant, *id, row)));
        }
        ErrorBody { detail: self.detail, error }
    }
}

impl IntoResponse for ApiError {
    fn into_response(mut self) -> Response {
        let status = self.status();
        if status == StatusCode::SERVICE_UNAVAILABLE {
            self.more.retry_after.get_or_insert(1);
        }
        let mut response = status.into_response();
        if let Some(seconds) = self.more.retry_after {
            response.headers_mut().insert(header::RETRY_AFTER, HeaderValue::from(seconds));
        }
        if let Some(size) = self.size
            && let Ok(value) = HeaderValue::try_from(format!("bytes */{size}"))
        {
            response.headers_mut().insert(header::CONTENT_RANGE, value);
        }
        if self.code == ErrorCode::AuthTokenInvalid {
            let bearer = HeaderValue::from_static("Bearer");
            response.headers_mut().insert(header::WWW_AUTHENTICATE, bearer);
        }
        response.extensions_mut().insert(self);
        response
    }
}

pub const fn noun_name(noun: ResourceKind) -> &'static str {
    match noun {
        ResourceKind::Partner => "partner",
        ResourceKind::Tenant => "tenant",
        ResourceKind::User => "user",
        ResourceKind::Group => "group",
        ResourceKind::Share => "share",
        ResourceKind::Member => "member",
        ResourceKind::Invitation => "invitation",
        ResourceKind::Folder => "folder",
        ResourceKind::File => "file",
        ResourceKind::Version => "version",
        ResourceKind::Upload => "upload session",
        ResourceKind::Device => "device",
        ResourceKind::Conflict => "conflict",
        ResourceKind::Connector => "connector",
        ResourceKind::Entry => "permission entry",
        ResourceKind::Quota => "quota",
        ResourceKind::Budget => "budget",
        ResourceKind::Webhook => "webhook",
        ResourceKind::ContentRule => "content rule",
        ResourceKind::Provider => "embedding provider",
        ResourceKind::VectorPolicy => "embedding policy",
        ResourceKind::LegalHold => "legal hold",
        ResourceKind::HoldItem => "item of the legal hold",
        ResourceKind::RetentionPolicy => "retention policy",
        ResourceKind::Export => "export",
        ResourceKind::JoinToken => "join token",
        ResourceKind::Guest => "guest",
        ResourceKind::Comment => "comment",
        ResourceKind::AccessRequest => "access request",
        ResourceKind::Grant => "grant",
        ResourceKind::Node => "node",
        ResourceKind::Path => "file or folder",
        ResourceKind::FeedConsumer => "feed consumer",
        ResourceKind::ServiceAccount => "service account",
        ResourceKind::Credential => "API key or app password",
        ResourceKind::Job => "job",
        ResourceKind::Link => "link",
        ResourceKind::Lock => "lock",
    }
}

pub const fn level(level: QuotaLevel) -> Level {
    match level {
        QuotaLevel::Share => Level::Share,
        QuotaLevel::User | QuotaLevel::Sponsor => Level::User,
        QuotaLevel::Group => Level::Group,
        QuotaLevel::Tenant => Level::Tenant,
        QuotaLevel::Partner => Level::Partner,
    }
}

impl From<OpError> for ApiError {
    fn from(error: OpError) -> Self {
        let reason = reasons::of_outage(&error);
        let error = match error {
            OpError::Refused(refusal) => return refusal.into(),
            OpError::Withheld(withheld) => return withheld.into(),
            OpError::DoesNotFit(shortfall) => return quota::does_not_fit(shortfall),
            OpError::Unavailable { retry_after, is_paused } => {
                Self::unavailable(reasons::describe_outage(is_paused), retry_after.as_secs().max(1))
            }
            OpError::Unknown => Self::new(
                ErrorCode::Unavailable,
                "The cluster did not confirm the change, which may or may not have been applied. \
                 Retry with the same Idempotency-Key.",
            ),
            OpError::DrivesFull => Self::unavailable(
                "The server's drives are full, so nothing was stored. Ask your administrator to \
                 add space.",
                60,
            ),
            OpError::Unreadable(_) if error.is_content_lost() => Self::unavailable(
                "The file's content is lost on the server. Ask your administrator to repair it, \
                 or upload the same content again.",
                1,
            ),
            // Only warnings: a node that is down causes both, and drives report lasting faults.
            OpError::Unstored(source) => {
                tracing::warn!(error = &*source, "cannot write file content to enough drives");
                Self::unavailable(
                    "The content cannot be stored because too few drives are available. Retry \
                     shortly.",
                    1,
                )
            }
            OpError::Unreadable(source) => {
                tracing::warn!(error = &*source, "cannot read file content from the drives");
                Self::unavailable(
                    "The content cannot be read because too few intact shards are available. \
                     Retry shortly.",
                    1,
                )
            }
            OpError::KeyUnavailable(reason) => {
                tracing::debug!(reason, "the encryption key is unavailable");
                let sentence = "The server cannot get its encryption key, so it cannot read or \
                                store file content. Retry later, or ask your administrator.";
                let mut error = Self::new(ErrorCode::KeyUnavailable, sentence);
                error.more.retry_after = Some(5);
                error
            }
            OpError::TooLarge { max } => {
                let sentence = format!(
                    "The change exceeds the limit of {max} bytes of metadata. Split it into \
                     smaller requests."
                );
                Self::new(ErrorCode::PayloadTooLarge, sentence)
            }
            OpError::JobFailed(message) => {
                Self::unavailable(&format!("The job failed and changed nothing: {message}."), 10)
            }
            OpError::RateLimited(status) => limits::rate_limited(status),
            OpError::JobCancelled => {
                Self::new(ErrorCode::Expired, "The job was cancelled and changed nothing.")
            }
            OpError::Failed(source) => {
                tracing::error!(error = &*source, "this node has failed");
                Self::new(ErrorCode::Unavailable, "This node has failed. Retry on another node.")
            }
        };
        error.because(reason)
    }
}

impl From<Refusal> for ApiError {
    #[allow(clippy::too_many_lines, reason = "one arm for each refusal")]
    fn from(refusal: Refusal) -> Self {
        let reason = reasons::of_refusal(&refusal);
        let error = match refusal {
            Refusal::NotFound(noun) => return Self::not_found(noun),
            Refusal::Invalid { field, reason } => {
                let path: Vec<&str> = field.iter().map(String::as_str).collect();
                Self::invalid("body", &path, reason.to_string())
            }
            Refusal::QuotaExceeded { level: at, filled } => {
                return quota::exceeded(at, filled);
            }
            Refusal::QuotaReserved { level: at, filled, uploads, bytes } => {
                return quota::reserved(at, filled, uploads, bytes);
            }
            Refusal::BudgetExceeded { level, kind, resets_at } => {
                limits::budget_exceeded(level, kind, resets_at)
            }
            Refusal::ChunksMissing { indexes } => {
                let mut error = Self::invalid(
                    "body",
                    &[],
                    "the upload is incomplete; upload the chunks in error.missing first",
                );
                error.more.missing = Some(indexes);
                error
            }
            Refusal::VersionConflict { conflict, row } => {
                let sentence = "The file was changed on the server after your base version. \
                    Resolve the conflict, or start from the current version.";
                let mut error = Self::new(ErrorCode::VersionConflict, sentence);
                error.conflict = Some((conflict, row));
                error
            }
            Refusal::ScopeMissing(scope) => {
                let sentence = format!(
                    "This requires the scope {}, which your access token does not have. Sign in \
                     with an account and token that have it.",
                    scope.name()
                );
                Self::new(ErrorCode::ScopeMissing, sentence)
            }
            Refusal::FileTooLarge { limit } => {
                let sentence = format!(
                    "The file exceeds the maximum file size of {} ({limit} bytes). An \
                     administrator can raise the limit.",
                    size(limit)
                );
                Self::new(ErrorCode::PayloadTooLarge, sentence)
            }
            Refusal::ChecksumMismatch => {
                let message = "the content does not match the declared SHA-256; upload it again";
                let mut error = Self::invalid("body", &[], message);
                (error.code, error.more.code) =
                    (ErrorCode::ChecksumMismatch, ErrorCode::ChecksumMismatch);
                error
            }
            Refusal::LevelTooLow { .. } => {
                let sentence =
                    "This feature is unavailable until all nodes of the cluster are upgraded.";
                Self::new(ErrorCode::Unavailable, sentence)
            }
            Refusal::Link(refusal) => return link::refusal_error(refusal),
            Refusal::FileLocked { holder, until } => {
                let sentence = format!(
                    "The item, or a folder above or an item below it, is locked by {} until \
                     {until}. Try again later, or ask a manager of the share to break the lock.",
                    holder.as_deref().unwrap_or("another user")
                );
                Self::new(ErrorCode::Locked, sentence)
            }
            Refusal::EditorLockMismatch { .. } => Self::new(
                ErrorCode::Locked,
                "The file is not locked by this editor session. Open it again.",
            ),
            Refusal::Compliance(refusal) => compliance(refusal),
            Refusal::Deletion(refusal) => deletion(&refusal),
            Refusal::KeyReused => {
                let message = "was already used for a different request; use a new key";
                Self::invalid("header", &["Idempotency-Key"], message)
            }
            Refusal::Expired(what @ Expired::Cursor { history_replaced }) => {
                let mut error = Self::new(ErrorCode::CursorExpired, expired(what));
                error.more.history_replaced = Some(history_replaced);
                error
            }
            plain => {
                let (code, sentence) = code_and_message(&plain);
                Self::new(code, sentence)
            }
        };
        error.because(reason)
    }
}

/// Returns the code and message of the refusals that have no parameters.
#[allow(clippy::too_many_lines, reason = "one arm for each refusal")]
const fn code_and_message(refusal: &Refusal) -> (ErrorCode, &'static str) {
    use ErrorCode as Code;
    match refusal {
        Refusal::PermissionDenied => (
            Code::PermissionDenied,
            "You do not have permission to do this. Your role may not allow it, or the item may be \
             restricted. Ask the owner for access.",
        ),
        Refusal::RoleMissing => (
            Code::PermissionDenied,
            "This requires an administrator role that you do not have. Ask an administrator.",
        ),
        Refusal::WrongCaller | Refusal::IncompatibleVersion(_) => {
            (Code::PermissionDenied, "Only cluster nodes can perform this operation.")
        }
        Refusal::Suspended => {
            (Code::AuthzUserSuspended, "Your account is suspended. Contact your administrator.")
        }
        // With any other 403, a sync client would conclude that it has lost access to its files.
        Refusal::SourceInactive => (
            Code::AuthzUserSuspended,
            "This access is paused because the person who set it up is no longer \
             active. Ask an administrator to adopt it.",
        ),
        Refusal::CredentialEnded => (
            Code::AuthTokenInvalid,
            "The API key or app password is unknown, revoked or expired. Create a new one.",
        ),
        Refusal::SignedOut => {
            (Code::AuthTokenInvalid, "This device was signed out. Sign in again.")
        }
        Refusal::IdentityOffboarded => (
            Code::PermissionDenied,
            "Your former account was off-boarded. Ask an administrator to link your identity to a \
             new account.",
        ),
        Refusal::TokenPredatesDeletion => (
            Code::AuthTokenInvalid,
            "The user of this access token was deleted. If you have a new account, sign out at \
             your identity provider and sign in again.",
        ),
        Refusal::PasswordChanged => {
            (Code::AuthTokenInvalid, "Your password has changed or was removed. Sign in again.")
        }
        Refusal::CredentialExpires => (
            Code::PermissionDenied,
            "This grants access that would outlast your key or delegated token. Sign in as an \
             administrator, or use a key without an expiry.",
        ),
        Refusal::PermissionsMirrored => (
            Code::PermissionDenied,
            "A connector imports this item's permissions and would undo the change. Change them \
             on the file server or in SharePoint.",
        ),
        Refusal::RestrictionAboveMirror => (
            Code::PermissionDenied,
            "A connector imports the permissions of items below this, so the restriction would not \
             reach them. Remove the member or lower their role, change the permissions on the file \
             server or in SharePoint, or restrict the other folders one by one.",
        ),
        Refusal::MoveChangesMirroredPermissions => (
            Code::PermissionDenied,
            "The destination has other permissions, and a connector would restore the item's old \
             ones from the file server or SharePoint. Copy the item, and delete the original once \
             the copy has synced.",
        ),
        Refusal::DeletionMirrored => (
            Code::PermissionDenied,
            "The permissions from the file server do not let you delete or move this here. Do it \
             on the file server, or ask its administrator.",
        ),
        Refusal::MoveOutOfShare => (
            Code::PermissionDenied,
            "This item was shared with you, and moving it to another share would take it from its \
             owner. Copy it instead.",
        ),
        Refusal::TokenLimited => (
            Code::PermissionDenied,
            "This token is limited and does not allow this. GET /api/v1/users/me shows its limit.",
        ),
        Refusal::TokenRoot => (
            Code::PermissionDenied,
            "This token is limited to this item, and cannot move, rename or delete it.",
        ),
        Refusal::Guest(refusal) => guest::sentence(*refusal),
        Refusal::SignInRequired => (
            Code::PermissionDenied,
            "An API key or app password cannot be used for this. Sign in as a user instead.",
        ),
        Refusal::Throttled { .. } => {
            (Code::RateLimited, "Too many failed attempts. Try again later.")
        }
        Refusal::OwnerOnly => (Code::OwnerOnly, "Only the owner or an administrator can do this."),
        Refusal::NameConflict { .. } => {
            (Code::NameConflict, "This name already exists here. Choose another name.")
        }
        Refusal::AlreadyExists => (Code::AlreadyExists, "The resource already exists."),
        Refusal::Cycle => (
            Code::Cycle,
            "A folder cannot be moved or copied into itself or one of its subfolders.",
        ),
        Refusal::Trashed => {
            (Code::Trashed, "The item, or its folder or share, is in the trash. Restore it first.")
        }
        Refusal::Locked => (
            Code::AlreadyRunning,
            "The item is read-only while a job copies, moves or deletes it or a folder above it. \
             Retry when the job has finished.",
        ),
        Refusal::TooManyJobs => (
            Code::RateLimited,
            "Too many large copies, moves or deletions are running. Retry when one has finished.",
        ),
        Refusal::LeaseLost => (Code::Unavailable, "Another node has taken over the job. Retry."),
        Refusal::Expired(what) => (Code::Expired, expired(*what)),
        Refusal::PreconditionFailed => (
            Code::PreconditionFailed,
            "The resource has changed and no longer matches If-Match. Fetch it again and retry.",
        ),
        Refusal::Withdrawn { .. } => (
            Code::Unavailable,
            "Another attempt with this Idempotency-Key was rejected in the meantime. Send the \
             request again.",
        ),
        Refusal::ChunksGone { .. } | Refusal::WriterClosed => (
            Code::Unavailable,
            "The upload was interrupted on the server. Upload the content again.",
        ),
        Refusal::NotFound(_)
        | Refusal::Invalid { .. }
        | Refusal::QuotaExceeded { .. }
        | Refusal::QuotaReserved { .. }
        | Refusal::BudgetExceeded { .. }
        | Refusal::ChunksMissing { .. }
        | Refusal::Compliance(_)
        | Refusal::Deletion(_)
        | Refusal::VersionConflict { .. }
        | Refusal::ScopeMissing(_)
        | Refusal::FileTooLarge { .. }
        | Refusal::FileLocked { .. }
        | Refusal::EditorLockMismatch { .. }
        | Refusal::ChecksumMismatch
        | Refusal::Link(_)
        | Refusal::LevelTooLow { .. }
        | Refusal::KeyReused => (Code::Internal, "Internal server error: unexpected rejection."),
    }
}

const fn expired(what: Expired) -> &'static str {
    match what {
        Expired::Upload => "The upload session has expired or ended. Start a new one.",
        Expired::Invitation => "The invitation has expired. Ask the sender to renew it.",
        Expired::Grant => "The sign-in has expired. Sign in again.",
        Expired::Cursor { .. } => {
            "The cursor has expired. Fetch a new snapshot and continue from its cursor."
        }
    }
}

fn deletion(refusal: &DeletionRefusal) -> ApiError {
    let code = match refusal {
        DeletionRefusal::LegalHold => ErrorCode::LegalHoldBlockedDeletion,
        DeletionRefusal::Retention { .. } => ErrorCode::RetentionBlockedDeletion,
        DeletionRefusal::OwnTenant | DeletionRefusal::LastAdministrator => {
            ErrorCode::PermissionDenied
        }
        DeletionRefusal::Scheduled | DeletionRefusal::Purging => ErrorCode::AlreadyRunning,
    };
    ApiError::new(code, refusal.to_string())
}

fn compliance(refusal: ComplianceRefusal) -> ApiError {
    match refusal {
        ComplianceRefusal::LegalHold => ApiError::new(
            ErrorCode::LegalHoldBlockedDeletion,
            "This content is under a legal hold and cannot be permanently deleted. It can stay in \
             the trash until an administrator releases the hold.",
        ),
        ComplianceRefusal::Retention { until } => ApiError::new(
            ErrorCode::RetentionBlockedDeletion,
            format!(
                "A retention policy keeps this content until {}. It can be moved to the trash, but \
                 not permanently deleted before then.",
                written_time(until)
            ),
        ),
        ComplianceRefusal::RestoreRunning => ApiError::new(
            ErrorCode::AlreadyRunning,
            "Another restore is running in this share. Wait for it to finish, or cancel its job.",
        ),
    }
}

/// Formats a time for a message that the web app shows as it is.
fn written_time(at: Timestamp) -> String {
    let written = api_language::Language::English.date_and_time(at.millis());
    written.map_or_else(|| at.to_string(), |(date, time)| format!("{date} at {time} (UTC)"))
}

/// Formats a number of bytes in binary units.
fn size(bytes: u64) -> String {
    bytesize::ByteSize(bytes).display().iec().to_string()
}

#[cfg(test)]
mod tests {
    use api_ops::meta::Refusal;
    use api_ops::meta::outcome::{Expired, QuotaLevel, QuotaUsage};
    use api_ops::meta::table::budget::BudgetKind;
    use api_types::v1::error::ErrorCode;
    use node_base::Timestamp;

    use super::ApiError;
    use super::quota::ASK_QUOTA_OWNER;

    #[test]
    fn an_exceeded_quota_reports_the_free_space_and_the_trash() {
        let filled = Some(QuotaUsage { used_bytes: 1_800_000, limit_bytes: 3_000_000 });
        let refusal = Refusal::QuotaExceeded { level: QuotaLevel::Share, filled };
        assert_eq!(
            ApiError::from(refusal).body("r", None).sentence(),
            "This exceeds the share's quota: 1.1 MiB of 2.9 MiB is free. The trash and old \
             versions count too: empty the trash, or ask an administrator for more space."
        );
    }

    #[test]
    fn the_quota_of_another_user_is_named_as_theirs() {
        for (level, owner) in [
            (QuotaLevel::Sponsor, "your sponsor"),
            (QuotaLevel::User, "the file's owner"),
            (QuotaLevel::Share, "its owner"),
        ] {
            let body =
                ApiError::from(Refusal::QuotaExceeded { level, filled: None }).body("r", None);
            let text = body.sentence();
            assert!(text.contains(owner) && text.ends_with(ASK_QUOTA_OWNER), "{text}");
            assert!(!text.contains("trash"), "{text}");
        }
    }

    #[test]
    fn a_member_meets_no_term_of_administration() {
        let filled = Some(QuotaUsage { used_bytes: 1, limit_bytes: 1 });
        let (level, resets_at) = (QuotaLevel::Tenant, Timestamp::from_millis(0));
        let budget = Refusal::BudgetExceeded { level, kind: BudgetKind::EgressBytes, resets_at };
        let text = |refusal: Refusal| ApiError::from(refusal).body("r", None).sentence();
        assert!(text(budget.clone()).contains("resets on 1 January 1970 at 00:00 (UTC)."));
        let quota = Refusal::QuotaExceeded { level, filled };
        for text in [Refusal::PermissionDenied, Refusal::OwnerOnly, quota, budget].map(text) {
            let terms = ["ACL", "inherit", "principal", "tenant"];
            assert!(!terms.iter().any(|term| text.contains(term)), "{text}");
        }
    }

    #[test]
    fn an_expired_cursor_reports_whether_the_history_was_replaced() {
        for history_replaced in [false, true] {
            let refusal = Refusal::Expired(Expired::Cursor { history_replaced });
            let error = ApiError::from(refusal).body("r", None).error;
            assert_eq!(error.code, ErrorCode::CursorExpired);
            assert_eq!(error.history_replaced, Some(history_replaced));
        }
    }
}
