//! Why a directory could not be read, in words for its administrator.

use api_egress::EgressError;

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ReadError {
    #[error("The server cannot be reached: {0}.")]
    Connection(#[from] EgressError),
    #[error(
        "TLS failed: {0}. Check the CA certificate, and that the server's certificate has the \
         URL's host as a subject alternative name."
    )]
    Tls(EgressError),
    #[error("The server closed the connection before the end of its response.")]
    Closed,
    #[error("The server did not respond in time.")]
    Timeout,
    #[error("The response is not valid LDAP. Check the scheme and port of the URL.")]
    Malformed,
    #[error("The directory exceeds the limit of {0} {1}. Narrow the base DNs or the filters.")]
    TooLarge(usize, &'static str),
    #[error("The server rejected the bind account or its password. Enter them again. {0}")]
    PasswordRejected(String),
    #[error("The server rejected the bind account: {0}.")]
    AccountRestricted(&'static str),
    #[error("The server rejected the bind account: {0}. Set a new one, and enter it here.")]
    PasswordExpired(&'static str),
    #[error(
        "The stored password cannot be decrypted. Check the encryption key and secrets.key_file, \
         or enter it again."
    )]
    PasswordUnreadable,
    #[error("{operation} failed with LDAP result {code}. {} {text}", advice(*.code))]
    Rejected { operation: String, code: u32, text: String },
    #[error(
        "No user has a unique id. Let the bind account read objectGUID, nsUniqueId, entryUUID or \
         ipaUniqueID of entries such as {0}."
    )]
    NoId(String),
    #[error("The directory returned no users. Check its type, the base DN and the user filter.")]
    NoUsers,
    #[error("A setting {0}.")]
    Setting(&'static str),
}

impl ReadError {
    /// Explains a bind that failed with `invalidCredentials`. Active Directory puts the cause in
    /// the text, as a Windows error code. Only a wrong password counts towards a lockout.
    pub(crate) fn from_rejected_bind(text: String) -> Self {
        let code = text.split(", ").find_map(|part| part.strip_prefix("data "));
        Self::AccountRestricted(match code {
            Some("530") => "it may not sign in at this time. Extend its logon hours",
            Some("531") => "it may sign in only at certain computers. Lift that restriction",
            Some("532") => return Self::PasswordExpired("its password has expired"),
            Some("533") => "it is disabled. Enable it in the directory",
            Some("701") => "it has expired. Extend it in the directory",
            Some("773") => return Self::PasswordExpired("its password must be changed"),
            Some("775") => "it is locked out. Unlock it, or wait until the lockout ends",
            _ => return Self::PasswordRejected(text),
        })
    }
}

/// The result codes are those of RFC 4511, appendix A.
fn advice(code: u32) -> &'static str {
    match code {
        3 | 4 | 11 => "Raise the server's size or time limit for the bind account.",
        10 | 32 => "The entry is not on this server, or the bind account cannot read it.",
        34 => "The DN is not valid.",
        50 => "The bind account lacks permission.",
        _ => "See the server's log.",
    }
}
