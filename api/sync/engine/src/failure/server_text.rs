//! Makes the errors of requests translatable. The English text stays as the server sent it.

use api_client::CallError;
use api_language::{Message, message};
use api_types::v1::reason::{self, Reason};
use bytesize::ByteSize;
use node_base::limits::NAME_MAX;

/// The catalogue keys of the reasons without parameters.
const SENTENCES: &[(&str, &str)] = &[
    (
        reason::UPGRADE_PENDING,
        "This feature is unavailable until all nodes of the cluster are upgraded.",
    ),
    (
        reason::JOB_RUNNING,
        "The item is read-only while a job copies, moves or deletes it or a folder above it. \
         Retry when the job has finished.",
    ),
    (reason::NAME_TAKEN, "This name already exists here. Choose another name."),
    (
        reason::VERSION_OUTDATED,
        "The file was changed on the server after your base version. Resolve the conflict, or \
         start from the current version.",
    ),
    (reason::IN_TRASH, "The item, or its folder or share, is in the trash. Restore it first."),
    (
        reason::ACCESS_DENIED,
        "You do not have permission to do this. Your role may not allow it, or the item may be \
         restricted. Ask the owner for access.",
    ),
    (
        reason::DELETE_AT_SOURCE,
        "The permissions from the file server do not let you delete or move this here. Do it on \
         the file server, or ask its administrator.",
    ),
    (
        reason::MOVE_OUT_OF_SHARE,
        "This item was shared with you, and moving it to another share would take it from its \
         owner. Copy it instead.",
    ),
    (reason::ACCOUNT_SUSPENDED, "Your account is suspended. Contact your administrator."),
    (
        reason::SOURCE_INACTIVE,
        "This access is paused because the person who set it up is no longer \
         active. Ask an administrator to adopt it.",
    ),
    (
        reason::CREDENTIAL_ENDED,
        "The API key or app password is unknown, revoked or expired. Create a new one.",
    ),
    (reason::SIGNED_OUT, "This device was signed out. Sign in again."),
    (reason::PASSWORD_CHANGED, "Your password has changed or was removed. Sign in again."),
    (reason::SIGN_IN_EXPIRED, "The sign-in has expired. Sign in again."),
    (
        reason::GUESTS_DISABLED,
        "This organization has turned off access for guests. Contact the person who invited you.",
    ),
    (
        reason::GUEST_EXPIRED,
        "Your guest account has expired. Ask the person who invited you to share with you again.",
    ),
    (reason::GUEST_NOT_ALLOWED, "A guest cannot do this. Ask the person who invited you."),
    (
        reason::GUEST_CONTENT_BLOCKED,
        "A content rule of this organization does not allow guests to open this file. Contact the \
         person who shared it.",
    ),
    (
        reason::CONTENT_UNCHECKED,
        "The content rules could not check this file. Ask the person who shared it to confirm it.",
    ),
    (
        reason::CONTENT_NOT_CONFIRMED,
        "The content rules could not check this file. To share it anyway, confirm that in its \
         share dialog in the web app.",
    ),
    (
        reason::CONTENT_CHECK_PENDING,
        "The content rules are still reading the scanned pages of this file. Try again shortly.",
    ),
    (
        reason::INFECTED,
        "The virus scanner found malware in this file, so it cannot be opened or downloaded. Ask \
         an administrator or the person who shared it.",
    ),
    (
        reason::UPLOAD_INTERRUPTED,
        "The upload was interrupted on the server. Upload the content again.",
    ),
    (reason::NO_QUORUM, "The cluster has no leader or quorum. Retry shortly."),
    (
        reason::DRIVES_FULL,
        "The server's drives are full, so nothing was stored. Ask your administrator to add \
         space.",
    ),
    (
        reason::TOO_FEW_DRIVES,
        "The content cannot be stored because too few drives are available. Retry shortly.",
    ),
    (
        reason::TOO_FEW_SHARDS,
        "The content cannot be read because too few intact shards are available. Retry shortly.",
    ),
    (
        reason::CONTENT_LOST,
        "The file's content is lost on the server. Ask your administrator to repair it, or upload \
         the same content again.",
    ),
    (
        reason::KEY_UNAVAILABLE,
        "The server cannot get its encryption key, so it cannot read or store file content. Retry \
         later, or ask your administrator.",
    ),
];

pub(crate) fn call_message(error: &CallError) -> Message {
    let english = error.to_string();
    let message = match error {
        CallError::Refused(refusal) if refusal.body.is_none() => {
            message!("the server responded with HTTP status {status}", status = refusal.status)
        }
        CallError::Unreachable { address, .. } => message!("cannot connect to {address}", address),
        CallError::Elsewhere { url } => message!("'{url}' is not an HTTP or HTTPS URL", url),
        CallError::Unreadable { call, .. } => {
            message!("cannot parse the server's response to {call}", call)
        }
        CallError::Truncated { call } => {
            message!("the server's response to {call} is truncated", call)
        }
        CallError::Malformed(error) => {
            message!("the server's response is invalid: {error}", error = Message::from(*error))
        }
        CallError::Unwritable { call, .. } => message!("cannot encode the request {call}", call),
        CallError::Hidden { id } => {
            message!("the change was made, but you have no permission to read {id}", id)
        }
        _ => return server_message(&error.reason(), english),
    };
    message.with_english(english)
}

pub(crate) fn server_message(reason: &Reason, english: String) -> Message {
    match template(reason) {
        Some(message) => message.with_english(english),
        None => english.into(),
    }
}

fn template(reason: &Reason) -> Option<Message> {
    Some(match reason.name.as_str() {
        reason::QUOTA_EXCEEDED => quota(reason)?,
        reason::NOT_FOUND => Message::from(match reason.text("resource")? {
            "file" => "The file does not exist, or you do not have access to it.",
            "folder" => "The folder does not exist, or you do not have access to it.",
            "share" => "The share does not exist, or you do not have access to it.",
            _ => return None,
        }),
        reason::FILE_LOCKED => message!(
            "The item, or a folder above or an item below it, is locked by {who} until {until}. \
             Try again later, or ask a manager of the share to break the lock.",
            who = reason.text("holder").map_or_else(|| "another user".into(), Message::verbatim),
            until = reason.text("until")?
        ),
        reason::FILE_TOO_LARGE => message!(
            "The file exceeds the maximum file size of {size} ({limit} bytes). An administrator \
             can raise the limit.",
            size = size(reason, "limit_bytes")?,
            limit = reason.number("limit_bytes")?
        ),
        reason::NOT_SCANNED => not_scanned(reason.text("cause")?)?.into(),
        reason::INVALID_NAME => {
            message!("that name is not allowed: {reason}", reason = name_rule(reason)?)
        }
        name => SENTENCES.iter().find(|it| it.0 == name)?.1.into(),
    })
}

fn not_scanned(cause: &str) -> Option<&'static str> {
    Some(match cause {
        "pending" => "This file has not been scanned for viruses yet. Try again later.",
        "too_large" => {
            "This file is too large for the virus scanner, and this organization blocks files \
             that are not scanned. Ask an administrator or the person who shared it."
        }
        "encrypted" => {
            "This file is encrypted, so the virus scanner cannot check it, and this organization \
             blocks files that are not scanned. Ask an administrator or the person who shared it."
        }
        "failed" | "unsupported" => {
            "The virus scanner could not check this file, and this organization blocks files that \
             are not scanned. Ask an administrator or the person who shared it."
        }
        _ => return None,
    })
}

fn name_rule(reason: &Reason) -> Option<Message> {
    Some(match (reason.number("length"), reason.text("character"), reason.text("device")) {
        (Some(count), ..) => {
            message!("a name has at most {max} bytes, this one has {count}", max = NAME_MAX, count)
        }
        (_, Some(character), _) => message!("a name cannot contain {character}", character),
        (.., Some(name)) => message!("'{name}' is a device name on Windows", name),
        _ => Message::from(reason.text("rule")?),
    })
}

fn quota(reason: &Reason) -> Option<Message> {
    if let Some(reserved) = size(reason, "reserved_bytes") {
        return Some(message!(
            "This exceeds the quota, because your open uploads reserve {reserved}. Wait for them \
             to finish, or cancel them on your account page.",
            reserved
        ));
    }
    let owner = reason.text("owner");
    let quota = match owner.or(reason.text("level"))? {
        "sponsor" => "the quota of your sponsor, who invited you",
        "file_owner" => "the quota that applies to the file's owner",
        "share_owner" => "the share's quota, which its owner manages",
        "user" => "your quota",
        "share" => "the share's quota",
        "group" => "the group's quota",
        "tenant" => "the organization's quota",
        "partner" => "the partner's quota",
        _ => return None,
    };
    let figures = size(reason, "free_bytes").zip(size(reason, "limit_bytes"));
    let free = figures.map(|(free, limit)| message!("{free} of {limit} is free", free, limit));
    let detail = Message::join(std::iter::once(Message::from(quota)).chain(free));
    Some(if owner.is_some() {
        message!(
            "This exceeds {detail}. Ask them to free space, or an administrator to raise the \
             quota.",
            detail
        )
    } else if reason.flag("trash_helps")? {
        message!(
            "This exceeds {detail}. The trash and old versions count too: empty the trash, or ask \
             an administrator for more space.",
            detail
        )
    } else {
        message!("This exceeds {detail}. Ask an administrator for more space.", detail)
    })
}

fn size(reason: &Reason, param: &str) -> Option<Message> {
    reason.number(param).map(|bytes| Message::size(bytes, ByteSize(bytes)))
}
