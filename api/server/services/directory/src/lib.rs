//! Syncs users and groups from Active Directory and other LDAP servers.
//!
//! A sync reads the entire directory before it changes anything, so a failed read has no effect.
//! It then commits the differences in small batches, fenced by the number of its run. An
//! interrupted sync starts again from the read.
//!
//! Never here: Raft or the chunk store directly, or HTTP routes.

mod error;
mod ldap;
mod membership;
mod pauses;
mod plan;
mod preview;
mod read;
mod recheck;
mod reconcile;
mod relink;
mod schema;
mod settings;
mod sign_in;
mod snapshot;
#[cfg(test)]
mod tests;
mod worker;

use std::sync::Arc;

use api_egress::{EgressClient, EgressPolicy};
use api_ops::Ops;
use api_ops::secrets::Secrets;

pub use self::sign_in::PasswordVerdict;

/// What a super administrator can open to a directory. Link-local addresses stay closed.
const PRIVATE_NETWORKS: [&str; 6] =
    ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "127.0.0.0/8", "fc00::/7", "::1"];

/// Stores the settings of directories, checks passwords, and is the worker of the sync job.
#[derive(Clone)]
pub struct DirectorySync {
    ops: Ops,
    secrets: Secrets,
    client: EgressClient,
    private_client: EgressClient,
    sign_ins: Arc<sign_in::SignInLimits>,
    rechecks: Arc<recheck::WaitingRechecks>,
}

impl DirectorySync {
    pub fn new(ops: Ops, secrets: Secrets, policy: EgressPolicy) -> Self {
        let mut private = policy.clone();
        for network in PRIVATE_NETWORKS {
            private.allow.push(network.parse().expect("the constant is a network"));
        }
        let (client, private_client) = (EgressClient::new(policy), EgressClient::new(private));
        Self {
            ops,
            secrets,
            client,
            private_client,
            sign_ins: Arc::default(),
            rechecks: Arc::default(),
        }
    }

    fn client(&self, is_private: bool) -> &EgressClient {
        if is_private { &self.private_client } else { &self.client }
    }
}
