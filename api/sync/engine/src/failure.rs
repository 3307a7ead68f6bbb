//! Errors as users see them: a message, its causes, a hint and an exit code.

mod cause;
mod remedy;
mod server_text;
mod skip;
mod state;
#[cfg(test)]
mod tests;
mod text;
mod transfer;

use std::error::Error;
use std::io;
use std::path::Path;
use std::sync::Arc;

use api_client::{CallError, Refusal, TlsProblem};
use api_language::{Message, message};
use api_types::v1::error::{Detail, ErrorBody, ErrorCode, ErrorInfo, ItemError};
use api_types::v1::reason::Reason;
pub use node_cli::Exit;

pub use self::cause::{Cause, Mismatch};
pub(crate) use self::server_text::{call_message, server_message};
pub use self::skip::SkipCause;
pub use self::state::StateError;
pub(crate) use self::text::skip_message;
pub use self::text::{counted, file_count};
pub use self::transfer::TransferError;

/// The hint for an exceeded quota. Deleting a file does not free any space by itself.
pub const QUOTA_HINT: &str = "the trash and old versions count too (see scaidrive quota); \
    free space with scaidrive trash SHARE --purge PATH, or ask an administrator for a larger \
    quota; your files in upload-only folders count until the owner of the folder deletes them";
const OTHERS_QUOTA_HINT: &str = "emptying your own trash does not help; the quota's owner or an \
    administrator has to make room, and then you can try again";
/// For a quota in which the server found that emptying the trash does not make enough room.
const SMALL_QUOTA_HINT: &str = "see scaidrive quota";
const OPEN_UPLOADS_HINT: &str = "see scaidrive uploads";
/// For macOS, where a launchd agent does not have the terminal's access to the local network.
pub const LOCAL_NETWORK_HINT: &str = "if the server is on your local network, allow ScaiDrive in \
    System Settings, under Privacy & Security, Local Network";

/// Returns the hint for an exceeded quota.
pub(crate) fn quota_hint(reason: &Reason) -> &'static str {
    match (reason.text("owner"), reason.flag("trash_helps")) {
        _ if reason.number("open_uploads").is_some() => OPEN_UPLOADS_HINT,
        (Some(_), _) => OTHERS_QUOTA_HINT,
        (None, Some(false)) => SMALL_QUOTA_HINT,
        (None, _) => QUOTA_HINT,
    }
}

/// The failures for which the desktop client offers a control.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FailureKind {
    Other,
    /// The server rejects the token, and it cannot be renewed.
    SignInNeeded,
    /// The organization's CA file would help.
    UntrustedCertificate,
    /// The server selects the identity provider by the user's e-mail address.
    EmailNeeded,
    /// The user must confirm the use of plain HTTP.
    Unencrypted,
    /// The local folder was moved or deleted, or its disk is not mounted.
    FolderMissing,
    DiskFull,
    /// Another process is syncing the folder.
    InUse,
}

/// A failure, ready to be shown.
#[derive(Debug, Clone)]
pub struct Failure {
    pub cause: Arc<Cause>,
    pub exit: Exit,
    pub kind: FailureKind,
    pub message: Message,
    /// The file or folder that it is about.
    pub path: Option<Box<str>>,
    /// The HTTP status, if the server responded.
    pub status: Option<u16>,
    pub causes: Vec<Message>,
    pub hint: Option<Message>,
    /// Retrying cannot help, as after an ended sign-in or a deleted share.
    pub needs_user_action: bool,
}

/// Removes the prefix of Windows' canonical paths from a message.
pub fn with_plain_paths(text: String) -> String {
    if cfg!(windows) { text.replace(r"\\?\UNC\", r"\\").replace(r"\\?\", "") } else { text }
}

impl Failure {
    /// For a shell's own failures. The engine converts a [`Cause`].
    pub fn new(exit: Exit, message: impl Into<Message>) -> Self {
        let (causes, hint, needs_user_action) = (Vec::new(), None, false);
        let (kind, path, status) = (FailureKind::Other, None, None);
        let mut message: Message = message.into();
        message.edit(with_plain_paths);
        let cause = Arc::new(Cause::Shell);
        Self { cause, exit, kind, message, path, status, causes, hint, needs_user_action }
    }

    #[must_use]
    pub(crate) fn with_cause(self, cause: Cause) -> Self {
        Self { cause: Arc::new(cause), ..self }
    }

    #[must_use]
    pub fn of_kind(self, kind: FailureKind) -> Self {
        Self { kind, ..self }
    }

    /// Returns the next step for users without a terminal: it names no command or flag.
    pub fn plain_hint(&self) -> Option<Message> {
        let terms = ["scaidrive ", "SCAIDRIVE_", "--", "command"];
        match (self.kind, self.exit) {
            (FailureKind::SignInNeeded, _) => Some("sign in again".into()),
            (FailureKind::UntrustedCertificate, _) => Some(
                "ask your administrator for the CA certificate file, and sign in with it".into(),
            ),
            (_, Exit::Quota)
                if !matches!(self.hint.as_deref(), Some(OTHERS_QUOTA_HINT | SMALL_QUOTA_HINT)) =>
            {
                Some("empty the trash, or ask an administrator for a larger quota".into())
            }
            _ => self.hint.clone().filter(|hint| !terms.iter().any(|term| hint.contains(term))),
        }
    }

    pub fn usage(message: impl Into<Message>) -> Self {
        Self::new(Exit::Usage, message)
    }

    pub fn not_found(message: impl Into<Message>) -> Self {
        Self::new(Exit::NotFound, message)
    }

    /// An error that the server reported inside a successful response, such as a batch or a job.
    pub fn refused(ItemError { code, detail, reason, params }: ItemError) -> Self {
        let error = ErrorInfo { reason, params, ..ErrorInfo::new(code, String::new()) };
        let body = Some(ErrorBody { detail: Detail::Sentence(detail), error });
        let refusal = Refusal { status: code.status(), body, oauth: None, retry_after: None };
        CallError::Refused(Box::new(refusal)).into()
    }

    #[must_use]
    pub fn hint(mut self, hint: impl Into<Message>) -> Self {
        self.hint = Some(hint.into());
        self
    }

    #[must_use]
    fn caused_by(mut self, error: &(dyn Error + 'static)) -> Self {
        let mut next = Some(error);
        while let Some(error) = next {
            let inner = error.downcast_ref::<io::Error>().and_then(io::Error::get_ref);
            let message = inner.and_then(|it| it.downcast_ref::<Message>()).cloned();
            self.causes.push(message.unwrap_or_else(|| error.to_string().into()));
            next = error.source();
        }
        self
    }

    /// An I/O error on a local file or folder.
    pub fn file(doing: &str, path: &Path, error: &io::Error) -> Self {
        let cause = Cause::File { doing: doing.to_owned(), path: path.into(), kind: error.kind() };
        let mut failure = Self::from(cause);
        failure.path = Some(path.to_string_lossy().into());
        if !is_disk_full(error) {
            return failure.caused_by(error);
        }
        failure.causes.push("the disk is full".into());
        failure.hint("free some space on that disk").of_kind(FailureKind::DiskFull)
    }

    pub fn missing_folder(root: &Path) -> Self {
        Cause::FolderMissing(root.to_owned()).into()
    }

    pub fn is_folder_missing(&self) -> bool {
        self.kind == FailureKind::FolderMissing
    }

    pub fn is_disk_full(&self) -> bool {
        self.kind == FailureKind::DiskFull
    }

    /// Whether the user or the tenant is suspended. A continuous sync waits for that to end.
    pub fn is_suspended(&self) -> bool {
        matches!(&*self.cause, Cause::Call(error) if error.is_suspended())
    }

    /// Whether a shared item is out of reach. A continuous sync waits for it to return.
    pub fn is_access_lost(&self) -> bool {
        matches!(&*self.cause, Cause::AccessLost { .. })
    }

    pub fn is_in_use(&self) -> bool {
        self.kind == FailureKind::InUse
    }

    /// Names the affected item in the message, unless it is named already.
    pub fn with_subject(mut self, path: &str) -> Self {
        self.path = Some(path.into());
        // A short name also occurs inside other words.
        let is_named = self.message.match_indices(path).any(|(at, _)| {
            let (before, after) = (&self.message[..at], &self.message[at + path.len()..]);
            !before.ends_with(char::is_alphanumeric) && !after.starts_with(char::is_alphanumeric)
        });
        if !is_named {
            self.message = self.message.with_subject(path);
        }
        self
    }

    /// Returns the message and its causes in one line.
    pub fn line(&self) -> String {
        self.full_message().to_string()
    }

    /// Like [`Self::line`], but translatable.
    pub fn full_message(&self) -> Message {
        Message::join(std::iter::once(&self.message).chain(&self.causes).cloned())
    }

    /// Returns the cause that the server gave.
    pub fn reason(&self) -> Reason {
        match &*self.cause {
            Cause::Call(error) => error.reason(),
            Cause::Transfer(error) => error.reason(),
            _ => Reason::default(),
        }
    }
}

impl From<CallError> for Failure {
    fn from(error: CallError) -> Self {
        if let Some(failure) = tls_failure(&error) {
            return failure.with_cause(Cause::Call(error));
        }
        let exit = exit_of(&error);
        let mut failure = Self::new(exit, call_message(&error));
        failure.status = error.status();
        if error.status() == Some(401) && error.code().is_some() {
            failure.kind = FailureKind::SignInNeeded;
        }
        // An error without a code comes from a proxy while the server is down.
        failure.needs_user_action = error.code().is_some()
            && !error.is_suspended()
            && matches!(exit, Exit::NotAllowed | Exit::NotFound | Exit::Usage);
        if let Some(cause) = root_cause(&error) {
            failure = failure.caused_by(cause);
        }
        Self { hint: hint_for(&error, exit), ..failure }.with_cause(Cause::Call(error))
    }
}

/// Whether the server serves none of this user's requests at the moment.
pub(crate) fn is_outage(error: &CallError) -> bool {
    error.is_transient() || error.is_suspended()
}

/// Returns the status of a response, unless it reports a suspension and so concerns no item.
pub(crate) fn item_status(error: &CallError) -> Option<u16> {
    error.status().filter(|_| !error.is_suspended())
}

pub fn is_disk_full(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}

pub fn exit_of(error: &CallError) -> Exit {
    match error.status() {
        Some(status) => exit_of_refusal(error.code(), status),
        None if error.is_transient() => Exit::Unavailable,
        None => Exit::Failed,
    }
}

/// For an item of a batch. The user did not type it, so it cannot be a usage error.
pub fn exit_of_item(code: ErrorCode) -> Exit {
    match exit_of_refusal(Some(code), code.status()) {
        Exit::Usage => Exit::Failed,
        other => other,
    }
}

fn exit_of_refusal(code: Option<ErrorCode>, status: u16) -> Exit {
    match (code, status) {
        (Some(ErrorCode::QuotaExceeded | ErrorCode::BudgetExceeded), _) => Exit::Quota,
        (_, 423) => Exit::Unavailable,
        _ => Exit::from_http_status(status),
    }
}

fn tls_failure(error: &CallError) -> Option<Failure> {
    let CallError::Unreachable { address, .. } = error else { return None };
    let (message, hint) = match error.tls_problem()? {
        TlsProblem::NotTls => {
            let plain = address.replacen("https://", "http://", 1);
            let hint = message!("if the server is meant to be unencrypted, use {url}", url = plain);
            return Some(
                Failure::new(Exit::Failed, message!("{address} does not use TLS", address))
                    .hint(hint),
            );
        }
        TlsProblem::Untrusted => (
            message!("the certificate of {address} is self-signed or from an unknown CA", address),
            "to trust it, give the certificate or its CA with --ca-cert FILE or SCAIDRIVE_CA_CERT",
        ),
        TlsProblem::WrongHost => (
            message!("the certificate of {address} is for another host name", address),
            "use a name from the certificate, or reissue it with this host in subjectAltName",
        ),
        TlsProblem::OutsideValidity => (
            message!("the certificate of {address} has expired or is not valid yet", address),
            "check this machine's clock, or ask the administrator to renew the certificate",
        ),
        _ => (
            message!("the certificate of {address} is invalid", address),
            "ask the administrator to check the server's certificate",
        ),
    };
    let mut failure = Failure::new(Exit::Failed, message);
    if error.tls_problem() == Some(TlsProblem::InvalidCertificate) {
        failure.causes.extend(root_cause(error).map(|cause| Message::from(cause.to_string())));
    }
    if error.tls_problem() == Some(TlsProblem::Untrusted) {
        failure.kind = FailureKind::UntrustedCertificate;
    }
    Some(failure.hint(hint))
}

/// Returns the innermost cause. The layers in between only repeat that a request failed.
fn root_cause(error: &CallError) -> Option<&(dyn Error + 'static)> {
    std::iter::successors(error.source(), |&cause| cause.source()).last()
}

/// A TLS alert is not a valid HTTP response.
fn is_plain_http_to_tls(error: &CallError) -> bool {
    matches!(error, CallError::Unreachable { address, .. } if address.starts_with("http://"))
        && root_cause(error).is_some_and(|cause| cause.to_string().contains("invalid HTTP version"))
}

/// macOS also reports this to a program that the user has not allowed on the local network.
fn is_no_route(cause: &(dyn Error + 'static)) -> bool {
    cause.downcast_ref::<io::Error>().is_some_and(|it| it.kind() == io::ErrorKind::HostUnreachable)
}

fn hint_for(error: &CallError, exit: Exit) -> Option<Message> {
    let hint = match (error.code(), exit) {
        _ if error.status() == Some(423) => "see the locks with scaidrive locks SHARE",
        (Some(ErrorCode::AuthTokenInvalid), _) => {
            "sign in again with scaidrive login URL, or replace the token in --token or \
             SCAIDRIVE_TOKEN"
        }
        (Some(ErrorCode::AuthzUserSuspended), _) => {
            "a running sync keeps your changes, and continues when the suspension ends; if your \
             own account was suspended, you may have to sign in again first"
        }
        (Some(ErrorCode::ScopeMissing), _) => {
            "use a token with that scope; only administrators get administrative scopes"
        }
        (Some(ErrorCode::Trashed), _) => "restore it first: scaidrive restore SHARE:/PATH",
        (Some(ErrorCode::NameConflict), _) => "choose another name, or move the existing item",
        (Some(ErrorCode::AlreadyRunning), _) => "wait for the job to end: scaidrive jobs",
        _ if cfg!(target_os = "macos") && root_cause(error).is_some_and(is_no_route) => {
            LOCAL_NETWORK_HINT
        }
        _ if is_plain_http_to_tls(error) => {
            "this port may use TLS; try https:// instead of http://"
        }
        _ if matches!(error, CallError::Unreachable { .. }) => {
            "check the URL and that the server is running, then run the command again"
        }
        _ if error.is_unknown_route() => "check that the URL is that of a ScaiDrive server",
        (_, Exit::Unavailable) => "run the command again shortly; finished transfers are kept",
        (_, Exit::Quota) => quota_hint(&error.reason()),
        _ => return None,
    };
    Some(hint.into())
}
