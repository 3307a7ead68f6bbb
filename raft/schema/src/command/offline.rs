//! The command for a tenant's policy on offline files.

use super::commands;
use crate::table::offline::OfflinePolicy;

commands! {
    pub enum OfflineCommand in Command::Offline {
        /// Replaces the policy of the caller's tenant.
        SetOfflinePolicy { policy: OfflinePolicy } -> (), feature_level 6, by User,
            escalates_to Nothing, tenant_alive ViaCaller, guests IfPermitted, scoped_tokens Refused;
    }
}
