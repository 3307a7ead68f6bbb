//! The causes of errors, for programs. In JSON, `reason` and `params` are beside an error's `code`.

use std::collections::BTreeMap;

use serde_json::Value;

/// The code says all that is known. A later version may give a specific reason.
pub const UNSPECIFIED: &str = "unspecified";
/// The server has no such route.
pub const UNKNOWN_ROUTE: &str = "unknown_route";
/// The feature waits until all nodes are upgraded.
pub const UPGRADE_PENDING: &str = "upgrade_pending";
/// The `resource` does not exist or is hidden.
pub const NOT_FOUND: &str = "not_found";
/// A quota has no room.
pub const QUOTA_EXCEEDED: &str = "quota_exceeded";
/// The file has more than `limit_bytes`.
pub const FILE_TOO_LARGE: &str = "file_too_large";
/// A lock lasts `until` a time. `holder` names its user, if the caller may know.
pub const FILE_LOCKED: &str = "file_locked";
/// A job holds the item.
pub const JOB_RUNNING: &str = "job_running";
/// The name breaks a `rule`, which is English text for display. `length`, `character` or `device`
/// says how.
pub const INVALID_NAME: &str = "invalid_name";
/// An e-mail address is malformed.
pub const INVALID_EMAIL: &str = "invalid_email";
/// The password that confirms a change is wrong.
pub const WRONG_PASSWORD: &str = "wrong_password";
/// A colour is too light. `suggestion` is the nearest one that is accepted.
pub const LOW_CONTRAST: &str = "low_contrast";
/// Another item has the name.
pub const NAME_TAKEN: &str = "name_taken";
/// The file has changed since the base version.
pub const VERSION_OUTDATED: &str = "version_outdated";
/// The item, its folder or its share is in the trash.
pub const IN_TRASH: &str = "in_trash";
/// The virus scanner found malware in the content, with this `signature`.
pub const INFECTED: &str = "infected";
/// The tenant refuses content that is not scanned. The `cause` is `pending`, `too_large`,
/// `encrypted`, `unsupported` or `failed`.
pub const NOT_SCANNED: &str = "not_scanned";
/// The caller's role or an ACL entry does not allow this.
pub const ACCESS_DENIED: &str = "access_denied";
/// A connector imports the permissions, so no role can change them.
pub const PERMISSIONS_MIRRORED: &str = "permissions_mirrored";
/// The permissions that a connector imports do not allow the deletion or move. Its source may.
pub const DELETE_AT_SOURCE: &str = "delete_at_source";
/// A shared item cannot leave its owner's share.
pub const MOVE_OUT_OF_SHARE: &str = "move_out_of_share";
/// The account is suspended.
pub const ACCOUNT_SUSPENDED: &str = "account_suspended";
/// A source of the credential or invitation is inactive. An administrator can adopt it.
pub const SOURCE_INACTIVE: &str = "source_inactive";
/// The API key or app password is unknown, revoked or expired.
pub const CREDENTIAL_ENDED: &str = "credential_ended";
/// The device was signed out.
pub const SIGNED_OUT: &str = "signed_out";
/// The password has changed since the sign-in.
pub const PASSWORD_CHANGED: &str = "password_changed";
/// The sign-in has expired.
pub const SIGN_IN_EXPIRED: &str = "sign_in_expired";
/// The tenant has turned off guest access.
pub const GUESTS_DISABLED: &str = "guests_disabled";
/// The guest account has expired.
pub const GUEST_EXPIRED: &str = "guest_expired";
/// Guests cannot do this.
pub const GUEST_NOT_ALLOWED: &str = "guest_not_allowed";
/// A content rule keeps the file from guests.
pub const GUEST_CONTENT_BLOCKED: &str = "guest_content_blocked";
/// The content rules could not check the file, and no sharer has confirmed it.
pub const CONTENT_UNCHECKED: &str = "content_unchecked";
/// The caller must confirm a file that the content rules could not check, before sharing it.
pub const CONTENT_NOT_CONFIRMED: &str = "content_not_confirmed";
/// The content rules wait for OCR to read the file. A later request can succeed.
pub const CONTENT_CHECK_PENDING: &str = "content_check_pending";
/// The link has expired.
pub const LINK_EXPIRED: &str = "link_expired";
/// The link has reached a limit on its use.
pub const LINK_LIMIT_REACHED: &str = "link_limit_reached";
/// The content must be uploaded again.
pub const UPLOAD_INTERRUPTED: &str = "upload_interrupted";
/// The cluster has no leader or quorum.
pub const NO_QUORUM: &str = "no_quorum";
/// The server's drives are full.
pub const DRIVES_FULL: &str = "drives_full";
/// Too few drives are available to store content.
pub const TOO_FEW_DRIVES: &str = "too_few_drives";
/// Too few shards are available to read the content.
pub const TOO_FEW_SHARDS: &str = "too_few_shards";
/// The content is lost.
pub const CONTENT_LOST: &str = "content_lost";
/// The server cannot get its encryption key.
pub const KEY_UNAVAILABLE: &str = "key_unavailable";

/// The cause of an error, and the values that its message mentions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reason {
    /// A constant of this module, or a name that a later server has added.
    pub name: String,
    /// Any parameter may be absent.
    pub params: BTreeMap<String, Value>,
}

impl Default for Reason {
    fn default() -> Self {
        Self::new(UNSPECIFIED)
    }
}

impl Reason {
    /// Returns [`INVALID_NAME`] with the values in `rule`. Stored outcomes keep a rule as text, so
    /// its wording is fixed.
    pub fn invalid_name(rule: &str) -> Self {
        let length = rule.split_once(", this one has ").and_then(|it| it.1.parse::<u64>().ok());
        let device = rule.strip_suffix("' is a device name on Windows");
        Self::new(INVALID_NAME)
            .with("rule", rule)
            .with("length", length)
            .with("character", rule.strip_prefix("a name cannot contain "))
            .with("device", device.and_then(|it| it.strip_prefix('\'')))
    }

    /// Creates a reason without parameters.
    pub fn new(name: &str) -> Self {
        Self { name: name.to_owned(), params: BTreeMap::new() }
    }

    /// Adds a parameter, unless its value is `None`.
    #[must_use]
    pub fn with(mut self, param: &str, value: impl Into<Value>) -> Self {
        let value = value.into();
        if !value.is_null() {
            self.params.insert(param.to_owned(), value);
        }
        self
    }

    /// Returns a parameter if it is a string.
    pub fn text(&self, param: &str) -> Option<&str> {
        self.params.get(param)?.as_str()
    }

    /// Returns a parameter if it is an unsigned integer.
    pub fn number(&self, param: &str) -> Option<u64> {
        self.params.get(param)?.as_u64()
    }

    /// Returns a parameter if it is a boolean.
    pub fn flag(&self, param: &str) -> Option<bool> {
        self.params.get(param)?.as_bool()
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_name_rule_has_its_values_as_parameters() {
        use node_base::NameError;

        let reason = |error: NameError| super::Reason::invalid_name(&error.to_string());
        assert_eq!(reason(NameError::TooLong(300)).number("length"), Some(300));
        assert_eq!(reason(NameError::Character(':')).text("character"), Some("':'"));
        assert_eq!(reason(NameError::Device("CON".into())).text("device"), Some("CON"));
        assert_eq!(reason(NameError::Trailing).params.len(), 1);
    }
}
