//! Maps identities at single sign-on providers to accounts. Address history keeps a token from
//! claiming the account of another person with the same e-mail address.

use node_base::{TenantId, Timestamp, UserId};
use serde::{Deserialize, Serialize};

use super::credential::ExternalIdentity;
use super::people::Users;
use super::tables;

tables! {
    /// A row overrides every other entry of `UsersBySubject` for its user. An account that was
    /// linked below feature level 3 has only such an entry.
    AccountLinks(325, "account_links"): (TenantId, UserId) => AccountLink,
        owner Tenant, tenant_archive Exported, where deleted_with Users[0, 1];
    PendingLinks(326, "pending_account_links"): (TenantId, UserId) => PendingLink,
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
}
