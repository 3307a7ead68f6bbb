//! Commands for encryption keys. The proposer wraps every key, so the log holds none in the clear.

use node_base::TenantId;
use node_base::crypto::KeyFingerprint;
use serde::{Deserialize, Serialize};

use super::commands;
use crate::secret::SealedSecret;
use crate::table::keys::{KeyReport, WrappedRoot};

/// The most credentials that one command replaces.
pub const RESEALED_MAX: usize = 100;

commands! {
    pub enum KeyCommand in Command::Key {
        /// Adds a root key. One that a key file or Vault wraps enables encryption, or rotates the
        /// keys of all tenants if it is enabled.
        SetRoot {
            fingerprint: KeyFingerprint,
            wrapped: WrappedRoot,
            /// The current root key, wrapped by the new one.
            previous: Option<(KeyFingerprint, Vec<u8>)>,
        } -> (), feature_level 3, by User | Node, escalates_to Cluster, outlives_caller Nothing,
            tenant_alive ViaRows, guests IfPermitted, scoped_tokens Refused;
        /// Replaces the wrapping of the current root key.
        Rewrap { fingerprint: KeyFingerprint, wrapped: WrappedRoot } -> (), feature_level 3,
            by Node, escalates_to Nothing, tenant_alive NotNeeded;
        /// Retires the key of one tenant, or of all.
        RotateTenantKeys { tenant: Option<TenantId> } -> (), feature_level 3, by User | Node,
            escalates_to Nothing, tenant_alive ViaRows, guests IfPermitted, scoped_tokens Refused;
        /// Does nothing if the tenant has a current key, or if `version` or `root` is outdated.
        AddTenantKey { tenant: TenantId, version: u32, root: u32, sealed: Vec<u8> }
            -> (), feature_level 3, by Node, escalates_to Nothing, tenant_alive ViaRows;
        /// Asks every node to unwrap a key and report the result.
        Probe { fingerprint: KeyFingerprint, wrapped: WrappedRoot } -> (), feature_level 3, by Node,
            escalates_to Nothing, tenant_alive NotNeeded;
        Report { report: KeyReport } -> (), feature_level 3, by Node, escalates_to Nothing,
            tenant_alive NotNeeded;
        /// Replaces stored credentials with the same ones under the root key. It skips those that
        /// have changed since they were read.
        Reseal { credentials: Vec<ResealedCredential> } -> (), feature_level 7, by Node,
            escalates_to Nothing, tenant_alive ViaRows;
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResealedCredential {
    /// The stored key of the row that holds it.
    pub row_key: Vec<u8>,
    pub old: SealedSecret,
    pub new: SealedSecret,
}
