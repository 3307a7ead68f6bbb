//! The queue of outgoing e-mail.
//!
//! A row holds the facts of a message, not its text, so that the wording can change without a
//! feature level.

use node_base::{Duration, LinkId, Role, TenantId, Timestamp, UserId};
use serde::{Deserialize, Serialize};

use super::acl::Target;
use super::budget::{BudgetKind, Period};
use super::tables;
use crate::mail_server::MailServer;
use crate::outcome::QuotaLevel;

tables! {
    /// The nodes that have an SMTP server configured.
    MailSenders(160, "mail_senders"): (u64,) => (), owner Cluster, tenant_archive Omitted;
    /// By the time of the next attempt, then by sequence number.
    MailQueue(161, "mail_queue"): (Timestamp, u64) => QueuedMail,
        owner Row(|_, row| row.tenant), tenant_archive Omitted, expires ByWorker from MailQueue;
    /// By [`MailContent::class`], so that one kind of message cannot crowd out another.
    MailAllowances(162, "mail_allowances"): (TenantId, u8) => MailAllowance,
        owner Tenant, tenant_archive Omitted;
    MailCounters(163, "mail_counters"): () => MailTotals, owner Cluster, tenant_archive Omitted;
    /// The server that an administrator has set. It is unused while a node has one of its own.
    MailServers(930, "mail_servers"): () => MailServer, owner Cluster, tenant_archive Omitted;
}

/// The key of a queued message. It changes with every attempt.
pub type MailKey = (Timestamp, u64);

/// A message to one recipient.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mail {
    pub to: String,
    pub content: MailContent,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum MailContent {
    /// The one-time code that proves a link visitor's address.
    LinkCode {
        code: String,
        link_name: Option<String>,
        valid_minutes: u32,
    },
    LinkActivity {
        activity: LinkActivity,
        link_name: String,
        file_name: Option<String>,
        visitor_email: Option<String>,
        ip: Option<String>,
    },
    Invitation {
        inviter: String,
        share_name: String,
        role: Role,
        message: Option<String>,
        expires_at: Timestamp,
    },
    QuotaWarning(UsageWarning),
    BudgetWarning {
        warning: UsageWarning,
        kind: BudgetKind,
        period: Period,
        resets_at: Timestamp,
    },
    /// Needs feature level 3, as do the rows that `language` comes from.
    Translated {
        language: String,
        content: Box<Self>,
    },
    /// Needs feature level 4.
    Account(super::account_code::AccountMail),
    /// Needs feature level 4.
    Notice(super::notice::NoticeMail),
    /// [`Self::LinkActivity`] with what feature level 4 adds to it.
    LinkedItem {
        content: Box<Self>,
        /// The linked item.
        target: Target,
        visitor_name: Option<String>,
    },
    /// A message on behalf of a user. Needs `feature::MAIL_DETAILS`.
    FromUser {
        user: UserId,
        content: Box<Self>,
    },
    /// Needs `feature::MAIL_DETAILS`.
    LinkSummary(LinkSummary),
    /// What a user has set up is paused. Needs `feature::PAUSE_MAIL`.
    IntegrationsPaused {
        /// The user's address.
        source: String,
    },
}

/// The uploads or downloads that followed a notification too closely to get their own.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkSummary {
    pub link: LinkId,
    pub link_name: String,
    pub target: Target,
    pub activity: LinkActivity,
    /// The number of the first transfer in the link's access log.
    pub first: u64,
    /// Transfers from this time on belong to the next message.
    pub until: Timestamp,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum LinkActivity {
    Opened,
    Downloaded,
    Uploaded,
}

/// A threshold of a storage quota or usage cap that was reached.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UsageWarning {
    pub level: QuotaLevel,
    /// The name of the user, share, group, tenant or reseller.
    pub name: String,
    pub percent: u8,
    pub used: u64,
    pub limit: u64,
}

/// How long delivery is attempted, unless the content expires sooner.
const LIFETIME: Duration = Duration::from_secs(5 * 24 * 3_600);

impl MailContent {
    /// Returns the group of messages that share one [`MailAllowance`].
    pub fn class(&self) -> u8 {
        match self {
            Self::Translated { content, .. }
            | Self::LinkedItem { content, .. }
            | Self::FromUser { content, .. } => content.class(),
            Self::Account(mail) => mail.class(),
            Self::LinkCode { .. } => 0,
            Self::LinkActivity { .. } | Self::LinkSummary(_) => 1,
            Self::Invitation { .. } => 2,
            Self::Notice(mail) => mail.notices.mail_class(),
            Self::QuotaWarning(_)
            | Self::BudgetWarning { .. }
            | Self::IntegrationsPaused { .. } => 3,
        }
    }

    /// Returns whether it is queued for later when its class is over the allowance. A code would
    /// expire, a notice waits outside the queue, and the sender of a welcome link is refused.
    pub fn can_wait(&self) -> bool {
        use super::account_code::AccountMail;
        match self {
            Self::Translated { content, .. }
            | Self::LinkedItem { content, .. }
            | Self::FromUser { content, .. } => content.can_wait(),
            Self::LinkCode { .. }
            | Self::Notice(_)
            | Self::Account(AccountMail::Code { .. } | AccountMail::Welcome { .. }) => false,
            Self::Account(_)
            | Self::LinkActivity { .. }
            | Self::LinkSummary(_)
            | Self::Invitation { .. }
            | Self::QuotaWarning(_)
            | Self::BudgetWarning { .. }
            | Self::IntegrationsPaused { .. } => true,
        }
    }

    pub fn is_code(&self) -> bool {
        self.class() == 0
    }

    /// Returns when a message that is queued at `now` is no longer worth sending.
    pub fn expires_at(&self, now: Timestamp) -> Timestamp {
        let latest = now.after(LIFETIME);
        match self {
            Self::LinkCode { valid_minutes, .. } => {
                latest.min(now.after(Duration::from_secs(u64::from(*valid_minutes) * 60)))
            }
            Self::Account(mail) => latest.min(mail.expires_at(now)),
            Self::Translated { content, .. } | Self::FromUser { content, .. } => {
                content.expires_at(now)
            }
            Self::Invitation { expires_at, .. } => latest.min(*expires_at),
            Self::Notice(_)
            | Self::LinkActivity { .. }
            | Self::LinkedItem { .. }
            | Self::LinkSummary(_)
            | Self::QuotaWarning(_)
            | Self::BudgetWarning { .. }
            | Self::IntegrationsPaused { .. } => latest,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct QueuedMail {
    pub tenant: TenantId,
    pub mail: Mail,
    /// Unique, and the same in every attempt, so that mail systems can drop a duplicate.
    pub message_id: u128,
    pub created_at: Timestamp,
    pub failed_attempts: u32,
}

/// How much mail of one class a tenant has sent.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MailAllowance {
    pub queued: u32,
    pub hour_started_at: Timestamp,
    /// Messages accepted since `hour_started_at`.
    pub accepted: u32,
}

/// The cluster's totals since it was created.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MailTotals {
    /// Messages accepted into the queue. Also the next sequence number.
    pub accepted: u64,
    pub sent: u64,
    /// Permanently rejected by the server.
    pub rejected: u64,
    pub expired: u64,
    /// Not accepted, because the tenant was over its allowance.
    pub dropped: u64,
    pub failed_attempts: u64,
}

impl MailTotals {
    pub const fn queued(&self) -> u64 {
        self.accepted.saturating_sub(self.sent + self.rejected + self.expired)
    }
}
