//! Maps identities at single sign-on providers to accounts. Address history keeps a token from
//! claiming the account of another person with the same e-mail address.

use node_base::limits::CLOCK_SKEW_MAX;
use node_base::{Duration, TenantId, Timestamp, UserId, feature};
use serde::{Deserialize, Serialize};

use super::credential::ExternalIdentity;
use super::people::Users;
use super::tables;
use crate::format::{Initial, Upgrade, Upgraded};

/// How long a pending link lasts. A provider may later give the address to another person.
pub const PENDING_LINK_LIFETIME: Duration = Duration::from_secs(14 * 24 * 3_600);

tables! {
    /// A row overrides every other entry of `UsersBySubject` for its user. An account that was
    /// linked below feature level 3 has only such an entry.
    AccountLinks(325, "account_links"): (TenantId, UserId) => AccountLink,
        owner Tenant, tenant_archive Exported, where deleted_with Users[0, 1];
    PendingLinks(326, "pending_account_links"): (TenantId, UserId) => PendingLink,
        in Upgraded<PendingLink>,
        owner Tenant, tenant_archive Exported, where deleted_with Users[0, 1];
    /// The principal name that a directory gives a user, in lower case.
    SignInNames(328, "sign_in_names"): (TenantId, UserId) => String,
        owner Tenant, tenant_archive Exported, where child_of Users[0, 1];
    UsersBySignInName(329, "users_by_sign_in_name"): (TenantId, String, UserId) => (),
        owner Tenant, tenant_archive Exported, where child_of SignInNames[0, 2];
    /// When the last account with an address, in lower case, was deleted.
    DeletedAddresses(688, "deleted_addresses"): (TenantId, String) => Timestamp,
        owner Tenant, tenant_archive Exported;
    /// The address that the provider gives a user, while another account has it.
    WantedAddresses(689, "wanted_addresses"): (TenantId, UserId) => String,
        owner Tenant, tenant_archive Exported, where deleted_with Users[0, 1];
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountLink {
    pub identity: ExternalIdentity,
    /// The address and the name that were last taken from the provider. Only a change of them
    /// reaches the account, so a local edit lasts until then.
    pub email: String,
    pub name: String,
    /// When the token that changed them was issued. Older tokens change nothing.
    pub issued_at: Timestamp,
}

/// An administrator's permission for one sign-in to claim the account.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingLink {
    pub issuer: String,
    /// The account's address and user names at that time, in lower case. A provisioning key can
    /// change them later, which must not redirect the link.
    pub addresses: Vec<String>,
    /// Set from `feature::EXPIRING_ACCOUNT_LINKS`.
    pub requested_at: Option<Timestamp>,
}

impl PendingLink {
    /// Returns whether it is known to be recent. A reset of the clock can leave it in the future.
    pub fn is_recent(&self, now: Timestamp) -> bool {
        self.requested_at.is_some_and(|at| {
            at <= now.after(CLOCK_SKEW_MAX) && now < at.after(PENDING_LINK_LIFETIME)
        })
    }
}

/// Version 1 of [`PendingLink`]. Frozen.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingLinkV1 {
    issuer: String,
    addresses: Vec<String>,
}

impl Upgrade for PendingLink {
    type Previous = Initial<PendingLinkV1>;
    const LEVEL: u32 = feature::EXPIRING_ACCOUNT_LINKS;

    fn upgrade(PendingLinkV1 { issuer, addresses }: PendingLinkV1) -> Self {
        Self { issuer, addresses, requested_at: None }
    }

    fn downgrade(&self) -> Option<PendingLinkV1> {
        let Self { issuer, addresses, requested_at } = self.clone();
        requested_at.is_none().then_some(PendingLinkV1 { issuer, addresses })
    }
}
