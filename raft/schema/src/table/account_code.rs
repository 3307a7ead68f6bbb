//! The one-time codes and links with which guests sign in and users choose a password.

use node_base::{Duration, Sha256, TenantId, Timestamp, UserId};
use serde::{Deserialize, Serialize};

use super::people::Users;
use super::tables;

/// How long a mailed code is valid, and how long a user then has to choose a password.
pub const CODE_LIFETIME: Duration = Duration::from_secs(15 * 60);
pub const LINK_LIFETIME: Duration = Duration::from_secs(7 * 24 * 3_600);

tables! {
    /// A row is bounded, and drops its expired codes when it is next written.
    AccountCodes(720, "account_codes"): (TenantId, UserId) => AccountCodeState,
        owner Tenant, tenant_archive Exported, where deleted_with Users[0, 1];
}

/// A user with their tenant.
pub type AccountKey = (TenantId, UserId);

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountCodeState {
    /// The oldest first.
    pub codes: Vec<OneTimeCode>,
    /// When codes and links were mailed in the last day.
    pub mailed_at: Vec<Timestamp>,
    /// An administrator has asked the user to choose a first password, and the user has not yet.
    pub is_welcomed: bool,
    /// The address was set by a caller who may not sign in as the user, so it gets no codes.
    pub is_address_untrusted: bool,
    /// The inviter whose link set this guest's password. Nothing has proved the address since.
    pub password_set_by: Option<UserId>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OneTimeCode {
    pub digest: Sha256,
    pub kind: CodeKind,
    /// The digest of the account's address, role and count of password changes. A change ends the
    /// code.
    pub account: Sha256,
    pub expires_at: Timestamp,
    /// Wrong guesses since it was mailed.
    pub failures: u8,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum CodeKind {
    /// Digits that the user types. The other kinds are the secrets of links, too long to guess.
    Digits,
    /// Carries the proof of the right digits to the form that sets a password.
    Verified,
    Welcome,
    /// For an administrator to pass on. `None` stands for the operator.
    FromAdministrator(Option<UserId>),
    /// For the user who invited a guest to pass on.
    FromInviter(UserId),
    /// A welcome link whose mail was not delivered. It opens nothing. Needs
    /// `feature::WELCOME_RESULTS`.
    Undelivered,
}

impl CodeKind {
    /// Returns whether someone other than its user has seen it.
    pub const fn is_passed_on(self) -> bool {
        matches!(self, Self::FromAdministrator(_) | Self::FromInviter(_))
    }

    pub const fn lifetime(self) -> Duration {
        match self {
            Self::Digits | Self::Verified => CODE_LIFETIME,
            Self::Welcome
            | Self::FromAdministrator(_)
            | Self::FromInviter(_)
            | Self::Undelivered => LINK_LIFETIME,
        }
    }
}

/// The facts of a message about an account.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum AccountMail {
    Code {
        code: String,
        organization: String,
        is_guest: bool,
    },
    Welcome {
        /// Names the account and holds the secret.
        key: String,
        organization: String,
        has_password: bool,
        expires_at: Timestamp,
    },
    /// Needs `feature::REVOCATION_MAIL`.
    AppPasswordsRevoked {
        user: UserId,
        /// Only the first few.
        names: Vec<String>,
        total: u32,
    },
    /// Needs `feature::SECURITY_MAIL`.
    SecurityChange {
        user: UserId,
        change: SecurityChange,
        at: Timestamp,
    },
}

/// A change to how a user signs in.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum SecurityChange {
    /// With the first few names of the app passwords that still work, and their number.
    Password {
        app_passwords: Vec<String>,
        total: u32,
    },
    SecondFactorSet,
    SecondFactorRemoved,
    RecoveryCodes,
    AppPasswordCreated {
        name: String,
    },
    AppPasswordRevoked {
        name: String,
    },
}

impl AccountMail {
    /// Returns the mail queue's priority class. Codes are sent first.
    pub const fn class(&self) -> u8 {
        match self {
            Self::Code { .. } => 0,
            Self::Welcome { .. } => 4,
            Self::AppPasswordsRevoked { .. } => 5,
            // A script can create many app passwords, which must not crowd out the other changes.
            Self::SecurityChange {
                change:
                    SecurityChange::AppPasswordCreated { .. }
                    | SecurityChange::AppPasswordRevoked { .. },
                ..
            } => 6,
            Self::SecurityChange { .. } => 7,
        }
    }

    pub fn expires_at(&self, now: Timestamp) -> Timestamp {
        match self {
            Self::Code { .. } => now.after(CODE_LIFETIME),
            Self::Welcome { expires_at, .. } => *expires_at,
            Self::AppPasswordsRevoked { .. } | Self::SecurityChange { .. } => Timestamp::MAX,
        }
    }
}
