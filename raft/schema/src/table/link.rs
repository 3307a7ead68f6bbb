//! External links, their counters and their access logs. Needs feature level 2. A *drop zone* is an
//! upload-only link.

use node_base::{
    Duration, LinkId, Permission, Sha256, ShareId, TenantId, Timestamp, UserId, VersionId, feature,
};
use serde::{Deserialize, Serialize};

use super::acl::Target;
use super::item::{ItemId, Items};
use super::share::Shares;
use super::tables;
use crate::format::{Initial, Upgrade, Upgraded};

/// The longest lifetime that a policy or a request can name in days.
pub const LIFETIME_DAYS_MAX: u32 = 36_500;

tables! {
    Links(140, "links"): (TenantId, LinkId) => Link, owner Tenant, tenant_archive Exported;
    /// The digests of tokens and short codes. A lookup by digest takes no longer for a near miss.
    LinkKeys(141, "link_keys"): (Sha256,) => (TenantId, LinkId),
        owner Row(|_, row| row.0), tenant_archive Lookup;
    /// Apart from the link, so that visits do not change its `ETag`.
    LinkUsages(142, "link_usages"): (TenantId, LinkId) => LinkUsage,
        owner Tenant, tenant_archive Exported, where deleted_with Links[0, 1];
    /// By [`Access::series`] and a running number.
    LinkAccesses(143, "link_accesses"): (TenantId, LinkId, u8, u64) => LoggedAccess,
        in Upgraded<LoggedAccess>,
        owner Tenant, tenant_archive Exported, where child_of Links[0, 1];
    /// What a session, by expiry and id, was already counted for: the bytes of a version that it
    /// may still read, or under [`view_grant`] that it counted as a view.
    LinkGrants(144, "link_grants"): (TenantId, LinkId, Timestamp, u64, VersionId) => u64,
        owner Tenant, tenant_archive Exported, expires OnWrite,
        where child_of Links[0, 1];
    LinkAttempts(145, "link_attempts"): (TenantId, LinkId) => Attempts,
        owner Tenant, tenant_archive Exported, where child_of Links[0, 1];
    LinkPolicies(146, "link_policies"): (TenantId,) => LinkPolicy,
        owner Tenant, tenant_archive Exported;
    LinksByTarget(147, "links_by_target"): (TenantId, Target, LinkId) => (),
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move Nothing, restore Nothing,
        where child_of Links[0, 2];
    LinksByCreator(148, "links_by_creator"): (TenantId, UserId, LinkId) => (),
        owner Tenant, tenant_archive Exported, where child_of Links[0, 2];
    /// How many of a user's links are not revoked.
    LinkCounts(149, "link_counts"): (TenantId, UserId) => u32,
        owner Tenant, tenant_archive Exported;
    /// The files and folders that visitors have sent. A row outlives the link.
    DroppedItems(770, "dropped_items"): (TenantId, ItemId) => DroppedItem,
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move Nothing, restore Nothing,
        where deleted_with Items[0, 1];
    /// How many folders a drop zone has received.
    DroppedFolderCounts(771, "dropped_folder_counts"): (TenantId, LinkId) => u64,
        owner Tenant, tenant_archive Exported, where deleted_with Links[0, 1];
    /// The shares whose members can link to files that they own and can change, without SHARE.
    OwnFileLinkShares(772, "own_file_link_shares"): (TenantId, ShareId) => (),
        owner Tenant, tenant_archive Exported, where deleted_with Shares[0, 1];
    /// What a drop zone asks its visitors. Their answers are attributes of the files.
    LinkQuestions(955, "link_questions"): (TenantId, LinkId) => String,
        owner Tenant, tenant_archive Exported, where deleted_with Links[0, 1];
    /// The log index at which a link was used up. Its visitors get no item with a later revision.
    /// A used-up link without a row serves no visitor. Needs `feature::USED_UP_LINKS`.
    LinkCutoffs(1110, "link_cutoffs"): (TenantId, LinkId) => u64,
        owner Tenant, tenant_archive Omitted, where deleted_with Links[0, 1];
}

/// A visitor who sent something to a drop zone.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sender {
    /// As the visitor typed it.
    pub name: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DroppedItem {
    pub sender: Sender,
    /// For a folder: a digest of the batch that may add to it, and of the name that was sent.
    pub folder_key: Option<Sha256>,
}

/// A stored entry of a link's access log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoggedAccess {
    pub access: Access,
    /// The name that the sender of an upload gave.
    pub visitor_name: Option<String>,
}

impl Upgrade for LoggedAccess {
    type Previous = Initial<Access>;
    const LEVEL: u32 = feature::LINK_SENDERS;

    fn upgrade(access: Access) -> Self {
        Self { access, visitor_name: None }
    }

    fn downgrade(&self) -> Option<Access> {
        self.visitor_name.is_none().then(|| self.access.clone())
    }
}

/// Returns the id, which no version has, under which [`LinkGrants`] records a session's view.
pub fn view_grant() -> VersionId {
    VersionId::from(0)
}

pub fn days(count: u32) -> Duration {
    Duration::from_secs(u64::from(count) * 86_400)
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Link {
    pub root: Target,
    /// The share that held `root` when the link was created.
    pub share: ShareId,
    pub kind: LinkKind,
    pub creator: UserId,
    pub created_at: Timestamp,
    pub revoked_at: Option<Timestamp>,
    pub secrets: LinkSecrets,
    pub settings: LinkSettings,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum LinkKind {
    View,
    Download,
    Upload,
}

impl LinkKind {
    /// Returns the only permission that visitors have.
    pub const fn permission(self) -> Permission {
        match self {
            Self::View | Self::Download => Permission::Read,
            Self::Upload => Permission::Create,
        }
    }
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkSecrets {
    pub token: String,
    pub short_code: String,
    /// Signs sessions and one-time codes. Replacing it ends all of them.
    pub signing_key: [u8; 32],
}

impl LinkSecrets {
    /// Returns the link's keys in [`LinkKeys`].
    pub fn digests(&self) -> [Sha256; 2] {
        [&self.token, &self.short_code].map(|key| node_base::sha256(key.as_bytes()))
    }
}

impl std::fmt::Debug for LinkSecrets {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("LinkSecrets").finish_non_exhaustive()
    }
}

/// Declares [`LinkSettings`] and [`LinkChange`], which has the same fields, all optional.
macro_rules! settings {
    ($($(#[$doc:meta])* $field:ident: $kind:ty = $default:expr,)*) => {
        /// What a link's owner can edit. An empty list restricts nothing.
        #[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
        pub struct LinkSettings {
            $($(#[$doc])* pub $field: $kind,)*
        }

        impl Default for LinkSettings {
            fn default() -> Self {
                Self { $($field: $default,)* }
            }
        }

        /// Changes to [`LinkSettings`]. `None` keeps the current value.
        #[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
        pub struct LinkChange {
            $(pub $field: Option<$kind>,)*
        }

        impl LinkChange {
            /// Applies the changes and returns the names of the fields that differ now.
            pub fn apply_to(&self, settings: &mut LinkSettings) -> Vec<&'static str> {
                let mut changed = Vec::new();
                $(if let Some(value) = self.$field.as_ref().filter(|new| **new != settings.$field) {
                    settings.$field.clone_from(value);
                    changed.push(stringify!($field));
                })*
                changed
            }
        }
    };
}

settings! {
    disabled: bool = false,
    /// An argon2id hash in PHC format.
    password: Option<String> = None,
    expires_at: Option<Timestamp> = None,
    max_downloads: Option<u64> = None,
    max_views: Option<u64> = None,
    /// Networks in CIDR notation.
    allowed_ips: Vec<String> = Vec::new(),
    /// Addresses and `@domain` entries, in lower case.
    allowed_emails: Vec<String> = Vec::new(),
    require_email: bool = false,
    custom_name: Option<String> = None,
    custom_message: Option<String> = None,
    show_download_button: bool = true,
    allow_preview: bool = true,
    notify_on_access: bool = false,
    notify_on_download: bool = false,
    notify_on_upload: bool = false,
    /// Without one, notifications go to the creator.
    notification_email: Option<String> = None,
    max_file_size: Option<u64> = None,
    /// In lower case, without the leading dot.
    allowed_extensions: Vec<String> = Vec::new(),
    max_files: Option<u64> = None,
}

impl LinkSettings {
    /// Returns whether visitors must prove an e-mail address.
    pub fn needs_email(&self) -> bool {
        self.require_email || !self.allowed_emails.is_empty()
    }

    /// Returns whether the allow-list admits a valid address in lower case.
    pub fn allows_email(&self, email: &str) -> bool {
        let domain = email.rfind('@').map(|at| &email[at..]);
        let matches = |entry: &String| entry == email || Some(entry.as_str()) == domain;
        self.allowed_emails.is_empty() || self.allowed_emails.iter().any(matches)
    }

    /// Returns whether a drop zone accepts a file of this name.
    pub fn allows_name(&self, name: &str) -> bool {
        let name = name.to_lowercase();
        let matches = |extension: &String| {
            name.strip_suffix(extension.as_str()).is_some_and(|stem| stem.ends_with('.'))
        };
        self.allowed_extensions.is_empty() || self.allowed_extensions.iter().any(matches)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct LinkUsage {
    pub views: u64,
    pub downloads: u64,
    pub uploads: u64,
    /// Entries ever written to each series of the access log.
    pub logged: [u64; 2],
    /// The last notification of a view, of a download and of an upload. A time in the future
    /// ends the period of a queued summary.
    pub notified_at: [Option<Timestamp>; 3],
}

/// A tenant's rules for all its links, beside the `external_sharing` setting.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct LinkPolicy {
    pub password_required: bool,
    /// Counted from a link's creation.
    pub max_lifetime_days: Option<u32>,
}

/// What a visitor tried to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Action {
    Open,
    Authenticate,
    RequestCode,
    List,
    Preview,
    Download,
    Upload,
}

/// An entry of a link's access log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Access {
    pub at: Timestamp,
    pub ip: Option<String>,
    pub user_agent: Option<String>,
    pub email: Option<String>,
    pub action: Action,
    /// [`Access::OK`], or why the request was refused.
    pub result: String,
    pub path: Option<String>,
    /// How many equal requests the entry stands for.
    pub count: u32,
}

impl Access {
    pub const OK: &'static str = "ok";
    /// Entries that each series keeps.
    pub const KEPT: [u64; 2] = [5_000, 1_000];

    /// Returns 0 for a successful transfer and 1 for everything else. The series are trimmed
    /// separately, so that a flood of refusals cannot erase who got a file.
    pub fn series(&self) -> u8 {
        let is_transfer =
            matches!(self.action, Action::Preview | Action::Download | Action::Upload);
        u8::from(!is_transfer || self.result != Self::OK)
    }
}

/// A link's recent failed sign-ins and one-time codes, oldest first.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Attempts {
    /// When, and from which client network.
    pub failures: Vec<(Timestamp, String)>,
    pub codes: Vec<OneTimeCode>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OneTimeCode {
    pub sent_at: Timestamp,
    pub client: String,
    pub email: String,
    /// A keyed digest of the address and the code.
    pub digest: Sha256,
    /// Zero once the code is used or replaced.
    pub tries_left: u8,
}

impl Attempts {
    /// How long failures and codes count, and how long a code is valid.
    pub const WINDOW: Duration = Duration::from_secs(600);
    /// Failures of one client within the window.
    pub const CLIENT_FAILURES_MAX: usize = 10;
    /// Failures of all clients within the window. Bounds guessing from many addresses.
    pub const FAILURES_MAX: usize = 100;
    /// Codes within the window for one address, for one client and in all.
    const CODES_MAX: [usize; 3] = [3, 30, 200];

    /// Drops what no longer counts.
    pub fn expire(&mut self, now: Timestamp) {
        self.failures.retain(|(at, _)| now.since(*at) < Self::WINDOW);
        self.codes.retain(|code| now.since(code.sent_at) < Self::WINDOW);
    }

    /// Returns when the client may try again, if it may not now. Call [`Self::expire`] first.
    pub fn throttled_until(&self, client: &str) -> Option<Timestamp> {
        let times = |only: Option<&str>| -> Vec<Timestamp> {
            let failures = self.failures.iter();
            let failures = failures.filter(|(_, other)| only.is_none_or(|only| only == other));
            failures.map(|(at, _)| *at).collect()
        };
        let own = window_end(&times(Some(client)), Self::CLIENT_FAILURES_MAX);
        own.max(window_end(&times(None), Self::FAILURES_MAX))
    }

    /// Returns when the client may request another code for the address, if it may not now.
    pub fn next_code_at(&self, client: &str, email: &str) -> Option<Timestamp> {
        let times = |matches: &dyn Fn(&OneTimeCode) -> bool| -> Vec<Timestamp> {
            self.codes.iter().filter(|code| matches(code)).map(|code| code.sent_at).collect()
        };
        let sent = [
            times(&|code| code.email == email),
            times(&|code| code.client == client),
            times(&|_| true),
        ];
        sent.iter().zip(Self::CODES_MAX).filter_map(|(times, max)| window_end(times, max)).max()
    }
}

/// Returns when fewer than `max` of these ascending times will be in the window, unless they are.
fn window_end(times: &[Timestamp], max: usize) -> Option<Timestamp> {
    Some(times[times.len().checked_sub(max)?].after(Attempts::WINDOW))
}

/// Why a link does not serve a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum LinkRefusal {
    #[error("This link was revoked.")]
    Revoked,
    #[error("The shared item or the link's creator was permanently deleted.")]
    Deleted,
    #[error("The shared item is in the trash.")]
    Trashed,
    #[error("This link has expired.")]
    Expired,
    #[error("This link has reached its limit of views, downloads or uploads.")]
    LimitReached,
    #[error("This link is disabled.")]
    Disabled,
    #[error("The organization has turned external links off.")]
    SharingOff,
    #[error("The organization requires a password on every link, and this link has none.")]
    PasswordPolicy,
    #[error("The link's creator is no longer allowed to share this item.")]
    CreatorDenied,
    #[error("This link cannot be used from your network.")]
    IpNotAllowed,
    #[error("This link is not shared with that e-mail address.")]
    EmailNotAllowed,
    #[error("This link requires a password.")]
    PasswordRequired,
    #[error("The password is wrong.")]
    WrongPassword,
    #[error("This link requires a verified e-mail address.")]
    EmailRequired,
    #[error("The code is wrong or has expired.")]
    WrongCode,
    /// For example, listing a drop zone or downloading through a view-only link.
    #[error("This link does not allow that.")]
    ActionNotAllowed,
    #[error("The server cannot send a code by e-mail.")]
    MailUnavailable,
    #[error("The organization does not allow this file to be shared through a link.")]
    ContentBlocked,
}

impl LinkRefusal {
    /// Returns the result that the access log shows.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Revoked => "revoked",
            Self::Deleted => "deleted",
            Self::Trashed => "trashed",
            Self::Expired => "expired",
            Self::LimitReached => "limit_reached",
            Self::Disabled => "disabled",
            Self::SharingOff | Self::PasswordPolicy => "blocked_by_policy",
            Self::CreatorDenied => "creator_denied",
            Self::IpNotAllowed => "ip_not_allowed",
            Self::EmailNotAllowed => "email_not_allowed",
            Self::PasswordRequired => "password_required",
            Self::WrongPassword => "wrong_password",
            Self::EmailRequired => "email_required",
            Self::WrongCode => "wrong_code",
            Self::ActionNotAllowed => "action_not_allowed",
            Self::MailUnavailable => "mail_unavailable",
            Self::ContentBlocked => "blocked_by_content_rule",
        }
    }
}
