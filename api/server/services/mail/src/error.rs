//! Decides from a server's reply whether a message is retried.

use std::fmt::Display;

/// Enhanced statuses for a spent quota: Gmail's, and Exchange Online's for a whole tenant.
const QUOTA_STATUSES: [&str; 3] = ["5.4.5", "5.7.232", "5.7.233"];
/// The same for replies whose status has other meanings too: Exchange Online's daily limit and
/// full sender's mailbox, Google's relay, and Amazon SES.
const QUOTA_TEXTS: [&str; 4] = [
    "Submission.Exception:SubmissionQuotaExceeded",
    "Submission.Exception:QuotaExceeded",
    "Daily SMTP relay",
    "Daily message quota exceeded",
];

/// Why a message was not accepted.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{reason}")]
pub struct SendError {
    pub reason: String,
    pub kind: SendErrorKind,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SendErrorKind {
    /// The recipient or the message is at fault, so a retry cannot help.
    Permanent,
    Temporary,
    /// The server or the token endpoint did not accept the credentials.
    SignIn,
    /// The server accepts no message from this sender until its quota has room again.
    Quota,
    TooManyConnections,
}

/// The part of a transaction that a reply belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stage {
    Connection,
    SignIn,
    Sender,
    Recipient,
    Data,
}

impl SendError {
    pub(crate) fn temporary(what: &str, cause: impl Display) -> Self {
        Self { reason: format!("{what}: {cause}"), kind: SendErrorKind::Temporary }
    }

    pub(crate) fn at(stage: Stage, what: &str, error: &lettre::transport::smtp::Error) -> Self {
        let code = error.status().map(|code| code.to_string()).unwrap_or_default();
        let text = std::error::Error::source(error).map(ToString::to_string).unwrap_or_default();
        Self { kind: classify(stage, &code, &text), ..Self::temporary(what, error) }
    }
}

fn classify(stage: Stage, code: &str, text: &str) -> SendErrorKind {
    let status = text.split_whitespace().next().unwrap_or_default();
    if QUOTA_STATUSES.contains(&status) || QUOTA_TEXTS.iter().any(|it| text.contains(it)) {
        return SendErrorKind::Quota;
    }
    // A missing sign-in, a refusal to relay and a bad sender are faults of the settings.
    let is_policy =
        code == "530" || status.starts_with("5.7.") || matches!(status, "5.1.7" | "5.1.8");
    match (stage, status) {
        (_, "4.3.2") if code == "432" => SendErrorKind::TooManyConnections,
        (Stage::SignIn, _) => SendErrorKind::SignIn,
        // After the data, Exchange Online means the sender's mailbox.
        (Stage::Data, "5.2.0" | "5.2.2" | "5.2.252") => SendErrorKind::Temporary,
        (Stage::Recipient | Stage::Data, _) if code.starts_with('5') && !is_policy => {
            SendErrorKind::Permanent
        }
        _ => SendErrorKind::Temporary,
    }
}

#[cfg(test)]
mod tests {
    use super::SendErrorKind::{Permanent, Quota, Temporary, TooManyConnections};
    use super::Stage::{Data, Recipient, Sender};
    use super::classify;

    #[test]
    fn only_a_fault_of_the_recipient_or_the_message_is_final() {
        let full = "554 5.2.2 mailbox full; STOREDRV.Submission.Exception:QuotaExceededException";
        for (stage, reply, expected) in [
            (Data, "550 5.4.5 Daily user sending limit exceeded.", Quota),
            (Sender, "550 5.7.1 Daily SMTP relay sending limit exceeded", Quota),
            (Data, full, Quota),
            (Data, "432 4.3.2 Concurrent connections limit exceeded.", TooManyConnections),
            (Data, "554 5.2.252 SendAsDenied;", Temporary),
            (Data, "552 5.2.2 Mailbox full", Temporary),
            (Sender, "550 No", Temporary),
            (Recipient, "553 5.1.8 Sender address rejected", Temporary),
            (Recipient, "554 5.7.1 Relay access denied", Temporary),
            (Recipient, "530 Authentication required", Temporary),
            (Recipient, "452 4.2.2 Over quota", Temporary),
            (Recipient, "552 5.2.2 Over quota", Permanent),
            (Recipient, "550 5.1.1 <5.4.5@example.org> is unknown", Permanent),
            (Data, "554 5.6.0 Invalid content", Permanent),
        ] {
            assert_eq!(classify(stage, &reply[..3], &reply[4..]), expected, "{reply}");
        }
    }
}
