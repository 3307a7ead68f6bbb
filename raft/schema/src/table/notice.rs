//! Inboxes, followed items, and the notifications (*notices*) that still have to be mailed.
//!
//! A notice holds ids. Names and permissions are looked up whenever it is shown or mailed.

use std::collections::BTreeSet;

use node_base::{
    CommentId, ConflictId, ConnectorId, Duration, LinkId, PermissionSet, ShareId, TenantId,
    Timestamp, UserId,
};
use serde::{Deserialize, Serialize};

use super::acl::Target;
use super::connector::KeptBackReason;
use super::item::ItemId;
use super::mail::MailContent;
use super::offboarding::HandoverCounts;
use super::people::{Groups, Principal, Users};
use super::tables;

tables! {
    /// By recipient, section ([`DIRECT`] or [`DIGESTS`]) and number.
    Notices(730, "notices"): (TenantId, Principal, u8, u64) => Notice,
        owner Tenant, tenant_archive Exported,
        where deleted_with Users[0, 1], deleted_with Groups[0, 1];
    /// The recipient, section and author of each notice, by its time. An entry outlives a notice
    /// that was deleted with its recipient.
    NoticesByAge(731, "notices_by_age"):
        (Timestamp, TenantId, u64) => (Principal, u8, Option<UserId>),
        owner Row(|key, _| key.1), tenant_archive Rebuilt,
        expires Swept(Notices) from Notices as |(tenant, recipient, section, number), notice, _|
            [((notice.at, tenant, number), (recipient, section, notice.author))];
    NoticesByAuthor(732, "notices_by_author"): (TenantId, UserId, u64) => Principal,
        owner Tenant, tenant_archive Rebuilt, where child_of Users[0, 1];
    /// The number of the tenant's newest notice.
    NoticeCounters(733, "notice_counters"): (TenantId,) => u64,
        owner Tenant, tenant_archive Exported;
    Inboxes(734, "inboxes"): (TenantId, UserId) => Inbox,
        owner Tenant, tenant_archive Exported, where deleted_with Users[0, 1];
    /// The next digest removes a row whose target is gone, so that no other command has to.
    Follows(735, "follows"): (TenantId, UserId, Target) => Follow,
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move Nothing, restore Nothing,
        where deleted_with Users[0, 1];
    /// By [`Inbox::next_digest_at`].
    DigestsDue(736, "digests_due"): (Timestamp, TenantId, UserId) => (),
        owner Row(|key, _| key.1), tenant_archive Rebuilt,
        expires ByWorker from Inboxes as |(tenant, user), inbox, _|
            inbox.next_digest_at.map(|due| ((due, tenant, user), ()));
    /// Mail that is not in the queue yet, by its class and the number of its first notice.
    Mailings(737, "mailings"): (TenantId, u8, u64) => Mailing, owner Tenant, tenant_archive Omitted;
    /// The reverse index of [`Follows`].
    Followers(738, "followers"): (TenantId, Target, UserId) => (),
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move Nothing, restore Nothing,
        where child_of Follows[0, 2, 1];
}

/// The section for what users send. Digests have their own, so that they cannot displace it.
pub const DIRECT: u8 = 0;
pub const DIGESTS: u8 = 1;
/// Notices in one section of one recipient. A further one displaces an old one.
pub const SECTION_MAX: usize = 200;
pub const NOTICE_LIFETIME: Duration = Duration::from_secs(90 * 24 * 3_600);
/// Items that one user follows.
pub const FOLLOWS_MAX: usize = 100;
/// Items that the digest of one followed item names.
pub const DIGEST_ITEMS_MAX: usize = 20;
/// Items that a notice of a connector stores.
pub const KEPT_BACK_ITEMS_MAX: usize = 100;
/// Shares that the notice of a handover names.
pub const HANDOVER_SHARES_MAX: usize = 20;
/// The longest digest period: a week.
pub const DIGEST_MINUTES_MAX: u32 = 7 * 24 * 60;
/// The [`MailContent::class`] of mail about a notice to one user.
pub const DIRECT_MAIL: u8 = 8;
/// The class of digests and of mail to the members of a group.
pub const BULK_MAIL: u8 = 9;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notice {
    pub at: Timestamp,
    /// `None` for a digest, and for a notice that the server sends by itself.
    pub author: Option<UserId>,
    pub target: Target,
    pub kind: NoticeKind,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum NoticeKind {
    Shared {
        permissions: PermissionSet,
        message: Option<String>,
        expires_at: Option<Timestamp>,
    },
    AccessRequested {
        permissions: PermissionSet,
        message: Option<String>,
    },
    /// Replaced by [`Self::Declined`] with `feature::DECLINED_REQUESTS`.
    AccessDeclined,
    Mentioned {
        comment: CommentId,
    },
    Replied {
        comment: CommentId,
    },
    /// A digest: numbers in the share's change feed, one for each item.
    Changed {
        share: ShareId,
        changes: Vec<u64>,
        has_more: bool,
    },
    /// A comment on a file that the recipient owns or follows.
    Commented {
        comment: CommentId,
    },
    /// The mail about what the recipient shared did not reach this address. It is never mailed.
    Undelivered {
        address: String,
    },
    /// A connector has not copied these items of the recipient to its source. Needs
    /// `feature::KEPT_BACK_ITEMS`.
    KeptBack {
        connector: ConnectorId,
        reason: KeptBackReason,
        items: Vec<ItemId>,
        has_more: bool,
    },
    /// A connector has undone the recipient's deletion or move, which its source refused. Needs
    /// `feature::MIRRORED_MOVES`.
    Undone {
        answer: String,
    },
    /// The virus scanner has found malware in the version with this number. The recipient wrote it
    /// or is an administrator. Needs `feature::VIRUS_SCANNING`.
    Infected {
        signature: String,
        version: u32,
    },
    /// A restriction or a restore has disabled this link. The recipient created the link or made
    /// that change. Needs `feature::ENCLOSED_LINKS`.
    LinkDisabled {
        link: LinkId,
    },
    /// An outsider was refused a file at or below the target, which the content rules could not
    /// check. Needs `feature::UNCHECKED_CONTENT`.
    UncheckedFiles,
    /// The recipient wrote one side of a conflict, and `other` the other side. Needs
    /// `feature::CONFLICT_NOTICES`.
    Conflict {
        conflict: ConflictId,
        other: UserId,
        /// It also stands for later conflicts, which got no notice of their own.
        has_more: bool,
    },
    /// An off-boarding has made the recipient the owner of what `leaver` had. Needs
    /// `feature::HANDOVER_NOTICES`.
    HandedOver {
        leaver: UserId,
        shares: Vec<ShareId>,
        counts: HandoverCounts,
    },
    /// The recipient's request was declined. Its time and message identify it for a recipient who
    /// may not know the item's name. Needs `feature::DECLINED_REQUESTS`.
    Declined {
        requested_at: Timestamp,
        message: Option<String>,
    },
}

impl NoticeKind {
    pub const fn category(&self) -> NoticeCategory {
        match self {
            Self::Shared { .. }
            | Self::Undelivered { .. }
            | Self::LinkDisabled { .. }
            | Self::UncheckedFiles
            | Self::KeptBack { .. }
            | Self::Undone { .. }
            | Self::Conflict { .. }
            | Self::HandedOver { .. }
            | Self::Infected { .. } => NoticeCategory::Shares,
            Self::AccessRequested { .. } | Self::AccessDeclined | Self::Declined { .. } => {
                NoticeCategory::Requests
            }
            Self::Mentioned { .. } => NoticeCategory::Mentions,
            Self::Replied { .. } => NoticeCategory::Replies,
            Self::Changed { .. } => NoticeCategory::Changes,
            Self::Commented { .. } => NoticeCategory::Comments,
        }
    }
}

/// The notices whose mail a user turns on and off together.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum NoticeCategory {
    Shares,
    Requests,
    Mentions,
    Replies,
    Changes,
    Comments,
}

impl NoticeCategory {
    /// In the order of their discriminants, which unsubscribe links contain.
    pub const ALL: [Self; 6] = [
        Self::Shares,
        Self::Requests,
        Self::Mentions,
        Self::Replies,
        Self::Changes,
        Self::Comments,
    ];

    pub const fn name(self) -> &'static str {
        match self {
            Self::Shares => "shares",
            Self::Requests => "requests",
            Self::Mentions => "mentions",
            Self::Replies => "replies",
            Self::Changes => "changes",
            Self::Comments => "comments",
        }
    }
}

/// A user's read state and preferences.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Inbox {
    /// All notices up to this number are read.
    pub read_up_to: u64,
    /// The later ones that are read.
    pub read: BTreeSet<u64>,
    /// What is not mailed.
    pub muted: BTreeSet<NoticeCategory>,
    pub digest_minutes: u32,
    /// `None` while the user follows nothing.
    pub next_digest_at: Option<Timestamp>,
    /// The number in the key of the last digest's [`Mailing`], which may be gone.
    pub digest_mailing: u64,
}

impl Default for Inbox {
    fn default() -> Self {
        Self {
            read_up_to: 0,
            read: BTreeSet::new(),
            muted: BTreeSet::new(),
            digest_minutes: 60,
            next_digest_at: None,
            digest_mailing: 0,
        }
    }
}

impl Inbox {
    pub fn is_read(&self, number: u64) -> bool {
        number <= self.read_up_to || self.read.contains(&number)
    }

    pub fn digest_period(&self) -> Duration {
        Duration::from_secs(u64::from(self.digest_minutes.clamp(1, DIGEST_MINUTES_MAX)) * 60)
    }
}

/// The last change of a share that digests have covered.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeedPosition {
    pub share: ShareId,
    pub number: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Follow {
    pub since: Timestamp,
    pub position: FeedPosition,
}

/// The notices that one message is about. Only digests come several at a time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoticeRange {
    pub recipient: Principal,
    pub category: NoticeCategory,
    pub first: u64,
    pub last: u64,
}

impl NoticeRange {
    pub const fn section(&self) -> u8 {
        if matches!(self.category, NoticeCategory::Changes) { DIGESTS } else { DIRECT }
    }

    pub const fn mail_class(&self) -> u8 {
        mail_class(self.recipient, self.section())
    }
}

/// Returns the class of the mail about a notice in this section.
pub const fn mail_class(recipient: Principal, section: u8) -> u8 {
    match (recipient, section) {
        (Principal::User(_), DIRECT) => DIRECT_MAIL,
        _ => BULK_MAIL,
    }
}

/// Notices that wait to be mailed to the members of a group, or for room in the mail queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mailing {
    pub notices: NoticeRange,
    pub author: Option<UserId>,
    /// The member of the group to continue with.
    pub next: Option<UserId>,
}

/// A queued message about notices. Its text is made for each attempt, from the state at that time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoticeMail {
    pub user: UserId,
    pub notices: NoticeRange,
}

impl MailContent {
    pub fn as_notice(&self) -> Option<NoticeMail> {
        match self {
            Self::Notice(mail) => Some(*mail),
            Self::Translated { content, .. } => content.as_notice(),
            _ => None,
        }
    }
}
