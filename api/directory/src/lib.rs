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
mod plan;
mod preview;
mod read;
mod reconcile;
mod relink;
mod schema;
mod settings;
mod snapshot;
#[cfg(test)]
mod tests;
mod worker;

use api_egress::{EgressClient, EgressPolicy};
use api_ops::Ops;
use api_ops::secrets::Secrets;

/// Stores the settings of directories, and is the worker of the job that syncs them.
#[derive(Clone)]
pub struct DirectorySync {
    ops: Ops,
    secrets: Secrets,
    client: EgressClient,
}

impl DirectorySync {
    pub fn new(ops: Ops, secrets: Secrets, policy: EgressPolicy) -> Self {
        Self { ops, secrets, client: EgressClient::new(policy) }
    }
}
